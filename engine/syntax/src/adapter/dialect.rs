//! sqlparser's dialect of PostgreSQL, with the expressions that it lacks or misreads.
//!
//! ```text
//!  a ISNULL                            IsNull
//!  a LIKE SOME (b)                     Like, as for ANY
//!  a LIKE ALL (SELECT b)               AllOp, as for OPERATOR(~~)
//!  a OPERATOR(s.=) ANY (b)             AnyOp, with the operator as between two values
//!  a @> ANY (b)                        AnyOp, as for OPERATOR(@>)
//!  %% a, OPERATOR(s.-) a               Prefixed, see `prefix_operator_name`
//!  interval(0) '1 day'                 Interval, with the field SECOND(0)
//!  substring(a SIMILAR b ESCAPE c)     Substring FROM b FOR c
//!  BETWEEN SYMMETRIC a AND b           Between, with the lower bound Prefixed { SYMMETRIC, a }
//!  f(VARIADIC a)                       the argument Prefixed { VARIADIC, a }
//!  WHERE CURRENT OF c                  the condition Prefixed { CURRENT, c }
//!  interval > 7, trim - 1              Identifier
//!  (VALUES (1)), ((a) UNION (b))       Subquery
//! ```
//! The hooks are called where an operand or an operator may stand, so a word in any other place stays a name.

use crate::error::is_significant;
use crate::lex::lexer::is_operator;
use crate::lex::position::{ExprExtents, byte_range_of};
use crate::lex::token_cursor::is_word;
use crate::statement::merge;
use sqlparser::ast::{BinaryOperator, DateTimeField, Expr, Ident, Interval, Spanned, UnaryOperator};
use sqlparser::dialect::{Dialect, PostgreSqlDialect, Precedence};
use sqlparser::keywords::Keyword as K;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Span, Token};
use std::any::TypeId;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

type ParseResult<T> = Result<T, ParserError>;

const BASE_DIALECT: PostgreSqlDialect = PostgreSqlDialect {};

/// The dialect for every use of sqlparser's parser.
#[derive(Debug)]
pub(crate) struct QuorateDialect {
    /// The precedence at which the next outermost expression begins. Set only while extents are recorded, between
    /// expressions.
    outermost: Cell<Option<u8>>,
    pub(crate) extents: RefCell<ExprExtents>,
    /// The names that began an operand of the form `name((`. Only these may be aggregates, unlike a function in FROM or VALUES.
    calls: RefCell<BTreeSet<Span>>,
}

impl QuorateDialect {
    pub(crate) fn new(outermost: Option<u8>) -> QuorateDialect {
        QuorateDialect { outermost: Cell::new(outermost), extents: RefCell::default(), calls: RefCell::default() }
    }

    /// Whether the parenthesis that was read last follows a name that may be an aggregate's.
    fn is_after_call_parenthesis(&self, parser: &Parser<'_>) -> bool {
        let mut before = (0..parser.index()).rev().map(|at| parser.token_at(at)).filter(|found| is_significant(found));
        before.nth(1).is_some_and(|name| self.calls.borrow().contains(&name.span))
    }

    /// Parses a whole expression when sqlparser asks for its first operand, and records its byte range.
    fn parse_recording_extent(&self, parser: &mut Parser<'_>, precedence: u8) -> ParseResult<Expr> {
        let first = parser.peek_token_ref().span;
        let parsed = parser.parse_subexpr(precedence);
        self.outermost.set(Some(precedence));
        let tree = parsed?;
        let last = (0..parser.index()).rev().map(|at| parser.token_at(at)).find(|token| is_significant(token));
        let bytes = last.and_then(|last| byte_range_of(first.union(&last.span)));
        self.extents.borrow_mut().extend(bytes.map(|bytes| (tree.span(), bytes)));
        Ok(tree)
    }
}

macro_rules! as_in_base {
    ($($flag:ident,)+) => {
        $(fn $flag(&self) -> bool {
            BASE_DIALECT.$flag()
        })+
    };
}

