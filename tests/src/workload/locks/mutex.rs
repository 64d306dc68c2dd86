//! Rows that are locked only to keep others out of rows elsewhere, at READ COMMITTED: the client that holds a door
//! reads what is in its room, and writes one more. Two behind one door lose an increment. Some lock the door by writing it, so
//! that their commit spans two ranges.

use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;
use std::collections::BTreeMap;
use std::time::Duration;

const DOORS: i64 = 4;

/// The workload.
#[derive(Default)]
pub struct MutexWorkload {
    /// Acknowledged increments, and those of unknown outcome.
    counts: Mutex<BTreeMap<i64, [i64; 2]>>,
}

async fn enter(client: &mut Client, id: i64, stays: Duration) -> Result<(), TargetError> {
    let lock = match client.rng.random_bool(0.5) {
        true => format!("SELECT id FROM door WHERE id = {id} FOR UPDATE"),
        false => format!("UPDATE door SET open = open + 1 WHERE id = {id}"),
    };
    client.query(&lock).await?;
    let rows = client.query(&format!("SELECT value FROM room WHERE id = {id}")).await?;
    tokio::time::sleep(stays).await;
    client.query(&format!("UPDATE room SET value = {} WHERE id = {id}", rows[0][0].int() + 1)).await.map(drop)
}

#[async_trait::async_trait]
impl Workload for MutexWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        for (table, column) in [("door", "open"), ("room", "value")] {
            connection.batch(&format!("CREATE TABLE {table} (id INT PRIMARY KEY, {column} INT NOT NULL)")).await?;
            let rows: Vec<String> = (0..DOORS).map(|id| format!("({id}, 0)")).collect();
            connection.batch(&format!("INSERT INTO {table} VALUES {}", rows.join(","))).await?;
        }
        split_at(target, 0, "door", DOORS / 2).await;
        split_at(target, 0, "room", 0).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let id = client.rng.random_range(0..DOORS);
        let stays = Duration::from_millis(client.rng.random_range(0..300));
        let done = match client.begin(Isolation::ReadCommitted).await {
            Ok(()) => enter(client, id, stays).await,
            Err(error) => Err(error),
        };
        let (_, outcome) = client.end(done).await;
        let mut counts = self.counts.lock();
        let counts = counts.entry(id).or_default();
        match outcome {
            Outcome::Committed => counts[0] += 1,
            Outcome::Unknown => counts[1] += 1,
            Outcome::Aborted => {}
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let table = if (at / DOORS as u64).is_multiple_of(2) { "door" } else { "room" };
        split_at(target, node, table, 1 + i64::try_from(at).unwrap_or(0) % DOORS).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM room"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let rows = target.connect(0).await?.query("SELECT id, value FROM room ORDER BY id").await?;
        let counts = self.counts.lock();
        let mut found = Vec::new();
        for row in &rows {
            let (id, value) = (row[0].int(), row[1].int());
            let [told, unknown] = counts.get(&id).copied().unwrap_or_default();
            if !(told..=told + unknown).contains(&value) {
                found.push(format!("room {id} holds {value}; {told} increments were told, {unknown} are unknown"));
            }
        }
        Ok(found)
    }
}
