//! The tables of the schema `quorate`, which describe the cluster, in the same form as the other system tables.

pub(super) const TABLES: &[&str] = &[
    "slow_statements 12900 v node_id:int8 time:timestamptz pid:int4 user_name:text database:text duration_ms:float8 \
     rows:int8 retries:int8 lock_wait_ms:float8 sqlstate:text queryid:int8 query:text commit_id:int8 trace:text",
    "events 12901 v node_id:int8 time:timestamptz kind:text message:text",
    "heat 12902 v node_id:int8 time:timestamptz relid:oid table_name:text start_key:text end_key:text reads:int8 \
     writes:int8 start_bytes:bytea end_bytes:bytea range_id:int8 start_rank:int8 end_rank:int8",
    "metrics 12903 v node_id:int8 time:timestamptz statements:float8 errors:float8 retries:float8 commits:float8 \
     p50_ms:float8 p99_ms:float8 sessions:float8 cpu_cores:float8 memory_bytes:float8 store_bytes:float8 \
     disk_free_bytes:float8 fsync_p99_ms:float8 leaders:float8 elections:float8 replica_lag:float8 \
     round_trip_ms:float8",
    "recent_commits 12904 v node_id:int8 time:timestamptz commit_id:int8 path:text ranges:int8 rounds:int8 \
     duration_ms:float8 pid:int4 description:text",
    "commit_steps 12905 v commit_id:int8 at_ms:float8 took_ms:float8 event:text range_id:int8 key:text",
    "scrubs 12950 v node_id:int8 began:timestamptz checked_bytes:int8 left_bytes:int8 damaged_files:text[] \
     damaged_ranges:int8[]",
    "memory 12951 v node_id:int8 part:text bytes:int8 share_bytes:int8",
    "work 12952 v node_id:int8 cpu_seconds:float8 range_requests:int8 remote_requests:int8 oracle_requests:int8 \
     written_ranges:int8 raft_entries:int8 fsyncs:int8 calls:int8 messages:int8",
    "nodes 12800 v node_id:int8 address:text sql_address:text status:text ranges:int8 leases:int8 version:text \
     max_cluster_version:int4 standing:text size_mb:int8 locality:text",
    "ranges 12801 v range_id:int8 start_key:text end_key:text table_name:text lease_holder:int8 replicas:int8[] \
     learners:int8[] size_mb:int8 lagging:int8[] copies:int8[]",
    "cluster_settings 12820 v name:text value:text default_value:text description:text",
    "warnings 12821 v kind:text message:text",
    "join_tokens 12802 v id:text state:text expires_at:timestamptz",
    "locks 12803 v range_id:int8 table_name:text key:text mode:text transaction:text granted:bool waits_for:text[] \
     session:int4 statement:text",
    "in_doubt 12804 v range_id:int8 transaction:text coordinator:int8 state:text commit_id:int8 keys:int8 key:text \
     silent:interval recovering:bool gid:text",
    "jobs 12840 v node_id:int8 session:int4 user_name:text state:text elapsed:interval rows_read:int8 \
     rows_written:int8 done:int8 total:int8 unit:text statement:text job_id:int8 error:text",
    "backups 12850 v store:text database_name:text restorable_id:int8 restorable_time:timestamptz age:interval",
    "backup_stores 12851 v name:text url:text endpoint:text encrypted:bool node_id:int8",
    "subscriptions 12860 v subid:oid name:text database_name:text state:text sqlstate:text error:text applied_lsn:pg_lsn \
     source_lsn:pg_lsn lag:interval tables:int8 tables_copied:int8 node_id:int8 job_id:int8",
    "subscription_tables 12861 v subid:oid name:text database_name:text relid:oid table_name:text state:text \
     rows_copied:int8 copied_lsn:pg_lsn",
    "holds 12870 v kind:text name:text commit_id:int8 time:timestamptz state:text blocked_by:text node_id:int8 \
     pid:int4 user_name:text database:text",
    "commits 12805 v node_id:int8 path:text reason:text transactions:int8",
];
