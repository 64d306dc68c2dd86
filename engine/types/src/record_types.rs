//! The names and types of the fields of values whose declared type is `record`.
//!
//! A routine decides them as it returns, and a [`Value`] has no room for them. So the session keeps them beside the value, under the
//! address of its fields, which all copies of the value share.
//!
//! Invariant: an entry holds a weak reference to its fields, so no other record can get their address while the entry exists.

use crate::{RowType, Type, TypeContext, Value};
use parking_lot::Mutex;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

/// Entries that may be added before the next sweep, besides as many as survived the last.
const SWEEP_SLACK_ENTRIES: usize = 64;

/// The row types of a session's records.
#[derive(Debug, Default)]
pub struct RecordTypes(Mutex<RecordTypeEntries>);

#[derive(Debug, Default)]
struct RecordTypeEntries {
    by_address: BTreeMap<usize, (Weak<[Value]>, Arc<RowType>)>,
    /// The entries of dropped records are swept out when there are so many in all.
    sweep_at: usize,
}

impl RecordTypes {
    /// Remembers that a value has this type, if it is a row with known fields.
    pub fn note(&self, value: &Value, ty: &Type) {
        let (Value::Record(fields), Type::Row(row)) = (value, ty.base()) else { return };
        let mut entries = self.0.lock();
        if entries.by_address.len() >= entries.sweep_at {
            entries.by_address.retain(|_, (fields, _)| fields.strong_count() > 0);
            entries.sweep_at = 2 * entries.by_address.len() + SWEEP_SLACK_ENTRIES;
        }
        entries.by_address.insert(fields.as_ptr().addr(), (Arc::downgrade(fields), row.clone()));
    }

    fn get(&self, fields: &[Value]) -> Option<Arc<RowType>> {
        self.0.lock().by_address.get(&fields.as_ptr().addr()).map(|(_, row)| row.clone())
    }
}

/// The type of the row with these fields: the declared one, unless that is `record` and the session knows more.
pub fn row_type<'t>(fields: &[Value], declared: &'t Type, context: &TypeContext) -> Cow<'t, Type> {
    if matches!(declared.base(), Type::Row(_)) {
        return Cow::Borrowed(declared);
    }
    let noted = context.names.as_ref().and_then(|names| names.record_types()?.get(fields));
    noted.map_or(Cow::Borrowed(declared), |row| Cow::Owned(Type::Row(row)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_live_records_keep_their_entries() {
        let row = Arc::new(RowType { table: None, oids: None, fields: vec![("id".to_owned(), Type::Int4)] });
        let (types, kept) = (RecordTypes::default(), Arc::<[Value]>::from([Value::Int4(1)]));
        types.note(&Value::Record(kept.clone()), &Type::Row(row.clone()));
        for number in 0..1_000 {
            types.note(&Value::Record([Value::Int4(number)].into()), &Type::Row(row.clone()));
        }
        assert!(types.0.lock().by_address.len() <= 2 + SWEEP_SLACK_ENTRIES);
        assert_eq!(types.get(&kept), Some(row));
        assert_eq!(types.get(&[Value::Int4(1)]), None);
    }
}
