//! TRUNCATE, which costs the same for any number of rows.

use crate::ddl::backfill::build;
use crate::ddl::object;
use crate::ddl::writer::CatalogWriter;
use crate::dml::record::format::TruncateOptions;
use crate::notice::Notice;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{Sequence, Table, TableId};
use quorate_planner::plan::needs::{fail_must_be_owner, fail_object_denied};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// TRUNCATE: gives the tables new index ids.
pub async fn truncate(
    writer: &mut CatalogWriter<'_, '_>,
    tables: &[Arc<Table>],
    restart_identity: bool,
    cascade: bool,
) -> Result<()> {
    let mut ids: Vec<TableId> = tables.iter().map(|table| table.id).collect();
    let mut place = 0;
    while let Some(id) = ids.get(place).copied() {
        place += 1;
        let table = writer.table(id)?;
        for reference in
            table.referenced_by.iter().cloned().chain(writer.view.foreign_keys_to_ancestors(&table)).collect::<Vec<_>>()
        {
            if ids.contains(&reference.child) {
                continue;
            }
            let child = writer.table(reference.child)?;
            if !cascade {
                return Err(referenced_table_error(&table, &child));
            }
            let message = format!("truncate cascades to table \"{}\"", child.name);
            writer.context.env.notice(Notice::new(message));
            if !writer.acting_role().rights_on(&writer.view, ObjectClass::Table, child.id.0).has(Rights::TRUNCATE) {
                return fail_object_denied(&writer.view, ObjectClass::Table, child.id.0);
            }
            ids.push(reference.child);
        }
    }
    writer.record_truncation(TruncateOptions { cascades: cascade, restarts_identity: restart_identity });
    for id in ids {
        writer.await_table_writers(id).await?;
        writer.record_new_primary_index(&writer.table(id)?);
        let mut table = writer.table(id)?.as_ref().clone();
        build::renew_index_ids(writer, &mut table).await?;
        table.provenance.truncations += u64::from(table.partitioning.is_none());
        writer.put_table(table).await?;
        if restart_identity {
            let sequences: Vec<Arc<Sequence>> = writer.view.sequences_owned_by(id.0).cloned().collect();
            for sequence in sequences {
                // Only the table's owner restarts its sequences, from which other tables may draw too.
                if !writer.acting_role().owns(&writer.view, ObjectClass::Table, id.0) {
                    return fail_must_be_owner(&writer.view, ObjectClass::Sequence, sequence.id.0);
                }
                object::restart_sequence(writer, &sequence).await?;
            }
        }
    }
    Ok(())
}

fn referenced_table_error(table: &Table, child: &Table) -> Error {
    Error::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot truncate a table referenced in a foreign key constraint")
        .with_detail(format!("Table \"{}\" references \"{}\".", child.name, table.name))
        .with_hint(format!("Truncate table \"{}\" at the same time, or use TRUNCATE ... CASCADE.", child.name))
}
