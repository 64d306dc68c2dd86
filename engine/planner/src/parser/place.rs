//! Lines and columns of sqlparser's tokens as byte offsets of the text.

use sqlparser::tokenizer::{Location, Span};

/// Finds byte offsets in one text. Nothing is computed before it is asked for: only errors need places.
#[derive(Clone, Copy, Debug)]
pub struct Places<'a> {
    sql: &'a str,
}

impl<'a> Places<'a> {
    /// Places in this text.
    pub fn new(sql: &'a str) -> Places<'a> {
        Places { sql }
    }

    /// The byte offset of a location; the length of the text for one behind its end.
    pub fn offset(&self, location: Location) -> usize {
        let mut line_start = 0;
        for _ in 1..location.line {
            match self.sql[line_start..].find('\n') {
                Some(at) => line_start += at + 1,
                None => return self.sql.len(),
            }
        }
        let columns = location.column.saturating_sub(1) as usize;
        match self.sql[line_start..].char_indices().nth(columns) {
            Some((at, _)) => line_start + at,
            None => self.sql.len(),
        }
    }

    /// Byte offsets `[start, end)` of a span; `None` for a node without place.
    pub fn span(&self, span: Span) -> Option<(usize, usize)> {
        (span != Span::empty()).then(|| (self.offset(span.start), self.offset(span.end)))
    }

    /// The text at `[start, end)`.
    pub fn text(&self, start: usize, end: usize) -> &'a str {
        self.sql.get(start..end).unwrap_or("")
    }
}

/// The reverse of [`Places`], for offsets in ascending order.
pub(super) struct Locations<'a> {
    sql: &'a str,
    /// The byte offset that `location` belongs to.
    counted: usize,
    location: Location,
}

impl<'a> Locations<'a> {
    pub(super) fn new(sql: &'a str) -> Locations<'a> {
        Locations { sql, counted: 0, location: Location::new(1, 1) }
    }

    pub(super) fn span(&mut self, start: usize, end: usize) -> Span {
        Span::new(self.location_of(start), self.location_of(end))
    }

    fn location_of(&mut self, offset: usize) -> Location {
        for byte in &self.sql.as_bytes()[self.counted..offset] {
            match byte {
                b'\n' => self.location = Location::new(self.location.line + 1, 1),
                0x80..0xC0 => {} // the rest of a character
                _ => self.location.column += 1,
            }
        }
        self.counted = offset;
        self.location
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_count_characters() {
        let places = Places::new("é x\n  y");
        assert_eq!(places.offset(Location::new(1, 3)), 3);
        assert_eq!(places.offset(Location::new(2, 3)), 7);
        assert_eq!(places.offset(Location::new(9, 1)), 8);
    }
}
