//! The only place that makes threads: the Raft loop and the apply loop of a store, those that write out its engine, and those
//! of the node's network.
//!
//! All threads but the engine's do short work that others wait for: a vote, an fsync, an answer. A commit wakes several of them,
//! so they ask for short slices, and those of the engine for long ones ([`quorate_net::scheduler`]).

use crate::error::{Error, ErrorKind};
use quorate_net::scheduler::{increase_niceness, request_short_time_slices, with_long_slices};
use quorate_types::interrupt::register_host_thread;
use std::io;
use std::num::NonZero;
use std::thread::JoinHandle;
use tokio::runtime::{Builder, Handle, Runtime};

/// A niceness that gives a sixth of the CPU share of other threads.
const BACKGROUND_NICENESS: i32 = 8;

/// Starts a named thread of node `node` that others wait for.
pub(crate) fn spawn(node: u64, role: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    spawn_named(node, role, || {
        request_short_time_slices();
        run();
    })
}

/// Starts a named thread of node `node` for long work that statements do not wait for. While the CPUs are busy it gets a
/// smaller share than they do.
pub(crate) fn spawn_background(
    node: u64,
    role: &str,
    run: impl FnOnce() + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    spawn_named(node, role, || {
        increase_niceness(BACKGROUND_NICENESS);
        run();
    })
}

/// Starts a named thread of node `node` for flushes or compactions. Statements preempt it, but it keeps its full share of the CPUs:
/// writers wait for it, and a smaller share would go to other programs.
pub(crate) fn spawn_preemptible(
    node: u64,
    role: &str,
    run: impl FnOnce() + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    spawn_named(node, role, || with_long_slices(run))
}

#[expect(clippy::disallowed_methods, reason = "this module is where threads are made")]
fn spawn_named(node: u64, role: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    std::thread::Builder::new().name(format!("n{node}-{role}")).spawn(run)
}

/// Starts the network threads of node `node`, which run until `end`. With them, other nodes do not wait behind this
/// node's statements or the host program's other work. There are three per four CPUs, since they evaluate the requests of other nodes,
/// which is up to that share of a node's work. Two CPUs get one: threads wake each other to look for work, which would cost more than it gains.
pub(crate) fn spawn_network_runtime(
    node: u64,
    end: impl Future<Output = ()> + Send + 'static,
) -> io::Result<(Handle, JoinHandle<()>)> {
    let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
    let workers = Builder::new_multi_thread()
        .worker_threads((3 * processors / 4).max(1))
        .thread_name(format!("n{node}-net"))
        .on_thread_start(|| {
            request_short_time_slices();
            register_host_thread();
        })
        .enable_all()
        .build()?;
    let handle = workers.handle().clone();
    Ok((handle, spawn(node, "net", move || workers.block_on(end))?))
}

/// Starts the thread on which node `node` probes its peers, until `end`. It does nothing else, so it is late only if the process is.
pub(crate) fn spawn_prober_runtime(
    node: u64,
    end: impl Future<Output = ()> + Send + 'static,
) -> io::Result<(Handle, JoinHandle<()>)> {
    let runtime = Builder::new_current_thread().enable_time().build()?;
    let handle = runtime.handle().clone();
    Ok((handle, spawn(node, "probe", move || runtime.block_on(end))?))
}

/// A tokio runtime for the tasks of one node, in place of the program's. It may be dropped on any thread.
#[derive(Debug)]
pub(crate) struct OwnRuntime {
    pub(crate) handle: Handle,
    /// Taken by `drop`.
    runtime: Option<Runtime>,
}

impl OwnRuntime {
    pub(crate) fn start() -> Result<OwnRuntime, Error> {
        let runtime = Builder::new_multi_thread().enable_all().thread_name("quorate").build().map_err(|error| {
            Error::of_kind(ErrorKind::Io, format!("cannot start threads: {error}")).with_source(error)
        })?;
        Ok(OwnRuntime { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }
}

impl Drop for OwnRuntime {
    fn drop(&mut self) {
        // Dropping a runtime waits for its threads, which tokio forbids inside a runtime.
        if Handle::try_current().is_ok()
            && let Some(runtime) = self.runtime.take()
        {
            runtime.shutdown_background();
        }
    }
}

/// The node and the role of a thread with this name, if it was started here.
pub(crate) fn parse_thread_name(name: &str) -> Option<(u64, &str)> {
    let (node, role) = name.strip_prefix('n')?.split_once('-')?;
    Some((node.parse().ok()?, role))
}
