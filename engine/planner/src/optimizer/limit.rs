//! LIMIT, OFFSET and FETCH: how many rows the operators below need to return.
//!
//! OFFSET over a secondary index skips its entries, and fetches only the rows that come out.
//!
//! A limit without numbers is a fence: conditions stay above it, and only an order by columns passes, for the first
//! rows. The fence of a policy lets leakproof conditions and any order pass, since neither can show a row that the
//! policy hides.

use super::build::{BuiltNode, Planner, Requirements, ScanSaving, placeholder_node};
use super::order::locks_or_has_effects;
use super::scan::access;
use super::scan::nearest_page::LimitOffset;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::Rel;
use crate::plan::{Expr, IndexSpan, JoinKind, Node, NodeKind, Operator, Scan, SortKey};
use quorate_function::syntax;
use quorate_types::error::Result;
use quorate_types::{Type, Value, row};

/// A smaller OFFSET fetches the rows that it drops, and saves an operator.
const MIN_LATE_FETCH_OFFSET: f64 = 32.0;

impl Planner {
    pub(super) fn limit(
        &mut self,
        input: Rel,
        limit: Option<Expr>,
        offset: Option<Expr>,
        ties: Vec<SortKey>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let is_fence = limit.is_none() && offset.is_none();
        let (limit, offset) = (self.lift_in_rowless_expr(limit)?, self.lift_in_rowless_expr(offset)?);
        let (offset, limit) = (
            offset.map(|count| self.hoist_count_to_init_plan(count)),
            limit.map(|count| self.hoist_count_to_init_plan(count)),
        );
        let is_policy = is_fence && is_under_policy(&input);
        let (down, conjuncts): (Vec<Expr>, Vec<Expr>) =
            conjuncts.into_iter().partition(|it| is_policy && it.is_leakproof() && !has_subquery(it));
        let most = match is_fence {
            true if conjuncts.is_empty() && (want.order.is_empty() || is_policy) => want.limit.clone(),
            true => None,
            // The number of rows that tie with the last one is not known in advance.
            false => limit_plus_offset(&limit, &offset).filter(|_| ties.is_empty()),
        };
        // Which rows are the first is up to the input, whatever order is wanted of them above.
        let wanted = limit.as_ref().map(|limit| self.estimator.limit_rows(limit));
        let dropped = offset
            .as_ref()
            .map_or(0.0, |offset| self.estimator.known_row_count(offset).unwrap_or(MIN_LATE_FETCH_OFFSET));
        let fetches_late = dropped >= MIN_LATE_FETCH_OFFSET && ties.is_empty() && self.allows(OptimizerRule::LateFetch);
        let (expected, skipped) = (wanted.map(|rows| rows + dropped), if fetches_late { dropped } else { 0.0 });
        let mut below = Requirements { limit: most, expected, skipped, ..Requirements::columns(want.columns.clone()) };
        if is_policy {
            (below.order, below.expected) = (want.order.clone(), want.expected);
            // A merge of partitions would compute the expressions of the order for hidden rows too.
            let is_by_columns = self.leading_column_keys(&want.order) == want.order.len();
            below.saving = if is_by_columns { want.saving } else { ScanSaving::WholeOrder };
        } else if is_fence && let Some(ordered) = self.first_rows_behind_fence(&input, &conjuncts, want) {
            below = ordered;
        }
        let below = below.with_columns_of(conjuncts.iter().chain(ties.iter().map(|key| &key.expr)));
        let outer_page = std::mem::replace(&mut self.page, LimitOffset::of(&input, [&limit, &offset, &below.limit]));
        let built = self.build(input, down, &below);
        let is_cut = std::mem::replace(&mut self.page, outer_page).is_some_and(|page| page.is_cut);
        let mut built = built?;
        if is_cut {
            return self.filter(built, conjuncts);
        }
        if is_fence {
            self.estimator.hide_values(&built.layout);
            return self.filter(built, conjuncts);
        }
        let rows = wanted.map_or(built.node.rows, |wanted| wanted.min(built.node.rows));
        if fetches_late && push_limit_below_fetch(&mut built.node, &limit, &offset, rows).is_some() {
            self.record_rule_fired(OptimizerRule::LateFetch);
            return self.filter(built, conjuncts);
        }
        let mut slotted = Vec::with_capacity(ties.len());
        for key in ties {
            slotted.push(SortKey { expr: self.resolve_slots(key.expr, &built.layout)?, ..key });
        }
        // A point read that is limited to one row or more needs no limit.
        if let NodeKind::Scan(scan) = &built.node.kind
            && scan.is_point
            && offset.is_none()
            && matches!(&limit, Some(Expr::Literal { value, .. }) if value.as_i64().is_some_and(|limit| limit >= 1))
        {
            return self.filter(built, conjuncts);
        }
        let types = built.node.types.clone();
        let kind = NodeKind::Limit { input: Box::new(built.node), limit, offset, ties: slotted };
        let built = BuiltNode { node: Node { kind, types, rows }, layout: built.layout, order: built.order };
        self.filter(built, conjuncts)
    }

    /// The requirements on the `input` of a fence below the `conjuncts`, if its first rows in an order may be enough.
    fn first_rows_behind_fence(
        &mut self,
        input: &Rel,
        conjuncts: &[Expr],
        want: &Requirements,
    ) -> Option<Requirements> {
        let passed_keys = self.leading_column_keys(&want.order);
        if passed_keys == 0 {
            return None;
        }
        let expected = Some(self.first_rows_before_filter(want, conjuncts.len())?);
        if locks_or_has_effects(input) {
            return None;
        }
        let mut below = Requirements { expected, ..Requirements::columns(want.columns.clone()) };
        below.order = want.order[..passed_keys].to_vec();
        if passed_keys < want.order.len() {
            // An expression must not see hidden rows, so a key that nothing provides stands for it.
            below.order.push((self.new_col(), false));
        } else if conjuncts.is_empty() {
            below.limit.clone_from(&want.limit);
        }
        Some(below)
    }

