//! DISTINCT, UNION ALL, UNION, EXCEPT and INTERSECT. Rows count as equal if none of their values is distinct.
//!
//! A hash table counts the rows of the right side, and those already returned. When it exceeds its share of the memory,
//! its counts and all further rows are sorted on disk, and the same rule is applied to one key at a time.

use super::{Operator, non_empty_batch};
use crate::Row;
use crate::eval::Context;
use crate::hashed::{JoinTable, new_join_table};
use crate::memory::{HASH_ROW_OVERHEAD, MemoryCharge};
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::{RowSorter, SortedRows};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{Expr, SetOperation};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use std::sync::Arc;

const MEMORY_CHARGE_LABEL: &str = "distinct rows";
/// Growing the table hashes all its rows again, so it begins with room for its first batch, up to so many rows.
const MAX_RESERVED_ROWS: usize = 256;
/// Tags the number that is stored with a spilled row: with this bit it is a count, without it the row's position.
const SPILLED_COUNT_FLAG: u64 = 1;

/// State of a set operator.
pub struct SetOperator {
    tree: Arc<ProgramNode>,
    inputs: Vec<Operator>,
    current: usize,
    /// A selector has yet to choose the input.
    is_selecting: bool,
    /// The limit hint for the input that the selector chooses.
    expected: Option<usize>,
    /// The side whose rows are only counted, until it has been read.
    right: Option<Operator>,
    /// The rest of the batch in which the table exceeded its share. It is from the right side if that is still being
    /// read.
    rest: Vec<Row>,
    seen: JoinTable<usize>,
    last: Option<Vec<Value>>,
    memory: Option<MemoryCharge>,
    spilled: Option<SortedRows>,
}

/// Decides whether a row comes out. DISTINCT and UNION are an EXCEPT without a right side.
#[derive(Clone, Copy)]
struct SetOpRule {
    intersects: bool,
    all: bool,
}

impl SetOpRule {
    fn of(step: &ProgramOp) -> Option<SetOpRule> {
        match step {
            ProgramOp::Distinct(None) | ProgramOp::SetOp(SetOperation::Union, _) => {
                Some(SetOpRule { intersects: false, all: false })
            }
            ProgramOp::SetOp(operation, all) => {
                Some(SetOpRule { intersects: *operation == SetOperation::Intersect, all: *all })
            }
            _ => None,
        }
    }

    /// The count of equal right rows is used up by the left ones. Without ALL, a row comes out once: EXCEPT by adding it to the
    /// count, INTERSECT by taking all of it.
    fn should_emit(self, count: &mut usize) -> bool {
        let has_partner = *count > 0;
        *count = if self.all { count.saturating_sub(1) } else { usize::from(!self.intersects) };
        has_partner == self.intersects
    }
}

