//! How a query uses partial indexes, and indexes whose keys are not plain columns.
//!
//! ```text
//!   a condition on an expression   the expression has a position after the table's columns, and is served like one
//!   an order by an expression,     the sort key has a column id of its own that no row holds; a scan provides that order
//!   or with NULLs at the other end
//!   a key in a collation           is ordered by its sort key, which has a position like an expression
//!   a predicate                    must follow from the conditions (`plan::implication`)
//! ```
//! A cached plan cannot know that `status = $1` asks for the rows of `WHERE status = 'open'`, what a pattern begins
//! with, or whether `$1 IS NULL OR owner = $1` filters at all. It says so instead
//! ([`Plan::wants_values`](crate::plan::Plan::wants_values)), and each execution is planned with its values.

use super::TableSource;
use super::access::ScanOrder;
use crate::catalog::{Index, IndexColumn, IndexId, Table};
use crate::optimizer::build::Planner;
use crate::optimizer::estimate::Estimator;
use crate::optimizer::fold::{fold, fold_condition};
use crate::optimizer::rewrite::conjuncts_of;
use crate::plan::analysis::implication::{ConstantOrigin, implies, normalize_condition, normalize_value};
use crate::plan::analysis::pattern::Pattern;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{BoundIndex, Expr, LockSpec, OnConflict, ParameterizedConflictTarget, SortKey};
use quorate_types::error::Result;
use quorate_types::stack::recurse_metered;
use quorate_types::{Collation, Value};
use std::sync::Arc;

/// Sort keys beyond which no more are derived for the branches of a union. Each table of the statement gets a copy of
/// all.
const MAX_DERIVED_ORDER_KEYS: usize = 256;

/// The planner's knowledge of such indexes, for a whole statement.
#[derive(Default)]
pub(in crate::optimizer) struct ExpressionIndexes {
    bound: Vec<BoundIndex>,
    /// The values of the parameters, if the plan is for one execution.
    values: Arc<[Value]>,
    orders: Vec<ExpressionOrderKey>,
    pub(in crate::optimizer) wants_values: bool,
}

impl ExpressionIndexes {
    pub(in crate::optimizer) fn new(bound: Vec<BoundIndex>, values: &[Value]) -> ExpressionIndexes {
        ExpressionIndexes { bound, values: values.into(), orders: Vec::new(), wants_values: false }
    }

    /// Whether two expressions have the same value for each row. If that is up to their parameters, the plan asks for these.
    pub(in crate::optimizer) fn are_equal(&mut self, one: &Expr, other: &Expr) -> bool {
        let [one, other] = [one, other].map(|expr| normalize_value(expr, ConstantOrigin::Given(&self.values)));
        self.wants_values |= one != other && has_parameter(&one) && has_parameter(&other);
        one == other && one.is_repeatable()
    }

    /// The expression that the id of an order stands for, and whether its NULLs are at the other end; `None` for a
    /// column.
    pub(in crate::optimizer) fn order_expr(&self, id: ColId) -> Option<(&Expr, bool)> {
        self.orders.iter().find(|key| key.id == id).map(|key| (&key.written, key.nulls_flipped))
    }

    /// Decides a target of ON CONFLICT that depends on parameters. A plan without values has no arbiter, and does not run.
    pub(in crate::optimizer) fn choose_arbiters(&mut self, clause: &mut OnConflict) -> Result<()> {
        let Some(open) = clause.open.take() else { return Ok(()) };
        let arbiters = clause.arbiters.insert(open.arbiters(&self.values));
        self.wants_values = true;
        if arbiters.is_empty() && !self.values.is_empty() {
            Err(ParameterizedConflictTarget::no_matching_index_error())
        } else {
            Ok(())
        }
    }
}

/// A sort key that is no column in its usual order.
#[derive(Clone)]
struct ExpressionOrderKey {
    /// The key in comparable form.
    expr: Expr,
    /// The key in a form that can be evaluated.
    written: Expr,
    nulls_flipped: bool,
    id: ColId,
}

