//! Counters that only advisory locks or a table lock guard, at READ COMMITTED: the holder reads one, and writes one
//! more. Two holders at a time lose an increment, or change the counter under a client that shares its lock.

use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;
use std::collections::BTreeMap;
use std::time::Duration;

/// Rows of the table `guarded`, each with the advisory lock of its id. The table `ledger` has one more, with this id.
const LOCKS: i64 = 3;

/// The workload.
#[derive(Default)]
pub struct AdvisoryWorkload {
    /// Acknowledged increments, and those of unknown outcome.
    counts: Mutex<BTreeMap<i64, [i64; 2]>>,
    findings: Mutex<Vec<String>>,
}

/// One transaction of a client.
struct Visit {
    id: i64,
    /// Statements before the transaction, and at its begin.
    before: Option<String>,
    inside: Vec<String>,
    action: Action,
}

#[derive(Clone, Copy, PartialEq)]
enum Action {
    /// Reads the counter, waits, and writes one more.
    Increment,
    /// Adds one in a single statement, which needs no lock.
    Add,
    /// Reads the counter twice.
    Watch,
}

impl Visit {
    fn any(client: &mut Client) -> Visit {
        let (id, other) = (client.rng.random_range(0..LOCKS), client.rng.random_range(0..LOCKS));
        let call = |function: &str, id: i64| format!("SELECT pg_{function}({id})");
        let table = |mode: &str| vec![format!("LOCK TABLE ledger IN {mode} MODE")];
        let (id, before, inside, action) = match client.rng.random_range(0..10) {
            0 | 1 => (id, Some(call("advisory_lock", id)), vec![], Action::Increment),
            2 => (id, Some(call("try_advisory_lock", id)), vec![], Action::Increment),
            3 => (id, None, vec![call("advisory_xact_lock", id)], Action::Increment),
            // In any order, so that there are deadlocks.
            4 => {
                (id, Some(call("advisory_lock_shared", other)), vec![call("advisory_xact_lock", id)], Action::Increment)
            }
            5 => (id, Some(call("advisory_lock_shared", id)), vec![], Action::Watch),
            6 => (id, None, vec![call("advisory_xact_lock_shared", id)], Action::Watch),
            7 => (LOCKS, None, table(if other == 0 { "SHARE" } else { "EXCLUSIVE" }), Action::Increment),
            _ => (LOCKS, None, vec![], Action::Add),
        };
        Visit { id, before, inside, action }
    }

    /// Whether the counter changed under a client that only watched it.
    async fn run(&self, client: &mut Client) -> Result<bool, TargetError> {
        let Visit { id, before, inside, action } = self;
        if let Some(sql) = before
            && !client.query(&format!("SELECT 1 WHERE ({sql})::text = 'false'")).await?.is_empty()
        {
            return Err(TargetError::new("55P03", "the lock is taken"));
        }
        client.begin(Isolation::ReadCommitted).await?;
        for sql in inside {
            client.query(sql).await?;
        }
        let table = if *id == LOCKS { "ledger" } else { "guarded" };
        let read = format!("SELECT value FROM {table} WHERE id = {id}");
        let value = client.query(&read).await?[0][0].int();
        tokio::time::sleep(Duration::from_millis(client.rng.random_range(0..200))).await;
        let new = match action {
            Action::Watch => return Ok(client.query(&read).await?[0][0].int() != value),
            Action::Increment => (value + 1).to_string(),
            Action::Add => "value + 1".to_owned(),
        };
        client.query(&format!("UPDATE {table} SET value = {new} WHERE id = {id}")).await.map(|_| false)
    }
}

#[async_trait::async_trait]
impl Workload for AdvisoryWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        for (table, first, last) in [("guarded", 0, LOCKS - 1), ("ledger", LOCKS, LOCKS)] {
            connection.batch(&format!("CREATE TABLE {table} (id INT PRIMARY KEY, value INT NOT NULL)")).await?;
            connection.batch(&format!("INSERT INTO {table} SELECT generate_series({first}, {last}), 0")).await?;
        }
        split_at(target, 0, "guarded", 1).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let visit = Visit::any(client);
        let done = visit.run(client).await;
        let (changed, outcome) = client.end(done).await;
        if visit.before.is_some() && client.query("SELECT pg_advisory_unlock_all()").await.is_err() {
            client.disconnect();
        }
        if changed == Some(true) && outcome == Outcome::Committed {
            self.findings.lock().push(format!("counter {} changed under a shared lock", visit.id));
        }
        if visit.action != Action::Watch && outcome != Outcome::Aborted {
            self.counts.lock().entry(visit.id).or_default()[usize::from(outcome == Outcome::Unknown)] += 1;
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        split_at(target, node, "guarded", i64::try_from(at).unwrap_or(0) % LOCKS).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM guarded"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        // Every lock of an ended session must become free.
        connection.batch("SET lock_timeout = '60s'").await?;
        connection.batch(&format!("SELECT pg_advisory_xact_lock(id) FROM generate_series(0, {LOCKS}) AS id")).await?;
        let rows = connection.query("SELECT * FROM guarded UNION ALL SELECT * FROM ledger").await?;
        let (counts, mut found) = (self.counts.lock(), self.findings.lock().clone());
        for row in &rows {
            let (id, value) = (row[0].int(), row[1].int());
            let [told, unknown] = counts.get(&id).copied().unwrap_or_default();
            if !(told..=told + unknown).contains(&value) {
                found.push(format!("counter {id} holds {value}; {told} increments were told, {unknown} are unknown"));
            }
        }
        Ok(found)
    }
}
