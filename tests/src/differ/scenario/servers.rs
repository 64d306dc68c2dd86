//! The two sides of a run: servers that are given by their addresses, or that the run starts on loopback.

use super::connection::Connection;
use crate::cluster::Cluster;
use crate::postgres::{PostgresDirectory, PostgresServer, RELEASE, programs};
use quorate::server::{Listener, ServerOptions};
use std::path::PathBuf;
use tokio_postgres::Config;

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
    _scratch: Option<PostgresServer>,
    own: Option<(Cluster, Vec<Listener>)>,
}

impl Servers {
    /// Starts the servers that have no address.
    ///
    /// # Errors
    /// PostgreSQL 15 is not installed, an address is malformed, or a server does not start.
    pub async fn open(addresses: &Addresses) -> Result<Servers, String> {
        let programs = programs().ok_or(format!("PostgreSQL {RELEASE} is not installed"))?;
        let scratch = addresses
            .postgres
            .is_none()
            .then(|| PostgresDirectory::create(&programs, "C")?.start(&["wal_level=logical"]))
            .transpose()?;
        let postgres = addresses.postgres.clone().or(scratch.as_ref().map(PostgresServer::address));
        let postgres = config(&postgres.unwrap_or_default())?;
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

    /// Runs a statement on Quorate's first node.
    pub(crate) async fn on_quorate(&self, sql: &str) -> Result<(), String> {
        Connection::open(&self.quorate[0], "").await?.rows(sql).await.map(drop)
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
