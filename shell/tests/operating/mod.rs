//! Nodes under operators and their machines: limits, signals, lost directories, lost majorities, connection strings.

use crate::nodes::{WatchedNode, cluster};
use crate::support::{Ran, kill_command, quorate, run, until};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// A connection, and whether it got a session.
fn log_in(address: &str) -> (TcpStream, bool) {
    let mut socket = TcpStream::connect(address).unwrap();
    let body = b"\0\x03\0\0user\0root\0database\0postgres\0\0";
    socket.write_all(&[&(body.len() as u32 + 4).to_be_bytes()[..], body].concat()).unwrap();
    let (mut answer, mut buffer) = (Vec::new(), [0; 1024]);
    while !answer.ends_with(b"Z\0\0\0\x05I") {
        match socket.read(&mut buffer).unwrap() {
            0 => {
                assert!(String::from_utf8_lossy(&answer).contains("53300"), "{answer:?}");
                return (socket, false);
            }
            count => answer.extend(&buffer[..count]),
        }
    }
    (socket, true)
}

#[test]
fn clients_leave_storage_its_files() {
    for (limit, all_fit) in [("-n 256", false), ("-Sn 256", true)] {
        let directory = tempfile::tempdir().unwrap();
        let mut command = Command::new("sh");
        command.args(["-c", &format!("ulimit {limit} && exec \"$0\" \"$@\""), env!("CARGO_BIN_EXE_quorate")]);
        let mut server = WatchedNode::spawn(command.stderr(Stdio::null()), directory.path(), &[]);
        let (address, _) = server.addresses();
        let mut clients: Vec<_> = (0..300).map(|_| log_in(&address)).collect();
        let admitted = clients.iter().filter(|(_, admitted)| *admitted).count();
        assert!(admitted > 50 && (admitted == 300) == all_fit, "{limit}: {admitted}");
        clients.remove(0);
        // The log needs a second file for it.
        let load = "CREATE TABLE t AS SELECT n, repeat('x', 1000000) AS b FROM generate_series(1, 40) n";
        let url = format!("postgres://{address}?sslmode=disable");
        until(|| run(["sql", &url, "-e", load]).code == 0);
        drop(clients);
        assert_eq!(server.terminate(), 0);
    }
}

#[test]
fn too_little_memory_is_refused_before_anything_is_written() {
    let directory = tempfile::tempdir().unwrap();
    let refused = run(["start", text(directory.path()), "--max-memory", "100MiB"]);
    assert!(refused.code == 2 && refused.err.contains("at least 128MiB"), "{}", refused.err);
    assert_eq!(directory.path().read_dir().unwrap().count(), 0);
}

#[test]
#[cfg(target_os = "linux")]
fn the_parts_of_memory_explain_the_resident_size() {
    let directory = tempfile::tempdir().unwrap();
    let mut server = WatchedNode::start(directory.path(), None);
    let url = format!("postgres://{}?sslmode=disable", server.addresses().0);
    let load = "CREATE TABLE t AS SELECT n, repeat('x', 1000) AS b FROM generate_series(1, 20000) n";
    assert_eq!(run(["sql", &url, "-e", load]).code, 0);
    let share = "SELECT CASE WHEN count(*) FILTER (WHERE part = 'allocator') = 1
        AND 5 * sum(bytes) FILTER (WHERE part = 'other') < sum(bytes) THEN 'explained' END AS verdict FROM quorate.memory";
    until(|| run(["sql", &url, "-e", share]).out.contains("explained"));
    assert_eq!(server.terminate(), 0);
}

#[test]
fn a_hangup_stops_no_node() {
    let directory = tempfile::tempdir().unwrap();
    let mut server = WatchedNode::start(directory.path(), None);
    server.token();
    assert!(kill_command().args(["-HUP", &server.child.id().to_string()]).status().unwrap().success());
    assert_eq!(run(["cluster", "status", text(directory.path())]).code, 0);
    assert_eq!(server.terminate(), 0);
}

#[test]
fn a_member_outlasts_names_that_cannot_be_looked_up() {
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("n1");
    let start = |flag, value| run(["start", text(&directory), flag, value]).code;
    assert_eq!(start("--advertise", "no such host"), 2, "a new node is told of its mistake");
    WatchedNode::start(&directory, None).token();

    let log = root.path().join("log");
    let flags = ["--advertise", "no such host", "--http-addr", "off"];
    let waiting = WatchedNode::telling(std::fs::File::create(&log).unwrap().into(), &directory, &flags);
    until(|| std::fs::read_to_string(&log).unwrap().contains("waits until its own name"));
    assert_eq!(waiting.terminate(), 0);

    // The unit starts a node again after this code.
    assert_eq!(start("--peer", "2=no such host:7433"), 3);
}