/// The computed indexes of one table of a query. Expressions are over the ids of its columns, and in comparable form.
#[derive(Clone)]
pub(in crate::optimizer) struct TableExpressionIndexes {
    width: usize,
    /// The distinct key expressions of all indexes.
    keys: Vec<Expr>,
    /// For a key in a collation, the position of its value and that of its sort key.
    collated: Vec<(usize, Collation, usize)>,
    indexes: Vec<ComputedIndex>,
    values: Arc<[Value]>,
    orders: Vec<ExpressionOrderKey>,
}

#[derive(Clone)]
struct ComputedIndex {
    id: IndexId,
    /// The positions of its expressions.
    places: Vec<usize>,
    /// The conjuncts of its predicate.
    predicate: Vec<Expr>,
}

/// An index as far as it may serve a scan.
pub(super) struct UsableIndex {
    /// The positions of its keys.
    pub places: Vec<usize>,
    /// Indexes of the conditions that hold for all its entries.
    pub implied: Vec<usize>,
    /// The share of the table's rows that it has.
    pub share: f64,
}

impl Planner {
    /// A table of the query with its indexes.
    pub(in crate::optimizer) fn table_source(
        &self,
        table: Arc<Table>,
        columns: Vec<Col>,
        alias: String,
        lock: Option<LockSpec>,
    ) -> TableSource {
        let ExpressionIndexes { bound, values, orders, wants_values: _ } = &self.indexes;
        let (width, values, orders) = (columns.len(), values.clone(), orders.clone());
        let mut computed = TableExpressionIndexes {
            width,
            keys: Vec::new(),
            collated: Vec::new(),
            indexes: Vec::new(),
            values,
            orders,
        };
        for index in bound.iter().filter(|index| table.index(index.id).is_some()) {
            computed.add(index, &table, &columns);
        }
        for index in table.indexes.iter().filter(|index| index.key_version != 0) {
            computed.add_sort_keys(index, &table, &columns);
        }
        let profile = self.estimator.profile(&table);
        self.estimator.note_table(&table, &columns, &profile);
        TableSource { table, columns, alias, lock, computed, profile }
    }

    /// Whether a table in `rel` has an expression as the key of an index over all its rows, so that it fails for none
    /// of them.
    pub(in crate::optimizer) fn is_index_key(&self, expr: &Expr, rel: &Rel) -> bool {
        let whole = || self.indexes.bound.iter().filter(|index| !index.keys.is_empty() && index.predicate.is_none());
        if whole().next().is_none() || !can_be_index_key(expr) {
            return false;
        }
        let wanted = normalize_value(expr, ConstantOrigin::Given(&self.indexes.values));
        let mut found = false;
        rel.walk(&mut |rel| {
            let Rel::Table { table, columns, .. } = rel else { return };
            let mut keys =
                whole().filter(|index| table.index(index.id).is_some_and(|it| it.ready)).flat_map(|it| &it.keys);
            found = found || keys.any(|key| normalize_value(&with_ids(key, columns), ConstantOrigin::Stored) == wanted);
        });
        found
    }

    /// The order of these keys over the rows of `input`, up to the first key that no scan could provide.
    pub(in crate::optimizer) fn index_order(&mut self, keys: &[SortKey], input: &Rel) -> ScanOrder {
        let defined: &[(Col, Expr)] = if let Rel::Extend { columns, .. } = input { columns } else { &[] };
        let has_keys = self.indexes.bound.iter().any(|index| !index.keys.is_empty())
            || keys.iter().map(|key| &key.expr).chain(defined.iter().map(|(_, expr)| expr)).any(Expr::is_sort_key);
        let mut order = ScanOrder::new();
        for key in keys {
            let nulls_flipped = key.nulls_first != key.descending;
            let definition =
                defined.iter().find(|(col, expr)| has_keys && col.expr() == key.expr && can_be_index_key(expr));
            let id = match definition.map_or(&key.expr, |(_, expr)| expr) {
                Expr::Column { slot, .. } if !nulls_flipped => *slot,
                expr if matches!(expr, Expr::Column { .. }) || has_keys && can_be_index_key(expr) => {
                    self.order_id(expr, nulls_flipped)
                }
                _ => break,
            };
            order.push((id, key.descending));
        }
        order
    }

