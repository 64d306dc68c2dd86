//! Certificates for a node's servers that clients talk to, as opposed to traffic between nodes.
//!
//! Such a certificate is for servers only and names no node: a stolen key cannot be used to join the cluster. It lists
//! the host names and addresses by which clients connect, so that they can check that they have reached the right
//! server.

use super::authority::{ClusterAuthority, certificate_params};
use super::{DAY, IdentityError};
use rcgen::{ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, SanType};
use rustls::pki_types::DnsName;
use std::net::IpAddr;
use std::time::Duration;

/// How long a server certificate is valid; it is replaced long before.
pub const SERVER_VALIDITY: Duration = DAY.saturating_mul(90);

/// A certificate of the cluster's authority with its private key. Debug output shows no key.
#[derive(Clone)]
pub struct ServerCertificate {
    /// The certificate.
    pub certificate_pem: String,
    /// The certificate's private key (ECDSA, P-256).
    pub key_pem: String,
}

impl std::fmt::Debug for ServerCertificate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ServerCertificate").field("certificate_pem", &self.certificate_pem).finish_non_exhaustive()
    }
}

impl ClusterAuthority {
    /// Makes a key and a certificate for servers of `node` that clients know by `names`: host names, also with `*.` before
    /// them, and addresses.
    ///
    /// # Errors
    /// [`IdentityError::ServerName`] for an invalid name; when no key can be made, or the clock is absurd.
    pub fn issue_server(&self, node: u64, names: &[String], wall: u64) -> Result<ServerCertificate, IdentityError> {
        let key = KeyPair::generate()?;
        let issuer = Issuer::from_ca_cert_pem(self.certificate_pem(), &self.key)?;
        // The highest bit distinguishes the serial number from that of the node's own certificate.
        let mut params = certificate_params("Quorate SQL", wall, SERVER_VALIDITY, node | 1 << 63)?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.subject_alt_names = names.iter().map(|name| parse_subject_alt_name(name)).collect::<Result<_, _>>()?;
        Ok(ServerCertificate { certificate_pem: params.signed_by(&key, &issuer)?.pem(), key_pem: key.serialize_pem() })
    }
}

/// Checks that the name is valid in a certificate for clients.
///
/// # Errors
/// [`IdentityError::ServerName`] if it is not.
pub fn check_server_name(name: &str) -> Result<(), IdentityError> {
    parse_subject_alt_name(name).map(|_| ())
}

fn parse_subject_alt_name(name: &str) -> Result<SanType, IdentityError> {
    if let Ok(address) = name.parse::<IpAddr>() {
        return Ok(SanType::IpAddress(address.to_canonical()));
    }
    let refused = || IdentityError::ServerName(name.to_owned());
    let lower = name.trim_end_matches('.').to_ascii_lowercase();
    let host = lower.strip_prefix("*.").unwrap_or(&lower);
    // The names under this domain are reserved for nodes.
    let of_nodes = host == "quorate" || host.ends_with(".quorate");
    if of_nodes || DnsName::try_from(host).is_err() {
        return Err(refused());
    }
    Ok(SanType::DnsName(lower.try_into().map_err(|_| refused())?))
}

#[cfg(test)]
mod tests {
    use super::super::{ClusterId, certificate_from_pem, cluster_and_node_of, parse};
    use super::*;
    use x509_parser::extensions::GeneralName;

    const WALL: u64 = 1_900_000_000_000_000;

    fn authority() -> ClusterAuthority {
        ClusterAuthority::create(ClusterId([7; 16]), WALL).unwrap()
    }

    #[test]
    fn it_bears_the_names_of_clients_and_is_for_servers_only() {
        let names = ["db.example.com", "*.Example.org", "10.0.0.1", "::1"].map(str::to_owned);
        let made = authority().issue_server(5, &names, WALL).unwrap();
        let der = certificate_from_pem(&made.certificate_pem, "x").unwrap();
        assert!(matches!(cluster_and_node_of(&der), Err(IdentityError::Name(_))), "it is no node's");
        let parsed = parse(&der).unwrap();
        let usage = parsed.extended_key_usage().unwrap().unwrap().value.clone();
        assert!(usage.server_auth && !usage.client_auth && !usage.any);
        assert_eq!(parsed.signature_algorithm.algorithm.to_id_string(), "1.2.840.10045.4.3.2", "ECDSA with SHA-256");
        let shown = parsed.subject_alternative_name().unwrap().unwrap().value.general_names.clone();
        let localhost = [&[0; 15][..], &[1]].concat();
        let expected = [
            GeneralName::DNSName("db.example.com"),
            GeneralName::DNSName("*.example.org"),
            GeneralName::IPAddress(&[10, 0, 0, 1]),
            GeneralName::IPAddress(&localhost),
        ];
        assert_eq!(shown, expected);
    }

    #[test]
    fn names_of_nodes_and_nonsense_are_refused() {
        for wrong in ["node-1.07070707070707070707070707070707.quorate", "*.quorate", "a b", "", "*", "a..b", "ü"] {
            let made = authority().issue_server(5, &[wrong.to_owned()], WALL);
            assert!(matches!(made, Err(IdentityError::ServerName(name)) if name == wrong), "{wrong}");
        }
    }
}
