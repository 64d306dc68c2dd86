//! Reads the versions of an interval from all ranges, page by page.
//!
//! Progress is kept by span, never by range, so a split or a move between two pages loses and repeats nothing.

use crate::api::{ChangedVersion, ChangesResumePoint, ReadChanges, Reply, Request, TxnMeta};
use crate::error::{Error, Result};
use crate::mvcc::piece;
use crate::router::{Route, SendOutcome};
use crate::transaction::{count_within_budget, missing_value_bytes};
use crate::{Attempt, Client, TxnAge, TxnId};
use bytes::Bytes;
use futures::future::join_all;
use quorate_storage::Span;
use std::collections::VecDeque;
use std::sync::Arc;

/// Maximum number of ranges that are asked concurrently.
const MAX_CONCURRENT_RANGES: usize = 16;
/// Maximum number of spans in one request.
const MAX_SPANS_PER_REQUEST: usize = 1024;

/// Bytes of large values after which a page ends.
const PAGE_LARGE_VALUE_BYTES: usize = 1 << 20;

/// One committed version of a key. Its large values are attached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyChange {
    pub key: Bytes,
    /// The commit ID of the transaction that wrote it.
    pub id: TxnId,
    /// `None` for a deletion.
    pub value: Option<Bytes>,
    /// The value that it replaced, if there was one and [`ChangeInterval::old_values`] asks for it.
    pub old: Option<Bytes>,
}

/// The keys and IDs whose changes are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeInterval {
    /// Disjoint, in any order.
    pub spans: Vec<Span>,
    /// Versions above this ID are read.
    pub after: TxnId,
    /// The greatest ID that is read. It must have been handed out; writers with a lower commit ID must get a new one.
    pub upto: TxnId,
    /// Whether each version comes with the value that it replaced.
    pub old_values: bool,
}

/// How far changes can be read without waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeFrontier {
    /// No undecided transaction can commit at or below it.
    pub reached: TxnId,
    /// The attempt that holds the frontier back, if it is a detached one, which may stay prepared indefinitely.
    pub prepared: Option<Attempt>,
}

/// The changes of an [`ChangeInterval`], ascending by key and, within a key, descending by ID.
#[derive(Debug)]
pub struct ChangeScan {
    after: TxnId,
    upto: TxnId,
    old_values: bool,
    has_records: bool,
    has_notes: bool,
    /// Set once `upto` is known to be handed out.
    meta: Option<TxnMeta>,
    /// In the order of the keys.
    parts: VecDeque<ChangeScanPart>,
}

#[derive(Debug)]
enum ChangeScanPart {
    /// A non-empty list of spans, and the greatest ID wanted for their first key.
    Unread(Vec<Span>, TxnId),
    Read(VecDeque<ChangedVersion>),
}

impl ChangeScan {
    pub fn new(interval: ChangeInterval) -> ChangeScan {
        let ChangeInterval { spans, after, upto, old_values } = interval;
        let spans = sorted(spans);
        let parts = (after < upto && !spans.is_empty()).then_some(ChangeScanPart::Unread(spans, upto));
        let parts = parts.into_iter().collect();
        ChangeScan { after, upto, old_values, has_records: false, has_notes: false, meta: None, parts }
    }

    /// Whether the pieces of records are among the changes; see [`KeyChange::entries`].
    #[must_use]
    pub fn with_records(self, has_records: bool) -> ChangeScan {
        ChangeScan { has_records, ..self }
    }

    /// Makes the notes beside keys a part of the changes; see [`KeyChange::notes`].
    #[must_use]
    pub fn with_notes(self) -> ChangeScan {
        ChangeScan { has_notes: true, ..self }
    }

    /// Leaves out the versions above `upto` from the further pages.
    pub(super) fn lower_upper_bound(&mut self, upto: TxnId) {
        if upto >= self.upto {
            return;
        }
        self.upto = upto;
        for part in &mut self.parts {
            if let ChangeScanPart::Read(versions) = part {
                versions.retain(|version| version.id <= upto);
            }
        }
    }

