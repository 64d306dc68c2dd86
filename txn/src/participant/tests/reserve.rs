//! Reserved keys, and rows that are written in place.

use super::world::*;
use crate::api::{BaseVersion, LockMode, LockWait, PrepareRequest, Read, RegisterState, Reply, Request, ReservedSpan};
use crate::participant::commits::registers::latch_key;
use crate::{TxnId, mvcc};
use quorate_storage::range::NewVersions;
use quorate_storage::sorted::BlockBuilder;
use quorate_storage::{Keyspace, Span};

/// An update, a deletion and an insert; 0x21 lies between them and is not written.
const ROWS: [(u8, Option<&str>); 3] = [(0x20, Some("new")), (0x22, None), (0x23, Some("new"))];

/// Reserves the keys, twice, and votes.
async fn voted(world: &World) -> PrepareRequest {
    for key in 0x20..0x23 {
        world.put(LEFT, key, "old").await;
    }
    let (txn, mut keys) =
        (PrepareRequest { writes: Vec::new(), ..prepare(world.begin(1), 0x20, "") }, BlockBuilder::default());
    ROWS.iter().for_each(|(key, _)| keys.push(&[*key], &[]));
    let reserve = Request::Reserve(txn.clone(), keys.finish().unwrap());
    for request in [reserve.clone(), reserve, Request::CanCommit(txn.clone())] {
        assert!(matches!(world.ask(LEFT, request).await, Reply::Register(register) if !register.state.is_decided()));
    }
    txn
}

fn fill(txn: &PrepareRequest, id: TxnId, base: BaseVersion) -> Request {
    let mut rows = BlockBuilder::default();
    ROWS.iter().for_each(|(key, value)| mvcc::push_row(&mut rows, &[*key], base.limit(), value.map(str::as_bytes)));
    Request::Fill(record(txn), NewVersions { id: id.0, rows: rows.finish().unwrap() })
}

async fn shows(world: &World, values: [Option<&str>; 3]) {
    for ((key, _), value) in ROWS.into_iter().zip(values) {
        assert_eq!(world.ask(LEFT, get(world.begin(9), key)).await, rows(value, None));
    }
}

/// How many entries the leader has in Data, History and Lock once it has cleaned up.
async fn stored(world: &World) -> [usize; 3] {
    world.pause(600).await;
    let (leader, span) = (world.leader(LEFT).await, Span::new([0x20], [0x24]));
    [Keyspace::Data, Keyspace::History, Keyspace::Lock].map(|keyspace| leader.engine.scan(keyspace, &span).count())
}

