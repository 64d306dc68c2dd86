//! A transaction's read set: spans that must be unchanged up to its commit ID, with the columns that it used.
//!
//! Point reads are kept separately, because most reads are points: `k` stands for `[k, k 00)`. Spans with the same
//! columns are merged on demand. A set that has grown past [`MAX_READ_SET_SPANS`] or [`MAX_READ_SET_BYTES`] is shrunk in two steps:
//!
//! ```text
//!   read        a1  a3  a7       m2  m4  m9       w5
//!   written     a1  a3  a7
//!   set aside   [a1 .. a7]                             each write there must replace what was read: a2 may be inserted meanwhile
//!   joined                       [m2 .. m9]       w5   the narrowest gaps first: m3 is a conflict now, other tables are not
//! ```
//! Invariant: every key and span that was added is covered by the spans given out, with at least the columns it came with, or it is
//! written and [`ReadSetCursor::was_read`] holds for it, or the commit has given its write a base that checks it.

use crate::columns::{ReadSpan, UsedColumns};
use crate::transaction::writes::batch::{WriteBatch, common_prefix};
use ahash::AHashSet;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use smallvec::SmallVec;
use std::cmp::Reverse;

/// Maximum number of spans before neighbours are joined.
pub const MAX_READ_SET_SPANS: usize = 16_384;
/// Bytes of encoded spans before neighbours are joined: a vote has room for them beside the largest write.
pub const MAX_READ_SET_BYTES: usize = (1 << 20) - (64 << 10);
/// Maximum number of spans of overwritten keys; the commit searches them for each write.
const MAX_OVERWRITTEN_SPANS: usize = 256;
/// The encoded bytes of a span besides its keys and columns: their lengths, and the ID of the read.
const SPAN_OVERHEAD_BYTES: usize = 34;
/// Maximum number of distinct sets of columns. Each filter and each extent of a constraint is one.
const MAX_COLUMN_SETS: usize = 1_024;
/// The points that the set makes room for with its second one, so that it seldom grows in a typical transaction.
const INITIAL_POINT_CAPACITY: usize = 16;
/// The index that stands for all columns; the indexes of the sets in [`ReadSet::columns`] follow.
const ALL_COLUMNS_INDEX: usize = 0;

/// A key; most are short enough to need no allocation.
pub(in crate::transaction) type InlineKey = SmallVec<[u8; 32]>;

/// The spans read by a transaction.
#[derive(Clone, Debug, Default)]
pub struct ReadSet {
    /// Each key with the index of its set of columns. A transaction that reads one row allocates nothing for it.
    points: SmallVec<[(InlineKey, usize); 1]>,
    spans: Vec<(Span, usize)>,
    columns: SmallVec<[UsedColumns; 2]>,
    /// The encoded size of all spans, or more: a span that was read twice counts twice.
    bytes: usize,
    /// The points from this index on belong to the latest read.
    latest: usize,
    /// Spans around keys that were read and are written, too.
    overwritten: Vec<ReadSpan>,
    /// The earliest mark of the overlay at which an undo keeps all of these writes.
    overwritten_by: u64,
    /// The spans read with only some columns, joined with `overwritten`. Set by [`ReadSet::sort_points`].
    guarded: Vec<Span>,
}

impl ReadSet {
    /// Whether [`ReadSet::spans`] would return nothing.
    pub fn is_empty(&self) -> bool {
        self.points.is_empty() && self.spans.is_empty()
    }

    /// The number of keys and spans.
    pub fn len(&self) -> usize {
        self.points.len() + self.spans.len()
    }

    /// The approximate bytes that the set takes in a vote.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Notes a read of one key.
    pub fn add_point(&mut self, key: &[u8], columns: &UsedColumns) {
        let place = self.intern_columns(columns);
        // A scan reads rows again when it locks them. Its span stands for them, also in `was_read`.
        if place != ALL_COLUMNS_INDEX
            && self.spans.last().is_some_and(|(span, used)| *used == place && span.contains(key))
        {
            return;
        }
        self.bytes += encoded_span_bytes(key, key, self.columns_at(place));
        if self.points.len() == 1 {
            self.points.reserve(INITIAL_POINT_CAPACITY - 1);
        }
        self.points.push((InlineKey::from_slice(key), place));
    }

    /// Notes a read of a span.
    pub fn add_span(&mut self, span: Span, columns: &UsedColumns) {
        if span.start < span.end {
            let place = self.intern_columns(columns);
            self.bytes += encoded_span_bytes(&span.start, &span.end, self.columns_at(place));
            self.spans.push((span, place));
        }
    }

