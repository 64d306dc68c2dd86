//! Values of `regclass` and its relatives in the rows of a restored database. They get the new OIDs of the objects that they name.
//!
//! Such a value may be part of a key, and the source may write a key more than once. So the rows are first replayed into a staging
//! index, and are translated from there. No descriptor has that index, so its space is freed like that of a failed build.

use crate::Row;
use crate::ddl::writer::CatalogWriter;
use quorate_planner::binder::bind_row_rules;
use quorate_planner::catalog::{CatalogView, Column, Descriptor, Table, renumbered_oid};
use quorate_types::error::Result;
use quorate_types::{Type, Value, stack};
use std::collections::BTreeMap;

/// The ids that a restore changes.
#[derive(Debug, Default)]
pub(super) struct ObjectIdMapping(BTreeMap<u32, u32>);

impl ObjectIdMapping {
    /// The changes among `ids`. There are none if such a value chooses a partition, since its row would have to move.
    pub(super) fn of(ids: &BTreeMap<u32, u32>, copies: &[Descriptor]) -> ObjectIdMapping {
        let routes = |copy: &Descriptor| {
            let Descriptor::Table(table) = copy else { return false };
            let mut keys = table.partitioning.iter().flat_map(|it| it.columns());
            keys.any(|id| table.column(id).is_some_and(|column| contains_reg_type(&column.ty)))
        };
        if copies.iter().any(routes) {
            return ObjectIdMapping::default();
        }
        ObjectIdMapping(ids.iter().filter(|(old, new)| old != new).map(|(old, new)| (*old, *new)).collect())
    }

    /// Whether rows of this table may need a translation.
    pub(super) fn affects_table(&self, table: &Table) -> bool {
        !self.0.is_empty() && table.columns.iter().any(|column| contains_reg_type(&column.ty))
    }

    /// Translates the values of the rows, and computes their stored generated columns again.
    pub(super) fn translate_rows(&self, writer: &CatalogWriter<'_, '_>, table: &Table, rows: &mut [Row]) -> Result<()> {
        for (place, column) in table.columns.iter().enumerate().filter(|(_, column)| contains_reg_type(&column.ty)) {
            for value in rows.iter_mut().filter_map(|row| row.get_mut(place)) {
                *value = self.translate(value, &column.ty)?;
            }
        }
        let is_stored = |column: &Column| {
            column.generated && !column.is_virtual && !may_be_in_foreign_key(&writer.view, table, column)
        };
        if !table.columns.iter().any(is_stored) {
            return Ok(());
        }
        let (env, (_, values)) = (&*writer.context.env, bind_row_rules(&writer.view, table)?);
        for (place, value) in values.iter().filter(|(place, _)| is_stored(&table.columns[*place])) {
            for row in rows.iter_mut() {
                row[*place] = env.with_execute_check_if_new(false, || env.eval(value, row))?;
            }
        }
        Ok(())
    }

    fn translate(&self, value: &Value, ty: &Type) -> Result<Value> {
        Ok(match (value, ty.base()) {
            (Value::Oid(oid), ty) if contains_reg_type(ty) => {
                Value::Oid(renumbered_oid(*oid, &mut |id| self.0.get(&id).copied().unwrap_or(id)))
            }
            (Value::Array(array), Type::Array(element)) => {
                Value::Array(array.map(array.element_type().clone(), |it| self.translate(it, element))?.into())
            }
            (Value::Record(values), Type::Row(row)) => {
                let fields = values
                    .iter()
                    .zip(&row.fields)
                    .map(|(it, (_, ty))| stack::with_enough_stack(|| self.translate(it, ty)));
                Value::Record(fields.collect::<Result<_>>()?)
            }
            _ => value.clone(),
        })
    }
}

/// Whether a column may be one side of a foreign key. Such a column is not computed again, since the other side would keep the old
/// values.
fn may_be_in_foreign_key(catalog: &CatalogView, table: &Table, column: &Column) -> bool {
    let mut lineage = catalog.table(table.id).into_iter().chain(catalog.ancestors(table));
    let mut unique_keys = table.all_indexes().filter(|index| index.unique).flat_map(|index| &index.columns);
    let is_parent = lineage.any(|it| !it.referenced_by.is_empty()) && unique_keys.any(|key| key.column == column.id);
    is_parent || table.foreign_keys.iter().any(|key| key.columns.contains(&column.id))
}

/// Whether a type is or contains one of the `reg*` types. A plain `oid` may be any number.
fn contains_reg_type(ty: &Type) -> bool {
    ty.any_part(&|part| part.base().is_oid() && !matches!(part.base(), Type::Oid | Type::Xid))
}
