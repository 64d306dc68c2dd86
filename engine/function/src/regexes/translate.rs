//! PostgreSQL's advanced regular expressions in the syntax of the `regex` family of crates.
//!
//! Common syntax is copied, and the rest is rewritten: `\m` `\M` `\y` are word boundaries, `\b` is a backspace, classes
//! in brackets keep their names. While reading, the translator notes whether the whole expression prefers the longest
//! or the shortest match. Its first quantifier decides that; see "Regular Expression Matching Rules" in PostgreSQL's
//! manual.

use super::{RegexFlags, invalid_regex_error, too_complex_error};
use quorate_sort::IndirectSort;
use quorate_types::error::Result;

/// Deepest nesting of groups.
const MAX_GROUP_DEPTH: usize = 100;
/// The library cannot be interrupted while it compiles a pattern, so these two bound its time and memory.
const MAX_PATTERN_BYTES: usize = 256 << 10;
const MAX_CHARACTER_CLASSES: usize = 2_048;
/// Highest count of a repetition.
const MAX_REPEAT: u32 = 255;

/// A pattern for the library.
#[derive(Clone, Debug)]
pub(super) struct TranslatedPattern {
    /// In the library's syntax.
    pub(super) text: String,
    pub(super) prefers_shortest: bool,
    /// Whether every way to match ends at the same offset, so that the preference does not matter.
    pub(super) is_unambiguous: bool,
    /// Letters of the library's options.
    pub(super) options: String,
    /// By the numbers in the names of their groups.
    markers: Vec<AssertionMarker>,
    /// A bound on the states of the pattern that a search may be in at once.
    pub(super) width: usize,
}

/// A test that the library cannot make. It stands in the pattern as an empty group with a name.
#[derive(Clone, Debug)]
pub(super) enum AssertionMarker {
    /// A back reference to the group with this number.
    Reference(usize),
    /// Look-around, with the characters that it matches if their number is fixed.
    Look { text: String, behind: bool, negated: bool, length: Option<usize> },
}

impl TranslatedPattern {
    pub(super) fn has_markers(&self) -> bool {
        !self.markers.is_empty()
    }

    pub(super) fn marker(&self, name: &str) -> Option<&AssertionMarker> {
        self.markers.get(name.strip_prefix('m')?.parse::<usize>().ok()?)
    }

    pub(super) fn with_options(&self, text: &str) -> String {
        format!("(?{}:{text})", self.options)
    }
}

/// A part of the translation.
#[derive(Default)]
struct TranslatedFragment {
    text: String,
    /// Whether it prefers the longest match; `None`: it has no choice.
    greedy: Option<bool>,
    /// Characters that it matches, if their number is fixed.
    length: Option<usize>,
}

struct Translator<'a> {
    rest: &'a str,
    flags: RegexFlags,
    depth: usize,
    /// Groups opened and closed so far.
    opened: usize,
    closed: Vec<usize>,
    markers: Vec<AssertionMarker>,
    /// Inside of look-around, where parentheses do not capture.
    looks: usize,
    /// The product of the counts of all repetitions.
    repeats: usize,
    /// Inside of `(...){1,1}?`, which wants the shortest whatever its parts say.
    shortest: bool,
}

/// Where an atom began, to read it again.
type AtomStart<'a> = (&'a str, usize, usize);

/// Reads a pattern; SQLSTATE 2201B.
pub(super) fn translate(pattern: &str, mut flags: RegexFlags) -> Result<TranslatedPattern> {
    if pattern.len() > MAX_PATTERN_BYTES {
        return Err(too_complex_error());
    }
    let mut rest = pattern;
    if let Some(plain) = pattern.strip_prefix("***=") {
        flags.literal = true;
        rest = plain;
    } else if !flags.literal {
        rest = pattern.strip_prefix("***:").unwrap_or(pattern);
        rest = embedded_options(rest, &mut flags)?;
    }
    let mut translator = Translator {
        rest,
        flags,
        depth: 0,
        opened: 0,
        closed: Vec::new(),
        markers: Vec::new(),
        looks: 0,
        repeats: 1,
        shortest: false,
    };
    let piece = if flags.literal {
        TranslatedFragment { text: escaped(rest), greedy: None, length: Some(rest.chars().count()) }
    } else {
        let piece = translator.alternatives()?;
        if !translator.rest.is_empty() {
            return Err(invalid_regex_error("parentheses () not balanced"));
        }
        piece
    };
    let flags = translator.flags;
    let mut options = String::new();
    for (is_on, letter) in [(flags.fold, 'i'), (!flags.stops_at_newline, 's'), (flags.anchors_at_newline, 'm')] {
        options.extend(is_on.then_some(letter));
    }
    let text = format!("(?{options}:{})", piece.text);
    if [r"\w", r"\W", r"\p"].iter().map(|class| text.matches(class).count()).sum::<usize>() > MAX_CHARACTER_CLASSES {
        return Err(too_complex_error());
    }
    Ok(TranslatedPattern {
        text,
        prefers_shortest: piece.greedy == Some(false),
        is_unambiguous: piece.length.is_some(),
        options,
        markers: translator.markers,
        width: translator.repeats.saturating_mul(pattern.len().max(1)),
    })
}

