//! Tells the other nodes of a committed change of the catalog.
//!
//! A node answers Parse from its plan cache, without a request. It must have heard of a change before the client that made it goes on,
//! or it would describe a new statement with the old types. A node that misses the post refuses that statement when it runs.

use super::block::TransactionBlock;
use quorate_planner::catalog::{CatalogView, SharedDescriptor};
use quorate_txn::{Client, TxnId};

/// The need of other nodes to hear of a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    /// No statement of theirs gets other types.
    Never,
    /// A new object matters only if it hides another, which is not worth a round trip for each.
    Soon,
    BeforeAnswer,
}

impl TransactionBlock {
    /// Posts the commit that has made `view`.
    #[crate::boxed]
    pub(super) async fn announce(&self, client: &Client, view: &CatalogView, changed_at: TxnId) {
        let urgency = match self.base.as_ref().filter(|_| self.overlay && client.is_networked()) {
            _ if self.changes_rights => Urgency::BeforeAnswer,
            Some(base) => urgency(base, view),
            None => Urgency::Never,
        };
        match urgency {
            Urgency::Never => {}
            Urgency::Soon => {
                let poster = client.clone();
                client.spawn(async move { poster.post_catalog(changed_at).await });
            }
            Urgency::BeforeAnswer => client.post_catalog(changed_at).await,
        }
    }
}

fn urgency(before: &CatalogView, after: &CatalogView) -> Urgency {
    let each = before.differences(after).into_iter().map(|difference| match difference {
        (Some(old), _) if is_temporary(before, old) => Urgency::Never,
        (None, Some(new)) if is_temporary(after, new) => Urgency::Never,
        (None, _) => Urgency::Soon,
        (Some(SharedDescriptor::Sequence(_)), _) => Urgency::Never,
        (Some(SharedDescriptor::Table(old)), Some(SharedDescriptor::Table(new)))
            if (old.schema, &old.name, &old.columns) == (new.schema, &new.name, &new.columns) =>
        {
            Urgency::Never
        }
        _ => Urgency::BeforeAnswer,
    });
    each.max().unwrap_or(Urgency::Never)
}

fn is_temporary(view: &CatalogView, object: &SharedDescriptor) -> bool {
    let schema = if let SharedDescriptor::Schema(schema) = object { Some(schema.id) } else { object.schema() };
    schema.is_some_and(|schema| view.is_temporary(schema))
}
