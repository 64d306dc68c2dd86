//! The entry of the parser. It splits a text into statements, and passes each to a parser in `statement/` or to
//! sqlparser. `script.rs` does so piece by piece.

pub(crate) mod script;

use crate::adapter::rows::parse_bulk;
use crate::adapter::{self, rewrite_unsupported_forms};
use crate::error;
use crate::grammar::{self, ValidPostgresStatement};
use crate::lex::depth::NestingDepth;
use crate::lex::position::SourceText;
use crate::lex::token_cursor::{TokenCursor, is_word};
use crate::lex::tokens::{tokenize, tokenize_at};
use crate::statement::copy::parse_copy;
use crate::statement::ddl::{definition, drop_unsupported, routine};
use crate::statement::transaction::parse_transaction_control;
use crate::statement::{DiscardTarget, Statement, StatementKind, access, as_of, cursor as cursor_statement, settings};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::meter;
use quorate_types::stack::StackAllowance;
use sqlparser::ast;
use sqlparser::ast::helpers::stmt_create_table::CreateTableBuilder;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// Longest text of one request.
const MAX_QUERY_TEXT_BYTES: usize = 64 << 20;
/// Enough tokens to tell the kind of a statement.
const KIND_LOOKAHEAD_TOKENS: usize = 8;

/// The statements of a text; empty ones are left out. Positions of errors are byte offsets of the text.
pub fn parse(sql: &str) -> Result<Vec<Statement>> {
    if sql.len() > MAX_QUERY_TEXT_BYTES {
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "statement text exceeds 64 MiB"));
    }
    parse_chunk(sql, 0..sql.len())
}

/// Parses whole statements at some bytes of a text, and charges them to the session.
fn parse_chunk(sql: &str, piece: std::ops::Range<usize>) -> Result<Vec<Statement>> {
    let (places, base, text) = (SourceText::new(sql), piece.start, &sql[piece]);
    meter::run(|| {
        let mut statements = match parse_bulk(places, text, base) {
            Some(insert) => vec![insert],
            None => {
                crate::lex::memory_charge::charge_parse_memory(text);
                parse_tokens(places, &|| tokenize_at(text, base))?
            }
        };
        let footprint = meter::take_footprint()?;
        statements.iter_mut().for_each(|statement| statement.footprint = footprint.clone());
        Ok(statements)
    })
}

/// Parses a text without the fast path for bulk rows.
pub(crate) fn parse_without_bulk_path(sql: &str) -> Result<Vec<Statement>> {
    parse_tokens(SourceText::new(sql), &|| tokenize(sql))
}

/// Parses the statements in the tokens that `as_written` returns. It is called again if a statement needs a second
/// attempt.
pub(crate) fn parse_tokens(
    places: SourceText<'_>,
    as_written: &dyn Fn() -> Result<Vec<TokenWithSpan>>,
) -> Result<Vec<Statement>> {
    let mut tokens = as_written()?;
    rewrite_unsupported_forms(&mut tokens);
    let (mut statements, mut written) = (Vec::new(), None);

    for (number, part) in routine::split_statements(&tokens)
        .into_iter()
        .enumerate()
        .filter(|(_, part)| part.iter().any(error::is_significant))
    {
        statements.push(match parse_statement(places, part) {
            Err(error) if error::is_unexpected_token_error(&error) => {
                let written = match &mut written {
                    Some(written) => written,
                    None => written.insert(
                        routine::split_statements(&as_written()?).into_iter().map(<[_]>::to_vec).collect::<Vec<_>>(),
                    ),
                };
                reparse_after_syntax_error(places, &written[number], error)?
            }
            read => read?,
        });
    }
    Ok(statements)
}

