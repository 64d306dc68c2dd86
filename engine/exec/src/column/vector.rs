//! `Vector`: the values of one column in a batch.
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

use super::texts::Texts;
use bincode::{Decode, Encode};
use quorate_types::numeric::View;
use quorate_types::{Numeric, Value};
use std::borrow::Cow;
use std::cmp::Ordering;

/// A row number that stands for no row; gathering it gives NULL.
pub const NO_ROW: u32 = u32::MAX;

/// The meaning of a word. Nodes exchange it, so variants are only appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Kind {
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

impl Kind {
    /// A value as a word, if it fits one.
    #[inline]
    pub fn of(value: &Value) -> Option<(Kind, i64)> {
        Some(match value {
            Value::Bool(value) => (Kind::Bool, i64::from(*value)),
            Value::Int2(value) => (Kind::Int2, i64::from(*value)),
            Value::Int4(value) => (Kind::Int4, i64::from(*value)),
            Value::Int8(value) => (Kind::Int8, *value),
            Value::Date(days) => (Kind::Date, i64::from(*days)),
            Value::Time(micros) => (Kind::Time, *micros),
            Value::Timestamp(micros) => (Kind::Timestamp, *micros),
            Value::Timestamptz(micros) => (Kind::Timestamptz, *micros),
            Value::Float8(value) => (Kind::Float8, value.to_bits().cast_signed()),
            Value::Numeric(number) => match number.view() {
                View::Small(coefficient, scale) => (Kind::Decimal(scale), i64::try_from(coefficient).ok()?),
                _ => return None,
            },
            _ => return None,
        })
    }

    #[inline]
    pub fn value(self, word: i64) -> Value {
        match self {
            Kind::Bool => Value::Bool(word != 0),
            Kind::Int2 => Value::Int2(word as i16),
            Kind::Int4 => Value::Int4(word as i32),
            Kind::Int8 => Value::Int8(word),
            Kind::Date => Value::Date(word as i32),
            Kind::Time => Value::Time(word),
            Kind::Timestamp => Value::Timestamp(word),
            Kind::Timestamptz => Value::Timestamptz(word),
            Kind::Float8 => Value::Float8(f64::from_bits(word.cast_unsigned())),
            Kind::Decimal(scale) => Value::Numeric(Numeric::new(word.into(), scale)),
        }
    }

    pub fn is_integer(self) -> bool {
        matches!(self, Kind::Int2 | Kind::Int4 | Kind::Int8)
    }

    /// The scale of an exact number.
    pub fn scale(self) -> Option<u16> {
        match self {
            Kind::Decimal(scale) => Some(scale),
            other => other.is_integer().then_some(0),
        }
    }

    /// Whether all `words` lie in the range of this kind.
    pub fn admits(self, words: &[i64]) -> bool {
        let (least, greatest): (i64, i64) = match self {
            Kind::Bool => (0, 1),
            Kind::Int2 => (i16::MIN.into(), i16::MAX.into()),
            Kind::Int4 | Kind::Date => (i32::MIN.into(), i32::MAX.into()),
            _ => return true,
        };
        // No early exit, so that the loop is vectorized.
        words.iter().filter(|word| !(least..=greatest).contains(*word)).count() == 0
    }
}

/// The rows that are NULL. The list ends with the last of them, so a column without NULLs has an empty one.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Nulls(Vec<bool>);

impl Nulls {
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

    /// Whether all NULL rows are below `rows`.
    pub fn is_within(&self, rows: usize) -> bool {
        self.0.len() <= rows
    }

    /// Notes the NULLs among `rows` of `other`, which are appended at `start`.
    pub fn extend_from(&mut self, start: usize, other: &Nulls, rows: &[u32]) {
        if !other.is_empty() || rows.contains(&NO_ROW) {
            for (at, row) in rows.iter().enumerate() {
                if *row == NO_ROW || other.contains(*row as usize) {
                    self.insert(start + at);
                }
            }
        }
    }
}

