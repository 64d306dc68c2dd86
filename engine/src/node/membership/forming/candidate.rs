//! An empty node: it answers inits, and looks for a member that admits it. One loop does both, so that it never joins one
//! cluster and founds another.

use super::messages::{self, Answer, Application, CandidateStatus, Request, Ticket, Welcome};
use super::{Forming, Heard, PAUSE};
use crate::error::{Error, Result};
use crate::node::MemoryStorage;
use crate::node::membership::identity_error;
use crate::node::membership::rejoin::Rejoin;
use crate::node::membership::version::Noted;
use crate::node::start::FIRST_NODE;
use crate::node::start::storage::{Cluster, Names, NodeHome};
use async_trait::async_trait;
use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_net::secret::Responder;
use quorate_net::{Identity, NodeKey};
use quorate_storage::mutation::planted;
use quorate_storage::version::NEWEST;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// The time limit of an admission, which is a transaction.
const JOINING: Duration = Duration::from_secs(15);
/// Maximum requests that wait for the loop.
const QUEUE: usize = 16;

/// A directory's record of the time before it belonged to a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct Candidacy {
    pub(super) ticket: Ticket,
    pub(super) stage: Stage,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum Stage {
    Free,
    Consents {
        founder: Ticket,
    },
    /// The fields are those of [`Request::Found`].
    Founds {
        init: u64,
        verifier: Option<String>,
    },
    /// The cluster exists, and `root` has its password.
    Founded {
        init: u64,
    },
}

impl Candidacy {
    pub(super) fn consents(&self) -> bool {
        matches!(self.stage, Stage::Consents { .. })
    }

    pub(super) fn founds(&self) -> bool {
        matches!(self.stage, Stage::Founds { .. })
    }

    /// The stage to which a request leads, if it changes anything.
    fn next(&self, request: Request) -> Option<Stage> {
        match (request, &self.stage) {
            (Request::Consent { ticket, founder }, Stage::Free) if ticket == self.ticket => {
                Some(Stage::Consents { founder })
            }
            (Request::Found { ticket, init, verifier }, Stage::Consents { founder })
                if ticket == self.ticket && *founder == ticket =>
            {
                Some(Stage::Founds { init, verifier })
            }
            _ => None,
        }
    }

    fn status(&self, names: &[String]) -> Answer {
        let founder = match self.stage {
            Stage::Free => None,
            Stage::Consents { founder } => Some(founder),
            Stage::Founds { .. } | Stage::Founded { .. } => return Answer::Founding,
        };
        Answer::Candidate(CandidateStatus { ticket: self.ticket, names: names.to_vec(), founder })
    }
}

/// The facts that a candidate tells the member which admits it; see [`Application`].
pub(super) struct Applicant {
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) name: Option<String>,
    pub(super) known: u16,
}

type Call = (Request, oneshot::Sender<Answer>);

/// The requests for the candidate's loop.
pub(super) struct Inbox(mpsc::Receiver<Call>);

struct Forward(mpsc::Sender<Call>);

impl Inbox {
    pub(super) fn new() -> (Inbox, Arc<dyn Responder>) {
        let (sender, receiver) = mpsc::channel(QUEUE);
        (Inbox(receiver), Arc::new(Forward(sender)))
    }
}

#[async_trait]
impl Responder for Forward {
    async fn respond(&self, request: Bytes) -> Option<Bytes> {
        let (reply, answer) = oneshot::channel();
        self.0.send((messages::decode(&request)?, reply)).await.ok()?;
        Some(messages::encode(&answer.await.ok()?))
    }
}

