//! Compares answers to random statements:
//! `differ --seeds 0..1000 --postgres "host=127.0.0.1 user=postgres dbname=differ"`.
//!
//! `differ stories` plays stories with changes of the schema, roles and two sessions instead.
//!
//! One script per kind of difference, a summary, and exit code 1 if there was an unexplained one.

use clap::Parser;
use quorate_net::runtime::Runtime;
use quorate_tests::differ::answer::EXPLAINED;
use quorate_tests::differ::planning::{Planning, Statistics};
use quorate_tests::differ::run::{Limits, Report};
use quorate_tests::differ::scenario::coverage;
use quorate_tests::differ::scenario::grammar::Grammar;
use quorate_tests::differ::scenario::run::Run;
use quorate_tests::differ::scenario::servers::{Addresses, Servers};
use quorate_tests::differ::scenario::step::Step;
use quorate_tests::differ::stage::Stage;
use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Number of seeds that share a database. The remains of dropped tables slow it down.
const SEEDS_PER_DATABASE: u64 = 25;

/// Stories after which each kind of statement must have succeeded. From a tenth of them on, the others are listed.
const STORIES_FOR_COVERAGE: u64 = 100;

/// Send random statements to databases that must answer the same.
#[derive(Parser, Debug)]
#[command(args_conflicts_with_subcommands = true)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Seeds: one number, or A..B without B.
    #[arg(long, default_value = "0..20", value_parser = seeds)]
    seeds: Range<u64>,
    /// Statements per seed.
    #[arg(long, default_value_t = 100)]
    statements: u64,
    /// Number of kinds of differences to shrink.
    #[arg(long, default_value_t = 40)]
    shrinks: usize,
    /// Where PostgreSQL is, as libpq takes it (`host=... user=... dbname=...`, or an URL). It gets schemas `differ_...`
    /// in this database, whose collation should be C, and whose character type C.UTF-8.
    #[arg(long, env = "DIFFER_POSTGRES")]
    postgres: Option<String>,
    /// Memory of a sort, join or grouping before it spills, such as 1kB.
    #[arg(long, value_name = "SIZE")]
    operator_memory: Option<String>,
    /// The statistics that plans are made with.
    #[arg(long, value_enum, default_value_t)]
    statistics: Statistics,
    /// Rules of the optimizer that are switched off, with commas between them; `random` for other ones with each seed.
    #[arg(long, value_name = "RULES")]
    rules_off: Option<String>,
}

#[derive(clap::Subcommand, Debug)]
enum Command {
    /// Play stories of DDL, DML, roles and two sessions on Quorate and PostgreSQL 15.
    Stories(Stories),
}

#[derive(clap::Args, Debug)]
struct Stories {
    #[command(flatten)]
    addresses: Addresses,
    /// Seeds: one number, or A..B without B. Without it, 0..20; with --duration, fresh ones.
    #[arg(long, value_parser = seeds)]
    seeds: Option<Range<u64>>,
    /// Begin no story after this time, such as 90s or 20m.
    #[arg(long, value_parser = duration)]
    duration: Option<Duration>,
    /// Play scripts, as this command prints them, instead of seeds.
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["seeds", "duration"])]
    script: Vec<PathBuf>,
    /// Replays that the shrinking of one difference may take.
    #[arg(long, default_value_t = 200)]
    replays: usize,
    /// Take the rules from a folder like tests/src/differ/scenario/rules.
    #[arg(long, value_name = "DIRECTORY")]
    rules: Option<PathBuf>,
    /// Print each step.
    #[arg(long)]
    verbose: bool,
    /// Give each of Quorate's tables a vector index, which must change no answer.
    #[arg(long)]
    vectors: bool,
}

fn seeds(text: &str) -> Result<Range<u64>, std::num::ParseIntError> {
    match text.split_once("..") {
        Some((first, end)) => Ok(first.trim().parse()?..end.trim().parse()?),
        None => text.trim().parse().map(|seed: u64| seed..seed.saturating_add(1)),
    }
}

fn duration(text: &str) -> Result<Duration, &'static str> {
    let seconds = |(unit, length): (char, u64)| text.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(length);
    let seconds = [('s', 1), ('m', 60), ('h', 3_600)].into_iter().find_map(seconds);
    seconds.map(Duration::from_secs).ok_or("expected a number with s, m or h")
}

