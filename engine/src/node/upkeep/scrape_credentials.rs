//! Keeps the credentials for `/metrics` in the directory, for scrapes after a restart without a majority.
//!
//! ```text
//!   identity/monitors          the verifiers of the roles that may read metrics, renewed within a second of a change;
//!                              behind them the access rules, if there are any
//!   identity/http-certificate  the certificate that the HTTP listener showed last, with its key
//! ```
//! A node that is down or cut off misses changes, and catches up as soon as it reads the catalog.
//!
//! Invariant: the saved verifiers count only while the node has read no catalog since its start.
//! Invariant: the files are written only with `Feature::Outages`, so no older release can let them go stale.

use super::release_node_and_sleep;
use crate::error::{Error, Result, SqlState};
use crate::node::start::storage::{NodeMetadataStore, storage_error};
use crate::node::{Node, NodeInner};
use bincode::{Decode, Encode};
use quorate_exec::catalog::CatalogCache;
use quorate_exec::hba::{HbaRules, group_names};
use quorate_net::identity::ServerCertificate;
use quorate_planner::catalog::{ActingRole, CatalogView, DatabaseId, Role};
use quorate_storage::{DataDir, Feature, codec};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;

const MONITORS_FILE: &str = "identity/monitors";
const CERTIFICATE_FILE: &str = "identity/http-certificate";
/// How often the node looks for a change of the catalog.
const CATALOG_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A role that may read metrics with a password.
#[derive(Encode, Decode)]
pub(crate) struct SavedMonitor {
    pub(crate) name: String,
    pub(crate) verifier: String,
    /// See `VALID UNTIL`.
    pub(crate) valid_until: Option<i64>,
}

/// The access rules as they concern the monitors.
#[derive(Encode, Decode)]
pub(crate) struct SavedHbaRules {
    pub(crate) text: String,
    /// The groups of each monitor.
    pub(crate) groups: BTreeMap<String, BTreeSet<String>>,
}

/// Saves the monitors whenever they change. It also runs without an HTTP listener, since a later start may have one.
pub(in crate::node) async fn run_monitor_saver(node: Weak<NodeInner>) {
    let mut saver = MonitorSaver::default();
    while let Some(inner) = node.upgrade() {
        let gateway = inner.gateway.get().and_then(Weak::upgrade);
        if let Some(gateway) = gateway
            && inner.running.store.version().has(Feature::Outages)
        {
            // The catalog that sessions have read is saved first, since a read without a majority hangs for seconds.
            saver.save_if_changed(&inner, &gateway.catalog);
            if gateway.current_catalog().await.is_ok() {
                saver.save_if_changed(&inner, &gateway.catalog);
            }
        }
        release_node_and_sleep(inner, CATALOG_CHECK_INTERVAL).await;
    }
}

#[derive(Default)]
struct MonitorSaver {
    /// The version of the catalog that the file reflects.
    saved_version: Option<u64>,
    has_warned: bool,
}

impl MonitorSaver {
    fn save_if_changed(&mut self, node: &NodeInner, catalog: &CatalogCache) {
        let Some(view) = catalog.latest().filter(|view| self.saved_version < Some(view.version())) else { return };
        match node.save_monitors(&encode_monitors(&view, catalog.latest_hba_rules().as_deref())) {
            Ok(()) => *self = MonitorSaver { saved_version: Some(view.version()), has_warned: false },
            Err(_) if self.has_warned => {}
            Err(error) => {
                tracing::warn!(%error, "after a restart without a majority, this node may refuse scrapes");
                self.has_warned = true;
            }
        }
    }
}

/// The content of the file. Rules share it with the verifiers, so that no crash leaves those without them. A file
/// without rules has the format that releases of cluster version 6 read.
fn encode_monitors(view: &CatalogView, rules: Option<&HbaRules>) -> Vec<u8> {
    let monitors = monitors_of(view);
    let Some(rules) = rules else { return codec::encode(&monitors) };
    let groups = monitors.iter().map(|monitor| (monitor.name.clone(), group_names(view, &monitor.name))).collect();
    codec::encode(&(monitors, SavedHbaRules { text: rules.text().to_owned(), groups }))
}

fn monitors_of(view: &CatalogView) -> Vec<SavedMonitor> {
    let monitor = |role: &Arc<Role>| {
        let verifier = role.verifier.as_ref()?;
        let is_monitor = role.login && ActingRole::new(view, DatabaseId::default(), role.id).can_see_other_sessions();
        is_monitor.then(|| SavedMonitor {
            name: role.name.clone(),
            verifier: verifier.clone(),
            valid_until: role.record.valid_until,
        })
    };
    view.roles().filter_map(monitor).collect()
}

impl NodeInner {
    /// Runs `access` on the node's directory; `None` for a node in memory.
    fn with_directory<T>(
        &self,
        access: impl FnOnce(&DataDir) -> Result<T, quorate_storage::Error>,
    ) -> Result<Option<T>> {
        match self.running.place.lock().as_deref() {
            Some(NodeMetadataStore::Directory(directory)) => access(directory).map(Some).map_err(storage_error),
            Some(NodeMetadataStore::Memory(_)) => Ok(None),
            None => Err(Error::new(SqlState::ADMIN_SHUTDOWN, "the node has ended")),
        }
    }

    /// The content of a file. One that is damaged counts as missing, and is replaced in time.
    fn load_credentials<T: Decode<()>>(&self, name: &str) -> Option<T> {
        let content = self.with_directory(|directory| directory.load(name)).ok()???;
        codec::decode(&content).ok()
    }

    fn save_monitors(&self, content: &[u8]) -> Result<()> {
        let saved = self.with_directory(|directory| directory.load(MONITORS_FILE)).ok().flatten().flatten();
        if saved.unwrap_or_else(|| codec::encode(&Vec::<SavedMonitor>::new())) == content {
            return Ok(());
        }
        let save = |directory: &DataDir| {
            // On a full disk the former verifiers must not stay valid.
            let remove = |_: &_| drop(std::fs::remove_file(directory.path().join(MONITORS_FILE)));
            directory.write_small_file(MONITORS_FILE, content).inspect_err(remove)
        };
        self.with_directory(save).map(drop)
    }
}

impl Node {
    /// The monitors and the access rules as of the node's last run.
    pub(crate) fn saved_monitors(&self) -> (Vec<SavedMonitor>, Option<SavedHbaRules>) {
        match self.inner.load_credentials(MONITORS_FILE) {
            Some((monitors, rules)) => (monitors, Some(rules)),
            None => (self.inner.load_credentials(MONITORS_FILE).unwrap_or_default(), None),
        }
    }

    pub(crate) fn saved_http_certificate(&self) -> Option<ServerCertificate> {
        let (certificate_pem, key_pem) = self.inner.load_credentials(CERTIFICATE_FILE)?;
        Some(ServerCertificate { certificate_pem, key_pem })
    }

    /// Saves the certificate. Returns `false` if the cluster's version does not allow that yet.
    pub(crate) fn save_http_certificate(&self, certificate: &ServerCertificate) -> Result<bool> {
        if !self.store().version().has(Feature::Outages) {
            return Ok(false);
        }
        let content = codec::encode(&(&certificate.certificate_pem, &certificate.key_pem));
        self.inner.with_directory(|directory| directory.write_small_file(CERTIFICATE_FILE, &content))?;
        Ok(true)
    }

    /// The address at which other nodes reach this one.
    pub(crate) fn advertised_ip(&self) -> Option<IpAddr> {
        self.inner.advertised.iter().find_map(|text| text.parse::<SocketAddr>().ok()).map(|address| address.ip())
    }
}