    /// The id for the key of an order that has moved below copies of its columns.
    pub(in crate::optimizer) fn derived_order_id(&mut self, written: &Expr, nulls_flipped: bool) -> ColId {
        match self.indexes.orders.len() < MAX_DERIVED_ORDER_KEYS {
            true => self.order_id(written, nulls_flipped),
            false => self.new_col(),
        }
    }

    fn order_id(&mut self, written: &Expr, nulls_flipped: bool) -> ColId {
        let expr = normalize_value(written, ConstantOrigin::Given(&[]));
        if let Some(id) = find_order(&self.indexes.orders, &expr, nulls_flipped) {
            return id;
        }
        let id = self.new_col();
        self.indexes.orders.push(ExpressionOrderKey { expr, written: written.clone(), nulls_flipped, id });
        id
    }
}

/// Whether an index could have this expression as a key.
fn can_be_index_key(expr: &Expr) -> bool {
    !matches!(expr, Expr::Column { .. }) && expr.is_immutable()
}

/// An expression of an index over the ids of its table's `columns`.
fn with_ids(expr: &Expr, columns: &[Col]) -> Expr {
    let mut expr = expr.clone();
    expr.transform(&mut |part| {
        if let Expr::Column { slot, .. } = part {
            *part = columns[*slot].expr();
        }
    });
    expr
}

/// Whether an expression has a form of an optional filter, `$1 IS NULL OR a = $1` or `coalesce($1, a)`, that parameters
/// decide.
fn is_optional(expr: &Expr) -> bool {
    let is_switch = |operand: &Expr| has_parameter(operand) && operand.is_known_when_planned();
    let has_switch = match expr {
        Expr::Or(parts) => parts.iter().any(is_switch),
        Expr::Coalesce { args, .. } => args.first().is_some_and(is_switch),
        _ => false,
    };
    has_switch && !columns_of(expr).is_empty()
}

fn find_order(orders: &[ExpressionOrderKey], expr: &Expr, nulls_flipped: bool) -> Option<ColId> {
    orders.iter().find(|key| key.nulls_flipped == nulls_flipped && key.expr == *expr).map(|key| key.id)
}

fn has_parameter(expr: &Expr) -> bool {
    expr.any(&mut |part| matches!(part, Expr::Parameter { .. }))
}

/// Whether a test holds for a condition, or for one of the terms of its ANDs and ORs.
fn any_term(condition: &Expr, test: &dyn Fn(&Expr) -> bool) -> bool {
    match condition {
        Expr::And(parts) | Expr::Or(parts) => recurse_metered(|| parts.iter().any(|part| any_term(part, test))),
        term => test(term),
    }
}

impl TableExpressionIndexes {
    fn add(&mut self, index: &BoundIndex, table: &Table, columns: &[Col]) {
        let mut places = Vec::with_capacity(index.keys.len());
        for key in index.keys.iter().map(|key| normalize_value(&with_ids(key, columns), ConstantOrigin::Stored)) {
            let known = self.keys.iter().position(|known| *known == key);
            places.push(self.width + known.unwrap_or(self.keys.len()));
            self.keys.extend(known.is_none().then_some(key));
        }
        let conjuncts = index
            .predicate
            .iter()
            .flat_map(|it| conjuncts_of(normalize_condition(&with_ids(it, columns), ConstantOrigin::Stored)));
        let predicate = conjuncts.filter(|it| !super::is_known_not_null(it, table, columns)).collect();
        self.indexes.push(ComputedIndex { id: index.id, places, predicate });
    }

