//! Roles: their attributes, memberships and default settings.
//!
//! The rules are those of PostgreSQL 15: superusers change superusers, CREATEROLE changes the others, and every role its
//! own password and settings. Under `createrole_needs_admin` they are those of PostgreSQL 16: CREATEROLE changes only the
//! roles on which it has the admin option, and gets that option on the roles that it creates.
//!
//! Invariant: a role under that setting cannot make or empower a role that is free of it.

use super::{owner, password};
use crate::catalog::store::NameKind;
use crate::ddl::writer::{CatalogWriter, name_taken_error};
use crate::notice::Notice;
use crate::settings::{self, canonical_name, join_list_value};
use crate::upgrade::cluster_version_error;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::access::rights::DATABASE_OWNER_ROLE;
use quorate_planner::catalog::{
    CREATEROLE_NEEDS_ADMIN, DatabaseId, Descriptor, Membership, MembershipLimits, POSTGRES_ROLE, ROOT_ROLE, Role,
    RoleId, RoleRecord, RoleSettings,
};
use quorate_planner::parser::{GrantClauses, MembershipOptions, RoleOption, RoleSpec, SettingChange};
use quorate_planner::plan::needs::fail_must_be_owner;
use quorate_storage::Feature;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use std::sync::Arc;

fn permission_denied_error<T>(message: impl Into<std::borrow::Cow<'static, str>>) -> Result<T> {
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message))
}

fn require_permission(allowed: bool, message: &'static str) -> Result<()> {
    if allowed { Ok(()) } else { permission_denied_error(message) }
}

/// The role that a statement names.
pub fn role_of(writer: &CatalogWriter<'_, '_>, spec: &RoleSpec) -> Result<Arc<Role>> {
    let facts = &writer.context.env.facts;
    let missing = |name: &str| Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"));
    match spec {
        RoleSpec::Named(name) => writer.view.role_named(name).cloned().ok_or_else(|| missing(name)),
        RoleSpec::CurrentUser => writer.view.role(facts.actor.role).cloned().ok_or_else(|| missing(&facts.actor.name)),
        RoleSpec::SessionUser => writer.view.role(facts.session).cloned().ok_or_else(|| missing("session_user")),
        RoleSpec::Public => Err(missing("public")),
    }
}

/// The roles that a statement names.
pub fn roles_of(writer: &CatalogWriter<'_, '_>, specs: &[RoleSpec]) -> Result<Vec<Arc<Role>>> {
    specs.iter().map(|spec| role_of(writer, spec)).collect()
}

fn refuse_reserved_name(name: &str) -> Result<()> {
    if !name.starts_with("pg_") {
        return Ok(());
    }
    let error = Error::new(SqlState::RESERVED_NAME, format!("role name \"{name}\" is reserved"));
    Err(error.with_detail("Role names starting with \"pg_\" are reserved."))
}

/// The verifier to store for `PASSWORD '...'`. An empty password allows no login.
fn verifier(writer: &CatalogWriter<'_, '_>, password: Option<&str>) -> Result<Option<String>> {
    let env = &writer.context.env;
    match password {
        None => Ok(None),
        Some("") => {
            env.notice(Notice::new("empty string is not a valid password, clearing password"));
            Ok(None)
        }
        Some(given) => password::verifier_of(given, env.facts.runtime.random_bytes()).map(Some),
    }
}

