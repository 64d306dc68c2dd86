//! UPDATE and DELETE: a locking query for the old rows, and the changes to apply to them.

use super::conflict::slots_by_column_id;
use super::rules::WriteKinds;
use crate::binder::query::group::visit_columns_read;
use crate::binder::scope::{QueryLevel, ident};
use crate::binder::{Binder, BoundPlan};
use crate::catalog::access::acl::Rights;
use crate::catalog::{PolicyCommand, Table};
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{self, Expr, JoinKind, LockSpec};
use quorate_base::{LockMode, LockWait};
use quorate_types::error::{Error, Result};
use sqlparser::ast::{self, Spanned};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The rows to change: the table's own columns, and the relation that finds them.
struct DmlTarget {
    table: Arc<Table>,
    /// The table's name or alias in the statement.
    alias: String,
    cols: Vec<Col>,
    rel: Rel,
}

impl Binder<'_> {
    pub(in crate::binder) fn update(&mut self, update: &ast::Update) -> Result<BoundPlan> {
        self.tag = "UPDATE";
        let ast::Update {
            update_token,
            optimizer_hints: _, // comments
            table,
            on_cluster,
            assignments,
            from,
            selection,
            returning,
            output,
            or,
            order_by,
            limit,
            settings,
        } = update;
        let foreign = [
            (on_cluster.is_some(), "ON CLUSTER"),
            (output.is_some(), "OUTPUT"),
            (or.is_some(), "OR"),
            (!order_by.is_empty(), "ORDER BY"),
            (limit.is_some(), "LIMIT"),
            (settings.is_some(), "SETTINGS"),
        ];
        self.refuse_non_postgres_clauses("UPDATE", &foreign, update_token.0.span)?;
        let from: &[ast::TableWithJoins] = match from {
            None => &[],
            Some(ast::UpdateTableFromKind::AfterSet(from) | ast::UpdateTableFromKind::BeforeSet(from)) => from,
        };
        let target = self.bind_dml_target(table, Rights::UPDATE, from, selection.as_ref())?;
        let set = self.assignments(&target.table.clone(), &target.alias, assignments);
        let returning = set.and_then(|set| {
            let returning = returning.as_deref().map(|list| self.bind_returning_clause(list)).transpose()?;
            Ok((set, returning))
        });
        self.levels.pop();
        let (set, returning) = returning?;
        let changed: Vec<usize> = set.iter().map(|(place, _)| *place).collect();
        let DmlTarget { table, alias: _, cols, mut rel } = target;
        if table.view.is_none() && !self.needs_key_lock_on_read(&table, &changed) {
            weaken_lock(&mut rel);
        }
        let first = cols.first().map(|col| col.id);
        let (query, set, returning) = self.build_old_rows_query((&table, cols), rel, set, returning)?;
        let mut update = plan::Update {
            source: super::insert::placeholder_source(),
            passed: Vec::new(),
            set,
            rules: self.write_rules(&table, WriteKinds { inserts: false, updates: &changed, deletes: false })?,
            returning,
            table,
        };
        self.secure_update_or_delete(&mut update.rules, first, PolicyCommand::Update)?;
        Ok(BoundPlan::Update(Box::new(update), query))
    }

    pub(in crate::binder) fn delete(&mut self, delete: &ast::Delete) -> Result<BoundPlan> {
        self.tag = "DELETE";
        let ast::Delete {
            delete_token,
            optimizer_hints: _, // comments
            tables,
            from,
            on_cluster,
            using,
            selection,
            returning,
            output,
            order_by,
            limit,
            settings,
        } = delete;
        let span = delete_token.0.span;
        let foreign = [
            (!tables.is_empty(), "a list of tables"),
            (on_cluster.is_some(), "ON CLUSTER"),
            (output.is_some(), "OUTPUT"),
            (!order_by.is_empty(), "ORDER BY"),
            (limit.is_some(), "LIMIT"),
            (settings.is_some(), "SETTINGS"),
        ];
        self.refuse_non_postgres_clauses("DELETE", &foreign, span)?;
        let (ast::FromTable::WithFromKeyword(from) | ast::FromTable::WithoutKeyword(from)) = from;
        let [only] = from.as_slice() else {
            let error = Error::unsupported("DELETE from several tables is not supported", "Use USING for the others.");
            return Err(self.locate_error(error, span));
        };
        let target = self.bind_dml_target(only, Rights::DELETE, using.as_deref().unwrap_or(&[]), selection.as_ref())?;
        let returning = returning.as_deref().map(|list| self.bind_returning_clause(list)).transpose();
        self.levels.pop();
        let DmlTarget { table, alias: _, cols, rel } = target;
        let first = cols.first().map(|col| col.id);
        let (query, _, returning) = self.build_old_rows_query((&table, cols), rel, Vec::new(), returning?)?;
        let mut delete = plan::Delete {
            source: super::insert::placeholder_source(),
            passed: Vec::new(),
            rules: self.write_rules(&table, WriteKinds { inserts: false, updates: &[], deletes: true })?,
            returning,
            table,
        };
        self.secure_update_or_delete(&mut delete.rules, first, PolicyCommand::Delete)?;
        Ok(BoundPlan::Delete(Box::new(delete), query))
    }

    fn bind_returning_clause(&mut self, list: &[ast::SelectItem]) -> Result<Vec<Expr>> {
        if let Some(level) = self.levels.last_mut() {
            level.clause = "RETURNING";
        }
        self.returning_items(list)
    }

    /// Binds the table, FROM or USING, and WHERE. Leaves the query level open for SET and RETURNING; the caller pops
    /// it.
    fn bind_dml_target(
        &mut self,
        item: &ast::TableWithJoins,
        right: Rights,
        from: &[ast::TableWithJoins],
        filter: Option<&ast::Expr>,
    ) -> Result<DmlTarget> {
        let ast::TableWithJoins { relation, joins } = item;
        let ast::TableFactor::Table {
            name,
            alias,
            args: None,
            with_hints: _, // refused with the others by `refuse_table_modifiers`
            version: _,
            with_ordinality,
            partitions: _,
            json_path: _,
            sample: _,
            index_directives: _,
            inheritance,
        } = relation
        else {
            let error = Error::unsupported("only tables can be changed", "Name a table.");
            return Err(self.locate_error(error, item.span()));
        };
        self.refuse_table_modifiers(relation)?;
        self.refuse_if(*with_ordinality, "WITH ORDINALITY", "Name a table.", item.span())?;
        self.refuse_if(!joins.is_empty(), "a join after the table to change", "Use FROM or USING.", item.span())?;
        let alias = match alias {
            None => None,
            Some(ast::TableAlias { explicit: _, name, columns, at }) => {
                let more = !columns.is_empty() || at.is_some();
                self.refuse_if(more, "an alias with columns", "Use the names of the table's columns.", item.span())?;
                Some(name)
            }
        };
        let table = self.resolve_target_table(name, right)?;
        let shown = alias.map_or(self.named_target_relation(&table).name.clone(), ident);
        let schema = match alias {
            None => self.context.catalog.schema_name(self.named_target_relation(&table).schema).map(str::to_string),
            Some(_) => None,
        };
        let row = self.row_scope(&table, &shown, schema);
        let lock = Some(LockSpec { mode: LockMode::Update, wait: LockWait::Wait, must_hold: false });
        let rel = match table.view {
            None => Rel::Table {
                table: table.clone(),
                columns: row.cols.clone(),
                alias: shown.clone(),
                lock,
                view: None,
                has_policy_fence: false,
            },
            Some(_) => self.instead_of_view_rows(&table, &row.cols)?,
        };
        let mut rel = crate::binder::partition::apply_only_keyword(
            self.view_visible_rows(&table, &row.cols, rel),
            inheritance.as_ref(),
        );
        let mut scope = crate::binder::scope::Scope::of_table(row.table);
        if !from.is_empty() {
            let (other, names) = self.bind_from(from)?;
            self.check_unique_aliases(&scope, &names, item.span())?;
            scope = scope.join(names);
            rel = Rel::Join {
                left: Box::new(rel),
                right: Box::new(other),
                kind: JoinKind::Inner,
                on: Expr::bool(true),
                lateral: false,
            };
        }
        self.levels.push(QueryLevel::with_scope("WHERE", scope));
        if let Some(filter) = filter {
            let bound = match super::current_of::cursor_of(filter) {
                Some(cursor) => self.current_of(cursor, &table, &row.cols),
                None => self.expr(filter).and_then(|bound| self.coerce_to_boolean(bound, "WHERE", filter.span())),
            };
            let predicate = match bound {
                Ok(predicate) => predicate,
                Err(error) => {
                    self.levels.pop();
                    return Err(error);
                }
            };
            rel = Rel::Filter { input: Box::new(rel), predicate };
        }
        if let Some(level) = self.levels.last_mut() {
            level.clause = "UPDATE";
        }
        let rel = Rel::Lock { input: Box::new(rel), condition: None };
        Ok(DmlTarget { table, alias: shown, cols: row.cols, rel })
    }

    /// The query that yields the old row, followed by the other values that SET and RETURNING read. Rewrites both over
    /// its slots.
    fn build_old_rows_query(
        &mut self,
        (table, cols): (&Table, Vec<Col>),
        mut rel: Rel,
        mut set: Vec<(usize, Expr)>,
        mut returning: Option<Vec<Expr>>,
    ) -> Result<(Query, Vec<(usize, Expr)>, Option<Vec<Expr>>)> {
        self.drop_unread_markers(&mut rel, cols.first().map_or(0, |col| col.id));
        let mut columns = cols;
        let rel = crate::binder::query::select::extend_with_columns(rel, self.hoist_shared_row_subqueries(&mut set));
        let mut computed = Vec::new();
        // Expressions with subqueries are computed by the query.
        let lifted = set.iter_mut().map(|(_, expr)| expr);
        for expr in lifted {
            if expr.any(&mut |part| matches!(part, Expr::Subquery(_))) {
                let col = self.new_col(expr.ty().clone());
                computed.push((col.clone(), std::mem::replace(expr, col.expr())));
            }
        }
        let rel = match computed.is_empty() {
            true => rel,
            false => Rel::Extend { input: Box::new(rel), columns: computed },
        };
        let all = set.iter().map(|(_, expr)| expr).chain(returning.iter().flatten());
        let mut others: BTreeMap<usize, Col> = BTreeMap::new();
        for expr in all {
            visit_columns_read(expr, &mut |id, ty| {
                if columns.iter().all(|col| col.id != id) {
                    others.insert(id, Col { id, ty: ty.clone() });
                }
            });
        }
        columns.extend(others.into_values());
        let slots = slots_by_column_id(columns.iter());
        for expr in set.iter_mut().map(|(_, expr)| expr).chain(returning.iter_mut().flatten()) {
            self.to_slots(expr, &slots)?;
            self.inline_virtual(table, 0, expr)?;
        }
        Ok((Query { rel, columns }, set, returning))
    }
}

/// Gives the table to change, which is the leftmost one, the mode that does not conflict with locks on the key alone.
fn weaken_lock(mut rel: &mut Rel) {
    loop {
        match rel {
            Rel::Lock { input, .. }
            | Rel::Filter { input, .. }
            | Rel::Extend { input, .. }
            | Rel::Limit { input, .. }
            | Rel::Join { left: input, .. } => rel = input,
            Rel::Table { lock: Some(lock), .. } => {
                lock.mode = LockMode::NoKeyUpdate;
                return;
            }
            _ => return,
        }
    }
}
