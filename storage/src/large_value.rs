//! Large values in the engine. [`quorate_base::large_value`] has their layout, and this module finds those that no row needs.

pub use quorate_base::large_value::{LargeRow, LargeValue, LargeValueRef, head, references};

use crate::engine::EngineView;
use crate::keys::{escape_terminated, unescape_terminated};
use crate::{Error, Keyspace, Span};
use std::collections::BTreeSet;

/// The bytes in front of the row in a version of Data (ID and kind), and of History (kind).
pub(crate) const DATA_HEADER_BYTES: usize = 9;
const HISTORY_HEADER_BYTES: usize = 1;

/// Visits the keys in [`Keyspace::Values`] that belong to rows of `span`, and to which no version refers.
///
/// # Errors
/// Any error of the view or of `visit`.
pub fn visit_orphans(
    view: &dyn EngineView,
    span: &Span,
    visit: &mut dyn FnMut(&[u8]) -> Result<(), Error>,
) -> Result<(), Error> {
    let mut row_key = Vec::new();
    let mut referenced = BTreeSet::new();
    for pair in view.scan(Keyspace::Values, &span.in_keyspace(Keyspace::Values)) {
        let (key, _) = pair?;
        if let Some((owner, _)) = unescape_terminated(&key).filter(|(owner, _)| *owner != row_key) {
            referenced = referenced_keys(view, &owner)?;
            row_key = owner;
        }
        if !referenced.contains(&*key) {
            visit(&key)?;
        }
    }
    Ok(())
}

/// The keys of the values to which the versions of a row refer.
fn referenced_keys(view: &dyn EngineView, row_key: &[u8]) -> Result<BTreeSet<Vec<u8>>, Error> {
    let mut keys = BTreeSet::new();
    let mut add = |row: Option<&[u8]>| keys.extend(references(row.unwrap_or_default()).map(|it| it.key(row_key)));
    add(view.get(Keyspace::Data, row_key)?.unwrap_or_default().get(DATA_HEADER_BYTES..));
    for pair in view.scan(Keyspace::History, &Span::prefix(&escape_terminated(row_key))) {
        add(pair?.1.get(HISTORY_HEADER_BYTES..));
    }
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::MemoryEngine;
    use crate::keys::escape_with_suffix;
    use crate::{Engine, Op};

    fn reference(column: u32) -> LargeValueRef {
        LargeValueRef { column, length: 2, token: 9 }
    }

    #[test]
    fn the_head_stays_the_same_whatever_is_attached() {
        let written = LargeRow::encode(b"row", &[(reference(1), None), (reference(4), Some(b"cd"))]);
        let whole = LargeRow::parse(&written).unwrap().with_values(|_| Some(b"ab"));
        assert_eq!(whole, [head(&written), b"\0\0\0\x01ab\0\0\0\x04cd"].concat());
        let valid_cuts = (0..whole.len()).filter(|end| LargeRow::parse(&whole[..*end]).is_some());
        assert_eq!(Vec::from_iter(valid_cuts), [48, 54]);
    }

    #[test]
    fn a_value_without_a_version_is_an_orphan() {
        let engine = MemoryEngine::default();
        let put = |keyspace, key, value| engine.write(vec![Op::Put { keyspace, key, value }]).unwrap();
        let version = |header, column| [vec![1; header], LargeRow::encode(b"", &[(reference(column), None)])].concat();
        put(Keyspace::Data, b"k".into(), version(DATA_HEADER_BYTES, 1));
        put(Keyspace::History, escape_with_suffix(b"k", &[0; 8]), version(HISTORY_HEADER_BYTES, 2));
        let keys = [(b"k", 1), (b"k", 2), (b"k", 3), (b"l", 1)].map(|(row, column)| reference(column).key(row));
        keys.iter().for_each(|key| put(Keyspace::Values, key.clone(), b"ab".into()));
        let mut orphans = Vec::new();
        let mut note = |key: &[u8]| {
            orphans.push(key.to_vec());
            Ok(())
        };
        visit_orphans(engine.view().as_ref(), &Span::all(), &mut note).unwrap();
        assert_eq!(orphans, keys[2..]);
    }
}
