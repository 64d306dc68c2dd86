//! The truth of a kernel in the selected rows of a batch.

use super::super::batch::ColumnSource;
use super::super::vector::ColumnVector;
use super::Kernel;
use super::compare::{compare, test_membership};
use super::mask::RowMask;
use super::truths::{Truths, null_rows};
use quorate_planner::plan::CompareOp;
use std::borrow::Cow;

/// Testing a whole column of words costs as much as gathering and testing one in so many of its rows.
const GATHER_COST_FACTOR: usize = 12;

impl Kernel {
    /// The AND of `conditions`.
    pub fn all_of(conditions: Vec<Kernel>) -> Kernel {
        let parts = conditions.into_iter().flat_map(|condition| match condition {
            Kernel::Connect(false, parts) => parts,
            other => vec![other],
        });
        Kernel::Connect(false, parts.collect())
    }

    /// Filters `rows` by this kernel.
    pub fn select(&self, columns: &dyn ColumnSource, rows: &[u32]) -> Option<Vec<u32>> {
        let Kernel::Connect(false, parts) = self else {
            return Some(self.truths(columns, rows)?.is_true.select(rows));
        };
        // The first parts narrow a mask, as long as that is cheaper than gathering the rows that are left.
        let mut passed = RowMask::filled(rows.len(), true);
        let mut parts = &parts[..];
        while let [part, rest @ ..] = parts
            && part.suits_whole_columns(columns, rows, &passed)
        {
            passed &= &part.truths(columns, rows)?.is_true;
            parts = rest;
        }
        parts.iter().try_fold(passed.select(rows), |rows, part| part.select(columns, &rows))
    }

    pub(super) fn truths(&self, columns: &dyn ColumnSource, rows: &[u32]) -> Option<Truths> {
        Some(match self {
            _ if rows.is_empty() => Truths::known(RowMask::filled(0, false)),
            Kernel::Not(input) => input.truths(columns, rows)?.negated_if(true),
            Kernel::Connect(decides, parts) => connect(parts, *decides, rows.len(), |part, open| {
                if part.suits_whole_columns(columns, rows, open) {
                    return part.truths(columns, rows);
                }
                in_open_rows(open, rows, |rows, _| part.truths(columns, rows))
            })?,
            Kernel::IsNull(input) => Truths::known(null_rows(&*input.values(columns, rows)?)),
            Kernel::Compare(op, left, right) => {
                compare(*op, &*left.values(columns, rows)?, &*right.values(columns, rows)?)
            }
            Kernel::In(input, list) => {
                let input = input.values(columns, rows)?;
                connect(list, true, rows.len(), |candidate, open| {
                    in_open_rows(open, rows, |rows, places| {
                        let input = places.map_or(Cow::Borrowed(&*input), |places| Cow::Owned(input.gather(places)));
                        Some(compare(CompareOp::Eq, &input, &*candidate.values(columns, rows)?))
                    })
                })?
            }
            Kernel::Member(input, members, has_null) => {
                test_membership(&*input.values(columns, rows)?, members, *has_null)
            }
            Kernel::Like(input, pattern) => pattern.test(&*input.values(columns, rows)?)?,
            _ => Truths::of_column(&*self.values(columns, rows)?),
        })
    }

    /// Whether it is cheaper to test all `rows` than the `open` ones. Such a test cannot fail in a row that is not open.
    fn suits_whole_columns(&self, columns: &dyn ColumnSource, rows: &[u32], open: &RowMask) -> bool {
        let is_at_hand = |side: &Kernel| match side {
            Kernel::Column(slot) => matches!(columns.whole_column(*slot), Some(ColumnVector::Words(_))),
            other => matches!(other, Kernel::Constant(_)),
        };
        rows.len() == columns.count()
            && matches!(self, Kernel::Compare(_, left, right) if is_at_hand(left) && is_at_hand(right))
            && open.count_ones() * GATHER_COST_FACTOR >= rows.len()
    }
}

/// AND or OR of `parts` in `count` rows. `truths_of` gets the rows that no earlier part `decides`; its answer for the
/// others does not matter.
fn connect(
    parts: &[Kernel],
    decides: bool,
    count: usize,
    truths_of: impl Fn(&Kernel, &RowMask) -> Option<Truths>,
) -> Option<Truths> {
    // OR is the negation of an AND of negations.
    let mut all = Truths::known(RowMask::filled(count, true));
    for part in parts {
        let truths = truths_of(part, &!all.is_false.clone())?.negated_if(decides);
        all.is_true &= &truths.is_true;
        all.is_false |= &truths.is_false;
    }
    Some(all.negated_if(decides))
}

/// Evaluates a condition only in the `open` ones of `rows`. `truths_of` gets them, and unless they are all, their positions.
fn in_open_rows(
    open: &RowMask,
    rows: &[u32],
    truths_of: impl FnOnce(&[u32], Option<&[u32]>) -> Option<Truths>,
) -> Option<Truths> {
    if open.count_ones() == rows.len() {
        return truths_of(rows, None);
    }
    let places = open.positions();
    let truths = truths_of(&open.select(rows), Some(&places))?;
    let spread = |mask: RowMask| mask.spread(&places, rows.len());
    Some(Truths { is_true: spread(truths.is_true), is_false: spread(truths.is_false) })
}
