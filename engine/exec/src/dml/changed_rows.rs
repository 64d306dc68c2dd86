//! The source of INSERT, UPDATE, DELETE and MERGE, and the rule that a statement changes each row once.
//!
//! The source reads the statement's snapshot, so each batch is written before the next is read. It may still return a
//! row that has been changed since: a join can return one twice, or another part of WITH, a trigger or a function may
//! have changed it first.

use super::Row;
use super::layout;
use crate::eval::Context;
use crate::operator::Operator;
use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::catalog::Table;
use quorate_planner::plan::WriteRules;
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeSet, VecDeque};

/// The rows of a statement's source, in the batches in which they are written.
pub struct SourceRows {
    operator: Operator,
    /// Rows that are read, and wait for a later batch.
    rest: VecDeque<Row>,
    /// Maximum rows in a batch.
    most: usize,
    /// Whether only the statement's own scan can reach a row, so that none comes twice.
    is_plain: bool,
    /// Keys of the rows that were claimed in the current batch; `None` if it has only one.
    claimed: Option<BTreeSet<Vec<u8>>>,
}

impl SourceRows {
    pub fn new(context: &mut Context<'_>) -> Result<SourceRows> {
        let Some(tree) = &context.program.source else { return Err(Error::internal("a statement without source")) };
        let mut most = context.env.settings.derived().scan_page_rows;
        // A volatile function sees the rows that were written before its own.
        if context.env.nesting.calls.may_write() {
            (context.env.row_by_row, most) = (true, 1);
        }
        let is_plain = context.ctes.is_empty() && is_single_table_scan(tree);
        Ok(SourceRows { operator: Operator::new(tree), rest: VecDeque::new(), most, is_plain, claimed: None })
    }

    /// The next batch. With `frees_keys`, rows may take unique keys that other rows release. Keys are checked once a
    /// batch has released all its old ones, so in that case all rows form one batch.
    pub async fn next(
        &mut self,
        context: &mut Context<'_>,
        frees_keys: impl FnOnce() -> bool,
    ) -> Result<Option<Vec<Row>>> {
        if !self.rest.is_empty() {
            return Ok(Some(self.take()));
        }
        let Some(mut rows) = self.operator.next(context).await? else { return Ok(None) };
        let may_go_on = rows.len() > self.most || !self.operator.is_exhausted();
        if may_go_on && !context.env.nesting.calls.may_write() && frees_keys() {
            rows.extend(Box::pin(self.operator.collect(context)).await?);
        } else if rows.len() > self.most {
            self.rest = rows.into();
            return Ok(Some(self.take()));
        }
        self.claimed = (rows.len() > 1).then(BTreeSet::new);
        Ok(Some(rows))
    }

    fn take(&mut self) -> Vec<Row> {
        self.claimed = Some(BTreeSet::new());
        self.rest.drain(..self.most.min(self.rest.len())).collect()
    }

    /// Whether `old`, a row of the current batch, may be changed: false if the statement has done so already.
    ///
    /// # Errors
    /// 27000 if a trigger or function of the statement has, whose change would be lost.
    pub fn try_claim_row(&mut self, context: &Context<'_>, old: &[Value], verb: &str) -> Result<bool> {
        let (nesting, Some(snapshot)) = (&context.env.nesting, context.env.snapshot) else { return Ok(true) };
        if self.is_plain && !nesting.has_inner_writes() || self.claimed.is_none() && context.txn.snapshot() == snapshot
        {
            return Ok(true);
        }
        let layout = layout(context)?;
        // The rows of a view have no key.
        if layout.table.view.is_some() {
            return Ok(true);
        }
        let key = super::partition::row_key(context.env, context.program, &layout, old)?;
        match context.txn.written_since(&key, snapshot)? {
            Some(position) if nesting.is_inner_write(position) => Err(changed_by_trigger_error(verb)),
            Some(_) => Ok(false),
            None => Ok(self.claimed.as_mut().is_none_or(|claimed| claimed.insert(key))),
        }
    }
}

/// The error for a row that cannot be "updated" or "deleted", because a trigger or function of the statement changed it
/// first.
pub fn changed_by_trigger_error(verb: &str) -> Error {
    let message = format!("tuple to be {verb} was already modified by an operation triggered by the current command");
    Error::new(SqlState::TRIGGERED_DATA_CHANGE_VIOLATION, message)
        .with_hint("Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")
}

/// Whether setting the columns at these positions may change a unique key of the table or one of its partitions.
pub fn may_change_unique_key(table: &Table, rules: &WriteRules, places: impl Iterator<Item = usize>) -> bool {
    let set: BTreeSet<&str> = places.map(|place| table.columns[place].name.as_str()).collect();
    let leaves = rules.routing.iter().flat_map(|routing| &routing.leaves).map(|leaf| &*leaf.rules.table);
    leaves.chain([table]).any(|table| {
        let used = table.all_indexes().filter(|index| index.unique).flat_map(|index| index.used_columns());
        let mut columns = used.filter_map(|id| table.column_position(id)).map(|place| &table.columns[place]);
        columns.any(|column| column.generated || set.contains(column.name.as_str()))
    })
}

/// Whether a tree reads one table and nothing else.
fn is_single_table_scan(mut tree: &ProgramNode) -> bool {
    loop {
        match (&tree.step, tree.inputs.first()) {
            (ProgramOp::Filter(_) | ProgramOp::Gate(_) | ProgramOp::Project(_), Some(input)) => tree = input,
            (step, _) => return matches!(step, ProgramOp::Scan(..)),
        }
    }
}
