//! Tells the other nodes of a committed change of the catalog.
//!
//! A node answers Parse from its plan cache, without a request. It must have heard of a change before the client that made it goes on,
//! or it would describe a new statement with the old types. A node that misses the post refuses that statement when it runs.

use super::block::TransactionBlock;
use quorate_planner::catalog::{CatalogView, SharedDescriptor};
use quorate_txn::{Client, TxnId};

/// The need of other nodes to hear of a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum AnnouncementUrgency {
    /// No statement of theirs gets other types.
    Never,
    /// A new object matters only if it hides another, which is not worth a round trip for each.
    Soon,
    BeforeAnswer,
}

impl TransactionBlock {
    /// Posts the commit that has made `view`.
    #[crate::boxed]
    pub(super) async fn announce_catalog_change(&self, client: &Client, view: &CatalogView, changed_at: TxnId) {
        let urgency = match self.base.as_ref().filter(|_| self.overlay && client.is_networked()) {
            _ if self.changes_rights => AnnouncementUrgency::BeforeAnswer,
            Some(base) => announcement_urgency(base, view),
            None => AnnouncementUrgency::Never,
        };
        match urgency {
            AnnouncementUrgency::Never => {}
            AnnouncementUrgency::Soon => {
                let poster = client.clone();
                client.spawn(async move { poster.broadcast_catalog_change(changed_at).await });
            }
            AnnouncementUrgency::BeforeAnswer => client.broadcast_catalog_change(changed_at).await,
        }
    }
}

fn announcement_urgency(before: &CatalogView, after: &CatalogView) -> AnnouncementUrgency {
    let each = before.differences(after).into_iter().map(|difference| match difference {
        (Some(old), _) if is_temporary(before, old) => AnnouncementUrgency::Never,
        (None, Some(new)) if is_temporary(after, new) => AnnouncementUrgency::Never,
        (None, _) => AnnouncementUrgency::Soon,
        (Some(SharedDescriptor::Sequence(_)), _) => AnnouncementUrgency::Never,
        (Some(SharedDescriptor::Table(old)), Some(SharedDescriptor::Table(new)))
            if (old.schema, &old.name, &old.columns) == (new.schema, &new.name, &new.columns) =>
        {
            AnnouncementUrgency::Never
        }
        _ => AnnouncementUrgency::BeforeAnswer,
    });
    each.max().unwrap_or(AnnouncementUrgency::Never)
}

fn is_temporary(view: &CatalogView, object: &SharedDescriptor) -> bool {
    let schema = if let SharedDescriptor::Schema(schema) = object { Some(schema.id) } else { object.schema() };
    schema.is_some_and(|schema| view.is_temporary(schema))
}
