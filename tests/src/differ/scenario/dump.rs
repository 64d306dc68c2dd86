//! The check of dumps: `pg_dump` reads Quorate, and PostgreSQL loads the result and dumps it again.

use super::checks::{TABLES, contents};
use super::connection::place;
use super::databases::{connect, create_database};
use super::explained;
use super::player::{StopReason, StoryPlayer};
use crate::differ::answer::Answer;
use crate::postgres::output;
use std::io::Write;
use std::process::Command;
use tokio_postgres::Config;

impl StoryPlayer<'_> {
    pub async fn dump(&mut self) -> Result<(), StopReason> {
        let (postgres, quorate) = (&self.servers.postgres, &self.servers.quorate[0]);
        let dump = match self.program("pg_dump", quorate, "story", &[]).await {
            Ok(dump) => dump,
            Err(message) => return self.same("run of pg_dump", Answer::lines([]), Answer::lines([message])),
        };
        let [ours, theirs] = [quorate, postgres].map(|server| server.get_user().unwrap_or_default());
        let rename = |dump: String, form: &str| dump.replace(&form.replace('%', ours), &form.replace('%', theirs));
        let actual = self.reload(&[" TO %;", " FROM %;", " FOR ROLE % "].into_iter().fold(dump, rename)).await?;
        let mut expected = self.definitions_and_rows("story").await?;
        if expected.iter().zip(&actual).any(|(left, right)| left.difference(right, &[]).is_some()) {
            // PostgreSQL words some expressions differently once it has read them back, and does not load all of its
            // own dumps.
            expected = self.reload(&self.program("pg_dump", postgres, "story", &[]).await?).await?;
        }
        let ([definitions, rows], [our_definitions, our_rows]) = (expected, actual);
        let is_same = |left: &Answer, right: &Answer| left.difference(right, &[]).is_none();
        let has_renamed = self.record.succeeded.iter().any(|sql| sql.contains(" RENAME TO "));
        if has_renamed
            && !is_same(&definitions, &our_definitions)
            && is_same(&unqualified(&definitions), &unqualified(&our_definitions))
        {
            self.count(explained::OLD_NAME_AS_ALIAS);
        } else {
            self.same("definitions of the dump", definitions, our_definitions)?;
        }
        self.same("rows of the dump", rows, our_rows)
    }

    /// Loads a dump into a new database of PostgreSQL. A statement that fails shows in what is missing afterwards.
    async fn reload(&self, dump: &str) -> Result<[Answer; 2], String> {
        let mut file = tempfile::NamedTempFile::new().map_err(|error| error.to_string())?;
        file.write_all(dump.as_bytes()).map_err(|error| error.to_string())?;
        self.observer.postgres.rows(&create_database(self.prefix, "loaded")).await?;
        self.program("psql", &self.servers.postgres, "loaded", &["-Xq", "-f", &file.path().to_string_lossy()]).await?;
        let loaded = self.definitions_and_rows("loaded").await?;
        self.observer.postgres.rows(&format!("DROP DATABASE {}loaded WITH (FORCE)", self.prefix)).await?;
        Ok(loaded)
    }

    async fn definitions_and_rows(&self, database: &str) -> Result<[Answer; 2], String> {
        let dump = self.program("pg_dump", &self.servers.postgres, database, &["--schema-only"]).await?;
        // Comments name versions, and each dump has a key of its own in a command of psql.
        let lines: Vec<&str> = dump.lines().filter(|line| !line.is_empty() && !line.starts_with(['-', '\\'])).collect();
        let text = lines.join("\n").replace(self.prefix, "");
        let connection = connect(&self.servers.postgres, self.prefix, database).await?;
        let rows = contents(&connection, &self.relations(TABLES).await?).await;
        Ok([Answer::lines(text.split(";\n").map(|it| it.trim_end_matches(';').to_owned())), rows])
    }

    /// Runs a client of PostgreSQL on a database of the story.
    async fn program(&self, name: &str, server: &Config, database: &str, arguments: &[&str]) -> Result<String, String> {
        let mut command = Command::new(self.servers.programs.join(name));
        command.args(arguments).arg("--no-password").arg(format!("--dbname={}{database}", self.prefix));
        let (host, port) = place(server)?;
        command.arg(format!("--host={host}")).arg(format!("--port={port}"));
        command.args(server.get_user().map(|user| format!("--username={user}")));
        command.envs(server.get_password().map(|it| ("PGPASSWORD", String::from_utf8_lossy(it).into_owned())));
        tokio::task::spawn_blocking(move || output(&mut command)).await.map_err(|error| error.to_string())?
    }
}

/// Definitions without the aliases and qualifiers that are names of the story's relations, such as `t3` and `v7_1`.
fn unqualified(definitions: &Answer) -> Answer {
    let Answer::Rows { rows, .. } = definitions else { return definitions.clone() };
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let plain = |text: &String| {
        let mut kept = String::new();
        for word in text.split_inclusive(|c| !is_in_name(c)) {
            let name = word.trim_end_matches(|c| !is_in_name(c));
            let is_relation = name.starts_with(['t', 'v', 'm']) && name[1..].starts_with(|c: char| c.is_ascii_digit());
            // A relation itself follows its schema.
            if is_relation && !kept.ends_with('.') {
                kept.truncate(kept.strip_suffix(" AS ").map_or(kept.len(), str::len));
                kept.push_str(word[name.len()..].trim_matches('.'));
            } else {
                kept.push_str(word);
            }
        }
        kept.replace([' ', '\n'], "")
    };
    Answer::lines(rows.iter().flatten().flatten().map(plain))
}
