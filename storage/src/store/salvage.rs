//! Builds one store that holds the whole keyspace out of the stopped stores that survive a lost quorum.
//!
//! ```text
//!   n1   r4 [a, z) generation 1                   missed two splits
//!   n2   r4 [a, f) generation 2   r6 [m, z) generation 3
//!   ──►  [a, f) from n2   [f, m) from n1, outdated   [m, z) from n2
//! ```
//! Every survivor first applies its whole log: an entry that it does not know to be committed may have been acknowledged. Keys that
//! a replica cannot read come from the next older one.
//!
//! Invariant: the replicas of the target change in one batch, at the end, so an interrupted run can be repeated.

use super::Applier;
use super::event::{ApplyResult, ApplyTask, RangeChange};
use super::merges::FOR_GOOD;
use super::peer::apply_entry;
use crate::engine::{Pairs, without};
use crate::keys::{CATALOG_PREFIX, unescape_terminated};
use crate::log::{GroupAppend, LogBatch};
use crate::range::delete_data;
use crate::range::local;
use crate::{Engine, Error, FIRST_USER_RANGE, Keyspace, LogStore, NodeId, Op, RangeDescriptor, RangeId, Span};
use std::cmp::Reverse;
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

/// Divides the keyspace among the newest readable replicas of the survivors, in key order, and also at `cuts`, which include its two
/// ends. Writes nothing.
///
/// # Errors
/// A survivor cannot be read.
pub fn pieces(survivors: &[Survivor], cuts: &[&[u8]]) -> Result<Vec<Piece>, Error> {
    let (mut replicas, mut last_resort) = (Vec::new(), Vec::new());
    for (at, survivor) in survivors.iter().enumerate() {
        let damage = survivor.engine.damage();
        for state in local::load_all(survivor.engine.as_ref())?.into_values() {
            let Some(range) = state.descriptor else { continue };
            let is_sound = !damage.iter().any(|table| table.concerns(&range.span));
            let age = (range.generation, state.applied.term, state.applied.index, is_sound, Reverse(at));
            let whole = vec![range.span.clone()];
            let readable = match if is_sound { None } else { survivor.unreadable(&range.span)? } {
                None => whole,
                Some(hole) if range.id >= FIRST_USER_RANGE => without(whole, &hole),
                // The system's ranges are never divided. Directory and oracle can be rebuilt, but the catalog cannot.
                Some(_) => {
                    last_resort.extend((range.span.start == [CATALOG_PREFIX]).then(|| (age, whole, at, range)));
                    continue;
                }
            };
            replicas.push((age, readable, at, range));
        }
    }
    // Oldest first, so that newer replicas overwrite older ones. Among equals the first sound survivor wins: it needs no copy.
    [&mut last_resort, &mut replicas].into_iter().for_each(|list| list.sort_by_key(|(age, ..)| *age));
    let parts = || {
        let all = last_resort.iter().chain(&replicas);
        all.flat_map(|(_, spans, at, range)| spans.iter().map(move |span| (span, *at, range)))
    };
    let mut bounds: BTreeMap<&[u8], _> = cuts.iter().map(|cut| (*cut, None)).collect();
    bounds.extend(parts().flat_map(|(span, ..)| [(&*span.start, None), (&*span.end, None)]));
    for (span, at, range) in parts() {
        bounds.range_mut(&*span.start..&*span.end).for_each(|(_, source)| *source = Some((at, range.clone())));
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

/// The key of the last pair before a damaged block, or `edge` if there is no such pair; `None` if all pairs can be read.
fn before_damage(pairs: Pairs<'_>, keyspace: Keyspace, edge: &[u8]) -> Result<Option<Vec<u8>>, Error> {
    let mut last = None;
    for pair in pairs {
        match pair {
            Ok((key, _)) => last = Some(key),
            Err(Error::DamagedTable(_)) => {
                let key = last.and_then(|key| match keyspace {
                    Keyspace::History | Keyspace::Record => unescape_terminated(&key).map(|(key, _)| key),
                    Keyspace::Data | Keyspace::Lock | Keyspace::Local => Some(key.to_vec()),
                });
                return Ok(Some(key.unwrap_or_else(|| edge.to_vec())));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

impl Survivor {
    /// Reads all tables, so that the engine knows the damaged ones; `now` is in microseconds since 1970.
    ///
    /// # Errors
    /// What the engine fails with.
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
    /// What the engine fails with.
    pub fn is_damaged(&self) -> Result<bool, Error> {
        let states = local::load_all(self.engine.as_ref())?;
        let has_lost = states.values().any(|state| state.lost.is_some() && state.replica.is_none());
        Ok(has_lost || !self.engine.damage().is_empty())
    }

    /// The keys of `span` that enclose all its damaged blocks, if it has any. The readable keys at the edges are among them,
    /// since their older versions may lie in a block.
    fn unreadable(&self, span: &Span) -> Result<Option<Span>, Error> {
        let mut hole: Option<Span> = None;
        for keyspace in Keyspace::BY_KEY {
            let keys = span.in_keyspace(keyspace);
            let Some(start) = before_damage(self.engine.scan(keyspace, &keys), keyspace, &span.start)? else {
                continue;
            };
            let last = before_damage(self.engine.scan_reverse(keyspace, &keys), keyspace, &span.end)?;
            let end = Span::point(&last.unwrap_or_else(|| span.end.clone()).max(start.clone())).end;
            hole = Some(match hole {
                Some(hole) => Span::new(hole.start.min(start), hole.end.max(end)),
                None => Span::new(start, end),
            });
        }
        Ok(hole)
    }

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
    use crate::engine::{Damage, MemoryEngine};
    use crate::log::MemoryLog;

    fn survivor(ranges: &[(u64, &str, &str, u64)]) -> Survivor {
        survivor_in(Arc::new(MemoryEngine::new()), ranges)
    }

    fn survivor_in(engine: Arc<MemoryEngine>, ranges: &[(u64, &str, &str, u64)]) -> Survivor {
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

    #[test]
    fn keys_in_a_damaged_block_come_from_an_older_replica_or_are_lost() {
        let engine = Arc::new(MemoryEngine::new());
        let row = |key: &str| Op::Put { keyspace: Keyspace::Data, key: key.into(), value: Vec::new() };
        engine.write(["b", "c", "d", "e", "f"].map(row).into()).unwrap();
        engine.rot(Damage { table: 1, keyspace: Keyspace::Data, spans: vec![Span::new("a", "z")] }, Span::point(b"d"));
        let survivors = [survivor_in(engine, &[(4, "a", "z", 2)]), survivor(&[(4, "a", "z", 1)])];
        survivors[0].scrub(1).unwrap();
        for (count, middle) in [(2, Some(1)), (1, None)] {
            let found = pieces(&survivors[..count], &[b"a", b"z"]).unwrap().into_iter();
            let found: Vec<_> = found.map(|piece| (piece.span.start, piece.source.map(|(at, _)| at))).collect();
            assert_eq!(found, [(b"a".to_vec(), Some(0)), (b"c".to_vec(), middle), (b"e\0".to_vec(), Some(0))]);
        }
    }
}
