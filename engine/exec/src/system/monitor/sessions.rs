//! `pg_stat_activity`, `pg_stat_ssl`, `pg_stat_gssapi`, `pg_stat_replication` and `pg_locks`.

use super::{INSUFFICIENT_PRIVILEGE_TEXT, may_see_role_activity, number_value};
use crate::monitor::{ActiveSlotStatus, ActivityState, SessionStatus, TransactionHold, address_value};
use crate::monitor_call::waits::ClusterWaits;
use crate::system::{SystemRows, oid, text, xid_value};
use quorate_planner::catalog::{DatabaseId, RoleId, TableId};
use quorate_storage::keys::NAMED_LOCK_PREFIX;
use quorate_txn::LockMode;
use quorate_txn::inspect::LockEntry;
use quorate_types::Value;
use quorate_types::named::base::lsn;
use quorate_types::row::TableKeyPrefix;
use std::collections::{BTreeMap, BTreeSet};

/// The sessions of all nodes, their locks, those of them that wait for admission, and their transactions.
type ActivityInputs =
    (Vec<(u64, SessionStatus)>, Option<ClusterWaits>, BTreeSet<(u64, i32)>, Vec<(u64, TransactionHold)>);

pub fn fill_activity(rows: &mut SystemRows<'_>, (sessions, waits, delayed, holds): ActivityInputs) {
    let active = holds.into_iter().filter(|(_, hold)| !hold.is_lost);
    let oldest_ids: BTreeMap<_, _> =
        active.filter_map(|(node, hold)| Some(((node, hold.owner?.pid), hold.id))).collect();
    let (env, awaited) = (rows.env, waits.as_ref().map(awaited_locks).unwrap_or_default());
    let time = |time: Option<i64>| time.map_or(Value::Null, Value::Timestamptz);
    for (node, session) in sessions {
        let is_shown = may_see_role_activity(env, session.role);
        let shown = |value: Value| if is_shown { value } else { Value::Null };
        let is_active = session.state == ActivityState::Active;
        let wait = if !is_active {
            Some(("Client", "ClientRead"))
        } else if delayed.contains(&(node, session.pid)) {
            Some(("IPC", "Admission"))
        } else {
            awaited.get(&session.pid).map(|lock| ("Lock", *lock))
        };
        let database = env.facts.catalog.database(DatabaseId(session.database));
        rows.push([
            ("datid", oid(session.database)),
            ("datname", database.map(|database| database.name.as_str()).into()),
            ("pid", session.pid.into()),
            ("usesysid", oid(session.role)),
            ("usename", env.facts.rights.role(RoleId(session.role)).map(|role| role.name.as_str()).into()),
            ("application_name", text(&session.application)),
            ("client_addr", shown(session.peer.map(|peer| address_value(peer.client.ip())).into())),
            ("client_port", shown(session.peer.map_or(-1, |peer| i32::from(peer.client.port())).into())),
            ("backend_start", shown(Value::Timestamptz(session.connected))),
            ("xact_start", shown(time(session.transaction.or(session.statement.filter(|_| is_active))))),
            ("query_start", shown(time(session.statement))),
            ("state_change", shown(time(session.changed))),
            ("wait_event_type", shown(wait.map(|wait| wait.0).into())),
            ("wait_event", shown(wait.map(|wait| wait.1).into())),
            ("state", shown(text(session.state.name()))),
            ("backend_xmin", oldest_ids.get(&(node, session.pid)).map(|id| xid_value(id.0)).into()),
            ("query_id", shown(session.query_id.into())),
            ("query", text(if is_shown { &session.query } else { INSUFFICIENT_PRIVILEGE_TEXT })),
            ("backend_type", shown(text("client backend"))),
            ("node_id", number_value(node)),
        ]);
    }
}

pub fn fill_ssl(rows: &mut SystemRows<'_>, sessions: Vec<(u64, SessionStatus)>) {
    for (_, session) in sessions {
        let uses_tls = session.peer.map(|peer| peer.uses_tls).filter(|_| may_see_role_activity(rows.env, session.role));
        if let Some(uses_tls) = uses_tls {
            rows.push([("pid", session.pid.into()), ("ssl", uses_tls.into())]);
        }
    }
}

/// No connection uses GSSAPI.
pub fn fill_gssapi(rows: &mut SystemRows<'_>, sessions: Vec<(u64, SessionStatus)>) {
    for (_, session) in sessions {
        if session.peer.is_some() && may_see_role_activity(rows.env, session.role) {
            rows.push([("pid", session.pid.into()), ("gss_authenticated", false.into()), ("encrypted", false.into())]);
        }
    }
}

pub fn fill_replication(
    rows: &mut SystemRows<'_>,
    (slots, sessions): (Vec<(u64, ActiveSlotStatus)>, Vec<(u64, SessionStatus)>),
) {
    let env = rows.env;
    let streams: BTreeMap<i32, _> = slots.iter().filter_map(|(_, slot)| Some((slot.pid, slot.stream?))).collect();
    for (_, session) in sessions {
        let Some(stream) = streams.get(&session.pid) else { continue };
        let shown = |value: Value| if may_see_role_activity(env, session.role) { value } else { Value::Null };
        let position = |position: u64| if position == 0 { Value::Null } else { shown(lsn::value(position)) };
        rows.push([
            ("pid", session.pid.into()),
            ("usesysid", oid(session.role)),
            ("usename", env.facts.rights.role(RoleId(session.role)).map(|role| role.name.as_str()).into()),
            ("application_name", text(&session.application)),
            ("client_addr", shown(session.peer.map(|peer| address_value(peer.client.ip())).into())),
            ("client_port", shown(session.peer.map(|peer| i32::from(peer.client.port())).into())),
            ("backend_start", shown(Value::Timestamptz(session.connected))),
            ("state", shown(text(if stream.has_caught_up { "streaming" } else { "catchup" }))),
            ("sent_lsn", position(stream.sent)),
            ("write_lsn", position(stream.written)),
            ("flush_lsn", position(stream.flushed)),
            ("replay_lsn", position(stream.applied)),
            ("sync_priority", shown(Value::Int4(0))),
            ("sync_state", shown(text("async"))),
            ("reply_time", shown(stream.replied.map_or(Value::Null, Value::Timestamptz))),
        ]);
    }
}

