//! REINDEX SCHEMA, DATABASE and SYSTEM. The indexes are built one after the other and beside writers, as by REINDEX CONCURRENTLY,
//! so that no transaction spans the whole database.

use crate::binder::Binder;
use crate::catalog::SchemaId;
use crate::catalog::access::acl::ObjectClass;
use crate::parser::ReindexScope;
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use sqlparser::tokenizer::Span;

pub(super) const NO_SYSTEM_INDEXES_NOTICE: &str = "no index is rebuilt: system tables have none";

impl Binder<'_> {
    pub(in crate::binder::ddl) fn reindex_all(&mut self, scope: &ReindexScope) -> Result<Ddl> {
        self.tag = "REINDEX";
        let schema = match scope {
            ReindexScope::Schema(name) => Some(self.schema_to_reindex(name)?),
            ReindexScope::Database(name) | ReindexScope::System(name) => {
                self.check_database_to_reindex(name.as_deref()).map(|()| None)?
            }
        };
        if let ReindexScope::System(_) = scope {
            self.emit_no_op_notice(NO_SYSTEM_INDEXES_NOTICE);
            return Ok(Ddl::Nothing);
        }
        let (catalog, mut indexes) = (self.context.catalog, Vec::new());
        let tables = catalog.tables_of(self.context.path.database).filter(|table| {
            let has_lasting_rows = table.partitioning.is_none() && !catalog.is_temporary(table.schema);
            has_lasting_rows && schema.is_none_or(|schema| table.schema == schema)
        });
        for table in tables {
            interrupt::spend(1 + table.indexes.len())?;
            for index in &table.indexes {
                if !index.ready || !index.can_rebuild_concurrently() {
                    let message = format!("index \"{}\" is rebuilt only by REINDEX INDEX or TABLE", index.name);
                    self.skip_with_notice(SqlState::FEATURE_NOT_SUPPORTED, message);
                    continue;
                }
                let mut index = index.clone();
                self.adapt_keys_to_types(table, &mut index, Span::empty())?;
                indexes.push((table.clone(), index));
            }
        }
        Ok(Ddl::ReindexConcurrently(indexes))
    }

    fn schema_to_reindex(&self, name: &str) -> Result<SchemaId> {
        let missing = || Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist"));
        let schema = self.context.catalog.schema_named(self.context.path.database, name).ok_or_else(missing)?;
        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Schema, schema.0));
        Ok(schema)
    }

    fn check_database_to_reindex(&self, name: Option<&str>) -> Result<()> {
        let current = self.context.path.database;
        if name.is_some_and(|name| self.context.catalog.database_named(name).is_none_or(|it| it.id != current)) {
            return Err(Error::unsupported("can only reindex the currently open database", "Connect to it."));
        }
        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Database, current.0));
        Ok(())
    }
}
