//! A table file of one server of three is damaged: it is found, nothing wrong is read, and its replicas are replaced.

use crate::nodes::restartable::{Cluster, LOOPBACK, Server, postgres, three};
use quorate_bench::target::Target;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const ROWS: &str = "SELECT count(*) FROM t WHERE data = md5(id::text) || md5((-id)::text)";
const DAMAGED: &str = "SELECT count(*) FROM quorate.scrubs WHERE damaged_files <> '{}' OR damaged_ranges <> '{}'";

async fn number(server: &Server, sql: &str) -> i64 {
    let mut connection = postgres(vec![server.url()]).connect(0).await.unwrap();
    connection.query(sql).await.unwrap_or_else(|error| panic!("{sql}: {error}\n{}", server.log()))[0][0].int()
}

/// Waits until `sql` gives `wanted`; all rows must be read right meanwhile.
async fn until(server: &Server, sql: &str, wanted: i64) {
    for _ in 0..300 {
        assert_eq!(number(server, ROWS).await, 4000);
        if number(server, sql).await == wanted {
            return;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    panic!("{sql} does not give {wanted}:\n{}", server.log());
}

fn status(server: &Server) -> String {
    let ran = Command::new(&server.binary).args(["cluster", "status", &server.url()]).output().unwrap();
    String::from_utf8(ran.stdout).unwrap()
}

fn largest_table(server: &Server) -> PathBuf {
    let files = std::fs::read_dir(server.directory.join("state")).unwrap().map(|file| file.unwrap().path());
    let tables = files.filter(|file| file.extension().is_some_and(|extension| extension == "table"));
    tables.max_by_key(|table| table.metadata().map_or(0, |about| about.len())).unwrap()
}

/// Flips a byte in the middle of a file. Returns `false` if the file is gone.
fn flip(file: &Path) -> bool {
    let Ok(open) = std::fs::File::options().read(true).write(true).open(file) else { return false };
    let (middle, mut byte) = (open.metadata().unwrap().len() / 2, [0]);
    open.read_exact_at(&mut byte, middle).unwrap();
    open.write_all_at(&[!byte[0]], middle).unwrap();
    true
}

/// Damages the largest table of the third server, and returns it once a scrub has found it.
///
/// The server has only just joined. So a compaction or another snapshot may replace the table first, and then its successor is damaged;
/// or the table may come into use only after a scrub has begun, and then the next one finds it.
async fn damage_found_by_scrub(cluster: &Cluster) -> PathBuf {
    let (server, mut damaged) = (&cluster.servers[2], None::<PathBuf>);
    for _ in 0..60 {
        damaged =
            damaged.filter(|file| file.exists()).or_else(|| Some(largest_table(server)).filter(|file| flip(file)));
        assert_eq!(number(&cluster.servers[0], "SELECT quorate.scrub()").await, 2);
        until(server, "SELECT count(*) FROM quorate.scrubs WHERE left_bytes > 0", 0).await;
        if number(server, "SELECT count(*) FROM quorate.scrubs WHERE damaged_ranges <> '{}'").await == 1 {
            return damaged.unwrap();
        }
    }
    panic!("no scrub finds the damage in {damaged:?}:\n{}", server.log());
}

/// Waits until the third server has new replicas, and compares them with the others.
async fn repaired(cluster: &Cluster) {
    let server = &cluster.servers[2];
    until(server, "SELECT count(*) FROM quorate.events WHERE message LIKE '%no longer in use'", 1).await;
    until(server, DAMAGED, 0).await;
    until(server, "SELECT count(*) FROM quorate.ranges WHERE replicas <> '{1,2,3}'", 0).await;
    let findings = cluster.target().connect(0).await.unwrap().query("CHECK CLUSTER").await.unwrap();
    assert!(findings.iter().all(|row| row[2].text() == "ok"), "{findings:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_flipped_block_and_a_missing_file_are_repaired() {
    let root = tempfile::tempdir().unwrap();
    let mut servers = three(root.path(), [LOOPBACK; 3]);
    servers[0].start(None);
    servers[0].answers().await;
    let mut connection = postgres(vec![servers[0].url()]).connect(0).await.unwrap();
    connection.batch("CREATE TABLE t (id int PRIMARY KEY, data text)").await.unwrap();
    let fill = "INSERT INTO t SELECT n, md5(n::text) || md5((-n)::text) FROM generate_series(1, 4000) AS n";
    connection.batch(fill).await.unwrap();
    // The others get the rows in a snapshot, which goes into tables at once.
    let mut cluster = Cluster::join(servers).await;
    cluster.servers[1].kill();

    let file = damage_found_by_scrub(&cluster).await;
    // Without the second server, the damaged replica is needed for this.
    let mut connection = postgres(vec![cluster.servers[2].url()]).connect(0).await.unwrap();
    connection.batch("UPDATE t SET data = lower(data)").await.unwrap();
    let told = status(&cluster.servers[0]);
    assert!(told.contains("Damaged files on node 3") && file.exists(), "{told}");
    assert!(cluster.servers[2].log().contains("a table file is damaged"));
    cluster.servers[1].start(None);
    repaired(&cluster).await;

    cluster.servers[2].kill();
    std::fs::remove_file(largest_table(&cluster.servers[2])).unwrap();
    cluster.servers[2].start(None);
    cluster.servers[2].answers().await;
    repaired(&cluster).await;
    cluster.servers[0].kill();
    assert_eq!(number(&cluster.servers[2], ROWS).await, 4000);
}
