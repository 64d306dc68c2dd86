//! The checks that old rows must pass before RESTORE or UNDROP makes them live again.
//!
//! ```text
//!   CatalogComparison   whether stored values mean the same today, and which constraints they have not met yet
//!   PendingConstraints  checks the rows against those constraints, before any query sees them
//! ```
//! Invariant: old rows become live only if they mean the same and pass today's constraints.
//! Invariant: a constraint is evaluated as its owner.

use super::table::constraint::check_row_satisfies;
use super::writer::CatalogWriter;
use crate::Row;
use crate::dml::routes_to_partition;
use quorate_planner::binder::{bind_condition, bind_domain_rules, bind_indexes, partitioned_ancestors};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{
    CatalogView, CheckConstraint, Column, DomainCheck, PartitionBound, SharedDescriptor, Table, UserType,
    base_id_of_oid,
};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{RowType, Type, interrupt};
use std::collections::BTreeSet;

/// How the catalog under which values were stored is related to today's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CatalogOrigin {
    /// A backup: objects correspond by their names.
    Foreign,
    /// The past of this cluster: an id means the same object.
    Past,
    /// The catalog at the start of this statement, which cannot remove an attribute from stored values.
    Statement,
}

/// The catalog under which values were stored, and the current one.
#[derive(Clone, Copy)]
pub struct CatalogComparison<'c> {
    pub then: &'c CatalogView,
    pub now: &'c CatalogView,
    pub origin: CatalogOrigin,
}

impl CatalogComparison<'_> {
    /// The type of the partition key of `old`, or of one of its columns, whose stored values `new` would misread.
    pub fn misread_type<'t>(&self, new: &Table, old: &'t Table) -> Option<(&'t Type, Option<&'t Column>)> {
        let mut keys =
            new.partitioning.iter().zip(&old.partitioning).flat_map(|(new, old)| new.keys.iter().zip(&old.keys));
        if let Some((_, key)) = keys.find(|(new, old)| !self.is_storage_compatible(&new.ty, &old.ty, false)) {
            return Some((&key.ty, None));
        }
        let is_misread = |column: &&Column| {
            // A key holds all fields of a composite value, whereas a row may lack the last ones.
            let is_key = || old.all_indexes().flat_map(|index| &index.columns).any(|key| key.column == column.id);
            new.column(column.id)
                .is_some_and(|new| new.ty != column.ty && !self.is_storage_compatible(&new.ty, &column.ty, !is_key()))
        };
        let column = old.columns.iter().filter(|_| old.non_materialized_view().is_none()).find(is_misread)?;
        Some((&column.ty, Some(column)))
    }

    /// The name of an index whose stored keys, computed under `old`, have other fields than `new` would compute; and their type.
    pub fn misread_index<'t>(&self, new: &Table, old: &'t Table) -> Option<(&'t str, Type)> {
        // A definition that cannot be bound fails where it is used.
        let before = bind_indexes(self.then, old).ok()?;
        let has_fields = |ty: &Type| ty.element().unwrap_or(ty).base().is_composite();
        before.iter().flat_map(|index| &index.keys).find(|key| has_fields(key.ty()))?;
        let after = bind_indexes(self.now, new).ok()?;
        before.iter().find_map(|index| {
            let mut keys = after.iter().find(|it| it.id == index.id)?.keys.iter().zip(&index.keys);
            let (_, key) =
                keys.find(|(new, old)| has_fields(old.ty()) && !self.is_storage_compatible(new.ty(), old.ty(), false))?;
            Some((old.index(index.id)?.name.as_str(), key.ty().clone()))
        })
    }

    /// Whether the values that were stored as `old` mean the same as values of `new`. With `may_grow`, a composite value may lack
    /// the last fields.
    pub fn is_storage_compatible(&self, new: &Type, old: &Type, may_grow: bool) -> bool {
        let (new, old) = (new.base(), old.base());
        let is_same = self.origin != CatalogOrigin::Foreign && new.oid() == old.oid();
        match (new, old, new.labels().zip(old.labels())) {
            (Type::Array(new), Type::Array(old), _) => self.is_storage_compatible(new, old, may_grow),
            (Type::Row(new), Type::Row(old), _) => {
                let (count, stored) = (new.fields.len(), old.fields.len());
                (count == stored || may_grow && count > stored)
                    && self.has_same_field_positions(new, old, is_same)
                    && new
                        .fields
                        .iter()
                        .zip(&old.fields)
                        .all(|(new, old)| self.is_storage_compatible(&new.1, &old.1, may_grow))
            }
            (.., Some((new, old))) => old.all().iter().all(|label| {
                new.position(&label.value()).is_some_and(|place| is_same || new.all()[place].text == label.text)
            }),
            _ => new == old,
        }
    }

    /// Whether each field of `old` has the same position in `new`. Names decide, unless the catalogs can distinguish a
    /// rename from a drop.
    fn has_same_field_positions(&self, new: &RowType, old: &RowType, is_same: bool) -> bool {
        let id = old.oids.filter(|_| is_same).map_or(0, |(oid, _)| base_id_of_oid(oid));
        match self.then.descriptor(id).zip(self.now.descriptor(id)) {
            Some((SharedDescriptor::Table(then), SharedDescriptor::Table(now))) => {
                then.visible_columns().zip(now.visible_columns()).all(|((_, then), (_, now))| then.id == now.id)
            }
            Some(_) if self.origin == CatalogOrigin::Statement => true,
            Some((SharedDescriptor::Type(then), SharedDescriptor::Type(now))) if then.layout != 0 => {
                then.layout == now.layout
            }
            _ => new.fields.iter().zip(&old.fields).all(|(new, old)| new.0 == old.0),
        }
    }

    /// The constraints of `new` that the rows of `old` may not satisfy. The two have the same columns, and `now`
    /// contains `new` with everything restored alongside. `is_restored` is true for the tables and domains that have
    /// their definitions from `then`.
    pub fn constraints_to_recheck(
        &self,
        new: &Table,
        old: &Table,
        is_restored: impl Fn(u32) -> bool,
    ) -> PendingConstraints {
        let mut recheck = PendingConstraints::default();
        if new.non_materialized_view().is_some() || new.partitioning.is_some() {
            return recheck;
        }
        for (place, column) in new.columns.iter().enumerate() {
            let Some(before) = old.column(column.id) else { continue };
            recheck.not_null.extend((before.nullable && !column.nullable).then_some(place));
            let known = if self.origin == CatalogOrigin::Foreign { Vec::new() } else { before.ty.domains() };
            for id in column.ty.domains().into_iter().filter(|id| !is_restored(*id)) {
                let then = self.then.user_type(id).filter(|_| known.contains(&id));
                if self.now.user_type(id).is_some_and(|now| is_stricter(now, then.map(|then| &**then))) {
                    recheck.domains.insert((id, place));
                }
            }
        }
        if !is_restored(new.id.0) {
            let was_met = |id| old.checks.iter().any(|check| check.id == id && check.validated);
            recheck.checks = new.checks.iter().filter(|check| check.validated && !was_met(check.id)).cloned().collect();
        }
        recheck
    }

    /// Whether a partition that is in both catalogs still accepts all keys that it accepted before.
    pub fn keeps_bounds(&self, table: &Table) -> bool {
        let above = self.now.ancestors(table).map(|above| &**above);
        std::iter::once(table).chain(above).all(|now| {
            let Some((partitioning, bound)) = self.now.bound_of(now) else { return true };
            let then = self.then.table(now.id).filter(|then| then.partition_of == now.partition_of);
            then.and_then(|then| self.then.bound_of(then)).is_some_and(|(earlier, own)| {
                own == bound && (*bound != PartitionBound::Default || earlier.partitions() == partitioning.partitions())
            })
        })
    }
}

