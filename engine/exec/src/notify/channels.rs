//! The channels of one session: those that it listens on, the changes that its transaction will make to them, and its inbox.

use super::hub::{NotificationHub, NotifyChannel};
use super::{Notification, require_cluster_version, slot};
use crate::memory::MemoryCharge;
use parking_lot::Mutex;
use quorate_planner::catalog::DatabaseId;
use quorate_txn::TxnId;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use tokio::sync::Notify;

/// Maximum bytes of notifications queued for one session. Beyond that, notifications are lost.
pub(super) const MAX_INBOX_BYTES: usize = 16 << 20;
/// The limit of an inbox on a node that has no memory left to charge them to.
const MAX_UNCHARGED_INBOX_BYTES: usize = 1 << 20;
/// The memory of a channel, in its session and in the hub.
const CHANNEL_BYTES: usize = 640;
/// Maximum channels of one session, and maximum changes of them in one transaction.
const MAX_CHANNELS: usize = 100_000;

/// The notifications that a session has not taken yet.
#[derive(Debug)]
pub struct NotificationInbox {
    pub(super) number: u64,
    /// Held to add or take one.
    queue: Mutex<NotificationQueue>,
    filled: Notify,
}

#[derive(Debug, Default)]
struct NotificationQueue {
    waiting: VecDeque<QueuedNotification>,
    bytes: usize,
    has_lost: bool,
    newest: TxnId,
}

/// A notification with its charge, which all inboxes of the node share.
pub(super) type QueuedNotification = (Notification, Option<Arc<MemoryCharge>>);

pub(super) fn size(notification: &Notification) -> usize {
    size_of::<Notification>() + notification.channel.len() + notification.payload.len()
}

impl NotificationInbox {
    pub(super) fn new(number: u64) -> NotificationInbox {
        NotificationInbox { number, queue: Mutex::default(), filled: Notify::new() }
    }

    /// The newest commit that the session has been notified of.
    pub fn last_notified_commit(&self) -> TxnId {
        self.queue.lock().newest
    }

    pub(super) fn push(&self, (notification, charge): QueuedNotification, id: TxnId) {
        let limit = if charge.is_some() { MAX_INBOX_BYTES } else { MAX_UNCHARGED_INBOX_BYTES };
        let mut queue = self.queue.lock();
        queue.newest = queue.newest.max(id);
        queue.has_lost |= queue.bytes + size(&notification) > limit;
        if !queue.has_lost {
            queue.bytes += size(&notification);
            queue.waiting.push_back((notification, charge));
        }
        self.filled.notify_waiters();
    }

    /// Records that notifications were lost.
    pub(super) fn mark_notifications_lost(&self) {
        self.queue.lock().has_lost = true;
        self.filled.notify_waiters();
    }

    /// The oldest queued notification, if any.
    ///
    /// # Errors
    /// 54000 instead of the first lost notification, and on every later call.
    pub fn take(&self) -> Result<Option<Notification>> {
        let mut queue = self.queue.lock();
        let next = queue.waiting.pop_front().map(|(notification, _)| notification);
        queue.bytes -= next.as_ref().map_or(0, size);
        if next.is_none() && queue.has_lost {
            let message = "the session has fallen too far behind its notifications, and has lost some";
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
                .with_hint("Connect and LISTEN again. Notifications wait while the listener is in a transaction."));
        }
        Ok(next)
    }

    /// Waits until [`NotificationInbox::take`] has a notification or an error to return.
    pub async fn wait_until_nonempty(&self) {
        loop {
            let filled = self.filled.notified();
            if self.has_pending() {
                return;
            }
            filled.await;
        }
    }

    fn has_pending(&self) -> bool {
        let queue = self.queue.lock();
        queue.has_lost || !queue.waiting.is_empty()
    }

    /// The fraction of the inbox's capacity that is used.
    pub fn usage(&self) -> f64 {
        self.queue.lock().bytes as f64 / MAX_INBOX_BYTES as f64
    }

    fn discard_channel(&self, channel: &str) {
        let mut queue = self.queue.lock();
        queue.waiting.retain(|(notification, _)| *notification.channel != *channel);
        queue.bytes = queue.waiting.iter().map(|(notification, _)| size(notification)).sum();
    }
}

/// A change of the channels of a session.
#[derive(Clone, Debug)]
pub enum ListenChange {
    On(Arc<str>),
    Off(Arc<str>),
    AllOff,
}

/// The LISTEN and NOTIFY state of one session.
#[derive(Debug)]
pub struct SessionChannels {
    hub: Arc<NotificationHub>,
    inbox: Arc<NotificationInbox>,
    /// Only the session itself takes this lock, and never across a wait.
    state: Mutex<SessionChannelsState>,
}

#[derive(Debug)]
struct SessionChannelsState {
    listening: BTreeSet<NotifyChannel>,
    /// Channels that are subscribed for a transaction that is committing.
    coming: BTreeSet<NotifyChannel>,
    /// The changes of the open transaction, in order.
    changes: Vec<(DatabaseId, ListenChange)>,
    /// The slot of the open transaction, and the number of its notifications.
    sent: Option<(u32, u64)>,
    /// The charge for `listening` and `changes`.
    memory: MemoryCharge,
}

impl SessionChannelsState {
    /// The channels after the changes of the transaction.
    fn channels_after_commit(&self) -> BTreeSet<NotifyChannel> {
        let mut wanted = self.listening.clone();
        for (database, change) in &self.changes {
            match change {
                ListenChange::On(name) => drop(wanted.insert((*database, name.clone()))),
                ListenChange::Off(name) => drop(wanted.remove(&(*database, name.clone()))),
                ListenChange::AllOff => wanted.clear(),
            }
        }
        wanted
    }
}

