//! Aggregates of WITHIN GROUP, which get their values in order.

use super::collect::CollectedValues;
use super::{AggregateState, CallTypes, Fold};
use quorate_types::arith::{self, ArithOp};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, TypeContext, Value};
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OrderedSetKind {
    /// A value between two neighbours.
    Continuous,
    Discrete,
    /// The first of the most frequent values.
    Mode,
}

#[derive(Clone)]
pub(super) struct OrderedSetState {
    kept: CollectedValues,
    /// A fraction or an array of them, the same in every row.
    fraction: Value,
    ty: Type,
    pick: OrderedSetKind,
}

impl OrderedSetState {
    pub(super) fn start(shape: &CallTypes<'_>, pick: OrderedSetKind) -> AggregateState {
        let ty = shape.args[0].without_modifiers();
        AggregateState::of(OrderedSetState { kept: CollectedValues::default(), fraction: Value::Null, ty, pick })
    }

    fn percentile(&self, fraction: &Value, types: &TypeContext) -> Result<Value> {
        let (values, Some(fraction)) = (&self.kept.values, fraction.as_f64()) else { return Ok(Value::Null) };
        if !(0.0..=1.0).contains(&fraction) {
            let message = format!("percentile value {fraction} is not between 0 and 1");
            return Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message));
        }
        if self.pick == OrderedSetKind::Discrete {
            return Ok(values[((fraction * values.len() as f64).ceil() as usize).saturating_sub(1)].clone());
        }
        let place = fraction * (values.len() - 1) as f64;
        let (below, above) = (&values[place.floor() as usize], &values[place.ceil() as usize]);
        if place.fract() == 0.0 {
            return Ok(below.clone());
        }
        let distance = arith::eval(ArithOp::Sub, above, below, types)?;
        arith::add(below, &arith::eval(ArithOp::Mul, &distance, &Value::Float8(place.fract()), types)?, types)
    }
}

impl Fold for OrderedSetState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        if self.kept.values.is_empty() {
            self.fraction = args.get(1).cloned().unwrap_or_default();
        }
        self.kept.push(&args[0])
    }

    fn merge(&mut self, later: &OrderedSetState) -> Result<()> {
        if self.kept.values.is_empty() {
            self.fraction = later.fraction.clone();
        }
        later.kept.values.iter().try_for_each(|value| self.kept.push(value))
    }

    fn finish(&self, types: &TypeContext) -> Result<Value> {
        match (self.pick, &self.fraction) {
            (OrderedSetKind::Mode, _) => {
                let runs = self.kept.values.chunk_by(|a, b| a.compare(b).is_eq());
                Ok(runs.rev().max_by_key(|run| run.len()).map_or(Value::Null, |run| run[0].clone()))
            }
            (_, Value::Array(fractions)) => {
                let values = fractions.map(self.ty.clone(), |fraction| self.percentile(fraction, types))?;
                Ok(Value::Array(Arc::new(values)))
            }
            (_, fraction) => self.percentile(fraction, types),
        }
    }

    fn size(&self) -> usize {
        self.kept.bytes
    }
}
