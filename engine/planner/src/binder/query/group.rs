//! GROUP BY: checks and rewrites the references of the other clauses after grouping.
//!
//! After grouping a row holds the keys and the aggregates. In the select list, HAVING and ORDER BY, an expression equal
//! to a key becomes the key's column; a column of FROM that is left over is an error (42803), unless its table's whole
//! primary key is among the keys: then it is one more key.

use super::grouping::GroupByClause;
use super::select::extend_with_columns;
use crate::binder::Binder;
use crate::binder::expr::whole_row::with_field_collations;
use crate::plan::logical::{Col, Rel, SubqueryKind, columns_of, renumber};
use crate::plan::{AggregateCall, AggregateFunction, Expr};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use std::collections::{BTreeMap, BTreeSet};

impl Binder<'_> {
    /// Groups `rel`, and rewrites the expressions that come after, which begin with the select list. `per_group` has the
    /// arguments before WITHIN GROUP, which are only checked.
    pub(super) fn apply_grouping(
        &mut self,
        rel: Rel,
        grouping: GroupByClause,
        mut aggregates: Vec<(Col, AggregateCall)>,
        mut over: Vec<&mut Expr>,
        per_group: &mut [Expr],
    ) -> Result<Rel> {
        let GroupByClause { keys, mut sets, items, casts: _ } = grouping;
        let mut groups: Vec<(Col, Expr)> = Vec::with_capacity(keys.len());
        let mut inexact = Vec::new();
        for (place, key) in keys.into_iter().enumerate() {
            let is_inexact = self.equality_uses_sort_keys(&[&key], sqlparser::tokenizer::Span::empty())?;
            inexact.extend(is_inexact.then_some(place));
            // Equal strings are equal in every deterministic collation.
            let key = if is_inexact || items.get(place).is_some_and(Option::is_some) { key } else { key.uncollated() };
            let col = match &key {
                other if is_inexact => self.new_col(other.collation_derivation().apply_to_type(other.declared_ty())),
                Expr::Column { slot, ty }
                    if !self.is_outer_column(*slot) && groups.iter().all(|(col, _)| col.id != *slot) =>
                {
                    Col { id: *slot, ty: ty.clone() }
                }
                other => self.new_col(with_field_collations(other, other.collated_ty())),
            };
            groups.push((col, key));
        }
        self.resolve_grouping_args(&mut aggregates, &groups)?;
        let inside: BTreeSet<usize> = self.scope_columns();
        // A key that is missing from some set determines no other columns.
        let in_all = groups.iter().enumerate().filter(|(place, _)| sets.iter().all(|set| set.contains(place)));
        let determined = self.functionally_dependent_columns(&in_all.map(|(_, key)| key.clone()).collect::<Vec<_>>());
        for ((col, _), item) in groups.iter().zip(items) {
            if let Some(expr) = item.and_then(|place| over.get_mut(place)) {
                **expr = col.expr();
            }
        }
        // Only those of this FROM: a subquery there hides the columns that they are made of.
        let mut merged: BTreeMap<usize, Expr> = BTreeMap::new();
        for (id, value) in &self.merged {
            if columns_of(value).iter().all(|side| inside.contains(side) || merged.contains_key(side)) {
                merged.insert(*id, value.clone());
            }
        }
        let fine = |id: usize| !inside.contains(&id) || groups.iter().any(|(col, _)| col.id == id);
        let (mut extra, mut remerged): (Vec<(Col, Expr)>, _) = (Vec::new(), Vec::new());
        let mut remerged_ids = BTreeMap::new();
        for expr in over.into_iter().chain(&mut *per_group) {
            replace_group_keys(expr, &groups, &merged);
            // Subqueries still read the column of FROM.
            for (col, key) in inexact.iter().map(|place| &groups[*place]) {
                if let Expr::Column { slot, .. } = key {
                    renumber(expr, &|id| if id == *slot { col.id } else { id });
                }
            }
            // For them, a column of JOIN ... USING is computed again from the groups.
            let (first, mut hidden) = (remerged.len(), BTreeMap::new());
            visit_columns_read(expr, &mut |id, ty| {
                if merged.contains_key(&id) && !fine(id) {
                    hidden.insert(id, ty.clone());
                }
            });
            for (hidden, ty) in hidden {
                let shown = *remerged_ids.entry(hidden).or_insert_with(|| {
                    let (mut value, col) = (merged[&hidden].clone(), self.new_col(ty));
                    replace_group_keys(&mut value, &groups, &merged);
                    remerged.push((col.clone(), value));
                    col.id
                });
                renumber(expr, &|id| if id == hidden { shown } else { id });
            }
            let mut wrong = None;
            for part in std::iter::once(&*expr).chain(remerged[first..].iter().map(|(_, value)| value)) {
                visit_columns_read(part, &mut |id, ty| match fine(id) {
                    true => {}
                    false if determined.contains(&id) => {
                        extra.push((Col { id, ty: ty.clone() }, Expr::Column { slot: id, ty: ty.clone() }));
                    }
                    false => wrong = wrong.or(Some(id)),
                });
            }
            if let Some(id) = wrong {
                let is_own = expr.any(&mut |part| matches!(part, Expr::Column { slot, .. } if *slot == id));
                return Err(self.ungrouped_column_error(id, is_own));
            }
        }
        // The aggregates read these from the rows, where a key is not NULL for the sets that lack it.
        let direct = per_group.iter().flat_map(columns_of).collect::<BTreeSet<_>>();
        let is_read = |(col, key): &(Col, Expr)| direct.contains(&col.id) && !columns_of(key).is_empty();
        let mut read_keys = (0..groups.len()).filter(|place| is_read(&groups[*place]));
        let is_optional = read_keys.any(|place| sets.iter().any(|set| !set.contains(&place)));
        let hint = "Write one query for each set, and UNION ALL.";
        self.refuse_if(
            is_optional,
            "a key of grouping sets before WITHIN GROUP",
            hint,
            sqlparser::tokenizer::Span::empty(),
        )?;
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.by_key.extend(extra.iter().map(|(col, _)| col.id));
        }
        for (col, expr) in extra {
            if groups.iter().all(|(known, _)| known.id != col.id) {
                sets.iter_mut().for_each(|set| set.push(groups.len()));
                groups.push((col, expr));
            }
        }
        Ok(extend_with_columns(self.aggregate_by_sort_keys(rel, (groups, &inexact), aggregates, sets)?, remerged))
    }

    /// Replaces the arguments of `grouping`, which are keys, by their positions.
    fn resolve_grouping_args(&self, aggregates: &mut [(Col, AggregateCall)], groups: &[(Col, Expr)]) -> Result<()> {
        let calls = aggregates.iter_mut().map(|(_, call)| call);
        for call in calls.filter(|call| call.function == AggregateFunction::Grouping) {
            for arg in &mut call.args {
                let place_of = |value: &Expr| groups.iter().position(|(_, key)| key == value);
                // The cast of a key to its base type has a node only beside the plain key.
                let uncast = match &*arg {
                    Expr::Cast { input, to, .. } if input.declared_ty().is_domain() && input.ty() == to => {
                        place_of(input)
                    }
                    _ => None,
                };
                let Some(place) = place_of(arg).or(uncast) else {
                    let message = "arguments to GROUPING must be grouping expressions of the associated query level";
                    return Err(Error::new(SqlState::GROUPING_ERROR, message));
                };
                *arg = Expr::literal(Value::Int4(place as i32), Type::Int4);
            }
        }
        Ok(())
    }

    /// The error for an ungrouped column. `is_own` is true if it was found outside of subqueries.
    fn ungrouped_column_error(&self, id: usize, is_own: bool) -> Error {
        let name = match self.facts.get(&id) {
            Some(facts) if facts.table.is_empty() => facts.name.clone(),
            Some(facts) => format!("{}.{}", facts.table, facts.name),
            None => "?".to_string(),
        };
        let message = if is_own {
            format!("column \"{name}\" must appear in the GROUP BY clause or be used in an aggregate function")
        } else {
            format!("subquery uses ungrouped column \"{name}\" from outer query")
        };
        let error = Error::new(SqlState::GROUPING_ERROR, message);
        match self.seen.iter().rfind(|(seen, _)| *seen == id) {
            Some((_, span)) => self.locate_error(error, *span),
            None => error,
        }
    }

    /// Ids of all columns that FROM of this level made.
    fn scope_columns(&self) -> BTreeSet<usize> {
        let Some(level) = self.levels.last() else { return BTreeSet::new() };
        let tables = level.scope.tables.iter().flat_map(|table| table.columns.iter());
        let witnesses = level.scope.optional.iter().map(|optional| optional.witness.id);
        tables.chain(&level.scope.columns).map(|column| column.col.id).chain(witnesses).collect()
    }

    /// Columns of tables whose primary key is among the group keys.
    fn functionally_dependent_columns(&self, groups: &[(Col, Expr)]) -> BTreeSet<usize> {
        let mut found = BTreeSet::new();
        let Some(level) = self.levels.last() else { return found };
        for table in &level.scope.tables {
            let origin = |column: &crate::binder::scope::ScopeColumn| {
                self.facts.get(&column.col.id).and_then(|facts| facts.origin)
            };
            let Some((id, _)) = table.columns.first().and_then(origin) else { continue };
            let Some(descriptor) = self.context.catalog.table(id) else { continue };
            let primary = descriptor.primary_key().filter(|key| key.is_always_unique());
            let keyed = primary.is_some_and(|primary| {
                primary.columns.iter().all(|key| {
                    let is_key = |(_, value): &(Col, Expr)| {
                        let is_read = |column: &&crate::binder::scope::ScopeColumn| {
                            matches!(value, Expr::Column { slot, .. } if *slot == column.col.id)
                        };
                        table.columns.iter().find(is_read).and_then(origin) == Some((id, key.column))
                    };
                    groups.iter().any(is_key)
                })
            });
            if keyed {
                found.extend(table.columns.iter().map(|column| column.col.id));
            }
        }
        found
    }
}

