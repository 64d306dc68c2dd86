//! Bulk transfers: each on a stream of its own, at the lowest priority.
//!
//! ```text
//!   sender     header frame {kind}   chunk frame ...   chunk frame   LAST frame   (end of stream)
//!   receiver                                                         answer frame (end of stream)
//! ```
//!
//! A chunk is a frame, so it arrives as it was sent. Flow control is the stream's: the sender asks its source for the
//! next chunk only when the previous one has been taken. A receiver that needs no more answers early and stops the
//! stream. A source that fails resets the stream, and the receiver's next chunk is an error.
//!
//! Invariant: a transfer whose LAST frame is missing never looks complete to the receiver.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use quinn::{RecvStream, SendStream, WriteError};

use super::core::TransportCore;
use super::lane::rank;
use super::link::Link;
use crate::frame::{FLAG_LAST_FRAME, FLAG_REFUSED, FrameBatch, FrameHeader, MAX_FRAME_BYTES, MAX_PAYLOAD_BYTES};
use crate::stream::{FrameReader, StreamError};
use crate::transport::{ChunkSource, NetError, PeerId};

const RESET_CODE_CANCELLED: u32 = 1;

/// Sends a transfer and returns the receiver's answer.
pub(super) async fn send(
    link: &Link,
    kind: u16,
    header: Bytes,
    chunks: &mut dyn ChunkSource,
) -> Result<Bytes, NetError> {
    let peer = link.ends.peer;
    let (mut stream, recv) = link.connection.open_bi().await.map_err(|_| NetError::Unreachable { peer })?;
    if stream.set_priority(rank::TRANSFER_PRIORITY).is_err() {
        return Err(NetError::Unreachable { peer });
    }
    match write_all(&mut stream, kind, header, chunks).await {
        // Stopped: the receiver has answered before the end.
        Ok(()) | Err(BulkSendFailure::Stream(WriteError::Stopped(_))) => {}
        Err(BulkSendFailure::Stream(_)) => return Err(NetError::Lost { peer }),
        Err(BulkSendFailure::Source(error)) => {
            if stream.reset(RESET_CODE_CANCELLED.into()).is_err() {
                tracing::trace!(%peer, "the stream of a cancelled transfer had already ended");
            }
            return Err(error);
        }
    }
    match FrameReader::new(recv, MAX_FRAME_BYTES).next_frame().await {
        Ok(Some(frame)) if frame.header.has_flag(FLAG_REFUSED) => {
            Err(NetError::Refused(String::from_utf8_lossy(&frame.payload).into_owned()))
        }
        Ok(Some(frame)) => Ok(frame.payload),
        Ok(None) | Err(StreamError::Gone(_)) => Err(NetError::Lost { peer }),
        Err(error) => {
            link.close_on_protocol_error(&error);
            Err(NetError::Lost { peer })
        }
    }
}

enum BulkSendFailure {
    Stream(WriteError),
    Source(NetError),
}

impl From<WriteError> for BulkSendFailure {
    fn from(error: WriteError) -> Self {
        BulkSendFailure::Stream(error)
    }
}

async fn write_all(
    stream: &mut SendStream,
    kind: u16,
    header: Bytes,
    chunks: &mut dyn ChunkSource,
) -> Result<(), BulkSendFailure> {
    let mut batch = FrameBatch::default();
    batch.push(&FrameHeader { kind, ..FrameHeader::default() }, header);
    while let Some(chunk) = chunks.next().await.map_err(BulkSendFailure::Source)? {
        if chunk.len() > MAX_PAYLOAD_BYTES {
            return Err(BulkSendFailure::Source(NetError::TooLarge { length: chunk.len(), limit: MAX_PAYLOAD_BYTES }));
        }
        batch.push(&FrameHeader::default(), chunk);
        stream.write_all_chunks(&mut batch.take()).await?;
    }
    batch.push(&FrameHeader { flags: FLAG_LAST_FRAME, ..FrameHeader::default() }, Bytes::new());
    stream.write_all_chunks(&mut batch.take()).await?;
    stream.finish().map_err(|_| BulkSendFailure::Stream(WriteError::ClosedStream))
}

/// Takes one transfer that the peer has begun.
pub(super) async fn receive(core: Arc<TransportCore>, link: Arc<Link>, mut send: SendStream, recv: RecvStream) {
    let mut reader = FrameReader::new(recv, MAX_FRAME_BYTES);
    let begin = match reader.next_frame().await {
        Ok(Some(frame)) => frame,
        Ok(None) | Err(StreamError::Gone(_)) => return,
        Err(error) => return link.close_on_protocol_error(&error),
    };
    let peer = link.ends.peer;
    let mut chunks = IncomingChunks { reader, peer, ended: false, broken: None };
    let answer = core.handler.on_bulk(peer, begin.header.kind, begin.payload, &mut chunks).await;
    if let Some(error) = chunks.broken {
        return link.close_on_protocol_error(&error);
    }
    if !chunks.ended {
        chunks.reader.stop();
    }
    let mut batch = FrameBatch::default();
    if answer.len() > MAX_PAYLOAD_BYTES {
        let reason = format!("the answer of {} bytes exceeds the limit of {MAX_PAYLOAD_BYTES}", answer.len());
        batch.push(&FrameHeader { flags: FLAG_REFUSED, ..FrameHeader::default() }, reason.into());
    } else {
        batch.push(&FrameHeader::default(), answer);
    }
    let written = send.write_all_chunks(&mut batch.take()).await;
    if written.is_err() || send.finish().is_err() {
        tracing::debug!(%peer, "the sender of a transfer did not wait for the answer");
    }
}

struct IncomingChunks {
    reader: FrameReader,
    peer: PeerId,
    ended: bool,
    /// The framing error, if the peer sent bytes that are not a frame.
    broken: Option<StreamError>,
}

#[async_trait]
impl ChunkSource for IncomingChunks {
    async fn next(&mut self) -> Result<Option<Bytes>, NetError> {
        if self.ended {
            return Ok(None);
        }
        match self.reader.next_frame().await {
            Ok(Some(frame)) if frame.header.has_flag(FLAG_LAST_FRAME) => {
                self.ended = true;
                Ok(None)
            }
            Ok(Some(frame)) => Ok(Some(frame.payload)),
            Ok(None) | Err(StreamError::Gone(_)) => Err(NetError::Lost { peer: self.peer }),
            Err(error) => {
                self.broken = Some(error);
                Err(NetError::Lost { peer: self.peer })
            }
        }
    }
}
