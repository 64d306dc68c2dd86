//! Statements that nest deep, on a thread with little stack: an answer, or an error that says how deep is too deep.
//!
//! ```text
//!   WRAPS      each way to put an expression or a query into another, so that its value stays 1
//!   levels     each of them 300 times; then random towers of all of them, from seeds
//! ```
//! `DEEP_SEEDS=1000` runs more towers, and higher ones.

use super::{Lines, connect, node};
use quorate::error::{Error, SqlState};
use quorate::session::Session;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::future::Future;

/// Stack of the thread that the session runs on.
const STACK: usize = 1 << 20;
/// A depth that generated SQL may reach, and that must work.
const LEVELS: usize = 300;

/// Expressions that have the value 1 if their operand `@` has.
const SCALARS: &[&str] = &[
    "(@)",
    "- (- @)",
    "+ @",
    "(@ * 1)",
    "(0 + @)",
    "abs(@)",
    "coalesce(null, @)",
    "greatest(@, 0)",
    "nullif(@, 7)",
    "(@)::int",
    "cast(@ as int)",
    "case when true then @ else 0 end",
    "case when @ = 1 then 1 else 0 end",
    "case @ when 1 then 1 when 2 then 0 end",
    "(select @)",
    "(select x from (select @ as x) q)",
    "(select max(x)::int from (values (@)) v (x))",
    "(select count(*)::int from (select @ union select 1) u)",
    "(array[@])[1]",
    "(not (not (@ = 1)))::int",
    "(@ is not null)::int",
    "(@ in (1, 2))::int",
    "(@ between 0 and 2)::int",
    "(@ is not distinct from 1)::int",
    "(exists (select 1 where @ = 1))::int",
    "(@ = any (array[1, 3]))::int",
    "(@ = any (select 1))::int",
    "(row(@, 2) = row(1, 2))::int",
    "(@::text like '1')::int",
    "length(repeat('x', @))",
    "(@ || '')::int",
];

/// Queries that return one row with 1 if their input `@` does.
const QUERIES: &[&str] = &[
    "(@)",
    "select * from (@) q",
    "select x from (@) q (x) where x = 1",
    "select x from (@) q (x) group by x",
    "select distinct x from (@) q (x) order by x limit 1",
    "select 1 union (@)",
    "select 1 intersect (@)",
    "(@) except select 2",
    "select 1 where exists (@)",
    "select 1 where 1 in (@)",
    "with w as (@) select * from w",
    "with w (x) as (@) select a.x from w a, w b",
    "select a.x from (@) a (x) join (select 1 as x) b on a.x = b.x",
    "select a.x from (select 1 as x) a left join (@) b on true",
    "select b.x from (select 1 as y) a, lateral (@) b (x)",
    "select (@)",
    "values ((select * from (@) q))",
];

/// Chains, whose trees are as deep as they are long: first, link, number of links, value.
const CHAINS: &[(&str, &str, usize, &str)] = &[
    ("select 1", " + 1", 5_000, "5001"),
    ("select length('a'", " || 'a'", 5_000, "5001"),
    ("select true", " and true", 5_000, "t"),
    ("select 1 = 2", " or 1 = 2 and 3 = 4", 3_000, "f"),
    ("select false", " or false", 5_000, "f"),
    ("select 1", "::int", 2_000, "1"),
    ("select 1 is null", " is null", 2_000, "f"),
    ("select true is distinct from false", " is distinct from false", 1_000, "t"),
    ("select count(*) from (select 1", " union all select 1", 2_000, "2001"),
    ("select count(*) from (select 1", " union select 1", 2_000, "1"),
    ("select count(*) from (values (1)", ", (1)", 20_000, "20001"),
    ("select 1 in (2", ", 2", 20_000, "f"),
    ("select 1", ", 1", 1_599, ""),
    ("select count(*) from (values (1)) t", " cross join (values (1)) t@", 60, "1"),
    ("select (select 1)", ", (select 1)", 500, ""),
    ("select 1", ", rank() over (order by @ + 0)", 300, ""),
    ("select not false", "", 0, "t"),
];

/// Runs `work` as a node's sessions run, on a thread with little stack.
fn on_small_stack<F: Future<Output = ()> + Send + 'static>(work: impl FnOnce() -> F + Send + 'static) {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).thread_stack_size(STACK).enable_all().build();
    let runtime = runtime.unwrap();
    runtime.block_on(async { tokio::spawn(async { work().await }).await.unwrap() });
}

async fn session() -> (quorate::node::Node, Session) {
    let node = node().await;
    let session = connect(node.gateway(), "postgres").await.unwrap();
    (node, session)
}

/// The first value that a statement returns.
async fn ask(session: &mut Session, sql: &str) -> Result<String, Error> {
    let mut lines = Lines::default();
    session.simple(sql, &mut lines).await?;
    let value = lines.text.lines().nth(1).unwrap_or_default();
    Ok(value.split(" | ").next().unwrap_or_default().to_owned())
}

