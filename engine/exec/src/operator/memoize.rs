//! Caches the rows of a correlated subquery or a LATERAL side by the outer values that they depend on. A pass computes
//! them for many outer values at once.
//!
//! ```text
//!   outer rows    x = 7, 3, 7, NULL, 3       read ahead, if the plan has a pass
//!   outer values  (7, 0) (3, 1) (NULL, 2)    distinct and numbered; the leaf `OuterValues` of the pass
//!   the pass      (a, 1) (b, 0) (c, 1)       rows with the number that they belong to
//!   cache         7: b    3: a, c    NULL: no row
//! ```
//! Values that are not in the cache are run one by one (`subquery.rs`). Values are the same only if their bytes are,
//! since a subquery can distinguish `1.0` from `1.00`.
//!
//! Invariant: a pass raises no data error. It is abandoned, and each outer row that is actually read raises its own
//! errors.

use super::subquery::SubqueryRunner;
use super::{BATCH_ROWS, Operator};
use crate::Row;
use crate::eval::Context;
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD, MemoryCharge};
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::put_value;
use ahash::RandomState;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::Expr;
use quorate_planner::plan::node::Memoize;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// Under a LIMIT, the first pass serves at least so many outer rows, and each further one [`PASS_GROWTH_FACTOR`] times as many.
const MIN_FIRST_PASS_OUTER_ROWS: usize = 64;
const PASS_GROWTH_FACTOR: usize = 8;
/// Rows that one call hands out, unless a single outer row has more.
const MAX_ROWS_PER_CALL: usize = 8 * BATCH_ROWS;

/// A map by the bytes of outer values, whose order of iteration decides nothing.
type OuterValuesMap<V> = HashMap<Vec<u8>, V, RandomState>;

fn new_outer_values_map<V>() -> OuterValuesMap<V> {
    HashMap::with_hasher(RandomState::with_seeds(1, 2, 3, 4))
}

/// The dependent side of an Apply or a lateral join, with a cache if its plan asks for one.
pub struct MemoizedSide {
    subquery: SubqueryRunner,
    cache: Option<Box<MemoizeCache>>,
}

struct MemoizeCache {
    /// The Memoize node.
    tree: Arc<ProgramNode>,
    keys: Vec<usize>,
    /// Rows for one value that are enough for the caller.
    enough: usize,
    rows: OuterValuesMap<Vec<Row>>,
    memory: Option<MemoryCharge>,
    /// The pass and its condition on outer rows, until it is abandoned.
    pass: Option<(Arc<ProgramNode>, Expr)>,
    ahead: ReadAheadRows,
    /// For EXPLAIN ANALYZE.
    passes: usize,
    runs: usize,
}

/// Outer rows that have been read ahead.
struct ReadAheadRows {
    batches: VecDeque<Vec<Row>>,
    /// The first batches, whose values a pass has served.
    served: usize,
    /// The error of the row after the last batch.
    failed: Option<Error>,
    /// The number of rows for the next pass, and the largest number not yet found to be too many.
    size: usize,
    most: usize,
    memory: Option<MemoryCharge>,
}

impl MemoizedSide {
    /// A dependent side of which only the first `enough` rows are wanted for each outer row.
    pub fn new(tree: &Arc<ProgramNode>, enough: usize) -> MemoizedSide {
        let ProgramOp::Memoize(memoize) = &tree.step else {
            return MemoizedSide { subquery: SubqueryRunner::new(tree, enough), cache: None };
        };
        let most = Memoize::MAX_OUTER_ROWS_PER_PASS;
        let cache = MemoizeCache {
            tree: tree.clone(),
            keys: memoize.keys.clone(),
            enough,
            rows: new_outer_values_map(),
            memory: None,
            pass: tree.inputs.get(1).map(|pass| (pass.clone(), memoize.condition.clone())),
            ahead: ReadAheadRows { batches: VecDeque::new(), served: 0, failed: None, size: most, most, memory: None },
            passes: 0,
            runs: 0,
        };
        MemoizedSide { subquery: SubqueryRunner::new(&tree.inputs[0], enough), cache: Some(Box::new(cache)) }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        if let Some(cache) = &mut self.cache {
            cache.ahead.size = rows.max(MIN_FIRST_PASS_OUTER_ROWS);
        }
    }

    /// The next rows of the outer side.
    pub async fn next_outer(&mut self, outer: &mut Operator, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        match &mut self.cache {
            Some(cache) => box_in_place(|| cache.next_outer(outer, context)).await,
            None => outer.next(context).await,
        }
    }

    /// See [`SubqueryRunner::outer_batch_size`].
    pub fn outer_batch_size(&self, rows: usize) -> usize {
        if self.cache.is_some() { rows } else { self.subquery.outer_batch_size(rows) }
    }

