//! The roles of a session, and their privileges.
//!
//! ```text
//!   login ── SET SESSION AUTHORIZATION ──► session ── SET ROLE ──► the role whose rights count (`ActingRole`)
//! ```
//! The names are settings, and undone with the transaction that set them; the roles behind them are looked up when the names
//! change, so that a role may be renamed meanwhile. Rights are those of the newest catalog (`transaction/rights.rs`): a
//! revocation applies from the next statement on, also to reads of the past.
//!
//! Invariant: each statement that is planned passes [`Session::check_plan_privileges`] before it runs, or has passed it under the same stamp
//! (`statement/stamp.rs`).

use super::{Session, StartupParams};
use crate::error::{Error, SqlState};
use quorate_exec::settings::SettingPermissions;
use quorate_exec::{Notice, RoleSource};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{ActingRole, CatalogView, DatabaseId, Role, RoleId, SearchPath};
use std::sync::{Arc, Weak};

/// Settings that name a role.
const ROLE_SETTING: &str = "role";
const SESSION_AUTHORIZATION_SETTING: &str = "session_authorization";

/// The roles of a session.
pub(crate) struct SessionRoles {
    /// The role that logged in.
    pub login: RoleId,
    /// The role after SET SESSION AUTHORIZATION, with the value of that setting.
    session: (String, RoleId),
    /// The role after SET ROLE, with the value of that setting.
    current: (String, RoleId),
    /// The name of the session's role now.
    pub session_user: Arc<str>,
    /// The privileges of the current role.
    pub actor: Arc<ActingRole>,
    /// The catalog that all this is taken from.
    seen: Weak<CatalogView>,
}

/// The facts of the catalog from which a session starts. Sessions with equal ones are interchangeable.
#[derive(PartialEq)]
pub(crate) struct LoginFacts {
    role: RoleId,
    database: DatabaseId,
    /// The stored settings, in rising precedence: those of all, of the database, of the role, and of the role in it.
    settings: Vec<(String, String)>,
}

impl LoginFacts {
    pub(super) fn new(view: &CatalogView, role: &Role, database: DatabaseId) -> LoginFacts {
        let of_role = |place: Option<DatabaseId>| {
            let found = role.record.settings.iter().find(|(known, _)| *known == place);
            found.map_or(&[][..], |(_, settings)| settings)
        };
        let of_object = |class, id| view.ownership(class, id).map_or(&[][..], |known| &known.settings);
        let of_all = of_object(ObjectClass::Parameter, 0);
        let of_database = of_object(ObjectClass::Database, database.0);
        let settings = [of_all, of_database, of_role(None), of_role(Some(database))].concat();
        LoginFacts { role: role.id, database, settings }
    }

    /// The facts for a session that would start now; `None` if it would be refused.
    pub(crate) fn look_up(view: &CatalogView, params: &StartupParams) -> Option<LoginFacts> {
        let role = view.role_named(&params.user)?;
        let database = view.database_named(&params.database)?.id;
        if !role.login || !may_connect(view, role, database) {
            return None;
        }
        Some(LoginFacts::new(view, role, database))
    }
}

fn may_connect(view: &CatalogView, role: &Role, database: DatabaseId) -> bool {
    ActingRole::new(view, database, role.id).rights_on(view, ObjectClass::Database, database.0).has(Rights::CONNECT)
}

impl Default for SessionRoles {
    /// The identity before login.
    fn default() -> SessionRoles {
        let unset = || (String::new(), RoleId::default());
        SessionRoles {
            login: RoleId::default(),
            session: unset(),
            current: unset(),
            session_user: "".into(),
            actor: Arc::new(ActingRole::public()),
            seen: Weak::new(),
        }
    }
}

impl SessionRoles {
    /// The identity right after login.
    pub(super) fn of(role: &Role, view: &CatalogView, database: DatabaseId) -> SessionRoles {
        let actor = Arc::new(ActingRole::new(view, database, role.id));
        SessionRoles { login: role.id, session: (role.name.clone(), role.id), actor, ..SessionRoles::default() }
    }

    /// The current role as it changes settings outside of a transaction.
    pub(super) fn setting_role<'s>(&'s self, rights: &'s CatalogView, database: DatabaseId) -> SettingPermissions<'s> {
        let roles = (self.login, self.session_role());
        SettingPermissions {
            actor: &self.actor,
            authority: RoleSource::Session,
            rights,
            roles,
            database,
            in_transaction: false,
        }
    }

    /// The session's role, regardless of SET ROLE.
    pub(super) fn session_role(&self) -> RoleId {
        self.session.1
    }

