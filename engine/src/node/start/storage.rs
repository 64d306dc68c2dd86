//! Opens a node's storage: a data directory, or memory.
//!
//! ```text
//!   DIR/node       whose directory this is
//!   DIR/cluster    [`CachedClusterInfo`]: the name, and where the members are, so that they find each other after all had stopped
//!   DIR/identity/  certificate and key
//!   DIR/cluster-version   [`StoredVersion`]: what a release must know to open the directory
//!   DIR/version-hold      the version that waits for an upgrade to be finalized, if a hold was ever asked for
//!   DIR/cluster-settings  the settings of the cluster as last read, if any are set
//!   DIR/epoch      [`RecoveryEpoch`], once a recovery has used the directory
//!   DIR/rejoin     [`RejoinRecord`], once the node has lost data that it had acknowledged
//!   DIR/candidacy  [`CandidacyRecord`], if the directory was empty at a start with a list of members
//! ```

use super::FIRST_NODE;
use super::file_sizes::storage_settings;
use crate::error::{Error, Result, SqlState};
use crate::node::MemoryBudget;
use crate::node::membership::forming::CandidacyRecord;
use crate::node::membership::recover::RecoveryEpoch;
use crate::node::membership::rejoin::{self, RejoinRecord, RejoinStage};
use crate::node::membership::version::StoredVersion;
use crate::node::options::{MemoryStorage, Storage};
use crate::node::settings::ClusterSettingValues;
use bincode::{Decode, Encode};
use quorate_net::identity::Identity;
use quorate_net::runtime::Runtime;
use quorate_storage::engine::{DiskEngine, EngineSettings, LsmEngine};
use quorate_storage::log::{DiskLog, LogSettings};
use quorate_storage::range::local;
use quorate_storage::scratch::ScratchDirectory;
use quorate_storage::store::{Store, StoreSettings};
use quorate_storage::{DataDir, Engine, Feature, LogStore, NodeId, SavedFiles, codec};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

pub(in crate::node) const NODE_FILE: &str = "node";
const CLUSTER_FILE: &str = "cluster";
const SETTINGS_FILE: &str = "cluster-settings";
const MEMBER_NAMES_FILE: &str = "cluster-names";
const EPOCH_FILE: &str = "epoch";
const REJOIN_FILE: &str = "rejoin";
const CANDIDACY_FILE: &str = "candidacy";
const VERSION_HOLD_FILE: &str = "version-hold";
const VERSION_FILE: &str = "cluster-version";

/// How long a node may take to end after its last handle was dropped.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// The facts about its cluster that a node needs before it has found a majority.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct CachedClusterInfo {
    /// The cluster's display name.
    pub(in crate::node) name: Option<String>,
    /// Where this node listened last.
    pub(in crate::node) listened: Option<SocketAddr>,
    /// The other members, and where they listen.
    pub(in crate::node) members: Vec<(u64, Vec<SocketAddr>)>,
}

/// The `HOST:PORT` of each member that is known by name.
pub(in crate::node) type MemberAddresses = std::collections::BTreeMap<u64, String>;

/// The opened storage, and the facts about the node that it records.
pub(in crate::node) struct OpenedStorage {
    pub(in crate::node) engine: Arc<dyn Engine>,
    pub(in crate::node) log: Arc<dyn LogStore>,
    /// Restores the files as they were found when dropped, unless it is forgotten.
    pub(in crate::node) kept: Option<SavedFiles>,
    pub(in crate::node) place: NodeMetadataStore,
    /// Why engine and log are empty stand-ins, if opening has found the real ones unusable.
    pub(in crate::node) lost: Option<String>,
    /// The bytes of writes after which the engine flushes; `None` if it is not on a disk.
    pub(super) memtable_bytes: Option<u64>,
}

impl OpenedStorage {
    pub(in crate::node) fn new(
        engine: Arc<dyn Engine>,
        log: Arc<dyn LogStore>,
        place: NodeMetadataStore,
    ) -> OpenedStorage {
        OpenedStorage { engine, log, kept: None, place, lost: None, memtable_bytes: None }
    }

