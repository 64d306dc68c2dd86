//! Aggregates that collect their values. A state whose result is a plain copy counts its bytes twice.

use super::{AggregateState, CallTypes, Fold};
use crate::json_write;
use crate::value::as_array;
use quorate_types::budget::{ListBuilder, TextBuilder, charged_bytes, check_size};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Json, Text, Type, TypeContext, Value};
use std::sync::Arc;

/// Values with the sum of their weights.
#[derive(Clone, Default)]
pub(super) struct CollectedValues {
    pub(super) values: Vec<Value>,
    pub(super) bytes: usize,
}

impl CollectedValues {
    pub(super) fn push(&mut self, value: &Value) -> Result<()> {
        self.bytes += size_of::<Value>() + charged_bytes(value)?;
        self.values.push(value.clone());
        Ok(())
    }

    fn append(&mut self, later: &CollectedValues) -> Result<()> {
        later.values.iter().try_for_each(|value| self.push(value))
    }
}

/// `string_agg`
#[derive(Clone)]
pub(super) struct StringAggState {
    /// Each value, preceded by its separator.
    bytes: Vec<u8>,
    /// The length of the first separator, which the result leaves out.
    skipped: Option<usize>,
    is_text: bool,
}

impl StringAggState {
    pub(super) fn start(shape: &CallTypes<'_>) -> AggregateState {
        AggregateState::of(StringAggState { bytes: Vec::new(), skipped: None, is_text: *shape.result == Type::Text })
    }

    fn push(&mut self, bytes: &[u8]) -> Result<()> {
        check_size(self.bytes.len() + bytes.len())?;
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }
}

impl Fold for StringAggState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        let [value, separator] = [0, 1].map(|at| crate::value::bytes(&args[at]));
        self.skipped.get_or_insert(separator.len());
        self.push(separator)?;
        self.push(value)
    }

    fn merge(&mut self, later: &StringAggState) -> Result<()> {
        self.skipped = self.skipped.or(later.skipped);
        self.push(&later.bytes)
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        Ok(match self.skipped.map(|skipped| &self.bytes[skipped..]) {
            None => Value::Null,
            Some(bytes) if self.is_text => Value::text(&*String::from_utf8_lossy(bytes)),
            Some(bytes) => Value::bytea(bytes),
        })
    }

    fn size(&self) -> usize {
        2 * self.bytes.len()
    }
}

/// `array_agg`
#[derive(Clone)]
pub(super) struct ArrayAggState {
    kept: CollectedValues,
    /// The type of the argument.
    ty: Type,
}

impl ArrayAggState {
    pub(super) fn start(shape: &CallTypes<'_>) -> AggregateState {
        AggregateState::of(ArrayAggState { kept: CollectedValues::default(), ty: shape.args[0].without_modifiers() })
    }
}

impl Fold for ArrayAggState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.kept.push(&args[0])?;
        check_size(self.kept.bytes)
    }

    fn merge(&mut self, later: &ArrayAggState) -> Result<()> {
        self.kept.append(&later.kept)
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        if self.kept.values.is_empty() { Ok(Value::Null) } else { array_of_rows(&self.ty, self.kept.values.clone()) }
    }

    fn size(&self) -> usize {
        2 * self.kept.bytes
    }
}

/// The array of one value of type `ty` from each row, for `array_agg` and `ARRAY(subquery)`. Arrays add a dimension.
pub fn array_of_rows(ty: &Type, values: Vec<Value>) -> Result<Value> {
    let Type::Array(element) = ty else { return Ok(Value::Array(Arc::new(Array::new(ty.clone(), values)))) };
    let wrong = |message| Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message));
    let (mut shape, mut elements) = (None, ListBuilder::default());
    for value in &values {
        let Some(row) = as_array(value) else {
            return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "cannot accumulate null arrays"));
        };
        match *shape.get_or_insert(row.dimensions()) {
            [] => return wrong("cannot accumulate empty arrays"),
            shape if shape != row.dimensions() => return wrong("cannot accumulate arrays of different dimensionality"),
            _ => elements.extend(row.values())?,
        }
    }
    let mut dimensions = vec![quorate_types::Dimension { length: values.len() as u32, lower: 1 }];
    dimensions.extend(shape.unwrap_or_default());
    Ok(Value::Array(Arc::new(Array::with_dimensions((**element).clone(), dimensions, elements.into_values())?)))
}

