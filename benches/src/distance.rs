//! Typical statements, timed through a gateway that leads nothing, in round trips between nodes.
//!
//! The caller provides three nodes that are equally far apart, and places the leaders for each [`LeaderLayout`]. The same cases run over
//! real sockets and in the simulator, where their counts are tests.

use crate::target::{Connection, TargetError};
use std::time::Duration;
use tokio::time::{Instant, sleep};

const SCHEMA: &str = include_str!("distance.sql");
/// The tables that get a range each in [`LeaderLayout::Spread`].
const TABLES: [&str; 10] =
    ["plain", "other", "warehouse", "district", "customer", "item", "stock", "orders", "new_order", "order_line"];
/// Long enough for the node to renew the closed timestamps that stale reads need.
const SETTLE_TIME: Duration = Duration::from_millis(1200);

/// Where the data of a case is led.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderLayout {
    /// In one range, on the oracle's node.
    Together,
    /// In a range for each table, on the oracle's node, except that a third node leads `other` and `item`.
    Spread,
}

/// A sequence of statements.
#[derive(Clone, Copy, Debug)]
pub struct DistanceCase {
    pub name: &'static str,
    pub layout: LeaderLayout,
    /// The most round trips that it should take.
    pub aim: u32,
    runs: u32,
    /// The statements of a run, given a number that no earlier run had.
    statements: fn(u32) -> Vec<String>,
    /// Statements before and after all runs.
    around: [&'static str; 2],
}

impl DistanceCase {
    const fn new(name: &'static str, aim: u32, statements: fn(u32) -> Vec<String>) -> DistanceCase {
        DistanceCase { name, layout: LeaderLayout::Together, aim, runs: 5, statements, around: ["", ""] }
    }
}

/// All cases, those of [`LeaderLayout::Together`] first.
pub const CASES: &[DistanceCase] = &[
    DistanceCase::new("point read", 1, |n| vec![read(n)]),
    DistanceCase {
        around: ["SET max_staleness = '5s'", "RESET max_staleness"],
        ..DistanceCase::new("read that may be stale", 0, |n| vec![read(n)])
    },
    DistanceCase::new("INSERT", 3, |n| vec![format!("INSERT INTO plain VALUES ({}, 0)", 10_000 + n)]),
    DistanceCase::new("INSERT with three foreign keys", 3, |n| {
        vec![format!("INSERT INTO web (u, p, p2, p3) VALUES ({n}, {k}, {k}, {k}) RETURNING id", k = key(n))]
    }),
    DistanceCase::new("UPDATE", 3, |n| vec![add("plain", n, 1)]),
    DistanceCase::new("lock, update, commit", 3, |n| {
        transaction_block("", [format!("{} FOR UPDATE", read(n)), add("plain", n, 1)])
    }),
    DistanceCase::new("ten reads at READ COMMITTED", 11, |n| {
        transaction_block("ISOLATION LEVEL READ COMMITTED", (n..n + 10).map(read))
    }),
    DistanceCase::new("ten reads in one snapshot", 1, |n| transaction_block("READ ONLY", (n..n + 10).map(read))),
    DistanceCase::new("new order of ten lines", 15, new_order),
    DistanceCase {
        around: ["SET postpone_locks = on", "RESET postpone_locks"],
        ..DistanceCase::new("new order with postponed locks", 4, new_order)
    },
    DistanceCase::new("new order as one CALL", 3, |n| vec![format!("CALL place_order({n}, {})", key(n))]),
    DistanceCase::new("CREATE TABLE", 7, |n| vec![format!("CREATE TABLE t{n} (k int PRIMARY KEY, v text)")]),
    DistanceCase { runs: 0, ..DistanceCase::new("100 tables in one transaction", 650, migration) },
    DistanceCase {
        layout: LeaderLayout::Spread,
        ..DistanceCase::new("transfer between two leaders", 6, |n| {
            transaction_block("", [add("other", n, -1), add("plain", n, 1)])
        })
    },
    DistanceCase {
        layout: LeaderLayout::Spread,
        runs: 2,
        ..DistanceCase::new("new order, a range for each table", 22, new_order)
    },
];

fn key(number: u32) -> u32 {
    number * 37 % 990 + 1
}

fn read(number: u32) -> String {
    format!("SELECT v FROM plain WHERE k = {}", key(number))
}

fn add(table: &str, number: u32, amount: i32) -> String {
    format!("UPDATE {table} SET v = v + {amount} WHERE k = {}", key(number))
}

fn transaction_block(modes: &str, statements: impl IntoIterator<Item = String>) -> Vec<String> {
    [format!("BEGIN {modes}")].into_iter().chain(statements).chain(["COMMIT".to_owned()]).collect()
}

/// The statements of TPC-C's new order, over tables with fewer columns.
fn new_order(number: u32) -> Vec<String> {
    let k = key(number);
    let head = [
        format!("SELECT tax FROM warehouse WHERE w = {k}"),
        format!("SELECT tax, next FROM district WHERE d = {k} FOR UPDATE"),
        format!("UPDATE district SET next = next + 1 WHERE d = {k}"),
        format!("SELECT discount FROM customer WHERE c = {k}"),
        format!("INSERT INTO orders VALUES ({number}, {k})"),
        format!("INSERT INTO new_order VALUES ({number})"),
    ];
    let line = |(line, i)| {
        [
            format!("SELECT price FROM item WHERE i = {i}"),
            format!("SELECT quantity FROM stock WHERE i = {i} FOR UPDATE"),
            format!("UPDATE stock SET quantity = quantity - 1 WHERE i = {i}"),
            format!("INSERT INTO order_line VALUES ({number}, {line}, {i})"),
        ]
    };
    transaction_block("", head.into_iter().chain((k..k + 10).enumerate().flat_map(line)))
}

fn migration(number: u32) -> Vec<String> {
    let table = |at: u32| {
        let (name, parent) = (format!("m{number}_{at}"), format!("m{number}_{}", at.saturating_sub(1)));
        [
            format!("CREATE TABLE {name} (id bigserial PRIMARY KEY, name text UNIQUE, up bigint REFERENCES {parent})"),
            format!("CREATE INDEX ON {name} (up)"),
        ]
    };
    transaction_block("", (0..100).flat_map(table))
}

/// Creates and fills the tables.
///
/// # Errors
/// Those of the target.
pub async fn load(connection: &mut dyn Connection) -> Result<(), TargetError> {
    connection.batch(SCHEMA).await
}

/// Splits the tables for [`LeaderLayout::Spread`], and returns the ranges that the third node has to lead.
///
/// # Errors
/// Those of the target.
pub async fn split_tables_for_spread(connection: &mut dyn Connection) -> Result<Vec<u64>, TargetError> {
    for table in TABLES {
        connection.batch(&format!("ALTER TABLE {table} SPLIT AT VALUES (0)")).await?;
    }
    let ranges = connection.query("SELECT range_id FROM quorate.ranges WHERE table_name IN ('other', 'item')").await?;
    Ok(ranges.iter().map(|row| row[0].int().cast_unsigned()).collect())
}

impl DistanceCase {
    /// The time of the fastest run. A first one warms the caches and does not count, unless it is the only one. `numbers` must not
    /// repeat itself over all cases.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn measure(&self, connection: &mut dyn Connection, numbers: &mut u32) -> Result<Duration, TargetError> {
        let ([before, after], mut fastest) = (self.around, Duration::MAX);
        if !before.is_empty() {
            connection.batch(before).await?;
        }
        for run in 0..=self.runs {
            *numbers += 1;
            let began = Instant::now();
            for statement in (self.statements)(*numbers) {
                connection.query(&statement).await?;
            }
            if run > 0 || self.runs == 0 {
                fastest = fastest.min(began.elapsed());
            } else if !before.is_empty() {
                sleep(SETTLE_TIME).await;
            }
        }
        if !after.is_empty() {
            connection.batch(after).await?;
        }
        Ok(fastest)
    }
}
