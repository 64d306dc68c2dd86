//! Gives the space of dropped tables and indexes back, four times in each retention.

use super::Inner;
use super::upkeep::rest;
use quorate_net::runtime::Instant;
use quorate_txn::Client;
use quorate_txn::timing::{GATEWAY_SILENCE, HOUSEKEEPING_TICK};
use std::sync::Weak;
use std::time::Duration;

/// How often the node looks whether a round is due: the retention may change at any time.
const LOOK: Duration = Duration::from_secs(1);
/// Pause after a failure, for want of a majority, say.
const AGAIN: Duration = Duration::from_secs(5);
/// A round that waits for a prepared transaction is given up after this time.
const MOST_TIME: Duration = Duration::from_secs(300);

/// Runs as long as the node.
pub(super) async fn free_space(node: Weak<Inner>) {
    let Some(inner) = node.upgrade() else { return };
    // Other gateways must have told of their old transactions.
    let first = if inner.running.transport.is_some() { GATEWAY_SILENCE } else { HOUSEKEEPING_TICK };
    rest(inner, first).await;
    let mut last: Option<(Instant, bool)> = None;
    while let Some(inner) = node.upgrade() {
        let (client, runtime) = (inner.running.client.clone(), inner.runtime.clone());
        let pause = |retention: Duration, failed: bool| if failed { AGAIN.min(retention / 4) } else { retention / 4 };
        let is_due = client.participants().retention().is_some_and(|retention| {
            last.is_none_or(|(at, failed)| runtime.now().saturating_duration_since(at) >= pause(retention, failed))
        });
        // The retention may have been raised while this node was down.
        let is_due = is_due && (inner.running.transport.is_none() || inner.read_roster().await.is_ok());
        // A long round must not keep a node alive whose handles are gone.
        drop(inner);
        if is_due {
            let done = runtime.timeout(MOST_TIME, round(&client)).await;
            last = Some((runtime.now(), done != Some(true)));
        }
        runtime.sleep(LOOK).await;
    }
}

/// One round; whether it came to its end.
pub(super) async fn round(client: &Client) -> bool {
    let freed = match client.keep_held_times().await {
        Ok(()) => Box::pin(quorate_exec::history::free_space(client)).await,
        Err(error) => Err(error.into()),
    };
    freed.inspect_err(|error| tracing::debug!(%error, "the space of dropped tables cannot be freed now")).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::{Node, NodeOptions};
    use crate::{Database, SqlState};
    use quorate_types::row::TableKey;

    /// The number of indexes of a table of which the engine holds keys.
    fn stored(client: &Client, table: u32) -> usize {
        let (mut rest, mut count) = (TableKey::table_span(table), 0);
        while let Some(key) = client.participants().first_key(&rest).unwrap() {
            rest.start = TableKey::span(table, TableKey::parse(&key).unwrap().1).end;
            count += 1;
        }
        count
    }

    async fn make(db: &Database, name: &str) -> u32 {
        let sql = format!("CREATE TABLE {name} (a int PRIMARY KEY, b int UNIQUE); INSERT INTO {name} VALUES (1, 1)");
        db.batch(&sql).await.unwrap();
        db.query_one(format!("SELECT '{name}'::regclass::int8"), ()).await.unwrap()
    }

    /// Runs rounds until the tables have so many indexes.
    async fn until(client: &Client, tables: [u32; 3], indexes: [usize; 3]) {
        for _ in 0..600 {
            round(client).await;
            if tables.map(|table| stored(client, table)) == indexes {
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        assert_eq!(tables.map(|table| stored(client, table)), indexes);
    }

    #[tokio::test]
    async fn dropped_indexes_are_freed_after_the_retention_unless_a_cursor_holds_them() {
        let node = Node::start(NodeOptions::memory()).await.unwrap();
        let (db, client) = (node.db(), node.gateway().client.clone());
        let tables = [make(&db, "early").await, make(&db, "rewritten").await, make(&db, "held").await];
        db.batch("DROP TABLE early").await.unwrap();
        db.batch("ALTER TABLE rewritten ALTER b TYPE text").await.unwrap();
        db.create_cursor("c").await.unwrap();
        db.batch("DROP TABLE held").await.unwrap();
        until(&client, tables, [2, 4, 2]).await;
        node.retain(Some(Duration::from_millis(200)));
        until(&client, tables, [0, 2, 2]).await;
        assert!(db.batch("UNDROP TABLE early").await.unwrap_err().is(SqlState::UNDEFINED_TABLE));
        db.batch("UNDROP TABLE held").await.unwrap();
        assert_eq!(db.query_one::<i32>("SELECT a FROM held WHERE b = 1", ()).await.unwrap(), 1);
        db.batch("TRUNCATE held").await.unwrap();
        db.drop_cursor("c").await.unwrap();
        until(&client, tables, [0, 2, 0]).await;
        node.shutdown().await.unwrap();
    }
}
