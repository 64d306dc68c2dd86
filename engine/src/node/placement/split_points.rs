//! Finds the cuts of a busy range in a sample of its transactions (pure).
//!
//! ```text
//!   around a lookup table   it is much read from several nodes and hardly written      made at once, so that it can be copied
//!   between groups          both are warm, and they do not have the same main caller   made at once, so that each can go to its caller
//!   between callers         a run of keys stays one node's, and the next another's     likewise
//!   at even steps of work   the rest                                                   made when the planner asks for them
//! ```
//! A commit in two ranges costs several times one in a single range. So the writes of a transaction are a bond that a cut should
//! not break, and so are the keys of one request, and all that a transaction uses in one group. Separate reads of other tables
//! cost the same wherever they lie.
//!
//! Invariant: the bonds that a cut is the first to break have at most a third of the work on its lighter side.

use super::copies::MAX_COPIED_RANGE_BYTES;
use quorate_sort::IndirectSort;
use quorate_storage::mutation::planted;
use quorate_storage::range::merge::MAX_CONTENT_BYTES;
use quorate_storage::{NodeId, Span};
use quorate_txn::footprint::RangeFootprint;
use quorate_types::row::{TableKeyPrefix, group_span};
use std::collections::{BTreeMap, BTreeSet};

/// The fewest transactions that say anything about a range.
pub(super) const MIN_SAMPLED_TRANSACTIONS: usize = 64;
/// The work of a commit, in reads.
const COMMIT_COST_IN_READS: u64 = 7;
/// The work that a second range adds to a commit: three more entries.
const CROSS_RANGE_COMMIT_COST: u64 = 3 * COMMIT_COST_IN_READS;
/// The most steps into which the work is divided, and the fewest sampled requests in one.
const MAX_STEPS_AND_MIN_STEP_REQUESTS: (u64, u64) = (64, 8);
/// The most cuts between groups or callers that one sample gives.
const MAX_SPLIT_POINTS: usize = 128;
/// The fewest sampled transactions of a warm group.
const MIN_WARM_GROUP_SAMPLES: usize = 3;
/// The votes that a run of keys needs for its caller, and those that a request of another node takes away.
const KEY_RUN_MIN_VOTES_AND_PENALTY: (i64, i64) = (24, 3);
/// The fewest sampled transactions of a node that show whether its keys drift.
const MIN_KEY_DRIFT_SAMPLES: usize = 8;
/// A table is hardly written if this many reads come to one transaction that writes it.
const READ_MOSTLY_READS_PER_WRITER: u64 = 50;

/// The cuts that a sample suggests, ascending.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct SplitPoints {
    /// The cuts to make at once.
    pub(super) due: Vec<Vec<u8>>,
    /// The cuts that could share the load out, each with the share of the work before it.
    even: Vec<(Vec<u8>, f64)>,
}

impl SplitPoints {
    /// `warm` is the number of sampled requests that stands for a warm range; `bytes` estimates the size of a span. Without
    /// `copies`, no table gets a range of its own.
    pub(super) fn from_sample(
        sample: &[RangeFootprint],
        range: &Span,
        warm: u64,
        copies: bool,
        bytes: &dyn Fn(&Span) -> u64,
    ) -> SplitPoints {
        let study = SplitPointAnalysis::new(sample, warm);
        let lookups = if copies { study.copyable_lookup_tables(range, bytes) } else { Vec::new() };
        let mut due = study.filter_cheap_splits(study.splits_between_groups());
        if due.is_empty() {
            due = study.filter_cheap_splits(study.splits_between_callers());
        }
        // Each piece of a copied table would cost its readers another closed timestamp.
        let shared = Vec::from_iter(lookups.iter().filter(|(_, readers)| *readers > 1).map(|(table, _)| table));
        let keeps_shared_whole = |key: &[u8]| !shared.iter().any(|table| splits_span(key, table));
        due.retain(|key| keeps_shared_whole(key));
        for table in &shared {
            due.extend(study.splits_around_table(table, range, bytes));
        }
        due.indirect_sort();
        due.dedup();
        let writers = sample.iter().filter(|it| !it.writes.is_empty()).count() as u64;
        let is_copied = !lookups.is_empty()
            && writers * READ_MOSTLY_READS_PER_WRITER <= study.work
            && bytes(range) <= MAX_COPIED_RANGE_BYTES;
        let mut even = if is_copied || study.has_key_drift() { Vec::new() } else { study.even_work_splits() };
        even.retain(|(key, _)| keeps_shared_whole(key));
        SplitPoints { due, even }
    }

