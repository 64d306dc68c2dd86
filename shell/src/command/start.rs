//! `quorate start`: one node, until it is told to stop.
//!
//! ```text
//!   check ports ─► Node::start ─► SQL listener ─► announce ─► print how to reach it and how others join
//!                                                 (waits until a majority of the nodes runs)
//!   SIGTERM, SIGINT ─► refuse new sessions ─► let transactions finish ─► hand leaderships over ─► exit 0
//!        again      ─► exit 6                            the node stops itself ─► exit 7
//! ```
//! With `--members`, an empty node first waits for its cluster.
//! A node that has lost data stops and starts again within the process, until it has rejoined its cluster.
//! `quorate cluster drain` has the effect of the first signal. SIGHUP has none.

use super::advertise::{self, host_name, host_of, listening, resolve};
use super::cluster::{member_list, outage};
use super::console::KeyFile;
use super::founding::{self, ExpectedDirectory, FoundingGuard};
use super::signals::Signals;
use super::web::HttpAddress;
use super::{CommandContext, runtime, units};
use crate::client::NodeFile;
use crate::exit::{Exit, Failure};
use crate::terminal::tell;
use clap::Args;
use quorate::Isolation;
use quorate::error::{Error, ErrorKind, SqlState};
use quorate::http::HttpListener;
use quorate::node::{ClusterSettings, JoinToken, Locality, MemberList, MemoryBudget, Network, Node, NodeOptions};
use quorate::server::{Listener, ServerOptions, raise_file_limit};
use std::io::Write;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::path::PathBuf;
use std::time::Duration;

const EXAMPLES: &str = "\
Examples:
  quorate start ./n1                                     a new cluster, or an old node again
  quorate start ./n2 --join TOKEN --sql-addr 127.0.0.1:0 --node-addr 127.0.0.1:0
  quorate start /var/lib/quorate --advertise 10.0.0.1    other nodes reach it
  quorate start ./n1 --sql-addr 0.0.0.0:7432             clients, too, with TLS and passwords";

/// How long open transactions may go on when the node is asked to stop.
const GRACE_PERIOD: Duration = Duration::from_secs(10);
/// Time without a majority after which the node reports that it is waiting.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(3);
/// Time for sessions to receive the reason why the node stopped itself.
const LAST_WORDS: Duration = Duration::from_millis(500);
/// Time for blocking tasks after the node has ended; the look-up of a name may hang for much longer.
const LAST_LOOK_UP: Duration = Duration::from_millis(500);

