//! The terms under which an inverted index lists a value, and the terms that the rows of a condition must have.
//!
//! ```text
//!   class       terms of a value
//!   Array       its elements; NULL if it has none but NULLs
//!   JsonbPath   for each scalar, a hash of it and of the keys that lead to it
//!   Jsonb       the same, and the strings that `?` finds
//!   Vector      its words
//!   Trigram     its trigrams
//!   Plain       the value itself
//!   Range       the interval of a range or multirange (`intervals`); NULL if it is empty
//!   Network     the interval of its addresses
//!   Path        the path itself, whose descendants follow it; Paths: those of an array
//!   Hstore      its keys, and a hash of each pair
//! ```
//! Invariant: a value that passes a test has the terms that [`required_terms`] asks for. Others may have them too, so the test is
//! made again on the rows that an index finds, unless [`can_skip_recheck`].

pub mod intervals;

use crate::extension::trigram::{self, Trigram};
use intervals::CoveredInterval;
use quorate_types::error::Result;
use quorate_types::named::base::hstore::HstorePairs;
use quorate_types::named::base::{lquery, ltree};
use quorate_types::search::{QueryNode, QueryOp, QueryOperand, TsQuery, lexemes};
use quorate_types::{Json, Text, Value, interrupt, row, stack};

/// The version of the terms. It must be raised when they change, and when an update of the stemmers changes `to_tsvector`.
pub const TERM_FORMAT_VERSION: u32 = 1;

/// Longer strings are listed by their first bytes.
const MAX_TERM_BYTES: usize = 256;
/// Parts of a query that are nested deeper do not narrow the search.
const MAX_QUERY_DEPTH: usize = 32;

/// How values are split into terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TermOpClass {
    Array,
    Jsonb,
    JsonbPath,
    Vector,
    Trigram,
    Plain,
    Range,
    Network,
    Path,
    Paths,
    Hstore,
}

/// A condition on an indexed value, with one operand unless it says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IndexPredicate {
    Contains,
    ContainedBy,
    Overlaps,
    /// Equal to any of its operands.
    Equals,
    AtLeast,
    AtMost,
    /// `?` and `?|`
    HasAnyKey,
    HasAllKeys,
    Matches,
    /// LIKE or ILIKE with the usual escape character.
    Like,
    Regex,
    /// Shares a part of the trigrams of its first operand; the second is the threshold.
    Similar,
    /// A range contains this element.
    Holds,
    /// A range does not extend beyond the end of its operand.
    Before,
    /// A range does not begin before its operand.
    After,
    /// A path matches an `lquery`, or any of an array.
    Fits,
}

impl TermOpClass {
    /// Whether an index of this class narrows the search for a test.
    pub fn supports(self, test: IndexPredicate) -> bool {
        use IndexPredicate as T;
        match self {
            TermOpClass::Array => matches!(test, T::Contains | T::ContainedBy | T::Overlaps | T::Equals),
            TermOpClass::Jsonb => matches!(test, T::Contains | T::HasAnyKey | T::HasAllKeys),
            TermOpClass::JsonbPath => test == T::Contains,
            TermOpClass::Vector => test == T::Matches,
            TermOpClass::Trigram => matches!(test, T::Like | T::Regex | T::Similar | T::Equals),
            TermOpClass::Plain => matches!(test, T::Equals | T::AtLeast | T::AtMost),
            TermOpClass::Range if matches!(test, T::Holds | T::Before | T::After) => true,
            TermOpClass::Range | TermOpClass::Network => {
                matches!(test, T::Contains | T::ContainedBy | T::Overlaps | T::Equals)
            }
            TermOpClass::Path if matches!(test, T::Equals | T::AtLeast | T::AtMost) => true,
            TermOpClass::Path | TermOpClass::Paths => matches!(test, T::Contains | T::ContainedBy | T::Fits),
            TermOpClass::Hstore => matches!(test, T::Contains | T::HasAnyKey | T::HasAllKeys),
        }
    }
}