fn is_stricter(now: &UserType, then: Option<&UserType>) -> bool {
    let was_met =
        |check: &DomainCheck| then.iter().flat_map(|it| &it.checks).any(|it| it.id == check.id && it.validated);
    now.not_null && !then.is_some_and(|then| then.not_null) || now.checks.iter().any(|it| it.validated && !was_met(it))
}

/// Constraints that the rows of one table have yet to pass.
#[derive(Clone, Debug, Default)]
pub struct PendingConstraints {
    /// Positions of the columns to check for NULL.
    not_null: Vec<usize>,
    /// Domains, each with the position of a column that holds its values.
    domains: BTreeSet<(u32, usize)>,
    checks: Vec<CheckConstraint>,
    /// The bounds of the partition and of all tables above it.
    pub bounds: bool,
}

impl PendingConstraints {
    /// Whether the rows need not be read.
    pub fn is_empty(&self) -> bool {
        self.not_null.is_empty() && self.domains.is_empty() && self.checks.is_empty() && !self.bounds
    }

    /// Fails with the first constraint that one of the rows breaks. The writer's catalog has the table.
    pub async fn run(&self, writer: &mut CatalogWriter<'_, '_>, table: &Table, rows: &[Row]) -> Result<()> {
        for place in &self.not_null {
            super::table::constraint::refuse_nulls(writer, table, *place, rows)?;
        }
        for (domain, place) in &self.domains {
            let rules = bind_domain_rules(&writer.view, table, *place, *domain)?;
            let writer = &mut *writer.as_owner(ObjectClass::Type, *domain)?;
            for row in rows {
                interrupt::spend_and_yield(8).await?;
                writer.context.check_value(&row[*place], &rules).await?;
            }
        }
        for check in &self.checks {
            let condition = bind_condition(&writer.view, table, &check.expression)?;
            let writer = &mut *writer.as_owner(ObjectClass::Table, table.id.0)?;
            for row in rows {
                interrupt::spend_and_yield(8).await?;
                check_row_satisfies(writer.context, table, &check.name, &condition, row).await?;
            }
        }
        let Some(parent) = table.partition_of.filter(|_| self.bounds) else { return Ok(()) };
        let above = partitioned_ancestors(&writer.view, table)?;
        let writer = &mut *writer.as_owner(ObjectClass::Table, parent.0)?;
        for row in rows {
            interrupt::spend_and_yield(8).await?;
            if !routes_to_partition(writer.context.env, table.id, &above, row)? {
                let message = format!("partition constraint of relation \"{}\" is violated by some row", table.name);
                return Err(Error::new(SqlState::CHECK_VIOLATION, message));
            }
        }
        Ok(())
    }
}

/// Adds a hint on how to recover the rows to a constraint violation.
pub fn add_recovery_hint(error: Error, table: &Table, hint: String) -> Error {
    match error.sqlstate().filter(|state| state.as_str().starts_with("23")) {
        Some(state) => {
            let message = format!("the former rows of table \"{}\" break a constraint of today", table.name);
            Error::new(state, message).with_detail(error.message().to_owned()).with_hint(hint)
        }
        None => error,
    }
}
