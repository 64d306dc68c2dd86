//! Dictionaries: the normal form of a word in a language, and the stop words that have none.
//!
//! `stop_words.txt` holds the lists of the Snowball project (BSD licence) as PostgreSQL 15 ships them.

use super::parser::{self, TOKEN_KIND_NAMES, TokenKind};
use super::split_off_config;
use crate::Call;
use quorate_types::budget::ListBuilder;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::search::{MAX_WORD_BYTES, TsConfiguration};
use quorate_types::{Text, Type, Value};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Longer words are no words of a language, and are not stemmed.
const MAX_STEMMED_WORD_BYTES: usize = 1_000;

/// The algorithm of a language, in the version that PostgreSQL 15 has.
enum Stemmer {
    Current(frostem::Stemmer),
    Earlier(rust_stemmers::Stemmer),
}

impl Stemmer {
    fn of(language: &str) -> Option<Stemmer> {
        use rust_stemmers::Algorithm;
        let earlier = match language {
            "english" => Algorithm::English,
            "finnish" => Algorithm::Finnish,
            "german" => Algorithm::German,
            "romanian" => Algorithm::Romanian,
            "swedish" => Algorithm::Swedish,
            "turkish" => Algorithm::Turkish,
            "dutch" => return Stemmer::of("dutch_porter"),
            other => return frostem::Stemmer::try_from_name(other).ok().map(Stemmer::Current),
        };
        Some(Stemmer::Earlier(rust_stemmers::Stemmer::create(earlier)))
    }

    fn stem<'w>(&self, word: &'w str) -> Cow<'w, str> {
        match self {
            Stemmer::Current(stemmer) => stemmer.stem(word),
            Stemmer::Earlier(stemmer) => stemmer.stem(word),
        }
    }
}

struct Dictionary {
    stemmer: Option<Stemmer>,
    stop_words: BTreeSet<&'static str>,
    longest_stop_word: usize,
}

static DICTIONARIES: LazyLock<Vec<Dictionary>> = LazyLock::new(|| {
    let dictionary = |config: TsConfiguration| {
        let mut lists = include_str!("stop_words.txt").split('[').filter_map(|list| list.split_once(']'));
        let list = lists.find(|(language, _)| *language == config.name()).map_or("", |(_, list)| list);
        let stop_words: BTreeSet<&str> = list.split_ascii_whitespace().collect();
        let longest_stop_word = stop_words.iter().map(|word| word.len()).max().unwrap_or(0);
        Dictionary { stemmer: Stemmer::of(config.name()), stop_words, longest_stop_word }
    };
    TsConfiguration::all().map(dictionary).collect()
});

/// The configuration that an OID or a name means.
pub fn configuration(value: &Value) -> Result<TsConfiguration> {
    let found = match value {
        Value::Oid(oid) => TsConfiguration::from_oid(*oid).ok_or_else(|| oid.to_string()),
        name => TsConfiguration::named(name.as_str().unwrap_or_default())
            .ok_or_else(|| format!("\"{}\"", name.as_str().unwrap_or_default())),
    };
    found.map_err(|name| {
        Error::new(SqlState::UNDEFINED_OBJECT, format!("text search configuration {name} does not exist"))
    })
}

/// The dictionary for a kind of token; `None` if such tokens are not searched for.
fn dictionary_of(config: TsConfiguration, kind: TokenKind) -> Option<TsConfiguration> {
    match kind {
        TokenKind::Blank | TokenKind::Tag | TokenKind::Protocol | TokenKind::Entity => None,
        TokenKind::AsciiWord | TokenKind::AsciiPart | TokenKind::AsciiHyphenated
            if matches!(config.name(), "russian" | "hindi") =>
        {
            Some(TsConfiguration::ENGLISH)
        }
        TokenKind::AsciiWord | TokenKind::AsciiPart | TokenKind::AsciiHyphenated => Some(config),
        TokenKind::Word | TokenKind::Part | TokenKind::Hyphenated => Some(config),
        _ => Some(TsConfiguration::SIMPLE),
    }
}

/// The numbers of the kinds of tokens that a configuration searches for, each with the OID of its dictionary.
pub fn dictionaries(config: TsConfiguration) -> impl Iterator<Item = (i32, u32)> {
    TokenKind::all()
        .into_iter()
        .filter_map(move |kind| Some((kind as i32, dictionary_of(config, kind)?.dictionary_oid())))
}

