//! Random statements get the same answer from every plan and layout of Quorate, and from PostgreSQL 15; a planted error
//! is found. Stories with schema changes, roles and two sessions behave as in PostgreSQL 15, which the tests
//! start. So do the locks of three interleaved sessions.
//!
//! More seeds: `target/release/differ --help`.

use async_trait::async_trait;
use quorate::Database;
use quorate_tests::differ::answer::Answer;
use quorate_tests::differ::excuses;
use quorate_tests::differ::planning::{PlanningMode, StatisticsMode};
use quorate_tests::differ::run::{Limits, Report};
use quorate_tests::differ::scenario::coverage;
use quorate_tests::differ::scenario::interleaving::{self, Story};
use quorate_tests::differ::scenario::run::{Report as StoryReport, StoryRunner};
use quorate_tests::differ::scenario::servers::{Addresses, Servers};
use quorate_tests::differ::scene::PhysicalLayout;
use quorate_tests::differ::side::{ComparedDatabase, EmbeddedSession, WAYS};
use quorate_tests::differ::stage::ComparedDatabases;
use quorate_tests::differ::tree::StatementText;
use quorate_tests::postgres::{PostgresDirectory, programs_or_skip};
use std::ops::Range;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: .ci/run runs it"]
async fn every_way_gives_the_same_answer() {
    check_excuses("plans", &compare_ways(7..10).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: .ci/run runs it"]
async fn every_way_gives_the_same_answer_with_further_seeds() {
    check_excuses("further_plans", &compare_ways((0..7).chain(10..12)).await);
}

/// The seed also chooses the statistics and the rules of the optimizer. From seed 9 on, operators spill.
async fn compare_ways(seeds: impl Iterator<Item = u64> + Clone) -> Report {
    let mut stage = ComparedDatabases::open(None).await.unwrap();
    let mut report = Report::default();
    for seed in seeds.clone() {
        if seed >= 9 {
            stage.limit_memory("1kB").await.unwrap();
        }
        let statistics = [StatisticsMode::None, StatisticsMode::Random, StatisticsMode::True][seed as usize % 3];
        stage.planning = PlanningMode { statistics, rules_off: if seed % 4 == 3 { "random" } else { "" }.to_owned() };
        report.run(&mut stage, seed, Limits { statements: 50, shrinks: 5 }).await.unwrap();
    }
    let scripts: Vec<&str> = report.differences.values().map(|(_, script)| script.as_str()).collect();
    assert!(scripts.is_empty(), "{}", scripts.join("\n"));
    assert!(report.checked >= 50 * seeds.count() as u64);
    report
}

/// No excuse is needed more often than `excuses/NAME.txt` says. `UPDATE_GOLDEN=1` writes the file.
fn check_excuses(name: &str, report: &Report) {
    let path = format!("{}/tests/excuses/{name}.txt", env!("CARGO_MANIFEST_DIR"));
    let counts = excuses::all().map(|excuse| (excuse.name, report.excused(excuse.name)));
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        let lines: Vec<String> = counts.map(|(name, count)| format!("{count} {name}\n")).collect();
        std::fs::write(path, lines.concat()).unwrap();
        return;
    }
    let recorded = std::fs::read_to_string(&path).unwrap();
    for (name, count) in counts {
        let line = recorded.lines().filter_map(|line| line.split_once(' ')).find(|(_, known)| *known == name);
        let allowed: u64 = line.map_or(0, |(count, _)| count.parse().unwrap());
        assert!(count <= allowed, "{count} statements need \"{name}\", {allowed} in {path}: {:#?}", report.explained);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn postgresql_gives_the_same_answer() {
    let seeds = 12..22;
    let Some(programs) = programs_or_skip() else { return };
    let postgres = PostgresDirectory::create(&programs, "C.UTF-8").unwrap().start(&[]).unwrap();
    let mut stage = ComparedDatabases::open(Some(&postgres.address())).await.unwrap();
    let mut report = Report::default();
    for seed in seeds.clone() {
        report.run(&mut stage, seed, Limits { statements: 50, shrinks: 5 }).await.unwrap();
    }
    let scripts: Vec<&str> = report.differences.values().map(|(_, script)| script.as_str()).collect();
    assert!(scripts.is_empty(), "{}", scripts.join("\n"));
    assert!(report.checked >= 50 * seeds.count() as u64);
    check_excuses("postgres", &report);
}

/// A session with a planted error: it replaces one piece of SQL by another.
struct Wrong {
    inner: EmbeddedSession,
    rule: (&'static str, &'static str),
}

#[async_trait]
impl ComparedDatabase for Wrong {
    fn name(&self) -> &'static str {
        "wrong"
    }

    fn about(&self) -> String {
        format!("{:?}", self.rule)
    }

    fn has_parameters(&self) -> bool {
        false
    }

    fn layout(&self) -> PhysicalLayout {
        self.inner.layout()
    }

    async fn run(&mut self, text: &StatementText) -> Answer {
        self.inner.run(&StatementText { sql: text.sql.replace(self.rule.0, self.rule.1), ..text.clone() }).await
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: .ci/run runs it"]
async fn a_wrong_rule_is_found_and_its_case_is_small() {
    let database = Database::in_memory().await.unwrap();
    for rule in [(" LEFT JOIN ", " JOIN "), (" DESC", ""), (" <> 0 THEN ", " IS NOT NULL THEN ")] {
        let right = EmbeddedSession::open(&database, WAYS[1]).await.unwrap();
        let inner = EmbeddedSession::open(&database, WAYS[1]).await.unwrap();
        let mut stage = ComparedDatabases::of(vec![Box::new(right), Box::new(Wrong { inner, rule })]);
        let mut report = Report::default();
        let is_small = |line: &str| line.contains(rule.0) && !line.starts_with("--") && line.len() < 300;
        let mut seed = 0;
        // Not every case can be made small.
        while !report.differences.values().any(|(_, script)| script.lines().any(is_small)) {
            assert!(seed < 40, "{rule:?} is not found, or not in a small case");
            report.differences.clear();
            report.run(&mut stage, seed, Limits { statements: 25, shrinks: 1 }).await.unwrap();
            seed += 1;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn a_story_is_replicated_as_in_postgresql() {
    if programs_or_skip().is_some() {
        let report = play_stories(2..3, true).await;
        assert!(report.messages > 50, "{report}");
    }
}

/// Each tenth story is a tour of all changes.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn stories_go_as_in_postgresql() {
    if programs_or_skip().is_some() {
        let report = play_stories(0..11, false).await;
        assert_eq!(coverage::missing(&report.covered), [""; 0], "these kinds never succeeded\n{report}");
    }
}

async fn play_stories(seeds: Range<u64>, stream: bool) -> StoryReport {
    let addresses = Addresses { postgres: std::env::var("DIFFER_POSTGRES").ok(), ..Addresses::default() };
    let servers = Servers::open(&addresses).await.unwrap();
    let (grammar, report) = Default::default();
    let mut run = StoryRunner {
        servers: &servers,
        grammar,
        replays: 0,
        verbose: false,
        vectors: false,
        stream,
        rules_off: None,
        report,
    };
    for seed in seeds {
        run.seed(seed).await.unwrap();
    }
    let report = run.report;
    servers.close().await;
    let scripts: String = report.differences.iter().map(|(_, _, script)| script.as_str()).collect();
    assert!(scripts.is_empty(), "{scripts}{report}`differ stories --seeds N` shrinks a story");
    report
}

/// PostgreSQL checks row 2 again and deletes nothing. A statement that starts again deletes row 1.
const RESTART: &str = "
    /* 1 */ BEGIN;
    /* 1 */ UPDATE item SET n = n + 1;
    /* 2 */ DELETE FROM item WHERE n = 1;
    /* 1 */ COMMIT;";

/// A difference after a wait, which no restart explains.
const PLANTED: &str = "
    /* 1 */ BEGIN;
    /* 1 */ UPDATE item SET n = n + 1;
    /* 2 */ SELECT version() FROM item FOR UPDATE;
    /* 1 */ COMMIT;";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn interleavings_differ_only_where_a_difference_is_planted() {
    if programs_or_skip().is_none() {
        return;
    }
    let addresses = Addresses { postgres: std::env::var("DIFFER_POSTGRES").ok(), nodes: 3, ..Addresses::default() };
    let servers = Servers::open(&addresses).await.unwrap();
    let mut run =
        interleaving::InterleavingRunner { servers: &servers, replays: 0, verbose: false, report: Default::default() };
    let scripts =
        [("restart", RESTART), ("planted", PLANTED)].map(|(name, it)| (name.to_owned(), Story::of_script(it)));
    let seeds = (0..4).map(|seed| (format!("seed {seed}"), Story::of_seed(interleaving::RULES, seed)));
    run.play(seeds.chain(scripts)).await.unwrap();
    let report = run.report;
    servers.close().await;
    assert_eq!(Vec::from_iter(report.differences.values().flatten()), ["planted"], "{report}");
    assert!(report.restarts > 0 && report.waits > 2, "{report}");
}
