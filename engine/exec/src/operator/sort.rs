//! ORDER BY. With a limit, only the rows that can come out are kept. Rows that exceed the share of the memory are
//! sorted on disk (`spill`). An input that has the first keys of the order is sorted run by run (`presorted.rs`).

use super::presorted::PresortedInput;
use super::{BATCH_ROWS, Operator};
use crate::Row;
use crate::column::vector::WordKind;
use crate::eval::Context;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::{RowSorter, SortedRows};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{Expr, SortKey};
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::cmp::Ordering;
use std::sync::Arc;

/// Rows that are sorted at a time; longer lists are merged from such runs.
const ROWS_PER_SORT_RUN: usize = 4_096;
/// Fewer rows are compared too rarely to pay for abbreviated keys.
const MIN_ABBREVIATED_ROWS: usize = 16;
/// Bytes of a row besides its values and keys: both are listed, and a merge copies the list.
pub const SORT_ROW_OVERHEAD: usize = 3 * LIST_ROW_OVERHEAD;

/// State of a sort.
pub struct SortOperator {
    tree: Arc<ProgramNode>,
    /// `None` until the sort has started.
    input: Option<PresortedInput>,
    /// See `Operator::set_limit_hint`.
    expected: Option<usize>,
    /// The number of rows that may still come out.
    wanted: usize,
    output: SortOutput,
}

/// The sorted rows of a run that have yet to come out.
enum SortOutput {
    Memory { rows: std::vec::IntoIter<KeyedRow>, _memory: MemoryCharge },
    Disk(SortedRows),
    Done,
}

type KeyedRow = (Vec<Value>, Row);

impl SortOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> SortOperator {
        SortOperator { tree, input: None, expected: None, wanted: usize::MAX, output: SortOutput::Done }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.expected = Some(rows);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let ProgramOp::Sort { keys, presorted, limit } = &self.tree.step else { return Ok(None) };
        let input = match &mut self.input {
            Some(input) => input,
            none => {
                let limit = limit.as_ref().map(|limit| context.env.eval_borrowed(limit, &[])).transpose()?;
                let limit = limit.and_then(|limit| usize::try_from(limit.as_i64()?).ok());
                self.wanted = limit.unwrap_or(usize::MAX);
                let leading = keys[..*presorted].iter().map(|key| key.expr.clone()).collect();
                none.insert(PresortedInput::new(Operator::new(&self.tree.inputs[0]), leading, self.expected.or(limit)))
            }
        };
        while self.wanted > 0 {
            let mut batch: Vec<Row> = match &mut self.output {
                SortOutput::Memory { rows, .. } => rows.by_ref().take(BATCH_ROWS).map(|(_, row)| row).collect(),
                SortOutput::Disk(rows) => rows.next_batch().await?.unwrap_or_default(),
                SortOutput::Done => Vec::new(),
            };
            if !batch.is_empty() {
                batch.truncate(self.wanted);
                self.wanted -= batch.len();
                return Ok(Some(batch));
            }
            self.output = SortOutput::Done;
            if input.has_ended() {
                break;
            }
            self.output = sort(input, keys, self.wanted, context).await?;
        }
        self.output = SortOutput::Done;
        Ok(None)
    }
}

