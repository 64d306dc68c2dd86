//! The certificate that clients are shown, with the TLS configuration and the channel binding that follow from it.
//!
//! ```text
//!   the cluster's     made by its authority when the first client asks for TLS; again for an address of this machine at
//!                     which no client had come before, and after 30 of its 90 days
//!   the operator's    two files, looked at again when clients come, at most once a second
//! ```
//!
//! Invariant: a certificate that cannot be replaced stays in use, and the reason is logged once.

use crate::error::{Error, ErrorKind, Result};
use crate::server::options::{CertificateFiles, ServerOptions};
use crate::session::Gateway;
use parking_lot::Mutex;
use quorate_net::identity::{SERVER_VALIDITY, ServerCertificate, check_server_name};
use quorate_pgclient::channel_binding_hash;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoClientAuth, NoServerSessionStorage, ResolvesServerCert};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;

/// The protocol's name in TLS (ALPN).
pub(super) const ALPN_PROTOCOL: &[u8] = b"postgresql";
/// How often the operator's files are checked.
pub(super) const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
/// The pause before a failed replacement of the cluster's certificate is retried.
const RETRY_PAUSE: Duration = Duration::from_secs(60);
/// Maximum addresses of this machine in a certificate; they are unbounded if whole networks are routed to it.
const MAX_ADDRESSES: usize = 64;

/// Where the certificate comes from, and the one that is shown now.
pub(crate) struct ServerCertificates {
    gateway: Arc<Gateway>,
    source: CertificateSource,
    /// Held for moments only.
    state: Mutex<CertificateState>,
    /// Held while a new certificate is made.
    making: tokio::sync::Mutex<()>,
}

enum CertificateSource {
    /// The cluster's authority, with the names by which clients connect.
    Cluster(Vec<String>),
    Files(CertificateFiles),
}

struct CertificateState {
    shown: Option<Arc<LoadedCertificate>>,
    /// When a new certificate may be due.
    due: Instant,
    /// The reason why the certificate could not be replaced.
    complaint: Option<String>,
}

/// A certificate, ready to be shown.
pub(crate) struct LoadedCertificate {
    pub(crate) acceptor: TlsAcceptor,
    /// The hash for SCRAM-SHA-256-PLUS, in which both sides prove that they see this certificate.
    pub(super) binding: Option<Vec<u8>>,
    from: ServerCertificate,
    addresses: BTreeSet<IpAddr>,
}

impl ServerCertificates {
    /// The certificates of a listener; `None` if there is neither an authority nor a file.
    pub(crate) async fn new(gateway: &Arc<Gateway>, options: &ServerOptions) -> Result<Option<ServerCertificates>> {
        let config = |error: &dyn std::fmt::Display| Error::of_kind(ErrorKind::Config, error.to_string());
        options.names.iter().try_for_each(|name| check_server_name(name)).map_err(|error| config(&error))?;
        let source = match &options.certificate {
            Some(files) => CertificateSource::Files(files.clone()),
            None if gateway.cluster.has_authority() => CertificateSource::Cluster(options.names.clone()),
            None => return Ok(None),
        };
        let state = Mutex::new(CertificateState { shown: None, due: gateway.runtime.now(), complaint: None });
        let certificates =
            ServerCertificates { gateway: gateway.clone(), source, state, making: tokio::sync::Mutex::default() };
        if let CertificateSource::Files(files) = &certificates.source {
            let shown = certificates.read(files, None).await?;
            certificates.cache_certificate(shown, RELOAD_INTERVAL);
        }
        Ok(Some(certificates))
    }

    /// The certificate for a client that has come to the address `at` of this machine.
    pub(crate) async fn certificate_for(&self, at: IpAddr) -> Result<Arc<LoadedCertificate>> {
        if let Some(shown) = self.cached_if_fresh(at) {
            return Ok(shown);
        }
        let former = self.state.lock().shown.clone();
        let _making = match &former {
            None => self.making.lock().await,
            Some(former) => match self.making.try_lock() {
                Ok(making) => making,
                Err(_) => return Ok(former.clone()),
            },
        };
        if let Some(shown) = self.cached_if_fresh(at) {
            return Ok(shown);
        }
        let (made, again) = match &self.source {
            CertificateSource::Cluster(names) => (self.issue(names, at, former.as_deref()).await, SERVER_VALIDITY / 3),
            CertificateSource::Files(files) => (self.read(files, former.clone()).await, RELOAD_INTERVAL),
        };
        match (made, former) {
            (Ok(shown), _) => Ok(self.cache_certificate(shown, again)),
            (Err(error), Some(former)) => {
                self.log_reload_failure(&error, again.min(RETRY_PAUSE));
                Ok(former)
            }
            (Err(error), None) => Err(error),
        }
    }

    /// The current certificate, unless a new one is due.
    fn cached_if_fresh(&self, at: IpAddr) -> Option<Arc<LoadedCertificate>> {
        let state = self.state.lock();
        let fits = |shown: &&Arc<LoadedCertificate>| match self.source {
            CertificateSource::Cluster(_) => shown.addresses.contains(&at) || shown.addresses.len() >= MAX_ADDRESSES,
            CertificateSource::Files(_) => true,
        };
        let is_due = self.gateway.runtime.now() >= state.due;
        state.shown.as_ref().filter(fits).filter(|_| !is_due).cloned()
    }

