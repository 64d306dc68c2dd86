//! Statements whose WITH queries change rows.
//!
//! As in PostgreSQL, a change whose rows are read comes before its reader, and the others after the main statement, the last first.

use super::build::Planner;
use crate::plan::bound::BoundPlan;
use crate::plan::logical::{Query, Rel};
use crate::plan::{CteId, DmlPart, Plan, RequiredPrivileges};
use quorate_types::error::Result;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

impl Planner {
    pub(super) fn plan_dml_parts(&mut self, main: BoundPlan, changes: Vec<(usize, BoundPlan)>) -> Result<Vec<DmlPart>> {
        self.options.meets_own_writes = true;
        changes.iter().for_each(|(index, _)| self.cte_queries[*index] = None);
        let (mut waiting, mut seen): (BTreeMap<usize, BoundPlan>, _) = (changes.into_iter().collect(), BTreeSet::new());
        let (mut ordered, mut next) = (Vec::with_capacity(waiting.len() + 1), Some((None, main)));
        while let Some((cte, bound)) = next {
            // A change reads only those that were bound before it.
            let read = self.ctes_read(&bound, &waiting, &mut seen);
            ordered.extend(read.into_iter().filter_map(|index| Some((Some(CteId(index)), waiting.remove(&index)?))));
            ordered.push((cte, bound));
            next = waiting.pop_last().map(|(index, bound)| (Some(CteId(index)), bound));
        }
        let mut parts = Vec::with_capacity(ordered.len());
        for (cte, bound) in ordered {
            let plan = Plan {
                wants_values: false,
                choices: Arc::default(),
                body: self.plan_body(bound)?,
                init: Vec::new(),
                ctes: Vec::new(),
                columns: None,
                parameters: Vec::new(),
                tag: "WITH",
                notices: Vec::new(),
                room: self.room,
                needs: RequiredPrivileges::default(),
                locked_partitions: Vec::new(),
            };
            parts.push(DmlPart { plan: Arc::new(plan), cte, init: self.init.len() });
        }
        Ok(parts)
    }

    /// The WITH queries that a part reads, directly or indirectly, except those already `seen`.
    fn ctes_read(
        &self,
        part: &BoundPlan,
        changes: &BTreeMap<usize, BoundPlan>,
        seen: &mut BTreeSet<usize>,
    ) -> BTreeSet<usize> {
        let (mut read, mut named) = (BTreeSet::new(), Vec::new());
        collect_plan_cte_refs(part, &mut named);
        while let Some(index) = named.pop() {
            if seen.insert(index) {
                read.insert(index);
                changes.get(&index).into_iter().for_each(|change| collect_plan_cte_refs(change, &mut named));
                self.cte_queries[index].iter().for_each(|query| collect_query_cte_refs(query, &mut named));
            }
        }
        read
    }
}

fn collect_plan_cte_refs(part: &BoundPlan, named: &mut Vec<usize>) {
    part.visit_queries(&mut |query| collect_query_cte_refs(query, named));
    if let BoundPlan::Insert(insert, _) = part {
        named.extend(insert.on_conflict.as_ref().and_then(|it| Some(it.update.as_ref()?.query.as_ref()?.0.0)));
    }
}

fn collect_query_cte_refs(query: &Query, named: &mut Vec<usize>) {
    query.rel.walk(&mut |rel| {
        if let Rel::Cte { index, .. } = rel {
            named.push(*index);
        }
    });
}