/// The arguments of the rows of `json_agg` and its relatives, in turn.
#[derive(Clone)]
struct JsonAggArguments {
    kept: CollectedValues,
    /// The type of the keys, if the result is an object.
    key: Option<Type>,
    value: Type,
}

impl JsonAggArguments {
    fn new(shape: &CallTypes<'_>) -> JsonAggArguments {
        match shape.args {
            [value, Type::Unknown] => {
                JsonAggArguments { kept: CollectedValues::default(), key: None, value: value.clone() }
            }
            [key, value] => {
                JsonAggArguments { kept: CollectedValues::default(), key: Some(key.clone()), value: value.clone() }
            }
        }
    }

    fn push(&mut self, args: &[Value]) -> Result<()> {
        if self.key.is_some() && args[0].is_null() {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "field name must not be null"));
        }
        args.iter().try_for_each(|value| self.kept.push(value))
    }
}

/// `json_agg` and `json_object_agg`, which keep the order and duplicate keys.
#[derive(Clone)]
pub(super) struct JsonAggState(JsonAggArguments);

impl JsonAggState {
    pub(super) fn start(shape: &CallTypes<'_>) -> AggregateState {
        AggregateState::of(JsonAggState(JsonAggArguments::new(shape)))
    }
}

impl Fold for JsonAggState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.0.push(args)
    }

    fn merge(&mut self, later: &JsonAggState) -> Result<()> {
        self.0.kept.append(&later.0.kept)
    }

    fn finish(&self, types: &TypeContext) -> Result<Value> {
        let JsonAggArguments { kept, key, value: ty } = &self.0;
        if kept.values.is_empty() {
            return Ok(Value::Null);
        }
        // Rows and arrays begin lines of their own.
        let is_wide = key.is_none() && matches!(ty, Type::Record | Type::Row(_) | Type::Array(_));
        let (open, close, width) = if key.is_some() { ("{ ", " }", 2) } else { ("[", "]", 1) };
        let mut out = TextBuilder::default();
        for (at, member) in kept.values.chunks(width).enumerate() {
            let value = &member[width - 1];
            out.push(if at == 0 { open } else { ", " })?;
            out.push(if at > 0 && is_wide && !value.is_null() { "\n " } else { "" })?;
            if let Some(key) = key {
                json_write::write_quoted_string(&json_write::key(&member[0], key, types)?, &mut out)?;
                out.push(" : ")?;
            }
            json_write::write(value, ty, types, false, &mut out)?;
        }
        out.push(close)?;
        Ok(Value::Json(Text::from(out.into_string())))
    }

    fn size(&self) -> usize {
        self.0.kept.bytes
    }
}

/// `jsonb_agg` and `jsonb_object_agg`
#[derive(Clone)]
pub(super) struct JsonbAggState(JsonAggArguments);

impl JsonbAggState {
    pub(super) fn start(shape: &CallTypes<'_>) -> AggregateState {
        AggregateState::of(JsonbAggState(JsonAggArguments::new(shape)))
    }
}

impl Fold for JsonbAggState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.0.push(args)
    }

    fn merge(&mut self, later: &JsonbAggState) -> Result<()> {
        self.0.kept.append(&later.0.kept)
    }

    fn finish(&self, types: &TypeContext) -> Result<Value> {
        let JsonAggArguments { kept, key, value: ty } = &self.0;
        let mut trees = json_write::JsonBuilder::new(types);
        let json = match key {
            _ if kept.values.is_empty() => return Ok(Value::Null),
            None => Json::Array(kept.values.iter().map(|value| trees.value_to_tree(value, ty)).collect::<Result<_>>()?),
            Some(key) => {
                let pair = |pair: &[Value]| Ok((trees.key(&pair[0], key)?, trees.value_to_tree(&pair[1], ty)?));
                Json::object(kept.values.chunks(2).map(pair).collect::<Result<_>>()?)
            }
        };
        json_write::checked_jsonb_value(json)
    }

    fn size(&self) -> usize {
        self.0.kept.bytes
    }
}
