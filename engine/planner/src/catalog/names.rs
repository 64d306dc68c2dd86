//! Names of objects in strings, as the `reg*` types read and write them: `'s."T"'::regclass`.

use super::acl::{ObjectClass, Rights};
use super::rights::Actor;
use super::system;
use super::view::{CatalogView, Relation, SearchPath};
use quorate_types::identifier::quote_ident;
use quorate_types::{ObjectKind, ObjectNames};
use std::sync::Arc;

/// The parts of a possibly qualified, possibly quoted name in a string; `None` if it is not one.
pub fn parse_qualified(text: &str) -> Option<Vec<String>> {
    let mut parts = Vec::new();
    let mut rest = text.trim();
    loop {
        let (part, after) = parse_part(rest)?;
        parts.push(part);
        rest = after.trim_start();
        match rest.strip_prefix('.') {
            Some(more) => rest = more.trim_start(),
            None if rest.is_empty() => return Some(parts),
            None => return None,
        }
    }
}

fn parse_part(text: &str) -> Option<(String, &str)> {
    let Some(quoted) = text.strip_prefix('"') else {
        let end = text.find(|c: char| c == '.' || c == '"' || c.is_whitespace()).unwrap_or(text.len());
        return (end > 0).then(|| (text[..end].to_lowercase(), &text[end..]));
    };
    let mut name = String::new();
    let mut chars = quoted.char_indices().peekable();
    while let Some((at, c)) = chars.next() {
        if c != '"' {
            name.push(c);
        } else if chars.peek().is_some_and(|(_, next)| *next == '"') {
            name.push('"');
            chars.next();
        } else {
            return (!name.is_empty()).then(|| (name, &quoted[at + 1..]));
        }
    }
    None
}

/// The name of a relation or type as SQL, with its schema unless `path` finds it without.
pub fn spelled_name(catalog: &CatalogView, path: Option<&SearchPath>, kind: ObjectKind, oid: u32) -> Option<String> {
    let relation = catalog.relation(if kind == ObjectKind::Type { system::relation_of_type(oid)?.0 } else { oid })?;
    let name = quote_ident(relation.name());
    if path.is_some_and(|path| catalog.is_visible(path, &relation)) {
        return Some(name);
    }
    Some(format!("{}.{name}", quote_ident(catalog.schema_name(relation.schema())?)))
}

/// The catalog as the `reg*` types see it from one session.
#[derive(Clone, Debug)]
pub struct CatalogNames {
    /// The catalog.
    pub view: Arc<CatalogView>,
    /// The session's path.
    pub path: SearchPath,
    /// The role that sent the names as values, if any: objects in schemas that it may not use are not found.
    pub actor: Option<Arc<Actor>>,
}

impl ObjectNames for CatalogNames {
    fn oid_of(&self, kind: ObjectKind, name: &str) -> Option<u32> {
        let parts = parse_qualified(name)?;
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        match (kind, parts.as_slice()) {
            (ObjectKind::Relation, [name]) => self.view.resolve(&self.path, None, name).map(|found| found.oid()),
            (ObjectKind::Relation, [schema, name]) => {
                let id = self.view.schema_named(self.path.database, schema)?;
                let is_usable =
                    |actor: &Arc<Actor>| actor.rights_on(&self.view, ObjectClass::Schema, id.0).has(Rights::USAGE);
                if !self.actor.as_ref().is_none_or(is_usable) {
                    return None;
                }
                self.view.resolve(&self.path, Some(schema), name).map(|found| found.oid())
            }
            (ObjectKind::Schema, [name]) => self.view.schema_named(self.path.database, name).map(|id| id.0),
            (ObjectKind::Role, [name]) => self.view.role_named(name).map(|role| role.id.0),
            (ObjectKind::Function, [name] | ["pg_catalog", name]) => match system::functions_named(name) {
                [only] => Some(*only),
                _ => None,
            },
            (ObjectKind::Type, _) => {
                let (name, is_array) = name.strip_suffix("[]").map_or((name, false), |name| (name, true));
                let relation = self.oid_of(ObjectKind::Relation, name)?;
                let is_table = matches!(self.view.relation(relation)?, Relation::Table(_) | Relation::Virtual(_));
                let ty = if is_array { system::row_array_type(relation) } else { system::row_type(relation) };
                is_table.then_some(ty)
            }
            _ => None,
        }
    }

    fn name_of(&self, kind: ObjectKind, oid: u32) -> Option<String> {
        match kind {
            ObjectKind::Relation => {
                let relation = self.view.relation(oid)?;
                let name = quote_ident(relation.name());
                if self.view.is_visible(&self.path, &relation) {
                    return Some(name);
                }
                let schema = self.view.schema_name(relation.schema())?;
                Some(format!("{}.{name}", quote_ident(schema)))
            }
            ObjectKind::Schema => self.view.schema_name(super::SchemaId(oid)).map(quote_ident),
            ObjectKind::Role => self.view.role(super::RoleId(oid)).map(|role| quote_ident(&role.name)),
            ObjectKind::Function => {
                let name = system::function_name(oid)?;
                let shown = quote_ident(name);
                // A name that several functions share does not mean this one by itself.
                let is_only = system::functions_named(name).len() == 1;
                Some(if is_only { shown } else { format!("{}.{shown}", system::PG_CATALOG) })
            }
            ObjectKind::Type => match system::relation_of_type(oid) {
                Some((relation, is_array)) => {
                    let name = self.name_of(ObjectKind::Relation, relation)?;
                    Some(if is_array { format!("{name}[]") } else { name })
                }
                None => system::pseudo_type_name(oid).map(quote_ident),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn qualified_names_are_cut_at_dots_outside_quotes() {
        let parts = |text| parse_qualified(text).unwrap_or_default();
        assert_eq!(parts("Public.\"A.b\""), ["public", "A.b"]);
        assert_eq!(parts(" t "), ["t"]);
        assert!(parse_qualified("a..b").is_none());
        assert!(parse_qualified("\"open").is_none());
    }
}
