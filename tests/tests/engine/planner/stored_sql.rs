//! The SQL in descriptors: its constants, and the places of its names.

use quorate_planner::catalog::codec::DescriptorField;
use quorate_planner::catalog::codec::fields::bytes_of;
use quorate_planner::catalog::definition::{qualify_relation_names, reformat_known_constants, session_neutral_context};
use quorate_planner::catalog::stored::{NameRef, NameTarget};
use quorate_planner::catalog::{
    CatalogView, ColumnId, DatabaseId, Descriptor, Schema, SchemaId, StoredSql, Table, TableId,
};
use quorate_types::{Type, TypeContext};
use std::ops::Range;
use std::sync::Arc;

#[test]
fn constants_are_found_with_their_types() {
    let schema = Schema { id: SchemaId(20_001), name: "s".into(), ..Schema::default() };
    let table = Table { id: TableId(20_010), schema: schema.id, name: "A'b".into(), ..Table::default() };
    let catalog = Arc::new(CatalogView::new(1, [Descriptor::Schema(schema), Descriptor::Table(table)]));
    let context = session_neutral_context(&catalog, DatabaseId::default());
    // Only a constant that is found gets its usual spelling.
    let respelled = |text: &str| reformat_known_constants(text, &context, &context);
    let others = r#" + "'epoch'::date" + length('epoch''::date') + E'epoch'::date"#;
    assert_eq!(
        respelled(&format!(r#"nextval('S."A''b"'::REGCLASS){others}"#)),
        format!(r#"nextval('s."A''b"'::regclass){others}"#)
    );
    assert_eq!(respelled("'epoch'::timestamp with time zone"), "'1970-01-01 00:00:00+00'::timestamp with time zone");
    assert_eq!(
        respelled("'{epoch}'::timestamp(3) without time zone[] "),
        "'{\"1970-01-01 00:00:00\"}'::timestamp(3) without time zone[] "
    );
    for text in ["'01'::integer = '1'::TEXT", "'epoch::date"] {
        assert_eq!(respelled(text), text);
    }
}

#[test]
fn names_without_schema_mean_the_nearest_relation() {
    let schema =
        |id, name: &str| Descriptor::Schema(Schema { id: SchemaId(id), name: name.into(), ..Schema::default() });
    let table = |id, schema, name: &str| {
        Descriptor::Table(Table { id: TableId(id), schema: SchemaId(schema), name: name.into(), ..Table::default() })
    };
    let schemas = [schema(20_001, "public"), schema(20_002, "own"), schema(20_003, "far")];
    let tables = [
        table(20_010, 20_001, "a"),
        table(20_011, 20_002, "a"),
        table(20_012, 20_001, "b"),
        table(20_013, 20_003, "c"),
    ];
    let catalog = CatalogView::new(1, schemas.into_iter().chain(tables));
    assert_eq!(
        qualify_relation_names(
            "nextval('a') + setval('b'::REGCLASS, 1) + nextval(CAST('c' AS REGCLASS)) + length('a')",
            &catalog,
            SchemaId(20_002)
        ),
        "nextval('own.a'::regclass) + setval('public.b'::REGCLASS, 1) + nextval(CAST('far.c'::regclass AS REGCLASS)) + length('a')"
    );
}

#[test]
fn constants_are_written_so_that_every_session_reads_the_same() {
    let session = TypeContext { now: 3_600_000_000, ..TypeContext::default() };
    let all = TypeContext::default();
    let kept = reformat_known_constants("a < 'now'::timestamp with time zone", &session, &all);
    assert_eq!(kept, "a < '2000-01-01 01:00:00+00'::timestamp with time zone");
    assert_eq!(reformat_known_constants("'nothing'::regclass", &session, &all), "'nothing'::regclass");
}

fn column(bytes: Range<usize>, id: u32) -> NameRef {
    NameRef { bytes, name: NameTarget::Column(ColumnId(id)) }
}

#[test]
fn places_follow_edits() {
    let stored = StoredSql::new("a < b + a".to_owned(), vec![column(8..9, 1), column(0..1, 1), column(4..5, 2)]);
    let edited = stored.edited([(0..0, "(".to_owned()), (4..5, "long".to_owned()), (9..9, ")".to_owned())]);
    assert_eq!(edited.original_text(), "(a < long + a)");
    let names: Vec<&str> =
        edited.name_refs().iter().map(|place| &edited.original_text()[place.bytes.clone()]).collect();
    assert_eq!(names, ["a", "long", "a"]);
    assert_eq!(edited.columns(), [ColumnId(1), ColumnId(2)]);
}

#[test]
fn constants_are_fixed_when_they_are_stored() {
    let session = TypeContext { now: 3_600_000_000, ..TypeContext::default() };
    let now = NameRef { bytes: 0..5, name: NameTarget::Unsettled(Type::TIMESTAMPTZ) };
    let stored = StoredSql::new("'now' > a".to_owned(), vec![now, column(8..9, 1)]);
    let settled = stored.normalize_constants(&session, &TypeContext::default()).unwrap();
    assert_eq!(settled, StoredSql::new("'2000-01-01 01:00:00+00' > a".to_owned(), vec![column(27..28, 1)]));
}

#[test]
fn version_4_gets_the_bytes_that_it_knows() {
    let attribute = NameRef { bytes: 4..5, name: NameTarget::Attribute(20_000, ColumnId(2)) };
    let mut stored = StoredSql::new("(a).b".to_owned(), vec![column(1..2, 1), attribute]);
    assert_eq!(StoredSql::read(&bytes_of(&stored)), Ok(stored.clone()));
    stored.limit_to_version_4();
    assert_eq!(
        bytes_of(&stored),
        b"\xff\x01\x05(a).b\x02\x0f\x0e\x01\x06\x01\x01\x01\x02\x01\x02\x02\x04\x00\x01\x01\x01"
    );
    assert!(!StoredSql::read(&bytes_of(&stored)).unwrap().is_resolved());
}
