//! The steps of TPC-C that make, test and drop its tables.

use super::super::{CommandContext, units};
use super::steps::{print_status, target_failure};
use super::{BenchStep, TpccArgs, progress, usage};
use crate::exit::{ExitStatus, Failure};
use quorate_bench::target::{Target, TargetError};
use quorate_bench::tpcc::{
    self, AcidTestResult, ConsistencyCondition, GuardedTarget, LoadPlan, LoadProgress, Options, TransactionCounts,
};
use serde_json::json;
use std::io::Write;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::Instant;

/// Refuses to write to a user's tables or routines, unless `--drop` allows it. It also fails if the database does not answer.
/// Returns the target that the steps must use.
pub(super) async fn check_ownership(
    context: &CommandContext,
    args: &TpccArgs,
    mut target: Arc<dyn Target>,
) -> Result<Arc<dyn Target>, Failure> {
    if args.drop || args.step == Some(BenchStep::Check) {
        // A load uses every server, and must not drop the old data before it finds one down.
        let needed = if args.includes(BenchStep::Init) { target.nodes().unwrap_or(1) } else { 1 };
        for index in 0..needed {
            target.connect(index).await.map_err(target_failure)?;
        }
        return Ok(target);
    }
    let failure = |error| refusal_or_failure(args, error);
    if args.step == Some(BenchStep::Run) {
        // A run may list spare servers, to which terminals move when theirs fails.
        let guarded = GuardedTarget::new(target);
        for (server, error) in guarded.check_reachable().await.map_err(failure)? {
            usage::warn(context, &format!("URL number {} cannot be used yet: {}", server + 1, error.message));
        }
        target = Arc::new(guarded);
    } else {
        tpcc::check_tables_are_own(target.as_ref()).await.map_err(failure)?;
    }
    if args.procedures && matches!(args.step, None | Some(BenchStep::Run)) {
        tpcc::check_procedures_are_own(target.as_ref()).await.map_err(failure)?;
    }
    Ok(target)
}

fn refusal_or_failure(args: &TpccArgs, error: TargetError) -> Failure {
    if args.drop || !tpcc::is_refusal(&error) {
        return target_failure(error);
    }
    let remedy = match args.step {
        Some(BenchStep::Run | BenchStep::Acid) => "Use an empty database, or add --drop to overwrite what is there",
        Some(BenchStep::Cleanup) => "Add --drop to drop that too, with all that depends on it",
        _ if args.range.is_some() => "Use an empty database, or let `cleanup --drop` drop what is in the way",
        _ => "Use an empty database, or add --drop to drop what is in the way, with all that depends on it",
    };
    target_failure(error).with_hint(format!("Nothing was changed. {remedy}."))
}

/// The failure of a step that needs loaded data, with a hint if that is absent or incomplete.
pub(super) fn data_failure(error: TargetError) -> Failure {
    let hint = match error.sqlstate.as_str() {
        "42P01" => "Load the data with `quorate bench tpcc init`.",
        "55000" => "Let the load of every range finish, or load anew with `quorate bench tpcc init`.",
        _ => return target_failure(error),
    };
    target_failure(error).with_hint(hint)
}

pub(super) async fn load(
    context: &CommandContext,
    target: &Arc<dyn Target>,
    options: &Options,
    args: &TpccArgs,
) -> Result<(), Failure> {
    let started = Instant::now();
    let mut plan = LoadPlan::new(options, args.layout());
    plan.range = args.range.clone();
    if args.drop {
        tpcc::drop_tables(target.as_ref(), plan.layout, plan.warehouses).await.map_err(target_failure)?;
    }

    let counted = Arc::new(LoadProgress::default());
    let shown = progress::show_load_progress(context, counted.clone());
    let loaded = plan.load(target.clone(), counted.clone()).await;
    shown.finish();
    let is_complete = loaded.map_err(|error| load_failure(args, error))?;
    print_status(context, &format!("loaded {} rows in {:.1} s", counted.rows().0, started.elapsed().as_secs_f64()));

    if plan.range.is_some() {
        let state = if is_complete { "the load is complete" } else { "other ranges are still missing" };
        print_status(context, state);
    }
    if is_complete {
        tpcc::analyze(target.as_ref()).await.map_err(target_failure)?;
    }
    Ok(())
}

