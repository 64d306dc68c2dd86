//! Scans that skip runs of tombstones.

use super::world::*;
use crate::api::{LockMode, LockWait, Read, ReadResult, Reply, Request, TxnMeta};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use quorate_storage::Span;
use std::collections::BTreeSet;

const FIRST: u8 = 0x20;
const END: u8 = 0x2c;

/// The keys that a scan finds; all of them if `limit` is 0.
async fn scan(world: &World, meta: TxnMeta, (start, end): (u8, u8), limit: u64, reverse: bool) -> Vec<u8> {
    let reads = vec![Read::Scan { span: Span::new([start], [end]), limit, reverse }];
    let request = Request::Read { meta, reads, lock: None, speculative: false };
    let Reply::Rows { results, .. } = world.ask(LEFT, request).await else { panic!("no rows") };
    let [ReadResult::Pairs { pairs, .. }] = &results[..] else { panic!("no pairs") };
    pairs.iter().map(|(key, _)| key[0]).collect()
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_locking_scan_is_as_new_as_the_deletions_in_its_own_span() {
    let world = World::new(1).await;
    for key in FIRST..END {
        world.put(LEFT, key, "x").await;
    }
    let (before, mut deleted) = (world.begin(1), Vec::new());
    for key in FIRST..END {
        deleted.push(world.delete(LEFT, key).await);
    }
    for (end, id) in (FIRST + 1..).zip(deleted) {
        for (meta, expected) in [(before, Some(id)), (TxnMeta { read_id: id, ..before }, None)] {
            let reads = vec![Read::Scan { span: Span::new([FIRST], [end]), limit: 0, reverse: false }];
            let request =
                Request::Read { meta, reads, lock: Some((LockMode::Update, LockWait::Wait)), speculative: false };
            let Reply::Rows { newest, .. } = world.ask(LEFT, request).await else { panic!("no rows") };
            assert_eq!(newest, expected);
        }
    }
}

#[derive(Clone, Debug)]
enum Step {
    Put(u8),
    Delete(u8),
    /// A scan by a transaction that began `back` writes ago.
    Scan {
        bounds: (u8, u8),
        limit: u64,
        reverse: bool,
        back: usize,
    },
}

fn step() -> impl Strategy<Value = Step> {
    let bounds = prop_oneof![3 => Just((FIRST, END)), 1 => (FIRST..FIRST + 4, END - 4..END)];
    let back = prop_oneof![Just(0), 0..12_usize];
    let scans = (bounds, 0..3_u64, any::<bool>(), back);
    prop_oneof![
        2 => (FIRST..END).prop_map(Step::Put),
        6 => (FIRST..END).prop_map(Step::Delete),
        8 => scans.prop_map(|(bounds, limit, reverse, back)| Step::Scan { bounds, limit, reverse, back }),
    ]
}

#[tokio::test(start_paused = true)]
pub(super) async fn scans_find_the_keys_of_their_id() {
    let steps = proptest::collection::vec(step(), 1500).new_tree(&mut TestRunner::deterministic()).unwrap().current();
    let world = World::new(1).await;
    // The model: after each write, a transaction and the keys that it sees.
    let mut keys: BTreeSet<u8> = BTreeSet::new();
    let mut states = vec![(world.begin(1), keys.clone())];
    for (number, step) in steps.into_iter().enumerate() {
        match step {
            Step::Put(key) => {
                world.put(LEFT, key, "x").await;
                keys.insert(key);
                states.push((world.begin(1), keys.clone()));
            }
            Step::Delete(key) if keys.contains(&key) => {
                world.delete(LEFT, key).await;
                keys.remove(&key);
                states.push((world.begin(1), keys.clone()));
            }
            Step::Delete(_) => {}
            Step::Scan { bounds, limit, reverse, back } => {
                let (meta, visible) = &states[states.len().saturating_sub(back + 1)];
                let mut expected: Vec<u8> = visible.range(bounds.0..bounds.1).copied().collect();
                if reverse {
                    expected.reverse();
                }
                if limit > 0 {
                    expected.truncate(limit as usize);
                }
                assert_eq!(scan(&world, *meta, bounds, limit, reverse).await, expected, "step {number}");
            }
        }
    }
}
