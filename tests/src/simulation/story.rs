//! Readable descriptions of messages, for the story of a run.

use quorate_net::Message;

/// Longest text of one message.
const LONGEST: usize = 400;

/// A one-line description of a message.
#[must_use]
pub fn describe(what: &str, message: &Message) -> String {
    let mut text = words(what, message).unwrap_or_else(|| format!("kind {:#06x}", message.kind));
    if text.len() > LONGEST {
        let end = (0..=LONGEST).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
        text.truncate(end);
        text.push('…');
    }
    text
}

fn words(what: &str, message: &Message) -> Option<String> {
    use quorate_txn::oracle::{Allocation, Ask, Witness};
    use quorate_txn::router::{Visit, Visited};
    use quorate_txn::service::{Answer, kind};
    let bytes = &message.payload;
    let most = bytes.len() + 1;
    if let Some(messages) = quorate::node::raft_messages(message) {
        return Some(messages.ok()?.iter().map(|message| format!("{message:?}")).collect::<Vec<_>>().join("; "));
    }
    Some(match (message.kind, what) {
        (kind::RANGE, "call") => {
            let request: quorate_txn::api::RangeRequest = quorate_net::codec::decode(bytes, most).ok()?;
            format!("{request:?}")
        }
        (kind::RANGE, _) => {
            let reply: quorate_txn::api::Reply = quorate_net::codec::decode(bytes, most).ok()?;
            format!("{reply:?}")
        }
        (kind::VISIT, "call") => format!("{:?}", quorate_net::codec::decode::<Visit>(bytes, most).ok()?),
        (kind::VISIT, _) => format!("{:?}", quorate_net::codec::decode::<Visited>(bytes, most).ok()?),
        (kind::ORACLE, "call") => format!("{:?}", quorate_net::codec::decode::<Ask>(bytes, most).ok()?),
        (kind::ORACLE, _) => format!("{:?}", quorate_net::codec::decode::<Answer<Allocation>>(bytes, most).ok()?),
        (kind::DIRECTORY, _) => format!("directory {} bytes", bytes.len()),
        (kind::ALIVE, _) => "alive".to_owned(),
        (kind::TERM, "call") => format!("{:?}", quorate_net::codec::decode::<Witness>(bytes, most).ok()?),
        (kind::TERM, _) => format!("in term: {}", quorate_net::codec::decode::<bool>(bytes, most).ok()?),
        _ => return None,
    })
}
