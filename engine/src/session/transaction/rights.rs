//! Rights in an open transaction: those of the newest catalog count, whichever state the transaction reads.
//!
//! ```text
//!   GRANT, REVOKE, DROP ROLE   commit ─► post the ID to all nodes ─► answer the client
//!   policies, views, routines  the same
//!    a statement in a block     a newer ID is posted, or the node's last S is a second old ─► read the newest catalog
//! ```
//! So a statement usually needs no request. The second bounds how long a node that misses the post keeps the old
//! rights.
//! Changes of roles and rights need more: they commit only if the role that makes them is unchanged.

use super::block::TransactionBlock;
use crate::error::Error;
use crate::session::Session;
use crate::session::statement::prepared::CachedPlan;
use quorate_exec::catalog::store::{descriptor_key, record_key};
use quorate_exec::history::catalog_with_dropped_objects;
use quorate_net::runtime::Instant;
use quorate_planner::catalog::CatalogView;
use quorate_planner::plan::RequiredPrivileges;
use quorate_storage::Span;
use quorate_txn::Isolation;
use quorate_txn::transaction::MAX_CATALOG_STALENESS;
use std::sync::Arc;

/// The catalog whose rights count for a transaction that sees an older one.
pub struct NewerPrivilegeCatalog {
    /// The newest catalog, with the last state of the objects that were dropped since, and with the transaction's own changes.
    catalog: Arc<CatalogView>,
    /// The transaction's catalog when its changes were last taken over.
    merged: Arc<CatalogView>,
}

impl TransactionBlock {
    /// Takes over the changes that the transaction has made to its catalog, or has rolled back.
    fn merge_rights(&mut self) {
        if let (Some(rights), Some(view)) = (&mut self.rights, &self.view)
            && !Arc::ptr_eq(&rights.merged, view)
        {
            let catalog = Arc::new(rights.catalog.with_changes(&rights.merged, view));
            *rights = NewerPrivilegeCatalog { catalog, merged: view.clone() };
        }
    }

    /// Switches to the catalog that the transaction's DDL has made.
    pub(in crate::session) fn switch_to_ddl_catalog(&mut self, view: Arc<CatalogView>) {
        self.changes_rights |= self.view.as_ref().is_some_and(|before| before.access_differs_in(&view));
        let before = self.view.replace(view);
        if !std::mem::replace(&mut self.overlay, true) {
            self.base = before;
        }
        self.merge_rights();
    }

    /// Switches to a newer catalog, and reapplies the transaction's own changes to it.
    pub(super) fn rebase_on_newer_catalog(&mut self, newer: Arc<CatalogView>) {
        self.view = Some(match (self.base.as_mut().filter(|_| self.overlay), &self.view) {
            (Some(base), Some(view)) => {
                let merged = newer.with_changes(base, view);
                *base = newer;
                Arc::new(merged)
            }
            _ => newer,
        });
    }

    /// The catalog that roles and their rights are taken from.
    pub(in crate::session) fn rights_view(&self) -> Option<&Arc<CatalogView>> {
        self.rights.as_ref().map(|rights| &rights.catalog).or(self.view.as_ref())
    }

    /// Whether each statement sees the newest catalog anyway.
    pub(in crate::session) fn always_sees_newest_catalog(&self) -> bool {
        self.isolation == Isolation::ReadCommitted && self.as_of.is_none()
    }
}

impl Session {
    /// Brings the rights of an open transaction up to date for its next statement.
    pub(in crate::session) async fn refresh_rights(&mut self, now: Instant) -> Result<(), Error> {
        if let Some(known) = self.stale_rights_version(now) {
            self.read_rights(known, now).await?;
        }
        self.apply_rights();
        Ok(())
    }

    /// Like `refresh_rights`; `false` if the catalog must be read.
    pub(super) fn refresh_rights_now(&mut self, now: Instant) -> bool {
        let are_current = self.stale_rights_version(now).is_none();
        if are_current {
            self.apply_rights();
        }
        are_current
    }

    /// The version of the transaction's rights, if there may be newer ones.
    fn stale_rights_version(&mut self, now: Instant) -> Option<u64> {
        let posted = self.gateway.client.last_broadcast_catalog_id().0;
        let block = self.block.as_mut()?;
        let view = block.view.as_ref()?;
        // The rights were gathered for one version of the catalog, and the transaction may have moved to another.
        if block.rights.take_if(|rights| rights.merged.version() != view.version()).is_some() {
            block.rights_read = None;
        }
        let known = block.rights.as_ref().map_or(view.version(), |rights| rights.catalog.version());
        let is_due = block.rights_read.is_none_or(|read| now.saturating_duration_since(read) >= MAX_CATALOG_STALENESS);
        if (is_due || posted > known) && !block.always_sees_newest_catalog() {
            match self
                .gateway
                .client
                .recent_read_id(MAX_CATALOG_STALENESS)
                .filter(|latest| latest.reading.catalog_id.0 <= known)
            {
                Some(latest) => block.rights_read = Some(latest.asked),
                None => return Some(known),
            }
        }
        None
    }

    fn apply_rights(&mut self) {
        if let Some(block) = self.block.as_mut().filter(|block| block.rights.is_some()) {
            block.merge_rights();
        }
        self.refresh_privileges();
    }

    /// Takes the rights of the newest catalog, if that is newer than the version `known`.
    #[crate::boxed]
    async fn read_rights(&mut self, known: u64, now: Instant) -> Result<(), Error> {
        let newest = self.current_catalog().await?;
        let Some(block) = &mut self.block else { return Ok(()) };
        let base = if block.overlay { &block.base } else { &block.view };
        if let Some(base) = base.clone().filter(|_| newest.version() > known) {
            let catalog = catalog_with_dropped_objects(&self.gateway.client, newest, &base).await?;
            block.rights = Some(NewerPrivilegeCatalog { catalog, merged: base });
        }
        block.rights_read = Some(now);
        Ok(())
    }

    /// The catalog that roles and their rights are taken from.
    pub(in crate::session) fn rights_view(&self) -> Option<&Arc<CatalogView>> {
        self.block.as_ref()?.rights_view()
    }

    /// Fails if the session may not run a plan.
    pub(in crate::session) fn check_plan_privileges(&self, planned: &CachedPlan) -> Result<(), Error> {
        self.check_required_privileges(&planned.program.plan.needs)
    }

    /// As [`Session::check_plan_privileges`], for a plan that is not kept.
    pub(in crate::session) fn check_required_privileges(&self, needs: &RequiredPrivileges) -> Result<(), Error> {
        let block = self.block.as_ref().ok_or_else(|| Error::internal("no transaction is open"))?;
        let view = block.view.as_deref().ok_or_else(|| Error::internal("the transaction has no catalog"))?;
        let actor = &self.identity.actor;
        if self.settings.derived().refuses_policies {
            needs.refuse_policies(view)?;
        }
        match &block.rights {
            None => needs.check(view, actor),
            Some(now) => needs.check_for_older_catalog(&now.catalog, view, actor, block.as_of.is_some()),
        }
    }

    /// Notes that the open transaction changes roles or rights.
    pub(crate) fn note_rights_change(&mut self) {
        let role = self.identity.actor.role.0;
        let Some(block) = &mut self.block else { return };
        block.changes_rights = true;
        if let Some(txn) = &mut block.txn {
            txn.depend_on_catalog_spans(&[descriptor_key(role), record_key(role)].map(|key| Span::point(&key)));
        }
    }
}