/// Replaces expressions that equal a key by the key's column. Subqueries are left alone: their references to a key that
/// is a plain column stay valid.
fn replace_group_keys(expr: &mut Expr, groups: &[(Col, Expr)], merged: &BTreeMap<usize, Expr>) {
    if let Some((col, _)) = groups.iter().find(|(_, key)| key == expr) {
        *expr = col.expr();
        return;
    }
    // A column of JOIN ... USING is grouped if the columns that it is made of are.
    if let Expr::Column { slot, .. } = expr
        && let Some(value) = merged.get(slot)
    {
        *expr = value.clone();
        return replace_group_keys(expr, groups, merged);
    }
    // The left side of a comparison with a subquery is outside of the subquery.
    if let Expr::Subquery(subquery) = expr
        && let SubqueryKind::Quantified { left, .. } = &mut subquery.kind
    {
        left.iter_mut().for_each(|left| replace_group_keys(left, groups, merged));
    }
    expr.children_mut(&mut |child| replace_group_keys(child, groups, merged));
}

/// Visits the columns that an expression reads, those of subqueries included.
pub(in crate::binder) fn visit_columns_read(expr: &Expr, visit: &mut dyn FnMut(usize, &quorate_types::Type)) {
    expr.walk(&mut |part| match part {
        Expr::Column { slot, ty } => visit(*slot, ty),
        Expr::Subquery(subquery) => {
            crate::plan::logical::columns_of_subquery(subquery, &mut |id, ty| visit(id, ty));
        }
        _ => {}
    });
}
