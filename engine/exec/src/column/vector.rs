//! `ColumnVector`: the values of one column in a batch.
//!
//! ```text
//!   Repeated   one value for all rows: a constant, or NULL for a column that is not needed
//!   Words      64 bits each: integers, dates, times, doubles, and numerics that share a scale
//!   Texts      short strings in one buffer
//!   Values     everything else
//! ```
//! The form follows from the values and not from a type. A vector that is given a value of another form becomes `Values`.
//!
//! Invariant: a value comes out as it went in, with its scale and its padding.
//! Invariant: order, equality and hashes are those of [`Value`], whatever the forms are.

use super::gather;
use super::texts::TextColumn;
use bincode::{Decode, Encode};
use quorate_types::numeric::View;
use quorate_types::{Numeric, Value};
use std::borrow::Cow;
use std::cmp::Ordering;

/// A row number that stands for no row; gathering it gives NULL.
pub const NO_ROW: u32 = u32::MAX;

/// The meaning of a word. Nodes exchange it, so variants are only appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum WordKind {
    Bool,
    Int2,
    Int4,
    Int8,
    Date,
    Time,
    Timestamp,
    Timestamptz,
    /// The bits of a double, the only kind whose words do not order as its values.
    Float8,
    /// The coefficient of a numeric with this scale.
    Decimal(u16),
}

impl WordKind {
    /// A value as a word, if it fits one.
    #[inline]
    pub fn of(value: &Value) -> Option<(WordKind, i64)> {
        Some(match value {
            Value::Bool(value) => (WordKind::Bool, i64::from(*value)),
            Value::Int2(value) => (WordKind::Int2, i64::from(*value)),
            Value::Int4(value) => (WordKind::Int4, i64::from(*value)),
            Value::Int8(value) => (WordKind::Int8, *value),
            Value::Date(days) => (WordKind::Date, i64::from(*days)),
            Value::Time(micros) => (WordKind::Time, *micros),
            Value::Timestamp(micros) => (WordKind::Timestamp, *micros),
            Value::Timestamptz(micros) => (WordKind::Timestamptz, *micros),
            Value::Float8(value) => (WordKind::Float8, value.to_bits().cast_signed()),
            Value::Numeric(number) => match number.view() {
                View::Small(coefficient, scale) => (WordKind::Decimal(scale), i64::try_from(coefficient).ok()?),
                _ => return None,
            },
            _ => return None,
        })
    }

    #[inline]
    pub fn value(self, word: i64) -> Value {
        match self {
            WordKind::Bool => Value::Bool(word != 0),
            WordKind::Int2 => Value::Int2(word as i16),
            WordKind::Int4 => Value::Int4(word as i32),
            WordKind::Int8 => Value::Int8(word),
            WordKind::Date => Value::Date(word as i32),
            WordKind::Time => Value::Time(word),
            WordKind::Timestamp => Value::Timestamp(word),
            WordKind::Timestamptz => Value::Timestamptz(word),
            WordKind::Float8 => Value::Float8(f64::from_bits(word.cast_unsigned())),
            WordKind::Decimal(scale) => Value::Numeric(Numeric::new(word.into(), scale)),
        }
    }

    pub fn is_integer(self) -> bool {
        matches!(self, WordKind::Int2 | WordKind::Int4 | WordKind::Int8)
    }

    /// The scale of an exact number.
    pub fn scale(self) -> Option<u16> {
        match self {
            WordKind::Decimal(scale) => Some(scale),
            other => other.is_integer().then_some(0),
        }
    }

    /// Whether all `words` lie in the range of this kind.
    pub fn all_in_range(self, words: &[i64]) -> bool {
        let (least, greatest): (i64, i64) = match self {
            WordKind::Bool => (0, 1),
            WordKind::Int2 => (i16::MIN.into(), i16::MAX.into()),
            WordKind::Int4 | WordKind::Date => (i32::MIN.into(), i32::MAX.into()),
            _ => return true,
        };
        // Each range has a power of two of values, so the bits of all offsets can be tested at once, in a vectorized loop.
        words.iter().fold(0, |bits, word| bits | word.wrapping_sub(least)) & !(greatest - least) == 0
    }
}

