//! One-round commit over several ranges, as one participant sees it.

use super::world::*;
use crate::api::{PrepareRequest, Read, ReadResult, RegisterState, Reply, Request, TxnMeta};
use crate::{Ballot, LockMode, LockWait, TxnId};
use quorate_storage::Span;

/// A vote for a commit at a fresh ID.
fn fast(world: &World, meta: TxnMeta, key: u8) -> PrepareRequest {
    let mut prepare = prepare(meta, key, "new");
    prepare.participants = vec![vec![key], vec![0x90]];
    prepare.acceptors.clear();
    prepare.commit_id = world.commit_id();
    prepare
}

fn state(reply: Reply) -> RegisterState {
    match reply {
        Reply::Register(register) => register.state,
        other => panic!("not a register: {other:?}"),
    }
}

async fn vote(world: &World, prepare: &PrepareRequest) -> Reply {
    world.ask(LEFT, Request::PrepareFast(prepare.clone())).await
}

#[tokio::test(start_paused = true)]
async fn readers_wait_from_the_commit_id_on_until_the_outcome_is_known() {
    let world = World::new(1).await;
    world.put(LEFT, 0x20, "old").await;
    let below = world.begin(9);
    let txn = fast(&world, world.begin(1), 0x20);
    let Reply::Register(register) = vote(&world, &txn).await else { panic!("no vote") };
    assert!(register.is_fast() && register.commit_id == txn.commit_id);
    assert_eq!(world.ask(LEFT, get(below, 0x20)).await, rows(Some("old"), None));
    let above = world.start(LEFT, get(world.begin(10), 0x20)).await;
    assert!(!above.is_finished());
    // Nothing but the outcome changes a vote.
    let ballot = Ballot { round: 7, terminator: (1, 2) };
    for request in [
        Request::Inquire { record: record(&txn), ballot },
        Request::PreAbort { record: record(&txn), ballot },
        Request::PreCommit { record: record(&txn), ballot, commit_id: txn.commit_id },
        Request::PrepareFast(txn.clone()),
    ] {
        let Reply::Register(now) = world.ask(LEFT, request).await else { panic!("no register") };
        assert!(now.is_fast() && now.promised == Ballot::default());
    }
    let do_commit = Request::DoCommit { record: record(&txn), commit_id: txn.commit_id };
    assert_eq!(state(world.ask(LEFT, do_commit).await), RegisterState::Committed);
    assert_eq!(above.await.unwrap(), rows(Some("new"), None));
    assert_eq!(state(vote(&world, &txn).await), RegisterState::Committed, "a late copy");
}

#[tokio::test(start_paused = true)]
async fn a_read_timestamp_refuses_for_ever_and_writes_nothing() {
    let world = World::new(3).await;
    let mut txn = fast(&world, world.begin(1), 0x20);
    txn.writes[0].base = crate::api::BaseVersion::Any;
    let reader = world.begin(2);
    world.ask(LEFT, get(reader, 0x20)).await;
    let refusal = Reply::NeedHigherId { above: reader.read_id };
    assert_eq!(vote(&world, &txn).await, refusal);
    let leader = world.leader(LEFT).await;
    assert_eq!(leader.header(&record(&txn)).unwrap(), None);
    // The next leader has forgotten the read; its floor has not.
    let old = world.nodes.iter().find(|node| node.participants.get(LEFT).is_some()).unwrap().id;
    world.cut.lock().insert(old);
    assert!(matches!(vote(&world, &txn).await, Reply::NeedHigherId { .. }));
}

/// Only a confirmed leader may refuse permanently: another one may have accepted a copy of the same prepare.
#[tokio::test(start_paused = true)]
async fn a_leader_that_was_deposed_refuses_nothing() {
    let world = World::new(3).await;
    let mut txn = fast(&world, world.begin(1), 0x20);
    txn.commit_id = TxnId(500);
    let old = world.leader(LEFT).await;
    let generation = old.generation();
    world.cut.lock().insert(world.nodes.iter().find(|node| node.participants.get(LEFT).is_some()).unwrap().id);
    // A commit that will never succeed records its reads, which no quorum has heard of.
    let mut lost = prepare(world.begin(2), 0x30, "x");
    lost.reads = vec![quorate_storage::Span::new([0x20], [0x21]).into()];
    lost.commit_id = TxnId(600);
    let ask = |request| {
        let (old, request) = (old.clone(), crate::api::RangeRequest { range: LEFT, generation, request });
        tokio::spawn(async move { old.handle(request).await })
    };
    let under_way = ask(Request::CommitOne(lost));
    world.pause(3).await;
    let refused = ask(Request::PrepareFast(txn.clone()));
    world.pause(3).await;
    assert_eq!(state(vote(&world, &txn).await), RegisterState::Prepared, "the new leader knows of no read");
    assert!(matches!(refused.await.unwrap(), Reply::NotLeader { .. }));
    assert!(matches!(under_way.await.unwrap(), Reply::NotLeader { maybe_applied: true, .. }));
}

