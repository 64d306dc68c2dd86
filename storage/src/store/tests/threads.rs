//! The two blocking loops on threads of their own, as a real node runs them.

use super::world::{R, descriptor, proposing, put};
use crate::engine::{Engine, MemoryEngine};
use crate::log::{LogBatch, LogStore, MemoryLog};
use crate::store::driver::{RaftLoop, apply_loop, apply_queue, gather_sibling_entries, lend_thread, step};
use crate::store::event::{StoreEffects, StoreEvent};
use crate::store::{OpenedStore, Role, SiblingTag, Store, StoreHandle, StoreSettings};
use crate::{Command, Error, Keyspace, NodeId, ProposalOutcome, RangeId};
use raft::eraftpb::{Entry, HardState};
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

/// A clock that advances by a millisecond whenever it is read.
fn clock() -> impl Fn() -> Instant + Send {
    let now = Cell::new(tokio::time::Instant::now().into_std());
    move || {
        now.set(now.get() + Duration::from_millis(1));
        now.get()
    }
}

fn run<T: Send>(log: Arc<dyn LogStore>, work: impl FnOnce(&StoreHandle) -> T + Send) -> (T, Result<(), Error>) {
    let engine = Arc::new(MemoryEngine::new());
    let OpenedStore { mut store, applier, inbox, handle } =
        Store::open(NodeId(1), engine.clone(), log, StoreSettings::default()).unwrap();
    store.bootstrap(&[descriptor(&[1])]).unwrap();
    let (tasks, work_queue) = apply_queue(applier);
    std::thread::scope(|scope| {
        let to_raft = handle.clone();
        scope.spawn(move || apply_loop(&work_queue, &std::sync::mpsc::channel().0, &to_raft));
        let raft = scope.spawn(move || RaftLoop::new(store, inbox, tasks, StoreEffects::default(), clock()).run(true));
        while handle.view(R).is_none_or(|view| view.role != Role::Leader) {
            std::thread::yield_now();
        }
        let result = work(&handle);
        handle.send(StoreEvent::Shutdown);
        (result, raft.join().unwrap())
    })
}

fn command(n: usize) -> Command {
    Command { generation: 1, term: 6, guards: vec![], ops: vec![put(&format!("k{n}"), "v")], admin: None }
}

fn propose(handle: &StoreHandle, n: usize) -> tokio::sync::oneshot::Receiver<ProposalOutcome> {
    let (event, answer) = proposing(R, command(n), None);
    handle.send(event);
    answer
}

#[test]
fn loops_answer_in_order_and_stop_on_request() {
    let (indexes, ended) = run(Arc::new(MemoryLog::new()), |handle| {
        let answers: Vec<_> = (0..500).map(|n| propose(handle, n)).collect();
        answers.into_iter().map(|answer| answer.blocking_recv().unwrap()).collect::<Vec<_>>()
    });
    let expected: Vec<ProposalOutcome> = (12..512).map(|index| ProposalOutcome::Applied { index }).collect();
    assert_eq!(indexes, expected);
    assert!(ended.is_ok());
}

#[test]
fn a_lent_thread_commits_by_itself_and_keeps_the_order() {
    let ((), ended) = run(Arc::new(MemoryLog::new()), |handle| {
        let lent = |n| {
            let mut answer = None;
            let polled = lend_thread(|| {
                answer = Some(propose(handle, n));
                Poll::<()>::Pending
            });
            assert!(polled.is_pending());
            answer.unwrap()
        };
        // The loop's thread may be in a turn, and then takes the proposal.
        let is_own_turn = |index: &u64| {
            let mut answer = lent(0);
            let at_once = answer.try_recv().ok();
            let is_own_turn = at_once.is_some();
            assert_eq!(
                at_once.unwrap_or_else(|| answer.blocking_recv().unwrap()),
                ProposalOutcome::Applied { index: *index }
            );
            is_own_turn
        };
        let index = 1 + (12..100_000).find(is_own_turn).expect("the caller takes a turn");
        let answers = Vec::from_iter((0..300).map(|n| if n % 3 == 0 { propose(handle, n) } else { lent(n) }));
        for (answer, index) in answers.into_iter().zip(index..) {
            assert_eq!(answer.blocking_recv().unwrap(), ProposalOutcome::Applied { index });
        }
        // A poll that is ready leaves its proposal to the loop's thread.
        let Poll::Ready(answer) = lend_thread(|| Poll::Ready(propose(handle, 0))) else { panic!("it was ready") };
        assert_eq!(answer.blocking_recv().unwrap(), ProposalOutcome::Applied { index: index + 300 });
    });
    assert!(ended.is_ok());
}

