//! Reads a whole vector index for CHECK TABLE: tells what it holds for each row, and compares its parts with each other.
//!
//! ```text
//!   centroids ═?═ the head's digest        homes ═?═ the head's count        a tail's size ═?═ its cell
//!   for each cell: the sum of the hashes of the entries that its homes should have  ═?═  the same sum over its entries
//! ```
//! A value that cannot be decoded ends the check with XX001.

use super::VectorIndexLayout;
use super::centroids::Centroids;
use super::format::{CellSize, VectorCodeList, VectorKeyKind, hash};
use bytes::Bytes;
use quorate_txn::{Scan, Transaction};
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_vector::encode_residual;
use std::collections::BTreeMap;

/// Cells in one request.
const CELLS_PER_READ: usize = 64;

/// A disagreement between the parts of an index.
#[derive(Debug, PartialEq, Eq)]
pub struct IndexInconsistency {
    /// The stored key at which it shows.
    pub key: Vec<u8>,
    pub what: &'static str,
}

/// A note or a home: the key of its row without the prefix, and the stored sketch, which is empty for a removal.
pub enum VectorIndexRecord<'a> {
    Note(&'a [u8], &'a [u8]),
    Home(&'a [u8], &'a [u8]),
}

/// Visits all notes in their order, and then all homes.
pub async fn verify(
    txn: &mut Transaction,
    space: &VectorIndexLayout,
    visit: &mut (dyn FnMut(VectorIndexRecord<'_>) -> Result<()> + Send),
) -> Result<Vec<IndexInconsistency>> {
    let head = space.decode_root(txn.peek_many(&[space.head_key()], &None).await?[0].as_ref())?;
    let centroids = Centroids::read(txn, space, &head).await?;
    for_each_of_kind(txn, space, VectorKeyKind::Notes, &mut |key, value| {
        visit(VectorIndexRecord::Note(&space.split_key_number(key)?.1, value))
    })
    .await?;
    let (mut sums, mut homes, mut flaws) = (BTreeMap::<u64, u64>::new(), 0, Vec::new());
    for_each_of_kind(txn, space, VectorKeyKind::Homes, &mut |key, value| {
        let (key, home) = (space.key_after_kind(key), space.decode_assignment(value)?);
        let code = centroids.get(home.cell).map(|centroid| encode_residual(&home.sketch, centroid)).unwrap_or_default();
        let sum = sums.entry(home.cell).or_default();
        *sum = sum.wrapping_add(hash(&[&key, &code]));
        homes += 1;
        visit(VectorIndexRecord::Home(&key, &value[8..]))
    })
    .await?;
    if homes != head.homes {
        flaws.push(IndexInconsistency { key: space.head_key(), what: "has another count of rows than the index" });
    }
    for_each_of_kind(txn, space, VectorKeyKind::Cells, &mut |key, _| {
        let (cell, _) = space.split_key_number(key)?;
        if centroids.get(cell).is_none() {
            sums.entry(cell).or_default();
        }
        Ok(())
    })
    .await?;
    for cells in centroids.numbers.chunks(CELLS_PER_READ) {
        let keys: Vec<Vec<u8>> = cells.iter().flat_map(|cell| space.cell_keys(*cell)).collect();
        let mut stored = txn.peek_many(&keys, &None).await?.into_iter();
        for cell in cells {
            let (base, tail) =
                (space.decode_cell_base(stored.next().flatten())?, space.decode_cell_delta(stored.next().flatten())?);
            interrupt::spend_and_yield(base.bytes() / 4).await?;
            let (size, sum) = cell_size_and_checksum(&base, &tail.added, &tail.gone);
            let key = space.centroid_key(*cell);
            if sum != sums.remove(cell).unwrap_or_default() {
                flaws.push(IndexInconsistency { key, what: "is a cell with other entries than those of its rows" });
            } else if size != tail.size {
                flaws.push(IndexInconsistency { key, what: "is a cell of another size than recorded" });
            }
        }
    }
    flaws.extend(
        sums.into_keys()
            .map(|cell| IndexInconsistency { key: space.centroid_key(cell), what: "is a cell without a centroid" }),
    );
    Ok(flaws)
}

/// The size of a cell, and the sum of the hashes of its entries.
fn cell_size_and_checksum(base: &VectorCodeList, added: &VectorCodeList, gone: &VectorCodeList) -> (CellSize, u64) {
    let (mut size, mut sum) = (CellSize::default(), 0_u64);
    for (key, code) in base.entries().filter(|(key, _)| !gone.has(key)).chain(added.entries()) {
        size = CellSize { entries: size.entries + 1, bytes: size.bytes.wrapping_add((key.len() + code.len()) as u32) };
        sum = sum.wrapping_add(hash(&[key, code]));
    }
    (size, sum)
}

async fn for_each_of_kind(
    txn: &mut Transaction,
    space: &VectorIndexLayout,
    part: VectorKeyKind,
    visit: &mut (dyn FnMut(&Bytes, &Bytes) -> Result<()> + Send),
) -> Result<()> {
    let mut rest = Some(space.span(part));
    while let Some(span) = rest {
        let page = txn.scan(Scan { looks_only: true, ..Scan::all(span) }).await?;
        for (key, value) in &page.pairs {
            interrupt::spend_and_yield(space.interrupt_steps(32)).await?;
            visit(key, value)?;
        }
        rest = page.resume;
    }
    Ok(())
}
