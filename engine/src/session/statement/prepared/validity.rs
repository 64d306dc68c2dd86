//! Checks whether a prepared statement still fits the catalog, before it is described or bound.

use super::Prepared;
use crate::error::Error;
use crate::session::{Session, TransactionStatus};
use quorate_txn::Isolation;
use std::sync::atomic::Ordering;

impl Session {
    /// Plans a statement again if the catalog has changed since, so that a result of another shape is refused before it
    /// is described.
    #[crate::boxed]
    pub async fn revalidate(&mut self, prepared: &Prepared) -> Result<(), Error> {
        if !self.needs_revalidation(prepared) {
            return Ok(());
        }
        self.begin_statement();
        let was_open = self.block.is_some();
        let result = match Box::pin(self.ensure_transaction_for_statement()).await {
            Ok(()) => self.generic_plan(prepared).map(drop),
            Err(error) => Err(error),
        };
        if !was_open {
            Box::pin(self.roll_back_if_open()).await;
        }
        result
    }

    /// Whether [`Session::revalidate`] has anything to do.
    pub(crate) fn needs_revalidation(&self, prepared: &Prepared) -> bool {
        if prepared.confirmed.load(Ordering::Relaxed) == self.gateway.catalog.latest_version() {
            return false;
        }
        let Some(planned) = prepared.plans.lock().last().cloned() else { return false };
        match self.gateway.catalog.latest().filter(|view| planned.basis.is_valid_in(view)) {
            Some(view) => {
                prepared.confirmed.store(view.version(), Ordering::Relaxed);
                false
            }
            None => self.may_replan(prepared),
        }
    }

    /// Whether it may be planned again: not in a failed block, nor for another time than the transaction's. Changes of
    /// this transaction are seen later.
    fn may_replan(&self, prepared: &Prepared) -> bool {
        let failed = self.transaction_status() == TransactionStatus::Failed;
        !failed && !self.has_catalog_overlay() && prepared.statement.as_of.is_none()
    }

    /// Whether types and columns match the catalog that the open transaction is bound to, or else the newest one known
    /// here. The transaction checks again later.
    pub(super) fn result_types_match_catalog(&self, prepared: &Prepared) -> bool {
        let is_past = self.block.as_ref().is_some_and(|block| block.as_of.is_some());
        let keeping = self.block.as_ref().filter(|block| is_past || block.isolation != Isolation::ReadCommitted);
        match keeping.and_then(|block| block.view.as_ref()) {
            Some(view) => prepared.has_same_analysis_in(view),
            None => !is_past && self.fits_newest_catalog(prepared),
        }
    }

    /// Whether the next statement will run with a catalog that another node has announced, and that this one has not
    /// read yet.
    pub(super) fn has_unread_catalog_change(&self) -> bool {
        self.gateway.client.last_broadcast_catalog_id().0 > self.gateway.catalog.latest_version()
            && self.block.as_ref().is_none_or(|block| block.view.is_none() || block.always_sees_newest_catalog())
    }

    pub(super) fn fits_newest_catalog(&self, prepared: &Prepared) -> bool {
        // The catalog itself is behind a lock that all threads would write to.
        if prepared.analysed_in.load(Ordering::Relaxed) == self.gateway.catalog.latest_version() {
            return true;
        }
        let Some(view) = self.gateway.catalog.latest().filter(|view| prepared.has_same_analysis_in(view)) else {
            return false;
        };
        prepared.analysed_in.store(view.version(), Ordering::Relaxed);
        true
    }

    /// Whether a statement would be analysed in the same way again, as far as is known here.
    pub(crate) fn is_analysis_current(&self, prepared: &Prepared) -> bool {
        let same = self.has_catalog_overlay() && prepared.analysed.0.ptr_eq(&self.weak_transaction_catalog());
        !prepared.needs_plan()
            || same
            || !self.has_catalog_overlay()
                && self.result_types_match_catalog(prepared)
                && !self.has_unread_catalog_change()
    }
}
