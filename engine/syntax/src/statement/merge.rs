//! MERGE, with the forms that sqlparser lacks:
//!
//! ```text
//!  USING a JOIN b ON ...              the source NestedJoin
//!  INSERT DEFAULT VALUES              VALUES with one empty row
//!  INSERT OVERRIDING SYSTEM VALUE     the predicate of the INSERT is the identifier SYSTEM, or USER
//! ```

use crate::adapter::dialect::keyword_of;
use crate::error::is_significant;
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{self, MergeAction, MergeClauseKind};
use sqlparser::keywords::Keyword as K;
use sqlparser::parser::{IsOptional, Parser, ParserError};
use sqlparser::tokenizer::Token;

type ParseResult<T> = Result<T, ParserError>;

pub(crate) fn parse_merge(parser: &mut Parser<'_>) -> ParseResult<ast::Statement> {
    let merge_token = AttachedToken(parser.expect_keyword(K::MERGE)?);
    parser.expect_keyword(K::INTO)?;
    let table = parser.parse_table_factor()?;
    parser.expect_keyword(K::USING)?;
    let source = match parser.parse_table_and_joins()? {
        source if source.joins.is_empty() => source.relation,
        source => ast::TableFactor::NestedJoin { table_with_joins: Box::new(source), alias: None },
    };
    parser.expect_keyword(K::ON)?;
    let on = Box::new(parser.parse_expr()?);
    let mut clauses = vec![parse_merge_clause(parser)?];
    while parser.peek_keyword(K::WHEN) {
        clauses.push(parse_merge_clause(parser)?);
    }
    let optimizer_hints = Vec::new();
    Ok(ast::Statement::Merge(ast::Merge {
        merge_token,
        optimizer_hints,
        into: true,
        table,
        source,
        on,
        clauses,
        output: None,
    }))
}

/// Whether the WITH that comes next belongs to a MERGE.
pub(crate) fn is_with_merge(parser: &Parser<'_>) -> bool {
    let tokens = (parser.index()..).map(|at| parser.token_at(at)).take_while(|found| found.token != Token::EOF);
    let (mut depth, mut last) = (0, &Token::EOF);
    tokens.filter(|found| is_significant(found)).any(|found| {
        depth += i32::from(found.token == Token::LParen) - i32::from(found.token == Token::RParen);
        keyword_of(std::mem::replace(&mut last, &found.token)) == K::MERGE
            && keyword_of(&found.token) == K::INTO
            && depth == 0
    })
}

/// `WITH ... MERGE`, for which sqlparser would not ask the dialect.
pub(crate) fn parse_with_merge(parser: &mut Parser<'_>) -> ParseResult<ast::Statement> {
    let with_token = AttachedToken(parser.expect_keyword(K::WITH)?);
    let recursive = parser.parse_keyword(K::RECURSIVE);
    let with = Some(ast::With { with_token, recursive, cte_tables: parser.parse_comma_separated(Parser::parse_cte)? });
    Ok(ast::Statement::Query(Box::new(ast::Query {
        with,
        body: Box::new(ast::SetExpr::Merge(parse_merge(parser)?)),
        order_by: None,
        limit_clause: None,
        fetch: None,
        locks: Vec::new(),
        for_clause: None,
        settings: None,
        format_clause: None,
        pipe_operators: Vec::new(),
    })))
}

fn parse_merge_clause(parser: &mut Parser<'_>) -> ParseResult<ast::MergeClause> {
    let when_token = AttachedToken(parser.expect_keyword(K::WHEN)?);
    let is_matched = !parser.parse_keyword(K::NOT);
    parser.expect_keyword(K::MATCHED)?;
    let predicate = parser.parse_keyword(K::AND).then(|| parser.parse_expr()).transpose()?;
    parser.expect_keyword(K::THEN)?;
    let first = AttachedToken(parser.peek_token());
    let action = if parser.parse_keyword(K::DO) {
        MergeAction::DoNothing { do_token: first, nothing_token: AttachedToken(parser.expect_keyword(K::NOTHING)?) }
    } else if !is_matched {
        insert(parser)?
    } else if parser.parse_keyword(K::DELETE) {
        MergeAction::Delete { delete_token: first }
    } else {
        parser.expect_keywords(&[K::UPDATE, K::SET])?;
        let kind = ast::MergeUpdateKind::Set(parser.parse_comma_separated(Parser::parse_assignment)?);
        MergeAction::Update(ast::MergeUpdateExpr {
            update_token: first,
            kind,
            update_predicate: None,
            delete_predicate: None,
        })
    };
    let clause_kind = if is_matched { MergeClauseKind::Matched } else { MergeClauseKind::NotMatched };
    Ok(ast::MergeClause { when_token, clause_kind, predicate, action })
}

fn insert(parser: &mut Parser<'_>) -> ParseResult<MergeAction> {
    let insert_token = AttachedToken(parser.expect_keyword(K::INSERT)?);
    let is_default = parser.parse_keyword(K::DEFAULT);
    let (mut columns, mut insert_predicate) = (Vec::new(), None);
    if !is_default {
        columns = parser.parse_parenthesized_qualified_column_list(IsOptional::Optional, false)?;
        if parser.parse_keyword(K::OVERRIDING) {
            let whose = parser.expect_one_of_keywords(&[K::SYSTEM, K::USER])?;
            parser.expect_keyword(K::VALUE)?;
            insert_predicate =
                Some(ast::Expr::Identifier(ast::Ident::new(if whose == K::USER { "USER" } else { "SYSTEM" })));
        }
    }
    let kind_token = AttachedToken(parser.expect_keyword(K::VALUES)?);
    let values = match is_default {
        true => ast::Values {
            explicit_row: false,
            value_keyword: false,
            rows: vec![ast::Parens::with_empty_span(Vec::new())],
        },
        false => parser.parse_values(false, false)?,
    };
    let kind = ast::MergeInsertKind::Values(values);
    Ok(MergeAction::Insert(ast::MergeInsertExpr { insert_token, columns, kind_token, kind, insert_predicate }))
}
