//! A model of reduced scans: the real engines, cursors and cache under random writes, flushes, compactions and schema
//! changes. A program must make the same rows of their runs as of the pairs in a map of versions.

use quorate_exec::SqlPushdownEvaluator;
use quorate_net::codec;
use quorate_planner::plan::fragment::{FragmentOp, type_code};
use quorate_storage::engine::{EngineSettings, LsmEngine, MemoryEngine, Run, RunKinds};
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::sorted::BlockBuilder;
use quorate_storage::{Engine, Keyspace, Op, Span, keys};
use quorate_txn::TxnId;
use quorate_txn::mvcc::{UnresolvedAttempts, VersionIter, encode_newest};
use quorate_txn::reduce::Reducer;
use quorate_types::row::{TableKeyPrefix, encode_key, encode_row};
use quorate_types::{Numeric, Type, Value};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;

/// Two tables, whose rows lie side by side in the files.
const TABLES: u32 = 2;
const ROWS: i32 = 1_500;
/// The types between which the last column changes.
const TYPES: [Type; 4] = [Type::Int8, Type::Text, Type::Numeric(None), Type::Uuid];

/// A key with its new row, or `None` for a deletion.
type Write = (Vec<u8>, Option<Vec<u8>>);

/// The column that comes and goes, always with the same id.
#[derive(Clone)]
struct LastColumn {
    ty: Type,
    default: Value,
}

struct Model<'e> {
    engine: &'e dyn Engine,
    random: StdRng,
    /// The versions of each key, oldest first.
    versions: BTreeMap<Vec<u8>, Vec<(u64, Option<Vec<u8>>)>>,
    columns: Vec<LastColumn>,
    /// The newest ID, and the oldest that may be read.
    now: u64,
    floor: u64,
    /// The rows that scans got as pairs, from blocks, and from segments.
    lent: [usize; 3],
}

fn key(table: u32, number: i32) -> Vec<u8> {
    let mut key = TableKeyPrefix::prefix(table, 1);
    encode_key(&mut key, &Value::Int4(number), false);
    key
}

fn history_key(key: &[u8], id: u64) -> Vec<u8> {
    let mut history = Vec::new();
    keys::set_history_key(&mut history, key, id);
    history
}

fn encode_values(values: Vec<Value>) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_row([(0, &Value::Record(values.into()))], &mut bytes);
    bytes
}

