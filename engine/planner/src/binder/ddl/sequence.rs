//! Sequences: CREATE and ALTER SEQUENCE, and the options of identity columns.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_span};
use crate::catalog::{ColumnId, Relation, SchemaId, Sequence, SequenceOptions, Table, TableId, quote_ident};
use crate::parser::SequenceClauses;
use crate::plan::Ddl;
use crate::plan::changes::ddl::{SequenceChange, sequence_default};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type};
use sqlparser::ast::{self, Spanned};
use std::sync::Arc;

/// The OWNED BY clause, if there is one. The inner `None` is NONE.
type OwnedByClause = Option<Option<ast::ObjectName>>;

impl Binder<'_> {
    pub(super) fn create_sequence(
        &mut self,
        name: &ast::ObjectName,
        temporary: bool,
        if_not_exists: bool,
        options: &[ast::SequenceOptions],
    ) -> Result<Ddl> {
        self.tag = "CREATE SEQUENCE";
        let (schema, bare) = self.new_relation_name(name, temporary)?;
        if self.context.catalog.relation_in(schema, &bare).is_some() {
            let message = format!("relation \"{bare}\" already exists");
            if if_not_exists {
                return Ok(self.skip_with_notice(SqlState::DUPLICATE_TABLE, message));
            }
            return self.fail(SqlState::DUPLICATE_TABLE, message, name_span(name));
        }
        let (options, owner) = self.sequence_options(options, &SequenceOptions::ascending(Type::Int8), true)?;
        let owned_by = match owner.flatten() {
            None => None,
            Some(owner) => Some(self.owner_column(&owner, schema)?),
        };
        Ok(Ddl::CreateSequence { schema, name: bare, options, owned_by })
    }

    pub(super) fn alter_sequence(
        &mut self,
        name: &ast::ObjectName,
        if_exists: bool,
        clauses: &SequenceClauses,
    ) -> Result<Ddl> {
        self.tag = "ALTER SEQUENCE";
        let sequence = match self.relation_to_alter(name, if_exists)? {
            None => return Ok(Ddl::Nothing),
            Some(Relation::Sequence(sequence)) => sequence,
            Some(other) => {
                let message = format!("\"{}\" is not a sequence", other.name());
                return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
            }
        };
        self.refuse_if(clauses.name.is_some(), "SEQUENCE NAME", "Use RENAME TO.", name_span(name))?;
        Ok(Ddl::AlterSequence(self.sequence_change(&sequence, clauses)?))
    }

    /// The change that the clauses make to an existing sequence.
    pub(super) fn sequence_change(&mut self, sequence: &Sequence, clauses: &SequenceClauses) -> Result<SequenceChange> {
        let SequenceClauses { options, restart, name: _ } = clauses;
        let (options, owner) = self.sequence_options(options, &sequence.options, false)?;
        let owned_by = match owner {
            None => None,
            Some(owner) => {
                self.refuse_identity_sequence(sequence)?;
                let owner = owner.map(|owner| self.owner_column(&owner, sequence.schema)).transpose()?;
                Some(owner)
            }
        };
        let restart = match restart {
            None => None,
            Some(None) => Some(options.start),
            Some(Some(value)) => Some(self.bind_integer_option(value)?),
        };
        Ok(SequenceChange { sequence: sequence.id, options, restart, owned_by })
    }

    /// The sequence of an identity column stays with it.
    fn refuse_identity_sequence(&self, sequence: &Sequence) -> Result<()> {
        let Some((table, column)) = sequence.owned_by else { return Ok(()) };
        let Some(table) = self.context.catalog.table(table) else { return Ok(()) };
        let is_own = self.identity_sequence(table, column).is_some_and(|own| own.id == sequence.id);
        if !is_own {
            return Ok(());
        }
        let detail = format!("Sequence \"{}\" is linked to table \"{}\".", sequence.name, table.name);
        let message = "cannot change ownership of identity sequence";
        Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message).with_detail(detail))
    }

    /// The sequence that numbers an identity column.
    pub(super) fn identity_sequence(&self, table: &Table, column: ColumnId) -> Option<Arc<Sequence>> {
        let column = table.column(column).filter(|column| column.identity.is_some())?;
        let owner = Some((table.id, column.id));
        let mut owned = self.context.catalog.sequences_of(self.context.path.database).filter(|it| it.owned_by == owner);
        let named = |sequence: &&Arc<Sequence>| {
            let schema = self.context.catalog.schema_name(sequence.schema).unwrap_or_default();
            let name = format!("{}.{}", quote_ident(schema), quote_ident(&sequence.name));
            let default = column
                .default
                .as_ref()
                .map(|default| default.sql(self.context.catalog, self.context.path.database, None));
            default.as_deref() == Some(sequence_default(&name).original_text())
        };
        owned.find(named).cloned()
    }

    fn owner_column(&mut self, name: &ast::ObjectName, schema: SchemaId) -> Result<(TableId, ColumnId)> {
        let mut parts = name.0.clone();
        let (Some(ast::ObjectNamePart::Identifier(column)), false) = (parts.pop(), parts.is_empty()) else {
            let error = Error::new(SqlState::SYNTAX_ERROR, "invalid OWNED BY option");
            return Err(
                self.locate_error(error.with_hint("Specify OWNED BY table.column or OWNED BY NONE."), name_span(name))
            );
        };
        let table = self.table_named(&ast::ObjectName(parts))?;
        if table.schema != schema {
            let message = "sequence must be in same schema as table it is linked to".to_string();
            return self.fail(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message, name_span(name));
        }
        let place = self.target_column(&table, &ident(&column), column.span)?;
        Ok((table.id, table.columns[place].id))
    }

    /// The options of a new or altered sequence, and its OWNED BY clause.
    pub(in crate::binder) fn sequence_options(
        &mut self,
        list: &[ast::SequenceOptions],
        base: &SequenceOptions,
        is_new: bool,
    ) -> Result<(SequenceOptions, OwnedByClause)> {
        use ast::SequenceOptions as O;
        let mut options = base.clone();
        // `Some(None)` means the default bound.
        let (mut min, mut max, mut start, mut owner) = (None, None, None, None);
        for option in list {
            match option {
                O::DataType(data_type) => options.ty = self.data_type(data_type)?,
                O::IncrementBy(value, _) => options.increment = self.bind_integer_option(value)?,
                O::MinValue(value) => {
                    min = Some(value.as_ref().map(|value| self.bind_integer_option(value)).transpose()?)
                }
                O::MaxValue(value) => {
                    max = Some(value.as_ref().map(|value| self.bind_integer_option(value)).transpose()?)
                }
                O::StartWith(value, _) => start = Some(self.bind_integer_option(value)?),
                O::Cache(value) => options.cache = self.bind_integer_option(value)?,
                O::Cycle(no) => options.cycle = !no,
                O::OwnedBy(name) => owner = Some(name.clone()),
            }
        }
        if !options.ty.is_integer() {
            return fail_invalid_option("sequence type must be smallint, integer, or bigint".into());
        }
        if options.increment == 0 {
            return fail_invalid_option("INCREMENT must not be zero".into());
        }
        let (lowest, highest) = integer_type_bounds(&options.ty);
        let (old_lowest, old_highest) = integer_type_bounds(&base.ty);
        let (least, most) = if options.increment > 0 { (1, highest) } else { (lowest, -1) };
        let changes_type = options.ty != base.ty;
        let max = max.or((is_new || changes_type && base.max == old_highest).then_some(None));
        let min = min.or((is_new || changes_type && base.min == old_lowest).then_some(None));
        options.max = max.map_or(base.max, |max| max.unwrap_or(most));
        options.min = min.map_or(base.min, |min| min.unwrap_or(least));
        let first = if options.increment > 0 { options.min } else { options.max };
        options.start = start.unwrap_or(if is_new { first } else { base.start });
        check(&options, (lowest, highest))?;
        Ok((options, owner))
    }

    pub(in crate::binder) fn bind_integer_option(&mut self, expr: &ast::Expr) -> Result<i64> {
        let bound = self.expr_without_columns(expr, "sequence options")?;
        let bound = self.coerce(bound, &Type::Int8, CastKind::Assignment, expr.span())?;
        match bound.as_literal().and_then(|value| value.as_i64()) {
            Some(value) => Ok(value),
            None => self.fail(SqlState::SYNTAX_ERROR, "an integer constant is expected".into(), expr.span()),
        }
    }
}

