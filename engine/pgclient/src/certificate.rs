//! The certificate that the client shows to a server that asks for one.
//!
//! ```text
//!                  a program's connection string                     a string that stands alone, as a subscription's
//!   sslcert        a file; by default ~/.postgresql/postgresql.crt   the PEM text itself
//!   sslkey         a file; by default ~/.postgresql/postgresql.key   the PEM text itself
//!   sslcertmode    disable shows none; require fails unless the server asks for it
//! ```
//! As in libpq, a missing `sslcert` file means no certificate, and others must have no access to the key's file.
//! A certificate that cannot be used fails only the connections to servers that ask for it.
//!
//! Invariant: a string that stands alone names no file of a key, so SQL cannot make a node show its own identity.

use crate::conninfo::{Conninfo, EnvReader, file_or_home_default};
use crate::error::Error;
use crate::tls::read_limited_file;
use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use x509_parser::x509::X509Version;

/// The options of a connection string for the client's certificate.
#[derive(Clone, Default)]
pub(crate) struct CertificateOptions {
    source: CertificateSource,
    /// `sslcertmode=require`
    is_required: bool,
}

#[derive(Clone, Default)]
enum CertificateSource {
    #[default]
    Absent,
    Files {
        certificate: PathBuf,
        key: PathBuf,
    },
    Text {
        certificate: String,
        key: String,
    },
    /// A string that stands alone names files. Earlier releases accept that without effect.
    IgnoredFiles,
}

/// The client's answer, during one handshake, to a request for its certificate.
pub(crate) struct CertificateOffer {
    options: CertificateOptions,
    /// Set when the server asks.
    loaded: OnceLock<Result<Option<Arc<CertifiedKey>>, String>>,
}

/// The outcome of a handshake for the client's certificate.
#[derive(Default)]
pub(crate) struct CertificateOutcome {
    pub(crate) is_shown: bool,
    /// The likely cause, should the server refuse the login.
    pub(crate) hint: Option<String>,
}

impl CertificateOptions {
    /// The options of a program's connection string, which names files.
    pub(crate) fn from_files(info: &Conninfo, environment: EnvReader<'_>) -> Result<CertificateOptions, String> {
        if [info.get("sslcert"), info.get("sslkey")].into_iter().flatten().any(is_pem_text) {
            return Err("sslcert and sslkey must name files".to_owned());
        }
        let file = |keyword, name| file_or_home_default(info.get(keyword).map(str::to_owned), name, environment);
        let certificate = file("sslcert", ".postgresql/postgresql.crt");
        let key = file("sslkey", ".postgresql/postgresql.key").unwrap_or_default();
        let source = certificate.map(|certificate| CertificateSource::Files { certificate, key });
        CertificateOptions::with_mode(info, source.unwrap_or_default())
    }

    /// The options of a string that stands alone, which holds the PEM texts.
    pub(crate) fn from_text(info: &Conninfo) -> Result<CertificateOptions, String> {
        let text = |keyword| info.get(keyword).filter(|value| is_pem_text(value)).map(str::to_owned);
        let source = match (text("sslcert"), text("sslkey")) {
            (Some(certificate), Some(key)) => CertificateSource::Text { certificate, key },
            (None, None) if info.get("sslcert").is_some() => CertificateSource::IgnoredFiles,
            (None, None) => CertificateSource::Absent,
            _ => return Err("sslcert and sslkey must both hold PEM text".to_owned()),
        };
        CertificateOptions::with_mode(info, source)
    }

    fn with_mode(info: &Conninfo, source: CertificateSource) -> Result<CertificateOptions, String> {
        let modes = [("disable", None), ("allow", Some(false)), ("require", Some(true))];
        Ok(match info.parse_choice("sslcertmode", &modes)?.unwrap_or(Some(false)) {
            Some(is_required) => CertificateOptions { source, is_required },
            None => CertificateOptions::default(),
        })
    }

    /// Fails if the string demands that a certificate is shown, and none was.
    pub(crate) fn check(&self, outcome: &CertificateOutcome) -> Result<(), Error> {
        if self.is_required && !outcome.is_shown {
            let error = Error::refused("sslcertmode=require, but no certificate was asked for and shown");
            return Err(Error { hint: outcome.hint.clone(), ..error });
        }
        Ok(())
    }

    /// The chain and the key as PEM texts; `None` if there is no certificate.
    pub(crate) fn to_pem(&self) -> Result<Option<[String; 2]>, String> {
        let Some(stored) = self.read()? else { return Ok(None) };
        let texts = stored.map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        if !texts.iter().all(|text| is_pem_text(text)) {
            return Err(
                "sslcert and sslkey must be in PEM format; convert a key with: openssl pkey -inform DER".to_owned()
            );
        }
        Ok(Some(texts))
    }

    /// The chain and the key as they are stored; `None` if there is no certificate.
    fn read(&self) -> Result<Option<[Vec<u8>; 2]>, String> {
        match &self.source {
            CertificateSource::Text { certificate, key } => Ok(Some([certificate.clone().into(), key.clone().into()])),
            CertificateSource::Files { certificate, key } if certificate.exists() => {
                let chain = read_limited_file(certificate).map_err(|why| format!("{}: {why}", self.name("sslcert")))?;
                let key = read_key_file(key).map_err(|why| format!("{}: {why}", self.name("sslkey")))?;
                Ok(Some([chain, key]))
            }
            _ => Ok(None),
        }
    }