impl SetOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> SetOperator {
        let is_selecting = matches!(tree.step, ProgramOp::Append(Some(_)));
        let mut inputs: Vec<Operator> = tree.inputs.iter().take_while(|_| !is_selecting).map(Operator::new).collect();
        let has_right = matches!(tree.step, ProgramOp::SetOp(SetOperation::Except | SetOperation::Intersect, _));
        let right = if has_right { inputs.pop() } else { None };
        SetOperator {
            tree,
            inputs,
            current: 0,
            is_selecting,
            expected: None,
            right,
            rest: Vec::new(),
            seen: new_join_table(),
            last: None,
            memory: None,
            spilled: None,
        }
    }

    /// See `Operator::set_limit_hint`. The right side of EXCEPT and INTERSECT is read whole.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.expected = Some(rows);
        self.inputs.iter_mut().for_each(|input| input.set_limit_hint(rows));
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let rule = SetOpRule::of(&tree.step);
        loop {
            if let Some(rule) = rule.filter(|_| !self.rest.is_empty()) {
                self.spilled = Some(box_in_place(|| self.spill(rule, context)).await?);
            }
            if let Some(spilled) = &mut self.spilled {
                return spilled.next_batch().await;
            }
            if let Some(right) = &mut self.right {
                match right.next(context).await? {
                    Some(batch) => self.count_right_rows(batch, context)?,
                    None => self.right = None,
                }
                continue;
            }
            let Some(mut batch) = self.next_input(context).await? else {
                (self.seen, self.memory) = (new_join_table(), None);
                return Ok(None);
            };
            match (&tree.step, rule) {
                (ProgramOp::Distinct(Some(on)), _) => self.apply_distinct_on(on, &mut batch, context).await?,
                (_, Some(rule)) => batch = self.rows_to_emit(rule, batch, context)?,
                _ => {}
            }
            if let Some(rows) = non_empty_batch(batch) {
                return Ok(Some(rows));
            }
        }
    }

    async fn next_input(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        if let (ProgramOp::Append(Some(selector)), true) = (&self.tree.step, self.is_selecting) {
            let key = context.evaluate(&selector.key, &[]).await?;
            self.inputs = self.tree.inputs[selector.inputs_for(&key)].iter().map(Operator::new).collect();
            self.is_selecting = false;
            if let Some(rows) = self.expected {
                self.set_limit_hint(rows);
            }
        }
        while let Some(input) = self.inputs.get_mut(self.current) {
            if let Some(batch) = input.next(context).await? {
                return Ok(Some(batch));
            }
            self.current += 1;
        }
        Ok(None)
    }

    fn count_right_rows(&mut self, batch: Vec<Row>, context: &Context<'_>) -> Result<()> {
        for row in batch {
            if self.is_full() {
                self.rest.push(row);
                continue;
            }
            match self.seen.get_mut(&row) {
                Some(count) => *count += 1,
                None => self.remember(row, context)?,
            }
        }
        Ok(())
    }

    fn rows_to_emit(&mut self, rule: SetOpRule, batch: Vec<Row>, context: &Context<'_>) -> Result<Vec<Row>> {
        let mut passed = Vec::with_capacity(batch.len());
        if self.seen.is_empty() {
            self.seen.reserve(batch.len().min(MAX_RESERVED_ROWS));
        }
        for row in batch {
            let mut new = 0;
            if self.is_full() {
                self.rest.push(row);
            } else if rule.should_emit(self.seen.get_mut(&row).unwrap_or(&mut new)) {
                if new > 0 {
                    self.remember(row.clone(), context)?;
                }
                passed.push(row);
            }
        }
        Ok(passed)
    }

    fn is_full(&self) -> bool {
        !self.rest.is_empty() || self.memory.as_ref().is_some_and(MemoryCharge::must_spill)
    }

    fn remember(&mut self, row: Row, context: &Context<'_>) -> Result<()> {
        self.memory
            .get_or_insert_with(|| context.new_memory_charge(MEMORY_CHARGE_LABEL))
            .charge(&row, HASH_ROW_OVERHEAD)?;
        self.seen.insert(row, 1);
        Ok(())
    }

    /// All rows that have yet to come out. The sort is stable, so the counts of a key come before its rows.
    async fn spill(&mut self, rule: SetOpRule, context: &mut Context<'_>) -> Result<SortedRows> {
        let mut sorter = RowSorter::new(context.env, MEMORY_CHARGE_LABEL);
        // The sorter is charged only after the table is freed, so the table's iteration order has no effect.
        for (row, count) in std::mem::replace(&mut self.seen, new_join_table()) {
            interrupt::spend_and_yield(1).await?;
            sorter.push(&[&row[..]], (count as u64) << 1 | SPILLED_COUNT_FLAG, &[])?;
        }
        self.memory = None;
        let mut next = Some(std::mem::take(&mut self.rest));
        if let Some(mut right) = self.right.take() {
            while let Some(batch) = next {
                for row in batch {
                    sorter.push(&[&row[..]], 1 << 1 | SPILLED_COUNT_FLAG, &[])?;
                    sorter.spill_if_needed().await?;
                }
                next = right.next(context).await?;
            }
            next = Some(Vec::new());
        }
        let mut place = 0u64;
        while let Some(batch) = next {
            for row in batch {
                sorter.push(&[&row[..]], place << 1, &[&row[..]])?;
                sorter.spill_if_needed().await?;
                place += 1;
            }
            next = self.next_input(context).await?;
        }
        let (mut sorted, mut passed) = (sorter.finish().await?, RowSorter::new(context.env, MEMORY_CHARGE_LABEL));
        while let Some(key) = sorted.key().map(<[u8]>::to_vec) {
            let mut count = 0;
            while let Some((number, row)) = sorted.take(&key).await? {
                if number & SPILLED_COUNT_FLAG != 0 {
                    count += (number >> 1) as usize;
                } else if rule.should_emit(&mut count) {
                    passed.push_at(number, &row).await?;
                }
            }
        }
        passed.finish().await
    }

    /// DISTINCT ON: the input is sorted by the expressions.
    async fn apply_distinct_on(&mut self, on: &[Expr], batch: &mut Vec<Row>, context: &mut Context<'_>) -> Result<()> {
        let mut kept = Vec::new();
        for row in batch.drain(..) {
            let values = context.evaluate(on, &row).await?;
            if self.last.as_ref() != Some(&values) {
                self.last = Some(values);
                kept.push(row);
            }
        }
        *batch = kept;
        Ok(())
    }
}
