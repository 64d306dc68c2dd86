//! SQL that the catalog stores: its text, and a name reference ([`NameRef`]) for the object that each name meant when
//! it was written.
//!
//! ```text
//!   sql      price > 0 AND id < nextval('numbers'::regclass)
//!   refs     ^^^^^ column 2 ^^ column 1 ^^^^^^^^^ relation 16390
//! ```
//! The binder resolves each name by its reference, and a call without one is built in. So a rename rewrites nothing,
//! and neither a search path nor a newer object can change the meaning. `spelling` gives the text the current names,
//! for people and dumps.
//!
//! A query also stores each relation of its FROM clauses as it was ([`FromRelation`]). It is bound against those columns
//! under those names, so `*`, NATURAL and bare names keep their meaning, whatever is added to a table or renamed in it.
//!
//! ```text
//!   written under        first byte   has
//!   cluster version 5    fe           all references
//!   cluster version 4    ff           those up to `NameTarget::Routine`; the rest before a rename (`binder::resolve_again`)
//!   earlier versions     text         none: it is searched for names, and rewritten by a rename (`definition`)
//! ```
//!
//! Invariant: name references are in order and do not overlap.

use super::codec::{DescriptorField, UnreadableField, tagged};
use super::user_type::defining_descriptor_id;
use super::written_type::built_in_type;
use super::{ColumnId, FIRST_USER_OID, base_id_of_oid, definition};
use crate::parser::parse_expr;
use quorate_sort::IndirectSort;
use quorate_types::error::Error;
use quorate_types::{Type, TypeContext, Value, row};
use sqlparser::ast;
use std::any::Any;
use std::ops::Range;

/// An expression or query of the catalog.
#[derive(Clone, Debug, Default)]
pub struct StoredSql {
    sql: String,
    /// The name references; `None` for bare text.
    places: Option<Vec<NameRef>>,
    /// The attributes that it means by their positions, as `ROW_COST(1, 2)::pair` does. `None` in the forms before version 5.
    positional: Option<Vec<(u32, ColumnId)>>,
    /// Only a text that was just bound knows this: it is not stored.
    addition: SyntaxVersion,
}

/// The newest built-in type, function or syntax in a text, by the first cluster version whose nodes can bind it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SyntaxVersion {
    #[default]
    None,
    OfVersion5,
    OfVersion6,
    OfVersion7,
}

/// Texts with the same meanings are equal, in whichever form they are stored.
impl PartialEq for StoredSql {
    fn eq(&self, other: &StoredSql) -> bool {
        self.sql == other.sql
            && self.places == other.places
            && self.positional_attributes() == other.positional_attributes()
    }
}

impl Eq for StoredSql {}

/// The first byte of a stored text with name references. Bare text is stored as a string, and no UTF-8 begins with it.
const FORMAT_WITH_NAME_REFS: u8 = 0xff;
const FORMAT_FULLY_RESOLVED: u8 = 0xfe;

impl DescriptorField for StoredSql {
    fn write(&self, out: &mut Vec<u8>) {
        let Some(places) = &self.places else { return self.sql.write(out) };
        let text = (self.sql.clone(), places.clone());
        out.push(if self.is_resolved() { FORMAT_FULLY_RESOLVED } else { FORMAT_WITH_NAME_REFS });
        match &self.positional {
            Some(positional) => (text, positional.clone()).write(out),
            None => text.write(out),
        }
    }

    fn read(bytes: &[u8]) -> Result<StoredSql, UnreadableField> {
        let ((sql, places), positional): ((String, Vec<NameRef>), _) = match bytes {
            [FORMAT_FULLY_RESOLVED, rest @ ..] => {
                DescriptorField::read(rest).map(|(text, positional)| (text, Some(positional)))?
            }
            [FORMAT_WITH_NAME_REFS, rest @ ..] => (DescriptorField::read(rest)?, None),
            _ => return String::read(bytes).map(StoredSql::bare),
        };
        let are_within = places.iter().all(|place| sql.get(place.bytes.clone()).is_some());
        if are_within { Ok(StoredSql { positional, ..StoredSql::new(sql, places) }) } else { Err(UnreadableField) }
    }

    fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
        self.places.renumber(new_oid);
        self.positional.renumber(new_oid);
    }

    fn visit<'f>(&'f self, see: &mut dyn FnMut(&'f dyn Any)) {
        see(self);
    }

    fn visit_mut(&mut self, change: &mut dyn FnMut(&mut dyn Any)) {
        change(self);
    }
}

