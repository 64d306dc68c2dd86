//! The database that is moved: sessions with it, and how pg_dump and the nodes reach it.

use super::super::{CommandContext, non_empty_env_var};
use super::sql::{PUBLISHABLE_CONDITION, RelationName, SESSION_SETUP_SQL, last, rows_to_strings};
use super::stop::MigrationStop;
use crate::client::prompt_for_password;
use crate::exit::{ExitStatus, Failure};
use quorate_net::Runtime;
use quorate_pgclient::{Client, Config, ConnectionDefaults, Conninfo, Error, ErrorKind, TcpDialer};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The name of the publication at the source, and of the subscription at the target.
pub(super) const PUBLICATION_NAME: &str = "quorate_migrate";

const CONNECTION_DEFAULTS: ConnectionDefaults =
    ConnectionDefaults { application_name: "quorate migrate", ..ConnectionDefaults::POSTGRES };

/// One session with the source.
pub(super) struct SourceSession(Client);

impl SourceSession {
    async fn start(mut client: Client) -> Result<SourceSession, Error> {
        client.query(SESSION_SETUP_SQL).await?;
        // It would change the text of a `regclass`.
        client.query("SET quote_all_identifiers = off").await?;
        // The marker's commit has to reach the disk, but no standby.
        client.query("SET synchronous_commit = local; SET default_transaction_isolation = 'read committed'").await?;
        if client.server_version() >= 17 {
            client.query("SET transaction_timeout = 0").await?;
        }
        Ok(SourceSession(client))
    }

    pub(super) async fn run(&mut self, sql: &str) -> Result<(), Error> {
        self.0.query(sql).await.map(drop)
    }

    pub(super) async fn query_rows<const N: usize>(&mut self, sql: &str) -> Result<Vec<[String; N]>, Error> {
        self.0.query(sql).await.map(rows_to_strings)
    }

    pub(super) async fn row<const N: usize>(&mut self, sql: &str) -> Result<[String; N], Error> {
        self.query_rows(sql).await.map(last)
    }

    pub(super) async fn query_relation_names<T: FromIterator<RelationName>>(
        &mut self,
        condition: &str,
    ) -> Result<T, Error> {
        self.query_rows(&RelationName::names_query(condition)).await.map(RelationName::from_rows)
    }

    /// Begins a COPY TO STDOUT, whose lines [`SourceSession::next_copy_line`] returns.
    pub(super) async fn copy_out(&mut self, sql: &str) -> Result<(), Error> {
        self.0.copy_out(sql).await
    }

    pub(super) async fn next_copy_line(&mut self) -> Result<Option<bytes::Bytes>, Error> {
        self.0.receive().await
    }

    pub(super) fn process_id(&self) -> i32 {
        self.0.process_id()
    }
}

pub(super) struct SourceDatabase {
    config: Config,
    /// With all that the environment, the defaults and the prompt have added.
    info: Conninfo,
    /// The string of `--source-for-nodes`.
    for_nodes: Option<Conninfo>,
    /// The PEM texts of the certificate and the key that the nodes show, since they read no such files.
    certificate_for_nodes: Option<[String; 2]>,
    pub(super) session: SourceSession,
    /// The major version.
    pub(super) version: u32,
    /// The OID of the database.
    pub(super) oid: String,
    /// Tells this database from all others.
    pub(super) identity: String,
}

