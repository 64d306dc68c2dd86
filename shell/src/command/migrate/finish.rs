//! Ends a move: the switch of the writers, then the proof that nothing is missing.
//!
//! ```text
//!   source   lock out writers ─► marker ─► differences ───────────────► compare at the locks' snapshot ─► unlock
//!   target                       applied ─► disable, sequences, way back ─► RELEASE ─► compare at the release's ID
//! ```
//! Until the release is stored, another run starts over. After it, another run only compares and removes.

use super::super::CommandContext;
use super::super::units::counted;
use super::answers::{self, ComparedDatabases};
use super::differences::Differences;
use super::progress::{ProgressDisplay, await_marker};
use super::report::{MigrationReport, ReportLevel, say};
use super::source::{SourceDatabase, SourceSession};
use super::sql::{RelationName, SEQUENCE, columns, number, some};
use super::start::{expect_slot, has_publication, refresh_views};
use super::state::{MigrationState, StateFact};
use super::stop::{StopSignal, is_passing};
use super::target::TargetDatabase;
use super::{MigrateArgs, compare, dump, left_out, plan, remove, way_back, writers};
use crate::client::SqlError;
use crate::render::harmless;
use crate::repl::{literal, up_to_first_string};
use crate::terminal::tell;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The time for which the locks are held without a waiting writer before the writers count as stopped.
const QUIET_TIME: Duration = Duration::from_secs(1);
/// Sequences for one statement.
const SEQUENCES_PER_STATEMENT: usize = 250;

pub(super) async fn finish(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
) -> Result<(), StopSignal> {
    let began = Instant::now();
    target.lock(context).await?;
    let mut state = MigrationState::read(target, source).await?.ok_or_else(|| {
        StopSignal::failed("no move to this target is under way", "It has not begun, or it is finished or given up.")
    })?;
    match state.get(StateFact::Ended).map(String::as_str) {
        Some("finished") => {}
        Some(_) => return Err(StopSignal::failed("this move is being given up", "Run --abandon again.")),
        None => {
            switch_and_compare(context, args, source, target, &mut state, began).await?;
            state.add(target, StateFact::Ended, ["finished".to_owned()]).await?;
        }
    }
    let advice = way_back::prepare_source(source, &state).await?;
    remove::remove(source, target, &state).await?;
    say("The move is finished. Its subscription, slot and publication are removed.")?;
    Ok(advice.map_or(Ok(()), |advice| say(&advice))?)
}

async fn switch_and_compare(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    began: Instant,
) -> Result<(), StopSignal> {
    let was_released = state.has(StateFact::Released);
    if was_released && args.way_back && !state.has(StateFact::WayBack) {
        let message = "writers may have started on the target, so a way back would have a gap";
        return Err(StopSignal::failed(message, "Run --finish without --way-back."));
    }
    has_publication(source, state).await?;
    let tables = source.published().await?;
    if !was_released {
        prepare(args, source, target, state, &tables).await?;
    }
    let still_active = |writers: String| {
        let hint = match was_released {
            true => "Their writes do not reach the target any more. Stop them, and run --finish again.",
            false => "Stop them, and run --finish again. The target still follows the source.",
        };
        StopSignal::check_failed(format!("writers are still active at the source: {writers}"), hint)
    };
    if let Some(writers) = writers::find(&mut source.session).await? {
        return Err(still_active(writers));
    }
    let (mut snapshot, mut watcher) = tokio::try_join!(source.connect(), source.connect())?;
    let locker = snapshot.process_id();
    let settle = async {
        writers::lock_out(&mut snapshot, &tables).await?;
        if was_released { Ok(Vec::new()) } else { drain(context, args, source, target, state, &tables).await }
    };
    let settled = tokio::select! {
        writers = writers::watch(&mut watcher) => Err(writers?),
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
        say("Writers may start on the target, or have started: an earlier run has said so.")?;
    } else {
        let detached = async {
            detach(args, source, target, state, &tables).await?;
            // An answer in this session shows that its locks have held.
            writers::find(&mut snapshot).await?.map_or(Ok(()), |writers| Err(still_active(writers)))
        };
        if let Err(stop) = detached.await {
            if matches!(stop, StopSignal::Failed(_)) {
                follow_again(target, state).await?;
            }
            return Err(stop);
        }
        release(target, state, &late).await?;
        say(&format!("Writers may start on the target now ({:.1} s).", began.elapsed().as_secs_f64()))?;
    }
    refresh_views(context, source, target, true).await?;
    compare_all(context, &mut snapshot, target, state, &tables).await?;
    if let Some(writers) = writers::find(&mut source.session).await? {
        let message = format!("the tables are equal, but writers wait at the source, and now go on: {writers}");
        return Err(StopSignal::check_failed(
            message,
            "Their writes do not reach the target. Stop them, and run --finish again.",
        ));
    }
    snapshot.run("COMMIT").await?;
    let others = writers::bystanders(source).await?;
    if others > 0 {
        let others = counted(others, "other session");
        context.note(&format!("The source has {others}. Whatever is written there from now on stays there."));
    }
    Ok(())
}

