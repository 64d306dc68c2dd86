//! Simulated damaged tables for the engine in memory, which behave like those of `lsm/damage.rs` on a disk.

use super::damage::{TableDamage, subtract_span};
use crate::{Error, Keyspace, Span};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// A table with one block that cannot be read.
#[derive(Clone, Debug)]
struct InjectedBadTable {
    table: TableDamage,
    /// The parts of the block that are not discarded.
    block: Vec<Span>,
    /// Shared with views, and with the engine after a crash.
    found: Arc<AtomicBool>,
}

/// All damaged tables of an engine, found or not.
#[derive(Clone, Debug, Default)]
pub(super) struct InjectedDamage(Vec<InjectedBadTable>);

/// The part of a bad block that a read reaches first.
pub(super) struct BadBlock {
    pub(super) keys: Span,
    found: Arc<AtomicBool>,
}

impl BadBlock {
    pub(super) fn read(self) -> Error {
        self.found.store(true, Ordering::Relaxed);
        Error::DamagedTable("a block in memory does not match its checksum".into())
    }
}

impl InjectedDamage {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add(&mut self, table: TableDamage, block: Span) {
        self.0.push(InjectedBadTable { table, block: vec![block], found: Arc::default() });
    }

    /// The first bad block that a scan of `span` reaches.
    pub(super) fn first(&self, keyspace: Keyspace, span: &Span, reverse: bool) -> Option<BadBlock> {
        let tables = self.0.iter().filter(|rotten| rotten.table.keyspace == keyspace);
        let blocks = tables.flat_map(|rotten| {
            let parts = rotten.block.iter().filter_map(|block| block.intersect(span));
            parts.map(|keys| BadBlock { keys, found: rotten.found.clone() })
        });
        if reverse {
            blocks.max_by(|one, other| one.keys.end.cmp(&other.keys.end))
        } else {
            blocks.min_by(|one, other| one.keys.start.cmp(&other.keys.start))
        }
    }

    pub(super) fn check(&self, keyspace: Keyspace, key: &[u8]) -> Result<(), Error> {
        if self.is_empty() {
            return Ok(());
        }
        self.first(keyspace, &Span::point(key), false).map_or(Ok(()), |block| Err(block.read()))
    }

    pub(super) fn discard(&mut self, keyspace: Keyspace, span: &Span) {
        for rotten in self.0.iter_mut().filter(|rotten| rotten.table.keyspace == keyspace && span.start < span.end) {
            rotten.table.spans = subtract_span(std::mem::take(&mut rotten.table.spans), span);
            rotten.block = subtract_span(std::mem::take(&mut rotten.block), span);
        }
        self.0.retain(|rotten| !rotten.table.spans.is_empty());
    }

    pub(super) fn mark_all_found(&self) {
        self.0.iter().for_each(|rotten| rotten.found.store(true, Ordering::Relaxed));
    }

    pub(super) fn found_damage(&self) -> Vec<TableDamage> {
        let found = self.0.iter().filter(|rotten| rotten.found.load(Ordering::Relaxed));
        found.map(|rotten| rotten.table.clone()).collect()
    }
}
