//! Compares answers to random statements:
//! `differ --seeds 0..1000`, or `differ --duration 5m` for fresh seeds.
//!
//! `differ stories` plays stories with changes of the schema, roles and two sessions instead, and
//! `differ interleavings` those of three sessions that wait for each other.
//!
//! One script per kind of difference, a summary, and exit code 1 if there was an unexplained one.

use crate::differ::excuses;
use crate::differ::outliers::OutlierReport;
use crate::differ::planning::{PlanningMode, StatisticsMode};
use crate::differ::run::{Limits, Report};
use crate::differ::scenario::coverage;
use crate::differ::scenario::grammar::Grammar;
use crate::differ::scenario::interleaving::{self, Story};
use crate::differ::scenario::run::StoryRunner;
use crate::differ::scenario::servers::{Addresses, Servers};
use crate::differ::scenario::step::Step;
use crate::differ::stage::ComparedDatabases;
use crate::postgres::{PostgresDirectory, PostgresServer, programs};
use crate::seeds::SeedFlags;
use clap::Parser;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

const USUAL_SEEDS: std::ops::Range<u64> = 0..20;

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
    #[command(flatten)]
    seeds: SeedFlags,
    /// Statements per seed.
    #[arg(long, default_value_t = 100)]
    statements: u64,
    /// Number of kinds of differences to shrink.
    #[arg(long, default_value_t = 40)]
    shrinks: usize,
    /// Where PostgreSQL is, as libpq takes it (`host=... user=... dbname=...`, or an URL). It gets schemas `differ_...`
    /// in this database, whose collation should be C, and whose character type C.UTF-8. Without it, an installed
    /// PostgreSQL 15 is started in a temporary directory.
    #[arg(long, env = "DIFFER_POSTGRES")]
    postgres: Option<String>,
    /// Memory of a sort, join or grouping before it spills, such as 1kB.
    #[arg(long, value_name = "SIZE")]
    operator_memory: Option<String>,
    /// The statistics that plans are made with.
    #[arg(long, value_enum, default_value_t)]
    statistics: StatisticsMode,
    /// Rules of the optimizer that are switched off, with commas between them; `random` for other ones with each seed.
    #[arg(long, value_name = "RULES")]
    rules_off: Option<String>,
    /// Compare the rows that are read instead of the answers, on tables of so many rows, such as 2000.
    #[arg(long, value_name = "ROWS", conflicts_with_all = ["operator_memory", "statistics", "rules_off"])]
    reads: Option<usize>,
}

#[derive(clap::Subcommand, Debug)]
enum Command {
    /// Play stories of DDL, DML, roles and two sessions on Quorate and PostgreSQL 15.
    Stories(Stories),
    /// Interleave three sessions over a few rows: at READ COMMITTED beside PostgreSQL 15, and at mixed levels.
    #[command(mut_arg("nodes", |nodes| nodes.default_value("3")), mut_arg("backups", |backups| backups.hide(true)))]
    Interleavings(Interleavings),
}

#[derive(clap::Args, Debug)]
struct Stories {
    #[command(flatten)]
    addresses: Addresses,
    #[command(flatten)]
    seeds: SeedFlags,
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
    /// Partition most tables alike, so that their partitions lie in groups.
    #[arg(long)]
    groups: bool,
    /// Compare logical replication too, under random publications. A given PostgreSQL needs `wal_level = logical`.
    #[arg(long, conflicts_with = "vectors")]
    stream: bool,
    /// Make Quorate store all strings apart from their rows, which must change no answer.
    #[arg(long)]
    large_values: bool,
    /// Rules of the optimizer that are switched off, with commas between them [default: point_plan, for every fourth seed].
    #[arg(long, value_name = "RULES")]
    rules_off: Option<String>,
}

#[derive(clap::Args, Debug)]
struct Interleavings {
    #[command(flatten)]
    addresses: Addresses,
    #[command(flatten)]
    seeds: SeedFlags,
    /// Play scripts, as this command prints them, instead of seeds.
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["seeds", "duration"])]
    script: Vec<PathBuf>,
    /// Replays that the shrinking of one difference may take.
    #[arg(long, default_value_t = 60)]
    replays: usize,
    /// Take the statements from a file like tests/src/differ/scenario/interleaving/rules.txt.
    #[arg(long, value_name = "FILE")]
    rules: Option<PathBuf>,
    /// Print each story.
    #[arg(long)]
    verbose: bool,
}

