//! Replication slots: cursors that belong to a database, and have one user at a time in the whole cluster.
//!
//! ```text
//!   hold "slot:" name      the ID up to which the consumer has confirmed the changes
//!   03 'a' 'r' name        01, the database (4, BE), whether it is temporary (1)
//!   named lock 's' name    held by the session that uses the slot; for a temporary one, by the session that made it
//! ```
//! As in PostgreSQL, a slot is changed apart from the caller's transaction. A temporary slot whose lock is free has lost its
//! session, and is dropped when it is found.
//!
//! The commit C ends at the position C * 2^16, so a position confirms the commits up to its quotient.
//!
//! Invariant: a slot is moved or dropped only under its lock, which the commit checks.
//! Invariant: a slot never moves back, and a lost one never moves.

use super::{begin_latest_read, require_feature};
use crate::catalog::store::descriptor_key;
use crate::cluster::ClusterInfo;
use crate::eval::SessionInfo;
use crate::monitor::{ActiveSlotStatus, MonitorRequest, SlotLockGuard};
use crate::retry::run_txn_with_retries;
use crate::state::session::SessionState;
use parking_lot::Mutex;
use quorate_pgclient::replication::Lsn;
use quorate_planner::catalog::{CatalogView, Database, DatabaseId, RoleId};
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_storage::{Feature, Span, codec};
use quorate_txn::history::holds::{self, RetentionHold};
use quorate_txn::{
    Client, LockScope, LockSharing, LockWait, NamedLockRequest, Scan, SessionLocks, Transaction, TxnId, TxnOptions,
};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;
use std::time::Duration;

const SLOT_RECORDS_PREFIX: [u8; 3] = [CATALOG_PREFIX, b'a', b'r'];
/// The names of the holds that are slots begin with this.
pub const SLOT_HOLD_PREFIX: &str = "slot:";
/// The only output plugin.
pub const OUTPUT_PLUGIN: &str = "pgoutput";
/// `max_replication_slots`
const MAX_SLOTS: usize = 256;
const MAX_NAME_BYTES: usize = 63;
/// The low bits of a position, which tell the messages of one commit apart.
pub(crate) const LSN_MESSAGE_INDEX_BITS: u32 = 16;
/// How long a request waits for a slot that is in use: a consumer that has just left still has its position stored.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause between two requests for the lock.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The position behind a commit.
pub fn commit_end_lsn(commit: TxnId) -> Lsn {
    Lsn(commit.0 << LSN_MESSAGE_INDEX_BITS)
}

/// The last commit that ends at or before a position.
pub fn commit_before(position: Lsn) -> TxnId {
    TxnId(position.0 >> LSN_MESSAGE_INDEX_BITS)
}

/// The position behind all commits so far.
pub async fn newest_position(client: &Client) -> Result<Lsn> {
    Ok(commit_end_lsn(client.oracle().read_id().await?.read_id))
}

/// A slot as it is stored.
#[derive(Clone, Debug)]
pub struct SlotRecord {
    pub name: String,
    pub database: DatabaseId,
    pub is_temporary: bool,
    /// The last confirmed commit; `None` if the history behind it is lost.
    pub position: Option<TxnId>,
}

/// A session that may use slots.
pub struct SlotSession {
    state: Arc<SessionState>,
    cluster: Arc<dyn ClusterInfo>,
    database: DatabaseId,
    process_id: i32,
}

/// A slot that a session has locked.
pub struct LockedSlot {
    pub(crate) record: SlotRecord,
    pub(crate) claim: Arc<SlotLockGuard>,
    pub(crate) client: Client,
}

/// Whether a role may use slots and replication connections.
pub fn may_replicate(rights: &CatalogView, role: RoleId) -> bool {
    rights.role(role).is_some_and(|role| role.superuser || role.record.replication)
}

/// Fails unless [`may_replicate`].
pub(crate) fn require_replication_right(rights: &CatalogView, role: RoleId) -> Result<()> {
    if may_replicate(rights, role) {
        return Ok(());
    }
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "must be superuser or replication role to use replication slots"))
}

