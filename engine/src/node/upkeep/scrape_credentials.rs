//! Keeps the credentials for `/metrics` in the directory, for scrapes after a restart without a majority.
//!
//! ```text
//!   identity/monitors          the verifiers of the roles that may read metrics, renewed within a second of a change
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
use quorate_net::identity::ServerCertificate;
use quorate_planner::catalog::{ActingRole, CatalogView, DatabaseId, Role};
use quorate_storage::{DataDir, Feature, codec};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;

const MONITORS_FILE: &str = "identity/monitors";
const CERTIFICATE_FILE: &str = "identity/http-certificate";
/// How often the node looks for a change of the catalog.
const CATALOG_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A role that may read metrics with a password.
#[derive(PartialEq, Eq, Encode, Decode)]
pub(crate) struct SavedMonitor {
    name: String,
    pub(crate) verifier: String,
    /// See `VALID UNTIL`.
    pub(crate) valid_until: Option<i64>,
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
            saver.save_if_changed(&inner, gateway.catalog.latest());
            saver.save_if_changed(&inner, gateway.current_catalog().await.ok());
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
    fn save_if_changed(&mut self, node: &NodeInner, view: Option<Arc<CatalogView>>) {
        let Some(view) = view.filter(|view| self.saved_version < Some(view.version())) else { return };
        match node.save_monitors(&monitors_of(&view)) {
            Ok(()) => *self = MonitorSaver { saved_version: Some(view.version()), has_warned: false },
            Err(_) if self.has_warned => {}
            Err(error) => {
                tracing::warn!(%error, "after a restart without a majority, this node may refuse scrapes");
                self.has_warned = true;
            }
        }
    }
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

    fn save_monitors(&self, monitors: &[SavedMonitor]) -> Result<()> {
        if self.load_credentials::<Vec<SavedMonitor>>(MONITORS_FILE).unwrap_or_default() == *monitors {
            return Ok(());
        }
        let save = |directory: &DataDir| {
            // On a full disk the former verifiers must not stay valid.
            let remove = |_: &_| drop(std::fs::remove_file(directory.path().join(MONITORS_FILE)));
            directory.write_small_file(MONITORS_FILE, &codec::encode(&monitors)).inspect_err(remove)
        };
        self.with_directory(save).map(drop)
    }
}

impl Node {
    /// The monitor of this name as of the node's last run.
    pub(crate) fn saved_monitor(&self, name: &str) -> Option<SavedMonitor> {
        let monitors: Vec<SavedMonitor> = self.inner.load_credentials(MONITORS_FILE)?;
        monitors.into_iter().find(|monitor| monitor.name == name)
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
