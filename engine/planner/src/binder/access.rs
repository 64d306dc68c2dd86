//! Privileges: records the rights that a statement needs as its names are resolved, and binds the statements that
//! change roles and rights.
//!
//! The check itself is left to the executor, which knows the current role: a plan may be shared by sessions of several
//! roles.

use super::scope::{ident, name_parts, name_span};
use super::{Binder, BoundPlan};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::names::parse_qualified;
use crate::catalog::{ActingRole, ColumnId, Relation, SchemaId, Table, system};
use crate::parser::{AccessStatement, GrantClauses, GrantTarget, RoleSpec};
use crate::plan::changes::ddl::{AccessChange, AlterAction};
use crate::plan::logical::{ColId, Rel};
use crate::plan::partition::PartitionDdl;
use crate::plan::{Ddl, Expr, RequiredPrivilege, RequiredPrivileges, RoutineChange};
use quorate_function::hosted::MAY_EXECUTE_BUILTIN;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use sqlparser::ast;

/// The objects that rights are granted on.
type GrantObjects = Vec<(ObjectClass, u32)>;

/// How a catalog expression checks EXECUTE on its functions, which may have been inlined.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum ExecuteCheck {
    /// It checks at each evaluation, for the role that is current then. So it can be bound anywhere.
    #[default]
    Guarded,
    /// The statement checks EXECUTE before it runs. The optimizer sees the expression without a guard.
    Needed,
    /// No check: it is not evaluated, or only over existing rows.
    Skipped,
}

