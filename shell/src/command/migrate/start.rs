//! Begins a move, or goes on with one: schema, publication, subscription.

use super::super::CommandContext;
use super::super::units::pluralize;
use super::finish::resume_replication;
use super::plan::MigrationPlan;
use super::progress;
use super::remove::drop_slot;
use super::report::{MigrationReport, ReportLevel, print_result_line};
use super::source::{PUBLICATION_NAME, SourceDatabase};
use super::sql::{RelationName, SESSION_SETUP_SQL, abbreviated_list, only_tables_sql};
use super::state::{MigrationState, MigrationStateKey};
use super::stop::{MigrationStop, is_transient};
use super::target::TargetDatabase;
use super::{Destination, MigrateArgs, checks, left_out};
use crate::client::SqlError;
use crate::render::sanitize_message;
use crate::repl::literal;
use crate::terminal::print_message;
use quorate_pgclient::without_password;
use std::collections::BTreeSet;

const ABANDON_HINT: &str = "Give the move up with --abandon, drop the target's database, and begin again.";

pub(super) async fn start(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    destination: &Destination<'_>,
) -> Result<(), MigrationStop> {
    if target.exists && !args.check {
        target.lock(context).await?;
    }
    let mut state = match MigrationState::read(target, source).await? {
        Some(_) if args.check => {
            return Err(MigrationStop::failed(
                "this move has begun already",
                "Without --check, the command shows its progress.",
            ));
        }
        Some(state) => state,
        None => {
            let plan = MigrationPlan::make(context, source, target).await?;
            check_plan_allowed(&plan, args)?;
            if args.check {
                return Ok(());
            }
            if !target.exists {
                match target.create(&plan.accepted.locale).await {
                    // Another run was faster.
                    Err(error) if error.sqlstate.as_deref() == Some("42P04") => {
                        return Err(MigrationStop::Again(error.into()));
                    }
                    created => created?,
                }
                *target = TargetDatabase::open(destination).await?;
                target.lock(context).await?;
            }
            load(context, plan, source, target).await?
        }
    };
    match state.get(MigrationStateKey::Ended).map(String::as_str) {
        Some("abandoned") => return Err(MigrationStop::failed("this move is being given up", ABANDON_HINT)),
        _ if state.has(MigrationStateKey::Released) => {
            let hint = "Run --finish again, or end it without the comparison with --abandon.";
            return Err(MigrationStop::failed("writers may have started on the target, so no more rows move", hint));
        }
        _ => {}
    }
    let tables = publish_tables(source, target, &state).await?;
    subscribe(context, source, target, &mut state, &tables).await?;
    // Watching may take hours, and changes nothing.
    target.release_advisory_lock().await?;
    progress::await_copy(context, source, target).await?;
    refresh_views(context, source, target, false).await?;
    let lag = progress::await_catch_up(context, source, target).await?;
    context.print_progress(&format!("The target follows the source, {:.1} s behind.", lag.as_secs_f64()));
    context.print_progress("Next: stop the writers of the source, and run this command with --finish.");
    Ok(())
}

