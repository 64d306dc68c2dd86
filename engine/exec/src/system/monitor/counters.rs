//! The counters of statements, databases, tables and indexes, added up over all nodes.

use super::{INSUFFICIENT_PRIVILEGE_TEXT, may_see_role_activity, milliseconds, number_value};
use crate::monitor::{DatabaseCounters, NodeCounters, SessionStatus, StatementStatsRow, TableCounts};
use crate::system::{SystemRows, named_indexes, oid, schema_name, text, views};
use quorate_types::{Array, Type, Value};
use std::collections::BTreeMap;
use std::sync::Arc;

pub fn fill_statement_stats(rows: &mut SystemRows<'_>, of_nodes: Vec<(u64, StatementStatsRow)>) {
    let mut shapes = BTreeMap::<_, StatementStatsRow>::new();
    for (_, shape) in of_nodes {
        shapes.entry(shape.key).and_modify(|known| known.counts.merge(&shape.counts)).or_insert(shape);
    }
    for StatementStatsRow { key: (role, database, query_id), text: query, relations, counts } in shapes.into_values() {
        let is_shown = may_see_role_activity(rows.env, role);
        let (calls, total) = (counts.calls.count(), counts.calls.sum());
        let mean = total.as_secs_f64() / calls.max(1) as f64;
        let deviation = (counts.squares / calls.max(1) as f64 - mean * mean).max(0.0).sqrt();
        let p99 = counts.calls.quantile(0.99).map(|p99| milliseconds(p99.min(counts.longest)));
        let relations = Value::Array(Arc::new(Array::new(Type::Oid, relations.into_iter().map(oid).collect())));
        rows.push([
            ("userid", oid(role)),
            ("dbid", oid(database)),
            ("toplevel", true.into()),
            ("queryid", is_shown.then_some(query_id).into()),
            ("query", text(if is_shown { &query } else { INSUFFICIENT_PRIVILEGE_TEXT })),
            ("calls", number_value(calls)),
            ("total_exec_time", milliseconds(total)),
            ("min_exec_time", milliseconds(counts.shortest.unwrap_or_default())),
            ("max_exec_time", milliseconds(counts.longest)),
            ("mean_exec_time", (mean * 1_000.0).into()),
            ("stddev_exec_time", (deviation * 1_000.0).into()),
            ("p99_exec_time", p99.into()),
            ("rows", number_value(counts.rows)),
            ("errors", number_value(counts.errors)),
            ("retries", number_value(counts.retries)),
            ("lock_wait_time", milliseconds(counts.lock_wait)),
            ("commits_one_range", number_value(counts.commits[0])),
            ("commits_one_round", number_value(counts.commits[1])),
            ("commits_three_phase", number_value(counts.commits[2])),
            ("relids", is_shown.then_some(relations).into()),
            // Planning counts as execution, as with PostgreSQL's `track_planning = off`. Common queries add the two up.
            ("plans", number_value(0)),
            ("total_plan_time", 0.0_f64.into()),
        ]);
    }
}

/// The answers of the nodes for `pg_stat_database`.
type DatabaseStatsInputs = (BTreeMap<u32, DatabaseCounters>, Vec<(u64, SessionStatus)>, Vec<(u64, NodeCounters)>);

