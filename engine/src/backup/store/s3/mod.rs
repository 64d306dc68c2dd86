//! A store in an S3-compatible service: `object_store` signs, and `http.rs` sends and retries.
//!
//! Invariant: a metadata service is asked only for `S3Credentials::Instance`; the environment is never read.
//! Invariant: requests go to the endpoint that was given, and follow no redirect.

mod http;

use super::objects::{
    HEADER_OBJECT_NAME, ObjectBackend, StoreOperation, TransientError, invalid_store_error, no_credentials_error,
};
use crate::error::Result;
use async_trait::async_trait;
use bytes::Bytes;
use http::S3Connector;
use hyper::Uri;
use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, PutMode, RetryConfig};
use quorate_net::Runtime;
use quorate_planner::parser::maintenance::{BackupStoreSpec, S3Credentials};
use rustls::pki_types::ServerName;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::OnceCell;

/// Maximum characters of a service's error text that a message repeats.
const MAX_ERROR_TEXT_CHARS: usize = 700;

pub(in crate::backup) struct S3Store {
    /// The client that puts the bucket in the path of each request.
    by_path: BucketClients,
    /// A client without the bucket in the path, if the endpoint's name begins with the bucket's. That may be chance, so
    /// the service is probed.
    by_host: Option<BucketClients>,
    is_by_host: OnceCell<bool>,
    prefix: String,
    trouble: TransientError,
}

/// Two clients for a bucket: Object Lock refuses objects without a checksum, and some services refuse those with one.
struct BucketClients {
    plain: AmazonS3,
    summing: AmazonS3,
    refuses_sums: AtomicBool,
}

impl BucketClients {
    fn new(builder: AmazonS3Builder) -> Result<BucketClients> {
        let build = |builder: AmazonS3Builder| {
            builder.build().map_err(|error| invalid_store_error(format!("the S3 store cannot be used: {error}")))
        };
        let summing = build(builder.clone().with_checksum_algorithm(Checksum::SHA256))?;
        Ok(BucketClients { plain: build(builder)?, summing, refuses_sums: AtomicBool::new(false) })
    }

    async fn put(&self, path: &Path, data: Bytes, mode: PutMode) -> object_store::Result<()> {
        if !self.refuses_sums.load(Ordering::Relaxed) {
            match self.summing.put_opts(path, data.clone().into(), mode.clone().into()).await {
                Err(error) if is_unknown_header(&error) => {}
                done => return done.map(drop),
            }
        }
        let is_plain = mode == PutMode::Overwrite;
        self.plain.put_opts(path, data.into(), mode.into()).await?;
        self.refuses_sums.fetch_or(is_plain, Ordering::Relaxed);
        Ok(())
    }
}

/// Whether the service may have refused a request for a header that it does not know.
fn is_unknown_header(error: &object_store::Error) -> bool {
    let text = error.to_string();
    (text.contains("400 Bad Request") || text.contains("501 Not Implemented")) && !text.contains("BadDigest")
}

impl S3Store {
    pub(in crate::backup) fn new(
        spec: &BackupStoreSpec,
        bucket: &str,
        prefix: &str,
        runtime: &Runtime,
    ) -> Result<S3Store> {
        let trouble = TransientError::default();
        let connector = S3Connector::new(runtime, spec.certificate.clone(), trouble.clone());
        let retry = RetryConfig { max_retries: 0, ..RetryConfig::default() };
        let mut builder = AmazonS3Builder::new().with_bucket_name(bucket).with_retry(retry);
        builder = builder.with_http_connector(connector).with_disable_bulk_delete(true);
        if let Some(endpoint) = &spec.endpoint {
            builder = builder.with_endpoint(validate_endpoint(endpoint)?).with_allow_http(true);
        }
        if let Some(region) = &spec.region {
            if !region.chars().all(|c| c.is_ascii_alphanumeric() || c == '-') {
                return Err(invalid_store_error(format!("\"{region}\" is no region")));
            }
            builder = builder.with_region(region);
        }
        builder = match spec.credentials.as_ref().ok_or_else(no_credentials_error)? {
            S3Credentials::Keys { user, password, token } => {
                // These values are sent in headers.
                if !token.iter().map(|token| &token.0).chain([user]).all(|it| it.chars().all(|c| c.is_ascii_graphic()))
                {
                    return Err(invalid_store_error(
                        "the key id or token of an S3 store has a blank or an unprintable character",
                    ));
                }
                let builder = builder.with_access_key_id(user).with_secret_access_key(&password.0);
                token.iter().fold(builder, |builder, token| builder.with_token(&token.0))
            }
            S3Credentials::Instance(Some(service)) => builder.with_metadata_endpoint(validate_endpoint(service)?),
            S3Credentials::Instance(None) => builder,
        };
        let has_bucket = spec.endpoint.as_ref().is_some_and(|endpoint| endpoint.contains(&format!("://{bucket}.")));
        let by_host = has_bucket.then(|| BucketClients::new(builder.clone().with_virtual_hosted_style_request(true)));
        let (by_path, by_host) = (BucketClients::new(builder)?, by_host.transpose()?);
        Ok(S3Store { by_path, by_host, is_by_host: OnceCell::new(), prefix: prefix.to_owned(), trouble })
    }

