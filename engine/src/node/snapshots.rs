//! Transfers snapshots of ranges between nodes: read from an engine view, sent over a bulk stream, gathered and given to
//! the store.
//!
//! Reading and gathering touch the disk, so they run on the blocking pool; the receiver's flow control paces them chunk
//! by chunk. A node receives only a few snapshots at a time. Others are refused at once and sent again later: an unread
//! stream would use up the connection's flow-control window for all other traffic.
//!
//! A snapshot that would make the disk full is declined as soon as that shows. Small ones are always taken: a full node
//! that has missed a DROP gets its space back only through the snapshots of the emptied ranges.

use super::health::machines::{DiskRoom, MachineStates};
use bytes::Bytes;
use quorate_net::runtime::Runtime;
use quorate_net::{ChunkSource, ChunkStream, NetError, PeerId, Transport};
use quorate_storage::range::snapshot::{RaftSnapshot, SnapshotError, SnapshotReader, SnapshotWriter};
use quorate_storage::scratch::{ScratchDirectory, Spool};
use quorate_storage::store::{SnapshotRequest, StoreEvent};
use quorate_storage::{Engine, StoreHandle};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Kind of a bulk transfer that carries a snapshot.
pub(crate) const MSG_RAFT_SNAPSHOT: u16 = 0x0101;
/// Maximum number of snapshots that a node receives at a time.
pub(super) const MAX_INCOMING_SNAPSHOTS: usize = 2;
/// Maximum bytes of one snapshot on a node without a disk.
const MAX_IN_MEMORY_SNAPSHOT_BYTES: usize = 2 << 30;
/// Snapshots of up to this many bytes are taken even on a full disk.
const MAX_SMALL_SNAPSHOT_BYTES: u64 = 256 << 10;
/// The pause before a snapshot is retried for which the receiver had no space. It may never fit.
const NO_SPACE_RETRY_PAUSE: Duration = Duration::from_secs(30);
/// The pause before a snapshot is retried for which the receiver was too busy.
const BUSY_RETRY_PAUSE: Duration = Duration::from_millis(50);
/// After a chunk the sender rests this many times as long as reading it took, so that a copy leaves both nodes to their clients.
const CHUNK_PAUSE_TO_READ_RATIO: u32 = 8;
/// The receiver's answer when the store accepted the snapshot.
const REPLY_ACCEPTED: &[u8] = b"taken";
/// The receiver's answer when the store did not want the snapshot.
const REPLY_REFUSED: &[u8] = b"refused";
/// The receiver's answer when there is no space for the snapshot, at least for now.
const REPLY_NO_SPACE: &[u8] = b"no room";
/// The receiver's answer when it is busy with other snapshots.
const REPLY_BUSY: &[u8] = b"busy";

/// Sends the wanted snapshot and tells the store how it went. Snapshots for the same node share `turns`.
pub(crate) async fn send(
    request: SnapshotRequest,
    engine: Arc<dyn Engine>,
    store: StoreHandle,
    transport: Arc<dyn Transport>,
    runtime: Runtime,
    turns: Arc<Semaphore>,
) {
    let turn = turns.acquire_owned().await.ok();
    let ok = match send_chunks(&request, engine, transport.as_ref(), &runtime, turn).await {
        Ok(taken) => taken,
        Err(error) => {
            tracing::warn!(range = %request.range, node = %request.node, %error, "a snapshot was not delivered");
            false
        }
    };
    store.send(StoreEvent::SnapshotSent { range: request.range, to: request.to, ok });
}

async fn send_chunks(
    request: &SnapshotRequest,
    engine: Arc<dyn Engine>,
    transport: &dyn Transport,
    runtime: &Runtime,
    turn: Option<OwnedSemaphorePermit>,
) -> Result<bool, NetError> {
    let opened = {
        let request = request.clone();
        run_blocking(runtime, move || {
            SnapshotReader::open(engine.view(), request.range, request.from, request.to, request.term)
        })
        .await?
    };
    let Some(reader) = opened.map_err(|error| NetError::Cancelled(error.to_string()))? else {
        return Ok(false);
    };
    let mut chunks = SnapshotChunkSource { reader: Some(reader), runtime: runtime.clone() };
    let answer = transport.send_bulk(PeerId(request.node.0), MSG_RAFT_SNAPSHOT, Bytes::new(), &mut chunks).await?;
    // Drop the reader before pausing: it holds a view of the engine.
    drop(chunks);
    if answer == REPLY_BUSY {
        runtime.sleep(BUSY_RETRY_PAUSE).await;
    } else if answer == REPLY_NO_SPACE {
        tracing::warn!(range = %request.range, node = %request.node, "the receiver has no room for a snapshot");
        // Give up the turn during the pause, since smaller snapshots may fit.
        drop(turn);
        runtime.sleep(NO_SPACE_RETRY_PAUSE).await;
    }
    Ok(answer == REPLY_ACCEPTED)
}

