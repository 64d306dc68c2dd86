//! Decides which survivor each key comes from.
//!
//! ```text
//!   n1   r4 [a, z) generation 1                   missed two splits
//!   n2   r4 [a, f) generation 2   r6 [m, z) generation 3
//!   ──►  [a, f) from n2   [f, m) from n1, outdated   [m, z) from n2
//! ```
//! A replica with an unreadable block contributes only its current rows: older versions, intents and records are useful
//! only when they are complete. If the block has current rows or large values, the keys around it are a *hole*, which
//! older replicas fill.

use super::SurvivingStore;
use crate::engine::{Pairs, subtract_span};
use crate::keys::{local_key, unescape_terminated};
use crate::range::local;
use crate::{Error, FIRST_USER_RANGE, Keyspace, Op, RangeDescriptor, Span, codec};
use bincode::{Decode, Encode};
use quorate_sort::IndirectSort;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The suffix of the local key under which the target keeps the [`ReplicaDamage`] of a replica.
const REPLICA_DAMAGE_SUFFIX: &[u8] = b"harm";

/// A span, and the newest replica that holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SalvagedSpan {
    /// The keys.
    pub span: Span,
    /// The survivor's position in the list, and its descriptor; `None` if no replica survives.
    pub source: Option<(usize, RangeDescriptor)>,
    /// If the source is damaged, the parts of its hole.
    pub patches: Option<Vec<SalvagePatch>>,
}

/// Current rows that the source of their piece cannot read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SalvagePatch {
    /// The keys.
    pub span: Span,
    /// The position of the survivor that has them instead; `None` if they are lost.
    pub source: Option<usize>,
}

/// The damage of a replica that cannot be read completely.
#[derive(Encode, Decode)]
struct ReplicaDamage {
    hole: Option<Span>,
}

impl ReplicaDamage {
    /// Makes the hole enclose `rows`.
    fn widen(&mut self, rows: Span) {
        let hole = self.hole.take().unwrap_or_else(|| rows.clone());
        self.hole = Some(Span::new(hole.start.min(rows.start), hole.end.max(rows.end)));
    }
}

/// The rows of `range` to which a span of large values belongs.
fn rows_of_large_values(values: &Span, range: &Span) -> Span {
    let around = |key: &[u8]| unescape_terminated(key).map_or_else(|| range.clone(), |(row, _)| Span::point(&row));
    Span::new(around(&values.start).start, around(&values.end).end)
}

struct SurvivingReplica {
    at: usize,
    range: RangeDescriptor,
    applied: local::RaftPosition,
    harm: Option<ReplicaDamage>,
}

impl SurvivingReplica {
    fn unreadable_span(&self) -> Option<&Span> {
        self.harm.as_ref()?.hole.as_ref()
    }

    fn readable_spans(&self) -> Vec<Span> {
        self.unreadable_span().into_iter().fold(vec![self.range.span.clone()], subtract_span)
    }
}

/// Divides the keyspace among the newest replicas of the survivors, in key order, and also at `cuts`, which include its two
/// ends. Writes nothing.
///
/// # Errors
/// A survivor cannot be read.
pub fn assign_spans(survivors: &[SurvivingStore], cuts: &[&[u8]]) -> Result<Vec<SalvagedSpan>, Error> {
    let mut replicas = Vec::new();
    for (at, survivor) in survivors.iter().enumerate() {
        replicas.extend(survivor.replicas(at)?);
    }
    // The rows of a system range refer to each other, so they all come from one replica.
    replicas.retain(|it| it.range.id >= FIRST_USER_RANGE || it.unreadable_span().is_none());
    // Oldest first, so that newer replicas overwrite older ones. Among equals the first sound survivor wins: it needs no copy.
    replicas.indirect_sort_by_key(|it| {
        (it.range.generation, it.applied.term, it.applied.index, it.harm.is_none(), Reverse(it.at))
    });
    let patches = |hole: Span| {
        let parts =
            overlay_replica_spans(&replicas, SurvivingReplica::readable_spans, &[&hole.start, &hole.end]).into_iter();
        let inside = parts.filter(|(span, _)| hole.covers(span));
        Vec::from_iter(inside.map(|(span, newest)| SalvagePatch { span, source: newest.map(|it| it.at) }))
    };
    let piece = |(span, newest): (Span, Option<&SurvivingReplica>)| {
        let damaged = newest.filter(|it| it.harm.is_some());
        let patches = damaged
            .map(|it| it.unreadable_span().and_then(|hole| hole.intersect(&span)).map(patches).unwrap_or_default());
        SalvagedSpan { span, source: newest.map(|it| (it.at, it.range.clone())), patches }
    };
    Ok(overlay_replica_spans(&replicas, |it| vec![it.range.span.clone()], cuts).into_iter().map(piece).collect())
}