fn load_failure(args: &TpccArgs, error: TargetError) -> Failure {
    match error.sqlstate.as_str() {
        "22023" if args.range.is_some() => Failure::new(ExitStatus::Usage, error.message)
            .with_hint("Give -w the number of warehouses of all drivers together."),
        "55000" if args.range.is_some() => target_failure(error).with_hint(
            "Each driver needs its own range, and the same -w, --seed, --partitioned and --fks. \
             To begin anew, run `quorate bench tpcc cleanup` first.",
        ),
        _ => refusal_or_failure(args, error),
    }
}

pub(super) async fn cleanup(
    context: &CommandContext,
    args: &TpccArgs,
    target: &Arc<dyn Target>,
) -> Result<(), Failure> {
    let dropped = match args.drop {
        true => tpcc::force_cleanup(target.as_ref()).await,
        false => tpcc::cleanup(target.as_ref()).await,
    };
    let dropped = dropped.map_err(|error| refusal_or_failure(args, error))?;
    let tables = units::pluralize(dropped.tables as u64, "table");
    let routines = units::pluralize(dropped.routines as u64, "routine");
    print_status(context, &format!("dropped {tables} and {routines}"));
    Ok(())
}

pub(super) async fn check(
    context: &CommandContext,
    target: &Arc<dyn Target>,
) -> Result<(Vec<ConsistencyCondition>, TransactionCounts), Failure> {
    let started = Instant::now();
    let shown = progress::show_check_progress(context);
    let checked = tpcc::check(target.as_ref()).await;
    shown.finish();
    let checked = checked.map_err(data_failure)?;
    print_status(context, &format!("checked in {:.1} s", started.elapsed().as_secs_f64()));
    Ok(checked)
}

pub(super) fn report_consistency(args: &TpccArgs, conditions: &[ConsistencyCondition]) -> Result<(), Failure> {
    let holding = conditions.iter().filter(|condition| condition.violations == 0).count();
    let pass = holding == conditions.len();
    let mut out = std::io::stdout().lock();
    if args.json {
        let entry =
            |it: &ConsistencyCondition| json!({"clause": it.clause, "violations": it.violations, "rule": it.rule});
        let list = Vec::from_iter(conditions.iter().map(entry));
        writeln!(out, "{}", json!({"schema": 1, "pass": pass, "conditions": list}))?;
    } else {
        for ConsistencyCondition { clause, rule, violations } in conditions {
            let state = match violations {
                0 => "ok".to_owned(),
                _ => units::pluralize(violations.unsigned_abs(), "violation"),
            };
            writeln!(out, "  {clause:<10} {state:<18} {rule}")?;
        }
        let rows = if pass { ", and the row counts are right" } else { "" };
        writeln!(out, "  {holding} of {} conditions hold{rows}", conditions.len())?;
    }
    verdict(pass)
}

pub(super) async fn acid(context: &CommandContext, args: &TpccArgs, target: &Arc<dyn Target>) -> Result<(), Failure> {
    let (status, watched) = watch::channel("connecting".to_owned());
    let shown = progress::show_status_line(context, watched);
    let announce = |clause: &str| drop(status.send_replace(format!("testing clause {clause}")));
    let tested = tpcc::test_acid(target.as_ref(), args.isolation, args.options().seed, &announce).await;
    shown.finish();
    report_acid(args, &tested.map_err(data_failure)?)
}

fn report_acid(args: &TpccArgs, results: &[AcidTestResult]) -> Result<(), Failure> {
    let passed = results.iter().filter(|result| result.pass).count();
    let pass = passed == results.len();
    let isolation = args.isolation.sql().to_lowercase();
    let mut out = std::io::stdout().lock();
    if args.json {
        writeln!(out, "{}", json!({"schema": 1, "pass": pass, "isolation": isolation, "tests": results}))?;
    } else {
        for AcidTestResult { clause, name, pass, observed, .. } in results {
            writeln!(out, "  {clause}  {:<6}  {name:<34}  {observed}", if *pass { "ok" } else { "FAILED" })?;
        }
        writeln!(
            out,
            "  {passed} of {} tests of atomicity and isolation pass at {isolation} (unaudited)",
            results.len()
        )?;
    }
    verdict(pass)
}

fn verdict(pass: bool) -> Result<(), Failure> {
    if pass { Ok(()) } else { Err(Failure::already_reported(ExitStatus::CheckFailed)) }
}
