//! Functions that ignore case when they search a `citext`. The binder takes them for a call whose first argument is one, and
//! gives the functions of regular expressions the flag `i`.

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::budget::{TextBuilder, ValueBudget};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt};

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("citext.strpos(text, text) -> int4", Immutable, |c| {
        let text = fold_case(c.text(0))?;
        Ok(Value::Int4(text.find(&fold_case(c.text(1))?).map_or(0, |at| text[..at].chars().count() as i32 + 1)))
    }),
    builtin("citext.replace(text, text, text) -> text", Immutable, |c| {
        let mut out = TextBuilder::default();
        for (at, part) in split(c)?.into_iter().enumerate() {
            out.push(if at == 0 { "" } else { c.text(2) })?;
            out.push(part)?;
        }
        Ok(out.finish())
    }),
    builtin("citext.split_part(text, text, int4) -> text", Immutable, |c| {
        let (parts, nth) = (split(c)?, c.int(2).unsigned_abs() as usize);
        let zero = || Error::new(SqlState::INVALID_PARAMETER_VALUE, "field position must not be zero");
        let skipped = nth.checked_sub(1).ok_or_else(zero)?;
        let part = if c.int(2) > 0 { parts.get(skipped) } else { parts.iter().nth_back(skipped) };
        Ok(part.copied().unwrap_or_default().into())
    }),
    builtin("citext.translate(text, text, text) -> text", Immutable, |c| {
        let (from, mut out) = (fold_case(c.text(1))?, TextBuilder::default());
        for next in c.text(0).chars() {
            interrupt::spend(1 + from.len() / 16)?;
            let place = from.chars().position(|known| known == fold_char_case(next));
            if let Some(kept) = place.map_or(Some(next), |place| c.text(2).chars().nth(place)) {
                out.push(kept.encode_utf8(&mut [0; 4]))?;
            }
        }
        Ok(out.finish())
    }),
];

/// The lower case of a character, if that has the same length, so that offsets in a folded text are those of the
/// original.
fn fold_char_case(next: char) -> char {
    next.to_lowercase().next().filter(|lower| lower.len_utf8() == next.len_utf8()).unwrap_or(next)
}

fn fold_case(text: &str) -> Result<String> {
    ValueBudget::of(text.len()).map(|_budget| text.chars().map(fold_char_case).collect())
}

/// The parts of the first argument between occurrences of the second.
fn split<'a>(call: &Call<'a>) -> Result<Vec<&'a str>> {
    let (text, separator) = (call.text(0), fold_case(call.text(1))?);
    let (mut parts, mut start, mut budget) = (Vec::new(), 0, ValueBudget::default());
    for (at, _) in fold_case(text)?.match_indices(&separator).take_while(|_| !separator.is_empty()) {
        budget.grow(size_of::<&str>())?;
        parts.push(&text[start..at]);
        start = at + separator.len();
    }
    parts.push(&text[start..]);
    Ok(parts)
}
