//! CREATE, ALTER and DROP COLLATION.

use crate::binder::Binder;
use crate::binder::expr::collation::{builtin_locale, check_collation_usable};
use crate::binder::scope::{ident, name_span};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{SchemaId, UserCollation};
use crate::parser::{CollationStatement, ObjectChange, ViewOptions};
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::Collation;
use quorate_types::collation::CollationRules;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use std::sync::Arc;

impl Binder<'_> {
    pub(super) fn collation_statement(&mut self, statement: &CollationStatement) -> Result<Ddl> {
        match statement {
            CollationStatement::Create { name, if_not_exists, options, from } => {
                self.tag = "CREATE COLLATION";
                let (schema, name) = self.new_relation_name(name, false)?;
                let new = match (from, options.as_slice()) {
                    (Some(from), _) => self.copied_collation(from)?,
                    (None, [(option, Some(from))]) if option == "from" => {
                        self.copied_collation(&ast::ObjectName::from(vec![ast::Ident::with_quote('"', from)]))?
                    }
                    (None, _) => collation_from_options(options)?,
                };
                check_collation_usable(new.collation())?;
                match self.check_collation_name_free(schema, &name) {
                    Err(taken) if *if_not_exists => {
                        Ok(self.skip_with_notice(SqlState::DUPLICATE_OBJECT, taken.message().to_owned()))
                    }
                    free => free.map(|()| Ddl::CreateCollation(UserCollation { id: 0, schema, name, ..new })),
                }
            }
            CollationStatement::Alter { name, change } => {
                self.tag = "ALTER COLLATION";
                let known = self.owned_collation(name)?;
                self.alter_collation(&known, change.as_ref())
            }
            CollationStatement::Drop { names, if_exists, cascade } => {
                self.tag = "DROP COLLATION";
                let mut ids = Vec::new();
                for name in names {
                    match self.user_collation(name) {
                        Ok(known) => ids.push(known.id),
                        Err(error) => match error.sqlstate() {
                            Some(SqlState::UNDEFINED_OBJECT | SqlState::INVALID_SCHEMA_NAME) if *if_exists => {
                                self.skip_with_notice(
                                    SqlState::SUCCESSFUL_COMPLETION,
                                    error.message().replace(" for encoding \"UTF8\"", ""),
                                );
                            }
                            _ => return Err(error),
                        },
                    }
                }
                ids.iter().for_each(|id| self.require_privilege(RequiredPrivilege::DropType(*id)));
                Ok(super::drop::drop_objects_ddl(ids, *cascade))
            }
        }
    }

    fn user_collation(&self, name: &ast::ObjectName) -> Result<Arc<UserCollation>> {
        let collation = self.collation(name)?;
        let Some(known) = self.context.catalog.user_collation(collation.oid()) else {
            let message = format!("collation \"{}\" is part of the database system", collation.name());
            return self.fail(SqlState::INSUFFICIENT_PRIVILEGE, message, name_span(name));
        };
        Ok(known.clone())
    }

    /// The collation of this name, which the current role must own.
    pub(super) fn owned_collation(&self, name: &ast::ObjectName) -> Result<Arc<UserCollation>> {
        self.user_collation(name)
            .inspect(|known| self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Collation, known.id)))
    }

    fn check_collation_name_free(&self, schema: SchemaId, name: &str) -> Result<()> {
        match self.context.catalog.collation_in(schema, name) {
            Some(_) => Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("collation \"{name}\" already exists"))),
            None => Ok(()),
        }
    }

    fn copied_collation(&self, name: &ast::ObjectName) -> Result<UserCollation> {
        let source = self.collation(name)?;
        if let Some(known) = self.context.catalog.user_collation(source.oid()) {
            return Ok(known.as_ref().clone());
        }
        let icu = source.locale().filter(|_| source.name().ends_with("-x-icu")).map(str::to_owned);
        let locale = match source.name() {
            "default" => return Err(invalid_definition_error("collation \"default\" cannot be copied")),
            "ucs_basic" => "C",
            "pg_c_utf8" => "C.UTF-8",
            other => other,
        };
        let libc = icu.is_none().then(|| (locale.to_owned(), locale.to_owned()));
        Ok(UserCollation { icu, libc, rules: source.rules().0, ..UserCollation::default() })
    }

    fn alter_collation(&mut self, known: &UserCollation, change: Option<&ObjectChange>) -> Result<Ddl> {
        match change {
            // Each index records the version of its own keys.
            None => {
                self.notices.push((SqlState::SUCCESSFUL_COMPLETION, "version has not changed".to_owned()));
                Ok(Ddl::Nothing)
            }
            Some(ObjectChange::Owner(owner)) => Ok(self.set_owner(ObjectClass::Collation, known.id, owner)),
            Some(ObjectChange::Rename(new)) => {
                self.require_schema_rights(known.schema, Rights::CREATE);
                self.check_collation_name_free(known.schema, &ident(new))?;
                Ok(Ddl::Rename { id: known.id, name: ident(new) })
            }
            Some(ObjectChange::SetSchema(new)) => {
                let schema = self.destination_schema(new)?;
                if schema == known.schema {
                    return Ok(Ddl::Nothing);
                }
                self.require_schema_rights(schema, Rights::CREATE);
                self.check_collation_name_free(schema, &known.name)?;
                Ok(Ddl::SetSchema { id: known.id, schema })
            }
        }
    }
}

