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
use quorate_net::runtime::boxed;
use quorate_planner::plan::Expr;
use quorate_planner::plan::node::Memoize;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// Under a LIMIT, the first pass serves at least so many outer rows, and each further one [`GROWTH`] times as many.
const MIN_AHEAD: usize = 64;
const GROWTH: usize = 8;
/// Rows that one call hands out, unless a single outer row has more.
const HELD_ROWS: usize = 8 * BATCH_ROWS;

/// A map by the bytes of outer values, whose order of iteration decides nothing.
type ByValues<V> = HashMap<Vec<u8>, V, RandomState>;

fn by_values<V>() -> ByValues<V> {
    HashMap::with_hasher(RandomState::with_seeds(1, 2, 3, 4))
}

/// The dependent side of an Apply or a lateral join, with a cache if its plan asks for one.
pub struct MemoizedSide {
    subquery: SubqueryRunner,
    cache: Option<Box<Cache>>,
}

struct Cache {
    /// The Memoize node.
    tree: Arc<ProgramNode>,
    keys: Vec<usize>,
    /// Rows for one value that are enough for the caller.
    enough: usize,
    rows: ByValues<Vec<Row>>,
    memory: Option<MemoryCharge>,
    /// The pass and its condition on outer rows, until it is abandoned.
    pass: Option<(Arc<ProgramNode>, Expr)>,
    ahead: Ahead,
    /// For EXPLAIN ANALYZE.
    passes: usize,
    runs: usize,
}

/// Outer rows that have been read ahead.
struct Ahead {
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
        let most = Memoize::MOST_AHEAD;
        let cache = Cache {
            tree: tree.clone(),
            keys: memoize.keys.clone(),
            enough,
            rows: by_values(),
            memory: None,
            pass: tree.inputs.get(1).map(|pass| (pass.clone(), memoize.condition.clone())),
            ahead: Ahead { batches: VecDeque::new(), served: 0, failed: None, size: most, most, memory: None },
            passes: 0,
            runs: 0,
        };
        MemoizedSide { subquery: SubqueryRunner::new(&tree.inputs[0], enough), cache: Some(Box::new(cache)) }
    }

    /// See `Operator::expect`.
    pub fn expect(&mut self, rows: usize) {
        if let Some(cache) = &mut self.cache {
            cache.ahead.size = rows.max(MIN_AHEAD);
        }
    }

    /// The next rows of the outer side.
    pub async fn next_outer(&mut self, outer: &mut Operator, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        match &mut self.cache {
            Some(cache) => boxed(|| cache.next_outer(outer, context)).await,
            None => outer.next(context).await,
        }
    }

    /// See [`SubqueryRunner::at_once`].
    pub fn at_once(&self, rows: usize) -> usize {
        if self.cache.is_some() { rows } else { self.subquery.at_once(rows) }
    }

    /// See [`SubqueryRunner::run`].
    pub async fn run(&mut self, outer: &[&Row], context: &mut Context<'_>) -> Result<Vec<Vec<Row>>> {
        let Some(cache) = &mut self.cache else { return self.subquery.run(outer, context).await };
        let mut results = cache.known(outer);
        if results.is_empty() {
            results = boxed(|| cache.run_missing(&mut self.subquery, outer, context)).await?;
        }
        let rows = results.iter().map(Vec::len).sum::<usize>();
        context.count_rows(&cache.tree, rows);
        interrupt::turn(results.len() + rows).await?;
        Ok(results)
    }
}

impl Cache {
    fn write_key(&self, row: &Row, key: &mut Vec<u8>) {
        key.clear();
        self.keys.iter().for_each(|slot| put_value(&row[*slot], key));
    }

    /// The cached rows for the leading `outer` rows, up to the first that is not cached.
    fn known(&self, outer: &[&Row]) -> Vec<Vec<Row>> {
        let (mut results, mut key, mut held) = (Vec::new(), Vec::new(), 0);
        for row in outer {
            self.write_key(row, &mut key);
            let Some(rows) = self.rows.get(&key).filter(|_| held < HELD_ROWS) else { break };
            held += rows.len();
            results.push(rows.clone());
        }
        results
    }