impl SourceDatabase {
    pub(super) async fn open(
        context: &CommandContext,
        text: &str,
        for_nodes: Option<&str>,
    ) -> Result<SourceDatabase, MigrationStop> {
        let unusable = |which: &str, why| Failure::new(ExitStatus::Usage, format!("{which} cannot be used: {why}"));
        let of_source = |why| unusable("the source's connection string", why);
        let mut config = Config::parse(text, CONNECTION_DEFAULTS, Some(&non_empty_env_var))
            .map_err(of_source)?
            .with_warnings(|warning| crate::terminal::print_message(format_args!("warning: {warning}")));
        let info = Conninfo::read(text, &non_empty_env_var).map_err(of_source)?;
        let for_nodes =
            for_nodes.map(|text| Config::parse(text, CONNECTION_DEFAULTS, None).and(Conninfo::parse_standalone(text)));
        let for_nodes = for_nodes.transpose().map_err(|why| unusable("--source-for-nodes", why))?;
        let client = match config.connect(&TcpDialer, &Runtime::real()).await {
            Err(error) if error.kind == ErrorKind::NoPassword && context.terminal.stderr => {
                let prompt = format!("Password for user {} at the source: ", config.user());
                config = config.with_password(prompt_for_password(prompt).await.map_err(Failure::from)?);
                config.connect(&TcpDialer, &Runtime::real()).await?
            }
            Err(error) if error.kind == ErrorKind::NoPassword => {
                return Err(Error { hint: Some("Set PGPASSWORD, or use ~/.pgpass.".to_owned()), ..error }.into());
            }
            client => client?,
        };
        let password = config.password_for_address(client.server_address()).unwrap_or_default();
        let info = self_contained_conninfo(info, &config, &String::from_utf8_lossy(&password));
        let certificate_for_nodes = certificate_for_nodes(for_nodes.as_ref(), &config, &client)
            .map_err(|why| unusable("the certificate for the nodes", why))?;
        let version = client.server_version();
        if version < 15 {
            let message = format!("the source is PostgreSQL {version}, and a move needs 15 or later");
            return Err(MigrationStop::check_failed(message, "Upgrade it, or move it with pg_dump."));
        }
        let mut session = SourceSession::start(client).await?;
        if session.row("SELECT version() LIKE '%(Quorate %'").await? == ["t"] {
            let failure = Failure::new(ExitStatus::Usage, "the source is Quorate, not PostgreSQL");
            return Err(failure.with_hint("The source comes first. A backup moves data between clusters.").into());
        }
        let [oid, cluster] = session
            .row(
                "SELECT oid, (SELECT system_identifier FROM pg_control_system()) \
                 FROM pg_database WHERE datname = current_database()",
            )
            .await?;
        Ok(SourceDatabase {
            config,
            info,
            for_nodes,
            certificate_for_nodes,
            session,
            version,
            identity: format!("{cluster}/{oid}"),
            oid,
        })
    }

    /// Another session.
    pub(super) async fn connect(&self) -> Result<SourceSession, Error> {
        SourceSession::start(self.config.connect(&TcpDialer, &Runtime::real()).await?).await
    }

    pub(super) async fn reconnect(&mut self) -> Result<(), Error> {
        self.session = self.connect().await?;
        Ok(())
    }

    /// Logs in as the nodes will, which needs a right and a free sender.
    pub(super) async fn check_replication_login(&self) -> Result<(), Error> {
        let config = self.config.clone().with_parameter("replication", "database");
        config.connect(&TcpDialer, &Runtime::real()).await?.close().await;
        Ok(())
    }

    pub(super) fn describe(&self) -> String {
        format!("database {} at {}", self.config.database(), self.config.describe())
    }

    pub(super) fn database(&self) -> &str {
        self.config.database()
    }

    pub(super) fn user(&self) -> &str {
        self.config.user()
    }

    /// Slots belong to the whole server, so the name tells the database.
    pub(super) fn slot_name(&self) -> String {
        format!("{PUBLICATION_NAME}_{}", self.oid)
    }

    /// The connection string for pg_dump, and the password apart from it.
    pub(super) fn pg_dump_conninfo(&self) -> (String, Option<String>) {
        let options = format!("{} -c standard_conforming_strings=on", self.info.get("options").unwrap_or_default());
        let info = self.info.clone().without(&["password", "options"]).or("options", options.trim_start());
        (info.text(), self.info.get("password").map(str::to_owned))
    }

    /// Whether the user has named the address for the nodes.
    pub(super) fn has_address_for_nodes(&self) -> bool {
        self.for_nodes.is_some()
    }

    /// Whether the subscription gets a certificate and its key.
    pub(super) fn has_certificate_for_nodes(&self) -> bool {
        self.certificate_for_nodes.is_some()
    }

