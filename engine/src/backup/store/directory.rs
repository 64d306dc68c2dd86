//! A store in a directory. An object is written under another name, synced and renamed, so a crash leaves it whole or absent.

use super::objects::{HEADER_OBJECT_NAME, MAX_OBJECT_BYTES, ObjectBackend, StoreOperation};
use async_trait::async_trait;
use bytes::Bytes;
use quorate_net::Runtime;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Component, Path, PathBuf};

pub(in crate::backup) struct DirectoryStore {
    pub root: PathBuf,
    pub runtime: Runtime,
}

#[async_trait]
impl ObjectBackend for DirectoryStore {
    async fn call(&self, verb: StoreOperation, name: &str, data: Bytes) -> io::Result<Option<Bytes>> {
        if !Path::new(name).components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "the name leads out of the store"));
        }
        let (root, path, writer) = (self.root.clone(), self.root.join(name), self.runtime.random_u64());
        let done = self.runtime.run_blocking(move || match verb {
            StoreOperation::Get => read(&path).map(Some),
            StoreOperation::Put => write(&root, &path, &data, writer).map(|()| None),
            StoreOperation::List => list(&path).map(Some),
            StoreOperation::Delete => fs::remove_file(&path).map(|()| None),
        });
        match done.await {
            Some(Err(error)) if error.kind() == io::ErrorKind::NotFound && verb != StoreOperation::Put => Ok(None),
            Some(done) => done,
            None => Err(io::Error::other("the thread that used the disk has ended")),
        }
    }
}

fn read(path: &Path) -> io::Result<Bytes> {
    if fs::metadata(path)?.len() > MAX_OBJECT_BYTES as u64 {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    fs::read(path).map(Bytes::from)
}

fn list(folder: &Path) -> io::Result<Bytes> {
    let names = fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    Ok(names.collect::<io::Result<Vec<String>>>()?.join("\n").into())
}

/// Writes an object. Any but the header requires the header to exist, or it could land under an unmounted mount point.
fn write(root: &Path, path: &Path, data: &[u8], writer: u64) -> io::Result<()> {
    let (folder, header) = (parent(path), root.join(HEADER_OBJECT_NAME));
    // While the header is open, its file system cannot be unmounted.
    let mounted = (path != header).then(|| File::open(&header)).transpose().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => {
            io::Error::other(format!("the store's file {HEADER_OBJECT_NAME} is missing; is it mounted?"))
        }
        _ => error,
    })?;
    create_folder(folder, mounted.as_ref().map(|_| root))?;
    let temporary = path.with_added_extension(format!("{writer:x}.new"));
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temporary)?;
    let written =
        file.write_all(data).and_then(|()| file.sync_all()).and_then(|()| rename_into_place(&temporary, path));
    if let Some(error) = fs::remove_file(&temporary).err().filter(|error| error.kind() != io::ErrorKind::NotFound) {
        tracing::debug!(%error, "a part of an object is left in the backup store");
    }
    written?;
    File::open(folder)?.sync_all()
}

/// Renames an object into place. The header is linked instead where possible, since a link never replaces a file.
fn rename_into_place(temporary: &Path, path: &Path) -> io::Result<()> {
    if path.ends_with(HEADER_OBJECT_NAME) && (fs::hard_link(temporary, path).is_ok() || path.exists()) {
        return Ok(());
    }
    fs::rename(temporary, path)
}

/// Creates a folder and its parents, but never `existing`.
fn create_folder(folder: &Path, existing: Option<&Path>) -> io::Result<()> {
    if existing == Some(folder) || folder.is_dir() {
        return Ok(());
    }
    create_folder(parent(folder), existing)?;
    match DirBuilder::new().mode(0o700).create(folder) {
        Err(error) if !folder.is_dir() => Err(error),
        _ => File::open(parent(folder))?.sync_all(),
    }
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
