//! Reading a span: memtables and tables, merged, newest versions only.

use super::table::Table;
use super::version::Run;
use super::{Layers, OpenView};
use crate::engine::Pair;
use crate::sorted::{Merge, Source, directed};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use lsm_tree::merge::BoxedIterator;
use std::sync::Arc;

/// One batch's write of a key.
pub(super) struct Written {
    pub(super) batch: u64,
    /// `None` if it deleted the key.
    pub(super) value: Option<Bytes>,
}

/// Merges the sources, keeping the newest version of each key.
pub(super) fn newest(sources: Vec<Source<'static, Written>>, reverse: bool) -> Merge<'static, Written> {
    Merge::new(sources, reverse, |kept, other| {
        if other.batch > kept.batch {
            *kept = other;
        }
    })
}

/// The pairs of a span as of a view, in one direction.
pub(super) struct Scan {
    entries: Merge<'static, Written>,
    /// Keeps the versions alive that the scan has not reached, unless the caller holds a view.
    _view: Option<OpenView>,
}

impl Scan {
    /// The pairs as of `batch`. `span` is not empty.
    pub(super) fn new(layers: &Layers, batch: u64, keyspace: Keyspace, span: &Span, reverse: bool) -> Scan {
        let memtables = layers.sealed.iter().chain([&layers.active]);
        let memtables = memtables.flat_map(|memtable| memtable.sources(keyspace, span, reverse, batch));
        let tables = layers.tables.runs(keyspace, span).into_iter().map(|run| tables(run, reverse));
        Scan { entries: newest(memtables.chain(tables).collect(), reverse), _view: None }
    }

    /// Attaches the view that the scan needs.
    pub(super) fn holding(self, view: OpenView) -> Scan {
        Scan { _view: Some(view), ..self }
    }
}

impl Iterator for Scan {
    type Item = Result<Pair, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.entries.next()? {
                Ok((_, Written { value: None, .. })) => {}
                Ok((key, Written { value: Some(value), .. })) => return Some(Ok((key, value))),
                Err(error) => return Some(Err(error)),
            }
        }
    }
}

/// Reads tables in sequence, opening each when the scan reaches it.
fn tables(run: Run, reverse: bool) -> Source<'static, Written> {
    let mut rest = directed(run.into_iter(), reverse);
    // The iterator keeps its table, whose file is removed when the last reference is dropped.
    let mut current: Option<(BoxedIterator<'static>, Arc<Table>, Vec<u8>)> = None;
    Box::new(std::iter::from_fn(move || {
        loop {
            if let Some((entries, table, end)) = &mut current
                && let Some(entry) = if reverse { entries.next_back() } else { entries.next() }
                && !entry.as_ref().is_ok_and(|entry| *entry.key.user_key >= **end)
            {
                return Some(entry.map_err(|error| table.error(error)).map(|entry| {
                    let value = (!entry.is_tombstone()).then(|| entry.value.into());
                    (entry.key.user_key.into(), Written { batch: entry.key.seqno, value })
                }));
            }
            current = rest.next().map(|(table, span)| (table.range(&span, reverse), table, span.end));
            current.as_ref()?;
        }
    }))
}
