//! The times of IDs in the oracle's log: the leader writes and prunes them, and looks up what its memory lacks.
//!
//! `time_samples.rs` says when marks are due, and `running_clock.rs` which times they have.
//! `service.rs` lists the keys.

use super::marks::{self, MarksRequest, TimeMarks};
use super::running_clock::{ClockStep, RunningClock, StepKind, StoredTimes};
use super::service::{OracleService, ServedTerm, delete, put};
use super::time_samples::{self, TimeSample, micros};
use super::timeline::Timeline;
use crate::TxnId;
use crate::service::ServiceAnswer;
use bytes::Bytes;
use quorate_storage::keys::{ORACLE_PREFIX, prefix_end};
use quorate_storage::{Feature, Keyspace, ORACLE_RANGE, Op, Role, Span};
use std::cell::Cell;
use std::sync::atomic::Ordering;
use std::time::Duration;

const SAMPLE_PREFIX: [u8; 2] = [ORACLE_PREFIX, b't'];
const STEP_PREFIX: [u8; 2] = [ORACLE_PREFIX, b's'];
const OPEN_BURST_KEY: [u8; 2] = [ORACLE_PREFIX, b'b'];
/// Follows the offset in the value of a step that is a jump.
const JUMP_TAG: u8 = 1;

/// Maximum number of old samples deleted at once.
const MAX_SAMPLES_PRUNED_AT_ONCE: usize = 1000;

impl OracleService {
    /// The clock of a new term, and the writes that close the term before it. No ID of that term is above `newest`.
    pub(super) fn take_over_times(&self, newest: TxnId) -> Option<(RunningClock, Vec<Op>)> {
        let stored = self.read_stored_times()?;
        // Steps in the log prove the version, which this node may not have heard of yet.
        let may_run = !stored.steps.is_empty() || self.shared.peers.store.version().has(Feature::Outages);
        let is_burst_open = stored.burst_end.is_some();
        let mut clock = RunningClock::take_over(stored, self.shared.clock.now_micros());
        let closing = put(&sample_key(clock.latest()), newest.0);
        if may_run {
            clock.start_running(&self.shared.clock, self.counts_downtime());
        }

        // A gap is translated to this closing, which has the IDs whose own marks were lost.
        let keeps_times = self.shared.retention.lock().is_some();
        let mut ops = Vec::new();
        if is_burst_open || keeps_times && may_run && !self.counts_downtime() {
            ops.push(closing);
        }
        if is_burst_open {
            ops.push(delete(&OPEN_BURST_KEY));
        }
        if keeps_times && let Some(last) = clock.unstored_steps().last().copied() {
            ops.extend(clock.unstored_steps().iter().map(put_step));
            // The clock is only used if these writes are applied.
            clock.on_steps_stored(last);
        }
        Some((clock, ops))
    }

    fn read_stored_times(&self) -> Option<StoredTimes> {
        let engine = &self.shared.engine;
        let steps = engine.scan(Keyspace::Data, &Span::prefix(&STEP_PREFIX));
        let steps = steps.map(|pair| self.step_of(pair)).collect::<Option<_>>()?;
        let marks = match engine.scan_reverse(Keyspace::Data, &Span::prefix(&SAMPLE_PREFIX)).next() {
            Some(last) => Some((self.oldest_mark_time()?, self.sample_of(last)?.0)),
            None => None,
        };
        let burst_end = Some(self.read(&OPEN_BURST_KEY)?).filter(|end| *end > 0);
        Some(StoredTimes { steps, marks, burst_end })
    }

    fn oldest_mark_time(&self) -> Option<u64> {
        self.stored_marks(0, u64::MAX, &Cell::new(false)).next().map(|(time, _)| time)
    }

    /// Keeps the time for which the database was closed out of the running time, even without a network.
    pub fn ignore_downtime(&self) {
        self.shared.counts_downtime.store(false, Ordering::Relaxed);
    }

    fn counts_downtime(&self) -> bool {
        self.shared.counts_downtime.load(Ordering::Relaxed)
    }

