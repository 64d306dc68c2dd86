//! A table file of one server of three is damaged: it is found, nothing wrong is read, and its replicas are replaced.

use super::servers::{Cluster, LOOPBACK, Server, postgres, three};
use quorate_bench::target::Target;
use std::path::PathBuf;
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
async fn a_flipped_block_and_a_missing_file_are_repaired() {
    let root = tempfile::tempdir().unwrap();
    let mut servers = three(root.path(), [LOOPBACK; 3]);
    servers[0].start(None);
    servers[0].answers().await;
    let mut connection = postgres(vec![servers[0].url()]).connect(0).await.unwrap();
    connection.batch("CREATE TABLE t (id int PRIMARY KEY, data text)").await.unwrap();
    let fill = "INSERT INTO t SELECT n, md5(n::text) || md5((-n)::text) FROM generate_series(1, 4000) AS n";
    connection.batch(fill).await.unwrap();
    // The others get the rows in an image, which goes into tables at once.
    let mut cluster = Cluster::join(servers).await;
    cluster.servers[1].kill();

    let file = largest_table(&cluster.servers[2]);
    let sound = std::fs::read(&file).unwrap();
    let (middle, open) = (sound.len() / 2, std::fs::File::options().write(true).open(&file).unwrap());
    std::os::unix::fs::FileExt::write_all_at(&open, &[!sound[middle]], middle as u64).unwrap();
    assert_eq!(number(&cluster.servers[0], "SELECT quorate.scrub()").await, 2);
    until(&cluster.servers[2], "SELECT count(*) FROM quorate.scrubs WHERE damaged_ranges <> '{}'", 1).await;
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
