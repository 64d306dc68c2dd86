//! The listener for visitors of the data directory, such as `quorate sql DIR`, and the files by which they find it.
//!
//! ```text
//!   DIR/quorate.addr           visit 127.0.0.1:40123    for the owner, who could open the directory as root anyway
//!                              pid 4711
//!                              directory 2049:131077    its device and inode, which no copy has
//!                              user root
//!                              secret 9f86d081...
//!   DIR/quorate.addr.readers   the same for `pg_read_all_data`, if a group or all users can read the data files
//! ```
//! Invariant: the files are written and removed only while the node holds the lock of the directory.

use super::listener::PrivateListener;
use crate::node::{HeldDirectory, Node};
use crate::server::SecretLogin;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::sync::{Arc, Weak};
use tokio_util::sync::CancellationToken;

const OWNER_FILE: &str = "quorate.addr";
const READERS_FILE: &str = "quorate.addr.readers";

const OWNER_MODE: u32 = 0o600;
const GROUP_READ: u32 = 0o040;
const OTHERS_READ: u32 = 0o004;

/// The node's latest listener for visitors.
#[derive(Default)]
pub(super) struct VisitorSlot {
    listener: Weak<PrivateListener>,
    /// Cancelled once that listener's files are gone.
    ended: Option<CancellationToken>,
}

/// Removes the files for visitors when it is dropped, and keeps the directory locked until then.
struct VisitorFiles(HeldDirectory);

impl Node {
    /// Lets `quorate sql DIR` into the node's directory, as long as one of the results is kept. Returns `None` for a
    /// node in memory. A failure, as on a full disk, is only logged, since the program itself can go on.
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn admit_visitors(&self) -> Option<Arc<PrivateListener>> {
        let state = self.embedded_state();
        let mut slot = state.served.visitors.lock().await;
        if let Some(listener) = slot.listener.upgrade() {
            return Some(listener);
        }
        if let Some(ended) = &slot.ended {
            ended.cancelled().await;
        }
        let directory = self.hold_directory()?;

        let runtime = &self.gateway().runtime;
        let owner = SecretLogin::new("root", runtime);
        let mut readers = SecretLogin::new("pg_read_all_data", runtime);
        readers.waives_login_attribute = true;
        let logins = [&owner, &readers].map(|login| format!("user {}\nsecret {}\n", login.role, login.secret));
        let files = Box::new(VisitorFiles(directory.clone()));
        let started = PrivateListener::start(self, vec![owner, readers], CancellationToken::new(), Some(files)).await;
        let listener = Arc::new(started.inspect_err(|error| log_no_visitors(error)).ok()?);
        *slot = VisitorSlot { listener: Arc::downgrade(&listener), ended: Some(listener.ended.clone()) };
        write_visitor_files(&directory, listener.address, &logins).inspect_err(|error| log_no_visitors(error)).ok()?;
        Some(listener)
    }
}

impl Drop for VisitorFiles {
    fn drop(&mut self) {
        if let Err(error) = remove_visitor_files(&self.0.path) {
            tracing::warn!(%error, "the address file of the directory was not removed");
        }
    }
}

fn log_no_visitors(error: &dyn std::fmt::Display) {
    tracing::warn!(%error, "`quorate sql` cannot look into the directory while this process holds it");
}

fn remove_visitor_files(directory: &Path) -> io::Result<()> {
    [OWNER_FILE, READERS_FILE].iter().try_for_each(|name| match fs::remove_file(directory.join(name)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    })
}

fn write_visitor_files(
    directory: &HeldDirectory,
    address: SocketAddr,
    [owner, readers]: &[String; 2],
) -> io::Result<()> {
    let path = &directory.path;
    let found = fs::metadata(path)?;
    let head = format!("visit {address}\npid {}\ndirectory {}:{}\n", std::process::id(), found.dev(), found.ino());

    // A file that a crash has left may have a wider mode, or be open in another process. So each is made anew.
    remove_visitor_files(path)?;
    let create = |name, mode| OpenOptions::new().write(true).create_new(true).mode(mode).open(path.join(name));
    create(OWNER_FILE, OWNER_MODE)?.write_all(format!("{head}{owner}").as_bytes())?;

    // The umask and the group of the process apply to this file as to the next data file.
    let bits = shared_read_bits(directory, &found)?;
    if bits & GROUP_READ == 0 {
        return Ok(());
    }
    let mut file = create(READERS_FILE, OWNER_MODE | bits)?;
    if bits & OTHERS_READ == 0 && file.metadata()?.gid() != found.gid() {
        return fs::remove_file(path.join(READERS_FILE));
    }
    file.write_all(format!("{head}{readers}").as_bytes())
}

/// Those of `GROUP_READ` and `OTHERS_READ` with which the directory's group, or any user, can read all data files.
fn shared_read_bits(directory: &HeldDirectory, top: &fs::Metadata) -> io::Result<u32> {
    let read_bits = |found: &fs::Metadata| {
        // A folder must be searchable too, and that bit lies two below the one for reading.
        let mode = if found.is_dir() { found.mode() & (found.mode() << 2) } else { found.mode() };
        let bits = mode & (GROUP_READ | OTHERS_READ);
        if found.gid() == top.gid() || bits & OTHERS_READ != 0 { bits } else { 0 }
    };
    let mut bits = read_bits(top);
    for folder in &directory.data_folders {
        bits &= read_bits(&fs::metadata(folder)?);
        if bits == 0 {
            break;
        }
        for file in fs::read_dir(folder)? {
            let file = file?;
            // The manifest is always private, and holds no rows. A file without metadata has just been deleted.
            if !file.file_name().as_encoded_bytes().starts_with(b"manifest")
                && let Ok(found) = file.metadata()
            {
                bits &= read_bits(&found);
            }
        }
    }
    Ok(bits)
}
