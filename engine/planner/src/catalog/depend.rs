//! The graph of dependencies. Each descriptor states its edges ([`CatalogObject::uses`](super::CatalogObject::uses)); the catalog
//! indexes them by the object that is used.
//!
//! ```text
//!   index, default, constraint ─auto─► their columns            stored SQL ─normal─► the objects that it names
//!   column, attribute, domain ─normal─► their type
//!   sequence ─auto─► its column (internal: of an identity)      foreign key ─normal─► columns of the parent
//! ```
//! Containment needs no edges: a database holds its schemas, a schema its objects, a table its indexes and constraints.

use super::descriptor::{ForeignKey, Index, Table};
use super::kind::NameKind;
use super::object::{Dependency, DependencyKind, ObjectAddress, ObjectPart};
use super::sequence::Sequence;
use super::stored::{StoredSql, UsedObject};
use super::{CatalogView, ColumnId, SharedDescriptor, base_id_of_oid, definition, parse_qualified};
use imbl::{OrdMap, OrdSet};
use quorate_types::Type;
use std::sync::Arc;

/// All edges, in both directions.
#[derive(Clone, Debug, Default)]
pub(super) struct DependencyGraph {
    by_used: OrdSet<Dependency>,
    by_descriptor: OrdMap<u32, Arc<[Dependency]>>,
}

impl DependencyGraph {
    /// Replaces the edges that a descriptor states.
    pub(super) fn set(&mut self, id: u32, edges: Vec<Dependency>) {
        if self.edges_of_descriptor(id) == edges {
            return;
        }
        for edge in self.by_descriptor.remove(&id).as_deref().unwrap_or_default() {
            self.by_used.remove(edge);
        }
        if !edges.is_empty() {
            self.by_used.extend(edges.iter().copied());
            self.by_descriptor.insert(id, edges.into());
        }
    }

    pub(super) fn edges_of_descriptor(&self, id: u32) -> &[Dependency] {
        self.by_descriptor.get(&id).map_or(&[], |edges| edges)
    }

    pub(super) fn edges_to(&self, id: u32) -> impl Iterator<Item = Dependency> {
        let first = ObjectAddress::whole(0).uses(ObjectAddress::whole(id), DependencyKind::Normal);
        self.by_used.range(first..).take_while(move |edge| edge.used.id == id).copied()
    }
}

/// The edges from an object to those that its stored SQL names.
pub fn uses_of_sql(user: ObjectAddress, stored: &StoredSql) -> impl Iterator<Item = Dependency> {
    stored.uses().into_iter().map(move |used| match used {
        UsedObject::Relation(id) | UsedObject::Type(id) | UsedObject::Routine(id) | UsedObject::Collation(id) => {
            // A `regclass` constant may name a composite type.
            user.uses(ObjectAddress::whole(base_id_of_oid(id)), DependencyKind::Normal)
        }
        UsedObject::Column(id, column) => user.uses(ObjectAddress::column(id, column), DependencyKind::Normal),
    })
}

/// The relations that the `regclass` constants of a bare text in a table name.
fn regclass_references(text: &str, table: &Table, catalog: &CatalogView) -> Vec<ObjectAddress> {
    let relation = |name: &str| {
        let parts = parse_qualified(name)?;
        let [schema, name] = parts.as_slice() else { return None };
        let schema = catalog.schema_named(catalog.schema(table.schema)?.database, schema)?;
        catalog.id_named(NameKind::Relation, schema.0, name).map(ObjectAddress::whole)
    };
    let names = definition::typed_constants(text).into_iter().filter(|constant| constant.ty == Type::Regclass);
    names.filter_map(|constant| relation(&constant.text)).collect()
}

pub(super) fn table_dependencies(table: &Table, catalog: &CatalogView) -> Vec<Dependency> {
    let own = |column: ColumnId| ObjectAddress::column(table.id.0, column);
    let of_text = |user: ObjectAddress, text: &StoredSql| -> Vec<Dependency> {
        let named = if text.is_bare() {
            regclass_references(text.with_current_names(catalog, Some(table)).original_text(), table, catalog)
        } else {
            Vec::new()
        };
        uses_of_sql(user, text).chain(named.into_iter().map(|used| user.uses(used, DependencyKind::Normal))).collect()
    };
    let mut edges =
        table.view.as_ref().map(|view| of_text(ObjectAddress::whole(table.id.0), &view.query)).unwrap_or_default();
    for (_, column) in table.visible_columns() {
        // A view is dropped as a whole.
        let holder = if table.view.is_some() { ObjectAddress::whole(table.id.0) } else { own(column.id) };
        edges.extend(holder.uses_type(&column.ty).into_iter().chain(holder.uses_collation_of(&column.ty)));
        let Some(text) = column.catalog_visible_default() else { continue };
        let default = ObjectAddress::default_of(table.id.0, column.id);
        // A generated column cannot exist without its expression.
        let user = if column.generated { own(column.id) } else { default };
        edges.extend(of_text(user, text));
        edges.extend(text.columns().into_iter().map(|id| user.uses(own(id), DependencyKind::Normal)));
        edges.push(
            default
                .uses(own(column.id), if column.generated { DependencyKind::Internal } else { DependencyKind::Auto }),
        );
    }
    edges.extend(table.triggers.iter().flat_map(|trigger| trigger.uses(table)));
    for check in &table.checks {
        let user = ObjectAddress::whole(check.id);
        edges.extend(of_text(user, &check.expression));
        edges.extend(check.expression.columns().into_iter().map(|id| user.uses(own(id), DependencyKind::Auto)));
    }
    for index in table.all_indexes().skip(usize::from(!table.has_primary_key())) {
        let user = ObjectAddress::whole(index.oid());
        // An exclusion constraint goes without CASCADE only with a column that it lists.
        let is_listed = |id| index.columns.iter().any(|key| key.column == id) || index.include.contains(&id);
        let tie = |id| {
            if index.exclusion.is_empty() || is_listed(id) { DependencyKind::Auto } else { DependencyKind::Normal }
        };
        edges.extend(index.used_columns().into_iter().map(|id| user.uses(own(id), tie(id))));
        edges.extend(
            index.columns.iter().filter(|key| key.collate).filter_map(|key| user.uses_collation(key.collation)),
        );
        edges.extend(index.stored_sql().flat_map(|text| of_text(user, text)));
    }
    edges.extend(table.security.uses());
    let computed = table.partitioning.iter().flat_map(|it| &it.keys).filter(|key| key.expression.is_some());
    edges.extend(computed.filter_map(|key| ObjectAddress::whole(table.id.0).uses_type(&key.ty)));
    edges.extend(super::table::partition_tree::partition_dependencies(table, catalog));
    for key in &table.foreign_keys {
        let (user, parent) = (ObjectAddress::whole(key.id), key.parent.0);
        edges.extend(
            key.parent_columns.iter().map(|id| user.uses(ObjectAddress::column(parent, *id), DependencyKind::Normal)),
        );
        edges.extend(key.columns.iter().map(|id| user.uses(own(*id), DependencyKind::Auto)));
    }
    edges
}

