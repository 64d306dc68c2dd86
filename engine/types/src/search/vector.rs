//! `tsvector`: the distinct words of a document in the order of their bytes, each with its positions.
//!
//! ```text
//!   count (i32)   { word 00   count (u16)   position (u16) ... } ...
//! ```

use super::{MAX_WORD_BYTES, read_word, take, take_word, write_word};
use crate::budget::ValueBudget;
use crate::error::{Error, Result, SqlState};
use crate::io::binary::malformed_binary_error;
use crate::{Text, Value};
use std::fmt::Write;

/// The last position in a document. Later words get this position too.
pub const MAX_WORD_POSITION: u16 = 0x3fff;
/// Maximum positions that a word keeps.
pub const MAX_POSITIONS_PER_WORD: usize = 256;
const MAX_TSVECTOR_BYTES: usize = (1 << 20) - 1;

/// The position of a word, from 1, with its weight in the upper two bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WordPosition(u16);

impl WordPosition {
    /// A position with the weight 0 (D) to 3 (A).
    pub fn new(place: usize, weight: u8) -> WordPosition {
        WordPosition(u16::from(weight) << 14 | place.min(usize::from(MAX_WORD_POSITION)) as u16)
    }

    pub fn place(self) -> usize {
        usize::from(self.0 & MAX_WORD_POSITION)
    }

    pub fn weight(self) -> u8 {
        (self.0 >> 14) as u8
    }

    /// The weight that a letter stands for.
    pub fn weight_of(letter: char) -> Option<u8> {
        "DCBA".find(letter.to_ascii_uppercase()).map(|weight| weight as u8)
    }

    /// The letter of its weight.
    pub fn letter(self) -> char {
        char::from(b'D' - self.weight())
    }
}

/// A word of a vector.
#[derive(Clone, Copy, Debug)]
pub struct Lexeme<'a> {
    pub text: &'a str,
    positions: &'a [[u8; 2]],
}

impl<'a> Lexeme<'a> {
    /// Ascending; none if the vector was stripped.
    pub fn positions(self) -> impl ExactSizeIterator<Item = WordPosition> + 'a {
        self.positions.iter().map(|bytes| WordPosition(u16::from_be_bytes(*bytes)))
    }

    pub fn has_positions(self) -> bool {
        !self.positions.is_empty()
    }
}

fn take_lexeme<'a>(rest: &mut &'a [u8]) -> Option<Lexeme<'a>> {
    let text = take_word(rest)?;
    let count = usize::from(u16::from_be_bytes(take(rest)?));
    let (positions, after) = rest.split_at_checked(2 * count)?;
    *rest = after;
    Some(Lexeme { text, positions: positions.as_chunks().0 })
}

/// The words of a stored vector.
pub fn lexemes(vector: &Value) -> impl Iterator<Item = Lexeme<'_>> {
    let mut rest: &[u8] = if let Value::Bytea(bytes) = vector { bytes.get(4..).unwrap_or_default() } else { &[] };
    std::iter::from_fn(move || take_lexeme(&mut rest))
}

/// Collects words in any order and with repetitions.
#[derive(Default)]
pub struct TsVectorBuilder {
    words: Vec<(Text, Option<WordPosition>)>,
    budget: ValueBudget,
}

