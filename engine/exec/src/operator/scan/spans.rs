//! Many short spans of one scan, as of `IN` on an index, read with one request for each range.
//!
//! A page takes the spans in order, up to the first one that is cut short. The answers after that are dropped, and the
//! next batch is sized by how many this one used.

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
    *width = if has_room { (taken * 4).min(BATCH_ROWS) } else { taken };
    Ok(whole)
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
