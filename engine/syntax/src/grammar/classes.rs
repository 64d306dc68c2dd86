//! The terminals of the grammar that a token is: a keyword or a symbol, and classes such as `<name>`.

use super::rules::GRAMMAR;
use crate::error::is_significant;
use crate::lex::lexer::is_operator;
use crate::lex::token_cursor::is_word;
use quorate_types::identifier::is_reserved_word;
use quorate_types::meter;
use sqlparser::tokenizer::{Token, TokenWithSpan, Word};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Reserved words that may name a function or a type.
const TYPE_FUNC_NAME_KEYWORDS: &str = "\
    authorization binary collation concurrently cross current_schema freeze full ilike inner is isnull join left \
    like natural notnull outer overlaps right similar tablesample verbose";
/// Words that may name anything but a function or a type.
const COL_NAME_KEYWORDS: &str = "\
    between bigint bit boolean char character coalesce dec decimal exists extract float greatest grouping inout int \
    integer interval least national nchar none normalize nullif numeric out overlay position precision real row \
    setof smallint substring time timestamp treat trim values varchar xmlattributes xmlconcat xmlelement xmlexists \
    xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable";
/// Words that need AS to be the alias of a result column.
const AS_LABEL_KEYWORDS: &str = "\
    array as char character create day except fetch filter for from grant group having hour intersect into isnull \
    limit minute month notnull offset on order over overlaps precision returning second to union varying where \
    window with within without year";
/// Operators that the grammar names one by one.
const NAMED_OPERATORS: [&str; 13] = ["+", "-", "*", "/", "%", "^", "<", ">", "=", "<=", ">=", "<>", "=>"];

/// A class of tokens. The head of `postgres.ebnf` explains each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TokenClass {
    Name,
    Label,
    Bare,
    Function,
    Word,
    Key,
    String,
    Number,
    Parameter,
    Operator,
    Table,
    DefaultSpace,
    Rest,
    Tail,
}

impl TokenClass {
    /// The class that the grammar writes as `<name>`.
    pub(super) fn named(name: &str) -> Option<TokenClass> {
        Some(match name {
            "name" => TokenClass::Name,
            "label" => TokenClass::Label,
            "bare" => TokenClass::Bare,
            "function" => TokenClass::Function,
            "word" => TokenClass::Word,
            "key" => TokenClass::Key,
            "string" => TokenClass::String,
            "number" => TokenClass::Number,
            "parameter" => TokenClass::Parameter,
            "operator" => TokenClass::Operator,
            "table" => TokenClass::Table,
            "default_space" => TokenClass::DefaultSpace,
            "rest" => TokenClass::Rest,
            "tail" => TokenClass::Tail,
            _ => return None,
        })
    }

    /// The bit of the class in a set of classes.
    pub(super) const fn bit(self) -> u16 {
        1 << self as u16
    }
}

/// A token as the grammar sees it.
#[derive(Clone, Copy)]
pub(super) struct ClassifiedToken {
    /// The number of the keyword or symbol, if the grammar has it.
    pub(super) word: Option<usize>,
    /// The [bits](TokenClass::bit) of the classes that it belongs to.
    pub(super) classes: u16,
}

/// Classifies the significant tokens.
pub(super) fn classify(tokens: &[TokenWithSpan]) -> Vec<ClassifiedToken> {
    let mut significant = tokens.iter().filter(|token| is_significant(token)).map(|it| &it.token).peekable();
    let mut classified = Vec::new();
    while let Some(token) = significant.next() {
        meter::count_bytes(size_of::<ClassifiedToken>());
        let mut own = classify_token(token);
        own.classes |= TokenClass::Rest.bit() | TokenClass::Tail.bit();
        // `OPERATOR(*)` is never the call of a function.
        if is_word(token, "operator") && significant.peek() == Some(&&Token::LParen) {
            own.classes &= !TokenClass::Function.bit();
        }
        classified.push(own);
    }
    classified
}

fn classify_token(token: &Token) -> ClassifiedToken {
    let of_class = |class: TokenClass| ClassifiedToken { word: None, classes: class.bit() };
    match token {
        Token::Word(word) => classify_word(word),
        Token::Number(..) => of_class(TokenClass::Number),
        Token::Placeholder(_) => of_class(TokenClass::Parameter),
        Token::SingleQuotedString(_)
        | Token::EscapedStringLiteral(_)
        | Token::DollarQuotedString(_)
        | Token::NationalStringLiteral(_)
        | Token::SingleQuotedByteStringLiteral(_)
        | Token::HexStringLiteral(_) => of_class(TokenClass::String),
        other => {
            let symbol = other.to_string();
            let is_other_operator = is_operator(&symbol) && !NAMED_OPERATORS.contains(&symbol.as_str());
            let classes = if is_other_operator { TokenClass::Operator.bit() } else { 0 };
            ClassifiedToken { word: GRAMMAR.word_number(&symbol), classes }
        }
    }
}

fn classify_word(word: &Word) -> ClassifiedToken {
    static LISTS: LazyLock<[BTreeSet<&str>; 3]> = LazyLock::new(|| {
        [TYPE_FUNC_NAME_KEYWORDS, COL_NAME_KEYWORDS, AS_LABEL_KEYWORDS].map(|list| list.split(' ').collect())
    });
    let keyword = if word.quote_style.is_none() { word.value.to_ascii_lowercase() } else { String::new() };
    let [is_function_only, is_column_only, needs_as] = LISTS.each_ref().map(|list| list.contains(keyword.as_str()));
    let is_name = !is_reserved_word(&keyword);
    let classes = [
        (TokenClass::Key, true),
        (TokenClass::Table, keyword == "table"),
        (TokenClass::DefaultSpace, word.value == "pg_default" || keyword == "pg_default"),
        (TokenClass::Label, true),
        (TokenClass::Bare, !needs_as),
        (TokenClass::Name, is_name),
        (TokenClass::Word, is_name || is_function_only),
        (TokenClass::Function, is_name && !is_column_only || is_function_only),
    ];
    let classes = classes.into_iter().filter(|(_, belongs)| *belongs).map(|(class, _)| class.bit()).sum();
    ClassifiedToken { word: GRAMMAR.word_number(&keyword.to_ascii_uppercase()), classes }
}
