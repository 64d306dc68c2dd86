//! Deferred constraints and a unique partial index: guests who trade seats, at tables that come and go.
//!
//! Transactions break the constraints on their way and often leave them broken, with savepoints and SET CONSTRAINTS in
//! between. Every committed state must satisfy them, and each index must agree with the table.

use crate::workload::{Client, Workload, split_at};
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;

const GUESTS: i64 = 12;
const BOARDS: i64 = 4;
const SEATS: i64 = 10;
const NAMES: [&str; 6] = ["ann", "Ann", "bob", "BOB", "cy", "Cy"];

const SCHEMA: [&str; 4] = [
    "CREATE TABLE board (id INT PRIMARY KEY)",
    "CREATE TABLE guest (id INT PRIMARY KEY, board INT REFERENCES board DEFERRABLE INITIALLY DEFERRED, \
     seat INT UNIQUE DEFERRABLE INITIALLY DEFERRED, name TEXT NOT NULL, speaks BOOLEAN NOT NULL)",
    "CREATE INDEX guest_board ON guest (board)",
    "CREATE UNIQUE INDEX speaker ON guest (lower(name)) WHERE speaks",
];

/// Queries for the guests who break a rule. No index serves `+ 0` or `CASE`, so those sides read the table.
const BROKEN: [(&str, &str); 5] = [
    ("has no table", "SELECT id FROM guest WHERE board NOT IN (SELECT id FROM board)"),
    ("shares a seat", "SELECT min(id) FROM guest WHERE seat + 0 >= 0 GROUP BY seat HAVING count(*) > 1"),
    (
        "speaks under the name of another",
        "SELECT min(id) FROM guest WHERE CASE WHEN speaks THEN true END GROUP BY lower(name) HAVING count(*) > 1",
    ),
    (
        "differs in the index of speakers",
        "SELECT id FROM (SELECT id FROM guest WHERE speaks AND lower(name) BETWEEN 'a' AND 'z' \
         UNION ALL SELECT id FROM guest WHERE CASE WHEN speaks THEN true END) both_ways GROUP BY id HAVING count(*) <> 2",
    ),
    (
        "differs in the index of seats",
        "SELECT id FROM (SELECT id, seat FROM guest WHERE seat BETWEEN 0 AND 99 \
         UNION ALL SELECT id, seat FROM guest WHERE seat + 0 >= 0) both_ways GROUP BY id, seat HAVING count(*) <> 2",
    ),
];

/// The workload.
#[derive(Default)]
pub struct DeferredWorkload {
    found: parking_lot::Mutex<Vec<String>>,
}

/// Statements that belong together.
fn action(client: &mut Client) -> Vec<String> {
    let rng = &mut client.rng;
    let (guest, board, seat) = (rng.random_range(0..GUESTS), rng.random_range(0..BOARDS), rng.random_range(0..SEATS));
    let (name, speaks) = (NAMES[rng.random_range(0..NAMES.len())], rng.random_bool(0.4));
    let leave = format!("DELETE FROM guest WHERE id = {guest}");
    let come = format!("INSERT INTO guest VALUES ({guest}, {board}, {seat}, '{name}', {speaks})");
    let sit = format!("UPDATE guest SET seat = {seat} WHERE id = {guest}");
    let lay = format!("INSERT INTO board VALUES ({board}) ON CONFLICT DO NOTHING");
    let clear = format!("DELETE FROM board WHERE id = {board}");
    match rng.random_range(0..10) {
        0 | 1 => vec![format!("{come} ON CONFLICT (id) DO NOTHING"), lay],
        2 => vec![leave, format!("{come} ON CONFLICT (lower(name)) WHERE speaks DO UPDATE SET name = excluded.name")],
        3 => vec![sit, format!("UPDATE guest SET seat = NULL WHERE seat = {seat} AND id <> {guest}")],
        4 => vec![sit],
        5 => vec![format!("UPDATE guest SET speaks = NOT speaks WHERE id = {guest}")],
        6 => vec![clear, format!("DELETE FROM guest WHERE board = {board}")],
        7 => vec![leave],
        // The checks that ran after the savepoint must run again after the rollback.
        8 => {
            let mended = ["SAVEPOINT s", &lay, "SET CONSTRAINTS ALL IMMEDIATE", "ROLLBACK TO s"].map(str::to_owned);
            [clear].into_iter().chain(mended).collect()
        }
        _ => vec![lay],
    }
}

#[async_trait::async_trait]
impl Workload for DeferredWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        for statement in SCHEMA {
            connection.batch(statement).await?;
        }
        split_at(target, 0, "guest", GUESTS / 2).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        // A later transaction may repair an earlier violation, so check during the run too.
        if client.rng.random_ratio(1, 4) {
            let (wrong, query) = BROKEN[client.rng.random_range(0..BROKEN.len())];
            let guests = client.single(query).await.0.unwrap_or_default();
            self.found.lock().extend(guests.iter().map(|row| format!("guest {} {wrong}", row[0].int())));
            return;
        }
        let levels = [Isolation::Serializable, Isolation::RepeatableRead, Isolation::ReadCommitted];
        let level = levels[client.rng.random_range(0..levels.len())];
        let mut done = client.begin(level).await;
        for statement in action(client) {
            if done.is_ok() {
                done = client.query(&statement).await.map(drop);
            }
        }
        client.end(done).await;
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let at = i64::try_from(at).unwrap_or(0);
        split_at(target, node, if at % 3 == 0 { "board" } else { "guest" }, 1 + at % GUESTS).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM guest"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let (mut connection, mut found) = (target.connect(0).await?, Vec::new());
        for (wrong, query) in BROKEN {
            found.extend(connection.query(query).await?.iter().map(|row| format!("guest {} {wrong}", row[0].int())));
        }
        found.extend(self.found.lock().iter().cloned());
        Ok(found)
    }
}
