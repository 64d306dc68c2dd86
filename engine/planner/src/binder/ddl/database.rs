//! CREATE DATABASE and ALTER DATABASE.

use crate::binder::Binder;
use crate::binder::access::role_spec;
use crate::binder::expr::collation::database_locale;
use crate::binder::scope::ident;
use crate::catalog::access::acl::ObjectClass;
use crate::catalog::{DEFAULT_TEMPLATE, Database};
use crate::parser::{AccessStatement, CommentTarget, DdlStatement, GrantTarget, ObjectChange, StatementKind};
use crate::plan::changes::ddl::NewDatabase;
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, TypeContext, Value};
use sqlparser::ast;
use std::sync::Arc;

/// The names of the empty database that a new one starts from, unless a database has that name.
const EMPTY_TEMPLATE_NAMES: [&str; 2] = ["template0", DEFAULT_TEMPLATE];

/// Whether a statement changes the definition, rights, settings or comment of `template1`, which must be stored for that.
pub fn changes_default_template(kind: &StatementKind) -> bool {
    let StatementKind::Definition(definition) = kind else { return false };
    match &**definition {
        DdlStatement::AlterDatabase { name, .. }
        | DdlStatement::DatabaseOptions { name, .. }
        | DdlStatement::Comment { object: CommentTarget::Database(name), .. } => ident(name) == DEFAULT_TEMPLATE,
        DdlStatement::Access(AccessStatement::Settings { database: Some(name), .. }) => name == DEFAULT_TEMPLATE,
        DdlStatement::Rights(_, GrantTarget::Databases(names)) => names.iter().any(|name| name == DEFAULT_TEMPLATE),
        _ => false,
    }
}

