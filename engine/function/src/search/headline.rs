//! `ts_headline`: the part of a document that best shows why it matches, with the words of the query marked.
//!
//! A cover is a shortest run of tokens that satisfies the query. The headline is the best cover, cut or widened to the wanted
//! number of words; or with `MaxFragments`, the best few pieces of covers.

use super::dictionary::{DocumentToken, analyze};
use super::matching::operand_matches;
use super::parser::TokenKind;
use super::split_off_config;
use crate::Call;
use quorate_sort::IndirectSort;
use quorate_types::budget::{TextBuilder, ValueBudget};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::search::{TsConfiguration, TsQuery};
use quorate_types::{Json, Value, interrupt, stack};
use std::ops::Range;
use std::sync::Arc;

struct HeadlineOptions {
    start: String,
    stop: String,
    delimiter: String,
    min_words: usize,
    max_words: usize,
    /// Words of at most so many bytes do not end a headline.
    short_word: usize,
    max_fragments: usize,
    highlight_all: bool,
}

fn invalid_option_error(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// Takes a value, which may be quoted, from the front of a list of options.
fn take_value(rest: &mut &str) -> Option<String> {
    let Some(quote) = rest.chars().next().filter(|first| "\"'".contains(*first)) else {
        let (value, after) =
            rest.split_at(rest.find(|next: char| next == ',' || next.is_whitespace()).unwrap_or(rest.len()));
        *rest = after;
        return Some(value.to_owned());
    };
    let mut pieces = Vec::new();
    while let Some(inner) = rest.strip_prefix(quote) {
        let (piece, after) = inner.split_once(quote)?;
        pieces.push(piece);
        *rest = after;
    }
    Some(pieces.join(&quote.to_string()))
}

impl HeadlineOptions {
    fn parse(text: &str) -> Result<HeadlineOptions> {
        let (start, stop, delimiter) = ("<b>".to_owned(), "</b>".to_owned(), " ... ".to_owned());
        let (min_words, max_words, short_word, max_fragments) = (15, 35, 3, 0);
        let mut options = HeadlineOptions {
            start,
            stop,
            delimiter,
            min_words,
            max_words,
            short_word,
            max_fragments,
            highlight_all: false,
        };
        let malformed = || Error::new(SqlState::SYNTAX_ERROR, format!("invalid parameter list format: \"{text}\""));
        let is_gap = |next: char| next == ',' || next.is_whitespace();
        let mut rest = text.trim_start_matches(is_gap);
        while !rest.is_empty() {
            let (name, after) = rest.split_once('=').ok_or_else(malformed)?;
            rest = after.trim_start();
            options.set(name.trim().trim_matches('"'), take_value(&mut rest).ok_or_else(malformed)?)?;
            rest = rest.trim_start_matches(is_gap);
        }
        match options {
            HeadlineOptions { highlight_all: true, .. } => Ok(options),
            _ if options.min_words >= options.max_words => {
                Err(invalid_option_error("MinWords should be less than MaxWords".into()))
            }
            HeadlineOptions { min_words: 0, .. } => Err(invalid_option_error("MinWords should be positive".into())),
            _ => Ok(options),
        }
    }

    fn set(&mut self, name: &str, value: String) -> Result<()> {
        let number = || {
            value
                .parse::<u32>()
                .map(|it| it as usize)
                .map_err(|_| invalid_option_error(format!("{name} should be >= 0")))
        };
        match name.to_lowercase().as_str() {
            "minwords" => self.min_words = number()?,
            "maxwords" => self.max_words = number()?,
            "shortword" => self.short_word = number()?,
            "maxfragments" => self.max_fragments = number()?,
            "startsel" => self.start = value,
            "stopsel" => self.stop = value,
            "fragmentdelimiter" => self.delimiter = value,
            "highlightall" => {
                self.highlight_all = ["1", "on", "true", "t", "y", "yes"].contains(&&*value.to_lowercase())
            }
            _ => return Err(invalid_option_error(format!("unrecognized headline parameter: \"{name}\""))),
        }
        Ok(())
    }
}

/// The tokens of a document. Only those that the query names have kept their normal form.
struct Document<'d> {
    tokens: Vec<DocumentToken<'d>>,
    options: &'d HeadlineOptions,
}