impl SlotSession {
    /// The session of a statement.
    pub(crate) fn of(facts: &SessionInfo) -> Result<SlotSession> {
        let role = (facts.rights.as_ref(), facts.actor.role);
        SlotSession::new(facts.state.clone(), facts.cluster.clone(), role, facts.database_id, facts.process_id)
    }

    /// # Errors
    /// 42501 unless the role has the attribute REPLICATION in that catalog, or is a superuser.
    pub fn new(
        state: Arc<SessionState>,
        cluster: Arc<dyn ClusterInfo>,
        (rights, role): (&CatalogView, RoleId),
        database: DatabaseId,
        process_id: i32,
    ) -> Result<SlotSession> {
        require_feature(&state.client, Feature::Replication, "logical replication")?;
        require_replication_right(rights, role)?;
        Ok(SlotSession { state, cluster, database, process_id })
    }

    /// Makes a slot, and returns the ID behind which its changes begin.
    #[crate::boxed]
    pub async fn create(&self, name: &str, plugin: &str, is_temporary: bool) -> Result<TxnId> {
        check_name(name)?;
        if plugin != OUTPUT_PLUGIN {
            let hint = "Use pgoutput, or `quorate changes` for JSON.";
            return Err(Error::unsupported(format!("output plugin \"{plugin}\" is not supported"), hint));
        }
        let (client, database) = (&self.state.client, self.database);
        let known = list(&mut begin_latest_read(client).await?).await?;
        let is_in_the_way = |slot: &&SlotRecord| slot.name == name || known.len() >= MAX_SLOTS;
        for slot in known.iter().filter(is_in_the_way).filter(|slot| slot.is_temporary) {
            drop_if_orphaned(client, &slot.name).await?;
        }
        let claim = match is_temporary {
            true => Some(self.try_claim(name).await?.ok_or_else(|| name_taken_error(name))?),
            false => None,
        };
        let made = run_txn_with_retries(client, |txn| {
            let slot = SlotRecord { name: name.to_owned(), database, is_temporary, position: None };
            Box::pin(insert(txn, slot))
        });
        let id = made.await?;
        self.state.temporary_slots.lock().extend(claim.map(|claim| (name.to_owned(), claim)));
        Ok(id)
    }

    /// Drops a slot of any database. `waits` for as long as it is in use, or else fails with 55006.
    #[crate::boxed]
    pub async fn remove(&self, name: &str, waits: bool) -> Result<()> {
        let slot = self.lock(name, waits).await?;
        let erased = erase(&slot.client, &slot.claim.keeper, name).await;
        self.state.temporary_slots.lock().remove(name);
        unlock(&slot.claim.keeper).await;
        erased
    }

    /// Locks a slot of the session's database that has its history.
    #[crate::boxed]
    pub async fn acquire(&self, name: &str) -> Result<(LockedSlot, TxnId)> {
        let slot = self.lock(name, false).await?;
        let error = match slot.record.position {
            Some(position) if slot.record.database == self.database => return Ok((slot, position)),
            Some(_) => {
                let message = format!("replication slot \"{name}\" was not created in this database");
                Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            }
            None => slot_lost_error(name),
        };
        slot.release().await;
        Err(error)
    }

    /// Confirms the changes up to a position without reading them; returns the slot's new position.
    pub(crate) async fn advance(&self, name: &str, to: Lsn) -> Result<Lsn> {
        if to == Lsn(0) {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid target WAL LSN"));
        }
        let to = to.min(newest_position(&self.state.client).await?);
        let (slot, position) = self.acquire(name).await?;
        let moved = if to < commit_end_lsn(position) {
            let message = format!("cannot advance replication slot to {to}, minimum is {}", commit_end_lsn(position));
            Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
        } else {
            slot.advance_to_commit(commit_before(to)).await
        };
        slot.release().await;
        moved.map(|()| commit_end_lsn(commit_before(to)))
    }

