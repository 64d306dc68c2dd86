//! Memory for single values that outlast an expression: variables, arguments, and operands that wait for a call.
//!
//! ```text
//!   f(doc) calls f(doc) calls f(doc)       three holds of one document, which is measured and charged once
//!   row := (1, 'a', list)                  a row is held field by field, so a new row around the same list is free
//! ```
//! Large values are reference-counted, and a session tracks those that it holds by address.
//!
//! A hold should be dropped with its value. Until it is, a new value at the same address is charged at the old one's size.

use crate::memory::{SessionMemory, heap_address};
use parking_lot::Mutex;
use quorate_types::Value;
use quorate_types::budget::{charged_bytes, check_size};
use quorate_types::error::Result;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Values below this many bytes need no hold.
pub(crate) const MIN_HELD_BYTES: usize = 256;
const MEMORY_CHARGE_LABEL: &str = "the variables of routines";

/// The large values that a session holds, by address. The lock is held for one look-up.
#[derive(Debug, Default)]
pub(crate) struct HeldValues(Mutex<BTreeMap<usize, HeldValueEntry>>);

#[derive(Debug)]
struct HeldValueEntry {
    holds: usize,
    bytes: usize,
}

/// The charge for one value.
#[derive(Debug)]
pub struct ValueMemoryGuard {
    session: Arc<SessionMemory>,
    /// Bytes of the cells and the short fields of a row.
    own: usize,
    addresses: Vec<usize>,
}

/// The origin of a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ValueOrigin {
    Routine,
    /// The outermost statement. It accounts for the arrays and documents that it shares with a call; measuring them for
    /// each call would take longer than most calls.
    Statement,
}

impl SessionMemory {
    /// Charges a value until the result is dropped; 53200 if it does not fit.
    pub(crate) fn hold(self: &Arc<Self>, value: &Value, origin: ValueOrigin) -> Result<Option<ValueMemoryGuard>> {
        match value {
            Value::Record(fields) => self.hold_all(fields, origin),
            _ => self.hold_all(std::slice::from_ref(value), origin),
        }
    }

    /// Charges the values of a row.
    pub(crate) fn hold_all(
        self: &Arc<Self>,
        values: &[Value],
        origin: ValueOrigin,
    ) -> Result<Option<ValueMemoryGuard>> {
        let (mut own, mut large) = (0, 0);
        for value in values {
            match heap_address(value) {
                Some(_) => large += 1,
                None => own += value.size(),
            }
        }
        if own < MIN_HELD_BYTES && large == 0 {
            return Ok(None);
        }
        self.take(own, MEMORY_CHARGE_LABEL)?;
        let mut hold = ValueMemoryGuard { session: self.clone(), own, addresses: Vec::with_capacity(large) };
        for value in values {
            if let Some(address) = heap_address(value) {
                self.register_held_value(address, value, origin)?;
                hold.addresses.push(address);
            }
        }
        Ok(Some(hold))
    }

    fn register_held_value(&self, address: usize, value: &Value, origin: ValueOrigin) -> Result<()> {
        if let Some(entry) = self.held.0.lock().get_mut(&address) {
            entry.holds += 1;
            return Ok(());
        }
        let bytes = if origin == ValueOrigin::Statement && is_shared(value) { 0 } else { charged_bytes(value)? };
        self.take(bytes, MEMORY_CHARGE_LABEL)?;
        self.held.0.lock().insert(address, HeldValueEntry { holds: 1, bytes });
        Ok(())
    }

    /// Charges a held value for a change in place, before it is made.
    pub(crate) fn resize(&self, value: &Value, added: usize, removed: usize) -> Result<()> {
        let mut held = self.held.0.lock();
        let Some(entry) = heap_address(value).and_then(|address| held.get_mut(&address)) else { return Ok(()) };
        let bytes = (entry.bytes + added).saturating_sub(removed);
        check_size(bytes)?;
        match bytes.checked_sub(entry.bytes) {
            Some(more) => self.take(more, MEMORY_CHARGE_LABEL)?,
            None => self.release_bytes(entry.bytes - bytes),
        }
        entry.bytes = bytes;
        Ok(())
    }
}

impl Drop for ValueMemoryGuard {
    fn drop(&mut self) {
        let (mut held, mut bytes) = (self.session.held.0.lock(), self.own);
        for address in &self.addresses {
            let Some(entry) = held.get_mut(address) else { continue };
            entry.holds -= 1;
            if entry.holds == 0 {
                bytes += entry.bytes;
                held.remove(address);
            }
        }
        self.session.release_bytes(bytes);
    }
}

/// Whether an array, document or row has another holder.
pub(crate) fn is_shared(value: &Value) -> bool {
    match value {
        Value::Array(array) => Arc::strong_count(array) > 1,
        Value::Jsonb(json) => Arc::strong_count(json) > 1,
        Value::Record(fields) => Arc::strong_count(fields) > 1,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::QueryMemory;

    #[test]
    fn a_shared_value_is_charged_once_until_its_last_hold_ends() {
        let node = Arc::new(QueryMemory::default());
        node.set_limit(3 << 20);
        let session = node.new_session_account();
        let [one, other] = ["a", "b"].map(|letter| Value::text(letter.repeat(2 << 20)));
        let first = session.hold(&one, ValueOrigin::Routine).unwrap();
        let second = session.hold(&Value::Record([Value::Int4(1), one.clone()].into()), ValueOrigin::Routine).unwrap();
        drop(first);
        assert!(session.hold(&other, ValueOrigin::Routine).is_err());
        assert!(session.resize(&one, 2 << 20, 0).is_err());
        drop(second);
        assert!(session.hold(&other, ValueOrigin::Routine).unwrap().is_some());
        assert!(session.held.0.lock().is_empty());
    }
}
