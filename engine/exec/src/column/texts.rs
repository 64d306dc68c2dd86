//! `TextColumn`: the short strings of a column in one buffer.
//!
//! ```text
//!   text     "MAILSHIP"      bounds  0 4 4 8      blanks  6 0 6      nulls  row 1
//! ```
//! A `char(n)` is stored without its trailing blanks, as it is compared. A NULL is an empty string.

use super::gather;
use super::vector::{NO_ROW, NullMask};
use bincode::{Decode, Encode};
use quorate_types::{Text, Value};
use std::borrow::Cow;

/// Longer strings stay values, which a join repeats without copying them.
const MAX_PACKED_STRING_BYTES: usize = 1_024;
/// A column with more rows for each one that is gathered is not worth the search for [`TextColumn::single_bytes`].
const MAX_SEARCHED_ROWS_PER_GATHERED: usize = 4;

/// Strings that are all `text`, or all `char(n)`.
#[derive(Clone, Debug, Encode, Decode)]
pub struct TextColumn {
    text: String,
    /// Where each string begins, and where the last one ends.
    bounds: Vec<usize>,
    /// The trailing blanks of each `char(n)`; `None` for `text`.
    blanks: Option<Vec<u16>>,
    pub nulls: NullMask,
}

impl TextColumn {
    /// Bytes of a row beside its string.
    pub const ROW_OVERHEAD: usize = size_of::<usize>() + size_of::<u16>();

    pub fn new(is_padded: bool) -> TextColumn {
        TextColumn {
            text: String::new(),
            bounds: vec![0],
            blanks: is_padded.then(Vec::new),
            nulls: NullMask::default(),
        }
    }

    /// Stored strings with the number of their blanks; the inner `None` is NULL. `None` if one is missing, too long or no UTF-8.
    pub fn from_stored<'s>(
        is_padded: bool,
        strings: impl ExactSizeIterator<Item = Option<Option<(&'s [u8], u64)>>>,
    ) -> Option<TextColumn> {
        let (mut texts, mut bytes) = (TextColumn::new(is_padded), Vec::with_capacity(16 * strings.len()));
        texts.bounds.reserve(strings.len());
        texts.blanks.iter_mut().for_each(|blanks| blanks.reserve(strings.len()));
        for (row, string) in strings.enumerate() {
            let (string, blanks) = string?.unwrap_or_else(|| {
                texts.nulls.insert(row);
                (&[][..], 0)
            });
            if !is_packable(string, usize::try_from(blanks).ok()?) {
                return None;
            }
            match string {
                [only] => bytes.push(*only),
                _ => bytes.extend_from_slice(string),
            }
            texts.end_string(bytes.len(), blanks as u16);
        }
        texts.text = String::from_utf8(bytes).ok()?;
        (texts.text.is_ascii() || texts.is_valid()).then_some(texts)
    }

    /// Whether the parts are consistent. Those received from another node may not be.
    pub fn is_valid(&self) -> bool {
        let Some(count) = self.bounds.len().checked_sub(1) else { return false };
        self.bounds.is_sorted()
            && self.bounds.iter().all(|bound| self.text.is_char_boundary(*bound))
            && self.bounds[count] == self.text.len()
            && self.blanks.as_ref().is_none_or(|blanks| blanks.len() == count)
            && self.nulls.is_within(count)
    }

    pub fn is_padded(&self) -> bool {
        self.blanks.is_some()
    }

    /// The number of rows.
    pub fn count(&self) -> usize {
        self.bounds.len() - 1
    }

    /// Bytes of all rows.
    pub fn size(&self) -> usize {
        self.text.len() - self.bounds[0] + self.count() * TextColumn::ROW_OVERHEAD
    }

    /// The bytes of all strings, and where each begins and the last one ends.
    pub fn buffer(&self) -> (&[u8], &[usize]) {
        (self.text.as_bytes(), &self.bounds)
    }

    /// The byte of each row, if every string has exactly one. It takes a pass over the rows to find that out.
    pub fn single_bytes(&self) -> Option<&[u8]> {
        let has_gaps = || self.bounds.iter().enumerate().fold(0, |gaps, (row, bound)| gaps | (row ^ bound)) != 0;
        (self.text.len() == self.count() && !has_gaps()).then_some(self.text.as_bytes())
    }

    /// The number of blanks that pad a string.
    #[inline]
    pub fn padding(&self, row: usize) -> usize {
        self.blanks.as_ref().map_or(0, |blanks| usize::from(blanks[row]))
    }

    /// The bytes that are compared.
    #[inline]
    pub fn bytes(&self, row: usize) -> &[u8] {
        &self.text.as_bytes()[self.bounds[row]..self.bounds[row + 1]]
    }