/// Recording the rights that a statement needs.
impl Binder<'_> {
    /// Records a needed right. A catalog expression needs USAGE on schemas when it is defined, and afterwards only
    /// EXECUTE.
    pub(super) fn require_privilege(&self, need: RequiredPrivilege) {
        match need.executed_function() {
            _ if !self.of_catalog => self.needs.borrow_mut().add(need),
            None if need.used_schema().is_some() && !self.is_binding_stored_sql() => self.needs.borrow_mut().add(need),
            None => {}
            Some(function) => match self.security.execute {
                ExecuteCheck::Guarded => self.security.guarded_calls.borrow_mut().extend([function]),
                ExecuteCheck::Needed => self.needs.borrow_mut().add(RequiredPrivilege::StoredCall(function)),
                ExecuteCheck::Skipped => {}
            },
        }
    }

    /// Binds one catalog expression, wrapped in a check of EXECUTE unless the statement makes that check.
    pub(super) fn bind_with_execute_check(&mut self, bind: impl FnOnce(&mut Self) -> Result<Expr>) -> Result<Expr> {
        let outer = self.security.guarded_calls.take();
        let bound = bind(self);
        let (functions, bound) = (self.security.guarded_calls.replace(outer), bound?);
        if functions.is_empty() {
            return Ok(bound);
        }
        let args = functions.into_iter().map(|id| Expr::literal(Value::Oid(id), Type::Oid)).collect();
        let (guard, ty) =
            (Expr::Call { function: &MAY_EXECUTE_BUILTIN, args, ty: Type::Bool }, bound.declared_ty().clone());
        Ok(Expr::Case { branches: vec![(guard, bound)], otherwise: None, ty })
    }

    /// Binds expressions of the catalog. Their functions need EXECUTE only if the statement evaluates them for the current role.
    pub(super) fn bind_catalog_exprs<T>(&mut self, is_evaluated: bool, bind: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.security.execute;
        self.security.execute = if is_evaluated { outer } else { ExecuteCheck::Skipped };
        let bound = bind(self);
        self.security.execute = outer;
        bound
    }

    /// Whether the body of a function names a schema that not every role may use. Stored SQL asks for no USAGE, so the routines
    /// that such a body calls must not become part of it.
    pub(super) fn names_restricted_schema(&self, body: &RequiredPrivileges) -> bool {
        let rights = |id| ActingRole::public().rights_on(self.context.catalog, ObjectClass::Schema, id);
        body.iter().filter_map(RequiredPrivilege::used_schema).any(|id| !rights(id).has(Rights::USAGE))
    }

    /// Stops recording needed rights. The expressions that are bound from here on only serve the optimizer.
    pub(super) fn stop_recording_privileges(&mut self, bound: &BoundPlan) {
        self.security.execute = ExecuteCheck::Skipped;
        match bound {
            BoundPlan::Ddl(ddl, _) if let Ddl::Refresh { table, .. } = &**ddl => {
                self.needs.get_mut().transfer_to_view_owner(table.id)
            }
            BoundPlan::Ddl(ddl, None) if !evaluates_expressions(ddl) => {
                self.needs.get_mut().remove_call_privileges(needs_execute_privilege(ddl))
            }
            _ => {}
        }
    }

    /// Records that the statement reads or changes rows of a relation.
    pub(super) fn require_row_rights(&self, relation: u32, rights: Rights) {
        if !self.of_catalog && (rights == Rights::SELECT || !self.require_right_through_view(relation, rights, None)) {
            self.needs.borrow_mut().add_row_rights(relation, rights);
        }
    }

    /// Records that the statement reads or changes columns of a table.
    pub(super) fn require_rights_on_columns(&self, table: &Table, right: Rights, places: &[usize]) {
        for column in places.iter().filter_map(|place| table.columns.get(*place)) {
            self.require_column_right(table.id.0, right, column.id);
        }
    }

    pub(super) fn require_column_right(&self, relation: u32, right: Rights, column: ColumnId) {
        if !self.of_catalog && !self.require_right_through_view(relation, right, Some(column)) {
            self.needs.borrow_mut().add_column_right(relation, right, column);
        }
    }

    /// Records that the statement reads a column produced by FROM.
    pub(super) fn record_column_read(&self, column: ColId) {
        self.written_columns.borrow_mut().push(column);
        self.note_read(column);
        if let Some(notes) = self.notes.borrow_mut().as_mut() {
            notes.read.insert(column);
        }
        if let Some((table, column)) =
            self.facts.get(&column).and_then(|facts| facts.origin).filter(|_| !self.of_catalog)
        {
            self.needs.borrow_mut().add_column_right(table.0, Rights::SELECT, column);
            self.note_target_view_read(table.0);
        }
    }

    pub(super) fn require_schema_rights(&self, schema: SchemaId, rights: Rights) {
        if system::schema_name(schema).is_none() {
            self.require_privilege(RequiredPrivilege::Object {
                class: ObjectClass::Schema,
                id: schema.0,
                rights,
                any: false,
            });
        }
    }

    /// Records that the statement names a relation in a string.
    pub(super) fn require_named_relation(&self, name: &str) {
        if let Some([schema, _]) = parse_qualified(name).as_deref()
            && let Some(schema) = self.context.catalog.schema_named(self.context.path.database, schema)
        {
            self.require_schema_rights(schema, Rights::USAGE);
        }
    }

    /// Records that the statement alters or drops a relation.
    pub(super) fn require_relation_ddl(&self, relation: &Relation, drops: bool) {
        self.require_privilege(RequiredPrivilege::Relation { id: relation.oid(), or_of_schema: drops });
    }

    /// Records that the statement creates something in the database.
    pub(super) fn require_create_in_database(&self) {
        let (class, id) = (ObjectClass::Database, self.context.path.database.0);
        self.require_privilege(RequiredPrivilege::Object { class, id, rights: Rights::CREATE, any: false });
    }

    /// Records the use of a function whose default privileges were changed. Every overload that the call may mean
    /// counts.
    pub(super) fn require_function_use(&self, name: &str, types: &[Option<Type>]) {
        if self.context.catalog.changed_system_objects(ObjectClass::Function).next().is_none() {
            return;
        }
        let arguments = |oid: u32| match system::fixed_value("pg_proc", oid, "proargtypes") {
            Some(Value::Array(array)) => array.values().iter().filter_map(Value::as_i64).collect(),
            _ => Vec::new(),
        };
        let wanted: Vec<Option<i64>> = types.iter().map(|ty| ty.as_ref().map(|ty| i64::from(ty.oid()))).collect();
        let fits = |oid: &&u32| {
            let known = arguments(**oid);
            known.len() >= wanted.len()
                && known.iter().zip(&wanted).all(|(known, wanted)| wanted.is_none_or(|it| it == *known))
        };
        for id in system::functions_named(name).iter().filter(fits) {
            self.require_privilege(RequiredPrivilege::Object {
                class: ObjectClass::Function,
                id: *id,
                rights: Rights::EXECUTE,
                any: false,
            });
        }
    }

    /// Records the use of a type whose default privileges were changed.
    pub(super) fn require_type_use(&self, ty: &Type) {
        let is_of_user = self.context.catalog.user_type(ty.element().unwrap_or(ty).oid()).is_some();
        if is_of_user || self.context.catalog.changed_system_objects(ObjectClass::Type).next().is_some() {
            let id = ty.element().unwrap_or(ty).oid();
            self.require_privilege(RequiredPrivilege::Object {
                class: ObjectClass::Type,
                id,
                rights: Rights::USAGE,
                any: false,
            });
        }
    }

    /// FOR UPDATE and FOR SHARE need UPDATE on the tables that they lock.
    pub(super) fn require_row_lock_rights(&self, rel: &Rel) {
        match rel {
            Rel::Table { table, columns, lock: Some(lock), .. } if lock.must_hold => {
                self.require_view_lock_rights(table, columns)
            }
            Rel::Filter { input, .. }
            | Rel::Extend { input, .. }
            | Rel::ExtendSet { input, .. }
            | Rel::Lock { input, .. }
            | Rel::Sort { input, .. }
            | Rel::Limit { input, .. } => self.require_row_lock_rights(input),
            Rel::Join { left, right, .. } => {
                self.require_row_lock_rights(left);
                self.require_row_lock_rights(right);
            }
            _ => {}
        }
    }
}

