//! Login support for the listener: the access rules, a role's password verifier, and connection limits.

use super::{Gateway, Session};
use crate::error::{Error, SqlState};
use quorate_exec::hba::{AuthMethod, HbaConnection, HbaLogin, group_names};
use quorate_exec::wall_to_pg;
use quorate_planner::catalog::CatalogView;
use std::sync::Arc;
use std::time::Duration;

/// How long a login waits for the catalog. Its client cannot cancel yet.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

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

impl Gateway {
    /// The method by which the access rules admit a login; `None` if there are none. The rules come with the catalog,
    /// so they are at least as new as `view`.
    pub(crate) fn check_hba_rules(
        &self,
        view: &CatalogView,
        connection: &HbaConnection,
        role: &str,
        database: &str,
    ) -> Result<Option<AuthMethod>, Error> {
        let Some(rules) = self.catalog.latest_hba_rules() else { return Ok(None) };
        rules.authorize(HbaLogin { connection, role, database, groups: &group_names(view, role) }).map(Some)
    }
}

impl Session {
    /// The method by which the current access rules admit the session's client; `None` if there are none.
    #[crate::boxed]
    pub(crate) async fn check_hba_rules(&mut self, connection: HbaConnection) -> Result<Option<AuthMethod>, Error> {
        let view = self.take_login_catalog().await?;
        let method = self.gateway.check_hba_rules(&view, &connection, &self.user, &self.database)?;
        self.state.activity.set_hba_connection(connection);
        self.login_catalog = Some(view);
        Ok(method)
    }

    /// The current catalog. The step after the check of the rules reuses theirs, so that the check costs no request.
    pub(super) async fn take_login_catalog(&mut self) -> Result<Arc<CatalogView>, Error> {
        if let Some(view) = self.login_catalog.take() {
            return Ok(view);
        }
        let gateway = &self.gateway;
        let unread = || {
            gateway.read_catalog_in_background();
            Err(Error::new(SqlState::RANGE_UNAVAILABLE, "the catalog cannot be read"))
        };
        let read = gateway.runtime.timeout(LOGIN_TIMEOUT, gateway.current_catalog()).await;
        read.unwrap_or_else(unread).map_err(|error| gateway.client_facing_error(error))
    }

    /// The verifier of the role's password; `None` if there is no such role, or it has no currently valid password.
    #[crate::boxed]
    pub(crate) async fn password_verifier(&mut self) -> Result<Option<String>, Error> {
        let view = self.take_login_catalog().await?;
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
