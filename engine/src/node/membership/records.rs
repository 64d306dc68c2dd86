//! Rows that the cluster keeps about itself in the catalog range: nodes, join tokens, the certificate authority.
//!
//! ```text
//!  key                         value
//!  03 f0 'a'                   FormerCaCertificate: the end of the CA certificate that was replaced last
//!  03 f0 'c'                   ClusterRecord: id, name, CA certificate and key (readable by member nodes only)
//!  03 f0 'h'                   the text of the access rules, which `quorate_exec::catalog` reads and writes
//!  03 f0 'l'                   Locality, the preferred one of leaders, if there is one
//!  03 f0 'm' node id (8, BE)   MemberLifecycle, of a member that does not stay
//!  03 f0 'n' node id (8, BE)   NodeRecord
//!  03 f0 'o'                   the settings of the cluster that are set, by name
//!  03 f0 'p' node id (8, BE)   Locality, of a member that has one
//!  03 f0 'q' node id (8, BE)   TrustPolicy (1 byte): when the listeners of a node admit clients without a password
//!  03 f0 'i'                   the node id that the next joiner gets (8, BE)
//!  03 f0 's'                   a secret of the nodes (32 bytes), made when it is first needed
//!  03 f0 't' token id (6)      TokenRecord
//!  03 f0 'u' node id, ticket   the new id of a node that has forgotten (8 each, BE); with node id 0, of a candidate
//!  03 f0 'v'                   VersionRecord: the cluster's version; absent, it is 1
//!  03 f0 'r' node id (8, BE)   ReleaseRecord: what a node knows; absent, its release is 0.1.0
//! ```
//! They are ordinary transactional keys, so that a join and the use of its token are one transaction.

use crate::error::{Error, Result, SqlState};
use bincode::{Decode, Encode};
use quorate_net::codec;
use quorate_storage::{NodeId, Span, keys::CATALOG_PREFIX};
use std::net::SocketAddr;

/// Second byte of these rows, above everything that SQL descriptors use.
const CLUSTER_RECORD_PREFIX: u8 = 0xf0;
/// Bound on one record's encoding.
const MAX_RECORD_BYTES: usize = 64 << 10;

/// The cluster's identity and authority, known to every member.
#[derive(Clone, Encode, Decode)]
pub(crate) struct ClusterRecord {
    pub(crate) cluster: [u8; 16],
    pub(crate) name: String,
    pub(crate) ca_certificate_pem: String,
    pub(crate) ca_key_pem: String,
}

/// The authority's certificate before its last renewal, which clients may still have. Unix times, microseconds.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(crate) struct FormerCaCertificate {
    pub(crate) not_after: u64,
    pub(crate) replaced_at: u64,
}

/// A member node.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct NodeRecord {
    pub(crate) id: NodeId,
    /// The addresses at which other nodes reach it, and its name if it has one. Releases that know no names skip that.
    pub(crate) node_addresses: Vec<String>,
    /// The address at which clients reach it, if it listens.
    pub(crate) sql_address: Option<String>,
    /// Unix time of admission, microseconds.
    pub(crate) joined_at: u64,
}

/// Whether a member stays in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum MemberLifecycle {
    /// The node stays a member.
    Stays,
    /// The node's replicas move to other nodes.
    Leaves,
    /// The node is no longer a member, and its id is never reused.
    Removed,
}

/// The version of the cluster. Its encoding must never change: releases of all versions read it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct VersionRecord {
    /// The version that a node must know to take part.
    pub(crate) required: u16,
    /// The version that all nodes know and have noted in their directories.
    pub(crate) reached: u16,
}

/// A member's announcement of its release. Like that of [`VersionRecord`], its encoding must never change.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ReleaseRecord {
    /// The newest version that it knows, or the one at which it holds the cluster.
    pub(crate) known: u16,
    /// The version that its directory requires of a release that opens it.
    pub(crate) noted: u16,
    /// The release's display name, which ends with [`super::hold::HELD_RELEASE_SUFFIX`] during a hold.
    pub(crate) release: String,
}

