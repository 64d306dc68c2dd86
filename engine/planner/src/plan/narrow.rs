//! The copies of a plan for single partitions.
//!
//! ```text
//!   UPDATE stock ... WHERE w = $1           for $1 = 2
//!
//!   Update, routed to all partitions        Update, routed to stock_2
//!   └ Append ─┬ gate ── Scan of stock_1     └ Scan of stock_2
//!             └ gate ── Scan of stock_2
//! ```
//! If parameters give the partition key of all that a statement reads and writes, its partitions are known before it runs. It then
//! runs a copy of its plan that has only these: it relies on no other partition, passes no other gate, and routes no row. So it costs
//! nearly the same as on a plain table. A copy is made when it is first needed, from an outline of the plan without the inputs of
//! its Appends. A copy for a partition that has partitions may be narrowed again.
//!
//! Some statements keep the whole plan: MERGE, the queries of cursors, and those that assign to the partition key, fire
//! BEFORE row triggers, check a policy or view with a subquery, or change rows inside WITH.
//!
//! Invariant: a copy gives the same result as its plan, for the values that select it.

use super::analysis::implication::{ConstantOrigin, normalize_value};
use super::changes::rules::ViewCondition;
use super::logical::collect_columns;
use super::partition::{PartitionRouting, PartitionSelector, RouteStep};
use super::{Expr, LockRows, Node, NodeKind, Plan, PlanBody, RequiredPrivilege, RowMark, Scan, WriteRules};
use crate::catalog::{CatalogView, Partitioning, TableId};
use quorate_types::error::Result;
use quorate_types::{TypeContext, Value, cast};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

/// The copies of one plan, each in the form `T` in which it runs.
pub struct PartitionPlans<T> {
    outline: PartitionPlanTemplate,
    /// By the partition of the first key.
    copies: Box<[OnceLock<Box<SpecializedPlan<T>>>]>,
}

struct SpecializedPlan<T> {
    /// The partitions of the other keys. They are the same each time if the tables are partitioned alike.
    others: Vec<usize>,
    /// `None` if these partitions allow no copy.
    plan: Option<T>,
}

/// A plan without its partitions.
struct PartitionPlanTemplate {
    plan: Plan,
    /// One for each Append with a selector, in the order of [`walk`], and then that of the table that gets new rows.
    keys: Vec<ParameterizedPartitionKey>,
}

/// A partition key that parameters and literals give.
struct ParameterizedPartitionKey {
    table: TableId,
    partitioning: Arc<Partitioning>,
    values: Vec<Expr>,
}

impl<T> PartitionPlans<T> {
    /// `None` unless parameters decide about all partitions of the plan.
    pub fn of(plan: &Plan) -> Option<Box<PartitionPlans<T>>> {
        let outline = PartitionPlanTemplate::of(plan)?;
        let copies = outline.keys[0].partitioning.partitions().iter().map(|_| OnceLock::new()).collect();
        Some(Box::new(PartitionPlans { outline, copies }))
    }

    /// The copy of `plan` for these values of its parameters, if there can be one. `compile` is called for a new one.
    ///
    /// # Errors
    /// Those of `compile`.
    pub fn get(
        &self,
        (plan, catalog): (&Plan, &CatalogView),
        values: &[Value],
        compile: impl FnOnce(Plan) -> Result<T>,
    ) -> Result<Option<&T>> {
        let Some((first, others)) = self.outline.partition_positions(values) else { return Ok(None) };
        let copy = match self.copies[first].get() {
            Some(known) => known,
            None => {
                let places = [&[first], &others[..]].concat();
                let plan =
                    plan.room.provide(|| self.outline.instantiate(plan, catalog, &places)).map(compile).transpose()?;
                self.copies[first].get_or_init(|| Box::new(SpecializedPlan { others: others.clone(), plan }))
            }
        };
        Ok(if copy.others == others { copy.plan.as_ref() } else { None })
    }
}

