//! How large a key, a row and a transaction may be.

use super::single::names;
use super::world::{World, key};
use crate::trace::{RequestPhase, TraceEvent};
use crate::transaction::MAX_READ_BATCH_BYTES;
use crate::{
    CommitInfo, CommitPath, CommitProtocol, Error, FallbackReason, LockMode, LockWait, Scan, TxnOptions, WriteBatch,
};
use quorate_storage::Span;

#[tokio::test(start_paused = true)]
async fn large_transactions_go_down_in_chunks() {
    let world = World::new(7, 1).await;
    let mut txn = world.begin().await;
    for number in 0..60 {
        txn.put(key(number % 2, &format!("{number:03}")), vec![number as u8; 100_000]);
    }
    let reason = FallbackReason::Size;
    assert_eq!(txn.commit().await.unwrap().path, CommitPath::ThreePhase { participants: 2, reason });
    let mut txn = world.begin().await;
    for number in 0..30 {
        txn.put(key(2, &format!("{number:03}")), vec![number as u8; 100_000]);
    }
    assert_eq!(txn.commit().await.unwrap().path, CommitPath::ThreePhase { participants: 1, reason });
    let all = names(&mut world.begin().await, Scan::all(Span::new([0x10], [0xff]))).await;
    assert_eq!(all.len(), 90);
    let mut txn = world.begin().await;
    txn.put(key(0, "huge"), vec![0; 8 << 20]);
    assert!(matches!(txn.commit().await, Err(Error::TooLarge { .. })));
    let mut txn = world.begin().await;
    txn.put(key(0, &"long".repeat(8000)), vec![]);
    assert!(matches!(txn.commit().await, Err(Error::TooLarge { .. })), "no engine has names for its older versions");
    let long = key(0, &"long".repeat(8000));
    assert!(matches!(world.begin().await.get(&long, None).await, Err(Error::TooLarge { .. })));
    assert!(matches!(world.begin().await.get_many(vec![long.clone()], None).await, Err(Error::TooLarge { .. })));
    assert!(matches!(world.begin().await.scan(Scan::all(Span::point(&long))).await, Err(Error::TooLarge { .. })));
    let mut txn = world.clients[0].begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await.unwrap();
    txn.delete(key(0, "000"));
    assert_eq!(txn.commit().await, Err(Error::ReadOnly));
}

#[tokio::test(start_paused = true)]
async fn what_is_replaced_does_not_count_as_written() {
    let world = World::new(7, 1).await;
    for (large, small) in [(1, 2), (3, 4)] {
        let mut txn = world.begin().await;
        txn.put(key(0, "large"), vec![large; 7_000_000]);
        txn.put(key(0, "first"), vec![small; 400_000]);
        txn.commit().await.unwrap();
    }
    let mut txn = world.begin().await;
    for number in 0..100 {
        txn.put(key(1, &format!("{number:03}")), vec![0; 100_000]);
    }
    txn.commit().await.unwrap();
    let mut txn = world.begin().await;
    assert_eq!(txn.get(&key(0, "large"), None).await.unwrap().unwrap()[..3], [3, 3, 3]);
    txn.delete(key(0, "large"));
    for number in 0..100 {
        txn.delete(key(1, &format!("{number:03}")));
    }
    txn.commit().await.unwrap();
    let left = names(&mut world.begin().await, Scan::all(Span::new([0x10], [0xff]))).await;
    assert_eq!(left, ["first"]);
}

#[tokio::test(start_paused = true)]
async fn what_replaces_much_is_moved_in_pieces() {
    let world = World::new(7, 1).await;
    for number in 0..6 {
        world.write(&[(&key(0, &format!("{number}")), &"x".repeat(6_000_000))]).await;
    }
    for protocol in [CommitProtocol::OneRound, CommitProtocol::Auto] {
        let mut txn = world.begin().await;
        txn.set_commit_protocol(protocol);
        for number in 0..6 {
            txn.put(key(0, &format!("{number}")), vec![0; 30]);
        }
        let large = protocol == CommitProtocol::OneRound;
        let path = CommitPath::ThreePhase { participants: 1, reason: FallbackReason::Size };
        assert_eq!(txn.commit().await.unwrap().path, if large { path } else { CommitPath::One });
    }
    assert_eq!(world.value(&key(0, "5")).await.unwrap(), vec![0; 30]);
}

