//! Join with rows found by keys made from the left rows, a batch of keys at a time.
//!
//! ```text
//!   a whole unique key   get_many_partial   one request for each range
//!   a part of a key      scan_many          likewise; a key with more matches than a page holds continues alone
//!   a secondary index    then one get_many_partial for the rows of all keys
//! ```
//! Batches begin at the number of rows that a LIMIT above expects, and double. After many of them the join may hash its table
//! (`adaptive.rs`).
//!
//! Invariant: rows come out in the order of the left ones.

use super::adaptive::{LookupCost, build_hash_table};
use super::{JoinMatcher, MatchState};
use crate::Row;
use crate::eval::Context;
use crate::keys::{IndexLayout, ScanLayout};
use crate::memory::{HASH_ROW_OVERHEAD, MemoryCharge};
use crate::operator::scan::{entry_rows, lock_request, points};
use crate::operator::{BATCH_ROWS, BatchSize, Operator};
use crate::program::{ProgramNode, ProgramOp};
use crate::state::batching::is_unanswered;
use ahash::RandomState;
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{JoinKind, Scan};
use quorate_storage::Span;
use quorate_txn::Page;
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// Minimum keys in the first batch: fewer would cost the same request.
const MIN_FIRST_BATCH_KEYS: usize = 16;
/// Index entries whose rows are held at a time.
const INDEX_ENTRIES_PER_PAGE: usize = 4 * BATCH_ROWS;

/// Partners by their key; the order of iteration is never used.
pub(super) type MatchesByKey = HashMap<Vec<u8>, KeyMatches, RandomState>;

/// The first partners of a key.
#[derive(Default)]
pub(super) struct KeyMatches {
    pub rows: Vec<Row>,
    /// The span of the entries that are not read yet.
    rest: Option<Span>,
}

/// State of a lookup join.
pub struct LookupJoinOperator {
    tree: Arc<ProgramNode>,
    left: Operator,
    /// Left rows that are not joined yet, each with its key unless that has a NULL.
    pending: VecDeque<(Row, Option<Vec<u8>>)>,
    size: BatchSize,
    found: MatchesByKey,
    memory: Option<MemoryCharge>,
    /// The entries that the first pending row has yet to be joined with, if it is partly joined.
    begun: Option<(Span, MatchState)>,
    spent: LookupCost,
    /// `found` holds the whole table.
    is_hashed: bool,
}

