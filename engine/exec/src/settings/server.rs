//! The settings that describe the server, and those of PostgreSQL that are refused.
//!
//! A session gets the values that depend on its node and its listener when it begins (`Settings::set_fixed`).
//!
//! Invariant: each value is true of Quorate. A setting for which no value would be true is refused.

use super::table::SettingContext::{Build, Reload, Start};
use super::table::{
    MAX, SERVER_VERSION, SettingDefinition, SettingKind, define, int, off, on, real, report, size, word,
};
use super::value::SettingUnit;

/// PostgreSQL's largest number of processes. It stands for "no limit".
const UNLIMITED_PROCESSES: &str = "262143";
const NON_NEGATIVE_RANGE: (i64, i64) = (0, MAX);

const fn text(name: &'static str, value: &'static str, about: &'static str) -> SettingDefinition {
    define(name, value, SettingKind::Text, about)
}

/// The properties of Quorate, of the node and of the listener.
pub(super) const SERVER_INFO_SETTINGS: &[SettingDefinition] = &[
    size(
        "authentication_timeout",
        "1min",
        NON_NEGATIVE_RANGE,
        SettingUnit::Seconds,
        "Sets the time for a client to log in.",
    )
    .set_at(Reload),
    on("autovacuum", "Old versions are collected, and tables are analyzed, in the background.").set_at(Reload),
    real("autovacuum_analyze_scale_factor", "0.1", (0.0, 100.0), "Share of changed rows before an analysis.")
        .set_at(Reload),
    int("autovacuum_analyze_threshold", "500", NON_NEGATIVE_RANGE, "Least number of changed rows before an analysis.")
        .set_at(Reload),
    int("autovacuum_freeze_max_age", "2000000000", NON_NEGATIVE_RANGE, "The largest value: rows need no freezing.")
        .set_at(Start),
    int("autovacuum_max_workers", "1", NON_NEGATIVE_RANGE, "Tables that a node analyzes at a time in the background.")
        .set_at(Start),
    int(
        "autovacuum_multixact_freeze_max_age",
        "2000000000",
        NON_NEGATIVE_RANGE,
        "The largest value: there are no multixacts.",
    )
    .set_at(Start),
    real("autovacuum_vacuum_scale_factor", "0", (0.0, 100.0), "Old versions are collected whatever their share.")
        .set_at(Reload),
    int("autovacuum_vacuum_threshold", "0", NON_NEGATIVE_RANGE, "Old versions are collected whatever their number.")
        .set_at(Reload),
    int("block_size", "8192", NON_NEGATIVE_RANGE, "Shows the size of a disk block.").set_at(Build),
    text("cluster_name", "", "Shows the name of the cluster.").set_at(Start),
    text("cluster_version", "1", "Shows the version that all nodes of the cluster understand.").set_at(Build),
    on("data_checksums", "Shows whether data checksums are turned on for this cluster.").set_at(Build),
    text("data_directory", "", "Shows the directory of the node; empty for a node in memory.").set_at(Start),
    int("data_directory_mode", "0700", (0, 511), "Shows the mode for files that clients make of this server's data.")
        .set_at(Build),
    on("fsync", "Commits are synced to the disk, unless the node is in memory.").set_at(Reload),
    report("in_hot_standby", "off", SettingKind::Bool, "Shows whether hot standby is currently active.").set_at(Build),
    report("integer_datetimes", "on", SettingKind::Bool, "Shows whether datetimes are integer based.").set_at(Build),
    report("is_superuser", "on", SettingKind::Bool, "Shows whether the current user is a superuser.").set_at(Build),
    text("lc_collate", "C.UTF-8", "Shows the collation order locale.").set_at(Build),
    text("lc_ctype", "C.UTF-8", "Shows the character classification and case conversion locale.").set_at(Build),
    text("listen_addresses", "", "Shows the address of the session's listener.").set_at(Start),
    text("log_destination", "stderr", "Shows the destination of the log.").set_at(Reload),
    text("log_timezone", "UTC", "Shows the time zone of the log.").set_at(Reload),
    int("max_connections", "1000", NON_NEGATIVE_RANGE, "Sets the maximum number of concurrent connections.")
        .set_at(Start),
    int("max_function_args", "100", NON_NEGATIVE_RANGE, "Shows the maximum number of function arguments.")
        .set_at(Build),
    int("max_identifier_length", "63", NON_NEGATIVE_RANGE, "Shows the maximum identifier length.").set_at(Build),
    int("max_index_keys", "32", NON_NEGATIVE_RANGE, "Shows the maximum number of index keys.").set_at(Build),
    int("max_logical_replication_workers", UNLIMITED_PROCESSES, NON_NEGATIVE_RANGE, "Each subscription has a worker.")
        .set_at(Start),
    int("max_prepared_transactions", "10000", NON_NEGATIVE_RANGE, "Sets the maximum number of prepared transactions.")
        .set_at(Start),
    int("max_replication_slots", "256", NON_NEGATIVE_RANGE, "Sets the maximum number of replication slots.")
        .set_at(Start),
    int("max_sync_workers_per_subscription", "1", NON_NEGATIVE_RANGE, "A subscription copies one table at a time.")
        .set_at(Reload),
    int("max_wal_senders", "256", NON_NEGATIVE_RANGE, "Sets the maximum number of streams of replication slots.")
        .set_at(Start),
    int("port", "0", (0, 65_535), "Shows the port of the session's listener; 0 in an embedded session.").set_at(Start),
    on("remove_temp_files_after_crash", "Spilled rows do not outlive their node.").set_at(Reload),
    report("server_encoding", "UTF8", SettingKind::Text, "Shows the server (database) character set encoding.")
        .set_at(Build),
    report("server_version", SERVER_VERSION, SettingKind::Text, "Shows the server version.").set_at(Build),
    int("server_version_num", "150013", (150_013, 150_013), "Shows the server version as an integer.").set_at(Build),
    size(
        "shared_buffers",
        "0",
        NON_NEGATIVE_RANGE,
        SettingUnit::Blocks,
        "Shows the size of the node's cache of blocks.",
    )
    .set_at(Start),
    text("shared_preload_libraries", "pg_stat_statements", "Statements are always counted.").set_at(Start),
    off("ssl", "Enables SSL connections.").set_at(Reload),
    text("ssl_library", "rustls", "Shows the name of the SSL library.").set_at(Build),
    word("ssl_max_protocol_version", "TLSv1.3", &["TLSv1.3"], "Shows the newest version of TLS.").set_at(Reload),
    word("ssl_min_protocol_version", "TLSv1.2", &["TLSv1.2"], "Shows the oldest version of TLS.").set_at(Reload),
    int(
        "superuser_reserved_connections",
        "3",
        NON_NEGATIVE_RANGE,
        "Sets the number of connection slots reserved for superusers.",
    )
    .set_at(Start),
    text("timezone_abbreviations", "Default", "Selects the abbreviations of time zones.").only(&["Default"]),
    size(
        "track_activity_query_size",
        "1kB",
        NON_NEGATIVE_RANGE,
        SettingUnit::Bytes,
        "Shows how much of a statement is kept.",
    )
    .set_at(Start),
    int("wal_block_size", "8192", NON_NEGATIVE_RANGE, "Shows the block size in the write ahead log.").set_at(Build),
    word("wal_level", "logical", &["logical"], "Shows that changes can be read by logical replication.").set_at(Start),
];

