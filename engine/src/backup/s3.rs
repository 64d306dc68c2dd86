//! A store in an S3-compatible service: `object_store` signs and retries, over a small HTTP/1 client.
//!
//! Invariant: a metadata service is asked only for `Credentials::Instance`; the environment is never read.

use super::objects::{MOST_BYTES, Objects, Verb, invalid, no_credentials};
use crate::error::Result;
use async_trait::async_trait;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{HOST, HeaderValue};
use hyper::{Response, Uri};
use hyper_util::rt::TokioIo;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody,
    HttpService,
};
use object_store::path::Path;
use object_store::{ClientOptions, ObjectStore, ObjectStoreExt, RetryConfig};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_planner::parser::maintenance::{Credentials, StoreSpec};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

const CONNECTING: Duration = Duration::from_secs(10);
/// The time for one request, with an object of the usual size.
const REQUEST: Duration = Duration::from_secs(120);
const RETRIES: usize = 5;
/// Characters of a service's complaint that a message repeats.
const MOST_COMPLAINT: usize = 700;
/// The bundles of authorities of Debian, Red Hat, SUSE, and of Alpine and macOS.
const SYSTEM_BUNDLES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

pub(super) struct S3 {
    bucket: AmazonS3,
    prefix: String,
}

impl S3 {
    pub(super) fn new(spec: &StoreSpec, bucket: &str, prefix: &str, runtime: &Runtime) -> Result<S3> {
        let connector =
            Connector { runtime: runtime.clone(), certificate: spec.certificate.clone(), idle: Arc::default() };
        let retry = RetryConfig { max_retries: RETRIES, ..RetryConfig::default() };
        let mut builder = AmazonS3Builder::new().with_bucket_name(bucket).with_retry(retry);
        builder = builder.with_http_connector(connector).with_disable_bulk_delete(true);
        if let Some(endpoint) = &spec.endpoint {
            builder = builder.with_endpoint(address(endpoint)?).with_allow_http(true);
        }
        if let Some(region) = &spec.region {
            if !region.chars().all(|c| c.is_ascii_alphanumeric() || c == '-') {
                return Err(invalid(format!("\"{region}\" is no region")));
            }
            builder = builder.with_region(region);
        }
        builder = match spec.credentials.as_ref().ok_or_else(no_credentials)? {
            Credentials::Keys { user, password, token } => {
                // They go into headers.
                if !token.iter().map(|token| &token.0).chain([user]).all(|it| it.chars().all(|c| c.is_ascii_graphic()))
                {
                    return Err(invalid("the key id or token of an S3 store has a blank or an unprintable character"));
                }
                let builder = builder.with_access_key_id(user).with_secret_access_key(&password.0);
                token.iter().fold(builder, |builder, token| builder.with_token(&token.0))
            }
            Credentials::Instance(Some(service)) => builder.with_metadata_endpoint(address(service)?),
            Credentials::Instance(None) => builder,
        };
        let bucket = builder.build().map_err(|error| invalid(format!("the S3 store cannot be used: {error}")))?;
        Ok(S3 { bucket, prefix: prefix.to_owned() })
    }

    async fn request(&self, verb: Verb, name: &str, data: Bytes) -> object_store::Result<Option<Bytes>> {
        let path = Path::parse(format!("{}/{name}", self.prefix).trim_matches('/'))?;
        match verb {
            Verb::Get => self.bucket.get(&path).await?.bytes().await.map(Some),
            Verb::Put => self.bucket.put(&path, data.into()).await.map(|_| None),
            Verb::Delete => self.bucket.delete(&path).await.map(|()| None),
            Verb::List => {
                let listed = self.bucket.list_with_delimiter(Some(&path)).await?;
                let paths = listed.common_prefixes.iter().chain(listed.objects.iter().map(|it| &it.location));
                let names: Vec<&str> = paths.filter(|it| **it != path).filter_map(Path::filename).collect();
                Ok(Some(names.join("\n").into()))
            }
        }
    }
}

#[async_trait]
impl Objects for S3 {
    async fn call(&self, verb: Verb, name: &str, data: Bytes) -> io::Result<Option<Bytes>> {
        match self.request(verb, name, data).await {
            Ok(answer) => Ok(answer),
            Err(object_store::Error::NotFound { .. }) if matches!(verb, Verb::Get | Verb::Delete) => Ok(None),
            Err(error) => Err(io::Error::other(complaint(&error.to_string()))),
        }
    }
}