    /// The connection string for the subscription, with the password and the key.
    pub(super) fn subscription_conninfo(&self) -> String {
        let info = self.for_nodes.as_ref().unwrap_or(&self.info).clone().without(&["sslcert", "sslkey"]);
        let info = match &self.certificate_for_nodes {
            Some([certificate, key]) => info.or("sslcert", certificate).or("sslkey", key),
            None => info,
        };
        // A string that names only the address must not weaken TLS.
        let inherited = ["user", "password", "dbname", "sslmode", "sslrootcert", "channel_binding", "require_auth"];
        let inherited = inherited.into_iter().filter_map(|keyword| Some((keyword, self.info.get(keyword)?)));
        inherited.fold(info, |info, (keyword, value)| info.or(keyword, value)).text()
    }

    /// The tables whose rows can move.
    pub(super) async fn publishable_tables(&mut self) -> Result<BTreeSet<RelationName>, Error> {
        self.session.query_relation_names(PUBLISHABLE_CONDITION).await
    }

    /// The tables of the move's publication.
    pub(super) async fn published_tables(&mut self) -> Result<BTreeSet<RelationName>, Error> {
        self.session.query_relation_names(&is_published_sql("c.oid")).await
    }

    /// The comment of the move's publication, which names the move; none without a publication.
    pub(super) async fn publication_comment(&mut self) -> Result<Option<String>, Error> {
        let sql = format!(
            "SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = '{PUBLICATION_NAME}'"
        );
        Ok(self.session.query_rows(&sql).await?.pop().map(|[comment]| comment))
    }

    /// Commits a message, and returns its position. Each commit before it, even an asynchronous one, is then on disk
    /// at a lower position.
    pub(super) async fn emit_wal_marker(&mut self) -> Result<String, Error> {
        let [position] =
            self.session.row(&format!("SELECT pg_logical_emit_message(true, '{PUBLICATION_NAME}', ''::text)")).await?;
        Ok(position)
    }
}

/// The condition that the table with this OID is in the move's publication.
pub(super) fn is_published_sql(oid: &str) -> String {
    format!(
        "{oid} IN (SELECT r.prrelid FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid \
         WHERE p.pubname = '{PUBLICATION_NAME}')"
    )
}

/// The certificate that `--source-for-nodes` names, or else the command's own if the source has asked for it.
fn certificate_for_nodes(
    for_nodes: Option<&Conninfo>,
    config: &Config,
    client: &Client,
) -> Result<Option<[String; 2]>, String> {
    match for_nodes {
        Some(info) if info.get("sslcert").is_some() || info.get("sslcertmode") == Some("disable") => {
            Config::from_conninfo(info, CONNECTION_DEFAULTS, &non_empty_env_var)?.certificate_as_pem()
        }
        _ if client.has_shown_certificate() => config.certificate_as_pem(),
        _ => Ok(None),
    }
}

/// Makes a string stand alone: pg_dump has other defaults than this command, and a node has neither its environment
/// nor its home directory.
fn self_contained_conninfo(info: Conninfo, config: &Config, password: &str) -> Conninfo {
    let at_home = non_empty_env_var("HOME").map(|home| PathBuf::from(home).join(".postgresql/root.crt"));
    let root = match info.get("sslrootcert") {
        Some("system") => Some(PathBuf::from("system")),
        Some(file) => std::path::absolute(Path::new(file)).ok(),
        None => at_home.filter(|file| config.requires_tls() && file.exists()),
    };
    let mut info = info.without(&["service", "passfile", "sslpassword", "sslrootcert", "replication"]);
    if let Some(root) = root {
        info = info.or("sslrootcert", &root.to_string_lossy());
    }
    if info.get("hostaddr").is_none() {
        info = info.or("host", "127.0.0.1");
    }
    if !password.is_empty() {
        info = info.or("password", password);
    }
    info.or("port", &CONNECTION_DEFAULTS.port.to_string()).or("user", config.user()).or("dbname", config.database())
}
