//! Connects blocking callers to the asynchronous engine: a runtime, and an adapter for readers and writers.

use crate::error::{Error, ErrorKind, Result};
use crate::node::OwnRuntime;
use quorate_storage::store::driver::lend_thread;
use std::io::{self, Read, Write};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::runtime::{Handle, RuntimeFlavor};

/// The runtime of one database. Its threads run the node's background work; statements and lone commits run on the caller's.
#[derive(Debug)]
pub(super) struct BlockingDriver {
    handle: Handle,
    /// Both are taken by `drop`: the database must close while its runtime still runs.
    database: Option<crate::Database>,
    runtime: Option<OwnRuntime>,
}

impl BlockingDriver {
    pub(super) fn open(builder: crate::Builder) -> Result<(BlockingDriver, crate::Database)> {
        let runtime = OwnRuntime::start()?;
        let mut driver = BlockingDriver { handle: runtime.handle.clone(), database: None, runtime: Some(runtime) };
        let database = driver.wait(builder.open_in_this_runtime())?;
        driver.database = Some(database.clone());
        Ok((driver, database))
    }

    /// Waits for a call. Calls nest: a transaction closure runs inside of one and makes others.
    pub(super) fn wait<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        if !may_block() {
            let error =
                Error::of_kind(ErrorKind::Config, "a blocking call was made in a single-threaded tokio runtime");
            return Err(error.with_hint("Make it in tokio::task::spawn_blocking, or use quorate::Database."));
        }
        let mut call = pin!(call);
        let call = std::future::poll_fn(|context| lend_thread(|| call.as_mut().poll(context)));
        tokio::task::block_in_place(|| self.handle.block_on(call))
    }
}

impl Drop for BlockingDriver {
    fn drop(&mut self) {
        let Some(database) = self.database.take() else { return };
        let report = |error| tracing::warn!(%error, "a dropped database was not closed in good order");
        if may_block() {
            return self.wait(database.close()).unwrap_or_else(report);
        }
        let runtime = self.runtime.take();
        drop(self.handle.spawn(async move {
            database.close().await.unwrap_or_else(report);
            drop(runtime);
        }));
    }
}

/// Whether this thread may wait, which the one that runs the tasks of a single-threaded runtime must not.
fn may_block() -> bool {
    if !Handle::try_current().is_ok_and(|current| current.runtime_flavor() == RuntimeFlavor::CurrentThread) {
        return true;
    }
    // The threads of `spawn_blocking` see the same runtime, and tokio has no call that tells them apart. But only a
    // scheduler postpones the wake-up of a task that yields.
    let woken = Arc::new(WakeFlag::default());
    let waker = Waker::from(woken.clone());
    let has_yielded = pin!(tokio::task::yield_now()).poll(&mut Context::from_waker(&waker)).is_pending();
    has_yielded && woken.0.load(Ordering::Relaxed) && tokio::task::try_id().is_some()
}

/// Notes that a waker was woken.
#[derive(Default)]
struct WakeFlag(AtomicBool);

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// A reader or writer that blocks when polled. That holds up the caller's own thread only.
pub(super) struct BlockingIo<'a, T>(pub(super) &'a mut T);

impl<T: Read> AsyncRead for BlockingIo<'_, T> {
    fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.0.read(buffer.initialize_unfilled()).map(|length| buffer.advance(length)))
    }
}

impl<T: Write> AsyncWrite for BlockingIo<'_, T> {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(self.0.write_all(bytes).map(|()| bytes.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.0.flush())
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(context)
    }
}
