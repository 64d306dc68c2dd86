//! Readable descriptions of messages, for the story of a run.

use quorate_net::Message;

/// Longest text of one message.
const MAX_MESSAGE_TEXT: usize = 400;

/// A one-line description of a message.
#[must_use]
pub fn describe(what: &str, message: &Message) -> String {
    let mut text = words(what, message).unwrap_or_else(|| format!("kind {:#06x}", message.kind));
    if text.len() > MAX_MESSAGE_TEXT {
        let end = (0..=MAX_MESSAGE_TEXT).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
        text.truncate(end);
        text.push('…');
    }
    text
}

fn words(what: &str, message: &Message) -> Option<String> {
    use quorate_txn::oracle::{IdAllocation, IdRequest, TermWitness};
    use quorate_txn::router::{PiggybackedRead, PiggybackedReply};
    use quorate_txn::service::{ServiceAnswer, kind};
    let bytes = &message.payload;
    let most = bytes.len() + 1;
    if let Some(messages) = quorate::node::raft_messages(message) {
        return Some(messages.ok()?.iter().map(|message| format!("{message:?}")).collect::<Vec<_>>().join("; "));
    }
    Some(match (message.kind, what) {
        (kind::MSG_RANGE_REQUEST, "call") => {
            let request: quorate_txn::api::RangeRequest = quorate_net::codec::decode(bytes, most).ok()?;
            format!("{request:?}")
        }
        (kind::MSG_RANGE_REQUEST, _) => {
            let reply: quorate_txn::api::Reply = quorate_net::codec::decode(bytes, most).ok()?;
            format!("{reply:?}")
        }
        (kind::MSG_PIGGYBACKED_READ, "call") => {
            format!("{:?}", quorate_net::codec::decode::<PiggybackedRead>(bytes, most).ok()?)
        }
        (kind::MSG_PIGGYBACKED_READ, _) => {
            format!("{:?}", quorate_net::codec::decode::<PiggybackedReply>(bytes, most).ok()?)
        }
        (kind::MSG_ORACLE, "call") => format!("{:?}", quorate_net::codec::decode::<IdRequest>(bytes, most).ok()?),
        (kind::MSG_ORACLE, _) => {
            format!("{:?}", quorate_net::codec::decode::<ServiceAnswer<IdAllocation>>(bytes, most).ok()?)
        }
        (kind::MSG_DIRECTORY, _) => format!("directory {} bytes", bytes.len()),
        (kind::MSG_GATEWAY_HEARTBEAT, _) => "alive".to_owned(),
        (kind::MSG_CONFIRM_TERM, "call") => {
            format!("{:?}", quorate_net::codec::decode::<TermWitness>(bytes, most).ok()?)
        }
        (kind::MSG_CONFIRM_TERM, _) => format!("in term: {}", quorate_net::codec::decode::<bool>(bytes, most).ok()?),
        _ => return None,
    })
}
