//! Saves reads of absent keys: after a run of adjacent inserts, one look-ahead scan shows how far the keys stay absent.
//!
//! ```text
//!   insert   k.00 k.01 .. k.0f     each is read first, and is absent; they differ in their last byte only
//!   look     (k.0f, end of k.)     one scan finds the next stored key, say k.c8
//!   insert   k.10 .. k.c7          absent without a request
//! ```
//! The look-ahead is a read at S that the transaction does not depend on. Each key is still noted as read, and
//! validated at the commit.
//!
//! Invariant: a gap is empty at one S, and is forgotten with it.

use super::handle::Transaction;
use super::reads::Key;
use crate::TxnId;
use crate::api::{Read, ReadResult};
use crate::router::Route;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use std::sync::Arc;
use std::time::Duration;

/// The number of absent neighbours after which a look-ahead pays off. A transaction with fewer writes is not tracked.
const STREAK: u64 = 16;
/// Maximum number of streaks tracked at once: a row may have several unique keys.
const MOST_STREAKS: usize = 8;
/// Time limit of a look-ahead, beyond two round trips. It waits for the intents of keys that the transaction may never want, and those of a
/// prepared transaction can stay for days.
const PATIENCE: Duration = Duration::from_millis(100);

/// The streaks of a transaction.
#[derive(Debug, Default)]
pub(super) struct Gaps {
    read_id: TxnId,
    streaks: Vec<Streak>,
    /// A look-ahead has failed, so no more are made.
    is_off: bool,
}

/// Absent keys that differ in their last byte only.
#[derive(Debug)]
struct Streak {
    prefix: Key,
    absent: u64,
    gap: Option<Span>,
}

impl Gaps {
    /// Whether nothing is stored under `key` at `read_id`.
    pub fn contains(&self, key: &[u8], read_id: TxnId) -> bool {
        (self.read_id == read_id || planted("gap-kept-at-new-id"))
            && self.streaks.iter().flat_map(|streak| &streak.gap).any(|span| span.contains(key))
    }

    /// Counts an absent key with this prefix; returns the index of its streak when a look-ahead is due.
    fn count(&mut self, prefix: &[u8], read_id: TxnId) -> Option<usize> {
        if std::mem::replace(&mut self.read_id, read_id) != read_id {
            self.streaks.clear();
        }
        let Some(at) = self.streaks.iter().position(|streak| *streak.prefix == *prefix) else {
            if self.streaks.len() == MOST_STREAKS {
                // Evict a single scattered key if there is one, and a real streak only otherwise.
                self.streaks.remove(self.streaks.iter().position(|streak| streak.absent == 1).unwrap_or(0));
            }
            self.streaks.push(Streak { prefix: Key::from_slice(prefix), absent: 1, gap: None });
            return None;
        };
        self.streaks[at].absent += 1;
        self.streaks[at].absent.is_multiple_of(STREAK).then_some(at)
    }
}

impl Transaction {
    /// Notes that the range of `route` reported `key` as absent, and looks ahead if that is due.
    pub(super) async fn found_absent(&mut self, key: &[u8], route: &Arc<Route>) {
        if self.overlay.mark() < STREAK || self.gaps.is_off {
            return;
        }
        let Some((_, prefix)) = key.split_last() else { return };
        let Some(at) = self.gaps.count(prefix, self.read_id) else { return };
        let behind = Span::new(Span::point(key).end, Span::prefix(prefix).end);
        let Some(span) = behind.intersect(&route.descriptor.span) else { return };
        let gap = Box::pin(self.gap_at_start(span, route)).await;
        self.gaps.is_off = gap.is_none();
        self.gaps.streaks[at].gap = gap;
    }

    /// The part of `span` before its first stored key; `None` if the range does not answer promptly. An error that
    /// matters will recur at the next read.
    async fn gap_at_start(&self, span: Span, route: &Arc<Route>) -> Option<Span> {
        let make = || vec![Read::Scan { span: span.clone(), limit: 1, reverse: false }];
        let look = self.send_read(route, &make, None, false);
        let router = self.client.router();
        let answer = router.runtime().timeout(PATIENCE + 2 * router.longest_round_trip(), look).await?.ok()?;
        let end = match answer.as_ref().and_then(|rows| rows.results.first()) {
            Some(ReadResult::Pairs { pairs, resume }) => match (pairs.first(), resume) {
                (Some((first, _)), _) => first.to_vec(),
                (None, Some(rest)) => rest.start.clone(),
                (None, None) => span.end,
            },
            // The range has been split.
            _ => span.start.clone(),
        };
        Some(Span { start: span.start, end })
    }
}