impl Dialect for QuorateDialect {
    as_in_base! {
        supports_cte_materialization,
        supports_filter_during_aggregation,
        supports_group_by_expr,
        supports_drop_group,
        supports_alter_user_as_alter_role,
        supports_create_group,
        supports_create_role_if_not_exists,
        allow_extract_custom,
        allow_extract_single_quotes,
        supports_create_index_with_clause,
        supports_sql_option_without_value,
        supports_explain_with_utility_options,
        supports_listen_notify,
        supports_exclude_constraint,
        supports_factorial_operator,
        supports_bitwise_shift_operators,
        supports_tilde_like_match_operator,
        supports_comparison_in_between_low_bound,
        supports_comment_on,
        supports_load_extension,
        supports_named_fn_args_with_colon_operator,
        supports_named_fn_args_with_expr_name,
        supports_named_fn_args_with_assignment_operator,
        supports_empty_projections,
        supports_copy_from_stdin_data,
        supports_array_typedef_with_brackets,
        supports_geometric_types,
        supports_order_by_using_operator,
        supports_set_names,
        supports_alter_column_type_using,
        supports_left_associative_joins_without_parens,
        supports_notnull_operator,
        supports_interval_options,
        supports_insert_table_alias,
        supports_create_table_like_parenthesized,
        supports_select_wildcard_with_alias,
        supports_comma_separated_trim,
        supports_xml_expressions,
        supports_aliased_function_args,
        supports_add_column_if_not_exists,
        supports_attach_partition_of,
        supports_detach_partition_of,
        supports_table_inheritance_markers,
        supports_column_generic_options,
    }

    fn dialect(&self) -> TypeId {
        BASE_DIALECT.dialect()
    }

    fn is_identifier_start(&self, c: char) -> bool {
        BASE_DIALECT.is_identifier_start(c)
    }

    fn is_identifier_part(&self, c: char) -> bool {
        BASE_DIALECT.is_identifier_part(c)
    }

    fn is_reserved_for_identifier(&self, word: K) -> bool {
        BASE_DIALECT.is_reserved_for_identifier(word)
    }

    fn is_table_alias(&self, word: &K, parser: &mut Parser) -> bool {
        // Other databases begin joins with these.
        matches!(word, K::ANTI | K::SEMI | K::ASOF | K::GLOBAL) || BASE_DIALECT.is_table_alias(word, parser)
    }

    /// The parser stands behind `word`. Earlier releases took any of these words for a label, and it stays one where the rest of
    /// its clause does not follow.
    fn is_column_alias(&self, word: &K, parser: &mut Parser) -> bool {
        let begins_clause = match word {
            K::ON => keyword_of(peek_token(parser, 0)) == K::CONFLICT,
            K::FOR => matches!(keyword_of(peek_token(parser, 0)), K::UPDATE | K::SHARE | K::READ),
            K::WINDOW => keyword_of(peek_token(parser, 1)) == K::AS,
            _ => false,
        };
        !begins_clause && BASE_DIALECT.is_column_alias(word, parser)
    }

    fn is_interval_qualifier(&self, word: K) -> bool {
        BASE_DIALECT.is_interval_qualifier(word)
    }

    fn is_custom_type_typed_string(&self, first: K, qualified: bool) -> bool {
        BASE_DIALECT.is_custom_type_typed_string(first, qualified)
    }

    fn supports_string_literal_column_alias(&self, explicit: bool) -> bool {
        BASE_DIALECT.supports_string_literal_column_alias(explicit)
    }

    fn supports_string_literal_table_alias(&self, explicit: bool) -> bool {
        BASE_DIALECT.supports_string_literal_table_alias(explicit)
    }

    fn prec_value(&self, precedence: Precedence) -> u8 {
        BASE_DIALECT.prec_value(precedence)
    }

