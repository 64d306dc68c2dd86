//! Long messages, which are charged to the node's memory before their rest is read.
//!
//! ```text
//!   first piece ─► wait for memory ─► read the rest ─► dispatch ─► the charge ends, or goes to the portal
//!                       │ 53200, 57014      │ 53200: the client stalls while memory is short
//!                       └───────────────────┴─► the error answers the message, and the rest is ignored as CopyData
//! ```
//! A waiting message stays in the socket. CopyData needs no charge here, because COPY takes it piece by piece.

use super::Frame;
use crate::error::{Error, Result, SqlState};
use crate::server::connection::{ClientConnection, ClientEvent};
use crate::server::disconnect::{ConnectionResult, Disconnect};
use crate::server::encoding::{max_transcoded_bytes, transcode_to_utf8};
use crate::server::frontend;
use crate::session::Gateway;
use quorate_exec::{TransitCharge, TransitSize};
use std::pin::pin;
use std::time::Duration;

/// A message is charged for its buffer and for its decoded values. The buffer's part then covers the encoded row.
const CHARGE_FACTOR: usize = 2;
/// An estimate of the memory for each byte of SQL text, or of arrays and documents.
const EXPANSION_FACTOR: usize = 8;
/// The time in which the next piece of a message must arrive while memory is short.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);

impl ClientConnection {
    /// Answers a long message, of which `rest` bytes follow the piece `first`.
    #[crate::boxed]
    pub(in crate::server) async fn dispatch_long_message(&mut self, first: Frame, rest: usize) -> ConnectionResult<()> {
        let kind = first.kind;
        if self.skipping || kind == frontend::COPY_DATA_TAG {
            return Ok(());
        }
        // The message may need the memory of the objects that it replaces, and they end even if it is refused.
        let is_unnamed = first.body.starts_with(&[0]);
        match kind {
            frontend::QUERY_TAG => self.drop_unnamed_objects().await,
            frontend::PARSE_TAG if is_unnamed => self.names.remove_statement(""),
            frontend::BIND_TAG if is_unnamed => self.drop_unnamed_portal().await,
            _ => {}
        }
        match self.receive_long_message(first, rest).await? {
            Ok((frame, charge)) => {
                self.message_charge = Some(charge);
                let dispatched = self.dispatch(frame).await;
                self.message_charge = None;
                dispatched
            }
            Err(error) => self.refuse_message(kind, error).await,
        }
    }

    /// The whole message in UTF-8, with its charge.
    async fn receive_long_message(
        &mut self,
        first: Frame,
        rest: usize,
    ) -> ConnectionResult<Result<(Frame, TransitCharge)>> {
        let length = first.body.len() + rest;
        let mut charge = match self.wait_for_memory(&first, length).await? {
            Ok(charge) => charge,
            Err(error) => return Ok(Err(error)),
        };

        // Collect the pieces.
        let mut body = Vec::with_capacity(length);
        body.extend_from_slice(&first.body);
        let gateway = self.session.gateway.clone();
        while body.len() < length {
            let stalled = pin!(wait_for_stall(&gateway));
            match self.next_frame(Some(stalled), true).await? {
                ClientEvent::Frame(piece) => body.extend_from_slice(&piece.body),
                ClientEvent::Stopped(why) => return Ok(Err(why)),
                ClientEvent::Goodbye => return Err(Disconnect::Gone),
            }
        }

        // Text in another encoding may grow.
        let encoding = self.output.encoding;
        if let Err(error) = charge.grow_to(length + max_transcoded_bytes(encoding, &body)) {
            return Ok(Err(error));
        }
        let frame = transcode_to_utf8(encoding, Frame { kind: first.kind, body: body.into(), rest: None });
        Ok(charge.grow_to(CHARGE_FACTOR * frame.body.len()).map(|()| (frame, charge)))
    }

    async fn wait_for_memory(&mut self, first: &Frame, length: usize) -> ConnectionResult<Result<TransitCharge>> {
        let factor = if self.may_expand(first) { EXPANSION_FACTOR } else { CHARGE_FACTOR };
        let size = TransitSize { bytes: CHARGE_FACTOR * length, weight: factor * length };
        self.output.flush_if_requested().await?;
        self.session.begin_shared_statement();
        Ok(self.session.wait_for_message_memory(size).await)
    }

    /// Whether a message may take many times its length once it is decoded.
    fn may_expand(&self, first: &Frame) -> bool {
        first.kind != frontend::BIND_TAG
            || frontend::parse_bound_statement_name(&first.body)
                .and_then(|name| self.names.statement(name, &self.session))
                .is_ok_and(|statement| statement.params_may_expand)
    }

    /// Answers a message with an error, as if its statement had failed.
    async fn refuse_message(&mut self, kind: u8, error: Error) -> ConnectionResult<()> {
        self.session.end_shared_statement();
        // The transaction fails, so no portal can start in it.
        self.names.just_bound = None;
        if kind != frontend::QUERY_TAG {
            return self.report_if_failed(Err(error.into()));
        }
        let succeeded = self.fail_simple_query(&error, None)?;
        self.finish_simple_query(succeeded).await
    }
}

/// Waits until a client has been silent for too long while others need the memory of its message.
async fn wait_for_stall(gateway: &Gateway) -> Error {
    loop {
        gateway.runtime.sleep(STALL_TIMEOUT).await;
        if gateway.memory.is_short() {
            return Error::new(SqlState::OUT_OF_MEMORY, "out of memory for a message that arrives too slowly")
                .with_detail("The client stopped in the middle of a long message while the node was short of memory.")
                .with_hint("Send the statement again.");
        }
    }
}
