//! GRANT and REVOKE of rights, and ALTER DEFAULT PRIVILEGES.
//!
//! A grant is recorded under the role with the grant option: the owner, if the owner or a superuser runs it. A role that
//! may grant only some of the privileges gets a warning.

use super::role::{role_of, roles_of};
use crate::ddl::writer::CatalogWriter;
use crate::notice::Notice;
use crate::upgrade::cluster_version_error;
use quorate_planner::catalog::access::acl::{Acl, AclChange, GrantRoles, ObjectClass, PUBLIC_ROLE, Rights};
use quorate_planner::catalog::{ColumnId, DefaultAcl, Descriptor, Ownership, Relation, RoleId, SchemaId};
use quorate_planner::parser::{GrantClauses, RoleSpec};
use quorate_planner::plan::needs::{check_role_membership, fail_object_denied, object_name};
use quorate_sort::IndirectSort;
use quorate_storage::Feature;
use quorate_types::error::{Error, Result, SqlState};

/// The rights that a statement names, for one class of objects.
struct RequestedRights {
    /// ALL rather than a list.
    all: bool,
    rights: Rights,
    /// Names of columns, with the rights on them.
    columns: Vec<(String, Rights)>,
}

/// The object or column that an access list belongs to.
struct AclTarget<'a> {
    class: ObjectClass,
    id: u32,
    column: Option<(ColumnId, &'a str)>,
    owner: RoleId,
    /// The list that is searched for grant options. For a column it includes that of the table.
    options: Acl,
}

fn invalid_grant_error<T>(message: impl Into<std::borrow::Cow<'static, str>>) -> Result<T> {
    Err(Error::new(SqlState::INVALID_GRANT_OPERATION, message))
}

/// With `as_tables`, the objects were named without SEQUENCE, so the rights of both tables and sequences are accepted.
fn requested_rights(grant: &GrantClauses, class: ObjectClass, as_tables: bool) -> Result<RequestedRights> {
    let both = ObjectClass::Table.all_existing_rights().union_with(ObjectClass::Sequence.grant_all_rights());
    let (allowed, shown) = if as_tables { (both, "relation") } else { (class.all_existing_rights(), class.name()) };
    let mut wanted = RequestedRights { all: false, rights: Rights::NONE, columns: Vec::new() };
    for granted in &grant.granted {
        let of_columns = !granted.columns.is_empty();
        let (allowed, shown) =
            if of_columns { (ObjectClass::Column.grant_all_rights(), "column") } else { (allowed, shown) };
        if of_columns && class != ObjectClass::Table {
            return invalid_grant_error("column privileges are only valid for relations");
        }
        let right = match Rights::named(&granted.name) {
            _ if granted.name == "all" && of_columns => allowed,
            _ if granted.name == "all" && grant.grant => class.grant_all_rights(),
            _ if granted.name == "all" => class.all_existing_rights(),
            Some(right) if allowed.has(right) => right,
            Some(_) => {
                let name = granted.name.to_uppercase();
                return invalid_grant_error(format!("invalid privilege type {name} for {shown}"));
            }
            None => {
                let message = format!("unrecognized privilege type \"{}\"", granted.name);
                return Err(Error::new(SqlState::SYNTAX_ERROR, message));
            }
        };
        if of_columns {
            wanted.columns.extend(granted.columns.iter().map(|column| (column.clone(), right)));
        } else {
            wanted.all |= granted.name == "all";
            wanted.rights = wanted.rights.union_with(right);
        }
    }
    Ok(wanted)
}

/// The ids of the grantees.
fn grantees(writer: &CatalogWriter<'_, '_>, specs: &[RoleSpec]) -> Result<Vec<RoleId>> {
    let id = |spec: &RoleSpec| match spec {
        RoleSpec::Public => Ok(PUBLIC_ROLE),
        spec => role_of(writer, spec).map(|role| role.id),
    };
    specs.iter().map(id).collect()
}

/// GRANT and REVOKE of rights on these objects.
pub async fn grant_or_revoke_rights(
    writer: &mut CatalogWriter<'_, '_>,
    grant: &GrantClauses,
    objects: &[(ObjectClass, u32)],
    as_tables: bool,
) -> Result<()> {
    if let Some(by) = &grant.by
        && role_of(writer, by)?.id != writer.acting_role().role
    {
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, "grantor must be current user"));
    }
    let grantees = grantees(writer, &grant.grantees)?;
    for (class, id) in objects.iter().copied() {
        let mut wanted = requested_rights(grant, class, as_tables)?;
        let foreign = wanted.rights.without(class.all_existing_rights());
        if !foreign.is_none() && class == ObjectClass::Sequence {
            let name = object_name(&writer.view, class, id);
            let text = format!("sequence \"{name}\" only supports USAGE, SELECT, and UPDATE privileges");
            writer.context.env.notice(Notice::warning(SqlState::INVALID_GRANT_OPERATION, text));
            wanted.rights = wanted.rights.intersect_with(class.grant_all_rights());
        } else if let Some((_, name)) = foreign.iter_named().next() {
            return invalid_grant_error(format!("invalid privilege type {name} for table"));
        }
        if grant.grant
            && wanted.rights.has(Rights::MAINTAIN)
            && !writer.context.client.version().has(Feature::NewerSchemas)
        {
            let message =
                format!("the privilege MAINTAIN needs cluster version {}", Feature::NewerSchemas.min_version());
            return Err(cluster_version_error(message));
        }
        let ownership = record_with_grant(writer, grant, &wanted, class, id, &grantees)?;
        writer.put_ownership(class, id, ownership).await?;
    }
    Ok(())
}

