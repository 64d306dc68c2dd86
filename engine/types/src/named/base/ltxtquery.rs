//! `ltxtquery`: a condition on the labels of an `ltree`, wherever they stand.
//!
//! ```text
//!   Europe & !(rail | bus*)       Europe rail bus* | ! &
//! ```
//! It is stored in postfix order, so that nothing here recurses.

use super::BaseType;
use super::ltree::{self, PathReader};
use crate::error::Result;
use crate::{Type, Value};

/// A condition on the labels of a path.
pub static LTXTQUERY: BaseType = BaseType {
    oid: 13_908,
    array_oid: 13_909,
    name: "ltxtquery",
    spelling: ("ltxtquery", ""),
    category: 'U',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| parse(text),
    write: |value, _, out| out.push_str(&to_text(value)),
    send: |value, out| ltree::send(&to_text(value), out),
    receive: |bytes| parse(ltree::text_from_binary(bytes)?),
    modifier: None,
    casts: &[],
};

fn parse(text: &str) -> Result<Value> {
    let (mut reader, mut postfix) = (PathReader::new("ltxtquery", text), String::new());
    let (mut waiting, mut wants_operand, mut items) = (Vec::new(), true, 0);
    let release = |waiting: &mut Vec<char>, which: &str, postfix: &mut String| {
        while let Some(symbol) = waiting.pop_if(|symbol| which.contains(*symbol)) {
            postfix.extend([symbol, ' ']);
        }
    };
    loop {
        reader.rest = reader.rest.trim_ascii_start();
        let next = reader.rest.chars().next();
        // The text form has more parentheses than the input may have had, so only their depth counts.
        items += usize::from(!matches!(next, Some('(' | ')') | None));
        ltree::check_levels("ltxtquery", items.max(waiting.len() / 2))?;
        match (wants_operand, next) {
            (true, Some(symbol @ ('!' | '('))) => waiting.push(symbol),
            (true, _) => {
                reader.read_label_pattern()?.write(&mut postfix);
                postfix.push(' ');
                wants_operand = false;
                continue;
            }
            (false, Some(symbol @ ('&' | '|'))) => {
                release(&mut waiting, if symbol == '&' { "!&" } else { "!&|" }, &mut postfix);
                waiting.push(symbol);
                wants_operand = true;
            }
            (false, _) => {
                release(&mut waiting, "!&|", &mut postfix);
                match (waiting.pop(), next) {
                    (Some(_), Some(')')) => {}
                    (None, None) => return Ok(Value::bytea(postfix.as_bytes())),
                    _ => return Err(reader.error()),
                }
            }
        }
        reader.rest = &reader.rest[1..];
    }
}

fn tokens(query: &Value) -> impl Iterator<Item = &str> {
    ltree::stored_text(query).split_terminator(' ')
}

fn to_text(query: &Value) -> String {
    enum QueryOutputStep {
        Text(&'static str),
        /// The operand that ends before this place, and whether an OR needs parentheses there.
        Operand(usize, bool),
    }
    let tokens: Vec<&str> = tokens(query).collect();
    // For each token, the place where the operand that it ends begins.
    let mut starts: Vec<usize> = Vec::with_capacity(tokens.len());
    let start_before = |starts: &[usize], end: usize| end.checked_sub(1).map_or(0, |last| starts[last]);
    for (at, token) in tokens.iter().enumerate() {
        starts.push(match *token {
            "!" => start_before(&starts, at),
            "&" | "|" => start_before(&starts, start_before(&starts, at)),
            _ => at,
        });
    }
    let (mut out, mut steps) = (String::new(), vec![QueryOutputStep::Operand(tokens.len(), false)]);
    while let Some(step) = steps.pop() {
        let (at, is_inner) = match step {
            QueryOutputStep::Text(text) => {
                out.push_str(text);
                continue;
            }
            QueryOutputStep::Operand(0, _) => continue,
            QueryOutputStep::Operand(end, is_inner) => (end - 1, is_inner),
        };
        let (open, close) = match tokens[at] {
            "!" if at > 0 && starts[at - 1] < at - 1 => ("!( ", " )"),
            "!" => ("!", ""),
            "|" if is_inner => ("( ", " )"),
            "&" | "|" => ("", ""),
            word => {
                out.push_str(word);
                continue;
            }
        };
        out.push_str(open);
        steps.extend([QueryOutputStep::Text(close), QueryOutputStep::Operand(at, tokens[at] != "!")]);
        if tokens[at] != "!" {
            let symbol = if tokens[at] == "&" { " & " } else { " | " };
            steps.extend([QueryOutputStep::Text(symbol), QueryOutputStep::Operand(start_before(&starts, at), true)]);
        }
    }
    out
}

/// Whether the labels of a path satisfy a query.
pub fn matches(path: &Value, query: &Value) -> Result<bool> {
    let (labels, mut values) = (ltree::labels(path), Vec::new());
    for token in tokens(query) {
        let mut operand = || values.pop() == Some(true);
        let value = match token {
            "!" => !operand(),
            "&" => operand() & operand(),
            "|" => operand() | operand(),
            word => {
                let word = PathReader::new("ltxtquery", word).read_label_pattern()?;
                labels.clone().try_fold(false, |found, label| if found { Ok(true) } else { word.matches(label) })?
            }
        };
        values.push(value);
    }
    Ok(values.pop() == Some(true))
}
