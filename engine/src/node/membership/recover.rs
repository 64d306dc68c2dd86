//! Recovery from a lost quorum: one stopped node becomes a cluster of its own, with the newest data that survives.
//!
//! ```text
//!   1  mark all directories as unusable             an interrupted recovery is repeated, never started from
//!   2  apply their whole logs                       `quorate_storage::store::salvage`
//!   3  copy what other survivors have newer; make this node the only voter of every range; rebuild directory and oracle
//!   4  remove all other members from the catalog; if commits may be lost, give up cursors and series of backups,
//!      and stop subscriptions
//!   5  mark this directory with the next epoch
//! ```
//! Every handshake compares epochs, and a node of an earlier one is refused. Otherwise the lost nodes could return as a
//! majority of the old members and overwrite the recovered data. The counters of ids jump, because the lost nodes may
//! have used values that no survivor knows. The ids of an epoch's new nodes begin at a million times the epoch, which
//! tells a joining node its epoch.
//!
//! The recovery is refused if no directory has a replica of the catalog that can be read. A damaged file of the
//! recovered node stays, and is still reported, until other nodes have joined and its replicas have been replaced.

use super::rejoin::{RejoinRecord, RejoinStage};
use crate::backup::successor_of;
use crate::error::{Error, Result, SqlState};
use crate::node::MemoryBudget;
use crate::node::health::census::has_majority;
use crate::node::options::{NodeOptions, Storage};
use crate::node::start::initial_ranges::{initial_ranges, single_replica_range};
use crate::node::start::storage::{
    self, CachedClusterInfo, NodeMetadataStore, OpenPurpose, OpenedStorage, storage_error,
};
use crate::node::start::{self, NodeParts};
use crate::subscription::stop_all_after_data_loss;
use bincode::{Decode, Encode};
use quorate_exec::backup::records::{self, NewestBackupSeries, StoredRecord};
use quorate_exec::catalog::store::allocate_ids;
use quorate_exec::cluster::key_text;
use quorate_exec::run_txn_with_retries;
use quorate_net::runtime::Runtime;
use quorate_storage::keys::{CATALOG_PREFIX, DIRECTORY_PREFIX, END_PREFIX, ORACLE_PREFIX, USER_PREFIX};
use quorate_storage::range::{local, merge};
use quorate_storage::store::salvage::{self, SalvagedSpan, SurvivingStore};
use quorate_storage::version::NEWEST_VERSION;
use quorate_storage::{Keyspace, NodeId, RangeId, Span};
use quorate_txn::Transaction;
use quorate_txn::history::holds;
use quorate_txn::oracle::OracleService;
use quorate_txn::participant::{ATTEMPT_FLOOR_SUFFIX, COMMIT_FLOOR_SUFFIX, HISTORY_FLOOR_SUFFIX};
use quorate_txn::router::DirectoryService;
use std::collections::BTreeSet;
use std::path::Path;

/// How far node ids, range ids and generations jump.
const RECOVERY_ID_JUMP: u64 = 1_000_000;
/// How far the ids of tables and other objects jump.
const RECOVERY_OID_JUMP: u32 = 1_000_000;
/// How far the oracle jumps.
const RECOVERY_ORACLE_JUMP: u64 = 1 << 40;

/// A directory's record of recoveries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct RecoveryEpoch {
    pub(in crate::node) number: u64,
    /// False once a recovery has changed the directory, until that recovery has made it the new cluster.
    pub(super) is_usable: bool,
}

impl RecoveryEpoch {
    pub(in crate::node) fn of(place: &NodeMetadataStore, node: NodeId) -> Result<RecoveryEpoch> {
        Ok(place.epoch()?.unwrap_or(RecoveryEpoch { number: node.0 / RECOVERY_ID_JUMP, is_usable: true }))
    }

    /// Refuses a directory from which no node may start.
    pub(in crate::node) fn check(self) -> Result<()> {
        if self.is_usable {
            return Ok(());
        }
        let hint =
            "If the recovery was interrupted, run it again. Otherwise let this machine join with a new directory.";
        Err(Error::new(SqlState::CONFIG_FILE_ERROR, "the data directory was used up by a recovery").with_hint(hint))
    }
}

