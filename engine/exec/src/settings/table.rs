//! The settings that exist.
//!
//! Settings that only describe this server are in `server.rs`. Settings whose other values would change PostgreSQL's behaviour,
//! but are not implemented here, accept only the values that are true here (`SettingDefinition::only`). The many that tune
//! PostgreSQL's planner, memory and logs (`on`, `off`, `int`, `size`, `real`, `word`) are checked and stored, so that
//! clients may set them, but have no effect.

use super::value::{SettingUnit, format_like_printf_g};
use quorate_sort::IndirectSort;
use std::sync::LazyLock;

/// How a setting's values are checked and printed.
#[derive(Clone, Copy, Debug)]
pub enum SettingKind {
    /// Any text.
    Text,
    /// on or off
    Bool,
    /// A number between two bounds.
    Integer(i64, i64),
    /// A whole number of units between two bounds.
    Size(i64, i64, SettingUnit),
    /// A number between two bounds, with a fraction.
    Real(f64, f64, SettingUnit),
    /// Time, in milliseconds.
    Duration,
    /// One of some words.
    Choice(&'static [&'static str]),
    /// A character encoding; ours is UTF8.
    Encoding,
    /// A format and an order of day and month: `ISO, MDY`.
    DateStyle,
    /// A time zone.
    TimeZone,
    /// The name of a text search configuration.
    SearchConfiguration,
    /// An isolation level.
    Isolation,
    /// Belongs to the open transaction; SET TRANSACTION changes it.
    Transaction,
    /// A role: the session's own, or none.
    Role,
}

/// When PostgreSQL takes the value of a setting that no session can change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingContext {
    Build,
    Start,
    Reload,
}

/// A setting.
#[derive(Clone, Copy, Debug)]
pub struct SettingDefinition {
    /// The name, in the case in which PostgreSQL prints it.
    pub name: &'static str,
    /// The default value.
    pub default: &'static str,
    /// How values are checked.
    pub kind: SettingKind,
    /// If not empty, the only values accepted here, although PostgreSQL takes others.
    pub supported: &'static [&'static str],
    /// Set if the setting describes the server.
    pub preset: Option<SettingContext>,
    /// Whether changes are reported to clients.
    pub reported: bool,
    /// A one-line description.
    pub about: &'static str,
}

impl SettingDefinition {
    /// Only these values are supported.
    pub(super) const fn only(self, supported: &'static [&'static str]) -> SettingDefinition {
        SettingDefinition { supported, ..self }
    }

    /// Sessions cannot change it.
    pub(super) const fn set_at(self, preset: SettingContext) -> SettingDefinition {
        SettingDefinition { preset: Some(preset), ..self }
    }

    /// `vartype` of `pg_settings`.
    pub fn value_type(&self) -> &'static str {
        match self.kind {
            SettingKind::Bool => "bool",
            SettingKind::Transaction if self.name == "transaction_isolation" => "enum",
            SettingKind::Transaction => "bool",
            SettingKind::Integer(..) | SettingKind::Size(..) | SettingKind::Duration => "integer",
            SettingKind::Real(..) => "real",
            SettingKind::Choice(_) | SettingKind::Isolation => "enum",
            _ => "string",
        }
    }

    /// `context` of `pg_settings`: when it can be changed.
    pub fn context(&self) -> &'static str {
        match self.preset {
            Some(SettingContext::Build) => "internal",
            Some(SettingContext::Start) => "postmaster",
            Some(SettingContext::Reload) => "sighup",
            None if super::is_superuser_setting(self.name) => "superuser",
            None => "user",
        }
    }

    /// The unit in which `pg_settings` counts.
    pub fn unit(&self) -> Option<&'static str> {
        match self.kind {
            SettingKind::Size(_, _, unit) | SettingKind::Real(_, _, unit) => {
                Some(unit.name()).filter(|name| !name.is_empty())
            }
            SettingKind::Duration => Some(SettingUnit::Milliseconds.name()),
            _ => None,
        }
    }

    /// The allowed words, if the setting is a choice.
    pub fn words(&self) -> Option<&'static [&'static str]> {
        match self.kind {
            SettingKind::Choice(words) => Some(words),
            SettingKind::Isolation => Some(ISOLATION_LEVELS),
            _ => None,
        }
    }

    /// The bounds, for numbers.
    pub fn bounds(&self) -> Option<(String, String)> {
        match self.kind {
            SettingKind::Integer(low, high) | SettingKind::Size(low, high, _) => {
                Some((low.to_string(), high.to_string()))
            }
            SettingKind::Duration => Some(("0".into(), MAX.to_string())),
            SettingKind::Real(low, high, _) => Some((format_like_printf_g(low), format_like_printf_g(high))),
            _ => None,
        }
    }
}

