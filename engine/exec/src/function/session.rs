//! Functions of the session: roles, database, settings, sequences.

use super::monitor;
use super::privilege::check_sequence_privilege;
use crate::broadcast::Broadcast;
use crate::cluster::call::{ClusterCall, SessionCall, misplaced_call_error};
use crate::eval::{SequenceDraw, SessionFunctionCall};
use crate::monitor::address_value;
use crate::session_call::{advisory_lock_name, advisory_lock_request, lock_sharing};
use crate::settings::table::SERVER_VERSION;
use crate::settings::{check_may_read, unknown_setting_error};
use quorate_function::extension::uuid;
use quorate_function::value::text_value;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{SequenceId, TableId};
use quorate_planner::plan::SessionFn;
use quorate_txn::{CommitToken, LockWait, TokenError};
use quorate_types::datetime::add_interval_zoned;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// The result of `version()`, in PostgreSQL's form, which clients parse.
fn version() -> String {
    format!("PostgreSQL {SERVER_VERSION} (Quorate {})", env!("CARGO_PKG_VERSION"))
}

/// Maximum values of sequences that a statement draws before it chooses its S.
const MAX_NEXTVALS_BEFORE_SNAPSHOT: usize = 1_024;

pub fn call(function: SessionFn, call: &SessionFunctionCall<'_>) -> Result<Value> {
    use SessionFn as F;
    let facts = &call.env.facts;
    match function {
        F::Random => Ok(Value::Float8((facts.runtime.random_u64() >> 11) as f64 / (1u64 << 53) as f64)),
        F::StatementTimestamp => Ok(Value::Timestamptz(call.env.statement_time)),
        F::ClockTimestamp => Ok(Value::Timestamptz(call.env.clock_micros())),
        F::TimeOfDay => quorate_function::time_of_day(call.env.clock_micros(), &call.types.zone),
        F::GenRandomUuid => Ok(random_uuid(call)),
        F::TimeUuid => Ok(uuid::uuid_v1(call.env.clock_micros(), facts.runtime.random_bytes())),
        F::OrderedUuid => uuid_v7(call),
        F::RandomBytes => random_bytes(call),
        F::Salt => quorate_function::extension::password::salt(call.text(0), call.int(1), facts.runtime.random_bytes())
            .map(Value::from),
        F::NextVal => next_value(call),
        F::CurrVal => current_value(call),
        F::SetVal => set_value(call),
        F::LastVal => last_value(call),
        F::Version => Ok(text_value(version())),
        F::CurrentDatabase => Ok(text_value(facts.database.as_ref())),
        F::CurrentSchema => Ok(facts.catalog.current_schema_name(&facts.search_path).map_or(Value::Null, text_value)),
        F::CurrentSchemas => Ok(current_schemas(call)),
        F::CurrentUser => Ok(text_value(facts.actor.name.as_ref())),
        F::SessionUser => Ok(text_value(facts.session_user.as_ref())),
        F::CurrentSetting => current_setting(call),
        F::SetConfig => set_config(call),
        F::BackendPid => Ok(Value::Int4(facts.process_id)),
        F::Sleep => {
            let micros = (call.float(0).max(0.0) * 1e6).min(86_400e6) as u64;
            call.env.effects.borrow_mut().sleep += micros;
            Ok(text_value(""))
        }
        F::CreateJoinToken => refuse_in_read_only(call, "create_join_token()")
            .and_then(|()| require_superuser(call, "create_join_token"))
            .and_then(|()| request_cluster_call(call, ClusterCall::CreateJoinToken, "create_join_token()")),
        F::RevokeJoinToken => refuse_in_read_only(call, "revoke_join_token(id)").and_then(|()| {
            require_superuser(call, "revoke_join_token")?;
            request_cluster_call(call, ClusterCall::RevokeJoinToken(call.text(0).to_owned()), "revoke_join_token(id)")
        }),
        F::DecommissionNode => change_cluster(call, "decommission_node", |node| ClusterCall::Decommission(node, true)),
        F::RecommissionNode => change_cluster(call, "recommission_node", |node| ClusterCall::Decommission(node, false)),
        F::DrainNode => change_cluster(call, "drain_node", ClusterCall::DrainNode),
        F::SetClusterSetting => set_cluster_setting(call),
        F::SetHbaRules => super::hba::request_change(call),
        F::HbaRules => super::hba::request_text(call),
        F::RemoveNode => change_cluster(call, "remove_node", ClusterCall::RemoveNode),
        F::CaCertificate => request_cluster_call(call, ClusterCall::CaCertificate, "ca_certificate()"),
        F::TxnStatus => commit_token(call.text(0))
            .and_then(|token| request_cluster_call(call, ClusterCall::TxnStatus(token), "txn_status(token)")),
        F::Changes => Err(Error::internal("quorate.changes is called like a function of one value")),
        F::LastCommitId => Ok(facts.state.last_commit().and_then(|id| i64::try_from(id.0).ok()).into()),
        F::WaitForChanges => super::history::wait_for_changes(call),
        F::CreateCursor => super::history::create_cursor(call),
        F::AdvanceCursor => super::history::advance_cursor(call),
        F::DropCursor => super::history::drop_cursor(call),
        F::CreateSlot => super::history::create_slot(call),
        F::DropSlot => super::history::drop_slot(call),
        F::AdvanceSlot => super::history::advance_slot(call),
        F::CurrentPosition => super::history::current_position(call),
        F::StandbyPosition => Ok(Value::Null),
        F::TypeOf => Ok(type_of(call)),
        F::Notify => {
            let notify = SessionCall::Notify(call.text(0).to_owned(), call.text(1).to_owned());
            request_session_call(call, notify, "pg_notify(channel, payload)")
        }
        F::ListeningChannels => {
            let names = call.env.facts.state.channels.names().iter().map(|name| Value::text(&**name)).collect();
            Ok(Value::Array(quorate_types::Array::new(quorate_types::Type::Text, names).into()))
        }
        F::NotificationQueueUsage => Ok(Value::Float8(call.env.facts.state.channels.inbox().usage())),
        F::TxidCurrent => request_session_call(call, SessionCall::TransactionId, "txid_current()"),
        F::TxidIfAssigned => request_session_call(call, SessionCall::AssignedId, "txid_current_if_assigned()"),
        F::CurrentOf => {
            let (table, place) = (u32::try_from(call.int(1)).unwrap_or(0), usize::try_from(call.int(2)).unwrap_or(0));
            request_session_call(
                call,
                SessionCall::CurrentKey(call.text(0).to_owned(), TableId(table), place),
                "CURRENT OF",
            )
        }
        F::ExportSnapshot => request_session_call(call, SessionCall::ExportSnapshot, "pg_export_snapshot()"),
        F::AdvisoryLock { shared, xact, waits } => {
            let claim = advisory_lock_request(advisory_lock_name(facts.database_id, call.args), shared, xact);
            let wait = if waits { LockWait::Wait } else { LockWait::NoWait };
            request_session_call(call, SessionCall::Lock(claim, wait), "pg_advisory_lock(key)")
        }
        F::AdvisoryUnlock { shared } => {
            let name = advisory_lock_name(facts.database_id, call.args);
            request_session_call(call, SessionCall::Unlock(name, lock_sharing(shared)), "pg_advisory_unlock(key)")
        }
        F::IsInRecovery => Ok(Value::Bool(false)),
        F::PostmasterStartTime | F::ConfLoadTime => Ok(Value::Timestamptz(facts.started)),
        F::ClientEncoding => Ok(text_value(call.env.setting("client_encoding").unwrap_or_default())),
        F::InetClientAddr => Ok(facts.state.activity.peer().map(|peer| address_value(peer.client.ip())).into()),
        F::InetClientPort => Ok(facts.state.activity.peer().map(|peer| i32::from(peer.client.port())).into()),
        F::InetServerAddr => Ok(facts.state.activity.server_address().map(address_value).into()),
        F::TransactionAge => request_session_call(call, SessionCall::Age(call.int(0) as u32), "age(xid)"),
        F::SpilledFiles => monitor::spilled_files(call),
        F::InetServerPort => Ok(facts.state.activity.peer().map(|peer| i32::from(peer.server_port)).into()),
        F::AdvisoryUnlockAll => request_session_call(call, SessionCall::UnlockAll, "pg_advisory_unlock_all()"),
        F::Scrub => monitor::scrub(call),
        F::NodeOf => super::node_of::call(call),
        F::CancelBackend => monitor::cancel(call),
        F::TerminateBackend => monitor::terminate(call),
        F::BlockingPids => monitor::blocking_pids(call),
        F::ResetStatements => monitor::reset(call, "pg_stat_statements_reset", Broadcast::ResetStatements),
        F::ResetCounters => monitor::reset(call, "pg_stat_reset", Broadcast::ResetCounters(facts.database_id)),
    }
}