/// The spans between all `cuts` and all ends of `spans`, each with the last of `replicas` that has it.
fn overlay_replica_spans<'a>(
    replicas: &'a [SurvivingReplica],
    spans: fn(&SurvivingReplica) -> Vec<Span>,
    cuts: &[&[u8]],
) -> Vec<(Span, Option<&'a SurvivingReplica>)> {
    let parts =
        Vec::from_iter(replicas.iter().flat_map(|replica| spans(replica).into_iter().map(move |span| (span, replica))));
    let ends = parts.iter().flat_map(|(span, _)| [&*span.start, &*span.end]);
    let mut bounds: BTreeMap<&[u8], _> = ends.chain(cuts.iter().copied()).map(|key| (key, None)).collect();
    for (span, replica) in &parts {
        bounds.range_mut(&*span.start..&*span.end).for_each(|(_, last)| *last = Some(*replica));
    }
    bounds.iter().zip(bounds.keys().skip(1)).map(|((start, last), end)| (Span::new(*start, *end), *last)).collect()
}

/// The second to last key before a damaged block, or else `edge`; `None` if all pairs can be read. A scan that ends at
/// the very last key of a block loads the next block too.
fn safe_key_before_damage(pairs: Pairs<'_>, edge: &[u8]) -> Result<Option<Vec<u8>>, Error> {
    let (mut last, mut before) = (None, None);
    for pair in pairs {
        match pair {
            Ok((key, _)) => before = last.replace(key),
            Err(Error::DamagedTable(_)) => return Ok(Some(before.as_deref().unwrap_or(edge).to_vec())),
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

impl SurvivingStore {
    /// Durably records the damage of the replicas. A repeated run would not find the blocks that the first has
    /// discarded.
    ///
    /// # Errors
    /// Any error of the engine.
    pub fn record_damage(&self) -> Result<(), Error> {
        let notes = self.replicas(0)?.into_iter().filter_map(|SurvivingReplica { range, harm, .. }| {
            Some(Op::Put {
                keyspace: Keyspace::Local,
                key: local_key(range.id, REPLICA_DAMAGE_SUFFIX),
                value: codec::encode(&harm?),
            })
        });
        self.engine.write(notes.collect())?;
        self.engine.persist()
    }

    fn replicas(&self, at: usize) -> Result<Vec<SurvivingReplica>, Error> {
        let states = local::load_all(self.engine.as_ref())?.into_values();
        let held = states.filter_map(|state| Some((state.descriptor?, state.applied)));
        held.map(|(range, applied)| Ok(SurvivingReplica { at, harm: self.find_damage(&range)?, range, applied }))
            .collect()
    }

    fn find_damage(&self, range: &RangeDescriptor) -> Result<Option<ReplicaDamage>, Error> {
        if let Some(noted) = self.engine.get(Keyspace::Local, &local_key(range.id, REPLICA_DAMAGE_SUFFIX))? {
            return codec::decode(&noted).map(Some);
        }
        let (mut harm, damage) = (None, self.engine.damage());
        for keyspace in Keyspace::RANGE_KEYED {
            let keys = range.span.in_keyspace(keyspace);
            let tables = damage.iter().filter(|table| table.keyspace == keyspace);
            let suspect =
                Vec::from_iter(tables.flat_map(|table| &table.spans).filter_map(|span| span.intersect(&keys)));
            if !suspect.is_empty() && !self.can_read(keyspace, &keys)? {
                let harm = harm.get_or_insert(ReplicaDamage { hole: None });
                match keyspace {
                    Keyspace::Data => harm.widen(self.find_unreadable_span(keyspace, &keys, &suspect)?),
                    Keyspace::Values => harm.widen(rows_of_large_values(
                        &self.find_unreadable_span(keyspace, &keys, &suspect)?,
                        &range.span,
                    )),
                    _ => {}
                }
            }
        }
        Ok(harm)
    }

    fn can_read(&self, keyspace: Keyspace, keys: &Span) -> Result<bool, Error> {
        Ok(safe_key_before_damage(self.engine.scan(keyspace, keys), &[])?.is_none()
            && safe_key_before_damage(self.engine.scan_reverse(keyspace, keys), &[])?.is_none())
    }

    /// One span that encloses the unreadable rows of `keys`; `suspect` are the spans that damaged tables overlap.
    fn find_unreadable_span(&self, keyspace: Keyspace, keys: &Span, suspect: &[Span]) -> Result<Span, Error> {
        let first = safe_key_before_damage(self.engine.scan(keyspace, keys), &keys.start)?;
        let last = safe_key_before_damage(self.engine.scan_reverse(keyspace, keys), &keys.end)?;
        // A scan opens all tables at once, so it may fail long before it comes to the damaged one.
        let start = first.max(suspect.iter().map(|span| span.start.clone()).min());
        let end = last.into_iter().chain(suspect.iter().map(|span| span.end.clone()).max()).min();
        let Some(hole) = start.zip(end).filter(|(start, end)| start < end).map(|(start, end)| Span::new(start, end))
        else {
            return Ok(keys.clone());
        };
        for rest in subtract_span(vec![keys.clone()], &hole) {
            if !self.can_read(keyspace, &rest)? {
                return Ok(keys.clone());
            }
        }
        Ok(hole)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{EngineSettings, LsmEngine, MemoryEngine};
    use crate::log::MemoryLog;
    use crate::{Engine, NodeId, RangeId, ReplicaId};
    use std::path::Path;
    use std::sync::Arc;

    const ROWS: usize = 5000;

    fn survivor(engine: impl Engine + 'static, ranges: &[(u64, &str, &str, u64)]) -> SurvivingStore {
        for &(id, start, end, generation) in ranges {
            let (id, span, next_replica) = (RangeId(id), Span::new(start, end), ReplicaId(2));
            let range = RangeDescriptor { id, span, generation, conf_ver: 1, replicas: Vec::new(), next_replica };
            engine.write(local::put_new_replica(&range, ReplicaId(1)).into()).unwrap();
        }
        SurvivingStore { node: NodeId(1), engine: Arc::new(engine), log: Arc::new(MemoryLog::new()) }
    }

    #[test]
    fn each_key_comes_from_the_newest_replica_that_holds_it() {
        let held = [&[(4, "a", "x", 1)][..], &[(4, "a", "f", 2), (6, "m", "x", 3)]];
        let found =
            assign_spans(&held.map(|ranges| survivor(MemoryEngine::new(), ranges)), &[b"a", b"z"]).unwrap().into_iter();
        let found: Vec<_> = found.map(|piece| (piece.span.start[0], piece.source.map(|(at, _)| at))).collect();
        assert_eq!(found, [(b'a', Some(1)), (b'f', Some(0)), (b'm', Some(1)), (b'x', None)]);
    }

    /// Pairs whose values begin with `age`.
    fn fill(engine: &dyn Engine, keyspace: Keyspace, age: u8) {
        let value = |row: usize| [&[age][..], &crate::store::replica::peer::mix(row as u64).to_be_bytes()].concat();
        let put = |row| Op::Put { keyspace, key: format!("k{row:05}").into(), value: value(row) };
        engine.write((0..ROWS).map(put).collect()).unwrap();
        engine.persist().unwrap();
    }

    /// The newer of two replicas, with one bit flipped in the middle of its table of `keyspace`.
    fn damaged(directory: &Path, keyspace: Keyspace) -> SurvivingStore {
        let open = || LsmEngine::open_despite_damage(directory, &EngineSettings::default()).unwrap();
        fill(&open(), keyspace, 2);
        let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
        let table = files.into_iter().find(|file| file.extension().is_some_and(|it| it == "table")).unwrap();
        let mut bytes = std::fs::read(&table).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        std::fs::write(table, bytes).unwrap();
        let survivor = survivor(open(), &[(4, "a", "z", 2)]);
        if keyspace != Keyspace::Data {
            fill(survivor.engine.as_ref(), Keyspace::Data, 2);
        }
        survivor.scrub(1).unwrap();
        survivor
    }

    fn older() -> SurvivingStore {
        let survivor = survivor(MemoryEngine::new(), &[(4, "a", "z", 1)]);
        fill(survivor.engine.as_ref(), Keyspace::Data, 1);
        survivor
    }

    /// Salvages twice, as after an interruption. Returns the numbers of older and of newer rows.
    fn salvaged(survivors: &[SurvivingStore]) -> [usize; 2] {
        let (target, all) = (&survivors[0], Span::new("a", "z"));
        for _ in 0..2 {
            target.record_damage().unwrap();
            let [piece] = &assign_spans(survivors, &[b"a", b"z"]).unwrap()[..] else {
                panic!("a range is not divided")
            };
            assert!(piece.patches.is_some());
            target.take(piece, survivors).unwrap();
        }
        assert!(Keyspace::RANGE_KEYED.iter().all(|keyspace| target.can_read(*keyspace, &all).unwrap()));
        [1, 2].map(|age| {
            target.engine.scan(Keyspace::Data, &all).filter(|pair| pair.as_ref().unwrap().1[0] == age).count()
        })
    }

    #[test]
    fn rows_in_a_damaged_block_come_from_an_older_replica_or_are_lost() {
        let directories = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let [alone, first, second] = directories.each_ref().map(|it| damaged(it.path(), Keyspace::Data));
        let [old, new] = salvaged(&[alone]);
        assert!(old == 0 && (ROWS * 8 / 10..ROWS).contains(&new), "{new}");
        assert_eq!(salvaged(&[first, older()]), [ROWS - new, new]);
        assert_eq!(salvaged(&[older(), second]), [ROWS - new, new]);
    }

    #[test]
    fn damaged_history_costs_no_current_row() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(salvaged(&[damaged(directory.path(), Keyspace::History), older()]), [0, ROWS]);
    }
}
