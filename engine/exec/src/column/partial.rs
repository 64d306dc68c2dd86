//! Aggregates that can be computed in pieces, for all groups at once: counts, exact sums, least and greatest values.
//!
//! A piece of a scan sends each as a count and a value, which the gateway adds to its own with the count as a weight.

use super::vector::{ColumnVector, WordColumn, WordKind};
use quorate_function::aggregate::update_min_max;
use quorate_planner::plan::fragment::PartialAggregateKind;
use quorate_types::error::{Error, Result};
use quorate_types::{Numeric, Value};

/// One aggregate call over all groups.
pub struct PartialAggregates {
    fold: PartialAggregateKind,
    /// The number of non-NULL values, or of rows, in each group.
    counts: Vec<i64>,
    /// Sums of the words of one scale. They cannot overflow: there are fewer than 2^64 words.
    totals: Vec<i128>,
    scale: Option<u16>,
    /// The minimum or maximum; or the sum of the numbers not in `totals`, with their count. Empty until there is one.
    others: Vec<(Option<Value>, i64)>,
    heap_bytes: usize,
}

impl PartialAggregates {
    pub fn new(fold: PartialAggregateKind) -> PartialAggregates {
        PartialAggregates {
            fold,
            counts: Vec::new(),
            totals: Vec::new(),
            scale: None,
            others: Vec::new(),
            heap_bytes: 0,
        }
    }

    /// Makes room for so many groups.
    pub fn resize(&mut self, groups: usize) {
        self.counts.resize(groups, 0);
        if self.fold == PartialAggregateKind::Sum {
            self.totals.resize(groups, 0);
        }
    }

    /// Adds one value to each of `groups`; without `values`, counts one row each.
    pub fn add(&mut self, groups: &[u32], values: Option<&ColumnVector>) -> Result<()> {
        match values {
            Some(values) if self.fold != PartialAggregateKind::Count => return self.fold_values(groups, values, None),
            Some(values) if values.may_have_nulls() => {
                for (row, group) in groups.iter().enumerate() {
                    self.counts[*group as usize] += i64::from(!values.is_null(row));
                }
            }
            _ => groups.iter().for_each(|group| self.counts[*group as usize] += 1),
        }
        Ok(())
    }

    /// Merges the [`PartialAggregates::columns`] of later rows.
    pub fn merge(&mut self, groups: &[u32], counts: &ColumnVector, values: &ColumnVector) -> Result<()> {
        let counts = counts.words().ok_or_else(partial_mismatch_error)?;
        if self.fold != PartialAggregateKind::Count {
            return self.fold_values(groups, values, Some(&counts.words));
        }
        for (group, count) in groups.iter().zip(&counts.words) {
            self.counts[*group as usize] = self.counts[*group as usize].saturating_add(*count);
        }
        Ok(())
    }

    fn fold_values(&mut self, groups: &[u32], values: &ColumnVector, weights: Option<&[i64]>) -> Result<()> {
        let weight = |row: usize| weights.map_or(1, |weights| weights[row]);
        if self.fold == PartialAggregateKind::Sum
            && let Some(words) = values.words()
            && let Some(scale) = words.kind.scale()
            && *self.scale.get_or_insert(scale) == scale
        {
            for (row, (group, word)) in groups.iter().zip(&words.words).enumerate() {
                if !words.nulls.contains(row) {
                    self.totals[*group as usize] += i128::from(*word);
                    self.counts[*group as usize] = self.counts[*group as usize].wrapping_add(weight(row));
                }
            }
            return Ok(());
        }
        self.others.resize(self.counts.len(), (None, 0));
        for (row, group) in groups.iter().enumerate().filter(|(row, _)| !values.is_null(*row)) {
            let (kept, count) = &mut self.others[*group as usize];
            let (value, before) = (values.value(row), kept.as_ref().map_or(0, Value::heap_size));
            match self.fold {
                PartialAggregateKind::Sum => *kept = Some(sum(kept.as_ref(), &value)?),
                fold => update_min_max(kept, &value, fold == PartialAggregateKind::Min),
            }
            self.heap_bytes = self.heap_bytes + kept.as_ref().map_or(0, Value::heap_size) - before;
            *count = count.wrapping_add(weight(row));
            self.counts[*group as usize] = self.counts[*group as usize].wrapping_add(weight(row));
        }
        Ok(())
    }

    pub fn count(&self, group: usize) -> i64 {
        self.counts[group]
    }

    /// The sum as a numeric, or the minimum or maximum. NULL if there were no values, and for a count.
    #[inline]
    pub fn value(&self, group: usize) -> Result<Value> {
        let (other, others) = self.others.get(group).map_or((None, 0), |(value, count)| (value.as_ref(), *count));
        match self.scale {
            // A group without words must not get their scale.
            Some(scale) if self.counts[group] > others => {
                let total = Value::Numeric(Numeric::new(self.totals[group], scale));
                if other.is_some() { sum(other, &total) } else { Ok(total) }
            }
            _ => Ok(other.cloned().unwrap_or_default()),
        }
    }

    /// The count and the value of every group.
    pub fn columns(self) -> Result<[ColumnVector; 2]> {
        let values = (0..self.counts.len()).map(|group| self.value(group)).collect::<Result<ColumnVector>>()?;
        Ok([ColumnVector::Words(WordColumn::new(WordKind::Int8, self.counts)), values])
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        size_of_val(&self.counts[..]) + size_of_val(&self.totals[..]) + size_of_val(&self.others[..]) + self.heap_bytes
    }
}

fn sum(kept: Option<&Value>, value: &Value) -> Result<Value> {
    let number = match value {
        Value::Numeric(number) => number.clone(),
        other => Numeric::from(other.as_i64().ok_or_else(partial_mismatch_error)?),
    };
    Ok(Value::Numeric(match kept {
        Some(Value::Numeric(kept)) => kept.add(&number)?,
        _ => number,
    }))
}

fn partial_mismatch_error() -> Error {
    Error::internal("a partial aggregate does not fit its function")
}