pub(super) fn sequence_dependencies(sequence: &Sequence, catalog: &CatalogView) -> Vec<Dependency> {
    let Some((table, column)) = sequence.owned_by else { return Vec::new() };
    let owner = catalog.table(table).and_then(|table| table.column(column));
    let tie = if owner.is_some_and(|owner| owner.identity.is_some()) {
        DependencyKind::Internal
    } else {
        DependencyKind::Auto
    };
    vec![ObjectAddress::whole(sequence.id.0).uses(ObjectAddress::column(table.0, column), tie)]
}

impl CatalogView {
    /// The edges from the objects that depend on this one. `is_dropped` is true for the indexes that are dropped too.
    pub fn dependents(&self, object: ObjectAddress, is_dropped: impl Fn(ObjectAddress) -> bool) -> Vec<Dependency> {
        let mut edges: Vec<Dependency> = self.users_of(object).collect();
        if object.part != ObjectPart::Whole {
            return edges;
        }
        let edge = |id, tie| ObjectAddress::whole(id).uses(object, tie);
        match self.containing_descriptor(object.id) {
            Some(SharedDescriptor::Table(table)) if table.id.0 != object.id => {
                let keys =
                    self.foreign_keys_needing_index(table, object.id, |it| is_dropped(ObjectAddress::whole(it.oid())));
                edges.extend(keys.map(|key| edge(key.id, DependencyKind::Normal)));
                if table.primary_key().is_some_and(|key| key.oid() == object.id) {
                    edges.extend(
                        self.views_needing_key(table).into_iter().map(|view| edge(view, DependencyKind::Normal)),
                    );
                }
            }
            Some(SharedDescriptor::Extension(extension)) => edges.extend(extension.dependents(self)),
            Some(holder) if holder.id() == object.id => {
                edges.extend(holder.index_and_constraint_ids().into_iter().map(|id| edge(id, DependencyKind::Auto)));
                edges.extend(self.child_objects(object.id).map(|inner| edge(inner.id(), DependencyKind::Normal)));
                if let SharedDescriptor::Table(table) = holder {
                    edges.extend(
                        self.foreign_keys_to_ancestors(table)
                            .iter()
                            .map(|it| edge(it.foreign_key, DependencyKind::Normal)),
                    );
                }
            }
            _ => {}
        }
        edges
    }

    /// The views that need the primary key of a table. Before cluster version 7 a rewrite changed the OID of its index,
    /// so they state no edge to it.
    fn views_needing_key(&self, table: &Table) -> std::collections::BTreeSet<u32> {
        let users = self.users_of(ObjectAddress::whole(table.id.0)).filter_map(|edge| self.get::<Table>(edge.user.id));
        let by_key =
            |view: &super::View| view.query.sources().any(|source| source.by_key && source.relation == table.id.0);
        users.filter(|user| user.view.as_deref().is_some_and(by_key)).map(|user| user.id.0).collect()
    }

    /// The foreign keys that no other index of their parent serves.
    fn foreign_keys_needing_index<'c>(
        &'c self,
        parent: &'c Table,
        index_oid: u32,
        is_dropped: impl Fn(&Index) -> bool,
    ) -> impl Iterator<Item = &'c ForeignKey> {
        let keys = parent.referenced_by.iter().filter_map(|reference| {
            self.table(reference.child)?.foreign_keys.iter().find(|key| key.id == reference.foreign_key)
        });
        keys.filter(move |key| {
            let serving = || parent.all_indexes().filter(|it| it.is_unique_over(&key.parent_columns));
            serving().any(|it| it.oid() == index_oid) && serving().all(|it| it.oid() == index_oid || is_dropped(it))
        })
    }
}
