//! Verifies the certificates that SQL clients show, against the operator's authorities and revocation lists.
//!
//! A client may also come without a certificate; the access rules decide who needs one. The files are read again when
//! clients come, at most once a second. As in PostgreSQL, a file of revocation lists must have a current list of every
//! authority in a client's chain.
//!
//! Invariant: no authority of a Quorate cluster is accepted here, because its nodes trust whatever it signs.
//! Invariant: files that cannot be read again leave the former ones in use, and the reason is logged once.

use super::certificate::{LoadedCertificate, RELOAD_INTERVAL, build_tls_config, read_pem_file};
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::server::options::ClientAuthorityFiles;
use quorate_net::runtime::Runtime;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{CertificateError, RootCertStore};
use std::path::Path;
use std::sync::Arc;
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;
use x509_parser::extensions::GeneralName;

/// The authorities whose certificates identify clients.
pub(super) struct ClientAuthorities {
    runtime: Runtime,
    files: ClientAuthorityFiles,
    /// Held while the files are read, so that no client passes with a list that is being replaced.
    state: tokio::sync::Mutex<AuthorityState>,
}

struct AuthorityState {
    pem: AuthorityPem,
    verifier: Arc<dyn ClientCertVerifier>,
    /// When the files are read again.
    due: Instant,
    /// The reason why the files could not be read again.
    complaint: Option<String>,
}

/// The contents of the files.
#[derive(PartialEq, Eq)]
struct AuthorityPem {
    certificates: String,
    revocation_lists: Option<String>,
}

impl ClientAuthorities {
    pub(super) async fn load(runtime: Runtime, files: ClientAuthorityFiles) -> Result<ClientAuthorities> {
        let pem = read_files(&files).await?;
        let verifier = build_verifier(&files, &pem)?;
        let state = AuthorityState { pem, verifier, due: runtime.now() + RELOAD_INTERVAL, complaint: None };
        Ok(ClientAuthorities { runtime, files, state: state.into() })
    }

    /// An acceptor that shows the server's certificate, and asks for the client's.
    pub(super) async fn acceptor(&self, shown: &LoadedCertificate) -> Result<TlsAcceptor> {
        let mut state = self.state.lock().await;
        if self.runtime.now() >= state.due {
            let complaint = self.reload(&mut state).await.err().map(|error| error.to_string());
            if complaint.is_some() && complaint != state.complaint {
                tracing::warn!(error = complaint, "the authorities of SQL clients were not replaced; the former apply");
            }
            state.complaint = complaint;
            state.due = self.runtime.now() + RELOAD_INTERVAL;
        }
        let config = build_tls_config(shown.acceptor.config().cert_resolver.clone(), state.verifier.clone());
        Ok(TlsAcceptor::from(Arc::new(config.map_err(|error| Error::internal(error.to_string()))?)))
    }

    async fn reload(&self, state: &mut AuthorityState) -> Result<()> {
        let pem = read_files(&self.files).await?;
        if pem != state.pem {
            state.verifier = build_verifier(&self.files, &pem)?;
            state.pem = pem;
            tracing::info!(file = %self.files.certificates.display(), "the authorities of SQL clients were read again");
        }
        Ok(())
    }
}

async fn read_files(files: &ClientAuthorityFiles) -> Result<AuthorityPem> {
    let revocation_lists = match &files.revocation_lists {
        Some(path) => Some(read_pem_file(path).await?),
        None => None,
    };
    Ok(AuthorityPem { certificates: read_pem_file(&files.certificates).await?, revocation_lists })
}

fn build_verifier(files: &ClientAuthorityFiles, pem: &AuthorityPem) -> Result<Arc<dyn ClientCertVerifier>> {
    let mut roots = RootCertStore::empty();
    for certificate in parse_pem::<CertificateDer>(&files.certificates, &pem.certificates, "certificate")? {
        if is_cluster_authority(&certificate) {
            let error = file_error(&files.certificates, "it holds the authority of a Quorate cluster");
            return Err(error.with_hint("Nodes trust every certificate of that authority. Use another for clients."));
        }
        roots.add(certificate).map_err(|error| file_error(&files.certificates, error))?;
    }

    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).allow_unauthenticated();
    let (Some(path), Some(text)) = (&files.revocation_lists, &pem.revocation_lists) else {
        return builder.build().map_err(|error| file_error(&files.certificates, error));
    };
    let lists = parse_pem::<CertificateRevocationListDer>(path, text, "revocation list")?;
    let hint = "A revocation list must have version 2, which OpenSSL writes if its configuration names a crlnumber.";
    let verifier = builder.with_crls(lists).enforce_revocation_expiration().build();
    verifier.map_err(|error| file_error(path, error).with_hint(hint))
}

/// The sections of one kind in a file. A file without any is refused, since an empty list would revoke nothing.
fn parse_pem<T: PemObject>(path: &Path, text: &str, kind: &str) -> Result<Vec<T>> {
    let sections = T::pem_slice_iter(text.as_bytes()).map(|section| section.map_err(|error| file_error(path, error)));
    let sections = sections.collect::<Result<Vec<_>>>()?;
    if sections.is_empty() {
        return Err(file_error(path, format!("it holds no {kind} in PEM format")));
    }
    Ok(sections)
}

fn file_error(path: &Path, reason: impl std::fmt::Display) -> Error {
    Error::of_kind(ErrorKind::Config, format!("cannot verify clients with {}: {reason}", path.display()))
}

fn is_cluster_authority(certificate: &CertificateDer<'_>) -> bool {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return false };
    let Ok(Some(names)) = parsed.subject_alternative_name() else { return false };
    names.value.general_names.iter().any(|name| matches!(name, GeneralName::URI(uri) if uri.starts_with("quorate://")))
}

/// The first common name in the subject of a certificate, as PostgreSQL reads it; empty if there is none.
pub(super) fn common_name(certificate: &CertificateDer<'_>) -> String {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return String::new() };
    let first = parsed.subject().iter_common_name().next();
    first.and_then(|name| name.as_str().ok()).unwrap_or_default().to_owned()
}

/// The error for the log, if a handshake has failed over the client's certificate. The client gets only a TLS alert.
pub(super) fn refused_certificate_error(failure: &std::io::Error) -> Option<Error> {
    let rustls::Error::InvalidCertificate(cause) = failure.get_ref()?.downcast_ref()? else { return None };
    let reason = match cause {
        CertificateError::UnknownIssuer => "no trusted authority has signed it".to_owned(),
        CertificateError::Revoked => "it is revoked".to_owned(),
        CertificateError::UnknownRevocationStatus => "its authority has no revocation list".to_owned(),
        CertificateError::Other(other) => match other.to_string().as_str() {
            "UnsupportedCertVersion" => "it has X.509 version 1; sign it with extendedKeyUsage=clientAuth".to_owned(),
            "CaUsedAsEndEntity" => "it is that of an authority; sign it with basicConstraints=CA:FALSE".to_owned(),
            name => name.to_owned(),
        },
        other => other.to_string(),
    };
    let message = format!("the client's certificate was refused: {reason}");
    Some(Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message))
}
