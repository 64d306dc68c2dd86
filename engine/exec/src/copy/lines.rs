//! Finds the line ends in COPY data: newlines that are neither quoted nor escaped.
//!
//! The first line fixes the terminator for all: a newline, a carriage return, or both. A different terminator later is
//! an error, because it would be lost silently.

use super::{Layout, bad_format_error};
use quorate_types::error::Error;

/// The line terminator of the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LineEnding {
    Newline,
    Return,
    Both,
}

/// A scan for the end of a line, which resumes where it stopped when more data arrive.
#[derive(Debug, Default)]
pub struct LineScanner {
    ending: Option<LineEnding>,
    in_quotes: bool,
    after_escape: bool,
    /// The byte before was a backslash of the text layout.
    after_backslash: bool,
    /// Newlines inside of quotes in the present line.
    pub inner_lines: u64,
}

impl LineScanner {
    /// Whether the present line ends inside of a quoted field.
    pub fn is_in_quotes(&self) -> bool {
        self.in_quotes
    }

    /// Scans from `at`. `Ok(Some((end, next)))`: the line ends before `end`, and the next begins at `next`. Otherwise
    /// more data are needed, and `at` is where to resume.
    pub fn find_line_end(
        &mut self,
        data: &[u8],
        at: &mut usize,
        layout: &Layout,
        is_all: bool,
    ) -> Result<Option<(usize, usize)>, Error> {
        while let Some(byte) = self.skip_plain_bytes(data, at, layout) {
            if byte == b'\r' && !self.is_quoted_or_escaped() && *at + 1 == data.len() && !is_all {
                // Only the next chunk shows whether a newline follows.
                return Ok(None);
            }
            let here = *at;
            *at += 1;
            if layout.csv {
                self.track_quotes(byte, layout);
            } else if std::mem::take(&mut self.after_backslash) {
                continue;
            } else if byte == b'\\' {
                self.after_backslash = true;
                continue;
            }
            if !matches!(byte, b'\r' | b'\n') {
                continue;
            }
            if self.in_quotes {
                let counted = if self.ending == Some(LineEnding::Newline) { b'\n' } else { b'\r' };
                self.inner_lines += u64::from(byte == counted);
                continue;
            }
            let found = match (byte, data.get(*at)) {
                (b'\r', Some(b'\n')) if self.ending != Some(LineEnding::Return) => {
                    *at += 1;
                    LineEnding::Both
                }
                (b'\r', _) => LineEnding::Return,
                _ => LineEnding::Newline,
            };
            if *self.ending.get_or_insert(found) != found {
                return Err(mixed_line_ending_error(found, layout.csv));
            }
            return Ok(Some((here, *at)));
        }
        Ok(None)
    }

    /// Moves `at` to the next byte that may change the state, and returns that byte.
    fn skip_plain_bytes(&self, data: &[u8], at: &mut usize, layout: &Layout) -> Option<u8> {
        // An escape other than the quote is rare, and would be a fourth byte to search for.
        let has_own_escape = layout.csv && self.in_quotes && layout.escape != layout.quote;
        if !self.after_backslash && !has_own_escape {
            let special = if layout.csv { layout.quote } else { b'\\' };
            *at = memchr::memchr3(b'\n', b'\r', special, data.get(*at..)?).map_or(data.len(), |found| *at + found);
        }
        data.get(*at).copied()
    }

    fn is_quoted_or_escaped(&self) -> bool {
        self.in_quotes || self.after_backslash
    }

    fn track_quotes(&mut self, byte: u8, layout: &Layout) {
        // A doubled quote closes and opens again, which needs no escape.
        let is_escape = byte == layout.escape && layout.escape != layout.quote;
        if is_escape && self.in_quotes {
            self.after_escape = !self.after_escape;
        }
        if byte == layout.quote && !self.after_escape {
            self.in_quotes = !self.in_quotes;
        }
        if !is_escape {
            self.after_escape = false;
        }
    }
}

/// The error for a terminator that differs from that of the earlier lines.
fn mixed_line_ending_error(found: LineEnding, csv: bool) -> Error {
    let (what, hint) = match (found == LineEnding::Newline, csv) {
        (true, true) => ("unquoted newline found in data", "Use quoted CSV field to represent newline."),
        (true, false) => ("literal newline found in data", "Use \"\\n\" to represent newline."),
        (false, true) => {
            ("unquoted carriage return found in data", "Use quoted CSV field to represent carriage return.")
        }
        (false, false) => ("literal carriage return found in data", "Use \"\\r\" to represent carriage return."),
    };
    bad_format_error(what)
        .with_detail("This line ends differently from the first: the data mix LF, CRLF or CR.")
        .with_hint(hint)
}
