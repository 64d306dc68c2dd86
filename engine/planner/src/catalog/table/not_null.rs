//! NOT NULL as a constraint with a name, as in PostgreSQL 18.
//!
//! ```text
//!   NOT VALID   a `CheckConstraint` with `is_not_null`; the column stays nullable, so plans still expect NULLs in it
//!   valid       `nullable` is false, and the column has the name
//! ```
//! Nothing else sets a valid one apart from the NOT NULL of PostgreSQL 15, whose catalogs have no row for it. Its name takes no
//! place among those of the table's other constraints, and yields to them.

use crate::catalog::{CheckConstraint, Column, ColumnId, Table};

impl CheckConstraint {
    /// The column that must not be NULL, if this is a NOT NULL constraint.
    pub fn not_null_column(&self) -> Option<ColumnId> {
        self.is_not_null.then(|| self.expression.columns().pop()).flatten()
    }
}

impl Table {
    /// The NOT NULL constraint of a column that has yet to be validated.
    pub fn pending_not_null(&self, column: ColumnId) -> Option<&CheckConstraint> {
        self.checks.iter().find(|check| check.not_null_column() == Some(column))
    }

    /// Whether new rows must have a value in the column of this name.
    pub fn refuses_nulls_in(&self, name: &str) -> bool {
        let column = self.position_of_name(name).map(|place| &self.columns[place]);
        column.is_some_and(|column| !column.nullable || self.pending_not_null(column.id).is_some())
    }

    /// The name of a column's valid NOT NULL constraint: the one that it was given, or else PostgreSQL's choice.
    pub fn not_null_name(&self, column: &Column) -> String {
        match column.not_null_name.as_str() {
            "" => format!("{}_{}_not_null", self.name, column.name),
            given => given.to_owned(),
        }
    }

    /// The column whose NOT NULL constraint, valid or not, has this name.
    pub fn not_null_named(&self, name: &str) -> Option<&Column> {
        if let Some(check) = self.checks.iter().find(|check| check.name == name) {
            return self.column(check.not_null_column()?);
        }
        let is_of_key = self.foreign_keys.iter().any(|key| key.name == name)
            || self.all_indexes().any(|index| index.constraint && index.name == name);
        let mut columns = self.visible_columns().map(|(_, column)| column);
        columns.find(|column| !is_of_key && !column.nullable && self.not_null_name(column) == name)
    }

    /// Gives a column a valid NOT NULL constraint, or takes its constraint away. Without a new `name` it keeps the one it has.
    pub fn set_nullable(&mut self, id: ColumnId, nullable: bool, name: Option<&str>) {
        let pending = self.pending_not_null(id).map(|check| check.name.clone());
        self.checks.retain(|check| check.not_null_column() != Some(id));
        let Some(column) = self.columns.iter_mut().find(|column| column.id == id) else { return };
        column.nullable = nullable;
        if nullable {
            column.not_null_name.clear();
        } else if let Some(name) = name.map(str::to_owned).or(pending) {
            column.not_null_name = name;
        }
    }

    /// Records that all rows satisfy the CHECK, NOT NULL or foreign key of this name.
    pub fn mark_validated(&mut self, name: &str) {
        if let Some(column) = self.not_null_named(name) {
            return self.set_nullable(column.id, false, None);
        }
        let checks = self.checks.iter_mut().filter(|check| check.name == name).map(|check| &mut check.validated);
        let keys = self.foreign_keys.iter_mut().filter(|key| key.name == name).map(|key| &mut key.validated);
        checks.chain(keys).for_each(|validated| *validated = true);
    }
}
