//! Breaks lines to a width in columns of the terminal. The lines have no control characters.
//!
//! Invariant: a cut never ends inside a number, and a break does so only if the number is longer than a line.

use super::width;
use unicode_width::UnicodeWidthChar as _;

/// Asks for the wide form of the character before it.
const EMOJI_SELECTOR: char = '\u{FE0F}';

/// The length in bytes of the longest prefix that fits into `most` columns.
fn fitting_len(text: &str, most: usize) -> usize {
    let mut used = 0;
    let is_beyond = |(_, c): &(usize, char)| {
        used += if *c == EMOJI_SELECTOR { 1 } else { c.width().unwrap_or(0) };
        used > most
    };
    text.char_indices().find(is_beyond).map_or(text.len(), |(at, _)| at)
}

/// Moves the end of a prefix back to the start of the number that it would divide.
fn before_number(text: &str, end: usize) -> usize {
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let (head, tail) = text.split_at(end);
    let continues = tail.trim_start_matches(['.', 'e', 'E', '+', '-']).starts_with(|c: char| c.is_ascii_digit());
    let kept = head.trim_end_matches(is_numeric);
    // Digits among letters, as in a hash, are no number.
    if continues && !kept.ends_with(char::is_alphabetic) { kept.len() } else { end }
}

/// The start of a text and `…`, in at most `most` columns.
pub(super) fn cut(text: &str, most: usize) -> String {
    let end = before_number(text, fitting_len(text, most.saturating_sub(1)));
    format!("{}…", &text[..end])
}

/// Splits off a first line of at most `most` columns, after a space or a separator if one is near its end. The line
/// has at least one character.
pub(super) fn split_line(text: &str, most: usize) -> (&str, &str) {
    let end = fitting_len(text, most);
    let (head, tail) = text.split_at(end);
    if tail.is_empty() || (tail.starts_with(' ') && end > 0) {
        return (head, tail.strip_prefix(' ').unwrap_or(tail));
    }
    let after = |separators: &[char]| head.rfind(separators).map(|at| at + 1).filter(|at| *at > end / 3);
    let at = after(&[' ']).or_else(|| after(&[',', ';', '_', '/', '('])).unwrap_or_else(|| before_number(text, end));
    text.split_at(if at > 0 { at } else { end.max(text.ceil_char_boundary(1)) })
}

/// A line as several of at most `most` columns. Those after the first are indented by `hang` more than it is.
pub(crate) fn wrap(line: &str, most: usize, hang: usize) -> Vec<String> {
    let mut rest = line.trim_start_matches(' ');
    // Deep indentation must leave room for the text.
    let limit = |indent: usize| indent.min(most * 2 / 3);
    let first = line.len() - rest.len();
    let (mut lines, mut indent) = (Vec::new(), limit(first));
    if width(line) <= most {
        return vec![line.to_owned()];
    }
    while !rest.is_empty() {
        let (head, tail) = split_line(rest, most - indent);
        lines.push(format!("{:indent$}{}", "", head.trim_end()));
        (rest, indent) = (tail.trim_start_matches(' '), limit(first + hang));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_drops_the_whole_of_a_number() {
        assert_eq!([8, 9, 10].map(|most| cut("{10,20.75,3}", most)), ["{10,…", "{10,…", "{10,20.75…"]);
        assert_eq!(cut("a 1e+10 b", 4), "a …");
    }

    #[test]
    fn wrapped_lines_fit_and_lose_nothing() {
        let line = "      日本語 a_b,c 1234567890.5 e\u{301}❤\u{FE0F} (x)";
        for most in 6..40 {
            let lines = wrap(line, most, 4);
            assert!(lines.iter().all(|line| width(line) <= most), "{lines:?}");
            assert_eq!(lines.concat().replace(' ', ""), line.replace(' ', ""));
        }
    }
}