/// The normal form of a word; `None` for a stop word.
fn normal_form(dictionary: TsConfiguration, word: &str) -> Option<Text> {
    let lower: Cow<'_, str> = match word.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase()) {
        true => word.into(),
        false => word.chars().filter_map(|next| next.to_lowercase().next()).collect(),
    };
    let Dictionary { stemmer, stop_words, longest_stop_word } = DICTIONARIES.get(dictionary.0)?;
    if lower.is_empty() || lower.len() <= *longest_stop_word && stop_words.contains(&*lower) {
        return None;
    }
    let stem = stemmer.as_ref().filter(|_| lower.len() <= MAX_STEMMED_WORD_BYTES).map(|stemmer| stemmer.stem(&lower));
    let form = stem.as_deref().filter(|stem| !stem.is_empty()).unwrap_or(&lower);
    Some(Text::new(&form[..form.floor_char_boundary(MAX_WORD_BYTES)]))
}

/// A token of a document.
pub struct DocumentToken<'t> {
    pub kind: TokenKind,
    pub text: &'t str,
    /// The number of words so far, stop words included.
    pub place: usize,
    /// Its normal form, if it is searched for.
    pub word: Option<Text>,
}

/// Visits the tokens of a text with their normal forms. Tokens that are too long for a vector are left out.
pub fn analyze<'t>(
    config: TsConfiguration,
    text: &'t str,
    visit: &mut dyn FnMut(DocumentToken<'t>) -> Result<()>,
) -> Result<()> {
    let mut place = 0;
    parser::parse(text, &mut |kind, text| {
        let dictionary = dictionary_of(config, kind).filter(|_| text.len() <= MAX_WORD_BYTES);
        place += usize::from(dictionary.is_some());
        visit(DocumentToken {
            kind,
            text,
            place,
            word: dictionary.and_then(|dictionary| normal_form(dictionary, text)),
        })
    })
}

fn array(values: impl IntoIterator<Item = Value>, element: Type) -> Result<Value> {
    Ok(ListBuilder::collect(values.into_iter().map(Ok))?.finish(element))
}

pub(super) fn lexize(call: &Call<'_>) -> Result<Value> {
    array(normal_form(configuration(call.arg(0))?, call.text(1)).map(Value::Text), Type::Text)
}

fn check_default_parser(parser: &Value) -> Result<()> {
    let name =
        if let Value::Oid(oid) = parser { oid.to_string() } else { parser.as_str().unwrap_or_default().to_owned() };
    if matches!(name.as_str(), "default" | "pg_catalog.default" | "3722") {
        return Ok(());
    }
    Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("text search parser \"{name}\" does not exist")))
}

pub(super) fn ts_parse(call: &Call<'_>) -> Result<Value> {
    check_default_parser(call.arg(0))?;
    let mut rows = ListBuilder::default();
    parser::parse(call.text(1), &mut |kind, text| {
        rows.push(Value::Record([Value::Int4(kind as i32), text.into()].into()))
    })?;
    Ok(rows.finish(Type::Record))
}

pub(super) fn ts_token_type(call: &Call<'_>) -> Result<Value> {
    check_default_parser(call.arg(0))?;
    let row = |((alias, about), id): ((&str, &str), i32)| Value::Record([id.into(), alias.into(), about.into()].into());
    array(TOKEN_KIND_NAMES.into_iter().zip(1..).map(row), Type::Record)
}

pub(super) fn ts_debug(call: &Call<'_>) -> Result<Value> {
    let ((config, call), mut rows) = (split_off_config(call)?, ListBuilder::default());
    analyze(config, call.text(0), &mut |DocumentToken { kind, text, word, .. }| {
        let (alias, about) = TOKEN_KIND_NAMES[kind as usize - 1];
        let dictionary = dictionary_of(config, kind).map(|dictionary| Value::Oid(dictionary.dictionary_oid()));
        let words = if dictionary.is_some() { array(word.map(Value::Text), Type::Text)? } else { Value::Null };
        let all = array(dictionary.clone(), Type::Oid)?;
        rows.push(Value::Record([alias.into(), about.into(), text.into(), all, dictionary.into(), words].into()))
    })?;
    Ok(rows.finish(Type::Record))
}
