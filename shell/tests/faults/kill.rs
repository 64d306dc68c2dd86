//! Three real `quorate start` processes on disks: a bank runs while the process that leads is killed (SIGKILL) again and
//! again and started anew. No acknowledged transfer is lost, nothing refused is there, and the sums hold. And all three are
//! killed, and find each other again. The first is killed when those that joined it late have its rows. No server is killed
//! when leaders go to the process that is asked.
//!
//! How long the clients of the bank had to wait after each kill is printed; `QUORATE_KILLS=30` makes that a measurement.

use crate::nodes::restartable::{Cluster, LOOPBACK, Server, postgres, three};
use quorate_bench::bank::{self, Transfer};
use quorate_bench::target::{Connection, PostgresTarget, Target, TargetError};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::{Duration, Instant};

const ACCOUNTS: i64 = 20;
const OPENING: i64 = 1_000;
const KILLS: usize = 4;

/// The server that leads the range of the accounts, as any of them says.
async fn leader(cluster: &Cluster) -> usize {
    for server in &cluster.servers {
        let Ok(mut connection) = postgres(vec![server.url()]).connect(0).await else { continue };
        let Ok(rows) = connection.query("SELECT lease_holder FROM quorate.ranges ORDER BY range_id DESC").await else {
            continue;
        };
        if let Some(leader) = rows.first().map(|row| row[0].int()).filter(|leader| *leader > 0) {
            return leader as usize - 1;
        }
    }
    0
}

#[derive(Default)]
struct Ledger {
    acknowledged: BTreeSet<i64>,
    unknown: BTreeSet<i64>,
    /// The times at which the client got answers.
    answers: Vec<Instant>,
}

/// How long each client had no answer when a server was killed: the median, and the most.
fn pauses(clients: &[Vec<Instant>], kills: &[Instant]) -> (Duration, Duration) {
    let pause = |answers: &Vec<Instant>, kill: &Instant| {
        let since = answers.partition_point(|answer| answer < kill).saturating_sub(1);
        // Replies that were already in flight still arrive after the kill.
        let soon = answers[since..].windows(2).take_while(|two| two[0] < *kill + Duration::from_secs(1));
        soon.map(|two| two[1] - two[0]).max().unwrap_or_default()
    };
    let mut all: Vec<Duration> =
        kills.iter().flat_map(|kill| clients.iter().map(move |answers| pause(answers, kill))).collect();
    all.sort_unstable();
    (all[all.len() / 2], all[all.len() - 1])
}