impl PartitionPlanTemplate {
    fn of(plan: &Plan) -> Option<PartitionPlanTemplate> {
        let (rules, set) = match &plan.body {
            PlanBody::Query(_) => (None, &[][..]),
            PlanBody::Insert(insert) => {
                let update = insert.on_conflict.as_ref().and_then(|clause| clause.update.as_ref());
                (Some(&insert.rules), update.map_or(&[][..], |update| &update.set))
            }
            PlanBody::Update(update) => (Some(&update.rules), &update.set[..]),
            PlanBody::Delete(delete) => (Some(&delete.rules), &[][..]),
            _ => return None,
        };
        let routing = rules.and_then(|rules| rules.routing.as_ref());
        let has_partitions = routing.is_some() || plan.needs.iter().any(RequiredPrivilege::is_partition);
        if !has_partitions || plan.wants_values || rules.is_some_and(|rules| !keeps_rows_in_partition(rules, set)) {
            return None;
        }
        let mut keys = Vec::new();
        for node in walk(plan) {
            match &node.kind {
                NodeKind::Append { selector: Some(selector), .. } => {
                    keys.push(ParameterizedPartitionKey::of(
                        selector.table,
                        &selector.partitioning,
                        selector.key.iter().cloned().map(Some),
                    )?);
                }
                NodeKind::Scan(scan) | NodeKind::LookupJoin { scan, .. } if scan.table.partition_of.is_some() => {
                    return None;
                }
                // It may stand for a partitioned table of which constants have left nothing.
                NodeKind::Values { rows } if rows.is_empty() => return None,
                NodeKind::LockRows { locking, .. } if locking.recheck.is_some() => return None,
                _ => {}
            }
        }
        if let (PlanBody::Insert(insert), Some(RouteStep::Split(split, _))) = (&plan.body, routing.map(|it| &it.root)) {
            let values = split.keys.iter().map(|key| common_value_of_rows(&insert.source, key));
            keys.push(ParameterizedPartitionKey::of(split.table.id, &split.partitioning, values)?);
        }
        if keys.is_empty() {
            return None;
        }
        let mut plan = plan.clone();
        plan.needs.remove_partition_entries();
        walk_mut(&mut plan, &mut |node| {
            if let NodeKind::Append { inputs, selector: Some(_) } = &mut node.kind {
                *inputs = Vec::new();
            }
            Some(())
        });
        Some(PartitionPlanTemplate { plan, keys })
    }

    /// The partitions of the first key and of the others; `None` if one has none.
    fn partition_positions(&self, values: &[Value]) -> Option<(usize, Vec<usize>)> {
        let mut others = Vec::new();
        for key in &self.keys[1..] {
            others.push(key.partition_position(values)?);
        }
        Some((self.keys[0].partition_position(values)?, others))
    }

    /// The copy of `whole` for one partition of each key.
    fn instantiate(&self, whole: &Plan, catalog: &CatalogView, places: &[usize]) -> Option<Plan> {
        // A key of a partition comes from a reference that may read all partitions of the tables above, whatever their own keys say.
        let is_keyed = |table: TableId| self.keys.iter().any(|key| key.table == table);
        for key in &self.keys {
            if catalog.ancestors(catalog.table(key.table)?).any(|above| is_keyed(above.id)) {
                return None;
            }
        }
        let mut plan = self.plan.clone();
        let appends = walk(whole).into_iter().filter_map(|node| match &node.kind {
            NodeKind::Append { inputs, selector: Some(selector) } => Some((inputs, selector)),
            _ => None,
        });
        let mut chosen = Vec::new();
        for ((inputs, selector), place) in appends.zip(places) {
            let input = partition_input(inputs, selector, *place)?;
            add_partition_dependency(
                &mut plan,
                catalog,
                selector.partitioning.partitions()[*place].table,
                locks_in_scan(input),
            )?;
            chosen.push(input);
        }
        // Marks and routes find their key by its table, so all keys of that table must agree. A reference without a key would show
        // as a scan of a partition or as a lower key, and both are refused.
        let place_in = |table: TableId| {
            let mut own = self.keys.iter().zip(places).filter(|(key, _)| key.table == table).map(|(_, place)| *place);
            own.next().filter(|first| own.all(|other| other == *first))
        };
        let mut chosen = chosen.into_iter();
        walk_mut(&mut plan, &mut |node| {
            match &mut node.kind {
                NodeKind::Append { selector: Some(_), .. } => *node = chosen.next()?.clone(),
                NodeKind::LockRows { locking, .. } => *locking = Arc::new(narrow_row_marks(locking, &place_in)?),
                _ => {}
            }
            Some(())
        })?;
        walk_mut(&mut plan, &mut |node| {
            if let Some(scan) = projected_scan(node) {
                node.kind = NodeKind::Scan(scan);
            }
            Some(())
        })?;
        match &mut plan.body {
            PlanBody::Insert(insert) => narrow_rules(&mut insert.rules, &place_in)?,
            PlanBody::Update(update) => narrow_rules(&mut update.rules, &place_in)?,
            PlanBody::Delete(delete) => narrow_rules(&mut delete.rules, &place_in)?,
            _ => {}
        }
        Some(plan)
    }
}

impl ParameterizedPartitionKey {
    fn of(
        table: TableId,
        partitioning: &Arc<Partitioning>,
        values: impl Iterator<Item = Option<Expr>>,
    ) -> Option<ParameterizedPartitionKey> {
        let values = values
            .map(|value| as_routable_expr(normalize_value(&value?, ConstantOrigin::Given(&[]))))
            .collect::<Option<_>>()?;
        Some(ParameterizedPartitionKey { table, partitioning: partitioning.clone(), values })
    }

