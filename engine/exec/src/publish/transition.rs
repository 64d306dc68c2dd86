//! The rows that a change of the catalog takes from the published tables or adds to them, although none was written.
//!
//! ```text
//!   TRUNCATE                     the old rows go
//!   RESTORE in place             the old rows go, the new ones come; so too for a rewrite that has no record
//!   DETACH, DROP of a partition  its rows go from the table above, if they were sent under that name
//!   ATTACH                       they come there, and go from the table that they were sent as
//!   CREATE TABLE AS, RESTORE     the rows come
//!   DROP, UNDROP                 nothing: the consumer has kept the rows
//!   UNDROP, and a loss of rows   the rows that the consumer has kept go, and all rows come
//! ```
//! A transition is that of one recorded statement, or of all that a commit has not recorded.
//!
//! Rows go by deletes, which spare the rows that the consumer has from elsewhere. A Truncate stands for TRUNCATE, and for rows that no
//! key names. It must mean all rows of the consumer's table, and include all tables that refer to it: PostgreSQL refuses any other.

use super::replay::IndexSnapshotRequest;
use super::selection::{PublishedTableInfo, PublishedTables};
use crate::dml::record::format::{RecordedStatement, TruncateOptions};
use crate::history::table_and_ancestors;
use quorate_planner::catalog::publication::PublishedOperation;
use quorate_planner::catalog::{Column, Table, TableId};
use quorate_sort::IndirectSort;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The rows that go and come between two catalogs.
#[derive(Default)]
pub(super) struct CatalogTransition {
    /// That of its statement's end, or 0.
    pub time: u64,
    /// All their rows are sent as deletes.
    pub emptied: Vec<PublishedTableInfo>,
    /// One table for each name that is truncated.
    pub truncated: Vec<PublishedTableInfo>,
    pub truncation: TruncateOptions,
    /// All their rows are sent as inserts.
    loaded: Vec<PublishedTableInfo>,
    /// Their net changes are left out.
    pub skipped: BTreeSet<u32>,
}

impl CatalogTransition {
    /// The transition of changes that have no record.
    pub fn between(before: &PublishedTables, after: &PublishedTables) -> CatalogTransition {
        CatalogTransition::of(before, after, &|_| true, &|_| true, &BTreeSet::new())
    }

    /// The transition of a statement that has edited these descriptors.
    pub fn of_statement(
        before: &PublishedTables,
        after: &PublishedTables,
        statement: &RecordedStatement,
        edited: &[u32],
    ) -> CatalogTransition {
        let accounted = BTreeSet::from_iter(&statement.accounted);
        let order = BTreeMap::from_iter(edited.iter().enumerate().map(|(at, id)| (*id, at)));
        let has_record = |member: &PublishedTableInfo| accounted.contains(&member.table.id.0);
        // The consumer's table may have other rows than those of the partitions that it knows of.
        let may_truncate = |member: &PublishedTableInfo| {
            let now = after.members.get(&member.table.id.0);
            order.contains_key(&member.published_as_id())
                && now.is_some_and(|now| now.published_as_id() == member.published_as_id())
        };
        let may_lose = |member: &PublishedTableInfo| statement.truncation.is_some() || !has_record(member);
        let is_partitioned = |id: &u32| before.catalog.table(TableId(*id)).is_some_and(|it| it.partitioning.is_some());
        let parents = edited.iter().copied().filter(|id| statement.truncation.is_some() && is_partitioned(id));
        let mut transition = CatalogTransition::of(before, after, &may_lose, &may_truncate, &parents.collect());
        transition.loaded.retain(|member| !has_record(member));
        transition.truncated.indirect_sort_by_key(|member| order.get(&member.published_as_id()).copied());
        CatalogTransition { time: statement.time, truncation: statement.truncation.unwrap_or_default(), ..transition }
    }

    pub fn is_empty(&self) -> bool {
        self.emptied.is_empty() && self.truncated.is_empty() && self.loaded.is_empty()
    }

    /// The tables whose rows are sent as deletes, each with the watch that finds them.
    pub fn tables_losing_rows(&self) -> Vec<(&PublishedTableInfo, IndexSnapshotRequest)> {
        self.emptied.iter().zip((0..).map(|number| IndexSnapshotRequest { time: self.time, number })).collect()
    }