pub(super) const fn define(
    name: &'static str,
    default: &'static str,
    kind: SettingKind,
    about: &'static str,
) -> SettingDefinition {
    SettingDefinition { name, default, kind, supported: &[], preset: None, reported: false, about }
}

pub(super) const fn report(
    name: &'static str,
    default: &'static str,
    kind: SettingKind,
    about: &'static str,
) -> SettingDefinition {
    SettingDefinition { reported: true, ..define(name, default, kind, about) }
}

pub(super) const fn on(name: &'static str, about: &'static str) -> SettingDefinition {
    define(name, "on", SettingKind::Bool, about)
}

pub(super) const fn off(name: &'static str, about: &'static str) -> SettingDefinition {
    define(name, "off", SettingKind::Bool, about)
}

pub(super) const fn int(
    name: &'static str,
    default: &'static str,
    bounds: (i64, i64),
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Integer(bounds.0, bounds.1), about)
}

pub(super) const fn size(
    name: &'static str,
    default: &'static str,
    bounds: (i64, i64),
    unit: SettingUnit,
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Size(bounds.0, bounds.1, unit), about)
}

pub(super) const fn real(
    name: &'static str,
    default: &'static str,
    bounds: (f64, f64),
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Real(bounds.0, bounds.1, SettingUnit::None), about)
}

pub(super) const fn word(
    name: &'static str,
    default: &'static str,
    words: &'static [&'static str],
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Choice(words), about)
}

/// The PostgreSQL release whose behaviour is followed. Clients choose their queries by it.
pub const SERVER_VERSION: &str = "15.13";

/// Isolation levels by their SQL names.
pub(super) const ISOLATION_LEVELS: &[&str] = &["serializable", "repeatable read", "read committed", "read uncommitted"];

/// The largest number of most settings.
pub(super) const MAX: i64 = i32::MAX as i64;

const LOG_LEVELS: &[&str] =
    &["debug5", "debug4", "debug3", "debug2", "debug1", "info", "notice", "warning", "error", "log", "fatal", "panic"];

const ITERATIVE_SCAN_DESCRIPTION: &str = "Has no effect: a vector search always goes on until it has its rows.";

/// All settings, by name in lower case.
pub static DEFINITIONS: LazyLock<Vec<SettingDefinition>> = LazyLock::new(|| {
    let mut all = [SESSION_SETTINGS, super::server::SERVER_INFO_SETTINGS, super::server::ALWAYS_OFF_SETTINGS].concat();
    all.indirect_sort_by_key(|definition| definition.name.to_ascii_lowercase());
    all
});

