//! Constants in the texts of definitions, whose meaning is fixed when they are written.
//!
//! ```text
//!   written     nextval('numbers')                              with a search path, a time zone, a date order
//!   kept        nextval('tenant_a.numbers'::regclass)           the same for every session, at all times
//!   shown       nextval('numbers'::regclass)                    as the session that asks would write it
//! ```
//! The binder appends the type to each constant whose meaning depends on the session, and [`super::StoredSql::normalize_constants`]
//! fixes their values.
//!
//! Bare text has no name references. It is searched for the relations that it names, and [`reformat_known_constants`] updates
//! it after a rename. A text of 0.1.0 may hold names without schema, as in `nextval('numbers')`: [`qualify_relation_names`]
//! decides which relation is meant.

use super::names::CatalogNames;
use super::stored::quote_string_literal;
use super::{CatalogView, DatabaseId, NameKind, SchemaId, SearchPath, StoredSql, parse_qualified, quote_ident};
use crate::parser::{OutlineTokenKind, TokenOutline};
use quorate_types::{Type, TypeContext, Value};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

/// A string constant with its type, `'text'::type`, in the text of an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TypedConstant {
    /// The bytes of the constant, including its type.
    pub(super) bytes: Range<usize>,
    pub(super) text: String,
    pub(super) ty: Type,
}

/// Whether the text of a constant of this type means different values in different sessions, or at different times.
pub fn depends_on_session(ty: &Type) -> bool {
    match ty {
        Type::Array(element) => depends_on_session(element),
        Type::Regclass | Type::Date | Type::Time(_) | Type::Timestamp(_) | Type::Timestamptz(_) => true,
        _ => false,
    }
}

/// Whether values of this type are written as the names of objects that users can make.
pub fn is_object_name_type(ty: &Type) -> bool {
    matches!(ty, Type::Regclass | Type::Regtype | Type::Regproc | Type::Regnamespace | Type::Regrole)
        || ty.is_oid() && ty.base_type().is_some_and(|base| base.needs_session)
}

/// A bare text of a table in `home` with a schema and a type for each name of a relation that lacks them. The relation is the one
/// in `home`, else that in `public`, else the oldest of that name in the database.
pub fn qualify_relation_names<'t>(text: &'t str, catalog: &CatalogView, home: SchemaId) -> Cow<'t, str> {
    let Some(database) = catalog.schema(home).map(|schema| schema.database).filter(|_| text.contains('\'')) else {
        return Cow::Borrowed(text);
    };
    let schema_of = |name: &str| {
        let id_in = |schema: SchemaId| catalog.id_named(NameKind::Relation, schema.0, name).map(|id| (id, schema));
        let lasting = || catalog.schemas(database).filter(|schema| schema.node.is_none());
        let near = id_in(home).or_else(|| id_in(catalog.schema_named(database, "public")?));
        catalog.schema_name(near.or_else(|| lasting().filter_map(|schema| id_in(schema.id)).min())?.1)
    };
    let outline = TokenOutline::of(text);
    let edit = |(bytes, value): (Range<usize>, String)| {
        let at = outline.token_index_at_byte(bytes.start);
        let is_typed = outline.is_word_at(at + 1, ":")
            && outline.is_word_at(at + 3, "regclass")
            && !outline.is_word_at(at + 4, "[");
        let is_cast = outline.is_word_at(at + 1, "as")
            && outline.is_word_at(at + 2, "regclass")
            && outline.is_word_at(at + 3, ")");
        let takes_sequence =
            ["nextval", "currval", "setval"].iter().any(|name| outline.is_preceded_by(at.saturating_sub(1), name));
        let is_argument =
            takes_sequence && outline.is_preceded_by(at, "(") && matches!(outline.token_text(at + 1), ")" | ",");
        let name = match parse_qualified(&value).filter(|_| is_typed || is_cast || is_argument)?.as_slice() {
            [name] if !name.starts_with("pg_") => format!("{}.{}", quote_ident(schema_of(name)?), quote_ident(name)),
            [_, _] if !is_typed => value,
            _ => return None,
        };
        Some((bytes, quote_string_literal(&name) + if is_typed { "" } else { "::regclass" }))
    };
    let edits: Vec<_> = string_constants(text).into_iter().filter_map(edit).collect();
    if edits.is_empty() {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(StoredSql::bare(text).edited(edits).original_text().to_owned())
    }
}

