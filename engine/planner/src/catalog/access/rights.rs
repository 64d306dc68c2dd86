//! The rights of a role, at one version of the catalog.
//!
//! ```text
//!   role ──member of──► roles whose rights it has ──► access lists ──► Rights
//!                       (not those that it has to become first: NOINHERIT, INHERIT FALSE)
//! ```
//! Before any GRANT or REVOKE an object has PostgreSQL's default rights: its owner may do everything, and PUBLIC may
//! connect to databases and read most system tables.
//!
//! Invariant: an [`ActingRole`] belongs to one version of the catalog, and is rebuilt for the next.
//! Invariant: an object that does not exist has no owner and gives no rights; a role that does not exist has those of PUBLIC.

use super::acl::{Acl, AclItem, ObjectClass, PUBLIC_ROLE, Rights};
use super::role::{Membership, Ownership, RoleRecord};
use crate::catalog::descriptor::{ColumnId, DatabaseId, FIRST_USER_OID, RoleId};
use crate::catalog::descriptor::{POSTGRES_DATABASE, POSTGRES_ROLE, PUBLIC_SCHEMA};
use crate::catalog::routine::Routine;
use crate::catalog::table::row_stamp::XMIN_COLUMN_ID;
use crate::catalog::{CatalogView, ListedRelation, Relation, SchemaId, VirtualTable, base_id_of_oid, system};
use quorate_types::error::{Error, Result, SqlState};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Reads every table.
const READ_ALL_DATA_ROLE: RoleId = RoleId(6_181);
/// Writes every table.
const WRITE_ALL_DATA_ROLE: RoleId = RoleId(6_182);
/// `pg_maintain`: has MAINTAIN on every table.
pub(in crate::catalog) const MAINTAIN_ROLE: RoleId = RoleId(6_337);
/// `pg_checkpoint`: may run CHECKPOINT.
pub(crate) const CHECKPOINT_ROLE: RoleId = RoleId(4_544);
/// Sees the activity of other roles.
const READ_ALL_STATS_ROLE: RoleId = RoleId(3_375);
/// `pg_database_owner`: stands for the owner of the current database.
pub const DATABASE_OWNER_ROLE: RoleId = RoleId(system::DATABASE_OWNER_OID);

/// The id under which an object's record is stored. Ids of system objects are unique only within their class.
pub fn record_id(class: ObjectClass, id: u32) -> u32 {
    let has_own = match class {
        ObjectClass::Database => id == POSTGRES_DATABASE.0,
        ObjectClass::Schema => id == PUBLIC_SCHEMA.0,
        _ => false,
    };
    if has_own || id >= FIRST_USER_OID { id } else { 0xf000_0000 | (class as u32) << 20 | id }
}

/// A role with everything needed to check its rights.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActingRole {
    /// The role.
    pub role: RoleId,
    /// The role's name.
    pub name: Arc<str>,
    /// May do everything.
    pub superuser: bool,
    /// The roles whose rights it has, itself among them.
    roles: BTreeSet<RoleId>,
}

impl ActingRole {
    /// A role in a session of a database. One that was dropped meanwhile has no rights of its own.
    pub fn new(view: &CatalogView, database: DatabaseId, role: RoleId) -> ActingRole {
        let known = view.role(role);
        ActingRole {
            role,
            name: known.map_or_else(|| role.to_string(), |role| role.name.clone()).into(),
            superuser: known.is_some_and(|role| role.superuser),
            roles: if known.is_some() { view.roles_of(role, database, true) } else { BTreeSet::new() },
        }
    }

    /// An actor with the rights of PUBLIC only.
    pub fn public() -> ActingRole {
        ActingRole { role: PUBLIC_ROLE, name: "public".into(), superuser: false, roles: BTreeSet::new() }
    }

    /// Whether it has the rights of a role.
    pub fn has_privileges_of(&self, role: RoleId) -> bool {
        self.superuser || self.roles.contains(&role)
    }

    /// The roles whose rights it has by being a member, itself among them.
    pub fn inherited_roles(&self) -> impl Iterator<Item = RoleId> {
        self.roles.iter().copied()
    }