impl<'e> Model<'e> {
    fn new(engine: &'e dyn Engine, seed: u64) -> Model<'e> {
        let columns = TYPES.map(|ty| LastColumn { ty, default: Value::Null }).to_vec();
        let random = StdRng::seed_from_u64(seed);
        Model { engine, random, versions: BTreeMap::new(), columns, now: 1, floor: 1, lent: [0; 3] }
    }

    fn value(&mut self, ty: &Type) -> Value {
        let number = self.random.random::<i64>() >> [60, 50, 35, 0][self.now as usize % 4];
        match ty {
            Type::Int8 => Value::Int8(number),
            Type::Text => Value::text(format!("é{number}")),
            Type::Uuid => Value::Uuid(i128::from(number).to_be_bytes()),
            _ => Value::Numeric(Numeric::new(number.into(), 2 + u16::from(self.random.random_ratio(1, 2_000)))),
        }
    }

    /// A flag, a number and perhaps the last column.
    fn row(&mut self, table: u32, has_last: bool) -> Vec<u8> {
        let ty = self.columns[table as usize].ty.clone();
        let mut values = vec![Value::Bool(self.random.random()), self.value(&Type::Int8)];
        values.extend(has_last.then(|| if self.random.random_ratio(1, 50) { Value::Null } else { self.value(&ty) }));
        let mut row = Vec::new();
        encode_row((1..).zip(&values), &mut row);
        row
    }

    fn numbers(&mut self) -> std::ops::Range<i32> {
        let one = self.random.random_range(0..=ROWS);
        let other = self.random.random_range(0..=ROWS);
        if self.random.random() { 0..ROWS } else { one.min(other)..one.max(other) }
    }

    /// Writes or deletes a few scattered rows, or all of a stretch.
    fn draw_writes(&mut self, table: u32) -> Vec<Write> {
        let (step, most) = [(1, 60), (1, 300), (2, 60), (7, 20), (100, 9), (400, 9)][self.random.random_range(0..6)];
        let deletes = self.random.random_ratio(1, 4);
        let has_last = self.random.random_ratio(3, 4);
        let numbers = (self.random.random_range(0..ROWS)..ROWS).step_by(step).take(most);
        numbers.map(|number| (key(table, number), (!deletes).then(|| self.row(table, has_last)))).collect()
    }

    /// Writes versions at the next ID, as one block or key by key. Returns the batch that takes them back.
    fn write_versions(&mut self, writes: &[Write]) -> Vec<Op> {
        self.now += 1;
        let mut block = BlockBuilder::default();
        let mut ops = Vec::new();
        let mut undo = Vec::new();
        let is_block = self.random.random();
        for (key, row) in writes {
            let newest = encode_newest(TxnId(self.now), row.as_deref());
            match is_block {
                true => block.push(key, &[&newest]),
                false => ops.push(Op::Put { keyspace: Keyspace::Data, key: key.clone(), value: newest }),
            }
            let Some((id, old)) = self.versions.get(key).and_then(|versions| versions.last()) else {
                undo.push(Op::Delete { keyspace: Keyspace::Data, key: key.clone() });
                continue;
            };
            let old = encode_newest(TxnId(*id), old.as_deref());
            let history = history_key(key, *id);
            ops.push(Op::Put { keyspace: Keyspace::History, key: history.clone(), value: old[8..].to_vec() });
            undo.push(Op::Delete { keyspace: Keyspace::History, key: history });
            undo.push(Op::Put { keyspace: Keyspace::Data, key: key.clone(), value: old });
        }
        self.engine.write_blocks(Vec::from_iter(block.finish().map(|block| (Keyspace::Data, block))), ops).unwrap();
        undo
    }

    fn commit(&mut self, writes: Vec<Write>) {
        self.write_versions(&writes);
        writes.into_iter().for_each(|(key, row)| self.versions.entry(key).or_default().push((self.now, row)));
    }

    /// A large commit fills its rows in, is flushed, and aborts. Its last column has a type that is never committed.
    fn abort(&mut self, table: u32) {
        let committed = self.columns[table as usize].clone();
        self.columns[table as usize].ty = TYPES[self.random.random_range(0..TYPES.len())].clone();
        let writes = self.draw_writes(table);
        self.columns[table as usize] = committed;
        let undo = self.write_versions(&writes);
        self.engine.persist().unwrap();
        self.compare(table, UnresolvedAttempts::with_aborted(None, vec![TxnId(self.now)]).as_ref());
        self.engine.write(undo).unwrap();
    }

    /// The rows that have the last column lose it, and its id comes back with another type.
    fn change_type(&mut self, table: u32) {
        let span = TableKeyPrefix::table_span(table);
        let live = self.versions.iter().filter(|(key, all)| span.contains(key) && all[all.len() - 1].1.is_some());
        let keys: Vec<Vec<u8>> = live.map(|(key, _)| key.clone()).collect();
        let writes = keys.into_iter().map(|key| (key, Some(self.row(table, false)))).collect();
        self.commit(writes);
        let ty = TYPES[self.random.random_range(0..TYPES.len())].clone();
        self.columns[table as usize] = LastColumn { default: self.value(&ty), ty };
        self.floor = self.now;
    }

    /// Writes all rows anew, and flushes them.
    fn load(&mut self, table: u32) {
        let writes = (0..ROWS).map(|number| (key(table, number), Some(self.row(table, number % 500 > 9)))).collect();
        self.commit(writes);
        self.engine.persist().unwrap();
    }

    /// A range moves away.
    fn discard(&mut self, table: u32) {
        let start = self.random.random_range(0..ROWS);
        let span = Span::new(key(table, start), key(table, start + self.random.random_range(1..ROWS / 4)));
        for keyspace in [Keyspace::Data, Keyspace::History] {
            self.engine.discard(keyspace, &span.in_keyspace(keyspace)).unwrap();
        }
        self.versions.retain(|key, _| !span.contains(key));
    }

    /// A program that sends some columns, perhaps only of the rows with the flag; or one that sends the key, as of an index.
    fn draw_program(&mut self, table: u32) -> Vec<u8> {
        let LastColumn { ty, default } = self.columns[table as usize].clone();
        let batch_rows: usize = [50, 1_024][self.random.random_range(0..2)];
        // The fields after the source: defaults, constants, rows of a batch, key filters, conditions, and the slots to send.
        let rest = |conditions: Vec<Vec<FragmentOp>>, sent: Vec<bool>| {
            let defaults = encode_values(vec![Value::Null, Value::Null, default]);
            let constants = encode_values(Vec::new());
            (defaults, constants, batch_rows, Vec::<u8>::new(), conditions, (0_u32, sent))
        };
        if self.random.random_ratio(1, 8) {
            let source = (1_u32, 1_usize, vec![(type_code(&Type::Int4), false, Some(0_usize))]);
            return codec::encode(&(2_u32, source, rest(Vec::new(), vec![true])));
        }
        let types = [Type::Bool, Type::Int8, ty];
        let source = (0_u32, Vec::from_iter((0..3).map(|slot| (slot as u32 + 1, slot, type_code(&types[slot])))));
        let conditions = Vec::from_iter(self.random.random_bool(0.5).then(|| vec![FragmentOp::Column(0)]));
        codec::encode(&(2_u32, source, rest(conditions, vec![false, self.random.random(), true])))
    }

    /// Scans a span three times: cold, while segments are made, and from them.
    fn compare(&mut self, table: u32, unresolved: Option<&UnresolvedAttempts>) {
        let numbers = self.numbers();
        let program = self.draw_program(table);
        let span = Span::new(key(table, numbers.start), key(table, numbers.end));
        let at = self.now.saturating_sub([0, 0, 0, 1, 5][self.random.random_range(0..5)]).max(self.floor);
        let mut expected = SqlPushdownEvaluator.begin(&program).unwrap();
        for (key, versions) in self.versions.range(span.start.clone()..span.end.clone()) {
            if let Some((_, Some(row))) = versions.iter().rfind(|(id, _)| *id <= at) {
                expected.add(key, row).unwrap();
            }
        }
        let expected = expected.finish().unwrap();
        for _ in 0..3 {
            let mut reduction = SqlPushdownEvaluator.begin(&program).unwrap();
            let mut walk = VersionIter::new(self.engine, unresolved, span.clone(), TxnId(at));
            while walk.resume_key().is_some() {
                // A step that takes only pairs makes the lanes leave their segments.
                let kinds = if self.random.random_ratio(1, 10) { RunKinds::default() } else { reduction.run_kinds() };
                let stepped = walk.step_in_runs(kinds, |run| {
                    let kind =
                        usize::from(!matches!(run, Run::Pair(..))) + usize::from(matches!(run, Run::Segment(..)));
                    self.lent[kind] += run.count();
                    reduction.add_run(run).expect("no row that the scan sees is damaged");
                    self.random.random_ratio(49, 50)
                });
                stepped.unwrap();
                // A piece ends, and the next one opens a cursor of its own.
                if let Some(resume) = walk.resume_key().filter(|_| self.random.random_ratio(1, 8)) {
                    walk = VersionIter::new(self.engine, unresolved, Span::new(resume, span.end.clone()), TxnId(at));
                }
            }
            assert!(SqlPushdownEvaluator::has_same_rows(&program, &reduction.finish().unwrap(), &expected), "at {at}");
        }
    }

    fn step(&mut self) {
        let table = self.random.random_range(0..TABLES);
        match self.random.random_range(0..20) {
            0 => self.change_type(table),
            1 => self.load(table),
            2 => self.discard(table),
            3 => self.abort(table),
            4..7 => self.engine.persist().unwrap(),
            // An added column is rolled back, and added again with another default.
            7 | 8 => self.columns[table as usize].default = self.value(&self.columns[table as usize].ty.clone()),
            _ => {
                let writes = self.draw_writes(table);
                self.commit(writes);
            }
        }
        self.compare(table, None);
    }
}

/// Returns the rows that were lent in each way.
fn play(engine: &dyn Engine, seed: u64) -> [usize; 3] {
    let mut model = Model::new(engine, seed);
    (0..TABLES).for_each(|table| model.load(table));
    (0..60).for_each(|_| model.step());
    model.lent
}

fn play_on_disk(seed: u64) -> [usize; 3] {
    let directory = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
    // The smaller cache holds a part of the columns only.
    let cache_bytes = [8 << 20, 256 << 10][seed as usize % 2];
    let settings = EngineSettings { cache_bytes, memtable_bytes: 8 << 10, table_bytes: 128 << 10 };
    play(&LsmEngine::open(&directory.path().join("state"), &settings).unwrap(), seed)
}

fn play_in_memory(seed: u64) -> [usize; 3] {
    let engine = MemoryEngine::new();
    let cache_bytes = [8 << 20, 128 << 10][seed as usize % 2];
    engine.enable_cache(cache_bytes);
    play(&engine, seed)
}

#[test]
fn runs_and_cached_columns_have_the_rows_of_a_map() {
    let lent = play_on_disk(0);
    assert!(lent.iter().all(|rows| *rows > 1_000), "{lent:?}");
}

#[test]
fn cached_columns_in_memory_have_the_rows_of_a_map() {
    let lent = play_in_memory(0);
    assert!(lent.iter().all(|rows| *rows > 1_000), "{lent:?}");
}

#[test]
fn a_stale_segment_is_found() {
    assert_bug_detected("stale-segment", runs_and_cached_columns_have_the_rows_of_a_map);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn further_seeds_have_the_rows_of_a_map() {
    for seed in 1..std::env::var("SEGMENT_SEEDS").map_or(8, |seeds| seeds.parse().unwrap()) {
        println!("seed {seed}: {:?} on disk, {:?} in memory", play_on_disk(seed), play_in_memory(seed));
    }
}
