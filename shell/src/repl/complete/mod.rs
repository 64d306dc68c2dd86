//! Tab completion from the whole statement and the catalog.
//!
//! | file | job |
//! |---|---|
//! | `sql` | decides what a place in a statement asks for |
//! | `scope` | finds the tables, aliases and columns that the place can name |
//! | `commands` | meta-commands and their arguments |
//! | `catalog`, `files`, `keywords` | the names themselves |
//!
//! A place offers groups of candidates, the most likely first. The first group that has the typed prefix wins, so a
//! column hides a keyword, and later groups cost no query. If no group has it, those candidates count that have the
//! same first letter and contain the other typed letters in order.

mod catalog;
mod commands;
mod files;
mod keywords;
mod scope;
mod sql;

pub(super) use keywords::is_keyword;

use super::lex::{Token, TokenKind, tokenize};
use super::schema::Schema;
use super::split::is_meta;
use quorate::sql::catalog::quote_ident;
use reedline::{Completer, CompletionResult, Span, Suggestion};
use scope::Word;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

/// Completes from the names that are known.
pub(super) struct NameCompleter {
    pub(super) schema: Arc<Mutex<Schema>>,
}

impl Completer for NameCompleter {
    fn complete(&mut self, line: &str, pos: usize) -> CompletionResult {
        let (before, after) = line.split_at_checked(pos).unwrap_or((line, ""));
        let choice = choose(before, after, &self.schema.lock().unwrap_or_else(PoisonError::into_inner));
        let quote = choice.typed.chars().next().filter(|first| matches!(first, '\'' | '"'));
        let span = Span::new(before.len() - choice.typed.len(), before.len());
        let suggestion = |Candidate { mut text, label, .. }| {
            // A closing quote that is there already is not repeated.
            let is_closed = quote.is_some_and(|quote| after.starts_with(quote) && text.ends_with(quote));
            text.truncate(text.len() - usize::from(is_closed));
            Suggestion {
                append_whitespace: after.is_empty() && !text.ends_with(['(', '.', '/']),
                value: text,
                description: Some(label.to_owned()),
                span,
                ..Suggestion::default()
            }
        };
        CompletionResult::fresh(choice.into_candidates().into_iter().map(suggestion).collect::<Vec<_>>())
    }
}

/// Finds the word that `before` ends with, and its candidates.
fn choose<'a>(before: &'a str, after: &str, catalog: &Schema) -> Choice<'a> {
    let last = tokenize(before).last();
    let word_start = |text: &str| {
        let is_word = |piece: &Token| matches!(piece.token, TokenKind::Word | TokenKind::Open);
        tokenize(text).last().filter(is_word).map_or(text.len(), |piece| piece.start)
    };
    if let Some(command) = unfinished_command(before) {
        let (head, argument) = command.split_at(commands::last_argument_start(command));
        let placeholder = commands::placeholder(head);
        let start = if placeholder.is_some_and(commands::is_in_schema) { word_start(argument) } else { 0 };
        let qualifier = scope::Statement::new(significant_words(&argument[..start]), catalog).name(0);
        let mut choice = Choice::new(&argument[start..]);
        commands::offer(&mut choice, placeholder, qualifier.as_deref(), catalog);
        return choice;
    }
    let (head, typed) = before.split_at(word_start(before));
    let mut choice = Choice::new(typed);
    if last.is_none_or(|piece| piece.token != TokenKind::Comment) && !typed.starts_with(['/', '$']) {
        // The rest of the word is no part of its context.
        let rest = match typed.chars().next() {
            Some(quote @ ('\'' | '"')) => after.strip_prefix(quote).unwrap_or(after),
            _ => after.trim_start_matches(|c: char| !typed.is_empty() && (c.is_alphanumeric() || c == '_')),
        };
        sql::offer(&mut choice, head, rest, catalog);
    }
    choice
}

/// The meta-command that a text ends in. One with a backslash may follow a statement.
fn unfinished_command(text: &str) -> Option<&str> {
    let line = text.rsplit('\n').next()?.trim_start();
    if is_meta(line) && (line.starts_with(['\\', '.']) || line.contains(' ')) {
        return Some(line);
    }
    let is_on_line = |piece: &Token| piece.start >= text.len() - line.len();
    tokenize(text).filter(is_on_line).find(|piece| piece.text(text).starts_with('\\')).map(|piece| &text[piece.start..])
}

fn significant_words(text: &str) -> Vec<Word<'_>> {
    let pieces = tokenize(text).filter(|piece| !matches!(piece.token, TokenKind::Space | TokenKind::Comment));
    pieces.map(|piece| Word { kind: piece.token, text: piece.text(text) }).collect()
}

