//! Spans in which scans met nothing but deleted keys.
//!
//! A deleted key leaves a tombstone until no transaction may read so far back, and a scan steps over each. If rows are
//! consumed in key order (a queue), all tombstones precede the first remaining row, and every consumed row adds one.
//!
//! ```text
//!   scan as of 50     † † † † † a b c        nothing in [start, a) between the newest † and 50
//!   scan as of 70     ──────────► a ...      begins at a, if nothing was written there in (50, 70]
//! ```
//! A write removes nothing here. A scan uses a span up to the first key that the recent writes show as changed between
//! the two IDs. So neither a writer at the tail of a queue nor a reader that began before the last deletion has to start
//! over at the first tombstone.

use super::recent::Recent;
use crate::TxnId;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use std::collections::{BTreeMap, btree_map};
use std::ops::Bound;

/// Limits on the remembered spans and on the bytes of their keys. Beyond them all are dropped; later scans find them
/// again.
const MAX_SPANS: usize = 4 << 10;
const MAX_BYTES: usize = 4 << 20;

/// A span without a visible key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vacancy {
    /// The span.
    pub span: Span,
    /// No version of the span has a greater ID: it has been vacant since then.
    pub since: TxnId,
}

/// The spans that scans found vacant, by first key.
#[derive(Debug, Default)]
pub struct Vacant {
    found: BTreeMap<Vec<u8>, Found>,
    bytes: usize,
}

#[derive(Debug)]
struct Found {
    end: Vec<u8>,
    since: TxnId,
    /// Nothing was visible as of this ID.
    seen: TxnId,
}

impl Vacant {
    /// An estimate of its memory.
    pub fn bytes(&self) -> usize {
        self.found.len() * 2 * size_of::<(Vec<u8>, Found)>() + self.bytes
    }

    /// Records that the span was vacant as of `seen`.
    pub fn note(&mut self, vacancy: Vacancy, seen: TxnId) {
        if self.found.len() >= MAX_SPANS || self.bytes >= MAX_BYTES {
            *self = Vacant::default();
        }
        let Vacancy { span, since } = self.with_neighbours(vacancy, seen);
        if self.found.get(&span.start).is_some_and(|known| known.seen > seen) {
            return;
        }
        // An older vacancy that begins within this one would hide it from `at_border` and from the scan's next page.
        for (start, older) in self.found.extract_if(&span.start..&span.end, |_, known| known.seen <= seen) {
            self.bytes -= start.len() + older.end.len();
        }
        self.bytes += span.start.len() + span.end.len();
        self.found.insert(span.start, Found { end: span.end, since, seen });
    }

    /// Merges adjacent vacancies: one scan finds them page by page, and the next should skip them all at once.
    fn with_neighbours(&mut self, Vacancy { mut span, mut since }: Vacancy, seen: TxnId) -> Vacancy {
        if let btree_map::Entry::Occupied(behind) = self.found.entry(span.end.clone())
            && behind.get().seen == seen
        {
            let behind = behind.remove();
            self.bytes -= span.end.len() + behind.end.len();
            (span.end, since) = (behind.end, since.max(behind.since));
        }
        let before =
            self.found.range::<[u8], _>((Bound::Unbounded, Bound::Excluded(span.start.as_slice()))).next_back();
        if let Some((start, before)) = before.filter(|(_, before)| before.seen == seen && before.end == span.start) {
            (span.start, since) = (start.clone(), since.max(before.since));
        }
        Vacancy { span, since }
    }

