//! Versions in a memory engine against a list of all writes.

use super::*;
use crate::record::Intent;
use crate::{Attempt, TxnId};
use proptest::prelude::*;
use quorate_storage::engine::{EngineSettings, LsmEngine, MemoryEngine};
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::{Engine, GuardCondition, Keyspace, Op, Span, range};
use std::collections::BTreeMap;

/// (key, value or deletion), one transaction each; the n-th commits at ID 10 (n + 1).
type Writes = Vec<(u8, Option<u8>)>;

const SPACING: u64 = 10;

fn committed(writes: &Writes) -> MemoryEngine {
    let engine = MemoryEngine::new();
    for (n, (key, value)) in writes.iter().enumerate() {
        let stored = engine.get(Keyspace::Data, &[*key]).unwrap();
        let mut batch = EntryBatch::default();
        let value = value.map(|value| vec![value]);
        batch.put_version(vec![*key], id(n), value.as_deref(), stored.as_ref()).unwrap();
        apply(&engine, batch);
    }
    engine
}

fn versions(engine: &MemoryEngine) -> MvccReader<'_> {
    MvccReader::new(engine, None)
}

fn apply(engine: &MemoryEngine, batch: EntryBatch) {
    engine.write(range::evaluate_guards(engine, batch.guards, batch.ops).unwrap().unwrap()).unwrap();
}

fn id(n: usize) -> TxnId {
    TxnId(SPACING * (n as u64 + 1))
}

fn state_at(writes: &Writes, at: TxnId) -> BTreeMap<u8, u8> {
    let mut state = BTreeMap::new();
    for (_, (key, value)) in writes.iter().enumerate().filter(|(n, _)| id(*n) <= at) {
        match value {
            Some(value) => state.insert(*key, *value),
            None => state.remove(key),
        };
    }
    state
}

/// All pages of a scan of everything: each has two pairs, or has passed two newer versions.
fn pages(engine: &MemoryEngine, at: TxnId, reverse: bool) -> Vec<(u8, u8)> {
    let mut found = Vec::new();
    let mut rest = Some(Span::new([0], [0xff]));
    while let Some(span) = rest {
        let scanned = versions(engine).scan_at(&span, at, reverse, ScanLimits { pairs: 2, bytes: 2048 }).unwrap();
        found.extend(scanned.pairs.iter().map(|(key, value)| (key[0], value[0])));
        rest = scanned.resume;
    }
    found
}

/// The pairs of the keys from 1 to 31, read together.
fn read_together(versions: MvccReader<'_>, at: TxnId) -> Vec<(u8, u8)> {
    // Many absent keys come first, so that the cursor begins among the least ones.
    let keys = Vec::from_iter((0..20).map(|key| vec![0, key]).chain((1..32).map(|key| vec![key])));
    let read = |keys: &[Vec<u8>]| {
        let mut gets = versions.key_reader(keys.iter().map(Vec::as_slice), at);
        Vec::from_iter(keys.iter().map(|key| Some((key[0], gets.version(key).unwrap()?.value?[0]))))
    };
    let ascending = read(&keys);
    // Each key comes twice, in another order.
    let places = Vec::from_iter((0..2 * keys.len()).map(|step| step * 7 % keys.len()));
    let scattered = read(&Vec::from_iter(places.iter().map(|place| keys[*place].clone())));
    assert_eq!(scattered, Vec::from_iter(places.iter().map(|place| ascending[*place])));
    ascending.into_iter().flatten().collect()
}

/// The first key of `span` that changed, searched one key at a time.
fn first_change(engine: &MemoryEngine, mut span: Span, interval: (TxnId, TxnId)) -> Option<Vec<u8>> {
    loop {
        match versions(engine).find_change_in_span(&span, interval, &|_, _| false, &mut 1).unwrap() {
            ChangeSearchResult::Unchanged => return None,
            ChangeSearchResult::Changed(key) => return Some(key),
            ChangeSearchResult::UpTo(key) => {
                assert!(key > span.start, "it gets on");
                span.start = key;
            }
        }
    }
}