/// The data that a recovery keeps, and the data that it may lose.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryPlan {
    /// The node that becomes the cluster.
    pub node: u64,
    /// The epoch that begins.
    pub epoch: u64,
    /// The other members, which are removed.
    pub removed: Vec<u64>,
    /// Ranges of which a majority survives.
    pub intact: usize,
    /// Ranges of which only a minority survives undamaged: their last commits may be missing.
    pub doubtful: Vec<u64>,
    /// First and end key of each span without a surviving replica that can be read: its rows are lost.
    pub lost: Vec<(String, String)>,
}

/// The directories of stopped nodes, opened to recover their cluster from a lost quorum. It can lose acknowledged commits,
/// and parts of them: it is for a majority that will not come back.
pub struct Recovery {
    /// The first becomes the cluster.
    survivors: Vec<SurvivingStore>,
    places: Vec<NodeMetadataStore>,
    plan: RecoveryPlan,
    runtime: Runtime,
}

impl Recovery {
    /// Opens `target`, which is to become the cluster, and the directories of `others` that survive. They can still be
    /// started afterwards.
    ///
    /// # Errors
    /// A directory is in use, cannot be opened or is of another cluster; no readable replica of the catalog survives.
    pub async fn open(target: &Path, others: &[impl AsRef<Path>]) -> Result<Recovery> {
        let others = others.iter().map(|path| Storage::Directory(path.as_ref().into())).collect();
        Recovery::of(Storage::Directory(target.into()), others).await
    }

    /// As [`Recovery::open`], for storage of any kind.
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn of(target: Storage, others: Vec<Storage>) -> Result<Recovery> {
        let (runtime, target_name) = (Runtime::real(), name_of(&target));
        let mut sound = BTreeSet::new();
        let (mut survivors, mut places, mut clusters) = (Vec::new(), Vec::new(), Vec::new());
        for storage in std::iter::once(target).chain(others) {
            let name = name_of(&storage);
            let (survivor, place) = open_survivor(storage, &runtime).await?;
            clusters
                .push((place.identity()?.map(|own| own.cluster()), RecoveryEpoch::of(&place, survivor.node)?.number));
            if clusters.first() != clusters.last() {
                let message = format!("{name} is of another cluster or epoch than {target_name}");
                return Err(Error::new(SqlState::CONFIG_FILE_ERROR, message));
            }
            let is_sound =
                place.rejoin_record()?.stage == RejoinStage::Sound && !survivor.is_damaged().map_err(storage_error)?;
            sound.extend(is_sound.then_some(survivor.node));
            survivors.push(survivor);
            places.push(place);
        }
        let removed = places[0].cluster_info()?.members.iter().map(|(node, _)| *node).collect();
        let plan = RecoveryPlan {
            node: survivors[0].node.0,
            epoch: clusters[0].1 + 1,
            removed,
            ..plan_recovery(&survivors, &sound)?
        };
        Ok(Recovery { survivors, places, plan, runtime })
    }

    /// The plan that [`Recovery::run`] will carry out.
    #[must_use]
    pub fn plan(&self) -> &RecoveryPlan {
        &self.plan
    }

