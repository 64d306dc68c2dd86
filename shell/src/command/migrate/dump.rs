//! The source's schema as pg_dump writes it, statement by statement.

use super::source::SourceDatabase;
use super::sql::quote_identifier;
use crate::repl::{TokenKind, dumped_statements, top_level_tokens, up_to_first_string};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::process::{Command, Output, Stdio};

/// Characters of a statement that a report shows.
const MAX_REPORTED_STATEMENT_CHARS: usize = 110;

const PG_DUMP_OPTIONS: [&str; 9] = [
    "--schema-only",
    "--encoding=UTF8",
    "--no-password",
    "--lock-wait-timeout=10s",
    // The move makes its own, and the report names the others.
    "--no-publications",
    "--no-subscriptions",
    // These say only how PostgreSQL stores a table.
    "--no-tablespaces",
    "--no-table-access-method",
    "--no-toast-compression",
];

/// A statement that builds a part of the schema.
pub(super) struct SchemaStatement {
    pub(super) sql: String,
    /// Whether `--finish` objects if it changes during the move.
    pub(super) is_watched: bool,
}

impl SchemaStatement {
    /// The statement's start, in one line. It ends before the first string, which may be a password.
    pub(super) fn display_prefix(&self) -> String {
        let start = up_to_first_string(&self.sql);
        let line = start.split_whitespace().collect::<Vec<_>>().join(" ");
        let shown: String = line.trim_end_matches(';').chars().take(MAX_REPORTED_STATEMENT_CHARS).collect();
        let is_whole = start.len() == self.sql.len() && line.chars().count() <= MAX_REPORTED_STATEMENT_CHARS + 1;
        if is_whole { shown } else { format!("{shown} ...") }
    }

    /// A hash of the text, then its start.
    pub(super) fn fingerprint(&self) -> String {
        let hash: String = Sha256::digest(&self.sql).iter().take(12).map(|byte| format!("{byte:02x}")).collect();
        format!("{hash} {}", self.display_prefix())
    }

    /// Replaces roles where it names them as owners, grantees or the subjects of a policy.
    pub(super) fn rename_roles(&mut self, names: &BTreeMap<String, String>) {
        const ROLE_STATEMENT_PREFIXES: [&str; 5] =
            ["GRANT ", "REVOKE ", "ALTER DEFAULT PRIVILEGES ", "CREATE POLICY ", "SET SESSION AUTHORIZATION "];
        let sql = &self.sql;
        if names.is_empty() || !self.sets_owner() && !ROLE_STATEMENT_PREFIXES.iter().any(|start| sql.starts_with(start))
        {
            return;
        }
        let (mut renamed, mut done, mut is_role, mut was_role) = (String::new(), 0, false, false);
        for piece in top_level_tokens(sql) {
            let text = piece.text(sql);
            if let Some(name) = names.get(&unquoted(text)).filter(|_| is_role && piece.token != TokenKind::Text) {
                renamed.extend([&sql[done..piece.start], &quote_identifier(name)]);
                done = piece.end;
            }
            // pg_dump writes keywords in capitals, and names never.
            let begins_list = ["TO", "FROM", "ROLE", "BY", "AUTHORIZATION"].contains(&text);
            (is_role, was_role) = (begins_list || was_role && text == ",", is_role);
        }
        self.sql = renamed + &sql[done..];
    }

    /// Names the privileges of a GRANT ALL on tables. From PostgreSQL 17 on they include MAINTAIN, which the target's ALL leaves out.
    pub(super) fn expand_grant_all(&mut self) {
        const ALL_TABLE_PRIVILEGES: &str = "SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER, MAINTAIN";
        let sql = &self.sql;
        if !sql.starts_with("GRANT ") && !sql.starts_with("ALTER DEFAULT PRIVILEGES ") {
            return;
        }
        let pieces = Vec::from_iter(top_level_tokens(sql));
        let is_all = |words: [&str; 4]| matches!(words, ["GRANT", "ALL", "ON", "TABLE" | "TABLES"]);
        if let Some(found) = pieces.windows(4).find(|words| is_all(std::array::from_fn(|at| words[at].text(sql)))) {
            self.sql = [&sql[..found[1].start], ALL_TABLE_PRIVILEGES, &sql[found[1].end..]].concat();
        }
    }

    pub(super) fn sets_owner(&self) -> bool {
        self.sql.starts_with("ALTER ") && top_level_tokens(&self.sql).any(|piece| piece.text(&self.sql) == "OWNER")
    }

    /// Whether it only prepares the session.
    pub(super) fn is_session_setup(&self) -> bool {
        self.sql.starts_with("SET ") || self.sql.starts_with("SELECT pg_catalog.set_config(")
    }
}

/// A name as pg_dump or a routine writes it, without its quotes.
pub(super) fn unquoted(text: &str) -> String {
    let inner = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    inner.map_or_else(|| text.to_ascii_lowercase(), |inner| inner.replace("\"\"", "\""))
}

