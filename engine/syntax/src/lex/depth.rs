//! Estimates the depth of a statement's trees from its tokens, before any tree is built.
//!
//! ```text
//!   nested   parentheses, brackets and CASE inside each other             f(g((a)))         4
//!   linked   operators one after the other, joins, queries of a UNION     a + b - c * d     3
//! ```
//! Both add levels to a tree: `a + b + c` is `(a + b) + c`, as deep as the chain is long. Parts separated by a comma or
//! a clause are siblings, so their depths do not add up. The counts are upper bounds. They size the stack, and limit
//! the recursion of sqlparser.

use super::token_cursor::is_word;
use crate::adapter::token_rewrites::{MAX_ROWS_FROM_FUNCTIONS, ROWS_FROM_MARKER};
use crate::error::nesting_limit_error;
use quorate_types::error::Result;
use quorate_types::stack::StackAllowance;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// Limit on the nesting of parentheses, brackets and CASE.
pub(crate) const MAX_NESTING_DEPTH: usize = 1_000;
/// Limit on the operators, joins and queries on a path from the root to a leaf.
const MAX_CHAIN_DEPTH: usize = 10_000;
/// A statement inside another counts as this many links, for the stack that it needs.
const SUBSTATEMENT_CHAIN_DEPTH: usize = 8;
/// sqlparser goes one level down for each join of `a JOIN b JOIN c ON p ON q`, and for each NOT of `NOT NOT p`. Without
/// optimization, such a level takes the stack of this many more links.
const EXTRA_LINKS_PER_DESCENT: usize = if cfg!(debug_assertions) { 3 } else { 0 };
/// Calls that sqlparser counts for one level: a query, an item of FROM, an expression and its operand, and one to spare.
const PARSER_CALLS_PER_LEVEL: usize = 5;

/// The stack of the deepest statement that is allowed.
pub fn max_stack_allowance() -> StackAllowance {
    StackAllowance::new(MAX_NESTING_DEPTH, MAX_CHAIN_DEPTH)
}

/// The depth of a statement, or of a part of one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct NestingDepth {
    nested: usize,
    linked: usize,
    /// The links that may each be a level of sqlparser's recursion.
    descents: usize,
}

impl NestingDepth {
    /// Measures a statement; one that is too deep is refused.
    pub(crate) fn of(tokens: &[TokenWithSpan]) -> Result<NestingDepth> {
        let mut levels = vec![NestingLevelCounts::default()];
        let mut relations = 0;
        let mut descents = 0;
        for token in tokens {
            match &token.token {
                Token::LParen => levels.push(NestingLevelCounts::default()),
                Token::LBracket => {
                    // Each pair of `int[][]` is a level of the type.
                    levels.last_mut().into_iter().for_each(|level| level.links += 1);
                    levels.push(NestingLevelCounts::default());
                }
                Token::RParen | Token::RBracket => while close(&mut levels) == Some(true) {},
                Token::Word(word) if word.keyword == Keyword::CASE => {
                    levels.push(NestingLevelCounts { is_case: true, ..NestingLevelCounts::default() });
                }
                Token::Word(word) if word.keyword == Keyword::END && levels.last().is_some_and(|it| it.is_case) => {
                    close(&mut levels);
                }
                other => {
                    let keyword = if let Token::Word(word) = other { word.keyword } else { Keyword::NoKeyword };
                    descents += usize::from(matches!(keyword, Keyword::JOIN | Keyword::NOT));
                    if let Some(level) = levels.last_mut() {
                        relations += level.take(other);
                    }
                }
            }
            let linked = levels.last().map_or(0, |level| level.links.max(level.conditions));
            if levels.len() > MAX_NESTING_DEPTH {
                return Err(nesting_limit_error("nesting", MAX_NESTING_DEPTH));
            }
            if linked > MAX_CHAIN_DEPTH {
                return Err(nesting_limit_error("operators in a row", MAX_CHAIN_DEPTH));
            }
        }
        while close(&mut levels).is_some() {}
        let mut depth = levels.pop().unwrap_or_default().depth();
        // Joins and WITH queries may end up nested in any order, so all of them count.
        depth.linked += relations;
        if depth.linked > MAX_CHAIN_DEPTH {
            return Err(nesting_limit_error("operators, joins and queries", MAX_CHAIN_DEPTH));
        }
        Ok(NestingDepth { descents: descents.min(depth.linked), ..depth })
    }

    /// The greater of both counts.
    fn max(self, other: NestingDepth) -> NestingDepth {
        NestingDepth { nested: self.nested.max(other.nested), linked: self.linked.max(other.linked), ..self }
    }

