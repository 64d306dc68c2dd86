//! An open store: its header, its key, and its objects by name, with errors that say which one failed.

use super::chain::{BackupChain, ManifestName};
use super::manifest::{DataFile, Manifest};
use super::seal::{self, Checksum, FORMAT_VERSION, MasterKey, from_hex, hex};
use crate::backup::store::objects::{
    self, HEADER_OBJECT_NAME, MAX_OBJECT_BYTES, ObjectBackend, StoreOperation, TransientError, display_url,
};
use crate::backup::store::relay::StoreRelays;
use crate::error::{Error, Result, SqlState};
use bytes::Bytes;
use quorate_exec::backup::records::NamedBackupStore;
use quorate_net::{Runtime, codec};
use std::num::NonZeroU32;
use std::sync::Arc;

const HEADER_TITLE_PREFIX: &str = "quorate backup ";
/// Rounds of PBKDF2 for a new store, and the most that a header may ask for.
const PBKDF2_ROUNDS: NonZeroU32 = NonZeroU32::MIN.saturating_add(599_999);
const MAX_PBKDF2_ROUNDS: u32 = 20_000_000;
pub(super) const MANIFESTS_FOLDER: &str = "manifests";
pub(in crate::backup) const PIECES_FOLDER: &str = "pieces";

/// The purpose for which a store is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ArchiveAccess {
    /// Only the names of objects, for which no key is needed.
    Names,
    Read,
    /// Writing, which turns an empty location into a store.
    Write,
}

pub(crate) struct Archive {
    objects: Box<dyn ObjectBackend>,
    pub(in crate::backup) runtime: Runtime,
    /// The store's URL, for messages.
    pub(in crate::backup) url: String,
    /// The random number in the store's header.
    pub(crate) id: u64,
    header: Bytes,
    key: Option<MasterKey>,
}

impl Archive {
    #[crate::boxed]
    pub(crate) async fn open(
        store: &NamedBackupStore,
        access: ArchiveAccess,
        runtime: &Runtime,
        relays: Option<&StoreRelays>,
    ) -> Result<Arc<Archive>> {
        let (objects, url) = (objects::connect(&store.spec, runtime, relays)?, display_url(&store.spec).to_owned());
        let mut archive = Archive { objects, runtime: runtime.clone(), url, id: 0, header: Bytes::new(), key: None };
        let password = store.spec.key.as_ref().map(|key| key.0.clone());
        match archive.run_operation(StoreOperation::Get, HEADER_OBJECT_NAME, Bytes::new()).await? {
            Some(header) => archive.read_header(header, password, access).await?,
            None if store.id.is_some() => return Err(archive.store_missing_error()),
            None => archive.create(password, access).await?,
        }
        if store.id.is_some_and(|id| id != archive.id) {
            return Err(archive.store_missing_error());
        }
        Ok(Arc::new(archive))
    }

