//! TLS to a server, configured by libpq's keywords:
//!
//! ```text
//!   sslmode                 the server has no TLS    its authority          its name
//!   disable                 plain text
//!   prefer (default)        plain text               not checked            not checked
//!   require                 refused                  sslrootcert, if given  not checked
//!   verify-ca               refused                  sslrootcert            not checked
//!   verify-full             refused                  sslrootcert            checked
//! ```
//! `sslrootcert` is `~/.postgresql/root.crt` if that exists; `system` means the system's authorities, and
//! `verify-full`. `allow` is as `prefer`. `sslnegotiation=direct` begins TLS without asking for it, as servers since
//! PostgreSQL 17 can. As in libpq, `prefer` tries plain text too if the server's access rules refuse a login over TLS.
//!
//! Whatever is checked, a password proves that both sides see the same certificate ([`SecuredSocket::binding`]).

use crate::certificate::{CertificateOffer, CertificateOptions, CertificateOutcome};
use crate::conninfo::{Conninfo, EnvReader, file_or_home_default};
use crate::dial::ByteStream;
use crate::error::{Error, ErrorKind};
use postgres_protocol::message::frontend;
use quorate_net::trust::{ServerCertPolicy, system_ca_bundle};
use ring::digest::{Algorithm, SHA256, SHA384, SHA512, digest};
use rustls::ClientConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::TlsConnector;

const ALPN_PROTOCOL: &[u8] = b"postgresql";
/// Maximum bytes of a file of certificates. A node reads the file of authorities that a statement names.
const MAX_CERTIFICATE_FILE_BYTES: u64 = 16 << 20;

