//! The nodes of a program that run in columns: scans that may be long, and the operators above them. Nothing that reads by key,
//! locks or has effects does, so point statements never meet a column.

use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::plan::window::{FrameBound, WindowCall, WindowFunction};
use quorate_planner::plan::{AggregateCall, AggregateFunction, Expr, JoinKind, Scan, Window};
use std::sync::Arc;

/// Estimated rows from which it pays to turn the rows of another operator into columns.
const MIN_ROWS_FOR_COLUMNAR: f64 = 10_000.0;
/// Memory is checked once for each batch, in which every row can start a group in every set.
const MAX_COLUMNAR_GROUPING_SETS: usize = 32;

/// The facts about a node and all below it that decide how it runs.
#[derive(Clone, Copy, Debug, Default)]
pub struct ColumnarSuitability {
    /// Whether the subtree has no side effects, so that it may run a second time.
    is_repeatable: bool,
    runs_in_columns: bool,
    /// The planner's estimate.
    rows: f64,
}

impl ColumnarSuitability {
    /// The suitability of a node with an estimate of `rows`.
    pub fn of(step: &ProgramOp, inputs: &[Arc<ProgramNode>], rows: f64) -> ColumnarSuitability {
        let all = |test: fn(&ColumnarSuitability) -> bool| inputs.iter().all(|input| test(&input.suitability));
        let is_repeatable = all(|input| input.is_repeatable) && has_no_effects(step);
        let takes_columns = !all(|input| !input.runs_in_columns);
        let takes_many = !all(|input| !input.runs_in_columns && input.rows < MIN_ROWS_FOR_COLUMNAR);
        let runs_in_columns = is_repeatable
            && match step {
                ProgramOp::Scan(scan, layout) => {
                    scan.suits_columnar_read(rows) && (layout.is_primary || layout.covering.is_some())
                }
                ProgramOp::CteScan(_) => rows >= MIN_ROWS_FOR_COLUMNAR,
                ProgramOp::Filter(_)
                | ProgramOp::Gate(_)
                | ProgramOp::Project(_)
                | ProgramOp::Distinct(None)
                | ProgramOp::Append(_) => takes_columns,
                // Every field is named: a new one may change which rows come out.
                ProgramOp::HashJoin { kind, left_keys: _, right_keys: _, filter: _, reuse } => {
                    takes_many && !reuse && COLUMNAR_JOIN_KINDS.contains(kind)
                }
                ProgramOp::Aggregate { groups: _, aggregates, sets, presorted } => {
                    takes_many
                        && sets.len() <= MAX_COLUMNAR_GROUPING_SETS
                        && presorted.is_empty()
                        && aggregates.iter().all(is_unordered)
                }
                ProgramOp::Sort { keys: _, presorted, limit: _ } => takes_many && *presorted == 0,
                // A window that emits early expects that only its first rows are read.
                ProgramOp::Window { window, emits_early } => takes_columns && !emits_early && has_only_ranks(window),
                _ => false,
            };
        ColumnarSuitability { is_repeatable, runs_in_columns, rows }
    }

    pub(crate) fn rows(self) -> f64 {
        self.rows
    }

    pub fn runs_in_columns(self) -> bool {
        self.runs_in_columns
    }
}

const COLUMNAR_JOIN_KINDS: [JoinKind; 6] =
    [JoinKind::Inner, JoinKind::Left, JoinKind::Right, JoinKind::Full, JoinKind::Semi, JoinKind::Anti];

fn is_unordered(call: &AggregateCall) -> bool {
    call.order_by.is_empty() && call.function != AggregateFunction::Defined
}

fn has_only_ranks(window: &Window) -> bool {
    use WindowFunction::{DenseRank, Rank, RowNumber};
    // The offset of a frame is checked even if no call reads the frame.
    let is_rank = |call: &WindowCall| {
        let has_offset = |bound: &FrameBound| matches!(bound, FrameBound::Preceding(_) | FrameBound::Following(_));
        matches!(call.function, RowNumber | Rank | DenseRank)
            && !has_offset(&call.frame.start)
            && !has_offset(&call.frame.end)
    };
    window.calls.iter().all(is_rank)
}

/// System tables count as effects too: their row operators ask for just the rows that a join needs.
fn has_no_effects(step: &ProgramOp) -> bool {
    let only_reads = |scan: &Scan| scan.lock.is_none() && are_pure(&scan.filter);
    match step {
        ProgramOp::Scan(scan, ..) => only_reads(scan),
        ProgramOp::LookupJoin { scan, filter, .. } => only_reads(scan) && are_pure(filter),
        ProgramOp::Filter(condition) | ProgramOp::Gate(condition) => are_pure([condition]),
        ProgramOp::Project(exprs) => are_pure(exprs),
        ProgramOp::FunctionScan { args, .. } => are_pure(args),
        ProgramOp::Values(rows) => are_pure(rows.iter().flatten()),
        ProgramOp::HashJoin { left_keys, right_keys, filter, .. } => {
            are_pure(left_keys.iter().chain(right_keys).chain(filter))
        }
        ProgramOp::NestedLoop { filter, .. } => are_pure(filter),
        ProgramOp::Aggregate { groups, aggregates, .. } => {
            are_pure(groups) && aggregates.iter().all(|call| are_pure(call.args.iter().chain(&call.filter)))
        }
        ProgramOp::Sort { keys, .. } | ProgramOp::MergeAppend(keys) => are_pure(keys.iter().map(|key| &key.expr)),
        ProgramOp::Window { window, .. } => {
            let is_defined =
                |call: &WindowCall| matches!(&call.function, WindowFunction::Aggregate(it) if it.transition.is_some());
            !window.calls.iter().any(is_defined) && are_pure(window.exprs())
        }
        ProgramOp::Distinct(on) => are_pure(on.iter().flatten()),
        ProgramOp::Limit(..)
        | ProgramOp::Append(_)
        | ProgramOp::SetOp(..)
        | ProgramOp::CteScan(_)
        | ProgramOp::Apply(..)
        | ProgramOp::Probe(..) => true,
        ProgramOp::Memoize(_) | ProgramOp::OuterValues => true,
        _ => false,
    }
}

fn are_pure<'e>(exprs: impl IntoIterator<Item = &'e Expr>) -> bool {
    !exprs.into_iter().any(|expr| expr.is_volatile() || expr.calls_routine())
}
