//! Lexemes as the tokens that sqlparser reads: strings decoded, operators named, places as spans.
//!
//! sqlparser's own tokenizer ends operators, numbers and strings elsewhere than PostgreSQL does, so it is not used.

use super::lexer::{self, Lexeme, Lexer, RareToken};
use super::position::span_of;
use super::strings;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::is_reserved_word;
use quorate_types::numeric::refuse_newer_literal;
use sqlparser::ast::DollarQuotedString;
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};

/// The tokens of a text. One blank stands for all space and comments between two of them.
pub(crate) fn tokenize(sql: &str) -> Result<Vec<TokenWithSpan>> {
    tokenize_at(sql, 0)
}

/// The tokens of a part of a text that begins at the byte `base`, with their places in the whole.
pub(crate) fn tokenize_at(sql: &str, base: usize) -> Result<Vec<TokenWithSpan>> {
    let (mut lexer, mut tokens, mut done) = (Lexer::new(sql), Vec::new(), 0);
    while let Some(mut lexeme) = lexer.next() {
        let start = base + lexeme.start;
        quorate_types::meter::spend_or_unwind(4);
        if done < lexeme.start {
            tokens.push(TokenWithSpan::new(Token::Whitespace(Whitespace::Space), span_of(base + done, start)));
        }
        let token =
            lexeme_to_token(sql, &mut lexeme, &mut lexer).map_err(|error| error.or_span(start, base + lexeme.end))?;
        tokens.push(TokenWithSpan::new(token, span_of(start, base + lexeme.end)));
        done = lexeme.end;
    }
    Ok(tokens)
}

fn lexeme_to_token(sql: &str, lexeme: &mut Lexeme, lexer: &mut Lexer<'_>) -> Result<Token> {
    let text = &sql[lexeme.start..lexeme.end];
    Ok(match lexeme.token {
        lexer::Token::Word => Token::make_word(text, None),
        lexer::Token::Quoted => Token::make_word(&unquoted_name(text), Some('"')),
        lexer::Token::Integer | lexer::Token::Decimal => Token::Number(text.to_owned(), false),
        lexer::Token::Text => Token::SingleQuotedString(text[1..text.len() - 1].replace("''", "'")),
        lexer::Token::Placeholder | lexer::Token::Other(RareToken::NamedPlaceholder) => {
            Token::Placeholder(text.to_owned())
        }
        lexer::Token::Symbol => symbol_token(text),
        lexer::Token::Other(RareToken::String) => match text.as_bytes()[0].to_ascii_lowercase() {
            b'e' => Token::EscapedStringLiteral(strings::decode_escape_string(text)?),
            b'b' => Token::SingleQuotedByteStringLiteral(strings::decode_standard_string(text)),
            b'x' => Token::HexStringLiteral(strings::decode_standard_string(text)),
            b'n' => Token::NationalStringLiteral(strings::decode_standard_string(text)),
            b'u' => Token::SingleQuotedString(strings::decode_unicode_string(
                &strings::decode_standard_string(text),
                parse_uescape(sql, lexeme, lexer)?,
            )?),
            _ => Token::SingleQuotedString(strings::decode_standard_string(text)),
        },
        lexer::Token::Other(RareToken::UnicodeName) => Token::make_word(
            &strings::decode_unicode_string(&unquoted_name(&text[2..]), parse_uescape(sql, lexeme, lexer)?)?,
            Some('"'),
        ),
        lexer::Token::Other(RareToken::Dollars) => {
            let tag = text[1..].split('$').next().unwrap_or_default();
            let value = text[tag.len() + 2..text.len() - tag.len() - 2].to_owned();
            Token::DollarQuotedString(DollarQuotedString { value, tag: (!tag.is_empty()).then(|| tag.to_owned()) })
        }
        lexer::Token::Other(RareToken::Glued) => number_with_trailing_junk(text, &sql[lexeme.end..])?,
        lexer::Token::Other(RareToken::Unterminated(what)) => {
            let mut near: String = text.chars().take(64).collect();
            // The text may be a connection string, whose password follows one of these.
            let secrets =
                ["password", "://"].map(|sign| near.to_ascii_lowercase().find(sign).map(|at| at + sign.len()));
            near.truncate(secrets.into_iter().flatten().min().unwrap_or(near.len()));
            return Err(syntax_error(format!("unterminated {what} at or near \"{near}\"")));
        }
    })
}

fn syntax_error(message: String) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, message)
}

fn unquoted_name(text: &str) -> String {
    text[1..text.len() - 1].replace("\"\"", "\"")
}

