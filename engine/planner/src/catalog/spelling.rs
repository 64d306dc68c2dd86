//! Spells stored SQL with the current names, so that it means the same when it is read without its name references.
//!
//! ```text
//!   kept          norm(name) <> 'm' AND lower(name) = (home).zip
//!   for a dump    public.norm((name)::text) <> 'medium' AND lower(name) = (home).code
//! ```
//! Arguments get casts only if the routine is overloaded.
//!
//! The functions of extensions have no references, and the binder ignores the schema before them. That schema may have been renamed, and
//! its old name may now belong to another role, so it is never spelled as it was written.

use super::extension::extension_overloading;
use super::names::object_sql_name;
use super::routine::{Mode, Routine};
use super::stored::{NameRef, NameTarget, quote_string_literal};
use super::{
    CatalogView, ColumnId, DatabaseId, RoleId, SchemaId, SearchPath, StoredSql, Table, TableId, definition,
    quote_ident, system,
};
use crate::parser::TokenOutline;
use quorate_sort::IndirectSort;
use quorate_types::{ObjectKind, Type};
use std::borrow::Cow;
use std::ops::Range;

/// New texts for some bytes of a text.
pub type TextEdits = Vec<(Range<usize>, String)>;

/// Stars inside each other multiply a text: beyond this many bytes they stay stars.
const MAX_STAR_EXPANSION_BYTES: usize = 16 << 20;

impl StoredSql {
    /// The text with the current names and their schemas. `table` is the table that stores it.
    pub fn sql(&self, catalog: &CatalogView, database: DatabaseId, table: Option<&Table>) -> Cow<'_, str> {
        if self.is_bare() {
            return self.with_schemas(catalog, table);
        }
        let mut edits = self.respelling_edits(catalog, database, None);
        edits.extend(table.into_iter().flat_map(|table| self.own_table_name_edits(table)));
        edits.indirect_sort_by_key(|(bytes, _)| (bytes.start, bytes.end));
        Cow::Owned(self.edited(edits).original_text().to_owned())
    }

    /// The text for the binder, which resolves all names by their references, except those of the table that stores it.
    pub fn with_current_names(&self, catalog: &CatalogView, table: Option<&Table>) -> Cow<'_, StoredSql> {
        if let Cow::Owned(text) = self.with_schemas(catalog, table) {
            return Cow::Owned(StoredSql::bare(text));
        }
        let is_new = |(bytes, name): &(Range<usize>, String)| self.original_text()[bytes.clone()] != *name;
        let edits: TextEdits =
            table.into_iter().flat_map(|table| self.own_table_name_edits(table)).filter(is_new).collect();
        if edits.is_empty() { Cow::Borrowed(self) } else { Cow::Owned(self.edited(edits)) }
    }

    fn with_schemas(&self, catalog: &CatalogView, table: Option<&Table>) -> Cow<'_, str> {
        match table.filter(|_| self.is_bare()) {
            Some(table) => definition::qualify_relation_names(self.original_text(), catalog, table.schema),
            None => Cow::Borrowed(self.original_text()),
        }
    }

    fn own_table_name_edits<'s>(&'s self, table: &'s Table) -> impl Iterator<Item = (Range<usize>, String)> + 's {
        self.name_refs().iter().filter_map(|place| match place.name {
            NameTarget::Column(id) => Some((place.bytes.clone(), quote_ident(&table.column(id)?.name))),
            NameTarget::OwnRow => Some((place.bytes.clone(), quote_ident(&table.name))),
            _ => None,
        })
    }

    /// The edits for its types, routines, attributes and constants, in no order. Schemas are left out where `path` needs none.
    pub fn respelling_edits(
        &self,
        catalog: &CatalogView,
        database: DatabaseId,
        path: Option<&SearchPath>,
    ) -> TextEdits {
        let (mut edits, mut outline) = (self.extension_call_edits(catalog, database, path.is_none()), None);
        let empty = SearchPath::new(database, Vec::new());
        for NameRef { bytes, name } in self.name_refs() {
            let is_of_extension = matches!(name, NameTarget::Type(oid) | NameTarget::Cast(oid)
                if Type::from_oid(*oid, -1).is_some_and(|ty| ty.extension().is_some()));
            let spelled = name.current_sql_text(catalog, path.or(is_of_extension.then_some(&empty)));
            edits.extend(spelled.map(|text| (bytes.clone(), text)));
            if let NameTarget::Routine(id) = name
                && let Some(routine) =
                    catalog.routine(*id).filter(|routine| catalog.has_competing_overloads(path, routine))
            {
                let outline = outline.get_or_insert_with(|| TokenOutline::of(self.original_text()));
                edits.extend(argument_cast_edits(
                    catalog,
                    path,
                    routine,
                    outline,
                    outline.token_index_at_byte(bytes.end),
                ));
            }
        }
        edits
    }

    /// The edits that put its extension's current schema before a call that has a schema. In an expression, which has no aliases that
    /// look like calls, also before one that a user's routine could capture.
    fn extension_call_edits(&self, catalog: &CatalogView, database: DatabaseId, is_expression: bool) -> TextEdits {
        if self.is_bare() || catalog.extensions(database).next().is_none() {
            return TextEdits::new();
        }
        let (outline, places) = (TokenOutline::of(self.original_text()), self.name_refs());
        let edit = |at: usize| {
            let (name, start) = (outline.name(at)?, outline.pieces[at].bytes.start);
            let declaring =
                quorate_function::extension::extension_of_function(&name).map(|(extension, _)| extension.name);
            let schema = catalog.extension_schema(database, declaring.or_else(|| extension_overloading(&name))?)?;
            let next = places.get(places.partition_point(|place| place.bytes.end <= start));
            if next.is_some_and(|place| place.bytes.start <= start) {
                return None;
            }
            if outline.is_preceded_by(at, ".") {
                let written = at.checked_sub(2)?;
                let is_system = system::schema_id(&outline.name(written)?).is_some();
                return (!is_system).then(|| (outline.bytes(written..written + 1), schema));
            }
            let is_built_in = declaring.is_none() || quorate_function::signatures(&name).is_some();
            let has_rival = || catalog.schemas(database).any(|it| !catalog.overloads(it.id.0, &name).is_empty());
            (is_expression && !is_built_in && is_call(&outline, at) && has_rival())
                .then(|| (start..start, format!("{schema}.")))
        };
        (0..outline.pieces.len()).filter(|at| outline.is_word_at(at + 1, "(")).filter_map(edit).collect()
    }
}

