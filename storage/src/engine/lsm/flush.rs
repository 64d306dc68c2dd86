//! Writes tables from memory: flushes memtables, ingests sorted runs, and discards whole spans.
//!
//! A flush writes one table per keyspace (more if it is large) and adds them in one edit, together with the last batch
//! that they hold. Until that edit is durable they do not count, so a crash leaves all keyspaces at the same batch.
//!
//! A span is not written while it is ingested or discarded. So after one flush no memtable holds any of its keys, and
//! the writer pauses only for the edit of an ingest, so that no dead span grows over the new keys.

use super::inventory::InventoryEdit;
use super::memtable::Memtable;
use super::scan::VersionedWrite;
use super::table::TableSeriesWriter;
use super::version::Version;
use super::{LsmEngine, NewTable, Table};
use crate::engine::dead_spans::{BulkLoadSeedPicker, DeadSpanEditor};
use crate::engine::{Batches, EngineTask, MAX_KEY_BYTES, Op};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use lsm_tree::{InternalValue, ValueType};
use parking_lot::{Mutex, MutexGuard};
use std::sync::Arc;
use std::sync::atomic::Ordering;

impl LsmEngine {
    /// Writes the sealed memtable out; `false` if there is none.
    pub(super) fn flush(&self) -> Result<bool, Error> {
        self.flush_sealed(&self.flushing.lock(), false)
    }

    /// Like [`LsmEngine::flush`]. With `may_divide`, two threads write the tables, and a large memtable is cut in halves
    /// for them. That suits a persist, for which a close or a snapshot waits. Other flushes leave the second core to
    /// statements, and their halves might be too small for the last level.
    pub(super) fn flush_sealed(&self, _flushing: &MutexGuard<'_, ()>, may_divide: bool) -> Result<bool, Error> {
        self.check_not_failed()?;
        let layers = self.layers();
        let Some(memtable) = layers.sealed.clone() else { return Ok(false) };
        // Remove unused files first: leftovers of an earlier start may be filling the disk.
        self.tables.remove_unused().map_err(|error| self.fail(error))?;
        let is_divided = may_divide && self.pace.has_worker(EngineTask::Flush);
        let new =
            self.write_memtable_tables(&memtable, &layers.tables, is_divided).map_err(|error| self.fail(error))?;
        let (edit, tables) = edit_adding_tables(new, memtable.newest_batch());
        self.install(&[], edit, tables, |layers| {
            layers.sealed = None;
            self.pace.on_flush_finished();
        })?;
        self.store_dead_spans(&memtable);
        Ok(true)
    }

    fn write_memtable_tables(
        &self,
        memtable: &Arc<Memtable>,
        below: &Version,
        is_divided: bool,
    ) -> Result<Vec<NewTable>, Error> {
        let all = Span::new([], vec![u8::MAX; MAX_KEY_BYTES + 1]);
        let mut parts = Vec::from_iter(Keyspace::ALL.map(|keyspace| (keyspace, all.clone())));
        let is_halved = is_divided && memtable.written_bytes() >= 4 * self.sizes.small;
        if is_halved && let Some(median) = memtable.samples.median(Keyspace::Data).filter(|key| !key.is_empty()) {
            parts.retain(|(keyspace, _)| *keyspace != Keyspace::Data);
            let halves = [Span::new(all.start, &*median), Span::new(&*median, all.end)];
            parts.splice(..0, halves.map(|half| (Keyspace::Data, half)));
        }
        let parts = Mutex::new(parts.into_iter());
        let work = || -> Result<Vec<NewTable>, Error> {
            let mut new = Vec::new();
            for (keyspace, span) in std::iter::from_fn(|| parts.lock().next()) {
                new.extend(self.write_part(memtable, below, keyspace, &span)?);
            }
            Ok(new)
        };
        std::thread::scope(|scope| {
            // If the system has no thread to spare, this one writes all parts.
            let helper = is_divided.then(|| std::thread::Builder::new().spawn_scoped(scope, work).ok()).flatten();
            let mut new = work()?;
            if let Some(helper) = helper {
                new.extend(helper.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?);
            }
            Ok(new)
        })
    }

    fn write_part(
        &self,
        memtable: &Arc<Memtable>,
        below: &Version,
        keyspace: Keyspace,
        span: &Span,
    ) -> Result<Vec<NewTable>, Error> {
        let mut series = TableSeriesWriter::new(&self.tables, keyspace, memtable.newest_batch());
        // A load gets tables of its own, which overlap no others and so are never compacted.
        let load = memtable.bulk_load_span(keyspace, self.sizes.small);
        let mut fences = load.into_iter().flat_map(|span| [span.start, span.end]).peekable();
        let mut step = 0;
        for entry in memtable.entries(keyspace, span) {
            let (key, VersionedWrite { batch, value }) = entry?;
            step += (key.len() + value.as_ref().map_or(0, Bytes::len)) as u64;
            if step >= self.sizes.step {
                self.pace.on_flush_progress(std::mem::take(&mut step));
            }
            while fences.next_if(|fence| **fence <= *key).is_some() {
                series.finish_current_table()?;
            }
            match value {
                Some(value) => series.add(InternalValue::from_components(key, value, batch, ValueType::Value))?,
                // Drop a deletion if no older table holds a value for it to hide.
                None if below.is_known_absent(keyspace, &key) => {}
                None => series.add(InternalValue::new_tombstone(key, batch))?,
            }
        }
        self.pace.on_flush_progress(step);
        series.finish()
    }

