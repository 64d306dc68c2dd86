//! ENABLE and DISABLE TRIGGER, also in partitions.
//!
//! PostgreSQL copies a row trigger into each partition, where it has a state of its own. Here the trigger is stored once, and a
//! partition stores a [`TriggerSwitch`] only where its state differs from its parent's.

use crate::ddl::writer::CatalogWriter;
use crate::notice::Notice;
use quorate_planner::catalog::table::trigger::{FiringMode, InheritedTrigger, TriggerSwitch};
use quorate_planner::catalog::{CatalogView, Table, TableId};
use quorate_storage::Feature;
use quorate_types::error::{Result, SqlState};

/// Sets the state of the `chosen` trigger in a table, or that of all its own and inherited ones.
pub async fn set(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    chosen: Option<u32>,
    firing: FiringMode,
) -> Result<()> {
    let is_chosen = |trigger: u32| chosen.is_none_or(|chosen| chosen == trigger);
    let mut table = Table::clone(&*writer.table(id)?);
    table.triggers.iter_mut().filter(|it| is_chosen(it.id)).for_each(|it| it.firing = firing);
    writer.put_table(table).await?;
    set_inherited_trigger_states(writer, id, |it| if is_chosen(it.trigger.id) { firing } else { it.firing() }).await
}

/// Passes [`set`] on to the tables below. The triggers that they have of their own stay as they are.
pub async fn set_in_partitions(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    chosen: Option<u32>,
    firing: FiringMode,
) -> Result<()> {
    let (view, table) = (writer.view.clone(), writer.table(id)?);
    let is_above = |owner: &Table| owner.id == id || view.ancestors(&table).any(|above| above.id == owner.id);
    let is_chosen =
        |it: &InheritedTrigger<'_>| is_above(it.owner) && chosen.is_none_or(|chosen| chosen == it.trigger.id);
    for below in view.partition_tree(&table).iter().skip(1) {
        set_inherited_trigger_states(writer, below.id, |it| if is_chosen(it) { firing } else { it.firing() }).await?;
    }
    Ok(())
}

/// Gives the tables below the states that they had `before` their parent alone was changed, or was detached.
pub async fn preserve_partition_states(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    before: &CatalogView,
) -> Result<()> {
    for below in before.partition_tree(&writer.table(id)?).iter().skip(1) {
        let earlier = before.inherited_triggers(below);
        let kept = |now: &InheritedTrigger<'_>| {
            earlier.iter().find(|it| it.trigger.id == now.trigger.id).map(InheritedTrigger::firing)
        };
        set_inherited_trigger_states(writer, below.id, |now| kept(now).unwrap_or(now.firing())).await?;
    }
    Ok(())
}

/// Stores the switches that give each inherited trigger its `wanted` state, and no others.
async fn set_inherited_trigger_states(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    wanted: impl Fn(&InheritedTrigger<'_>) -> FiringMode,
) -> Result<()> {
    let (view, table, mut switches) = (writer.view.clone(), writer.table(id)?, Vec::new());
    for inherited in view.inherited_triggers(&table) {
        let firing = wanted(&inherited);
        if firing != inherited.above.1 {
            let id = match inherited.switch {
                Some(switch) => switch.id,
                None => writer.id().await?,
            };
            switches.push(TriggerSwitch { id, trigger: inherited.trigger.id, firing });
        }
    }
    if switches == table.switches {
        return Ok(());
    }
    // Version 5 accepts these statements, and cannot read a switch.
    if !writer.context.client.version().has(Feature::NewerSchemas) {
        let (name, version) = (&table.name, Feature::NewerSchemas.min_version());
        let message =
            format!("the inherited triggers of \"{name}\" follow those of its parent until cluster version {version}");
        writer.context.env.notice(Notice::warning(SqlState::WARNING, message));
        return Ok(());
    }
    writer.put_table(Table { switches, ..Table::clone(&table) }).await
}
