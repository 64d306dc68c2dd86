//! The bulk insert: the items of an iterator become the rows of a `COPY ... FROM STDIN`, without being written as text.
//!
//! ```text
//!  iterator ─► Params ─► values in column order ─► fitted as parameters are ─► batches of the COPY
//! ```

use super::named::ParamNames;
use super::params::{Arguments, Params, coerce_value};
use super::{Database, Session, Transaction};
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::session::CopyIn;
use crate::sql::types::{Type, Value};
use futures::future::BoxFuture;
use quorate_planner::catalog::parse_qualified;
use quorate_types::identifier::quote_ident;

/// An iterator of [`Params`] without its Rust type.
pub(super) trait RowSource {
    /// Appends the values of the next row, and sets its names. Returns whether there was one.
    fn next_row(&mut self, row: &mut Arguments) -> bool;
}

impl<I: Iterator<Item: Params>> RowSource for I {
    fn next_row(&mut self, row: &mut Arguments) -> bool {
        let Some(params) = self.next() else { return false };
        if params.is_struct() && row.names.as_ref().is_some_and(|names| names.are_fields) {
            // All items are of one struct, so the names of the first still hold.
            params.append_values(&mut row.values);
        } else {
            row.fill(params);
        }
        true
    }
}

/// Reads the rows of an iterator, one ahead: the names of the first may decide the columns.
pub(super) struct BulkLoader<'a, S: ?Sized> {
    source: &'a mut S,
    next: Arguments,
    has_next: bool,
    columns: Vec<String>,
    /// The place of each column among the named values of a row.
    places: Vec<usize>,
}

impl<'a, S: RowSource + ?Sized> BulkLoader<'a, S> {
    pub(super) fn new(source: &'a mut S, columns: &[&str]) -> BulkLoader<'a, S> {
        let mut next = Arguments::default();
        let has_next = source.next_row(&mut next);
        let columns = match &next.names {
            Some(given) if columns.is_empty() => given.names.iter().map(ToString::to_string).collect(),
            _ => columns.iter().map(ToString::to_string).collect(),
        };
        BulkLoader { source, next, has_next, columns, places: Vec::new() }
    }

    /// The COPY statement for these rows. The names stay names, whatever they contain.
    pub(super) fn statement(&self, table: &str) -> Result<String> {
        let parts = parse_qualified(table).ok_or_else(|| {
            Error::new(SqlState::INVALID_NAME, format!("\"{table}\" is not the name of a table"))
                .with_hint("Write the name as in SQL: account, shop.account, or \"My Table\" with the quotes.")
        })?;
        let quoted = |names: &[String], glue| Vec::from_iter(names.iter().map(|name| quote_ident(name))).join(glue);
        let columns =
            if self.columns.is_empty() { String::new() } else { format!("({}) ", quoted(&self.columns, ", ")) };
        Ok(format!("COPY {} {columns}FROM STDIN", quoted(&parts, ".")))
    }

    /// Gives a COPY as many rows as it takes at a time. Returns whether more follow.
    pub(super) fn feed(&mut self, copy: &mut CopyIn) -> Result<bool> {
        let types = Vec::from_iter(copy.field_types().iter().map(quorate_types::Type::outward));
        while self.has_next {
            let row = self.take_row(types.len()).map_err(|error| copy.add_next_row_context(error, None))?;
            let has_room = push_row(copy, row, &types)?;
            self.has_next = self.source.next_row(&mut self.next);
            if !has_room {
                break;
            }
        }
        Ok(self.has_next)
    }

    /// Takes the values of the next row, in the order of the columns.
    fn take_row(&mut self, width: usize) -> Result<Vec<Value>> {
        let values = &mut self.next.values;
        let mut row = Vec::with_capacity(width);
        match &self.next.names {
            Some(given) => {
                if self.places.is_empty() || !given.are_fields {
                    self.places = find_places(given, &self.columns)?;
                }
                row.extend(self.places.iter().filter_map(|place| values.get_mut(*place).map(std::mem::take)));
                values.clear();
            }
            None => row.append(values),
        }
        if row.len() != width {
            let message = format!("the row has {} values, but {width} columns are inserted", row.len());
            return Err(Error::of_kind(ErrorKind::Params, message));
        }
        Ok(row)
    }
}

/// The place of each column among named values. Only a struct may have values for no column.
fn find_places(given: &ParamNames, columns: &[String]) -> Result<Vec<usize>> {
    let wrong = |message: String| Error::of_kind(ErrorKind::Params, message);
    if !given.are_fields
        && let Some(name) = given.names.iter().find(|name| !columns.iter().any(|column| column == *name))
    {
        return Err(wrong(format!("the row has a value for \"{name}\", which is not among the inserted columns")));
    }
    let find = |column: &String| {
        let mut places = (0..given.names.len()).filter(|place| given.names[*place] == *column);
        match (places.next(), places.next()) {
            (Some(place), None) => Ok(place),
            (Some(_), Some(_)) => Err(wrong(format!("the row has two values for column \"{column}\""))),
            (None, _) => Err(wrong(format!("the row has no value for column \"{column}\""))),
        }
    };
    columns.iter().map(find).collect()
}

/// Fits a row to the columns, and adds it to the COPY. Returns whether that has room for another.
fn push_row(copy: &mut CopyIn, mut row: Vec<Value>, types: &[Type]) -> Result<bool> {
    for (at, ((value, ty), declared)) in row.iter_mut().zip(types).zip(copy.field_types()).enumerate() {
        coerce_value(&"the value", value, ty, Some(declared), || copy.type_context())
            .map_err(|error| copy.add_next_row_context(error, Some(at)))?;
    }
    copy.push_row(row)
}

macro_rules! insert_all {
    ($($type:ident)*) => { $(
        impl $type {
            /// Inserts the rows of an iterator as fast as COPY, and returns their number. The iterator is read a batch
            /// at a time, so it may be of any length.
            ///
            /// `table` is written as in SQL, with a schema or quotes if it needs them. `columns` are exact names. A
            /// tuple has one value for each, and a struct with `#[derive(Params)]` has a field for each. An empty list
            /// means all columns of the table for tuples, and all fields for structs. Other columns get their defaults.
            ///
            /// Rights, triggers and constraints apply as for `COPY ... FROM`, which row-level security refuses. The
            /// call is not run again after a conflict, since the iterator can be read only once.
            ///
            /// ```
            /// # async fn example(db: quorate::Database) -> quorate::Result<()> {
            /// db.insert_all("account", &["id", "owner"], (1..=1000).map(|id| (id, format!("owner {id}")))).await?;
            /// # Ok(())
            /// # }
            /// ```
            ///
            /// # Errors
            /// A row is refused ([`Error::context`] gives its number from 1, except for a foreign key). No row is kept
            /// then.
            pub fn insert_all<'a>(
                &'a self,
                table: &'a str,
                columns: &'a [&'a str],
                rows: impl IntoIterator<Item: Params, IntoIter: Send + 'a>,
            ) -> BoxFuture<'a, Result<u64>> {
                // A future that holds a closure over references is not provably `Send`, so the box hides that type.
                self.insert_rows(table, columns, Box::new(rows.into_iter()))
            }

            #[crate::boxed]
            async fn insert_rows<'a>(
                &self,
                table: &str,
                columns: &[&'a str],
                mut rows: Box<dyn RowSource + Send + 'a>,
            ) -> Result<u64> {
                self.begin_call().await?.insert_all(table, columns, &mut *rows).await
            }
        }
    )* };
}

insert_all!(Database Session Transaction);