/// Values of one kind. The word of a NULL means nothing.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Words {
    pub kind: Kind,
    pub words: Vec<i64>,
    pub nulls: Nulls,
}

impl Words {
    /// Words without NULLs.
    pub fn new(kind: Kind, words: Vec<i64>) -> Words {
        Words { kind, words, nulls: Nulls::default() }
    }
}

/// The values of one column.
#[derive(Clone, Debug)]
pub enum Vector {
    /// A value, and the number of rows.
    Repeated(Value, usize),
    Words(Words),
    Texts(Texts),
    Values(Vec<Value>),
}

impl Default for Vector {
    fn default() -> Vector {
        Vector::nulls(0)
    }
}

impl FromIterator<Value> for Vector {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> Vector {
        let mut vector = Vector::default();
        values.into_iter().for_each(|value| vector.push(value));
        vector
    }
}

impl Vector {
    pub fn nulls(rows: usize) -> Vector {
        Vector::Repeated(Value::Null, rows)
    }

    /// The number of rows.
    pub fn count(&self) -> usize {
        match self {
            Vector::Repeated(_, rows) => *rows,
            Vector::Words(words) => words.words.len(),
            Vector::Texts(texts) => texts.count(),
            Vector::Values(values) => values.len(),
        }
    }

    #[inline]
    pub fn is_null(&self, row: usize) -> bool {
        match self {
            Vector::Repeated(value, _) => value.is_null(),
            Vector::Words(words) => words.nulls.contains(row),
            Vector::Texts(texts) => texts.nulls.contains(row),
            Vector::Values(values) => values[row].is_null(),
        }
    }

    /// `false` only if no row is NULL.
    pub fn may_have_nulls(&self) -> bool {
        match self {
            Vector::Repeated(value, _) => value.is_null(),
            Vector::Words(words) => !words.nulls.is_empty(),
            Vector::Texts(texts) => !texts.nulls.is_empty(),
            Vector::Values(_) => true,
        }
    }

