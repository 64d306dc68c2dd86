//! Begins a move, or goes on with one: schema, publication, subscription.

use super::super::CommandContext;
use super::super::units::counted;
use super::finish::follow_again;
use super::plan::MigrationPlan;
use super::progress;
use super::remove::drop_slot;
use super::report::{MigrationReport, ReportLevel, say};
use super::source::{NAME, SourceDatabase};
use super::sql::{RelationName, SETTINGS, only, some};
use super::state::{MigrationState, StateFact};
use super::stop::{StopSignal, is_passing};
use super::target::TargetDatabase;
use super::{Destination, MigrateArgs, checks, left_out};
use crate::client::SqlError;
use crate::render::harmless;
use crate::repl::literal;
use crate::terminal::tell;
use quorate_pgclient::without_password;
use std::collections::BTreeSet;

const ABANDON: &str = "Give the move up with --abandon, drop the target's database, and begin again.";

pub(super) async fn start(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    destination: &Destination<'_>,
) -> Result<(), StopSignal> {
    if target.exists && !args.check {
        target.lock(context).await?;
    }
    let mut state = match MigrationState::read(target, source).await? {
        Some(_) if args.check => {
            return Err(StopSignal::failed(
                "this move has begun already",
                "Without --check, the command shows its progress.",
            ));
        }
        Some(state) => state,
        None => {
            let plan = MigrationPlan::make(context, source, target).await?;
            approve(&plan, args)?;
            if args.check {
                return Ok(());
            }
            if !target.exists {
                match target.create(&plan.accepted.locale).await {
                    // Another run was faster.
                    Err(error) if error.sqlstate.as_deref() == Some("42P04") => {
                        return Err(StopSignal::Again(error.into()));
                    }
                    created => created?,
                }
                *target = TargetDatabase::open(destination).await?;
                target.lock(context).await?;
            }
            load(context, plan, source, target).await?
        }
    };
    match state.get(StateFact::Ended).map(String::as_str) {
        Some("abandoned") => return Err(StopSignal::failed("this move is being given up", ABANDON)),
        _ if state.has(StateFact::Released) => {
            let hint = "Run --finish again, or end it without the comparison with --abandon.";
            return Err(StopSignal::failed("writers may have started on the target, so no more rows move", hint));
        }
        _ => {}
    }
    let tables = publish(source, target, &state).await?;
    subscribe(context, source, target, &mut state, &tables).await?;
    // Watching may take hours, and changes nothing.
    target.unlock().await?;
    progress::await_copy(context, source, target).await?;
    refresh_views(context, source, target, false).await?;
    let lag = progress::await_catching_up(context, source, target).await?;
    context.note(&format!("The target follows the source, {:.1} s behind.", lag.as_secs_f64()));
    context.note("Next: stop the writers of the source, and run this command with --finish.");
    Ok(())
}

/// Shows the report, and fails unless it allows the move.
fn approve(plan: &MigrationPlan, args: &MigrateArgs) -> Result<(), StopSignal> {
    let report = &plan.report;
    say(&plan.heading)?;
    if args.all { report.print() } else { report.print_briefly() }?;
    say(&report.summary())?;
    if report.count(ReportLevel::Blocker) > 0 {
        return Err(StopSignal::check_failed(
            "the move cannot begin; nothing was changed",
            "Remove the blockers above.",
        ));
    }
    if report.count(ReportLevel::Loss) > 0 && !args.accept_losses {
        let hint = "Remove the causes of the losses above, or agree to them with --accept-losses.";
        return Err(StopSignal::check_failed("not everything would carry over; nothing was changed", hint));
    }
    Ok(())
}