/// Applies the options that set attributes of the role itself.
fn apply(writer: &CatalogWriter<'_, '_>, role: &mut Role, options: &[RoleOption]) -> Result<()> {
    use RoleOption as O;
    for option in options {
        match option {
            O::Superuser(on) => role.superuser = *on,
            O::Login(on) => role.login = *on,
            O::CreateDb(on) => {
                let has_it = writer.view.role(writer.acting_role().role).is_some_and(|own| own.record.create_db);
                let is_allowed = *on == role.record.create_db || has_it || !has_pg16_createrole(writer);
                require_permission(is_allowed, "must have CREATEDB to change the createdb attribute")?;
                role.record.create_db = *on;
            }
            O::CreateRole(on) => {
                role.record.create_role = *on;
                if *on && has_pg16_createrole(writer) {
                    limit_createrole(&mut role.record);
                }
            }
            O::Inherit(on) => role.record.inherit = *on,
            O::Replication(on) => role.record.replication = *on,
            O::BypassRls(on) => role.record.bypass_rls = *on,
            O::ConnectionLimit(limit) => {
                let limit = i32::try_from(*limit).ok().filter(|limit| *limit >= -1).ok_or_else(|| {
                    let message = format!("invalid connection limit: {limit}");
                    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
                })?;
                role.record.connection_limit = limit;
            }
            O::Password(password) => role.verifier = verifier(writer, password.as_deref())?,
            O::ValidUntil(time) => {
                let time = Value::parse(time, &Type::TIMESTAMPTZ, &writer.context.env.types)?;
                role.record.valid_until = match time {
                    Value::Timestamptz(micros) => Some(micros),
                    _ => None,
                };
            }
            O::InRoles(_) | O::Members(_) | O::Admins(_) => {}
        }
    }
    Ok(())
}

fn limit_createrole(record: &mut RoleRecord) {
    let place = record.settings.iter().position(|(database, _)| database.is_none());
    let mut settings = place.map_or_else(Vec::new, |place| record.settings.remove(place).1);
    settings.retain(|(name, _)| name != CREATEROLE_NEEDS_ADMIN);
    settings.push((CREATEROLE_NEEDS_ADMIN.to_owned(), "on".to_owned()));
    record.settings.push((None, settings));
}

/// Nodes of earlier releases would neither read nor enforce the limits of PostgreSQL 16.
fn require_pg16_role_support(writer: &CatalogWriter<'_, '_>, what: &str) -> Result<()> {
    require_feature(writer, Feature::NewerSchemas, what)
}

fn require_feature(writer: &CatalogWriter<'_, '_>, feature: Feature, what: &str) -> Result<()> {
    if writer.context.client.version().has(feature) {
        return Ok(());
    }
    let message = format!("{what} needs cluster version {}", feature.min_version());
    Err(cluster_version_error(message))
}

/// CREATE ROLE.
pub async fn create(
    writer: &mut CatalogWriter<'_, '_>,
    name: &str,
    if_not_exists: bool,
    options: &[RoleOption],
) -> Result<()> {
    use RoleOption as O;
    let actor = writer.acting_role();
    let sets = |wanted: RoleOption| options.contains(&wanted);
    if sets(O::Superuser(true)) {
        require_permission(actor.superuser, "must be superuser to create superusers")?;
    } else if sets(O::Replication(true)) {
        require_permission(actor.superuser, "must be superuser to create replication users")?;
    } else if sets(O::BypassRls(true)) {
        require_permission(actor.superuser, "must be superuser to create bypassrls users")?;
    } else {
        require_permission(may_create_roles(writer), "permission denied to create role")?;
    }
    refuse_reserved_name(name)?;
    if writer.view.role_named(name).is_some() {
        if !if_not_exists {
            return Err(name_taken_error(NameKind::Role, name));
        }
        let notice = Notice::new(format!("role \"{name}\" already exists, skipping"));
        writer.context.env.notice(Notice { sqlstate: SqlState::DUPLICATE_OBJECT, ..notice });
        return Ok(());
    }
    let id = RoleId(writer.id().await?);
    let record = RoleRecord::default();
    let mut role = Role { id, name: name.to_owned(), login: false, superuser: false, verifier: None, record };
    apply(writer, &mut role, options)?;
    writer.put(Descriptor::Role(role)).await?;
    if has_pg16_createrole(writer) {
        require_pg16_role_support(writer, CREATEROLE_NEEDS_ADMIN)?;
        let mut creator = role_by_id(writer, actor.role)?.as_ref().clone();
        let limits = MembershipLimits { inherit: Some(false), bars_set: true };
        creator.record.member_of.push(Membership { role: id, admin: true, grantor: POSTGRES_ROLE, limits });
        writer.put(Descriptor::Role(creator)).await?;
    }
    for option in options {
        let (roles, members, admin) = match option {
            O::InRoles(roles) => (roles_of(writer, roles)?, vec![id], false),
            O::Members(members) => (vec![role_by_id(writer, id)?], role_ids(writer, members)?, false),
            O::Admins(members) => (vec![role_by_id(writer, id)?], role_ids(writer, members)?, true),
            _ => continue,
        };
        for role in roles {
            add_members(writer, &role, &members, (admin, MembershipOptions::default()), actor.role).await?;
        }
    }
    Ok(())
}

