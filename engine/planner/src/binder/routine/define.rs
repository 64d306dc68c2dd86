//! CREATE, ALTER and DROP of routines.

use super::super::Binder;
use super::super::scope::{ident, name_parts, name_span};
use super::choose::instantiate_routine;
use crate::binder::ddl::drop::drop_objects_ddl;
use crate::binder::ddl::extension::duplicate_function_error;
use crate::binder::expr::functions;
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::extension::duplicates_extension_function;
use crate::catalog::routine::{
    Language, Mode, Parameter, PolymorphicShape, PolymorphicType, Routine, TRIGGER_OID, polymorphic_type,
    routine_only_types,
};
use crate::catalog::{CatalogObject, NameKind, SchemaId, system};
use crate::parser::{
    CreateRoutine, ObjectChange, ParameterClause, RoutineName, RoutineOption, RoutineStatement, TypeClause,
};
use crate::plan::bound::BoundPlan;
use crate::plan::{Ddl, Expr, RequiredPrivilege, RoutineChange};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// Maximum inputs of a routine, as in PostgreSQL.
const MAX_INPUT_PARAMETERS: usize = 100;

pub(super) fn fail_invalid_definition<T>(message: impl Into<String>) -> Result<T> {
    Err(Error::new(SqlState::INVALID_FUNCTION_DEFINITION, message.into()))
}

pub(super) fn language_named(name: &str) -> Result<Language> {
    let hint = "Write it in SQL or PL/pgSQL.";
    match name {
        "sql" => Ok(Language::Sql),
        "plpgsql" => Ok(Language::Plpgsql),
        "c" | "internal" => Err(Error::unsupported(format!("functions in language {name} are not supported"), hint)),
        _ => Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("language \"{name}\" does not exist")).with_hint(hint)),
    }
}

