//! Lawrence Philips's Double Metaphone: a usual and an alternative code for a name, of at most four sounds.

use super::UppercaseWord;
use quorate_types::error::Result;
use quorate_types::interrupt;

const MAX_CODE_LEN: usize = 4;

/// The usual sound, the alternative one, and the number of letters that they stand for.
type PhoneticStep = (&'static str, &'static str, isize);

const fn same_for_both_codes(sound: &'static str, letters: isize) -> PhoneticStep {
    (sound, sound, letters)
}

pub(super) fn codes(word: &UppercaseWord) -> Result<(String, String)> {
    let mut is_slavic_or_germanic = false;
    for at in 0..word.length {
        interrupt::spend(1)?;
        is_slavic_or_germanic |= matches!(word.rest(at), [b'W' | b'K', ..] | [b'C', b'Z', ..]);
    }
    let mut place = WordCursor { word, at: word.matches_at(0, "GN|KN|PN|WR|PS").into(), is_slavic_or_germanic };
    let (mut usual, mut other) = (String::new(), String::new());
    while place.at < word.length && usual.len().min(other.len()) < MAX_CODE_LEN {
        interrupt::spend(8)?;
        let (first, second, letters) = place.sound();
        for (code, sound) in [(&mut usual, first), (&mut other, second)] {
            code.push_str(sound);
            code.truncate(MAX_CODE_LEN);
        }
        place.at += letters;
    }
    Ok((usual, other))
}

struct WordCursor<'a> {
    word: &'a UppercaseWord,
    at: isize,
    is_slavic_or_germanic: bool,
}