/// Run a node; an empty directory becomes a new cluster.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct StartArgs {
    /// Where the node keeps its data
    #[arg(env = "QUORATE_DIR", hide_env = true)]
    dir: PathBuf,
    /// Join the cluster that printed this token
    #[arg(long, value_name = "TOKEN", env = "QUORATE_JOIN", hide_env_values = true)]
    join: Option<String>,
    /// Join these nodes, or wait with them for `quorate cluster init`
    #[arg(
        long,
        value_name = "HOSTS",
        value_delimiter = ',',
        requires = "cluster_secret",
        env = "QUORATE_MEMBERS",
        hide_env = true
    )]
    members: Vec<String>,
    /// The secret that the nodes of --members share
    ///
    /// One secret a line, as `quorate cluster secret` prints them. The file is read again for each use.
    #[arg(long, value_name = "FILE", requires = "members", env = "QUORATE_CLUSTER_SECRET", hide_short_help = true)]
    cluster_secret: Option<PathBuf>,
    /// Never create a cluster: refuse an empty directory (for service files)
    #[arg(long, env = "QUORATE_EXISTING", hide_short_help = true)]
    existing: bool,
    /// Create a cluster although nodes of another one dial this address
    #[arg(long, conflicts_with_all = ["existing", "join", "members"], hide_short_help = true)]
    new: bool,
    /// Hold the cluster version, so that an upgrade can be taken back
    ///
    /// Give it at the first start with a new release. The previous release can then be started again, until you run
    /// `quorate cluster finalize`. The directory remembers the hold until then.
    #[arg(long, env = "QUORATE_HOLD_VERSION", hide_short_help = true)]
    hold_version: bool,
    /// Where SQL clients connect (TCP); beyond loopback they need TLS and a password
    #[arg(long, default_value = "127.0.0.1:7432", env = "QUORATE_SQL_ADDR")]
    sql_addr: SocketAddr,
    /// Console, /metrics, /livez and /readyz
    ///
    /// An address; `off`; or `auto`: 127.0.0.1:7480, or a free port if that is taken.
    #[arg(long, value_name = "ADDR", default_value = "auto", env = "QUORATE_HTTP_ADDR", hide_env = true)]
    http_addr: HttpAddress,
    /// Flags from a file [default: DIR/quorate.toml]
    ///
    /// Its keys are the long names of flags. Flags override the environment, which overrides the file.
    #[arg(long, value_name = "FILE", env = "QUORATE_CONFIG", hide_short_help = true)]
    config: Option<PathBuf>,
    /// Names of the server in its certificate
    ///
    /// Host names and addresses that clients connect to, including those of a load balancer. The machine's own are
    /// always included.
    #[arg(long, value_name = "NAME", value_delimiter = ',', env = "QUORATE_SQL_NAME")]
    sql_name: Vec<String>,
    /// Your own server certificate (PEM)
    ///
    /// Followed by any intermediate certificates. It and its key are reloaded when they change.
    #[arg(long, value_name = "FILE", requires = "sql_key", env = "QUORATE_SQL_CERT")]
    sql_cert: Option<PathBuf>,
    /// The key of --sql-cert
    #[arg(long, value_name = "FILE", requires = "sql_cert", env = "QUORATE_SQL_KEY")]
    sql_key: Option<PathBuf>,
    /// Ask for passwords on loopback, too
    #[arg(long, env = "QUORATE_REQUIRE_PASSWORD")]
    require_password: bool,
    /// Ask for no passwords although the cluster requires them, to replace a lost one; on loopback only
    #[arg(long, conflicts_with = "require_password", hide_short_help = true)]
    trust_loopback: bool,
    /// Where other nodes connect (UDP)
    #[arg(long, default_value = "127.0.0.1:7433", env = "QUORATE_NODE_ADDR")]
    node_addr: SocketAddr,
    /// Name or address that other nodes are told; also listens on all interfaces
    #[arg(long, value_name = "HOST[:PORT]", env = "QUORATE_ADVERTISE")]
    advertise: Option<String>,
    /// Memory for the whole node [default: that of the machine or container]
    ///
    /// The cache, memtables, plans, statements and transactions get shares of it. At least 128MiB.
    #[arg(long, value_name = "SIZE", value_parser = units::size, env = "QUORATE_MAX_MEMORY")]
    max_memory: Option<u64>,
    /// Size of the timestamp cache [default: up to 1/4 of --max-memory]
    #[arg(long, value_name = "SIZE", value_parser = units::size, env = "QUORATE_CACHE", hide_short_help = true)]
    cache: Option<u64>,
    /// Failure domains, largest first: region=eu,zone=a
    #[arg(long, value_name = "TIERS", value_parser = locality, env = "QUORATE_LOCALITY")]
    locality: Option<Locality>,
    /// New addresses of members, if all have moved
    #[arg(long, value_name = "ID=HOST:PORT", value_delimiter = ',', value_parser = peer, env = "QUORATE_PEER", hide_short_help = true)]
    peer: Vec<(u64, SocketAddr)>,
    /// How long changed and deleted rows are kept (1h)
    ///
    /// For AS OF SYSTEM TIME. Sets the cluster's value if it has none yet; `quorate cluster settings` changes it.
    #[arg(long, value_name = "TIME", value_parser = units::duration, env = "QUORATE_RETENTION")]
    retention: Option<Duration>,
    /// Silence after which a node counts as dead (5min)
    ///
    /// Sets the cluster's value if it has none yet; `quorate cluster settings` changes it.
    #[arg(long, value_name = "TIME", value_parser = units::duration, env = "QUORATE_DEAD_NODE_TIMEOUT", hide_short_help = true)]
    dead_node_timeout: Option<Duration>,
    /// Isolation level of new sessions (serializable)
    ///
    /// serializable, repeatable-read, or read-committed for applications that never retry. Settings of databases and roles override it.
    /// Sets the cluster's value if it has none yet; `quorate cluster settings` changes it.
    #[arg(long, value_name = "LEVEL", value_parser = units::isolation, env = "QUORATE_DEFAULT_TRANSACTION_ISOLATION", hide_short_help = true)]
    default_transaction_isolation: Option<Isolation>,
    /// Memory for the writes of open transactions [default: 1/8 of --max-memory; without that flag, at least 2GiB or half]
    #[arg(long, value_name = "SIZE", value_parser = units::size, env = "QUORATE_TXN_MEMORY", hide_short_help = true)]
    txn_memory: Option<u64>,
    /// Memory for sorts, joins and groups [default: 1/4 of --max-memory]
    #[arg(long, value_name = "SIZE", value_parser = units::size, env = "QUORATE_QUERY_MEMORY", hide_short_help = true)]
    query_memory: Option<u64>,
    /// Disk for sorts, joins and groups that do not fit in memory
    #[arg(long, value_name = "SIZE", default_value = "32GiB", value_parser = units::size, env = "QUORATE_QUERY_DISK", hide_short_help = true)]
    query_disk: u64,
    /// Limit of SQL sessions; the last three are for superusers
    #[arg(long, value_name = "N", default_value_t = 1000, env = "QUORATE_MAX_CONNECTIONS")]
    max_connections: usize,
    /// Running statements beyond which new transactions wait; 0 for no limit [default: 16 for each processor]
    #[arg(long, value_name = "N", env = "QUORATE_MAX_RUNNING", hide_short_help = true)]
    max_running: Option<usize>,
}

