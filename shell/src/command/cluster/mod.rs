//! `quorate cluster`: inspects a running cluster, manages join tokens, and removes nodes. Each command is SQL sent to
//! one node, except those that must work without a quorum.
//!
//! `health.rs` is `status`, `top.rs` is `top`; `leave.rs` drains, decommissions and removes; `outage.rs` answers
//! without a quorum; `recover.rs` recovers from its loss; `init.rs` forms a cluster from a list.

mod health;
mod init;
mod leave;
pub(super) mod outage;
mod recover;
mod top;

pub(super) use init::member_list;

use super::target::OpenedTarget;
use super::{CommandContext, runtime};
use crate::client::{Column, ColumnKind, Connection, LocalNode, RowCollector, SqlError, TargetAddress, fetch};
use crate::exit::{ExitStatus, Failure};
use crate::render::{Format, Palette, Style, write_result};
use clap::{Args, Subcommand, ValueEnum};
use serde_json::{Map, Value, json};
use std::io::{self, Write};
use std::path::Path;
use tokio::runtime::Runtime;

const EXAMPLES: &str = "\
Examples:
  quorate cluster status ./n1
  quorate cluster nodes postgres://root@127.0.0.1:7432/postgres --format json
  quorate cluster token create ./n1
  quorate cluster ca ./n1 > ca.crt";

const STATUS_EXAMPLES: &str = "Examples:\n  quorate cluster status ./n1\n  quorate cluster status ./n1 --format json";
const TOP_EXAMPLES: &str = "Examples:\n  quorate cluster top ./n1\n  quorate cluster top URL --once";
const NODES_EXAMPLES: &str = "Examples:\n  quorate cluster nodes ./n1\n  quorate cluster nodes ./n1 --format csv";
const RANGES_EXAMPLES: &str = "Examples:\n  quorate cluster ranges ./n1\n  quorate cluster ranges ./n1 --format jsonl";
const DECOMMISSION_EXAMPLES: &str =
    "Examples:\n  quorate cluster decommission 3 ./n1 --wait\n  quorate cluster decommission 3 ./n1 --undo";
const REMOVE_EXAMPLES: &str = "Examples:\n  quorate cluster remove 3 ./n1\n  quorate cluster remove 3 URL";
const CA_EXAMPLES: &str = "Examples:\n  quorate cluster ca ./n1 > ca.crt\n  quorate cluster ca URL > ca.crt && \
                           psql 'host=db.example.com port=7432 user=root sslmode=verify-full sslrootcert=ca.crt'";
const TOKEN_EXAMPLES: &str = "Examples:\n  quorate cluster token create ./n1\n  quorate cluster token list ./n1\n  \
                              quorate cluster token revoke ID ./n1";
const CREATE_EXAMPLES: &str =
    "Examples:\n  quorate cluster token create ./n1\n  quorate cluster token create ./n1 --format json";
const LIST_EXAMPLES: &str =
    "Examples:\n  quorate cluster token list ./n1\n  quorate cluster token list ./n1 --format json";
const REVOKE_EXAMPLES: &str =
    "Examples:\n  quorate cluster token revoke 0k7zykhaj520 ./n1\n  quorate cluster token revoke ID URL";

const DRAIN_EXAMPLES: &str = "Examples:\n  quorate cluster drain 3 ./n1\n  quorate cluster drain 3 URL";
const FINALIZE_EXAMPLES: &str = "Examples:\n  quorate cluster finalize ./n1\n  quorate cluster finalize URL";
const SETTINGS_EXAMPLES: &str =
    "Examples:\n  quorate cluster settings ./n1\n  quorate cluster settings --set replication_factor=5 ./n1";

/// Inspect a cluster, add and remove nodes.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct ClusterArgs {
    #[command(subcommand)]
    command: ClusterSubcommand,
}

#[derive(Debug, Subcommand)]
#[command(disable_help_subcommand = true)]
enum ClusterSubcommand {
    #[command(flatten)]
    Ask(OnlineSubcommand),
    /// Print a new secret for --cluster-secret
    #[command(before_help = init::SECRET_EXAMPLES)]
    Secret,
    /// Form a cluster of the nodes that were started with --members
    ///
    /// Every listed node must be up and empty. If one is in a cluster already, nothing is changed and the exit code is 0.
    Init(init::InitArgs),
    /// After a majority is lost for good: make a stopped node a cluster of its own
    Recover(recover::RecoverArgs),
}