    /// The rights on an object as a whole.
    pub fn rights_on(&self, view: &CatalogView, class: ObjectClass, id: u32) -> Rights {
        if self.superuser {
            return Rights(u16::MAX);
        }
        let mut rights = view.acl(class, id).rights_of(|role| self.roles.contains(&role));
        let (reads, writes) = (self.roles.contains(&READ_ALL_DATA_ROLE), self.roles.contains(&WRITE_ALL_DATA_ROLE));
        if matches!(class, ObjectClass::Table | ObjectClass::Sequence) {
            rights = rights.union_with(if reads { Rights::SELECT } else { Rights::NONE });
            let changes = Rights::INSERT.union_with(Rights::UPDATE).union_with(Rights::DELETE);
            rights = rights.union_with(if writes { changes } else { Rights::NONE });
        } else if class == ObjectClass::Schema && (reads || writes || view.is_temporary(SchemaId(id))) {
            rights = rights.union_with(Rights::USAGE);
        }
        if class == ObjectClass::Table && self.roles.contains(&MAINTAIN_ROLE) {
            rights = rights.union_with(Rights::MAINTAIN);
        }
        // TEMPORARY on the database stands for CREATE. The catalog writer restricts a session to its own temporary
        // schema.
        let temporary = view.schema(SchemaId(id)).filter(|it| class == ObjectClass::Schema && it.node.is_some());
        if temporary.is_some_and(|it| self.rights_on(view, ObjectClass::Database, it.database.0).has(Rights::TEMPORARY))
        {
            rights = rights.union_with(Rights::CREATE);
        }
        rights
    }

    /// The rights on a column beyond those on its table.
    pub fn rights_on_column(&self, view: &CatalogView, table: u32, column: ColumnId) -> Rights {
        if self.superuser {
            return Rights(u16::MAX);
        }
        let acl = view.ownership(ObjectClass::Table, table).and_then(|known| known.column_acl(column));
        acl.map_or(Rights::NONE, |acl| acl.rights_of(|role| self.roles.contains(&role)))
    }

    /// The rights that it has on at least one column. As in PostgreSQL, `xmin` does not count.
    pub fn rights_on_any_column(&self, view: &CatalogView, table: u32) -> Rights {
        let columns = view.ownership(ObjectClass::Table, table).map_or(&[][..], |known| &known.columns);
        let columns = columns.iter().filter(|(column, _)| *column != XMIN_COLUMN_ID);
        let rights = columns.map(|(_, acl)| acl.rights_of(|role| self.roles.contains(&role)));
        rights.fold(Rights::NONE, Rights::union_with)
    }

    /// The rights on an object that it may grant to others.
    pub fn grantable_on(&self, view: &CatalogView, class: ObjectClass, id: u32) -> Rights {
        if self.superuser {
            return Rights(u16::MAX);
        }
        let acl = view.acl(class, id);
        view.owner(class, id).map_or(Rights::NONE, |owner| acl.grantable_by(owner, |role| self.roles.contains(&role)))
    }

    /// Whether it has the rights of the owner.
    pub fn owns(&self, view: &CatalogView, class: ObjectClass, id: u32) -> bool {
        self.superuser || view.owner(class, id).is_some_and(|owner| self.has_privileges_of(owner))
    }

    /// Whether it may analyze, reindex and refresh a table.
    pub fn can_maintain(&self, view: &CatalogView, table: u32) -> bool {
        self.owns(view, ObjectClass::Table, table)
            || self.rights_on(view, ObjectClass::Table, table).has(Rights::MAINTAIN)
    }

    /// Whether it may read every table, as far as no policy applies.
    pub fn can_read_all_data(&self) -> bool {
        self.has_privileges_of(READ_ALL_DATA_ROLE)
    }

    /// Whether it may see what other sessions do.
    pub fn can_see_other_sessions(&self) -> bool {
        self.has_privileges_of(READ_ALL_STATS_ROLE)
    }
}

impl Ownership {
    /// The rights on a column, if there are any of its own.
    pub fn column_acl(&self, column: ColumnId) -> Option<&Acl> {
        self.columns.iter().find(|(id, _)| *id == column).map(|(_, acl)| acl)
    }
}

impl CatalogView {
    /// The system objects of a class whose default privileges were changed.
    pub fn changed_system_objects(&self, class: ObjectClass) -> impl Iterator<Item = (u32, &Arc<Ownership>)> {
        let first = record_id(class, 0);
        self.ownerships(first..=first | 0xf_ffff).map(|(place, known)| (place & 0xf_ffff, known))
    }

    /// The record of an object, if it has one.
    pub fn ownership(&self, class: ObjectClass, id: u32) -> Option<&Arc<Ownership>> {
        self.ownership_at(record_id(class, id))
    }