/// Creates the roles, the schema and the state, all or nothing.
async fn load(
    context: &CommandContext,
    plan: MigrationPlan,
    source: &SourceDatabase,
    target: &mut TargetDatabase,
) -> Result<MigrationState, SqlError> {
    let bar = context.bar("schema").with_finish(indicatif::ProgressFinish::AndClear);
    bar.set_length(plan.accepted.statements.len() as u64);
    target.run("BEGIN").await?;
    // The state comes first, before the schema's default privileges.
    let mut state = MigrationState::create(target, source).await?;
    state.add(target, StateFact::Statement, plan.fingerprints).await?;
    state.add(target, StateFact::LeftOut, plan.left_out).await?;
    state.add(target, StateFact::Differs, plan.accepted.differences.facts()).await?;
    for statement in &plan.accepted.statements {
        target.run(&statement.sql).await?;
        bar.inc(1);
    }
    target.run("COMMIT").await?;
    target.run(SETTINGS).await?;
    bar.finish_and_clear();
    context
        .note(&format!("Created the roles and the schema: {}.", counted(plan.accepted.tables.len() as u64, "table")));
    Ok(state)
}

/// Publishes the tables that both sides have, and returns them. In a later run, that adds those that the user has
/// created on both sides since.
async fn publish(
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &MigrationState,
) -> Result<BTreeSet<RelationName>, StopSignal> {
    let exists = has_publication(source, state).await?;
    let (present, published) = (target.tables().await?, source.published().await?);
    let (tables, absent): (BTreeSet<RelationName>, BTreeSet<RelationName>) =
        source.tables().await?.into_iter().partition(|table| present.contains(table));
    let absent: Vec<&RelationName> = absent.iter().filter(|table| !left_out::has_table(state, table)).collect();
    if !absent.is_empty() {
        let names = harmless(&some(absent));
        tell(format_args!("warning: the target lacks {names}; create each there, and run this command again"));
    }
    let new: BTreeSet<RelationName> = tables.difference(&published).cloned().collect();
    if exists && new.is_empty() {
        return Ok(tables);
    }
    let mut report = MigrationReport::default();
    checks::tables(source, &new, &mut report).await?;
    if exists {
        check_fresh(target, &new, &mut report).await?;
    }
    if report.count(ReportLevel::Blocker) > 0 {
        report.print()?;
        return Err(StopSignal::check_failed("not all tables can be published", "Remove the blockers above."));
    }
    let sql = if exists {
        format!("ALTER PUBLICATION {NAME} ADD TABLE {}", only(&new))
    } else {
        let list = if new.is_empty() { String::new() } else { format!(" FOR TABLE {}", only(&new)) };
        format!("CREATE PUBLICATION {NAME}{list}; COMMENT ON PUBLICATION {NAME} IS {}", literal(&state.label()))
    };
    source.session.run(&sql).await?;
    Ok(tables)
}

/// A table that joins the move is copied, so the target's must have no rows, and must not follow an earlier table of
/// its name.
async fn check_fresh(
    target: &mut TargetDatabase,
    tables: &BTreeSet<RelationName>,
    report: &mut MigrationReport,
) -> Result<(), SqlError> {
    let subscribed = target.subscribed().await?;
    for table in tables {
        let text = if subscribed.contains(table) {
            "the source has replaced these tables, or stopped publishing them; drop and create them at the target"
        } else if target.row(&format!("SELECT EXISTS (SELECT FROM ONLY {})", table.sql())).await? == ["t"] {
            "the rows of these new tables come from the source; empty them at the target"
        } else {
            continue;
        };
        report.add(ReportLevel::Blocker, text, [table.to_string()]);
    }
    Ok(())
}

/// Whether the source has this move's publication. Fails if the move cannot go on with what it has.
pub(super) async fn has_publication(source: &mut SourceDatabase, state: &MigrationState) -> Result<bool, StopSignal> {
    match source.publication().await? {
        Some(label) if label == state.label() => Ok(true),
        None if !state.has(StateFact::Subscribed) => Ok(false),
        Some(_) => Err(StopSignal::failed("the source's publication belongs to a move to another target", ABANDON)),
        None => Err(StopSignal::failed(format!("the publication {NAME} was dropped at the source"), ABANDON)),
    }
}

