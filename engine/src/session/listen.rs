//! LISTEN and UNLISTEN, and the notifications that a session hands to its client between transactions.

use super::{CommandTag, ExecuteMode, Notification, Session};
use crate::error::Error;
use quorate_exec::notify::{ListenChange, NotificationInbox};
use std::sync::Arc;

impl Session {
    /// Runs LISTEN or UNLISTEN.
    pub(super) async fn listen(&mut self, change: ListenChange, mode: ExecuteMode) -> Result<CommandTag, Error> {
        let tag = CommandTag::new(if matches!(change, ListenChange::On(_)) { "LISTEN" } else { "UNLISTEN" });
        self.commit_abandoned_statement().await?;
        self.state.channels.queue_listen_change(self.database_id, change)?;
        if self.block.is_none() {
            self.open_block(false, Default::default());
            if mode == ExecuteMode::Autocommit {
                self.commit_block().await?;
            }
        }
        Ok(tag)
    }

    /// The next notification on the channels of LISTEN, if one has come and no transaction is open.
    ///
    /// # Errors
    /// 54000 if the session has fallen so far behind that notifications were lost.
    pub fn notification(&mut self) -> Result<Option<Notification>, Error> {
        if self.block.is_some() { Ok(None) } else { self.inbox().take() }
    }

    /// Whether a notification could be handed to the client before its next statement.
    pub(crate) fn awaits_notifications(&self) -> bool {
        self.block.is_none() && self.state.channels.is_listening()
    }

    /// Returns when [`Session::notification`] has something to return.
    pub(crate) async fn wait_for_notification(&self) {
        if !self.awaits_notifications() {
            return std::future::pending().await;
        }
        self.inbox().wait_until_nonempty().await;
    }

    pub(crate) fn inbox(&self) -> &Arc<NotificationInbox> {
        self.state.channels.inbox()
    }
}
