//! The logins of the console, kept in the node's memory under random cookies, and the check of passwords.
//!
//! Without a quorum, roles are those of the newest catalog that the node has seen. A node that has seen none since its
//! start refuses all passwords for the console, and admits to `/metrics` the monitors that it has saved.
//!
//! The access rules are checked before a password, again for each request with a cookie, and for each database that a
//! page opens. HTTPS counts as `hostssl`, `/metrics` as the database `postgres`, and no visitor has a certificate. A
//! one-time address is exempt from them on loopback, since its owner can read the node's directory.

use super::audit::log_refusal;
use super::routes::HttpPeer;
use super::ticket::{ConsoleKey, LoginTicket, hex};
use crate::error::{Error, Result, SqlState};
use crate::node::Node;
use crate::server::FailedLogins;
use crate::session::Gateway;
use lru::LruCache;
use parking_lot::Mutex;
use quorate_exec::hba::{HbaConnection, HbaLogin, HbaRules};
use quorate_exec::password::{self, SALT_BYTES};
use quorate_exec::wall_to_pg;
use quorate_net::runtime::{Instant, Runtime};
use quorate_planner::catalog::{ActingRole, CatalogView, DatabaseId, Role};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

/// Maximum number of logins; the least recently used is evicted.
const MAX_LOGINS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(999);
/// How long a login lasts.
const LOGIN_TTL: Duration = Duration::from_hours(12);
/// How long the newest catalog is waited for.
const CATALOG_TIMEOUT: Duration = Duration::from_secs(1);
/// The role and the database of a login by a one-time address.
const TICKET_LOGIN: [&str; 2] = ["root", "postgres"];
/// The database under which the access rules see a request for `/metrics`.
const METRICS_DATABASE: &str = "postgres";

/// The reasons of refusals, for the visitor and for the audit log.
pub(super) const WRONG_PASSWORD_REFUSAL: &str = "This role does not log in with this password.";
pub(super) const NO_MONITOR_REFUSAL: &str = "This role is no member of pg_monitor.";

/// A visitor who has logged in.
#[derive(Clone)]
pub(super) struct ConsoleLogin {
    pub(super) cookie: String,
    pub(super) role: String,
    pub(super) database: String,
    /// The token that the forms of its pages carry.
    pub(super) token: String,
    /// The verifier of the password with which the visitor logged in.
    verifier: Option<String>,
    /// The connection of the present request.
    pub(super) visitor: HttpPeer,
    until: Instant,
    /// The outcome of its last action, for the next page.
    pub(super) outcome: Option<Result<String, String>>,
}

impl ConsoleLogin {
    /// Fails unless the access rules that the node has read admit the visitor to this database.
    pub(super) fn check_database(&self, gateway: &Gateway, database: &str) -> Result<()> {
        match gateway.catalog.latest() {
            Some(view) if !self.is_exempt_from_rules() => {
                check_rules(gateway, &view, self.visitor, &self.role, database)
            }
            _ => Ok(()),
        }
    }

    fn is_exempt_from_rules(&self) -> bool {
        self.verifier.is_none() && self.visitor.from.is_loopback()
    }
}

/// The outcome of a login for `/metrics`.
pub(super) enum MetricsAccess {
    Granted,
    /// The password is right, but the role is no member of `pg_monitor`.
    Forbidden,
    /// The access rules refuse the role.
    Refused(Error),
    Unauthorized,
}

pub(super) struct ConsoleLogins {
    runtime: Runtime,
    key: ConsoleKey,
    /// Browsers share cookies between ports, so the name has the port in it.
    pub(super) cookie_name: String,
    attempts: FailedLogins,
    /// By cookie. Held for one look-up.
    known: Mutex<LruCache<String, ConsoleLogin>>,
    /// The tickets that have been used and have not expired. Held for one look-up.
    used: Mutex<BTreeSet<LoginTicket>>,
}

impl ConsoleLogins {
    pub(super) fn new(runtime: Runtime, key: ConsoleKey, port: u16) -> ConsoleLogins {
        let (attempts, known) = (FailedLogins::new(runtime.clone()), Mutex::new(LruCache::new(MAX_LOGINS)));
        ConsoleLogins { runtime, key, cookie_name: format!("quorate_{port}"), attempts, known, used: Mutex::default() }
    }

