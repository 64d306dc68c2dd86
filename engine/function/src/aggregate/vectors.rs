//! `sum` and `avg` of vectors.

use super::plain::Combined;
use super::{Fold, State};
use crate::extension::vector::{Sums, add};
use quorate_types::error::Result;
use quorate_types::{TypeContext, Value};
use quorate_vector::Precision;

/// Each step rounds to the precision of the vectors, as `+` does.
pub(super) fn sum(precision: Precision) -> State {
    match precision {
        Precision::Single => Combined::by(|one, other| add(Precision::Single, one, other)),
        Precision::Half => Combined::by(|one, other| add(Precision::Half, one, other)),
    }
}

pub(super) fn mean(precision: Precision) -> State {
    State::of(Mean(precision, Sums::default()))
}

#[derive(Clone)]
struct Mean(Precision, Sums);

impl Fold for Mean {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.1.add(self.0, &args[0])
    }

    fn merge(&mut self, later: &Mean) -> Result<()> {
        self.1.merge(&later.1)
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        self.1.mean(self.0)
    }

    fn size(&self) -> usize {
        self.1.size()
    }
}
