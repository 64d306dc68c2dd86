//! TLS configurations: TLS 1.3 only, no resumption, no early data, and no dates.
//!
//! ```text
//!            shows            accepts
//!   server   node, ca         clients of this authority; clients without certificate, for joining
//!   client   node, ca         servers of this authority whose DNS name is the node dialled
//!   joiner   nothing          servers whose chain holds an authority with the pinned key
//! ```
//!
//! The server learns the protocol (ALPN) and the client's certificate at once. Right after the handshake it checks that
//! every protocol but those for joining came with a certificate.
//!
//! Nodes check each other's certificates as of their first day (`ignore_expiry`). A certificate may expire while its cluster
//! is off, and renewing it needs the catalog, which needs connections. The roster decides which nodes are members, not
//! a date.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme};

use super::ignore_expiry::{ExpiryIgnoringVerifier, not_before};
use super::{Identity, IdentityError, public_key_pin_of};

impl Identity {
    /// The configuration with which this node accepts connections for the given protocols.
    ///
    /// # Errors
    /// When TLS does not accept the certificate or key.
    pub fn server_config(&self, protocols: &[&[u8]]) -> Result<ServerConfig, IdentityError> {
        let provider = crypto_provider();
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(self.roots()?), provider.clone())
            .allow_unauthenticated()
            .build()
            .map_err(|error| rustls::Error::General(error.to_string()))?;
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(Arc::new(ExpiryIgnoringVerifier(verifier)))
            .with_single_cert(self.chain(), self.key.clone_key())?;
        config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(config)
    }

    /// The configuration with which this node dials other nodes with the given protocol.
    ///
    /// # Errors
    /// When TLS does not accept the certificate or key.
    pub fn client_config(&self, protocol: &[u8]) -> Result<ClientConfig, IdentityError> {
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(self.roots()?), crypto_provider())
            .build()
            .map_err(|error| rustls::Error::General(error.to_string()))?;
        let mut config = ClientConfig::builder_with_provider(crypto_provider())
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(ExpiryIgnoringVerifier(verifier)))
            .with_client_auth_cert(self.chain(), self.key.clone_key())?;
        config.alpn_protocols = vec![protocol.to_vec()];
        config.resumption = Resumption::disabled();
        Ok(config)
    }

    fn roots(&self) -> Result<RootCertStore, IdentityError> {
        let mut roots = RootCertStore::empty();
        roots.add(self.ca.clone())?;
        Ok(roots)
    }

    /// The chain includes the authority's certificate, because a joiner finds the pinned key in it.
    fn chain(&self) -> Vec<CertificateDer<'static>> {
        vec![self.certificate.clone(), self.ca.clone()]
    }
}

/// The configuration with which a joiner dials a member of the cluster whose authority has the pinned key.
pub(crate) fn join_client_config(protocol: &[u8], pin: [u8; 16]) -> Result<ClientConfig, IdentityError> {
    let verifier = Arc::new(PinVerifier { pin, provider: crypto_provider() });
    let mut config = ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth();
    config.alpn_protocols = vec![protocol.to_vec()];
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// Accepts a server whose chain holds an authority with the pinned key, by ordinary path validation from there.
#[derive(Debug)]
struct PinVerifier {
    pin: [u8; 16],
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for PinVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let pinned =
            intermediates.iter().find(|certificate| public_key_pin_of(certificate).is_ok_and(|pin| pin == self.pin));
        let authority = pinned.ok_or(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer))?;
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone())?;
        verify_server_cert_signed_by_trust_anchor(
            &ParsedCertificate::try_from(end_entity)?,
            &roots,
            intermediates,
            not_before(end_entity)?,
            self.provider.signature_verification_algorithms.all,
        )?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Named explicitly, because a process that links two providers has no default.
fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
