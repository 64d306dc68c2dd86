//! CSV as people and spreadsheets write it, made into the CSV that COPY reads, line by line.
//!
//! | in the file | COPY would | here |
//! |---|---|---|
//! | a quote inside of a field: `12" pipe` | begin a quoted part, and join rows | the quote is data |
//! | a quote after the closing one | the same | an error |
//! | a blank line, with several columns | fail | left out |
//! | different line endings | fail | all are LF, except within quotes |
//! | `\.` alone | end the data | a value |
//! | `04.03.2024` for a date | read it month first | an error, unless the order was chosen |

use crate::client::SqlError;

/// The state between the lines of one file.
#[derive(Debug, Default)]
pub(super) struct Tidy {
    delimiter: u8,
    /// With one column, a blank line is a NULL.
    skips_blanks: bool,
    /// The fields whose dates would be read month first, although the user has not said so.
    dates: Vec<usize>,
    /// The first of them that could also be read day first, with its line.
    pub(super) unclear_date: Option<(usize, String)>,
    /// The field that is open at the end of the last line, within quotes.
    open: Option<usize>,
    /// Lines of the file so far, and before the first one given.
    lines: usize,
    skipped: usize,
    /// The lines that were left out, ascending.
    blanks: Vec<usize>,
}

impl Tidy {
    pub(super) fn new(delimiter: u8) -> Tidy {
        Tidy { delimiter, ..Tidy::default() }
    }

    /// The same for a load into so many columns, which begins after `skipped` lines.
    pub(super) fn loading(self, columns: usize, dates: Vec<usize>, skipped: usize) -> Tidy {
        Tidy { skips_blanks: columns > 1, dates, lines: skipped, skipped, ..self }
    }

    /// Whether the text so far ends within quotes.
    pub(super) fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// The line of the file that COPY knows by this number.
    pub(super) fn line_in_file(&self, line: usize) -> usize {
        self.blanks.iter().fold(line + self.skipped, |line, blank| line + usize::from(*blank <= line))
    }

    /// Appends the next line, which has its ending, to `out`.
    pub(super) fn line(&mut self, line: &[u8], out: &mut Vec<u8>) -> Result<(), SqlError> {
        self.lines += 1 + line.trim_ascii_end().iter().filter(|byte| **byte == b'\n').count();
        let length = line.iter().rposition(|byte| !matches!(byte, b'\r' | b'\n')).map_or(0, |last| last + 1);
        let (mut rest, ending) = line.split_at(length);
        let is_blank = rest.iter().all(|byte| byte.is_ascii_whitespace() && *byte != self.delimiter);
        if self.skips_blanks && is_blank && !self.is_open() {
            self.blanks.push(self.lines);
            return Ok(());
        }
        for field in self.open.unwrap_or(0).. {
            rest = &rest[self.field(field, rest, out)?..];
            let Some((delimiter, behind)) = rest.split_first() else { break };
            out.push(*delimiter);
            rest = behind;
        }
        out.extend_from_slice(if self.is_open() || ending.is_empty() { ending } else { b"\n" });
        Ok(())
    }

    /// Appends the field at the start of `text`, or its part in this line; returns its length.
    fn field(&mut self, field: usize, text: &[u8], out: &mut Vec<u8>) -> Result<usize, SqlError> {
        let delimiter = self.delimiter;
        let end_from = |at: usize| at + text[at..].iter().take_while(|byte| **byte != delimiter).count();
        let lead = text.iter().take_while(|byte| **byte == b' ' && delimiter != b' ').count();
        let inside = match self.open.take() {
            Some(_) => 0,
            None if text.get(lead) == Some(&b'"') => lead + 1,
            None => {
                let value = &text[..end_from(0)];
                self.check_date(field, value)?;
                push_value(value, out);
                return Ok(value.len());
            }
        };
        let Some(closing) = closing_quote(text, inside) else {
            self.open = Some(field);
            out.extend_from_slice(text);
            return Ok(text.len());
        };
        let end = end_from(closing);
        if text[closing + 1..end].contains(&b'"') {
            let message = format!("line {}: field {} has a quote after its closing quote", self.lines, field + 1);
            return Err(SqlError::usage(message).with_hint("Within quotes, a quote is written twice."));
        }
        self.check_date(field, &text[inside..closing])?;
        out.extend_from_slice(&text[..end]);
        Ok(end)
    }