/// `3days` is an error and no number with an alias. `a=1and b=2` has only one meaning, and earlier releases ran it.
fn number_with_trailing_junk(text: &str, rest: &str) -> Result<Token> {
    let word = Lexer::new(rest).next().map_or("", |next| &rest[..next.end]);
    let is_parameter = text.starts_with('$');
    if !is_parameter {
        refuse_newer_literal(text, rest)?;
    }
    if !is_reserved_word(&word.to_ascii_lowercase()) {
        let what = if is_parameter { "parameter" } else { "numeric literal" };
        return Err(syntax_error(format!("trailing junk after {what} at or near \"{text}{word}\"")));
    }
    Ok(if is_parameter { Token::Placeholder(text.to_owned()) } else { Token::Number(text.to_owned(), false) })
}

/// The escape character of a `U&` token: a backslash, or that of a following `UESCAPE 'c'`, which becomes part of the token.
fn parse_uescape(sql: &str, lexeme: &mut Lexeme, lexer: &mut Lexer<'_>) -> Result<char> {
    let rest = &sql[lexeme.end..];
    if !Lexer::new(rest).next().is_some_and(|next| rest[next.start..next.end].eq_ignore_ascii_case("uescape")) {
        return Ok('\\');
    }
    lexer.next();
    let Some(given) = lexer.next().filter(|next| next.token == lexer::Token::Text) else {
        return Err(syntax_error("UESCAPE must be followed by a simple string literal".to_owned()));
    };
    lexeme.end = given.end;
    match sql.as_bytes()[given.start + 1..given.end - 1] {
        [escape] if escape.is_ascii_graphic() && !escape.is_ascii_hexdigit() && !b"+\"".contains(&escape) => {
            Ok(char::from(escape))
        }
        _ => Err(syntax_error("invalid Unicode escape character".to_owned())),
    }
}

fn symbol_token(text: &str) -> Token {
    match text {
        "(" => Token::LParen,
        ")" => Token::RParen,
        "[" => Token::LBracket,
        "]" => Token::RBracket,
        "{" => Token::LBrace,
        "}" => Token::RBrace,
        "," => Token::Comma,
        ";" => Token::SemiColon,
        "." => Token::Period,
        ":" => Token::Colon,
        "::" => Token::DoubleColon,
        ":=" => Token::Assignment,
        "=>" => Token::RArrow,
        "=" => Token::Eq,
        "==" => Token::DoubleEq,
        "<>" | "!=" => Token::Neq,
        "<" => Token::Lt,
        "<=" => Token::LtEq,
        ">" => Token::Gt,
        ">=" => Token::GtEq,
        "+" => Token::Plus,
        "-" => Token::Minus,
        "*" => Token::Mul,
        "/" => Token::Div,
        "%" => Token::Mod,
        "^" => Token::Caret,
        "^@" => Token::CaretAt,
        "&" => Token::Ampersand,
        "&&" => Token::Overlap,
        "|" => Token::Pipe,
        "||" => Token::StringConcat,
        "|/" => Token::PGSquareRoot,
        "||/" => Token::PGCubeRoot,
        "#" => Token::Sharp,
        "#-" => Token::HashMinus,
        "#>" => Token::HashArrow,
        "#>>" => Token::HashLongArrow,
        "->" => Token::Arrow,
        "->>" => Token::LongArrow,
        "<<" => Token::ShiftLeft,
        ">>" => Token::ShiftRight,
        "<@" => Token::ArrowAt,
        "@" => Token::AtSign,
        "@>" => Token::AtArrow,
        "@?" => Token::AtQuestion,
        "@@" => Token::AtAt,
        "?" => Token::Question,
        "?&" => Token::QuestionAnd,
        "?|" => Token::QuestionPipe,
        "!" => Token::ExclamationMark,
        "!!" => Token::DoubleExclamationMark,
        "~" => Token::Tilde,
        "~*" => Token::TildeAsterisk,
        "~~" => Token::DoubleTilde,
        "~~*" => Token::DoubleTildeAsterisk,
        "!~" => Token::ExclamationMarkTilde,
        "!~*" => Token::ExclamationMarkTildeAsterisk,
        "!~~" => Token::ExclamationMarkDoubleTilde,
        "!~~*" => Token::ExclamationMarkDoubleTildeAsterisk,
        _ if lexer::is_operator(text) => Token::CustomBinaryOperator(text.to_owned()),
        _ => Token::Char(text.chars().next().unwrap_or_default()),
    }
}
