//! Builds one store that holds the whole keyspace out of the stopped stores that survive a lost quorum.
//!
//! ```text
//!   n1   r4 [a, z) generation 1                   missed two splits
//!   n2   r4 [a, f) generation 2   r6 [m, z) generation 3
//!   ──►  [a, f) from n2   [f, m) from n1, outdated   [m, z) from n2
//! ```
//! Every survivor first applies its whole log: an entry that it does not know to be committed may have been acknowledged.
//!
//! Invariant: the replicas of the target change in one batch, at the end, so an interrupted run can be repeated.

use super::Applier;
use super::event::{ApplyResult, ApplyTask, RangeChange};
use super::merges::FOR_GOOD;
use super::peer::apply_entry;
use crate::log::{GroupAppend, LogBatch};
use crate::range::delete_data;
use crate::range::local;
use crate::{Engine, Error, Keyspace, LogStore, NodeId, Op, RangeDescriptor, RangeId, Span};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Bytes of entries that are applied at a time.
const REPLAY_BYTES: u64 = 4 << 20;

/// A stopped store.
pub struct Survivor {
    /// Its node.
    pub node: NodeId,
    /// Its state.
    pub engine: Arc<dyn Engine>,
    /// Its Raft log.
    pub log: Arc<dyn LogStore>,
}

/// A span, and the newest replica that holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// The keys.
    pub span: Span,
    /// The survivor's position in the list, and its descriptor; `None` if no replica survives.
    pub source: Option<(usize, RangeDescriptor)>,
}

/// Divides the keyspace among the newest replicas of the survivors, in key order, and also at `cuts`, which include its two
/// ends. Writes nothing.
///
/// # Errors
/// A survivor cannot be read.
pub fn pieces(survivors: &[Survivor], cuts: &[&[u8]]) -> Result<Vec<Piece>, Error> {
    let mut replicas = Vec::new();
    for (at, survivor) in survivors.iter().enumerate() {
        let states = local::load_all(survivor.engine.as_ref())?.into_values();
        replicas.extend(states.filter_map(|state| Some((at, state.descriptor?, state.applied))));
    }
    let damage: Vec<_> = survivors.iter().map(|survivor| survivor.engine.damage()).collect();
    let is_sound = |at: usize, range: &RangeDescriptor| !damage[at].iter().any(|table| table.concerns(&range.span));
    // Oldest first, so that newer replicas overwrite older ones. Among equals the first sound survivor wins: it needs no copy.
    replicas.sort_by_key(|(at, range, applied)| {
        (range.generation, applied.term, applied.index, is_sound(*at, range), std::cmp::Reverse(*at))
    });
    let spans = replicas.iter().map(|(_, range, _)| &range.span);
    let mut bounds: BTreeMap<&[u8], _> = spans.flat_map(|span| [(&*span.start, None), (&*span.end, None)]).collect();
    bounds.extend(cuts.iter().map(|cut| (*cut, None)));
    for (at, range, _) in &replicas {
        bounds
            .range_mut(&*range.span.start..&*range.span.end)
            .for_each(|(_, source)| *source = Some((*at, range.clone())));
    }
    let pieces = bounds.iter().zip(bounds.keys().skip(1));
    Ok(pieces.map(|((start, source), end)| Piece { span: Span::new(*start, *end), source: source.clone() }).collect())
}

/// One pass over the logs of a survivor.
struct Replay<'a> {
    applier: Applier,
    /// The last index to apply in each range.
    limit: &'a dyn Fn(RangeId) -> Result<u64, Error>,
    done: BTreeSet<RangeId>,
}

/// The range that a replica becomes by the entry before which the applier has parked it, if it has.
fn absorbing(mut results: Vec<ApplyResult>) -> Option<Arc<RangeDescriptor>> {
    let ApplyResult::Entries { mut changes, .. } = results.pop()? else { return None };
    let RangeChange::Absorbing { merged, .. } = changes.pop()? else { return None };
    Some(merged)
}

impl Survivor {
    /// Applies what the log knows to be committed, as a start would. After a crash the engine may be far behind that.
    ///
    /// # Errors
    /// What log or engine fail with.
    pub fn apply_committed(&self) -> Result<(), Error> {
        self.apply_up_to(|range| Ok(self.log.hard_state(range)?.map_or(0, |state| state.commit)))
    }

    /// Applies every entry of the log, committed or not. The store must never take part in its old groups again.
    ///
    /// # Errors
    /// What log or engine fail with.
    pub fn apply_whole_log(&self) -> Result<(), Error> {
        self.apply_up_to(|_| Ok(u64::MAX))
    }

