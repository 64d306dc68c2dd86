//! Receives the stream of a slot into a bounded queue, and tells the source how far it is stored.
//!
//! The receiver runs beside the code that applies the queue. While the queue is full it reads nothing, but goes on sending its
//! status, so the source waits for as long as a commit takes.

use super::replay::{AppliedPrefix, StableDigest};
use super::source::{await_source_reply, source_error, source_timeout_error};
use super::worker::SOURCE_TIMEOUT;
use crate::error::{Error, Result, SqlState};
use crate::job::OwnedJob;
use bytes::Bytes;
use parking_lot::Mutex;
use quorate_exec::subscription::CommitFingerprint;
use quorate_exec::{pg_to_wall, wall_to_pg};
use quorate_pgclient::Client;
use quorate_pgclient::replication::{
    Change, Lsn, MalformedMessage, Message, Relation, StandbyStatus, WalSenderMessage,
};
use quorate_storage::mutation::planted;
use smallvec::SmallVec;
use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// The queue is full with so many events, or with messages of so many bytes. That also bounds a commit, unless one source
/// transaction is larger.
const MAX_QUEUED_EVENTS: usize = 5_000;
const MAX_QUEUED_BYTES: usize = 4 << 20;
/// The pause between two reports to the source. Each asks for a keepalive, which brings the source's position.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);

/// One step of the stream.
pub(super) enum StreamEvent {
    /// A change of the transaction that commits at this position, with its tables as they were described then.
    Change { commit: Lsn, change: Change, tables: SmallVec<[Arc<Relation>; 1]> },
    /// The end of a transaction.
    Commit { commit: Lsn, end: Lsn, fingerprint: CommitFingerprint },
    /// Between two transactions: no other one ends at or below this position.
    Idle(Lsn),
}

impl StreamEvent {
    /// The position that is reached with this event, if no transaction is open after it.
    pub(super) fn end_lsn(&self) -> Option<Lsn> {
        match self {
            StreamEvent::Change { .. } => None,
            StreamEvent::Commit { end, .. } | StreamEvent::Idle(end) => Some(*end),
        }
    }
}

#[derive(Default)]
struct StreamEventQueue {
    /// Each with the size of its message.
    events: VecDeque<(StreamEvent, usize)>,
    bytes: usize,
    /// The position that is stored.
    stored: Lsn,
    /// The position and time of each commit that has begun to arrive and is not stored, also if its events were taken.
    unstored: VecDeque<(Lsn, u64)>,
}

impl StreamEventQueue {
    fn is_full(&self) -> bool {
        self.events.len() >= MAX_QUEUED_EVENTS || self.bytes >= MAX_QUEUED_BYTES
    }
}

/// The queue between the two sides.
pub(super) struct StreamInbox {
    /// Held for one change.
    queue: Mutex<StreamEventQueue>,
    /// Notified when there may be something to take.
    filled: Notify,
    /// Notified when events were taken, or a position was stored.
    moved: Notify,
}

impl StreamInbox {
    pub(super) fn new(stored: Lsn) -> StreamInbox {
        StreamInbox {
            queue: Mutex::new(StreamEventQueue { stored, ..StreamEventQueue::default() }),
            filled: Notify::new(),
            moved: Notify::new(),
        }
    }

    /// Takes all whole transactions, or only up to the `first` end of one. If the queue is full without any end, it is taken
    /// as a piece of a large transaction. Cancel-safe.
    pub(super) async fn take(&self, first: bool) -> Vec<StreamEvent> {
        loop {
            if let Some(events) = self.try_take(first) {
                self.moved.notify_one();
                return events;
            }
            self.filled.notified().await;
        }
    }

