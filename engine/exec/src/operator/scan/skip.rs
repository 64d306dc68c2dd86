//! Skip scan: returns the first rows of each group of an index, and jumps over the rest.
//!
//! If a page ends inside a group that has returned enough rows, the next page starts after that group. Pages grow while
//! groups are short, so a scan of many small groups costs about as much as a plain one.

use super::PageEntries;
use crate::eval::Context;
use crate::keys::ScanLayout;
use quorate_planner::plan::Scan;
use quorate_planner::plan::node::SkipScanSpec;
use quorate_storage::Span;
use quorate_storage::keys::prefix_end;
use quorate_types::error::{Error, Result};
use quorate_types::row::skip_key;
use std::collections::VecDeque;

/// Entries that a page has beyond those that are wanted of a group: reading them costs less than a jump.
const EXTRA_ENTRIES_PER_PAGE: u64 = 8;
const MAX_PAGE_ENTRIES: u64 = 8_192;

/// The position of a skip scan among its groups.
#[derive(Default)]
pub struct SkipScanPosition {
    /// The key prefix of the last group, and the rows that it has given.
    group: Vec<u8>,
    given: u64,
    page: u64,
}

impl SkipScanPosition {
    /// The wanted entries of the next page of `span`. The rest of it goes to the front of `spans`.
    pub async fn read(
        &mut self,
        (scan, layout, skip): (&Scan, &ScanLayout, &SkipScanSpec),
        span: Span,
        spans: &mut VecDeque<Span>,
        context: &mut Context<'_>,
    ) -> Result<PageEntries> {
        let wanted = context.env.eval_borrowed(&skip.rows, &[])?.as_i64().map_or(u64::MAX, |rows| rows.max(0) as u64);
        let limit = self.page.max(wanted.saturating_add(EXTRA_ENTRIES_PER_PAGE)).min(MAX_PAGE_ENTRIES);
        let request = quorate_txn::Scan { limit: Some(limit), reverse: scan.reverse, ..quorate_txn::Scan::all(span) };
        let used = if layout.is_primary { &layout.used } else { &None };
        let page = context.scan_page(request, used).await?;
        context.count_entries(page.pairs.len());
        context.env.facts.job.read(page.pairs.len());
        context.env.facts.state.activity.count_scans(scan, 0, page.pairs.len());
        let (mut kept, mut groups) = (Vec::new(), 0);
        for (key, value) in page.pairs {
            if self.group.is_empty() || !key.starts_with(&self.group) {
                (self.group, self.given, groups) = (group_prefix_of(&key, layout, skip)?.to_vec(), 0, groups + 1);
            }
            if self.given < wanted {
                self.given += 1;
                kept.push((key, value));
            }
        }
        self.page = if groups * (wanted.min(MAX_PAGE_ENTRIES) + 4 * EXTRA_ENTRIES_PER_PAGE) > limit && groups > 1 {
            2 * limit
        } else {
            0
        };
        if let Some(mut rest) = page.resume {
            if self.given >= wanted && !self.group.is_empty() {
                match scan.reverse {
                    true => rest.end = rest.end.min(self.group.clone()),
                    false => rest.start = rest.start.max(prefix_end(&self.group)),
                }
            }
            if rest.start < rest.end {
                spans.push_front(rest);
            }
        }
        Ok(kept.into_iter())
    }
}

/// The beginning of a key that all entries of its group share.
fn group_prefix_of<'k>(key: &'k [u8], layout: &ScanLayout, skip: &SkipScanSpec) -> Result<&'k [u8]> {
    let mut rest = key.get(layout.index.prefix.len()..).ok_or_else(|| Error::internal("a key of another index"))?;
    for column in layout.index.columns.iter().take(skip.columns) {
        skip_key(&mut rest, column.descending)?;
    }
    Ok(&key[..key.len() - rest.len()])
}
