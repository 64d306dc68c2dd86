//! The catalog queries of tools get the same answers as from PostgreSQL 15.
//!
//! `schema.sql` is run on both servers; the other scripts hold queries of the kinds that tools send, with PostgreSQL's
//! answers. Where Quorate's answer is another one, the reason stands above it:
//!
//! ```text
//!   -- psql \dn
//!   SELECT nspname FROM pg_namespace ORDER BY 1       {seat} stands for the OID of the table seat
//!   ----
//!   nspname                                           PostgreSQL's rows; OIDs of users' objects are shown as `oid`
//!   public
//!   ---- Quorate: it has a schema of its own
//!   nspname
//!   public
//!   quorate
//! ```
//!
//! ```text
//!   UPDATE_POSTGRES='host=127.0.0.1 port=5432 user=postgres' cargo test --workspace --test engine catalogs    asks PostgreSQL anew
//!   UPDATE_GOLDEN=1 cargo test --workspace --test engine catalogs    writes Quorate's answers where there is a reason already
//! ```
//! With `COMPAT_QUERIES=FILE` as well as `UPDATE_POSTGRES` and `-- --ignored`, the statements of that file are run on both servers and their
//! differences are printed.

mod postgres;

use super::{Lines, connect, node};
pub use postgres::Postgres;
use quorate::session::Session;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// One query of a script, with its recorded answers.
pub struct Block {
    before: String,
    /// The query.
    pub sql: String,
    /// PostgreSQL's answer.
    pub postgres: String,
    /// The reason of a difference, and Quorate's answer.
    pub own: Option<(String, String)>,
}

/// The queries of a script.
pub fn read(text: &str) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    let (mut before, mut sql) = (String::new(), String::new());
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        if line != "----" {
            let target =
                if sql.is_empty() && (line.is_empty() || line.starts_with("--")) { &mut before } else { &mut sql };
            target.push_str(line);
            target.push('\n');
            continue;
        }
        let mut block = Block {
            before: std::mem::take(&mut before),
            sql: std::mem::take(&mut sql),
            postgres: String::new(),
            own: None,
        };
        for line in lines.by_ref().take_while(|line| !line.is_empty()) {
            match (line.strip_prefix("---- Quorate: "), &mut block.own) {
                (Some(reason), _) => block.own = Some((reason.to_owned(), String::new())),
                (None, Some((_, own))) => own.push_str(&format!("{line}\n")),
                (None, None) => block.postgres.push_str(&format!("{line}\n")),
            }
        }
        blocks.push(block);
    }
    blocks
}

/// The script of these queries.
pub fn write(blocks: &[Block]) -> String {
    let mut text = String::new();
    for Block { before, sql, postgres, own } in blocks {
        text += &format!("{before}{sql}----\n{postgres}");
        if let Some((reason, own)) = own {
            text += &format!("---- Quorate: {reason}\n{own}");
        }
        text.push('\n');
    }
    format!("{}\n", text.trim_end())
}

