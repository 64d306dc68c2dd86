//! Compares answers to random statements: `differ --seeds 0..1000 --postgres "host=127.0.0.1 user=postgres dbname=differ"`.
//!
//! One script per kind of difference, a summary, and exit code 1 if there was an unexplained one.

use clap::Parser;
use quorate_tests::differ::answer::EXPLAINED;
use quorate_tests::differ::planning::{Planning, Statistics};
use quorate_tests::differ::run::{Limits, Report};
use quorate_tests::differ::stage::Stage;
use std::process::ExitCode;

/// Seeds that share a database: what dropped tables leave behind makes it slower.
const SEEDS_PER_DATABASE: u64 = 25;

/// Send random statements to databases that must answer the same.
#[derive(Parser, Debug)]
struct Arguments {
    /// Seeds: one number, or A..B without B.
    #[arg(long, default_value = "0..20")]
    seeds: String,
    /// Statements per seed.
    #[arg(long, default_value_t = 100)]
    statements: u64,
    /// Kinds of differences that are made small.
    #[arg(long, default_value_t = 40)]
    shrinks: usize,
    /// Where PostgreSQL is, as libpq takes it (`host=... user=... dbname=...`, or an URL). It gets schemas `differ_...` in
    /// this database, whose collation should be C, and whose character type C.UTF-8.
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

#[tokio::main]
async fn main() -> ExitCode {
    let arguments = Arguments::parse();
    match compare(&arguments).await {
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
    let number = |text: &str| text.trim().parse::<u64>().map_err(|error| format!("--seeds {text}: {error}"));
    let seeds = match arguments.seeds.split_once("..") {
        Some((first, end)) => number(first)?..number(end)?,
        None => number(&arguments.seeds)?..number(&arguments.seeds)? + 1,
    };
    let limits = Limits { statements: arguments.statements, shrinks: arguments.shrinks };
    let mut report = Report::default();
    let mut stage = None;
    for seed in seeds.clone() {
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
