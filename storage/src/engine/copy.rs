//! Copies the state of one engine into another, in resumable steps.
//!
//! ```text
//!   data      a ... k | l ... s |          runs of 64 MiB, each durable before the next begins
//!    history                                the greatest key there shows where to resume
//! ```
//! The old engine is not written meanwhile, so it does not matter when a part of it is read.

use super::{Engine, Op};
use crate::{Error, Keyspace, Span};

/// Bytes of keys and values after which the copy is made durable.
const SYNC_INTERVAL_BYTES: usize = 64 << 20;
/// Bytes of one batch.
const BATCH_BYTES: usize = 256 << 10;

/// Copies the pairs that `to` does not have yet. `to` must have started empty, and only this function may have written
/// to it.
pub(crate) fn copy(from: &dyn Engine, to: &dyn Engine) -> Result<(), Error> {
    for keyspace in Keyspace::ALL {
        let mut rest = Span::new([], [0xff; 9]);
        loop {
            if let Some(last) = to.scan_reverse(keyspace, &rest).next() {
                rest.start = Span::point(&last?.0).end;
            }
            let mut run = KeyspaceCopyBatches { pairs: from.scan(keyspace, &rest), keyspace, bytes: 0 };
            to.ingest(&mut run)?;
            to.persist()?;
            if run.bytes < SYNC_INTERVAL_BYTES {
                break;
            }
        }
    }
    Ok(())
}

struct KeyspaceCopyBatches<'a> {
    pairs: super::Pairs<'a>,
    keyspace: Keyspace,
    bytes: usize,
}

impl Iterator for KeyspaceCopyBatches<'_> {
    type Item = Result<Vec<Op>, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        let (mut batch, begin) = (Vec::new(), self.bytes);
        while self.bytes < SYNC_INTERVAL_BYTES && self.bytes - begin < BATCH_BYTES {
            match self.pairs.next() {
                None => break,
                Some(Err(error)) => return Some(Err(error)),
                Some(Ok((key, value))) => {
                    self.bytes += key.len() + value.len();
                    batch.push(Op::Put { keyspace: self.keyspace, key: key.into(), value: value.into() });
                }
            }
        }
        (!batch.is_empty()).then_some(Ok(batch))
    }
}
