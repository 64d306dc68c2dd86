//! The memory of values that a statement computes.
//!
//! ```text
//!   ValueBudget   counts the bytes and the steps of one value under construction, and charges the session for them
//!   TextBuilder   a text on a budget
//!   ListBuilder   a list of values on a budget
//!   weight        the bytes that a finished value counts for
//! ```
//! Growing fails with 54000 beyond [`MAX_VALUE_BYTES`], with 53200 when the node's statements hold too much, and with 57014 when the
//! statement must end. A small value costs additions only.
//!
//! Invariant: code whose result may be more than a few times as large as its arguments grows it through this module.
//! Invariant: the text form of a value is at most a small multiple of its weight.

use crate::error::{Error, Result, SqlState};
use crate::{Array, Json, Numeric, Text, Type, TypeContext, Value, interrupt};
use std::fmt::Debug;
use std::sync::Arc;

/// The largest value, as in PostgreSQL.
pub const MAX_VALUE_BYTES: usize = 1 << 30;
/// The unit in which the session is charged. Smaller values are free.
pub const CHARGE_UNIT_BYTES: usize = 64 << 10;
/// Bytes that are copied in the time of one step.
const BYTES_PER_WORK_STEP: usize = 16;
/// Bytes of a text that are worked on between two checks.
const CANCEL_CHECK_CHUNK_BYTES: usize = 8 << 10;

/// The first allocation of a text under construction.
const MIN_TEXT_CAPACITY: usize = 64;

/// The memory of a session.
pub trait MemoryAccount: Debug + Send + Sync {
    /// `purpose` completes "out of memory for ...".
    fn charge_for(&self, bytes: usize, purpose: &str) -> Result<()>;
    fn refund(&self, bytes: usize);
}

/// Bytes that are charged to the running statement's session until the budget is dropped.
#[derive(Debug, Default)]
pub struct ValueBudget {
    used: usize,
    charged: usize,
    account: Option<Arc<dyn MemoryAccount>>,
}

impl ValueBudget {
    /// A budget that holds `bytes` already.
    pub fn of(bytes: usize) -> Result<ValueBudget> {
        let mut budget = ValueBudget::default();
        budget.grow(bytes)?;
        Ok(budget)
    }

    pub fn used(&self) -> usize {
        self.used
    }

    /// Takes `bytes` more, before they are allocated.
    #[inline]
    pub fn grow(&mut self, bytes: usize) -> Result<()> {
        let used = self.used.saturating_add(bytes);
        if used >= self.charged + CHARGE_UNIT_BYTES {
            self.charge(used)?;
        }
        self.used = used;
        interrupt::spend(1 + bytes / BYTES_PER_WORK_STEP)
    }

    /// Grows to `bytes` in all, unless it has as many.
    pub fn reach(&mut self, bytes: usize) -> Result<()> {
        self.grow(bytes.saturating_sub(self.used))
    }

    /// Releases all but `bytes`.
    pub fn shrink_to(&mut self, bytes: usize) {
        self.used = self.used.min(bytes);
        if let Some(account) = &self.account
            && self.charged > self.used
        {
            account.refund(self.charged - self.used);
        }
        self.charged = self.charged.min(self.used);
    }

    #[cold]
    fn charge(&mut self, used: usize) -> Result<()> {
        check_size(used)?;
        if self.charged == 0 {
            self.account = interrupt::current_memory_account();
        }
        if let Some(account) = &self.account {
            account.charge_for(used - self.charged, "computed values")?;
        }
        self.charged = used;
        Ok(())
    }
}

impl Drop for ValueBudget {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

/// Refuses a value of this many bytes if it is beyond [`MAX_VALUE_BYTES`].
pub fn check_size(bytes: usize) -> Result<()> {
    if bytes <= MAX_VALUE_BYTES {
        return Ok(());
    }
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "requested length too large")
        .with_detail("A value may take at most 1 GiB."))
}

/// The bytes of a value outside its own cell. A shared part counts each time that it occurs, as it does in the text form.
#[inline]
pub fn charged_bytes(value: &Value) -> Result<usize> {
    charged_bytes_at_depth(value, 0)
}

