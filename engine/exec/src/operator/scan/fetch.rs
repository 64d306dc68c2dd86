//! Fetches the rows of index entries by a plain call, if they need no lock and lie in one range of this node. All keys share one
//! buffer, and no request is built.

use super::PageEntries;
use crate::eval::Context;
use crate::keys::ScanLayout;
use bytes::Bytes;
use quorate_planner::plan::Scan;
use quorate_types::error::{Error, Result, SqlState};

/// Takes the next part of the entries of a secondary index, and returns their stored rows. `None` if that needs a request.
pub fn fetch_rows_now(
    scan: &Scan,
    layout: &ScanLayout,
    entries: &mut PageEntries,
    context: &mut Context<'_>,
) -> Result<Option<Vec<Option<Bytes>>>> {
    if layout.is_primary || scan.lock.is_some() || scan.skips_locked() || context.env.batching.is_some() {
        return Ok(None);
    }
    let (prefix, listed) = (layout.primary_prefix.as_slice(), entries.as_slice());
    let mut buffer = Vec::with_capacity(listed.iter().map(|(_, entry)| prefix.len() + entry.len()).sum());
    let mut keys = Vec::with_capacity(listed.len());
    for (_, entry) in listed {
        let columns = layout.index.primary_key_in(entry)?;
        buffer.extend_from_slice(prefix);
        buffer.extend_from_slice(columns);
        keys.push(columns);
    }
    let mut rest = buffer.as_slice();
    for key in &mut keys {
        (*key, rest) = rest.split_at(prefix.len() + key.len());
    }
    let rows = context.reader().get_many_partial_now(&keys, &layout.used)?;
    entries.take(rows.as_ref().map_or(0, Vec::len)).for_each(drop);
    Ok(rows)
}

/// Like [`fetch_rows_now`], for the entries of any index.
pub fn stored_rows(
    scan: &Scan,
    layout: &ScanLayout,
    entries: &mut PageEntries,
    context: &mut Context<'_>,
) -> Result<Option<Vec<Bytes>>> {
    if layout.is_primary {
        return Ok(Some(entries.map(|(_, row)| row).collect()));
    }
    let rows = fetch_rows_now(scan, layout, entries, context)?;
    rows.map(|rows| rows.into_iter().map(|row| row.ok_or_else(dangling_entry_error)).collect()).transpose()
}

pub fn dangling_entry_error() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "an index entry has no row")
}
