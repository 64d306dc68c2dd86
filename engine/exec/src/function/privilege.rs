//! Functions that ask for rights: `has_table_privilege` and its relatives, `pg_has_role`, `aclexplode`, `acldefault`.
//!
//! Roles and objects are given by name or by OID. An unknown OID gives NULL.

use crate::eval::{Env, SessionFunctionCall};
use quorate_function::value::text_value;
use quorate_planner::catalog::access::acl::{Acl, AclItem, ObjectClass, Rights};
use quorate_planner::catalog::{
    ActingRole, CatalogView, ColumnId, ListedRelation, Relation, RoleId, SequenceId, system,
};
use quorate_planner::plan::PrivilegeFn;
use quorate_planner::plan::needs::class_of;
use quorate_types::budget::ListBuilder;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::borrow::Cow;
use std::sync::Arc;

pub fn call(function: PrivilegeFn, call: &SessionFunctionCall<'_>) -> Result<Value> {
    use PrivilegeFn as F;
    match function {
        F::HasTablePrivilege => has_privilege(call, ObjectClass::Table),
        F::HasColumnPrivilege => has_privilege(call, ObjectClass::Column),
        F::HasSchemaPrivilege => has_privilege(call, ObjectClass::Schema),
        F::HasDatabasePrivilege => has_privilege(call, ObjectClass::Database),
        F::HasFunctionPrivilege => has_privilege(call, ObjectClass::Function),
        F::HasSequencePrivilege => has_privilege(call, ObjectClass::Sequence),
        F::HasTablespacePrivilege => has_privilege(call, ObjectClass::Tablespace),
        F::HasTypePrivilege => has_privilege(call, ObjectClass::Type),
        F::HasLanguagePrivilege => has_privilege(call, ObjectClass::Language),
        F::HasAnyColumnPrivilege => has_any_column_privilege(call),
        F::HasParameterPrivilege => has_parameter_privilege(call),
        F::HasRole => has_role(call),
        F::AclDefault => Ok(acl_default(call)),
        F::AclExplode => acl_explode(call),
        F::MakeAclItem => make_acl_item(call),
        F::MayExecute => {
            let mut functions = call.args.iter().filter_map(|oid| u32::try_from(oid.as_i64()?).ok());
            functions.try_for_each(|id| call.env.check_execute_privilege(id)).map(|()| Value::Bool(true))
        }
    }
}

fn statement_catalog<'a>(call: &'a SessionFunctionCall<'_>) -> &'a Arc<CatalogView> {
    &call.env.facts.catalog
}

/// The catalog whose rights count. Names come from the statement's catalog, but roles and rights are current even when
/// it reads the past.
fn privileges_catalog<'a>(call: &'a SessionFunctionCall<'_>) -> &'a Arc<CatalogView> {
    &call.env.facts.rights
}

/// The role to check: the first argument if `given`, else the current role. `None` for an OID that is not a role.
fn role_to_check<'a>(call: &'a SessionFunctionCall<'_>, given: bool) -> Result<Option<Cow<'a, ActingRole>>> {
    let facts = &call.env.facts;
    if !given {
        return Ok(Some(Cow::Borrowed(&facts.actor)));
    }
    let role = match call.args.first() {
        Some(Value::Text(name)) if name.as_str() == "public" => return Ok(Some(Cow::Owned(ActingRole::public()))),
        Some(Value::Text(name)) => role_named(call, name.as_str())?,
        other => RoleId(other.and_then(Value::as_i64).and_then(|oid| u32::try_from(oid).ok()).unwrap_or_default()),
    };
    let known = privileges_catalog(call).role(role).is_some();
    Ok(known.then(|| Cow::Owned(ActingRole::new(privileges_catalog(call), facts.database_id, role))))
}

fn role_named(call: &SessionFunctionCall<'_>, name: &str) -> Result<RoleId> {
    let found = privileges_catalog(call).role_named(name).map(|role| role.id);
    found.ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist")))
}

