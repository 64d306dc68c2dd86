//! The event of a key that a parent has lost. `dml/constraints/cascade.rs` follows it to the children.

use crate::Row;
use crate::memory::LIST_ROW_OVERHEAD;
use quorate_planner::catalog::ForeignKeyRule;
use quorate_planner::catalog::table::trigger::Events;
use quorate_planner::plan::{ForeignKeyAction, ForeignKeyLink};
use quorate_txn::StatementSnapshot;
use quorate_types::Value;
use std::sync::Arc;

/// A key that a parent has lost, for one foreign key.
#[derive(Debug)]
pub(crate) struct Cascade {
    pub(crate) actions: Arc<[ForeignKeyAction]>,
    pub(crate) action: usize,
    /// The search that led to the parent. The parents of one search are different rows.
    pub(crate) source: u64,
    pub(crate) key: RemovedParentKey,
    pub(crate) family: Option<Box<FoundChildren>>,
}

#[derive(Debug)]
pub(crate) struct RemovedParentKey {
    pub(crate) old: Row,
    /// `None`: the parent was deleted.
    pub(crate) new: Option<Row>,
}

/// The children of a key, as a search has found them.
#[derive(Debug)]
pub(crate) struct FoundChildren {
    pub(crate) search: u64,
    pub(crate) found_at: StatementSnapshot,
    pub(crate) children: Vec<ChildRow>,
}

/// A row that refers to a lost key.
#[derive(Debug)]
pub(crate) struct ChildRow {
    /// The position of its table among the parts of the action.
    pub(crate) part: usize,
    pub(crate) row_key: Vec<u8>,
}

impl RemovedParentKey {
    pub(crate) fn rule(&self, link: &ForeignKeyLink) -> ForeignKeyRule {
        if self.new.is_some() { link.key.on_update } else { link.key.on_delete }
    }

    /// The change that the children undergo.
    pub(crate) fn event(&self, link: &ForeignKeyLink) -> Events {
        let is_deleted = self.new.is_none() && link.key.on_delete == ForeignKeyRule::Cascade;
        if is_deleted { Events::DELETE } else { Events::UPDATE }
    }
}

impl Cascade {
    /// Like `EventAction::size`.
    pub(crate) fn size(&self) -> (&[Value], usize) {
        (&self.key.old, self.key.new.iter().flatten().map(Value::size).sum::<usize>() + LIST_ROW_OVERHEAD)
    }

    pub(crate) fn action(&self) -> &ForeignKeyAction {
        &self.actions[self.action]
    }

    pub(crate) fn has_action_of(&self, other: &Cascade) -> bool {
        Arc::ptr_eq(&self.actions, &other.actions) && self.action == other.action
    }

    /// Whether later keys of this action may be followed before `other`, which stands ahead of them in the queue.
    pub(crate) fn may_overtake(&self, other: &Cascade) -> bool {
        let (own, others) = (&self.action().link, &other.action().link);
        let may_share_children =
            own.child.id == others.child.id || own.child.partition_of.is_some() || others.child.partition_of.is_some();
        // If two foreign keys to one parent reach the same child, the older one acts first.
        let is_older = own.parent.id == others.parent.id && other.action < self.action;
        let both_fire = self.action().fires_triggers && other.action().fires_triggers;
        !(self.has_action_of(other) || both_fire || is_older && may_share_children)
    }

    pub(crate) fn search_id(&self) -> Option<u64> {
        self.family.as_ref().map(|family| family.search)
    }

    pub(crate) fn children(&self) -> &[ChildRow] {
        self.family.as_ref().map_or(&[], |family| &family.children)
    }

    pub(crate) fn restricts(&self) -> bool {
        self.key.rule(&self.action().link) == ForeignKeyRule::Restrict
    }
}
