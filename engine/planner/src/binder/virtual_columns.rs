//! Virtual generated columns. Rows hold NULL for them, so each use is replaced by the column's expression.
//!
//! ```text
//!   in a query              Table(a, v)      becomes   Extend(v := a * 2) over Table(a, NULL), if anything reads v
//!   over a written row      slot of v > 0    becomes   slot of a * 2 > 0
//! ```
//! The second form serves constraints, policies, SET, RETURNING and the conditions of triggers. The functions of triggers see the
//! NULL, as in PostgreSQL. Queries are expanded once the tree is finished, so no way to name a table can miss it.
//!
//! Invariant: an expression calls nothing that users made (`ddl/table/generated.rs`), so it is safe to evaluate for any role.

use super::query::select::extend_with_columns;
use super::{Binder, BoundPlan};
use crate::catalog::Table;
use crate::plan::Expr;
use crate::plan::changes::rules::ViewCondition;
use crate::plan::logical::{Col, ColId, Query, Rel, collect_columns, renumber, subqueries_of};
use crate::plan::walk::{queries_mut, rels_mut};
use quorate_types::error::Result;
use std::collections::{BTreeMap, BTreeSet};

impl Binder<'_> {
    /// Expands the virtual columns in an expression over slots. The row of the table begins at the slot `first`.
    pub(super) fn inline_virtual(&mut self, table: &Table, first: usize, expr: &mut Expr) -> Result<()> {
        if !table.has_virtual_columns() {
            return Ok(());
        }
        let mut outcome = Ok(());
        expr.transform(&mut |part| {
            let Expr::Column { slot, .. } = part else { return };
            let column = slot.checked_sub(first).and_then(|place| table.columns.get(place));
            match column.filter(|column| column.is_virtual).map(|column| self.generated_value(table, column)) {
                Some(Ok(value)) => {
                    *part = value;
                    renumber(part, &|place| first + place);
                }
                Some(Err(error)) => outcome = Err(error),
                None => {}
            }
        });
        outcome
    }

    /// Expands the virtual columns in the condition of a policy or a view on a written row.
    pub(super) fn inline_virtual_in(&mut self, table: &Table, condition: &mut ViewCondition) -> Result<()> {
        match condition {
            ViewCondition::Plain(condition) => self.inline_virtual(table, 0, condition),
            // The query gets the row as values from outside.
            ViewCondition::Bound(query) if table.has_virtual_columns() => rels_mut(&mut query.rel, &mut |rel| {
                let Rel::Values { rows, columns } = rel else { return Ok(()) };
                if matches!(rows.first().and_then(|row| row.first()), Some(Expr::Outer { .. })) {
                    let computed = self.detach_virtual_columns(table, columns)?;
                    *rel = extend_with_columns(rel.clone(), computed);
                }
                Ok(())
            }),
            _ => Ok(()),
        }
    }

    /// Gives the virtual ones among a table's `columns` new ids. Returns their former ids with the expressions to compute.
    pub(super) fn detach_virtual_columns(&mut self, table: &Table, columns: &mut [Col]) -> Result<Vec<(Col, Expr)>> {
        let mut computed = Vec::new();
        for (place, column) in table.visible_columns().filter(|(_, column)| column.is_virtual) {
            let mut value = self.generated_value(table, column)?;
            renumber(&mut value, &|input| columns[input].id);
            computed.push((std::mem::replace(&mut columns[place], self.new_col(column.ty.clone())), value));
        }
        Ok(computed)
    }

    /// Expands the virtual columns that the queries of a finished statement read.
    pub(super) fn expand_virtual(&mut self, bound: &mut BoundPlan) -> Result<()> {
        let mut ctes = std::mem::take(&mut self.cte_queries);
        ctes.iter_mut().try_for_each(|query| self.expand_virtual_in_query(query, 0))?;
        self.cte_queries = ctes;
        self.expand_virtual_in_dml(bound)
    }

    fn expand_virtual_in_dml(&mut self, bound: &mut BoundPlan) -> Result<()> {
        let changed = match bound {
            BoundPlan::With(main, changes) => {
                changes.iter_mut().try_for_each(|(_, change)| self.expand_virtual_in_dml(change))?;
                return self.expand_virtual_in_dml(main);
            }
            BoundPlan::Update(update, _) => Some(&update.table),
            BoundPlan::Delete(delete, _) => Some(&delete.table),
            BoundPlan::Merge(merge, _) => Some(&merge.table),
            _ => None,
        };
        let width = changed.filter(|table| table.has_virtual_columns()).map_or(0, |table| table.columns.len());
        queries_mut(bound, &mut |query| self.expand_virtual_in_query(query, width))
    }

    /// The first `width` columns of the query are the old row of a change, which must stay as it is stored.
    fn expand_virtual_in_query(&mut self, query: &mut Query, width: usize) -> Result<()> {
        let mut has_any = false;
        query.rel.walk(&mut |rel| has_any |= matches!(rel, Rel::Table { table, .. } if table.has_virtual_columns()));
        if !has_any {
            return Ok(());
        }
        // The computed columns of each table, by its first column, and the stored column behind each.
        let (mut computed, mut stored) = (BTreeMap::new(), BTreeMap::<ColId, Col>::new());
        rels_mut(&mut query.rel, &mut |rel| {
            if let Rel::Table { table, columns, .. } = rel
                && table.has_virtual_columns()
            {
                let former = columns.clone();
                let own = self.detach_virtual_columns(table, columns)?;
                computed.insert(columns[0].id, own);
                stored.extend(former.into_iter().map(|col| col.id).zip(columns.iter().cloned()));
            }
            Ok(())
        })?;
        for col in query.columns.iter_mut().take(width) {
            *col = stored.get(&col.id).unwrap_or(col).clone();
        }
        let read = columns_read_by(query);
        rels_mut(&mut query.rel, &mut |rel| {
            if let Rel::Table { columns, .. } = rel
                && let Some(own) = columns.first().and_then(|first| computed.get(&first.id))
            {
                let own = own.iter().filter(|(col, _)| read.contains(&col.id)).cloned().collect();
                *rel = extend_with_columns(rel.clone(), own);
            }
            Ok(())
        })
    }
}

/// The columns that a query returns, or reads at any level.
fn columns_read_by(query: &Query) -> BTreeSet<ColId> {
    let mut read: BTreeSet<ColId> = query.columns.iter().map(|col| col.id).collect();
    query.rel.walk(&mut |rel| {
        rel.visit_own_exprs(&mut |expr| {
            collect_columns(expr, &mut read);
            subqueries_of(expr, &mut |subquery| read.extend(subquery.query.columns.iter().map(|col| col.id)));
        });
        if let Rel::SetOp { left, right, .. } | Rel::Recursive { start: left, step: right, .. } = rel {
            read.extend(left.columns.iter().chain(&right.columns).map(|col| col.id));
        }
    });
    read
}