fn random_bytes(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let bytes = call.env.facts.runtime.random_bytes::<1024>();
    let wanted = usize::try_from(call.int(0)).ok().filter(|length| *length > 0).and_then(|length| bytes.get(..length));
    wanted.map(Value::bytea).ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, "Length not in range"))
}

/// A random UUID, version 4.
fn random_uuid(call: &SessionFunctionCall<'_>) -> Value {
    let mut bytes = call.env.facts.runtime.random_bytes::<16>();
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    Value::Uuid(bytes)
}

/// `uuidv7([shift])`
fn uuid_v7(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let (facts, now) = (&call.env.facts, call.env.clock_micros());
    let shifted = match call.args.first() {
        Some(Value::Interval(shift)) => add_interval_zoned(now, *shift, &call.env.types.zone)?,
        _ => now,
    };
    let own = facts.sequences.uuid_time(uuid::micros_to_ticks(now));
    uuid::uuid_v7(own + uuid::micros_to_ticks(shifted.saturating_sub(now)), facts.runtime.random_bytes())
}

fn sequence_argument(call: &SessionFunctionCall<'_>) -> Result<SequenceId> {
    let oid = u32::try_from(call.int(0)).unwrap_or_default();
    match call.env.facts.catalog.sequence(SequenceId(oid)) {
        Some(sequence) => Ok(sequence.id),
        None => {
            let name = call.env.facts.catalog.relation(oid).map(|relation| relation.name().to_owned());
            Err(Error::new(
                SqlState::WRONG_OBJECT_TYPE,
                format!("\"{}\" is not a sequence", name.unwrap_or_else(|| oid.to_string())),
            ))
        }
    }
}

