//! The privileges that a plan requires. The binder records them as it resolves names, and the session checks them
//! before each run.
//!
//! ```text
//!   SELECT a FROM t WHERE b > 1     SELECT on t, or on its columns a and b
//!   SELECT count(*) FROM t          SELECT on t, or on any of its columns
//!   DROP TABLE s.t                  USAGE on s; to be the owner of t, or of s
//! ```
//! Foreign keys need nothing, and the expressions that the catalog keeps only EXECUTE on their functions. The relations below a
//! view are checked for the view's owner. `past` has the rules for a plan whose catalog is not the newest.
//!
//! Invariant: a role that has passed its check is checked again under each other version of the catalog.

mod past;

use super::security::SecuredTable;
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{
    ActingRole, CatalogView, ColumnId, DatabaseId, Relation, RoleId, SchemaId, TableId, VirtualTable,
};
use quorate_types::error::{Error, Result, SqlState};
use std::borrow::Cow;
use std::sync::{Mutex, PoisonError};

/// One privilege that a role must have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequiredPrivilege {
    /// To read or change rows of a relation.
    Rows {
        /// The id of the relation.
        relation: u32,
        /// The rights needed on the whole relation, or else on its columns.
        rights: Rights,
        /// The rights needed on single columns.
        columns: Vec<(Rights, ColumnId)>,
    },
    /// Rights on an object.
    Object {
        /// The kind of the object.
        class: ObjectClass,
        /// The id of the object.
        id: u32,
        /// The rights needed. All are required, unless `any` is set, as for a table that is to be locked.
        rights: Rights,
        /// Whether one of the rights is enough.
        any: bool,
    },
    /// To be the owner of a relation.
    Relation {
        /// The id of the relation.
        id: u32,
        /// The owner of the schema may do it, too.
        or_of_schema: bool,
    },
    /// To be the owner of a table or index, or to have MAINTAIN on the table.
    Maintain(u32),
    /// To be the owner of a table whose column is commented on.
    Column(u32),
    /// To be the owner of a schema or database.
    Owner(ObjectClass, u32),
    /// To be the owner of a type, collation or statistics object, or of its schema.
    DropType(u32),
    /// To make databases; the message if it may not.
    CreateDatabases(&'static str),
    /// To be a superuser; the message if it is none.
    Superuser(&'static str),
    /// To have the rights of a role; the message if it has not.
    Member(RoleId, &'static str),
    /// To comment on a role.
    Comment(RoleId),
    /// EXECUTE on a function that an expression of the catalog calls, such as a default or a check.
    StoredCall(u32),
    /// No right: the plan calls a routine.
    Call { is_volatile: bool },
}

impl RequiredPrivilege {
    /// No right is needed on a partition that is read through its parent, but the plan relies on its descriptor.
    pub(crate) fn partition(table: TableId) -> RequiredPrivilege {
        RequiredPrivilege::Object { class: ObjectClass::Table, id: table.0, rights: Rights::NONE, any: false }
    }

    pub(crate) fn is_partition(&self) -> bool {
        matches!(self, RequiredPrivilege::Object { id, .. } if *self == RequiredPrivilege::partition(TableId(*id)))
    }
}

/// All privileges that a plan needs.
#[derive(Debug, Default)]
pub struct RequiredPrivileges {
    /// In the order in which the statement names things.
    list: Vec<RequiredPrivilege>,
    /// The needs of the queries of views: each of the owner of this view, or else of the current role.
    in_views: Vec<(Option<TableId>, RequiredPrivilege)>,
    /// The tables with row security, and the policies that the plan applies to them.
    secured: Vec<SecuredTable>,
    /// The last role that passed the check, and the version of the catalog at which it did.
    allowed: Mutex<Option<(RoleId, u64)>>,
}

impl Clone for RequiredPrivileges {
    fn clone(&self) -> RequiredPrivileges {
        RequiredPrivileges {
            list: self.list.clone(),
            in_views: self.in_views.clone(),
            secured: self.secured.clone(),
            allowed: Mutex::default(),
        }
    }
}

/// The rights that there are on columns.
const COLUMN_RIGHTS: Rights = ObjectClass::Column.grant_all_rights();

impl RequiredPrivileges {
    /// Adds a need, unless it is already listed.
    pub fn add(&mut self, need: RequiredPrivilege) {
        if !self.list.contains(&need) {
            self.list.push(need);
        }
    }

    /// All needs, in the order in which the statement names things.
    pub fn iter(&self) -> impl Iterator<Item = &RequiredPrivilege> {
        self.list.iter().chain(self.in_views.iter().map(|(_, need)| need))
    }

    fn add_in_view(&mut self, need: (Option<TableId>, RequiredPrivilege)) {
        if !self.in_views.contains(&need) {
            self.in_views.push(need);
        }
    }

    /// Adds the needs of the query of a view. Those on rows are the owner's of `view`, if one is given. Functions run with the
    /// rights of the current role, and names were looked up when the view was made.
    pub fn add_view_privileges(&mut self, inner: RequiredPrivileges, view: Option<TableId>) {
        for need in inner.list {
            match need {
                RequiredPrivilege::Rows { .. } => self.add_in_view((view, need)),
                RequiredPrivilege::Call { .. } => self.add(need),
                _ if need.executed_function().is_some() => self.add(need),
                _ => {}
            }
        }
        // These are already distinct, and a chain of views has many.
        let mut deeper = inner.in_views;
        deeper.retain(|need| !self.in_views.contains(need));
        self.in_views.append(&mut deeper);
        inner.secured.into_iter().for_each(|secured| self.add_secured_table(secured));
    }

    /// Adds the needs of the body of a function that stands in place of its call. They stay apart from the statement's own on the
    /// same relations, as they are in a call.
    pub fn add_inlined_body_privileges(&mut self, body: RequiredPrivileges) {
        body.list.into_iter().for_each(|need| self.add(need));
        body.in_views.into_iter().for_each(|need| self.add_in_view(need));
        body.secured.into_iter().for_each(|secured| self.add_secured_table(secured));
    }

    /// Adds a right on a relation below a view, or on one of its columns.
    pub fn add_row_rights_in_view(
        &mut self,
        view: Option<TableId>,
        relation: u32,
        rights: Rights,
        column: Option<ColumnId>,
    ) {
        let columns = column.map(|column| (rights, column)).into_iter().collect();
        self.add_in_view((view, RequiredPrivilege::Rows { relation, rights, columns }));
    }

    /// Adds the needs of a view that [`RequiredPrivileges::add_view_privileges`] has gathered; those on rows only if it is `read`.
    pub fn add_all(&mut self, other: &RequiredPrivileges, read: bool) {
        other.list.iter().for_each(|need| self.add(need.clone()));
        other.in_views.iter().filter(|_| read).for_each(|need| self.add_in_view(need.clone()));
    }

    /// Removes the needs on rows and functions: the statement defines a query, and does not run it.
    pub fn remove_row_privileges(&mut self) {
        self.list.retain(|need| !matches!(need, RequiredPrivilege::Rows { .. }) && need.executed_function().is_none());
        self.in_views.clear();
    }

    /// Removes the [partitions](RequiredPrivilege::partition).
    pub(crate) fn remove_partition_entries(&mut self) {
        self.list.retain(|need| !need.is_partition());
        self.list.shrink_to_fit();
    }

    /// Removes the needs on the functions of expressions that the catalog keeps, and unless `keeps_own` on all others too.
    pub fn remove_call_privileges(&mut self, keeps_own: bool) {
        self.list.retain(|need| {
            need.executed_function().is_none() || keeps_own && !matches!(need, RequiredPrivilege::StoredCall(_))
        });
    }

    /// Lets the owner of a materialized view stand for the current role in its query.
    pub fn transfer_to_view_owner(&mut self, view: TableId) {
        self.in_views.iter_mut().for_each(|(owner, _)| *owner = owner.or(Some(view)));
        let calls = self.list.extract_if(.., |need| need.executed_function().is_some());
        self.in_views.extend(calls.map(|need| (Some(view), need)));
    }

    /// Each need with the view whose owner has it; `None` is the current role.
    fn iter_with_view(&self) -> impl Iterator<Item = (Option<TableId>, &RequiredPrivilege)> {
        self.list.iter().map(|need| (None, need)).chain(self.in_views.iter().map(|(view, need)| (*view, need)))
    }

    fn check_rights(&self, catalog: &CatalogView, actor: &ActingRole) -> Result<()> {
        self.iter_with_view()
            .try_for_each(|(view, need)| need.check_for(catalog, &effective_role(catalog, view, actor)))
    }

    /// Adds rights on a relation whose rows are read or changed.
    pub fn add_row_rights(&mut self, id: u32, wanted: Rights) {
        let known = self.list.iter_mut().find_map(|need| match need {
            RequiredPrivilege::Rows { relation, rights, .. } if *relation == id => Some(rights),
            _ => None,
        });
        match known {
            Some(rights) => *rights = rights.union_with(wanted),
            None => self.list.push(RequiredPrivilege::Rows { relation: id, rights: wanted, columns: Vec::new() }),
        }
    }

    /// Adds a right on a column, and so on its relation.
    pub fn add_column_right(&mut self, id: u32, right: Rights, column: ColumnId) {
        self.add_row_rights(id, right);
        for need in &mut self.list {
            if let RequiredPrivilege::Rows { relation, columns, .. } = need
                && *relation == id
                && !columns.contains(&(right, column))
            {
                columns.push((right, column));
            }
        }
    }

    /// Fails with the first need that the role does not meet.
    ///
    /// # Errors
    /// 42501 as PostgreSQL words it.
    pub fn check(&self, view: &CatalogView, actor: &ActingRole) -> Result<()> {
        self.check_secured_tables(view, actor)?;
        let allowed = || self.allowed.lock().unwrap_or_else(PoisonError::into_inner);
        let asking = Some((actor.role, view.version()));
        if (actor.superuser || self.list.is_empty()) && self.in_views.is_empty() || *allowed() == asking {
            return Ok(());
        }
        self.check_rights(view, actor)?;
        *allowed() = asking;
        Ok(())
    }

    /// The check that applies as early as analysis: a role cannot resolve names in schemas that it may not use.
    ///
    /// # Errors
    /// As for [`RequiredPrivileges::check`].
    pub fn check_schemas(&self, view: &CatalogView, actor: &ActingRole) -> Result<()> {
        let is_name = |need: &&RequiredPrivilege| need.used_schema().is_some();
        if actor.superuser { Ok(()) } else { self.list.iter().filter(is_name).try_for_each(|it| it.check(view, actor)) }
    }

    /// For a statement that failed in name resolution: a missing privilege is reported first, so that the error does not
    /// reveal what a schema or an object contains.
    ///
    /// # Errors
    /// As for [`RequiredPrivileges::check`].
    pub fn check_names(&self, view: &CatalogView, actor: &ActingRole) -> Result<()> {
        let early = self
            .list
            .iter()
            .filter(|need| !matches!(need, RequiredPrivilege::Rows { .. } | RequiredPrivilege::StoredCall(_)));
        if actor.superuser { Ok(()) } else { early.into_iter().try_for_each(|need| need.check(view, actor)) }
    }
}

/// Row security.
impl RequiredPrivileges {
    /// Notes a table with row security.
    pub fn add_secured_table(&mut self, secured: SecuredTable) {
        if !self.secured.contains(&secured) {
            self.secured.push(secured);
        }
    }

    /// Whether the plan has the policies that apply to this role. If not, the statement must be planned again for it.
    pub fn policies_match_role(&self, view: &CatalogView, actor: &ActingRole) -> bool {
        self.secured.iter().all(|secured| secured.policies_match_role(view, actor))
    }

    /// For `row_security = off`.
    ///
    /// # Errors
    /// 42501 if the plan applies policies.
    pub fn refuse_policies(&self, view: &CatalogView) -> Result<()> {
        self.secured
            .iter()
            .find(|secured| secured.policies.is_some())
            .map_or(Ok(()), |it| Err(it.row_security_off_error(view)))
    }

    /// Whether the plan applies policies.
    pub fn has_policies(&self) -> bool {
        self.secured.iter().any(|secured| secured.policies.is_some())
    }

    fn check_secured_tables(&self, view: &CatalogView, actor: &ActingRole) -> Result<()> {
        if self.policies_match_role(view, actor) {
            Ok(())
        } else {
            fail_permission_denied("the statement was planned with the policies of another role")
        }
    }
}

/// The owner of a view, or else the current role.
fn effective_role<'a>(catalog: &CatalogView, view: Option<TableId>, actor: &'a ActingRole) -> Cow<'a, ActingRole> {
    view.map_or(Cow::Borrowed(actor), |view| Cow::Owned(catalog.owner_of_relation(view)))
}

