//! ALTER COLUMN ... TYPE. All such actions of a statement are bound together, since their expressions see the original
//! row.

use crate::binder::Binder;
use crate::binder::deparse::ExpressionToDeparse;
use crate::binder::scope::ident;
use crate::binder::stored::NameResolution;
use crate::catalog::stored::NameTarget;
use crate::catalog::{CatalogView, Column, ColumnId, DatabaseId, ObjectAddress, StoredSql, Table};
use crate::parser::SequenceClauses;
use crate::plan::changes::ddl::{AlterAction, ColumnConversion};
use crate::plan::changes::rules::can_reference_type;
use crate::plan::{Expr, TableCheck};
use quorate_function::extension::extension_of_function;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::round_trips_through_key;
use quorate_types::{CastKind, Type, can_cast};
use sqlparser::ast::{self, Spanned};

/// A new type of a column, and how its values are made.
pub(in crate::binder::ddl) type ColumnTypeChange<'s> = (&'s ast::Ident, &'s ast::DataType, Option<&'s ast::Expr>);

impl Binder<'_> {
    /// Binds all ALTER COLUMN ... TYPE of a statement, and then the resulting changes of defaults, sequences and keys.
    pub(super) fn set_types(&mut self, table: &Table, changes: &[ColumnTypeChange<'_>]) -> Result<Vec<AlterAction>> {
        let mut following = Vec::new();
        let (mut after, mut types, mut values, mut places) = (table.clone(), Vec::new(), Vec::new(), Vec::new());
        for (name, data_type, using) in changes {
            let place = self.altered_column_position(table, name)?;
            if places.contains(&place) {
                let message = format!("cannot alter type of column \"{}\" twice", ident(name));
                return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, name.span);
            }
            let mut ty = self.data_type(data_type)?;
            if let Some(ast::Expr::Collate { expr: _, collation }) = using {
                ty = self.collated_type(ty, collation)?;
            }
            if table.columns[place].identity.is_some() {
                self.refuse_identity_type(&ty)?;
                following.extend(self.retype_identity_sequence(table, &table.columns[place], data_type)?);
            }
            super::generated::refuse_retyping_source_column(table, &table.columns[place])?;
            let id = table.columns[place].id;
            values.extend(self.bind_value_conversion(table, place, &ty, *using, name)?.map(|value| (id, value)));
            self.check_new_equality(table, &table.columns[place], &ty, name)?;
            after.columns[place].ty = ty.clone();
            types.push((id, ty.clone()));
            places.push(place);
            let old = &table.columns[place];
            if let Some(default) = self.default_with_explicit_cast(old, &ty)? {
                after.columns[place].default = Some(default.clone());
                following.push(AlterAction::SetDefault { column: id, default: Some(default) });
            } else if old.default.is_some() && old.identity.is_none() && old.catalog_visible_default().is_none() {
                // A NULL that was no default must not become one of the new type.
                after.columns[place].default = None;
                following.push(AlterAction::SetDefault { column: id, default: None });
            }
            let column = &after.columns[place];
            column
                .default
                .iter()
                .try_for_each(|text| super::generated::refuse_user_code_in_virtual(&after, column, text))?;
            let default =
                if column.generated { self.generated_value(table, column) } else { self.default_of(table, column) };
            if default.is_err() {
                let (wrong, ty) = (&table.columns[place].name, after.columns[place].ty.sql_name());
                let message = format!("default for column \"{wrong}\" cannot be cast automatically to type {ty}");
                return self.fail(SqlState::DATATYPE_MISMATCH, message, name.span);
            }
        }
        let Some((name, ..)) = changes.first() else { return Err(Error::internal("no column gets another type")) };
        let converted: Vec<ColumnId> = values.iter().map(|(id, _)| *id).collect();
        let texts = self
            .rewrite_dependent_sql(table, &after, &converted)
            .map_err(|error| self.locate_error(error, name.span))?;
        after.replace_stored_sql(&texts);
        let convert = self.constraints_to_recheck(&after, &places, name)?;
        let convert = (!values.is_empty()).then_some(ColumnConversion { values, texts, ..convert });
        // A self-referencing foreign key is checked once both of its ends have their new values.
        for key in table.foreign_keys.iter().filter(|key| key.parent == table.id && key.validated && convert.is_some())
        {
            if key.columns.iter().chain(&key.parent_columns).any(|id| types.iter().any(|(changed, _)| changed == id)) {
                following.push(AlterAction::Validate { name: key.name.clone(), condition: None });
            }
        }
        Ok(std::iter::once(AlterAction::SetTypes { types, convert }).chain(following).collect())
    }

    /// Fails if a change of the values that count as equal would need another way to store the rows, or could leave children
    /// without a parent.
    fn check_new_equality(&self, table: &Table, column: &Column, ty: &Type, name: &ast::Ident) -> Result<()> {
        let holds_rows = table.primary.columns.iter().any(|key| key.column == column.id);
        let is_inexact = ty.any_part(&|part| part.inexact_collation().is_some());
        let what = "a change of the primary key to a nondeterministic collation";
        self.refuse_if(
            holds_rows && is_inexact,
            what,
            "Drop the key, change the column, and add the key again.",
            name.span,
        )?;
        let [old, new] = [&column.ty, ty].map(|ty| ty.inexact_collation().map(quorate_types::Collation::rules));
        let is_parent = self.context.catalog.users_of(ObjectAddress::column(table.id.0, column.id)).any(|edge| {
            let child = self.context.catalog.table_of_constraint(edge.user.id);
            let key = child.and_then(|child| child.foreign_keys.iter().find(|key| key.id == edge.user.id));
            key.is_some_and(|key| key.parent == table.id && key.parent_columns.contains(&column.id))
        });
        let what = "a change of the nondeterministic collation of a referenced column";
        self.refuse_if(
            old.is_some() && old != new && is_parent,
            what,
            "Drop the foreign key, and add it again afterwards.",
            name.span,
        )
    }

    /// The texts of the checks and indexes that read a converted column. As in PostgreSQL, they are written out with the types that
    /// their constants and conversions have had, and bound again.
    fn rewrite_dependent_sql(
        &mut self,
        table: &Table,
        after: &Table,
        converted: &[ColumnId],
    ) -> Result<Vec<(u32, Vec<StoredSql>)>> {
        let checks = table.checks.iter().map(|check| (check.id, vec![&check.expression]));
        let indexes = table.indexes.iter().map(|index| (index.id.0, index.stored_sql().collect()));
        let is_retyped = |id: &ColumnId| {
            let types = table.column(*id).zip(after.column(*id));
            converted.contains(id) && types.is_some_and(|(old, new)| !old.ty.same_base(&new.ty))
        };
        let reads = |text: &StoredSql| text.columns().iter().any(is_retyped);
        let (catalog, path, mut all) = (self.context.catalog, self.context.path, Vec::new());
        for (id, texts) in checks.chain(indexes).filter(|(_, texts)| texts.iter().any(|text| reads(text))) {
            let mut own = Vec::with_capacity(texts.len());
            for old in texts {
                let text = &old.sql(catalog, path.database, Some(table));
                let shown = ExpressionToDeparse { text, table: Some(table), target: None, pretty: false };
                let bind =
                    |binder: &mut Self, tree: &ast::Expr| binder.row_expr(after, tree, "expressions of the catalog");
                let (Ok(text) | Err(text)) = shown.deparsed(catalog, path, &self.types);
                let new = self.resolved_expr(&text, NameResolution::Path, &bind)?;
                refuse_function_capture(catalog, path.database, old, &new)?;
                own.push(new);
            }
            all.push((id, own));
        }
        Ok(all)
    }

    /// The default of a column with an explicit cast to its old type, if it is a string that `ty` would parse
    /// differently. The checks of a domain are not kept.
    fn default_with_explicit_cast(&mut self, column: &Column, ty: &Type) -> Result<Option<StoredSql>> {
        let Some(default) = column.catalog_visible_default().filter(|_| !column.generated && !column.ty.same_base(ty))
        else {
            return Ok(None);
        };
        let is_string = *self.stored_expr(None, default)?.ty() == Type::Unknown;
        Ok(is_string.then(|| default.cast(&column.ty.base().without_modifiers())))
    }

    /// The sequence of an identity column gets the new type too.
    fn retype_identity_sequence(
        &mut self,
        table: &Table,
        column: &Column,
        ty: &ast::DataType,
    ) -> Result<Option<AlterAction>> {
        let (Some(identity), Some(sequence)) = (column.identity, self.identity_sequence(table, column.id)) else {
            return Ok(None);
        };
        let clauses =
            SequenceClauses { options: vec![ast::SequenceOptions::DataType(ty.clone())], ..SequenceClauses::default() };
        let sequence = Some(self.sequence_change(&sequence, &clauses)?);
        Ok(Some(AlterAction::SetIdentity { column: column.id, identity, sequence }))
    }

    /// The constraints to check on a table with new types at the positions `places`. Fails if they do not fit those
    /// types.
    fn constraints_to_recheck(
        &mut self,
        after: &Table,
        places: &[usize],
        name: &ast::Ident,
    ) -> Result<ColumnConversion> {
        let checks = self.bind_table_checks(after).map_err(|error| match self.places.span(name.span) {
            Some((start, end)) => error.with_span(start, end),
            None => error,
        })?;
        self.check_indexes(after, name.span)?;
        self.check_statistics(after)?;
        let foreign_keys = self.outgoing_foreign_keys(&std::sync::Arc::new(after.clone()), Some(places))?;
        let mut referenced_by = self.incoming_foreign_keys(after, Some(places))?;
        let ends = foreign_keys.iter().map(|check| (&check.key, after, &*check.parent));
        for (key, child, parent) in ends.chain(referenced_by.iter().map(|action| (&action.key, &*action.child, after)))
        {
            let (child, parent) = if child.id == parent.id { (after, after) } else { (child, parent) };
            let pairs = key.columns.iter().zip(&key.parent_columns);
            let types =
                |(own, other): (&ColumnId, &ColumnId)| Some((&child.column(*own)?.ty, &parent.column(*other)?.ty));
            if !pairs.filter_map(types).all(|(own, other)| can_reference_type(own, other)) {
                let message = format!("foreign key constraint \"{}\" cannot be implemented", key.name);
                let detail = "Its columns and those that it refers to would be of incompatible types.";
                let error = Error::new(SqlState::DATATYPE_MISMATCH, message).with_detail(detail);
                return Err(self.locate_error(error, name.span));
            }
        }
        let validated = |check: &&TableCheck| after.checks.iter().all(|it| it.name != check.name || it.validated);
        let checks = checks.iter().filter(validated).cloned().collect();
        let foreign_keys =
            foreign_keys.into_iter().filter(|check| check.key.validated && check.parent.id != after.id).collect();
        referenced_by.retain(|link| link.child.id != after.id);
        Ok(ColumnConversion { values: Vec::new(), checks, foreign_keys, referenced_by, texts: Vec::new() })
    }

    /// How stored values become values of the new type; `None` if they stay as they are.
    fn bind_value_conversion(
        &mut self,
        table: &Table,
        place: usize,
        ty: &Type,
        using: Option<&ast::Expr>,
        name: &ast::Ident,
    ) -> Result<Option<Expr>> {
        let column = &table.columns[place];
        let using = match using {
            Some(ast::Expr::Collate { expr, collation: _ }) => {
                Some(&**expr).filter(|expr| !matches!(expr, ast::Expr::Identifier(own) if ident(own) == column.name))
            }
            other => other,
        };
        if column.generated && using.is_some() {
            let message = "cannot specify USING when altering type of generated column".to_owned();
            return self.fail(SqlState::INVALID_COLUMN_DEFINITION, message, name.span);
        }
        if column.is_virtual {
            // No stored value changes, but a conversion checks the constraints on the new values.
            let is_checked = |check: &crate::catalog::CheckConstraint| check.expression.columns().contains(&column.id);
            return Ok((!column.nullable || table.checks.iter().any(is_checked)).then(|| Expr::null(ty.clone())));
        }
        if let Some(using) = using {
            let mut bound = self.row_expr(table, using, "transform expressions")?;
            self.inline_virtual(table, 0, &mut bound)?;
            return self.coerce_for_named_column(bound, ty, Some(&column.name), using.span()).map(Some);
        }
        // The type decides whether entries hold a column that their index includes.
        let changes_entries = round_trips_through_key(ty) != round_trips_through_key(&column.ty)
            && table.indexes.iter().any(|index| index.include.contains(&column.id));
        if *ty == column.ty || is_wider(&column.ty, ty) && !changes_entries {
            return Ok(None);
        }
        if !column.ty.same_base(ty) && !can_cast(&column.ty, ty, CastKind::Assignment) {
            let message = format!("column \"{}\" cannot be cast automatically to type {}", column.name, ty.sql_name());
            let hint = format!("You might need to specify \"USING {}::{}\".", column.name, ty);
            let error = Error::new(SqlState::DATATYPE_MISMATCH, message).with_hint(hint);
            return Err(self.locate_error(error, name.span));
        }
        let value = Expr::column(place, column.ty.clone());
        self.coerce(value, ty, CastKind::Assignment, name.span).map(Some)
    }
}

