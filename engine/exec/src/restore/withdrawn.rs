//! A restore from the cluster's own history gives no role access that was withdrawn since. `last` is the newest catalog with the
//! last state of dropped objects. A backup has no later state to compare with, and comes back as it is.

use quorate_planner::catalog::access::acl::{Acl, AclItem, ObjectClass, Rights};
use quorate_planner::catalog::{CatalogView, Ownership, Policy, Table, View};
use std::sync::Arc;

/// Removes from an object's record the rights that were revoked since. Returns whether there were any.
pub fn remove_revoked_rights(record: &mut Ownership, last: &CatalogView, class: ObjectClass, id: u32) -> bool {
    if last.owner(class, id).is_none() {
        return false;
    }
    let (before, owner, whole) = (record.clone(), record.owner, last.acl(class, id));
    let kept = |acl: &Acl, later: &[&Acl]| {
        let narrowed = |item: &AclItem| {
            let later = || later.iter().flat_map(|acl| &acl.0).filter(|later| later.grantee == item.grantee);
            let rights =
                later().map(|later| later.rights).fold(Rights::NONE, Rights::union_with).intersect_with(item.rights);
            let grantable = later()
                .map(|later| later.grantable)
                .fold(Rights::NONE, Rights::union_with)
                .intersect_with(item.grantable);
            if item.grantee == owner { *item } else { AclItem { rights, grantable, ..*item } }
        };
        Acl(acl.0.iter().map(narrowed).filter(|item| !item.rights.is_none()).collect())
    };
    let acl = record.acl.clone().unwrap_or_else(|| Acl::default_of(class, owner));
    record.acl = Some(kept(&acl, &[&whole])).filter(|kept| *kept != acl).or(record.acl.take());
    for (column, acl) in &mut record.columns {
        let own = last.ownership(class, id).and_then(|known| known.column_acl(*column));
        *acl = kept(acl, &[&whole, own.unwrap_or(&whole)]);
    }
    record.columns.retain(|(_, acl)| !acl.0.is_empty());
    *record != before
}

/// Gives a table the row security, and a view the options, that it has gained since. Returns whether anything changed.
/// Later policies may refer to something that the table lacks, so they are not added. The table keeps its restrictive
/// policies. It keeps its unchanged permissive ones only if it has all of the later restrictive ones.
pub fn apply_newer_row_security(table: &mut Table, last: &CatalogView) -> bool {
    let Some(later) = last.table(table.id) else { return false };
    let before = (table.security.clone(), table.view.clone());
    if later.security.enabled {
        let is_among = |policy: &Policy, all: &[Policy]| {
            all.iter().any(|other| *other == Policy { name: other.name.clone(), ..policy.clone() })
        };
        let (own, later) = (&mut table.security, &later.security);
        let is_whole = later.policies.iter().all(|it| !it.restrictive || is_among(it, &own.policies));
        own.policies.retain(|it| it.restrictive || is_whole && is_among(it, &later.policies));
        (own.enabled, own.forced) = (true, own.forced || later.forced);
    }
    for option in [View::SECURITY_INVOKER, View::SECURITY_BARRIER] {
        if let Some(view) =
            table.view.as_mut().filter(|_| later.non_materialized_view().is_some_and(|it| it.is_on(option)))
        {
            enable_view_option(view, option);
        }
    }
    (&table.security, &table.view) != (&before.0, &before.1)
}

/// Sets a boolean option of a view.
pub fn enable_view_option(view: &mut Arc<View>, option: &str) {
    if !view.is_on(option) {
        let options = &mut Arc::make_mut(view).options;
        options.retain(|(name, _)| name != option);
        options.push((option.to_owned(), "true".to_owned()));
    }
}
