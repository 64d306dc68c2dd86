//! The [`WriteRules`] of a statement: the constraints that its writes can break.

use crate::binder::Binder;
use crate::binder::partition::with_standalone_binder;
use crate::catalog::access::acl::Rights;
use crate::catalog::table::trigger::Events;
use crate::catalog::{ColumnId, ForeignKey, ForeignKeyRule, Table};
use crate::plan::{Expr, ForeignKeyAction, ForeignKeyLink, TableTriggers, WriteRules};
use quorate_types::error::{Error, Result};
use quorate_types::meter;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// The kinds of changes that a statement may make.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::binder) struct WriteKinds<'w> {
    pub inserts: bool,
    /// Positions of the columns that the statement sets.
    pub updates: &'w [usize],
    pub deletes: bool,
}

impl Binder<'_> {
    /// The rules for the table that a statement names.
    pub(super) fn write_rules(&mut self, table: &Arc<Table>, writes: WriteKinds<'_>) -> Result<Arc<WriteRules>> {
        let mut rules = self.target_rules(table, writes)?;
        let changed = (!writes.deletes && !trigger_may_set_any_column(&rules)).then_some(writes.updates);
        if writes.deletes || !writes.updates.is_empty() {
            rules.referenced_by = self.referential_actions(&rules, changed)?.into();
        }
        Ok(Arc::new(rules))
    }

    /// The rules for all changes that a subscription makes to the columns at these positions. As in PostgreSQL, no
    /// statement trigger fires and no foreign key acts.
    pub(super) fn subscription_write_rules(&mut self, table: &Arc<Table>, places: &[usize]) -> Result<Arc<WriteRules>> {
        self.require_rights_on_columns(table, Rights::SELECT, places);
        self.require_rights_on_columns(table, Rights::UPDATE, places);
        self.require_row_rights(table.id.0, Rights::DELETE);
        let writes = WriteKinds { inserts: true, updates: places, deletes: true };
        let mut rules = self.row_level_rules(table, writes, false)?;
        rules.routing = self.routing(table, writes)?;
        Ok(Arc::new(rules))
    }

    /// The rules for the table that a statement or a cascade names, without the foreign keys that point to it.
    fn target_rules(&mut self, table: &Arc<Table>, writes: WriteKinds<'_>) -> Result<WriteRules> {
        let mut rules = self.row_level_rules(table, writes, true)?;
        rules.routing = self.routing(table, writes)?;
        Ok(rules)
    }

    /// The rules that concern the written rows themselves; statement triggers only if the table `is_named`.
    pub(in crate::binder) fn row_level_rules(
        &mut self,
        table: &Arc<Table>,
        writes: WriteKinds<'_>,
        is_named: bool,
    ) -> Result<WriteRules> {
        let mut rules = WriteRules::without_constraints(table.clone());
        self.refuse_stale_indexes(table)?;
        rules.triggers = self.triggers_of(table, writes, is_named)?;
        let sets_all = writes.inserts || trigger_may_set_any_column(&rules);
        let is_set =
            |column: &ColumnId| table.column_position(*column).is_some_and(|place| writes.updates.contains(&place));
        let mut computed = table.indexes.iter().filter(|index| index.is_computed());
        rules.has_new_keys = sets_all || computed.any(|index| index.used_columns().iter().any(is_set));
        rules.indexes = self.bind_catalog_exprs(rules.has_new_keys, |binder| binder.bound_indexes(table))?;
        rules.locks_changed_keys = self.is_referenced(table) && table.has_key_among(writes.updates);
        if writes.inserts || !writes.updates.is_empty() {
            rules.generates = sets_all || writes.updates.iter().any(|place| table.columns[*place].generated);
            if rules.generates {
                rules.generated = self.generated_values(table)?;
            }
            rules.check_options = self.bind_check_options(table)?;
            for option in &mut rules.check_options {
                self.inline_virtual_in(table, &mut option.condition)?;
            }
            rules.checks = self.bind_table_checks(table)?;
            rules.above = crate::binder::partition::partitioned_ancestors(self.context.catalog, table)?;
            let changed = (!sets_all).then_some(writes.updates);
            rules.foreign_keys = self.outgoing_foreign_keys(table, changed)?;
            rules.foreign_keys.retain(|link| !link.key.suspended);
        }
        Ok(rules)
    }

    fn is_referenced(&self, table: &Arc<Table>) -> bool {
        self.context.catalog.ancestors(table).chain([table]).any(|table| !table.referenced_by.is_empty())
    }

    /// Whether an update of the columns at these positions reads its rows with the strongest lock. That saves a request
    /// where no children can block it; see [`WriteRules::locks_changed_keys`].
    pub(super) fn needs_key_lock_on_read(&self, table: &Arc<Table>, places: &[usize]) -> bool {
        table.has_key_among(places) && !self.is_referenced(table)
    }

    /// The foreign keys of a table; with `changed`, those that have one of these columns.
    pub(in crate::binder) fn outgoing_foreign_keys(
        &self,
        table: &Arc<Table>,
        changed: Option<&[usize]>,
    ) -> Result<Vec<ForeignKeyLink>> {
        let links = table.foreign_keys.iter().map(|key| ForeignKeyLink::of_child(self.context.catalog, table, key));
        let mut links = links.collect::<Result<Vec<_>>>()?;
        links.retain(|link| includes_changed_column(&link.child_columns, changed));
        links.iter().try_for_each(|link| self.refuse_stale_indexes(&link.parent))?;
        Ok(links)
    }

    /// The foreign keys that point to a table; with `changed`, to one of these columns.
    pub(in crate::binder) fn incoming_foreign_keys(
        &self,
        table: &Table,
        changed: Option<&[usize]>,
    ) -> Result<Vec<ForeignKeyLink>> {
        let missing = || Error::internal("a table is referenced by a foreign key that does not exist");
        let mut links = Vec::new();
        for reference in &table.referenced_by {
            let child = self.context.catalog.table(reference.child).ok_or_else(missing)?;
            let key = child.foreign_keys.iter().find(|key| key.id == reference.foreign_key).ok_or_else(missing)?;
            let places: Vec<usize> =
                key.parent_columns.iter().filter_map(|column| table.column_position(*column)).collect();
            if includes_changed_column(&places, changed) {
                self.refuse_stale_indexes(child)?;
                links.push(ForeignKeyLink::of_child(self.context.catalog, child, key)?);
            }
        }
        Ok(links)
    }

    /// The enforced foreign keys that point to a table or to the tables above it. Suspended keys are left out.
    pub(in crate::binder) fn enforced_incoming_keys(
        &self,
        table: &Arc<Table>,
        changed: Option<&[usize]>,
    ) -> Result<Vec<ForeignKeyLink>> {
        let mut links = self.incoming_foreign_keys(table, changed)?;
        for above in self.context.catalog.ancestors(table) {
            for link in self.incoming_foreign_keys(above, None)? {
                links.extend(
                    Some(link.to_partition(table)?)
                        .filter(|link| includes_changed_column(&link.parent_columns, changed)),
                );
            }
        }
        for holder in self.context.catalog.ancestors(table).chain([table]) {
            links.retain(|link| !holder.referenced_by.iter().any(|it| it.suspended && it.foreign_key == link.key.id));
        }
        Ok(links)
    }

    /// The foreign keys that point to the rows which are written by these rules: to the table, and to its partitions.
    fn incoming_keys_for_rules(&self, rules: &WriteRules, changed: Option<&[usize]>) -> Result<Vec<ForeignKeyLink>> {
        let mut links = self.enforced_incoming_keys(&rules.table, changed)?;
        for leaf in rules.routing.iter().flat_map(|routing| &routing.leaves).filter(|leaf| !leaf.referring.is_empty()) {
            let own = self.enforced_incoming_keys(&leaf.rules.table, None)?;
            links.extend(own.into_iter().filter(|link| leaf.referring.contains(&link.key.id)));
        }
        Ok(links)
    }

    /// The referential actions for the keys that a statement's rows may lose, and for those of the rows that cascade.
    fn referential_actions(&mut self, rules: &WriteRules, changed: Option<&[usize]>) -> Result<Vec<ForeignKeyAction>> {
        let mut links = self.incoming_keys_for_rules(rules, changed)?;
        if changed.is_some() && links.iter().any(|link| modifies_child_rows(&link.key)) {
            // Cascaded rows may belong to the same table, and change in other columns than the statement's.
            links = self.incoming_keys_for_rules(rules, None)?;
        }
        let (mut actions, mut links, mut known) = (Vec::new(), VecDeque::from(links), BTreeSet::new());
        let (catalog, mut followed) = (self.context.catalog, BTreeSet::new());
        while let Some(link) = links.pop_front() {
            if !known.insert((link.key.id, link.parent.id)) {
                continue;
            }
            let whole = catalog.root_foreign_key(&link.child, &link.key).id;
            let action = match whole == link.key.id && modifies_child_rows(&link.key) {
                true => self.bind_as_table_owner(&link.child.clone(), |binder| binder.referential_action(link))?,
                false => ForeignKeyAction::without_row_changes(link, whole),
            };
            if let Some(rules) = action.rules.as_ref().filter(|rules| followed.insert(rules.table.id)) {
                links.extend(self.incoming_keys_for_rules(rules, None)?);
            }
            actions.push(action);
        }
        mark_triggers(&mut actions);
        Ok(actions)
    }

    /// Binds code that runs as the owner of a table: neither the search path nor the rights of the statement's role count for it.
    fn bind_as_table_owner<T>(&mut self, table: &Table, bind: impl FnOnce(&mut Binder<'_>) -> Result<T>) -> Result<T> {
        let (bound, needs) =
            with_standalone_binder(self.context.catalog, table, |binder| Ok((bind(binder)?, binder.needs.take())))?;
        self.needs.get_mut().add_inlined_body_privileges(needs);
        Ok(bound)
    }

    /// The referential action of a foreign key that changes child rows.
    fn referential_action(&mut self, link: ForeignKeyLink) -> Result<ForeignKeyAction> {
        let (child, key) = (&link.child, &link.key);
        let deletes = key.on_delete == ForeignKeyRule::Cascade;
        let on_update = rule_modifies_children(key.on_update);
        let is_set = |place: &&usize| {
            on_update
                || rule_modifies_children(key.on_delete)
                    && !deletes
                    && key.action_sets_column(child.columns[**place].id, true)
        };
        let mut set = Vec::from_iter(link.child_columns.iter().filter(is_set).map(|place| (*place, Expr::bool(true))));
        crate::binder::ddl::table::generated::add_dependent_generated_columns(child, &mut set);
        let updates = Vec::from_iter(set.into_iter().map(|(place, _)| place));
        let rules = Some(self.target_rules(child, WriteKinds { inserts: false, updates: &updates, deletes })?);
        let mut defaults = Vec::new();
        if [key.on_delete, key.on_update].contains(&ForeignKeyRule::SetDefault) {
            for place in &link.child_columns {
                defaults.push(self.default_of(child, &child.columns[*place])?);
            }
        }
        let mut domains = Vec::new();
        for &place in link.child_columns.iter().filter(is_set) {
            let ty = &child.columns[place].ty;
            if ty.has_domain() {
                domains.push((place, self.add_domain_check(Expr::column(place, ty.base().clone()), ty)?));
            }
        }
        let whole = key.id;
        Ok(ForeignKeyAction { defaults, domains, rules, ..ForeignKeyAction::without_row_changes(link, whole) })
    }
}