/// Runs what the process's arguments ask for.
#[tokio::main]
pub async fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let outcome = match &arguments.command {
        Some(Command::Stories(stories)) => play(stories).await,
        Some(Command::Interleavings(interleavings)) => interleave(interleavings).await,
        None if let Some(rows) = arguments.reads => compare_reads(&arguments, rows).await,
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
    let scratch = if arguments.postgres.is_none() { start_postgres()? } else { None };
    let postgres = arguments.postgres.clone().or(scratch.as_ref().map(PostgresServer::address));
    for seed in arguments.seeds.chosen(USUAL_SEEDS) {
        if stage.is_none() || seed % SEEDS_PER_DATABASE == 0 {
            stage = Some(ComparedDatabases::open(postgres.as_deref()).await.map_err(|error| error.to_string())?);
        }
        let Some(stage) = &mut stage else { continue };
        let rules_off = arguments.rules_off.clone().unwrap_or_default();
        stage.planning = PlanningMode { statistics: arguments.statistics, rules_off };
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

/// Whether no statement reads many more rows than in PostgreSQL.
async fn compare_reads(arguments: &Arguments, rows: usize) -> Result<bool, String> {
    let scratch = if arguments.postgres.is_none() { start_postgres()? } else { None };
    let postgres = arguments.postgres.clone().or(scratch.as_ref().map(PostgresServer::address));
    let postgres = postgres.ok_or("--reads needs PostgreSQL")?;
    let mut report = OutlierReport::default();
    for seed in arguments.seeds.chosen(USUAL_SEEDS) {
        let known = report.scripts.len();
        let ran = report.run(&postgres, seed, arguments.statements, rows).await;
        ran.map_err(|error| format!("seed {seed}: {error}"))?;
        report.scripts[known..].iter().for_each(|script| println!("{script}"));
    }
    println!("{} statements compared, {} of them read too many rows", report.compared, report.scripts.len());
    Ok(report.scripts.is_empty())
}

fn start_postgres() -> Result<Option<PostgresServer>, String> {
    let Some(programs) = programs() else {
        eprintln!("differ: PostgreSQL 15 is not installed, so only Quorate's own plans and layouts are compared");
        return Ok(None);
    };
    PostgresDirectory::create(&programs, "C.UTF-8")?.start(&[]).map(Some)
}

fn summary(report: &Report) {
    println!("{} statements compared, {} of them refused by all", report.checked, report.refused);
    println!("the slowest took {:.1} s on {}", report.slowest.0.as_secs_f64(), report.slowest.1);
    for explanation in excuses::all() {
        let of_this = report.explained.iter().filter(|((name, _), _)| *name == explanation.name);
        println!("{:>7} explained, {}: {}", report.excused(explanation.name), explanation.name, explanation.why);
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
    let grammar = if arguments.groups { grammar.with_groups() } else { grammar };
    let servers = Servers::open(&arguments.addresses).await?;
    if arguments.large_values {
        servers.on_quorate(crate::ALL_VALUES_LARGE).await?;
    }
    let (replays, verbose, vectors) = (arguments.replays, arguments.verbose, arguments.vectors);
    let mut run = StoryRunner {
        servers: &servers,
        grammar,
        replays,
        verbose,
        vectors,
        stream: arguments.stream,
        rules_off: arguments.rules_off.clone(),
        report: Default::default(),
    };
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

async fn play_seeds(run: &mut StoryRunner<'_>, arguments: &Stories) -> Result<(), String> {
    // After Ctrl-C the story is finished, so that its databases and roles are dropped.
    let interrupt = tokio::spawn(tokio::signal::ctrl_c());
    for seed in arguments.seeds.chosen(USUAL_SEEDS).take_while(|_| !interrupt.is_finished()) {
        let known = run.report.differences.len();
        run.seed(seed).await?;
        run.report.differences[known..].iter().for_each(|(_, _, script)| println!("{script}"));
    }
    Ok(())
}

async fn play_scripts(run: &mut StoryRunner<'_>, arguments: &Stories) -> Result<(), String> {
    for file in &arguments.script {
        run.script(&file.to_string_lossy(), &Step::script(&read(file)?)).await?;
    }
    run.report.differences.iter().for_each(|(_, _, script)| println!("{script}"));
    Ok(())
}

/// Whether the interleavings show nothing unexplained.
async fn interleave(arguments: &Interleavings) -> Result<bool, String> {
    let rules = arguments.rules.as_deref().map_or_else(|| Ok(interleaving::RULES.to_owned()), read)?;
    let servers = Servers::open(&arguments.addresses).await?;
    let (replays, verbose) = (arguments.replays, arguments.verbose);
    let mut run = interleaving::InterleavingRunner { servers: &servers, replays, verbose, report: Default::default() };
    // After Ctrl-C the story is finished, so that its databases are dropped.
    let interrupt = tokio::spawn(tokio::signal::ctrl_c());
    let seeds = arguments.seeds.chosen(if arguments.script.is_empty() { USUAL_SEEDS } else { 0..0 });
    let seeded = seeds.map(|seed| (format!("seed {seed}"), Story::of_seed(&rules, seed)));
    let script = |file: &PathBuf| (file.display().to_string(), read(file).and_then(|text| Story::of_script(&text)));
    let stories = arguments.script.iter().map(script).chain(seeded);
    let played = run.play(stories.take_while(|_| !interrupt.is_finished())).await;
    let report = run.report;
    servers.close().await;
    print!("{report}");
    played.map(|()| report.differences.is_empty())
}

fn read(file: &Path) -> Result<String, String> {
    std::fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))
}
