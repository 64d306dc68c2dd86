//! A member's side: it tells candidates and inits that the cluster exists, and admits candidates.
//!
//! Invariant: the status needs no quorum, so that a cluster which cannot serve is not taken for none.
//! Invariant: no id under which a node has announced itself is given out again.
//! Invariant: no candidate is admitted in the place of a member that is connected to this node.

use super::Forming;
use super::candidate::{CandidacyRecord, CandidacyStage};
use super::messages::{
    self, CandidateApplication, FormingReply, FormingRequest, JoinAccepted, MemberStatus, NodeCredentials,
};
use crate::error::{Error, Result, SqlState};
use crate::node::membership::records::{self, MemberLifecycle, NodeRecord};
use crate::node::membership::{MAX_ATTEMPTS, Membership, authority, enrol, identity_error, read, version};
use crate::node::placement::voter_count_for;
use crate::node::start::FIRST_NODE;
use crate::node::{Node, NodeInner};
use crate::session::{ExecuteMode, Session, StartupParams};
use async_trait::async_trait;
use bytes::Bytes;
use quorate_exec::cluster::not_cluster_node_error;
use quorate_exec::password;
use quorate_net::ClusterId;
use quorate_net::secret::SharedSecretServer;
use quorate_storage::{Feature, NodeId, RangeDescriptor, ReplicaRole};
use quorate_txn::TxnOptions;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

struct MemberResponder {
    node: Weak<NodeInner>,
    cluster: Option<ClusterId>,
    /// See [`MemberStatus::init`].
    init: Option<u64>,
    /// The length of the node's list.
    listed: usize,
}

/// Completes the founding if the node has begun one, and returns the member's responder.
pub(super) async fn responder(node: &Node, listed: usize) -> Result<Arc<dyn SharedSecretServer>> {
    let place = node.inner.running.place.lock().clone();
    let place = place.ok_or_else(|| Error::new(SqlState::ADMIN_SHUTDOWN, "the node has ended"))?;
    let init = match place.candidacy()?.filter(|_| node.inner.id == FIRST_NODE) {
        Some(CandidacyRecord { ticket, stage: CandidacyStage::Founds { init, verifier } }) => {
            if let Some(verifier) = verifier {
                set_root_password(node, &verifier).await?;
            }
            place.set_candidacy(&CandidacyRecord { ticket, stage: CandidacyStage::Founded { init } })?;
            Some(init)
        }
        Some(CandidacyRecord { stage: CandidacyStage::Founded { init }, .. }) => Some(init),
        _ => None,
    };
    let cluster = place.identity()?.map(|identity| identity.cluster());
    Ok(Arc::new(MemberResponder { node: Arc::downgrade(&node.inner), cluster, init, listed }))
}

async fn set_root_password(node: &Node, verifier: &str) -> Result<()> {
    if password::read(verifier).is_none() {
        return Err(Error::new(SqlState::PROTOCOL_VIOLATION, "the init has sent no verifier of a password"));
    }
    let mut session = Session::new(node.gateway(), StartupParams::default());
    session.start().await?;
    let prepared =
        session.prepare(&format!("ALTER ROLE root PASSWORD '{}'", verifier.replace('\'', "''")), &[]).await?;
    let mut execution = session.execute(&prepared, Vec::new(), ExecuteMode::Autocommit).await?;
    session.fetch(&mut execution, 0).await?;
    session.end().await;
    Ok(())
}

impl Forming {
    /// The last step of a simulated node's start. Returns its responder.
    ///
    /// # Errors
    /// As [`Node::start`].
    #[crate::boxed]
    pub async fn complete_simulated(&self, node: &Node) -> Result<Arc<dyn SharedSecretServer>> {
        responder(node, self.names.len()).await
    }
}

#[async_trait]
impl SharedSecretServer for MemberResponder {
    async fn respond(&self, request: Bytes) -> Option<Bytes> {
        let node = self.node.upgrade()?;
        let FormingRequest::Join(application) = messages::decode(&request)? else {
            return Some(messages::encode(&FormingReply::Member(self.status(&node))));
        };
        let (membership, connected) = (node.membership.clone(), node.connected_nodes());
        drop(node);
        let answer = membership.admit_candidate(&application, &connected).await;
        Some(messages::encode(&answer.unwrap_or_else(|error| FormingReply::Refused(error.message().to_owned()))))
    }
}

