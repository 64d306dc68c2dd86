//! `fuzzystrmatch`: the edit distance of texts, and codes for the sound of English words. The codes know only ASCII letters.

mod double_metaphone;
mod metaphone;

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::budget::ValueBudget;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt};

/// The most characters of an argument of `levenshtein`, and the most bytes of an argument or result of `metaphone`.
const MAX_LENGTH: usize = 255;
/// Some spellings end with a blank, which the end of a word counts as.
const WORD_END_PADDING: &[u8] = b"     ";

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("fuzzystrmatch.soundex(text) -> text; fuzzystrmatch.text_soundex(text) -> text", Immutable, |c| {
        Ok(ascii(soundex(c.text(0))?.into_iter().take_while(|byte| *byte != 0)))
    }),
    builtin("fuzzystrmatch.difference(text, text) -> int4", Immutable, |c| {
        let places = soundex(c.text(0))?.into_iter().zip(soundex(c.text(1))?);
        Ok(Value::Int4(places.filter(|(one, other)| one == other).count() as i32))
    }),
    builtin(
        "fuzzystrmatch.levenshtein(text, text) -> int4; fuzzystrmatch.levenshtein(text, text, int4, int4, int4) -> int4",
        Immutable,
        |c| levenshtein(c, -1),
    ),
    builtin(
        "fuzzystrmatch.levenshtein_less_equal(text, text, int4) -> int4; \
         fuzzystrmatch.levenshtein_less_equal(text, text, int4, int4, int4, int4) -> int4",
        Immutable,
        |c| levenshtein(c, c.int(c.args.len() - 1)),
    ),
    builtin("fuzzystrmatch.metaphone(text, int4) -> text", Immutable, |c| match c.int(1) {
        _ if c.text(0).is_empty() => Ok("".into()),
        _ if c.text(0).len() > MAX_LENGTH => Err(too_long_error("argument", "bytes")),
        ..=0 => Err(Error::new(SqlState::ZERO_LENGTH_CHARACTER_STRING, "output cannot be empty string")),
        length if length as usize > MAX_LENGTH => Err(too_long_error("output", "bytes")),
        length => Ok(ascii(metaphone::code(&UppercaseWord::of(c.text(0))?).bytes().take(length as usize))),
    }),
    builtin("fuzzystrmatch.dmetaphone(text) -> text", Immutable, |c| {
        Ok(double_metaphone::codes(&UppercaseWord::of(c.text(0))?)?.0.into())
    }),
    builtin("fuzzystrmatch.dmetaphone_alt(text) -> text", Immutable, |c| {
        Ok(double_metaphone::codes(&UppercaseWord::of(c.text(0))?)?.1.into())
    }),
];

fn ascii(bytes: impl Iterator<Item = u8>) -> Value {
    bytes.map(char::from).collect::<String>().into()
}

fn too_long_error(what: &str, unit: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{what} exceeds the maximum length of {MAX_LENGTH} {unit}"))
}

/// A word in capitals, followed by blanks.
struct UppercaseWord {
    bytes: Vec<u8>,
    /// Without the blanks.
    length: isize,
    _budget: ValueBudget,
}

impl UppercaseWord {
    fn of(text: &str) -> Result<UppercaseWord> {
        let budget = ValueBudget::of(text.len())?;
        let mut bytes = Vec::with_capacity(text.len() + WORD_END_PADDING.len());
        for piece in text.as_bytes().chunks(4 << 10).chain([WORD_END_PADDING]) {
            interrupt::spend(piece.len() / 4)?;
            bytes.extend(piece.iter().map(u8::to_ascii_uppercase));
        }
        Ok(UppercaseWord { bytes, length: text.len() as isize, _budget: budget })
    }

    fn rest(&self, at: isize) -> &[u8] {
        usize::try_from(at).ok().and_then(|at| self.bytes.get(at..)).unwrap_or_default()
    }

    /// The byte at a place; zero outside.
    fn at(&self, at: isize) -> u8 {
        self.rest(at).first().copied().unwrap_or(0)
    }

    /// Whether one of some spellings, which `|` separates, stands at a place.
    fn matches_at(&self, at: isize, spellings: &str) -> bool {
        spellings.split('|').any(|spelling| self.rest(at).starts_with(spelling.as_bytes()))
    }
}

/// The first letter and three digits; zero bytes for a text without letters.
fn soundex(text: &str) -> Result<[u8; 4]> {
    const SOUNDEX_DIGITS: &[u8; 26] = b"01230120022455012623010202";
    let digit = |byte: u8| match byte.to_ascii_uppercase() {
        letter @ b'A'..=b'Z' => SOUNDEX_DIGITS[usize::from(letter - b'A')],
        other => other,
    };
    interrupt::spend(text.len() / 4)?;
    let word = text.trim_start_matches(|next: char| !next.is_ascii_alphabetic()).as_bytes();
    let Some(first) = word.first() else { return Ok([0; 4]) };
    let changes = word.windows(2).filter(|pair| pair[1].is_ascii_alphabetic() && digit(pair[0]) != digit(pair[1]));
    let mut digits = changes.map(|pair| digit(pair[1])).filter(|digit| *digit != b'0');
    Ok(std::array::from_fn(|at| if at == 0 { first.to_ascii_uppercase() } else { digits.next().unwrap_or(b'0') }))
}

/// The least cost of the insertions, deletions and substitutions that turn the first text into the second. Above a `limit` that
/// is not negative, it is that limit plus one.
fn levenshtein(call: &Call<'_>, limit: i64) -> Result<Value> {
    let [insert, delete, substitute] = [2, 3, 4].map(|at| if call.args.len() > 3 { call.int(at) } else { 1 });
    let (source, target) = (call.text(0), call.text(1));
    let (from, to) = (source.chars().count(), target.chars().count());
    let distance = if from == 0 || to == 0 {
        to as i64 * insert + from as i64 * delete
    } else if from.max(to) > MAX_LENGTH {
        return Err(too_long_error("levenshtein argument", "characters"));
    } else {
        interrupt::spend(from * to)?;
        let mut costs: Vec<i64> = (0..=from as i64).map(|count| count * delete).collect();
        for wanted in target.chars() {
            let mut diagonal = costs[0];
            costs[0] += insert;
            for (at, found) in source.chars().enumerate() {
                let kept = diagonal + if found == wanted { 0 } else { substitute };
                diagonal = costs[at + 1];
                costs[at + 1] = kept.min(diagonal + insert).min(costs[at] + delete);
            }
        }
        if limit < 0 { costs[from] } else { costs[from].min(limit + 1) }
    };
    let overflow = |_| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "integer out of range");
    i32::try_from(distance).map(Value::Int4).map_err(overflow)
}
