//! Both sides of one call: four frames on one stream, and then the caller closes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::select_ok;
use parking_lot::Mutex;
use quinn::{Connection, ConnectionError, RecvStream, SendStream};
use ring::hmac;
use rustls::version::TLS13;

use super::{CallError, SECRET_PROTOCOL, SecretFile, SharedSecretClient, SharedSecretServer};
use crate::endpoint::{dial_from_new_socket, is_certificate_error};
use crate::frame::{FrameBatch, FrameHeader};
use crate::runtime::{Instant, Runtime};
use crate::stream::FrameReader;
use crate::trust::ServerCertPolicy;

const EXPORTER_LABEL: &[u8] = b"EXPORTER-quorate-secret";
/// The two sides sign different texts, so that a proof cannot be sent back to its maker.
const CALLER_PROOF_LABEL: &[u8] = b"caller";
const CALLEE_PROOF_LABEL: &[u8] = b"callee";
const PROOF_BYTES: usize = 32;
const MAX_REQUEST_BYTES: usize = 64 << 10;
const MAX_REPLY_BYTES: usize = 4 << 20;
/// Maximum addresses that are dialled for one name.
const MAX_ADDRESSES: usize = 4;
/// The time limit of a look-up, of the proofs, and of each step of a caller that a callee waits for.
const STEP_TIMEOUT: Duration = Duration::from_secs(5);
const DIAL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a callee works on a request at most.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The least time between two warnings, since a waiting node calls twice a second.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
const CLOSE_CODE_DONE: u32 = 0;

/// Calls over QUIC, from a socket of its own for each call.
pub struct SharedSecretCaller {
    secrets: SecretFile,
    runtime: Runtime,
}

impl SharedSecretCaller {
    /// A caller that proves the secrets of this file.
    #[must_use]
    pub fn new(secrets: SecretFile, runtime: Runtime) -> Self {
        Self { secrets, runtime }
    }

    /// Connects to the first address of the name that answers.
    async fn connect(&self, name: &str) -> Result<Connection, CallError> {
        let found = self.runtime.timeout(STEP_TIMEOUT, tokio::net::lookup_host(name)).await;
        let addresses = found.and_then(Result::ok).into_iter().flatten().take(MAX_ADDRESSES);
        let dials: Vec<_> = addresses.map(|address| Box::pin(dial(address))).collect();
        if dials.is_empty() {
            return Err(CallError::Unresolved);
        }
        let first = self.runtime.timeout(DIAL_TIMEOUT, select_ok(dials)).await.ok_or(CallError::Silent)?;
        first.map(|(connection, _)| connection)
    }

    async fn call_on_connection(
        &self,
        connection: &Connection,
        keys: &[hmac::Key],
        request: Bytes,
        deadline: Duration,
    ) -> Result<Bytes, CallError> {
        let proved = self.runtime.timeout(STEP_TIMEOUT, prove_as_caller(connection, keys)).await;
        let mut channel = proved.ok_or(CallError::Silent)??;
        channel.send(request).await?;
        self.runtime.timeout(deadline, channel.receive()).await.ok_or(CallError::Silent)?
    }
}

#[async_trait]
impl SharedSecretClient for SharedSecretCaller {
    async fn call(&self, name: &str, request: Bytes, deadline: Duration) -> Result<Bytes, CallError> {
        let keys = self.secrets.read_keys(&self.runtime).await.map_err(local_call_error)?;
        let connection = self.connect(name).await?;
        let answer = self.call_on_connection(&connection, &keys, request, deadline).await;
        let closed = connection.close_reason();
        connection.close(CLOSE_CODE_DONE.into(), b"");
        answer.map_err(|error| match closed {
            // The callee is not authenticated, and its words end up in a log.
            Some(ConnectionError::ApplicationClosed(close)) if !close.reason.is_empty() => {
                CallError::Refused(close.reason.escape_ascii().to_string())
            }
            _ => error,
        })
    }
}

fn local_call_error(error: impl std::error::Error) -> CallError {
    CallError::Local(error.to_string())
}

async fn dial(address: SocketAddr) -> Result<Connection, CallError> {
    let mut tls = ServerCertPolicy::accept_any().into_config(&[&TLS13]).map_err(local_call_error)?;
    tls.alpn_protocols = vec![SECRET_PROTOCOL.to_vec()];
    let (_endpoint, connecting) = dial_from_new_socket(address, tls).map_err(local_call_error)?;
    connecting.await.map_err(|error| {
        if is_certificate_error(&error) {
            CallError::Refused("its release knows no shared secret".to_owned())
        } else {
            CallError::Silent
        }
    })
}

