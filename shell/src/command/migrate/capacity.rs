//! Compares the sizes of the source's tables with the memory and the disks of the target. Both sides are estimates.

use super::report::{MigrationReport, ReportLevel};
use super::source::SourceDatabase;
use super::sql::{PUBLISHABLE_CONDITION, RelationName, USER_RELATIONS_SQL, parse_count};
use super::stop::{MigrationStop, is_transient};
use super::target::TargetDatabase;
use indicatif::HumanBytes;
use std::collections::BTreeSet;

/// The bytes that a transaction can keep on disk for each byte of its memory.
const SPILL_BYTES_PER_MEMORY_BYTE: u64 = 2_000;
/// Before this cluster version, a transaction needs this much memory for each row and index entry.
const KEY_SPANS_CLUSTER_VERSION: u64 = 6;
const MEMORY_BYTES_PER_KEY: u64 = 50;

/// The resources of the weakest node, since any may run the copy.
const MIN_CAPACITY_QUERY: &str = "SELECT min(share_bytes) FILTER (WHERE part = 'transactions'), \
    bool_and(share_bytes IS NOT NULL) FILTER (WHERE part = 'cache'), \
    (SELECT min(max_cluster_version) FROM quorate.nodes WHERE node_id IN (SELECT node_id FROM quorate.memory)), \
    (SELECT min(disk_free_bytes)::int8 FROM \
      (SELECT DISTINCT ON (node_id) disk_free_bytes FROM quorate.metrics ORDER BY node_id, time DESC) AS newest) \
    FROM quorate.memory";

/// Reports the tables whose first copy, which is one transaction, may not fit.
pub(super) async fn check(
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    tables: &BTreeSet<RelationName>,
    report: &mut MigrationReport,
) -> Result<(), MigrationStop> {
    let [memory, has_disk, version, free] = match target.row(MIN_CAPACITY_QUERY).await {
        Ok(row) => row,
        Err(error) if is_transient(&error) => return Err(error.into()),
        Err(error) => {
            report.add(ReportLevel::Note, format!("the target's memory and disks are unknown: {}", error.message), []);
            return Ok(());
        }
    };
    let (memory, free) = (parse_count(&memory), parse_count(&free));
    let sql = format!(
        "SELECT n.nspname, c.relname, pg_total_relation_size(c.oid), greatest(c.reltuples, 0)::int8 \
           * (SELECT 1 + count(*) FROM pg_index WHERE indrelid = c.oid AND NOT indisprimary) \
         FROM {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION} ORDER BY 1, 2"
    );
    let (mut total, mut largest) = (0u64, 0);
    for [schema, name, bytes, keys] in source.session.query_rows(&sql).await? {
        let (table, bytes) = (RelationName::new(schema, name), parse_count(&bytes));
        if !tables.contains(&table) {
            continue;
        }
        total = total.saturating_add(bytes);
        largest = largest.max(bytes);
        let needed = memory_needed(bytes, parse_count(&keys), has_disk == "t", parse_count(&version));
        if memory > 0 && needed > memory {
            let text = format!(
                "these tables stop the move if they do not fit into --txn-memory, which is {}",
                HumanBytes(memory)
            );
            report.add(ReportLevel::Loss, text, [format!("{table}: about {}", HumanBytes(needed))]);
        }
    }
    let needed = total.saturating_add(largest.saturating_mul(2));
    if free > 0 && needed > free {
        let (needed, free) = (HumanBytes(needed), HumanBytes(free));
        report.add(
            ReportLevel::Note,
            format!("the copy may need {needed} of disk, and a node has only {free} free"),
            [],
        );
    }
    Ok(())
}

/// The memory for the copy of a table with so many bytes, and so many rows and index entries.
fn memory_needed(bytes: u64, keys: u64, has_disk: bool, version: u64) -> u64 {
    let for_rows = if has_disk { bytes / SPILL_BYTES_PER_MEMORY_BYTE } else { bytes };
    let for_keys = if version < KEY_SPANS_CLUSTER_VERSION { keys.saturating_mul(MEMORY_BYTES_PER_KEY) } else { 0 };
    for_rows.saturating_add(for_keys)
}
