//! The cost of commits and reads on three nodes in this process, on real disks: ratios within one run.
//!
//! ```text
//!   cargo bench --workspace --bench commits [-- commits reads rows]
//!
//!   commits                                  latency of a commit over one range (led here, and elsewhere) and over two (led
//!                                            together, and apart), in turn
//!   reads                                    point reads on the leaseholder's node, on one node and on three
//!   rows                                     64 clients that increment one row; one writer beside 128 readers, of one row
//!                                            and of two in two ranges
//! ```
//! Not a test: it asserts nothing. The cases are measured in turn, a tenth of a second at a time, so that other load on
//! the machine affects all alike. Latencies are medians of those samples; rates are medians of three rounds, taken in
//! turn.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a benchmark stops at the first surprise")]

use quorate::Node;
use quorate_bench::target::{Connection, EmbeddedTarget, Target as _};
use quorate_sort::IndirectSort;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

const ROUNDS: usize = 3;
const CASE_DURATION: Duration = Duration::from_secs(3);
const TURN_DURATION: Duration = Duration::from_millis(100);
const TURNS: usize = 90;

#[tokio::main]
async fn main() {
    let place = tempfile::tempdir().expect("a directory");
    let alone = Node::builder(place.path().join("alone")).start().await.expect("a node");
    prepare(&alone).await;
    let first = Node::builder(place.path().join("n1")).start().await.expect("a node");
    let mut nodes = vec![first.clone()];
    for n in 2..=3 {
        let token = first.create_join_token().await.expect("a token").to_string();
        let node = Node::builder(place.path().join(format!("n{n}"))).join(token).start().await;
        nodes.push(node.expect("another node"));
    }
    first.wait_for_replicas(3).await.expect("replicas");
    prepare(&first).await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    let place = settled(&nodes).await;
    let chosen: Vec<String> = std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let is_chosen = |part: &str| chosen.is_empty() || chosen.iter().any(|name| name == part);
    if is_chosen("commits") {
        // A session is a task, as on a server.
        let at = place.clone();
        tokio::spawn(async move { commits(&at).await }).await.expect("a figure");
    }
    if is_chosen("reads") {
        reads(&alone, &place.node).await;
    }
    if is_chosen("rows") {
        hot_row(&place).await;
    }
    for node in nodes.into_iter().chain([alone]) {
        node.shutdown().await.expect("it stops");
    }
}

/// Accounts in ranges of 1000, from 1 on.
async fn prepare(node: &Node) {
    let mut connection = connect(node).await;
    for sql in [
        "CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL)",
        "INSERT INTO account SELECT g, 0 FROM generate_series(1, 6000) AS g",
        "ALTER TABLE account SPLIT AT VALUES (1001), (2001), (3001), (4001), (5001)",
    ] {
        connection.query(sql).await.expect(sql);
    }
}

async fn connect(node: &Node) -> Box<dyn Connection> {
    EmbeddedTarget::new(std::slice::from_ref(node), "a node").connect(0).await.expect("a session")
}

/// The node on which transactions begin, and the leaders that they find: the ranges of the accounts `here` + 1 to 1000
/// are led on this node, so that their reads cross no network, and the range of `there` is led on `other`.
#[derive(Clone)]
struct CommitSetup {
    node: Node,
    other: Node,
    here: [usize; 2],
    there: usize,
}

