//! The options and limits of a listener.

use quorate_net::identity::check_server_name;
use std::path::PathBuf;
use std::time::Duration;

/// Bounds of a listener, and how it shows itself to clients.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServerOptions {
    /// Sessions at the same time; more are refused with SQLSTATE 53300.
    pub max_connections: usize,
    /// How many of them only superusers may take: so many, but never half of all.
    pub reserved_connections: usize,
    /// Bytes of one message of a client, and so of one statement text; longer ones end the connection.
    pub max_message_bytes: usize,
    /// How long a client may take for startup and authentication.
    pub startup_timeout: Duration,
    /// Whether clients on this machine need a password even if no others can come.
    pub require_passwords: bool,
    /// Whether a loopback listener asks for no password even if the cluster requires one: the way back from a lost password.
    pub trust_loopback: bool,
    /// Host names and addresses by which clients come, those of a load balancer included: the certificate that the cluster
    /// makes for the listener bears them, and the addresses of this machine besides.
    pub names: Vec<String>,
    /// A certificate of the operator's own in place of that.
    pub certificate: Option<CertificateFiles>,
}

/// Where a certificate lies. The files may be replaced while the listener runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The certificate in PEM format, with those between it and its authority behind it.
    pub certificate: PathBuf,
    /// Its private key in PEM format.
    pub key: PathBuf,
}

impl Default for ServerOptions {
    fn default() -> ServerOptions {
        ServerOptions {
            max_connections: 1000,
            reserved_connections: 3,
            max_message_bytes: 128 << 20,
            startup_timeout: Duration::from_secs(60),
            require_passwords: false,
            trust_loopback: false,
            names: Vec::new(),
            certificate: None,
        }
    }
}

impl ServerOptions {
    /// The same options with another bound of sessions.
    #[must_use]
    pub fn with_max_connections(self, max_connections: usize) -> ServerOptions {
        ServerOptions { max_connections, ..self }
    }

    /// The same options with another bound of messages.
    #[must_use]
    pub fn with_max_message_bytes(self, max_message_bytes: usize) -> ServerOptions {
        ServerOptions { max_message_bytes, ..self }
    }

    /// Sets the time that clients have for startup and authentication.
    #[must_use]
    pub fn with_startup_timeout(self, startup_timeout: Duration) -> ServerOptions {
        ServerOptions { startup_timeout, ..self }
    }

    /// The same options, and clients on this machine need a password.
    #[must_use]
    pub fn with_passwords(self) -> ServerOptions {
        ServerOptions { require_passwords: true, ..self }
    }

    /// The same options, and clients come by these names and addresses.
    #[must_use]
    pub fn with_names(self, names: impl IntoIterator<Item = impl Into<String>>) -> ServerOptions {
        ServerOptions { names: names.into_iter().map(Into::into).collect(), ..self }
    }

    /// Adds a name to the certificate if it is valid there, and skips it otherwise: for derived names such as the host name.
    #[must_use]
    pub fn with_likely_name(mut self, name: &str) -> ServerOptions {
        if check_server_name(name).is_ok() && !self.names.iter().any(|known| known == name) {
            self.names.push(name.to_owned());
        }
        self
    }

    /// The same options with a certificate of the operator's own.
    #[must_use]
    pub fn with_certificate(self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> ServerOptions {
        let files = CertificateFiles { certificate: certificate.into(), key: key.into() };
        ServerOptions { certificate: Some(files), ..self }
    }

    /// Sessions that are kept for superusers.
    pub(super) fn reserved(&self) -> usize {
        self.reserved_connections.min(self.max_connections.saturating_sub(1) / 2)
    }
}
