//! `quorate cluster top`: health, load, sessions, statements and heat on one screen.

use super::health::{fetch_replication_factor, fetch_warnings, health_of};
use super::{ClusterOutputFormat, CommandContext, print_rows, query};
use crate::client::Connection;
use crate::exit::Failure;
use crate::render::{Format, Palette, Style, sanitize_message, write_result};
use std::io::{self, Write as _};
use std::time::Duration;

const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

/// The parts of the screen: name in JSON, title, maximum rows on a screen of 50 lines, and query.
const SCREEN_SECTIONS: [(&str, &str, usize, &str); 4] = [
    (
        "nodes",
        "Nodes",
        9,
        "SELECT DISTINCT ON (node_id) node_id AS node, round(statements) AS statements, round(commits) AS commits, \
         round(retries) AS retries, round(p99_ms::numeric, 1) AS p99_ms, sessions, round(cpu_cores::numeric, 2) AS cpu, \
         pg_size_pretty(memory_bytes::int8) AS memory, leaders AS leads, replica_lag AS lag \
         FROM quorate.metrics WHERE time > now() - interval '1 minute' ORDER BY node_id, time DESC",
    ),
    (
        "sessions",
        "Sessions that are not idle",
        8,
        "SELECT pid, usename AS role, replace(state, 'idle in transaction', 'in txn') AS state, \
         round(extract(epoch FROM clock_timestamp() - state_change), 1) AS seconds, \
         CASE WHEN wait_event_type = 'Lock' THEN array_to_string(pg_blocking_pids(pid), ',') ELSE '' END AS waits_for, \
         left(regexp_replace(query, '\\s+', ' ', 'g'), {width}) AS query \
         FROM pg_stat_activity WHERE state <> 'idle' AND pid <> pg_backend_pid() ORDER BY state_change",
    ),
    (
        "statements",
        "Statements by total time",
        8,
        "SELECT round(total_exec_time::numeric / 1000, 1) AS total_s, calls, round(mean_exec_time::numeric, 2) AS mean_ms, \
         round(p99_exec_time::numeric, 2) AS p99_ms, retries, left(regexp_replace(query, '\\s+', ' ', 'g'), {width}) AS query \
         FROM pg_stat_statements WHERE queryid IS NOT NULL AND query NOT LIKE '%pg\\_stat\\_%' \
         AND query NOT LIKE '%quorate.%' AND query NOT LIKE 'show %' ORDER BY total_exec_time DESC",
    ),
    (
        "heat",
        "Requests of the last minute",
        5,
        "SELECT table_name AS table, sum(reads) AS reads, sum(writes) AS writes, \
         (array_agg(start_key ORDER BY reads + writes DESC))[1] AS hottest_at \
         FROM quorate.heat WHERE time > now() - interval '1 minute' GROUP BY relid, table_name ORDER BY sum(reads + writes) DESC",
    ),
];

/// Draws the screen until the user interrupts; only once where that is asked for, or the output is not a terminal.
pub(super) async fn run(
    connection: &mut dyn Connection,
    once: bool,
    format: ClusterOutputFormat,
    context: &CommandContext,
) -> Result<(), Failure> {
    if format != ClusterOutputFormat::Table {
        for (name, _, rows, sql) in SCREEN_SECTIONS {
            print_rows(name, query(connection, &limit_query(sql, rows, 1_000)).await?, format, context)?;
        }
        return Ok(());
    }
    if once || !context.terminal.stdout {
        let screen = render_screen(connection, context, (120, 50)).await?;
        return Ok(io::stdout().write_all(screen.as_bytes())?);
    }
    let drawing = async {
        loop {
            let size =
                terminal_size::terminal_size().map_or((80, 24), |(width, height)| (width.0.into(), height.0.into()));
            let screen = render_screen(connection, context, size).await?;
            let lines: Vec<&str> = screen.lines().take(size.1 - 1).collect();
            // Lines are written over the former ones, and cut at the edge: clearing the screen first would flicker.
            writeln!(io::stdout(), "\x1b[H\x1b[?7l{}\x1b[?7h\x1b[J", lines.join("\x1b[K\n"))?;
            tokio::time::sleep(REFRESH_INTERVAL).await;
        }
    };
    tokio::select! {
        failed = drawing => failed,
        interrupted = tokio::signal::ctrl_c() => Ok(interrupted?),
    }
}

fn limit_query(sql: &str, rows: usize, width: usize) -> String {
    format!("{} LIMIT {rows}", sql.replace("{width}", &width.to_string()))
}

async fn render_screen(
    connection: &mut dyn Connection,
    context: &CommandContext,
    (width, height): (usize, usize),
) -> Result<String, Failure> {
    let (nodes, ranges) = (query(connection, "SHOW NODES").await?, query(connection, "SHOW RANGES").await);
    let mut out = Vec::new();
    if let Ok(ranges) = ranges {
        let health = health_of(&nodes, &ranges, fetch_replication_factor(connection).await);
        writeln!(out, "{}", sanitize_message(&health.sentence_with_warnings(&fetch_warnings(connection).await)))?;
    }
    let style = Style {
        format: Format::Table,
        palette: Palette::new(context.terminal.color_stdout()),
        max_rows: None,
        width: None,
    };
    for (_, title, rows, sql) in SCREEN_SECTIONS {
        let rows = (rows * height.saturating_sub(16) / 34).max(3);
        match query(connection, &limit_query(sql, rows, width.saturating_sub(56).max(20))).await {
            Ok(found) if found.rows.is_empty() => writeln!(out, "\n{title}: none")?,
            Ok(found) => {
                writeln!(out, "\n{title}")?;
                write_result(&style, found.columns, found.rows, &mut out)?;
            }
            Err(error) if connection.is_closed() => return Err(error.into()),
            Err(error) => writeln!(out, "\n{title}: {}", error.message)?,
        }
    }
    Ok(String::from_utf8_lossy(&out).into_owned())
}
