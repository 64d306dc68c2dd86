//! The scan of a vector index: the rows that pass the filter, those nearest to a vector first.
//!
//! ```text
//!   open the nearest cells ─► read their rows by lower bound, until none can be among the best k
//!        ▲                                   │
//!        └─ as many cells again ◄─ the last cells brought too many rows worth reading, or there are not k
//! ```
//! The first batch is the best k rows, for the k that the plan expects. Each later batch is as long as all before it. The index
//! only names rows: each is read at the statement's snapshot, filtered, and then measured.
//!
//! The exact scan takes over where the index cannot answer, has no more rows, or would cost more than that scan. So rows
//! without a distance come last, and a filter never cuts the result short.
//!
//! Invariant: read to its end, the scan yields each row that passes the filter once.

use crate::Row;
use crate::cells::{VectorIndexLayout, VectorSearch};
use crate::column::MAX_TOP_N_LIMIT;
use crate::eval::Context;
use crate::keys::ScanLayout;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use crate::operator::{BATCH_ROWS, Operator};
use crate::program::{ProgramNode, ProgramOp};
use crate::settings::Settings;
use quorate_planner::plan::nearest::{NearestSearch, VectorDistance, search_breadth_factor};
use quorate_planner::plan::{Expr, Node, NodeKind, Scan, SortKey};
use quorate_storage::mutation::planted;
use quorate_types::error::{Error, Result};
use quorate_types::{Type, Value, interrupt, row};
use std::collections::BTreeSet;
use std::sync::Arc;

const MEMORY_CHARGE_LABEL: &str = "a vector search";
/// Cells of the first round for each unit of `hnsw.ef_search`.
const CELLS_PER_EF_SEARCH: f64 = 0.6;
/// Cells of the first round under the default settings.
const DEFAULT_PROBED_CELLS: f64 = 24.0;
/// A search ends once doubling its cells has brought at most one in so many of the rows that it has measured. These are several times
/// as many as the best rows, so their count tells a hard query from an easy one more surely.
const CONVERGENCE_RATIO: usize = 16;
/// A row that is read by its key costs as much as this many rows of the exact scan.
const POINT_READ_COST_IN_ROWS: u64 = 10;
/// Rows that a search may read, however small its index.
const MIN_ROW_READ_BUDGET: u64 = 512;
/// Rows that are read at once at least, if so many may matter. A request costs about as much as they do.
const MIN_ROWS_PER_READ: usize = 8;
/// Cells that are opened before their memory is charged.
const CELLS_PER_MEMORY_CHARGE: usize = 256;
/// Each pass of the exact scan looks for this many times the rows of the one before.
const EXACT_SCAN_GROWTH_FACTOR: usize = 16;

/// State of the scan.
pub struct NearestScan {
    tree: Arc<ProgramNode>,
    /// `None` before the first pull.
    run: Option<NearestScanRun>,
}

struct NearestScanRun {
    /// The value by which rows are ordered, with the query as a literal.
    measure: Expr,
    source: NearestRowSource,
    /// Rows of the first batch.
    first: usize,
    /// The slots of the primary key, and its values in the rows that have come out.
    key_slots: Vec<usize>,
    returned: BTreeSet<Vec<Value>>,
    memory: MemoryCharge,
}

enum NearestRowSource {
    Index(Box<NearestIndexSearch>),
    /// The next pass of the exact scan has yet to begin, and looks for so many rows.
    Due(usize),
    /// A pass of the exact scan, with its limit and the rows that it has given.
    Exact(Operator, Option<usize>, usize),
    Done,
}