/// Deletes the garbage below `floor`, at most `most` versions at a time.
fn collect(engine: &MemoryEngine, floor: TxnId, most: usize) {
    let mut sweep = GarbageSweep::new(&Span::new([0], [0xff]), floor);
    while let Some(Garbage { history, tombstones, .. }) = sweep.next(engine, most).unwrap() {
        let with_history = |key: &[u8]| {
            let prefix = quorate_storage::keys::escape_terminated(key);
            history.iter().any(|engine_key| engine_key.starts_with(&prefix))
        };
        assert!(tombstones.iter().all(|(key, _)| with_history(key)), "a tombstone goes with the last that it hides");
        let mut batch = EntryBatch::default();
        history.into_iter().for_each(|key| batch.delete(Keyspace::History, key));
        tombstones.into_iter().for_each(|(key, _)| batch.delete(Keyspace::Data, key));
        engine.write(batch.ops).unwrap();
    }
}

fn stored(engine: &MemoryEngine, keyspace: Keyspace) -> usize {
    engine.scan(keyspace, &Span::new([0], [0xff]).in_keyspace(keyspace)).count()
}

proptest! {
    #[test]
    fn what_is_collected_is_all_that_nobody_sees(
        writes in prop::collection::vec((0u8..6, any::<Option<u8>>()), 0..40),
        floor in 0usize..42,
        most in 1usize..9,
    ) {
        let engine = committed(&writes);
        let floor = TxnId(SPACING * floor as u64);
        collect(&engine, floor, most);
        for at in (0..=writes.len() + 1).map(|n| TxnId(SPACING * n as u64)).filter(|at| *at >= floor) {
            let state: Vec<_> = state_at(&writes, at).into_iter().collect();
            prop_assert_eq!(pages(&engine, at, false), state);
        }
        let versions = |key: u8| {
            let mut versions: Vec<(TxnId, Option<u8>)> = Vec::new();
            for (n, (_, value)) in writes.iter().enumerate().filter(|(_, (written, _))| *written == key) {
                // Deleting a key that never existed writes nothing.
                if value.is_some() || !versions.is_empty() {
                    versions.push((id(n), *value));
                }
            }
            versions
        };
        let seen = |key: u8| {
            let versions = versions(key);
            let hidden = versions.iter().filter(|(id, _)| *id <= floor).count().saturating_sub(1);
            let left = &versions[hidden..];
            // A row deleted below the floor disappears entirely, unless its tombstone had no history.
            let deleted = left.len() == 1 && left[0].1.is_none() && left[0].0 <= floor;
            if deleted && hidden > 0 { 0 } else { left.len() }
        };
        let left = stored(&engine, Keyspace::Data) + stored(&engine, Keyspace::History);
        prop_assert_eq!(left, (0..6).map(seen).sum::<usize>());
    }

    #[test]
    fn keys_that_are_read_together_show_the_state_at_their_id(
        writes in prop::collection::vec((1u8..32, any::<Option<u8>>()), 0..80),
        step in 0..82u64,
    ) {
        let (engine, at) = (committed(&writes), TxnId(SPACING * step));
        prop_assert_eq!(read_together(versions(&engine), at), Vec::from_iter(state_at(&writes, at)));
    }

    #[test]
    fn reads_see_the_state_at_their_id(writes in prop::collection::vec((0u8..8, any::<Option<u8>>()), 0..30)) {
        let engine = committed(&writes);
        for at in (0..=writes.len() + 1).map(|n| TxnId(SPACING * n as u64 + 5)) {
            let state = state_at(&writes, at);
            let ascending: Vec<_> = state.iter().map(|(key, value)| (*key, *value)).collect();
            let descending: Vec<_> = ascending.iter().rev().copied().collect();
            prop_assert_eq!(pages(&engine, at, false), ascending);
            prop_assert_eq!(pages(&engine, at, true), descending);
            for (key, _) in &writes {
                let value = versions(&engine).read_at(&[*key], at).unwrap().map(|value| value[0]);
                prop_assert_eq!(value, state.get(key).copied());
            }
        }
    }

    #[test]
    fn a_change_is_any_version_in_the_interval(writes in prop::collection::vec((0u8..8, any::<Option<u8>>()), 0..20)) {
        let engine = committed(&writes);
        let steps = || (0..=writes.len()).map(|n| TxnId(SPACING * n as u64 + 5));
        for (from, to) in steps().flat_map(|from| steps().filter(move |to| from <= *to).map(move |to| (from, to))) {
            // Deleting a key that never existed writes nothing.
            let real = |n: usize| writes[n].1.is_some() || writes[..n].iter().any(|(key, value)| *key == writes[n].0 && value.is_some());
            let written = |key: u8| (0..writes.len()).any(|n| writes[n].0 == key && from < id(n) && id(n) <= to && real(n));
            for key in 0..8 {
                prop_assert_eq!(first_change(&engine, Span::point(&[key]), (from, to)), written(key).then(|| vec![key]));
            }
            let first = (0..8).find(|key| written(*key)).map(|key| vec![key]);
            prop_assert_eq!(first_change(&engine, Span::new([0], [8]), (from, to)), first);
        }
    }
}

