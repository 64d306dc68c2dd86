//! The rows of functions in FROM, and of set-returning functions in the select list.

use crate::Row;
use quorate_function::series::SeriesState;
use quorate_planner::plan::TableFunction;
use quorate_types::budget::{ValueBudget, charged_bytes};
use quorate_types::error::Result;
use quorate_types::{Array, Type, TypeContext, Value};
use std::sync::Arc;

/// The rows that a function has yet to return.
#[derive(Debug)]
pub enum PendingRows {
    /// Makes its rows when they are asked for, since it may have no end.
    Series(SeriesState),
    Elements {
        array: Arc<Array>,
        next: usize,
        fields: Option<usize>,
        _memory: ValueBudget,
    },
}

impl PendingRows {
    /// The next row; `None` at the end.
    pub fn next(&mut self, types: &TypeContext) -> Result<Option<Row>> {
        match self {
            PendingRows::Series(series) => Ok(series.next(types)?.map(|value| vec![value])),
            PendingRows::Elements { array, next, fields, .. } => {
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
pub fn call_set_returning(function: TableFunction, args: Vec<Value>) -> Result<PendingRows> {
    let (array, fields) = match (function, args.first()) {
        (TableFunction::Series, _) => return SeriesState::new(&args).map(PendingRows::Series),
        (TableFunction::Changes, _) => {
            let message = "quorate.changes is not supported here";
            return Err(quorate_types::error::Error::unsupported(message, "Call it alone in FROM."));
        }
        (TableFunction::Elements { fields, .. }, Some(Value::Array(array))) => (array.clone(), fields),
        (TableFunction::Elements { fields, .. }, _) => (Arc::new(Array::new(Type::Unknown, Vec::new())), fields),
        (TableFunction::Scalar { fields }, _) => (Arc::new(Array::new(Type::Unknown, args)), fields),
    };
    let _memory = ValueBudget::of(charged_bytes(&Value::Array(array.clone()))?)?;
    Ok(PendingRows::Elements { array, next: 0, fields, _memory })
}
