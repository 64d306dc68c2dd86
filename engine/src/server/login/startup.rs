//! The beginning of a connection, before there is a session.
//!
//! ```text
//!  client  SSLRequest          server  'S' and a TLS handshake, then on; 'N' if there is no certificate
//!          GSSENCRequest               'N': go on in plain text (each may come once)
//!          TLS at once                 the same handshake, if the client names the protocol `postgresql` (ALPN)
//!          CancelRequest               nothing; the connection ends
//!          StartupMessage 3.x          NegotiateProtocolVersion if x > 0 or `_pq_.` options are asked for
//! ```

use super::certificate::{ALPN_PROTOCOL, LoadedCertificate, ServerCertificates};
use super::client_certificate::{ClientAuthorities, common_name, refused_certificate_error};
use super::proxy::read_proxy_header;
use crate::error::{Error, Result, SqlState};
use crate::server::disconnect::{ConnectionResult, Disconnect};
use crate::server::frontend::{parse_startup_pairs, protocol_violation_error};
use crate::server::input::{MAX_SMALL_MESSAGE_BYTES, check_length};
use crate::server::socket::Socket;
use bytes::{Buf, Bytes};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_util::either::Either;

const CANCEL_REQUEST: i32 = 80_877_102;
const SSL_REQUEST: i32 = 80_877_103;
const GSSENC_REQUEST: i32 = 80_877_104;
const PROTOCOL_MAJOR: u16 = 3;
/// The first byte of TLS: a record of the handshake.
const TLS_HANDSHAKE: u8 = 0x16;
/// A client must not choose its identity by this setting in place of authentication.
const SESSION_AUTHORIZATION: &str = "session_authorization";

/// The purpose of a new connection.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ConnectionPurpose {
    /// Starting a session.
    Session(StartupParameters),
    /// Cancelling the statement of another connection.
    Cancel { process_id: i32, secret: i32 },
}

/// The contents of a StartupMessage.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct StartupParameters {
    pub(super) user: String,
    pub(super) database: String,
    pub(super) settings: Vec<(String, String)>,
    /// Options of newer protocols, which are reported to the client as unsupported.
    pub(super) unsupported: Vec<String>,
    pub(super) newer_minor: bool,
    /// `replication=database`
    pub(super) replicates: bool,
}

/// A client that has no session yet.
pub(super) struct NewClient {
    /// None once a TLS handshake has failed.
    pub(super) socket: Option<Socket>,
    pub(super) origin: ClientOrigin,
}

/// All that a connection shows about its client before the login.
pub(super) struct ClientOrigin {
    /// The client's end of the connection; behind a load balancer, the one that its header names.
    pub(super) from: SocketAddr,
    /// The server's end of the connection.
    pub(super) at: SocketAddr,
    /// Whether the client has come through the port for load balancers.
    pub(super) is_proxied: bool,
    /// The server's certificate, if the connection uses TLS.
    pub(super) shown: Option<Arc<LoadedCertificate>>,
    /// The common name in the client's certificate, if it has shown one. The handshake has verified it.
    pub(super) certificate_name: Option<String>,
}

impl ClientOrigin {
    /// Whether the client is on this machine. A balancer's header that names loopback means the balancer's machine.
    pub(super) fn is_local(&self) -> bool {
        !self.is_proxied && self.from.ip().is_loopback()
    }
}

impl NewClient {
    pub(super) fn new(socket: TcpStream, is_proxied: bool) -> io::Result<NewClient> {
        let canonical = |address: SocketAddr| SocketAddr::new(address.ip().to_canonical(), address.port());
        let from = canonical(socket.peer_addr()?);
        let at = canonical(socket.local_addr()?);
        let origin = ClientOrigin { from, at, is_proxied, shown: None, certificate_name: None };
        Ok(NewClient { socket: Some(Either::Left(socket)), origin })
    }

    /// A client in this process.
    pub(super) fn local(stream: Box<dyn quorate_pgclient::ByteStream>) -> NewClient {
        let here = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let origin = ClientOrigin { from: here, at: here, is_proxied: false, shown: None, certificate_name: None };
        NewClient { socket: Some(Either::Right(stream)), origin }
    }