impl TsVectorBuilder {
    pub fn push(&mut self, word: &str, position: Option<WordPosition>) -> Result<()> {
        if word.len() > MAX_WORD_BYTES {
            let message = format!("word is too long ({} bytes, max {MAX_WORD_BYTES} bytes)", word.len());
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        self.budget.grow(word.len() + 32)?;
        self.words.push((Text::new(word), position));
        Ok(())
    }

    /// Adds a word at all these positions, or without one if there is none.
    pub fn push_all(&mut self, word: &str, mut positions: impl Iterator<Item = WordPosition>) -> Result<()> {
        self.push(word, positions.next())?;
        positions.try_for_each(|position| self.push(word, Some(position)))
    }

    /// The vector, with at most `most` positions for a word. A position that is given twice has the greater weight.
    pub fn finish(mut self, most: usize) -> Result<Value> {
        let order = |position: &Option<WordPosition>| position.map(|it| (it.place(), 3 - it.weight()));
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        self.words.sort_unstable_by(|a, b| a.0.as_str().cmp(b.0.as_str()).then_with(|| order(&a.1).cmp(&order(&b.1))));
        self.words.dedup_by(|a, b| a.0 == b.0 && a.1.map(WordPosition::place) == b.1.map(WordPosition::place));
        let (mut bytes, mut count) = (vec![0; 4], 0u32);
        for same in self.words.chunk_by(|a, b| a.0 == b.0) {
            let positions = || same.iter().filter_map(|(_, position)| *position).take(most);
            bytes.extend_from_slice(same[0].0.as_bytes());
            bytes.push(0);
            bytes.extend((positions().count() as u16).to_be_bytes());
            bytes.extend(positions().flat_map(|position| position.0.to_be_bytes()));
            count += 1;
        }
        if bytes.len() > MAX_TSVECTOR_BYTES {
            let message =
                format!("string is too long for tsvector ({} bytes, max {MAX_TSVECTOR_BYTES} bytes)", bytes.len());
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        bytes[..4].copy_from_slice(&count.to_be_bytes());
        Ok(Value::Bytea(bytes.into()))
    }
}

pub(crate) fn parse_vector(text: &str) -> Result<Value> {
    let wrong = |what: &str| Error::new(SqlState::SYNTAX_ERROR, format!("{what} in tsvector: \"{text}\""));
    let (mut rest, mut vector) = (text.trim_start(), TsVectorBuilder::default());
    while !rest.is_empty() {
        let word = read_word(&mut rest, |_| false).ok_or_else(|| wrong("syntax error"))?;
        let Some(after) = rest.strip_prefix(':') else {
            vector.push(&word, None)?;
            rest = rest.trim_start();
            continue;
        };
        let (positions, after) = after.split_once(char::is_whitespace).unwrap_or((after, ""));
        for written in positions.split(',') {
            let position = parse_position(written).ok_or_else(|| wrong("syntax error"))?;
            if position.place() == 0 {
                return Err(wrong("wrong position info"));
            }
            vector.push(&word, Some(position))?;
        }
        rest = after.trim_start();
    }
    vector.finish(MAX_POSITIONS_PER_WORD)
}

fn parse_position(written: &str) -> Option<WordPosition> {
    let letter = written.trim_start_matches(|next: char| next.is_ascii_digit());
    let digits = Some(&written[..written.len() - letter.len()]).filter(|digits| !digits.is_empty())?;
    let weight = match letter {
        "" => 0,
        "*" => 3,
        _ => WordPosition::weight_of(letter.parse().ok()?)?,
    };
    Some(WordPosition::new(digits.parse().unwrap_or(usize::MAX), weight))
}

pub(crate) fn write_vector(vector: &Value, out: &mut String) {
    for (at, lexeme) in lexemes(vector).enumerate() {
        out.push_str(if at == 0 { "" } else { " " });
        write_word(lexeme.text, out);
        for (at, position) in lexeme.positions().enumerate() {
            // Writing to a string cannot fail.
            write!(out, "{}{}", if at == 0 { ':' } else { ',' }, position.place()).unwrap_or_default();
            out.extend((position.weight() > 0).then(|| position.letter()));
        }
    }
}

pub(crate) fn decode_binary_vector(mut rest: &[u8]) -> Result<Value> {
    let mut vector = TsVectorBuilder::default();
    for _ in 0..u32::from_be_bytes(take(&mut rest).ok_or_else(malformed_binary_error)?) {
        let is_valid = |it: &Lexeme<'_>| !it.text.is_empty() && it.positions().all(|position| position.place() > 0);
        let lexeme = take_lexeme(&mut rest).filter(is_valid).ok_or_else(malformed_binary_error)?;
        vector.push_all(lexeme.text, lexeme.positions())?;
    }
    if rest.is_empty() { vector.finish(MAX_POSITIONS_PER_WORD) } else { Err(malformed_binary_error()) }
}
