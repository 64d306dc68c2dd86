//! Tables are analyzed in the background, beside a writer that notices nothing.

use super::{answer, connect, node, run_all};
use quorate::session::{Session, StartupParams};
use std::time::Duration;

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_changed_table_is_analyzed_and_its_plans_are_made_anew() {
    let node = node().await;
    let mut reader = connect(node.gateway(), "postgres").await.unwrap();
    let mut writer = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut reader, &["create table t (id int primary key, kind int, note text)", "create index on t (kind)"])
        .await;
    let explain = "explain select note from t where kind = 0";
    assert!(answer(&mut reader, explain).await.contains("Index Scan"));
    run_all(&mut reader, &["insert into t select i, i / 600 from generate_series(1, 600) i"]).await;
    run_all(&mut writer, &["begin", "update t set note = 'a' where id = 1", "insert into t values (601, 0)"]).await;

    let analyzed = "select reltuples from pg_class where relname = 't'";
    for _ in 0..600 {
        if !answer(&mut reader, analyzed).await.contains("-1") {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(answer(&mut reader, analyzed).await, "reltuples\n600\nSELECT 1\n");
    assert!(answer(&mut reader, explain).await.contains("Seq Scan"));
    run_all(&mut writer, &["update t set note = 'b' where id = 2", "commit"]).await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn statistics_of_uncommitted_rows_are_shown_to_their_session_alone() {
    let node = node().await;
    let [mut own, mut other] = [(); 2].map(|()| Session::new(node.gateway(), StartupParams::default()));
    own.start().await.unwrap();
    other.start().await.unwrap();
    run_all(&mut own, &["create table t (a int)", "begin", "insert into t values (7), (7)", "analyze t"]).await;
    let values = "select most_common_vals from pg_stats where tablename = 't'";
    assert!(answer(&mut own, values).await.contains("{7}"));
    assert!(answer(&mut other, values).await.ends_with("SELECT 0\n"));
    run_all(&mut own, &["commit"]).await;
    assert!(answer(&mut other, values).await.contains("{7}"));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn analyses_that_overlap_count_a_load_once() {
    let node = node().await;
    let mut first = connect(node.gateway(), "postgres").await.unwrap();
    let mut second = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut first, &["create table t (id int primary key)", "insert into t select generate_series(1, 400)"]).await;
    tokio::join!(run_all(&mut first, &["analyze t"]), run_all(&mut second, &["analyze t"]));
    assert!(answer(&mut first, "explain table t").await.contains("rows=400"));
    run_all(&mut first, &["insert into t select generate_series(401, 450)"]).await;
    let counts = "select n_live_tup, n_mod_since_analyze from pg_stat_user_tables";
    assert_eq!(answer(&mut first, counts).await, "n_live_tup | n_mod_since_analyze\n450 | 50\nSELECT 1\n");
    node.shutdown().await.unwrap();
}
