//! `quorate start`: one node, until it is told to stop.
//!
//! ```text
//!   check ports ─► Node::start ─► SQL listener ─► announce ─► print how to reach it and how others join
//!                                                 (waits until a majority of the nodes runs)
//!   SIGTERM, SIGINT ─► refuse new sessions ─► let transactions finish ─► hand leaderships over ─► exit 0
//!        again      ─► exit 6                            the node stops itself ─► exit 7
//! ```
//! The output of a start is usually logged, and a join token reads all data. So only the start that founds a cluster
//! prints one.
//! With `--members`, an empty node first waits for its cluster.
//! A member waits for its own name and does without the secret, because the unit starts no node again after exit 2.
//! A node that has lost data stops and starts again within the process, until it has rejoined its cluster.
//! `quorate cluster drain` has the effect of the first signal. SIGHUP has none.

mod args;

pub use args::StartArgs;

use super::advertise::{self, host_name, host_of, listen_address, resolve};
use super::cluster::{member_list, outage};
use super::console::ConsoleKeyFile;
use super::founding::{self, AccidentalFoundingGuard, ExpectedDirectoryState};
use super::ports::try_bind;
use super::signals::Signals;
use super::web::HttpAddress;
use super::{CommandContext, runtime};
use crate::client::NodeAddressFile;
use crate::exit::{ExitStatus, Failure};
use crate::terminal::print_message;
use quorate::error::{Error, ErrorKind, SqlState};
use quorate::http::HttpListener;
use quorate::node::{ClusterSettings, JoinToken, MemberList, MemoryBudget, Network, Node, NodeOptions};
use quorate::server::{Listener, ServerOptions, raise_file_limit};
use std::collections::BTreeMap;
use std::io::Write;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs as _, UdpSocket};
use std::time::Duration;

/// How long open transactions may go on when the node is asked to stop.
const SHUTDOWN_GRACE_PERIOD: Duration = Duration::from_secs(10);
/// Time without a majority after which the node reports that it is waiting.
const QUORUM_WAIT_NOTICE_DELAY: Duration = Duration::from_secs(3);
/// Time for sessions to receive the reason why the node stopped itself.
const FATAL_ERROR_DELIVERY_TIME: Duration = Duration::from_millis(500);
/// Time for blocking tasks after the node has ended; the look-up of a name may hang for much longer.
const BLOCKING_TASK_SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(500);

impl StartArgs {
    /// The advertised `HOST:PORT` of a node that listens on `bound`, unless the host is given by its address.
    fn name(&self, bound: SocketAddr) -> Option<String> {
        advertise::name(self.advertise.as_deref()?, bound.port())
    }

    /// The node's network, given the address of `--advertise`.
    fn network(&self, advertised: Option<SocketAddr>) -> Network {
        let found = self.advertise.as_deref().zip(advertised);
        let advertised =
            found.map(|(text, found)| advertise::address_to_announce(text, found, self.node_addr, &self.members));
        let listen = advertised.map_or(self.node_addr, |advertised| listen_address(self.node_addr, advertised));
        Network { listen, advertise: advertised.into_iter().collect() }
    }

    fn read_member_list(&self) -> Result<Option<MemberList>, Failure> {
        let Some(secret) = &self.cluster_secret else { return Ok(None) };
        let list = if founding::has_identity(&self.dir) {
            MemberList::for_member(&self.members, secret).map_err(|error| Failure::from_usage_error(&error))?
        } else {
            member_list(&self.members, secret)?
        };
        Ok(Some(list.known_as(self.name(self.node_addr))))
    }

    /// The addresses of `--peer`. A failure has an exit code after which a supervisor tries again.
    fn resolve_peers(&self) -> Result<BTreeMap<u64, SocketAddr>, Failure> {
        let resolve_peer = |(id, name): &(u64, String)| {
            let found = name.to_socket_addrs().ok().and_then(|mut all| all.next());
            let failure = || Failure::new(ExitStatus::NoConnection, format!("--peer {id}={name}: no such host"));
            Ok((*id, found.ok_or_else(failure)?))
        };
        self.peer.iter().map(resolve_peer).collect()
    }

    fn memory_budget(&self) -> MemoryBudget {
        let shares = self.max_memory.map_or_else(MemoryBudget::of_machine, MemoryBudget::of);
        shares.with(self.cache, self.query_memory, self.txn_memory)
    }