    /// Empty storage, for a node that has to get its data from the others again.
    pub(super) fn without_data(place: NodeMetadataStore, reason: String) -> OpenedStorage {
        let (engine, log) = MemoryStorage::default().parts();
        OpenedStorage { lost: Some(reason), ..OpenedStorage::new(engine, log, place) }
    }

    /// Closes engine and log, leaves their files as they were found, and puts empty ones in memory in their place.
    pub(in crate::node) fn close_data(&mut self) {
        let (engine, log) = MemoryStorage::default().parts();
        self.engine = engine;
        self.log = log;
        self.kept = None;
    }
}

/// The reason for opening the storage.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::node) enum OpenPurpose {
    /// A node starts: it resumes rejoining if need be, and leaves alone data that it must not use.
    Node,
    /// A recovery reads whatever there is.
    Recovery,
}

/// The location of the node's small files.
pub(in crate::node) enum NodeMetadataStore {
    Memory(Arc<MemoryStorage>),
    Directory(DataDir),
}

/// Opens the storage for a release that knows this cluster version. If this process has the directory open, it may
/// belong to a node whose last handle was just dropped, so the call waits a moment for it.
pub(in crate::node) async fn open(
    storage: Storage,
    purpose: OpenPurpose,
    known: u16,
    budget: MemoryBudget,
    runtime: &Runtime,
) -> Result<OpenedStorage> {
    let deadline = runtime.now() + SHUTDOWN_TIMEOUT;
    loop {
        let storage = storage.clone();
        // Reading a large log takes time.
        let opened = runtime.run_blocking(move || open_now(storage, purpose, known, budget)).await;
        match opened.ok_or_else(|| Error::new(SqlState::INTERNAL_ERROR, "opening the data directory panicked"))?? {
            Err(quorate_storage::Error::Locked { pid, .. })
                if (pid == 0 || pid == std::process::id()) && runtime.now() < deadline =>
            {
                runtime.sleep(SHUTDOWN_TIMEOUT / 100).await;
            }
            opened => return opened.map_err(storage_error),
        }
    }
}

fn open_now(
    storage: Storage,
    purpose: OpenPurpose,
    known: u16,
    budget: MemoryBudget,
) -> Result<Result<OpenedStorage, quorate_storage::Error>> {
    let place = match open_metadata_store(storage, known) {
        Ok(place) => place,
        Err(error) => return Ok(Err(error)),
    };
    if purpose == OpenPurpose::Node {
        rejoin::switch_to_successor_id(&place)?;
        if let RejoinStage::Forgotten { forgotten, .. } = place.rejoin_record()?.stage {
            return Ok(Ok(OpenedStorage::without_data(place, forgotten.reason)));
        }
    }
    Ok(open_data(place, purpose, budget))
}

fn open_metadata_store(storage: Storage, known: u16) -> Result<NodeMetadataStore, quorate_storage::Error> {
    let directory = match storage {
        Storage::Memory => return Ok(NodeMetadataStore::Memory(Arc::default())),
        Storage::Held(memory) => return Ok(NodeMetadataStore::Memory(memory)),
        Storage::Directory(path) => DataDir::open(&path)?,
    };
    match read_stored_version(&directory)?.filter(|noted| noted.required > known) {
        Some(StoredVersion { required: found, .. }) => Err(quorate_storage::Error::Outdated { found, known }),
        None => Ok(NodeMetadataStore::Directory(directory)),
    }
}

fn open_data(
    place: NodeMetadataStore,
    purpose: OpenPurpose,
    budget: MemoryBudget,
) -> Result<OpenedStorage, quorate_storage::Error> {
    let mut directory = match place {
        NodeMetadataStore::Memory(memory) => {
            let (engine, log) = memory.parts();
            return Ok(OpenedStorage::new(engine, log, NodeMetadataStore::Memory(memory)));
        }
        NodeMetadataStore::Directory(directory) => directory,
    };
    let (settings, log) = storage_settings(&directory, budget);
    if directory.needs_conversion() {
        upgrade_directory_format(&mut directory, &settings)?;
    }
    let (kept, can_repair) = (directory.back_up_log_tails()?, can_repair(&directory)?);
    match open_files(&directory, &settings, &log, can_repair) {
        Ok((engine, log)) => Ok(OpenedStorage {
            kept: Some(kept),
            memtable_bytes: Some(settings.memtable_bytes),
            ..OpenedStorage::new(Arc::new(engine), Arc::new(log), NodeMetadataStore::Directory(directory))
        }),
        Err(error @ quorate_storage::Error::Damaged(_)) if can_repair && purpose == OpenPurpose::Node => {
            drop(kept);
            Ok(OpenedStorage::without_data(NodeMetadataStore::Directory(directory), error.to_string()))
        }
        Err(error) => Err(error),
    }
}