impl Binder<'_> {
    pub(super) fn create_database(
        &mut self,
        name: &ast::Ident,
        if_not_exists: bool,
        options: &[(String, Option<String>)],
    ) -> Result<Ddl> {
        self.tag = "CREATE DATABASE";
        self.require_privilege(RequiredPrivilege::CreateDatabases("permission denied to create database"));
        let catalog = self.context.catalog;
        let mut template = catalog.database_named(DEFAULT_TEMPLATE).filter(|it| it.is_template).cloned();
        let (mut owner, mut is_template) = (None, false);
        for (option, value) in options {
            match value {
                Some(value) if option == "owner" => {
                    owner = Some(role_spec(&ast::Ident::with_quote('"', value.as_str())))
                }
                Some(value) if option == "template" => {
                    template = self.context.catalog.database_named(value).cloned();
                    if template.is_none() && !EMPTY_TEMPLATE_NAMES.contains(&value.as_str()) {
                        let message = format!("template database \"{value}\" does not exist");
                        return self.fail(SqlState::INVALID_CATALOG_NAME, message, name.span);
                    }
                }
                value if option == "is_template" => is_template = parse_boolean_option(value.as_deref())?,
                value => self.check_database_option(name, option, value.as_deref())?,
            }
        }
        let bare = ident(name);
        if self.context.catalog.database_named(&bare).is_some() {
            let message = format!("database \"{bare}\" already exists");
            if if_not_exists {
                return Ok(self.skip_with_notice(SqlState::DUPLICATE_DATABASE, message));
            }
            return self.fail(SqlState::DUPLICATE_DATABASE, message, name.span);
        }
        // Without a copy, the statement can run in a block and choose a locale.
        let template = template.filter(|it| !catalog.is_blank_template(it));
        let locale = database_locale(options)?;
        Ok(Ddl::CreateDatabase(Box::new(NewDatabase { name: bare, owner, locale, is_template, template })))
    }

    /// An option of CREATE DATABASE must ask for what a database is anyway, or for a locale.
    fn check_database_option(&self, name: &ast::Ident, option: &str, value: Option<&str>) -> Result<()> {
        let Some(value) = value else { return Ok(()) };
        let lower = value.to_lowercase();
        let (fits, hint) = match option {
            "encoding" => (["utf8", "utf-8", "unicode", "6"].contains(&lower.as_str()), "Use UTF8."),
            "tablespace" => (value == "pg_default", "There is one place for data."),
            "strategy" | "locale" | "lc_collate" | "lc_ctype" | "icu_locale" | "builtin_locale" => (true, ""),
            "locale_provider" => (["libc", "icu", "builtin"].contains(&lower.as_str()), "Use libc, icu or builtin."),
            "allow_connections" => (["true", "on", "1"].contains(&lower.as_str()), "Leave it out."),
            "connection_limit" => (value == "-1", "Leave it out."),
            _ => (false, "Leave it out."),
        };
        let keyword = option.replace("connection_limit", "connection limit").to_uppercase();
        self.refuse_if(!fits, &format!("{keyword} {value} of a database"), hint, name.span)
    }

    /// The database that an ALTER names, which the role must own.
    fn database_to_alter(&mut self, name: &ast::Ident) -> Result<Arc<Database>> {
        self.tag = "ALTER DATABASE";
        let wanted = ident(name);
        let Some(database) = self.context.catalog.database_named(&wanted).cloned() else {
            return self.fail(
                SqlState::INVALID_CATALOG_NAME,
                format!("database \"{wanted}\" does not exist"),
                name.span,
            );
        };
        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Database, database.id.0));
        Ok(database)
    }

    pub(super) fn alter_database_options(
        &mut self,
        name: &ast::Ident,
        options: &[(String, Option<String>)],
    ) -> Result<Ddl> {
        let (database, mut is_template) = (self.database_to_alter(name)?, None);
        for (option, value) in options {
            match option.as_str() {
                "is_template" => is_template = Some(parse_boolean_option(value.as_deref())?),
                "allow_connections" | "connection_limit" => {
                    self.check_database_option(name, option, value.as_deref())?
                }
                _ => {
                    return self.fail(SqlState::SYNTAX_ERROR, format!("option \"{option}\" not recognized"), name.span);
                }
            }
        }
        Ok(is_template.map_or(Ddl::Nothing, |is_template| Ddl::SetTemplate { database, is_template }))
    }

    pub(super) fn alter_database(&mut self, name: &ast::Ident, change: &ObjectChange) -> Result<Ddl> {
        let database = self.database_to_alter(name)?;
        match change {
            ObjectChange::Owner(owner) => {
                self.require_privilege(RequiredPrivilege::CreateDatabases(
                    "permission denied to change owner of database",
                ));
                Ok(self.set_owner(ObjectClass::Database, database.id.0, owner))
            }
            ObjectChange::Rename(_) if database.id == self.context.path.database => {
                Err(Error::unsupported("current database cannot be renamed", "Connect to another one."))
            }
            ObjectChange::Rename(new) => {
                let new_name = ident(new);
                self.require_privilege(RequiredPrivilege::CreateDatabases("permission denied to rename database"));
                if self.context.catalog.database_named(&new_name).is_some() {
                    let message = format!("database \"{new_name}\" already exists");
                    return self.fail(SqlState::DUPLICATE_DATABASE, message, new.span);
                }
                Ok(Ddl::Rename { id: database.id.0, name: new_name })
            }
            ObjectChange::SetSchema(new) => {
                self.fail(SqlState::SYNTAX_ERROR, "a database has no schema".into(), new.span)
            }
        }
    }
}

/// The value of IS_TEMPLATE; DEFAULT is false.
fn parse_boolean_option(value: Option<&str>) -> Result<bool> {
    let parsed = value.map(|value| Value::parse(value, &Type::Bool, &TypeContext::default())).transpose();
    let parsed = parsed.map_err(|_| Error::new(SqlState::SYNTAX_ERROR, "is_template requires a Boolean value"))?;
    Ok(parsed.is_some_and(|value| value.is_true()))
}