/// `nextval`: returns a cached value, or requests more and fails so that the row is evaluated again.
fn next_value(call: &SessionFunctionCall<'_>) -> Result<Value> {
    refuse_in_read_only(call, "nextval()")?;
    let id = sequence_argument(call)?;
    check_sequence_privilege(call.env, id, Rights::USAGE.union_with(Rights::UPDATE))?;
    let facts = &call.env.facts;
    let mut effects = call.env.effects.borrow_mut();
    let (mut is_new, is_full) =
        (false, effects.revocable.as_ref().is_some_and(|drawn| drawn.len() >= MAX_NEXTVALS_BEFORE_SNAPSHOT));
    let has_refilled = effects.refills > 0;
    let take = || {
        is_new = true;
        if is_full { None } else { crate::sequence::take(facts, id, has_refilled) }
    };
    match effects.next_value(id, take) {
        Some(value) => {
            let mut last = facts.session_sequences.values.lock();
            let before = (last.0.insert(id, value), last.1.replace(id));
            if let Some(drawn) = effects.revocable.as_mut().filter(|_| is_new) {
                drawn.push(SequenceDraw { sequence: id, value, before });
            }
            Ok(Value::Int8(value))
        }
        None => {
            effects.wanted_sequence = Some(id);
            Err(Error::unsupported("nextval is not supported here", "Call it in the select list or in VALUES."))
        }
    }
}

/// Only superusers change the membership of the cluster.
pub(super) fn require_superuser(call: &SessionFunctionCall<'_>, function: &str) -> Result<()> {
    if call.env.facts.actor.superuser {
        return Ok(());
    }
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("permission denied for function {function}")))
}

pub(super) fn refuse_in_read_only(call: &SessionFunctionCall<'_>, function: &str) -> Result<()> {
    if !call.env.facts.read_only {
        return Ok(());
    }
    let message = format!("cannot execute {function} in a read-only transaction");
    Err(Error::new(SqlState::READ_ONLY_SQL_TRANSACTION, message))
}

/// A change of the member with the id that is the argument.
fn change_cluster(
    call: &SessionFunctionCall<'_>,
    function: &str,
    change: impl FnOnce(u64) -> ClusterCall,
) -> Result<Value> {
    let shown = format!("{function}(id)");
    refuse_in_read_only(call, &shown)?;
    require_superuser(call, function)?;
    request_cluster_call(call, change(u64::try_from(call.int(0)).unwrap_or(0)), &shown)
}

fn set_cluster_setting(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let shown = "set_cluster_setting(name, value)";
    refuse_in_read_only(call, shown)?;
    require_superuser(call, "set_cluster_setting")?;
    request_cluster_call(call, ClusterCall::SetSetting(call.text(0).to_lowercase(), call.text(1).to_owned()), shown)
}

/// Returns the result of a cluster call if it was made already. Otherwise requests it, and fails so that the row is
/// evaluated again.
pub(super) fn request_cluster_call(
    call: &SessionFunctionCall<'_>,
    wanted: ClusterCall,
    function: &str,
) -> Result<Value> {
    let mut effects = call.env.effects.borrow_mut();
    let (answers, taken) = &mut effects.answers;
    if let Some(answer) = answers.get(*taken) {
        *taken += 1;
        return Ok(answer.clone());
    }
    effects.wanted_call = Some(wanted);
    Err(misplaced_call_error(function))
}

