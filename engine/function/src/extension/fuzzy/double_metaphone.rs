//! Lawrence Philips's Double Metaphone: a usual and an alternative code for a name, of at most four sounds.

use super::Letters;
use quorate_types::error::Result;
use quorate_types::interrupt;

const LENGTH: usize = 4;

/// The usual sound, the alternative one, and the number of letters that they stand for.
type Sound = (&'static str, &'static str, isize);

const fn both(sound: &'static str, letters: isize) -> Sound {
    (sound, sound, letters)
}

pub(super) fn codes(word: &Letters) -> Result<(String, String)> {
    let mut is_slavic_or_germanic = false;
    for at in 0..word.length {
        interrupt::spend(1)?;
        is_slavic_or_germanic |= matches!(word.rest(at), [b'W' | b'K', ..] | [b'C', b'Z', ..]);
    }
    let mut place = Place { word, at: word.has(0, "GN|KN|PN|WR|PS").into(), is_slavic_or_germanic };
    let (mut usual, mut other) = (String::new(), String::new());
    while place.at < word.length && usual.len().min(other.len()) < LENGTH {
        interrupt::spend(8)?;
        let (first, second, letters) = place.sound();
        for (code, sound) in [(&mut usual, first), (&mut other, second)] {
            code.push_str(sound);
            code.truncate(LENGTH);
        }
        place.at += letters;
    }
    Ok((usual, other))
}

struct Place<'a> {
    word: &'a Letters,
    at: isize,
    is_slavic_or_germanic: bool,
}