impl LookupJoinOperator {
    /// A join that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> LookupJoinOperator {
        let (left, found) =
            (Operator::new(&tree.inputs[0]), MatchesByKey::with_hasher(RandomState::with_seeds(1, 2, 3, 4)));
        let (pending, size, spent) = Default::default();
        LookupJoinOperator { tree, left, pending, size, found, memory: None, begun: None, spent, is_hashed: false }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.size = BatchSize::beginning_at(rows.max(MIN_FIRST_BATCH_KEYS));
        self.left.set_limit_hint(rows);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::LookupJoin { scan, layout, kind, filter, .. } = &tree.step else { return Ok(None) };
        let pairing = JoinMatcher { kind: *kind, filter: filter.as_ref(), right_width: layout.width };
        let one_suffices = matches!(kind, JoinKind::Semi | JoinKind::Anti) && filter.is_none() && scan.filter.is_none();
        let table = LookupSide { scan, layout, one_suffices };
        let mut out = Vec::new();
        loop {
            if let Some((span, matched)) = self.begun.take() {
                let partners = table.read_spans(vec![span], context).await?.pop().unwrap_or_default();
                self.begun =
                    join_first_pending_row(&mut self.pending, &pairing, &partners, matched, &mut out, context).await?;
            }
            let none = KeyMatches::default();
            while self.begun.is_none() && out.len() < BATCH_ROWS {
                let Some((_, key)) = self.pending.front() else { break };
                let absent = (self.is_hashed || key.is_none()).then_some(&none);
                let Some(partners) = key.as_ref().and_then(|key| self.found.get(key)).or(absent) else { break };
                let matched = MatchState::default();
                self.begun =
                    join_first_pending_row(&mut self.pending, &pairing, partners, matched, &mut out, context).await?;
            }
            if !out.is_empty() {
                return Ok(Some(out));
            }
            if self.pending.is_empty() {
                let Some(batch) = self.left.next(context).await? else {
                    self.found.clear();
                    self.memory = None;
                    return Ok(None);
                };
                self.spent.left_rows += batch.len();
                for row in batch {
                    let key = lookup_key(scan, &layout.index, &row, context).await?;
                    self.pending.push_back((row, key));
                }
            } else if self.begun.is_none() {
                self.look_up(&table, context).await?;
            }
        }
    }

    /// Finds the partners of the next pending rows, at least of the first.
    async fn look_up(&mut self, table: &LookupSide<'_>, context: &mut Context<'_>) -> Result<()> {
        self.found.clear();
        self.memory = None;
        if self.spent.should_switch_to_hash(table.scan, context) {
            self.spent.has_tried = true;
            self.memory = box_in_place(|| build_hash_table(table.scan, table.layout, &mut self.found, context)).await?;
            if self.memory.is_some() {
                self.is_hashed = true;
                context.set_explain_detail(&self.tree, "Table Hashed", format!("after {} look-ups", self.spent.keys));
                return Ok(());
            }
            self.found.clear();
            self.found.shrink_to_fit();
        }
        let mut keys = Vec::new();
        for key in self.pending.iter().take(self.size.take()).filter_map(|(_, key)| key.as_ref()) {
            if !self.found.contains_key(key) {
                self.found.insert(key.clone(), KeyMatches::default());
                keys.push(key.clone());
            }
        }
        let partners = if table.is_unique() {
            table.read_points(&keys, context).await?
        } else {
            table.read_spans(keys.iter().map(|key| Span::prefix(key)).collect(), context).await?
        };
        let rows: usize = partners.iter().map(|partners| partners.rows.len()).sum();
        context.env.facts.state.activity.count_scans(table.scan, partners.len(), rows);
        self.spent.keys += partners.len() + if table.scan.fetch { rows } else { 0 };
        if partners.len() < keys.len() {
            self.size = BatchSize::beginning_at(partners.len());
        }
        let memory = self.memory.insert(context.new_memory_charge("a join"));
        let mut partners = partners.into_iter();
        for key in keys {
            if let Some(partners) = partners.next() {
                memory.grow(HASH_ROW_OVERHEAD + key.len())?;
                memory.charge_rows(&partners.rows)?;
                self.found.insert(key, partners);
            } else {
                self.found.remove(&key);
            }
        }
        Ok(())
    }
}

/// Joins the first pending row with `partners`, and removes it unless it has more matches to come.
async fn join_first_pending_row(
    pending: &mut VecDeque<(Row, Option<Vec<u8>>)>,
    pairing: &JoinMatcher<'_>,
    partners: &KeyMatches,
    mut matched: MatchState,
    out: &mut Vec<Row>,
    context: &mut Context<'_>,
) -> Result<Option<(Span, MatchState)>> {
    let Some((row, key)) = pending.pop_front() else { return Ok(None) };
    let enough = pairing.try_pairs(&row, &partners.rows, &mut [], &mut matched, out, context).await?;
    if let Some(rest) = partners.rest.as_ref().filter(|_| !enough) {
        pending.push_front((row, key));
        return Ok(Some((rest.clone(), matched)));
    }
    pairing.finish(row, &matched, out);
    Ok(None)
}

/// The key made from a left row; `None` if a value is NULL.
async fn lookup_key(
    scan: &Scan,
    index: &IndexLayout,
    row: &[Value],
    context: &mut Context<'_>,
) -> Result<Option<Vec<u8>>> {
    let Some(span) = scan.spans.first() else { return Ok(None) };
    let values = context.evaluate(&span.equal, row).await?;
    Ok((!values.iter().any(Value::is_null)).then(|| index.prefix_key(&values)))
}

/// The table of a lookup join.
struct LookupSide<'p> {
    scan: &'p Scan,
    layout: &'p ScanLayout,
    /// Only the existence of an entry matters.
    one_suffices: bool,
}

