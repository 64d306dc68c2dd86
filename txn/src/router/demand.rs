//! Counts the sessions of this gateway that use each range, for the placement of leaders.
//!
//! Sessions are counted, not requests: near clients send more of those only because they are near. Transactions without a session
//! are background work, and do not count. A session sets one bit in its route, and the number of sessions is estimated from the
//! bits that are left (linear counting: Whang, Vander-Zanden, Taylor, TODS 1990).

use super::Router;
use bincode::{Decode, Encode};
use quorate_net::runtime::Instant;
use quorate_storage::{NodeId, RangeId};
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// The length of a window, and how many of them a report covers.
const DEMAND_WINDOW_LENGTH: Duration = Duration::from_secs(2);
const WINDOWS_PER_REPORT: usize = 5;
const SESSION_BITMAP_WORDS: usize = 4;
const SESSION_BITMAP_BITS: u64 = 64 * SESSION_BITMAP_WORDS as u64;

/// A gateway's use of the cluster in the last ten seconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct GatewayDemand {
    /// The use of any range.
    pub all: RangeDemand,
    pub ranges: BTreeMap<RangeId, RangeDemand>,
    /// The distance to each connected node.
    pub round_trips: BTreeMap<NodeId, Duration>,
}

/// A gateway's use of a range.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct RangeDemand {
    pub sessions: u32,
    /// Those of the sessions that have written.
    pub writers: u32,
    /// In how many of the last two windows it was used.
    pub lately: u8,
}

/// The sessions that have used a range in the current window: all of them, then the writers.
#[derive(Debug, Default)]
pub(crate) struct RangeSessionBitmaps([[AtomicU64; SESSION_BITMAP_WORDS]; 2]);

impl RangeSessionBitmaps {
    /// Notes a session by its number.
    pub fn record_session(&self, session: u64, writes: bool) {
        let (word, bit) = ((session % SESSION_BITMAP_BITS / 64) as usize, 1 << (session % 64));
        for set in &self.0[..=usize::from(writes)] {
            if set[word].load(Relaxed) & bit == 0 {
                set[word].fetch_or(bit, Relaxed);
            }
        }
    }

    fn take(&self) -> Option<ClosedWindowBitmaps> {
        let is_used = self.0[0].iter().any(|word| word.load(Relaxed) != 0);
        is_used
            .then(|| ClosedWindowBitmaps(self.0.each_ref().map(|set| set.each_ref().map(|word| word.swap(0, Relaxed)))))
    }
}

/// The [`RangeSessionBitmaps`] of a window that has ended.
#[derive(Clone, Copy, Debug, Default)]
struct ClosedWindowBitmaps([[u64; SESSION_BITMAP_WORDS]; 2]);

/// The windows of one range, or of all, taken together.
#[derive(Debug, Default)]
struct WindowTotals {
    sets: ClosedWindowBitmaps,
    /// A bit for each window in which it was used, the newest lowest.
    used: u8,
}

impl WindowTotals {
    fn add(&mut self, sets: &ClosedWindowBitmaps, age: usize) {
        self.sets.0.iter_mut().flatten().zip(sets.0.iter().flatten()).for_each(|(sum, word)| *sum |= word);
        self.used |= 1 << age;
    }

    fn estimate(&self) -> RangeDemand {
        let [sessions, writers] = self.sets.0.map(|set| {
            let clear = set.iter().map(|word| word.count_zeros()).sum::<u32>().max(1);
            (SESSION_BITMAP_BITS as f64 * (SESSION_BITMAP_BITS as f64 / f64::from(clear)).ln()).round() as u32
        });
        RangeDemand { sessions, writers, lately: (self.used & 0b11).count_ones() as u8 }
    }
}

/// The last windows, the newest first.
#[derive(Debug, Default)]
pub(super) struct DemandWindows {
    ended: VecDeque<BTreeMap<RangeId, ClosedWindowBitmaps>>,
    began: Option<Instant>,
}

impl Router {
    /// Ends the current window if it is due.
    pub(crate) fn rotate_window_if_due(&self) {
        let (now, mut windows) = (self.runtime().now(), self.windows.lock());
        if now < *windows.began.get_or_insert(now) + DEMAND_WINDOW_LENGTH {
            return;
        }
        let ended =
            self.cache.read().routes().filter_map(|route| Some((route.descriptor.id, route.users.take()?))).collect();
        windows.ended.push_front(ended);
        windows.ended.truncate(WINDOWS_PER_REPORT);
        windows.began = Some(now);
    }

    /// This gateway's report to the planner.
    pub fn demand(&self) -> GatewayDemand {
        let (mut all, mut ranges) = (WindowTotals::default(), BTreeMap::<RangeId, WindowTotals>::new());
        for (age, window) in self.windows.lock().ended.iter().enumerate() {
            for (range, sets) in window {
                all.add(sets, age);
                ranges.entry(*range).or_default().add(sets, age);
            }
        }
        let ranges = ranges.into_iter().map(|(range, sum)| (range, sum.estimate())).collect();
        GatewayDemand { all: all.estimate(), ranges, round_trips: self.distances().collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_count_once_however_often_they_ask() {
        let (users, mut sum) = (RangeSessionBitmaps::default(), WindowTotals::default());
        for age in [0, 3] {
            (0..1_000).for_each(|request| users.record_session(700 + request % 10, request % 10 < 3));
            sum.add(&users.take().unwrap(), age);
        }
        assert_eq!(sum.estimate(), RangeDemand { sessions: 10, writers: 3, lately: 1 });
        assert!(users.take().is_none());
    }
}
