//! One piece of a reduced scan ([`crate::reduce`]): admitted like a plain scan, then walked in slices that yield to
//! other tasks.

use crate::api::{RangeRequest, Read, Reply, Request, TxnMeta};
use crate::mvcc::VersionIter;
use crate::participant::admit::PendingRead;
use crate::participant::service::{EarlyReply, Participant};
use crate::reduce::Reduction;
use quorate_storage::Span;
use quorate_storage::engine::Run;
use quorate_storage::large_value::LargeRow;
use quorate_storage::store::ReplicaView;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// How long a piece runs before it yields its thread.
const TIME_SLICE: Duration = Duration::from_micros(500);
/// The computing after which a reduction or a collection counts as [long work](quorate_net::long_work).
pub(crate) const LONG_WORK_THRESHOLD: Duration = TIME_SLICE.saturating_mul(3);
/// A scan that asks for this many pairs is probably a later page of a long one.
const LONG_SCAN_MIN_PAIRS: u64 = 1024;
/// Maximum pairs in a piece. This bounds the work wasted when a gateway on another node cancels.
const MAX_REDUCE_STEP_PAIRS: u64 = 1 << 17;
/// Time limit of a piece, so that on a slow node it ends well before its call times out.
const MAX_REDUCE_STEP_TIME: Duration = Duration::from_millis(100);

/// Bytes of large values after which a piece ends. A step of the walk does not count them.
const MAX_REDUCE_LARGE_VALUE_BYTES: usize = 4 << 20;

/// Aborts a task when its caller is dropped.
struct AbortOnDrop(tokio::task::AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Request {
    /// Whether it may read so much that other requests should not wait behind it. It takes no latch and no lock.
    pub(crate) fn may_be_long_read(&self) -> bool {
        match self {
            Request::Reduce { .. } | Request::Changes(_) => true,
            Request::Read { reads, lock: None, .. } => {
                matches!(reads[..], [Read::Scan { limit: LONG_SCAN_MIN_PAIRS.., .. }])
            }
            _ => false,
        }
    }
}

impl Participant {
    /// Handles a request on the statement threads: the network threads are few, and other nodes wait for them.
    pub(crate) async fn handle_on_statement_thread(self: Arc<Self>, request: RangeRequest) -> Reply {
        let runtime = self.runtime.clone();
        if runtime.is_simulated() {
            return self.handle(request).await;
        }
        let task = runtime.spawn(runtime.offload_after(LONG_WORK_THRESHOLD, async move { self.handle(request).await }));
        let _abort = AbortOnDrop(task.abort_handle());
        task.await.unwrap_or(Reply::Declined)
    }

    /// Reduces the first pairs of `span` at `meta.read_id`.
    pub(in crate::participant) async fn reduce(
        self: &Arc<Self>,
        view: &ReplicaView,
        meta: TxnMeta,
        span: Span,
        program: &[u8],
    ) -> Result<Reply, EarlyReply> {
        let declined = || Box::new(Reply::Declined);
        let mut reduction = self.seams.reduce.get().and_then(|reduce| reduce.begin(program)).ok_or_else(declined)?;
        let (at, skipped) = (meta.read_id, BTreeSet::new());
        let reads = [Read::Scan { span: span.clone(), limit: MAX_REDUCE_STEP_PAIRS, reverse: false }];
        let reading = PendingRead { attempt: meta.attempt, reads: &reads, at, settled: at, skipped: &skipped };
        self.await_read_permission(view, at).await?;
        let unresolved = self.admit(view, meta.attempt, |state| state.admit_read(&reading)).await?;
        let mut walk = VersionIter::new(self.engine.as_ref(), unresolved.as_deref(), span, at);
        let began = self.runtime.now();
        let (mut turn, mut pairs, mut is_accepted) = (began, 0, true);
        let mut room = MAX_REDUCE_LARGE_VALUE_BYTES;
        let kinds = reduction.run_kinds();
        while walk.resume_key().is_some() {
            let stepped = walk.step_in_runs(kinds, |run| {
                pairs += run.count() as u64;
                let added = match run {
                    Run::Pair(key, value) => match LargeRow::parse(value) {
                        None => reduction.add(key, value),
                        Some(row) => self.add_row_with_large_values(reduction.as_mut(), key, row, &mut room),
                    },
                    Run::Rows { .. } | Run::Segment(..) => reduction.add_run(run),
                };
                is_accepted = added.is_some();
                is_accepted && room > 0
            });
            stepped.map_err(|error| self.on_engine_error(error))?;
            let now = self.runtime.now();
            if !is_accepted
                || room == 0
                || pairs >= MAX_REDUCE_STEP_PAIRS
                || reduction.is_full()
                || now >= began + MAX_REDUCE_STEP_TIME
            {
                break;
            }
            if now >= turn + TIME_SLICE {
                tokio::task::yield_now().await;
                turn = self.runtime.now();
            }
        }
        self.check_not_collected(at)?;
        self.current_view(view.descriptor.generation)?;
        let output = is_accepted.then(|| reduction.finish()).flatten().ok_or_else(declined)?.into();
        Ok(Reply::Reduced { output, pairs, resume: walk.resume_key().map(<[u8]>::to_vec) })
    }

    /// Adds a row with the large values that the reduction needs, and takes their bytes from `room`. If one cannot be read, the
    /// reduction declines, and the plain scan finds out why.
    fn add_row_with_large_values(
        &self,
        reduction: &mut dyn Reduction,
        key: &[u8],
        row: LargeRow<'_>,
        room: &mut usize,
    ) -> Option<()> {
        if !row.references().any(|reference| reduction.needs(reference.column)) {
            return reduction.add(key, row.head);
        }
        if reduction.rejects(key, row)? {
            return Some(());
        }
        let find = |reference| super::large_values::find(self.engine.as_ref(), key, reference).unwrap_or_default();
        let row = row.with_values(|reference| reduction.needs(reference.column).then(|| find(reference))?);
        reduction.add(key, &row)?;
        *room = if reduction.is_full() { 0 } else { room.saturating_sub(row.len()) };
        Some(())
    }
}
