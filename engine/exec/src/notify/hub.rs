//! The listeners of one node, and the task that reads notifications for them. It runs only while there are any.

use super::channels::{MAX_INBOX_BYTES, NotificationInbox, QueuedNotification, size};
use super::{Notification, slot};
use crate::broadcast::Broadcast;
use crate::memory::{MemoryCharge, SessionMemory};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_planner::catalog::DatabaseId;
use quorate_storage::mutation::planted;
use quorate_txn::history::{ChangeInterval, KeyChange, OrderedChanges};
use quorate_txn::{Client, Error as TxnError, TxnId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// The pause between two reads while no broadcast comes: a broadcast may be lost, or its node may stop before it sends it.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a read that failed.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// Commits within this time share one broadcast.
const BROADCAST_DELAY: Duration = Duration::from_millis(1);

/// A channel of a database.
pub(super) type NotifyChannel = (DatabaseId, Arc<str>);

/// The notifications of one node.
pub struct NotificationHub {
    pub(super) client: Client,
    runtime: Runtime,
    pub(super) node: u64,
    /// The account of the notifications in the inboxes.
    memory: Arc<SessionMemory>,
    /// Held for a look-up or for the delivery of one page; the lock of an inbox is taken inside it.
    state: Mutex<HubState>,
    /// Wakes the reading task.
    news: Notify,
    /// Signals that `position` has advanced.
    progress: Notify,
}

#[derive(Default)]
struct HubState {
    /// The inboxes of each channel by their numbers, each with the ID after which it listens.
    listeners: BTreeMap<NotifyChannel, BTreeMap<u64, (TxnId, Arc<NotificationInbox>)>>,
    /// While the task runs: all notifications up to this ID are delivered.
    position: Option<TxnId>,
    /// The highest commit with notifications that this node knows of.
    heard: TxnId,
    /// The highest commit that the next broadcast will announce.
    untold: Option<TxnId>,
    inboxes: u64,
    slots: u32,
    free_slots: Vec<u32>,
}

/// The notifications that one commit has delivered so far, since equal ones count once.
#[derive(Default)]
struct DeliveredNotifications {
    commit: TxnId,
    messages: BTreeSet<(Arc<str>, Arc<str>)>,
    bytes: usize,
}

impl DeliveredNotifications {
    /// Notes a notification, and returns whether it is new. A commit of any size is delivered, so only its beginning is
    /// kept.
    fn insert(&mut self, commit: TxnId, notification: &Notification) -> bool {
        if self.commit != commit {
            *self = DeliveredNotifications { commit, ..DeliveredNotifications::default() };
        }
        let message = (notification.channel.clone(), notification.payload.clone());
        if self.messages.contains(&message) {
            return false;
        }
        if self.bytes < MAX_INBOX_BYTES {
            self.bytes += size(notification);
            self.messages.insert(message);
        }
        true
    }
}

impl std::fmt::Debug for NotificationHub {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Hub").field("node", &self.node).finish_non_exhaustive()
    }
}

impl NotificationHub {
    /// A hub without listeners.
    pub fn new(client: Client, runtime: Runtime, node: u64, memory: Arc<SessionMemory>) -> Arc<NotificationHub> {
        Arc::new(NotificationHub {
            client,
            runtime,
            node,
            memory,
            state: Mutex::default(),
            news: Notify::new(),
            progress: Notify::new(),
        })
    }

    /// Notes that a transaction with notifications has committed at this ID.
    pub fn on_notifying_commit(&self, id: TxnId) {
        let mut state = self.state.lock();
        state.heard = state.heard.max(id);
        if state.position.is_some() {
            self.news.notify_one();
        }
    }

    /// Like [`Self::on_notifying_commit`], for a transaction of this node. Also announces it to the other nodes.
    pub(super) fn announce(self: &Arc<Self>, id: TxnId) {
        self.on_notifying_commit(id);
        if !self.client.has_peers() {
            return;
        }
        let mut state = self.state.lock();
        let waiting = state.untold;
        state.untold = waiting.max(Some(id));
        if waiting.is_none() {
            let hub = self.clone();
            drop(self.runtime.spawn(async move {
                hub.runtime.sleep(BROADCAST_DELAY).await;
                let id = hub.state.lock().untold.take();
                Broadcast::Notified(id.unwrap_or_default()).send_to_all_nodes(&hub.client).await;
            }));
        }
    }

    /// Waits a limited time until the notifications of a commit are in the inboxes.
    pub(super) async fn wait_for_delivery(&self, id: TxnId) {
        let reached = async {
            loop {
                let moved = self.progress.notified();
                if self.state.lock().position.is_none_or(|position| position >= id) {
                    return;
                }
                moved.await;
            }
        };
        self.runtime.timeout(POLL_INTERVAL, reached).await;
    }

