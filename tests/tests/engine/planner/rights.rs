//! Access control lists, and the privileges that a plan requires.

use quorate_planner::catalog::access::acl::{Acl, AclChange, AclItem, GrantRoles, ObjectClass, PUBLIC_ROLE, Rights};
use quorate_planner::catalog::{ActingRole, CatalogView, RoleId};
use quorate_planner::plan::{RequiredPrivilege, RequiredPrivileges};
use quorate_types::error::{Result, SqlState};

const OWNER: RoleId = RoleId(10);
const A: RoleId = RoleId(1);
const B: RoleId = RoleId(2);

fn is_same(a: RoleId, b: RoleId) -> bool {
    a == b
}

fn give(acl: &mut Acl, option: bool, grantee: RoleId, grantor: RoleId) -> Result<()> {
    let change = AclChange { grant: true, option, cascade: false };
    acl.apply_change(change, GrantRoles { grantee, grantor, owner: OWNER }, Rights::SELECT, &is_same)
}

fn revoke(acl: &mut Acl, cascade: bool, grantee: RoleId) -> Result<()> {
    let change = AclChange { grant: false, option: false, cascade };
    acl.apply_change(change, GrantRoles { grantee, grantor: OWNER, owner: OWNER }, Rights::SELECT, &is_same)
}

#[test]
fn what_was_passed_on_goes_with_cascade_only() {
    let mut acl = Acl::default_of(ObjectClass::Table, OWNER);
    give(&mut acl, true, A, OWNER).unwrap();
    give(&mut acl, false, B, A).unwrap();
    let before = acl.clone();
    assert_eq!(revoke(&mut acl, false, A).unwrap_err().sqlstate(), Some(SqlState::DEPENDENT_OBJECTS_STILL_EXIST));
    acl = before;
    revoke(&mut acl, true, A).unwrap();
    assert_eq!(acl, Acl::default_of(ObjectClass::Table, OWNER));
}

#[test]
fn grant_options_go_in_no_circle() {
    let mut acl = Acl::default_of(ObjectClass::Table, OWNER);
    give(&mut acl, true, A, OWNER).unwrap();
    give(&mut acl, true, B, A).unwrap();
    assert_eq!(give(&mut acl, true, A, B).unwrap_err().sqlstate(), Some(SqlState::INVALID_GRANT_OPERATION));
    assert_eq!(give(&mut acl, true, PUBLIC_ROLE, A).unwrap_err().sqlstate(), Some(SqlState::INVALID_GRANT_OPERATION));
}

#[test]
fn items_are_written_as_postgresql_writes_them() {
    let role = |name: &str| ["", "a", "b=\"", "", "", "", "", "", "", "", "o"].iter().position(|it| *it == name);
    let role = |name: &str| role(name).and_then(|id| u32::try_from(id).ok()).map(RoleId);
    for text in ["a=r*w/o", "=r/o", "\"b=\"\"\"=a/o"] {
        let item = AclItem::parse(text, role).unwrap();
        let name = |id: RoleId| ["", "a", "\"b=\"\"\"", "", "", "", "", "", "", "", "o"][id.0 as usize].to_owned();
        assert_eq!(item.to_text(name), text);
    }
    assert!(AclItem::parse("nobody=r/o", role).is_none());
    assert!(AclItem::parse("a=?/o", role).is_none());
}

#[test]
fn who_has_no_role_is_not_taken_for_one_that_was_allowed() {
    let mut needs = RequiredPrivileges::default();
    needs.add(RequiredPrivilege::CreateDatabases("permission denied to create database"));
    let refused = needs.check(&CatalogView::default(), &ActingRole::public()).unwrap_err();
    assert!(refused.is(SqlState::INSUFFICIENT_PRIVILEGE));
}