impl NearestScan {
    /// A scan that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> NearestScan {
        NearestScan { tree, run: None }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = &*self.tree;
        let ProgramOp::Scan(scan, layout) = &tree.step else { return Ok(None) };
        let Some(nearest) = &scan.nearest else { return Ok(None) };
        let run = match &mut self.run {
            Some(run) => run,
            none => none.insert(NearestScanRun::begin(scan, nearest, layout, context).await?),
        };
        loop {
            let wanted = run.first.max(run.returned.len());
            let mut rows = match &mut run.source {
                NearestRowSource::Index(search) => {
                    let rows = search.next_nearest_rows(wanted, (scan, layout, &run.measure), context).await?;
                    if context.env.profile.is_some() {
                        context.set_explain_detail(tree, "Searched", search.summary());
                    }
                    let is_at_end = search.walk.unopened_cell_count() == 0;
                    rows.unwrap_or_else(|| {
                        let ends = is_at_end && planted("search-ends-with-cells");
                        run.source = if ends { NearestRowSource::Done } else { NearestRowSource::Due(wanted) };
                        Vec::new()
                    })
                }
                NearestRowSource::Due(rows) => {
                    let limit = Some(rows.saturating_add(run.returned.len())).filter(|limit| *limit <= MAX_TOP_N_LIMIT);
                    let node = exact_plan(tree, scan, run.measure.clone(), limit);
                    let pass = context.program.plan.room.provide(|| ProgramNode::new(&node))?;
                    context.set_explain_detail(tree, "Exact Scan", format_args!("after {} rows", run.returned.len()));
                    run.source = NearestRowSource::Exact(Operator::new(&pass), limit, 0);
                    continue;
                }
                NearestRowSource::Exact(pass, limit, given) => {
                    let Some(rows) = pass.pull(context).await? else {
                        run.source = match limit.filter(|limit| *given >= *limit) {
                            Some(limit) => NearestRowSource::Due(limit.saturating_mul(EXACT_SCAN_GROWTH_FACTOR)),
                            None => NearestRowSource::Done,
                        };
                        continue;
                    };
                    *given += rows.len();
                    rows
                }
                NearestRowSource::Done => return Ok(None),
            };
            run.drop_already_returned(&mut rows)?;
            if !rows.is_empty() {
                return Ok(Some(rows));
            }
        }
    }
}

impl NearestScanRun {
    async fn begin(
        scan: &Scan,
        nearest: &NearestSearch,
        layout: &ScanLayout,
        context: &mut Context<'_>,
    ) -> Result<NearestScanRun> {
        let index = scan.table.index(nearest.index);
        let described = index.and_then(|index| Some((VectorIndexLayout::of(&scan.table, index)?, index.vector_key()?)));
        let (space, key) = described.ok_or_else(|| Error::internal("a plan names a vector index that is gone"))?;
        let limit = context.env.eval_borrowed(&nearest.wanted, &[])?.as_i64();
        // Where the operators above drop rows by chance, one standard deviation more saves most second batches.
        let with_spare = |rows: f64| (rows + (rows * (nearest.factor - 1.0)).max(0.0).sqrt()).round();
        let first = limit.map_or(f64::MAX, |limit| with_spare(limit as f64 * nearest.factor));
        let first = (first.max(1.0) as usize).saturating_add(usize::from(nearest.has_ties));
        let value = context.value(&nearest.distance.query, &[]).await?;
        let query = Expr::literal(value.clone(), nearest.distance.query.ty().clone());
        let VectorDistance { function, key: vector, .. } = &nearest.distance;
        let measure = match &value {
            // The operators above raise the error, and only for a row that the policies let through.
            Value::Bytea(bytes) if key.precision.dimensions(bytes) != key.dimensions => {
                Expr::IsNull { input: Box::new(vector.clone()), negated: false }
            }
            _ => VectorDistance { function, key: vector.clone(), query }.expr(),
        };
        context.env.facts.state.activity.count_scans(scan, 1, 0);
        let effort = initial_probed_cells(&context.env.settings);
        let node = context.env.facts.state.notes.node.clone();
        let walk = match nearest.exact_below {
            Some(entries) if super::spans::has_fewer_entries_than(entries, &scan.spans, layout, context).await? => None,
            _ => {
                VectorSearch::begin(
                    &mut context.reader(),
                    &space,
                    &node,
                    &value,
                    estimate_error_margin(effort, nearest.share),
                )
                .await?
            }
        };
        let source = match walk {
            Some(walk) => {
                NearestRowSource::Index(Box::new(NearestIndexSearch::new(walk, effort, (scan, layout), context)))
            }
            None => NearestRowSource::Due(first),
        };
        let key_places = scan.table.key_positions(&scan.table.primary);
        let key_slots = (0..scan.columns.len()).filter(|slot| key_places.contains(&scan.columns[*slot])).collect();
        Ok(NearestScanRun {
            measure,
            source,
            first,
            key_slots,
            returned: BTreeSet::new(),
            memory: context.new_memory_charge(MEMORY_CHARGE_LABEL),
        })
    }

    /// Drops the rows that have come out before, and remembers the others unless no pass can follow.
    fn drop_already_returned(&mut self, rows: &mut Vec<Row>) -> Result<()> {
        let (is_last, mut added) = (matches!(self.source, NearestRowSource::Exact(_, None, _)), Ok(()));
        rows.retain(|row| {
            let key: Vec<Value> = self.key_slots.iter().map(|slot| row[*slot].clone()).collect();
            if self.returned.contains(&key) {
                return planted("exact-scan-repeats-rows");
            }
            if !is_last && added.is_ok() {
                added = self.memory.charge(&key, LIST_ROW_OVERHEAD);
                self.returned.insert(key);
            }
            true
        });
        added
    }
}