    async fn lock(&self, name: &str, waits: bool) -> Result<LockedSlot> {
        let client = &self.state.client;
        let (runtime, missing) = (client.router().runtime(), || undefined_slot_error(name));
        let due = runtime.now() + HANDOVER_TIMEOUT;
        let own = self.state.temporary_slots.lock().get(name).filter(|claim| !claim.keeper.is_lost()).cloned();
        let is_own = own.is_some();
        let claim = match own {
            Some(claim) => claim,
            None => loop {
                find(&mut begin_latest_read(client).await?, name).await?.ok_or_else(missing)?;
                match self.try_claim(name).await? {
                    Some(claim) => break claim,
                    None if waits || runtime.now() < due => runtime.sleep(RETRY_PAUSE).await,
                    None => return Err(slot_in_use_error(self.cluster.as_ref(), name).await),
                }
            },
        };
        match find(&mut begin_latest_read(client).await?, name).await? {
            Some(record) if is_own || !record.is_temporary => Ok(LockedSlot { record, claim, client: client.clone() }),
            _ => {
                erase(client, &claim.keeper, name).await?;
                unlock(&claim.keeper).await;
                Err(missing())
            }
        }
    }

    async fn try_claim(&self, name: &str) -> Result<Option<Arc<SlotLockGuard>>> {
        let Some(keeper) = try_lock(&self.state.client, name).await? else { return Ok(None) };
        let status = Mutex::new(ActiveSlotStatus { name: name.to_owned(), pid: self.process_id, stream: None });
        let claim = Arc::new(SlotLockGuard { keeper, status });
        if let Some(monitor) = self.cluster.monitor() {
            monitor.slots.register(&claim);
        }
        Ok(Some(claim))
    }
}

impl LockedSlot {
    /// Moves the slot forward to a commit.
    pub(crate) async fn advance_to_commit(&self, id: TxnId) -> Result<()> {
        let moved = run_txn_with_retries(&self.client, |txn| {
            let name = self.record.name.clone();
            txn.attach_session(&self.claim.keeper);
            Box::pin(async move {
                match find(txn, &name).await?.ok_or_else(|| undefined_slot_error(&name))?.position {
                    None => Err(slot_lost_error(&name)),
                    Some(stored) if stored >= id => Ok(()),
                    Some(_) => Ok(holds::set(txn, &hold_name(&name), id).await?),
                }
            })
        });
        moved.await
    }

    /// Frees the slot for its next user, unless it is temporary.
    pub(crate) async fn release(self) {
        if !self.record.is_temporary {
            unlock(&self.claim.keeper).await;
        }
    }
}

/// The claim of a temporary slot outlives its stream.
impl Drop for LockedSlot {
    fn drop(&mut self) {
        self.claim.status.lock().stream = None;
    }
}

/// Drops the temporary slots of a session that ends.
pub async fn drop_temporary(state: &SessionState) {
    let slots = std::mem::take(&mut *state.temporary_slots.lock());
    for (name, claim) in slots {
        if let Err(error) = Box::pin(erase(&state.client, &claim.keeper, &name)).await {
            tracing::debug!(%error, name, "a temporary slot is left behind");
        }
        unlock(&claim.keeper).await;
    }
}

/// Drops the temporary slots whose sessions are gone. `held` are the holds of the cluster: without a slot among them, this
/// costs no request.
#[crate::boxed]
pub async fn drop_orphans(client: &Client, held: &[RetentionHold]) -> Result<()> {
    if held.iter().any(|hold| hold.name.starts_with(SLOT_HOLD_PREFIX)) {
        for slot in list(&mut begin_latest_read(client).await?).await?.iter().filter(|slot| slot.is_temporary) {
            drop_if_orphaned(client, &slot.name).await?;
        }
    }
    Ok(())
}