fn fail_invalid_option<T>(message: String) -> Result<T> {
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
}

fn integer_type_bounds(ty: &Type) -> (i64, i64) {
    match ty {
        Type::Int2 => (i64::from(i16::MIN), i64::from(i16::MAX)),
        Type::Int4 => (i64::from(i32::MIN), i64::from(i32::MAX)),
        _ => (i64::MIN, i64::MAX),
    }
}

fn check(options: &SequenceOptions, (lowest, highest): (i64, i64)) -> Result<()> {
    let SequenceOptions { ty, start, increment: _, min, max, cache, cycle: _ } = options;
    for (name, value) in [("MAXVALUE", max), ("MINVALUE", min)] {
        if !(lowest..=highest).contains(value) {
            return fail_invalid_option(format!(
                "{name} ({value}) is out of range for sequence data type {}",
                ty.sql_name()
            ));
        }
    }
    if min >= max {
        return fail_invalid_option(format!("MINVALUE ({min}) must be less than MAXVALUE ({max})"));
    }
    if start < min {
        return fail_invalid_option(format!("START value ({start}) cannot be less than MINVALUE ({min})"));
    }
    if start > max {
        return fail_invalid_option(format!("START value ({start}) cannot be greater than MAXVALUE ({max})"));
    }
    if *cache <= 0 {
        return fail_invalid_option(format!("CACHE ({cache}) must be greater than zero"));
    }
    Ok(())
}
