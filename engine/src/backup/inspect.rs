//! Work on a store that needs no cluster: list, verify, expire.

use super::format::archive::{Archive, PIECES_FOLDER};
use super::format::chain::{BackupChain, ManifestName};
use super::format::manifest::DataFile;
use super::read::{MANIFEST_READ_CONCURRENCY, missing_manifest_error, read_piece};
use super::{Expiry, Verification, Window};
use crate::error::{Error, Result, SqlState};
use futures::StreamExt;
use quorate_sort::IndirectSort;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

/// The age in microseconds from which a piece without a manifest cannot belong to a backup that is still being written.
const MIN_ORPHAN_AGE_MICROS: u64 = 2 * 86_400_000_000;

/// The intervals that can be restored, the oldest first.
pub(crate) async fn list(archive: &Archive) -> Result<Vec<Window>> {
    let (mut windows, time) = (Vec::new(), |link: ManifestName| UNIX_EPOCH + Duration::from_micros(link.time));
    for (source, chain) in archive.chains().await? {
        windows.extend(chain.runs().into_iter().map(|run| Window {
            source: source.clone(),
            first_id: run.base.upto,
            first_time: time(run.base),
            last_id: run.last.upto,
            last_time: time(run.last),
            layers: run.layers,
            bytes: run.bytes,
        }));
    }
    windows.indirect_sort_by_key(|window| window.first_time);
    Ok(windows)
}

/// Reads every manifest and piece. `progress` is called with the bytes done and the total.
#[crate::boxed]
pub(crate) async fn verify(archive: &Arc<Archive>, progress: &(dyn Fn(u64, u64) + Sync)) -> Result<Verification> {
    let (chains, mut found, mut done) = (archive.chains().await?, Verification::default(), 0u64);
    let total =
        chains.iter().flat_map(|(_, chain)| &chain.links).fold(0u64, |sum, link| sum.saturating_add(link.bytes));
    for (source, chain) in &chains {
        for gap in chain.gaps() {
            found.record_damage(missing_manifest_error(archive, source, gap))?;
        }
        for link in &chain.links {
            let pieces = match archive.read_manifest(source, *link).await {
                Ok(manifest) => manifest.pieces,
                Err(error) => found.record_damage(error).map(|()| Vec::new())?,
            };
            found.manifests += 1;
            let mut within = 0u64;
            for piece in pieces {
                (found.pieces, within) = (found.pieces + 1, within.saturating_add(piece.bytes));
                match read_piece(archive.clone(), source.clone(), piece).await {
                    Ok(versions) => found.rows += versions.len() as u64,
                    Err(error) => found.record_damage(error)?,
                }
                progress(done.saturating_add(within), total);
            }
            done = done.saturating_add(link.bytes);
        }
    }
    if found.manifests == 0 {
        found.problems.push(format!("there is no backup in {}", archive.url));
    }
    Ok(Verification { bytes: total, ..found })
}

/// Fails unless the manifests on the path to a backup are intact, and their pieces exist. The pieces are not read.
#[crate::boxed]
pub(super) async fn check_backup_path(archive: &Archive, source: &str, path: Vec<ManifestName>) -> Result<()> {
    let stored = archive.list(&format!("{source}/{PIECES_FOLDER}")).await?;
    let reads: Vec<_> = path.into_iter().map(|link| archive.read_manifest(source, link)).collect();
    let mut manifests = futures::stream::iter(reads).buffered(MANIFEST_READ_CONCURRENCY);
    while let Some(manifest) = manifests.next().await {
        if let Some(piece) = manifest?.pieces.iter().find(|piece| stored.binary_search(&piece.name).is_err()) {
            return Err(archive.damaged_object_error(&piece.path(source), "is missing"));
        }
    }
    Ok(())
}

impl Verification {
    /// Damage is a finding; any other error ends the verification.
    fn record_damage(&mut self, error: Error) -> Result<()> {
        if !error.is(SqlState::DATA_CORRUPTED) {
            return Err(error);
        }
        self.problems.push(error.message().to_owned());
        Ok(())
    }
}

/// Deletes everything that is needed neither to restore the last `keep` nor for the newest backup of each source.
#[crate::boxed]
pub(crate) async fn expire(archive: &Archive, keep: Duration) -> Result<Expiry> {
    let mut all = Expiry::default();
    let now = archive.runtime.wall_clock_micros();
    let since = now.saturating_sub(u64::try_from(keep.as_micros()).unwrap_or(u64::MAX));
    for (source, chain) in archive.chains().await? {
        let Expiry { manifests, pieces, bytes } = expire_source(archive, &source, &chain, now, since, true).await?;
        all = Expiry {
            manifests: all.manifests + manifests,
            pieces: all.pieces + pieces,
            bytes: all.bytes.saturating_add(bytes),
        };
    }
    Ok(all)
}

/// Expires one source, except for the times from `since` on. Its pieces are listed only if a manifest is deleted,
/// or `seek_orphans` is set.
pub(super) async fn expire_source(
    archive: &Archive,
    source: &str,
    chain: &BackupChain,
    now: u64,
    since: u64,
    seek_orphans: bool,
) -> Result<Expiry> {
    let (expired, mut expiry) = (chain.expired(now, since), Expiry::default());
    // Delete the newest first, and manifests before pieces, so that an interrupted expiry leaves no gap.
    for link in expired.iter().rev() {
        archive.delete(&link.path(source)).await?;
        (expiry.manifests, expiry.bytes) = (expiry.manifests + 1, expiry.bytes.saturating_add(link.bytes));
    }
    if expired.is_empty() && !seek_orphans {
        return Ok(expiry);
    }
    let ends = |link: &ManifestName| (link.upto, link.after);
    let gone: BTreeSet<_> = expired.iter().map(ends).collect();
    let kept: BTreeSet<_> = archive.chain(source).await?.links.iter().map(ends).collect();
    for name in archive.list(&format!("{source}/{PIECES_FOLDER}")).await? {
        let Some((of, begun)) = DataFile::origin(&name).filter(|(of, _)| !kept.contains(of)) else { continue };
        // A job may be writing the next backup now, however old a wrong clock makes its pieces look.
        let may_be_orphan = seek_orphans || chain.tip().is_some_and(|tip| of.0 < tip.upto);
        if gone.contains(&of) || may_be_orphan && now.saturating_sub(begun) > MIN_ORPHAN_AGE_MICROS {
            archive.delete(&format!("{source}/{PIECES_FOLDER}/{name}")).await?;
            expiry.pieces += 1;
        }
    }
    Ok(expiry)
}