impl Document<'_> {
    fn is_hit(&self, at: usize) -> bool {
        self.tokens[at].word.is_some()
    }

    fn is_word(&self, at: usize) -> bool {
        let kind = self.tokens[at].kind;
        !matches!(kind, TokenKind::Blank | TokenKind::Tag) && !kind.is_compound()
    }

    fn is_good_end(&self, at: usize) -> bool {
        use TokenKind::{Entity, Float, Int, Protocol, Scientific, Unsigned, Version};
        let DocumentToken { kind, text, .. } = &self.tokens[at];
        let is_text = !matches!(kind, Scientific | Version | Float | Int | Unsigned | Protocol | Entity);
        self.is_hit(at) || self.is_word(at) && is_text && text.len() > self.options.short_word
    }

    fn count_words(&self, run: Range<usize>) -> usize {
        run.filter(|at| self.is_word(*at)).count()
    }

    fn count_hits(&self, run: Range<usize>) -> usize {
        run.filter(|at| self.is_hit(*at)).count()
    }

    /// The end of the first `count` words of a run.
    fn end_of_first_words(&self, run: Range<usize>, count: usize) -> usize {
        let Some(nth) = count.checked_sub(1) else { return run.start };
        run.clone().filter(|at| self.is_word(*at)).nth(nth).map_or(run.end, |last| last + 1)
    }

    /// The shortest cover from each hit that begins one.
    fn find_covers(&self, query: &TsQuery) -> Result<Vec<Range<usize>>> {
        let Some(root) = query.root() else { return Ok(Vec::new()) };
        let longest = (self.options.max_words * 10).max(100).saturating_mul(self.options.max_fragments.max(1));
        let hits: Vec<usize> = (0..self.tokens.len()).filter(|at| self.is_hit(*at)).collect();
        let mut covers = Vec::new();
        for (first, start) in hits.iter().enumerate() {
            for last in (first..hits.len()).take_while(|last| hits[*last] - start < longest) {
                interrupt::spend(last - first)?;
                let tokens = hits[first..=last].iter().map(|at| &self.tokens[*at]);
                let is_cover = operand_matches(root, &|term| {
                    let own = tokens.clone().filter(|it| it.word.as_ref().is_some_and(|word| term.matches_word(word)));
                    Some(own.map(|token| token.place).collect())
                })?;
                if is_cover {
                    covers.push(*start..hits[last] + 1);
                    break;
                }
            }
        }
        Ok(covers)
    }

    /// A cover with between `min_words` and `max_words` words, and good ends if possible.
    fn fit_cover(&self, cover: &Range<usize>) -> Range<usize> {
        let HeadlineOptions { min_words, max_words, .. } = *self.options;
        let (mut start, mut end) = (cover.start, self.end_of_first_words(cover.clone(), max_words));
        let mut words = self.count_words(start..end);
        if words == max_words {
            // PostgreSQL looks for a good end from the token after the cut.
            let mut last = end.min(cover.end - 1);
            while words > min_words && !self.is_good_end(last) {
                (words, end) = (words - usize::from(self.is_word(last)), last);
                last -= 1;
            }
            return start..end;
        }
        while end < self.tokens.len() && words < max_words && !(words >= min_words && self.is_good_end(end - 1)) {
            words += usize::from(self.is_word(end));
            end += 1;
        }
        if words < min_words {
            while start > 0 && words < max_words && !(words >= min_words && self.is_good_end(start)) {
                start -= 1;
                words += usize::from(self.is_word(start));
            }
        }
        start..end
    }

    fn best_excerpt(&self, covers: &[Range<usize>]) -> Option<Range<usize>> {
        let runs = covers.iter().rev().map(|cover| (self.fit_cover(cover), cover.end));
        let best = runs
            .max_by_key(|(run, end)| (run.end >= *end, self.count_hits(run.clone()), self.is_good_end(run.end - 1)));
        best.map(|(run, _)| run)
    }

    /// Cuts a cover into pieces of at most `max_words` words that begin and end with a hit.
    fn split_cover(&self, mut cover: Range<usize>, pieces: &mut Vec<Range<usize>>) {
        while let Some(start) = cover.clone().find(|at| self.is_hit(*at)) {
            let cut = (self.end_of_first_words(start..cover.end, self.options.max_words) + 1).min(cover.end);
            cover.start = (start..cut).rfind(|at| self.is_hit(*at)).unwrap_or(start) + 1;
            pieces.push(start..cover.start);
        }
    }

    /// A piece with words added on both sides, up to the fragments that are chosen already.
    fn widen_fragment(&self, piece: Range<usize>, chosen: &[Range<usize>]) -> Range<usize> {
        let is_free = |at: &usize| !chosen.iter().any(|run| run.contains(at));
        let mut spare = self.options.max_words.saturating_sub(self.count_words(piece.clone())) / 2;
        let mut start = piece.start;
        while spare > 0 && start > 0 && is_free(&(start - 1)) {
            start -= 1;
            spare -= usize::from(self.is_word(start));
        }
        let start = (start..piece.start).find(|at| self.is_good_end(*at)).unwrap_or(piece.start);
        let end = self.end_of_first_words(start..self.tokens.len(), self.options.max_words);
        let last = (piece.end..end).take_while(is_free).filter(|at| self.is_good_end(*at)).last();
        start..last.map_or(piece.end, |last| last + 1)
    }

    fn choose_fragments(&self, covers: &[Range<usize>]) -> Result<Vec<Range<usize>>> {
        let (mut pieces, mut chosen) = (Vec::new(), Vec::<Range<usize>>::new());
        covers.iter().for_each(|cover| self.split_cover(cover.clone(), &mut pieces));
        pieces.sort_by_cached_key(|piece| {
            (std::cmp::Reverse(self.count_hits(piece.clone())), self.count_words(piece.clone()))
        });
        for piece in pieces {
            interrupt::spend(1 + chosen.len())?;
            let overlaps = chosen.iter().any(|run| run.start < piece.end && piece.start < run.end);
            if chosen.len() < self.options.max_fragments && !overlaps {
                chosen.push(self.widen_fragment(piece, &chosen));
            }
        }
        chosen.indirect_sort_by_key(|run| run.start);
        Ok(chosen)
    }

    fn write(&self, runs: &[Range<usize>]) -> Result<String> {
        let (mut out, mut end) = (TextBuilder::default(), None);
        for run in runs {
            if end.replace(run.end).is_some_and(|end| end < run.start) {
                out.push(&self.options.delimiter)?;
            }
            for token in self.tokens[run.clone()].iter().filter(|token| !token.kind.is_compound()) {
                if token.word.is_some() {
                    [&*self.options.start, token.text, &*self.options.stop].iter().try_for_each(|it| out.push(it))?;
                } else {
                    out.push(if token.kind == TokenKind::Tag && !self.options.highlight_all {
                        " "
                    } else {
                        token.text
                    })?;
                }
            }
        }
        Ok(out.into_string())
    }
}

