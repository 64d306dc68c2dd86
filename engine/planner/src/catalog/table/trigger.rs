//! Triggers. They are part of their table's descriptor, so a transaction that writes the table relies on them.

use crate::catalog::codec::tagged;
use crate::catalog::{
    CatalogView, ColumnId, Deferrability, Dependency, DependencyKind, ObjectAddress, StoredSql, Table,
};
pub use crate::parser::{TriggerEvents as Events, TriggerTiming as Timing};
use std::sync::Arc;

/// A trigger of a table or view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trigger {
    /// Its OID in `pg_trigger`; 0 until the executor gives it one.
    pub id: u32,
    pub name: String,
    /// The OID of its function.
    pub function: u32,
    pub timing: Timing,
    pub events: Events,
    pub for_each_row: bool,
    /// The columns of UPDATE OF.
    pub columns: Vec<ColumnId>,
    /// WHEN, over the rows `old` and `new`.
    pub condition: Option<StoredSql>,
    pub arguments: Vec<String>,
    /// The names of its transition tables.
    pub old_table: Option<String>,
    pub new_table: Option<String>,
    /// Set for a constraint trigger.
    pub deferral: Option<Deferrability>,
    pub firing: FiringMode,
}

tagged! {
    struct Trigger {
        1 id, 2 name, 3 function, 4 timing, 5 events, 6 for_each_row, 7 columns, 8 condition, 9 arguments, 10 old_table,
        11 new_table, 12 deferral, 13 firing,
    }
}

tagged! { enum Timing { 0 Before, 1 After, 2 Instead } }
tagged! { wrapper Events }

/// The values of `session_replication_role` under which a trigger fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FiringMode {
    Origin,
    Disabled,
    Replica,
    Always,
}

tagged! { enum FiringMode { 0 Origin, 1 Disabled, 2 Replica, 3 Always } }

impl FiringMode {
    /// Whether a trigger fires in a session of this role.
    pub fn is_enabled(self, is_replica: bool) -> bool {
        match self {
            FiringMode::Origin => !is_replica,
            FiringMode::Replica => is_replica,
            FiringMode::Always => true,
            FiringMode::Disabled => false,
        }
    }
}

/// The state of an inherited row trigger in a partition and the tables below that. One whose trigger is gone has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TriggerSwitch {
    /// The OID under which `pg_trigger` lists the trigger for this partition, so that dumps keep the state.
    pub id: u32,
    pub trigger: u32,
    pub firing: FiringMode,
}

tagged! { struct TriggerSwitch { 1 id, 2 trigger, 3 firing } }

/// A row trigger as a partition has it from a table above.
#[derive(Clone, Copy, Debug)]
pub struct InheritedTrigger<'c> {
    pub owner: &'c Arc<Table>,
    pub trigger: &'c Trigger,
    /// The id and the state that it has in the partition's parent.
    pub above: (u32, FiringMode),
    pub switch: Option<TriggerSwitch>,
}

impl InheritedTrigger<'_> {
    /// The trigger's state in the partition: that of the switch, or else the parent's.
    pub fn firing(&self) -> FiringMode {
        self.switch.map_or(self.above.1, |switch| switch.firing)
    }
}

impl Trigger {
    /// The edges to its function, and to the objects that it names.
    pub(in crate::catalog) fn uses(&self, table: &Table) -> Vec<Dependency> {
        let user = ObjectAddress::whole(self.id);
        let columns = self.columns.iter().copied().chain(self.condition.iter().flat_map(StoredSql::columns));
        let mut uses: Vec<Dependency> = columns
            .map(|column| user.uses(ObjectAddress::column(table.id.0, column), DependencyKind::Normal))
            .collect();
        uses.push(user.uses(ObjectAddress::whole(self.function), DependencyKind::Normal));
        uses.extend(self.condition.iter().flat_map(|condition| crate::catalog::depend::uses_of_sql(user, condition)));
        uses.sort_unstable();
        uses.dedup();
        uses
    }
}

impl Table {
    /// Whether triggers carry out this kind of change in place of the statement.
    pub fn has_instead_of_trigger(&self, event: Events) -> bool {
        self.triggers.iter().any(|trigger| trigger.timing == Timing::Instead && trigger.events.intersects(event))
    }

    fn firing_override_of(&self, trigger: &Trigger) -> Option<TriggerSwitch> {
        self.switches.iter().find(|switch| switch.trigger == trigger.id).copied()
    }
}

impl CatalogView {
    /// The row triggers of the tables above this one, which fire here too.
    pub fn inherited_triggers<'c>(&'c self, table: &Table) -> Vec<InheritedTrigger<'c>> {
        let mut all = Vec::new();
        for (distance, owner) in self.ancestors(table).enumerate() {
            for trigger in owner.triggers.iter().filter(|trigger| trigger.for_each_row) {
                let nearest =
                    self.ancestors(table).take(distance).find_map(|between| between.firing_override_of(trigger));
                let above = nearest.map_or((trigger.id, trigger.firing), |switch| (switch.id, switch.firing));
                all.push(InheritedTrigger { owner, trigger, above, switch: table.firing_override_of(trigger) });
            }
        }
        all
    }

    /// The partition whose switch has this OID, and the trigger of that switch.
    pub fn trigger_by_override_oid(&self, id: u32) -> Option<(&Arc<Table>, InheritedTrigger<'_>)> {
        let table = self.table_of_constraint(id)?;
        let mut all = self.inherited_triggers(table).into_iter();
        Some((table, all.find(|it| it.switch.is_some_and(|switch| switch.id == id))?))
    }

    /// The trigger with this OID, and its table.
    pub fn trigger(&self, id: u32) -> Option<(&Arc<Table>, &Trigger)> {
        let table = self.table_of_constraint(id)?;
        Some((table, table.triggers.iter().find(|trigger| trigger.id == id)?))
    }
}
