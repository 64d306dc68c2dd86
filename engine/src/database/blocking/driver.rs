//! Connects blocking callers to the asynchronous engine: a runtime, and an adapter for readers and writers.

use crate::error::{Error, ErrorKind, Result};
use quorate_storage::store::driver::lend_thread;
use std::io::{self, Read, Write};
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};

/// The runtime of one database. Its threads run the node's background work; statements and lone commits run on the caller's.
#[derive(Debug)]
pub(super) struct BlockingDriver {
    handle: Handle,
    /// Both are taken by `drop`: the database must close while its runtime still runs.
    database: Option<crate::Database>,
    runtime: Option<Runtime>,
}

impl BlockingDriver {
    pub(super) fn open(builder: crate::Builder) -> Result<(BlockingDriver, crate::Database)> {
        let runtime = Builder::new_multi_thread().enable_all().thread_name("quorate").build().map_err(|error| {
            Error::of_kind(ErrorKind::Io, format!("cannot start threads: {error}")).with_source(error)
        })?;
        let mut driver = BlockingDriver { handle: runtime.handle().clone(), database: None, runtime: Some(runtime) };
        let database = driver.wait(builder.open())?;
        driver.database = Some(database.clone());
        Ok((driver, database))
    }

    /// Waits for a call. Calls nest: a transaction closure runs inside of one and makes others.
    pub(super) fn wait<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        if Handle::try_current().is_ok_and(|current| current.runtime_flavor() == RuntimeFlavor::CurrentThread) {
            let error =
                Error::of_kind(ErrorKind::Config, "a blocking call was made in a single-threaded tokio runtime");
            return Err(error.with_hint("Use quorate::Database in asynchronous code."));
        }
        let mut call = pin!(call);
        let call = std::future::poll_fn(|context| lend_thread(|| call.as_mut().poll(context)));
        tokio::task::block_in_place(|| self.handle.block_on(call))
    }
}

impl Drop for BlockingDriver {
    fn drop(&mut self) {
        if let Some(database) = self.database.take()
            && let Err(error) = self.wait(database.close())
        {
            tracing::warn!(%error, "a dropped database was not closed in good order");
        }
        // Dropping a runtime waits for its threads, which tokio forbids inside another runtime.
        if let Some(runtime) = self.runtime.take_if(|_| Handle::try_current().is_ok()) {
            runtime.shutdown_background();
        }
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
