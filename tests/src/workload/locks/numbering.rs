//! Bills that take the next number of their series under a lock, at mixed levels. The locked row is never written, and
//! no constraint guards the numbers. They are distinct only if each holder sees the former one, and commits after it.

use crate::workload::mixed::{choose_settings, linger};
use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;
use std::collections::BTreeMap;

/// The last series, which a session's advisory lock guards. Each of the others has a row to lock.
const ADVISORY: i64 = 2;

const SCHEMA: &str = "
    CREATE TABLE series (id INT PRIMARY KEY);
    CREATE TABLE bill (series INT, id BIGINT, number INT NOT NULL, PRIMARY KEY (series, id));
    INSERT INTO series VALUES (0), (1);
    CREATE PROCEDURE issue(of_series INT, new_id BIGINT) LANGUAGE plpgsql AS $$ BEGIN
        PERFORM FROM series WHERE id = of_series FOR UPDATE;
        INSERT INTO bill SELECT of_series, new_id, coalesce(max(number), 0) + 1 FROM bill WHERE series = of_series;
    END $$";

/// The workload.
#[derive(Default)]
pub struct NumberingWorkload {
    outcomes: Mutex<BTreeMap<Bill, Outcome>>,
    stale_reads: Mutex<Vec<String>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Bill {
    series: i64,
    id: i64,
}

async fn last_number(client: &mut Client, series: i64) -> Result<i64, TargetError> {
    // The client finds the maximum, since the nearest replica answers no scan that aggregates.
    let rows = client.query(&format!("SELECT number FROM bill WHERE series = {series}")).await?;
    Ok(rows.iter().map(|row| row[0].int()).max().unwrap_or(0))
}

impl NumberingWorkload {
    /// Runs `lock`, reads the last number, and returns the INSERT of the bill with the next one.
    async fn draw(&self, client: &mut Client, Bill { series, id }: Bill, lock: &str) -> Result<String, TargetError> {
        let is_told = |(bill, outcome): &(&Bill, &Outcome)| bill.series == series && **outcome == Outcome::Committed;
        let told = self.outcomes.lock().iter().filter(is_told).count() as i64;
        client.sql()?.batch(lock).await?;
        let last = last_number(client, series).await?;
        if last < told {
            self.stale_reads.lock().push(format!("the last number is {last} after {told} bills and {lock}"));
        }
        linger(client).await;
        Ok(format!("INSERT INTO bill VALUES ({series}, {id}, {})", last + 1))
    }

    /// An error means that no commit was tried.
    async fn issue(&self, client: &mut Client, bill: Bill) -> Result<Outcome, TargetError> {
        let (level, Bill { series, id }) = (choose_settings(client).await?, bill);
        if client.rng.random_bool(0.5) {
            // This gives the node an old snapshot, which the read after the lock must not use.
            last_number(client, series).await?;
        }
        if series == ADVISORY {
            let insert = self.draw(client, bill, "SELECT pg_advisory_lock(1)").await?;
            return Ok(client.single(&insert).await.1);
        }
        let lock = format!("BEGIN; SELECT id FROM series WHERE id = {series} FOR UPDATE");
        if level == Isolation::RepeatableRead {
            // Its snapshot may be older than the lock, so it only stands between two other holders.
            self.draw(client, bill, &lock).await?;
            client.end(Ok(())).await;
            return Ok(Outcome::Aborted);
        }
        if client.rng.random_bool(0.5) {
            return Ok(client.single(&format!("CALL issue({series}, {id})")).await.1);
        }
        let insert = self.draw(client, bill, &lock).await?;
        let done = client.query(&insert).await;
        Ok(client.end(done).await.1)
    }
}

#[async_trait::async_trait]
impl Workload for NumberingWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        target.connect(0).await?.batch(SCHEMA).await?;
        split_at(target, 0, "bill", 1).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let bill = Bill { series: client.rng.random_range(0..=ADVISORY), id: client.rng.random_range(0..i64::MAX) };
        let outcome = match self.issue(client, bill).await {
            Ok(outcome) => outcome,
            Err(error) => client.end::<()>(Err(error)).await.1,
        };
        self.outcomes.lock().insert(bill, outcome);
        if bill.series == ADVISORY && client.query("SELECT pg_advisory_unlock_all()").await.is_err() {
            client.disconnect();
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let table = if at.is_multiple_of(2) { "series" } else { "bill" };
        split_at(target, node, table, i64::try_from(at).unwrap_or(0) % (ADVISORY + 1)).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM bill"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let rows = target.connect(0).await?.query("SELECT series, id, number FROM bill").await?;
        let (mut outcomes, mut owners, mut found) = (self.outcomes.lock().clone(), BTreeMap::new(), Vec::new());
        for row in &rows {
            let (bill, number) = (Bill { series: row[0].int(), id: row[1].int() }, row[2].int());
            match outcomes.remove(&bill) {
                Some(Outcome::Aborted) => found.push(format!("{bill:?} was refused, and is there")),
                // The client has unlocked while its INSERT may still have been under way.
                Some(Outcome::Unknown) if bill.series == ADVISORY => {}
                _ => {
                    let other = owners.insert((bill.series, number), bill);
                    found.extend(other.map(|other| format!("{bill:?} and {other:?} have the number {number}")));
                }
            }
        }
        let lost = outcomes.iter().filter(|(_, outcome)| **outcome == Outcome::Committed);
        found.extend(lost.map(|(bill, _)| format!("{bill:?} was acknowledged, and is lost")));
        found.extend(self.stale_reads.lock().iter().cloned());
        Ok(found)
    }
}