/// Fails unless all that is to move is copied and followed. Takes back the steps of a run that did not reach the release.
async fn prepare(
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), StopSignal> {
    let subscription = target.subscription().await?.filter(|it| it.tables_copied == it.tables || it.state == "stopped");
    let Some(subscription) = subscription else {
        let hint = "Writers can go on at the source. Run the command without --finish until the target follows.";
        return Err(StopSignal::check_failed("the first copy is not complete", hint));
    };
    if subscription.state == "disabled" {
        follow_again(target, state).await?;
    }
    expect_slot(source).await?;
    left_out::review(source, target, state, tables, args.accept_losses).await?;
    // Without a change of a row, the subscription does not notice a new column.
    let present: BTreeSet<[String; 3]> = target.rows(&columns()).await?.into_iter().collect();
    let absent = source.session.rows(&columns()).await?.into_iter().filter(|column| !present.contains(column));
    let absent = absent.map(|[schema, name, column]| (RelationName::new(schema, name), column));
    let absent: Vec<String> =
        absent.filter(|(table, _)| tables.contains(table)).map(|(table, column)| table.column(&column)).collect();
    if !absent.is_empty() {
        let message = format!("the source has columns that the target lacks: {}", some(absent));
        return Err(StopSignal::check_failed(message, "Add them at the target, with the same defaults."));
    }
    if args.way_back {
        let mut report = MigrationReport::default();
        way_back::check(source, tables, ReportLevel::Loss, &mut report).await?;
        report.print()?;
        if report.count(ReportLevel::Loss) > 0 && !args.accept_losses {
            let hint = "Remove the causes on both sides and add --accept-ddl, or add --accept-losses. \
                The target still follows the source.";
            return Err(StopSignal::check_failed("the source could not follow all changes of the target", hint));
        }
    }
    Ok(())
}

/// Takes back the steps towards a release that was not stored.
pub(super) async fn follow_again(target: &mut TargetDatabase, state: &mut MigrationState) -> Result<(), SqlError> {
    way_back::undo(target, state).await?;
    target.alter_subscription("ENABLE").await
}

