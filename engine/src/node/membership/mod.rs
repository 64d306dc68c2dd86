//! Cluster membership: join tokens, admission of nodes, the address book, and rejoining after lost data.
//!
//! ```text
//!   token create   random id and secret; TokenRecord with the secret's hash          one transaction
//!   join           token unused and not expired -> used; next node id; NodeRecord    one transaction, then the signature
//!   periodically   each node reads the node records and tells its transport the addresses
//!   new release    what it knows, and the cluster's version if that rises by it                one transaction (`version`)
//! ```
//!
//! This file has the transactions on the cluster's own rows.
//!
//! | file | job |
//! |---|---|
//! | `records.rs` | those rows: nodes, join tokens, the certificate authority |
//! | `admission.rs` | join tokens, and the admission of a node that presents one |
//! | `forming/` | founding and joining by a list of names and a shared secret |
//! | `members.rs` | the members as this node last read them, and the state of each |
//! | `version.rs` | raises the cluster version during a rolling upgrade |
//! | `hold.rs` | holds it until the upgrade is finalized |
//! | `gate.rs` | keeps a node whose log is an old copy out of Raft |
//! | `rejoin.rs` | brings such a node back under a new id |
//! | `recover.rs` | recovery from a lost quorum |
//!
//! Invariant: the CA key leaves the catalog range only for signing.

pub(super) mod gate;
pub(super) mod members;
pub(super) mod records;
pub(super) mod recover;
pub(super) mod rejoin;
pub(super) mod version;

use super::placement::{Locality, voter_count_for};
use super::settings::ClusterSettingValues;
use crate::error::{Error, Result, SqlState};
use bytes::Bytes;
use quorate_exec::cluster::not_cluster_node_error;
use quorate_net::identity::{ClusterAuthority, ClusterId, Identity, NodeKey, ServerCertificate};
use quorate_net::runtime::Runtime;
use quorate_net::secret::SharedSecretAcceptor;
use quorate_storage::NodeId;
use quorate_txn::{Client, Scan, Transaction, TxnOptions};
use records::{ClusterRecord, FormerCaCertificate, MemberLifecycle, NodeRecord, ReleaseRecord, VersionRecord};
use rejoin::PemCertificate;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

/// Attempts of one of this module's transactions before its error is reported.
const MAX_ATTEMPTS: u64 = 20;

/// Runs a transaction, again after conflicts. A macro, because a closure that lends the transaction to its future cannot
/// promise that the future is `Send`.
macro_rules! transaction {
    ($self:ident, |$txn:ident| $body:block) => {{
        let mut tries = 1;
        loop {
            let mut owned = $self.client.begin(TxnOptions::default()).await?;
            let $txn = &mut owned;
            let outcome = async { $body }.await;
            let error: Error = match outcome {
                Ok(value) => match owned.commit().await {
                    Ok(_) => break Ok(value),
                    Err(error) => error.into(),
                },
                Err(error) => error,
            };
            owned.rollback().await;
            if !error.is_retryable() || tries == MAX_ATTEMPTS {
                break Err(error);
            }
            tries += 1;
            $self.runtime.sleep(std::time::Duration::from_millis(2 * tries)).await;
        }
    }};
}

// After the macro, which they use.
mod admission;
pub(super) mod forming;
pub(super) mod hold;

pub use admission::TokenStatus;

/// Reads and changes the cluster's own rows.
#[derive(Clone)]
pub(crate) struct Membership {
    client: Client,
    runtime: Runtime,
    /// Set at the end of a start with a shared secret.
    reception: Arc<OnceLock<SharedSecretAcceptor>>,
}

/// The members and settings, which every node reads periodically.
#[derive(Default)]
pub(crate) struct MembershipSnapshot {
    /// All nodes that were ever admitted, by id, with their standing.
    pub(crate) admitted: Vec<(NodeRecord, MemberLifecycle)>,
    pub(crate) localities: BTreeMap<NodeId, Locality>,
    pub(crate) preferred: Locality,
    pub(crate) settings: ClusterSettingValues,
}

impl Membership {
    pub(crate) fn new(client: Client, runtime: Runtime) -> Membership {
        Membership { client, runtime, reception: Arc::default() }
    }

