//! Privileges, compared with PostgreSQL 15's answers.
//!
//! `needs.tsv` is a table of statements and of what a role must be given to run them. Each statement is run with all of that,
//! and without each part; `needs.txt` holds what PostgreSQL says then:
//!
//! ```text
//!   SELECT a FROM q.t            USAGE ON SCHEMA q; SELECT (a) ON q.t           (needs.tsv)
//!
//!   SELECT a FROM q.t                                                           (needs.txt)
//!     ok
//!     without USAGE ON SCHEMA q: 42501: permission denied for schema q
//!     without SELECT (a) ON q.t: 42501: permission denied for table t
//! ```
//! `roles.sql` is a script that one session runs on both servers, in the form of `catalogs`; a difference has its reason there.
//!
//! ```text
//!   UPDATE_POSTGRES='host=127.0.0.1 port=5432 user=postgres' cargo test --workspace --test engine rights    asks PostgreSQL anew
//! ```
//! Roles belong to the whole server: those made here begin with `q_`.

use super::catalogs::{Block, Postgres, read, write};
use super::{Lines, connect, node, show_error};
use quorate::session::{Session, StartupParams};
use std::path::{Path, PathBuf};

const SCHEMA: &str = "
CREATE SCHEMA q;
CREATE TABLE q.t (a int PRIMARY KEY, b int, c text);
CREATE TABLE q.u (a int PRIMARY KEY);
CREATE TABLE q.k (a int REFERENCES q.u);
CREATE TABLE q.s (id serial PRIMARY KEY, x int);
CREATE TABLE q.i (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, x int);
CREATE SEQUENCE q.n;
CREATE INDEX t_b_idx ON q.t (b);
INSERT INTO q.u VALUES (1);
REVOKE EXECUTE ON FUNCTION pg_sleep(double precision) FROM PUBLIC;
REVOKE USAGE ON TYPE uuid FROM PUBLIC;
CREATE ROLE q_app;
CREATE ROLE q_other;
CREATE ROLE q_team;
";

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/engine/session/rights")
}

/// The text that runs a statement as a role with these rights, and undoes everything.
fn attempt(statement: &str, needs: &[&str]) -> String {
    let mut text = "BEGIN;\n".to_owned();
    for need in needs {
        let whole = need.starts_with("ALTER") || need.starts_with("GRANT");
        text += &if whole {
            format!("{need};\n")
        } else if let Some(need) = need.strip_suffix(" WITH GRANT OPTION") {
            format!("GRANT {need} TO q_app WITH GRANT OPTION;\n")
        } else {
            format!("GRANT {need} TO q_app;\n")
        };
    }
    text + &format!("SET LOCAL SESSION AUTHORIZATION q_app;\n{statement};\n")
}

/// `code: message` of the first error in an answer of psql, or `ok`.
fn outcome(answer: &str) -> String {
    let error = answer.lines().find_map(|line| line.strip_prefix("ERROR:  "));
    error.map_or_else(|| "ok".to_owned(), str::to_owned)
}

async fn run(session: &mut Session, text: &str) -> String {
    let outcome = match session.simple(text, &mut Lines::default()).await {
        Ok(None) => "ok".to_owned(),
        Ok(Some(copy)) => {
            session.copy_abort(copy).await;
            "ok".to_owned()
        }
        Err(error) => format!("{}: {}", error.sqlstate().unwrap(), error.message()),
    };
    session.simple("ROLLBACK", &mut Lines::default()).await.unwrap();
    outcome
}

/// The statements of the table with everything that they need, and without each part.
fn attempts() -> Vec<(String, Vec<(String, String)>)> {
    let table = std::fs::read_to_string(folder().join("needs.tsv")).unwrap();
    let line = |line: &str| {
        let (statement, needs) = line.split_once('\t').unwrap();
        let needs: Vec<&str> = needs.split("; ").filter(|need| !need.is_empty()).collect();
        let mut all = vec![("ok".to_owned(), attempt(statement, &needs))];
        for missing in 0..needs.len() {
            let others: Vec<&str> =
                needs.iter().enumerate().filter(|(place, _)| *place != missing).map(|(_, need)| *need).collect();
            all.push((format!("without {}", needs[missing]), attempt(statement, &others)));
        }
        (statement.to_owned(), all)
    };
    table.lines().map(line).collect()
}