    /// Most unequal strings differ in length or in the first byte, which can be checked without a function call.
    #[inline]
    pub fn equals(&self, row: usize, other: &[u8]) -> bool {
        let own = self.bytes(row);
        own.len() == other.len() && own.first() == other.first() && (own.len() <= 1 || own == other)
    }

    /// The string without its padding.
    #[inline]
    pub fn trimmed(&self, row: usize) -> &str {
        &self.text[self.bounds[row]..self.bounds[row + 1]]
    }

    /// The string with its padding.
    #[inline]
    pub fn string(&self, row: usize) -> Cow<'_, str> {
        let trimmed = self.trimmed(row);
        match self.padding(row) {
            0 => Cow::Borrowed(trimmed),
            blanks => {
                let mut padded = String::with_capacity(trimmed.len() + blanks);
                padded.push_str(trimmed);
                padded.extend(std::iter::repeat_n(' ', blanks));
                Cow::Owned(padded)
            }
        }
    }

    /// The value of a row that is not NULL.
    pub fn value(&self, row: usize) -> Value {
        let text = Text::new(&self.string(row));
        if self.is_padded() { Value::Bpchar(text) } else { Value::Text(text) }
    }

    /// Converts the strings to `text`, which drops the padding.
    pub fn unpadded(self) -> TextColumn {
        TextColumn { blanks: None, ..self }
    }

    /// Appends a value; `false` if it is of another form.
    pub fn try_push(&mut self, value: &Value) -> bool {
        let (string, blanks) = match (value, self.is_padded()) {
            (Value::Null, _) => {
                self.nulls.insert(self.count());
                ("", 0)
            }
            (Value::Text(text), false) => (text.as_str(), 0),
            (Value::Bpchar(text), true) => {
                let trimmed = text.trim_end_matches(' ');
                (trimmed, text.len() - trimmed.len())
            }
            _ => return false,
        };
        let fits = is_packable(string.as_bytes(), blanks);
        if fits {
            self.text.push_str(string);
            self.end_string(self.text.len(), blanks as u16);
        }
        fits
    }

    /// Appends two strings as one value of type `text`; `false` if that cannot be packed.
    pub fn try_push_joined(&mut self, left: &str, right: &str) -> bool {
        let start = self.text.len();
        if left.len() + right.len() > MAX_PACKED_STRING_BYTES {
            return false;
        }
        self.text.push_str(left);
        self.text.push_str(right);
        let fits = is_packable(&self.text.as_bytes()[start..], 0);
        if fits {
            self.end_string(self.text.len(), 0);
        } else {
            self.text.truncate(start);
        }
        fits
    }

    /// Appends `rows` of `other`, which is padded if this is.
    pub fn extend_from(&mut self, other: &TextColumn, rows: &[u32]) {
        self.nulls.extend_from(self.count(), &other.nulls, rows);
        if let (Some(own), Some(other)) = (&mut self.blanks, &other.blanks) {
            gather::extend(own, other, rows);
        }
        let start = self.text.len();
        if let Some(range) = gather::as_range(rows) {
            let first = other.bounds[range.start];
            let last = other.bounds[range.end];
            self.text.push_str(&other.text[first..last]);
            return self
                .bounds
                .extend(other.bounds[range.start + 1..=range.end].iter().map(|end| start + (end - first)));
        }
        if other.count() <= MAX_SEARCHED_ROWS_PER_GATHERED * rows.len()
            && let Some(single_bytes) = other.single_bytes()
            && !rows.contains(&NO_ROW)
        {
            let mut bytes = Vec::new();
            gather::extend(&mut bytes, single_bytes, rows);
            if let Ok(text) = std::str::from_utf8(&bytes) {
                self.text.push_str(text);
                return self.bounds.extend(start + 1..start + 1 + rows.len());
            }
        }
        self.text.reserve(rows.len() * (other.text.len() / other.bounds.len() + 1));
        self.bounds.extend(rows.iter().map(|row| {
            if *row != NO_ROW {
                self.text.push_str(other.trimmed(*row as usize));
            }
            self.text.len()
        }));
    }

    #[inline]
    fn end_string(&mut self, end: usize, blanks: u16) {
        self.bounds.push(end);
        if let Some(all) = &mut self.blanks {
            all.push(blanks);
        }
    }
}

/// A string that ends with a zero byte is a `citext`, which is not compared by all its bytes.
#[inline]
fn is_packable(string: &[u8], blanks: usize) -> bool {
    string.len().saturating_add(blanks) <= MAX_PACKED_STRING_BYTES && string.last() != Some(&0)
}