struct SnapshotChunkSource {
    reader: Option<SnapshotReader>,
    runtime: Runtime,
}

#[async_trait::async_trait]
impl ChunkSource for SnapshotChunkSource {
    async fn next(&mut self) -> Result<Option<Bytes>, NetError> {
        let Some(mut reader) = self.reader.take() else {
            return Ok(None);
        };
        let began = self.runtime.now();
        let (reader, chunk) = run_blocking(&self.runtime, move || {
            let chunk = reader.next_chunk();
            (reader, chunk)
        })
        .await?;
        let chunk = chunk.map_err(|error| NetError::Cancelled(error.to_string()))?;
        self.reader = Some(reader);
        let rest = ((self.runtime.now() - began) * CHUNK_PAUSE_TO_READ_RATIO).min(BUSY_RETRY_PAUSE);
        if !rest.is_zero() {
            self.runtime.sleep(rest).await;
        }
        Ok(chunk.map(Bytes::from))
    }
}

async fn run_blocking<T: Send + 'static>(
    runtime: &Runtime,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, NetError> {
    runtime.run_blocking(work).await.ok_or_else(|| NetError::Cancelled("reading a snapshot panicked".into()))
}

/// Receives snapshots, a few at a time.
pub(crate) struct SnapshotReceiver {
    store: StoreHandle,
    /// The disk space in which snapshots are gathered; without it they are gathered in memory.
    scratch: Option<Arc<ScratchDirectory>>,
    machines: Arc<MachineStates>,
    runtime: Runtime,
    /// One permit for each snapshot until it is in the engine.
    places: Arc<Semaphore>,
}

impl SnapshotReceiver {
    pub(crate) fn new(
        store: StoreHandle,
        scratch: Option<Arc<ScratchDirectory>>,
        machines: Arc<MachineStates>,
        runtime: Runtime,
    ) -> SnapshotReceiver {
        SnapshotReceiver { store, scratch, machines, runtime, places: Arc::new(Semaphore::new(MAX_INCOMING_SNAPSHOTS)) }
    }

    /// Gathers a snapshot from a peer and gives it to the store. Returns the answer for the sender.
    pub(crate) async fn receive(&self, from: PeerId, chunks: &mut dyn ChunkStream) -> Bytes {
        match self.assemble_snapshot(chunks).await {
            Ok(SnapshotAssemblyOutcome::Whole(snapshot)) => {
                let taken = self.store.install_snapshot(*snapshot).await;
                Bytes::from_static(if taken { REPLY_ACCEPTED } else { REPLY_REFUSED })
            }
            Ok(SnapshotAssemblyOutcome::Unwanted) => Bytes::from_static(REPLY_REFUSED),
            Ok(SnapshotAssemblyOutcome::Busy) => Bytes::from_static(REPLY_BUSY),
            Ok(SnapshotAssemblyOutcome::NoRoom(error)) => {
                tracing::warn!(%from, %error, "a snapshot was not taken");
                Bytes::from_static(REPLY_NO_SPACE)
            }
            Ok(SnapshotAssemblyOutcome::Incomplete) => Bytes::from_static(b"incomplete"),
            Err(error) => {
                tracing::warn!(%from, %error, "a snapshot was dropped");
                Bytes::from_static(b"damaged")
            }
        }
    }

    async fn assemble_snapshot(&self, chunks: &mut dyn ChunkStream) -> Result<SnapshotAssemblyOutcome, String> {
        let Ok(place) = self.places.clone().try_acquire_owned() else { return Ok(SnapshotAssemblyOutcome::Busy) };
        let (limit, spool) = match &self.scratch {
            None => (MAX_IN_MEMORY_SNAPSHOT_BYTES, Ok(Spool::default())),
            Some(scratch) => (usize::MAX, scratch.spool()),
        };
        let mut writer = match spool {
            Ok(spool) => SnapshotWriter::new(limit, spool),
            Err(error) => return Ok(SnapshotAssemblyOutcome::NoRoom(error.to_string())),
        };
        let disk_before = self.machines.own_disk();
        let mut received = 0;
        while let Some(chunk) = chunks.next().await.map_err(|error| error.to_string())? {
            // Clients and another snapshot may have taken space meanwhile.
            received += chunk.len() as u64;
            let room = disk_before.room_for(received).max(self.machines.own_disk().room_for(0));
            if room == DiskRoom::None && received > MAX_SMALL_SNAPSHOT_BYTES {
                return Ok(SnapshotAssemblyOutcome::NoRoom("it would fill the disk".to_owned()));
            }
            let begins = writer.header().is_none();
            let pushed;
            (writer, pushed) = run_blocking(&self.runtime, move || {
                let pushed = writer.push(&chunk);
                (writer, pushed)
            })
            .await
            .map_err(|error| error.to_string())?;
            match pushed {
                Ok(None) => {}
                Ok(Some(mut snapshot)) => {
                    snapshot.room = Some(place);
                    return Ok(SnapshotAssemblyOutcome::Whole(Box::new(snapshot)));
                }
                Err(error @ (SnapshotError::TooLarge(_) | SnapshotError::NoRoom(_))) => {
                    return Ok(SnapshotAssemblyOutcome::NoRoom(error.to_string()));
                }
                Err(error) => return Err(error.to_string()),
            }
            if let Some(header) = writer.header().filter(|_| begins)
                && !self.store.offer_snapshot(header.clone()).await
            {
                return Ok(SnapshotAssemblyOutcome::Unwanted);
            }
        }
        Ok(SnapshotAssemblyOutcome::Incomplete)
    }
}

