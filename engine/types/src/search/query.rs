//! `tsquery`: a tree of words and operators. It is kept flat in postfix order, so that a subtree is a slice.
//!
//! ```text
//!   count (i32)   bytes of the words (i32)   { 01 weights prefix word 00  |  02 operator [distance (u16)] } ...
//! ```
//! Items are stored from the last to the first. The binary form of the protocol is the same without the second number, which
//! makes queries of different sizes sort as in PostgreSQL.

use super::{MAX_WORD_BYTES, take, take_word, write_word};
use crate::error::{Error, Result, SqlState};
use crate::io::binary::malformed_binary_error;
use crate::{Text, Value, interrupt, stack};

/// The greatest distance of a phrase operator.
pub const MAX_PHRASE_DISTANCE: u16 = 16_384;
/// Maximum words and operators of a query.
const MAX_ITEMS: usize = 1 << 16;

/// A word of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueryTerm {
    pub text: Text,
    /// One bit for each weight that may match; 0 for all.
    pub weights: u8,
    /// Matches all words that begin so.
    pub prefix: bool,
}

impl QueryTerm {
    pub fn matches_word(&self, word: &str) -> bool {
        if self.prefix { word.starts_with(self.text.as_str()) } else { word == self.text.as_str() }
    }

    pub fn matches_weight(&self, weight: u8) -> bool {
        self.weights == 0 || self.weights >> weight & 1 == 1
    }
}

/// A binary operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueryOp {
    Or,
    And,
    /// The right side follows the left one at this distance.
    Phrase(u16),
}

