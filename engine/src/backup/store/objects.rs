//! The four operations that a backup needs of a store, and the URLs that name one.

use super::directory::DirectoryStore;
use super::relay::StoreRelays;
use crate::error::{Error, Result, SqlState};
pub(in crate::backup) use crate::job::TransientError;
use async_trait::async_trait;
use bytes::Bytes;
use quorate_net::Runtime;
use quorate_planner::parser::maintenance::BackupStoreSpec;
use std::io;
use std::path::Path;

/// The object that marks a location as a store. It has the salt of the key, so the first one written must never be
/// replaced.
pub(in crate::backup) const HEADER_OBJECT_NAME: &str = "BACKUP";
/// The largest object that is read.
pub(in crate::backup) const MAX_OBJECT_BYTES: usize = 1 << 30;

/// An operation on one object or folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::backup) enum StoreOperation {
    Get,
    /// Writes an object atomically and durably. An existing [`HEADER_OBJECT_NAME`] is left as it is.
    Put,
    /// Lists the names directly inside a folder, one per line.
    List,
    Delete,
}

impl StoreOperation {
    pub(super) const ALL: [StoreOperation; 4] =
        [StoreOperation::Get, StoreOperation::Put, StoreOperation::List, StoreOperation::Delete];

    pub(in crate::backup) fn operation_name(self) -> &'static str {
        match self {
            StoreOperation::Get => "read",
            StoreOperation::Put => "write",
            StoreOperation::List => "list",
            StoreOperation::Delete => "delete",
        }
    }
}

/// A store of named byte strings.
#[async_trait]
pub(in crate::backup) trait ObjectBackend: Send + Sync {
    /// Runs an operation; `None` if there is no such object or folder, or if the operation has no result.
    async fn call(&self, verb: StoreOperation, name: &str, data: Bytes) -> io::Result<Option<Bytes>>;

    /// The slot for retry errors; `None` if this store never retries.
    fn trouble(&self) -> Option<TransientError> {
        None
    }
}

/// The kinds of stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoreLocation<'a> {
    Directory(&'a Path),
    S3 {
        bucket: &'a str,
        prefix: &'a str,
    },
    /// A directory of the client that relays requests under this token, with the client's path for it.
    Client(&'a str, &'a str),
}

impl StoreLocation<'_> {
    /// The location of a store, after checking that its options fit that kind.
    pub(crate) fn of(spec: &BackupStoreSpec) -> Result<StoreLocation<'_>> {
        let place = match spec.url.split_once("://") {
            None if spec.url.is_empty() => return Err(invalid_store_error("the URL of a backup store is empty")),
            None => StoreLocation::Directory(Path::new(&spec.url)),
            Some(("file", path)) => StoreLocation::Directory(Path::new(path)),
            Some(("client", rest)) => {
                let (token, path) = rest.split_once('/').unwrap_or((rest, ""));
                StoreLocation::Client(token, path)
            }
            Some(("s3", rest)) => {
                let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
                let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
                if bucket.is_empty() || !bucket.chars().all(is_plain) || prefix.contains('?') {
                    return Err(invalid_store_error(
                        "the URL of an S3 store is s3://BUCKET/PREFIX, without secrets or options",
                    ));
                }
                StoreLocation::S3 { bucket, prefix: prefix.trim_matches('/') }
            }
            Some((scheme, _)) => {
                let hint =
                    "Name a directory or s3://BUCKET/PREFIX. Other services are reached through their S3 ENDPOINT.";
                return Err(Error::unsupported(
                    format!("backup stores of the kind \"{scheme}\" are not supported"),
                    hint,
                ));
            }
        };
        let has_s3_options = spec.endpoint.is_some()
            || spec.region.is_some()
            || spec.certificate.is_some()
            || spec.credentials.is_some();
        match place {
            StoreLocation::S3 { .. } if spec.credentials.is_none() => Err(no_credentials_error()),
            StoreLocation::S3 { .. } if spec.shared => Err(invalid_store_error("SHARED is for a directory")),
            StoreLocation::Directory(_) | StoreLocation::Client(..) if has_s3_options => {
                Err(invalid_store_error("an endpoint, a region, a certificate and credentials are for an s3:// store"))
            }
            _ if spec.key.as_ref().is_some_and(|key| key.0.is_empty()) => Err(invalid_store_error("the key is empty")),
            place => Ok(place),
        }
    }
}

/// The URL of a store as messages show it.
pub(crate) fn display_url(spec: &BackupStoreSpec) -> &str {
    match StoreLocation::of(spec) {
        Ok(StoreLocation::Client(_, path)) => path,
        _ => &spec.url,
    }
}

pub(in crate::backup) fn connect(
    spec: &BackupStoreSpec,
    runtime: &Runtime,
    relays: Option<&StoreRelays>,
) -> Result<Box<dyn ObjectBackend>> {
    match StoreLocation::of(spec)? {
        StoreLocation::Directory(root) => {
            Ok(Box::new(DirectoryStore { root: root.to_owned(), runtime: runtime.clone() }))
        }
        StoreLocation::Client(token, _) => {
            let relays =
                relays.ok_or_else(|| invalid_store_error("a client:// store belongs to the command that opened it"))?;
            Ok(Box::new(relays.open(token, runtime)))
        }
        #[cfg(feature = "s3")]
        StoreLocation::S3 { bucket, prefix } => Ok(Box::new(super::s3::S3Store::new(spec, bucket, prefix, runtime)?)),
        #[cfg(not(feature = "s3"))]
        StoreLocation::S3 { .. } => Err(Error::unsupported(
            "this program was built without S3",
            "Turn on the feature `s3` of the crate quorate.",
        )),
    }
}

pub(super) fn no_credentials_error() -> Error {
    invalid_store_error("an S3 store needs credentials").with_hint(
        "In SQL, give USER 'key id' PASSWORD 'secret', or INSTANCE CREDENTIALS. \
         The commands take AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or --instance-credentials.",
    )
}

pub(in crate::backup) fn invalid_store_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message.into())
}