    fn partition_position(&self, parameters: &[Value]) -> Option<usize> {
        if let [only] = &self.values[..] {
            return self.partitioning.route(std::slice::from_ref(&*value_of(only, parameters)?));
        }
        let values = self.values.iter().map(|value| value_of(value, parameters).map(Cow::into_owned));
        self.partitioning.route(&values.collect::<Option<Vec<Value>>>()?)
    }
}

/// An expression in the form that [`value_of`] computes. Integers of all widths are routed alike.
fn as_routable_expr(expr: Expr) -> Option<Expr> {
    match expr {
        Expr::Parameter { .. } | Expr::Literal { .. } => Some(expr),
        Expr::Cast { input, to, .. } if input.ty().is_integer() && to.is_integer() => as_routable_expr(*input),
        Expr::Cast { input, to, kind } if input.ty().is_string() && to.is_string() => {
            Some(Expr::Cast { input: Box::new(as_routable_expr(*input)?), to, kind })
        }
        _ => None,
    }
}

/// `None` if a cast fails, which the whole plan then reports.
fn value_of<'v>(expr: &'v Expr, parameters: &'v [Value]) -> Option<Cow<'v, Value>> {
    match expr {
        Expr::Parameter { index, .. } => parameters.get(*index).map(Cow::Borrowed),
        Expr::Cast { input, to, kind } => {
            cast(&*value_of(input, parameters)?, input.ty(), to, *kind, &TypeContext::default()).ok().map(Cow::Owned)
        }
        other => other.as_literal().map(Cow::Borrowed),
    }
}

/// The value of an expression over the rows of VALUES, if it has the same text for all of them.
fn common_value_of_rows(rows: &Node, expr: &Expr) -> Option<Expr> {
    match (expr, &rows.kind) {
        (Expr::Column { slot, .. }, NodeKind::Project { input, exprs }) => common_value_of_rows(input, &exprs[*slot]),
        (Expr::Column { slot, .. }, NodeKind::Values { rows }) => rows
            .first()
            .map(|first| &first[*slot])
            .filter(|first| rows.iter().all(|row| row[*slot] == **first))
            .cloned(),
        (Expr::Column { slot, ty }, NodeKind::ValueList(list)) => list.common_column_expr(*slot, ty),
        (Expr::Cast { input, to, kind }, _) => {
            Some(Expr::Cast { input: Box::new(common_value_of_rows(rows, input)?), to: to.clone(), kind: *kind })
        }
        (Expr::Parameter { .. } | Expr::Literal { .. }, _) => Some(expr.clone()),
        _ => None,
    }
}

/// Whether a change leaves each row in the partition of its key, and its checks read no tables.
fn keeps_rows_in_partition(rules: &WriteRules, set: &[(usize, Expr)]) -> bool {
    let options = rules.check_options.iter().map(|check| &check.condition);
    if !options
        .chain(rules.policies.iter().map(|check| &check.condition))
        .all(|it| matches!(it, ViewCondition::Plain(_)))
    {
        return false;
    }
    let Some(routing) = &rules.routing else { return true };
    let (mut splits, mut routes) = (Vec::from_iter(&rules.above), vec![&routing.root]);
    while let Some(route) = routes.pop() {
        if let RouteStep::Split(split, ways) = route {
            splits.push(split);
            routes.extend(ways);
        }
    }
    let mut placing = BTreeSet::new();
    splits.iter().flat_map(|split| &split.keys).for_each(|key| collect_columns(key, &mut placing));
    // A partition may generate a column that is a plain one in its parent.
    let generated =
        routing.leaves.iter().flat_map(|leaf| leaf.rules.generated.iter().map(|(own, _)| leaf.places[*own]));
    let mut written = set.iter().map(|(place, _)| *place).chain(generated.flatten());
    !rules.has_triggers_before() && written.all(|place| !placing.contains(&place))
}

/// The input of an Append for a partition, without its gate.
fn partition_input<'n>(inputs: &'n [Node], selector: &PartitionSelector, place: usize) -> Option<&'n Node> {
    let (at, has_gate) = selector.inputs[place]?;
    match &inputs[at].kind {
        NodeKind::Filter { input, .. } if has_gate => Some(input),
        _ => Some(&inputs[at]),
    }
}

/// Makes a plan rely on a partition that it reads, and on the tables above and below it.
fn add_partition_dependency(plan: &mut Plan, catalog: &CatalogView, partition: TableId, locks: bool) -> Option<()> {
    let partition = catalog.table(partition)?;
    for table in catalog.ancestors(partition).chain(&catalog.partition_tree(partition)) {
        plan.needs.add(RequiredPrivilege::partition(table.id));
        if locks && partition.partitioning.is_none() {
            plan.locked_partitions.push(table.id);
        }
    }
    Some(())
}