async fn prove_as_caller(connection: &Connection, keys: &[hmac::Key]) -> Result<CallStream, CallError> {
    let mut channel = CallStream::new(connection.open_bi().await, MAX_REPLY_BYTES)?;
    let (own, theirs) = (challenge(connection, CALLER_PROOF_LABEL)?, challenge(connection, CALLEE_PROOF_LABEL)?);
    channel.send(keys.iter().flat_map(|key| hmac::sign(key, &own).as_ref().to_vec()).collect()).await?;
    let proof = channel.receive().await?;
    find_proven_key(keys, &theirs, &proof).map(|_| channel).ok_or(CallError::OtherSecret)
}

/// The text that one side of this TLS session signs.
fn challenge(connection: &Connection, side: &[u8]) -> Result<Vec<u8>, CallError> {
    let mut exported = [0; 32];
    connection.export_keying_material(&mut exported, EXPORTER_LABEL, &[]).map_err(|_| CallError::Silent)?;
    Ok([side, &exported].concat())
}

/// The first of `keys` with which one of the proofs was made.
fn find_proven_key<'a>(keys: &'a [hmac::Key], challenge: &[u8], proofs: &[u8]) -> Option<&'a hmac::Key> {
    keys.iter().find(|key| proofs.chunks(PROOF_BYTES).any(|proof| hmac::verify(key, challenge, proof).is_ok()))
}

/// The callee's side: checks callers, and passes their requests on.
pub struct SharedSecretAcceptor {
    secrets: SecretFile,
    responder: Arc<dyn SharedSecretServer>,
    /// When a refusal was last logged. Held for a comparison.
    warned: Mutex<Option<Instant>>,
}

impl SharedSecretAcceptor {
    /// Serves the callers that prove a secret of this file.
    #[must_use]
    pub fn new(secrets: SecretFile, responder: Arc<dyn SharedSecretServer>) -> Self {
        Self { secrets, responder, warned: Mutex::default() }
    }

    /// Serves the one call of a connection.
    pub(crate) async fn serve(&self, connection: Connection, runtime: &Runtime) {
        let address = connection.remote_address();
        match self.answer_call(&connection, runtime).await {
            Ok(()) => {}
            Err(CallError::Silent) => return connection.close(CLOSE_CODE_DONE.into(), b""),
            Err(reason) => self.warn_rate_limited(address, &reason, runtime.now()),
        }
        // Closing would drop an answer that is not delivered yet, so the caller goes first.
        if runtime.timeout(STEP_TIMEOUT, connection.closed()).await.is_none() {
            connection.close(CLOSE_CODE_DONE.into(), b"");
        }
    }

    async fn answer_call(&self, connection: &Connection, runtime: &Runtime) -> Result<(), CallError> {
        let read = runtime.timeout(STEP_TIMEOUT, self.read_request(connection, runtime)).await;
        let (mut channel, request) = read.ok_or(CallError::Silent)??;
        let answer = runtime.timeout(RESPONSE_TIMEOUT, self.responder.respond(request)).await;
        let answer = answer.flatten().ok_or(CallError::Silent)?;
        runtime.timeout(STEP_TIMEOUT, channel.send(answer)).await.ok_or(CallError::Silent)?
    }

    async fn read_request(&self, connection: &Connection, runtime: &Runtime) -> Result<(CallStream, Bytes), CallError> {
        let mut channel = CallStream::new(connection.accept_bi().await, MAX_REQUEST_BYTES)?;
        let proofs = channel.receive().await?;
        let keys = self.secrets.read_keys(runtime).await.map_err(|error| {
            connection.close(CLOSE_CODE_DONE.into(), b"its secret file cannot be used");
            local_call_error(error)
        })?;
        let Some(key) = find_proven_key(&keys, &challenge(connection, CALLER_PROOF_LABEL)?, &proofs) else {
            channel.send(Bytes::new()).await?;
            return Err(CallError::OtherSecret);
        };
        channel
            .send(Bytes::copy_from_slice(hmac::sign(key, &challenge(connection, CALLEE_PROOF_LABEL)?).as_ref()))
            .await?;
        let request = channel.receive().await?;
        Ok((channel, request))
    }