    /// See [`SubqueryRunner::run`].
    pub async fn run(&mut self, outer: &[&Row], context: &mut Context<'_>) -> Result<Vec<Vec<Row>>> {
        let Some(cache) = &mut self.cache else { return self.subquery.run(outer, context).await };
        let mut results = cache.cached_rows(outer);
        if results.is_empty() {
            results = box_in_place(|| cache.run_missing(&mut self.subquery, outer, context)).await?;
        }
        let rows = results.iter().map(Vec::len).sum::<usize>();
        context.count_rows(&cache.tree, rows);
        interrupt::spend_and_yield(results.len() + rows).await?;
        Ok(results)
    }
}

impl MemoizeCache {
    fn write_key(&self, row: &Row, key: &mut Vec<u8>) {
        key.clear();
        self.keys.iter().for_each(|slot| put_value(&row[*slot], key));
    }

    /// The cached rows for the leading `outer` rows, up to the first that is not cached.
    fn cached_rows(&self, outer: &[&Row]) -> Vec<Vec<Row>> {
        let (mut results, mut key, mut held) = (Vec::new(), Vec::new(), 0);
        for row in outer {
            self.write_key(row, &mut key);
            let Some(rows) = self.rows.get(&key).filter(|_| held < MAX_ROWS_PER_CALL) else { break };
            held += rows.len();
            results.push(rows.clone());
        }
        results
    }

