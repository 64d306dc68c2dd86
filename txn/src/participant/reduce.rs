//! One piece of a reduced scan ([`crate::reduce`]): pages of a plain scan, with a turn for other tasks after each.

use super::service::{Halt, Participant};
use crate::api::{Read, ReadResult, Reply, TxnMeta};
use quorate_storage::Span;
use quorate_storage::store::ReplicaView;
use std::sync::Arc;
use std::time::Duration;

/// Pairs that are read and reduced without giving way.
const PAGE_PAIRS: u64 = 4_096;
/// Pages of a piece: the most work that is left when a gateway on another node goes away.
const PIECE_PAGES: usize = 16;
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
        let deadline = self.runtime.now() + PIECE_TIME;
        let (mut rest, mut count) = (Some(span), 0);
        for _ in 0..PIECE_PAGES {
            let Some(span) = rest.take() else { break };
            let page = [Read::Scan { span, limit: PAGE_PAIRS, reverse: false }];
            let Reply::Rows { mut results, .. } = self.read(view, meta, &page).await? else { return Err(declined()) };
            let Some(ReadResult::Pairs { pairs, resume }) = results.pop() else { return Err(declined()) };
            count += pairs.len() as u64;
            pairs.into_iter().try_for_each(|(key, value)| reduction.add(&key, &value)).ok_or_else(declined)?;
            rest = resume;
            if rest.is_some() {
                tokio::task::yield_now().await;
            }
            if reduction.is_full() || self.runtime.now() >= deadline {
                break;
            }
        }
        let output = reduction.finish().ok_or_else(declined)?.into();
        Ok(Reply::Reduced { output, pairs: count, resume: rest.map(|rest| rest.start) })
    }
}