    /// Notes reads of keys in `spans` that are all written before the mark `by`.
    pub fn add_overwritten(&mut self, spans: impl IntoIterator<Item = Span>, by: u64) {
        self.overwritten.extend(spans.into_iter().map(ReadSpan::from));
        self.overwritten_by = self.overwritten_by.max(by);
        if !fits(&self.overwritten, MAX_OVERWRITTEN_SPANS, MAX_READ_SET_BYTES / 2) {
            let spans = without_columns(std::mem::take(&mut self.overwritten));
            self.overwritten = coarsen(spans, MAX_OVERWRITTEN_SPANS / 2, MAX_READ_SET_BYTES / 4);
        }
    }

    /// Notes that the writes from `mark` on are undone, so that they no longer stand for reads.
    pub fn undo(&mut self, mark: u64) {
        if mark < self.overwritten_by && !planted("overwritten-undone") {
            self.overwritten_by = 0;
            std::mem::take(&mut self.overwritten).into_iter().for_each(|read| self.add_span(read.span, &None));
        }
    }

    /// Sets aside the points of the latest read that `batch` has written before `mark`. That saves [`ReadSet::enforce_limits`] a
    /// search of all writes for each.
    pub fn set_aside_written(&mut self, batch: &WriteBatch, mark: u64) {
        if self.latest < self.points.len() {
            let keys: AHashSet<&[u8]> = batch.keys().collect();
            self.set_aside(self.latest, |key| keys.contains(key), mark);
        }
    }

    /// Like [`ReadSet::set_aside_written`], for all points, before their writes go to disk.
    pub fn set_aside_all_written(&mut self, is_written: impl Fn(&[u8]) -> bool, mark: u64) {
        self.set_aside(0, is_written, mark);
        self.latest = 0;
    }

    fn set_aside(&mut self, from: usize, is_written: impl Fn(&[u8]) -> bool, mark: u64) {
        let (mut written, kept): (Vec<_>, Vec<_>) = self.points.drain(from..).partition(|(key, _)| is_written(key));
        self.points.extend(kept);
        if !written.is_empty() {
            self.bytes -=
                written.iter().map(|(key, place)| encoded_span_bytes(key, key, self.columns_at(*place))).sum::<usize>();
            #[expect(clippy::disallowed_methods, reason = "a hot sort")]
            written.sort_unstable_by(|one, other| one.0[..].cmp(&other.0));
            self.add_overwritten(spans_covering_points(&written, MAX_OVERWRITTEN_SPANS / 2), mark);
        }
    }

    /// Brings the set within its limits, before another read. The keys for which `is_written` holds are written before `mark`.
    pub fn enforce_limits(&mut self, is_written: impl Fn(&[u8]) -> bool, mark: u64) {
        if self.len() > MAX_READ_SET_SPANS || self.bytes > MAX_READ_SET_BYTES {
            self.set_aside(0, is_written, mark);
            self.join_neighbours();
        }
        self.latest = self.points.len();
    }

    fn join_neighbours(&mut self) {
        let reads = coarsen(self.spans(|_| false), MAX_READ_SET_SPANS / 2, MAX_READ_SET_BYTES / 2);
        let points = reads.iter().filter_map(|read| Some((read.span.single_key()?, &read.columns)));
        (self.points, self.spans, self.bytes) = Default::default();
        // They stay points, since they may yet be written.
        points.for_each(|(key, columns)| self.add_point(key, columns));
        let spans = reads.into_iter().filter(|read| read.span.single_key().is_none());
        spans.for_each(|read| self.add_span(read.span, &read.columns));
    }

    fn intern_columns(&mut self, columns: &UsedColumns) -> usize {
        if columns.is_none() {
            return ALL_COLUMNS_INDEX;
        }
        if let Some(known) = self.columns.iter().rposition(|known| known == columns) {
            return known + 1;
        }
        if self.columns.len() + 1 >= MAX_COLUMN_SETS {
            return ALL_COLUMNS_INDEX;
        }
        self.columns.push(columns.clone());
        self.columns.len()
    }

    fn columns_at(&self, place: usize) -> &UsedColumns {
        place.checked_sub(1).map_or(&None, |at| &self.columns[at])
    }

    /// Drops the points for which `is_guarded` holds, because the base of a write checks them from now on. No undo may follow.
    pub fn drop_points_checked_by_writes(&mut self, mut is_guarded: impl FnMut(&[u8]) -> bool) {
        self.points.retain(|(key, _)| !is_guarded(key));
        self.latest = self.points.len();
    }

