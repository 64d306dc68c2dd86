//! The pieces of a text that was parsed before, with their bytes: for edits that keep all else as it was written.
//!
//! sqlparser's tree tells where a name stands, but not where an expression ends.

use std::ops::Range;

/// A word, string or symbol.
#[derive(Clone, Debug)]
pub struct Piece {
    pub bytes: Range<usize>,
    pub kind: PieceKind,
    /// The parentheses and brackets around it.
    pub depth: usize,
}

/// The kind of a piece.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PieceKind {
    /// A keyword, a name without quotes, or digits.
    Word,
    /// `"name"`
    Quoted,
    /// `'text'`
    String,
    /// A symbol of one byte, or a string in another notation.
    Other,
}

/// A text without its white space and comments.
#[derive(Clone, Debug)]
pub struct Outline<'t> {
    pub text: &'t str,
    pub pieces: Vec<Piece>,
}

/// The words that end a select list.
const AFTER_ITEMS: [&str; 14] = [
    "from",
    "into",
    "where",
    "group",
    "having",
    "window",
    "order",
    "limit",
    "offset",
    "fetch",
    "for",
    "union",
    "intersect",
    "except",
];

impl<'t> Outline<'t> {
    /// Cuts a text into its pieces.
    pub fn of(text: &'t str) -> Outline<'t> {
        let (bytes, mut pieces, mut at, mut depth) = (text.as_bytes(), Vec::new(), 0, 0usize);
        while at < bytes.len() {
            let (kind, length) = scan(&bytes[at..]);
            depth = depth.saturating_sub(usize::from(matches!(bytes[at], b')' | b']')));
            let end = (at + length).min(bytes.len());
            pieces.extend(kind.map(|kind| Piece { bytes: at..end, kind, depth }));
            depth += usize::from(matches!(bytes[at], b'(' | b'['));
            at = end;
        }
        Outline { text, pieces }
    }

    /// The text of a piece; empty beyond the last.
    pub fn piece(&self, at: usize) -> &'t str {
        self.pieces.get(at).and_then(|piece| self.text.get(piece.bytes.clone())).unwrap_or_default()
    }

    /// Whether a piece is this word or symbol.
    pub fn is(&self, at: usize, word: &str) -> bool {
        self.piece(at).eq_ignore_ascii_case(word)
    }

    /// Whether the piece before `at` is this word or symbol.
    pub fn follows(&self, at: usize, word: &str) -> bool {
        at.checked_sub(1).is_some_and(|before| self.is(before, word))
    }

    /// Whether a piece is this word, and no label or field of that name.
    pub fn is_keyword(&self, at: usize, word: &str) -> bool {
        self.is(at, word) && !self.follows(at, ".") && !self.follows(at, "as")
    }

    /// The name that a piece spells.
    pub fn name(&self, at: usize) -> Option<String> {
        let text = self.piece(at);
        match self.pieces.get(at)?.kind {
            PieceKind::Word => Some(text.to_lowercase()),
            PieceKind::Quoted => Some(text.get(1..text.len() - 1)?.replace("\"\"", "\"")),
            PieceKind::String | PieceKind::Other => None,
        }
    }

    /// The first piece that begins at or after a byte.
    pub fn at_byte(&self, byte: usize) -> usize {
        self.pieces.partition_point(|piece| piece.bytes.start < byte)
    }

    /// The bytes of the last piece within these: of `t.a`, those of `a`.
    pub fn last_in(&self, bytes: &Range<usize>) -> Option<Range<usize>> {
        Some(self.pieces.get(self.at_byte(bytes.end).checked_sub(1)?)?.bytes.clone())
    }

    /// The piece that closes the parenthesis at `open`.
    pub fn closing(&self, open: usize) -> usize {
        let mut after = open + 1..self.pieces.len();
        after.find(|at| self.pieces[*at].depth <= self.pieces[open].depth).unwrap_or(open)
    }

    /// The bytes from the first of some pieces to the last.
    pub fn bytes(&self, pieces: Range<usize>) -> Range<usize> {
        self.pieces[pieces.start].bytes.start..self.pieces[pieces.end - 1].bytes.end
    }