    /// The part of `span` in which a scan of it meets nothing as of `at`, from its start or from its end. The rest of the
    /// vacancy lies outside the scan, so no promise covers it.
    pub fn at_border(&self, span: &Span, reverse: bool, at: TxnId, recent: &Recent) -> Option<Vacancy> {
        let up_to = if reverse { Bound::Excluded(span.end.as_slice()) } else { Bound::Included(span.start.as_slice()) };
        let (start, found) = self.found.range::<[u8], _>((Bound::Unbounded, up_to)).next_back()?;
        let reaches = if reverse { found.end >= span.end } else { found.end > span.start };
        if !reaches {
            return None;
        }
        let vacant = Span { start: start.clone(), end: found.end.clone() }.intersect(span)?;
        // Outside the time in which the span is known to be vacant, a key is absent if it has not changed in between.
        let span = if at < found.since && !planted("vacancies-backdated") {
            recent.unwritten(vacant, reverse, at)?
        } else if at > found.seen && !planted("vacancies-unchecked") {
            recent.unwritten(vacant, reverse, found.seen)?
        } else {
            vacant
        };
        Some(Vacancy { span, since: found.since.min(at) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn vacant() -> Vacant {
        let mut vacant = Vacant::default();
        vacant.note(Vacancy { span: Span::new("b", "f"), since: TxnId(40) }, TxnId(50));
        vacant
    }

    #[test]
    fn a_vacancy_serves_whoever_begins_in_it_up_to_the_first_change() {
        let (vacant, mut recent) = (vacant(), Recent::new(TxnId(10)));
        recent.wrote(b"e".to_vec(), TxnId(40));
        let ends = |span: Span, reverse, at, recent: &Recent| {
            vacant.at_border(&span, reverse, TxnId(at), recent).map(|vacancy| vacancy.span)
        };
        let (whole, from_c) = (Some(Span::new("b", "f")), Some(Span::new("c", "f")));
        assert_eq!(ends(Span::new("b", "z"), false, 60, &recent), whole);
        assert_eq!(ends(Span::new("c", "z"), false, 40, &recent), from_c, "it was so since 40");
        assert_eq!(ends(Span::new("c", "z"), false, 39, &recent), Some(Span::new("c", "e")), "e was visible then");
        assert_eq!(ends(Span::new("a", "z"), false, 60, &recent), None, "there may be keys before it");
        assert_eq!(ends(Span::new("f", "z"), false, 60, &recent), None);
        assert_eq!(ends(Span::new("a", "f"), true, 60, &recent), whole);
        assert_eq!(ends(Span::new("c", "e"), true, 60, &recent), Some(Span::new("c", "e")), "no more than is scanned");
        assert_eq!(ends(Span::new("a", "g"), true, 60, &recent), None);
        recent.wrote(b"d".to_vec(), TxnId(55));
        assert_eq!(ends(Span::new("b", "z"), false, 60, &recent), Some(Span::new("b", "d")));
        assert_eq!(ends(Span::new("d", "z"), false, 60, &recent), None);
        assert_eq!(ends(Span::new("a", "f"), true, 60, &recent), Some(Span::new("d\0", "f")));
        assert_eq!(ends(Span::new("b", "z"), false, 50, &recent), whole, "written later than that");
    }

    #[test]
    fn the_pages_of_one_scan_become_one_vacancy() {
        let mut vacant = vacant();
        for (start, end, since, seen) in [("f", "h", 45, 50), ("a", "b", 20, 50), ("h", "k", 20, 49)] {
            vacant.note(Vacancy { span: Span::new(start, end), since: TxnId(since) }, TxnId(seen));
        }
        let found = vacant.at_border(&Span::new("a", "z"), false, TxnId(50), &Recent::new(TxnId(0)));
        assert_eq!(found, Some(Vacancy { span: Span::new("a", "h"), since: TxnId(45) }));
    }

    #[test]
    fn older_vacancies_within_the_pages_do_not_keep_them_apart() {
        let mut vacant = Vacant::default();
        for (start, end, seen) in [("b", "c", 30), ("e", "h", 30), ("a", "d", 50), ("d", "g", 50), ("g", "k", 50)] {
            vacant.note(Vacancy { span: Span::new(start, end), since: TxnId(20) }, TxnId(seen));
        }
        for reverse in [false, true] {
            let found = vacant.at_border(&Span::new("a", "k"), reverse, TxnId(50), &Recent::new(TxnId(40)));
            assert_eq!(found.map(|vacancy| vacancy.span), Some(Span::new("a", "k")));
        }
        assert_eq!((vacant.found.len(), vacant.bytes), (1, 2));
    }

    #[test]
    fn what_is_older_than_the_recent_writes_does_not_count() {
        let recent = Recent::new(TxnId(51));
        for at in [39, 60] {
            assert_eq!(vacant().at_border(&Span::new("b", "z"), false, TxnId(at), &recent), None);
        }
    }

    #[test]
    fn an_older_scan_does_not_replace_what_a_newer_one_found() {
        let mut vacant = vacant();
        vacant.note(Vacancy { span: Span::new("b", "c"), since: TxnId(20) }, TxnId(30));
        let found = vacant.at_border(&Span::new("b", "z"), false, TxnId(50), &Recent::new(TxnId(0)));
        assert_eq!(found, Some(Vacancy { span: Span::new("b", "f"), since: TxnId(40) }));
    }
}