/// A name reference: a name in the text, and the object that it means.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameRef {
    /// The bytes of the name in the text.
    pub bytes: Range<usize>,
    /// The meaning of the name.
    pub name: NameTarget,
}

tagged! { struct NameRef { 1 bytes, 2 name } }

/// The meaning of a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NameTarget {
    /// A column of the table that keeps the expression.
    Column(ColumnId),
    /// A relation, as the string of a `regclass` constant.
    Constant(u32),
    /// A type that a user made.
    Type(u32),
    /// A string that is a value of an enum or composite type, or of an array of one: the OID of its type, and the value as a
    /// stored row.
    Labels(u32, Vec<u8>),
    /// A relation in FROM, without its alias.
    Source(FromRelation),
    /// A column of a [`FromRelation`]: the number of that among the sources of the text, and the column.
    Field(usize, ColumnId),
    /// A function that a user made.
    Routine(u32),
    /// An attribute of a composite type, counted from 1, or a column of a relation that is no [`FromRelation`].
    Attribute(u32, ColumnId),
    /// The star of `(row).*`: the composite type or relation, and its attributes with the names that they had.
    Attributes(u32, Vec<(ColumnId, String)>),
    /// A string that names objects, other than one relation: the OID of its `reg*` type or array, and theirs.
    Objects(u32, Vec<u32>),
    /// The whole row of the table that keeps the expression.
    OwnRow,
    /// A type that is called like a function.
    Cast(u32),
    /// A parameter of the routine whose body this is, by its slot.
    Variable(usize),
    /// The relation that a statement changes. The reference includes the alias that was added if it had none.
    Target(u32, Option<String>),
    /// The closing parenthesis of a ROW that is cast to a composite type: the type or relation, and the number of its fields.
    RowEnd(u32, usize),
    /// A string that the session has yet to read as this type: see [`StoredSql::normalize_constants`].
    Unsettled(Type),
    /// A collation that a user made.
    Collation(u32),
}

tagged! {
    enum NameTarget {
        0 Column(id), 1 Constant(id), 2 Type(id), 3 Source(source), 4 Field(source, id), 10 Labels(ty, value), 20 Routine(id),
        30 Attribute(holder, id), 31 Attributes(holder, all), 32 Objects(ty, ids), 33 OwnRow, 34 Cast(ty), 35 Variable(slot),
        36 Target(id, alias), 37 Unsettled(ty), 38 RowEnd(holder, count), 39 Collation(id),
    }
}

impl NameTarget {
    fn is_of_version_4(&self) -> bool {
        use NameTarget::{Column, Constant, Field, Labels, Routine, Source, Type};
        matches!(self, Column(_) | Constant(_) | Type(_) | Source(_) | Field(..) | Labels(..) | Routine(_))
    }

    /// The meaning of a constant, if it names anything.
    fn of_constant(value: &Value, ty: &Type) -> Option<NameTarget> {
        let element = ty.element().unwrap_or(ty).base();
        let values = if let Value::Array(array) = value { array.values() } else { std::slice::from_ref(value) };
        let is_list = !matches!(value, Value::Array(array) if array.dimensions().iter().any(|it| it.lower != 1) || array.dimensions().len() > 1);
        let oid = |value: &Value| if let Value::Oid(oid) = value { Some(*oid) } else { None };
        if *ty == Type::Regclass {
            oid(value).map(NameTarget::Constant)
        } else if element.labels().is_some() || element.is_composite() {
            let mut stored = Vec::new();
            row::encode_row([(0, value)], &mut stored);
            Some(NameTarget::Labels(ty.oid(), stored))
        } else if definition::is_object_name_type(element) && is_list {
            values.iter().map(oid).collect::<Option<_>>().map(|oids| NameTarget::Objects(ty.oid(), oids))
        } else {
            None
        }
    }
}

/// A relation in FROM as the query saw it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FromRelation {
    /// Its id in `pg_class`.
    pub relation: u32,
    /// The name by which the query calls it.
    pub alias: String,
    /// The schema that may stand before `alias`, if the query gave it no alias of its own.
    pub schema: Option<String>,
    /// The columns that it had, with the names by which the query calls them.
    pub columns: Vec<(ColumnId, String)>,
    /// The columns that the query reads.
    pub read: Vec<ColumnId>,
    /// The query needs its primary key: it groups by that and shows other columns, or uses `ctid`.
    pub by_key: bool,
}

