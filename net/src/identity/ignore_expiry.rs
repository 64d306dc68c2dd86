//! The ordinary checks of a certificate, made as of the first day of its validity, so that no clock has a part in them.
//!
//! One fixed day would not do: certificates of release 0.1.0 begin when they were made, later ones in 1970.

use std::sync::Arc;
use std::time::Duration;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use super::parse;

/// A verifier that is given [`not_before`] as the current time.
#[derive(Debug)]
pub(super) struct ExpiryIgnoringVerifier<V: ?Sized>(pub(super) Arc<V>);

/// The moment at which a certificate becomes valid.
pub(super) fn not_before(certificate: &CertificateDer<'_>) -> Result<UnixTime, Error> {
    let parsed = parse(certificate).map_err(|_| Error::InvalidCertificate(CertificateError::BadEncoding))?;
    let seconds = u64::try_from(parsed.validity().not_before.timestamp()).unwrap_or(0);
    Ok(UnixTime::since_unix_epoch(Duration::from_secs(seconds)))
}

/// The methods of both traits that do not look at the time.
macro_rules! signatures_as_inner {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            cert: &CertificateDer<'_>,
            dss: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.0.verify_tls12_signature(message, cert, dss)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            cert: &CertificateDer<'_>,
            dss: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.0.verify_tls13_signature(message, cert, dss)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            self.0.supported_verify_schemes()
        }
    };
}

impl ServerCertVerifier for ExpiryIgnoringVerifier<WebPkiServerVerifier> {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.0.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, not_before(end_entity)?)
    }

    signatures_as_inner!();
}

impl ClientCertVerifier for ExpiryIgnoringVerifier<dyn ClientCertVerifier> {
    fn client_auth_mandatory(&self) -> bool {
        self.0.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.0.verify_client_cert(end_entity, intermediates, not_before(end_entity)?)
    }

    signatures_as_inner!();
}

#[cfg(test)]
mod tests {
    use super::super::{ClusterAuthority, ClusterId};
    use super::*;
    use rustls::RootCertStore;
    use rustls::server::WebPkiClientVerifier;

    /// The inner verifiers stand for a node that checks dates.
    #[test]
    fn a_certificate_that_has_ended_passes_only_without_dates() {
        let identity = ClusterAuthority::create(ClusterId([7; 16]), 0).unwrap().issue(2, 0).unwrap();
        let later = UnixTime::since_unix_epoch(Duration::from_hours(30 * 365 * 24));
        let (mut roots, provider) = (RootCertStore::empty(), Arc::new(rustls::crypto::ring::default_provider()));
        roots.add(identity.ca.clone()).unwrap();
        let roots = Arc::new(roots);
        let has_ended = |error| matches!(error, Error::InvalidCertificate(CertificateError::ExpiredContext { .. }));

        let dated = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone()).build().unwrap();
        assert!(dated.verify_client_cert(&identity.certificate, &[], later).is_err_and(has_ended));
        ExpiryIgnoringVerifier(dated).verify_client_cert(&identity.certificate, &[], later).unwrap();

        let dated = WebPkiServerVerifier::builder_with_provider(roots, provider).build().unwrap();
        let verify = |verifier: &dyn ServerCertVerifier, node| {
            let name = ServerName::try_from(identity.server_name(node)).unwrap();
            verifier.verify_server_cert(&identity.certificate, &[], &name, &[], later)
        };
        assert!(verify(dated.as_ref(), 2).is_err_and(has_ended));
        let undated = ExpiryIgnoringVerifier(dated);
        assert_eq!([2, 3].map(|node| verify(&undated, node).is_ok()), [true, false], "the name is still checked");
    }
}