/// `(?ix)` at the beginning.
fn embedded_options<'a>(pattern: &'a str, flags: &mut RegexFlags) -> Result<&'a str> {
    let Some(options) = pattern.strip_prefix("(?").filter(|rest| rest.starts_with(|c: char| c.is_ascii_alphabetic()))
    else {
        return Ok(pattern);
    };
    let (letters, rest) = options.split_once(')').ok_or_else(|| invalid_regex_error("invalid embedded option"))?;
    for letter in letters.chars() {
        if !flags.set(letter)? {
            return Err(invalid_regex_error("invalid embedded option"));
        }
    }
    Ok(rest)
}

/// A character that stands for itself, outside and inside of brackets.
fn push_literal(c: char, out: &mut String) {
    if c.is_alphanumeric() || c == '_' {
        out.push(c);
    } else {
        out.push_str(&format!("\\x{{{:X}}}", c as u32));
    }
}

fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    text.chars().for_each(|c| push_literal(c, &mut out));
    out
}

fn single_char_fragment(text: impl Into<String>) -> TranslatedFragment {
    TranslatedFragment { text: text.into(), greedy: None, length: Some(1) }
}

fn assertion_fragment(text: &str) -> TranslatedFragment {
    TranslatedFragment { text: text.to_owned(), greedy: None, length: Some(0) }
}

