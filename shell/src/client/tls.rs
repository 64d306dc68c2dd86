//! TLS to a server, as the connection URL wants it. The words are libpq's:
//!
//! ```text
//!   sslmode                 the server has no TLS    its authority          its name
//!   disable                 plain text
//!   prefer (default)        plain text               not checked            not checked
//!   require                 refused                  sslrootcert, if given  not checked
//!   verify-ca               refused                  sslrootcert            not checked
//!   verify-full             refused                  sslrootcert            checked
//! ```
//! `allow` is as `prefer`. `sslnegotiation=direct` begins TLS without asking for it, as servers since PostgreSQL 17 can.
//!
//! Whatever is checked, a password proves that both sides see the same certificate ([`Secured::binding`]).

use super::SqlError;
use super::wire_io::Stream;
use percent_encoding::percent_decode_str;
use postgres_protocol::message::frontend;
use ring::digest::{Algorithm, SHA256, SHA384, SHA512, digest};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_util::either::Either;

const PROTOCOL: &[u8] = b"postgresql";

/// What a URL says of TLS.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Tls {
    mode: Mode,
    direct: bool,
    root: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Mode {
    Disable,
    #[default]
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

/// A socket that is ready for the first message.
pub(super) struct Secured {
    pub(super) stream: Stream,
    /// The hash of the server's certificate, which a password is bound to (RFC 5929, `tls-server-end-point`).
    pub(super) binding: Option<Vec<u8>>,
}

impl Tls {
    /// Takes what concerns TLS out of a connection URL.
    pub(super) fn take(url: &str) -> Result<(String, Tls), String> {
        let Some((place, options)) = url.split_once('?') else { return Ok((url.to_owned(), Tls::default())) };
        let (mut tls, mut others) = (Tls::default(), Vec::new());
        for option in options.split('&') {
            let (name, value) = option.split_once('=').unwrap_or((option, ""));
            let value = percent_decode_str(value).decode_utf8_lossy();
            match name {
                "sslmode" => tls.mode = Mode::parse(&value)?,
                "sslrootcert" if value == "system" => {
                    let hint = "name the file that holds the system's authorities, such as";
                    return Err(format!(
                        "sslrootcert=system is not supported; {hint} /etc/ssl/certs/ca-certificates.crt"
                    ));
                }
                "sslrootcert" => tls.root = Some(value.as_ref().into()),
                "sslnegotiation" => tls.direct = parse_negotiation(&value)?,
                "sslcert" | "sslkey" | "sslpassword" => {
                    return Err(format!("{name} is not supported: servers know clients by their passwords"));
                }
                _ => others.push(option),
            }
        }
        if tls.direct && tls.mode < Mode::Require {
            return Err("sslnegotiation=direct needs sslmode=require or more".to_owned());
        }
        let rest = if others.is_empty() { String::new() } else { format!("?{}", others.join("&")) };
        Ok((format!("{place}{rest}"), tls))
    }

    /// Shakes hands with the server `host`, if that is wanted and possible.
    pub(super) async fn secure(&self, mut socket: TcpStream, host: &str) -> Result<Secured, SqlError> {
        let broken = |error: std::io::Error| SqlError::connection(format!("no TLS connection to {host}: {error}"));
        if self.mode == Mode::Disable {
            return Ok(Secured { stream: Either::Left(socket), binding: None });
        }
        if !self.direct {
            let mut request = bytes::BytesMut::new();
            frontend::ssl_request(&mut request);
            socket.write_all(&request).await.map_err(broken)?;
            match socket.read_u8().await.map_err(broken)? {
                b'S' => {}
                // Its text is not authenticated.
                b'E' => return Err(SqlError::connection(format!("{host} answers the question for TLS with an error"))),
                _ if self.mode == Mode::Prefer => return Ok(Secured { stream: Either::Left(socket), binding: None }),
                _ => return Err(SqlError::connection(format!("{host} does not offer TLS, which sslmode asks for"))),
            }
        }
        let config = self.config().map_err(SqlError::connection)?;
        let name = ServerName::try_from(host.to_owned());
        let name = name.map_err(|_| SqlError::connection(format!("\"{host}\" is no host name")))?;
        let stream = TlsConnector::from(Arc::new(config)).connect(name, socket).await.map_err(broken)?;
        let shown = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let binding = shown.and_then(hash_of);
        Ok(Secured { stream: Either::Right(Box::new(stream)), binding })
    }

    fn config(&self) -> Result<ClientConfig, String> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let trusted = match &self.root {
            Some(path) if self.mode >= Mode::Require => Some(read(path)?),
            None if self.mode >= Mode::VerifyCa => {
                return Err(
                    "sslmode=verify-ca and verify-full need sslrootcert=FILE; `quorate cluster ca` prints it".into()
                );
            }
            _ => None,
        };
        let mut roots = RootCertStore::empty();
        let certificates = trusted.iter().flatten().cloned();
        certificates.into_iter().try_for_each(|root| roots.add(root)).map_err(|error| error.to_string())?;
        let checks_name = self.mode == Mode::VerifyFull;
        let verifier = Arc::new(Verifier { provider: provider.clone(), trusted, roots, checks_name });
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let builder = builder.map_err(|error| error.to_string())?;
        let mut config = builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth();
        config.alpn_protocols = vec![PROTOCOL.to_vec()];
        Ok(config)
    }
}