    fn try_take(&self, first: bool) -> Option<Vec<StreamEvent>> {
        let mut queue = self.queue.lock();
        let is_end = |(event, _): &(StreamEvent, usize)| event.end_lsn().is_some();
        let last = if first { queue.events.iter().position(is_end) } else { queue.events.iter().rposition(is_end) };
        let count = last.map(|last| last + 1).or(queue.is_full().then_some(queue.events.len()))?;
        let (events, sizes): (Vec<StreamEvent>, Vec<usize>) = queue.events.drain(..count).unzip();
        queue.bytes -= sizes.iter().sum::<usize>();
        Some(events)
    }

    /// Lets the source forget the commits up to a position that has been stored.
    pub(super) fn confirm(&self, stored: Lsn) {
        let mut queue = self.queue.lock();
        let passed = queue.unstored.partition_point(|(commit, _)| *commit < stored);
        queue.unstored.drain(..passed);
        queue.stored = stored;
        self.moved.notify_one();
    }

    fn push(&self, event: StreamEvent, bytes: usize) {
        let mut queue = self.queue.lock();
        if matches!((&event, queue.events.back()), (StreamEvent::Idle(_), Some((StreamEvent::Idle(_), _)))) {
            queue.events.pop_back();
        }
        let is_end = event.end_lsn().is_some();
        queue.events.push_back((event, bytes));
        queue.bytes += bytes;
        if is_end || queue.is_full() {
            self.filled.notify_one();
        }
    }

    /// The age of the oldest commit that waits, in microseconds.
    fn lag_micros(&self, now: u64) -> u64 {
        self.queue.lock().unstored.front().map_or(0, |(_, time)| now.saturating_sub(*time))
    }

    fn fullness_and_stored_lsn(&self) -> (bool, Lsn) {
        let queue = self.queue.lock();
        (queue.is_full(), queue.stored)
    }

    /// Fills the queue until the connection fails.
    pub(super) async fn receive(
        &self,
        mut client: Client,
        replay: Option<AppliedPrefix>,
        job: &OwnedJob,
    ) -> Result<Infallible> {
        let (runtime, mut decoder) = (&job.runtime, StreamEventDecoder { replay, ..StreamEventDecoder::default() });
        let (mut heard, mut due, mut told) = (runtime.now(), runtime.now(), Lsn(0));
        loop {
            let ((is_full, stored), now) = (self.fullness_and_stored_lsn(), runtime.now());
            let stored = if decoder.replay.is_some() { Lsn(0) } else { stored };
            let (wants_reply, lag) = (now >= due, self.lag_micros(runtime.wall_clock_micros()));
            job.update_subscription_activity(|activity| activity.lag = Some(lag));
            if wants_reply || stored != told || std::mem::take(&mut decoder.wants_reply) {
                let (written, time) = (decoder.received.max(stored), wall_to_pg(runtime.wall_clock_micros()));
                let mut status = Vec::new();
                let flushed = if planted("subscription-confirms-unstored") { written } else { stored };
                StandbyStatus { written, flushed, applied: stored, time, wants_reply }.encode(&mut status);
                await_source_reply(runtime, Some(SOURCE_TIMEOUT), client.send(&status)).await?;
                (told, due) = (stored, if wants_reply { now + REPORT_INTERVAL } else { due });
            }
            let data = tokio::select! {
                biased;
                data = client.receive(), if !is_full => Some(data.map_err(source_error)?.ok_or_else(stream_ended_error)?),
                () = self.moved.notified() => None,
                () = runtime.sleep_until(due) => None,
            };
            if data.is_some() || is_full {
                heard = runtime.now();
            } else if runtime.now().saturating_duration_since(heard) >= SOURCE_TIMEOUT {
                return Err(source_timeout_error(SOURCE_TIMEOUT));
            }
            let Some(mut data) = data else { continue };
            loop {
                let bytes = data.len();
                let event = decoder.read(data)?;
                self.queue.lock().unstored.extend(decoder.begun.take());
                match event {
                    Some(event @ StreamEvent::Idle(_)) => self.push(event, 0),
                    Some(event) => self.push(event, bytes),
                    None => {}
                }
                let Some(next) = (!self.fullness_and_stored_lsn().0).then(|| client.receive_buffered()).flatten()
                else {
                    break;
                };
                data = next;
            }
            job.update_subscription_activity(|activity| {
                activity.received = activity.received.max(decoder.received.0);
                activity.last_message = Some((pg_to_wall(decoder.sent_at), runtime.wall_clock_micros()));
            });
        }
    }
}

