//! The cluster's own certificate authority and the signing of node keys.
//!
//! ```text
//!   joiner   NodeKey::generate -> csr_der  ──────►  member   ClusterAuthority::sign(csr, node, wall) -> certificate
//! ```
//!
//! The wall time comes in as a parameter. It decides only when a certificate expires: all begin in 1970, so that a
//! wrong clock on either side locks no node out.
//!
//! At half its life a certificate is signed again with the same key and name. So pins, tokens and all other certificates stay
//! valid, and a directory may hold any mix of old and new files.

use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, PublicKeyData, SanType, SerialNumber,
    date_time_ymd,
};

use super::{
    ClusterId, DAY, Identity, IdentityError, certificate_from_pem, dns_name, expiry_micros, parse, pin_of_pem, uri,
};

const AUTHORITY_VALIDITY: Duration = DAY.saturating_mul(3653);
/// Releases before 0.3.0 check this date, and renew nothing.
const NODE_VALIDITY: Duration = AUTHORITY_VALIDITY;

/// 9000-01-01, in microseconds: certificates cannot name years beyond 9999.
const MAX_CERTIFICATE_TIME_US: u64 = 221_845_392_000_000_000;

/// The key that signs node certificates, with its own certificate. Debug output shows no key.
pub struct ClusterAuthority {
    cluster: ClusterId,
    certificate_pem: String,
    pub(super) key: KeyPair,
}

impl ClusterAuthority {
    /// Makes the authority of a new cluster; `wall` is the present in microseconds since 1970.
    ///
    /// # Errors
    /// When no key can be made, or the clock is absurd.
    pub fn create(cluster: ClusterId, wall: u64) -> Result<Self, IdentityError> {
        Self::with_key(cluster, KeyPair::generate()?, wall)
    }

    /// This authority with a certificate that expires later, if half the life of its present one is over.
    ///
    /// # Errors
    /// When the certificate is damaged, or the clock is absurd.
    pub fn renew_if_due(&self, wall: u64) -> Result<Option<Self>, IdentityError> {
        if !is_past_half_validity(self.not_after()?, AUTHORITY_VALIDITY, wall) {
            return Ok(None);
        }
        Self::with_key(self.cluster, KeyPair::from_pem(&self.key_pem())?, wall).map(Some)
    }

    /// The identity of a node with this authority's certificate, and with its own signed again if half its life is over;
    /// `None` if neither differs.
    ///
    /// # Errors
    /// When the identity is of another authority, or the clock is absurd.
    pub fn refresh_node_identity(&self, identity: &Identity, wall: u64) -> Result<Option<Identity>, IdentityError> {
        if identity.ca_pin()? != self.public_key_pin()? {
            return Err(IdentityError::Mismatch("the authority's key"));
        }
        let certificate = if is_past_half_validity(identity.not_after, NODE_VALIDITY, wall) {
            self.sign(&NodeKey(KeyPair::from_pem(&identity.key_pem)?).csr_der()?, identity.node, wall)?
        } else if identity.ca_pem != self.certificate_pem {
            identity.certificate_pem.clone()
        } else {
            return Ok(None);
        };
        Identity::from_pem(&certificate, &identity.key_pem, &self.certificate_pem).map(Some)
    }

    /// When the certificate expires, in microseconds since 1970.
    ///
    /// # Errors
    /// When the certificate is damaged.
    pub fn not_after(&self) -> Result<u64, IdentityError> {
        Ok(expiry_micros(&parse(&certificate_from_pem(&self.certificate_pem, "the cluster's certificate")?)?))
    }

    fn with_key(cluster: ClusterId, key: KeyPair, wall: u64) -> Result<Self, IdentityError> {
        let mut params = certificate_params(&format!("Quorate cluster {cluster}"), wall, AUTHORITY_VALIDITY, 0)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.subject_alt_names = vec![SanType::URI(format!("quorate://{cluster}").try_into()?)];
        let certificate_pem = params.self_signed(&key)?.pem();
        Ok(Self { cluster, certificate_pem, key })
    }