impl MemberResponder {
    fn status(&self, node: &NodeInner) -> MemberStatus {
        let wanted = voter_count_for(self.listed.min(node.settings().replication_factor()));
        let voters = |range: &RangeDescriptor| range.replicas.iter().filter(|it| it.role == ReplicaRole::Voter).count();
        let is_replicated = node.running.store.all_views().iter().all(|view| voters(&view.descriptor) >= wanted);
        MemberStatus { cluster: self.cluster, cluster_name: node.cluster_name.clone(), init: self.init, is_replicated }
    }
}

impl CandidateApplication {
    /// Whether a member is known by the candidate's name, or by its address if neither has a name.
    fn replaces_member(&self, member: &NodeRecord) -> bool {
        match (&self.name, member.name()) {
            (Some(own), Some(theirs)) => own.eq_ignore_ascii_case(theirs),
            (None, None) => member.socket_addresses().iter().any(|address| self.addresses.contains(address)),
            _ => false,
        }
    }
}

impl Membership {
    async fn admit_candidate(
        &self,
        application: &CandidateApplication,
        connected: &BTreeSet<NodeId>,
    ) -> Result<FormingReply> {
        let version = self.client.version();
        if !version.has(Feature::SharedSecret) {
            let since = Feature::SharedSecret.min_version();
            return Ok(FormingReply::Refused(format!(
                "joining by a secret needs cluster version {since}; use a token"
            )));
        }
        // The candidate would remove that member: it does not dial its own address, and so takes the member for lost.
        let members = self.nodes().await?;
        if let Some(twin) = members.iter().find(|it| connected.contains(&it.id) && application.replaces_member(it)) {
            let twin = twin.id.0;
            return Ok(FormingReply::Refused(format!("node {twin} is still connected under the same name or address")));
        }
        let Some(node) = self.enrol_candidate(application).await? else { return Ok(FormingReply::TicketUsed) };
        let credentials = match self.cluster_record().await? {
            None => None,
            Some(cluster) => {
                let signed = authority(&cluster)?.sign(&application.csr_der, node.0, self.runtime.wall_clock_micros());
                let certificate_pem = signed.map_err(identity_error)?;
                Some(NodeCredentials {
                    cluster_name: cluster.name,
                    certificate_pem,
                    ca_pem: cluster.ca_certificate_pem,
                })
            }
        };
        let others = self.nodes().await?.into_iter().filter(|member| member.id != node);
        let (former, others): (Vec<_>, Vec<_>) = others.partition(|member| application.replaces_member(member));
        tracing::info!(node = node.0, "admitted a node");
        quorate_exec::audit::log_node_change("join", &format!("node {}", node.0));
        // Read in this order, since both rise and the required one must not be behind.
        let (reached, required) = (version.reached(), version.required());
        Ok(FormingReply::Welcome(JoinAccepted {
            node,
            versions: (required, reached),
            members: others.iter().map(|member| (member.id.0, member.socket_addresses())).collect(),
            names: others.iter().filter_map(|member| Some((member.id.0, member.name()?.to_owned()))).collect(),
            former: former.iter().map(|member| member.id).collect(),
            credentials,
        }))
    }

    /// Enrols a candidate, once for each ticket; `None` if the id of its ticket is spent.
    async fn enrol_candidate(&self, application: &CandidateApplication) -> Result<Option<NodeId>> {
        let (now, key) = (self.runtime.wall_clock_micros(), records::candidate_key(application.ticket.0));
        transaction!(self, |txn| {
            let required = read(txn, &records::version_key(), "version")
                .await?
                .unwrap_or(version::INITIAL_VERSION_RECORD)
                .required;
            if application.known < required {
                let message = format!("the cluster has come to version {required}, which this release does not know");
                return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
            }
            if let Some(node) = read(txn, &key, "candidate").await? {
                let has_run = txn.get(&records::release_key(node), None).await?.is_some();
                let standing = read(txn, &records::lifecycle_key(node), "standing").await?;
                return Ok((!has_run && standing != Some(MemberLifecycle::Removed)).then_some(node));
            }
            let addresses = application.addresses.iter().map(ToString::to_string).chain(application.name.clone());
            let node = enrol(txn, addresses.collect(), now).await?.ok_or_else(not_cluster_node_error)?;
            txn.put(key.clone(), records::encode(&node));
            Ok(Some(node))
        })
    }
}