/// The code and message of the service's answer, if there is one.
fn complaint(text: &str) -> String {
    let field = |name: &str| Some(text.split_once(&format!("<{name}>"))?.1.split_once('<')?.0);
    let said =
        field("Code").map(|code| format!("the service answered {code}: {}", field("Message").unwrap_or_default()));
    let said = said.or_else(|| Some(format!("the service cannot be reached: {}", text.split_once("HTTP error: ")?.1)));
    said.as_deref().unwrap_or(text).chars().take(MOST_COMPLAINT).collect()
}

/// An endpoint, once it is known to be a plain HTTP address.
fn address(text: &str) -> Result<&str> {
    let is_plain = |uri: Uri| {
        let has_port = uri.authority().is_some_and(|it| it.as_str() == it.host() || it.port_u16().is_some());
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        matches!(uri.scheme_str(), Some("http" | "https")) && has_port && ServerName::try_from(host).is_ok()
    };
    if !text.contains(['@', '?', '#']) && text.parse().is_ok_and(is_plain) {
        return Ok(text.trim_end_matches('/'));
    }
    Err(invalid("an endpoint is https://HOST[:PORT] or http://HOST[:PORT], without secrets or options"))
}

/// Sends each request over a connection that is idle, or over a new one.
#[derive(Clone, Debug)]
struct Connector {
    runtime: Runtime,
    certificate: Option<String>,
    /// With their scheme and authority. The lock is held for one look-up.
    idle: Arc<Mutex<Vec<(String, SendRequest<HttpRequestBody>)>>>,
}

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Connector {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let late = || HttpError::new(HttpErrorKind::Timeout, io::Error::from(io::ErrorKind::TimedOut));
        let uri = request.uri().clone();
        let origin = format!("{}://{}", uri.scheme_str().unwrap_or_default(), authority(&uri));
        let mut sender = match self.take_idle(&origin) {
            Some(sender) => sender,
            None => {
                let dialled = self.runtime.timeout(CONNECTING, self.dial(&uri)).await.ok_or_else(late)?;
                dialled.map_err(|error| HttpError::new(HttpErrorKind::Connect, error))?
            }
        };
        let response = self.runtime.timeout(REQUEST, exchange(&mut sender, request)).await.ok_or_else(late)?;
        let response = response.map_err(|error| HttpError::new(HttpErrorKind::Request, error))?;
        self.idle.lock().push((origin, sender));
        Ok(response)
    }
}

impl Connector {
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
            return self.speak(socket).await;
        }
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let secured = TlsConnector::from(Arc::new(self.tls()?)).connect(name, socket).await?;
        self.speak(secured).await
    }

    async fn speak(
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

    fn tls(&self) -> io::Result<ClientConfig> {
        let given = self.certificate.clone().map(String::into_bytes);
        let pem = given.or_else(|| SYSTEM_BUNDLES.iter().find_map(|path| std::fs::read(path).ok())).unwrap_or_default();
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(CertificateDer::pem_slice_iter(&pem).flatten());
        if roots.is_empty() {
            return Err(io::Error::other("no certificate of an authority was given, or found on this machine"));
        }
        let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
        let builder = builder.with_safe_default_protocol_versions().map_err(io::Error::other)?;
        Ok(builder.with_root_certificates(roots).with_no_client_auth())
    }
}

/// Host and port as the signature covers them: without the usual port.
fn authority(uri: &Uri) -> &str {
    let usual = if uri.scheme_str() == Some("http") { ":80" } else { ":443" };
    uri.authority().map_or("", |it| it.as_str().strip_suffix(usual).unwrap_or(it.as_str()))
}

async fn exchange(sender: &mut SendRequest<HttpRequestBody>, mut request: HttpRequest) -> io::Result<HttpResponse> {
    let host = HeaderValue::from_str(authority(request.uri())).map_err(io::Error::other)?;
    request.headers_mut().insert(HOST, host);
    *request.uri_mut() = request.uri().path_and_query().cloned().map(Uri::from).unwrap_or_default();
    sender.ready().await.map_err(io::Error::other)?;
    let (head, body) = sender.send_request(request).await.map_err(io::Error::other)?.into_parts();
    let bytes = Limited::new(body, MOST_BYTES).collect().await.map_err(io::Error::other)?.to_bytes();
    let body = Full::new(bytes).map_err(|never| -> HttpError { match never {} });
    Ok(Response::from_parts(head, HttpResponseBody::new(body)))
}
