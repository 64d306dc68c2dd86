//! The ranges of a dropped table are merged away on three real processes. The time is printed; `tests/merges.sh` measures it for a
//! table that has to be freed first.

use crate::nodes::restartable::{Cluster, LOOPBACK};
use quorate_bench::target::{Connection, Target};
use std::time::{Duration, Instant};

const SPLITS: i64 = 99;

async fn count(connection: &mut dyn Connection, table: &str) -> i64 {
    connection.query(&format!("SELECT count(*) FROM {table}")).await.unwrap()[0][0].int()
}

async fn until_ranges(connection: &mut dyn Connection, ranges: i64) {
    for _ in 0..1200 {
        if count(connection, "quorate.ranges").await == ranges {
            return;
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
    panic!("not {ranges} ranges: {:?}", connection.query("SHOW RANGES").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn the_ranges_of_a_dropped_table_go_and_pinned_ones_stay() {
    let mut cluster = Cluster::start([LOOPBACK; 3]).await;
    let mut connection = cluster.target().connect(0).await.unwrap();
    let keys = (1..=SPLITS).map(|key| format!("({})", key * 10)).collect::<Vec<_>>().join(", ");
    for sql in [
        "CREATE TABLE dropped (id int PRIMARY KEY)",
        "CREATE TABLE kept (id int PRIMARY KEY)",
        "INSERT INTO dropped SELECT generate_series(1, 1000)",
        "INSERT INTO kept SELECT generate_series(1, 30)",
        &format!("ALTER TABLE dropped SPLIT AT VALUES {keys}"),
        "ALTER TABLE kept SPLIT AT VALUES (10), (20)",
        "DROP TABLE dropped",
    ] {
        connection.batch(sql).await.unwrap();
    }
    assert_eq!(count(connection.as_mut(), "quorate.ranges").await, 4 + SPLITS + 2);

    let began = Instant::now();
    connection.query("SELECT quorate.set_cluster_setting('merge_after', '1s')").await.unwrap();
    until_ranges(connection.as_mut(), 4 + 2).await;
    println!("{SPLITS} ranges of a dropped table were gone after {:.1} s", began.elapsed().as_secs_f64());

    connection.batch("ALTER TABLE kept UNSPLIT AT VALUES (20)").await.unwrap();
    until_ranges(connection.as_mut(), 4 + 1).await;
    cluster.servers.iter_mut().for_each(|server| server.kill());
    cluster.servers.iter_mut().for_each(|server| server.start(None));
    cluster.servers[1].answers().await;
    let mut connection = cluster.target().connect(1).await.unwrap();
    // Within the retention the rows of the dropped table were merged along.
    connection.batch("UNDROP TABLE dropped").await.unwrap();
    for (table, rows) in [("dropped", 1000), ("kept", 30), ("quorate.ranges", 4 + 1)] {
        assert_eq!(count(connection.as_mut(), table).await, rows, "{table}");
    }
}
