//! The certificates by which a service is trusted.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use std::io;
use std::sync::Arc;

/// The bundles of authorities of Debian, Red Hat, SUSE, and of Alpine and macOS.
const SYSTEM_BUNDLES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// Trusts the certificates in `pem`, or else the system's.
pub(super) fn config(pem: Option<&str>) -> io::Result<ClientConfig> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = Arc::new(verifier(pem, provider.clone())?);
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    Ok(builder.map_err(io::Error::other)?.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
}

fn verifier(pem: Option<&str>, provider: Arc<CryptoProvider>) -> io::Result<Verifier> {
    let system = || SYSTEM_BUNDLES.iter().find_map(|path| std::fs::read(path).ok());
    let pem = pem.map(|pem| pem.as_bytes().to_vec()).or_else(system).unwrap_or_default();
    let trusted: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(&pem).flatten().collect();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().cloned());
    if roots.is_empty() {
        return Err(io::Error::other("no certificate of an authority was given, or found on this machine"));
    }
    let chains = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build();
    Ok(Verifier { chains: chains.map_err(io::Error::other)?, trusted })
}

/// Also accepts a trusted certificate as the service's own. `openssl req -x509` marks it as an authority's, which
/// `webpki` refuses once it has checked the dates.
#[derive(Debug)]
struct Verifier {
    chains: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.chains.verify_server_cert(own, intermediates, name, ocsp_response, now) {
            Err(Error::InvalidCertificate(CertificateError::Other(error)))
                if matches!(error.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity))
                    && self.trusted.iter().any(|it| it == own) =>
            {
                verify_server_name(&ParsedCertificate::try_from(own)?, name).map(|()| ServerCertVerified::assertion())
            }
            verdict => verdict,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, Certificate, CertificateParams, CustomExtension, IsCa, KeyPair, date_time_ymd};
    use std::time::Duration;

    /// A self-signed certificate for `s3.test` and the year 2030.
    fn certificate(is_ca: IsCa) -> Certificate {
        let mut params = CertificateParams::new(["s3.test".to_owned()]).unwrap();
        (params.not_before, params.not_after) = (date_time_ymd(2030, 1, 1), date_time_ymd(2031, 1, 1));
        params.is_ca = is_ca;
        params.self_signed(&KeyPair::generate().unwrap()).unwrap()
    }

    /// The error for `own` in the middle of `year`; empty if it is accepted.
    fn refusal(verifier: &Verifier, own: &CertificateDer<'_>, name: &str, year: i32) -> String {
        let seconds = date_time_ymd(year, 7, 1).unix_timestamp().unsigned_abs();
        let (name, now) = (name.try_into().unwrap(), UnixTime::since_unix_epoch(Duration::from_secs(seconds)));
        verifier.verify_server_cert(own, &[], &name, &[], now).err().map(|it| format!("{it:?}")).unwrap_or_default()
    }

    fn trusting(certificate: &Certificate) -> Verifier {
        verifier(Some(&certificate.pem()), Arc::new(rustls::crypto::ring::default_provider())).unwrap()
    }

    #[test]
    fn a_trusted_certificate_is_the_services_own_only_for_its_name_and_time() {
        for is_ca in [IsCa::Ca(BasicConstraints::Unconstrained), IsCa::NoCa] {
            let (own, other) = (certificate(is_ca), certificate(is_ca));
            let verifier = trusting(&own);
            assert_eq!(refusal(&verifier, own.der(), "s3.test", 2030), "");
            assert!(refusal(&verifier, own.der(), "other.test", 2030).contains("NotValidForName"));
            assert!(refusal(&verifier, own.der(), "s3.test", 2029).contains("NotValidYet"));
            assert!(refusal(&verifier, own.der(), "s3.test", 2031).contains("Expired"));
            assert_ne!(refusal(&verifier, other.der(), "s3.test", 2030), "");
        }
    }

    #[test]
    fn no_other_fault_of_a_trusted_certificate_is_forgiven() {
        let mut params = CertificateParams::new(["s3.test".to_owned()]).unwrap();
        // An extended key usage that lists no purpose.
        params.custom_extensions.push(CustomExtension::from_oid_content(&[2, 5, 29, 37], vec![0x30, 0]));
        let own = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
        let refused = refusal(&trusting(&own), own.der(), "s3.test", 2030);
        assert!(refused.contains("Other") && refused.contains("EmptyEkuExtension"), "{refused}");
    }
}
