//! Many short spans of one scan, as of `IN` on an index, read with one request for each range.
//!
//! A page takes the spans in their order up to the first one that is cut short. The answers behind that are dropped, since
//! the transaction may write before the next page; the next batch is sized by what this one has used.

use super::super::Context;
use super::BATCH;
use super::batching::is_unanswered;
use quorate_storage::Span;
use quorate_txn::{Columns, Page, Scan};
use quorate_types::error::Result;
use std::collections::VecDeque;

/// Reads `first` together with up to `width - 1` of the spans behind it, until the page has `entries` pairs. The page's `resume`
/// is that of its last span, and `width` becomes that of the next batch.
pub async fn read_spans(
    first: Scan,
    behind: &mut VecDeque<Span>,
    (width, entries): (&mut usize, usize),
    columns: &Columns,
    context: &mut Context<'_>,
) -> Result<Page> {
    let like_first = |span: &Span| Scan { span: span.clone(), ..first };
    let scans: Vec<Scan> = [&first.span].into_iter().chain(behind.iter()).take(*width).map(like_first).collect();
    let (mut whole, mut taken) = (Page::default(), 0);
    for page in context.scan_pages(&scans, columns).await? {
        if whole.resume.is_some() || whole.pairs.len() >= entries || is_unanswered(&page) {
            break;
        }
        whole.pairs.extend(page.pairs);
        whole.resume = page.resume;
        taken += 1;
    }
    let taken = taken.max(1);
    behind.drain(..taken - 1);
    let has_room = taken == scans.len() && whole.resume.is_none() && whole.pairs.len() < entries;
    *width = if has_room { (taken * 4).min(BATCH) } else { taken };
    Ok(whole)
}