    /// Reads an authority back from its two parts.
    ///
    /// # Errors
    /// When a part is damaged or they do not belong together.
    pub fn from_pem(cluster: ClusterId, certificate_pem: &str, key_pem: &str) -> Result<Self, IdentityError> {
        let authority = Self { cluster, certificate_pem: certificate_pem.to_owned(), key: KeyPair::from_pem(key_pem)? };
        let digest = ring::digest::digest(&ring::digest::SHA256, &authority.key.subject_public_key_info());
        if digest.as_ref()[..16] != authority.public_key_pin()? {
            return Err(IdentityError::Mismatch("the authority's key"));
        }
        Ok(authority)
    }

    /// The cluster.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// The certificate, which every node may see.
    #[must_use]
    pub fn certificate_pem(&self) -> &str {
        &self.certificate_pem
    }

    /// The private key, which only members may see.
    #[must_use]
    pub fn key_pem(&self) -> String {
        self.key.serialize_pem()
    }

    /// The first half of the SHA-256 of the public key (its SPKI), as join tokens carry it.
    ///
    /// # Errors
    /// When the certificate is damaged.
    pub fn public_key_pin(&self) -> Result<[u8; 16], IdentityError> {
        pin_of_pem(&self.certificate_pem)
    }

    /// Signs the key of a request as that of `node` and returns the certificate as PEM.
    ///
    /// # Errors
    /// When the request is damaged or its signature does not prove possession of the key.
    pub fn sign(&self, csr_der: &[u8], node: u64, wall: u64) -> Result<String, IdentityError> {
        let request = CertificateSigningRequestParams::from_der(&csr_der.into())?;
        let issuer = Issuer::from_ca_cert_pem(&self.certificate_pem, &self.key)?;
        let params = self.node_params(node, wall)?;
        Ok(params.signed_by(&request.public_key, &issuer)?.pem())
    }

    /// Makes a key and a certificate for `node` at once, for the node that creates the cluster.
    ///
    /// # Errors
    /// When no key can be made, or the clock is absurd.
    pub fn issue(&self, node: u64, wall: u64) -> Result<Identity, IdentityError> {
        let key = NodeKey::generate()?;
        let certificate = self.sign(&key.csr_der()?, node, wall)?;
        Identity::from_pem(&certificate, &key.pem(), &self.certificate_pem)
    }

    fn node_params(&self, node: u64, wall: u64) -> Result<CertificateParams, IdentityError> {
        let mut params = certificate_params(&format!("Quorate node {node}"), wall, NODE_VALIDITY, node)?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.subject_alt_names = vec![
            SanType::URI(uri(self.cluster, node).try_into()?),
            SanType::DnsName(dns_name(self.cluster, node).try_into()?),
        ];
        Ok(params)
    }
}

impl std::fmt::Debug for ClusterAuthority {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClusterAuthority").field("cluster", &self.cluster).finish_non_exhaustive()
    }
}

/// The private key of a node that has no certificate yet.
pub struct NodeKey(KeyPair);

impl NodeKey {
    /// Makes a key.
    ///
    /// # Errors
    /// When the operating system gives no randomness.
    pub fn generate() -> Result<Self, IdentityError> {
        Ok(Self(KeyPair::generate()?))
    }

    /// The signing request: the public key, signed with the private one.
    ///
    /// # Errors
    /// When signing fails.
    pub fn csr_der(&self) -> Result<Vec<u8>, IdentityError> {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        Ok(params.serialize_request(&self.0)?.der().to_vec())
    }

    /// The key as PEM.
    #[must_use]
    pub fn pem(&self) -> String {
        self.0.serialize_pem()
    }
}

impl std::fmt::Debug for NodeKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeKey").finish_non_exhaustive()
    }
}

/// Whether less than half of `validity` is left. A certificate signed then expires later, so an expiry never moves
/// back.
fn is_past_half_validity(not_after: u64, validity: Duration, wall: u64) -> bool {
    Duration::from_micros(not_after.saturating_sub(wall)) < validity / 2
}

pub(super) fn certificate_params(
    name: &str,
    wall: u64,
    validity: Duration,
    node: u64,
) -> Result<CertificateParams, IdentityError> {
    if wall > MAX_CERTIFICATE_TIME_US {
        return Err(IdentityError::Clock(wall));
    }
    let now = date_time_ymd(1970, 1, 1) + Duration::from_micros(wall);
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = date_time_ymd(1970, 1, 1);
    params.not_after = now + validity;
    params.serial_number = Some(SerialNumber::from_slice(&[wall.to_be_bytes(), node.to_be_bytes()].concat()));
    Ok(params)
}