    fn get_next_precedence(&self, parser: &Parser) -> Option<ParseResult<u8>> {
        quorate_types::meter::spend_or_unwind(8);
        // `PREFIX_OPERATOR_QUOTE(schema.=) ANY` is stored as `= ANY`, so both must have the same precedence.
        let named = quantified_symbol_offset(parser);
        let next = peek_token(parser, named.unwrap_or(0));
        let precedence = match keyword_of(next) {
            K::SIMILAR if keyword_of(peek_token(parser, 1)) != K::TO => self.prec_unknown(),
            // Operators of other databases, and labels here.
            K::XOR | K::REGEXP | K::RLIKE => self.prec_unknown(),
            _ if is_word(next, "isnull") => self.prec_value(Precedence::Is),
            // Above LIKE and comparisons, as in PostgreSQL; below `||`, so that `a ~ '^' || b` needs no parentheses.
            _ if is_pattern_operator(next) => self.prec_value(Precedence::Like) + 1,
            _ if named.is_some() && is_comparison(next) => self.prec_value(Precedence::Eq),
            _ if named.is_some() => self.prec_value(Precedence::PgOther),
            _ => return BASE_DIALECT.get_next_precedence(parser),
        };
        Some(Ok(precedence))
    }

    fn parse_prefix(&self, parser: &mut Parser) -> Option<ParseResult<Expr>> {
        if let Some(precedence) = self.outermost.take() {
            return Some(self.parse_recording_extent(parser, precedence));
        }
        let (last, next) = (&parser.get_current_token().token, peek_token(parser, 0));
        let rule: fn(&mut Parser<'_>) -> ParseResult<Expr> = match (next, keyword_of(next)) {
            // sqlparser would first try to read the constant as the name of a type, which is slow.
            (Token::Number(..) | Token::SingleQuotedString(_) | Token::Placeholder(_), _) => parse_constant,
            // The parentheses belong to ANY or ALL.
            _ if *last == Token::LParen && begins_misread_subquery(self, parser, 0) => parse_bare_subquery,
            (Token::LParen, _) if begins_misread_subquery(self, parser, 1) => parse_subquery,
            (Token::Tilde | Token::AtSign | Token::PGSquareRoot | Token::PGCubeRoot, _) => parse_loose_prefix_operator,
            (_, K::OPERATOR) if operator_symbol_offset(parser).is_some() => parse_custom_prefix_operator,
            (_, K::SYMMETRIC | K::ASYMMETRIC) if keyword_of(last) == K::BETWEEN => parse_between_lower_bound,
            (_, K::CURRENT) if keyword_of(last) == K::WHERE && keyword_of(peek_token(parser, 1)) == K::OF => {
                parse_current_of
            }
            (_, K::VARIADIC) if is_variadic_argument(parser) => parse_variadic,
            (_, K::SUBSTRING) if *peek_token(parser, 1) == Token::LParen => parse_substring,
            (_, K::INTERVAL) if has_precision(parser) => parse_interval_with_precision,
            (_, K::INTERVAL) if !begins_interval(peek_token(parser, 1)) => parse_keyword_as_column,
            (_, K::EXISTS | K::STRUCT | K::TRIM) if *peek_token(parser, 1) != Token::LParen => parse_keyword_as_column,
            _ if is_other_operator(next) && *next != Token::DoubleExclamationMark => parse_custom_prefix_operator,
            (Token::Word(_), _) if begins_call_with_nested_parens(parser) => {
                self.calls.borrow_mut().insert(parser.peek_token_ref().span);
                return None;
            }
            _ => return None,
        };
        Some(rule(parser))
    }

    fn parse_statement(&self, parser: &mut Parser) -> Option<ParseResult<sqlparser::ast::Statement>> {
        match keyword_of(peek_token(parser, 0)) {
            K::MERGE => Some(merge::parse_merge(parser)),
            K::WITH if merge::is_with_merge(parser) => Some(merge::parse_with_merge(parser)),
            _ => None,
        }
    }