    /// The next changes, at least one and about 1 MiB at most; `None` at the end. Like a scan, it waits for undecided writers
    /// that may commit in the interval. A call that is dropped or fails may be repeated.
    ///
    /// # Errors
    /// [`Error::TooOld`] if the beginning of the interval is collected, [`Error::NotYet`] if its end is not handed out,
    /// [`Error::Unavailable`].
    #[crate::boxed]
    pub async fn next(&mut self, client: &Client) -> Result<Option<Vec<KeyChange>>> {
        loop {
            match self.parts.front_mut() {
                None => return Ok(None),
                Some(ChangeScanPart::Unread(..)) => self.fetch(client).await?,
                Some(ChangeScanPart::Read(versions)) => {
                    let mut page = take_page(client, versions, self.after).await?;
                    page.retain(|change| match change.notes() {
                        Some(_) => self.has_notes,
                        None => self.has_records || change.entries().is_none(),
                    });
                    if versions.is_empty() {
                        self.parts.pop_front();
                    }
                    if !page.is_empty() {
                        return Ok(Some(page));
                    }
                    tokio::task::yield_now().await;
                }
            }
        }
    }

    /// Reads one page of each of the first ranges.
    async fn fetch(&mut self, client: &Client) -> Result<()> {
        let meta = match self.meta {
            Some(meta) => meta,
            None => reader_meta(client, self.upto).await?,
        };
        self.meta = Some(meta);
        let meta = TxnMeta { read_id: self.upto, ..meta };
        let mut requests = Vec::new();
        while let Some(ChangeScanPart::Unread(spans, first_upto)) = self.parts.get_mut(requests.len()) {
            let (route, rest) = split_at_first_range(client, spans).await?;
            let (after, old_values) = (self.after, self.old_values);
            requests
                .push((route, ReadChanges { meta, spans: spans.clone(), after, first_upto: *first_upto, old_values }));
            if !rest.is_empty() {
                self.parts.insert(requests.len(), ChangeScanPart::Unread(rest, self.upto));
            }
            if requests.len() == MAX_CONCURRENT_RANGES {
                break;
            }
        }
        let router = client.router();
        let sent = requests.iter().map(|(route, read)| router.send(route, move || Request::Changes(read.clone())));
        let deliveries = join_all(sent).await;
        // In reverse order, so that the indexes of the other parts stay valid.
        for (place, ((route, read), delivery)) in requests.into_iter().zip(deliveries).enumerate().rev() {
            match delivery.answer {
                SendOutcome::Reply(Reply::Changes { versions, resume }) => {
                    self.parts[place] = ChangeScanPart::Read(versions.into());
                    if let Some(rest) = resume.and_then(|resume| remaining_spans(read.spans, resume)) {
                        self.parts.insert(place + 1, rest);
                    }
                }
                SendOutcome::Reply(Reply::TooOld { floor }) => {
                    return Err(Error::TooOld { read_id: self.after, floor });
                }
                SendOutcome::Moved => {}
                other => return Err(send_outcome_error(&route, &other)),
            }
        }
        Ok(())
    }
}

impl KeyChange {
    fn of(ChangedVersion { key, id, value, old }: ChangedVersion) -> KeyChange {
        KeyChange { key: key.into(), id, value: value.map(Bytes::from), old: old.map(Bytes::from) }
    }

    /// The joined [entries](crate::transaction::OperationRecordEntry), if this is a piece of its transaction's record.
    pub fn entries(&self) -> Option<&[u8]> {
        self.value.as_deref()?.strip_prefix(piece::PIECE_VALUE_MAGIC)
    }

    /// The key that a piece lies beside, and its joined [notes](crate::Transaction::write_note), if it holds notes.
    pub fn notes(&self) -> Option<(&[u8], &[u8])> {
        self.entries().filter(|_| piece::holds_notes(&self.key)).map(|notes| (piece::base_key(&self.key), notes))
    }

    /// Approximate bytes in memory.
    pub fn bytes(&self) -> usize {
        size_of::<KeyChange>() + self.key.len() + self.value.iter().chain(&self.old).map(Bytes::len).sum::<usize>()
    }
}

