//! Random operations with random sizes, compared with a `BTreeMap`; the disk dies on the way, and what is found afterwards must be
//! the state after one of the batches that were not durable yet, or the last that was.

use super::dying::{Dying, Fault, next};
use crate::engine::lsm::files::DiskFiles;
use crate::engine::lsm::{LsmEngine, SizeThresholds};
use crate::engine::{Engine, EngineView, Op, Pair, SortedLookup};
use crate::sorted::BlockBuilder;
use crate::{Error, Keyspace, Span};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

type Model = BTreeMap<(Keyspace, Vec<u8>), Vec<u8>>;

/// The model of the engine, and the states allowed after a crash.
struct Run {
    random: u64,
    model: Model,
    /// The state that is certainly durable, followed by all later ones.
    possible: Vec<Model>,
    views: Vec<(Box<dyn EngineView>, Model)>,
    batch: u32,
}

fn sizes(random: &mut u64) -> SizeThresholds {
    let mut size = |from: u64, to: u64| from + next(random) % (to - from);
    SizeThresholds {
        memtable: size(100, 6000),
        table: size(50, 3000),
        segment: 4096,
        step: size(20, 1000),
        small: size(0, 2000),
        level: size(100, 4000),
        many_keys: size(1, 30) as usize,
        dead_entries: size(1, 4),
        block_keys: size(1, 5) as usize,
    }
}

fn content(read: impl Fn(Keyspace, &Span) -> Result<Vec<(Vec<u8>, Vec<u8>)>, Error>) -> Result<Model, Error> {
    let mut found = Model::new();
    for keyspace in Keyspace::ALL {
        let pairs = read(keyspace, &Span::new([], [0xff; 9]))?;
        found.extend(pairs.into_iter().map(|(key, value)| ((keyspace, key), value)));
    }
    Ok(found)
}

fn of_engine(engine: &dyn Engine) -> Result<Model, Error> {
    content(|keyspace, span| engine.scan(keyspace, span).map(|pair| pair.map(|(k, v)| (k.into(), v.into()))).collect())
}

fn of_view(view: &dyn EngineView) -> Result<Model, Error> {
    content(|keyspace, span| view.scan(keyspace, span).map(|pair| pair.map(|(k, v)| (k.into(), v.into()))).collect())
}

impl Run {
    fn below(&mut self, end: u64) -> u64 {
        next(&mut self.random) % end
    }

    fn key(&mut self) -> Vec<u8> {
        let n = self.below(60) as u8;
        // Some keys are prefixes of others, and some blocks hold a single key.
        if n.is_multiple_of(7) { vec![1 + n / 7] } else { vec![1 + n / 7, n, 0] }
    }

    fn span(&mut self) -> Span {
        let (one, other) = (self.key(), self.key());
        Span { start: one.clone().min(other.clone()), end: one.max(other) }
    }

    fn keyspace(&mut self) -> Keyspace {
        // One keyspace gets most of the work, so that it has levels.
        Keyspace::ALL[(self.below(9) as usize).saturating_sub(4)]
    }

    /// Half of the values of Data are tombstones, with the number of their batch as ID.
    fn value(&mut self, keyspace: Keyspace, max_bytes: u64) -> Vec<u8> {
        if keyspace == Keyspace::Data && self.below(2) == 0 {
            return [&u64::from(self.batch).to_be_bytes()[..], &[0]].concat();
        }
        vec![self.below(256) as u8; self.below(max_bytes) as usize]
    }

    fn op(&mut self) -> Op {
        let (keyspace, key) = (self.keyspace(), self.key());
        if self.below(3) == 0 {
            return Op::Delete { keyspace, key };
        }
        let value = self.value(keyspace, 90);
        Op::Put { keyspace, key, value }
    }

    fn write(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        self.batch += 1;
        let mut ops: Vec<Op> = (0..self.below(9)).map(|_| self.op()).collect();
        ops.push(Op::Put { keyspace: Keyspace::Local, key: vec![200], value: self.batch.to_le_bytes().to_vec() });
        for op in &ops {
            match op.clone() {
                Op::Put { keyspace, key, value } => self.model.insert((keyspace, key), value),
                Op::Delete { keyspace, key } => self.model.remove(&(keyspace, key)),
            };
        }
        self.possible.push(self.model.clone());
        engine.write(ops)
    }

    fn write_block(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        let (keyspace, span, mut block) = (self.keyspace(), self.span(), BlockBuilder::default());
        for key in self.keys_in(&span) {
            let value = self.value(keyspace, 20);
            block.push(&key, &[&value]);
            self.model.insert((keyspace, key), value);
        }
        self.possible.push(self.model.clone());
        engine.write_blocks(Vec::from_iter(block.finish().map(|block| (keyspace, block))), Vec::new())
    }

