//! Parents that are deleted or locked while they get children, at mixed levels, under foreign keys with and without an
//! index. No child loses its parent, and a parent gets no child while READ COMMITTED holds it FOR UPDATE.
//!
//! A deleted parent never comes back, and its children are left alone, so an orphan stays until the check.

use crate::workload::mixed::{choose_settings, linger};
use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;
use std::sync::atomic::{AtomicI64, Ordering};

const PARENTS: i64 = 100;
/// Transactions after which the clients move on by one parent.
const STEPS_PER_PARENT: i64 = 5;
const CHILDREN: [&str; 3] = ["child", "indexed_child", "part"];

const SCHEMA: &str = "
    CREATE TABLE parent (id INT PRIMARY KEY);
    CREATE TABLE child (id BIGINT PRIMARY KEY, parent INT NOT NULL REFERENCES parent);
    CREATE TABLE indexed_child (id BIGINT PRIMARY KEY, parent INT NOT NULL REFERENCES parent);
    CREATE INDEX ON indexed_child (parent);
    CREATE TABLE part (id BIGINT PRIMARY KEY, parent INT NOT NULL REFERENCES parent ON DELETE CASCADE)";

/// The workload.
#[derive(Default)]
pub struct OrphansWorkload {
    steps: AtomicI64,
    findings: Mutex<Vec<String>>,
}

/// Each parent has its children in one table, so that a single foreign key decides about its deletion.
fn children_of(parent: i64) -> &'static str {
    CHILDREN[parent as usize % CHILDREN.len()]
}

fn statement(client: &mut Client, parent: i64) -> String {
    let table = children_of(parent);
    match client.rng.random_range(0..7) {
        0 | 1 => format!("DELETE FROM parent WHERE id = {parent}"),
        2 => format!("DELETE FROM {table} WHERE parent IN (SELECT id FROM parent WHERE id = {parent})"),
        _ => format!("INSERT INTO {table} VALUES ({}, {parent})", client.rng.random_range(0..1_000_000)),
    }
}

impl OrphansWorkload {
    /// Counts the children of a locked parent twice.
    async fn watch(&self, client: &mut Client, parent: i64) -> Result<(), TargetError> {
        let count = format!("SELECT count(*) FROM {} WHERE parent = {parent}", children_of(parent));
        client.begin(Isolation::ReadCommitted).await?;
        client.query(&format!("SELECT id FROM parent WHERE id = {parent} FOR UPDATE")).await?;
        let before = client.query(&count).await?[0][0].int();
        linger(client).await;
        let after = client.query(&count).await?[0][0].int();
        // Only the commit shows that no crash has taken the lock away.
        if client.end(Ok(())).await.1 == Outcome::Committed && after > before {
            self.findings.lock().push(format!("parent {parent} got a child while it was locked FOR UPDATE"));
        }
        Ok(())
    }

    /// An error means that no commit was tried.
    async fn transact(&self, client: &mut Client, parent: i64) -> Result<(), TargetError> {
        let (level, sql) = (choose_settings(client).await?, statement(client, parent));
        match client.rng.random_range(0..6) {
            0 => self.watch(client, parent).await?,
            1 => drop(client.single(&sql).await),
            // A lone DO postpones its locks whatever the setting.
            2 => drop(client.single(&format!("DO $$ BEGIN {sql}; END $$")).await),
            _ => {
                client.begin(level).await?;
                client.query(&sql).await?;
                linger(client).await;
                client.end(Ok(())).await;
            }
        }
        Ok(())
    }
}

#[async_trait::async_trait]
impl Workload for OrphansWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch(SCHEMA).await?;
        connection.batch(&format!("INSERT INTO parent SELECT generate_series(0, {})", PARENTS - 1)).await?;
        split_at(target, 0, "child", 500_000).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let first = self.steps.fetch_add(1, Ordering::Relaxed) / STEPS_PER_PARENT;
        let parent = (first + client.rng.random_range(0..2)) % PARENTS;
        if let Err(error) = self.transact(client, parent).await {
            client.end::<()>(Err(error)).await;
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let at = (at % 1_000) as i64;
        let (table, key) = if at % 2 == 0 { ("parent", at % PARENTS) } else { (children_of(at), at * 1_000) };
        split_at(target, node, table, key).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM child"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        let mut found = self.findings.lock().clone();
        for table in CHILDREN {
            let sql = format!("SELECT id, parent FROM {table} WHERE parent NOT IN (SELECT id FROM parent)");
            let orphans = connection.query(&sql).await?;
            found.extend(orphans.iter().map(|row| format!("{table} {} has no parent {}", row[0].int(), row[1].int())));
        }
        Ok(found)
    }
}