/// A condition on the terms of a row.
#[derive(Clone, Debug, PartialEq)]
pub enum TermQuery {
    /// Every row may pass.
    Anything,
    Term(Value),
    /// A term that begins with this text.
    Prefix(Text),
    /// A term between two others, which are included.
    Between(Option<Value>, Option<Value>),
    /// At least so many of these; never 0.
    AtLeast(usize, Vec<TermQuery>),
}

impl TermQuery {
    fn all(parts: impl IntoIterator<Item = TermQuery>) -> TermQuery {
        let parts: Vec<TermQuery> = parts.into_iter().filter(|part| *part != TermQuery::Anything).collect();
        if parts.is_empty() { TermQuery::Anything } else { TermQuery::AtLeast(parts.len(), parts) }
    }

    fn any(parts: impl IntoIterator<Item = TermQuery>) -> TermQuery {
        let parts: Vec<TermQuery> = parts.into_iter().collect();
        if parts.contains(&TermQuery::Anything) { TermQuery::Anything } else { TermQuery::AtLeast(1, parts) }
    }
}

fn truncate_term(text: &str) -> Text {
    Text::new(&text[..text.floor_char_boundary(MAX_TERM_BYTES)])
}

/// A value as a term.
pub fn value_to_term(value: &Value) -> Value {
    match value {
        Value::Text(text) if text.len() > MAX_TERM_BYTES => Value::Text(truncate_term(text)),
        Value::Bytea(bytes) if bytes.len() > MAX_TERM_BYTES => Value::bytea(&bytes[..MAX_TERM_BYTES]),
        other => other.clone(),
    }
}

/// The elements of an array that are not NULL, or a value that is no array.
fn elements(value: &Value) -> impl Iterator<Item = Value> {
    let all = crate::value::as_array(value).map_or(std::slice::from_ref(value), |array| array.values());
    all.iter().filter(|element| !element.is_null()).map(value_to_term)
}

/// The terms of a value, each once.
pub fn extract_terms(class: TermOpClass, value: &Value) -> Result<Vec<Value>> {
    let mut terms = Vec::new();
    match (class, value) {
        (_, Value::Null) => {}
        (TermOpClass::Trigram, _) => {
            return Ok(trigram::distinct_trigrams(value.as_str().unwrap_or_default())?
                .into_iter()
                .map(trigram::value)
                .collect());
        }
        (TermOpClass::Vector, _) => terms.extend(lexemes(value).map(|word| Value::Text(truncate_term(word.text)))),
        (TermOpClass::Array, _) => {
            terms.extend(elements(value));
            terms.extend(terms.is_empty().then_some(Value::Null));
        }
        (TermOpClass::Jsonb | TermOpClass::JsonbPath, Value::Jsonb(json)) => {
            hash_scalars(json, FNV_OFFSET, &mut terms);
            if class == TermOpClass::Jsonb {
                terms.extend(top_level_strings(json));
            }
        }
        (TermOpClass::Range | TermOpClass::Network, _) => {
            terms.push(CoveredInterval::of(class, value).map_or(Value::Null, CoveredInterval::term))
        }
        (TermOpClass::Paths, _) => terms.extend(elements(value)),
        (TermOpClass::Hstore, _) => {
            terms.extend(
                HstorePairs::of(value).iter().flat_map(|pair| [Value::Text(truncate_term(pair.0)), hash_pair(pair)]),
            );
        }
        _ => terms.push(value_to_term(value)),
    }
    interrupt::spend(terms.len())?;
    terms.sort_unstable();
    terms.dedup();
    Ok(terms)
}

const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;