impl SessionChannels {
    /// The state of a new session, which listens on no channel.
    pub fn new(hub: Arc<NotificationHub>, memory: MemoryCharge) -> SessionChannels {
        let state = SessionChannelsState {
            listening: BTreeSet::new(),
            coming: BTreeSet::new(),
            changes: Vec::new(),
            sent: None,
            memory,
        };
        SessionChannels { inbox: hub.new_inbox(), hub, state: Mutex::new(state) }
    }

    /// The notifications that have arrived for the session.
    pub fn inbox(&self) -> &Arc<NotificationInbox> {
        &self.inbox
    }

    /// The channels that it listens on.
    pub fn names(&self) -> Vec<Arc<str>> {
        self.state.lock().listening.iter().map(|(_, name)| name.clone()).collect()
    }

    /// Whether the session listens on any channel.
    pub fn is_listening(&self) -> bool {
        !self.state.lock().listening.is_empty()
    }

    /// Whether the open transaction has run LISTEN, UNLISTEN or NOTIFY.
    pub fn is_used_in_txn(&self) -> bool {
        let state = self.state.lock();
        state.sent.is_some() || !state.changes.is_empty()
    }

    /// Notes a change, which takes effect when the transaction commits.
    pub fn queue_listen_change(&self, database: DatabaseId, change: ListenChange) -> Result<()> {
        let mut state = self.state.lock();
        if matches!(change, ListenChange::On(_)) {
            require_cluster_version(&self.hub.client)?;
            if state.listening.len() + state.changes.len() >= MAX_CHANNELS {
                let message = format!("a session can listen on at most {MAX_CHANNELS} channels");
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
            }
            state.memory.grow(CHANNEL_BYTES)?;
        } else if state.changes.len() >= 2 * MAX_CHANNELS {
            let message = format!("a transaction can run LISTEN and UNLISTEN at most {} times", 2 * MAX_CHANNELS);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        state.changes.push((database, change));
        Ok(())
    }

    /// The position of a savepoint among the changes.
    pub fn savepoint_mark(&self) -> usize {
        self.state.lock().changes.len()
    }

    /// Forgets the changes since a savepoint.
    pub fn rollback_to(&self, mark: usize) {
        let mut state = self.state.lock();
        state.changes.truncate(mark);
        let channels = state.listening.len() + state.changes.len();
        state.memory.shrink_to(channels * CHANNEL_BYTES);
    }

    /// The key of the transaction's next notification.
    pub(super) fn next_key(&self) -> Vec<u8> {
        let mut state = self.state.lock();
        let (slot, count) = state.sent.get_or_insert_with(|| (self.hub.acquire_slot(), 0));
        *count += 1;
        slot::key(self.hub.node, *slot, *count - 1)
    }

    /// Subscribes to the new channels of a transaction that is about to commit, so that it hears its own notifications.
    /// `read_id` is its S, if it has begun.
    pub async fn before_commit(&self, read_id: Option<TxnId>) -> Result<()> {
        let (new, own): (Vec<NotifyChannel>, _) = {
            let state = self.state.lock();
            if state.changes.is_empty() {
                return Ok(());
            }
            (
                state.channels_after_commit().difference(&state.listening).cloned().collect(),
                read_id.filter(|_| state.sent.is_some()),
            )
        };
        let after = match own {
            _ if new.is_empty() => return Ok(()),
            Some(read_id) => read_id,
            None => self.hub.client.oracle().read_id().await?.read_id,
        };
        for channel in new {
            self.hub.subscribe(channel.clone(), &self.inbox, after);
            self.state.lock().coming.insert(channel);
        }
        Ok(())
    }

    /// Announces a commit to all nodes, if it has notifications. A listening session waits for its own, as in
    /// PostgreSQL.
    pub async fn after_commit(&self, id: TxnId) {
        let (has_sent, listens) = {
            let state = self.state.lock();
            (state.sent.is_some(), !state.listening.is_empty() || !state.coming.is_empty())
        };
        if has_sent {
            self.hub.announce(id);
            if listens {
                self.hub.wait_for_delivery(id).await;
            }
        }
    }

    /// Ends the transaction.
    pub fn end_transaction(&self, committed: bool) {
        let mut state = self.state.lock();
        if let Some((slot, count)) = state.sent.take() {
            self.hub.release_slot(slot, if committed { count } else { 0 });
        }
        if !state.changes.is_empty() {
            let wanted = if committed { state.channels_after_commit() } else { state.listening.clone() };
            self.retain_channels(&mut state, wanted);
        }
    }

    /// Stops listening at once.
    pub fn unlisten_all(&self) {
        self.retain_channels(&mut self.state.lock(), BTreeSet::new());
    }

    fn retain_channels(&self, state: &mut SessionChannelsState, wanted: BTreeSet<NotifyChannel>) {
        for channel in state.listening.union(&state.coming).filter(|channel| !wanted.contains(*channel)) {
            self.hub.unsubscribe(channel, &self.inbox);
            self.inbox.discard_channel(&channel.1);
        }
        state.memory.shrink_to(wanted.len() * CHANNEL_BYTES);
        (state.listening, state.coming, state.changes) = (wanted, BTreeSet::new(), Vec::new());
    }
}

impl Drop for SessionChannels {
    fn drop(&mut self) {
        self.end_transaction(false);
        self.unlisten_all();
    }
}
