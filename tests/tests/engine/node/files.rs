//! The small files of a data directory. Every later release reads them, so their encodings are fixed.

use quorate::node::{MemoryBudget, Node, NodeOptions};
use quorate_storage::{DataDir, codec};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

const VERSION_FILE: &str = "cluster-version";
const HOLD_FILE: &str = "version-hold";
const CHECKSUM_BYTES: usize = 4;

/// The release in the files that [`write_version`] writes.
pub const OTHER_RELEASE: &str = "other";

/// The content of a file, also while its node runs.
fn read(directory: &Path, name: &str) -> Option<Vec<u8>> {
    let mut bytes = std::fs::read(directory.join(name)).ok()?;
    bytes.truncate(bytes.len() - CHECKSUM_BYTES);
    Some(bytes)
}

/// The `HOST:PORT` of each member that has a name.
pub fn member_names(directory: &Path) -> BTreeMap<u64, String> {
    read(directory, "cluster-names").map(|bytes| codec::decode(&bytes).unwrap()).unwrap_or_default()
}

/// The other members, with their addresses.
pub fn other_members(directory: &Path) -> Vec<(u64, Vec<SocketAddr>)> {
    let (_name, _listened, members): (Option<String>, Option<SocketAddr>, _) =
        codec::decode(&read(directory, "cluster").unwrap()).unwrap();
    members
}

/// The version that a release must know to open the directory, and the release that has noted it.
pub fn read_version(directory: &Path) -> (u16, String) {
    let (required, _reached, release): (u16, u16, String) =
        codec::decode(&read(directory, VERSION_FILE).unwrap()).unwrap();
    (required, release)
}

/// Notes that the cluster requires this version and has reached it.
pub fn write_version(directory: &Path, version: u16) {
    let record = codec::encode(&(version, version, OTHER_RELEASE));
    DataDir::open(directory).unwrap().write_small_file(VERSION_FILE, &record).unwrap();
}

/// Leaves the hold that a release with this newest version would have asked for.
pub fn write_hold(directory: &Path, version: u16) {
    DataDir::open(directory).unwrap().write_small_file(HOLD_FILE, &codec::encode(&version)).unwrap();
}

/// Founds a cluster in `directory` that is held at an earlier version.
pub async fn found_at(version: u16, directory: &Path, options: &NodeOptions) -> Node {
    write_version(directory, version);
    let options = NodeOptions { storage: NodeOptions::directory(directory).storage, ..options.clone() };
    let node = Node::start_held(options, MemoryBudget::of_machine()).await.unwrap();
    assert_eq!(node.cluster_version(), version);
    node
}