/// Waits for the source's last commit, and looks for changes of its schema and for new differences. Returns the statements
/// that have waited for the release.
async fn drain(
    context: &CommandContext,
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<Vec<String>, StopSignal> {
    let quiet_at = Instant::now() + QUIET_TIME;
    let schema = dump::schema(source);
    await_marker(&mut ProgressDisplay::new(context, "last commit"), source, target).await?;
    let mut schema = schema.await.map_err(|why| StopSignal::failed(why, "The target still follows the source."))?;
    if !args.accept_ddl {
        expect_same(state, &plan::fingerprints(source, &schema).await?)?;
    }
    let mut differences = Differences::agreed_in(state);
    compare::delicate_columns(context, &mut source.session, target, tables, &mut differences).await?;
    // Answers are asked only to get the user's consent, and that reads the source's text while writers wait.
    if !args.accept_losses {
        answers::check(context, &mut source.session, &mut ComparedDatabases(vec![target]), tables, &mut differences)
            .await?;
    }
    differences.review(target, state, args.accept_losses).await?;
    sleep_until(quiet_at).await;
    Ok(dump::take_late(&mut schema).into_iter().map(|statement| statement.sql).collect())
}

fn expect_same(state: &MigrationState, fingerprints: &[String]) -> Result<(), StopSignal> {
    let (then, now): (BTreeSet<&String>, BTreeSet<&String>) =
        (state.all(StateFact::Statement).collect(), fingerprints.iter().collect());
    if then == now {
        return Ok(());
    }
    let starts = |all: &BTreeSet<&String>, other: &BTreeSet<&String>| -> BTreeSet<String> {
        all.difference(other).filter_map(|it| it.split_once(' ')).map(|(_, start)| start.to_owned()).collect()
    };
    let (added, removed) = (starts(&now, &then), starts(&then, &now));
    let mut report = MigrationReport::default();
    report.list(ReportLevel::Blocker, "new or changed at the source", &added);
    report.list(ReportLevel::Blocker, "changed or gone at the source", removed.difference(&added));
    report.print()?;
    let hint = "Make the same changes at the target, and add --accept-ddl. The target still follows the source.";
    Err(StopSignal::check_failed("the source's schema has changed since the move began", hint))
}

/// Makes the target independent of the source.
async fn detach(
    args: &MigrateArgs,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    tables: &BTreeSet<RelationName>,
) -> Result<(), StopSignal> {
    target.alter_subscription("DISABLE").await?;
    copy_sequences(source, target).await?;
    if args.way_back {
        way_back::open(source, target, state, tables).await?;
    }
    Ok(())
}

/// Completes the schema, and stores the ID of the target's last state without writers. A cursor keeps that state
/// readable.
async fn release(target: &mut TargetDatabase, state: &mut MigrationState, late: &[String]) -> Result<(), StopSignal> {
    target.run("BEGIN").await?;
    let [id] = target.row(&format!("SELECT quorate.create_cursor({})", literal(&state.label()))).await?;
    for sql in late {
        target.run("SAVEPOINT late").await?;
        match target.run(sql).await {
            Err(error) if is_passing(&error) => return Err(error.into()),
            Err(error) => {
                // The user has added a new constraint on both sides.
                if error.sqlstate.as_deref() != Some("42710") {
                    tell(harmless(&format!("warning: {}: {}", up_to_first_string(sql), error.message)));
                }
                target.run("ROLLBACK TO late").await?;
            }
            Ok(()) => {}
        }
        target.run("RELEASE late").await?;
    }
    state.add(target, StateFact::Released, [id]).await?;
    Ok(target.run("COMMIT").await?)
}

async fn copy_sequences(source: &mut SourceDatabase, target: &mut TargetDatabase) -> Result<(), StopSignal> {
    let present: BTreeSet<RelationName> = target.names(SEQUENCE).await?;
    let mut sequences: Vec<RelationName> = source.session.names(SEQUENCE).await?;
    sequences.retain(|sequence| present.contains(sequence));
    for batch in sequences.chunks(SEQUENCES_PER_STATEMENT) {
        let read = |sequence: &RelationName| {
            format!("SELECT {}, last_value, is_called FROM {}", literal(&sequence.sql()), sequence.sql())
        };
        let values = source.session.rows::<3>(&batch.iter().map(read).collect::<Vec<_>>().join(" UNION ALL ")).await?;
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
) -> Result<(), StopSignal> {
    let id = state.get(StateFact::Released).map_or(0, |id| number(id));
    let compared = compare::tables(context, snapshot, target, id, tables, &Differences::agreed_in(state)).await?;
    if compared.differences.is_empty() {
        let (tables, rows) = (counted(tables.len() as u64, "table"), counted(compared.rows, "row"));
        say(&format!("Compared {tables} with {rows}: all are equal."))?;
        if state.has(StateFact::LeftOut) {
            say(&format!(
                "Left at the source, as agreed: {}.",
                some(BTreeSet::from_iter(state.all(StateFact::LeftOut)))
            ))?;
        }
        if state.has(StateFact::Differs) {
            say(&format!(
                "Different at the target, as agreed: {}.",
                some(BTreeSet::from_iter(state.all(StateFact::Differs)))
            ))?;
        }
        return Ok(());
    }
    compared.differences.iter().try_for_each(|difference| say(difference))?;
    let message =
        format!("the two sides differ in {}; nothing was removed", counted(compared.differences.len() as u64, "table"));
    let hint = format!(
        "The target was compared AS OF SYSTEM TIME {id}. Repair it, or return to the source; then run --abandon, \
         since the source keeps its log until then."
    );
    Err(StopSignal::check_failed(message, hint))
}