fn open_files(
    directory: &DataDir,
    settings: &EngineSettings,
    log: &LogSettings,
    can_repair: bool,
) -> Result<(LsmEngine, DiskLog), quorate_storage::Error> {
    let open = if can_repair { LsmEngine::open_despite_damage } else { LsmEngine::open };
    let engine = open(&directory.engine(), settings)?;
    if can_repair {
        // The store would find damage of the local state only when it is too late to do without the data.
        local::load_all(&engine)?;
    }
    Ok((engine, DiskLog::open(&directory.log(), log)?))
}

/// Converts a directory of format 1, once its engine and its log were found to agree: one that is refused stays as it was.
fn upgrade_directory_format(directory: &mut DataDir, settings: &EngineSettings) -> Result<(), quorate_storage::Error> {
    tracing::info!(directory = %directory.path().display(), "converting the state to format 2");
    let kept = directory.back_up_log_tails()?;
    let engine = Arc::new(DiskEngine::open(&directory.engine(), settings)?);
    let log = Arc::new(DiskLog::open(&directory.log(), &LogSettings::default())?);
    let node = directory.load(NODE_FILE)?.map(|bytes| codec::decode(&bytes)).transpose()?;
    drop(Store::open(node.unwrap_or(FIRST_NODE), engine.clone(), log, StoreSettings::default())?);
    kept.discard_copies();
    directory.convert(engine.as_ref(), settings)
}

/// Whether other nodes could replace damaged replicas of this one.
fn can_repair(directory: &DataDir) -> Result<bool, quorate_storage::Error> {
    let cluster: Option<CachedClusterInfo> =
        directory.load(CLUSTER_FILE)?.map(|bytes| codec::decode(&bytes)).transpose()?;
    let has_feature =
        read_stored_version(directory)?.is_some_and(|noted| noted.reached >= Feature::Repair.min_version());
    Ok(has_feature && cluster.is_some_and(|cluster| !cluster.members.is_empty()))
}

/// The directory's record of the cluster's version, if it has one.
fn read_stored_version(directory: &DataDir) -> Result<Option<StoredVersion>, quorate_storage::Error> {
    directory.load(VERSION_FILE)?.map(|bytes| codec::decode(&bytes)).transpose()
}

fn load<T: Decode<()>>(directory: &DataDir, name: &str) -> Result<Option<T>> {
    directory.load(name).and_then(|bytes| bytes.map(|bytes| codec::decode(&bytes)).transpose()).map_err(storage_error)
}

impl NodeMetadataStore {
    /// The space for temporary files; a node in memory has none.
    pub(in crate::node) fn scratch_directory(&self) -> Result<Option<ScratchDirectory>> {
        match self {
            NodeMetadataStore::Memory(_) => Ok(None),
            NodeMetadataStore::Directory(directory) => directory.scratch().map(Some).map_err(storage_error),
        }
    }