    fn keys_in(&mut self, span: &Span) -> BTreeSet<Vec<u8>> {
        (0..self.below(30)).map(|_| self.key()).filter(|key| span.contains(key)).collect()
    }

    fn discard(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        let (keyspace, span) = (self.keyspace(), self.span());
        self.model.retain(|(held, key), _| *held != keyspace || !span.contains(key));
        self.possible.push(self.model.clone());
        engine.discard(keyspace, &span)
    }

    fn ingest(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        self.discard(engine)?;
        let span = self.span();
        let (mut batches, mut new) = (Vec::new(), Model::new());
        for keyspace in [Keyspace::Data, Keyspace::Lock] {
            let old = self.model.keys().filter(|(held, key)| *held == keyspace && span.contains(key));
            let old: Vec<Op> = old.map(|(_, key)| Op::Delete { keyspace, key: key.clone() }).collect();
            self.model.retain(|(held, key), _| *held != keyspace || !span.contains(key));
            self.possible.push(self.model.clone());
            engine.write(old)?;
            let mut keys: Vec<Vec<u8>> = (0..20).map(|_| self.key()).filter(|key| span.contains(key)).collect();
            keys.sort_unstable();
            keys.dedup();
            let put = |key: &Vec<u8>| Op::Put { keyspace, key: key.clone(), value: vec![7; 40] };
            batches.extend(keys.chunks(3).map(|keys| Ok(keys.iter().map(put).collect::<Vec<Op>>())));
            new.extend(keys.iter().map(|key| ((keyspace, key.clone()), vec![7; 40])));
        }
        self.model.extend(new);
        self.possible.push(self.model.clone());
        engine.ingest(&mut batches.into_iter())
    }

    /// Everything up to now is durable.
    fn is_durable(&mut self) {
        self.possible = vec![self.model.clone()];
    }

    fn settle(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        let settled = of_view(engine.settled()?.as_ref())?;
        let at = self.possible.iter().rposition(|state| *state == settled);
        self.possible.drain(..at.expect("what is settled is a state that was"));
        Ok(())
    }

    fn compare(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        assert_eq!(of_engine(engine)?, self.model);
        let (keyspace, span) = (self.keyspace(), self.span());
        let held = self.model.iter().filter(|((held, key), _)| *held == keyspace && span.contains(key));
        let expected: Vec<_> = held.map(|((_, key), value)| (key.clone(), value.clone())).collect();
        let found = engine.scan_reverse(keyspace, &span).map(|pair| pair.map(|(k, v)| (Vec::from(k), Vec::from(v))));
        let mut found = found.collect::<Result<Vec<_>, _>>()?;
        found.reverse();
        assert_eq!(found, expected);
        (0..4).try_for_each(|_| self.compare_live(engine))?;
        for _ in 0..5 {
            let (keyspace, key) = (self.keyspace(), self.key());
            let found = engine.get(keyspace, &key)?.map(Vec::from);
            assert_eq!(found.as_ref(), self.model.get(&(keyspace, key)));
        }
        let mut live = SortedLookup::with_row_cache(engine, span.clone(), 0);
        for key in BTreeSet::from_iter(self.model.keys().map(|(_, key)| key).filter(|key| span.contains(key))) {
            assert_eq!(live.get(key)?.map(Vec::from).as_ref(), self.model.get(&(Keyspace::Data, key.clone())));
        }
        self.views.push((engine.view(), self.model.clone()));
        for (view, model) in std::mem::take(&mut self.views) {
            (0..4).try_for_each(|_| self.compare_lookups(view.as_ref(), &model))?;
            assert_eq!(of_view(view.as_ref())?, model, "a view has changed");
        }
        Ok(())
    }

    /// Looks up ascending keys, from a few to all.
    fn compare_lookups(&mut self, view: &dyn EngineView, model: &Model) -> Result<(), Error> {
        let keyspace = self.keyspace();
        let span = if self.below(2) == 0 { self.span() } else { Span::new([], [0xff; 9]) };
        let keys = (0..=self.below(12)).flat_map(|_| self.keys_in(&span)).collect::<BTreeSet<_>>();
        let mut lookup = SortedLookup::new(view, keyspace, span);
        for key in keys {
            // A key may be asked for twice.
            for _ in 0..=self.below(8) / 7 {
                assert_eq!(lookup.get(&key)?.map(Vec::from).as_ref(), model.get(&(keyspace, key.clone())));
            }
        }
        Ok(())
    }