pub fn fill_database_stats(rows: &mut SystemRows<'_>, (mut tallies, sessions, of_nodes): DatabaseStatsInputs) {
    // All databases share the blocks of a node, so these are counted in PostgreSQL's row for shared objects.
    let blocks = |count: fn(&NodeCounters) -> u64| {
        of_nodes.iter().map(|(_, work)| count(work)).reduce(|sum, it| sum + it).map(number_value)
    };
    rows.push([
        ("datid", oid(0)),
        ("numbackends", 0_i32.into()),
        ("blks_read", blocks(|work| work.blocks_read).into()),
        ("blks_hit", blocks(|work| work.blocks_cached).into()),
    ]);
    for database in rows.env.facts.catalog.databases() {
        let DatabaseCounters { counts, tables } = tallies.remove(&database.id.0).unwrap_or_default();
        let all = tables.values().copied().fold(TableCounts::default(), TableCounts::and);
        let fetched = tables.iter().filter(|((_, index), _)| index.is_some()).map(|(_, counts)| counts.read).sum();
        let present = sessions.iter().filter(|(_, session)| session.database == database.id.0).count();
        rows.push([
            ("datid", oid(database.id.0)),
            ("datname", text(&database.name)),
            ("numbackends", i32::try_from(present).ok().into()),
            ("xact_commit", number_value(counts.commits)),
            ("xact_rollback", number_value(counts.rollbacks)),
            ("tup_returned", number_value(all.read)),
            ("tup_fetched", number_value(fetched)),
            ("tup_inserted", number_value(all.inserted)),
            ("tup_updated", number_value(all.updated)),
            ("tup_deleted", number_value(all.deleted)),
            ("conflicts", number_value(0)),
            ("deadlocks", number_value(counts.deadlocks)),
            ("sessions", number_value(counts.sessions)),
        ]);
    }
}

pub fn fill_table_stats(rows: &mut SystemRows<'_>, tally: DatabaseCounters) {
    if rows.name() == "pg_stat_all_tables" {
        views::system_counters(rows);
    }
    for table in rows.asked.relations(rows.env).tables.iter().filter(|table| table.non_materialized_view().is_none()) {
        let whole = tally.table_counts(table.id.0, None);
        let report = crate::system::statistics::report(rows.env, table);
        let (manual, automatic) =
            report.header.as_ref().map(|header| (header.manual, header.automatic)).unwrap_or_default();
        let last = |(count, time): (u64, i64)| if count > 0 { Value::Timestamptz(time) } else { Value::Null };
        let live = report.live_rows();
        let indexed =
            named_indexes(table).map(|index| tally.table_counts(table.id.0, Some(index.id.0))).reduce(TableCounts::and);
        rows.push([
            ("relid", oid(table.id.0)),
            ("schemaname", text(schema_name(rows.env, table.schema))),
            ("relname", text(&table.name)),
            ("seq_scan", number_value(whole.scans)),
            ("seq_tup_read", number_value(whole.read)),
            ("idx_scan", indexed.map(|counts| number_value(counts.scans)).into()),
            ("idx_tup_fetch", indexed.map(|counts| number_value(counts.read)).into()),
            ("n_tup_ins", number_value(whole.inserted)),
            ("n_tup_upd", number_value(whole.updated)),
            ("n_tup_del", number_value(whole.deleted)),
            ("n_live_tup", Value::Int8(live)),
            ("n_mod_since_analyze", number_value(report.changed)),
            ("last_analyze", last(manual)),
            ("last_autoanalyze", last(automatic)),
            ("analyze_count", number_value(manual.0)),
            ("autoanalyze_count", number_value(automatic.0)),
        ]);
    }
}

pub fn fill_index_stats(rows: &mut SystemRows<'_>, tally: DatabaseCounters) {
    for table in rows.asked.relations(rows.env).tables {
        for index in named_indexes(&table) {
            let counts = tally.table_counts(table.id.0, Some(index.id.0));
            rows.push([
                ("relid", oid(table.id.0)),
                ("indexrelid", oid(index.oid())),
                ("schemaname", text(schema_name(rows.env, table.schema))),
                ("relname", text(&table.name)),
                ("indexrelname", text(&index.name)),
                ("idx_scan", number_value(counts.scans)),
                ("idx_tup_read", number_value(counts.read)),
                ("idx_tup_fetch", number_value(counts.read)),
            ]);
        }
    }
}

/// `pg_stat_wal`: the Raft log of the session's node.
pub fn fill_wal_stats(rows: &mut SystemRows<'_>, of_nodes: Vec<(u64, NodeCounters)>) {
    let facts = &rows.env.facts;
    let own = of_nodes.iter().find(|(node, _)| *node == facts.cluster.node_id()).map(|(_, work)| work);
    rows.push([
        ("wal_records", own.map(|work| number_value(work.raft_entries)).into()),
        ("wal_fpi", number_value(0)),
        ("wal_sync", own.map(|work| number_value(work.fsyncs)).into()),
        ("stats_reset", Value::Timestamptz(facts.started)),
    ]);
}