/// The text form doubles quotes once for each of the `depth` rows and arrays around a value.
fn charged_bytes_at_depth(value: &Value, depth: u32) -> Result<usize> {
    let quoted = |quotes: usize| quotes.saturating_mul(1 << depth.min(32));
    let list = |values: &[Value]| {
        values.iter().try_fold(quoted(2), |sum, value| {
            let sum = sum.saturating_add(size_of::<Value>()).saturating_add(charged_bytes_at_depth(value, depth + 1)?);
            check_size(sum).and(interrupt::spend(1)).map(|()| sum)
        })
    };
    Ok(match value {
        Value::Array(array) if depth < 4 && array.element_type().type_len() > 0 => size_of_val(array.values()),
        Value::Array(array) => list(array.values())?,
        Value::Record(fields) => crate::stack::with_enough_stack(|| list(fields))?,
        Value::Text(text) | Value::Bpchar(text) | Value::Json(text) if depth > 2 => {
            text.len().saturating_add(quoted(2 + text.matches(['"', '\\']).count()))
        }
        Value::Text(text) | Value::Bpchar(text) | Value::Json(text) => text.len(),
        Value::Bytea(bytes) => bytes.len().saturating_add(quoted(1)),
        Value::Numeric(number) => numeric_charged_bytes(number),
        Value::Jsonb(json) => json_charged_bytes(json)?.saturating_mul(1 << depth.saturating_sub(4).min(32)),
        _ if depth > 4 => quoted(2),
        _ => 0,
    })
}

/// A short number may have thousands of zeros after its point.
pub fn numeric_charged_bytes(number: &Numeric) -> usize {
    number.heap_size() + usize::from(number.scale()).saturating_sub(size_of::<Value>())
}

/// The bytes of a document outside its own cell.
pub fn json_charged_bytes(json: &Json) -> Result<usize> {
    let cell = size_of::<Json>();
    interrupt::spend(1)?;
    match json {
        Json::Null | Json::Bool(_) => Ok(0),
        Json::String(text) => Ok(text.len()),
        Json::Number(number) => Ok(numeric_charged_bytes(number)),
        Json::Array(elements) => elements.iter().try_fold(0, |sum, json| Ok(sum + cell + json_charged_bytes(json)?)),
        Json::Object(pairs) => {
            pairs.iter().try_fold(0, |sum, (key, json)| Ok(sum + 2 * cell + key.len() + json_charged_bytes(json)?))
        }
    }
}

/// A text in pieces that are short enough to go through without a check for a cancel.
pub fn interruptible_chunks(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (piece, rest) = text.split_at(text.floor_char_boundary(CANCEL_CHECK_CHUNK_BYTES));
        text = rest;
        (!piece.is_empty()).then_some(piece)
    })
}

/// A text under construction.
#[derive(Debug, Default)]
pub struct TextBuilder {
    text: String,
    budget: ValueBudget,
}

impl TextBuilder {
    pub fn as_str(&self) -> &str {
        &self.text
    }

    pub fn push(&mut self, text: &str) -> Result<()> {
        self.budget.reach(self.text.len() + text.len())?;
        self.make_room(text.len());
        self.text.push_str(text);
        Ok(())
    }

    /// Most texts fit into the first allocation.
    fn make_room(&mut self, bytes: usize) {
        if self.text.capacity() == 0 {
            self.text = String::with_capacity(bytes.max(MIN_TEXT_CAPACITY));
        }
    }

    /// Appends a text `count` times.
    pub fn repeat(&mut self, text: &str, count: usize) -> Result<()> {
        let (start, bytes) = (self.text.len(), text.len().saturating_mul(count));
        self.budget.reach(start.saturating_add(bytes))?;
        self.text.reserve(bytes);
        self.text.push_str(&text[..text.len().min(bytes)]);
        while let done = self.text.len() - start
            && done < bytes
        {
            let more = done.min(bytes - done).min(text.len() * CHARGE_UNIT_BYTES.div_ceil(text.len()));
            interrupt::spend(more / BYTES_PER_WORK_STEP)?;
            self.text.extend_from_within(start..start + more);
        }
        Ok(())
    }

