//! Owners: OWNER TO, REASSIGN OWNED, DROP OWNED, and the dependencies that block DROP ROLE.

use super::role::{role_of, roles_of};
use crate::ddl::drop;
use crate::ddl::writer::CatalogWriter;
use crate::notice::Notice;
use crate::subscription::{self, Subscription};
use quorate_planner::catalog::access::acl::{Acl, ObjectClass, Rights};
use quorate_planner::catalog::{
    ActingRole, CatalogView, DatabaseId, Descriptor, ObjectAddress, Ownership, POSTGRES_ROLE, Relation, Role, RoleId,
    TableId,
};
use quorate_planner::parser::RoleSpec;
use quorate_planner::plan::needs::{check_role_membership, fail_object_denied};
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// An object that can have an owner.
type OwnableObject = (ObjectClass, u32);

/// OWNER TO.
pub async fn set(writer: &mut CatalogWriter<'_, '_>, (class, id): OwnableObject, owner: &RoleSpec) -> Result<()> {
    let new = role_of(writer, owner)?;
    let relation = if class == ObjectClass::Table { writer.view.relation(id) } else { None };
    if let Some(relation @ Relation::Index(..)) = relation {
        let text = format!("cannot change owner of index \"{}\"", relation.name());
        let hint = "Change the ownership of the index's table, instead.".to_owned();
        let notice = Notice::warning(SqlState::WRONG_OBJECT_TYPE, text);
        writer.context.env.notice(Notice { hint: Some(hint), ..notice });
        return Ok(());
    }
    if writer.view.owner(class, id) == Some(new.id) {
        return Ok(());
    }
    refuse_column_sequence(writer, class, id)?;
    let (view, actor) = (writer.view.clone(), writer.acting_role());
    check_role_membership(&view, &actor, new.id, writer.database())?;
    let schema = view.descriptor(id).and_then(|descriptor| descriptor.schema());
    if let Some(schema) = schema.filter(|_| !actor.superuser) {
        let owner = ActingRole::new(&view, writer.database(), new.id);
        if !owner.rights_on(&view, ObjectClass::Schema, schema.0).has(Rights::CREATE) {
            return fail_object_denied(&view, ObjectClass::Schema, schema.0);
        }
    }
    crate::ddl::publication::check_new_owner(writer, id, new.id)?;
    transfer_ownership(writer, (class, id), new.id).await
}

/// The sequence of a column belongs to the owner of the table.
fn refuse_column_sequence(writer: &CatalogWriter<'_, '_>, class: ObjectClass, id: u32) -> Result<()> {
    let Some(Relation::Sequence(sequence)) = writer.view.relation(id).filter(|_| class == ObjectClass::Sequence) else {
        return Ok(());
    };
    let Some(table) = sequence.owned_by.and_then(|(table, _)| writer.view.table(table)) else { return Ok(()) };
    let message = format!("cannot change owner of sequence \"{}\"", sequence.name);
    let detail = format!("Sequence \"{}\" is linked to table \"{}\".", sequence.name, table.name);
    Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message).with_detail(detail))
}

/// Gives an object to another owner, with the sequences of its columns; rights that the old one had granted count as
/// granted by the new one.
async fn transfer_ownership(writer: &mut CatalogWriter<'_, '_>, (class, id): OwnableObject, new: RoleId) -> Result<()> {
    let mut objects = vec![(class, id)];
    objects.extend(writer.view.sequences_owned_by(id).map(|it| (ObjectClass::Sequence, it.id.0)));
    for (class, id) in objects {
        let mut ownership = writer.ownership(class, id);
        let old = std::mem::replace(&mut ownership.owner, new);
        let columns = ownership.columns.iter_mut().map(|(_, acl)| acl);
        ownership.acl.iter_mut().chain(columns).for_each(|acl| acl.change_owner(old, new));
        writer.put_ownership(class, id, ownership).await?;
    }
    Ok(())
}

