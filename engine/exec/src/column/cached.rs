//! `CachedColumn`: one column of a [segment](quorate_storage::engine::Segment), as the engine's cache keeps it.
//!
//! Invariant: it follows from the stored rows, a column id and a stored type alone. So it records that a row lacks the
//! column, and never the default: an id is used again after a rolled-back `ADD COLUMN`.

use super::vector::{ColumnVector, NullMask, WordColumn, WordKind};
use quorate_types::Value;
use std::borrow::Cow;
use std::ops::Range;

/// The values of one column in all rows of a segment.
pub struct CachedColumn {
    values: CachedValues,
    /// The rows that do not have the column. Their values are NULL.
    absent: NullMask,
    /// The rows that cannot be decoded. A segment also has rows that no scan sees, which must not make one fail.
    undecodable: NullMask,
}

enum CachedValues {
    /// Words that lie close together, as their distances from the least.
    Packed {
        kind: WordKind,
        least: i64,
        distances: Distances,
        nulls: NullMask,
    },
    Plain(ColumnVector),
}

enum Distances {
    U8(Vec<u8>),
    U16(Vec<u16>),
    U32(Vec<u32>),
}

/// Evaluates an expression over the distances, whatever their width.
macro_rules! with_distances {
    ($distances:expr, $name:ident => $body:expr) => {
        match $distances {
            Distances::U8($name) => $body,
            Distances::U16($name) => $body,
            Distances::U32($name) => $body,
        }
    };
}

impl CachedColumn {
    pub(super) fn new(values: &ColumnVector, absent: NullMask, undecodable: NullMask) -> CachedColumn {
        let packed = if let ColumnVector::Words(words) = values { pack(words) } else { None };
        // A clone has no spare capacity, so that its size is its memory.
        CachedColumn { values: packed.unwrap_or_else(|| CachedValues::Plain(values.clone())), absent, undecodable }
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        let mask_size = |mask: &NullMask| mask.rows().last().map_or(0, |last| last + 1);
        let values = match &self.values {
            CachedValues::Packed { distances, nulls, .. } => {
                with_distances!(distances, all => size_of_val(&all[..])) + mask_size(nulls)
            }
            CachedValues::Plain(values) => values.size() + usize::from(values.may_have_nulls()) * values.count(),
        };
        values + mask_size(&self.absent) + mask_size(&self.undecodable)
    }

    /// The values of consecutive rows, with `default` in those that lack the column; `None` if one cannot be decoded.
    pub fn slice(&self, rows: Range<usize>, default: &Value) -> Option<Cow<'_, ColumnVector>> {
        if self.undecodable.is_empty() && !self.needs_default(default) {
            return Some(self.unpack(rows));
        }
        self.gather(&row_numbers(rows), default).map(Cow::Owned)
    }

    /// Whether [`CachedColumn::slice`] costs next to nothing for these rows.
    pub fn is_cheap_to_slice(&self, rows: &Range<usize>, default: &Value) -> bool {
        (rows.len() == self.count() || self.has_words()) && !self.needs_default(default)
    }

    /// Like [`CachedColumn::slice`], for any rows.
    pub fn gather(&self, rows: &[u32], default: &Value) -> Option<ColumnVector> {
        if !self.undecodable.is_empty() && rows.iter().any(|row| self.undecodable.contains(*row as usize)) {
            return None;
        }
        let stored = match &self.values {
            CachedValues::Plain(values) => values.gather(rows),
            CachedValues::Packed { kind, least, distances, nulls } => {
                let words = with_distances!(distances, all => {
                    rows.iter().map(|row| least + i64::from(all[*row as usize])).collect()
                });
                let mut words = WordColumn::new(*kind, words);
                if !nulls.is_empty() {
                    words.nulls.extend_from(0, nulls, rows);
                }
                ColumnVector::Words(words)
            }
        };
        if !self.needs_default(default) {
            return Some(stored);
        }
        let value = |(place, row): (usize, &u32)| match self.absent.contains(*row as usize) {
            true => default.clone(),
            false => stored.value(place).into_owned(),
        };
        Some(rows.iter().enumerate().map(value).collect())
    }

    fn needs_default(&self, default: &Value) -> bool {
        !default.is_null() && !self.absent.is_empty()
    }

    fn count(&self) -> usize {
        match &self.values {
            CachedValues::Packed { distances, .. } => with_distances!(distances, all => all.len()),
            CachedValues::Plain(values) => values.count(),
        }
    }

    fn has_words(&self) -> bool {
        matches!(self.values, CachedValues::Packed { .. } | CachedValues::Plain(ColumnVector::Words(_)))
    }

    fn unpack(&self, rows: Range<usize>) -> Cow<'_, ColumnVector> {
        match &self.values {
            CachedValues::Plain(values) if rows.len() == values.count() => Cow::Borrowed(values),
            CachedValues::Plain(values) => Cow::Owned(values.gather(&row_numbers(rows))),
            CachedValues::Packed { kind, least, distances, nulls } => {
                let words = with_distances!(distances, all => widen(*least, &all[rows.clone()]));
                let mut words = WordColumn::new(*kind, words);
                if !nulls.is_empty() {
                    words.nulls.extend_from(0, nulls, &row_numbers(rows));
                }
                Cow::Owned(ColumnVector::Words(words))
            }
        }
    }
}

fn row_numbers(rows: Range<usize>) -> Vec<u32> {
    (rows.start as u32..rows.end as u32).collect()
}

/// `None` if the words are too far apart.
fn pack(WordColumn { kind, words, nulls }: &WordColumn) -> Option<CachedValues> {
    let least = *words.iter().min()?;
    let greatest = *words.iter().max()?;
    let distances = words.iter().map(|word| word.abs_diff(least));
    let distances = match greatest.abs_diff(least) {
        0..0x100 => Distances::U8(distances.map(|distance| distance as u8).collect()),
        0x100..0x1_0000 => Distances::U16(distances.map(|distance| distance as u16).collect()),
        0x1_0000..0x1_0000_0000 => Distances::U32(distances.map(|distance| distance as u32).collect()),
        _ => return None,
    };
    Some(CachedValues::Packed { kind: *kind, least, distances, nulls: nulls.clone() })
}

#[multiversion::multiversion(targets("x86_64+avx2"))]
fn widen<D: Copy + Into<i64>>(least: i64, distances: &[D]) -> Vec<i64> {
    let mut words = Vec::with_capacity(distances.len());
    words.extend(distances.iter().map(|distance| least + (*distance).into()));
    words
}
