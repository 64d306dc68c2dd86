//! Login support for the listener: a role's password verifier and connection limits.

use super::Session;
use crate::error::{Error, SqlState};
use quorate_exec::wall_to_pg;
use std::sync::Arc;

/// The facts about a session that connection limits depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ConnectionLimitInfo {
    /// The session's role.
    pub(crate) role: Arc<str>,
    /// Whether the role is a superuser.
    pub(crate) superuser: bool,
    /// Maximum number of concurrent sessions of the role.
    pub(crate) limit: Option<usize>,
}

impl Session {
    /// The verifier of the role's password; `None` if there is no such role, or it has no currently valid password.
    #[crate::boxed]
    pub(crate) async fn password_verifier(&self) -> Result<Option<String>, Error> {
        let view = self.current_catalog().await?;
        let now = wall_to_pg(self.gateway.runtime.wall_clock_micros());
        let role = view.role_named(&self.user);
        let valid = role.filter(|role| role.record.valid_until.is_none_or(|until| until >= now));
        Ok(valid.and_then(|role| role.verifier.clone()))
    }

    /// The session's standing for connection limits, once it has started.
    pub(crate) fn connection_limit_info(&self) -> ConnectionLimitInfo {
        let view = self.gateway.catalog.latest();
        let role = view.as_ref().and_then(|view| view.role_named(&self.user));
        ConnectionLimitInfo {
            role: self.user.clone(),
            superuser: role.is_some_and(|role| role.superuser),
            // A negative limit means no limit.
            limit: role.and_then(|role| usize::try_from(role.record.connection_limit).ok()),
        }
    }

    /// Process id and secret, as a CancelRequest names them.
    pub(crate) fn key(&self) -> (i32, i32) {
        (self.process_id, self.backend.as_ref().map_or(0, |backend| backend.secret))
    }

    /// Reports a fact of the server to clients as the value of a setting.
    pub(crate) fn set_reported_parameter(&mut self, name: &str, value: impl Into<String>) {
        Arc::make_mut(&mut self.settings).set_fixed(name, value);
    }
}

/// The error when no process id is left for another session.
pub(super) fn too_many_sessions_error() -> Error {
    Error::new(SqlState::TOO_MANY_CONNECTIONS, "sorry, too many clients already")
}
