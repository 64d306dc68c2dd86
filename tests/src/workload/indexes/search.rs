//! Inverted indexes that are built and dropped beside writers.
//!
//! ```text
//!   agreement   a search finds the rows that a scan of the same transaction finds
//!   capacity    a note gets a tag only if a search finds fewer than `CAPACITY` with it        (write skew)
//!   at the end  CHECK TABLE finds no failure
//! ```

use crate::workload::{Client, Outcome, Workload};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Row, Target, TargetError};
use rand::RngExt;
use std::time::Duration;

const NOTES: i64 = 40;
const TAGS: i64 = 4;
/// Notes with one tag at most.
const CAPACITY: usize = 3;
const WORDS: [&str; 5] = ["amber", "birch", "cedar", "dune", "ember"];

/// The schema changes that clients try. About half of them fail, because they are already done.
const CHANGES: [&str; 6] = [
    "CREATE INDEX note_tags ON note USING gin (tags)",
    "CREATE INDEX CONCURRENTLY note_tags ON note USING gin (tags)",
    "DROP INDEX note_tags",
    "CREATE INDEX note_words ON note USING gin (to_tsvector('simple', body))",
    "CREATE INDEX CONCURRENTLY note_words ON note USING gin (to_tsvector('simple', body))",
    "DROP INDEX note_words",
];

/// The workload.
#[derive(Default)]
pub struct SearchWorkload {
    found: Mutex<Vec<String>>,
}

#[async_trait::async_trait]
impl Workload for SearchWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE TABLE note (id INT PRIMARY KEY, tags INT[] NOT NULL, body TEXT NOT NULL)").await?;
        connection
            .batch(&format!("INSERT INTO note SELECT id, '{{}}', 'amber' FROM generate_series(0, {NOTES}, 2) id"))
            .await?;
        connection.batch(CHANGES[0]).await
    }

    async fn step(&self, client: &mut Client) {
        let kind = client.rng.random_range(0..12);
        if kind == 0 {
            let change = CHANGES[client.rng.random_range(0..CHANGES.len())];
            client.single(change).await;
            return;
        }
        let mut seen = None;
        let done = match client.begin(Isolation::Serializable).await {
            Ok(()) => match kind {
                1..=3 => tag(client).await,
                4..=8 => write(client).await,
                _ => compare(client).await.map(|difference| seen = difference),
            },
            Err(error) => Err(error),
        };
        if let (_, Outcome::Committed) = client.end(done).await {
            self.found.lock().extend(seen);
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        crate::workload::split_at(target, node, "note", i64::try_from(at).unwrap_or(0) % NOTES).await;
    }

    fn query(&self) -> &'static str {
        "SELECT id FROM note"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut found = self.found.lock().clone();
        let mut connection = target.connect(0).await?;
        found.extend(overfull(&connection.query(&max_tagged()).await?));
        let findings = connection.query("CHECK TABLE note").await?;
        found.extend(
            findings.iter().filter(|it| it[2].text() == "failed").map(|finding| format!("CHECK TABLE: {finding:?}")),
        );
        Ok(found)
    }
}

fn max_tagged() -> String {
    format!("SELECT tag FROM note, unnest(tags) tag GROUP BY tag HAVING count(*) > {CAPACITY}")
}

fn overfull(tags: &[Row]) -> Option<String> {
    tags.first().map(|row| format!("more than {CAPACITY} notes have the tag {}", row[0].int()))
}

fn ids(rows: &[Row]) -> Vec<i64> {
    rows.iter().map(|row| row[0].int()).collect()
}

fn word(client: &mut Client) -> &'static str {
    WORDS[client.rng.random_range(0..WORDS.len())]
}

/// Gives a note a tag that has room, and otherwise takes it from one.
async fn tag(client: &mut Client) -> Result<(), TargetError> {
    let (id, tag) = (client.rng.random_range(0..NOTES), client.rng.random_range(0..TAGS));
    let tagged = ids(&client.query(&format!("SELECT id FROM note WHERE tags @> ARRAY[{tag}]")).await?);
    let sql = match tagged.first().filter(|_| tagged.len() >= CAPACITY) {
        Some(first) => format!("UPDATE note SET tags = array_remove(tags, {tag}) WHERE id = {first}"),
        None => format!("UPDATE note SET tags = array_remove(tags, {tag}) || {tag} WHERE id = {id}"),
    };
    client.query(&sql).await.map(drop)
}

/// Writes or deletes a note, and stays open long enough for a build to begin meanwhile.
async fn write(client: &mut Client) -> Result<(), TargetError> {
    let (id, one, other) = (client.rng.random_range(0..NOTES), word(client), word(client));
    let sql = match client.rng.random_range(0..5) {
        0 => format!("DELETE FROM note WHERE id = {id}"),
        _ => format!(
            "INSERT INTO note VALUES ({id}, '{{}}', '{one} {other}') ON CONFLICT (id) DO UPDATE SET body = excluded.body"
        ),
    };
    client.query(&sql).await?;
    tokio::time::sleep(Duration::from_millis(client.rng.random_range(0..20))).await;
    Ok(())
}

/// Compares a search with a scan after a write of the same transaction, and describes the difference.
async fn compare(client: &mut Client) -> Result<Option<String>, TargetError> {
    if client.rng.random_bool(0.3) {
        write(client).await?;
    }
    let (tag, one, other) = (client.rng.random_range(0..TAGS), word(client), word(client));
    let words = |query: String| format!("to_tsvector('simple', body) @@ '{query}'");
    let condition = match client.rng.random_range(0..5) {
        0 => format!("tags && ARRAY[{tag}, 0]"),
        1 => words(one.to_owned()),
        2 => words(format!("{one} & {other}")),
        3 => words(format!("{}:* | {other}", &one[..2])),
        _ => format!("{} OR tags @> ARRAY[{tag}]", words(one.to_owned())),
    };
    let searched = ids(&client.query(&format!("SELECT id FROM note WHERE {condition} ORDER BY id")).await?);
    let scanned =
        ids(&client.query(&format!("SELECT id FROM note WHERE coalesce({condition}, false) ORDER BY id")).await?);
    let difference = (searched != scanned).then(|| format!("{condition}: {searched:?}, not {scanned:?}"));
    Ok(difference.or(overfull(&client.query(&max_tagged()).await?)))
}
