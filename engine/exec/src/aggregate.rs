//! Accumulators of aggregate functions.
//!
//! ```text
//!   plain      rows go straight into a State
//!   DISTINCT   rows go into a set first                    ┐ and into the State at the end,
//!   ORDER BY   rows are kept with their sort keys first    ┘ in order
//! ```
//! Sums of integers are kept in 128 bits: exact, and never over in any run that ends.
//!
//! Invariant: NULL arguments are left out by all but `count(*)`, `array_agg` and `json_agg`.

use super::memory::{HASHED, MemoryCharge};
use super::operator::{SORTED, sorted};
use ahash::RandomState;
use quorate_function::json_write;
use quorate_planner::plan::{AggregateCall, AggregateFunction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::json::write_string;
use quorate_types::numeric::View;
use quorate_types::{Array, Interval, Json, Numeric, Text, Type, TypeContext, Value, arith};
use std::collections::HashSet;
use std::sync::Arc;

/// An aggregate of one group under way.
pub struct Accumulator {
    state: State,
    distinct: Option<HashSet<Vec<Value>, RandomState>>,
    ordered: Vec<(Vec<Value>, Vec<Value>)>,
    texts: Option<String>,
}

enum State {
    Count(i64),
    /// Sum and count.
    Integers(i128, i64),
    Numerics(Option<Numeric>, i64),
    Floats(f64, i64),
    Intervals(Interval, i64),
    /// Count, sum and sum of squares.
    Moments(i64, Numeric, Numeric),
    /// Count, sum, and sum of the squared distances from the mean.
    FloatMoments(i64, f64, f64),
    Best(Option<Value>),
    Bool(Option<bool>),
    Bits(Option<Value>),
    Text(Option<String>),
    Values(Vec<Value>),
    /// Keys and values.
    Pairs(Vec<(Value, Value)>),
}

impl Accumulator {
    /// The accumulator of no rows.
    pub fn new(call: &AggregateCall) -> Accumulator {
        let distinct = call.distinct.then(|| HashSet::with_hasher(RandomState::with_seeds(1, 2, 3, 4)));
        Accumulator { state: State::new(call), distinct, ordered: Vec::new(), texts: None }
    }

    /// Takes the argument of a row, when there is one argument and no order.
    pub fn add_one(
        &mut self,
        value: &Value,
        call: &AggregateCall,
        types: &TypeContext,
        memory: &mut MemoryCharge,
    ) -> Result<()> {
        if value.is_null() && !keeps_nulls(call.function) {
            return Ok(());
        }
        if let Some(seen) = &mut self.distinct {
            if seen.contains(std::slice::from_ref(value)) {
                return Ok(());
            }
            memory.charge([value], HASHED)?;
            seen.insert(vec![value.clone()]);
        }
        self.state.charge(std::slice::from_ref(value), memory)?;
        self.state.add(value, call, types)
    }

    /// Takes the arguments of a row with its sort keys.
    pub fn add(
        &mut self,
        args: Vec<Value>,
        order: Vec<Value>,
        call: &AggregateCall,
        types: &TypeContext,
        memory: &mut MemoryCharge,
    ) -> Result<()> {
        if args.first().is_some_and(Value::is_null) && !keeps_nulls(call.function) {
            return Ok(());
        }
        if let Some(seen) = &mut self.distinct {
            if !seen.insert(args.clone()) {
                return Ok(());
            }
            memory.charge(&args, HASHED)?;
        }
        self.state.charge(&args, memory)?;
        if call.order_by.is_empty() {
            return self.take(&args, call, types);
        }
        memory.charge(order.iter().chain(&args), SORTED)?;
        self.ordered.push((order, args));
        Ok(())
    }

    /// Takes what a leaseholder made of `rows` values: their sum, or the best of them.
    pub fn merge(&mut self, rows: i64, value: &Value, call: &AggregateCall, memory: &mut MemoryCharge) -> Result<()> {
        self.state.charge(std::slice::from_ref(value), memory)?;
        let misfit = || Error::internal("a partial aggregate does not fit its function");
        match (&mut self.state, value) {
            _ if rows == 0 => {}
            (State::Count(count), _) => *count += rows,
            (State::Integers(sum, count), Value::Numeric(part)) => {
                let View::Small(part, 0) = part.view() else { return Err(misfit()) };
                *sum += part;
                *count += rows;
            }
            (State::Numerics(sum, count), Value::Numeric(part)) => {
                *sum = Some(sum.take().map_or_else(|| Ok(part.clone()), |sum| sum.add(part))?);
                *count += rows;
            }
            (State::Best(best), _) => keep_best(best, value, call.function == AggregateFunction::Min),
            _ => return Err(misfit()),
        }
        Ok(())
    }

    fn take(&mut self, args: &[Value], call: &AggregateCall, types: &TypeContext) -> Result<()> {
        if let (State::Pairs(pairs), [key, value]) = (&mut self.state, args) {
            if key.is_null() {
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "field name must not be null"));
            }
            pairs.push((key.clone(), value.clone()));
            return Ok(());
        }
        if call.function != AggregateFunction::StringAgg {
            return self.state.add(args.first().unwrap_or(&Value::Null), call, types);
        }
        let (text, separator) = (args.first().and_then(as_text), args.get(1).and_then(as_text));
        if let Some(text) = text {
            let sum = self.texts.get_or_insert_default();
            if let State::Text(first) = &mut self.state {
                if first.is_some() {
                    sum.push_str(&separator.unwrap_or_default());
                }
                *first = Some(String::new());
            }
            sum.push_str(&text);
        }
        Ok(())
    }

    /// The value for the rows taken.
    pub async fn finish(mut self, call: &AggregateCall, types: &TypeContext) -> Result<Value> {
        let ordered = std::mem::take(&mut self.ordered);
        for (_, args) in sorted(ordered, &call.order_by).await? {
            self.take(&args, call, types)?;
        }
        if let Some(text) = self.texts {
            return Ok(Value::Text(Text::from(text)));
        }
        self.state.finish(call, types)
    }
}

