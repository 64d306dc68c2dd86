//! The role whose rights count while code runs.
//!
//! | authority | role | where |
//! |---|---|---|
//! | `Session` | that of SET ROLE | statements, and the defaults, checks, policies and triggers that they meet |
//! | `Definer` | an owner | SECURITY DEFINER routines, referential actions |
//! | `Restricted` | an owner | builds of indexes, REFRESH, validation of rows that exist, CHECK, RESTORE, UNDO, subscriptions |
//!
//! Invariant: code runs as its caller or its owner, never as a role that only maintains or restores it.
//! Invariant: a role cannot use its search path to inject code that runs as an owner who did not declare SECURITY
//! DEFINER.
//! Invariant: restricted code stays restricted in all that it calls, and leaves the session as it found it.

use super::Context;
use super::env::{Env, SessionInfo};
use super::nesting::{recompute_derived_state, sync_env_with_effects};
use crate::authority::{RoleSource, RoleSourceConstructor};
use crate::settings::{SettingPermissions, Settings, split_names};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{ActingRole, CatalogView, RoleId, SearchPath, Table, quote_ident};
use quorate_planner::plan::needs::check_execute_privilege;
use quorate_types::TypeContext;
use quorate_types::error::{Error, Result, SqlState};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

impl Env {
    /// The authority for an owner's code that is called from the current code. Fails if the object or the role no
    /// longer exists.
    pub(crate) fn authority_of(&self, owner: Option<RoleId>, mode: RoleSourceConstructor) -> Result<RoleSource> {
        let Some(owner) = owner.filter(|owner| self.facts.rights.role(*owner).is_some()) else {
            let message = "permission denied to run code of an object whose owner no longer exists";
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        };
        Ok(match self.nesting.authority {
            RoleSource::Restricted(_) => RoleSource::Restricted(owner),
            _ => mode(owner),
        })
    }

    /// Runs the whole statement as an owner, restricted. The session must not adopt its changes of settings.
    ///
    /// # Errors
    /// 42501 if the role no longer exists.
    pub fn run_restricted_as(&mut self, owner: RoleId) -> Result<()> {
        let authority = self.authority_of(Some(owner), RoleSource::Restricted)?;
        self.nesting.issuer = Some((self.nesting.authority, self.facts.actor.clone()));
        self.nesting.authority = authority;
        recompute_derived_state(self, None);
        Ok(())
    }

    /// Whether its code is restricted.
    pub fn is_restricted(&self) -> bool {
        matches!(self.nesting.authority, RoleSource::Restricted(_))
    }

    /// Switches to the roles that the settings name, if they differ from `before`. A name is looked up only then,
    /// because it may later refer to another role.
    pub(crate) fn sync_role_with_settings(&mut self, before: &Settings) {
        let changed = |name| self.settings.get(name).filter(|value| before.get(name) != Some(*value));
        let (session, current) = (changed("session_authorization"), changed("role"));
        if self.nesting.authority != RoleSource::Session || session.or(current).is_none() {
            return;
        }
        let facts = Arc::make_mut(&mut self.facts);
        if let Some(role) = session.and_then(|name| facts.rights.role_named(name)) {
            (facts.session, facts.session_user) = (role.id, role.name.as_str().into());
        }
        let actor = match self.settings.get("role").filter(|name| *name != "none") {
            None => Some(facts.session),
            Some(name) => facts.rights.role_named(name).map(|role| role.id),
        };
        facts.actor =
            Arc::new(actor.map_or_else(ActingRole::public, |id| ActingRole::new(&facts.rights, facts.database_id, id)));
    }

    /// The authority and the role of the statement itself, also during a step that [`as_owner`] runs.
    pub(crate) fn statement_authority(&self) -> (RoleSource, &Arc<ActingRole>) {
        let own = (self.nesting.authority, &self.facts.actor);
        self.nesting.issuer.as_ref().map_or(own, |(authority, actor)| (*authority, actor))
    }