/// Drops the slots of a database in the transaction that drops it. A stream that begins meanwhile ends when it finds the
/// database gone.
pub(crate) async fn drop_database_slots(txn: &mut Transaction, client: &Client, database: &Database) -> Result<()> {
    if !client.version().has(Feature::Replication) {
        return Ok(());
    }
    txn.require_valid_at_commit(Span::prefix(&SLOT_RECORDS_PREFIX), &None);
    let runtime = client.router().runtime();
    let due = runtime.now() + HANDOVER_TIMEOUT;
    for slot in list(txn).await?.iter().filter(|slot| slot.database == database.id) {
        loop {
            match try_lock(client, &slot.name).await? {
                Some(keeper) => break unlock(&keeper).await,
                None if runtime.now() < due => runtime.sleep(RETRY_PAUSE).await,
                None => {
                    let message =
                        format!("database \"{}\" is used by an active logical replication slot", database.name);
                    let detail = format!("The slot is \"{}\".", slot.name);
                    return Err(Error::new(SqlState::OBJECT_IN_USE, message).with_detail(detail));
                }
            }
        }
        delete(txn, &slot.name);
    }
    Ok(())
}

/// All slots, by name.
pub(crate) async fn list(txn: &mut Transaction) -> Result<Vec<SlotRecord>> {
    let (mut stored, mut rest) = (Vec::new(), Some(Span::prefix(&SLOT_RECORDS_PREFIX)));
    while let Some(span) = rest {
        let page = txn.scan(Scan::all(span)).await?;
        stored.extend(page.pairs);
        rest = page.resume;
    }
    let held = if stored.is_empty() { Vec::new() } else { holds::list(txn).await? };
    let mut slots = Vec::new();
    for (key, value) in &stored {
        let name = String::from_utf8_lossy(&key[SLOT_RECORDS_PREFIX.len()..]);
        slots.push(decode(
            &name,
            value,
            held.iter().find(|hold| hold.name.strip_prefix(SLOT_HOLD_PREFIX) == Some(&*name)),
        )?);
    }
    Ok(slots)
}

async fn find(txn: &mut Transaction, name: &str) -> Result<Option<SlotRecord>> {
    if name.len() > MAX_NAME_BYTES {
        return Ok(None);
    }
    let Some(value) = txn.get(&key(name), None).await? else { return Ok(None) };
    decode(name, &value, holds::get(txn, &hold_name(name)).await?.as_ref()).map(Some)
}

fn decode(name: &str, value: &[u8], hold: Option<&RetentionHold>) -> Result<SlotRecord> {
    let &[1, a, b, c, d, is_temporary] = value else {
        return Err(Error::new(SqlState::DATA_CORRUPTED, format!("replication slot \"{name}\" is damaged")));
    };
    Ok(SlotRecord {
        name: name.to_owned(),
        database: DatabaseId(u32::from_be_bytes([a, b, c, d])),
        is_temporary: is_temporary != 0,
        position: hold.filter(|hold| !hold.lost).map(|hold| hold.id),
    })
}

async fn insert(txn: &mut Transaction, slot: SlotRecord) -> Result<TxnId> {
    let known = list(txn).await?;
    if known.iter().any(|other| other.name == slot.name) {
        return Err(name_taken_error(&slot.name));
    }
    if known.len() >= MAX_SLOTS {
        let error = Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, "all replication slots are in use");
        return Err(error.with_hint(format!("A cluster has {MAX_SLOTS} slots. Drop one.")));
    }
    if txn.get(&descriptor_key(slot.database.0), None).await?.is_none() {
        return Err(database_dropped_error());
    }
    let id = txn.read_id();
    holds::set(txn, &hold_name(&slot.name), id).await?;
    txn.put(key(&slot.name), [&[1][..], &slot.database.0.to_be_bytes(), &[u8::from(slot.is_temporary)]].concat());
    Ok(id)
}

fn delete(txn: &mut Transaction, name: &str) {
    holds::release(txn, &hold_name(name));
    txn.delete(key(name));
}

/// Drops a slot, if it exists, while `keeper` has its lock.
async fn erase(client: &Client, keeper: &SessionLocks, name: &str) -> Result<()> {
    erase_if(client, keeper, name, |_| true).await
}

