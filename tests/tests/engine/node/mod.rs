//! Tests of whole nodes. This file has those with corrupt disks and with restarts.

mod aging;
mod catch_up;
mod closing;
mod files;
mod full_disk;
mod hold;
mod memory;
mod settings;
mod space;
mod stored_sql;
mod warnings;

use crate::support::{simulated_cluster, wait_until};
use quorate::error::{Error, SqlState};
use quorate::node::{Network, Node, NodeOptions, Recovery, Storage};
use quorate::session::{ExecuteMode, Session, StartupParams};
use quorate_storage::keys::USER_PREFIX;
use quorate_storage::{Engine, Keyspace, Op, Span};
use std::future::poll_fn;
use std::path::{Path, PathBuf};
use std::task::Poll;

async fn execute(session: &mut Session, sql: &str) -> Result<(), Error> {
    let prepared = session.prepare(sql, &[]).await?;
    session.execute(&prepared, Vec::new(), ExecuteMode::Autocommit).await.map(|_| ())
}

async fn connect(node: &Node) -> Session {
    let params =
        StartupParams { user: "postgres".into(), database: "postgres".into(), settings: Vec::new(), process_id: 1 };
    let mut session = Session::new(node.gateway(), params);
    session.start().await.unwrap();
    session
}

/// The only file of `directory` with this extension.
fn only_file(directory: PathBuf, extension: &str) -> PathBuf {
    let entries = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let mut found = entries.filter(|path| path.extension().is_some_and(|end| end == extension));
    let file = found.next().unwrap();
    assert_eq!(found.next(), None);
    file
}

#[tokio::test]
async fn a_directory_that_is_refused_is_left_as_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let options = NodeOptions { storage: Storage::Directory(dir.path().into()), ..NodeOptions::memory() };
    let node = Node::start(options.clone()).await.unwrap();
    let mut session = connect(&node).await;
    execute(&mut session, "CREATE TABLE t (a int PRIMARY KEY)").await.unwrap();
    execute(&mut session, "INSERT INTO t SELECT * FROM generate_series(1, 1000)").await.unwrap();
    drop(session);
    node.shutdown().await.unwrap();
    drop(node);

    // The engine ignores the torn end of its manifest; the log is refused after that.
    let manifest = dir.path().join("state/manifest");
    let mut torn = std::fs::read(&manifest).unwrap();
    torn.extend([1; 7]);
    std::fs::write(&manifest, &torn).unwrap();
    let log = only_file(dir.path().join("log"), "raftlog");
    let mut damaged = std::fs::read(&log).unwrap();
    let middle = damaged.len() / 2;
    damaged[middle] ^= 1;
    std::fs::write(&log, &damaged).unwrap();

    let error = Node::start(options).await.map(|_| ()).unwrap_err();
    assert!(error.is(SqlState::DATA_CORRUPTED), "{error:?}");
    assert!(std::fs::read(&manifest).unwrap() == torn, "the manifest was cut");
    assert!(std::fs::read(&log).unwrap() == damaged);
}