    /// The pieces of each argument in the parentheses that open at `open`.
    pub fn arguments(&self, open: usize) -> Vec<Range<usize>> {
        let close = if self.is(open, "(") { self.closing(open) } else { open };
        let is_comma = |at: &usize| self.is(*at, ",") && self.pieces[*at].depth == self.pieces[open].depth + 1;
        let bounds: Vec<usize> = [open].into_iter().chain((open..close).filter(is_comma)).chain([close]).collect();
        bounds.windows(2).map(|pair| pair[0] + 1..pair[1]).filter(|pieces| !pieces.is_empty()).collect()
    }

    /// The pieces of each item of the select list after the SELECT at `select`.
    pub fn items(&self, select: usize) -> Vec<Range<usize>> {
        let (depth, mut at) = (self.pieces[select].depth, select + 1);
        if self.is(at, "distinct") && self.is(at + 1, "on") {
            at = self.closing(at + 2) + 1;
        } else if self.is(at, "distinct") || self.is(at, "all") {
            at += 1;
        }
        let (mut items, mut start) = (Vec::new(), at);
        while let Some(piece) = self.pieces.get(at).filter(|piece| piece.depth >= depth) {
            // IS DISTINCT FROM and WITHIN GROUP are parts of expressions.
            let is_inside = piece.depth > depth || self.follows(at, "distinct") || self.follows(at, "within");
            if !is_inside && AFTER_ITEMS.iter().any(|word| self.is_keyword(at, word)) {
                break;
            }
            if !is_inside && self.is(at, ",") {
                items.push(start..at);
                start = at + 1;
            }
            at += 1;
        }
        items.extend((start < at).then_some(start..at));
        items
    }
}

/// The kind and length of the piece that `rest` begins with; no kind for white space and comments.
fn scan(rest: &[u8]) -> (Option<PieceKind>, usize) {
    let is_word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_' || !byte.is_ascii();
    match rest {
        [b'-', b'-', ..] => (None, rest.iter().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(rest.len())),
        [b'/', b'*', ..] => (None, comment(rest)),
        [b'\'', ..] => (Some(PieceKind::String), quoted(rest, false)),
        [b'"', ..] => (Some(PieceKind::Quoted), quoted(rest, false)),
        [letter, b'\'', ..] if letter.is_ascii_alphabetic() => {
            (Some(PieceKind::Other), 1 + quoted(&rest[1..], letter.eq_ignore_ascii_case(&b'e')))
        }
        [b'$', tag @ ..] => {
            let opening = tag.iter().position(|byte| !is_word(byte)).filter(|at| tag[*at] == b'$').map(|at| at + 2);
            let closed = |length: usize| {
                let end = rest[length..].windows(length).position(|part| part == &rest[..length]);
                end.map_or(rest.len(), |end| end + 2 * length)
            };
            (Some(PieceKind::Other), opening.map_or(1, closed))
        }
        [first, ..] if is_word(first) => {
            let length = rest.iter().position(|byte| !is_word(byte) && *byte != b'$');
            (Some(PieceKind::Word), length.unwrap_or(rest.len()))
        }
        [first, ..] if first.is_ascii_whitespace() => (None, 1),
        _ => (Some(PieceKind::Other), 1),
    }
}

/// The length of a string or name in quotes.
fn quoted(rest: &[u8], has_escapes: bool) -> usize {
    let (quote, mut at) = (rest[0], 1);
    while at < rest.len() && (rest[at] != quote || rest.get(at + 1) == Some(&quote)) {
        at += if rest[at] == quote || has_escapes && rest[at] == b'\\' { 2 } else { 1 };
    }
    at + 1
}

/// The length of a comment with the comments inside it.
fn comment(rest: &[u8]) -> usize {
    let (mut at, mut open) = (2, 1);
    while open > 0 && at < rest.len() {
        (at, open) = match rest[at..] {
            [b'/', b'*', ..] => (at + 2, open + 1),
            [b'*', b'/', ..] => (at + 2, open - 1),
            _ => (at + 1, open),
        };
    }
    at
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn select_lists_are_cut_into_items() {
        let text =
            "SELECT DISTINCT ON (a, b) f(a, ','), /* , */ a IS DISTINCT FROM $x$,$x$ AS from, t.for -- '\nFROM t";
        let outline = Outline::of(text);
        let items: Vec<&str> = outline.items(0).into_iter().map(|item| &text[outline.bytes(item)]).collect();
        assert_eq!(items, ["f(a, ',')", "a IS DISTINCT FROM $x$,$x$ AS from", "t.for"]);
    }
}
