//! Samples of a span that read none of its data: tables are sampled by their index, memtables while they are written.

use super::LsmEngine;
use super::table::{Table, block_bytes, index_reader, malformed_block_error};
use crate::engine::sample::{KeySample, merge_neighbours};
use crate::{Error, Keyspace, Span, sorted};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::ops::Bound;

/// Bytes of a memtable that one sample stands for, on average.
const MEMTABLE_BYTES_PER_SAMPLE: u64 = 32 << 10;
/// Maximum number of samples kept per table.
const MAX_SAMPLES_PER_TABLE: u64 = 128;
/// A sample of a table stands for at least this many times the bytes of its own key.
const MIN_SAMPLE_BYTES_PER_KEY_BYTE: u64 = 512;

/// The samples of a memtable, by keyspace. A lock is held for one insertion or one span.
#[derive(Default)]
pub(super) struct WriteSamples([Mutex<BTreeMap<Bytes, u64>>; Keyspace::ALL.len()]);

impl WriteSamples {
    /// Samples a write with a probability proportional to its size. The key's hash decides, so a key that is overwritten
    /// counts once.
    pub(super) fn sample_write(&self, keyspace: Keyspace, key: &[u8], hash: u64, value: &[u8]) {
        let bytes = (key.len() + value.len()) as u64;
        if hash % MEMTABLE_BYTES_PER_SAMPLE < bytes {
            self.0[keyspace as usize].lock().insert(Bytes::copy_from_slice(key), bytes.max(MEMTABLE_BYTES_PER_SAMPLE));
        }
    }

    /// Samples a block at even distances.
    pub(super) fn sample_block(&self, keyspace: Keyspace, block: &sorted::SortedBlock) {
        let bytes = block.bytes().len() as u64;
        let count = (bytes.div_ceil(MEMTABLE_BYTES_PER_SAMPLE) as usize).min(block.count());
        let keys = (0..count).map(|sample| block.pair(sample * block.count() / count).0);
        self.0[keyspace as usize].lock().extend(keys.map(|key| (key, bytes / count as u64)));
    }

    /// The key that divides the bytes of a keyspace in halves.
    pub(super) fn median(&self, keyspace: Keyspace) -> Option<Bytes> {
        let samples = self.0[keyspace as usize].lock();
        let (half, mut below) = (samples.values().sum::<u64>() / 2, 0);
        let mut upper = samples.iter().skip_while(|(_, bytes)| {
            below += **bytes;
            below <= half
        });
        upper.next().map(|(key, _)| key.clone())
    }

    fn within(&self, keyspace: Keyspace, span: &Span) -> Vec<KeySample> {
        let bounds = (Bound::Included(span.start.as_slice()), Bound::Excluded(span.end.as_slice()));
        let samples = self.0[keyspace as usize].lock();
        samples.range::<[u8], _>(bounds).map(|(key, bytes)| KeySample { key: key.clone(), bytes: *bytes }).collect()
    }
}

/// Samples a table by the top level of its index, ascending.
pub(super) fn sample_table_index(table: &Table) -> lsm_tree::Result<Vec<KeySample>> {
    let file = table.opened()?;
    let top = &file.top_index;
    let index = index_reader(top)?;
    let key_bytes = top.len() / index.count();
    // Tables of earlier releases have small blocks whatever their keys, and then few entries in each.
    let entries = file.entries / file.data_blocks.max(1);
    let block = block_bytes(key_bytes).min((entries as usize * key_bytes).max(block_bytes(0)));
    let total = (file.data_blocks * block as u64).max(file.data_bytes);
    let bytes = total / index.count() as u64;
    // The keys are copied, so that they do not keep the whole index in memory.
    let sample = |number| Some(KeySample { key: Bytes::copy_from_slice(&top[index.entry(number)?.last_key]), bytes });
    let mut samples = (0..index.count()).map(sample).collect::<Option<Vec<_>>>().ok_or_else(malformed_block_error)?;
    merge_neighbours(
        &mut samples,
        (total / MAX_SAMPLES_PER_TABLE).max(key_bytes as u64 * MIN_SAMPLE_BYTES_PER_KEY_BYTE),
    );
    samples.shrink_to_fit();
    Ok(samples)
}

impl LsmEngine {
    pub(super) fn sample_span(&self, keyspace: Keyspace, span: &Span) -> Result<Vec<KeySample>, Error> {
        if span.start >= span.end {
            return Ok(Vec::new());
        }
        let layers = self.layers();
        let memtables = layers.sealed.iter().chain([&layers.active]);
        let mut samples: Vec<KeySample> =
            memtables.flat_map(|memtable| memtable.samples.within(keyspace, span)).collect();
        for (table, part) in layers.tables.runs(keyspace, span).into_iter().flatten() {
            let of_table = match table.samples() {
                // An estimate can do without one table.
                Err(Error::DamagedTable(_)) => continue,
                other => other?,
            };
            samples.extend(of_table.iter().filter(|sample| part.contains(&sample.key)).cloned());
        }
        Ok(samples)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{EngineSettings, MemoryEngine};
    use crate::{Engine, Op};

    #[test]
    fn samples_weigh_a_span_in_memory_and_in_tables() {
        let directory = tempfile::tempdir().unwrap();
        let lsm = LsmEngine::open(&directory.path().join("state"), &EngineSettings::default()).unwrap();
        let put = |row: u32| Op::Put { keyspace: Keyspace::Data, key: row.to_be_bytes().into(), value: vec![7; 396] };
        let span = Span::new(5_000_u32.to_be_bytes(), 15_000_u32.to_be_bytes());
        for engine in [&lsm as &dyn Engine, &MemoryEngine::new()] {
            let size = || engine.sample(Keyspace::Data, &span).unwrap().iter().map(|sample| sample.bytes).sum::<u64>();
            engine.write((0..20_000).map(put).collect()).unwrap();
            assert!(size().abs_diff(4_000_000) < 800_000, "{}", size());
            engine.persist().unwrap();
            assert!(size().abs_diff(4_000_000) < 400_000, "{}", size());
            engine.discard(Keyspace::Data, &span).unwrap();
            assert_eq!(size(), 0);
        }
    }
}
