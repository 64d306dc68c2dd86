//! The [`WriteRules`] of a statement: the constraints that its writes can break.

use super::Binder;
use crate::catalog::{ColumnId, ForeignKey, ForeignKeyRule, Table};
use crate::plan::{Expr, ForeignKeyAction, ForeignKeyLink, WriteRules};
use quorate_types::error::{Error, Result};
use std::sync::Arc;

/// The kinds of changes that a statement may make.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Writes<'w> {
    pub inserts: bool,
    /// Places of the columns that it sets.
    pub updates: &'w [usize],
    pub deletes: bool,
}

impl Binder<'_> {
    /// The rules for the table that a statement names.
    pub(super) fn write_rules(&mut self, table: &Arc<Table>, writes: Writes<'_>) -> Result<Arc<WriteRules>> {
        let mut rules = self.own_rules(table, writes)?;
        if table.partition_of.is_some() {
            rules.triggers = self.triggers_of(table, writes, true)?;
        }
        let changed = (!writes.deletes && !sets_any_column(&rules)).then_some(writes.updates);
        rules.referenced_by = self.actions(table, changed)?.into();
        rules.routing = self.routing(table, writes)?;
        if writes.inserts && (table.partitioning.is_some() || table.partition_of.is_some()) {
            let catalog = self.context.catalog;
            catalog.ancestors(table).chain(&catalog.partition_tree(table)).for_each(|it| self.need_partition_key(it));
        }
        Ok(Arc::new(rules))
    }

    /// The rules that concern the written rows themselves.
    pub(super) fn own_rules(&mut self, table: &Arc<Table>, writes: Writes<'_>) -> Result<WriteRules> {
        let mut rules = WriteRules::of_plain(table.clone());
        self.refuse_stale(table)?;
        let is_set = |column: &ColumnId| table.place(*column).is_some_and(|place| writes.updates.contains(&place));
        let mut computed = table.indexes.iter().filter(|index| index.is_computed());
        let has_new_keys = writes.inserts || computed.any(|index| index.used_columns().iter().any(is_set));
        rules.indexes = self.evaluated_if(has_new_keys, |binder| binder.bound_indexes(table))?;
        rules.triggers = self.triggers_of(table, writes, table.partition_of.is_none())?;
        if writes.inserts || !writes.updates.is_empty() {
            let generates = writes.inserts || writes.updates.iter().any(|place| table.columns[*place].generated);
            rules.generated = self.evaluated_if(generates, |binder| binder.generated_values(table))?;
            rules.check_options = self.check_options(table)?;
            (rules.waiting_checks, rules.checks) =
                self.checks(table)?.into_iter().partition(|check| check.condition.calls_routine());
            rules.above = super::partition::splits_above(self.context.catalog, table)?;
            let changed = (!writes.inserts && !sets_any_column(&rules)).then_some(writes.updates);
            rules.foreign_keys = self.links_from(table, changed)?;
            rules.foreign_keys.retain(|link| !link.key.suspended);
        }
        Ok(rules)
    }

    /// The foreign keys of a table; with `changed`, those that have one of these columns.
    pub(super) fn links_from(&self, table: &Arc<Table>, changed: Option<&[usize]>) -> Result<Vec<ForeignKeyLink>> {
        let links = table.foreign_keys.iter().map(|key| ForeignKeyLink::of_child(self.context.catalog, table, key));
        let mut links = links.collect::<Result<Vec<_>>>()?;
        links.retain(|link| is_touched(&link.child_columns, changed));
        links.iter().try_for_each(|link| self.refuse_stale(&link.parent))?;
        Ok(links)
    }

    /// The foreign keys that point to a table; with `changed`, to one of these columns.
    pub(super) fn links_to(&self, table: &Table, changed: Option<&[usize]>) -> Result<Vec<ForeignKeyLink>> {
        let missing = || Error::internal("a table is referenced by a foreign key that does not exist");
        let mut links = Vec::new();
        for reference in &table.referenced_by {
            let child = self.context.catalog.table(reference.child).ok_or_else(missing)?;
            let key = child.foreign_keys.iter().find(|key| key.id == reference.foreign_key).ok_or_else(missing)?;
            let places: Vec<usize> = key.parent_columns.iter().filter_map(|column| table.place(*column)).collect();
            if is_touched(&places, changed) {
                self.refuse_stale(child)?;
                links.push(ForeignKeyLink::of_child(self.context.catalog, child, key)?);
            }
        }
        Ok(links)
    }

    /// The same with those that point to the tables above a partition, and without those that are suspended.
    pub(super) fn enforced_to(&self, table: &Arc<Table>, changed: Option<&[usize]>) -> Result<Vec<ForeignKeyLink>> {
        let mut links = self.links_to(table, changed)?;
        for above in self.context.catalog.ancestors(table) {
            for link in self.links_to(above, None)? {
                links.extend(Some(link.to_partition(table)?).filter(|link| is_touched(&link.parent_columns, changed)));
            }
        }
        // The partitions of a child have the key themselves.
        links.retain(|link| link.child.partitioning.is_none());
        links.retain(|link| !table.referenced_by.iter().any(|it| it.suspended && it.foreign_key == link.key.id));
        Ok(links)
    }

    /// The actions for the keys that rows of a table may lose, and for those of the rows that follow them.
    pub(super) fn actions(&mut self, table: &Arc<Table>, changed: Option<&[usize]>) -> Result<Vec<ForeignKeyAction>> {
        let mut links = self.enforced_to(table, changed)?;
        if links.iter().any(|link| moves_rows(&link.key)) {
            // Rows that follow may belong to the same table, and change in other columns than the statement's.
            links = self.enforced_to(table, None)?;
        }
        let (mut tables, mut place) = (vec![table.id], 0);
        while let Some(link) = links.get(place) {
            let child = link.child.clone();
            if moves_rows(&link.key) && !tables.contains(&child.id) {
                tables.push(child.id);
                links.extend(self.enforced_to(&child, None)?);
            }
            place += 1;
        }
        // An action runs as the owner of the child.
        self.evaluated_if(false, |binder| links.into_iter().map(|link| binder.action_of(link)).collect())
    }

    fn action_of(&mut self, link: ForeignKeyLink) -> Result<ForeignKeyAction> {
        let writes = Writes { inserts: false, updates: &link.child_columns, deletes: true };
        let rules = moves_rows(&link.key).then(|| self.own_rules(&link.child, writes)).transpose()?;
        let mut defaults = Vec::new();
        if [link.key.on_delete, link.key.on_update].contains(&ForeignKeyRule::SetDefault) {
            for place in &link.child_columns {
                defaults.push(self.default_of(&link.child, &link.child.columns[*place])?);
            }
        }
        let mut domains = Vec::new();
        for &place in &link.child_columns {
            let ty = &link.child.columns[place].ty;
            if rules.is_some() && ty.has_domain() {
                domains.push((place, self.checked(Expr::column(place, ty.base().clone()), ty)?));
            }
        }
        Ok(ForeignKeyAction { link, defaults, domains, rules })
    }
}

/// Whether a trigger may change columns that the statement does not name.
pub(super) fn sets_any_column(rules: &WriteRules) -> bool {
    rules
        .triggers
        .as_ref()
        .is_some_and(|triggers| triggers.precede_rows() && triggers.events.has(crate::catalog::trigger::Events::UPDATE))
}

fn is_touched(places: &[usize], changed: Option<&[usize]>) -> bool {
    changed.is_none_or(|changed| places.iter().any(|place| changed.contains(place)))
}

/// Whether rows follow their parents by this key, rather than being in their way.
fn moves_rows(key: &ForeignKey) -> bool {
    let moves = |rule| !matches!(rule, ForeignKeyRule::NoAction | ForeignKeyRule::Restrict);
    moves(key.on_delete) || moves(key.on_update)
}