impl RequiredPrivilege {
    /// The function on which it asks for EXECUTE.
    pub fn executed_function(&self) -> Option<u32> {
        match self {
            RequiredPrivilege::Object { class: ObjectClass::Function, id, .. } | RequiredPrivilege::StoredCall(id) => {
                Some(*id)
            }
            _ => None,
        }
    }

    /// The schema on which it asks for USAGE.
    pub fn used_schema(&self) -> Option<u32> {
        match self {
            RequiredPrivilege::Object { class: ObjectClass::Schema, id, rights: Rights::USAGE, .. } => Some(*id),
            _ => None,
        }
    }

    fn check_for(&self, view: &CatalogView, actor: &ActingRole) -> Result<()> {
        if actor.superuser { Ok(()) } else { self.check(view, actor) }
    }

    fn check(&self, view: &CatalogView, actor: &ActingRole) -> Result<()> {
        match self {
            RequiredPrivilege::Rows { relation, rights, columns } => {
                let missing = rights.without(actor.rights_on(view, class_of(view, *relation), *relation));
                let allowed =
                    missing.is_none() || is_covered_by_column_rights(view, actor, *relation, missing, columns);
                if allowed { Ok(()) } else { fail_relation_denied(view, *relation) }
            }
            RequiredPrivilege::Object { class, id, rights, any } => {
                let has = actor.rights_on(view, *class, *id).intersect_with(*rights);
                if has == *rights || *any && !has.is_none() { Ok(()) } else { fail_object_denied(view, *class, *id) }
            }
            RequiredPrivilege::Relation { id, or_of_schema } => {
                let schema = view.relation(*id).map(|relation| relation.schema().0);
                let by_schema = schema.is_some_and(|id| *or_of_schema && actor.owns(view, ObjectClass::Schema, id));
                if by_schema || actor.owns(view, class_of(view, *id), *id) {
                    return Ok(());
                }
                let (kind, name) = relation_name(view, *id);
                fail_permission_denied(format!("must be owner of {kind} {name}"))
            }
            RequiredPrivilege::Maintain(id) => {
                let table = if let Some(Relation::Index(table, _)) = view.relation(*id) { table.id.0 } else { *id };
                let ownership = RequiredPrivilege::Relation { id: *id, or_of_schema: false };
                if actor.can_maintain(view, table) { Ok(()) } else { ownership.check(view, actor) }
            }
            RequiredPrivilege::Column(table) if actor.owns(view, ObjectClass::Table, *table) => Ok(()),
            RequiredPrivilege::Column(table) => {
                let name = object_name(view, ObjectClass::Table, *table);
                fail_permission_denied(format!("must be owner of relation {name}"))
            }
            RequiredPrivilege::DropType(id) => {
                let known = view.descriptor(*id);
                if known.and_then(|it| it.schema()).is_some_and(|it| actor.owns(view, ObjectClass::Schema, it.0)) {
                    return Ok(());
                }
                RequiredPrivilege::Owner(known.and_then(|it| it.class()).unwrap_or(ObjectClass::Type), *id)
                    .check(view, actor)
            }
            RequiredPrivilege::Owner(class, id) if actor.owns(view, *class, *id) => Ok(()),
            RequiredPrivilege::Owner(class, id) => fail_must_be_owner(view, *class, *id),
            RequiredPrivilege::CreateDatabases(_)
                if view.role(actor.role).is_some_and(|role| role.record.create_db) =>
            {
                Ok(())
            }
            RequiredPrivilege::StoredCall(id) => check_execute_privilege(view, actor, *id),
            RequiredPrivilege::Call { .. } => Ok(()),
            RequiredPrivilege::Member(role, _) if actor.has_privileges_of(*role) => Ok(()),
            RequiredPrivilege::CreateDatabases(message)
            | RequiredPrivilege::Superuser(message)
            | RequiredPrivilege::Member(_, message) => fail_permission_denied(*message),
            RequiredPrivilege::Comment(role) if view.role(*role).is_some_and(|role| role.superuser) => {
                fail_permission_denied("must be superuser")
            }
            RequiredPrivilege::Comment(role)
                if view.role(actor.role).is_some_and(|own| own.record.createrole_needs_admin())
                    && !view.is_admin(actor.role, *role, DatabaseId::default()) =>
            {
                fail_permission_denied("must have admin option on the role")
            }
            RequiredPrivilege::Comment(_) if view.role(actor.role).is_some_and(|role| role.record.create_role) => {
                Ok(())
            }
            RequiredPrivilege::Comment(_) => fail_permission_denied("must have CREATEROLE privilege"),
        }
    }
}

