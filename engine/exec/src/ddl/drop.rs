//! DROP of any object: walks the dependency graph to find everything that must be dropped with it, and removes each.
//!
//! The walk and its messages follow PostgreSQL's: an object that only a normal edge leads to needs CASCADE.

use super::access::role;
use super::object;
use super::table::{alter, constraint};
use super::writer::CatalogWriter;
use crate::notice::Notice;
use quorate_planner::catalog::{
    CatalogView, Dependency, DependencyKind, NameKind, Object, ObjectPart, SequenceId, SharedDescriptor, TableId,
};
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of dependent objects that a message lists.
const MAX_LINES: usize = 100;

/// The objects that one DROP removes.
#[derive(Default)]
struct Removal {
    /// The objects in the order of removal: each comes after its dependents.
    order: Vec<Object>,
    /// For each object, the one whose removal causes its own; `None` if it needs no CASCADE.
    causes: BTreeMap<Object, Option<Object>>,
}

impl Removal {
    fn of(catalog: &CatalogView, objects: &[Object]) -> Removal {
        let mut removal = Removal::default();
        for object in objects {
            if removal.causes.insert(*object, None).is_none() {
                removal.walk(catalog, *object);
            }
        }
        removal
    }

    /// Adds the dependents of an object, depth first and the newest first.
    fn walk(&mut self, catalog: &CatalogView, start: Object) {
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

    fn dependents(&self, catalog: &CatalogView, object: Object) -> Vec<Dependency> {
        let mut edges = catalog.dependents(object, |other| self.causes.contains_key(&other));
        edges.indirect_sort_by_key(|edge| edge.user);
        edges
    }

    /// Whether the whole object with this id is removed.
    fn takes(&self, id: u32) -> bool {
        self.causes.contains_key(&Object::whole(id))
    }

    /// The objects that need CASCADE, each with its cause.
    fn cascaded(&self) -> Vec<(Object, Object)> {
        let listed =
            self.order.iter().rev().filter(|object| object.part == ObjectPart::Whole || !self.takes(object.id));
        listed.filter_map(|object| Some((*object, (*self.causes.get(object)?)?))).collect()
    }
}

/// Drops objects. Their dependents are dropped too with `cascade`, and are an error without it.
pub async fn drop_objects(writer: &mut CatalogWriter<'_, '_>, objects: &[Object], cascade: bool) -> Result<()> {
    let what = match objects {
        [first, rest @ ..] if rest.iter().all(|other| other == first) => Some(*first),
        _ => None,
    };
    drop_as(writer, what, objects, cascade).await
}

/// Like [`drop_objects`], but errors name only `what`.
pub async fn drop_as(
    writer: &mut CatalogWriter<'_, '_>,
    what: Option<Object>,
    objects: &[Object],
    cascade: bool,
) -> Result<()> {
    let removal = Removal::of(&writer.view, objects);
    objects.iter().try_for_each(|object| refuse_internal(writer, &removal, *object))?;
    objects.iter().try_for_each(|it| super::partition::refuse_inherited(writer, *it, |id| removal.takes(id)))?;
    let cascaded = removal.cascaded();
    if !cascade && !cascaded.is_empty() {
        return Err(still_needed(writer, what, &cascaded));
    }
    let notice = cascade_notice(writer, &cascaded);
    for object in objects.iter().filter(|object| object.part == ObjectPart::Whole) {
        if writer.view.table(TableId(object.id)).is_some() {
            writer.await_table(TableId(object.id)).await?;
        }
    }
    remove(writer, &removal).await?;
    notice.into_iter().for_each(|notice| writer.context.env.notice(notice));
    Ok(())
}

/// Drops objects with all their dependents, without a notice.
pub async fn drop_silently(writer: &mut CatalogWriter<'_, '_>, objects: &[Object]) -> Result<()> {
    let removal = Removal::of(&writer.view, objects);
    remove(writer, &removal).await
}

/// An internal part of an object can be dropped only with that object.
fn refuse_internal(writer: &CatalogWriter<'_, '_>, removal: &Removal, object: Object) -> Result<()> {
    let stays = |owner: Object| !removal.takes(owner.id) && !removal.causes.contains_key(&owner);
    let mut edges = writer.view.uses_of(object.id).iter();
    let Some(edge) = edges.find(|edge| edge.user == object && edge.tie == DependencyKind::Internal && stays(edge.used))
    else {
        return Ok(());
    };
    let (what, owner) = (writer.describe_object(object), writer.describe_object(edge.used));
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, format!("cannot drop {what} because {owner} requires it"))
        .with_hint(format!("You can drop {owner} instead.")))
}