    fn add_sort_keys(&mut self, index: &Index, table: &Table, columns: &[Col]) {
        let own = self.indexes.iter().find(|known| known.id == index.id);
        let mut places = own.map(|own| own.places.clone()).unwrap_or_default().into_iter();
        for key in &index.columns {
            let place = table.column_position(key.column).or_else(|| places.next());
            let Some((place, collation)) = place.zip(key.sort_key_collation()) else { continue };
            let value = columns.get(place).map_or_else(|| self.keys[place - self.width].clone(), Col::expr);
            let sort_key = normalize_value(&value.sort_key(collation), ConstantOrigin::Stored);
            let known = self.keys.iter().position(|known| *known == sort_key);
            self.collated.push((place, collation, self.width + known.unwrap_or(self.keys.len())));
            self.keys.extend(known.is_none().then_some(sort_key));
        }
    }

    /// The position of the values by which an index orders the key at position `place`.
    pub(super) fn ordered_value_position(&self, key: &IndexColumn, place: usize) -> usize {
        let is_own = |known: &&(usize, Collation, usize)| known.0 == place && Some(known.1) == key.sort_key_collation();
        self.collated.iter().find(is_own).map_or(place, |known| known.2)
    }

    /// The positions of the values whose equality an index serves. In a nondeterministic collation these are the sort keys.
    fn compared_value_positions(&self, index: &Index, mut places: Vec<usize>) -> Vec<usize> {
        for (key, place) in index.columns.iter().zip(&mut places).filter(|(key, _)| key.is_nondeterministic()) {
            *place = self.ordered_value_position(key, *place);
        }
        places
    }

    /// Whether different values of the key at position `place` may share their bytes in an index, as arrays do in an
    /// old one. The index then finds more rows than an equality asks for, and provides no order.
    pub(super) fn has_lossy_key_encoding(&self, columns: &[Col], index: &Index, place: usize) -> bool {
        let ty = columns.get(place).map(|col| &col.ty).or_else(|| self.keys.get(place - self.width).map(Expr::ty));
        !index.has_shapes && ty.is_some_and(quorate_types::row::may_contain_arrays)
    }

    /// The position of an expression that is the key of an index.
    pub(super) fn key_expr_position(&self, expr: &Expr) -> Option<usize> {
        if self.keys.is_empty() {
            return None;
        }
        let expr = normalize_value(expr, ConstantOrigin::Given(&self.values));
        self.keys.iter().position(|key| *key == expr).map(|at| self.width + at)
    }

    /// The value of an expression, if it is known by now.
    pub(in crate::optimizer) fn known_value(&self, expr: &Expr) -> Option<Value> {
        normalize_value(expr, ConstantOrigin::Given(&self.values)).as_literal().cloned()
    }

    /// The value of an immutable expression, such as `$1 || '%'`, if its parameters are known. It has the expression's
    /// type.
    pub(super) fn computed_value(&self, expr: &Expr, estimator: &Estimator) -> Option<Value> {
        let mut constant = expr.is_known_when_planned().then(|| expr.clone())?;
        constant.transform(&mut |part| {
            if let Expr::Parameter { index, ty } = part
                && let Some(value) = self.values.get(*index)
            {
                *part = Expr::literal(value.clone(), ty.clone());
            }
        });
        (!has_parameter(&constant) && constant.is_immutable()).then(|| estimator.evaluate(&constant))?
    }

    /// The conjuncts without the optional filters that the values of the parameters turn off, and with the others in
    /// plain form.
    pub(super) fn decide_optional_filters(&self, mut conjuncts: Vec<Expr>, estimator: &Estimator) -> Vec<Expr> {
        if self.values.is_empty() {
            return conjuncts;
        }
        let mut decide = |operand: &mut Expr| {
            if let Some(value) = self.computed_value(operand, estimator) {
                *operand = Expr::literal(value, operand.ty().clone());
            }
        };
        for conjunct in &mut conjuncts {
            conjunct.transform(&mut |part| {
                if is_optional(part) {
                    part.children_mut(&mut decide);
                    fold(part);
                }
            });
            fold_condition(conjunct);
        }
        conjuncts.into_iter().flat_map(conjuncts_of).collect()
    }

    /// The conditions in the form that [`TableExpressionIndexes::usable_index`] takes; none if no index is partial.
    pub(super) fn normalized_conditions(&self, conjuncts: &[Expr]) -> Vec<Expr> {
        if self.indexes.iter().all(|index| index.predicate.is_empty()) {
            return Vec::new();
        }
        conjuncts.iter().map(|conjunct| normalize_condition(conjunct, ConstantOrigin::Given(&self.values))).collect()
    }

