//! Prepared transactions of several databases, and of sessions that are gone.

use super::{Lines, answer, connect, node, run_all};
use quorate::error::{Error, SqlState};
use quorate::session::Session;

async fn run(session: &mut Session, sql: &str) -> Result<String, Error> {
    let mut out = Lines::default();
    session.simple(sql, &mut out).await.map(|_| out.text)
}

#[tokio::test]
async fn a_database_finishes_its_own_and_those_of_databases_that_are_gone() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run(&mut session, "CREATE DATABASE other").await.unwrap();
    let mut other = connect(node.gateway(), "other").await.unwrap();
    run(&mut other, "CREATE TABLE t (id int PRIMARY KEY)").await.unwrap();
    for (id, gid) in [(1, "a"), (2, "b")] {
        let prepare = format!("BEGIN; INSERT INTO t VALUES ({id}); PREPARE TRANSACTION '{gid}'");
        run(&mut other, &prepare).await.unwrap();
    }
    let error = run(&mut session, "COMMIT PREPARED 'a'").await.unwrap_err();
    assert!(error.is(SqlState::FEATURE_NOT_SUPPORTED), "{error:?}");
    assert_eq!(error.message(), "prepared transaction belongs to another database");
    run(&mut other, "COMMIT PREPARED 'a'").await.unwrap();
    drop(other);
    run(&mut session, "DROP DATABASE other").await.unwrap();
    assert_eq!(run(&mut session, "ROLLBACK PREPARED 'b'").await.unwrap(), "ROLLBACK PREPARED\n");
    session.end().await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn skip_locked_passes_over_a_large_prepared_transaction() {
    let node = node().await;
    let mut reader = connect(node.gateway(), "postgres").await.unwrap();
    let mut writer = connect(node.gateway(), "postgres").await.unwrap();
    let setup = [
        "create table v (id int primary key, a int, x text)",
        "insert into v select g, 0, repeat('x', 1000) from generate_series(1, 3000) g",
        "begin; select a from v where id = 500",
    ];
    run_all(&mut reader, &setup).await;
    run_all(&mut writer, &["begin; update v set a = 1 where id between 2 and 2998; prepare transaction 'y'"]).await;
    for (clause, ids) in
        [("order by id limit 2", "{1,2999}"), ("order by id desc limit 3", "{3000,2999,1}"), ("", "{1,2999,3000}")]
    {
        let sql = format!("select array_agg(id) from (select id from v {clause} for update skip locked) s");
        let told = answer(&mut reader, &sql).await;
        assert!(told.contains(ids), "{sql}: {told}");
    }
    node.shutdown().await.unwrap();
}
