//! The rows of a long INSERT, which are read without sqlparser.

use quorate_syntax::{RowConstant, Script, Statement, StatementKind, parse};
use quorate_types::error::Result;
use sqlparser::ast::{Insert, SetExpr, Statement as Tree};

/// The statement, long enough to be read in bulk.
fn padded(sql: &str) -> String {
    format!("{sql}{}", " ".repeat(1 << 10))
}

/// Parses a text that only sqlparser reads, since it is short or has several statements.
fn parse_without_bulk_path(sql: &str) -> Result<Vec<Statement>> {
    parse(sql).inspect(|statements| assert!(statements.iter().all(|statement| statement.rows.is_none()), "{sql}"))
}

/// The statement with all its rows in its tree.
fn completed(mut statement: Statement) -> String {
    let rows = statement.rows.take().expect("it is a bulk INSERT");
    let StatementKind::Sql(tree) = &mut statement.kind else { panic!("no SQL") };
    let Tree::Insert(Insert { source: Some(source), .. }) = &mut **tree else { panic!("no INSERT") };
    let SetExpr::Values(values) = &mut *source.body else { panic!("no VALUES") };
    values.rows = rows.to_ast_rows().unwrap();
    format!("{statement:?}")
}

#[test]
fn rows_are_read_as_sqlparser_reads_them() {
    for sql in [
        "INSERT INTO t VALUES (1, 'a'), (2, 'it''s'), (-3, NULL)",
        "insert into s.t (a, \"B\") values (1.5, true),\n  (.5, FALSE), (1e5, 'é\nü'), (-1., ''), (99999999999, '\\');",
        "INSERT INTO t VALUES (1) -- one\n, (2) ; -- two",
        "INSERT INTO t VALUES (now(), DEFAULT), (default, NOW ()), (CURRENT_TIMESTAMP, f())",
        "INSERT INTO t AS x VALUES ($1, E'a\\n'), ($2::numeric(5, 2), 'a' :: text[]) RETURNING a",
        "INSERT INTO t VALUES (1), (NULL::timestamp with time zone) ON CONFLICT (a) DO UPDATE SET b = 1;",
    ] {
        assert_eq!(
            completed(parse(&padded(sql)).unwrap().remove(0)),
            format!("{:?}", parse_without_bulk_path(sql).unwrap()[0])
        );
    }
}

#[test]
fn values_come_without_their_quotes_and_casts() {
    let sql = padded("INSERT INTO t VALUES (-1, 'it''s'::text, E'\\t'), ($1::text, true, DEFAULT)");
    let rows = parse(&sql).unwrap()[0].rows.clone().unwrap();
    let expected = [
        (RowConstant::Number("-1"), None),
        (RowConstant::String("it's".into()), Some(0)),
        (RowConstant::String("\t".into()), None),
        (RowConstant::Parameter("$1"), Some(0)),
        (RowConstant::Bool(true), None),
        (RowConstant::Expression(0), None),
    ];
    assert_eq!(Vec::from_iter((0..6).map(|at| rows.get(at / 3, at % 3).unwrap())), expected);
}

#[test]
fn a_bulk_insert_is_found_among_other_statements() {
    let sql = format!("BEGIN; INSERT INTO t VALUES (0, ';'){}; COMMIT", ", (1, now())".repeat(400));
    let mut script = Script::new(&sql).unwrap();
    let mut next = || script.parse_more(&sql).map(|()| script.pop_parsed().unwrap()).unwrap();
    assert!(next().rows.is_none());
    assert_eq!(completed(next()), format!("{:?}", parse_without_bulk_path(&sql).unwrap()[1]));
}

#[test]
fn what_is_more_than_constants_is_left_to_sqlparser() {
    for sql in [
        "SELECT 1",
        "VALUES (1), (2)",
        "INSERT INTO t VALUES (1)",
        "INSERT INTO t VALUES (1), (1, 2)",
        "INSERT INTO t VALUES (1), (1 + 1)",
        "INSERT INTO t VALUES (1), (now)",
        "INSERT INTO t VALUES (1), (now(1))",
        "INSERT INTO t VALUES (1), (now() + 1)",
        "INSERT INTO t VALUES (1), ()",
        "INSERT INTO t VALUES (1), ('a' 'b')",
        "INSERT INTO t VALUES (1), (-1::text)",
        "INSERT INTO t VALUES (1), (1::int + 1)",
        "INSERT INTO t VALUES (1), (1::int::text)",
        "INSERT INTO t VALUES (1), (2) ORDER BY 1",
        "INSERT INTO t VALUES (1), (2); SELECT 1",
        "INSERT INTO t VALUES (1), (2",
        "INSERT INTO t VALUES (1), (- - 2)",
        "INSERT INTO t VALUES (1), 2",
        "INSERT INTO t SELECT 1 UNION VALUES (1), (2)",
        "INSERT INTO t WITH w AS (SELECT 1) VALUES (1), (2)",
        "INSERT INTO t SELECT 1 IN (VALUES (1), (2)",
    ] {
        // An error at the end of the input points behind the padding.
        let shown = |parsed: Result<Vec<Statement>>| match parsed {
            Ok(statements) => format!("{statements:?}"),
            Err(error) => {
                format!("{error} {:?}", error.span().map(|(start, end)| [start, end].map(|at| at.min(sql.len()))))
            }
        };
        assert_eq!(shown(parse(&padded(sql))), shown(parse_without_bulk_path(sql)));
    }
}
