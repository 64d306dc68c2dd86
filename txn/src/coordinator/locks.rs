//! Asks ranges whether a transaction still has its locks, and reclaims those that were lost with a leader.

use super::outcome::{Coordinator, unexpected_reply_error};
use crate::api::{HeldLocks, LockClaim, Reply, Request};
use crate::error::{Error, Result, RetryReason};
use crate::lock::{GrantId, TakenLocks, is_table_key};
use crate::router::{Route, SendOutcome};
use crate::{Attempt, TxnId};
use futures::future::try_join_all;
use quorate_storage::{RangeId, Span};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A transaction that may reclaim its locks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LockClaimant<'a> {
    pub taken: &'a TakenLocks,
    /// See [`LockClaim::commit_id`].
    pub commit_id: TxnId,
    /// See [`LockClaim::detached`].
    pub detached: Option<Attempt>,
}

impl LockClaimant<'_> {
    fn claim(self, holding: HeldLocks, span: &Span) -> Option<LockClaim> {
        // A detached attempt keeps only the locks of rows.
        let detached = self.detached.filter(|_| is_table_key(&span.start));
        Some(LockClaim { commit_id: self.commit_id, detached, ..self.taken.claim(holding, span)? })
    }
}

/// The locks of a span in one range, with the grant under which that range knows them now.
#[derive(Debug)]
pub(crate) struct GrantedLockSpan {
    pub range: RangeId,
    pub span: Span,
    pub grant: GrantId,
}

impl Coordinator {
    /// Checks that no other transaction has had these locks, from their grant until some moment after this call began.
    ///
    /// # Errors
    /// [`RetryReason::LocksLost`]; [`Error::Unavailable`] when a range is away.
    pub(crate) async fn verify_locks(
        &self,
        locks: &[(Span, HeldLocks)],
        claimant: Option<LockClaimant<'_>>,
    ) -> Result<Vec<GrantedLockSpan>> {
        let routes = self.cached_lock_routes(locks);
        let holds = |place: usize| Request::Holds { key: locks[place].0.start.clone(), holding: locks[place].1 };
        let shared = self.router.batch_calls_by_node(routes.iter().map(|(place, route)| (*place, &**route)), holds);
        let (routes, shared) = (&routes, &shared);
        let ask = |place: usize| async move {
            let (span, holding) = locks[place].clone();
            if let Some(route) = routes.get(&place)
                && shared.reply(place, route).await == Some(Reply::Ok)
            {
                return Ok(vec![GrantedLockSpan { range: route.descriptor.id, span, grant: holding.grant }]);
            }
            self.verify_locks_in_span(span, holding, claimant).await
        };
        Ok(try_join_all((0..locks.len()).map(ask)).await?.into_iter().flatten().collect())
    }

    /// The cached routes of the locks that lie in one range each, by their places; none if they cannot share a call.
    fn cached_lock_routes(&self, locks: &[(Span, HeldLocks)]) -> BTreeMap<usize, Arc<Route>> {
        let route = |(place, (span, _)): (usize, &(Span, HeldLocks))| {
            Some((place, self.router.cached_route(&span.start).filter(|route| route.descriptor.span.covers(span))?))
        };
        let may_share = locks.len() > 1 && self.router.transport().is_some();
        locks.iter().enumerate().filter(|_| may_share).filter_map(route).collect()
    }

    /// Asks each range of `rest`: after a split, the other half holds some of the locks.
    async fn verify_locks_in_span(
        &self,
        mut rest: Span,
        holding: HeldLocks,
        claimant: Option<LockClaimant<'_>>,
    ) -> Result<Vec<GrantedLockSpan>> {
        let mut held = Vec::new();
        while rest.start < rest.end {
            let route = self.router.locate(&rest.start).await?;
            // The answer covers only the keys of this route, even if the range has absorbed more since.
            let (range, end) = (route.descriptor.id, &route.descriptor.span.end);
            let span = Span::new(rest.start.clone(), end.min(&rest.end).clone());
            let holds = || Request::Holds { key: span.start.clone(), holding };
            let mut answer = self.router.send(&route, holds).await.answer;
            if matches!(answer, SendOutcome::Reply(Reply::LocksLost))
                && let Some(claim) = claimant.and_then(|claimant| claimant.claim(holding, &span))
            {
                answer = self.router.send(&route, || Request::Reclaim(claim.clone())).await.answer;
            }
            let grant = match answer {
                SendOutcome::Reply(Reply::Ok) => holding.grant,
                SendOutcome::Reply(Reply::Reclaimed(grant)) => grant,
                SendOutcome::Reply(Reply::LocksLost) => return Err(Error::Retry(RetryReason::LocksLost)),
                SendOutcome::Reply(other) => return Err(unexpected_reply_error(&other)),
                SendOutcome::Moved => continue,
                SendOutcome::Unavailable => return Err(Error::Unavailable(Some(range))),
            };
            rest.start.clone_from(end);
            held.push(GrantedLockSpan { range, span, grant });
        }
        Ok(held)
    }
}