    fn parse_infix(&self, parser: &mut Parser, left: &Expr, precedence: u8) -> Option<ParseResult<Expr>> {
        if is_word(peek_token(parser, 0), "isnull") {
            parser.advance_token();
            return Some(Ok(Expr::IsNull(Box::new(left.clone()))));
        }
        if let Some(symbol) = quantified_symbol_offset(parser) {
            let name = parse_operator_name(parser, symbol);
            return Some(parse_quantified_operator(parser, left, name));
        }
        if is_quantifier(peek_token(parser, 1))
            && is_unsupported_before_any(peek_token(parser, 0))
            && *peek_token(parser, 2) == Token::LParen
        {
            let name = vec![parser.next_token().to_string()];
            return Some(parse_quantified_operator(parser, left, name));
        }
        let at = usize::from(keyword_of(peek_token(parser, 0)) == K::NOT);
        let is_like = matches!(keyword_of(peek_token(parser, at)), K::LIKE | K::ILIKE);
        match keyword_of(peek_token(parser, at + 1)) {
            K::SOME if is_like => Some(parse_like_some(parser, left, precedence)),
            K::ALL if is_like && matches!(keyword_of(peek_token(parser, at + 3)), K::SELECT | K::WITH) => {
                Some(parse_like_all(parser, left))
            }
            _ => None,
        }
    }
}

fn peek_token<'p>(parser: &'p Parser<'_>, ahead: usize) -> &'p Token {
    &parser.peek_nth_token_ref(ahead).token
}

/// The token's keyword, if it is one.
pub(crate) fn keyword_of(token: &Token) -> K {
    match token {
        Token::Word(word) => word.keyword,
        _ => K::NoKeyword,
    }
}

fn is_pattern_operator(token: &Token) -> bool {
    matches!(
        token,
        Token::Tilde
            | Token::TildeAsterisk
            | Token::ExclamationMarkTilde
            | Token::ExclamationMarkTildeAsterisk
            | Token::DoubleTilde
            | Token::DoubleTildeAsterisk
            | Token::ExclamationMarkDoubleTilde
            | Token::ExclamationMarkDoubleTildeAsterisk
    )
}

fn is_comparison(token: &Token) -> bool {
    matches!(token, Token::Eq | Token::DoubleEq | Token::Neq | Token::Lt | Token::LtEq | Token::Gt | Token::GtEq)
}

fn is_arithmetic(token: &Token) -> bool {
    matches!(token, Token::Plus | Token::Minus | Token::Mul | Token::Div | Token::Mod | Token::Caret)
}

/// Whether a token is an operator that PostgreSQL's grammar does not name.
pub(super) fn is_other_operator(token: &Token) -> bool {
    // The first test spares most tokens the making of their text.
    !matches!(token, Token::Word(_) | Token::LParen | Token::RArrow)
        && !is_comparison(token)
        && !is_arithmetic(token)
        && is_operator(&token.to_string())
}

/// sqlparser takes only bare comparisons and patterns before ANY, SOME and ALL.
fn is_unsupported_before_any(token: &Token) -> bool {
    is_arithmetic(token) || !is_pattern_operator(token) && is_other_operator(token)
}

fn is_quantifier(token: &Token) -> bool {
    matches!(keyword_of(token), K::ANY | K::SOME | K::ALL)
}

fn parse_constant(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    parser.parse_value().map(Expr::Value)
}

/// Parses a keyword as a column name; used when the keyword's own syntax does not follow.
fn parse_keyword_as_column(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    parser.parse_identifier().map(Expr::Identifier)
}

fn begins_interval(token: &Token) -> bool {
    use Token as T;
    let is_string = matches!(token, T::SingleQuotedString(_) | T::EscapedStringLiteral(_) | T::DollarQuotedString(_));
    is_string || matches!(token, T::Placeholder(_) | T::LParen | T::Number(..))
}