    /// Like [`Self::known`], after running the subquery for uncached values. The first outer row must be uncached.
    async fn run_missing(
        &mut self,
        subquery: &mut SubqueryRunner,
        outer: &[&Row],
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<Row>>> {
        if self.memory.as_ref().is_some_and(MemoryCharge::fills_cache) {
            self.forget();
        }
        let (mut seen, mut keys, mut missing, mut key) = (by_values(), Vec::new(), Vec::new(), Vec::new());
        for row in outer {
            if missing.len() == subquery.at_once(outer.len()) {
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
        context.remark(&self.tree, "Single Runs", self.runs);
        let memory = self.memory.get_or_insert_with(|| context.reserve("a subquery"));
        let mut made = keys.iter().zip(&results);
        if made
            .try_for_each(|(key, rows)| {
                memory.grow(HASH_ROW_OVERHEAD + key.len()).and_then(|()| memory.charge_rows(rows))
            })
            .is_err()
        {
            self.forget();
            results.truncate(1);
            return Ok(results);
        }
        self.rows.extend(keys.into_iter().zip(results));
        Ok(self.known(outer))
    }

    fn forget(&mut self) {
        (self.rows, self.memory) = (by_values(), None);
    }

    async fn next_outer(&mut self, outer: &mut Operator, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        if self.ahead.served == 0 && self.pass.is_some() {
            self.ahead.read(outer, context).await?;
            self.serve_ahead(context).await?;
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
    async fn serve_ahead(&mut self, context: &mut Context<'_>) -> Result<()> {
        let mut batches = self.ahead.first_batches();
        loop {
            let had_rows = !self.rows.is_empty();
            let Err(error) = self.run_pass(batches, context).await else { break };
            self.forget();
            if error.is(SqlState::OUT_OF_MEMORY) && (had_rows || batches > 1) {
                if !had_rows {
                    batches = batches.div_ceil(4);
                    self.ahead.most = self.ahead.batches.iter().take(batches).map(Vec::len).sum();
                }
                continue;
            }
            if !may_be_unasked(&error) {
                return Err(error);
            }
            // The message could show a value of a row that the statement does not read.
            let state = error.sqlstate().map(|state| state.to_string()).unwrap_or_default();
            context.remark(&self.tree, "Pass Given Up", state);
            self.pass = None;
            break;
        }
        self.ahead.served = batches;
        self.ahead.size = (self.ahead.size * GROWTH).min(self.ahead.most);
        Ok(())
    }

    /// Adds the rows for the new values of the first `batches`.
    async fn run_pass(&mut self, batches: usize, context: &mut Context<'_>) -> Result<()> {
        let Some((pass, condition)) = &self.pass else { return Ok(()) };
        let mut memory = self.memory.take().unwrap_or_else(|| context.reserve("a subquery"));
        let (mut numbers, mut values, mut key) = (by_values::<usize>(), Vec::new(), Vec::new());
        for row in self.ahead.batches.iter().take(batches).flatten() {
            interrupt::turn(1).await?;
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
            context.remark(&self.tree, "Passes", self.passes);
            let around = std::mem::replace(&mut context.env.outer_values, values);
            let found = rows_by_number(pass, self.enough, &mut memory, context).await;
            context.env.outer_values = around;
            let mut found = found?;
            self.rows.extend(numbers.into_iter().map(|(key, number)| (key, std::mem::take(&mut found[number]))));
        }
        self.memory = Some(memory);
        Ok(())
    }
}

/// The first `enough` rows of a pass for each of the outer values.
async fn rows_by_number(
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
        if memory.fills_cache() {
            return Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory for a subquery"));
        }
    }
    Ok(found)
}

impl Ahead {
    /// Reads outer rows until there are enough for a pass.
    async fn read(&mut self, outer: &mut Operator, context: &mut Context<'_>) -> Result<()> {
        let memory = self.memory.get_or_insert_with(|| context.reserve("a subquery"));
        let mut rows: usize = self.batches.iter().map(Vec::len).sum();
        while rows < self.size && self.failed.is_none() && (rows == 0 || !memory.fills_cache()) {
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
                Err(error) if may_be_unasked(&error) => self.failed = Some(error),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// The number of batches that hold the rows for the next pass.
    fn first_batches(&self) -> usize {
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
pub(super) fn may_be_unasked(error: &Error) -> bool {
    const CLASSES: [&str; 8] = ["0A", "21", "22", "23", "3F", "42", "53", "54"];
    error.sqlstate().is_some_and(|state| CLASSES.iter().any(|class| state.as_str().starts_with(class)))
}
