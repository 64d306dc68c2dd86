//! The work of a program that embeds a database, through Quorate's public API and through SQLite, in alternating pairs.
//!
//!     cargo bench -p quorate-bench --bench embedded [-- PAIRS]
//!
//! Both are durable (SQLite with WAL and `synchronous=FULL`) and use the system's allocator. SQLite has 256 MiB of cache, and Quorate its
//! default of 128 MiB. SQLite is the system's library (Debian: `libsqlite3-dev`). The files are in `TMPDIR`.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

use quorate::Database;
use quorate_sort::IndirectSort;
use rusqlite::Connection;
use std::path::Path;
use tokio::time::Instant;

const ROWS: i64 = 200_000;
const GROUPS: i64 = ROWS / 10;
const UPDATES: i64 = 50_000;
const DURABLE: i64 = 2_000;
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

/// The steps of a run, and the operations in each.
const STEPS: [(&str, i64); 9] = [
    ("open in memory, create a table, close", OPENINGS),
    ("insert, inside one transaction", ROWS),
    ("read by key", ROWS),
    ("ten rows by an index", GROUPS),
    ("all rows, for each", ROWS),
    ("update, inside one transaction", UPDATES),
    ("one durable insert", DURABLE),
    ("the same with 8 writers", WRITERS * DURABLE / 2),
    ("close, open and read", 1),
];

/// The microseconds of each step so far.
#[derive(Default)]
struct Times(Vec<f64>);

impl Times {
    async fn step(&mut self, work: impl Future<Output = ()>) {
        let began = Instant::now();
        work.await;
        self.0.push(began.elapsed().as_secs_f64() * 1e6 / STEPS[self.0.len()].1 as f64);
    }
}

async fn quorate(path: &Path) -> Times {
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
        for id in 0..ROWS {
            tx.execute(&insert, (id, id * STRIDE % GROUPS, TEXT)).await.unwrap();
        }
        tx.commit().await.unwrap();
    };
    times.step(load).await;
    let read_by_key = async {
        for step in 0..ROWS {
            assert_eq!(db.query_one::<String>(&by_key, (step * STRIDE % ROWS,)).await.unwrap(), TEXT);
        }
    };
    times.step(read_by_key).await;
    let read_by_index = async {
        for group in 0..GROUPS {
            assert_eq!(db.query_all::<(i64, String)>(&by_index, (group,)).await.unwrap().len(), 10);
        }
    };
    times.step(read_by_index).await;
    let mut all: Vec<(i64, i64, String)> = Vec::new();
    times.step(async { all = db.query_all(ALL, ()).await.unwrap() }).await;
    assert_eq!(std::mem::take(&mut all).len() as i64, ROWS);
    let change = async {
        let tx = db.begin().await.unwrap();
        for step in 0..UPDATES {
            tx.execute(&update, ("another text", step * STRIDE % ROWS)).await.unwrap();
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
    times.step(write(ROWS, DURABLE)).await;
    let writers = (2..2 + WRITERS).map(|writer| tokio::spawn(write(writer * ROWS, DURABLE / 2)));
    times.step(async { drop(futures::future::try_join_all(writers).await.unwrap()) }).await;
    let mut again = None;
    let reopen = async {
        db.close().await.unwrap();
        again.insert(Database::open(path).await.unwrap()).query_one::<String>(BY_KEY, (5,)).await.unwrap();
    };
    times.step(reopen).await;
    again.unwrap().close().await.unwrap();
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

async fn sqlite(path: &Path) -> Times {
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
        for id in 0..ROWS {
            insert.execute((id, id * STRIDE % GROUPS, TEXT)).unwrap();
        }
        db.execute_batch("COMMIT").unwrap();
    };
    times.step(load).await;
    let read_by_key = async {
        for step in 0..ROWS {
            assert_eq!(by_key.query_row((step * STRIDE % ROWS,), |row| row.get::<_, String>(0)).unwrap(), TEXT);
        }
    };
    times.step(read_by_key).await;
    let read_by_index = async {
        for group in 0..GROUPS {
            let rows = by_index.query_map((group,), |row| row.try_into()).unwrap();
            assert_eq!(rows.collect::<Result<Vec<(i64, String)>, _>>().unwrap().len(), 10);
        }
    };
    times.step(read_by_index).await;
    let mut all: Vec<(i64, i64, String)> = Vec::new();
    times
        .step(async {
            all.extend(read_all.query_map((), |row| row.try_into()).unwrap().map(Result::<(_, _, _), _>::unwrap))
        })
        .await;
    assert_eq!(std::mem::take(&mut all).len() as i64, ROWS);
    let change = async {
        db.execute_batch("BEGIN").unwrap();
        for step in 0..UPDATES {
            update.execute(("another text", step * STRIDE % ROWS)).unwrap();
        }
        db.execute_batch("COMMIT").unwrap();
    };
    times.step(change).await;
    drop((insert, by_key, by_index, read_all, update));
    times.step(async { write_sqlite(&db, ROWS, DURABLE) }).await;
    let writers = (2..2 + WRITERS).map(|writer| {
        let path = path.to_owned();
        tokio::task::spawn_blocking(move || write_sqlite(&open_sqlite(&path), writer * ROWS, DURABLE / 2))
    });
    times.step(async { drop(futures::future::try_join_all(writers).await.unwrap()) }).await;
    let mut again = None;
    let reopen = async {
        db.close().unwrap();
        again.insert(open_sqlite(path)).query_row(BY_KEY, (5,), |row| row.get::<_, String>(0)).unwrap();
    };
    times.step(reopen).await;
    times
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.indirect_sort_by(f64::total_cmp);
    values[(values.len() - 1) / 2].midpoint(values[values.len() / 2])
}

#[tokio::main]
async fn main() {
    let count = std::env::args().find_map(|argument| argument.parse().ok()).unwrap_or(6).max(1);
    let mut pairs = Vec::new();
    for pair in 1..=count {
        eprintln!("pair {pair} of {count}");
        let directory = tempfile::tempdir().unwrap();
        pairs.push((
            quorate(&directory.path().join("quorate")).await.0,
            sqlite(&directory.path().join("sqlite")).await.0,
        ));
    }
    println!(
        "{:40}{:>12}{:>15}{:>8}",
        "medians, microseconds",
        "Quorate",
        format!("SQLite {}", rusqlite::version()),
        "ratio"
    );
    for (step, (name, _)) in STEPS.iter().enumerate() {
        let (ours, theirs) =
            (median(pairs.iter().map(|pair| pair.0[step])), median(pairs.iter().map(|pair| pair.1[step])));
        let ratio = median(pairs.iter().map(|(ours, theirs)| ours[step] / theirs[step]));
        println!("{name:40}{ours:>12.2}{theirs:>15.2}{ratio:>8.2}");
    }
}
