//! CREATE INDEX.

use super::Binder;
use super::key::{KeyKind, index_column_names};
use super::scope::name_span;
use crate::catalog::Relation;
use crate::catalog::acl::Rights;
use crate::plan::Ddl;
use crate::plan::ddl::NewIndex;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};

impl Binder<'_> {
    pub(super) fn create_index(&mut self, create: &ast::CreateIndex) -> Result<Ddl> {
        self.tag = "CREATE INDEX";
        let ast::CreateIndex {
            name,
            table_name,
            using,
            columns,
            unique,
            concurrently: _, // an index is built without locking rows out in any case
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
        let hint = "Indexes are ordered, over plain columns, with all rows in them.";
        let method = using.as_ref().filter(|method| **method != ast::IndexType::BTree);
        let method = method.map(|method| format!("USING {}", method.to_string().to_lowercase()));
        self.refuse(method.is_some(), method.as_deref().unwrap_or_default(), hint, span)?;
        self.refuse(predicate.is_some(), "a partial index", hint, span)?;
        self.refuse(!include.is_empty(), "INCLUDE", "Add the columns to the key.", span)?;
        let foreign = [
            (*r#async, "ASYNC"),
            (!index_options.is_empty(), "an option after the columns"),
            (!alter_options.is_empty(), "ALGORITHM or LOCK"),
        ];
        self.refuse_foreign("CREATE INDEX", &foreign, span)?;
        with.iter().try_for_each(|option| self.index_option(option))?;
        let table = self.table_or_view(table_name)?;
        if table.plain_view().is_some() {
            return self.fail(
                SqlState::WRONG_OBJECT_TYPE,
                format!("cannot create index on relation \"{}\"", table.name),
                span,
            );
        }
        self.need_relation(&Relation::Table(table.clone()), false);
        self.need_on_schema(table.schema, Rights::CREATE);
        let name = match name {
            None => None,
            Some(name) => {
                let bare = self.bare_name(name)?;
                if self.context.catalog.relation_in(table.schema, &bare).is_some() {
                    let message = format!("relation \"{bare}\" already exists");
                    if *if_not_exists {
                        return Ok(self.skip(SqlState::DUPLICATE_TABLE, message));
                    }
                    return self.fail(SqlState::DUPLICATE_TABLE, message, name_span(name));
                }
                Some(bare)
            }
        };
        let columns = self.key_columns(&table, columns, KeyKind::Index)?;
        let name = name.unwrap_or_else(|| {
            let names = index_column_names(&table, &columns);
            self.choose_name(table.schema, &table.name, Some(&names), "idx", &[])
        });
        let nulls_equal = *nulls_distinct == Some(false);
        let index = NewIndex { name, columns, unique: *unique, constraint: false, nulls_equal };
        Ok(Ddl::CreateIndex { table, index })
    }

    /// `fillfactor = 70`: a storage hint.
    fn index_option(&self, option: &ast::Expr) -> Result<()> {
        let name = match option {
            ast::Expr::BinaryOp { left, op: ast::BinaryOperator::Eq, right: _ } => left,
            name => name,
        };
        match name {
            ast::Expr::Identifier(name) => self.storage_hint(&name.value, name.span),
            other => Err(self.at(Error::new(SqlState::SYNTAX_ERROR, "an index option has a name"), other.span())),
        }
    }
}
