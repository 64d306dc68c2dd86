//! Rows to Rust types: tuples, scalars, and structs by `#[derive(FromRow)]`.

use super::from_value::FromValue;
use super::row::{ColumnIndex, Fields, Row, no_column_error};
use crate::error::{Error, ErrorKind, Result};
use crate::session::ColumnDesc;
use smallvec::SmallVec;

/// The position of a column that the result lacks.
const ABSENT: usize = usize::MAX;

/// The positions of a type's columns in a result: found once per result, used for each of its rows.
#[derive(Clone, Debug, Default)]
pub struct ColumnMap {
    positions: SmallVec<[usize; 8]>,
    /// The maps of a struct's flattened fields.
    flattened: Vec<ColumnMap>,
}

impl ColumnMap {
    /// Finds columns by name.
    ///
    /// # Errors
    /// [`ErrorKind::Decode`] if one is missing.
    pub fn by_name(columns: &[ColumnDesc], names: &[&str]) -> Result<ColumnMap> {
        ColumnMap::of_struct(columns, names, &[], Vec::new())
    }

    /// Like [`ColumnMap::by_name`], but the columns `optional` may be missing. For the derive macro only.
    #[doc(hidden)]
    pub fn of_struct(
        columns: &[ColumnDesc],
        names: &[&str],
        optional: &[&str],
        flattened: Vec<ColumnMap>,
    ) -> Result<ColumnMap> {
        let find = |name: &&str| match name.position(columns) {
            Some(position) => Ok(position),
            None if optional.contains(name) => Ok(ABSENT),
            None => Err(no_column_error(&name.shown(), columns)),
        };
        let map = ColumnMap { positions: names.iter().map(find).collect::<Result<_>>()?, flattened };
        if !map.flattened.is_empty() {
            map.refuse_ambiguous_names(columns)?;
        }
        Ok(map)
    }

    /// The parts of a struct usually come from a join. Each would read the first `id`, whichever table that is from.
    fn refuse_ambiguous_names(&self, columns: &[ColumnDesc]) -> Result<()> {
        for (position, column) in columns.iter().enumerate() {
            if self.reads(position) && columns[position + 1..].iter().any(|later| later.name == column.name) {
                let message = format!("the result has two columns named \"{}\"", column.name);
                let hint = "Give one of them another name with AS, and its field #[quorate(rename = \"...\")].";
                return Err(Error::of_kind(ErrorKind::Decode, message).with_column(&*column.name).with_hint(hint));
            }
        }
        Ok(())
    }

    /// Whether the type, or a flattened field of it, reads the column at `position`.
    pub(super) fn reads(&self, position: usize) -> bool {
        self.positions.contains(&position) || self.flattened.iter().any(|map| map.reads(position))
    }

    /// Whether the result has the type's column `index`. For the derive macro only.
    #[doc(hidden)]
    #[must_use]
    pub fn has_column(&self, index: usize) -> bool {
        self.position(index) != ABSENT
    }

    /// The map of the flattened field `index`. For the derive macro only.
    #[doc(hidden)]
    #[must_use]
    pub fn flattened(&self, index: usize) -> &ColumnMap {
        &self.flattened[index]
    }

    /// Takes the columns in order; there must be `count`.
    ///
    /// # Errors
    /// [`ErrorKind::Decode`] if there are more or fewer.
    pub fn by_position(columns: &[ColumnDesc], count: usize) -> Result<ColumnMap> {
        if columns.len() != count {
            let message = format!("the result has {} columns, but {count} are wanted", columns.len());
            return Err(Error::of_kind(ErrorKind::Decode, message));
        }
        Ok(ColumnMap { positions: (0..count).collect(), flattened: Vec::new() })
    }

    /// The position in the result of the type's column `index`.
    #[must_use]
    #[inline]
    pub fn position(&self, index: usize) -> usize {
        self.positions.get(index).copied().unwrap_or(ABSENT)
    }
}

/// A type that a row can be read as.
///
/// Scalars read results of one column, tuples results of as many columns as they have elements, both by position; a struct
/// with `#[derive(FromRow)]` reads its fields by name. The derive macro describes the attributes of fields.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be read from a row",
    note = "add `#[derive(quorate::FromRow)]` to a struct, or read a tuple, a single value or a `quorate::Row`",
    note = "each element of a tuple must implement `quorate::FromValue`",
    note = "read text as `String`; the types of chrono, jiff, time and rust_decimal need the feature of that name"
)]
pub trait FromRow: Sized {
    /// Finds the columns of the type in a result.
    ///
    /// # Errors
    /// [`ErrorKind::Decode`] if the result does not have them.
    fn resolve(columns: &[ColumnDesc]) -> Result<ColumnMap>;

    /// Reads a row of the result.
    ///
    /// # Errors
    /// [`ErrorKind::Decode`] if a value does not fit its field.
    fn from_row(row: Row, map: &ColumnMap) -> Result<Self>;

    /// Like [`FromRow::from_row`], without a [`Row`] being made.
    #[doc(hidden)]
    fn from_fields(fields: Fields<'_>, map: &ColumnMap) -> Result<Self> {
        Self::from_row(fields.into_row()?, map)
    }
}

impl FromRow for Row {
    fn resolve(_columns: &[ColumnDesc]) -> Result<ColumnMap> {
        Ok(ColumnMap::default())
    }

    fn from_row(row: Row, _map: &ColumnMap) -> Result<Row> {
        Ok(row)
    }
}

#[diagnostic::do_not_recommend]
impl<T: FromValue> FromRow for T {
    fn resolve(columns: &[ColumnDesc]) -> Result<ColumnMap> {
        ColumnMap::by_position(columns, 1)
    }

    fn from_row(mut row: Row, map: &ColumnMap) -> Result<T> {
        Self::from_fields(Fields::of_row(&mut row), map)
    }

    fn from_fields(mut fields: Fields<'_>, map: &ColumnMap) -> Result<T> {
        fields.take(map.position(0))
    }
}

macro_rules! tuples {
    ($(($($name:ident $index:literal)+) $count:literal)*) => { $(
        impl<$($name: FromValue),+> FromRow for ($($name,)+) {
            fn resolve(columns: &[ColumnDesc]) -> Result<ColumnMap> {
                ColumnMap::by_position(columns, $count)
            }

            fn from_row(mut row: Row, map: &ColumnMap) -> Result<Self> {
                Self::from_fields(Fields::of_row(&mut row), map)
            }

            fn from_fields(mut fields: Fields<'_>, map: &ColumnMap) -> Result<Self> {
                Ok(($(fields.take::<$name>(map.position($index))?,)+))
            }
        }
    )* };
}

tuples! {
    (A 0) 1
    (A 0 B 1) 2
    (A 0 B 1 C 2) 3
    (A 0 B 1 C 2 D 3) 4
    (A 0 B 1 C 2 D 3 E 4) 5
    (A 0 B 1 C 2 D 3 E 4 F 5) 6
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6) 7
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7) 8
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8) 9
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9) 10
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10) 11
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10 L 11) 12
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10 L 11 M 12) 13
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10 L 11 M 12 N 13) 14
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10 L 11 M 12 N 13 O 14) 15
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10 L 11 M 12 N 13 O 14 P 15) 16
}
