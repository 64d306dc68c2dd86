//! Watches `quorate.ranges` until the cluster has placed its ranges for the load.

use crate::target::{Connection, Row, TargetError};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const RANGES: &str = "SELECT range_id, lease_holder, replicas::text, learners::text FROM quorate.ranges";
/// The time between two looks.
const PERIOD: Duration = Duration::from_secs(1);

/// The ranges of a cluster, and their changes since the first look.
pub struct Placement {
    connection: Box<dyn Connection>,
    ranges: BTreeMap<i64, Row>,
    began: Instant,
    changed: Instant,
    moves: usize,
}

impl Placement {
    /// Takes the first look.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn watch(mut connection: Box<dyn Connection>) -> Result<Placement, TargetError> {
        let (ranges, now) = (ranges(connection.as_mut()).await?, Instant::now());
        Ok(Placement { connection, ranges, began: now, changed: now, moves: 0 })
    }

    /// Returns the number of ranges that have come, gone, or changed a replica or their leader since the last look.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn look(&mut self) -> Result<usize, TargetError> {
        let now = ranges(self.connection.as_mut()).await?;
        let gone = self.ranges.keys().filter(|range| !now.contains_key(range)).count();
        let moves = gone + now.iter().filter(|(range, row)| self.ranges.get(range) != Some(row)).count();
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
    pub async fn rest(
        &mut self,
        calm: Duration,
        limit: Duration,
        mut tell: impl FnMut(&Placement),
    ) -> Result<Option<Duration>, TargetError> {
        while self.changed.elapsed() < calm {
            sleep(PERIOD).await;
            self.look().await?;
            tell(self);
            if self.changed - self.began > limit {
                return Ok(None);
            }
        }
        Ok(Some(self.changed - self.began))
    }

    /// The number of ranges at the last look, with those of the system.
    pub fn ranges(&self) -> usize {
        self.ranges.len()
    }
}

impl fmt::Display for Placement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [all, calm] = [self.began, self.changed].map(|since| since.elapsed().as_secs());
        write!(f, "{} ranges; {} moves in {all} s, none in the last {calm} s", self.ranges.len(), self.moves)
    }
}

async fn ranges(connection: &mut dyn Connection) -> Result<BTreeMap<i64, Row>, TargetError> {
    Ok(connection.query(RANGES).await?.into_iter().filter_map(|row| Some((row.first()?.int(), row))).collect())
}
