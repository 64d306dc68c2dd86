//! `pg_collation`, besides the rows that are among the built-in facts.

use super::{BUILT_IN_OWNER_OID, SystemRows, char_value, oid, rights, text};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{UserCollation, system};
use quorate_types::collation::{HAS_LOCALES, SORT_KEY_VERSION};
use quorate_types::{Collation, Value};

/// The OID of the table.
pub const PG_COLLATION: u32 = 3_456;

pub fn fill(rows: &mut SystemRows<'_>) {
    let is_listed = |it: &Collation| system::collations().any(|(known, _)| known == it.oid());
    for collation in Collation::all().filter(|it| if it.is_linguistic() { HAS_LOCALES } else { !is_listed(it) }) {
        let name = collation.name().to_owned();
        let icu = collation.locale().filter(|_| name.ends_with("-x-icu")).map(str::to_owned);
        let locale = if collation == Collation::C_UTF8 { "C.UTF-8" } else { &name };
        let libc = icu.is_none().then(|| (locale.to_owned(), locale.to_owned()));
        let (id, schema, rules) = (collation.oid(), system::PG_CATALOG_ID, collation.rules().0);
        push(rows, &UserCollation { id, schema, name, icu, libc, rules }, BUILT_IN_OWNER_OID);
    }
    let facts = &rows.env.facts;
    for known in facts.catalog.user_collations(facts.database_id) {
        let owner = rights::owner(rows, ObjectClass::Collation, known.id).0;
        push(rows, known, owner);
    }
}

fn push(rows: &mut SystemRows<'_>, known: &UserCollation, owner: u32) {
    let (collate, ctype) = known.libc.clone().unzip();
    rows.push([
        ("oid", oid(known.id)),
        ("collname", text(&known.name)),
        ("collnamespace", oid(known.schema.0)),
        ("collowner", oid(owner)),
        ("collprovider", char_value(if known.icu.is_some() { 'i' } else { 'c' })),
        ("collisdeterministic", Value::Bool(known.collation().is_deterministic())),
        ("collencoding", Value::Int4(if known.icu.is_some() { -1 } else { 6 })),
        ("collcollate", collate.into()),
        ("collctype", ctype.into()),
        ("colliculocale", known.icu.clone().into()),
        ("collversion", (known.rules != 0).then(|| SORT_KEY_VERSION.to_string()).into()),
    ]);
}