async fn subscribe(
    context: &CommandContext,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), StopSignal> {
    let connection = source.for_nodes();
    match target.subscription().await? {
        None if state.has(StateFact::Subscribed) => {
            return Err(StopSignal::failed(format!("the subscription {NAME} was dropped at the target"), ABANDON));
        }
        None => {
            // An interrupted CREATE SUBSCRIPTION may have left it.
            drop_slot(source).await?;
            context.note("Subscribing; this waits for the transactions that are open at the source.");
            let (connection, slot) = (literal(&connection), literal(&source.slot()));
            let sql = format!(
                "CREATE SUBSCRIPTION {NAME} CONNECTION {connection} PUBLICATION {NAME} WITH (slot_name = {slot})"
            );
            target.run(&sql).await.map_err(of_nodes)?;
        }
        // The slot of a recovered target may go on without an error, although rows are missing.
        Some(subscription) if subscription.error.starts_with("the cluster was recovered") => {
            return Err(StopSignal::failed("the target was recovered, and may have lost rows that had moved", ABANDON));
        }
        Some(subscription) => {
            if !matches!(subscription.state.as_str(), "copying" | "streaming") {
                // The password may be new. An address from an earlier --source-for-nodes stays.
                let sql = format!(
                    "SELECT subconninfo FROM pg_subscription \
                     WHERE oid IN (SELECT subid FROM quorate.subscriptions WHERE {})",
                    target.is_ours()
                );
                if source.has_address_for_nodes() || target.row(&sql).await? == [without_password(&connection)] {
                    target.alter_subscription(&format!("CONNECTION {}", literal(&connection))).await?;
                }
                follow_again(target, state).await?;
            }
            if !tables.is_subset(&target.subscribed().await?) {
                target.alter_subscription("REFRESH PUBLICATION").await.map_err(of_nodes)?;
            }
        }
    }
    if !state.has(StateFact::Subscribed) {
        state.add(target, StateFact::Subscribed, [String::new()]).await?;
    }
    expect_slot(source).await
}

/// Fails without the move's slot. A copy of the source has its identity and its publication, but no slot.
pub(super) async fn expect_slot(source: &mut SourceDatabase) -> Result<(), StopSignal> {
    let sql = format!("SELECT count(*) FROM pg_replication_slots WHERE slot_name = {}", literal(&source.slot()));
    if source.session.row(&sql).await? == ["0"] {
        let message =
            format!("the source has no slot {}: it was dropped, or the nodes reach another server", source.slot());
        let hint = "Name the server that the nodes follow. If its slot is gone, run --abandon and begin again.";
        return Err(StopSignal::failed(message, hint));
    }
    Ok(())
}

/// The error of a statement for which a node connects to the source.
fn of_nodes(error: SqlError) -> StopSignal {
    let is_login = error.sqlstate.as_deref().is_some_and(|code| code.starts_with("08") || code.starts_with("28"));
    if is_passing(&error) || !is_login {
        return error.into();
    }
    error.with_hint("The nodes connect to the source themselves; --source-for-nodes gives them another address.").into()
}

/// Fills the materialized views that are filled at the source: all, or only those that are still empty. A view that
/// fails must not hold up the move.
pub(super) async fn refresh_views(
    context: &CommandContext,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    all: bool,
) -> Result<(), StopSignal> {
    let filled: BTreeSet<RelationName> = source.session.names("c.relkind = 'm' AND c.relispopulated").await?;
    // The dump has created each view after those that it reads.
    let mut views: Vec<RelationName> =
        target.names(&format!("c.relkind = 'm' AND ({all} OR NOT c.relispopulated)")).await?;
    views.retain(|view| filled.contains(view));
    if !views.is_empty() {
        context.note(&format!("Refreshing {}.", counted(views.len() as u64, "materialized view")));
    }
    for view in views {
        // A view's functions may rely on the settings of ordinary sessions, and writers must not make it fail.
        target.run("RESET ALL; SET statement_timeout = 0; BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE").await?;
        match target.run(&format!("REFRESH MATERIALIZED VIEW {}", view.sql())).await {
            Err(error) if is_passing(&error) => return Err(error.into()),
            Err(error) => tell(harmless(&format!("warning: {view} is not refreshed: {}", error.message))),
            Ok(()) => {}
        }
        target.run("COMMIT").await?;
        target.run(SETTINGS).await?;
    }
    Ok(())
}
