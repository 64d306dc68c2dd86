//! The keys and predicates of indexes: bound when they are declared, and again for statements that read or write
//! entries.

use crate::binder::ddl::table::key::KeyKind;
use crate::binder::query::column_name::name_of;
use crate::binder::scope::{ident, name_parts};
use crate::binder::{BindContext, Binder};
use crate::catalog::{
    CatalogView, ColumnId, DatabaseId, Index, IndexColumn, IndexMethod, KeyExpression, SearchPath, StoredSql, Table,
    TableId, system,
};
use crate::plan::{BoundIndex, Expr};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Category, Type};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;

/// The operator classes for LIKE, with their OIDs. They order by bytes, whatever the collation.
const PATTERN_OPCLASSES: [(&str, u32); 3] =
    [("text_pattern_ops", 4_217), ("varchar_pattern_ops", 4_218), ("bpchar_pattern_ops", 4_219)];

/// `cidr_ops`, which orders like the default class of its types.
const CIDR_OPCLASS_OID: u32 = 10_009;

/// The expressions and predicates of all indexes of a table that have any, in their order.
pub fn bind_indexes(catalog: &CatalogView, table: &Table) -> Result<Vec<BoundIndex>> {
    if !table.indexes.iter().any(Index::is_computed) {
        return Ok(Vec::new());
    }
    let database = catalog.schema(table.schema).map_or(DatabaseId::default(), |schema| schema.database);
    let path = SearchPath::new(database, Vec::new());
    let context = BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None };
    Binder::new(context).bound_indexes(table)
}

