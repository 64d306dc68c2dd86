//! The logins of the console, kept in the node's memory under random cookies, and the check of passwords.
//!
//! Without a quorum, roles are those of the newest catalog that the node has seen. A node that has seen none since its
//! start refuses all passwords for the console, and admits to `/metrics` the monitors that it has saved.

use super::ticket::{ConsoleKey, LoginTicket, hex};
use crate::node::Node;
use crate::server::FailedLogins;
use crate::session::Gateway;
use lru::LruCache;
use parking_lot::Mutex;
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
    until: Instant,
    /// The outcome of its last action, for the next page.
    pub(super) outcome: Option<Result<String, String>>,
}

/// The outcome of a login for `/metrics`.
pub(super) enum MetricsAccess {
    Granted,
    /// The password is right, but the role is no member of `pg_monitor`.
    Forbidden,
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
    pub(super) fn log_in_by_ticket(&self, text: &str) -> Option<String> {
        let ticket = self.key.check(text, &self.runtime)?;
        let mut used = self.used.lock();
        used.retain(|ticket| !ticket.is_expired(&self.runtime));
        used.insert(ticket).then(|| self.open("root", "postgres", None))
    }

    /// The cookie of a new login, if the password is that of the role.
    pub(super) async fn log_in_by_password(
        &self,
        gateway: &Gateway,
        from: IpAddr,
        [role, database, given]: [&str; 3],
    ) -> Option<String> {
        self.attempts.throttle_attempt(from, role).await;
        let view = catalog(gateway).await?;
        let role = self.authenticate(&view, from, role, given).await?;
        Some(self.open(&role.name, database, role.verifier.clone()))
    }

    /// Whether a visitor with this name and password may read the metrics.
    pub(super) async fn check_monitor(&self, node: &Node, from: IpAddr, name: &str, given: &str) -> MetricsAccess {
        self.attempts.throttle_attempt(from, name).await;
        let Some(view) = catalog(&node.gateway()).await else {
            let saved = node.saved_monitor(name).filter(|monitor| !self.has_expired(monitor.valid_until));
            let fits = self.check_password(saved.map(|monitor| monitor.verifier), from, name, given).await;
            return if fits { MetricsAccess::Granted } else { MetricsAccess::Unauthorized };
        };
        match self.authenticate(&view, from, name, given).await {
            Some(role) if ActingRole::new(&view, DatabaseId::default(), role.id).can_see_other_sessions() => {
                MetricsAccess::Granted
            }
            Some(_) => MetricsAccess::Forbidden,
            None => MetricsAccess::Unauthorized,
        }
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
            tracing::info!(role = name, %from, "a login over HTTP was refused");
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

    fn open(&self, role: &str, database: &str, verifier: Option<String>) -> String {
        let [cookie, token] = [(); 2].map(|()| hex(&self.runtime.random_bytes::<16>()));
        let (role, database, until) = (role.to_owned(), database.to_owned(), self.runtime.now() + LOGIN_TTL);
        let login = ConsoleLogin { cookie: cookie.clone(), role, database, token, verifier, until, outcome: None };
        self.known.lock().put(cookie.clone(), login);
        cookie
    }

    /// The login of a request with this Cookie header. A login by password ends when that password would be refused.
    pub(super) async fn find(&self, header: &str, gateway: Option<&Gateway>) -> Option<ConsoleLogin> {
        let mut cookies = header.split(';').filter_map(|pair| pair.trim().split_once('='));
        let (_, cookie) = cookies.find(|(name, _)| *name == self.cookie_name)?;
        let login = self.known.lock().get(cookie).filter(|login| login.until > self.runtime.now()).cloned()?;
        if login.verifier.is_some() {
            let view = catalog(gateway?).await?;
            if self.role_allowed_to_log_in(&view, &login.role).is_none_or(|role| role.verifier != login.verifier) {
                self.log_out(&login);
                return None;
            }
        }
        Some(login)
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

async fn catalog(gateway: &Gateway) -> Option<Arc<CatalogView>> {
    let newest = async { gateway.current_catalog().await.ok() };
    gateway.runtime.timeout(CATALOG_TIMEOUT, newest).await.flatten().or_else(|| gateway.catalog.latest())
}
