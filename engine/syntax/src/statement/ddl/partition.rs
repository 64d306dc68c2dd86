//! PARTITION BY, PARTITION OF, ATTACH and DETACH PARTITION, and CREATE INDEX ON ONLY.
//!
//! The rest of a CREATE TABLE is read as that of any table; PARTITION OF is read as LIKE its parent.

use super::definition::DdlStatement;
use crate::LikeClause;
use crate::adapter::elements::{
    parse_table_with_like, parse_tokens_as_statement, table_element_separators, token_indexes_with_depth,
};
use crate::lex::token_cursor::{TokenCursor, is_word};
use crate::statement::StatementKind;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, ObjectName};
use sqlparser::tokenizer::{Span, Token, TokenWithSpan};

/// The method that assigns keys to partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionStrategy {
    Range,
    List,
    Hash,
}

impl PartitionStrategy {
    /// Its keyword.
    pub fn name(self) -> &'static str {
        match self {
            PartitionStrategy::Range => "RANGE",
            PartitionStrategy::List => "LIST",
            PartitionStrategy::Hash => "HASH",
        }
    }
}

/// FOR VALUES, or DEFAULT.
#[derive(Clone, Debug)]
pub enum BoundSpec {
    Default,
    List(Vec<ast::Expr>),
    Range(Vec<ast::Expr>, Vec<ast::Expr>),
    Hash { modulus: u64, remainder: u64 },
}

/// A statement about partitions.
#[derive(Clone, Debug)]
pub enum PartitionStatement {
    Create(Box<CreatePartitioned>),
    Attach {
        parent: ObjectName,
        if_exists: bool,
        child: ObjectName,
        bound: BoundSpec,
    },
    Detach {
        parent: ObjectName,
        if_exists: bool,
        child: ObjectName,
    },
    AttachIndex {
        parent: ObjectName,
        child: ObjectName,
    },
    /// CREATE INDEX ON ONLY.
    IndexOnly(Box<ast::Statement>),
}

/// CREATE TABLE with PARTITION BY, PARTITION OF or both.
#[derive(Clone, Debug)]
pub struct CreatePartitioned {
    pub create: ast::CreateTable,
    pub likes: Vec<LikeClause>,
    pub by: Option<(PartitionStrategy, Vec<ast::Expr>)>,
    /// PARTITIONS: the number of hash partitions that are made with the table.
    pub count: Option<u64>,
    pub of: Option<(ObjectName, BoundSpec)>,
    /// Options for columns that a partition has from its parent.
    pub options: Vec<(ast::Ident, Vec<ast::ColumnOptionDef>)>,
}

fn wrap_partition_statement(statement: PartitionStatement) -> StatementKind {
    StatementKind::Definition(Box::new(DdlStatement::Partition(statement)))
}

/// The indexes of the first occurrence of two words in a row, outside of parentheses and before any AS.
fn find_keyword_pair(tokens: &[TokenWithSpan], first: &str, second: &str) -> Option<(usize, usize)> {
    let outer = token_indexes_with_depth(tokens).filter(|(_, depth)| *depth == 0).map(|(at, _)| at);
    let outer: Vec<usize> = outer.take_while(|at| !is_word(&tokens[*at].token, "as")).collect();
    let is_it = |pair: &&[usize]| is_word(&tokens[pair[0]].token, first) && is_word(&tokens[pair[1]].token, second);
    outer.windows(2).find(is_it).map(|pair| (pair[0], pair[1]))
}

/// Whether a CREATE is one of those that are read here.
pub(crate) fn is_partition_create(cursor: &TokenCursor<'_>) -> bool {
    let tokens = cursor.rest();
    if (1..3).any(|ahead| cursor.is_word(ahead, "index")) && !cursor.is_word(1, "table") {
        let is_name = |at: usize| matches!(cursor.subcursor(&tokens[at..]).peek_nth(1), Some(next) if next.token != Token::LParen);
        return find_keyword_pair(tokens, "on", "only").is_some_and(|(_, only)| is_name(only));
    }
    (1..4).any(|ahead| cursor.is_word(ahead, "table"))
        && !cursor.is_word(1, "schema")
        && find_keyword_pair(tokens, "partition", "by").or(find_keyword_pair(tokens, "partition", "of")).is_some()
}

