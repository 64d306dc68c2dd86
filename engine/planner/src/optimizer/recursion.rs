//! WITH RECURSIVE. The recursive term is planned like a subquery whose outer row holds the rows of the last round.

use super::build::{BuiltNode, Planner, leaf_node};
use crate::plan::NodeKind;
use crate::plan::logical::{Col, Query};
use quorate_types::error::Result;

/// Rows that a round is taken to have: few, so that their partners are looked up.
const ASSUMED_ROWS_PER_ITERATION: f64 = 10.0;
/// Rounds that a recursion is taken to have.
const ASSUMED_ITERATIONS: f64 = 10.0;

impl Planner {
    pub(super) fn recursive(
        &mut self,
        start: Query,
        step: Query,
        all: bool,
        work: &Col,
        columns: &[Col],
    ) -> Result<BuiltNode> {
        let start = self.query(start, None)?.node;
        self.outer.push(vec![work.id]);
        let step = self.query(step, None);
        self.outer.pop();
        let step = step?.node;
        let rows = start.rows + ASSUMED_ITERATIONS * step.rows;
        Ok(leaf_node(NodeKind::Recursive { start: Box::new(start), step: Box::new(step), all }, columns, rows))
    }

    pub(super) fn work_table(&self, name: String, work: &Col, columns: &[Col]) -> Result<BuiltNode> {
        Ok(leaf_node(
            NodeKind::WorkTableScan { name, rows: self.resolve_slots(work.expr(), &[])? },
            columns,
            ASSUMED_ROWS_PER_ITERATION,
        ))
    }
}
