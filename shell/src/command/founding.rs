//! Keeps a member from founding a new cluster when its directory is missing, as when its volume is not mounted.
//!
//! The other members keep dialling its address, and name their cluster in the TLS handshake. A founder that is dialled
//! so in its first minute stops. It records that in its directory, because otherwise a restart by a supervisor would
//! succeed. Later dials only cause a warning: they are not authenticated, and must not stop a cluster in use.
//! `--existing` never founds a cluster, and is the only guard while all other members are down.

use crate::exit::{ExitStatus, Failure};
use quorate::node::Node;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

const DOUBT_MARKER_FILE_NAME: &str = "quorate.doubt";
/// Time after founding in which a dial from another cluster stops the node.
pub(super) const FOREIGN_DIAL_WATCH_PERIOD: Duration = Duration::from_secs(60);
/// How long a founder that other machines can reach listens before it serves; members dial about once a second.
pub(super) const LISTEN_BEFORE_SERVING_TIME: Duration = Duration::from_secs(2);

/// The state of the directory that the operator's flags imply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExpectedDirectoryState {
    New,
    Existing,
    /// Empty or not, it is a member of the cluster of the token or of the list.
    Joining,
    Either,
}

/// Whether a start founds a cluster that the operator has not asked for with `--new`.
#[derive(Clone, Copy, Debug)]
pub(super) struct AccidentalFoundingGuard {
    is_in_doubt: bool,
}

/// Whether the directory is that of a member of some cluster.
pub(super) fn has_identity(directory: &Path) -> bool {
    directory.join("identity/node.crt").exists()
}

/// Refuses a directory that is not as expected, before anything is written.
pub(super) fn check(directory: &Path, expected: ExpectedDirectoryState) -> Result<AccidentalFoundingGuard, Failure> {
    let note = directory.join(DOUBT_MARKER_FILE_NAME);
    let has_identity = has_identity(directory);
    match (std::fs::read_to_string(&note), expected) {
        (Ok(_), ExpectedDirectoryState::New) => std::fs::remove_file(note)?,
        (Ok(from), _) => return Err(accidental_founding_error(directory, from.trim())),
        // A join that was cut short has left only the certificate.
        (Err(_), ExpectedDirectoryState::Existing) if !has_identity && !directory.join("node").exists() => {
            let message = format!("{} holds no node, and --existing creates none", directory.display());
            return Err(Failure::new(ExitStatus::Directory, message).with_hint("Is its volume mounted?"));
        }
        (Err(_), _) => {}
    }
    // `quorate sql DIR` fills an empty mount point too, but gives it no identity.
    Ok(AccidentalFoundingGuard {
        is_in_doubt: !has_identity
            && matches!(expected, ExpectedDirectoryState::Existing | ExpectedDirectoryState::Either),
    })
}

impl AccidentalFoundingGuard {
    /// Fails if the node has just founded its cluster and is dialled as a member of another one within `time`.
    pub(super) async fn watch_for_foreign_dial(
        self,
        node: &Node,
        directory: &Path,
        time: Duration,
    ) -> Result<(), Failure> {
        if !self.is_in_doubt {
            return Ok(());
        }
        let Ok(from) = tokio::time::timeout(time, node.dialled_by_another_cluster()).await else { return Ok(()) };
        write_doubt_marker(directory, from)?;
        Err(accidental_founding_error(directory, &from.to_string()))
    }
}

fn write_doubt_marker(directory: &Path, from: SocketAddr) -> std::io::Result<()> {
    let file = directory.join(DOUBT_MARKER_FILE_NAME);
    std::fs::write(&file, format!("{from}\n"))?;
    [file.as_path(), directory].into_iter().try_for_each(|path| std::fs::File::open(path)?.sync_all())
}

fn accidental_founding_error(directory: &Path, from: &str) -> Failure {
    let message = format!(
        "{} held no member and became a new cluster, but a node at {from} expects a member of its own cluster at this address",
        directory.display()
    );
    Failure::new(ExitStatus::Directory, message).with_hint(
        "If this is that member, mount its volume; if its data is lost, empty the directory and start with --join. \
         If a new cluster is meant, start with --new.",
    )
}