    async fn create(&mut self, password: Option<String>, access: ArchiveAccess) -> Result<()> {
        let (names, is_foreign) =
            (self.list("").await?, |name: &&String| *name != "lost+found" && !name.starts_with("BACKUP."));
        if names.iter().any(|name| name == HEADER_OBJECT_NAME) {
            return self.adopt_new_header(password, access).await;
        }
        if let Some(name) = names.iter().find(is_foreign) {
            let message =
                format!("{} is no backup store: it holds \"{name}\", and no file {HEADER_OBJECT_NAME}", self.url);
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("A new store needs a place that is empty or does not exist."));
        }
        if access != ArchiveAccess::Write {
            return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("there is no backup in {}", self.url)));
        }
        self.id = self.runtime.random_u64();
        let mut text = format!("{HEADER_TITLE_PREFIX}{FORMAT_VERSION}\nid {:016x}\n", self.id);
        if let Some(password) = password.clone() {
            let salt = self.runtime.random_bytes::<16>().to_vec();
            let key = self.derive_master_key(password, salt.clone(), PBKDF2_ROUNDS).await?;
            text += &format!("key pbkdf2-sha256 {PBKDF2_ROUNDS} {} {}\n", hex(&salt), key.key_check_value());
            self.key = Some(key);
        }
        self.header = format!("{text}sha256 {}\n", hex(&seal::checksum(text.as_bytes()))).into();
        // Check again: deriving the key took a while, and not every store refuses a second header.
        if self.run_operation(StoreOperation::Get, HEADER_OBJECT_NAME, Bytes::new()).await?.is_none() {
            self.run_operation(StoreOperation::Put, HEADER_OBJECT_NAME, self.header.clone()).await?;
        }
        self.adopt_new_header(password, access).await
    }

    /// Adopts the header of a new store: our own, or that of a concurrent first backup that won the race.
    async fn adopt_new_header(&mut self, password: Option<String>, access: ArchiveAccess) -> Result<()> {
        let header = self
            .run_operation(StoreOperation::Get, HEADER_OBJECT_NAME, Bytes::new())
            .await?
            .ok_or_else(|| self.store_missing_error())?;
        if header == self.header {
            return Ok(());
        }
        self.key = None;
        self.read_header(header, password, access).await
    }

    async fn read_header(&mut self, header: Bytes, password: Option<String>, access: ArchiveAccess) -> Result<()> {
        let whole = String::from_utf8_lossy(&header).into_owned();
        let is_sound = |(text, sum): &(&str, &str)| sum.trim_end() == hex(&seal::checksum(text.as_bytes()));
        let damaged = |archive: &Archive| {
            archive.damaged_object_error(HEADER_OBJECT_NAME, "is damaged: its checksum does not match")
        };
        let (text, _) = whole.rsplit_once("sha256 ").filter(is_sound).ok_or_else(|| damaged(self))?;
        let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name));
        if field(HEADER_TITLE_PREFIX).and_then(|version| version.parse().ok()) != Some(FORMAT_VERSION) {
            return Err(newer_format_error(&self.url));
        }
        self.id = field("id ").and_then(|id| u64::from_str_radix(id, 16).ok()).ok_or_else(|| damaged(self))?;
        self.header = header;
        let wrong = |message: String| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        match (field("key ").map(parse_key_line), password) {
            (None, None) => Ok(()),
            (None, Some(_)) => wrong(format!("a key was given, but the backups in {} are not encrypted", self.url)),
            (Some(None), _) => Err(damaged(self)),
            (Some(_), None) if access == ArchiveAccess::Names => Ok(()),
            (Some(_), None) => wrong(format!("the backups in {} are encrypted, and no key was given", self.url))
                .map_err(|error| error.with_hint("Give it with --key-file, or in SQL with KEY PASSWORD.")),
            (Some(Some((rounds, salt, witness))), Some(password)) => {
                let key = self.derive_master_key(password, salt, rounds).await?;
                if key.key_check_value() != witness {
                    return wrong(format!("the key is not that of the backups in {}", self.url));
                }
                self.key = Some(key);
                Ok(())
            }
        }
    }

    async fn derive_master_key(&self, password: String, salt: Vec<u8>, rounds: NonZeroU32) -> Result<MasterKey> {
        self.runtime
            .run_blocking(move || MasterKey::derive(&password, &salt, rounds))
            .await
            .ok_or_else(interrupted_error)
    }

    /// Fails if the location no longer holds this store: it was emptied, or its disk is not mounted.
    pub(in crate::backup) async fn check_store_present(&self) -> Result<()> {
        let header = self.run_operation(StoreOperation::Get, HEADER_OBJECT_NAME, Bytes::new()).await?;
        if header.as_ref() == Some(&self.header) { Ok(()) } else { Err(self.store_missing_error()) }
    }

    fn store_missing_error(&self) -> Error {
        let message = format!(
            "{} is not the backup store that it was: its file {HEADER_OBJECT_NAME} is missing or new",
            self.url
        );
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("See that it is mounted on this node. To begin anew there, create the store or its job again.")
    }

    pub(in crate::backup) fn transient_error(&self) -> Option<TransientError> {
        self.objects.trouble()
    }

    pub(in crate::backup) fn damaged_object_error(&self, name: &str, reason: &str) -> Error {
        Error::new(SqlState::DATA_CORRUPTED, format!("{name} in backup store {} {reason}", self.url))
    }

    async fn run_operation(&self, verb: StoreOperation, name: &str, data: Bytes) -> Result<Option<Bytes>> {
        self.objects.call(verb, name, data).await.map_err(|error| {
            let message =
                format!("could not {} {}/{name}: {error}", verb.operation_name(), self.url.trim_end_matches('/'));
            let is_full = matches!(error.kind(), std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded);
            Error::new(if is_full { SqlState::DISK_FULL } else { SqlState::IO_ERROR }, message)
        })
    }

    /// The names directly inside a folder, in order.
    pub(in crate::backup) async fn list(&self, folder: &str) -> Result<Vec<String>> {
        let listed = self.run_operation(StoreOperation::List, folder, Bytes::new()).await?.unwrap_or_default();
        let mut names: Vec<String> = String::from_utf8_lossy(&listed).lines().map(str::to_owned).collect();
        names.sort_unstable();
        Ok(names)
    }

    pub(in crate::backup) async fn delete(&self, name: &str) -> Result<()> {
        self.run_operation(StoreOperation::Delete, name, Bytes::new()).await.map(drop)
    }

    /// Writes an object; returns its length and checksum.
    pub(in crate::backup) async fn write(&self, name: &str, plain: Vec<u8>) -> Result<(u64, Checksum)> {
        let (own, key, salt) = (name.to_owned(), self.key.clone(), self.runtime.random_bytes());
        let sealed = self.runtime.run_blocking(move || seal::seal(&own, &plain, key.as_ref(), salt)).await;
        let object = sealed.ok_or_else(interrupted_error)?.ok_or_else(|| {
            Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "the catalog takes more than the 512 MiB that a backup allows")
        })?;
        let written = (object.len() as u64, object.last_chunk().copied().unwrap_or_default());
        self.run_operation(StoreOperation::Put, name, object.into()).await.map(|_| written)
    }

    async fn read(&self, name: &str) -> Result<(Vec<u8>, Checksum)> {
        let object = self
            .run_operation(StoreOperation::Get, name, Bytes::new())
            .await?
            .ok_or_else(|| self.damaged_object_error(name, "is missing"))?;
        let (own, key, sum) = (name.to_owned(), self.key.clone(), object.last_chunk().copied().unwrap_or_default());
        let plain = self.runtime.run_blocking(move || seal::unseal(&own, &object, key.as_ref())).await;
        Ok((plain.ok_or_else(interrupted_error)?.map_err(|reason| self.damaged_object_error(name, &reason))?, sum))
    }

    /// The series of backups in the store, with their manifests.
    pub(in crate::backup) async fn chains(&self) -> Result<Vec<(String, BackupChain)>> {
        let mut chains = Vec::new();
        for source in self.list("").await?.into_iter().filter(|name| super::chain::writer_cluster_of(name).is_some()) {
            let chain = self.chain(&source).await?;
            chains.push((source, chain));
        }
        Ok(chains)
    }

    pub(in crate::backup) async fn chain(&self, source: &str) -> Result<BackupChain> {
        let names = self.list(&format!("{source}/{MANIFESTS_FOLDER}")).await?;
        Ok(BackupChain::new(names.iter().filter_map(|name| ManifestName::parse(name)).collect()))
    }

    pub(in crate::backup) async fn read_manifest(&self, source: &str, link: ManifestName) -> Result<Manifest> {
        let name = link.path(source);
        let (plain, _) = self.read(&name).await?;
        let version = plain.first_chunk().map(|bytes| u16::from_le_bytes(*bytes));
        if version.is_some_and(|version| version > quorate_storage::version::NEWEST_VERSION) {
            return Err(newer_format_error(&self.url));
        }
        let manifest =
            codec::decode::<Manifest>(&plain, MAX_OBJECT_BYTES).ok().filter(|manifest| manifest.link == link);
        manifest.ok_or_else(|| self.damaged_object_error(&name, "is not the manifest that its name says"))
    }

    /// The content of a piece.
    pub(in crate::backup) async fn read_piece(&self, source: &str, piece: &DataFile) -> Result<Bytes> {
        let name = piece.path(source);
        match self.read(&name).await? {
            (plain, sum) if sum == piece.checksum => Ok(plain.into()),
            _ => Err(self.damaged_object_error(&name, "is not the piece that its manifest names")),
        }
    }
}

/// The rounds, salt and witness in the line `key`.
fn parse_key_line(line: &str) -> Option<(NonZeroU32, Vec<u8>, String)> {
    let ["pbkdf2-sha256", rounds, salt, witness] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
    let rounds = rounds.parse::<NonZeroU32>().ok().filter(|rounds| rounds.get() <= MAX_PBKDF2_ROUNDS)?;
    Some((rounds, from_hex(salt)?, witness.to_owned()))
}

fn newer_format_error(url: &str) -> Error {
    Error::unsupported(
        format!("the backups in {url} were written by a newer release"),
        "Use that release or a later one.",
    )
}

pub(in crate::backup) fn interrupted_error() -> Error {
    Error::internal("a task of a backup or restore has ended")
}
