//! INSERT, UPDATE, DELETE, MERGE: turns rows into keys and values, and enforces all constraints.
//!
//! ```text
//!   statement ─► changes of rows ─► TableWriter ─► TableStore ─► the transaction's buffer: rows and index entries
//!                      ▲                 │
//!                      └─── cascades ─ events ─► checks of constraints and AFTER triggers, at the end of the statement
//! ```
//! * Every row meets the same steps in the same order (`writer.rs`), and leaves its events in one queue (`events.rs`).
//! * Rows go in batches, one index after the other (`store.rs`). The source reads the statement's snapshot (`changed_rows.rs`).
//! * Reads that a constraint depends on are validated at commit at every isolation level: by the write of the same key,
//!   or as reads that must stay valid.
//!
//! ```text
//!   statements    insert.rs, conflict.rs, update.rs, delete.rs, merge.rs, parts.rs (WITH), changed_rows.rs, replica/ (subscriptions)
//!   writing       writer.rs, partition.rs, store.rs, encoding/ (rows as keys and values), single.rs (one row, without waiting),
//!                 copy_steps.rs, record/ (the operations on published tables)
//!   checks        constraints/
//!   later work    events.rs, trigger.rs
//! ```
//! Searches for rows fetch them in parts of a bounded size (`stored_rows.rs`).
//!
//! Invariant: an error leaves the session to undo the statement's writes; nothing is undone here.

mod changed_rows;
mod conflict;
mod constraints;
mod copy_steps;
mod delete;
pub(super) mod encoding;
mod events;
mod insert;
mod merge;
mod partition;
mod parts;
pub(super) mod record;
mod replica;
mod single;
mod store;
mod stored_rows;
mod trigger;
mod update;
mod writer;

pub use constraints::exclusion::ExclusionConstraint;
pub use constraints::foreign_key::{check_children, check_children_in, check_parents, check_parents_survive_detach};
pub use constraints::unique::{are_row_keys_free, find_keys};
pub use constraints::violation::{conflicting_keys_detail, index_key_detail};
pub use encoding::large_values::envelope_if_too_wide;
pub use encoding::newer_values::refuse_newer_values;
pub use encoding::stamp::xmin_stamp;
pub use events::finish_statement;
pub use insert::Inserter;
pub use partition::routes_to_partition;
pub use replica::{ReplicatedTable, StreamedChange};
pub use single::{SingleRowWriter, WriterBuffers};
pub use trigger::fire_statement;
pub use writer::TableWriter;

use crate::Row;
use crate::change::RowChange;
use crate::eval::Context;
use crate::layout::TableLayout;
use quorate_planner::plan::{Expr, PlanBody};
use quorate_types::error::{Error, Result};

/// Runs the statement. Returns the number of rows changed, and the rows of RETURNING.
#[crate::boxed]
pub async fn run(context: &mut Context<'_>) -> Result<(u64, Option<Vec<Row>>)> {
    let program = context.program;
    let done = match &program.plan.body {
        PlanBody::With(parts) => Box::pin(parts::run(context, parts)).await?,
        _ => change_rows(context).await?,
    };
    finish_statement(context).await?;
    Ok(done)
}

async fn change_rows(context: &mut Context<'_>) -> Result<(u64, Option<Vec<Row>>)> {
    let program = context.program;
    let triggers = triggers_of(&program.plan.body);
    if let Some(triggers) = triggers {
        Box::pin(trigger::begin_events(context, triggers, triggers.events)).await?;
    }
    let done = match &program.plan.body {
        PlanBody::Merge(merge) => Box::pin(merge::run(context, merge)).await,
        PlanBody::Insert(insert) => insert::run(context, insert).await,
        PlanBody::Update(update) => update::run(context, update).await,
        PlanBody::Delete(delete) => delete::run(context, delete).await,
        PlanBody::Analyze(tables) => Box::pin(crate::analyze::analyze(context, tables)).await.map(|()| (0, None)),
        PlanBody::Notify { channel, payload } => Box::pin(context.notify(channel, payload)).await.map(|()| (0, None)),
        PlanBody::Nothing => Ok((0, None)),
        _ => Err(Error::internal("this statement changes no rows")),
    };
    if let (Some(triggers), Ok(_)) = (triggers, &done) {
        Box::pin(trigger::end_events(context, triggers, triggers.events)).await?;
    }
    done
}

/// Begins a COPY FROM, unless it has begun. Its rows go through an [`Inserter`].
#[crate::boxed]
pub async fn begin_copy(context: &mut Context<'_>) -> Result<()> {
    context.env.snapshot.get_or_insert(context.txn.snapshot());
    context.env.nesting.retries_steps = context.txn.has_firm_locks();
    match triggers_of(&context.program.plan.body) {
        Some(triggers) => Box::pin(trigger::begin_events(context, triggers, triggers.events)).await,
        None => Ok(()),
    }
}

/// Ends a COPY FROM.
#[crate::boxed]
pub async fn finish_copy(context: &mut Context<'_>) -> Result<()> {
    if let Some(triggers) = triggers_of(&context.program.plan.body) {
        Box::pin(trigger::end_events(context, triggers, triggers.events)).await?;
    }
    finish_statement(context).await.inspect_err(|_| crate::eval::undo_call_effects(context.env))
}

/// The triggers of the table that a statement names.
fn triggers_of(body: &PlanBody) -> Option<&std::sync::Arc<quorate_planner::plan::TableTriggers>> {
    match body {
        PlanBody::Insert(insert) => insert.rules.triggers.as_ref(),
        PlanBody::CopyFrom(copy) => copy.insert.rules.triggers.as_ref(),
        PlanBody::Update(update) => update.rules.triggers.as_ref(),
        PlanBody::Delete(delete) => delete.rules.triggers.as_ref(),
        PlanBody::Merge(merge) => merge.rules.triggers.as_ref(),
        _ => None,
    }
}

/// Appends the row of RETURNING.
async fn append_returning_row(
    context: &mut Context<'_>,
    exprs: Option<&[Expr]>,
    row: &[quorate_types::Value],
    out: &mut Vec<Row>,
) -> Result<()> {
    if let Some(exprs) = exprs {
        let row = context.evaluate(exprs, row).await?;
        context.env.memory.charge(&row, crate::memory::LIST_ROW_OVERHEAD)?;
        out.push(row);
    }
    Ok(())
}

/// Appends the rows of RETURNING for changed rows, each followed by the values that FROM or USING joined to it.
async fn append_returning_rows(
    context: &mut Context<'_>,
    exprs: Option<&[Expr]>,
    changes: Vec<RowChange>,
    joined: Vec<Row>,
    out: &mut Vec<Row>,
) -> Result<()> {
    if exprs.is_none() {
        return Ok(());
    }
    for (change, joined) in changes.into_iter().zip(joined) {
        let mut row = change.into_row();
        row.extend(joined);
        append_returning_row(context, exprs, &row, out).await?;
    }
    Ok(())
}

/// The layout of the statement's table, made with the program.
fn layout(context: &Context<'_>) -> Result<std::sync::Arc<TableLayout>> {
    context.program.target.clone().ok_or_else(|| Error::internal("a statement that changes rows has no table"))
}