    /// Whether a cut leaves a quarter of the work to each side. None does for a hot row, or for ascending keys.
    pub(super) fn is_splittable(&self) -> bool {
        self.even.iter().any(|(_, share)| (0.25..=0.75).contains(share))
    }

    /// The cuts that come nearest to so many equal pieces.
    pub(super) fn split_keys_for_pieces(&self, pieces: u32) -> Vec<Vec<u8>> {
        let (piece, mut before, mut keys) = (1.0 / f64::from(pieces), 0.0, Vec::new());
        for wanted in (1..pieces.min(MAX_STEPS_AND_MIN_STEP_REQUESTS.0 as u32)).map(|at| f64::from(at) * piece) {
            let nearest = self.even.iter().min_by(|a, b| (a.1 - wanted).abs().total_cmp(&(b.1 - wanted).abs()));
            if let Some((key, share)) = nearest.filter(|(_, share)| (share - before).min(1.0 - share) >= piece / 2.0) {
                keys.push(key.clone());
                before = *share;
            }
        }
        keys
    }
}

/// Whether a cut before `key` divides the span.
pub(super) fn splits_span(key: &[u8], span: &Span) -> bool {
    span.start.as_slice() < key && key < span.end.as_slice()
}

fn group_span_of(key: &[u8]) -> Option<Span> {
    group_span(key).map(|(start, end)| Span::new(start, end))
}

/// The keys of the table that holds `key`. Those of a group do not name their table, so there each index stands alone.
fn table_span_of(key: &[u8]) -> Option<Span> {
    let (storage, index, _) = TableKeyPrefix::parse(key)?;
    Some(if TableKeyPrefix::is_group(storage) {
        TableKeyPrefix::span(storage, index)
    } else {
        TableKeyPrefix::table_span(storage)
    })
}

/// The shortest key above `left` and not above `right`. Between two tenants' rows, it is the prefix of the second.
fn separator(left: &[u8], right: &[u8]) -> Vec<u8> {
    let common = left.iter().zip(right).take_while(|(one, other)| one == other).count();
    right.iter().take(common + 1).copied().collect()
}

/// One request of the sample.
struct SampledAccess<'a> {
    key: &'a [u8],
    /// The place of its transaction in the sample.
    transaction: usize,
    gateway: NodeId,
    work: u64,
    /// The work of all touches before it.
    before: u64,
}

/// The use of one table in the sample.
#[derive(Default)]
struct TableAccessStats {
    reads: BTreeMap<NodeId, u64>,
    /// The transactions that only read one of its keys.
    single_reads: u64,
    writers: u64,
}

struct SplitPointAnalysis<'a> {
    sample: &'a [RangeFootprint],
    warm: u64,
    /// In key order.
    touches: Vec<SampledAccess<'a>>,
    /// Each with the work that depends on it.
    bonds: Vec<(Span, u64)>,
    work: u64,
}

/// The spans that should stay whole for a transaction.
fn spans_to_keep_whole(footprint: &RangeFootprint) -> Vec<(Span, u64)> {
    let work = footprint.reads.len() as u64 + if footprint.writes.is_empty() { 0 } else { COMMIT_COST_IN_READS };
    let mut in_groups: BTreeMap<Span, Span> = BTreeMap::new();
    for used in footprint.reads.iter().cloned().chain(footprint.writes.iter().map(|key| Span::point(key))) {
        let Some(group) = group_span_of(&used.start).filter(|group| group.covers(&used)) else { continue };
        let extent = in_groups.entry(group).or_insert_with(|| used.clone());
        *extent = Span::new(used.start.min(extent.start.clone()), used.end.max(extent.end.clone()));
    }
    let written = footprint.written_span().filter(|_| !planted("cut-through-writes"));
    let whole = written.into_iter().chain(in_groups.into_values()).map(|span| (span, work));
    let requests = footprint.reads.iter().map(|span| (span.clone(), 1));
    whole.chain(requests).filter(|(span, _)| span.single_key().is_none()).collect()
}