impl Mode {
    fn parse(word: &str) -> Result<Mode, String> {
        match word {
            "disable" => Ok(Mode::Disable),
            "allow" | "prefer" => Ok(Mode::Prefer),
            "require" => Ok(Mode::Require),
            "verify-ca" => Ok(Mode::VerifyCa),
            "verify-full" => Ok(Mode::VerifyFull),
            _ => Err(format!("sslmode={word}: it is disable, prefer, require, verify-ca or verify-full")),
        }
    }
}

fn parse_negotiation(word: &str) -> Result<bool, String> {
    match word {
        "direct" => Ok(true),
        "postgres" => Ok(false),
        _ => Err(format!("sslnegotiation={word}: it is postgres or direct")),
    }
}

fn read(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let failed = |why: String| format!("sslrootcert={}: {why}", path.display());
    let text = std::fs::read(path).map_err(|error| failed(error.to_string()))?;
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    match all.map_err(|error| failed(error.to_string()))? {
        none if none.is_empty() => Err(failed("there is no certificate in it".to_owned())),
        all => Ok(all),
    }
}

/// The hash that the certificate's own signature uses, SHA-256 in place of weaker ones; none if it uses none.
fn hash_of(certificate: &CertificateDer<'_>) -> Option<Vec<u8>> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let algorithm: &Algorithm = match parsed.signature_algorithm.algorithm.to_id_string().as_str() {
        // ECDSA and RSA with SHA-256, RSA with SHA-1 and MD5.
        "1.2.840.10045.4.3.2" | "1.2.840.113549.1.1.11" | "1.2.840.113549.1.1.5" | "1.2.840.113549.1.1.4" => &SHA256,
        "1.2.840.10045.4.3.3" | "1.2.840.113549.1.1.12" => &SHA384,
        "1.2.840.10045.4.3.4" | "1.2.840.113549.1.1.13" => &SHA512,
        _ => return None,
    };
    Some(digest(algorithm, certificate).as_ref().to_vec())
}

/// Accepts what the mode lets through.
#[derive(Debug)]
struct Verifier {
    provider: Arc<CryptoProvider>,
    /// None: any certificate will do.
    trusted: Option<Vec<CertificateDer<'static>>>,
    roots: RootCertStore,
    checks_name: bool,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(trusted) = &self.trusted else { return Ok(ServerCertVerified::assertion()) };
        let parsed = ParsedCertificate::try_from(end_entity)?;
        // A server may have signed its certificate itself.
        if !trusted.iter().any(|certificate| certificate == end_entity) {
            let algorithms = self.provider.signature_verification_algorithms.all;
            verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, algorithms)?;
        }
        if self.checks_name {
            verify_server_name(&parsed, server_name)?;
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_say_how_much_is_checked() {
        let (rest, tls) =
            Tls::take("postgres://a/b?sslmode=verify-full&connect_timeout=3&sslrootcert=%2Ftmp%2Fca.crt").unwrap();
        assert_eq!(rest, "postgres://a/b?connect_timeout=3");
        assert_eq!(tls, Tls { mode: Mode::VerifyFull, direct: false, root: Some("/tmp/ca.crt".into()) });
        assert_eq!(Tls::take("postgres://a?sslmode=disable").unwrap().0, "postgres://a");
        for (options, why) in [
            ("sslmode=full", "it is disable, prefer"),
            ("sslnegotiation=direct", "needs sslmode=require"),
            ("sslcert=x", "by their passwords"),
            ("sslrootcert=system", "/etc/ssl/certs"),
        ] {
            let told = Tls::take(&format!("postgres://a?{options}")).unwrap_err();
            assert!(told.contains(why), "{told}");
        }
        let unchecked = Tls { mode: Mode::VerifyCa, ..Tls::default() }.config().unwrap_err();
        assert!(unchecked.contains("need sslrootcert"), "{unchecked}");
    }
}
