//! An operator's slips: a member that starts without its volume, and a node that joins without `--require-password`.

use crate::nodes::restartable::{Cluster, LOOPBACK, Server, postgres};
use quorate_bench::target::Target;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::Duration;

/// The exit code for a directory that cannot be used.
const DIRECTORY: Option<i32> = Some(11);
const WRONG_PASSWORD: &str = "28P01";

/// Runs the command under another program, or directly.
pub fn quorate(under: &[String], arguments: &[&str]) -> Output {
    let mut command = Command::new("env");
    command.args(under).arg(env!("CARGO_BIN_EXE_quorate")).args(arguments).output().unwrap()
}

/// The standard output of a command that must succeed.
pub fn said(arguments: &[&str]) -> String {
    let ran = quorate(&[], arguments);
    assert!(ran.status.success(), "{arguments:?}: {ran:?}");
    String::from_utf8(ran.stdout).unwrap()
}

pub fn token(url: &str) -> String {
    said(&["cluster", "token", "create", url]).trim().to_owned()
}

pub fn status(url: &str) -> String {
    String::from_utf8(quorate(&[], &["cluster", "status", url]).stdout).unwrap()
}

/// Waits up to a minute for a condition.
pub async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    for _ in 0..300 {
        if holds() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    panic!("it does not come true that {what}");
}

/// Takes the directory of a stopped server away, and leaves its empty mount point.
fn unmount(server: &Server) -> PathBuf {
    let volume = server.directory.with_extension("volume");
    std::fs::rename(&server.directory, &volume).unwrap();
    std::fs::create_dir(&server.directory).unwrap();
    volume
}

fn mount(server: &Server, volume: PathBuf) {
    std::fs::remove_dir_all(&server.directory).unwrap();
    std::fs::rename(volume, &server.directory).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_member_whose_volume_is_not_mounted_serves_no_new_cluster() {
    let mut cluster = Cluster::start([LOOPBACK; 3]).await;
    said(&["sql", &cluster.servers[1].url(), "-e", "CREATE TABLE kept AS SELECT 7 AS n"]);
    for (at, is_touched) in [(0, false), (2, true)] {
        let server = &mut cluster.servers[at];
        server.kill();
        let volume = unmount(server);
        server.start_under(&["env", "QUORATE_EXISTING=true"].map(str::to_owned), None);
        assert_eq!(server.ends().await.code(), DIRECTORY, "{}", server.log());
        assert_eq!(std::fs::read_dir(&server.directory).unwrap().count(), 0);
        if is_touched {
            said(&["sql", server.directory.to_str().unwrap(), "-e", "SELECT 1"]);
        }
        // A supervisor restarts it. Only the marker file of the first start then shows that the directory belongs to no
        // member.
        for starts in 1..=2 {
            server.start(None);
            assert_eq!(server.ends().await.code(), DIRECTORY, "{}", server.log());
            assert_eq!(server.log().matches("expects a member of its own cluster").count(), starts);
        }
        // The marker would also be missing if the other members had been down at the first start.
        std::fs::remove_file(server.directory.join("quorate.doubt")).unwrap();
        server.start(None);
        server.answers().await;
        until("status warns", || status(&server.url()).contains("started without its data")).await;

        server.kill();
        mount(server, volume);
        server.start(None);
        server.answers().await;
        assert_eq!(said(&["sql", &server.url(), "--format", "raw", "-e", "SELECT n FROM kept"]), "7\n");
        until("all three are up", || status(&server.url()).starts_with("Healthy. 3 of 3")).await;
        assert!(!status(&server.url()).contains("Warning"));
    }
}

/// The SQLSTATE of a login with a wrong password, which must fail.
async fn refusal(server: &Server) -> String {
    let login = postgres(vec![server.url().replace("root@", "root:wrong@")]).connect(0).await;
    login.err().expect("a client came in without the password").sqlstate
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_node_that_joins_without_the_flag_opens_no_cluster_that_requires_passwords() {
    let root = tempfile::tempdir().unwrap();
    let [mut first, mut second, mut third] = ["n1", "n2", "n3"].map(|it| Server::new(root.path().join(it), LOOPBACK));
    let with_password = |server: &Server| server.url().replace("root@", "root:secret@");
    let admits = |server: &Server| quorate(&[], &["sql", &with_password(server), "-e", "SELECT 1"]).status.success();
    first.start(None);
    first.answers().await;
    said(&["sql", &first.url(), "-e", "ALTER ROLE root PASSWORD 'secret'"]);
    first.kill();
    first.under = ["env", "QUORATE_REQUIRE_PASSWORD=true"].map(str::to_owned).to_vec();
    first.start(None);
    until("the first node serves", || admits(&first)).await;
    let url = with_password(&first);

    second.start(Some(&token(&url)));
    second.answers().await;
    let warning = "node 2 admits local clients";
    until("all warn", || [first.log(), second.log(), status(&url)].iter().all(|text| text.contains(warning))).await;
    said(&["cluster", "settings", "--set", "require_password=on", &url]);
    assert_eq!(refusal(&second).await, WRONG_PASSWORD, "the setting holds on every node at once");
    assert!(admits(&second) && !status(&url).contains("Warning"));

    // A client tries to log in all the time while a node joins, and while it restarts.
    for join in [Some(token(&url)), None] {
        third.start(join.as_deref());
        let knock = async {
            while refusal(&third).await != WRONG_PASSWORD {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), knock).await.unwrap();
        assert!(admits(&third));
        third.kill();
    }
}
