//! A server that is killed in the middle of a spill leaves no file, and starts again with its rows.

use crate::nodes::restartable::{LOOPBACK, Server, postgres};
use quorate_bench::target::Target;
use std::path::Path;
use std::time::Duration;

const ENDLESS: &str = "SELECT a, repeat('x', 999) FROM generate_series(1, 1e12::int8) a ORDER BY -a";

fn files_in(directory: &Path) -> usize {
    std::fs::read_dir(directory).map_or(0, Iterator::count)
}

/// The bytes of the files of `scratch` that a process holds open, with or without a name.
fn spilled_bytes(pid: u32, scratch: &Path) -> u64 {
    let open = std::fs::read_dir(format!("/proc/{pid}/fd")).unwrap().flatten().map(|entry| entry.path());
    let spills = open.filter(|link| std::fs::read_link(link).is_ok_and(|file| file.starts_with(scratch)));
    spills.filter_map(|link| std::fs::metadata(link).ok()).map(|file| file.len()).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_is_killed_while_it_spills_leaves_no_file() {
    let root = tempfile::tempdir().unwrap();
    let mut server = Server::new(root.path().canonicalize().unwrap().join("node"), LOOPBACK);
    let (scratch, target) = (server.directory.join("scratch"), postgres(vec![server.url()]));
    server.start(None);
    server.answers().await;
    let mut connection = target.connect(0).await.unwrap();
    connection.batch("CREATE TABLE kept AS SELECT 7 AS n; SET operator_memory = '256kB'").await.unwrap();
    let sort = tokio::spawn(async move { connection.batch(ENDLESS).await.is_ok() });
    while spilled_bytes(server.pid(), &scratch) < 1 << 20 {
        assert!(!sort.is_finished(), "the sort has ended:\n{}", server.log());
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    server.kill();
    assert!(!sort.await.unwrap());

    // A kill between the making of a file and the removal of its name leaves that file, but empty.
    assert!(std::fs::read_dir(&scratch).unwrap().all(|file| file.unwrap().metadata().unwrap().len() == 0));
    std::fs::write(scratch.join("0.spool"), "").unwrap();
    server.start(None);
    server.answers().await;
    assert_eq!((files_in(&scratch), spilled_bytes(server.pid(), &scratch)), (0, 0));
    let mut connection = target.connect(0).await.unwrap();
    connection.batch("SET operator_memory = '256kB'").await.unwrap();
    let sorted = "SELECT max(n) FROM (SELECT n, repeat('x', a) FROM kept, generate_series(1, 2000) a ORDER BY 2) s";
    assert_eq!(connection.query(sorted).await.unwrap()[0][0].int(), 7);
}
