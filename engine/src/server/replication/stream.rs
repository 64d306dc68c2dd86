//! CopyBoth after START_REPLICATION: changes go out, and the consumer's reports come in.
//!
//! ```text
//!   Session::send_changes ── pages ──► write ──► consumer
//!   listen ── requests for a keepalive ──┘   ◄── reports, CopyDone
//! ```
//! All three run side by side, so reports are heard while a write waits, and keepalives are sent while a read does.
//!
//! Invariant: a keepalive never names a position whose transactions follow it in the stream.

use crate::error::{Error, SqlState};
use crate::server::backend::EmptyMessage;
use crate::server::connection::ClientConnection;
use crate::server::disconnect::{ConnectionResult, Disconnect};
use crate::server::frontend::{self, protocol_violation_error};
use crate::server::input::MessageReader;
use crate::server::output::MessageWriter;
use crate::server::registry::RegistryEntry;
use crate::session::{CommandTag, session_terminated_error};
use postgres_protocol::message::backend;
use quorate_exec::publish::{MessagePage, PublicationStream, SlotProgress};
use quorate_exec::settings::milliseconds;
use quorate_exec::wall_to_pg;
use quorate_net::Runtime;
use quorate_pgclient::replication::{StandbyStatus, WalSenderMessage};
use std::pin::pin;
use std::time::Duration;
use tokio::sync::mpsc;

/// The time that a consumer has to read the pages that were under way when its stream ended.
const STREAM_DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
const COPY_BOTH_RESPONSE_TAG: u8 = b'W';

impl ClientConnection {
    /// Serves a stream until either side ends it.
    pub(super) async fn serve_replication_stream(
        &mut self,
        stream: PublicationStream,
        progress: SlotProgress,
    ) -> ConnectionResult<Result<(), Error>> {
        let ended = self.run_copy_both(stream, &progress).await;
        progress.finish().await;
        match ended? {
            Ok(()) => {
                self.output.empty_message(EmptyMessage::CopyDone);
                // libpq expects this tag before that of the command.
                self.output.command_complete(&CommandTag::counted("COPY", 0));
                Ok(Ok(()))
            }
            Err(error) if error.is(SqlState::ADMIN_SHUTDOWN) => Err(Disconnect::Fatal(error)),
            Err(error) => Ok(Err(error)),
        }
    }

    async fn run_copy_both(
        &mut self,
        stream: PublicationStream,
        progress: &SlotProgress,
    ) -> ConnectionResult<Result<(), Error>> {
        let ClientConnection { input, output, session, seat, .. } = self;
        let (session, runtime) = (&*session, session.gateway.runtime.clone());
        let timeout = session.setting("wal_sender_timeout").map_or(0, |value| milliseconds(&value));
        let ((to_writer, pages), (keepalives, requests)) = (mpsc::channel(1), mpsc::channel(1));
        let mut writing = pin!(write(output, pages, requests, progress, &runtime));
        let ended = tokio::select! {
            biased;
            () = seat.clone().wait_until(RegistryEntry::is_draining) => Ok(Err(session_terminated_error())),
            () = session.wait_for_end_reason() => Ok(Err(session.end_reason().unwrap_or_else(session_terminated_error))),
            heard = read_consumer_feedback(input, keepalives, progress, &runtime, Duration::from_millis(timeout)) => match heard {
                Err(Disconnect::Gone) => return Err(Disconnect::Gone),
                heard => heard.map(Ok),
            },
            written = &mut writing => return written.and(Err(Disconnect::Gone)),
            error = session.send_changes(stream, progress, to_writer) => Ok(Err(error)),
        };
        // A write must not be given up halfway if another message follows it.
        runtime.timeout(STREAM_DRAIN_TIMEOUT, writing).await.unwrap_or(Err(Disconnect::Gone))?;
        ended
    }
}

/// Writes pages and keepalives, until the pages end.
async fn write(
    output: &mut MessageWriter,
    mut pages: mpsc::Receiver<MessagePage>,
    mut requests: mpsc::Receiver<bool>,
    progress: &SlotProgress,
    runtime: &Runtime,
) -> ConnectionResult<()> {
    let begun = output.begin_message(COPY_BOTH_RESPONSE_TAG);
    output.buffer.extend_from_slice(&[0; 3]);
    output.finish(begun);
    let mut keepalive = Some(false);
    loop {
        if let Some(wants_reply) = keepalive {
            let begun = output.begin_message(backend::COPY_DATA_TAG);
            let (sent, time) = (progress.sent_lsn(), wall_to_pg(runtime.wall_clock_micros()));
            WalSenderMessage::Keepalive { sent, time, wants_reply }.encode(&mut output.buffer);
            output.finish(begun);
        }
        output.flush().await?;
        keepalive = tokio::select! {
            biased;
            Some(wants_reply) = requests.recv() => Some(wants_reply),
            page = pages.recv() => {
                let Some(page) = page else { return Ok(()) };
                for message in page.messages() {
                    let begun = output.begin_message(backend::COPY_DATA_TAG);
                    output.buffer.extend_from_slice(message);
                    output.finish(begun);
                }
                progress.record_page_sent(&page).then_some(false)
            }
        };
    }
}

/// Takes the consumer's reports until it sends CopyDone. A silent one is asked for a report after half of `timeout`, and given
/// up after all of it, unless that is zero.
async fn read_consumer_feedback(
    input: &mut MessageReader,
    keepalives: mpsc::Sender<bool>,
    progress: &SlotProgress,
    runtime: &Runtime,
    timeout: Duration,
) -> ConnectionResult<()> {
    // A keepalive that still waits for its turn serves this request too.
    let request = |wants_reply| keepalives.try_send(wants_reply).unwrap_or_default();
    loop {
        while let Some(frame) = input.take_frame()? {
            match frame.kind {
                frontend::COPY_DATA_TAG => {
                    let status = StandbyStatus::decode(frame.body)
                        .map_err(|it| Disconnect::Fatal(protocol_violation_error(it.to_string())))?;
                    status.iter().for_each(|status| progress.on_standby_status(status));
                    if status.is_some_and(|status| status.wants_reply) {
                        request(false);
                    }
                }
                frontend::COPY_DONE_TAG => return Ok(()),
                frontend::TERMINATE_TAG => return Err(Disconnect::Gone),
                other => {
                    return Err(Disconnect::Fatal(protocol_violation_error(format!(
                        "invalid standby message type {other}"
                    ))));
                }
            }
        }
        if timeout.is_zero() {
            input.fill().await?;
        } else if let Some(filled) = runtime.timeout(timeout / 2, input.fill()).await {
            filled?;
        } else {
            request(true);
            runtime.timeout(timeout / 2, input.fill()).await.unwrap_or_else(|| {
                tracing::info!("a consumer of logical replication is given up: it was silent for wal_sender_timeout");
                Err(Disconnect::Gone)
            })?;
        }
    }
}
