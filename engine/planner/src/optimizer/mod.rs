//! From bound statements to plans.
//!
//! ```text
//!  Query ─► rewrite   WITH queries used once go inline; EXISTS and IN become semi joins; outer joins become inner
//!             fold         constant folding of NULL, TRUE and FALSE
//!             derive       conditions that follow from OR             dates      dates against timestamps
//!             tids         ctid as the key that it is made of
//!        ─► build     conditions go down to where their columns are; each relation becomes operators
//!             scan/        tables: which index, spans and partitions  join/      which order; lookup, hash or loop
//!             subquery/    init plans, Apply, decorrelation           recursion  WITH RECURSIVE
//!             aggregate    groups (extremes: MIN and MAX)             set        DISTINCT and set operations
//!             limit        how many rows are needed at all            extend     computed columns
//!             window       window functions                           parts      WITH queries that change rows
//!             sort         ORDER BY
//!             order        prefixes of an order under a limit         merge_append  ordered branches and partitions
//!             lock         row locks: in scans, or above them
//!             recheck      the conditions and columns that a cursor evaluates again for a changed row
//!        ─► constants expressions that read no row are computed once
//!        ─► Node      columns become slots, unused ones are gone
//! ```
//! `estimate` derives row counts from statistics, and `plan::cost` time from row counts. A table without statistics counts as
//! `cost::DEFAULT_TABLE_ROWS` rows, of which each fixed key column leaves a tenth, so point access and long key prefixes win.
//!
//! Each step that is not needed for a correct answer is a [`OptimizerRule`]: it asks
//! `Planner::allows`, and reports to `Planner::record_rule_fired`. [`OptimizerOptions`] turn one or all of them off, which distinguishes a
//! wrong or slow plan from a wrong query.
//!
//! Invariant: a plan gives the same rows as the tree it came from; only the order of rows that is not asked for and
//! the time when an error is met may differ. The one exception is a vector index, which may miss some of the nearest rows.

mod aggregate;
mod build;
mod constants;
mod dates;
mod derive;
mod estimate;
mod extend;
mod fold;
mod join;
mod limit;
mod lock;
mod merge_append;
mod min_max;
mod order;
mod parts;
mod recheck;
mod recursion;
mod rewrite;
mod scan;
mod set;
mod sort;
mod subquery;
mod tids;
mod window;

use crate::plan::bound::{BoundPlan, BoundStatement};
use crate::plan::changes::rules::{ViewCondition, WriteRules};
use crate::plan::choices::{OptimizerRule, RuleSet};
use crate::plan::logical::{Query, Rel};
use crate::plan::{CopyFrom, CopyTo, Ddl, Node, Plan, PlanBody, RequiredPrivilege};
use crate::statistics::EstimateInputs;
use build::Planner;
use quorate_types::error::Result;
use quorate_types::stack::StackAllowance;

/// The optimizations that plans may use. `Default` allows all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OptimizerOptions {
    /// `optimizer`: off, tables are read whole, joins keep the order of the text, and conditions and subqueries are
    /// evaluated where they stand. Only rows to be locked are still chosen by their conditions.
    pub optimizer: bool,
    /// `enable_hashjoin`: off, rows are joined by looking them up or by trying all pairs.
    pub hash_joins: bool,
    /// `enable_indexscan`: off, no vector index is searched.
    pub index_scans: bool,
    /// `enable_seqscan`: off, a vector index is searched rather than its whole table, whatever the price.
    pub sequential_scans: bool,
    /// `optimizer_rules_off`
    pub rules_off: RuleSet,
    /// `optimizer_seed`: unless it is 0, statistics are drawn from it.
    pub seed: u32,
    /// The statement is part of a serializable transaction that may write, so a scan can abort where keys would not.
    pub may_write: bool,
    /// The transaction may change rows before the query locks them, as beside a cursor or in a routine. Such rows are left out.
    pub meets_own_writes: bool,
    /// The query is that of a cursor, whose rows are locked when they are fetched.
    pub is_cursor: bool,
}

impl Default for OptimizerOptions {
    fn default() -> OptimizerOptions {
        OptimizerOptions {
            optimizer: true,
            hash_joins: true,
            index_scans: true,
            sequential_scans: true,
            rules_off: RuleSet::default(),
            seed: 0,
            may_write: false,
            meets_own_writes: false,
            is_cursor: false,
        }
    }
}

