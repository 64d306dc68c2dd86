//! Plans for one key: statements that read or change a single row, and that the executor runs as one fused operator.
//!
//! ```text
//!   SELECT, UPDATE, DELETE   Limit and Project, if any ── Scan of one key of a unique index
//!   INSERT                   Project, if any ── Values of one row
//! ```
//! The plan keeps its operators. The fused operator gives up where it would have to wait or to report an error, and they then run
//! the statement from its start. So its expressions must have no effects, and its table nothing that acts beside the row.
//!
//! [`OptimizerRule::PointPlan`](super::choices::OptimizerRule::PointPlan) is decided on the finished plan, so that it also holds for the copy of a
//! plan for one partition (`narrow.rs`).
//!
//! These statements have no plan for one key:
//!
//! - those with a subquery, ON CONFLICT, SKIP LOCKED or OFFSET, and an UPDATE of the primary key;
//! - those that call a routine, or a built-in function that consults the catalog or the cluster;
//! - writes that meet a trigger, a policy or a check option, or that name a partition directly;
//! - writes to a table with an inverted or vector index, a deferrable constraint or an exclusion constraint;
//! - writes that may remove a referenced key, or whose foreign key is not checked by one read of a primary key.

use super::{DomainValueRule, Expr, ForeignKeyLink, Node, NodeKind, Plan, PlanBody, Scan, SessionFn, WriteRules};
use crate::catalog::Index;
use quorate_function::BuiltinBody;
use quorate_function::hosted::ExecutorFnTag;

/// The most operators above the scan or the values. The fused operator descends through them on the stack.
const MAX_POINT_OPERATORS: usize = 3;

/// The facts about a plan for one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PointPlan {
    /// Whether its expressions may be evaluated a second time. Those that call `nextval` may not, so the operators compute the
    /// row of such a statement, and only its write is fused.
    pub is_repeatable: bool,
}

impl Plan {
    /// `None` unless it is a plan for one key.
    pub fn as_point_plan(&self) -> Option<PointPlan> {
        if !self.choices.allows_point || !self.init.is_empty() || !self.ctes.is_empty() || self.needs.has_policies() {
            return None;
        }
        let mut exprs = Vec::new();
        let (source, rules, returning) = match &self.body {
            PlanBody::Query(node) => {
                self.reads_one_key(source_node(node, &mut exprs)?, &mut exprs)?;
                return exprs.into_iter().all(|expr| calls_only(expr, is_repeatable)).then_some(REPEATABLE_POINT_PLAN);
            }
            PlanBody::Insert(insert) if insert.on_conflict.is_none() => {
                let NodeKind::Values { rows } = &source_node(&insert.source, &mut exprs)?.kind else { return None };
                let [row] = rows.as_slice() else { return None };
                exprs.extend(row);
                (&insert.source, &insert.rules, &insert.returning)
            }
            PlanBody::Update(update) => {
                let stored = update.rules.single_storage_table_rules()?;
                let key = stored.table.key_positions(&stored.table.primary);
                if update.set.iter().chain(&stored.generated).any(|(place, _)| key.contains(place)) {
                    return None;
                }
                self.reads_one_key(source_node(&update.source, &mut exprs)?, &mut exprs)?;
                exprs.extend(update.set.iter().map(|(_, value)| value));
                (&update.source, &update.rules, &update.returning)
            }
            PlanBody::Delete(delete) => {
                self.reads_one_key(source_node(&delete.source, &mut exprs)?, &mut exprs)?;
                (&delete.source, &delete.rules, &delete.returning)
            }
            _ => return None,
        };
        let (stored, width) = (rules.single_storage_table_rules()?, rules.table.columns.len());
        let is_beyond_row = &mut |part: &Expr| matches!(part, Expr::Column { slot, .. } if *slot >= width);
        let has_extras = source.types.len() != width || returning.iter().flatten().any(|expr| expr.any(is_beyond_row));
        let needs_gate = rules.routing.is_none() && rules.table.partition_of.is_some();
        if has_extras
            || needs_gate
            || has_write_side_effects(rules)
            || has_write_side_effects(stored)
            || !has_simple_key_checks(stored)
        {
            return None;
        }
        exprs.extend(returning.iter().flatten());
        exprs.extend(stored.checks.iter().map(|check| &check.condition));
        exprs.extend(stored.generated.iter().map(|(_, value)| value));
        exprs.extend(stored.indexes.iter().flat_map(|index| index.predicate.iter().chain(&index.keys)));
        let all_call_only = |test| exprs.iter().all(|expr| calls_only(expr, test));
        if all_call_only(is_repeatable) {
            return Some(REPEATABLE_POINT_PLAN);
        }
        // The writer evaluates checks again if it gives up.
        let has_repeatable_checks = stored.checks.iter().all(|check| calls_only(&check.condition, is_repeatable));
        (has_repeatable_checks && all_call_only(is_repeatable_or_nextval)).then_some(PointPlan { is_repeatable: false })
    }

