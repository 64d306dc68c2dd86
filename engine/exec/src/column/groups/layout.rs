//! `KeyLayout`: the keys of a batch as machine words, which are equal exactly if the keys are.
//!
//! ```text
//!   integer of any width, date, time, numeric of one scale   its word
//!   double                                                   its bits, with one zero and one NaN
//!   short string                                             its bytes without padding, filled up with zeros
//!   UUID                                                     two words
//!   NULL                                                     zeros, and a one in a further word
//! ```
//! A string needs no length, since none in a `TextColumn` ends with a zero byte.

use crate::column::texts::TextColumn;
use crate::column::vector::{ColumnVector, WordKind};
use multiversion::multiversion;
use quorate_types::Value;
use std::borrow::Cow;

/// The words of one key at most. Longer keys are cheaper to compare in their vectors than to copy.
const MAX_WORDS_PER_KEY: usize = 12;

/// One word of the key of each row.
pub(super) type KeyWords<'k> = Cow<'k, [i64]>;

/// For each column of a key its form, and whether it has a word for NULL.
#[derive(PartialEq, Eq)]
pub(super) struct KeyLayout(Vec<(KeyForm, bool)>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyForm {
    /// The column has had no value yet.
    Null,
    Word(WordKind),
    /// Strings that fit into so many words.
    Text(usize),
    Uuid,
}

impl KeyLayout {
    /// The layout of no keys of `width` columns.
    pub fn new(width: usize) -> KeyLayout {
        KeyLayout(vec![(KeyForm::Null, false); width])
    }

    /// The layout that also holds `keys`, if there is one. Without `with_nulls`, the words of their NULLs may be any.
    pub fn widened(&self, keys: &[&ColumnVector], with_nulls: bool) -> Option<KeyLayout> {
        let column = |((form, is_nullable), key): (&(KeyForm, bool), &&ColumnVector)| {
            Some((form.union(KeyForm::of(key)?)?, *is_nullable || with_nulls && has_nulls(key)))
        };
        let columns: Vec<(KeyForm, bool)> = self.0.iter().zip(keys).map(column).collect::<Option<_>>()?;
        let words: usize = columns.iter().map(|(form, is_nullable)| form.width() + usize::from(*is_nullable)).sum();
        (words <= MAX_WORDS_PER_KEY).then_some(KeyLayout(columns))
    }

    /// The words of `count` keys that the layout holds.
    pub fn words<'k>(&self, keys: &[&'k ColumnVector], count: usize) -> Vec<KeyWords<'k>> {
        let mut all = Vec::with_capacity(keys.len());
        for ((form, is_nullable), key) in self.0.iter().zip(keys) {
            let first = all.len();
            all.extend((0..form.width()).map(|place| column_words(key, place, count)));
            if *is_nullable {
                let mut nulls = vec![0; count];
                for row in (0..if key.may_have_nulls() { count } else { 0 }).filter(|row| key.is_null(*row)) {
                    nulls[row] = 1;
                    all[first..].iter_mut().for_each(|words| words.to_mut()[row] = 0);
                }
                all.push(Cow::Owned(nulls));
            }
        }
        all
    }
}

impl KeyForm {
    fn of(key: &ColumnVector) -> Option<KeyForm> {
        match key {
            ColumnVector::Repeated(Value::Null, _) => Some(KeyForm::Null),
            ColumnVector::Repeated(value, _) => KeyForm::of(&ColumnVector::from_iter([value.clone()])),
            ColumnVector::Words(words) if words.kind.is_integer() => Some(KeyForm::Word(WordKind::Int8)),
            ColumnVector::Words(words) => Some(KeyForm::Word(words.kind)),
            ColumnVector::Texts(texts) => Some(KeyForm::Text(longest_string(texts.buffer().1).div_ceil(8).max(1))),
            ColumnVector::Values(values) => values.iter().try_fold(KeyForm::Null, |form, value| match value {
                Value::Uuid(_) => Some(KeyForm::Uuid),
                Value::Null => Some(form),
                _ => None,
            }),
        }
    }

    fn union(self, other: KeyForm) -> Option<KeyForm> {
        match (self, other) {
            (KeyForm::Null, form) | (form, KeyForm::Null) => Some(form),
            (KeyForm::Text(own), KeyForm::Text(other)) => Some(KeyForm::Text(own.max(other))),
            _ => (self == other).then_some(self),
        }
    }

    /// The number of words.
    fn width(self) -> usize {
        match self {
            KeyForm::Null => 0,
            KeyForm::Word(_) => 1,
            KeyForm::Text(words) => words,
            KeyForm::Uuid => 2,
        }
    }
}

fn has_nulls(key: &ColumnVector) -> bool {
    match key {
        ColumnVector::Values(values) => values.iter().any(Value::is_null),
        other => other.may_have_nulls(),
    }
}

/// The word at `place` of each value of a column.
fn column_words(key: &ColumnVector, place: usize, count: usize) -> KeyWords<'_> {
    Cow::Owned(match key {
        ColumnVector::Repeated(Value::Null, _) => vec![0; count],
        ColumnVector::Repeated(value, _) => {
            vec![column_words(&ColumnVector::from_iter([value.clone()]), place, 1)[0]; count]
        }
        ColumnVector::Words(words) if words.kind == WordKind::Float8 => {
            words.words.iter().map(|word| canonical_double(*word)).collect()
        }
        ColumnVector::Words(words) => return Cow::Borrowed(&words.words),
        ColumnVector::Texts(texts) => string_words(texts, 8 * place),
        ColumnVector::Values(values) => {
            let half = |value: &Value| match value {
                Value::Uuid(bytes) => i64::from_le_bytes(bytes.as_chunks().0[place]),
                _ => 0,
            };
            values.iter().map(half).collect()
        }
    })
}

fn canonical_double(word: i64) -> i64 {
    // Adding zero turns -0.0 into 0.0.
    let number = f64::from_bits(word.cast_unsigned()) + 0.0;
    if number.is_nan() { f64::NAN } else { number }.to_bits().cast_signed()
}

#[multiversion(targets("x86_64+avx2"))]
fn longest_string(bounds: &[usize]) -> usize {
    let mut longest = 0;
    for row in 1..bounds.len() {
        // Vector instructions have a maximum of 32 bits, but none of 64.
        longest = longest.max((bounds[row] - bounds[row - 1]) as u32);
    }
    longest as usize
}

/// The eight bytes from `offset` on of each string.
fn string_words(texts: &TextColumn, offset: usize) -> Vec<i64> {
    /// By the number of bytes that are kept.
    const MASKS: [i64; 9] =
        [0, 0xff, 0xffff, 0xff_ffff, (1 << 32) - 1, (1 << 40) - 1, (1 << 48) - 1, (1 << 56) - 1, -1];
    if let (Some(bytes), 0) = (texts.single_bytes(), offset) {
        return bytes.iter().map(|byte| i64::from(*byte)).collect();
    }
    let (bytes, bounds) = texts.buffer();
    let word = |(end, start): (&usize, &usize)| {
        let start = (start + offset).min(*end);
        // Reading on into the next strings and masking them out needs no branch on the length.
        match bytes[start..].first_chunk() {
            Some(chunk) => i64::from_le_bytes(*chunk) & MASKS[(end - start).min(8)],
            None => bytes[start..*end].iter().rfold(0, |word, byte| word << 8 | i64::from(*byte)),
        }
    };
    let mut words = vec![0; texts.count()];
    for (into, bounds) in words.iter_mut().zip(bounds[1..].iter().zip(bounds)) {
        *into = word(bounds);
    }
    words
}
