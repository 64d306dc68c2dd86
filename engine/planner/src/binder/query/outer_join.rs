//! Whether an outer join has found a row of its optional side, which whole rows and system columns must know.
//!
//! ```text
//!   p LEFT JOIN t                 found: t.key IS NOT NULL
//!   p LEFT JOIN (SELECT ...) s    found: marker IS NOT NULL, where the side computes marker := true
//! ```
//! A marker is added before the clauses that could read it are bound, and is taken out again if none did.

use super::from::FromSource;
use crate::binder::Binder;
use crate::binder::scope::{NullableTable, ScopeTable};
use crate::plan::Expr;
use crate::plan::logical::{Col, ColId, Rel};
use crate::plan::walk::inputs_and_exprs_mut;
use quorate_types::{Type, meter, stack};
use std::collections::BTreeSet;

impl Binder<'_> {
    /// Makes a source the optional side of an outer join.
    pub(super) fn make_nullable_side(&mut self, (rel, mut scope): FromSource) -> FromSource {
        // In a chain of joins, the first tables are listed already.
        let known = scope.optional.iter().zip(&scope.tables).take_while(|(it, table)| it.refers_to(table)).count();
        let (rel, witness) = self.add_match_marker(rel);
        let inner = scope.optional.split_off(known);
        for table in &scope.tables[known..] {
            meter::spend_or_unwind(inner.len() / 16);
            let own = inner.iter().find(|it| it.refers_to(table)).cloned();
            scope.optional.push(own.unwrap_or_else(|| NullableTable::new(table, witness.clone())));
        }
        (rel, scope)
    }

    /// The relation with a column that is never NULL.
    fn add_match_marker(&mut self, rel: Rel) -> (Rel, Col) {
        if let Rel::Table { table, columns, .. } = &rel
            && let Some(key) = table.primary.columns.first()
            && let Some(place) = table.columns.iter().position(|column| column.id == key.column)
            && !columns[place].ty.is_row()
        {
            let key = columns[place].clone();
            return (rel, key);
        }
        let marker = self.new_col(Type::Bool);
        self.unread_markers.get_mut().insert(marker.id);
        (Rel::Extend { input: Box::new(rel), columns: vec![(marker.clone(), Expr::bool(true))] }, marker)
    }

    /// A value of the table's row as a whole: NULL where an outer join has found no such row.
    pub(in crate::binder) fn null_if_unmatched(&self, table: &ScopeTable, value: Expr) -> Expr {
        let scopes = self.levels.iter().rev().map(|level| &level.scope);
        let mut own = scopes.filter(|scope| scope.tables.iter().any(|it| std::ptr::eq(it, table)));
        let optional = own.next().and_then(|scope| scope.optional.iter().find(|it| it.refers_to(table)));
        let Some(NullableTable { witness, .. }) = optional else { return value };
        self.unread_markers.borrow_mut().remove(&witness.id);
        let (ty, is_missing) = (value.ty().clone(), Expr::IsNull { input: Box::new(witness.expr()), negated: false });
        Expr::Case { branches: vec![(is_missing, Expr::null(ty.clone()))], otherwise: Some(Box::new(value)), ty }
    }

    /// Takes the markers from the column `first` on out of a finished query, unless they are read.
    pub(in crate::binder) fn drop_unread_markers(&mut self, rel: &mut Rel, first: ColId) {
        if !self.unread_markers.get_mut().is_empty() {
            drop_markers(rel, &mut self.unread_markers.get_mut().split_off(&first));
        }
    }
}

fn drop_markers(rel: &mut Rel, markers: &mut BTreeSet<ColId>) {
    if let Rel::Extend { input, columns } = rel
        && let [(col, _)] = columns.as_slice()
        && markers.remove(&col.id)
    {
        *rel = std::mem::replace(&mut **input, Rel::Values { rows: Vec::new(), columns: Vec::new() });
    }
    for input in inputs_and_exprs_mut(rel).0 {
        if !markers.is_empty() {
            stack::recurse_metered(|| drop_markers(input, markers));
        }
    }
}
