//! Parents that are deleted while children are inserted: no child without its parent, ever. Transactions of several
//! statements take rows in any order, so that many of them wait for each other; none may wait for ever.

use crate::workload::{Client, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;
use std::time::Duration;

const PARENTS: i64 = 6;
/// A wait this long counts as a hang. A client waits for one fault at most, and for its node to come back. A hung disk lasts
/// up to a minute.
const FOR_EVER: Duration = Duration::from_secs(90);

/// The workload.
#[derive(Default)]
pub struct ForeignKey {
    stuck: Mutex<Vec<String>>,
}

impl ForeignKey {
    /// One statement about a random parent or its children.
    fn statement(client: &mut Client) -> String {
        let (parent, id) = (client.rng.random_range(0..PARENTS), client.rng.random_range(0..1_000_000));
        match client.rng.random_range(0..7) {
            0 => format!("INSERT INTO parent VALUES ({parent}, 0) ON CONFLICT DO NOTHING"),
            1 => {
                format!("INSERT INTO parent VALUES ({parent}, 0) ON CONFLICT (id) DO UPDATE SET note = parent.note + 1")
            }
            2 => format!("DELETE FROM parent WHERE id = {parent}"),
            3 => format!("DELETE FROM child WHERE parent = {parent}"),
            4 => format!("UPDATE parent SET note = note + 1 WHERE id = {parent}"),
            _ => format!("INSERT INTO child VALUES ({id}, {parent})"),
        }
    }

    async fn run(&self, client: &mut Client, statement: &str) -> Result<(), TargetError> {
        match tokio::time::timeout(FOR_EVER, client.query(statement)).await {
            Ok(answer) => answer.map(drop),
            Err(_) => {
                self.stuck.lock().push(format!("no answer within {FOR_EVER:?}: {statement}"));
                Err(TargetError::new("08006", "no answer"))
            }
        }
    }
}

#[async_trait::async_trait]
impl Workload for ForeignKey {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE TABLE parent (id INT PRIMARY KEY, note INT)").await?;
        connection
            .batch("CREATE TABLE child (id BIGINT PRIMARY KEY, parent INT NOT NULL REFERENCES parent (id))")
            .await?;
        connection.batch("CREATE INDEX child_parent ON child (parent)").await?;
        split_at(target, 0, "parent", PARENTS / 2).await;
        split_at(target, 0, "child", 500_000).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let parent = client.rng.random_range(0..PARENTS);
        let level = [Isolation::Serializable, Isolation::RepeatableRead, Isolation::ReadCommitted];
        let level = level[client.rng.random_range(0..3)];
        let statements = match client.rng.random_range(0..4) {
            0 => vec![
                format!("DELETE FROM child WHERE parent = {parent}"),
                format!("DELETE FROM parent WHERE id = {parent}"),
            ],
            count => (0..count).map(|_| ForeignKey::statement(client)).collect(),
        };
        let mut done = client.begin(level).await;
        for statement in statements {
            if done.is_ok() {
                done = self.run(client, &statement).await;
            }
        }
        client.end(done).await;
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let at = i64::try_from(at).unwrap_or(0);
        if at % 2 == 0 {
            split_at(target, node, "parent", 1 + at % PARENTS).await;
        } else {
            split_at(target, node, "child", at.wrapping_mul(1_000)).await;
        }
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM child"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let sql = "SELECT child.id, child.parent FROM child LEFT JOIN parent ON parent.id = child.parent \
                   WHERE parent.id IS NULL";
        let orphans = target.connect(0).await?.query(sql).await?;
        let orphans = orphans.iter().map(|row| format!("child {} has no parent {}", row[0].int(), row[1].int()));
        Ok(self.stuck.lock().iter().cloned().chain(orphans).collect())
    }
}
