//! The rows of a table that inverted indexes find, as pages of a scan of its primary index.
//!
//! The entries of a term are a list of rows in table order. The lists are merged: each reports its first row at or
//! after a target, and the target advances to where enough of them could agree. A list is read in pages from the
//! target, so a common term beside a rare one costs one seek per row of the rare one. A prefix or range of terms is
//! read at once and sorted. If the terms decide the filter and only keys are needed, the rows themselves are not read: a writer
//! that takes one out of the result deletes an entry that was read.
//!
//! Invariant: every stretch of the table that is skipped was read as empty in enough lists, so a row that a concurrent
//! transaction puts there is a conflict.

use crate::eval::{Context, Env};
use crate::keys::{ScanLayout, group_prefix, inverted_key_prefix};
use crate::memory::MemoryCharge;
use bytes::Bytes;
use quorate_function::inverted::{TermQuery, can_skip_recheck, required_terms};
use quorate_planner::catalog::Table;
use quorate_planner::plan::Scan;
use quorate_planner::plan::search::IndexSearch;
use quorate_storage::Span;
use quorate_storage::keys::prefix_end;
use quorate_txn::{Page, UsedColumns};
use quorate_types::error::Result;
use quorate_types::row;
use quorate_types::{Value, interrupt};
use std::collections::VecDeque;

/// Entries that one read of a list asks for: initial, minimum and maximum.
const FIRST_PAGE_ENTRIES: u64 = 128;
const MIN_PAGE_ENTRIES: u64 = 4;
const MAX_PAGE_ENTRIES: u64 = 4_096;
/// A range of terms with more entries is left to the filter.
const MAX_TERM_RANGE_ENTRIES: usize = 1 << 18;
/// Ranges of terms whose first pages are read in one request.
const TERM_RANGES_PER_REQUEST: usize = 256;
/// The memory of an entry that is kept, beside its key.
const ENTRY_OVERHEAD_BYTES: usize = 2 * size_of::<Bytes>();

/// Rows by their primary keys without the prefix, ascending.
struct PostingList {
    /// The length of the bytes before the row in an entry; for a range of terms, before the term.
    prefix: usize,
    is_range: bool,
    /// The entries that are not read yet.
    unread: Option<Span>,
    rows: VecDeque<Bytes>,
    page: u64,
    /// Rows of the last page that were skipped in one step.
    skipped: u64,
}

enum PostingCondition {
    List(usize),
    AtLeast(usize, Vec<PostingCondition>),
}

/// The index of a list that must be read further before there is an answer.
struct ListNeedsRead(usize);

impl PostingCondition {
    /// The condition without the lists that `is_dropped`; `None` if every row may meet it.
    fn without_dropped_lists(self, is_dropped: &dyn Fn(usize) -> bool) -> Option<PostingCondition> {
        match self {
            PostingCondition::List(list) => (!is_dropped(list)).then_some(self),
            PostingCondition::AtLeast(needed, parts) => {
                let count = parts.len();
                let parts: Vec<PostingCondition> =
                    parts.into_iter().filter_map(|part| part.without_dropped_lists(is_dropped)).collect();
                let needed = needed.saturating_sub(count - parts.len());
                (needed > 0).then_some(PostingCondition::AtLeast(needed, parts))
            }
        }
    }

    /// A lower bound, from `target` on, for the next row that meets the condition. It is `target` itself only if that
    /// row does.
    fn next_match_lower_bound(&self, lists: &mut [PostingList], target: &[u8]) -> Result<Option<Bytes>, ListNeedsRead> {
        match self {
            PostingCondition::List(place) => {
                let list = &mut lists[*place];
                let mut passed = 0;
                while list.rows.pop_front_if(|first| **first < *target).is_some() {
                    passed += 1;
                }
                list.skipped = list.skipped.max(passed);
                if list.rows.is_empty() && list.unread.is_some() {
                    Err(ListNeedsRead(*place))
                } else {
                    Ok(list.rows.front().cloned())
                }
            }
            PostingCondition::AtLeast(needed, parts) if *needed == parts.len() => {
                let mut found = None;
                for part in parts {
                    found = part.next_match_lower_bound(lists, target)?;
                    if found.as_deref() != Some(target) {
                        break;
                    }
                }
                Ok(found)
            }
            PostingCondition::AtLeast(needed, parts) => {
                let mut bounds = Vec::with_capacity(parts.len());
                for part in parts {
                    bounds.extend(part.next_match_lower_bound(lists, target)?);
                }
                Ok((*needed <= bounds.len()).then(|| bounds.select_nth_unstable(needed - 1).1.clone()))
            }
        }
    }
}

