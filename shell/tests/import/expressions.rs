//! Chosen views, defaults and indexes: those that `--strict` takes, and those that get a warning.

use super::{has_sqlite3, paths, rows, sqlite3};
use crate::support::{pipe, run};

#[test]
#[ignore = "needs sqlite3: .ci/run runs it"]
fn views_give_the_rows_of_sqlite_in_its_order() {
    if !has_sqlite3() {
        return;
    }
    let root = tempfile::tempdir().unwrap();
    let [source, target] = &paths(root.path());
    sqlite3(source, &format!("\n{}", include_str!("views.sql")));
    let ran = run(["import", source, target, "-q", "--strict"]);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    let script = sqlite3(
        source,
        "SELECT format('SELECT %Q; SELECT * FROM %s;', name, name) FROM sqlite_schema WHERE type = 'view'",
    );
    assert_eq!(rows(target, &script), sqlite3(source, &script));
}

#[test]
fn new_rows_get_the_defaults_and_meet_the_indexes_of_sqlite() {
    let root = tempfile::tempdir().unwrap();
    let [_, target] = &paths(root.path());
    let dump = "CREATE TABLE t (
            mail TEXT, is_live INTEGER DEFAULT (2 > 1), half REAL DEFAULT (7 / 2), label TEXT DEFAULT 1e20,
            made TEXT DEFAULT CURRENT_TIMESTAMP, due DATE DEFAULT (date('2024-01-31', '+1 month')), tail AS (substr(mail, -3)));
        CREATE UNIQUE INDEX live ON t (lower(mail)) WHERE is_live;
        CREATE INDEX months ON t (strftime('%Y-%m', made));";
    let ran = pipe(["import", "-", target, "-q", "--strict"], dump);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    let insert =
        "INSERT INTO t (mail) VALUES ('a@b.org'), ('A@b.org')
        ON CONFLICT (lower(mail)) WHERE is_live <> 0 DO NOTHING RETURNING is_live, half, label, length(made), due, tail";
    assert_eq!(rows(target, insert), "1|3|1.0e+20|19|2024-03-02|org\n");
}

#[test]
fn what_may_differ_is_kept_with_a_warning() {
    let tables = "CREATE TABLE t (i INT, s TEXT, c TEXT COLLATE NOCASE, odd INT, u, at DATETIME, js JSON, b BLOB);
        INSERT INTO t VALUES (1, '2460000.5', 'Ä', 1, 1, '2024-01-01', '{}', 'a'),
            (2, '', 'ä', 'n/a', 2.5, '2024-01-01 00:00', '{}', 'b');";
    let cases = [
        ("date(s)", "only in the form of ISO 8601"),
        ("count(DISTINCT c)", "letters beyond ASCII"),
        ("odd > 5", "holds values of other types"),
        ("b = 'a'", "holds values of other types"),
        ("x'00' || x'01'", "gives a blob"),
        ("u / 2", "a division keeps its fraction"),
        ("at = '2024-01-01'", "dates are compared as times"),
        ("at || ''", "dates are written in one format"),
        ("coalesce(i, 'none')", "is always a text"),
        ("js ->> '$.a[0]'", "as the document spells it"),
        ("1 << i", "a shift by less than 0"),
        ("round(1.5, i)", "may differ in the last"),
        ("sqrt(s)", "where SQLite gives NULL"),
        ("concat(s, i)", "has not been compared"),
        ("(i, s) IN (SELECT i, s FROM t)", "rows are compared"),
    ];
    let views = cases.iter().zip(0..).map(|((sql, _), at)| format!("CREATE VIEW v{at} AS SELECT {sql} FROM t;"));
    let root = tempfile::tempdir().unwrap();
    let [_, target] = &paths(root.path());
    let ran = pipe(["import", "-", target], &format!("{tables}{}", views.collect::<String>()));
    assert!(ran.err.contains(&format!("and {} views", cases.len())), "{ran:?}");
    for ((sql, doubt), at) in cases.iter().zip(0..) {
        let start = format!("view v{at}: may differ from SQLite");
        assert!(ran.err.lines().any(|line| line.contains(&start) && line.contains(doubt)), "{sql}: {ran:?}");
    }
    // A column that has changed its type still compares as in SQLite, as far as its values tell.
    assert_eq!(rows(target, "TABLE v2; TABLE v3"), "f\nt\nt\nf\n");
}

