//! `quorate start`, `cluster` and `demo` as processes.

use crate::nodes::WatchedNode;
use crate::support::{pipe, run};

#[test]
fn a_second_node_joins_with_the_printed_line() {
    let directory = tempfile::tempdir().unwrap();
    let (first_dir, second_dir) = (directory.path().join("n1"), directory.path().join("n2"));
    let mut first = WatchedNode::start(&first_dir, None);
    let token = first.token();
    assert!(first.said[0].contains("new cluster"), "{:?}", first.said);
    let mut second = WatchedNode::start(&second_dir, Some(&token));
    second.until("joined");
    second.until("data ");

    let target = first_dir.to_str().unwrap();
    let nodes = run(["cluster", "nodes", target, "--format", "json"]);
    let nodes: serde_json::Value = serde_json::from_str(&nodes.out).unwrap();
    assert_eq!((&nodes["schema"], nodes["nodes"].as_array().unwrap().len()), (&1.into(), 2));

    let rows = run(["sql", second_dir.to_str().unwrap(), "--format", "csv", "-e", "select 1 as a"]);
    assert_eq!((rows.code, rows.out.as_str()), (0, "a\n1\n"), "{}", rows.err);
    assert_eq!(second.terminate(), 0);

    let used = directory.path().join("used");
    assert_eq!(run(["sql", used.to_str().unwrap(), "-e", "create table t (a int)"]).code, 0);
    let token = run(["cluster", "token", "create", target]).out;
    let token = token.split_whitespace().find(|word| word.starts_with("qj1-")).unwrap();
    let addresses = ["--sql-addr", "127.0.0.1:0", "--node-addr", "127.0.0.1:7439"];
    let refused = run([&["start", used.to_str().unwrap(), "--join", token][..], &addresses].concat());
    assert!(refused.code != 0 && refused.err.contains("belongs to another cluster"), "{refused:?}");
    drop(first);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_node_that_the_others_cannot_reach_does_not_join() {
    let directory = tempfile::tempdir().unwrap();
    let mut first = WatchedNode::with(&directory.path().join("n1"), &["--advertise", "192.0.2.7"]);
    let token = first.token();
    let second = directory.path().join("n2");
    let addresses = ["--sql-addr", "127.0.0.1:0", "--node-addr", "127.0.0.1:0"];
    let ran = run([&["start", second.to_str().unwrap(), "--join", &token][..], &addresses].concat());
    assert!(ran.code != 0 && ran.err.contains("--advertise HOST"), "{ran:?}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_node_whose_log_cannot_be_written_serves_and_drains() {
    let directory = tempfile::tempdir().unwrap();
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut server = WatchedNode::telling(full.into(), directory.path(), &[]);
    server.token();
    let target = directory.path().to_str().unwrap();
    assert_eq!(run(["sql", target, "-e", "create table t (a int)"]).code, 0);
    assert_eq!(server.terminate(), 0);
}

#[test]
fn tokens_are_made_listed_and_revoked() {
    let directory = tempfile::tempdir().unwrap();
    let mut server = WatchedNode::start(directory.path(), None);
    server.token();
    let target = directory.path().to_str().unwrap();
    let made = run(["cluster", "token", "create", target]);
    assert!(made.code == 0 && made.out.starts_with("qj1-"), "{made:?}");
    let list = run(["cluster", "token", "list", target, "--format", "json"]);
    let list: serde_json::Value = serde_json::from_str(&list.out).unwrap();
    let tokens = list["tokens"].as_array().unwrap();
    assert_eq!(tokens.len(), 2);
    let id = tokens[0]["id"].as_str().unwrap();
    assert_eq!(run(["cluster", "token", "revoke", id, target]).code, 0);
    assert_eq!(run(["cluster", "token", "revoke", "nope", target]).code, 1);
    assert_eq!(server.terminate(), 0);
}

#[test]
fn only_the_start_that_founds_a_cluster_prints_a_token() {
    let directory = tempfile::tempdir().unwrap();
    let target = directory.path().to_str().unwrap();
    let mut server = WatchedNode::start(directory.path(), None);
    server.token();
    assert_eq!(run(["sql", target, "-e", "select quorate.revoke_join_token(id) from quorate.join_tokens"]).code, 0);
    assert_eq!(server.terminate(), 0);

    let mut server = WatchedNode::start(directory.path(), None);
    let advice = server.until("add a node");
    assert_eq!(advice, format!("  to add a node, get a token: quorate cluster token create {target}\n"));
    let valid = "select count(*) from quorate.join_tokens where state = 'valid'";
    assert_eq!(run(["sql", target, "--format", "raw", "-e", valid]).out, "0\n");
    assert_eq!(server.terminate(), 0);
}

#[test]
fn a_taken_port_is_told_before_anything_is_written() {
    let directory = tempfile::tempdir().unwrap();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let path = directory.path().join("n1");
    let ran = run(["start", path.to_str().unwrap(), "--sql-addr", &address, "--node-addr", "127.0.0.1:0"]);
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains("the port is taken") && ran.err.contains("--sql-addr 127.0.0.1:0"), "{}", ran.err);
    assert!(!path.exists());
}

#[test]
fn a_missing_certificate_is_told_before_anything_is_written() {
    let directory = tempfile::tempdir().unwrap();
    let [path, missing] = ["n1", "missing.pem"].map(|name| directory.path().join(name));
    let (dir, file) = (path.to_str().unwrap(), missing.to_str().unwrap());
    let flags = ["--sql-addr", "127.0.0.1:0", "--node-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0"];
    let ran = run(["start", dir, "--sql-cert", file, "--sql-key", file].iter().chain(&flags));
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains(&format!("cannot read {file}")), "{}", ran.err);
    assert!(!path.exists());
}

