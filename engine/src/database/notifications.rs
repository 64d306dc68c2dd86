//! Notifications of NOTIFY and `pg_notify` as a stream.

use super::pool::database_closed_error;
use super::{Database, Session};
use crate::error::Result;
use crate::session::Notification;
use futures::Stream;
use quorate_exec::notify::NotificationInbox;
use quorate_types::identifier::quote_ident;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// The notifications on some channels, from all nodes and in the order of their commits. Dropping it stops listening.
pub struct Notifications {
    closed: CancellationToken,
    session: Session,
    inbox: Arc<NotificationInbox>,
}

impl Database {
    /// Listens on a channel. Every notification that commits after this returns is received.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> quorate::Result<()> {
    /// let db = quorate::Database::in_memory().await?;
    /// let jobs = db.listen("jobs").await?;
    /// db.execute("SELECT pg_notify('jobs', $1)", ("17",)).await?;
    /// assert_eq!(&*jobs.next().await?.payload, "17");
    /// db.close().await
    /// # }
    /// ```
    ///
    /// # Errors
    /// Any error of a statement.
    pub async fn listen(&self, channel: &str) -> Result<Notifications> {
        let session = self.session().await?;
        let notifications = Notifications { closed: self.pool.closed.clone(), inbox: session.inbox().await?, session };
        notifications.listen(channel).await.map(|()| notifications)
    }
}

impl Notifications {
    /// Listens on one more channel.
    ///
    /// # Errors
    /// Any error of a statement.
    pub async fn listen(&self, channel: &str) -> Result<()> {
        self.session.execute(format!("LISTEN {}", quote_ident(channel)).as_str(), ()).await.map(drop)
    }

    /// Stops listening on a channel.
    ///
    /// # Errors
    /// Any error of a statement.
    pub async fn unlisten(&self, channel: &str) -> Result<()> {
        self.session.execute(format!("UNLISTEN {}", quote_ident(channel)).as_str(), ()).await.map(drop)
    }

    /// Waits for the next notification. A call that is dropped loses none.
    ///
    /// # Errors
    /// 54000 once more than 16 MiB were waiting, and some were lost; [`Closed`](crate::ErrorKind::Closed) once the
    /// database is closed.
    pub async fn next(&self) -> Result<Notification> {
        loop {
            if let Some(notification) = self.try_next()? {
                return Ok(notification);
            }
            self.closed.run_until_cancelled(self.inbox.wait_until_nonempty()).await;
        }
    }

    /// The next notification, if one has come.
    ///
    /// # Errors
    /// As for [`Notifications::next`].
    pub fn try_next(&self) -> Result<Option<Notification>> {
        match self.inbox.take()? {
            None if self.closed.is_cancelled() => Err(database_closed_error()),
            next => Ok(next),
        }
    }

    /// The notifications as a stream, which ends after an error.
    pub fn into_stream(self) -> impl Stream<Item = Result<Notification>> + Send {
        futures::stream::unfold(Some(self), |notifications| async {
            let notifications = notifications?;
            let next = notifications.next().await;
            let rest = next.is_ok().then_some(notifications);
            Some((next, rest))
        })
    }
}

impl std::fmt::Debug for Notifications {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Notifications").finish_non_exhaustive()
    }
}