/// Everything that readers can see of keys 0 to 7, as of all IDs and between all of them.
fn seen(versions: MvccReader<'_>, steps: u64) -> Vec<String> {
    let mut seen = Vec::new();
    let ids = || (0..=steps).map(|n| TxnId(SPACING * n + 5));
    for at in ids() {
        for reverse in [false, true] {
            let limits = ScanLimits { pairs: 3, bytes: usize::MAX };
            let scanned = versions.scan_at(&Span::new([1], [8]), at, reverse, limits).unwrap();
            seen.push(format!("{:?} {:?}", scanned.pairs, scanned.resume));
        }
        seen.extend((0..8).map(|key| format!("{:?}", versions.read_at(&[key], at))));
        seen.push(format!("{:?}", read_together(versions, at)));
        for to in ids().filter(|to| at <= *to) {
            let changed = |span| {
                versions
                    .find_change_in_span(&span, (at, to), &|one, other| one.is_some() && one == other, &mut 10_000)
                    .unwrap()
            };
            seen.push(format!("{:?}", changed(Span::new([0], [8]))));
            seen.extend((0..8).map(|key| format!("{:?}", changed(Span::point(&[key])))));
        }
    }
    seen.extend((0..8).map(|key| format!("{:?}", versions.newest(&[key]))));
    seen
}

proptest! {
    #[test]
    fn an_intent_of_a_committed_transaction_is_as_good_as_its_version(
        before in prop::collection::vec((0u8..8, any::<Option<u8>>()), 0..12),
        large in prop::collection::btree_map(0u8..8, any::<Option<u8>>(), 1..8),
        resolved in prop::collection::btree_set(0u8..8, 0..8),
        after in prop::collection::vec((0u8..8, any::<Option<u8>>()), 0..4),
    ) {
        let (by_intents, by_versions) = (committed(&before), committed(&before));
        let attempt = |counter| Attempt { gateway: 1, incarnation: 1, counter, birth: TxnId(1) };
        let commit_id = id(before.len());
        for (key, value) in &large {
            let value = value.map(|value| vec![value]);
            for engine in [&by_intents, &by_versions] {
                let mut batch = EntryBatch::default();
                if std::ptr::eq(engine, &by_versions) || resolved.contains(key) {
                    let stored = engine.get(Keyspace::Data, &[*key]).unwrap();
                    batch.put_version(vec![*key], commit_id, value.as_deref(), stored.as_ref()).unwrap();
                } else {
                    batch.put(Keyspace::Lock, vec![*key], Intent::encode(attempt(7), &[0], value.as_deref()));
                }
                apply(engine, batch);
            }
        }
        // Only resolved keys are written again. Another attempt has an undecided intent.
        let free = |key: &u8| !large.contains_key(key) || resolved.contains(key);
        for (n, (key, value)) in after.iter().enumerate().filter(|(_, (key, _))| free(key)) {
            for engine in [&by_intents, &by_versions] {
                let (stored, mut batch) = (engine.get(Keyspace::Data, &[*key]).unwrap(), EntryBatch::default());
                let value = value.map(|value| vec![value]);
                batch.put_version(vec![*key], id(before.len() + 1 + n), value.as_deref(), stored.as_ref()).unwrap();
                batch.put(Keyspace::Lock, vec![*key], Intent::encode(attempt(8), &[0], Some(b"undecided")));
                apply(engine, batch);
            }
        }
        let left: Vec<u8> = large.keys().copied().filter(|key| !resolved.contains(key)).collect();
        let span = left.first().zip(left.last()).map(|(first, last)| Span::new([*first], [last + 1]));
        let unresolved = UnresolvedAttempts::new(span.into_iter().map(|span| (attempt(7), commit_id, span)));
        let steps = (before.len() + after.len() + 2) as u64;
        let expected = seen(MvccReader::new(&by_versions, None), steps);
        prop_assert_eq!(seen(MvccReader::new(&by_intents, unresolved.as_ref()), steps), expected);
    }
}