/// Turns messages into events, and checks their order.
#[derive(Default)]
struct StreamEventDecoder {
    /// Set while the source repeats what is applied already. Those events are only checked.
    replay: Option<AppliedPrefix>,
    /// The position of the open transaction's commit.
    open: Option<Lsn>,
    /// The changes of the open transaction so far.
    changes: StableDigest,
    /// The position and time of the commit that the last message has announced.
    begun: Option<(Lsn, u64)>,
    tables: BTreeMap<u32, Arc<Relation>>,
    /// The end of the last transaction or keepalive.
    received: Lsn,
    sent_at: i64,
    /// Whether the source has asked for a status.
    wants_reply: bool,
}

impl StreamEventDecoder {
    fn read(&mut self, data: Bytes) -> Result<Option<StreamEvent>> {
        let unreadable = |why: MalformedMessage| stream_protocol_error(&why.to_string());
        let event = match WalSenderMessage::decode(data).map_err(unreadable)? {
            WalSenderMessage::Keepalive { sent, time, wants_reply } => {
                (self.sent_at, self.wants_reply) = (time, self.wants_reply || wants_reply);
                self.open.is_none().then_some(StreamEvent::Idle(sent.max(self.received)))
            }
            WalSenderMessage::Data { time, body, .. } => {
                self.sent_at = time;
                let message = Message::decode(body.clone()).map_err(unreadable)?;
                if matches!(message, Message::Change(_)) {
                    self.changes.add(&body);
                }
                self.event_of(message)?
            }
        };
        self.received =
            event.as_ref().and_then(StreamEvent::end_lsn).map_or(self.received, |end| end.max(self.received));
        if let Some(replay) = &mut self.replay {
            self.begun.take_if(|(commit, _)| *commit < replay.until);
            if !event.as_ref().map_or(Ok(false), |event| replay.verify_until_past_replay(event))? {
                return Ok(None);
            }
            self.replay = None;
        }
        Ok(event)
    }

    fn event_of(&mut self, message: Message) -> Result<Option<StreamEvent>> {
        match (message, self.open) {
            (Message::Begin { commit, time, .. }, None) => {
                (self.open, self.begun) = (Some(commit), Some((commit, pg_to_wall(time))))
            }
            (Message::Commit { commit, end, time }, Some(open)) if commit == open && end > commit => {
                self.open = None;
                let fingerprint = CommitFingerprint { time, changes: std::mem::take(&mut self.changes).finish() };
                return Ok(Some(StreamEvent::Commit { commit, end, fingerprint }));
            }
            (Message::Change(change), Some(commit)) => {
                let ids = change.relations();
                let tables: Option<SmallVec<_>> = ids.iter().map(|id| self.tables.get(id).cloned()).collect();
                let tables =
                    tables.ok_or_else(|| stream_protocol_error("a change names a table that was not described"))?;
                return Ok(Some(StreamEvent::Change { commit, change, tables }));
            }
            (Message::Relation(relation), _) => drop(self.tables.insert(relation.id, Arc::new(relation))),
            (Message::Origin { .. } | Message::Type { .. } | Message::Logical { .. }, _) => {}
            (Message::Begin { .. } | Message::Commit { .. } | Message::Change(_), _) => {
                return Err(stream_protocol_error("a message lies outside of its transaction"));
            }
        }
        Ok(None)
    }
}

fn stream_protocol_error(why: &str) -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, format!("the stream of the source cannot be read: {why}"))
}

fn stream_ended_error() -> Error {
    Error::new(SqlState::CONNECTION_FAILURE, "the source has ended the stream")
}
