//! Reserved keys, and rows that are written in place.

use super::world::*;
use crate::api::{Base, Prepare, RegisterState, Reply, Request};
use crate::participant::registers::latch_key;
use crate::{TxnId, mvcc};
use quorate_storage::range::NewVersions;
use quorate_storage::sorted::BlockBuilder;
use quorate_storage::{Keyspace, Span};

/// An update, a deletion and an insert; 0x21 lies between them and is not written.
const ROWS: [(u8, Option<&str>); 3] = [(0x20, Some("new")), (0x22, None), (0x23, Some("new"))];

/// Reserves the keys, twice, and votes.
async fn voted(world: &World) -> Prepare {
    for key in 0x20..0x23 {
        world.put(LEFT, key, "old").await;
    }
    let (txn, mut keys) =
        (Prepare { writes: Vec::new(), ..prepare(world.begin(1), 0x20, "") }, BlockBuilder::default());
    ROWS.iter().for_each(|(key, _)| keys.push(&[*key], &[]));
    let reserve = Request::Reserve(txn.clone(), keys.finish().unwrap());
    for request in [reserve.clone(), reserve, Request::CanCommit(txn.clone())] {
        assert!(matches!(world.ask(LEFT, request).await, Reply::Register(register) if !register.state.is_decided()));
    }
    txn
}

fn fill(txn: &Prepare, id: TxnId, base: Base) -> Request {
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
        assert_eq!(world.ask(LEFT, fill(&txn, commit_id, Base::NotAfter(txn.meta.read_id))).await, Reply::Ok);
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
    let rows = fill(&txn, world.commit_id(), Base::Any);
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
    let refused = world.ask(LEFT, fill(&txn, world.commit_id(), Base::NotAfter(TxnId(newest.0 - 1)))).await;
    assert_eq!(refused, Reply::WriteConflict { key: vec![0x22], newest });
    assert_eq!(stored(&world).await, [3, 0, 1]);
}