const SESSION_SETTINGS: &[SettingDefinition] = &[
    define(
        "admission_timeout",
        "0",
        SettingKind::Duration,
        "Sets how long an overloaded node may delay a new transaction.",
    ),
    report(
        "application_name",
        "",
        SettingKind::Text,
        "Sets the application name to be reported in statistics and logs.",
    ),
    define("array_nulls", "on", SettingKind::Bool, "Enable input of NULL elements in arrays.").only(&["on"]),
    size("backend_flush_after", "0", (0, 256), SettingUnit::Blocks, "Number of pages after which writes are flushed."),
    define(
        "backslash_quote",
        "safe_encoding",
        SettingKind::Choice(&["safe_encoding", "on", "off"]),
        "Whether \\' is allowed in literals.",
    )
    .only(&["safe_encoding"]),
    define("bytea_output", "hex", SettingKind::Choice(&["escape", "hex"]), "Sets the output format for bytea."),
    define("check_function_bodies", "on", SettingKind::Bool, "Checks routine bodies during creation."),
    size(
        "client_connection_check_interval",
        "0",
        (0, MAX),
        SettingUnit::Milliseconds,
        "Sets the time between checks for lost clients.",
    ),
    report("client_encoding", "UTF8", SettingKind::Encoding, "Sets the client's character set encoding."),
    define(
        "client_min_messages",
        "notice",
        SettingKind::Choice(&["debug5", "debug4", "debug3", "debug2", "debug1", "log", "notice", "warning", "error"]),
        "Sets the message levels that are sent to the client.",
    ),
    int(
        "column_batch_rows",
        "1024",
        (0, super::MAX_BATCH_ROWS as i64),
        "Sets the rows of a column batch; 0 runs all queries row by row.",
    ),
    int("commit_delay", "0", (0, 100_000), "Sets the delay in microseconds between commit and flushing WAL."),
    define(
        "commit_protocol",
        "auto",
        SettingKind::Choice(&["auto", "one_round", "three_phase"]),
        "How transactions that write in several ranges are committed; one range always decides alone.",
    ),
    int("commit_siblings", "5", (0, 1000), "Sets how many open transactions commit_delay requires."),
    word("compute_query_id", "auto", &["auto", "regress", "on", "off"], "Computes identifiers of queries."),
    word("constraint_exclusion", "partition", &["partition", "on", "off"], "Uses constraints to optimize queries."),
    real("cpu_index_tuple_cost", "0.005", (0.0, f64::MAX), "Sets the cost of processing an index entry."),
    real("cpu_operator_cost", "0.0025", (0.0, f64::MAX), "Sets the cost of processing an operator or function call."),
    real("cpu_tuple_cost", "0.01", (0.0, f64::MAX), "Sets the cost of processing a row."),
    define("createrole_needs_admin", "off", SettingKind::Bool, "Limits CREATEROLE to the roles with the admin option."),
    real("cursor_tuple_fraction", "0.1", (0.0, 1.0), "Sets the fraction of a cursor that is expected to be read."),
    report("DateStyle", "ISO, MDY", SettingKind::DateStyle, "Sets the display format for date and time values."),
    size("deadlock_timeout", "1s", (1, MAX), SettingUnit::Milliseconds, "Sets the wait before a check for deadlocks."),
    int("default_statistics_target", "100", (1, 10_000), "Sets the default statistics target."),
    define(
        "default_table_access_method",
        "heap",
        SettingKind::Choice(&["heap"]),
        "Sets the default table access method.",
    ),
    define("default_tablespace", "", SettingKind::Choice(&[""]), "Sets the default tablespace."),
    define(
        "default_text_search_config",
        "pg_catalog.english",
        SettingKind::SearchConfiguration,
        "Sets default text search configuration.",
    ),
    word("default_toast_compression", "pglz", &["pglz", "lz4"], "Sets the compression of large values."),
    define(
        "default_transaction_deferrable",
        "off",
        SettingKind::Bool,
        "Sets the default deferrable status of transactions.",
    ),
    define(
        "default_transaction_isolation",
        "serializable",
        SettingKind::Isolation,
        "Sets the transaction isolation level of each new transaction.",
    ),
    report(
        "default_transaction_read_only",
        "off",
        SettingKind::Bool,
        "Sets the default read-only status of new transactions.",
    ),
    define("default_with_oids", "off", SettingKind::Bool, "WITH OIDS is no longer supported.").only(&["off"]),
    define(
        "default_with_xmin",
        "off",
        SettingKind::Bool,
        "Gives new tables the option xmin, which keeps a version in each row.",
    ),
    size("effective_cache_size", "4GB", (1, MAX), SettingUnit::Blocks, "Sets the assumed size of the data caches."),
    int("effective_io_concurrency", "1", (0, 1000), "Number of simultaneous requests of the disk subsystem."),
    on("enable_async_append", "Enables the planner's use of async append plans."),
    on("enable_bitmapscan", "Enables the planner's use of bitmap-scan plans."),
    on("enable_gathermerge", "Enables the planner's use of gather merge plans."),
    on("enable_hashagg", "Enables the planner's use of hashed aggregation plans."),
    define("enable_hashjoin", "on", SettingKind::Bool, "Enables the planner's use of hash join plans."),
    on("enable_incremental_sort", "Enables the planner's use of incremental sort steps."),
    on("enable_indexonlyscan", "Enables the planner's use of index-only-scan plans."),
    define("enable_indexscan", "on", SettingKind::Bool, "Enables the planner's use of index-scan plans."),
    on("enable_material", "Enables the planner's use of materialization."),
    on("enable_memoize", "Enables the planner's use of memoization."),
    on("enable_mergejoin", "Enables the planner's use of merge join plans."),
    on("enable_nestloop", "Enables the planner's use of nested-loop join plans."),
    on("enable_parallel_append", "Enables the planner's use of parallel append plans."),
    on("enable_parallel_hash", "Enables the planner's use of parallel hash plans."),
    on("enable_partition_pruning", "Enables plan-time and execution-time partition pruning."),
    off("enable_partitionwise_aggregate", "Enables partitionwise aggregation and grouping."),
    off("enable_partitionwise_join", "Enables partitionwise join."),
    define("enable_seqscan", "on", SettingKind::Bool, "Enables the planner's use of sequential-scan plans."),
    on("enable_sort", "Enables the planner's use of explicit sort steps."),
    on("enable_tidscan", "Enables the planner's use of TID scan plans."),
    on("escape_string_warning", "Warn about backslash escapes in ordinary string literals."),
    define("extra_float_digits", "1", SettingKind::Integer(-15, 3), "Sets the number of digits displayed for floats."),
    word("force_parallel_mode", "off", &["off", "on", "regress"], "Forces use of parallel query facilities."),
    int("from_collapse_limit", "8", (1, MAX), "Sets the FROM-list size beyond which subqueries are not collapsed."),
    on("geqo", "Enables genetic query optimization."),
    int("geqo_effort", "5", (1, 10), "GEQO: sets the default for other GEQO parameters."),
    int("geqo_generations", "0", (0, MAX), "GEQO: number of iterations of the algorithm."),
    int("geqo_pool_size", "0", (0, MAX), "GEQO: number of individuals in the population."),
    real("geqo_seed", "0", (0.0, 1.0), "GEQO: seed for random path selection."),
    real("geqo_selection_bias", "2", (1.5, 2.0), "GEQO: selective pressure within the population."),
    int("geqo_threshold", "12", (2, MAX), "Sets the threshold of FROM items beyond which GEQO is used."),
    int("gin_fuzzy_search_limit", "0", (0, MAX), "Sets the largest exact result of a search by GIN."),
    size(
        "gin_pending_list_limit",
        "4MB",
        (64, MAX),
        SettingUnit::Kilobytes,
        "Sets the size of a GIN index's pending list.",
    ),
    word(
        "group_by_schema",
        "auto",
        &["auto", "on", "off"],
        "Keeps new tables together with the others of their schema.",
    ),
    real("hash_mem_multiplier", "2", (1.0, 1000.0), "Multiple of work_mem to use for hash tables."),
    define("hnsw.ef_search", "40", SettingKind::Integer(1, 1_000), "Sets the effort of a search of a vector index."),
    word("hnsw.iterative_scan", "off", &["off", "relaxed_order", "strict_order"], ITERATIVE_SCAN_DESCRIPTION),
    int("hnsw.max_scan_tuples", "20000", (1, MAX), ITERATIVE_SCAN_DESCRIPTION),
    real("hnsw.scan_mem_multiplier", "1", (1.0, 1000.0), ITERATIVE_SCAN_DESCRIPTION),
    define(
        "idle_in_transaction_session_timeout",
        "0",
        SettingKind::Duration,
        "Sets the maximum allowed idle time between queries, when in a transaction.",
    ),
    define(
        "idle_session_timeout",
        "0",
        SettingKind::Duration,
        "Sets the longest time between queries, when not in a transaction.",
    ),
    report(
        "IntervalStyle",
        "postgres",
        SettingKind::Choice(&["postgres", "postgres_verbose", "sql_standard", "iso_8601"]),
        "Sets the display format for interval values.",
    ),
    word("ivfflat.iterative_scan", "off", &["off", "relaxed_order"], ITERATIVE_SCAN_DESCRIPTION),
    int("ivfflat.max_probes", "32768", (1, 32_768), ITERATIVE_SCAN_DESCRIPTION),
    define(
        "ivfflat.probes",
        "1",
        SettingKind::Integer(1, 32_768),
        "Sets the least cells that a vector search opens at first.",
    ),
    define("jit", "off", SettingKind::Bool, "Allow JIT compilation (there is none)."),
    real("jit_above_cost", "100000", (-1.0, f64::MAX), "Compile queries that cost more."),
    on("jit_expressions", "Allow JIT compilation of expressions."),
    real("jit_inline_above_cost", "500000", (-1.0, f64::MAX), "Inline functions of queries that cost more."),
    real("jit_optimize_above_cost", "500000", (-1.0, f64::MAX), "Optimize the code of queries that cost more."),
    on("jit_tuple_deforming", "Allow JIT compilation of tuple deforming."),
    int("join_collapse_limit", "8", (1, MAX), "Sets the size beyond which joins are not reordered."),
    define("lc_messages", "C.UTF-8", SettingKind::Choice(&["C.UTF-8", "C", "en_US.UTF-8"]), "Language of messages."),
    define("lc_monetary", "C.UTF-8", SettingKind::Choice(&["C.UTF-8", "C"]), "Locale of monetary amounts."),
    define("lc_numeric", "C.UTF-8", SettingKind::Choice(&["C.UTF-8", "C"]), "Locale of numbers."),
    define("lc_time", "C.UTF-8", SettingKind::Choice(&["C.UTF-8", "C"]), "Locale of dates."),
    define("lock_timeout", "0", SettingKind::Duration, "Sets the maximum allowed duration of any wait for a lock."),
    off("log_duration", "Logs the duration of each completed SQL statement."),
    word("log_error_verbosity", "default", &["terse", "default", "verbose"], "Sets the verbosity of logged messages."),
    off("log_lock_waits", "Logs long lock waits."),
    size(
        "log_min_duration_sample",
        "-1",
        (-1, MAX),
        SettingUnit::Milliseconds,
        "Logs a sample of statements that take longer.",
    ),
    size(
        "log_min_duration_statement",
        "300ms",
        (-1, MAX),
        SettingUnit::Milliseconds,
        "Logs statements that take longer.",
    ),
    word("log_min_error_statement", "error", LOG_LEVELS, "Sets the level of errors whose statements are logged."),
    word("log_min_messages", "warning", LOG_LEVELS, "Sets the message levels that are logged."),
    size(
        "log_parameter_max_length",
        "-1",
        (-1, 1_073_741_823),
        SettingUnit::Bytes,
        "Sets how much of a value is logged.",
    ),
    size("log_parameter_max_length_on_error", "0", (-1, 1_073_741_823), SettingUnit::Bytes, "The same, of errors."),
    word("log_statement", "none", &["none", "ddl", "mod", "all"], "Sets the type of statements logged."),
    real("log_statement_sample_rate", "1", (0.0, 1.0), "Fraction of statements above log_min_duration_sample to log."),
    off("log_statement_stats", "Writes cumulative performance statistics to the server log."),
    size("log_temp_files", "-1", (-1, MAX), SettingUnit::Kilobytes, "Log the use of temporary files larger than this."),
    real("log_transaction_sample_rate", "0", (0.0, 1.0), "Fraction of transactions that are logged."),
    size(
        "logical_decoding_work_mem",
        "64MB",
        (64, MAX),
        SettingUnit::Kilobytes,
        "Sets the memory of logical decoding.",
    ),
    int("maintenance_io_concurrency", "10", (0, 1000), "A variant of effective_io_concurrency for maintenance."),
    size(
        "maintenance_work_mem",
        "64MB",
        (1024, MAX),
        SettingUnit::Kilobytes,
        "Sets the memory of maintenance operations.",
    ),
    int("max_parallel_maintenance_workers", "2", (0, 1024), "Sets the parallel processes of a maintenance operation."),
    int("max_parallel_workers", "8", (0, 1024), "Sets the maximum number of active parallel workers."),
    int("max_parallel_workers_per_gather", "2", (0, 1024), "Sets the parallel processes of an executor node."),
    size("max_stack_depth", "2MB", (100, MAX), SettingUnit::Kilobytes, "Sets the maximum stack depth, in kilobytes."),
    define("max_staleness", "0", SettingKind::Duration, "Sets how old the data of a read-only transaction may be."),
    size(
        "min_parallel_index_scan_size",
        "512kB",
        (0, 715_827_882),
        SettingUnit::Blocks,
        "Sets the least index of a parallel scan.",
    ),
    size(
        "min_parallel_table_scan_size",
        "8MB",
        (0, 715_827_882),
        SettingUnit::Blocks,
        "Sets the least table of a parallel scan.",
    ),
    size(
        "operator_memory",
        "0",
        (0, MAX),
        SettingUnit::Kilobytes,
        "Sets the memory of a sort, join or grouping before it spills to disk; 0 is a quarter of the node's.",
    ),
    define(
        "optimizer",
        "on",
        SettingKind::Bool,
        "Rewrites queries for speed; off, tables are read whole and joined in the order of the text.",
    ),
    define("optimizer_rules_off", "", SettingKind::Text, "Lists the rules of the optimizer that are not applied."),
    int("optimizer_seed", "0", (0, MAX), "Unless it is 0, plans are made with random statistics from this seed."),
    on("parallel_leader_participation", "Controls whether Gather and Gather Merge also run subplans."),
    real("parallel_setup_cost", "1000", (0.0, f64::MAX), "Sets the cost of starting parallel workers."),
    real("parallel_tuple_cost", "0.1", (0.0, f64::MAX), "Sets the cost of passing a row between processes."),
    word("password_encryption", "scram-sha-256", &["md5", "scram-sha-256"], "Sets the encryption of passwords.")
        .only(&["scram-sha-256"]),
    real("pg_trgm.similarity_threshold", "0.3", (0.0, 1.0), "Sets the threshold used by the % operator."),
    real("pg_trgm.strict_word_similarity_threshold", "0.5", (0.0, 1.0), "Sets the threshold used by the <<% operator."),
    real("pg_trgm.word_similarity_threshold", "0.6", (0.0, 1.0), "Sets the threshold used by the <% operator."),
    word(
        "plan_cache_mode",
        "auto",
        &["auto", "force_generic_plan", "force_custom_plan"],
        "Chooses custom or generic plans.",
    ),
    define(
        "postpone_locks",
        "off",
        SettingKind::Bool,
        "Leaves the row locks of distant data to the commit of a block.",
    ),
    define("quote_all_identifiers", "off", SettingKind::Bool, "When generating SQL fragments, quote all identifiers.")
        .only(&["off"]),
    real("random_page_cost", "4", (0.0, f64::MAX), "Sets the cost of a nonsequentially fetched page."),
    real("recursive_worktable_factor", "10", (0.001, 1e6), "Sets the expected size of recursive queries."),
    define("role", "none", SettingKind::Role, "Sets the current role."),
    define("row_security", "on", SettingKind::Bool, "Off: a statement that policies would affect fails instead."),
    int(
        "scan_page_rows",
        "0",
        (0, MAX),
        "Unless it is 0, scans read and statements change at most so many rows at a time.",
    ),
    define(
        "search_path",
        "\"$user\", public",
        SettingKind::Text,
        "Sets the schema search order for unqualified names.",
    ),
    real("seq_page_cost", "1", (0.0, f64::MAX), "Sets the cost of a sequentially fetched page."),
    report("session_authorization", "root", SettingKind::Role, "Sets the session user name."),
    define(
        "session_replication_role",
        "origin",
        SettingKind::Choice(&["origin", "replica", "local"]),
        "Suspends foreign keys if it is replica.",
    ),
    report(
        "standard_conforming_strings",
        "on",
        SettingKind::Bool,
        "Causes '...' strings to treat backslashes literally.",
    )
    .only(&["on"]),
    define("statement_timeout", "0", SettingKind::Duration, "Sets the maximum allowed duration of any statement."),
    word("stats_fetch_consistency", "cache", &["none", "cache", "snapshot"], "Sets the consistency of statistics."),
    on("synchronize_seqscans", "Enable synchronized sequential scans."),
    word(
        "synchronous_commit",
        "on",
        &["local", "remote_write", "remote_apply", "on", "off"],
        "Every commit waits for a quorum.",
    ),
    int("tcp_keepalives_count", "9", (0, MAX), "Maximum number of TCP keepalive retransmits."),
    size("tcp_keepalives_idle", "60", (0, MAX), SettingUnit::Seconds, "Time between issuing TCP keepalives."),
    size("tcp_keepalives_interval", "10", (0, MAX), SettingUnit::Seconds, "Time between TCP keepalive retransmits."),
    size("tcp_user_timeout", "0", (0, MAX), SettingUnit::Milliseconds, "TCP user timeout."),
    size(
        "temp_buffers",
        "8MB",
        (100, 1_073_741_823),
        SettingUnit::Blocks,
        "Sets the temporary buffers of each session.",
    ),
    size(
        "temp_file_limit",
        "-1",
        (-1, MAX),
        SettingUnit::Kilobytes,
        "Limits the size of all temporary files of a process.",
    ),
    report("TimeZone", "UTC", SettingKind::TimeZone, "Sets the time zone for displaying and interpreting time stamps."),
    on("track_activities", "Collects information about executing commands."),
    on("track_counts", "Lets the changes and queries of the session start analyses of tables."),
    word("track_functions", "none", &["none", "pl", "all"], "Collects function-level statistics on database activity."),
    off("track_io_timing", "Collects timing statistics for database I/O activity."),
    off("track_wal_io_timing", "Collects timing statistics for WAL I/O activity."),
    define(
        "transaction_deferrable",
        "off",
        SettingKind::Transaction,
        "Whether to defer a read-only serializable transaction.",
    ),
    define(
        "transaction_isolation",
        "serializable",
        SettingKind::Transaction,
        "Sets the current transaction's isolation level.",
    ),
    define(
        "transaction_read_only",
        "off",
        SettingKind::Transaction,
        "Sets the current transaction's read-only status.",
    ),
    // PostgreSQL has it from release 17 on, whose pg_dump sets it to 0.
    define("transaction_timeout", "0", SettingKind::Duration, "Sets the maximum allowed duration of a transaction.")
        .only(&["0"]),
    define("transform_null_equals", "off", SettingKind::Bool, "Treats \"expr=NULL\" as \"expr IS NULL\".")
        .only(&["off"]),
    define(
        "txn_token",
        "off",
        SettingKind::Bool,
        "Sends the parameter txn_token, a commit's token, before each COMMIT.",
    ),
    on("update_process_title", "Updates the process title to show the active SQL command."),
    define(
        "vacuum_cost_delay",
        "0",
        SettingKind::Real(0.0, 100.0, SettingUnit::Milliseconds),
        "Vacuum cost delay in milliseconds.",
    ),
    int("vacuum_cost_limit", "200", (1, 10_000), "Vacuum cost amount available before napping."),
    int("vacuum_cost_page_dirty", "20", (0, 10_000), "Vacuum cost for a page dirtied by vacuum."),
    int("vacuum_cost_page_hit", "1", (0, 10_000), "Vacuum cost for a page found in the buffer cache."),
    int("vacuum_cost_page_miss", "2", (0, 10_000), "Vacuum cost for a page not found in the buffer cache."),
    int("vacuum_failsafe_age", "1600000000", (0, 2_100_000_000), "Age at which VACUUM hurries to avoid a wraparound."),
    int("vacuum_freeze_min_age", "50000000", (0, 1_000_000_000), "Least age at which VACUUM freezes a row."),
    int("vacuum_freeze_table_age", "150000000", (0, 2_000_000_000), "Age at which VACUUM scans a whole table."),
    int("vacuum_multixact_failsafe_age", "1600000000", (0, 2_100_000_000), "Multixact age at which VACUUM hurries."),
    int("vacuum_multixact_freeze_min_age", "5000000", (0, 1_000_000_000), "Least multixact age that VACUUM freezes."),
    int("vacuum_multixact_freeze_table_age", "150000000", (0, 2_000_000_000), "Multixact age of full scans."),
    word("wal_compression", "off", &["pglz", "lz4", "zstd", "on", "off"], "Compresses full-page writes."),
    define(
        "wal_sender_timeout",
        "1min",
        SettingKind::Duration,
        "Sets how long a stream of changes waits for its consumer.",
    ),
    size("work_mem", "4MB", (64, MAX), SettingUnit::Kilobytes, "Sets the maximum memory of a query's workspace."),
    word("xmlbinary", "base64", &["base64", "hex"], "Sets how binary values are encoded in XML."),
    word("xmloption", "content", &["content", "document"], "Whether XML data are documents or content fragments."),
];
