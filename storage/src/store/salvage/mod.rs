//! Builds one store that holds the whole keyspace out of the stopped stores that survive a lost quorum.
//!
//! Every survivor first applies its whole log: an entry that it does not know to be committed may have been acknowledged.
//! `pieces.rs` then decides which survivor each key comes from.
//!
//! Invariant: the replicas of the target change in one batch, at the end, so an interrupted run can be repeated.

mod pieces;

pub use pieces::{SalvagePatch, SalvagedSpan, assign_spans};

use super::Applier;
use super::event::{ApplyResult, ApplyTask, RangeChange};
use super::replica::merges::ABSORBED_TOMBSTONE_ID;
use super::replica::peer::apply_entry;
use crate::engine::subtract_span;
use crate::log::{GroupAppend, LogBatch};
use crate::range::local;
use crate::{Engine, Error, Keyspace, LogStore, NodeId, Op, RangeDescriptor, RangeId, Span};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Bytes of entries that are applied at a time.
const REPLAY_BATCH_BYTES: u64 = 4 << 20;

/// A stopped store.
pub struct SurvivingStore {
    /// The store's node.
    pub node: NodeId,
    /// The store's engine.
    pub engine: Arc<dyn Engine>,
    /// The store's Raft log.
    pub log: Arc<dyn LogStore>,
}

/// One pass over the logs of a survivor.
struct LogReplayPass<'a> {
    applier: Applier,
    /// The last index to apply in each range.
    limit: &'a dyn Fn(RangeId) -> Result<u64, Error>,
    done: BTreeSet<RangeId>,
}

/// If the applier has stopped a replica before it absorbs a neighbour, returns the descriptor of the merged range.
fn pending_merge_descriptor(mut results: Vec<ApplyResult>) -> Option<Arc<RangeDescriptor>> {
    let ApplyResult::Entries { mut changes, .. } = results.pop()? else { return None };
    let RangeChange::Absorbing { merged, .. } = changes.pop()? else { return None };
    Some(merged)
}

impl SurvivingStore {
    /// Applies the entries that the log knows to be committed, as a start would. After a crash the engine may be far
    /// behind.
    ///
    /// # Errors
    /// Any error of the log or the engine.
    pub fn apply_committed(&self) -> Result<(), Error> {
        self.apply_up_to(|range| Ok(self.log.hard_state(range)?.map_or(0, |state| state.commit)))
    }

    /// Applies every entry of the log, committed or not. The store must never take part in its old groups again.
    ///
    /// # Errors
    /// Any error of the log or the engine.
    pub fn apply_whole_log(&self) -> Result<(), Error> {
        self.apply_up_to(|_| Ok(u64::MAX))
    }

    fn apply_up_to(&self, limit: impl Fn(RangeId) -> Result<u64, Error>) -> Result<(), Error> {
        let applier = Applier::new(self.node, self.engine.clone(), self.log.clone(), Arc::default());
        let mut replay = LogReplayPass { applier, limit: &limit, done: BTreeSet::new() };
        // Splits among the entries add ranges, which have logs of their own.
        loop {
            let mut states = local::load_all(self.engine.as_ref())?;
            states.retain(|range, state| state.descriptor.is_some() && !replay.done.contains(range));
            if states.is_empty() {
                return replay.applier.persist();
            }
            states.into_keys().try_for_each(|range| self.replay(&mut replay, range))?;
        }
    }

    fn replay(&self, replay: &mut LogReplayPass<'_>, range: RangeId) -> Result<(), Error> {
        if !replay.done.insert(range) {
            return Ok(());
        }
        let (applied, limit) = (local::load(self.engine.as_ref(), range)?.applied, (replay.limit)(range)?);
        let Some((first, last)) = self.log.bounds(range)? else { return Ok(()) };
        if (first..=last).contains(&applied.index) {
            let entry = self.log.entries(range, applied.index, applied.index + 1, u64::MAX)?;
            if entry.first().is_none_or(|entry| entry.term != applied.term) {
                // A snapshot has replaced this log.
                return Ok(());
            }
        }
        let (mut next, last) = (applied.index + 1, last.min(limit));
        while next <= last {
            let entries = self.log.entries(range, next, last + 1, REPLAY_BATCH_BYTES)?;
            next += entries.len() as u64;
            let entries = entries.into_iter().map(|entry| apply_entry(entry, None)).collect();
            let mut task = ApplyTask::Entries { range, serial: 0, entries, awaited: false };
            while let Some(merged) = pending_merge_descriptor(replay.applier.apply(vec![task])?) {
                if !self.clear_span_for_merge(replay, &merged)? {
                    return Ok(());
                }
                task = ApplyTask::Resume { range };
            }
        }
        Ok(())
    }

