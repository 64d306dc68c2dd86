//! The recheck of a row that has changed before its lock, as steps over the input row of `LockRows`.
//!
//! As in PostgreSQL, the locked tables give their newest values, and the row keeps its partners in all joins. So it carries each column
//! that a condition or a computed column reads together with a locked one, and a recheck never makes two rows of one.
//!
//! ```text
//!   condition of WHERE or of an inner join     is tested again; the row goes if it fails
//!   condition of an outer join                 is tested again; the partner becomes NULL if it fails
//!   computed column                            is computed again
//!   subquery in one of these, or a semi join   runs again for this row, at the statement's snapshot
//!   LATERAL function, group or limit           keeps its values
//! ```

use super::build::Planner;
use super::rewrite::conjuncts_of;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::logical::{Col, ColId, Query, Rel, Subquery, SubqueryKind, collect_columns, columns_of};
use crate::plan::{Expr, JoinKind, Node, RecheckAction, RecheckPlan, RecheckStep, RecheckValue};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, meter};
use std::collections::BTreeSet;

/// The steps of a recheck, over the ids of columns.
#[derive(Default)]
pub(super) struct RecheckSteps {
    /// The columns of locked tables, and those that depend on them.
    mutable: BTreeSet<ColId>,
    /// In the order of evaluation.
    steps: Vec<LogicalRecheckStep>,
}

struct LogicalRecheckStep {
    /// The mutable columns that the value reads.
    reads: BTreeSet<ColId>,
    value: Expr,
    action: RecheckAction,
}

impl RecheckSteps {
    /// Adds a step if one of the columns that it reads can change, and returns whether it has.
    fn add(&mut self, value: &Expr, action: RecheckAction) -> bool {
        let reads = &columns_of(value) & &self.mutable;
        let is_needed = !reads.is_empty();
        if is_needed {
            self.steps.push(LogicalRecheckStep { reads, value: value.clone(), action });
        }
        is_needed
    }

    fn add_computed_column(&mut self, col: &Col, value: &Expr) {
        if self.add(value, RecheckAction::Compute(col.id)) {
            self.mutable.insert(col.id);
        }
    }

    /// Drops the steps that cannot change a `wanted` column or drop the row, and adds the columns that the others read.
    fn prune_for_columns(&mut self, wanted: &mut BTreeSet<ColId>) {
        self.steps.reverse();
        self.steps.retain(|step| {
            let is_needed = match &step.action {
                RecheckAction::Test => true,
                RecheckAction::Match(partner) => partner.iter().any(|id| wanted.contains(id)),
                RecheckAction::Compute(id) => wanted.contains(id),
            };
            if is_needed {
                collect_columns(&step.value, wanted);
            }
            is_needed
        });
        self.steps.reverse();
    }
}

impl Planner {
    /// The recheck of the rows of `input` that pass `conjuncts`. Adds the columns that it needs to `wanted`, and to `input` if that
    /// lacks them.
    pub(super) fn collect_recheck_steps(
        &mut self,
        input: &mut Rel,
        conjuncts: &mut [Expr],
        wanted: &mut BTreeSet<ColId>,
    ) -> Result<RecheckSteps> {
        let mut steps = RecheckSteps::default();
        self.add_steps(&mut steps, input)?;
        conjuncts.iter_mut().try_for_each(|conjunct| self.add_tests(&mut steps, conjunct))?;
        steps.prune_for_columns(wanted);
        Ok(steps)
    }

    fn add_steps(&mut self, steps: &mut RecheckSteps, rel: &mut Rel) -> Result<()> {
        meter::spend(1)?;
        self.room.descend(|| self.add_own_steps(steps, rel))
    }

    fn add_own_steps(&mut self, steps: &mut RecheckSteps, rel: &mut Rel) -> Result<()> {
        match rel {
            Rel::Table { columns, lock: Some(_), .. } => steps.mutable.extend(columns.iter().map(|col| col.id)),
            Rel::Filter { input, predicate } => {
                self.add_steps(steps, input)?;
                self.add_tests(steps, predicate)?;
            }
            Rel::Extend { input, columns } => {
                self.add_steps(steps, input)?;
                columns.iter().for_each(|(col, value)| steps.add_computed_column(col, value));
            }
            Rel::Values { rows, columns } if rows.len() == 1 => {
                columns.iter().zip(&rows[0]).for_each(|(col, value)| steps.add_computed_column(col, value));
            }
            Rel::Join { left, right, kind: kind @ (JoinKind::Semi | JoinKind::Anti), on, .. } => {
                self.add_steps(steps, left)?;
                let has_match = exists(Rel::Filter { input: right.clone(), predicate: on.clone() });
                let condition = if *kind == JoinKind::Semi { has_match } else { Expr::Not(Box::new(has_match)) };
                steps.add(&condition, RecheckAction::Test);
            }
            Rel::Join { left, right, kind, on, .. } => self.add_join(steps, (left, right), *kind, on)?,
            // A row keeps its place in the order.
            Rel::Sort { input, .. } | Rel::Limit { input, .. } | Rel::ExtendSet { input, .. }
                if has_locked_table(input) =>
            {
                self.add_steps(steps, input)?;
            }
            _ => {}
        }
        Ok(())
    }

