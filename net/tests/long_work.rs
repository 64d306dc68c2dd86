//! Where demoted work runs, and that it ends, fails and is dropped like any other.

use futures::FutureExt;
use futures::future::join_all;
use quorate_net::{Runtime, long_work};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{ThreadId, available_parallelism, current};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::yield_now;

const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// Work that has not run after this time is starved. The limit turns a hang into a failure.
const STARVATION_TIMEOUT: Duration = Duration::from_secs(60);

fn compute(runtime: &Runtime) {
    let end = runtime.now() + POLL_INTERVAL;
    while runtime.now() < end {}
}

/// Computes for one poll, and returns the thread of the next.
async fn slice(runtime: &Runtime) -> ThreadId {
    compute(runtime);
    yield_now().await;
    current().id()
}

#[tokio::test]
async fn work_leaves_after_its_allowance_and_returns_when_it_restarts() {
    let (runtime, home) = (Runtime::real(), current().id());
    let clock = runtime.clone();
    let work = async move {
        let mut is_home = Vec::new();
        for _ in 0..2 {
            for _ in 0..4 {
                is_home.push(slice(&clock).await == home);
            }
            long_work::reset_allowance();
            yield_now().await;
        }
        is_home
    };
    assert_eq!(runtime.offload_after(3 * POLL_INTERVAL, work).await, [true, true, true, false].repeat(2));
    assert!(runtime.long_work_time() > Duration::ZERO);
}

#[tokio::test]
async fn work_returns_when_its_polls_are_brief() {
    let (runtime, home) = (Runtime::real(), current().id());
    let work = async move {
        assert_ne!(current().id(), home);
        while current().id() != home {
            yield_now().await;
        }
    };
    runtime.offload(work).await;
}

#[tokio::test]
async fn under_virtual_time_work_stays_in_place() {
    assert_eq!(Runtime::seeded(1).offload(async { current().id() }).await, current().id());
}

/// The first ones wait for the last, which needs a permit too.
#[tokio::test]
async fn work_that_waits_holds_no_permit() {
    let (runtime, count) = (Runtime::real(), 2 * available_parallelism().unwrap().get());
    let (senders, receivers): (Vec<_>, Vec<_>) = (0..count).map(|_| oneshot::channel()).unzip();
    let waiters = join_all(receivers.into_iter().map(|receiver| runtime.offload(receiver)));
    let releaser = runtime.offload(async { senders.into_iter().for_each(|sender| sender.send(()).unwrap()) });
    let (woken, ()) = tokio::join!(biased; waiters, releaser);
    assert!(woken.iter().all(Result::is_ok));
}

/// Each goes on until all have begun, whether it yields or not.
#[tokio::test]
async fn endless_work_starves_no_other() {
    let (runtime, count) = (Runtime::real(), available_parallelism().unwrap().get() + 1);
    for yields in [true, false] {
        let (begun, deadline) = (Arc::new(AtomicUsize::new(0)), runtime.now() + STARVATION_TIMEOUT);
        let work = |_| {
            let (clock, begun) = (runtime.clone(), begun.clone());
            runtime.offload(async move {
                begun.fetch_add(1, Ordering::SeqCst);
                while begun.load(Ordering::SeqCst) < count {
                    assert!(clock.now() < deadline, "some work has never begun");
                    compute(&clock);
                    if yields {
                        yield_now().await;
                    }
                }
            })
        };
        join_all((0..count).map(work)).await;
    }
}

#[test]
fn endless_work_shares_the_only_blocking_thread() {
    let tokio = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).enable_time().build().unwrap();
    tokio.block_on(async {
        let (runtime, (begins, begun)) = (Runtime::real(), oneshot::channel());
        let clock = runtime.clone();
        let work = runtime.offload(async move {
            begins.send(()).unwrap();
            loop {
                slice(&clock).await;
            }
        });
        tokio::select! {
            () = work => unreachable!(),
            answer = begun.then(|_| runtime.run_blocking(|| 7)) => assert_eq!(answer, Some(7)),
            () = runtime.sleep(STARVATION_TIMEOUT) => panic!("the blocking job has never run"),
        }
    });
}

#[tokio::test]
async fn work_is_dropped_with_its_future() {
    let (runtime, held, (begins, begun)) = (Runtime::real(), Arc::new(()), oneshot::channel());
    let (clock, holder) = (runtime.clone(), held.clone());
    let work = runtime.offload(async move {
        let _holder = holder;
        begins.send(()).unwrap();
        loop {
            slice(&clock).await;
        }
    });
    tokio::select! {
        () = work => unreachable!(),
        begun = begun => begun.unwrap(),
    }
    assert_eq!(Arc::strong_count(&held), 1);
}

#[tokio::test]
async fn a_panic_reaches_the_task() {
    let work = Runtime::real().offload::<()>(async { panic!("in a turn") });
    let panic = std::panic::AssertUnwindSafe(work).catch_unwind().await.unwrap_err();
    assert_eq!(panic.downcast_ref::<&str>(), Some(&"in a turn"));
}