/// Picks the command tag for a function, a procedure, an aggregate or a routine.
fn routine_command_tag(kind: &str, tags: [&'static str; 4]) -> &'static str {
    tags[["function", "procedure", "aggregate"].iter().position(|known| *known == kind).unwrap_or(3)]
}

impl Binder<'_> {
    pub(in crate::binder) fn routine_statement(&mut self, statement: &RoutineStatement) -> Result<BoundPlan> {
        use RoutineStatement as S;
        if let S::Move(name, _) | S::Alter(name, _) = statement {
            self.tag = routine_command_tag(
                name.kind,
                ["ALTER FUNCTION", "ALTER PROCEDURE", "ALTER AGGREGATE", "ALTER ROUTINE"],
            );
        }
        let ddl = match statement {
            S::Call(function) => return self.call_procedure(function),
            S::Do { language, body } => return self.anonymous_block(language, body),
            S::Create(create) => self.create_routine(create)?,
            S::CreateAggregate(create) => self.create_aggregate(create)?,
            S::Move(name, change) => self.move_routine(name, change)?,
            S::Alter(name, traits) => {
                let mut routine = Routine::clone(&*self.owned_routine(name)?);
                refuse_aggregate(&routine)?;
                let settings = apply_routine_options(&mut routine, traits)?;
                Ddl::Routine(Box::new(RoutineChange::Put { routine: Box::new(routine), settings, check: None }))
            }
            S::Drop { names, if_exists, cascade } => self.drop_routines(names, *if_exists, *cascade)?,
            S::CreateTrigger(create) => self.create_trigger(create)?,
            S::RenameTrigger { name, table, to } => self.rename_trigger(name, table, to)?,
            S::DropTrigger { name, table, if_exists } => self.drop_trigger(name, table, *if_exists)?,
        };
        Ok(BoundPlan::Ddl(Box::new(ddl), None))
    }

    /// The type of a variable.
    pub(super) fn resolve_type_clause(&self, clause: &TypeClause) -> Result<Type> {
        match clause {
            TypeClause::Named(_) if let Some(oid) = routine_only_type_oid(clause) => {
                self.context.catalog.declared_type(oid).ok_or_else(|| {
                    let name = self.context.catalog.declared_type_name(self.context.path, oid);
                    Error::unsupported(format!("a variable cannot have pseudo-type {name}"), "Use $1%TYPE.")
                })
            }
            TypeClause::Named(data_type) => self.data_type(data_type),
            TypeClause::OfRow(name) => self.row_type_named(name),
            TypeClause::OfColumn(name) => {
                let (mut table, parts) = (name.clone(), name_parts(name)?);
                let (Some(_), [.., relation, column]) = (table.0.pop(), parts.as_slice()) else {
                    return Err(Error::new(SqlState::SYNTAX_ERROR, format!("invalid type name \"{name}%TYPE\"")));
                };
                let row = self.row_type_named(&table)?;
                let fields = if let Type::Row(row) = &row { row.fields.as_slice() } else { &[] };
                fields.iter().find(|(field, _)| field == column).map(|(_, ty)| ty.clone()).ok_or_else(|| {
                    let message = format!("column \"{column}\" of relation \"{relation}\" does not exist");
                    Error::new(SqlState::UNDEFINED_COLUMN, message)
                })
            }
        }
    }

    /// The type of the rows of a relation, or a composite type.
    fn row_type_named(&self, name: &ast::ObjectName) -> Result<Type> {
        let found = self.relation(name).map(|relation| relation.row_type());
        match found.or_else(|error| self.custom_type(name, &[]).map(Some).map_err(|_| error))? {
            Some(row @ Type::Row(_)) => Ok(row),
            _ => Err(Error::new(
                SqlState::WRONG_OBJECT_TYPE,
                format!("relation \"{name}\" does not have a composite type"),
            )),
        }
    }

    /// The OID of the type of a parameter or result.
    pub(super) fn type_clause_oid(&self, clause: &TypeClause) -> Result<u32> {
        routine_only_type_oid(clause).map_or_else(
            || self.resolve_type_clause(clause).inspect(|ty| self.require_type_use(ty)).map(|ty| ty.oid()),
            Ok,
        )
    }

    fn create_routine(&mut self, create: &CreateRoutine) -> Result<Ddl> {
        self.tag = if create.is_procedure { "CREATE PROCEDURE" } else { "CREATE FUNCTION" };
        let (schema, name) = self.new_relation_name(&create.name, false)?;
        let Some((body, is_standard)) = create.body.clone() else {
            return fail_invalid_definition("no function body specified");
        };
        let language = match (&create.language, is_standard) {
            (Some(name), _) => language_named(name)?,
            (None, true) => Language::Sql,
            (None, false) => return fail_invalid_definition("no language specified"),
        };
        let mut routine = Routine::new(schema, name, language, body);
        (routine.is_procedure, routine.is_standard, routine.returns_set) =
            (create.is_procedure, is_standard, create.returns_set);
        for clause in &create.parameters {
            let parameter = self.new_parameter(&routine, clause)?;
            routine.parameters.push(parameter);
        }
        routine.result = self.result_type_oid(&routine, create.result.as_ref())?;
        let settings = apply_routine_options(&mut routine, &create.traits)?;
        check_types(&routine)?;
        self.inherit_replaced_id(&mut routine, create.or_replace)?;
        let check =
            Some(instantiate_routine(self.context.catalog, &Arc::new(routine.clone()), &[Type::Int4, Type::Int4])?);
        Ok(Ddl::Routine(Box::new(RoutineChange::Put { routine: Box::new(routine), settings, check })))
    }

    /// Gives a new routine the id of the one that it replaces, if any.
    pub(super) fn inherit_replaced_id(&self, routine: &mut Routine, or_replace: bool) -> Result<()> {
        match self.routine_with_same_signature(routine) {
            Some(known) if or_replace => {
                self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Function, known.id));
                self.check_replacement(&known, routine)?;
                routine.id = known.id;
            }
            None if !self.duplicates_extension(routine) => {}
            // The routine hides the extension's function, which belongs to the first superuser in PostgreSQL.
            None if or_replace && !routine.is_procedure => self.require_privilege(RequiredPrivilege::Superuser(
                "must be superuser to replace a function of an extension",
            )),
            _ => return Err(duplicate_function_error(routine)),
        }
        Ok(())
    }

    /// Whether an extension has a function of the same name and inputs in the routine's schema.
    fn duplicates_extension(&self, routine: &Routine) -> bool {
        let mut extensions = self.context.catalog.extensions(self.context.path.database);
        extensions.any(|it| it.schema == routine.schema && duplicates_extension_function(&it.name, routine))
    }

    /// The routine that has the same name and inputs.
    fn routine_with_same_signature(&self, routine: &Routine) -> Option<Arc<Routine>> {
        let catalog = self.context.catalog;
        catalog
            .routine(catalog.id_named(NameKind::Routine, routine.schema.0, &CatalogObject::name(routine).text)?)
            .cloned()
    }

    /// A parameter that follows those which the routine has.
    pub(super) fn new_parameter(&mut self, routine: &Routine, clause: &ParameterClause) -> Result<Parameter> {
        let ParameterClause { name, mode, ty, default } = clause;
        let (oid, mode) = (self.type_clause_oid(ty)?, *mode);
        let ty = self.context.catalog.declared_type(oid);
        let is_array = ty.as_ref().is_some_and(|ty| ty.element().is_some())
            || polymorphic_type(oid).is_some_and(|kind| kind.shape == PolymorphicShape::Array);
        let clashes = |other: &Parameter| {
            other.name == *name
                && (other.mode.is_input() && mode.is_input() || other.mode.is_output() && mode.is_output())
        };
        let is_given = mode.is_input() || routine.is_procedure;
        if !name.is_empty() && routine.parameters.iter().any(clashes) {
            return fail_invalid_definition(format!("parameter name \"{name}\" used more than once"));
        } else if is_given && routine.inputs().any(|input| input.mode == Mode::Variadic) {
            return fail_invalid_definition("VARIADIC parameter must be the last input parameter");
        } else if mode == Mode::Variadic && !is_array {
            return fail_invalid_definition("VARIADIC parameter must be an array");
        } else if default.is_some() && !mode.is_input() {
            return fail_invalid_definition("only input parameters can have default values");
        } else if is_given && default.is_none() && routine.inputs().any(|input| input.default.is_some()) {
            return fail_invalid_definition("input parameters after one with a default value must also have defaults");
        } else if is_given && routine.inputs().count() >= MAX_INPUT_PARAMETERS {
            let message = format!("functions cannot have more than {MAX_INPUT_PARAMETERS} arguments");
            return Err(Error::new(SqlState::TOO_MANY_ARGUMENTS, message));
        }
        let store = |tree| self.make_stored_sql(tree, &|binder, tree| binder.parameter_default(ty.as_ref(), tree));
        let stored = default.as_ref().map(store).transpose()?;
        Ok(Parameter { name: name.clone(), mode, ty: oid, default: stored })
    }

    /// The default of a parameter or domain as a value of its type, unless the call decides that.
    pub(in crate::binder) fn parameter_default(&mut self, ty: Option<&Type>, tree: &ast::Expr) -> Result<Expr> {
        let value = self.bind_over_row(None, tree, "DEFAULT expressions")?;
        match ty {
            Some(ty) => self.coerce_for_named_column(value, ty, None, Span::empty()),
            None => Ok(value),
        }
    }

    fn result_type_oid(&self, routine: &Routine, written: Option<&TypeClause>) -> Result<u32> {
        let outputs: Vec<u32> = routine.outputs().map(|output| output.ty).collect();
        let implied = match outputs.as_slice() {
            [] => routine.is_procedure.then(|| Type::Void.oid()),
            [only] if !routine.is_procedure => Some(*only),
            _ => Some(Type::Record.oid()),
        };
        match (written.map(|clause| self.type_clause_oid(clause)).transpose()?, implied) {
            (Some(written), Some(implied)) if written != implied => {
                let name = self.context.catalog.declared_type_name(self.context.path, implied);
                fail_invalid_definition(format!("function result type must be {name} because of OUT parameters"))
            }
            (written, implied) => written
                .or(implied)
                .map_or_else(|| fail_invalid_definition("function result type must be specified"), Ok),
        }
    }

    /// Stored SQL and callers rely on the result of a routine, on the names of its parameters and on their defaults.
    fn check_replacement(&self, old: &Routine, new: &Routine) -> Result<()> {
        if old.kind() != new.kind() {
            let error = Error::new(SqlState::WRONG_OBJECT_TYPE, "cannot change routine kind");
            return Err(error.with_detail(format!("\"{}\" is {}.", old.name, with_article(old.kind()))));
        }
        let columns = |routine: &Routine| routine.outputs().map(|it| (it.name.clone(), it.ty)).collect::<Vec<_>>();
        let defaults = |routine: &Routine| routine.inputs().filter(|input| input.default.is_some()).count();
        let renamed = old.inputs().zip(new.inputs()).find(|(old, new)| !old.name.is_empty() && old.name != new.name);
        let is_same_result = (old.result, old.returns_set) == (new.result, new.returns_set)
            && (old.result != Type::Record.oid() || columns(old) == columns(new));
        let message = match renamed {
            _ if !is_same_result => "cannot change return type of existing function".to_owned(),
            Some((old, _)) => format!("cannot change name of input parameter \"{}\"", old.name),
            None if defaults(new) < defaults(old) => {
                "cannot remove parameter defaults from existing function".to_owned()
            }
            None => return Ok(()),
        };
        let signature = self.context.catalog.routine_signature(self.context.path, old);
        let hint = format!("Use DROP {} {signature} first.", old.kind().to_uppercase());
        fail_invalid_definition(message).map_err(|error| error.with_hint(hint))
    }

    /// The OIDs of the types that a name gives for the inputs, if it has a list.
    pub(in crate::binder) fn signature_type_oids(&self, name: &RoutineName) -> Result<Option<Vec<u32>>> {
        let inputs = |list: &Vec<ParameterClause>| {
            list.iter().filter(|clause| clause.mode.is_input()).map(|clause| self.type_clause_oid(&clause.ty)).collect()
        };
        name.parameters.as_ref().map(inputs).transpose()
    }

    /// The routine of a user that a statement about routines names.
    pub(in crate::binder) fn named_routine(&self, name: &RoutineName) -> Result<Arc<Routine>> {
        let (mut found, types) = (self.routines_named(&name.name)?, self.signature_type_oids(name)?);
        let (bare, span) = (name_parts(&name.name)?.join("."), name_span(&name.name));
        let noun = if name.kind == "routine" { "function" } else { name.kind };
        let is_of_kind = |routine: &Arc<Routine>| ["routine", routine.noun(), routine.kind()].contains(&name.kind);
        if !found.iter().any(|routine| types.as_ref().is_none_or(|types| routine.input_types() == *types)) {
            self.refuse_function_of_extension(name, types.as_deref())?;
        }
        let Some(types) = types else {
            found.retain(is_of_kind);
            return match found.as_slice() {
                [only] => Ok(only.clone()),
                [] => {
                    self.fail(SqlState::UNDEFINED_FUNCTION, format!("could not find a {noun} named \"{bare}\""), span)
                }
                _ => Err(Error::new(
                    SqlState::AMBIGUOUS_FUNCTION,
                    format!("{} name \"{bare}\" is not unique", name.kind),
                )
                .with_hint(format!("Specify the argument list to select the {} unambiguously.", name.kind))),
            };
        };
        let names: Vec<String> =
            types.iter().map(|oid| self.context.catalog.declared_type_name(self.context.path, *oid)).collect();
        let shown = format!("{bare}({})", names.join(", "));
        let has_all =
            |it: &&Arc<Routine>| it.is_procedure && it.parameters.iter().map(|it| it.ty).eq(types.iter().copied());
        match found.iter().find(|routine| routine.input_types() == types).or_else(|| found.iter().find(has_all)) {
            Some(routine) if is_of_kind(routine) => Ok(routine.clone()),
            Some(_) => self.fail(SqlState::WRONG_OBJECT_TYPE, format!("{shown} is not {}", with_article(noun)), span),
            None => self.fail(SqlState::UNDEFINED_FUNCTION, format!("{noun} {shown} does not exist"), span),
        }
    }

    /// Fails if a statement about routines names a function of an extension, which has no OID for rights or comments.
    fn refuse_function_of_extension(&self, name: &RoutineName, types: Option<&[u32]>) -> Result<()> {
        let (schema, bare) = self.split_qualified_name(&name.name)?;
        let is_function = matches!(name.kind, "function" | "routine") && system::functions_named(&bare).is_empty();
        let (catalog, path) = (self.context.catalog, self.context.path);
        let is_in_sight = |declared: &&str| match &schema {
            Some(schema) => catalog.schema_named(path.database, schema).is_some(),
            None => declared
                .split_once('.')
                .is_some_and(|(extension, _)| catalog.extension_qualifier(path, extension).is_empty()),
        };
        let declared = self.extension_function(schema.as_deref(), &bare).filter(|it| is_function && is_in_sight(it));
        let takes = |oids: &[u32]| {
            let types: Vec<Type> = oids.iter().filter_map(|oid| catalog.type_by_oid(*oid, -1)).collect();
            let choice =
                declared.and_then(functions::scalar_signatures).and_then(|found| functions::choose(found, &types));
            let is_same = |(own, oid): (&Option<Type>, &u32)| own.as_ref().is_none_or(|own| own.oid() == *oid);
            choice.is_some_and(|choice| choice.args.iter().zip(oids).all(is_same))
        };
        match declared.filter(|_| types.is_none_or(takes)).and_then(|declared| declared.split_once('.')) {
            Some((extension, _)) => {
                let message = format!("function {bare} is part of extension \"{extension}\", and cannot be changed");
                let hint = "Every role with USAGE on the extension's schema may call it. DROP EXTENSION removes it.";
                Err(self.locate_error(Error::unsupported(message, hint), name_span(&name.name)))
            }
            None => Ok(()),
        }
    }

    /// Like [`Self::named_routine`], but the role must own the routine.
    pub(in crate::binder) fn owned_routine(&self, name: &RoutineName) -> Result<Arc<Routine>> {
        self.named_routine(name)
            .inspect(|routine| self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Function, routine.id)))
    }

    fn drop_routines(&mut self, names: &[RoutineName], if_exists: bool, cascade: bool) -> Result<Ddl> {
        let mut ids = Vec::new();
        for name in names {
            self.tag =
                routine_command_tag(name.kind, ["DROP FUNCTION", "DROP PROCEDURE", "DROP AGGREGATE", "DROP ROUTINE"]);
            match self.owned_routine(name) {
                Ok(routine) if name.kind == "function" => refuse_aggregate(&routine).map(|()| ids.push(routine.id))?,
                Ok(routine) => ids.push(routine.id),
                Err(error) => match error.sqlstate() {
                    Some(SqlState::UNDEFINED_FUNCTION | SqlState::UNDEFINED_OBJECT | SqlState::INVALID_SCHEMA_NAME)
                        if if_exists =>
                    {
                        let nameless = format!("{} {}() does not exist", name.kind, name_parts(&name.name)?.join("."));
                        let message = if name.parameters.is_some() { error.message().to_owned() } else { nameless };
                        self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message);
                    }
                    _ => return Err(error),
                },
            }
        }
        Ok(drop_objects_ddl(ids, cascade))
    }

    /// RENAME TO, SET SCHEMA and OWNER TO.
    fn move_routine(&mut self, name: &RoutineName, change: &ObjectChange) -> Result<Ddl> {
        let (known, catalog) = (self.owned_routine(name)?, self.context.catalog);
        let mut moved = Routine::clone(&known);
        match change {
            ObjectChange::Owner(owner) => return Ok(self.set_owner(ObjectClass::Function, known.id, owner)),
            ObjectChange::Rename(new) => moved.name = ident(new),
            ObjectChange::SetSchema(new) => {
                let is_usable = |id: &SchemaId| system::schema_name(*id).is_none() && !catalog.is_temporary(*id);
                let Some(schema) = catalog.schema_named(self.context.path.database, &ident(new)).filter(is_usable)
                else {
                    return self.fail(
                        SqlState::INVALID_SCHEMA_NAME,
                        format!("schema \"{}\" does not exist", ident(new)),
                        new.span,
                    );
                };
                moved.schema = schema;
            }
        }
        self.require_schema_rights(moved.schema, Rights::CREATE);
        let is_new_place = moved.schema != known.schema || matches!(change, ObjectChange::Rename(_));
        if is_new_place && (self.routine_with_same_signature(&moved).is_some() || self.duplicates_extension(&moved)) {
            let shown = self.routine_with_same_signature(&moved).unwrap_or_else(|| Arc::new(moved.clone()));
            let (signature, schema) =
                (catalog.routine_signature(self.context.path, &shown), catalog.schema_name(moved.schema));
            let message = format!("function {signature} already exists in schema \"{}\"", schema.unwrap_or_default());
            return Err(Error::new(SqlState::DUPLICATE_FUNCTION, message));
        }
        Ok(Ddl::Routine(Box::new(RoutineChange::Put { routine: Box::new(moved), settings: Vec::new(), check: None })))
    }
}