fn listed(cascaded: &[(Object, Object)], line: impl Fn(&(Object, Object)) -> String) -> String {
    let mut lines: Vec<String> = cascaded.iter().take(MAX_LINES).map(line).collect();
    if cascaded.len() > MAX_LINES {
        lines.push(format!("and {} other objects", cascaded.len() - MAX_LINES));
    }
    lines.join("\n")
}

fn cascade_notice(writer: &CatalogWriter<'_, '_>, cascaded: &[(Object, Object)]) -> Option<Notice> {
    let lines = listed(cascaded, |(object, _)| format!("drop cascades to {}", writer.describe_object(*object)));
    match cascaded.len() {
        0 => None,
        1 => Some(Notice::new(lines)),
        count => Some(Notice { detail: Some(lines), ..Notice::new(format!("drop cascades to {count} other objects")) }),
    }
}

fn still_needed(writer: &CatalogWriter<'_, '_>, what: Option<Object>, cascaded: &[(Object, Object)]) -> Error {
    let message = match what {
        Some(what) => format!("cannot drop {} because other objects depend on it", writer.describe_object(what)),
        None => "cannot drop desired object(s) because other objects depend on them".to_owned(),
    };
    // A key is used through its index.
    let cause = |cause: Object| match writer.view.relation(cause.id) {
        Some(_) if cause.part == ObjectPart::Whole => writer.describe(cause.id),
        _ => writer.describe_object(cause),
    };
    let line = |edge: &(Object, Object)| format!("{} depends on {}", writer.describe_object(edge.0), cause(edge.1));
    Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_detail(listed(cascaded, line))
        .with_hint("Use DROP ... CASCADE to drop the dependent objects too.")
}

/// Updates the surviving descriptors, then removes the dropped ones.
async fn remove(writer: &mut CatalogWriter<'_, '_>, removal: &Removal) -> Result<()> {
    let before = writer.view.clone();
    let (mut wholes, mut parts) = (Vec::new(), BTreeMap::<u32, BTreeSet<Object>>::new());
    for object in &removal.order {
        let Some(holder) = before.holder(object.id) else { continue };
        if let SharedDescriptor::Table(table) = holder
            && let Some(key) = table.foreign_keys.iter().find(|key| key.id == object.id)
            && !removal.takes(key.parent.0)
        {
            constraint::drop_foreign_key(writer, table.id, key.id).await?;
        } else if *object == Object::whole(holder.id()) {
            wholes.push(holder);
        } else if !removal.takes(holder.id()) {
            parts.entry(holder.id()).or_default().insert(*object);
        }
    }
    for (holder, parts) in parts {
        remove_parts(writer, holder, &parts).await?;
    }
    for whole in &wholes {
        if let SharedDescriptor::Table(table) = whole
            && table.partition_of.is_some_and(|parent| !removal.takes(parent.0))
        {
            Box::pin(super::partition::leave_parent(writer, table)).await?;
        }
        remove_whole(writer, whole).await?;
    }
    let has_places =
        wholes.iter().any(|whole| matches!(whole, SharedDescriptor::Database(_) | SharedDescriptor::Schema(_)));
    if has_places { role::forget_places(writer).await } else { Ok(()) }
}

async fn remove_parts(writer: &mut CatalogWriter<'_, '_>, holder: u32, parts: &BTreeSet<Object>) -> Result<()> {
    let (columns, others): (Vec<&Object>, Vec<&Object>) =
        parts.iter().partition(|object| matches!(object.part, ObjectPart::Column(_)));
    remove_from(writer, holder, &others).await?;
    // The rows are rewritten under a hidden key, which needs the columns of the old key to still exist.
    if let Some(SharedDescriptor::Table(table)) = writer.view.descriptor(holder).cloned()
        && parts.contains(&Object::whole(table.primary.id.0))
    {
        Box::pin(alter::drop_primary_key(writer, table.id)).await?;
    }
    remove_from(writer, holder, &columns).await
}

async fn remove_from(writer: &mut CatalogWriter<'_, '_>, holder: u32, parts: &[&Object]) -> Result<()> {
    if parts.is_empty() {
        return Ok(());
    }
    // Last to first, since the attributes of a composite type are numbered by position.
    writer.change(holder, |descriptor| parts.iter().rev().for_each(|part| descriptor.remove(**part))).await
}

async fn remove_whole(writer: &mut CatalogWriter<'_, '_>, whole: &SharedDescriptor) -> Result<()> {
    let id = whole.id();
    // A concurrent CREATE must not put anything into a database or schema that is being dropped.
    match whole {
        SharedDescriptor::Database(_) => writer.rely_on_names(NameKind::Schema, id),
        SharedDescriptor::Schema(_) => NameKind::IN_SCHEMA.into_iter().for_each(|kind| writer.rely_on_names(kind, id)),
        SharedDescriptor::Sequence(_) => return object::remove_sequence(writer, SequenceId(id)).await,
        _ => {}
    }
    writer.remove(id).await
}