/// The first `limit` rows of the next run of `input`, in the order of `keys`.
async fn sort(
    input: &mut PresortedInput,
    keys: &[SortKey],
    limit: usize,
    context: &mut Context<'_>,
) -> Result<SortOutput> {
    let (mut memory, mut rows) = (context.new_memory_charge("a sort"), Vec::<KeyedRow>::new());
    while let Some(batch) = input.next(context).await? {
        rows.reserve(batch.len());
        let mut batch = batch.into_iter();
        while let Some(row) = batch.next() {
            let values = match column_values(keys, &row) {
                Some(values) => values,
                None => key_values(keys, &row, context).await?,
            };
            memory.charge(values.iter().chain(&row), SORT_ROW_OVERHEAD)?;
            rows.push((values, row));
            if rows.len() > limit.saturating_mul(2) && (rows.len() > BATCH_ROWS || memory.must_spill()) {
                rows = sort_by_keys(rows, keys).await?;
                rows.truncate(limit);
                memory.clear();
                rows.iter().try_for_each(|(values, row)| memory.charge(values.iter().chain(row), SORT_ROW_OVERHEAD))?;
            }
            if memory.must_spill() {
                let rest = (batch.collect(), input);
                return Ok(SortOutput::Disk(box_in_place(|| sort_on_disk((rows, memory), rest, keys, context)).await?));
            }
        }
    }
    rows = sort_by_keys(rows, keys).await?;
    rows.truncate(limit);
    Ok(SortOutput::Memory { rows: rows.into_iter(), _memory: memory })
}

/// Sorts the rows kept so far, the current batch and the rest of the run on disk.
async fn sort_on_disk(
    (kept, memory): (Vec<KeyedRow>, MemoryCharge),
    (batch, input): (Vec<Row>, &mut PresortedInput),
    keys: &[SortKey],
    context: &mut Context<'_>,
) -> Result<SortedRows> {
    let mut sorter = RowSorter::new(context.env, "a sort");
    drop(memory);
    for (values, row) in kept {
        interrupt::spend_and_yield(1).await?;
        sorter.push_ordered(keys, &values, &row)?;
        sorter.spill_if_needed().await?;
    }
    let mut next = Some(batch);
    while let Some(batch) = next {
        for row in batch {
            sorter.push_ordered(keys, &key_values(keys, &row, context).await?, &row)?;
            sorter.spill_if_needed().await?;
        }
        next = input.next(context).await?;
    }
    sorter.finish().await
}

/// The values by which a row is sorted.
pub(super) async fn key_values(keys: &[SortKey], row: &[Value], context: &mut Context<'_>) -> Result<Vec<Value>> {
    let mut values = Vec::with_capacity(keys.len());
    for key in keys {
        values.push(context.value(&key.expr, row).await?);
    }
    Ok(values)
}

/// Like [`key_values`], if all keys are plain columns.
fn column_values(keys: &[SortKey], row: &[Value]) -> Option<Vec<Value>> {
    let column = |key: &SortKey| if let Expr::Column { slot, .. } = key.expr { row.get(slot) } else { None };
    keys.iter()
        .all(|key| column(key).is_some())
        .then(|| keys.iter().map(|key| column(key).cloned().unwrap_or_default()).collect())
}

/// Sorts the list by `keys`, stably. Yields to other tasks regularly.
pub async fn sort_by_keys<T: Send>(mut list: Vec<(Vec<Value>, T)>, keys: &[SortKey]) -> Result<Vec<(Vec<Value>, T)>> {
    if list.len() <= ROWS_PER_SORT_RUN {
        sort_run(&mut list, keys);
        interrupt::spend_and_yield(list.len()).await?;
        return Ok(list);
    }
    let mut runs = Vec::with_capacity(list.len().div_ceil(ROWS_PER_SORT_RUN));
    let mut rest = list.into_iter();
    loop {
        let mut run: Vec<_> = rest.by_ref().take(ROWS_PER_SORT_RUN).collect();
        if run.is_empty() {
            break;
        }
        sort_run(&mut run, keys);
        interrupt::spend_and_yield(run.len()).await?;
        runs.push(run);
    }
    while runs.len() > 1 {
        let mut longer = Vec::with_capacity(runs.len().div_ceil(2));
        let mut pairs = runs.into_iter();
        while let Some(left) = pairs.next() {
            longer.push(match pairs.next() {
                Some(right) => merge_runs(left, right, keys).await?,
                None => left,
            });
        }
        runs = longer;
    }
    Ok(runs.pop().unwrap_or_default())
}

