//! COPY FROM STDIN: the client sends data until it says that they are complete, or gives up.

use super::connection::{ClientConnection, ClientEvent, unknown_message_error};
use super::disconnect::{ConnectionResult, Disconnect};
use super::frontend::{self, protocol_violation_error};
use super::input::Frame;
use super::simple::{MessageSink, StatementEffects};
use crate::error::Error;
use crate::session::CopyIn;
use pgwire::messages::{copy, extendedquery, simplequery};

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
        self.output.copy_in(copy.is_binary(), copy.columns())?;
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
            let frame = match self.next_frame(Some(stopped.as_mut())).await? {
                ClientEvent::Frame(frame) => frame,
                ClientEvent::Goodbye => return Err(Disconnect::Gone),
                ClientEvent::Stopped(why) => return Ok(Err(why)),
            };
            let end = match frame.kind {
                copy::MESSAGE_TYPE_BYTE_COPY_DATA => {
                    piece.extend_from_slice(&frame.body);
                    let more = self.input.peek() == Some(copy::MESSAGE_TYPE_BYTE_COPY_DATA);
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
        copy::MESSAGE_TYPE_BYTE_COPY_DONE => Ok(Some(CopyInEnd::Done)),
        copy::MESSAGE_TYPE_BYTE_COPY_FAIL => {
            frontend::parse_copy_fail(&frame.body).map(|reason| Some(CopyInEnd::GivenUp(reason.to_owned())))
        }
        extendedquery::MESSAGE_TYPE_BYTE_FLUSH | extendedquery::MESSAGE_TYPE_BYTE_SYNC => Ok(None),
        simplequery::MESSAGE_TYPE_BYTE_QUERY
        | extendedquery::MESSAGE_TYPE_BYTE_PARSE
        | extendedquery::MESSAGE_TYPE_BYTE_BIND
        | extendedquery::MESSAGE_TYPE_BYTE_DESCRIBE
        | extendedquery::MESSAGE_TYPE_BYTE_EXECUTE
        | extendedquery::MESSAGE_TYPE_BYTE_CLOSE => Err(protocol_violation_error(format!(
            "unexpected message type 0x{:02X} during COPY from stdin",
            frame.kind
        ))),
        other => return Err(unknown_message_error(other)),
    })
}