    fn expected_directory_state(&self) -> ExpectedDirectoryState {
        match () {
            () if self.new => ExpectedDirectoryState::New,
            () if self.join.is_some() || !self.members.is_empty() => ExpectedDirectoryState::Joining,
            () if self.existing => ExpectedDirectoryState::Existing,
            () => ExpectedDirectoryState::Either,
        }
    }

    fn options(&self) -> Result<NodeOptions, Failure> {
        if self.trust_loopback && !self.sql_addr.ip().is_loopback() {
            return Err(Failure::new(ExitStatus::Usage, "--trust-loopback needs a loopback address as --sql-addr"));
        }
        if self.memory_budget().total < MemoryBudget::LEAST {
            let message = format!("--max-memory must be at least {}MiB", MemoryBudget::LEAST >> 20);
            return Err(Failure::new(ExitStatus::Usage, message));
        }
        let mut options = NodeOptions::directory(&self.dir);
        // A node that gets no network here waits for its name, in `start_node`.
        if self.members.is_empty() || self.advertise.is_none() {
            match self.advertise.as_deref().map(|text| resolve(text, self.node_addr.port())).transpose() {
                Ok(advertised) => options = options.with_network(self.network(advertised)),
                Err(_) if founding::has_identity(&self.dir) => {}
                Err(failure) => return Err(failure),
            }
        }
        let (retention, dead_node_timeout) = (self.retention, self.dead_node_timeout);
        options.cluster = ClusterSettings { retention, dead_node_timeout, ..ClusterSettings::default() };
        options.cluster.check().map_err(|error| Failure::from_usage_error(&error))?;
        options.locality = self.locality.clone().unwrap_or_default();
        options.peers = self.resolve_peers()?;
        if let Some(text) = &self.join {
            let token: JoinToken = text.trim().parse().map_err(|error| {
                Failure::new(ExitStatus::Usage, format!("the join token cannot be used: {error}")).with_hint(
                    "Copy the whole line that the first `quorate start` or `quorate cluster token create` prints.",
                )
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
        if let Some(certificates) = &self.sql_client_ca {
            options = options.with_client_authority(certificates, self.sql_client_crl.clone());
        }
        if let Some(address) = self.sql_proxy_addr {
            options = options.with_proxy(address, &self.sql_proxy_from);
        }
        match (&self.sql_cert, &self.sql_key) {
            (Some(certificate), Some(key)) => options.with_certificate(certificate, key),
            _ => options,
        }
    }

    /// The SQL address that is printed for clients.
    fn displayed_sql_address(&self, sql: SocketAddr) -> String {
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
    let (options, list) = (args.options()?, args.read_member_list()?);
    check_ports(&args, &options)?;
    check_certificate(&args)?;
    let guard = founding::check(&args.dir, args.expected_directory_state())?;
    let clients = raise_file_limit();
    if clients < args.max_connections {
        tracing::warn!(
            "the limit on open files allows fewer than {clients} connections; raise it (ulimit -Hn, LimitNOFILE)"
        );
    }
    let budget = args.memory_budget();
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
    let keeping = crate::allocator::enforce_memory_budget(budget.total);
    let runtime = runtime()?;
    runtime.spawn(keeping);
    let served = runtime.block_on(serve(context, &args, options, list.as_ref(), guard));
    runtime.shutdown_timeout(BLOCKING_TASK_SHUTDOWN_TIMEOUT);
    served
}

/// Fails if a port is taken, before anything is written to the directory.
fn check_ports(args: &StartArgs, options: &NodeOptions) -> Result<(), Failure> {
    try_bind(TcpListener::bind, "SQL clients", "--sql-addr", args.sql_addr)?;
    if let Some(address) = args.sql_proxy_addr {
        try_bind(TcpListener::bind, "load balancers", "--sql-proxy-addr", address)?;
    }
    if let HttpAddress::At(address) = args.http_addr {
        try_bind(TcpListener::bind, "HTTP", "--http-addr", address)?;
    }
    if let Some(network) = &options.network {
        try_bind(UdpSocket::bind, "nodes", "--node-addr", network.listen)?;
    }
    Ok(())
}

/// Fails if a file of the certificate cannot be read, before anything is written to the directory.
fn check_certificate(args: &StartArgs) -> Result<(), Failure> {
    [&args.sql_cert, &args.sql_key, &args.sql_client_ca, &args.sql_client_crl].into_iter().flatten().try_for_each(
        |path| {
            let failed = |error| Failure::new(ExitStatus::Failed, format!("cannot read {}: {error}", path.display()));
            std::fs::File::open(path).map(drop).map_err(failed)
        },
    )
}

async fn serve(
    context: &CommandContext,
    args: &StartArgs,
    options: NodeOptions,
    list: Option<&MemberList>,
    guard: AccidentalFoundingGuard,
) -> Result<(), Failure> {
    let mut signals = Signals::listen()?;
    while run_node(context, args, options.clone(), list, guard, &mut signals).await? == NodeExitReason::Restart {}
    Ok(())
}

#[derive(PartialEq, Eq)]
enum NodeExitReason {
    Drained,
    /// See [`Node::wants_restart`].
    Restart,
}

/// Whether the start waits for the node's name or for its cluster, which may take any time.
fn may_wait(options: &NodeOptions, list: Option<&MemberList>) -> bool {
    options.network.is_none() || list.is_some()
}

/// Starts the node, and answers health checks if it [may wait](may_wait).
async fn start_node(args: &StartArgs, mut options: NodeOptions, list: Option<&MemberList>) -> Result<Node, Failure> {
    let waits = may_wait(&options, list);
    let starting = async {
        if let (None, Some(text)) = (&options.network, &args.advertise) {
            options.network =
                Some(args.network(Some(advertise::resolve_with_retries(text, args.node_addr.port()).await)));
        }
        match list {
            Some(list) => Node::start_listed(options, args.memory_budget(), list, args.hold_version).await,
            None if args.hold_version => Node::start_held(options, args.memory_budget()).await,
            None => Node::start_within(options, args.memory_budget()).await,
        }
    };
    tokio::select! {
        started = starting => started.map_err(|error| Failure::from_start_error(&error)),
        Err(failure) = args.http_addr.listen_while_starting(), if waits => Err(failure),
    }
}

async fn run_node(
    context: &CommandContext,
    args: &StartArgs,
    options: NodeOptions,
    list: Option<&MemberList>,
    guard: AccidentalFoundingGuard,
    signals: &mut Signals,
) -> Result<NodeExitReason, Failure> {
    let waits = may_wait(&options, list);
    let node = tokio::select! {
        started = start_node(args, options, list) => started?,
        // A node that waits has nothing to drain.
        () = signals.next() => {
            return waits.then_some(NodeExitReason::Drained).ok_or(Failure::already_reported(ExitStatus::NotDrained));
        }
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
    let _key = ConsoleKeyFile::write(&args.dir, http.as_ref().map(HttpListener::key))?;
    let file = NodeAddressFile::write(&args.dir, sql)?;
    let served = tokio::select! {
        Err(failure) = announce_and_print_banner(context, args, &node, &listener, http.as_ref()) => Err(failure),
        Err(failure) = guard.watch_for_foreign_dial(&node, &args.dir, founding::FOREIGN_DIAL_WATCH_PERIOD) => Err(failure),
        never = outage::maintain_outage_file(&node, &args.dir) => match never {},
        () = node.draining() => Ok(()),
        why = node.failed() => Err(Failure::from_fatal_node_error(&why, node.has_diverged())),
        () = signals.next() => Ok(()),
    };
    if let Err(failure) = served {
        // Sessions are told why before the process ends.
        drop(http);
        listener.shutdown(FATAL_ERROR_DELIVERY_TIME).await;
        return stop(&node, failure).await;
    }
    let drained = tokio::select! {
        drained = drain(&node, listener) => drained,
        () = signals.next() => {
            print_message("stopped before the drain was over; the next start recovers from the log");
            Err(Failure::already_reported(ExitStatus::NotDrained))
        }
    };
    drop(file);
    drained.map(|()| NodeExitReason::Drained)
}

/// Stops a node at once. If it has lost data, whatever has failed is a consequence of that.
async fn stop(node: &Node, failure: Failure) -> Result<NodeExitReason, Failure> {
    let reason = node.failure().filter(|_| node.wants_restart());
    node.kill().await;
    let reason = reason.ok_or(failure)?;
    tracing::warn!("{}; the node starts again", reason.message());
    Ok(NodeExitReason::Restart)
}

async fn listen(
    args: &StartArgs,
    node: &Node,
    guard: AccidentalFoundingGuard,
) -> Result<(Listener, Option<HttpListener>), Failure> {
    if node.node_address().is_some_and(|address| !address.ip().is_loopback()) {
        guard.watch_for_foreign_dial(node, &args.dir, founding::LISTEN_BEFORE_SERVING_TIME).await?;
    }
    node.limit_query_disk(args.query_disk);
    if let Some(statements) = args.max_running {
        node.limit_running(statements);
    }
    let bound = Listener::bind(args.sql_addr, node.gateway(), args.server_options()).await;
    let sql = bound.map_err(|error| Failure::from_start_error(&error))?;
    Ok((sql, args.http_addr.listen(node, &args.server_options()).await?))
}

async fn drain(node: &Node, listener: Listener) -> Result<(), Failure> {
    node.drain();
    print_message(format_args!("draining: {} SQL sessions", listener.sessions()));
    listener.shutdown(SHUTDOWN_GRACE_PERIOD).await;
    print_message("draining: handing over leaderships");
    node.shutdown().await.map_err(|error| Failure::from_fatal_node_error(&error, node.has_diverged()))?;
    print_message("drained");
    Ok(())
}

/// Announces the node's address to the cluster, and prints how to use it. Waits for a majority if necessary.
async fn announce_and_print_banner(
    context: &CommandContext,
    args: &StartArgs,
    node: &Node,
    listener: &Listener,
    http: Option<&HttpListener>,
) -> Result<(), Failure> {
    let introduced = async {
        loop {
            match startup_banner(context, args, node, listener, http).await {
                Err(error) if is_waiting_for_quorum(&error) => tracing::debug!(%error, "not introduced yet"),
                done => return done,
            }
        }
    };
    let mut introduced = std::pin::pin!(introduced);
    let text = match tokio::time::timeout(QUORUM_WAIT_NOTICE_DELAY, &mut introduced).await {
        Ok(done) => done,
        Err(_) => {
            let number = node.id();
            print_message(format_args!(
                "node {number} runs and waits for others: the cluster serves once a majority of its nodes runs"
            ));
            if let Some(report) = node.outage_report() {
                print_message(format_args!("{report} {}", report.advice()));
            }
            introduced.await
        }
    };
    let (text, password) = text.map_err(|error| match node.failure() {
        Some(cause) => Failure::from_fatal_node_error(&cause, node.has_diverged()),
        None => Failure::from_start_error(&error),
    })?;
    // No client could log in without the password.
    let text = if context.global.quiet { password.unwrap_or_default() } else { text };
    let mut out = std::io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()?;
    Ok(())
}

/// Whether a retry may succeed once more nodes run. The writes of the start-up are safe to repeat.
fn is_waiting_for_quorum(error: &Error) -> bool {
    error.kind() == ErrorKind::Unavailable || error.is(SqlState::STATEMENT_COMPLETION_UNKNOWN)
}

/// The start-up message, and separately its line with the password that `root` was given.
async fn startup_banner(
    context: &CommandContext,
    args: &StartArgs,
    node: &Node,
    listener: &Listener,
    http: Option<&HttpListener>,
) -> Result<(String, Option<String>), Error> {
    let sql = args.displayed_sql_address(listener.local_addr());
    node.announce(Some(sql.clone())).await?;
    let mut text = banner_headline(args, node);
    let dir = args.dir.display();
    text.push_str(&format!("  SQL      postgres://root@{sql}/postgres   (local: quorate sql {dir})\n"));
    if let Some(address) = listener.proxy_addr() {
        text.push_str(&format!("  PROXY    {address} (for the load balancers {})\n", args.sql_proxy_from.join(", ")));
    }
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
    if args.members.is_empty() {
        if node.is_new_cluster() && !context.global.quiet {
            text.push_str(&first_join_command(args, node, listener).await?);
        } else {
            text.push_str(&format!("  to add a node, get a token: quorate cluster token create {dir}\n"));
        }
    }
    Ok((text, password))
}

/// Makes a join token, and returns the lines of the banner that show its use.
async fn first_join_command(args: &StartArgs, node: &Node, listener: &Listener) -> Result<String, Error> {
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
    Ok(format!("  add a node (valid 1 h, one use):\n    quorate start DIR{place} --join {token}\n"))
}

fn banner_headline(args: &StartArgs, node: &Node) -> String {
    let name = node.cluster_name().unwrap_or("quorate");
    let number = node.id();
    match (&args.join, node.is_new_cluster()) {
        (_, true) => format!("quorate {} · new cluster \"{name}\" created, 1 node\n", env!("CARGO_PKG_VERSION")),
        (Some(_), false) => format!("joined \"{name}\" as node {number}\n"),
        (None, false) => format!("quorate {} · node {number} of cluster \"{name}\"\n", env!("CARGO_PKG_VERSION")),
    }
}