/// FNV-1a, which is the same on every machine and in every release.
fn fnv(hash: u64, bytes: &[u8]) -> u64 {
    bytes.iter().fold(hash, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// Arrays are not part of a path, since containment ignores positions.
fn hash_scalars(json: &Json, path: u64, out: &mut Vec<Value>) {
    let hash = match json {
        Json::Array(all) => return all.iter().for_each(|it| stack::with_enough_stack(|| hash_scalars(it, path, out))),
        Json::Object(pairs) => {
            for (key, value) in pairs {
                stack::with_enough_stack(|| hash_scalars(value, fnv(fnv(path, key.as_bytes()), &[0]), out));
            }
            return;
        }
        Json::Null => fnv(path, &[1]),
        Json::Bool(value) => fnv(path, &[2, u8::from(*value)]),
        Json::String(text) => fnv(fnv(path, &[3]), text.as_bytes()),
        Json::Number(number) => {
            let mut key = vec![4];
            row::encode_key(&mut key, &Value::Numeric(number.clone()), false);
            fnv(path, &key)
        }
    };
    out.push(Value::Int8(hash as i64));
}

fn hash_pair((key, value): (&str, Option<&str>)) -> Value {
    let hash = fnv(fnv(FNV_OFFSET, key.as_bytes()), &[0, u8::from(value.is_some())]);
    Value::Int8(fnv(hash, value.unwrap_or_default().as_bytes()) as i64)
}

/// The paths that begin with these bytes. No path has a byte of 255.
fn descendant_paths_query(path: &[u8]) -> TermQuery {
    let head = &path[..path.len().min(MAX_TERM_BYTES)];
    if head.is_empty() {
        return TermQuery::Anything;
    }
    TermQuery::Between(Some(Value::bytea(head)), Some(Value::bytea(&[head, &[u8::MAX]].concat())))
}

/// The paths with which this one begins, as ranges of one term, since those are read together.
fn ancestor_paths_query(path: &[u8]) -> TermQuery {
    let longest = path.len().min(MAX_TERM_BYTES);
    let ends = (0..=longest).filter(|end| *end == 0 || *end == longest || path[end - 1] == 0);
    TermQuery::any(ends.map(|end| Some(Value::bytea(&path[..end]))).map(|term| TermQuery::Between(term.clone(), term)))
}

fn top_level_strings(json: &Json) -> Vec<Value> {
    let string =
        |json: &Json| if let Json::String(text) = json { Some(Value::Text(truncate_term(text))) } else { None };
    match json {
        Json::Object(pairs) => pairs.iter().map(|(key, _)| Value::Text(truncate_term(key))).collect(),
        Json::Array(all) => all.iter().filter_map(string).collect(),
        scalar => Vec::from_iter(string(scalar)),
    }
}

/// The terms that a value must have to pass a test that its class serves.
pub fn required_terms(class: TermOpClass, test: IndexPredicate, operands: &[Value]) -> Result<TermQuery> {
    if test == IndexPredicate::Equals {
        let each =
            |operand: &Value| Ok(TermQuery::all(extract_terms(class, operand)?.into_iter().map(TermQuery::Term)));
        return Ok(TermQuery::any(operands.iter().filter(|it| !it.is_null()).map(each).collect::<Result<Vec<_>>>()?));
    }
    let Some(operand) = operands.first().filter(|operand| !operand.is_null()) else { return Ok(TermQuery::any([])) };
    let (each, text) = (|| elements(operand).map(TermQuery::Term), operand.as_str().unwrap_or_default());
    let is_path = matches!(class, TermOpClass::Path | TermOpClass::Paths);
    Ok(match (test, operand) {
        _ if matches!(class, TermOpClass::Range | TermOpClass::Network) => {
            intervals::required_terms(class, test, operand)
        }
        (IndexPredicate::Contains, _) if is_path => ancestor_paths_query(ltree::bytes(operand)),
        (IndexPredicate::ContainedBy, _) if is_path => descendant_paths_query(ltree::bytes(operand)),
        (IndexPredicate::Fits, _) => {
            let all = crate::value::as_array(operand).map_or(std::slice::from_ref(operand), |array| array.values());
            // The operator refuses an array with a NULL.
            let of = |it: &Value| {
                if it.is_null() { TermQuery::Anything } else { descendant_paths_query(&lquery::fixed_prefix(it)) }
            };
            TermQuery::any(all.iter().map(of))
        }
        (IndexPredicate::Contains, _) if class == TermOpClass::Hstore => {
            TermQuery::all(HstorePairs::of(operand).iter().map(hash_pair).map(TermQuery::Term))
        }
        (IndexPredicate::Holds | IndexPredicate::Before | IndexPredicate::After, _) => TermQuery::Anything,
        (IndexPredicate::Contains, Value::Jsonb(json)) => match extract_terms(TermOpClass::JsonbPath, operand)? {
            none if none.is_empty() && class == TermOpClass::Jsonb => {
                TermQuery::all(top_level_strings(json).into_iter().map(TermQuery::Term))
            }
            scalars => TermQuery::all(scalars.into_iter().map(TermQuery::Term)),
        },
        (IndexPredicate::Contains | IndexPredicate::HasAllKeys, _) => TermQuery::all(each()),
        (IndexPredicate::Overlaps | IndexPredicate::HasAnyKey | IndexPredicate::Equals, _) => TermQuery::any(each()),
        (IndexPredicate::ContainedBy, _) => TermQuery::any(each().chain([TermQuery::Term(Value::Null)])),
        // Texts that are cut between characters do not keep their order.
        (IndexPredicate::AtLeast | IndexPredicate::AtMost, Value::Text(bound)) if bound.len() > MAX_TERM_BYTES - 4 => {
            TermQuery::Anything
        }
        (IndexPredicate::AtLeast, _) => TermQuery::Between(Some(value_to_term(operand)), None),
        (IndexPredicate::AtMost, _) => TermQuery::Between(None, Some(value_to_term(operand))),
        (IndexPredicate::Matches, _) => {
            TsQuery::of(operand)?.root().map_or(TermQuery::any([]), |root| tsquery_terms(root, 0))
        }
        (IndexPredicate::Like, _) => all_trigrams_query(like_trigrams(text)),
        (IndexPredicate::Regex, _) => all_trigrams_query(regex_trigrams(text).unwrap_or_default()),
        (IndexPredicate::Similar, _) => {
            let all: Vec<TermQuery> = extract_terms(class, operand)?.into_iter().map(TermQuery::Term).collect();
            // The margin covers the rounding of a similarity to single precision.
            let needed = (all.len() as f64 * operands.get(1).map_or(0.0, trigram::threshold) * 0.9999).ceil() as usize;
            if needed == 0 { TermQuery::Anything } else { TermQuery::AtLeast(needed, all) }
        }
    })
}

/// Whether every value with the [`required_terms`] terms passes the test, so that its row need not be read.
pub fn can_skip_recheck(class: TermOpClass, test: IndexPredicate, operands: &[Value]) -> Result<bool> {
    let [operand] = operands else { return Ok(false) };
    let all = crate::value::as_array(operand).map_or(operands, |array| array.values());
    let is_whole_term = |value: &Value| match value {
        Value::Text(text) => text.len() <= MAX_TERM_BYTES - 4,
        other => matches!(other, Value::Int2(_) | Value::Int4(_) | Value::Int8(_) | Value::Uuid(_)),
    };
    Ok(match (class, test) {
        (TermOpClass::Vector, IndexPredicate::Matches) => !operand.is_null() && is_exact(&TsQuery::of(operand)?),
        (TermOpClass::Array, IndexPredicate::Contains | IndexPredicate::Overlaps)
        | (TermOpClass::Jsonb, IndexPredicate::HasAnyKey | IndexPredicate::HasAllKeys) => {
            !all.is_empty() && all.iter().all(is_whole_term)
        }
        _ => false,
    })
}

/// Whether the rows with the wanted terms are exactly those that match a query.
pub(crate) fn is_exact(query: &TsQuery) -> bool {
    query.size() <= MAX_QUERY_DEPTH
        && query.terms().all(|term| term.weights == 0 && !term.prefix && term.text.len() <= MAX_TERM_BYTES - 4)
        && query.root().is_none_or(has_only_and_or)
}

fn has_only_and_or(operand: QueryOperand<'_>) -> bool {
    match operand.node() {
        QueryNode::Term(_) => true,
        QueryNode::Binary(left, QueryOp::And | QueryOp::Or, right) => has_only_and_or(left) && has_only_and_or(right),
        QueryNode::Not(_) | QueryNode::Binary(..) => false,
    }
}

fn tsquery_terms(operand: QueryOperand<'_>, depth: usize) -> TermQuery {
    match operand.node() {
        QueryNode::Term(term) if term.prefix => TermQuery::Prefix(truncate_term(&term.text)),
        QueryNode::Term(term) => TermQuery::Term(Value::Text(truncate_term(&term.text))),
        QueryNode::Binary(_, op, _) if depth < MAX_QUERY_DEPTH => {
            // A chain of one operator leans to the left, and is as deep as it is long.
            let (mut rest, mut parts) = (operand, Vec::new());
            while let QueryNode::Binary(left, next, right) = rest.node()
                && (next == QueryOp::Or) == (op == QueryOp::Or)
            {
                parts.push(tsquery_terms(right, depth + 1));
                rest = left;
            }
            parts.push(tsquery_terms(rest, depth + 1));
            if op == QueryOp::Or { TermQuery::any(parts) } else { TermQuery::all(parts) }
        }
        QueryNode::Not(_) | QueryNode::Binary(..) => TermQuery::Anything,
    }
}

fn all_trigrams_query(mut all: Vec<Trigram>) -> TermQuery {
    all.sort_unstable();
    all.dedup();
    TermQuery::all(all.into_iter().map(|it| TermQuery::Term(trigram::value(it))))
}

fn like_trigrams(pattern: &str) -> Vec<Trigram> {
    let (mut all, mut literal, mut is_start, mut chars) = (Vec::new(), String::new(), true, pattern.chars());
    while let Some(next) = chars.next() {
        match next {
            '\\' => literal.extend(chars.next()),
            '%' | '_' => {
                let ends = (std::mem::take(&mut is_start), false);
                trigram::for_each_trigram(&std::mem::take(&mut literal), ends, &mut |it| all.push(it));
            }
            other => literal.push(other),
        }
    }
    trigram::for_each_trigram(&literal, (is_start, true), &mut |it| all.push(it));
    all
}

/// The trigrams of the runs of ASCII letters and digits that every match has; `None` if the pattern is too complex.
fn regex_trigrams(pattern: &str) -> Option<Vec<Trigram>> {
    if pattern.contains(['|', '(']) || pattern.starts_with('*') {
        return None;
    }
    let (mut all, mut literal, mut chars) = (Vec::new(), String::new(), pattern.chars());
    while let Some(next) = chars.next() {
        match next {
            _ if next.is_ascii_alphanumeric() || next == ' ' => {
                literal.push(next);
                continue;
            }
            // The character before is optional.
            '*' | '?' => literal.truncate(literal.len().saturating_sub(1)),
            '{' => {
                literal.pop();
                chars.find(|it| *it == '}')?;
            }
            '[' => {
                let (inside, after) = chars.as_str().split_once(']')?;
                if inside.contains(['[', '\\']) || matches!(inside, "" | "^") {
                    return None;
                }
                chars = after.chars();
            }
            '\\' => {
                chars.next().filter(|it| it.is_ascii_punctuation() || "dDsSwWmMyYAZ".contains(*it))?;
            }
            _ => {}
        }
        trigram::for_each_trigram(&std::mem::take(&mut literal), (false, false), &mut |it| all.push(it));
    }
    trigram::for_each_trigram(&literal, (false, false), &mut |it| all.push(it));
    Some(all)
}