    /// Writes the first rows of a new cluster: its authority and its version, if nodes have to show certificates, and its
    /// first node.
    pub(crate) async fn found_cluster(&self, cluster: Option<&ClusterRecord>, first: &NodeRecord) -> Result<()> {
        let version = self.client.version();
        let agreed = VersionRecord { required: version.required(), reached: version.reached() };
        transaction!(self, |txn| {
            if let Some(cluster) = cluster {
                txn.put(records::cluster_key(), records::encode(cluster));
                txn.put(records::version_key(), records::encode(&agreed));
                txn.put(records::release_key(first.id), records::encode(&version::own_release_record(version)));
            }
            txn.put(records::node_key(first.id), records::encode(first));
            let next = NodeId(first.id.0 + 1);
            if txn.get(&records::next_node_key(), None).await?.is_none() {
                txn.put(records::next_node_key(), records::encode(&next));
            }
            Ok(())
        })
    }

    /// The cluster's own row, once it has one.
    pub(crate) async fn cluster_record(&self) -> Result<Option<ClusterRecord>> {
        transaction!(self, |txn| { read(txn, &records::cluster_key(), "cluster").await })
    }

    /// A secret that all nodes share; the first node that asks for it creates it.
    pub(crate) async fn secret(&self) -> Result<[u8; 32]> {
        let drawn: [u8; 32] = self.runtime.random_bytes();
        transaction!(self, |txn| {
            let key = records::secret_key();
            match read(txn, &key, "secret").await? {
                Some(secret) => Ok(secret),
                None => {
                    txn.put(key, records::encode(&drawn));
                    Ok(drawn)
                }
            }
        })
    }

    /// A certificate for clients that know `node` by these names.
    pub(crate) async fn issue_server_certificate(&self, node: NodeId, names: &[String]) -> Result<ServerCertificate> {
        let cluster = self.cluster_record().await?.ok_or_else(not_cluster_node_error)?;
        let made = authority(&cluster)?.issue_server(node.0, names, self.runtime.wall_clock_micros());
        made.map_err(|error| Error::new(SqlState::CONFIG_FILE_ERROR, error.to_string()))
    }

    /// Renews the authority's certificate if that is due. Returns the authority, if there is one, and the former expiry
    /// if this call renewed it.
    pub(crate) async fn renew_authority(&self, wall: u64) -> Result<Option<(ClusterAuthority, Option<u64>)>> {
        transaction!(self, |txn| {
            let Some(cluster) = read::<ClusterRecord>(txn, &records::cluster_key(), "cluster").await? else {
                return Ok(None);
            };
            let present = authority(&cluster)?;
            let Some(renewed) = present.renew_if_due(wall).map_err(identity_error)? else {
                return Ok(Some((present, None)));
            };
            let record = ClusterRecord { ca_certificate_pem: renewed.certificate_pem().to_owned(), ..cluster };
            txn.put(records::cluster_key(), records::encode(&record));
            let former =
                FormerCaCertificate { not_after: present.not_after().map_err(identity_error)?, replaced_at: wall };
            txn.put(records::former_authority_key(), records::encode(&former));
            Ok(Some((renewed, Some(former.not_after))))
        })
    }

    pub(crate) async fn former_authority(&self) -> Result<Option<FormerCaCertificate>> {
        transaction!(self, |txn| { read(txn, &records::former_authority_key(), "former authority").await })
    }

    /// Writes the trust of the node in `own`, and returns the trust of each node's listeners with the settings of the
    /// same moment.
    pub(crate) async fn exchange_listener_trust(
        &self,
        own: Option<(NodeId, u8)>,
    ) -> Result<(BTreeMap<NodeId, u8>, ClusterSettingValues)> {
        transaction!(self, |txn| {
            let mut nodes = BTreeMap::new();
            for (key, row) in scan(txn, records::listener_trust_span()).await? {
                let trust: u8 = records::decode(&row, "listener")?;
                nodes.extend(records::node_id_from_key(&key).map(|node| (node, trust)));
            }
            if let Some((node, trust)) = own
                && nodes.insert(node, trust) != Some(trust)
            {
                txn.put(records::listener_trust_key(node), records::encode(&trust));
            }
            Ok((nodes, settings(txn).await?))
        })
    }

    pub(crate) async fn settings(&self) -> Result<ClusterSettingValues> {
        transaction!(self, |txn| { settings(txn).await })
    }

    pub(crate) async fn read_membership(&self) -> Result<MembershipSnapshot> {
        transaction!(self, |txn| { read_membership(txn).await })
    }

