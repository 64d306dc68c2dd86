//! Rows fill a small disk (tmpfs): writes are refused, the database opens even with no byte left, and freed space is
//! used again.

use super::disk::{Mount, fill};
use crate::nodes::restartable::{LOOPBACK, Server, postgres};
use crate::support::run;
use quorate_bench::target::{Connection, Target};
use std::path::Path;
use std::time::Duration;

const DISK_FULL: &str = "53100";
const CREATE: &str = "CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, line bytea)";
/// 200 kB that do not compress.
const INSERT: &str = "INSERT INTO t (line) SELECT decode(string_agg(md5(random()::text), ''), 'hex')
    FROM generate_series(0, 12499) g GROUP BY g / 250";

async fn connect(server: &Server) -> Box<dyn Connection> {
    server.answers().await;
    postgres(vec![server.url()]).connect(0).await.unwrap()
}

/// Returns the number of rows that have fitted.
async fn insert_until_refused(connection: &mut dyn Connection, server: &Server) -> i64 {
    let mut rows = 0;
    loop {
        match connection.batch(INSERT).await {
            Ok(()) => rows += 50,
            Err(error) => {
                assert!(error.sqlstate == DISK_FULL, "{error}\n{}", server.log());
                return rows;
            }
        }
    }
}

#[tokio::test]
#[ignore = "needs root: .ci/run runs it"]
async fn a_server_refuses_rows_starts_without_a_free_byte_and_resumes_after_a_drop() {
    let root = tempfile::tempdir().unwrap();
    let Some(mount) = Mount::tmpfs(root.path().join("disk"), "96m") else { return };
    // Another file shortens the test.
    std::fs::write(mount.at.join("other"), vec![0; 72 << 20]).unwrap();
    let mut server = Server::new(mount.at.join("n1"), LOOPBACK);
    server.start(None);
    let mut connection = connect(&server).await;
    connection.batch(CREATE).await.unwrap();
    connection.batch("CREATE TABLE kept (id int)").await.unwrap();
    let rows = insert_until_refused(connection.as_mut(), &server).await;
    assert!(rows >= 1_000, "only {rows} rows have fitted");

    server.signal("TERM");
    assert!(server.ends().await.success(), "{}", server.log());
    fill(&mount.at.join("filler"));
    server.start(None);
    let mut connection = connect(&server).await;
    assert_eq!(connection.query("SELECT count(*) FROM t").await.unwrap()[0][0].int(), rows);
    // The start may have freed some files of the log.
    insert_until_refused(connection.as_mut(), &server).await;

    connection.batch("DROP TABLE t").await.unwrap();
    connection.batch("SELECT quorate.set_cluster_setting('retention', '20s')").await.unwrap();
    for _ in 0..120 {
        if connection.batch("INSERT INTO kept VALUES (1)").await.is_ok() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    panic!("writes have not resumed:\n{}", server.log());
}

#[test]
#[ignore = "needs root: .ci/run runs it"]
fn the_shell_refuses_rows_and_opens_without_a_free_byte() {
    let root = tempfile::tempdir().unwrap();
    let Some(mount) = Mount::tmpfs(root.path().join("disk"), "24m") else { return };
    let directory = mount.at.join("db");
    let shell = |sql: &str| run([Path::new("sql"), &directory, Path::new("-c"), Path::new(sql)]);
    assert_eq!(shell(CREATE).code, 0);
    assert_eq!(shell(INSERT).code, 0);

    fill(&mount.at.join("filler"));
    let refused = shell(INSERT);
    assert_eq!(refused.code, 10);
    assert!(refused.err.contains("The disk of node 1 is full"), "{}", refused.err);
    assert!(shell("SELECT count(*) FROM t").out.contains("50"));
    assert_eq!(shell("DROP TABLE t").code, 0);
}