/// The rows that are NULL. The list ends with the last of them, so a column without NULLs has an empty one.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct NullMask(Vec<bool>);

impl NullMask {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[inline]
    pub fn contains(&self, row: usize) -> bool {
        self.0.get(row) == Some(&true)
    }

    pub fn insert(&mut self, row: usize) {
        self.0.resize(self.0.len().max(row + 1), false);
        self.0[row] = true;
    }

    pub fn rows(&self) -> impl Iterator<Item = usize> {
        self.0.iter().enumerate().filter_map(|(row, is_null)| is_null.then_some(row))
    }

    /// For each row up to the last NULL, whether it is one.
    pub fn flags(&self) -> &[bool] {
        &self.0
    }

    /// The rows that are NULL here or in `other`.
    pub fn union(&self, other: &NullMask) -> NullMask {
        let (longer, shorter) = if self.0.len() < other.0.len() { (other, self) } else { (self, other) };
        let mut union = longer.clone();
        union.0.iter_mut().zip(&shorter.0).for_each(|(own, other)| *own |= other);
        union
    }

    /// Whether all NULL rows are below `rows`.
    pub fn is_within(&self, rows: usize) -> bool {
        self.0.len() <= rows
    }

    /// Notes the NULLs among `rows` of `other`, which are appended at `start`.
    pub fn extend_from(&mut self, start: usize, other: &NullMask, rows: &[u32]) {
        if other.is_empty() && !rows.contains(&NO_ROW) {
            return;
        }
        let is_null = |row: &u32| other.0.get(*row as usize).copied().unwrap_or(*row == NO_ROW);
        if let Some(last) = rows.iter().rposition(is_null) {
            self.0.resize(start, false);
            self.0.extend(rows[..=last].iter().map(is_null));
        }
    }
}

/// Values of one kind. The word of a NULL means nothing.
#[derive(Clone, Debug)]
pub struct WordColumn {
    pub kind: WordKind,
    pub words: Vec<i64>,
    pub nulls: NullMask,
}

impl WordColumn {
    /// Words without NULLs.
    pub fn new(kind: WordKind, words: Vec<i64>) -> WordColumn {
        WordColumn { kind, words, nulls: NullMask::default() }
    }
}

/// The values of one column.
#[derive(Clone, Debug)]
pub enum ColumnVector {
    /// A value, and the number of rows.
    Repeated(Value, usize),
    Words(WordColumn),
    Texts(TextColumn),
    Values(Vec<Value>),
}

impl Default for ColumnVector {
    fn default() -> ColumnVector {
        ColumnVector::nulls(0)
    }
}

impl FromIterator<Value> for ColumnVector {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> ColumnVector {
        let mut vector = ColumnVector::default();
        values.into_iter().for_each(|value| vector.push(value));
        vector
    }
}