    /// `None` unless the node reads one key of a unique index. Adds its expressions to `exprs`.
    fn reads_one_key<'p>(&self, node: &'p Node, exprs: &mut Vec<&'p Expr>) -> Option<()> {
        let NodeKind::Scan(scan) = &node.kind else { return None };
        let Scan { table, index, spans, filter, limit, lock, lock_above, skip, search, nearest, .. } = &**scan;
        let [span] = spans.as_slice() else { return None };
        let is_key = scan.is_point && span.any.is_none() && span.equal.len() == table.index(*index)?.columns.len();
        let is_plain = lock_above.is_none() && skip.is_none() && search.is_none() && nearest.is_none();
        let needs_gate = lock.is_some() && table.partition_of.is_some() && !self.locked_partitions.contains(&table.id);
        let is_volatile = filter.as_ref().is_some_and(Expr::is_volatile);
        exprs.extend(span.equal.iter().chain(filter).chain(limit));
        (is_key && is_plain && !needs_gate && !is_volatile && !scan.skips_locked()).then_some(())
    }
}

const REPEATABLE_POINT_PLAN: PointPlan = PointPlan { is_repeatable: true };

/// The node below the projections and limits of a tree, whose expressions are added to `exprs`.
fn source_node<'p>(mut node: &'p Node, exprs: &mut Vec<&'p Expr>) -> Option<&'p Node> {
    for _ in 0..=MAX_POINT_OPERATORS {
        match &node.kind {
            NodeKind::Project { input, exprs: own } => {
                exprs.extend(own);
                node = input;
            }
            NodeKind::Limit { input, limit, offset: None, ties } if ties.is_empty() => {
                exprs.extend(limit);
                node = input;
            }
            _ => return Some(node),
        }
    }
    None
}

/// Whether a write runs code, waits for a lock or leaves events, beside the checks of the row itself.
fn has_write_side_effects(rules: &WriteRules) -> bool {
    let has_conditions = !rules.policies.is_empty() || !rules.check_options.is_empty();
    let has_children = !rules.referenced_by.is_empty() || rules.locks_changed_keys;
    rules.table.view.is_some() || rules.triggers.is_some() || has_conditions || has_children
}

/// Whether each index has one entry for a row, and each unique or foreign key is checked at once by the read of one key.
fn has_simple_key_checks(rules: &WriteRules) -> bool {
    let is_plain =
        |index: &Index| index.method.is_ordered() && index.exclusion.is_empty() && !index.deferral.is_deferrable();
    let is_one_read = |link: &ForeignKeyLink| {
        let names_row = link.parent.partitioning.is_none() && link.parent_index.id == link.parent.primary.id;
        names_row && !link.converts && !link.key.deferral.is_deferrable()
    };
    rules.table.all_indexes().all(is_plain) && rules.foreign_keys.iter().all(is_one_read)
}

/// Whether an expression calls no routine, and only such functions of the session as pass `test`.
fn calls_only(expr: &Expr, test: fn(SessionFn) -> bool) -> bool {
    !expr.any(&mut |part| match part {
        Expr::Call { function, .. } => match function.body() {
            BuiltinBody::Pure(_) => false,
            BuiltinBody::Hosted(ExecutorFnTag::Session(function)) => !test(function),
            BuiltinBody::Hosted(_) | BuiltinBody::Series => true,
        },
        Expr::Checked { rules, .. } => !rules_call_only(rules, test),
        part => matches!(part, Expr::Routine { .. }),
    })
}

fn rules_call_only(rules: &[DomainValueRule], test: fn(SessionFn) -> bool) -> bool {
    rules.iter().all(|rule| match rule {
        DomainValueRule::NotNull(_) => true,
        DomainValueRule::Check { condition, .. } => calls_only(condition, test),
        DomainValueRule::Elements(rules) | DomainValueRule::Field(_, rules) => rules_call_only(rules, test),
    })
}

/// Whether a function never waits, and leaves nothing that a second call would show.
fn is_repeatable(function: SessionFn) -> bool {
    use SessionFn as F;
    let is_time = matches!(function, F::StatementTimestamp | F::ClockTimestamp);
    let is_random = matches!(function, F::Random | F::GenRandomUuid | F::OrderedUuid | F::TimeUuid);
    is_time || is_random || matches!(function, F::CurrentUser | F::SessionUser | F::CurrentSetting)
}

fn is_repeatable_or_nextval(function: SessionFn) -> bool {
    is_repeatable(function) || matches!(function, SessionFn::NextVal)
}
