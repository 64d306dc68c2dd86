//! The rows of one partition by position, and its groups of peers, stored in two bits per row.

use super::{Env, is_not_distinct};
use crate::spill::RowBuffer;
use quorate_planner::plan::{Expr, Window};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use std::ops::Range;

const BITS_PER_WORD: usize = u64::BITS as usize;

/// The rows of a partition in their order.
pub struct WindowPartition<'r> {
    pub rows: &'r RowBuffer,
    /// For each 64 rows: a bit for those that begin a group of peers, and the number of groups that begin before them.
    words: Vec<(u64, usize)>,
    /// The number of groups.
    pub groups: usize,
}

impl<'r> WindowPartition<'r> {
    pub async fn new(window: &Window, rows: &'r RowBuffer, env: &mut Env) -> Result<WindowPartition<'r>> {
        let mut partition =
            WindowPartition { rows, words: Vec::with_capacity(rows.count().div_ceil(BITS_PER_WORD)), groups: 0 };
        let mut last = vec![Value::Null; window.order.len()];
        for place in 0..rows.count() {
            interrupt::spend_and_yield(1).await?;
            if place % BITS_PER_WORD == 0 {
                partition.words.push((0, partition.groups));
            }
            let keys = window.order.iter().map(|key| &key.expr);
            if rows.with_row_at(place, |row| replace_keys(keys, row, &mut last, env))? || place == 0 {
                partition.words[place / BITS_PER_WORD].0 |= 1 << (place % BITS_PER_WORD);
                partition.groups += 1;
            }
        }
        Ok(partition)
    }

    /// The number of rows.
    pub fn count(&self) -> usize {
        self.rows.count()
    }

    /// The value of `expr` over the row at `place`.
    pub fn eval(&self, expr: &Expr, place: usize, env: &Env) -> Result<Value> {
        self.rows.with_row_at(place, |row| env.eval(expr, row))
    }

    /// The number of a row's group, from 0.
    pub fn peer_group_number(&self, place: usize) -> usize {
        let (bits, before) = self.words[place / BITS_PER_WORD];
        before + (bits << (BITS_PER_WORD - 1 - place % BITS_PER_WORD)).count_ones() as usize - 1
    }

    /// The first row of a group; past the last group, the number of rows.
    pub fn start(&self, group: usize) -> usize {
        if group >= self.groups {
            return self.count();
        }
        let word = self.words.partition_point(|(_, before)| *before <= group) - 1;
        let (bits, before) = self.words[word];
        word * BITS_PER_WORD + (before..group).fold(bits, |bits, _| bits & (bits - 1)).trailing_zeros() as usize
    }

    /// The peers of a row, itself among them.
    pub fn peers(&self, place: usize) -> Range<usize> {
        let (bits, bit) = (self.words[place / BITS_PER_WORD].0, place % BITS_PER_WORD);
        let start = match bits << (BITS_PER_WORD - 1 - bit) {
            0 => self.start(self.peer_group_number(place)),
            up_to => place - up_to.leading_zeros() as usize,
        };
        let end = match bits >> bit >> 1 {
            0 => self.start(self.peer_group_number(place) + 1),
            behind => place + 1 + behind.trailing_zeros() as usize,
        };
        start..end
    }
}

/// Sets `last` to the values of `keys` over `row`. Returns whether any of them has changed.
pub fn replace_keys<'e>(
    keys: impl Iterator<Item = &'e Expr>,
    row: &[Value],
    last: &mut [Value],
    env: &Env,
) -> Result<bool> {
    let mut has_changed = false;
    for (key, last) in keys.zip(last) {
        let value = env.eval_borrowed(key, row)?;
        if !is_not_distinct(&value, last) {
            (*last, has_changed) = (value.into_owned(), true);
        }
    }
    Ok(has_changed)
}

/// The first of `places` for which `comes_before` fails. The search widens from `near`, so that it reads few blocks if the rows
/// are on disk.
pub fn gallop_partition_point(
    places: Range<usize>,
    near: usize,
    comes_before: impl Fn(usize) -> Result<bool>,
) -> Result<usize> {
    let Range { start: mut low, end: mut high } = places;
    let (mut probe, mut step) = (near, 1);
    while low < high {
        if !(low..high).contains(&probe) {
            probe = if step == 1 { probe.clamp(low, high - 1) } else { low.midpoint(high) };
        }
        if comes_before(probe)? {
            (low, probe) = (probe + 1, probe.saturating_add(step));
        } else {
            (high, probe) = (probe, probe.wrapping_sub(step));
        }
        step = step.saturating_mul(2);
    }
    Ok(low)
}