    /// The cookie of a new login as `root`, if the ticket is good and unused.
    ///
    /// # Errors
    /// The access rules refuse the visitor.
    pub(super) async fn log_in_by_ticket(
        &self,
        node: Option<&Node>,
        visitor: HttpPeer,
        text: &str,
    ) -> Result<Option<String>> {
        let Some(ticket) = self.key.check(text, &self.runtime) else { return Ok(None) };
        check_ticket_holder(node, visitor).await?;
        let mut used = self.used.lock();
        used.retain(|ticket| !ticket.is_expired(&self.runtime));
        Ok(used.insert(ticket).then(|| self.open(visitor, TICKET_LOGIN, None)))
    }

    /// The cookie of a new login, if the password is that of the role.
    ///
    /// # Errors
    /// The access rules refuse the visitor.
    pub(super) async fn log_in_by_password(
        &self,
        gateway: &Gateway,
        visitor: HttpPeer,
        [role, database, given]: [&str; 3],
    ) -> Result<Option<String>> {
        self.attempts.throttle_attempt(visitor.from, role).await;
        let Some(view) = catalog(gateway).await else { return Ok(None) };
        check_rules(gateway, &view, visitor, role, database)?;
        let role = self.authenticate(&view, visitor.from, role, given).await;
        Ok(role.map(|role| self.open(visitor, [&role.name, database], role.verifier.clone())))
    }

    /// Whether a visitor with this name and password may read the metrics.
    pub(super) async fn check_monitor(&self, node: &Node, visitor: HttpPeer, name: &str, given: &str) -> MetricsAccess {
        self.attempts.throttle_attempt(visitor.from, name).await;
        let gateway = node.gateway();
        let Some(view) = catalog(&gateway).await else {
            return self.check_saved_monitor(node, visitor, name, given).await;
        };
        if let Err(refusal) = check_rules(&gateway, &view, visitor, name, METRICS_DATABASE) {
            return MetricsAccess::Refused(refusal);
        }
        match self.authenticate(&view, visitor.from, name, given).await {
            Some(role) if ActingRole::new(&view, DatabaseId::default(), role.id).can_see_other_sessions() => {
                MetricsAccess::Granted
            }
            Some(_) => MetricsAccess::Forbidden,
            None => MetricsAccess::Unauthorized,
        }
    }

    /// Like [`ConsoleLogins::check_monitor`], by the monitors and the rules that the node has saved.
    async fn check_saved_monitor(&self, node: &Node, visitor: HttpPeer, name: &str, given: &str) -> MetricsAccess {
        let (monitors, rules) = node.saved_monitors();
        if let Some(mut rules) = rules {
            let groups = rules.groups.remove(name).unwrap_or_default();
            let connection = hba_connection(visitor);
            let login = HbaLogin { connection: &connection, role: name, database: METRICS_DATABASE, groups: &groups };
            if let Err(refusal) = HbaRules::from_stored(&rules.text).authorize(login) {
                log_refusal(visitor, name, METRICS_DATABASE, &refusal);
                return MetricsAccess::Refused(refusal);
            }
        }
        let saved = monitors.into_iter().find(|monitor| monitor.name == name && !self.has_expired(monitor.valid_until));
        let fits = self.check_password(saved.map(|monitor| monitor.verifier), visitor.from, name, given).await;
        if fits { MetricsAccess::Granted } else { MetricsAccess::Unauthorized }
    }

    /// The role, if it may log in with this password.
    async fn authenticate(&self, view: &CatalogView, from: IpAddr, name: &str, given: &str) -> Option<Arc<Role>> {
        let role = self.role_allowed_to_log_in(view, name).cloned();
        let verifier = role.as_ref().and_then(|role| role.verifier.clone());
        self.check_password(verifier, from, name, given).await.then_some(role?)
    }

    /// Whether the password fits. Failures are counted, so that guessing is slowed down as at the SQL listener.
    async fn check_password(&self, verifier: Option<String>, from: IpAddr, name: &str, given: &str) -> bool {
        let given = given.to_owned();
        let fits = move || match verifier {
            Some(verifier) => password::matches_password(&verifier, &given),
            None => {
                // Do the same work for a role that has no password or does not exist, so that timing reveals nothing.
                drop(password::verifier_of(&given, [0; SALT_BYTES]));
                false
            }
        };
        if self.runtime.run_blocking(fits).await != Some(true) {
            self.attempts.record_failure(from, name);
            return false;
        }
        self.attempts.record_success(from, name);
        true
    }