/// The plan that measures all rows. The leaseholders run it where they can.
fn exact_plan(tree: &ProgramNode, scan: &Scan, measure: Expr, limit: Option<usize>) -> Node {
    let rows = scan.nearest.as_ref().map_or(1.0, |nearest| nearest.rows);
    let whole = NodeKind::Scan(Box::new(Scan { nearest: None, ..scan.clone() }));
    let kind = NodeKind::Sort {
        input: Box::new(Node { kind: whole, types: tree.types.clone(), rows }),
        keys: vec![SortKey { expr: measure, descending: false, nulls_first: false }],
        presorted: 0,
        limit: limit.map(|limit| Expr::literal(Value::Int8(limit as i64), Type::Int8)),
    };
    Node { kind, types: tree.types.clone(), rows }
}

/// The cells of the first round of a search for ten rows.
fn initial_probed_cells(settings: &Settings) -> f64 {
    let number = |name| settings.get(name).and_then(|value| value.parse::<f64>().ok()).unwrap_or(1.0);
    (CELLS_PER_EF_SEARCH * number("hnsw.ef_search")).max(number("ivfflat.probes"))
}

/// The standard errors by which an estimate may be too high. Under a filter each candidate costs many rows, so it is less.
fn estimate_error_margin(effort: f64, share: f64) -> f32 {
    ((1.25 + 0.75 * share.sqrt()) * (effort / DEFAULT_PROBED_CELLS).sqrt().sqrt()) as f32
}

/// A row that has passed the filter and has yet to come out.
struct CandidateRow {
    distance: f64,
    row: Row,
}

/// The search of the index.
struct NearestIndexSearch {
    walk: VectorSearch,
    effort: f64,
    opened: usize,
    /// By distance.
    found: Vec<CandidateRow>,
    /// Rows that were read, that passed the filter, and that came out.
    read: usize,
    passed: usize,
    given: usize,
    /// The columns that the filter reads and the others, so that a rejected row is hardly decoded.
    columns: [Vec<(u32, usize, Type)>; 2],
    /// A row before any column is decoded.
    blank: Row,
    row_memory: MemoryCharge,
    walk_memory: MemoryCharge,
}

/// The scan, its layout, and the distance of its rows.
type DistanceScanInputs<'s> = (&'s Scan, &'s ScanLayout, &'s Expr);

impl NearestIndexSearch {
    fn new(
        walk: VectorSearch,
        effort: f64,
        (scan, layout): (&Scan, &ScanLayout),
        context: &mut Context<'_>,
    ) -> NearestIndexSearch {
        let is_filtered = |(_, place, _): &(u32, usize, Type)| {
            let is_it = &mut |part: &Expr| matches!(part, Expr::Column { slot, .. } if slot == place);
            scan.filter.as_ref().is_some_and(|filter| filter.any(is_it))
        };
        let (filtered, others) = layout.row_columns.iter().cloned().partition(is_filtered);
        let mut blank = vec![Value::Null; layout.width];
        layout.defaults.iter().for_each(|(slot, value)| blank[*slot] = value.clone());
        NearestIndexSearch {
            walk,
            effort,
            opened: 0,
            found: Vec::new(),
            read: 0,
            passed: 0,
            given: 0,
            columns: [filtered, others],
            blank,
            row_memory: context.new_memory_charge(MEMORY_CHARGE_LABEL),
            walk_memory: context.new_memory_charge(MEMORY_CHARGE_LABEL),
        }
    }