/// Whether a word is the bare name of a called function. After the words in the list, it is an alias, a type or syntax.
fn is_call(outline: &TokenOutline<'_>, at: usize) -> bool {
    outline.is_word_at(at + 1, "(") && ![".", ")", "as", ":"].iter().any(|it| outline.is_preceded_by(at, it))
}

impl NameTarget {
    /// The current text for a name that means the same in any context.
    fn current_sql_text(&self, catalog: &CatalogView, path: Option<&SearchPath>) -> Option<String> {
        match self {
            NameTarget::Constant(oid) => {
                object_sql_name(catalog, path, ObjectKind::Relation, *oid).map(|name| quote_string_literal(&name))
            }
            NameTarget::Labels(ty, value) => {
                catalog.current_value_text(*ty, value).map(|text| quote_string_literal(&text))
            }
            NameTarget::Objects(ty, oids) => {
                let ty = Type::from_oid(*ty, -1)?;
                let names = oids.iter().map(|oid| catalog.reg_value_text(path, ty.element().unwrap_or(&ty), *oid));
                Some(quote_string_literal(&constant_of(&ty, names.collect::<Option<_>>()?)))
            }
            // Without a path, only the written schema tells a built-in type from a user's of the same name.
            NameTarget::Cast(oid)
                if path.is_none() && Type::from_oid(*oid, -1).is_some_and(|ty| ty.extension().is_none()) =>
            {
                None
            }
            NameTarget::Type(oid) | NameTarget::Cast(oid) => object_sql_name(catalog, path, ObjectKind::Type, *oid),
            NameTarget::Collation(id) => catalog.collation_sql_name(path, *id),
            NameTarget::Routine(id) => catalog.routine(*id).map(|routine| catalog.call_sql_name(path, routine)),
            NameTarget::Attribute(holder, id) => catalog.attribute_name(*holder, *id).map(quote_ident),
            NameTarget::RowEnd(holder, count) => {
                let added = ", NULL".repeat(catalog.attributes_of(*holder).len().saturating_sub(*count));
                Some(format!("{})", if *count == 0 { added.trim_start_matches(", ") } else { &added }))
            }
            NameTarget::Column(_)
            | NameTarget::OwnRow
            | NameTarget::Source(_)
            | NameTarget::Field(..)
            | NameTarget::Attributes(..) => None,
            NameTarget::Variable(_) | NameTarget::Target(..) | NameTarget::Unsettled(_) => None,
        }
    }

