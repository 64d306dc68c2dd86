//! A replication connection to the source of a subscription.
//!
//! Invariant: nothing of the node's environment or files goes into a connection, but the `sslrootcert` that its
//! string names.

use crate::error::{Error, Result, SqlState};
use crate::session::Gateway;
use bytes::Bytes;
use quorate_exec::subscription::{Subscription, SubscriptionPosition};
use quorate_net::Runtime;
use quorate_pgclient::replication::{Lsn, Relation};
use quorate_pgclient::{Client, Config, ConnectionDefaults, Row, without_password};
use quorate_planner::catalog::stored::quote_string_literal;
use quorate_planner::parser::maintenance::Secret;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Maximum bytes of a connection string.
const MAX_CONNECTION_STRING_BYTES: usize = 64 << 10;
/// Maximum bytes of one message. It is well above the largest row that can be stored, in any spelling.
const MAX_MESSAGE_BYTES: usize = 128 << 20;

/// The settings of both ends, which must agree on the text of values. Neither role's own time limits apply.
pub(super) const REPLICATION_SESSION_SETTINGS: [(&str, &str); 10] = [
    ("DateStyle", "ISO"),
    ("IntervalStyle", "postgres"),
    ("extra_float_digits", "3"),
    ("bytea_output", "hex"),
    ("lc_monetary", "C"),
    ("search_path", "pg_catalog"),
    ("standard_conforming_strings", "on"),
    ("statement_timeout", "0"),
    ("lock_timeout", "0"),
    ("idle_in_transaction_session_timeout", "0"),
];

/// Reads a connection string.
pub(super) fn parse_connection_string(connection: &Secret) -> Result<Config> {
    if connection.0.len() > MAX_CONNECTION_STRING_BYTES {
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a connection string is limited to 64 KiB"));
    }
    let invalid = |why| Error::new(SqlState::SYNTAX_ERROR, format!("invalid connection string syntax: {why}"));
    Config::parse(&connection.0, ConnectionDefaults::POSTGRES, None).map_err(invalid)
}

/// An open connection.
pub(super) struct SourceConnection {
    client: Client,
    runtime: Runtime,
    /// How long an answer may take; `None` for a statement, which its client can cancel.
    timeout: Option<Duration>,
}

/// The answer to IDENTIFY_SYSTEM.
pub(super) struct SystemIdentity {
    pub id: String,
    pub newest: Lsn,
    database: String,
}

/// A table of the source, as the publications of a subscription have it.
#[derive(Clone, Debug, Default)]
pub(super) struct SourceTable {
    pub id: u32,
    pub schema: String,
    pub name: String,
    is_partitioned: bool,
    /// The columns and the row filter, for each publication.
    parts: BTreeMap<String, (Vec<String>, Option<String>)>,
}

impl SourceTable {
    /// The table in a FROM clause, without the tables that inherit from it.
    pub(super) fn only_table_sql(&self) -> String {
        format!("{}{}", if self.is_partitioned { "" } else { "ONLY " }, self.qualified_name())
    }

    fn qualified_name(&self) -> String {
        format!("{}.{}", name(&self.schema), name(&self.name))
    }

    /// The published columns, as a list in SQL.
    pub(super) fn column_list_sql(&self) -> Result<String> {
        let mut lists = self.parts.values().map(|(columns, _)| columns.as_slice());
        let first = lists.next().unwrap_or_default();
        if lists.any(|other| other != first) {
            let table = format!("{}.{}", self.schema, self.name);
            let message = format!("cannot use different column lists for table \"{table}\" in different publications");
            return Err(Error::unsupported(message, "Publish the same columns in all of them."));
        }
        Ok(first.iter().map(|column| name(column)).collect::<Vec<_>>().join(", "))
    }

    /// The WHERE clause for the rows that any of the publications has.
    pub(super) fn row_filter_sql(&self) -> String {
        let filters = self.parts.values().map(|(_, filter)| filter.as_ref().map(|filter| format!("({filter})")));
        filters.collect::<Option<Vec<_>>>().map_or(String::new(), |filters| format!(" WHERE {}", filters.join(" OR ")))
    }
}

/// A replica identity of which the stream has only a part. Its messages do not show that.
#[derive(Debug, Default)]
pub(super) struct PartialReplicaIdentity {
    sent: BTreeSet<String>,
    unsent: Vec<String>,
}

