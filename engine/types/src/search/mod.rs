//! The values of full text search.
//!
//! ```text
//!   tsvector    'cat':3 'fat':2A,4      words with their positions and weights      vector.rs
//!   tsquery     'fat' <-> 'cat':*       a condition on those                        query.rs, query_text.rs
//! ```
//! Both are stored as bytes in PostgreSQL's binary format. The parser of documents, the dictionaries and the matching are in
//! `quorate_function`.

mod query;
mod query_text;
mod vector;

pub use query::{MAX_PHRASE_DISTANCE, QueryNode, QueryOp, QueryOperand, QueryTerm, StopWordPrunedQuery, TsQuery};
pub use query_text::parse_query;
pub use vector::{Lexeme, MAX_POSITIONS_PER_WORD, MAX_WORD_POSITION, TsVectorBuilder, WordPosition, lexemes};
pub(crate) use vector::{decode_binary_vector, parse_vector, write_vector};

use crate::oid::Oid;

/// Maximum bytes of a word.
pub const MAX_WORD_BYTES: usize = 2_046;

/// The OID of the dictionary that the function `unaccent` takes.
pub const UNACCENT_DICTIONARY_OID: Oid = 13_799;

/// The configurations, each with a dictionary of the same language. Values store their OIDs, so new ones are appended.
pub const CONFIGURATIONS: [&str; 29] = [
    "simple",
    "arabic",
    "armenian",
    "basque",
    "catalan",
    "danish",
    "dutch",
    "english",
    "finnish",
    "french",
    "german",
    "greek",
    "hindi",
    "hungarian",
    "indonesian",
    "irish",
    "italian",
    "lithuanian",
    "nepali",
    "norwegian",
    "portuguese",
    "romanian",
    "russian",
    "serbian",
    "spanish",
    "swedish",
    "tamil",
    "turkish",
    "yiddish",
];

/// A text search configuration, by its index in [`CONFIGURATIONS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TsConfiguration(pub usize);

impl TsConfiguration {
    pub const SIMPLE: TsConfiguration = TsConfiguration(0);
    pub const ENGLISH: TsConfiguration = TsConfiguration(7);

    /// All configurations.
    pub fn all() -> impl Iterator<Item = TsConfiguration> {
        (0..CONFIGURATIONS.len()).map(TsConfiguration)
    }

    /// The configuration that a name in a string means.
    pub fn named(name: &str) -> Option<TsConfiguration> {
        let name = unqualified_name(name);
        CONFIGURATIONS.iter().position(|known| known.eq_ignore_ascii_case(name)).map(TsConfiguration)
    }

    /// The configuration whose dictionary has this name.
    pub fn of_dictionary(name: &str) -> Option<TsConfiguration> {
        TsConfiguration::all().find(|known| known.dictionary_name().eq_ignore_ascii_case(unqualified_name(name)))
    }

    /// The configuration with this OID, or whose dictionary has it.
    pub fn from_oid(oid: Oid) -> Option<TsConfiguration> {
        TsConfiguration::all().find(|known| known.oid() == oid || known.dictionary_oid() == oid)
    }

    pub fn name(self) -> &'static str {
        CONFIGURATIONS.get(self.0).copied().unwrap_or_default()
    }

    /// The OID in `pg_ts_config`.
    pub fn oid(self) -> Oid {
        if self == TsConfiguration::SIMPLE { 3_748 } else { 13_700 + self.0 as Oid }
    }

    /// The name in `pg_ts_dict`.
    pub fn dictionary_name(self) -> String {
        if self == TsConfiguration::SIMPLE { "simple".to_owned() } else { format!("{}_stem", self.name()) }
    }

    /// The OID in `pg_ts_dict`.
    pub fn dictionary_oid(self) -> Oid {
        if self == TsConfiguration::SIMPLE { 3_765 } else { 13_750 + self.0 as Oid }
    }
}

fn unqualified_name(name: &str) -> &str {
    let name = name.trim();
    name.strip_prefix("pg_catalog.").unwrap_or(name).trim_matches('"')
}

/// Reads a word from the front of `rest`: in quotes, or up to a blank or a character that `ends` it. `None` if it is malformed.
fn read_word(rest: &mut &str, ends: fn(char) -> bool) -> Option<String> {
    let is_quoted = rest.starts_with('\'');
    let (mut chars, mut word) = (rest[usize::from(is_quoted)..].chars(), String::new());
    loop {
        let here = chars.as_str();
        match chars.next() {
            Some('\\') => word.push(chars.next()?),
            Some('\'') if is_quoted && chars.as_str().starts_with('\'') => word.push(chars.next()?),
            Some('\'') if is_quoted => {
                *rest = chars.as_str();
                break;
            }
            None if is_quoted => return None,
            Some(next) if is_quoted || !(next.is_whitespace() || ends(next) || next == ':' && !word.is_empty()) => {
                word.push(next);
            }
            _ => {
                *rest = here;
                break;
            }
        }
    }
    (!word.is_empty()).then_some(word)
}

fn write_word(word: &str, out: &mut String) {
    out.push('\'');
    for next in word.chars() {
        if next == '\'' || next == '\\' {
            out.push(next);
        }
        out.push(next);
    }
    out.push('\'');
}

/// Takes the bytes up to a zero from the front of `rest`.
fn take_word<'a>(rest: &mut &'a [u8]) -> Option<&'a str> {
    let (word, after) = rest.split_at(rest.iter().position(|byte| *byte == 0)?);
    *rest = &after[1..];
    std::str::from_utf8(word).ok()
}

fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (first, after) = rest.split_first_chunk::<N>()?;
    *rest = after;
    Some(*first)
}
