//! `quorate backup list`, `verify` and `expire`: this process opens the store itself.

use super::super::cluster::{ClusterOutputFormat, print_rows};
use super::super::target::OpenedTarget;
use super::super::units::pluralize;
use super::super::{CommandContext, runtime, units};
use super::statement::StatementBuilder;
use super::store::StoreFlags;
use crate::client::{Column, ColumnKind, RowCollector, SqlError, TargetAddress};
use crate::exit::{ExitStatus, Failure};
use clap::Args;
use indicatif::HumanBytes;
use quorate::IntoValue as _;
use quorate::backup::{RestoreOptions, Store, Window};
use quorate::sql::types::TypeContext;
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};
use tokio::runtime::Runtime;

const LIST_EXAMPLES: &str =
    "Examples:\n  quorate backup list ./saved\n  quorate backup list s3://bucket/bank --format json";
const VERIFY_EXAMPLES: &str =
    "Examples:\n  quorate backup verify ./saved\n  quorate backup verify ./saved --key-file key --deep";
const EXPIRE_EXAMPLES: &str =
    "Examples:\n  quorate backup expire ./saved --keep 14d\n  quorate backup expire s3://bucket/bank --keep 12h";

#[derive(Debug, Args)]
#[command(before_help = LIST_EXAMPLES)]
pub(super) struct ListArgs {
    /// Directory, or s3://BUCKET/PREFIX
    dest: String,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    format: ClusterOutputFormat,
    #[command(flatten)]
    store: StoreFlags,
}

#[derive(Debug, Args)]
#[command(before_help = VERIFY_EXAMPLES)]
pub(super) struct VerifyArgs {
    /// Directory, or s3://BUCKET/PREFIX
    dest: String,
    /// Also restore into a temporary directory, and check the result
    #[arg(long)]
    deep: bool,
    #[command(flatten)]
    store: StoreFlags,
}

#[derive(Debug, Args)]
#[command(before_help = EXPIRE_EXAMPLES)]
pub(super) struct ExpireArgs {
    /// Directory, or s3://BUCKET/PREFIX
    dest: String,
    /// Keep this period restorable; the newest backup is always kept
    #[arg(long, value_name = "TIME", value_parser = units::parse_duration)]
    keep: Duration,
    #[command(flatten)]
    store: StoreFlags,
}

fn to_failure(error: quorate::Error) -> Failure {
    SqlError::from_session_error(&error).into()
}

pub(super) fn list(context: &CommandContext, args: &ListArgs) -> Result<(), Failure> {
    let store = args.store.open_store(&args.dest, None)?;
    let windows = runtime()?.block_on(store.list()).map_err(to_failure)?;
    let number = |name: &str| Column { kind: ColumnKind::Number, ..Column::text(name) };
    let columns = vec![
        Column::text("source"),
        number("first_id"),
        Column::text("first_time"),
        number("last_id"),
        Column::text("last_time"),
        number("layers"),
        number("bytes"),
    ];
    let time = |time: SystemTime| time.into_value().to_text(&TypeContext::default());
    let row = |it: Window| {
        let ends = [it.first_id.to_string(), time(it.first_time), it.last_id.to_string(), time(it.last_time)];
        [it.source].into_iter().chain(ends).chain([it.layers.to_string(), it.bytes.to_string()]).map(Some).collect()
    };
    print_rows("backups", RowCollector { columns, rows: windows.into_iter().map(row).collect() }, args.format, context)
}

pub(super) fn verify(context: &CommandContext, args: &VerifyArgs) -> Result<(), Failure> {
    let (store, runtime, bar) = (args.store.open_store(&args.dest, None)?, runtime()?, context.progress_bar("verify"));
    let found = runtime.block_on(store.verify(|done, total| {
        bar.set_length(total);
        bar.set_position(done);
    }));
    bar.finish_and_clear();
    let found = found.map_err(to_failure)?;
    if !found.problems.is_empty() {
        return Err(Failure::new(ExitStatus::CheckFailed, found.problems.join("\n"))
            .with_hint("The moments that need these objects cannot be restored. Take a new backup with --full."));
    }
    let (backups, rows) = (pluralize(found.manifests, "backup"), pluralize(found.rows, "version"));
    context.print_progress(&format!("Sound: {backups}, {rows} of rows, {}.", HumanBytes(found.bytes)));
    if args.deep {
        let windows = runtime.block_on(store.list()).map_err(to_failure)?;
        for source in windows.into_iter().map(|window| window.source).collect::<BTreeSet<_>>() {
            restore_and_check(context, &runtime, &store, &source)?;
            context.print_progress(&format!("The newest backup of source {source} was restored and checked."));
        }
    }
    Ok(())
}

fn restore_and_check(context: &CommandContext, runtime: &Runtime, store: &Store, source: &str) -> Result<(), Failure> {
    let sql = RestoreOptions::default().source(source).sql(store).map_err(to_failure)?;
    let folder = tempfile::tempdir()?;
    let opened = OpenedTarget::open(runtime, &TargetAddress::Directory(folder.path().to_owned()))?;
    let run = |label, sql| {
        let statement = StatementBuilder { label, sql, database: None, relay: None };
        runtime.block_on(statement.run(context, opened.connector.as_ref()))
    };
    let findings = run("restore", sql).and_then(|_| run("check", "CHECK CLUSTER".to_owned()));
    opened.close(runtime)?;
    let findings = findings?;
    super::check::fail_on_findings(&findings)
        .or_else(|failure| print_rows("findings", findings, ClusterOutputFormat::Table, context).and(Err(failure)))
}

pub(super) fn expire(context: &CommandContext, args: &ExpireArgs) -> Result<(), Failure> {
    let gone = runtime()?.block_on(args.store.open_store(&args.dest, None)?.expire(args.keep)).map_err(to_failure)?;
    context.print_progress(&format!(
        "Deleted {} manifests and {} pieces: {}.",
        gone.manifests,
        gone.pieces,
        HumanBytes(gone.bytes)
    ));
    Ok(())
}
