//! The lists inside CREATE that sqlparser does not read: `LIKE t INCLUDING ...` among the columns of a table, and the
//! statements after CREATE SCHEMA. Each element is read by itself; sqlparser gets the others.

use crate::error::is_significant;
use crate::lex::token_cursor::{TokenCursor, is_word};
use crate::statement::StatementKind;
use crate::statement::ddl::definition::DdlStatement;
use quorate_sort::IndirectSort;
use quorate_types::error::Result;
use sqlparser::ast;
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// `LIKE source INCLUDING ...`
#[derive(Clone, Debug)]
pub struct LikeClause {
    pub source: ast::ObjectName,
    /// The words of [`LikeClause::INCLUDING_OPTIONS`] that are included.
    including: Vec<&'static str>,
}

impl LikeClause {
    const INCLUDING_OPTIONS: [&str; 9] = [
        "comments",
        "compression",
        "constraints",
        "defaults",
        "generated",
        "identity",
        "indexes",
        "statistics",
        "storage",
    ];

    /// The LIKE that gives a new partition the columns of its parent.
    pub(crate) fn for_partition_parent(source: ast::ObjectName) -> LikeClause {
        LikeClause { source, including: vec!["defaults", "generated"] }
    }

    /// Whether a part of the source is copied, such as `defaults`.
    pub fn includes(&self, part: &str) -> bool {
        self.including.contains(&part)
    }

    fn read(cursor: &mut TokenCursor<'_>) -> Result<LikeClause> {
        cursor.expect("like")?;
        let mut like = LikeClause { source: cursor.object_name()?, including: Vec::new() };
        while !cursor.at_end() {
            let includes = cursor.eat("including");
            if !includes {
                cursor.expect("excluding")?;
            }
            let parts: Vec<&str> = LikeClause::INCLUDING_OPTIONS
                .into_iter()
                .filter(|part| cursor.is_word(0, part) || cursor.is_word(0, "all"))
                .collect();
            if parts.is_empty() {
                return Err(cursor.unexpected_token_error());
            }
            cursor.take();
            like.including.retain(|part| !parts.contains(part));
            like.including.extend(parts.into_iter().filter(|_| includes));
        }
        Ok(like)
    }
}

/// The indexes of the significant tokens, each with its depth in parentheses and brackets.
pub(crate) fn token_indexes_with_depth(tokens: &[TokenWithSpan]) -> impl Iterator<Item = (usize, usize)> {
    let mut depth = 0usize;
    (0..tokens.len()).filter(|at| is_significant(&tokens[*at])).map(move |at| {
        depth = depth.saturating_sub(usize::from(matches!(tokens[at].token, Token::RParen | Token::RBracket)));
        let own = depth;
        depth += usize::from(matches!(tokens[at].token, Token::LParen | Token::LBracket));
        (at, own)
    })
}

/// The commas and parentheses around the elements of a CREATE TABLE.
pub(crate) fn table_element_separators(tokens: &[TokenWithSpan]) -> Option<Vec<usize>> {
    let mut separators = Vec::new();
    for (at, depth) in token_indexes_with_depth(tokens) {
        match (&tokens[at].token, depth) {
            (Token::LParen, 0) | (Token::Comma, 1) => separators.push(at),
            (Token::RParen, 0) => return Some([separators, vec![at]].concat()),
            (token, 0) if is_word(token, "as") => return None,
            _ => {}
        }
    }
    None
}

/// Parses a CREATE TABLE with LIKE, or a CREATE SCHEMA with statements. For any other statement it consumes nothing and
/// returns `None`.
pub(crate) fn create(cursor: &mut TokenCursor<'_>) -> Result<Option<StatementKind>> {
    let definition = match cursor.is_word(1, "schema") {
        true => parse_schema_with_elements(cursor)?,
        false if (1..4).any(|ahead| cursor.is_word(ahead, "table")) => parse_table_with_like(cursor)?,
        false => None,
    };
    while definition.is_some() && cursor.take().is_some() {}
    Ok(definition.map(|definition| StatementKind::Definition(Box::new(definition))))
}

pub(crate) fn parse_tokens_as_statement(cursor: &TokenCursor<'_>, tokens: &[TokenWithSpan]) -> Result<ast::Statement> {
    let mut cursor = cursor.subcursor(tokens);
    let statement = cursor.parse(|parser| parser.parse_statement())?;
    cursor.expect_end().map(|()| statement)
}

pub(crate) fn parse_table_with_like(cursor: &TokenCursor<'_>) -> Result<Option<DdlStatement>> {
    let tokens = cursor.rest();
    let Some(separators) = table_element_separators(tokens) else { return Ok(None) };
    let (mut likes, mut others) = (Vec::new(), Vec::new());
    for pair in separators.windows(2) {
        let mut element = cursor.subcursor(&tokens[pair[0] + 1..pair[1]]);
        match element.is_word(0, "like") {
            true => likes.push(LikeClause::read(&mut element)?),
            // The first element has no comma before it.
            false => others.push(&tokens[pair[0] + usize::from(others.is_empty())..pair[1]]),
        }
    }
    let ([open, .., close], false) = (separators.as_slice(), likes.is_empty()) else { return Ok(None) };
    let rest = [&tokens[..=*open], &others.concat(), &tokens[*close..]].concat();
    let ast::Statement::CreateTable(create) = parse_tokens_as_statement(cursor, &rest)? else { return Ok(None) };
    Ok(Some(DdlStatement::CreateTable { create: Box::new(create), likes }))
}

fn parse_schema_with_elements(cursor: &TokenCursor<'_>) -> Result<Option<DdlStatement>> {
    let tokens = cursor.rest();
    let words: Vec<usize> =
        token_indexes_with_depth(tokens).filter(|(_, depth)| *depth == 0).map(|(at, _)| at).collect();
    // CREATE and GRANT do not always begin an element: CREATE is also a privilege, and GRANT OPTION a clause.
    let begins = |pair: &&[usize]| {
        let (before, token) = (&tokens[pair[0]].token, &tokens[pair[1]].token);
        let is_inside = matches!(before, Token::Comma | Token::Period)
            || ["grant", "with", "as"].iter().any(|word| is_word(before, word));
        !is_inside && (is_word(token, "create") || is_word(token, "grant"))
    };
    let starts: Vec<usize> = words.windows(2).filter(begins).map(|pair| pair[1]).chain([tokens.len()]).collect();
    let mut elements = Vec::new();
    for pair in starts.windows(2) {
        let mut element = cursor.subcursor(&tokens[pair[0]..pair[1]]);
        // PostgreSQL creates the elements in this order, whatever their order in the text.
        let is = |kind: &&str| (0..5).any(|ahead| element.is_word(ahead, kind));
        let Some(order) = ["grant", "index", "view", "table", "sequence"].iter().position(is) else {
            return Err(element.unexpected_token_error());
        };
        let ((), sql) = element.parse_with_source_text(|element| {
            while element.take().is_some() {}
            Ok(())
        })?;
        elements.push((std::cmp::Reverse(order), sql.to_owned()));
    }
    if elements.is_empty() {
        return Ok(None);
    }
    elements.indirect_sort_by_key(|(order, _)| *order);
    let schema = Box::new(parse_tokens_as_statement(cursor, &tokens[..starts[0]])?);
    Ok(Some(DdlStatement::CreateSchema { schema, elements: elements.into_iter().map(|(_, sql)| sql).collect() }))
}
