//! SQL that the catalog keeps: its text, and the object that each name in it meant when it was written.
//!
//! ```text
//!   sql      price > 0 AND id < nextval('numbers'::regclass)
//!   places   ^^^^^ column 2 ^^ column 1 ^^^^^^^^^ relation 16390
//! ```
//! A reader gets the text with today's names spliced in ([`Stored::sql`]), so a rename rewrites nothing, and no search path
//! has a say. Defaults, checks, generated columns, index expressions and the queries of views share this type.
//!
//! A query also keeps each relation of its FROM clauses as it was ([`Source`]). It is bound against those columns under those
//! names, so `*`, NATURAL and bare names go on to mean what they meant, whatever is added to a table or renamed in it.
//!
//! Releases before 0.3.0 kept bare text. It has no places, is searched for names, and is rewritten by a rename.
//!
//! Invariant: places are in order and do not overlap.

use super::codec::{Field, Unreadable, tagged};
use super::definition::{self, Constant};
use super::names::spelled_name;
use super::{CatalogView, ColumnId, Table, quote_ident};
use quorate_types::error::Error;
use quorate_types::{ObjectKind, Type, TypeContext, Value};
use std::borrow::Cow;
use std::ops::Range;

/// An expression or query of the catalog.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    sql: String,
    /// `None`: bare text.
    places: Option<Vec<Place>>,
}

/// The first byte of a stored text with places. Bare text is stored as a string, and no UTF-8 begins so.
const PLACED: u8 = 0xff;

impl Field for Stored {
    fn write(&self, out: &mut Vec<u8>) {
        let Some(places) = &self.places else { return self.sql.write(out) };
        out.push(PLACED);
        (self.sql.clone(), places.clone()).write(out);
    }

    fn read(bytes: &[u8]) -> Result<Stored, Unreadable> {
        let [PLACED, rest @ ..] = bytes else { return String::read(bytes).map(Stored::bare) };
        let (sql, places): (String, Vec<Place>) = Field::read(rest)?;
        let are_within = places.iter().all(|place| sql.get(place.bytes.clone()).is_some());
        if are_within { Ok(Stored::new(sql, places)) } else { Err(Unreadable) }
    }

    fn renumber(&mut self, new_oid: &mut dyn FnMut(u32) -> u32) {
        self.places.renumber(new_oid);
    }
}

/// A name in the text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// Its bytes.
    pub bytes: Range<usize>,
    /// Its meaning.
    pub name: Name,
}

tagged! { struct Place { 1 bytes, 2 name } }

/// The meaning of a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Name {
    /// A column of the table that keeps the expression.
    Column(ColumnId),
    /// A relation, as the string of a `regclass` constant.
    Constant(u32),
    /// A type that a user made.
    Type(u32),
    /// A string that is a value of an enum or of an array of one: the OID of its type, and the value as a stored row.
    Labels(u32, Vec<u8>),
    /// A relation in FROM, without its alias.
    Source(Source),
    /// A column of a [`Source`]: the number of that among the sources of the text, and the column.
    Field(usize, ColumnId),
    /// A function that a user made.
    Routine(u32),
}

tagged! { enum Name { 0 Column(id), 1 Constant(id), 2 Type(id), 3 Source(source), 4 Field(source, id), 10 Labels(ty, value), 20 Routine(id) } }

/// A relation in FROM as the query saw it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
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
    /// The query groups by its primary key, and shows other columns of it.
    pub by_key: bool,
}

tagged! { struct Source { 1 relation, 2 alias, 3 schema, 4 columns, 5 read, 6 by_key } }

/// Another object that a text cannot do without.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Used {
    /// A relation as a whole.
    Relation(u32),
    /// A column of a relation.
    Column(u32, ColumnId),
    /// A type that a user made.
    Type(u32),
    /// A function that a user made.
    Routine(u32),
}