impl PartialReplicaIdentity {
    /// The columns that the changes of a table lack; none if they are from a time with another identity.
    pub(super) fn missing_columns(&self, relation: &Relation) -> Vec<String> {
        let key = relation.columns.iter().filter(|column| column.is_key).map(|column| &column.name);
        if key.collect::<BTreeSet<_>>().into_iter().eq(&self.sent) { self.unsent.clone() } else { Vec::new() }
    }
}

impl SystemIdentity {
    /// Fails unless this is the system that the subscription has been reading.
    pub(super) fn check(&self, position: &SubscriptionPosition) -> Result<()> {
        match &position.system {
            Some(known) if *known != self.id => {
                Err(unusable_source_error("the source is another system than before".to_owned())
                    .with_detail(format!("Its identifier is {}, and was {known}.", self.id))
                    .with_hint("Correct the connection with ALTER SUBSCRIPTION, or make a new subscription."))
            }
            _ => Ok(()),
        }
    }
}

impl SourceConnection {
    pub(super) async fn connect(
        gateway: &Gateway,
        of: &Subscription,
        timeout: Option<Duration>,
    ) -> Result<SourceConnection> {
        // A policy at the source would hide rows from the first copy; without row security it is an error instead.
        let own = [("replication", "database"), ("row_security", "off")];
        let names_itself = without_password(&of.connection.0).contains("application_name=");
        let named = (!names_itself).then_some(("application_name", of.name.as_str()));
        let config = parse_connection_string(&of.connection)?.with_max_message(MAX_MESSAGE_BYTES);
        let parameters = REPLICATION_SESSION_SETTINGS.into_iter().chain(own).chain(named);
        let config = parameters.fold(config, |config, (name, value)| config.with_parameter(name, value));
        let (dial, runtime) = (gateway.jobs.dialer(), gateway.runtime.clone());
        let client = config.connect(&*dial, &runtime).await.map_err(|error| {
            let failure =
                Error::new(SqlState::CONNECTION_FAILURE, format!("could not connect to the publisher: {error}"));
            error.hint.into_iter().fold(failure, Error::with_hint)
        })?;
        let mut source = SourceConnection { client, runtime, timeout };
        match source.client.server_version() {
            ..15 => {
                let message = format!("the source is PostgreSQL {}", source.client.server_version());
                return Err(Error::unsupported(message, "A subscription needs version 15 or later."));
            }
            15 | 16 => {}
            _ => drop(source.query("SET transaction_timeout = 0").await?),
        }
        Ok(source)
    }

    pub(super) async fn query(&mut self, sql: &str) -> Result<Vec<Row>> {
        await_source_reply(&self.runtime, self.timeout, self.client.query(sql)).await
    }

    pub(super) async fn identify_system(&mut self) -> Result<SystemIdentity> {
        let rows = self.query("IDENTIFY_SYSTEM").await?;
        let row = rows.first().ok_or_else(unexpected_reply_error)?;
        Ok(SystemIdentity {
            id: field(row, 0)?.to_owned(),
            newest: parse_field(row, 2)?,
            database: field(row, 3)?.to_owned(),
        })
    }

    /// The position up to which a slot has been read, if it can be read on.
    pub(super) async fn slot_position(&mut self, slot: &str, system: &SystemIdentity) -> Result<Lsn> {
        let sql = "SELECT plugin, database, wal_status, confirmed_flush_lsn FROM pg_catalog.pg_replication_slots";
        let rows = self.query(&format!("{sql} WHERE slot_name = {}", quote_string_literal(slot))).await?;
        let refuse = |fault: &str| unusable_source_error(format!("replication slot \"{slot}\" {fault}"));
        let Some(row) = rows.first() else {
            let message = format!("replication slot \"{slot}\" does not exist at the source");
            return Err(Error::new(SqlState::UNDEFINED_OBJECT, message));
        };
        if field(row, 0).ok() != Some("pgoutput") || field(row, 1).ok() != Some(system.database.as_str()) {
            return Err(refuse("is not a slot of pgoutput in the database of the connection"));
        }
        if field(row, 2).ok() == Some("lost") {
            return Err(refuse("has lost changes that were not read yet").with_hint(RECREATE_SUBSCRIPTION_HINT));
        }
        let unfinished = |_| Error::new(SqlState::OBJECT_IN_USE, format!("replication slot \"{slot}\" is being made"));
        parse_field(row, 3).map_err(unfinished)
    }

