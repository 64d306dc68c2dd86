//! The engine against a model, on a disk that dies; then damage, speed of reads over old versions, and threads.

mod damage;
mod dying;
mod lookups;
mod model;
mod rewrites;
mod small;
mod space;
