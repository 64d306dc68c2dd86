//! The queue of events: work that written rows leave for the end of their statement. `dml/events.rs` runs it, and explains its order.

use super::cascade::Cascade;
use super::triggers::{QueuedTrigger, StatementTriggers};
use crate::Row;
use crate::memory::LIST_ROW_OVERHEAD;
use quorate_planner::catalog::{Deferrability, TableId};
use quorate_planner::plan::ForeignKeyLink;
use quorate_types::Value;
use std::collections::VecDeque;

/// Keys of one constraint that are looked up at a time.
pub(crate) const KEY_CHECK_BATCH_SIZE: usize = 2_048;

/// The events of one statement.
#[derive(Default)]
pub struct EventQueue {
    pub(crate) queue: VecDeque<RowEvent>,
    /// The events of deferred constraints, until the transaction takes them.
    pub(crate) later: Vec<EventAction>,
    /// The number of checks that were queued.
    pub(crate) checks: usize,
    /// The searches for children so far, and the one whose rows are being written; 0 is the statement itself.
    pub(crate) searches: u64,
    pub(crate) source: u64,
    pub(crate) statements: StatementTriggers,
}

pub(crate) struct RowEvent {
    /// The position of the event's row in its batch, and of the event among those of that row.
    pub(crate) order: (usize, RowChangePart, EventOrder),
    pub work: EventAction,
}

/// The part of a change that an event belongs to. A row that moves to another partition has all three.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RowChangePart {
    Leaves,
    Arrives,
    Whole,
}

/// The order of the events of one row. In PostgreSQL constraints are triggers, and all fire in the order of their names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EventOrder {
    EarlyTrigger,
    Key,
    Parent,
    Child,
    Trigger,
}

#[derive(Debug)]
pub(crate) enum EventAction {
    Check(KeyCheck),
    Cascade(Cascade),
    Trigger(QueuedTrigger),
}

/// A key at which a constraint may be broken.
#[derive(Debug)]
pub(crate) struct KeyCheck {
    /// The table that has the constraint.
    pub table: TableId,
    /// The id of the constraint.
    pub constraint: u32,
    pub deferral: Deferrability,
    /// The key, in the types of the table that was written.
    pub values: Row,
    pub cause: CheckCause,
}

/// The write that made a check necessary.
#[derive(Debug)]
pub(crate) enum CheckCause {
    /// The row with this primary key refers to the key.
    Child(Vec<u8>),
    /// A parent has lost the key.
    Parent,
    /// A row has got the key in a deferrable unique index.
    Entry,
    /// A row has got this entry in the index of a deferrable exclusion constraint.
    Exclusion(Vec<u8>),
}

impl KeyCheck {
    pub fn of_link(link: &ForeignKeyLink, values: Row, cause: CheckCause) -> KeyCheck {
        KeyCheck { table: link.child.id, constraint: link.key.id, deferral: link.key.deferral, values, cause }
    }
}

impl EventAction {
    /// The constraint by which it may be deferred.
    pub fn constraint(&self) -> Option<(u32, Deferrability)> {
        match self {
            EventAction::Check(check) => Some((check.constraint, check.deferral)),
            EventAction::Cascade(_) => None,
            EventAction::Trigger(queued) => queued.constraint(),
        }
    }

    pub fn as_check(&self) -> Option<&KeyCheck> {
        if let EventAction::Check(check) = self { Some(check) } else { None }
    }

    /// The values that it keeps, and the bytes that it takes besides.
    pub fn size(&self) -> (&[Value], usize) {
        let (values, more): (&[Value], usize) = match self {
            EventAction::Check(KeyCheck {
                values, cause: CheckCause::Child(key) | CheckCause::Exclusion(key), ..
            }) => (values, key.len()),
            EventAction::Check(check) => (&check.values, 0),
            EventAction::Cascade(cascade) => cascade.size(),
            EventAction::Trigger(queued) => queued.size(),
        };
        (values, size_of::<RowEvent>() + LIST_ROW_OVERHEAD + more)
    }
}

impl EventQueue {
    /// Whether it may differ from a new one.
    pub(crate) fn is_dirty(&self) -> bool {
        let EventQueue { queue, later, checks, searches, source, statements } = self;
        queue.capacity() + later.capacity() + checks > 0 || searches + source > 0 || !statements.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    /// Whether this many more keys can be queued without checking them first.
    pub(crate) fn can_queue_keys(&self, keys: usize) -> bool {
        self.checks + keys <= KEY_CHECK_BATCH_SIZE
    }

    /// Renumbers the events from `first` on, from row positions within a partition to positions in the whole batch.
    pub(crate) fn renumber(&mut self, first: usize, origin: impl Fn(usize) -> (usize, RowChangePart)) {
        for RowEvent { order, .. } in self.queue.range_mut(first..) {
            (order.0, order.1) = origin(order.0);
        }
    }
}
