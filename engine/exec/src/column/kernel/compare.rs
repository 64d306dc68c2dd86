//! Comparisons and IN. Words and packed strings have loops of their own; other forms are compared value by value.

use super::super::vector::{ColumnVector, WordColumn, WordKind};
use super::mask::RowMask;
use super::truths::Truths;
use super::{floats, strings, words};
use quorate_planner::plan::CompareOp;
use quorate_types::Value;
use std::borrow::Cow;

/// Up to this length, a pass over the column for each member of a list is faster than a binary search for each row.
const MAX_MEMBERS_FOR_PASSES: usize = 16;

pub(super) fn compare(op: CompareOp, left: &ColumnVector, right: &ColumnVector) -> Truths {
    // The loops know three operators, and the other three are their negations.
    if matches!(op, CompareOp::Ne | CompareOp::Le | CompareOp::Ge) {
        return compare(op.negate(), left, right).negated_if(true);
    }
    let holds = match (left, right) {
        (column, ColumnVector::Repeated(constant, _)) => compare_with_constant(op, column, constant),
        (ColumnVector::Repeated(constant, _), column) => compare_with_constant(op.flip(), column, constant),
        (ColumnVector::Words(left), ColumnVector::Words(right)) => compare_words(op, left, right),
        _ => None,
    };
    Truths::known(holds.unwrap_or_else(|| compare_values(op, left, right))).null_where_null(left).null_where_null(right)
}

/// `=`, `<` or `>`; `None` if there is no loop for these forms.
fn compare_with_constant(op: CompareOp, column: &ColumnVector, constant: &Value) -> Option<RowMask> {
    match column {
        ColumnVector::Words(column) => {
            let (words, floor, ceiling) = match (column.kind, WordKind::of(constant)?) {
                (WordKind::Float8, (WordKind::Float8, bits)) => {
                    let key = floats::sort_key(bits);
                    (Cow::Owned(floats::sort_keys(&column.words)), key, key)
                }
                (kind, constant) => {
                    let (floor, ceiling) = words::round_to_kind(constant, kind)?;
                    (Cow::Borrowed(&column.words), floor, ceiling)
                }
            };
            Some(match op {
                CompareOp::Lt => is_less(&words, ceiling),
                CompareOp::Gt => is_greater(&words, floor),
                _ if floor == ceiling => is_equal(&words, floor),
                _ => RowMask::filled(words.len(), false),
            })
        }
        ColumnVector::Texts(column) if op == CompareOp::Eq => match ColumnVector::from_iter([constant.clone()]) {
            ColumnVector::Texts(constant) => Some(strings::is_member(column, &constant)),
            _ => None,
        },
        _ => None,
    }
}

fn is_less(words: &[i64], bound: i64) -> RowMask {
    RowMask::of_items(words, move |word| word < bound)
}

fn is_greater(words: &[i64], bound: i64) -> RowMask {
    RowMask::of_items(words, move |word| word > bound)
}

fn is_equal(words: &[i64], wanted: i64) -> RowMask {
    RowMask::of_items(words, move |word| word == wanted)
}

/// `=`, `<` or `>`; `None` if the sides have no common unit.
fn compare_words(op: CompareOp, left: &WordColumn, right: &WordColumn) -> Option<RowMask> {
    let [left, right] = match (left.kind, right.kind) {
        (WordKind::Float8, WordKind::Float8) => [left, right].map(|side| Cow::Owned(floats::sort_keys(&side.words))),
        _ => words::to_common_scale(left, right)?,
    };
    let (left, right) = if op == CompareOp::Gt { (right, left) } else { (left, right) };
    Some(match op {
        CompareOp::Eq => RowMask::of_pairs(&left, &right, |one, other| one == other),
        _ => RowMask::of_pairs(&left, &right, |one, other| one < other),
    })
}

fn compare_values(op: CompareOp, left: &ColumnVector, right: &ColumnVector) -> RowMask {
    // The vector and its stride. A constant is converted once to a typed vector, and all rows read its first element.
    fn with_stride(side: &ColumnVector) -> (Cow<'_, ColumnVector>, usize) {
        match side {
            ColumnVector::Repeated(value, _) => (Cow::Owned(ColumnVector::from_iter([value.clone()])), 0),
            other => (Cow::Borrowed(other), 1),
        }
    }
    let count = left.count();
    let (left, left_step) = with_stride(left);
    let (right, right_step) = with_stride(right);
    let left: &ColumnVector = &left;
    let right: &ColumnVector = &right;
    RowMask::of_rows(count, |row| {
        let one = row * left_step;
        let other = row * right_step;
        !left.is_null(one)
            && !right.is_null(other)
            && match op {
                CompareOp::Eq => left.is_not_distinct(one, right, other),
                _ => op.holds(left.compare(one, right, other)),
            }
    })
}

/// IN with sorted `members`, and with a NULL beside them if `has_null`.
pub(super) fn test_membership(input: &ColumnVector, members: &ColumnVector, has_null: bool) -> Truths {
    let count = input.count();
    let is_short = members.count() <= MAX_MEMBERS_FOR_PASSES;
    let found = match (input, members) {
        (ColumnVector::Words(input), ColumnVector::Words(members))
            if input.kind == members.kind && input.kind != WordKind::Float8 =>
        {
            if is_short {
                let mut found = RowMask::filled(count, false);
                members.words.iter().for_each(|member| found |= &is_equal(&input.words, *member));
                found
            } else {
                RowMask::of_rows(count, |row| members.words.binary_search(&input.words[row]).is_ok())
            }
        }
        (ColumnVector::Texts(input), ColumnVector::Texts(members)) if is_short => strings::is_member(input, members),
        _ => RowMask::of_rows(count, |row| !input.is_null(row) && search(members, input, row)),
    };
    let truths = if has_null {
        Truths { is_true: found, is_false: RowMask::filled(count, false) }
    } else {
        Truths::known(found)
    };
    truths.null_where_null(input)
}

/// Whether the sorted `members` have the value in a `row` of `input`.
fn search(members: &ColumnVector, input: &ColumnVector, row: usize) -> bool {
    let mut low = 0;
    let mut high = members.count();
    while low < high {
        let middle = usize::midpoint(low, high);
        if members.compare(middle, input, row).is_lt() { low = middle + 1 } else { high = middle }
    }
    low < members.count() && members.is_not_distinct(low, input, row)
}