impl Binder<'_> {
    /// The method behind [`bind_indexes`].
    pub(in crate::binder) fn bound_indexes(&mut self, table: &Table) -> Result<Vec<BoundIndex>> {
        table.indexes.iter().filter(|index| index.is_computed()).map(|index| self.bound_index(table, index)).collect()
    }

    pub(in crate::binder) fn bound_index(&mut self, table: &Table, index: &Index) -> Result<BoundIndex> {
        let predicate = index.predicate.as_ref().map(|stored| self.stored_condition(table, stored)).transpose()?;
        let mut keys = Vec::with_capacity(index.expressions.len());
        for key in &index.expressions {
            let bound = self.stored_expr(Some(table), &key.sql)?;
            keys.push(self.resolve_unknown_to_text(bound)?);
        }
        Ok(BoundIndex { id: index.id, predicate, keys })
    }

    /// The bound indexes of all tables that the statement reads. An index that cannot be bound is left out.
    pub(in crate::binder) fn indexes_of_read_tables(&mut self) -> Vec<BoundIndex> {
        let tables: BTreeSet<TableId> = self.facts.values().filter_map(|facts| Some(facts.origin?.0)).collect();
        let (catalog, mut bound) = (self.context.catalog, Vec::new());
        for table in tables.into_iter().filter_map(|id| catalog.table(id)) {
            bound.extend(self.bound_indexes(table).unwrap_or_default());
        }
        bound
    }

    /// Fails if the indexes of a table make no sense with the types that its columns are given.
    pub(in crate::binder::ddl) fn check_indexes(&mut self, table: &Table, span: Span) -> Result<()> {
        for index in self.bound_indexes(table)? {
            index.keys.iter().try_for_each(|key| self.check_immutable(key, "expression", span))?;
            index.predicate.iter().try_for_each(|predicate| self.check_immutable(predicate, "predicate", span))?;
        }
        Ok(())
    }

    /// Appends a key to an index: a column, or in CREATE INDEX an expression.
    pub(in crate::binder::ddl) fn add_index_key(
        &mut self,
        table: &Table,
        index: &mut Index,
        key: &ast::IndexColumn,
    ) -> Result<()> {
        let tree = self.bare_key_expr(key)?;
        if let ast::Expr::Identifier(name) = tree {
            let column = self.column_as_key(table, name, key, KeyKind::Index, index.method)?;
            index.columns.push(column);
            let ty = table.column(column.column).map_or(Type::Unknown, |column| column.ty.clone());
            return self.set_key_collation(index, &Expr::null(ty), key);
        }
        let (sql, bound) = self.store_expr(Some(table), tree, "index expressions")?;
        let bound = self.resolve_unknown_to_text(bound)?;
        self.check_immutable(&bound, "expression", tree.span())?;
        self.check_reads_named_columns(table, &sql, &bound, tree.span())?;
        index.columns.push(self.bind_key_options(IndexColumn::EXPRESSION_COLUMN_ID, bound.ty(), key, index.method)?);
        index.expressions.push(KeyExpression { name: name_of(tree).unwrap_or_else(|| "expr".to_owned()), sql });
        self.set_key_collation(index, &bound, key)
    }

    /// The predicate of a partial index.
    pub(in crate::binder::ddl) fn index_predicate(&mut self, table: &Table, tree: &ast::Expr) -> Result<StoredSql> {
        let (sql, bound) = self.store_condition(table, tree, "index predicates")?;
        self.check_immutable(&bound, "predicate", tree.span())?;
        self.check_reads_named_columns(table, &sql, &bound, tree.span())?;
        Ok(sql)
    }

    /// A key without its parentheses and its collation.
    pub(in crate::binder) fn bare_key_expr<'k>(&self, key: &'k ast::IndexColumn) -> Result<&'k ast::Expr> {
        let mut tree = &key.column.expr;
        loop {
            tree = match tree {
                ast::Expr::Nested(inner) => inner,
                ast::Expr::Collate { expr, collation } => {
                    self.collation(collation)?;
                    expr
                }
                other => return Ok(other),
            };
        }
    }

    /// A key that is the column of this name.
    pub(in crate::binder::ddl) fn column_as_key(
        &self,
        table: &Table,
        name: &ast::Ident,
        key: &ast::IndexColumn,
        kind: KeyKind,
        method: IndexMethod,
    ) -> Result<IndexColumn> {
        let column = &table.columns[self.indexed_column(table, name, kind)?];
        self.bind_key_options(column.id, &column.ty, key, method)
    }

    /// The columns after INCLUDE.
    pub(in crate::binder::ddl) fn resolve_include_columns(
        &self,
        table: &Table,
        names: &[ast::Ident],
        kind: KeyKind,
    ) -> Result<Vec<ColumnId>> {
        names.iter().map(|name| Ok(table.columns[self.indexed_column(table, name, kind)?].id)).collect()
    }

    fn indexed_column(&self, table: &Table, name: &ast::Ident, kind: KeyKind) -> Result<usize> {
        let wanted = ident(name);
        table.position_of_name(&wanted).ok_or_else(|| {
            let what = if kind == KeyKind::Index { "" } else { " named in key" };
            let message = format!("column \"{wanted}\"{what} does not exist");
            self.locate_error(Error::new(SqlState::UNDEFINED_COLUMN, message), name.span)
        })
    }

    /// The options after a key: its operator class, its direction and the order of NULLs.
    fn bind_key_options(
        &self,
        column: ColumnId,
        ty: &Type,
        key: &ast::IndexColumn,
        method: IndexMethod,
    ) -> Result<IndexColumn> {
        let ast::IndexColumn { column: ast::OrderByExpr { expr, options, with_fill }, operator_class } = key;
        let (ast::OrderByOptions { sort, nulls_first }, span) = (options, expr.span());
        self.refuse_if(with_fill.is_some(), "WITH FILL", "Leave it out.", span)?;
        if method.is_ordered() && (!ty.is_orderable() || matches!(ty.base(), Type::Json | Type::Record)) {
            let (ty, method) = (ty.sql_name(), method.name());
            let message = format!("data type {ty} has no default operator class for access method \"{method}\"");
            return self.fail(SqlState::UNDEFINED_OBJECT, message, span);
        }
        if method != IndexMethod::Btree && (sort.is_some() || nulls_first.is_some()) {
            let words = if sort.is_some() { "ASC/DESC options" } else { "NULLS FIRST/LAST options" };
            return Err(self.locate_error(unsupported_clause_error(method, words), span));
        }
        let class = match operator_class.as_ref().map(name_parts).transpose()?.and_then(|mut parts| parts.pop()) {
            name if !method.is_ordered() => self.resolve_search_opclass(method, name.as_deref(), ty, span)?,
            Some(name) => self.operator_class(&name, ty, span)?,
            None => 0,
        };
        let descending = matches!(sort, Some(ast::OrderBySort::Desc));
        let nulls_flipped = nulls_first.is_some_and(|it| it != descending);
        let made = IndexColumn { descending, nulls_flipped, class, ..IndexColumn::ascending(column) };
        self.require_extension_use(
            made.operator_class().filter(|_| operator_class.is_some()).and_then(|it| it.extension),
        );
        Ok(made)
    }

    /// The OID of an operator class that has to be shown; 0 for a default one. All must order as ORDER BY does.
    fn operator_class(&self, name: &str, ty: &Type, span: Span) -> Result<u32> {
        let is_string = ty.category() == Category::String;
        if let Some((_, oid)) = PATTERN_OPCLASSES.iter().find(|(known, _)| *known == name) {
            let message = format!("operator class \"{name}\" does not accept data type {}", ty.sql_name());
            return if is_string { Ok(*oid) } else { self.fail(SqlState::DATATYPE_MISMATCH, message, span) };
        }
        let own = ty.base().internal_name();
        if name == "cidr_ops" && ["inet", "cidr"].contains(&&*own) {
            return Ok(CIDR_OPCLASS_OID);
        }
        let default = system::fixed_value("pg_opclass", system::btree_class(ty), "opcname");
        let is_default = [format!("{own}_ops"), format!("{own}_minmax_ops")].iter().any(|known| known == name)
            || default.is_some_and(|known| known.as_str() == Some(name))
            || is_string && ["text_ops", "varchar_ops", "bpchar_ops"].contains(&name);
        let hint = "Indexes are ordered as ORDER BY orders: leave the operator class out.";
        self.refuse_if(!is_default, &format!("operator class \"{name}\""), hint, span).map(|()| 0)
    }

    fn check_immutable(&self, bound: &Expr, part: &str, span: Span) -> Result<()> {
        if bound.is_immutable() {
            return Ok(());
        }
        let message = format!("functions in index {part} must be marked IMMUTABLE");
        self.fail(SqlState::INVALID_OBJECT_DEFINITION, message, span)
    }

    /// Entries are updated when the columns that the text names change, so it may read no others.
    fn check_reads_named_columns(&self, table: &Table, sql: &StoredSql, bound: &Expr, span: Span) -> Result<()> {
        let named = sql.columns();
        let is_unnamed =
            &mut |part: &Expr| matches!(part, Expr::Column { slot, .. } if !named.contains(&table.columns[*slot].id));
        self.refuse_if(bound.any(is_unnamed), "an index on whole rows", "Name the columns.", span)
    }
}

/// The error for a clause that PostgreSQL's index method lacks.
pub(in crate::binder) fn unsupported_clause_error(method: IndexMethod, clause: &str) -> Error {
    let hint =
        if method.is_vector() { "A vector index has one key, and only finds the nearest rows." } else { "Use btree." };
    Error::unsupported(format!("access method \"{}\" does not support {clause}", method.name()), hint)
}
