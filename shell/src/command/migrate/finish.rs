//! Ends a move: the switch of the writers, then the proof that nothing is missing.
//!
//! ```text
//!   source   lock out writers ─► marker ─► differences ───────────────► compare at the locks' snapshot ─► unlock
//!   target                       applied ─► disable, sequences, way back ─► RELEASE ─► compare at the release's ID
//! ```
//!
//! 1. The command looks for tables, sequences, columns and large objects that would be left behind, and that the
//!    report did not list.
//! 2. It locks the source's tables against writes, and stops if a session or a prepared transaction still writes.
//! 3. It commits a marker at the source. Its arrival proves that all earlier commits have arrived, even asynchronous
//!    ones.
//! 4. It checks that the schema, roles and settings have not changed. It ignores the ways to stop writers: `NOLOGIN`,
//!    connection limits, privileges on the database, and `default_transaction_read_only`.
//! 5. It compares generated columns and those of the less common types, and asks about case, order and stems again.
//! 6. It disables the subscription and sets the sequences. It adds what would have interfered with replication:
//!    `NOT VALID` constraints, and the states of triggers such as `ENABLE ALWAYS`. Then it releases the writers.
//! 7. It refreshes materialized views, and compares each table by its count and a sum of the SHA-256 hashes of its
//!    rows. The hashes leave out the columns whose differences the user has accepted.
//!
//! Until the release is stored, another run starts over. After it, another run only compares and removes.

use super::super::CommandContext;
use super::super::units::pluralize;
use super::differences::ColumnDifferences;
use super::progress::{ProgressDisplay, await_marker_applied};
use super::report::{MigrationReport, ReportLevel, print_result_line};
use super::source::{SourceDatabase, SourceSession};
use super::sql::{RelationName, SEQUENCE_CONDITION, abbreviated_list, all_columns_query, parse_count};
use super::start::{has_publication, refresh_views, require_slot};
use super::state::{MigrationState, MigrationStateKey};
use super::stop::{MigrationStop, is_transient};
use super::target::TargetDatabase;
use super::text_semantics::{self, ComparedDatabases};
use super::{MigrateArgs, compare, dump, failback, left_out, plan, remove, writers};
use crate::client::SqlError;
use crate::render::sanitize_message;
use crate::repl::{literal, up_to_first_string};
use crate::terminal::print_message;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The time for which the locks are held without a waiting writer before the writers count as stopped.
const WRITER_QUIESCE_TIME: Duration = Duration::from_secs(1);
/// Sequences for one statement.
const SEQUENCES_PER_STATEMENT: usize = 250;

pub(super) async fn finish(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
) -> Result<(), MigrationStop> {
    let began = Instant::now();
    target.lock(context).await?;
    let mut state = MigrationState::read(target, source).await?.ok_or_else(|| {
        MigrationStop::failed("no move to this target is under way", "It has not begun, or it is finished or given up.")
    })?;
    match state.get(MigrationStateKey::Ended).map(String::as_str) {
        Some("finished") => {}
        Some(_) => return Err(MigrationStop::failed("this move is being given up", "Run --abandon again.")),
        None => {
            switch_and_compare(context, args, source, target, &mut state, began).await?;
            state.add(target, MigrationStateKey::Ended, ["finished".to_owned()]).await?;
        }
    }
    let advice = failback::prepare_source_for_failback(source, &state).await?;
    remove::remove(source, target, &state).await?;
    print_result_line("The move is finished. Its subscription, slot and publication are removed.")?;
    Ok(advice.map_or(Ok(()), |advice| print_result_line(&advice))?)
}