fn as_text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

fn keeps_nulls(function: AggregateFunction) -> bool {
    use AggregateFunction::{ArrayAgg, CountRows, JsonAgg, JsonObjectAgg, JsonbAgg, JsonbObjectAgg};
    matches!(function, CountRows | ArrayAgg | JsonAgg | JsonbAgg | JsonObjectAgg | JsonbObjectAgg)
}

impl State {
    fn new(call: &AggregateCall) -> State {
        use AggregateFunction as F;
        let ty = call.args.first().map_or(&Type::Unknown, |arg| arg.ty());
        match call.function {
            // `grouping` depends on the set, not on rows: the operator knows it.
            F::CountRows | F::Count | F::Grouping => State::Count(0),
            F::Sum | F::Avg => match ty {
                Type::Int2 | Type::Int4 | Type::Int8 => State::Integers(0, 0),
                Type::Float4 | Type::Float8 => State::Floats(0.0, 0),
                Type::Interval(_) => State::Intervals(Interval::default(), 0),
                _ => State::Numerics(None, 0),
            },
            F::Min | F::Max => State::Best(None),
            F::BoolAnd | F::BoolOr => State::Bool(None),
            F::BitAnd | F::BitOr => State::Bits(None),
            F::StringAgg => State::Text(None),
            F::ArrayAgg | F::JsonAgg | F::JsonbAgg => State::Values(Vec::new()),
            F::JsonObjectAgg | F::JsonbObjectAgg => State::Pairs(Vec::new()),
            F::StddevSamp | F::StddevPop | F::VarSamp | F::VarPop => match ty {
                Type::Float4 | Type::Float8 => State::FloatMoments(0, 0.0, 0.0),
                _ => State::Moments(0, Numeric::ZERO, Numeric::ZERO),
            },
        }
    }

    /// Takes the memory for the arguments of one more row. A collection counts twice: its result is a copy.
    fn charge(&self, args: &[Value], memory: &mut MemoryCharge) -> Result<()> {
        let bytes = match self {
            State::Text(_) => 2 * args.iter().filter_map(Value::as_str).map(str::len).sum::<usize>(),
            State::Values(_) | State::Pairs(_) => 2 * args.iter().map(Value::size).sum::<usize>(),
            State::Best(None) => args.iter().map(Value::heap_size).sum(),
            _ => return Ok(()),
        };
        memory.grow(bytes)
    }

