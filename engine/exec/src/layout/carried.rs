//! Finds the columns that a change only *carries*: it takes them from the old row to the new one, or drops them, and nothing looks at
//! them on the way. Their large values are not fetched; rows hold [`UNREAD_LARGE_VALUE`](quorate_types::row::UNREAD_LARGE_VALUE) in their place.
//!
//! An update reads the large values that a check, a policy, a unique or exclusion constraint, or a changed index
//! depends on. A delete reads those that an index depends on. A write reads all values of its row if it fires a
//! trigger, meets a check option or a policy with a subquery, or is an ON CONFLICT DO UPDATE with a subquery.
//!
//! Invariant: a row with a carried column keeps its key and its partition, and no trigger sees it.
//! Invariant: an index that depends on a carried column keeps its entries.

use quorate_planner::catalog::{Column, Table};
use quorate_planner::plan::changes::rules::ViewCondition;
use quorate_planner::plan::logical::collect_columns;
use quorate_planner::plan::partition::RouteStep;
use quorate_planner::plan::{Expr, MergeAction, PlanBody, Update, WriteRules};
use quorate_types::Type;
use std::collections::BTreeSet;

/// The carried columns, by the names that a table shares with its partitions.
#[derive(Default)]
pub struct CarriedColumns<'r>(BTreeSet<&'r str>);

/// The use that a statement or a cascade makes of its table, by the positions of columns.
#[derive(Default)]
pub(crate) struct ColumnUsage {
    pub read: BTreeSet<usize>,
    pub set: BTreeSet<usize>,
    pub deletes: bool,
}

impl ColumnUsage {
    /// The use that an update makes before its rules and RETURNING.
    pub fn of_update(update: &Update) -> ColumnUsage {
        let mut usage = ColumnUsage::default();
        usage.add_all_reads_except(&update.table, &update.passed);
        usage.add_assignments(&update.set);
        usage
    }

    pub fn add_reads<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>) {
        exprs.into_iter().for_each(|expr| collect_columns(expr, &mut self.read));
    }

    fn add_all_reads_except(&mut self, table: &Table, passed: &[usize]) {
        self.read.extend((0..table.columns.len()).filter(|place| passed.binary_search(place).is_err()));
    }

    fn add_assignments(&mut self, set: &[(usize, Expr)]) {
        self.set.extend(set.iter().map(|(place, _)| place));
        self.add_reads(set.iter().map(|(_, value)| value));
    }

    /// Adds the columns that the rules of one table read; `None` if they may read any. Every field is named, since a new one may.
    pub fn add_write_rule_reads(&mut self, rules: &WriteRules) -> Option<()> {
        let WriteRules {
            table,
            generated,
            check_options,
            policies,
            routing,
            above,
            checks,
            triggers,
            foreign_keys,
            // The descriptors of the indexes name the columns of these.
            indexes: _,
            referenced_by: _,
            generates: _,
            has_new_keys: _,
            locks_changed_keys: _,
        } = rules;
        self.add_assignments(generated);
        self.set.extend(table.xmin_stamp_position());
        let mut placing = BTreeSet::from_iter(table.key_positions(&table.primary));
        let mut routes = Vec::from_iter(routing.iter().map(|routing| &routing.root));
        while let Some(route) = routes.pop() {
            if let RouteStep::Split(split, ways) = route {
                split.keys.iter().for_each(|key| collect_columns(key, &mut placing));
                routes.extend(ways);
            }
        }
        above.iter().flat_map(|split| &split.keys).for_each(|key| collect_columns(key, &mut placing));
        if triggers.is_some() || !check_options.is_empty() || !placing.is_disjoint(&self.set) {
            return None;
        }
        self.read.extend(placing);
        for policy in policies {
            let ViewCondition::Plain(condition) = &policy.condition else { return None };
            self.add_reads([condition]);
        }
        self.add_reads(checks.iter().map(|check| &check.condition));
        self.read.extend(foreign_keys.iter().flat_map(|link| &link.child_columns));
        for index in &table.indexes {
            let places =
                Vec::from_iter(index.used_columns().into_iter().filter_map(|column| table.column_position(column)));
            if self.deletes || index.is_unique_or_exclusion() || places.iter().any(|place| self.set.contains(place)) {
                self.read.extend(places);
            }
        }
        Some(())
    }
}

impl<'r> CarriedColumns<'r> {
    /// The columns that a statement carries in the table that it changes.
    pub fn of_statement(body: &'r PlanBody) -> CarriedColumns<'r> {
        let mut usage = ColumnUsage::default();
        let (rules, returning) = match body {
            PlanBody::Update(update) => {
                usage = ColumnUsage::of_update(update);
                (&update.rules, &update.returning)
            }
            PlanBody::Delete(delete) => {
                usage.add_all_reads_except(&delete.table, &delete.passed);
                usage.deletes = true;
                (&delete.rules, &delete.returning)
            }
            PlanBody::Merge(merge) => {
                usage.add_all_reads_except(&merge.table, &merge.passed);
                for action in &merge.actions {
                    match action {
                        MergeAction::Update(set) => usage.set.extend(set.iter().map(|(place, _)| place)),
                        MergeAction::Delete => usage.deletes = true,
                        MergeAction::Insert(_) | MergeAction::Nothing => {}
                    }
                }
                (&merge.rules, &None)
            }
            PlanBody::Insert(insert) => {
                let update = insert.on_conflict.as_ref().and_then(|clause| clause.update.as_ref());
                let Some(update) = update.filter(|update| update.query.is_none()) else {
                    return CarriedColumns::default();
                };
                usage.add_assignments(&update.set);
                usage.add_reads(&update.filter);
                (&insert.rules, &insert.returning)
            }
            _ => return CarriedColumns::default(),
        };
        usage.add_reads(returning.iter().flatten());
        CarriedColumns::of(rules, usage).unwrap_or_default()
    }

    /// `None` if the change needs whole rows.
    pub(crate) fn of(rules: &'r WriteRules, mut usage: ColumnUsage) -> Option<CarriedColumns<'r>> {
        let columns = &rules.table.columns;
        if !columns.iter().any(may_be_large) || rules.table.view.is_some() {
            return None;
        }
        usage.add_write_rule_reads(rules)?;
        for leaf in rules.routing.iter().flat_map(|routing| &routing.leaves) {
            let set = (0..leaf.places.len()).filter(|own| leaf.places[*own].is_some_and(|it| usage.set.contains(&it)));
            let mut own = ColumnUsage { read: BTreeSet::new(), set: set.collect(), deletes: usage.deletes };
            own.add_write_rule_reads(&leaf.rules)?;
            usage.read.extend(own.read.into_iter().filter_map(|own| *leaf.places.get(own)?));
        }
        let carried = columns.iter().enumerate().filter(|(place, it)| may_be_large(it) && !usage.read.contains(place));
        Some(CarriedColumns(carried.map(|(_, column)| column.name.as_str()).collect()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a column of the table, or of one of its partitions, is carried.
    pub fn is_carried(&self, column: &Column) -> bool {
        self.0.contains(column.name.as_str())
    }
}

/// Whether values of a column are often large. A column of another type is never carried, and always read.
fn may_be_large(column: &Column) -> bool {
    let is_text =
        matches!(column.ty.stored(), Type::Text | Type::Varchar(_) | Type::Char(_) | Type::Json | Type::Jsonb);
    is_text || matches!(column.ty.stored(), Type::Bytea | Type::Array(_) | Type::Row(_))
}
