//! Pages that are written as a whole, some with so much in them that their rows are written in place, or resolved one
//! by one after the commit. An index adds inserts and deletions.

use crate::workload::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;

const PAGES: i64 = 4;
const LINES: i64 = 3;
/// Bytes of the lines of large pages: too much for a vote, and too much for the entry of a decision.
const LARGE: [u32; 3] = [350_000, 350_000, 180_000];

/// The workload.
#[derive(Default)]
pub struct LargeWorkload {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    marks: i64,
    /// The next ticket to be taken.
    ticket: i64,
    /// Acknowledged visits, and those of unknown outcome.
    visits: [i64; 2],
    found: Vec<String>,
}

#[async_trait::async_trait]
impl Workload for LargeWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection
            .batch("CREATE TABLE line (id BIGINT PRIMARY KEY, mark BIGINT NOT NULL, visits INT NOT NULL, text TEXT)")
            .await?;
        connection.batch("CREATE INDEX ON line (mark)").await?;
        connection.batch("CREATE TABLE ticket (id BIGINT PRIMARY KEY)").await?;
        let rows = (0..PAGES).flat_map(|page| (0..LINES).map(move |line| format!("({}, 0, 0, '')", page * 10 + line)));
        connection.batch(&format!("INSERT INTO line VALUES {}", rows.collect::<Vec<_>>().join(","))).await?;
        split_at(target, 0, "line", PAGES / 2 * 10).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let page = client.rng.random_range(0..PAGES) * 10;
        let lines = format!("id BETWEEN {page} AND {}", page + LINES - 1);
        match client.rng.random_range(0..100) {
            0..6 => {
                let done = self.write_with_ticket(client, &lines).await;
                client.end(done).await;
                let done = self.read(client, &format!("SELECT mark FROM line WHERE {lines}")).await;
                client.end(done).await;
            }
            6..8 => {
                let done = self.write_beside_schema_change(client, &lines).await;
                client.end(done).await;
            }
            8..20 => {
                let ticket = {
                    let mut state = self.state.lock();
                    state.ticket += 1;
                    state.ticket - 1
                };
                client.single(&format!("INSERT INTO ticket VALUES ({ticket}) ON CONFLICT DO NOTHING")).await;
            }
            20..50 => {
                let bytes =
                    if client.rng.random_bool(0.25) { LARGE[client.rng.random_range(0..LARGE.len())] } else { 1 };
                let mark = {
                    let mut state = self.state.lock();
                    state.marks += 1;
                    state.marks
                };
                // Some writes derive their mark from another page.
                let mark = if client.rng.random_bool(0.3) {
                    format!("(SELECT mark + 1 FROM line WHERE id = {})", client.rng.random_range(0..PAGES) * 10)
                } else {
                    mark.to_string()
                };
                client
                    .single(&format!("UPDATE line SET mark = {mark}, text = repeat('x', {bytes}) WHERE {lines}"))
                    .await;
            }
            50..70 => {
                let line = page + client.rng.random_range(0..LINES);
                let sql = format!("UPDATE line SET visits = visits + 1, text = '' WHERE id = {line}");
                let (_, outcome) = client.single(&sql).await;
                let visits = &mut self.state.lock().visits;
                match outcome {
                    Outcome::Committed => visits[0] += 1,
                    Outcome::Unknown => visits[1] += 1,
                    Outcome::Aborted => {}
                }
            }
            _ => {
                let order = if client.rng.random_bool(0.5) { "DESC" } else { "ASC" };
                let done = self.read(client, &format!("SELECT mark FROM line WHERE {lines} ORDER BY id {order}")).await;
                client.end(done).await;
            }
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let at = i64::try_from(at).unwrap_or(0);
        split_at(target, node, "line", at % PAGES * 10 + at % LINES).await;
    }

    fn query(&self) -> &'static str {
        "SELECT id, mark FROM line"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        let pages = "SELECT id / 10, count(*), min(mark), max(mark) FROM line GROUP BY id / 10 \
                     HAVING count(*) <> 3 OR min(mark) <> max(mark)";
        let torn = connection.query(pages).await?;
        let visits = connection.query("SELECT sum(visits) FROM line").await?[0][0].int();
        let state = self.state.lock();
        let mut found = state.found.clone();
        found.extend(torn.iter().map(|row| format!("page {} is not as one transaction left it", row[0].int())));
        let [told, perhaps] = state.visits;
        if !(told..=told + perhaps).contains(&visits) {
            found.push(format!("{visits} visits, of {told} that were told and {perhaps} that are unknown"));
        }
        Ok(found)
    }
}

impl LargeWorkload {
    /// Writes a page and inserts a ticket. Another client usually takes the ticket first, which shows only after the
    /// first rows are written, so these must be undone.
    async fn write_with_ticket(&self, client: &mut Client, lines: &str) -> Result<(), TargetError> {
        client.begin(Isolation::Serializable).await?;
        client
            .query(&format!("UPDATE line SET mark = -mark - 1, text = repeat('x', {}) WHERE {lines}", LARGE[0]))
            .await?;
        let ticket = self.state.lock().ticket;
        client.query(&format!("INSERT INTO ticket VALUES ({ticket}) ON CONFLICT DO NOTHING")).await?;
        client.query("SELECT pg_sleep(0.3) IS NULL").await.map(drop)
    }

    /// A change of the catalog makes the rows go as intents.
    async fn write_beside_schema_change(&self, client: &mut Client, lines: &str) -> Result<(), TargetError> {
        client.begin(Isolation::Serializable).await?;
        client
            .query(&format!("UPDATE line SET mark = -mark - 1, text = repeat('y', {}) WHERE {lines}", LARGE[0]))
            .await?;
        client.query(&format!("COMMENT ON TABLE ticket IS '{lines}'")).await.map(drop)
    }

    /// Reads a page twice. Each read must show it as a single transaction wrote it.
    async fn read(&self, client: &mut Client, sql: &str) -> Result<(), TargetError> {
        client.begin(Isolation::RepeatableRead).await?;
        let (one, two) = (client.query(sql).await?, client.query(sql).await?);
        let marks: Vec<i64> = one.iter().chain(&two).map(|row| row[0].int()).collect();
        if marks.len() != 2 * LINES as usize || marks.iter().any(|mark| *mark != marks[0]) {
            let found = format!("client {} saw marks {marks:?} on one page at {} us", client.process, client.now());
            self.state.lock().found.push(found);
        }
        Ok(())
    }
}
