//! A cluster of an earlier release, upgraded server by server while clients work, and taken back.
//!
//! Once the cluster version has risen, the earlier release must be refused. While this release has added no version, the earlier one
//! must still run on all that it has written. The release before the last one always makes the version rise.
//!
//! ```text
//!   tests/released/binaries.sh target/releases
//!   QUORATE_RELEASES=$PWD/target/releases cargo test --workspace --test shell faults::upgrade -- --ignored --nocapture
//! ```

use super::released::{ask, assert_restored, released};
use super::workloads::play;
use crate::nodes::restartable::{Cluster, LOOPBACK, Server, postgres, three};
use quorate_bench::target::Target;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

#[derive(Clone, Copy)]
struct Release {
    commit: &'static str,
    /// The newest cluster version that the release knows.
    version: u16,
    /// A part of the refusal when `cluster finalize` asks its node, the third, beside nodes that know a later version.
    refusal_to_finalize: &'static str,
    /// How far `n` in the first row of `app.wide` was raised between its `fill.sql` and its `answers.txt`.
    later_increase: i32,
}

/// 0.5.0.
const LAST_RELEASE: Release =
    Release { commit: "3d2776f9", version: 6, refusal_to_finalize: "node 3 runs an older release", later_increase: 0 };
/// 0.4.0.
const RELEASE_BEFORE_LAST: Release = Release {
    commit: "1aeb4bc3",
    version: 5,
    refusal_to_finalize: "was asked runs an older release",
    later_increase: 1,
};

/// The cluster version of this release, which a new database has.
fn newest_version() -> u16 {
    let shown = crate::support::run(["sql", "-q", "--format", "csv", "-e", "SHOW cluster_version"]).out;
    let newest = shown.lines().last().unwrap().parse().unwrap();
    assert!(newest >= LAST_RELEASE.version);
    newest
}

/// The cluster version that the server reports; 1 if its release has none.
async fn version(server: &Server) -> u16 {
    let mut connection = postgres(vec![server.url()]).connect(0).await.unwrap();
    let shown = connection.query("SHOW cluster_version").await;
    shown.map_or(1, |rows| rows[0][0].text().parse().unwrap())
}