/// The record of an object with the grant in it.
fn record_with_grant(
    writer: &CatalogWriter<'_, '_>,
    grant: &GrantClauses,
    wanted: &RequestedRights,
    class: ObjectClass,
    id: u32,
    grantees: &[RoleId],
) -> Result<Ownership> {
    let mut ownership = writer.ownership(class, id);
    let owner = ownership.owner;
    let whole = writer.view.acl(class, id).into_owned();
    if !wanted.rights.is_none() {
        let mut acl = whole.clone();
        let on = AclTarget { class, id, column: None, owner, options: whole.clone() };
        change_acl(writer, grant, wanted.rights, wanted.all, &mut acl, &on, grantees)?;
        ownership.acl = Some(acl);
    }
    if class != ObjectClass::Table {
        return Ok(ownership);
    }
    let mut columns = Vec::with_capacity(wanted.columns.len());
    for (name, rights) in &wanted.columns {
        columns.push((column_named(writer, id, name)?, name.clone(), *rights));
    }
    let of_columns = wanted.rights.intersect_with(ObjectClass::Column.grant_all_rights());
    if !grant.grant && !of_columns.is_none() {
        // Rights revoked on a table are revoked on its columns too.
        columns.extend(ownership.columns.iter().map(|(column, _)| (*column, String::new(), of_columns)));
    }
    for (column, name, rights) in columns {
        let mut acl = ownership.column_acl(column).cloned().unwrap_or_default();
        let options = Acl(whole.0.iter().chain(&acl.0).copied().collect());
        let on = AclTarget { class, id, column: Some((column, &name)), owner, options };
        change_acl(writer, grant, rights, rights == ObjectClass::Column.grant_all_rights(), &mut acl, &on, grantees)?;
        ownership.columns.retain(|(known, _)| *known != column);
        if !acl.0.is_empty() {
            ownership.columns.push((column, acl));
        }
    }
    ownership.columns.indirect_sort_by_key(|(column, _)| *column);
    Ok(ownership)
}

fn column_named(writer: &CatalogWriter<'_, '_>, relation: u32, name: &str) -> Result<ColumnId> {
    let found = match writer.view.relation(relation) {
        Some(Relation::Table(table)) => table.attribute_named(name).map(|column| column.id),
        Some(Relation::Virtual(table)) => {
            let place = table.columns.iter().position(|(column, _)| *column == name);
            place.and_then(|place| u32::try_from(place + 1).ok()).map(ColumnId)
        }
        _ => None,
    };
    found.ok_or_else(|| {
        let relation = object_name(&writer.view, ObjectClass::Table, relation);
        let message = format!("column \"{name}\" of relation \"{relation}\" does not exist");
        Error::new(SqlState::UNDEFINED_COLUMN, message)
    })
}

/// Changes an access list as far as the current role may.
fn change_acl(
    writer: &CatalogWriter<'_, '_>,
    grant: &GrantClauses,
    wanted: Rights,
    all: bool,
    acl: &mut Acl,
    on: &AclTarget<'_>,
    grantees: &[RoleId],
) -> Result<()> {
    let (grantor, available) = best_grantor(writer, wanted, on);
    if available.is_none() {
        let (actor, view) = (writer.acting_role(), &writer.view);
        let of_column = on.column.map_or(Rights::NONE, |(column, _)| actor.rights_on_column(view, on.id, column));
        let any = actor
            .rights_on(view, on.class, on.id)
            .union_with(actor.grantable_on(view, on.class, on.id))
            .union_with(of_column);
        if any.intersect_with(on.class.all_existing_rights()).is_none() {
            let Some((_, column)) = on.column else { return fail_object_denied(view, on.class, on.id) };
            let relation = object_name(view, on.class, on.id);
            let message = format!("permission denied for column \"{column}\" of relation \"{relation}\"");
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        }
    }
    let now = wanted.intersect_with(available);
    if now != wanted && (now.is_none() || !all) {
        warn_incomplete_grant(writer, grant, now.is_none(), on);
    }
    let (view, database) = (writer.view.clone(), writer.database());
    let holds = |role: RoleId, other: RoleId| view.role_has_privileges_of(role, other, database);
    let how = AclChange { grant: grant.grant, option: grant.option, cascade: grant.cascade };
    let mut each = grantees.iter().filter(|_| !now.is_none());
    each.try_for_each(|grantee| {
        acl.apply_change(how, GrantRoles { grantee: *grantee, grantor, owner: on.owner }, now, &holds)
    })
}