/// Applies a function to the values that the inputs have in each of their `count` rows; `None` if it gives up on one.
pub fn map_rows(
    inputs: &[Cow<'_, ColumnVector>],
    count: usize,
    mut function: impl FnMut(&[Value]) -> Option<Value>,
) -> Option<ColumnVector> {
    let mut args = vec![Value::Null; inputs.len()];
    let mut results = ColumnVector::default();
    for row in 0..count {
        for (arg, input) in args.iter_mut().zip(inputs) {
            match &**input {
                ColumnVector::Repeated(..) if row > 0 => {}
                ColumnVector::Words(words) if !words.nulls.contains(row) => *arg = words.kind.value(words.words[row]),
                other => *arg = other.value(row).into_owned(),
            }
        }
        results.push(function(&args)?);
    }
    Some(results)
}

impl ColumnVector {
    pub fn nulls(rows: usize) -> ColumnVector {
        ColumnVector::Repeated(Value::Null, rows)
    }

    /// The number of rows.
    pub fn count(&self) -> usize {
        match self {
            ColumnVector::Repeated(_, rows) => *rows,
            ColumnVector::Words(words) => words.words.len(),
            ColumnVector::Texts(texts) => texts.count(),
            ColumnVector::Values(values) => values.len(),
        }
    }

    #[inline]
    pub fn is_null(&self, row: usize) -> bool {
        match self {
            ColumnVector::Repeated(value, _) => value.is_null(),
            ColumnVector::Words(words) => words.nulls.contains(row),
            ColumnVector::Texts(texts) => texts.nulls.contains(row),
            ColumnVector::Values(values) => values[row].is_null(),
        }
    }

    /// `false` only if no row is NULL.
    pub fn may_have_nulls(&self) -> bool {
        match self {
            ColumnVector::Repeated(value, _) => value.is_null(),
            ColumnVector::Words(words) => !words.nulls.is_empty(),
            ColumnVector::Texts(texts) => !texts.nulls.is_empty(),
            ColumnVector::Values(_) => true,
        }
    }

    #[inline]
    pub fn value(&self, row: usize) -> Cow<'_, Value> {
        match self {
            ColumnVector::Repeated(value, _) => Cow::Borrowed(value),
            ColumnVector::Values(values) => Cow::Borrowed(&values[row]),
            _ if self.is_null(row) => Cow::Owned(Value::Null),
            ColumnVector::Words(words) => Cow::Owned(words.kind.value(words.words[row])),
            ColumnVector::Texts(texts) => Cow::Owned(texts.value(row)),
        }
    }

    /// The rows as words, if they are words or a constant that fits one.
    pub fn words(&self) -> Option<Cow<'_, WordColumn>> {
        match self {
            ColumnVector::Words(words) => Some(Cow::Borrowed(words)),
            ColumnVector::Repeated(value, rows) => {
                WordKind::of(value).map(|(kind, word)| Cow::Owned(WordColumn::new(kind, vec![word; *rows])))
            }
            _ => None,
        }
    }

    pub fn push(&mut self, value: Value) {
        if let ColumnVector::Repeated(Value::Null, rows) = self {
            if value.is_null() {
                *rows += 1;
                return;
            }
            let rows = *rows;
            *self = ColumnVector::empty_for(&value);
            (0..rows).for_each(|_| self.push(Value::Null));
        }
        match self {
            ColumnVector::Values(values) => return values.push(value),
            ColumnVector::Words(words) if value.is_null() => {
                words.nulls.insert(words.words.len());
                return words.words.push(0);
            }
            ColumnVector::Words(words) => {
                if let Some((_, word)) = WordKind::of(&value).filter(|(kind, _)| *kind == words.kind) {
                    return words.words.push(word);
                }
            }
            ColumnVector::Texts(texts) => {
                if texts.try_push(&value) {
                    return;
                }
            }
            ColumnVector::Repeated(..) => {}
        }
        let values = (0..self.count()).map(|row| self.value(row).into_owned()).chain([value]).collect();
        *self = ColumnVector::Values(values);
    }

    fn empty_for(value: &Value) -> ColumnVector {
        match (WordKind::of(value), value) {
            (Some((kind, _)), _) => ColumnVector::Words(WordColumn::new(kind, Vec::new())),
            (None, Value::Text(_)) => ColumnVector::Texts(TextColumn::new(false)),
            (None, Value::Bpchar(_)) => ColumnVector::Texts(TextColumn::new(true)),
            _ => ColumnVector::Values(Vec::new()),
        }
    }

    /// Appends `rows` of `other`.
    pub fn extend_from(&mut self, other: &ColumnVector, rows: &[u32]) {
        if self.count() == 0 {
            *self = match other {
                ColumnVector::Words(words) => ColumnVector::Words(WordColumn::new(words.kind, Vec::new())),
                ColumnVector::Texts(texts) => ColumnVector::Texts(TextColumn::new(texts.is_padded())),
                ColumnVector::Repeated(value, _) if WordKind::of(value).is_some() => ColumnVector::empty_for(value),
                ColumnVector::Repeated(..) | ColumnVector::Values(_) => ColumnVector::default(),
            };
        }
        match (&mut *self, other) {
            (ColumnVector::Words(own), ColumnVector::Words(other)) if own.kind == other.kind => {
                own.nulls.extend_from(own.words.len(), &other.nulls, rows);
                gather::extend(&mut own.words, &other.words, rows);
            }
            (ColumnVector::Words(own), ColumnVector::Repeated(value, _))
                if let Some((_, word)) = WordKind::of(value).filter(|(kind, _)| *kind == own.kind) =>
            {
                own.nulls.extend_from(own.words.len(), &NullMask::default(), rows);
                own.words.resize(own.words.len() + rows.len(), word);
            }
            (ColumnVector::Texts(own), ColumnVector::Texts(other)) if own.is_padded() == other.is_padded() => {
                own.extend_from(other, rows);
            }
            (ColumnVector::Repeated(Value::Null, count), ColumnVector::Repeated(Value::Null, _)) => {
                *count += rows.len()
            }
            _ => {
                for row in rows {
                    self.push(if *row == NO_ROW { Value::Null } else { other.value(*row as usize).into_owned() });
                }
            }
        }
    }

    /// A copy of `rows`, in their order.
    pub fn gather(&self, rows: &[u32]) -> ColumnVector {
        let mut gathered = ColumnVector::default();
        gathered.extend_from(self, rows);
        gathered
    }

    /// The order of a value here and one in `other`, neither of which is NULL.
    #[inline]
    pub fn compare(&self, row: usize, other: &ColumnVector, other_row: usize) -> Ordering {
        match (self, other) {
            (ColumnVector::Words(own), ColumnVector::Words(other))
                if own.kind == other.kind && own.kind != WordKind::Float8 =>
            {
                own.words[row].cmp(&other.words[other_row])
            }
            (ColumnVector::Texts(own), ColumnVector::Texts(other)) => own.bytes(row).cmp(other.bytes(other_row)),
            _ => self.compare_values(row, other, other_row),
        }
    }

    fn compare_values(&self, row: usize, other: &ColumnVector, other_row: usize) -> Ordering {
        self.value(row).compare(&other.value(other_row))
    }

    /// Whether two values are one group: NULL equals NULL.
    #[inline]
    pub fn is_not_distinct(&self, row: usize, other: &ColumnVector, other_row: usize) -> bool {
        match (self, other) {
            (ColumnVector::Words(own), ColumnVector::Words(other))
                if own.kind == other.kind && own.kind != WordKind::Float8 =>
            {
                let is_null = own.nulls.contains(row);
                is_null == other.nulls.contains(other_row) && (is_null || own.words[row] == other.words[other_row])
            }
            (ColumnVector::Texts(own), ColumnVector::Texts(other)) => {
                own.nulls.contains(row) == other.nulls.contains(other_row) && own.equals(row, other.bytes(other_row))
            }
            _ => self.compare_values(row, other, other_row).is_eq(),
        }
    }

    /// Bytes of one row in memory.
    pub fn size_of_row(&self, row: usize) -> usize {
        match self {
            ColumnVector::Repeated(Value::Null, _) => 0,
            ColumnVector::Repeated(value, _) => value.size(),
            ColumnVector::Words(_) => size_of::<i64>(),
            ColumnVector::Texts(texts) => texts.bytes(row).len() + TextColumn::ROW_OVERHEAD,
            ColumnVector::Values(values) => values[row].size(),
        }
    }

    /// Bytes of all rows.
    pub fn size(&self) -> usize {
        match self {
            ColumnVector::Repeated(..) | ColumnVector::Words(_) => self.count() * self.size_of_row(0),
            ColumnVector::Texts(texts) => texts.size(),
            ColumnVector::Values(values) => values.iter().map(Value::size).sum(),
        }
    }
}