/// Rights as `SELECT, UPDATE WITH GRANT OPTION`: any of them is enough.
fn parse_privileges(text: &str, allowed: Rights) -> Result<Vec<(Rights, bool)>> {
    let one = |word: &str| {
        let word = word.trim();
        let upper = word.to_uppercase();
        let (name, option) = match upper.strip_suffix(" WITH GRANT OPTION") {
            Some(name) => (name, true),
            None => (upper.as_str(), false),
        };
        let right = Rights::named(name).filter(|right| allowed.has(*right));
        right.map(|right| (right, option)).ok_or_else(|| {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized privilege type: \"{word}\""))
        })
    };
    text.split(',').map(one).collect()
}

fn has_any_requested(wanted: &[(Rights, bool)], has: Rights, grantable: Rights) -> Value {
    Value::Bool(wanted.iter().any(|(right, option)| if *option { grantable.has(*right) } else { has.has(*right) }))
}

fn has_privilege(call: &SessionFunctionCall<'_>, class: ObjectClass) -> Result<Value> {
    let usual = if class == ObjectClass::Column { 3 } else { 2 };
    let first = usize::from(call.args.len() > usual);
    let wanted = parse_privileges(call.text(call.args.len() - 1), class.all_existing_rights())?;
    let Some(actor) = role_to_check(call, first == 1)? else { return Ok(Value::Null) };
    let Some(id) = object_argument(call, class, first)? else { return Ok(Value::Null) };
    let view = privileges_catalog(call);
    let class = if class == ObjectClass::Column { ObjectClass::Table } else { class };
    let class = if class == ObjectClass::Table { class_of(view, id) } else { class };
    let (mut has, mut grantable) = (actor.rights_on(view, class, id), actor.grantable_on(view, class, id));
    if class == ObjectClass::Table && actor.can_maintain(view, id) {
        has = has.union_with(Rights::MAINTAIN);
    }
    if usual == 3 {
        let Some(column) = column_argument(call, id, first + 1)? else { return Ok(Value::Null) };
        has = has.union_with(actor.rights_on_column(view, id, column));
        let acl = view.ownership(ObjectClass::Table, id).and_then(|known| known.column_acl(column).cloned());
        let own = view
            .owner(class, id)
            .map(|owner| acl.unwrap_or_default().grantable_by(owner, |it| actor.has_privileges_of(it)));
        grantable = grantable.union_with(own.unwrap_or(Rights::NONE));
    }
    Ok(has_any_requested(&wanted, has, grantable))
}

fn has_any_column_privilege(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let first = usize::from(call.args.len() > 2);
    let wanted = parse_privileges(call.text(call.args.len() - 1), ObjectClass::Column.grant_all_rights())?;
    let Some(actor) = role_to_check(call, first == 1)? else { return Ok(Value::Null) };
    let Some(id) = object_argument(call, ObjectClass::Table, first)? else { return Ok(Value::Null) };
    let view = privileges_catalog(call);
    let has = actor.rights_on(view, class_of(view, id), id).union_with(actor.rights_on_any_column(view, id));
    Ok(has_any_requested(&wanted, has, actor.grantable_on(view, class_of(view, id), id)))
}

/// Rights on settings cannot be granted, so only superusers have them. Other roles need none for the ordinary settings.
fn has_parameter_privilege(call: &SessionFunctionCall<'_>) -> Result<Value> {
    parse_privileges(call.text(call.args.len() - 1), ObjectClass::Parameter.grant_all_rights())?;
    Ok(role_to_check(call, call.args.len() > 2)?.map(|actor| actor.superuser).into())
}

