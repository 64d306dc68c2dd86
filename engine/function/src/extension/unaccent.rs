//! `unaccent`: text without accents and ligatures.
//!
//! `unaccent.txt` holds the rules of PostgreSQL 15, which derive from Unicode's data: code points in hex, and their replacements.

use crate::Volatility::Stable;
use crate::{Builtin, builtin};
use quorate_types::Value;
use quorate_types::budget::TextBuilder;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;
use std::sync::LazyLock;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("unaccent.unaccent(text) -> text", Stable, |c| unaccent(c.text(0))),
    builtin("unaccent.unaccent(text, text) -> text; unaccent.unaccent(regdictionary, text) -> text", Stable, |c| {
        let is_own = matches!(c.arg(0), Value::Oid(quorate_types::search::UNACCENT_DICTIONARY_OID));
        if is_own || c.text(0).rsplit('.').next() == Some("unaccent") {
            return unaccent(c.text(1));
        }
        let message = format!("text search dictionary \"{}\" does not remove accents", c.arg_as_text(0));
        Err(Error::new(SqlState::UNDEFINED_OBJECT, message))
    }),
];

static UNACCENT_RULES: LazyLock<BTreeMap<char, &'static str>> = LazyLock::new(|| {
    let rule = |rule: &'static str| {
        let (code, replacement) = rule.split_once('=')?;
        Some((char::from_u32(u32::from_str_radix(code, 16).ok()?)?, replacement))
    };
    include_str!("unaccent.txt").split_ascii_whitespace().filter_map(rule).collect()
});

fn unaccent(text: &str) -> Result<Value> {
    let mut out = TextBuilder::default();
    out.push_changed(text, |piece, out| {
        for next in piece.chars() {
            match (!next.is_ascii()).then(|| UNACCENT_RULES.get(&next)).flatten() {
                Some(replacement) => out.push_str(replacement),
                None => out.push(next),
            }
        }
    })?;
    Ok(out.finish())
}