fn locality(text: &str) -> Result<Locality, String> {
    text.parse().map_err(|error: Error| error.hint().unwrap_or(error.message()).to_owned())
}

fn peer(text: &str) -> Result<(u64, SocketAddr), String> {
    let parts = text.split_once('=').and_then(|(id, address)| Some((id.parse().ok()?, address)));
    let (id, address) = parts.ok_or("name a node and its address: 2=10.0.0.2:7433")?;
    let found = address.to_socket_addrs().map_err(|error| error.to_string())?.next();
    Ok((id, found.ok_or("no such host")?))
}

impl StartArgs {
    /// The advertised `HOST:PORT` of a node that listens on `bound`, unless the host is given by its address.
    fn name(&self, bound: SocketAddr) -> Option<String> {
        advertise::name(self.advertise.as_deref()?, bound.port())
    }

    /// The node's network, given the address of `--advertise`.
    fn network(&self, advertised: Option<SocketAddr>) -> Network {
        let found = self.advertise.as_deref().zip(advertised);
        let advertised = found.map(|(text, found)| advertise::announced(text, found, self.node_addr, &self.members));
        let listen = advertised.map_or(self.node_addr, |advertised| listening(self.node_addr, advertised));
        Network { listen, advertise: advertised.into_iter().collect() }
    }

    fn list(&self) -> Result<Option<MemberList>, Failure> {
        let Some(secret) = &self.cluster_secret else { return Ok(None) };
        Ok(Some(member_list(&self.members, secret)?.known_as(self.name(self.node_addr))))
    }

    fn budget(&self) -> MemoryBudget {
        let shares = self.max_memory.map_or_else(MemoryBudget::of_machine, MemoryBudget::of);
        shares.with(self.cache, self.query_memory, self.txn_memory)
    }

    fn expected(&self) -> ExpectedDirectory {
        match () {
            () if self.new => ExpectedDirectory::New,
            () if self.join.is_some() || !self.members.is_empty() => ExpectedDirectory::Joining,
            () if self.existing => ExpectedDirectory::Existing,
            () => ExpectedDirectory::Either,
        }
    }

    fn options(&self) -> Result<NodeOptions, Failure> {
        if self.trust_loopback && !self.sql_addr.ip().is_loopback() {
            return Err(Failure::new(Exit::Usage, "--trust-loopback needs a loopback address as --sql-addr"));
        }
        if self.budget().total < MemoryBudget::LEAST {
            let message = format!("--max-memory must be at least {}MiB", MemoryBudget::LEAST >> 20);
            return Err(Failure::new(Exit::Usage, message));
        }
        let mut options = NodeOptions::directory(&self.dir);
        // With a list the node waits for its name, in `start_node`.
        if self.members.is_empty() || self.advertise.is_none() {
            let advertised = self.advertise.as_deref().map(|text| resolve(text, self.node_addr.port())).transpose()?;
            options = options.with_network(self.network(advertised));
        }
        let (retention, dead_node_timeout) = (self.retention, self.dead_node_timeout);
        options.cluster = ClusterSettings { retention, dead_node_timeout, ..ClusterSettings::default() };
        options.cluster.check().map_err(|error| Failure { exit: Exit::Usage, ..Failure::of_start(&error) })?;
        options.locality = self.locality.clone().unwrap_or_default();
        options.peers = self.peer.iter().copied().collect();
        if let Some(text) = &self.join {
            let token: JoinToken = text.trim().parse().map_err(|error| {
                Failure::new(Exit::Usage, format!("the join token cannot be used: {error}"))
                    .with_hint("Copy the whole line that `quorate start` or `quorate cluster token create` prints.")
            })?;
            options = options.joining(token);
        }
        Ok(options)
    }
}