/// The state of a search.
pub struct InvertedSearch {
    condition: PostingCondition,
    lists: Vec<PostingList>,
    /// The prefix of the primary index.
    primary: Vec<u8>,
    /// All matching rows, once a scan has asked for them backwards.
    all: Option<Vec<Bytes>>,
    /// The matches for whose rows the last page had no room. The lists have moved past them.
    unfetched: Vec<Bytes>,
    looks_only: bool,
    /// The pages of the search have the keys of rows that pass the filter, and no values.
    pub reads_no_rows: bool,
    memory: MemoryCharge,
}

fn condition_of_search(
    search: &IndexSearch,
    table: &Table,
    env: &Env,
    lists: &mut Vec<PostingList>,
) -> Result<PostingCondition> {
    let (parts, needed) = match search {
        IndexSearch::Key(key) => {
            let wanted = required_terms(key.class, key.test, &env.eval_all(&key.operands, &[])?)?;
            let (index, group) = (table.key_prefix(key.index), env.eval_all(&key.group, &[])?);
            let prefix = match table.index(key.index).filter(|_| !group.is_empty()) {
                Some(grouped) => group_prefix(index, grouped.columns.len(), group.iter()),
                None => inverted_key_prefix(index, key.key),
            };
            return Ok(condition_of_terms(wanted, &prefix, lists));
        }
        IndexSearch::All(parts) => (parts, parts.len()),
        IndexSearch::Any(parts) => (parts, 1),
    };
    Ok(PostingCondition::AtLeast(
        needed,
        parts.iter().map(|part| condition_of_search(part, table, env, lists)).collect::<Result<_>>()?,
    ))
}

fn condition_of_terms(wanted: TermQuery, prefix: &[u8], lists: &mut Vec<PostingList>) -> PostingCondition {
    let key = |term: &Value| {
        let mut key = prefix.to_vec();
        row::encode_key(&mut key, term, false);
        key
    };
    let (span, length, is_range) = match wanted {
        TermQuery::Anything => return PostingCondition::AtLeast(0, Vec::new()),
        TermQuery::AtLeast(needed, parts) => {
            return PostingCondition::AtLeast(
                needed,
                parts.into_iter().map(|part| condition_of_terms(part, prefix, lists)).collect(),
            );
        }
        TermQuery::Term(term) => {
            let key = key(&term);
            (Span::prefix(&key), key.len(), false)
        }
        TermQuery::Prefix(text) => {
            // Without the two bytes that end a text.
            let key = key(&Value::Text(text));
            (Span::prefix(&key[..key.len() - 2]), prefix.len(), true)
        }
        TermQuery::Between(low, high) => {
            let [start, end] = [low, high].map(|term| term.as_ref().map_or_else(|| prefix.to_vec(), key));
            (Span { start, end: prefix_end(&end) }, prefix.len(), true)
        }
    };
    lists.push(PostingList {
        prefix: length,
        is_range,
        unread: Some(span),
        rows: VecDeque::new(),
        page: FIRST_PAGE_ENTRIES / 2,
        skipped: 0,
    });
    PostingCondition::List(lists.len() - 1)
}

