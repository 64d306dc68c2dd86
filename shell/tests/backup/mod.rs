//! `quorate backup` and `restore` as an operator types them.

mod s3;

use crate::nodes::WatchedNode;
use crate::support::{Ran, quorate, run};
use std::path::Path;

/// Runs a command line without quotes in a folder; it must succeed.
fn typed(folder: &Path, line: &str) -> Ran {
    let ran: Ran = quorate().current_dir(folder).args(line.split_whitespace()).output().unwrap().into();
    assert_eq!(ran.code, 0, "{line}: {ran:?}");
    ran
}

fn sql(directory: &Path, sql: &str) -> String {
    let ran = run(["sql", directory.to_str().unwrap(), "-q", "--format", "raw", "-e", sql]);
    assert_eq!(ran.code, 0, "{sql}: {ran:?}");
    ran.out
}

#[test]
fn the_commands_of_the_manual_work_in_their_order() {
    let (root, service) = (tempfile::tempdir().unwrap(), s3::Service::start(|_| None));
    let program = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().unwrap();
    let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap());
    let lines = include_str!("../../../docs/backup.md").lines().filter_map(|line| line.strip_prefix("    "));
    let lines: Vec<&str> = lines.filter(|line| line.starts_with("quorate") || line.starts_with("echo")).collect();
    for remote in ["--region", "--endpoint", "--instance-credentials", "postgres://"] {
        assert!(
            !lines.iter().any(|line| line.contains(remote)),
            "an example with {remote} may contact another machine"
        );
    }
    assert!(lines.len() > 10);
    for line in lines {
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", line]).current_dir(root.path()).env_clear().env("PATH", &path).envs(service.variables());
        let ran: Ran = shell.output().unwrap().into();
        assert_eq!(ran.code, 0, "{line}: {ran:?}");
    }
}

#[test]
fn the_command_writes_the_directory_and_a_new_one_keeps_the_settings() {
    let root = tempfile::tempdir().unwrap();
    let mut server = WatchedNode::with(&root.path().join("n1"), &["--retention", "2h"]);
    server.token();
    typed(root.path(), "cluster settings --set hold_limit=2d n1");
    sql(&root.path().join("n1"), "CREATE TABLE t AS SELECT 1 AS a");
    // Each process sees its own folder under this name.
    let saved = if cfg!(target_os = "linux") { "/proc/self/cwd/saved" } else { "saved" };
    typed(root.path(), &format!("backup n1 {saved}"));
    let told = typed(root.path(), "restore saved copy").err;
    assert!(told.starts_with("Restored 1 table"), "{told}");
    let settings = "SELECT value FROM quorate.cluster_settings WHERE name IN ('retention', 'hold_limit') ORDER BY name";
    assert_eq!(sql(&root.path().join("copy"), settings), "2d\n2h\n");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_recovery_that_may_lose_commits_gives_cursors_up_and_begins_new_backups() {
    let root = tempfile::tempdir().unwrap();
    let (directories, servers) = crate::nodes::cluster(root.path(), 3);
    crate::support::until(|| typed(root.path(), "cluster status n1").out.contains("Every range has 3 replicas"));
    sql(&directories[0], "CREATE TABLE t AS SELECT 1 AS a");
    typed(root.path(), "changes n1 --create-cursor search");
    sql(&directories[0], "SELECT pg_create_logical_replication_slot('out', 'pgoutput')");
    sql(&directories[0], "CREATE SUBSCRIPTION feed CONNECTION 'host=127.0.0.1' PUBLICATION p WITH (connect = false)");
    typed(root.path(), "backup n1 saved");
    // The last commits must have reached the survivor.
    typed(root.path(), "check n1");
    drop(servers);
    typed(root.path(), "cluster recover n1 --accept-data-loss");
    let mut server = WatchedNode::start(&directories[0], None);
    server.until("  data ");
    let status = typed(root.path(), "cluster status n1").out;
    for warning in ["cursor \"search\" has lost", "slot \"out\" has lost", "subscription \"feed\" has stopped"] {
        assert!(status.contains(warning), "{status}");
    }
    // `quorate migrate` knows such a subscription by these words, and does not enable it.
    assert!(sql(&directories[0], "SELECT error FROM quorate.subscriptions").starts_with("the cluster was recovered"));
    let read = run(["changes", directories[0].to_str().unwrap(), "--cursor", "search", "--once"]);
    assert!(read.code != 0 && read.err.contains("no longer kept"), "{read:?}");
    assert!(typed(root.path(), "backup n1 saved").err.contains("Full backup"));
    typed(root.path(), "restore saved copy");
}