    /// Appends the result of code that cannot fail and writes a small multiple of `weight` bytes at most.
    pub fn write(&mut self, weight: usize, write: impl FnOnce(&mut String)) -> Result<()> {
        self.budget.reach(self.text.len().saturating_add(weight))?;
        self.make_room(0);
        interrupt::run_abortable(|| write(&mut self.text))?;
        self.budget.shrink_to(self.text.len());
        self.budget.reach(self.text.len())
    }

    /// Appends a text that `change` rewrites piece by piece.
    pub fn push_changed(&mut self, text: &str, mut change: impl FnMut(&str, &mut String)) -> Result<()> {
        interruptible_chunks(text).try_for_each(|piece| self.write(piece.len(), |out| change(piece, out)))
    }

    /// Appends the text form of a value.
    pub fn push_value(&mut self, value: &Value, ty: &Type, types: &TypeContext) -> Result<()> {
        match value {
            Value::Text(text) | Value::Json(text) if ty.form().is_none() => self.push(text),
            _ => self.write(charged_bytes(value)?, |out| value.write_text(ty, types, out)),
        }
    }

    pub fn into_string(self) -> String {
        self.text
    }

    pub fn finish(self) -> Value {
        Value::Text(Text::from(self.text))
    }
}

/// The text form of a value, on a budget.
pub fn to_text_within_budget(value: &Value, ty: &Type, types: &TypeContext) -> Result<String> {
    let mut out = TextBuilder::default();
    out.push_value(value, ty, types)?;
    Ok(out.into_string())
}

/// A list of values under construction.
#[derive(Debug, Default)]
pub struct ListBuilder {
    values: Vec<Value>,
    budget: ValueBudget,
}

impl ListBuilder {
    /// Collects values, up to the first error.
    pub fn collect(values: impl IntoIterator<Item = Result<Value>>) -> Result<ListBuilder> {
        let mut list = ListBuilder::default();
        values.into_iter().try_for_each(|value| list.push(value?))?;
        Ok(list)
    }

    pub fn values(&self) -> &[Value] {
        &self.values
    }

    pub fn push(&mut self, value: Value) -> Result<()> {
        self.budget.grow(size_of::<Value>() + charged_bytes(&value)?)?;
        self.values.push(value);
        Ok(())
    }

    pub fn extend(&mut self, values: &[Value]) -> Result<()> {
        values.iter().try_for_each(|value| self.push(value.clone()))
    }

    /// Appends a value `count` times.
    pub fn repeat(&mut self, value: &Value, count: usize) -> Result<()> {
        self.budget.grow((size_of::<Value>() + charged_bytes(value)?).saturating_mul(count))?;
        self.values.reserve(count);
        for _ in 0..count {
            interrupt::spend(1)?;
            self.values.push(value.clone());
        }
        Ok(())
    }

    pub fn into_values(self) -> Vec<Value> {
        self.values
    }

    /// The values with the budget that holds them, for a caller that keeps them.
    pub fn into_parts(self) -> (Vec<Value>, ValueBudget) {
        (self.values, self.budget)
    }

    /// An array of one dimension.
    pub fn finish(self, element: Type) -> Value {
        Value::Array(Arc::new(Array::new(element, self.values)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_refused_before_they_are_allocated() {
        let is_refused = |result: Result<()>| result.unwrap_err().is(SqlState::PROGRAM_LIMIT_EXCEEDED);
        assert!(is_refused(TextBuilder::default().repeat("ab", usize::MAX)));
        assert!(is_refused(ListBuilder::default().repeat(&Value::text("x".repeat(100_000)), 100_000)));
        let mut text = TextBuilder::default();
        text.repeat("äb", 50_001).unwrap();
        assert_eq!(text.as_str(), "äb".repeat(50_001));
        assert_eq!(interruptible_chunks(text.as_str()).collect::<String>(), text.as_str());
    }

    #[test]
    fn the_weight_of_nested_rows_follows_their_quotes() {
        let mut row = Value::text("\"");
        for _ in 0..16 {
            row = Value::Record([row].into());
            assert!(row.to_text(&TypeContext::default()).len() <= 4 * charged_bytes(&row).unwrap());
        }
    }
}