#[tokio::test]
async fn each_right_is_needed_and_enough() {
    let server = std::env::var("UPDATE_POSTGRES").ok();
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    session.simple(SCHEMA, &mut Lines::default()).await.unwrap();
    let path = folder().join("needs.txt");
    let mut ours = String::new();
    let mut theirs = String::new();
    let postgres = server.map(|server| {
        let drop = "DROP ROLE IF EXISTS q_app, q_other, q_team;";
        Postgres::new(&server, "quorate_rights", "verbose", &format!("{drop}{SCHEMA}"))
    });
    for (statement, all) in attempts() {
        ours += &format!("{statement}\n");
        theirs += &format!("{statement}\n");
        for (label, text) in all {
            let shown = |outcome: String| match (label.as_str(), outcome.as_str()) {
                ("ok", "ok") => "  ok\n".to_owned(),
                ("ok", _) => format!("  {outcome}\n"),
                _ => format!("  {label}: {outcome}\n"),
            };
            ours += &shown(run(&mut session, &text.replace("{database}", "postgres")).await);
            if let Some(postgres) = &postgres {
                let answer = outcome(&postgres.ask_plainly(&text.replace("{database}", "quorate_rights")));
                theirs += &shown(answer.replace("quorate_rights", "postgres"));
                postgres.ask_plainly("ROLLBACK");
            }
        }
    }
    if let Some(postgres) = postgres {
        postgres.ask_plainly("DROP OWNED BY q_app, q_other, q_team; DROP ROLE q_app, q_other, q_team");
        std::fs::write(&path, &theirs).unwrap();
    }
    session.end().await;
    drop(session);
    node.shutdown().await.unwrap();
    let expected = std::fs::read_to_string(&path).unwrap();
    let differ: Vec<String> = ours
        .lines()
        .zip(expected.lines())
        .enumerate()
        .filter(|(_, (ours, theirs))| ours != theirs)
        .map(|(line, (ours, theirs))| format!("{}:\n  PostgreSQL {theirs}\n  here       {ours}", line + 1))
        .collect();
    assert!(differ.is_empty(), "{} answers differ:\n{}", differ.len(), differ.join("\n"));
    assert_eq!(ours.lines().count(), expected.lines().count());
}

