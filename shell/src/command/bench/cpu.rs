//! The CPU time of a database's servers, if all of them run on this machine and `/proc` shows them.
//!
//! A server names the two ends of a connection, and the process behind it is found by those:
//!
//! | Server | Its process | Counted |
//! |---|---|---|
//! | Quorate | holds the socket | that process |
//! | another node of its cluster | holds the UDP socket that `quorate.nodes` names | likewise |
//! | PostgreSQL | has the backend's id, and the client's port in its title | its parent, the postmaster, with all children |
//! | a standby | holds the socket that `pg_stat_replication` names | likewise |
//!
//! Invariant: a figure covers all servers of the database, or there is none.

use quorate_bench::target::{Connection, Target};
use std::collections::BTreeSet;
use std::fs::{read_dir, read_link, read_to_string};
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;
use tokio::time::timeout;

/// The unit of times in `/proc`, on all architectures that Quorate runs on.
const TICKS_PER_SECOND: f64 = 100.0;
/// The most readings of a process whose children keep ending meanwhile.
const MAX_READINGS: usize = 10;
/// A spare server may neither accept nor refuse a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

const SESSION_SQL: &str = "SELECT host(inet_server_addr()), inet_server_port(), \
                           host(inet_client_addr()), inet_client_port(), pg_backend_pid()";
const NODES_SQL: &str = "SELECT address FROM quorate.nodes";
const STANDBYS_SQL: &str = "SELECT host(client_addr), client_port FROM pg_stat_replication";

/// The main process of each server.
pub(super) struct ServerProcesses(BTreeSet<u32>);

impl ServerProcesses {
    pub async fn find(target: &dyn Target) -> Option<ServerProcesses> {
        let (mut processes, mut addresses, mut nodes) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
        for index in 0..target.nodes()? {
            let mut connection = timeout(CONNECT_TIMEOUT, target.connect(index)).await.ok()?.ok()?;
            let session = query_texts(connection.as_mut(), SESSION_SQL).await?.pop()?;
            let (server, client) = (parse_address(session.get(..2)?)?, parse_address(session.get(2..4)?)?);
            let socket = find_socket("tcp", |local, remote| (local, remote) == (server, client))?;
            addresses.insert(server);

            if let Some(rows) = query_texts(connection.as_mut(), NODES_SQL).await {
                nodes = rows.concat();
                processes.insert(find_holder(&socket)?);
                continue;
            }
            // The title is readable even if PostgreSQL runs under another account.
            let backend = session.get(4)?.parse().ok()?;
            let title = read_to_string(format!("/proc/{backend}/cmdline")).ok()?;
            title.contains(&format!("({})", client.port())).then_some(())?;
            processes.insert(ProcessStat::read(backend)?.parent);
            for standby in query_texts(connection.as_mut(), STANDBYS_SQL).await? {
                processes.insert(find_standby(parse_address(&standby)?, server.port())?);
            }
        }
        if addresses.len() < nodes.len() {
            for node in nodes {
                let address: SocketAddr = node.parse().ok()?;
                processes.insert(find_holder(&find_node_socket(address)?)?);
            }
        }
        Some(ServerProcesses(processes))
    }

    /// The CPU time that they and their children have used so far.
    pub fn cpu_seconds(&self) -> Option<f64> {
        let ticks: Option<u64> = self.0.iter().map(|process| ticks_with_children(*process)).sum();
        Some(ticks? as f64 / TICKS_PER_SECOND)
    }
}

async fn query_texts(connection: &mut dyn Connection, sql: &str) -> Option<Vec<Vec<String>>> {
    let rows = connection.query(sql).await.ok()?;
    Some(rows.iter().map(|row| row.iter().map(|cell| cell.text().to_owned()).collect()).collect())
}

fn parse_address(host_and_port: &[String]) -> Option<SocketAddr> {
    let [host, port] = host_and_port else { return None };
    Some(SocketAddr::new(host.parse::<IpAddr>().ok()?.to_canonical(), port.parse().ok()?))
}

/// The socket of the node with this address, which may listen on all addresses of this machine.
fn find_node_socket(address: SocketAddr) -> Option<String> {
    // Only an address of this machine can be bound.
    UdpSocket::bind((address.ip(), 0)).ok()?;
    find_socket("udp", |local, _| local == address || local.ip().is_unspecified() && local.port() == address.port())
}

/// The postmaster of the standby that is connected from `client` to this port.
fn find_standby(client: SocketAddr, port: u16) -> Option<u32> {
    let receiver = find_holder(&find_socket("tcp", |local, remote| local == client && remote.port() == port)?)?;
    let title = read_to_string(format!("/proc/{receiver}/cmdline")).ok()?;
    title.contains("walreceiver").then_some(ProcessStat::read(receiver)?.parent)
}

/// The socket of this machine whose local and remote address fit, by its name among a process's files.
fn find_socket(protocol: &str, fits: impl Fn(SocketAddr, SocketAddr) -> bool) -> Option<String> {
    let tables = String::from_iter(
        ["", "6"].map(|version| format!("/proc/net/{protocol}{version}")).into_iter().flat_map(read_to_string),
    );
    tables.lines().find_map(|line| {
        let fields = Vec::from_iter(line.split_ascii_whitespace());
        let [_, local, remote, _, _, _, _, _, _, inode, ..] = fields[..] else { return None };
        fits(parse_kernel_address(local)?, parse_kernel_address(remote)?).then(|| format!("socket:[{inode}]"))
    })
}

/// Reads `0100007F:1D08`: words of 32 bits in the machine's byte order, and a port.
fn parse_kernel_address(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let word = |at: usize| Some(u32::from_str_radix(words.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..words.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let address = match <[u8; 4]>::try_from(bytes.as_slice()) {
        Ok(short) => IpAddr::from(short),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?),
    };
    Some(SocketAddr::new(address.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

fn find_holder(socket: &str) -> Option<u32> {
    all_processes().find(|process| {
        let mut files = read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
        files.any(|file| read_link(file.path()).is_ok_and(|name| name.as_os_str() == socket))
    })
}

fn all_processes() -> impl Iterator<Item = u32> {
    read_dir("/proc").into_iter().flatten().flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn ticks_with_children(process: u32) -> Option<u64> {
    for _ in 0..MAX_READINGS {
        let before = ProcessStat::read(process)?;
        let children = all_processes().filter_map(ProcessStat::read).filter(|stat| stat.parent == process);
        let of_children: u64 = children.map(|child| child.own_ticks + child.reaped_ticks).sum();
        // The time of a child that has ended meanwhile has moved to its parent, and could be counted twice or never.
        if ProcessStat::read(process)?.reaped_ticks == before.reaped_ticks {
            return Some(before.own_ticks + before.reaped_ticks + of_children);
        }
    }
    None
}

/// The fields of `/proc/PID/stat` that count here.
struct ProcessStat {
    parent: u32,
    own_ticks: u64,
    /// The time of the children that have ended.
    reaped_ticks: u64,
}

impl ProcessStat {
    fn read(process: u32) -> Option<ProcessStat> {
        let stat = read_to_string(format!("/proc/{process}/stat")).ok()?;
        // The name, in parentheses, may hold spaces.
        let fields = Vec::from_iter(stat.rsplit_once(')')?.1.split_ascii_whitespace());
        let ticks = |at: usize| fields.get(at)?.parse::<u64>().ok();
        let parent = fields.get(1)?.parse().ok()?;
        Some(ProcessStat { parent, own_ticks: ticks(11)? + ticks(12)?, reaped_ticks: ticks(13)? + ticks(14)? })
    }
}
