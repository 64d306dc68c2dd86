//! COMMENT ON: finds the object.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_span};
use crate::catalog::access::acl::ObjectClass;
use crate::catalog::{CONSTRAINT_COMMENT_COLUMN, Relation, Table};
use crate::parser::CommentTarget;
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::error::{Result, SqlState};
use sqlparser::ast;

impl Binder<'_> {
    pub(in crate::binder) fn comment(&mut self, object: &CommentTarget, text: Option<&str>) -> Result<Ddl> {
        self.tag = "COMMENT";
        let catalog = self.context.catalog;
        let (object, column) = match object {
            CommentTarget::Relation(kind, name) => {
                let relation = self.relation(name)?;
                self.require_relation_ddl(&relation, false);
                if relation.kind() != *kind {
                    let article = if *kind == "index" { "an" } else { "a" };
                    let message = format!("\"{}\" is not {article} {kind}", relation.name());
                    return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
                }
                (relation.oid(), 0)
            }
            CommentTarget::Column(name) => {
                let mut parts = name.0.clone();
                let (Some(ast::ObjectNamePart::Identifier(column)), false) = (parts.pop(), parts.is_empty()) else {
                    let message = "column name must be qualified".to_string();
                    return self.fail(SqlState::SYNTAX_ERROR, message, name_span(name));
                };
                let table = self.table_or_view(&ast::ObjectName(parts))?;
                self.require_privilege(RequiredPrivilege::Column(table.id.0));
                let place = self.target_column(&table, &ident(&column), column.span)?;
                (table.id.0, table.columns[place].id.0)
            }
            CommentTarget::Constraint(name, table) => {
                let table = self.table_named(table)?;
                self.require_relation_ddl(&Relation::Table(table.clone()), false);
                self.constraint_id(&table, name)?
            }
            CommentTarget::Policy(name, table) => (self.policy_id_for_comment(name, table)?, 0),
            CommentTarget::Type(name, is_domain) => {
                let known = self.user_type(name, *is_domain)?;
                self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Type, known.id));
                (known.id, 0)
            }
            CommentTarget::DomainConstraint(name, domain) => {
                let domain = self.user_type(domain, true)?;
                self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Type, domain.id));
                (domain.checks[super::domain::constraint_position(&domain, name)?].id, 0)
            }
            CommentTarget::Collation(name) => (self.owned_collation(name)?.id, 0),
            CommentTarget::Statistics(name) => (self.owned_statistics(name)?.id, 0),
            CommentTarget::Publication(name) => (self.owned_publication(name)?.id, 0),
            CommentTarget::Routine(name) => (self.owned_routine(name)?.id, 0),
            CommentTarget::Trigger(name, table) => {
                let (table, at) = self.owned_trigger(name, table)?;
                (table.triggers[at].id, 0)
            }
            CommentTarget::Schema(name) => {
                let wanted = ident(name);
                match catalog.schema_named(self.context.path.database, &wanted) {
                    Some(schema) => {
                        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Schema, schema.0));
                        (schema.0, 0)
                    }
                    None => {
                        let message = format!("schema \"{wanted}\" does not exist");
                        return self.fail(SqlState::INVALID_SCHEMA_NAME, message, name.span);
                    }
                }
            }
            CommentTarget::Database(name) => {
                let wanted = ident(name);
                match catalog.database_named(&wanted) {
                    Some(database) => {
                        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Database, database.id.0));
                        (database.id.0, 0)
                    }
                    None => {
                        let message = format!("database \"{wanted}\" does not exist");
                        return self.fail(SqlState::INVALID_CATALOG_NAME, message, name.span);
                    }
                }
            }
            CommentTarget::Extension(name) => return self.comment_on_extension(name, text),
            CommentTarget::Role(name) => {
                let wanted = ident(name);
                let Some(role) = catalog.role_named(&wanted) else {
                    return self.fail(
                        SqlState::UNDEFINED_OBJECT,
                        format!("role \"{wanted}\" does not exist"),
                        name.span,
                    );
                };
                self.require_privilege(RequiredPrivilege::Comment(role.id));
                (role.id.0, 0)
            }
        };
        Ok(Ddl::Comment { object, column, text: text.map(str::to_owned) })
    }

    fn constraint_id(&self, table: &Table, name: &ast::Ident) -> Result<(u32, u32)> {
        let wanted = ident(name);
        let index = table.all_indexes().find(|index| index.constraint && index.name == wanted);
        let index = index.map(|index| (index.oid(), CONSTRAINT_COMMENT_COLUMN));
        let check = || table.checks.iter().find(|check| check.name == wanted).map(|check| (check.id, 0));
        let key = || table.foreign_keys.iter().find(|key| key.name == wanted).map(|key| (key.id, 0));
        match index.or_else(check).or_else(key) {
            Some(found) => Ok(found),
            None if table.not_null_named(&wanted).is_some() => {
                let message = "a comment on a NOT NULL constraint is not supported";
                Err(self.locate_error(
                    quorate_types::error::Error::unsupported(message, "Comment on the column."),
                    name.span,
                ))
            }
            None => {
                let message = format!("constraint \"{wanted}\" for table \"{}\" does not exist", table.name);
                self.fail(SqlState::UNDEFINED_OBJECT, message, name.span)
            }
        }
    }
}
