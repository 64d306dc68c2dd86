//! The crate `quorate-planner`.

mod descriptors;
mod estimates;
mod expressions;
mod facts;
mod functions;
mod names;
mod partitions;
mod plans;
mod refusals;
mod rights;
mod stored_sql;
mod tagged_fields;
mod world;
