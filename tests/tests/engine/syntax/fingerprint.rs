//! Texts without their values: the keys of the plan cache, and the shapes in the statistics of statements.

use quorate_syntax::{fingerprint, statement_shape};
use std::borrow::Cow;

#[track_caller]
fn check(sql: &str, key: &str, literals: &[&str]) {
    let found = fingerprint(sql).expect("has a fingerprint");
    assert_eq!(found.key.replace('\0', "|"), key);
    let texts: Vec<Cow<'_, str>> = found.literals.iter().map(|literal| literal.text(sql)).collect();
    assert_eq!(texts, literals);
}

#[test]
fn literals_become_parameters() {
    check(
        "SELECT bal  FROM acc WHERE id=42 AND name = 'O''Hara' -- x\n AND d < 12.50;",
        "select bal from acc where id=$1 and name = $2 and d < $3|itn",
        &["42", "O'Hara", "12.50"],
    );
    check("select a like'x'or/* y */b", "select a like $1 or b|t", &["x"]);
    check(
        "update \"T\" set a = a + -5 where b=3000000000",
        "update \"T\" set a = a + -$1 where b=$2|il",
        &["5", "3000000000"],
    );
}

#[test]
fn what_must_stay_constant_stays() {
    check("select a, 1 from t order by 2 limit 10", "select a, $1 from t order by 2 limit 10|i", &["1"]);
    check("select x::numeric(12,2) from t where y = 1", "select x::numeric(12,2) from t where y = $1|i", &["1"]);
    check("select cast(x as varchar(3)), f(1)", "select cast(x as varchar(3)), f($1)|i", &["1"]);
    check("select date '2020-01-01', 'x'", "select date '2020-01-01', $1|t", &["x"]);
    check("select (select a from t limit 1), 2", "select (select a from t limit 1), $1|i", &["2"]);
    check(
        "select sum(a) from t group by b % 2 having sum(a) > 3",
        "select sum(a) from t group by b % 2 having sum(a) > $1|i",
        &["3"],
    );
}

#[test]
fn only_lists_of_numbers_may_be_long() {
    let literals = |form: &str, item: &str, count: usize| {
        fingerprint(&form.replace('?', &vec![item; count].join(", "))).map(|found| found.literals.len())
    };
    assert_eq!(literals("select 1 from t where a IN (?)", "-7", 1000), Some(1001));
    assert_eq!(literals("select 1 from t where a IN (?)", "7", 1100), None);
    assert_eq!(literals("select 1 from t where a IN (?)", "'x'", 100), None);
    assert_eq!(literals("select 1 from t where a IN (select ?)", "7", 100), None);
    assert_eq!(literals("select a IN (1), ? from t", "7", 101), None);
}

#[test]
fn other_texts_have_none() {
    for sql in ["begin", "select $1", "select 1; select 2", "select E'a'", "select 'open", "create table t (a int)"] {
        assert_eq!(fingerprint(sql), None, "{sql}");
    }
}

#[test]
fn values_become_parameters() {
    for (sql, expected) in [
        (
            "SELECT a,\n 1.5 /* x */ FROM \"T\" WHERE b=$1 ORDER BY 1, 2 LIMIT 3",
            "select a, $2 from \"T\" where b=$1 order by 1, 2 limit 3",
        ),
        ("ALTER ROLE ann PASSWORD E'se\\'cret'", "alter role ann password $1"),
        ("DO $$ secret $$", "do $1"),
        ("SELECT 'cut off", "select $1"),
    ] {
        assert_eq!(statement_shape(sql), expected);
    }
}
