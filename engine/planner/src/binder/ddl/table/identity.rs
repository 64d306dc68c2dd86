//! Identity columns: ADD GENERATED, SET GENERATED with options of the sequence, DROP IDENTITY.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_span};
use crate::catalog::{IdentityColumn, SequenceOptions, Table};
use crate::parser::SequenceClauses;
use crate::plan::changes::ddl::AlterAction;
use quorate_types::error::{Result, SqlState};
use sqlparser::ast;

impl Binder<'_> {
    pub(super) fn set_identity(
        &mut self,
        table: &Table,
        name: &ast::Ident,
        always: Option<bool>,
        clauses: &SequenceClauses,
    ) -> Result<AlterAction> {
        let column = table.columns[self.altered_column_position(table, name)?].clone();
        let Some(identity) = column.identity else { return self.fail_not_identity_column(table, name) };
        let identity = always.map_or(identity, identity_of);
        let has_clauses = !clauses.options.is_empty() || clauses.restart.is_some();
        let sequence = self.identity_sequence(table, column.id).filter(|_| has_clauses);
        let sequence = sequence.map(|sequence| self.sequence_change(&sequence, clauses)).transpose()?;
        Ok(AlterAction::SetIdentity { column: column.id, identity, sequence })
    }

    /// Gives options to the sequence of an identity column that an earlier action of the same statement is to make.
    pub(super) fn amend_new_identity(
        &mut self,
        table: &Table,
        name: &ast::Ident,
        clauses: &SequenceClauses,
        planned: &mut [AlterAction],
    ) -> Result<()> {
        let id = table.columns[self.altered_column_position(table, name)?].id;
        for action in planned {
            let options = match action {
                AlterAction::AddIdentity { column, identity: _, sequence: (_, _, options) } if *column == id => options,
                AlterAction::AddColumn { column, serial: Some((_, options)), fill: _ } if column.id == id => options,
                _ => continue,
            };
            self.refuse_if(clauses.restart.is_some(), "RESTART of a new sequence", "Use START WITH.", name.span)?;
            *options = self.sequence_options(&clauses.options, options, false)?.0;
        }
        Ok(())
    }

    pub(super) fn drop_identity(
        &mut self,
        table: &Table,
        name: &ast::Ident,
        if_exists: bool,
    ) -> Result<Option<AlterAction>> {
        let column = &table.columns[self.altered_column_position(table, name)?];
        if column.identity.is_none() && if_exists {
            let message =
                format!("column \"{}\" of relation \"{}\" is not an identity column", column.name, table.name);
            self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message);
            return Ok(None);
        }
        if column.identity.is_none() {
            return self.fail_not_identity_column(table, name);
        }
        let sequence = self.identity_sequence(table, column.id).map(|sequence| sequence.id);
        Ok(Some(AlterAction::DropIdentity { column: column.id, sequence }))
    }

    fn fail_not_identity_column<T>(&self, table: &Table, column: &ast::Ident) -> Result<T> {
        let message = format!("column \"{}\" of relation \"{}\" is not an identity column", ident(column), table.name);
        self.fail(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message, column.span)
    }

    pub(super) fn add_identity(
        &mut self,
        table: &Table,
        name: &ast::Ident,
        always: bool,
        clauses: &SequenceClauses,
        taken: &mut Vec<String>,
    ) -> Result<AlterAction> {
        let column = table.columns[self.altered_column_position(table, name)?].clone();
        self.refuse_identity_type(&column.ty)?;
        let wrong = if column.nullable {
            Some("must be declared NOT NULL before identity can be added")
        } else if column.identity.is_some() {
            Some("is already an identity column")
        } else if column.catalog_visible_default().is_some() {
            Some("already has a default value")
        } else {
            None
        };
        if let Some(wrong) = wrong {
            let message = format!("column \"{}\" of relation \"{}\" {wrong}", column.name, table.name);
            return self.fail(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message, name.span);
        }
        let SequenceClauses { options, restart, name: sequence } = clauses;
        self.refuse_if(restart.is_some(), "RESTART of a new sequence", "Use START WITH.", name.span)?;
        let (options, _) = self.sequence_options(options, &SequenceOptions::ascending(column.ty.clone()), true)?;
        let (schema, sequence) = match sequence {
            Some(sequence) => {
                let (schema, bare) = self.resolve_new_object_name(sequence)?;
                self.check_relation_name_free(schema, &bare, name_span(sequence))?;
                (schema, bare)
            }
            None => {
                let name = self.choose_name(table.schema, &table.name, Some(&column.name), "seq", taken);
                (table.schema, name)
            }
        };
        taken.push(sequence.clone());
        let sequence = (schema, sequence, options);
        Ok(AlterAction::AddIdentity { column: column.id, identity: identity_of(always), sequence })
    }
}

fn identity_of(always: bool) -> IdentityColumn {
    if always { IdentityColumn::Always } else { IdentityColumn::ByDefault }
}
