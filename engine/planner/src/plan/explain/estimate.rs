//! The optimizer's figures for an operator, as EXPLAIN shows them: `(cost=0.00..12.50 rows=100 width=36)`.

use crate::plan::Node;
use crate::plan::cost;

/// The bytes that a value of variable length is taken to have.
const DEFAULT_VARLENA_WIDTH: usize = 32;

#[derive(Clone, Copy)]
pub(in crate::plan) struct PlanEstimate {
    /// Microseconds to the first row and to the last.
    costs: [f64; 2],
    /// The rows, and the bytes of one; `None` for the line of a write, which has the costs of its input.
    output: Option<(f64, usize)>,
}

impl PlanEstimate {
    pub(super) fn of(node: &Node) -> PlanEstimate {
        let cost = cost::node_cost(node, 1.0);
        let width = node.types.iter().map(|ty| usize::try_from(ty.type_len()).unwrap_or(DEFAULT_VARLENA_WIDTH)).sum();
        let costs = [cost.first, cost.all].map(|nanoseconds| nanoseconds.min(f64::MAX) / 1_000.0);
        PlanEstimate { costs, output: Some((node.rows, width)) }
    }

    pub(super) fn without_output(self) -> PlanEstimate {
        PlanEstimate { output: None, ..self }
    }

    /// The part of the operator's first line.
    pub(super) fn headline_suffix(self) -> Option<String> {
        let ([first, all], (rows, width)) = (self.costs, self.output?);
        Some(format!("  (cost={first:.2}..{all:.2} rows={rows:.0} width={width})"))
    }

    /// The numbers under PostgreSQL's names.
    pub(super) fn json_fields(self) -> [(&'static str, String); 4] {
        let ([first, all], (rows, width)) = (self.costs, self.output.unwrap_or_default());
        [
            ("Startup Cost", format!("{first:.2}")),
            ("Total Cost", format!("{all:.2}")),
            ("Plan Rows", format!("{rows:.0}")),
            ("Plan Width", width.to_string()),
        ]
    }
}
