//! Long chains and wide lists of every construct, on a small stack, with a time-out and little memory: each ends in an answer or
//! in an error that names a limit.
//!
//! ```text
//!   shapes.txt   the constructs, by the rules of the grammar that they repeat or nest
//!   LINKS        queries over the one before, mixed by seeds into chains of WITH queries, views and subqueries
//! ```
//! `SHAPE_SEEDS=50` runs more seeds, with larger sizes and more time for each statement.

use super::{Lines, connect};
use quorate::error::{Error, SqlState};
use quorate::node::{Node, NodeOptions};
use quorate::session::Session;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const SHAPES: &str = include_str!("shapes.txt");
const GRAMMAR: &str = include_str!("../../../../engine/syntax/src/grammar/postgres.ebnf");

/// The stack size of a tokio worker thread.
const STACK: usize = 2 << 20;
const MEMORY: u64 = 64 << 20;
/// A statement that outlasts its time-out by this much is taken to ignore it.
const WATCHDOG: Duration = Duration::from_secs(60);
/// Shapes that each seed draws.
const DRAWN: usize = 20;
const LIMITS: &[SqlState] = &[
    SqlState::QUERY_CANCELED,
    SqlState::OUT_OF_MEMORY,
    SqlState::PROGRAM_LIMIT_EXCEEDED,
    SqlState::STATEMENT_TOO_COMPLEX,
];

/// Queries that return one row with `a = 1` if their input `@` does.
const LINKS: &[&str] = &[
    "select * from @ x",
    "select a * 1 as a from @ x where a > 0",
    "select distinct a from @ x",
    "select max(a) as a from @ x",
    "select a from @ x order by a limit 1",
    "select rank() over (order by a)::int as a from @ x",
    "select generate_series(a, 1) as a from @ x",
    "select x.a from @ x join t using (a)",
    "select x.a from t left join @ x on x.a = t.b",
    "select a from @ x full join t using (a)",
    "select v.n as a from @ x, t join lateral (values (x.a)) v (n) on t.a = v.n",
    "select a from t where a in (select a from @ x)",
    "select (select a from @ x) as a",
    "select a from @ x union select 1",
    "select a from @ x except select 2",
];

#[derive(Clone, Copy)]
struct Shape {
    text: &'static str,
    /// The expected SQLSTATE, if the shape is not valid SQL.
    error: Option<&'static str>,
}

fn shapes() -> Vec<Shape> {
    let lines = SHAPES.lines().filter(|line| !line.is_empty() && !line.starts_with(['#', '[']));
    let shape = |line: &'static str| match line.split_once(' ') {
        Some((state, text)) if state.starts_with(|c: char| c.is_ascii_digit()) => Shape { text, error: Some(state) },
        _ => Shape { text: line, error: None },
    };
    lines.map(shape).collect()
}

impl Shape {
    /// The parts of the text, each with whether it is repeated.
    fn parts(self) -> impl Iterator<Item = (bool, &'static str)> {
        self.text.split(['«', '»']).enumerate().map(|(at, part)| (at % 2 == 1, part))
    }

    fn repeats_requests(self) -> bool {
        self.parts().any(|(is_repeated, part)| is_repeated && part.contains(";;"))
    }

    fn at_size(self, size: usize) -> String {
        let mut text = String::new();
        for (is_repeated, part) in self.parts() {
            for at in 1..=if is_repeated { size } else { 1 } {
                text += &part.replace("$i", &at.to_string()).replace("$p", &(at - 1).to_string());
            }
        }
        text.replace("$n", &size.to_string())
    }
}

struct Bench {
    node: Node,
    runs: usize,
}

impl Bench {
    /// Runs requests in a new schema, up to the first that fails; returns the answer to the last.
    async fn run(&mut self, requests: &str, timeout_ms: usize) -> Result<String, Error> {
        self.runs += 1;
        let (gateway, name) = (self.node.gateway(), format!("run{}", self.runs));
        let mut session = connect(gateway.clone(), "postgres").await.unwrap();
        let table = "create table t (a int primary key, b int); insert into t values (1, 1)";
        let setup = format!("create schema {name}; set search_path = {name}; {table}");
        ask(&mut session, &setup).await.unwrap();
        ask(&mut session, &format!("set statement_timeout = {timeout_ms}")).await.unwrap();
        let mut answer = Ok(String::new());
        for sql in requests.replace("$s", &name).split(";;") {
            let began = gateway.runtime.now();
            answer = ask(&mut session, sql).await;
            let is_late = timeout_ms > 0 && gateway.runtime.now() - began > WATCHDOG;
            assert!(!is_late, "the time-out does not end {sql:.200}");
            if answer.is_err() {
                break;
            }
        }
        ask(&mut session, "rollback").await.ok();
        answer
    }
}

