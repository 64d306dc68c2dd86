//! Join tokens, and the admission of the nodes that present them.
//!
//! Invariant: a token admits one node, also when two joiners present it at the same moment.

use super::records::{self, TokenRecord};
use super::{MAX_ATTEMPTS, Membership, authority, enrol, identity_error, read, scan, version};
use crate::error::{Error, Result};
use async_trait::async_trait;
use quorate_exec::cluster::not_cluster_node_error;
use quorate_net::identity::ClusterId;
use quorate_net::join::{JoinHandler, JoinReply, JoinRequest};
use quorate_net::secret::SharedSecretAcceptor;
use quorate_net::token::{JoinToken, secret_hash};
use quorate_storage::NodeId;
use quorate_txn::TxnOptions;

/// How long a join token is valid: one hour, in microseconds.
const TOKEN_TTL_MICROS: u64 = 3_600_000_000;

/// A join token as `cluster token list` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenStatus {
    /// The token's id, in hexadecimal.
    pub id: String,
    /// `valid`, `used by n2`, `expired` or `revoked`.
    pub state: String,
    /// Unix time, microseconds.
    pub expires_at: u64,
}

impl Membership {
    /// Makes a token with which one node can join through `addresses`.
    pub(crate) async fn create_token(&self, addresses: Vec<String>) -> Result<JoinToken> {
        let cluster = self.cluster_record().await?.ok_or_else(not_cluster_node_error)?;
        let authority = authority(&cluster)?;
        let pin = authority.public_key_pin().map_err(identity_error)?;
        let token = JoinToken::draw(addresses, pin, &self.runtime);
        let record = TokenRecord {
            secret_hash: token.secret_hash(),
            expires_at: self.runtime.wall_clock_micros() + TOKEN_TTL_MICROS,
            used_by: None,
            revoked: false,
        };
        transaction!(self, |txn| {
            txn.put(records::token_key(&token.id), records::encode(&record));
            Ok(())
        })?;
        Ok(token)
    }

    /// All tokens ever made, by id.
    pub(crate) async fn tokens(&self) -> Result<Vec<TokenStatus>> {
        let now = self.runtime.wall_clock_micros();
        transaction!(self, |txn| {
            let rows = scan(txn, records::tokens_span()).await?;
            let prefix = records::token_key(&[]).len();
            rows.iter()
                .map(|(key, value)| {
                    let record: TokenRecord = records::decode(value, "token")?;
                    let id = key[prefix..].iter().map(|byte| format!("{byte:02x}")).collect();
                    Ok(TokenStatus { id, state: token_state(&record, now), expires_at: record.expires_at })
                })
                .collect()
        })
    }

    /// Revokes a token; `false` if there is no such token.
    pub(crate) async fn revoke_token(&self, id: &[u8]) -> Result<bool> {
        transaction!(self, |txn| {
            let key = records::token_key(id);
            let Some(mut record) = read::<TokenRecord>(txn, &key, "token").await? else {
                return Ok(false);
            };
            record.revoked = true;
            txn.put(key, records::encode(&record));
            Ok(true)
        })
    }

    /// Uses up the token and gives the joiner its node id, or says why not. `known` is the newest version that its
    /// release knows.
    async fn admit(&self, request: &JoinRequest, known: u16) -> Result<std::result::Result<NodeId, String>> {
        let now = self.runtime.wall_clock_micros();
        transaction!(self, |txn| {
            let key = records::token_key(&request.token_id);
            let Some(mut token) = read::<TokenRecord>(txn, &key, "token").await? else {
                return Ok(Err("this cluster has not made this token".to_owned()));
            };
            let same = token.secret_hash == secret_hash(&request.secret);
            if !same {
                return Ok(Err("the secret of this token is wrong".to_owned()));
            }
            let state = token_state(&token, now);
            if state != "valid" {
                return Ok(Err(format!("this token is {state}")));
            }
            let agreed =
                read(txn, &records::version_key(), "version").await?.unwrap_or(version::INITIAL_VERSION_RECORD);
            if known.max(version::INITIAL_VERSION_RECORD.required) < agreed.required {
                let required = agreed.required;
                return Ok(Err(format!(
                    "the cluster has come to version {required}, which the release of this node does not know; start it \
                     with that of the other nodes"
                )));
            }
            let addresses = request.advertise.iter().map(ToString::to_string).collect();
            let Some(next) = enrol(txn, addresses, now).await? else {
                return Ok(Err("this cluster has no next node id".to_owned()));
            };
            token.used_by = Some(next);
            txn.put(key, records::encode(&token));
            Ok(Ok(next))
        })
    }

    async fn handle_join_request(&self, request: &JoinRequest, known: u16) -> std::result::Result<JoinReply, String> {
        let node = self.admit(request, known).await.map_err(|error| error.message().to_owned())??;
        let text = |error: Error| error.message().to_owned();
        let cluster = self.cluster_record().await.map_err(text)?.ok_or("this cluster has no authority")?;
        let certificate_pem = authority(&cluster)
            .map_err(text)?
            .sign(&request.csr_der, node.0, self.runtime.wall_clock_micros())
            .map_err(|error| error.to_string())?;
        let nodes = self.nodes().await.map_err(text)?;
        Ok(JoinReply {
            node: node.0,
            cluster: ClusterId(cluster.cluster),
            cluster_name: cluster.name,
            certificate_pem,
            ca_pem: cluster.ca_certificate_pem,
            members: nodes
                .iter()
                .filter(|record| record.id != node)
                .map(|record| (record.id.0, record.socket_addresses()))
                .collect(),
        })
    }
}

#[async_trait]
impl JoinHandler for Membership {
    async fn on_join(&self, request: JoinRequest, known: u16) -> std::result::Result<JoinReply, String> {
        let reply = self.handle_join_request(&request, known).await;
        match &reply {
            Ok(reply) => {
                tracing::info!(node = reply.node, "admitted a node");
                quorate_exec::audit::log_node_change("join", &format!("node {}", reply.node));
            }
            Err(reason) => tracing::warn!(%reason, "refused a node that wants to join"),
        }
        reply
    }

    fn required(&self) -> u16 {
        self.client.version().required()
    }

    fn reception(&self) -> Option<&SharedSecretAcceptor> {
        self.reception.get()
    }
}

fn token_state(token: &TokenRecord, now: u64) -> String {
    match token.used_by {
        Some(node) => format!("used by {node}"),
        None if token.revoked => "revoked".to_owned(),
        None if token.expires_at <= now => "expired".to_owned(),
        None => "valid".to_owned(),
    }
}
