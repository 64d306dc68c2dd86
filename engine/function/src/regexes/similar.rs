//! SIMILAR TO: the standard's patterns as regular expressions.
//!
//! ```text
//!  %(b|d)_   ─►  ^(?:.*(?:b|d).)$          a#"b%#"c with escape #  ─►  ^(?:a){1,1}?(b.*){1,1}(?:c)$
//! ```

use quorate_types::error::{Error, Result, SqlState};

/// The regular expression of a pattern; `escape` is `None` for no escape character.
pub fn similar_to(pattern: &str, escape: Option<char>) -> Result<String> {
    let mut out = String::from("^(?:");
    let (mut separators, mut budget) = (0, quorate_types::budget::ValueBudget::default());
    // Inside of brackets, all characters but the escape stand for themselves.
    let mut in_class = false;
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        budget.reach(out.len())?;
        if Some(c) == escape {
            match chars.next() {
                Some('"') if !in_class => {
                    // The part between two separators is what SUBSTRING gives; the parts around it are as short and as long as they can be.
                    out.push_str(match separators {
                        0 => "){1,1}?(",
                        1 => "){1,1}(?:",
                        _ => {
                            let message =
                                "SQL regular expression may not contain more than two escape-double-quote separators";
                            return Err(Error::new(SqlState::INVALID_ESCAPE_CHARACTER, message));
                        }
                    });
                    separators += 1;
                }
                Some(escaped) => {
                    // As in PostgreSQL, an escaped letter such as `\d` has its meaning in regular expressions.
                    if escaped.is_ascii() {
                        out.push('\\');
                    }
                    out.push(escaped);
                }
                None => {}
            }
            continue;
        }
        match c {
            '\\' => out.push_str("\\\\"),
            c if in_class => {
                in_class = c != ']';
                out.push(c);
            }
            '[' => {
                in_class = true;
                out.push('[');
                for first in ['^', ']'] {
                    if let Some(rest) = chars.as_str().strip_prefix(first) {
                        out.push(first);
                        chars = rest.chars();
                    }
                }
            }
            '%' => out.push_str(".*"),
            '_' => out.push('.'),
            '(' => out.push_str("(?:"),
            '.' | '^' | '$' => {
                out.push('\\');
                out.push(c);
            }
            c => out.push(c),
        }
    }
    out.push_str(")$");
    Ok(out)
}
