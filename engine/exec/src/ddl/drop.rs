//! DROP of any object: walks the dependency graph to find everything that must be dropped with it, and removes each.
//!
//! The walk and its messages follow PostgreSQL's: an object that only a normal edge leads to needs CASCADE.

use super::access::role;
use super::object;
use super::table::{alter, constraint};
use super::writer::CatalogWriter;
use crate::notice::Notice;
use quorate_planner::catalog::{
    CatalogView, Dependency, DependencyKind, NameKind, ObjectAddress, ObjectPart, SequenceId, SharedDescriptor, TableId,
};
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of dependent objects that a message lists.
const MAX_LISTED_DEPENDENTS: usize = 100;

/// The objects that one DROP removes.
#[derive(Default)]
struct DropSet {
    /// The objects in the order of removal: each comes after its dependents.
    order: Vec<ObjectAddress>,
    /// For each object, the one whose removal causes its own; `None` if it needs no CASCADE.
    causes: BTreeMap<ObjectAddress, Option<ObjectAddress>>,
}

impl DropSet {
    fn of(catalog: &CatalogView, objects: &[ObjectAddress]) -> DropSet {
        let mut removal = DropSet::default();
        for object in objects {
            if removal.causes.insert(*object, None).is_none() {
                removal.add_dependents(catalog, *object);
            }
        }
        removal
    }

    /// Adds the dependents of an object, depth first and the newest first.
    fn add_dependents(&mut self, catalog: &CatalogView, start: ObjectAddress) {
        let mut path = vec![(start, self.dependents(catalog, start))];
        while let Some((object, edges)) = path.last_mut() {
            let (object, next) = (*object, edges.pop());
            let Some(Dependency { user, tie, used: _ }) = next else {
                self.order.push(object);
                path.pop();
                continue;
            };
            let is_new = !self.causes.contains_key(&user);
            if is_new || tie != DependencyKind::Normal {
                self.causes.insert(user, (tie == DependencyKind::Normal).then_some(object));
            }
            if is_new {
                path.push((user, self.dependents(catalog, user)));
            }
        }
    }

    fn dependents(&self, catalog: &CatalogView, object: ObjectAddress) -> Vec<Dependency> {
        let mut edges = catalog.dependents(object, |other| self.causes.contains_key(&other));
        edges.indirect_sort_by_key(|edge| edge.user);
        edges
    }

    /// Whether the whole object with this id is removed.
    fn drops_whole_object(&self, id: u32) -> bool {
        self.causes.contains_key(&ObjectAddress::whole(id))
    }

    /// The objects that need CASCADE, each with its cause.
    fn cascaded_objects(&self) -> Vec<(ObjectAddress, ObjectAddress)> {
        let listed = self
            .order
            .iter()
            .rev()
            .filter(|object| object.part == ObjectPart::Whole || !self.drops_whole_object(object.id));
        listed.filter_map(|object| Some((*object, (*self.causes.get(object)?)?))).collect()
    }
}

/// Drops objects. Their dependents are dropped too with `cascade`, and are an error without it.
pub async fn drop_objects(writer: &mut CatalogWriter<'_, '_>, objects: &[ObjectAddress], cascade: bool) -> Result<()> {
    let what = match objects {
        [first, rest @ ..] if rest.iter().all(|other| other == first) => Some(*first),
        _ => None,
    };
    drop_reported_as(writer, what, objects, cascade).await
}

/// Like [`drop_objects`], but errors name only `what`.
pub async fn drop_reported_as(
    writer: &mut CatalogWriter<'_, '_>,
    what: Option<ObjectAddress>,
    objects: &[ObjectAddress],
    cascade: bool,
) -> Result<()> {
    let removal = DropSet::of(&writer.view, objects);
    objects.iter().try_for_each(|object| refuse_internal_dependency(writer, &removal, *object))?;
    objects.iter().try_for_each(|it| {
        super::partition::refuse_inherited_index_drop(writer, *it, |id| removal.drops_whole_object(id))
    })?;
    let cascaded = removal.cascaded_objects();
    if !cascade && !cascaded.is_empty() {
        return Err(dependents_exist_error(writer, what, &cascaded));
    }
    let notice = cascade_notice(writer, &cascaded);
    for object in objects.iter().filter(|object| object.part == ObjectPart::Whole) {
        if writer.view.table(TableId(object.id)).is_some() {
            writer.await_table_writers(TableId(object.id)).await?;
        }
    }
    remove(writer, &removal).await?;
    notice.into_iter().for_each(|notice| writer.context.env.notice(notice));
    Ok(())
}

/// Drops objects with all their dependents, without a notice.
pub async fn drop_silently(writer: &mut CatalogWriter<'_, '_>, objects: &[ObjectAddress]) -> Result<()> {
    let removal = DropSet::of(&writer.view, objects);
    remove(writer, &removal).await
}

/// An internal part of an object can be dropped only with that object.
fn refuse_internal_dependency(writer: &CatalogWriter<'_, '_>, removal: &DropSet, object: ObjectAddress) -> Result<()> {
    let stays = |owner: ObjectAddress| !removal.drops_whole_object(owner.id) && !removal.causes.contains_key(&owner);
    let mut edges = writer.view.uses_of(object.id).iter();
    let Some(edge) = edges.find(|edge| edge.user == object && edge.tie == DependencyKind::Internal && stays(edge.used))
    else {
        return Ok(());
    };
    let (what, owner) = (writer.describe_object(object), writer.describe_object(edge.used));
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, format!("cannot drop {what} because {owner} requires it"))
        .with_hint(format!("You can drop {owner} instead.")))
}