    /// Sorts the points, for [`ReadSetCursor::was_read`].
    pub fn sort_points(&mut self) {
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        self.points.sort_unstable_by(|one, other| (&one.0[..], one.1).cmp(&(&other.0[..], other.1)));
        self.points.dedup();
        let partial =
            self.spans.iter().filter(|(_, columns)| *columns != ALL_COLUMNS_INDEX).map(|(span, _)| span.clone());
        self.guarded = join(partial.chain(self.overwritten().map(|read| read.span.clone())).collect());
    }

    /// A cursor for the keys of a commit's writes. Call [`ReadSet::sort_points`] first.
    pub fn cursor(&self) -> ReadSetCursor<'_> {
        ReadSetCursor { points: &self.points, guarded: &self.guarded }
    }

    /// The spans that cover all reads, ascending and disjoint for the same columns; touching ones are joined. Point reads of
    /// keys for which `skip` holds are left out unless a span covers them.
    pub fn spans(&self, mut skip: impl FnMut(&[u8]) -> bool) -> Vec<ReadSpan> {
        let mut groups: SmallVec<[Vec<Span>; 8]> = SmallVec::from_elem(Vec::new(), self.columns.len() + 1);
        for (key, place) in self.points.iter().filter(|(key, _)| !skip(key)) {
            groups[*place].push(Span::point(key));
        }
        for (span, place) in &self.spans {
            groups[*place].push(span.clone());
        }
        let mut all = Vec::new();
        for (place, group) in groups.into_iter().enumerate() {
            let (joined, columns) = (join(group), self.columns_at(place));
            all.extend(joined.into_iter().map(|span| ReadSpan { span, columns: columns.clone(), since: None }));
        }
        all
    }

    /// The reads that [`ReadSet::spans`] omits, because the checks of the writes cover them.
    pub fn overwritten(&self) -> impl Iterator<Item = &ReadSpan> {
        self.overwritten.iter().filter(|_| !planted("overwritten-unguarded"))
    }
}

/// Searches a read set for ascending keys.
pub struct ReadSetCursor<'a> {
    points: &'a [(InlineKey, usize)],
    guarded: &'a [Span],
}

impl ReadSetCursor<'_> {
    /// Whether `key` was noted as a point, as overwritten, or in a span of which only some columns were used. In these
    /// cases only the write's base ensures that it replaces the version that was read. `key` is not below the previous one.
    pub fn was_read(&mut self, key: &[u8]) -> bool {
        self.points = skip_passed(self.points, |(point, _)| **point < *key);
        if self.points.first().is_some_and(|(point, _)| **point == *key) {
            return true;
        }
        self.guarded = skip_passed(self.guarded, |span| *span.end <= *key);
        self.guarded.first().is_some_and(|span| *span.start <= *key)
    }
}

/// The items after those that are passed, which come first. Mostly that is one at most.
fn skip_passed<T>(items: &[T], is_passed: impl Fn(&T) -> bool) -> &[T] {
    match items.iter().take(2).position(|item| !is_passed(item)) {
        Some(passed) => &items[passed..],
        None => &items[items.partition_point(is_passed)..],
    }
}

/// Bytes of an encoded span from `start` to `end`.
fn encoded_span_bytes(start: &[u8], end: &[u8], columns: &UsedColumns) -> usize {
    start.len() + end.len() + columns.as_ref().map_or(0, |columns| size_of_val(&**columns)) + SPAN_OVERHEAD_BYTES
}

fn fits(reads: &[ReadSpan], most: usize, max_bytes: usize) -> bool {
    let bytes = |read: &ReadSpan| encoded_span_bytes(&read.span.start, &read.span.end, &read.columns);
    reads.len() <= most && reads.iter().map(bytes).sum::<usize>() <= max_bytes
}

/// Joins `reads`, ordered as [`ReadSet::spans`] returns them, until they fit. The more leading bytes the ends of a gap
/// share, the narrower it counts, so the gaps between indexes are closed last.
fn coarsen(mut reads: Vec<ReadSpan>, most: usize, max_bytes: usize) -> Vec<ReadSpan> {
    while reads.len() > 1 && !fits(&reads, most, max_bytes) {
        let mut gaps: Vec<usize> = (1..reads.len()).filter(|at| reads[at - 1].columns == reads[*at].columns).collect();
        if gaps.is_empty() {
            reads = without_columns(reads);
            continue;
        }
        gaps.sort_by_cached_key(|at| Reverse(common_prefix(&reads[at - 1].span.end, &reads[*at].span.start)));
        let mut closes = vec![false; reads.len()];
        gaps[..gaps.len().div_ceil(2)].iter().for_each(|at| closes[*at] = true);
        for (read, closes) in std::mem::take(&mut reads).into_iter().zip(closes) {
            match reads.last_mut() {
                Some(last) if closes => last.span.end = read.span.end,
                _ => reads.push(read),
            }
        }
    }
    reads
}

