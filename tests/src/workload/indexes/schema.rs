//! Indexes, checks and columns that come and go under concurrent writes. Those that exist must hold for every row.

use super::index::{COLOURS, IndexWorkload};
use crate::workload::{Client, Workload};
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;
use std::time::Duration;

/// One in so many transactions changes the table as a whole.
const TABLE_CHANGE_EVERY: u32 = 12;

/// The schema changes that clients try now and then. Half of them fail, because they are already done.
const CHANGES: [&str; 8] = [
    "CREATE INDEX thing_colour ON thing (colour)",
    "DROP INDEX thing_colour",
    "ALTER TABLE thing ADD COLUMN size INT NOT NULL DEFAULT 7",
    "ALTER TABLE thing DROP COLUMN size",
    "ALTER TABLE thing ADD CONSTRAINT light CHECK (weight < 3)",
    "ALTER TABLE thing DROP CONSTRAINT light",
    "CREATE TABLE another (id INT PRIMARY KEY)",
    "DROP TABLE another",
];

/// The workload.
#[derive(Default)]
pub struct SchemaWorkload {
    things: IndexWorkload,
}

/// Writes two rows, after a while.
async fn weigh(client: &mut Client, weight: i64, pause: Duration) -> Result<(), TargetError> {
    for id in [1, 15] {
        client
            .query(&format!("UPDATE thing SET weight = {weight}, colour = {} WHERE id = {id}", weight % COLOURS))
            .await?;
        tokio::time::sleep(pause).await;
    }
    Ok(())
}

#[async_trait::async_trait]
impl Workload for SchemaWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        self.things.set_up(target).await
    }

    async fn step(&self, client: &mut Client) {
        if client.rng.random_ratio(1, TABLE_CHANGE_EVERY) {
            let change = CHANGES[client.rng.random_range(0..CHANGES.len())];
            client.single(change).await;
        } else if client.rng.random_bool(0.3) {
            let weight = client.rng.random_range(0..5);
            let pause = Duration::from_millis(client.rng.random_range(0..50));
            let levels = [Isolation::Serializable, Isolation::RepeatableRead, Isolation::ReadCommitted];
            let level = levels[client.rng.random_range(0..3)];
            let done = match client.begin(level).await {
                Ok(()) => weigh(client, weight, pause).await,
                Err(error) => Err(error),
            };
            client.end(done).await;
        } else {
            self.things.step(client).await;
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        self.things.split(target, node, at).await;
    }

    fn query(&self) -> &'static str {
        self.things.query()
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut found = self.things.check(target).await?;
        let mut connection = target.connect(0).await?;
        // Each object either exists already or is built now. Either way the rows must agree with it.
        let columns = "SELECT attname FROM pg_attribute WHERE attrelid = 'thing'::regclass AND attname = 'size'";
        if !connection.query(columns).await?.is_empty() {
            let empty = connection.query("SELECT id FROM thing WHERE size + 0 IS NULL").await?;
            found.extend(empty.iter().map(|row| format!("row {} has no size", row[0].int())));
        }
        let checks = "SELECT conname FROM pg_constraint WHERE conrelid = 'thing'::regclass AND conname = 'light'";
        if !connection.query(checks).await?.is_empty() {
            let heavy = connection.query("SELECT id FROM thing WHERE weight >= 3").await?;
            found.extend(heavy.iter().map(|row| format!("row {} weighs too much", row[0].int())));
        }
        Ok(found)
    }
}