async fn reaches(cluster: &Cluster, newest: u16) {
    for _ in 0..300 {
        let mut reached = 0;
        for server in &cluster.servers {
            reached += usize::from(version(server).await == newest);
        }
        if reached == cluster.servers.len() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("not all servers have come to version {newest}:\n{}", cluster.servers[0].log());
}

/// Ends a server by a signal, and starts another program on its directory.
async fn replace(server: &mut Server, signal: &str, program: &Path, flags: &[&'static str]) {
    server.signal(signal);
    server.ends().await;
    (server.binary, server.flags) = (program.to_owned(), flags.to_vec());
    server.start(None);
    server.answers().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the program of 0.5.0: .ci/run runs it"]
async fn a_cluster_of_the_last_release_is_upgraded_under_load() {
    upgrade_under_load(LAST_RELEASE).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the program of 0.4.0: .ci/run runs it"]
async fn a_cluster_of_the_release_before_the_last_is_upgraded_under_load() {
    upgrade_under_load(RELEASE_BEFORE_LAST).await;
}

async fn assert_rows_are_kept(server: &Server) {
    let mut connection = postgres(vec![server.url()]).connect(0).await.unwrap();
    let rows = connection.query("SELECT count(*) FROM kept WHERE length(data) = 100").await.unwrap();
    assert_eq!(rows[0][0].int(), 3000);
}

async fn upgrade_under_load(from: Release) {
    let Some(old) = super::program_of(from.commit) else { return };
    let newest = newest_version();
    let root = tempfile::tempdir().unwrap();
    let mut servers = three(root.path(), [LOOPBACK; 3]);
    let new = servers[0].binary.clone();
    servers.iter_mut().for_each(|server| server.binary.clone_from(&old));
    let mut cluster = Cluster::of(servers).await;
    let mut connection = cluster.target().connect(0).await.unwrap();
    connection.batch("CREATE TABLE kept (id int PRIMARY KEY, data text)").await.unwrap();
    connection.batch("INSERT INTO kept SELECT n, repeat('x', 100) FROM generate_series(1, 3000) AS n").await.unwrap();
    let mut upgraded = 0;
    play(&mut cluster, "list-append", "a server upgraded, and the cluster with the last", async |cluster, _| {
        let Some(server) = cluster.servers.get_mut(upgraded) else { return reaches(cluster, newest).await };
        replace(server, "TERM", &new, &[]).await;
        upgraded += 1;
        if upgraded < 3 {
            assert_eq!(version(&cluster.servers[0]).await, from.version, "{upgraded} of 3 servers are upgraded");
        }
    })
    .await;
    for server in &cluster.servers {
        assert_rows_are_kept(server).await;
    }

    // The old release comes back to a directory of the cluster, and tries to join it.
    cluster.servers[2].kill();
    cluster.servers[2].binary.clone_from(&old);
    cluster.servers[2].start(None);
    if newest > from.version {
        assert!(!cluster.servers[2].ends().await.success());
    } else {
        cluster.servers[2].answers().await;
        assert_rows_are_kept(&cluster.servers[2]).await;
    }
    let mut connection = postgres(vec![cluster.servers[0].url()]).connect(0).await.unwrap();
    let token = connection.query("SELECT quorate.create_join_token()").await.unwrap()[0][0].text().to_owned();
    let mut stranger = Server::new(root.path().join("n4"), LOOPBACK);
    stranger.binary = old;
    stranger.start(Some(&token));
    if newest > from.version {
        assert!(!stranger.ends().await.success());
        assert!(stranger.log().contains(&format!("the cluster has come to version {newest}")), "{}", stranger.log());
    } else {
        stranger.answers().await;
        assert_rows_are_kept(&stranger).await;
    }
}

/// The standard output of a command if it succeeds, and else all that it has printed.
fn run(command: &mut Command) -> Result<String, String> {
    let done = command.output().unwrap();
    let [out, error] = [done.stdout, done.stderr].map(|text| String::from_utf8(text).unwrap());
    if done.status.success() { Ok(out) } else { Err(out + &error) }
}

fn psql(server: &Server) -> Command {
    let mut command = Command::new("psql");
    command.args(["-XqAt", "-v", "ON_ERROR_STOP=1", "-d"]).arg(server.url());
    command
}

fn finalize(program: &Path, through: &Server) -> Result<String, String> {
    run(Command::new(program).args(["cluster", "finalize"]).arg(through.url()))
}

fn final_message(version: u16) -> String {
    format!("The upgrade is final. The cluster has version {version}.\n")
}

async fn upgrade_held(cluster: &mut Cluster, new: &Path, from: Release, newest: u16) {
    for server in &mut cluster.servers[..2] {
        replace(server, "TERM", new, &["--hold-version"]).await;
    }
    for (through, reason) in [(0, "node 3 runs an older release"), (2, from.refusal_to_finalize)] {
        let told = finalize(new, &cluster.servers[through]);
        if newest > from.version {
            assert!(told.as_ref().is_err_and(|refusal| refusal.contains(reason)), "{told:?}");
        } else {
            assert_eq!(told, Ok(final_message(newest)));
        }
    }
    replace(&mut cluster.servers[2], "TERM", new, &["--hold-version"]).await;
}

/// Writes every kind of object, large values, deletes and splits, a full and an incremental backup, and a prepared
/// transaction, as the release did for its `answers.txt`.
fn write_broadly(server: &Server, store: &Path, from: Release) {
    let back_up = || run(Command::new(&server.binary).arg("backup").arg(&server.directory).arg(store).arg("--shared"));
    run(psql(server).arg("-f").arg(released(from.commit).join("fill.sql"))).unwrap();
    let raise = |by: i32| run(psql(server).arg("-c").arg(format!("UPDATE app.wide SET n = n + {by} WHERE id = 1")));
    // Only the incremental backup has the value that the answers show.
    raise(from.later_increase - 1).unwrap();
    back_up().unwrap();
    raise(1).unwrap();
    back_up().unwrap();
    let prepare = "BEGIN; INSERT INTO parent (name) VALUES ('prepared'); DELETE FROM every_type WHERE id IN (5, 2500);
        PREPARE TRANSACTION 'left open'";
    run(psql(server).args(["-c", prepare])).unwrap();
}

/// Without a later version, the flag has nothing to hold.
fn assert_hold_is_reported(server: &Server, from: Release, newest: u16) {
    let status = run(Command::new(&server.binary).args(["cluster", "status"]).arg(server.url())).unwrap();
    if newest > from.version {
        let hold = format!("held at cluster version {} by node 1, node 2, node 3", from.version);
        assert!(status.contains(&hold), "{status}");
    } else {
        assert!(!status.contains("held"), "{status}");
    }
}

/// A clean stop leaves tables for the old release to read, and a kill leaves entries in the log.
async fn take_back(cluster: &mut Cluster, old: &Path, from: Release) {
    for (server, signal) in cluster.servers.iter_mut().zip(["TERM", "KILL", "TERM"]) {
        replace(server, signal, old, &[]).await;
    }
    let first = &cluster.servers[0];
    let [found, expected] = ask(first, &released(from.commit));
    assert_eq!(found, expected);
    assert_eq!(run(psql(first).args(["-c", "SELECT count(*) FROM parent WHERE name = 'prepared'"])).unwrap(), "1\n");
    run(Command::new(old).arg("check").arg(&first.directory)).unwrap();
    // A node would replace files that it cannot read from its peers, which the answers do not show.
    for log in cluster.servers.iter().map(Server::log) {
        assert!(!log.contains("damaged") && !log.contains("lost data"), "{log}");
    }
}

/// This test fails if a format changes without a `Feature`: of a message, an entry, a local file or a backup.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs psql and the program of 0.5.0: .ci/run runs it"]
async fn a_held_upgrade_is_taken_back_under_load_and_then_finalized() {
    take_back_under_load_and_finalize(LAST_RELEASE).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs psql and the program of 0.4.0: .ci/run runs it"]
async fn a_held_upgrade_that_skips_a_release_is_taken_back_under_load_and_then_finalized() {
    take_back_under_load_and_finalize(RELEASE_BEFORE_LAST).await;
}

async fn take_back_under_load_and_finalize(from: Release) {
    let Some(old) = super::program_of(from.commit) else { return };
    if !super::runs("psql", &["--version"]) {
        return;
    }
    let newest = newest_version();
    let root = tempfile::tempdir().unwrap();
    let mut servers = three(root.path(), [LOOPBACK; 3]);
    let (new, store) = (servers[0].binary.clone(), root.path().join("store"));
    servers.iter_mut().for_each(|server| server.binary.clone_from(&old));
    let (mut cluster, mut step) = (Cluster::of(servers).await, 0);
    play(&mut cluster, "list-append", "a step of: upgrade, take back, upgrade, finalize", async |cluster, _| {
        assert_eq!(version(&cluster.servers[0]).await, from.version, "before step {step}");
        match step {
            0 | 2 => upgrade_held(cluster, &new, from, newest).await,
            1 => {
                write_broadly(&cluster.servers[0], &store, from);
                assert_hold_is_reported(&cluster.servers[0], from, newest);
                take_back(cluster, &old, from).await;
            }
            _ => {
                for server in cluster.servers.iter().rev() {
                    assert_eq!(finalize(&new, server), Ok(final_message(newest)));
                }
            }
        }
        step += 1;
    })
    .await;
    for server in &mut cluster.servers {
        server.kill();
        (server.binary, server.flags) = (old.clone(), Vec::new());
        server.start(None);
        if newest > from.version {
            assert!(!server.ends().await.success());
            assert!(server.log().contains(&format!("has come to version {newest}")), "{}", server.log());
        } else {
            server.answers().await;
            assert_eq!(version(server).await, from.version);
        }
    }

    // The old release restores the backups. That lone node keeps its hold when other commands open its directory.
    let mut lone = Server::new(root.path().join("restored"), LOOPBACK);
    run(Command::new(&old).arg("restore").arg(&store).arg(&lone.directory)).unwrap();
    lone.flags.push("--hold-version");
    lone.start(None);
    lone.answers().await;
    lone.signal("TERM");
    lone.ends().await;
    run(Command::new(&new).arg("sql").arg(&lone.directory).args(["-e", "CREATE TABLE later AS SELECT 1 AS a"]))
        .unwrap();
    run(Command::new(&new).arg("backup").arg(&lone.directory).arg(root.path().join("second"))).unwrap();
    (lone.binary, lone.flags) = (old, Vec::new());
    lone.start(None);
    lone.answers().await;
    assert_restored(ask(&lone, &released(from.commit)));
}
