//! Rust values as parameters, by position and by name, and results as Rust values.

use quorate::sql::types::{Array, Numeric, Type};
use quorate::{Database, ErrorKind, FromRow, FromValue, IntoValue, Row, SqlState, Value, params};

#[derive(Debug, PartialEq, FromRow)]
struct Pair {
    b: i64,
    #[quorate(rename = "a")]
    first: Option<i32>,
}

#[tokio::test]
async fn structs_go_by_name() {
    let db = Database::in_memory().await.unwrap();
    let pair: Pair = db.query_one("SELECT NULL::int AS a, 7 AS b", ()).await.unwrap();
    assert_eq!(pair, Pair { b: 7, first: None });
}

#[tokio::test]
async fn what_is_missing_is_told() {
    let db = Database::in_memory().await.unwrap();
    let missing = db.query_one::<Pair>("SELECT 1 AS a, 2 AS c", ()).await.unwrap_err();
    assert_eq!(missing.message(), "the result has no column \"b\"");
    assert_eq!(missing.detail(), Some("Its columns are: a, c."));
    let count = db.query_one::<(i32, i32)>("SELECT 1 AS a", ()).await.unwrap_err();
    assert_eq!(count.message(), "the result has 1 columns, but 2 are wanted");
    let row: Row = db.query_one("SELECT NULL::int AS a", ()).await.unwrap();
    let null = row.get::<i32>(0).unwrap_err();
    assert_eq!((null.message(), null.column()), ("column \"a\" is NULL, which is no i32", Some("a")));
}

#[test]
fn integers_fit_or_fail() {
    assert_eq!(i64::from_value(Value::Int2(-7)), Some(-7));
    assert_eq!(i16::from_value(Value::Int8(40_000)), None);
    assert_eq!(u8::from_value(Value::Int4(-1)), None);
    assert_eq!(i64::from_value(Value::Numeric(Numeric::new(500, 2))), Some(5));
    assert_eq!(i64::from_value(Value::Numeric(Numeric::new(501, 2))), None);
    assert_eq!(i32::from_value(Value::Null), None);
    assert_eq!(Option::<i32>::from_value(Value::Null), Some(None));
}

#[test]
fn arrays_are_vectors() {
    let array = Value::Array(Array::new(Type::Int4, vec![Value::Int4(1), Value::Null]).into());
    assert_eq!(Vec::<Option<i32>>::from_value(array.clone()), Some(vec![Some(1), None]));
    assert_eq!(Vec::<i32>::from_value(array), None);
}

/// The text of a value that is given for a parameter of this type, or the error.
async fn fitted(db: &Database, value: impl IntoValue + Send, ty: &str) -> Result<String, String> {
    db.query_one(format!("SELECT $1::{ty}::text"), (value,)).await.map_err(|error| error.to_string())
}

#[tokio::test]
async fn the_statement_decides_the_type() {
    let db = Database::in_memory().await.unwrap();
    assert_eq!(fitted(&db, 7, "int8").await.unwrap(), "7");
    assert_eq!(fitted(&db, 7i64, "int2").await.unwrap(), "7");
    assert_eq!(fitted(&db, 7, "numeric(5, 2)").await.unwrap(), "7.00");
    assert_eq!(fitted(&db, "2024-02-29", "date").await.unwrap(), "2024-02-29");
    assert_eq!(fitted(&db, vec![1, 2], "int8[]").await.unwrap(), "{1,2}");
    assert_eq!(fitted(&db, 7, "text").await.unwrap(), "7");
}

#[tokio::test]
async fn what_does_not_fit_is_told() {
    let db = Database::in_memory().await.unwrap();
    assert_eq!(fitted(&db, 70_000, "int2").await.unwrap_err(), "ERROR 22003: smallint out of range");
    assert_eq!(
        fitted(&db, "x", "int4").await.unwrap_err(),
        "ERROR 22P02: invalid input syntax for type integer: \"x\""
    );
    assert_eq!(fitted(&db, true, "int8").await.unwrap_err(), "parameter $1 is of type boolean, but bigint is wanted");
    let error = db.execute("SELECT $1::int4", ()).await.unwrap_err();
    assert_eq!(error.message(), "the statement has 1 parameters, but 0 were given");
    assert_eq!(error.kind(), ErrorKind::Params);
}

#[tokio::test]
async fn only_parameters_are_replaced() {
    let db = Database::in_memory().await.unwrap();
    let own_text = "SELECT (SELECT query FROM pg_stat_activity WHERE pid = pg_backend_pid())";
    let from = "FROM (SELECT 1 AS \":a\", ARRAY[1] AS t, 1 AS n) s";
    for (text, params, numbered) in [
        (
            format!("'é:a', \":a\", $$:a$$ /* :a */ -- :a\n,:low::int,:b=:low {from}"),
            params! { low: 1, b: 2 },
            format!("'é:a', \":a\", $$:a$$ /* :a */ -- :a\n,$1  ::int,$2=$1   {from}"),
        ),
        (
            format!("t[1:n], t[:n], t[(:a)], ARRAY [[:b::int], [:a]] {from} LIMIT:c"),
            params! { a: 1, b: 2, c: 1 },
            format!("t[1:n], t[:n], t[($1)], ARRAY [[$2::int], [$1]] {from} LIMIT $3"),
        ),
    ] {
        let row: Row = db.query_one(format!("{own_text}, {text}"), params).await.unwrap();
        assert_eq!(row.get::<String>(0).unwrap(), format!("{own_text}, {numbered}"));
    }
    // If the name were replaced, the error would be that `b` is no parameter.
    let unterminated = db.execute("SELECT :a, 'open", params! { b: 1 }).await.unwrap_err();
    assert!(unterminated.is(SqlState::SYNTAX_ERROR), "{unterminated}");
}
