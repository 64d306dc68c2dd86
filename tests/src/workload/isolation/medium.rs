//! Shelves of so many books that a commit writes them as blocks, in one range or in several, beside writes of single books.

use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Target, TargetError};
use rand::RngExt;

/// The books of a shelf: too many for a vote in one round.
const BOOKS: i64 = 1_100;
/// Each shelf begins in a range of its own.
const SHELVES: i64 = 2;

#[derive(Default)]
pub struct MediumWorkload {
    /// The loans that were acknowledged, and those whose outcome is unknown.
    loans: Mutex<[i64; 2]>,
    found: Mutex<Vec<String>>,
}

#[async_trait::async_trait]
impl Workload for MediumWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE TABLE book (id BIGINT PRIMARY KEY, counts INT NOT NULL, loans INT NOT NULL)").await?;
        for shelf in 1..SHELVES {
            split_at(target, 0, "book", shelf * BOOKS).await;
        }
        connection.batch(&format!("INSERT INTO book SELECT generate_series(0, {SHELVES} * {BOOKS} - 1), 0, 0")).await
    }

    async fn step(&self, client: &mut Client) {
        let id = client.rng.random_range(0..SHELVES * BOOKS);
        let first = id / BOOKS * BOOKS;
        let shelf = format!("id BETWEEN {first} AND {}", first + BOOKS - 1);
        match client.rng.random_range(0..100) {
            0..6 => drop(client.single(&format!("UPDATE book SET counts = counts + 1 WHERE {shelf}")).await),
            6..10 => drop(client.single("UPDATE book SET counts = counts + 1").await),
            10..80 => match client.single(&format!("UPDATE book SET loans = loans + 1 WHERE id = {id}")).await.1 {
                Outcome::Committed => self.loans.lock()[0] += 1,
                Outcome::Unknown => self.loans.lock()[1] += 1,
                Outcome::Aborted => {}
            },
            _ => {
                let sql = format!("SELECT counts FROM book WHERE id IN ({first}, {id}, {})", first + BOOKS - 1);
                let rows = client.single(&sql).await.0.unwrap_or_default();
                if rows.iter().any(|row| row[0].int() != rows[0][0].int()) {
                    self.found.lock().push(format!("client {} saw a shelf that was counted in part", client.process));
                }
            }
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        // A split near the start of a shelf leaves enough books for a block.
        let at = i64::try_from(at).unwrap_or(0);
        split_at(target, node, "book", at % SHELVES * BOOKS + at % 50).await;
    }

    fn query(&self) -> &'static str {
        "SELECT id, counts FROM book WHERE id < 20"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        let shelves = format!(
            "SELECT id / {BOOKS} FROM book GROUP BY 1 HAVING count(*) <> {BOOKS} OR min(counts) <> max(counts)"
        );
        let torn = connection.query(&shelves).await?;
        let loans = connection.query("SELECT sum(loans) FROM book").await?[0][0].int();
        let mut found = self.found.lock().clone();
        found.extend(torn.iter().map(|row| format!("shelf {} is counted in part", row[0].int())));
        let [told, unknown] = *self.loans.lock();
        if !(told..=told + unknown).contains(&loans) {
            found.push(format!("{loans} loans, of {told} acknowledged and {unknown} unknown"));
        }
        Ok(found)
    }
}