fn role_by_id(writer: &CatalogWriter<'_, '_>, id: RoleId) -> Result<Arc<Role>> {
    writer.view.role(id).cloned().ok_or_else(|| Error::internal("a role is gone while it is changed"))
}

fn role_ids(writer: &CatalogWriter<'_, '_>, specs: &[RoleSpec]) -> Result<Vec<RoleId>> {
    Ok(roles_of(writer, specs)?.iter().map(|role| role.id).collect())
}

fn may_create_roles(writer: &CatalogWriter<'_, '_>) -> bool {
    let actor = writer.acting_role();
    actor.superuser || writer.view.role(actor.role).is_some_and(|role| role.record.create_role)
}

/// Whether the current role's CREATEROLE is that of PostgreSQL 16.
fn has_pg16_createrole(writer: &CatalogWriter<'_, '_>) -> bool {
    let actor = writer.acting_role();
    let of_role = writer.view.role(actor.role).is_some_and(|role| role.record.createrole_needs_admin());
    !actor.superuser && (of_role || writer.context.env.settings.get(CREATEROLE_NEEDS_ADMIN) == Some("on"))
}

/// Whether the current role's CREATEROLE reaches a role.
fn may_manage(writer: &CatalogWriter<'_, '_>, role: &Role) -> bool {
    may_create_roles(writer)
        && (!has_pg16_createrole(writer) || writer.view.is_admin(writer.acting_role().role, role.id, writer.database()))
}

/// ALTER ROLE with options.
pub async fn alter(writer: &mut CatalogWriter<'_, '_>, spec: &RoleSpec, options: &[RoleOption]) -> Result<()> {
    use RoleOption as O;
    let actor = writer.acting_role();
    let mut role = role_of(writer, spec)?.as_ref().clone();
    refuse_predefined(&role)?;
    let names = |kind: fn(&RoleOption) -> bool| options.iter().any(kind);
    if role.superuser || names(|it| matches!(it, O::Superuser(_))) {
        let message = "must be superuser to alter superuser roles or change superuser attribute";
        require_permission(actor.superuser, message)?;
    } else if role.record.replication || names(|it| matches!(it, O::Replication(_))) {
        let message = "must be superuser to alter replication roles or change replication attribute";
        require_permission(actor.superuser, message)?;
    } else if names(|it| matches!(it, O::BypassRls(_))) {
        require_permission(actor.superuser, "must be superuser to change bypassrls attribute")?;
    } else if !may_manage(writer, &role) {
        let is_own_password = actor.role == role.id && matches!(options, [O::Password(_)]);
        require_permission(is_own_password, "permission denied")?;
    }
    if let Some(O::InRoles(_) | O::Admins(_) | O::Members(_)) =
        options.iter().find(|option| matches!(option, O::InRoles(_) | O::Admins(_) | O::Members(_)))
    {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "members are changed by GRANT and REVOKE"));
    }
    apply(writer, &mut role, options)?;
    writer.put(Descriptor::Role(role)).await
}

/// Predefined roles cannot be changed.
fn refuse_predefined(role: &Role) -> Result<()> {
    if !role.name.starts_with("pg_") {
        return Ok(());
    }
    let error = Error::new(SqlState::RESERVED_NAME, format!("role name \"{}\" is reserved", role.name));
    Err(error.with_detail("Cannot alter reserved roles."))
}