pub(crate) fn optimize(
    statement: BoundStatement,
    options: OptimizerOptions,
    values: &[quorate_types::Value],
    knowledge: &EstimateInputs,
    room: StackAllowance,
) -> Result<Plan> {
    let BoundStatement { bound, ctes, columns, parameters, tag, notices, next_col, needs, indexes, splits, room: _ } =
        statement;
    let mut tables = Vec::new();
    let mut add_tables = |query: &Query| {
        query.rel.walk(&mut |rel| {
            if let Rel::Table { table, .. } = rel {
                tables.push(table.clone());
            }
        });
    };
    bound.visit_queries(&mut add_tables);
    ctes.iter().for_each(add_tables);
    let writes = !matches!(bound, BoundPlan::Query(_) | BoundPlan::CopyTo(..) | BoundPlan::Ddl(..));
    // Even a stable routine may call one that writes.
    let calls_routine = needs.iter().any(|need| matches!(need, RequiredPrivilege::Call { .. }));
    let options = OptimizerOptions {
        may_write: options.may_write || writes,
        meets_own_writes: options.meets_own_writes || options.is_cursor || calls_routine,
        ..options
    };
    let mut planner = Planner::new(next_col, ctes, options, room);
    planner.estimator = estimate::Estimator::new(knowledge.clone(), options, &tables);
    planner.indexes = scan::computed::ExpressionIndexes::new(indexes, values);
    planner.splits = splits;
    planner.count_cte_uses(&bound);
    let body = planner.plan_body(bound)?;
    let wants_values = planner.indexes.wants_values;
    let allows_point = planner.allows(OptimizerRule::PointPlan);
    let choices = std::sync::Arc::new(std::mem::take(&mut planner.estimator).into_choices(planner.fired, allows_point));
    let (init, ctes) = planner.finish();
    Ok(Plan {
        body,
        init,
        ctes,
        columns,
        parameters,
        tag,
        notices,
        room,
        needs,
        locked_partitions: Vec::new(),
        wants_values,
        choices,
    })
}

impl Planner {
    fn plan_body(&mut self, bound: BoundPlan) -> Result<PlanBody> {
        Ok(match bound {
            BoundPlan::Query(query) => PlanBody::Query(self.plan(query)?),
            BoundPlan::Insert(mut insert, query) => {
                insert.source = self.plan(query)?;
                insert.on_conflict.iter_mut().try_for_each(|clause| self.indexes.choose_arbiters(clause))?;
                if let Some((cte, outside)) =
                    insert.on_conflict.as_ref().and_then(|it| it.update.as_ref()?.query.clone())
                    && let Some(query) = self.cte_queries[cte.0].take()
                {
                    self.outer.push(outside);
                    self.cte_nodes[cte.0] = Some(self.with_repeated_flag(true, |planner| planner.plan(query))?);
                    self.outer.pop();
                }
                self.plan_check_options(&mut insert.rules)?;
                PlanBody::Insert(insert)
            }
            BoundPlan::Update(mut update, query) => {
                update.passed = query.pass_through_columns(update.table.columns.len());
                update.source = self.plan(query)?;
                self.plan_check_options(&mut update.rules)?;
                PlanBody::Update(update)
            }
            BoundPlan::Delete(mut delete, query) => {
                delete.passed = query.pass_through_columns(delete.table.columns.len());
                delete.source = self.plan(query)?;
                PlanBody::Delete(delete)
            }
            BoundPlan::Ddl(mut ddl, source) => {
                let node = source.map(|query| self.plan(query)).transpose()?;
                match &mut *ddl {
                    Ddl::CreateTable(create) => create.source = node,
                    Ddl::Refresh { source, .. } => *source = node,
                    _ => {}
                }
                PlanBody::Ddl(ddl)
            }
            BoundPlan::CopyFrom(mut insert, query, fields, names) => {
                insert.source = self.plan(query)?;
                let format = crate::parser::CopyFormat::text();
                PlanBody::CopyFrom(Box::new(CopyFrom { insert: *insert, fields, names, format }))
            }
            BoundPlan::CopyTo(query, names) => {
                let format = crate::parser::CopyFormat::text();
                PlanBody::CopyTo(Box::new(CopyTo { source: self.plan(query)?, names, format }))
            }
            BoundPlan::Merge(mut merge, query) => {
                merge.passed = query.pass_through_columns(merge.table.columns.len());
                merge.source = self.plan(query)?;
                self.plan_check_options(&mut merge.rules)?;
                PlanBody::Merge(merge)
            }
            BoundPlan::With(main, changes) => PlanBody::With(self.plan_dml_parts(*main, changes)?),
            BoundPlan::Body(body) => body,
        })
    }

    /// Plans the conditions of WITH CHECK OPTION and of policies that have subqueries.
    fn plan_check_options(&mut self, rules: &mut std::sync::Arc<WriteRules>) -> Result<()> {
        for place in 0..rules.check_options.len() {
            if let ViewCondition::Bound(query) = &rules.check_options[place].condition {
                let planned = ViewCondition::Planned(self.plan_check(query.clone())?);
                std::sync::Arc::make_mut(rules).check_options[place].condition = planned;
            }
        }
        for place in 0..rules.policies.len() {
            if let ViewCondition::Bound(query) = &rules.policies[place].condition {
                let planned = ViewCondition::Planned(self.plan_check(query.clone())?);
                std::sync::Arc::make_mut(rules).policies[place].condition = planned;
            }
        }
        Ok(())
    }

    /// Plans a whole query, with exactly its result columns in order.
    fn plan(&mut self, query: Query) -> Result<Node> {
        let mut node = self.plan_check(query)?;
        self.hoist_constants(&mut node);
        Ok(node)
    }

    /// Plans a query without init plans for its constants, since COPY runs none before it checks its rows.
    fn plan_check(&mut self, query: Query) -> Result<Node> {
        let query = self.rewrite(query);
        self.query(query, None).map(|built| built.node)
    }
}