#[test]
fn a_commit_moves_the_old_version_and_guards_it() {
    let engine = committed(&vec![(7, Some(1))]);
    let stored = engine.get(Keyspace::Data, &[7]).unwrap();
    let mut batch = EntryBatch::default();
    batch.put_version(vec![7], TxnId(20), None, stored.as_ref()).unwrap();
    let old = [0, 0, 0, 0, 0, 0, 0, 10];
    assert_eq!(batch.guards.len(), 1);
    assert!(matches!(&batch.guards[0].expect, GuardCondition::Moves { prefix, .. } if *prefix == old));
    assert_eq!(batch.ops.len(), 1, "the old value does not travel");
    apply(&engine, batch);
    assert_eq!(newest(&engine, &[7]).unwrap(), Some(Version { id: TxnId(20), value: None }));
    assert_eq!(versions(&engine).read_at(&[7], TxnId(19)).unwrap().as_deref(), Some(&[1][..]));
    assert!(EntryBatch::default().put_version(vec![7], TxnId(9), None, stored.as_ref()).is_err(), "IDs only grow");
}

#[test]
fn a_walk_stops_among_rows_that_are_too_new_or_aborted() {
    let (engine, mut batch) = (MemoryEngine::new(), EntryBatch::default());
    (0..100).for_each(|key| batch.put_version(vec![key], TxnId(50), Some(b""), None).unwrap());
    apply(&engine, batch);
    let (all, limits) = (Span::new([0], [100]), ScanLimits { pairs: 1, bytes: 10 << 10 });
    let aborted = UnresolvedAttempts::with_aborted(None, vec![TxnId(50)]);
    let aborted = MvccReader::new(&engine, aborted.as_ref());
    for (versions, at) in [(versions(&engine), TxnId(40)), (aborted, TxnId(60))] {
        for (reverse, rest) in [(false, Span::new([10], [100])), (true, Span::new([0], [89, 0]))] {
            let ScanResult { pairs, resume, .. } = versions.scan_at(&all, at, reverse, limits).unwrap();
            assert_eq!((pairs, resume), (Vec::new(), Some(rest)));
        }
    }
    assert_eq!(
        aborted.find_change_in_span(&all, (TxnId(40), TxnId(60)), &|_, _| false, &mut 1).unwrap(),
        ChangeSearchResult::UpTo(vec![1])
    );
}

#[test]
fn a_walk_stops_among_the_tombstones_that_it_needs_and_skips_the_others() {
    let (engine, mut batch) = (MemoryEngine::new(), EntryBatch::default());
    (0..100).for_each(|key| batch.put(Keyspace::Data, vec![key], encode_newest(TxnId(50), None)));
    apply(&engine, batch);
    let (all, limits) = (Span::new([0], [100]), ScanLimits { pairs: 1, bytes: 650 });
    for (reverse, rest) in [(false, Span::new([10], [100])), (true, Span::new([0], [89, 0]))] {
        let ScanResult { pairs, resume, .. } =
            versions(&engine).with_deletions_after(TxnId(49)).scan_at(&all, TxnId(60), reverse, limits).unwrap();
        assert_eq!((pairs, resume), (Vec::new(), Some(rest)));
        assert_eq!(versions(&engine).scan_at(&all, TxnId(50), reverse, limits).unwrap(), ScanResult::default());
    }
}