/// Whether a query that sqlparser would take for an expression begins `ahead` tokens from here. It recognizes only
/// SELECT and WITH.
fn begins_misread_subquery(dialect: &QuorateDialect, parser: &Parser<'_>, ahead: usize) -> bool {
    let begins_rows = |at: usize| match keyword_of(peek_token(parser, at)) {
        // `values` may be the name of a column.
        K::VALUES => *peek_token(parser, at + 1) == Token::LParen,
        word => word == K::TABLE,
    };
    if *peek_token(parser, ahead) != Token::LParen {
        return begins_rows(ahead);
    }
    let all = (parser.index()..).map(|at| parser.token_at(at)).take_while(|found| found.token != Token::EOF);
    let mut rest = all.filter(|found| is_significant(found)).map(|found| &found.token).skip(ahead).peekable();
    let mut depth = 0;
    while rest.next_if_eq(&&Token::LParen).is_some() {
        depth += 1;
    }
    if !rest.peek().is_some_and(|first| matches!(keyword_of(first), K::SELECT | K::WITH | K::VALUES | K::TABLE)) {
        return false;
    }
    while depth > 0 {
        match rest.next() {
            Some(Token::LParen) => depth += 1,
            Some(Token::RParen) => depth -= 1,
            Some(_) => {}
            None => return false,
        }
    }
    let goes_on =
        |word| matches!(word, K::UNION | K::INTERSECT | K::EXCEPT | K::ORDER | K::LIMIT | K::OFFSET | K::FETCH);
    match rest.next().map(keyword_of) {
        // In `array_agg((SELECT a) ORDER BY b)` the order is the aggregate's, which takes no LIMIT. The binder gives it back
        // to the subquery if the function is no aggregate.
        Some(K::ORDER) if ahead == 0 && dialect.is_after_call_parenthesis(parser) => has_limit_or_lock_clause(rest),
        // SUBSTRING has a FOR too.
        Some(K::FOR) => matches!(rest.next().map(keyword_of), Some(K::UPDATE | K::SHARE)),
        word => word.is_some_and(goes_on),
    }
}

/// Whether `name((` comes next, and the name may be that of an aggregate.
fn begins_call_with_nested_parens(parser: &Parser<'_>) -> bool {
    let is_syntax = |name: &Token| {
        is_quantifier(name) || matches!(keyword_of(name), K::CAST | K::OVERLAY | K::POSITION | K::ROW | K::TRIM)
    };
    *peek_token(parser, 1) == Token::LParen
        && *peek_token(parser, 2) == Token::LParen
        && (parser.get_current_token().token == Token::Period || !is_syntax(peek_token(parser, 0)))
}

/// Whether LIMIT, OFFSET, FETCH or a locking clause comes before the parenthesis that closes the current one.
fn has_limit_or_lock_clause<'t>(rest: impl Iterator<Item = &'t Token>) -> bool {
    let (mut depth, mut is_name) = (0, false);
    let mut rest = rest.peekable();
    while let Some(token) = rest.next() {
        let locks = keyword_of(token) == K::FOR
            && rest.peek().is_some_and(|next| matches!(keyword_of(next), K::UPDATE | K::SHARE | K::NO | K::KEY));
        match token {
            _ if depth == 0 && locks => return true,
            Token::LParen => depth += 1,
            Token::RParen if depth == 0 => break,
            Token::RParen => depth -= 1,
            // After a dot these words are names.
            Token::Word(_)
                if depth == 0 && !is_name && matches!(keyword_of(token), K::LIMIT | K::OFFSET | K::FETCH) =>
            {
                return true;
            }
            _ => {}
        }
        is_name = *token == Token::Period;
    }
    false
}

fn parse_subquery(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    parser.advance_token();
    let query = parse_bare_subquery(parser)?;
    parser.expect_token(&Token::RParen).map(|_| query)
}

fn parse_bare_subquery(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    parser.parse_query().map(Expr::Subquery)
}