/// The scan that does the work of a projection which only picks columns of it.
fn projected_scan(node: &Node) -> Option<Box<Scan>> {
    let NodeKind::Project { input, exprs } = &node.kind else { return None };
    let NodeKind::Scan(scan) = &input.kind else { return None };
    let slot = |expr: &Expr| if let Expr::Column { slot, .. } = expr { Some(*slot) } else { None };
    scan.with_reordered_columns(&exprs.iter().map(slot).collect::<Option<Vec<usize>>>()?)
}

fn locks_in_scan(node: &Node) -> bool {
    matches!(&node.kind, NodeKind::Scan(scan) if scan.lock.is_some()) || node.inputs().into_iter().any(locks_in_scan)
}

fn narrow_row_marks(locking: &LockRows, place_in: &dyn Fn(TableId) -> Option<usize>) -> Option<LockRows> {
    let mark = |mark: &RowMark| {
        let (route, leaves) = narrow_route(&mark.route, &mark.leaves, place_in)?;
        Some(RowMark { alias: mark.alias.clone(), lock: mark.lock, witness: mark.witness, route, leaves })
    };
    let (condition, limit) = (locking.condition.clone(), locking.limit.clone());
    let marks = locking.marks.iter().map(mark).collect::<Option<_>>()?;
    Some(LockRows { marks, condition, limit, is_ordered: locking.is_ordered, recheck: None })
}

fn narrow_rules(rules: &mut Arc<WriteRules>, place_in: &dyn Fn(TableId) -> Option<usize>) -> Option<()> {
    let Some(routing) = &rules.routing else { return Some(()) };
    let (root, mut leaves) = narrow_route(&routing.root, &routing.leaves, place_in)?;
    let mut is_direct = false;
    if let (RouteStep::Leaf(_), [leaf]) = (&root, &mut leaves[..]) {
        leaf.is_sole = true;
        let has_same_columns = leaf.places.iter().copied().eq((0..rules.table.columns.len()).map(Some));
        is_direct = has_same_columns && leaf.rules.triggers.is_none();
    }
    Arc::make_mut(rules).routing = Some(Arc::new(PartitionRouting { root, leaves, is_direct }));
    Some(())
}

/// The route after its first step, with the leaves that it still reaches.
fn narrow_route<L: Clone>(
    route: &RouteStep,
    leaves: &[L],
    place_in: &dyn Fn(TableId) -> Option<usize>,
) -> Option<(RouteStep, Vec<L>)> {
    fn copy_route<L: Clone>(route: &RouteStep, leaves: &[L], kept: &mut Vec<L>) -> RouteStep {
        match route {
            RouteStep::Leaf(leaf) => {
                kept.push(leaves[*leaf].clone());
                RouteStep::Leaf(kept.len() - 1)
            }
            RouteStep::Split(split, ways) => {
                RouteStep::Split(split.clone(), ways.iter().map(|way| copy_route(way, leaves, kept)).collect())
            }
        }
    }
    let rest = match route {
        RouteStep::Split(split, ways) => &ways[place_in(split.table.id)?],
        RouteStep::Leaf(_) => route,
    };
    let mut kept = Vec::new();
    Some((copy_route(rest, leaves, &mut kept), kept))
}

macro_rules! roots {
    ($plan:expr $(, $mut:tt)?) => {{
        let source = match &$($mut)? $plan.body {
            PlanBody::Query(node) => Some(node),
            PlanBody::Insert(insert) => Some(&$($mut)? insert.source),
            PlanBody::Update(update) => Some(&$($mut)? update.source),
            PlanBody::Delete(delete) => Some(&$($mut)? delete.source),
            _ => None,
        };
        let init = (&$($mut)? $plan.init).into_iter().map(|init| &$($mut)? init.node);
        Vec::from_iter(source.into_iter().chain(init).chain(&$($mut)? $plan.ctes))
    }};
}

fn has_partition_selector(node: &Node) -> bool {
    matches!(node.kind, NodeKind::Append { selector: Some(_), .. })
}

/// The nodes of a plan, except those below a selector.
fn walk(plan: &Plan) -> Vec<&Node> {
    let (mut open, mut all) = (roots!(plan), Vec::new());
    while let Some(node) = open.pop() {
        if !has_partition_selector(node) {
            open.extend(node.inputs());
        }
        all.push(node);
    }
    all
}

/// Changes the nodes of [`walk`] in its order, until `change` gives `None`.
fn walk_mut(plan: &mut Plan, change: &mut dyn FnMut(&mut Node) -> Option<()>) -> Option<()> {
    let mut open = roots!(plan, mut);
    while let Some(node) = open.pop() {
        let has_inputs = !has_partition_selector(node);
        change(node)?;
        if has_inputs {
            open.extend(node.inputs_mut());
        }
    }
    Some(())
}