fn format_dependent_list(
    cascaded: &[(ObjectAddress, ObjectAddress)],
    line: impl Fn(&(ObjectAddress, ObjectAddress)) -> String,
) -> String {
    let mut lines: Vec<String> = cascaded.iter().take(MAX_LISTED_DEPENDENTS).map(line).collect();
    if cascaded.len() > MAX_LISTED_DEPENDENTS {
        lines.push(format!("and {} other objects", cascaded.len() - MAX_LISTED_DEPENDENTS));
    }
    lines.join("\n")
}

fn cascade_notice(writer: &CatalogWriter<'_, '_>, cascaded: &[(ObjectAddress, ObjectAddress)]) -> Option<Notice> {
    let lines =
        format_dependent_list(cascaded, |(object, _)| format!("drop cascades to {}", writer.describe_object(*object)));
    match cascaded.len() {
        0 => None,
        1 => Some(Notice::new(lines)),
        count => Some(Notice { detail: Some(lines), ..Notice::new(format!("drop cascades to {count} other objects")) }),
    }
}

fn dependents_exist_error(
    writer: &CatalogWriter<'_, '_>,
    what: Option<ObjectAddress>,
    cascaded: &[(ObjectAddress, ObjectAddress)],
) -> Error {
    let message = match what {
        Some(what) => format!("cannot drop {} because other objects depend on it", writer.describe_object(what)),
        None => "cannot drop desired object(s) because other objects depend on them".to_owned(),
    };
    // A key is used through its index.
    let cause = |cause: ObjectAddress| match writer.view.relation(cause.id) {
        Some(_) if cause.part == ObjectPart::Whole => writer.describe(cause.id),
        _ => writer.describe_object(cause),
    };
    let line = |edge: &(ObjectAddress, ObjectAddress)| {
        format!("{} depends on {}", writer.describe_object(edge.0), cause(edge.1))
    };
    Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_detail(format_dependent_list(cascaded, line))
        .with_hint("Use DROP ... CASCADE to drop the dependent objects too.")
}

/// Updates the surviving descriptors, then removes the dropped ones.
async fn remove(writer: &mut CatalogWriter<'_, '_>, removal: &DropSet) -> Result<()> {
    let before = writer.view.clone();
    let (mut wholes, mut parts) = (Vec::new(), BTreeMap::<u32, BTreeSet<ObjectAddress>>::new());
    for object in &removal.order {
        let Some(holder) = before.containing_descriptor(object.id) else { continue };
        if let SharedDescriptor::Table(table) = holder
            && let Some(key) = table.foreign_keys.iter().find(|key| key.id == object.id)
            && !removal.drops_whole_object(key.parent.0)
        {
            constraint::drop_foreign_key(writer, table.id, key.id).await?;
        } else if *object == ObjectAddress::whole(holder.id()) {
            wholes.push(holder);
        } else if !removal.drops_whole_object(holder.id()) {
            parts.entry(holder.id()).or_default().insert(*object);
        }
    }
    for (holder, parts) in parts {
        remove_parts(writer, holder, &parts).await?;
    }
    for whole in &wholes {
        if let SharedDescriptor::Table(table) = whole
            && table.partition_of.is_some_and(|parent| !removal.drops_whole_object(parent.0))
        {
            Box::pin(super::partition::remove_from_parent(writer, table)).await?;
        }
        remove_whole_object(writer, whole).await?;
    }
    let has_places =
        wholes.iter().any(|whole| matches!(whole, SharedDescriptor::Database(_) | SharedDescriptor::Schema(_)));
    if has_places { role::remove_orphaned_role_defaults(writer).await } else { Ok(()) }
}

async fn remove_parts(writer: &mut CatalogWriter<'_, '_>, holder: u32, parts: &BTreeSet<ObjectAddress>) -> Result<()> {
    let (columns, others): (Vec<&ObjectAddress>, Vec<&ObjectAddress>) =
        parts.iter().partition(|object| matches!(object.part, ObjectPart::Column(_)));
    remove_from_descriptor(writer, holder, &others).await?;
    // The rows are rewritten under a hidden key, which needs the columns of the old key to still exist.
    if let Some(SharedDescriptor::Table(table)) = writer.view.descriptor(holder).cloned()
        && parts.contains(&ObjectAddress::whole(table.primary.oid()))
    {
        Box::pin(alter::drop_primary_key(writer, table.id)).await?;
    }
    remove_from_descriptor(writer, holder, &columns).await
}

async fn remove_from_descriptor(
    writer: &mut CatalogWriter<'_, '_>,
    holder: u32,
    parts: &[&ObjectAddress],
) -> Result<()> {
    if parts.is_empty() {
        return Ok(());
    }
    // Last to first, since the attributes of a composite type are numbered by position.
    writer.update_descriptor(holder, |descriptor| parts.iter().rev().for_each(|part| descriptor.remove(**part))).await
}

async fn remove_whole_object(writer: &mut CatalogWriter<'_, '_>, whole: &SharedDescriptor) -> Result<()> {
    let id = whole.id();
    // A concurrent CREATE must not put anything into a database or schema that is being dropped.
    match whole {
        SharedDescriptor::Database(_) => writer.depend_on_namespace(NameKind::Schema, id),
        SharedDescriptor::Schema(_) => {
            NameKind::SCHEMA_SCOPED_KINDS.into_iter().for_each(|kind| writer.depend_on_namespace(kind, id))
        }
        SharedDescriptor::Sequence(_) => return object::remove_sequence(writer, SequenceId(id)).await,
        _ => {}
    }
    writer.remove(id).await
}