    /// Records a jump of the wall clock while no IDs are handed out, and leaves the wall clock once the cluster's
    /// version allows it. The node calls this about twice a second.
    pub(crate) fn watch_wall_clock(&self) {
        self.shared.clock.update_correction();
        let store = &self.shared.peers.store;
        let Some(term) = store.view(ORACLE_RANGE).map(|view| view.term) else { return };
        if self.shared.retention.lock().is_none() {
            return;
        }
        let has_new_step = self.with_served_term(term, |serving| {
            self.running_now(serving, store.version().has(Feature::Outages));
            !serving.clock.unstored_steps().is_empty()
        });
        if has_new_step == Some(true) && self.is_leader() {
            let service = self.clone();
            self.shared.peers.tasks.spawn(async move { service.write_marks(term, Vec::new(), Vec::new()).await });
        }
    }

    /// The present time of the marks, with the steps up to date. `may_run` lets a term leave the wall clock.
    fn running_now(&self, serving: &mut ServedTerm, may_run: bool) -> u64 {
        if may_run && !serving.clock.is_running() {
            // The time of this term so far has passed for certain.
            serving.clock.now(&self.shared.clock);
            serving.clock.start_running(&self.shared.clock, false);
        }
        serving.clock.compare_with_wall_clock(&self.shared.clock)
    }

    /// The timeline of a term that is served.
    pub(super) fn timeline(&self, term: u64, may_run: bool) -> Option<Timeline> {
        self.shared.clock.update_correction();
        let (steps, now) = self.with_served_term(term, |serving| {
            let now = self.running_now(serving, may_run);
            (if serving.clock.is_running() { serving.clock.steps().to_vec() } else { Vec::new() }, now)
        })?;
        Some(Timeline::new(&steps, now))
    }

    /// Starts writing an opening and the beginning of a burst. No request waits for them.
    pub(super) fn spawn_mark_write(
        &self,
        term: u64,
        opening: Option<TimeSample>,
        burst: Option<u64>,
        retention: Duration,
    ) {
        let tasks = &self.shared.peers.tasks;
        let service = self.clone();
        tasks.spawn(async move {
            let mut pruned = Vec::new();
            if let Some((now, _)) = opening {
                pruned.extend(service.prune_sample_ops(now, retention).into_iter().flatten());
                pruned.extend(service.prune_step_ops(term).into_iter().flatten());
            }
            service.write_marks(term, Vec::from_iter(opening), pruned).await;
        });
        if let Some(end) = burst {
            tasks.spawn(self.clone().write_marks_during_burst(term, end, retention));
        }
    }

    /// Writes the closings after each spacing, until the burst that is due to end at `end` is over.
    async fn write_marks_during_burst(self, term: u64, end: u64, retention: Duration) {
        let peers = &self.shared.peers;
        let mut next = Some(end);
        while let Some(end) = next.take() {
            peers.runtime.sleep(time_samples::closing_mark_spacing(retention)).await;
            let Some(closings) = self.with_served_term(term, |ServedTerm { past, machine, clock, .. }| {
                let closings =
                    past.unwritten_closing_marks(machine.newest(), time_samples::closing_mark_spacing(retention));
                let now = (!closings.is_empty()).then(|| clock.now(&self.shared.clock));
                next = past.prolong_burst(end, now, retention);
                closings
            }) else {
                return;
            };
            // A slow entry must not delay the next one: commits go on meanwhile.
            let service = self.clone();
            peers.tasks.spawn(async move { service.write_marks(term, closings, Vec::new()).await });
        }
    }

    /// Logs the times of the latest IDs, and the running time. A node calls this when it stops, so that its successor
    /// knows them.
    #[crate::boxed]
    pub async fn write_closing_marks(&self) {
        let Some(retention) = *self.shared.retention.lock() else { return };
        let due = self.shared.state.lock().as_mut().and_then(|ServedTerm { term, machine, past, clock }| {
            let spacing = time_samples::closing_mark_spacing(retention);
            let is_burst_open = past.burst.take().is_some();
            let mut closings = past.unwritten_closing_marks(machine.newest(), spacing);
            // The successor goes on from the last mark, unless it counts the time since then by itself.
            if clock.is_running() && !self.counts_downtime() {
                closings.push((clock.now(&self.shared.clock), machine.newest()));
            }
            (is_burst_open || !closings.is_empty()).then_some((*term, closings))
        });
        if let Some((term, closings)) = due {
            self.write_marks(term, closings, Vec::new()).await;
        }
    }

