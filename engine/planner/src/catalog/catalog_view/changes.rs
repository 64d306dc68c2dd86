//! The difference between two versions of the catalog. Versions share their maps, so a comparison costs what was changed.

use super::CatalogView;
use crate::catalog::SharedDescriptor;
use imbl::ordmap::DiffItem;

/// The key of a difference between two maps, with its value before and after.
pub(super) fn split_diff_item<'m, K, V>(item: DiffItem<'m, 'm, K, V>) -> (&'m K, Option<&'m V>, Option<&'m V>) {
    match item {
        DiffItem::Add(key, new) => (key, None, Some(new)),
        DiffItem::Update { old: (key, old), new: (_, new) } => (key, Some(old), Some(new)),
        DiffItem::Remove(key, old) => (key, Some(old), None),
    }
}

impl CatalogView {
    /// The objects that `later` adds, changes or drops, each as it is here and there.
    pub fn differences<'c>(
        &'c self,
        later: &'c CatalogView,
    ) -> Vec<(Option<&'c SharedDescriptor>, Option<&'c SharedDescriptor>)> {
        self.descriptors.diff(&later.descriptors).map(split_diff_item).map(|(_, old, new)| (old, new)).collect()
    }

    /// The objects that `later` no longer has.
    pub fn dropped_in<'c>(&'c self, later: &'c CatalogView) -> impl Iterator<Item = &'c SharedDescriptor> {
        self.descriptors
            .diff(&later.descriptors)
            .map(split_diff_item)
            .filter_map(|(_, old, new)| old.filter(|_| new.is_none()))
    }

    /// Whether `later` changes a definition that decides which rows a role gets: row security, a view or a routine.
    pub fn access_differs_in(&self, later: &CatalogView) -> bool {
        self.descriptors.diff(&later.descriptors).map(split_diff_item).any(|(_, old, new)| match (old, new) {
            (Some(SharedDescriptor::Table(old)), Some(SharedDescriptor::Table(new))) => {
                old.security != new.security || old.non_materialized_view() != new.non_materialized_view()
            }
            (Some(SharedDescriptor::Routine(_)), _) => true,
            _ => false,
        })
    }

    /// A copy with the changes of descriptors, rights and comments that lead from `before` to `after`. An object that differs here from
    /// `before` stays as it is: the transaction that has changed an outdated state of it cannot commit.
    pub fn with_changes(&self, before: &CatalogView, after: &CatalogView) -> CatalogView {
        let mut merged = self.clone();
        let changes = before.descriptors.diff(&after.descriptors).map(split_diff_item);
        let changes: Vec<_> = changes.filter(|(key, old, _)| self.descriptors.get(*key) == *old).collect();
        // All old names are removed before any is added, since objects may have exchanged them.
        changes.iter().for_each(|((_, id), ..)| merged.remove(*id));
        changes.iter().filter_map(|(.., new)| *new).for_each(|new| merged.put(new.to_descriptor()));
        changes.iter().for_each(|((_, id), ..)| merged.add_dependency_edges(*id));
        for ((id, column), _, new) in before.comments.diff(&after.comments).map(split_diff_item) {
            merged.set_comment(*id, *column, new.map(|text| &**text));
        }
        for (place, old, new) in before.ownerships.diff(&after.ownerships).map(split_diff_item) {
            match new {
                _ if self.ownerships.get(place) != old => None,
                Some(new) => merged.ownerships.insert(*place, new.clone()),
                None => merged.ownerships.remove(place),
            };
        }
        merged.sizes.apply_changes(&before.sizes, &after.sizes);
        merged
    }
}
