//! The certificate of the HTTP listener: that for SQL clients, but one that needs no majority to be shown.
//!
//! Issuing a certificate reads the cluster's authority from the catalog. So the listener gets one as soon as it can,
//! and saves each new one. After a restart, the saved one stands in until another is issued.

use crate::error::Result;
use crate::node::Node;
use crate::server::{LoadedCertificate, ServerCertificates};
use quorate_net::runtime::Runtime;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// How long a handshake waits for a new certificate if there is another one to show.
const ISSUE_TIMEOUT: Duration = Duration::from_secs(1);
/// How often the listener looks for a certificate to save.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct HttpCertificates {
    node: Node,
    runtime: Runtime,
    source: ServerCertificates,
    /// The certificate of the node's last run.
    saved: Option<Arc<LoadedCertificate>>,
}

impl HttpCertificates {
    pub(super) fn new(node: &Node, source: ServerCertificates) -> HttpCertificates {
        let saved = node.saved_http_certificate().and_then(|saved| LoadedCertificate::of_saved(saved).ok());
        let runtime = node.gateway().runtime.clone();
        HttpCertificates { node: node.clone(), runtime, source, saved: saved.map(Arc::new) }
    }

    /// The certificate for a client that has come to the address `at` of this machine.
    pub(super) async fn certificate_for(&self, at: IpAddr) -> Result<Arc<LoadedCertificate>> {
        let Some(fallback) = self.source.current().or_else(|| self.saved.clone()) else {
            return self.source.certificate_for(at).await;
        };
        let newest = self.runtime.timeout(ISSUE_TIMEOUT, self.source.certificate_for(at)).await;
        Ok(newest.and_then(Result::ok).unwrap_or(fallback))
    }

    /// Keeps the directory's copy current, for a listener on this address. The operator's own files need no copy.
    pub(super) async fn keep_saved(&self, listening: IpAddr) {
        if !self.source.is_issued_by_cluster() {
            return;
        }
        // The advertised address is the best guess until clients have come.
        let at = if listening.is_unspecified() { self.node.advertised_ip().unwrap_or(listening) } else { listening };
        let mut written: Option<Arc<LoadedCertificate>> = None;
        loop {
            if let Ok(shown) = self.source.certificate_for(at.to_canonical()).await
                && written.as_ref().is_none_or(|written| !Arc::ptr_eq(written, &shown))
            {
                match self.node.save_http_certificate(shown.pem()) {
                    Ok(true) => written = Some(shown),
                    Ok(false) => {}
                    Err(error) => tracing::debug!(%error, "the certificate for HTTP was not saved"),
                }
            }
            self.runtime.sleep(SAVE_INTERVAL).await;
        }
    }
}
