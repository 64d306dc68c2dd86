//! `quorate import`: a database of SQLite, or its dump, into a directory or a server.

use super::target::OpenedTarget;
use super::units::pluralize;
use super::{CommandContext, local, runtime};
use crate::client::{Connection, Connector, SqlError, TargetAddress, fetch};
use crate::exit::{ExitStatus, Failure};
use crate::import::{Dump, ImportOutcome, load};
use crate::render::{quoted, sanitize_message};
use crate::repl::detect_binary_file;
use crate::terminal::print_message;
use clap::Args;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

const EXAMPLES: &str = "\
Examples:
  quorate import shop.db ./shop                      a database file; needs sqlite3 on PATH
  sqlite3 shop.db .dump | quorate import - ./shop    the text of a dump
  quorate import shop.sql postgres://root@db/shop --strict";

const SQLITE_FILE_MAGIC: &[u8] = b"SQLite format 3\0";

/// Import a SQLite database: tables, rows, keys, indexes and views, all or nothing.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct ImportArgs {
    /// Database file of SQLite, or the output of its .dump; - reads standard input
    source: PathBuf,
    /// Data directory, which is created if need be, or URL of a server
    target: String,
    /// Import nothing if anything would be left out or changed
    #[arg(long)]
    strict: bool,
}

/// Runs the command.
pub fn run(context: &CommandContext, args: &ImportArgs) -> Result<(), Failure> {
    let began = Instant::now();
    let dump = read(context, &args.source)?;
    let target = TargetAddress::parse(Some(&args.target));
    let loaded = local::with_cleanup_on_failure(&target, || {
        let runtime = runtime()?;
        let opened = OpenedTarget::open(&runtime, &target)?;
        let loaded = runtime.block_on(import(context, args, &dump, opened.connector.as_ref()));
        let closed = opened.close(&runtime);
        loaded.and_then(|loaded| closed.map(|()| loaded))
    })?;
    let ImportOutcome { tables, rows, indexes, views, remarks } = loaded;
    let indexes = format!("{indexes} {}", if indexes == 1 { "index" } else { "indexes" });
    let (tables, rows, views) =
        (pluralize(tables.len() as u64, "table"), pluralize(rows, "row"), pluralize(views, "view"));
    let listed = if remarks.is_empty() {
        String::new()
    } else {
        format!("; {} above", pluralize(remarks.len() as u64, "warning"))
    };
    let seconds = began.elapsed().as_secs_f64();
    context.print_progress(&format!("Imported {tables} with {rows}, {indexes} and {views} in {seconds:.1} s{listed}."));
    Ok(())
}

async fn import(
    context: &CommandContext,
    args: &ImportArgs,
    dump: &Dump,
    connector: &dyn Connector,
) -> Result<ImportOutcome, Failure> {
    let mut terminate = signal(SignalKind::terminate())?;
    let (mut connection, bar) = (connector.connect(None).await?, context.progress_bar("import"));
    let canceller = connection.canceller();
    fetch(connection.as_mut(), "BEGIN").await?;
    let loaded = tokio::select! {
        loaded = load(dump, connection.as_mut(), &bar) => Some(loaded),
        Ok(()) = tokio::signal::ctrl_c() => None,
        _ = terminate.recv() => None,
    };
    bar.finish_and_clear();
    let done = match loaded {
        Some(Ok(loaded)) => commit(connection.as_mut(), loaded, args.strict).await,
        Some(Err(error)) => Err(error),
        None => {
            canceller.cancel().await;
            Err(SqlError::interrupted("interrupted"))
        }
    };
    connection.close().await;
    done.map_err(|error| {
        let outcome = if error.is_ambiguous() { "" } else { "nothing was imported: " };
        SqlError { message: format!("{outcome}{}", error.message), ..error }.into()
    })
}

async fn commit(
    connection: &mut dyn Connection,
    loaded: ImportOutcome,
    is_strict: bool,
) -> Result<ImportOutcome, SqlError> {
    for remark in &loaded.remarks {
        let place = if remark.line > 0 { format!("line {} of the dump: ", remark.line) } else { String::new() };
        print_message(format_args!("warning: {place}{}", sanitize_message(&remark.to_string())));
    }
    if is_strict && !loaded.remarks.is_empty() {
        return Err(SqlError::usage_error("--strict allows no warning"));
    }
    fetch(connection, "COMMIT").await?;
    // Analyze now: a process that ends after the import would leave the tables without statistics.
    if !loaded.tables.is_empty()
        && let Err(error) = fetch(connection, &format!("ANALYZE {}", loaded.tables.join(", "))).await
    {
        print_message(format_args!("warning: the tables have no statistics yet: {}", sanitize_message(&error.message)));
    }
    Ok(loaded)
}