impl InvertedSearch {
    /// Begins the search of a scan; `None` if its operands do not narrow it.
    pub async fn begin(
        scan: &Scan,
        layout: &ScanLayout,
        looks_only: bool,
        context: &mut Context<'_>,
    ) -> Result<Option<Box<InvertedSearch>>> {
        let (Some(search), mut lists) = (&scan.search, Vec::new()) else { return Ok(None) };
        let condition = condition_of_search(search, &scan.table, context.env, &mut lists)?;
        let Some(condition) = condition.without_dropped_lists(&|_| false) else { return Ok(None) };
        let primary = scan.table.key_prefix(scan.table.primary.id);
        let memory = context.new_memory_charge("a search of an inverted index");
        let mut reads_no_rows = layout.key_only.is_some();
        for key in search.keys() {
            reads_no_rows = reads_no_rows
                && key.group.is_empty()
                && can_skip_recheck(key.class, key.test, &context.env.eval_all(&key.operands, &[])?)?;
        }
        let mut matches = InvertedSearch {
            condition,
            lists,
            primary,
            all: None,
            unfetched: Vec::new(),
            looks_only,
            reads_no_rows,
            memory,
        };
        matches.read_first_range_pages(context).await?;
        for place in 0..matches.lists.len() {
            if matches.lists[place].is_range {
                matches.read_range(place, context).await?;
            }
        }
        let lists = &matches.lists;
        let narrowed =
            matches.condition.without_dropped_lists(&|list| lists[list].is_range && lists[list].unread.is_some());
        Ok(narrowed.map(|condition| Box::new(InvertedSearch { condition, ..matches })))
    }

    fn request(&self, span: Span, limit: u64) -> quorate_txn::Scan {
        quorate_txn::Scan { limit: Some(limit), looks_only: self.looks_only, ..quorate_txn::Scan::all(span) }
    }

    /// Reads the first pages of all ranges of terms together. An interval has one on each level, and most are empty.
    async fn read_first_range_pages(&mut self, context: &mut Context<'_>) -> Result<()> {
        let ranges = self.lists.iter().enumerate().filter(|(_, list)| list.is_range);
        let spans = ranges.filter_map(|(place, list)| Some((place, list.unread.clone()?)));
        let requests =
            spans.filter(|(_, span)| span.start < span.end).map(|(at, it)| (at, self.request(it, FIRST_PAGE_ENTRIES)));
        let (places, requests): (Vec<usize>, Vec<quorate_txn::Scan>) = requests.unzip();
        for (places, requests) in places.chunks(TERM_RANGES_PER_REQUEST).zip(requests.chunks(TERM_RANGES_PER_REQUEST)) {
            interrupt::spend_and_yield(32 * places.len()).await?;
            let pages = context.reader().scan_many(requests, &None).await?;
            for (place, page) in places.iter().zip(pages) {
                self.take(*place, page, context)?;
            }
        }
        Ok(())
    }

    async fn read(&mut self, place: usize, span: Span, limit: u64, context: &mut Context<'_>) -> Result<()> {
        let page = context.reader().scan(self.request(span, limit)).await?;
        self.take(place, page, context)
    }

    fn take(&mut self, place: usize, Page { pairs, resume }: Page, context: &Context<'_>) -> Result<()> {
        context.env.facts.job.read(pairs.len());
        let list = &mut self.lists[place];
        list.unread = resume;
        for (key, _) in pairs {
            let mut rest = key.get(list.prefix..).unwrap_or_default();
            if list.is_range {
                row::skip_key(&mut rest, false)?;
                self.memory.grow(key.len() + ENTRY_OVERHEAD_BYTES)?;
            }
            list.rows.push_back(key.slice(key.len() - rest.len()..));
        }
        Ok(())
    }

    /// Reads a range of terms whole, unless it is too long.
    async fn read_range(&mut self, place: usize, context: &mut Context<'_>) -> Result<()> {
        while self.lists[place].rows.len() < MAX_TERM_RANGE_ENTRIES || self.lists[place].unread.is_none() {
            let Some(span) = self.lists[place].unread.take().filter(|span| span.start < span.end) else {
                self.lists[place].rows.make_contiguous().sort_unstable();
                return Ok(());
            };
            self.read(place, span, MAX_PAGE_ENTRIES, context).await?;
        }
        self.lists[place].rows = VecDeque::new();
        Ok(())
    }

    /// Reads the next page of a term from `target` on. Pages grow while their rows are used one by one.
    async fn read_next_term_page(&mut self, place: usize, target: &[u8], context: &mut Context<'_>) -> Result<()> {
        let most = (16 * MAX_PAGE_ENTRIES / self.lists.len() as u64).clamp(MIN_PAGE_ENTRIES, MAX_PAGE_ENTRIES);
        let list = &mut self.lists[place];
        let Some(mut span) = list.unread.take() else { return Ok(()) };
        span.start = [&span.start[..list.prefix], target].concat().max(span.start);
        let is_wasted = std::mem::take(&mut list.skipped) > list.page / 2;
        list.page = if is_wasted { list.page / 4 } else { list.page * 2 }.clamp(MIN_PAGE_ENTRIES, most);
        let limit = list.page;
        self.read(place, span, limit, context).await
    }

