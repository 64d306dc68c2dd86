//! Decades pass (faketime): certificates end while the cluster is off, and are renewed beside kills and an older release.

use super::clock::fakes;
use super::guards::{quorate, said, status, token, until};
use super::runs;
use crate::nodes::restartable::{Cluster, LOOPBACK, Server, three};

fn years_ahead(years: u32) -> Vec<String> {
    ["faketime", "-m", "--exclude-monotonic", "-f", &format!("+{years}y")].map(str::to_owned).to_vec()
}

fn identity(server: &Server) -> [String; 3] {
    let read = |file| std::fs::read_to_string(server.directory.join("identity").join(file)).unwrap();
    ["node.key", "ca.crt", "node.crt"].map(read)
}

fn restart(server: &mut Server, years: u32) {
    server.kill();
    server.under = years_ahead(years);
    server.start(None);
}

/// Waits until both certificates differ from `before`; the key must not.
async fn renews(server: &Server, before: &[String; 3]) {
    until("the node's certificate is renewed", || identity(server)[2] != before[2]).await;
    let after = identity(server);
    assert!(after[0] == before[0] && after[1] != before[1]);
}

/// Starts the server, and kills it when it makes the system call on a file of its identity.
async fn dies_at(server: &mut Server, call: &str, file: &str) {
    let path = server.directory.join(file).display().to_string();
    let (trace, inject) = (format!("trace={call}"), format!("inject={call}:signal=KILL"));
    let words = ["strace", "-f", "-qq", "-o", "/dev/null", "-P", &path, "-e", &trace, "-e", &inject];
    server.start_under(&[&words.map(str::to_owned)[..], &server.under].concat(), None);
    assert!(server.may_end(60).await.is_some(), "no {call} of {file}:\n{}", server.log());
    assert!(server.directory.join(file).exists() || call == "openat", "it ended early:\n{}", server.log());
    server.kill();
}

fn count(server: &Server) -> String {
    said(&["sql", &server.url(), "--format", "raw", "-e", "SELECT count(*) FROM kept"])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs faketime: .ci/run runs it"]
async fn a_cluster_that_was_off_for_thirty_years_renews_its_certificates() {
    if !fakes() || !runs("strace", &["-V"]) {
        return;
    }
    let mut cluster = Cluster::start([LOOPBACK; 3]).await;
    let [first, second, third] = &mut cluster.servers[..] else { panic!("not three servers") };
    said(&["sql", &first.url(), "-e", "CREATE TABLE kept AS SELECT 1 AS n"]);
    let before = [&*first, &*second, &*third].map(identity);
    third.kill();
    second.kill();
    restart(first, 30);
    restart(second, 30);
    renews(first, &before[0]).await;
    renews(second, &before[1]).await;

    // Each start must read the catalog from the other nodes before it writes, which shows that the files of the last
    // kill still work.
    third.under = years_ahead(30);
    for file in ["identity/ca.crt.new", "identity/node.crt.new"] {
        for call in ["openat", "write", "fsync", "/^rename"] {
            dies_at(third, call, file).await;
        }
    }
    let left = identity(third);
    assert!(left[1] != before[2][1] && left[2] == before[2][2], "one file is new, and one old");
    third.start(None);
    renews(third, &before[2]).await;
    for server in [&mut *first, &mut *second, &mut *third] {
        restart(server, 30);
    }
    third.answers().await;

    let mut fourth = Server::new(first.directory.with_file_name("n4"), LOOPBACK);
    fourth.under = years_ahead(30);
    fourth.start(Some(&token(&third.url())));
    fourth.answers().await;
    assert_eq!(count(&fourth), "1\n");

    assert!(status(&fourth.url()).contains("the former one has ended"), "{}", status(&fourth.url()));
    let file = fourth.directory.with_extension("crt");
    std::fs::write(&file, said(&["cluster", "ca", &fourth.url()])).unwrap();
    assert_eq!(std::fs::read_to_string(&file).unwrap(), identity(third)[1]);
    let verified = format!("{}&sslmode=verify-full&sslrootcert={}", third.url(), file.display());
    let ran = quorate(&years_ahead(30), &["sql", &verified, "-e", "SELECT 1"]);
    assert!(ran.status.success(), "{ran:?}");
}

/// The older release is 0.2.0, which checks dates and renews nothing.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs faketime: .ci/run runs it"]
async fn renewal_arrives_node_by_node_in_a_cluster_of_an_older_release() {
    let Some(old) = super::program_of("a69c219").filter(|_| fakes()) else { return };
    let root = tempfile::tempdir().unwrap();
    let mut servers = three(root.path(), [LOOPBACK; 3]);
    let new = servers[0].binary.clone();
    servers.iter_mut().for_each(|server| server.binary.clone_from(&old));
    let mut servers = Cluster::of(servers).await.servers;
    said(&["sql", &servers[0].url(), "-e", "CREATE TABLE kept (n int); ALTER ROLE root PASSWORD 'secret'"]);
    servers.iter_mut().for_each(|server| restart(server, 6));
    for at in 0..3 {
        let url = servers[at].url();
        let before = identity(&servers[at]);
        servers[at].binary.clone_from(&new);
        restart(&mut servers[at], 6);
        renews(&servers[at], &before).await;
        // The node shows its new certificate from its next start on, and the next node is down meanwhile.
        restart(&mut servers[at], 6);
        servers[(at + 1) % 3].kill();
        servers[at].answers().await;
        said(&["sql", &url, "-e", "INSERT INTO kept VALUES (1)"]);
        servers[(at + 1) % 3].start(None);
        servers[(at + 1) % 3].answers().await;
        assert_eq!(count(&servers[(at + 1) % 3]), format!("{}\n", at + 1));
        let requires = || quorate(&[], &["cluster", "settings", "--set", "require_password=on", &url]).status.success();
        match at {
            2 => until("the setting is taken", requires).await,
            _ => assert!(!requires(), "an older node would ignore the setting"),
        }
    }
}