/// Second attempt after a syntax error: checks the original tokens against PostgreSQL's grammar, and parses them as it
/// classified them.
fn reparse_after_syntax_error(places: SourceText<'_>, tokens: &[TokenWithSpan], error: Error) -> Result<Statement> {
    // The grammar does not know AS OF SYSTEM TIME, which may stand between any two clauses.
    let taken = as_of::take(places, tokens)?;
    let rest = taken.as_ref().map_or(tokens, |(_, rest)| rest.as_slice());
    match grammar::recognize(rest)?.ok_or(error)? {
        ValidPostgresStatement::Absent(kind) => Err(
            unsupported_object_kind_error(&kind).or_span_of(&TokenCursor::new(places, tokens, NestingDepth::default()))
        ),
        ValidPostgresStatement::Newer(refusal, span) => Err(match places.span(span) {
            Some((start, end)) => refusal.with_span(start, end),
            None => refusal,
        }),
        ValidPostgresStatement::Tokens { tokens: mut plain, has_tail } => {
            rewrite_unsupported_forms(&mut plain);
            let mut statement = parse_statement(places, &plain).map_err(|error| {
                let is_valid = !has_tail && error::is_unexpected_token_error(&error);
                if is_valid { error::unsupported_syntax_error(&error) } else { error }
            })?;
            statement.as_of = taken.map(|(as_of, _)| as_of);
            (statement.start, statement.end) = statement_bytes(places, tokens);
            Ok(statement)
        }
    }
}

/// The first byte of a statement, and the byte after its last.
fn statement_bytes(places: SourceText<'_>, tokens: &[TokenWithSpan]) -> (usize, usize) {
    let significant = || tokens.iter().filter(|token| error::is_significant(token));
    let first = significant().next().and_then(|token| places.span(token.span));
    let last = significant().rev().find_map(|token| places.span(token.span));
    (first.map_or(0, |(start, _)| start), last.map_or(0, |(_, end)| end))
}

fn unsupported_object_kind_error(kind: &str) -> Error {
    let hint = "The manual's page on SQL lists the statements that Quorate has.";
    Error::unsupported(format!("{kind} is not supported"), hint)
}

/// Parses an expression on its own, exactly as inside a statement.
pub fn parse_expr(text: &str) -> Result<ast::Expr> {
    parse_with_sqlparser_rule(SourceText::new(text), (text, 0), |parser| parser.parse_expr())
}