impl Client {
    /// The greatest ID up to `upto`, which must have been handed out, to which the changes of `spans` can be read without
    /// waiting for an undecided transaction. It is advice: the read itself waits wherever it must.
    ///
    /// # Errors
    /// [`Error::NotYet`], [`Error::Unavailable`].
    #[crate::boxed]
    pub async fn frontier(&self, spans: &[Span], upto: TxnId) -> Result<ChangeFrontier> {
        reader_meta(self, upto).await?;
        let (mut frontier, mut rest) = (ChangeFrontier { reached: upto, prepared: None }, sorted(spans.to_vec()));
        while !rest.is_empty() {
            let mut wave = Vec::new();
            while !rest.is_empty() && wave.len() < MAX_CONCURRENT_RANGES {
                let (route, behind) = split_at_first_range(self, &mut rest).await?;
                wave.push((route, std::mem::replace(&mut rest, behind)));
            }
            let sent = wave.iter().map(|(route, spans)| {
                self.router().send(route, move || Request::Frontier { spans: spans.clone(), upto })
            });
            let deliveries = join_all(sent).await;
            for ((route, spans), delivery) in wave.into_iter().zip(deliveries) {
                match delivery.answer {
                    SendOutcome::Reply(Reply::Frontier { reached, prepared }) if reached < frontier.reached => {
                        frontier = ChangeFrontier { reached, prepared };
                    }
                    SendOutcome::Reply(Reply::Frontier { .. }) => {}
                    SendOutcome::Moved => rest = sorted([spans, rest].concat()),
                    other => return Err(send_outcome_error(&route, &other)),
                }
            }
        }
        Ok(frontier)
    }
}

/// Takes the first of `versions`, once their large values are attached.
async fn take_page(client: &Client, versions: &mut VecDeque<ChangedVersion>, after: TxnId) -> Result<Vec<KeyChange>> {
    let size =
        |it: &ChangedVersion| it.value.iter().chain(&it.old).map(|row| missing_value_bytes(row, &|_| true)).sum();
    let mut room = PAGE_LARGE_VALUE_BYTES;
    let count = count_within_budget(versions.iter().map(size), &mut room);
    if room < PAGE_LARGE_VALUE_BYTES {
        let mut rows = Vec::new();
        for ChangedVersion { key, value, old, .. } in versions.range_mut(..count) {
            let key = &key[..];
            rows.extend(value.iter_mut().chain(old).map(|row| (key, &mut row.0)));
        }
        client.attach(rows, &|_| true, after).await?;
    }
    Ok(versions.drain(..count).map(KeyChange::of).collect())
}

/// The transaction metadata for a read at `upto`. A read timestamp above the IDs handed out would block every commit.
async fn reader_meta(client: &Client, upto: TxnId) -> Result<TxnMeta> {
    let newest = client.oracle().read_id().await?.read_id;
    if upto > newest {
        return Err(Error::NotYet { read_id: upto, newest });
    }
    let attempt = client.next_attempt(newest);
    Ok(TxnMeta { attempt, start: TxnAge { read_id: newest, first: attempt }, read_id: upto })
}

fn sorted(mut spans: Vec<Span>) -> Vec<Span> {
    spans.retain(|span| span.start < span.end);
    spans.sort_unstable();
    spans
}

/// Shortens the non-empty `spans` to one request for their first range. Returns that range and the remaining spans.
async fn split_at_first_range(client: &Client, spans: &mut Vec<Span>) -> Result<(Arc<Route>, Vec<Span>)> {
    let route = client.router().locate(&spans[0].start).await?;
    let end = &route.descriptor.span.end;
    let count = spans.partition_point(|span| span.start < *end).min(MAX_SPANS_PER_REQUEST);
    let mut rest = spans.split_off(count);
    if let Some(last) = spans.last_mut().filter(|last| last.end > *end) {
        rest.insert(0, Span { start: end.clone(), end: std::mem::replace(&mut last.end, end.clone()) });
    }
    Ok((route, rest))
}

/// The part of `spans` that remains after a page.
fn remaining_spans(
    mut spans: Vec<Span>,
    ChangesResumePoint { key, upto }: ChangesResumePoint,
) -> Option<ChangeScanPart> {
    spans.retain(|span| span.end > key);
    spans.first_mut()?.start = key;
    Some(ChangeScanPart::Unread(spans, upto))
}

pub(super) fn send_outcome_error(route: &Route, answer: &SendOutcome) -> Error {
    match answer {
        SendOutcome::Reply(reply) => Error::Stopped(format!("{} answered {reply:?}", route.descriptor.id)),
        SendOutcome::Moved | SendOutcome::Unavailable => Error::Unavailable(Some(route.descriptor.id)),
    }
}
