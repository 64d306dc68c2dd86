//! Exclusion constraints: bookings of rooms that are made, moved, cancelled and taken up again at every isolation level.
//!
//! Their lengths differ by powers, so that entries of several levels meet. No committed state may have a room booked twice,
//! and a search of the constraint's index must show what a scan shows.

use crate::workload::{Client, Workload, split_at};
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;

const ROOMS: i64 = 2;
const HOURS: i64 = 200;
const IDS: i64 = 1_000_000;

/// One table is checked as it is written, the other at the commit.
const TABLES: [(&str, &str); 2] = [("booking", ""), ("option", "DEFERRABLE INITIALLY DEFERRED")];

/// Queries for the bookings that break a rule. No index serves `+ 0`, `lower` or `upper`.
fn broken(table: &str) -> [(&'static str, String); 2] {
    let twice = format!(
        "SELECT a.id FROM {table} a JOIN {table} b ON a.id < b.id AND a.room + 0 = b.room + 0 \
         AND lower(a.during) < upper(b.during) AND lower(b.during) < upper(a.during) WHERE a.holds AND b.holds"
    );
    let differs = format!(
        "SELECT id FROM (SELECT id FROM {table} WHERE holds AND room = 1 AND during && '[50,150)' UNION ALL \
         SELECT id FROM {table} WHERE holds AND room + 0 = 1 AND lower(during) < 150 AND upper(during) > 50) both_ways \
         GROUP BY id HAVING count(*) <> 2"
    );
    [("shares its room", twice), ("differs in the index", differs)]
}

/// The workload.
#[derive(Default)]
pub struct BookingsWorkload {
    found: parking_lot::Mutex<Vec<String>>,
}

/// Statements that belong together.
fn action(client: &mut Client, table: &str, is_deferred: bool) -> Vec<String> {
    let rng = &mut client.rng;
    let (id, room, start) = (rng.random_range(0..IDS), rng.random_range(0..ROOMS), rng.random_range(0..HOURS));
    let length = [1, 7, 15, 16, 40, 300][rng.random_range(0..6)];
    let (during, shift) = (format!("int4range({start}, {})", start + length), rng.random_range(-20..20));
    let near = format!("room = {room} AND during && {during}");
    let book = format!("INSERT INTO {table} VALUES ({id}, {room}, {during}, true)");
    let clear = format!("DELETE FROM {table} WHERE {near}");
    let skipping = if is_deferred { "ON CONFLICT (id) DO NOTHING" } else { "ON CONFLICT DO NOTHING" };
    match rng.random_range(0..12) {
        0..3 => vec![book],
        3 => vec![format!("{book} {skipping}")],
        4 if is_deferred => vec![book, format!("{clear} AND id <> {id}")],
        4 => vec![clear, book],
        5 => vec![format!(
            "UPDATE {table} SET during = int4range(lower(during) + {shift}, upper(during) + {shift}) WHERE holds AND {near}"
        )],
        6 => vec![format!("UPDATE {table} SET during = int4range(lower(during), upper(during) + 5) WHERE {near}")],
        7 => vec![format!("UPDATE {table} SET holds = NOT holds WHERE {near}")],
        8 => vec![format!("UPDATE {table} SET room = (room + 1) % {ROOMS} WHERE holds AND {near}")],
        // The booking that the deletion made room for is gone with it.
        9 => vec!["SAVEPOINT s".to_owned(), clear, book.clone(), "ROLLBACK TO s".to_owned(), book],
        // Enough rows for the way of a load, of which few stay.
        10 => vec![
            format!(
                "INSERT INTO {table} SELECT {IDS} + {id} * 100::bigint + n, {room}, \
                 int4range({start} + n * n * 9, {start} + n * n * 9 + 2), true FROM generate_series(0, 69) n {skipping}"
            ),
            format!("DELETE FROM {table} WHERE holds AND room = {room} AND during && '[600,)'"),
        ],
        _ => vec![clear],
    }
}

#[async_trait::async_trait]
impl Workload for BookingsWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE EXTENSION btree_gist").await?;
        for (table, timing) in TABLES {
            let create = format!(
                "CREATE TABLE {table} (id BIGINT PRIMARY KEY, room INT, during INT4RANGE, holds BOOLEAN, \
                 CONSTRAINT {table}_once EXCLUDE USING gist (room WITH =, during WITH &&) WHERE (holds) {timing})"
            );
            connection.batch(&create).await?;
        }
        split_at(target, 0, "booking", IDS / 2).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let (table, timing) = TABLES[usize::from(client.rng.random_ratio(1, 3))];
        // A later transaction may repair an earlier violation, so check during the run too.
        if client.rng.random_ratio(1, 4) {
            let (wrong, query) = &broken(table)[usize::from(client.rng.random_ratio(1, 4))];
            let rows = client.single(query).await.0.unwrap_or_default();
            self.found.lock().extend(rows.iter().map(|row| format!("{table} {} {wrong}", row[0].int())));
            return;
        }
        let levels = [Isolation::Serializable, Isolation::RepeatableRead, Isolation::ReadCommitted];
        let level = levels[client.rng.random_range(0..levels.len())];
        let mut done = client.begin(level).await;
        for statement in action(client, table, !timing.is_empty()) {
            if done.is_ok() {
                done = client.query(&statement).await.map(drop);
            }
        }
        if let Some(error) = done.as_ref().err().filter(|it| ["0A", "22", "42", "XX"].contains(&&it.sqlstate[..2])) {
            self.found.lock().push(format!("a statement on {table} failed: {error}"));
        }
        client.end(done).await;
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let (table, at) = (TABLES[usize::from(at.is_multiple_of(3))].0, i64::try_from(at).unwrap_or(0));
        split_at(target, node, table, at % 1_000 * (IDS / 1_000)).await;
    }

    fn query(&self) -> &'static str {
        "SELECT id, room FROM booking"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let (mut connection, mut found) = (target.connect(0).await?, self.found.lock().clone());
        for (table, _) in TABLES {
            for (wrong, query) in broken(table) {
                let rows = connection.query(&query).await?;
                found.extend(rows.iter().map(|row| format!("{table} {} {wrong}", row[0].int())));
            }
            let findings = connection.query(&format!("CHECK TABLE {table}")).await?;
            // A replica on a node that is lost is "not checked", which is no damage.
            let is_silent = |subject: &str, status: &str| subject == "replicas" && status == "not checked";
            let failed =
                findings.iter().filter(|row| row[2].text() != "ok" && !is_silent(row[1].text(), row[2].text()));
            found.extend(failed.map(|row| format!("{table}, {}: {}", row[1].text(), row[3].text())));
        }
        Ok(found)
    }
}