    /// The role of this name, if it may log in with a password now.
    fn role_allowed_to_log_in<'v>(&self, view: &'v CatalogView, name: &str) -> Option<&'v Arc<Role>> {
        view.role_named(name).filter(|role| role.login && !self.has_expired(role.record.valid_until))
    }

    fn has_expired(&self, valid_until: Option<i64>) -> bool {
        valid_until.is_some_and(|until| until < wall_to_pg(self.runtime.wall_clock_micros()))
    }

    fn open(&self, visitor: HttpPeer, [role, database]: [&str; 2], verifier: Option<String>) -> String {
        let [cookie, token] = [(); 2].map(|()| hex(&self.runtime.random_bytes::<16>()));
        let (role, database, until) = (role.to_owned(), database.to_owned(), self.runtime.now() + LOGIN_TTL);
        let login =
            ConsoleLogin { cookie: cookie.clone(), role, database, token, verifier, visitor, until, outcome: None };
        self.known.lock().put(cookie.clone(), login);
        cookie
    }

    /// The login of a request with this Cookie header. A login by password ends when that password would be refused,
    /// and a cookie is ignored on a connection that the access rules refuse.
    pub(super) async fn find(&self, header: &str, node: Option<&Node>, visitor: HttpPeer) -> Option<ConsoleLogin> {
        let mut cookies = header.split(';').filter_map(|pair| pair.trim().split_once('='));
        let (_, cookie) = cookies.find(|(name, _)| *name == self.cookie_name)?;
        let login = self.known.lock().get(cookie).filter(|login| login.until > self.runtime.now()).cloned()?;
        let login = ConsoleLogin { visitor, ..login };
        if login.verifier.is_none() {
            return check_ticket_holder(node, visitor).await.is_ok().then_some(login);
        }
        let gateway = node?.gateway();
        let view = catalog(&gateway).await?;
        if self.role_allowed_to_log_in(&view, &login.role).is_none_or(|role| role.verifier != login.verifier) {
            self.log_out(&login);
            return None;
        }
        check_rules(&gateway, &view, visitor, &login.role, &login.database).is_ok().then_some(login)
    }

    pub(super) fn set_outcome(&self, login: &ConsoleLogin, outcome: Option<Result<String, String>>) {
        if let Some(login) = self.known.lock().get_mut(&login.cookie) {
            login.outcome = outcome;
        }
    }

    pub(super) fn log_out(&self, login: &ConsoleLogin) {
        self.known.lock().pop(&login.cookie);
    }
}

/// Fails unless the access rules admit a visitor who has a password and no certificate.
fn check_rules(gateway: &Gateway, view: &CatalogView, visitor: HttpPeer, role: &str, database: &str) -> Result<()> {
    let checked = gateway.check_hba_rules(view, &hba_connection(visitor), role, database);
    checked.map(drop).inspect_err(|refusal| log_refusal(visitor, role, database, refusal))
}

/// Fails if the access rules refuse `root` at the address of a visitor with a ticket, or cannot be asked.
async fn check_ticket_holder(node: Option<&Node>, visitor: HttpPeer) -> Result<()> {
    if visitor.from.is_loopback() {
        return Ok(());
    }
    let [role, database] = TICKET_LOGIN;
    let unread = || {
        let error = Error::new(SqlState::RANGE_UNAVAILABLE, "the access rules cannot be read; log in over loopback");
        log_refusal(visitor, role, database, &error);
        error
    };
    let node = node.ok_or_else(unread)?;
    let gateway = node.gateway();
    match catalog(&gateway).await {
        Some(view) => check_rules(&gateway, &view, visitor, role, database),
        None if node.saved_monitors().1.is_some() => Err(unread()),
        None => Ok(()),
    }
}

fn hba_connection(visitor: HttpPeer) -> HbaConnection {
    HbaConnection { address: visitor.from, uses_tls: visitor.uses_tls, certificate_name: None }
}

async fn catalog(gateway: &Gateway) -> Option<Arc<CatalogView>> {
    let newest = async { gateway.current_catalog().await.ok() };
    gateway.runtime.timeout(CATALOG_TIMEOUT, newest).await.flatten().or_else(|| gateway.catalog.latest())
}
