//! COPY FROM STDIN: the client sends data until it says that they are complete, or gives up.

use super::connection::{ClientConnection, ClientEvent, unknown_message_error};
use super::disconnect::{ConnectionResult, Disconnect};
use super::frontend::{self, protocol_violation_error};
use super::input::Frame;
use super::simple::{MessageSink, StatementEffects};
use crate::error::Error;
use crate::session::CopyIn;

/// Data are handed to the session in pieces of about this size, however small the client's messages are.
const COPY_CHUNK_BYTES: usize = 64 << 10;

/// How the client's data ended.
enum CopyInEnd {
    Done,
    GivenUp(String),
}

impl ClientConnection {
    /// Feeds a COPY its data. Returns the next COPY, if the same text holds another.
    pub(super) async fn copy_in(
        &mut self,
        mut copy: CopyIn,
    ) -> ConnectionResult<Result<(Option<CopyIn>, StatementEffects), Error>> {
        self.output.copy_in(copy.is_binary(), copy.columns());
        match self.receive_copy_data(&mut copy).await? {
            Err(error) => {
                self.session.copy_abort(copy).await;
                Ok(Err(error))
            }
            Ok(CopyInEnd::GivenUp(reason)) => Ok(Err(Box::pin(self.session.copy_fail(copy, &reason)).await)),
            Ok(CopyInEnd::Done) => {
                let mut sink = MessageSink::new(&mut self.output, true);
                let outcome = Box::pin(self.session.copy_done(copy, &mut sink)).await;
                let effects = sink.into_effects()?;
                Ok(outcome.map(|next| (next, effects)))
            }
        }
    }

    async fn receive_copy_data(&mut self, copy: &mut CopyIn) -> ConnectionResult<Result<CopyInEnd, Error>> {
        let mut piece = Vec::new();
        let mut stopped = std::pin::pin!(self.session.wait_for_copy_stop(copy));
        loop {
            let frame = match self.next_frame(Some(stopped.as_mut()), false).await? {
                ClientEvent::Frame(frame) => frame,
                ClientEvent::Goodbye => return Err(Disconnect::Gone),
                ClientEvent::Stopped(why) => return Ok(Err(why)),
            };
            let end = match frame.kind {
                frontend::COPY_DATA_TAG => {
                    piece.extend_from_slice(&frame.body);
                    let more = self.input.peek() == Some(frontend::COPY_DATA_TAG);
                    if more && piece.len() < COPY_CHUNK_BYTES {
                        continue;
                    }
                    None
                }
                _ => match parse_copy_end(&frame)? {
                    Ok(None) => continue,
                    Ok(end) => end,
                    Err(error) => return Ok(Err(error)),
                },
            };
            if !piece.is_empty() && !matches!(end, Some(CopyInEnd::GivenUp(_))) {
                if let Err(error) = Box::pin(self.session.copy_data(copy, &piece)).await {
                    return Ok(Err(error));
                }
                piece.clear();
            }
            if let Some(end) = end {
                return Ok(Ok(end));
            }
        }
    }
}

/// Interprets a message without data that arrives during a COPY.
fn parse_copy_end(frame: &Frame) -> ConnectionResult<Result<Option<CopyInEnd>, Error>> {
    Ok(match frame.kind {
        frontend::COPY_DONE_TAG => Ok(Some(CopyInEnd::Done)),
        frontend::COPY_FAIL_TAG => {
            frontend::parse_copy_fail(&frame.body).map(|reason| Some(CopyInEnd::GivenUp(reason.to_owned())))
        }
        frontend::FLUSH_TAG | frontend::SYNC_TAG => Ok(None),
        frontend::QUERY_TAG
        | frontend::PARSE_TAG
        | frontend::BIND_TAG
        | frontend::DESCRIBE_TAG
        | frontend::EXECUTE_TAG
        | frontend::CLOSE_TAG => Err(protocol_violation_error(format!(
            "unexpected message type 0x{:02X} during COPY from stdin",
            frame.kind
        ))),
        other => return Err(unknown_message_error(other)),
    })
}
