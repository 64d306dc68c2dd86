//! Counters that are incremented by single statements, some of them only up to a bound: a client that learns that a
//! counter has reached its bound has seen a state that was committed.

use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Target, TargetError};
use rand::RngExt;
use std::collections::BTreeMap;

const COUNTERS: i64 = 4;

/// The workload.
#[derive(Default)]
pub struct CounterWorkload {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Acknowledged increments, and those of unknown outcome.
    counts: BTreeMap<i64, [i64; 2]>,
    /// Bounds that counters were told to have reached.
    reached: BTreeMap<i64, i64>,
    found: Vec<String>,
}

#[async_trait::async_trait]
impl Workload for CounterWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE TABLE counter (id INT PRIMARY KEY, value BIGINT NOT NULL)").await?;
        let rows: Vec<String> = (0..COUNTERS).map(|id| format!("({id}, 0)")).collect();
        connection.batch(&format!("INSERT INTO counter VALUES {}", rows.join(","))).await?;
        split_at(target, 0, "counter", COUNTERS / 2).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let id = client.rng.random_range(0..COUNTERS);
        if client.rng.random_bool(0.2) {
            return self.read(client, id).await;
        }
        let mut sql = format!("UPDATE counter SET value = value + 1 WHERE id = {id}");
        let bound = client.rng.random_bool(0.3).then(|| self.least(id) + client.rng.random_range(0..4));
        if let Some(bound) = bound {
            sql += &format!(" AND value < {bound} RETURNING value");
        }
        let (rows, outcome) = client.single(&sql).await;
        let mut state = self.state.lock();
        if let Some(bound) = bound.filter(|_| rows.is_some_and(|rows| rows.is_empty())) {
            let reached = state.reached.entry(id).or_default();
            *reached = bound.max(*reached);
            return;
        }
        let counts = state.counts.entry(id).or_default();
        match outcome {
            Outcome::Committed => counts[0] += 1,
            Outcome::Unknown => counts[1] += 1,
            Outcome::Aborted => {}
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        split_at(target, node, "counter", 1 + i64::try_from(at).unwrap_or(0) % COUNTERS).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM counter"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let rows = target.connect(0).await?.query("SELECT id, value FROM counter ORDER BY id").await?;
        let state = self.state.lock();
        let mut found = state.found.clone();
        for row in &rows {
            let (id, value) = (row[0].int(), row[1].int());
            let [told, unknown] = state.counts.get(&id).copied().unwrap_or_default();
            if !(told..=told + unknown).contains(&value) {
                found.push(format!("counter {id} is {value}; {told} increments were told, {unknown} are unknown"));
            }
        }
        Ok(found)
    }
}

impl CounterWorkload {
    /// The lower bound of a counter, by the answers so far.
    fn least(&self, id: i64) -> i64 {
        let state = self.state.lock();
        let told = state.counts.get(&id).map_or(0, |counts| counts[0]);
        told.max(state.reached.get(&id).copied().unwrap_or_default())
    }

    async fn read(&self, client: &mut Client, id: i64) {
        let told = self.least(id);
        let (rows, _) = client.single(&format!("SELECT value FROM counter WHERE id = {id}")).await;
        let Some(value) = rows.and_then(|rows| Some(rows.first()?[0].int())) else { return };
        if value < told {
            let found = format!("client {} read {value} from counter {id}, which had reached {told}", client.process);
            self.state.lock().found.push(found);
        }
    }
}
