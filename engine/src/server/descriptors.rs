//! Keeps clients from taking the file descriptors that storage needs.
//!
//! The system gives a new socket the lowest free number. A client is admitted only if its number lies below the storage's reserve
//! at the top of the limit, so the reserve stays free whatever else the process has open, other listeners included.

use crate::error::{Error, Result, SqlState};
use quorate_storage::descriptors;
use std::os::fd::AsRawFd;
use tokio::net::TcpStream;

/// Connections beyond the bound that may wait to be refused, or carry cancel requests.
pub(super) const MAX_EXCESS_CONNECTIONS: usize = 16;

/// Raises this process's limit on open files as far as the system allows, and returns how many clients fit under it at most. A
/// program that serves many clients calls it before it starts its node.
#[must_use]
pub fn raise_file_limit() -> usize {
    max_clients_for_fd_limit(descriptors::raise_limit())
}

fn max_clients_for_fd_limit(limit: usize) -> usize {
    limit.saturating_sub(descriptors::reserved_descriptors(limit) + MAX_EXCESS_CONNECTIONS)
}

/// The number of clients that the descriptor limit still allowed when one connected, including that one.
#[derive(Clone, Copy, Debug)]
pub(super) struct FdClientAllowance(usize);

impl FdClientAllowance {
    /// For a client that takes no descriptor.
    pub(super) const UNLIMITED: FdClientAllowance = FdClientAllowance(usize::MAX);

    pub(super) fn for_socket(socket: &TcpStream) -> FdClientAllowance {
        FdClientAllowance(
            max_clients_for_fd_limit(descriptors::limit()).saturating_sub(socket.as_raw_fd().unsigned_abs() as usize),
        )
    }

    pub(super) fn is_used_up(self) -> bool {
        self.0 == 0
    }

    /// Refuses the client unless there is room for it and `reserved` more.
    pub(super) fn check(self, reserved: usize) -> Result<()> {
        if self.0 > reserved {
            return Ok(());
        }
        Err(Error::new(SqlState::TOO_MANY_CONNECTIONS, "sorry, too many clients already")
            .with_detail(format!(
                "The server may have {} files open, and keeps some for its data.",
                descriptors::limit()
            ))
            .with_hint("Raise its limit (ulimit -n, LimitNOFILE), or pool connections."))
    }
}
