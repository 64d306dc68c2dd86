//! The only place that makes threads: the Raft loop and the apply loop of a store, those that write out its engine, and those
//! of the node's network.
//!
//! All threads but the engine's do short work that others wait for: a vote, an fsync, an answer. On Linux, a thread
//! that wakes while all CPUs are busy waits by default until the running one has used up its slice, 4 ms with the usual
//! clock tick, and a commit wakes about nine threads. So these threads ask for the shortest slice, for which the
//! scheduler (EEVDF, since Linux 6.12) preempts a thread with a longer slice at once. They get no more CPU time that
//! way, only sooner.

use std::io;
use std::num::NonZero;
use std::thread::JoinHandle;
use tokio::runtime::{Builder, Handle};

/// The shortest slice that Linux grants, in nanoseconds.
const SHORT_SLICE: u64 = 100_000;
/// A niceness that gives a sixth of the CPU share of other threads.
const PATIENT_NICENESS: i32 = 8;

/// Starts a named thread of node `node` that others wait for.
pub(crate) fn spawn(node: u64, role: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    spawn_named(node, role, || {
        ask_for_short_slices();
        run();
    })
}

/// Starts a named thread of node `node` for long work that statements do not wait for. While the CPUs are busy it gets a
/// smaller share than they do.
pub(crate) fn spawn_patient(node: u64, role: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    spawn_named(node, role, || {
        schedule(None, PATIENT_NICENESS);
        run();
    })
}

/// Starts a thread with the usual slice and share, as flushes and compactions need. Writers wait for them, and a smaller share
/// would go to other programs; without privileges it could never be raised again.
#[expect(clippy::disallowed_methods, reason = "this module is where threads are made")]
pub(crate) fn spawn_named(node: u64, role: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    std::thread::Builder::new().name(format!("n{node}-{role}")).spawn(run)
}

/// Starts the network threads of node `node`, which run until `end`. With them, other nodes do not wait behind this
/// node's statements or the host program's other work. There is one per four CPUs: a runtime's threads wake each other
/// to look for work, and on a small machine that costs more than it gains.
pub(crate) fn network(
    node: u64,
    end: impl Future<Output = ()> + Send + 'static,
) -> io::Result<(Handle, JoinHandle<()>)> {
    let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
    let workers = Builder::new_multi_thread()
        .worker_threads(processors.div_ceil(4))
        .thread_name(format!("n{node}-net"))
        .on_thread_start(ask_for_short_slices)
        .enable_all()
        .build()?;
    let handle = workers.handle().clone();
    Ok((handle, spawn(node, "net", move || workers.block_on(end))?))
}

fn ask_for_short_slices() {
    schedule(Some(SHORT_SLICE), 0);
}

/// Sets the slice of the calling thread and adds to its niceness. Everything still works if the system ignores this.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "no library offers these two system calls")]
fn schedule(slice: Option<u64>, nicer: i32) {
    let mut attributes = libc::sched_attr {
        size: 0,
        sched_policy: 0,
        sched_flags: 0,
        sched_nice: 0,
        sched_priority: 0,
        sched_runtime: 0,
        sched_deadline: 0,
        sched_period: 0,
    };
    let (this_thread, no_flags) = (0, 0);
    // SAFETY: the first call writes at most the given size into `attributes`, the second only reads them; both live longer.
    let done = unsafe {
        let known = libc::syscall(
            libc::SYS_sched_getattr,
            this_thread,
            &raw mut attributes,
            size_of::<libc::sched_attr>(),
            no_flags,
        );
        attributes.sched_runtime = slice.unwrap_or(attributes.sched_runtime);
        attributes.sched_nice += nicer;
        known == 0 && libc::syscall(libc::SYS_sched_setattr, this_thread, &raw const attributes, no_flags) == 0
    };
    if !done {
        tracing::debug!(error = %io::Error::last_os_error(), "a thread is scheduled as any other");
    }
}

#[cfg(not(target_os = "linux"))]
fn schedule(_slice: Option<u64>, _nicer: i32) {}