    /// Like [`Self::cached_rows`], after running the subquery for uncached values. The first outer row must be uncached.
    async fn run_missing(
        &mut self,
        subquery: &mut SubqueryRunner,
        outer: &[&Row],
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<Row>>> {
        if self.memory.as_ref().is_some_and(MemoryCharge::is_cache_budget_full) {
            self.clear_cached_rows();
        }
        let (mut seen, mut keys, mut missing, mut key) = (new_outer_values_map(), Vec::new(), Vec::new(), Vec::new());
        for row in outer {
            if missing.len() == subquery.outer_batch_size(outer.len()) {
                break;
            }
            self.write_key(row, &mut key);
            if !self.rows.contains_key(&key) && seen.insert(key.clone(), ()).is_none() {
                keys.push(key.clone());
                missing.push(*row);
            }
        }
        let mut results = subquery.run(&missing, context).await?;
        self.runs += results.len();
        context.set_explain_detail(&self.tree, "Single Runs", self.runs);
        let memory = self.memory.get_or_insert_with(|| context.new_memory_charge("a subquery"));
        let mut made = keys.iter().zip(&results);
        if made
            .try_for_each(|(key, rows)| {
                memory.grow(HASH_ROW_OVERHEAD + key.len()).and_then(|()| memory.charge_rows(rows))
            })
            .is_err()
        {
            self.clear_cached_rows();
            results.truncate(1);
            return Ok(results);
        }
        self.rows.extend(keys.into_iter().zip(results));
        Ok(self.cached_rows(outer))
    }

    fn clear_cached_rows(&mut self) {
        (self.rows, self.memory) = (new_outer_values_map(), None);
    }

    async fn next_outer(&mut self, outer: &mut Operator, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        if self.ahead.served == 0 && self.pass.is_some() {
            self.ahead.read(outer, context).await?;
            self.run_pass_for_read_ahead(context).await?;
        }
        let Some(batch) = self.ahead.batches.pop_front() else {
            return match self.ahead.failed.take() {
                Some(error) => Err(error),
                None => outer.next(context).await,
            };
        };
        self.ahead.served = self.ahead.served.saturating_sub(1);
        if self.ahead.batches.is_empty() {
            self.ahead.memory = None;
        }
        Ok(Some(batch))
    }

    /// Runs the pass for as many of the batches that were read ahead as the memory allows.
    async fn run_pass_for_read_ahead(&mut self, context: &mut Context<'_>) -> Result<()> {
        let mut batches = self.ahead.next_pass_batch_count();
        loop {
            let had_rows = !self.rows.is_empty();
            let Err(error) = self.run_pass(batches, context).await else { break };
            self.clear_cached_rows();
            if error.is(SqlState::OUT_OF_MEMORY) && (had_rows || batches > 1) {
                if !had_rows {
                    batches = batches.div_ceil(4);
                    self.ahead.most = self.ahead.batches.iter().take(batches).map(Vec::len).sum();
                }
                continue;
            }
            if !is_data_dependent_error(&error) {
                return Err(error);
            }
            // The message could show a value of a row that the statement does not read.
            let state = error.sqlstate().map(|state| state.to_string()).unwrap_or_default();
            context.set_explain_detail(&self.tree, "Pass Given Up", state);
            self.pass = None;
            break;
        }
        self.ahead.served = batches;
        self.ahead.size = (self.ahead.size * PASS_GROWTH_FACTOR).min(self.ahead.most);
        Ok(())
    }

    /// Adds the rows for the new values of the first `batches`.
    async fn run_pass(&mut self, batches: usize, context: &mut Context<'_>) -> Result<()> {
        let Some((pass, condition)) = &self.pass else { return Ok(()) };
        let mut memory = self.memory.take().unwrap_or_else(|| context.new_memory_charge("a subquery"));
        let (mut numbers, mut values, mut key) = (new_outer_values_map::<usize>(), Vec::new(), Vec::new());
        for row in self.ahead.batches.iter().take(batches).flatten() {
            interrupt::spend_and_yield(1).await?;
            self.write_key(row, &mut key);
            let is_new = !self.rows.contains_key(&key) && !numbers.contains_key(&key);
            // A condition that fails for a row does so again when the row has its turn.
            if is_new && context.env.holds(condition, row).unwrap_or(false) {
                let number = Value::Int4(values.len() as i32);
                let own: Row = self.keys.iter().map(|slot| row[*slot].clone()).chain([number]).collect();
                memory.charge(&own, HASH_ROW_OVERHEAD + key.len())?;
                numbers.insert(key.clone(), values.len());
                values.push(own);
            }
        }
        if !values.is_empty() {
            self.passes += 1;
            context.set_explain_detail(&self.tree, "Passes", self.passes);
            let around = std::mem::replace(&mut context.env.outer_values, values);
            let found = rows_per_outer_value(pass, self.enough, &mut memory, context).await;
            context.env.outer_values = around;
            let mut found = found?;
            self.rows.extend(numbers.into_iter().map(|(key, number)| (key, std::mem::take(&mut found[number]))));
        }
        self.memory = Some(memory);
        Ok(())
    }
}

/// The first `enough` rows of a pass for each of the outer values.
async fn rows_per_outer_value(
    pass: &Arc<ProgramNode>,
    enough: usize,
    memory: &mut MemoryCharge,
    context: &mut Context<'_>,
) -> Result<Vec<Vec<Row>>> {
    let (mut operator, mut found) = (Operator::new(pass), vec![Vec::<Row>::new(); context.env.outer_values.len()]);
    while let Some(batch) = operator.next(context).await? {
        for mut row in batch {
            let number = row.pop().and_then(|number| usize::try_from(number.as_i64()?).ok());
            let rows = number.and_then(|number| found.get_mut(number));
            let rows = rows.ok_or_else(|| Error::internal("a row of a dependent join belongs to no outer value"))?;
            if rows.len() < enough {
                memory.charge(&row, LIST_ROW_OVERHEAD)?;
                rows.push(row);
            }
        }
        if memory.is_cache_budget_full() {
            return Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory for a subquery"));
        }
    }
    Ok(found)
}

impl ReadAheadRows {
    /// Reads outer rows until there are enough for a pass.
    async fn read(&mut self, outer: &mut Operator, context: &mut Context<'_>) -> Result<()> {
        let memory = self.memory.get_or_insert_with(|| context.new_memory_charge("a subquery"));
        let mut rows: usize = self.batches.iter().map(Vec::len).sum();
        while rows < self.size && self.failed.is_none() && (rows == 0 || !memory.is_cache_budget_full()) {
            match outer.next(context).await {
                Ok(Some(batch)) => {
                    let has_room = memory.charge_rows(&batch).is_ok();
                    rows += batch.len();
                    self.batches.push_back(batch);
                    if !has_room {
                        break;
                    }
                }
                Ok(None) => break,
                Err(error) if is_data_dependent_error(&error) => self.failed = Some(error),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// The number of batches that hold the rows for the next pass.
    fn next_pass_batch_count(&self) -> usize {
        let mut rows = 0;
        let begins_within = |batch: &&Vec<Row>| {
            rows += batch.len();
            rows - batch.len() < self.size
        };
        self.batches.iter().take_while(begins_within).count()
    }
}

/// Whether an error was caused by the values or the number of rows, of which the statement may need only some.
/// Conflicts, a cancel and cluster failures always end the statement.
pub(super) fn is_data_dependent_error(error: &Error) -> bool {
    const DATA_DEPENDENT_ERROR_CLASSES: [&str; 8] = ["0A", "21", "22", "23", "3F", "42", "53", "54"];
    error
        .sqlstate()
        .is_some_and(|state| DATA_DEPENDENT_ERROR_CLASSES.iter().any(|class| state.as_str().starts_with(class)))
}