/// The object that the argument at this position names; `None` for an unknown OID.
fn object_argument(call: &SessionFunctionCall<'_>, class: ObjectClass, place: usize) -> Result<Option<u32>> {
    let (view, facts) = (statement_catalog(call), &call.env.facts);
    let Some(Value::Text(name)) = call.args.get(place) else {
        let id = u32::try_from(call.int(place)).unwrap_or_default();
        let exists = match class {
            ObjectClass::Database => view.databases().any(|database| database.id.0 == id),
            ObjectClass::Schema => view.schema_name(quorate_planner::catalog::SchemaId(id)).is_some(),
            ObjectClass::Function => system::function_name(id).is_some() || view.routine(id).is_some(),
            ObjectClass::Table | ObjectClass::Column | ObjectClass::Sequence => view.listed_relation(id).is_some(),
            _ => true,
        };
        return Ok(exists.then_some(id));
    };
    let name = name.as_str();
    let kind = class.name();
    let missing = |state: SqlState| Error::new(state, format!("{kind} \"{name}\" does not exist"));
    let found = match class {
        ObjectClass::Database => view
            .database_named(name)
            .map(|database| database.id.0)
            .ok_or_else(|| missing(SqlState::INVALID_CATALOG_NAME))?,
        ObjectClass::Schema => {
            let found = view.schema_named(facts.database_id, name);
            found.ok_or_else(|| missing(SqlState::INVALID_SCHEMA_NAME))?.0
        }
        ObjectClass::Function => {
            let bare = name.split('(').next().unwrap_or_default().trim();
            let found = system::functions_named(bare.strip_prefix("pg_catalog.").unwrap_or(bare)).first();
            let exact = call.types.names.as_ref().and_then(|names| names.oid_of_signature(name));
            exact.or(found.copied()).ok_or_else(|| missing(SqlState::UNDEFINED_FUNCTION))?
        }
        ObjectClass::Type => Value::parse(name, &Type::Regtype, call.types)?.as_i64().unwrap_or_default() as u32,
        ObjectClass::Language if ["internal", "c", "sql", "plpgsql"].contains(&name) => 0,
        ObjectClass::Tablespace if name.starts_with("pg_") => 0,
        ObjectClass::Collation
        | ObjectClass::Publication
        | ObjectClass::Statistics
        | ObjectClass::Language
        | ObjectClass::Tablespace
        | ObjectClass::Parameter => {
            return Err(missing(SqlState::UNDEFINED_OBJECT));
        }
        _ => {
            let relation = view.listed_relation_named(&facts.search_path, name)?;
            if class == ObjectClass::Sequence && !matches!(relation, ListedRelation::Relation(Relation::Sequence(_))) {
                let message = format!("\"{name}\" is not a sequence");
                return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message));
            }
            relation.oid()
        }
    };
    Ok(Some(found))
}

/// The column that the argument names, or numbers.
fn column_argument(call: &SessionFunctionCall<'_>, relation: u32, place: usize) -> Result<Option<ColumnId>> {
    let Some(relation) = statement_catalog(call).listed_relation(relation) else { return Ok(None) };
    if let Some(Value::Text(name)) = call.args.get(place) {
        return relation.column_named(name.as_str()).map(Some);
    }
    let column = ColumnId::of_number(call.int(place));
    Ok(relation.column_name(column).map(|_| column))
}

/// `pg_has_role([user,] role, privilege)`
fn has_role(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let first = usize::from(call.args.len() > 2);
    let database = call.env.facts.database_id;
    let Some(actor) = role_to_check(call, first == 1)? else { return Ok(Value::Null) };
    let role = match call.args.get(first) {
        Some(Value::Text(name)) => role_named(call, name.as_str())?,
        _ => RoleId(u32::try_from(call.int(first)).unwrap_or_default()),
    };
    let word = call.text(call.args.len() - 1).trim();
    let upper = word.to_uppercase();
    let asks_admin = ["ADMIN", "GRANT"].iter().any(|option| upper.ends_with(&format!(" WITH {option} OPTION")));
    let kind = upper.split_whitespace().next().unwrap_or_default();
    match kind {
        "MEMBER" | "USAGE" if asks_admin => {
            Ok(Value::Bool(privileges_catalog(call).is_admin(actor.role, role, database)))
        }
        "MEMBER" if upper == kind => {
            let is_member = || privileges_catalog(call).roles_of(actor.role, database, false).contains(&role);
            Ok(Value::Bool(actor.superuser || is_member()))
        }
        "SET" if upper == kind => Ok(Value::Bool(privileges_catalog(call).is_member(actor.role, role, database))),
        "USAGE" if upper == kind => Ok(Value::Bool(actor.has_privileges_of(role))),
        _ => {
            let message = format!("unrecognized privilege type: \"{word}\"");
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
        }
    }
}

/// An access list as the catalogs show it.
pub fn acl_value(view: &CatalogView, acl: &Acl) -> Value {
    let items = acl.0.iter().map(|item| text_value(item.to_text(|role| role_text(view, role)))).collect();
    Value::Array(Arc::new(Array::new(Type::Text, items)))
}

