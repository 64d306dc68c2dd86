//! The names of the objects that return, which later objects may have taken.

use super::super::writer::name_taken_error;
use super::cycle::UndroppedObject;
use quorate_planner::catalog::{CatalogView, NameKind, ObjectName, SchemaId, quote_ident};
use quorate_types::error::Result;
use std::collections::BTreeSet;

/// Maximum length of an identifier, in bytes.
const MAX_NAME_BYTES: usize = 63;

/// Assigns the names of the objects that one UNDROP restores.
#[derive(Default)]
pub(super) struct NameAssigner {
    given: BTreeSet<(NameKind, u32, String)>,
    /// The former name of the table that is being restored, and its name now.
    pub table: (String, String),
}

impl NameAssigner {
    /// Names the first member `new_name`. The others keep their names. Where one is taken, it gets a number if the
    /// first member is renamed, and is an error otherwise.
    pub fn name_members(&mut self, view: &CatalogView, members: &mut [UndroppedObject], new_name: &str) -> Result<()> {
        let Some((named, others)) = members.split_first_mut() else { return Ok(()) };
        let old = named.head.name();
        let (statement, is_aside) = (format!("UNDROP TABLE {} AS name", quote_ident(&old.text)), old.text != new_name);
        let new = ObjectName { text: new_name.to_owned(), ..old };
        if let Some(kind) = self.conflicting_name_kind(view, &new) {
            return Err(
                name_taken_error(kind, new_name).with_hint(format!("Give the table another name: {statement}."))
            );
        }
        named.head.set_name(new.clone());
        self.given.insert((new.kind, new.parent, new.text));
        for UndroppedObject { head, .. } in others {
            let old = head.name();
            if let Some(kind) = self.conflicting_name_kind(view, &old).filter(|_| !is_aside) {
                let (noun, name) = (head.noun(), old.display_name());
                return Err(name_taken_error(kind, name)
                    .with_detail(format!("Table \"{new_name}\" can only return with the dropped {noun} \"{name}\"."))
                    .with_hint(format!("Rename the existing one, or let {statement} choose another name for it.")));
            }
            for text in numbered_name_candidates(old.display_name()) {
                head.set_name(ObjectName { text, ..old.clone() });
                if self.conflicting_name_kind(view, &head.name()).is_none() {
                    break;
                }
            }
            let new = head.name();
            self.given.insert((new.kind, new.parent, new.text));
        }
        Ok(())
    }

    /// A free name for a partition, index or sequence.
    pub fn assign_unused_name(&mut self, view: &CatalogView, schema: SchemaId, name: &str) -> String {
        let is_free = |name: &str| !self.is_taken(view, NameKind::Relation, schema.0, name);
        let stem = match name.strip_prefix(&self.table.0) {
            Some(rest) if !is_free(name) => format!("{}{rest}", self.table.1),
            _ => name.to_owned(),
        };
        let free = numbered_name_candidates(&stem).find(|name| is_free(name)).unwrap_or_default();
        self.given.insert((NameKind::Relation, schema.0, free.clone()));
        free
    }

    /// The kind of object that has the name of a member. The name of a table is that of its row type too.
    fn conflicting_name_kind(&self, view: &CatalogView, name: &ObjectName) -> Option<NameKind> {
        let mut kinds = std::iter::once(name.kind).chain((name.kind == NameKind::Relation).then_some(NameKind::Type));
        kinds.find(|kind| self.is_taken(view, *kind, name.parent, &name.text))
    }

    fn is_taken(&self, view: &CatalogView, kind: NameKind, schema: u32, name: &str) -> bool {
        self.given.contains(&(kind, schema, name.to_owned())) || view.id_named(kind, schema, name).is_some()
    }
}

/// A name, and then that name with each number.
fn numbered_name_candidates(stem: &str) -> impl Iterator<Item = String> {
    (0..u32::MAX).map(move |number| {
        let suffix = if number == 0 { String::new() } else { number.to_string() };
        format!("{}{suffix}", &stem[..stem.floor_char_boundary(MAX_NAME_BYTES - suffix.len())])
    })
}
