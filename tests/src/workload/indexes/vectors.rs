//! Vector indexes with small cells, which split and dissolve while points move, and which are built and dropped beside writers.
//!
//! ```text
//!   agreement   a search that opens all cells finds the rows that the exact scan of the same statement finds
//!   plenty      a search of any effort finds as many rows as match, up to its limit: each once, and as it is now
//!   soundness   CHECK TABLE finds no failure, meanwhile and at the end
//! ```
//! The points lie in separate clouds, so that a search for a few of them ends before the exact scan, which would hide a lost entry.

use crate::workload::{Client, Outcome, Workload};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Row, Target, TargetError};
use rand::RngExt;
use std::time::Duration;

const POINTS: i64 = 160;
/// Most writes go to the ids below this one, so that a row has several notes at a time.
const HOT_IDS: i64 = 6;
const CLOUDS: i64 = 16;
/// The distance between neighbouring clouds, and the width of each.
const CLOUD_GEOMETRY: i64 = 400;
const WIDTH: i64 = 41;
const KINDS: i64 = 3;
const ALL_CELLS: i64 = 32_768;
const LEVELS: [Isolation; 3] = [Isolation::Serializable, Isolation::RepeatableRead, Isolation::ReadCommitted];

const NEAR: &str = "point_near ON point USING hnsw (v vector_l2_ops) WITH (cell_size = 8)";
const ANGLE: &str =
    "point_angle ON point USING ivfflat ((v::halfvec(4)) halfvec_cosine_ops) WITH (cell_size = 8) WHERE kind > 0";

/// The workload.
#[derive(Default)]
pub struct VectorsWorkload {
    found: Mutex<Vec<String>>,
}

#[async_trait::async_trait]
impl Workload for VectorsWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE EXTENSION vector").await?;
        connection.batch("CREATE TABLE point (id INT PRIMARY KEY, v VECTOR(4), kind INT NOT NULL)").await?;
        connection.batch(&fill(0, POINTS, "id", 0)).await?;
        connection.batch(&format!("CREATE INDEX {NEAR}")).await?;
        connection.batch("SET enable_seqscan = off").await?;
        let plan = connection.query("EXPLAIN SELECT id FROM point ORDER BY v <-> '[0,0,0,0]', id LIMIT 3").await?;
        if !plan.iter().any(|line| line[0].text().contains("point_near")) {
            self.found.lock().push(format!("a search does not use the index: {plan:?}"));
        }
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let kind = client.rng.random_range(0..40);
        if kind == 39 {
            let (findings, _) = client.single("CHECK TABLE point").await;
            let findings = Vec::from_iter(findings.into_iter().flatten().filter(crate::workload::is_unexplained));
            self.found.lock().extend(failures(&findings));
            return;
        }
        if kind < 10 {
            let sql = if kind < 2 { schema_change(client) } else { change(client) };
            client.single(&sql).await;
            return;
        }
        let level = LEVELS[client.rng.random_range(0..LEVELS.len())];
        let done = match client.begin(level).await {
            Ok(()) => match kind {
                10..24 => write(client).await.map(|()| Vec::new()),
                24..34 => agreement(client).await,
                _ => plenty(client).await,
            },
            Err(error) => Err(error),
        };
        self.found.lock().extend(done.as_ref().err().filter(|error| is_wrong(error)).map(ToString::to_string));
        if let (Some(seen), Outcome::Committed) = client.end(done).await {
            self.found.lock().extend(seen);
        }
    }

    /// Splits the rows. The ranges of the indexes are those that follow them.
    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        crate::workload::split_at(target, node, "point", i64::try_from(at).unwrap_or(0) % POINTS).await;
    }

    fn query(&self) -> &'static str {
        "SELECT id FROM point ORDER BY v <-> '[0,0,0,0]', id LIMIT 3"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut found = self.found.lock().clone();
        found.extend(failures(&target.connect(0).await?.query("CHECK TABLE point").await?));
        Ok(found)
    }
}

/// Whether no fault explains an error: the index is damaged, or a statement is refused and so checks nothing.
fn is_wrong(error: &TargetError) -> bool {
    let is_of = |class: &str| error.sqlstate.starts_with(class);
    is_of("XX") && error.message.contains("point_") || ["0A", "22", "42"].into_iter().any(is_of)
}

fn failures(findings: &[Row]) -> Vec<String> {
    findings.iter().filter(|it| it[2].text() == "failed").map(|finding| format!("CHECK TABLE: {finding:?}")).collect()
}

/// SQL for a point of a cloud; `spot` chooses its place there. The clouds are the corners of a cube around the origin.
fn point(cloud: &str, spot: &str) -> String {
    let element = |(bit, factor)| {
        format!("(({cloud}) >> {bit} & 1) * {CLOUD_GEOMETRY} - {} + ({spot}) * {factor} % {WIDTH}", CLOUD_GEOMETRY / 2)
    };
    format!("ARRAY[{}]::vector", Vec::from_iter((0..).zip([1, 7, 13, 29]).map(element)).join(", "))
}

fn any_point(client: &mut Client) -> String {
    point(&client.rng.random_range(0..CLOUDS).to_string(), &client.rng.random_range(0..WIDTH).to_string())
}

/// Puts the points with the ids from `first` to before `end` into a cloud.
fn fill(first: i64, end: i64, cloud: &str, shift: i64) -> String {
    format!(
        "INSERT INTO point SELECT id, {}, id % {KINDS} FROM generate_series({first}, {end} - 1) id \
         ON CONFLICT (id) DO UPDATE SET v = excluded.v",
        point(cloud, &format!("id + {shift}"))
    )
}

