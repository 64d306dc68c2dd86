//! Copies of chosen rows of a column. A row beyond its end, such as `NO_ROW`, gives zero.

use std::ops::Range;

/// The `rows` as a range, if each follows the one before.
pub(super) fn as_range(rows: &[u32]) -> Option<Range<usize>> {
    let first = *rows.first()?;
    let end = first.checked_add(u32::try_from(rows.len()).ok()?)?;
    let has_gaps = || rows.iter().zip(first..end).fold(0, |gaps, (row, expected)| gaps | (row ^ expected)) != 0;
    (rows.last() == Some(&(end - 1)) && !has_gaps()).then_some(first as usize..end as usize)
}

/// Appends `rows` of `source` to `items`.
pub(super) fn extend<T: Copy + Default>(items: &mut Vec<T>, source: &[T], rows: &[u32]) {
    if let Some(run) = as_range(rows).and_then(|range| source.get(range)) {
        return items.extend_from_slice(run);
    }
    items.extend(rows.iter().map(|row| source.get(*row as usize).copied().unwrap_or_default()));
}
