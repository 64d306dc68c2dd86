//! Files and pipes as editors and spreadsheets save them, read line by line.
//!
//! ```text
//!   first bytes              the rest is
//!   1F 8B                    compressed with gzip, and judged again when it is unpacked
//!   EF BB BF                 UTF-8
//!   FF FE, or xx 00          UTF-16 LE, converted to UTF-8
//!   FE FF, or 00 xx          UTF-16 BE, converted to UTF-8
//!   others                   in the encoding that the user has chosen; it is never guessed
//! ```
//! A line ends with LF, CRLF or CR. Endings and the byte-order mark are handed on: inside of a string they are data.

use super::foreign::{GZIP_SIGNATURE, detect_binary_format};
use crate::client::SqlError;
use flate2::bufread::MultiGzDecoder;
use quorate::sql::types::Encoding;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

/// The hint that lists the supported encodings.
pub const ENCODINGS_HINT: &str = "The encodings are utf8, win1252 and latin1; UTF-16 is recognized by itself.";
/// Bytes that are read at a time.
const BUFFER_BYTES: usize = 64 << 10;
/// Maximum bytes of a line, which is the database's limit for a statement and for a row.
const MAX_LINE_BYTES: usize = 64 << 20;

/// Lines of a file, a pipe or a text.
pub(super) struct LineSource {
    name: String,
    reader: Box<dyn BufRead + Send>,
    /// Whether the source has shown that it is Unicode; `None` before the first read.
    is_unicode: Option<bool>,
    /// The error of a peek, which the next read reports: a decoder may not repeat it.
    failure: Option<io::Error>,
}

impl LineSource {
    pub(super) fn new(name: &str, reader: impl Read + Send + 'static) -> LineSource {
        LineSource {
            name: name.to_owned(),
            reader: Box::new(BufReader::with_capacity(BUFFER_BYTES, reader)),
            is_unicode: None,
            failure: None,
        }
    }

    pub(super) fn open(path: &Path) -> Result<LineSource, SqlError> {
        let name = path.display().to_string();
        let file = File::open(path).map_err(|error| SqlError::io_action_error("open", &name, &error))?;
        Ok(LineSource::new(&name, file))
    }

    pub(super) fn standard_input() -> LineSource {
        LineSource::new("standard input", io::stdin())
    }

    pub(super) fn of_text(text: &str) -> LineSource {
        LineSource { is_unicode: Some(true), ..LineSource::new("the text", Cursor::new(text.to_owned())) }
    }

    /// The next line with its ending, converted from `encoding` unless the source shows its own; empty at the end.
    pub(super) fn line(&mut self, encoding: Encoding) -> Result<Vec<u8>, SqlError> {
        let mut line = Vec::new();
        self.read_line(encoding, &mut line).map(|()| line)
    }

    /// Like [`LineSource::line`], into a buffer that is used again.
    pub(super) fn read_line(&mut self, encoding: Encoding, line: &mut Vec<u8>) -> Result<(), SqlError> {
        line.clear();
        self.append(encoding, line, LineSource::raw_line)
    }

    /// Appends some of the next bytes, for text that may have no line breaks; nothing at the end.
    pub(super) fn read_more(&mut self, encoding: Encoding, out: &mut Vec<u8>) -> Result<(), SqlError> {
        self.append(encoding, out, |source, out| {
            let buffer = source.reader.fill_buf()?;
            out.extend_from_slice(buffer);
            let length = buffer.len();
            source.reader.consume(length);
            Ok(())
        })
    }

    /// Converts to UTF-8 what `read` appends.
    fn append(
        &mut self,
        encoding: Encoding,
        out: &mut Vec<u8>,
        read: fn(&mut LineSource, &mut Vec<u8>) -> io::Result<()>,
    ) -> Result<(), SqlError> {
        let start = out.len();
        let done = match (self.failure.take(), self.is_unicode) {
            (Some(error), _) => Err(error),
            (None, None) => self.detect_unicode().and_then(|()| read(self, out)),
            (None, Some(_)) => read(self, out),
        };
        done.map_err(|error| SqlError::io_action_error("read", &self.name, &error))?;
        if encoding != Encoding::Utf8 && self.is_unicode != Some(true) && !out[start..].is_ascii() {
            encoding.decode(&out.split_off(start), out);
        }
        Ok(())
    }

    /// The next line as a string.
    pub(super) fn text_line(&mut self, encoding: Encoding) -> Result<String, SqlError> {
        let text = Encoding::Utf8.text(self.line(encoding)?);
        text.map_err(|error| with_encoding_hint(SqlError::from_session_error(&error)))
    }