impl Used {
    /// The id of the relation or type.
    pub fn id(self) -> u32 {
        let (Used::Relation(id) | Used::Column(id, _) | Used::Type(id) | Used::Routine(id)) = self;
        id
    }
}

impl Stored {
    /// A text with the meanings of its names.
    pub fn new(sql: String, mut places: Vec<Place>) -> Stored {
        places.sort_by_key(|place| place.bytes.start);
        places.dedup_by(|next, first| next.bytes.start < first.bytes.end);
        Stored { sql, places: Some(places) }
    }

    /// A text whose names are looked up each time.
    pub fn bare(sql: impl Into<String>) -> Stored {
        Stored { sql: sql.into(), places: None }
    }

    /// Whether the meanings of its names are not kept.
    pub fn is_bare(&self) -> bool {
        self.places.is_none()
    }

    /// The text with the names of the day on which it was written.
    pub fn written(&self) -> &str {
        &self.sql
    }

    /// The names in [`Stored::written`].
    pub fn places(&self) -> &[Place] {
        self.places.as_deref().unwrap_or_default()
    }

    /// The text with today's names, which mean the same on every search path. `table` is the one that keeps it.
    pub fn sql(&self, catalog: &CatalogView, table: Option<&Table>) -> Cow<'_, str> {
        if self.places().is_empty() {
            return Cow::Borrowed(&self.sql);
        }
        Cow::Owned(self.current(catalog, table).sql)
    }

    /// The same with its places. Sources and their fields stay as written: the binder looks them up.
    pub fn current(&self, catalog: &CatalogView, table: Option<&Table>) -> Stored {
        let spelling = |name: &Name| match name {
            Name::Column(id) => Some(quote_ident(&table?.column(*id)?.name)),
            Name::Constant(oid) => spelled_name(catalog, None, ObjectKind::Relation, *oid).map(|name| quoted(&name)),
            Name::Labels(ty, value) => catalog.spelled_labels(*ty, value).map(|text| quoted(&text)),
            Name::Type(oid) => spelled_name(catalog, None, ObjectKind::Type, *oid),
            Name::Routine(id) => catalog.routine(*id).map(|routine| catalog.spelled_routine(None, routine)),
            Name::Source(_) | Name::Field(..) => None,
        };
        self.edited(self.places().iter().filter_map(|place| Some((place.bytes.clone(), spelling(&place.name)?))))
    }

    /// The text with parts replaced. An edit is a whole place or lies outside of all; edits are in order.
    pub fn edited(&self, edits: impl IntoIterator<Item = (Range<usize>, String)>) -> Stored {
        let (mut sql, mut copied) = (String::with_capacity(self.sql.len()), 0);
        let mut places = self.places.clone();
        let mut waiting = places.iter_mut().flatten().peekable();
        let end = self.sql.len();
        for (bytes, text) in edits.into_iter().chain([(end..end, String::new())]) {
            let Some(before) = self.sql.get(copied..bytes.start) else { continue };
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
        Stored { sql, places }
    }

    /// The text with its constants fixed: read as the session does, and written for all. Each `regclass` constant gets a place.
    ///
    /// # Errors
    /// A constant means nothing in the session, such as the name of a relation that does not exist.
    pub fn settled(&self, session: &TypeContext, for_all: &TypeContext) -> Result<Stored, Error> {
        let is_placed = |at: usize| self.places().iter().any(|place| place.bytes.start == at);
        let (mut places, mut edits) = (self.places().to_vec(), Vec::new());
        for Constant { string, text, ty, .. } in definition::constants(&self.sql) {
            if is_placed(string.start) {
                continue;
            }
            let value = Value::parse(&text, &ty, session)?;
            if let Value::Oid(oid) = value
                && ty == Type::Regclass
            {
                places.push(Place { bytes: string.clone(), name: Name::Constant(oid) });
            }
            let mut written = String::new();
            value.write_text(&ty, for_all, &mut written);
            edits.push((string, quoted(&written)));
        }
        let placed = if self.is_bare() { self.clone() } else { Stored::new(self.sql.clone(), places) };
        Ok(placed.edited(edits))
    }

    /// The columns of its own table that it names, in order, each once.
    pub fn columns(&self) -> Vec<ColumnId> {
        let mut columns = Vec::new();
        for place in self.places() {
            if let Name::Column(column) = place.name
                && !columns.contains(&column)
            {
                columns.push(column);
            }
        }
        columns
    }

    /// The relations that its `regclass` constants name; those of bare text are looked up in `context`.
    pub fn relations(&self, context: &TypeContext) -> Vec<u32> {
        let Some(places) = &self.places else { return definition::relations(&self.sql, context) };
        let constant = |place: &Place| if let Name::Constant(oid) = place.name { Some(oid) } else { None };
        places.iter().filter_map(constant).collect()
    }

    /// The text as the value of a cast.
    pub fn cast(&self, ty: &Type) -> Stored {
        let end = self.sql.len();
        self.edited([(0..0, "(".to_owned()), (end..end, format!(")::{ty}"))])
    }

    /// The text for a table that has the same columns under other ids.
    pub fn with_columns(&self, id_of: &dyn Fn(ColumnId) -> ColumnId) -> Stored {
        let mut moved = self.clone();
        for place in moved.places.iter_mut().flatten() {
            if let Name::Column(id) = &mut place.name {
                *id = id_of(*id);
            }
        }
        moved
    }

    /// The relations in its FROM clauses, in order.
    pub fn sources(&self) -> impl Iterator<Item = &Source> {
        self.places().iter().filter_map(|place| match &place.name {
            Name::Source(source) => Some(source),
            _ => None,
        })
    }

    /// The other objects that it names, each once. A relation whose columns are read is used through them alone.
    pub fn uses(&self) -> Vec<Used> {
        let mut used = Vec::new();
        for place in self.places() {
            match &place.name {
                Name::Constant(oid) => used.push(Used::Relation(*oid)),
                Name::Routine(id) => used.push(Used::Routine(*id)),
                Name::Type(oid) => used.extend(super::user_type::definer(*oid).map(Used::Type)),
                Name::Source(source) if source.read.is_empty() => used.push(Used::Relation(source.relation)),
                Name::Source(source) => used.extend(source.read.iter().map(|id| Used::Column(source.relation, *id))),
                Name::Column(_) | Name::Field(..) | Name::Labels(..) => {}
            }
        }
        used.sort_unstable();
        used.dedup();
        used
    }
}

