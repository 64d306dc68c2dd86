//! The chunks of several inputs in turn (UNION ALL, partitions), or of one input behind a gate. Each input gets the demand and the
//! key filters of the whole, so the leaseholders of every partition do their part.

use super::{Chunk, ColumnOperator};
use crate::column::KeyFilter;
use crate::eval::Context;
use crate::program::{Step, Tree};
use crate::pushdown::Demand;
use quorate_types::error::Result;

/// State of an append or a gate. An input's operator is made when its turn comes.
#[derive(Default)]
pub(super) struct Append {
    current: Option<ColumnOperator>,
    begun: usize,
    pub(super) key_filters: Vec<(usize, KeyFilter)>,
    /// See `Operator::expect`.
    pub(super) expected: Option<usize>,
}

impl Append {
    pub(super) async fn next(
        &mut self,
        tree: &Tree,
        needed: &[bool],
        demand: Demand<'_>,
        context: &mut Context<'_>,
    ) -> Result<Option<Chunk>> {
        loop {
            if let Some(current) = &mut self.current
                && let Some(chunk) = current.next(demand, context).await?
            {
                return Ok(Some(chunk));
            }
            let Some(input) = tree.inputs.get(self.begun) else { return Ok(None) };
            if let Step::Gate(condition) = &tree.step
                && !context.holds(condition, &[]).await?
            {
                return Ok(None);
            }
            self.begun += 1;
            let input = self.current.insert(ColumnOperator::for_columns(input, needed.to_vec()));
            self.key_filters.iter().for_each(|(slot, filter)| input.restrict(*slot, filter.clone()));
            if let Some(rows) = self.expected {
                input.expect(rows);
            }
        }
    }
}