async fn switch_and_compare(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    began: Instant,
) -> Result<(), MigrationStop> {
    let was_released = state.has(MigrationStateKey::Released);
    if was_released && args.way_back && !state.has(MigrationStateKey::WayBack) {
        let message = "writers may have started on the target, so a way back would have a gap";
        return Err(MigrationStop::failed(message, "Run --finish without --way-back."));
    }
    has_publication(source, state).await?;
    let tables = source.published_tables().await?;
    if !was_released {
        prepare_cutover(args, source, target, state, &tables).await?;
    }
    let still_active = |writers: String| {
        let hint = match was_released {
            true => "Their writes do not reach the target any more. Stop them, and run --finish again.",
            false => "Stop them, and run --finish again. The target still follows the source.",
        };
        MigrationStop::check_failed(format!("writers are still active at the source: {writers}"), hint)
    };
    if let Some(writers) = writers::find_active_writers(&mut source.session).await? {
        return Err(still_active(writers));
    }
    let (mut snapshot, mut watcher) = tokio::try_join!(source.connect(), source.connect())?;
    let locker = snapshot.process_id();
    let settle = async {
        writers::lock_out_writers(&mut snapshot, &tables).await?;
        if was_released {
            Ok(Vec::new())
        } else {
            drain_source_commits(context, args, source, target, state, &tables).await
        }
    };
    let settled = tokio::select! {
        writers = writers::wait_for_writer(&mut watcher) => Err(writers?),
        late = settle => Ok(late?),
    };
    let late = match settled {
        Ok(late) => late,
        Err(writers) => {
            // A session that waits for a lock does not notice that its connection is closed.
            watcher.run(&format!("SELECT pg_terminate_backend({locker})")).await?;
            return Err(still_active(writers));
        }
    };
    drop(watcher);
    if was_released {
        print_result_line("Writers may start on the target, or have started: an earlier run has said so.")?;
    } else {
        let detached = async {
            detach_from_source(args, source, target, state, &tables).await?;
            // An answer in this session shows that its locks have held.
            writers::find_active_writers(&mut snapshot).await?.map_or(Ok(()), |writers| Err(still_active(writers)))
        };
        if let Err(stop) = detached.await {
            if matches!(stop, MigrationStop::Failed(_)) {
                resume_replication(target, state).await?;
            }
            return Err(stop);
        }
        release_target_to_writers(target, state, &late).await?;
        print_result_line(&format!("Writers may start on the target now ({:.1} s).", began.elapsed().as_secs_f64()))?;
    }
    refresh_views(context, source, target, true).await?;
    compare_all(context, &mut snapshot, target, state, &tables).await?;
    if let Some(writers) = writers::find_active_writers(&mut source.session).await? {
        let message = format!("the tables are equal, but writers wait at the source, and now go on: {writers}");
        return Err(MigrationStop::check_failed(
            message,
            "Their writes do not reach the target. Stop them, and run --finish again.",
        ));
    }
    snapshot.run("COMMIT").await?;
    let others = writers::count_other_sessions(source).await?;
    if others > 0 {
        let others = pluralize(others, "other session");
        context.print_progress(&format!("The source has {others}. Whatever is written there from now on stays there."));
    }
    Ok(())
}

/// Fails unless all that is to move is copied and followed. Takes back the steps of a run that did not reach the release.
async fn prepare_cutover(
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), MigrationStop> {
    let subscription = target.subscription().await?.filter(|it| it.tables_copied == it.tables || it.state == "stopped");
    let Some(subscription) = subscription else {
        let hint = "Writers can go on at the source. Run the command without --finish until the target follows.";
        return Err(MigrationStop::check_failed("the first copy is not complete", hint));
    };
    if subscription.state == "disabled" {
        resume_replication(target, state).await?;
    }
    require_slot(source).await?;
    left_out::review_unmigrated_data(source, target, state, tables, args.accept_losses).await?;
    // Without a change of a row, the subscription does not notice a new column.
    let present: BTreeSet<[String; 3]> = target.query_rows(&all_columns_query()).await?.into_iter().collect();
    let absent =
        source.session.query_rows(&all_columns_query()).await?.into_iter().filter(|column| !present.contains(column));
    let absent = absent.map(|[schema, name, column]| (RelationName::new(schema, name), column));
    let absent: Vec<String> =
        absent.filter(|(table, _)| tables.contains(table)).map(|(table, column)| table.column_label(&column)).collect();
    if !absent.is_empty() {
        let message = format!("the source has columns that the target lacks: {}", abbreviated_list(absent));
        return Err(MigrationStop::check_failed(message, "Add them at the target, with the same defaults."));
    }
    if args.way_back {
        let mut report = MigrationReport::default();
        failback::check(source, tables, ReportLevel::Loss, &mut report).await?;
        report.print()?;
        if report.count(ReportLevel::Loss) > 0 && !args.accept_losses {
            let hint = "Remove the causes on both sides and add --accept-ddl, or add --accept-losses. \
                The target still follows the source.";
            return Err(MigrationStop::check_failed("the source could not follow all changes of the target", hint));
        }
    }
    Ok(())
}