    fn add_join(
        &mut self,
        steps: &mut RecheckSteps,
        (left, right): (&mut Rel, &mut Rel),
        kind: JoinKind,
        on: &mut Expr,
    ) -> Result<()> {
        let keeps_right = kind == JoinKind::Right || kind == JoinKind::Full && has_locked_table(right);
        let (kept, partner) = if keeps_right { (right, left) } else { (left, right) };
        self.add_steps(steps, kept)?;
        let first = steps.steps.len();
        self.add_steps(steps, partner)?;
        // Two locked rows of a full join would have to come out apart, so they stay together.
        if kind == JoinKind::Full && has_locked_table(partner) {
            return Ok(());
        }
        self.add_tests(steps, on)?;
        if kind != JoinKind::Inner && steps.steps.len() > first {
            self.make_optional(steps, first, partner);
        }
        Ok(())
    }

    /// Lets the steps from `first` on decide about the `partner` in an outer join instead of the whole row.
    fn make_optional(&mut self, steps: &mut RecheckSteps, first: usize, partner: &mut Rel) {
        let own = &mut steps.steps[first..];
        // A computed column must stay NULL where there is no partner.
        let is_there = Col { id: self.new_col(), ty: Type::Bool };
        if own.iter().any(|step| matches!(step.action, RecheckAction::Compute(_))) {
            let input = Box::new(std::mem::replace(partner, one_row()));
            *partner = Rel::Extend { input, columns: vec![(is_there.clone(), Expr::bool(true))] };
        }
        let columns = partner.visible_columns();
        for LogicalRecheckStep { value, action, .. } in own {
            match action {
                RecheckAction::Test => *action = RecheckAction::Match(columns.iter().copied().collect()),
                RecheckAction::Match(_) => {}
                RecheckAction::Compute(_) => {
                    let (ty, branches) = (value.ty().clone(), vec![(is_there.expr(), value.clone())]);
                    *value = Expr::Case { branches, otherwise: None, ty };
                }
            }
        }
        steps.mutable.extend(columns);
    }

    /// Adds a test for each part of a condition. Subqueries that depend on nothing run once, for the query and its recheck.
    fn add_tests(&mut self, steps: &mut RecheckSteps, condition: &mut Expr) -> Result<()> {
        let mut conjuncts = conjuncts_of(condition.clone());
        if has_subquery(condition) && !columns_of(condition).is_disjoint(&steps.mutable) {
            conjuncts = self.lift_uncorrelated(conjuncts)?;
            *condition = Expr::and(conjuncts.clone());
        }
        for conjunct in &conjuncts {
            steps.add(conjunct, RecheckAction::Test);
        }
        Ok(())
    }

    /// A recheck over the slots of a row.
    pub(super) fn build_recheck_plan(&mut self, steps: RecheckSteps, layout: &[ColId]) -> Result<RecheckPlan> {
        let place = |id: ColId| layout.iter().position(|known| *known == id);
        let slot_of = |id: ColId| place(id).ok_or_else(|| Error::internal("a column of a recheck is not at hand"));
        let mut recheck = RecheckPlan::default();
        for LogicalRecheckStep { reads, value, action } in steps.steps {
            let value = if has_subquery(&value) {
                recheck.subqueries.push(self.plan_row_value(value, layout)?);
                RecheckValue::Subquery(recheck.subqueries.len() - 1)
            } else {
                RecheckValue::Expr(self.resolve_slots(value, layout)?)
            };
            let action = match action {
                RecheckAction::Test => RecheckAction::Test,
                RecheckAction::Match(partner) => RecheckAction::Match(partner.into_iter().filter_map(place).collect()),
                RecheckAction::Compute(id) => RecheckAction::Compute(slot_of(id)?),
            };
            recheck.steps.push(RecheckStep {
                reads: reads.into_iter().map(slot_of).collect::<Result<_>>()?,
                value,
                action,
            });
        }
        Ok(recheck)
    }

    /// Plans an expression as a query of one value, which sees a row of this layout as its outer row.
    fn plan_row_value(&mut self, value: Expr, layout: &[ColId]) -> Result<Node> {
        let col = Col { id: self.new_col(), ty: value.ty().clone() };
        let rel = Rel::Extend { input: Box::new(one_row()), columns: vec![(col.clone(), value)] };
        self.outer.push(layout.to_vec());
        let planned = self.plan_tentatively(|planner| planner.query(Query { rel, columns: vec![col] }, None));
        self.outer.pop();
        Ok(planned?.0.node)
    }
}

/// Whether a relation has a table that the `LockRows` above it locks.
fn has_locked_table(rel: &Rel) -> bool {
    meter::spend_or_unwind(1);
    let mut found = matches!(rel, Rel::Table { lock: Some(_), .. });
    if !matches!(rel, Rel::Lock { .. }) {
        rel.visit_inputs(&mut |input| found = found || has_locked_table(input));
    }
    found
}

fn exists(rel: Rel) -> Expr {
    let query = Query { rel, columns: Vec::new() };
    Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Exists, query, ty: Type::Bool }))
}

fn one_row() -> Rel {
    Rel::Values { rows: vec![Vec::new()], columns: Vec::new() }
}