    /// `None` if the index may lack rows for which the facts hold.
    pub(super) fn usable_index(&self, table: &Table, index: &Index, facts: &[Expr]) -> Option<UsableIndex> {
        if !index.is_computed() {
            return Some(UsableIndex {
                places: self.compared_value_positions(index, table.key_positions(index)),
                implied: Vec::new(),
                share: 1.0,
            });
        }
        let ComputedIndex { id: _, places, predicate } = self.indexes.iter().find(|known| known.id == index.id)?;
        if !predicate.iter().all(|wanted| facts.iter().any(|fact| implies(fact, wanted))) {
            return None;
        }
        let mut places = places.iter().copied();
        let places = index.columns.iter().filter_map(|key| table.column_position(key.column).or_else(|| places.next()));
        Some(UsableIndex {
            places: self.compared_value_positions(index, places.collect()),
            implied: (0..facts.len()).filter(|at| predicate.contains(&facts[*at])).collect(),
            share: if predicate.is_empty() { 1.0 } else { crate::plan::cost::DEFAULT_FILTER_SELECTIVITY },
        })
    }

    /// The id under which the order of the key at `place` is asked for, if it may be.
    pub(super) fn order_id(&self, table: &Table, columns: &[Col], place: usize, nulls_flipped: bool) -> Option<ColId> {
        let Some(col) = columns.get(place) else {
            return find_order(&self.orders, self.keys.get(place - self.width)?, nulls_flipped);
        };
        // Without NULLs, their order makes no difference.
        let is_either = !table.columns[place].nullable;
        let flipped = find_order(&self.orders, &col.expr(), true).filter(|_| nulls_flipped || is_either);
        flipped.or((!nulls_flipped || is_either).then_some(col.id))
    }

    /// Whether the values of the parameters might let an index serve conditions that it does not serve without them.
    pub(in crate::optimizer) fn needs_parameter_values(
        &self,
        table: &Table,
        columns: &[Col],
        conjuncts: &[Expr],
    ) -> bool {
        let open = || conjuncts.iter().filter(|conjunct| has_parameter(conjunct));
        let is_key = |expr: &Expr| {
            let bytewise = || table.all_indexes().filter(|index| index.key_version == 0);
            let indexed = |place| bytewise().any(|index| table.key_positions(index).contains(&place));
            self.key_expr_position(expr).is_some()
                || super::indexable::bare_column_position(columns, expr).is_some_and(indexed)
        };
        let may_become_key = |side: &Expr| {
            let has_constant = |key: &Expr| key.any(&mut |part| part.as_literal().is_some());
            has_parameter(side)
                && self.key_expr_position(side).is_none()
                && self.keys.iter().any(|key| has_constant(key) && columns_of(key) == columns_of(side))
        };
        let may_serve = |conjunct: &Expr| {
            let mut found = false;
            conjunct.children(&mut |side| found |= may_become_key(side));
            let reads_key = |filter: &Expr| filter.any(&mut |part| is_key(part));
            found |= conjunct.any(&mut |part| is_optional(part)) && reads_key(conjunct);
            found || any_term(conjunct, &|term| has_parameter(term) && Pattern::of(term).is_some_and(|it| is_key(it.0)))
        };
        let facts = self.normalized_conditions(conjuncts);
        let may_follow = |index: &ComputedIndex| {
            let is_open = |wanted: &&Expr| !facts.iter().any(|fact| implies(fact, wanted));
            let is_met = |wanted: &Expr| {
                !matches!(wanted, Expr::IsNull { .. })
                    && open().any(|conjunct| !columns_of(conjunct).is_disjoint(&columns_of(wanted)))
            };
            let mut unproven = index.predicate.iter().filter(is_open).peekable();
            unproven.peek().is_some() && unproven.all(is_met)
        };
        open().any(may_serve) || self.indexes.iter().any(may_follow)
    }
}
