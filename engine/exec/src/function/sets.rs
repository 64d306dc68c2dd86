//! The rows of functions in FROM, and of set-returning functions in the select list.

use crate::Row;
use quorate_function::series::Series;
use quorate_planner::plan::TableFunction;
use quorate_types::budget::{Budget, weight};
use quorate_types::error::Result;
use quorate_types::{Array, Type, TypeContext, Value};
use std::sync::Arc;

/// The rows that a function has yet to return.
#[derive(Debug)]
pub enum Returned {
    /// Makes its rows when they are asked for, since it may have no end.
    Series(Series),
    Elements {
        array: Arc<Array>,
        next: usize,
        fields: Option<usize>,
        _memory: Budget,
    },
}

impl Returned {
    /// The next row; `None` at the end.
    pub fn next(&mut self, types: &TypeContext) -> Result<Option<Row>> {
        match self {
            Returned::Series(series) => Ok(series.next(types)?.map(|value| vec![value])),
            Returned::Elements { array, next, fields, .. } => {
                *next += 1;
                Ok(array.values().get(*next - 1).map(|value| row_of(value, *fields)))
            }
        }
    }
}

fn row_of(value: &Value, fields: Option<usize>) -> Row {
    let Some(width) = fields else { return vec![value.clone()] };
    let mut row = if let Value::Record(values) = value { values.to_vec() } else { Row::new() };
    row.resize(width, Value::Null);
    row
}

/// The rows of a function, from the values of the plan's arguments.
pub fn set_returning(function: TableFunction, args: Vec<Value>) -> Result<Returned> {
    let (array, fields) = match (function, args.first()) {
        (TableFunction::Series, _) => return Series::new(&args).map(Returned::Series),
        (TableFunction::Changes, _) => {
            let message = "quorate.changes is not supported here";
            return Err(quorate_types::error::Error::unsupported(message, "Call it alone in FROM."));
        }
        (TableFunction::Elements { fields, .. }, Some(Value::Array(array))) => (array.clone(), fields),
        (TableFunction::Elements { fields, .. }, _) => (Arc::new(Array::new(Type::Unknown, Vec::new())), fields),
        (TableFunction::Scalar { fields }, _) => (Arc::new(Array::new(Type::Unknown, args)), fields),
    };
    let _memory = Budget::of(weight(&Value::Array(array.clone()))?)?;
    Ok(Returned::Elements { array, next: 0, fields, _memory })
}
