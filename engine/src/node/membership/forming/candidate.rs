//! An empty node: it answers inits, and looks for a member that admits it. One loop does both, so that it never joins one
//! cluster and founds another.

use super::messages::{
    self, CandidateApplication, CandidateId, CandidateStatus, FormingReply, FormingRequest, JoinAccepted,
};
use super::{Forming, ListedNodeReply, SURVEY_INTERVAL};
use crate::error::{Error, Result};
use crate::node::MemoryStorage;
use crate::node::membership::identity_error;
use crate::node::membership::rejoin::RejoinRecord;
use crate::node::membership::version::StoredVersion;
use crate::node::start::FIRST_NODE;
use crate::node::start::storage::{CachedClusterInfo, MemberAddresses, NodeMetadataStore};
use async_trait::async_trait;
use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_net::secret::SharedSecretServer;
use quorate_net::{Identity, NodeKey};
use quorate_storage::mutation::planted;
use quorate_storage::version::NEWEST_VERSION;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// The time limit of an admission, which is a transaction.
const JOIN_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum requests that wait for the loop.
const QUEUE_CAPACITY: usize = 16;

/// A directory's record of the time before it belonged to a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct CandidacyRecord {
    pub(super) ticket: CandidateId,
    pub(super) stage: CandidacyStage,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum CandidacyStage {
    Free,
    Consents {
        founder: CandidateId,
    },
    /// The fields are those of [`FormingRequest::Found`].
    Founds {
        init: u64,
        verifier: Option<String>,
    },
    /// The cluster exists, and `root` has its password.
    Founded {
        init: u64,
    },
}

impl CandidacyRecord {
    pub(super) fn has_consented(&self) -> bool {
        matches!(self.stage, CandidacyStage::Consents { .. })
    }

    pub(super) fn is_founder(&self) -> bool {
        matches!(self.stage, CandidacyStage::Founds { .. })
    }

    /// The stage to which a request leads, if it changes anything.
    fn next(&self, request: FormingRequest) -> Option<CandidacyStage> {
        match (request, &self.stage) {
            (FormingRequest::Consent { ticket, founder }, CandidacyStage::Free) if ticket == self.ticket => {
                Some(CandidacyStage::Consents { founder })
            }
            (FormingRequest::Found { ticket, init, verifier }, CandidacyStage::Consents { founder })
                if ticket == self.ticket && *founder == ticket =>
            {
                Some(CandidacyStage::Founds { init, verifier })
            }
            _ => None,
        }
    }

    fn status(&self, names: &[String]) -> FormingReply {
        let founder = match self.stage {
            CandidacyStage::Free => None,
            CandidacyStage::Consents { founder } => Some(founder),
            CandidacyStage::Founds { .. } | CandidacyStage::Founded { .. } => return FormingReply::Founding,
        };
        FormingReply::Candidate(CandidateStatus { ticket: self.ticket, names: names.to_vec(), founder })
    }
}

/// The facts that a candidate tells the member which admits it; see [`CandidateApplication`].
pub(super) struct CandidateProfile {
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) name: Option<String>,
    pub(super) known: u16,
}

type PendingFormingRequest = (FormingRequest, oneshot::Sender<FormingReply>);

/// The requests for the candidate's loop.
pub(super) struct CandidateInbox(mpsc::Receiver<PendingFormingRequest>);

struct CandidateInboxForwarder(mpsc::Sender<PendingFormingRequest>);

impl CandidateInbox {
    pub(super) fn new() -> (CandidateInbox, Arc<dyn SharedSecretServer>) {
        let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
        (CandidateInbox(receiver), Arc::new(CandidateInboxForwarder(sender)))
    }
}

#[async_trait]
impl SharedSecretServer for CandidateInboxForwarder {
    async fn respond(&self, request: Bytes) -> Option<Bytes> {
        let (reply, answer) = oneshot::channel();
        self.0.send((messages::decode(&request)?, reply)).await.ok()?;
        Some(messages::encode(&answer.await.ok()?))
    }
}

impl Forming {
    /// Returns once the directory has joined a cluster, or has noted that it founds one.
    pub(super) async fn wait_to_join_or_found(
        &self,
        place: &NodeMetadataStore,
        mut inbox: CandidateInbox,
        applicant: &CandidateProfile,
    ) -> Result<()> {
        let key = NodeKey::generate().map_err(identity_error)?;
        let draw = || CandidateId(self.runtime.random_u64());
        let mut candidacy =
            place.candidacy()?.unwrap_or_else(|| CandidacyRecord { ticket: draw(), stage: CandidacyStage::Free });
        if planted("consent-not-durable") && candidacy.has_consented() {
            candidacy.stage = CandidacyStage::Free;
        }
        loop {
            place.set_candidacy(&candidacy)?;
            let join = FormingRequest::Join(CandidateApplication {
                ticket: candidacy.ticket,
                csr_der: key.csr_der().map_err(identity_error)?,
                addresses: applicant.addresses.clone(),
                name: applicant.name.clone(),
                known: applicant.known,
            });
            let welcome = tokio::select! {
                biased;
                founds = self.serve_init_requests(place, &mut inbox, &mut candidacy) => {
                    founds?;
                    return place.set_member_names(&MemberAddresses::from_iter(applicant.name.clone().map(|name| (FIRST_NODE.0, name))));
                }
                welcome = self.apply(&join) => welcome,
            };
            match welcome {
                Some(welcome) => return persist_admission(place, welcome, &key, applicant),
                None => candidacy.ticket = draw(),
            }
        }
    }

