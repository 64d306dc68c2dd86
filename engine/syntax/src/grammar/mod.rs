//! A second opinion on a statement that the parser cannot read: is it valid in PostgreSQL?
//!
//! ```text
//!   not valid                                the syntax error stands
//!   valid with a form of `newer.txt`         0A000, with the name of that form
//!   valid ─► read again, now that the grammar has told names from keywords, and has dropped and added words
//!              └► still not readable: 0A000
//! ```
//! `postgres.ebnf` is the grammar and `rules.rs` reads it. The recognizer builds no tree: it follows all alternatives at
//! once, as sets of positions, and remembers where each rule can end. Statements that are read at once never come here.
//!
//! Invariant: the work is bounded; a statement that exceeds the bound counts as not valid.

mod rules;

use crate::adapter::marks;
use crate::error::is_significant;
use crate::lex::lexer::is_operator;
use crate::lex::token_cursor::is_word;
use crate::lex::tokens::tokenize;
use quorate_types::error::Error;
use quorate_types::identifier::is_reserved_word;
use quorate_types::stack::with_enough_stack;
use rules::{RULES, RuleNode};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{self, Span, Token, TokenWithSpan};
use std::collections::{BTreeMap, BTreeSet};

/// Limit on attempts to match a part of a rule. One token takes a few hundred.
const MAX_MATCH_STEPS: usize = 4_000_000;

/// Reserved words that may name a function or a type.
const TYPE_FUNC_NAME_KEYWORDS: &str = "authorization binary collation concurrently cross current_schema freeze full ilike inner is \
    isnull join left like natural notnull outer overlaps right similar tablesample verbose";
/// Words that may name anything but a function or a type.
const COL_NAME_KEYWORDS: &str = "between bigint bit boolean char character coalesce dec decimal exists extract float greatest \
    grouping inout int integer interval least national nchar none normalize nullif numeric out overlay position precision \
    real row setof smallint substring time timestamp treat trim values varchar xmlattributes xmlconcat xmlelement \
    xmlexists xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable";
/// Words that need AS to be the alias of a result column.
const AS_LABEL_KEYWORDS: &str = "array as char character create day except fetch filter for from grant group having hour intersect \
    into isnull limit minute month notnull offset on order over overlaps precision returning second to union varying \
    where window with within without year";
/// Operators that the grammar names one by one.
const NAMED_OPERATORS: [&str; 13] = ["+", "-", "*", "/", "%", "^", "<", ">", "=", "<=", ">=", "<>", "=>"];

/// A statement that PostgreSQL reads.
pub(crate) enum ValidPostgresStatement {
    /// The statement's tokens, with keywords that serve as names unmarked, and with the grammar's rewritings applied.
    Tokens(Vec<TokenWithSpan>),
    /// Quorate lacks this kind of statement; the words that name the kind.
    Absent(String),
    /// The statement has syntax of PostgreSQL 16 to 18 that Quorate lacks: the refusal, and the place of that syntax.
    Newer(Error, Span),
}

/// Recognizes the tokens of one statement; `None` if PostgreSQL would answer with a syntax error too.
pub(crate) fn recognize(tokens: &[TokenWithSpan]) -> Option<ValidPostgresStatement> {
    let mut words: Vec<ClassifiedToken<'_>> = tokens
        .iter()
        .filter(|token| is_significant(token))
        .map(|it| ClassifiedToken::new(&it.token))
        .take(MAX_MATCH_STEPS / 20)
        .collect();
    // `OPERATOR(*)` is never the call of a function.
    for at in 1..words.len() {
        if words[at].symbol == "(" && is_word(words[at - 1].token, "operator") {
            words[at - 1].classes.retain(|class| *class != "function");
        }
    }
    let (statement, end) = (RuleNode::Rule("statement"), tokens.iter().filter(|token| is_significant(token)).count());
    let mut recognizer = GrammarRecognizer { words, ..GrammarRecognizer::default() };
    if end > recognizer.words.len() || !recognizer.matches_range(&statement, 0, end) {
        return None;
    }
    recognizer.assign_token_roles(&statement, 0, end)?;
    let GrammarRecognizer { words, roles, mut added, newer, .. } = recognizer;
    if let Some((at, key)) = newer {
        let (first, (name, hint)) =
            (tokens.iter().filter(|token| is_significant(token)).nth(at)?, newer_pg_syntax_info(key)?);
        let name = name.replace("{}", &first.token.to_string().to_uppercase());
        return Some(ValidPostgresStatement::Newer(
            Error::unsupported(format!("{name} is not supported"), hint),
            first.span,
        ));
    }
    if let Some((at, _)) = roles.iter().find(|(_, role)| **role == TokenRole::Rest) {
        let head: Vec<String> = words[..*at].iter().map(|word| word.token.to_string().to_uppercase()).collect();
        return Some(ValidPostgresStatement::Absent(head.join(" ").replace(" OR REPLACE", "")));
    }
    let mut plain = Vec::with_capacity(end);
    for (at, TokenWithSpan { token, span }) in tokens.iter().filter(|token| is_significant(token)).enumerate() {
        let mut put = |token| plain.push(TokenWithSpan::new(token, *span));
        match (roles.get(&at), token) {
            (Some(TokenRole::Noise), _) => {}
            (Some(TokenRole::Name), Token::Word(word)) => {
                put(Token::Word(tokenizer::Word { keyword: Keyword::NoKeyword, ..word.clone() }));
            }
            (Some(TokenRole::Table), _) => {
                [Token::make_keyword("SELECT"), Token::Mul, Token::make_keyword("FROM")].into_iter().for_each(put);
            }
            _ => put(token.clone()),
        }
        while let Some((_, words)) = added.pop_if(|(before, _)| *before == at + 1) {
            let span = Span::new(span.end, span.end);
            plain.extend(
                words.into_iter().filter_map(token_for_inserted_word).map(|token| TokenWithSpan::new(token, span)),
            );
        }
    }
    Some(ValidPostgresStatement::Tokens(plain))
}

