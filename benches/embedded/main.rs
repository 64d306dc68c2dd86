//! The work of a program that embeds a database, through Quorate's public API and through SQLite, in alternating pairs.
//!
//! ```text
//! cargo build --release -p quorate-cli -p quorate-bench --features embedded --bin embedded
//! target/release/embedded [PAIRS [ROWS]]
//! ```
//!
//! With `quorate-cli` selected, it links the libraries of the command's release build. It prints a JSON object for each step.
//! Both are durable (SQLite with WAL and `synchronous=FULL`) and use the system's allocator. SQLite has 256 MiB of cache, and Quorate its
//! default of 128 MiB. SQLite is the system's library (Debian: `libsqlite3-dev`). The files are in `TMPDIR`.
//! `benches/counts/main.py` counts the instructions of the same steps.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

use quorate::Database;
use quorate_sort::IndirectSort;
use rusqlite::Connection;
use serde_json::json;
use std::path::Path;
use tokio::time::Instant;

const WRITERS: i64 = 8;
const OPENINGS: i64 = 20;
/// A prime that scatters the keys.
const STRIDE: i64 = 7919;
const TEXT: &str = "sixty bytes of text, as a name, an address or a note may have";

const SMALL_TABLE: &str = "CREATE TABLE t (id int PRIMARY KEY)";
const INDEX: &str = "CREATE INDEX t_n ON t (n)";
const INSERT: &str = "INSERT INTO t VALUES ($1, $2, $3)";
const BY_KEY: &str = "SELECT v FROM t WHERE id = $1";
const BY_INDEX: &str = "SELECT id, v FROM t WHERE n = $1";
const ALL: &str = "SELECT id, n, v FROM t";
const UPDATE: &str = "UPDATE t SET v = $1 WHERE id = $2";

/// The size of a run.
#[derive(Clone, Copy)]
struct Size {
    rows: i64,
    /// Ten rows share a value of `n`.
    groups: i64,
    updates: i64,
    durable: i64,
}

impl Size {
    fn of(rows: i64) -> Size {
        Size { rows, groups: rows / 10, updates: rows / 4, durable: rows / 100 }
    }

