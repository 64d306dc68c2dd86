//! The steps: load, run, check; and the report at the end.

use super::super::CommandContext;
use super::html::{self, TimeSeries};
use super::{BenchStep, TpccArgs, profile, progress};
use crate::exit::{ExitStatus, Failure};
use quorate_bench::target::{Target, TargetError};
use quorate_bench::tpcc::{
    self, ConsistencyCondition, LiveCounters, LoadProgress, Options, Report, RunResults, TransactionCounts,
};
use serde::Serialize;
use std::io::Write;
use std::sync::Arc;
use tokio::time::Instant;

/// Runs one step, or all.
pub(super) async fn run(context: &CommandContext, args: &TpccArgs, target: &Arc<dyn Target>) -> Result<(), Failure> {
    let options = args.options();
    let all = args.step.is_none();
    check_ownership(args, target.as_ref()).await?;
    let page = args.html.as_deref().map(|path| create(path, args)).transpose()?;
    let mut record = TimeSeries::default();
    if all || args.step == Some(BenchStep::Init) {
        load(context, target, &options, args).await?;
    }
    let results = match args.step {
        None | Some(BenchStep::Run) => Some(
            run_benchmark(context, target, (&options, args.procedures), page.is_some().then_some(&mut record)).await?,
        ),
        _ => None,
    };
    let checked = match args.step {
        None | Some(BenchStep::Check) => Some(check(context, target).await?),
        _ => None,
    };
    match (results, checked) {
        (Some(results), checked) => {
            // The driver's counts lack the commits from before this run.
            let known = checked.as_ref().map(|(conditions, counted)| (conditions.as_slice(), *counted));
            let layout = if args.partitioned && all { ", partitioned" } else { "" };
            let found = Report::new(
                target.describe() + layout + if args.procedures { ", procedures" } else { "" },
                &options,
                &results,
                known,
            );
            if let Some(mut page) = page {
                page.write_all(html::render_page(&found, &record, known.map_or(&[], |known| known.0)).as_bytes())?;
            }
            print_report(args, &found)
        }
        (None, Some((conditions, _))) => report_consistency(args, &conditions),
        (None, None) => Ok(()),
    }
}

/// Refuses to write to a user's tables or routines, unless `--drop` allows it.
pub(super) async fn check_ownership(args: &TpccArgs, target: &dyn Target) -> Result<(), Failure> {
    if args.drop || args.step == Some(BenchStep::Check) {
        return Ok(());
    }
    let failure = |error| refusal_or_failure(args, error);
    tpcc::check_tables_are_own(target).await.map_err(failure)?;
    if args.procedures && args.step != Some(BenchStep::Init) {
        tpcc::check_procedures_are_own(target).await.map_err(failure)?;
    }
    Ok(())
}

fn refusal_or_failure(args: &TpccArgs, error: TargetError) -> Failure {
    if args.drop || !tpcc::is_refusal(&error) {
        return target_failure(error);
    }
    let effect = match args.step {
        Some(BenchStep::Run) => "overwrite what is there",
        _ => "drop what is in the way, with all that depends on it",
    };
    target_failure(error).with_hint(format!("Nothing was changed. Use an empty database, or add --drop to {effect}."))
}

/// Creates the file of `--html` before the run, so that a wrong path does not waste a run.
fn create(path: &std::path::Path, args: &TpccArgs) -> Result<std::fs::File, Failure> {
    if matches!(args.step, Some(BenchStep::Init | BenchStep::Check)) {
        return Err(Failure::new(ExitStatus::Usage, "--html reports a run, and this step has none"));
    }
    std::fs::File::create(path)
        .map_err(|error| Failure::new(ExitStatus::Failed, format!("cannot write {}: {error}", path.display())))
}

async fn load(
    context: &CommandContext,
    target: &Arc<dyn Target>,
    options: &Options,
    args: &TpccArgs,
) -> Result<(), Failure> {
    let started = Instant::now();
    let layout = args.layout();
    if args.drop {
        tpcc::drop_tables(target.as_ref(), layout, options.warehouses).await.map_err(target_failure)?;
    }
    let counted = Arc::new(LoadProgress::default());
    let shown = progress::show_load_progress(context, counted.clone());
    let loaded = tpcc::load_with_layout(target.clone(), options, layout, counted.clone()).await;
    shown.finish();
    loaded.map_err(|error| refusal_or_failure(args, error))?;
    print_status(context, &format!("loaded {} rows in {:.1} s", counted.rows().0, started.elapsed().as_secs_f64()));
    tpcc::analyze(target.as_ref()).await.map_err(target_failure)
}