    /// The current value of the string at this reference, for the binder.
    pub fn current_string_value(&self, catalog: &CatalogView) -> Option<String> {
        match self {
            NameTarget::Constant(oid) => object_sql_name(catalog, None, ObjectKind::Relation, *oid),
            NameTarget::Labels(ty, value) => catalog.current_value_text(*ty, value),
            NameTarget::Objects(ty, oids) => {
                Some(constant_of(&Type::from_oid(*ty, -1)?, oids.iter().map(u32::to_string).collect()))
            }
            _ => None,
        }
    }
}

/// The text of the only value, or of an array of all.
fn constant_of(ty: &Type, values: Vec<String>) -> String {
    if ty.element().is_none() {
        return values.concat();
    }
    let element = |value: &String| format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\""));
    format!("{{{}}}", values.iter().map(element).collect::<Vec<_>>().join(","))
}

/// The edits that cast each argument in the parentheses at `open` to the type of its parameter.
fn argument_cast_edits(
    catalog: &CatalogView,
    path: Option<&SearchPath>,
    routine: &Routine,
    outline: &TokenOutline<'_>,
    open: usize,
) -> TextEdits {
    let taking: Vec<_> = routine.parameters.iter().filter(|it| it.mode.is_input() || routine.is_procedure).collect();
    let mut edits = TextEdits::new();
    for (place, mut pieces) in outline.argument_ranges(open).into_iter().enumerate() {
        let is_spread = outline.is_word_at(pieces.start, "variadic") && pieces.len() > 1;
        pieces.start += usize::from(is_spread);
        let is_named = matches!([1, 2].map(|ahead| outline.token_text(pieces.start + ahead)), ["=", ">"] | [":", "="]);
        let parameter = match is_named {
            true => taking.iter().find(|it| outline.name(pieces.start).as_ref() == Some(&it.name)),
            false => taking.get(place).or(taking.last()),
        };
        pieces.start += if is_named { 3 } else { 0 };
        let Some(parameter) = parameter.filter(|_| !pieces.is_empty()) else { continue };
        let Some(ty) = catalog.declared_type(parameter.ty).filter(|ty| *ty != Type::Record) else { continue };
        let is_element = parameter.mode == Mode::Variadic && !is_spread && !is_named;
        let (bytes, ty) =
            (outline.bytes(pieces), catalog.type_sql_name(path, ty.element().filter(|_| is_element).unwrap_or(&ty)));
        if !outline.text[bytes.clone()].ends_with(&format!(")::{ty}")) || !outline.text[bytes.clone()].starts_with('(')
        {
            edits.extend([(bytes.start..bytes.start, "(".to_owned()), (bytes.end..bytes.end, format!(")::{ty}"))]);
        }
    }
    edits
}

fn is_built_in(name: &str) -> bool {
    quorate_function::signatures(name).is_some() || !system::functions_named(name).is_empty()
}

impl CatalogView {
    /// The name of a routine in a call. One that a built-in function or an extension's has too always gets its schema.
    pub fn call_sql_name(&self, path: Option<&SearchPath>, routine: &Routine) -> String {
        self.routine_sql_name(
            path.filter(|_| !is_built_in(&routine.name) && !self.collides_with_extension(routine)),
            routine,
        )
    }

    fn collides_with_extension(&self, routine: &Routine) -> bool {
        self.schema(routine.schema).is_some_and(|it| !self.extension_routines(it.database, &routine.name).is_empty())
    }