    /// The node whose data this is; `None` if it is new.
    pub(in crate::node) fn node(&self) -> Result<Option<NodeId>> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().node),
            NodeMetadataStore::Directory(directory) => load(directory, NODE_FILE),
        }
    }

    /// Notes whose data this is.
    pub(in crate::node) fn set_node(&self, node: NodeId) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().node = Some(node),
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(NODE_FILE, &codec::encode(&node)).map_err(storage_error)?;
            }
        }
        Ok(())
    }

    /// The facts about the cluster as of the node's last run; empty if the node is new.
    pub(in crate::node) fn cluster_info(&self) -> Result<CachedClusterInfo> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().cluster.clone()),
            NodeMetadataStore::Directory(directory) => Ok(load(directory, CLUSTER_FILE)?.unwrap_or_default()),
        }
    }

    /// Stores the facts about the cluster.
    pub(in crate::node) fn set_cluster_info(&self, cluster: &CachedClusterInfo) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().cluster = cluster.clone(),
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(CLUSTER_FILE, &codec::encode(cluster)).map_err(storage_error)?;
            }
        }
        Ok(())
    }

    /// The stored record of the cluster's version, if there is one.
    pub(in crate::node) fn stored_version(&self) -> Result<Option<StoredVersion>> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().noted.clone()),
            NodeMetadataStore::Directory(directory) => read_stored_version(directory).map_err(storage_error),
        }
    }

    /// Stores the cluster's version. From then on, a release that does not know the required version cannot open the
    /// directory.
    pub(in crate::node) fn set_stored_version(&self, noted: &StoredVersion) -> Result<()> {
        if self.stored_version()?.as_ref() == Some(noted) {
            return Ok(());
        }
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().noted = Some(noted.clone()),
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(VERSION_FILE, &codec::encode(noted)).map_err(storage_error)?;
            }
        }
        Ok(())
    }

    /// The cluster version to which the node does not agree by itself; 0 if it has never held an upgrade.
    pub(in crate::node) fn withheld_version(&self) -> Result<u16> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().withheld),
            NodeMetadataStore::Directory(directory) => Ok(load(directory, VERSION_HOLD_FILE)?.unwrap_or_default()),
        }
    }

    pub(in crate::node) fn withhold_version(&self, version: u16) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.withhold(version),
            NodeMetadataStore::Directory(_) if self.withheld_version()? == version => {}
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(VERSION_HOLD_FILE, &codec::encode(&version)).map_err(storage_error)?;
            }
        }
        Ok(())
    }

    /// The settings of the cluster as last read.
    pub(in crate::node) fn settings(&self) -> Result<ClusterSettingValues> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().settings.clone()),
            NodeMetadataStore::Directory(directory) => Ok(load(directory, SETTINGS_FILE)?.unwrap_or_default()),
        }
    }

    /// The names of the members as last read, this node's included.
    pub(in crate::node) fn member_names(&self) -> Result<MemberAddresses> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().names.clone()),
            NodeMetadataStore::Directory(directory) => Ok(load(directory, MEMBER_NAMES_FILE)?.unwrap_or_default()),
        }
    }

    /// Notes the names of the members, if they have changed.
    pub(in crate::node) fn set_member_names(&self, names: &MemberAddresses) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().names.clone_from(names),
            NodeMetadataStore::Directory(_) if self.member_names()? == *names => {}
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(MEMBER_NAMES_FILE, &codec::encode(names)).map_err(storage_error)?
            }
        }
        Ok(())
    }

    /// Notes the settings of the cluster, if they have changed.
    pub(in crate::node) fn set_settings(&self, values: &ClusterSettingValues) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().settings.clone_from(values),
            NodeMetadataStore::Directory(_) if self.settings()? == *values => {}
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(SETTINGS_FILE, &codec::encode(values)).map_err(storage_error)?
            }
        }
        Ok(())
    }

    /// The record that a recovery has left. Only directories are recovered.
    pub(in crate::node) fn epoch(&self) -> Result<Option<RecoveryEpoch>> {
        let NodeMetadataStore::Directory(directory) = self else { return Ok(None) };
        load(directory, EPOCH_FILE)
    }

    pub(in crate::node) fn set_epoch(&self, epoch: RecoveryEpoch) -> Result<()> {
        let NodeMetadataStore::Directory(directory) = self else { return Ok(()) };
        directory.write_small_file(EPOCH_FILE, &codec::encode(&epoch)).map_err(storage_error)
    }

    /// The node's progress in rejoining, if it had lost data.
    pub(in crate::node) fn rejoin_record(&self) -> Result<RejoinRecord> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().rejoin.clone()),
            NodeMetadataStore::Directory(directory) => Ok(load(directory, REJOIN_FILE)?.unwrap_or_default()),
        }
    }

    pub(in crate::node) fn set_rejoin_record(&self, rejoin: &RejoinRecord) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().rejoin = rejoin.clone(),
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(REJOIN_FILE, &codec::encode(rejoin)).map_err(storage_error)?
            }
        }
        Ok(())
    }

    /// The ticket and the consent of a node that has waited for its cluster.
    pub(in crate::node) fn candidacy(&self) -> Result<Option<CandidacyRecord>> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().candidacy.clone()),
            NodeMetadataStore::Directory(directory) => load(directory, CANDIDACY_FILE),
        }
    }

    pub(in crate::node) fn set_candidacy(&self, candidacy: &CandidacyRecord) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().candidacy = Some(candidacy.clone()),
            NodeMetadataStore::Directory(directory) => {
                directory.write_small_file(CANDIDACY_FILE, &codec::encode(candidacy)).map_err(storage_error)?;
            }
        }
        Ok(())
    }

    /// Makes room for a new engine and log. A directory keeps those of `node` until [`NodeMetadataStore::delete_set_aside_data`].
    pub(in crate::node) fn set_aside_data(&self, node: NodeId) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.clear(),
            NodeMetadataStore::Directory(directory) => directory.set_aside(node).map_err(storage_error)?,
        }
        Ok(())
    }

    pub(in crate::node) fn delete_set_aside_data(&self) -> Result<()> {
        let NodeMetadataStore::Directory(directory) = self else { return Ok(()) };
        directory.delete_set_aside().map_err(storage_error)
    }

    /// The node's certificate and key, if it has them.
    pub(in crate::node) fn identity(&self) -> Result<Option<Identity>> {
        match self {
            NodeMetadataStore::Memory(memory) => Ok(memory.facts.lock().identity.clone()),
            NodeMetadataStore::Directory(directory) if Identity::exists(&directory.identity()) => {
                Identity::load(&directory.identity()).map(Some).map_err(crate::node::membership::identity_error)
            }
            NodeMetadataStore::Directory(_) => Ok(None),
        }
    }

    /// Keeps the node's certificate and key.
    pub(in crate::node) fn set_identity(&self, identity: &Identity) -> Result<()> {
        match self {
            NodeMetadataStore::Memory(memory) => memory.facts.lock().identity = Some(identity.clone()),
            NodeMetadataStore::Directory(directory) => {
                identity.save(&directory.identity()).map_err(crate::node::membership::identity_error)?;
            }
        }
        Ok(())
    }
}

