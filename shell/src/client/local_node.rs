//! Where the node of a data directory listens: a small file that the node keeps there while it runs.
//!
//! ```text
//!   DIR/quorate.addr     sql 127.0.0.1:7432
//!                        pid 4711
//! ```
//! The file may outlive a node that was killed, and another may listen there by now: a client trusts it only if the
//! process that it names still has the directory open, and answers.
//!
//! A program that serves, and a shell, keep a file with a secret there instead
//! (`engine/src/database/serve/visitors.rs`). It also names the directory's inode, because one process may hold both a
//! directory and a copy of it.

use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

const ADDRESS_FILE_NAME: &str = "quorate.addr";
/// A program's file for those who can read the data files without owning them.
const READERS_FILE_NAME: &str = "quorate.addr.readers";
/// The file of a data directory that is locked while it is open, and names the process.
const LOCK_FILE_NAME: &str = "LOCK";
/// Time limit for connecting to the node: enough for loopback, too short for a user to notice.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// The file, owned by the node that wrote it; removed when dropped.
#[derive(Debug)]
pub struct NodeAddressFile {
    path: PathBuf,
}

impl NodeAddressFile {
    /// Writes the file, which records that this process listens at `sql`.
    pub fn write(directory: &Path, sql: SocketAddr) -> io::Result<NodeAddressFile> {
        // The client is on this machine.
        let sql = match sql.ip() {
            IpAddr::V4(ip) if ip.is_unspecified() => SocketAddr::new(Ipv4Addr::LOCALHOST.into(), sql.port()),
            IpAddr::V6(ip) if ip.is_unspecified() => SocketAddr::new(Ipv6Addr::LOCALHOST.into(), sql.port()),
            _ => sql,
        };
        let path = directory.join(ADDRESS_FILE_NAME);
        let temporary = directory.join(format!("{ADDRESS_FILE_NAME}.new"));
        fs::write(&temporary, format!("sql {sql}\npid {}\n", std::process::id()))?;
        fs::rename(&temporary, &path)?;
        Ok(NodeAddressFile { path })
    }
}

impl Drop for NodeAddressFile {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::debug!(%error, "the address file was not removed");
        }
    }
}

/// A node that runs on this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalNode {
    /// Where it listens for clients.
    pub sql: SocketAddr,
    /// Its process.
    pub pid: Option<u32>,
    /// The login for visitors, if the process is a program or a shell.
    pub login: Option<VisitorLogin>,
}

/// A role, and the secret that admits it.
#[derive(Clone, PartialEq, Eq)]
pub struct VisitorLogin {
    /// `root` for the owner of the directory.
    pub user: String,
    pub(super) secret: String,
}

impl std::fmt::Debug for VisitorLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("VisitorLogin").field("user", &self.user).finish_non_exhaustive()
    }
}

impl LocalNode {
    /// The node that has `directory` open and accepts connections; none if there is no such node.
    pub fn find(directory: &Path) -> Option<LocalNode> {
        let read = |name| fs::read_to_string(directory.join(name)).ok();
        let place = LocalNode::parse(&read(ADDRESS_FILE_NAME).or_else(|| read(READERS_FILE_NAME))?, directory)?;
        if place.pid.is_none() || lock_holder_pid(directory) != place.pid {
            return None;
        }
        TcpStream::connect_timeout(&place.sql, CONNECT_TIMEOUT).ok().map(|_| place)
    }

    /// Whether a process has `directory` open, with or without a listener.
    pub fn is_directory_locked(directory: &Path) -> bool {
        lock_holder_pid(directory).is_some()
    }

    fn parse(text: &str, directory: &Path) -> Option<LocalNode> {
        let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        let pid = field("pid").and_then(|pid| pid.parse().ok());
        if let Some(sql) = field("sql") {
            return Some(LocalNode { sql: sql.parse().ok()?, pid, login: None });
        }
        let found = fs::metadata(directory).ok()?;
        if field("directory")? != format!("{}:{}", found.dev(), found.ino()) {
            return None;
        }
        // The fields become part of a URL, in which other characters could name another host.
        let word =
            |name| field(name).filter(|text| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_'));
        let login = VisitorLogin { user: word("user")?.to_owned(), secret: word("secret")?.to_owned() };
        let sql = field("visit")?.parse().ok().filter(|sql: &SocketAddr| sql.ip().is_loopback())?;
        Some(LocalNode { sql, pid, login: Some(login) })
    }

    /// The URL of the node's database `postgres`.
    pub fn url(&self) -> String {
        format!("postgres://root@{}/postgres", self.sql)
    }
}

/// The process that has a data directory open.
fn lock_holder_pid(directory: &Path) -> Option<u32> {
    let lock = directory.join(LOCK_FILE_NAME);
    match fs::File::open(&lock).ok()?.try_lock_shared() {
        Err(fs::TryLockError::WouldBlock) => fs::read_to_string(&lock).ok()?.trim().parse().ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn a_listening_node_is_found_and_a_dead_one_is_not() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(LocalNode::find(directory.path()), None);
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let file = NodeAddressFile::write(directory.path(), address).unwrap();
        assert_eq!(LocalNode::find(directory.path()), None, "another program listens where a node did that was killed");
        let lock = fs::File::create(directory.path().join(LOCK_FILE_NAME)).unwrap();
        lock.lock().unwrap();
        fs::write(directory.path().join(LOCK_FILE_NAME), std::process::id().to_string()).unwrap();
        let place = LocalNode::find(directory.path()).unwrap();
        assert_eq!(place, LocalNode { sql: address, pid: Some(std::process::id()), login: None });
        assert_eq!(place.url(), format!("postgres://root@{address}/postgres"));
        drop(listener);
        assert_eq!(LocalNode::find(directory.path()), None);
        drop(file);
        assert!(!directory.path().join(ADDRESS_FILE_NAME).exists());
    }
}
