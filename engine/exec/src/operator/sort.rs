//! ORDER BY. With a limit, only the rows that can come out are kept.

use super::super::memory::{LISTED, MemoryCharge};
use super::super::program::{Step, Tree};
use super::super::{Context, Row};
use super::{Operator, some_rows};
use quorate_planner::plan::SortKey;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::cmp::Ordering;
use std::sync::Arc;

/// Rows that are sorted at a time; longer lists are merged from such runs.
const RUN: usize = 4_096;
/// Bytes of a row besides its values and keys: both are listed, and a merge copies the list.
pub const SORTED: usize = 3 * LISTED;

/// State of a sort.
pub struct Sort {
    tree: Arc<Tree>,
    done: bool,
    /// Kept until the next call, when the operator above is done with the rows.
    memory: Option<MemoryCharge>,
}

type Keyed = (Vec<Value>, Row);

impl Sort {
    /// An operator at its beginning.
    pub fn new(tree: Arc<Tree>) -> Sort {
        Sort { tree, done: false, memory: None }
    }

    /// All rows, in order.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let Step::Sort(keys, limit) = &self.tree.step else { return Ok(None) };
        if std::mem::replace(&mut self.done, true) {
            self.memory = None;
            return Ok(None);
        }
        let limit = match limit {
            Some(limit) => context.env.look(limit, &[])?.as_i64().and_then(|limit| usize::try_from(limit).ok()),
            None => None,
        };
        let mut input = Operator::new(&self.tree.inputs[0]);
        let memory = self.memory.insert(context.reserve("a sort"));
        let mut rows: Vec<Keyed> = Vec::new();
        while let Some(batch) = input.next(context).await? {
            for row in batch {
                interrupt::turn(1).await?;
                let values: Row = keys.iter().map(|key| context.env.eval(&key.expr, &row)).collect::<Result<_>>()?;
                memory.charge(values.iter().chain(&row), SORTED)?;
                rows.push((values, row));
            }
            if let Some(limit) = limit
                && rows.len() > limit.saturating_mul(2).max(1_024)
            {
                rows = sorted(rows, keys).await?;
                rows.truncate(limit);
                memory.clear();
                rows.iter().try_for_each(|(values, row)| memory.charge(values.iter().chain(row), SORTED))?;
            }
        }
        rows = sorted(rows, keys).await?;
        rows.truncate(limit.unwrap_or(usize::MAX));
        Ok(some_rows(rows.into_iter().map(|(_, row)| row).collect()))
    }
}

/// The list in the order of `keys`; what is equal stays as it was. Gives way in between, however long the list is.
pub async fn sorted<T: Send>(mut list: Vec<(Vec<Value>, T)>, keys: &[SortKey]) -> Result<Vec<(Vec<Value>, T)>> {
    if list.len() <= RUN {
        list.sort_by(|left, right| compare_keys(keys, &left.0, &right.0));
        interrupt::turn(list.len()).await?;
        return Ok(list);
    }
    let mut runs = Vec::with_capacity(list.len().div_ceil(RUN));
    let mut rest = list.into_iter();
    loop {
        let mut run: Vec<_> = rest.by_ref().take(RUN).collect();
        if run.is_empty() {
            break;
        }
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
    use quorate_types::Type;

    #[tokio::test]
    async fn long_lists_are_sorted_as_short_ones_are() {
        let keys = [SortKey { expr: Expr::column(0, Type::Int4), descending: false, nulls_first: false }];
        let list: Vec<_> = (0..3 * RUN + 7).map(|at| (vec![Value::Int4((at * 7_919 % 1_000) as i32)], at)).collect();
        let mut expected = list.clone();
        expected.sort_by_key(|(key, _)| key[0].as_i64());
        let found = sorted(list, &keys).await.unwrap();
        let places = |list: Vec<(Vec<Value>, usize)>| list.into_iter().map(|(_, at)| at).collect::<Vec<_>>();
        assert_eq!(places(found), places(expected));
    }
}
