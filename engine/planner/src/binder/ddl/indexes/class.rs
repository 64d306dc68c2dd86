//! The operator classes of inverted and vector indexes, the collations of ordered ones, and the version of the keys that these give.

use super::vector;
use crate::binder::expr::collation::nondeterministic_collation_error;
use crate::binder::scope::{name_parts, name_span};
use crate::binder::{BindContext, Binder};
use crate::catalog::{
    CatalogView, DatabaseId, Index, IndexColumn, IndexMethod, OperatorClass, Relation, SearchPath, Table,
};
use crate::plan::changes::ddl::AlterAction;
use crate::plan::partition::PartitionDdl;
use crate::plan::{Ddl, Expr, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Collation, Type, collation, interrupt};
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;

/// Gives the keys of a table's indexes the classes and collations that follow from new types of its columns.
pub fn adapt_indexes_to_new_types(catalog: &CatalogView, table: &mut Table) -> Result<()> {
    let database = catalog.schema(table.schema).map_or(DatabaseId::default(), |schema| schema.database);
    let path = SearchPath::new(database, Vec::new());
    let context = BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None };
    let (mut binder, mut indexes) = (Binder::new(context), table.indexes.clone());
    let fit = |binder: &mut Binder<'_>| {
        indexes.iter_mut().try_for_each(|it| binder.adapt_keys_to_types(table, it, Span::empty()))
    };
    binder.bind_catalog_exprs(false, fit)?;
    table.indexes = indexes;
    Ok(())
}