    /// Answers requests until one makes this node the founder. Each change is durable before its answer leaves.
    async fn serve_init_requests(
        &self,
        place: &NodeMetadataStore,
        inbox: &mut CandidateInbox,
        candidacy: &mut CandidacyRecord,
    ) -> Result<()> {
        while !candidacy.is_founder() {
            let (request, reply) = inbox.0.recv().await.ok_or_else(|| Error::internal("the lobby has closed"))?;
            if let Some(stage) = candidacy.next(request) {
                candidacy.stage = stage;
                place.set_candidacy(candidacy)?;
            }
            // A caller that has given up asks again.
            drop(reply.send(candidacy.status(&self.names)));
        }
        Ok(())
    }

    /// Asks the listed nodes until one admits this node; `None` if it needs a new ticket for that.
    async fn apply(&self, join: &FormingRequest) -> Option<JoinAccepted> {
        let mut told = String::new();
        loop {
            let mut survey = self.poll_listed_nodes().await;
            let is_divided = super::init::check_single_cluster(&survey).is_err();
            for (name, heard) in &mut survey {
                if is_divided || !matches!(heard, Ok(FormingReply::Member(_))) {
                    continue;
                }
                match self.call_listed_node(name, join, JOIN_TIMEOUT).await {
                    Ok(FormingReply::Welcome(welcome)) => return Some(welcome),
                    Ok(FormingReply::TicketUsed) => return None,
                    other => *heard = other,
                }
            }
            let nodes = survey.iter().map(|(name, heard)| format!("{name} {}", self.describe(heard)));
            let nodes = nodes.collect::<Vec<_>>().join("; ");
            if nodes != told {
                tracing::info!("this node is empty, and waits for a member or for `quorate cluster init`: {nodes}");
                told = nodes;
            }
            self.runtime.sleep(SURVEY_INTERVAL).await;
        }
    }

    /// The state of a listed node, as words that follow its name.
    pub(super) fn describe(&self, heard: &ListedNodeReply) -> String {
        match heard {
            Ok(FormingReply::Candidate(status)) if status.names != self.names => {
                format!("has another list of members ({})", status.names.join(","))
            }
            Ok(FormingReply::Candidate(_)) => "is empty".to_owned(),
            Ok(FormingReply::Founding) => "creates the cluster".to_owned(),
            Ok(FormingReply::Member(status)) => {
                format!("is in cluster \"{}\"", status.cluster_name.as_deref().unwrap_or(""))
            }
            Ok(FormingReply::Welcome(_) | FormingReply::TicketUsed | FormingReply::Refused(_)) => {
                "answers another question".to_owned()
            }
            Err(reason) => reason.clone(),
        }
    }

    /// The first step of a simulated node's start. Returns the node's id. `listen` gets its responder, if it is a candidate.
    ///
    /// # Errors
    /// As [`Node::start`](crate::Node::start).
    #[crate::boxed]
    pub async fn wait_simulated(
        &self,
        files: Arc<MemoryStorage>,
        name: String,
        listen: &(dyn Fn(Arc<dyn SharedSecretServer>) + Sync),
    ) -> Result<u64> {
        let place = NodeMetadataStore::Memory(files);
        if place.node()?.is_none() {
            let (inbox, responder) = CandidateInbox::new();
            listen(responder);
            self.wait_to_join_or_found(
                &place,
                inbox,
                &CandidateProfile { addresses: Vec::new(), name: Some(name), known: NEWEST_VERSION },
            )
            .await?;
        }
        Ok(place.node()?.unwrap_or(FIRST_NODE).0)
    }
}

/// Stores an admission. The identity comes late: with it the node has joined, and must find all the rest.
fn persist_admission(
    place: &NodeMetadataStore,
    welcome: JoinAccepted,
    key: &NodeKey,
    applicant: &CandidateProfile,
) -> Result<()> {
    let JoinAccepted { node, versions: (required, reached), members, mut names, former, credentials } = welcome;
    let name = credentials.as_ref().map(|credentials| credentials.cluster_name.clone());
    tracing::info!(node = node.0, cluster = name, "joined the cluster");
    place.set_stored_version(&StoredVersion { reached, ..StoredVersion::for_joiner(required) })?;
    place.set_cluster_info(&CachedClusterInfo { name, listened: None, members })?;
    names.extend(applicant.name.clone().map(|name| (node.0, name)));
    place.set_member_names(&names)?;
    place.set_rejoin_record(&RejoinRecord::replacing_members(former))?;
    if let Some(credentials) = credentials {
        let identity = Identity::from_pem(&credentials.certificate_pem, &key.pem(), &credentials.ca_pem);
        place.set_identity(&identity.map_err(identity_error)?)?;
    }
    place.set_node(node)
}