#[test]
fn a_damaged_token_is_2_and_a_silent_directory_3() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().to_str().unwrap();
    let flags = ["--sql-addr", "127.0.0.1:0", "--node-addr", "127.0.0.1:0"];
    let ran = run(["start", path, "--join", "qj1-127.0.0.1:1-abc"].iter().chain(&flags));
    assert_eq!(ran.code, 2, "{}", ran.err);
    let ran = run(["cluster", "status", path]);
    assert_eq!(ran.code, 3);
    assert!(ran.err.contains("no node is running"), "{}", ran.err);
}

#[test]
fn the_demo_survives_a_killed_node() {
    let script = "create table t (a int primary key);\ninsert into t values (1), (2);\n\\demo kill 9\n";
    let ran = pipe(["demo", "-q"], script);
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains("\"9\" is no node: there are 1 to 3"), "{}", ran.err);
    let ran = run(["demo", "-q", "--no-shell", "--format", "csv", "-e", "select count(*) as nodes from quorate.nodes"]);
    assert_eq!((ran.code, ran.out.as_str()), (0, "nodes\n3\n"), "{}", ran.err);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_demo_reports_a_cut_link_and_serves_beside_it() {
    let script = "\\demo cut 1 2\n\\demo slow 3\n\\demo ls\n\\demo heal\n\\demo cut 2 3\n\
        do $$ begin for i in 1..600 loop exit when exists (table quorate.warnings); perform pg_sleep(0.1); end loop; end $$;\n\
        select kind from quorate.warnings;\nselect count(*) from quorate.nodes where status = 'live';\n\\demo cut 1 1\n";
    let ran = pipe(["demo", "--format", "raw"], script);
    assert!(["cut from 1\n", "slow disk\n", "\nlink\n3\n"].iter().all(|part| ran.out.contains(part)), "{ran:?}");
    assert!(ran.err.contains("a link has two different nodes"), "{ran:?}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_shell_of_the_demo_outlives_its_node_but_its_transaction_does_not() {
    let directory = tempfile::tempdir().unwrap();
    let script = "create table t as select 41 as a;\n\\demo kill 1\ntable t;\n\\demo start 1\n\\c\n\
                  begin;\n\\demo kill 1\n\\demo start 1\ndelete from t;\n";
    let ran = pipe(["demo", "--format", "raw", "--dir", directory.path().to_str().unwrap()], script);
    assert!(ran.out.contains("\n41\n") && ran.out.matches("node 1 is back").count() == 2, "{ran:?}");
    assert!(ran.err.contains("<stdin>:9: ERROR:  08006: the node of this session has gone"), "{ran:?}");
}

#[test]
fn copy_and_dumps_work_over_the_wire() {
    let directory = tempfile::tempdir().unwrap();
    let mut server = WatchedNode::start(directory.path(), None);
    server.token();
    let target = directory.path().to_str().unwrap();
    let create = "SET client_encoding = 'LATIN1'; CREATE TABLE t (a int, b text DEFAULT 'é')";
    let refused = pipe(["sql", target, "-e", create, "-e", "COPY t (a) FROM STDIN"], "1\nx\n");
    assert!(refused.err.ends_with("CONTEXT:  COPY t, line 2, column a: \"x\"\n"), "{refused:?}");
    let dumped = pipe(["sql", target, "-e", "COPY t (a) FROM STDIN", "-e", ".dump"], "2\n");
    assert!(dumped.out.ends_with("COPY t FROM stdin;\n2\té\n\\.\nCOMMIT;\n"), "{dumped:?}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_demo_spreads_over_three_regions() {
    let ran = pipe(["demo", "-q", "--regions", "--format", "csv"], "SELECT locality FROM quorate.nodes ORDER BY 1;\n");
    assert_eq!(ran.out, "locality\nregion=eu-west\nregion=us-east\nregion=us-west\n", "{}", ran.err);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_benchmark_of_distance_reports_its_cases() {
    let ran = run(["bench", "distance", "-q", "--round-trip", "10ms", "--only", "transfer"]);
    assert!(ran.out.lines().nth(1).is_some_and(|line| line.starts_with("transfer between")), "{}", ran.err);
    assert!(run(["bench", "distance", "--only", "nothing"]).err.contains("The cases are: point read;"));
}