/// Waits until the leaders are spread.
async fn settled(nodes: &[Node]) -> CommitSetup {
    let (mut connection, began) = (connect(&nodes[0]).await, Instant::now());
    loop {
        assert!(began.elapsed() < Duration::from_secs(60), "the leaders of six ranges do not spread over three nodes");
        let sql = "SELECT lease_holder FROM quorate.ranges WHERE table_name = 'account' ORDER BY range_id";
        let leaders: Vec<i64> = connection.query(sql).await.expect("ranges").iter().map(|row| row[0].int()).collect();
        let range = |led: bool, after: usize| {
            let at = (after..leaders.len()).find(|at| (leaders[*at] == leaders[0]) == led);
            at.map(|at| at * 1000)
        };
        let leads = |at: usize| nodes.iter().find(|node| i64::try_from(node.id()) == Ok(leaders[at]));
        let counts = nodes.iter().map(|node| leaders.iter().filter(|id| i64::try_from(node.id()) == Ok(**id)).count());
        if let (Some(node), Some(second), Some(there)) = (leads(0), range(true, 1), range(false, 1))
            && let Some(other) = leads(there / 1000)
            && counts.max() == Some(leaders.len() / nodes.len())
        {
            return CommitSetup { node: node.clone(), other: other.clone(), here: [0, second], there };
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

fn median(mut values: Vec<f64>) -> f64 {
    values.indirect_sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Measures a statement for one turn, and adds its latencies in milliseconds to `each`.
async fn latencies(connection: &mut dyn Connection, each: &mut Vec<f64>, sql: impl Fn(usize) -> String) {
    let began = Instant::now();
    while began.elapsed() < TURN_DURATION {
        let at = Instant::now();
        connection.query(&sql(each.len())).await.expect("it commits");
        each.push(at.elapsed().as_secs_f64() * 1e3);
    }
}

async fn commits(place: &CommitSetup) {
    let (mut connection, mut neighbour) = (connect(&place.node).await, connect(&place.other).await);
    let CommitSetup { here: [here, second], there, .. } = *place;
    let one = |range| (range, range + 1);
    let ways = [
        ("one range, led here", "auto", one(here)),
        ("one range, led elsewhere", "auto", one(there)),
        ("two ranges, both led here", "one_round", (here, second)),
        ("two ranges, led apart", "one_round", (here, there)),
        ("two ranges, both led here", "three_phase", (here, second)),
        ("two ranges, led apart", "three_phase", (here, there)),
    ];
    let mut took = [const { Vec::new() }; 6];
    for _ in 0..TURNS {
        for (took, (_, protocol, (first, second))) in took.iter_mut().zip(ways) {
            connection.query(&format!("SET commit_protocol = '{protocol}'")).await.expect("a setting");
            let sql = |n: usize| {
                let n = n % 998 + 1;
                format!("UPDATE account SET balance = balance + 1 WHERE id IN ({}, {})", first + n, second + n)
            };
            latencies(&mut *connection, took, sql).await;
        }
        // A range whose requests all came from here would soon be led here.
        let sql = |n: usize| format!("SELECT balance FROM account WHERE id = {}", there + n % 1000 + 1);
        latencies(&mut *neighbour, &mut Vec::new(), sql).await;
    }
    let took = took.map(median);
    println!("commit of two rows           protocol      p50 in ms   ratio to one range, led as far away");
    for (at, ((what, protocol, _), p50)) in ways.iter().zip(took).enumerate() {
        println!("{what:<28} {protocol:<12} {p50:>10.2}   {:.2}", p50 / took[at % 2]);
    }
    for protocol in ["one_round", "three_phase"] {
        connection.query(&format!("SET commit_protocol = '{protocol}'")).await.expect("a setting");
        let sql = format!("UPDATE account SET balance = balance + 1 WHERE id IN ({}, {})", here + 1, there + 1);
        connection.query(&sql).await.expect("it commits");
        let rows = connection.query("SHOW COMMIT TRACE FOR LAST TRANSACTION").await.expect("a trace");
        println!("{protocol:<26} {}", rows.last().expect("a summary")[2].text());
    }
}

/// Reads per second of `callers` sessions.
async fn rate(node: &Node, callers: usize, in_transaction: bool) -> f64 {
    let (stop, done) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let mut tasks = tokio::task::JoinSet::new();
    for at in 0..callers {
        let (mut connection, stop, done) = (connect(node).await, stop.clone(), done.clone());
        tasks.spawn(async move {
            if in_transaction {
                connection.batch("BEGIN").await.expect("it begins");
            }
            let mut id = at * 31;
            while !stop.load(Ordering::Relaxed) {
                id = id % 1000 + 1;
                let sql = format!("SELECT balance FROM account WHERE id = {id}");
                connection.query(&sql).await.expect("a row");
                done.fetch_add(1, Ordering::Relaxed);
            }
        });
    }
    tokio::time::sleep(CASE_DURATION / 3).await;
    let (began, before) = (Instant::now(), done.load(Ordering::Relaxed));
    tokio::time::sleep(CASE_DURATION).await;
    let rate = (done.load(Ordering::Relaxed) - before) as f64 / began.elapsed().as_secs_f64();
    stop.store(true, Ordering::Relaxed);
    while tasks.join_next().await.is_some() {}
    rate
}

async fn reads(alone: &Node, three: &Node) {
    for (what, callers, in_transaction) in [("in a transaction", 1, true), ("autocommit, 64 callers", 64, false)] {
        let mut rates = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            rates[0].push(rate(alone, callers, in_transaction).await);
            rates[1].push(rate(three, callers, in_transaction).await);
        }
        let [one, many] = rates.map(median);
        let ratio = many / one;
        println!("point reads per second, {what:<24} one node {one:.0}   three nodes {many:.0}   ratio {ratio:.2}");
    }
}

/// The increments per second of `clients` that all change these rows through the retrying closure, and their total
/// number.
async fn increments(node: &Node, (clients, readers, rows): (usize, usize, &str)) -> (f64, u64) {
    let (stop, done) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let mut tasks = tokio::task::JoinSet::new();
    for at in 0..clients + readers {
        let (db, stop, done) = (node.db(), stop.clone(), done.clone());
        let sql = format!("UPDATE account SET balance = balance + 1 WHERE id IN ({rows})");
        tasks.spawn(async move {
            while !stop.load(Ordering::Relaxed) {
                if at < clients {
                    let increment = async |tx: &quorate::Transaction| tx.execute(&sql, ()).await;
                    db.transaction(increment).await.expect("the closure retries");
                    done.fetch_add(1, Ordering::Relaxed);
                } else {
                    db.query_one::<i32>("SELECT balance FROM account WHERE id = 1", ()).await.expect("a row");
                }
            }
        });
    }
    tokio::time::sleep(CASE_DURATION / 3).await;
    let (began, before) = (Instant::now(), done.load(Ordering::Relaxed));
    tokio::time::sleep(CASE_DURATION).await;
    let rate = (done.load(Ordering::Relaxed) - before) as f64 / began.elapsed().as_secs_f64();
    stop.store(true, Ordering::Relaxed);
    while let Some(ended) = tasks.join_next().await {
        ended.expect("no client failed");
    }
    (rate, done.load(Ordering::Relaxed))
}

async fn hot_row(place: &CommitSetup) {
    let node = &place.node;
    let mut connection = connect(node).await;
    let balance = async |connection: &mut dyn Connection| {
        connection.query("SELECT balance FROM account WHERE id = 1").await.expect("a row")[0][0].int()
    };
    let before = balance(&mut *connection).await;
    let two = format!("1, {}", place.there + 1);
    let cases = [(1, 0, "1"), (64, 0, "1"), (1, 128, "1"), (1, 0, &two), (1, 128, &two)];
    let (mut rates, mut made) = ([const { Vec::new() }; 5], 0);
    for _ in 0..ROUNDS {
        for (rates, case) in rates.iter_mut().zip(cases) {
            let (rate, done) = increments(node, case).await;
            rates.push(rate);
            made += done;
        }
    }
    let [one, many, beside, two, two_beside] = rates.map(median);
    let sum = balance(&mut *connection).await - before;
    println!("increments of one row/s    1 client {one:.0}   64 clients {many:.0}   ratio {:.2}", many / one);
    println!("beside 128 readers         1 client {beside:.0}   ratio {:.2}", beside / one);
    println!(
        "of two rows in two ranges  1 client {two:.0}   beside 128 readers {two_beside:.0}   ratio {:.2}",
        two_beside / two
    );
    println!("told {made}, counted {sum}: {}", if i64::try_from(made) == Ok(sum) { "exact" } else { "NOT EXACT" });
}
