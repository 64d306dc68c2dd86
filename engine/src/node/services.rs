//! The node's support for services of the layers above it: tasks that end with it, and files in its directory.

use super::Node;
use super::start::storage::NodeMetadataStore;
use std::path::PathBuf;
use std::sync::Arc;

/// The data directory of a node. It stays locked while this exists, even after the node has stopped.
#[derive(Clone)]
pub(crate) struct HeldDirectory {
    pub(crate) path: PathBuf,
    /// The folders whose files hold rows.
    pub(crate) data_folders: [PathBuf; 2],
    _lock: Arc<NodeMetadataStore>,
}

impl Node {
    /// Spawns a task that is dropped when the node stops, before its directory is unlocked.
    pub(crate) fn spawn_service(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.inner.running.tasks.spawn(task);
    }

    pub(crate) fn has_stopped(&self) -> bool {
        self.inner.running.place.lock().is_none()
    }

    /// `None` if the node is in memory, or has stopped.
    pub(crate) fn hold_directory(&self) -> Option<HeldDirectory> {
        let place = self.inner.running.place.lock().clone()?;
        let NodeMetadataStore::Directory(directory) = &*place else { return None };
        let data_folders = [directory.engine(), directory.log()];
        Some(HeldDirectory { path: directory.path().to_owned(), data_folders, _lock: place })
    }
}
