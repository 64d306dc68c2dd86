//! A parsed path, with the members of a document that it can reach. Only those are parsed of a stored document.
//!
//! ```text
//!   $.items[*] ? (@.qty > 8).name       enters "items" and "qty" at any depth, and returns "name" whole
//! ```
//! Conditions and methods tell objects apart only by the members that they name. The exceptions, `.*`, `.**` and `keyvalue()`,
//! need the whole document.

use super::{Accessor, Expr};
use crate::cache::MAX_CACHED_TEXT_BYTES;
use crate::json::json_tree;
use quorate_types::error::Result;
use quorate_types::json::Selection;
use quorate_types::jsonpath::{self, Invocation, JsonPath, Method};
use quorate_types::{Json, Value, stack};
use std::sync::Arc;

#[derive(Debug)]
pub(crate) struct CompiledPath {
    pub path: JsonPath<Invocation>,
    /// The keys that the path names; `None` if it may reach any member.
    keys: Option<Vec<String>>,
}

impl CompiledPath {
    pub(super) fn parse(text: &str) -> Result<CompiledPath> {
        let path = jsonpath::parse_whole(text)?;
        // A path that is parsed for each row is not searched for names.
        if text.len() > MAX_CACHED_TEXT_BYTES {
            return Ok(CompiledPath { path, keys: None });
        }
        let mut keys = Vec::new();
        Ok(CompiledPath { keys: add_keys(&path.root, &mut keys).map(|()| keys), path })
    }

    /// A tree on which the path has the same items as on `document`. Objects among them are whole only if they `are_returned`.
    pub fn parse_reachable_parts(&self, document: &Value, are_returned: bool) -> Result<Arc<Json>> {
        let returned = if are_returned { last_key(&self.path.root).map(Some) } else { Some(None) };
        let (Value::Json(text), Some(keys), Some(returned)) = (document, &self.keys, returned) else {
            return json_tree(document);
        };
        let select = |key: &str| match keys.iter().any(|named| named == key) {
            true if returned == Some(key) => Selection::Whole,
            true => Selection::Enter,
            false => Selection::Omit,
        };
        Json::parse_selected(text, &select).map(Arc::new)
    }
}

/// The key of the members in which all items of a path lie.
fn last_key(expr: &Expr) -> Option<&str> {
    let Expr::Path(_, accessors) = expr else { return None };
    accessors.iter().rev().find_map(|it| if let Accessor::Member(key) = it { Some(key.as_str()) } else { None })
}

/// `None` if the expression may reach members that it does not name.
fn add_keys(expr: &Expr, keys: &mut Vec<String>) -> Option<()> {
    stack::with_enough_stack(|| match expr {
        Expr::Root | Expr::Current | Expr::Last | Expr::Variable(_) | Expr::Literal(_) => Some(()),
        Expr::Sign(_, input)
        | Expr::Not(input)
        | Expr::IsUnknown(input)
        | Expr::Exists(input)
        | Expr::LikeRegex(input, ..) => add_keys(input, keys),
        Expr::Binary(_, left, right)
        | Expr::Compare(_, left, right)
        | Expr::And(left, right)
        | Expr::Or(left, right)
        | Expr::StartsWith(left, right) => add_keys(left, keys).and(add_keys(right, keys)),
        Expr::Path(base, accessors) => {
            add_keys(base, keys)?;
            accessors.iter().try_for_each(|accessor| add_accessed_keys(accessor, keys))
        }
    })
}

fn add_accessed_keys(accessor: &Accessor, keys: &mut Vec<String>) -> Option<()> {
    match accessor {
        Accessor::AnyMember | Accessor::Descendants(..) | Accessor::Method(Invocation::Plain(Method::KeyValue)) => {
            return None;
        }
        Accessor::AnyElement | Accessor::Method(_) => {}
        Accessor::Member(key) => keys.push(key.clone()),
        Accessor::Filter(condition) => add_keys(condition, keys)?,
        Accessor::Elements(list) => {
            list.iter().flat_map(|(from, to)| [from].into_iter().chain(to)).try_for_each(|it| add_keys(it, keys))?;
        }
    }
    Some(())
}
