//! Regular expressions of a statement, with PostgreSQL's meaning.
//!
//! ```text
//!  pattern, flags ──translate──► the same in the library's syntax, and whether the whole prefers the longest or shortest match
//!  search         1. where the first match begins       2. the longest (or shortest) end from there
//!                 3. the groups of a match that ends exactly so
//! ```
//! The library finds matches in time linear in the text. It cannot be interrupted, so a search that might take long goes
//! to `simulate`, as do patterns with back references or look-around.

mod flags;
mod similar;
mod simulate;
mod translate;

pub use flags::RegexFlags;
pub use similar::similar_to;

use crate::cache::ParsedArguments;
use quorate_types::budget::ValueBudget;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use regex_automata::meta::Regex;
use regex_automata::util::captures::Captures;
use regex_automata::{Anchored, Input, MatchKind};
use simulate::Automaton;
use std::cell::{OnceCell, RefCell};
use std::sync::{Arc, OnceLock};
use translate::{TranslatedPattern, translate};

/// Maximum cached patterns.
const MAX_CACHED_PATTERNS: usize = 16;
/// Bound on the memory of one compiled pattern.
const MAX_COMPILED_PATTERN_BYTES: usize = 10 << 20;
/// The largest product of the bytes of a text and the width of a pattern that the library is given.
const MAX_REGEX_LIBRARY_COST: usize = 1 << 24;

/// A few compiled patterns, the newest last.
#[derive(Debug, Default)]
pub struct RegexCache {
    compiled: RefCell<Vec<(String, RegexFlags, Arc<Pattern>)>>,
    /// Formats, zones and other parsed arguments, which live as long. Most statements have none.
    arguments: OnceCell<Box<ParsedArguments>>,
}

impl RegexCache {
    pub(crate) fn arguments(&self) -> &ParsedArguments {
        self.arguments.get_or_init(Box::default)
    }

    /// Whether `pattern` matches somewhere in `text`.
    pub fn is_match(&self, pattern: &str, flags: RegexFlags, text: &str) -> Result<bool> {
        self.get(pattern, flags)?.is_match(text)
    }

    /// The compiled pattern.
    pub fn get(&self, pattern: &str, flags: RegexFlags) -> Result<Arc<Pattern>> {
        let mut compiled = self.compiled.borrow_mut();
        let known = compiled.iter().find(|(text, known, _)| text == pattern && *known == flags);
        if let Some((_, _, regex)) = known {
            return Ok(regex.clone());
        }
        let regex = Arc::new(match Pattern::compile(pattern, flags) {
            Err(error) if error.is(SqlState::OUT_OF_MEMORY) && !compiled.is_empty() => {
                compiled.clear();
                Pattern::compile(pattern, flags)?
            }
            result => result?,
        });
        if compiled.len() == MAX_CACHED_PATTERNS {
            compiled.remove(0);
        }
        compiled.push((pattern.to_owned(), flags, regex.clone()));
        Ok(regex)
    }
}

/// A match: where each group begins and ends, the whole first; `None` for groups that took no part.
pub type RegexMatch = Vec<Option<(usize, usize)>>;

/// A compiled pattern.
#[derive(Debug)]
pub struct Pattern {
    source: TranslatedPattern,
    /// `None` if the library cannot match the pattern.
    linear: Option<LibraryRegexes>,
    automaton: OnceLock<Automaton>,
    /// Charges a large pattern to the session, whose cursors each keep their own patterns.
    _memory: ValueBudget,
}

/// The pattern in the forms that the steps of a search need; the later ones are rarely made.
#[derive(Debug)]
struct LibraryRegexes {
    first: Regex,
    /// Goes on to the longest match.
    longest: OnceLock<Option<Regex>>,
    /// Matches up to the end of the text only.
    exact: OnceLock<Option<Regex>>,
}

fn build(pattern: &str, kind: MatchKind) -> std::result::Result<Regex, String> {
    let config = Regex::config().match_kind(kind).nfa_size_limit(Some(MAX_COMPILED_PATTERN_BYTES));
    Regex::builder().configure(config).build(pattern).map_err(|error| match error.size_limit() {
        Some(_) => "regular expression is too complex".to_owned(),
        None => error.syntax_error().map_or_else(|| error.to_string(), |error| error.to_string()),
    })
}

fn invalid_regex_error(reason: impl std::fmt::Display) -> Error {
    Error::new(SqlState::INVALID_REGULAR_EXPRESSION, format!("invalid regular expression: {reason}"))
}

fn too_complex_error() -> Error {
    invalid_regex_error("regular expression is too complex")
}