    /// Fails unless the current role may call a routine. This holds for every expression, with or without a plan around it.
    pub(crate) fn check_execute_privilege(&self, routine: u32) -> Result<()> {
        if self.facts.actor.superuser || self.nesting.skips_execute.get() {
            return Ok(());
        }
        check_execute_privilege(&self.facts.rights, &self.facts.actor, routine)
    }

    /// Computes keys or generated columns, and checks EXECUTE only if the values may be new. Old rows must be found and
    /// restored even if rights were revoked since.
    pub(crate) fn with_execute_check_if_new<T>(&self, is_new: bool, compute: impl FnOnce() -> T) -> T {
        let outer = self.nesting.skips_execute.replace(!is_new);
        let computed = compute();
        self.nesting.skips_execute.set(outer);
        computed
    }

    /// The current role of a statement, which is always in a transaction.
    pub(crate) fn setting_permissions(&self) -> SettingPermissions<'_> {
        let facts = &*self.facts;
        SettingPermissions {
            actor: &facts.actor,
            authority: self.nesting.authority,
            rights: &facts.rights,
            roles: (facts.login, facts.session),
            database: facts.database_id,
            in_transaction: true,
        }
    }
}

/// An `Env`, or something that evaluates with one.
pub trait HasEnv {
    fn env(&mut self) -> &mut Env;
}

impl HasEnv for Env {
    fn env(&mut self) -> &mut Env {
        self
    }
}

impl HasEnv for Context<'_> {
    fn env(&mut self) -> &mut Env {
        self.env
    }
}

/// Evaluates as an owner until it is dropped.
pub struct OwnerRoleGuard<'h, H: HasEnv> {
    holder: &'h mut H,
    /// `None` if nothing had to change.
    outer: Option<Box<SavedRoleState>>,
}

/// The state of an `Env` before it took on an owner's authority.
struct SavedRoleState {
    authority: RoleSource,
    issuer: Option<(RoleSource, Arc<ActingRole>)>,
    facts: Arc<SessionInfo>,
    types: TypeContext,
    settings: Arc<Settings>,
    /// The pending changes of settings, saved so that the owner's own changes can be undone.
    pending: Option<(Option<Settings>, Option<Arc<Settings>>)>,
}

/// Makes `owner` the current role of `holder`. The owner must come from the same catalog as the code that is to run.
///
/// # Errors
/// 42501 if there is no owner.
pub fn as_owner<H: HasEnv>(
    holder: &mut H,
    owner: Option<RoleId>,
    mode: RoleSourceConstructor,
) -> Result<OwnerRoleGuard<'_, H>> {
    let env = holder.env();
    let authority = env.authority_of(owner, mode)?;
    if authority == env.nesting.authority && env.nesting.issuer.is_some() {
        return Ok(OwnerRoleGuard { holder, outer: None });
    }
    let trusted = match owner.filter(|owner| !env.facts.actor.has_privileges_of(*owner)) {
        Some(owner) => sync_env_with_effects(env).and_then(|()| with_trusted_path(env, owner))?,
        None => None,
    };
    let undoes = trusted.is_some() || matches!(mode(RoleId::default()), RoleSource::Restricted(_));
    let effects = env.effects.get_mut();
    let outer = SavedRoleState {
        pending: undoes.then(|| (effects.settings.clone(), effects.nested.settings.clone())),
        authority: env.nesting.authority,
        issuer: env.nesting.issuer.clone(),
        facts: env.facts.clone(),
        types: env.types.clone(),
        settings: env.settings.clone(),
    };
    env.nesting.issuer.get_or_insert_with(|| (outer.authority, outer.facts.actor.clone()));
    env.nesting.authority = authority;
    if let Some(settings) = trusted {
        let search_path = Arc::new(SearchPath { skips_temporary: true, ..SearchPath::clone(&env.facts.search_path) });
        env.facts = Arc::new(SessionInfo { search_path, ..SessionInfo::clone(&env.facts) });
        (env.effects.get_mut().nested.settings, env.settings) = (Some(settings.clone()), settings);
    }
    recompute_derived_state(env, None);
    Ok(OwnerRoleGuard { holder, outer: Some(Box::new(outer)) })
}