fn text_headline(config: TsConfiguration, text: &str, query: &TsQuery, options: &HeadlineOptions) -> Result<String> {
    let (mut tokens, mut budget) = (Vec::new(), ValueBudget::default());
    analyze(config, text, &mut |mut token| {
        interrupt::spend(query.size())?;
        token.word.take_if(|word| !query.terms().any(|term| term.matches_word(word)));
        tokens.push(token);
        budget.grow(size_of::<DocumentToken<'_>>())
    })?;
    let (all, document) = (0..tokens.len(), Document { tokens, options });
    let mut runs = match (options.max_fragments, options.highlight_all) {
        (0, true) => vec![all.clone()],
        (0, false) => Vec::from_iter(document.best_excerpt(&document.find_covers(query)?)),
        _ => document.choose_fragments(&document.find_covers(query)?)?,
    };
    if runs.is_empty() {
        runs.push(0..document.end_of_first_words(all, options.min_words));
    }
    document.write(&runs)
}

fn json_headline(json: &Json, of_text: &dyn Fn(&str) -> Result<String>) -> Result<Json> {
    stack::with_enough_stack(|| {
        Ok(match json {
            Json::String(text) => Json::String(of_text(text)?.into()),
            Json::Array(all) => Json::Array(all.iter().map(|it| json_headline(it, of_text)).collect::<Result<_>>()?),
            Json::Object(pairs) => Json::Object(
                pairs
                    .iter()
                    .map(|(key, value)| Ok((key.clone(), json_headline(value, of_text)?)))
                    .collect::<Result<_>>()?,
            ),
            other => other.clone(),
        })
    })
}

pub(super) fn headline(call: &Call<'_>) -> Result<Value> {
    let (config, call) = split_off_config(call)?;
    let (query, options) = (TsQuery::of(call.arg(1))?, HeadlineOptions::parse(call.text(2))?);
    let headline = |text: &str| text_headline(config, text, &query, &options);
    match call.arg(0) {
        Value::Jsonb(json) => Ok(Value::Jsonb(Arc::new(json_headline(json, &headline)?))),
        _ => headline(call.text(0)).map(Value::from),
    }
}