fn with_article(kind: &str) -> String {
    format!("{} {kind}", if kind == "aggregate" { "an" } else { "a" })
}

fn refuse_aggregate(routine: &Routine) -> Result<()> {
    if routine.aggregate.is_none() {
        return Ok(());
    }
    let error = Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is an aggregate function", routine.name));
    Err(error.with_hint("Use DROP AGGREGATE or CREATE OR REPLACE AGGREGATE."))
}

/// The OID of a type that only routines can have.
fn routine_only_type_oid(clause: &TypeClause) -> Option<u32> {
    let TypeClause::Named(data_type) = clause else { return None };
    let written = data_type.to_string().to_lowercase().replace('"', "");
    routine_only_types().find(|(name, _)| *name == written.trim_start_matches("pg_catalog.")).map(|(_, oid)| oid)
}

pub(super) fn check_types(routine: &Routine) -> Result<()> {
    for kind in routine.outputs().map(|output| output.ty).chain([routine.result]).filter_map(polymorphic_type) {
        let decides = |input: PolymorphicType| {
            input.is_compatible == kind.is_compatible && (input.shape.is_ranged() || !kind.shape.is_ranged())
        };
        if !routine.inputs().filter_map(|input| polymorphic_type(input.ty)).any(decides) {
            let detail = format!("A result of type {} requires an input whose type determines it.", kind.name);
            return fail_invalid_definition("cannot determine result data type")
                .map_err(|error| error.with_detail(detail));
        }
    }
    let is_sql = routine.language == Language::Sql;
    match () {
        () if routine.is_standard && !is_sql => {
            fail_invalid_definition("inline SQL function body only valid for language SQL")
        }
        () if routine.result == TRIGGER_OID && is_sql => {
            fail_invalid_definition("SQL functions cannot return type trigger")
        }
        () if routine.result == TRIGGER_OID && !routine.parameters.is_empty() => {
            let hint = "The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV instead.";
            fail_invalid_definition("trigger functions cannot have declared arguments")
                .map_err(|error| error.with_hint(hint))
        }
        () if routine.parameters.iter().any(|it| it.ty == TRIGGER_OID) => {
            fail_invalid_definition("functions cannot accept type trigger")
        }
        () if is_sql && routine.inputs().any(|input| input.ty == Type::Record.oid()) => {
            fail_invalid_definition("SQL functions cannot have arguments of type record")
        }
        () => Ok(()),
    }
}