/// A possible completion.
#[derive(Clone, Debug)]
struct Candidate {
    /// The name that the typed letters are compared with.
    name: String,
    /// The text that replaces them.
    text: String,
    /// The kind, for the menu.
    label: &'static str,
}

impl Candidate {
    /// A name of SQL, which gets quotes if it needs them.
    fn name(name: String, label: &'static str) -> Candidate {
        Candidate { text: quote_ident(&name), name, label }
    }

    /// A word that is inserted as it is.
    fn word(word: &str, label: &'static str) -> Candidate {
        Candidate { name: word.to_owned(), text: word.to_owned(), label }
    }
}

/// The words of a list that spaces separate.
fn words(list: &str, label: &'static str) -> Vec<Candidate> {
    list.split_whitespace().map(|word| Candidate::word(word, label)).collect()
}

/// Lists a group of candidates, given the typed letters.
type Group<'a> = &'a dyn Fn(&str) -> Vec<Candidate>;

/// Selects among the groups of candidates that are offered for a word.
struct Choice<'a> {
    /// The word as it was typed, perhaps with an opening quote.
    typed: &'a str,
    /// The word without quotes.
    letters: String,
    by_prefix: Vec<Candidate>,
    by_letters: Vec<Candidate>,
    is_decided: bool,
}

impl<'a> Choice<'a> {
    fn new(typed: &'a str) -> Choice<'a> {
        let letters = match typed.split_at_checked(1) {
            Some((quote @ ("'" | "\""), rest)) => rest.replace(&quote.repeat(2), quote),
            _ => typed.to_owned(),
        };
        Choice { typed, letters, by_prefix: Vec::new(), by_letters: Vec::new(), is_decided: false }
    }

    /// Offers a group, unless an earlier one has won.
    fn offer(&mut self, group: Group<'_>) {
        self.offer_with_next(group);
        self.is_decided = !self.by_prefix.is_empty();
    }

    /// Offers a group that is too large to be listed whole.
    fn offer_once_begun(&mut self, group: Group<'_>) {
        if !self.typed.is_empty() && !self.typed.starts_with(['\'', '"']) {
            self.offer(group);
        }
    }

    /// Offers a group that is as likely as the next one.
    fn offer_with_next(&mut self, group: Group<'_>) {
        if self.is_decided {
            return;
        }
        let lower = self.letters.to_lowercase();
        // A control character in a name would act on the terminal.
        for candidate in group(&self.letters).into_iter().filter(|it| !it.text.contains(char::is_control)) {
            let name = candidate.name.to_lowercase();
            let mut rest = name.chars();
            if name.starts_with(&lower) {
                self.by_prefix.push(candidate);
            } else if name.chars().next() == lower.chars().next() && lower.chars().all(|c| rest.any(|it| it == c)) {
                self.by_letters.push(candidate);
            }
        }
    }

    /// The winners without duplicates. Keywords follow the case of what was typed.
    fn into_candidates(self) -> Vec<Candidate> {
        let mut found = if self.by_prefix.is_empty() { self.by_letters } else { self.by_prefix };
        for candidate in &mut found {
            if candidate.label == "keyword" && self.typed.starts_with(char::is_lowercase) {
                candidate.text.make_ascii_lowercase();
            } else if self.typed.starts_with('"') && candidate.text.starts_with(&candidate.name) {
                candidate.text.replace_range(..candidate.name.len(), &format!("\"{}\"", candidate.name));
            }
        }
        let mut seen = BTreeSet::new();
        found.retain(|candidate| seen.insert(candidate.text.clone()));
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_part_of_a_line_can_be_completed_at_any_place() {
        let mut completer = NameCompleter { schema: Arc::default() };
        for line in [
            "with c(é) as (select t.*, 1::int from (a.b t)) select \"日\".x from c, 'f' u(x)); set a.b = .",
            ")). as ( union , on $$ /* \\d+ s.\"é 'x\n.import --skip 'é''",
        ] {
            let places: Vec<usize> = (0..=line.len()).filter(|at| line.is_char_boundary(*at)).collect();
            for (start, cursor) in places.iter().flat_map(|start| places.iter().map(move |cursor| (*start, *cursor))) {
                let (part, cursor) = (&line[start..], cursor.saturating_sub(start));
                let found = completer.complete(part, cursor);
                assert!(
                    found.suggestions().iter().all(|it| it.span.end == cursor && part.is_char_boundary(it.span.start))
                );
            }
        }
    }
}