impl QueryOp {
    pub(super) fn precedence(self) -> u8 {
        match self {
            QueryOp::Or => 1,
            QueryOp::And => 2,
            QueryOp::Phrase(_) => 3,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum TsQueryItem {
    Term(QueryTerm),
    Not,
    /// With the number of items of its right side.
    Binary(QueryOp, usize),
}

/// A query; it may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TsQuery(Vec<TsQueryItem>);

/// A subtree, which is never empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueryOperand<'a>(&'a [TsQueryItem]);

/// The root of a subtree.
pub enum QueryNode<'a> {
    Term(&'a QueryTerm),
    Not(QueryOperand<'a>),
    Binary(QueryOperand<'a>, QueryOp, QueryOperand<'a>),
}

impl<'a> QueryOperand<'a> {
    pub fn node(self) -> QueryNode<'a> {
        let (below, root) = self.0.split_at(self.0.len() - 1);
        match &root[0] {
            TsQueryItem::Term(term) => QueryNode::Term(term),
            TsQueryItem::Not => QueryNode::Not(QueryOperand(below)),
            TsQueryItem::Binary(op, right) => {
                let (left, right) = below.split_at(below.len() - right);
                QueryNode::Binary(QueryOperand(left), *op, QueryOperand(right))
            }
        }
    }

    fn write(self, around: u8, out: &mut String) {
        stack::with_enough_stack(|| match self.node() {
            QueryNode::Term(term) => {
                write_word(&term.text, out);
                out.push_str(if term.prefix || term.weights != 0 { ":" } else { "" });
                out.push_str(if term.prefix { "*" } else { "" });
                out.extend("ABCD".chars().zip([8, 4, 2, 1]).filter(|(_, bit)| term.weights & bit != 0).map(|it| it.0));
            }
            QueryNode::Not(input) => {
                out.push('!');
                input.write(4, out);
            }
            QueryNode::Binary(left, op, right) => {
                let own = op.precedence();
                out.push_str(if own < around { "( " } else { "" });
                left.write(own, out);
                match op {
                    QueryOp::Or => out.push_str(" | "),
                    QueryOp::And => out.push_str(" & "),
                    QueryOp::Phrase(1) => out.push_str(" <-> "),
                    QueryOp::Phrase(distance) => out.push_str(&format!(" <{distance}> ")),
                }
                // Phrases are not associative.
                right.write(own + u8::from(matches!(op, QueryOp::Phrase(_))), out);
                out.push_str(if own < around { " )" } else { "" });
            }
        });
    }
}

impl TsQuery {
    /// The query of one word.
    pub fn term(term: QueryTerm) -> Result<TsQuery> {
        if term.text.len() > MAX_WORD_BYTES {
            let message = format!("word is too long in tsquery: \"{}\"", term.text.as_str());
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        Ok(TsQuery(vec![TsQueryItem::Term(term)]))
    }

    /// The whole tree, unless the query is empty.
    pub fn root(&self) -> Option<QueryOperand<'_>> {
        (!self.0.is_empty()).then_some(QueryOperand(&self.0))
    }

    /// The number of words and operators.
    pub fn size(&self) -> usize {
        self.0.len()
    }

    /// The words from left to right.
    pub fn terms(&self) -> impl Iterator<Item = &QueryTerm> {
        self.0.iter().filter_map(|item| if let TsQueryItem::Term(term) = item { Some(term) } else { None })
    }

    /// The opposite; an empty query stays so.
    pub fn negated(mut self) -> Result<TsQuery> {
        if self.0.is_empty() {
            return Ok(self);
        }
        self.0.push(TsQueryItem::Not);
        self.check_size_limit()
    }

    /// Both queries under an operator; if one is empty, the other.
    pub fn join(mut self, op: QueryOp, right: TsQuery) -> Result<TsQuery> {
        let length = right.0.len();
        let has_both = length > 0 && !self.0.is_empty();
        interrupt::spend(length)?;
        self.0.extend(right.0);
        self.0.extend(has_both.then_some(TsQueryItem::Binary(op, length)));
        self.check_size_limit()
    }

    fn check_size_limit(self) -> Result<TsQuery> {
        if self.0.len() <= MAX_ITEMS {
            return Ok(self);
        }
        let message = format!("a tsquery can have at most {MAX_ITEMS} words and operators");
        Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
    }

    /// The query in a stored value.
    pub fn of(value: &Value) -> Result<TsQuery> {
        let Value::Bytea(bytes) = value else { return Err(malformed_binary_error()) };
        TsQuery::decode(bytes, bytes.get(8..).ok_or_else(malformed_binary_error)?)
    }

    /// The query in the binary form of the protocol.
    pub(crate) fn receive(bytes: &[u8]) -> Result<TsQuery> {
        TsQuery::decode(bytes, bytes.get(4..).ok_or_else(malformed_binary_error)?)
    }

    /// Appends the binary form of a stored value.
    pub(crate) fn send(value: &Value, out: &mut Vec<u8>) {
        if let Value::Bytea(bytes) = value {
            out.extend(bytes.iter().take(4).chain(bytes.iter().skip(8)));
        }
    }

    fn decode(mut head: &[u8], mut rest: &[u8]) -> Result<TsQuery> {
        let count = u32::from_be_bytes(take(&mut head).ok_or_else(malformed_binary_error)?);
        let items: Option<Vec<TsQueryItem>> = (0..count).map(|_| take_item(&mut rest)).collect();
        let mut items = items.filter(|_| rest.is_empty()).ok_or_else(malformed_binary_error)?;
        items.reverse();
        let mut sizes: Vec<usize> = Vec::new();
        for item in &mut items {
            let mut operand = || sizes.pop().ok_or_else(malformed_binary_error);
            let below = match item {
                TsQueryItem::Term(_) => 0,
                TsQueryItem::Not => operand()?,
                TsQueryItem::Binary(_, right) => {
                    *right = operand()?;
                    *right + operand()?
                }
            };
            sizes.push(below + 1);
        }
        if sizes.len() > 1 { Err(malformed_binary_error()) } else { TsQuery(items).check_size_limit() }
    }

    /// The stored value.
    pub fn value(&self) -> Value {
        let mut bytes = (self.0.len() as u32).to_be_bytes().to_vec();
        bytes.extend((self.terms().map(|term| term.text.len() + 1).sum::<usize>() as u32).to_be_bytes());
        for item in self.0.iter().rev() {
            match item {
                TsQueryItem::Term(term) => {
                    bytes.extend([1, term.weights, u8::from(term.prefix)]);
                    bytes.extend_from_slice(term.text.as_bytes());
                    bytes.push(0);
                }
                TsQueryItem::Not => bytes.extend([2, 1]),
                TsQueryItem::Binary(QueryOp::And, _) => bytes.extend([2, 2]),
                TsQueryItem::Binary(QueryOp::Or, _) => bytes.extend([2, 3]),
                TsQueryItem::Binary(QueryOp::Phrase(distance), _) => {
                    bytes.extend([2, 4].into_iter().chain(distance.to_be_bytes()))
                }
            }
        }
        Value::Bytea(bytes.into())
    }

    /// Appends the text form.
    pub fn write(&self, out: &mut String) {
        if let Some(root) = self.root() {
            root.write(0, out);
        }
    }
}

fn take_item(rest: &mut &[u8]) -> Option<TsQueryItem> {
    Some(match take::<2>(rest)? {
        [1, weights @ 0..16] => {
            let [prefix] = take::<1>(rest)?;
            let word = take_word(rest).filter(|word| (1..=MAX_WORD_BYTES).contains(&word.len()))?;
            TsQueryItem::Term(QueryTerm { text: Text::new(word), weights, prefix: prefix != 0 })
        }
        [2, 1] => TsQueryItem::Not,
        [2, 2] => TsQueryItem::Binary(QueryOp::And, 0),
        [2, 3] => TsQueryItem::Binary(QueryOp::Or, 0),
        [2, 4] => {
            let distance = Some(u16::from_be_bytes(take(rest)?)).filter(|distance| *distance <= MAX_PHRASE_DISTANCE)?;
            TsQueryItem::Binary(QueryOp::Phrase(distance), 0)
        }
        _ => return None,
    })
}

/// A query from which stop words are left out. The positions that they took at its ends widen the phrases that it
/// becomes part of. The default is one stop word.
#[derive(Clone, Debug, Default)]
pub struct StopWordPrunedQuery {
    pub query: TsQuery,
    before: u16,
    after: u16,
}

impl From<TsQuery> for StopWordPrunedQuery {
    fn from(query: TsQuery) -> StopWordPrunedQuery {
        StopWordPrunedQuery { query, before: 0, after: 0 }
    }
}

impl StopWordPrunedQuery {
    pub fn negated(self) -> Result<StopWordPrunedQuery> {
        Ok(StopWordPrunedQuery { query: self.query.negated()?, ..self })
    }

    pub fn join(self, op: QueryOp, right: StopWordPrunedQuery) -> Result<StopWordPrunedQuery> {
        let sum = |a: u16, b: u16, c: u16| (a + b + c).min(MAX_PHRASE_DISTANCE);
        let (op, before, after) = match (op, self.query.0.is_empty(), right.query.0.is_empty()) {
            (QueryOp::Phrase(distance), true, true) => {
                let width = sum(self.before, distance, right.before);
                (op, width, width)
            }
            (QueryOp::Phrase(distance), true, false) => (op, sum(self.before, distance, right.before), right.after),
            (QueryOp::Phrase(distance), false, true) => (op, self.before, sum(self.after, distance, right.after)),
            (QueryOp::Phrase(distance), false, false) => {
                (QueryOp::Phrase(sum(self.after, distance, right.before)), self.before, right.after)
            }
            (_, true, true) => (op, self.before.max(right.before), self.before.max(right.before)),
            (_, true, false) => (op, right.before, right.after),
            (_, false, true) => (op, self.before, self.after),
            (_, false, false) => (op, 0, 0),
        };
        Ok(StopWordPrunedQuery { query: self.query.join(op, right.query)?, before, after })
    }
}