#[tokio::main]
async fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let outcome = match &arguments.command {
        Some(Command::Stories(stories)) => play(stories).await,
        None => compare(&arguments).await,
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(message) => {
            eprintln!("differ: {message}");
            ExitCode::from(2)
        }
    }
}

/// Whether nothing unexplained was found.
async fn compare(arguments: &Arguments) -> Result<bool, String> {
    let limits = Limits { statements: arguments.statements, shrinks: arguments.shrinks };
    let mut report = Report::default();
    let mut stage = None;
    for seed in arguments.seeds.clone() {
        if stage.is_none() || seed % SEEDS_PER_DATABASE == 0 {
            stage = Some(Stage::open(arguments.postgres.as_deref()).await.map_err(|error| error.to_string())?);
        }
        let Some(stage) = &mut stage else { continue };
        let rules_off = arguments.rules_off.clone().unwrap_or_default();
        stage.planning = Planning { statistics: arguments.statistics, rules_off };
        if let Some(size) = &arguments.operator_memory {
            stage.limit_memory(size).await.map_err(|error| error.to_string())?;
        }
        let known: Vec<String> = report.differences.keys().cloned().collect();
        report.run(stage, seed, limits).await.map_err(|error| format!("seed {seed}: {error}"))?;
        for (_, (_, script)) in report.differences.iter().filter(|(outline, _)| !known.contains(outline)) {
            println!("{script}");
        }
    }
    summary(&report);
    Ok(report.differences.is_empty())
}

fn summary(report: &Report) {
    println!("{} statements compared, {} of them refused by all", report.checked, report.refused);
    println!("the slowest took {:.1} s on {}", report.slowest.0.as_secs_f64(), report.slowest.1);
    for explanation in EXPLAINED {
        let of_this = report.explained.iter().filter(|((name, _), _)| *name == explanation.name);
        let count: u64 = of_this.clone().map(|(_, (count, _))| count).sum();
        if count > 0 {
            println!("{count:>7} explained, {}: {}", explanation.name, explanation.why);
        }
        for ((_, outline), (count, sql)) in of_this {
            println!("{count:>15} {outline}, first in: {sql}");
        }
    }
    for (outline, (count, _)) in &report.differences {
        println!("{count:>7} UNEXPLAINED {outline}");
    }
}

/// Whether the stories show nothing unexplained.
async fn play(arguments: &Stories) -> Result<bool, String> {
    let grammar = arguments.rules.as_deref().map_or_else(|| Ok(Grammar::default()), Grammar::read);
    let grammar = grammar.map_err(|error| format!("--rules: {error}"))?;
    let servers = Servers::open(&arguments.addresses).await?;
    let (replays, verbose, vectors) = (arguments.replays, arguments.verbose, arguments.vectors);
    let mut run = Run { servers: &servers, grammar, replays, verbose, vectors, report: Default::default() };
    let played = if arguments.script.is_empty() {
        play_seeds(&mut run, arguments).await
    } else {
        play_scripts(&mut run, arguments).await
    };
    let report = run.report;
    servers.close().await;
    print!("{report}");
    let missing = coverage::missing(&report.covered);
    if report.stories >= STORIES_FOR_COVERAGE / 10 {
        missing.iter().for_each(|kind| println!("never succeeded: {kind}"));
    }
    played.map(|()| report.differences.is_empty() && (missing.is_empty() || report.stories < STORIES_FOR_COVERAGE))
}

async fn play_seeds(run: &mut Run<'_>, arguments: &Stories) -> Result<(), String> {
    let clock = Runtime::real();
    let began = clock.now();
    let default = if arguments.duration.is_some() { clock.wall()..u64::MAX } else { 0..20 };
    // After Ctrl-C the story is finished, so that its databases and roles are dropped.
    let interrupt = tokio::spawn(tokio::signal::ctrl_c());
    for seed in arguments.seeds.clone().unwrap_or(default) {
        if interrupt.is_finished() || arguments.duration.is_some_and(|limit| clock.now() - began >= limit) {
            break;
        }
        let known = run.report.differences.len();
        run.seed(seed).await?;
        run.report.differences[known..].iter().for_each(|(_, _, script)| println!("{script}"));
    }
    Ok(())
}

async fn play_scripts(run: &mut Run<'_>, arguments: &Stories) -> Result<(), String> {
    for file in &arguments.script {
        let text = std::fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))?;
        run.script(&file.to_string_lossy(), &Step::script(&text)).await?;
    }
    run.report.differences.iter().for_each(|(_, _, script)| println!("{script}"));
    Ok(())
}
