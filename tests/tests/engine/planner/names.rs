//! Names of objects: how they are read, made, cut and looked up.

use super::world::World;
use quorate_planner::catalog::routine::{Language, Routine};
use quorate_planner::catalog::*;
use quorate_types::identifier::MAX_NAME_BYTES;

#[test]
fn qualified_names_are_cut_at_dots_outside_quotes() {
    let parts = |text| parse_qualified(text).unwrap_or_default();
    assert_eq!(parts("Public.\"A.b\""), ["public", "A.b"]);
    assert_eq!(parts(" t "), ["t"]);
    assert!(parse_qualified("a..b").is_none());
    assert!(parse_qualified("\"open").is_none());
}

#[test]
fn long_names_are_cut_as_postgresql_cuts_them() {
    let table = "a_very_long_table_name_that_goes_on_and_on_for_ever";
    let column = "another_long_column_name_that_is_long";
    let world = World::new(&format!("create table {table} ({column} int unique check ({column} > 0))"));
    let table = world.first_table();
    assert_eq!(table.checks[0].name, "a_very_long_table_name_that__another_long_column_name_tha_check");
    assert_eq!(table.indexes[0].name, "a_very_long_table_name_that_g_another_long_column_name_that_key");
    let key_of = |table: &str| {
        World::new(&format!("create table {table} (a int primary key)")).first_table().primary.name.clone()
    };
    assert_eq!(key_of("t"), "t_pkey");
    assert_eq!(key_of(&"é".repeat(31)), "é".repeat(29) + "_pkey");
}

#[test]
fn a_routine_of_cluster_version_4_keeps_its_long_names() {
    let body = format!("SELECT 1 AS {}", "a".repeat(MAX_NAME_BYTES + 1));
    let mut stored = Descriptor::Routine(Routine::new(SchemaId(2_200), "f".to_owned(), Language::Sql, body.clone()));
    let is_cut = |stored: &Descriptor| {
        let Descriptor::Routine(routine) = Descriptor::from_bytes(&stored.to_bytes().unwrap()).unwrap() else {
            panic!()
        };
        CatalogView::default().text_with_truncated_names(&routine, &body) != body
    };
    assert!(is_cut(&stored));
    assert!(stored.limit_to_version_4() && !is_cut(&stored));
}

fn catalog(version: u64, tables: &[(u32, u32, &str)]) -> CatalogView {
    let schema =
        |id, name: &str| Descriptor::Schema(Schema { id: SchemaId(id), name: name.into(), ..Schema::default() });
    let table = |(id, schema, name): &(u32, u32, &str)| {
        let (id, schema, name) = (TableId(*id), SchemaId(*schema), (*name).to_owned());
        Descriptor::Table(Table { id, schema, name, ..Table::default() })
    };
    let schemas = [schema(20_001, "first"), schema(20_002, "second")];
    CatalogView::new(version, schemas.into_iter().chain(tables.iter().map(table)))
}

#[test]
fn only_a_change_of_an_answer_outdates_it() {
    let path = SearchPath::new(DatabaseId(0), vec!["first".into(), "second".into()]);
    let t = (20_010, 20_002, "t");
    let (found, basis) = CatalogReadSet::of(&catalog(1, &[t]), |catalog| catalog.resolve(&path, None, "t"));
    assert!(found.is_some());
    assert!(basis.is_valid_in(&catalog(2, &[t, (20_011, 20_001, "other")])));
    assert!(!basis.is_valid_in(&catalog(3, &[t, (20_011, 20_001, "t")])), "hidden by a new table");
    assert!(!basis.is_valid_in(&catalog(4, &[(20_012, 20_002, "t")])), "made anew");
    let (_, listing) = CatalogReadSet::of(&catalog(1, &[t]), |catalog| catalog.tables().count());
    assert!(!listing.is_valid_in(&catalog(2, &[t])));
}
