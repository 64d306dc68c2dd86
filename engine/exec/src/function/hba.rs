//! `quorate.set_hba_rules(text)` and `quorate.hba_rules()`.
//!
//! Like a cluster setting, a new text holds at once, and a rollback does not take it back. It is refused unless its
//! caller could log in again: as the role that has logged in, to the same database, over a connection like the present
//! one.

use super::session::{refuse_in_read_only, request_cluster_call, require_superuser};
use crate::catalog::CatalogCache;
use crate::catalog::hba::{current_hba_rules, store_hba_rules};
use crate::clock::wall_to_pg;
use crate::cluster::call::ClusterCall;
use crate::cluster::text;
use crate::eval::{SessionFunctionCall, SessionInfo};
use crate::hba::{AuthMethod, HbaLogin, HbaRules, group_names};
use quorate_txn::{Client, TxnOptions};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};

const LOCKOUT_HINT: &str = "Add a rule for this connection, or set the rules over a connection that they admit.";

/// Requests the replacement of the rules, or with NULL their removal.
pub(super) fn request_change(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let shown = "set_hba_rules(text)";
    refuse_in_read_only(call, shown)?;
    require_superuser(call, "set_hba_rules")?;
    let given = call.optional_arg(0).and_then(Value::as_str);
    request_cluster_call(call, ClusterCall::SetHbaRules(given.map(str::to_owned)), shown)
}

/// Requests the text of the rules.
pub(super) fn request_text(call: &SessionFunctionCall<'_>) -> Result<Value> {
    require_superuser(call, "hba_rules")?;
    request_cluster_call(call, ClusterCall::HbaRules, "hba_rules()")
}

/// The text of the rules; NULL without rules.
pub(crate) async fn read_text(client: &Client) -> Result<Value> {
    Ok(current_hba_rules(client).await?.map_or(Value::Null, |rules| text(rules.text())))
}

/// Checks a text and stores it, or removes the rules.
pub(crate) async fn replace_rules(client: &Client, session: &SessionInfo, given: Option<&str>) -> Result<Value> {
    let rules = given.map(HbaRules::parse).transpose()?;
    if let Some(rules) = &rules {
        check_caller_is_admitted(client, session, rules).await?;
    }
    store_hba_rules(client, rules.as_ref()).await?;
    if let Some(monitor) = session.cluster.monitor() {
        let change = if rules.is_some() { "replaced" } else { "removed" };
        monitor.history.record_event("setting", format!("the access rules are {change}"));
    }
    Ok(text(""))
}

/// Fails unless the session could log in again under `rules`. Sessions to which no rules apply pass.
async fn check_caller_is_admitted(client: &Client, session: &SessionInfo, rules: &HbaRules) -> Result<()> {
    let Some(connection) = session.state.activity.hba_connection() else { return Ok(()) };
    let lockout = |why: &str| {
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "these access rules would lock their caller out")
            .with_detail(format!("Its next login would fail: {why}."))
    };

    // The session's own catalog may have a password or a membership that is never committed.
    let mut txn = client.begin(TxnOptions::default()).await?;
    let catalog = CatalogCache::new().catalog_for(&txn).await;
    txn.rollback().await;
    let catalog = catalog?;
    let role = catalog.role(session.login).ok_or_else(|| lockout("its role has been dropped"))?;

    let groups = group_names(&catalog, &role.name);
    let login = HbaLogin { connection: &connection, role: &role.name, database: &session.database, groups: &groups };
    let method = rules.authorize(login).map_err(|error| lockout(error.message()).with_hint(LOCKOUT_HINT))?;

    // A client that was trusted, or has shown a certificate, may have a role without a password.
    let now = wall_to_pg(session.runtime.wall_clock_micros());
    let has_password = role.verifier.is_some() && role.record.valid_until.is_none_or(|until| until >= now);
    if method == AuthMethod::Password && !has_password {
        return Err(lockout(&format!("role \"{}\" has no valid password", role.name))
            .with_hint("Set one with ALTER ROLE, and commit that first."));
    }
    Ok(())
}