    /// The stack for the statement's trees.
    pub(crate) fn stack_allowance(self) -> StackAllowance {
        StackAllowance::new(self.nested, self.linked + EXTRA_LINKS_PER_DESCENT * self.descents)
    }

    /// The recursion limit for sqlparser.
    pub(super) fn recursion_limit(self) -> usize {
        PARSER_CALLS_PER_LEVEL * (self.nested + 1) + self.linked
    }
}

/// The counts within one pair of parentheses, or from CASE to END.
#[derive(Clone, Copy, Default)]
struct NestingLevelCounts {
    is_case: bool,
    /// Operators since the last AND, OR, comma or clause.
    links: usize,
    /// The depth of the deepest parentheses in the current operand.
    inner: NestingDepth,
    /// AND and OR since the last comma or clause, and the deepest operand of them.
    conditions: usize,
    operand: NestingDepth,
    /// The depth of the deepest part that has ended.
    before: NestingDepth,
    in_from: bool,
    /// The last word was DISTINCT: the FROM of `IS DISTINCT FROM` begins no clause.
    is_distinct: bool,
}

impl NestingLevelCounts {
    /// Counts a token that opens and closes nothing. Returns the number of relations that it adds.
    fn take(&mut self, token: &Token) -> usize {
        match token {
            Token::Comma => {
                self.end_part();
                usize::from(self.in_from)
            }
            Token::Word(_) if is_word(token, "isnull") => self.count_keyword(Keyword::IS),
            // A join and a projection for each function.
            Token::Word(word) if word.value == ROWS_FROM_MARKER => 2 * MAX_ROWS_FROM_FUNCTIONS,
            Token::Word(word) => self.count_keyword(word.keyword),
            token => {
                self.links += usize::from(is_operator(token));
                0
            }
        }
    }

    fn count_keyword(&mut self, word: Keyword) -> usize {
        use Keyword as K;
        let was_distinct = std::mem::replace(&mut self.is_distinct, word == K::DISTINCT);
        match word {
            K::FROM if was_distinct => self.links += 1,
            K::AND | K::OR => {
                self.operand = self.operand.max(NestingDepth { linked: self.inner.linked + self.links, ..self.inner });
                (self.links, self.inner) = (0, NestingDepth::default());
                self.conditions += 1;
            }
            K::NOT | K::IS | K::IN | K::LIKE | K::ILIKE | K::SIMILAR | K::BETWEEN | K::OVERLAPS => self.links += 1,
            K::AT | K::COLLATE | K::INTERVAL | K::NOTNULL | K::OPERATOR => self.links += 1,
            K::EXPLAIN | K::PREPARE => self.links += SUBSTATEMENT_CHAIN_DEPTH,
            K::SELECT | K::FROM | K::WHERE | K::GROUP | K::HAVING | K::ORDER | K::LIMIT => {
                self.end_part();
                self.in_from = word == K::FROM;
                return usize::from(word == K::SELECT);
            }
            K::JOIN | K::VALUES => return 1,
            // A sort and a window.
            K::OVER => return 2,
            K::WHEN | K::THEN | K::ELSE | K::ON => self.end_part(),
            _ => {}
        }
        0
    }

    fn end_part(&mut self) {
        self.before = self.depth();
        (self.links, self.inner, self.conditions, self.operand) = Default::default();
    }

    fn depth(self) -> NestingDepth {
        let operand = self.operand.max(NestingDepth { linked: self.inner.linked + self.links, ..self.inner });
        self.before.max(NestingDepth { linked: operand.linked + self.conditions, ..operand })
    }
}

/// Merges the innermost level into the enclosing one. Returns whether it was a CASE, or `None` if it is the outermost
/// level.
fn close(levels: &mut Vec<NestingLevelCounts>) -> Option<bool> {
    let ended = if levels.len() > 1 { levels.pop()? } else { return None };
    let (depth, around) = (ended.depth(), levels.last_mut()?);
    around.inner.nested = around.inner.nested.max(depth.nested + 1);
    around.inner.linked = around.inner.linked.max(depth.linked);
    Some(ended.is_case)
}

fn is_operator(token: &Token) -> bool {
    !matches!(
        token,
        Token::Whitespace(_)
            | Token::Number(..)
            | Token::SingleQuotedString(_)
            | Token::EscapedStringLiteral(_)
            | Token::Placeholder(_)
            | Token::SemiColon
            | Token::Period
            | Token::EOF
    )
}
