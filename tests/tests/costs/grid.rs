//! The rows that ordinary queries read, beside PostgreSQL's: each access of `grid.txt` below each of its wrappers.
//!
//! A query runs with literals and with parameters, on tables of one range and of several, and must give PostgreSQL's
//! answer. Where PostgreSQL reads a large part of a table, so that no plan could exceed the limit, the query is left
//! out. `--nocapture` prints the counts, and `GRID=text` runs only the queries with that text in their names.

use quorate::node::{Node, NodeOptions};
use quorate::server::{Listener, ServerOptions};
use quorate_tests::postgres::{PostgresDirectory, programs_or_skip};
use quorate_tests::reads::{allowed_rows, rows_read};
use std::path::Path;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// The rows of each large table.
const TABLE_ROWS: u64 = 10_000;
/// The tables that get several ranges for the second round.
const SPLIT_TABLES: [&str; 6] = ["item", "note", "old_item", "wide_item", "tenant_item", "member_item"];

/// One query of the grid, with what PostgreSQL has made of it.
struct Cell {
    name: String,
    /// The query with its constants in braces.
    template: String,
    answer: Vec<String>,
    postgres_read: u64,
    /// The most that Quorate has read in any way of running it.
    read: u64,
}

fn file(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/costs").join(name)).unwrap()
}

/// The names and texts of the lines of one kind.
fn entries<'a>(grid: &'a str, kind: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let entry = move |line: &'a str| line.strip_prefix(kind)?.split_once(':');
    grid.lines().filter_map(entry).map(|(name, text)| (name.trim(), text.trim()))
}

async fn connect(address: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(address, NoTls).await.unwrap();
    tokio::spawn(connection);
    for statement in file("grid.sql").split_terminator(";\n") {
        rows(&client, statement).await;
    }
    client
}

/// The rows of a statement as text, sorted.
async fn rows(client: &Client, sql: &str) -> Vec<String> {
    let messages = client.simple_query(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
    let text = |message: &SimpleQueryMessage| match message {
        SimpleQueryMessage::Row(row) => {
            Some(Vec::from_iter((0..row.len()).map(|at| row.get(at).unwrap_or(""))).join("|"))
        }
        _ => None,
    };
    let mut rows = Vec::from_iter(messages.iter().filter_map(text));
    rows.sort_unstable();
    rows
}

async fn count_reads(client: &Client, sql: &str) -> u64 {
    rows_read(&rows(client, &format!("EXPLAIN (ANALYZE, FORMAT JSON) {sql}")).await[0]).unwrap()
}

fn with_literals(template: &str) -> String {
    template.replace(['{', '}'], "")
}

/// Prepares the query with parameters for its constants, and returns the statement that executes it.
async fn with_parameters(client: &Client, template: &str) -> String {
    let mut query = String::new();
    let mut values = Vec::new();
    for (at, part) in template.split(['{', '}']).enumerate() {
        if at % 2 == 0 {
            query += part;
        } else {
            values.push(part);
            query += &format!("${}", values.len());
        }
    }
    rows(client, &format!("DEALLOCATE ALL; PREPARE cell AS {query}")).await;
    if values.is_empty() { "EXECUTE cell".to_owned() } else { format!("EXECUTE cell({})", values.join(", ")) }
}

/// The queries for which PostgreSQL reads little.
async fn ask_postgres(client: &Client, grid: &str, wanted: &str) -> Vec<Cell> {
    rows(client, "SET ROLE grid_reader").await;
    let mut cells = Vec::new();
    for (wrapper, relation) in entries(grid, "wrapper") {
        for (access, query) in entries(grid, "access") {
            let name = format!("{wrapper} / {access}");
            if !name.contains(wanted) {
                continue;
            }
            let template = query.replace('@', relation);
            let sql = with_literals(&template);
            let postgres_read = count_reads(client, &sql).await;
            if allowed_rows(postgres_read) < TABLE_ROWS {
                cells.push(Cell { name, template, answer: rows(client, &sql).await, postgres_read, read: 0 });
            }
        }
    }
    cells
}

async fn ask_quorate(client: &Client, cells: &mut [Cell]) {
    rows(client, "SET ROLE grid_reader").await;
    for cell in cells {
        for sql in [with_literals(&cell.template), with_parameters(client, &cell.template).await] {
            assert_eq!(rows(client, &sql).await, cell.answer, "{}: {}", cell.name, cell.template);
            cell.read = cell.read.max(count_reads(client, &sql).await);
        }
    }
    rows(client, "RESET ROLE").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn plans_read_at_most_three_times_the_rows_of_postgres() {
    let Some(programs) = programs_or_skip() else { return };
    let grid = file("grid.txt");
    let postgres = PostgresDirectory::create(&programs, "C").unwrap().start(&[]).unwrap();
    let wanted = std::env::var("GRID").unwrap_or_default();
    let mut cells = ask_postgres(&connect(&postgres.address()).await, &grid, &wanted).await;
    assert!(!cells.is_empty());

    let node = Node::start(NodeOptions::memory()).await.unwrap();
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default()).await.unwrap();
    let client =
        connect(&format!("host=127.0.0.1 port={} user=root dbname=postgres", listener.local_addr().port())).await;
    ask_quorate(&client, &mut cells).await;
    for table in SPLIT_TABLES {
        rows(&client, &format!("ALTER TABLE {table} SPLIT AT VALUES (-5000), (5), (5000), (9995)")).await;
    }
    ask_quorate(&client, &mut cells).await;

    // A query is over the limit exactly if a line gives the reason.
    let mut faults = Vec::new();
    for Cell { name, template, postgres_read, read, .. } in &cells {
        let reason = entries(&grid, "over").find(|(over, _)| over == name).map(|(_, reason)| reason);
        println!("{name:<44}{postgres_read:>7}{read:>7}  {}", reason.unwrap_or_default());
        match (*read > allowed_rows(*postgres_read), reason) {
            (true, None) => {
                faults.push(format!("{name}: {read} rows for {postgres_read}: {}", with_literals(template)))
            }
            (false, Some(_)) => faults.push(format!("{name} is within the limit: remove its line")),
            _ => {}
        }
    }
    assert!(faults.is_empty(), "{} of {} queries:\n{}", faults.len(), cells.len(), faults.join("\n"));
}
