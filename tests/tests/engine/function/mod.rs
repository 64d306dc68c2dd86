//! The parts of the crate `quorate-function` that SQL scripts reach poorly.

mod aggregate;
mod refused;
mod regexes;
mod series;
