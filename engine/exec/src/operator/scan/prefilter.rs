//! Drops wide rows that fail the filter of a scan before their large values are fetched.
//!
//! The leading conditions of the filter are tried, as long as they are repeatable and need no such value.
//!
//! Invariant: the sieve only drops. The rows that remain go through the whole filter.

use super::filters_row_by_row;
use crate::eval::Context;
use crate::keys::ScanLayout;
use bytes::Bytes;
use quorate_planner::plan::logical::collect_columns;
use quorate_planner::plan::{Expr, Scan};
use quorate_storage::large_value::references;
use quorate_txn::{Page, needs_column};
use quorate_types::error::Result;
use quorate_types::row::is_unread;
use std::collections::BTreeSet;

/// Whether the scan is to read its rows without large values, and leave those to [`load_page`] or [`load_part`].
pub fn should_prefilter(scan: &Scan, context: &Context<'_>) -> bool {
    scan.filter.is_some() && context.env.batching.is_none() && !filters_row_by_row(scan, context)
}

/// Whether the scan uses a large value of this row.
pub fn needs_large_values(layout: &ScanLayout, row: &[u8]) -> bool {
    references(row).any(|reference| needs_column(&layout.used, reference.column))
}

/// Drops rows from a page and loads the others. Returns the number of dropped rows before the page's new end.
pub async fn load_page(scan: &Scan, layout: &ScanLayout, page: &mut Page, context: &mut Context<'_>) -> Result<usize> {
    let sieve = WideRowPrefilter::new(scan, layout);
    let mut dropped = BTreeSet::new();
    for (key, row) in &mut page.pairs {
        if needs_large_values(layout, row) && sieve.rejects(row, context).await? {
            row.clear();
            dropped.insert(key.clone());
        }
    }
    context.reader().load_page_values(page, scan.reverse, &layout.used).await?;
    Ok(page.pairs.extract_if(.., |(key, _)| dropped.contains(key)).count())
}

/// Like [`load_page`], for the rows of the first of `keys`. A dropped row becomes `None`.
pub async fn load_part(
    scan: &Scan,
    layout: &ScanLayout,
    keys: &[Vec<u8>],
    rows: &mut Vec<Option<Bytes>>,
    context: &mut Context<'_>,
) -> Result<()> {
    let sieve = WideRowPrefilter::new(scan, layout);
    for slot in rows.iter_mut() {
        if let Some(row) = slot
            && needs_large_values(layout, row)
            && sieve.rejects(row, context).await?
        {
            *slot = None;
        }
    }
    Ok(context.reader().load_partial_get_values(keys, rows, &layout.used).await?)
}

struct WideRowPrefilter<'s> {
    /// Each with the slots that it reads.
    conditions: Vec<(&'s Expr, BTreeSet<usize>)>,
    /// Decodes those slots, and leaves every large value unread.
    layout: ScanLayout,
}

impl<'s> WideRowPrefilter<'s> {
    fn new(scan: &'s Scan, layout: &ScanLayout) -> WideRowPrefilter<'s> {
        let all = match &scan.filter {
            Some(Expr::And(conditions)) => conditions.as_slice(),
            other => other.as_slice(),
        };
        let conditions = Vec::from_iter(all.iter().take_while(|it| it.is_repeatable()).map(|condition| {
            let mut slots = BTreeSet::new();
            collect_columns(condition, &mut slots);
            (condition, slots)
        }));
        let mut layout = layout.unparsed.as_ref().map_or(layout, |unparsed| &unparsed.layout).clone();
        layout.row_columns.retain(|(_, slot, _)| conditions.iter().any(|(_, slots)| slots.contains(slot)));
        layout.used = Some([].into());
        WideRowPrefilter { conditions, layout }
    }

    async fn rejects(&self, row: &[u8], context: &mut Context<'_>) -> Result<bool> {
        let row = self.layout.decode_row(row)?;
        for (condition, slots) in &self.conditions {
            if slots.iter().any(|slot| row.get(*slot).is_none_or(is_unread)) {
                break;
            }
            if !context.holds(condition, &row).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
