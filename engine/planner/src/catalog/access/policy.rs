//! Row security: the policies of a table, and the roles that they apply to.
//!
//! A condition is kept as the query `SELECT 1 FROM table WHERE condition`, so that its subqueries keep their meaning as those
//! of a view do.

use super::acl::{ObjectClass, PUBLIC_ROLE};
use crate::catalog::codec::tagged;
use crate::catalog::depend::uses_of_sql;
use crate::catalog::{ActingRole, CatalogView, Dependency, ObjectAddress, RoleId, StoredSql, Table};
use crate::parser::PolicyCommand;

/// The row security of one table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowSecurity {
    pub enabled: bool,
    /// FORCE: the policies apply to the table's owner too.
    pub forced: bool,
    /// The policies, sorted by name.
    pub policies: Vec<Policy>,
}
tagged! { struct RowSecurity { 1 enabled, 2 forced, 3 policies } }

/// A condition on the rows that some roles see or write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Policy {
    pub id: u32,
    pub name: String,
    pub command: PolicyCommand,
    /// A row must pass every restrictive policy, and one of the others.
    pub restrictive: bool,
    pub roles: Vec<RoleId>,
    /// USING: the condition on existing rows.
    pub using: Option<StoredSql>,
    /// WITH CHECK: the condition on new rows, if that is another one.
    pub check: Option<StoredSql>,
}
tagged! { struct Policy { 1 id, 2 name, 3 command, 4 restrictive, 5 roles, 6 using, 7 check } }
tagged! { enum PolicyCommand { 0 All, 1 Select, 2 Insert, 3 Update, 4 Delete } }

impl Policy {
    /// The USING and WITH CHECK conditions.
    pub fn condition_texts(&self) -> impl Iterator<Item = &StoredSql> {
        self.using.iter().chain(&self.check)
    }
}

impl RowSecurity {
    /// The policy of this name.
    pub fn named(&self, name: &str) -> Option<&Policy> {
        self.policies.iter().find(|policy| policy.name == name)
    }

    /// The policy with this id.
    pub fn policy(&self, id: u32) -> Option<&Policy> {
        self.policies.iter().find(|policy| policy.id == id)
    }

    /// The edges from the policies to the objects that their conditions name.
    pub(in crate::catalog) fn uses(&self) -> impl Iterator<Item = Dependency> {
        self.policies
            .iter()
            .flat_map(|it| it.condition_texts().flat_map(|text| uses_of_sql(ObjectAddress::whole(it.id), text)))
    }
}

impl CatalogView {
    /// Whether row security may hide rows of a table from a role. Code that shows rows, or values taken from them, without a
    /// plan must ask this of the newest catalog, and refuse if so.
    pub fn hides_rows(&self, actor: &ActingRole, table: &Table) -> bool {
        table.security.enabled
            && !actor.superuser
            && !self.role(actor.role).is_some_and(|role| role.record.bypass_rls)
            && (table.security.forced || !actor.owns(self, ObjectClass::Table, table.id.0))
    }

    /// The policies that apply to a role; `None` if it bypasses row security. Without a policy it gets no rows.
    pub fn policies_for<'t>(&self, actor: &ActingRole, table: &'t Table) -> Option<Vec<&'t Policy>> {
        let binds =
            |policy: &&Policy| policy.roles.iter().any(|role| *role == PUBLIC_ROLE || actor.has_privileges_of(*role));
        self.hides_rows(actor, table).then(|| table.security.policies.iter().filter(binds).collect())
    }

    /// The owner of a relation, as an actor in its database. A relation that is gone has no owner, and so no rights.
    pub fn owner_of_relation(&self, id: crate::catalog::TableId) -> ActingRole {
        let schema = self.table(id).and_then(|table| self.schema(table.schema));
        let owner = schema.zip(self.owner(ObjectClass::Table, id.0));
        owner.map_or_else(ActingRole::public, |(schema, owner)| ActingRole::new(self, schema.database, owner))
    }
}
