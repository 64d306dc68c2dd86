//! The clause AS OF SYSTEM TIME.

use quorate_syntax::{AsOf, StatementKind, parse};

fn as_of(sql: &str) -> Option<AsOf> {
    let statement = parse(sql).unwrap().remove(0);
    assert!(matches!(statement.kind, StatementKind::Sql(_)), "{sql}");
    statement.as_of
}

#[test]
fn the_clause_may_stand_in_the_middle() {
    assert_eq!(as_of("SELECT a FROM t AS OF SYSTEM TIME '-10s' WHERE b = 1"), Some(AsOf::Ago(10_000_000)));
    assert_eq!(as_of("select * from t as of system time 42"), Some(AsOf::Id(42)));
    assert_eq!(as_of("SELECT 1 AS OF SYSTEM TIME '2000-01-01 00:00:01'"), Some(AsOf::Time(1_000_000)));
    assert_eq!(as_of("SELECT 1 AS OF SYSTEM TIME '-1 day 2 hours'"), Some(AsOf::Ago(22 * 3_600_000_000)));
    assert_eq!(as_of("SELECT system AS of FROM t"), None);
}

#[test]
fn what_is_no_past_is_refused_where_it_stands() {
    for bad in ["''", "'soon'", "'10s'", "'-0s'", "99999999999999999999", "now()", "$1"] {
        let sql = format!("SELECT 1 AS OF SYSTEM TIME {bad}");
        let error = parse(&sql).unwrap_err();
        assert!(["22023", "22007", "42601"].contains(&error.sqlstate().unwrap().as_str()), "{sql}: {error}");
    }
    assert_eq!(
        parse("SELECT 1 FROM (SELECT 2 AS OF SYSTEM TIME 1) a").unwrap_err().sqlstate().unwrap().as_str(),
        "0A000"
    );
    assert!(parse("INSERT INTO t VALUES (1) AS OF SYSTEM TIME 1").is_err());
}