    fn cache_certificate(&self, shown: Arc<LoadedCertificate>, again: Duration) -> Arc<LoadedCertificate> {
        let due = self.gateway.runtime.now() + again;
        *self.state.lock() = CertificateState { shown: Some(shown.clone()), due, complaint: None };
        shown
    }

    fn log_reload_failure(&self, error: &Error, again: Duration) {
        let mut state = self.state.lock();
        state.due = self.gateway.runtime.now() + again;
        let complaint = Some(error.to_string());
        if state.complaint != complaint {
            tracing::warn!(%error, "the certificate for SQL clients was not replaced; the former one is shown");
            state.complaint = complaint;
        }
    }

    async fn issue(
        &self,
        names: &[String],
        at: IpAddr,
        former: Option<&LoadedCertificate>,
    ) -> Result<Arc<LoadedCertificate>> {
        let mut addresses = former.map(|former| former.addresses.clone()).unwrap_or_default();
        addresses.insert(at);
        let mut all = names.to_vec();
        all.extend(addresses.iter().map(IpAddr::to_string).filter(|address| !names.contains(address)));
        let from = self.gateway.cluster.server_certificate(&all).await?;
        LoadedCertificate::new(from, addresses).map(Arc::new)
    }

    /// Reads the files; the former certificate if they have not changed.
    async fn read(
        &self,
        files: &CertificateFiles,
        former: Option<Arc<LoadedCertificate>>,
    ) -> Result<Arc<LoadedCertificate>> {
        let certificate_pem = read_pem_file(&files.certificate).await?;
        let key_pem = read_pem_file(&files.key).await?;
        let same = |former: &Arc<LoadedCertificate>| {
            former.from.certificate_pem == certificate_pem && former.from.key_pem == key_pem
        };
        if let Some(former) = former.filter(same) {
            return Ok(former);
        }
        let shown = LoadedCertificate::new(ServerCertificate { certificate_pem, key_pem }, BTreeSet::new());
        let shown = shown.map_err(|error| {
            let place = format!("{} and {}", files.certificate.display(), files.key.display());
            Error::of_kind(ErrorKind::Config, format!("{place} are no certificate and key: {}", error.message()))
        })?;
        tracing::info!(file = %files.certificate.display(), "SQL clients are shown this certificate");
        Ok(Arc::new(shown))
    }
}

#[cfg(feature = "http")]
impl ServerCertificates {
    /// The certificate that was shown last, even if a new one is due.
    pub(crate) fn current(&self) -> Option<Arc<LoadedCertificate>> {
        self.state.lock().shown.clone()
    }

    pub(crate) fn is_issued_by_cluster(&self) -> bool {
        matches!(self.source, CertificateSource::Cluster(_))
    }
}

#[cfg(feature = "http")]
impl LoadedCertificate {
    pub(crate) fn of_saved(saved: ServerCertificate) -> Result<LoadedCertificate> {
        LoadedCertificate::new(saved, BTreeSet::new())
    }

    pub(crate) fn pem(&self) -> &ServerCertificate {
        &self.from
    }
}

pub(super) async fn read_pem_file(path: &Path) -> Result<String> {
    let failed = |error| Error::of_kind(ErrorKind::Config, format!("cannot read {}: {error}", path.display()));
    tokio::fs::read_to_string(path).await.map_err(failed)
}

impl LoadedCertificate {
    fn new(from: ServerCertificate, addresses: BTreeSet<IpAddr>) -> Result<LoadedCertificate> {
        let config = certified_key(&from)
            .and_then(|key| Ok(build_tls_config(Arc::new(SingleCertAndKey::from(key)), Arc::new(NoClientAuth))?));
        let config = config.map_err(|error| Error::of_kind(ErrorKind::Config, error.to_string()))?;
        let own = CertificateDer::from_pem_slice(from.certificate_pem.as_bytes());
        let binding = own.ok().and_then(|own| channel_binding_hash(&own));
        if binding.is_none() {
            tracing::warn!("passwords cannot be bound to this certificate; ECDSA and RSA ones can");
        }
        Ok(LoadedCertificate { acceptor: TlsAcceptor::from(Arc::new(config)), binding, from, addresses })
    }
}

fn certified_key(
    from: &ServerCertificate,
) -> std::result::Result<CertifiedKey, Box<dyn std::error::Error + Send + Sync>> {
    let chain =
        CertificateDer::pem_slice_iter(from.certificate_pem.as_bytes()).collect::<std::result::Result<Vec<_>, _>>()?;
    if chain.is_empty() {
        return Err("there is no certificate".into());
    }
    let key = PrivateKeyDer::from_pem_slice(from.key_pem.as_bytes())?;
    Ok(CertifiedKey::from_der(chain, key, &rustls::crypto::ring::default_provider())?)
}

/// TLS 1.2 and 1.3, without resumption: every connection costs the same, and none depends on an older one.
pub(super) fn build_tls_config(
    certificate: Arc<dyn ResolvesServerCert>,
    clients: Arc<dyn ClientCertVerifier>,
) -> std::result::Result<ServerConfig, rustls::Error> {
    // Named explicitly, because a process that links two providers has no default.
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    let mut config = builder.with_client_cert_verifier(clients).with_cert_resolver(certificate);
    config.alpn_protocols = vec![ALPN_PROTOCOL.to_vec()];
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(config)
}