async fn client(target: PostgresTarget, at: usize, stop: Arc<AtomicBool>, next: Arc<AtomicI64>) -> Ledger {
    let mut ledger = Ledger::default();
    let mut connection: Option<Box<dyn Connection>> = None;
    let mut server = at;
    while !stop.load(Ordering::Relaxed) {
        let Some(open) = connection.as_mut() else {
            server += 1;
            match target.connect(server).await {
                Ok(fresh) => connection = Some(fresh),
                Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
            }
            continue;
        };
        let id = next.fetch_add(1, Ordering::Relaxed);
        let transfer = Transfer { id, from: id % ACCOUNTS + 1, to: (id * 7 + 3) % ACCOUNTS + 1, amount: id % 9 + 1 };
        if transfer.from == transfer.to {
            continue;
        }
        let outcome = tokio::time::timeout(Duration::from_secs(20), bank::transfer(open.as_mut(), transfer)).await;
        match outcome.unwrap_or_else(|_| Err(TargetError::new("08006", "no answer in 20 s"))) {
            Ok(()) => {
                ledger.acknowledged.insert(id);
                ledger.answers.push(Instant::now());
            }
            Err(error) if error.is_retryable() => {
                if open.batch("ROLLBACK").await.is_err() {
                    connection = None;
                }
            }
            Err(_) => {
                ledger.unknown.insert(id);
                connection = None;
            }
        }
    }
    ledger
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_bank_survives_kills_of_its_leader() {
    let mut cluster = Cluster::start([LOOPBACK; 3]).await;
    bank::load(&cluster.target(), ACCOUNTS, OPENING).await.unwrap();
    let (stop, next) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicI64::new(1)));
    let clients: Vec<_> =
        (0..4).map(|at| tokio::spawn(client(cluster.target(), at, stop.clone(), next.clone()))).collect();
    let count = std::env::var("QUORATE_KILLS").map_or(KILLS, |kills| kills.parse().unwrap());
    let mut kills = Vec::new();
    for _ in 0..count {
        tokio::time::sleep(Duration::from_millis(1500)).await;
        let leader = leader(&cluster).await;
        kills.push(Instant::now());
        cluster.servers[leader].kill();
        tokio::time::sleep(Duration::from_millis(2500)).await;
        cluster.servers[leader].start(None);
        cluster.servers[leader].answers().await;
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    stop.store(true, Ordering::Relaxed);
    let (mut ledger, mut answers) = (Ledger::default(), Vec::new());
    for client in clients {
        let of = client.await.unwrap();
        answers.push(of.answers);
        ledger.acknowledged.extend(of.acknowledged);
        ledger.unknown.extend(of.unknown);
    }
    let audit = bank::audit(&cluster.target(), OPENING).await.unwrap();
    assert_eq!(audit.total, ACCOUNTS * OPENING);
    assert_eq!(audit.wrong, 0);
    let held: BTreeSet<i64> = audit.transfers.into_iter().collect();
    let lost: Vec<_> = ledger.acknowledged.difference(&held).collect();
    assert!(lost.is_empty(), "acknowledged but lost: {lost:?}");
    let known: BTreeSet<i64> = ledger.acknowledged.union(&ledger.unknown).copied().collect();
    assert!(held.is_subset(&known), "refused but committed: {:?}", held.difference(&known));
    assert!(ledger.acknowledged.len() > 50, "only {} transfers", ledger.acknowledged.len());
    let (told, unknown) = (ledger.acknowledged.len(), ledger.unknown.len());
    let (median, most) = pauses(&answers, &kills);
    println!("bank: {told} committed, {unknown} unknown; {count} times the leader killed; holds");
    println!("pauses of clients at these kills: median {median:.1?}, longest {most:.1?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_cluster_whose_servers_have_all_died_serves_again() {
    let mut cluster = Cluster::start([LOOPBACK; 3]).await;
    bank::load(&cluster.target(), ACCOUNTS, OPENING).await.unwrap();
    cluster.servers.iter_mut().for_each(Server::kill);
    cluster.servers[2].start(None);
    // Longer than a request waits for a range.
    tokio::time::sleep(Duration::from_secs(12)).await;
    assert_eq!(cluster.servers[2].ended(), None, "{}", cluster.servers[2].log());
    assert!(cluster.servers[2].log().contains("waits for others"), "{}", cluster.servers[2].log());
    cluster.servers[0].start(None);
    cluster.servers[0].answers().await;
    cluster.servers[2].answers().await;
    assert_eq!(bank::audit(&cluster.target(), OPENING).await.unwrap().total, ACCOUNTS * OPENING);
}

/// The rows are large enough for a snapshot to take several pieces.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn servers_that_join_late_get_the_rows_that_are_there() {
    let root = tempfile::tempdir().unwrap();
    let mut servers = three(root.path(), [LOOPBACK; 3]);
    servers[0].start(None);
    servers[0].answers().await;
    let mut connection = postgres(vec![servers[0].url()]).connect(0).await.unwrap();
    connection.batch("CREATE TABLE big (id int PRIMARY KEY, data text)").await.unwrap();
    connection.batch("INSERT INTO big SELECT n, repeat('x', 1000) FROM generate_series(1, 3000) AS n").await.unwrap();
    let mut cluster = Cluster::join(servers).await;
    cluster.servers[0].kill();
    let mut connection = postgres(vec![cluster.servers[1].url()]).connect(0).await.unwrap();
    let rows = connection.query("SELECT count(*) FROM big WHERE length(data) = 1000").await.unwrap();
    assert_eq!(rows[0][0].int(), 3000);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn leaders_go_to_the_server_that_is_asked() {
    let cluster = Cluster::start([LOOPBACK; 3]).await;
    bank::load(&cluster.target(), ACCOUNTS, OPENING).await.unwrap();
    // Two servers are asked in turn, so neither can come to lead by chance. Range 2 is the oracle, 4 holds the
    // accounts.
    for asked in [1, 2] {
        let mut connection = postgres(vec![cluster.servers[asked].url()]).connect(0).await.unwrap();
        let led =
            format!("SELECT count(*) FROM quorate.ranges WHERE range_id IN (2, 4) AND lease_holder = {}", asked + 1);
        let mut selects = 0;
        while connection.query(&led).await.unwrap()[0][0].int() < 2 {
            assert!(selects < 50_000, "nobody but server {asked} was asked, and another leads");
            for _ in 0..500 {
                connection.query("SELECT balance FROM account WHERE id = 1").await.unwrap();
            }
            selects += 500;
        }
    }
}
