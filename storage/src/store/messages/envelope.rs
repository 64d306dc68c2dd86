//! The bytes of the Raft messages that one node sends to another at a time.
//!
//! ```text
//!   marked     greeting, messages      since Feature::LogPositions
//!   unmarked   messages
//! ```
//! The kind of the network's message tells the receiver which of the two it has got. These functions are not generic, so
//! the codec of all Raft traffic is compiled once, and at this crate's level of optimization.

use super::message::RaftMessage;
use crate::store::integrity::boots::LogPosition;
use crate::store::integrity::positions::LogPositions;
use crate::{ClusterVersion, Error, Feature, NodeId, codec};
use bincode::{Decode, Encode};

/// The log positions by which two nodes check that neither has an old copy of its log.
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub struct PositionExchange {
    /// The sender's position. `None` from a node that has forgotten, and for an unmarked envelope.
    pub own: Option<LogPosition>,
    /// The receiver's position, as the sender remembers it.
    pub yours: Option<LogPosition>,
}

impl PositionExchange {
    /// The greeting for `node` from the store that has these log positions.
    pub fn for_node(node: NodeId, positions: &LogPositions) -> PositionExchange {
        PositionExchange { own: positions.durable_position(), yours: positions.of(node) }
    }

    /// Whether the receiver is known to understand log positions. One that has sent a position does, whatever version this node has
    /// heard of.
    pub fn is_supported_by_receiver(&self, version: &ClusterVersion) -> bool {
        self.own.is_some() && (self.yours.is_some() || version.has(Feature::LogPositions))
    }
}

pub fn encode_with_positions(greeting: PositionExchange, messages: &[RaftMessage]) -> Vec<u8> {
    codec::encode(&(greeting, messages))
}

pub fn encode_without_positions(messages: &[RaftMessage]) -> Vec<u8> {
    codec::encode(&messages)
}

/// # Errors
/// [`Error::Damaged`] if the bytes are no marked envelope.
pub fn decode_with_positions(bytes: &[u8]) -> Result<(PositionExchange, Vec<RaftMessage>), Error> {
    codec::decode(bytes)
}

/// # Errors
/// [`Error::Damaged`] if the bytes are no unmarked envelope.
pub fn decode_without_positions(bytes: &[u8]) -> Result<Vec<RaftMessage>, Error> {
    codec::decode(bytes)
}
