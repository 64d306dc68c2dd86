//! Statements about extensions, and the names that extensions bring.
//!
//! A bare name is found if the database has the extension, whether or not its schema is on the search path. So stored
//! SQL needs no name references for these names. A new text needs USAGE on that schema, however it spells them.
//!
//! Comparisons, subscripts and built-in functions on a `citext` need no USAGE.
//!
//! Only a superuser can create a function with the signature of an extension's in that schema, by CREATE OR REPLACE.
//! The new function only hides the built-in one: stored SQL keeps calling the original. It survives DROP EXTENSION, and
//! cannot be loaded from a dump.

use crate::binder::Binder;
use crate::binder::expr::functions;
use crate::binder::scope::{ident, name_parts, name_span};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::extension::{duplicates_extension_function, extension_overloading, regexp_flags_position};
use crate::catalog::routine::Routine;
use crate::catalog::{Extension, SchemaId, system};
use crate::parser::ExtensionStatement;
use crate::plan::{Ddl, Expr, Operator, RequiredPrivilege};
use quorate_function::extension::{self, AVAILABLE_EXTENSIONS, AvailableExtension};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::citext::CITEXT;
use quorate_types::named::base::{EXTENSION_BASE_TYPES, find_extension_type};
use quorate_types::{CastKind, Type};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

/// The extension that every database has.
const PREINSTALLED_EXTENSION: &str = "plpgsql";

