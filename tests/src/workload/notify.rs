//! Counters that notify of each new value, and clients that listen.
//!
//! The commits of one counter give 1, 2, 3 and so on, so a listener must hear exactly that from its LISTEN on. A
//! notification that is lost, repeated, late or of an attempt that did not commit breaks the sequence.

use super::{Client, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Row, Target, TargetError};
use rand::RngExt;
use std::collections::BTreeMap;
use std::time::Duration;

const COUNTERS: i64 = 3;
const LISTEN: &str = "LISTEN turn_0; LISTEN turn_1; LISTEN turn_2";

/// The workload.
#[derive(Default)]
pub struct NotifyWorkload {
    /// For each client that listens: its channels.
    listeners: Mutex<BTreeMap<u64, BTreeMap<String, Heard>>>,
    found: Mutex<Vec<String>>,
}

/// The knowledge of one listener about one counter.
struct Heard {
    /// The counter's value just after the LISTEN. All later values must be notified.
    read: i64,
    last: Option<i64>,
}

fn step_of(counter: i64) -> String {
    format!(
        "WITH new AS (UPDATE turn SET n = n + 1 WHERE id = {counter} RETURNING id, n) \
         SELECT pg_notify('turn_' || id, n::text) FROM new"
    )
}

#[async_trait::async_trait]
impl Workload for NotifyWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE TABLE turn (id BIGINT PRIMARY KEY, n BIGINT NOT NULL)").await?;
        connection.batch("INSERT INTO turn VALUES (0, 0), (1, 0), (2, 0)").await
    }

    async fn step(&self, client: &mut Client) {
        if let Err(error) = self.listen(client).await {
            client.failed(&error).await;
            return;
        }
        let step = step_of(client.rng.random_range(0..COUNTERS));
        if client.rng.random_bool(0.5) {
            client.single(&step).await;
            return;
        }
        let isolation = if client.rng.random_bool(0.5) { Isolation::Serializable } else { Isolation::ReadCommitted };
        let done = async {
            client.begin(isolation).await?;
            client.query("SAVEPOINT s; NOTIFY turn_0, '-1'; ROLLBACK TO s").await?;
            client.query(&step).await
        };
        let done = done.await;
        client.end(done).await;
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        split_at(target, node, "turn", at.cast_signed() % COUNTERS).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM turn"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut listener = target.connect(1).await?;
        listener.batch(LISTEN).await?;
        target.connect(0).await?.query(&step_of(0)).await?;
        for _ in 0..100 {
            if !listener.notifications().await?.is_empty() {
                return Ok(self.found.lock().clone());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        Ok(vec!["a notification has not reached another node in 10 s without faults".to_owned()])
    }
}

impl NotifyWorkload {
    /// Takes the client's notifications; on a new connection it begins to listen.
    async fn listen(&self, client: &mut Client) -> Result<(), TargetError> {
        let is_new = client.query("SELECT * FROM pg_listening_channels()").await?.is_empty();
        if is_new || !self.listeners.lock().contains_key(&client.process) {
            self.listeners.lock().remove(&client.process);
            client.sql()?.batch(LISTEN).await?;
            let counters = client.query("SELECT id, n FROM turn").await?;
            let heard = |row: &Row| (format!("turn_{}", row[0].int()), Heard { read: row[1].int(), last: None });
            self.listeners.lock().insert(client.process, counters.iter().map(heard).collect());
        }
        for row in client.sql()?.notifications().await? {
            let (channel, value) = (row[0].text(), row[1].text().parse().unwrap_or(-1));
            let mut listeners = self.listeners.lock();
            let Some(heard) = listeners.get_mut(&client.process).and_then(|own| own.get_mut(channel)) else { continue };
            if !heard.last.map_or((1..=heard.read + 1).contains(&value), |last| value == last + 1) {
                let (process, before) = (client.process, heard.last.unwrap_or(heard.read));
                self.found.lock().push(format!("client {process} hears {value} after {before} on {channel}"));
            }
            heard.last = Some(value);
        }
        Ok(())
    }
}