    /// Replaces the settings by what `change` makes of them, and returns that.
    pub(crate) async fn change_settings(
        &self,
        change: impl Fn(ClusterSettingValues) -> ClusterSettingValues,
    ) -> Result<ClusterSettingValues> {
        transaction!(self, |txn| {
            let before = settings(txn).await?;
            let after = change(before.clone());
            if after != before {
                txn.put(records::settings_key(), records::encode(&after));
            }
            Ok(after)
        })
    }

    /// Sets the preferred locality of leaders; the default one removes it.
    pub(crate) async fn set_preferred_locality(&self, locality: &Locality) -> Result<()> {
        transaction!(self, |txn| {
            let value = (*locality != Locality::default()).then(|| records::encode(locality));
            txn.write(&records::preferred_locality_key(), value.as_deref());
            Ok(())
        })
    }

    /// After a recovery: removes all members but `node`, and all tokens, whose use may have been lost.
    pub(crate) async fn remove_other_members(&self, node: NodeId, next: NodeId) -> Result<()> {
        transaction!(self, |txn| {
            for (record, _) in read_membership(txn).await?.admitted {
                txn.put(records::lifecycle_key(record.id), records::encode(&MemberLifecycle::Removed));
            }
            txn.delete(records::lifecycle_key(node));
            for (key, _) in scan(txn, records::tokens_span()).await? {
                txn.delete(key.to_vec());
            }
            txn.put(records::next_node_key(), records::encode(&next));
            Ok(())
        })
    }

    /// All member nodes, by id.
    pub(crate) async fn nodes(&self) -> Result<Vec<NodeRecord>> {
        Ok(members(self.read_membership().await?.admitted).collect())
    }

    /// Sets the standing of a member, given the nodes that are `dead`.
    ///
    /// # Errors
    /// There is no such member, or too few would stay.
    pub(crate) async fn set_member_lifecycle(
        &self,
        node: NodeId,
        standing: MemberLifecycle,
        dead: &BTreeSet<NodeId>,
        factor: usize,
    ) -> Result<()> {
        transaction!(self, |txn| {
            check_lifecycle_change(&read_membership(txn).await?.admitted, node, standing, dead, factor)?;
            match standing {
                MemberLifecycle::Stays => txn.delete(records::lifecycle_key(node)),
                _ => txn.put(records::lifecycle_key(node), records::encode(&standing)),
            }
            Ok(())
        })
    }

    /// Records the version that the release of `node` knows, and returns the version that the cluster then agrees on;
    /// see [`version`]. Without members the node agrees with itself.
    pub(crate) async fn negotiate_cluster_version(&self, node: NodeId, own: &ReleaseRecord) -> Result<VersionRecord> {
        transaction!(self, |txn| {
            let nodes = read_membership(txn).await?.admitted;
            if nodes.is_empty() {
                let finalized =
                    read(txn, &records::version_key(), "version").await?.unwrap_or(version::INITIAL_VERSION_RECORD);
                return Ok(VersionRecord { required: own.known.max(finalized.required), reached: own.noted });
            }
            let mut told = releases(txn).await?;
            if told.insert(node, own.clone()).as_ref() != Some(own) {
                txn.put(records::release_key(node), records::encode(own));
            }
            let members =
                members(nodes).map(|node| told.remove(&node.id).unwrap_or_else(version::unannounced_release_record));
            let members: Vec<_> = members.collect();
            let before =
                read(txn, &records::version_key(), "version").await?.unwrap_or(version::INITIAL_VERSION_RECORD);
            let agreed = version::next(before, &members);
            if agreed != before {
                txn.put(records::version_key(), records::encode(&agreed));
            }
            Ok(agreed)
        })
    }

    /// The releases that the members have announced.
    pub(crate) async fn releases(&self) -> Result<BTreeMap<NodeId, ReleaseRecord>> {
        transaction!(self, |txn| { releases(txn).await })
    }