impl Pattern {
    fn compile(pattern: &str, flags: RegexFlags) -> Result<Pattern> {
        let source = translate(pattern, flags)?;
        interrupt::spend(1_000 + source.text.len())?;
        let first = (!source.has_markers()).then(|| build(&source.text, MatchKind::LeftmostFirst)).transpose();
        let first = first.map_err(|reason| {
            invalid_regex_error(reason.lines().last().unwrap_or_default().trim_start_matches("error: "))
        })?;
        let memory = ValueBudget::of(source.text.len() + first.as_ref().map_or(0, Regex::memory_usage))?;
        let linear = first.map(|first| LibraryRegexes { first, longest: OnceLock::new(), exact: OnceLock::new() });
        Ok(Pattern { source, linear, automaton: OnceLock::new(), _memory: memory })
    }

    /// The library's forms of the pattern, if a search through so many bytes is sure to end soon.
    fn library_regex_if_cheap(&self, bytes: usize) -> Result<Option<&LibraryRegexes>> {
        let work = bytes.saturating_mul(self.source.width);
        let linear = self.linear.as_ref().filter(|_| work <= MAX_REGEX_LIBRARY_COST);
        interrupt::spend(linear.map_or(0, |_| work / 64)).map(|()| linear)
    }

    fn automaton(&self) -> Result<&Automaton> {
        match self.automaton.get() {
            Some(automaton) => Ok(automaton),
            None => Automaton::new(&self.source).map(|automaton| self.automaton.get_or_init(|| automaton)),
        }
    }

    /// Whether the pattern matches somewhere in `text`.
    pub fn is_match(&self, text: &str) -> Result<bool> {
        match self.library_regex_if_cheap(text.len())? {
            Some(linear) => Ok(linear.first.is_match(text)),
            None => self.automaton()?.is_match(text),
        }
    }

    /// The first match that begins at `start` or later.
    pub fn find_at(&self, text: &str, start: usize) -> Result<Option<RegexMatch>> {
        match self.library_regex_if_cheap(text.len().saturating_sub(start))? {
            Some(linear) => Ok(linear.find_at(text, start, &self.source)),
            None => self.automaton()?.find_at(text, start),
        }
    }

    /// Matches from left to right; after an empty one, the search goes on one character further.
    pub fn matches<'p>(&'p self, text: &'p str, start: usize) -> Matches<'p> {
        Matches { pattern: self, text, next: Some(start) }
    }
}

/// See [`Pattern::matches`].
pub struct Matches<'p> {
    pattern: &'p Pattern,
    text: &'p str,
    next: Option<usize>,
}

impl Iterator for Matches<'_> {
    type Item = Result<RegexMatch>;

    fn next(&mut self) -> Option<Result<RegexMatch>> {
        let found = match self.pattern.find_at(self.text, self.next?) {
            Ok(found) => found?,
            Err(error) => {
                self.next = None;
                return Some(Err(error));
            }
        };
        let (start, end) = found.first().copied().flatten()?;
        self.next = match self.text[end..].chars().next() {
            Some(c) if start == end => Some(end + c.len_utf8()),
            None if start == end => None,
            _ => Some(end),
        };
        Some(Ok(found))
    }
}

fn groups(captures: &Captures) -> RegexMatch {
    captures.iter().map(|group| group.map(|group| (group.start, group.end))).collect()
}

impl LibraryRegexes {
    fn find_at(&self, text: &str, start: usize, source: &TranslatedPattern) -> Option<RegexMatch> {
        let mut captures = self.first.create_captures();
        self.first.search_captures(&Input::new(text).range(start..), &mut captures);
        let whole = captures.get_match()?;
        if source.is_unambiguous {
            return Some(groups(&captures));
        }
        let end = self.preferred_end(text, whole.start(), source).unwrap_or(whole.end());
        if end != whole.end()
            && let Some(found) = self.match_ending_at(text, whole.start(), end, source)
        {
            return Some(found);
        }
        Some(groups(&captures))
    }

    /// Where the longest match from `start` ends, or the shortest if the pattern prefers that.
    fn preferred_end(&self, text: &str, start: usize, source: &TranslatedPattern) -> Option<usize> {
        let input = Input::new(text).range(start..).anchored(Anchored::Yes);
        let regex = self.longest.get_or_init(|| build(&source.text, MatchKind::All).ok()).as_ref()?;
        regex.search_half(&input.earliest(source.prefers_shortest)).map(|half| half.offset())
    }

    fn match_ending_at(&self, text: &str, start: usize, end: usize, source: &TranslatedPattern) -> Option<RegexMatch> {
        let exact = || build(&format!(r"(?:{})\z", source.text), MatchKind::LeftmostFirst).ok();
        let regex = self.exact.get_or_init(exact).as_ref()?;
        let mut captures = regex.create_captures();
        regex.search_captures(&Input::new(&text[..end]).range(start..).anchored(Anchored::Yes), &mut captures);
        captures.is_match().then(|| groups(&captures))
    }
}