    fn add(&mut self, value: &Value, call: &AggregateCall, types: &TypeContext) -> Result<()> {
        match self {
            State::Count(count) => *count += 1,
            State::Integers(sum, count) => {
                *sum += i128::from(value.as_i64().unwrap_or(0));
                *count += 1;
            }
            State::Numerics(sum, count) => {
                if let Value::Numeric(number) = value {
                    *sum = Some(match sum.take() {
                        Some(sum) => sum.add(number)?,
                        None => number.clone(),
                    });
                    *count += 1;
                }
            }
            State::Floats(sum, count) => {
                *sum += value.as_f64().unwrap_or(0.0);
                *count += 1;
            }
            State::Intervals(sum, count) => {
                if let Value::Interval(interval) = arith::add(&Value::Interval(*sum), value, types)? {
                    *sum = interval;
                }
                *count += 1;
            }
            State::Moments(count, sum, squares) => {
                let number = numeric_of(value);
                *count += 1;
                *squares = squares.add(&number.mul(&number)?)?;
                *sum = sum.add(&number)?;
            }
            State::FloatMoments(count, sum, squares) => {
                *count += 1;
                add_float_moment(value.as_f64().unwrap_or(0.0), *count as f64, sum, squares)?;
            }
            State::Best(best) => keep_best(best, value, call.function == AggregateFunction::Min),
            State::Bool(state) => {
                let value = value.is_true();
                *state = Some(match (call.function, *state) {
                    (_, None) => value,
                    (AggregateFunction::BoolAnd, Some(state)) => state && value,
                    (_, Some(state)) => state || value,
                });
            }
            State::Bits(state) => {
                *state = Some(match state.take() {
                    None => value.clone(),
                    Some(state) if call.function == AggregateFunction::BitAnd => arith::bit_and(&state, value)?,
                    Some(state) => arith::bit_or(&state, value)?,
                });
            }
            State::Text(_) => {}
            State::Values(values) => values.push(value.clone()),
            State::Pairs(_) => {}
        }
        Ok(())
    }

