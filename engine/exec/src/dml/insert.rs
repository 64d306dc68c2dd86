//! INSERT, and the rows of COPY FROM.

use super::super::operator::Operator;
use super::super::run::Context;
use super::layout::TableLayout;
use super::writer::{Change, TableWriter};
use super::{Row, conflict, layout, partition, returning};
use quorate_net::runtime::boxed;
use quorate_planner::plan::Insert;
use quorate_types::error::{Error, Result};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Runs an INSERT.
pub async fn run(context: &mut Context<'_>, insert: &Insert) -> Result<(u64, Option<Vec<Row>>)> {
    let source = context.program.source.clone().ok_or_else(|| Error::internal("INSERT without source"))?;
    if insert.on_conflict.iter().flat_map(|conflict| &conflict.update).any(|update| update.query.is_some()) {
        context.env.frozen.get_or_insert_with(|| context.txn.freeze());
    }
    let mut operator = Operator::new(&source);
    let mut inserter = Inserter::new(layout(context)?);
    let mut batches = Vec::new();
    // A function sees the rows before its own; the source sees neither those nor what triggers write.
    context.env.row_by_row |= context.env.nesting.calls.may_write();
    let reads_first = !context.env.nesting.calls.may_write()
        && (context.program.reads_own_writes || insert.rules.has_triggers_before());
    while let Some(rows) = context.pull(&mut operator).await? {
        if reads_first {
            context.env.memory.charge_rows(&rows)?;
            batches.push(rows);
        } else {
            inserter.insert(context, insert, rows).await?;
        }
    }
    for rows in batches {
        inserter.insert(context, insert, rows).await?;
    }
    let rows = insert.returning.is_some().then_some(inserter.returned);
    Ok((inserter.count, rows))
}

/// Inserts batches of rows. The statement must end with [`finish_statement`](super::finish_statement).
pub struct Inserter {
    layout: Arc<TableLayout>,
    /// Rows inserted or updated.
    pub count: u64,
    /// The row of the current batch that was looked at last: the one to blame for an error.
    pub place: usize,
    returned: Vec<Row>,
    /// Keys of the rows that ON CONFLICT DO UPDATE has written.
    touched: BTreeSet<Vec<u8>>,
}

impl Inserter {
    /// An inserter into the table of `layout`.
    pub fn new(layout: Arc<TableLayout>) -> Inserter {
        Inserter { layout, count: 0, place: 0, returned: Vec::new(), touched: BTreeSet::new() }
    }

    /// Inserts a batch.
    pub async fn insert(&mut self, context: &mut Context<'_>, insert: &Insert, rows: Vec<Row>) -> Result<()> {
        if insert.on_conflict.is_none() || !insert.rules.has_triggers_before() {
            return self.insert_batch(context, insert, rows).await;
        }
        for row in rows {
            Box::pin(self.insert_batch(context, insert, vec![row])).await?;
        }
        Ok(())
    }

    async fn insert_batch(&mut self, context: &mut Context<'_>, insert: &Insert, rows: Vec<Row>) -> Result<()> {
        let mut writer = TableWriter::new(self.layout.clone(), &insert.rules);
        let mut changes: Vec<Change> = rows.into_iter().map(Change::Insert).collect();
        let written = match (&insert.on_conflict, insert.rules.routing.as_deref()) {
            (None, _) => writer.apply(context, &mut changes).await,
            (Some(clause), Some(routing)) => {
                Box::pin(partition::upsert(context, &mut writer, (routing, clause), &mut changes, &mut self.touched))
                    .await
            }
            (Some(clause), None) => {
                boxed(|| conflict::apply(context, &mut writer, clause, &mut changes, &mut self.touched)).await
            }
        };
        self.place = writer.place;
        written?;
        writer.drop_skipped(&mut changes);
        self.count += changes.len() as u64;
        for change in &changes {
            returning(context, insert.returning.as_deref(), change.row(), &mut self.returned).await?;
        }
        Ok(())
    }
}
