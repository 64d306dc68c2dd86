//! `range_agg`: the union of ranges, merged as they come.

use super::Fold;
use quorate_types::error::Result;
use quorate_types::named::base::range::{Range, multirange, ranges};
use quorate_types::{TypeContext, Value, interrupt};
use std::collections::BTreeSet;

#[derive(Clone, Default)]
pub(super) struct RangeUnion {
    /// Stored ranges that neither overlap nor touch; `None` before the first row.
    members: Option<BTreeSet<Value>>,
    bytes: usize,
}

impl RangeUnion {
    fn add<'a>(&mut self, added: impl Iterator<Item = Range<'a>>) -> Result<()> {
        let members = self.members.get_or_insert_default();
        for range in added {
            let mut merged = range.value();
            while let Some((neighbour, both)) = find_touching_and_union(members, &merged) {
                interrupt::spend(1)?;
                self.bytes -= neighbour.size();
                members.remove(&neighbour);
                merged = both;
            }
            interrupt::spend(1)?;
            self.bytes += merged.size();
            members.insert(merged);
        }
        Ok(())
    }
}

/// A member that touches a range, and the union of the two.
fn find_touching_and_union(members: &BTreeSet<Value>, stored: &Value) -> Option<(Value, Value)> {
    let range = Range::of(stored)?;
    let neighbours = [members.range(..stored).next_back(), members.range(stored..).next()];
    neighbours.into_iter().flatten().find_map(|member| {
        let known = Range::of(member).filter(|known| known.touches(range))?;
        Some((member.clone(), known.spanning(range).value()))
    })
}

impl Fold for RangeUnion {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.add(ranges(&args[0]))
    }

    fn merge(&mut self, later: &RangeUnion) -> Result<()> {
        later.members.iter().try_for_each(|members| self.add(members.iter().filter_map(Range::of)))
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        self.members.as_ref().map_or(Ok(Value::Null), |members| multirange(members.iter().filter_map(Range::of)))
    }

    /// Rounded up, so that members that replace each other do not count as growth.
    fn size(&self) -> usize {
        self.bytes.next_power_of_two()
    }
}