#[cfg(test)]
mod tests {
    use super::*;

    const WALL: u64 = 1_900_000_000_000_000;

    #[test]
    fn a_signed_key_becomes_an_identity() {
        let authority = ClusterAuthority::create(ClusterId([7; 16]), WALL).unwrap();
        let key = NodeKey::generate().unwrap();
        let certificate = authority.sign(&key.csr_der().unwrap(), 5, WALL).unwrap();
        let identity = Identity::from_pem(&certificate, &key.pem(), authority.certificate_pem()).unwrap();
        assert_eq!((identity.cluster(), identity.node()), (ClusterId([7; 16]), 5));
        assert_eq!(identity.not_after(), WALL + 3_653 * 86_400 * 1_000_000);
    }

    #[test]
    fn a_damaged_request_is_refused() {
        let authority = ClusterAuthority::create(ClusterId([7; 16]), WALL).unwrap();
        let mut request = NodeKey::generate().unwrap().csr_der().unwrap();
        *request.last_mut().unwrap() ^= 1;
        assert!(matches!(authority.sign(&request, 5, WALL), Err(IdentityError::Make(_))));
        assert!(matches!(authority.sign(b"nonsense", 5, WALL), Err(IdentityError::Make(_))));
    }

    #[test]
    fn an_authority_survives_storage() {
        let authority = ClusterAuthority::create(ClusterId([7; 16]), WALL).unwrap();
        let again =
            ClusterAuthority::from_pem(authority.cluster(), authority.certificate_pem(), &authority.key_pem()).unwrap();
        assert_eq!(again.public_key_pin().unwrap(), authority.public_key_pin().unwrap());
        let other = ClusterAuthority::create(ClusterId([7; 16]), WALL).unwrap();
        let mixed = ClusterAuthority::from_pem(other.cluster(), authority.certificate_pem(), &other.key_pem());
        assert!(matches!(mixed, Err(IdentityError::Mismatch(_))));
    }

    #[test]
    fn an_absurd_clock_is_refused() {
        assert!(matches!(ClusterAuthority::create(ClusterId([7; 16]), u64::MAX), Err(IdentityError::Clock(_))));
    }

    #[test]
    fn certificates_are_renewed_at_half_their_life_and_fit_the_old_ones() {
        const YEAR: u64 = 365 * 86_400 * 1_000_000;
        let old = ClusterAuthority::create(ClusterId([7; 16]), WALL).unwrap();
        let identity = old.issue(2, WALL).unwrap();
        for early in [0, WALL + 4 * YEAR] {
            assert!(
                old.renew_if_due(early).unwrap().is_none()
                    && old.refresh_node_identity(&identity, early).unwrap().is_none()
            );
        }
        let new = old.renew_if_due(WALL + 30 * YEAR).unwrap().unwrap();
        assert_eq!(new.public_key_pin().unwrap(), old.public_key_pin().unwrap());
        assert_eq!(new.not_after().unwrap(), old.not_after().unwrap() + 30 * YEAR);
        let renewed = new.refresh_node_identity(&identity, WALL + 30 * YEAR).unwrap().unwrap();
        assert_eq!((renewed.node(), renewed.not_after()), (2, identity.not_after() + 30 * YEAR));
        assert!(
            new.refresh_node_identity(&renewed, WALL).unwrap().is_none(),
            "a clock that is behind shortens nothing"
        );
        // A kill between two writes leaves one file old and the other new.
        Identity::from_pem(&renewed.certificate_pem, &identity.key_pem, &identity.ca_pem).unwrap();
        Identity::from_pem(&identity.certificate_pem, &identity.key_pem, &renewed.ca_pem).unwrap();
        let foreign = ClusterAuthority::create(ClusterId([7; 16]), WALL).unwrap();
        assert!(matches!(foreign.refresh_node_identity(&identity, WALL), Err(IdentityError::Mismatch(_))));
    }
}
