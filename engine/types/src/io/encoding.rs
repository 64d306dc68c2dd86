//! Character encodings of clients and files. Text is UTF-8 inside; in LATIN1 and WIN1252 every byte is one character.

use crate::error::{Error, SqlState};

/// A character encoding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8, the internal encoding.
    #[default]
    Utf8,
    /// The first 256 characters of Unicode.
    Latin1,
    /// Like LATIN1, but with printable characters such as € at 0x80 to 0x9f.
    Win1252,
}

/// The characters that WIN1252 has at 0x80 to 0x9f; the five bytes without one stand for themselves.
const WIN1252_HIGH_CHARS: [char; 32] = [
    '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}', '\u{90}', '‘', '’',
    '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
];

impl Encoding {
    /// The encoding of a value of `client_encoding`; bytes of SQL_ASCII are not looked at.
    pub fn named(name: &str) -> Encoding {
        Encoding::parse(name).unwrap_or_default()
    }

    /// The encoding with this name, in any of its usual spellings.
    pub fn parse(name: &str) -> Option<Encoding> {
        match name.to_lowercase().replace(['-', '_', ' '], "").as_str() {
            "utf8" | "unicode" | "sqlascii" => Some(Encoding::Utf8),
            "latin1" | "iso88591" => Some(Encoding::Latin1),
            "win1252" | "windows1252" | "cp1252" => Some(Encoding::Win1252),
            _ => None,
        }
    }

    /// PostgreSQL's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Encoding::Utf8 => "UTF8",
            Encoding::Latin1 => "LATIN1",
            Encoding::Win1252 => "WIN1252",
        }
    }

    fn char_of(self, byte: u8) -> char {
        match byte {
            0x80..=0x9f if self == Encoding::Win1252 => WIN1252_HIGH_CHARS[usize::from(byte - 0x80)],
            byte => char::from(byte),
        }
    }

    fn byte_of(self, character: char) -> Option<u8> {
        if self == Encoding::Win1252
            && let Some(place) = WIN1252_HIGH_CHARS.iter().position(|known| *known == character)
        {
            return Some(0x80 + place as u8);
        }
        let byte = u8::try_from(u32::from(character)).ok()?;
        (self.char_of(byte) == character).then_some(byte)
    }

    /// The text that bytes in this encoding stand for; 22021 if they are invalid or hold a zero.
    pub fn text(self, bytes: Vec<u8>) -> Result<String, Error> {
        let invalid = |byte: u8| {
            let message = format!("invalid byte sequence for encoding \"{}\": 0x{byte:02x}", self.name());
            Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message)
        };
        let text = match self {
            Encoding::Utf8 => {
                String::from_utf8(bytes).map_err(|error| invalid(error.as_bytes()[error.utf8_error().valid_up_to()]))?
            }
            _ => bytes.into_iter().map(|byte| self.char_of(byte)).collect(),
        };
        if text.contains('\0') { Err(invalid(0)) } else { Ok(text) }
    }

    /// Appends the UTF-8 form of bytes in one of the single-byte encodings.
    pub fn decode(self, bytes: &[u8], out: &mut Vec<u8>) {
        for byte in bytes {
            out.extend_from_slice(self.char_of(*byte).encode_utf8(&mut [0; 4]).as_bytes());
        }
    }

    /// Appends a text as the client reads it; 22P05 if it has a character that the client's encoding lacks.
    pub fn encode(self, text: &str, out: &mut Vec<u8>) -> Result<(), Error> {
        for character in text.chars() {
            out.push(self.byte_of(character).ok_or_else(|| self.untranslatable_char_error(character))?);
        }
        Ok(())
    }

    /// Appends a message. Characters that the client's encoding lacks become question marks.
    pub fn encode_lossy(self, text: &str, out: &mut Vec<u8>) {
        out.extend(text.chars().map(|character| self.byte_of(character).unwrap_or(b'?')));
    }

    fn untranslatable_char_error(self, character: char) -> Error {
        let bytes = character.to_string().bytes().map(|byte| format!("0x{byte:02x}")).collect::<Vec<_>>().join(" ");
        let name = self.name();
        let message = format!(
            "character with byte sequence {bytes} in encoding \"UTF8\" has no equivalent in encoding \"{name}\""
        );
        Error::new(SqlState::UNTRANSLATABLE_CHARACTER, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back() {
        for encoding in [Encoding::Latin1, Encoding::Win1252] {
            let all: Vec<u8> = (0..=255).collect();
            let mut text = Vec::new();
            encoding.decode(&all, &mut text);
            let mut back = Vec::new();
            encoding.encode(std::str::from_utf8(&text).unwrap(), &mut back).unwrap();
            assert_eq!(back, all);
        }
        let error = Encoding::Latin1.encode("5 €", &mut Vec::new()).unwrap_err();
        assert!(error.message().starts_with("character with byte sequence 0xe2 0x82 0xac in encoding"), "{error}");
    }
}