tagged! { struct FromRelation { 1 relation, 2 alias, 3 schema, 4 columns, 5 read, 6 by_key } }

/// Another object that a text depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UsedObject {
    /// A relation as a whole.
    Relation(u32),
    /// A column of a relation, or an attribute of a composite type.
    Column(u32, ColumnId),
    /// A type that a user made.
    Type(u32),
    /// A function that a user made.
    Routine(u32),
    /// A collation that a user made.
    Collation(u32),
}

impl UsedObject {
    /// The object that a constant of a `reg*` type or array depends on. Schemas and roles may be dropped: the constant
    /// is then a number.
    fn named_by(ty: u32, oid: u32) -> Option<UsedObject> {
        let ty = Type::from_oid(ty, -1).filter(|_| base_id_of_oid(oid) >= FIRST_USER_OID)?;
        match ty.element().unwrap_or(&ty) {
            Type::Regclass => Some(UsedObject::Relation(oid)),
            Type::Regtype => defining_descriptor_id(oid).map(UsedObject::Type),
            Type::Regnamespace | Type::Regrole => None,
            _ => Some(UsedObject::Routine(oid)),
        }
    }

    /// The id of the relation or type.
    pub fn id(self) -> u32 {
        let (UsedObject::Relation(id)
        | UsedObject::Column(id, _)
        | UsedObject::Type(id)
        | UsedObject::Routine(id)
        | UsedObject::Collation(id)) = self;
        id
    }
}

impl StoredSql {
    /// The text with `0` for each column, relation, type and function that users made, so that only built-in names remain.
    pub(super) fn without_references(&self) -> String {
        let (mut text, mut done) = (String::new(), 0);
        for place in self.places.iter().flatten().filter(
            |place| !matches!(place.name, NameTarget::Type(oid) | NameTarget::Cast(oid) if oid < FIRST_USER_OID),
        ) {
            text.extend([self.sql.get(done..place.bytes.start).unwrap_or_default(), " 0 "]);
            done = place.bytes.end;
        }
        text + self.sql.get(done..).unwrap_or_default()
    }

    /// A text with the meanings of its names.
    pub fn new(sql: String, mut places: Vec<NameRef>) -> StoredSql {
        places.indirect_sort_by_key(|place| place.bytes.start);
        places.dedup_by(|next, first| next.bytes.start < first.bytes.end);
        StoredSql { sql, places: Some(places), positional: Some(Vec::new()), addition: SyntaxVersion::None }
    }

    /// The text with the attributes that it means by their positions.
    pub fn with_positional_attributes(self, positional: Vec<(u32, ColumnId)>) -> StoredSql {
        StoredSql { positional: Some(positional), ..self }
    }

    /// The text with the mark that older nodes cannot bind it.
    pub fn with_syntax_version(self, addition: SyntaxVersion) -> StoredSql {
        StoredSql { addition, ..self }
    }

    pub(super) fn syntax_version(&self) -> SyntaxVersion {
        self.addition
    }

    fn positional_attributes(&self) -> &[(u32, ColumnId)] {
        self.positional.as_deref().unwrap_or_default()
    }

    /// Whether it has all name references that version 5 records.
    pub fn is_resolved(&self) -> bool {
        self.positional.is_some()
    }

    /// Removes everything that nodes of cluster version 4 cannot read.
    pub fn limit_to_version_4(&mut self) {
        self.positional = None;
        self.places.iter_mut().for_each(|places| places.retain(|place| place.name.is_of_version_4()));
    }

    /// A text whose names are looked up each time.
    pub fn bare(sql: impl Into<String>) -> StoredSql {
        StoredSql { sql: sql.into(), places: None, positional: None, addition: SyntaxVersion::None }
    }

    /// Whether the text has no name references.
    pub fn is_bare(&self) -> bool {
        self.places.is_none()
    }

    /// The text with the names that objects had when it was written.
    pub fn original_text(&self) -> &str {
        &self.sql
    }