    fn load(&self) -> Result<Option<Arc<CertifiedKey>>, String> {
        let Some([chain, key]) = self.read()? else { return Ok(None) };
        let of_certificate = |why: &str| format!("{}: {why}", self.name("sslcert"));
        let of_key = |why: &str| format!("{}: {why}", self.name("sslkey"));
        let chain: Vec<_> = CertificateDer::pem_slice_iter(&chain).collect::<Result<_, _>>().unwrap_or_default();
        let own = chain.first().and_then(|own| x509_parser::parse_x509_certificate(own).ok());
        let (_, own) = own.ok_or_else(|| of_certificate("there is no certificate in PEM format in it"))?;
        let key = any_supported_type(&parse_key(key).map_err(of_key)?)
            .map_err(|_| of_key("the key must be RSA of 2048 to 4096 bits, ECDSA with P-256 or P-384, or Ed25519"))?;
        // The check of rustls would refuse a certificate of X.509 version 1, which PostgreSQL accepts.
        if key.public_key().is_some_and(|public| public.as_ref() != own.public_key().raw) {
            return Err(of_key("the key does not belong to the certificate"));
        }
        Ok(Some(Arc::new(CertifiedKey::new(chain, key))))
    }

    /// The keyword, with its file if it has one.
    fn name(&self, keyword: &str) -> String {
        let CertificateSource::Files { certificate, key } = &self.source else { return keyword.to_owned() };
        let file = if keyword == "sslkey" { key } else { certificate };
        format!("{keyword}={}", file.display())
    }
}

/// Whether a value is a certificate or a key, and not the name of its file.
fn is_pem_text(value: &str) -> bool {
    value.contains("-----BEGIN")
}

fn read_key_file(path: &Path) -> Result<Vec<u8>, String> {
    if path.as_os_str().is_empty() {
        return Err("a certificate needs the file of its key".to_owned());
    }
    let metadata = std::fs::metadata(path).map_err(|error| error.to_string())?;
    // A group may read a key that belongs to root.
    let forbidden = if metadata.uid() == 0 { 0o037 } else { 0o077 };
    if metadata.mode() & forbidden != 0 {
        return Err("others have access to the key; restrict it with chmod 600".to_owned());
    }
    read_limited_file(path)
}

/// Reads a key in PEM format, or in DER as JDBC wants it.
fn parse_key(stored: Vec<u8>) -> Result<PrivateKeyDer<'static>, &'static str> {
    let text = String::from_utf8_lossy(&stored);
    if text.contains("BEGIN ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err("the key is encrypted, which is not supported; decrypt it with: openssl pkey -in KEY -out PLAIN");
    }
    let key = PrivateKeyDer::from_pem_slice(&stored).or_else(|_| PrivateKeyDer::try_from(stored));
    key.map_err(|_| "there is no private key in it")
}

impl CertificateOffer {
    pub(crate) fn new(options: CertificateOptions) -> CertificateOffer {
        CertificateOffer { options, loaded: OnceLock::new() }
    }

    /// The outcome, once the handshake has ended.
    ///
    /// # Errors
    /// The server has asked for the certificate, and it cannot be used.
    pub(crate) fn outcome(&self) -> Result<CertificateOutcome, Error> {
        let Some(loaded) = self.loaded.get() else { return Ok(CertificateOutcome::default()) };
        let shown = loaded.as_ref().map_err(Error::refused)?;
        let hint = match (shown, &self.options.source) {
            (Some(shown), _) => is_version_1(shown).then(|| {
                "The certificate is of X.509 version 1, which Quorate refuses. Sign it with an extension, as in: \
                 openssl x509 -req -extfile <(echo extendedKeyUsage=clientAuth)"
                    .to_owned()
            }),
            (None, CertificateSource::Files { certificate, .. }) => {
                Some(format!("No certificate was shown, since {} does not exist.", certificate.display()))
            }
            (None, CertificateSource::IgnoredFiles) => {
                Some("No certificate was shown: here sslcert and sslkey take PEM text, not names of files.".to_owned())
            }
            (None, _) => None,
        };
        Ok(CertificateOutcome { is_shown: shown.is_some(), hint })
    }
}

fn is_version_1(shown: &CertifiedKey) -> bool {
    let parsed = shown.cert.first().and_then(|own| x509_parser::parse_x509_certificate(own).ok());
    parsed.is_some_and(|(_, own)| own.version() == X509Version::V1)
}

impl CertificateOutcome {
    /// Adds the hint to the error of a login that the server has refused, or broken off with an alert of TLS.
    pub(crate) fn explain(&self, error: Error) -> Error {
        // With TLS 1.3 the alert arrives after the handshake, as the error of the first read.
        if self.is_shown
            && let Some((_, alert)) = error.message.split_once("received fatal alert: ")
        {
            let refused = Error::refused(format!("the server refuses the client's certificate: {alert}"));
            return Error { hint: self.hint.clone(), ..refused };
        }
        let is_refusal = error.sqlstate == "28000" && error.message.contains("certificate");
        if is_refusal { Error { hint: self.hint.clone().or(error.hint), ..error } } else { error }
    }
}

impl ResolvesClientCert for CertificateOffer {
    fn resolve(&self, _authorities: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.loaded.get_or_init(|| self.options.load()).clone().ok()?
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// Shows nothing, since the options may hold a key.
impl std::fmt::Debug for CertificateOffer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CertificateOffer").finish_non_exhaustive()
    }
}