    /// Makes a slot that lasts, and returns the position at which its changes begin.
    pub(super) async fn create_slot(&mut self, slot: &str) -> Result<Lsn> {
        let sql = format!("CREATE_REPLICATION_SLOT {} LOGICAL pgoutput (SNAPSHOT 'nothing')", name(slot));
        parse_field(self.query(&sql).await?.first().ok_or_else(unexpected_reply_error)?, 1)
    }

    /// Begins a transaction that sees exactly the commits below the position that is returned. It takes a slot until the
    /// connection ends.
    pub(super) async fn begin_snapshot(&mut self, slot: &str) -> Result<Lsn> {
        self.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ").await?;
        let sql = format!("CREATE_REPLICATION_SLOT {} TEMPORARY LOGICAL pgoutput (SNAPSHOT 'use')", name(slot));
        let waits = |error: Error| match error.is(SqlState::SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION) {
            true => {
                error.with_hint("The first copy begins once the transactions that are open at the source have ended.")
            }
            false => error,
        };
        parse_field(self.query(&sql).await.map_err(waits)?.first().ok_or_else(unexpected_reply_error)?, 1)
    }

    /// Makes sure that reading these tables gives their rows in the snapshot. PostgreSQL finds a table and its partitions in its
    /// newest catalog, and shows one that was truncated or rewritten as empty to an older snapshot. Reading a table keeps such
    /// statements out from now on, except ATTACH PARTITION and ALTER SCHEMA; one that came before asks for a new snapshot.
    pub(super) async fn pin_tables_to_snapshot(&mut self, tables: &[&SourceTable]) -> Result<()> {
        let changed = |what: &str| {
            Error::new(SqlState::SERIALIZATION_FAILURE, format!("{what} has changed as its first copy began"))
        };
        let locks: String =
            tables.iter().map(|table| format!("SELECT FROM {} LIMIT 0;", table.only_table_sql())).collect();
        // Quorate has no such files, and its snapshots keep their catalog.
        let has_files = "SELECT 1 WHERE pg_catalog.to_regproc('pg_catalog.pg_relation_filenode') IS NOT NULL";
        match self.query(&(locks + has_files)).await {
            Ok(rows) if rows.is_empty() => return Ok(()),
            Err(error) if error.is(SqlState::UNDEFINED_TABLE) || error.is(SqlState::INVALID_SCHEMA_NAME) => {
                return Err(changed("the name of a table").with_detail(error.message().to_owned()));
            }
            locked => drop(locked?),
        }
        let row =
            |table: &&SourceTable| format!("({}::oid, {})", table.id, quote_string_literal(&table.qualified_name()));
        // The catalog's tables are those of the snapshot, while its functions know the newest state.
        let sql = format!(
            "WITH t (id, name) AS (VALUES {}), \
             tree AS (SELECT name, relid::oid AS id, level FROM t, pg_partition_tree(t.id)), \
             newest AS (SELECT name, id FROM tree WHERE level > 0), \
             seen AS (SELECT name, inhrelid AS id FROM tree JOIN pg_inherits ON inhparent = id AND NOT inhdetachpending) \
             SELECT name FROM t WHERE to_regclass(name)::oid IS DISTINCT FROM id \
             UNION ALL SELECT name FROM newest FULL JOIN seen USING (name, id) WHERE newest.id IS NULL OR seen.id IS NULL \
             UNION ALL SELECT name FROM (SELECT name, id FROM t UNION ALL TABLE newest) stored JOIN pg_class c ON c.oid = id \
             WHERE relkind = 'r' AND relfilenode IS DISTINCT FROM pg_relation_filenode(id) LIMIT 1",
            tables.iter().map(row).collect::<Vec<_>>().join(", ")
        );
        match self.query(&sql).await?.first() {
            Some(row) => Err(changed(&format!("table {}", field(row, 0)?))),
            None => Ok(()),
        }
    }