impl StartArgs {
    fn server_options(&self) -> ServerOptions {
        let host = host_name();
        let options = ServerOptions::default().with_max_connections(self.max_connections).with_names(&self.sql_name);
        let others = ["localhost", host.as_str()].into_iter().chain(self.advertise.as_deref().map(host_of));
        let mut options = others.fold(options, ServerOptions::with_likely_name);
        options.require_passwords = self.require_password;
        options.trust_loopback = self.trust_loopback;
        match (&self.sql_cert, &self.sql_key) {
            (Some(certificate), Some(key)) => options.with_certificate(certificate, key),
            _ => options,
        }
    }

    /// The SQL address that is printed for clients.
    fn reached(&self, sql: SocketAddr) -> String {
        if !sql.ip().is_unspecified() {
            return sql.to_string();
        }
        let named = self.sql_name.iter().find(|name| !name.starts_with('*')).cloned();
        let host = named.or_else(|| self.advertise.as_deref().map(|text| host_of(text).to_owned()));
        match host.unwrap_or_else(host_name) {
            none if none.is_empty() => sql.to_string(),
            ip if ip.contains(':') => format!("[{ip}]:{}", sql.port()),
            host => format!("{host}:{}", sql.port()),
        }
    }
}

/// Runs the node.
pub fn run(context: &CommandContext, args: StartArgs) -> Result<(), Failure> {
    let (options, list) = (args.options()?, args.list()?);
    check_ports(&args, &options)?;
    check_certificate(&args)?;
    let guard = founding::check(&args.dir, args.expected())?;
    let clients = raise_file_limit();
    if clients < args.max_connections {
        tracing::warn!(
            "the limit on open files allows fewer than {clients} connections; raise it (ulimit -Hn, LimitNOFILE)"
        );
    }
    let budget = args.budget();
    let has_own_limits = args.cache.or(args.query_memory).or(args.txn_memory).is_some();
    if has_own_limits
        && budget.is_overdrawn()
        && (args.max_memory.is_some() || !MemoryBudget::of_machine().is_overdrawn())
    {
        let total = budget.total >> 20;
        tracing::warn!(
            "with this --cache, --query-memory and --txn-memory the node may need more than its {total} MiB"
        );
    }
    let keeping = crate::allocator::keep_within(budget.total);
    let runtime = runtime()?;
    runtime.spawn(keeping);
    let served = runtime.block_on(serve(context, &args, options, list.as_ref(), guard));
    runtime.shutdown_timeout(LAST_LOOK_UP);
    served
}

/// Fails if a port is taken, before anything is written to the directory.
fn check_ports(args: &StartArgs, options: &NodeOptions) -> Result<(), Failure> {
    let taken = |what: &str, flag: &str, address: SocketAddr, error: std::io::Error| {
        let why = match error.kind() {
            std::io::ErrorKind::AddrInUse => "the port is taken".to_owned(),
            _ => error.to_string(),
        };
        let any = SocketAddr::new(address.ip(), 0);
        Failure::new(Exit::Failed, format!("cannot listen for {what} on {address}: {why}")).with_hint(format!(
            "Choose another with {flag} ({flag} {any} takes a free port), or stop the program that uses it, \
             which may be a node or a demo that still runs."
        ))
    };
    std::net::TcpListener::bind(args.sql_addr)
        .map_err(|error| taken("SQL clients", "--sql-addr", args.sql_addr, error))?;
    if let HttpAddress::At(address) = args.http_addr {
        std::net::TcpListener::bind(address).map_err(|error| taken("HTTP", "--http-addr", address, error))?;
    }
    if let Some(network) = &options.network {
        std::net::UdpSocket::bind(network.listen)
            .map_err(|error| taken("nodes", "--node-addr", network.listen, error))?;
    }
    Ok(())
}

/// Fails if a file of the certificate cannot be read, before anything is written to the directory.
fn check_certificate(args: &StartArgs) -> Result<(), Failure> {
    args.sql_cert.iter().chain(&args.sql_key).try_for_each(|path| {
        let failed = |error| Failure::new(Exit::Failed, format!("cannot read {}: {error}", path.display()));
        std::fs::File::open(path).map(drop).map_err(failed)
    })
}