#[tokio::test(start_paused = true)]
async fn it_waits_for_smaller_commit_ids_only() {
    let world = World::new(1).await;
    let mut low = fast(&world, world.begin(9), 0x20);
    let mut middle = fast(&world, world.begin(8), 0x20);
    let mut high = fast(&world, world.begin(7), 0x20);
    for txn in [&mut low, &mut middle, &mut high] {
        txn.writes[0].base = crate::api::BaseVersion::Any;
    }
    assert_eq!(state(vote(&world, &middle).await), RegisterState::Prepared);
    assert_eq!(vote(&world, &low).await, Reply::NeedHigherId { above: middle.commit_id });
    let waits = world.start(LEFT, Request::PrepareFast(high.clone())).await;
    assert!(!waits.is_finished());
    assert_eq!(state(world.ask(LEFT, Request::DoAbort { record: record(&middle) }).await), RegisterState::Aborted);
    assert_eq!(state(waits.await.unwrap()), RegisterState::Prepared);
    // The holder is gone now, but the refusal stays.
    world.ask(LEFT, Request::DoAbort { record: record(&high) }).await;
    assert_eq!(state(vote(&world, &low).await), RegisterState::Aborted);
}

#[tokio::test(start_paused = true)]
async fn it_never_waits_for_an_attempt_without_a_commit_id() {
    let world = World::new(1).await;
    let holder = prepare(world.begin(1), 0x20, "held");
    assert_eq!(state(world.ask(LEFT, Request::CanCommit(holder.clone())).await), RegisterState::Prepared);
    let mut txn = fast(&world, world.begin(2), 0x20);
    txn.writes[0].base = crate::api::BaseVersion::Any;
    assert!(matches!(vote(&world, &txn).await, Reply::NeedHigherId { .. }));
    world.ask(LEFT, Request::DoAbort { record: record(&holder) }).await;
    assert_eq!(state(vote(&world, &txn).await), RegisterState::Aborted, "durably");
    // There is no cycle in the other direction either.
    let free = fast(&world, world.begin(4), 0x30);
    assert_eq!(state(vote(&world, &free).await), RegisterState::Prepared);
    let mut other = prepare(world.begin(3), 0x30, "later");
    other.writes[0].base = crate::api::BaseVersion::Any;
    let waits = world.start(LEFT, Request::CanCommit(other)).await;
    assert!(!waits.is_finished());
    world.ask(LEFT, Request::DoCommit { record: record(&free), commit_id: free.commit_id }).await;
    assert_eq!(state(waits.await.unwrap()), RegisterState::Prepared);
}

#[tokio::test(start_paused = true)]
async fn what_was_read_must_hold_at_the_commit_id() {
    let world = World::new(1).await;
    let mut stale = fast(&world, world.begin(1), 0x20);
    stale.reads = vec![quorate_storage::Span::new([0x40], [0x50]).into()];
    let mut fresh = fast(&world, world.begin(2), 0x30);
    fresh.reads = stale.reads.clone();
    let mut stale_late = stale.clone();
    let newer = world.put(LEFT, 0x44, "other").await;
    // A version above the commit ID does not matter; one below it does.
    assert_eq!(state(vote(&world, &fresh).await), RegisterState::Prepared);
    stale_late.commit_id = world.commit_id();
    assert!(newer < stale_late.commit_id);
    assert_eq!(vote(&world, &stale_late).await, Reply::ReadInvalid { key: vec![0x44] });
}