/// OIDs of objects that users make differ from server to server; so does the order of rows without ORDER BY.
fn normalized(answer: &str, sql: &str) -> String {
    let answer = answer.trim_end().replace(postgres::DATABASE, "postgres");
    let shown = |cell: &str| {
        let is_oid = cell.parse().is_ok_and(|oid: u32| oid >= 16_384 && oid != i32::MAX as u32);
        if is_oid { "oid".to_owned() } else { cell.to_owned() }
    };
    let line = |line: &str| line.split(" | ").map(shown).collect::<Vec<_>>().join(" | ").trim_end().to_owned();
    let mut lines: Vec<String> = answer
        .lines()
        .filter(|line| !line.starts_with("NOTICE:"))
        .map(line)
        .map(|line| if line.is_empty() { "(blank)".into() } else { line })
        .collect();
    let outermost = sql.rsplit(')').next().unwrap_or_default().to_lowercase();
    if !outermost.contains("order by") && lines.len() > 1 {
        lines[1..].sort_unstable();
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// A session's answer, without command tags.
async fn ask(session: &mut Session, sql: &str) -> String {
    let mut out = Lines::default();
    let answer = match session.simple(sql, &mut out).await {
        Ok(_) => out.text,
        Err(error) => format!("ERROR:  {}", error.sqlstate().map(|code| code.to_string()).unwrap_or_default()),
    };
    let tags = [
        "SELECT",
        "INSERT",
        "UPDATE",
        "DELETE",
        "SET",
        "RESET",
        "SHOW",
        "CREATE",
        "DROP",
        "BEGIN",
        "COMMIT",
        "ROLLBACK",
        "CLOSE",
        "UNLISTEN",
        "DEALLOCATE",
        "TRUNCATE",
        "ALTER",
        "VACUUM",
        "COPY",
        "PREPARE",
    ];
    let is_tag = |line: &str| {
        let is_word = |word: &str| word.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit());
        tags.contains(&line.split(' ').next().unwrap_or_default()) && line.split(' ').all(is_word)
    };
    answer.lines().filter(|line| !is_tag(line)).map(|line| format!("{line}\n")).collect()
}

/// The first `{name}` of a statement: its bytes, and a query for the OID that it stands for.
fn placeholder(sql: &str) -> Option<(RangeInclusive<usize>, String)> {
    let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    let open = |start: usize| Some((start, start + sql[start..].find('}')?));
    let found = sql.match_indices('{').filter_map(|(start, _)| open(start));
    let (start, end) = found.into_iter().find(|(start, end)| is_name(&sql[start + 1..*end]))?;
    Some((start..=end, format!("SELECT '{}'::regclass::oid", &sql[start + 1..end])))
}

/// The statement with the OIDs of this server.
async fn with_oids(session: &mut Session, sql: &str) -> String {
    let mut text = sql.to_owned();
    while let Some((bytes, query)) = placeholder(&text) {
        let oid = ask(session, &query).await;
        text.replace_range(bytes, oid.lines().nth(1).unwrap_or("0"));
    }
    text
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/engine/session/catalogs")
}

fn schema() -> String {
    std::fs::read_to_string(folder().join("schema.sql")).unwrap()
}

/// The scripts by name.
fn scripts() -> Vec<PathBuf> {
    let files = std::fs::read_dir(folder()).unwrap().map(|entry| entry.unwrap().path());
    let is_script = |path: &PathBuf| path.extension().is_some_and(|it| it == "sql") && !path.ends_with("schema.sql");
    let mut scripts: Vec<PathBuf> = files.filter(is_script).collect();
    scripts.sort_unstable();
    scripts
}

#[tokio::test]
async fn tools_are_answered_as_by_postgres() {
    let postgres = std::env::var("UPDATE_POSTGRES")
        .ok()
        .map(|server| Postgres::new(&server, postgres::DATABASE, "sqlstate", &schema()));
    let update = std::env::var_os("UPDATE_GOLDEN").is_some();
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    session.simple(&schema(), &mut Lines::default()).await.unwrap();
    let mut failures = String::new();
    for path in scripts() {
        let mut blocks = read(&std::fs::read_to_string(&path).unwrap());
        for block in &mut blocks {
            if let Some(postgres) = &postgres {
                block.postgres = normalized(&postgres.ask(&block.sql), &block.sql);
            }
            let sql = with_oids(&mut session, &block.sql).await;
            let answer = normalized(&ask(&mut session, sql.trim_end()).await, &block.sql);
            let is_same = answer == block.postgres;
            match &mut block.own {
                Some(_) if is_same && update => block.own = None,
                Some((_, own)) if update => *own = answer,
                Some((_, own)) if *own == answer || is_same => {}
                None if is_same => {}
                _ => {
                    let name = path.file_name().unwrap().to_string_lossy();
                    let Block { before, sql, postgres, .. } = block;
                    failures += &format!("{name}: {before}{sql}PostgreSQL:\n{postgres}Quorate:\n{answer}\n");
                }
            }
        }
        if update || postgres.is_some() {
            std::fs::write(&path, write(&blocks)).unwrap();
        }
    }
    session.end().await;
    drop(session);
    node.shutdown().await.unwrap();
    assert!(failures.is_empty(), "{failures}");
}

/// Statements, each with the sample parameters of its comment put in for `$n`.
fn recorded(text: &str) -> Vec<String> {
    let mut out = Vec::new();
    let mut current = String::new();
    for line in text.lines().filter(|line| !line.starts_with("-- ")) {
        let (code, params) = line.split_once("-- params: [").unwrap_or((line, ""));
        current.push_str(code);
        current.push('\n');
        if code.trim_end().ends_with(';') {
            let params: Vec<&str> = params.trim_end_matches(']').split(", ").collect();
            for (place, param) in params.iter().enumerate().rev() {
                current = current.replace(&format!("${}", place + 1), param);
            }
            out.push(std::mem::take(&mut current).trim().to_owned());
        }
    }
    out
}

/// Tables by the OIDs under which the statements were recorded.
const RECORDED: [(&str, &str); 9] = [
    ("16680", "customers"),
    ("16694", "orders"),
    ("16707", "v_orders"),
    ("16711", "s1"),
    ("16718", "kn"),
    ("16729", "knex_migrations"),
    ("16736", "knex_migrations_lock"),
    ("16743", "squsers"),
    ("16750", "tuser"),
];

#[tokio::test]
#[ignore = "a tool: it compares the statements of the file that COMPAT_QUERIES names"]
async fn recorded_statements_are_answered_as_by_postgres() {
    let [path, server] = ["COMPAT_QUERIES", "UPDATE_POSTGRES"].map(|name| std::env::var(name).expect(name));
    let schema = std::fs::read_to_string(folder().join("recorded.ddl")).unwrap();
    let postgres = Postgres::new(&server, postgres::DATABASE, "sqlstate", &schema);
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    session.simple(&schema, &mut Lines::default()).await.unwrap();
    let (mut different, mut total) = (0, 0);
    for mut sql in recorded(&std::fs::read_to_string(path).unwrap()) {
        for (oid, table) in RECORDED {
            sql = sql.replace(&format!("'{oid}'"), &format!("'{{{table}}}'"));
        }
        total += 1;
        let expected = normalized(&postgres.ask(&sql), &sql);
        let own = with_oids(&mut session, &sql).await;
        let answer = normalized(&ask(&mut session, &own).await, &sql);
        session.simple("ROLLBACK", &mut Lines::default()).await.unwrap();
        if answer != expected {
            different += 1;
            let start: String = sql.chars().take(1_500).collect();
            println!("==== {start}\n---- PostgreSQL\n{expected}---- Quorate\n{answer}");
        }
    }
    println!("{different} of {total} differ");
    session.end().await;
    drop(session);
    node.shutdown().await.unwrap();
}
