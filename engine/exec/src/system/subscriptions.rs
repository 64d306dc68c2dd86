//! The views of subscriptions and their replication origins in `pg_catalog`, quorate.subscriptions and quorate.subscription_tables.
//!
//! Invariant: no row shows a password. Only superusers see connection strings, and errors that may quote rows.

use super::{SystemRows, SystemTableQuery, char_value, oid, schema_name, text};
use crate::Row;
use crate::clock::{pg_to_wall, wall_to_pg};
use crate::eval::{Context, Env};
use crate::subscription::{SubscribedTable, SubscriptionStatus};
use quorate_planner::catalog::system;
use quorate_types::error::Result;
use quorate_types::identifier::quote_ident;
use quorate_types::named::base::lsn;
use quorate_types::{Array, Interval, Type, Value};
use std::collections::BTreeMap;
use std::sync::Arc;

/// All that is stored about one subscription.
struct SubscriptionDetails {
    status: SubscriptionStatus,
    applied: u64,
    /// The members whose tables still exist.
    members: Vec<SubscribedTable>,
}

type RowFiller = fn(&mut SystemRows<'_>, &SubscriptionDetails);

fn row_filler_for(asked: &SystemTableQuery<'_>) -> Option<RowFiller> {
    Some(match (asked.table.schema, asked.table.name) {
        (system::PG_CATALOG_ID, "pg_subscription") => add_definition_row,
        (system::PG_CATALOG_ID, "pg_subscription_rel") => add_relation_rows,
        (system::PG_CATALOG_ID, "pg_stat_subscription") => add_worker_row,
        (system::PG_CATALOG_ID, "pg_stat_subscription_stats") => error_counters,
        (system::PG_CATALOG_ID, "pg_replication_origin" | "pg_replication_origin_status") => add_origin_row,
        (system::QUORATE_SCHEMA_ID, "subscriptions") => add_progress_row,
        (system::QUORATE_SCHEMA_ID, "subscription_tables") => add_table_rows,
        _ => return None,
    })
}

/// Whether the table is one of these.
pub fn is_subscription_view(asked: &SystemTableQuery<'_>) -> bool {
    row_filler_for(asked).is_some()
}

/// The rows of the table.
pub async fn rows(asked: &SystemTableQuery<'_>, context: &mut Context<'_>) -> Result<Vec<Row>> {
    let (catalog, mut all) = (context.env.facts.catalog.clone(), Vec::new());
    // The age of a report is taken at the time of the transaction, whose snapshot may be old.
    let now = pg_to_wall(context.env.types.now);
    for status in SubscriptionStatus::read_all(context.txn, now).await? {
        // The position changes all the time, so a transaction that has read it could hardly commit a write.
        let applied =
            match ["applied_lsn", "source_lsn", "latest_end_lsn", "remote_lsn"].iter().any(|it| asked.reads_column(it))
            {
                true => status.subscription.position(context.txn).await?.applied,
                false => 0,
            };
        let mut members = status.subscription.read_tables(context.txn).await?;
        members.retain(|member| catalog.table(member.table).is_some());
        all.push(SubscriptionDetails { status, applied, members });
    }
    let mut rows = SystemRows::new(asked, context.env, BTreeMap::new());
    if let Some(fill) = row_filler_for(asked) {
        all.iter().for_each(|known| fill(&mut rows, known));
    }
    Ok(rows.rows)
}

fn add_definition_row(rows: &mut SystemRows<'_>, known: &SubscriptionDetails) {
    let it = &known.status.subscription;
    let connection = if rows.env.facts.actor.superuser { text(&it.shown_connection) } else { Value::Null };
    let publications = Array::new(Type::Text, it.publications.iter().map(text).collect());
    rows.push([
        ("oid", oid(it.id)),
        ("subdbid", oid(it.database.0)),
        ("subskiplsn", lsn::value(it.skip.unwrap_or(0))),
        ("subname", text(&it.name)),
        ("subowner", oid(it.owner.0)),
        ("subenabled", Value::Bool(it.job.is_some())),
        ("subbinary", Value::Bool(false)),
        ("substream", Value::Bool(false)),
        ("subtwophasestate", char_value('d')),
        ("subdisableonerr", Value::Bool(it.disable_on_error)),
        ("subconninfo", connection),
        ("subslotname", it.slot.as_ref().map_or(Value::Null, text)),
        ("subsynccommit", text(&it.synchronous_commit)),
        ("subpublications", Value::Array(Arc::new(publications))),
    ]);
}

fn add_relation_rows(rows: &mut SystemRows<'_>, known: &SubscriptionDetails) {
    if known.status.subscription.database != rows.env.facts.database_id {
        return;
    }
    for member in &known.members {
        rows.push([
            ("srsubid", oid(member.subscription)),
            ("srrelid", oid(member.table.0)),
            ("srsubstate", char_value(known.state_of(member).0)),
            ("srsublsn", position(member.copied_at.unwrap_or(0))),
        ]);
    }
}

fn add_worker_row(rows: &mut SystemRows<'_>, known: &SubscriptionDetails) {
    let SubscriptionStatus { subscription, activity } = &known.status;
    let named = [("subid", oid(subscription.id)), ("subname", text(&subscription.name))];
    let Some(activity) = activity.as_ref().filter(|it| it.session.is_some()) else { return rows.push(named) };
    let time = |wall: Option<u64>| wall.map_or(Value::Null, |wall| Value::Timestamptz(wall_to_pg(wall)));
    let (sent, arrived) = activity.last_message.unzip();
    let working = [
        ("pid", activity.session.map_or(Value::Null, Value::Int4)),
        ("relid", activity.copying.map_or(Value::Null, |(table, _)| oid(table.0))),
        ("received_lsn", position(activity.received.max(known.applied))),
        ("last_msg_send_time", time(sent)),
        ("last_msg_receipt_time", time(arrived)),
        ("latest_end_lsn", position(known.applied)),
        ("latest_end_time", time(sent)),
    ];
    rows.push_variable_columns(&[named.as_slice(), &working].concat());
}

/// Errors are not counted; `quorate.subscriptions` has the last one.
fn error_counters(rows: &mut SystemRows<'_>, known: &SubscriptionDetails) {
    let subscription = &known.status.subscription;
    rows.push([("subid", oid(subscription.id)), ("subname", text(&subscription.name))]);
}

/// The record of how far a subscription has applied its source, under the name that PostgreSQL gives it.
fn add_origin_row(rows: &mut SystemRows<'_>, known: &SubscriptionDetails) {
    let id = known.status.subscription.id;
    let name = text(format!("pg_{id}"));
    if rows.name() == "pg_replication_origin" {
        rows.push([("roident", oid(id)), ("roname", name)]);
    } else {
        rows.push([("local_id", oid(id)), ("external_id", name), ("remote_lsn", lsn::value(known.applied))]);
    }
}

fn add_progress_row(rows: &mut SystemRows<'_>, known: &SubscriptionDetails) {
    let (SubscriptionStatus { subscription, activity }, failure) = (&known.status, known.status.failure());
    let copied = known.members.iter().filter(|member| member.copied_at.is_some()).count();
    let is_copied = copied == known.members.len();
    let state = match (subscription.job, failure) {
        (None, Some(_)) => "stopped",
        (None, None) => "disabled",
        (Some(_), Some(_)) => "retrying",
        (Some(_), None) if is_copied => "streaming",
        (Some(_), None) => "copying",
    };
    let lag = activity.as_ref().filter(|_| state == "streaming").and_then(|it| i64::try_from(it.lag?).ok());
    let (database, is_superuser) = (database_name(rows.env, known), rows.env.facts.actor.superuser);
    let error = failure.map(|failure| if is_superuser { failure.text.clone() } else { failure.redacted_summary() });
    rows.push([
        ("subid", oid(subscription.id)),
        ("name", text(&subscription.name)),
        ("database_name", database),
        ("state", text(state)),
        ("sqlstate", failure.map_or(Value::Null, |failure| text(&failure.sqlstate))),
        ("error", error.map_or(Value::Null, text)),
        ("applied_lsn", if is_copied { position(known.applied) } else { Value::Null }),
        ("source_lsn", position(activity.as_ref().map_or(0, |it| it.received).max(known.applied))),
        ("lag", lag.map_or(Value::Null, |micros| Interval::new(0, 0, micros / 1_000 * 1_000).into())),
        ("tables", number_value(known.members.len() as u64)),
        ("tables_copied", number_value(copied as u64)),
        ("node_id", activity.as_ref().map_or(Value::Null, |it| number_value(it.node))),
        ("job_id", subscription.job.map_or(Value::Null, number_value)),
    ]);
}

fn add_table_rows(rows: &mut SystemRows<'_>, known: &SubscriptionDetails) {
    let env = rows.env;
    for member in &known.members {
        let Some(table) = env.facts.catalog.table(member.table) else { continue };
        let name = format!("{}.{}", quote_ident(schema_name(env, table.schema)), quote_ident(&table.name));
        let (_, state, copied) = known.state_of(member);
        rows.push([
            ("subid", oid(member.subscription)),
            ("name", text(&known.status.subscription.name)),
            ("database_name", database_name(env, known)),
            ("relid", oid(member.table.0)),
            ("table_name", text(name)),
            ("state", text(state)),
            ("rows_copied", number_value(copied)),
            ("copied_lsn", position(member.copied_at.unwrap_or(0))),
        ]);
    }
}

impl SubscriptionDetails {
    /// The state of a table, as PostgreSQL's letter and as a word, and its copied rows.
    fn state_of(&self, member: &SubscribedTable) -> (char, &'static str, u64) {
        match self.status.activity.as_ref().and_then(|activity| activity.copying) {
            _ if member.copied_at.is_some() => ('r', "ready", member.rows),
            Some((table, rows)) if table == member.table => ('d', "copying", rows),
            _ => ('i', "waiting", 0),
        }
    }
}

fn database_name(env: &Env, known: &SubscriptionDetails) -> Value {
    env.facts.catalog.database(known.status.subscription.database).map_or(Value::Null, |it| text(&it.name))
}

fn position(position: u64) -> Value {
    if position == 0 { Value::Null } else { lsn::value(position) }
}

fn number_value(number: u64) -> Value {
    Value::Int8(i64::try_from(number).unwrap_or(i64::MAX))
}