    fn apply_up_to(&self, limit: impl Fn(RangeId) -> Result<u64, Error>) -> Result<(), Error> {
        let applier = Applier::new(self.node, self.engine.clone(), self.log.clone(), Arc::default());
        let mut replay = Replay { applier, limit: &limit, done: BTreeSet::new() };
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

    fn replay(&self, replay: &mut Replay<'_>, range: RangeId) -> Result<(), Error> {
        if !replay.done.insert(range) {
            return Ok(());
        }
        let (applied, limit) = (local::load(self.engine.as_ref(), range)?.applied, (replay.limit)(range)?);
        let Some((first, last)) = self.log.bounds(range)? else { return Ok(()) };
        if (first..=last).contains(&applied.index) {
            let entry = self.log.entries(range, applied.index, applied.index + 1, u64::MAX)?;
            if entry.first().is_none_or(|entry| entry.term != applied.term) {
                // An image has replaced this log.
                return Ok(());
            }
        }
        let (mut next, last) = (applied.index + 1, last.min(limit));
        while next <= last {
            let entries = self.log.entries(range, next, last + 1, REPLAY_BYTES)?;
            next += entries.len() as u64;
            let entries = entries.into_iter().map(|entry| apply_entry(entry, None)).collect();
            let mut task = ApplyTask::Entries { range, serial: 0, entries, awaited: false };
            while let Some(merged) = absorbing(replay.applier.apply(vec![task])?) {
                if !self.make_room(replay, &merged)? {
                    return Ok(());
                }
                task = ApplyTask::Resume { range };
            }
        }
        Ok(())
    }

    /// Destroys the replicas whose keys `merged` absorbs, as a running store does; `false` if one of them is newer.
    fn make_room(&self, replay: &mut Replay<'_>, merged: &RangeDescriptor) -> Result<bool, Error> {
        loop {
            let mut held = local::load_all(self.engine.as_ref())?.into_values().filter_map(|state| state.descriptor);
            match held.find(|held| held.id != merged.id && held.span.overlaps(&merged.span)) {
                None => return Ok(true),
                Some(held) if !merged.supersedes(&held) => return Ok(false),
                // The log of that range may split off ranges that are not absorbed.
                Some(held) if !replay.done.contains(&held.id) => self.replay(replay, held.id)?,
                Some(held) => {
                    replay.applier.apply(vec![ApplyTask::Destroy { range: held.id, smallest: FOR_GOOD }])?;
                    let jobs = replay.applier.take_jobs();
                    replay.applier.background().run(jobs)?;
                }
            }
        }
    }

    /// Replaces the data of `span` by that of another survivor, or by nothing.
    ///
    /// # Errors
    /// What the engines fail with.
    pub fn replace_data(&self, span: &Span, source: Option<&Survivor>) -> Result<(), Error> {
        delete_data(self.engine.as_ref(), span)?;
        let Some(source) = source else { return Ok(()) };
        let mut writes = Keyspace::BY_KEY.into_iter().flat_map(|keyspace| {
            let pairs = source.engine.scan(keyspace, &span.in_keyspace(keyspace));
            pairs.map(move |pair| {
                pair.map(|(key, value)| vec![Op::Put { keyspace, key: key.into(), value: value.into() }])
            })
        });
        self.engine.ingest(&mut writes)
    }

    /// Forgets all replicas and their logs, and begins `ranges` on the data that is there. `more` joins the same batch.
    ///
    /// # Errors
    /// What log or engine fail with.
    pub fn restart_with(&self, ranges: &[RangeDescriptor], more: Vec<Op>) -> Result<(), Error> {
        let groups = self.log.groups()?.into_iter().map(|range| GroupAppend { reset: true, ..GroupAppend::new(range) });
        self.log.append(LogBatch { groups: groups.collect(), ..LogBatch::default() }, true)?;
        let old = self.engine.scan(Keyspace::Local, &Span::all());
        let old = old.map(|pair| Ok(Op::Delete { keyspace: Keyspace::Local, key: pair?.0.into() }));
        let mut ops = old.collect::<Result<Vec<Op>, Error>>()?;
        for range in ranges {
            ops.extend(range.replica_on(self.node).into_iter().flat_map(|own| local::put_new(range, own.replica)));
        }
        ops.extend(more);
        self.engine.write(ops)?;
        self.engine.persist()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ReplicaId;
    use crate::engine::MemoryEngine;
    use crate::log::MemoryLog;

    fn survivor(ranges: &[(u64, &str, &str, u64)]) -> Survivor {
        let engine = Arc::new(MemoryEngine::new());
        for &(id, start, end, generation) in ranges {
            let (id, span, next_replica) = (RangeId(id), Span::new(start, end), ReplicaId(2));
            let range = RangeDescriptor { id, span, generation, conf_ver: 1, replicas: Vec::new(), next_replica };
            engine.write(local::put_new(&range, ReplicaId(1)).into()).unwrap();
        }
        Survivor { node: NodeId(1), engine, log: Arc::new(MemoryLog::new()) }
    }

    #[test]
    fn each_key_comes_from_the_newest_replica_that_holds_it() {
        let survivors = [survivor(&[(4, "a", "x", 1)]), survivor(&[(4, "a", "f", 2), (6, "m", "x", 3)])];
        let found = pieces(&survivors, &[b"a", b"z"]).unwrap().into_iter();
        let found: Vec<_> = found.map(|piece| (piece.span.start[0], piece.source.map(|(at, _)| at))).collect();
        assert_eq!(found, [(b'a', Some(1)), (b'f', Some(0)), (b'm', Some(1)), (b'x', None)]);
    }
}