    /// A slot that no other transaction of this node has.
    pub(super) fn acquire_slot(&self) -> u32 {
        let mut state = self.state.lock();
        state.free_slots.pop().unwrap_or_else(|| {
            state.slots += 1;
            state.slots
        })
    }

    /// Frees a slot that holds up to `stored` keys. If that exceeds `slot::RETAINED_KEYS_PER_SLOT`, the slot is trimmed first.
    pub(super) fn release_slot(self: &Arc<Self>, slot: u32, stored: u64) {
        if stored <= slot::RETAINED_KEYS_PER_SLOT {
            return self.state.lock().free_slots.push(slot);
        }
        let hub = self.clone();
        drop(self.runtime.spawn(async move {
            if let Err(error) = slot::trim(&hub.client, hub.node, slot, stored).await {
                tracing::debug!(%error, "old notifications stay until their keys are written again");
            }
            hub.state.lock().free_slots.push(slot);
        }));
    }

    pub(super) fn new_inbox(&self) -> Arc<NotificationInbox> {
        let mut state = self.state.lock();
        state.inboxes += 1;
        Arc::new(NotificationInbox::new(state.inboxes))
    }

    /// From now on the inbox gets the notifications of a channel that commit above `after`.
    pub(super) fn subscribe(self: &Arc<Self>, channel: NotifyChannel, inbox: &Arc<NotificationInbox>, after: TxnId) {
        let mut state = self.state.lock();
        state.listeners.entry(channel).or_default().insert(inbox.number, (after, inbox.clone()));
        if state.position.is_none() {
            state.position = Some(after);
            drop(self.runtime.spawn(self.clone().run_reader_task()));
        }
    }

    pub(super) fn unsubscribe(&self, channel: &NotifyChannel, inbox: &NotificationInbox) {
        let mut state = self.state.lock();
        let Some(inboxes) = state.listeners.get_mut(channel) else { return };
        inboxes.remove(&inbox.number);
        if inboxes.is_empty() {
            state.listeners.remove(channel);
        }
        if state.listeners.is_empty() {
            self.news.notify_one();
        }
    }

    /// The position of the task, and the newest known commit. Without listeners, returns `None` and marks the task as
    /// ended.
    fn next_interval(&self) -> Option<(TxnId, TxnId)> {
        let mut state = self.state.lock();
        if state.listeners.is_empty() {
            state.position = None;
            self.progress.notify_waiters();
        }
        Some((state.position?, state.heard))
    }

    async fn run_reader_task(self: Arc<Self>) {
        while let Some((after, heard)) = self.next_interval() {
            if heard > after {
                self.read(after, heard).await;
                let reached = if planted("notify-skips") { self.state.lock().heard } else { heard };
                self.state.lock().position = Some(reached);
                self.progress.notify_waiters();
            } else if self.runtime.timeout(POLL_INTERVAL, self.news.notified()).await.is_none()
                && let Ok(now) = self.client.oracle().read_id().await
            {
                self.on_notifying_commit(now.read_id);
            }
        }
    }

    /// Delivers the notifications of an interval, however long its range is unavailable.
    async fn read(&self, after: TxnId, upto: TxnId) {
        let mut changes =
            OrderedChanges::new(ChangeInterval { spans: vec![slot::span()], after, upto, old_values: false });
        let mut sent = DeliveredNotifications::default();
        while !self.state.lock().listeners.is_empty() {
            match changes.next(&self.client).await {
                Ok(Some(page)) => self.deliver(page, &mut sent),
                Ok(None) => return,
                Err(TxnError::TooOld { .. }) => {
                    let state = self.state.lock();
                    let inboxes = state.listeners.values().flat_map(BTreeMap::values);
                    return inboxes
                        .filter(|(since, _)| *since < upto)
                        .for_each(|(_, inbox)| inbox.mark_notifications_lost());
                }
                Err(error) => {
                    tracing::debug!(%error, "notifications cannot be read now");
                    self.runtime.sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    fn deliver(&self, page: Vec<KeyChange>, sent: &mut DeliveredNotifications) {
        let state = self.state.lock();
        for KeyChange { id, value, .. } in page {
            let Some((database, notification)) = value.as_deref().and_then(slot::decode) else { continue };
            let Some(inboxes) = state.listeners.get(&(database, notification.channel.clone())) else { continue };
            if sent.insert(id, &notification) {
                let charge = self.charge(&notification, inboxes.len());
                let listening = inboxes.values().filter(|(after, _)| *after < id);
                listening.for_each(|(_, inbox)| inbox.push((notification.clone(), charge.clone()), id));
            }
        }
    }

    /// Charges the node for a notification in so many inboxes, if it has the memory.
    fn charge(&self, notification: &Notification, inboxes: usize) -> Option<Arc<MemoryCharge>> {
        let bytes = size(notification) + size_of::<MemoryCharge>() + inboxes * size_of::<QueuedNotification>();
        let mut charge = self.memory.reserve("notifications");
        charge.grow(bytes).is_ok().then(|| Arc::new(charge))
    }
}
