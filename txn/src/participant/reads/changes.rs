//! The leaseholder's side of [`crate::history`]: pages of changes, the frontier, and discarding spans.
//!
//! A page of changes is admitted like a scan at the end of its interval, so no later commit lands inside the interval, under this
//! leader or another. The history floor is compared with the beginning of the interval, before and after the read.

use crate::TxnId;
use crate::api::{Read, ReadChanges, Reply};
use crate::lock::IntentHolder;
use crate::mvcc::{ChangePage, EntryBatch};
use crate::participant::admit::PendingRead;
use crate::participant::propose::{EntryApplyOutcome, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::GcFloors;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_storage::range::AdminAction;
use quorate_storage::store::ReplicaView;
use std::collections::BTreeSet;
use std::sync::Arc;

impl Participant {
    /// Handles a [`crate::api::Request::Changes`].
    pub(in crate::participant) async fn handle_changes(
        self: &Arc<Self>,
        view: &ReplicaView,
        request: ReadChanges,
    ) -> Result<Reply, EarlyReply> {
        let ReadChanges { meta, spans, after, mut first_upto, old_values } = request;
        let upto = meta.read_id;
        let needed = if planted("changes-fenced-at-end") { upto } else { after };
        let scan = |span: &Span| Read::Scan { span: span.clone(), limit: 0, reverse: false };
        let (reads, skipped) = (spans.iter().map(scan).collect::<Vec<Read>>(), BTreeSet::new());
        let at = if planted("changes-unrecorded") { after } else { upto };
        let reading = PendingRead { attempt: meta.attempt, reads: &reads, at, settled: upto, skipped: &skipped };
        self.await_read_permission(view, upto).await?;
        let admission = self.admit(view, meta.attempt, |state| {
            state.check_history_available(needed)?;
            let unresolved = state.admit_read(&reading)?;
            Ok((unresolved, spans.iter().map(|span| state.recent.written_after(span, after)).collect::<Vec<_>>()))
        });
        let (unresolved, named) = admission.await?;
        let engine = self.engine.view();
        let mut page = ChangePage::new(engine.as_ref(), unresolved.as_deref(), (after, upto), old_values);
        let mut resume = None;
        for (span, named) in spans.iter().zip(named) {
            resume = page.add(span, first_upto, named).map_err(|error| self.on_engine_error(error))?;
            if resume.is_some() {
                break;
            }
            first_upto = upto;
        }
        self.check_not_collected(needed)?;
        self.current_view(view.descriptor.generation)?;
        Ok(Reply::Changes { versions: page.finish(), resume })
    }

    /// Handles a [`crate::api::Request::Frontier`].
    pub(in crate::participant) fn handle_frontier(&self, spans: &[Span], upto: TxnId) -> Reply {
        let mut state = self.state.lock();
        // Any attempt that prepares from now on commits above `upto`.
        state.record_seen_id(upto);
        let in_the_way = |holder: &&IntentHolder| {
            !holder.state.is_decided()
                && holder.visible_from() <= upto
                && spans.iter().any(|span| holder.keys.within(span).next().is_some())
        };
        match state.intents.holders().filter(in_the_way).min_by_key(|holder| holder.visible_from()) {
            Some(holder) => Reply::Frontier {
                reached: TxnId(holder.visible_from().0.saturating_sub(1)),
                prepared: holder.detached.then_some(holder.record.attempt),
            },
            None => Reply::Frontier { reached: upto, prepared: None },
        }
    }

    /// Handles a [`crate::api::Request::Discard`]. The floors rise first, so a read of the span's past fails instead of
    /// finding it empty.
    pub(in crate::participant) async fn discard(
        self: &Arc<Self>,
        view: &ReplicaView,
        span: Span,
        floor: TxnId,
    ) -> Result<Reply, EarlyReply> {
        let is_needed =
            |holder: &IntentHolder| holder.start.read_id < floor || holder.keys.within(&span).next().is_some();
        let is_held = self.state.lock().intents.holders().any(is_needed);
        if is_held || self.gateways.oldest_read_id().is_some_and(|oldest| oldest < floor) {
            return Ok(Reply::Declined);
        }
        if !planted("discard-unfenced") {
            self.raise_gc_floors(view, GcFloors { history: floor, attempts: floor }).await?;
        }
        if span.start == span.end {
            return Ok(Reply::Ok);
        }
        let entry = PendingEntry::new(view.descriptor.generation, EntryBatch::default());
        match self.propose(PendingEntry { admin: Some(AdminAction::Discard(span)), ..entry }, |_| {}).await? {
            EntryApplyOutcome::Yes(_) => Ok(Reply::Ok),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }
}