/// ALTER ROLE ... RENAME TO.
pub async fn rename(writer: &mut CatalogWriter<'_, '_>, spec: &RoleSpec, name: &str) -> Result<()> {
    let actor = writer.acting_role();
    let role = role_of(writer, spec)?;
    for (id, what) in [(writer.context.env.facts.session, "session"), (actor.role, "current")] {
        if role.id == id {
            let message = format!("{what} user cannot be renamed");
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
    }
    refuse_reserved_name(&role.name)?;
    refuse_reserved_name(name)?;
    if writer.view.role_named(name).is_some() {
        return Err(name_taken_error(NameKind::Role, name));
    }
    if role.superuser {
        require_permission(actor.superuser, "must be superuser to rename superusers")?;
    } else {
        require_permission(may_manage(writer, &role), "permission denied to rename role")?;
    }
    writer.put(Descriptor::Role(Role { name: name.to_owned(), ..role.as_ref().clone() })).await
}

/// DROP ROLE.
pub async fn drop(writer: &mut CatalogWriter<'_, '_>, specs: &[RoleSpec], if_exists: bool) -> Result<()> {
    require_permission(may_create_roles(writer), "permission denied to drop role")?;
    let actor = writer.acting_role();
    let mut gone = Vec::new();
    for spec in specs {
        let RoleSpec::Named(name) = spec else {
            let message = "cannot use special role specifier in DROP ROLE";
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        };
        let Some(role) = writer.view.role_named(name).cloned() else {
            if !if_exists {
                return role_of(writer, spec).map(|_| ());
            }
            writer.context.env.notice(Notice::new(format!("role \"{name}\" does not exist, skipping")));
            continue;
        };
        for (id, what) in [(actor.role, "current"), (writer.context.env.facts.session, "session")] {
            if role.id == id {
                return Err(Error::new(SqlState::OBJECT_IN_USE, format!("{what} user cannot be dropped")));
            }
        }
        require_permission(!role.superuser || actor.superuser, "must be superuser to drop superusers")?;
        require_permission(may_manage(writer, &role), "permission denied to drop role")?;
        if [ROOT_ROLE, POSTGRES_ROLE].contains(&role.id) || role.name.starts_with("pg_") {
            let message = format!("cannot drop role {name} because it is required by the database system");
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message));
        }
        gone.push(role);
    }
    let subscriptions = crate::subscription::read_all_validated(writer.context.txn).await?;
    for role in gone {
        owner::check_no_role_dependents(writer, &role, &subscriptions)?;
        let members = members_of(writer, role.id);
        for mut member in members {
            member.record.member_of.retain(|membership| membership.role != role.id);
            writer.put(Descriptor::Role(member)).await?;
        }
        writer.remove(role.id.0).await?;
    }
    Ok(())
}

fn members_of(writer: &CatalogWriter<'_, '_>, role: RoleId) -> Vec<Role> {
    let is_member = |it: &&Arc<Role>| it.record.member_of.iter().any(|membership| membership.role == role);
    writer.view.roles().filter(is_member).map(|it| it.as_ref().clone()).collect()
}

/// GRANT and REVOKE of roles.
pub async fn grant_or_revoke_roles(writer: &mut CatalogWriter<'_, '_>, grant: &GrantClauses) -> Result<()> {
    let actor = writer.acting_role();
    let grantor = match &grant.by {
        Some(by) => role_of(writer, by)?.id,
        None => actor.role,
    };
    let members = role_ids(writer, &grant.grantees)?;
    if grant.membership.inherit.is_some() || grant.membership.set == Some(false) {
        require_pg16_role_support(writer, "a membership with the option INHERIT or SET")?;
    }
    for granted in &grant.granted {
        if !granted.columns.is_empty() {
            let message = "column names cannot be included in GRANT/REVOKE ROLE";
            return Err(Error::new(SqlState::INVALID_GRANT_OPERATION, message));
        }
        let role = role_of(writer, &RoleSpec::Named(granted.name.clone()))?;
        if grant.grant {
            add_members(writer, &role, &members, (grant.option, grant.membership), grantor).await?;
        } else {
            remove_members(writer, &role, &members, grant).await?;
        }
    }
    Ok(())
}