/// Fails unless the role may call a function.
///
/// # Errors
/// 42501 as PostgreSQL words it.
pub fn check_execute_privilege(view: &CatalogView, actor: &ActingRole, function: u32) -> Result<()> {
    if actor.rights_on(view, ObjectClass::Function, function).has(Rights::EXECUTE) {
        return Ok(());
    }
    fail_object_denied(view, ObjectClass::Function, function)
}

/// Whether rights that a role lacks on a table are made up for by those on its columns.
fn is_covered_by_column_rights(
    view: &CatalogView,
    actor: &ActingRole,
    relation: u32,
    missing: Rights,
    columns: &[(Rights, ColumnId)],
) -> bool {
    if !COLUMN_RIGHTS.has(missing) {
        return false;
    }
    missing.iter_named().all(|(right, _)| {
        let mut named = columns.iter().filter(|(wanted, _)| *wanted == right).peekable();
        if named.peek().is_none() {
            return actor.rights_on_any_column(view, relation).has(right);
        }
        named.all(|(_, column)| actor.rights_on_column(view, relation, *column).has(right))
    })
}

/// The class of a relation for the purpose of rights.
pub fn class_of(view: &CatalogView, relation: u32) -> ObjectClass {
    match view.relation(relation) {
        Some(Relation::Sequence(_)) => ObjectClass::Sequence,
        _ => ObjectClass::Table,
    }
}

