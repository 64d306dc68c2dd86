//! A private listener: on loopback, with secrets of its own, and run by a task of the node so that it ends with that.

use crate::database::pool::database_closed_error;
use crate::error::Result;
use crate::node::Node;
use crate::server::{Listener, SecretLogin};
use std::net::SocketAddr;
use tokio_util::sync::CancellationToken;

/// Keeps a private listener running. The listener and its connections end when this is dropped, or with the node.
#[derive(Debug)]
pub struct PrivateListener {
    pub(super) address: SocketAddr,
    stop: CancellationToken,
    /// Cancelled once the listener's task is gone.
    pub(super) ended: CancellationToken,
}

impl PrivateListener {
    /// Starts a listener for these logins. It also ends when `stop` is cancelled, and drops `kept` before its
    /// connections.
    pub(super) async fn start(
        node: &Node,
        logins: Vec<SecretLogin>,
        stop: CancellationToken,
        kept: Option<Box<dyn Send>>,
    ) -> Result<PrivateListener> {
        if node.has_stopped() {
            return Err(database_closed_error());
        }

        // A socket belongs to the tokio runtime that makes it, and the caller's may end before the node's.
        let gateway = node.gateway();
        let bound = gateway.runtime.clone().spawn(async move { Listener::bind_private(gateway, logins) });
        let listener = bound.await.map_err(|_| database_closed_error())??;

        let address = listener.local_addr();
        let handle = PrivateListener { address, stop: stop.clone(), ended: CancellationToken::new() };
        let ended = handle.ended.clone().drop_guard();
        node.spawn_service(async move {
            stop.cancelled().await;
            drop(kept);
            listener.abort().await;
            drop(ended);
        });
        Ok(handle)
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.is_cancelled() || self.ended.is_cancelled()
    }

    /// Ends the listener and its connections, and waits for that.
    pub(super) async fn close(&self) {
        self.stop.cancel();
        self.ended.cancelled().await;
    }
}

impl Drop for PrivateListener {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}
