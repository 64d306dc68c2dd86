//! Reading a span: memtables and tables, merged, newest versions only.

use super::cursor::MergeInputEntry;
use super::table::{ReverseCursor, TableCursor};
use super::version::TableRun;
use super::{Layers, OpenView};
use crate::engine::Pair;
use crate::sorted::{MergeIter, MergeSource};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;

/// One batch's write of a key.
pub(super) struct VersionedWrite {
    pub(super) batch: u64,
    /// `None` if it deleted the key.
    pub(super) value: Option<Bytes>,
}

/// Merges the sources, keeping the newest version of each key.
pub(super) fn merge_newest(
    sources: Vec<MergeSource<'static, VersionedWrite>>,
    reverse: bool,
) -> MergeIter<'static, VersionedWrite> {
    MergeIter::new(sources, reverse, |kept, other| {
        if other.batch > kept.batch {
            *kept = other;
        }
    })
}

/// The newest entries of `span`, which is not empty, as of `batch`; deletions are among them.
pub(super) fn entries(
    layers: &Layers,
    batch: u64,
    keyspace: Keyspace,
    span: &Span,
    reverse: bool,
) -> MergeIter<'static, VersionedWrite> {
    let memtables = layers.sealed.iter().chain([&layers.active]);
    let memtables = memtables.flat_map(|memtable| memtable.sources(keyspace, span, reverse, batch));
    let tables = layers.tables.runs(keyspace, span).into_iter().map(|run| table_run_source(run, reverse));
    merge_newest(memtables.chain(tables).collect(), reverse)
}

/// The pairs of a span as of a view, in one direction.
pub(super) struct SpanScan {
    entries: MergeIter<'static, VersionedWrite>,
    /// Keeps the versions alive that the scan has not reached, unless the caller holds a view.
    _view: Option<OpenView>,
}

impl SpanScan {
    /// The pairs as of `batch`. `span` is not empty.
    pub(super) fn new(layers: &Layers, batch: u64, keyspace: Keyspace, span: &Span, reverse: bool) -> SpanScan {
        SpanScan { entries: entries(layers, batch, keyspace, span, reverse), _view: None }
    }

    /// Attaches the view that the scan needs.
    pub(super) fn with_view(self, view: OpenView) -> SpanScan {
        SpanScan { _view: Some(view), ..self }
    }
}

impl Iterator for SpanScan {
    type Item = Result<Pair, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.entries.next()? {
                Ok((_, VersionedWrite { value: None, .. })) => {}
                Ok((key, VersionedWrite { value: Some(value), .. })) => return Some(Ok((key, value))),
                Err(error) => return Some(Err(error)),
            }
        }
    }
}

/// Reads tables in sequence, opening each when the scan reaches it.
fn table_run_source(run: TableRun, reverse: bool) -> MergeSource<'static, VersionedWrite> {
    if reverse {
        return Box::new(run.into_iter().rev().flat_map(|(table, span)| ReverseCursor::new(table, span)));
    }
    let (mut cursor, mut entry) = (TableCursor::new(run), MergeInputEntry::default());
    Box::new(std::iter::from_fn(move || {
        cursor.advance(&mut entry).map(|is| is.then(|| entry.to_owned_write())).transpose()
    }))
}