    /// Writes where this node is now reached.
    pub(crate) async fn publish_node_addresses(
        &self,
        node: NodeId,
        addresses: &[String],
        sql: Option<String>,
        locality: &Locality,
    ) -> Result<()> {
        transaction!(self, |txn| {
            let key = records::node_key(node);
            let Some(mut record) = read::<NodeRecord>(txn, &key, "node").await? else {
                let message = format!("this node ({node}) is not a member of the cluster any more");
                return Err(Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message));
            };
            let stored: Option<Locality> = read(txn, &records::locality_key(node), "locality").await?;
            if stored.unwrap_or_default() != *locality {
                txn.put(records::locality_key(node), records::encode(locality));
            }
            if record.node_addresses != addresses || record.sql_address != sql {
                record.node_addresses = addresses.to_vec();
                record.sql_address.clone_from(&sql);
                txn.put(key, records::encode(&record));
            }
            Ok(())
        })
    }

    /// Enrols the successor of a member, once for each ticket. It gets a certificate if the cluster has an authority.
    pub(super) async fn enrol_member_successor(
        &self,
        node: NodeId,
        ticket: u64,
        addresses: &[String],
    ) -> Result<(NodeId, Option<PemCertificate>)> {
        let (now, key) = (self.runtime.wall_clock_micros(), records::successor_key(node, ticket));
        let successor: Result<NodeId> = transaction!(self, |txn| {
            if let Some(successor) = read(txn, &key, "successor").await? {
                return Ok(successor);
            }
            let successor = enrol(txn, addresses.to_vec(), now).await?.ok_or_else(not_cluster_node_error)?;
            if read(txn, &records::lifecycle_key(node), "standing").await? == Some(MemberLifecycle::Leaves) {
                txn.put(records::lifecycle_key(successor), records::encode(&MemberLifecycle::Leaves));
            }
            txn.put(key.clone(), records::encode(&successor));
            Ok(successor)
        });
        let successor = successor?;
        let Some(cluster) = self.cluster_record().await? else { return Ok((successor, None)) };
        let (signer, key) = (authority(&cluster)?, NodeKey::generate().map_err(identity_error)?);
        let node = key.csr_der().and_then(|request| signer.sign(&request, successor.0, now)).map_err(identity_error)?;
        Ok((successor, Some(PemCertificate { node, key: key.pem(), authority: cluster.ca_certificate_pem })))
    }

    /// Whether a member has enrolled a successor, as it does after it has lost data.
    pub(super) async fn has_successor(&self, node: NodeId) -> Result<bool> {
        transaction!(self, |txn| { Ok(!scan(txn, records::successors_span(node)).await?.is_empty()) })
    }

    /// Adds a member without a certificate; the caller vouches for it.
    pub(crate) async fn enrol(&self) -> Result<NodeId> {
        let now = self.runtime.wall_clock_micros();
        transaction!(self, |txn| {
            let missing =
                || Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "this database is not a cluster node");
            enrol(txn, Vec::new(), now).await?.ok_or_else(missing)
        })
    }
}

/// A new authority, as the row that keeps it, and the first node's identity.
pub(crate) fn new_cluster(node: NodeId, runtime: &Runtime) -> Result<(ClusterRecord, Identity)> {
    let id: [u8; 16] = runtime.random_bytes();
    let authority = ClusterAuthority::create(ClusterId(id), runtime.wall_clock_micros()).map_err(identity_error)?;
    let identity = authority.issue(node.0, runtime.wall_clock_micros()).map_err(identity_error)?;
    let record = ClusterRecord {
        cluster: id,
        name: cluster_name(runtime.random_u64()),
        ca_certificate_pem: authority.certificate_pem().to_owned(),
        ca_key_pem: authority.key_pem(),
    };
    Ok((record, identity))
}

fn cluster_name(draw: u64) -> String {
    const CLUSTER_NAME_COLOURS: [&str; 8] = ["amber", "azure", "coral", "green", "ivory", "olive", "ruby", "silver"];
    const CLUSTER_NAME_ANIMALS: [&str; 8] = ["badger", "crane", "falcon", "fox", "heron", "lynx", "otter", "wren"];
    format!("{}-{}", CLUSTER_NAME_COLOURS[(draw % 8) as usize], CLUSTER_NAME_ANIMALS[(draw / 8 % 8) as usize])
}

fn authority(cluster: &ClusterRecord) -> Result<ClusterAuthority> {
    ClusterAuthority::from_pem(ClusterId(cluster.cluster), &cluster.ca_certificate_pem, &cluster.ca_key_pem)
        .map_err(identity_error)
}

pub(crate) fn identity_error(error: quorate_net::identity::IdentityError) -> Error {
    Error::new(SqlState::INTERNAL_ERROR, format!("the node's certificate does not work: {error}"))
}