    fn warn_rate_limited(&self, address: SocketAddr, reason: &CallError, now: Instant) {
        let mut warned = self.warned.lock();
        if warned.is_some_and(|last| now - last < WARNING_INTERVAL) {
            return;
        }
        *warned = Some(now);
        match reason {
            CallError::Local(problem) => tracing::warn!(%address, "refused a caller: {problem}"),
            _ => tracing::warn!(%address, "refused a caller that {reason}"),
        }
    }
}

/// The stream of a call.
struct CallStream {
    send: SendStream,
    reader: FrameReader,
}

impl CallStream {
    fn new(stream: Result<(SendStream, RecvStream), ConnectionError>, limit: usize) -> Result<Self, CallError> {
        let (send, recv) = stream.map_err(|_| CallError::Silent)?;
        Ok(Self { send, reader: FrameReader::new(recv, limit) })
    }

    async fn send(&mut self, payload: Bytes) -> Result<(), CallError> {
        let mut batch = FrameBatch::default();
        batch.push(&FrameHeader::default(), payload);
        self.send.write_all_chunks(&mut batch.take()).await.map_err(|_| CallError::Silent)
    }

    async fn receive(&mut self) -> Result<Bytes, CallError> {
        self.reader.next_frame().await.ok().flatten().map(|frame| frame.payload).ok_or(CallError::Silent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secret::SharedSecretListener;

    struct Echo;

    #[async_trait]
    impl SharedSecretServer for Echo {
        async fn respond(&self, request: Bytes) -> Option<Bytes> {
            Some(request)
        }
    }

    /// The callee's answer to these proofs.
    async fn present(connection: &Connection, proofs: &[u8]) -> Bytes {
        let mut channel = CallStream::new(connection.open_bi().await, MAX_REPLY_BYTES).unwrap();
        channel.send(Bytes::copy_from_slice(proofs)).await.unwrap();
        channel.receive().await.unwrap()
    }

    #[tokio::test]
    async fn a_proof_holds_only_for_its_secret_its_session_and_its_side() {
        let (directory, runtime) = (tempfile::tempdir().unwrap(), Runtime::real());
        let file = |name: &str, letters: &[&str]| {
            let (path, lines) = (directory.path().join(name), letters.iter().map(|letter| letter.repeat(32) + "\n"));
            std::fs::write(&path, lines.collect::<String>()).unwrap();
            SecretFile::open(path).unwrap()
        };
        let reception = SharedSecretAcceptor::new(file("callee", &["a", "b"]), Arc::new(Echo));
        let lobby = SharedSecretListener::bind(([127, 0, 0, 1], 0).into(), reception, runtime.clone()).unwrap();
        let address = lobby.local_addr();
        let call = async |letters| {
            let caller = SharedSecretCaller::new(file("caller", letters), runtime.clone());
            caller.call(&address.to_string(), "hello".into(), STEP_TIMEOUT).await.map_err(|error| error.to_string())
        };
        assert_eq!(call(&["c", "b"]).await.unwrap(), "hello");
        assert_eq!(call(&["c"]).await.unwrap_err(), "has another secret");

        let key = hmac::Key::new(hmac::HMAC_SHA256, "a".repeat(32).as_bytes());
        let proof = |connection, side| hmac::sign(&key, &challenge(connection, side).unwrap());
        let sessions = futures::future::try_join_all([address; 3].map(dial)).await.unwrap();
        assert!(present(&sessions[1], proof(&sessions[0], CALLER_PROOF_LABEL).as_ref()).await.is_empty());
        assert!(present(&sessions[2], proof(&sessions[2], CALLEE_PROOF_LABEL).as_ref()).await.is_empty());
        let answer = present(&sessions[0], proof(&sessions[0], CALLER_PROOF_LABEL).as_ref()).await;
        assert_eq!(answer, proof(&sessions[0], CALLEE_PROOF_LABEL).as_ref());
        drop(sessions);

        file("callee", &["c"]);
        assert_eq!(call(&["c"]).await.unwrap(), "hello");
        assert_eq!(call(&["b"]).await.unwrap_err(), "has another secret");
        lobby.close().await;
        std::net::UdpSocket::bind(address).unwrap();
    }
}
