//! Statements whose WITH queries change rows.
//!
//! As in PostgreSQL, the changes whose rows are read come before the main statement, and the others after it, the last first.

use super::build::Planner;
use crate::plan::bound::Bound;
use crate::plan::{CteId, Needs, Part, Plan};
use quorate_types::error::Result;
use std::sync::Arc;

impl Planner {
    pub(super) fn parts(&mut self, main: Bound, changes: Vec<(usize, Bound)>) -> Result<Vec<Part>> {
        changes.iter().for_each(|(index, _)| self.cte_queries[*index] = None);
        let changes = changes.into_iter().map(|(index, bound)| (Some(CteId(index)), bound));
        let (read, unread): (Vec<_>, Vec<_>) =
            changes.partition(|(cte, _)| cte.is_some_and(|cte| self.cte_uses[cte.0] > 0));
        let mut parts = Vec::with_capacity(read.len() + 1 + unread.len());
        for (cte, bound) in read.into_iter().chain([(None, main)]).chain(unread.into_iter().rev()) {
            let plan = Plan {
                wants_values: false,
                choices: Arc::default(),
                body: self.body(bound)?,
                init: Vec::new(),
                ctes: Vec::new(),
                columns: None,
                parameters: Vec::new(),
                tag: "WITH",
                notices: Vec::new(),
                room: self.room,
                needs: Needs::default(),
            };
            parts.push(Part { plan: Arc::new(plan), cte, init: self.init.len() });
        }
        Ok(parts)
    }
}