    fn finish(self, call: &AggregateCall, types: &TypeContext) -> Result<Value> {
        let average = call.function == AggregateFunction::Avg;
        Ok(match self {
            State::Count(count) => Value::Int8(count),
            State::Integers(_, 0) | State::Floats(_, 0) | State::Intervals(_, 0) => Value::Null,
            State::Integers(sum, count) if average => Value::Numeric(Numeric::new(sum, 0).div(&Numeric::from(count))?),
            State::Integers(sum, _) if matches!(call.ty, Type::Numeric(_)) => Value::Numeric(Numeric::new(sum, 0)),
            State::Integers(sum, _) => Value::Int8(
                i64::try_from(sum)
                    .map_err(|_| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range"))?,
            ),
            State::Numerics(None, _) => Value::Null,
            State::Numerics(Some(sum), count) if average => Value::Numeric(sum.div(&Numeric::from(count))?),
            State::Numerics(Some(sum), _) => Value::Numeric(sum),
            State::Floats(sum, count) => float(if average { sum / count as f64 } else { sum }, &call.ty),
            State::Intervals(sum, count) if average => Value::Interval(sum.checked_div(count as f64)?),
            State::Intervals(sum, _) => Value::Interval(sum),
            State::Moments(count, sum, squares) => numeric_moment(call.function, count, &sum, &squares)?,
            State::FloatMoments(count, _, squares) => float_moment(call.function, count, squares),
            State::Best(best) | State::Bits(best) => best.unwrap_or(Value::Null),
            State::Bool(state) => state.map_or(Value::Null, Value::Bool),
            State::Text(_) => Value::Null,
            State::Values(values) => collected(values, call, types)?,
            State::Pairs(pairs) => object_of(&pairs, call, types),
        })
    }
}

fn float(value: f64, ty: &Type) -> Value {
    if *ty == Type::Float4 { Value::Float4(value as f32) } else { Value::Float8(value) }
}

/// Keeps the first of the smallest, or of the greatest, values.
pub fn keep_best(best: &mut Option<Value>, value: &Value, smallest: bool) {
    let better = match best {
        None => true,
        Some(best) if smallest => value.compare(best).is_lt(),
        Some(best) => value.compare(best).is_gt(),
    };
    if better {
        *best = Some(value.clone());
    }
}

fn numeric_of(value: &Value) -> Numeric {
    match value {
        Value::Numeric(number) => number.clone(),
        other => Numeric::from(other.as_i64().unwrap_or(0)),
    }
}

fn collected(values: Vec<Value>, call: &AggregateCall, types: &TypeContext) -> Result<Value> {
    if call.function == AggregateFunction::ArrayAgg {
        if values.is_empty() {
            return Ok(Value::Null);
        }
        let element = call.ty.element().cloned().unwrap_or(Type::Unknown);
        // Arrays become the rows of one.
        let is_rows = matches!(values.first(), Some(Value::Array(_)));
        let array = if is_rows { Array::from_rows(element, &values)? } else { Array::new(element, values) };
        return Ok(Value::Array(Arc::new(array)));
    }
    if values.is_empty() {
        return Ok(Value::Null);
    }
    let ty = call.args.first().map_or(&Type::Unknown, |arg| arg.ty());
    if call.function == AggregateFunction::JsonbAgg {
        let elements = values.iter().map(|value| json_write::tree(value, ty, types)).collect();
        return Ok(Value::Jsonb(Arc::new(Json::Array(elements))));
    }
    // Rows and arrays begin lines of their own.
    let is_wide = matches!(ty, Type::Record | Type::Row(_) | Type::Array(_));
    let mut out = String::from("[");
    for (at, value) in values.iter().enumerate() {
        out.push_str(if at > 0 { ", " } else { "" });
        out.push_str(if at > 0 && is_wide && !value.is_null() { "\n " } else { "" });
        json_write::write(value, ty, types, false, &mut out);
    }
    out.push(']');
    Ok(Value::Json(Text::from(out)))
}

/// `json_object_agg` keeps the order and double keys, `jsonb_object_agg` does not.
fn object_of(pairs: &[(Value, Value)], call: &AggregateCall, types: &TypeContext) -> Value {
    if pairs.is_empty() {
        return Value::Null;
    }
    let ty = |at: usize| call.args.get(at).map_or(&Type::Unknown, |arg| arg.ty());
    let key_of = |key: &Value| {
        let mut text = String::new();
        key.write_text(ty(0), types, &mut text);
        text
    };
    if call.function == AggregateFunction::JsonbObjectAgg {
        let pair = |(key, value): &(Value, Value)| (Text::from(key_of(key)), json_write::tree(value, ty(1), types));
        return Value::Jsonb(Arc::new(Json::object(pairs.iter().map(pair).collect())));
    }
    let mut out = String::from("{ ");
    for (at, (key, value)) in pairs.iter().enumerate() {
        out.push_str(if at > 0 { ", " } else { "" });
        write_string(&key_of(key), &mut out);
        out.push_str(" : ");
        json_write::write(value, ty(1), types, false, &mut out);
    }
    out.push_str(" }");
    Value::Json(Text::from(out))
}

fn numeric_moment(function: AggregateFunction, count: i64, sum: &Numeric, squares: &Numeric) -> Result<Value> {
    use AggregateFunction::{StddevPop, StddevSamp, VarPop};
    let population = matches!(function, StddevPop | VarPop);
    if count == 0 || (count == 1 && !population) {
        return Ok(Value::Null);
    }
    let n = Numeric::from(count);
    let above = n.mul(squares)?.sub(&sum.mul(sum)?)?;
    let below = if population { n.mul(&n)? } else { n.mul(&Numeric::from(count - 1))? };
    let variance = above.div(&below)?;
    Ok(Value::Numeric(match function {
        StddevPop | StddevSamp => variance.sqrt()?,
        _ => variance,
    }))
}

/// Takes the value that makes `count` into the sum and the squares of [`State::FloatMoments`]. By the recurrence of Youngs
/// and Cramer, a large mean costs no digits.
fn add_float_moment(value: f64, count: f64, sum: &mut f64, squares: &mut f64) -> Result<()> {
    let were_finite = sum.is_finite() && value.is_finite();
    *sum += value;
    let distance = value * count - *sum;
    *squares += distance * distance / (count * (count - 1.0).max(1.0));
    if sum.is_infinite() || squares.is_infinite() {
        if were_finite {
            return Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow"));
        }
        *squares = f64::NAN;
    }
    Ok(())
}

fn float_moment(function: AggregateFunction, count: i64, squares: f64) -> Value {
    use AggregateFunction::{StddevPop, StddevSamp, VarPop};
    let population = matches!(function, StddevPop | VarPop);
    if count == 0 || (count == 1 && !population) {
        return Value::Null;
    }
    let variance = squares / (if population { count } else { count - 1 }) as f64;
    Value::Float8(if matches!(function, StddevPop | StddevSamp) { variance.sqrt() } else { variance })
}
