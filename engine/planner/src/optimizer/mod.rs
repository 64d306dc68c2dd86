//! From bound statements to plans.
//!
//! ```text
//!  Query ─► rewrite   (fold) what NULL, TRUE and FALSE settle; WITH queries used once go inline; EXISTS and IN become semi joins; outer joins become inner
//!                     (derive) conditions that follow from OR
//!        ─► build     conditions go down to where their columns are; each relation becomes operators
//!             access    tables: which index, which spans of it, in which order
//!             computed  partial indexes, and those on expressions
//!             join      inner joins: which order, lookup or hash or loop
//!             lift      subqueries: init plans and Apply
//!             partition partitioned tables; prune: which partitions can hold a row
//!             recursion WITH RECURSIVE
//!             probe     what an Apply reads again and again
//!             limit     how many rows are needed at all
//!        ─► Node      columns become slots, unused ones are gone
//! ```
//! [`Options`] turn this off: plans then follow the text, which tells a wrong or slow plan from a wrong query.
//!
//! Costs are rows read, guessed from the shape of keys: a table counts as `cost::TABLE_ROWS` rows, and each key column
//! that is fixed leaves a tenth of them. Point access and long prefixes of keys win; that is what OLTP needs.
//!
//! Invariant: a plan gives the same rows as the tree it came from; only the order of rows that is not asked for and
//! the time when an error is met may differ.

mod access;
mod aggregate;
mod build;
mod computed;
mod cost;
mod derive;
mod extremes;
mod fold;
mod join;
mod lift;
mod limit;
mod partition;
mod parts;
mod probe;
mod prune;
mod recursion;
mod rewrite;
mod scan;
mod virtual_scan;
mod window;

use crate::plan::bound::{Bound, BoundStatement};
use crate::plan::logical::Query;
use crate::plan::rules::{ViewCondition, WriteRules};
use crate::plan::{CopyFrom, CopyTo, Ddl, Node, Plan, PlanBody};
use build::Planner;
use quorate_types::error::Result;
use quorate_types::stack::Room;

/// What plans may make use of. `Default` is everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// `optimizer`: off, tables are read whole, joins keep the order of the text, and conditions and subqueries are
    /// evaluated where they stand. Only rows to be locked are still chosen by their conditions.
    pub optimizer: bool,
    /// `enable_hashjoin`: off, rows are joined by looking them up or by trying all pairs.
    pub hash_joins: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options { optimizer: true, hash_joins: true }
    }
}

pub(crate) fn optimize(
    statement: BoundStatement,
    options: Options,
    values: &[quorate_types::Value],
    room: Room,
) -> Result<Plan> {
    let BoundStatement { bound, ctes, columns, parameters, tag, notices, next_col, needs, indexes, splits, room: _ } =
        statement;
    let mut planner = Planner::new(next_col, ctes, options);
    planner.indexes = computed::Indexes::new(indexes, values);
    planner.splits = splits;
    planner.count_uses(&bound);
    let body = planner.body(bound, room)?;
    let wants_values = planner.indexes.wants_values;
    let (init, ctes) = planner.finish();
    Ok(Plan { body, init, ctes, columns, parameters, tag, notices, room, needs, wants_values })
}

impl Planner {
    fn body(&mut self, bound: Bound, room: Room) -> Result<PlanBody> {
        Ok(match bound {
            Bound::Query(query) => PlanBody::Query(self.plan(query)?),
            Bound::Insert(mut insert, query) => {
                insert.source = self.plan(query)?;
                if let Some((cte, outside)) =
                    insert.on_conflict.as_ref().and_then(|it| it.update.as_ref()?.query.clone())
                    && let Some(query) = self.cte_queries[cte.0].take()
                {
                    self.outer.push(outside);
                    self.cte_nodes[cte.0] = Some(self.plan(query)?);
                    self.outer.pop();
                }
                self.plan_check_options(&mut insert.rules)?;
                PlanBody::Insert(insert)
            }
            Bound::Update(mut update, query) => {
                update.source = self.plan(query)?;
                self.plan_check_options(&mut update.rules)?;
                PlanBody::Update(update)
            }
            Bound::Delete(mut delete, query) => {
                delete.source = self.plan(query)?;
                PlanBody::Delete(delete)
            }
            Bound::Ddl(mut ddl, source) => {
                let node = source.map(|query| self.plan(query)).transpose()?;
                match &mut *ddl {
                    Ddl::CreateTable(create) => create.source = node,
                    Ddl::Refresh { source, .. } => *source = node,
                    _ => {}
                }
                PlanBody::Ddl(ddl)
            }
            Bound::CopyFrom(mut insert, query, fields, names) => {
                insert.source = self.plan(query)?;
                let format = crate::parser::CopyFormat::text();
                PlanBody::CopyFrom(Box::new(CopyFrom { insert: *insert, fields, names, format }))
            }
            Bound::CopyTo(query, names) => {
                let format = crate::parser::CopyFormat::text();
                PlanBody::CopyTo(Box::new(CopyTo { source: self.plan(query)?, names, format }))
            }
            Bound::Merge(mut merge, query) => {
                merge.source = self.plan(query)?;
                self.plan_check_options(&mut merge.rules)?;
                PlanBody::Merge(merge)
            }
            Bound::With(main, changes) => PlanBody::With(self.parts(*main, changes, room)?),
            Bound::Body(body) => body,
        })
    }

    /// Plans the conditions of WITH CHECK OPTION and of policies that have subqueries.
    fn plan_check_options(&mut self, rules: &mut std::sync::Arc<WriteRules>) -> Result<()> {
        for place in 0..rules.check_options.len() {
            if let ViewCondition::Bound(query) = &rules.check_options[place].condition {
                let planned = ViewCondition::Planned(self.plan(query.clone())?);
                std::sync::Arc::make_mut(rules).check_options[place].condition = planned;
            }
        }
        for place in 0..rules.policies.len() {
            if let ViewCondition::Bound(query) = &rules.policies[place].condition {
                let planned = ViewCondition::Planned(self.plan(query.clone())?);
                std::sync::Arc::make_mut(rules).policies[place].condition = planned;
            }
        }
        Ok(())
    }

    /// Plans a whole query: its columns in order, none more.
    fn plan(&mut self, query: Query) -> Result<Node> {
        let query = self.rewrite(query);
        self.query(query, None).map(|built| built.node)
    }
}

#[cfg(test)]
mod tests;