/// Writes the row of the next node; `None` if there is no cluster.
async fn enrol(txn: &mut Transaction, node_addresses: Vec<String>, joined_at: u64) -> Result<Option<NodeId>> {
    let Some(id) = read::<NodeId>(txn, &records::next_node_key(), "next node").await? else {
        return Ok(None);
    };
    let record = NodeRecord { id, node_addresses, sql_address: None, joined_at };
    txn.put(records::next_node_key(), records::encode(&NodeId(id.0 + 1)));
    txn.put(records::node_key(id), records::encode(&record));
    Ok(Some(id))
}

async fn read<T: bincode::Decode<()>>(txn: &mut Transaction, key: &[u8], what: &str) -> Result<Option<T>> {
    match txn.get(key, None).await? {
        Some(bytes) => records::decode(&bytes, what).map(Some),
        None => Ok(None),
    }
}

async fn settings(txn: &mut Transaction) -> Result<ClusterSettingValues> {
    Ok(read(txn, &records::settings_key(), "settings").await?.unwrap_or_default())
}

async fn read_membership(txn: &mut Transaction) -> Result<MembershipSnapshot> {
    let (mut standings, mut roster) = (BTreeMap::new(), MembershipSnapshot::default());
    for (key, row) in scan(txn, records::members_span()).await? {
        match records::node_id_from_key(&key) {
            None if key == records::preferred_locality_key() => roster.preferred = records::decode(&row, "locality")?,
            None => roster.settings = records::decode(&row, "settings")?,
            Some(node) if key == records::lifecycle_key(node) => {
                standings.insert(node, records::decode(&row, "standing")?);
            }
            Some(node) if key == records::locality_key(node) => {
                roster.localities.insert(node, records::decode(&row, "locality")?);
            }
            Some(node) => {
                let standing = standings.remove(&node).unwrap_or(MemberLifecycle::Stays);
                roster.admitted.push((records::decode(&row, "node")?, standing));
            }
        }
    }
    Ok(roster)
}

pub(super) fn members(admitted: Vec<(NodeRecord, MemberLifecycle)>) -> impl Iterator<Item = NodeRecord> {
    admitted.into_iter().filter(|(_, standing)| *standing != MemberLifecycle::Removed).map(|(node, _)| node)
}

/// Refuses a standing that a node cannot have.
fn check_lifecycle_change(
    admitted: &[(NodeRecord, MemberLifecycle)],
    node: NodeId,
    standing: MemberLifecycle,
    dead: &BTreeSet<NodeId>,
    factor: usize,
) -> Result<()> {
    if !admitted.iter().any(|(record, standing)| record.id == node && *standing != MemberLifecycle::Removed) {
        let message = format!("node {} is no member of the cluster", node.0);
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, message).with_hint("SHOW NODES lists the members."));
    }
    let stays = |id: NodeId, standing| id != node && standing == MemberLifecycle::Stays && !dead.contains(&id);
    let staying = admitted.iter().filter(|(record, standing)| stays(record.id, *standing)).count();
    let members = admitted.iter().filter(|(_, standing)| *standing != MemberLifecycle::Removed).count();
    let voters = voter_count_for(factor.min(members));
    if standing == MemberLifecycle::Leaves && staying < voters {
        let message = format!("node {} cannot leave: its replicas would have no place", node.0);
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_detail(format!("{staying} nodes would stay, and each range has {voters} voting replicas."))
            .with_hint("Let another node join first (quorate cluster token create), or lower replication_factor."));
    }
    Ok(())
}

async fn releases(txn: &mut Transaction) -> Result<BTreeMap<NodeId, ReleaseRecord>> {
    let mut releases = BTreeMap::new();
    for (key, row) in scan(txn, records::release_records_span()).await? {
        let Some(id) = records::node_id_from_key(&key) else { continue };
        releases.insert(id, records::decode(&row, "release")?);
    }
    Ok(releases)
}

async fn scan(txn: &mut Transaction, span: quorate_storage::Span) -> Result<Vec<(Bytes, Bytes)>> {
    let mut rows = Vec::new();
    let mut rest = Some(span);
    while let Some(span) = rest {
        let page = txn.scan(Scan::all(span)).await?;
        rows.extend(page.pairs);
        rest = page.resume;
    }
    Ok(rows)
}