    /// Recovers. Afterwards the target starts as a cluster of one node, and the other directories do not start at all.
    ///
    /// # Errors
    /// A disk fails or is full. The recovery can then be repeated with the same directories.
    #[crate::boxed]
    pub async fn run(self) -> Result<()> {
        let Recovery { mut survivors, mut places, plan, runtime } = self;
        places
            .iter()
            .try_for_each(|place| place.set_epoch(RecoveryEpoch { number: plan.epoch - 1, is_usable: false }))?;
        let rebuilt = runtime.run_blocking(move || rebuild(&survivors).map(|()| survivors.swap_remove(0))).await;
        let SurvivingStore { node: id, engine, log } =
            rebuilt.ok_or_else(|| Error::internal("the recovery panicked"))?.map_err(storage_error)?;
        let place = places.swap_remove(0);
        place.set_cluster_info(&CachedClusterInfo { members: Vec::new(), ..place.cluster_info()? })?;
        place.set_rejoin_record(&RejoinRecord::default())?;
        let node = start::build(NodeParts::new(OpenedStorage::new(engine, log, place), id, runtime), None).await?;
        node.inner.membership.remove_other_members(id, NodeId(plan.epoch * RECOVERY_ID_JUMP + 1)).await?;
        let (client, random) = (&node.inner.running.client, node.inner.runtime.random_u64());
        run_txn_with_retries(client, |txn| Box::pin(begin_backup_series(txn, random))).await?;
        if !plan.doubtful.is_empty() || !plan.lost.is_empty() {
            // Readers of the feed may have seen commits that the cluster has lost, and no later change would undo
            // these.
            run_txn_with_retries(client, |txn| Box::pin(async { Ok(holds::mark_all_lost(txn).await?) })).await?;
            let now = node.inner.runtime.wall_clock_micros();
            run_txn_with_retries(client, |txn| Box::pin(stop_all_after_data_loss(txn, now))).await?;
            // An older catalog would give a new table the id, and so the rows, of one that it does not know.
            allocate_ids(client, RECOVERY_OID_JUMP).await?;
        }
        let epoch = RecoveryEpoch { number: plan.epoch, is_usable: true };
        node.inner.running.place.lock().as_ref().map_or(Ok(()), |place| place.set_epoch(epoch))?;
        node.shutdown().await
    }
}

/// Makes the next backup into each store a full one in a new series: the old one may have commits that the cluster has lost.
async fn begin_backup_series(txn: &mut Transaction, random: u64) -> Result<()> {
    for series in records::read_all_records::<NewestBackupSeries>(txn).await? {
        let next = NewestBackupSeries {
            writer: successor_of(series.writer, random),
            id: 0,
            time: 0,
            marks: Vec::new(),
            ..series
        };
        txn.put(NewestBackupSeries::key(&next.suffix()), next.to_bytes());
    }
    Ok(())
}

fn name_of(storage: &Storage) -> String {
    match storage {
        Storage::Directory(path) => path.display().to_string(),
        Storage::Memory | Storage::Held(_) => "memory".to_owned(),
    }
}

async fn open_survivor(storage: Storage, runtime: &Runtime) -> Result<(SurvivingStore, NodeMetadataStore)> {
    let name = name_of(&storage);
    let no_node = || Error::new(SqlState::CONFIG_FILE_ERROR, format!("{name} is not the directory of a node"));
    if matches!(&storage, Storage::Directory(path) if !path.join(storage::NODE_FILE).is_file()) {
        return Err(no_node());
    }
    let budget = MemoryBudget::from_options(&NodeOptions::memory());
    let opened = storage::open(storage, OpenPurpose::Recovery, NEWEST_VERSION, budget, runtime);
    let OpenedStorage { engine, log, kept, place, .. } = opened.await?;
    if let Some(kept) = kept {
        kept.discard_copies();
    }
    let survivor = SurvivingStore { node: place.node()?.ok_or_else(no_node)?, engine, log };
    let now = runtime.wall_clock_micros();
    // Otherwise the plan would use the members and ranges as of the engine's last flush, and choose blocks that cannot
    // be read.
    let prepare = move || survivor.apply_committed().and_then(|()| survivor.scrub(now)).map(|()| survivor);
    let replayed = runtime.run_blocking(prepare).await;
    Ok((replayed.ok_or_else(|| Error::internal("replaying the log panicked"))?.map_err(storage_error)?, place))
}

/// The pieces of the keyspace. The system's ranges are pieces of their own even where no replica survives.
fn salvage_keyspace_pieces(survivors: &[SurvivingStore]) -> Result<Vec<SalvagedSpan>, quorate_storage::Error> {
    salvage::assign_spans(
        survivors,
        &[&[DIRECTORY_PREFIX], &[ORACLE_PREFIX], &[CATALOG_PREFIX], &[USER_PREFIX], &[END_PREFIX]],
    )
}