    /// The steps of a run, and the operations in each.
    fn steps(self) -> [(&'static str, i64); 10] {
        [
            ("open in memory, create a table, close", OPENINGS),
            ("insert, inside one transaction", self.rows),
            ("read by key", self.rows),
            ("ten rows by an index", self.groups),
            ("all rows, for each", self.rows),
            ("update, inside one transaction", self.updates),
            ("one durable insert", self.durable),
            ("the same with 8 writers", WRITERS * (self.durable / 2)),
            ("close, open and read", 1),
            ("one durable insert, blocking API", self.durable),
        ]
    }
}

/// The microseconds of each step so far.
#[derive(Default)]
struct Times(Vec<f64>);

impl Times {
    async fn step(&mut self, work: impl Future<Output = ()>) {
        let began = begin_step();
        work.await;
        self.0.push(end_step(began));
    }
}

/// Callgrind knows this function and the next by their names.
#[inline(never)]
fn begin_step() -> Instant {
    std::hint::black_box(Instant::now())
}

#[inline(never)]
fn end_step(began: Instant) -> f64 {
    began.elapsed().as_secs_f64() * 1e6
}

async fn quorate(path: &Path, Size { rows, groups, updates, durable }: Size) -> Times {
    let mut times = Times::default();
    let open_and_close = async {
        for _ in 0..OPENINGS {
            let db = Database::in_memory().await.unwrap();
            db.execute(SMALL_TABLE, ()).await.unwrap();
            db.close().await.unwrap();
        }
    };
    times.step(open_and_close).await;
    let db = Database::open(path).await.unwrap();
    db.batch(&format!("CREATE TABLE t (id bigint PRIMARY KEY, n bigint NOT NULL, v text NOT NULL); {INDEX}"))
        .await
        .unwrap();
    let prepare = async |sql| db.prepare(sql).await.unwrap();
    let (insert, by_key, by_index, update) =
        (prepare(INSERT).await, prepare(BY_KEY).await, prepare(BY_INDEX).await, prepare(UPDATE).await);
    let load = async {
        let tx = db.begin().await.unwrap();
        for id in 0..rows {
            tx.execute(&insert, (id, id * STRIDE % groups, TEXT)).await.unwrap();
        }
        tx.commit().await.unwrap();
    };
    times.step(load).await;
    let read_by_key = async {
        for step in 0..rows {
            assert_eq!(db.query_one::<String>(&by_key, (step * STRIDE % rows,)).await.unwrap(), TEXT);
        }
    };
    times.step(read_by_key).await;
    let read_by_index = async {
        for group in 0..groups {
            assert_eq!(db.query_all::<(i64, String)>(&by_index, (group,)).await.unwrap().len(), 10);
        }
    };
    times.step(read_by_index).await;
    let mut all: Vec<(i64, i64, String)> = Vec::new();
    times.step(async { all = db.query_all(ALL, ()).await.unwrap() }).await;
    assert_eq!(std::mem::take(&mut all).len() as i64, rows);
    let change = async {
        let tx = db.begin().await.unwrap();
        for step in 0..updates {
            tx.execute(&update, ("another text", step * STRIDE % rows)).await.unwrap();
        }
        tx.commit().await.unwrap();
    };
    times.step(change).await;
    let write = |first: i64, count: i64| {
        let (db, insert) = (db.clone(), insert.clone());
        async move {
            for id in first..first + count {
                db.execute(&insert, (id, -1, "durable")).await.unwrap();
            }
        }
    };
    times.step(write(rows, durable)).await;
    let writers = (2..2 + WRITERS).map(|writer| tokio::spawn(write(writer * rows, durable / 2)));
    times.step(async { drop(futures::future::try_join_all(writers).await.unwrap()) }).await;
    let mut again = None;
    let reopen = async {
        db.close().await.unwrap();
        again.insert(Database::open(path).await.unwrap()).query_one::<String>(BY_KEY, (5,)).await.unwrap();
    };
    times.step(reopen).await;
    again.unwrap().close().await.unwrap();
    tokio::task::block_in_place(|| {
        let db = quorate::blocking::Database::open(path).unwrap();
        let (insert, began) = (db.prepare(INSERT).unwrap(), begin_step());
        for id in -durable..0 {
            db.execute(&insert, (id, -1, "durable")).unwrap();
        }
        times.0.push(end_step(began));
    });
    times
}

fn open_sqlite(path: &Path) -> Connection {
    let db = Connection::open(path).unwrap();
    let settings = "PRAGMA busy_timeout = 60000; PRAGMA journal_mode = wal; PRAGMA synchronous = full; PRAGMA cache_size = -262144";
    db.execute_batch(settings).unwrap();
    db
}

fn write_sqlite(db: &Connection, first: i64, count: i64) {
    let mut insert = db.prepare(INSERT).unwrap();
    for id in first..first + count {
        insert.execute((id, -1, "durable")).unwrap();
    }
}

async fn sqlite(path: &Path, Size { rows, groups, updates, durable }: Size) -> Times {
    let mut times = Times::default();
    let open_and_close = || Connection::open_in_memory().unwrap().execute_batch(SMALL_TABLE).unwrap();
    times.step(async { (0..OPENINGS).for_each(|_| open_and_close()) }).await;
    let db = open_sqlite(path);
    db.execute_batch(&format!("CREATE TABLE t (id integer PRIMARY KEY, n bigint NOT NULL, v text NOT NULL); {INDEX}"))
        .unwrap();
    let [mut insert, mut by_key, mut by_index, mut read_all, mut update] =
        [INSERT, BY_KEY, BY_INDEX, ALL, UPDATE].map(|sql| db.prepare(sql).unwrap());
    let load = async {
        db.execute_batch("BEGIN").unwrap();
        for id in 0..rows {
            insert.execute((id, id * STRIDE % groups, TEXT)).unwrap();
        }
        db.execute_batch("COMMIT").unwrap();
    };
    times.step(load).await;
    let read_by_key = async {
        for step in 0..rows {
            assert_eq!(by_key.query_row((step * STRIDE % rows,), |row| row.get::<_, String>(0)).unwrap(), TEXT);
        }
    };
    times.step(read_by_key).await;
    let read_by_index = async {
        for group in 0..groups {
            let found = by_index.query_map((group,), |row| row.try_into()).unwrap();
            assert_eq!(found.collect::<Result<Vec<(i64, String)>, _>>().unwrap().len(), 10);
        }
    };
    times.step(read_by_index).await;
    let mut all: Vec<(i64, i64, String)> = Vec::new();
    times
        .step(async {
            all.extend(read_all.query_map((), |row| row.try_into()).unwrap().map(Result::<(_, _, _), _>::unwrap))
        })
        .await;
    assert_eq!(std::mem::take(&mut all).len() as i64, rows);
    let change = async {
        db.execute_batch("BEGIN").unwrap();
        for step in 0..updates {
            update.execute(("another text", step * STRIDE % rows)).unwrap();
        }
        db.execute_batch("COMMIT").unwrap();
    };
    times.step(change).await;
    drop((insert, by_key, by_index, read_all, update));
    times.step(async { write_sqlite(&db, rows, durable) }).await;
    let writers = (2..2 + WRITERS).map(|writer| {
        let path = path.to_owned();
        tokio::task::spawn_blocking(move || write_sqlite(&open_sqlite(&path), writer * rows, durable / 2))
    });
    times.step(async { drop(futures::future::try_join_all(writers).await.unwrap()) }).await;
    let mut again = None;
    let reopen = async {
        db.close().unwrap();
        again.insert(open_sqlite(path)).query_row(BY_KEY, (5,), |row| row.get::<_, String>(0)).unwrap();
    };
    times.step(reopen).await;
    times.step(async { write_sqlite(again.as_ref().unwrap(), -durable, durable) }).await;
    times
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.indirect_sort_by(f64::total_cmp);
    values[(values.len() - 1) / 2].midpoint(values[values.len() / 2])
}

#[tokio::main]
async fn main() {
    let mut numbers = std::env::args().filter_map(|argument| argument.parse().ok());
    let (count, size) = (numbers.next().unwrap_or(6).max(1), Size::of(numbers.next().unwrap_or(200_000)));
    let mut pairs = Vec::new();
    for pair in 1..=count {
        eprintln!("pair {pair} of {count}");
        let directory = tempfile::tempdir().unwrap();
        pairs.push((
            quorate(&directory.path().join("quorate"), size).await.0,
            sqlite(&directory.path().join("sqlite"), size).await.0,
        ));
    }
    println!("{}", json!({"name": "SQLite", "version": rusqlite::version()}));
    for (step, (name, operations)) in size.steps().into_iter().enumerate() {
        let seconds_each = |times: &[f64]| times[step] / 1e6 / operations as f64;
        let (ours, theirs): (Vec<f64>, Vec<f64>) =
            pairs.iter().map(|(ours, theirs)| (seconds_each(ours), seconds_each(theirs))).unzip();
        let ratio = median(ours.iter().zip(&theirs).map(|(ours, theirs)| ours / theirs));
        println!("{}", json!({"name": name, "ratio": ratio, "unit": "seconds", "peer": theirs, "quorate": ours}));
    }
}