    fn path(&self, name: &str) -> object_store::Result<Path> {
        Ok(Path::parse(format!("{}/{name}", self.prefix).trim_matches('/'))?)
    }

    async fn bucket(&self) -> object_store::Result<&BucketClients> {
        let Some(by_host) = &self.by_host else { return Ok(&self.by_path) };
        let is_by_host = self.is_by_host.get_or_try_init(|| async {
            match self.by_path.plain.list_with_delimiter(Some(&self.path("")?)).await {
                Ok(_) => Ok(false),
                // A service that has the bucket in its host name took that for a request for an object. Any other error
                // proves nothing: a service that wants the bucket in the path would mistake the prefix for a bucket.
                Err(error) if error.to_string().contains("<Code>NoSuchKey<") => Ok(true),
                Err(error) => Err(error),
            }
        });
        Ok(if *is_by_host.await? { by_host } else { &self.by_path })
    }

    async fn request(&self, verb: StoreOperation, name: &str, data: Bytes) -> object_store::Result<Option<Bytes>> {
        let (bucket, path) = (self.bucket().await?, self.path(name)?);
        match verb {
            StoreOperation::Get => bucket.plain.get(&path).await?.bytes().await.map(Some),
            StoreOperation::Put if name == HEADER_OBJECT_NAME => {
                match bucket.put(&path, data.clone(), PutMode::Create).await {
                    Ok(()) | Err(object_store::Error::AlreadyExists { .. }) => Ok(None),
                    Err(error) if is_unknown_header(&error) => {
                        bucket.put(&path, data, PutMode::Overwrite).await.map(|()| None)
                    }
                    Err(error) => Err(error),
                }
            }
            StoreOperation::Put => bucket.put(&path, data, PutMode::Overwrite).await.map(|()| None),
            StoreOperation::Delete => bucket.plain.delete(&path).await.map(|()| None),
            StoreOperation::List => {
                let listed = bucket.plain.list_with_delimiter(Some(&path)).await?;
                let paths = listed.common_prefixes.iter().chain(listed.objects.iter().map(|it| &it.location));
                let names: Vec<&str> = paths.filter(|it| **it != path).filter_map(Path::filename).collect();
                Ok(Some(names.join("\n").into()))
            }
        }
    }
}

#[async_trait]
impl ObjectBackend for S3Store {
    async fn call(&self, verb: StoreOperation, name: &str, data: Bytes) -> io::Result<Option<Bytes>> {
        match self.request(verb, name, data).await {
            Ok(answer) => Ok(answer),
            Err(object_store::Error::NotFound { .. })
                if matches!(verb, StoreOperation::Get | StoreOperation::Delete) =>
            {
                Ok(None)
            }
            Err(error) => Err(io::Error::other(service_error_summary(&error.to_string()))),
        }
    }

    fn trouble(&self) -> Option<TransientError> {
        Some(self.trouble.clone())
    }
}

/// The code and message of the service's answer, if there is one.
fn service_error_summary(text: &str) -> String {
    let field = |name: &str| Some(text.split_once(&format!("<{name}>"))?.1.split_once('<')?.0);
    let said =
        field("Code").map(|code| format!("the service answered {code}: {}", field("Message").unwrap_or_default()));
    let said = said.or_else(|| Some(format!("the service cannot be reached: {}", text.split_once("HTTP error: ")?.1)));
    said.as_deref().unwrap_or(text).chars().take(MAX_ERROR_TEXT_CHARS).collect()
}

/// Checks that an endpoint is a plain HTTP address.
fn validate_endpoint(text: &str) -> Result<&str> {
    let is_plain = |uri: Uri| {
        let has_port = uri.authority().is_some_and(|it| it.as_str() == it.host() || it.port_u16().is_some());
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        matches!(uri.scheme_str(), Some("http" | "https")) && has_port && ServerName::try_from(host).is_ok()
    };
    if !text.contains(['@', '?', '#']) && text.parse().is_ok_and(is_plain) {
        return Ok(text.trim_end_matches('/'));
    }
    Err(invalid_store_error("an endpoint is https://HOST[:PORT] or http://HOST[:PORT], without secrets or options"))
}