/// Only `sound` nodes count for a majority: the others may lack what they have acknowledged, or be unable to read it.
fn plan_recovery(survivors: &[SurvivingStore], sound: &BTreeSet<NodeId>) -> Result<RecoveryPlan> {
    let shown = |key: &[u8]| key_text(&Default::default(), key);
    let mut plan = RecoveryPlan::default();
    for SalvagedSpan { span, source, patches } in salvage_keyspace_pieces(survivors).map_err(storage_error)? {
        let unreadable = patches.iter().flatten().filter(|patch| patch.source.is_none());
        plan.lost.extend(unreadable.map(|patch| (shown(&patch.span.start), shown(&patch.span.end))));
        match source {
            Some((_, range)) if range.span == span && patches.is_none() && has_majority(&range, sound) => {
                plan.intact += 1
            }
            Some((_, range)) if plan.doubtful.contains(&range.id.0) => {}
            Some((_, range)) => plan.doubtful.push(range.id.0),
            None if span.start == [CATALOG_PREFIX] => {
                let message = "none of these directories has a replica of the catalog that can be read";
                return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                    .with_hint("Name the directories of all surviving nodes, or restore a backup."));
            }
            None if span.end.as_slice() > [USER_PREFIX].as_slice() => {
                plan.lost.push((shown(&span.start), shown(&span.end)))
            }
            // Directory and oracle are rebuilt.
            None => {}
        }
    }
    Ok(plan)
}

/// Makes the first survivor the only replica of everything.
fn rebuild(survivors: &[SurvivingStore]) -> Result<(), quorate_storage::Error> {
    survivors.iter().try_for_each(SurvivingStore::apply_whole_log)?;
    survivors[0].record_damage()?;
    let (target, pieces) = (&survivors[0], salvage_keyspace_pieces(survivors)?);
    let known = || pieces.iter().filter_map(|piece| piece.source.as_ref()).map(|(_, range)| range);
    let generation = known().map(|range| range.generation).max().unwrap_or(0) + RECOVERY_ID_JUMP;
    let mut last_id = known().map(|range| range.id.0).max().unwrap_or(0) + RECOVERY_ID_JUMP;
    let first_ranges = initial_ranges(target.node);
    let (mut ranges, mut ops, mut without_history, mut seen) = (Vec::new(), Vec::new(), Vec::new(), 0);
    for piece @ SalvagedSpan { span, source, patches } in &pieces {
        // A range id stays with the range's first key.
        let mut former = source.iter().map(|(_, range)| range).chain(&first_ranges);
        let id = former.find(|range| range.span.start == span.start).map_or_else(
            || {
                last_id += 1;
                RangeId(last_id)
            },
            |range| range.id,
        );
        ranges.push(single_replica_range(id, span.clone(), generation, target.node));
        target.take(piece, survivors)?;
        without_history.extend(patches.as_ref().map(|_| id));
        let Some((at, range)) = source else { continue };
        let floors = local::floors(|span| survivors[*at].engine.scan(Keyspace::Local, span), range.id)?;
        // A sealed range serves again.
        for (suffix, value) in floors.into_iter().filter(|(suffix, _)| !merge::is_merge_floor(suffix)) {
            if [COMMIT_FLOOR_SUFFIX, HISTORY_FLOOR_SUFFIX, ATTEMPT_FLOOR_SUFFIX].contains(&suffix.as_slice()) {
                seen = value.first_chunk().map_or(0, |id| u64::from_be_bytes(*id)).max(seen);
            }
            ops.push(local::put_floor(id, &suffix, value));
        }
    }
    // Above all old IDs, and below all new ones.
    let floor = (seen + RECOVERY_ORACLE_JUMP / 2).to_be_bytes();
    ops.extend(without_history.into_iter().map(|range| local::put_floor(range, HISTORY_FLOOR_SUFFIX, floor.to_vec())));
    target.take(&SalvagedSpan { span: Span::prefix(&[DIRECTORY_PREFIX]), source: None, patches: None }, survivors)?;
    ops.extend(DirectoryService::rebuild_ops(&ranges, RangeId(last_id)));
    ops.extend(OracleService::recovery_skip_ops(target.engine.as_ref(), seen, RECOVERY_ORACLE_JUMP)?);
    target.restart_with(&ranges, ops)
}