/// A text as a string constant.
pub fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(bytes: Range<usize>, id: u32) -> Place {
        Place { bytes, name: Name::Column(ColumnId(id)) }
    }

    #[test]
    fn places_follow_edits() {
        let stored = Stored::new("a < b + a".to_owned(), vec![column(8..9, 1), column(0..1, 1), column(4..5, 2)]);
        let edited = stored.edited([(0..0, "(".to_owned()), (4..5, "long".to_owned()), (9..9, ")".to_owned())]);
        assert_eq!(edited.written(), "(a < long + a)");
        let names: Vec<&str> = edited.places().iter().map(|place| &edited.written()[place.bytes.clone()]).collect();
        assert_eq!(names, ["a", "long", "a"]);
        assert_eq!(edited.columns(), [ColumnId(1), ColumnId(2)]);
    }

    #[test]
    fn constants_are_fixed_when_they_are_stored() {
        let session = TypeContext { now: 3_600_000_000, ..TypeContext::default() };
        let stored = Stored::new("'now'::timestamp with time zone > a".to_owned(), vec![column(34..35, 1)]);
        let settled = stored.settled(&session, &TypeContext::default()).unwrap();
        assert_eq!(settled.written(), "'2000-01-01 01:00:00+00'::timestamp with time zone > a");
        assert_eq!(&settled.written()[settled.places()[0].bytes.clone()], "a");
        assert!(Stored::bare("'nothing'::regclass").settled(&session, &session).is_err());
    }
}