/// Shows the report, and fails unless it allows the move.
fn check_plan_allowed(plan: &MigrationPlan, args: &MigrateArgs) -> Result<(), MigrationStop> {
    let report = &plan.report;
    print_result_line(&plan.heading)?;
    if args.all { report.print() } else { report.print_one_screen() }?;
    print_result_line(&report.summary())?;
    if report.count(ReportLevel::Blocker) > 0 {
        return Err(MigrationStop::check_failed(
            "the move cannot begin; nothing was changed",
            "Remove the blockers above.",
        ));
    }
    if report.count(ReportLevel::Loss) > 0 && !args.accept_losses {
        let hint = "Remove the causes of the losses above, or agree to them with --accept-losses.";
        return Err(MigrationStop::check_failed("not everything would carry over; nothing was changed", hint));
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
    let bar = context.progress_bar("schema").with_finish(indicatif::ProgressFinish::AndClear);
    bar.set_length(plan.accepted.statements.len() as u64);
    target.run("BEGIN").await?;
    // The state comes first, before the schema's default privileges.
    let mut state = MigrationState::create(target, source).await?;
    state.add(target, MigrationStateKey::Statement, plan.fingerprints).await?;
    state.add(target, MigrationStateKey::LeftOut, plan.left_out).await?;
    state.add(target, MigrationStateKey::Differs, plan.accepted.differences.state_entries()).await?;
    for statement in &plan.accepted.statements {
        target.run(&statement.sql).await?;
        bar.inc(1);
    }
    target.run("COMMIT").await?;
    target.run(SESSION_SETUP_SQL).await?;
    bar.finish_and_clear();
    context.print_progress(&format!(
        "Created the roles and the schema: {}.",
        pluralize(plan.accepted.tables.len() as u64, "table")
    ));
    Ok(state)
}

/// Publishes the tables that both sides have, and returns them. In a later run, that adds those that the user has
/// created on both sides since.
async fn publish_tables(
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &MigrationState,
) -> Result<BTreeSet<RelationName>, MigrationStop> {
    let exists = has_publication(source, state).await?;
    let (present, published) = (target.tables().await?, source.published_tables().await?);
    let (tables, absent): (BTreeSet<RelationName>, BTreeSet<RelationName>) =
        source.publishable_tables().await?.into_iter().partition(|table| present.contains(table));
    let absent: Vec<&RelationName> =
        absent.iter().filter(|table| !left_out::is_table_loss_accepted(state, table)).collect();
    if !absent.is_empty() {
        let names = sanitize_message(&abbreviated_list(absent));
        print_message(format_args!("warning: the target lacks {names}; create each there, and run this command again"));
    }
    let new: BTreeSet<RelationName> = tables.difference(&published).cloned().collect();
    if exists && new.is_empty() {
        return Ok(tables);
    }
    let mut report = MigrationReport::default();
    checks::check_tables(source, &new, &mut report).await?;
    if exists {
        check_target_tables_unused(target, &new, &mut report).await?;
    }
    if report.count(ReportLevel::Blocker) > 0 {
        report.print()?;
        return Err(MigrationStop::check_failed("not all tables can be published", "Remove the blockers above."));
    }
    let sql = if exists {
        format!("ALTER PUBLICATION {PUBLICATION_NAME} ADD TABLE {}", only_tables_sql(&new))
    } else {
        let list = if new.is_empty() { String::new() } else { format!(" FOR TABLE {}", only_tables_sql(&new)) };
        format!(
            "CREATE PUBLICATION {PUBLICATION_NAME}{list}; COMMENT ON PUBLICATION {PUBLICATION_NAME} IS {}",
            literal(&state.migration_label())
        )
    };
    source.session.run(&sql).await?;
    Ok(tables)
}

/// A table that joins the move is copied, so the target's must have no rows, and must not follow an earlier table of
/// its name.
async fn check_target_tables_unused(
    target: &mut TargetDatabase,
    tables: &BTreeSet<RelationName>,
    report: &mut MigrationReport,
) -> Result<(), SqlError> {
    let subscribed = target.subscribed_tables().await?;
    for table in tables {
        let text = if subscribed.contains(table) {
            "the source has replaced these tables, or stopped publishing them; drop and create them at the target"
        } else if target.row(&format!("SELECT EXISTS (SELECT FROM ONLY {})", table.to_quoted_sql())).await? == ["t"] {
            "the rows of these new tables come from the source; empty them at the target"
        } else {
            continue;
        };
        report.add(ReportLevel::Blocker, text, [table.to_string()]);
    }
    Ok(())
}

/// Whether the source has this move's publication. Fails if the move cannot go on with what it has.
pub(super) async fn has_publication(
    source: &mut SourceDatabase,
    state: &MigrationState,
) -> Result<bool, MigrationStop> {
    match source.publication_comment().await? {
        Some(label) if label == state.migration_label() => Ok(true),
        None if !state.has(MigrationStateKey::Subscribed) => Ok(false),
        Some(_) => {
            Err(MigrationStop::failed("the source's publication belongs to a move to another target", ABANDON_HINT))
        }
        None => Err(MigrationStop::failed(
            format!("the publication {PUBLICATION_NAME} was dropped at the source"),
            ABANDON_HINT,
        )),
    }
}

async fn subscribe(
    context: &CommandContext,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), MigrationStop> {
    let connection = source.subscription_conninfo();
    match target.subscription().await? {
        None if state.has(MigrationStateKey::Subscribed) => {
            return Err(MigrationStop::failed(
                format!("the subscription {PUBLICATION_NAME} was dropped at the target"),
                ABANDON_HINT,
            ));
        }
        None => {
            // An interrupted CREATE SUBSCRIPTION may have left it.
            drop_slot(source).await?;
            if source.has_certificate_for_nodes() {
                context.print_progress(
                    "The target keeps the certificate and its key for as long as it follows the source.",
                );
            }
            context.print_progress("Subscribing; this waits for the transactions that are open at the source.");
            let (connection, slot) = (literal(&connection), literal(&source.slot_name()));
            let sql = format!(
                "CREATE SUBSCRIPTION {PUBLICATION_NAME} CONNECTION {connection} PUBLICATION {PUBLICATION_NAME} WITH (slot_name = {slot})"
            );
            target.run(&sql).await.map_err(node_to_source_error)?;
        }
        // The slot of a recovered target may go on without an error, although rows are missing.
        Some(subscription) if subscription.error.starts_with("the cluster was recovered") => {
            return Err(MigrationStop::failed(
                "the target was recovered, and may have lost rows that had moved",
                ABANDON_HINT,
            ));
        }
        Some(subscription) => {
            if !matches!(subscription.state.as_str(), "copying" | "streaming") {
                // The password may be new. An address from an earlier --source-for-nodes stays.
                let sql = format!(
                    "SELECT subconninfo FROM pg_subscription \
                     WHERE oid IN (SELECT subid FROM quorate.subscriptions WHERE {})",
                    target.own_subscription_condition()
                );
                if source.has_address_for_nodes() || target.row(&sql).await? == [without_password(&connection)] {
                    target.alter_subscription(&format!("CONNECTION {}", literal(&connection))).await?;
                }
                resume_replication(target, state).await?;
            }
            if !tables.is_subset(&target.subscribed_tables().await?) {
                target.alter_subscription("REFRESH PUBLICATION").await.map_err(node_to_source_error)?;
            }
        }
    }
    if !state.has(MigrationStateKey::Subscribed) {
        state.add(target, MigrationStateKey::Subscribed, [String::new()]).await?;
    }
    require_slot(source).await
}

/// Fails without the move's slot. A copy of the source has its identity and its publication, but no slot.
pub(super) async fn require_slot(source: &mut SourceDatabase) -> Result<(), MigrationStop> {
    let sql = format!("SELECT count(*) FROM pg_replication_slots WHERE slot_name = {}", literal(&source.slot_name()));
    if source.session.row(&sql).await? == ["0"] {
        let message =
            format!("the source has no slot {}: it was dropped, or the nodes reach another server", source.slot_name());
        let hint = "Name the server that the nodes follow. If its slot is gone, run --abandon and begin again.";
        return Err(MigrationStop::failed(message, hint));
    }
    Ok(())
}

/// The error of a statement for which a node connects to the source.
fn node_to_source_error(error: SqlError) -> MigrationStop {
    let is_login = error.sqlstate.as_deref().is_some_and(|code| code.starts_with("08") || code.starts_with("28"));
    if is_transient(&error) || !is_login {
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
) -> Result<(), MigrationStop> {
    let filled: BTreeSet<RelationName> =
        source.session.query_relation_names("c.relkind = 'm' AND c.relispopulated").await?;
    // The dump has created each view after those that it reads.
    let mut views: Vec<RelationName> =
        target.query_relation_names(&format!("c.relkind = 'm' AND ({all} OR NOT c.relispopulated)")).await?;
    views.retain(|view| filled.contains(view));
    if !views.is_empty() {
        context.print_progress(&format!("Refreshing {}.", pluralize(views.len() as u64, "materialized view")));
    }
    for view in views {
        // A view's functions may rely on the settings of ordinary sessions, and writers must not make it fail.
        target.run("RESET ALL; SET statement_timeout = 0; BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE").await?;
        match target.run(&format!("REFRESH MATERIALIZED VIEW {}", view.to_quoted_sql())).await {
            Err(error) if is_transient(&error) => return Err(error.into()),
            Err(error) => {
                print_message(sanitize_message(&format!("warning: {view} is not refreshed: {}", error.message)))
            }
            Ok(()) => {}
        }
        target.run("COMMIT").await?;
        target.run(SESSION_SETUP_SQL).await?;
    }
    Ok(())
}
