//! The catalogs that a transaction has passed through, from the descriptors that it has recorded (`ddl/record.rs`).
//!
//! ```text
//!   first ── edit ── edit, end of a statement ── operations ── edit, end ── the catalog of the commit
//!     ◄────────────────────────────────────────────────────────────────────── each edit is taken back
//! ```
//! Edits that no publication knew of are not recorded. They lie between the catalog before the commit and `first`.

use super::selection::{PublishedTableInfo, PublishedTables, RequestedPublications};
use super::transition::CatalogTransition;
use crate::catalog::rows_span;
use crate::dml::record::format::{RecordedEntry, RecordedStatement, corrupt_record_error};
use quorate_planner::catalog::{CatalogEntries, CatalogView, Descriptor, SharedDescriptor, Table, TableId};
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The recorded changes of the catalog in one commit.
#[derive(Default)]
pub(super) struct CommitCatalogEdits {
    /// The published tables before the first edit, if there is one.
    pub first: Option<PublishedTables>,
    /// Those of the statements that move rows, in order.
    pub transitions: Vec<CatalogTransition>,
    /// In order.
    edits: Vec<DescriptorEdit>,
    /// The tables that are published between any two statements, and may be missing from the catalogs around the commit.
    published: BTreeSet<u32>,
    /// The primary indexes that those, and the edited tables, have at any time, each with its table.
    indexes: BTreeSet<(u32, Span)>,
}

struct DescriptorEdit {
    time: u64,
    id: u32,
    /// The catalog up to then. Its tables may lack their lists.
    before: Arc<CatalogView>,
}

/// An edit as it is recorded: its time, the id, and the descriptor before.
type RecordedEdit = (u64, u32, Option<Descriptor>);

impl CommitCatalogEdits {
    /// Goes back from `after`, the catalog of the commit.
    pub async fn of(
        entries: Vec<RecordedEntry>,
        after: &Arc<CatalogView>,
        wanted: &RequestedPublications,
    ) -> Result<CommitCatalogEdits> {
        let (mut edits, mut catalog) = (CommitCatalogEdits::default(), after.clone());
        for (recorded, statement) in group_edits_by_statement(entries)?.into_iter().rev() {
            interrupt::spend_and_yield(256 * recorded.len()).await?;
            let edited = Vec::from_iter(recorded.iter().map(|(_, id, _)| *id));
            let before = Arc::new(edits.undo_edits(recorded, &catalog));
            edits.add_statement(&statement, &edited, [&before, &catalog], wanted)?;
            catalog = before;
        }
        if !edits.is_empty() {
            edits.first = Some(wanted.published_tables(catalog)?);
        }
        edits.edits.reverse();
        edits.transitions.reverse();
        Ok(edits)
    }

    pub fn is_empty(&self) -> bool {
        self.edits.is_empty()
    }

    /// The spans in which the commit may have rows and pieces of published tables, beside those of the catalogs around it.
    pub fn spans(&self) -> impl Iterator<Item = Span> {
        let indexes = self.indexes.iter().filter(|(table, _)| self.published.contains(table));
        indexes.map(|(_, span)| span.clone())
    }

    /// The number of edits before a time; `None` if that is all of them.
    pub fn edit_count_before(&self, time: u64) -> Option<usize> {
        Some(self.edits.partition_point(|edit| edit.time < time)).filter(|passed| *passed < self.edits.len())
    }

