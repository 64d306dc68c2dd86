//! The texts of the expressions in a definition.

use quorate_syntax::{ExpressionTexts, StatementKind, parse};
use sqlparser::ast::{ColumnOption, Expr, Statement};

/// The defaults and checks of the columns of the last statement, a CREATE TABLE, and their texts.
fn expressions(sql: &str) -> (Vec<Expr>, ExpressionTexts<'_>) {
    let statement = parse(sql).unwrap().pop().unwrap();
    let StatementKind::Sql(tree) = &statement.kind else { panic!("no SQL") };
    let Statement::CreateTable(table) = &**tree else { panic!("no CREATE TABLE") };
    let trees = table.columns.iter().flat_map(|column| &column.options).filter_map(|option| match &option.option {
        ColumnOption::Default(tree) => Some(tree.clone()),
        ColumnOption::Check(check) => Some(Expr::clone(&check.expr)),
        _ => None,
    });
    (trees.collect(), ExpressionTexts::of(sql, statement.start..statement.end).unwrap())
}

#[test]
fn expressions_are_found_as_they_were_written() {
    let sql =
        "SELECT 'é'; CREATE TABLE t (a text DEFAULT cast('x''''y' AS text) NOT NULL CHECK (NOT (a) /* c */ IS NULL),
        b int[] DEFAULT ARRAY[]::int[])";
    let (trees, texts) = expressions(sql);
    let found = Vec::from_iter(trees.iter().map(|tree| texts.text(tree).unwrap()));
    assert_eq!(found, ["cast('x''''y' AS text)", "NOT (a) /* c */ IS NULL", "ARRAY[]::int[]"]);

    let (trees, texts) = expressions("CREATE TABLE t (c text DEFAULT ((a || (b)) COLLATE \"C\"))");
    let mut stripped = &trees[0];
    while let Expr::Nested(inner) | Expr::Collate { expr: inner, .. } = stripped {
        stripped = inner;
    }
    assert_eq!(texts.text(stripped).unwrap(), "a || (b)");
}