#[tokio::test(start_paused = true)]
async fn who_inquires_first_wins() {
    let world = World::new(1).await;
    let txn = fast(&world, world.begin(1), 0x20);
    let ballot = Ballot { round: 1, terminator: (1, 2) };
    let inquire = Request::Inquire { record: record(&txn), ballot };
    assert_eq!(state(world.ask(LEFT, inquire).await), RegisterState::Aborted);
    assert_eq!(state(vote(&world, &txn).await), RegisterState::Aborted);
    assert_eq!(world.ask(LEFT, get(world.begin(2), 0x20)).await, rows(None, None));
}

/// The next attempt after `refused`, with the same writes at a fresh ID.
fn next(world: &World, refused: &PrepareRequest) -> PrepareRequest {
    let mut next = refused.clone();
    next.meta.attempt.counter += 100;
    next.commit_id = world.commit_id();
    next.supersedes = Some(refused.meta.attempt);
    next
}

#[tokio::test(start_paused = true)]
async fn the_next_attempt_takes_the_place_of_one_that_was_refused() {
    let world = World::new(1).await;
    world.put(LEFT, 0x20, "old").await;
    let refused = fast(&world, world.begin(1), 0x20);
    assert_eq!(state(vote(&world, &refused).await), RegisterState::Prepared);
    let between = world.start(LEFT, get(world.begin(2), 0x20)).await;
    assert!(!between.is_finished(), "it might see the refused attempt");
    let mut taken = next(&world, &refused);
    // The next attempt may have read the keys that it writes.
    taken.reads = vec![quorate_storage::Span::new([0x20], [0x21]).into()];
    assert_eq!(state(vote(&world, &taken).await), RegisterState::Prepared);
    assert_eq!(between.await.unwrap(), rows(Some("old"), None), "below the ID of the next attempt");
    let above = world.start(LEFT, get(world.begin(3), 0x20)).await;
    assert!(!above.is_finished());
    assert_eq!(state(world.ask(LEFT, Request::DoAbort { record: record(&refused) }).await), RegisterState::Aborted);
    assert!(matches!(vote(&world, &refused).await, Reply::NeedHigherId { .. }), "a late copy");
    assert_eq!(world.ask(LEFT, Request::Settle { record: record(&refused) }).await, Reply::Aborted);
    assert!(!above.is_finished(), "the refused attempt takes nothing with it");
    let do_commit = Request::DoCommit { record: record(&taken), commit_id: taken.commit_id };
    assert_eq!(state(world.ask(LEFT, do_commit).await), RegisterState::Committed);
    assert_eq!(above.await.unwrap(), rows(Some("new"), None));

    // Where the refused attempt has not arrived it is refused as well.
    let late = fast(&world, world.begin(4), 0x30);
    let first = next(&world, &late);
    assert_eq!(state(vote(&world, &first).await), RegisterState::Prepared);
    assert_eq!(world.leader(LEFT).await.header(&record(&late)).unwrap().unwrap().core.state, RegisterState::Aborted);
    assert!(matches!(vote(&world, &late).await, Reply::NeedHigherId { .. }));

    // The vote of three-phase commit does the same.
    let pushed = fast(&world, world.begin(5), 0x40);
    assert_eq!(state(vote(&world, &pushed).await), RegisterState::Prepared);
    let mut three = next(&world, &pushed);
    (three.commit_id, three.acceptors) = (TxnId(0), three.participants.clone());
    assert_eq!(state(world.ask(LEFT, Request::CanCommit(three)).await), RegisterState::Prepared);
    assert_eq!(world.ask(LEFT, Request::Settle { record: record(&pushed) }).await, Reply::Aborted);

    // No request can supersede a committed attempt.
    let mut wrong = next(&world, &taken);
    wrong.reads.clear();
    assert!(matches!(vote(&world, &wrong).await, Reply::Failed(_)));
    assert_eq!(world.leader(LEFT).await.header(&record(&wrong)).unwrap(), None);
}

