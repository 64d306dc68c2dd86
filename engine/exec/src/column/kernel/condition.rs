//! The truth of a kernel in the selected rows of a batch: true, false, or `None` for NULL.

use super::super::batch::{ColumnSource, all_rows};
use super::super::vector::{ColumnVector, WordKind};
use super::{Kernel, words};
use quorate_planner::plan::CompareOp;
use quorate_types::interrupt;
use quorate_types::like::LikePattern;
use std::borrow::Cow;

type TruthValues = Vec<Option<bool>>;

/// Up to this length, a linear scan of a list is faster than a binary search.
const MAX_LINEAR_SEARCH_LEN: usize = 8;

impl Kernel {
    /// Filters `rows` by this kernel.
    pub fn select(&self, columns: &dyn ColumnSource, rows: &[u32]) -> Option<Vec<u32>> {
        if let Kernel::Connect(false, parts) = self {
            return parts.iter().try_fold(rows.to_vec(), |rows, part| part.select(columns, &rows));
        }
        let (truths, mut selected, mut kept) = (self.truth_values(columns, rows)?, vec![0; rows.len()], 0);
        // Without a branch, which the processor could not predict.
        for (row, truth) in rows.iter().zip(truths) {
            selected[kept] = *row;
            kept += usize::from(truth == Some(true));
        }
        selected.truncate(kept);
        Some(selected)
    }

    pub(super) fn truth_values(&self, columns: &dyn ColumnSource, rows: &[u32]) -> Option<TruthValues> {
        let count = rows.len();
        Some(match self {
            _ if rows.is_empty() => Vec::new(),
            Kernel::Not(input) => {
                input.truth_values(columns, rows)?.into_iter().map(|truth| truth.map(|truth| !truth)).collect()
            }
            Kernel::Connect(decides, parts) => {
                connect(parts, *decides, rows, |part, open, _| part.truth_values(columns, open))?
            }
            Kernel::IsNull(input) => {
                let values = input.values(columns, rows)?;
                (0..count).map(|row| Some(values.is_null(row))).collect()
            }
            Kernel::Compare(op, left, right) => {
                compare(*op, &*left.values(columns, rows)?, &*right.values(columns, rows)?, count)
            }
            Kernel::In(input, list) => {
                let input = input.values(columns, rows)?;
                connect(list, true, rows, |candidate, open, places| {
                    Some(compare(CompareOp::Eq, &input.gather(places), &*candidate.values(columns, open)?, open.len()))
                })?
            }
            Kernel::Member(input, members, has_null) => {
                test_membership(&*input.values(columns, rows)?, members, *has_null)
            }
            Kernel::Like(input, pattern) => like(&*input.values(columns, rows)?, pattern)?,
            _ => {
                let values = self.values(columns, rows)?;
                (0..count).map(|row| values.value(row).as_bool()).collect()
            }
        })
    }
}

/// AND or OR of `parts`. Each part is evaluated only for the rows that no earlier part `decides`, and gets their
/// positions in `rows`.
fn connect(
    parts: &[Kernel],
    decides: bool,
    rows: &[u32],
    truths_of: impl Fn(&Kernel, &[u32], &[u32]) -> Option<TruthValues>,
) -> Option<TruthValues> {
    let (mut result, mut open, mut places) = (vec![Some(!decides); rows.len()], rows.to_vec(), all_rows(rows.len()));
    for part in parts {
        let mut kept = 0;
        for (at, truth) in truths_of(part, &open, &places)?.into_iter().enumerate() {
            let known = &mut result[places[at] as usize];
            *known = if truth == Some(!decides) { *known } else { truth };
            (open[kept], places[kept]) = (open[at], places[at]);
            kept += usize::from(truth != Some(decides));
        }
        open.truncate(kept);
        places.truncate(kept);
    }
    Some(result)
}

fn compare(op: CompareOp, left: &ColumnVector, right: &ColumnVector, count: usize) -> TruthValues {
    if let Some(truths) = words::compare(op, left, right) {
        return truths;
    }
    // The vector and its stride. A constant is converted once to a typed vector, and all rows read its first element.
    fn with_stride(side: &ColumnVector) -> (Cow<'_, ColumnVector>, usize) {
        match side {
            ColumnVector::Repeated(value, _) => (Cow::Owned(ColumnVector::from_iter([value.clone()])), 0),
            other => (Cow::Borrowed(other), 1),
        }
    }
    let ((left, left_step), (right, right_step)) = (with_stride(left), with_stride(right));
    let (left, right): (&ColumnVector, &ColumnVector) = (&left, &right);
    let truth = |row: usize| {
        let (one, other) = (row * left_step, row * right_step);
        (!left.is_null(one) && !right.is_null(other)).then(|| match op {
            CompareOp::Eq | CompareOp::Ne => left.is_not_distinct(one, right, other) == (op == CompareOp::Eq),
            _ => op.holds(left.compare(one, right, other)),
        })
    };
    (0..count).map(truth).collect()
}

fn test_membership(input: &ColumnVector, members: &ColumnVector, has_null: bool) -> TruthValues {
    let contains = |row: usize| match (input, members) {
        (ColumnVector::Words(input), ColumnVector::Words(members))
            if input.kind == members.kind && input.kind != WordKind::Float8 =>
        {
            members.words.binary_search(&input.words[row]).is_ok()
        }
        (ColumnVector::Texts(input), ColumnVector::Texts(members)) if members.count() <= MAX_LINEAR_SEARCH_LEN => {
            (0..members.count()).any(|member| members.equals(member, input.bytes(row)))
        }
        _ => {
            let (mut low, mut high) = (0, members.count());
            while low < high {
                let middle = usize::midpoint(low, high);
                if members.compare(middle, input, row).is_lt() { low = middle + 1 } else { high = middle }
            }
            low < members.count() && members.is_not_distinct(low, input, row)
        }
    };
    let truth = |row| if input.is_null(row) { None } else { Some(contains(row)).filter(|found| *found || !has_null) };
    (0..input.count()).map(truth).collect()
}

fn like(input: &ColumnVector, pattern: &LikePattern) -> Option<TruthValues> {
    let truth = |row: usize| match input {
        ColumnVector::Texts(texts) => (!texts.nulls.contains(row)).then(|| pattern.matches(&texts.string(row))),
        _ => input.value(row).as_str().map(|text| pattern.matches(text)),
    };
    interrupt::run_abortable(|| (0..input.count()).map(truth).collect()).ok()
}