    fn check_date(&mut self, field: usize, value: &[u8]) -> Result<(), SqlError> {
        if !self.dates.contains(&field) {
            return Ok(());
        }
        let value = String::from_utf8_lossy(value);
        let date = value.split_whitespace().next().unwrap_or_default();
        let parts: Vec<&str> = date.split(['.', '/', '-']).collect();
        let number = |text: &str| text.parse::<u8>().ok().filter(|_| text.len() <= 2);
        let [first, second, _] = parts[..] else { return Ok(()) };
        let (Some(first), Some(second @ ..=12)) = (number(first), number(second)) else { return Ok(()) };
        if first == second {
            return Ok(());
        }
        if date.contains('.') {
            let message = format!("line {}: \"{date}\" would be read month first", self.lines);
            return Err(SqlError::usage(message).with_hint(CHOOSE_ORDER));
        }
        self.unclear_date.get_or_insert((self.lines, date.to_owned()));
        Ok(())
    }
}

pub(super) const CHOOSE_ORDER: &str = "Say in which order dates are written: --dates dmy, or --dates mdy.";

/// Where the quoted part ends that goes on at `at`.
fn closing_quote(text: &[u8], mut at: usize) -> Option<usize> {
    loop {
        at += text[at..].iter().position(|byte| *byte == b'"')?;
        if text.get(at + 1) != Some(&b'"') {
            return Some(at);
        }
        at += 2;
    }
}

/// Appends a value that had no quotes, within quotes if COPY would misread it.
fn push_value(value: &[u8], out: &mut Vec<u8>) {
    if !value.contains(&b'"') && value != b"\\." {
        return out.extend_from_slice(value);
    }
    out.push(b'"');
    out.extend(value.iter().flat_map(|byte| std::iter::repeat_n(*byte, 1 + usize::from(*byte == b'"'))));
    out.push(b'"');
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tidied(tidy: &mut Tidy, text: &str) -> Result<String, String> {
        let mut out = Vec::new();
        for line in text.split_inclusive('\n') {
            tidy.line(line.as_bytes(), &mut out).map_err(|error| error.message)?;
        }
        Ok(String::from_utf8(out).unwrap())
    }

    #[test]
    fn only_what_copy_would_misread_is_changed() {
        let of = |text| tidied(&mut Tidy::new(b',').loading(2, vec![1], 0), text);
        for same in ["a,\"b\r\n\"\n,\n", "\"a,\"\"\n\n\"\"\", \"b,c\"\n", "\"a\"b,\"\"", "04.03.2024,03.03.2024\n"] {
            assert_eq!(of(same).as_deref(), Ok(same));
        }
        assert_eq!(of("1,12\" pipe\r\n \r\n\\.,8\"").unwrap(), "1,\"12\"\" pipe\"\n\"\\.\",\"8\"\"\"");
        assert_eq!(of("a,b\n\"x \"y\" z\",1").unwrap_err(), "line 2: field 1 has a quote after its closing quote");
        assert_eq!(of("\"a\n\",\"04.03.2024 10:00\"").unwrap_err(), "line 2: \"04.03.2024\" would be read month first");
    }

    #[test]
    fn lines_are_counted_as_in_the_file() {
        let mut tidy = Tidy::new(b',').loading(2, vec![0], 1);
        tidied(&mut tidy, "a,b\n\n\n2024-03-04,\n\n4/3/2024,\n").unwrap();
        assert_eq!([1, 2, 3].map(|line| tidy.line_in_file(line)), [2, 5, 7]);
        assert_eq!(tidy.unclear_date, Some((7, "4/3/2024".to_owned())));
    }
}