fn invalid_definition_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_OBJECT_DEFINITION, message.into())
}

/// The options of CREATE COLLATION by name, each with its value.
fn named_options<const N: usize>(options: &ViewOptions, names: [&str; N]) -> Result<[Option<String>; N]> {
    let mut values = [const { None }; N];
    for (name, value) in options {
        let problem = match (names.iter().position(|known| known == name), value) {
            (None, _) if name == "version" => {
                return Err(Error::unsupported("VERSION of a collation is not supported", "Leave it out."));
            }
            (None, _) if name == "rules" => {
                return Err(Error::unsupported(
                    "RULES of a collation are not supported",
                    "Use the keywords of a locale.",
                ));
            }
            (None, _) => format!("collation attribute \"{name}\" not recognized"),
            (Some(at), _) if values[at].is_some() => "conflicting or redundant options".to_owned(),
            (Some(_), None) if name != "deterministic" => format!("{name} requires a parameter"),
            (Some(at), value) => {
                values[at] = Some(value.clone().unwrap_or_else(|| "true".to_owned()));
                continue;
            }
        };
        return Err(Error::new(SqlState::SYNTAX_ERROR, problem));
    }
    Ok(values)
}

/// A collation without a name.
fn collation_from_options(options: &ViewOptions) -> Result<UserCollation> {
    let [provider, locale, collate, ctype, deterministic, from] =
        named_options(options, ["provider", "locale", "lc_collate", "lc_ctype", "deterministic", "from"])?;
    if from.is_some() || locale.is_some() && (collate.is_some() || ctype.is_some()) {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
    }
    let is_deterministic = match deterministic.map(|value| value.to_lowercase()).as_deref() {
        None | Some("true" | "on" | "1") => true,
        Some("false" | "off" | "0") => false,
        Some(_) => return Err(Error::new(SqlState::SYNTAX_ERROR, "deterministic requires a Boolean value")),
    };
    let given = |value: Option<String>, name: &str| {
        value
            .or(locale.clone())
            .ok_or_else(|| invalid_definition_error(format!("parameter \"{name}\" must be specified")))
    };
    match provider.map(|value| value.to_lowercase()).as_deref() {
        Some("icu") => {
            let locale = given(None, "locale")?;
            let rules = CollationRules::of_locale(&locale)?.with_determinism(is_deterministic).0;
            Ok(UserCollation { icu: Some(locale), rules, ..UserCollation::default() })
        }
        None | Some("libc") => {
            let (collate, ctype) = (given(collate, "lc_collate")?, given(ctype, "lc_ctype")?);
            if !is_deterministic {
                return Err(Error::unsupported("a collation of libc must be deterministic", "Use provider = icu."));
            }
            let rules = collation_of_libc_locale(&ctype).and(collation_of_libc_locale(&collate))?.rules().0;
            Ok(UserCollation { libc: Some((collate, ctype)), rules, ..UserCollation::default() })
        }
        Some("builtin") => {
            let locale = builtin_locale(&given(None, "locale")?)?;
            if !is_deterministic {
                return Err(Error::unsupported("a builtin collation must be deterministic", "Use provider = icu."));
            }
            Ok(UserCollation { libc: Some((locale.clone(), locale)), ..UserCollation::default() })
        }
        Some(other) => Err(invalid_definition_error(format!("unrecognized collation provider: {other}"))),
    }
}

/// The built-in collation for a locale of the operating system, such as `en_US.UTF-8`.
fn collation_of_libc_locale(locale: &str) -> Result<Collation> {
    let is_locale = |found: &Collation| {
        !found.name().ends_with("-x-icu") && !matches!(locale, "default" | "ucs_basic" | "pg_c_utf8")
    };
    Collation::named(locale).filter(is_locale).ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("could not create locale \"{locale}\""))
            .with_hint("Write it like en_US.UTF-8, or use provider = icu.")
    })
}