/// Takes back the steps towards a release that was not stored.
pub(super) async fn resume_replication(
    target: &mut TargetDatabase,
    state: &mut MigrationState,
) -> Result<(), SqlError> {
    failback::remove_failback(target, state).await?;
    target.alter_subscription("ENABLE").await
}

/// Waits for the source's last commit, and looks for changes of its schema and for new differences. Returns the statements
/// that have waited for the release.
async fn drain_source_commits(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<Vec<String>, MigrationStop> {
    let quiet_at = Instant::now() + WRITER_QUIESCE_TIME;
    let schema = dump::dump_schema(source);
    await_marker_applied(&mut ProgressDisplay::new(context, "last commit"), source, target).await?;
    let mut schema = schema.await.map_err(|why| MigrationStop::failed(why, "The target still follows the source."))?;
    if !args.accept_ddl {
        check_schema_unchanged(state, &plan::source_fingerprints(source, &schema).await?)?;
    }
    let mut differences = ColumnDifferences::accepted_in(state);
    compare::compare_risky_columns(context, &mut source.session, target, tables, &mut differences).await?;
    // Answers are asked only to get the user's consent, and that reads the source's text while writers wait.
    if !args.accept_losses {
        text_semantics::check(
            context,
            &mut source.session,
            &mut ComparedDatabases(vec![target]),
            tables,
            &mut differences,
        )
        .await?;
    }
    differences.require_acceptance(target, state, args.accept_losses).await?;
    sleep_until(quiet_at).await;
    Ok(dump::take_post_data_statements(&mut schema).into_iter().map(|statement| statement.sql).collect())
}

fn check_schema_unchanged(state: &MigrationState, fingerprints: &[String]) -> Result<(), MigrationStop> {
    let (then, now): (BTreeSet<&String>, BTreeSet<&String>) =
        (state.values_of(MigrationStateKey::Statement).collect(), fingerprints.iter().collect());
    if then == now {
        return Ok(());
    }
    let starts = |all: &BTreeSet<&String>, other: &BTreeSet<&String>| -> BTreeSet<String> {
        all.difference(other).filter_map(|it| it.split_once(' ')).map(|(_, start)| start.to_owned()).collect()
    };
    let (added, removed) = (starts(&now, &then), starts(&then, &now));
    let mut report = MigrationReport::default();
    report.add_finding(ReportLevel::Blocker, "new or changed at the source", &added);
    report.add_finding(ReportLevel::Blocker, "changed or gone at the source", removed.difference(&added));
    report.print()?;
    let hint = "Make the same changes at the target, and add --accept-ddl. The target still follows the source.";
    Err(MigrationStop::check_failed("the source's schema has changed since the move began", hint))
}

/// Makes the target independent of the source.
async fn detach_from_source(
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), MigrationStop> {
    target.alter_subscription("DISABLE").await?;
    copy_sequences(source, target).await?;
    if args.way_back {
        failback::open(source, target, state, tables).await?;
    }
    Ok(())
}

/// Completes the schema, and stores the ID of the target's last state without writers. A cursor keeps that state
/// readable.
async fn release_target_to_writers(
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    late: &[String],
) -> Result<(), MigrationStop> {
    target.run("BEGIN").await?;
    let [id] = target.row(&format!("SELECT quorate.create_cursor({})", literal(&state.migration_label()))).await?;
    for sql in late {
        target.run("SAVEPOINT late").await?;
        match target.run(sql).await {
            Err(error) if is_transient(&error) => return Err(error.into()),
            Err(error) => {
                // The user has added a new constraint on both sides.
                if error.sqlstate.as_deref() != Some("42710") {
                    print_message(sanitize_message(&format!(
                        "warning: {}: {}",
                        up_to_first_string(sql),
                        error.message
                    )));
                }
                target.run("ROLLBACK TO late").await?;
            }
            Ok(()) => {}
        }
        target.run("RELEASE late").await?;
    }
    state.add(target, MigrationStateKey::Released, [id]).await?;
    Ok(target.run("COMMIT").await?)
}

async fn copy_sequences(source: &mut SourceDatabase, target: &mut TargetDatabase) -> Result<(), MigrationStop> {
    let present: BTreeSet<RelationName> = target.query_relation_names(SEQUENCE_CONDITION).await?;
    let mut sequences: Vec<RelationName> = source.session.query_relation_names(SEQUENCE_CONDITION).await?;
    sequences.retain(|sequence| present.contains(sequence));
    for batch in sequences.chunks(SEQUENCES_PER_STATEMENT) {
        let read = |sequence: &RelationName| {
            format!(
                "SELECT {}, last_value, is_called FROM {}",
                literal(&sequence.to_quoted_sql()),
                sequence.to_quoted_sql()
            )
        };
        let values =
            source.session.query_rows::<3>(&batch.iter().map(read).collect::<Vec<_>>().join(" UNION ALL ")).await?;
        let rows: Vec<String> =
            values.iter().map(|row| format!("({})", row.each_ref().map(|it| literal(it)).join(", "))).collect();
        let sql = format!(
            "SELECT count(setval(name::regclass, last::int8, is_called::bool)) FROM (VALUES {}) AS v (name, last, is_called)",
            rows.join(", ")
        );
        target.run(&sql).await?;
    }
    Ok(())
}

async fn compare_all(
    context: &CommandContext,
    snapshot: &mut SourceSession,
    target: &mut TargetDatabase,
    state: &MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), MigrationStop> {
    let id = state.get(MigrationStateKey::Released).map_or(0, |id| parse_count(id));
    let compared =
        compare::compare_tables(context, snapshot, target, id, tables, &ColumnDifferences::accepted_in(state)).await?;
    if compared.differences.is_empty() {
        let (tables, rows) = (pluralize(tables.len() as u64, "table"), pluralize(compared.rows, "row"));
        print_result_line(&format!("Compared {tables} with {rows}: all are equal."))?;
        if state.has(MigrationStateKey::LeftOut) {
            print_result_line(&format!(
                "Left at the source, as agreed: {}.",
                abbreviated_list(BTreeSet::from_iter(state.values_of(MigrationStateKey::LeftOut)))
            ))?;
        }
        if state.has(MigrationStateKey::Differs) {
            print_result_line(&format!(
                "Different at the target, as agreed: {}.",
                abbreviated_list(BTreeSet::from_iter(state.values_of(MigrationStateKey::Differs)))
            ))?;
        }
        return Ok(());
    }
    compared.differences.iter().try_for_each(|difference| print_result_line(difference))?;
    let message = format!(
        "the two sides differ in {}; nothing was removed",
        pluralize(compared.differences.len() as u64, "table")
    );
    let hint = format!(
        "The target was compared AS OF SYSTEM TIME {id}. Repair it, or return to the source; then run --abandon, \
         since the source keeps its log until then."
    );
    Err(MigrationStop::check_failed(message, hint))
}
