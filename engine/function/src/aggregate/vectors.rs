//! `sum` and `avg` of vectors.

use super::plain::FoldState;
use super::{AggregateState, Fold};
use crate::extension::vector::{VectorSums, add};
use quorate_types::error::Result;
use quorate_types::{TypeContext, Value};
use quorate_vector::Precision;

/// Each step rounds to the precision of the vectors, as `+` does.
pub(super) fn sum(precision: Precision) -> AggregateState {
    match precision {
        Precision::Single => FoldState::with_operator(|one, other| add(Precision::Single, one, other)),
        Precision::Half => FoldState::with_operator(|one, other| add(Precision::Half, one, other)),
    }
}

pub(super) fn mean(precision: Precision) -> AggregateState {
    AggregateState::of(VectorAvgState(precision, VectorSums::default()))
}

#[derive(Clone)]
struct VectorAvgState(Precision, VectorSums);

impl Fold for VectorAvgState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.1.add(self.0, &args[0])
    }

    fn merge(&mut self, later: &VectorAvgState) -> Result<()> {
        self.1.merge(&later.1)
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        self.1.mean(self.0)
    }

    fn size(&self) -> usize {
        self.1.size()
    }
}
