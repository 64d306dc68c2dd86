//! Volatile locks across a change of leader.

use super::world::*;
use crate::api::{
    HeldLocks, LockClaim, LockMode, LockWait, RangeRequest, Read, RegisterState, Reply, Request, TxnMeta,
};
use crate::commit::RegisterMutableState;
use crate::lock::GrantId;
use crate::{TxnId, record};
use quorate_storage::store::StoreEvent;
use quorate_storage::{Command, Keyspace, NodeId, Op, RangeId};

fn lock(meta: TxnMeta, key: u8, wait: LockWait, held: Option<GrantId>) -> Request {
    let (reads, lock) = (vec![Read::Get { key: vec![key] }], (LockMode::Update, wait));
    Request::Lock { meta, reads, lock, speculative: false, order: 1, held }
}

/// Locks keys for a transaction, and returns their grant.
async fn locked(world: &World, range: RangeId, meta: TxnMeta, keys: &[u8]) -> HeldLocks {
    let mut grant = None;
    for key in keys {
        match world.ask(range, lock(meta, *key, LockWait::Wait, grant)).await {
            Reply::Locked { grant: granted, .. } | Reply::LockedAfter { grant: granted, .. } => grant = granted,
            other => panic!("not locked: {other:?}"),
        }
    }
    HeldLocks { owner: meta.attempt, grant: grant.unwrap() }
}

async fn holds(world: &World, range: RangeId, key: u8, holding: HeldLocks) -> Reply {
    world.ask(range, Request::Holds { key: vec![key], holding }).await
}

/// Waits for a leader in a term after `term`.
async fn led_after(world: &World, term: u64) {
    while world.leader(LEFT).await.term() == term {
        world.pause(10).await;
    }
}