#[test]
fn a_disk_that_fails_under_a_lent_thread_ends_the_loop() {
    let log = Arc::new(FailingLog::default());
    let ((), ended) = run(log.clone(), |handle| {
        propose(handle, 0).blocking_recv().unwrap();
        log.panics.store(true, Ordering::Relaxed);
        let mut answer = None;
        let _ = lend_thread(|| {
            answer = Some(propose(handle, 1));
            Poll::<()>::Pending
        });
        assert!(answer.unwrap().blocking_recv().is_err());
    });
    assert!(matches!(ended, Err(Error::Poisoned(_))), "{ended:?}");
}

#[test]
fn an_idle_raft_loop_applies_a_small_entry_itself_but_overtakes_nothing() {
    let (engine, log) = (Arc::new(MemoryEngine::new()), Arc::new(MemoryLog::new()));
    let OpenedStore { mut store, mut applier, inbox, handle } =
        Store::open(NodeId(1), engine, log, StoreSettings::default()).unwrap();
    store.bootstrap(&[descriptor(&[1])]).unwrap();
    while handle.view(R).is_none_or(|view| view.role != Role::Leader) {
        step(&mut store, &mut applier, vec![StoreEvent::Tick]).unwrap();
    }
    // No thread serves the queue yet.
    let (tasks, work_queue) = apply_queue(applier);
    std::thread::scope(|scope| {
        let raft = scope.spawn(move || RaftLoop::new(store, inbox, tasks, StoreEffects::default(), clock()).run(true));
        assert_eq!(propose(&handle, 0).blocking_recv().unwrap(), ProposalOutcome::Applied { index: 12 });
        let syncs = handle.sync_latencies().count();
        let large = Command { ops: vec![put("k", &"v".repeat(64 << 10))], ..command(1) };
        let (event, mut large) = proposing(R, large, None);
        handle.send(event);
        while handle.sync_latencies().count() < syncs + 1 {
            std::thread::yield_now();
        }
        let mut behind = propose(&handle, 2);
        while handle.sync_latencies().count() < syncs + 2 {
            std::thread::yield_now();
        }
        handle.send(StoreEvent::Shutdown);
        raft.join().unwrap().unwrap();
        assert!(large.try_recv().is_err() && behind.try_recv().is_err());
        apply_loop(&work_queue, &std::sync::mpsc::channel().0, &handle).unwrap();
        assert_eq!(behind.try_recv(), Ok(ProposalOutcome::Applied { index: 14 }));
    });
}

#[test]
fn an_entry_whose_siblings_do_not_come_is_written_without_them() {
    let (outcome, ended) = run(Arc::new(MemoryLog::new()), |handle| {
        propose(handle, 0).blocking_recv().unwrap();
        let (event, answer) = proposing(R, command(1), Some(SiblingTag { id: 7, count: 2 }));
        handle.send(event);
        answer.blocking_recv().unwrap()
    });
    assert_eq!(outcome, ProposalOutcome::Applied { index: 13 });
    assert!(ended.is_ok());
}

#[test]
fn a_queue_that_is_never_empty_does_not_lengthen_the_wait() {
    let (engine, log) = (Arc::new(MemoryEngine::new()), Arc::new(MemoryLog::new()));
    let OpenedStore { mut store, mut applier, mut inbox, handle } =
        Store::open(NodeId(1), engine, log, StoreSettings::default()).unwrap();
    store.bootstrap(&[descriptor(&[1])]).unwrap();
    step(&mut store, &mut applier, vec![]).unwrap();
    let (event, _answer) = proposing(R, command(1), Some(SiblingTag { id: 7, count: 2 }));
    store.handle(event);
    assert!(store.awaits_siblings());
    handle.send(StoreEvent::Tick);
    gather_sibling_entries(&mut store, &inbox, &mut StoreEffects::default(), &clock(), Duration::ZERO);
    assert_eq!(inbox.drain().len(), 1, "it is left for after the fsync");
}