/// Changes a routine; returns the settings that it is to get, which the executor checks.
fn apply_routine_options(
    routine: &mut Routine,
    traits: &[RoutineOption],
) -> Result<Vec<(String, Option<Vec<String>>)>> {
    let mut settings = Vec::new();
    for clause in traits {
        if routine.is_procedure
            && !matches!(clause, RoutineOption::Definer(_) | RoutineOption::Set(..) | RoutineOption::Reset(_))
        {
            return fail_invalid_definition("invalid attribute in procedure definition");
        }
        match clause.clone() {
            RoutineOption::Volatility(volatility) => routine.volatility = volatility,
            RoutineOption::Strict(is) => routine.is_strict = is,
            RoutineOption::Definer(is) => routine.is_definer = is,
            RoutineOption::Leakproof(is) => routine.is_leakproof = is,
            RoutineOption::Parallel(letter) => routine.parallel = letter,
            RoutineOption::Cost(cost) => routine.cost = Some(cost),
            RoutineOption::Rows(rows) if routine.returns_set => routine.rows = Some(rows),
            RoutineOption::Rows(_) => {
                let message = "ROWS is not applicable when function does not return a set";
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
            RoutineOption::Set(name, values) => settings.push((name, values)),
            RoutineOption::Reset(name) => {
                let stays = |known: &String| name.as_ref().is_some_and(|name| !name.eq_ignore_ascii_case(known));
                routine.settings.retain(|(known, _)| stays(known));
                settings.retain(|(known, _)| stays(known));
            }
        }
    }
    Ok(settings)
}
