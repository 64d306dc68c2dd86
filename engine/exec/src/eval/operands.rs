//! Memory for the values that an expression holds while it computes others.
//!
//! A builder returns its memory when its value is done. From then on the value is charged here, until the expression around it
//! is done in turn, so that many large operands cannot add up unseen.

use quorate_types::Value;
use quorate_types::budget::{ValueBudget, charged_bytes};
use quorate_types::error::Result;
use std::cell::{Cell, RefCell};

/// Smaller operands are not charged: their total is bounded by the length of the statement.
pub(crate) const MIN_CHARGED_BYTES: usize = 1 << 10;

#[derive(Default)]
pub(crate) struct OperandMemory {
    budget: RefCell<ValueBudget>,
    /// Expressions under evaluation.
    depth: Cell<usize>,
}

impl OperandMemory {
    /// Runs `work`, and releases the values that were computed for it.
    #[inline]
    pub fn scoped<T>(&self, work: impl FnOnce() -> T) -> T {
        let (depth, before) = (self.depth.get(), self.budget.borrow().used());
        self.depth.set(depth + 1);
        let result = work();
        self.depth.set(depth);
        let mut budget = self.budget.borrow_mut();
        if budget.used() > before {
            budget.shrink_to(before);
        }
        result
    }

    /// Charges a computed value. A top-level result only has to fit, since operators charge the values that they keep.
    #[inline]
    pub fn charge(&self, value: &Value) -> Result<()> {
        match charged_bytes(value)? {
            bytes if bytes < MIN_CHARGED_BYTES => quorate_types::interrupt::spend(1 + bytes / 16),
            bytes if self.depth.get() == 0 => ValueBudget::of(bytes).map(drop),
            bytes => self.budget.borrow_mut().grow(bytes),
        }
    }
}

/// Refuses a result row that would not fit once it is written out: its columns may all share one large value.
pub(crate) fn check_row_size(row: &[Value]) -> Result<()> {
    let mut large = 0usize;
    for value in row {
        let bytes = charged_bytes(value)?;
        if bytes >= MIN_CHARGED_BYTES {
            large = large.saturating_add(bytes);
        }
    }
    if large == 0 { Ok(()) } else { ValueBudget::of(large).map(drop) }
}