const NO_ARCHIVER_HINT: &str = "There is no archiver; see BACKUP.";
const NO_STANDBY_HINT: &str = "No node is a standby or recovers from an archive; see RESTORE.";
const NO_FILE_HINT: &str = "There is no such file; a node takes flags.";
const NO_LIBRARY_HINT: &str = "No library is ever loaded.";
const NO_SHARED_MEMORY_HINT: &str = "A node is one process, without shared memory.";
const NO_PAGES_HINT: &str = "There are no pages that are written in place.";
const NOT_LOGGED_HINT: &str = "This is never logged.";
const NO_SUCH_MECHANISM_HINT: &str = "Quorate has no such mechanism.";

/// The switches of mechanisms that Quorate lacks, each with the value that means "off".
pub(super) const ALWAYS_OFF_SETTINGS: &[SettingDefinition] = &[
    off("allow_in_place_tablespaces", NO_SUCH_MECHANISM_HINT).only(&["off"]),
    off("allow_system_table_mods", NO_SUCH_MECHANISM_HINT).only(&["off"]),
    text("archive_cleanup_command", "", NO_STANDBY_HINT).set_at(Reload),
    text("archive_command", "", NO_ARCHIVER_HINT).set_at(Reload),
    text("archive_library", "", NO_ARCHIVER_HINT).set_at(Reload),
    word("archive_mode", "off", &["off"], NO_ARCHIVER_HINT).set_at(Start),
    size("archive_timeout", "0", NON_NEGATIVE_RANGE, SettingUnit::Seconds, NO_ARCHIVER_HINT).set_at(Reload),
    int("bgwriter_lru_maxpages", "0", NON_NEGATIVE_RANGE, NO_PAGES_HINT).set_at(Reload),
    off("bonjour", NO_SUCH_MECHANISM_HINT).set_at(Start),
    text("config_file", "", NO_FILE_HINT).set_at(Start),
    off("data_sync_retry", NO_SUCH_MECHANISM_HINT).set_at(Start),
    off("db_user_namespace", NO_SUCH_MECHANISM_HINT).set_at(Reload),
    off("debug_print_parse", NOT_LOGGED_HINT).only(&["off"]),
    off("debug_print_plan", NOT_LOGGED_HINT).only(&["off"]),
    off("debug_print_rewritten", NOT_LOGGED_HINT).only(&["off"]),
    off("exit_on_error", NO_SUCH_MECHANISM_HINT).only(&["off"]),
    text("external_pid_file", "", NO_FILE_HINT).set_at(Start),
    off("full_page_writes", NO_PAGES_HINT).set_at(Reload),
    text("hba_file", "", NO_FILE_HINT).set_at(Start),
    off("hot_standby", NO_STANDBY_HINT).set_at(Start),
    off("hot_standby_feedback", NO_STANDBY_HINT).set_at(Reload),
    word("huge_pages", "off", &["off"], NO_SHARED_MEMORY_HINT).set_at(Start),
    text("ident_file", "", NO_FILE_HINT).set_at(Start),
    off("ignore_checksum_failure", NO_SUCH_MECHANISM_HINT).only(&["off"]),
    off("ignore_invalid_pages", NO_PAGES_HINT).set_at(Start),
    off("ignore_system_indexes", NO_SUCH_MECHANISM_HINT).only(&["off"]),
    off("krb_caseins_users", NO_SUCH_MECHANISM_HINT).set_at(Reload),
    text("krb_server_keyfile", "", NO_FILE_HINT).set_at(Reload),
    off("lo_compat_privileges", NO_SUCH_MECHANISM_HINT).only(&["off"]),
    text("local_preload_libraries", "", NO_LIBRARY_HINT).only(&[""]),
    size("log_autovacuum_min_duration", "-1", (-1, MAX), SettingUnit::Milliseconds, NOT_LOGGED_HINT).set_at(Reload),
    off("log_checkpoints", NOT_LOGGED_HINT).set_at(Reload),
    off("log_executor_stats", NOT_LOGGED_HINT).only(&["off"]),
    off("log_hostname", NOT_LOGGED_HINT).set_at(Reload),
    off("log_parser_stats", NOT_LOGGED_HINT).only(&["off"]),
    off("log_planner_stats", NOT_LOGGED_HINT).only(&["off"]),
    off("log_recovery_conflict_waits", NOT_LOGGED_HINT).set_at(Reload),
    off("log_replication_commands", NOT_LOGGED_HINT).only(&["off"]),
    off("logging_collector", NO_SUCH_MECHANISM_HINT).set_at(Start),
    int("max_worker_processes", "0", NON_NEGATIVE_RANGE, NO_SHARED_MEMORY_HINT).set_at(Start),
    size("min_dynamic_shared_memory", "0", NON_NEGATIVE_RANGE, SettingUnit::Megabytes, NO_SHARED_MEMORY_HINT)
        .set_at(Start),
    text("primary_conninfo", "", NO_STANDBY_HINT).set_at(Reload),
    text("primary_slot_name", "", NO_STANDBY_HINT).set_at(Reload),
    text("promote_trigger_file", "", NO_STANDBY_HINT).set_at(Reload),
    text("recovery_end_command", "", NO_STANDBY_HINT).set_at(Reload),
    size("recovery_min_apply_delay", "0", NON_NEGATIVE_RANGE, SettingUnit::Milliseconds, NO_STANDBY_HINT)
        .set_at(Reload),
    word("recovery_prefetch", "off", &["off"], NO_STANDBY_HINT).set_at(Reload),
    text("recovery_target", "", NO_STANDBY_HINT).set_at(Start),
    text("recovery_target_lsn", "", NO_STANDBY_HINT).set_at(Start),
    text("recovery_target_name", "", NO_STANDBY_HINT).set_at(Start),
    text("recovery_target_time", "", NO_STANDBY_HINT).set_at(Start),
    text("recovery_target_xid", "", NO_STANDBY_HINT).set_at(Start),
    off("restart_after_crash", NO_SUCH_MECHANISM_HINT).set_at(Reload),
    text("restore_command", "", NO_STANDBY_HINT).set_at(Reload),
    text("session_preload_libraries", "", NO_LIBRARY_HINT).only(&[""]),
    size("shared_memory_size", "0", NON_NEGATIVE_RANGE, SettingUnit::Megabytes, NO_SHARED_MEMORY_HINT).set_at(Build),
    text("synchronous_standby_names", "", NO_STANDBY_HINT).set_at(Reload),
    text("temp_tablespaces", "", NO_SUCH_MECHANISM_HINT).only(&[""]),
    off("trace_notify", NOT_LOGGED_HINT).only(&["off"]),
    off("trace_sort", NOT_LOGGED_HINT).only(&["off"]),
    off("track_commit_timestamp", NO_SUCH_MECHANISM_HINT).set_at(Start),
    text("unix_socket_directories", "", NO_SUCH_MECHANISM_HINT).set_at(Start),
    int("vacuum_defer_cleanup_age", "0", NON_NEGATIVE_RANGE, NO_STANDBY_HINT).set_at(Reload),
    size("wal_keep_size", "0", NON_NEGATIVE_RANGE, SettingUnit::Megabytes, NO_STANDBY_HINT).set_at(Reload),
    off("wal_log_hints", NO_PAGES_HINT).set_at(Start),
    off("wal_receiver_create_temp_slot", NO_STANDBY_HINT).set_at(Reload),
    off("zero_damaged_pages", NO_PAGES_HINT).only(&["off"]),
];