    /// The owner of an object; `None` if it does not exist. An index belongs to the owner of its table, and an object without a
    /// record to PostgreSQL's first role.
    pub fn owner(&self, class: ObjectClass, id: u32) -> Option<RoleId> {
        if let Some(known) = self.ownership(class, id) {
            return Some(known.owner);
        }
        let exists = match class {
            ObjectClass::Schema if self.is_initial_public_schema(id) => return Some(DATABASE_OWNER_ROLE),
            ObjectClass::Schema => self.schema_name(SchemaId(id)).is_some(),
            ObjectClass::Database => self.database(DatabaseId(id)).is_some(),
            ObjectClass::Table | ObjectClass::Column | ObjectClass::Sequence => match self.listed_relation(id)? {
                ListedRelation::Relation(Relation::Index(table, _)) => return self.owner(class, table.id.0),
                ListedRelation::Composite(composite) => return self.owner(ObjectClass::Type, composite.id),
                ListedRelation::Relation(_) => true,
            },
            ObjectClass::Collation => self.collation_name(id).is_some(),
            ObjectClass::Publication => self.get::<crate::catalog::publication::Publication>(id).is_some(),
            ObjectClass::Statistics => self.get::<crate::catalog::StatisticsObject>(id).is_some(),
            ObjectClass::Function => id < FIRST_USER_OID || self.routine(id).is_some(),
            ObjectClass::Type => {
                base_id_of_oid(id) < FIRST_USER_OID || self.containing_descriptor(base_id_of_oid(id)).is_some()
            }
            ObjectClass::Language | ObjectClass::Tablespace | ObjectClass::Parameter => true,
        };
        exists.then_some(POSTGRES_ROLE)
    }

    /// PUBLIC may use the initial schema of a database, but not a later schema of the same name.
    fn is_initial_public_schema(&self, schema: u32) -> bool {
        let of_database = self.ownership_at(schema).is_none_or(|known| known.owner == DATABASE_OWNER_ROLE);
        of_database && self.schema(SchemaId(schema)).is_some_and(|schema| schema.name == "public")
    }

