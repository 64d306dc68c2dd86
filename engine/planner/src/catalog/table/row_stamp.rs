//! Row stamps, which SQL reads as `xmin`: a hidden column in which each write leaves the number of its transaction.
//!
//! A stamp takes up to eight bytes of each row, so only a table with the option `xmin` has the column. The column is the option's
//! only record.
//!
//! Invariant: all tables of a tree of partitions have stamps, or none has.

use crate::catalog::{Column, ColumnId, MissingValue, Table};
use quorate_types::{Type, Value};

/// The name of the column, and of the table option.
pub const XMIN_NAME: &str = "xmin";

/// The id of the column. It lies beyond any `attnum`, so that the other columns are numbered without a gap.
pub const XMIN_COLUMN_ID: ColumnId = ColumnId(1 << 15);

/// The `attnum` of `xmin` in PostgreSQL.
pub const XMIN_ATTNUM: i16 = -2;

impl ColumnId {
    /// The column that has this number in `pg_attribute`; an id that no column has if there is none.
    pub fn of_number(number: i64) -> ColumnId {
        if number == i64::from(XMIN_ATTNUM) { XMIN_COLUMN_ID } else { ColumnId(number.try_into().unwrap_or_default()) }
    }
}

impl Column {
    pub fn is_xmin_stamp(&self) -> bool {
        self.hidden && self.id == XMIN_COLUMN_ID
    }
}

impl Table {
    /// The position of the stamp among the columns, if its rows have one.
    pub fn xmin_stamp_position(&self) -> Option<usize> {
        let hidden = self.columns.iter().enumerate().rev().take_while(|(_, column)| column.hidden);
        hidden.filter(|(_, column)| column.is_xmin_stamp()).map(|(place, _)| place).next()
    }

    pub fn has_xmin_stamps(&self) -> bool {
        self.xmin_stamp_position().is_some()
    }

    /// The column that a name means in rights and in `pg_attribute`: a visible one, or else the stamp.
    pub fn attribute_named(&self, name: &str) -> Option<&Column> {
        let place = self.position_of_name(name).or_else(|| self.xmin_stamp_position().filter(|_| name == XMIN_NAME))?;
        self.columns.get(place)
    }

    /// Adds the column. The rows that exist read as `of_old_rows`.
    pub fn add_xmin_stamps(&mut self, of_old_rows: &Value) {
        debug_assert!(!self.has_xmin_stamps());
        let missing = MissingValue::new(of_old_rows);
        self.columns.push(Column { id: XMIN_COLUMN_ID, hidden: true, missing, ..Column::new(XMIN_NAME, Type::Xid) });
    }
}