async fn ask(session: &mut Session, sql: &str) -> Result<String, Error> {
    let mut lines = Lines::default();
    session.simple(sql, &mut lines).await.map(|_| lines.text)
}

fn on_bench<F: Future<Output = Bench> + Send + 'static>(work: impl FnOnce(Bench) -> F + Send + 'static) {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(2).thread_stack_size(STACK).enable_all().build().unwrap();
    let task = runtime.spawn(async {
        let node = Node::start(NodeOptions { query_memory: Some(MEMORY), ..NodeOptions::memory() }).await.unwrap();
        work(Bench { node, runs: 0 }).await.node.shutdown().await.unwrap();
    });
    runtime.block_on(task).unwrap();
}

fn more_seeds() -> Option<u64> {
    std::env::var("SHAPE_SEEDS").ok().map(|seeds| seeds.parse().unwrap())
}

fn state(error: &Error) -> String {
    error.sqlstate().map(|state| state.to_string()).unwrap_or_default()
}

#[test]
fn every_rule_that_repeats_or_nests_has_a_shape() {
    let text: Vec<&str> = GRAMMAR.lines().filter(|line| !line.starts_with('#')).collect();
    // Without the symbols in quotes, and the classes in angle brackets.
    let text: String = text.join("\n").split('\'').step_by(2).collect::<Vec<_>>().join(" ");
    let text: String = text.split(['<', '>']).step_by(2).collect::<Vec<_>>().join(" ");
    let rules: BTreeMap<&str, &str> =
        text.split(';').filter_map(|rule| rule.split_once('=')).map(|(name, body)| (name.trim(), body)).collect();
    let reaches_itself = |name: &str| {
        let (mut seen, mut open) = (BTreeSet::new(), vec![name]);
        while let Some(rule) = open.pop() {
            let words = rules[rule].split(|c: char| !c.is_ascii_lowercase() && c != '_');
            open.extend(words.filter(|word| rules.contains_key(word) && seen.insert(*word)));
        }
        seen.contains(name)
    };
    let grows = |(name, body): &(&&str, &&str)| body.contains(['*', '+', '%']) || reaches_itself(name);
    let growing: BTreeSet<&str> = rules.iter().filter(grows).map(|(name, _)| *name).collect();
    let headings = SHAPES.lines().filter_map(|line| line.strip_prefix('[')?.strip_suffix(']'));
    let covered: BTreeSet<&str> = headings.flat_map(str::split_whitespace).collect();
    assert_eq!(growing.symmetric_difference(&covered).collect::<Vec<_>>(), Vec::<&&str>::new());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn small_shapes_are_valid() {
    on_bench(|mut bench| async move {
        for shape in shapes() {
            let error = bench.run(&shape.at_size(3), 0).await.err();
            assert_eq!(error.as_ref().map(state).as_deref(), shape.error, "{}: {error:?}", shape.text);
        }
        bench
    });
}

#[test]
fn a_chain_of_negations_gets_its_stack() {
    on_bench(|mut bench| async move {
        let answer = bench.run(&Shape { text: "select «not »true as p", error: None }.at_size(300), 0).await;
        assert_eq!(answer.unwrap(), "p\nt\nSELECT 1\n");
        bench
    });
}

#[test]
fn deep_expressions_of_the_catalog_are_shown() {
    on_bench(|mut bench| async move {
        let text = "alter table t add constraint deep check («not (»a > 0«)»);; create publication $s for table t where («not (»a > 0«)»);;
            select pg_get_constraintdef(oid) = 'CHECK (' || rowfilter || ')' as same from pg_constraint, pg_publication_tables where conname = 'deep'";
        let answer = bench.run(&Shape { text, error: None }.at_size(300), 0).await;
        assert_eq!(answer.unwrap(), "same\nt\nSELECT 1\n");
        bench
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn large_shapes_are_answered_or_refused() {
    on_bench(|mut bench| async move {
        let (shapes, more) = (shapes(), more_seeds());
        let (sizes, max_requests, timeout_ms): (&[usize], _, _) = match more {
            None => (&[30, 300, 900, 3_000], 30, 500),
            Some(_) => (&[30, 300, 900, 3_000, 9_000, 100_000], 900, 10_000),
        };
        for seed in 0..more.unwrap_or(3) {
            let mut random = StdRng::seed_from_u64(seed);
            for _ in 0..DRAWN {
                let (shape, size) = (*shapes.choose(&mut random).unwrap(), *sizes.choose(&mut random).unwrap());
                let size = if shape.repeats_requests() { size.min(max_requests) } else { size };
                if let Err(error) = bench.run(&shape.at_size(size), timeout_ms).await {
                    // Too many columns, arguments or dimensions have codes of their own.
                    let is_ours = error.is(SqlState::INTERNAL_ERROR) || error.sqlstate().is_none();
                    assert!(!is_ours, "seed {seed}, size {size}, {}: {error}", shape.text);
                }
            }
        }
        assert_eq!(bench.run("table t", 0).await.unwrap(), "a | b\n1 | 1\nSELECT 1\n");
        bench
    });
}

/// The links as WITH queries, as views, and as subqueries inside each other.
fn chains(links: &[&str]) -> [String; 3] {
    let over = |at: usize, link: &str| link.replace('@', &format!("c{at}"));
    let numbered = || links.iter().enumerate().map(|(at, link)| (at + 1, over(at, link)));
    let with: String = numbered().map(|(at, query)| format!(", c{at} as ({query})")).collect();
    let views: String = numbered().map(|(at, query)| format!("create view c{at} as {query};;")).collect();
    let nested =
        links.iter().fold("select a from t".to_owned(), |inner, link| link.replace('@', &format!("({inner})")));
    let last = format!("select a from c{}", links.len());
    [
        format!("with c0 as (select a from t){with} {last}"),
        format!("create view c0 as select a from t;;{views}{last}"),
        nested,
    ]
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_chain_of_300_with_queries_is_answered_whatever_its_links() {
    on_bench(|mut bench| async move {
        for link in LINKS {
            let [with, ..] = chains(&[*link; 300]);
            assert_eq!(bench.run(&with, 0).await.map_err(|error| error.to_string()), Ok(ONE.to_owned()), "{link}");
        }
        bench
    });
}

const ONE: &str = "a\n1\nSELECT 1\n";

#[test]
#[ignore = "slow: .ci/run runs it"]
fn mixed_chains_are_answered_or_refused() {
    on_bench(|mut bench| async move {
        let (seeds, longest) = more_seeds().map_or((3, 150), |seeds| (seeds, 3_000));
        for seed in 0..seeds {
            let mut random = StdRng::seed_from_u64(seed);
            let length = random.random_range(1..longest);
            let links: Vec<&str> = (0..length).map(|_| *LINKS.choose(&mut random).unwrap()).collect();
            for chain in chains(&links) {
                match bench.run(&chain, 10_000).await {
                    Ok(answer) => assert_eq!(answer, ONE, "seed {seed}"),
                    Err(error) => assert!(LIMITS.iter().any(|limit| error.is(*limit)), "seed {seed}: {error}"),
                }
            }
        }
        bench
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn trees_that_double_with_each_level_run_out_of_memory_and_return_it() {
    on_bench(|mut bench| async move {
        for text in [
            "select «((»a = 1«, 1) in ((true, 1), (false, 2)))» from t",
            "create view v0 as table t«;; create view v$i as select a, b * b as b from v$p»;; update v$n set a = b",
        ] {
            let error = bench.run(&Shape { text, error: None }.at_size(40), 0).await.unwrap_err();
            assert_eq!(error.message(), "out of memory for the text and plan of a statement", "{text}");
        }
        bench.run("select length(repeat('x', 40000000))", 0).await.unwrap();
        bench
    });
}