/// A join token; its secret is kept as a hash.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct TokenRecord {
    pub(crate) secret_hash: [u8; 32],
    /// Unix time, microseconds.
    pub(crate) expires_at: u64,
    pub(crate) used_by: Option<NodeId>,
    pub(crate) revoked: bool,
}

pub(crate) fn cluster_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'c']
}

pub(crate) fn former_authority_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'a']
}

pub(crate) fn next_node_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'i']
}

pub(crate) fn node_key(node: NodeId) -> Vec<u8> {
    let mut key = vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'n'];
    key.extend_from_slice(&node.0.to_be_bytes());
    key
}

pub(crate) fn lifecycle_key(node: NodeId) -> Vec<u8> {
    let mut key = vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'm'];
    key.extend_from_slice(&node.0.to_be_bytes());
    key
}

pub(crate) fn preferred_locality_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'l']
}

pub(crate) fn settings_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'o']
}

pub(crate) fn locality_key(node: NodeId) -> Vec<u8> {
    [[CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'p'].as_slice(), &node.0.to_be_bytes()].concat()
}

/// The node whose id a key ends with.
pub(crate) fn node_id_from_key(key: &[u8]) -> Option<NodeId> {
    key.last_chunk().map(|id| NodeId(u64::from_be_bytes(*id)))
}

/// The preferred locality, standings, nodes, settings and localities, in this order.
pub(crate) fn members_span() -> Span {
    Span::new(preferred_locality_key(), [CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'p' + 1])
}

pub(crate) fn version_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'v']
}

pub(crate) fn release_key(node: NodeId) -> Vec<u8> {
    let mut key = vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'r'];
    key.extend_from_slice(&node.0.to_be_bytes());
    key
}

pub(crate) fn release_records_span() -> Span {
    Span::prefix(&[CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'r'])
}

pub(crate) fn listener_trust_key(node: NodeId) -> Vec<u8> {
    [[CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'q'].as_slice(), &node.0.to_be_bytes()].concat()
}

pub(crate) fn listener_trust_span() -> Span {
    Span::prefix(&[CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'q'])
}

pub(crate) fn successor_key(node: NodeId, ticket: u64) -> Vec<u8> {
    [[CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b'u'].as_slice(), &node.0.to_be_bytes(), &ticket.to_be_bytes()].concat()
}

/// The rows of all successors of a node.
pub(crate) fn successors_span(node: NodeId) -> Span {
    Span::new(successor_key(node, 0), successor_key(NodeId(node.0.saturating_add(1)), 0))
}

/// A candidate succeeds no node, and no node has the id 0.
pub(crate) fn candidate_key(ticket: u64) -> Vec<u8> {
    successor_key(NodeId(0), ticket)
}

pub(crate) fn secret_key() -> Vec<u8> {
    vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b's']
}

pub(crate) fn token_key(id: &[u8]) -> Vec<u8> {
    let mut key = vec![CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b't'];
    key.extend_from_slice(id);
    key
}

pub(crate) fn tokens_span() -> Span {
    Span::prefix(&[CATALOG_PREFIX, CLUSTER_RECORD_PREFIX, b't'])
}

/// Encodes a record of this module.
pub(crate) fn encode<T: Encode>(record: &T) -> Vec<u8> {
    codec::encode(record)
}

/// Decodes a record of this module; damage is an internal error, never a panic.
pub(crate) fn decode<T: Decode<()>>(bytes: &[u8], what: &str) -> Result<T> {
    codec::decode(bytes, MAX_RECORD_BYTES)
        .map_err(|error| Error::new(SqlState::DATA_CORRUPTED, format!("{what} record cannot be read: {error}")))
}

impl NodeRecord {
    /// The `HOST:PORT` under which its address is looked up.
    pub(crate) fn name(&self) -> Option<&str> {
        self.node_addresses.iter().map(String::as_str).find(|address| address.parse::<SocketAddr>().is_err())
    }

    /// The addresses without the name.
    pub(crate) fn socket_addresses(&self) -> Vec<SocketAddr> {
        self.node_addresses.iter().filter_map(|address| address.parse().ok()).collect()
    }
}