/// The TLS options of a connection string.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TlsOptions {
    mode: SslMode,
    direct: bool,
    root: Option<PathBuf>,
    /// Whether TLS 1.2 and TLS 1.3 are ruled out.
    excluded: [bool; 2],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum SslMode {
    Disable,
    #[default]
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

/// A socket that is ready for the first message.
pub(crate) struct SecuredSocket {
    pub(crate) stream: Box<dyn ByteStream>,
    /// The hash of the server's certificate, which a password is bound to (RFC 5929, `tls-server-end-point`).
    pub(crate) binding: Option<Vec<u8>>,
    pub(crate) certificate: CertificateOutcome,
    pub(crate) uses_tls: bool,
}

impl SecuredSocket {
    fn plain(stream: Box<dyn ByteStream>) -> SecuredSocket {
        SecuredSocket { stream, binding: None, certificate: CertificateOutcome::default(), uses_tls: false }
    }
}

impl TlsOptions {
    /// Takes what concerns encryption from a connection string, and refuses demands that cannot be met.
    pub(crate) fn of(info: &Conninfo, environment: EnvReader<'_>) -> Result<TlsOptions, String> {
        let of_system = info.get("sslrootcert") == Some("system");
        let mode = match info.parse_choice("sslmode", &SslMode::SSLMODE_NAMES)? {
            None | Some(SslMode::VerifyFull) if of_system => SslMode::VerifyFull,
            Some(_) if of_system => return Err("sslrootcert=system needs sslmode=verify-full".to_owned()),
            None if info.get("requiressl") == Some("1") => SslMode::Require,
            mode => mode.unwrap_or_default(),
        };
        let root = match info.get("sslrootcert") {
            Some("system") => {
                environment("SSL_CERT_FILE").map(PathBuf::from).or_else(|| system_ca_bundle().map(PathBuf::from))
            }
            Some(file) => Some(file.into()),
            None => file_or_home_default(None, ".postgresql/root.crt", environment).filter(|file| file.exists()),
        };
        let direct = info.parse_choice("sslnegotiation", &[("postgres", false), ("direct", true)])? == Some(true);
        if direct && mode < SslMode::Require {
            return Err("sslnegotiation=direct needs sslmode=require or more".to_owned());
        }
        let minors = [("TLSv1", 0), ("TLSv1.1", 1), ("TLSv1.2", 2), ("TLSv1.3", 3)];
        let least = info.parse_choice("ssl_min_protocol_version", &minors)?.unwrap_or(0);
        let most = info.parse_choice("ssl_max_protocol_version", &minors[2..])?.unwrap_or(3);
        let unmet = [
            (info.get("gssencmode") == Some("require"), "gssencmode=require: GSSAPI is not supported"),
            (
                mode >= SslMode::Require && info.get("sslcrl").or(info.get("sslcrldir")).is_some(),
                "sslcrl and sslcrldir: lists of revoked certificates are not supported",
            ),
        ];
        match unmet.into_iter().find(|(demanded, _)| *demanded) {
            Some((_, why)) => Err(why.to_owned()),
            None => Ok(TlsOptions { mode, direct, root, excluded: [least > 2, most < 3] }),
        }
    }

    /// Whether plain text is ruled out.
    pub(crate) fn is_required(&self) -> bool {
        self.mode >= SslMode::Require
    }

    /// The options for plain text.
    pub(crate) fn disabled() -> TlsOptions {
        TlsOptions { mode: SslMode::Disable, ..TlsOptions::default() }
    }

    /// Performs the TLS handshake with `host`, if the mode asks for TLS and the server offers it.
    pub(crate) async fn secure(
        &self,
        mut socket: Box<dyn ByteStream>,
        host: &str,
        certificate: &CertificateOptions,
    ) -> Result<SecuredSocket, Error> {
        let broken = |error: io::Error| {
            // rustls reports a certificate or an alert as invalid data.
            let kind = if error.kind() == io::ErrorKind::InvalidData { ErrorKind::Refused } else { ErrorKind::Lost };
            Error::new(kind, format!("no TLS connection to {host}: {error}"))
        };
        if self.mode == SslMode::Disable {
            return Ok(SecuredSocket::plain(socket));
        }
        if !self.direct {
            let mut request = bytes::BytesMut::new();
            frontend::ssl_request(&mut request);
            socket.write_all(&request).await.map_err(broken)?;
            match socket.read_u8().await.map_err(broken)? {
                b'S' => {}
                // The error's text is not authenticated, so it is not shown.
                b'E' => {
                    let message = format!("{host} answers the question for TLS with an error");
                    return Err(Error::new(ErrorKind::Lost, message));
                }
                _ if self.mode == SslMode::Prefer => return Ok(SecuredSocket::plain(socket)),
                _ => return Err(Error::refused(format!("{host} does not offer TLS, which sslmode asks for"))),
            }
        }
        let mut config = self.config().map_err(Error::refused)?;
        let offer = Arc::new(CertificateOffer::new(certificate.clone()));
        config.client_auth_cert_resolver = offer.clone();
        let name = ServerName::try_from(host.to_owned());
        let name = name.map_err(|_| Error::refused(format!("\"{host}\" is no host name")))?;
        let stream = TlsConnector::from(Arc::new(config)).connect(name, socket).await;
        let certificate = offer.outcome()?;
        let stream = stream.map_err(|error| certificate.explain(broken(error)))?;
        let shown = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let binding = shown.and_then(channel_binding_hash);
        Ok(SecuredSocket { stream: Box::new(stream), binding, certificate, uses_tls: true })
    }

    fn config(&self) -> Result<ClientConfig, String> {
        let trust = match &self.root {
            Some(path) if self.mode == SslMode::VerifyFull => read(path)?,
            Some(path) if self.mode >= SslMode::Require => read(path)?.without_name_check(),
            None if self.mode >= SslMode::VerifyCa => {
                let source = "`quorate cluster ca` prints that of a cluster";
                return Err(format!("sslmode=verify-ca and verify-full need sslrootcert=FILE; {source}"));
            }
            _ => ServerCertPolicy::accept_any(),
        };
        let versions = [&rustls::version::TLS12, &rustls::version::TLS13].into_iter().zip(self.excluded);
        let versions: Vec<_> = versions.filter_map(|(version, excluded)| (!excluded).then_some(version)).collect();
        let mut config = trust.into_config(&versions).map_err(|error| error.to_string())?;
        config.alpn_protocols = vec![ALPN_PROTOCOL.to_vec()];
        Ok(config)
    }
}

impl SslMode {
    const SSLMODE_NAMES: [(&str, SslMode); 6] = [
        ("disable", SslMode::Disable),
        ("allow", SslMode::Prefer),
        ("prefer", SslMode::Prefer),
        ("require", SslMode::Require),
        ("verify-ca", SslMode::VerifyCa),
        ("verify-full", SslMode::VerifyFull),
    ];
}

pub(crate) fn read_limited_file(path: &Path) -> Result<Vec<u8>, String> {
    let mut text = Vec::new();
    let read =
        std::fs::File::open(path).and_then(|file| file.take(MAX_CERTIFICATE_FILE_BYTES + 1).read_to_end(&mut text));
    if read.map_err(|error| error.to_string())? as u64 > MAX_CERTIFICATE_FILE_BYTES {
        return Err(format!("it is larger than {} MiB", MAX_CERTIFICATE_FILE_BYTES >> 20));
    }
    Ok(text)
}

fn read(path: &Path) -> Result<ServerCertPolicy, String> {
    let failed = |why: String| format!("sslrootcert={}: {why}", path.display());
    let text = read_limited_file(path).map_err(failed)?;
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    let all = all.map_err(|error| failed(error.to_string()))?;
    ServerCertPolicy::from_certificates(all).ok_or_else(|| failed("there is no certificate in it".to_owned()))
}

/// The channel binding `tls-server-end-point`: the certificate's hash by the function that its own signature uses, with SHA-256 in
/// place of weaker ones; none if it uses none.
pub fn channel_binding_hash(certificate: &CertificateDer<'_>) -> Option<Vec<u8>> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_strings_say_how_much_is_checked() {
        let of = |text: &str| TlsOptions::of(&Conninfo::read(text, &|_| None)?, &|_| None);
        let tls = of("sslmode=verify-full sslrootcert=/tmp/ca.crt ssl_min_protocol_version=TLSv1.3");
        let root = Some("/tmp/ca.crt".into());
        assert_eq!(tls, Ok(TlsOptions { mode: SslMode::VerifyFull, direct: false, root, excluded: [true, false] }));
        assert_eq!(of("sslrootcert=system").unwrap().mode, SslMode::VerifyFull);
        for (options, why) in [
            ("sslmode=full", "one of: disable, allow"),
            ("sslnegotiation=direct", "needs sslmode=require"),
            ("gssencmode=require", "GSSAPI"),
            ("sslmode=verify-ca sslcrl=list", "revoked"),
            ("sslrootcert=system sslmode=require", "needs sslmode=verify-full"),
        ] {
            let told = of(options).unwrap_err();
            assert!(told.contains(why), "{told}");
        }
        let unchecked = TlsOptions { mode: SslMode::VerifyCa, ..TlsOptions::default() }.config().unwrap_err();
        assert!(unchecked.contains("need sslrootcert"), "{unchecked}");
        assert!(read(Path::new("/dev/zero")).unwrap_err().contains("larger than"));
    }
}
