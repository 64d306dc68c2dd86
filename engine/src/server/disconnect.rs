//! Why a connection ends.

use crate::error::Error;
use std::io;

/// The end of a connection, apart from errors of statements, which do not end it.
#[derive(Debug)]
pub(super) enum Disconnect {
    /// The client is gone: nothing can be sent to it any more.
    Gone,
    /// The client is told why (severity FATAL).
    Fatal(Error),
}

/// A step that may end the connection.
pub(super) type ConnectionResult<T> = Result<T, Disconnect>;

impl From<io::Error> for Disconnect {
    fn from(error: io::Error) -> Disconnect {
        tracing::debug!(%error, "connection lost");
        Disconnect::Gone
    }
}