pub(crate) fn create(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let mut tokens = cursor.rest().to_vec();
    while cursor.take().is_some() {}
    if let Some((_, only)) = find_keyword_pair(&tokens, "on", "only") {
        tokens.remove(only);
        return Ok(wrap_partition_statement(PartitionStatement::IndexOnly(Box::new(parse_tokens_as_statement(
            cursor, &tokens,
        )?))));
    }
    let (mut by, mut count, mut of, mut options) = (None, None, None, Vec::new());
    if let Some((start, _)) = find_keyword_pair(&tokens, "partition", "by") {
        let mut clause = cursor.subcursor(&tokens[start..]);
        by = Some(partition_by(&mut clause)?);
        if clause.eat("partitions") {
            count = Some(clause.parse(|parser| parser.parse_literal_uint())?);
        }
        let end = tokens.len() - clause.remaining_token_count();
        tokens.drain(start..end);
    }
    if let Some((start, _)) = find_keyword_pair(&tokens, "partition", "of") {
        let mut clause = cursor.subcursor(&tokens[start..]);
        clause.expect("partition of")?;
        let parent = clause.object_name()?;
        let constraints = parse_partition_elements(&mut clause, tokens[start].span, &mut options)?;
        of = Some((parent, parse_partition_bound(&mut clause)?));
        let end = tokens.len() - clause.remaining_token_count();
        tokens = [&tokens[..start], &constraints[..], &tokens[end..]].concat();
    }
    let (mut create, mut likes) = match parse_table_with_like(&cursor.subcursor(&tokens))? {
        Some(DdlStatement::CreateTable { create, likes }) => (*create, likes),
        _ => match parse_tokens_as_statement(cursor, &tokens)? {
            ast::Statement::CreateTable(create) => (create, Vec::new()),
            _ => return Err(cursor.unexpected_token_error()),
        },
    };
    for (column, options) in &mut options {
        create.constraints.extend(take_key_constraints(column, options));
    }
    likes.extend(of.iter().map(|(parent, _)| LikeClause::for_partition_parent(parent.clone())));
    Ok(wrap_partition_statement(PartitionStatement::Create(Box::new(CreatePartitioned {
        create,
        likes,
        by,
        count,
        of,
        options,
    }))))
}

/// Takes the keys out of the options of an inherited column, as constraints of the table.
fn take_key_constraints(column: &ast::Ident, options: &mut Vec<ast::ColumnOptionDef>) -> Vec<ast::TableConstraint> {
    let mut keys = Vec::new();
    options.retain(|ast::ColumnOptionDef { name, option }| {
        let name = name.clone();
        keys.push(match option.clone() {
            ast::ColumnOption::PrimaryKey(mut key) => {
                (key.name, key.columns) = (name, vec![column.clone().into()]);
                ast::TableConstraint::PrimaryKey(key)
            }
            ast::ColumnOption::Unique(mut key) => {
                (key.name, key.columns) = (name, vec![column.clone().into()]);
                ast::TableConstraint::Unique(key)
            }
            ast::ColumnOption::ForeignKey(mut key) => {
                (key.name, key.columns) = (name, vec![column.clone()]);
                ast::TableConstraint::ForeignKey(key)
            }
            _ => return true,
        });
        false
    });
    keys
}

fn partition_by(cursor: &mut TokenCursor<'_>) -> Result<(PartitionStrategy, Vec<ast::Expr>)> {
    cursor.expect("partition by")?;
    let name = cursor.name()?;
    let all = [PartitionStrategy::Range, PartitionStrategy::List, PartitionStrategy::Hash];
    let Some(strategy) = all.into_iter().find(|strategy| strategy.name().eq_ignore_ascii_case(&name)) else {
        let message = format!("unrecognized partitioning strategy \"{name}\"");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    };
    cursor.expect_token(&Token::LParen)?;
    let mut keys = Vec::new();
    loop {
        keys.push(cursor.parse(|parser| parser.parse_expr())?);
        if cursor.peek().is_some_and(|next| matches!(next.token, Token::Word(_))) {
            return Err(Error::unsupported("an operator class in a partition key is not supported", "Leave it out."));
        }
        if !cursor.eat_token(&Token::Comma) {
            return cursor.expect_token(&Token::RParen).map(|()| (strategy, keys));
        }
    }
}

