//! CREATE INDEX.

use super::keys::unsupported_clause_error;
use crate::binder::Binder;
use crate::binder::ddl::table::key::{KeyKind, index_column_names};
use crate::binder::scope::name_span;
use crate::catalog::access::acl::Rights;
use crate::catalog::{IndexMethod, Relation};
use crate::plan::Ddl;
use crate::plan::changes::ddl::NewIndex;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(in crate::binder::ddl) fn create_index(&mut self, create: &ast::CreateIndex) -> Result<Ddl> {
        self.tag = "CREATE INDEX";
        let ast::CreateIndex {
            name,
            table_name,
            using,
            columns,
            unique,
            concurrently,
            r#async,
            if_not_exists,
            include,
            nulls_distinct,
            with,
            predicate,
            index_options,
            alter_options,
        } = create;
        let span = name_span(table_name);
        let using = using.as_ref().map_or_else(|| "btree".to_owned(), |method| method.to_string().to_lowercase());
        let method = self.method_named(using.trim_matches('"'), span)?;
        let foreign = [
            (*r#async, "ASYNC"),
            (!index_options.is_empty(), "an option after the columns"),
            (!alter_options.is_empty(), "ALGORITHM or LOCK"),
        ];
        self.refuse_non_postgres_clauses("CREATE INDEX", &foreign, span)?;
        let options = self.parse_index_options(with).and_then(|written| self.index_options(method, &written))?;
        let table = self.table_or_view(table_name)?;
        if table.non_materialized_view().is_some() {
            return self.fail(
                SqlState::WRONG_OBJECT_TYPE,
                format!("cannot create index on relation \"{}\"", table.name),
                span,
            );
        }
        self.require_relation_ddl(&Relation::Table(table.clone()), false);
        self.require_schema_rights(table.schema, Rights::CREATE);
        let name = match name {
            None => None,
            Some(name) => {
                let bare = self.bare_name(name)?;
                if let Some(known) = self.context.catalog.relation_in(table.schema, &bare) {
                    if let Relation::Index(owner, id) = &known
                        && let Some(index) = owner.index(*id).filter(|index| *if_not_exists && !index.ready)
                    {
                        self.require_relation_ddl(&known, false);
                        let message = format!("index \"{bare}\" exists but is not valid, finishing its build");
                        self.notices.push((SqlState::DUPLICATE_TABLE, message));
                        return Ok(Ddl::CreateIndex {
                            table: owner.clone(),
                            index: index.clone(),
                            concurrently: *concurrently,
                        });
                    }
                    let message = format!("relation \"{bare}\" already exists");
                    if *if_not_exists {
                        return Ok(self.skip_with_notice(SqlState::DUPLICATE_TABLE, message));
                    }
                    return self.fail(SqlState::DUPLICATE_TABLE, message, name_span(name));
                }
                Some(bare)
            }
        };
        let nulls_equal = *nulls_distinct == Some(false);
        let mut index = NewIndex { unique: *unique, ready: true, nulls_equal, method, options, ..NewIndex::default() };
        index.predicate = predicate.as_ref().map(|tree| self.index_predicate(&table, tree)).transpose()?;
        index.include = self.resolve_include_columns(&table, include, KeyKind::Index)?;
        for key in columns {
            self.add_index_key(&table, &mut index, key)?;
        }
        check_method_capabilities(&index)?;
        crate::binder::ddl::table::generated::refuse_virtual_columns(&table, "indexes", &index.used_columns())?;
        self.adapt_keys_to_types(&table, &mut index, span)?;
        index.name = name.unwrap_or_else(|| {
            let names = index_column_names(&table, &index);
            self.choose_name(table.schema, &table.name, Some(&names), "idx", &[])
        });
        Ok(Ddl::CreateIndex { table, index, concurrently: *concurrently })
    }

    pub(in crate::binder::ddl) fn method_named(&self, name: &str, span: Span) -> Result<IndexMethod> {
        let error = Error::new(SqlState::UNDEFINED_OBJECT, format!("access method \"{name}\" does not exist"));
        let found = IndexMethod::ALL.into_iter().find(|method| method.name() == name);
        match found.and_then(IndexMethod::extension).filter(|extension| !self.has_extension(extension)) {
            Some(missing) => {
                Err(self.locate_error(error.with_hint(format!("It comes with CREATE EXTENSION {missing}.")), span))
            }
            None => found.ok_or_else(|| self.locate_error(error, span)),
        }
    }
}

/// Refuses an index that PostgreSQL could not restore from a dump, though it would work here.
pub(in crate::binder::ddl) fn check_method_capabilities(index: &NewIndex) -> Result<()> {
    use IndexMethod::{Gist, Hash, Hnsw, Ivfflat, Spgist};
    let clauses = [
        (index.unique, "unique indexes"),
        (!index.include.is_empty() && !matches!(index.method, Gist | Spgist), "included columns"),
        (index.columns.len() > 1 && matches!(index.method, Hash | Spgist | Hnsw | Ivfflat), "multicolumn indexes"),
    ];
    match clauses.into_iter().find(|(is_used, _)| *is_used && index.method != IndexMethod::Btree) {
        Some((_, clause)) => Err(unsupported_clause_error(index.method, clause)),
        None => Ok(()),
    }
}
