//! The bytes of the Raft messages that one node sends to another at a time.
//!
//! ```text
//!   marked     greeting, messages      since Feature::Marks
//!   unmarked   messages
//! ```
//! The kind of the network's message tells the receiver which of the two it has got. These functions are not generic, so
//! the codec of all Raft traffic is compiled once, and at this crate's level of optimization.

use super::lives::Mark;
use super::marks::Marks;
use super::message::RaftMessage;
use crate::{ClusterVersion, Error, Feature, NodeId, codec};
use bincode::{Decode, Encode};

/// The marks by which two nodes check that neither has an old copy of its log.
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub struct Greeting {
    /// The sender's mark. `None` from a node that has forgotten, and for an unmarked envelope.
    pub own: Option<Mark>,
    /// The receiver's mark, as the sender remembers it.
    pub yours: Option<Mark>,
}

impl Greeting {
    /// The greeting for `node` from the store that has these marks.
    pub fn to(node: NodeId, marks: &Marks) -> Greeting {
        Greeting { own: marks.own(), yours: marks.of(node) }
    }

    /// Whether the receiver is known to understand marks. One that has sent a mark does, whatever version this node has
    /// heard of.
    pub fn is_understood(&self, version: &ClusterVersion) -> bool {
        self.own.is_some() && (self.yours.is_some() || version.has(Feature::Marks))
    }
}

pub fn encode_marked(greeting: Greeting, messages: &[RaftMessage]) -> Vec<u8> {
    codec::encode(&(greeting, messages))
}

pub fn encode_unmarked(messages: &[RaftMessage]) -> Vec<u8> {
    codec::encode(&messages)
}

/// # Errors
/// [`Error::Damaged`] if the bytes are no marked envelope.
pub fn decode_marked(bytes: &[u8]) -> Result<(Greeting, Vec<RaftMessage>), Error> {
    codec::decode(bytes)
}

/// # Errors
/// [`Error::Damaged`] if the bytes are no unmarked envelope.
pub fn decode_unmarked(bytes: &[u8]) -> Result<Vec<RaftMessage>, Error> {
    codec::decode(bytes)
}