/// The settings with only those schemas of the search path that `owner` trusts; `None` if the session has no others. The bodies of the
/// owner's routines look their names up there, and were not written to run with more rights than their caller has.
fn with_trusted_path(env: &Env, owner: RoleId) -> Result<Option<Arc<Settings>>> {
    let (facts, database) = (&env.facts, env.facts.database_id);
    let actor = ActingRole::new(&facts.rights, database, owner);
    let trusted = |path: &[String]| {
        let mut names = facts.rights.usable_schemas(&actor, database, path);
        names.retain(|name| facts.catalog.schema_named(database, name).is_some());
        let known = names.len();
        names.retain(|name| facts.rights.trusts_schema(owner, database, name));
        (names.len() == known, Vec::from_iter(names.iter().map(|name| quote_ident(name))).join(", "))
    };
    // RESET in the owner's code returns to the default, which the caller has chosen too.
    let (is_whole, path) = trusted(&env.settings.derived().search_path);
    let (is_default_whole, default) = trusted(&split_names(env.settings.default_of("search_path")?));
    if is_whole && is_default_whole && facts.catalog.temporary_schema(&facts.search_path).is_none() {
        return Ok(None);
    }
    let mut settings = Settings::clone(&env.settings);
    settings.set_default("search_path", &default)?;
    settings.set("search_path", &path, true, true)?;
    Ok(Some(Arc::new(settings)))
}

impl<H: HasEnv> Drop for OwnerRoleGuard<'_, H> {
    fn drop(&mut self) {
        let Some(outer) = self.outer.take() else { return };
        let (env, SavedRoleState { authority, issuer, facts, types, settings, pending }) = (self.holder.env(), *outer);
        if let Some(pending) = pending {
            let effects = env.effects.get_mut();
            ((effects.settings, effects.nested.settings), env.settings) = (pending, settings.clone());
        }
        let changed = Some(env.facts.catalog.clone()).filter(|catalog| !Arc::ptr_eq(catalog, &facts.catalog));
        (env.nesting.authority, env.nesting.issuer, env.facts, env.types) = (authority, issuer, facts, types);
        if changed.is_some() || !Arc::ptr_eq(&env.settings, &settings) {
            env.sync_role_with_settings(&settings);
            recompute_derived_state(env, changed);
        }
    }
}

impl<H: HasEnv> Deref for OwnerRoleGuard<'_, H> {
    type Target = H;

    fn deref(&self) -> &H {
        self.holder
    }
}

impl<H: HasEnv> DerefMut for OwnerRoleGuard<'_, H> {
    fn deref_mut(&mut self) -> &mut H {
        self.holder
    }
}

/// Evaluates as the owner of a table of any database, with the table's schema and `public` as the search path. `catalog` may have
/// routines that are being restored. The context must serve no session's statement: it keeps this catalog and path.
pub(crate) fn as_table_owner<'h, 'a>(
    context: &'h mut Context<'a>,
    catalog: &Arc<CatalogView>,
    table: &Table,
) -> Result<OwnerRoleGuard<'h, Context<'a>>> {
    let env = &mut *context.env;
    let database_id = catalog.schema(table.schema).map_or(env.facts.database_id, |schema| schema.database);
    let schemas = format!("{}, public", quote_ident(catalog.schema_name(table.schema).unwrap_or("public")));
    Arc::make_mut(&mut env.settings).set("search_path", &schemas, false, false)?;
    let facts = Arc::make_mut(&mut env.facts);
    (facts.catalog, facts.rights, facts.database_id) = (catalog.clone(), catalog.clone(), database_id);
    facts.search_path = Arc::new(SearchPath::new(database_id, Vec::new()));
    as_owner(context, catalog.owner(ObjectClass::Table, table.id.0), RoleSource::Restricted)
}