    /// Replaces the address of a load balancer by that of its client.
    pub(super) async fn read_proxy_header(&mut self) -> ConnectionResult<()> {
        let Some(socket) = &mut self.socket else { return Err(Disconnect::Gone) };
        if let Some(from) = read_proxy_header(socket).await? {
            self.origin.from = from;
        }
        Ok(())
    }

    /// Reads up to the client's startup or cancel request, and nothing beyond it. The bytes after an SSLRequest are
    /// treated as TLS, so that plain text cannot be injected before the handshake (CVE-2021-23214).
    pub(super) async fn negotiate(
        &mut self,
        certificates: Option<&ServerCertificates>,
        authorities: Option<&ClientAuthorities>,
    ) -> ConnectionResult<ConnectionPurpose> {
        if let Some(certificates) = certificates
            && self.begins_tls().await?
        {
            let shown = certificates.certificate_for(self.origin.at.ip()).await.map_err(Disconnect::Fatal)?;
            self.accept_tls(shown, authorities, true).await?;
        }
        let mut ssl_asked = self.origin.shown.is_some();
        let mut gss_asked = ssl_asked;
        loop {
            let mut packet = self.read_packet().await?;
            match (packet.get_i32(), certificates) {
                (SSL_REQUEST, Some(certificates)) if !ssl_asked => {
                    (ssl_asked, gss_asked) = (true, true);
                    match certificates.certificate_for(self.origin.at.ip()).await {
                        Ok(shown) => {
                            self.send_reply_byte(b'S').await?;
                            self.accept_tls(shown, authorities, false).await?;
                            continue;
                        }
                        // The first certificate needs a majority. Clients do not show an error that is sent instead of
                        // TLS, so one that may continue in plain text learns at its login which nodes are missing.
                        Err(error) if self.origin.is_local() && error.is(SqlState::RANGE_UNAVAILABLE) => {}
                        Err(error) => return Err(Disconnect::Fatal(error)),
                    }
                }
                (SSL_REQUEST, None) if !ssl_asked => ssl_asked = true,
                (GSSENC_REQUEST, _) if !gss_asked => gss_asked = true,
                (CANCEL_REQUEST, _) => return cancel(packet),
                (version, _) => {
                    return parse_startup_parameters(version, &packet)
                        .map(ConnectionPurpose::Session)
                        .map_err(Disconnect::Fatal);
                }
            }
            self.send_reply_byte(b'N').await?;
        }
    }

    /// Whether the client's first byte is that of a TLS handshake; a length never begins so.
    async fn begins_tls(&self) -> ConnectionResult<bool> {
        let Some(Either::Left(plain)) = &self.socket else { return Ok(false) };
        let mut first = [0];
        let count = plain.peek(&mut first).await?;
        Ok(count == 1 && first == [TLS_HANDSHAKE])
    }

    /// Runs the TLS handshake. A client that began it without an SSLRequest must name the protocol by ALPN, since its
    /// bytes could otherwise be meant for a server of another protocol.
    async fn accept_tls(
        &mut self,
        shown: Arc<LoadedCertificate>,
        authorities: Option<&ClientAuthorities>,
        direct: bool,
    ) -> ConnectionResult<()> {
        let Some(Either::Left(plain)) = self.socket.take() else { return Err(Disconnect::Gone) };
        let handshake = match authorities {
            Some(authorities) => authorities.acceptor(&shown).await.map_err(Disconnect::Fatal)?.accept(plain),
            None => shown.acceptor.accept(plain),
        };
        let secured = handshake.await.map_err(|failure| match refused_certificate_error(&failure) {
            Some(error) => Disconnect::Fatal(error),
            None => failure.into(),
        })?;
        let (_, tls) = secured.get_ref();
        if direct && tls.alpn_protocol() != Some(ALPN_PROTOCOL) {
            tracing::debug!(from = %self.origin.from, "a client began TLS at once without naming the protocol (ALPN)");
            return Err(Disconnect::Gone);
        }
        self.origin.certificate_name = tls.peer_certificates().and_then(<[_]>::first).map(common_name);
        self.origin.shown = Some(shown);
        self.socket = Some(Either::Right(Box::new(secured)));
        Ok(())
    }