#[tokio::test(start_paused = true)]
async fn every_intent_has_room_for_the_least_key() {
    let world = World::new(7, 1).await;
    let mut txn = world.begin().await;
    txn.put(key(0, &"0".repeat(20_000)), vec![]);
    for number in 0..2_000 {
        txn.put(key(0, &format!("1{number}")), vec![0; 600]);
    }
    txn.commit().await.unwrap();
    assert_eq!(names(&mut world.begin().await, Scan::all(Span::new([0x10], [0xff]))).await.len(), 2_001);
    let mut txn = world.begin().await;
    txn.put(key(0, &"0".repeat(20_000)), vec![]);
    txn.put(key(1, "elsewhere"), vec![]);
    for number in 0..500 {
        txn.put(key(0, &format!("1{number}")), vec![]);
    }
    txn.commit().await.unwrap();
}

/// The phases that a commit went through, and where it drew its commit ID (`None`).
fn phases(committed: &CommitInfo) -> Vec<Option<RequestPhase>> {
    let phase = |event: &TraceEvent| match event {
        TraceEvent::Answered { phase, .. } => Some(Some(*phase)),
        TraceEvent::CommitId(_) => Some(None),
        _ => None,
    };
    let mut phases: Vec<_> = committed.trace.steps.iter().filter_map(|step| phase(&step.event)).collect();
    phases.dedup();
    phases
}

#[tokio::test(start_paused = true)]
async fn a_change_of_the_catalog_writes_no_rows_after_its_commit_id() {
    let world = World::new(7, 1).await;
    let (mut txn, all) = (world.begin().await, Scan::all(Span::new([0x10], [0xff])));
    txn.mark_catalog_change();
    txn.mark_private(Span::prefix(&key(0, "new")));
    assert!(names(&mut txn, all.clone()).await.is_empty(), "its own rows must not invalidate this read");
    for name in ["known", "new", "old"].iter().flat_map(|table| (0..4).map(move |row| format!("{table}{row}"))) {
        txn.put(key(0, &name), vec![0; 200_000]);
    }
    let before = [RequestPhase::Reserve, RequestPhase::Spill, RequestPhase::CanCommit, RequestPhase::Fill].map(Some);
    assert_eq!(phases(&txn.commit().await.unwrap()), [&before[..], &[None, Some(RequestPhase::PreCommit)]].concat());
    assert_eq!(names(&mut world.begin().await, all).await.len(), 12);
    world.write(&[(&key(0, "new0"), "free"), (&key(0, "old3"), "free")]).await;
}

#[tokio::test(start_paused = true)]
async fn a_block_that_replaces_much_goes_in_halves() {
    let (world, mut deletions) = (World::new(7, 1).await, WriteBatch::default());
    for number in 0..4 {
        world.write(&[(&key(0, &format!("{number}")), &"x".repeat(6_000_000))]).await;
        deletions.push(&key(0, &format!("{number}")), None);
    }
    deletions.push(&key(0, "last"), Some(&[0; 2 << 20]));
    let mut txn = world.begin().await;
    txn.write_all(&mut deletions).await.unwrap();
    txn.commit().await.unwrap();
    assert_eq!(txn.progress().accepted_and_total(), Some((5, 5)));
    assert_eq!(names(&mut world.begin().await, Scan::all(Span::new([0x10], [0xff]))).await, ["last"]);
}