/// Sets [`ForeignKeyAction::fires_triggers`], from the tables with triggers up to their parents.
fn mark_triggers(actions: &mut [ForeignKeyAction]) {
    let mut parents = BTreeSet::new();
    loop {
        let known = parents.len();
        for action in actions.iter_mut().rev().filter(|action| !action.fires_triggers) {
            let Some(rules) = &action.rules else { continue };
            let leaves = rules.routing.iter().flat_map(|routing| &routing.leaves).map(|leaf| &leaf.rules);
            meter::spend_or_unwind(1);
            if leaves.chain([rules]).any(|rules| rules.triggers.is_some() || parents.contains(&rules.table.id)) {
                action.fires_triggers = true;
                parents.insert(action.link.parent.id);
            }
        }
        if parents.len() == known {
            return;
        }
    }
}

/// Whether a trigger may change columns that the statement does not name.
fn trigger_may_set_any_column(rules: &WriteRules) -> bool {
    let updates = |triggers: &Arc<TableTriggers>| {
        triggers.has_before_row_triggers() && triggers.events.intersects(Events::UPDATE)
    };
    rules.all_triggers().any(updates)
}

fn includes_changed_column(places: &[usize], changed: Option<&[usize]>) -> bool {
    changed.is_none_or(|changed| places.iter().any(|place| changed.contains(place)))
}

/// Whether this key changes child rows when their parent changes, rather than refusing the change.
fn modifies_child_rows(key: &ForeignKey) -> bool {
    rule_modifies_children(key.on_delete) || rule_modifies_children(key.on_update)
}

fn rule_modifies_children(rule: ForeignKeyRule) -> bool {
    !matches!(rule, ForeignKeyRule::NoAction | ForeignKeyRule::Restrict)
}