/// Whether every stored value of `from` is one of `to`, in the same bytes.
fn is_wider(from: &Type, to: &Type) -> bool {
    match (from, to) {
        (Type::Varchar(_), Type::Text | Type::Varchar(None)) | (Type::Text, Type::Varchar(None)) => true,
        (Type::Varchar(Some(from)), Type::Varchar(Some(to))) => from <= to,
        (Type::Numeric(_), Type::Numeric(None)) => true,
        _ => false,
    }
}

/// Fails if a user's function has taken the place of an extension's in a text that was bound again. That function would run with the
/// rights of the table's writers.
fn refuse_function_capture(
    catalog: &CatalogView,
    database: DatabaseId,
    old: &StoredSql,
    new: &StoredSql,
) -> Result<()> {
    let called = |text: &StoredSql| {
        let ids = text
            .name_refs()
            .iter()
            .filter_map(|it| if let NameTarget::Routine(id) = it.name { Some(id) } else { None });
        Vec::from_iter(ids.filter_map(|id| catalog.routine(id)).map(|it| (it.schema, it.name.clone())))
    };
    let is_of_extension =
        |name: &str| extension_of_function(name).is_some_and(|(it, _)| catalog.extension(database, it.name).is_some());
    let known = called(old);
    let Some((_, name)) = called(new).into_iter().find(|it| is_of_extension(&it.1) && !known.contains(it)) else {
        return Ok(());
    };
    let message = format!("function \"{name}\" would replace that of an extension in a check constraint or index");
    Err(Error::new(SqlState::AMBIGUOUS_FUNCTION, message)
        .with_hint("Drop the constraint or index, and add it again afterwards."))
}