#[test]
#[ignore = "needs IPv6: .ci/run runs it"]
fn nodes_join_over_ipv6() {
    if !quorate_tests::has_prerequisite("IPv6", std::net::UdpSocket::bind("[::1]:0").is_ok()) {
        return;
    }
    let root = tempfile::tempdir().unwrap();
    let mut first = WatchedNode::with(&root.path().join("n1"), &["--advertise", "::1"]);
    let mut second = WatchedNode::with(&root.path().join("n2"), &["--advertise", "::1", "--join", &first.token()]);
    second.until("  data ");
    let set = run(["cluster", "settings", "--set", "retention=2h", text(&root.path().join("n2"))]);
    assert_eq!(set.code, 0, "{set:?}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_member_without_its_directory_founds_no_cluster() {
    let root = tempfile::tempdir().unwrap();
    let first = root.path().join("n1");
    let mut founder = WatchedNode::start(&first, None);
    let mut member = WatchedNode::start(&root.path().join("n2"), Some(&founder.token()));
    let (_, address) = member.addresses();
    until(|| run(["cluster", "status", text(&first)]).out.contains("2 of 2"));
    drop(member);

    let empty = root.path().join("not mounted");
    let start = |more: &[&str]| {
        let mut command = quorate();
        command.args(["start", text(&empty), "--sql-addr", "127.0.0.1:0", "--node-addr", &address]).args(more);
        command
    };
    let ran = Ran::from(start(&["--existing"]).output().unwrap());
    assert!(ran.code == 11 && !empty.exists(), "{ran:?}");
    for _ in 0..2 {
        let ran = Ran::from(start(&[]).output().unwrap());
        assert!(ran.code == 11 && ran.err.contains("expects a member of its own cluster"), "{ran:?}");
    }
    for flag in ["--new", "--existing"] {
        let mut server = WatchedNode::telling(Stdio::inherit(), &empty, &["--node-addr", &address, flag]);
        server.until("  data ");
        assert_eq!(server.terminate(), 0);
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_node_is_decommissioned_through_itself() {
    let root = tempfile::tempdir().unwrap();
    let (directories, mut servers) = cluster(root.path(), 4);
    let status = || run(["cluster", "status", text(&directories[0])]).out;
    until(|| status().starts_with("Healthy"));
    let ran = run(["cluster", "decommission", "2", text(&directories[1]), "--wait"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(status().starts_with("Healthy. 3 of 3"), "{}", status());
    assert!(servers[1].child.wait().unwrap().success());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn every_survivor_of_a_lost_majority_tells_the_facts() {
    let root = tempfile::tempdir().unwrap();
    let (directories, mut servers) = cluster(root.path(), 5);
    servers.drain(..3);
    for directory in &directories[3..] {
        let ran = run(["cluster", "status", text(directory)]);
        assert!(
            ran.code == 5 && ran.out.starts_with("Not available.") && ran.out.contains("from node 1 at"),
            "{ran:?}"
        );
    }
}

#[test]
fn connection_strings_are_obeyed() {
    let root = tempfile::tempdir().unwrap();
    let mut server = WatchedNode::start(&root.path().join("n1"), None);
    let (address, _) = server.addresses();
    let sql = |target: &str, variables: &[(&str, &str)], sql: &str| -> Ran {
        let mut command = quorate();
        command.args(["sql", target, "--format", "raw", "-e", sql]).envs(variables.iter().copied());
        command.current_dir(root.path()).stdin(Stdio::null()).output().unwrap().into()
    };
    let (url, pairs) = (format!("postgres://{address}"), format!("host={}", address.replace(':', " port=")));
    assert_eq!(sql(&pairs, &[], "CREATE ROLE ann LOGIN SUPERUSER PASSWORD 'secret'; ").code, 0);
    assert_eq!(sql(&pairs, &[], "CREATE DATABASE shop").code, 0);
    let who = "SELECT current_user, current_database()";
    assert_eq!(sql(&url, &[("PGUSER", "ann"), ("PGDATABASE", "shop")], who).out, "ann|shop\n");

    let read_only = format!("{pairs} options='-c default_transaction_read_only=on'");
    assert!(sql(&read_only, &[], "CREATE TABLE t (a int)").err.contains("25006"));
    for (more, code) in
        [("target_session_attrs=read-only", 0), ("target_session_attrs=read-write", 3), ("channel_binding=require", 3)]
    {
        assert_eq!(sql(&format!("{read_only} {more}"), &[], "SELECT 1").code, code, "{more}");
    }
    let ran = sql("postgres://ann:secret@127.0.0.1:port/", &[], "SELECT 1");
    assert!(ran.code == 2 && !ran.err.contains("secret"), "{ran:?}");
    assert_eq!(std::fs::read_dir(root.path()).unwrap().count(), 1, "no string became a directory");
    std::fs::create_dir(root.path().join("host=here")).unwrap();
    assert_eq!(sql("host=here", &[], "SELECT 1").code, 0);

    assert_eq!(run(["cluster", "settings", "--set", "require_password=on", &url]).code, 0);
    assert!(sql(&url, &[], who).err.contains("wants a password"));
    assert_eq!(
        sql(&format!("{pairs} user=ann password=secret channel_binding=require"), &[], who).out,
        "ann|postgres\n"
    );
    assert_eq!(server.terminate(), 0);
    let mut server = WatchedNode::with(&root.path().join("n1"), &["--trust-loopback"]);
    server.until("  data ");
    assert_eq!(sql("n1", &[], who).out, "root|postgres\n");
}
