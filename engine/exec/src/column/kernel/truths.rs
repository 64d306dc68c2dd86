//! `Truths`: SQL's three truth values for the rows of a selection.

use super::super::vector::{ColumnVector, WordColumn, WordKind};
use super::mask::RowMask;

/// The rows in which a condition is true, and those in which it is false. In the others it is NULL.
pub(super) struct Truths {
    pub is_true: RowMask,
    pub is_false: RowMask,
}

impl Truths {
    /// A condition that is never NULL.
    pub fn known(is_true: RowMask) -> Truths {
        Truths { is_false: !is_true.clone(), is_true }
    }

    /// The values of a boolean column.
    pub fn of_column(values: &ColumnVector) -> Truths {
        let is_true = match values {
            ColumnVector::Words(WordColumn { kind: WordKind::Bool, words, .. }) => {
                RowMask::of_items(words, |word| word != 0)
            }
            _ => {
                let having = |truth| RowMask::of_rows(values.count(), |row| values.value(row).as_bool() == Some(truth));
                return Truths { is_true: having(true), is_false: having(false) };
            }
        };
        Truths::known(is_true).null_where_null(values)
    }

    /// Makes the condition NULL in the rows in which `input` is.
    pub fn null_where_null(mut self, input: &ColumnVector) -> Truths {
        if input.may_have_nulls() {
            let known = !null_rows(input);
            self.is_true &= &known;
            self.is_false &= &known;
        }
        self
    }

    pub fn negated_if(self, is_negated: bool) -> Truths {
        if is_negated { Truths { is_true: self.is_false, is_false: self.is_true } } else { self }
    }

    /// A boolean column of `count` rows.
    pub fn into_column(mut self, count: usize) -> ColumnVector {
        let words = (0..count).map(|row| i64::from(self.is_true.contains(row)));
        let mut column = WordColumn::new(WordKind::Bool, words.collect());
        self.is_true |= &self.is_false;
        (!self.is_true).positions().into_iter().for_each(|row| column.nulls.insert(row as usize));
        ColumnVector::Words(column)
    }
}

pub(super) fn null_rows(values: &ColumnVector) -> RowMask {
    let count = values.count();
    match values {
        ColumnVector::Repeated(value, _) => RowMask::filled(count, value.is_null()),
        ColumnVector::Words(words) => RowMask::of_flags(count, words.nulls.flags()),
        ColumnVector::Texts(texts) => RowMask::of_flags(count, texts.nulls.flags()),
        ColumnVector::Values(values) => RowMask::of_rows(count, |row| values[row].is_null()),
    }
}