/// Twenty rows, all deleted at 500.
fn emptied() -> MemoryEngine {
    let (engine, mut batch) = (committed(&(0..20).map(|key| (key, Some(1))).collect()), EntryBatch::default());
    for key in 0..20 {
        batch.put_version(vec![key], TxnId(500), None, engine.get(Keyspace::Data, &[key]).unwrap().as_ref()).unwrap();
    }
    apply(&engine, batch);
    engine
}

#[test]
fn a_run_of_aborted_deletions_hides_no_row() {
    let (engine, aborted) = (emptied(), UnresolvedAttempts::with_aborted(None, vec![TxnId(700), TxnId(500)]));
    let limits = ScanLimits { pairs: 100, bytes: usize::MAX };
    let scanned = MvccReader::new(&engine, aborted.as_ref()).scan_at(&Span::all(), TxnId(600), false, limits).unwrap();
    let mut walked = 0;
    VersionIter::new(&engine, aborted.as_ref(), Span::all(), TxnId(600)).step(|_, _| walked += 1).unwrap();
    assert_eq!((scanned.pairs.len(), walked), (20, 20));
}

#[test]
fn a_refresh_finds_a_run_of_deletions_and_skips_earlier_ones() {
    let engine = emptied();
    let look = |from| {
        versions(&engine).find_change_in_span(&Span::all(), (TxnId(from), TxnId(600)), &|_, _| false, &mut 1).unwrap()
    };
    assert_eq!([499, 500].map(look), [ChangeSearchResult::Changed(vec![0]), ChangeSearchResult::Unchanged]);
}

#[test]
fn a_committed_intent_may_delete_a_key_whose_tombstone_is_skipped() {
    let (engine, mut batch) = (emptied(), EntryBatch::default());
    let attempt = Attempt::default();
    batch.put(Keyspace::Lock, vec![7], Intent::encode(attempt, &[7], None));
    apply(&engine, batch);
    let unresolved = UnresolvedAttempts::new(std::iter::once((attempt, TxnId(600), Span::all())));
    let versions = MvccReader::new(&engine, unresolved.as_ref());
    let looked = versions.find_change_in_span(&Span::all(), (TxnId(500), TxnId(600)), &|_, _| false, &mut 1);
    assert_eq!(looked.unwrap(), ChangeSearchResult::Changed(vec![7]));
}

#[test]
fn planted_skips_are_noticed() {
    assert_bug_detected("aborted-tombstones-skipped", a_run_of_aborted_deletions_hides_no_row);
    assert_bug_detected("refresh-skips-deletions", a_refresh_finds_a_run_of_deletions_and_skips_earlier_ones);
}

#[test]
fn scattered_keys_enter_the_row_cache_at_their_second_read_and_follow_later_writes() {
    let directory = tempfile::tempdir().unwrap();
    let engine = LsmEngine::open(&directory.path().join("state"), &EngineSettings::default()).unwrap();
    let keys = Vec::from_iter((0..100_u32).map(|number| (number * 37 % 100).to_be_bytes()));
    let write = |round: usize| {
        let value = encode_newest(id(round), Some(&[round as u8]));
        let put = |key: &[u8; 4]| Op::Put { keyspace: Keyspace::Data, key: key.to_vec(), value: value.clone() };
        engine.write(keys.iter().map(put).collect()).unwrap();
        engine.persist().unwrap();
    };
    let read_and_count_cached = |round: usize| {
        let mut reader = MvccReader::new(&engine, None).key_reader(keys.iter().map(|key| &key[..]), id(round));
        for key in &keys {
            assert_eq!(reader.version(key).unwrap().unwrap().value.unwrap()[..], [round as u8]);
        }
        keys.iter().filter(|key| engine.cached(&key[..]).is_some()).count()
    };
    write(0);
    assert_eq!(read_and_count_cached(0), 0);
    assert!(read_and_count_cached(0) > 90);
    write(1);
    assert!(read_and_count_cached(1) > 90);
}
