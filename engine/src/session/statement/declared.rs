//! Named types (enums, domains, composite types) at the edge of a session.
//!
//! [`ColumnDesc`] and [`Prepared::param_types`] hold the exported `Type`, which has no variant for them: a
//! program gets and gives a label as text. The listener needs their OIDs and binary forms, so its sessions exchange values as
//! they are stored, with the declared types beside them.

use super::prepared::CachedPlan;
use crate::error::{Error, SqlState};
use crate::session::{ColumnDesc, ExecuteMode, Execution, Prepared, Row, Session};
use quorate_planner::catalog::CatalogView;
use quorate_planner::plan::OutputColumn;
use quorate_types::{AsType, Type, Value};
use std::borrow::Cow;
use std::sync::Arc;

/// The declared types of a result's columns; `None` if its `ColumnDesc`s describe them fully.
pub(crate) type DeclaredTypes = Option<Arc<[Type]>>;

/// The declared types of a result. As in PostgreSQL, clients see a domain as its base type.
pub(in crate::session) fn declared_types_of(columns: Option<&[OutputColumn]>) -> DeclaredTypes {
    let columns = columns.filter(|columns| columns.iter().any(|column| column.ty.has_named()))?;
    Some(columns.iter().map(|column| column.ty.base().clone()).collect())
}

/// The type of the column at `index` of a result.
pub(crate) fn column_type<'a>(column: &'a ColumnDesc, declared: &'a DeclaredTypes, index: usize) -> Cow<'a, Type> {
    declared.as_ref().and_then(|types| types.get(index)).map_or_else(|| column.ty.as_type(), Cow::Borrowed)
}

impl Prepared {
    /// The OID and modifier of each column's type, as a RowDescription has them.
    #[doc(hidden)]
    pub fn column_type_ids(&self) -> Vec<(u32, i32)> {
        let columns = self.columns.as_deref().unwrap_or_default().iter().enumerate();
        columns.map(|(at, column)| column_type(column, &self.declared, at)).map(|ty| (ty.oid(), ty.typmod())).collect()
    }
}

/// Whether the values of two types are written alike.
fn have_same_wire_form(left: &Type, right: &Type) -> bool {
    match (left.base(), right.base()) {
        (Type::Array(left), Type::Array(right)) => have_same_wire_form(left, right),
        (Type::Row(left), Type::Row(right)) => {
            let mut pairs = left.fields.iter().zip(&right.fields);
            left.fields.len() == right.fields.len() && pairs.all(|(left, right)| have_same_wire_form(&left.1, &right.1))
        }
        (left, right) => left.oid() == right.oid() || left.labels().is_some() && right.labels().is_some(),
    }
}

impl Session {
    /// From now on, parameters and rows hold values of named types as they are stored.
    pub(crate) fn enable_stored_value_exchange(&mut self) {
        self.stored_values = true;
    }

    /// Turns the stored values of named types into those that the caller expects.
    pub(super) fn export_named_type_values(&self, declared: &DeclaredTypes, rows: &mut [Row]) -> Result<(), Error> {
        let Some(types) = declared.as_ref().filter(|_| !self.stored_values) else { return Ok(()) };
        let context = self.type_context();
        for (value, ty) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(types.iter())) {
            *value = ty.export(value, &context)?;
        }
        Ok(())
    }

    /// Whether the caller, who knows the columns of `prepared`, would misread the stored values that come from `planned`.
    pub(super) fn would_misread_stored_values(&self, prepared: &Prepared, planned: &CachedPlan) -> bool {
        let has_named = prepared.declared.is_some() || planned.declared.is_some();
        let differs = |(at, column)| {
            let (known, now) =
                (column_type(column, &prepared.declared, at), column_type(column, &planned.declared, at));
            // A type may have been dropped and made again.
            known.oid() != now.oid() && !(known.sql_name() == now.sql_name() && have_same_wire_form(&known, &now))
        };
        let mut columns = prepared.columns.as_deref().unwrap_or_default().iter().enumerate();
        has_named && self.stored_values && !prepared.literals && columns.any(differs)
    }

    /// Whether the caller gives parameters of named types as text.
    pub(super) fn needs_param_import(&self, prepared: &Prepared) -> bool {
        !self.stored_values && prepared.parameters.iter().any(Type::has_named)
    }

    /// Runs a statement whose parameters of named types are given as text.
    pub(super) async fn execute_with_imported_params(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        mode: ExecuteMode,
    ) -> Result<Execution, Error> {
        self.refuse_in_failed_transaction(&prepared.statement.kind)?;
        let mut imported = self.import_named_type_params(prepared, params);
        if imported.is_err() {
            imported = self.refresh_catalog().await.and_then(|()| self.import_named_type_params(prepared, params));
        }
        let params = imported.inspect_err(|_| self.fail())?;
        self.execute_planned(prepared, &params, mode).await
    }

    fn import_named_type_params(&self, prepared: &Prepared, params: &[Value]) -> Result<Vec<Value>, Error> {
        let (context, types) = (self.type_context(), self.parameter_types(prepared));
        let import = |(at, value): (usize, &Value)| types.get(at).unwrap_or(&Type::Unknown).import(value, &context);
        params.iter().enumerate().map(import).collect()
    }

    /// The types of a statement's parameters as they are defined now: an enum may have got labels since it was prepared.
    pub(crate) fn parameter_types<'a>(&self, prepared: &'a Prepared) -> Cow<'a, [Type]> {
        match prepared.parameters.iter().any(Type::has_named).then(|| self.known_catalog()).flatten() {
            Some(view) => prepared.parameters.iter().map(|ty| view.current_type(ty)).collect(),
            None => Cow::Borrowed(&prepared.parameters),
        }
    }

    /// The type with this OID, as a client declares a parameter.
    pub(crate) async fn declared_type(&mut self, oid: u32) -> Result<Type, Error> {
        let find =
            |session: &Session| Type::from_oid(oid, -1).or_else(|| session.known_catalog()?.type_by_oid(oid, -1));
        if let Some(known) = find(self) {
            return Ok(known);
        }
        self.refresh_catalog().await?;
        find(self).ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("type with OID {oid} does not exist")))
    }

    /// Learns of the types and labels that were made since this node last read the catalog.
    #[crate::boxed]
    pub(crate) async fn refresh_catalog(&mut self) -> Result<(), Error> {
        let was_open = self.block.is_some();
        self.advance_to_newest_catalog().await?;
        let result = self.ensure_transaction_for_statement().await;
        if !was_open {
            self.roll_back_if_open().await;
        }
        result
    }

    /// The catalog of the open transaction, else the newest that this node has read.
    fn known_catalog(&self) -> Option<Arc<CatalogView>> {
        self.block.as_ref().and_then(|block| block.view.clone()).or_else(|| self.gateway.catalog.latest())
    }
}