#[derive(Debug, Subcommand)]
#[command(disable_help_subcommand = true)]
enum OnlineSubcommand {
    /// Say whether the cluster is healthy
    #[command(before_help = STATUS_EXAMPLES)]
    Status(QueryArgs),
    /// Show load, sessions, statements and hot keys, until ^C
    #[command(before_help = TOP_EXAMPLES)]
    Top {
        /// Print one screen and exit
        #[arg(long)]
        once: bool,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// List the nodes
    #[command(before_help = NODES_EXAMPLES)]
    Nodes(QueryArgs),
    /// List the ranges
    #[command(before_help = RANGES_EXAMPLES)]
    Ranges(QueryArgs),
    /// Show or change the cluster's settings
    #[command(before_help = SETTINGS_EXAMPLES)]
    Settings {
        /// Change a setting; the value `default` resets it
        #[arg(long, value_name = "NAME=VALUE", value_parser = parse_assignment)]
        set: Vec<(String, String)>,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Stop a node gracefully, unless a range would lose its quorum; it keeps its replicas
    #[command(before_help = DRAIN_EXAMPLES)]
    Drain {
        /// The node's id, as `nodes` prints it
        node: u64,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Give the replicas of a node to others, so that it can be removed
    #[command(before_help = DECOMMISSION_EXAMPLES)]
    Decommission {
        /// The node's id, as `nodes` prints it
        node: u64,
        /// Wait until it has no replicas, then remove it
        #[arg(long)]
        wait: bool,
        /// Cancel the decommissioning
        #[arg(long, conflicts_with = "wait")]
        undo: bool,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Remove a node that will not come back: its certificate is refused from then on
    #[command(before_help = REMOVE_EXAMPLES)]
    Remove {
        /// The node's id, as `nodes` prints it
        node: u64,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Make an upgrade final that `start --hold-version` has held
    ///
    /// Every node must be up and run the new release. The previous release can neither start nor join afterwards.
    #[command(before_help = FINALIZE_EXAMPLES)]
    Finalize(QueryArgs),
    /// Print the CA certificate with which clients verify servers (sslrootcert)
    #[command(before_help = CA_EXAMPLES)]
    Ca(QueryArgs),
    /// Manage the tokens with which nodes join
    #[command(subcommand, before_help = TOKEN_EXAMPLES)]
    Token(TokenSubcommand),
}

#[derive(Debug, Subcommand)]
#[command(disable_help_subcommand = true)]
enum TokenSubcommand {
    /// Create and print a token (valid 1 h, one use)
    #[command(before_help = CREATE_EXAMPLES)]
    Create(QueryArgs),
    /// List the tokens
    #[command(before_help = LIST_EXAMPLES)]
    List(QueryArgs),
    /// Revoke a token
    #[command(before_help = REVOKE_EXAMPLES)]
    Revoke {
        /// The token's id, as `list` prints it
        id: String,
        #[command(flatten)]
        query: QueryArgs,
    },
}

#[derive(Debug, Args)]
struct QueryArgs {
    /// Data directory of a node that runs on this machine, or URL
    #[arg(env = "QUORATE_URL", hide_env_values = true)]
    target: String,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    format: ClusterOutputFormat,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum ClusterOutputFormat {
    #[default]
    Table,
    Json,
    Jsonl,
    Csv,
}

fn parse_assignment(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("name a setting and its value: retention=2h")?;
    Ok((name.trim().replace('-', "_"), value.trim().to_owned()))
}

/// `text` as a string constant of SQL.
fn quote_literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Runs the command through one node.
pub fn run(context: &CommandContext, args: ClusterArgs) -> Result<(), Failure> {
    let what = match args.command {
        ClusterSubcommand::Ask(what) => what,
        ClusterSubcommand::Secret => return init::print_secret(),
        ClusterSubcommand::Init(args) => return init::run(context, &args),
        ClusterSubcommand::Recover(args) => return recover::run(&args),
    };
    let query = what.query_args();
    if let (OnlineSubcommand::Ca(_), TargetAddress::Directory(path)) =
        (&what, TargetAddress::parse(Some(&query.target)))
    {
        return print_ca(&read_ca_certificate(&path)?, query.format);
    }
    let format = query.format;
    let runtime = runtime()?;
    let opened = open(&runtime, &query.target)?;
    let asked = async {
        let mut connection = opened.connector.connect(None).await?;
        let done = run_subcommand(connection.as_mut(), &what, format, context).await;
        connection.close().await;
        done
    };
    let done = runtime.block_on(async {
        match (&what, TargetAddress::parse(Some(&query.target))) {
            (OnlineSubcommand::Status(_) | OnlineSubcommand::Nodes(_), TargetAddress::Directory(path)) => {
                outage::await_or_report_outage(asked, &path, &what, context).await
            }
            _ => asked.await,
        }
    });
    done.and(opened.close(&runtime))
}

impl OnlineSubcommand {
    fn query_args(&self) -> &QueryArgs {
        match self {
            OnlineSubcommand::Status(query)
            | OnlineSubcommand::Nodes(query)
            | OnlineSubcommand::Ranges(query)
            | OnlineSubcommand::Ca(query) => query,
            OnlineSubcommand::Finalize(query)
            | OnlineSubcommand::Settings { query, .. }
            | OnlineSubcommand::Top { query, .. }
            | OnlineSubcommand::Drain { query, .. }
            | OnlineSubcommand::Decommission { query, .. }
            | OnlineSubcommand::Remove { query, .. } => query,
            OnlineSubcommand::Token(
                TokenSubcommand::Create(query) | TokenSubcommand::List(query) | TokenSubcommand::Revoke { query, .. },
            ) => query,
        }
    }
}

/// Connects to a running node. Unlike `quorate sql`, this never opens a directory itself.
fn open(runtime: &Runtime, text: &str) -> Result<OpenedTarget, Failure> {
    match TargetAddress::parse(Some(text)) {
        TargetAddress::Directory(path) => match LocalNode::find(&path) {
            Some(place) => OpenedTarget::connect_to_local_node(&path, &place),
            None => Err(Failure::new(ExitStatus::NoConnection, format!("no node is running in {}", path.display()))
                .with_hint(format!("Start it with: quorate start {}", path.display()))),
        },
        address => OpenedTarget::open(runtime, &address),
    }
}

async fn run_subcommand(
    connection: &mut dyn Connection,
    what: &OnlineSubcommand,
    format: ClusterOutputFormat,
    context: &CommandContext,
) -> Result<(), Failure> {
    match what {
        OnlineSubcommand::Status(_) => health::print_status(connection, format).await,
        OnlineSubcommand::Top { once, .. } => top::run(connection, *once, format, context).await,
        OnlineSubcommand::Nodes(_) => query_and_print(connection, "nodes", "SHOW NODES", format, context).await,
        OnlineSubcommand::Ranges(_) => query_and_print(connection, "ranges", "SHOW RANGES", format, context).await,
        OnlineSubcommand::Settings { set, .. } => {
            for (name, value) in set {
                fetch(
                    connection,
                    &format!("SELECT quorate.set_cluster_setting({}, {})", quote_literal(name), quote_literal(value)),
                )
                .await?;
            }
            query_and_print(connection, "settings", "SELECT * FROM quorate.cluster_settings", format, context).await
        }
        OnlineSubcommand::Drain { node, .. } => leave::drain(connection, *node, context).await,
        OnlineSubcommand::Decommission { node, undo: true, .. } => {
            leave::recommission(connection, *node, context).await
        }
        OnlineSubcommand::Decommission { node, wait, .. } => {
            leave::decommission(connection, *node, *wait, context).await
        }
        OnlineSubcommand::Remove { node, .. } => leave::remove(connection, *node, context).await,
        OnlineSubcommand::Finalize(_) => finalize_upgrade(connection, format).await,
        OnlineSubcommand::Ca(_) => {
            let rows = fetch(connection, "SELECT quorate.ca_certificate()").await?;
            print_ca(&rows.into_iter().flatten().next().flatten().unwrap_or_default(), format)
        }
        OnlineSubcommand::Token(TokenSubcommand::List(_)) => {
            query_and_print(connection, "tokens", "SELECT * FROM quorate.join_tokens", format, context).await
        }
        OnlineSubcommand::Token(TokenSubcommand::Create(_)) => create(connection, format).await,
        OnlineSubcommand::Token(TokenSubcommand::Revoke { id, .. }) => revoke_token(connection, id).await,
    }
}

async fn query(connection: &mut dyn Connection, sql: &str) -> Result<RowCollector, SqlError> {
    let mut rows = RowCollector::default();
    match connection.run(&crate::repl::qualify_with_pg_catalog(sql), &mut rows).await? {
        crate::client::ExpectedInput::Done => Ok(rows),
        crate::client::ExpectedInput::CopyIn => Err(SqlError::usage_error("the server wants data")),
    }
}

async fn query_and_print(
    connection: &mut dyn Connection,
    name: &str,
    sql: &str,
    format: ClusterOutputFormat,
    context: &CommandContext,
) -> Result<(), Failure> {
    print_rows(name, query(connection, sql).await?, format, context)
}

pub(super) fn print_rows(
    name: &str,
    rows: RowCollector,
    format: ClusterOutputFormat,
    context: &CommandContext,
) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    let style = |format| Style { format, palette: Palette::plain(), max_rows: None, width: None };
    match format {
        ClusterOutputFormat::Json => {
            let objects: Vec<Value> = rows.rows.iter().map(|row| row_to_json(&rows.columns, row)).collect();
            writeln!(out, "{}", json!({"schema": 1, name: objects}))?;
        }
        ClusterOutputFormat::Table if context.terminal.stdout => {
            let palette = Palette::new(context.terminal.color_stdout());
            write_result(&Style { palette, ..style(Format::Box) }, rows.columns, rows.rows, &mut out)?;
        }
        ClusterOutputFormat::Table => drop(write_result(&style(Format::Table), rows.columns, rows.rows, &mut out)?),
        ClusterOutputFormat::Jsonl => drop(write_result(&style(Format::Jsonl), rows.columns, rows.rows, &mut out)?),
        ClusterOutputFormat::Csv => drop(write_result(&style(Format::Csv), rows.columns, rows.rows, &mut out)?),
    }
    Ok(())
}

fn row_to_json(columns: &[Column], row: &crate::client::Row) -> Value {
    let fields = columns.iter().zip(row).map(|(column, cell)| {
        let value = match (cell.as_deref(), column.kind) {
            (None, _) => Value::Null,
            (Some(text), ColumnKind::Bool) => Value::Bool(text == "t"),
            (Some(text), ColumnKind::Number | ColumnKind::Json) => {
                serde_json::from_str(text).unwrap_or_else(|_| text.into())
            }
            (Some(text), ColumnKind::Text) => text.into(),
        };
        (column.name.clone(), value)
    });
    Value::Object(fields.collect::<Map<_, _>>())
}

/// Reads the cluster's CA certificate from a node's directory. The node need not run.
fn read_ca_certificate(directory: &Path) -> Result<String, Failure> {
    let file = directory.join("identity").join("ca.crt");
    std::fs::read_to_string(&file).map_err(|error| {
        Failure::new(ExitStatus::Failed, format!("cannot read {}: {error}", file.display()))
            .with_hint("Name the directory of a node that has been started, or a URL.")
    })
}

fn print_ca(certificate: &str, format: ClusterOutputFormat) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    match format {
        ClusterOutputFormat::Json | ClusterOutputFormat::Jsonl => {
            writeln!(out, "{}", json!({"schema": 1, "certificate": certificate}))?
        }
        ClusterOutputFormat::Table | ClusterOutputFormat::Csv => writeln!(out, "{}", certificate.trim_end())?,
    }
    Ok(())
}

async fn create(connection: &mut dyn Connection, format: ClusterOutputFormat) -> Result<(), Failure> {
    let rows = fetch(connection, "SELECT quorate.create_join_token()").await?;
    let token = rows.first().and_then(|row| row.first()).cloned().flatten().unwrap_or_default();
    let mut out = io::stdout().lock();
    match format {
        ClusterOutputFormat::Json | ClusterOutputFormat::Jsonl => {
            writeln!(out, "{}", json!({"schema": 1, "token": token}))?
        }
        ClusterOutputFormat::Table | ClusterOutputFormat::Csv => writeln!(out, "{token}")?,
    }
    Ok(())
}

async fn finalize_upgrade(connection: &mut dyn Connection, format: ClusterOutputFormat) -> Result<(), Failure> {
    let done = fetch(connection, "SELECT quorate.set_cluster_setting('cluster_version', 'newest')").await;
    let failed_with = |state| done.as_ref().is_err_and(|error| error.sqlstate.as_deref() == Some(state));
    // Servers before 0.5.0 do not know the setting.
    if failed_with("42704") {
        let message = "the upgrade cannot be finalized: the node that was asked runs an older release";
        return Err(Failure::new(ExitStatus::Failed, message).with_hint("Start every node with the new release."));
    }
    if failed_with("42501") {
        let message = "permission denied to finalize the upgrade";
        return Err(Failure::new(ExitStatus::Failed, message).with_hint("Connect as a superuser."));
    }
    done?;
    let rows = fetch(connection, "SHOW cluster_version").await?;
    let version = rows.into_iter().flatten().next().flatten().unwrap_or_default();
    let mut out = io::stdout().lock();
    match format {
        ClusterOutputFormat::Json | ClusterOutputFormat::Jsonl => {
            writeln!(out, "{}", json!({"schema": 1, "cluster_version": version.parse::<u16>().ok()}))?;
        }
        ClusterOutputFormat::Table | ClusterOutputFormat::Csv => {
            writeln!(out, "The upgrade is final. The cluster has version {version}.")?
        }
    }
    Ok(())
}

async fn revoke_token(connection: &mut dyn Connection, id: &str) -> Result<(), Failure> {
    let sql = format!("SELECT quorate.revoke_join_token({})", quote_literal(id));
    let rows = fetch(connection, &sql).await?;
    match rows.first().and_then(|row| row.first()).and_then(Option::as_deref) {
        Some("t") => Ok(()),
        _ => Err(Failure::new(ExitStatus::Failed, format!("there is no token \"{id}\" that could still be used"))
            .with_hint("quorate cluster token list TARGET")),
    }
}
