//! A transaction's dependencies on the catalog, checked against concurrent changes.
//!
//! ```text
//!   statement   planned with some spans of the catalog as they were at S: relied on
//!   commit      the oracle's newest change is the known one    nothing to ask
//!               a newer one                                    the spans must be unchanged at the commit ID: a refresh
//!   new S       the same, up to that S; the next statement is planned with the catalog of then
//! ```
//! So a change ends the transactions that have used what it changed, and no others. A transaction that changes the catalog
//! always checks, as other changes may have come first. A vote of three-phase commit names the spans among what was read,
//! so that recovery asks the same.

use super::handle::Transaction;
use crate::error::{Error, Result, RetryReason};
use crate::oracle::{CommitIds, Reading};
use crate::{Columns, DEFINITION, ReadSpan, TxnId};
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, Span};
use smallvec::SmallVec;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Lists of spans that are kept as they came; more are merged into a set.
const MOST_LISTS: usize = 32;

/// The catalog of a transaction.
#[derive(Debug)]
pub(super) struct Catalog {
    /// The newest change as of `seen`.
    pub id: TxnId,
    /// An S at which the transaction has looked, and up to which all that it relies on holds.
    pub seen: TxnId,
    relied: SmallVec<[Arc<[Span]>; 2]>,
    /// Most transactions have none, and pay nothing for it.
    merged: Option<BTreeSet<Span>>,
}

impl Catalog {
    pub fn of(reading: Reading) -> Catalog {
        Catalog { id: reading.catalog_id, seen: reading.read_id, relied: SmallVec::new(), merged: None }
    }

    /// Nothing of what was planned before counts any more.
    pub fn forget(&mut self) {
        self.relied.clear();
        self.merged = None;
    }

    fn rely_on(&mut self, spans: &Arc<[Span]>) {
        if spans.is_empty() || self.relied.iter().any(|known| Arc::ptr_eq(known, spans)) {
            return;
        }
        self.relied.push(Arc::clone(spans));
        if self.relied.len() > MOST_LISTS {
            for spans in self.relied.drain(..) {
                self.merged.get_or_insert_default().extend(spans.iter().cloned());
            }
        }
    }

    fn distinct(&self) -> impl Iterator<Item = &Span> {
        let all = self.relied.iter().flat_map(|spans| spans.iter());
        all.chain(self.merged.iter().flatten()).collect::<BTreeSet<&Span>>().into_iter()
    }

    /// Its dependencies on the catalog, as reads of a definition's meaning or of its whole value.
    pub fn reads(&self, columns: &Columns) -> Vec<ReadSpan> {
        if planted("catalog-unchecked") {
            return Vec::new();
        }
        let read = |span: &Span| ReadSpan { span: span.clone(), columns: columns.clone(), since: Some(self.seen) };
        self.distinct().map(read).collect()
    }
}

impl Transaction {
    /// The newest commit ID of a change of the catalog as of S: a cached catalog older than this is stale.
    pub fn catalog_id(&self) -> TxnId {
        self.catalog.id
    }

    /// Records that the following statements were planned from these spans of the catalog: if they change, the transaction
    /// cannot commit.
    pub fn rely_on(&mut self, spans: &Arc<[Span]>) {
        self.catalog.rely_on(spans);
    }

    /// A transaction that reads the catalog as this one has to see it. What it reads is no read of this one.
    pub fn reading_catalog(&self) -> Transaction {
        self.client.begin_beside(Reading { read_id: self.catalog.seen, catalog_id: self.catalog.id })
    }

    /// What it relies on, as reads. A transaction that writes definitions depends on them as a whole.
    pub(super) fn relied(&self) -> Vec<ReadSpan> {
        let compares = !self.changes_catalog && self.client.version().has(Feature::Definitions);
        self.catalog.reads(&compares.then(|| [DEFINITION].into()))
    }

    /// Whether what it relies on holds at `to`, of which the oracle said that this is the newest change.
    async fn catalog_holds(&self, newest: TxnId, to: TxnId) -> Result<bool> {
        if newest <= self.catalog.id {
            return Ok(true);
        }
        let reads = self.relied();
        if reads.is_empty() {
            return Ok(true);
        }
        self.client.coordinator().refresh(self.meta(), reads, self.catalog.seen, to, false).await
    }

    /// S moves: what it relies on has to hold there.
    pub(super) async fn move_catalog(&mut self, to: Reading) -> Result<()> {
        // A transaction that changes the catalog keeps its own version, which is compared when it commits.
        if self.changes_catalog {
            return Ok(());
        }
        if !self.catalog_holds(to.catalog_id, to.read_id).await? {
            return Err(Error::Retry(RetryReason::CatalogChanged));
        }
        (self.catalog.id, self.catalog.seen) = (to.catalog_id, to.read_id);
        self.catalog_assumed = false;
        Ok(())
    }

    /// Nothing was written, so no commit has compared the catalog with that of the ID at which rows were locked.
    pub(super) async fn check_catalog(&self) -> Result<()> {
        if self.catalog_assumed {
            let newest = self.client.oracle().read_id().await?.catalog_id;
            if !self.catalog_holds(newest, self.read_id).await? {
                return Err(Error::Retry(RetryReason::CatalogChanged));
            }
        }
        Ok(())
    }

    /// Whether what the statements took from the catalog holds at a commit ID. What a change of the catalog relies on is among
    /// its reads.
    pub(super) async fn planned_for(&self, ids: CommitIds) -> Result<bool> {
        Ok(self.changes_catalog || self.catalog_holds(ids.catalog_id, ids.commit_id).await?)
    }
}