/// The schemas of a database, the objects in them, and its publications.
fn objects_in(view: &CatalogView, database: DatabaseId) -> impl Iterator<Item = OwnableObject> {
    let all = view
        .child_objects(database.0)
        .flat_map(|schema| std::iter::once(schema).chain(view.child_objects(schema.id())));
    let publications = view.publications(database).map(|it| (ObjectClass::Publication, it.id));
    all.filter_map(|it| Some((it.class()?, it.id()))).chain(publications)
}

/// All databases, and everything in the current one, by id.
fn ownable_objects(writer: &CatalogWriter<'_, '_>) -> Vec<OwnableObject> {
    let databases = writer.view.databases().map(|it| (ObjectClass::Database, it.id.0));
    let mut objects: Vec<OwnableObject> = databases.chain(objects_in(&writer.view, writer.database())).collect();
    objects.indirect_sort_by_key(|(_, id)| *id);
    objects
}

/// The roles whose objects are changed; the current role must have their rights.
fn affected_roles(
    writer: &CatalogWriter<'_, '_>,
    specs: &[RoleSpec],
    verb: &str,
    what: &str,
) -> Result<Vec<Arc<Role>>> {
    let roles = roles_of(writer, specs)?;
    let actor = writer.acting_role();
    if roles.iter().any(|role| !actor.has_privileges_of(role.id)) {
        let message = format!("permission denied to {verb} objects");
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
    }
    if let Some(role) = roles.iter().find(|role| role.id == POSTGRES_ROLE) {
        let message = format!("cannot {what} role {} because they are required by the database system", role.name);
        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
    }
    Ok(roles)
}

/// REASSIGN OWNED.
pub async fn reassign(writer: &mut CatalogWriter<'_, '_>, from: &[RoleSpec], to: &RoleSpec) -> Result<()> {
    let roles = affected_roles(writer, from, "reassign", "reassign ownership of objects owned by")?;
    let new = role_of(writer, to)?;
    if !writer.acting_role().has_privileges_of(new.id) {
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "permission denied to reassign objects"));
    }
    for owned in subscription::read_all_validated(writer.context.txn).await? {
        if owned.database == writer.database() && roles.iter().any(|role| role.id == owned.owner) {
            owned.check_eligible_owner(&new)?;
            Subscription { owner: new.id, ..owned }.put(writer.context.txn);
            writer.changes_access = true;
        }
    }
    for (class, id) in ownable_objects(writer) {
        if roles.iter().any(|role| Some(role.id) == writer.view.owner(class, id)) {
            transfer_ownership(writer, (class, id), new.id).await?;
        }
    }
    Ok(())
}

/// DROP OWNED: drops the roles' objects in this database, and revokes their rights on other objects.
pub async fn drop_owned(writer: &mut CatalogWriter<'_, '_>, specs: &[RoleSpec], cascade: bool) -> Result<()> {
    let roles = affected_roles(writer, specs, "drop", "drop objects owned by")?;
    let ids: Vec<RoleId> = roles.iter().map(|role| role.id).collect();
    let mut owned = Vec::new();
    for (class, id) in ownable_objects(writer) {
        if writer.view.owner(class, id).is_some_and(|owner| ids.contains(&owner)) && class != ObjectClass::Database {
            owned.push(ObjectAddress::whole(id));
            continue;
        }
        let mut ownership = writer.ownership(class, id);
        if mentions_any_role(&ownership, &ids) {
            ownership.acl.iter_mut().chain(ownership.columns.iter_mut().map(|(_, acl)| acl)).for_each(|acl| {
                acl.remove_roles(&ids);
            });
            ownership.columns.retain(|(_, acl)| !acl.0.is_empty());
            writer.put_ownership(class, id, ownership).await?;
        }
    }
    drop::drop_objects(writer, &owned, cascade).await?;
    super::policy::remove_roles_from_policies(writer, &ids).await?;
    remove_default_privileges(writer, &ids).await
}

fn mentions_any_role(ownership: &Ownership, roles: &[RoleId]) -> bool {
    let names = |acl: &Acl| roles.iter().any(|role| acl.mentions_role(*role));
    ownership.acl.as_ref().is_some_and(names) || ownership.columns.iter().any(|(_, acl)| names(acl))
}