fn request_session_call(call: &SessionFunctionCall<'_>, wanted: SessionCall, function: &str) -> Result<Value> {
    request_cluster_call(call, ClusterCall::Session(wanted), function)
}

fn commit_token(text: &str) -> Result<CommitToken> {
    text.parse().map_err(|error: TokenError| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, "the argument of quorate.txn_status is not a token of a commit")
            .with_detail(format!("{error}."))
            .with_hint("The token is in the HINT of error 40003, or the parameter txn_token after SET txn_token = on.")
    })
}

fn current_value(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let id = sequence_argument(call)?;
    check_sequence_privilege(call.env, id, Rights::USAGE.union_with(Rights::SELECT))?;
    let value = call.env.facts.session_sequences.values.lock().0.get(&id).copied();
    value.map(Value::Int8).ok_or_else(|| {
        let name = call.env.facts.catalog.sequence(id).map(|sequence| sequence.name.clone()).unwrap_or_default();
        Error::new(
            SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
            format!("currval of sequence \"{name}\" is not yet defined in this session"),
        )
    })
}

/// `pg_sequence_last_value`: the column `last_value` of `pg_sequences`.
pub(crate) fn sequence_last_value(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let id = sequence_argument(call)?;
    if !crate::sequence::may_see_value(&call.env.facts, id) {
        quorate_planner::plan::needs::fail_object_denied(&call.env.facts.rights, ObjectClass::Sequence, id.0)?;
    }
    request_session_call(call, SessionCall::LastValue(id), "pg_sequence_last_value(sequence)")
}

/// The sequence may be one that a SECURITY DEFINER routine has used.
fn last_value(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let last = call.env.facts.session_sequences.values.lock();
    let Some((id, value)) = last.1.and_then(|id| Some((id, *last.0.get(&id)?))) else {
        let message = "lastval is not yet defined in this session";
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    };
    check_sequence_privilege(call.env, id, Rights::USAGE.union_with(Rights::SELECT)).map(|()| Value::Int8(value))
}

fn set_value(call: &SessionFunctionCall<'_>) -> Result<Value> {
    refuse_in_read_only(call, "setval()")?;
    let id = sequence_argument(call)?;
    check_sequence_privilege(call.env, id, Rights::UPDATE)?;
    let value = call.int(1);
    let called = call.optional_arg(2).is_none_or(Value::is_true);
    if let Some(sequence) = call.env.facts.catalog.sequence(id)
        && !(sequence.options.min..=sequence.options.max).contains(&value)
    {
        return Err(Error::new(
            SqlState::NUMERIC_VALUE_OUT_OF_RANGE,
            format!(
                "setval: value {value} is out of bounds for sequence \"{}\" ({}..{})",
                sequence.name, sequence.options.min, sequence.options.max
            ),
        ));
    }
    let set = request_session_call(call, SessionCall::SetSequence(id, value, called), "setval()")?;
    if let (Value::Int8(value), true) = (&set, called) {
        call.env.facts.session_sequences.values.lock().0.insert(id, *value);
    }
    Ok(set)
}

fn current_schemas(call: &SessionFunctionCall<'_>) -> Value {
    let facts = &call.env.facts;
    let implicit = call.args.first().is_some_and(Value::is_true);
    let ids = facts.catalog.path_schemas(&facts.search_path, implicit);
    let names = ids.into_iter().filter_map(|id| facts.catalog.schema_name(id).map(str::to_owned));
    Value::Array(Arc::new(Array::new(Type::Name, names.map(text_value).collect())))
}

fn current_setting(call: &SessionFunctionCall<'_>) -> Result<Value> {
    check_may_read(&call.env.facts.actor, call.text(0))?;
    match call.env.setting(call.text(0)) {
        Some(value) => Ok(text_value(value)),
        None if call.optional_arg(1).is_some_and(Value::is_true) => Ok(Value::Null),
        None => Err(unknown_setting_error(call.text(0))),
    }
}

/// Undone like SET: a statement that stands alone is a transaction, too.
fn set_config(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let local = call.optional_arg(2).is_some_and(Value::is_true);
    if call.args.first().is_none_or(Value::is_null) {
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "SET requires parameter name"));
    }
    let mut effects = call.env.effects.borrow_mut();
    let settings = effects.settings.get_or_insert_with(|| call.env.settings.as_ref().clone());
    call.env.setting_permissions().set(settings, call.text(0), call.optional_arg(1).and_then(Value::as_str), local)?;
    Ok(text_value(settings.get(call.text(0)).unwrap_or_default()))
}

fn type_of(call: &SessionFunctionCall<'_>) -> Value {
    let ty = call.exprs.first().map_or(Type::Unknown, |expr| expr.declared_ty().clone());
    Value::Oid(ty.oid())
}
