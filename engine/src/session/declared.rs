//! Named types (enums, domains, composite types) at the edge of a session.
//!
//! [`ColumnDesc`](super::ColumnDesc) and [`Prepared::param_types`] hold the exported `Type`, which has no variant for them: a
//! program gets and gives a label as text. The listener needs their OIDs and binary forms, so its sessions exchange values as
//! they are stored, with the declared types beside them.

use super::{Prepared, Row, Session};
use crate::error::Error;
use quorate_planner::plan::OutputColumn;
use quorate_types::{Type, Value};
use std::borrow::Cow;
use std::sync::Arc;

/// The types of a result's columns; `None` if those of its `ColumnDesc`s say all.
pub(crate) type Declared = Option<Arc<[Type]>>;

/// The declared types of a result. As in PostgreSQL, clients see a domain as its base type.
pub(super) fn declared(columns: Option<&[OutputColumn]>) -> Declared {
    let columns = columns.filter(|columns| columns.iter().any(|column| column.ty.has_named()))?;
    Some(columns.iter().map(|column| column.ty.base().clone()).collect())
}

impl Session {
    /// From now on, parameters and rows hold values of named types as they are stored.
    pub(crate) fn exchange_stored_values(&mut self) {
        self.stored_values = true;
    }

    /// Turns the stored values of named types into those that the caller expects.
    pub(super) fn export(&self, declared: &Declared, rows: &mut [Row]) -> Result<(), Error> {
        let Some(types) = declared.as_ref().filter(|_| !self.stored_values) else { return Ok(()) };
        let context = self.type_context();
        for (value, ty) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(types.iter())) {
            *value = ty.export(value, &context)?;
        }
        Ok(())
    }

    /// Turns the caller's parameters of named types into stored values.
    pub(super) fn import(&self, prepared: &Prepared, params: &mut [Value]) -> Result<(), Error> {
        if self.stored_values || !prepared.parameters.iter().any(Type::has_named) {
            return Ok(());
        }
        let context = self.type_context();
        for (value, ty) in params.iter_mut().zip(self.parameter_types(prepared).iter()) {
            *value = ty.import(value, &context)?;
        }
        Ok(())
    }

    /// The types of a statement's parameters.
    pub(crate) fn parameter_types<'a>(&self, prepared: &'a Prepared) -> Cow<'a, [Type]> {
        Cow::Borrowed(&prepared.parameters)
    }
}