fn warn_incomplete_grant(writer: &CatalogWriter<'_, '_>, grant: &GrantClauses, nothing: bool, on: &AclTarget<'_>) {
    let relation = object_name(&writer.view, on.class, on.id);
    let of = match on.column {
        Some((_, column)) => format!("column \"{column}\" of relation \"{relation}\""),
        None => format!("\"{relation}\""),
    };
    let some = if nothing { "no" } else { "not all" };
    let (state, done) = if grant.grant {
        (SqlState::WARNING_PRIVILEGE_NOT_GRANTED, "were granted")
    } else {
        (SqlState::WARNING_PRIVILEGE_NOT_REVOKED, "could be revoked")
    };
    writer.context.env.notice(Notice::warning(state, format!("{some} privileges {done} for {of}")));
}

/// The grantor to record, and the rights that it may grant: the owner if the current role has the owner's rights, else the
/// one of its roles with the most grant options.
fn best_grantor(writer: &CatalogWriter<'_, '_>, wanted: Rights, on: &AclTarget<'_>) -> (RoleId, Rights) {
    let actor = writer.acting_role();
    if actor.has_privileges_of(on.owner) {
        return (on.owner, wanted);
    }
    let mut best = (actor.role, Rights::NONE);
    for role in std::iter::once(actor.role).chain(actor.inherited_roles()) {
        let available = on.options.grantable_by(on.owner, |other| other == role).intersect_with(wanted);
        if available.0.count_ones() > best.1.0.count_ones() {
            best = (role, available);
        }
    }
    best
}

/// The letter by which PostgreSQL keeps default rights on objects of a class.
pub fn default_acl_type_code(class: ObjectClass) -> char {
    match class {
        ObjectClass::Sequence => 'S',
        ObjectClass::Function => 'f',
        ObjectClass::Type => 'T',
        // No default rights have this letter.
        ObjectClass::Collation | ObjectClass::Publication | ObjectClass::Statistics => 'C',
        ObjectClass::Schema => 'n',
        _ => 'r',
    }
}

/// ALTER DEFAULT PRIVILEGES.
pub async fn alter_default_privileges(
    writer: &mut CatalogWriter<'_, '_>,
    roles: &[RoleSpec],
    schemas: &[String],
    grant: &GrantClauses,
    kind: &str,
) -> Result<()> {
    let class = match kind {
        "tables" => ObjectClass::Table,
        "sequences" => ObjectClass::Sequence,
        "functions" => ObjectClass::Function,
        "types" => ObjectClass::Type,
        _ => ObjectClass::Schema,
    };
    if class == ObjectClass::Schema && !schemas.is_empty() {
        return invalid_grant_error("cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS");
    }
    if grant.granted.iter().any(|granted| !granted.columns.is_empty()) {
        return invalid_grant_error("default privileges cannot be set for columns");
    }
    let rights = requested_rights(grant, class, false)?.rights;
    let grantees = grantees(writer, &grant.grantees)?;
    let own = [RoleSpec::CurrentUser];
    let mut places: Vec<Option<SchemaId>> = Vec::new();
    for name in schemas {
        let found = writer.view.schema_named(writer.database(), name);
        let missing = || Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist"));
        places.push(Some(found.ok_or_else(missing)?));
    }
    if places.is_empty() {
        places.push(None);
    }
    for role in roles_of(writer, if roles.is_empty() { &own } else { roles })? {
        let (view, database) = (writer.view.clone(), writer.database());
        check_role_membership(&view, &writer.acting_role(), role.id, database)?;
        let holds = |role: RoleId, other: RoleId| view.role_has_privileges_of(role, other, database);
        let mut role = role.as_ref().clone();
        for schema in &places {
            let base = if schema.is_some() { Acl::default() } else { Acl::default_of(class, role.id) };
            let kind = default_acl_type_code(class);
            let defaults = &mut role.record.defaults;
            let place = defaults.iter().position(|known| known.is_for(database, *schema, kind));
            let known = place.map(|place| defaults.remove(place));
            let (id, mut acl) = match known {
                Some(known) => (known.id, known.acl),
                None => (writer.id().await?, base.clone()),
            };
            let how = AclChange { grant: grant.grant, option: grant.option, cascade: grant.cascade };
            for grantee in &grantees {
                acl.apply_change(
                    how,
                    GrantRoles { grantee: *grantee, grantor: role.id, owner: role.id },
                    rights,
                    &holds,
                )?;
            }
            acl.0.indirect_sort_by_key(|item| (item.grantee, item.grantor));
            if !acl.is_same(&base) {
                defaults.push(DefaultAcl { id, database, schema: *schema, kind, acl });
            }
        }
        writer.put(Descriptor::Role(role)).await?;
    }
    Ok(())
}