    /// Some of the bytes that come next; empty at the end.
    pub(super) fn peek_bytes(&mut self) -> &[u8] {
        self.reader.fill_buf().unwrap_or_else(|error| {
            self.failure = Some(error);
            &[]
        })
    }

    fn raw_line(&mut self, line: &mut Vec<u8>) -> io::Result<()> {
        loop {
            let buffer = self.reader.fill_buf()?;
            let end = memchr::memchr2(b'\n', b'\r', buffer);
            let length = end.map_or(buffer.len(), |at| at + 1);
            line.extend_from_slice(&buffer[..length]);
            self.reader.consume(length);
            if end.is_some() || length == 0 {
                break;
            }
            if line.len() > MAX_LINE_BYTES {
                return Err(io::Error::other("a line is longer than 64 MiB"));
            }
        }
        if line.ends_with(b"\r") && self.reader.fill_buf()?.starts_with(b"\n") {
            line.push(b'\n');
            self.reader.consume(1);
        }
        Ok(())
    }

    /// Detects Unicode from the first bytes. Waits for only two, because a pipe's writer may wait for an answer before
    /// it sends more.
    fn detect_unicode(&mut self) -> io::Result<()> {
        if self.reader.fill_buf()?.starts_with(GZIP_SIGNATURE) {
            let packed = std::mem::replace(&mut self.reader, Box::new(io::empty()));
            self.reader = Box::new(BufReader::with_capacity(BUFFER_BYTES, MultiGzDecoder::new(packed)));
        }
        let available = self.reader.fill_buf()?;
        if let Some(what) = detect_binary_format(available) {
            return Err(io::Error::other(what));
        }
        let mut start = Vec::new();
        self.reader.by_ref().take(2).read_to_end(&mut start)?;
        let unit: Option<fn([u8; 2]) -> u16> = match start[..] {
            [0xff, 0xfe] | [1..=255, 0] => Some(u16::from_le_bytes),
            [0xfe, 0xff] | [0, 1..=255] => Some(u16::from_be_bytes),
            _ => None,
        };
        self.is_unicode = Some(unit.is_some() || start == [0xef, 0xbb]);
        let bytes = Cursor::new(start).chain(std::mem::replace(&mut self.reader, Box::new(io::empty())));
        self.reader = match unit {
            Some(unit) => Box::new(BufReader::new(Utf16Decoder { bytes, unit })),
            None => Box::new(bytes),
        };
        Ok(())
    }
}

/// Adds a hint on choosing an encoding, if the error is about invalid UTF-8.
pub(super) fn with_encoding_hint(error: SqlError) -> SqlError {
    if !error.message.starts_with("invalid byte sequence") || error.message.ends_with("0x00") {
        return error;
    }
    error.with_hint("If the file is in Windows-1252, use --encoding win1252 or \\encoding win1252.")
}

/// UTF-16 as UTF-8.
struct Utf16Decoder<R> {
    bytes: R,
    unit: fn([u8; 2]) -> u16,
}

impl<R: BufRead> Read for Utf16Decoder<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        // Only the first character may wait for input: a character has at most four bytes in either encoding.
        let available = self.bytes.fill_buf()?.len();
        let characters = (available.min(out.len()) / 4).max(available.min(1));
        let units = std::iter::from_fn(|| {
            let mut pair = [0; 2];
            self.bytes.read_exact(&mut pair).is_ok().then(|| (self.unit)(pair))
        });
        let (mut decoded, mut length) = (char::decode_utf16(units), 0);
        for _ in 0..characters {
            let Some(Ok(character)) = decoded.next() else {
                return Err(io::Error::other("it begins as UTF-16, but has half of a character"));
            };
            // `out` is the whole buffer of a `BufReader`.
            length += character.encode_utf8(&mut out[length..]).len();
        }
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipe_may_be_cut_anywhere() {
        let text = "a😀\r\nb\rc\n\ré";
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for bytes in [text.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            for cut in 0..bytes.len() {
                let mut source =
                    LineSource::new("a", Cursor::new(bytes[..cut].to_vec()).chain(Cursor::new(bytes[cut..].to_vec())));
                let lines = [(); 6].map(|()| source.text_line(Encoding::Utf8).unwrap());
                assert_eq!(lines, ["a😀\r\n", "b\r", "c\n", "\r", "é", ""]);
            }
        }
    }

    #[test]
    fn what_is_not_text_is_named() {
        for (bytes, cause) in
            [(&b"\xff\xfea"[..], "half of a character"), (b"PAR1\x15", "Parquet"), (b"caf\xe9", "0xe9")]
        {
            let error = LineSource::new("a", bytes).text_line(Encoding::Utf8).unwrap_err();
            assert!(error.message.contains(cause), "{error:?}");
        }
    }
}