    /// Drops a slot once its reader has gone. Returns whether it existed.
    pub(super) async fn drop_slot(&mut self, slot: &str) -> Result<bool> {
        match self.query(&format!("DROP_REPLICATION_SLOT {} WAIT", name(slot))).await {
            Err(error) if error.is(SqlState::UNDEFINED_OBJECT) => Ok(false),
            dropped => dropped.map(|_| true),
        }
    }

    /// Those of these publications that the source lacks.
    pub(super) async fn missing_publications<'p>(&mut self, publications: &'p [String]) -> Result<Vec<&'p String>> {
        let sql = format!(
            "SELECT pubname FROM pg_catalog.pg_publication WHERE pubname IN ({})",
            sql_literal_list(publications)
        );
        let found = self.query(&sql).await?;
        Ok(publications.iter().filter(|it| !found.iter().any(|row| field(row, 0).ok() == Some(it.as_str()))).collect())
    }

    /// The tables under whose OIDs the changes of these publications are sent.
    pub(super) async fn published_tables(&mut self, publications: &[String]) -> Result<BTreeMap<u32, SourceTable>> {
        // Before version 18, generated columns are listed but not sent.
        let are_sent = if self.client.server_version() < 18 { "AND a.attgenerated = ''" } else { "" };
        let sql = format!(
            "SELECT c.oid, n.nspname, c.relname, c.relkind, t.pubname, t.rowfilter, a.attname \
             FROM pg_catalog.pg_publication_tables t JOIN pg_catalog.pg_namespace n ON n.nspname = t.schemaname \
             JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename \
             LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attname = ANY (t.attnames) {are_sent} \
             WHERE t.pubname IN ({}) ORDER BY c.oid, t.pubname, a.attnum",
            sql_literal_list(publications)
        );
        let mut tables = BTreeMap::<u32, SourceTable>::new();
        for row in &self.query(&sql).await? {
            let (id, schema, name) = (parse_field(row, 0)?, field(row, 1)?.to_owned(), field(row, 2)?.to_owned());
            let table = SourceTable { id, schema, name, is_partitioned: field(row, 3)? == "p", parts: BTreeMap::new() };
            let (columns, filter) =
                tables.entry(id).or_insert(table).parts.entry(field(row, 4)?.to_owned()).or_default();
            *filter = field(row, 5).ok().map(str::to_owned);
            // A publication may list a table twice.
            let column = field(row, 6).ok().filter(|it| columns.last().map(String::as_str) != Some(*it));
            columns.extend(column.map(str::to_owned));
        }
        for partition in self.partitions_of(&tables).await? {
            tables.remove(&partition);
        }
        Ok(tables)
    }

    /// The partitions below the partitioned tables. One publication may list them while another sends them as their root.
    async fn partitions_of(&mut self, tables: &BTreeMap<u32, SourceTable>) -> Result<BTreeSet<u32>> {
        let mut parents: Vec<u32> = tables.values().filter(|it| it.is_partitioned).map(|it| it.id).collect();
        let mut partitions = BTreeSet::new();
        while !parents.is_empty() {
            let list = parents.drain(..).map(|id| id.to_string()).collect::<Vec<_>>().join(", ");
            let sql = format!("SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent IN ({list})");
            for row in &self.query(&sql).await? {
                let partition = parse_field(row, 0)?;
                parents.extend(partitions.insert(partition).then_some(partition));
            }
        }
        Ok(partitions)
    }

    /// The identities of these tables that may be sent in part: those with generated columns, and those that only the
    /// partitions of a table have.
    pub(super) async fn partial_replica_identities(
        &mut self,
        tables: impl Iterator<Item = u32>,
    ) -> Result<BTreeMap<u32, PartialReplicaIdentity>> {
        let list = tables.map(|id| id.to_string()).collect::<Vec<_>>().join(",");
        let sql = format!(
            "WITH t AS (SELECT oid AS id, relkind FROM pg_catalog.pg_class WHERE oid = ANY ('{{{list}}}'::oid[])), \
             tree AS (SELECT id, id AS part FROM t UNION \
               SELECT id, relid::oid FROM (SELECT id FROM t WHERE relkind = 'p') p, pg_catalog.pg_partition_tree(p.id)), \
             keys AS (SELECT id, part, a.attname, a.attgenerated FROM tree JOIN pg_catalog.pg_class c ON c.oid = part \
               JOIN pg_catalog.pg_index i ON i.indrelid = part JOIN pg_catalog.pg_attribute a ON a.attrelid = part \
               WHERE CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END \
               AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1])) \
             SELECT DISTINCT id, attname, part = id AND attgenerated = '' FROM keys \
             WHERE part = id OR id NOT IN (SELECT id FROM keys WHERE part = id) ORDER BY 1, 2"
        );
        let mut keys = BTreeMap::<u32, PartialReplicaIdentity>::new();
        for row in &self.query(&sql).await? {
            let (key, column) = (keys.entry(parse_field(row, 0)?).or_default(), field(row, 1)?.to_owned());
            match field(row, 2)? {
                "t" => key.sent.extend([column]),
                _ => key.unsent.push(column),
            }
        }
        keys.retain(|_, key| !key.unsent.is_empty());
        Ok(keys)
    }

    /// Begins a COPY TO STDOUT.
    pub(super) async fn copy_out(&mut self, sql: &str) -> Result<()> {
        await_source_reply(&self.runtime, self.timeout, self.client.copy_out(sql)).await
    }

    /// The next row of a COPY; `None` at its end.
    pub(super) async fn next_copy_row(&mut self) -> Result<Option<Bytes>> {
        match self.client.receive_buffered() {
            Some(row) => Ok(Some(row)),
            None => await_source_reply(&self.runtime, self.timeout, self.client.receive()).await,
        }
    }

    /// Begins the stream of the commits at or above a position.
    pub(super) async fn start(mut self, of: &Subscription, slot: &str, from: Lsn) -> Result<Client> {
        let names = quote_string_literal(&of.publications.iter().map(|it| name(it)).collect::<Vec<_>>().join(","));
        let options = format!("proto_version '1', publication_names {names}");
        let sql = format!("START_REPLICATION SLOT {} LOGICAL {from} ({options})", name(slot));
        await_source_reply(&self.runtime, self.timeout, self.client.copy_both(&sql)).await?;
        Ok(self.client)
    }

    pub(super) async fn close(mut self) {
        self.runtime.timeout(Duration::from_secs(1), self.client.close()).await;
    }
}

