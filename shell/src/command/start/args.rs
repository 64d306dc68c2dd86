//! The flags of `quorate start`.

use crate::command::units;
use crate::command::web::HttpAddress;
use clap::Args;
use quorate::Isolation;
use quorate::error::Error;
use quorate::node::Locality;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

const EXAMPLES: &str = "\
Examples:
  quorate start ./n1                                     a new cluster, or a restart of its node
  quorate start ./n2 --join TOKEN --sql-addr 127.0.0.1:0 --node-addr 127.0.0.1:0
  quorate start /var/lib/quorate --advertise 10.0.0.1    for nodes on other machines
  quorate start ./n1 --sql-addr 0.0.0.0:7432             for clients on other machines";

/// Run a node; an empty directory becomes a new cluster.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct StartArgs {
    /// Where the node keeps its data
    #[arg(env = "QUORATE_DIR", hide_env = true)]
    pub(super) dir: PathBuf,
    /// Join the cluster that printed this token
    #[arg(long, value_name = "TOKEN", env = "QUORATE_JOIN", hide_env_values = true, help_heading = "Cluster")]
    pub(super) join: Option<String>,
    /// Join these nodes, or wait with them for `quorate cluster init`
    #[arg(
        long,
        value_name = "HOSTS",
        value_delimiter = ',',
        requires = "cluster_secret",
        env = "QUORATE_MEMBERS",
        hide_env = true,
        help_heading = "Cluster"
    )]
    pub(super) members: Vec<String>,
    /// The secret that the nodes of --members share
    ///
    /// One secret a line, as `quorate cluster secret` prints them. The file is read again for each use.
    #[arg(
        long,
        value_name = "FILE",
        requires = "members",
        env = "QUORATE_CLUSTER_SECRET",
        hide_short_help = true,
        help_heading = "Cluster"
    )]
    pub(super) cluster_secret: Option<PathBuf>,
    /// Never create a cluster: refuse an empty directory (for service files)
    #[arg(long, env = "QUORATE_EXISTING", hide_short_help = true, help_heading = "Cluster")]
    pub(super) existing: bool,
    /// Create a cluster even if nodes of another one connect to this address
    #[arg(long, conflicts_with_all = ["existing", "join", "members"], hide_short_help = true, help_heading = "Cluster")]
    pub(super) new: bool,
    /// Keep the cluster version, so that an upgrade can be rolled back
    ///
    /// Give it at the first start with a new release. The previous release can then be started again, until you run
    /// `quorate cluster finalize`. The directory remembers the hold until then.
    #[arg(long, env = "QUORATE_HOLD_VERSION", hide_short_help = true, help_heading = "Cluster")]
    pub(super) hold_version: bool,
    /// Where SQL clients connect (TCP); beyond loopback they need TLS and a password
    #[arg(
        long,
        value_name = "ADDR",
        default_value = "127.0.0.1:7432",
        env = "QUORATE_SQL_ADDR",
        help_heading = "Clients"
    )]
    pub(super) sql_addr: SocketAddr,
    /// Address of the console, /metrics, /livez and /readyz
    ///
    /// An address; `off`; or `auto`: 127.0.0.1:7480, or a free port if that is taken.
    #[arg(
        long,
        value_name = "ADDR",
        default_value = "auto",
        env = "QUORATE_HTTP_ADDR",
        hide_env = true,
        help_heading = "Clients"
    )]
    pub(super) http_addr: HttpAddress,
    /// Flags from a file [default: DIR/quorate.toml]
    ///
    /// The file's keys are the long names of flags. Flags override the environment, which overrides the file.
    #[arg(long, value_name = "FILE", env = "QUORATE_CONFIG", hide_short_help = true)]
    pub(super) config: Option<PathBuf>,
    /// Names of the server in its certificate
    ///
    /// Host names and addresses that clients connect to, including those of a load balancer. The machine's own are
    /// always included.
    #[arg(
        long,
        value_name = "NAME",
        value_delimiter = ',',
        env = "QUORATE_SQL_NAME",
        help_heading = "Clients",
        hide_short_help = true
    )]
    pub(super) sql_name: Vec<String>,
    /// Your own server certificate (PEM)
    ///
    /// Followed by any intermediate certificates. It and its key are reloaded when they change.
    #[arg(
        long,
        value_name = "FILE",
        requires = "sql_key",
        env = "QUORATE_SQL_CERT",
        help_heading = "Clients",
        hide_short_help = true
    )]
    pub(super) sql_cert: Option<PathBuf>,
    /// The key of --sql-cert
    #[arg(
        long,
        value_name = "FILE",
        requires = "sql_cert",
        env = "QUORATE_SQL_KEY",
        help_heading = "Clients",
        hide_short_help = true
    )]
    pub(super) sql_key: Option<PathBuf>,
    /// Authorities whose certificates identify clients (PEM)
    ///
    /// The access rules say which clients need a certificate. The file is reloaded when it changes.
    #[arg(long, value_name = "FILE", env = "QUORATE_SQL_CLIENT_CA", help_heading = "Clients", hide_short_help = true)]
    pub(super) sql_client_ca: Option<PathBuf>,
    /// The revocation lists of --sql-client-ca (PEM)
    #[arg(
        long,
        value_name = "FILE",
        requires = "sql_client_ca",
        env = "QUORATE_SQL_CLIENT_CRL",
        help_heading = "Clients",
        hide_short_help = true
    )]
    pub(super) sql_client_crl: Option<PathBuf>,
    /// A second SQL port, for load balancers that send the PROXY protocol (version 2)
    #[arg(
        long,
        value_name = "ADDR",
        requires = "sql_proxy_from",
        env = "QUORATE_SQL_PROXY_ADDR",
        help_heading = "Clients",
        hide_short_help = true
    )]
    pub(super) sql_proxy_addr: Option<SocketAddr>,
    /// The load balancers that may connect to --sql-proxy-addr: 10.0.0.9,10.0.1.0/28
    #[arg(
        long,
        value_name = "NETWORKS",
        value_delimiter = ',',
        requires = "sql_proxy_addr",
        env = "QUORATE_SQL_PROXY_FROM",
        help_heading = "Clients",
        hide_short_help = true
    )]
    pub(super) sql_proxy_from: Vec<String>,
    /// Ask for passwords on loopback, too
    #[arg(long, env = "QUORATE_REQUIRE_PASSWORD", help_heading = "Clients")]
    pub(super) require_password: bool,
    /// Ask for no passwords although the cluster requires them, to replace a lost one; on loopback only
    #[arg(long, conflicts_with = "require_password", hide_short_help = true, help_heading = "Clients")]
    pub(super) trust_loopback: bool,
    /// Where other nodes connect (UDP)
    #[arg(
        long,
        value_name = "ADDR",
        default_value = "127.0.0.1:7433",
        env = "QUORATE_NODE_ADDR",
        help_heading = "Cluster"
    )]
    pub(super) node_addr: SocketAddr,
    /// Where other machines reach this node; it then listens on all interfaces
    #[arg(long, value_name = "HOST[:PORT]", env = "QUORATE_ADVERTISE", help_heading = "Cluster")]
    pub(super) advertise: Option<String>,
    /// Memory for the whole node [default: that of the machine or container]
    ///
    /// The cache, memtables, plans, statements and transactions get shares of it. At least 128MiB.
    #[arg(
        long,
        value_name = "SIZE",
        value_parser = units::parse_byte_size,
        env = "QUORATE_MAX_MEMORY",
        help_heading = "Memory and disk"
    )]
    pub(super) max_memory: Option<u64>,
    /// Memory for cached rows and blocks [default: up to 1/4 of --max-memory]
    #[arg(
        long,
        value_name = "SIZE",
        value_parser = units::parse_byte_size,
        env = "QUORATE_CACHE",
        hide_short_help = true,
        help_heading = "Memory and disk"
    )]
    pub(super) cache: Option<u64>,
    /// Failure domains, largest first: region=eu,zone=a
    #[arg(long, value_name = "TIERS", value_parser = parse_locality, env = "QUORATE_LOCALITY", help_heading = "Cluster")]
    pub(super) locality: Option<Locality>,
    /// New addresses of the other nodes, if all addresses have changed
    #[arg(
        long,
        value_name = "ID=HOST:PORT",
        value_delimiter = ',',
        value_parser = parse_peer,
        env = "QUORATE_PEER",
        hide_short_help = true,
        help_heading = "Cluster"
    )]
    pub(super) peer: Vec<(u64, String)>,
    /// How long changed and deleted rows are kept (1h)
    ///
    /// For AS OF SYSTEM TIME. Sets the cluster's value if it has none yet; `quorate cluster settings` changes it.
    #[arg(
        long,
        value_name = "TIME",
        value_parser = units::parse_duration,
        env = "QUORATE_RETENTION",
        help_heading = "Settings of the whole cluster",
        hide_short_help = true
    )]
    pub(super) retention: Option<Duration>,
    /// Time without heartbeats after which a node counts as dead (5min)
    ///
    /// Sets the cluster's value if it has none yet; `quorate cluster settings` changes it.
    #[arg(
        long,
        value_name = "TIME",
        value_parser = units::parse_duration,
        env = "QUORATE_DEAD_NODE_TIMEOUT",
        hide_short_help = true,
        help_heading = "Settings of the whole cluster"
    )]
    pub(super) dead_node_timeout: Option<Duration>,
    /// Isolation level of new sessions (serializable)
    ///
    /// serializable, repeatable-read, or read-committed for applications that never retry. Settings of databases and roles override it.
    /// Sets the cluster's value if it has none yet; `quorate cluster settings` changes it.
    #[arg(
        long,
        value_name = "LEVEL",
        value_parser = units::parse_isolation,
        env = "QUORATE_DEFAULT_TRANSACTION_ISOLATION",
        hide_short_help = true,
        help_heading = "Settings of the whole cluster"
    )]
    pub(super) default_transaction_isolation: Option<Isolation>,
    /// Memory for the writes of open transactions [default: 1/8 of --max-memory; without that flag, at least 2GiB or half]
    #[arg(
        long,
        value_name = "SIZE",
        value_parser = units::parse_byte_size,
        env = "QUORATE_TXN_MEMORY",
        hide_short_help = true,
        help_heading = "Memory and disk"
    )]
    pub(super) txn_memory: Option<u64>,
    /// Memory for sorts, joins and groups [default: 1/4 of --max-memory]
    #[arg(
        long,
        value_name = "SIZE",
        value_parser = units::parse_byte_size,
        env = "QUORATE_QUERY_MEMORY",
        hide_short_help = true,
        help_heading = "Memory and disk"
    )]
    pub(super) query_memory: Option<u64>,
    /// Disk for sorts, joins and groups that do not fit in memory
    #[arg(
        long,
        value_name = "SIZE",
        default_value = "32GiB",
        value_parser = units::parse_byte_size,
        env = "QUORATE_QUERY_DISK",
        hide_short_help = true,
        help_heading = "Memory and disk"
    )]
    pub(super) query_disk: u64,
    /// Limit of SQL sessions; the last three are for superusers
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1000,
        env = "QUORATE_MAX_CONNECTIONS",
        help_heading = "Clients",
        hide_short_help = true
    )]
    pub(super) max_connections: usize,
    /// Running statements beyond which new transactions wait; 0 for no limit [default: 16 for each processor]
    #[arg(long, value_name = "N", env = "QUORATE_MAX_RUNNING", hide_short_help = true, help_heading = "Clients")]
    pub(super) max_running: Option<usize>,
}

fn parse_locality(text: &str) -> Result<Locality, String> {
    text.parse().map_err(|error: Error| error.hint().unwrap_or(error.message()).to_owned())
}

/// The host is looked up later, so that a name server that is down does not count as wrong usage.
fn parse_peer(text: &str) -> Result<(u64, String), &'static str> {
    let parts = text.split_once('=').and_then(|(id, address)| Some((id.parse().ok()?, address)));
    let has_port = |address: &str| address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    let (id, address) =
        parts.filter(|(_, address)| has_port(address)).ok_or("name a node and its address: 2=10.0.0.2:7433")?;
    Ok((id, address.to_owned()))
}