    /// Writes samples, new steps and the present state of the burst to the log, in one entry with `ops`.
    async fn write_marks(&self, term: u64, samples: Vec<TimeSample>, mut ops: Vec<Op>) {
        let store = &self.shared.peers.store;
        let Some(view) = store.view(ORACLE_RANGE).filter(|view| view.term == term) else { return };
        let due = self.with_served_term(term, |serving| (serving.past.burst, serving.clock.unstored_steps().to_vec()));
        let Some((burst, steps)) = due else { return };
        ops.extend(samples.into_iter().map(|(time, newest)| put(&sample_key(time), newest.0)));
        ops.extend(steps.iter().map(put_step));
        if store.version().has(Feature::Bursts) {
            ops.push(burst.map_or_else(|| delete(&OPEN_BURST_KEY), |end| put(&OPEN_BURST_KEY, end)));
        }
        if ops.is_empty() {
            return;
        }
        if self.propose(&view, ops).await.is_none() {
            tracing::debug!(term, "the time of an ID was not written down");
        } else if let Some(last) = steps.last() {
            self.with_served_term(term, |serving| serving.clock.on_steps_stored(*last));
        }
    }

    /// The deletions of the samples that are older than the retention.
    fn prune_sample_ops(&self, now: u64, retention: Duration) -> Option<Vec<Op>> {
        let kept = now.saturating_sub(micros(retention));
        let held = *self.shared.held.lock();
        // A failed read gives too early a time, which only keeps more.
        let kept = held.map_or(kept, |held| kept.min(self.last_time_of(held, &Cell::new(false))));
        let old = self.shared.engine.scan_reverse(Keyspace::Data, &Span::new(sample_key(0), sample_key(kept)));
        // Keep the newest of the old samples: it answers for the time right after it.
        old.skip(1).take(MAX_SAMPLES_PRUNED_AT_ONCE).map(|pair| pair.ok().map(|(key, _)| delete(&key))).collect()
    }

    /// The deletions of the steps whose samples are gone.
    fn prune_step_ops(&self, term: u64) -> Option<Vec<Op>> {
        if self.with_served_term(term, |serving| serving.clock.steps().len())? < 2 {
            return None;
        }
        let oldest = self.oldest_mark_time()?;
        let outdated = self.with_served_term(term, |serving| serving.clock.remove_steps_before(oldest))?;
        Some(outdated.iter().map(|step| delete(&step_key(step.start))).collect())
    }

    /// The requested marks, with wall times: from this term's memory, and from the log for earlier terms.
    pub(super) async fn marks(&self, request: &MarksRequest) -> ServiceAnswer<TimeMarks> {
        let Some(view) = self.shared.peers.store.view(ORACLE_RANGE) else { return ServiceAnswer::NotLeader(None) };
        match view.role {
            Role::Leader => {}
            Role::Candidate => return ServiceAnswer::NotReady,
            Role::Follower(leader) => return ServiceAnswer::NotLeader(leader),
        }
        if self.ensure_term_is_served(&view).await.is_none() {
            return ServiceAnswer::NotReady;
        }
        let recent = self.with_served_term(view.term, |it| it.past.marks(request.after, it.machine.newest()));
        let Some((recent, timeline)) = recent.zip(self.timeline(view.term, false)) else {
            return ServiceAnswer::NotReady;
        };
        let failed = Cell::new(false);
        let stored = match recent.first() {
            Some((_, id)) if *id <= request.after => None,
            first => {
                let from = self.last_time_of(request.after, &failed);
                let to = first.map_or(u64::MAX, |first| first.0);
                Some(self.stored_marks(from, to, &failed))
            }
        };
        let marks = marks::select_marks(stored.into_iter().flatten().chain(recent), request, &timeline);
        if failed.get() { ServiceAnswer::NotReady } else { ServiceAnswer::Done(marks) }
    }