/// The string constants in the text of an expression: the bytes of each, including quotes, and its value.
fn string_constants(text: &str) -> Vec<(Range<usize>, String)> {
    let strings = TokenOutline::of(text).pieces.into_iter().filter(|piece| piece.kind == OutlineTokenKind::String);
    let value = |bytes: &Range<usize>| Some(text.get(bytes.start + 1..bytes.end - 1)?.replace("''", "'"));
    strings.filter_map(|piece| Some((piece.bytes.clone(), value(&piece.bytes)?))).collect()
}

/// The type that `rest` begins with, of those whose constants depend on the session; and its length.
fn session_dependent_type_at(rest: &str) -> Option<(Type, usize)> {
    let digits = [None].into_iter().chain((0..=6).map(Some));
    let times = digits.flat_map(|digits| [Type::Timestamptz(digits), Type::Timestamp(digits), Type::Time(digits)]);
    let (ty, length) = [Type::Regclass, Type::Date].into_iter().chain(times).find_map(|ty| {
        let name = ty.to_string();
        let begins = rest.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(&name));
        begins.then_some((ty, name.len()))
    })?;
    let is_array = rest[length..].starts_with("[]");
    Some(if is_array { (Type::array_of(ty), length + 2) } else { (ty, length) })
}

pub(super) fn typed_constants(text: &str) -> Vec<TypedConstant> {
    if !text.contains("::") {
        return Vec::new();
    }
    let typed = |(bytes, value): (Range<usize>, String)| {
        let (ty, length) = session_dependent_type_at(text[bytes.end..].strip_prefix("::")?)?;
        Some(TypedConstant { bytes: bytes.start..bytes.end + 2 + length, text: value, ty })
    };
    string_constants(text).into_iter().filter_map(typed).collect()
}

/// The context for texts that belong to no session: names with their schema, UTC, ISO dates.
pub fn session_neutral_context(view: &Arc<CatalogView>, database: DatabaseId) -> TypeContext {
    let path = SearchPath::new(database, Vec::new());
    let names = CatalogNames { view: view.clone(), path, actor: None, escapes_bytea: false, records: None };
    TypeContext { names: Some(Arc::new(names)), ..TypeContext::default() }
}

/// A bare text with its constants read in `from` and written for `to`. Those that mean nothing in `from` stay as they are.
pub fn reformat_known_constants(text: &str, from: &TypeContext, to: &TypeContext) -> String {
    let mut retold = text.to_owned();
    for constant in typed_constants(text).into_iter().rev() {
        if let Ok(value) = Value::parse(&constant.text, &constant.ty, from) {
            replace_constant(&mut retold, &constant, &value, to);
        }
    }
    retold
}

fn replace_constant(text: &mut String, constant: &TypedConstant, value: &Value, to: &TypeContext) {
    let mut written = String::new();
    value.write_text(&constant.ty, to, &mut written);
    text.replace_range(constant.bytes.clone(), &format!("'{}'::{}", written.replace('\'', "''"), constant.ty));
}

/// OIDs of the relations that an expression names.
pub fn referenced_relations(text: &str, context: &TypeContext) -> Vec<u32> {
    let named = typed_constants(text).into_iter().filter(|constant| constant.ty == Type::Regclass);
    let oid = |constant: TypedConstant| Value::parse(&constant.text, &constant.ty, context).ok()?.as_i64();
    named.filter_map(oid).filter_map(|oid| u32::try_from(oid).ok()).collect()
}

impl super::Table {
    /// Gives CHECK constraints that are bare text, by name, the conditions that they have after a rename.
    pub fn rewrite_checks(&mut self, conditions: &[(String, String)]) {
        for check in &mut self.checks {
            if let Some((_, condition)) = conditions.iter().find(|(name, _)| *name == check.name) {
                check.expression = StoredSql::bare(condition);
            }
        }
    }
}
