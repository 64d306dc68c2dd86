//! The runs of a subquery that reads one row by its primary key, for many outer rows in one read and without an operator for each.
//!
//! ```text
//!   SELECT (SELECT name FROM customers WHERE id = o.customer) FROM orders o
//! ```
//! The planner prices such runs accordingly (`optimizer/subquery/memoize.rs`).
//!
//! Invariant: it reads the keys that the single runs would read, and no others.

use super::decode_and_filter_row;
use crate::Row;
use crate::eval::{Context, Env};
use crate::key_spans::point_key;
use crate::keys::ScanLayout;
use crate::memory::MemoryCharge;
use crate::program::{ProgramNode, ProgramOp};
use bytes::Bytes;
use quorate_planner::plan::{Expr, IndexSpan, Scan};
use quorate_txn::transaction::MAX_READ_BATCH_BYTES;
use quorate_types::error::Result;
use quorate_types::interrupt;

/// A scan of one primary key, perhaps below a projection.
pub struct KeySubquery<'p> {
    top: &'p ProgramNode,
    projection: Option<&'p [Expr]>,
    leaf: &'p ProgramNode,
    scan: &'p Scan,
    layout: &'p ScanLayout,
    span: &'p IndexSpan,
}

impl<'p> KeySubquery<'p> {
    /// `None` if the tree has another form. Its expressions must be repeatable.
    pub fn of(top: &'p ProgramNode) -> Option<KeySubquery<'p>> {
        let (projection, leaf) = match &top.step {
            ProgramOp::Project(exprs) => (Some(&exprs[..]), &*top.inputs[0]),
            _ => (None, top),
        };
        let ProgramOp::Scan(scan, layout) = &leaf.step else { return None };
        let span = scan.sole_primary_key()?;
        Some(KeySubquery { top, projection, leaf, scan, layout, span })
    }

    /// The rows for each of the first `outer` rows; for at least one, if there is any.
    pub async fn run(
        &self,
        outer: &[&Row],
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<Row>>> {
        // The evaluator finds the outer row on this stack.
        context.env.outer.push(Row::new());
        let results = self.read_and_project(outer, memory, context).await;
        context.env.outer.pop();
        results
    }

    async fn read_and_project(
        &self,
        outer: &[&Row],
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<Row>>> {
        // A key with a NULL finds nothing.
        let mut keys = Vec::with_capacity(outer.len());
        let mut has_key = Vec::with_capacity(outer.len());
        let mut bytes = 0;
        for row in outer {
            interrupt::spend_and_yield(1).await?;
            set_outer_row(context.env, row);
            let key = point_key(&self.layout.index, self.span, context.env)?;
            bytes += key.as_ref().map_or(0, Vec::len);
            has_key.push(key.is_some());
            keys.extend(key);
            if bytes >= MAX_READ_BATCH_BYTES {
                break;
            }
        }

        // The read may answer only the first keys.
        let mut pairs = keys.iter().zip(self.read(&keys, context).await?);
        let mut results = Vec::with_capacity(has_key.len());
        for (row, has_key) in outer.iter().zip(has_key) {
            let found = match has_key.then(|| pairs.next()) {
                Some(None) => break,
                Some(Some((key, Some(value)))) => self.result_row(row, (key, &value), context).await?,
                Some(Some((_, None))) | None => None,
            };
            let rows = found.map_or_else(Vec::new, |row| vec![row]);
            memory.charge_rows(&rows)?;
            if context.env.profile.is_some() {
                self.count_run(rows.len(), context);
            }
            results.push(rows);
            if memory.bytes() >= MAX_READ_BATCH_BYTES || memory.must_spill() {
                break;
            }
        }
        Ok(results)
    }

    /// The stored rows of the first `keys`.
    async fn read(&self, keys: &[Vec<u8>], context: &mut Context<'_>) -> Result<Vec<Option<Bytes>>> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let entered = context.begin_operator_call(self.leaf.origin, false);
        let values = context.get_rows(keys, None, &self.layout.used).await;
        let stored = values.iter().flatten().flatten().count();
        context.count_entries(stored);
        context.end_operator_call(entered, 0);
        let values = values?;
        context.env.facts.state.activity.count_scans(self.scan, values.len(), stored);
        Ok(values)
    }

    /// The projection of a stored row, if that passes the filter.
    async fn result_row(&self, outer: &Row, pair: (&[u8], &[u8]), context: &mut Context<'_>) -> Result<Option<Row>> {
        if self.scan.filter.is_some() || self.projection.is_some() {
            set_outer_row(context.env, outer);
        }
        match (decode_and_filter_row(self.scan, self.layout, pair, context).await?, self.projection) {
            (Some(row), Some(exprs)) => context.evaluate(exprs, &row).await.map(Some),
            (row, _) => Ok(row),
        }
    }

    /// Counts a run with so many rows for EXPLAIN ANALYZE.
    fn count_run(&self, rows: usize, context: &mut Context<'_>) {
        for node in [self.leaf].into_iter().chain(self.projection.map(|_| self.top)) {
            let entered = context.begin_operator_call(node.origin, true);
            context.end_operator_call(entered, rows);
        }
    }
}

/// Replaces the innermost outer row, whose vector serves again.
fn set_outer_row(env: &mut Env, row: &Row) {
    if let Some(innermost) = env.outer.last_mut() {
        innermost.clone_from(row);
    }
}
