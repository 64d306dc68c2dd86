//! The contents of CopyData after START_REPLICATION.

use super::reader::ReadFields;
use super::{Lsn, MalformedMessage};
use bytes::{Buf, BufMut, Bytes};

/// A message of the sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WalSenderMessage {
    /// Output of the plugin (XLogData).
    Data {
        /// The position of this message.
        start: Lsn,
        /// The sender's newest position; a logical sender repeats `start`.
        end: Lsn,
        /// When it was sent.
        time: i64,
        /// An encoded [`Message`](super::Message). It comes last, so a sender may leave it empty and append to the buffer.
        body: Bytes,
    },
    /// A sign of life.
    Keepalive {
        /// All transactions that end at or below this position have been sent.
        sent: Lsn,
        /// When it was sent.
        time: i64,
        /// Whether the sender is about to give a silent consumer up.
        wants_reply: bool,
    },
}

impl WalSenderMessage {
    /// Appends the message.
    pub fn encode(&self, out: &mut impl BufMut) {
        match self {
            WalSenderMessage::Data { start, end, time, body } => {
                out.put_u8(b'w');
                out.put_u64(start.0);
                out.put_u64(end.0);
                out.put_i64(*time);
                out.put_slice(body);
            }
            WalSenderMessage::Keepalive { sent, time, wants_reply } => {
                out.put_u8(b'k');
                out.put_u64(sent.0);
                out.put_i64(*time);
                out.put_u8(u8::from(*wants_reply));
            }
        }
    }

    /// Reads the contents of one CopyData.
    pub fn decode(mut bytes: Bytes) -> Result<WalSenderMessage, MalformedMessage> {
        Ok(match bytes.try_get_u8()? {
            b'w' => WalSenderMessage::Data {
                start: bytes.lsn()?,
                end: bytes.lsn()?,
                time: bytes.try_get_i64()?,
                body: bytes,
            },
            b'k' => WalSenderMessage::Keepalive {
                sent: bytes.lsn()?,
                time: bytes.try_get_i64()?,
                wants_reply: bytes.try_get_u8()? != 0,
            },
            _ => return Err(MalformedMessage("the sender's message is of an unknown kind")),
        })
    }
}

/// A consumer's report of its progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StandbyStatus {
    /// The position that it has received.
    pub written: Lsn,
    /// The position that it has made durable: the sender may forget all up to there.
    pub flushed: Lsn,
    /// The position that it has applied.
    pub applied: Lsn,
    /// When it was sent.
    pub time: i64,
    /// Whether it asks for a keepalive.
    pub wants_reply: bool,
}

impl StandbyStatus {
    /// Appends the message.
    pub fn encode(&self, out: &mut impl BufMut) {
        out.put_u8(b'r');
        for position in [self.written, self.flushed, self.applied] {
            out.put_u64(position.0);
        }
        out.put_i64(self.time);
        out.put_u8(u8::from(self.wants_reply));
    }

    /// Reads the contents of one CopyData; `None` for the feedback of a hot standby, which concerns no logical sender.
    pub fn decode(mut bytes: Bytes) -> Result<Option<StandbyStatus>, MalformedMessage> {
        match bytes.try_get_u8()? {
            b'r' => Ok(Some(StandbyStatus {
                written: bytes.lsn()?,
                flushed: bytes.lsn()?,
                applied: bytes.lsn()?,
                time: bytes.try_get_i64()?,
                wants_reply: bytes.try_get_u8()? != 0,
            })),
            b'h' => Ok(None),
            _ => Err(MalformedMessage("the consumer's message is of an unknown kind")),
        }
    }
}
