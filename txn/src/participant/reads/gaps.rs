//! Misses that return their gap: how far the keys behind an absent one are absent too (`transaction/reads/gaps.rs` asks for it).
//!
//! ```text
//!   wanted    [k.01 ─────────────────────────────── end of k.)
//!   look      [k.01 ──────────────────── k.c8)      the next stored key; nothing is recorded yet
//!   admit     [k.01 ─────── k.40)                   the first write in flight that may commit at or below S
//!   read      [k.01 ─────── k.40)                   at S, recorded in the timestamp cache
//! ```
//! A gap is a read at S like any other, except that it ends where a read would wait. The first look keeps the read timestamp away from
//! stored rows, whose writers it would push.
//!
//! Invariant: no key of a gap has a value at S, or ever gets one at or below S.

use crate::TxnId;
use crate::api::{Read, ReadResult, Reply, TxnMeta};
use crate::mvcc::{MvccReader, ScanLimits, UnresolvedAttempts};
use crate::participant::admit::{Blocker, PendingRead};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::ParticipantState;
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Span};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Ends a look at the first row, or after about fifty tombstones.
const GAP_SCAN_LIMITS: ScanLimits = ScanLimits { pairs: 1, bytes: 4 << 10 };

impl Participant {
    /// Handles a [`crate::api::Request::ReadWithGaps`].
    pub(in crate::participant) async fn read_with_gaps(
        self: &Arc<Self>,
        view: &ReplicaView,
        meta: TxnMeta,
        reads: &[Read],
        wanted: Vec<Span>,
    ) -> Result<Reply, EarlyReply> {
        let results = self.read(view, meta, reads).await?;
        let is_missed = |span: &Span| {
            let mut answered = reads.iter().zip(&results);
            answered.any(|pair| matches!(pair, (Read::Get { key }, ReadResult::Value(None)) if *key == span.start))
        };
        let gaps = wanted.into_iter().filter(is_missed).map(|span| self.find_key_gap(meta, span));
        let gaps = gaps.collect::<Result<_, _>>().map_err(|error| self.on_engine_error(error))?;
        self.check_not_collected(meta.read_id)?;
        self.current_view(view.descriptor.generation)?;
        Ok(Reply::RowsWithGaps { results, gaps })
    }

    /// The first part of `wanted` that is empty at S, and recorded as read there. It may hold no key.
    fn find_key_gap(&self, meta: TxnMeta, wanted: Span) -> Result<Span, Error> {
        let mut gap = self.span_before_first_row(wanted, meta.read_id, None)?;
        let unresolved = self.state.lock().admit_gap(meta, &mut gap);
        self.span_before_first_row(gap, meta.read_id, unresolved.as_deref())
    }

    fn span_before_first_row(
        &self,
        span: Span,
        at: TxnId,
        unresolved: Option<&UnresolvedAttempts>,
    ) -> Result<Span, Error> {
        if span.start >= span.end {
            return Ok(span);
        }
        let scanned = MvccReader::new(self.engine.as_ref(), unresolved).scan_at(&span, at, false, GAP_SCAN_LIMITS)?;
        let row = scanned.pairs.first().map(|(key, _)| key.to_vec());
        let end = row.or(scanned.resume.map(|rest| rest.start)).unwrap_or(span.end);
        Ok(Span { start: span.start, end })
    }
}

impl ParticipantState {
    /// Shortens `gap` until a read of it need not wait, and admits that read. Returns the intents that it must treat as versions.
    fn admit_gap(&mut self, meta: TxnMeta, gap: &mut Span) -> Option<Arc<UnresolvedAttempts>> {
        let (at, skipped) = (meta.read_id, &BTreeSet::new());
        let settled = if planted("gap-passes-intent") { TxnId(0) } else { at };
        while gap.start < gap.end {
            let reads = &[Read::Scan { span: gap.clone(), limit: 1, reverse: false }];
            gap.end = match self.admit_read(&PendingRead { attempt: meta.attempt, reads, at, settled, skipped }) {
                Ok(unresolved) => return unresolved,
                Err(Blocker::Busy(key) | Blocker::Intent(key)) if gap.contains(&key) => key,
                Err(_) => gap.start.clone(),
            };
        }
        None
    }
}