/// Runs the first pass. A dump is read twice, so a source that is not a regular file is copied to a temporary one.
fn read(context: &CommandContext, source: &Path) -> Result<Dump, Failure> {
    let cannot =
        |error: io::Error| Failure::new(ExitStatus::Failed, format!("cannot read {}: {error}", source.display()));
    let mut file = match source.to_str() {
        Some("-") => spool_to_temp_file(io::stdin()),
        _ if source.is_file() => File::open(source),
        _ => File::open(source).and_then(spool_to_temp_file),
    }
    .map_err(cannot)?;
    let mut start = Vec::new();
    file.rewind()
        .and_then(|()| (&file).take(SQLITE_FILE_MAGIC.len() as u64).read_to_end(&mut start))
        .map_err(cannot)?;
    let is_database = start == SQLITE_FILE_MAGIC;
    let refused = |why: &str| Failure::new(ExitStatus::Failed, format!("cannot import {}: {why}", source.display()));
    if is_database && !source.is_file() {
        return Err(refused("a database cannot be read from a pipe; name its file"));
    } else if is_database {
        file = run_sqlite3(source, ".dump")?;
    } else if start.starts_with(b"\xff\xfe") || start.starts_with(b"\xfe\xff") {
        return Err(refused("it is in UTF-16; save it as UTF-8"));
    } else if let Some(what) = Some(source).filter(|source| source.is_file()).and_then(detect_binary_file) {
        return Err(refused(what));
    }
    let bar = context.progress_bar("read");
    bar.set_length(file.metadata().map_err(cannot)?.len());
    let dump = Dump::read(file, &bar);
    bar.finish_and_clear();
    let mut dump = dump?;
    if is_database {
        remark_on_omissions(source, &mut dump)?;
    }
    Ok(dump)
}

fn spool_to_temp_file(mut input: impl io::Read) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    io::copy(&mut input, &mut file).map(|_| file)
}

/// Runs a script on a database, and gives the file of its output.
fn run_sqlite3(database: &Path, script: &str) -> Result<File, Failure> {
    let (mut input, mut output) = (tempfile::tempfile()?, tempfile::tempfile()?);
    writeln!(input, ".timeout 10000\n{script}").and_then(|()| input.rewind())?;
    let mut command = Command::new("sqlite3");
    // An absolute path is neither a flag nor a URI. `-safe` keeps the file's own SQL from touching other files.
    command.args(["-batch", "-bail", "-readonly", "-safe", "-init", "/dev/null"]).arg(std::path::absolute(database)?);
    let ran = command.stdin(input).stdout(output.try_clone()?).stderr(Stdio::piped()).output().map_err(|error| {
        Failure::new(
            ExitStatus::Failed,
            format!("a database file is read through sqlite3, which cannot be run: {error}"),
        )
        .with_hint("Install sqlite3, or run `sqlite3 FILE .dump > FILE.sql` on another machine and import that.")
    })?;
    if !ran.status.success() {
        let why = String::from_utf8_lossy(&ran.stderr);
        return Err(Failure::new(
            ExitStatus::Failed,
            format!("sqlite3 cannot read {}: {}", database.display(), why.trim()),
        ));
    }
    output.rewind()?;
    Ok(output)
}

/// Adds remarks on the data that `.dump` silently omits: the user version, and the rest of a text after a NUL.
fn remark_on_omissions(database: &Path, dump: &mut Dump) -> Result<(), Failure> {
    let name = |name: &str| format!("\"{}\"", name.replace('"', "\"\""));
    let (mut script, mut columns) = ("PRAGMA user_version;\n".to_owned(), Vec::new());
    for (table, stored) in dump.stored_columns() {
        let count = |column: &&str| {
            format!("count(CASE WHEN typeof({0}) = 'text' AND instr({0}, char(0)) THEN 1 END)", name(column))
        };
        script +=
            &format!("SELECT {} FROM {};\n", stored.iter().map(count).collect::<Vec<_>>().join(", "), name(table));
        columns.extend(stored.iter().map(|column| format!("column {}.{}", quoted(table), quoted(column))));
    }
    let answer = io::read_to_string(run_sqlite3(database, &script)?)?;
    let mut numbers = answer.split(['|', '\n']);
    if let Some(version) = numbers.next().filter(|version| *version != "0") {
        dump.add_remark(0, format!("PRAGMA user_version = {version}"), "left out; keep the number in a table");
    }
    for (column, count) in columns.into_iter().zip(numbers).filter(|(_, count)| *count != "0") {
        dump.add_remark(
            0,
            column,
            &format!("sqlite3 cuts a text off at its first NUL, which {count} of the rows have"),
        );
    }
    Ok(())
}
