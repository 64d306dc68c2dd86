//! A future is copied into each that awaits it, so those of the hot path stay small.

use super::connection::ClientConnection;
use super::input::Frame;
use crate::session::{ExecuteMode, Execution, Prepared, Session};
use std::sync::Arc;

/// The size of the result of a call, which is never made.
fn size_of_result<A, B, F>(_call: impl FnOnce(A, B) -> F) -> usize {
    size_of::<F>()
}

#[test]
fn futures_of_the_hot_path_are_small() {
    let execute = size_of_result(|session: &'static mut Session, prepared: &'static Arc<Prepared>| {
        session.execute(prepared, Vec::new(), ExecuteMode::Autocommit)
    });
    let fetch =
        size_of_result(|session: &'static mut Session, execution: &'static mut Execution| session.fetch(execution, 0));
    let extended = size_of_result(|connection: &'static mut ClientConnection, frame: &'static Frame| {
        connection.handle_extended_message(frame)
    });
    let sizes = [("execute", execute), ("fetch", fetch), ("extended", extended)];
    assert!(sizes.iter().all(|(_, size)| *size <= 2560), "{sizes:?}");
}