    /// Whether PostgreSQL treats the text as no default for a value of `ty`: it is NULL, and needs no conversion. So
    /// NULL does count as a default for a type with a length or precision, and overrides the default of a domain.
    pub(super) fn is_null_default_for(&self, ty: &Type) -> bool {
        let has_null = self.sql.as_bytes().windows(4).any(|word| word.eq_ignore_ascii_case(b"null"));
        if !has_null || ty.typmod() >= 0 || ty.is_domain() {
            return false;
        }
        let Ok(tree) = parse_expr(&self.sql) else { return false };
        let mut rest = &tree;
        loop {
            rest = match rest {
                ast::Expr::Nested(inner) => inner,
                ast::Expr::Cast { kind: _, expr, data_type, format: _ } if self.names_type(data_type, ty) => expr,
                ast::Expr::Value(value) => return value.value == ast::Value::Null,
                _ => return false,
            };
        }
    }

    /// Whether a type in the text is `ty`, without modifiers.
    fn names_type(&self, written: &ast::DataType, ty: &Type) -> bool {
        use ast::ArrayElemTypeDef::{Qualified, SquareBracket};
        if let ast::DataType::Array(SquareBracket(written, _) | Qualified(written, _)) = written {
            return matches!(ty, Type::Array(element) if self.names_type(written, element));
        }
        match built_in_type(written) {
            Some(named) => named.same_base(ty) && named.typmod() < 0,
            None if self.name_refs().is_empty() => written.to_string().eq_ignore_ascii_case(&ty.to_string()),
            None => self.name_refs().iter().all(|place| place.name == NameTarget::Type(ty.oid())),
        }
    }

    /// The name references into [`StoredSql::original_text`].
    pub fn name_refs(&self) -> &[NameRef] {
        self.places.as_deref().unwrap_or_default()
    }

    /// The text with parts replaced. Each edit covers a whole name reference or touches none. Edits are in order.
    pub fn edited(&self, edits: impl IntoIterator<Item = (Range<usize>, String)>) -> StoredSql {
        let (mut sql, mut copied) = (String::with_capacity(self.sql.len()), 0);
        let mut places = self.places.clone();
        let mut waiting = places.iter_mut().flatten().peekable();
        let end = self.sql.len();
        for (bytes, text) in edits.into_iter().chain([(end..end, String::new())]) {
            let Some(before) = self.sql.get(copied..bytes.start) else { continue };
            // An edit may end in a word where a parenthesis or a quote kept the next word apart.
            let is_of_word = |it: char| it.is_alphanumeric() || it == '_';
            if sql.ends_with(is_of_word) && before.starts_with(is_of_word) {
                sql.push(' ');
            }
            let moved = |at: usize| sql.len() + at.saturating_sub(copied);
            while let Some(place) = waiting.next_if(|place| place.bytes.start < bytes.start) {
                place.bytes = moved(place.bytes.start)..moved(place.bytes.end);
            }
            sql.push_str(before);
            if let Some(place) = waiting.next_if(|place| place.bytes == bytes) {
                place.bytes = sql.len()..sql.len() + text.len();
            }
            sql.push_str(&text);
            copied = bytes.end;
        }
        StoredSql { sql, places, positional: self.positional.clone(), addition: self.addition }
    }

    /// The text with its constants fixed: parsed as the session does, and printed independently of it. Constants that
    /// name an object keep a reference.
    ///
    /// # Errors
    /// A constant means nothing in the session, such as the name of a relation that does not exist.
    pub fn normalize_constants(&self, session: &TypeContext, for_all: &TypeContext) -> Result<StoredSql, Error> {
        let (mut placed, mut edits) = (self.clone(), Vec::new());
        for place in placed.places.iter_mut().flatten() {
            let NameTarget::Unsettled(ty) = &place.name else { continue };
            let text = self.sql.get(place.bytes.start + 1..place.bytes.end - 1).unwrap_or_default().replace("''", "'");
            let (value, mut written) = (Value::parse(&text, ty, session)?, String::new());
            value.write_text(ty, for_all, &mut written);
            edits.push((place.bytes.clone(), quote_string_literal(&written)));
            if let Some(name) = NameTarget::of_constant(&value, ty) {
                place.name = name;
            }
        }
        let mut settled = placed.edited(edits);
        settled
            .places
            .iter_mut()
            .for_each(|places| places.retain(|place| !matches!(place.name, NameTarget::Unsettled(_))));
        Ok(settled)
    }

