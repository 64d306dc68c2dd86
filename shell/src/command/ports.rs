//! The check that a port is free, made before a command writes anything.

use crate::exit::{ExitStatus, Failure};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;

/// Binds `address`, which `flag` has named for `what`, or explains why that is not possible.
pub(super) fn try_bind<S>(
    bind: fn(SocketAddr) -> io::Result<S>,
    what: &str,
    flag: &str,
    address: SocketAddr,
) -> Result<S, Failure> {
    bind(address).map_err(|error| {
        let why = match error.kind() {
            ErrorKind::AddrInUse => "the port is taken".to_owned(),
            _ => error.to_string(),
        };
        let any = SocketAddr::new(address.ip(), 0);
        Failure::new(ExitStatus::Failed, format!("cannot listen for {what} on {address}: {why}")).with_hint(format!(
            "Choose another with {flag} ({flag} {any} takes a free port), or stop the program that uses it, \
             which may be a node or a demo that still runs."
        ))
    })
}
