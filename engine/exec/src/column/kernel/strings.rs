//! `=`, IN and LIKE on packed strings. A pass over the whole column finds candidates, and only those are tested one by one.

use super::super::texts::TextColumn;
use super::super::vector::ColumnVector;
use super::mask::RowMask;
use super::truths::Truths;
use memchr::memmem::Finder;
use quorate_types::interrupt;
use quorate_types::like::LikePattern;

/// The rows that equal one of a few `members`. A NULL counts as an empty string.
pub(super) fn is_member(column: &TextColumn, members: &TextColumn) -> RowMask {
    let single_bytes = column.single_bytes();
    let mut found = RowMask::filled(column.count(), false);
    for member in (0..members.count()).map(|at| members.bytes(at)) {
        match (single_bytes, member) {
            (Some(bytes), &[wanted]) => found |= &RowMask::of_items(bytes, move |byte| byte == wanted),
            (Some(_), _) => {}
            (None, _) => found |= &is_equal(column, member),
        }
    }
    found
}

fn is_equal(column: &TextColumn, wanted: &[u8]) -> RowMask {
    let (text, bounds) = column.buffer();
    let length = wanted.len();
    let mut equal = RowMask::of_pairs(&bounds[..column.count()], &bounds[1..], move |start, end| end - start == length);
    // The first eight bytes are compared as one word, which spares most strings a function call.
    let mut head = [0; 8];
    let head_length = length.min(8);
    head[..head_length].copy_from_slice(&wanted[..head_length]);
    let head = u64::from_le_bytes(head);
    let head_bits = u64::MAX.unbounded_shr(64 - 8 * head_length as u32);
    equal.retain(|row| match text[bounds[row]..].first_chunk() {
        Some(own) if length <= 8 => u64::from_le_bytes(*own) & head_bits == head,
        Some(own) if u64::from_le_bytes(*own) != head => false,
        _ => column.bytes(row) == wanted,
    });
    equal
}

/// The constant pattern of a LIKE.
pub struct LikeKernel {
    pattern: LikePattern,
    /// Finds a piece of the pattern that every match contains.
    required: Option<Finder<'static>>,
}

impl LikeKernel {
    /// `None` if the pattern is malformed.
    pub fn new(text: &str, escape: Option<char>, ignore_case: bool) -> Option<Box<LikeKernel>> {
        let pattern = LikePattern::new(text, escape, ignore_case).ok()?;
        let pieces = text.split(|character| matches!(character, '%' | '_') || Some(character) == escape);
        // Blanks at the end of a piece may match the padding of a `char(n)`, which is not in the buffer.
        let longest = pieces.map(|piece| piece.trim_end_matches(' ')).max_by_key(|piece| piece.len());
        let required = longest.filter(|piece| !piece.is_empty() && !ignore_case);
        Some(Box::new(LikeKernel { pattern, required: required.map(|piece| Finder::new(piece).into_owned()) }))
    }

    /// `None` if the statement is cancelled.
    pub(super) fn test(&self, input: &ColumnVector) -> Option<Truths> {
        let test = || match input {
            ColumnVector::Texts(texts) => {
                let mut matches = self.candidates(texts);
                matches.retain(|row| self.pattern.matches(&texts.string(row)));
                Truths::known(matches).null_where_null(input)
            }
            _ => {
                let truth = |row| input.value(row).as_str().map(|text| self.pattern.matches(text));
                Truths::of_column(&(0..input.count()).map(truth).map(crate::eval::truth_to_value).collect())
            }
        };
        interrupt::run_abortable(test).ok()
    }

    /// The rows in which the required piece begins.
    fn candidates(&self, texts: &TextColumn) -> RowMask {
        let Some(finder) = &self.required else { return RowMask::filled(texts.count(), true) };
        let (text, bounds) = texts.buffer();
        let mut candidates = RowMask::filled(texts.count(), false);
        let mut row = 0;
        while let Some(offset) = finder.find(&text[bounds[row]..]) {
            let start = bounds[row] + offset;
            row += bounds[row + 1..].iter().take_while(|end| **end <= start).count();
            candidates.insert_if(row, true);
            row += 1;
        }
        candidates
    }
}