/// The remedy for a subscription that has missed changes.
pub(super) const RECREATE_SUBSCRIPTION_HINT: &str = "Drop the subscription, empty its tables, and create it again.";

pub(super) async fn await_source_reply<T>(
    runtime: &Runtime,
    timeout: Option<Duration>,
    request: impl Future<Output = Result<T, quorate_pgclient::Error>>,
) -> Result<T> {
    match timeout {
        Some(timeout) => {
            runtime.timeout(timeout, request).await.ok_or_else(|| source_timeout_error(timeout))?.map_err(source_error)
        }
        None => request.await.map_err(source_error),
    }
}

/// The error for a source that has sent nothing for so long. No other error of a subscription has its code.
pub(super) fn source_timeout_error(time: Duration) -> Error {
    let message = format!("the source has been silent for {} s", time.as_secs());
    Error::new(SqlState::SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, message)
}

pub(super) fn source_error(error: quorate_pgclient::Error) -> Error {
    let sqlstate = SqlState::from_code(&error.sqlstate).filter(|_| !error.is_connection_lost());
    let quorate_pgclient::Error { message, detail, hint, .. } = error;
    let error = Error::new(sqlstate.unwrap_or(SqlState::CONNECTION_FAILURE), format!("at the source: {message}"));
    let error = detail.into_iter().fold(error, Error::with_detail);
    hint.into_iter().fold(error, Error::with_hint)
}

/// The error for a source from which a subscription cannot go on.
pub(super) fn unusable_source_error(message: String) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

/// A quoted name. Replication commands and other versions of PostgreSQL have keywords of their own, so all are quoted.
pub(super) fn name(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn sql_literal_list(texts: &[String]) -> String {
    texts.iter().map(|text| quote_string_literal(text)).collect::<Vec<_>>().join(", ")
}

fn field(row: &Row, at: usize) -> Result<&str> {
    row.get(at).and_then(Option::as_deref).ok_or_else(unexpected_reply_error)
}

fn parse_field<T: std::str::FromStr>(row: &Row, at: usize) -> Result<T> {
    field(row, at)?.parse().map_err(|_| unexpected_reply_error())
}

fn unexpected_reply_error() -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, "an answer of the source has not the expected form")
}