/// The name and the hint that `newer.txt` has for a key.
fn newer_pg_syntax_info(key: &str) -> Option<(&'static str, &'static str)> {
    include_str!("newer.txt").lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" | ")?.split_once(" | "))
}

/// The token of a keyword, a `'symbol'` or a `$MARK` between braces.
fn token_for_inserted_word(word: &str) -> Option<Token> {
    match word.strip_prefix('$') {
        Some(mark) => Some(marks::placeholder_token(mark)),
        None => tokenize(word.trim_matches('\'')).ok()?.pop().map(|it| it.token),
    }
}

/// A token, and the classes of the grammar that it belongs to.
struct ClassifiedToken<'a> {
    token: &'a Token,
    /// The text of an operator or a punctuation mark.
    symbol: String,
    classes: Vec<&'static str>,
}

impl<'a> ClassifiedToken<'a> {
    fn new(token: &'a Token) -> ClassifiedToken<'a> {
        let mut symbol = String::new();
        let classes = match token {
            Token::Word(word) => {
                let is_default_space = word.value == "pg_default" || is_word(token, "pg_default");
                let word = if word.quote_style.is_none() { word.value.to_ascii_lowercase() } else { String::new() };
                let is_in = |list: &str| list.split(' ').any(|listed| listed == word);
                let (is_name, is_function) = (!is_reserved_word(&word), is_in(TYPE_FUNC_NAME_KEYWORDS));
                let classes = [
                    ("key", true),
                    ("table", word == "table"),
                    ("default_space", is_default_space),
                    ("label", true),
                    ("bare", !is_in(AS_LABEL_KEYWORDS)),
                    ("name", is_name),
                    ("word", is_name || is_function),
                    ("function", is_name && !is_in(COL_NAME_KEYWORDS) || is_function),
                ];
                classes.into_iter().filter_map(|(class, belongs)| belongs.then_some(class)).collect()
            }
            Token::Number(..) => vec!["number"],
            Token::Placeholder(_) => vec!["parameter"],
            Token::SingleQuotedString(_)
            | Token::EscapedStringLiteral(_)
            | Token::DollarQuotedString(_)
            | Token::NationalStringLiteral(_)
            | Token::SingleQuotedByteStringLiteral(_)
            | Token::HexStringLiteral(_) => vec!["string"],
            other => {
                symbol = other.to_string();
                let is_other_operator = is_operator(&symbol) && !NAMED_OPERATORS.contains(&symbol.as_str());
                is_other_operator.then_some("operator").into_iter().collect()
            }
        };
        ClassifiedToken { token, symbol, classes }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum TokenRole {
    Name,
    Noise,
    /// TABLE at the start of a query, which sqlparser takes for an alias in INSERT.
    Table,
    /// The first token that the grammar does not look at.
    Rest,
}

#[derive(Default)]
struct GrammarRecognizer<'a> {
    words: Vec<ClassifiedToken<'a>>,
    /// Where a rule can end, by its start and name.
    ends: BTreeMap<(usize, &'static str), Vec<usize>>,
    steps: usize,
    roles: BTreeMap<usize, TokenRole>,
    /// Words to add, each list with the position that it stands before. The trace goes backwards, so the first comes last.
    added: Vec<(usize, Vec<&'static str>)>,
    /// The position and the key of the first form that is refused.
    newer: Option<(usize, &'static str)>,
}

impl GrammarRecognizer<'_> {
    fn matches_range(&mut self, node: &RuleNode, start: usize, end: usize) -> bool {
        self.match_ends(node, &[start]).binary_search(&end).is_ok()
    }

    /// All positions, in order, at which `node` can end when it begins at one of `starts`.
    fn match_ends(&mut self, node: &RuleNode, starts: &[usize]) -> Vec<usize> {
        self.steps += starts.len();
        if starts.is_empty() || self.steps > MAX_MATCH_STEPS {
            return Vec::new();
        }
        let behind = |fits: &dyn Fn(&ClassifiedToken<'_>) -> bool| -> Vec<usize> {
            starts.iter().filter(|at| self.words.get(**at).is_some_and(fits)).map(|at| at + 1).collect()
        };
        let mut ends: Vec<usize> = match node {
            RuleNode::Keyword(keyword) => behind(&|word| is_word(word.token, keyword)),
            RuleNode::Symbol(symbol) => behind(&|word| word.symbol == *symbol),
            RuleNode::Class("rest") => behind(&|_| true).iter().map(|_| self.words.len()).collect(),
            RuleNode::Class(class) => behind(&|word| word.classes.contains(class)),
            RuleNode::Rule(name) => starts.iter().flat_map(|start| self.rule_match_ends(name, *start)).collect(),
            RuleNode::Sequence(nodes) => {
                nodes.iter().fold(starts.to_vec(), |starts, node| self.match_ends(node, &starts))
            }
            RuleNode::Choice(nodes) => nodes.iter().flat_map(|node| self.match_ends(node, starts)).collect(),
            RuleNode::Noise(node) => self.match_ends(node, starts),
            RuleNode::Added(_) | RuleNode::Newer(_) => starts.to_vec(),
            RuleNode::Repeated(node) => {
                let (mut all, mut new) = (starts.iter().copied().collect::<BTreeSet<_>>(), starts.to_vec());
                while !new.is_empty() {
                    new = self.match_ends(node, &new);
                    new.retain(|end| all.insert(*end));
                }
                all.into_iter().collect()
            }
        };
        ends.sort_unstable();
        ends.dedup();
        ends
    }

    fn rule_match_ends(&mut self, name: &'static str, start: usize) -> Vec<usize> {
        let known = self.ends.get(&(start, name)).cloned();
        let ends = known.unwrap_or_else(|| {
            let ends =
                RULES.get(name).map(|node| with_enough_stack(|| self.match_ends(node, &[start]))).unwrap_or_default();
            self.ends.insert((start, name), ends.clone());
            ends
        });
        self.steps += ends.len();
        ends
    }

    /// Notes the roles of the tokens on one way in which `node` spans them. Earlier alternatives win.
    fn assign_token_roles(&mut self, node: &RuleNode, start: usize, mut end: usize) -> Option<()> {
        match node {
            RuleNode::Class("name" | "label" | "bare") => self.roles.extend([(start, TokenRole::Name)]),
            RuleNode::Class("table") => self.roles.extend([(start, TokenRole::Table)]),
            RuleNode::Class("rest") => self.roles.extend([(start, TokenRole::Rest)]),
            RuleNode::Noise(_) => self.roles.extend((start..end).map(|at| (at, TokenRole::Noise))),
            RuleNode::Added(words) => self.added.push((start, words.clone())),
            RuleNode::Newer(key) => self.newer = Some((start, *key)),
            RuleNode::Keyword(_) | RuleNode::Symbol(_) | RuleNode::Class(_) => {}
            RuleNode::Rule(name) => with_enough_stack(|| self.assign_token_roles(RULES.get(name)?, start, end))?,
            RuleNode::Choice(nodes) => {
                let taken = nodes.iter().find(|node| self.matches_range(node, start, end))?;
                self.assign_token_roles(taken, start, end)?;
            }
            RuleNode::Sequence(nodes) => {
                let mut starts = vec![vec![start]];
                for node in nodes {
                    starts.push(self.match_ends(node, starts.last()?));
                }
                for (node, starts) in nodes.iter().zip(&starts).rev() {
                    end = self.assign_roles_from_last_start(
                        node,
                        &starts[..starts.partition_point(|at| *at <= end)],
                        end,
                    )?;
                }
            }
            RuleNode::Repeated(item) => {
                let starts = self.match_ends(node, &[start]);
                while end > start {
                    end = self.assign_roles_from_last_start(
                        item,
                        &starts[..starts.partition_point(|at| *at < end)],
                        end,
                    )?;
                }
            }
        }
        Some(())
    }

    /// Traces `node` from the last of `starts` that leads to `end`, and returns that start.
    fn assign_roles_from_last_start(&mut self, node: &RuleNode, starts: &[usize], end: usize) -> Option<usize> {
        let start = *starts.iter().rfind(|start| self.matches_range(node, **start, end))?;
        self.assign_token_roles(node, start, end).map(|()| start)
    }
}
