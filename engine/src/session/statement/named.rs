//! Statements by name: PREPARE and the wire protocol's Parse share one set of names.
//!
//! A kept statement is charged with its text, its syntax tree and its plans. The connections of a pool prepare the same
//! statements and get them from the plan cache, so such a statement is charged once, to the node, for as long as any
//! session keeps it.

use super::prepared::CachedPlan;
use crate::error::{Error, SqlState};
use crate::session::{Prepared, Session};
use parking_lot::Mutex;
use quorate_exec::{CursorAndStatementLists, ListedStatement, MemoryCharge, SessionMemory, wall_to_pg};
use quorate_types::meter::MemoryFootprint;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The memory of a syntax tree or a plan that its footprint leaves out: the large nodes at its root.
const TREE_OVERHEAD_BYTES: usize = 6 << 10;
/// The ratio of the memory of a small tree to its footprint, which estimates it from the length of its text.
const BYTES_PER_FOOTPRINT_BYTE: usize = 2;

/// The charge for a kept statement, which lasts until its last holder drops it. The lock is held to resize it.
pub(crate) type StatementCharge = Arc<Mutex<MemoryCharge>>;

/// The charge for a text with PREPARE commands, whose statements all keep the whole text.
pub(in crate::session) struct ChargedText {
    text: Arc<str>,
    _memory: MemoryCharge,
}

/// A statement that has a name.
pub(in crate::session) struct NamedStatement {
    prepared: Arc<Prepared>,
    created: i64,
    /// The text, if PREPARE has made the statement.
    prepare_text: Option<Arc<ChargedText>>,
    _memory: StatementCharge,
    _name_memory: MemoryCharge,
}

/// The memory of a syntax tree or a plan, as far as it is not charged by itself.
fn tree_bytes(footprint: &MemoryFootprint) -> usize {
    TREE_OVERHEAD_BYTES + if footprint.is_charged() { 0 } else { BYTES_PER_FOOTPRINT_BYTE * footprint.bytes() }
}

impl Prepared {
    /// The memory of its syntax tree and its plans, as far as they are not charged by themselves.
    pub(crate) fn all_tree_bytes(&self) -> usize {
        self.memory_footprints().iter().map(tree_bytes).sum()
    }

    /// Charges an account for the statement's types and trees, and for `more_bytes`, such as its text.
    fn charge_to(&self, account: &Arc<SessionMemory>, more_bytes: usize) -> Result<StatementCharge, Error> {
        let mut charge = account.reserve("prepared statements");
        charge.grow(size_of::<Prepared>() + self.signature_bytes() + more_bytes + self.all_tree_bytes())?;
        Ok(Arc::new(Mutex::new(charge)))
    }

    /// Adjusts the charge of a kept statement to a change of its plans. Returns whether the statement may keep the
    /// `added` one.
    pub(super) fn charge_plan_change(&self, added: &CachedPlan, removed: &[Arc<CachedPlan>]) -> bool {
        let Some(charge) = self.charge.lock().upgrade() else { return true };
        let mut charge = charge.lock();
        let released: usize = removed.iter().map(|planned| tree_bytes(&planned.program.footprint)).sum();
        let rest = charge.bytes().saturating_sub(released);
        charge.shrink_to(rest);
        charge.grow(tree_bytes(&added.program.footprint)).is_ok()
    }
}

impl Session {
    /// Keeps a statement under a name, as PREPARE does.
    ///
    /// # Errors
    /// 42P05 if the name is taken.
    pub fn keep_statement(&mut self, name: &str, prepared: Arc<Prepared>) -> Result<(), Error> {
        self.add_named_statement(name, prepared, false)
    }

    pub(super) fn add_named_statement(
        &mut self,
        name: &str,
        prepared: Arc<Prepared>,
        from_sql: bool,
    ) -> Result<(), Error> {
        self.refuse_duplicate_name(name)?;
        let created = wall_to_pg(self.gateway.runtime.wall_clock_micros());
        let prepare_text = if from_sql { Some(self.charge_prepare_text(&prepared.sql)?) } else { None };
        let memory = self.charge_statement(&prepared, if from_sql { 0 } else { prepared.sql.len() })?;
        let mut name_memory = self.memory.reserve("prepared statements");
        name_memory.grow(2 * size_of::<NamedStatement>() + name.len())?;
        let named = NamedStatement { prepared, created, prepare_text, _memory: memory, _name_memory: name_memory };
        self.prepared.insert(name.to_owned(), named);
        Ok(())
    }

    /// Charges a statement that is kept, unless another holder has done so.
    pub(crate) fn charge_statement(&self, prepared: &Prepared, more_bytes: usize) -> Result<StatementCharge, Error> {
        if let Some(charge) = prepared.charge.lock().upgrade() {
            return Ok(charge);
        }
        let is_shared = prepared.is_shared.load(Ordering::Relaxed);
        let account = if is_shared { &self.gateway.shared_memory } else { &self.memory };
        match prepared.charge_to(account, more_bytes) {
            Ok(charge) => {
                *prepared.charge.lock() = Arc::downgrade(&charge);
                Ok(charge)
            }
            // A session that holds little goes on beside one that has taken all memory.
            Err(_) if is_shared => prepared.charge_to(&self.memory, more_bytes),
            Err(error) => Err(error),
        }
    }

    fn charge_prepare_text(&mut self, text: &Arc<str>) -> Result<Arc<ChargedText>, Error> {
        if let Some(charged) = self.prepare_text.upgrade().filter(|charged| Arc::ptr_eq(&charged.text, text)) {
            return Ok(charged);
        }
        let mut memory = self.memory.reserve("prepared statements");
        memory.grow(text.len())?;
        let charged = Arc::new(ChargedText { text: text.clone(), _memory: memory });
        self.prepare_text = Arc::downgrade(&charged);
        Ok(charged)
    }

    pub(super) fn refuse_duplicate_name(&self, name: &str) -> Result<(), Error> {
        if self.prepared.contains_key(name) {
            let message = format!("prepared statement \"{name}\" already exists");
            return Err(Error::new(SqlState::DUPLICATE_PREPARED_STATEMENT, message));
        }
        Ok(())
    }

    /// The statement kept under a name.
    pub fn kept_statement(&self, name: &str) -> Option<&Arc<Prepared>> {
        self.prepared.get(name).map(|named| &named.prepared)
    }

    /// Drops a statement, if it exists.
    pub fn forget_statement(&mut self, name: &str) {
        self.prepared.remove(name);
    }

    /// The cursors and statements that a plan may look at: in their views, by WHERE CURRENT OF, or before DDL.
    pub(super) fn session_lists_for(&self, planned: &CachedPlan) -> Option<Arc<CursorAndStatementLists>> {
        let may_write = || planned.program.plan.write_command_name().is_some() || planned.program.calls_routine();
        (planned.reads_lists || self.has_open_queries() && may_write()).then(|| self.session_lists(planned.reads_lists))
    }

    pub(in crate::session) fn session_lists(&self, with_statements: bool) -> Arc<CursorAndStatementLists> {
        let listed = |(name, named): (&String, &NamedStatement)| ListedStatement {
            name: name.clone(),
            statement: named.prepared.sql.clone(),
            created: named.created,
            parameters: named.prepared.parameters.clone(),
            from_sql: named.prepare_text.is_some(),
        };
        let statements = if with_statements { self.prepared.iter().map(listed).collect() } else { Vec::new() };
        let cursors = self.cursors.iter().map(|(name, cursor)| cursor.to_listed_cursor(name)).collect();
        Arc::new(CursorAndStatementLists { cursors, statements, tables_in_use: self.tables_in_use() })
    }
}
