//! The contents of manifests and pieces, and the writer that cuts rows into pieces. `FORMAT.md` has the bytes.

use super::archive::{Archive, PIECES_FOLDER, interrupted_error};
use super::chain::ManifestName;
use super::seal::Checksum;
use crate::error::Result;
use bincode::{Decode, Encode};
use bytes::{Buf, Bytes};
use quorate_exec::StorageAndIndexId;
use quorate_types::row::TableKeyPrefix;
use std::collections::VecDeque;
use std::sync::Arc;
use tokio_util::task::AbortOnDropHandle;

/// The size before compression at which a piece is full.
const TARGET_PIECE_BYTES: usize = 8 << 20;
/// Maximum number of pieces that are sealed and written while the next one is read.
const MAX_PIECES_IN_FLIGHT: usize = 3;
/// Stored instead of a value's length, for a deletion.
const TOMBSTONE_LENGTH: u32 = u32::MAX;

/// One base or layer.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(in crate::backup) struct Manifest {
    /// The cluster version that its descriptors and rows may need.
    pub version: u16,
    pub link: ManifestName,
    /// Times, each with the greatest ID that was handed out by then.
    pub marks: Vec<(u64, u64)>,
    /// Key, ID and value of the catalog's rows, ascending by ID.
    pub catalog: Vec<(Vec<u8>, u64, Option<Vec<u8>>)>,
    /// The counters of sequences as they were after `upto`, where they differ from those at its beginning.
    pub counters: Vec<(Vec<u8>, Vec<u8>)>,
    /// The settings of the cluster that are not at their defaults.
    pub settings: Vec<(String, String)>,
    /// The pieces, in the order in which they are applied.
    pub pieces: Vec<DataFile>,
}

/// An object with versions of rows.
#[derive(Clone, Debug, Encode, Decode)]
pub(in crate::backup) struct DataFile {
    pub name: String,
    pub bytes: u64,
    pub checksum: Checksum,
    pub versions: u64,
    /// The primary indexes that it has versions of.
    pub indexes: Vec<StorageAndIndexId>,
}

impl DataFile {
    pub fn path(&self, source: &str) -> String {
        format!("{source}/{PIECES_FOLDER}/{}", self.name)
    }

    /// The `upto` and `after` of the manifest that a piece of this name belongs to, and the time at which that was begun.
    pub fn origin(name: &str) -> Option<((u64, u64), u64)> {
        let mut numbers = name.split('-').map(|field| field.parse().ok());
        Some(((numbers.next()??, numbers.next()??), numbers.next()??))
    }
}

/// The key, ID and value of each version in a piece; `None` if the bytes are malformed.
pub(in crate::backup) fn decode_versions(mut rest: Bytes) -> Option<Vec<(Bytes, u64, Option<Bytes>)>> {
    let mut versions = Vec::new();
    while !rest.is_empty() {
        let (id, key, value) = (rest.try_get_u64_le().ok()?, rest.try_get_u16_le().ok()?, rest.try_get_u32_le().ok()?);
        let mut take = |length: usize| (length <= rest.len()).then(|| rest.split_to(length));
        let key = take(key.into())?;
        versions.push((key, id, if value == TOMBSTONE_LENGTH { None } else { Some(take(value as usize)?) }));
    }
    Some(versions)
}

/// Writes the pieces of one manifest. The pieces of an abandoned attempt are deleted, as far as the store allows.
pub(in crate::backup) struct PieceWriter {
    archive: Arc<Archive>,
    source: String,
    stem: String,
    buffer: Vec<u8>,
    versions: u64,
    indexes: Vec<StorageAndIndexId>,
    writing: VecDeque<AbortOnDropHandle<Result<DataFile>>>,
    written: Vec<DataFile>,
    /// The paths of all pieces that were begun.
    begun: Vec<String>,
}

impl PieceWriter {
    /// A writer whose pieces are dated `now`.
    pub fn new(archive: &Arc<Archive>, source: &str, link: &ManifestName, now: u64) -> PieceWriter {
        let attempt = archive.runtime.random_u64() as u32;
        PieceWriter {
            archive: archive.clone(),
            source: source.to_owned(),
            stem: format!("{:020}-{}-{now}-{attempt:08x}", link.upto, link.after),
            buffer: Vec::new(),
            versions: 0,
            indexes: Vec::new(),
            writing: VecDeque::new(),
            written: Vec::new(),
            begun: Vec::new(),
        }
    }

    pub fn push(&mut self, key: &[u8], id: u64, value: Option<&[u8]>) {
        self.buffer.extend_from_slice(&id.to_le_bytes());
        self.buffer.extend_from_slice(&(key.len() as u16).to_le_bytes());
        self.buffer.extend_from_slice(&value.map_or(TOMBSTONE_LENGTH, |value| value.len() as u32).to_le_bytes());
        self.buffer.extend_from_slice(key);
        self.buffer.extend_from_slice(value.unwrap_or_default());
        self.versions += 1;
        let index = TableKeyPrefix::parse(key).map(|(storage, index, _)| (storage, index));
        if index != self.indexes.last().copied() {
            self.indexes.extend(index);
        }
    }

    /// Begins to write the piece if it is full, and lets other tasks run.
    pub async fn make_room(&mut self) -> Result<()> {
        if self.buffer.len() >= TARGET_PIECE_BYTES {
            self.begin_piece();
            self.wait_for_in_flight(MAX_PIECES_IN_FLIGHT).await?;
        }
        tokio::task::yield_now().await;
        Ok(())
    }

    fn begin_piece(&mut self) {
        let piece = DataFile {
            name: format!("{}-{}", self.stem, self.begun.len()),
            bytes: 0,
            checksum: Checksum::default(),
            versions: std::mem::take(&mut self.versions),
            indexes: std::mem::take(&mut self.indexes),
        };
        let (archive, path, plain) = (self.archive.clone(), piece.path(&self.source), std::mem::take(&mut self.buffer));
        self.begun.push(path.clone());
        let write = async move {
            archive.write(&path, plain).await.map(|(bytes, checksum)| DataFile { bytes, checksum, ..piece })
        };
        self.writing.push_back(AbortOnDropHandle::new(self.archive.runtime.spawn(write)));
    }

    async fn wait_for_in_flight(&mut self, most: usize) -> Result<()> {
        while self.writing.len() > most
            && let Some(write) = self.writing.pop_front()
        {
            self.written.push(write.await.map_err(|_| interrupted_error())??);
        }
        Ok(())
    }

    /// Writes the last piece. From here on the pieces are kept: a manifest may reach the store even if its write fails.
    pub async fn finish(&mut self) -> Result<Vec<DataFile>> {
        if self.versions > 0 {
            self.begin_piece();
        }
        self.wait_for_in_flight(0).await?;
        self.begun.clear();
        Ok(std::mem::take(&mut self.written))
    }

    /// Deletes the pieces after a failure, so that a full store gets its space back at once.
    pub async fn discard(&mut self) {
        while self.wait_for_in_flight(0).await.is_err() {}
        delete(self.archive.clone(), std::mem::take(&mut self.begun)).await;
    }
}

impl Drop for PieceWriter {
    fn drop(&mut self) {
        if !self.begun.is_empty() {
            self.archive.runtime.try_spawn(delete(self.archive.clone(), std::mem::take(&mut self.begun)));
        }
    }
}

async fn delete(archive: Arc<Archive>, paths: Vec<String>) {
    for path in paths {
        if let Err(error) = archive.delete(&path).await {
            return tracing::debug!(%error, "pieces without a manifest are left to the expiry");
        }
    }
}
