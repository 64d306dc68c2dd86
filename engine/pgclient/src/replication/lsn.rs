//! Positions in a stream of changes.

use super::MalformedMessage;
use std::fmt;
use std::str::FromStr;

/// A log sequence number, written as two hexadecimal halves: `16/B374D848`. Zero stands for no position.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lsn(pub u64);

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 & 0xffff_ffff)
    }
}

impl fmt::Debug for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Lsn {
    type Err = MalformedMessage;

    fn from_str(text: &str) -> Result<Lsn, MalformedMessage> {
        let half = |digits: &str| {
            let is_plain = digits.len() <= 8 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
            u64::from_str_radix(digits, 16).ok().filter(|_| is_plain)
        };
        let position = text.split_once('/').and_then(|(high, low)| Some(half(high)? << 32 | half(low)?));
        position.map(Lsn).ok_or(MalformedMessage("a position is not of the form 16/B374D848"))
    }
}