#[tokio::test(start_paused = true)]
async fn rows_in_place_show_with_the_commit_and_other_keys_stay_free() {
    let world = World::new(1).await;
    let txn = voted(&world).await;
    let (earlier, commit_id) = (world.begin(2), world.commit_id());
    for _ in 0..2 {
        assert_eq!(world.ask(LEFT, fill(&txn, commit_id, BaseVersion::NotAfter(txn.meta.read_id))).await, Reply::Ok);
    }
    assert_eq!(world.ask(LEFT, get(earlier, 0x22)).await, rows(Some("old"), None));
    world.put(LEFT, 0x21, "beside").await;
    let later = world.start(LEFT, get(world.begin(3), 0x23)).await;
    assert!(!later.is_finished());
    world.ask(LEFT, Request::DoCommit { record: record(&txn), commit_id }).await;
    assert_eq!(later.await.unwrap(), rows(Some("new"), None));
    shows(&world, ROWS.map(|(_, value)| value)).await;
    assert_eq!(stored(&world).await, [4, 3, 0]);
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_new_leader_hides_aborted_rows_and_undoes_them() {
    let world = World::new(3).await;
    let txn = voted(&world).await;
    let rows = fill(&txn, world.commit_id(), BaseVersion::Any);
    assert_eq!(world.ask(LEFT, rows.clone()).await, Reply::Ok);
    let deposed = world.leader(LEFT).await.node;
    world.cut.lock().insert(deposed);
    world.ask(LEFT, Request::DoAbort { record: record(&txn) }).await;
    let (leader, latch) = (world.leader(LEFT).await, latch_key(&record(&txn)));
    leader.hold_latch(&latch);
    shows(&world, [Some("old"), Some("old"), None]).await;
    assert_eq!(stored(&world).await, [4, 2, 1], "nothing is undone yet");
    leader.drop_latch(&latch);
    assert_eq!(stored(&world).await, [3, 0, 0]);
    assert!(matches!(world.ask(LEFT, rows).await, Reply::Register(late) if late.state == RegisterState::Aborted));
    shows(&world, [Some("old"), Some("old"), None]).await;
}

#[tokio::test(start_paused = true)]
async fn one_row_over_a_newer_version_refuses_its_block() {
    let world = World::new(1).await;
    let txn = voted(&world).await;
    let newest = txn.meta.read_id;
    let refused = world.ask(LEFT, fill(&txn, world.commit_id(), BaseVersion::NotAfter(TxnId(newest.0 - 1)))).await;
    assert_eq!(refused, Reply::WriteConflict { key: vec![0x22], newest });
    assert_eq!(stored(&world).await, [3, 0, 1]);
}

/// A transaction, and its reservation of the span of [`ROWS`].
fn spanning(world: &World) -> (PrepareRequest, Request) {
    let txn = PrepareRequest { writes: Vec::new(), ..prepare(world.begin(5), 0x20, "") };
    let span = ReservedSpan { first: vec![0x20], last: vec![0x23], keys: 3 };
    (txn.clone(), Request::ReserveSpan(txn, span))
}

/// Writes [`ROWS`] under a span, around a row that takes a whole step of the search for them. Returns their ID too.
async fn filled_span(world: &World) -> (PrepareRequest, TxnId) {
    for (key, value) in [(0x20, "old"), (0x21, &"x".repeat(600 << 10)), (0x22, "old")] {
        world.put(LEFT, key, value).await;
    }
    let (txn, reserve) = spanning(world);
    for request in [reserve.clone(), reserve, Request::CanCommit(txn.clone())] {
        assert!(matches!(world.ask(LEFT, request).await, Reply::Register(register) if !register.state.is_decided()));
    }
    let id = world.commit_id();
    assert_eq!(world.ask(LEFT, fill(&txn, id, BaseVersion::Any)).await, Reply::Ok);
    (txn, id)
}

fn locking_scan(world: &World, wait: LockWait) -> Request {
    let reads = vec![Read::Scan { span: Span::new([0x22], [0x23]), limit: 0, reverse: false }];
    Request::Read { meta: world.begin(7), reads, lock: Some((LockMode::Update, wait)), speculative: false }
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_span_hides_its_rows_until_the_commit() {
    let world = World::new(1).await;
    let (txn, commit_id) = filled_span(&world).await;
    world.put(LEFT, 0x24, "beside").await;
    let refused = world.ask(LEFT, locking_scan(&world, LockWait::NoWait)).await;
    assert!(matches!(refused, Reply::LockNotAvailable { .. }), "{refused:?}");
    let reader = world.start(LEFT, get(world.begin(6), 0x22)).await;
    let skipper = world.start(LEFT, locking_scan(&world, LockWait::SkipLocked)).await;
    world.pause(200).await;
    assert!(!reader.is_finished() && !skipper.is_finished());
    world.ask(LEFT, Request::DoCommit { record: record(&txn), commit_id }).await;
    assert_eq!(reader.await.unwrap(), rows(None, None));
    assert!(matches!(skipper.await.unwrap(), Reply::Rows { .. }));
    shows(&world, ROWS.map(|(_, value)| value)).await;
    assert_eq!(stored(&world).await, [4, 2, 0]);
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_new_leader_finds_the_aborted_rows_of_a_span() {
    let world = World::new(3).await;
    let (txn, _) = filled_span(&world).await;
    let deposed = world.leader(LEFT).await.node;
    world.cut.lock().insert(deposed);
    world.ask(LEFT, Request::DoAbort { record: record(&txn) }).await;
    assert_eq!(stored(&world).await, [3, 0, 0]);
    shows(&world, [Some("old"), Some("old"), None]).await;
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_span_waits_for_intents_inside_it_and_yields_to_locks() {
    let world = World::new(1).await;
    world.put(LEFT, 0x22, "old").await;
    let older = prepare(world.begin(1), 0x21, "older");
    world.ask(LEFT, Request::CanCommit(older.clone())).await;
    let reserving = world.start(LEFT, spanning(&world).1).await;
    world.ask(LEFT, locking_scan(&world, LockWait::NoWait)).await;
    assert!(!reserving.is_finished());
    world.ask(LEFT, Request::DoAbort { record: record(&older) }).await;
    assert_eq!(reserving.await.unwrap(), Reply::LockNotAvailable { key: vec![0x22] });
}

#[tokio::test(start_paused = true)]
pub(super) async fn intents_in_a_span_are_read_and_resolved_without_being_listed() {
    for (changes_leader, value) in [(false, None), (false, Some("new")), (true, Some("new"))] {
        let world = World::new(3).await;
        let (txn, reserve) = spanning(&world);
        let with = |key| PrepareRequest { writes: prepare(txn.meta, key, "new").writes, ..txn.clone() };
        for request in [reserve, Request::Spill(with(0x22)), Request::CanCommit(with(0x23))] {
            world.ask(LEFT, request).await;
        }
        let (record, commit_id) = (record(&txn), world.commit_id());
        let first = world.leader(LEFT).await.node;
        world.cut.lock().extend(changes_leader.then_some(first));
        let (leader, latch) = (world.leader(LEFT).await, latch_key(&record));
        assert_eq!(leader.state.lock().intents.get(&record).unwrap().keys.individual_keys().count(), 0);
        let decision =
            if value.is_some() { Request::DoCommit { record, commit_id } } else { Request::DoAbort { record } };
        world.ask(LEFT, decision).await;
        leader.hold_latch(&latch);
        shows(&world, [None, value, value]).await;
        assert_eq!(stored(&world).await, [0, 0, 3]);
        leader.drop_latch(&latch);
        assert_eq!(stored(&world).await, [2 * value.iter().len(), 0, 0]);
        shows(&world, [None, value, value]).await;
    }
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_part_of_a_span_does_not_replace_the_whole() {
    let world = World::new(3).await;
    let (txn, whole) = spanning(&world);
    let part = Request::ReserveSpan(txn, ReservedSpan { first: vec![0x20], last: vec![0x21], keys: 2 });
    for request in [whole, part] {
        assert!(matches!(world.ask(LEFT, request).await, Reply::Register(_)));
    }
    let deposed = world.leader(LEFT).await.node;
    world.cut.lock().insert(deposed);
    assert!(world.leader(LEFT).await.state.lock().intents.is_held(&[0x23]));
}