/// Whether DDL evaluates the expressions that it binds. The build of an index asks for EXECUTE when it meets a row.
fn evaluates_expressions(ddl: &Ddl) -> bool {
    let evaluates = |action: &AlterAction| {
        matches!(
            action,
            AlterAction::AddColumn { fill: Some(_), .. }
                | AlterAction::AddCheck { not_valid: false, .. }
                | AlterAction::Validate { .. }
                | AlterAction::SetTypes { convert: Some(_), .. }
        )
    };
    match ddl {
        Ddl::AlterTable { actions, .. } => actions.iter().any(evaluates),
        Ddl::Partition(change) if let PartitionDdl::Alter { steps, .. } = &**change => {
            steps.iter().flat_map(|(_, actions)| actions).any(evaluates)
        }
        Ddl::Type(change) => !change.validate.is_empty(),
        _ => false,
    }
}

/// Whether DDL needs EXECUTE on the functions that it names itself: those of a trigger, a bound or an argument.
fn needs_execute_privilege(ddl: &Ddl) -> bool {
    match ddl {
        Ddl::CreateTable(_) | Ddl::AlterTable { .. } | Ddl::Type(_) | Ddl::Policy { .. } => false,
        Ddl::Routine(change) => !matches!(**change, RoutineChange::Put { .. }),
        Ddl::Partition(change) => {
            matches!(**change, PartitionDdl::Create { of: Some(_), .. } | PartitionDdl::Attach { .. })
        }
        _ => true,
    }
}

