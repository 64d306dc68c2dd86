//! Constraints: CHECK conditions and foreign keys, as DML checks them and as DDL declares them.

use crate::binder::Binder;
use crate::binder::dml::conflict::slots_by_column_id;
use crate::binder::scope::{QueryLevel, Scope, ident, name_span};
use crate::binder::stored::NameResolution;
use crate::catalog::access::acl::Rights;
use crate::catalog::{ColumnId, ForeignKeyRule, StoredSql, Table, quote_ident};
use crate::parser::{self, SourceText};
use crate::plan::Expr;
use crate::plan::changes::ddl::{NewCheck, NewForeignKey, NewIndex};
use crate::plan::changes::dml::TableCheck;
use crate::plan::changes::rules::can_reference_type;
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Parses an expression that the catalog stores as text.
pub(in crate::binder) fn parse_expr(text: &str) -> Result<ast::Expr> {
    parser::parse_expr(text).map_err(|error| {
        let message = format!("the catalog holds an expression that cannot be read: {text}");
        Error::new(SqlState::INTERNAL_ERROR, message).with_source(error)
    })
}

impl Binder<'_> {
    /// The conditions on the rows of a table: its CHECK constraints, and NOT NULL of its virtual columns.
    pub(in crate::binder) fn bind_table_checks(&mut self, table: &Table) -> Result<Vec<TableCheck>> {
        let mut checks = Vec::with_capacity(table.checks.len());
        for check in &table.checks {
            checks.push(TableCheck {
                name: check.name.clone(),
                condition: self.stored_condition(table, &check.expression)?,
            });
        }
        for (place, column) in table.visible_columns().filter(|(_, column)| column.is_virtual && !column.nullable) {
            let (left, right) = (Expr::column(place, column.ty.clone()), Expr::null(column.ty.clone()));
            let mut condition = Expr::Distinct { left: Box::new(left), right: Box::new(right), negated: false };
            self.inline_virtual(table, 0, &mut condition)?;
            checks.push(TableCheck { name: table.not_null_name(column), condition });
        }
        Ok(checks)
    }

    /// The columns that a stored condition names, with their byte ranges in the text, in order.
    pub(in crate::binder) fn columns_named_in(
        &mut self,
        table: &Table,
        text: &str,
    ) -> Result<Vec<(ColumnId, (usize, usize))>> {
        let first = self.seen.len();
        let tree = parse_expr(text)?;
        self.row_condition(table, &tree)?;
        let places = SourceText::new(text);
        let named = self.seen[first..].iter().filter_map(|(col, span)| {
            let (_, column) = self.facts.get(col)?.origin?;
            Some((column, places.span(*span)?))
        });
        let mut named: Vec<_> = named.collect();
        named.indirect_sort_by_key(|(_, bytes)| *bytes);
        named.dedup();
        Ok(named)
    }

    /// Whether a condition of the catalog names a column of its table.
    pub(in crate::binder) fn names_column(
        &mut self,
        table: &Table,
        condition: &StoredSql,
        column: ColumnId,
    ) -> Result<bool> {
        if !condition.is_bare() {
            return Ok(condition.columns().contains(&column));
        }
        let named = self.bind_in_isolation(NameResolution::of(condition), |binder| {
            binder.columns_named_in(table, condition.original_text())
        })?;
        Ok(named.iter().any(|(named, _)| *named == column))
    }

    /// Names and texts of the CHECK constraints of a table that are bare text, with its columns called as in `renamed`.
    pub(in crate::binder::ddl) fn checks_after_rename(
        &mut self,
        table: &Table,
        renamed: &Table,
    ) -> Result<Vec<(String, String)>> {
        let mut checks = Vec::with_capacity(table.checks.len());
        for check in table.checks.iter().filter(|check| check.expression.is_bare()) {
            let mut text = check.expression.original_text().to_owned();
            let named = self.bind_in_isolation(NameResolution::of(&check.expression), |binder| {
                binder.columns_named_in(table, &text)
            })?;
            for (column, (start, end)) in named.into_iter().rev() {
                let column = renamed.column(column).ok_or_else(|| Error::internal("a check names no column"))?;
                text.replace_range(start..end, &quote_ident(&column.name));
            }
            checks.push((check.name.clone(), text));
        }
        Ok(checks)
    }

    /// Binds a condition over a row of a table, with column positions as slots.
    pub(in crate::binder) fn row_condition(&mut self, table: &Table, tree: &ast::Expr) -> Result<Expr> {
        let mut bound = self.row_expr(table, tree, "check constraints")?;
        bound = self.coerce_to_boolean(bound, "CHECK", tree.span())?;
        Ok(bound)
    }

    /// Binds an expression over a row of a table, with column positions as slots.
    pub(in crate::binder) fn row_expr(
        &mut self,
        table: &Table,
        tree: &ast::Expr,
        clause: &'static str,
    ) -> Result<Expr> {
        let row = self.base_table_scope(table, &table.name, None);
        let slots = slots_by_column_id(row.cols.iter());
        let outer = std::mem::take(&mut self.levels);
        self.levels.push(QueryLevel::with_scope(clause, Scope::of_table(row.table)));
        let of_catalog = std::mem::replace(&mut self.of_catalog, true);
        let bound = self.expr(tree);
        self.of_catalog = of_catalog;
        self.levels = outer;
        let mut bound = bound?;
        self.to_slots(&mut bound, &slots)?;
        Ok(bound)
    }

    pub(in crate::binder) fn new_check(
        &mut self,
        table: &Table,
        given: Option<&ast::Ident>,
        check: &ast::CheckConstraint,
        taken: &mut Vec<String>,
    ) -> Result<NewCheck> {
        // NO INHERIT: a partition has all checks of its parent.
        let ast::CheckConstraint { name, expr: tree, no_inherit: _, enforced } = check;
        self.refuse_if(*enforced == Some(false), "NOT ENFORCED", "Leave the constraint out.", tree.span())?;
        let (expression, mut condition) = self.store_condition(table, tree, "CHECK")?;
        let mut places = BTreeSet::new();
        condition.walk(&mut |part| {
            if let Expr::Column { slot, .. } = part {
                places.insert(*slot);
            }
        });
        let name = match given.or(name.as_ref()) {
            Some(name) => ident(name),
            None => {
                let column = places.first().filter(|_| places.len() == 1).map(|at| table.columns[*at].name.as_str());
                self.choose_constraint_name(table, column, "check", taken)
            }
        };
        taken.push(name.clone());
        self.inline_virtual(table, 0, &mut condition)?;
        Ok(NewCheck { name, expression, condition, is_not_null: false })
    }

    /// Binds a new foreign key. `table` is the child, which may not exist yet.
    pub(super) fn new_foreign_key(
        &self,
        table: &Table,
        given: Option<&ast::Ident>,
        key: &ast::ForeignKeyConstraint,
        columns: Vec<ColumnId>,
        own_key: Option<&NewIndex>,
        taken: &mut Vec<String>,
    ) -> Result<NewForeignKey> {
        let ast::ForeignKeyConstraint {
            name,
            index_name,
            columns: _, // found by the caller
            foreign_table,
            referred_columns: _, // found by `parent_columns`
            on_delete,
            on_update,
            match_kind,
            characteristics,
        } = key;
        let span = name_span(foreign_table);
        let is_partial = matches!(match_kind, Some(ast::ConstraintReferenceMatchKind::Partial)) && columns.len() > 1;
        self.refuse_if(is_partial, "MATCH PARTIAL", "Use MATCH SIMPLE or MATCH FULL.", span)?;
        self.refuse_non_postgres_clauses("FOREIGN KEY", &[(index_name.is_some(), "an index name")], span)?;
        let deferral = self.bind_deferrability(characteristics.as_ref())?;
        let (_, parent_name) = self.split_qualified_name(&key.foreign_table)?;
        let is_own = parent_name == table.name && self.find_relation(&key.foreign_table)?.is_none();
        let parent = if is_own { None } else { Some(self.parent_table(&key.foreign_table)?) };
        // Earlier actions of the statement may have changed the table's own keys.
        let target: &Table = parent.as_deref().filter(|parent| parent.id != table.id).unwrap_or(table);
        let parent_columns = self.parent_columns(target, key, own_key.filter(|_| is_own))?;
        if let Some(parent) = &parent {
            parent_columns
                .iter()
                .for_each(|column| self.require_column_right(parent.id.0, Rights::REFERENCES, *column));
        }
        if columns.len() != parent_columns.len() {
            let message = "number of referencing and referenced columns for foreign key disagree".to_string();
            return self.fail(SqlState::INVALID_FOREIGN_KEY, message, span);
        }
        let own_matches = own_key.is_some_and(|own| own.has_keys(&parent_columns));
        if !(is_own && own_matches) && target.unique_index_over(&parent_columns).is_none() {
            if target.indexes.iter().any(|index| index.deferral.is_deferrable() && index.has_keys(&parent_columns)) {
                let kind = if key.referred_columns.is_empty() { "primary key" } else { "unique constraint" };
                let message = format!("cannot use a deferrable {kind} for referenced table \"{}\"", target.name);
                return self.fail(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message, span);
            }
            let message =
                format!("there is no unique constraint matching given keys for referenced table \"{}\"", target.name);
            return self.fail(SqlState::INVALID_FOREIGN_KEY, message, span);
        }
        self.check_key_types_comparable(table, &columns, target, &parent_columns, key)?;
        let delete_sets = self.on_delete_set_columns(table, foreign_table, &columns)?;
        let name = match given.or(name.as_ref()) {
            Some(name) => ident(name),
            None => self.choose_foreign_key_name(table, &columns, taken),
        };
        taken.push(name.clone());
        Ok(NewForeignKey {
            name,
            columns,
            parent,
            parent_columns,
            on_delete: foreign_key_rule(on_delete.as_ref()),
            on_update: foreign_key_rule(on_update.as_ref()),
            delete_sets,
            deferral,
            match_full: matches!(match_kind, Some(ast::ConstraintReferenceMatchKind::Full)),
        })
    }

    /// The columns after ON DELETE SET NULL or SET DEFAULT of the foreign key to `parent`, if it has such a list.
    fn on_delete_set_columns(
        &self,
        table: &Table,
        parent: &ast::ObjectName,
        columns: &[ColumnId],
    ) -> Result<Vec<ColumnId>> {
        let begin = name_span(parent).start;
        let Some(list) = self.delete_sets.iter().find(|list| list.parent == begin) else { return Ok(Vec::new()) };
        let set = self.named_columns(table, &list.columns)?;
        for (id, name) in set.iter().zip(&list.columns) {
            if !columns.contains(id) {
                let wanted = ident(name);
                let message =
                    format!("column \"{wanted}\" referenced in ON DELETE SET action must be part of foreign key");
                return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, name.span);
            }
        }
        Ok(set)
    }

    fn parent_table(&self, name: &ast::ObjectName) -> Result<Arc<Table>> {
        match self.relation(name)? {
            crate::catalog::Relation::Table(table) if table.view.is_none() => Ok(table),
            other => {
                let message = format!("referenced relation \"{}\" is not a table", other.name());
                self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name))
            }
        }
    }

    fn parent_columns(
        &self,
        parent: &Table,
        key: &ast::ForeignKeyConstraint,
        own_key: Option<&NewIndex>,
    ) -> Result<Vec<ColumnId>> {
        if key.referred_columns.is_empty() {
            if let Some(own) = own_key {
                return Ok(own.columns.iter().map(|column| column.column).collect());
            }
            let mut keys = parent.primary_key().into_iter().chain(parent.indexes.iter().filter(|it| it.primary_key));
            let Some(primary) = keys.find(|primary| !primary.columns.is_empty()) else {
                let message = format!("there is no primary key for referenced table \"{}\"", parent.name);
                return self.fail(SqlState::UNDEFINED_OBJECT, message, name_span(&key.foreign_table));
            };
            return Ok(primary.columns.iter().map(|column| column.column).collect());
        }
        self.named_columns(parent, &key.referred_columns)
    }

    /// Ids of columns named in a foreign key.
    pub(super) fn named_columns(&self, table: &Table, names: &[ast::Ident]) -> Result<Vec<ColumnId>> {
        let mut columns = Vec::with_capacity(names.len());
        for name in names {
            let wanted = ident(name);
            match table.position_of_name(&wanted) {
                Some(place) => columns.push(table.columns[place].id),
                None => {
                    let message = format!("column \"{wanted}\" referenced in foreign key constraint does not exist");
                    return self.fail(SqlState::UNDEFINED_COLUMN, message, name.span);
                }
            }
        }
        Ok(columns)
    }

    /// Referencing and referenced columns must have types whose values can be compared in keys.
    fn check_key_types_comparable(
        &self,
        child: &Table,
        columns: &[ColumnId],
        parent: &Table,
        parent_columns: &[ColumnId],
        key: &ast::ForeignKeyConstraint,
    ) -> Result<()> {
        for (column, parent_column) in columns.iter().zip(parent_columns) {
            let (Some(own), Some(other)) = (child.column(*column), parent.column(*parent_column)) else { continue };
            if can_reference_type(&own.ty, &other.ty) {
                continue;
            }
            let name = key.name.as_ref().map_or_else(|| format!("{}_{}_fkey", child.name, own.name), ident);
            let message = format!("foreign key constraint \"{name}\" cannot be implemented");
            let detail = format!(
                "Key columns \"{}\" and \"{}\" are of incompatible types: {} and {}.",
                own.name,
                other.name,
                own.ty.sql_name(),
                other.ty.sql_name()
            );
            let error = Error::new(SqlState::DATATYPE_MISMATCH, message).with_detail(detail);
            return Err(self.locate_error(error, name_span(&key.foreign_table)));
        }
        Ok(())
    }
}

fn foreign_key_rule(action: Option<&ast::ReferentialAction>) -> ForeignKeyRule {
    match action {
        None | Some(ast::ReferentialAction::NoAction) => ForeignKeyRule::NoAction,
        Some(ast::ReferentialAction::Restrict) => ForeignKeyRule::Restrict,
        Some(ast::ReferentialAction::Cascade) => ForeignKeyRule::Cascade,
        Some(ast::ReferentialAction::SetNull) => ForeignKeyRule::SetNull,
        Some(ast::ReferentialAction::SetDefault) => ForeignKeyRule::SetDefault,
    }
}