#[tokio::test(start_paused = true)]
async fn locks_go_with_a_planned_hand_over_and_are_missed_after_a_crash() {
    let world = World::new(3).await;
    let (first, second) = (world.begin(1), world.begin(2));
    let holding = locked(&world, LEFT, first, &[0x20, 0x21]).await;
    let before = world.leader(LEFT).await;
    let to = NodeId(before.node.0 % 3 + 1);
    assert!(world.nodes[before.node.0 as usize - 1].participants.prepare_lock_transfer(LEFT).await);
    before.store.send(StoreEvent::TransferLeader { range: LEFT, to });
    led_after(&world, before.term()).await;
    let now = world.leader(LEFT).await;
    assert_eq!(now.node, to);
    assert_eq!(holds(&world, LEFT, 0x20, holding).await, Reply::Ok);
    let not_available = Reply::LockNotAvailable { key: vec![0x21] };
    assert_eq!(world.ask(LEFT, lock(second, 0x21, LockWait::NoWait, None)).await, not_available);
    // The new leader has deleted the stored locks, so a leader after it does not find an outdated table.
    world.cut.lock().insert(now.node);
    led_after(&world, now.term()).await;
    assert_eq!(holds(&world, LEFT, 0x20, holding).await, Reply::LocksLost);
    assert_eq!(world.ask(LEFT, lock(first, 0x22, LockWait::Wait, Some(holding.grant))).await, Reply::LocksLost);
    let other = locked(&world, LEFT, second, &[0x21]).await;
    let mut txn = prepare(first, 0x20, "a");
    txn.commit_id = world.commit_id();
    assert_eq!(world.ask(LEFT, Request::CommitOneHolding(txn.clone(), holding)).await, Reply::LocksLost);
    assert_eq!(world.ask(LEFT, Request::CommitOne(txn)).await, Reply::Aborted, "for good");
    let mut txn = prepare(second, 0x21, "b");
    txn.commit_id = world.commit_id();
    committed(world.ask(LEFT, Request::CommitOneHolding(txn.clone(), other)).await);
    committed(world.ask(LEFT, Request::CommitOneHolding(txn, other)).await);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_not_relieved_goes_on_with_its_locks() {
    let world = World::new(3).await;
    let (first, second) = (world.begin(1), world.begin(2));
    let holding = locked(&world, LEFT, first, &[0x20]).await;
    let leader = world.leader(LEFT).await;
    assert!(world.nodes[leader.node.0 as usize - 1].participants.prepare_lock_transfer(LEFT).await);
    world.pause(3_000).await;
    let later = locked(&world, LEFT, second, &[0x21]).await;
    assert_eq!(holds(&world, LEFT, 0x20, holding).await, Reply::Ok);
    assert_eq!(leader.term(), world.leader(LEFT).await.term());
    // The locks stored for a successor are deleted: they would lack the later lock.
    world.cut.lock().insert(leader.node);
    led_after(&world, leader.term()).await;
    assert_eq!(holds(&world, LEFT, 0x21, later).await, Reply::LocksLost);
    assert_eq!(holds(&world, LEFT, 0x20, holding).await, Reply::LocksLost);
}

#[tokio::test(start_paused = true)]
async fn a_commit_that_fails_after_passing_on_a_lock_loses_its_claim() {
    let world = World::new(3).await;
    let [writer, waiter, bystander] = [1, 2, 3].map(|age| world.begin(age));
    let (lost, kept) = (locked(&world, LEFT, writer, &[0x20]).await, locked(&world, LEFT, bystander, &[0x21]).await);
    let waiting = world.start(LEFT, lock(waiter, 0x20, LockWait::Wait, None)).await;
    let (leader, mut txn) = (world.leader(LEFT).await, prepare(writer, 0x20, "a"));
    txn.commit_id = world.commit_id();
    // A marker that is not applied yet when the commit is evaluated makes its guard fail.
    world.cut.lock().insert(leader.node);
    let core = RegisterMutableState { state: RegisterState::Aborted, ..RegisterMutableState::default() };
    let (key, value) = (record::header_key(&record(&txn)), record::RecordHeader::decided(1, core).encode());
    let (store, generation) = (leader.store.clone(), leader.store.view(LEFT).unwrap().descriptor.generation);
    let ops = vec![Op::Put { keyspace: Keyspace::Record, key, value }];
    let marker = Command { generation, term: leader.term(), guards: Vec::new(), ops, admin: None };
    tokio::spawn(async move { store.propose(LEFT, marker).await });
    world.pause(1).await;
    let commit = leader.handle(RangeRequest { range: LEFT, generation, request: Request::CommitOneHolding(txn, lost) });
    let heal = async {
        world.pause(1).await;
        world.cut.lock().clear();
    };
    assert_eq!(tokio::join!(commit, heal).0, Reply::Aborted);
    assert!(matches!(waiting.await.unwrap(), Reply::Locked { .. } | Reply::LockedAfter { .. }));
    world.cut.lock().insert(leader.node);
    led_after(&world, leader.term()).await;
    let claim = |holding, meta: TxnMeta| {
        Request::Reclaim(LockClaim {
            holding,
            start: meta.start,
            locks: Vec::new(),
            commit_id: TxnId(0),
            detached: None,
        })
    };
    assert_eq!(world.ask(LEFT, claim(lost, writer)).await, Reply::LocksLost);
    assert!(matches!(world.ask(LEFT, claim(kept, bystander)).await, Reply::Reclaimed(grant) if grant != kept.grant));
}

#[tokio::test(start_paused = true)]
async fn both_halves_of_a_split_keep_their_locks() {
    let world = World::new(1).await;
    let (first, second) = (world.begin(1), world.begin(2));
    let holding = locked(&world, LEFT, first, &[0x20, 0x60]).await;
    let right = RangeId(9);
    assert_eq!(world.ask(LEFT, Request::Split { key: vec![0x50], right }).await, Reply::Ok);
    for (range, key) in [(LEFT, 0x20), (right, 0x60)] {
        assert_eq!(holds(&world, range, key, holding).await, Reply::Ok);
        let not_available = Reply::LockNotAvailable { key: vec![key] };
        assert_eq!(world.ask(range, lock(second, key, LockWait::NoWait, None)).await, not_available);
    }
    assert_eq!(world.ask(right, Request::Unlock { attempt: first.attempt }).await, Reply::Ok);
    locked(&world, right, second, &[0x60]).await;
    assert_eq!(holds(&world, right, 0x60, holding).await, Reply::LocksLost);
    assert_eq!(holds(&world, LEFT, 0x20, holding).await, Reply::Ok);
}

#[tokio::test(start_paused = true)]
async fn more_locks_than_can_travel_are_told_before_they_are_lost() {
    let world = World::new(1).await;
    let (meta, leader) = (world.begin(1), world.leader(LEFT).await);
    let held = Some(locked(&world, LEFT, meta, &[0x20]).await.grant);
    for expected in [false, true] {
        let key = |number: u8| [vec![0x60, number, expected.into()], vec![0; 3_000]].concat();
        let reads = (0..100).map(|number| Read::Get { key: key(number) }).collect();
        let lock = (LockMode::Update, LockWait::Wait);
        let reply = world.ask(LEFT, Request::Lock { meta, reads, lock, speculative: false, order: 2, held }).await;
        assert!(matches!(reply, Reply::Locked { grant, .. } if grant == held));
        assert_eq!([leader.has_many_locks(), leader.has_large_transaction()], [expected; 2]);
    }
    assert_eq!(world.ask(LEFT, Request::Unlock { attempt: meta.attempt }).await, Reply::Ok);
    assert!(!leader.has_large_transaction());
}
