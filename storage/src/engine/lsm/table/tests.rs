//! Our parser against the blocks that lsm-tree writes.

use super::block_format::{BlockReader, IndexReader, KeyEntry};
use crate::engine::lsm::cursor::MergeInputEntry;
use lsm_tree::table::{BlockHandle, BlockOffset, DataBlock, IndexBlock, KeyedBlockHandle};
use lsm_tree::{InternalValue, ValueType};
use proptest::collection::{btree_map, btree_set, vec};
use proptest::prelude::*;
use std::collections::BTreeMap;

type Entries = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

const BATCH: u64 = 300;

fn data_block(entries: &Entries, restart_interval: u8) -> Vec<u8> {
    data_block_of_batch(entries, restart_interval, BATCH)
}

fn data_block_of_batch(entries: &Entries, restart_interval: u8, batch: u64) -> Vec<u8> {
    let entry = |(key, value): (&Vec<u8>, &Option<Vec<u8>>)| match value {
        Some(value) => InternalValue::from_components(key.clone(), value.clone(), batch, ValueType::Value),
        None => InternalValue::new_tombstone(key.clone(), batch),
    };
    DataBlock::encode_into_vec(&Vec::from_iter(entries.iter().map(entry)), restart_interval, 0.0).unwrap()
}

/// An index whose blocks have 200 bytes each.
fn index_block<'a>(last_keys: impl Iterator<Item = &'a Vec<u8>>) -> Vec<u8> {
    let handle = |(number, key): (u64, &Vec<u8>)| {
        KeyedBlockHandle::new(key.clone().into(), BATCH, BlockHandle::new(BlockOffset(200 * number), 200))
    };
    IndexBlock::encode_into_vec(&Vec::from_iter((0..).zip(last_keys).map(handle))).unwrap()
}

fn three_entries() -> Entries {
    let entries = [("ab", Some("x")), ("ac", None), ("b", Some("yz"))];
    entries.into_iter().map(|(key, value)| (key.into(), value.map(Vec::from))).collect()
}

/// Seeks ascending keys with one reader, as a lookup does; `None` if the block is malformed.
fn seek_all(block: &[u8], keys: impl Iterator<Item = Vec<u8>>) -> Option<Entries> {
    let mut reader = BlockReader::start_of(block)?;
    let mut restart_key = 0..0;
    let mut found = Entries::new();
    for key in keys {
        let result = reader.seek(block, &block[restart_key.clone()], &key)?;
        restart_key = result.restart_key.unwrap_or(restart_key);
        match result.entry {
            KeyEntry::Value(value) => drop(found.insert(key, Some(block[value].to_vec()))),
            KeyEntry::Deletion => drop(found.insert(key, None)),
            KeyEntry::Missing => {}
        }
    }
    Some(found)
}

/// If this fails after an update of lsm-tree, the parser must learn the new layout and keep the old one.
#[test]
fn lsm_tree_writes_the_layout_that_is_parsed() {
    let trailer = |interval: u8, restarts: u8, offsets_start: u8| {
        let fields = [interval, 2, restarts, 0, 0, 0, offsets_start, 0, 0, 0];
        // No hash index, keys that share prefixes, no fixed sizes, and three entries.
        [&fields[..], &[0; 8], &[1], &[0; 8], &[3, 0, 0, 0]].concat()
    };
    let data: [&[u8]; 6] = [
        b"\x00\xac\x02\x02ab\x01x",
        b"\x01\xac\x02\x01\x01c",
        b"\x00\xac\x02\x01b\x02yz",
        b"\xff",
        &[0, 0, 14, 0],
        &trailer(2, 2, 23),
    ];
    assert_eq!(data_block(&three_entries(), 2), data.concat());
    let index: [&[u8]; 6] = [
        b"\x00\x00\xc8\x01\xac\x02\x02ab",
        b"\x00\xc8\x01\xc8\x01\xac\x02\x02ac",
        b"\x00\x90\x03\xc8\x01\xac\x02\x01b",
        b"\xff",
        &[0, 0, 9, 0, 19, 0],
        &trailer(1, 3, 29),
    ];
    assert_eq!(index_block(three_entries().keys()), index.concat());
}

