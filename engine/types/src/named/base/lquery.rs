//! `lquery`: a pattern for a whole `ltree`, stored as its text in the normal form.
//!
//! ```text
//!   Top.*{0,2}.sport*@.!football|tennis{1,}      items between dots; each takes a number of labels
//! ```
//! Matching keeps the set of the numbers of labels that the items so far can take, so it never backtracks.

use super::BaseType;
use super::ltree::{self, LabelPattern, MAX_LEVELS, PathReader};
use crate::budget::ValueBudget;
use crate::error::{Error, Result, SqlState};
use crate::{Type, Value, interrupt};

/// A pattern for paths.
pub static LQUERY: BaseType = BaseType {
    oid: 13_906,
    array_oid: 13_907,
    name: "lquery",
    spelling: ("lquery", ""),
    category: 'U',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| parse(text),
    write: |value, _, out| out.push_str(ltree::stored_text(value)),
    send: |value, out| ltree::send(ltree::stored_text(value), out),
    receive: |bytes| parse(ltree::text_from_binary(bytes)?),
    modifier: None,
    casts: &[],
};

struct LqueryLevel<'a> {
    /// The alternatives; `*` has none.
    words: Vec<LabelPattern<'a>>,
    is_negated: bool,
    /// The least and the greatest number of labels, if they are written.
    count: Option<(usize, usize)>,
}

impl<'a> LqueryLevel<'a> {
    fn read(reader: &mut PathReader<'a>) -> Result<LqueryLevel<'a>> {
        let mut item = LqueryLevel { words: Vec::new(), is_negated: false, count: None };
        if !reader.eat('*') {
            item.is_negated = reader.eat('!');
            while item.words.is_empty() || reader.eat('|') {
                ltree::check_levels("lquery", item.words.len() + 1)?;
                item.words.push(reader.read_label_pattern()?);
            }
        }
        if reader.eat('{') {
            item.count = Some(parse_quantifier(reader)?);
        }
        Ok(item)
    }

    fn repeat_bounds(&self) -> (usize, usize) {
        self.count.unwrap_or(if self.words.is_empty() { (0, MAX_LEVELS) } else { (1, 1) })
    }

    fn matches_label(&self, label: &str) -> Result<bool> {
        for word in &self.words {
            if word.matches(label)? {
                return Ok(!self.is_negated);
            }
        }
        Ok(self.is_negated || self.words.is_empty())
    }

    fn write(&self, out: &mut String) {
        out.extend(self.is_negated.then_some('!'));
        out.extend(self.words.is_empty().then_some('*'));
        for (at, word) in self.words.iter().enumerate() {
            out.extend((at > 0).then_some('|'));
            word.write(out);
        }
        let unless = |number: usize, usual: usize| if number == usual { String::new() } else { number.to_string() };
        match self.count {
            None => {}
            Some((0, MAX_LEVELS)) if self.words.is_empty() => {}
            Some((least, most)) if least == most => out.push_str(&format!("{{{least}}}")),
            Some((least, most)) => out.push_str(&format!("{{{},{}}}", unless(least, 0), unless(most, MAX_LEVELS))),
        }
    }
}

/// Reads what follows `{`.
fn parse_quantifier(reader: &mut PathReader<'_>) -> Result<(usize, usize)> {
    let least = parse_optional_number(reader)?;
    let most = if reader.eat(',') { parse_optional_number(reader)?.or(Some(MAX_LEVELS)) } else { least };
    let least = least.unwrap_or(0);
    most.filter(|most| least <= *most && reader.eat('}')).map(|most| (least, most)).ok_or_else(|| reader.error())
}

fn parse_optional_number(reader: &mut PathReader<'_>) -> Result<Option<usize>> {
    let digits;
    (digits, reader.rest) = reader.rest.split_at(reader.rest.bytes().take_while(u8::is_ascii_digit).count());
    match digits.parse() {
        _ if digits.is_empty() => Ok(None),
        Ok(number @ ..=MAX_LEVELS) => Ok(Some(number)),
        _ => Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "lquery syntax error")
            .with_detail(format!("An item takes at most {MAX_LEVELS} labels."))),
    }
}

fn parse(text: &str) -> Result<Value> {
    let _budget = ValueBudget::of(text.len())?;
    let (mut reader, mut normal) = (PathReader::new("lquery", text), String::new());
    for count in 1.. {
        ltree::check_levels("lquery", count)?;
        LqueryLevel::read(&mut reader)?.write(&mut normal);
        if !reader.eat('.') {
            break;
        }
        normal.push('.');
    }
    reader.expect_end().map(|()| Value::bytea(normal.as_bytes()))
}

fn query_levels(query: &Value) -> impl Iterator<Item = Result<LqueryLevel<'_>>> {
    ltree::stored_text(query).split('.').map(|item| LqueryLevel::read(&mut PathReader::new("lquery", item)))
}

/// The stored bytes with which every matching path begins.
pub fn fixed_prefix(query: &Value) -> Vec<u8> {
    let fixed = query_levels(query).map_while(|item| match item.ok()? {
        LqueryLevel { words, is_negated: false, count: None } if words.len() == 1 => words[0].exact_label(),
        _ => None,
    });
    fixed.flat_map(|label| label.bytes().chain([0])).collect()
}

/// Whether a path matches a pattern.
pub fn matches(path: &Value, query: &Value) -> Result<bool> {
    let labels: Vec<&str> = ltree::labels(path).collect();
    // For each number of labels, whether the items so far can take exactly as many.
    let (mut before, mut after) = (vec![false; labels.len() + 1], vec![false; labels.len() + 1]);
    before[0] = true;
    for item in query_levels(query) {
        let item = item?;
        let (least, most) = item.repeat_bounds();
        let Some(first) = before.iter().position(|is_reached| *is_reached) else { return Ok(false) };
        interrupt::spend(labels.len())?;
        after.fill(false);
        // The item takes all labels from `run` to `end`. Of the places where it may begin, the last is the best.
        let (mut run, mut start) = (first, None);
        for end in first..=labels.len() {
            if end > first && !item.matches_label(labels[end - 1])? {
                run = end;
            }
            start = end.checked_sub(least).filter(|at| before[*at]).or(start);
            after[end] = start.is_some_and(|start| start >= run && end - start <= most);
        }
        std::mem::swap(&mut before, &mut after);
    }
    Ok(before[labels.len()])
}
