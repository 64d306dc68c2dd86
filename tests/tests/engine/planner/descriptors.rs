//! Descriptors in their stored formats, and what nodes of earlier releases know of them.

use quorate_planner::catalog::routine::{Language, Routine, routine_only_types};
use quorate_planner::catalog::*;
use quorate_types::Type;

fn table() -> Descriptor {
    let index = |id, name: &str, columns: &[u32], nulls_equal| Index {
        id: IndexId(id),
        name: name.into(),
        columns: columns.iter().map(|id| IndexColumn::ascending(ColumnId(*id))).collect(),
        unique: true,
        nulls_equal,
        ..Index::default()
    };
    Descriptor::Table(Table {
        id: TableId(20_000),
        name: "seat".into(),
        columns: vec![Column::new("a", Type::array_of(Type::Varchar(Some(3))))],
        primary: index(20_001, "seat_pkey", &[1], false),
        indexes: vec![index(20_002, "seat_a_b_key", &[2, 3], true), index(20_003, "seat_b_key", &[3], false)],
        foreign_keys: vec![ForeignKey {
            id: 20_005,
            on_delete: ForeignKeyRule::SetNull,
            delete_sets: vec![ColumnId(3)],
            ..ForeignKey::default()
        }],
        closed: true,
        ..Table::default()
    })
}

#[test]
fn a_table_survives_both_formats() {
    for bytes in [table().to_bytes().unwrap(), table().to_format1().unwrap()] {
        assert_eq!(Descriptor::from_bytes(&bytes).unwrap(), table());
    }
}

#[test]
fn format_1_carries_its_later_fields_as_checks() {
    let bytes = table().to_format1().unwrap();
    for check in ["quorate.nulls_not_distinct(2, 3)", "quorate.on_delete_sets(20005, 3)", "quorate.closed(0)"] {
        assert!(String::from_utf8_lossy(&bytes).contains(check), "{check}");
    }
}

#[test]
fn format_1_refuses_unknown_fields_and_kinds() {
    let database = |is_template| {
        Descriptor::Database(Database { id: DatabaseId(5), name: "d".into(), locale: Default::default(), is_template })
    };
    assert!(database(false).to_format1().is_some());
    assert!(database(true).to_format1().is_none());
    // Without any field, only the kind is unknown.
    let extension = Extension { id: 0, database: DatabaseId(0), schema: SchemaId(0), name: String::new() };
    assert!(Descriptor::Extension(extension).to_format1().is_none());
}

#[test]
fn a_role_reads_as_in_earlier_releases() {
    let role = Role {
        id: RoleId(20_010),
        name: "app".into(),
        login: true,
        superuser: false,
        verifier: None,
        record: RoleRecord { connection_limit: 3, ..RoleRecord::default() },
    };
    let bytes = Descriptor::Role(role.clone()).to_format1().unwrap();
    // As 0.1.0 has written it.
    assert_eq!(bytes, [1, 4, 251, 0x2a, 0x4e, 3, b'a', b'p', b'p', 1, 0, 0]);
    let Descriptor::Role(read) = Descriptor::from_bytes(&bytes).unwrap() else { panic!() };
    assert_eq!(read, Role { record: RoleRecord::legacy_default(false), ..role.clone() });
    let record = OwnershipRecord::Role(role.record);
    assert_eq!(OwnershipRecord::from_bytes(&record.to_bytes().unwrap()).unwrap(), record);
}

#[test]
fn later_indexes_and_templates_are_unknown() {
    let is_known = |index| Descriptor::Table(Table { indexes: vec![index], ..Table::default() }).limit_to_version_4();
    assert!(is_known(Index::default()));
    assert!(!is_known(Index { exclusion: vec![ExclusionOperator::Equal], ..Index::default() }));
    assert!(!is_known(Index { method: IndexMethod::Gist, include: vec![ColumnId(1)], ..Index::default() }));
    for method in IndexMethod::ALL.into_iter().filter(|method| method.is_vector()) {
        assert!(!is_known(Index { method, ..Index::default() }));
    }
    let template = Database { id: DatabaseId(5), name: "t".into(), locale: Default::default(), is_template: true };
    assert!(!Descriptor::Database(template).limit_to_version_4());
}

#[test]
fn later_types_and_extensions_are_unknown() {
    let returning = |result| {
        let routine = Routine::new(SchemaId::default(), "f".to_owned(), Language::Sql, String::new());
        Descriptor::Routine(Routine { result, ..routine })
    };
    for (name, is_known) in [("int4", true), ("inet[]", true), ("money", false), ("tsrange[]", false)] {
        let ty = Type::by_name(name).unwrap();
        let mut table = Descriptor::Table(Table { columns: vec![Column::new("a", ty.clone())], ..Table::default() });
        assert_eq!([table.limit_to_version_4(), returning(ty.oid()).limit_to_version_4()], [is_known; 2], "{name}");
    }
    for (name, oid) in routine_only_types() {
        assert_eq!(returning(oid).limit_to_version_4(), !name.ends_with("range"), "{name}");
    }
    for (name, is_known) in [("citext", true), ("hstore", false)] {
        let extension = Extension { id: 0, database: DatabaseId(5), schema: SchemaId::default(), name: name.into() };
        assert_eq!(Descriptor::Extension(extension).limit_to_version_4(), is_known, "{name}");
    }
}
