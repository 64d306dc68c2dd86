//! The ages by which history is given up. They are running times of the oracle, so no wall clock decides a deletion.

use crate::error::Result;
use crate::oracle::{MAX_CLOCK_SKEW, PastMoment};
use crate::{Client, TxnId};
use quorate_storage::Feature;
use std::time::Duration;

impl Client {
    /// Collects what is older than the retention by the oracle's stored times, for a process that has not run long
    /// enough to know such an ID itself. Returns the pause until it should be called again.
    ///
    /// # Errors
    /// [`crate::Error::Unavailable`] when the oracle cannot be reached.
    #[crate::boxed]
    pub async fn collect_by_oracle_times(&self) -> Result<Option<Duration>> {
        let Some(retention) = self.participants().retention_if_not_sampled() else { return Ok(None) };
        let floor = self.newest_id_at_age(retention).await?;
        if floor > TxnId(0) {
            self.participants().collect_before(floor).await;
        }
        Ok(Some(retention / 4))
    }

    /// The ID that was the newest `age` ago, or an older one; 0 if that is not known for sure.
    pub(crate) async fn newest_id_at_age(&self, age: Duration) -> Result<TxnId> {
        let is_measured_by_oracle = self.version().has(Feature::Outages);
        match self.newest_id_before_age(age).await? {
            Some(id) if is_measured_by_oracle || self.is_clock_within_skew().await? => Ok(id),
            _ => Ok(TxnId(0)),
        }
    }

    async fn newest_id_before_age(&self, age: Duration) -> Result<Option<TxnId>> {
        let moment = PastMoment::RunningAge(u64::try_from(age.as_micros()).unwrap_or(u64::MAX));
        Ok(self.oracle().state_at(moment).await?.ok().map(|state| state.id))
    }

    /// Whether this node's clock is at most [`MAX_CLOCK_SKEW`] ahead of the oracle's. Beside older releases it
    /// measures the ages, and would otherwise mistake new versions for old.
    async fn is_clock_within_skew(&self) -> Result<bool> {
        if self.oracle().service().is_leader() {
            return Ok(true);
        }
        let fresh = self.oracle().fresh_commit_id().await?.commit_id;
        Ok(self.newest_id_before_age(MAX_CLOCK_SKEW).await?.is_none_or(|earlier| earlier < fresh))
    }
}
