//! Statements that take too long: each ends in time, and lets others run until then, whatever it does.

use super::{Lines, connect, node};
use quorate::error::{Error, SqlState};
use quorate::session::{ExecuteMode, Fetch, Session};
use std::time::Duration;

/// Fetches a practically endless result, batch by batch, until an error ends it.
async fn endless(session: &mut Session) -> Error {
    let prepared = session.prepare("SELECT * FROM generate_series(1, 1000000000)", &[]).await.unwrap();
    let mut execution = session.execute(&prepared, Vec::new(), ExecuteMode::Autocommit).await.unwrap();
    loop {
        match session.fetch(&mut execution, 0).await {
            Ok(Fetch { done, .. }) => assert!(!done),
            Err(error) => return error,
        }
    }
}

#[tokio::test]
async fn a_timeout_covers_all_rows_of_a_statement() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let set = session.prepare("SET statement_timeout = 50", &[]).await.unwrap();
    session.execute(&set, Vec::new(), ExecuteMode::Autocommit).await.unwrap();
    let error = endless(&mut session).await;
    assert!(error.is(SqlState::QUERY_CANCELED), "{error:?}");
    assert_eq!(error.message(), "canceling statement due to statement timeout");
    node.shutdown().await.unwrap();
}

/// Statements that would run for minutes or for ever. `n` has 3000 rows.
const LONG: &[&str] = &[
    "select count(*) from generate_series(1, 1000000000000)",
    "select count(*) from n a, n b, n c",
    "select count(*) from n a join n b on a.x < b.x join n c on a.x + b.x = -c.x",
    "select count(*) from n a left join n b on a.x <> b.x left join n c on a.x <> c.x",
    "select count(*) from n a join n b using (y) join n c using (y)",
    "select (select count(*) from n b, n c where b.x > a.x) from n a",
    "select x from n where exists (select from n b, n c where b.x + c.x = -n.x)",
    "select count(*) from n a, lateral (select * from n b, n c where b.x + c.x > a.x) d",
    "select a from generate_series(1, 30000000) a order by -a",
    "select array_agg(a order by -a) from generate_series(1, 30000000) a",
    "select distinct a from generate_series(1, 30000000) a",
    "select a, count(*) from generate_series(1, 30000000) a group by a",
    "select a from generate_series(1, 30000000) a except select 1",
    "select string_agg(a::text, ',') from generate_series(1, 30000000) a",
    "select generate_series(1, 1000000000000)",
    "select count(*) from generate_series(1, 1000000000) a where a::text ~ '(a|b)+c$'",
    "select count(repeat('ab', 1000000) ~ '(a|b)*c') from generate_series(1, 10000)",
    "select count(replace(repeat('ab', 1000000), 'a', 'bb')) from generate_series(1, 100000)",
    "select count(translate(repeat('ab', 100000), repeat('cd', 100000), '')) from generate_series(1, 100000)",
    "select count(repeat('a', 100000) like '%a%a%a%b') from generate_series(1, 1000000)",
    "select count(1.000000001::numeric ^ a) from generate_series(1, 100000000) a",
    "select count(9.9::numeric ^ 90000) from generate_series(1, 100000)",
    "select count(exp(a::numeric / 7)) from generate_series(1, 100000000) a",
    "insert into n select a, 1 from generate_series(10000, 100000000) a",
    "update n set y = (select count(*) from n b, n c where b.x > n.x)",
    "delete from n where (select count(*) from n b, n c where b.x > n.x) = -1",
    "create table much as select a from generate_series(1, 100000000) a",
    "explain analyze select count(*) from n a, n b, n c",
    "with w as materialized (select a.x from n a, n b, n c) select count(*) from w, w v",
    "copy (select a.x from n a, n b, n c where a.x + b.x + c.x = -1) to stdout",
];

async fn batch(session: &mut Session, sql: &str) -> Result<(), Error> {
    session.simple(sql, &mut Lines::default()).await.map(drop)
}

/// Everything runs on one thread, so a statement that never yields would delay its own time-out and all other sessions.
#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn whatever_computes_ends_in_time_and_gives_way() {
    let node = node().await;
    let runtime = node.gateway().runtime.clone();
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    batch(&mut session, "create table n (x int primary key, y int)").await.unwrap();
    batch(&mut session, "insert into n select a, a % 3 from generate_series(1, 3000) a").await.unwrap();
    let many: Vec<String> = (0..4_000).map(|number| (number * 1_000_003i64).to_string()).collect();
    let many = format!("select count(*) from generate_series(1, 1000000000) a where a in ({})", many.join(", "));
    let mut late = Vec::new();
    // Far above what it takes: this is no measurement, and the machine may be busy. Each would run for minutes, or for ever.
    let most = Duration::from_secs(10);
    for sql in LONG.iter().copied().chain([many.as_str()]) {
        let name: String = sql.chars().take(100).collect();
        batch(&mut session, "set statement_timeout = 30").await.unwrap();
        let begin = runtime.now();
        let ended = batch(&mut session, sql).await;
        let timed_out = runtime.now() - begin;
        let is_ended = ended.as_ref().is_err_and(|error| error.is(SqlState::QUERY_CANCELED));
        batch(&mut session, "set statement_timeout = 0").await.unwrap();
        // An embedding program cancels by dropping the future, which it can do only if the statement yields.
        let begin = runtime.now();
        let dropped = runtime.timeout(Duration::from_millis(30), batch(&mut session, sql)).await;
        let given_up = runtime.now() - begin;
        session.end().await;
        if !is_ended || dropped.is_some() || timed_out.max(given_up) > most {
            late.push(format!("{timed_out:?} {given_up:?} {name}: {ended:?}, {dropped:?}"));
        }
    }
    assert!(late.is_empty(), "{}", late.join("\n"));
    node.shutdown().await.unwrap();
}