impl<'a> Translator<'a> {
    fn take(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn eat(&mut self, text: &str) -> bool {
        match self.rest.strip_prefix(text) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    /// Blanks and comments of the expanded syntax, and `(?#...)`.
    fn skip_comments(&mut self) {
        loop {
            let before = self.rest.len();
            if self.flags.expanded {
                self.rest = self.rest.trim_start();
                if self.rest.starts_with('#') {
                    self.rest = self.rest.find('\n').map_or("", |end| &self.rest[end..]);
                }
            }
            if let Some(comment) = self.rest.strip_prefix("(?#") {
                self.rest = comment.find(')').map_or("", |end| &comment[end + 1..]);
            }
            if self.rest.len() == before {
                return;
            }
        }
    }

    fn alternatives(&mut self) -> Result<TranslatedFragment> {
        let opened = self.opened;
        let mut branches = vec![self.branch()?];
        while self.eat("|") {
            branches.push(self.branch()?);
        }
        if branches.len() == 1 {
            return Ok(branches.remove(0));
        }
        let lengths: Option<Vec<usize>> = branches.iter().map(|branch| branch.length).collect();
        let same = lengths.as_ref().is_some_and(|lengths| lengths.iter().all(|length| *length == lengths[0]));
        if lengths.is_some() && !same && opened == self.opened {
            // The library takes the first that fits, PostgreSQL the longest.
            branches.indirect_sort_by_key(|branch| std::cmp::Reverse(branch.length));
        }
        let length = if same { branches[0].length } else { None };
        let texts: Vec<String> = branches.into_iter().map(|branch| branch.text).collect();
        Ok(TranslatedFragment { text: texts.join("|"), greedy: Some(true), length })
    }

    fn branch(&mut self) -> Result<TranslatedFragment> {
        let mut whole = TranslatedFragment { length: Some(0), ..TranslatedFragment::default() };
        loop {
            self.skip_comments();
            if self.rest.is_empty() || self.rest.starts_with(['|', ')']) {
                return Ok(whole);
            }
            quorate_types::interrupt::spend(8)?;
            let is_constraint = self.rest.starts_with(['^', '$']);
            let start = (self.rest, self.opened, self.closed.len());
            let atom = self.atom()?;
            let piece = self.quantified(atom, start, is_constraint)?;
            whole.text.push_str(&piece.text);
            whole.greedy = whole.greedy.or(piece.greedy);
            whole.length = whole.length.zip(piece.length).and_then(|(a, b)| a.checked_add(b));
        }
    }

    /// An atom with the quantifier after it, if there is one.
    fn quantified(
        &mut self,
        atom: TranslatedFragment,
        start: AtomStart<'a>,
        is_constraint: bool,
    ) -> Result<TranslatedFragment> {
        self.skip_comments();
        // `{1,1}` has a preference, `{1}` has not.
        let is_range =
            !self.rest.starts_with('{') || self.rest.split('}').next().is_some_and(|inside| inside.contains(','));
        let (least, most) = match self.rest.chars().next() {
            Some('*') => (0, None),
            Some('+') => (1, None),
            Some('?') => (0, Some(1)),
            Some('{') if self.rest[1..].starts_with(|c: char| c.is_ascii_digit()) => self.bounds()?,
            _ => return Ok(atom),
        };
        if is_constraint {
            return Err(invalid_regex_error("quantifier operand invalid"));
        }
        self.take();
        let lazy = self.eat("?");
        self.skip_comments();
        let is_next = self.rest.starts_with(['*', '+', '?'])
            || self.rest.strip_prefix('{').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
        if is_next {
            return Err(invalid_regex_error("quantifier operand invalid"));
        }
        if lazy && is_range && (least, most) == (1, Some(1)) && !self.shortest {
            let after = std::mem::replace(&mut self.rest, start.0);
            self.opened = start.1;
            self.closed.truncate(start.2);
            self.shortest = true;
            let atom = self.atom()?;
            self.shortest = false;
            self.rest = after;
            return Ok(TranslatedFragment { greedy: Some(false), ..atom });
        }
        self.repeats = self.repeats.saturating_mul(most.unwrap_or(least).max(1) as usize);
        let bounds = match most {
            Some(most) if most == least => format!("{{{least}}}"),
            Some(most) => format!("{{{least},{most}}}"),
            None => format!("{{{least},}}"),
        };
        let is_fixed = most == Some(least);
        let lazy = lazy || self.shortest;
        Ok(TranslatedFragment {
            text: format!("(?:{}){bounds}{}", atom.text, if lazy && !is_fixed { "?" } else { "" }),
            greedy: if is_fixed && !is_range { atom.greedy } else { Some(!lazy) },
            length: atom
                .length
                .filter(|length| is_fixed || *length == 0)
                .and_then(|length| length.checked_mul(least as usize)),
        })
    }

    /// `{m}`, `{m,}`, `{m,n}`, up to but not including the closing brace.
    fn bounds(&mut self) -> Result<(u32, Option<u32>)> {
        let (inside, _) =
            self.rest[1..].split_once('}').ok_or_else(|| invalid_regex_error("braces {} not balanced"))?;
        let (least, most) = match inside.split_once(',') {
            None => (inside, Some(inside)),
            Some((least, "")) => (least, None),
            Some((least, most)) => (least, Some(most)),
        };
        let wrong = || invalid_regex_error("invalid repetition count(s)");
        let number = |digits: &str| digits.parse::<u32>().ok().filter(|count| *count <= MAX_REPEAT).ok_or_else(wrong);
        let (least, most) = (number(least)?, most.map(number).transpose()?);
        if most.is_some_and(|most| most < least) {
            return Err(wrong());
        }
        self.rest = &self.rest[inside.len() + 1..];
        Ok((least, most))
    }

    fn atom(&mut self) -> Result<TranslatedFragment> {
        let Some(c) = self.take() else { return Ok(assertion_fragment("")) };
        match c {
            '(' => self.group(),
            '[' => self.bracket(),
            '.' => Ok(single_char_fragment(".")),
            '^' => Ok(assertion_fragment("^")),
            '$' => Ok(assertion_fragment("$")),
            '\\' => self.escape(),
            '*' | '+' | '?' => Err(invalid_regex_error("quantifier operand invalid")),
            '{' if self.rest.starts_with(|c: char| c.is_ascii_digit()) => {
                Err(invalid_regex_error("quantifier operand invalid"))
            }
            c => Ok(single_char_fragment(escaped(c.encode_utf8(&mut [0; 4])))),
        }
    }

    fn group(&mut self) -> Result<TranslatedFragment> {
        self.depth += 1;
        if self.depth > MAX_GROUP_DEPTH {
            return Err(too_complex_error());
        }
        let looks = ["?<=", "?<!", "?=", "?!"];
        let open = match looks.iter().find(|look| self.rest.starts_with(**look)) {
            Some(look) => *look,
            None if self.rest.starts_with("?:") => "?:",
            None if self.rest.starts_with('?') => return Err(invalid_regex_error("quantifier operand invalid")),
            None => "",
        };
        self.rest = &self.rest[open.len()..];
        let (is_look, captures) = (looks.contains(&open), open.is_empty() && self.looks == 0);
        self.opened += usize::from(captures);
        self.looks += usize::from(is_look);
        let number = self.opened;
        let inner = self.alternatives()?;
        if !self.eat(")") {
            return Err(invalid_regex_error("parentheses () not balanced"));
        }
        self.depth -= 1;
        self.looks -= usize::from(is_look);
        self.closed.extend(captures.then_some(number));
        if is_look {
            let (behind, negated) = (open.contains('<'), open.ends_with('!'));
            return Ok(self.marker(AssertionMarker::Look { text: inner.text, behind, negated, length: inner.length }));
        }
        Ok(TranslatedFragment { text: format!("({}{})", if captures { "" } else { "?:" }, inner.text), ..inner })
    }

    fn marker(&mut self, marker: AssertionMarker) -> TranslatedFragment {
        // The library repeats at most once what can only match the empty string, so a reference gets a part that never matches.
        let never = if matches!(marker, AssertionMarker::Reference(_)) { r"(?:\z0)?" } else { "" };
        self.markers.push(marker);
        assertion_fragment(&format!("(?P<m{}>){never}", self.markers.len() - 1))
    }

    fn escape(&mut self) -> Result<TranslatedFragment> {
        let Some(c) = self.take() else { return Err(invalid_regex_error("invalid escape \\ sequence")) };
        Ok(match c {
            'A' => assertion_fragment(r"\A"),
            'Z' => assertion_fragment(r"\z"),
            'm' => assertion_fragment(r"\b{start}"),
            'M' => assertion_fragment(r"\b{end}"),
            'y' => assertion_fragment(r"\b"),
            'Y' => assertion_fragment(r"\B"),
            'd' => single_char_fragment("[0-9]"),
            'D' => single_char_fragment("[^0-9]"),
            's' | 'S' | 'w' | 'W' => single_char_fragment(format!("\\{c}")),
            '1'..='9' => self.back_reference(c)?,
            c => {
                let c = self.character(c)?;
                single_char_fragment(escaped(c.encode_utf8(&mut [0; 4])))
            }
        })
    }

    /// `\1`; of several digits, an octal number if there are not so many groups.
    fn back_reference(&mut self, first: char) -> Result<TranslatedFragment> {
        let more = self.rest.bytes().take(2).take_while(u8::is_ascii_digit).count();
        let long = format!("{first}{}", &self.rest[..more]).parse::<usize>().unwrap_or(usize::MAX);
        let mut number = first as usize - '0' as usize;
        if more > 0 && self.closed.contains(&long) {
            number = long;
            self.rest = &self.rest[more..];
        } else if more > 0 {
            let octal = self.character(first)?;
            return Ok(single_char_fragment(escaped(octal.encode_utf8(&mut [0; 4]))));
        }
        if !self.closed.contains(&number) || self.looks > 0 {
            return Err(invalid_regex_error("invalid backreference number"));
        }
        Ok(TranslatedFragment { length: None, ..self.marker(AssertionMarker::Reference(number)) })
    }

    /// The character of an escape whose first letter was read.
    fn character(&mut self, first: char) -> Result<char> {
        let wrong = || invalid_regex_error("invalid escape \\ sequence");
        Ok(match first {
            'a' => '\u{7}',
            'b' => '\u{8}',
            'B' => '\\',
            'c' => char::from((self.take().ok_or_else(wrong)? as u32 & 0x1f) as u8),
            'e' => '\u{1b}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\u{b}',
            'u' | 'U' | 'x' => {
                let digits = self.rest.bytes().take_while(u8::is_ascii_hexdigit).count();
                let length = match first {
                    'u' => 4,
                    'U' => 8,
                    _ => digits,
                };
                let code = self.rest.get(..length).and_then(|digits| u32::from_str_radix(digits, 16).ok());
                let c = code.filter(|_| digits >= length).and_then(char::from_u32).ok_or_else(wrong)?;
                self.rest = &self.rest[length..];
                c
            }
            '0'..='7' => {
                let more = self.rest.bytes().take(2).take_while(|byte| (b'0'..=b'7').contains(byte)).count();
                let code = u32::from_str_radix(&format!("{first}{}", &self.rest[..more]), 8).map_err(|_| wrong())?;
                self.rest = &self.rest[more..];
                char::from_u32(code).ok_or_else(wrong)?
            }
            c if c.is_ascii_alphanumeric() => return Err(wrong()),
            c => c,
        })
    }

    /// `[...]`, after the opening bracket.
    fn bracket(&mut self) -> Result<TranslatedFragment> {
        if self.eat("[:<:]]") {
            return Ok(assertion_fragment(r"\b{start}"));
        }
        if self.eat("[:>:]]") {
            return Ok(assertion_fragment(r"\b{end}"));
        }
        let negated = self.eat("^");
        let mut text = String::from(if negated { "[^" } else { "[" });
        if negated && self.flags.stops_at_newline {
            text.push_str("\\n");
        }
        let mut is_first = true;
        loop {
            if !is_first && self.eat("]") {
                break;
            }
            is_first = false;
            let Some(start) = self.element(&mut text)? else { continue };
            let is_range = self.rest.starts_with('-') && !self.rest.starts_with("-]");
            if !is_range {
                push_literal(start, &mut text);
                continue;
            }
            self.take();
            let Some(end) = self.element(&mut text)? else {
                return Err(invalid_regex_error("invalid character range"));
            };
            if end < start {
                return Err(invalid_regex_error("invalid character range"));
            }
            push_literal(start, &mut text);
            text.push('-');
            push_literal(end, &mut text);
        }
        text.push(']');
        Ok(single_char_fragment(text))
    }

    /// One element of a bracket: a character, or `None` for a class, which is written at once.
    fn element(&mut self, out: &mut String) -> Result<Option<char>> {
        let unbalanced = || invalid_regex_error("brackets [] not balanced");
        let c = self.take().ok_or_else(unbalanced)?;
        let kind = self.rest.chars().next();
        match (c, kind) {
            ('[', Some(kind @ (':' | '=' | '.'))) => {
                let (name, rest) = self.rest[1..].split_once(&format!("{kind}]")).ok_or_else(unbalanced)?;
                self.rest = rest;
                if kind == ':' {
                    out.push_str(
                        named_class_members(name).ok_or_else(|| invalid_regex_error("invalid character class"))?,
                    );
                    return Ok(None);
                }
                let mut chars = name.chars();
                match (chars.next(), chars.next()) {
                    (Some(only), None) => Ok(Some(only)),
                    _ => Err(invalid_regex_error("invalid collating element")),
                }
            }
            ('\\', _) => {
                let escaped = self.take().ok_or_else(unbalanced)?;
                let class = match escaped {
                    'd' => "0-9",
                    'D' => "[^0-9]",
                    's' => r"\s",
                    'S' => r"\S",
                    'w' => r"\w",
                    'W' => r"\W",
                    other => return self.character(other).map(Some),
                };
                out.push_str(class);
                Ok(None)
            }
            (c, _) => Ok(Some(c)),
        }
    }
}

/// The members of a named class.
fn named_class_members(name: &str) -> Option<&'static str> {
    Some(match name {
        "alnum" => r"\p{Alphabetic}\p{Nd}",
        "alpha" => r"\p{Alphabetic}",
        "ascii" => r"\x00-\x7F",
        "blank" => r" \t",
        "cntrl" => r"\p{Cc}",
        "digit" => "0-9",
        "graph" => r"[^\s\p{C}]",
        "lower" => r"\p{Lowercase}",
        "print" => r"[^\p{C}]",
        "punct" => r"\p{P}\p{S}",
        "space" => r"\s",
        "upper" => r"\p{Uppercase}",
        "word" => r"\w",
        "xdigit" => "0-9A-Fa-f",
        _ => return None,
    })
}