#[test]
fn a_column_without_values_takes_the_format_that_it_is_compared_with() {
    let root = tempfile::tempdir().unwrap();
    let [_, target] = &paths(root.path());
    let dump = "CREATE TABLE subs (u INT, live BOOLEAN DEFAULT 't' CHECK (live IN ('t', 'f')));
        CREATE UNIQUE INDEX one ON subs (u) WHERE live = 't';
        CREATE TABLE jobs (s DATETIME, e DATETIME, CHECK (e > s));
        INSERT INTO jobs VALUES ('2024-01-01T10:00:00Z', NULL);
        CREATE TABLE django (s DATETIME CHECK (s >= '2024-01-01'), e DATETIME, CHECK (e > s));
        INSERT INTO django VALUES ('2024-01-01 10:00:00.123456', '2024-01-01 11:00:00'),
            ('2024-01-01 10:00:00', '2024-01-01 11:00:00.500000');";
    let ran = pipe(["import", "-", target, "-q", "--strict"], dump);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    assert_eq!(rows(target, "INSERT INTO subs (u) VALUES (1), (1) ON CONFLICT DO NOTHING RETURNING u"), "1\n");
    let insert = "INSERT INTO jobs VALUES ('2024-01-01T10:00:00Z', '2024-01-01T11:00:00Z') RETURNING 1";
    assert_eq!(rows(target, insert), "1\n");
}

#[test]
fn queries_find_the_indexes() {
    let root = tempfile::tempdir().unwrap();
    let [_, target] = &paths(root.path());
    let keys = [("lower(c)", "'a'"), ("r * q", "3"), ("q % 10", "1"), ("-q", "1"), ("coalesce(n, 0)", "1")];
    let indexes = keys.iter().zip(0..).map(|((key, _), at)| format!("CREATE INDEX i{at} ON t ({key});"));
    let table = "CREATE TABLE t (c TEXT COLLATE NOCASE, q INT, r REAL, n NUMERIC);
        CREATE UNIQUE INDEX one ON t (q) WHERE c = 'open';";
    let ran = pipe(["import", "-", target, "-q", "--strict"], &format!("{table}{}", indexes.collect::<String>()));
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    for ((key, value), at) in keys.iter().zip(0..) {
        let plan = rows(target, &format!("EXPLAIN SELECT * FROM t WHERE {key} = {value}"));
        assert!(plan.contains(&format!("using i{at} ")), "{key}: {plan}");
    }
    let insert =
        "INSERT INTO t VALUES ('open', 1), ('OPEN', 1) ON CONFLICT (q) WHERE c = 'open' DO NOTHING RETURNING q";
    assert_eq!(rows(target, insert), "1\n");
}

#[test]
fn a_translation_is_bounded() {
    let root = tempfile::tempdir().unwrap();
    let [_, target] = &paths(root.path());
    let views = [
        ("long", format!("n{}", " * n / 3 + 1".repeat(10))),
        ("wide", format!("n = 0{}", " OR n = 1".repeat(900))),
        ("doubling", format!("{}n{}", "sqrt(".repeat(90), ")".repeat(90))),
        ("months", format!("date('now'{})", ", '+1 month'".repeat(90))),
        ("deep", format!("{}n", "NOT ".repeat(100_000))),
    ];
    let views = views.map(|(name, sql)| format!("CREATE VIEW {name} AS SELECT {sql} FROM t;\n")).concat();
    let ran = pipe(["import", "-", target, "-q"], &format!("CREATE TABLE t (n NUMERIC);\n{views}"));
    let warnings: Vec<&str> = ran.err.lines().filter_map(|line| line.rsplit("of the dump: ").next()).collect();
    assert_eq!(
        warnings,
        [
            "view doubling: left out: its translation is too long",
            "view months: left out: its translation is too long",
            "view deep: left out: it nests too deeply",
        ]
    );
}