    /// Like [`CatalogTransition::tables_losing_rows`], for inserts.
    pub fn tables_gaining_rows(&self) -> Vec<(&PublishedTableInfo, IndexSnapshotRequest)> {
        self.loaded
            .iter()
            .zip((self.emptied.len() as u64..).map(|number| IndexSnapshotRequest { time: self.time, number }))
            .collect()
    }

    /// `parents` are the partitioned tables that were truncated, which their descriptors do not show.
    fn of(
        before: &PublishedTables,
        after: &PublishedTables,
        may_lose: &dyn Fn(&PublishedTableInfo) -> bool,
        may_truncate: &dyn Fn(&PublishedTableInfo) -> bool,
        parents: &BTreeSet<u32>,
    ) -> CatalogTransition {
        let mut transition = CatalogTransition::default();
        let mut by_target = members_by_target(before);
        let loses_rows = |it: &&PublishedTableInfo| {
            may_lose(it) && has_lost_rows(it, before, after) && publishes_lost_rows(it, after)
        };
        let is_whole = |members: &Vec<&PublishedTableInfo>| {
            members.iter().all(|member| loses_rows(member) && may_truncate(member) && needs_truncate(member, after))
        };
        let mut whole: BTreeSet<u32> = by_target.iter().filter(|(_, it)| is_whole(it)).map(|(id, _)| *id).collect();
        // A table without partitions has no rows to lose, but the consumer's table may refer to the others.
        for (id, root) in &before.roots {
            if parents.contains(id)
                && root.published.publishes(PublishedOperation::Truncate)
                && !by_target.contains_key(id)
            {
                by_target.insert(*id, vec![root]);
                whole.insert(*id);
            }
        }
        let is_truncated_unseen = |old: &Arc<Table>| match old.partitioning {
            // The consumer has a published one, also if only its partitions are sent.
            Some(_) => parents.contains(&old.id.0) && !before.catalog.is_published(old),
            None => {
                let new = after.catalog.table(old.id);
                !before.members.contains_key(&old.id.0) && new.is_some_and(|new| is_truncated(old, new))
            }
        };
        // Each table that refers to one of the Truncate must be in it too, or be truncated and not published.
        loop {
            let is_inside = |referrer: &Arc<Table>| {
                table_and_ancestors(&before.catalog, referrer).any(|above| whole.contains(&above.id.0))
                    || is_truncated_unseen(referrer)
            };
            let is_free = |id: &u32| by_target[id].iter().all(|member| referencing_tables(member).all(is_inside));
            let free: BTreeSet<u32> = whole.iter().copied().filter(is_free).collect();
            if std::mem::replace(&mut whole, free).len() == whole.len() {
                break;
            }
        }
        for (target, members) in &by_target {
            if whole.contains(target) {
                transition.truncated.extend(members.first().copied().cloned());
            } else {
                transition.emptied.extend(members.iter().copied().filter(loses_rows).cloned());
            }
        }
        let mut outdated = members_by_target(after);
        outdated.retain(|_, members| is_outdated(members, before));
        transition.truncated.extend(outdated.values().map(|members| members[0].clone()));
        let is_sent = |member: &&PublishedTableInfo| {
            has_new_rows(member, before) || outdated.contains_key(&member.published_as_id())
        };
        for member in after.members.values().filter(is_sent) {
            let former = before.members.get(&member.table.id.0);
            // The consumer still has the rows of a rewrite whose loss is not sent.
            let is_kept =
                former.is_some_and(|it| is_rewritten(&it.table, &member.table) && !publishes_lost_rows(it, after));
            transition.skipped.insert(member.table.id.0);
            if member.published.publishes(PublishedOperation::Insert) && !is_kept {
                transition.loaded.push(member.clone());
            }
        }
        transition
    }
}

fn members_by_target(selection: &PublishedTables) -> BTreeMap<u32, Vec<&PublishedTableInfo>> {
    let mut by_target: BTreeMap<u32, Vec<&PublishedTableInfo>> = BTreeMap::new();
    selection.members.values().for_each(|member| by_target.entry(member.published_as_id()).or_default().push(member));
    by_target
}

