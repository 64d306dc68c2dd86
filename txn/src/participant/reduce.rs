//! One piece of a reduced scan ([`crate::reduce`]): pages of a plain scan, with turns for other tasks in between.

use super::service::{Halt, Participant};
use crate::api::{Read, ReadResult, Reply, TxnMeta};
use quorate_storage::Span;
use quorate_storage::store::ReplicaView;
use std::sync::Arc;
use std::time::Duration;

/// Pairs that are read at a time.
const PAGE_PAIRS: u64 = 4_096;
/// Pairs that are reduced between two looks at the clock: a program may be long.
const STEP_PAIRS: usize = 64;
/// How long a piece keeps its thread, which may be one of the network's.
const SLICE: Duration = Duration::from_micros(500);
/// Pairs of a piece: the most work that is left when a gateway on another node goes away.
const PIECE_PAIRS: u64 = 16 * PAGE_PAIRS;
/// A piece on a slow node ends early, far from the deadline of its call.
const PIECE_TIME: Duration = Duration::from_millis(100);

impl Participant {
    /// Reduces the first pairs of `span` at `meta.read_id`.
    pub(super) async fn reduce(
        self: &Arc<Self>,
        view: &ReplicaView,
        meta: TxnMeta,
        span: Span,
        program: &[u8],
    ) -> Result<Reply, Halt> {
        let declined = || Box::new(Reply::Declined);
        let mut reduction = self.seams.reduce.get().and_then(|reduce| reduce.begin(program)).ok_or_else(declined)?;
        let (mut turn, mut deadline) = (self.runtime.now(), None);
        let (mut resume, mut count) = (Some(span.start.clone()), 0_u64);
        // A full output ends the piece behind a page: the rest of one would be read twice.
        'piece: while let Some(start) = resume.take_if(|_| count < PIECE_PAIRS && !reduction.is_full()) {
            let page = [Read::Scan { span: Span { start, end: span.end.clone() }, limit: PAGE_PAIRS, reverse: false }];
            let Reply::Rows { mut results, .. } = self.read(view, meta, &page).await? else { return Err(declined()) };
            let Some(ReadResult::Pairs { pairs, resume: rest }) = results.pop() else { return Err(declined()) };
            resume = rest.map(|rest| rest.start);
            // A page of hidden rows takes its time, too.
            for step in pairs.chunks(STEP_PAIRS).chain(pairs.is_empty().then_some(&[][..])) {
                let now = self.runtime.now();
                if now >= *deadline.get_or_insert(now + PIECE_TIME) {
                    resume = step.first().map(|(key, _)| key.to_vec()).or(resume);
                    break 'piece;
                }
                if now >= turn + SLICE {
                    tokio::task::yield_now().await;
                    turn = self.runtime.now();
                }
                step.iter().try_for_each(|(key, value)| reduction.add(key, value)).ok_or_else(declined)?;
                count += step.len() as u64;
            }
        }
        let output = reduction.finish().ok_or_else(declined)?.into();
        Ok(Reply::Reduced { output, pairs: count, resume })
    }
}
