//! Character encodings of clients. Texts are UTF-8 inside; outside, `client_encoding` may also be LATIN1 or WIN1252, in
//! which every byte is one character.
//!
//! ```text
//!  message ─► translate: the same message with its texts in UTF-8 ─► frontend.rs
//!  text of a value, name or message ─► encode ─► output
//! ```
//! Binary values and the data of COPY are converted where their types and options are known.
//!
//! A change applies from the next message on, after the client has been told of it.

use super::frontend;
use super::input::Frame;
pub(super) use crate::sql::types::Encoding;
use bytes::Bytes;

/// An upper bound for the length of a body with its texts in UTF-8.
pub(super) fn max_transcoded_bytes(encoding: Encoding, body: &[u8]) -> usize {
    let more_per_character = match encoding {
        Encoding::Utf8 => return body.len(),
        Encoding::Latin1 => 1,
        Encoding::Win1252 => 2,
    };
    body.len() + more_per_character * body.iter().filter(|byte| !byte.is_ascii()).count()
}

/// The message with its texts in UTF-8. A malformed one is left unchanged, for its parser to refuse, and so is a piece.
pub(super) fn transcode_to_utf8(encoding: Encoding, frame: Frame) -> Frame {
    let texts = match frame.kind {
        _ if encoding == Encoding::Utf8 || frame.rest.is_some() => return frame,
        frontend::BIND_TAG => {
            return match transcode_bind(encoding, &frame.body) {
                Some(body) => Frame { body: body.into(), ..frame },
                None => frame,
            };
        }
        frontend::PARSE_TAG => 2,
        frontend::EXECUTE_TAG => 1,
        frontend::QUERY_TAG | frontend::DESCRIBE_TAG | frontend::CLOSE_TAG | frontend::COPY_FAIL_TAG => usize::MAX,
        _ => return frame,
    };
    let end = frame.body.iter().enumerate().filter(|(_, byte)| **byte == 0).nth(texts.wrapping_sub(1));
    let (head, rest) = frame.body.split_at(end.map_or(frame.body.len(), |(at, _)| at + 1));
    let mut body = Vec::with_capacity(max_transcoded_bytes(encoding, &frame.body));
    encoding.decode(head, &mut body);
    body.extend_from_slice(rest);
    Frame { body: Bytes::from(body), ..frame }
}

fn transcode_bind(encoding: Encoding, body: &[u8]) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(max_transcoded_bytes(encoding, body));
    let names = body.iter().enumerate().filter(|(_, byte)| **byte == 0).nth(1)?.0 + 1;
    encoding.decode(&body[..names], &mut out);
    let (count, _) = body.get(names..)?.split_first_chunk()?;
    let formats = usize::from(u16::from_be_bytes(*count));
    let mut at = names + 2 + 2 * formats;
    let is_text = |place: usize| {
        let place = if formats == 1 { 0 } else { place };
        place >= formats || body[names + 2 + 2 * place..][..2] == [0, 0]
    };
    let (count, mut rest) = body.get(at..)?.split_first_chunk()?;
    at += 2;
    out.extend_from_slice(&body[names..at]);
    for place in 0..usize::from(u16::from_be_bytes(*count)) {
        let (length, after) = rest.split_first_chunk()?;
        let size = usize::try_from(i32::from_be_bytes(*length)).unwrap_or(0);
        let (value, after) = after.split_at_checked(size)?;
        let start = out.len();
        out.extend_from_slice(length);
        if is_text(place) && size > 0 {
            encoding.decode(value, &mut out);
            let decoded = u32::try_from(out.len() - start - 4).ok()?;
            out[start..start + 4].copy_from_slice(&decoded.to_be_bytes());
        } else {
            out.extend_from_slice(value);
        }
        rest = after;
    }
    out.extend_from_slice(rest);
    Some(out)
}