/// An inquiry reads the state of a vote, and then its list of participants. Were the vote superseded in between, it would
/// look like one without other participants, and the attempt like a commit.
#[tokio::test(start_paused = true)]
async fn the_next_attempt_waits_for_who_reads_the_record_of_the_one_before() {
    let world = World::new(1).await;
    let refused = fast(&world, world.begin(1), 0x20);
    assert_eq!(state(vote(&world, &refused).await), RegisterState::Prepared);
    let leader = world.leader(LEFT).await;
    let view = leader.store.view(LEFT).unwrap();
    let inquiring = leader.latch_record(&view, &record(&refused), || Ok(true)).await.ok().unwrap();
    let taken = world.start(LEFT, Request::PrepareFast(next(&world, &refused))).await;
    assert!(!taken.is_finished());
    let known = leader.header(&record(&refused)).unwrap();
    let register = leader.read_register(&record(&refused), known.as_ref()).unwrap().unwrap();
    assert_eq!((register.state, register.participants), (RegisterState::Prepared, refused.participants.clone()));
    drop(inquiring);
    assert_eq!(state(taken.await.unwrap()), RegisterState::Prepared);
    assert_eq!(leader.read_register(&record(&refused), known.as_ref()).unwrap(), None, "its plan is gone");
    // The record stays latched until then.
    assert!(leader.latch_record(&view, &record(&refused), || Ok(true)).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn a_vote_refused_for_a_read_keeps_later_readers_away_until_it_comes_again() {
    let world = World::new(1).await;
    world.put(LEFT, 0x20, "old").await;
    let pushed = fast(&world, world.begin(1), 0x20);
    let reader = world.begin(2);
    assert_eq!(world.ask(LEFT, get(reader, 0x20)).await, rows(Some("old"), None));
    assert_eq!(vote(&world, &pushed).await, Reply::NeedHigherId { above: reader.read_id });
    assert_eq!(world.ask(LEFT, get(reader, 0x20)).await, rows(Some("old"), None), "it may pass again");
    let again = next(&world, &pushed);
    let later = world.start(LEFT, get(world.begin(3), 0x20)).await;
    assert!(!later.is_finished());
    assert_eq!(state(vote(&world, &again).await), RegisterState::Prepared, "no read was served meanwhile");
    let do_commit = Request::DoCommit { record: record(&again), commit_id: again.commit_id };
    assert_eq!(state(world.ask(LEFT, do_commit).await), RegisterState::Committed);
    assert_eq!(later.await.unwrap(), rows(Some("new"), None));

    // If no next attempt comes, the other requests proceed.
    let gone = fast(&world, world.begin(4), 0x20);
    world.ask(LEFT, get(world.begin(5), 0x20)).await;
    assert!(matches!(vote(&world, &gone).await, Reply::NeedHigherId { .. }));
    let id = world.commit_id();
    let waits = world.start(LEFT, get(world.begin(6), 0x20)).await;
    assert!(!waits.is_finished());
    let mut writer = fast(&world, world.begin(7), 0x20);
    assert!(id < writer.commit_id);
    writer.writes[0].base = crate::api::BaseVersion::Any;
    let writes = world.start(LEFT, Request::PrepareFast(writer)).await;
    assert!(!writes.is_finished());
    world.pause(60).await;
    assert!(waits.is_finished() && writes.is_finished());
}

#[tokio::test(start_paused = true)]
async fn a_row_that_a_scan_left_out_is_found_once_it_is_committed_below_that_scan() {
    let world = World::new(1).await;
    for key in 0x20..0x27 {
        world.put(LEFT, key, "x").await;
        if key < 0x26 {
            world.delete(LEFT, key).await;
        }
    }
    let scan = |meta, lock| {
        let reads = vec![Read::Scan { span: Span::new([0x20], [0x30]), limit: 0, reverse: false }];
        Request::Read { meta, reads, lock, speculative: false }
    };
    let found = |pairs: &[(u8, &str)]| {
        let pairs = pairs.iter().map(|(key, value)| (vec![*key].into(), value.as_bytes().to_vec().into())).collect();
        Reply::Rows {
            results: vec![ReadResult::Pairs { pairs, resume: None }],
            newest: None,
            drawn: None,
            speculated: None,
        }
    };
    let txn = fast(&world, world.begin(1), 0x22);
    assert!(matches!(vote(&world, &txn).await, Reply::Register(register) if register.is_fast()));
    let skipping = scan(world.begin(2), Some((LockMode::Update, LockWait::SkipLocked)));
    assert_eq!(world.ask(LEFT, skipping).await, found(&[(0x26, "x")]));
    let do_commit = Request::DoCommit { record: record(&txn), commit_id: txn.commit_id };
    assert_eq!(state(world.ask(LEFT, do_commit).await), RegisterState::Committed);
    assert_eq!(world.ask(LEFT, scan(world.begin(3), None)).await, found(&[(0x22, "new"), (0x26, "x")]));
}