fn check_may_change_members(writer: &CatalogWriter<'_, '_>, role: &Role) -> Result<()> {
    let actor = writer.acting_role();
    if role.superuser {
        return require_permission(actor.superuser, "must be superuser to alter superusers");
    }
    if may_manage(writer, role) || writer.view.is_admin(actor.role, role.id, writer.database()) {
        return Ok(());
    }
    permission_denied_error(format!("must have admin option on role \"{}\"", role.name))
}

async fn add_members(
    writer: &mut CatalogWriter<'_, '_>,
    role: &Role,
    members: &[RoleId],
    (admin, options): (bool, MembershipOptions),
    grantor: RoleId,
) -> Result<()> {
    check_may_change_members(writer, role)?;
    if role.id == DATABASE_OWNER_ROLE {
        let message = format!("role \"{}\" cannot have explicit members", role.name);
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let actor = writer.acting_role();
    require_permission(grantor == actor.role || actor.superuser, "must be superuser to set grantor")?;
    for id in members {
        let mut member = role_by_id(writer, *id)?.as_ref().clone();
        if *id == DATABASE_OWNER_ROLE {
            let message = format!("role \"{}\" cannot be a member of any role", member.name);
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        if writer.view.roles_of(role.id, writer.database(), false).contains(id) {
            let message = format!("role \"{}\" is a member of role \"{}\"", role.name, member.name);
            return Err(Error::new(SqlState::INVALID_GRANT_OPERATION, message));
        }
        // A limited membership stands beside those of other grantors, so that a role keeps its admin option when it
        // grants a role to itself for a while.
        let stands_beside = |it: &Membership| it.grantor != grantor && it.limits != MembershipLimits::default();
        let memberships = &mut member.record.member_of;
        let place = memberships.iter().position(|it| it.role == role.id && !stands_beside(it));
        let known = place.map(|place| memberships[place]);
        let new = with_options(known.unwrap_or(Membership::new(role.id, grantor)), admin, options);
        if known == Some(new) {
            let text = format!("role \"{}\" is already a member of role \"{}\"", member.name, role.name);
            writer.context.env.notice(Notice::new(text));
            continue;
        }
        match place {
            Some(place) => memberships[place] = Membership { grantor, ..new },
            None => memberships.push(new),
        }
        writer.put(Descriptor::Role(member)).await?;
    }
    Ok(())
}

fn with_options(membership: Membership, admin: bool, options: MembershipOptions) -> Membership {
    let limits = MembershipLimits {
        inherit: options.inherit.or(membership.limits.inherit),
        bars_set: options.set.map_or(membership.limits.bars_set, |may_set| !may_set),
    };
    Membership { admin: admin || membership.admin && !options.ends_admin, limits, ..membership }
}

async fn remove_members(
    writer: &mut CatalogWriter<'_, '_>,
    role: &Role,
    members: &[RoleId],
    revoke: &GrantClauses,
) -> Result<()> {
    check_may_change_members(writer, role)?;
    let (actor, options) =
        (writer.acting_role().role, MembershipOptions { ends_admin: revoke.option, ..revoke.membership });
    for id in members {
        let mut member = role_by_id(writer, *id)?.as_ref().clone();
        let memberships = &mut member.record.member_of;
        let is_own = |it: &Membership| it.role == role.id && it.grantor == actor && *id == actor;
        let has_own = memberships.iter().any(is_own);
        let is_meant = |it: &Membership| if has_own { is_own(it) } else { it.role == role.id };
        if !memberships.iter().any(is_meant) {
            let text = format!("role \"{}\" is not a member of role \"{}\"", member.name, role.name);
            writer.context.env.notice(Notice::warning(SqlState::WARNING, text));
            continue;
        }
        if options == MembershipOptions::default() {
            memberships.retain(|it| !is_meant(it));
        } else {
            memberships.iter_mut().filter(|it| is_meant(it)).for_each(|it| *it = with_options(*it, false, options));
        }
        writer.put(Descriptor::Role(member)).await?;
    }
    Ok(())
}

/// ALTER ROLE ... SET and ALTER DATABASE ... SET.
pub async fn set(
    writer: &mut CatalogWriter<'_, '_>,
    role: Option<&RoleSpec>,
    database: Option<&str>,
    change: &SettingChange,
) -> Result<()> {
    let actor = writer.acting_role();
    let role = role.map(|spec| role_of(writer, spec)).transpose()?;
    if let Some(role) = &role {
        if role.superuser {
            require_permission(actor.superuser, "must be superuser to alter superusers")?;
        } else {
            require_permission(may_manage(writer, role) || role.id == actor.role, "permission denied")?;
        }
    }
    let database: Option<DatabaseId> = match database {
        None => None,
        Some(name) => {
            let found = writer.view.database_named(name).map(|database| database.id);
            Some(found.ok_or_else(|| {
                Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"))
            })?)
        }
    };
    match (role, database) {
        (Some(role), database) => {
            let mut role = role.as_ref().clone();
            let place = role.record.settings.iter().position(|(known, _)| *known == database);
            let mut settings = place.map_or_else(Vec::new, |place| role.record.settings.remove(place).1);
            change_settings(writer, &mut settings, change)?;
            if !settings.is_empty() {
                role.record.settings.push((database, settings));
            }
            writer.put(Descriptor::Role(role)).await
        }
        (None, Some(database)) => {
            let class = ObjectClass::Database;
            if !actor.owns(&writer.view, class, database.0) {
                return fail_must_be_owner(&writer.view, class, database.0);
            }
            let mut ownership = writer.ownership(class, database.0);
            change_settings(writer, &mut ownership.settings, change)?;
            writer.put_ownership(class, database.0, ownership).await
        }
        (None, None) => {
            require_permission(actor.superuser, "must be superuser to alter settings globally")?;
            // Settings for all roles and databases are stored like those of a database, under id 0.
            let mut ownership = writer.ownership(ObjectClass::Parameter, 0);
            change_settings(writer, &mut ownership.settings, change)?;
            writer.put_ownership(ObjectClass::Parameter, 0, ownership).await
        }
    }
}

fn change_settings(writer: &CatalogWriter<'_, '_>, settings: &mut RoleSettings, change: &SettingChange) -> Result<()> {
    let (name, mut value) = match change {
        SettingChange::Reset(None) => {
            settings.retain(|(name, _)| settings::check_may_set(&writer.acting_role(), name).is_err());
            return Ok(());
        }
        SettingChange::Reset(Some(name)) | SettingChange::Set(name, None) => (name, None),
        SettingChange::Set(name, Some(values)) => (name, Some(join_list_value(&name.to_lowercase(), values)?)),
        SettingChange::FromCurrent(name) => {
            (name, Some(writer.context.env.setting(name).ok_or_else(|| settings::unknown_setting_error(name))?))
        }
    };
    let name = canonical_name(name);
    settings::check_may_set(&writer.acting_role(), &name)?;
    if let Some(value) = &mut value {
        // Roles are looked up when a session begins.
        let mut checked = settings::Settings::new();
        checked.set(&name, value, false, false)?;
        if name == CREATEROLE_NEEDS_ADMIN {
            require_pg16_role_support(writer, CREATEROLE_NEEDS_ADMIN)?;
            checked.get(&name).unwrap_or("on").clone_into(value);
        }
        if checked.derived().logs_connections || checked.derived().logs_disconnections {
            require_feature(writer, Feature::AccessControls, &name)?;
        }
    }
    settings.retain(|(known, _)| *known != name);
    let Some(value) = value else { return Ok(()) };
    settings.push((name, value));
    settings::check_stored_size(settings)
}

/// Removes the roles' settings and default privileges for databases and schemas that no longer exist.
pub async fn remove_orphaned_role_defaults(writer: &mut CatalogWriter<'_, '_>) -> Result<()> {
    let view = writer.view.clone();
    let has = |database: DatabaseId| view.database(database).is_some();
    for role in view.roles() {
        let mut record = role.record.clone();
        record.settings.retain(|(database, _)| database.is_none_or(has));
        record
            .defaults
            .retain(|it| has(it.database) && it.schema.is_none_or(|schema| view.schema_name(schema).is_some()));
        if record != role.record {
            writer.put(Descriptor::Role(Role { record, ..role.as_ref().clone() })).await?;
        }
    }
    Ok(())
}
