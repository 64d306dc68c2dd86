//! The AFTER triggers that a statement has queued, and their transition tables. `dml/trigger.rs` fires them.

use crate::authority::RoleSource;
use quorate_planner::catalog::table::trigger::{Events, Trigger};
use quorate_planner::catalog::{Deferrability, RoleId, TableId};
use quorate_planner::plan::TableTriggers;
use quorate_types::{Array, Type, Value};
use std::collections::BTreeMap;
use std::sync::Arc;

/// One trigger for one event.
#[derive(Clone, Debug)]
pub(crate) struct TriggerFiring {
    pub(crate) triggers: Arc<TableTriggers>,
    pub(crate) place: usize,
    pub(crate) event: Events,
    /// The authority and the role of the statement that has caused the event.
    pub(crate) issuer: (RoleSource, RoleId),
}

/// An AFTER trigger whose WHEN condition was true.
#[derive(Debug)]
pub(crate) struct QueuedTrigger {
    pub(crate) firing: TriggerFiring,
    /// The old and the new row.
    pub(crate) rows: [Value; 2],
    /// The index of the firing statement in [`StatementTriggers`], and the number of times that it had ended by then.
    pub(crate) statement: (usize, u64),
}

/// The changes that a statement and its cascades make to tables with triggers.
#[derive(Default)]
pub(crate) struct StatementTriggers {
    pub(crate) all: Vec<TableTriggerState>,
    /// The indexes of the statements that may get more rows, by table and event.
    pub(crate) open: BTreeMap<(TableId, u8), usize>,
}

/// One kind of change to one table.
pub(crate) struct TableTriggerState {
    /// The old and the new rows, if a trigger has transition tables.
    pub(crate) rows: Option<[Vec<Value>; 2]>,
    /// These rows as arrays, once a trigger has asked for them.
    pub(crate) tables: Option<[Value; 2]>,
    pub(crate) ends: u64,
}

impl StatementTriggers {
    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty() && self.open.is_empty()
    }

    /// Whether this is a statement trigger that has been queued again since.
    pub(crate) fn is_replaced(&self, queued: &QueuedTrigger) -> bool {
        !queued.firing.trigger().for_each_row && self.all[queued.statement.0].ends != queued.statement.1
    }

    /// The transition tables, if the trigger has any. No rows are added to them afterwards.
    pub(crate) fn transition_tables_for(&mut self, queued: &QueuedTrigger) -> Option<[Value; 2]> {
        let (firing, statement) = (&queued.firing, &mut self.all[queued.statement.0]);
        firing.triggers.list[firing.place].call.tables.first()?;
        if let Some(rows) = statement.rows.take() {
            statement.tables = Some(rows.map(|rows| Value::Array(Arc::new(Array::new(Type::Record, rows)))));
            self.open.remove(&(firing.triggers.table.id, firing.event.0));
        }
        statement.tables.clone()
    }
}

impl TriggerFiring {
    pub(crate) fn trigger(&self) -> &Trigger {
        &self.triggers.list[self.place].trigger
    }
}

impl QueuedTrigger {
    pub(crate) fn table(&self) -> TableId {
        self.firing.triggers.table.id
    }

    /// The id and deferral of a constraint trigger; `None` for other triggers.
    pub(crate) fn constraint(&self) -> Option<(u32, Deferrability)> {
        Some((self.firing.trigger().id, self.firing.trigger().deferral?))
    }

    /// Like `EventAction::size`.
    pub(crate) fn size(&self) -> (&[Value], usize) {
        (&self.rows, 0)
    }
}
