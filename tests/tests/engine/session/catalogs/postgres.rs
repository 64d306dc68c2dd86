//! A PostgreSQL server to compare with, asked through psql.

use super::placeholder;
use std::cell::RefCell;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

/// A session on a database of its own.
pub struct Postgres {
    process: RefCell<(Child, ChildStdin, BufReader<ChildStdout>)>,
}

/// The database in which the queries of tools run.
pub const DATABASE: &str = "quorate_catalogs";
/// The marker that psql prints after each answer.
const END: &str = "<end of answer>";

impl Postgres {
    /// Makes the database anew on the server of a connection string, with this schema.
    pub fn new(server: &str, database: &str, verbosity: &str, schema: &str) -> Postgres {
        for sql in
            [format!("DROP DATABASE IF EXISTS {database}"), format!("CREATE DATABASE {database} TEMPLATE template0")]
        {
            let done =
                Command::new("psql").args(["-X", "-q", &format!("{server} dbname=postgres"), "-c", &sql]).status();
            assert!(done.unwrap().success());
        }
        let script = format!(
            "exec psql -X -q -A -F ' | ' -P footer=off -P null=NULL -v VERBOSITY={verbosity} '{server} dbname={database}' 2>&1"
        );
        let mut process =
            Command::new("sh").args(["-c", &script]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (input, output) = (process.stdin.take().unwrap(), process.stdout.take().unwrap());
        let postgres = Postgres { process: RefCell::new((process, input, BufReader::new(output))) };
        let answer = postgres.ask(schema);
        assert!(!answer.contains("ERROR"), "the schema is valid: {answer}");
        postgres
    }

    /// The server's answer to the text, without replacing placeholders.
    pub fn ask_plainly(&self, sql: &str) -> String {
        self.send(sql)
    }

    fn send(&self, sql: &str) -> String {
        let (_, input, output) = &mut *self.process.borrow_mut();
        let end = if sql.trim_end().ends_with(';') { "" } else { ";" };
        writeln!(input, "{}{end}\n\\echo '{END}'", sql.trim_end()).unwrap();
        let mut answer = String::new();
        loop {
            let mut line = String::new();
            assert_ne!(output.read_line(&mut line).unwrap(), 0, "psql has ended");
            if line.trim_end() == END {
                return answer;
            }
            answer.push_str(&line);
        }
    }

    /// The server's answer; `{name}` stands for the OID of a relation.
    pub fn ask(&self, sql: &str) -> String {
        let mut text = sql.to_owned();
        while let Some((bytes, query)) = placeholder(&text) {
            let oid = self.send(&query);
            text.replace_range(bytes, oid.lines().nth(1).unwrap_or("0"));
        }
        let answer = self.send(&text);
        if answer.contains("ERROR:") {
            self.send("ROLLBACK");
        }
        answer
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        let (process, input, _) = &mut *self.process.borrow_mut();
        let left = writeln!(input, "\\q").and_then(|()| process.wait());
        assert!(left.is_ok(), "psql ends when it is told to");
    }
}