impl<'a> SplitPointAnalysis<'a> {
    fn new(sample: &'a [RangeFootprint], warm: u64) -> SplitPointAnalysis<'a> {
        let mut touches = Vec::new();
        for (transaction, footprint) in sample.iter().enumerate() {
            let reads = footprint.reads.iter().map(|span| (span.start.as_slice(), 1));
            let all = reads.chain(footprint.writes.first().map(|key| (key.as_slice(), COMMIT_COST_IN_READS)));
            touches.extend(all.map(|(key, work)| SampledAccess {
                key,
                transaction,
                gateway: footprint.gateway,
                work,
                before: 0,
            }));
        }
        touches.indirect_sort_by(|one, other| one.key.cmp(other.key));
        let mut work = 0;
        for touch in &mut touches {
            touch.before = work;
            work += touch.work;
        }
        SplitPointAnalysis { sample, warm, touches, bonds: sample.iter().flat_map(spans_to_keep_whole).collect(), work }
    }

    fn work_before_key(&self, key: &[u8]) -> u64 {
        self.touches.get(self.touches.partition_point(|touch| touch.key < key)).map_or(self.work, |touch| touch.before)
    }

    /// The ascending `candidates` that break few bonds.
    fn filter_cheap_splits(&self, candidates: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
        let mut cuts: Vec<Vec<u8>> = Vec::new();
        for key in candidates.into_iter().take(MAX_SPLIT_POINTS) {
            let (last, below) = (cuts.last().map_or(&[][..], Vec::as_slice), self.work_before_key(&key));
            let lighter = below.saturating_sub(self.work_before_key(last)).min(self.work - below);
            let broken = self.bonds.iter().filter(|(span, _)| splits_span(&key, span) && !splits_span(last, span));
            if lighter > 0 && 3 * broken.map(|(_, work)| work).sum::<u64>() <= lighter {
                cuts.push(key);
            }
        }
        cuts
    }

    /// The touches of each group, and of each stretch outside of groups.
    fn accesses_by_group(&self) -> impl Iterator<Item = &[SampledAccess<'a>]> {
        let group = |touch: &SampledAccess| {
            TableKeyPrefix::parse(touch.key).map(|it| it.0).filter(|it| TableKeyPrefix::is_group(*it))
        };
        self.touches.chunk_by(move |one, other| group(one) == group(other))
    }

    fn splits_between_groups(&self) -> Vec<Vec<u8>> {
        let is_warm = |touches: &&[SampledAccess]| {
            let transactions = BTreeSet::from_iter(touches.iter().map(|touch| touch.transaction));
            touches.len() as u64 >= self.warm && transactions.len() >= MIN_WARM_GROUP_SAMPLES
        };
        let warm = Vec::from_iter(
            self.accesses_by_group().filter(is_warm).map(|touches| (touches[0].key, main_caller(touches))),
        );
        let apart = warm.windows(2).filter(|pair| pair[0].1.is_none() || pair[0].1 != pair[1].1);
        let boundary = |left, right| group_span_of(right).map(|it| it.start).or_else(|| Some(group_span_of(left)?.end));
        apart.filter_map(|pair| boundary(pair[0].0, pair[1].0)).collect()
    }

    fn splits_between_callers(&self) -> Vec<Vec<u8>> {
        let mut rest = self.touches.as_slice();
        let mut cuts = Vec::new();
        // The caller and the last key of the run before.
        let mut before = None::<(NodeId, &[u8])>;
        while let Some(CallerRun { caller, length, votes }) = leading_caller_run(rest) {
            let run;
            (run, rest) = rest.split_at(length);
            if votes < KEY_RUN_MIN_VOTES_AND_PENALTY.0
                || (length as u64) < self.warm
                || !is_stationary(&Vec::from_iter(run))
            {
                continue;
            }
            let first = run[0].key;
            if let Some((_, last)) = before.filter(|(former, _)| *former != caller) {
                let group = group_span_of(first).filter(|group| !group.contains(last));
                cuts.push(group.map_or_else(|| separator(last, first), |group| group.start));
            }
            before = run.last().map(|last| (caller, last.key));
        }
        cuts
    }

    /// Whether most requests come from nodes that each pass through their keys. A block of a sequence can outlast the sample.
    fn has_key_drift(&self) -> bool {
        let mut by_gateway: BTreeMap<NodeId, Vec<&SampledAccess>> = BTreeMap::new();
        self.touches.iter().for_each(|touch| by_gateway.entry(touch.gateway).or_default().push(touch));
        let drifting = by_gateway.into_values().filter(|touches| {
            let transactions = BTreeSet::from_iter(touches.iter().map(|touch| touch.transaction));
            transactions.len() >= MIN_KEY_DRIFT_SAMPLES && !is_stationary(touches)
        });
        2 * drifting.map(|touches| touches.len()).sum::<usize>() > self.touches.len()
    }

    fn even_work_splits(&self) -> Vec<(Vec<u8>, f64)> {
        let step = self.work
            / (self.touches.len() as u64 / MAX_STEPS_AND_MIN_STEP_REQUESTS.1)
                .clamp(1, MAX_STEPS_AND_MIN_STEP_REQUESTS.0);
        let is_older = |touch: &SampledAccess| touch.transaction < self.sample.len() / 2;
        let mut halves = [0; 2];
        self.touches.iter().for_each(|touch| halves[usize::from(is_older(touch))] += touch.work);
        let (mut keys, mut next, mut passed) = (Vec::new(), step, [0; 2]);
        for touches in self.accesses_by_group() {
            let group = group_span_of(touches[0].key);
            // A group is cut only when it is nearly alone in its range.
            let is_open = group.is_none() || 4 * touches.len() >= 3 * self.touches.len();
            for (at, touch) in touches.iter().enumerate() {
                let is_boundary = at == 0 || (is_open && touches[at - 1].key < touch.key);
                if touch.before >= next && is_boundary && is_stable_split(passed, halves) {
                    let start = group.as_ref().filter(|_| at == 0).map_or(touch.key, |group| group.start.as_slice());
                    keys.push(start.to_vec());
                    next = touch.before + step;
                }
                passed[usize::from(is_older(touch))] += touch.work;
            }
        }
        let with_share = |key: Vec<u8>| {
            let share = self.work_before_key(&key) as f64 / self.work as f64;
            (key, share)
        };
        self.filter_cheap_splits(keys).into_iter().map(with_share).collect()
    }

    /// The small, warm and hardly written tables that a copy would serve, each with the number of nodes that read it much. A
    /// transaction that reads only one key would exchange that request for a closed timestamp, so such tables are better spread.
    fn copyable_lookup_tables(&self, range: &Span, bytes: &dyn Fn(&Span) -> u64) -> Vec<(Span, usize)> {
        let mut tables: BTreeMap<Span, TableAccessStats> = BTreeMap::new();
        for footprint in self.sample {
            let is_single =
                footprint.writes.is_empty() && matches!(&footprint.reads[..], [it] if it.single_key().is_some());
            for table in footprint.reads.iter().filter_map(|read| table_span_of(&read.start)) {
                let used = tables.entry(table).or_default();
                *used.reads.entry(footprint.gateway).or_default() += 1;
                used.single_reads += u64::from(is_single);
            }
            for table in BTreeSet::from_iter(footprint.writes.iter().filter_map(|key| table_span_of(key))) {
                tables.entry(table).or_default().writers += 1;
            }
        }
        let lookup = |(table, used): (Span, TableAccessStats)| {
            let (reads, table) = (used.reads.values().sum::<u64>(), table.intersect(range)?);
            let readers = used.reads.values().filter(|reads| **reads >= self.warm).count();
            let is_lookup =
                readers > 0 && used.writers * READ_MOSTLY_READS_PER_WRITER <= reads && 2 * used.single_reads < reads;
            (is_lookup && bytes(&table) <= MAX_COPIED_RANGE_BYTES).then_some((table, readers))
        };
        tables.into_iter().filter_map(lookup).collect()
    }

    /// The cuts that part a lookup table from the writes and the bulk on either side. There are none if the commits that would then
    /// span two ranges lose more than the copies save, or if the table belongs to the group that they write.
    fn splits_around_table(&self, table: &Span, range: &Span, bytes: &dyn Fn(&Span) -> u64) -> Vec<Vec<u8>> {
        let count = |suffers: &dyn Fn(&RangeFootprint) -> bool| self.sample.iter().filter(|it| suffers(it)).count();
        let group = group_span_of(&table.start);
        let in_group = count(&|it| group.as_ref().is_some_and(|group| it.writes.iter().any(|key| group.contains(key))));
        let astride = count(&|it| it.commits_alone && it.written_span().is_some_and(|written| written.covers(table)));
        let is_many = |transactions: usize| 10 * transactions >= self.sample.len();
        if is_many(in_group)
            || is_many(astride) && astride as u64 * CROSS_RANGE_COMMIT_COST > self.requests_saved_by_copies(table)
        {
            return Vec::new();
        }
        // A small side that is not written would be merged back.
        let hinders = |side: &Span| {
            let is_written = self.sample.iter().flat_map(|it| &it.writes).any(|key| side.contains(key));
            side.start < side.end && (is_written || bytes(side) > MAX_CONTENT_BYTES as u64)
        };
        let left = hinders(&Span::new(range.start.clone(), table.start.clone())).then(|| table.start.clone());
        let right = hinders(&Span::new(table.end.clone(), range.end.clone())).then(|| table.end.clone());
        left.into_iter().chain(right).collect()
    }

    /// The requests that copies of a table would save. A transaction still needs a closed timestamp, and one node can lead the range.
    fn requests_saved_by_copies(&self, table: &Span) -> u64 {
        let mut saved: BTreeMap<NodeId, u64> = BTreeMap::new();
        for footprint in self.sample {
            let reads = footprint.reads.iter().filter(|read| table.contains(&read.start)).count() as u64;
            *saved.entry(footprint.gateway).or_default() += reads.saturating_sub(1);
        }
        saved.values().sum::<u64>() - saved.values().max().unwrap_or(&0)
    }
}

/// The node that has sent two thirds of these requests.
fn main_caller(touches: &[SampledAccess]) -> Option<NodeId> {
    let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
    touches.iter().for_each(|touch| *counts.entry(touch.gateway).or_default() += 1);
    counts.into_iter().find(|(_, count)| 3 * count >= 2 * touches.len()).map(|(node, _)| node)
}

/// Neighbouring keys that mostly one node uses.
struct CallerRun {
    caller: NodeId,
    /// The number of its touches.
    length: usize,
    votes: i64,
}

/// The prefix in which the caller of the first key has most votes. It ends between two keys, or a key that all nodes
/// use could pass for one node's. Neighbouring requests of one transaction vote once.
fn leading_caller_run(touches: &[SampledAccess]) -> Option<CallerRun> {
    let mut keys = touches.chunk_by(|one, other| one.key == other.key).peekable();
    let first = *keys.peek()?;
    let caller = main_caller(first).unwrap_or(first[0].gateway);
    let mut best = CallerRun { caller, length: first.len(), votes: 0 };
    let mut votes = 0;
    let mut length = 0;
    for key in keys {
        for touch in key {
            if length == 0 || touches[length - 1].transaction != touch.transaction {
                votes += if touch.gateway == caller { 1 } else { -KEY_RUN_MIN_VOTES_AND_PENALTY.1 };
            }
            length += 1;
        }
        if votes <= 0 {
            break;
        }
        if votes >= best.votes {
            best = CallerRun { caller, length, votes };
        }
    }
    Some(best)
}

/// Whether the older and the newer half of these touches, in key order, overlap. Each node passes through its own block of a sequence,
/// and cuts between such blocks would only leave idle ranges behind, without end.
fn is_stationary(run: &[&SampledAccess]) -> bool {
    let mut places = Vec::from_iter(run.iter().map(|touch| touch.transaction));
    places.sort_unstable();
    let middle = places[places.len() / 2];
    let quartiles = |is_older: bool| {
        let keys = Vec::from_iter(run.iter().filter(|it| (it.transaction < middle) == is_older).map(|it| it.key));
        keys.get(keys.len() / 4).copied().zip(keys.get(3 * keys.len() / 4).copied())
    };
    quartiles(true).zip(quartiles(false)).is_some_and(|(older, newer)| older.0 <= newer.1 && newer.0 <= older.1)
}

/// Whether a cut divides the older and the newer half of the sample alike, with `passed` of their work before it. One through
/// ascending keys does not, and would soon have all of the load on one side.
fn is_stable_split(passed: [u64; 2], halves: [u64; 2]) -> bool {
    let [one, other] = [0, 1].map(|half| passed[half] as f64 / halves[half].max(1) as f64);
    one.min(other) > 0.0 && one.max(other) < 1.0 && (one - other).abs() <= 0.25
}
