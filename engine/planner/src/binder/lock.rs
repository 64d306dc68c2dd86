//! LOCK TABLE: its tables, those below its views, and the rights that each mode needs.

use super::{Binder, BoundPlan};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::stored::NameTarget;
use crate::catalog::{TableId, View};
use crate::parser::TableLockMode;
use crate::plan::needs::fail_object_denied;
use crate::plan::{PlanBody, RequiredPrivilege};
use quorate_types::error::Result;
use sqlparser::ast;

impl Binder<'_> {
    pub(super) fn lock_tables(
        &mut self,
        names: &[ast::ObjectName],
        mode: TableLockMode,
        no_wait: bool,
    ) -> Result<BoundPlan> {
        self.tag = "LOCK TABLE";
        let mut tables = Vec::with_capacity(names.len());
        for name in names {
            let id = self.table_or_view(name)?.id;
            self.require_privilege(RequiredPrivilege::Object {
                class: ObjectClass::Table,
                id: id.0,
                rights: rights_for_lock_mode(mode),
                any: true,
            });
            tables.push(id);
        }
        let mut next = 0;
        while let Some(&id) = tables.get(next) {
            for below in self.underlying_tables(id, mode)? {
                if !tables.contains(&below) {
                    tables.push(below);
                }
            }
            next += 1;
        }
        Ok(BoundPlan::Body(PlanBody::LockTables { mode, tables, no_wait }))
    }

    /// The partitions of a table, or the tables that a view reads. Its owner must be allowed to lock them; with `security_invoker`, the current role.
    fn underlying_tables(&self, id: TableId, mode: TableLockMode) -> Result<Vec<TableId>> {
        let catalog = self.context.catalog;
        if let Some(partitioning) = catalog.table(id).and_then(|table| table.partitioning.as_ref()) {
            return Ok(partitioning.partitions().iter().map(|partition| partition.table).collect());
        }
        let view = catalog.table(id).and_then(|table| table.view.as_ref());
        let Some(view) = view.filter(|view| !view.materialized) else { return Ok(Vec::new()) };
        let owner = catalog.owner_of_relation(id);
        let mut tables = Vec::new();
        for place in view.query.name_refs() {
            let NameTarget::Source(source) = &place.name else { continue };
            let id = source.relation;
            let Some(table) = catalog.table(TableId(id)) else { continue };
            if table.view.as_ref().is_some_and(|below| below.materialized) {
                continue;
            }
            if view.is_on(View::SECURITY_INVOKER) {
                self.require_privilege(RequiredPrivilege::Object {
                    class: ObjectClass::Table,
                    id,
                    rights: rights_for_lock_mode(mode),
                    any: true,
                });
            } else if owner
                .rights_on(catalog, ObjectClass::Table, id)
                .intersect_with(rights_for_lock_mode(mode))
                .is_none()
            {
                return fail_object_denied(catalog, ObjectClass::Table, id);
            }
            tables.push(table.id);
        }
        Ok(tables)
    }
}

/// The rights that permit a lock mode; any one is enough. Readers may take only the mode that their queries take.
fn rights_for_lock_mode(mode: TableLockMode) -> Rights {
    let changes = Rights::UPDATE.union_with(Rights::DELETE).union_with(Rights::TRUNCATE).union_with(Rights::MAINTAIN);
    match mode {
        TableLockMode::AccessShare => changes.union_with(Rights::SELECT),
        TableLockMode::RowExclusive => changes.union_with(Rights::INSERT),
        _ => changes,
    }
}
