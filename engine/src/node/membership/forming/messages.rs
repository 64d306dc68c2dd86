//! The requests that candidates and inits send, and their answers. They have a protocol name of their own in TLS, so
//! releases without `Feature::SharedSecret` never get one.

use crate::node::start::storage::MemberAddresses;
use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_net::{ClusterId, codec};
use quorate_storage::NodeId;
use std::net::SocketAddr;

/// Bound on the encoding of a message.
const MAX_MESSAGE_BYTES: usize = 4 << 20;

/// The random name of one empty directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(super) struct CandidateId(pub(super) u64);

/// All but `Join` are answered by the status that the node has afterwards.
#[derive(Encode, Decode)]
pub(super) enum FormingRequest {
    Status,
    /// The candidate with `ticket` shall consent to `founder`.
    Consent {
        ticket: CandidateId,
        founder: CandidateId,
    },
    /// All listed nodes have consented to the candidate with `ticket`.
    Found {
        ticket: CandidateId,
        /// The random name of the init.
        init: u64,
        /// The SCRAM verifier of the password of `root`.
        verifier: Option<String>,
    },
    Join(CandidateApplication),
}

/// A candidate's request to become a member.
#[derive(Encode, Decode)]
pub(super) struct CandidateApplication {
    /// Makes a request whose answer was lost repeatable.
    pub(super) ticket: CandidateId,
    pub(super) csr_der: Vec<u8>,
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) name: Option<String>,
    /// The newest cluster version that its release knows.
    pub(super) known: u16,
}

#[derive(Encode, Decode)]
pub(super) enum FormingReply {
    Candidate(CandidateStatus),
    /// The node is about to start as the first of its cluster.
    Founding,
    Member(MemberStatus),
    Welcome(JoinAccepted),
    /// A node has run under the id of this ticket, so the directory is a copy from before that.
    TicketUsed,
    Refused(String),
}

#[derive(Encode, Decode)]
pub(super) struct CandidateStatus {
    pub(super) ticket: CandidateId,
    /// The list that it was started with.
    pub(super) names: Vec<String>,
    /// The founder to which it has consented.
    pub(super) founder: Option<CandidateId>,
}

#[derive(Clone, Encode, Decode)]
pub(super) struct MemberStatus {
    /// `None` in a cluster without an authority, as is the name.
    pub(super) cluster: Option<ClusterId>,
    pub(super) cluster_name: Option<String>,
    /// The init for which this node has founded the cluster.
    pub(super) init: Option<u64>,
    /// Whether each of its ranges has all the voters that the listed nodes allow.
    pub(super) is_replicated: bool,
}

#[derive(Encode, Decode)]
pub(super) struct JoinAccepted {
    pub(super) node: NodeId,
    /// The cluster versions that are required and reached.
    pub(super) versions: (u16, u16),
    pub(super) members: Vec<(u64, Vec<SocketAddr>)>,
    pub(super) names: MemberAddresses,
    /// The members that were in the candidate's place before it was emptied.
    pub(super) former: Vec<NodeId>,
    /// `None` in a cluster without an authority.
    pub(super) credentials: Option<NodeCredentials>,
}

#[derive(Encode, Decode)]
pub(super) struct NodeCredentials {
    pub(super) cluster_name: String,
    pub(super) certificate_pem: String,
    pub(super) ca_pem: String,
}

pub(super) fn encode<T: Encode>(message: &T) -> Bytes {
    codec::encode(message).into()
}

pub(super) fn decode<T: Decode<()>>(bytes: &[u8]) -> Option<T> {
    codec::decode(bytes, MAX_MESSAGE_BYTES).ok()
}