    /// The role whose rights count.
    pub(super) fn current_role(&self) -> RoleId {
        self.current.1
    }
}

impl Session {
    /// Updates the session's privileges if the catalog that its transaction sees has changed.
    pub(super) fn refresh_privileges(&mut self) {
        let Some(view) = self.rights_view() else { return };
        if self.identity.seen.as_ptr() != Arc::as_ptr(view) {
            let view = view.clone();
            self.resolve_roles_and_path(&view);
        }
    }

    /// Recomputes the state that depends on the settings.
    pub(super) fn settings_changed(&mut self) {
        self.state.activity.set_application(self.settings.get("application_name").unwrap_or_default());
        if let Some(view) = self.rights_view().cloned().or_else(|| self.gateway.catalog.latest()) {
            self.resolve_roles_and_path(&view);
        }
        self.environment.release_settings();
    }

    /// Looks up the roles, their rights, and the search path.
    pub(super) fn resolve_roles_and_path(&mut self, view: &Arc<CatalogView>) {
        let identity = &mut self.identity;
        let role = |setting| self.settings.get(setting).unwrap_or_default().to_owned();
        let (session, current) = (role(SESSION_AUTHORIZATION_SETTING), role(ROLE_SETTING));
        if session != identity.session.0
            && let Some(role) = view.role_named(&session)
        {
            identity.session = (session, role.id);
        }
        if current == "none" {
            identity.current = (current, identity.session.1);
        } else if current != identity.current.0
            && let Some(role) = view.role_named(&current)
        {
            identity.current = (current, role.id);
        }
        identity.session_user = view.role(identity.session.1).map_or("", |role| &role.name).into();
        identity.actor = Arc::new(ActingRole::new(view, self.database_id, identity.current.1));
        identity.seen = Arc::downgrade(view);
        let is_superuser = if identity.actor.superuser { "on" } else { "off" };
        if self.settings.get("is_superuser") != Some(is_superuser) {
            Arc::make_mut(&mut self.settings).set_fixed("is_superuser", is_superuser);
        }
        self.compute_search_path(view);
    }

    /// Computes the search path, silently leaving out the schemas that the role may not use.
    fn compute_search_path(&mut self, view: &CatalogView) {
        let schemas = view.usable_schemas(&self.identity.actor, self.database_id, &self.settings.derived().search_path);
        if self.path.schemas != schemas || self.path.database != self.database_id {
            self.path = Arc::new(SearchPath { database: self.database_id, schemas, ..*self.path });
        }
    }

    /// Takes the options of the connection, with the rights of the role that has logged in.
    pub(super) fn apply_options(&mut self, view: &CatalogView, options: Vec<(String, String)>) -> Result<(), Error> {
        for (name, value) in options {
            self.identity.setting_role(view, self.database_id).check_change_allowed(&name, Some(&value))?;
            Arc::make_mut(&mut self.settings).set_default(&name, &value)?;
        }
        Ok(())
    }

    /// Applies the settings that the catalog has for the session.
    pub(super) fn apply_settings(&mut self, view: &CatalogView, login: &LoginFacts) {
        let LoginFacts { role, database, .. } = *login;
        if let Some(database) = view.database(database).filter(|database| database.locale != Default::default()) {
            let [collate, ctype] = database.locale.names();
            Arc::make_mut(&mut self.settings).set_fixed("lc_collate", collate);
            Arc::make_mut(&mut self.settings).set_fixed("lc_ctype", ctype);
        }
        for (name, value) in &login.settings {
            let who = (role, role);
            let may_be = match name.as_str() {
                ROLE_SETTING | SESSION_AUTHORIZATION_SETTING if value != "none" => {
                    view.resolve_set_role(name, value, who, database).map(|_| ())
                }
                _ => Ok(()),
            };
            let settings = Arc::make_mut(&mut self.settings);
            if let Err(error) = may_be.and_then(|()| settings.set_default(name, value)) {
                // A stored setting that has become invalid must not prevent the login.
                let state = error.sqlstate().unwrap_or(SqlState::INVALID_PARAMETER_VALUE);
                self.notices.push(Notice::warning(state, error.message()));
            }
        }
    }

    /// 42501 unless the role may connect to the database.
    pub(super) fn check_connect_privilege(
        &self,
        view: &CatalogView,
        role: &Role,
        database: DatabaseId,
    ) -> Result<(), Error> {
        if may_connect(view, role, database) {
            return Ok(());
        }
        let message = format!("permission denied for database \"{}\"", self.database);
        let error = Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message);
        Err(error.with_detail("User does not have CONNECT privilege."))
    }
}