    /// The stored rights on an object, or the initial ones of a system object.
    pub fn stored_acl(&self, class: ObjectClass, id: u32) -> Option<Cow<'_, Acl>> {
        if let Some(acl) = self.ownership(class, id).and_then(|known| known.acl.as_ref()) {
            return Some(Cow::Borrowed(acl));
        }
        let for_public = |rights| {
            let owner = self.owner(class, id)?;
            let item = |grantee, rights| AclItem { grantee, grantor: owner, rights, grantable: Rights::NONE };
            Some(Cow::Owned(Acl(vec![item(owner, class.grant_all_rights()), item(PUBLIC_ROLE, rights)])))
        };
        match class {
            ObjectClass::Schema if system::schema_name(SchemaId(id)).is_some() || self.is_initial_public_schema(id) => {
                for_public(Rights::USAGE)
            }
            ObjectClass::Table => {
                let table = system::by_oid(id)?;
                if is_restricted_table(&table) {
                    let reader = AclItem {
                        grantee: READ_ALL_STATS_ROLE,
                        ..AclItem::public_grant_by(POSTGRES_ROLE, Rights::SELECT)
                    };
                    let owner = AclItem {
                        grantee: POSTGRES_ROLE,
                        ..AclItem::public_grant_by(POSTGRES_ROLE, class.grant_all_rights())
                    };
                    let is_of_stats = table.schema == system::QUORATE_SCHEMA_ID && table.name != "join_tokens";
                    return Some(Cow::Owned(Acl([owner].into_iter().chain(is_of_stats.then_some(reader)).collect())));
                }
                for_public(Rights::SELECT)
            }
            _ => None,
        }
    }

    /// The rights on an object.
    pub fn acl(&self, class: ObjectClass, id: u32) -> Cow<'_, Acl> {
        let written = self.stored_acl(class, id);
        let default = || self.owner(class, id).map(|owner| Acl::default_of(class, owner)).unwrap_or_default();
        written.unwrap_or_else(|| Cow::Owned(default()))
    }

    /// The roles that a role is a member of, itself among them; `inherited`: only those whose rights it has without SET ROLE.
    /// The owner of the database is a member of the role that stands for it.
    pub fn roles_of(&self, role: RoleId, database: DatabaseId, inherited: bool) -> BTreeSet<RoleId> {
        self.reachable_roles([role].into(), database, if inherited { inherits } else { |_, _| true })
    }

    /// These roles, and those that they reach through the memberships that `counts` accepts.
    fn reachable_roles(
        &self,
        mut found: BTreeSet<RoleId>,
        database: DatabaseId,
        counts: fn(&RoleRecord, &Membership) -> bool,
    ) -> BTreeSet<RoleId> {
        let owner = self.owner(ObjectClass::Database, database.0);
        let mut next = Vec::from_iter(found.iter().copied());
        while let Some(role) = next.pop() {
            let Some(record) = self.role(role).map(|role| &role.record) else { continue };
            let implied = (Some(role) == owner).then(|| Membership::new(DATABASE_OWNER_ROLE, role));
            let counted = record.member_of.iter().chain(&implied).filter(|membership| counts(record, membership));
            next.extend(counted.map(|membership| membership.role).filter(|role| found.insert(*role)));
        }
        found
    }

    /// Whether one role has the rights of another.
    pub fn role_has_privileges_of(&self, role: RoleId, other: RoleId, database: DatabaseId) -> bool {
        role == other
            || self.role(role).is_some_and(|role| role.superuser)
            || self.roles_of(role, database, true).contains(&other)
    }

    /// Whether one role may become another.
    pub fn is_member(&self, role: RoleId, other: RoleId, database: DatabaseId) -> bool {
        role == other
            || self.role(role).is_some_and(|role| role.superuser)
            || self
                .reachable_roles([role].into(), database, |_, membership| !membership.limits.bars_set)
                .contains(&other)
    }

    /// Whether one role may make others members of another.
    pub fn is_admin(&self, role: RoleId, of: RoleId, database: DatabaseId) -> bool {
        let is_admin = |role: RoleId| {
            let memberships = self.role(role).map_or(&[][..], |role| &role.record.member_of);
            memberships.iter().any(|membership| membership.role == of && membership.admin)
        };
        // An admin of a role can give itself the option to become it.
        let becomes = self.reachable_roles([role].into(), database, |_, it| it.admin || !it.limits.bars_set);
        self.role(role).is_some_and(|role| role.superuser)
            || role != of && self.reachable_roles(becomes, database, inherits).into_iter().any(is_admin)
    }

    /// The role that SET ROLE (`role`) or SET SESSION AUTHORIZATION (`session_authorization`) names.
    ///
    /// # Errors
    /// 22023 if there is none, 42501 if a session that connected as `login`, and is `session` now, may not become it.
    pub fn resolve_set_role(
        &self,
        setting: &str,
        name: &str,
        (login, session): (RoleId, RoleId),
        database: DatabaseId,
    ) -> Result<RoleId> {
        let Some(wanted) = self.role_named(name) else {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("role \"{name}\" does not exist")));
        };
        let denied = |message: String| Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        if setting.eq_ignore_ascii_case("role") {
            if !self.is_member(session, wanted.id, database) {
                return denied(format!("permission denied to set role \"{name}\""));
            }
        } else if wanted.id != login && !self.role(login).is_some_and(|role| role.superuser) {
            return denied("permission denied to set session authorization".to_owned());
        }
        Ok(wanted.id)
    }
}

fn inherits(member: &RoleRecord, membership: &Membership) -> bool {
    membership.limits.inherit.unwrap_or(member.inherit)
}

impl Routine {
    /// Whether a call of another version of this routine does the same, with the same rights.
    pub fn has_same_behavior(&self, other: &Routine) -> bool {
        (self.is_definer, self.language, &self.body, &self.statements, &self.settings)
            == (other.is_definer, other.language, &other.body, &other.statements, &other.settings)
    }
}

impl AclItem {
    fn public_grant_by(grantor: RoleId, rights: Rights) -> AclItem {
        AclItem { grantee: PUBLIC_ROLE, grantor, rights, grantable: Rights::NONE }
    }
}

/// System tables that PUBLIC may not read: passwords, and the activity of other sessions.
fn is_restricted_table(table: &VirtualTable) -> bool {
    const RESTRICTED_POSTGRES_TABLES: [&str; 9] = [
        "pg_authid",
        "pg_file_settings",
        "pg_hba_file_rules",
        "pg_ident_file_mappings",
        "pg_largeobject",
        "pg_replication_origin_status",
        "pg_shadow",
        "pg_statistic_ext_data",
        "pg_user_mapping",
    ];
    match table.schema {
        system::QUORATE_SCHEMA_ID => !matches!(table.name, "nodes" | "commits" | "jobs"),
        system::PG_CATALOG_ID => RESTRICTED_POSTGRES_TABLES.contains(&table.name),
        _ => table.name.starts_with("_pg_") || table.name == "transforms",
    }
}