/// Parses a prefix operator that binds less tightly than arithmetic: `~1 + 1` is `~(1 + 1)`.
fn parse_loose_prefix_operator(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    let op = match parser.next_token().token {
        Token::Tilde => UnaryOperator::BitwiseNot,
        Token::AtSign => UnaryOperator::PGAbs,
        Token::PGSquareRoot => UnaryOperator::PGSquareRoot,
        _ => UnaryOperator::PGCubeRoot,
    };
    Ok(Expr::UnaryOp { op, expr: Box::new(parser.parse_subexpr(BASE_DIALECT.prec_value(Precedence::PgOther))?) })
}

/// The quote character of a name that carries a prefix operator.
const PREFIX_OPERATOR_QUOTE: char = '`';

/// Parses a prefix operator that sqlparser's tree lacks, or one with the word OPERATOR.
fn parse_custom_prefix_operator(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    let span = parser.peek_token_ref().span;
    let name = match operator_symbol_offset(parser) {
        Some(symbol) => parse_operator_name(parser, symbol).join("\0"),
        None => parser.next_token().to_string(),
    };
    let value = Box::new(parser.parse_subexpr(BASE_DIALECT.prec_value(Precedence::PgOther))?);
    Ok(Expr::Prefixed { prefix: Ident { value: name, quote_style: Some(PREFIX_OPERATOR_QUOTE), span }, value })
}

/// The schema, if one is written, and the symbol of the operator that the prefix of an [`Expr::Prefixed`] carries.
pub fn prefix_operator_name(prefix: &Ident) -> Option<Vec<String>> {
    (prefix.quote_style == Some(PREFIX_OPERATOR_QUOTE)).then(|| prefix.value.split('\0').map(str::to_owned).collect())
}

fn parse_between_lower_bound(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    let is_symmetric = parser.peek_keyword(K::SYMMETRIC);
    let prefix = parser.parse_identifier()?;
    let bound = parser.parse_subexpr(BASE_DIALECT.prec_value(Precedence::Between))?;
    Ok(if is_symmetric { Expr::Prefixed { prefix, value: Box::new(bound) } } else { bound })
}

/// Earlier releases took `variadic` for a name, and it stays one where no operand follows.
fn is_variadic_argument(parser: &Parser<'_>) -> bool {
    matches!(parser.get_current_token().token, Token::LParen | Token::Comma)
        && !matches!(peek_token(parser, 1), Token::Comma | Token::RParen | Token::EOF)
        && keyword_of(peek_token(parser, 1)) != K::FROM
}

fn parse_variadic(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    Ok(Expr::Prefixed { prefix: parser.parse_identifier()?, value: Box::new(parser.parse_expr()?) })
}

fn parse_current_of(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    let prefix = parser.parse_identifier()?;
    parser.advance_token();
    Ok(Expr::Prefixed { prefix, value: Box::new(Expr::Identifier(parser.parse_identifier()?)) })
}

fn parse_substring(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    let operand =
        |parser: &mut Parser<'_>, follows: bool| follows.then(|| parser.parse_expr().map(Box::new)).transpose();
    parser.advance_token();
    parser.advance_token();
    let expr = Box::new(parser.parse_expr()?);
    let special = parser.consume_token(&Token::Comma);
    let is_similar = !special && parser.parse_keyword(K::SIMILAR);
    let has_start = special || is_similar || parser.parse_keyword(K::FROM);
    let mut substring_from = operand(parser, has_start)?;
    let has_length = match is_similar {
        true => parser.expect_keyword_is(K::ESCAPE).map(|()| true)?,
        false => parser.parse_keyword(K::FOR) || parser.consume_token(&Token::Comma),
    };
    let substring_for = operand(parser, has_length)?;
    if !has_start && parser.parse_keyword(K::FROM) {
        substring_from = operand(parser, true)?;
    }
    parser.expect_token(&Token::RParen)?;
    Ok(Expr::Substring { expr, substring_from, substring_for, special, shorthand: false })
}

