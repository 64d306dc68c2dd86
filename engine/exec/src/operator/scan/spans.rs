//! Many short spans of one scan, as of `IN` on an index, read with one request for each range.
//!
//! A page takes the spans in order, up to the first one that is cut short. The answers after that are dropped, and the
//! next batch is sized by how many this one used. Spans in one range of this node are read by a plain call.

use crate::eval::Context;
use crate::key_spans::{expand_array_spans, scan_spans};
use crate::keys::ScanLayout;
use crate::operator::BATCH_ROWS;
use crate::state::batching::is_unanswered;
use quorate_planner::plan::{Expr, IndexSpan, SpanBound};
use quorate_storage::Span;
use quorate_txn::{Page, Scan, UsedColumns};
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::VecDeque;

/// Reads `first` together with up to `width - 1` of the spans after it, until the page has `entries` pairs. The page's
/// `resume` is that of its last span, and `width` becomes that of the next batch.
pub async fn read_spans(
    first: Scan,
    behind: &mut VecDeque<Span>,
    (width, entries): (&mut usize, usize),
    columns: &UsedColumns,
    context: &mut Context<'_>,
) -> Result<Page> {
    let Scan { span, limit, reverse, lock, looks_only } = first;
    behind.push_front(span);
    let offered = behind.len().min(*width);
    let spans = &behind.make_contiguous()[..offered];
    let is_plain = lock.is_none() && !reverse && !looks_only && context.env.batching.is_none();
    let read = if is_plain { context.reader().scan_many_now(spans, entries as u64, columns)? } else { None };
    let (whole, taken) = match read {
        Some((page, taken)) => {
            // A long run of deleted rows ends page after page early, and must not keep the thread.
            if page.resume.is_some() && page.pairs.len() < entries {
                tokio::task::yield_now().await;
            }
            (page, taken)
        }
        None => {
            let scans = spans.iter().map(|span| Scan { span: span.clone(), limit, reverse, lock, looks_only });
            join_pages(context.scan_pages(&Vec::from_iter(scans), columns).await?, entries)
        }
    };
    behind.drain(..taken);
    let has_room = taken == offered && whole.resume.is_none() && whole.pairs.len() < entries;
    *width = if has_room { (taken * 4).min(BATCH_ROWS) } else { taken };
    Ok(whole)
}

/// The first `pages` as one, until that has so many `entries`, and their number.
fn join_pages(pages: Vec<Page>, entries: usize) -> (Page, usize) {
    let mut whole = Page::default();
    let mut taken = 0;
    for page in pages {
        if whole.resume.is_some() || whole.pairs.len() >= entries || is_unanswered(&page) {
            break;
        }
        whole.pairs.extend(page.pairs);
        whole.resume = page.resume;
        taken += 1;
    }
    (whole, taken.max(1))
}

/// Whether the spans of a scan have fewer than so many `entries`. The answer only chooses between two ways to the same rows, so
/// the commit does not validate it.
pub async fn has_fewer_entries_than(
    entries: usize,
    spans: &[IndexSpan],
    layout: &ScanLayout,
    context: &mut Context<'_>,
) -> Result<bool> {
    let called = evaluate_routine_bounds(spans, context).await?;
    let spans = expand_array_spans(called.as_deref().unwrap_or(spans), context.env)?;
    let mut open: VecDeque<Span> = scan_spans(&layout.index, &spans, false, context.env)?.into();
    let mut missing = entries;
    while missing > 0 && !open.is_empty() {
        let width = open.len().min(BATCH_ROWS);
        let limit = Some(missing.div_ceil(width) as u64);
        let scans = Vec::from_iter(open.drain(..width).map(|span| Scan { limit, looks_only: true, ..Scan::all(span) }));
        let pages = context.reader().without_large_values().scan_many(&scans, &None).await?;
        for page in pages {
            context.count_entries(page.pairs.len());
            interrupt::spend_and_yield(1 + page.pairs.len()).await?;
            missing = missing.saturating_sub(page.pairs.len());
            open.extend(page.resume);
        }
    }
    Ok(missing > 0)
}

/// The spans with the values of those bounds that call routines; `None` if none does.
pub async fn evaluate_routine_bounds(spans: &[IndexSpan], context: &mut Context<'_>) -> Result<Option<Vec<IndexSpan>>> {
    let calls = |span: &IndexSpan| {
        span.equal.iter().chain(span.lower.value()).chain(span.upper.value()).any(Expr::calls_routine)
    };
    if !spans.iter().any(calls) {
        return Ok(None);
    }
    let mut spans = spans.to_vec();
    for IndexSpan { equal, lower, upper, .. } in &mut spans {
        let mut values = Vec::from_iter(equal);
        for bound in [lower, upper] {
            if let SpanBound::Inclusive(value) | SpanBound::Exclusive(value) = bound {
                values.push(value);
            }
        }
        for value in values {
            *value = Expr::literal(context.value(value, &[]).await?, value.ty().clone());
        }
    }
    Ok(Some(spans))
}
