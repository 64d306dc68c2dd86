//! Equality and implication of expressions.

use quorate_planner::plan::CompareOp::{self, Eq, Ge, Gt, Le, Lt, Ne};
use quorate_planner::plan::Expr;
use quorate_planner::plan::analysis::implication::implies;
use quorate_planner::plan::logical::{Col, ColId, Query, Rel, Subquery, SubqueryKind};
use quorate_types::{Type, TypeContext, Value};

fn number(text: &str) -> Expr {
    let ty = Type::Numeric(None);
    Expr::literal(Value::parse(text, &ty, &TypeContext::default()).unwrap(), ty)
}

/// `(VALUES (outside))`, whose column has the id `own`.
fn subquery(own: ColId, outside: ColId) -> Expr {
    let columns = vec![Col { id: own, ty: Type::Int4 }];
    let rel = Rel::Values { rows: vec![vec![Expr::column(outside, Type::Int4)]], columns: columns.clone() };
    Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Scalar, query: Query { rel, columns }, ty: Type::Int4 }))
}

#[test]
fn equal_numbers_of_different_scales_are_different_constants() {
    assert_eq!(number("1.0"), number("1.0"));
    assert_ne!(number("1.0"), number("1.00"));
}

#[test]
fn subqueries_differ_by_the_columns_outside_and_not_by_their_own() {
    assert_eq!(subquery(5, 1), subquery(9, 1));
    assert_ne!(subquery(5, 1), subquery(9, 2));
}

#[test]
fn comparisons_imply_each_other_exactly_where_their_values_do() {
    let test =
        |op, value| Expr::compare(op, Expr::column(0, Type::Int8), Expr::literal(Value::Int8(value), Type::Int8));
    // Even bounds leave a value between any two of them.
    let cases: Vec<(CompareOp, i64)> =
        [Eq, Ne, Lt, Le, Gt, Ge].into_iter().flat_map(|op| [0, 2, 4].map(|bound| (op, bound))).collect();
    for (own, bound) in &cases {
        for (other, limit) in &cases {
            let follows = (-1..6).all(|value: i64| !own.holds(value.cmp(bound)) || other.holds(value.cmp(limit)));
            let proven = implies(&test(*own, *bound), &test(*other, *limit));
            assert_eq!(proven, follows, "{own:?} {bound} => {other:?} {limit}");
        }
    }
}