enum SnapshotAssemblyOutcome {
    Whole(Box<RaftSnapshot>),
    /// The store does not want what the header announces; the rest was not received.
    Unwanted,
    Busy,
    /// There is no space for the snapshot, for this reason.
    NoRoom(String),
    Incomplete,
}

/// Kind of a one-way message that carries an envelope of Raft messages.
pub const RAFT: u16 = 0x0102;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::health::machines::DiskReport;
    use crate::node::upkeep::space::FreeSpaceLevel;
    use quorate_net::ChunkList;
    use quorate_storage::engine::MemoryEngine;
    use quorate_storage::log::MemoryLog;
    use quorate_storage::store::{Store, StoreSettings};
    use quorate_storage::{NodeId, RangeDescriptor, RangeId, ReplicaDescriptor, ReplicaId, ReplicaRole, Span};

    #[tokio::test]
    async fn a_full_disk_takes_only_a_small_snapshot_which_keeps_its_place() {
        let (engine, log) = (Arc::new(MemoryEngine::new()), Arc::new(MemoryLog::new()));
        let mut opened = Store::open(NodeId(1), engine.clone(), log, StoreSettings::default()).unwrap();
        let member = |id| ReplicaDescriptor { node: NodeId(id), replica: ReplicaId(id), role: ReplicaRole::Voter };
        let descriptor = RangeDescriptor {
            id: RangeId(4),
            span: Span::new([0x10], [0xff]),
            generation: 1,
            conf_ver: 1,
            replicas: vec![member(1), member(2)],
            next_replica: ReplicaId(3),
        };
        opened.store.bootstrap(&[descriptor]).unwrap();
        let reader = SnapshotReader::open(engine.view(), RangeId(4), ReplicaId(1), ReplicaId(2), 1);
        let mut reader = reader.unwrap().unwrap();
        let mut chunks: ChunkList = std::iter::from_fn(|| reader.next_chunk().unwrap()).map(Bytes::from).collect();

        let directory = tempfile::tempdir().unwrap();
        let scratch = ScratchDirectory::open(directory.path().join("scratch")).unwrap();
        let machines = Arc::new(MachineStates::new(NodeId(1), Runtime::seeded(1)));
        let receiver =
            SnapshotReceiver::new(opened.handle, Some(Arc::new(scratch)), machines.clone(), Runtime::seeded(1));
        let mut inbox = opened.inbox;
        let mut torn = ChunkList::from_iter([Bytes::from(vec![0; 100])]);
        assert_eq!(receiver.receive(PeerId(2), &mut torn).await, b"damaged"[..]);
        assert_eq!(receiver.places.available_permits(), MAX_INCOMING_SNAPSHOTS);
        let full = DiskReport { level: FreeSpaceLevel::Full, capacity: 1 << 30, available: 1 << 20, reserve: 1 << 26 };
        machines.set_own_disk(full);
        let mut large = ChunkList::from_iter([Bytes::from(vec![0; 1 << 20])]);
        assert_eq!(receiver.receive(PeerId(2), &mut large).await, REPLY_NO_SPACE);
        let taking = async {
            loop {
                inbox.ready().await;
                for event in inbox.drain() {
                    match event {
                        StoreEvent::SnapshotOffered { reply, .. } => reply.send(true).unwrap(),
                        StoreEvent::SnapshotArrived { snapshot, reply } => {
                            reply.send(true).unwrap();
                            return snapshot;
                        }
                        other => panic!("{other:?}"),
                    }
                }
            }
        };
        let (answer, snapshot) = futures::join!(receiver.receive(PeerId(2), &mut chunks), taking);
        assert_eq!(answer, REPLY_ACCEPTED);
        assert_eq!(receiver.places.available_permits(), MAX_INCOMING_SNAPSHOTS - 1);
        let taken = receiver.places.clone().try_acquire_many_owned(MAX_INCOMING_SNAPSHOTS as u32 - 1);
        assert_eq!(receiver.receive(PeerId(2), &mut ChunkList::default()).await, REPLY_BUSY);
        drop((snapshot, taken));
        assert_eq!(receiver.places.available_permits(), MAX_INCOMING_SNAPSHOTS);
    }
}