/// Whether a table has the rows with which UNDROP last brought it back.
fn is_undropped(table: &Table) -> bool {
    table.provenance.undropped == Some(table.primary.id)
}

/// Whether the commit has undropped the table that these are sent as, and taken rows from it. The catalog before the commit lacks
/// the table, so only a Truncate can remove those rows.
fn is_outdated(members: &[&PublishedTableInfo], before: &PublishedTables) -> bool {
    let (published, is_new) = (&members[0].published, |table: &Table| before.catalog.table(table.id).is_none());
    let target = &published.table;
    let kept = || members.iter().filter(|member| is_new(&member.table) && is_undropped(&member.table)).count() as u64;
    is_new(target)
        && target.provenance.undropped.is_some()
        && published.publishes(PublishedOperation::Truncate)
        && published.publishes(PublishedOperation::Insert)
        && (!is_undropped(target) || kept() != target.provenance.leaves)
}

/// Whether the rows of a table are new under the name that they are sent as. A table that only joins a publication has none:
/// the consumer copies it.
fn has_new_rows(member: &PublishedTableInfo, before: &PublishedTables) -> bool {
    match before.catalog.table(member.table.id) {
        Some(former) => {
            former.primary.id != member.table.primary.id
                || !before.is_same_or_partition_of(former, member.published_as_id())
        }
        None => !is_undropped(&member.table) || !is_undropped(&member.published.table),
    }
}

/// Whether the rows of a table from before the commit are gone from a published table that still exists.
fn has_lost_rows(member: &PublishedTableInfo, before: &PublishedTables, after: &PublishedTables) -> bool {
    let stays = after
        .catalog
        .table(member.table.id)
        .is_some_and(|now| after.is_same_or_partition_of(now, member.published_as_id()));
    let is_replaced = || after.members.get(&member.table.id.0).is_some_and(|now| has_new_rows(now, before));
    after.catalog.table(TableId(member.published_as_id())).is_some() && (!stays || is_replaced())
}

/// Whether the publications want such a loss sent. A rewrite replaces rows, so it needs inserts and a way to remove; all else counts
/// as a truncation.
fn publishes_lost_rows(member: &PublishedTableInfo, after: &PublishedTables) -> bool {
    let publishes = |operation| member.published.publishes(operation);
    if after.catalog.table(member.table.id).is_some_and(|now| is_rewritten(&member.table, now)) {
        publishes(PublishedOperation::Insert)
            && (publishes(PublishedOperation::Delete) || publishes(PublishedOperation::Truncate))
    } else {
        publishes(PublishedOperation::Truncate)
    }
}

/// Whether the loss of a table's rows is best sent as a Truncate.
fn needs_truncate(member: &PublishedTableInfo, after: &PublishedTables) -> bool {
    let (old, new) = (&member.table, after.catalog.table(member.table.id));
    let mut key =
        member.published.columns.iter().filter(|sent| sent.is_key).map(|sent| &old.columns[sent.place]).peekable();
    // The consumer's table has the new types by now, and may not find its rows by old values.
    let is_converted =
        |column: &Column| new.and_then(|new| new.column(column.id)).is_some_and(|now| now.ty != column.ty);
    let lacks_key = member.published.identity == 'f' || key.peek().is_none() || key.any(is_converted);
    member.published.publishes(PublishedOperation::Truncate)
        && (lacks_key || new.is_some_and(|new| is_truncated(old, new)))
}

fn is_truncated(old: &Table, new: &Table) -> bool {
    old.provenance.truncations != new.provenance.truncations
}

/// Whether the rows of a table were written anew, as by ALTER COLUMN TYPE or RESTORE.
fn is_rewritten(old: &Table, new: &Table) -> bool {
    old.primary.id != new.primary.id && !is_truncated(old, new)
}

/// The tables with a foreign key to this one.
fn referencing_tables(member: &PublishedTableInfo) -> impl Iterator<Item = &Arc<Table>> {
    let references = table_and_ancestors(&member.catalog, &member.table).flat_map(|table| &table.referenced_by);
    references.filter_map(|reference| member.catalog.table(reference.child))
}