/// Parses the list after PARTITION OF. Column options are added to `options`. Returns the tokens of the table
/// constraints, in parentheses that get the span `place`.
fn parse_partition_elements(
    cursor: &mut TokenCursor<'_>,
    place: Span,
    options: &mut Vec<(ast::Ident, Vec<ast::ColumnOptionDef>)>,
) -> Result<Vec<TokenWithSpan>> {
    // The cursor distinguishes tokens by their spans.
    let plain = |token, at| TokenWithSpan { token, span: Span::new(at, at) };
    let (tokens, mut kept) = (cursor.rest(), vec![plain(Token::LParen, place.start)]);
    let opens = cursor.peek().is_some_and(|next| next.token == Token::LParen);
    let separators = table_element_separators(tokens).filter(|_| opens).unwrap_or_default();
    for pair in separators.windows(2) {
        let mut element = cursor.subcursor(&tokens[pair[0] + 1..pair[1]]);
        // EXCLUDE is not reserved, so it may name a column.
        let has_list = tokens[pair[0] + 1..pair[1]]
            .iter()
            .filter(|it| crate::error::is_significant(it))
            .nth(1)
            .is_some_and(|it| it.token == Token::LParen);
        let excludes = element.is_word(0, "exclude") && (element.is_word(1, "using") || has_list);
        if excludes
            || ["constraint", "check", "unique", "primary", "foreign"].iter().any(|word| element.is_word(0, word))
        {
            kept.extend_from_slice(&tokens[pair[0] + usize::from(kept.len() == 1)..pair[1]]);
            continue;
        }
        let name = element.take().ok_or_else(|| cursor.unexpected_token_error())?.clone();
        element.eat("with options");
        // sqlparser parses column options only after a type, so a dummy type is inserted.
        let ty = plain(Token::make_keyword("TEXT"), name.span.end);
        let typed = [&[name, ty][..], element.rest()].concat();
        let mut element = cursor.subcursor(&typed);
        let column = element.parse(|parser| parser.parse_column_def())?;
        element.expect_end()?;
        options.push((column.name, column.options));
    }
    let left = separators.last().map_or(tokens.len(), |close| tokens.len() - close - 1);
    while cursor.remaining_token_count() > left && cursor.take().is_some() {}
    kept.push(plain(Token::RParen, place.end));
    Ok(kept)
}

fn parse_partition_bound(cursor: &mut TokenCursor<'_>) -> Result<BoundSpec> {
    if cursor.eat("default") {
        return Ok(BoundSpec::Default);
    }
    cursor.expect("for values")?;
    if cursor.eat("in") {
        return cursor.parse_expr_list().map(BoundSpec::List);
    }
    if cursor.eat("from") {
        let from = cursor.parse_expr_list()?;
        cursor.expect("to")?;
        return Ok(BoundSpec::Range(from, cursor.parse_expr_list()?));
    }
    cursor.expect("with")?;
    cursor.expect_token(&Token::LParen)?;
    let order = if cursor.is_word(0, "remainder") { ["remainder", "modulus"] } else { ["modulus", "remainder"] };
    let mut numbers = [0; 2];
    for (word, end) in order.into_iter().zip([Token::Comma, Token::RParen]) {
        cursor.expect(word)?;
        numbers[usize::from(word == "remainder")] = cursor.parse(|parser| parser.parse_literal_uint())?;
        cursor.expect_token(&end)?;
    }
    Ok(BoundSpec::Hash { modulus: numbers[0], remainder: numbers[1] })
}

/// ATTACH or DETACH PARTITION after ALTER TABLE or INDEX and its name, if that comes next.
pub(crate) fn parse_attach_or_detach(
    cursor: &mut TokenCursor<'_>,
    kind: &str,
    name: &ObjectName,
    if_exists: bool,
) -> Result<Option<StatementKind>> {
    let parent = name.clone();
    let statement = match kind {
        "INDEX" if cursor.eat("attach partition") => {
            PartitionStatement::AttachIndex { parent, child: cursor.object_name()? }
        }
        "TABLE" if cursor.eat("attach partition") => PartitionStatement::Attach {
            parent,
            if_exists,
            child: cursor.object_name()?,
            bound: parse_partition_bound(cursor)?,
        },
        "TABLE" if cursor.eat("detach partition") => {
            let child = cursor.object_name()?;
            // CONCURRENTLY changes nothing: DETACH never blocks readers or writers.
            cursor.eat("concurrently");
            PartitionStatement::Detach { parent, if_exists, child }
        }
        _ => return Ok(None),
    };
    Ok(Some(wrap_partition_statement(statement)))
}