fn has_precision(parser: &Parser<'_>) -> bool {
    matches!(
        [1, 2, 3, 4].map(|ahead| peek_token(parser, ahead)),
        [Token::LParen, Token::Number(..), Token::RParen, Token::SingleQuotedString(_)]
    )
}

fn parse_interval_with_precision(parser: &mut Parser<'_>) -> ParseResult<Expr> {
    parser.advance_token();
    let leading_precision = parser.parse_optional_precision()?;
    Ok(Expr::Interval(Interval {
        value: Box::new(parse_constant(parser)?),
        leading_field: Some(DateTimeField::Second),
        leading_precision,
        last_field: None,
        fractional_seconds_precision: None,
    }))
}

/// How many tokens ahead the symbol is, if `PREFIX_OPERATOR_QUOTE(schema.symbol)` follows.
fn operator_symbol_offset(parser: &Parser<'_>) -> Option<usize> {
    if keyword_of(peek_token(parser, 0)) != K::OPERATOR || *peek_token(parser, 1) != Token::LParen {
        return None;
    }
    let symbol = if *peek_token(parser, 3) == Token::Period { 4 } else { 2 };
    (*peek_token(parser, symbol + 1) == Token::RParen && is_operator(&peek_token(parser, symbol).to_string()))
        .then_some(symbol)
}

/// Like [`operator_symbol_offset`], if ANY, SOME or ALL follows the operator.
fn quantified_symbol_offset(parser: &Parser<'_>) -> Option<usize> {
    operator_symbol_offset(parser).filter(|symbol| is_quantifier(peek_token(parser, symbol + 2)))
}

/// Consumes `PREFIX_OPERATOR_QUOTE(schema.symbol)`, and returns the parts of the name.
fn parse_operator_name(parser: &mut Parser<'_>, symbol: usize) -> Vec<String> {
    let name = (2..=symbol).step_by(2).map(|at| peek_token(parser, at).to_string()).collect();
    (0..symbol + 2).for_each(|_| parser.advance_token());
    name
}

/// Parses the ANY, SOME or ALL after the operator `name`.
fn parse_quantified_operator(parser: &mut Parser<'_>, left: &Expr, name: Vec<String>) -> ParseResult<Expr> {
    let word = keyword_of(&parser.next_token().token);
    parser.expect_token(&Token::LParen)?;
    let is_query = matches!(keyword_of(peek_token(parser, 0)), K::SELECT | K::WITH);
    let right = Box::new(if is_query { parse_bare_subquery(parser) } else { parser.parse_expr() }?);
    parser.expect_token(&Token::RParen)?;
    let (left, compare_op) = (Box::new(left.clone()), BinaryOperator::PGCustomBinaryOperator(name));
    Ok(match word {
        K::ALL => Expr::AllOp { left, compare_op, right },
        _ => Expr::AnyOp { left, compare_op, right, is_some: word == K::SOME },
    })
}

fn parse_like_all(parser: &mut Parser<'_>, left: &Expr) -> ParseResult<Expr> {
    let not = if parser.parse_keyword(K::NOT) { "!" } else { "" };
    let star = if keyword_of(&parser.next_token().token) == K::ILIKE { "*" } else { "" };
    parse_quantified_operator(parser, left, vec![format!("{not}~~{star}")])
}

fn parse_like_some(parser: &mut Parser<'_>, left: &Expr, precedence: u8) -> ParseResult<Expr> {
    let negated = parser.parse_keyword(K::NOT);
    let ignores_case = keyword_of(&parser.next_token().token) == K::ILIKE;
    parser.advance_token();
    let (expr, pattern) = (Box::new(left.clone()), Box::new(parser.parse_subexpr(precedence)?));
    Ok(match ignores_case {
        true => Expr::ILike { negated, any: true, expr, pattern, escape_char: None },
        false => Expr::Like { negated, any: true, expr, pattern, escape_char: None },
    })
}
