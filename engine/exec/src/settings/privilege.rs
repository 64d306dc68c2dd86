//! The settings that only superusers may give some values.

use quorate_planner::catalog::Actor;
use quorate_types::error::{Error, Result, SqlState};

/// 42501 if the value would free a role from rules that hold for it.
pub fn may_set(actor: &Actor, name: &str, value: &str) -> Result<()> {
    let suspends_keys =
        name.eq_ignore_ascii_case("session_replication_role") && value.trim().eq_ignore_ascii_case("replica");
    if suspends_keys && !actor.superuser {
        let message = format!("permission denied to set parameter \"{name}\"");
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
    }
    Ok(())
}