    /// Ingests ascending runs of writes, keyspace by keyspace, into spans that are empty.
    pub(super) fn ingest_runs(&self, batches: Batches<'_>) -> Result<(), Error> {
        let mut seeds = BulkLoadSeedPicker::default();
        let mut new = self.write_runs(batches, self.visible.load(Ordering::Acquire) + 1, &mut seeds)?;
        // A deletion in a memtable would hide what is in a table.
        let (batch, flushing) = self.flush_concurrently(false)?;
        new.iter_mut().for_each(|new| new.record.newest = batch);
        let rows = || new.iter().map(|new| &new.record).filter(|record| record.keyspace == Keyspace::Data);
        let ends = rows().next().zip(rows().next_back());
        let span = ends.map(|(first, last)| Span::new(first.smallest.clone(), Span::point(&last.greatest).end));
        let (edit, tables) = edit_adding_tables(new, batch);
        let mut editor = DeadSpanEditor::new(self);
        span.iter().for_each(|span| editor.before_load(span));
        self.install(&[], edit, tables, |_| {})?;
        editor.finish();
        drop(flushing);
        span.iter().for_each(|span| self.evict_cached_values(span));
        seeds.grow(self);
        Ok(())
    }

    /// Evicts a span of Data that an edit has changed from the cache of values.
    fn evict_cached_values(&self, span: &Span) {
        self.empty_batch(&mut self.writer.lock());
        self.recall.evict_span(span);
    }

    fn write_runs(
        &self,
        batches: Batches<'_>,
        batch: u64,
        seeds: &mut BulkLoadSeedPicker,
    ) -> Result<Vec<NewTable>, Error> {
        let mut new = Vec::new();
        let mut series: Option<(Keyspace, TableSeriesWriter<'_>)> = None;
        for op in batches.map(|batch| batch.map(Vec::into_iter)) {
            for op in op? {
                let Op::Put { keyspace, key, value } = op else { continue };
                if keyspace == Keyspace::Data {
                    seeds.observe_pair(&self.dead_spans, &key, &value);
                }
                if series.as_ref().is_none_or(|(current, _)| *current != keyspace) {
                    let next = (keyspace, TableSeriesWriter::new(&self.tables, keyspace, batch));
                    new.extend(
                        series.replace(next).map(|(_, complete)| complete.finish()).transpose()?.into_iter().flatten(),
                    );
                }
                if let Some((_, series)) = &mut series {
                    let (key, value) = (Bytes::from(key), Bytes::from(value));
                    series.add(InternalValue::from_components(key, value, batch, ValueType::Value))?;
                }
            }
        }
        new.extend(series.map(|(_, complete)| complete.finish()).transpose()?.into_iter().flatten());
        Ok(new)
    }

    /// Removes everything in `span`: key by key if there are few keys, else by an edit. Only an edit removes it from a
    /// damaged table.
    pub(super) fn discard_span(&self, keyspace: Keyspace, span: &Span) -> Result<(), Error> {
        if span.start >= span.end {
            return Ok(());
        }
        let keys =
            self.scan_directed(span, keyspace, false).take(self.sizes.many_keys).map(|pair| Ok(pair?.0.to_vec()));
        let keys = keys.collect::<Result<Vec<_>, Error>>();
        let mut damaged = self.damaged_tables().into_iter().filter(|table| table.keyspace == keyspace);
        let meets_damage = damaged.any(|table| table.spans.iter().any(|part| part.overlaps(span)));
        // Deletions free nothing until they are flushed and compacted, while an edit frees whole tables at once.
        let many_keys = if self.space.is_short() { 1 } else { self.sizes.many_keys };
        match keys {
            Ok(keys) if keys.len() < many_keys && !meets_damage => {
                return self.write_batch(&[], keys.into_iter().map(|key| Op::Delete { keyspace, key }).collect());
            }
            Ok(_) | Err(Error::DamagedTable(_)) => {}
            Err(error) => return Err(error),
        }
        drop(self.flush_concurrently(false)?);
        let edit = InventoryEdit { discarded: vec![(keyspace, span.clone())], ..InventoryEdit::default() };
        self.install(&[], edit, Vec::new(), |_| {})?;
        self.pace.wake_workers();
        if keyspace == Keyspace::Data {
            self.evict_cached_values(span);
        }
        Ok(())
    }
}

/// The edit that adds `new` when everything up to `batch` is in tables.
fn edit_adding_tables(new: Vec<NewTable>, batch: u64) -> (InventoryEdit, Vec<Arc<Table>>) {
    let split = |NewTable { table, record }: NewTable| ((table.id, record), table);
    let (added, tables) = new.into_iter().map(split).unzip();
    (InventoryEdit { batch, added, ..InventoryEdit::default() }, tables)
}