/// Removes the default privileges of these roles, and the grants to them in those of other roles.
async fn remove_default_privileges(writer: &mut CatalogWriter<'_, '_>, ids: &[RoleId]) -> Result<()> {
    let with_defaults: Vec<Arc<Role>> =
        writer.view.roles().filter(|role| !role.record.defaults.is_empty()).cloned().collect();
    for role in with_defaults {
        let mut changed = role.as_ref().clone();
        if ids.contains(&role.id) {
            changed.record.defaults.clear();
        }
        changed.record.defaults.iter_mut().for_each(|default| default.acl.remove_roles(ids));
        changed.record.defaults.retain(|default| !default.acl.0.is_empty());
        if changed != *role {
            writer.put(Descriptor::Role(changed)).await?;
        }
    }
    Ok(())
}

/// Fails if a role owns something, or has rights on something.
pub fn check_no_role_dependents(
    writer: &CatalogWriter<'_, '_>,
    role: &Role,
    subscriptions: &[Subscription],
) -> Result<()> {
    let mut lines = default_acl_detail_lines(writer, role);
    let owned = subscriptions.iter().filter(|it| it.owner == role.id);
    lines.extend(owned.map(|it| (it.id, format!("owner of subscription {}", it.name))));
    lines.extend(super::policy::policies_naming_role(writer, role.id));
    for (class, id) in ownable_objects(writer) {
        let Some(ownership) = writer.view.ownership(class, id) else { continue };
        let what = writer.describe(id);
        if ownership.owner == role.id {
            lines.push((id, format!("owner of {what}")));
        } else if ownership.acl.as_ref().is_some_and(|acl| acl.mentions_role(role.id)) {
            lines.push((id, format!("privileges for {what}")));
        }
        let table = writer.view.table(TableId(id));
        for (column, _) in ownership.columns.iter().filter(|(_, acl)| acl.mentions_role(role.id)) {
            let column = table.and_then(|table| table.column(*column)).map_or("", |column| &column.name);
            lines.push((id, format!("privileges for column {column} of {what}")));
        }
    }
    lines.indirect_sort_by_key(|(id, _)| *id);
    let mut lines: Vec<String> = lines.into_iter().map(|(_, line)| line).collect();
    lines.extend(other_database_dependents(writer, role));
    if lines.is_empty() {
        return Ok(());
    }
    let message = format!("role \"{}\" cannot be dropped because some objects depend on it", role.name);
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).with_detail(lines.join("\n")))
}

fn default_acl_detail_lines(writer: &CatalogWriter<'_, '_>, role: &Role) -> Vec<(u32, String)> {
    let mut lines = Vec::new();
    for owner in writer.view.roles() {
        for default in &owner.record.defaults {
            let relation = if owner.id == role.id { "owner of" } else { "privileges for" };
            if owner.id != role.id && !default.acl.mentions_role(role.id) {
                continue;
            }
            let kind = match default.kind {
                'r' => "relations",
                'S' => "sequences",
                'f' => "functions",
                'T' => "types",
                _ => "schemas",
            };
            let schema = default.schema.and_then(|schema| writer.view.schema_name(schema));
            let place = schema.map(|schema| format!(" in schema {schema}")).unwrap_or_default();
            let what = format!("default privileges on new {kind} belonging to role {}{place}", owner.name);
            lines.push((default.id, format!("{relation} {what}")));
        }
    }
    lines
}

/// Counts the objects in other databases that depend on a role.
fn other_database_dependents(writer: &CatalogWriter<'_, '_>, role: &Role) -> Vec<String> {
    let view = &writer.view;
    let needs = |class, id| {
        view.ownership(class, id).is_some_and(|known| known.owner == role.id || mentions_any_role(known, &[role.id]))
    };
    let mut lines = Vec::new();
    for database in view.databases().filter(|database| database.id != writer.database()) {
        match objects_in(view, database.id).filter(|(class, id)| needs(*class, *id)).count() {
            0 => {}
            1 => lines.push(format!("1 object in database {}", database.name)),
            count => lines.push(format!("{count} objects in database {}", database.name)),
        }
    }
    lines
}
