//! Policies of row security, and the roles that they name.

use super::role::role_of;
use crate::ddl::definition;
use crate::ddl::writer::CatalogWriter;
use crate::notice::Notice;
use quorate_planner::catalog::access::acl::PUBLIC_ROLE;
use quorate_planner::catalog::{Policy, RoleId, Table, TableId};
use quorate_planner::parser::RoleSpec;
use quorate_sort::IndirectSort;
use quorate_types::error::Result;
use std::sync::Arc;

/// CREATE POLICY, or ALTER POLICY of one that has an id.
pub async fn create_or_alter_policy(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    policy: &Policy,
    roles: Option<&[RoleSpec]>,
) -> Result<()> {
    let mut policy = policy.clone();
    if policy.id == 0 {
        policy.id = writer.id().await?;
    }
    if let Some(specs) = roles {
        policy.roles = role_ids(writer, specs).await?;
    }
    if let Some(using) = &mut policy.using {
        *using = definition::to_stored_form(writer, using).await?;
    }
    if let Some(check) = &mut policy.check {
        *check = definition::to_stored_form(writer, check).await?;
    }
    let mut table = writer.table(id)?.as_ref().clone();
    let policies = &mut table.security.policies;
    policies.retain(|known| known.id != policy.id);
    policies.push(policy);
    policies.indirect_sort_by(|one, other| one.name.cmp(&other.name));
    writer.put_table(table).await
}

async fn role_ids(writer: &mut CatalogWriter<'_, '_>, specs: &[RoleSpec]) -> Result<Vec<RoleId>> {
    if specs.contains(&RoleSpec::Public) {
        if specs.len() > 1 {
            writer.context.env.notice(Notice::new("ignoring specified roles other than PUBLIC"));
        }
        return Ok(vec![PUBLIC_ROLE]);
    }
    let mut ids = Vec::with_capacity(specs.len());
    for spec in specs {
        let id = role_of(writer, spec)?.id;
        writer.lock_dependency(id.0).await?;
        ids.push(id);
    }
    Ok(ids)
}

/// The policies that keep a role from being dropped, as lines of the error.
pub fn policies_naming_role(writer: &CatalogWriter<'_, '_>, role: RoleId) -> Vec<(u32, String)> {
    let policies = writer.view.tables().flat_map(|table| &table.security.policies);
    let named = policies.filter(|policy| policy.roles.contains(&role));
    named.map(|policy| (policy.id, format!("target of {}", describe(writer, policy.id).unwrap_or_default()))).collect()
}

/// DROP OWNED: removes roles from the policies of this database. A policy that is left without roles is dropped.
pub async fn remove_roles_from_policies(writer: &mut CatalogWriter<'_, '_>, roles: &[RoleId]) -> Result<()> {
    let names_one = |table: &&Arc<Table>| {
        table.security.policies.iter().flat_map(|policy| &policy.roles).any(|role| roles.contains(role))
    };
    let tables: Vec<Arc<Table>> = writer.view.tables_of(writer.database()).filter(names_one).cloned().collect();
    for table in tables {
        let mut table = table.as_ref().clone();
        table.security.policies.retain_mut(|policy| {
            policy.roles.retain(|role| !roles.contains(role));
            !policy.roles.is_empty()
        });
        writer.put_table(table).await?;
    }
    Ok(())
}

/// `policy p on table t`, if this is the id of a policy.
pub fn describe(writer: &CatalogWriter<'_, '_>, id: u32) -> Option<String> {
    writer.describer().describe_policy(id)
}