/// Parses the part of a statement that begins at the byte `base` with one rule of sqlparser's grammar. Like a statement, it
/// is respelled, and parsed again after a syntax error if PostgreSQL accepts it in a select list.
pub(crate) fn parse_with_sqlparser_rule<T>(
    places: SourceText<'_>,
    (part, base): (&str, usize),
    rule: impl Fn(&mut Parser<'_>) -> Result<T, ParserError>,
) -> Result<T> {
    let read = |mut tokens: Vec<TokenWithSpan>| {
        rewrite_unsupported_forms(&mut tokens);
        parse_tokens_with_rule(places, &tokens, |cursor| cursor.parse(&rule))
    };
    read(tokenize_at(part, base)?).or_else(|error| read(tokens_for_second_attempt("SELECT", (part, base), error)?))
}

/// Parses the text of a type with one of our own rules, and again after a syntax error if PostgreSQL accepts it in a
/// cast.
pub(crate) fn parse_type_text<T>(text: &str, rule: fn(&mut TokenCursor<'_>) -> Result<T>) -> Result<T> {
    parse_text_with_rule(text, rule).or_else(|error| {
        let tokens = tokens_for_second_attempt("SELECT NULL::", (text, 0), error)?;
        parse_tokens_with_rule(SourceText::new(text), &tokens, rule)
    })
}

/// The tokens of a part of a statement as the grammar rewrites them behind `head`; the first attempt's `error` if they
/// are not valid there.
fn tokens_for_second_attempt(head: &str, (part, base): (&str, usize), error: Error) -> Result<Vec<TokenWithSpan>> {
    if !error::is_unexpected_token_error(&error) {
        return Err(error);
    }
    let head = tokenize(head)?;
    let skipped = head.iter().filter(|token| error::is_significant(token)).count();
    match grammar::recognize(&[head, tokenize_at(part, base)?].concat())? {
        Some(ValidPostgresStatement::Tokens { tokens, has_tail: _ }) => Ok(tokens.into_iter().skip(skipped).collect()),
        Some(ValidPostgresStatement::Newer(refusal, _)) => Err(refusal),
        _ => Err(error),
    }
}

/// Parses a whole text with one of our own rules.
pub(crate) fn parse_text_with_rule<T>(text: &str, rule: impl FnOnce(&mut TokenCursor<'_>) -> Result<T>) -> Result<T> {
    parse_tokens_with_rule(SourceText::new(text), &tokenize(text)?, rule)
}

fn parse_tokens_with_rule<T>(
    places: SourceText<'_>,
    tokens: &[TokenWithSpan],
    rule: impl FnOnce(&mut TokenCursor<'_>) -> Result<T>,
) -> Result<T> {
    let depth = NestingDepth::of(tokens)?;
    depth.stack_allowance().provide(|| {
        let mut cursor = TokenCursor::new(places, tokens, depth);
        let part = rule(&mut cursor)?;
        cursor.expect_end().map(|()| part)
    })
}

/// The stack that the tree of an expression may need; none if the text does not tokenize or is too deep.
pub fn stack_allowance_for(text: &str) -> StackAllowance {
    let tokens = tokenize(text).unwrap_or_default();
    NestingDepth::of(&tokens).map_or(StackAllowance::default(), NestingDepth::stack_allowance)
}

/// The error for a statement that has parameters but no values. It points at the first parameter in `[start, end)`.
pub fn unbound_parameter_error(sql: &str, (start, end): (usize, usize)) -> Error {
    let error = |name: &str| Error::new(SqlState::UNDEFINED_PARAMETER, format!("there is no parameter {name}"));
    let places = SourceText::new(sql.get(start..end).unwrap_or_default());
    let tokens = tokenize(places.text(0, end - start)).unwrap_or_default();
    let first = tokens.iter().find_map(|token| match &token.token {
        Token::Placeholder(name) => Some((name, places.span(token.span)?)),
        _ => None,
    });
    match first {
        Some((name, (from, until))) => error(name).with_span(start + from, start + until),
        None => error("$1"),
    }
}

fn parse_statement(places: SourceText<'_>, tokens: &[TokenWithSpan]) -> Result<Statement> {
    meter::spend(tokens.len())?;
    let depth = NestingDepth::of(tokens)?;
    depth.stack_allowance().provide(|| parse_statement_with_depth(places, tokens, depth))
}

fn parse_statement_with_depth(
    places: SourceText<'_>,
    tokens: &[TokenWithSpan],
    depth: NestingDepth,
) -> Result<Statement> {
    let (start, end) = statement_bytes(places, tokens);
    let taken = as_of::take(places, tokens)?;
    let (as_of, tokens) = taken.as_ref().map_or((None, tokens), |(as_of, rest)| (Some(*as_of), rest.as_slice()));
    let (tokens, delete_sets, key_options) = adapter::rewrite(places, tokens, depth)?;
    let mut cursor = TokenCursor::new(places, &tokens, depth);
    let kind = read(&mut cursor)?;
    cursor.expect_end()?;
    Ok(Statement {
        kind,
        start,
        end,
        as_of,
        delete_sets,
        key_options,
        rows: None,
        room: depth.stack_allowance(),
        footprint: Default::default(),
    })
}

/// The rest of the cursor as a statement of its own (EXPLAIN, PREPARE).
pub(crate) fn parse_inner_statement(cursor: &mut TokenCursor<'_>) -> Result<Box<Statement>> {
    let span = |token: &TokenWithSpan| cursor.places.span(token.span).unwrap_or((0, 0));
    let Some(first) = cursor.peek() else { return Err(cursor.unexpected_token_error()) };
    let last = cursor.rest().iter().rfind(|token| error::is_significant(token)).unwrap_or(first);
    let (start, end) = (span(first).0, span(last).1);
    let kind = read(cursor)?;
    let room = cursor.stack_allowance();
    Ok(Box::new(Statement {
        kind,
        start,
        end,
        as_of: None,
        delete_sets: Vec::new(),
        key_options: Vec::new(),
        rows: None,
        room,
        footprint: Default::default(),
    }))
}

fn read(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let word = match cursor.peek().map(|token| &token.token) {
        Some(Token::Word(word)) if word.quote_style.is_none() => word.value.to_lowercase(),
        Some(Token::LParen) => return parse_with_sqlparser(cursor),
        Some(_) => return parse_with_sqlparser(cursor),
        None => return Err(cursor.unexpected_token_error()),
    };
    match word.as_str() {
        _ if crate::statement::maintenance::is_maintenance_statement(cursor) => {
            crate::statement::maintenance::parse_maintenance_statement(cursor)
        }
        "begin" | "start" | "commit" | "end" | "rollback" | "abort" | "savepoint" | "release" => {
            cursor.take();
            parse_transaction_control(cursor, &word)
        }
        "set" => parse_after_keyword(cursor, settings::set),
        "reset" => parse_after_keyword(cursor, settings::reset),
        "show" => parse_after_keyword(cursor, settings::parse_show),
        "copy" => parse_after_keyword(cursor, parse_copy),
        "explain" => parse_after_keyword(cursor, crate::statement::explain::parse_explain),
        "prepare" => parse_after_keyword(cursor, parse_prepare),
        "execute" => parse_after_keyword(cursor, execute),
        "deallocate" => parse_after_keyword(cursor, parse_deallocate),
        "discard" => parse_after_keyword(cursor, parse_discard),
        "lock" => parse_after_keyword(cursor, lock_table),
        "vacuum" => parse_after_keyword(cursor, |cursor| crate::statement::vacuum::parse_vacuum(cursor, false)),
        "analyze" | "analyse" => {
            parse_after_keyword(cursor, |cursor| crate::statement::vacuum::parse_vacuum(cursor, true))
        }
        "table" => {
            // A query, though sqlparser knows it only inside of others.
            let query = cursor.parse(|parser| parser.parse_query())?;
            Ok(StatementKind::Sql(Box::new(ast::Statement::Query(query))))
        }
        "declare" => parse_after_keyword(cursor, cursor_statement::parse_declare),
        "fetch" => parse_after_keyword(cursor, |cursor| cursor_statement::parse_fetch(cursor, false)),
        "move" => parse_after_keyword(cursor, |cursor| cursor_statement::parse_fetch(cursor, true)),
        "close" => parse_after_keyword(cursor, cursor_statement::close),
        "listen" => parse_after_keyword(cursor, crate::statement::notify::parse_listen),
        "unlisten" => parse_after_keyword(cursor, crate::statement::notify::parse_unlisten),
        "notify" => parse_after_keyword(cursor, crate::statement::notify::parse_notify),
        "drop" if let Some(kind) = drop_unsupported::unsupported_drop_tag(cursor) => {
            drop_unsupported::parse_drop(cursor, kind)
        }
        "create" | "alter" | "drop" if crate::statement::ddl::user_type::is_type_statement(cursor) => {
            crate::statement::ddl::user_type::parse_type_statement(cursor)
        }
        "create" | "alter" | "drop" if cursor.is_word(1, "policy") => {
            crate::statement::ddl::policy::parse_policy_statement(cursor)
        }
        "create" if let Some(at) = find_as_execute(cursor) => parse_create_table_as_execute(cursor, at),
        "create" if crate::statement::ddl::partition::is_partition_create(cursor) => {
            crate::statement::ddl::partition::create(cursor)
        }
        "create" | "alter" | "drop" if cursor.is_word(1, "extension") => {
            crate::statement::ddl::extension::parse_extension_statement(cursor)
        }
        "create" | "alter" | "drop" if cursor.is_word(1, "collation") => {
            crate::statement::ddl::collation::parse_collation_statement(cursor)
        }
        "create" | "alter" | "drop" if cursor.is_word(1, "publication") => {
            crate::statement::ddl::publication::parse_publication_statement(cursor)
        }
        "create" | "alter" | "drop" if cursor.is_word(1, "subscription") => {
            crate::statement::ddl::subscription::parse_subscription_statement(cursor)
        }
        "create" | "alter" | "drop" if cursor.is_word(1, "statistics") => {
            crate::statement::ddl::statistics::parse_statistics_statement(cursor)
        }
        "cluster" => parse_after_keyword(cursor, crate::statement::ddl::tuning::parse_cluster),
        "checkpoint" => parse_after_keyword(cursor, |_| {
            Ok(StatementKind::Definition(Box::new(definition::DdlStatement::Checkpoint)))
        }),
        "reindex" => parse_after_keyword(cursor, crate::statement::ddl::reindex::parse_reindex),
        "alter" if is_split(cursor) => parse_split_at(cursor),
        "create" | "alter" | "drop" if routine::is_routine_statement(cursor) => {
            routine::parse_routine_statement(cursor)
        }
        "call" | "do" => routine::parse_routine_statement(cursor),
        "create" if access::is_role_statement(cursor) => access::create_role(cursor),
        "alter" if access::is_role_statement(cursor) => access::alter_role(cursor),
        "alter" if cursor.is_word(1, "default") => access::parse_alter_default_privileges(cursor),
        "drop" if access::is_role_statement(cursor) => access::drop_roles(cursor),
        "drop" if cursor.is_word(1, "owned") => access::drop_owned(cursor),
        "grant" | "revoke" => access::parse_grant(cursor),
        "reassign" => access::parse_reassign_owned(cursor),
        "alter" => match definition::parse_alter(cursor)? {
            Some(definition) => Ok(definition),
            None => parse_with_sqlparser(cursor),
        },
        "create" if crate::statement::ddl::view::is_create_view(cursor) => crate::statement::ddl::view::create(cursor),
        "refresh" => parse_after_keyword(cursor, crate::statement::ddl::view::parse_refresh),
        "comment" => parse_after_keyword(cursor, definition::parse_comment),
        "undo" => parse_after_keyword(cursor, crate::statement::history::parse_undo),
        "undrop" => parse_after_keyword(cursor, crate::statement::history::parse_undrop),
        "drop" if cursor.is_word(1, "database") => definition::drop_database(cursor),
        "create" if cursor.is_word(1, "unlogged") && cursor.is_word(2, "sequence") => {
            cursor.expect("create unlogged sequence")?;
            Ok(StatementKind::Sql(Box::new(cursor.parse(|parser| parser.parse_create_sequence(false))?)))
        }
        "create" if cursor.is_word(1, "database") => definition::create_database(cursor),
        "create" => crate::adapter::elements::create(cursor)?.map_or_else(|| parse_with_sqlparser(cursor), Ok),
        _ => match unsupported_statement_error(&word) {
            Some(error) => Err(error.or_span_of(cursor)),
            None => parse_with_sqlparser(cursor),
        },
    }
}

fn parse_after_keyword(
    cursor: &mut TokenCursor<'_>,
    rule: impl FnOnce(&mut TokenCursor<'_>) -> Result<StatementKind>,
) -> Result<StatementKind> {
    cursor.take();
    rule(cursor)
}

trait OrSpanOf {
    fn or_span_of(self, cursor: &TokenCursor<'_>) -> Self;
}

impl OrSpanOf for Error {
    fn or_span_of(self, cursor: &TokenCursor<'_>) -> Error {
        match cursor.peek().and_then(|token| cursor.places.span(token.span)) {
            Some((start, end)) => self.or_span(start, end),
            None => self,
        }
    }
}

/// Statements of PostgreSQL's that this release does not have.
fn unsupported_statement_error(word: &str) -> Option<Error> {
    let hint = match word {
        "security" => "There are no security labels.",
        "load" | "import" => "Storage takes care of itself.",

        _ => return None,
    };
    let name = word.to_uppercase();
    Some(Error::unsupported(format!("{name} is not supported"), hint))
}

/// Queries, DML and DDL: the rest belongs to sqlparser.
fn parse_with_sqlparser(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    use ast::Statement as S;
    let start = cursor.subcursor(cursor.rest());
    let statement = match cursor.parse_rest(|parser| parser.parse_statement())? {
        S::Query(query) => rewrite_select_into(query),
        usual @ (S::Insert(_) | S::Update(_) | S::Delete(_) | S::Merge(_) | S::Truncate(_)) => usual,
        usual @ (S::CreateTable(_) | S::CreateIndex(_) | S::Drop { .. }) => usual,
        // sqlparser also reads some statements on the kinds of objects that Quorate lacks.
        other => {
            let head = start.rest().iter().filter(|token| error::is_significant(token)).take(KIND_LOOKAHEAD_TOKENS);
            if let Some(ValidPostgresStatement::Absent(kind)) = grammar::recognize(&head.cloned().collect::<Vec<_>>())?
            {
                return Err(unsupported_object_kind_error(&kind).or_span_of(&start));
            }
            other
        }
    };
    Ok(StatementKind::Sql(Box::new(statement)))
}

/// `SELECT ... INTO t` is CREATE TABLE t AS SELECT. INTO stands in the first SELECT of the query, or is refused later.
fn rewrite_select_into(mut query: Box<ast::Query>) -> ast::Statement {
    let mut body = &mut *query.body;
    while let ast::SetExpr::SetOperation { left, .. } = body {
        body = left;
    }
    let ast::SetExpr::Select(select) = body else { return ast::Statement::Query(query) };
    let name = match select.into.as_ref().map(|into| into.targets.as_slice()) {
        Some([ast::Expr::Identifier(name)]) => vec![name.clone()],
        Some([ast::Expr::CompoundIdentifier(names)]) => names.clone(),
        _ => return ast::Statement::Query(query),
    };
    let Some(into) = select.into.take() else { return ast::Statement::Query(query) };
    let table = CreateTableBuilder::new(ast::ObjectName::from(name)).temporary(into.temporary);
    ast::Statement::CreateTable(table.unlogged(into.unlogged).query(Some(query)).build())
}

/// Parses what follows PREPARE.
fn parse_prepare(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    if cursor.is_word(0, "transaction") && !cursor.is_word(1, "as") {
        cursor.take();
        return Ok(StatementKind::PrepareTransaction(cursor.parse_string_literal()?));
    }
    let name = cursor.name()?;
    let mut types = Vec::new();
    if cursor.eat_token(&Token::LParen) {
        types = cursor.parse(|parser| parser.parse_comma_separated(|parser| parser.parse_data_type()))?;
        cursor.expect_token(&Token::RParen)?;
    }
    cursor.expect("as")?;
    let mut statement = parse_inner_statement(cursor)?;
    // The session keeps this tree alone, so it is not charged for the other statements of the text.
    statement.footprint = meter::run(|| {
        crate::lex::memory_charge::charge_parse_memory(cursor.places.text(statement.start, statement.end));
        meter::take_footprint()
    })?;
    Ok(StatementKind::Prepare { name, types, statement })
}

/// Parses what follows EXECUTE.
fn execute(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let name = cursor.name()?;
    let has_args = cursor.peek().is_some_and(|token| token.token == Token::LParen);
    let args = if has_args { cursor.parse_expr_list()? } else { Vec::new() };
    Ok(StatementKind::Execute { name, args, into: None })
}

/// The index of the EXECUTE in `CREATE TABLE ... AS EXECUTE`.
fn find_as_execute(cursor: &TokenCursor<'_>) -> Option<usize> {
    let tokens = (1..4).any(|ahead| cursor.is_word(ahead, "table")).then(|| cursor.rest())?;
    let outer = adapter::elements::token_indexes_with_depth(tokens).filter(|(_, depth)| *depth == 0).map(|(at, _)| at);
    outer.skip_while(|at| !is_word(&tokens[*at].token, "as")).nth(1).filter(|at| is_word(&tokens[*at].token, "execute"))
}

/// Parses `CREATE TABLE ... AS EXECUTE`. The clauses of the table are read when the session has put the query in their midst.
fn parse_create_table_as_execute(cursor: &mut TokenCursor<'_>, at: usize) -> Result<StatementKind> {
    let left = cursor.remaining_token_count() - at;
    let ((), head) = cursor.parse_with_source_text(|cursor| {
        while cursor.remaining_token_count() > left && cursor.take().is_some() {}
        Ok(())
    })?;
    let mut kind = parse_after_keyword(cursor, execute)?;
    let tail = ["with data", "with no data"].into_iter().find(|words| cursor.eat(words)).unwrap_or_default();
    if let StatementKind::Execute { into, .. } = &mut kind {
        *into = Some((head.to_owned(), tail.to_owned()));
    }
    Ok(kind)
}

/// Parses what follows DEALLOCATE.
fn parse_deallocate(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.eat("prepare");
    if cursor.eat("all") {
        return Ok(StatementKind::Deallocate(None));
    }
    Ok(StatementKind::Deallocate(Some(cursor.name()?)))
}

/// Parses what follows DISCARD.
fn parse_discard(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let what = match cursor.name()?.as_str() {
        "all" => DiscardTarget::All,
        "plans" => DiscardTarget::Plans,
        "sequences" => DiscardTarget::Sequences,
        "temp" | "temporary" => DiscardTarget::Temp,
        _ => return Err(cursor.unexpected_token_error()),
    };
    Ok(StatementKind::Discard(what))
}

/// Parses what follows LOCK.
fn lock_table(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.eat("table");
    let mut tables = Vec::new();
    loop {
        cursor.eat("only");
        tables.push(cursor.object_name()?);
        cursor.eat_token(&Token::Mul);
        if !cursor.eat_token(&Token::Comma) {
            break;
        }
    }
    let mode = if cursor.eat("in") { lock_mode(cursor)? } else { super::TableLockMode::AccessExclusive };
    Ok(StatementKind::LockTables { mode, tables, no_wait: cursor.eat("nowait") })
}

fn lock_mode(cursor: &mut TokenCursor<'_>) -> Result<super::TableLockMode> {
    use super::TableLockMode as M;
    let modes = [
        ("access share mode", M::AccessShare),
        ("row share mode", M::RowShare),
        ("row exclusive mode", M::RowExclusive),
        ("share update exclusive mode", M::ShareUpdateExclusive),
        ("share mode", M::Share),
        ("share row exclusive mode", M::ShareRowExclusive),
        ("exclusive mode", M::Exclusive),
        ("access exclusive mode", M::AccessExclusive),
    ];
    modes
        .into_iter()
        .find(|(words, _)| cursor.eat(words))
        .map(|(_, mode)| mode)
        .ok_or_else(|| cursor.unexpected_token_error())
}

/// `ALTER TABLE name SPLIT AT VALUES`: three tokens, then a name of one to five tokens, then SPLIT AT; the same for INDEX and UNSPLIT.
fn is_split(cursor: &TokenCursor<'_>) -> bool {
    let is_at = |ahead: usize| {
        let mut forms = [("split", "at"), ("unsplit", "at"), ("unsplit", "all")].into_iter();
        forms.any(|(first, second)| cursor.is_word(ahead, first) && cursor.is_word(ahead + 1, second))
    };
    (cursor.is_word(1, "table") || cursor.is_word(1, "index")) && (3..=7).any(is_at)
}

fn parse_split_at(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let is_index = cursor.is_word(1, "index");
    cursor.expect(if is_index { "alter index" } else { "alter table" })?;
    let relation: ast::ObjectName = cursor.object_name()?;
    if cursor.eat("unsplit all") {
        return Ok(StatementKind::SplitAt { relation, is_index, rows: Vec::new(), unpins: true });
    }
    let unpins = cursor.eat("unsplit");
    cursor.expect(if unpins { "at values" } else { "split at values" })?;
    let mut rows = vec![cursor.parse_expr_list()?];
    while cursor.eat_token(&Token::Comma) {
        rows.push(cursor.parse_expr_list()?);
    }
    Ok(StatementKind::SplitAt { relation, is_index, rows, unpins })
}