/// The type of the lock that each waiting session asks for.
fn awaited_locks(waits: &ClusterWaits) -> BTreeMap<i32, &'static str> {
    // A session that waits at no range is closing the gate of a table.
    let at_gates = waits.all.waits.iter().map(|(waiter, _)| (*waiter, "relation"));
    let at_ranges = waits.all.locks.iter().filter(|lock| !lock.granted);
    let at_ranges = at_ranges.filter_map(|lock| Some((lock.attempt, lock_target_and_mode(lock)?.0.lock_type())));
    at_gates.chain(at_ranges).filter_map(|(attempt, kind)| Some((waits.session_of(attempt)?, kind))).collect()
}

/// The object of a lock, in PostgreSQL's terms.
#[derive(Clone, Copy)]
enum PgLockTarget {
    /// The storage ID and the index of its key.
    Row(u32, u32),
    Table(u32),
    /// Database, key, and the number of arguments that the key was made of.
    Advisory(u32, u64, i16),
}

impl PgLockTarget {
    fn lock_type(self) -> &'static str {
        match self {
            PgLockTarget::Row(..) => "tuple",
            PgLockTarget::Table(_) => "relation",
            PgLockTarget::Advisory(..) => "advisory",
        }
    }
}

/// The object and the mode of a lock; `None` for the locks of the database's own bookkeeping.
fn lock_target_and_mode(lock: &LockEntry) -> Option<(PgLockTarget, &'static str)> {
    let is_shared = matches!(lock.mode, Some(LockMode::Share | LockMode::KeyShare));
    let plain = if is_shared { "ShareLock" } else { "ExclusiveLock" };
    let [NAMED_LOCK_PREFIX, b'l', kind, name @ ..] = lock.key.as_slice() else {
        return TableKeyPrefix::parse(&lock.key).map(|(storage, index, _)| (PgLockTarget::Row(storage, index), plain));
    };
    let (id, rest) = name.split_first_chunk().map(|(id, rest)| (u32::from_be_bytes(*id), rest))?;
    let advisory =
        |arguments| Some((PgLockTarget::Advisory(id, u64::from_be_bytes(rest.try_into().ok()?), arguments), plain));
    match (kind, rest) {
        (b'a', _) => advisory(1),
        (b'b', _) => advisory(2),
        // A schema change locks the name in shared mode, and the statements that wait for it request it exclusively.
        (b'd', [1]) => Some((PgLockTarget::Table(id), if is_shared { "ExclusiveLock" } else { "RowShareLock" })),
        (b'd', _) => Some((PgLockTarget::Table(id), if is_shared { "ShareLock" } else { "RowExclusiveLock" })),
        (b'g', [0]) => Some((PgLockTarget::Table(id), "AccessExclusiveLock")),
        (b'g', [1]) => Some((PgLockTarget::Table(id), "ExclusiveLock")),
        (b'g', _) => Some((PgLockTarget::Table(id), if is_shared { "ShareLock" } else { "ShareRowExclusiveLock" })),
        _ => None,
    }
}

pub fn fill_locks(rows: &mut SystemRows<'_>, waits: ClusterWaits) {
    for (pid, gate) in &waits.all.gates {
        let mode = ["AccessShareLock", "RowShareLock"].get(usize::from(gate.level)).unwrap_or(&"RowExclusiveLock");
        if rows.env.facts.catalog.table(TableId(gate.object)).is_some() {
            lock(rows, (PgLockTarget::Table(gate.object), mode), Some(*pid), true);
        }
    }
    for held in &waits.all.locks {
        if let Some(target) = lock_target_and_mode(held) {
            lock(rows, target, waits.session_of(held.attempt), held.granted);
        }
    }
}

fn lock(rows: &mut SystemRows<'_>, (target, mode): (PgLockTarget, &str), pid: Option<i32>, granted: bool) {
    let view = &rows.env.facts.catalog;
    let database_of = |table| Some(view.schema(view.table(TableId(table))?.schema)?.database.0);
    let (database, relation, key) = match target {
        PgLockTarget::Row(storage, index) => {
            let table = view.table_of_keys(storage, index).map(|table| table.id.0);
            (table.and_then(database_of), table, None)
        }
        PgLockTarget::Table(table) => (database_of(table), Some(table), None),
        PgLockTarget::Advisory(database, key, arguments) => (Some(database), None, Some((key, arguments))),
    };
    rows.push([
        ("locktype", text(target.lock_type())),
        ("database", database.map(oid).into()),
        ("relation", relation.map(oid).into()),
        ("classid", key.map(|(key, _)| oid((key >> 32) as u32)).into()),
        ("objid", key.map(|(key, _)| oid(key as u32)).into()),
        ("objsubid", key.map(|(_, arguments)| arguments).into()),
        ("pid", pid.into()),
        ("mode", text(mode)),
        ("granted", granted.into()),
        ("fastpath", false.into()),
    ]);
}
