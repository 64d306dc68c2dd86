//! Access rules in the format of `pg_hba.conf`: which role may log in to which database, from where, and how.
//!
//! ```text
//!   # type    database  role        address      method
//!   hostssl   shop      +clerks     10.1.0.0/16  scram-sha-256
//!   hostssl   all       backup      10.2.0.7/32  cert
//!   host      all       all         all          reject
//! ```
//! The first rule that matches a login decides, and a login that none matches is refused. `tokens.rs` splits the text
//! into fields, `parse.rs` makes rules of them, and `network.rs` matches addresses. `catalog/hba.rs` stores the text.
//!
//! Invariant: no rule admits a client without a password or a certificate.
//! Invariant: a text that is accepted means what it means to PostgreSQL; any other fails with its line number.

mod network;
mod parse;
mod tokens;

pub use network::IpNetwork;
pub use parse::MAX_HBA_TEXT_BYTES;

use quorate_planner::catalog::{CatalogView, DatabaseId};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::truncate_name;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// A text in the format of `pg_hba.conf`, with its rules.
#[derive(Debug)]
pub struct HbaRules {
    text: String,
    rules: Vec<HbaRule>,
}

/// One line of the text.
#[derive(Debug)]
pub(crate) struct HbaRule {
    pub(crate) line_number: usize,
    pub(crate) connection_type: ConnectionType,
    pub(crate) databases: Vec<NamePattern>,
    pub(crate) roles: Vec<NamePattern>,
    /// `None` stands for `all`.
    pub(crate) network: Option<IpNetwork>,
    /// `None` stands for `reject`.
    pub(crate) method: Option<AuthMethod>,
    /// Whether the client needs a certificate whose common name is its role.
    pub(crate) needs_certificate: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionType {
    Host,
    HostSsl,
    HostNoSsl,
}

/// An entry in a rule's list of databases or of roles.
#[derive(Debug)]
pub(crate) enum NamePattern {
    All,
    /// The database that is named like the role.
    SameUser,
    /// The role of this name, and its direct and indirect members.
    MemberOf(String),
    Exact(String),
}

/// The way in which an admitted client proves its role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthMethod {
    /// The client has yet to prove that it knows the role's password.
    Password,
    /// The client's certificate suffices.
    Certificate,
}

/// The facts of a connection that rules ask about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HbaConnection {
    /// The client's address.
    pub address: IpAddr,
    pub uses_tls: bool,
    /// The common name of the client's certificate, which the listener has verified.
    pub certificate_name: Option<String>,
}

/// A request to log in.
#[derive(Clone, Copy, Debug)]
pub struct HbaLogin<'a> {
    pub connection: &'a HbaConnection,
    pub role: &'a str,
    pub database: &'a str,
    /// The result of [`group_names`] for the role.
    pub groups: &'a BTreeSet<String>,
}

/// The names under which `+name` matches a role: its own, and those of the roles that it is a member of. Being a
/// superuser adds none.
pub fn group_names(catalog: &CatalogView, role: &str) -> BTreeSet<String> {
    let Some(role) = catalog.role_named(role) else { return BTreeSet::new() };
    let groups = catalog.roles_of(role.id, DatabaseId::default(), false);
    groups.into_iter().filter_map(|id| Some(catalog.role(id)?.name.clone())).collect()
}

impl HbaRules {
    /// Reads a text that was stored. One that is damaged has no rules, and so admits no client.
    pub fn from_stored(text: &str) -> HbaRules {
        HbaRules::parse(text).unwrap_or_else(|error| {
            tracing::error!(%error, "the stored access rules cannot be read, so all logins are refused");
            HbaRules { text: text.to_owned(), rules: Vec::new() }
        })
    }

    /// The text as it was given, with its comments.
    pub fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn rules(&self) -> &[HbaRule] {
        &self.rules
    }

    /// The method by which the first matching rule admits a login.
    ///
    /// # Errors
    /// 28000, in PostgreSQL's words: no rule matches, the rule rejects, or the client lacks the certificate for it.
    pub fn authorize(&self, login: HbaLogin<'_>) -> Result<AuthMethod> {
        // The catalog finds a role or a database under any longer name that begins with its own.
        let login = HbaLogin { role: truncate_name(login.role), database: truncate_name(login.database), ..login };
        let Some(rule) = self.rules.iter().find(|rule| rule.matches(login)) else {
            return Err(refusal(format!("no pg_hba.conf entry for {}", login.describe())));
        };
        let Some(method) = rule.method else {
            return Err(refusal(format!("pg_hba.conf rejects connection for {}", login.describe())));
        };
        if rule.needs_certificate {
            login.check_certificate()?;
        }
        Ok(method)
    }
}

impl HbaRule {
    fn matches(&self, login: HbaLogin<'_>) -> bool {
        let fits_type = match self.connection_type {
            ConnectionType::Host => true,
            ConnectionType::HostSsl => login.connection.uses_tls,
            ConnectionType::HostNoSsl => !login.connection.uses_tls,
        };
        fits_type
            && self.network.is_none_or(|network| network.contains(login.connection.address))
            && self.databases.iter().any(|pattern| pattern.matches(login.database, login))
            && self.roles.iter().any(|pattern| pattern.matches(login.role, login))
    }
}

impl NamePattern {
    fn matches(&self, name: &str, login: HbaLogin<'_>) -> bool {
        match self {
            NamePattern::All => true,
            NamePattern::SameUser => name == login.role,
            NamePattern::MemberOf(group) => login.groups.contains(group),
            NamePattern::Exact(exact) => name == exact,
        }
    }
}

impl HbaLogin<'_> {
    fn check_certificate(&self) -> Result<()> {
        match self.connection.certificate_name.as_deref() {
            Some(name) if name == self.role => Ok(()),
            Some(_) => Err(refusal(format!("certificate authentication failed for user \"{}\"", self.role))
                .with_hint("The common name of the certificate must be the name of the role.")),
            None => Err(refusal("connection requires a valid client certificate".to_owned())
                .with_hint("Connect with sslcert and sslkey, to a node that was started with --sql-client-ca.")),
        }
    }

    fn describe(&self) -> String {
        let HbaLogin { connection, role, database, .. } = self;
        let encryption = if connection.uses_tls { "SSL encryption" } else { "no encryption" };
        format!("host \"{}\", user \"{role}\", database \"{database}\", {encryption}", connection.address)
    }
}

fn refusal(message: String) -> Error {
    Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message)
}
