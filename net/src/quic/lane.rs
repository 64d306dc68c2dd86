//! The two long-lived streams of a connection, and the HELLO with which they begin.
//!
//! ```text
//!   dialler   opens Raft lane:     HELLO {version, 0, incarnation}       opens Request lane:  HELLO {version, 1, incarnation}
//!   acceptor  on the Raft lane:    HELLO {version, 0, incarnation}
//! ```
//! The kind in the header of a HELLO is the newest message version that its sender knows ([`ProtocolVersions`]), and the
//! request id is the sender's epoch. Releases from before these fields ignore them, and send 0.

use bincode::{Decode, Encode};
use bytes::Bytes;
use quinn::SendStream;

use crate::codec;
use crate::frame::{FLAG_HELLO, FrameBatch, FrameError, FrameHeader};
use crate::stream::{FrameReader, StreamError};
use crate::transport::{ProtocolVersions, TrafficClass};

/// The version of frames and of HELLO; nodes of different versions refuse each other.
pub(super) const FRAME_PROTOCOL_VERSION: u16 = 1;
const MAX_HELLO_BYTES: usize = 64;

/// QUIC's priorities of the streams: the greatest one with something to send is served.
pub(super) mod rank {
    pub const CONTROL_PRIORITY: i32 = 2;
    pub const RAFT_PRIORITY: i32 = 1;
    pub const REQUEST_PRIORITY: i32 = 0;
    /// Above large calls, since it completes the work that earlier ones have begun.
    pub const BULK_PRIORITY: i32 = -1;
    pub const TRANSFER_PRIORITY: i32 = i32::MIN;

    /// Falls with the frame's number, and starts over after a billion frames.
    pub fn large_frame_priority(number: u32) -> i32 {
        BULK_PRIORITY - 1 - (number % (1 << 30)).cast_signed()
    }
}

/// One of the two long-lived streams.
pub(super) struct LaneStream {
    pub(super) send: SendStream,
    pub(super) reader: FrameReader,
}

/// The content of the first frame of a lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(super) struct LaneHello {
    pub(super) version: u16,
    pub(super) class: u8,
    pub(super) incarnation: u64,
}

impl LaneHello {
    pub(super) fn new(class: TrafficClass, incarnation: u64) -> Self {
        Self { version: FRAME_PROTOCOL_VERSION, class: class as u8, incarnation }
    }
}

/// Writes a HELLO of a node that knows these versions.
pub(super) async fn write_hello(
    send: &mut SendStream,
    hello: LaneHello,
    versions: ProtocolVersions,
) -> Result<(), quinn::WriteError> {
    let mut batch = FrameBatch::default();
    let header =
        FrameHeader { kind: versions.known, request: versions.epoch, flags: FLAG_HELLO, ..FrameHeader::default() };
    batch.push(&header, Bytes::from(codec::encode(&hello)));
    send.write_all_chunks(&mut batch.take()).await
}

/// Reads the stream's first frame, which must be a HELLO. Refuses a peer whose version is not compatible.
pub(super) async fn read_hello(reader: &mut FrameReader, versions: ProtocolVersions) -> Result<LaneHello, StreamError> {
    let frame = reader.next_frame().await?.ok_or(StreamError::Ended)?;
    if !frame.header.has_flag(FLAG_HELLO) {
        return Err(StreamError::Hello("the stream does not begin with a HELLO".to_owned()));
    }
    let hello: LaneHello = codec::decode(&frame.payload, MAX_HELLO_BYTES).map_err(FrameError::Header)?;
    if hello.version != FRAME_PROTOCOL_VERSION {
        return Err(StreamError::Hello(format!(
            "the peer speaks version {}, this node {FRAME_PROTOCOL_VERSION}",
            hello.version
        )));
    }
    if frame.header.request != versions.epoch {
        return Err(StreamError::Epoch { ours: versions.epoch, theirs: frame.header.request });
    }
    versions.incompatibility_reason(frame.header.kind).map_or(Ok(hello), |reason| Err(StreamError::Hello(reason)))
}