impl Forming {
    /// Returns once the directory has joined a cluster, or has noted that it founds one.
    pub(super) async fn wait(&self, place: &NodeHome, mut inbox: Inbox, applicant: &Applicant) -> Result<()> {
        let key = NodeKey::generate().map_err(identity_error)?;
        let draw = || Ticket(self.runtime.random_u64());
        let mut candidacy = place.candidacy()?.unwrap_or_else(|| Candidacy { ticket: draw(), stage: Stage::Free });
        if planted("consent-not-durable") && candidacy.consents() {
            candidacy.stage = Stage::Free;
        }
        loop {
            place.set_candidacy(&candidacy)?;
            let join = Request::Join(Application {
                ticket: candidacy.ticket,
                csr_der: key.csr_der().map_err(identity_error)?,
                addresses: applicant.addresses.clone(),
                name: applicant.name.clone(),
                known: applicant.known,
            });
            let welcome = tokio::select! {
                biased;
                founds = self.serve_inits(place, &mut inbox, &mut candidacy) => {
                    founds?;
                    return place.set_names(&Names::from_iter(applicant.name.clone().map(|name| (FIRST_NODE.0, name))));
                }
                welcome = self.apply(&join) => welcome,
            };
            match welcome {
                Some(welcome) => return settle(place, welcome, &key, applicant),
                None => candidacy.ticket = draw(),
            }
        }
    }

    /// Answers requests until one makes this node the founder. Each change is durable before its answer leaves.
    async fn serve_inits(&self, place: &NodeHome, inbox: &mut Inbox, candidacy: &mut Candidacy) -> Result<()> {
        while !candidacy.founds() {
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
    async fn apply(&self, join: &Request) -> Option<Welcome> {
        let mut told = String::new();
        loop {
            let mut survey = self.survey().await;
            let is_divided = super::init::check_one_cluster(&survey).is_err();
            for (name, heard) in &mut survey {
                if is_divided || !matches!(heard, Ok(Answer::Member(_))) {
                    continue;
                }
                match self.ask(name, join, JOINING).await {
                    Ok(Answer::Welcome(welcome)) => return Some(welcome),
                    Ok(Answer::TicketUsed) => return None,
                    other => *heard = other,
                }
            }
            let nodes = survey.iter().map(|(name, heard)| format!("{name} {}", self.describe(heard)));
            let nodes = nodes.collect::<Vec<_>>().join("; ");
            if nodes != told {
                tracing::info!("this node is empty, and waits for a member or for `quorate cluster init`: {nodes}");
                told = nodes;
            }
            self.runtime.sleep(PAUSE).await;
        }
    }

    /// The state of a listed node, as words that follow its name.
    pub(super) fn describe(&self, heard: &Heard) -> String {
        match heard {
            Ok(Answer::Candidate(status)) if status.names != self.names => {
                format!("has another list of members ({})", status.names.join(","))
            }
            Ok(Answer::Candidate(_)) => "is empty".to_owned(),
            Ok(Answer::Founding) => "creates the cluster".to_owned(),
            Ok(Answer::Member(status)) => format!("is in cluster \"{}\"", status.cluster_name.as_deref().unwrap_or("")),
            Ok(Answer::Welcome(_) | Answer::TicketUsed | Answer::Refused(_)) => "answers another question".to_owned(),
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
        listen: &(dyn Fn(Arc<dyn Responder>) + Sync),
    ) -> Result<u64> {
        let place = NodeHome::Memory(files);
        if place.node()?.is_none() {
            let (inbox, responder) = Inbox::new();
            listen(responder);
            self.wait(&place, inbox, &Applicant { addresses: Vec::new(), name: Some(name), known: NEWEST }).await?;
        }
        Ok(place.node()?.unwrap_or(FIRST_NODE).0)
    }
}

/// Stores an admission. The identity comes late: with it the node has joined, and must find all the rest.
fn settle(place: &NodeHome, welcome: Welcome, key: &NodeKey, applicant: &Applicant) -> Result<()> {
    let Welcome { node, versions: (required, reached), members, mut names, former, credentials } = welcome;
    let name = credentials.as_ref().map(|credentials| credentials.cluster_name.clone());
    tracing::info!(node = node.0, cluster = name, "joined the cluster");
    place.set_noted(&Noted { reached, ..Noted::joined(required) })?;
    place.set_cluster(&Cluster { name, listened: None, members })?;
    names.extend(applicant.name.clone().map(|name| (node.0, name)));
    place.set_names(&names)?;
    place.set_rejoin(&Rejoin::after(former))?;
    if let Some(credentials) = credentials {
        let identity = Identity::from_pem(&credentials.certificate_pem, &key.pem(), &credentials.ca_pem);
        place.set_identity(&identity.map_err(identity_error)?)?;
    }
    place.set_node(node)
}
