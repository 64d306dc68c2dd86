//! Watches `quorate.ranges` until the cluster has placed its ranges for the load.

use crate::target::{Connection, Row, TargetError};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Earlier releases lack the column `copies`.
const RANGES_QUERY: &str = "SELECT range_id, format('r%s from %s: leader %s, voters %s, learners %s, copies %s', \
    range_id, start_key, lease_holder, replicas, learners, to_jsonb(r) -> 'copies') FROM quorate.ranges AS r";
/// The time between two looks.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The ranges of a cluster, and their changes since the first look.
pub struct RangePlacement {
    connection: Box<dyn Connection>,
    ranges: BTreeMap<i64, String>,
    /// The changes that the last look has found.
    news: Vec<String>,
    began: Instant,
    changed: Instant,
    moves: usize,
}

impl RangePlacement {
    /// Takes the first look.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn watch(mut connection: Box<dyn Connection>) -> Result<RangePlacement, TargetError> {
        let (ranges, now) = (query_ranges(connection.as_mut()).await?, Instant::now());
        Ok(RangePlacement { connection, ranges, news: Vec::new(), began: now, changed: now, moves: 0 })
    }

    /// Returns the number of ranges that have come, gone, or changed a replica or their leader since the last look.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn poll_changes(&mut self) -> Result<usize, TargetError> {
        let now = query_ranges(self.connection.as_mut()).await?;
        let gone = self.ranges.keys().filter(|range| !now.contains_key(range)).map(|range| format!("r{range} is gone"));
        let changed = now.iter().filter(|(range, place)| self.ranges.get(range) != Some(place));
        self.news = gone.chain(changed.map(|(_, place)| place.clone())).collect();
        let moves = self.news.len();
        if moves > 0 {
            (self.ranges, self.changed, self.moves) = (now, Instant::now(), self.moves + moves);
        }
        Ok(moves)
    }

    /// Waits until nothing has moved for `calm`, and returns the time from the first look to the last move; `None` as soon as
    /// that exceeds `limit`. `tell` follows each look.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn wait_until_stable(
        &mut self,
        calm: Duration,
        limit: Duration,
        mut tell: impl FnMut(&RangePlacement),
    ) -> Result<Option<Duration>, TargetError> {
        while self.changed.elapsed() < calm {
            sleep(POLL_INTERVAL).await;
            self.poll_changes().await?;
            tell(self);
            if self.changed - self.began > limit {
                return Ok(None);
            }
        }
        Ok(Some(self.changed - self.began))
    }

    /// Describes each range that the last look has found changed.
    pub fn latest_changes(&self) -> &[String] {
        &self.news
    }

    /// The number of ranges at the last look, with those of the system.
    pub fn range_count(&self) -> usize {
        self.ranges.len()
    }
}

impl fmt::Display for RangePlacement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [all, calm] = [self.began, self.changed].map(|since| since.elapsed().as_secs());
        write!(f, "{} ranges; {} moves in {all} s, none in the last {calm} s", self.ranges.len(), self.moves)
    }
}

async fn query_ranges(connection: &mut dyn Connection) -> Result<BTreeMap<i64, String>, TargetError> {
    let place = |row: &Row| Some((row.first()?.int(), row.get(1)?.text().to_owned()));
    Ok(connection.query(RANGES_QUERY).await?.iter().filter_map(place).collect())
}