/// A storage error as a client sees it.
pub(in crate::node) fn storage_error(error: quorate_storage::Error) -> Error {
    use quorate_storage::Error as Storage;
    let hint = match &error {
        Storage::Locked { .. } => Some("Stop that process, or connect to it."),
        Storage::Foreign { .. } => Some("Choose a directory that is new or empty."),
        Storage::Newer { .. } => Some("Use the release that wrote it, or a newer one."),
        Storage::Outdated { .. } => Some("Start the node with the release that the other nodes run, or a newer one."),
        Storage::Superseded => Some("Let this machine join with a new directory; keep this one for inspection."),
        Storage::Forgotten(_) => Some("Start the node again: it rejoins its cluster under a new id."),
        Storage::Diverged(_) => Some(
            "Keep this directory: it may hold acknowledged commits that the other nodes lack. To go on from it, see \
             quorate cluster recover --help; to give it up, let this machine join with a new directory.",
        ),
        Storage::Damaged(_) | Storage::DamagedTable(_) | Storage::LogGap { .. } => Some(
            "Keep the directory. Restore a backup, or if other nodes hold the data, let this one join again with an empty one.",
        ),
        Storage::DiskFull(_) => Some("Free some space and start the node again; nothing acknowledged is lost."),
        _ => None,
    };
    let state = match &error {
        Storage::Locked { .. } => SqlState::OBJECT_IN_USE,
        Storage::Newer { .. } | Storage::Foreign { .. } | Storage::Superseded | Storage::Outdated { .. } => {
            SqlState::CONFIG_FILE_ERROR
        }
        Storage::Damaged(_)
        | Storage::DamagedTable(_)
        | Storage::LogGap { .. }
        | Storage::Forgotten(_)
        | Storage::Diverged(_) => SqlState::DATA_CORRUPTED,
        Storage::DiskFull(_) => SqlState::DISK_FULL,
        _ => SqlState::IO_ERROR,
    };
    let told = Error::new(state, error.to_string());
    match hint {
        Some(hint) => told.with_hint(hint),
        None => told,
    }
}