    /// Qualifies built-in calls in a text, so that no routine on the path can capture them.
    pub fn qualify_built_in_calls<'t>(&self, path: &SearchPath, text: &'t str) -> Cow<'t, str> {
        let outline = TokenOutline::of(text);
        let is_taken = |at: &usize| {
            let is_syntax =
                |name: &str| super::routine::is_call_like_keyword(name) || ["overlay", "substring"].contains(&name);
            let name = is_call(&outline, *at)
                .then(|| outline.name(*at))
                .flatten()
                .filter(|name| is_built_in(name) && !is_syntax(name));
            name.is_some_and(|name| !self.routines_named(path, None, &name).is_empty())
        };
        let starts = (0..outline.pieces.len()).filter(is_taken).map(|at| outline.pieces[at].bytes.start);
        let edits: TextEdits = starts.map(|start| (start..start, format!("{}.", system::PG_CATALOG))).collect();
        if edits.is_empty() {
            Cow::Borrowed(text)
        } else {
            Cow::Owned(StoredSql::bare(text).edited(edits).original_text().to_owned())
        }
    }

    /// The text with each `(row).*` spelled out whose type has other attributes than it had.
    pub fn with_stars_expanded(&self, stored: &StoredSql) -> String {
        let (mut text, mut grown) = (stored.original_text().to_owned(), 0);
        for NameRef { bytes, name } in stored.name_refs() {
            let NameTarget::Attributes(holder, kept) = name else { continue };
            if self.attributes_of(*holder).into_iter().eq(kept.iter().map(|(id, name)| (*id, name.as_str()))) {
                continue;
            }
            quorate_types::meter::spend_or_unwind(text.len() / 16);
            let outline = TokenOutline::of(&text);
            let star = outline.token_index_at_byte(bytes.start + grown);
            let is_open =
                |at: &usize| outline.is_word_at(*at, "(") && outline.pieces[*at].depth == outline.pieces[star].depth;
            let Some(open) = (0..star).rfind(is_open) else { continue };
            let (whole, row) = (outline.bytes(open..star + 1), &text[outline.bytes(open..star)]);
            let item = |(id, old): &(ColumnId, String)| {
                let name = self.attribute_name(*holder, *id).unwrap_or(old);
                let label = if name == old { String::new() } else { format!(" AS {}", quote_ident(old)) };
                format!("{row}{}{label}", quote_ident(name))
            };
            if kept.is_empty() || row.len().saturating_mul(kept.len()) + text.len() > MAX_STAR_EXPANSION_BYTES {
                continue;
            }
            let items = kept.iter().map(item).collect::<Vec<_>>().join(", ");
            grown += items.len().saturating_sub(whole.len());
            text.replace_range(whole, &items);
        }
        text
    }

    fn has_competing_overloads(&self, path: Option<&SearchPath>, routine: &Routine) -> bool {
        self.overloads(routine.schema.0, &routine.name).len() > 1
            || self.collides_with_extension(routine)
            || path.is_some_and(|path| self.routines_named(path, None, &routine.name).len() > 1)
    }

    /// The text of a value of a `reg*` type; `None` for a built-in function, which keeps the name that it was written with.
    fn reg_value_text(&self, path: Option<&SearchPath>, ty: &Type, oid: u32) -> Option<String> {
        match ty {
            Type::Regclass => object_sql_name(self, path, ObjectKind::Relation, oid),
            Type::Regtype => object_sql_name(self, path, ObjectKind::Type, oid),
            Type::Regnamespace => self.schema_name(SchemaId(oid)).map(quote_ident),
            Type::Regrole => self.role(RoleId(oid)).map(|role| quote_ident(&role.name)),
            Type::Regproc => self.routine(oid).map(|routine| self.routine_sql_name(path, routine)),
            _ => {
                let routine = self.routine(oid)?;
                let empty = SearchPath::new(self.schema(routine.schema)?.database, Vec::new());
                Some(self.routine_signature(path.unwrap_or(&empty), routine))
            }
        }
    }

    /// The attributes of a composite type or the columns of a relation, in order.
    pub fn attributes_of(&self, holder: u32) -> Vec<(ColumnId, &str)> {
        if let Some(table) = self.table(TableId(holder)) {
            return table.visible_columns().map(|(_, column)| (column.id, column.name.as_str())).collect();
        }
        let attributes = self.user_type(holder).and_then(|composite| composite.attributes()).unwrap_or_default();
        attributes.iter().zip(1..).map(|((name, _), number)| (ColumnId(number), name.as_str())).collect()
    }

    /// The current name of an attribute or column.
    pub fn attribute_name(&self, holder: u32, id: ColumnId) -> Option<&str> {
        match self.table(TableId(holder)) {
            Some(table) => table.column(id).map(|column| column.name.as_str()),
            None => Some(&self.user_type(holder)?.attributes()?.get((id.0 as usize).checked_sub(1)?)?.0),
        }
    }
}