/// At most `most` spans around ascending points, which leave the widest gaps out; see [`coarsen`].
fn spans_covering_points(points: &[(InlineKey, usize)], most: usize) -> Vec<Span> {
    let mut gaps: Vec<_> = (1..points.len()).map(|at| (common_prefix(&points[at - 1].0, &points[at].0), at)).collect();
    if gaps.len() >= most {
        gaps.select_nth_unstable(most - 1);
        gaps.truncate(most - 1);
    }
    let mut borders: Vec<usize> = gaps.into_iter().map(|(_, at)| at).chain([0, points.len()]).collect();
    borders.sort_unstable();
    let span = |pair: &[usize]| Span::new(points[pair[0]].0.to_vec(), Span::point(&points[pair[1] - 1].0).end);
    borders.windows(2).map(span).collect()
}

fn without_columns(reads: Vec<ReadSpan>) -> Vec<ReadSpan> {
    join(reads.into_iter().map(|read| read.span).collect()).into_iter().map(ReadSpan::from).collect()
}

/// Sorts spans and joins those that overlap or touch.
fn join(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_unstable();
    let mut joined: Vec<Span> = Vec::with_capacity(spans.len());
    for span in spans {
        match joined.last_mut() {
            Some(last) if span.start <= last.end => {
                if span.end > last.end {
                    last.end = span.end;
                }
            }
            _ => joined.push(span),
        }
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plain(spans: &[Span]) -> Vec<ReadSpan> {
        spans.iter().cloned().map(ReadSpan::from).collect()
    }

    #[test]
    fn joins_what_overlaps_or_touches() {
        let mut reads = ReadSet::default();
        reads.add_span(Span::new(*b"d", *b"f"), &None);
        reads.add_span(Span::new(*b"a", *b"b"), &None);
        reads.add_point(b"e", &None);
        reads.add_span(Span::new(*b"f", *b"g"), &None);
        reads.add_point(b"x", &None);
        reads.add_span(Span::new(*b"z", *b"y"), &None);
        let expected = [Span::new(*b"a", *b"b"), Span::new(*b"d", *b"g"), Span::point(b"x")];
        assert_eq!(reads.spans(|_| false), plain(&expected));
        assert_eq!(reads.spans(|key| key == b"x" || key == b"e"), plain(&expected[..2]));
        reads.sort_points();
        assert_eq!([b"e", b"d", b"x"].map(|key| reads.cursor().was_read(key)), [true, false, true]);
    }

    #[test]
    fn columns_are_kept_apart() {
        let (mut reads, some, none): (_, UsedColumns, UsedColumns) =
            (ReadSet::default(), Some([1, 4].into()), Some([].into()));
        reads.add_point(b"a", &some);
        reads.add_point(b"a", &none);
        reads.add_span(Span::new(*b"c", *b"e"), &some);
        reads.add_span(Span::new(*b"d", *b"f"), &Some([1, 4].into()));
        reads.add_span(Span::new(*b"e", *b"g"), &None);
        let of = |span: Span, columns: &UsedColumns| ReadSpan { span, columns: columns.clone(), since: None };
        let expected = [
            of(Span::new(*b"e", *b"g"), &None),
            of(Span::point(b"a"), &some),
            of(Span::new(*b"c", *b"f"), &some),
            of(Span::point(b"a"), &none),
        ];
        assert_eq!(reads.spans(|_| false), expected);
        reads.sort_points();
        assert_eq!(
            [b"a", b"b", b"c", b"e", b"f"].map(|key| reads.cursor().was_read(key)),
            [true, false, true, true, false]
        );
    }

    #[test]
    fn a_scan_stands_for_the_rows_that_it_reads_again() {
        let (mut reads, some): (_, UsedColumns) = (ReadSet::default(), Some([1].into()));
        reads.add_span(Span::new(*b"a", *b"c"), &some);
        reads.add_point(b"b", &some);
        assert_eq!(reads.len(), 1);
        reads.add_point(b"c", &some);
        reads.add_point(b"a", &Some([2].into()));
        assert_eq!(reads.len(), 3);
        reads.sort_points();
        assert!(reads.cursor().was_read(b"b"));
    }

    #[test]
    fn a_cursor_finds_near_and_distant_keys() {
        let mut reads = ReadSet::default();
        (0..60).step_by(3).for_each(|key| reads.add_point(&[key], &None));
        reads.add_overwritten((0..60).step_by(10).map(|key| Span::new([key], [key + 2])), 1);
        reads.sort_points();
        for step in 1..30 {
            let mut cursor = reads.cursor();
            for key in (0..70).step_by(step) {
                assert_eq!(cursor.was_read(&[key]), key < 60 && (key % 3 == 0 || key % 10 < 2), "{key} by {step}");
            }
        }
    }

    #[test]
    fn is_bounded_and_still_covers() {
        let mut reads = ReadSet::default();
        for number in 0..40_000u32 {
            reads.add_point(&(number * 2).to_be_bytes(), &Some([number % 1_100].into()));
            reads.enforce_limits(|_| false, 0);
        }
        let spans = reads.spans(|_| false);
        assert!(spans.len() <= MAX_READ_SET_SPANS);
        for number in 0..40_000u32 {
            let key = (number * 2).to_be_bytes();
            let covers = |read: &ReadSpan| {
                read.span.contains(&key)
                    && read.columns.as_ref().is_none_or(|columns| columns.contains(&(number % 1_100)))
            };
            assert!(spans.iter().any(covers));
        }
    }

    #[test]
    fn long_keys_are_bounded_by_their_bytes() {
        let mut reads = ReadSet::default();
        let key = |number: u32| [vec![b'k'; 30_000], number.to_be_bytes().to_vec()].concat();
        for number in 0..1_000 {
            reads.add_point(&key(number * 2), &Some([number % 40].into()));
            reads.enforce_limits(|_| false, 0);
        }
        let spans = reads.spans(|_| false);
        let encoded = quorate_storage::codec::encode(&spans).len();
        assert!(
            encoded <= reads.bytes() && reads.bytes() <= MAX_READ_SET_BYTES,
            "{encoded} bytes, {} counted",
            reads.bytes()
        );
        assert!((0..1_000).all(|number| spans.iter().any(|read| read.span.contains(&key(number * 2)))));
        assert!(spans.len() > 1, "more was joined than has to be");
    }

    /// Unordered keys, each followed by a gap.
    fn scattered(table: u8) -> impl Iterator<Item = Vec<u8>> {
        (0..30_000u32)
            .map(move |number| [&[table][..], &(number.wrapping_mul(0x9e37_79b1) << 1).to_be_bytes()].concat())
    }

    #[test]
    fn joining_keeps_the_columns_and_spares_other_tables() {
        let (mut reads, some): (_, UsedColumns) = (ReadSet::default(), Some([4].into()));
        for key in scattered(1).zip(scattered(3)).flat_map(<[_; 2]>::from) {
            reads.add_point(&key, &some);
            reads.enforce_limits(|_| false, 0);
        }
        let spans = reads.spans(|_| false);
        assert!(spans.len() <= MAX_READ_SET_SPANS && spans.iter().all(|read| read.columns == some));
        assert!(!spans.iter().any(|read| read.span.contains(&[2])));
        reads.sort_points();
        assert!(scattered(1).chain(scattered(3)).all(|key| reads.cursor().was_read(&key)));
    }

    #[test]
    fn a_batch_takes_the_place_of_the_points_that_it_writes() {
        let (mut reads, mut batch) = (ReadSet::default(), WriteBatch::default());
        [b"a", b"b"].iter().for_each(|key| reads.add_point(*key, &None));
        [b"b", b"c"].iter().for_each(|key| batch.push(*key, None));
        reads.set_aside_written(&batch, 2);
        assert_eq!(
            (reads.spans(|_| false), reads.bytes()),
            (plain(&[Span::point(b"a")]), encoded_span_bytes(b"a", b"a", &None))
        );
        reads.sort_points();
        assert_eq!([b"a", b"b", b"c"].map(|key| reads.cursor().was_read(key)), [true, true, false]);
    }

    #[test]
    fn written_keys_are_left_to_their_writes_until_these_are_undone() {
        let mut reads = ReadSet::default();
        reads.add_point(&[2], &None);
        for key in scattered(1) {
            reads.add_point(&key, &None);
            reads.enforce_limits(|key| key[0] == 1, 7);
        }
        reads.undo(7);
        assert_eq!(reads.spans(|key| key[0] == 1), plain(&[Span::point(&[2])]));
        assert!(reads.overwritten().count() <= MAX_OVERWRITTEN_SPANS);
        reads.sort_points();
        assert!(scattered(1).all(|key| reads.cursor().was_read(&key)));
        reads.undo(6);
        let spans = reads.spans(|_| false);
        let before = |key: &[u8]| spans.partition_point(|read| read.span.start.as_slice() <= key) - 1;
        assert!(scattered(1).all(|key| spans[before(&key)].span.contains(&key)));
    }
}
