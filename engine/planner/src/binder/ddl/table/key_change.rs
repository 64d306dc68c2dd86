//! The actions of ALTER TABLE that change how keys are enforced: ALTER CONSTRAINT, DISABLE TRIGGER, ADD ... USING INDEX.

use super::key::has_constraint;
use crate::binder::Binder;
use crate::binder::scope::ident;
use crate::catalog::table::trigger::FiringMode;
use crate::catalog::{Deferrability, Index, Relation, Table};
use crate::plan::changes::ddl::{AlterAction, KeyChange};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// `[NOT] DEFERRABLE` and `INITIALLY ...` of a constraint.
    pub(in crate::binder) fn bind_deferrability(
        &self,
        characteristics: Option<&ast::ConstraintCharacteristics>,
    ) -> Result<Deferrability> {
        let Some(ast::ConstraintCharacteristics { deferrable, initially, enforced }) = characteristics else {
            return Ok(Deferrability::Never);
        };
        self.refuse_if(*enforced == Some(false), "NOT ENFORCED", "Leave the constraint out.", Span::empty())?;
        match (deferrable, initially) {
            (Some(false), Some(ast::DeferrableInitial::Deferred)) => {
                Err(Error::new(SqlState::SYNTAX_ERROR, "constraint declared INITIALLY DEFERRED must be DEFERRABLE"))
            }
            (_, Some(ast::DeferrableInitial::Deferred)) => Ok(Deferrability::Deferred),
            (Some(true), _) => Ok(Deferrability::Immediate),
            _ => Ok(Deferrability::Never),
        }
    }

    pub(super) fn alter_constraint(
        &self,
        table: &Table,
        name: &ast::Ident,
        characteristics: Option<&ast::ConstraintCharacteristics>,
    ) -> Result<AlterAction> {
        let (wanted, deferral) = (ident(name), self.bind_deferrability(characteristics)?);
        if table.foreign_keys.iter().any(|key| key.name == wanted) {
            let is_enforced = characteristics.is_some_and(|it| it.enforced.is_some());
            self.refuse_if(is_enforced, "ALTER CONSTRAINT ... ENFORCED", "Every foreign key is enforced.", name.span)?;
            return Ok(AlterAction::Keys(KeyChange::SetDeferral { name: wanted, deferral }));
        }
        let (state, wrong) = match has_constraint(table, &wanted) {
            true => (SqlState::WRONG_OBJECT_TYPE, "is not a foreign key constraint"),
            false => (SqlState::UNDEFINED_OBJECT, "does not exist"),
        };
        self.fail(state, format!("constraint \"{wanted}\" of relation \"{}\" {wrong}", table.name), name.span)
    }

    /// ENABLE and DISABLE TRIGGER. PostgreSQL enforces foreign keys by triggers, which only ALL reaches.
    pub(super) fn set_trigger_firing(
        &self,
        table: &Table,
        name: &ast::Ident,
        firing: FiringMode,
    ) -> Result<Option<AlterAction>> {
        match (ident(name).as_str(), name.quote_style) {
            ("all", None) => Ok(Some(AlterAction::Keys(KeyChange::Suspend(firing == FiringMode::Disabled)))),
            ("user", None) => Ok(Some(AlterAction::Keys(KeyChange::Triggers(None, firing)))),
            _ => {
                let mut inherited = self.context.catalog.inherited_triggers(table).into_iter();
                let id = match self.trigger_position(table, name) {
                    Ok(place) => table.triggers[place].id,
                    Err(missing) => inherited.find(|it| it.trigger.name == ident(name)).ok_or(missing)?.trigger.id,
                };
                Ok(Some(AlterAction::Keys(KeyChange::Triggers(Some(id), firing))))
            }
        }
    }

    /// ADD PRIMARY KEY or UNIQUE USING INDEX.
    pub(super) fn add_constraint_using_index(
        &mut self,
        table: &Table,
        constraint: &ast::ConstraintUsingIndex,
        primary_key: bool,
    ) -> Result<AlterAction> {
        let ast::ConstraintUsingIndex { name, index_name, characteristics } = constraint;
        let what = "ADD CONSTRAINT ... USING INDEX on a partitioned table";
        self.refuse_if(table.partitioning.is_some(), what, "Add the constraint with its columns.", index_name.span)?;
        let index = self.index_usable_for_constraint(table, index_name)?;
        if primary_key && table.primary_key().is_some() {
            let message = format!("multiple primary keys for table \"{}\" are not allowed", table.name);
            return self.fail(SqlState::INVALID_TABLE_DEFINITION, message, index_name.span);
        }
        let name = name.as_ref().map_or_else(|| index.name.clone(), ident);
        self.check_constraint_name_free(table, &name, index_name.span)?;
        if name != index.name {
            let message =
                format!("ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"{}\" to \"{name}\"", index.name);
            self.notices.push((SqlState::SUCCESSFUL_COMPLETION, message));
        }
        let deferral = self.bind_deferrability(characteristics.as_ref())?;
        let key = Index { name, constraint: true, deferral, primary_key, ..index.clone() };
        Ok(AlterAction::Keys(KeyChange::Adopt(index.name.clone(), Box::new(key))))
    }

    /// The index of this name, if a constraint could have made it.
    fn index_usable_for_constraint<'t>(&self, table: &'t Table, name: &ast::Ident) -> Result<&'t Index> {
        use SqlState as S;
        let wanted = ident(name);
        let found = table.all_indexes().find(|index| index.name == wanted);
        let (state, message) = match (found, self.context.catalog.relation_in(table.schema, &wanted)) {
            (Some(index), _) if index.constraint => {
                let message = format!("index \"{wanted}\" is already associated with a constraint");
                (S::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            }
            (Some(index), _) if !index.ready => {
                (S::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("index \"{wanted}\" is not valid"))
            }
            (Some(index), Some(_)) => match unusable_index_reason(index) {
                None => return Ok(index),
                Some(wrong) => {
                    let error = Error::new(S::WRONG_OBJECT_TYPE, format!("\"{wanted}\" {wrong}"))
                        .with_detail("Cannot create a primary key or unique constraint using such an index.");
                    return Err(self.locate_error(error, name.span));
                }
            },
            (_, Some(Relation::Index(_, _))) => {
                let message = format!("index \"{wanted}\" does not belong to table \"{}\"", table.name);
                (S::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            }
            (_, Some(_)) => (S::WRONG_OBJECT_TYPE, format!("\"{wanted}\" is not an index")),
            (_, None) => (S::UNDEFINED_OBJECT, format!("index \"{wanted}\" does not exist")),
        };
        self.fail(state, message, name.span)
    }
}

fn unusable_index_reason(index: &Index) -> Option<&'static str> {
    let is_ordered_otherwise =
        index.columns.iter().any(|key| key.descending || key.nulls_flipped || key.class != 0 || key.collate);
    let reasons = [
        (!index.unique, "is not a unique index"),
        (!index.expressions.is_empty(), "contains expressions"),
        (index.predicate.is_some(), "is a partial index"),
        (is_ordered_otherwise, "does not have default sorting behavior"),
    ];
    reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
}

/// Changes a table as the executor will, for the actions that follow.
pub(in crate::binder) fn apply_key_change_to_draft(table: &mut Table, change: &KeyChange) {
    let KeyChange::Adopt(name, key) = change else { return };
    table.indexes.iter_mut().filter(|index| index.name == *name).for_each(|index| index.clone_from(key));
}
