//! ORDER BY. With a limit, only the rows that can come out are kept. Rows that exceed the share of the memory are
//! sorted on disk (`spill`).

use super::{BATCH_ROWS, Operator, some_rows};
use crate::Row;
use crate::eval::Context;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::{RowSorter, SortedRows};
use quorate_net::runtime::boxed;
use quorate_planner::plan::SortKey;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::cmp::Ordering;
use std::sync::Arc;

/// Rows that are sorted at a time; longer lists are merged from such runs.
const RUN_ROWS: usize = 4_096;
/// Bytes of a row besides its values and keys: both are listed, and a merge copies the list.
pub const SORT_ROW_OVERHEAD: usize = 3 * LIST_ROW_OVERHEAD;

/// State of a sort.
pub struct SortOperator {
    tree: Arc<ProgramNode>,
    output: Option<Output>,
}

/// The sorted rows that have yet to come out.
enum Output {
    Memory {
        rows: std::vec::IntoIter<Keyed>,
        _memory: MemoryCharge,
    },
    /// With the number of rows that are still wanted.
    Disk(SortedRows, usize),
    Done,
}

type Keyed = (Vec<Value>, Row);

impl SortOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> SortOperator {
        SortOperator { tree, output: None }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let ProgramOp::Sort(keys, limit) = &self.tree.step else { return Ok(None) };
        let output = match &mut self.output {
            Some(output) => output,
            none => {
                let limit = match limit {
                    Some(limit) => context.env.look(limit, &[])?.as_i64().and_then(|limit| usize::try_from(limit).ok()),
                    None => None,
                };
                let input = Operator::new(&self.tree.inputs[0]);
                none.insert(sort(input, keys, limit.unwrap_or(usize::MAX), context).await?)
            }
        };
        let batch: Vec<Row> = match output {
            Output::Memory { rows, .. } => rows.by_ref().take(BATCH_ROWS).map(|(_, row)| row).collect(),
            Output::Disk(rows, wanted) => {
                let mut batch = rows.next_batch().await?.unwrap_or_default();
                batch.truncate(*wanted);
                *wanted -= batch.len();
                batch
            }
            Output::Done => Vec::new(),
        };
        if batch.is_empty() {
            *output = Output::Done;
        }
        Ok(some_rows(batch))
    }
}

/// The first `limit` rows of `input` in the order of `keys`.
async fn sort(mut input: Operator, keys: &[SortKey], limit: usize, context: &mut Context<'_>) -> Result<Output> {
    let (mut memory, mut rows) = (context.reserve("a sort"), Vec::<Keyed>::new());
    while let Some(batch) = input.next(context).await? {
        let mut batch = batch.into_iter();
        while let Some(row) = batch.next() {
            let values = key_values(keys, &row, context).await?;
            memory.charge(values.iter().chain(&row), SORT_ROW_OVERHEAD)?;
            rows.push((values, row));
            if rows.len() > limit.saturating_mul(2) && (rows.len() > BATCH_ROWS || memory.must_spill()) {
                rows = sorted(rows, keys).await?;
                rows.truncate(limit);
                memory.clear();
                rows.iter().try_for_each(|(values, row)| memory.charge(values.iter().chain(row), SORT_ROW_OVERHEAD))?;
            }
            if memory.must_spill() {
                let rest = (batch.collect(), input);
                return Ok(Output::Disk(boxed(|| on_disk((rows, memory), rest, keys, context)).await?, limit));
            }
        }
    }
    rows = sorted(rows, keys).await?;
    rows.truncate(limit);
    Ok(Output::Memory { rows: rows.into_iter(), _memory: memory })
}

/// Sorts the rows kept so far, the current batch and the rest of the input on disk.
async fn on_disk(
    (kept, memory): (Vec<Keyed>, MemoryCharge),
    (batch, mut input): (Vec<Row>, Operator),
    keys: &[SortKey],
    context: &mut Context<'_>,
) -> Result<SortedRows> {
    let mut sorter = RowSorter::new(context.env, "a sort");
    drop(memory);
    for (values, row) in kept {
        interrupt::turn(1).await?;
        sorter.push_ordered(keys, &values, &row)?;
        sorter.make_room().await?;
    }
    let mut next = Some(batch);
    while let Some(batch) = next {
        for row in batch {
            sorter.push_ordered(keys, &key_values(keys, &row, context).await?, &row)?;
            sorter.make_room().await?;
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

/// Sorts the list by `keys`, stably. Yields to other tasks regularly.
pub async fn sorted<T: Send>(mut list: Vec<(Vec<Value>, T)>, keys: &[SortKey]) -> Result<Vec<(Vec<Value>, T)>> {
    if list.len() <= RUN_ROWS {
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        list.sort_by(|left, right| compare_keys(keys, &left.0, &right.0));
        interrupt::turn(list.len()).await?;
        return Ok(list);
    }
    let mut runs = Vec::with_capacity(list.len().div_ceil(RUN_ROWS));
    let mut rest = list.into_iter();
    loop {
        let mut run: Vec<_> = rest.by_ref().take(RUN_ROWS).collect();
        if run.is_empty() {
            break;
        }
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        run.sort_by(|left, right| compare_keys(keys, &left.0, &right.0));
        interrupt::turn(run.len()).await?;
        runs.push(run);
    }
    while runs.len() > 1 {
        let mut longer = Vec::with_capacity(runs.len().div_ceil(2));
        let mut pairs = runs.into_iter();
        while let Some(left) = pairs.next() {
            longer.push(match pairs.next() {
                Some(right) => merged(left, right, keys).await?,
                None => left,
            });
        }
        runs = longer;
    }
    Ok(runs.pop().unwrap_or_default())
}

async fn merged<T: Send>(
    left: Vec<(Vec<Value>, T)>,
    right: Vec<(Vec<Value>, T)>,
    keys: &[SortKey],
) -> Result<Vec<(Vec<Value>, T)>> {
    let mut out = Vec::with_capacity(left.len() + right.len());
    let (mut left, mut right) = (left.into_iter().peekable(), right.into_iter().peekable());
    while let (Some(first), Some(second)) = (left.peek(), right.peek()) {
        let from_left = compare_keys(keys, &first.0, &second.0).is_le();
        out.extend(if from_left { left.next() } else { right.next() });
        interrupt::turn(1).await?;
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

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_planner::plan::Expr;
    use quorate_sort::IndirectSort;
    use quorate_types::Type;

    #[tokio::test]
    async fn long_lists_are_sorted_as_short_ones_are() {
        let keys = [SortKey { expr: Expr::column(0, Type::Int4), descending: false, nulls_first: false }];
        let list: Vec<_> =
            (0..3 * RUN_ROWS + 7).map(|at| (vec![Value::Int4((at * 7_919 % 1_000) as i32)], at)).collect();
        let mut expected = list.clone();
        expected.indirect_sort_by_key(|(key, _)| key[0].as_i64());
        let found = sorted(list, &keys).await.unwrap();
        let places = |list: Vec<(Vec<Value>, usize)>| list.into_iter().map(|(_, at)| at).collect::<Vec<_>>();
        assert_eq!(places(found), places(expected));
    }
}
