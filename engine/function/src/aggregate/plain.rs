//! Aggregates whose state is one value: counts, extremes, and operators applied in turn.

use super::{AggregateState, Fold, state_mismatch_error};
use quorate_types::error::Result;
use quorate_types::{TypeContext, Value};

#[derive(Clone)]
pub(super) struct CountState(pub(super) i64);

impl Fold for CountState {
    fn step(&mut self, _: &[Value], _: &TypeContext) -> Result<()> {
        self.add_partial(1, &Value::Null)
    }

    fn merge(&mut self, later: &CountState) -> Result<()> {
        self.add_partial(later.0, &Value::Null)
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        Ok(Value::Int8(self.0))
    }

    fn add_partial(&mut self, rows: i64, _: &Value) -> Result<()> {
        self.0 += rows;
        Ok(())
    }
}

/// `min` and `max`
#[derive(Clone)]
pub(super) struct MinMaxState {
    pub(super) value: Option<Value>,
    pub(super) smallest: bool,
}

/// Keeps the first of the smallest, or of the greatest, values.
pub fn update_min_max(best: &mut Option<Value>, value: &Value, smallest: bool) {
    let better = match best {
        None => true,
        Some(best) if smallest => value.compare(best).is_lt(),
        Some(best) => value.compare(best).is_gt(),
    };
    if better {
        *best = Some(value.clone());
    }
}

impl Fold for MinMaxState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.add_partial(1, &args[0])
    }

    fn merge(&mut self, later: &MinMaxState) -> Result<()> {
        later.value.iter().try_for_each(|value| self.add_partial(1, value))
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        Ok(self.value.clone().unwrap_or_default())
    }

    /// Rounded up, so that values of similar lengths that replace each other do not count as growth.
    fn size(&self) -> usize {
        self.value.as_ref().map(crate::value::work_bytes).filter(|bytes| *bytes > 0).map_or(0, usize::next_power_of_two)
    }

    fn add_partial(&mut self, _: i64, value: &Value) -> Result<()> {
        update_min_max(&mut self.value, value, self.smallest);
        Ok(())
    }
}

/// An associative operator over all values.
#[derive(Clone)]
pub(super) struct FoldState {
    value: Option<Value>,
    operator: fn(&Value, &Value) -> Result<Value>,
}

impl FoldState {
    pub(super) fn with_operator(operator: fn(&Value, &Value) -> Result<Value>) -> AggregateState {
        AggregateState::of(FoldState { value: None, operator })
    }

    fn add(&mut self, value: &Value) -> Result<()> {
        self.value = Some(match &self.value {
            Some(known) => (self.operator)(known, value)?,
            None => value.clone(),
        });
        Ok(())
    }
}

impl Fold for FoldState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.add(&args[0])
    }

    fn merge(&mut self, later: &FoldState) -> Result<()> {
        later.value.iter().try_for_each(|value| self.add(value))
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        Ok(self.value.clone().unwrap_or_default())
    }

    fn size(&self) -> usize {
        rounded_size(self.value.as_ref())
    }
}

/// The state of a user's aggregate. Nothing says how two of these would merge.
#[derive(Clone)]
pub(super) struct UserAggregateState(pub(super) Option<Value>);

impl Fold for UserAggregateState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.0 = args.first().cloned();
        Ok(())
    }

    fn merge(&mut self, _: &UserAggregateState) -> Result<()> {
        Err(state_mismatch_error())
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        Ok(self.0.clone().unwrap_or_default())
    }

    fn size(&self) -> usize {
        rounded_size(self.0.as_ref())
    }
}

/// Rounded up like the size of [`MinMaxState`].
fn rounded_size(value: Option<&Value>) -> usize {
    value.map(Value::heap_size).filter(|bytes| *bytes > 0).map_or(0, usize::next_power_of_two)
}