    /// A count that only the limit itself could compute becomes an init plan, so that scans and sorts below can use it too. In a
    /// subquery that runs for each row it stays.
    fn hoist_count_to_init_plan(&mut self, count: Expr) -> Expr {
        if count.is_repeatable() || !self.outer.is_empty() {
            return count;
        }
        self.add_init_plan_value(count)
    }
}

/// Whether the input of a fence is a table below the conditions of its policies.
pub(super) fn is_under_policy(mut rel: &Rel) -> bool {
    loop {
        rel = match rel {
            Rel::Filter { input, .. } | Rel::Join { left: input, kind: JoinKind::Semi | JoinKind::Anti, .. } => input,
            other => return matches!(other, Rel::Table { has_policy_fence: true, .. }),
        };
    }
}

/// Puts LIMIT and OFFSET between the index that `node` reads and the fetch of its rows, if only projections are in
/// between.
fn push_limit_below_fetch(node: &mut Node, limit: &Option<Expr>, offset: &Option<Expr>, rows: f64) -> Option<()> {
    let scan = match &mut node.kind {
        NodeKind::Project { input, exprs } if !exprs.iter().any(Expr::is_volatile) => {
            push_limit_below_fetch(input, limit, offset, rows)?;
            node.rows = rows;
            return Some(());
        }
        NodeKind::Scan(scan) if scan.fetch && scan.filter.is_none() && scan.lock.is_none() => Scan::clone(scan),
        _ => return None,
    };
    let table = &scan.table;
    let places = table.key_positions(&table.primary);
    let key_types: Vec<Type> = places.iter().map(|place| table.columns[*place].ty.clone()).collect();
    let index = table.index(scan.index).filter(|index| index.id != table.primary.id)?;
    if !index.is_decodable() || !key_types.iter().all(row::round_trips_through_key) {
        return None;
    }
    let slots = |types: &[Type], first: usize| -> Vec<Expr> {
        types.iter().enumerate().map(|(at, ty)| Expr::column(first + at, ty.clone())).collect()
    };
    let Node { types, rows: entries, .. } = std::mem::replace(node, placeholder_node());
    let keys = NodeKind::Scan(Box::new(Scan { columns: places, fetch: false, ..scan.clone() }));
    let input = Box::new(Node { kind: keys, types: key_types.clone(), rows: entries });
    let kind = NodeKind::Limit { input, limit: limit.clone(), offset: offset.clone(), ties: Vec::new() };
    let left = Box::new(Node { kind, types: key_types.clone(), rows });
    let by_key = Scan {
        index: table.primary.id,
        spans: vec![IndexSpan { equal: slots(&key_types, 0), ..IndexSpan::default() }],
        reverse: false,
        ordered: false,
        limit: None,
        fetch: false,
        cost: scan.cost / entries,
        ..scan.clone()
    };
    let kind = NodeKind::LookupJoin { left, scan: Box::new(by_key), kind: JoinKind::Inner, filter: None };
    let input = Box::new(Node { kind, types: [key_types.as_slice(), types.as_slice()].concat(), rows });
    *node = Node { kind: NodeKind::Project { input, exprs: slots(&types, key_types.len()) }, types, rows };
    Some(())
}

/// Cuts the rows to the wanted limit if they are already the first ones, so that later operators do no work for others.
pub(super) fn apply_early_limit(mut built: BuiltNode, want: &Requirements, rows: Option<f64>) -> BuiltNode {
    let is_first = want.order.is_empty() || access::satisfies_order(&built.order, &want.order);
    let rows = rows.filter(|_| is_first).map_or(built.node.rows, |rows| rows.min(built.node.rows));
    let is_cut = matches!(&built.node.kind, NodeKind::Sort { limit: Some(_), .. } | NodeKind::Limit { .. })
        || matches!(&built.node.kind, NodeKind::Scan(scan) if scan.is_point);
    let (Some(limit), true) = (&want.limit, is_first && !is_cut) else {
        built.node.rows = rows;
        return built;
    };
    let BuiltNode { node, layout, order } = built;
    let types = node.types.clone();
    let kind = NodeKind::Limit { input: Box::new(node), limit: Some(limit.clone()), offset: None, ties: Vec::new() };
    BuiltNode { node: Node { kind, types, rows }, layout, order }
}

/// The rows that LIMIT and OFFSET together read at most.
fn limit_plus_offset(limit: &Option<Expr>, offset: &Option<Expr>) -> Option<Expr> {
    let limit = limit.clone().filter(Expr::is_repeatable)?;
    let Some(offset) = offset.clone() else { return Some(limit) };
    let number = |number: i64| Expr::literal(Value::Int8(number), Type::Int8);
    match (limit.as_literal().and_then(Value::as_i64), offset.as_literal().and_then(Value::as_i64)) {
        (Some(limit), Some(offset)) => Some(number(limit.saturating_add(offset.max(0)))),
        _ if !offset.is_repeatable() => None,
        // Their sum, or the greatest bigint if that is less; LEAST leaves out a limit that is NULL.
        _ => {
            let binary =
                |op, left, right| Expr::Binary { op, left: Box::new(left), right: Box::new(right), ty: Type::Int8 };
            let offset = Expr::Coalesce { args: vec![offset, number(0)], ty: Type::Int8 };
            let room = binary(Operator::Sub, number(i64::MAX), offset.clone());
            let least = Expr::Call { function: &syntax::LEAST, args: vec![limit, room], ty: Type::Int8 };
            Some(binary(Operator::Add, least, offset))
        }
    }
}
