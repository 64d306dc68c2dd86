//! A small HTTP/1 client that retries while the service is unreachable or busy. Every request of a backup can be
//! repeated.

use crate::backup::store::objects::{MAX_OBJECT_BYTES, TransientError};
use async_trait::async_trait;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{HOST, HeaderValue};
use hyper::{Response, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody,
    HttpService,
};
use parking_lot::Mutex;
use quorate_net::trust::{ServerCertPolicy, system_ca_bundle};
use quorate_net::{Backoff, Runtime};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit of one request, with an object of the usual size.
const HTTP_TIMEOUT: Duration = Duration::from_secs(120);
/// How long a request is retried once the service has worked. Its signature lasts for 15 minutes.
const RETRY_TIMEOUT: Duration = Duration::from_secs(300);
/// How long a request is retried before that, when the address may be wrong: if the service is busy, and if it is
/// unreachable.
const INITIAL_RETRY_TIMEOUTS: (Duration, Duration) = (Duration::from_secs(20), Duration::from_secs(1));
const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));

/// Sends each request over a connection that is idle, or over a new one.
#[derive(Clone, Debug)]
pub(super) struct S3Connector {
    runtime: Runtime,
    certificate: Option<String>,
    /// Idle connections, with their scheme and authority. The lock is held for one look-up.
    idle: Arc<Mutex<Vec<(String, SendRequest<HttpRequestBody>)>>>,
    /// Whether the last finished request got an answer. If not, the clean-up after the failure does not wait as long
    /// again.
    has_worked: Arc<AtomicBool>,
    trouble: TransientError,
}

impl HttpConnector for S3Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for S3Connector {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (began, mut pauses) = (self.runtime.now(), RETRY_BACKOFF);
        loop {
            let outcome = self.send(request.clone()).await;
            let has_worked = self.has_worked.load(Ordering::Relaxed);
            let (complaint, first_timeout) = match &outcome {
                Ok(response) if !is_transient_status(response.status()) => (None, Duration::ZERO),
                Ok(response) => (Some(format!("the service answers {}", response.status())), INITIAL_RETRY_TIMEOUTS.0),
                Err(error) => (Some(format!("the service cannot be reached: {error}")), INITIAL_RETRY_TIMEOUTS.1),
            };
            let timeout = if has_worked { RETRY_TIMEOUT } else { first_timeout };
            let Some(complaint) = complaint.as_ref().filter(|_| self.runtime.now() - began < timeout) else {
                self.has_worked.store(complaint.is_none(), Ordering::Relaxed);
                *self.trouble.lock() = None;
                return outcome.map_err(|error| HttpError::new(HttpErrorKind::Request, error));
            };
            if self.trouble.lock().replace(complaint.clone()).is_none() && has_worked {
                tracing::warn!("a backup store fails, and is tried again for {} s: {complaint}", timeout.as_secs());
            }
            pauses.wait(&self.runtime).await;
        }
    }
}

/// Whether the same request may succeed later.
fn is_transient_status(status: StatusCode) -> bool {
    status.is_server_error() && status != StatusCode::NOT_IMPLEMENTED
        || [StatusCode::TOO_MANY_REQUESTS, StatusCode::REQUEST_TIMEOUT].contains(&status)
}

impl S3Connector {
    pub(super) fn new(runtime: &Runtime, certificate: Option<String>, trouble: TransientError) -> S3Connector {
        S3Connector { runtime: runtime.clone(), certificate, idle: Arc::default(), has_worked: Arc::default(), trouble }
    }

    async fn send(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let uri = request.uri().clone();
        let origin = format!("{}://{}", uri.scheme_str().unwrap_or_default(), authority(&uri));
        let mut sender = match self.take_idle(&origin) {
            Some(sender) => sender,
            None => self.runtime.timeout(CONNECT_TIMEOUT, self.dial(&uri)).await.ok_or(io::ErrorKind::TimedOut)??,
        };
        let response = self.runtime.timeout(HTTP_TIMEOUT, send_and_receive(&mut sender, request)).await;
        let response = response.ok_or(io::ErrorKind::TimedOut)??;
        self.idle.lock().push((origin, sender));
        Ok(response)
    }

    fn take_idle(&self, origin: &str) -> Option<SendRequest<HttpRequestBody>> {
        let mut idle = self.idle.lock();
        idle.retain(|(_, sender)| !sender.is_closed());
        let place = idle.iter().position(|(known, _)| known == origin)?;
        Some(idle.swap_remove(place).1)
    }

    async fn dial(&self, uri: &Uri) -> io::Result<SendRequest<HttpRequestBody>> {
        let (host, is_secure) =
            (uri.host().unwrap_or_default().trim_matches(['[', ']']), uri.scheme_str() != Some("http"));
        let socket = TcpStream::connect((host, uri.port_u16().unwrap_or(if is_secure { 443 } else { 80 }))).await?;
        socket.set_nodelay(true)?;
        if !is_secure {
            return self.http_handshake(socket).await;
        }
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let config = self.trusted_roots()?.into_config(rustls::DEFAULT_VERSIONS).map_err(io::Error::other)?;
        self.http_handshake(TlsConnector::from(Arc::new(config)).connect(name, socket).await?).await
    }

    /// The certificates of the store's options, or else the system's.
    fn trusted_roots(&self) -> io::Result<ServerCertPolicy> {
        let of_system = || system_ca_bundle().and_then(|file| std::fs::read(file).ok());
        let pem = self.certificate.clone().map(String::into_bytes).or_else(of_system).unwrap_or_default();
        ServerCertPolicy::from_certificates(CertificateDer::pem_slice_iter(&pem).flatten().collect())
            .ok_or_else(|| io::Error::other("no certificate of an authority was given, or found on this machine"))
    }

    async fn http_handshake(
        &self,
        socket: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    ) -> io::Result<SendRequest<HttpRequestBody>> {
        let (sender, connection) = handshake(TokioIo::new(socket)).await.map_err(io::Error::other)?;
        self.runtime.try_spawn(async move {
            if let Err(error) = connection.await {
                tracing::debug!(%error, "a connection to a backup store has ended");
            }
        });
        Ok(sender)
    }
}

/// Host and port as the signature covers them: without the default port.
fn authority(uri: &Uri) -> &str {
    let usual = if uri.scheme_str() == Some("http") { ":80" } else { ":443" };
    uri.authority().map_or("", |it| it.as_str().strip_suffix(usual).unwrap_or(it.as_str()))
}

async fn send_and_receive(
    sender: &mut SendRequest<HttpRequestBody>,
    mut request: HttpRequest,
) -> io::Result<HttpResponse> {
    let host = HeaderValue::from_str(authority(request.uri())).map_err(io::Error::other)?;
    request.headers_mut().insert(HOST, host);
    *request.uri_mut() = request.uri().path_and_query().cloned().map(Uri::from).unwrap_or_default();
    sender.ready().await.map_err(io::Error::other)?;
    let (mut head, body) = sender.send_request(request).await.map_err(io::Error::other)?.into_parts();
    let bytes = Limited::new(body, MAX_OBJECT_BYTES).collect().await.map_err(io::Error::other)?.to_bytes();
    // AWS reports an upload that has stalled in this way.
    if head.status == StatusCode::BAD_REQUEST && String::from_utf8_lossy(&bytes).contains("<Code>RequestTimeout<") {
        head.status = StatusCode::REQUEST_TIMEOUT;
    }
    let body = Full::new(bytes).map_err(|never| -> HttpError { match never {} });
    Ok(Response::from_parts(head, HttpResponseBody::new(body)))
}
