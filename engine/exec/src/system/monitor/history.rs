//! The rows of the system tables that show the recent history of the nodes.

use super::{INSUFFICIENT_PRIVILEGE_TEXT, may_see_role_activity, milliseconds, number_value};
use crate::clock::wall_to_pg;
use crate::cluster::RangeStatus;
use crate::monitor::{
    CommitSample, HeatBucket, METRIC_COLUMNS, MemoryComponent, MetricSample, MonitorEvent, NodeCounters, ScrubStatus,
    SlowStatement,
};
use crate::system::{SystemRows, oid};
use quorate_types::{Array, Type, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The position of each key among all keys of the heat map, from 1.
type KeyRanks<'k> = BTreeMap<&'k [u8], u64>;

pub fn add_event_row(rows: &mut SystemRows<'_>, node: Value, event: MonitorEvent) {
    rows.push([
        ("node_id", node),
        ("time", Value::Timestamptz(event.time)),
        ("kind", event.kind.into()),
        ("message", event.message.into()),
    ]);
}

pub fn fill_scrubs(rows: &mut SystemRows<'_>, all: Vec<(u64, ScrubStatus)>) {
    let array = |of: Type, values: Vec<Value>| Value::Array(Arc::new(Array::new(of, values)));
    for (node, scrub) in all {
        rows.push([
            ("node_id", number_value(node)),
            ("began", scrub.began.map(|began| Value::Timestamptz(wall_to_pg(began))).into()),
            ("checked_bytes", number_value(scrub.checked_bytes)),
            ("left_bytes", number_value(scrub.left_bytes)),
            ("damaged_files", array(Type::Text, scrub.files.into_iter().map(Value::from).collect())),
            (
                "damaged_ranges",
                array(Type::Int8, scrub.replicas.iter().map(|(range, _)| number_value(*range)).collect()),
            ),
        ]);
    }
}

pub fn fill_memory_usage(rows: &mut SystemRows<'_>, all: Vec<(u64, Vec<MemoryComponent>)>) {
    for (node, parts) in all {
        for MemoryComponent { name, bytes, share } in parts {
            let share = ("share_bytes", share.map(number_value).into());
            rows.push([("node_id", number_value(node)), ("part", name.into()), ("bytes", number_value(bytes)), share]);
        }
    }
}

pub fn fill_node_counters(rows: &mut SystemRows<'_>, all: Vec<(u64, NodeCounters)>) {
    for (node, work) in all {
        rows.push([
            ("node_id", number_value(node)),
            ("cpu_seconds", work.cpu_seconds.into()),
            ("range_requests", number_value(work.range_requests)),
            ("remote_requests", number_value(work.remote_requests)),
            ("oracle_requests", number_value(work.oracle_requests)),
            ("written_ranges", number_value(work.written_ranges)),
            ("raft_entries", number_value(work.raft_entries)),
            ("fsyncs", number_value(work.fsyncs)),
            ("calls", number_value(work.calls[0])),
            ("messages", number_value(work.messages[0])),
        ]);
    }
}

pub fn add_slow_statement_row(rows: &mut SystemRows<'_>, node: Value, slow: SlowStatement) {
    let (commit_id, trace) = slow.commit.unzip();
    let (env, is_monitor) = (rows.env, rows.env.facts.actor.can_see_other_sessions());
    let is_shown =
        is_monitor || env.facts.rights.role_named(&slow.user).is_some_and(|role| may_see_role_activity(env, role.id.0));
    let trace =
        if is_monitor { trace.map(|trace| env.facts.key_redactor().redact_recorded_trace(trace)) } else { None };
    rows.push([
        ("node_id", node),
        ("time", Value::Timestamptz(slow.time)),
        ("pid", slow.pid.into()),
        ("user_name", slow.user.into()),
        ("database", slow.database.into()),
        ("duration_ms", milliseconds(slow.took)),
        ("rows", number_value(slow.rows)),
        ("retries", number_value(slow.retries)),
        ("lock_wait_ms", milliseconds(slow.lock_wait)),
        ("sqlstate", slow.sqlstate.into()),
        ("queryid", is_shown.then_some(slow.query_id).into()),
        ("query", if is_shown { slow.query.into() } else { INSUFFICIENT_PRIVILEGE_TEXT.into() }),
        ("commit_id", commit_id.map(number_value).into()),
        ("trace", trace.into()),
    ]);
}

pub fn commit(rows: &mut SystemRows<'_>, node: Value, commit: CommitSample) {
    rows.push([
        ("node_id", node),
        ("time", Value::Timestamptz(commit.time)),
        ("commit_id", number_value(commit.commit_id)),
        ("path", commit.path.into()),
        ("ranges", number_value(commit.ranges)),
        ("rounds", number_value(commit.rounds)),
        ("duration_ms", milliseconds(commit.took)),
        ("pid", commit.pid.into()),
        ("description", commit.description.into()),
    ]);
}

pub fn add_commit_step_rows(rows: &mut SystemRows<'_>, _node: Value, commit: CommitSample) {
    let viewer = rows.env.facts.key_redactor();
    let is_monitor = viewer.actor.can_see_other_sessions();
    for step in commit.steps {
        let (range, key) = step.place.unzip();
        let key = if is_monitor { key.map(|key| viewer.redact_recorded_key(key)) } else { None };
        rows.push([
            ("commit_id", number_value(commit.commit_id)),
            ("at_ms", milliseconds(step.at)),
            ("took_ms", milliseconds(step.took)),
            ("event", step.event.into()),
            ("range_id", range.map(number_value).into()),
            ("key", key.into()),
        ]);
    }
}

/// A bucket counts for the range that holds its first key now. The `ranges` are in the order of their keys.
pub fn fill_heat_map(rows: &mut SystemRows<'_>, (buckets, ranges): (Vec<(u64, HeatBucket)>, Vec<RangeStatus>)) {
    // Ranks give the order of keys to a role that may not see their bytes.
    let keys = BTreeSet::from_iter(buckets.iter().flat_map(|(_, bucket)| [&bucket.first[..], &bucket.last[..]]));
    let ranks: KeyRanks<'_> = keys.into_iter().zip(1..).collect();
    for (node, bucket) in &buckets {
        let range = ranges.get(ranges.partition_point(|range| range.span.end <= bucket.first));
        let range = range.filter(|range| range.id != 0 && range.span.contains(&bucket.first));
        let range = range.map(|range| number_value(range.id)).into();
        add_heat_bucket_row(rows, number_value(*node), range, bucket, &ranks);
    }
}

fn add_heat_bucket_row(
    rows: &mut SystemRows<'_>,
    node: Value,
    range: Value,
    bucket: &HeatBucket,
    ranks: &KeyRanks<'_>,
) {
    let (view, viewer) = (&rows.env.facts.catalog, rows.env.facts.key_redactor());
    let bytes = |key: &[u8]| viewer.may_see_values(key).then(|| Value::bytea(key)).into();
    let rank = |key: &[u8]| ranks.get(key).copied().map(number_value).into();
    let Some(table) = crate::catalog::table_of_key(view, &bucket.first) else { return };
    rows.push([
        ("node_id", node),
        ("time", Value::Timestamptz(bucket.time)),
        ("relid", oid(table.id.0)),
        ("table_name", table.name.as_str().into()),
        ("start_key", rows.if_wanted("start_key", || viewer.key_text(&bucket.first).into())),
        ("end_key", rows.if_wanted("end_key", || viewer.key_text(&bucket.last).into())),
        ("reads", number_value(bucket.reads)),
        ("writes", number_value(bucket.writes)),
        ("start_bytes", bytes(&bucket.first)),
        ("end_bytes", bytes(&bucket.last)),
        ("range_id", range),
        ("start_rank", rank(&bucket.first)),
        ("end_rank", rank(&bucket.last)),
    ]);
}

pub fn add_metric_sample_row(rows: &mut SystemRows<'_>, node: Value, sample: MetricSample) {
    let values: [_; METRIC_COLUMNS.len() + 2] = std::array::from_fn(|at| match at {
        0 => ("node_id", node.clone()),
        1 => ("time", Value::Timestamptz(sample.time)),
        _ => (METRIC_COLUMNS[at - 2], Some(sample.values[at - 2]).filter(|value| !value.is_nan()).into()),
    });
    rows.push(values);
}