/// A session's answer, with errors formatted as psql does.
async fn ask(session: &mut Session, sql: &str) -> String {
    let mut out = Lines::default();
    let error = session.simple(sql, &mut out).await.err();
    let text = error.map_or(String::new(), |error| show_error(&error, sql));
    let is_tag = |line: &str| {
        let is_word = !line.contains(|c: char| c.is_lowercase() || "|:{".contains(c)) && line.len() > 2;
        is_word && line != "NULL"
    };
    let mut lines: Vec<String> = out.text.lines().filter(|line| !is_tag(line)).map(str::to_owned).collect();
    lines.extend(text.lines().filter(|line| !line.starts_with("POSITION")).map(str::to_owned));
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Converts psql's answer to the format of [`ask`].
fn as_here(answer: &str) -> String {
    let drops = ["LOCATION:", "LINE ", "SCHEMA NAME:", "TABLE NAME:", "COLUMN NAME:", "CONSTRAINT NAME:"];
    let (mut out, mut of_notice) = (String::new(), false);
    for line in answer.replace("quorate_rights", "postgres").lines() {
        if drops.iter().any(|drop| line.starts_with(drop)) || line.trim_start().starts_with('^') {
            continue;
        }
        let is_more = line.starts_with("DETAIL:") || line.starts_with("HINT:");
        of_notice = if is_more { of_notice } else { line.starts_with("NOTICE:") || line.starts_with("WARNING:") };
        if is_more && of_notice {
            continue;
        }
        let line = match line.split_once(":  ") {
            Some(("ERROR", rest)) => format!("ERROR {rest}"),
            Some((level @ ("NOTICE" | "WARNING"), rest)) => {
                format!("{level}: {}", rest.split_once(": ").map_or(rest, |(_, text)| text))
            }
            Some((part @ ("DETAIL" | "HINT"), rest)) => format!("{part}: {rest}"),
            _ => line.to_owned(),
        };
        out += &format!("{}\n", if line.is_empty() { "(blank)" } else { line.trim_end() });
    }
    out
}

#[tokio::test]
async fn roles_are_those_of_postgres() {
    let path = folder().join("roles.sql");
    let mut blocks: Vec<Block> = read(&std::fs::read_to_string(&path).unwrap());
    let postgres = std::env::var("UPDATE_POSTGRES").ok().map(|server| {
        let drop = "DROP ROLE IF EXISTS q_ann, q_bob, q_crew, q_z;";
        Postgres::new(&server, "quorate_rights_roles", "verbose", drop)
    });
    let update = std::env::var_os("UPDATE_GOLDEN").is_some();
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let mut failures = String::new();
    for block in &mut blocks {
        if let Some(postgres) = &postgres {
            let answer = postgres.ask_plainly(&block.sql.replace("{database}", "quorate_rights_roles"));
            block.postgres = as_here(&answer.replace("quorate_rights_roles", "postgres"));
        }
        let answer = ask(&mut session, block.sql.replace("{database}", "postgres").trim_end()).await;
        let is_same = answer == block.postgres;
        match &mut block.own {
            Some(_) if is_same && update => block.own = None,
            Some((_, own)) if update => *own = answer,
            Some((_, own)) if *own == answer || is_same => {}
            None if is_same => {}
            _ => failures += &format!("{}PostgreSQL:\n{}here:\n{answer}\n", block.sql, block.postgres),
        }
    }
    session.end().await;
    drop(session);
    if postgres.is_some() || update {
        std::fs::write(&path, write(&blocks)).unwrap();
    }
    node.shutdown().await.unwrap();
    assert!(failures.is_empty(), "{failures}");
}

async fn connect_as(node: &quorate::node::Node, user: &str) -> Result<Session, quorate::error::Error> {
    let params = StartupParams { user: user.into(), process_id: 2, ..StartupParams::default() };
    let mut session = Session::new(node.gateway(), params);
    session.start().await.map(|()| session)
}

#[tokio::test]
async fn a_revoke_counts_from_the_next_statement_on() {
    let node = node().await;
    let mut owner = connect(node.gateway(), "postgres").await.unwrap();
    let schema =
        "CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1); CREATE ROLE app LOGIN; GRANT ALL ON t TO app";
    owner.simple(schema, &mut Lines::default()).await.unwrap();
    // Times map to IDs only as finely as the oracle samples them, so the table must be somewhat older than the time
    // that is read.
    node.gateway().runtime.sleep(std::time::Duration::from_millis(50)).await;
    let mut app = connect_as(&node, "app").await.unwrap();
    let prepared = app.prepare("SELECT a FROM t", &[]).await.unwrap();
    let mode = quorate::session::ExecuteMode::Autocommit;
    let statements = [
        "SELECT a FROM t",
        "SELECT a FROM t AS OF SYSTEM TIME '-1us'",
        "COPY t FROM STDIN",
        "PREPARE p AS DELETE FROM t",
    ];
    for sql in statements {
        assert_eq!(run_alone(&mut app, sql).await, "ok", "{sql}");
    }
    assert!(app.execute(&prepared, Vec::new(), mode).await.is_ok());
    owner.simple("REVOKE ALL ON t FROM app", &mut Lines::default()).await.unwrap();
    let refused = "42501: permission denied for table t";
    assert!(
        app.execute(&prepared, Vec::new(), mode).await.is_err_and(|error| error.message().starts_with("permission"))
    );
    for sql in ["SELECT a FROM t", "SELECT a FROM t AS OF SYSTEM TIME '-1us'", "COPY t FROM STDIN", "EXECUTE p"] {
        assert_eq!(run_alone(&mut app, sql).await, refused, "{sql}");
    }
    owner.simple("GRANT DELETE ON t TO app", &mut Lines::default()).await.unwrap();
    assert_eq!(run_alone(&mut app, "EXECUTE p").await, "ok");
    // The activity of other sessions is visible to monitoring roles only.
    for sql in ["SELECT * FROM quorate.locks", "SELECT * FROM quorate.in_doubt", "SHOW RANGES"] {
        assert!(run_alone(&mut app, sql).await.starts_with("42501: permission denied for view "), "{sql}");
    }
    let refused = "42501: permission denied for function create_join_token";
    assert_eq!(run_alone(&mut app, "SELECT quorate.create_join_token()").await, refused);
    owner.simple("GRANT pg_monitor TO app", &mut Lines::default()).await.unwrap();
    assert_eq!(run_alone(&mut app, "SELECT * FROM quorate.locks").await, "ok");
    assert!(run_alone(&mut app, "SELECT * FROM quorate.join_tokens").await.starts_with("42501"));
    app.end().await;
    owner.end().await;
    drop((app, owner));
    node.shutdown().await.unwrap();
}

async fn run_alone(session: &mut Session, sql: &str) -> String {
    match session.simple(sql, &mut Lines::default()).await {
        Ok(None) => "ok".to_owned(),
        Ok(Some(copy)) => {
            session.copy_abort(copy).await;
            "ok".to_owned()
        }
        Err(error) => format!("{}: {}", error.sqlstate().unwrap(), error.message()),
    }
}

#[tokio::test]
async fn sessions_begin_with_the_settings_of_their_role() {
    let node = node().await;
    let mut owner = connect(node.gateway(), "postgres").await.unwrap();
    let schema = "
        CREATE ROLE app LOGIN; CREATE ROLE crew; GRANT crew TO app;
        ALTER ROLE ALL SET lock_timeout = '1s';
        ALTER DATABASE postgres SET lock_timeout = '2s'; ALTER DATABASE postgres SET search_path = a, b;
        ALTER ROLE app SET lock_timeout = '3s'; ALTER ROLE app SET role = 'crew';
        ALTER ROLE app IN DATABASE postgres SET lock_timeout = '4s'";
    owner.simple(schema, &mut Lines::default()).await.unwrap();
    let mut app = connect_as(&node, "app").await.unwrap();
    let mut shown = Lines::default();
    app.simple(
        "SELECT current_user, session_user, current_setting('lock_timeout'), current_setting('search_path')",
        &mut shown,
    )
    .await
    .unwrap();
    assert!(shown.text.contains("crew | app | 4s | a, b"), "{}", shown.text);
    owner.simple("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC", &mut Lines::default()).await.unwrap();
    let refused = connect_as(&node, "app").await.unwrap_err();
    assert_eq!(refused.message(), "permission denied for database \"postgres\"");
    app.end().await;
    owner.end().await;
    drop((app, owner));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn only_a_superuser_lifts_limits_by_the_options_of_a_connection() {
    let node = node().await;
    node.db().batch("CREATE USER q_app; ALTER ROLE q_app SET temp_file_limit = '1MB'").await.unwrap();
    let denied = "permission denied to set parameter \"Temp_File_Limit\"";
    for (user, refusal) in [("q_app", Some(denied)), ("postgres", None)] {
        let settings = vec![("Temp_File_Limit".to_owned(), "-1".to_owned())];
        let params = StartupParams { user: user.into(), database: "postgres".into(), settings, process_id: 1 };
        let started = Session::new(node.gateway(), params).start().await;
        assert_eq!(started.as_ref().err().map(|error| error.message()), refusal);
    }
    node.shutdown().await.unwrap();
}
