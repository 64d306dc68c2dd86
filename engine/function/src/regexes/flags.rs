//! Options of regular expressions, as letters after the pattern or within it.

use quorate_types::error::{Error, Result, SqlState};

/// How a pattern is read and matched.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RegexFlags {
    /// `i`: upper and lower case are the same.
    pub fold: bool,
    /// `q`: the pattern is plain text.
    pub literal: bool,
    /// `x`: blanks and comments in the pattern have no meaning.
    pub expanded: bool,
    /// `n`, `p`: a point and `[^...]` do not match a newline.
    pub stops_at_newline: bool,
    /// `n`, `w`: `^` and `$` match at every line.
    pub anchors_at_newline: bool,
    /// `g`, which belongs to functions: all matches instead of the first.
    pub global: bool,
}

impl RegexFlags {
    /// Only the case is ignored, or nothing.
    pub fn with_ignore_case(fold: bool) -> RegexFlags {
        RegexFlags { fold, ..RegexFlags::default() }
    }

    /// Takes a letter; false if it is none of the options. `b` asks for another syntax, which is refused.
    pub(super) fn set(&mut self, letter: char) -> Result<bool> {
        let newlines = |stops, anchors| (stops, anchors);
        match letter {
            'i' => self.fold = true,
            'c' => self.fold = false,
            'q' => self.literal = true,
            'x' => self.expanded = true,
            't' => self.expanded = false,
            'e' => {}
            'n' | 'm' => (self.stops_at_newline, self.anchors_at_newline) = newlines(true, true),
            'p' => (self.stops_at_newline, self.anchors_at_newline) = newlines(true, false),
            'w' => (self.stops_at_newline, self.anchors_at_newline) = newlines(false, true),
            's' => (self.stops_at_newline, self.anchors_at_newline) = newlines(false, false),
            'b' => {
                let hint = "Write the pattern as an advanced regular expression.";
                return Err(Error::unsupported("basic regular expressions are not supported", hint));
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Reads the letters that a function was given; SQLSTATE 22023 for others.
    pub fn parse(letters: &str) -> Result<RegexFlags> {
        let mut flags = RegexFlags::default();
        for letter in letters.chars() {
            quorate_types::interrupt::spend(1)?;
            if letter == 'g' {
                flags.global = true;
            } else if !flags.set(letter)? {
                let message = format!("invalid regular expression option: \"{letter}\"");
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
        }
        Ok(flags)
    }
}