/// Statements about roles and rights.
impl Binder<'_> {
    pub(super) fn bind_access_statement(&mut self, statement: &AccessStatement) -> Ddl {
        self.tag = match statement {
            AccessStatement::CreateRole { .. } => "CREATE ROLE",
            AccessStatement::AlterRole { .. } | AccessStatement::RenameRole { .. } => "ALTER ROLE",
            AccessStatement::DropRoles { .. } => "DROP ROLE",
            AccessStatement::Settings { role: None, database: Some(_), .. } => "ALTER DATABASE",
            AccessStatement::Settings { .. } => "ALTER ROLE",
            AccessStatement::Membership(grant) if grant.grant => "GRANT ROLE",
            AccessStatement::Membership(_) => "REVOKE ROLE",
            AccessStatement::Defaults { .. } => "ALTER DEFAULT PRIVILEGES",
            AccessStatement::ReassignOwned { .. } => "REASSIGN OWNED",
            AccessStatement::DropOwned { .. } => "DROP OWNED",
        };
        Ddl::Access(AccessChange::Roles(statement.clone()))
    }

    pub(super) fn grant_rights(&mut self, grant: &GrantClauses, on: &GrantTarget) -> Result<Ddl> {
        let objects = self.resolve_grant_objects(on)?;
        let as_tables = matches!(on, GrantTarget::Tables(_) | GrantTarget::AllIn("tables", _));
        self.tag = if grant.grant { "GRANT" } else { "REVOKE" };
        Ok(Ddl::Access(AccessChange::Rights { grant: grant.clone(), objects, as_tables }))
    }

    fn resolve_grant_objects(&mut self, on: &GrantTarget) -> Result<GrantObjects> {
        match on {
            GrantTarget::Tables(names) => names.iter().map(|name| self.granted_relation(name, false)).collect(),
            GrantTarget::Sequences(names) => names.iter().map(|name| self.granted_relation(name, true)).collect(),
            GrantTarget::AllIn(kind, schemas) => {
                let mut objects = Vec::new();
                for schema in schemas {
                    objects.extend(self.all_objects_in_schema(kind, self.schema_of_name(schema)?)?);
                }
                Ok(objects)
            }
            GrantTarget::Databases(names) => {
                let find = |name: &String| match self.context.catalog.database_named(name) {
                    Some(database) => Ok((ObjectClass::Database, database.id.0)),
                    None => {
                        let message = format!("database \"{name}\" does not exist");
                        Err(Error::new(SqlState::INVALID_CATALOG_NAME, message))
                    }
                };
                names.iter().map(find).collect()
            }
            GrantTarget::Schemas(names) => {
                names.iter().map(|name| Ok((ObjectClass::Schema, self.schema_of_name(name)?.0))).collect()
            }
            GrantTarget::Functions(functions) => functions.iter().map(|name| self.granted_function(name)).collect(),
            GrantTarget::Types(types) => {
                types.iter().map(|ty| Ok((ObjectClass::Type, self.data_type(ty)?.without_modifiers().oid()))).collect()
            }
        }
    }

    fn schema_of_name(&self, name: &str) -> Result<SchemaId> {
        let found = self.context.catalog.schema_named(self.context.path.database, name);
        found.ok_or_else(|| Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist")))
    }

    fn granted_relation(&self, name: &ast::ObjectName, wants_sequence: bool) -> Result<(ObjectClass, u32)> {
        let relation = self.relation(name)?;
        let wrong = |what: &str| {
            let message = format!("\"{}\" is {what}", relation.name());
            self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name))
        };
        match &relation {
            Relation::Index(..) => wrong("an index"),
            Relation::Sequence(sequence) => Ok((ObjectClass::Sequence, sequence.id.0)),
            _ if wants_sequence => wrong("not a sequence"),
            other => Ok((ObjectClass::Table, other.oid())),
        }
    }

    fn all_objects_in_schema(&self, kind: &str, schema: SchemaId) -> Result<GrantObjects> {
        let catalog = self.context.catalog;
        if system::schema_name(schema).is_some() {
            let message = "rights on all objects of a system schema are not supported";
            return Err(Error::unsupported(message, "Name the objects."));
        }
        let tables = catalog.tables().filter(|table| table.schema == schema);
        let sequences = catalog.sequences().filter(|sequence| sequence.schema == schema);
        Ok(match kind {
            "tables" => tables.map(|table| (ObjectClass::Table, table.id.0)).collect(),
            "sequences" => sequences.map(|sequence| (ObjectClass::Sequence, sequence.id.0)).collect(),
            _ => {
                let routines = catalog.routines(self.context.path.database).filter(|routine| routine.schema == schema);
                let wanted =
                    routines.filter(|routine| kind == "routines" || routine.is_procedure == (kind == "procedures"));
                wanted.map(|routine| (ObjectClass::Function, routine.id)).collect()
            }
        })
    }

    fn granted_function(&self, name: &crate::parser::RoutineName) -> Result<(ObjectClass, u32)> {
        let missing = match self.named_routine(name) {
            Err(error) if error.is(SqlState::UNDEFINED_FUNCTION) => error,
            found => return found.map(|routine| (ObjectClass::Function, routine.id)),
        };
        let (bare, types) = (name_parts(&name.name)?.pop().unwrap_or_default(), self.signature_type_oids(name)?);
        let mut known = system::functions_named(&bare).to_vec();
        known.retain(|oid| types.as_ref().is_none_or(|types| system::argument_types(*oid) == *types));
        match known.as_slice() {
            [only] => Ok((ObjectClass::Function, *only)),
            [] => Err(missing),
            _ => {
                let error = Error::new(SqlState::AMBIGUOUS_FUNCTION, format!("function name \"{bare}\" is not unique"));
                let hint = "Specify the argument list to select the function unambiguously.";
                Err(self.locate_error(error.with_hint(hint), name_span(&name.name)))
            }
        }
    }

    /// OWNER TO.
    pub(super) fn set_owner(&mut self, class: ObjectClass, id: u32, owner: &ast::Owner) -> Ddl {
        Ddl::SetOwner { class, id, owner: owner_spec(owner) }
    }
}

/// The role after OWNER TO.
pub(super) fn owner_spec(owner: &ast::Owner) -> RoleSpec {
    match owner {
        ast::Owner::Ident(name) => role_spec(name),
        ast::Owner::CurrentRole | ast::Owner::CurrentUser => RoleSpec::CurrentUser,
        ast::Owner::SessionUser => RoleSpec::SessionUser,
    }
}

/// A role after AUTHORIZATION, which the parser takes for a name whatever it is.
pub(super) fn role_spec(name: &ast::Ident) -> RoleSpec {
    match (name.quote_style, ident(name).as_str()) {
        (None, "current_user" | "current_role") => RoleSpec::CurrentUser,
        (None, "session_user") => RoleSpec::SessionUser,
        (_, name) => RoleSpec::Named(name.to_owned()),
    }
}
