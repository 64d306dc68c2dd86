//! Deletes the data of a range.

use crate::{Engine, Error, Keyspace, Span};

/// Deletes every key of `span` in all keyspaces that belong to ranges by key. Not atomic: the caller marks the span as
/// unfinished before.
pub(crate) fn delete_data(engine: &dyn Engine, span: &Span) -> Result<(), Error> {
    Keyspace::RANGE_KEYED.into_iter().try_for_each(|keyspace| engine.discard(keyspace, &span.in_keyspace(keyspace)))
}

/// Deletes the versions of `span`. Data is deleted last, since the remains of a span are found by their keys there.
pub(crate) fn discard_versions(engine: &dyn Engine, span: &Span) -> Result<(), Error> {
    Keyspace::ROW_KEYSPACES
        .into_iter()
        .rev()
        .try_for_each(|keyspace| engine.discard(keyspace, &span.in_keyspace(keyspace)))
}
