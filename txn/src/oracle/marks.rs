//! Maps the IDs of past commits to times, for readers of changes. `time_samples.rs` maps the other way.

use super::OracleService;
use super::time_samples::{self, TimeSample};
use super::timeline::Timeline;
use crate::TxnId;
use crate::service::{RangeService, ServiceAnswer, kind};
use bincode::{Decode, Encode};
use quorate_storage::{ORACLE_RANGE, RangeId};

/// Maximum number of marks in one answer.
pub(super) const MAX_MARKS_PER_REPLY: usize = 64 << 10;

/// Times in microseconds since 1970, each with the largest ID handed out by then; both ascend.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct TimeMarks(pub Vec<(u64, TxnId)>);

impl TimeMarks {
    /// A time at which `id` had just been handed out; `None` if the marks do not reach so far.
    pub fn time_of(&self, id: TxnId) -> Option<u64> {
        let place = self.0.partition_point(|(_, newest)| *newest < id);
        // The times of IDs before the first mark are no longer known.
        self.0.get(place).filter(|_| place > 0).map(|(time, _)| *time)
    }

    /// The ID of the last mark at or before `time`.
    pub fn id_at(&self, time: u64) -> Option<TxnId> {
        self.0[..self.0.partition_point(|(at, _)| *at <= time)].last().map(|(_, id)| *id)
    }
}

/// Asks for the marks from the last one at or below `after` to the first one at or above `upto`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MarksRequest {
    pub after: TxnId,
    pub upto: TxnId,
    /// Only the last mark in each interval of this many microseconds is wanted.
    pub spacing: u64,
}

/// Answers [`MarksRequest`]s while this node leads the oracle. Known since `Feature::Changes`.
#[derive(Debug)]
pub struct MarkService(pub OracleService);

impl RangeService for MarkService {
    const RANGE: RangeId = ORACLE_RANGE;
    const KIND: u16 = kind::MSG_TIME_MARKS;
    type Request = MarksRequest;
    type Reply = TimeMarks;

    async fn serve(&self, request: &MarksRequest) -> ServiceAnswer<TimeMarks> {
        self.0.marks(request).await
    }
}

/// The answer to `request`, from marks in the order of their running times.
pub(super) fn select_marks(
    marks: impl Iterator<Item = TimeSample>,
    request: &MarksRequest,
    timeline: &Timeline,
) -> TimeMarks {
    let period = |time: u64| time / request.spacing.max(1);
    let mut chosen: Vec<TimeSample> = Vec::new();
    let mut last: Option<TimeSample> = None;
    for (time, id) in marks {
        let before = last.replace((time, id));
        if id <= request.after {
            chosen = vec![(timeline.date_of(time), id)];
        } else if chosen.last().is_none_or(|known| known.1 < id) {
            let time = before.map_or(time, |before| time_samples::latest_allocation_time(before, time));
            let time = timeline.date_of(time);
            let time = chosen.last().map_or(time, |known| time.max(known.0));
            if chosen.len() > 1 {
                chosen.pop_if(|known| period(known.0) == period(time));
            }
            chosen.push((time, id));
            if id >= request.upto || chosen.len() >= MAX_MARKS_PER_REPLY {
                break;
            }
        }
    }
    TimeMarks(chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_has_the_time_of_the_first_mark_that_covers_it() {
        let marks = [(100, 3), (200, 5), (900, 5), (1_010, 6), (1_020, 8), (60_000_000, 9), (60_000_100, 12)];
        let request = MarksRequest { after: TxnId(5), upto: TxnId(9), spacing: 100 };
        let marks = marks.into_iter().map(|(time, id)| (time, TxnId(id)));
        let marks = select_marks(marks, &request, &Timeline::new(&[], u64::MAX));
        let times = [5, 6, 8, 9, 10].map(|id| marks.time_of(TxnId(id)));
        assert_eq!(times, [None, Some(1_020), Some(1_020), Some(5_001_020), None], "the closing of 9 was lost");
        assert_eq!([899, 1_019, 1_020].map(|time| marks.id_at(time)), [None, Some(TxnId(5)), Some(TxnId(8))]);
    }
}