fn tower(wraps: &[&str], levels: usize, first: &str) -> String {
    let (mut before, mut after) = (String::new(), String::new());
    for level in 0..levels {
        let (left, right) = wraps[level % wraps.len()].split_once('@').unwrap();
        before.push_str(left);
        after.insert_str(0, right);
    }
    before + first + &after
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn what_tools_nest_is_answered() {
    on_small_stack(|| async {
        let (node, mut session) = session().await;
        let scalars = SCALARS.iter().map(|wrap| (*wrap, format!("select {}", tower(&[wrap], LEVELS, "1"))));
        let queries = QUERIES.iter().map(|wrap| (*wrap, tower(&[wrap], LEVELS, "select 1")));
        for (wrap, sql) in scalars.chain(queries) {
            let begin = node.gateway().runtime.now();
            let found = ask(&mut session, &sql).await;
            if std::env::var_os("DEEP_TIMES").is_some() {
                println!("{:>6} ms  {wrap}", (node.gateway().runtime.now() - begin).as_millis());
            }
            assert_eq!(found.map_err(|error| format!("{wrap}: {error}")), Ok("1".to_owned()), "{wrap}");
        }
        node.shutdown().await.unwrap();
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn long_chains_are_answered() {
    on_small_stack(|| async {
        let (node, mut session) = session().await;
        for (first, link, links, value) in CHAINS {
            let mut sql = (*first).to_owned();
            (0..*links).for_each(|at| sql.push_str(&link.replace('@', &at.to_string())));
            let open = sql.matches('(').count() - sql.matches(')').count();
            sql.push_str(&")".repeat(open));
            if open > 0 && sql.contains("from (") {
                sql.push_str(" q");
            }
            let begin = node.gateway().runtime.now();
            let found = ask(&mut session, &sql).await;
            if std::env::var_os("DEEP_TIMES").is_some() {
                println!("{:>6} ms  {first}{link}", (node.gateway().runtime.now() - begin).as_millis());
            }
            let found = found.unwrap_or_else(|error| panic!("{first}{link}: {error}"));
            assert!(value.is_empty() || found == *value, "{first}{link}: {found}");
        }
        node.shutdown().await.unwrap();
    });
}

/// Nests random constructs, sometimes deeper than the limit, inside various statements.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn random_towers_are_answered_or_refused() {
    on_small_stack(|| async {
        let (node, mut session) = session().await;
        let more = std::env::var("DEEP_SEEDS").ok().and_then(|seeds| seeds.parse::<u64>().ok());
        let highest = if more.is_some() { 1_500 } else { 200 };
        ask(&mut session, "create table t (a int primary key, b int)").await.unwrap();
        for seed in 0..more.unwrap_or(12) {
            let mut random = StdRng::seed_from_u64(seed);
            let mut pick = |wraps: &[&'static str]| -> Vec<&'static str> {
                let levels = random.random_range(1..highest);
                (0..levels).map(|_| wraps[random.random_range(0..wraps.len())]).collect()
            };
            let (scalars, queries) = (pick(SCALARS), pick(QUERIES));
            let scalar = tower(&scalars, scalars.len(), "1");
            let query = tower(&queries, queries.len(), &format!("select {scalar}"));
            for sql in [
                query.clone(),
                format!("explain {query}"),
                format!("prepare p{seed} as {query}"),
                format!("execute p{seed}"),
                format!("copy ({query}) to stdout"),
                format!("insert into t values ({seed}, {scalar}) returning {scalar}"),
                format!("update t set b = {scalar} where {scalar} = 1"),
                format!("create table t{seed} (a int default {scalar} check ({scalar} = 1))"),
                format!("insert into t{seed} values (default)"),
                format!("drop table if exists t{seed}"),
                format!("select {scalar} from t oops oops"),
            ] {
                // A type error is acceptable; an internal error is not.
                if let Err(error) = ask(&mut session, &sql).await
                    && (error.is(SqlState::INTERNAL_ERROR) || error.sqlstate().is_none())
                {
                    std::fs::write(std::env::temp_dir().join("quorate-deep.sql"), &sql).unwrap();
                    panic!("seed {seed}: {error}; the statement is in quorate-deep.sql");
                }
            }
        }
        assert_eq!(ask(&mut session, "select 1").await.unwrap(), "1");
        node.shutdown().await.unwrap();
    });
}

#[test]
fn beyond_the_limit_the_error_tells_it() {
    on_small_stack(|| async {
        let (node, mut session) = session().await;
        for sql in [
            format!("select {}", tower(&["(@)"], 5_000, "1")),
            tower(&["select * from (@) q"], 5_000, "select 1"),
            format!("select 1{}", " + 1".repeat(50_000)),
            format!("select {}true", "not ".repeat(50_000)),
            format!("{}select 1", "explain ".repeat(50_000)),
        ] {
            let error = ask(&mut session, &sql).await.unwrap_err();
            assert!(error.is(SqlState::STATEMENT_TOO_COMPLEX), "{error}");
            assert!(error.detail().is_some_and(|detail| detail.starts_with("The limit is ")), "{error:?}");
        }
        node.shutdown().await.unwrap();
    });
}