async fn serve(
    context: &CommandContext,
    args: &StartArgs,
    options: NodeOptions,
    list: Option<&MemberList>,
    guard: FoundingGuard,
) -> Result<(), Failure> {
    let mut signals = Signals::listen()?;
    while run_node(context, args, options.clone(), list, guard, &mut signals).await? == End::Restart {}
    Ok(())
}

#[derive(PartialEq, Eq)]
enum End {
    Drained,
    /// See [`Node::wants_restart`].
    Restart,
}

/// Starts the node. With a list that may take any time, during which health checks are answered.
async fn start_node(args: &StartArgs, mut options: NodeOptions, list: Option<&MemberList>) -> Result<Node, Failure> {
    let starting = async {
        if let (None, Some(text)) = (&options.network, &args.advertise) {
            options.network =
                Some(args.network(Some(advertise::resolve_with_retries(text, args.node_addr.port()).await)));
        }
        match list {
            Some(list) => Node::start_listed(options, args.budget(), list, args.hold_version).await,
            None if args.hold_version => Node::start_held(options, args.budget()).await,
            None => Node::start_within(options, args.budget()).await,
        }
    };
    tokio::select! {
        started = starting => started.map_err(|error| Failure::of_start(&error)),
        Err(failure) = args.http_addr.listen_while_starting(), if list.is_some() => Err(failure),
    }
}

async fn run_node(
    context: &CommandContext,
    args: &StartArgs,
    options: NodeOptions,
    list: Option<&MemberList>,
    guard: FoundingGuard,
    signals: &mut Signals,
) -> Result<End, Failure> {
    let node = tokio::select! {
        started = start_node(args, options, list) => started?,
        // A node that waits for its cluster has nothing to drain.
        () = signals.next() => return list.map(|_| End::Drained).ok_or(Failure::told(Exit::NotDrained)),
    };
    node.known_as(node.node_address().and_then(|bound| args.name(bound)));
    if let Some(level) = args.default_transaction_isolation {
        node.offer_default_isolation(level);
    }
    let (listener, http) = match listen(args, &node, guard).await {
        Ok(listeners) => listeners,
        Err(failure) => return stop(&node, failure).await,
    };
    let sql = listener.local_addr();
    let _key = KeyFile::write(&args.dir, http.as_ref().map(HttpListener::key))?;
    let file = NodeFile::write(&args.dir, sql)?;
    let served = tokio::select! {
        Err(failure) = introduce(context, args, &node, &listener, http.as_ref()) => Err(failure),
        Err(failure) = guard.watch(&node, &args.dir, founding::WATCH_PERIOD) => Err(failure),
        never = outage::publish(&node, &args.dir) => match never {},
        () = node.draining() => Ok(()),
        why = node.failed() => Err(Failure::of_stop(&why)),
        () = signals.next() => Ok(()),
    };
    if let Err(failure) = served {
        // Sessions are told why before the process ends.
        drop(http);
        listener.shutdown(LAST_WORDS).await;
        return stop(&node, failure).await;
    }
    let drained = tokio::select! {
        drained = drain(&node, listener) => drained,
        () = signals.next() => {
            tell("stopped before the drain was over; the next start recovers from the log");
            Err(Failure::told(Exit::NotDrained))
        }
    };
    drop(file);
    drained.map(|()| End::Drained)
}

/// Stops a node at once. If it has lost data, whatever has failed is a consequence of that.
async fn stop(node: &Node, failure: Failure) -> Result<End, Failure> {
    let reason = node.failure().filter(|_| node.wants_restart());
    node.kill().await;
    let reason = reason.ok_or(failure)?;
    tracing::warn!("{}; the node starts again", reason.message());
    Ok(End::Restart)
}

async fn listen(
    args: &StartArgs,
    node: &Node,
    guard: FoundingGuard,
) -> Result<(Listener, Option<HttpListener>), Failure> {
    if node.node_address().is_some_and(|address| !address.ip().is_loopback()) {
        guard.watch(node, &args.dir, founding::LISTEN_PERIOD).await?;
    }
    node.limit_query_disk(args.query_disk);
    if let Some(statements) = args.max_running {
        node.limit_running(statements);
    }
    let bound = Listener::bind(args.sql_addr, node.gateway(), args.server_options()).await;
    let sql = bound.map_err(|error| Failure::of_start(&error))?;
    Ok((sql, args.http_addr.listen(node, &args.server_options()).await?))
}