/// Sorts stably. Where it can, it sorts abbreviated keys, and compares values only if those tie.
fn sort_run<T>(run: &mut [(Vec<Value>, T)], keys: &[SortKey]) {
    let key = keys.first().filter(|_| run.len() >= MIN_ABBREVIATED_ROWS);
    let Some(mut order) = key.and_then(|key| abbreviate_all(key, &mut run.iter().map(|(values, _)| &values[0]))) else {
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        return run.sort_by(|left, right| compare_keys(keys, &left.0, &right.0));
    };
    #[expect(clippy::disallowed_methods, reason = "a hot sort")]
    order.sort_by(|left, right| left.0.cmp(&right.0).then_with(|| compare_keys(keys, &run[left.1].0, &run[right.1].0)));
    // The rows move along the cycles of the permutation. A place that has its row points to itself.
    for start in 0..run.len() {
        let mut place = start;
        loop {
            let from = std::mem::replace(&mut order[place].1, place);
            if from == start {
                break;
            }
            run.swap(place, from);
            place = from;
        }
    }
}

/// For each value, its position and a word that never orders against it. `None` unless all are strings, or words of one kind.
fn abbreviate_all(key: &SortKey, values: &mut dyn ExactSizeIterator<Item = &Value>) -> Option<Vec<(i64, usize)>> {
    let mut order = Vec::with_capacity(values.len());
    let mut first_kind = None;
    for (position, value) in values.enumerate() {
        if value.is_null() {
            order.push((if key.nulls_first { i64::MIN } else { i64::MAX }, position));
            continue;
        }
        let (kind, word) = match value {
            Value::Text(text) => (None, abbreviate_string(text)),
            // A `citext` ends with a zero byte, and is not compared by all its bytes.
            Value::Bpchar(text) if !text.ends_with('\0') => (None, abbreviate_string(text.trim_end_matches(' '))),
            _ => WordKind::of(value)
                .filter(|(kind, _)| *kind != WordKind::Float8)
                .map(|(kind, word)| (Some(kind), word))?,
        };
        if *first_kind.get_or_insert(kind) != kind {
            return None;
        }
        order.push((if key.descending { !word } else { word }, position));
    }
    Some(order)
}

/// The first eight bytes, as a signed word.
fn abbreviate_string(text: &str) -> i64 {
    let bytes = text.as_bytes();
    let head =
        bytes.first_chunk().copied().unwrap_or_else(|| std::array::from_fn(|at| bytes.get(at).copied().unwrap_or(0)));
    i64::from_be_bytes(head) ^ i64::MIN
}

async fn merge_runs<T: Send>(
    left: Vec<(Vec<Value>, T)>,
    right: Vec<(Vec<Value>, T)>,
    keys: &[SortKey],
) -> Result<Vec<(Vec<Value>, T)>> {
    let mut out = Vec::with_capacity(left.len() + right.len());
    let (mut left, mut right) = (left.into_iter().peekable(), right.into_iter().peekable());
    while let (Some(first), Some(second)) = (left.peek(), right.peek()) {
        let from_left = compare_keys(keys, &first.0, &second.0).is_le();
        out.extend(if from_left { left.next() } else { right.next() });
        interrupt::spend_and_yield(1).await?;
    }
    out.extend(left);
    out.extend(right);
    Ok(out)
}

/// The order of two rows by their key values.
pub fn compare_keys(keys: &[SortKey], left: &[Value], right: &[Value]) -> Ordering {
    for (key, (left, right)) in keys.iter().zip(left.iter().zip(right)) {
        let ordering = match (left.is_null(), right.is_null()) {
            (true, true) => Ordering::Equal,
            (true, false) if key.nulls_first => Ordering::Less,
            (true, false) => Ordering::Greater,
            (false, true) if key.nulls_first => Ordering::Greater,
            (false, true) => Ordering::Less,
            (false, false) if key.descending => right.compare(left),
            (false, false) => left.compare(right),
        };
        if ordering.is_ne() {
            return ordering;
        }
    }
    Ordering::Equal
}
