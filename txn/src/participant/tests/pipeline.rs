//! Writes on top of versions that are proposed and not applied yet.

use super::world::*;
use crate::TxnId;
use crate::api::{BaseVersion, LockMode, LockWait, PrepareRequest, Read, ReadResult, Reply, Request, TxnMeta};
use crate::participant::Participant;
use std::sync::Arc;
use tokio::task::JoinHandle;

fn lock(meta: TxnMeta, speculative: bool) -> Request {
    let lock = Some((LockMode::Update, LockWait::Wait));
    Request::Read { meta, reads: vec![Read::Get { key: vec![0x20] }], lock, speculative }
}

/// The value and the version that a speculative read found.
#[track_caller]
fn speculated(reply: Reply) -> (Vec<u8>, TxnId) {
    let Reply::Rows { results, newest, speculated: Some(version), .. } = reply else { panic!("{reply:?}") };
    assert_eq!(newest, Some(version));
    let [ReadResult::Value(Some(value))] = &results[..] else { panic!("{results:?}") };
    (value.to_vec(), version)
}

/// One transaction proposes "b", and the next, which has read that, "c"; the leader is cut off, so neither is applied.
struct Chain {
    world: World,
    leader: Arc<Participant>,
    /// The commit of "b".
    first: (TxnId, JoinHandle<Reply>),
    /// Writes "c".
    next: PrepareRequest,
}

async fn chain() -> Chain {
    let world = World::new(3).await;
    world.put(LEFT, 0x20, "a").await;
    let leader = world.leader(LEFT).await;
    let (first, second) = (world.begin(1), world.begin(2));
    assert_eq!(world.ask(LEFT, lock(first, false)).await, rows(Some("a"), None));
    let waiting = world.start(LEFT, lock(second, true)).await;
    world.cut.lock().extend(world.nodes.iter().map(|node| node.id).filter(|id| *id != leader.node));
    let mut txn = prepare(first, 0x20, "b");
    txn.commit_id = world.commit_id();
    let commit_id = txn.commit_id;
    let commit = world.start(LEFT, Request::CommitOne(txn)).await;
    assert_eq!(speculated(waiting.await.unwrap()), (b"b".to_vec(), commit_id));
    assert!(!commit.is_finished());
    let mut next = prepare(second, 0x20, "c");
    (next.commit_id, next.writes[0].base) = (world.commit_id(), BaseVersion::Is(commit_id));
    Chain { world, leader, first: (commit_id, commit), next }
}

#[tokio::test(start_paused = true)]
async fn who_has_waited_for_a_row_commits_on_top_of_what_is_not_applied_yet() {
    let Chain { world, first, next, .. } = chain().await;
    let commit_id = next.commit_id;
    let on_top = world.start(LEFT, Request::CommitOne(next)).await;
    let between = TxnMeta { read_id: first.0, ..world.begin(3) };
    let reader = world.start(LEFT, get(between, 0x20)).await;
    let mut refused = prepare(TxnMeta { read_id: TxnId(first.0.0 - 1), ..world.begin(4) }, 0x20, "x");
    refused.commit_id = world.commit_id();
    let refused = world.start(LEFT, Request::CommitOne(refused)).await;
    assert!(![&first.1, &on_top, &reader, &refused].iter().any(|task| task.is_finished()));
    world.cut.lock().clear();
    assert_eq!(committed(first.1.await.unwrap()), first.0);
    assert_eq!(committed(on_top.await.unwrap()), commit_id);
    assert_eq!(reader.await.unwrap(), rows(Some("b"), None));
    let conflict = Reply::WriteConflict { key: vec![0x20], newest: commit_id };
    assert_eq!(refused.await.unwrap(), conflict, "only what is applied refuses");
    assert_eq!(world.ask(LEFT, get(world.begin(5), 0x20)).await, rows(Some("c"), None));
}

#[tokio::test(start_paused = true)]
pub(super) async fn nothing_is_committed_on_top_of_what_was_lost() {
    let Chain { world, leader, first, mut next } = chain().await;
    let on_top = world.start(LEFT, Request::CommitOne(next.clone())).await;
    *world.cut.lock() = [leader.node].into();
    let new = world.leader(LEFT).await;
    assert!(new.term() > leader.term());
    world.cut.lock().clear();
    for lost in [first.1, on_top] {
        let reply = lost.await.unwrap();
        assert!(matches!(reply, Reply::NotLeader { maybe_applied: true, .. }), "{reply:?}");
    }
    next.commit_id = world.commit_id();
    let request = Request::CommitOne(next);
    assert_eq!(world.ask(LEFT, request.clone()).await, Reply::Aborted);
    assert_eq!(world.ask(LEFT, get(world.begin(3), 0x20)).await, rows(Some("a"), None));
    let mut again = prepare(TxnMeta { read_id: first.0, ..world.begin(1) }, 0x20, "b");
    again.commit_id = world.commit_id();
    committed(world.ask(LEFT, Request::CommitOne(again)).await);
    assert_eq!(world.ask(LEFT, request).await, Reply::Aborted, "it stays refused");
}

#[tokio::test(start_paused = true)]
async fn writers_of_a_key_take_turns_in_the_order_of_their_ids() {
    let world = World::new(1).await;
    let leader = world.leader(LEFT).await;
    let mut early: Vec<PrepareRequest> = (1..=5)
        .map(|age| {
            let mut txn = prepare(world.begin(age), 0x20, &age.to_string());
            (txn.commit_id, txn.writes[0].base) = (world.commit_id(), BaseVersion::Any);
            txn
        })
        .collect();
    early.rotate_left(2);
    leader.hold_latch(&[0x20]);
    let mut writers = Vec::new();
    for txn in early {
        writers.push((txn.commit_id, world.start(LEFT, Request::CommitOne(txn)).await));
    }
    leader.drop_latch(&[0x20]);
    for (commit_id, writer) in writers {
        assert_eq!(committed(writer.await.unwrap()), commit_id, "at the ID that was drawn early");
    }
    assert_eq!(world.ask(LEFT, get(world.begin(9), 0x20)).await, rows(Some("5"), None));
}