async fn drain(node: &Node, listener: Listener) -> Result<(), Failure> {
    node.drain();
    tell(format_args!("draining: {} SQL sessions", listener.sessions()));
    listener.shutdown(GRACE_PERIOD).await;
    tell("draining: handing over leaderships");
    node.shutdown().await.map_err(|error| Failure::of_stop(&error))?;
    tell("drained");
    Ok(())
}

/// Announces the node's address to the cluster, and prints how to use it. Waits for a majority if necessary.
async fn introduce(
    context: &CommandContext,
    args: &StartArgs,
    node: &Node,
    listener: &Listener,
    http: Option<&HttpListener>,
) -> Result<(), Failure> {
    let introduced = async {
        loop {
            match introduction(args, node, listener, http).await {
                Err(error) if wants_majority(&error) => tracing::debug!(%error, "not introduced yet"),
                done => return done,
            }
        }
    };
    let mut introduced = std::pin::pin!(introduced);
    let text = match tokio::time::timeout(MAJORITY_TIMEOUT, &mut introduced).await {
        Ok(done) => done,
        Err(_) => {
            let number = node.id();
            tell(format_args!(
                "node {number} runs and waits for others: the cluster serves once a majority of its nodes runs"
            ));
            if let Some(outage) = node.outage() {
                tell(format_args!("{outage} {}", outage::ADVICE));
            }
            introduced.await
        }
    };
    let (text, password) = text.map_err(|error| Failure::of_start(&error))?;
    // No client could log in without the password.
    let text = if context.global.quiet { password.unwrap_or_default() } else { text };
    let mut out = std::io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()?;
    Ok(())
}

/// Whether a retry may succeed once more nodes run. The writes of the start-up are safe to repeat.
fn wants_majority(error: &Error) -> bool {
    error.kind() == ErrorKind::Unavailable || error.is(SqlState::STATEMENT_COMPLETION_UNKNOWN)
}

/// The start-up message, and separately its line with the password that `root` was given.
async fn introduction(
    args: &StartArgs,
    node: &Node,
    listener: &Listener,
    http: Option<&HttpListener>,
) -> Result<(String, Option<String>), Error> {
    let sql = args.reached(listener.local_addr());
    node.announce(Some(sql.clone())).await?;
    let mut text = headline(args, node);
    let dir = args.dir.display();
    text.push_str(&format!("  SQL      postgres://root@{sql}/postgres   (local: quorate sql {dir})\n"));
    if listener.needs_passwords() {
        text.push_str(&format!(
            "  clients  need a password, and TLS from other machines: quorate cluster ca {dir} > ca.crt\n"
        ));
    }
    let password = listener.first_password().await?.map(|password| {
        format!("  password {password}   (of root, told once; to change it: ALTER ROLE root PASSWORD '...')\n")
    });
    text.push_str(password.as_deref().unwrap_or_default());
    if let Some(http) = http {
        text.push_str(&format!("  console  {}   (to log in: quorate console {dir})\n", http.key().url()));
    }
    if let Some(address) = node.node_address() {
        text.push_str(&format!("  nodes    {address} (QUIC, mutual TLS)\n"));
    }
    text.push_str(&format!("  data     {dir}; a commit is on the disks of a majority before it is acknowledged\n"));
    if args.members.is_empty() && !node.has_valid_token().await? {
        let token = node.create_join_token().await?;
        let place = match args.advertise {
            Some(_) => " --advertise HOST".to_owned(),
            // The new node will run on this machine, where the ports of this one are taken.
            None => {
                let next = |own: SocketAddr| SocketAddr::new(own.ip(), own.port().saturating_add(10));
                let nodes = node.node_address().map(|own| format!(" --node-addr {}", next(own)));
                format!(" --sql-addr {}{}", next(listener.local_addr()), nodes.unwrap_or_default())
            }
        };
        text.push_str(&format!("  add a node (valid 1 h, one use):\n    quorate start DIR{place} --join {token}\n"));
    }
    Ok((text, password))
}

fn headline(args: &StartArgs, node: &Node) -> String {
    let name = node.cluster_name().unwrap_or("quorate");
    let number = node.id();
    match (&args.join, node.is_new_cluster()) {
        (_, true) => format!("quorate {} · new cluster \"{name}\" created, 1 node\n", env!("CARGO_PKG_VERSION")),
        (Some(_), false) => format!("joined \"{name}\" as node {number}\n"),
        (None, false) => format!("quorate {} · node {number} of cluster \"{name}\"\n", env!("CARGO_PKG_VERSION")),
    }
}