#[tokio::test(start_paused = true)]
async fn a_scan_finds_its_rows_among_pages_of_newer_ones() {
    let (world, mut load) = (World::new(7, 1).await, WriteBatch::default());
    world.write(&[(&key(0, "2500 old"), "")]).await;
    let (mut reader, mut writer) = (world.begin().await, world.begin().await);
    (0..5000).for_each(|number| load.push(&key(0, &format!("{number:04}")), Some(b"")));
    writer.write_all(&mut load).await.unwrap();
    writer.commit().await.unwrap();
    for (limit, reverse) in [(None, false), (Some(1), false), (Some(9), true)] {
        let scan = Scan { limit, reverse, ..Scan::all(Span::new([0x10], [0xff])) };
        assert_eq!(names(&mut reader, scan).await, ["2500 old"]);
    }
}

#[tokio::test(start_paused = true)]
pub(super) async fn wide_values_come_in_bounded_parts() {
    const WIDE: usize = 600_000;
    let world = World::new(7, 1).await;
    let keys = Vec::from_iter((0..30).map(|number| key(number % 3, &format!("{number:02}"))));
    let length = |number: usize| (!number.is_multiple_of(7)).then_some(WIDE + number);
    let mut writer = world.begin().await;
    for (number, key) in keys.iter().enumerate() {
        writer.write(key, length(number).map(|length| vec![0; length]).as_deref());
    }
    let read_all = async |txn: &mut crate::Transaction, lock| {
        let mut lengths = Vec::new();
        while lengths.len() < keys.len() {
            let part = txn.get_many_partial(&keys[lengths.len()..], lock, &None).await.unwrap();
            assert!(!part.is_empty() && part.iter().flatten().count() * WIDE < 2 * MAX_READ_BATCH_BYTES);
            lengths.extend(part.into_iter().map(|value| Some(value?.len())));
        }
        assert_eq!(lengths, Vec::from_iter((0..keys.len()).map(length)));
        let page = txn.scan(Scan { limit: Some(99), ..Scan::all(Span::new([0x10], [0xff])) }).await.unwrap();
        assert!(page.resume.is_some() && page.pairs.len() * WIDE < 2 * MAX_READ_BATCH_BYTES);
    };
    read_all(&mut writer, None).await;
    writer.commit().await.unwrap();
    for lock in [None, Some((LockMode::Update, LockWait::Wait))] {
        let mut reader = world.begin().await;
        read_all(&mut reader, lock).await;
        reader.rollback().await;
    }
    // The keys of the last round are validated like those of the first.
    let mut reader = world.begin().await;
    assert_eq!(reader.get_presence(&keys, None, &None).await.unwrap().iter().flatten().count(), 25);
    world.write(&[(&keys[29], "changed")]).await;
    reader.put(key(0, "derived"), Vec::new());
    assert!(matches!(reader.commit().await, Err(Error::Retry(_))));
}

#[tokio::test(start_paused = true)]
async fn a_span_leaves_out_the_locked_rows_that_it_does_not_write() {
    let row = |number: u8| key(0, &format!("an index{number}"));
    for (locked, commits) in [([1, 5], true), ([1, 4], false)] {
        let world = World::new(7, 1).await;
        world.clients[0].set_exact_key_limit(0);
        let (mut locker, mut load) = (world.begin().await, world.begin().await);
        locker.get_many(locked.map(row).to_vec(), Some((LockMode::Update, LockWait::Wait))).await.unwrap();
        [0, 2, 4, 6].into_iter().for_each(|number| load.put(row(number), vec![0; 300_000]));
        assert_eq!(
            load.commit().await.map(drop).map_err(|error| matches!(error, Error::Retry(_))),
            if commits { Ok(()) } else { Err(true) }
        );
        locker.put(row(1), Vec::new());
        locker.commit().await.unwrap();
        let rows = names(&mut world.begin().await, Scan::all(Span::new([0x10], [0xff]))).await;
        assert_eq!(rows.len(), if commits { 5 } else { 1 });
    }
}