    #[inline]
    pub fn value(&self, row: usize) -> Cow<'_, Value> {
        match self {
            Vector::Repeated(value, _) => Cow::Borrowed(value),
            Vector::Values(values) => Cow::Borrowed(&values[row]),
            _ if self.is_null(row) => Cow::Owned(Value::Null),
            Vector::Words(words) => Cow::Owned(words.kind.value(words.words[row])),
            Vector::Texts(texts) => Cow::Owned(texts.value(row)),
        }
    }

    /// The rows as words, if they are words or a constant that fits one.
    pub fn words(&self) -> Option<Cow<'_, Words>> {
        match self {
            Vector::Words(words) => Some(Cow::Borrowed(words)),
            Vector::Repeated(value, rows) => {
                Kind::of(value).map(|(kind, word)| Cow::Owned(Words::new(kind, vec![word; *rows])))
            }
            _ => None,
        }
    }

    pub fn push(&mut self, value: Value) {
        if let Vector::Repeated(Value::Null, rows) = self {
            if value.is_null() {
                *rows += 1;
                return;
            }
            let rows = *rows;
            *self = Vector::empty_for(&value);
            (0..rows).for_each(|_| self.push(Value::Null));
        }
        match self {
            Vector::Values(values) => return values.push(value),
            Vector::Words(words) if value.is_null() => {
                words.nulls.insert(words.words.len());
                return words.words.push(0);
            }
            Vector::Words(words) => {
                if let Some((_, word)) = Kind::of(&value).filter(|(kind, _)| *kind == words.kind) {
                    return words.words.push(word);
                }
            }
            Vector::Texts(texts) => {
                if texts.try_push(&value) {
                    return;
                }
            }
            Vector::Repeated(..) => {}
        }
        let values = (0..self.count()).map(|row| self.value(row).into_owned()).chain([value]).collect();
        *self = Vector::Values(values);
    }

    fn empty_for(value: &Value) -> Vector {
        match (Kind::of(value), value) {
            (Some((kind, _)), _) => Vector::Words(Words::new(kind, Vec::new())),
            (None, Value::Text(_)) => Vector::Texts(Texts::new(false)),
            (None, Value::Bpchar(_)) => Vector::Texts(Texts::new(true)),
            _ => Vector::Values(Vec::new()),
        }
    }

    /// Appends `rows` of `other`.
    pub fn extend_from(&mut self, other: &Vector, rows: &[u32]) {
        if self.count() == 0 {
            *self = match other {
                Vector::Words(words) => Vector::Words(Words::new(words.kind, Vec::new())),
                Vector::Texts(texts) => Vector::Texts(Texts::new(texts.is_padded())),
                Vector::Repeated(..) | Vector::Values(_) => Vector::default(),
            };
        }
        match (&mut *self, other) {
            (Vector::Words(own), Vector::Words(other)) if own.kind == other.kind => {
                own.nulls.extend_from(own.words.len(), &other.nulls, rows);
                own.words.extend(rows.iter().map(|row| other.words.get(*row as usize).copied().unwrap_or(0)));
            }
            (Vector::Texts(own), Vector::Texts(other)) if own.is_padded() == other.is_padded() => {
                own.extend_from(other, rows);
            }
            (Vector::Repeated(Value::Null, count), Vector::Repeated(Value::Null, _)) => *count += rows.len(),
            _ => {
                for row in rows {
                    self.push(if *row == NO_ROW { Value::Null } else { other.value(*row as usize).into_owned() });
                }
            }
        }
    }

    /// A copy of `rows`, in their order.
    pub fn gather(&self, rows: &[u32]) -> Vector {
        let mut gathered = Vector::default();
        gathered.extend_from(self, rows);
        gathered
    }

    /// The order of a value here and one in `other`, neither of which is NULL.
    #[inline]
    pub fn compare(&self, row: usize, other: &Vector, other_row: usize) -> Ordering {
        match (self, other) {
            (Vector::Words(own), Vector::Words(other)) if own.kind == other.kind && own.kind != Kind::Float8 => {
                own.words[row].cmp(&other.words[other_row])
            }
            (Vector::Texts(own), Vector::Texts(other)) => own.bytes(row).cmp(other.bytes(other_row)),
            _ => self.compare_values(row, other, other_row),
        }
    }

    fn compare_values(&self, row: usize, other: &Vector, other_row: usize) -> Ordering {
        self.value(row).compare(&other.value(other_row))
    }

    /// Whether two values are one group: NULL equals NULL.
    #[inline]
    pub fn same(&self, row: usize, other: &Vector, other_row: usize) -> bool {
        match (self, other) {
            (Vector::Words(own), Vector::Words(other)) if own.kind == other.kind && own.kind != Kind::Float8 => {
                let is_null = own.nulls.contains(row);
                is_null == other.nulls.contains(other_row) && (is_null || own.words[row] == other.words[other_row])
            }
            (Vector::Texts(own), Vector::Texts(other)) => {
                own.nulls.contains(row) == other.nulls.contains(other_row) && own.equals(row, other.bytes(other_row))
            }
            _ => self.compare_values(row, other, other_row).is_eq(),
        }
    }

    /// Bytes of one row in memory.
    pub fn size_of_row(&self, row: usize) -> usize {
        match self {
            Vector::Repeated(Value::Null, _) => 0,
            Vector::Repeated(value, _) => value.size(),
            Vector::Words(_) => size_of::<i64>(),
            Vector::Texts(texts) => texts.bytes(row).len() + size_of::<usize>() + size_of::<u16>(),
            Vector::Values(values) => values[row].size(),
        }
    }

    /// Bytes of all rows.
    pub fn size(&self) -> usize {
        match self {
            Vector::Repeated(..) | Vector::Words(_) => self.count() * self.size_of_row(0),
            _ => (0..self.count()).map(|row| self.size_of_row(row)).sum(),
        }
    }
}