    /// The first matching rows from `target` on and before `end`.
    async fn first_matching_rows(
        &mut self,
        mut target: Vec<u8>,
        end: Option<&[u8]>,
        limit: usize,
        context: &mut Context<'_>,
    ) -> Result<Vec<Bytes>> {
        let mut rows = Vec::new();
        while rows.len() < limit {
            interrupt::spend_and_yield(self.lists.len()).await?;
            match self.condition.next_match_lower_bound(&mut self.lists, &target) {
                Err(ListNeedsRead(list)) => self.read_next_term_page(list, &target, context).await?,
                Ok(Some(row)) if end.is_some_and(|end| *row >= *end) => break,
                Ok(Some(row)) if *row == *target => {
                    target.push(0);
                    rows.push(row);
                }
                Ok(Some(row)) => row[..].clone_into(&mut target),
                Ok(None) => break,
            }
        }
        Ok(rows)
    }

    /// The last matching rows between two others, backwards. Lists are only read forwards, so all matches are found first.
    async fn last_matching_rows(
        &mut self,
        start: &[u8],
        end: Option<&[u8]>,
        limit: usize,
        context: &mut Context<'_>,
    ) -> Result<Vec<Bytes>> {
        if self.all.is_none() {
            let mut all: Vec<Bytes> = Vec::new();
            loop {
                let target = all.last().map_or_else(Vec::new, |last| [&last[..], &[0]].concat());
                let more = self.first_matching_rows(target, None, MAX_PAGE_ENTRIES as usize, context).await?;
                if more.is_empty() {
                    break;
                }
                self.memory.grow(more.iter().map(|row| row.len() + ENTRY_OVERHEAD_BYTES).sum())?;
                all.extend(more);
            }
            self.all = Some(all);
        }
        let all = self.all.as_deref().unwrap_or_default();
        let before = &all[..all.partition_point(|row| end.is_none_or(|end| **row < *end))];
        Ok(before.iter().rev().take_while(|row| ***row >= *start).take(limit).cloned().collect())
    }

    /// Answers a request for a page of the primary index with the matching rows alone. Spans must come in the order of the scan.
    pub async fn read_matching_page(
        &mut self,
        request: quorate_txn::Scan,
        used: &UsedColumns,
        context: &mut Context<'_>,
    ) -> Result<Page> {
        let (span, limit) = (request.span, request.limit.unwrap_or(MAX_PAGE_ENTRIES).max(1) as usize);
        let [start, end] = [&span.start, &span.end].map(|key| key.strip_prefix(self.primary.as_slice()));
        let is_resumed = !self.unfetched.is_empty();
        let mut rows = match request.reverse {
            _ if is_resumed => std::mem::take(&mut self.unfetched),
            true => self.last_matching_rows(start.unwrap_or_default(), end, limit, context).await?,
            false => self.first_matching_rows(start.unwrap_or_default().to_vec(), end, limit, context).await?,
        };
        let keys: Vec<Vec<u8>> = rows.iter().take(limit).map(|row| [&self.primary[..], &row[..]].concat()).collect();
        let values = match request.looks_only {
            _ if self.reads_no_rows => vec![Some(Bytes::new()); keys.len()],
            true => context.reader().peek_many_partial(&keys, used).await?,
            false => context.get_rows(&keys, request.lock, used).await?,
        };
        self.unfetched = rows.split_off(values.len());
        let may_go_on = is_resumed || rows.len() == limit || !self.unfetched.is_empty();
        let resume = keys[..values.len()].last().filter(|_| may_go_on).map(|last| match request.reverse {
            true => Span { start: span.start.clone(), end: last.clone() },
            false => Span { start: [&last[..], &[0]].concat(), end: span.end.clone() },
        });
        // The statement itself may have deleted a row since its entry was read.
        let pairs = keys.into_iter().zip(values).filter_map(|(key, value)| Some((key.into(), value?))).collect();
        Ok(Page { pairs, resume })
    }
}
