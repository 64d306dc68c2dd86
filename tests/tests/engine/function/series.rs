//! The ends of series.

use quorate_function::series::SeriesState;
use quorate_types::{TypeContext, Value};

fn all(args: &[Value]) -> Vec<i64> {
    let types = TypeContext::default();
    let mut series = SeriesState::new(args).unwrap();
    let mut out = Vec::new();
    while let Some(value) = series.next(&types).unwrap() {
        out.push(value.as_i64().unwrap());
    }
    out
}

#[test]
fn series_end_where_they_should() {
    assert_eq!(all(&[Value::Int4(1), Value::Int4(3)]), [1, 2, 3]);
    assert_eq!(all(&[Value::Int4(5), Value::Int4(1), Value::Int4(-2)]), [5, 3, 1]);
    assert_eq!(all(&[Value::Int4(i32::MAX - 1), Value::Int4(i32::MAX)]), [2_147_483_646, 2_147_483_647]);
    assert!(all(&[Value::Int4(2), Value::Int4(1)]).is_empty());
    assert!(all(&[Value::Null, Value::Int4(1)]).is_empty());
}
