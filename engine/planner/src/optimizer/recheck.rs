//! The recheck of a row that has changed before its lock, as expressions over the input row of `LockRows`.
//!
//! As in PostgreSQL, the locked tables give their newest values, and all other tables keep those that the row was made of. So the row
//! carries each column that a condition or a computed column reads together with a locked one.

use super::build::Planner;
use super::rewrite::conjuncts_of;
use crate::plan::logical::{ColId, Rel, collect_columns, columns_of};
use crate::plan::safety::has_subquery;
use crate::plan::{Expr, JoinKind, RecheckAction, RecheckStep};
use quorate_types::error::{Error, Result};
use quorate_types::meter;
use std::collections::BTreeSet;

/// The steps of a recheck, over the ids of columns.
#[derive(Default)]
pub(super) struct Recheck {
    /// The columns of locked tables beside their keys, and those that are computed from them.
    mutable: BTreeSet<ColId>,
    /// Each with the mutable columns that it reads, in the order of evaluation.
    steps: Vec<(BTreeSet<ColId>, RecheckAction)>,
}

impl Recheck {
    /// The recheck of the rows of `input` that pass `conjuncts`. Adds the columns that it needs to `wanted`.
    pub fn of(input: &Rel, conjuncts: &[Expr], wanted: &mut BTreeSet<ColId>) -> Recheck {
        let mut recheck = Recheck::default();
        recheck.visit(input);
        conjuncts.iter().for_each(|conjunct| recheck.test(conjunct));
        recheck.steps.reverse();
        recheck.steps.retain(|(reads, action)| {
            match action {
                RecheckAction::Compute(id, _) if !wanted.contains(id) => return false,
                RecheckAction::Compute(_, expr) | RecheckAction::Test(expr) if !has_subquery(expr) => {
                    collect_columns(expr, wanted);
                }
                _ => wanted.extend(reads),
            }
            true
        });
        recheck.steps.reverse();
        for (_, action) in &mut recheck.steps {
            if matches!(action, RecheckAction::Compute(_, expr) | RecheckAction::Test(expr) if has_subquery(expr)) {
                *action = RecheckAction::Undecided;
            }
        }
        recheck
    }

    /// Adds the steps of a relation. Returns whether it has a table to lock.
    fn visit(&mut self, rel: &Rel) -> bool {
        meter::step(1);
        let mut is_marked = false;
        match rel {
            Rel::Table { table, columns, lock: Some(_), .. } => {
                let key = table.key_places(&table.primary);
                self.mutable.extend((0..columns.len()).filter(|at| !key.contains(at)).map(|at| columns[at].id));
                return true;
            }
            Rel::Lock { .. } => {}
            _ => rel.inputs(&mut |input| is_marked |= self.visit(input)),
        }
        if is_marked {
            self.add_own(rel);
        }
        is_marked
    }

    fn add_own(&mut self, rel: &Rel) {
        if let Rel::Join { right, .. } = rel {
            self.add(&right.free(), || RecheckAction::Undecided);
        }
        match rel {
            Rel::Filter { predicate, .. } | Rel::Join { kind: JoinKind::Inner, on: predicate, .. } => {
                self.test(predicate);
            }
            Rel::Extend { columns, .. } => {
                for (col, expr) in columns {
                    if self.add(&columns_of(expr), || RecheckAction::Compute(col.id, expr.clone())) {
                        self.mutable.insert(col.id);
                    }
                }
            }
            // A row keeps its place, as in PostgreSQL.
            Rel::Sort { .. } | Rel::Limit { .. } => {}
            _ => rel.own_exprs(&mut |expr| {
                self.add(&columns_of(expr), || RecheckAction::Undecided);
            }),
        }
    }

    fn test(&mut self, condition: &Expr) {
        for conjunct in conjuncts_of(condition.clone()) {
            self.add(&columns_of(&conjunct), || RecheckAction::Test(conjunct));
        }
    }

    /// Adds a step if one of the columns that it reads can change, and returns whether it has.
    fn add(&mut self, columns: &BTreeSet<ColId>, action: impl FnOnce() -> RecheckAction) -> bool {
        let reads: BTreeSet<ColId> = columns.intersection(&self.mutable).copied().collect();
        let is_needed = !reads.is_empty();
        if is_needed {
            self.steps.push((reads, action()));
        }
        is_needed
    }
}

impl Planner {
    /// The steps of a recheck over the slots of a row.
    pub(super) fn recheck_steps(&self, recheck: Recheck, layout: &[ColId]) -> Result<Vec<RecheckStep>> {
        let missing = || Error::internal("a column of a recheck is not at hand");
        let slot_of = |id: ColId| layout.iter().position(|known| *known == id).ok_or_else(missing);
        let step = |(reads, action): (BTreeSet<ColId>, RecheckAction)| {
            let action = match action {
                RecheckAction::Test(expr) => RecheckAction::Test(self.slots(expr, layout)?),
                RecheckAction::Compute(id, expr) => RecheckAction::Compute(slot_of(id)?, self.slots(expr, layout)?),
                RecheckAction::Undecided => RecheckAction::Undecided,
            };
            Ok(RecheckStep { reads: reads.into_iter().map(slot_of).collect::<Result<_>>()?, action })
        };
        recheck.steps.into_iter().map(step).collect()
    }
}
