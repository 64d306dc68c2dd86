//! The two sides of a run: servers that are given by their addresses, or that the run starts on loopback.

use super::connection::Connection;
use crate::cluster::Cluster;
use quorate::server::{Listener, ServerOptions};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;
use tokio_postgres::Config;

/// The release of PostgreSQL whose answers count.
const RELEASE: &str = "15";

/// Where the servers are. Addresses are as libpq takes them, and name a superuser.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Addresses {
    /// PostgreSQL 15 (`host=... user=...`, or an URL). Without it, the installed one is started in a temporary
    /// directory.
    #[arg(long, env = "DIFFER_POSTGRES", value_name = "ADDRESS")]
    pub postgres: Option<String>,
    /// A node of Quorate; repeat it for more nodes of one cluster. Without it, nodes are started in this process.
    #[arg(long, value_name = "ADDRESS")]
    pub quorate: Vec<String>,
    /// Nodes to start.
    #[arg(long, default_value_t = 1, conflicts_with = "quorate")]
    pub nodes: usize,
    /// A directory that this process shares with the given nodes, for backups, which SHOW BACKUPS will list. Without
    /// it, a given cluster restores from its history.
    #[arg(long, value_name = "DIRECTORY")]
    pub backups: Option<PathBuf>,
}

/// PostgreSQL and the nodes of Quorate.
pub struct Servers {
    pub(super) postgres: Config,
    pub(super) quorate: Vec<Config>,
    /// The folder of `pg_dump` and `psql`.
    pub(super) programs: PathBuf,
    pub(super) backups: Option<PathBuf>,
    _scratch: Option<Scratch>,
    own: Option<(Cluster, Vec<Listener>)>,
}

impl Servers {
    /// Starts the servers that have no address.
    ///
    /// # Errors
    /// PostgreSQL 15 is not installed, an address is malformed, or a server does not start.
    pub async fn open(addresses: &Addresses) -> Result<Servers, String> {
        let programs = programs().ok_or(format!("PostgreSQL {RELEASE} is not installed"))?;
        let scratch = if addresses.postgres.is_none() { Some(Scratch::start(&programs)?) } else { None };
        let postgres = addresses.postgres.as_ref().or(scratch.as_ref().map(|it| &it.address));
        let postgres = config(postgres.map_or("", String::as_str))?;
        let version = Connection::open(&postgres, "").await?.column("SHOW server_version").await?.concat();
        if !version.starts_with(RELEASE) {
            return Err(format!("PostgreSQL {RELEASE} is needed, and the server has {version}"));
        }
        let (mut nodes, mut backups, mut own) = (addresses.quorate.clone(), addresses.backups.clone(), None);
        if nodes.is_empty() {
            let (cluster, listeners) = start_nodes(addresses.nodes).await.map_err(|error| error.to_string())?;
            nodes
                .extend(listeners.iter().map(|it| format!("host=127.0.0.1 port={} user=root", it.local_addr().port())));
            backups.get_or_insert_with(std::env::temp_dir);
            own = Some((cluster, listeners));
        }
        let quorate = nodes.iter().map(|address| config(address)).collect::<Result<_, _>>()?;
        Ok(Servers { postgres, quorate, programs, backups, _scratch: scratch, own })
    }

    /// Stops the servers that were started.
    pub async fn close(self) {
        if let Some((cluster, _listeners)) = self.own {
            cluster.stop().await;
        }
    }
}

async fn start_nodes(count: usize) -> quorate::Result<(Cluster, Vec<Listener>)> {
    let cluster = Cluster::start(count.max(1)).await?;
    let mut listeners = Vec::new();
    for node in cluster.nodes() {
        listeners.push(Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default()).await?);
    }
    Ok((cluster, listeners))
}

fn config(address: &str) -> Result<Config, String> {
    let mut config: Config = address.parse().map_err(|error| format!("an address: {error}"))?;
    if config.get_dbname().is_none() {
        config.dbname("postgres");
    }
    Ok(config)
}

/// The folder with the programs of PostgreSQL 15: where Debian and Red Hat put it, or on the path.
pub fn programs() -> Option<PathBuf> {
    let usual = [format!("/usr/lib/postgresql/{RELEASE}/bin"), format!("/usr/pgsql-{RELEASE}/bin")].map(PathBuf::from);
    let path = std::env::var_os("PATH").unwrap_or_default();
    usual.into_iter().chain(std::env::split_paths(&path)).find(|folder| {
        let version = output(Command::new(folder.join("initdb")).arg("--version"));
        version.is_ok_and(|text| text.contains(&format!(") {RELEASE}.")))
    })
}

/// The standard output of a program that must succeed.
pub(super) fn output(command: &mut Command) -> Result<String, String> {
    let name = Path::new(command.get_program()).file_name().unwrap_or_default().display().to_string();
    let output = command.output().map_err(|error| format!("{name}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{name}: {}", String::from_utf8_lossy(&output.stderr).trim()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// A PostgreSQL server in a temporary directory. It stops when this is dropped.
struct Scratch {
    address: String,
    folder: TempDir,
    programs: PathBuf,
    /// The user that runs the server if this process runs as root, which PostgreSQL refuses.
    user: Option<u32>,
}

impl Scratch {
    fn start(programs: &Path) -> Result<Scratch, String> {
        let failed = |error: std::io::Error| format!("starting PostgreSQL: {error}");
        let id = |user: &[&str]| output(Command::new("id").arg("-u").args(user)).ok()?.trim().parse::<u32>().ok();
        let user = if id(&[]) == Some(0) { id(&["postgres"]).or_else(|| id(&["nobody"])) } else { None };
        let folder = tempfile::tempdir().map_err(failed)?;
        std::os::unix::fs::chown(folder.path(), user, None).map_err(failed)?;
        let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).map_err(failed)?.port();
        let address = format!("host=127.0.0.1 port={port} user=postgres");
        let scratch = Scratch { address, folder, programs: programs.to_owned(), user };
        scratch
            .run("initdb", &["--username=postgres", "--auth=trust", "--no-locale", "--encoding=UTF8", "--no-sync"])?;
        let options = format!("-p {port} -h 127.0.0.1 -k '' -F -c autovacuum=off -c jit=off");
        scratch.run("pg_ctl", &["start", "--wait", "--log=log", "-o", &options])?;
        Ok(scratch)
    }

    fn run(&self, program: &str, arguments: &[&str]) -> Result<String, String> {
        let mut command = Command::new(self.programs.join(program));
        command.args(arguments).current_dir(self.folder.path()).env("PGDATA", self.folder.path().join("data"));
        if let Some(user) = self.user {
            command.uid(user);
        }
        output(&mut command)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if let Err(message) = self.run("pg_ctl", &["stop", "--mode=immediate"]) {
            eprintln!("{message}");
        }
    }
}