/// A role's name in an access list: quoted unless it is made of letters, digits and `_`.
fn role_text(view: &CatalogView, role: RoleId) -> String {
    match view.role(role) {
        None => role.to_string(),
        Some(role) if role.name.chars().all(|c| c.is_alphanumeric() || c == '_') => role.name.clone(),
        Some(role) => format!("\"{}\"", role.name.replace('"', "\"\"")),
    }
}

/// `acldefault(kind, owner)`: the default privileges of an object's owner and of PUBLIC.
fn acl_default(call: &SessionFunctionCall<'_>) -> Value {
    let owner = RoleId(u32::try_from(call.int(1)).unwrap_or_default());
    let class = match call.text(0) {
        "c" => ObjectClass::Column,
        "r" => ObjectClass::Table,
        "s" => ObjectClass::Sequence,
        "d" => ObjectClass::Database,
        "f" => ObjectClass::Function,
        "l" => ObjectClass::Language,
        "T" => ObjectClass::Type,
        "n" => ObjectClass::Schema,
        "t" => ObjectClass::Tablespace,
        "p" => ObjectClass::Parameter,
        // Foreign servers and their wrappers, of which there are none.
        _ => return acl_value(statement_catalog(call), &Acl::default()),
    };
    acl_value(statement_catalog(call), &Acl::default_of(class, owner))
}

/// `makeaclitem(grantee, grantor, privilege, is_grantable)`
fn make_acl_item(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let role = |place| RoleId(u32::try_from(call.int(place)).unwrap_or_default());
    let name = call.text(2);
    let rights = Rights::named(name).ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized privilege type: \"{name}\""))
    })?;
    let grantable = if call.optional_arg(3).is_some_and(Value::is_true) { rights } else { Rights::NONE };
    let item = AclItem { grantee: role(0), grantor: role(1), rights, grantable };
    Ok(text_value(item.to_text(|role| role_text(statement_catalog(call), role))))
}

/// `aclexplode(acl)`: grantor, grantee, privilege, grantable, of each right in the list.
fn acl_explode(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let (view, Value::Array(acl)) = (statement_catalog(call), call.arg(0)) else { return Ok(Value::Null) };
    let role = |name: &str| {
        let by_number = || name.parse().ok().map(RoleId);
        view.role_named(name).map(|role| role.id).or_else(by_number)
    };
    let mut rows = ListBuilder::default();
    for text in acl.values().iter().filter_map(Value::as_str) {
        let item = AclItem::parse(text, role).ok_or_else(|| {
            Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid access list item: \"{text}\""))
        })?;
        for (right, name) in item.rights.iter_named() {
            let grantable = Value::Bool(item.grantable.has(right));
            let row = [Value::Oid(item.grantor.0), Value::Oid(item.grantee.0), text_value(name), grantable];
            rows.push(Value::Record(row.into()))?;
        }
    }
    Ok(rows.finish(Type::Record))
}

/// Fails unless the current role may use a sequence in one of these ways. The sequence of an identity column is covered by
/// the right to write to its table.
pub fn check_sequence_privilege(env: &Env, id: SequenceId, rights: Rights) -> Result<()> {
    let (actor, view) = (&env.facts.actor, &env.facts.rights);
    if actor.superuser || !actor.rights_on(view, ObjectClass::Sequence, id.0).intersect_with(rights).is_none() {
        return Ok(());
    }
    let table = view.sequence(id).and_then(|sequence| sequence.owned_by).and_then(|(table, column)| {
        let table = view.table(table)?;
        table.column(column)?.identity.map(|_| table.id.0)
    });
    let writes =
        |table| actor.rights_on(view, ObjectClass::Table, table).union_with(actor.rights_on_any_column(view, table));
    let changes = Rights::INSERT.union_with(Rights::UPDATE);
    if rights.has(Rights::USAGE) && table.is_some_and(|table| !writes(table).intersect_with(changes).is_none()) {
        return Ok(());
    }
    quorate_planner::plan::needs::fail_object_denied(view, ObjectClass::Sequence, id.0)
}