    /// Gives the attributes of a composite type the numbers that they have after others were dropped.
    pub fn renumber_attributes(&mut self, composite: u32, moved: &dyn Fn(ColumnId) -> ColumnId) {
        for place in self.places.iter_mut().flatten() {
            match &mut place.name {
                NameTarget::Attribute(holder, id) if *holder == composite => *id = moved(*id),
                NameTarget::Attributes(holder, all) if *holder == composite => {
                    all.iter_mut().for_each(|it| it.0 = moved(it.0))
                }
                _ => {}
            }
        }
        self.positional.iter_mut().flatten().filter(|it| it.0 == composite).for_each(|it| it.1 = moved(it.1));
    }

    /// The columns of its own table that it names, in order, each once.
    pub fn columns(&self) -> Vec<ColumnId> {
        let mut columns = Vec::new();
        for place in self.name_refs() {
            if let NameTarget::Column(column) = place.name
                && !columns.contains(&column)
            {
                columns.push(column);
            }
        }
        columns
    }

    /// The relations that its `regclass` constants name; those of bare text are looked up in `context`.
    pub fn relations(&self, context: &TypeContext) -> Vec<u32> {
        let Some(places) = &self.places else { return definition::referenced_relations(&self.sql, context) };
        let constant = |place: &NameRef| if let NameTarget::Constant(oid) = place.name { Some(oid) } else { None };
        places.iter().filter_map(constant).collect()
    }

    /// The text as the value of a cast.
    pub fn cast(&self, ty: &Type) -> StoredSql {
        let end = self.sql.len();
        let mut cast = self.edited([(0..0, "(".to_owned()), (end..end, format!(")::{ty}"))]);
        let element = ty.element().filter(|_| matches!(ty, Type::Array(_))).unwrap_or(ty);
        if let (Some(places), Some(_)) = (&mut cast.places, defining_descriptor_id(ty.oid())) {
            places.push(NameRef {
                bytes: end + 4..end + 4 + element.to_string().len(),
                name: NameTarget::Type(element.oid()),
            });
        }
        cast
    }

    /// The text for a table that has the same columns under other ids.
    pub fn remap_columns(&self, id_of: &dyn Fn(ColumnId) -> ColumnId) -> StoredSql {
        let mut moved = self.clone();
        for place in moved.places.iter_mut().flatten() {
            if let NameTarget::Column(id) = &mut place.name {
                *id = id_of(*id);
            }
        }
        moved
    }

    /// The relations in its FROM clauses, in order.
    pub fn sources(&self) -> impl Iterator<Item = &FromRelation> {
        self.name_refs().iter().filter_map(|place| match &place.name {
            NameTarget::Source(source) => Some(source),
            _ => None,
        })
    }

    /// The other objects that it names, each once. A relation whose columns are read is used through them alone.
    pub fn uses(&self) -> Vec<UsedObject> {
        let mut used: Vec<UsedObject> =
            self.positional_attributes().iter().map(|(holder, id)| UsedObject::Column(*holder, *id)).collect();
        for place in self.name_refs() {
            match &place.name {
                NameTarget::Constant(oid) | NameTarget::Target(oid, _) => used.push(UsedObject::Relation(*oid)),
                NameTarget::Collation(id) => used.push(UsedObject::Collation(*id)),
                NameTarget::Routine(id) => used.push(UsedObject::Routine(*id)),
                NameTarget::Type(oid) | NameTarget::Cast(oid) => {
                    used.extend(defining_descriptor_id(*oid).map(UsedObject::Type))
                }
                NameTarget::Attribute(holder, id) => used.push(UsedObject::Column(*holder, *id)),
                NameTarget::Attributes(holder, all) => {
                    used.extend(all.iter().map(|(id, _)| UsedObject::Column(*holder, *id)))
                }
                NameTarget::Objects(ty, oids) => {
                    used.extend(oids.iter().filter_map(|oid| UsedObject::named_by(*ty, *oid)))
                }
                NameTarget::Source(source) if source.read.is_empty() => {
                    used.push(UsedObject::Relation(source.relation))
                }
                NameTarget::Source(source) => {
                    used.extend(source.read.iter().map(|id| UsedObject::Column(source.relation, *id)))
                }
                NameTarget::Column(_) | NameTarget::Field(..) | NameTarget::Labels(..) => {}
                NameTarget::OwnRow | NameTarget::RowEnd(..) | NameTarget::Variable(_) | NameTarget::Unsettled(_) => {}
            }
        }
        used.sort_unstable();
        used.dedup();
        used
    }
}

/// A text as a string constant.
pub fn quote_string_literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