    /// The body of the next packet, of at least four bytes.
    async fn read_packet(&mut self) -> ConnectionResult<Bytes> {
        let Some(socket) = &mut self.socket else { return Err(Disconnect::Gone) };
        let length = check_length(socket.read_i32().await?, 8, MAX_SMALL_MESSAGE_BYTES)?;
        let mut packet = vec![0; length - 4];
        socket.read_exact(&mut packet).await?;
        Ok(packet.into())
    }

    async fn send_reply_byte(&mut self, answer: u8) -> ConnectionResult<()> {
        let Some(socket) = &mut self.socket else { return Err(Disconnect::Gone) };
        socket.write_all(&[answer]).await?;
        Ok(socket.flush().await?)
    }
}

fn cancel(mut packet: Bytes) -> ConnectionResult<ConnectionPurpose> {
    if packet.len() != 8 {
        return Err(Disconnect::Fatal(protocol_violation_error("invalid length of cancel request")));
    }
    Ok(ConnectionPurpose::Cancel { process_id: packet.get_i32(), secret: packet.get_i32() })
}

fn parse_startup_parameters(version: i32, body: &[u8]) -> Result<StartupParameters> {
    let (major, minor) = ((version >> 16) as u16, version as u16);
    if major != PROTOCOL_MAJOR {
        let message = format!("unsupported frontend protocol {major}.{minor}: server supports 3.0 to 3.0");
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let mut wish = StartupParameters { newer_minor: minor > 0, ..StartupParameters::default() };
    for (name, value) in parse_startup_pairs(body)? {
        wish.take(name, value)?;
    }
    if wish.user.is_empty() {
        let message = "no PostgreSQL user name specified in startup packet";
        return Err(Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message));
    }
    if wish.database.is_empty() {
        wish.database.clone_from(&wish.user);
    }
    Ok(wish)
}

impl StartupParameters {
    fn take(&mut self, name: &str, value: &str) -> Result<()> {
        match name {
            "user" => value.clone_into(&mut self.user),
            "database" => value.clone_into(&mut self.database),
            "options" => {
                parse_startup_options(value)?.into_iter().try_for_each(|(name, value)| self.set(name, value))?
            }
            "replication" if value == "database" => self.replicates = true,
            "replication" => match quorate_exec::settings::parse_boolean(value) {
                Some(false) => self.replicates = false,
                Some(true) => return Err(crate::server::replication::physical_replication_error()),
                None => {
                    let message = format!("invalid value for parameter \"replication\": \"{value}\"");
                    return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
                }
            },
            option if option.starts_with("_pq_.") => self.unsupported.push(option.to_owned()),
            setting => self.set(setting.to_owned(), value.to_owned())?,
        }
        Ok(())
    }

    /// Other settings that cannot be set are refused with the rest, when the session starts.
    fn set(&mut self, name: String, value: String) -> Result<()> {
        if name.eq_ignore_ascii_case(SESSION_AUTHORIZATION) {
            let message = format!("parameter \"{SESSION_AUTHORIZATION}\" cannot be changed");
            return Err(Error::new(SqlState::CANT_CHANGE_RUNTIME_PARAM, message));
        }
        self.settings.push((name, value));
        Ok(())
    }
}

/// `-c name=value`, `-cname=value` and `--name=value`, separated by blanks; a backslash protects the next character.
fn parse_startup_options(text: &str) -> Result<Vec<(String, String)>> {
    let words = split_option_words(text);
    let mut words = words.iter().map(String::as_str);
    let mut settings = Vec::new();
    while let Some(word) = words.next() {
        let assignment = match word.strip_prefix("--").or_else(|| word.strip_prefix("-c")) {
            Some("") => words.next(),
            other => other,
        };
        let pair = assignment.and_then(|assignment| assignment.split_once('='));
        let (name, value) = pair.ok_or_else(|| {
            let message = format!("invalid command-line argument for server process: {word}");
            Error::new(SqlState::SYNTAX_ERROR, message)
        })?;
        settings.push((name.replace('-', "_"), value.to_owned()));
    }
    Ok(settings)
}

fn split_option_words(text: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        let last = words.len() - 1;
        match character {
            '\\' => words[last].extend(characters.next()),
            blank if blank.is_ascii_whitespace() => words.push(String::new()),
            other => words[last].push(other),
        }
    }
    words.retain(|word| !word.is_empty());
    words
}
