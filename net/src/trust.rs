//! Checks the certificate of a server outside the cluster: a store of backups, the source of a subscription, or the server
//! of the shell.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    SupportedProtocolVersion,
};
use std::path::Path;
use std::sync::Arc;

/// The bundles of authorities of Debian, Red Hat, SUSE, and of Alpine and macOS.
const SYSTEM_CA_BUNDLE_PATHS: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The file with the authorities that this machine trusts.
pub fn system_ca_bundle() -> Option<&'static Path> {
    SYSTEM_CA_BUNDLE_PATHS.into_iter().map(Path::new).find(|file| file.exists())
}

/// The certificates that a client accepts from a server.
#[derive(Debug)]
pub struct ServerCertPolicy {
    algorithms: WebPkiSupportedAlgorithms,
    /// `None` accepts any certificate.
    trusted: Option<(Vec<CertificateDer<'static>>, RootCertStore)>,
    checks_name: bool,
}

impl ServerCertPolicy {
    /// Accepts any certificate whose key the server holds.
    pub fn accept_any() -> ServerCertPolicy {
        let algorithms = ring::default_provider().signature_verification_algorithms;
        ServerCertPolicy { algorithms, trusted: None, checks_name: false }
    }

    /// Accepts these certificates and those that they have signed, for the server's name. `None` if none of them can be read.
    pub fn from_certificates(certificates: Vec<CertificateDer<'static>>) -> Option<ServerCertPolicy> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(certificates.iter().cloned());
        (!roots.is_empty()).then(|| ServerCertPolicy {
            trusted: Some((certificates, roots)),
            checks_name: true,
            ..ServerCertPolicy::accept_any()
        })
    }

    /// Also accepts a certificate that was made for another name.
    #[must_use]
    pub fn without_name_check(self) -> ServerCertPolicy {
        ServerCertPolicy { checks_name: false, ..self }
    }

    /// The settings of a client that shows no certificate of its own.
    ///
    /// # Errors
    /// There is no version.
    pub fn into_config(self, versions: &[&'static SupportedProtocolVersion]) -> Result<ClientConfig, Error> {
        let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
        let builder = builder.with_protocol_versions(versions)?.dangerous();
        Ok(builder.with_custom_certificate_verifier(Arc::new(self)).with_no_client_auth())
    }
}

/// Checks the dates and the purpose of a certificate that is trusted itself. The check of a chain would refuse it, since
/// `openssl req -x509` marks it as an authority's.
fn check_pinned_certificate(certificate: &CertificateDer<'_>, now: UnixTime) -> Result<(), CertificateError> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).map_err(|_| CertificateError::BadEncoding)?;
    let (now, validity) = (i64::try_from(now.as_secs()).unwrap_or(i64::MAX), parsed.validity());
    if now < validity.not_before.timestamp() {
        return Err(CertificateError::NotValidYet);
    }
    if now > validity.not_after.timestamp() {
        return Err(CertificateError::Expired);
    }
    match parsed.extended_key_usage().map_err(|_| CertificateError::BadEncoding)? {
        Some(purposes) if !purposes.value.server_auth => Err(CertificateError::InvalidPurpose),
        _ => Ok(()),
    }
}

impl ServerCertVerifier for ServerCertPolicy {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some((certificates, roots)) = &self.trusted else { return Ok(ServerCertVerified::assertion()) };
        let parsed = ParsedCertificate::try_from(own)?;
        if certificates.iter().any(|certificate| certificate == own) {
            check_pinned_certificate(own, now)?;
        } else {
            verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, now, self.algorithms.all)?;
        }
        if self.checks_name {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, Issuer, KeyPair, date_time_ymd};
    use std::time::Duration;

    const AUTHORITY: IsCa = IsCa::Ca(BasicConstraints::Unconstrained);

    /// For `db.test` and the year 2030.
    fn params(is_ca: IsCa) -> CertificateParams {
        let mut params = CertificateParams::new(["db.test".to_owned()]).unwrap();
        (params.not_before, params.not_after) = (date_time_ymd(2030, 1, 1), date_time_ymd(2031, 1, 1));
        params.is_ca = is_ca;
        params
    }

    fn self_signed(params: &CertificateParams) -> Certificate {
        params.self_signed(&KeyPair::generate().unwrap()).unwrap()
    }

    fn trusting(certificate: &Certificate) -> ServerCertPolicy {
        ServerCertPolicy::from_certificates(vec![certificate.der().clone()]).unwrap()
    }

    /// The error for `own` in the middle of `year`; empty if it is accepted.
    fn refusal(trust: &ServerCertPolicy, own: &Certificate, name: &str, year: i32) -> String {
        let seconds = date_time_ymd(year, 7, 1).unix_timestamp().unsigned_abs();
        let (name, now) = (name.try_into().unwrap(), UnixTime::since_unix_epoch(Duration::from_secs(seconds)));
        trust.verify_server_cert(own.der(), &[], &name, &[], now).err().map(|it| format!("{it:?}")).unwrap_or_default()
    }

    #[test]
    fn a_certificate_is_accepted_only_for_its_name_and_time() {
        let (key, of_authority) = (KeyPair::generate().unwrap(), params(AUTHORITY));
        let authority = of_authority.self_signed(&key).unwrap();
        let issued = params(IsCa::NoCa).signed_by(&KeyPair::generate().unwrap(), &Issuer::new(of_authority, key));
        let (issued, plain) = (issued.unwrap(), self_signed(&params(IsCa::NoCa)));
        for (trusted, own) in [(&authority, &issued), (&authority, &authority), (&issued, &issued), (&plain, &plain)] {
            assert!(refusal(&trusting(trusted), own, "other.test", 2030).contains("NotValidForName"));
            for (trust, name) in
                [(trusting(trusted), "db.test"), (trusting(trusted).without_name_check(), "other.test")]
            {
                assert_eq!(refusal(&trust, own, name, 2030), "");
                assert!(refusal(&trust, own, name, 2029).contains("NotValidYet"));
                assert!(refusal(&trust, own, name, 2031).contains("Expired"));
                for stranger in [AUTHORITY, IsCa::NoCa] {
                    assert_ne!(refusal(&trust, &self_signed(&params(stranger)), name, 2030), "");
                }
            }
        }
    }

    #[test]
    fn a_trusted_certificate_of_a_client_is_no_servers() {
        let mut params = params(IsCa::NoCa);
        params.extended_key_usages.push(rcgen::ExtendedKeyUsagePurpose::ClientAuth);
        let own = self_signed(&params);
        assert!(refusal(&trusting(&own), &own, "db.test", 2030).contains("InvalidPurpose"));
    }
}