/// A log whose disk fails on request, as an error or as a panic.
#[derive(Debug, Default)]
struct FailingLog {
    log: MemoryLog,
    fails: AtomicBool,
    panics: AtomicBool,
}

impl LogStore for FailingLog {
    fn append(&self, batch: LogBatch, sync: bool) -> Result<(), Error> {
        assert!(!self.panics.load(Ordering::Relaxed), "fsync failed");
        if self.fails.load(Ordering::Relaxed) {
            return Err(Error::Poisoned("the disk is gone".into()));
        }
        self.log.append(batch, sync)
    }

    fn entries(&self, range: RangeId, low: u64, high: u64, max_bytes: u64) -> Result<Vec<Entry>, Error> {
        self.log.entries(range, low, high, max_bytes)
    }

    fn bounds(&self, range: RangeId) -> Result<Option<(u64, u64)>, Error> {
        self.log.bounds(range)
    }

    fn hard_state(&self, range: RangeId) -> Result<Option<HardState>, Error> {
        self.log.hard_state(range)
    }

    fn granted(&self) -> Result<u64, Error> {
        self.log.granted()
    }

    fn note(&self, note: crate::log::StoreMetadataKind) -> Result<Option<Vec<u8>>, Error> {
        self.log.note(note)
    }

    fn groups(&self) -> Result<Vec<RangeId>, Error> {
        self.log.groups()
    }

    fn purge(&self) -> Result<Vec<RangeId>, Error> {
        self.log.purge()
    }
}

#[test]
fn a_disk_that_fails_stops_the_store_and_answers_everybody() {
    for panics in [false, true] {
        let log = Arc::new(FailingLog::default());
        let (late, ended) = run(log.clone(), |handle| {
            log.fails.store(!panics, Ordering::Relaxed);
            log.panics.store(panics, Ordering::Relaxed);
            let answer = propose(handle, 1).blocking_recv();
            assert!(answer.is_err(), "a proposal was answered by a stopped store");
            let mut late = Box::pin(handle.propose(R, command(2)));
            loop {
                if let Poll::Ready(outcome) = late.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                    return outcome;
                }
                std::thread::yield_now();
            }
        });
        assert_eq!(late, ProposalOutcome::Stopped);
        let Err(Error::Poisoned(text)) = ended else { panic!("the loop ended well") };
        assert!(text.contains(if panics { "fsync failed" } else { "the disk is gone" }), "{text}");
    }
}

#[test]
fn who_was_queued_when_the_loop_ended_is_told() {
    let opened =
        Store::open(NodeId(1), Arc::new(MemoryEngine::new()), Arc::new(MemoryLog::new()), StoreSettings::default());
    let OpenedStore { inbox, handle, .. } = opened.unwrap();
    let mut answer = propose(&handle, 1);
    drop(inbox);
    assert_eq!(answer.try_recv(), Err(tokio::sync::oneshot::error::TryRecvError::Closed));
    assert!(!handle.send(StoreEvent::Tick));
}

#[test]
fn a_failed_reader_stops_the_store_with_its_own_error() {
    let (failure, ended) = run(Arc::new(MemoryLog::new()), |handle| {
        assert!(handle.failure().is_none());
        handle.fail(Error::Damaged("bits".into()));
        assert!(propose(handle, 1).blocking_recv().is_err());
        handle.failure()
    });
    assert!(matches!(failure, Some(Error::Damaged(_))), "{failure:?}");
    assert!(matches!(ended, Err(Error::Damaged(_))), "{ended:?}");
}

#[test]
fn an_engine_that_loses_the_descriptor_stops_the_store() {
    let engine = Arc::new(MemoryEngine::new());
    let opened = Store::open(NodeId(1), engine.clone(), Arc::new(MemoryLog::new()), StoreSettings::default()).unwrap();
    let OpenedStore { mut store, mut applier, .. } = opened;
    store.bootstrap(&[descriptor(&[1])]).unwrap();
    let key = crate::keys::local_key(R, b"descriptor");
    engine.write(vec![crate::Op::Delete { keyspace: Keyspace::Local, key }]).unwrap();
    let ended = crate::store::driver::step(&mut store, &mut applier, vec![]);
    assert!(matches!(ended, Err(Error::Damaged(_))));
}