    /// The samples of the log with a time in `[from, to)`. One that cannot be read ends them, and sets `failed`.
    fn stored_marks(&self, from: u64, to: u64, failed: &Cell<bool>) -> impl Iterator<Item = TimeSample> {
        let span = Span::new(sample_key(from), sample_key(to.max(from)));
        self.shared.engine.scan(Keyspace::Data, &span).map_while(move |pair| {
            failed.set(failed.get() || pair.is_err());
            self.sample_of(pair)
        })
    }

    /// The time of the last sample in the log that is not above `id`, by bisection; 0 if there is none.
    fn last_time_of(&self, id: TxnId, failed: &Cell<bool>) -> u64 {
        let mut low = 0;
        let mut high = u64::MAX;
        while high - low > 1 {
            let middle = low + (high - low) / 2;
            match self.stored_marks(middle, high, failed).next() {
                Some((time, newest)) if newest <= id => low = time,
                _ => high = middle,
            }
        }
        low
    }

    /// The newest ID at a running time in the past: from this term's memory, else from the log. 0 if unknown.
    pub(super) fn newest_at(&self, time: u64, term: u64, newest: TxnId) -> Option<TxnId> {
        let oldest = match self.with_served_term(term, |serving| serving.past.newest_id_at(time, newest))? {
            Ok(id) => return Some(id),
            Err(oldest) => oldest,
        };
        let first = sample_key(0);
        let end = prefix_end(&SAMPLE_PREFIX);
        let split = sample_key(time.saturating_add(1));
        let engine = &self.shared.engine;
        let mut before = engine.scan_reverse(Keyspace::Data, &Span::new(first, split.clone()));
        let Some(before) = before.next() else { return Some(TxnId(0)) };
        let next = match engine.scan(Keyspace::Data, &Span::new(split, end)).next() {
            Some(next) => self.sample_of(next)?.1,
            None => oldest.map_or(newest, |(_, id)| id),
        };
        // The opening of this term's first ID may not be in the log, unlike later marks.
        let next = oldest.map_or(next, |(_, id)| next.min(id));
        Some(time_samples::id_between_marks(self.sample_of(before)?, next, time))
    }

    fn sample_of(&self, pair: Result<(Bytes, Bytes), quorate_storage::Error>) -> Option<TimeSample> {
        let (time, value) = self.time_and_value_of(pair)?;
        Some((time, TxnId(value.as_ref().try_into().ok().map(u64::from_be_bytes)?)))
    }

    fn step_of(&self, pair: Result<(Bytes, Bytes), quorate_storage::Error>) -> Option<ClockStep> {
        let (start, value) = self.time_and_value_of(pair)?;
        let (offset, tag) = value.split_first_chunk::<8>()?;
        let kind = match tag {
            [] => StepKind::Takeover,
            [JUMP_TAG] => StepKind::Jump,
            _ => return None,
        };
        Some(ClockStep { start, offset: i64::from_be_bytes(*offset), kind })
    }

    fn time_and_value_of(&self, pair: Result<(Bytes, Bytes), quorate_storage::Error>) -> Option<(u64, Bytes)> {
        let (key, value) = pair.map_err(|error| self.report_read_failure(error)).ok()?;
        Some((u64::from_be_bytes(*key.last_chunk::<8>()?), value))
    }
}

fn sample_key(time: u64) -> Vec<u8> {
    [SAMPLE_PREFIX.as_slice(), &time.to_be_bytes()].concat()
}

fn step_key(start: u64) -> Vec<u8> {
    [STEP_PREFIX.as_slice(), &start.to_be_bytes()].concat()
}

fn put_step(step: &ClockStep) -> Op {
    let mut value = step.offset.to_be_bytes().to_vec();
    value.extend((step.kind == StepKind::Jump).then_some(JUMP_TAG));
    Op::Put { keyspace: Keyspace::Data, key: step_key(step.start), value }
}