fn relation_name(view: &CatalogView, id: u32) -> (&'static str, String) {
    match view.relation(id) {
        Some(Relation::Virtual(table)) => (system_relation_kind(&table), table.name.to_owned()),
        Some(relation) => (relation.kind(), relation.name().to_owned()),
        None => ("relation", id.to_string()),
    }
}

fn system_relation_kind(table: &VirtualTable) -> &'static str {
    if table.is_view { "view" } else { "table" }
}

/// An object's name, without its schema.
pub fn object_name(view: &CatalogView, class: ObjectClass, id: u32) -> String {
    if let Some(descriptor) = view.descriptor(id).filter(|descriptor| descriptor.class() == Some(class)) {
        return descriptor.name().display_name().to_owned();
    }
    let found = match class {
        ObjectClass::Schema => view.schema_name(SchemaId(id)).map(str::to_owned),
        ObjectClass::Function => crate::catalog::system::function_name(id).map(str::to_owned),
        ObjectClass::Type => view.type_by_oid(id, -1).map(|ty| ty.sql_name()),
        _ => view.relation(id).map(|relation| relation.name().to_owned()),
    };
    found.unwrap_or_else(|| id.to_string())
}

fn fail_permission_denied<T>(message: impl Into<Cow<'static, str>>) -> Result<T> {
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message))
}