impl Binder<'_> {
    pub(super) fn extension_statement(&mut self, statement: &ExtensionStatement) -> Result<Ddl> {
        match statement {
            ExtensionStatement::Create { name, if_not_exists, schema, version } => {
                self.tag = "CREATE EXTENSION";
                let available = self.find_available_extension(name, version.as_deref())?;
                if !self.has_extension(available.name) {
                    return self.create_extension(available, schema.as_deref(), name.span);
                }
                let message = format!("extension \"{}\" already exists", available.name);
                if *if_not_exists {
                    return Ok(self.skip_with_notice(SqlState::DUPLICATE_OBJECT, message));
                }
                self.fail(SqlState::DUPLICATE_OBJECT, message, name.span)
            }
            ExtensionStatement::Update { name, version } => {
                self.tag = "ALTER EXTENSION";
                self.installed_extension_id(name)?;
                let AvailableExtension { name, version, comment: _ } =
                    self.find_available_extension(name, version.as_deref())?;
                let message = format!("version \"{version}\" of extension \"{name}\" is already installed");
                self.notices.push((SqlState::SUCCESSFUL_COMPLETION, message));
                Ok(Ddl::Nothing)
            }
            ExtensionStatement::Drop { names, if_exists, cascade } => {
                self.tag = "DROP EXTENSION";
                let database = self.context.path.database;
                let ids = self.resolve_names_to_drop(names, *if_exists, "extension", |binder, name| {
                    let bare = binder.bare_name(name)?;
                    if bare == PREINSTALLED_EXTENSION {
                        let message = "cannot drop extension plpgsql because it is required by the database system";
                        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
                    }
                    let found = binder.context.catalog.extension(database, &bare);
                    Ok(found
                        .inspect(|_| {
                            binder.require_privilege(RequiredPrivilege::Owner(ObjectClass::Database, database.0))
                        })
                        .map(|it| it.id))
                })?;
                Ok(super::drop::drop_objects_ddl(ids, *cascade))
            }
        }
    }

    fn find_available_extension(
        &self,
        name: &ast::Ident,
        version: Option<&str>,
    ) -> Result<&'static AvailableExtension> {
        let wanted = ident(name);
        let Some(available) = extension::extension_by_name(&wanted) else {
            let names: Vec<&str> = AVAILABLE_EXTENSIONS.iter().map(|known| known.name).collect();
            let hint = format!("These extensions are built in: {}.", names.join(", "));
            return Err(self.locate_error(
                Error::unsupported(format!("extension \"{wanted}\" is not supported"), hint),
                name.span,
            ));
        };
        match version {
            Some(version) if version != available.version && wanted != PREINSTALLED_EXTENSION => {
                let message = format!("extension \"{wanted}\" has no installation script for version \"{version}\"");
                let error = Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
                Err(error.with_hint(format!("Its version is {}.", available.version)))
            }
            _ => Ok(available),
        }
    }

    fn create_extension(&mut self, available: &AvailableExtension, schema: Option<&str>, span: Span) -> Result<Ddl> {
        let (catalog, database) = (self.context.catalog, self.context.path.database);
        let found =
            schema.map_or_else(|| catalog.current_schema(self.context.path), |it| catalog.schema_named(database, it));
        let Some(schema) = found.filter(|found| !catalog.is_temporary(*found)) else {
            let missing = schema.map(|name| format!("schema \"{name}\" does not exist"));
            let message = missing.unwrap_or_else(|| "no schema has been selected to create in".to_owned());
            return self.fail(SqlState::INVALID_SCHEMA_NAME, message, span);
        };
        self.require_create_in_database();
        self.require_schema_rights(
            schema,
            if schema == system::PG_CATALOG_ID { Rights::USAGE } else { Rights::CREATE },
        );
        let own = EXTENSION_BASE_TYPES.iter().filter(|(extension, _)| *extension == available.name);
        if let Some(name) =
            own.map(|(_, base)| base.ty().internal_name()).find(|name| catalog.type_in(schema, name).is_some())
        {
            return self.fail(SqlState::DUPLICATE_OBJECT, format!("type \"{name}\" already exists"), span);
        }
        if let Some(routine) = catalog
            .routines(database)
            .find(|it| it.schema == schema && duplicates_extension_function(available.name, it))
        {
            return Err(duplicate_function_error(routine));
        }
        Ok(Ddl::CreateExtension(Extension { id: 0, database, schema, name: available.name.to_owned() }))
    }

    pub(super) fn has_extension(&self, name: &str) -> bool {
        name == PREINSTALLED_EXTENSION || self.context.catalog.extension(self.context.path.database, name).is_some()
    }

    /// The id of an extension of the database; `None` for the one that has no descriptor.
    fn installed_extension_id(&self, name: &ast::Ident) -> Result<Option<u32>> {
        let wanted = ident(name);
        if !self.has_extension(&wanted) {
            return self.fail(SqlState::UNDEFINED_OBJECT, format!("extension \"{wanted}\" does not exist"), name.span);
        }
        Ok(self.context.catalog.extension(self.context.path.database, &wanted).map(|known| known.id))
    }

    /// COMMENT ON EXTENSION. Dumps repeat the comment that it comes with.
    pub(super) fn comment_on_extension(&self, name: &ast::Ident, text: Option<&str>) -> Result<Ddl> {
        let Some(object) = self.installed_extension_id(name)? else {
            let is_changed = text != Some(self.find_available_extension(name, None)?.comment);
            return self
                .refuse_if(is_changed, "another comment on plpgsql", "Leave it out.", name.span)
                .map(|()| Ddl::Nothing);
        };
        self.require_create_in_database();
        Ok(Ddl::Comment { object, column: 0, text: text.map(str::to_owned) })
    }

    /// The name under which a function of an installed extension is declared.
    pub(in crate::binder) fn extension_function(&self, schema: Option<&str>, name: &str) -> Option<&'static str> {
        if functions::scalar_signatures(name).is_some() && schema.is_none_or(|schema| schema == system::PG_CATALOG) {
            return None;
        }
        let (available, declared) = extension::extension_of_function(name)?;
        let (catalog, database) = (self.context.catalog, self.context.path.database);
        let own = catalog.extension(database, available.name)?.schema;
        // Stored SQL may name a schema that has been renamed since.
        schema
            .filter(|_| !self.is_binding_stored_sql())
            .and_then(|schema| catalog.schema_named(database, schema))
            .is_none_or(|named| named == own)
            .then_some(declared)
    }

    /// Like [`Binder::extension_function`], for a call that is being bound. A schema before the name must exist and be usable.
    pub(in crate::binder) fn resolve_extension_call(
        &self,
        schema: Option<&str>,
        name: &str,
        span: Span,
    ) -> Result<Option<&'static str>> {
        if let Some(schema) =
            schema.filter(|_| !self.is_binding_stored_sql() && extension::extension_of_function(name).is_some())
        {
            let Some(id) = self.context.catalog.schema_on_path(self.context.path, schema) else {
                return self.fail(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{schema}\" does not exist"), span);
            };
            self.require_schema_rights(id, Rights::USAGE);
        }
        Ok(self.extension_function(schema, name))
    }

    /// Whether a qualified name is a built-in one that an extension overloads, as dumps write them.
    pub(in crate::binder) fn has_extension_overload(&self, schema: &str, name: &str) -> bool {
        let (catalog, database) = (self.context.catalog, self.context.path.database);
        let is_there =
            |own: SchemaId| self.is_binding_stored_sql() || catalog.schema_named(database, schema) == Some(own);
        let found = extension_overloading(name)
            .filter(|it| catalog.extension(database, it).is_some_and(|known| is_there(known.schema)));
        self.require_extension_use(found);
        found.is_some()
    }

    /// Records that a new text names something of an extension. The author of a stored text has had the right.
    pub(in crate::binder) fn require_extension_use(&self, name: Option<&str>) {
        let (catalog, database) = (self.context.catalog, self.context.path.database);
        if let Some(known) =
            name.filter(|_| !self.is_binding_stored_sql()).and_then(|name| catalog.extension(database, name))
        {
            self.require_schema_rights(known.schema, Rights::USAGE);
        }
    }

    /// Whether the function that is declared under a name may be called; records the right if it is an extension's. An overload of a
    /// built-in function needs none, since the same call would work without the extension.
    pub(in crate::binder) fn allows_function_call(&self, declared: &str) -> bool {
        let Some((name, bare)) =
            declared.split_once('.').filter(|(name, _)| extension::extension_by_name(name).is_some())
        else {
            return true;
        };
        self.require_extension_use(functions::scalar_signatures(bare).is_none().then_some(name));
        self.is_binding_stored_sql() || self.has_extension(name)
    }

    /// The call of a function that an installed extension has in PostgreSQL, and that has no declaration here.
    pub(in crate::binder) fn bind_undeclared_extension_call(
        &mut self,
        name: &str,
        args: &[Expr],
        span: Span,
    ) -> Result<Option<Expr>> {
        match (name.rsplit('.').next().unwrap_or(name), args) {
            ("set_limit", [limit]) if self.has_extension("pg_trgm") => {
                self.require_extension_use(Some("pg_trgm"));
                let limit = self.coerce(limit.clone(), &Type::Float4, CastKind::Implicit, span)?;
                let limit = self.coerce(limit, &Type::Text, CastKind::Explicit, span)?;
                let setting = Expr::literal("pg_trgm.similarity_threshold".into(), Type::Text);
                let set = self.call("set_config", vec![setting, limit, Expr::bool(false)], span)?;
                self.coerce(set, &Type::Float4, CastKind::Explicit, span).map(Some)
            }
            (bare, _) if is_cipher(bare) && self.has_extension("pgcrypto") => {
                let hint = "Encrypt in the application.";
                Err(self.locate_error(Error::unsupported(format!("function {bare} is not supported"), hint), span))
            }
            _ => Ok(None),
        }
    }

    /// Whether a function is built in, or belongs to an installed extension.
    pub(in crate::binder) fn has_function(&self, declared: &str) -> bool {
        declared.split_once('.').is_none_or(|(extension, _)| self.has_extension(extension))
    }

    /// The type of this name from an extension whose schema is not on the search path.
    pub(in crate::binder) fn extension_type(&self, name: &str) -> Option<Type> {
        find_extension_type(name).filter(|(extension, _)| self.has_extension(extension)).map(|(_, ty)| ty)
    }

    /// The arguments of a call. A regular expression function in the schema of `citext` searches only that type.
    pub(in crate::binder) fn cast_args_for_citext_schema(
        &mut self,
        name: &ast::ObjectName,
        mut args: Vec<Expr>,
    ) -> Result<Vec<Expr>> {
        if name.0.len() < 2 || args.is_empty() {
            return Ok(args);
        }
        let (parts, span) = (name_parts(name)?, name_span(name));
        let [.., schema, bare] = parts.as_slice() else { return Ok(args) };
        if schema == system::PG_CATALOG
            || regexp_flags_position(bare).is_none()
            || !self.has_extension_overload(schema, bare)
        {
            return Ok(args);
        }
        if self.is_new_text() {
            // Nodes of cluster version 4 find it under this schema only in FROM.
            self.note_needs_version_5();
            args[0] = self.coerce_untyped_to_citext(args[0].clone(), &CITEXT.ty(), span)?;
            if !args[0].ty().is_citext() {
                let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
                return Err(self.no_function_error(&parts.join("."), &types, span));
            }
        }
        Ok(args)
    }

    /// The function to call for `name`, which ignores case if it searches a `citext`.
    pub(in crate::binder) fn case_insensitive_variant<'n>(
        &mut self,
        name: &'n str,
        args: &mut Vec<Expr>,
        span: Span,
    ) -> Result<&'n str> {
        if !args.first().is_some_and(|first| first.ty().is_citext()) {
            return Ok(name);
        }
        let Some(place) = regexp_flags_position(name) else {
            return Ok(extension::extension_of_function(name)
                .filter(|(it, _)| it.name == "citext")
                .map_or(name, |(_, own)| own));
        };
        let is_own = |arg: &Expr| arg.ty().is_citext() || *arg.ty() == Type::Unknown;
        if self.is_noting_extension_members()
            && args.get(1).is_some_and(is_own)
            && args[2..].iter().all(|it| !it.ty().is_number())
        {
            let (declared, given) = (format!("citext.{name}"), Vec::from_iter(args.iter().map(|it| it.ty().clone())));
            self.note_extension_call(&declared, span);
            self.note_extension_call_casts(&declared, &given, &[], span);
        }
        let flag = Expr::literal("i".into(), Type::Text);
        match args.pop() {
            Some(flags) if args.len() == place && flags.ty().is_string() => {
                args.push(self.binary(Operator::Concat, flag, flags, span)?);
            }
            last => {
                args.extend(last);
                args.extend((args.len() == place).then_some(flag));
            }
        }
        Ok(name)
    }
}

/// Whether a name is that of one of pgcrypto's functions for encryption.
fn is_cipher(name: &str) -> bool {
    name.starts_with("pgp_") || matches!(name.trim_end_matches("_iv"), "encrypt" | "decrypt" | "armor" | "dearmor")
}

pub(in crate::binder) fn duplicate_function_error(routine: &Routine) -> Error {
    let message = format!("function \"{}\" already exists with same argument types", routine.name);
    Error::new(SqlState::DUPLICATE_FUNCTION, message)
}

/// Whether a function treats a `citext` differently from a text.
pub(in crate::binder) fn has_citext_form(name: &str) -> bool {
    regexp_flags_position(name).is_some()
        || extension::extension_of_function(name).is_some_and(|(it, _)| it.name == "citext")
}