    /// Compares the scans that may leave out old tombstones.
    fn compare_live(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        let (span, needed_from) = (self.span(), u64::from(self.batch + 3).saturating_sub(self.below(12)));
        let is_needed =
            |(_, value): &Pair| value.len() != 9 || value[8] != 0 || value[..8] >= needed_from.to_be_bytes()[..];
        let needed = |pairs: &mut dyn Iterator<Item = Result<Pair, Error>>, most: usize| {
            pairs.filter(|pair| pair.as_ref().map_or(true, is_needed)).take(most).collect::<Result<Vec<_>, _>>()
        };
        let held = self.model.iter().filter(|((held, key), _)| *held == Keyspace::Data && span.contains(key));
        let expected =
            needed(&mut held.map(|((_, key), value)| Ok((key.clone().into(), value.clone().into()))), usize::MAX)?;
        assert_eq!(needed(&mut engine.scan_live(&span, false, needed_from), usize::MAX)?, expected);
        assert!(needed(&mut engine.scan_live(&span, true, needed_from), usize::MAX)?.iter().rev().eq(&expected));
        let (mut cursor, mut lent) = (engine.cursor(&span, needed_from), Vec::<Pair>::new());
        while let Some((key, value)) = cursor.next_pair()? {
            lent.push((key.to_vec().into(), value.to_vec().into()));
        }
        lent.retain(is_needed);
        assert_eq!(lent, expected);
        let mut borders: Vec<Vec<u8>> = (0..12).map(|_| self.key()).filter(|key| span.contains(key)).collect();
        borders.sort_unstable();
        let mut cursor = engine.span_cursor(&span, needed_from);
        for pair in borders.windows(2) {
            // Spans are left out, read in part, and read to their end.
            let (part, most) =
                (Span::new(pair[0].clone(), pair[1].clone()), [0, 1, usize::MAX][self.below(3) as usize]);
            if most > 0 {
                cursor.seek(&part)?;
                let within = expected.iter().filter(|(key, _)| part.contains(key)).take(most).cloned();
                assert_eq!(needed(&mut cursor, most)?, within.collect::<Vec<_>>());
            }
        }
        Ok(())
    }

    fn step(&mut self, engine: &LsmEngine) -> Result<(), Error> {
        match self.below(40) {
            0 => self.discard(engine),
            1 => self.ingest(engine),
            2 => engine.persist().map(|()| self.is_durable()),
            3 => self.settle(engine),
            4 | 5 => self.compare(engine),
            6 => {
                self.views.push((engine.view(), self.model.clone()));
                Ok(())
            }
            7 => {
                engine.set_short_of_space(self.batch.is_multiple_of(2));
                engine.compact().map(|_| ())
            }
            8..18 => self.write_block(engine),
            _ => self.write(engine),
        }
    }
}

/// Runs `steps` on a disk that dies after `operations`, opens again, and goes on for a while. Returns how many operations were
/// left.
fn run(path: &Path, seed: u64, steps: usize, operations: u64, fault: Fault) -> u64 {
    let mut random = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    let sizes = sizes(&mut random);
    let empty = Model::new();
    let mut run = Run { random, model: empty.clone(), possible: vec![empty], views: Vec::new(), batch: 0 };
    let disk = Arc::new(Dying::after(operations, random, fault));
    if let Ok(engine) = LsmEngine::open_on(path, 1 << 16, sizes, disk.clone()) {
        let died = (0..steps).any(|_| run.step(&engine).is_err());
        assert_eq!(died, disk.left() == 0, "seed {seed}: only the disk makes it fail");
        run.views.clear();
    }
    let engine = LsmEngine::open_on(path, 1 << 16, sizes, Arc::new(DiskFiles)).expect("a crash is no damage");
    let found = of_engine(&engine).unwrap();
    assert!(
        run.possible.contains(&found),
        "seed {seed}, {operations} operations: {} states, none fits",
        run.possible.len()
    );
    run.model = found;
    run.is_durable();
    (0..steps / 4).for_each(|_| run.step(&engine).unwrap());
    run.compare(&engine).unwrap();
    drop((run, engine));
    disk.left()
}

/// Thousands of fsyncs: in memory, where the system has a place for that.
fn fast_directory() -> tempfile::TempDir {
    tempfile::tempdir_in("/dev/shm").unwrap_or_else(|_| tempfile::tempdir().unwrap())
}

#[test]
fn it_does_what_a_map_does_with_any_sizes() {
    for seed in 0..12 {
        let dir = fast_directory();
        run(&dir.path().join("state"), seed, 400, u64::MAX, Fault::None);
    }
}

#[test]
fn a_crash_at_any_operation_leaves_one_moment() {
    for seed in 0..2 {
        let dir = fast_directory();
        let all = u64::MAX - run(&dir.path().join("all"), seed, 120, u64::MAX, Fault::None);
        assert!(all > 20, "only {all} operations");
        for operations in 1..=all {
            run(&dir.path().join(operations.to_string()), seed, 120, operations, Fault::None);
        }
    }
}

#[test]
fn a_disk_that_forgets_is_found() {
    let found = (0..5).filter(|seed| {
        let dir = fast_directory();
        let forgets = || run(&dir.path().join("state"), *seed, 200, u64::MAX, Fault::Forgets);
        std::panic::catch_unwind(forgets).is_err()
    });
    assert_eq!(found.count(), 5);
}
