//! Rights in an open transaction: those of the newest catalog count, whichever state the transaction reads.
//!
//! ```text
//!   GRANT, REVOKE, DROP ROLE   commit ─► post the ID to all nodes ─► answer the client
//!   a statement in a block     a newer ID is posted, or the last look is a second old ─► read the newest catalog
//! ```
//! So a statement pays no request for it. The second bounds how long a node that misses the post goes on with the old rights.
//! Changes of roles and rights need more: they commit only if the role that makes them is unchanged.

use super::Session;
use super::block::Block;
use super::prepared::Planned;
use crate::error::Error;
use quorate_exec::catalog::store::{descriptor_key, record_key};
use quorate_net::runtime::Instant;
use quorate_planner::catalog::{Actor, CatalogView};
use quorate_storage::Span;
use quorate_txn::Isolation;
use std::sync::Arc;
use std::time::Duration;

/// How long a transaction relies on posts alone.
const TRUSTED_FOR: Duration = Duration::from_secs(1);

impl Block {
    /// Whether each statement sees the newest catalog anyway.
    fn follows_catalog(&self) -> bool {
        self.isolation == Isolation::ReadCommitted && self.as_of.is_none() && !self.overlay
    }
}

impl Session {
    /// Brings the rights of an open transaction up to date for its next statement.
    pub(super) async fn follow_rights(&mut self, now: Instant) -> Result<(), Error> {
        let posted = self.gateway.client.posted_catalog().0;
        let Some(block) = &mut self.block else { return Ok(()) };
        let Some(seen) = block.view.as_ref().map(|view| view.version()) else { return Ok(()) };
        let is_past = block.as_of.is_some();
        block.rights.take_if(|rights| !is_past && rights.version() <= seen);
        let is_due = block.rights_read.is_none_or(|read| now.saturating_duration_since(read) >= TRUSTED_FOR);
        let is_outdated = posted > block.rights.as_ref().map_or(seen, |rights| rights.version());
        if (is_due || is_outdated) && !block.follows_catalog() {
            let newest = Box::pin(self.current_catalog()).await?;
            if let Some(block) = &mut self.block {
                block.rights = Some(newest).filter(|newest| is_past || newest.version() > seen);
                block.rights_read = Some(now);
            }
        }
        self.know_rights();
        Ok(())
    }

    /// The catalog that roles and their rights are taken from. The transaction's own changes count, unless others have changed
    /// its role meanwhile.
    pub(super) fn rights_view(&self) -> Option<&Arc<CatalogView>> {
        let block = self.block.as_ref()?;
        let actor = |view| Actor::new(view, self.database_id, self.identity.current_role());
        match (&block.rights, block.base.as_ref().filter(|_| block.overlay)) {
            (Some(now), Some(base)) if actor(now) == actor(base) => block.view.as_ref(),
            (now, _) => now.as_ref().or(block.view.as_ref()),
        }
    }

    /// Fails if the session may not run a plan.
    pub(super) fn permit(&self, planned: &Planned) -> Result<(), Error> {
        let block = self.block.as_ref().ok_or_else(|| Error::internal("no transaction is open"))?;
        let view = block.view.as_deref().ok_or_else(|| Error::internal("the transaction has no catalog"))?;
        let (needs, actor) = (&planned.program.plan.needs, &self.identity.actor);
        if self.settings.derived().refuses_policies {
            needs.refuse_policies(view)?;
        }
        match (&block.rights, block.base.as_ref().filter(|_| block.overlay)) {
            (None, _) => needs.check(view, actor),
            (Some(now), None) => needs.check_past(now, view, actor),
            (Some(now), Some(base)) => needs.check(view, actor).and_then(|()| needs.check_kept(now, base, actor)),
        }
    }

    /// The open transaction changes roles or rights.
    pub(super) fn changes_rights(&mut self) {
        let role = self.identity.actor.role.0;
        let Some(block) = &mut self.block else { return };
        block.changes_rights = true;
        if let Some(txn) = &mut block.txn {
            txn.rely_on(&Arc::from([descriptor_key(role), record_key(role)].map(|key| Span::point(&key))));
        }
    }
}
