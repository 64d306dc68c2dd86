//! Makes sure that the source's writers have stopped.
//!
//! A transaction at the source locks all published tables against writes. Once it has the locks, no write is open or
//! prepared, and its snapshot is the source's last state. A writer that comes later waits, and `pg_locks` shows it.

use super::source::{SourceDatabase, SourceSession, is_published_sql};
use super::sql::{RelationName, abbreviated_list, only_tables_sql, parse_count};
use super::stop::MigrationStop;
use std::collections::BTreeSet;
use std::time::Duration;

/// Far below PostgreSQL's `deadlock_timeout`, so that the locks give way before a writer is chosen as a victim.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Begins the transaction. It waits for an autovacuum to give way, which one against wraparound does not.
pub(super) async fn lock_out_writers(
    session: &mut SourceSession,
    tables: &BTreeSet<RelationName>,
) -> Result<(), MigrationStop> {
    session.run("BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SET LOCAL lock_timeout = '10s'").await?;
    // If the command's machine fails, the source notices it within half a minute, and the locks go.
    session.run("SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 4").await?;
    if tables.is_empty() {
        return Ok(());
    }
    session.run(&format!("LOCK TABLE {} IN SHARE MODE", only_tables_sql(tables))).await.map_err(|error| {
        match &*error.sqlstate {
            "55P03" => MigrationStop::check_failed(
                "a table of the source cannot be locked against writes",
                "A VACUUM, an ANALYZE or the build of an index holds it. Wait for that, or cancel it.",
            ),
            _ => error.into(),
        }
    })
}

/// The sessions and prepared transactions that write to a published table, or wait to do so; none if there are none.
pub(super) async fn find_active_writers(session: &mut SourceSession) -> Result<Option<String>, MigrationStop> {
    // Autovacuum has no role. A prepared transaction has no process.
    let sql = format!(
        "SELECT DISTINCT ON (l.pid) l.pid, a.usename, a.application_name, l.relation::regclass \
         FROM pg_locks l LEFT JOIN pg_stat_activity a ON a.pid = l.pid \
         WHERE l.database = (SELECT oid FROM pg_database WHERE datname = current_database()) \
         AND l.mode IN ('RowExclusiveLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock') \
         AND (a.pid IS NULL OR a.usesysid IS NOT NULL) AND {} ORDER BY l.pid",
        is_published_sql("l.relation")
    );
    let writers = session.query_rows(&sql).await?;
    let describe = |[process, user, application, table]: &[String; 4]| match (process.as_str(), application.as_str()) {
        ("", _) => format!("a prepared transaction on {table}"),
        (_, "") => format!("process {process} ({user}) on {table}"),
        _ => format!("process {process} ({user}, {application}) on {table}"),
    };
    Ok((!writers.is_empty()).then(|| abbreviated_list(writers.iter().map(describe))))
}

/// Returns when a writer appears.
pub(super) async fn wait_for_writer(session: &mut SourceSession) -> Result<String, MigrationStop> {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Some(writers) = find_active_writers(session).await? {
            return Ok(writers);
        }
    }
}

/// The number of sessions that may write later, apart from those of this command.
pub(super) async fn count_other_sessions(source: &mut SourceDatabase) -> Result<u64, MigrationStop> {
    let sql = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND usesysid IS NOT NULL \
        AND application_name NOT IN (current_setting('application_name'), 'pg_dump') \
        AND pid NOT IN (SELECT pid FROM pg_stat_replication)";
    let [count] = source.session.row(sql).await?;
    Ok(parse_count(&count))
}