    /// The next `wanted` rows; `None` if the exact scan has to find them.
    async fn next_nearest_rows(
        &mut self,
        wanted: usize,
        reading: DistanceScanInputs<'_>,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Row>>> {
        let allowance = (self.walk.rows() / POINT_READ_COST_IN_ROWS).max(MIN_ROW_READ_BUDGET) as usize;
        // The rows that had passed, and the last wanted distance, when the cells were last doubled for this batch.
        let mut trial = None;
        if wanted > allowance || self.given > 0 && !self.open(0, context).await? {
            return Ok(None);
        }
        loop {
            let share = (self.passed + 1) as f64 / (self.read + 1) as f64;
            // So few rows pass that the exact scan will be needed anyway.
            if wanted.saturating_sub(self.found.len()) as f64 / share > 2.0 * allowance as f64 {
                return Ok(None);
            }
            let due = (self.effort * search_breadth_factor((self.given + wanted) as f64 / share)).ceil() as usize;
            let more = if self.walk.unopened_cell_count() > 0 && self.opened.saturating_mul(3) < due.saturating_mul(2) {
                trial = None;
                due - self.opened
            } else {
                let last = self.found.get(wanted - 1).map(|found| found.distance);
                let keys = self.walk.take(last.unwrap_or(f64::INFINITY), self.read_batch_size(wanted, share));
                if !keys.is_empty() {
                    if self.read > allowance {
                        return Ok(None);
                    }
                    let keys =
                        Vec::from_iter(keys.iter().map(|key| [&reading.1.primary_prefix[..], &key[..]].concat()));
                    let mut done = 0;
                    while done < keys.len() {
                        if self.row_memory.must_spill() {
                            return Ok(None);
                        }
                        done += self.read_rows(&keys[done..], reading, context).await?;
                    }
                    continue;
                }
                // Each round may bring as many copies of one vector as the one before, and none of them is any nearer.
                let is_tied = self.found.get(wanted).is_some_and(|next| Some(next.distance) == last);
                let is_settled = match trial {
                    Some((_, known)) if is_tied && known == last => true,
                    Some((before, _)) => (self.passed - before) * CONVERGENCE_RATIO <= self.passed,
                    None => self.opened >= due.saturating_mul(2),
                };
                match (last, self.walk.unopened_cell_count()) {
                    (Some(_), closed) if closed == 0 || is_settled => break,
                    (None, 0) => return Ok(None),
                    _ => trial = Some((self.passed, last)),
                }
                self.opened
            };
            if !self.open(more, context).await? {
                return Ok(None);
            }
        }
        self.given += wanted;
        Ok(Some(self.found.drain(..wanted).map(|found| found.row).collect()))
    }

    /// Begins a round with so many more cells. Returns whether the search can go on.
    async fn open(&mut self, cells: usize, context: &mut Context<'_>) -> Result<bool> {
        let mut left = cells.min(self.walk.unopened_cell_count());
        self.opened += left;
        loop {
            let (now, entries) = (left.min(CELLS_PER_MEMORY_CHARGE), self.walk.counts().entries);
            let goes_on = self.walk.open(&mut context.reader(), now).await?;
            context.count_entries(self.walk.counts().entries.saturating_sub(entries) as usize);
            self.walk_memory.clear();
            self.walk_memory.grow(self.walk.bytes())?;
            left -= now;
            if !goes_on || self.walk_memory.must_spill() {
                return Ok(false);
            }
            if left == 0 {
                return Ok(true);
            }
        }
    }

    /// The rows to read at once: more save requests, and fewer save rows that a better bound would have spared.
    fn read_batch_size(&self, wanted: usize, share: f64) -> usize {
        let rows = match wanted.saturating_sub(self.found.len()) {
            0 => wanted.max(self.read / 4),
            _ if self.read == 0 => 2 * wanted,
            missing => ((missing as f64 / share) as usize).min(2 * self.read).max(wanted),
        };
        rows.clamp(MIN_ROWS_PER_READ, BATCH_ROWS)
    }

    /// Reads the first of `keys`, as many as a part holds, and returns their number.
    async fn read_rows(
        &mut self,
        keys: &[Vec<u8>],
        reading: DistanceScanInputs<'_>,
        context: &mut Context<'_>,
    ) -> Result<usize> {
        let (scan, layout, measure) = reading;
        let values = context.reader().get_many_partial(keys, None, &layout.used).await?;
        context.env.facts.state.activity.count_scans(scan, 0, values.len());
        self.read += values.len();
        let mut row = Row::new();
        // An entry stays in its cell for a while after its row is gone.
        for value in values.iter().flatten() {
            row.clone_from(&self.blank);
            if let Some(filter) = &scan.filter {
                row::decode_row(value, &self.columns[0], &mut row)?;
                if !context.holds(filter, &row).await? {
                    continue;
                }
            }
            row::decode_row(value, &self.columns[1], &mut row)?;
            self.passed += 1;
            if let Some(distance) = context.value(measure, &row).await?.as_f64().filter(|it| !it.is_nan()) {
                self.row_memory.charge(&row, size_of::<CandidateRow>())?;
                self.found.push(CandidateRow { distance, row: std::mem::take(&mut row) });
            }
        }
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        self.found.sort_by(|one, other| one.distance.total_cmp(&other.distance));
        interrupt::spend_and_yield(self.found.len()).await?;
        Ok(values.len())
    }

    /// The figures for EXPLAIN ANALYZE.
    fn summary(&self) -> String {
        let counts = self.walk.counts();
        format!("cells={} notes={} rows={}", counts.cells, counts.notes, self.read)
    }
}
