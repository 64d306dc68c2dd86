//! The options and limits of a listener.

use quorate_net::identity::check_server_name;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

/// The limits of a listener, and its names and certificate.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServerOptions {
    /// Sessions at the same time; more are refused with SQLSTATE 53300.
    pub max_connections: usize,
    /// The number of those sessions that are reserved for superusers; always less than half of all.
    pub reserved_connections: usize,
    /// Bytes of one message of a client, and so of one statement text; longer ones end the connection.
    pub max_message_bytes: usize,
    /// How long a client may take for startup and authentication.
    pub startup_timeout: Duration,
    /// Whether clients on this machine need a password even if no others can connect.
    pub require_passwords: bool,
    /// Whether a loopback listener asks for no password even if the cluster requires one: the way to recover from a
    /// lost password.
    pub trust_loopback: bool,
    /// The host names and addresses by which clients connect, including those of a load balancer. The certificate that
    /// the cluster makes for the listener lists them, and the addresses of this machine too.
    pub names: Vec<String>,
    /// The operator's own certificate, instead of one made by the cluster.
    pub certificate: Option<CertificateFiles>,
    /// The authorities whose certificates identify clients. Without them, no client is asked for a certificate.
    pub client_authority: Option<ClientAuthorityFiles>,
    /// A second port, for load balancers that name the addresses of their clients.
    pub proxy: Option<ProxyOptions>,
}

/// The files by which the certificates of clients are verified. They may be replaced while the listener runs.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClientAuthorityFiles {
    /// The certificates of the authorities, in PEM format.
    pub certificates: PathBuf,
    /// The revocation lists of those authorities, in PEM format.
    pub revocation_lists: Option<PathBuf>,
}

/// A port on which each connection begins with a header of the PROXY protocol, version 2. Clients that come through it
/// count as those of other machines, whatever address the header names.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProxyOptions {
    /// The address of the port.
    pub address: SocketAddr,
    /// The addresses or networks of the balancers, such as `10.0.0.0/28`. Connections from elsewhere are refused.
    pub balancers: Vec<String>,
}

/// The files of a certificate. They may be replaced while the listener runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The certificate in PEM format, followed by any intermediate certificates.
    pub certificate: PathBuf,
    /// The certificate's private key in PEM format.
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
            client_authority: None,
            proxy: None,
        }
    }
}

impl ServerOptions {
    /// Sets the maximum number of sessions.
    #[must_use]
    pub fn with_max_connections(self, max_connections: usize) -> ServerOptions {
        ServerOptions { max_connections, ..self }
    }

    /// Sets the maximum bytes of a client's message.
    #[must_use]
    pub fn with_max_message_bytes(self, max_message_bytes: usize) -> ServerOptions {
        ServerOptions { max_message_bytes, ..self }
    }

    /// Sets the time that clients have for startup and authentication.
    #[must_use]
    pub fn with_startup_timeout(self, startup_timeout: Duration) -> ServerOptions {
        ServerOptions { startup_timeout, ..self }
    }

    /// Requires a password from clients on this machine too.
    #[must_use]
    pub fn with_passwords(self) -> ServerOptions {
        ServerOptions { require_passwords: true, ..self }
    }

    /// Sets the names and addresses by which clients connect.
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

    /// Uses the operator's own certificate.
    #[must_use]
    pub fn with_certificate(self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> ServerOptions {
        let files = CertificateFiles { certificate: certificate.into(), key: key.into() };
        ServerOptions { certificate: Some(files), ..self }
    }

    /// Asks clients for certificates, and verifies them with these files.
    #[must_use]
    pub fn with_client_authority(
        self,
        certificates: impl Into<PathBuf>,
        revocation_lists: Option<PathBuf>,
    ) -> ServerOptions {
        let files = ClientAuthorityFiles { certificates: certificates.into(), revocation_lists };
        ServerOptions { client_authority: Some(files), ..self }
    }

    /// Also listens on `address` for these load balancers, which must speak the PROXY protocol.
    #[must_use]
    pub fn with_proxy(
        self,
        address: SocketAddr,
        balancers: impl IntoIterator<Item = impl Into<String>>,
    ) -> ServerOptions {
        let balancers = balancers.into_iter().map(Into::into).collect();
        ServerOptions { proxy: Some(ProxyOptions { address, balancers }), ..self }
    }

    /// Sessions that are kept for superusers.
    pub(super) fn superuser_reserved_sessions(&self) -> usize {
        self.reserved_connections.min(self.max_connections.saturating_sub(1) / 2)
    }
}