    /// Destroys the replicas whose keys `merged` absorbs, as a running store does; `false` if one of them is newer.
    fn clear_span_for_merge(&self, replay: &mut LogReplayPass<'_>, merged: &RangeDescriptor) -> Result<bool, Error> {
        loop {
            let mut held = local::load_all(self.engine.as_ref())?.into_values().filter_map(|state| state.descriptor);
            match held.find(|held| held.id != merged.id && held.span.overlaps(&merged.span)) {
                None => return Ok(true),
                Some(held) if !merged.supersedes(&held) => return Ok(false),
                // The log of that range may split off ranges that are not absorbed.
                Some(held) if !replay.done.contains(&held.id) => self.replay(replay, held.id)?,
                Some(held) => {
                    replay
                        .applier
                        .apply(vec![ApplyTask::Destroy { range: held.id, smallest: ABSORBED_TOMBSTONE_ID }])?;
                    let jobs = replay.applier.take_jobs();
                    replay.applier.background().run(jobs)?;
                }
            }
        }
    }

    /// Reads all tables, so that the engine knows the damaged ones; `now` is in microseconds since 1970.
    ///
    /// # Errors
    /// Any error of the engine.
    pub fn scrub(&self, now: u64) -> Result<(), Error> {
        self.engine.begin_scrub(now);
        while self.engine.scrub_progress().left_bytes > 0 {
            self.engine.scrub()?;
        }
        Ok(())
    }

    /// Whether the store may have lost entries to a damaged table, or be unable to apply them.
    ///
    /// # Errors
    /// Any error of the engine.
    pub fn is_damaged(&self) -> Result<bool, Error> {
        let states = local::load_all(self.engine.as_ref())?;
        let has_lost = states.values().any(|state| state.lost.is_some() && state.replica.is_none());
        Ok(has_lost || !self.engine.damage().is_empty())
    }

    /// Copies the data of a piece into this store, the first of `survivors`.
    ///
    /// # Errors
    /// Any error of the engines.
    pub fn take(&self, piece: &SalvagedSpan, survivors: &[SurvivingStore]) -> Result<(), Error> {
        let source = piece.source.as_ref().map(|(at, _)| *at);
        let replace = |keyspaces: &[Keyspace], span: &Span, source: Option<usize>| match source {
            Some(0) => Ok(()),
            _ => self.replace(keyspaces, span, source.map(|at| &survivors[at])),
        };
        let Some(patches) = &piece.patches else { return replace(&Keyspace::RANGE_KEYED, &piece.span, source) };
        replace(&[Keyspace::History, Keyspace::Lock, Keyspace::Record], &piece.span, None)?;
        let readable = patches.iter().fold(vec![piece.span.clone()], |rest, patch| subtract_span(rest, &patch.span));
        readable.iter().try_for_each(|span| replace(&[Keyspace::Data, Keyspace::Values], span, source))?;
        patches.iter().try_for_each(|patch| replace(&[Keyspace::Data, Keyspace::Values], &patch.span, patch.source))?;
        // Only the history referred to these values.
        let mut delete =
            |key: &[u8]| self.engine.write(vec![Op::Delete { keyspace: Keyspace::Values, key: key.to_vec() }]);
        crate::large_value::visit_orphans(self.engine.view().as_ref(), &piece.span, &mut delete)
    }

    fn replace(&self, keyspaces: &[Keyspace], span: &Span, source: Option<&SurvivingStore>) -> Result<(), Error> {
        keyspaces.iter().try_for_each(|keyspace| self.engine.discard(*keyspace, &span.in_keyspace(*keyspace)))?;
        let Some(source) = source else { return Ok(()) };
        let mut writes = keyspaces.iter().copied().flat_map(|keyspace| {
            let pairs = source.engine.scan(keyspace, &span.in_keyspace(keyspace));
            pairs.map(move |pair| {
                pair.map(|(key, value)| vec![Op::Put { keyspace, key: key.into(), value: value.into() }])
            })
        });
        self.engine.ingest(&mut writes)
    }

    /// Drops all replicas and their logs, and creates `ranges` on the existing data. `more` is written in the same
    /// batch.
    ///
    /// # Errors
    /// Any error of the log or the engine.
    pub fn restart_with(&self, ranges: &[RangeDescriptor], more: Vec<Op>) -> Result<(), Error> {
        let groups = self.log.groups()?.into_iter().map(|range| GroupAppend { reset: true, ..GroupAppend::new(range) });
        self.log.append(LogBatch { groups: groups.collect(), ..LogBatch::default() }, true)?;
        let old = self.engine.scan(Keyspace::Local, &Span::all());
        let old = old.map(|pair| Ok(Op::Delete { keyspace: Keyspace::Local, key: pair?.0.into() }));
        let mut ops = old.collect::<Result<Vec<Op>, Error>>()?;
        for range in ranges {
            ops.extend(
                range.replica_on(self.node).into_iter().flat_map(|own| local::put_new_replica(range, own.replica)),
            );
        }
        ops.extend(more);
        self.engine.write(ops)?;
        self.engine.persist()
    }
}
