//! Switches a lookup join to hashing its table, once its look-ups have cost as much as hashing would. A wrong estimate
//! of the left rows then costs at most a factor of two.
//!
//! The switch is abandoned if the table is far larger than its statistics say, if it does not fit in memory, or if its
//! filter fails for a row, which the join might never have asked for.
//!
//! Invariant: a join that locks never switches. Nor does one whose transaction may have to validate the whole table
//! instead of a few keys.

use super::lookup::MatchesByKey;
use crate::eval::Context;
use crate::keys::ScanLayout;
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD, MemoryCharge};
use crate::operator::BATCH_ROWS;
use crate::operator::scan::ScanOperator;
use crate::program::ProgramNode;
use quorate_planner::plan::{IndexSpan, Node, NodeKind, PlanBody, Scan};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};

/// Rows that are scanned and hashed in the time of one look-up.
const HASHED_ROWS_PER_LOOKUP_COST: f64 = 3.0;
/// No join switches before this many left rows.
const MIN_LEFT_ROWS_BEFORE_SWITCH: usize = 2 * BATCH_ROWS;
/// A table with this many times the expected rows is not read to its end.
const MAX_ROWS_OVER_ESTIMATE_FACTOR: f64 = 4.0;

/// The work of a join's look-ups so far.
#[derive(Default)]
pub struct LookupCost {
    pub left_rows: usize,
    /// Keys that were asked for, and rows that were fetched for their entries.
    pub keys: usize,
    pub has_tried: bool,
}

impl LookupCost {
    /// Whether the join should try to hash its table now.
    pub fn should_switch_to_hash(&self, scan: &Scan, context: &Context<'_>) -> bool {
        let is_due = scan.table_rows.is_some_and(|rows| self.keys as f64 * HASHED_ROWS_PER_LOOKUP_COST >= rows);
        if !is_due || self.has_tried || self.left_rows < MIN_LEFT_ROWS_BEFORE_SWITCH || context.env.batching.is_some() {
            return false;
        }
        let only_reads =
            context.env.is_alone && matches!(context.program.plan.body, PlanBody::Query(_) | PlanBody::CopyTo(_));
        let is_plain = scan.lock.is_none() && scan.limit.is_none() && scan.skip.is_none() && !scan.ordered;
        let index = scan.table.index(scan.index);
        is_plain
            && scan.search.is_none()
            && index.is_some_and(|index| index.is_decodable() && index.predicate.is_none())
            && !scan.filter.as_ref().is_some_and(|filter| filter.is_volatile() || filter.calls_routine())
            && context.env.settings.derived().planning.hash_joins
            && (only_reads || context.txn.may_widen_reads(self.keys))
    }
}

/// Adds all rows of the table to `found`, under the keys that the join looks up. Returns their memory, or `None` if it
/// gives up.
pub async fn build_hash_table(
    scan: &Scan,
    layout: &ScanLayout,
    found: &mut MatchesByKey,
    context: &mut Context<'_>,
) -> Result<Option<MemoryCharge>> {
    let (node, slots) = full_scan_node(scan, layout);
    let mut rows = ScanOperator::new(context.program.plan.room.provide(|| ProgramNode::new(&node))?);
    let (mut memory, mut left) =
        (context.new_memory_charge("a join"), node.rows * MAX_ROWS_OVER_ESTIMATE_FACTOR + BATCH_ROWS as f64);
    loop {
        let batch = match rows.next(context).await {
            Ok(Some(batch)) => batch,
            Ok(None) => return Ok(Some(memory)),
            Err(error) if error.sqlstate().is_some_and(|state| state.as_str().starts_with("22")) => {
                return Ok(None);
            }
            Err(error) => return Err(error),
        };
        left -= batch.len() as f64;
        for mut row in batch {
            interrupt::spend_and_yield(1).await?;
            let values: Vec<Value> = slots.iter().map(|slot| row[*slot].clone()).collect();
            let key = layout.index.prefix_key(&values);
            row.truncate(layout.width);
            if left < 0.0
                || memory.charge(&row, HASH_ROW_OVERHEAD + LIST_ROW_OVERHEAD + key.len()).is_err()
                || memory.must_spill()
            {
                return Ok(None);
            }
            found.entry(key).or_default().rows.push(row);
        }
    }
}

/// A scan of the whole table with the join's columns and filter, and the slots of the key columns in its rows.
fn full_scan_node(scan: &Scan, layout: &ScanLayout) -> (Node, Vec<usize>) {
    let (mut whole, mut slots) = (scan.clone(), Vec::new());
    for column in layout.index.columns.iter().take(scan.spans.first().map_or(0, |span| span.equal.len())) {
        let slot = whole.columns.iter().take_while(|place| **place != column.place).count();
        if slot == whole.columns.len() {
            whole.columns.push(column.place);
        }
        slots.push(slot);
    }
    if layout.covering.is_none() {
        whole.index = scan.table.primary.id;
    }
    (whole.spans, whole.fetch, whole.is_point, whole.reverse) = (vec![IndexSpan::default()], false, false, false);
    let types = whole.columns.iter().map(|place| scan.table.columns[*place].ty.clone()).collect();
    (Node { kind: NodeKind::Scan(Box::new(whole)), types, rows: scan.table_rows.unwrap_or(0.0) }, slots)
}