impl Place<'_> {
    fn has(&self, offset: isize, spellings: &str) -> bool {
        self.word.has(self.at + offset, spellings)
    }

    fn is_vowel(&self, offset: isize) -> bool {
        self.has(offset, "A|E|I|O|U|Y")
    }

    fn is_last(&self, offset: isize) -> bool {
        self.at + offset == self.word.length - 1
    }

    fn begins_germanic(&self) -> bool {
        self.word.has(0, "VAN |VON |SCH")
    }

    /// Two letters if one of these follows, else one.
    fn with(&self, following: &str) -> isize {
        1 + isize::from(self.has(1, following))
    }

    fn sound(&self) -> Sound {
        match self.word.at(self.at) {
            _ if self.at == 0 && self.is_vowel(0) => both("A", 1),
            b'B' => both("P", self.with("B")),
            b'C' => self.c(),
            b'D' if self.has(1, "GE|GI|GY") => both("J", 3),
            b'D' if self.has(1, "G") => both("TK", 2),
            b'D' => both("T", self.with("D|T")),
            b'F' => both("F", self.with("F")),
            b'G' if self.has(1, "H") => self.gh(),
            b'G' => self.g(),
            b'H' if (self.at == 0 || self.is_vowel(-1)) && self.is_vowel(1) => both("H", 2),
            b'J' => self.j(),
            b'K' => both("K", self.with("K")),
            b'L' if self.has(1, "L") && self.is_spanish_ll() => ("L", "", 2),
            b'L' => both("L", self.with("L")),
            b'M' if self.has(-1, "UMB") && (self.is_last(1) || self.has(2, "ER")) => both("M", 2),
            b'M' => both("M", self.with("M")),
            b'N' => both("N", self.with("N")),
            b'P' if self.has(1, "H") => both("F", 2),
            b'P' => both("P", self.with("B|P")),
            b'Q' => both("K", self.with("Q")),
            b'R' if self.is_last(0) && !self.is_slavic_or_germanic && self.has(-2, "IE") && !self.has(-4, "ME|MA") => {
                ("", "R", 1)
            }
            b'R' => both("R", self.with("R")),
            b'S' => self.s(),
            b'T' if self.has(1, "ION|IA|CH") => both("X", 3),
            b'T' if self.has(1, "H|TH") && (self.has(2, "OM|AM") || self.begins_germanic()) => both("T", 2),
            b'T' if self.has(1, "H|TH") => ("0", "T", 2),
            b'T' => both("T", self.with("D|T")),
            b'V' => both("F", self.with("V")),
            b'W' => self.w(),
            b'X' if self.at == 0 => both("S", 1),
            b'X' if self.is_last(0) && self.has(-2, "AU|OU") => both("", 1),
            b'X' => both("KS", self.with("C|X")),
            b'Z' if self.has(1, "H") => both("J", 2),
            b'Z' if self.has(1, "ZO|ZI|ZA") || self.is_slavic_or_germanic && self.at > 0 && !self.has(-1, "T") => {
                ("S", "TS", self.with("Z"))
            }
            b'Z' => both("S", self.with("Z")),
            // PostgreSQL takes these bytes for the Ç and Ñ of Latin-1 in any encoding, and stored codes must stay equal.
            0xc7 => both("S", 1),
            0xd1 => both("N", 1),
            _ => both("", 1),
        }
    }

    fn c(&self) -> Sound {
        let is_ach = self.at > 1 && !self.is_vowel(-2) && self.has(-1, "ACH");
        match () {
            () if is_ach && (!self.has(2, "I|E") || self.has(-2, "BACHER|MACHER")) => both("K", 2),
            () if self.at == 0 && self.has(0, "CAESAR") => both("S", 2),
            () if self.has(1, "H") => self.ch(),
            () if self.has(1, "Z") && !self.has(-2, "WI") => ("S", "X", 2),
            () if self.has(1, "CIA") => both("X", 3),
            () if self.has(1, "C") && !(self.at == 1 && self.has(-1, "M")) => match () {
                () if !self.has(2, "I|E|H") || self.has(2, "HU") => both("K", 2),
                () if self.at == 1 && self.has(-1, "A") || self.has(-1, "UCCEE|UCCES") => both("KS", 3),
                () => both("X", 3),
            },
            () if self.has(1, "K|G|Q") => both("K", 2),
            () if self.has(1, "IO|IE|IA") => ("S", "X", 2),
            () if self.has(1, "I|E|Y") => both("S", 2),
            () if self.has(1, " C| Q| G") => both("K", 3),
            () if self.has(1, "CE|CI") => both("K", 1),
            () => both("K", self.with("C")),
        }
    }

    fn ch(&self) -> Sound {
        let is_greek = self.at == 0 && self.has(1, "HARAC|HARIS|HOR|HYM|HIA|HEM") && !self.has(0, "CHORE");
        let precedes_consonant = (self.at == 0 || self.has(-1, "A|O|U|E")) && self.has(2, "L|R|N|M|B|H|F|V|W| ");
        let is_hard = self.begins_germanic() || self.has(-2, "ORCHES|ARCHIT|ORCHID") || self.has(2, "T|S");
        match () {
            () if self.has(2, "IA") => both("K", 2),
            () if self.at > 0 && self.has(2, "AE") => ("K", "X", 2),
            () if is_greek || is_hard || precedes_consonant => both("K", 2),
            () if self.at == 0 => both("X", 2),
            () if self.word.has(0, "MC") => both("K", 2),
            () => ("X", "K", 2),
        }
    }

    fn gh(&self) -> Sound {
        let sound = match () {
            () if self.at == 0 && self.has(2, "I") => "J",
            () if !self.is_vowel(-1) => "K",
            () if self.has(-2, "B|H|D") || self.has(-3, "B|H|D") || self.has(-4, "B|H") => "",
            () if self.has(-1, "U") && self.has(-3, "C|G|L|R|T") => "F",
            () if self.has(-1, "I") => "",
            () => "K",
        };
        both(sound, 2)
    }

    fn g(&self) -> Sound {
        let is_exception = self.word.has(0, "DANGER|RANGER|MANGER") || self.has(-1, "E|I|RGY|OGY");
        match () {
            () if self.has(1, "N") => match () {
                () if self.is_slavic_or_germanic => both("KN", 2),
                () if self.at == 1 && self.is_vowel(-1) => ("KN", "N", 2),
                () if self.has(2, "EY") => both("KN", 2),
                () => ("N", "KN", 2),
            },
            () if self.has(1, "LI") && !self.is_slavic_or_germanic => ("KL", "L", 2),
            () if self.at == 0 && self.has(1, "Y|ES|EP|EB|EL|EY|IB|IL|IN|IE|EI|ER") => ("K", "J", 2),
            () if self.has(1, "ER|Y") && !is_exception => ("K", "J", 2),
            () if self.has(1, "E|I|Y") || self.has(-1, "AGGI|OGGI") => match () {
                () if self.begins_germanic() || self.has(1, "ET") => both("K", 2),
                () if self.has(1, "IER ") => both("J", 2),
                () => ("J", "K", 2),
            },
            () => both("K", self.with("G")),
        }
    }

    fn j(&self) -> Sound {
        let letters = self.with("J");
        match () {
            () if self.word.has(0, "JOSE ") && self.at == 0 || self.word.has(0, "SAN ") => both("H", 1),
            () if self.has(0, "JOSE") => ("J", "H", 1),
            () if self.at == 0 => ("J", "A", letters),
            () if self.is_vowel(-1) && !self.is_slavic_or_germanic && self.has(1, "A|O") => ("J", "H", letters),
            () if self.is_last(0) => ("J", "", letters),
            () if self.has(1, "L|T|K|S|N|M|B|Z") || self.has(-1, "S|K|L") => both("", letters),
            () => both("J", letters),
        }
    }

    fn is_spanish_ll(&self) -> bool {
        let ends_spanish = self.word.has(self.word.length - 2, "AS|OS") || self.word.has(self.word.length - 1, "A|O");
        self.is_last(2) && self.has(-1, "ILLO|ILLA|ALLE") || ends_spanish && self.has(-1, "ALLE")
    }

    fn s(&self) -> Sound {
        match () {
            () if self.has(-1, "ISL|YSL") => both("", 1),
            () if self.at == 0 && self.has(0, "SUGAR") => ("X", "S", 1),
            () if self.has(1, "HEIM|HOEK|HOLM|HOLZ") => both("S", 2),
            () if self.has(1, "H") => both("X", 2),
            () if self.has(1, "IO|IA") => ("S", if self.is_slavic_or_germanic { "S" } else { "X" }, 3),
            () if self.at == 0 && self.has(1, "M|N|L|W") || self.has(1, "Z") => ("S", "X", self.with("Z")),
            () if self.has(1, "CHER|CHEN") => ("X", "SK", 3),
            () if self.has(1, "CHOO|CHUY|CHED|CHEM") => both("SK", 3),
            () if self.has(1, "CH") && self.at == 0 && !self.is_vowel(3) && !self.has(3, "W") => ("X", "S", 3),
            () if self.has(1, "CH") => both("X", 3),
            () if self.has(1, "CI|CE|CY") => both("S", 3),
            () if self.has(1, "C") => both("SK", 3),
            () if self.is_last(0) && self.has(-2, "AI|OI") => ("", "S", 1),
            () => both("S", self.with("S")),
        }
    }

    fn w(&self) -> Sound {
        match () {
            () if self.has(1, "R") => both("R", 2),
            () if self.at == 0 && self.has(1, "ICZ|ITZ") => ("ATS", "FFX", 4),
            () if self.at == 0 && self.is_vowel(1) => ("A", "F", 1),
            () if self.at == 0 && self.has(1, "H") => both("A", 1),
            () if self.is_last(0) && self.is_vowel(-1) => ("", "F", 1),
            () if self.has(-1, "EWSKI|EWSKY|OWSKI|OWSKY") || self.word.has(0, "SCH") => ("", "F", 1),
            () if self.has(1, "ICZ|ITZ") => ("TS", "FX", 4),
            () => both("", 1),
        }
    }
}
