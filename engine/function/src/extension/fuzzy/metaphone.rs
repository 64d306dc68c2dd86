//! Lawrence Philips's Metaphone, in the variant whose codes PostgreSQL gives. `X` is the sound of "sh", and `0` that of "th".

use super::UppercaseWord;

const VOWEL: &str = "A|E|I|O|U";
const FRONT_VOWEL: &str = "E|I|Y";

pub(super) fn code(word: &UppercaseWord) -> String {
    let Some(first) = (0..word.length).find(|at| word.at(*at).is_ascii_alphabetic()) else { return String::new() };
    let letter = |at: isize| char::from(word.at(at)).to_string();
    let (mut code, taken) = match word.at(first) {
        _ if word.matches_at(first, "AE|GN|KN|PN|WH|WR") => (letter(first + 1), 2),
        b'W' if word.matches_at(first + 1, VOWEL) => (letter(first), 2),
        b'X' => ("S".to_owned(), 1),
        _ if word.matches_at(first, VOWEL) => (letter(first), 1),
        _ => (String::new(), 0),
    };
    let mut at = first + taken;
    while at < word.length {
        let (sound, taken) = sound(word, at);
        code.push_str(sound);
        at += taken;
    }
    code
}

/// The sound that begins at a place, and the number of its letters.
fn sound(word: &UppercaseWord, at: isize) -> (&'static str, isize) {
    let has = |offset: isize, spellings: &str| word.matches_at(at + offset, spellings);
    match word.at(at) {
        letter if letter == word.at(at - 1) && letter != b'C' => ("", 1),
        b'B' if has(-1, "M") => ("", 1),
        b'B' => ("B", 1),
        b'C' if has(1, "IA") => ("X", 2),
        b'C' if has(1, FRONT_VOWEL) => (if has(-1, "S") { "" } else { "S" }, 1),
        b'C' if has(1, "H") => (if has(2, "R") || has(-1, "S") { "K" } else { "X" }, 2),
        b'D' if has(1, "G") && has(2, FRONT_VOWEL) => ("J", 2),
        b'G' if has(1, "H") && (has(-3, "B|D|H") || has(-4, "H")) => ("", 1),
        b'G' | b'P' if has(1, "H") => ("F", 2),
        b'G' if has(1, "NED") || has(1, "N") && !word.at(at + 2).is_ascii_alphabetic() => ("", 1),
        b'G' if has(1, FRONT_VOWEL) => ("J", 1),
        b'H' if has(1, VOWEL) && !has(-1, "C|G|P|S|T") => ("H", 1),
        b'K' if has(-1, "C") => ("", 1),
        b'C' | b'G' | b'K' | b'Q' => ("K", 1),
        b'S' | b'T' if has(1, "IA|IO") => ("X", 1),
        b'S' if has(1, "H") => ("X", 2),
        b'S' if has(1, "CHW") => ("X", 3),
        b'S' | b'Z' => ("S", 1),
        b'T' if has(1, "H") => ("0", 2),
        b'D' | b'T' => ("T", 1),
        b'F' | b'V' => ("F", 1),
        b'W' if has(1, VOWEL) => ("W", 1),
        b'Y' if has(1, VOWEL) => ("Y", 1),
        b'X' => ("KS", 1),
        b'J' => ("J", 1),
        b'L' => ("L", 1),
        b'M' => ("M", 1),
        b'N' => ("N", 1),
        b'P' => ("P", 1),
        b'R' => ("R", 1),
        _ => ("", 1),
    }
}
