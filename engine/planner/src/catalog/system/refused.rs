//! The system relations of PostgreSQL 15 that Quorate lacks. Each would have rows, so an empty one would mislead.

use super::{INFORMATION_SCHEMA, PG_CATALOG};
use quorate_types::error::Error;

const MEMORY_HINT: &str = "Read quorate.memory.";
const TRANSACTION_STATS_HINT: &str = "Read pg_stat_user_tables, which counts the work of open transactions too.";
const FEATURES_HINT: &str = "The page \"SQL\" of the manual lists what is supported.";

/// Schema, name and hint.
const UNSUPPORTED_RELATIONS: [(&str, &str, &str); 10] = [
    (PG_CATALOG, "pg_backend_memory_contexts", MEMORY_HINT),
    (PG_CATALOG, "pg_config", "Call version(); Quorate is one program, and has no directories of an installation."),
    (PG_CATALOG, "pg_shmem_allocations", MEMORY_HINT),
    (PG_CATALOG, "pg_stat_xact_all_tables", TRANSACTION_STATS_HINT),
    (PG_CATALOG, "pg_stat_xact_sys_tables", TRANSACTION_STATS_HINT),
    (PG_CATALOG, "pg_stat_xact_user_tables", TRANSACTION_STATS_HINT),
    (PG_CATALOG, "pg_statistic", "Read pg_stats."),
    (INFORMATION_SCHEMA, "sql_features", FEATURES_HINT),
    (INFORMATION_SCHEMA, "sql_parts", FEATURES_HINT),
    (INFORMATION_SCHEMA, "sql_sizing", "The page \"Limits\" of the manual lists the maximum sizes."),
];

/// The error for a relation that was not found, if it is one of these. A name without a schema is looked for in `pg_catalog`.
pub fn unsupported_relation_error(schema: Option<&str>, name: &str) -> Option<Error> {
    let schema = schema.unwrap_or(PG_CATALOG);
    let (.., hint) = UNSUPPORTED_RELATIONS.iter().find(|known| (known.0, known.1) == (schema, name))?;
    Some(Error::unsupported(format!("the system relation \"{name}\" is not supported"), *hint))
}
