//! Statements that write in more ranges than a record names, beside single rows: every row counts the same rounds.

use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Target, TargetError};
use rand::RngExt;

/// Each in a range of its own.
const ROWS: i64 = 18;

#[derive(Default)]
pub struct WideWorkload {
    /// Rounds that were acknowledged, and rounds whose outcome is unknown.
    rounds: Mutex<[i64; 2]>,
}

#[async_trait::async_trait]
impl Workload for WideWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE TABLE stop (id BIGINT PRIMARY KEY, rounds INT NOT NULL, visits INT NOT NULL)").await?;
        connection.batch(&format!("INSERT INTO stop SELECT 10 * i, 0, 0 FROM generate_series(1, {ROWS}) i")).await?;
        for row in (2..=ROWS).rev() {
            split_at(target, 0, "stop", 10 * row).await;
        }
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let id = 10 * client.rng.random_range(1..=ROWS);
        match client.rng.random_range(0..100) {
            0..10 => match client.single("UPDATE stop SET rounds = rounds + 1").await.1 {
                Outcome::Committed => self.rounds.lock()[0] += 1,
                Outcome::Unknown => self.rounds.lock()[1] += 1,
                Outcome::Aborted => {}
            },
            10..50 => drop(client.single(&format!("UPDATE stop SET visits = visits + 1 WHERE id = {id}")).await),
            _ => drop(client.single(&format!("SELECT rounds FROM stop WHERE id IN (10, {id})")).await),
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        split_at(target, node, "stop", i64::try_from(at).unwrap_or(0) % (10 * ROWS)).await;
    }

    fn query(&self) -> &'static str {
        "SELECT id, rounds FROM stop"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let rows = target.connect(0).await?.query("SELECT min(rounds), max(rounds) FROM stop").await?;
        let ((least, most), [told, unknown]) = ((rows[0][0].int(), rows[0][1].int()), *self.rounds.lock());
        let holds = least == most && (told..=told + unknown).contains(&most);
        Ok(Vec::from_iter(
            (!holds).then(|| format!("{least} to {most} rounds, of {told} acknowledged and {unknown} unknown")),
        ))
    }
}