async fn run_benchmark(
    context: &CommandContext,
    target: &Arc<dyn Target>,
    (options, procedures): (&Options, bool),
    record: Option<&mut TimeSeries>,
) -> Result<RunResults, Failure> {
    let live = Arc::new(LiveCounters::default());
    let shown = progress::show_run_progress(context, options, live.clone());
    let stop = live.clone();
    // After an interrupt, the measurements so far are reported.
    let interrupted = tokio::spawn(async move {
        if tokio::signal::ctrl_c().await.is_ok() {
            stop.stop();
        }
    });
    let running = async {
        match procedures {
            true => tpcc::run_procedures(target.clone(), options, wall_clock_micros(), live.clone()).await,
            false => tpcc::run(target.clone(), options, wall_clock_micros(), live.clone()).await,
        }
    };
    let results = match record {
        None => running.await,
        Some(record) => {
            record.count_commits(target.as_ref(), -1).await;
            let results = tokio::select! {
                results = running => results,
                never = record.record_samples(&live, options.ramp + options.duration) => match never {},
            };
            record.count_commits(target.as_ref(), 1).await;
            results
        }
    };
    interrupted.abort();
    shown.finish();
    results.map_err(target_failure)
}

async fn check(
    context: &CommandContext,
    target: &Arc<dyn Target>,
) -> Result<(Vec<ConsistencyCondition>, TransactionCounts), Failure> {
    let started = Instant::now();
    let shown = progress::show_check_progress(context);
    let checked = tpcc::check(target.as_ref()).await;
    shown.finish();
    let checked = checked.map_err(target_failure)?;
    print_status(context, &format!("checked in {:.1} s", started.elapsed().as_secs_f64()));
    Ok(checked)
}

#[derive(Serialize)]
struct JsonReport<'a> {
    #[serde(flatten)]
    report: &'a Report,
    build: &'static str,
}

fn print_report(args: &TpccArgs, report: &Report) -> Result<(), Failure> {
    let text = if args.json {
        serde_json::to_string(&JsonReport { report, build: profile::NAME })
            .map_err(|error| Failure::new(ExitStatus::Failed, error.to_string()))?
    } else {
        report.text_with_build(&profile::describe("tpcc"))
    };
    writeln!(std::io::stdout(), "{text}")?;
    if report.pass { Ok(()) } else { Err(Failure::already_reported(ExitStatus::CheckFailed)) }
}

fn report_consistency(args: &TpccArgs, conditions: &[ConsistencyCondition]) -> Result<(), Failure> {
    let broken: Vec<&ConsistencyCondition> = conditions.iter().filter(|condition| condition.violations != 0).collect();
    let mut out = std::io::stdout().lock();
    if args.json {
        let list: Vec<_> =
            conditions.iter().map(|it| serde_json::json!({"clause": it.clause, "violations": it.violations})).collect();
        writeln!(out, "{}", serde_json::json!({"schema": 1, "pass": broken.is_empty(), "conditions": list}))?;
    } else {
        for ConsistencyCondition { clause, rule, violations } in conditions {
            let state = if *violations == 0 { "ok".to_owned() } else { format!("{violations} violations") };
            writeln!(out, "  {clause:<10} {state:<16} {rule}")?;
        }
        writeln!(out, "  {} of {} conditions hold", conditions.len() - broken.len(), conditions.len())?;
    }
    if broken.is_empty() { Ok(()) } else { Err(Failure::already_reported(ExitStatus::CheckFailed)) }
}

pub(super) fn target_failure(error: TargetError) -> Failure {
    let exit = ExitStatus::for_statement_error(Some(&error.sqlstate), &error.message);
    Failure::new(exit, error.to_string())
}

pub(super) fn print_status(context: &CommandContext, text: &str) {
    if !context.global.quiet {
        eprintln!("{text}");
    }
}

/// Microseconds since 1970: orders carry the date on which they were entered.
#[expect(clippy::disallowed_methods, reason = "the driver stands outside of the database, and dates are for people")]
fn wall_clock_micros() -> u64 {
    let passed = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(passed.as_micros()).unwrap_or(u64::MAX)
}
