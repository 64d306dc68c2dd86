//! `pg_hba_file_rules`. The column `error` is always NULL, since a text with an error is never stored.

use super::text;
use crate::Row;
use crate::catalog::hba::current_hba_rules;
use crate::eval::SessionInfo;
use crate::hba::{AuthMethod, ConnectionType, HbaRule, NamePattern};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_txn::Client;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// The rows of the view with this OID.
pub(super) async fn rows(client: &Client, session: &SessionInfo, view: u32) -> Result<Vec<Row>> {
    // PostgreSQL's view calls a function that only superusers may run, so `pg_read_all_data` does not open it.
    let granted = session.catalog.acl(ObjectClass::Table, view).rights_of(|role| session.actor.has_privileges_of(role));
    if !session.actor.superuser && !granted.has(Rights::SELECT) {
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "permission denied for view pg_hba_file_rules"));
    }
    let rules = current_hba_rules(client).await?;
    Ok(rules.iter().flat_map(|rules| rules.rules()).map(rule_row).collect())
}

fn rule_row(rule: &HbaRule) -> Row {
    let connection_type = match rule.connection_type {
        ConnectionType::Host => "host",
        ConnectionType::HostSsl => "hostssl",
        ConnectionType::HostNoSsl => "hostnossl",
    };
    let method = match rule.method {
        Some(AuthMethod::Password) => "scram-sha-256",
        Some(AuthMethod::Certificate) => "cert",
        None => "reject",
    };
    vec![
        Value::Int4(i32::try_from(rule.line_number).unwrap_or(i32::MAX)),
        text(connection_type),
        text_array(rule.databases.iter().map(pattern_text).collect()),
        text_array(rule.roles.iter().map(pattern_text).collect()),
        rule.network.map_or_else(|| text("all"), |network| text(network.address.to_string())),
        rule.network.map_or(Value::Null, |network| text(network.mask.to_string())),
        text(method),
        if rule.needs_certificate { text_array(vec![text("clientcert=verify-full")]) } else { Value::Null },
        Value::Null,
    ]
}

fn pattern_text(pattern: &NamePattern) -> Value {
    match pattern {
        NamePattern::All => text("all"),
        NamePattern::SameUser => text("sameuser"),
        NamePattern::MemberOf(group) => text(format!("+{group}")),
        NamePattern::Exact(name) => text(name),
    }
}

fn text_array(items: Vec<Value>) -> Value {
    Value::Array(Arc::new(Array::new(Type::Text, items)))
}