fn any_id(client: &mut Client) -> i64 {
    let end = if client.rng.random_bool(0.7) { HOT_IDS } else { POINTS };
    client.rng.random_range(0..end)
}

/// About half of these fail, because they are already done.
fn schema_change(client: &mut Client) -> String {
    match client.rng.random_range(0..8) {
        0 | 1 => format!("CREATE INDEX {ANGLE}"),
        2 | 3 => format!("CREATE INDEX CONCURRENTLY IF NOT EXISTS {ANGLE}"),
        4 | 5 => "DROP INDEX point_angle".to_owned(),
        6 => "REINDEX INDEX point_near".to_owned(),
        _ => "REINDEX INDEX CONCURRENTLY point_near".to_owned(),
    }
}

fn change(client: &mut Client) -> String {
    let (id, other, v) = (any_id(client), any_id(client), any_point(client));
    let (first, cloud) = (client.rng.random_range(0..POINTS), client.rng.random_range(0..CLOUDS));
    match client.rng.random_range(0..16) {
        0..3 => format!("UPDATE point SET v = {v} WHERE id = {id}"),
        3..5 => format!("INSERT INTO point VALUES ({id}, {v}, 1)"),
        5..7 => format!("INSERT INTO point VALUES ({id}, {v}, 1) ON CONFLICT (id) DO UPDATE SET v = excluded.v"),
        7..9 => format!("DELETE FROM point WHERE id = {id}"),
        9 => format!("UPDATE point SET v = {} WHERE id = {id}", if cloud % 2 == 0 { "NULL" } else { "'[0,0,0,0]'" }),
        10 => format!("UPDATE point SET kind = (kind + 1) % {KINDS} WHERE id = {id}"),
        11 => format!("UPDATE point SET id = {id} + {other} - id WHERE id IN ({id}, {other})"),
        12 => format!("DELETE FROM point WHERE id % {CLOUDS} = {cloud}"),
        13 => fill(first, first + 12, "id", other),
        14 => fill(first, first + 12, &cloud.to_string(), other),
        // Equal vectors cannot be parted by their distances.
        _ => format!("UPDATE point SET v = {v} WHERE id BETWEEN {first} AND {first} + 9"),
    }
}

/// Changes some rows, may take a change back, and stays open long enough for the worker or a build to pass meanwhile.
async fn write(client: &mut Client) -> Result<(), TargetError> {
    for _ in 0..client.rng.random_range(1..4) {
        let sql = change(client);
        if client.rng.random_bool(0.2) {
            client.sql()?.batch(&format!("SAVEPOINT s; {sql}; ROLLBACK TO s")).await?;
        } else {
            client.query(&sql).await?;
        }
        tokio::time::sleep(Duration::from_millis(client.rng.random_range(0..40))).await;
    }
    Ok(())
}

/// Prepares a search, sometimes after writes of its own transaction. Returns its distance and its condition.
async fn prepare(client: &mut Client, probes: i64) -> Result<(String, &'static str), TargetError> {
    if client.rng.random_bool(0.3) {
        write(client).await?;
    }
    let effort =
        format!("SET LOCAL enable_seqscan = off; SET LOCAL hnsw.ef_search = 1; SET LOCAL ivfflat.probes = {probes}");
    client.sql()?.batch(&effort).await?;
    let query = match client.rng.random_bool(0.5) {
        true => format!("(SELECT v FROM point WHERE id = {})", any_id(client)),
        false => any_point(client),
    };
    Ok(match client.rng.random_range(0..5) {
        0 => (format!("v::halfvec(4) <=> {query}::halfvec"), "kind > 0"),
        1 => (format!("v <-> {query}"), "kind = 1"),
        // A condition above the scan asks it for more rows than it was planned for.
        2 => (format!("v <-> {query}"), "(SELECT point.id % 7) = 0"),
        _ => (format!("v <-> {query}"), "true"),
    })
}

/// Each check is one statement, which has one snapshot at any level of isolation.
async fn agreement(client: &mut Client) -> Result<Vec<String>, TargetError> {
    let ((distance, condition), limit) = (prepare(client, ALL_CELLS).await?, client.rng.random_range(1..4));
    let nearest =
        |order: &str| format!("ARRAY(SELECT id FROM point WHERE {condition} ORDER BY {order}, id LIMIT {limit})::text");
    let rows =
        client.query(&format!("SELECT {}, {}", nearest(&distance), nearest(&format!("({distance}) + 0")))).await?;
    let (searched, scanned) = (rows[0][0].text(), rows[0][1].text());
    Ok(Vec::from_iter(
        (searched != scanned).then(|| format!("{distance} where {condition}: {searched}, not {scanned}")),
    ))
}

async fn plenty(client: &mut Client) -> Result<Vec<String>, TargetError> {
    let ((distance, condition), limit) =
        (prepare(client, 1).await?, [2, 12, 2 * POINTS][client.rng.random_range(0..3)]);
    let sql = format!(
        "WITH found AS MATERIALIZED (SELECT id, v AS seen FROM point WHERE {condition} ORDER BY {distance} LIMIT {limit}) \
         SELECT (SELECT count(*) FROM found), \
           (SELECT count(DISTINCT id) FROM found JOIN point USING (id) WHERE {condition} AND seen IS NOT DISTINCT FROM v), \
           (SELECT count(*) FROM point WHERE {condition})"
    );
    let rows = client.query(&sql).await?;
    let [found, right, matching] = [0, 1, 2].map(|at| rows[0][at].int());
    let wanted = matching.min(limit);
    let wrong = || format!("{distance} where {condition}: {found} rows, {right} of them right, instead of {wanted}");
    Ok(Vec::from_iter(((found, right) != (wanted, wanted)).then(wrong)))
}