/// The other settings of PostgreSQL 15, in groups with their hints.
pub(super) const REFUSED_SETTINGS: [(&str, &str); 6] = [
    (
        "autovacuum_naptime autovacuum_vacuum_cost_delay autovacuum_vacuum_cost_limit \
         autovacuum_vacuum_insert_scale_factor autovacuum_vacuum_insert_threshold autovacuum_work_mem \
         bgwriter_delay bgwriter_flush_after bgwriter_lru_multiplier checkpoint_completion_target \
         checkpoint_flush_after checkpoint_timeout checkpoint_warning max_slot_wal_keep_size max_wal_size \
         min_wal_size old_snapshot_threshold segment_size wal_buffers wal_consistency_checking \
         wal_decode_buffer_size wal_init_zero wal_receiver_status_interval wal_receiver_timeout wal_recycle \
         wal_retrieve_retry_interval wal_segment_size wal_skip_threshold wal_sync_method wal_writer_delay \
         wal_writer_flush_after",
        "Storage tunes itself; see the flags of quorate start.",
    ),
    (
        "max_files_per_process max_locks_per_transaction max_pred_locks_per_page max_pred_locks_per_relation \
         max_pred_locks_per_transaction",
        "Quorate has no such limit; the page \"Limits\" of the manual lists those that it has.",
    ),
    (
        "backtrace_functions debug_assertions debug_discard_caches debug_pretty_print event_source log_directory \
         log_file_mode log_filename log_line_prefix log_rotation_age log_rotation_size \
         log_startup_progress_interval log_truncate_on_rotation syslog_facility syslog_ident \
         syslog_sequence_numbers syslog_split_messages trace_recovery_messages",
        "The log goes to the standard error stream; see the flags of quorate start.",
    ),
    (
        "ssl_ca_file ssl_cert_file ssl_ciphers ssl_crl_dir ssl_crl_file ssl_dh_params_file ssl_ecdh_curve \
         ssl_key_file ssl_passphrase_command ssl_passphrase_command_supports_reload ssl_prefer_server_ciphers",
        "The listener gets its certificate from the flags of quorate start.",
    ),
    (
        "max_standby_archive_delay max_standby_streaming_delay recovery_init_sync_method recovery_target_action \
         recovery_target_inclusive recovery_target_timeline",
        "No node is a standby; see RESTORE for a state of the past.",
    ),
    (
        "bonjour_name dynamic_library_path dynamic_shared_memory_type extension_destdir huge_page_size \
         jit_debugging_support jit_dump_bitcode jit_profiling_support jit_provider post_auth_delay pre_auth_delay \
         restrict_nonsystem_relation_kind shared_memory_size_in_huge_pages shared_memory_type unix_socket_group \
         unix_socket_permissions",
        "Leave it out.",
    ),
];