/// Takes out the statements that must wait until all rows have moved. Old rows may break a `NOT VALID` constraint, and a
/// trigger that fires for replicas would repeat at the target what it has done at the source. They may change during
/// the move, so the release takes them from a new dump.
pub(super) fn take_post_data_statements(statements: &mut Vec<SchemaStatement>) -> Vec<SchemaStatement> {
    // A table's setting passes to its partitions, so all settings keep their order.
    const TRIGGER_FIRING_CLAUSES: [&str; 4] =
        [" ENABLE ALWAYS TRIGGER ", " ENABLE REPLICA TRIGGER ", " ENABLE TRIGGER ", " DISABLE TRIGGER "];
    let mut was_late = false;
    let is_late = |SchemaStatement { sql, .. }: &mut SchemaStatement| {
        let sets_firing = TRIGGER_FIRING_CLAUSES.iter().any(|words| up_to_first_string(sql).contains(words));
        was_late = sql.starts_with("ALTER ") && (sets_firing || sql.ends_with(" NOT VALID;"))
            || was_late && sql.starts_with("COMMENT ON CONSTRAINT ");
        was_late
    };
    statements.extract_if(.., is_late).collect()
}

/// Runs pg_dump. The error is a sentence for the user.
pub(super) fn dump_schema(
    source: &SourceDatabase,
) -> impl Future<Output = Result<Vec<SchemaStatement>, String>> + use<> {
    let ((conninfo, password), version) = (source.pg_dump_conninfo(), source.version);
    let task = tokio::task::spawn_blocking(move || run(&conninfo, password, version));
    async { task.await.map_err(|error| format!("pg_dump did not run: {error}"))? }
}

fn run(conninfo: &str, password: Option<String>, server: u32) -> Result<Vec<SchemaStatement>, String> {
    let needed = |why: String| format!("{why}; put a pg_dump of PostgreSQL {server} or later on PATH");
    let own = parse_major_version(&run_and_capture_output(Command::new("pg_dump").arg("--version")).map_err(needed)?)
        .unwrap_or(0);
    if own < server {
        return Err(needed(format!("pg_dump is of PostgreSQL {own}")));
    }
    let mut command = Command::new("pg_dump");
    // The string has the service's values already, and the service's password would win over the variable.
    command.args(PG_DUMP_OPTIONS).arg(format!("--dbname={conninfo}")).env_remove("PGSERVICE");
    command.envs(password.map(|password| ("PGPASSWORD", password)));
    let dump = run_and_capture_output(&mut command)?;
    let statement = |sql: &str| {
        let statement = SchemaStatement { sql: sql.to_owned(), is_watched: true };
        SchemaStatement { is_watched: !statement.is_session_setup(), ..statement }
    };
    Ok(dumped_statements(&dump).ok_or("pg_dump's output ends inside a statement")?.into_iter().map(statement).collect())
}

fn run_and_capture_output(command: &mut Command) -> Result<String, String> {
    let ran = command.stdin(Stdio::null()).output().map_err(|error| format!("pg_dump cannot be run: {error}"))?;
    let Output { status, stdout, stderr } = ran;
    if !status.success() {
        let why = String::from_utf8_lossy(&stderr);
        return Err(format!(
            "pg_dump failed ({status}): {}",
            why.lines().find(|line| line.contains("error:")).unwrap_or(why.trim())
        ));
    }
    String::from_utf8(stdout).map_err(|_| "pg_dump's output is not UTF-8".to_owned())
}

/// The major version in `pg_dump (PostgreSQL) 18beta1 (Debian 18~beta1-1)`.
fn parse_major_version(version: &str) -> Option<u32> {
    version.split_once(") ")?.1.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_roles_are_renamed() {
        let names = BTreeMap::from([("a".to_owned(), "b".to_owned())]);
        for sql in [
            "ALTER TABLE a.a OWNER TO ?;",
            "GRANT SELECT(a) ON TABLE a.a TO ? WITH GRANT OPTION;",
            "ALTER DEFAULT PRIVILEGES FOR ROLE ? IN SCHEMA a REVOKE ALL ON TABLES FROM ?;",
            "CREATE POLICY a ON a.a TO c, ?, d USING ((a IN (SELECT a FROM a)));",
            "CREATE VIEW a.a AS SELECT a FROM a;",
        ] {
            let mut statement = SchemaStatement { sql: sql.replace('?', "a"), is_watched: true };
            statement.rename_roles(&names);
            assert_eq!(statement.sql, sql.replace('?', "\"b\""));
        }
    }

    #[test]
    fn a_statement_is_shown_without_its_strings() {
        let shown = |sql: &str| SchemaStatement { sql: sql.to_owned(), is_watched: true }.display_prefix();
        assert_eq!(shown("ALTER TABLE ONLY \"it's\"\n    CLUSTER ON i;"), "ALTER TABLE ONLY \"it's\" CLUSTER ON i");
        let mapping = "CREATE USER MAPPING FOR a SERVER s OPTIONS (\n    password 'secret'\n);";
        assert_eq!(shown(mapping), "CREATE USER MAPPING FOR a SERVER s OPTIONS ( password ...");
        assert_eq!(shown("CREATE FUNCTION f() AS $_$secret$_$;"), "CREATE FUNCTION f() AS ...");
    }
}