impl LookupSide<'_> {
    /// Whether a key of the join is the whole key of an entry.
    fn is_unique(&self) -> bool {
        let (index, spans) = (&self.layout.index, &self.scan.spans);
        let is_whole = spans.first().is_some_and(|span| span.equal.len() == index.columns.len());
        is_whole && (self.layout.is_primary || (index.unique && !index.deferrable))
    }

    /// The partner of each of the leading keys; at least one key is read.
    async fn read_points(&self, keys: &[Vec<u8>], context: &mut Context<'_>) -> Result<Vec<KeyMatches>> {
        let (scan, layout) = (self.scan, self.layout);
        if !layout.is_primary {
            let values = points::read_unlocked(scan, keys, &None, context).await?;
            let mut pages = Vec::with_capacity(keys.len());
            for (key, value) in keys.iter().zip(values) {
                let pairs = Vec::from_iter(value.map(|value| (Bytes::copy_from_slice(key), value)));
                pages.push(Page { pairs, resume: None });
            }
            return self.rows_of(pages, &[], context).await;
        }
        let mut partners = Vec::new();
        partners.resize_with(keys.len(), KeyMatches::default);
        let part =
            points::read_next_keys(scan, layout, keys, &mut |at, row| partners[at].rows = vec![row], context).await?;
        partners.truncate(part.keys);
        Ok(partners)
    }

    /// The first matches in each of the leading spans; at least one span is read.
    async fn read_spans(&self, spans: Vec<Span>, context: &mut Context<'_>) -> Result<Vec<KeyMatches>> {
        let (scan, layout) = (self.scan, self.layout);
        let lock = if layout.is_primary && scan.filter.is_none() { lock_request(scan.lock) } else { None };
        let limit = Some(if self.one_suffices { 1 } else { INDEX_ENTRIES_PER_PAGE as u64 });
        let looks_only = scan.skips_locked();
        let request = |span| quorate_txn::Scan { span, limit, reverse: scan.reverse, lock, looks_only };
        let requests: Vec<quorate_txn::Scan> = spans.into_iter().map(request).collect();
        let used = if layout.is_primary { &layout.used } else { &None };
        let (mut pages, mut entries) = (Vec::new(), 0);
        for page in context.scan_pages(&requests, used).await? {
            if entries >= INDEX_ENTRIES_PER_PAGE || is_unanswered(&page) {
                break;
            }
            entries += page.pairs.len();
            pages.push(page);
        }
        self.rows_of(pages, &requests, context).await
    }

    /// The rows of the entries of the leading pages, as many as a part holds. A page with several entries has its scan in
    /// `requests`.
    async fn rows_of(
        &self,
        pages: Vec<Page>,
        requests: &[quorate_txn::Scan],
        context: &mut Context<'_>,
    ) -> Result<Vec<KeyMatches>> {
        let (mut pairs, mut ends) = (Vec::new(), Vec::with_capacity(pages.len()));
        for page in pages {
            ends.push((page.pairs.len(), page.resume));
            pairs.extend(page.pairs);
        }
        let mut pairs = pairs.into_iter();
        let mut rows = entry_rows(self.scan, self.layout, &mut pairs, context).await?.into_iter();
        context.count_entries(rows.len());
        let mut all = Vec::with_capacity(ends.len());
        for (at, (count, rest)) in ends.into_iter().enumerate() {
            if count > rows.len() {
                if rows.len() > 0 {
                    let rest = pairs.next().map(|(key, _)| remaining_span_from(&requests[at], &key));
                    all.push(KeyMatches { rows: rows.flatten().collect(), rest });
                }
                break;
            }
            all.push(KeyMatches { rows: rows.by_ref().take(count).flatten().collect(), rest });
        }
        Ok(all)
    }
}

/// The rest of a scan, beginning with `key`.
fn remaining_span_from(scan: &quorate_txn::Scan, key: &[u8]) -> Span {
    match scan.reverse {
        true => Span::new(scan.span.start.clone(), Span::point(key).end),
        false => Span::new(key.to_vec(), scan.span.end.clone()),
    }
}