fn fail_relation_denied<T>(view: &CatalogView, id: u32) -> Result<T> {
    let (kind, name) = relation_name(view, id);
    fail_permission_denied(format!("permission denied for {kind} {name}"))
}

/// 42501 for an object that a role may not use as it wants to.
///
/// # Errors
/// Always.
pub fn fail_object_denied<T>(view: &CatalogView, class: ObjectClass, id: u32) -> Result<T> {
    if matches!(class, ObjectClass::Table | ObjectClass::Sequence) {
        return fail_relation_denied(view, id);
    }
    fail_permission_denied(format!("permission denied for {} {}", class.name(), object_name(view, class, id)))
}

/// 42501 for an object that only its owner may change.
///
/// # Errors
/// Always.
pub fn fail_must_be_owner<T>(view: &CatalogView, class: ObjectClass, id: u32) -> Result<T> {
    fail_permission_denied(format!("must be owner of {} {}", class.name(), object_name(view, class, id)))
}

/// 42501 unless the role is a member of another.
///
/// # Errors
/// 42501 as PostgreSQL words it.
pub fn check_role_membership(view: &CatalogView, actor: &ActingRole, role: RoleId, database: DatabaseId) -> Result<()> {
    if actor.superuser || view.is_member(actor.role, role, database) {
        return Ok(());
    }
    let name = view.role(role).map_or_else(|| role.to_string(), |role| role.name.clone());
    fail_permission_denied(format!("must be member of role \"{name}\""))
}