async fn erase_if(client: &Client, keeper: &SessionLocks, name: &str, is_meant: fn(&SlotRecord) -> bool) -> Result<()> {
    let erased = run_txn_with_retries(client, |txn| {
        let name = name.to_owned();
        txn.attach_session(keeper);
        Box::pin(async move {
            if find(txn, &name).await?.as_ref().is_some_and(is_meant) {
                delete(txn, &name);
            }
            Ok(())
        })
    });
    erased.await
}

async fn drop_if_orphaned(client: &Client, name: &str) -> Result<()> {
    let Some(keeper) = try_lock(client, name).await? else { return Ok(()) };
    let erased = erase_if(client, &keeper, name, |slot| slot.is_temporary).await;
    unlock(&keeper).await;
    erased
}

/// Locks a slot, unless another session has it. That of a session whose node is silent is taken over after a wait.
async fn try_lock(client: &Client, name: &str) -> Result<Option<SessionLocks>> {
    let keeper = SessionLocks::new(client.clone());
    let name = [&b"s"[..], name.as_bytes(), &[0]].concat();
    let claim = NamedLockRequest { name, sharing: LockSharing::Exclusive, scope: LockScope::Session };
    let mut txn = client.begin(TxnOptions::default()).await?;
    txn.attach_session(&keeper);
    let granted = txn.acquire_named_lock(&claim, LockWait::NoWait).await;
    txn.rollback().await;
    Ok(granted?.then_some(keeper))
}

async fn unlock(keeper: &SessionLocks) {
    keeper.release_session_claims();
    keeper.release_unneeded_locks().await;
}

fn key(name: &str) -> Vec<u8> {
    [&SLOT_RECORDS_PREFIX, name.as_bytes()].concat()
}

fn hold_name(name: &str) -> String {
    format!("{SLOT_HOLD_PREFIX}{name}")
}

fn check_name(name: &str) -> Result<()> {
    let refused = |state, fault: &str| Error::new(state, format!("replication slot name \"{name}\" {fault}"));
    if name.is_empty() {
        Err(refused(SqlState::INVALID_NAME, "is too short"))
    } else if name.len() > MAX_NAME_BYTES {
        Err(refused(SqlState::NAME_TOO_LONG, "is too long"))
    } else if !name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_')) {
        let hint = "The name of a slot consists of lower case letters, digits and underscores.";
        Err(refused(SqlState::INVALID_NAME, "contains invalid character").with_hint(hint))
    } else {
        Ok(())
    }
}

/// The refusal of the option `two_phase`, of a slot or of a stream.
pub fn two_phase_unsupported_error() -> Error {
    Error::unsupported("two_phase is not supported", "A prepared transaction is sent when it commits.")
}

fn name_taken_error(name: &str) -> Error {
    Error::new(SqlState::DUPLICATE_OBJECT, format!("replication slot \"{name}\" already exists"))
}

fn undefined_slot_error(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, format!("replication slot \"{name}\" does not exist"))
}

pub(crate) fn database_dropped_error() -> Error {
    Error::new(SqlState::INVALID_CATALOG_NAME, "the database of this session has been dropped")
}

pub(crate) fn slot_lost_error(name: &str) -> Error {
    let message = format!("cannot read from logical replication slot \"{name}\"");
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail(
            "This slot has lost its history: it fell behind hold_limit, a disk was full, or the cluster was recovered.",
        )
        .with_hint("Drop it, create it again, and copy the tables anew.")
}

async fn slot_in_use_error(cluster: &dyn ClusterInfo, name: &str) -> Error {
    let answers = cluster.ask(&MonitorRequest::Slots).await.answers;
    let uses = answers.iter().filter_map(|(_, answer)| codec::decode::<Vec<ActiveSlotStatus>>(answer).ok());
    let holder = uses.flatten().find(|slot| slot.name == name).map(|slot| format!(" for PID {}", slot.pid));
    Error::new(SqlState::OBJECT_IN_USE, format!("replication slot \"{name}\" is active{}", holder.unwrap_or_default()))
}