    /// The catalog after so many edits.
    pub fn catalog_after_edits<'c>(
        &'c self,
        passed: Option<usize>,
        after: &'c Arc<CatalogView>,
    ) -> &'c Arc<CatalogView> {
        passed.and_then(|passed| self.edits.get(passed)).map_or(after, |edit| &edit.before)
    }

    /// For a conversion that begins after so many edits: the versions of the table that have its old and its new rows, and the
    /// way in which these are published.
    pub fn conversion_table_versions(
        &self,
        (table, is_rewrite): (u32, bool),
        passed: Option<usize>,
        after: &Arc<CatalogView>,
        wanted: &RequestedPublications,
    ) -> Result<Option<(PublishedTableInfo, [Arc<Table>; 2])>> {
        let begun = passed.unwrap_or(self.edits.len());
        // A rewrite stores the descriptor after the rows.
        let stored = match is_rewrite {
            true => {
                begun
                    + 1
                    + self.edits[begun..].iter().position(|edit| edit.id == table).ok_or_else(corrupt_record_error)?
            }
            false => begun,
        };
        let version = |passed| {
            self.catalog_after_edits(Some(passed), after)
                .table(TableId(table))
                .cloned()
                .ok_or_else(corrupt_record_error)
        };
        let tables = [version(begun)?, version(stored)?];
        // A partitioned table takes all actions of an ALTER TABLE before its partitions take the first.
        let member = |passed| wanted.published_table(self.catalog_after_edits(Some(passed), after), table);
        let fits =
            |member: &Option<PublishedTableInfo>| member.as_ref().is_none_or(PublishedTableInfo::has_published_types);
        let fitting = (stored..self.edits.len()).find_map(|passed| member(passed).ok().filter(fits));
        Ok(fitting.map_or_else(|| member(self.edits.len()), Ok)?.map(|member| (member, tables)))
    }

    /// Adds the edits of a statement, the last one first. Returns the catalog before it.
    fn undo_edits(&mut self, recorded: Vec<RecordedEdit>, after: &Arc<CatalogView>) -> CatalogView {
        let (mut catalog, mut earliest) = (after.clone(), BTreeMap::new());
        for (time, id, before) in recorded.into_iter().rev() {
            let earlier = before.clone().map_or_else(|| catalog.without(id), |before| catalog.with(before));
            let versions = [&earlier, &*catalog].map(|catalog| catalog.table(TableId(id)));
            self.indexes.extend(versions.into_iter().flatten().map(|table| (id, rows_span(table))));
            catalog = Arc::new(earlier);
            self.edits.push(DescriptorEdit { time, id, before: catalog.clone() });
            earliest.insert(id, before);
        }
        let changed = Vec::from_iter(earliest.keys().map(|id| *id..=*id));
        let descriptors = earliest.into_iter().filter_map(|(id, before)| Some((id, before?))).collect();
        after.updated(after.version(), &changed, CatalogEntries { descriptors, ..CatalogEntries::default() })
    }

    fn add_statement(
        &mut self,
        statement: &RecordedStatement,
        edited: &[u32],
        catalogs: [&Arc<CatalogView>; 2],
        wanted: &RequestedPublications,
    ) -> Result<()> {
        let is_publication =
            |id: &u32| catalogs.iter().any(|it| matches!(it.descriptor(*id), Some(SharedDescriptor::Publication(_))));
        let [before, after] = catalogs;
        for catalog in catalogs {
            let tables = match edited.iter().any(is_publication) {
                true => catalog.tables().map(|table| table.id.0).collect(),
                false => edited_leaf_tables(catalogs, edited),
            };
            for table in tables.into_iter().filter_map(|id| catalog.table(TableId(id))) {
                if wanted.includes(catalog, table) {
                    self.published.insert(table.id.0);
                    self.indexes.insert((table.id.0, rows_span(table)));
                }
            }
        }
        let place = |catalog: &CatalogView, id| catalog.table(TableId(id)).map(|it| (it.primary.id, it.partition_of));
        if statement.truncation.is_some() || edited.iter().any(|id| place(before, *id) != place(after, *id)) {
            let mut tables = edited_leaf_tables(catalogs, edited);
            tables.extend(edited.iter().filter(|_| statement.truncation.is_some()));
            let [before, after] =
                catalogs.map(|catalog| wanted.published_tables_among(catalog.clone(), tables.iter().copied()));
            let transition = CatalogTransition::of_statement(&before?, &after?, statement, edited);
            self.transitions.extend((!transition.is_empty()).then_some(transition));
        }
        Ok(())
    }
}

/// The edits of each statement, with its end.
fn group_edits_by_statement(mut entries: Vec<RecordedEntry>) -> Result<Vec<(Vec<RecordedEdit>, RecordedStatement)>> {
    // Pieces come in the order of their keys.
    entries.indirect_sort_by_key(RecordedEntry::time);
    let (mut statements, mut recorded) = (Vec::new(), Vec::new());
    for entry in entries {
        match entry {
            RecordedEntry::Edit { time, id, before } => {
                recorded.push((time, id, before.as_deref().map(Descriptor::from_bytes).transpose()?));
            }
            RecordedEntry::Statement(end) => statements.push((std::mem::take(&mut recorded), end)),
            RecordedEntry::Rows(_) => return Err(corrupt_record_error()),
        }
    }
    if recorded.is_empty() { Ok(statements) } else { Err(corrupt_record_error()) }
}

/// The tables that store the rows of the edited ones, in either catalog.
fn edited_leaf_tables(catalogs: [&Arc<CatalogView>; 2], edited: &[u32]) -> BTreeSet<u32> {
    let (edited, mut leaves) = (BTreeSet::from_iter(edited), BTreeSet::new());
    for catalog in catalogs {
        let tables = edited.iter().filter_map(|id| catalog.table(TableId(**id)));
        leaves.extend(tables.flat_map(|table| catalog.leaves_of(table)).map(|leaf| leaf.id.0));
    }
    leaves
}
