//! Aggregates that can be computed in pieces, for all groups at once: counts, exact sums, least and greatest values.
//!
//! A piece of a scan sends each as a count and a value, which the gateway adds to its own with the count as a weight.

use super::row_groups::RowGroups;
use super::vector::{ColumnVector, WordColumn, WordKind};
use quorate_function::aggregate::update_min_max;
use quorate_planner::plan::fragment::PartialAggregateKind;
use quorate_types::error::{Error, Result};
use quorate_types::{Numeric, Value};
use std::ops::Range;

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

    /// Adds the value of each row to its group; without `values`, counts the rows.
    pub fn add(&mut self, groups: &RowGroups<'_>, values: Option<&ColumnVector>) -> Result<()> {
        let numbers = groups.numbers();
        match values {
            Some(ColumnVector::Words(words)) if self.try_add_reduced(groups, words)? => {}
            Some(values) if self.fold != PartialAggregateKind::Count => self.fold_values(numbers, values, None)?,
            Some(values) if values.may_have_nulls() => {
                for (row, group) in numbers.iter().enumerate() {
                    self.counts[*group as usize] += i64::from(!values.is_null(row));
                }
            }
            _ => match groups.sizes() {
                Some(sizes) => self.counts.iter_mut().zip(sizes).for_each(|(count, size)| *count += size),
                None => numbers.iter().for_each(|group| self.counts[*group as usize] += 1),
            },
        }
        Ok(())
    }

    /// Reduces the words of few groups to one for each, and adds those. `false` if that is not possible.
    fn try_add_reduced(&mut self, groups: &RowGroups<'_>, words: &WordColumn) -> Result<bool> {
        let reduced = match self.fold {
            PartialAggregateKind::Count => None,
            PartialAggregateKind::Sum => words.kind.scale().and_then(|_| groups.sums(words)),
            fold => groups.extremes(words, fold == PartialAggregateKind::Min),
        };
        let Some((reduced, sizes)) = reduced.and_then(|reduced| Some((reduced, groups.sizes()?))) else {
            return Ok(false);
        };
        // A sum of integers may exceed their width.
        let kind = match words.kind.scale() {
            Some(scale) if self.fold == PartialAggregateKind::Sum => WordKind::Decimal(scale),
            _ => words.kind,
        };
        let present: Vec<u32> = (0..).zip(sizes).filter(|(_, size)| **size > 0).map(|(group, _)| group).collect();
        let of_present = |words: &[i64]| Vec::from_iter(present.iter().map(|group| words[*group as usize]));
        let values = ColumnVector::Words(WordColumn::new(kind, of_present(&reduced)));
        self.fold_values(&present, &values, Some(&of_present(sizes))).map(|()| true)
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
            let totals = &mut self.totals[..];
            let counts = &mut self.counts[..];
            for (row, (group, word)) in groups.iter().zip(&words.words).enumerate() {
                if !words.nulls.contains(row) {
                    totals[*group as usize] += i128::from(*word);
                    counts[*group as usize] = counts[*group as usize].wrapping_add(weight(row));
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

    pub fn counts(&self, groups: Range<usize>) -> ColumnVector {
        ColumnVector::Words(WordColumn::new(WordKind::Int8, self.counts[groups].to_vec()))
    }

    /// The [`PartialAggregates::value`] of each of `groups`.
    pub fn values(&self, groups: Range<usize>) -> Result<ColumnVector> {
        match self.sums_as_words(groups.clone()) {
            Some(sums) => Ok(ColumnVector::Words(sums)),
            None if self.fold == PartialAggregateKind::Count => Ok(ColumnVector::nulls(groups.len())),
            None => groups.map(|group| self.value(group)).collect(),
        }
    }

    /// The sums of `groups` as numerics, if each has one, and all are words of one scale.
    pub fn sums_as_words(&self, groups: Range<usize>) -> Option<WordColumn> {
        if !self.others.is_empty() || self.counts[groups.clone()].contains(&0) {
            return None;
        }
        let scale = self.scale?;
        let totals = &self.totals[groups];
        let fit = totals.iter().all(|total| i64::try_from(*total).is_ok());
        fit.then(|| WordColumn::new(WordKind::Decimal(scale), totals.iter().map(|total| *total as i64).collect()))
    }

    /// The count and the value of every group.
    pub fn columns(&self) -> Result<[ColumnVector; 2]> {
        let all = 0..self.counts.len();
        Ok([self.counts(all.clone()), self.values(all)?])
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