impl WordCursor<'_> {
    fn matches_at(&self, offset: isize, spellings: &str) -> bool {
        self.word.matches_at(self.at + offset, spellings)
    }

    fn is_vowel(&self, offset: isize) -> bool {
        self.matches_at(offset, "A|E|I|O|U|Y")
    }

    fn is_last(&self, offset: isize) -> bool {
        self.at + offset == self.word.length - 1
    }

    fn begins_germanic(&self) -> bool {
        self.word.matches_at(0, "VAN |VON |SCH")
    }

    /// Two letters if one of these follows, else one.
    fn letters_consumed(&self, following: &str) -> isize {
        1 + isize::from(self.matches_at(1, following))
    }

    fn sound(&self) -> PhoneticStep {
        match self.word.at(self.at) {
            _ if self.at == 0 && self.is_vowel(0) => same_for_both_codes("A", 1),
            b'B' => same_for_both_codes("P", self.letters_consumed("B")),
            b'C' => self.sound_of_c(),
            b'D' if self.matches_at(1, "GE|GI|GY") => same_for_both_codes("J", 3),
            b'D' if self.matches_at(1, "G") => same_for_both_codes("TK", 2),
            b'D' => same_for_both_codes("T", self.letters_consumed("D|T")),
            b'F' => same_for_both_codes("F", self.letters_consumed("F")),
            b'G' if self.matches_at(1, "H") => self.sound_of_gh(),
            b'G' => self.sound_of_g(),
            b'H' if (self.at == 0 || self.is_vowel(-1)) && self.is_vowel(1) => same_for_both_codes("H", 2),
            b'J' => self.sound_of_j(),
            b'K' => same_for_both_codes("K", self.letters_consumed("K")),
            b'L' if self.matches_at(1, "L") && self.is_spanish_ll() => ("L", "", 2),
            b'L' => same_for_both_codes("L", self.letters_consumed("L")),
            b'M' if self.matches_at(-1, "UMB") && (self.is_last(1) || self.matches_at(2, "ER")) => {
                same_for_both_codes("M", 2)
            }
            b'M' => same_for_both_codes("M", self.letters_consumed("M")),
            b'N' => same_for_both_codes("N", self.letters_consumed("N")),
            b'P' if self.matches_at(1, "H") => same_for_both_codes("F", 2),
            b'P' => same_for_both_codes("P", self.letters_consumed("B|P")),
            b'Q' => same_for_both_codes("K", self.letters_consumed("Q")),
            b'R' if self.is_last(0)
                && !self.is_slavic_or_germanic
                && self.matches_at(-2, "IE")
                && !self.matches_at(-4, "ME|MA") =>
            {
                ("", "R", 1)
            }
            b'R' => same_for_both_codes("R", self.letters_consumed("R")),
            b'S' => self.sound_of_s(),
            b'T' if self.matches_at(1, "ION|IA|CH") => same_for_both_codes("X", 3),
            b'T' if self.matches_at(1, "H|TH") && (self.matches_at(2, "OM|AM") || self.begins_germanic()) => {
                same_for_both_codes("T", 2)
            }
            b'T' if self.matches_at(1, "H|TH") => ("0", "T", 2),
            b'T' => same_for_both_codes("T", self.letters_consumed("D|T")),
            b'V' => same_for_both_codes("F", self.letters_consumed("V")),
            b'W' => self.sound_of_w(),
            b'X' if self.at == 0 => same_for_both_codes("S", 1),
            b'X' if self.is_last(0) && self.matches_at(-2, "AU|OU") => same_for_both_codes("", 1),
            b'X' => same_for_both_codes("KS", self.letters_consumed("C|X")),
            b'Z' if self.matches_at(1, "H") => same_for_both_codes("J", 2),
            b'Z' if self.matches_at(1, "ZO|ZI|ZA")
                || self.is_slavic_or_germanic && self.at > 0 && !self.matches_at(-1, "T") =>
            {
                ("S", "TS", self.letters_consumed("Z"))
            }
            b'Z' => same_for_both_codes("S", self.letters_consumed("Z")),
            // PostgreSQL takes these bytes for the Ç and Ñ of Latin-1 in any encoding, and stored codes must stay equal.
            0xc7 => same_for_both_codes("S", 1),
            0xd1 => same_for_both_codes("N", 1),
            _ => same_for_both_codes("", 1),
        }
    }

    fn sound_of_c(&self) -> PhoneticStep {
        let is_ach = self.at > 1 && !self.is_vowel(-2) && self.matches_at(-1, "ACH");
        match () {
            () if is_ach && (!self.matches_at(2, "I|E") || self.matches_at(-2, "BACHER|MACHER")) => {
                same_for_both_codes("K", 2)
            }
            () if self.at == 0 && self.matches_at(0, "CAESAR") => same_for_both_codes("S", 2),
            () if self.matches_at(1, "H") => self.sound_of_ch(),
            () if self.matches_at(1, "Z") && !self.matches_at(-2, "WI") => ("S", "X", 2),
            () if self.matches_at(1, "CIA") => same_for_both_codes("X", 3),
            () if self.matches_at(1, "C") && !(self.at == 1 && self.matches_at(-1, "M")) => match () {
                () if !self.matches_at(2, "I|E|H") || self.matches_at(2, "HU") => same_for_both_codes("K", 2),
                () if self.at == 1 && self.matches_at(-1, "A") || self.matches_at(-1, "UCCEE|UCCES") => {
                    same_for_both_codes("KS", 3)
                }
                () => same_for_both_codes("X", 3),
            },
            () if self.matches_at(1, "K|G|Q") => same_for_both_codes("K", 2),
            () if self.matches_at(1, "IO|IE|IA") => ("S", "X", 2),
            () if self.matches_at(1, "I|E|Y") => same_for_both_codes("S", 2),
            () if self.matches_at(1, " C| Q| G") => same_for_both_codes("K", 3),
            () if self.matches_at(1, "CE|CI") => same_for_both_codes("K", 1),
            () => same_for_both_codes("K", self.letters_consumed("C")),
        }
    }

    fn sound_of_ch(&self) -> PhoneticStep {
        let is_greek =
            self.at == 0 && self.matches_at(1, "HARAC|HARIS|HOR|HYM|HIA|HEM") && !self.matches_at(0, "CHORE");
        let precedes_consonant =
            (self.at == 0 || self.matches_at(-1, "A|O|U|E")) && self.matches_at(2, "L|R|N|M|B|H|F|V|W| ");
        let is_hard =
            self.begins_germanic() || self.matches_at(-2, "ORCHES|ARCHIT|ORCHID") || self.matches_at(2, "T|S");
        match () {
            () if self.matches_at(2, "IA") => same_for_both_codes("K", 2),
            () if self.at > 0 && self.matches_at(2, "AE") => ("K", "X", 2),
            () if is_greek || is_hard || precedes_consonant => same_for_both_codes("K", 2),
            () if self.at == 0 => same_for_both_codes("X", 2),
            () if self.word.matches_at(0, "MC") => same_for_both_codes("K", 2),
            () => ("X", "K", 2),
        }
    }

    fn sound_of_gh(&self) -> PhoneticStep {
        let sound = match () {
            () if self.at == 0 && self.matches_at(2, "I") => "J",
            () if !self.is_vowel(-1) => "K",
            () if self.matches_at(-2, "B|H|D") || self.matches_at(-3, "B|H|D") || self.matches_at(-4, "B|H") => "",
            () if self.matches_at(-1, "U") && self.matches_at(-3, "C|G|L|R|T") => "F",
            () if self.matches_at(-1, "I") => "",
            () => "K",
        };
        same_for_both_codes(sound, 2)
    }

    fn sound_of_g(&self) -> PhoneticStep {
        let is_exception = self.word.matches_at(0, "DANGER|RANGER|MANGER") || self.matches_at(-1, "E|I|RGY|OGY");
        match () {
            () if self.matches_at(1, "N") => match () {
                () if self.is_slavic_or_germanic => same_for_both_codes("KN", 2),
                () if self.at == 1 && self.is_vowel(-1) => ("KN", "N", 2),
                () if self.matches_at(2, "EY") => same_for_both_codes("KN", 2),
                () => ("N", "KN", 2),
            },
            () if self.matches_at(1, "LI") && !self.is_slavic_or_germanic => ("KL", "L", 2),
            () if self.at == 0 && self.matches_at(1, "Y|ES|EP|EB|EL|EY|IB|IL|IN|IE|EI|ER") => ("K", "J", 2),
            () if self.matches_at(1, "ER|Y") && !is_exception => ("K", "J", 2),
            () if self.matches_at(1, "E|I|Y") || self.matches_at(-1, "AGGI|OGGI") => match () {
                () if self.begins_germanic() || self.matches_at(1, "ET") => same_for_both_codes("K", 2),
                () if self.matches_at(1, "IER ") => same_for_both_codes("J", 2),
                () => ("J", "K", 2),
            },
            () => same_for_both_codes("K", self.letters_consumed("G")),
        }
    }

    fn sound_of_j(&self) -> PhoneticStep {
        let letters = self.letters_consumed("J");
        match () {
            () if self.word.matches_at(0, "JOSE ") && self.at == 0 || self.word.matches_at(0, "SAN ") => {
                same_for_both_codes("H", 1)
            }
            () if self.matches_at(0, "JOSE") => ("J", "H", 1),
            () if self.at == 0 => ("J", "A", letters),
            () if self.is_vowel(-1) && !self.is_slavic_or_germanic && self.matches_at(1, "A|O") => ("J", "H", letters),
            () if self.is_last(0) => ("J", "", letters),
            () if self.matches_at(1, "L|T|K|S|N|M|B|Z") || self.matches_at(-1, "S|K|L") => {
                same_for_both_codes("", letters)
            }
            () => same_for_both_codes("J", letters),
        }
    }

    fn is_spanish_ll(&self) -> bool {
        let ends_spanish =
            self.word.matches_at(self.word.length - 2, "AS|OS") || self.word.matches_at(self.word.length - 1, "A|O");
        self.is_last(2) && self.matches_at(-1, "ILLO|ILLA|ALLE") || ends_spanish && self.matches_at(-1, "ALLE")
    }

    fn sound_of_s(&self) -> PhoneticStep {
        match () {
            () if self.matches_at(-1, "ISL|YSL") => same_for_both_codes("", 1),
            () if self.at == 0 && self.matches_at(0, "SUGAR") => ("X", "S", 1),
            () if self.matches_at(1, "HEIM|HOEK|HOLM|HOLZ") => same_for_both_codes("S", 2),
            () if self.matches_at(1, "H") => same_for_both_codes("X", 2),
            () if self.matches_at(1, "IO|IA") => ("S", if self.is_slavic_or_germanic { "S" } else { "X" }, 3),
            () if self.at == 0 && self.matches_at(1, "M|N|L|W") || self.matches_at(1, "Z") => {
                ("S", "X", self.letters_consumed("Z"))
            }
            () if self.matches_at(1, "CHER|CHEN") => ("X", "SK", 3),
            () if self.matches_at(1, "CHOO|CHUY|CHED|CHEM") => same_for_both_codes("SK", 3),
            () if self.matches_at(1, "CH") && self.at == 0 && !self.is_vowel(3) && !self.matches_at(3, "W") => {
                ("X", "S", 3)
            }
            () if self.matches_at(1, "CH") => same_for_both_codes("X", 3),
            () if self.matches_at(1, "CI|CE|CY") => same_for_both_codes("S", 3),
            () if self.matches_at(1, "C") => same_for_both_codes("SK", 3),
            () if self.is_last(0) && self.matches_at(-2, "AI|OI") => ("", "S", 1),
            () => same_for_both_codes("S", self.letters_consumed("S")),
        }
    }

    fn sound_of_w(&self) -> PhoneticStep {
        match () {
            () if self.matches_at(1, "R") => same_for_both_codes("R", 2),
            () if self.at == 0 && self.matches_at(1, "ICZ|ITZ") => ("ATS", "FFX", 4),
            () if self.at == 0 && self.is_vowel(1) => ("A", "F", 1),
            () if self.at == 0 && self.matches_at(1, "H") => same_for_both_codes("A", 1),
            () if self.is_last(0) && self.is_vowel(-1) => ("", "F", 1),
            () if self.matches_at(-1, "EWSKI|EWSKY|OWSKI|OWSKY") || self.word.matches_at(0, "SCH") => ("", "F", 1),
            () if self.matches_at(1, "ICZ|ITZ") => ("TS", "FX", 4),
            () => same_for_both_codes("", 1),
        }
    }
}
