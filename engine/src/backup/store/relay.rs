//! A store in a directory of the client, for a server on another machine.
//!
//! ```text
//!   first connection    BACKUP INTO 'client://TOKEN/path'        waits for each of its requests to be answered
//!   second connection   BACKUP RELAY 'TOKEN' [outcome 'data']    answers the last request, and returns the next as a row
//! ```
//! The outcome is `found` with bytes in hexadecimal, `absent`, or `full` or `failed` with a message.

use super::directory::DirectoryStore;
use super::objects::{ObjectBackend, StoreOperation, invalid_store_error};
use crate::backup::format::seal::{from_hex, hex};
use crate::error::Result;
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_planner::catalog::stored::quote_string_literal;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{Notify, oneshot};

/// How long a request waits for the client.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(120);
/// How long BACKUP RELAY waits for a request before it returns no row.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);

type ReplySender = oneshot::Sender<io::Result<Option<Bytes>>>;

/// The relays of a node by their tokens. The locks here are held for one look-up.
#[derive(Default)]
pub(crate) struct StoreRelays(Mutex<BTreeMap<String, Weak<RelayQueue>>>);

#[derive(Default)]
struct RelayQueue {
    waiting: Mutex<VecDeque<(StoreOperation, String, Bytes, ReplySender)>>,
    arrived: Notify,
    /// The reply channel of the request that the client is working on.
    taken: Mutex<Option<ReplySender>>,
}

/// The store's end of a relay.
pub(in crate::backup) struct StoreRelay {
    queue: Arc<RelayQueue>,
    runtime: Runtime,
}

impl StoreRelays {
    pub(in crate::backup) fn open(&self, token: &str, runtime: &Runtime) -> StoreRelay {
        let mut queues = self.0.lock();
        queues.retain(|_, queue| queue.strong_count() > 0);
        let queue = queues.get(token).and_then(Weak::upgrade).unwrap_or_default();
        queues.insert(token.to_owned(), Arc::downgrade(&queue));
        StoreRelay { queue, runtime: runtime.clone() }
    }

    /// BACKUP RELAY: the verb, name and data of the next request, if one comes soon.
    pub(crate) async fn next(
        &self,
        token: &str,
        answer: Option<&(String, String)>,
        runtime: &Runtime,
    ) -> Result<Option<[String; 3]>> {
        let StoreRelay { queue, .. } = self.open(token, runtime);
        if let Some((outcome, data)) = answer {
            let answer = match outcome.as_str() {
                "found" => {
                    Ok(Some(from_hex(data).ok_or_else(|| invalid_store_error("the data are not hexadecimal"))?.into()))
                }
                "absent" => Ok(None),
                "full" => Err(io::Error::new(io::ErrorKind::StorageFull, data.clone())),
                _ => Err(io::Error::other(data.clone())),
            };
            if queue.taken.lock().take().is_none_or(|reply| reply.send(answer).is_err()) {
                tracing::debug!("a client answered a request that has been given up");
            }
        }
        if queue.waiting.lock().is_empty() {
            runtime.timeout(POLL_TIMEOUT, queue.arrived.notified()).await;
        }
        let Some((verb, name, data, reply)) = queue.waiting.lock().pop_front() else { return Ok(None) };
        *queue.taken.lock() = Some(reply);
        Ok(Some([verb.operation_name().to_owned(), name, hex(&data)]))
    }
}

#[async_trait]
impl ObjectBackend for StoreRelay {
    async fn call(&self, verb: StoreOperation, name: &str, data: Bytes) -> io::Result<Option<Bytes>> {
        let (reply, answer) = oneshot::channel();
        self.queue.waiting.lock().push_back((verb, name.to_owned(), data, reply));
        self.queue.arrived.notify_one();
        let silent =
            || io::Error::other("the client does not answer; both of its connections must reach the same node");
        self.runtime.timeout(CLIENT_TIMEOUT, answer).await.and_then(Result::ok).unwrap_or_else(|| Err(silent()))
    }
}

/// The client's end of a relay, for the `quorate` command.
#[doc(hidden)]
pub struct RelayClient {
    directory: DirectoryStore,
    token: String,
    may_write: bool,
}

impl RelayClient {
    /// A relay to this directory under a new token.
    #[must_use]
    pub fn new(root: PathBuf, may_write: bool) -> RelayClient {
        let runtime = Runtime::real();
        RelayClient {
            token: hex(&runtime.random_bytes::<16>()),
            directory: DirectoryStore { root, runtime },
            may_write,
        }
    }

    /// The URL by which the server reaches the directory.
    #[must_use]
    pub fn url(&self) -> String {
        format!("client://{}/{}", self.token, self.directory.root.display())
    }

    /// The next statement to send, given the row (or none) that the previous one returned.
    pub async fn statement(&self, request: &[Option<String>]) -> String {
        let head = format!("BACKUP RELAY '{}'", self.token);
        let [Some(verb), Some(name), Some(data)] = request else { return head };
        let allowed = |known: &StoreOperation| {
            known.operation_name() == verb
                && (self.may_write || matches!(known, StoreOperation::Get | StoreOperation::List))
        };
        let answer = match StoreOperation::ALL.into_iter().find(allowed).zip(from_hex(data)) {
            Some((verb, data)) => self.directory.call(verb, name, data.into()).await,
            None => Err(io::ErrorKind::PermissionDenied.into()),
        };
        match answer {
            Ok(Some(data)) => format!("{head} found '{}'", hex(&data)),
            Ok(None) => format!("{head} absent ''"),
            Err(error) if error.kind() == io::ErrorKind::StorageFull => {
                format!("{head} full {}", quote_string_literal(&error.to_string()))
            }
            Err(error) => format!("{head} failed {}", quote_string_literal(&error.to_string())),
        }
    }
}