#[test]
fn a_seek_passes_values_of_any_length() {
    let lengths = [1, 127, 128, 16_383, 16_384, 0, 3];
    let entries: Entries = (0..).zip(lengths).map(|(key, bytes)| (vec![9, key], Some(vec![key; bytes]))).collect();
    let block = data_block(&entries, 16);
    for (key, value) in entries {
        assert_eq!(seek_all(&block, [key.clone()].into_iter()), Some([(key, value)].into()));
    }
}

#[test]
fn blocks_beyond_64_kib_have_longer_offsets() {
    let entries: Entries = (0..9_000_u32).map(|n| (n.to_be_bytes().into(), Some(vec![n as u8; 9]))).collect();
    assert_eq!(seek_all(&data_block(&entries, 16), entries.keys().cloned()).unwrap(), entries);
    let index = index_block(entries.keys());
    assert!(index.len() > 1 << 16);
    let reader = IndexReader::of(&index).unwrap();
    assert!(entries.keys().enumerate().all(|(number, key)| reader.count_below(key) == Some(number)));
}

/// Checksums find damage before the parser sees it, but the parser does not rely on them.
#[test]
fn no_changed_byte_makes_the_parser_panic_or_loop() {
    let entries = three_entries();
    let keys = || ["", "a", "ab", "ac", "acc", "b", "c"].map(Vec::from).into_iter();
    let mut refused = 0;
    for block in [data_block(&entries, 2), index_block(entries.keys())] {
        for (at, byte) in (0..block.len()).flat_map(|at| (0..=u8::MAX).map(move |byte| (at, byte))) {
            let mut block = block.clone();
            block[at] = byte;
            refused += usize::from(seek_all(&block, keys()).is_none());
            let Some(index) = IndexReader::of(&block) else { continue };
            for entry in keys().filter_map(|key| index.entry(index.count_below(&key)?)) {
                assert!(entry.last_key.end <= block.len());
            }
        }
    }
    assert!(refused > 1_000, "only {refused} blocks were refused");
}

/// Keys of two letters, so that they share long prefixes, and many are prefixes of others.
fn key() -> impl Strategy<Value = Vec<u8>> {
    let prefix_bytes = proptest::sample::select(vec![0, 7, 14, 140]);
    (prefix_bytes, vec(0_u8..2, 1..7)).prop_map(|(bytes, end)| [vec![1; bytes], end].concat())
}

proptest! {
    #[test]
    fn seeks_find_what_was_written(
        entries in btree_map(key(), proptest::option::of(vec(any::<u8>(), 0..150)), 1..80),
        keys in btree_set(key(), 1..60),
        restart_interval in 1_u8..18,
        batch_bits in 0..64,
    ) {
        let block = data_block_of_batch(&entries, restart_interval, 1_u64 << batch_bits);
        let mut expected = entries.clone();
        expected.retain(|key, _| keys.contains(key));
        prop_assert_eq!(seek_all(&block, keys.iter().cloned()), Some(expected));

        let index = index_block(entries.keys());
        let reader = IndexReader::of(&index).unwrap();
        prop_assert_eq!(reader.count(), entries.len());
        for key in &keys {
            // A scan reads on from the position of a seek.
            let mut scan = BlockReader::start_of(&block).unwrap();
            let restart_key = scan.seek(&block, &[], key).unwrap().restart_key.unwrap_or_default();
            let mut entry = MergeInputEntry { key: block[restart_key].into(), block: block.clone().into(), ..Default::default() };
            let next_key = scan.read(&mut entry).map(|()| &entry.key);
            prop_assert_eq!(next_key, entries.keys().find(|next| *next >= key));

            let number = reader.count_below(key).unwrap();
            prop_assert_eq!(reader.count_below_by_heads(&reader.heads().unwrap(), key), Some(number));
            let listed = reader.entry(number).map(|entry| (&index[entry.last_key], *entry.handle.offset()));
            prop_assert_eq!(listed, next_key.map(|next| (&next[..], 200 * number as u64)));
        }
    }
}
