//! Backups: the stores that keep them, and the options of [`Database::backup`](crate::Database::backup) and
//! [`Database::restore`](crate::Database::restore).
//!
//! ```
//! # #[tokio::main]
//! # async fn main() -> quorate::Result<()> {
//! # let folder = tempfile::tempdir()?;
//! # let place = folder.path();
//! use quorate::Database;
//!
//! let db = Database::in_memory().await?;
//! db.batch("CREATE TABLE note (id INT PRIMARY KEY); INSERT INTO note VALUES (1)").await?;
//! db.backup(place).await?;
//!
//! let copy = Database::in_memory().await?;
//! copy.restore(place).await?;
//! assert_eq!(copy.query_one::<i64>("SELECT count(*) FROM note", ()).await?, 1);
//! # db.close().await?;
//! # copy.close().await
//! # }
//! ```
//! A base holds the rows at one ID, a layer all versions between two IDs. Both are a manifest and pieces, as `FORMAT.md` beside
//! this file describes them.
//!
//! | files | job |
//! |---|---|
//! | `statement/` | BACKUP, RESTORE and their jobs, run in sessions |
//! | `store/` | the kinds of stores: a directory, S3, a client's directory |
//! | `format/` | the stored form: envelope, header, manifests, pieces |
//! | `take.rs`, `series.rs` | writes one base or layer; decides which is due next |
//! | `read.rs` | the state that a restore loads |
//! | `inspect.rs` | list, verify, expire |
//! | `options.rs` | the public types, and the SQL that they stand for |
//!
//! Invariant: an object never changes, and a manifest is written after all its pieces.
//! Invariant: only `statement/` knows sessions.

mod format;
pub(crate) mod inspect;
mod options;
pub(crate) mod read;
mod series;
pub(super) mod statement;
mod store;
mod take;

pub(crate) use format::archive::{Archive, ArchiveAccess};
pub(crate) use format::chain::successor_of;
pub use options::{BackupOptions, BackupReport, Expiry, RestoreOptions, RestoreReport, Store, Verification, Window};
pub(crate) use series::{BackupResult, SeriesWriter};
pub(crate) use store::objects::{StoreLocation, display_url};
#[doc(hidden)]
pub use store::relay::RelayClient;
pub(crate) use store::relay::StoreRelays;