#[tokio::test(start_paused = true)]
async fn damaged_data_stops_the_node_and_is_told() {
    let (world, node) = simulated_cluster(1).await;
    let mut session = connect(&node).await;
    execute(&mut session, "CREATE TABLE t (a int PRIMARY KEY, b text)").await.unwrap();
    execute(&mut session, "INSERT INTO t VALUES (1, 'one')").await.unwrap();

    let engine = world.disk(0).state();
    let rows = Span::new([USER_PREFIX], [0xff]);
    let keys: Vec<_> = engine.scan(Keyspace::Data, &rows).map(|pair| pair.unwrap().0.to_vec()).collect();
    let damage = |key| Op::Put { keyspace: Keyspace::Data, key, value: vec![1, 2, 3] };
    engine.write(keys.into_iter().map(damage).collect()).unwrap();

    let error = execute(&mut session, "SELECT * FROM t").await.unwrap_err();
    assert!(error.is(SqlState::DATA_CORRUPTED), "{error:?}");
    assert!(node.failed().await.is(SqlState::DATA_CORRUPTED));
    let later = execute(&mut session, "SELECT * FROM t").await.unwrap_err();
    assert!(later.is(SqlState::DATA_CORRUPTED), "{later:?}");
    assert!(node.shutdown().await.unwrap_err().is(SqlState::DATA_CORRUPTED));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn the_replica_that_lost_a_row_is_named() {
    let (world, node) = simulated_cluster(3).await;
    let db = node.db();
    db.batch("CREATE TABLE t (a int PRIMARY KEY)").await.unwrap();
    db.batch("INSERT INTO t VALUES (1), (2)").await.unwrap();
    let failures = async || {
        let findings: Vec<(String, String, String, String)> = db.query_all("CHECK CLUSTER", ()).await.unwrap();
        Vec::from_iter(findings.into_iter().filter(|it| it.1 == "replicas" && it.2 != "ok").map(|it| it.3))
    };
    assert!(failures().await.is_empty());

    let engine = world.disk(2).state();
    let key = engine.scan(Keyspace::Data, &Span::new([USER_PREFIX], [0xff])).next().unwrap().unwrap().0.to_vec();
    engine.write(vec![Op::Delete { keyspace: Keyspace::Data, key }]).unwrap();
    let found = failures().await;
    assert!(found.len() == 1 && found[0].starts_with("the replica on node 3 differs in keyspace data"), "{found:?}");
    world.end().await;
}

#[tokio::test]
async fn a_node_ends_when_one_of_its_tasks_panics() {
    let node = Node::start(NodeOptions::memory().with_network(Network::loopback())).await.unwrap();
    // The task that measures the load calls this.
    node.watch_load(|| panic!("a bug"));
    assert!(node.failed().await.message().contains("a task of the node panicked"));
    assert!(node.shutdown().await.is_err());
}

#[tokio::test]
async fn a_retention_that_open_transactions_cannot_live_with_is_refused() {
    for seconds in [0, 19, 100 * 24 * 3600, u64::MAX] {
        let options = NodeOptions { retention: std::time::Duration::from_secs(seconds), ..NodeOptions::memory() };
        let error = Node::start(options).await.unwrap_err();
        assert!(error.to_string().contains("retention"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn members_on_ports_of_their_own_find_each_other_after_all_had_stopped() {
    let root = tempfile::tempdir().unwrap();
    let builder = |at: usize| Node::builder(root.path().join(format!("n{at}")));
    let first = builder(0).start().await.unwrap();
    let mut nodes = vec![first.clone()];
    for at in 1..3 {
        let token = first.create_join_token().await.unwrap();
        nodes.push(builder(at).join(token.to_string()).start().await.unwrap());
    }
    first.wait_for_replicas(3).await.unwrap();
    first.db().execute("CREATE TABLE t (a INT PRIMARY KEY)", ()).await.unwrap();
    first.db().execute("INSERT INTO t VALUES (7)", ()).await.unwrap();
    let name = first.cluster_name().unwrap().to_owned();
    drop(first);
    for node in nodes.drain(..) {
        node.kill().await;
    }
    // One after the other: none waits for the rest.
    for at in 0..3 {
        nodes.push(builder(at).start().await.unwrap());
    }
    for node in &nodes {
        assert_eq!(node.cluster_name(), Some(name.as_str()));
        assert_eq!(node.db().query_one::<i32>("SELECT a FROM t", ()).await.unwrap(), 7);
    }
    for node in nodes {
        node.kill().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_join_that_was_cut_short_goes_on_without_a_token() {
    let root = tempfile::tempdir().unwrap();
    let [first, second] = ["first", "second"].map(|name| root.path().join(name));
    let first = Node::builder(first).start().await.unwrap();
    first.db().execute("CREATE TABLE t (a INT PRIMARY KEY)", ()).await.unwrap();
    let token = first.create_join_token().await.unwrap();
    let node = Node::builder(&second).join(token.to_string()).start().await.unwrap();
    node.kill().await;
    drop(node);
    std::fs::remove_file(second.join("node")).unwrap();
    let node = Node::builder(&second).start().await.unwrap();
    assert_eq!((node.id(), node.cluster_name()), (2, first.cluster_name()));
    node.db().execute("INSERT INTO t VALUES (7)", ()).await.unwrap();
    node.kill().await;
    first.kill().await;
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_of_a_directory_does_not_run_beside_the_original() {
    fn copy_all(from: &std::path::Path, to: &std::path::Path) {
        std::fs::create_dir(to).unwrap();
        for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
            let (from, to) = (entry.path(), to.join(entry.file_name()));
            if from.is_dir() {
                copy_all(&from, &to);
            } else {
                std::fs::copy(&from, &to).unwrap();
            }
        }
    }
    let root = tempfile::tempdir().unwrap();
    let [original, copy] = ["original", "copy"].map(|name| root.path().join(name));
    let node = Node::builder(&original).start().await.unwrap();
    node.kill().await;
    drop(node);
    copy_all(&original, &copy);
    let node = Node::builder(&original).start().await.unwrap();
    let error = Node::builder(&copy).start().await.map(|_| ()).unwrap_err();
    assert!(error.to_string().contains("runs already"), "{error:?}");
    node.kill().await;
    drop(node);
    Node::builder(&copy).start().await.unwrap().kill().await;
}

#[tokio::test]
async fn a_start_that_failed_can_be_tried_again_by_the_same_program() {
    let place = tempfile::tempdir().unwrap();
    let busy = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = busy.local_addr().unwrap();
    // On an empty directory, and on one with a node in it.
    for _ in 0..2 {
        let refused = Node::builder(place.path()).listen(address).start().await.unwrap_err();
        assert_eq!(refused.sqlstate(), Some(SqlState::CONNECTION_FAILURE), "{refused:?}");
        let node = Node::builder(place.path()).start().await.unwrap();
        execute(&mut connect(&node).await, "CREATE TABLE IF NOT EXISTS t (a INT PRIMARY KEY)").await.unwrap();
        node.shutdown().await.unwrap();
    }
}

#[tokio::test]
async fn a_node_ends_with_its_last_handle() {
    let dir = tempfile::tempdir().unwrap();
    let options = NodeOptions { storage: Storage::Directory(dir.path().into()), ..NodeOptions::memory() };
    let node = Node::start(options.clone()).await.unwrap();
    let mut session = connect(&node).await;
    drop(node);
    execute(&mut session, "CREATE TABLE t (a int PRIMARY KEY)").await.expect("the session holds the node");
    drop(session);

    let node = Node::start(options).await.expect("the directory is free");
    execute(&mut connect(&node).await, "INSERT INTO t VALUES (1)").await.unwrap();
}

#[tokio::test]
async fn a_start_can_be_given_up_at_any_point() {
    let dir = tempfile::tempdir().unwrap();
    let options = NodeOptions { storage: Storage::Directory(dir.path().into()), ..NodeOptions::memory() };
    for polls in 1.. {
        let mut start = Box::pin(Node::start(options.clone()));
        let mut polled = 0;
        let outcome = poll_fn(|context| {
            polled += 1;
            if polled > polls { Poll::Ready(None) } else { start.as_mut().poll(context).map(Some) }
        });
        if let Some(node) = outcome.await {
            execute(&mut connect(&node.unwrap()).await, "CREATE TABLE t (a int PRIMARY KEY)").await.unwrap();
            return;
        }
    }
}

/// Three nodes in `n0`, `n1` and `n2`, with a table of two ranges that holds 1 and 7.
async fn three_nodes(root: &Path) -> Vec<Node> {
    let mut nodes = vec![Node::builder(root.join("n0")).start().await.unwrap()];
    for name in ["n1", "n2"] {
        let token = nodes[0].create_join_token().await.unwrap();
        nodes.push(Node::builder(root.join(name)).join(token.to_string()).start().await.unwrap());
    }
    nodes[0].wait_for_replicas(3).await.unwrap();
    for sql in
        ["CREATE TABLE t (a INT PRIMARY KEY)", "ALTER TABLE t SPLIT AT VALUES (5)", "INSERT INTO t VALUES (1), (7)"]
    {
        nodes[0].db().execute(sql, ()).await.unwrap();
    }
    nodes
}

async fn kill_all(nodes: impl IntoIterator<Item = Node>) {
    futures::future::join_all(nodes.into_iter().map(async |node| node.kill().await)).await;
}

async fn sum(node: &Node) -> i64 {
    node.db().query_one("SELECT sum(a) FROM t", ()).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn members_that_have_all_moved_find_each_other_by_name() {
    let root = tempfile::tempdir().unwrap();
    let nodes = three_nodes(root.path()).await;
    // The names lead to the addresses that the nodes will have.
    let sockets = [(); 3].map(|()| std::net::UdpSocket::bind("127.0.0.1:0").unwrap());
    for (node, socket) in nodes.iter().zip(&sockets) {
        node.known_as(Some(format!("localhost:{}", socket.local_addr().unwrap().port())));
    }
    let knows_all = |name: &&str| files::member_names(&root.path().join(name)).len() == 3;
    wait_until("each directory has all names", async || ["n0", "n1", "n2"].iter().all(knows_all)).await;
    kill_all(nodes).await;
    let mut nodes = Vec::new();
    for (at, socket) in sockets.into_iter().enumerate() {
        let network = Network { listen: socket.local_addr().unwrap(), advertise: Vec::new() };
        drop(socket);
        let options = NodeOptions::directory(root.path().join(format!("n{at}"))).with_network(network);
        nodes.push(Node::start(options).await.unwrap());
    }
    assert_eq!(sum(&nodes[2]).await, 8);
    kill_all(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn members_that_have_all_moved_say_what_they_try_and_are_told_better() {
    let root = tempfile::tempdir().unwrap();
    let nodes = three_nodes(root.path()).await;
    let old = nodes[1].node_address().unwrap();
    let sockets = [(); 3].map(|()| std::net::UdpSocket::bind("127.0.0.1:0").unwrap());
    kill_all(nodes).await;
    let new = sockets.each_ref().map(|socket| socket.local_addr().unwrap());
    let mut nodes = Vec::new();
    for (at, socket) in sockets.into_iter().enumerate() {
        drop(socket);
        let network = Network { listen: new[at], advertise: Vec::new() };
        let options = NodeOptions::directory(root.path().join(format!("n{at}"))).with_network(network);
        nodes.push(Node::start(NodeOptions { peers: (1..).zip(new).collect(), ..options }).await.unwrap());
        if at == 0 {
            let said = nodes[0].outage().unwrap().to_string();
            assert!(
                said.contains(&format!("node 2 at {},{old}", new[1])) && said.contains("majority: r1, r2"),
                "{said}"
            );
        }
    }
    assert_eq!(sum(&nodes[2]).await, 8);
    kill_all(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_recovered_cluster_has_the_newest_data_and_stops_the_old_members() {
    let root = tempfile::tempdir().unwrap();
    let [newer, lost, target] = ["n0", "n1", "n2"].map(|name| root.path().join(name));
    let mut nodes = three_nodes(root.path()).await;
    wait_until("the second node knows both others", async || files::other_members(&lost).len() == 2).await;
    kill_all(nodes.pop()).await;
    for sql in ["ALTER TABLE t SPLIT AT VALUES (50)", "INSERT INTO t VALUES (100)"] {
        nodes[0].db().execute(sql, ()).await.unwrap();
    }
    kill_all(nodes).await;
    let alone = Recovery::open(&newer, &[] as &[&Path]).await.unwrap().plan().clone();
    assert_eq!((alone.intact, alone.doubtful, alone.removed), (0, vec![1, 2, 3, 4, 5, 6], vec![2, 3]));
    Recovery::open(&target, &[&newer]).await.unwrap().run().await.unwrap();

    let used_up = Node::builder(&newer).start().await.unwrap_err();
    assert!(used_up.message().contains("used up by a recovery"), "{used_up:?}");
    let recovered = Node::builder(&target).start().await.unwrap();
    recovered.db().execute("INSERT INTO t VALUES (2), (1000)", ()).await.unwrap();
    let token = recovered.create_join_token().await.unwrap();
    let joined = Node::in_memory().join(token.to_string()).start().await.unwrap();
    assert_eq!((joined.id(), sum(&joined).await), (1_000_001, 1110));
    let back = Node::builder(&lost).start().await.unwrap();
    assert!(back.failed().await.message().contains("recovered without this node"));
    kill_all([recovered, joined, back]).await;
}

#[tokio::test]
async fn a_retention_of_the_first_start_becomes_that_of_the_cluster() {
    let directory = tempfile::tempdir().unwrap();
    for hours in [2, 3] {
        let node =
            Node::builder(directory.path()).retention(std::time::Duration::from_hours(hours)).start().await.unwrap();
        // A node proposes its settings before it notes the names of the members.
        let name = format!("localhost:{hours}");
        node.known_as(Some(name.clone()));
        wait_until("the new name", async || files::member_names(directory.path()).get(&1) == Some(&name)).await;
        let sql = "SELECT value FROM quorate.cluster_settings WHERE name = 'retention'";
        assert_eq!(node.db().query_one::<String>(sql, ()).await.unwrap(), "2h");
        node.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_removed_node_that_is_started_again_drains() {
    let root = tempfile::tempdir().unwrap();
    let mut nodes = three_nodes(root.path()).await;
    kill_all(nodes.pop()).await;
    nodes[0].db().execute("SELECT quorate.remove_node(3)", ()).await.unwrap();
    let removed = Node::builder(root.path().join("n2")).start().await.unwrap();
    let drained =
        quorate_net::runtime::Runtime::real().timeout(std::time::Duration::from_secs(60), removed.draining()).await;
    assert!(drained.is_some());
    kill_all(nodes.into_iter().chain([removed])).await;
}