impl Binder<'_> {
    /// The OID of the class of a key of an inverted or a vector index.
    pub(super) fn resolve_search_opclass(
        &self,
        method: IndexMethod,
        name: Option<&str>,
        ty: &Type,
        span: Span,
    ) -> Result<u32> {
        vector::refuse_unsupported_opclass(method, name).map_err(|error| self.locate_error(error, span))?;
        let of_method = OperatorClass::all().iter().filter(|class| class.method == method);
        let mut fitting =
            of_method.filter(|class| name.map_or(class.is_default && class.accepts_type(ty), |it| class.name == it));
        let (found, method) = (fitting.next(), method.name());
        let missing = found.and_then(|class| class.extension).filter(|extension| !self.has_extension(extension));
        let message = match (found, name) {
            (Some(class), _) if missing.is_none() && class.accepts_type(ty) => return Ok(class.oid),
            (Some(class), _) if missing.is_none() => {
                let message = format!("operator class \"{}\" does not accept data type {}", class.name, ty.sql_name());
                return self.fail(SqlState::DATATYPE_MISMATCH, message, span);
            }
            (_, Some(name)) => format!("operator class \"{name}\" does not exist for access method \"{method}\""),
            (_, None) => {
                format!("data type {} has no default operator class for access method \"{method}\"", ty.sql_name())
            }
        };
        let hint = match missing {
            Some(extension) => format!("It comes with CREATE EXTENSION {extension}."),
            None => {
                "You must specify an operator class for the index or define a default operator class for the data type."
                    .into()
            }
        };
        Err(self.locate_error(Error::new(SqlState::UNDEFINED_OBJECT, message).with_hint(hint), span))
    }

    /// Notes the COLLATE of the newest key of an index, unless its value has that collation anyway.
    pub(super) fn set_key_collation(&self, index: &mut Index, value: &Expr, key: &ast::IndexColumn) -> Result<()> {
        let ast::Expr::Collate { expr: _, collation } = crate::binder::deparse::strip_parentheses(&key.column.expr)
        else {
            return Ok(());
        };
        let own = value.collated_ty().collation().unwrap_or(Collation::DEFAULT);
        let named = self
            .collation_for(value.ty(), collation)
            .map_err(|error| self.locate_error(error, key.column.expr.span()))?;
        if let (Some(key), Some(named)) = (index.columns.last_mut(), named.filter(|named| *named != own)) {
            *key = IndexColumn { collate: true, ..key.in_collation(Some(self.effective_collation(named))) };
        }
        Ok(())
    }

    /// Fits the classes and collations of an index to the types of its keys, and records the version that its entries
    /// will have. The indexes of constraints only test equality, for which the bytes are enough in a deterministic collation.
    pub(in crate::binder::ddl) fn adapt_keys_to_types(
        &mut self,
        table: &Table,
        index: &mut Index,
        span: Span,
    ) -> Result<()> {
        let bound = self.bound_index(table, index)?;
        let mut expressions = bound.keys.iter().cloned();
        for key in &mut index.columns {
            let column =
                table.column_position(key.column).map(|place| Expr::column(place, table.columns[place].ty.clone()));
            let Some(value) = column.or_else(|| expressions.next()) else { continue };
            if let Some(class) = key.operator_class().filter(|class| !class.accepts_type(value.ty())) {
                let name = (!class.is_default).then_some(class.name.as_str());
                key.class = self.resolve_search_opclass(index.method, name, value.ty(), span)?;
            }
            if index.method.is_vector() {
                // A domain hides the dimensions of its base from pgvector.
                let declared = table.column(key.column).map_or(value.ty(), |column| &column.ty);
                index.dimensions = vector::dimensions(index.method, declared)?;
                continue;
            }
            let (own, is_inverted) = (self.key_equality_collation(&value, span)?, index.method.is_inverted());
            if !key.collate || !value.ty().is_collatable() {
                let is_ordered = index.method == IndexMethod::Btree && key.class == 0 && !index.constraint;
                let language = if is_ordered {
                    self.linguistic_collation_of(&[&value], span)?
                } else {
                    own.filter(|_| !is_inverted)
                };
                *key = IndexColumn { collate: false, ..key.in_collation(language) };
            }
            key.has_own_equality =
                key.collate && own.map(|it| it.rules().0) != key.is_nondeterministic().then_some(key.rules);
            let is_inexact = key.is_nondeterministic() || own.is_some() && !key.collate;
            if is_inexact && !index.exclusion.is_empty() {
                return Err(self.locate_error(nondeterministic_collation_error("exclusion constraints"), span));
            }
            if is_inexact && !is_inverted && key.class != 0 {
                return Err(
                    self.locate_error(nondeterministic_collation_error("the operator classes of patterns"), span)
                );
            }
        }
        self.check_exclusion_operators(index, span)?;
        vector::check_options(index)?;
        let compares = bound.keys.iter().chain(&bound.predicate).any(|it| it.any(&mut Expr::is_sort_key));
        index.key_version = match index.method {
            method if method.is_inverted() => quorate_function::inverted::TERM_FORMAT_VERSION,
            method if method.is_vector() => quorate_vector::INDEX_VERSION,
            _ if compares || index.is_collated() => collation::SORT_KEY_VERSION,
            _ => 0,
        };
        Ok(())
    }

    /// The nondeterministic collation of a value that is to be a key.
    pub(in crate::binder) fn key_equality_collation(&self, value: &Expr, span: Span) -> Result<Option<Collation>> {
        if !value.ty().is_collatable() && self.equality_uses_sort_keys(&[value], span)? {
            return Err(self.locate_error(nondeterministic_collation_error("keys that are rows"), span));
        }
        self.nondeterministic_collation(&[value], span)
    }

    /// Fails if a table has an index whose entries this build would make differently.
    pub(in crate::binder) fn refuse_stale_indexes(&self, table: &Table) -> Result<()> {
        let Some(index) = table.indexes.iter().find(|index| index.is_stale()) else { return Ok(()) };
        let message =
            format!("index \"{}\" has keys of version {}, which this build cannot make", index.name, index.key_version);
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint("REINDEX it, or drop it."))
    }

    /// REINDEX. The primary index is the table itself, and is left as it is.
    pub(in crate::binder::ddl) fn reindex(&mut self, name: &ast::ObjectName, of_table: bool) -> Result<Ddl> {
        self.tag = "REINDEX";
        let relation = self.relation(name)?;
        self.require_privilege(RequiredPrivilege::Maintain(relation.oid()));
        let (table, only) = match relation {
            Relation::Table(table) if of_table && table.non_materialized_view().is_none() => (table, None),
            Relation::Index(table, id) if !of_table => (table, Some(id)),
            Relation::Virtual(table) if of_table && !table.is_view => {
                self.emit_no_op_notice(super::reindex_all::NO_SYSTEM_INDEXES_NOTICE);
                return Ok(Ddl::Nothing);
            }
            _ => {
                let kind = if of_table { "a table or materialized view" } else { "an index" };
                let message = format!("\"{}\" is not {kind}", name_parts(name)?.join("."));
                return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
            }
        };
        // The named index, and its parts in the partitions so far.
        let (mut named, mut steps) = (BTreeSet::from_iter(only), Vec::new());
        for below in self.context.catalog.partition_tree(&table) {
            interrupt::spend(1 + below.indexes.len())?;
            let mut actions = Vec::new();
            for index in &below.indexes {
                if only.is_none() || named.contains(&index.id) || index.parent.is_some_and(|id| named.contains(&id)) {
                    let mut index = index.clone();
                    self.adapt_keys_to_types(&below, &mut index, name_span(name))?;
                    named.insert(index.id);
                    actions.push(AlterAction::Reindex(index));
                }
            }
            steps.push((below, actions));
        }
        Ok(match table.partitioning {
            Some(_) => Ddl::Partition(Box::new(PartitionDdl::Alter { steps, only: false })),
            None => Ddl::AlterTable { table, actions: steps.into_iter().flat_map(|(_, actions)| actions).collect() },
        })
    }

    /// Turns a REINDEX into one with CONCURRENTLY. No other session writes a temporary table, so that one stays as it is.
    pub(in crate::binder::ddl) fn make_reindex_concurrent(&mut self, reindex: Ddl, of_table: bool) -> Result<Ddl> {
        let steps = match reindex {
            Ddl::AlterTable { table, actions } if !self.context.catalog.is_temporary(table.schema) => {
                vec![(table, actions)]
            }
            Ddl::Partition(change) => match *change {
                PartitionDdl::Alter { steps, .. }
                    if steps.iter().all(|(it, _)| !self.context.catalog.is_temporary(it.schema)) =>
                {
                    steps
                }
                other => return Ok(Ddl::Partition(Box::new(other))),
            },
            other => return Ok(other),
        };
        let mut indexes = Vec::new();
        for (table, actions) in steps {
            for action in actions {
                let AlterAction::Reindex(index) = action else { continue };
                let message = format!("index \"{}\" cannot be rebuilt concurrently", index.name);
                match (index.can_rebuild_concurrently(), of_table) {
                    (true, _) if index.ready || !of_table => indexes.push((table.clone(), index)),
                    (_, true) => self.notices.push((SqlState::FEATURE_NOT_SUPPORTED, format!("{message}, skipping"))),
                    (_, false) => return Err(Error::unsupported(message, "Leave CONCURRENTLY out.")),
                }
            }
        }
        Ok(Ddl::ReindexConcurrently(indexes))
    }
}
