//! ALTER TABLE: its actions, in the order in which PostgreSQL carries them out.
//!
//! ```text
//!   Drop   Type   Column      Attribute   Key                   Other                      Last
//!   DROP   TYPE   ADD COLUMN  NOT NULL    PRIMARY KEY, UNIQUE   DEFAULT, CHECK, REFERENCES  VALIDATE
//! ```
//! So an action can rely on all actions of an earlier pass, wherever they appear in the statement, and all expressions
//! of ALTER COLUMN ... TYPE see the original row. Each action is bound against the table as the earlier ones leave it
//! ([`apply_action_to_draft`]).

use super::alter_type::ColumnTypeChange;
use super::apply_to_draft::apply_action_to_draft;
use super::key::has_constraint;
use super::{generated, not_null};
use crate::binder::Binder;
use crate::binder::access::owner_spec;
use crate::binder::scope::{ident, name_parts, name_span};
use crate::catalog::table::trigger::FiringMode;
use crate::catalog::{Relation, Table};
use crate::parser::TableAction;
use crate::plan::Ddl;
use crate::plan::changes::ddl::AlterAction;
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, AlterColumnOperation as A, AlterTableOperation as Op, Spanned};

/// When an action is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum AlterTablePass {
    Drop,
    Type,
    /// DROP of a column that a USING of the statement reads.
    DropRead,
    Column,
    Attribute,
    Key,
    Other,
    Last,
}

/// An action, or a constraint that came with ADD COLUMN.
#[derive(Clone, Copy)]
enum AlterTableStep<'s> {
    Action(&'s TableAction),
    Constraint(&'s ast::ColumnDef, &'s ast::ColumnOptionDef),
}

impl Binder<'_> {
    pub(in crate::binder) fn alter_table(
        &mut self,
        kind: &str,
        name: &ast::ObjectName,
        if_exists: bool,
        actions: &[TableAction],
    ) -> Result<Ddl> {
        self.tag = alter_command_tag(kind);
        let Some(relation) = self.relation_to_alter(name, if_exists)? else { return Ok(Ddl::Nothing) };
        if kind != "TABLE" && !kind.eq_ignore_ascii_case(relation.kind()) {
            let article = if kind == "INDEX" { "an" } else { "a" };
            let message = format!("\"{}\" is not {article} {}", relation.name(), kind.to_lowercase());
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
        }
        if actions.iter().all(|action| matches!(action, TableAction::StorageHint(None))) {
            return Ok(Ddl::Nothing);
        }
        if let Relation::Index(table, id) = &relation
            && actions.iter().all(|action| {
                matches!(
                    action,
                    TableAction::Options { .. } | TableAction::KeyStatistics(_) | TableAction::StorageHint(None)
                )
            })
        {
            let (mut seen, mut planned) = (Table::clone(table), Vec::new());
            for action in actions {
                if let TableAction::KeyStatistics(key) = action {
                    self.check_index_set_statistics(table.index(*id), *key)?;
                }
                let TableAction::Options { options, resets } = action else { continue };
                let change = self.alter_storage((&seen, seen.index(*id)), options, *resets)?;
                apply_action_to_draft(&mut seen, &change);
                planned.push(change);
            }
            return Ok(Ddl::AlterTable { table: table.clone(), actions: planned });
        }
        let Relation::Table(table) = relation else {
            let message = format!("\"{}\" is not a table", relation.name());
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
        };
        let mut steps = Vec::with_capacity(actions.len());
        for action in actions {
            self.refuse_on_view(&table, action, name_span(name))?;
            let pass =
                if drops_column_used_in_using(action, actions) { AlterTablePass::DropRead } else { pass_of(action) };
            steps.push((pass, AlterTableStep::Action(action)));
            if let Some((definition, options)) = column_constraints(action) {
                steps.extend(options.map(|(pass, option)| (pass, AlterTableStep::Constraint(definition, option))));
            }
        }
        steps.indirect_sort_by_key(|(pass, _)| *pass);
        let mut planned = Vec::with_capacity(steps.len());
        let (mut taken, mut seen, mut types) = (Vec::new(), Table::clone(&table), Vec::new());
        let mut steps = steps.into_iter().peekable();
        while let Some((pass, step)) = steps.next() {
            if let (AlterTableStep::Action(TableAction::Sql(operation)), AlterTablePass::Type) = (step, pass) {
                types.extend(new_type(operation));
                if steps.peek().is_some_and(|(next, _)| *next == AlterTablePass::Type) {
                    continue;
                }
            }
            if let AlterTableStep::Action(TableAction::SetIdentity { column, always: _, clauses }) = step {
                self.amend_new_identity(&seen, column, clauses, &mut planned)?;
            }
            let actions = match step {
                _ if pass == AlterTablePass::Type => self.set_types(&seen, &std::mem::take(&mut types))?,
                AlterTableStep::Action(action @ TableAction::Options { options, resets }) if seen.view.is_none() => {
                    let stamps = self.xmin_option(options, *resets)?.map(AlterAction::SetStamps);
                    Vec::from_iter(stamps.into_iter().chain(self.bind_table_action(&seen, action, &mut taken)?))
                }
                AlterTableStep::Action(action) => Vec::from_iter(self.bind_table_action(&seen, action, &mut taken)?),
                AlterTableStep::Constraint(definition, option) => {
                    Vec::from_iter(self.bind_new_column_constraint(&seen, definition, option, &mut taken)?)
                }
            };
            for action in actions {
                match &action {
                    AlterAction::AddForeignKey { key, not_valid: _ } => {
                        generated::refuse_generated_in_foreign_key(&seen, key)?
                    }
                    AlterAction::AddPrimaryKey(key) | AlterAction::AddUnique(key) => {
                        generated::refuse_virtual_columns(&seen, "keys", &key.used_columns())?;
                    }
                    _ => {}
                }
                apply_action_to_draft(&mut seen, &action);
                planned.push(action);
            }
        }
        Ok(if planned.is_empty() { Ddl::Nothing } else { Ddl::AlterTable { table, actions: planned } })
    }

    /// The relation that an ALTER names; `None`, with a notice, if it may be missing.
    pub(in crate::binder) fn relation_to_alter(
        &mut self,
        name: &ast::ObjectName,
        if_exists: bool,
    ) -> Result<Option<Relation>> {
        if if_exists && self.find_relation(name)?.is_none() {
            let message = format!("relation \"{}\" does not exist", name_parts(name)?.join("."));
            self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message);
            return Ok(None);
        }
        let relation = self.relation(name)?;
        self.require_relation_ddl(&relation, false);
        Ok(Some(relation))
    }

    fn bind_table_action(
        &mut self,
        table: &Table,
        action: &TableAction,
        taken: &mut Vec<String>,
    ) -> Result<Option<AlterAction>> {
        match action {
            TableAction::Sql(operation) => self.bind_alter_operation(table, operation, taken),
            TableAction::DropExpression { column, if_exists } => self.drop_expression(table, column, *if_exists),
            TableAction::Options { options, resets } => self.alter_options(table, options, *resets),
            TableAction::AlterConstraint { name, characteristics } => {
                self.alter_constraint(table, name, characteristics.as_ref()).map(Some)
            }
            TableAction::ClusterOn(index) => self.cluster_on(table, index.as_deref()),
            TableAction::KeyStatistics(key) => self.check_index_set_statistics(None, *key).map(|()| None),
            TableAction::StorageHint(None) => Ok(None),
            TableAction::StorageHint(Some(column)) => self.altered_column_position(table, column).map(|_| None),
            TableAction::AddIdentity { column, always, clauses } => {
                self.add_identity(table, column, *always, clauses, taken).map(Some)
            }
            TableAction::SetIdentity { column, always, clauses } => {
                self.set_identity(table, column, *always, clauses).map(Some)
            }
            TableAction::DropIdentity { column, if_exists } => self.drop_identity(table, column, *if_exists),
        }
    }

    fn bind_alter_operation(
        &mut self,
        table: &Table,
        operation: &Op,
        taken: &mut Vec<String>,
    ) -> Result<Option<AlterAction>> {
        let action = match operation {
            Op::AddConstraint { constraint, not_valid }
                if let Some(declared) = not_null::as_not_null_constraint(constraint) =>
            {
                return self.add_not_null(table, declared, *not_valid, taken);
            }
            Op::DropConstraint { if_exists, name, drop_behavior: _ }
                if let Some(column) = not_null::column_of_dropped_not_null(table, name, *if_exists) =>
            {
                self.drop_not_null(table, column, name.span)?
            }
            Op::AddConstraint { constraint, not_valid } => self.add_constraint(table, constraint, *not_valid, taken)?,
            Op::AddColumn { column_keyword: _, if_not_exists, column_def, column_position } => {
                let hint = "New columns come last; name columns in the order that you want.";
                self.refuse_if(column_position.is_some(), "a place for a new column", hint, column_def.name.span)?;
                return self.add_column(table, column_def, *if_not_exists, taken);
            }
            Op::DropColumn { has_column_keyword: _, column_names, if_exists, drop_behavior } => {
                return self.drop_column(table, column_names, *if_exists, is_cascade(drop_behavior));
            }
            Op::DropConstraint { if_exists, name, drop_behavior } => {
                let wanted = ident(name);
                if !has_constraint(table, &wanted) {
                    let message = format!("constraint \"{wanted}\" of relation \"{}\" does not exist", table.name);
                    if *if_exists {
                        self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message);
                        return Ok(None);
                    }
                    return self.fail(SqlState::UNDEFINED_OBJECT, message, name.span);
                }
                AlterAction::DropConstraint { name: wanted, cascade: is_cascade(drop_behavior) }
            }
            Op::AlterColumn { column_name, op } => self.alter_column(table, column_name, op)?,
            Op::RenameColumn { old_column_name, new_column_name } => {
                self.rename_column(table, old_column_name, new_column_name)?
            }
            Op::RenameConstraint { old_name, new_name } => self.rename_constraint(table, old_name, new_name)?,
            Op::ValidateConstraint { name } => return self.validate_constraint(table, name),
            Op::DisableTrigger { name } => return self.set_trigger_firing(table, name, FiringMode::Disabled),
            Op::EnableTrigger { name } => return self.set_trigger_firing(table, name, FiringMode::Origin),
            Op::EnableAlwaysTrigger { name } => return self.set_trigger_firing(table, name, FiringMode::Always),
            Op::EnableReplicaTrigger { name } => return self.set_trigger_firing(table, name, FiringMode::Replica),
            Op::OwnerTo { new_owner } => AlterAction::SetOwner(owner_spec(new_owner)),
            Op::ReplicaIdentity { identity } => self.replica_identity(table, identity)?,
            Op::EnableRowLevelSecurity => AlterAction::EnableRowSecurity(true),
            Op::DisableRowLevelSecurity => AlterAction::EnableRowSecurity(false),
            Op::ForceRowLevelSecurity => AlterAction::ForceRowSecurity(true),
            Op::NoForceRowLevelSecurity => AlterAction::ForceRowSecurity(false),
            Op::SetLogged => AlterAction::SetLogged(true),
            Op::SetUnlogged => AlterAction::SetLogged(false),
            other => {
                let hint =
                    "Supported are ADD, DROP, ALTER and RENAME of columns and constraints, RENAME TO and SPLIT AT.";
                let message = format!("ALTER TABLE ... {other} is not supported");
                return Err(self.locate_error(Error::unsupported(message, hint), other.span()));
            }
        };
        Ok(Some(action))
    }

    fn drop_column(
        &mut self,
        table: &Table,
        names: &[ast::Ident],
        if_exists: bool,
        cascade: bool,
    ) -> Result<Option<AlterAction>> {
        let [name] = names else {
            let message = "dropping several columns at once is not supported";
            return Err(Error::unsupported(message, "Repeat DROP COLUMN."));
        };
        if if_exists && table.position_of_name(&ident(name)).is_none() {
            let message = format!("column \"{}\" of relation \"{}\" does not exist", ident(name), table.name);
            self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message);
            return Ok(None);
        }
        let place = self.altered_column_position(table, name)?;
        let column = table.columns[place].id;
        let mut checks = Vec::new();
        for check in &table.checks {
            if self.names_column(table, &check.expression, column)? {
                checks.push(check.name.clone());
            }
        }
        Ok(Some(AlterAction::DropColumn { column, checks, cascade }))
    }

    fn rename_column(&mut self, table: &Table, old: &ast::Ident, new: &ast::Ident) -> Result<AlterAction> {
        let place = self.altered_column_position(table, old)?;
        let name = ident(new);
        if table.position_of_name(&name).is_some() {
            let message = format!("column \"{name}\" of relation \"{}\" already exists", table.name);
            return self.fail(SqlState::DUPLICATE_COLUMN, message, new.span);
        }
        let mut renamed = table.clone();
        renamed.columns[place].name.clone_from(&name);
        let checks = self.checks_after_rename(table, &renamed)?;
        Ok(AlterAction::RenameColumn { column: table.columns[place].id, name, checks })
    }

    fn rename_constraint(&self, table: &Table, old: &ast::Ident, new: &ast::Ident) -> Result<AlterAction> {
        let (from, to) = (ident(old), ident(new));
        let action = match table.not_null_named(&from) {
            _ if has_constraint(table, &from) => AlterAction::RenameConstraint { from, to: to.clone() },
            Some(column) => AlterAction::SetNullable { column: column.id, nullable: false, name: Some(to.clone()) },
            None => {
                let message = format!("constraint \"{from}\" for table \"{}\" does not exist", table.name);
                return self.fail(SqlState::UNDEFINED_OBJECT, message, old.span);
            }
        };
        self.check_constraint_name_free(table, &to, new.span).map(|()| action)
    }

    fn validate_constraint(&mut self, table: &Table, name: &ast::Ident) -> Result<Option<AlterAction>> {
        let wanted = ident(name);
        if let Some(check) = table.checks.iter().find(|check| check.name == wanted) {
            let condition = self.stored_condition(table, &check.expression)?;
            let condition = Some(condition);
            return Ok((!check.validated).then_some(AlterAction::Validate { name: wanted, condition }));
        }
        if let Some(key) = table.foreign_keys.iter().find(|key| key.name == wanted) {
            return Ok((!key.validated).then_some(AlterAction::Validate { name: wanted, condition: None }));
        }
        if table.not_null_named(&wanted).is_some() {
            return Ok(None);
        }
        let (state, message) = if has_constraint(table, &wanted) {
            let message = format!(
                "constraint \"{wanted}\" of relation \"{}\" is not a foreign key or check constraint",
                table.name
            );
            (SqlState::WRONG_OBJECT_TYPE, message)
        } else {
            let message = format!("constraint \"{wanted}\" of relation \"{}\" does not exist", table.name);
            (SqlState::UNDEFINED_OBJECT, message)
        };
        self.fail(state, message, name.span)
    }

    fn add_constraint(
        &mut self,
        table: &Table,
        constraint: &ast::TableConstraint,
        not_valid: bool,
        taken: &mut Vec<String>,
    ) -> Result<AlterAction> {
        if let Some(key) = self.table_key(table, constraint)? {
            let is_unchecked = not_valid && !key.index.exclusion.is_empty();
            self.refuse_if(is_unchecked, "NOT VALID for an exclusion constraint", "Leave it out.", key.span)?;
            return self.add_key(table, key, taken);
        }
        match constraint {
            ast::TableConstraint::PrimaryKeyUsingIndex(key) => self.add_constraint_using_index(table, key, true),
            ast::TableConstraint::UniqueUsingIndex(key) => self.add_constraint_using_index(table, key, false),
            ast::TableConstraint::Check(check) => {
                let check = self.new_check(table, None, check, taken)?;
                self.check_constraint_name_free(table, &check.name, constraint.span())?;
                Ok(AlterAction::AddCheck { check, not_valid })
            }
            ast::TableConstraint::ForeignKey(key) => {
                let columns = self.named_columns(table, &key.columns)?;
                let key = self.new_foreign_key(table, None, key, columns, None, taken)?;
                self.check_constraint_name_free(table, &key.name, constraint.span())?;
                Ok(AlterAction::AddForeignKey { key, not_valid })
            }
            other => {
                let hint = "Use PRIMARY KEY, UNIQUE, EXCLUDE, CHECK and FOREIGN KEY.";
                Err(self.locate_error(Error::unsupported("this constraint is not supported", hint), other.span()))
            }
        }
    }

    fn add_key(&self, table: &Table, key: super::key::DeclaredKey, taken: &mut Vec<String>) -> Result<AlterAction> {
        let (span, is_primary) = (key.span, key.kind == super::key::KeyKind::Primary);
        if is_primary && table.primary_key().is_some() {
            let message = format!("multiple primary keys for table \"{}\" are not allowed", table.name);
            return self.fail(SqlState::INVALID_TABLE_DEFINITION, message, span);
        }
        let index = self.new_key(table, key, taken);
        self.check_constraint_name_free(table, &index.name, span)?;
        // An action before this one may have dropped it.
        let known = self.context.catalog.relation_in(table.schema, &index.name);
        let dropped = matches!(&known, Some(Relation::Index(owner, _)) if owner.id == table.id)
            && !table.all_indexes().any(|known| known.name == index.name);
        if !dropped {
            self.check_relation_name_free(table.schema, &index.name, span)?;
        }
        Ok(if is_primary { AlterAction::AddPrimaryKey(index) } else { AlterAction::AddUnique(index) })
    }

    pub(super) fn check_constraint_name_free(
        &self,
        table: &Table,
        name: &str,
        span: sqlparser::tokenizer::Span,
    ) -> Result<()> {
        if !has_constraint(table, name) {
            return Ok(());
        }
        let message = format!("constraint \"{name}\" for relation \"{}\" already exists", table.name);
        self.fail(SqlState::DUPLICATE_OBJECT, message, span)
    }

    fn add_column(
        &mut self,
        table: &Table,
        definition: &ast::ColumnDef,
        if_not_exists: bool,
        taken: &mut Vec<String>,
    ) -> Result<Option<AlterAction>> {
        let name = ident(&definition.name);
        if table.position_of_name(&name).is_some() {
            let message = format!("column \"{name}\" of relation \"{}\" already exists", table.name);
            if if_not_exists {
                self.skip_with_notice(SqlState::DUPLICATE_COLUMN, message);
                return Ok(None);
            }
            return self.fail(SqlState::DUPLICATE_COLUMN, message, definition.name.span);
        }
        super::create::check_column_count(table.visible_columns().count() + 1)?;
        let (mut column, serial) = self.bind_column_definition(table, definition, taken)?;
        if let Some(tree) = generated::declared_generation_expr(definition) {
            let mut after = table.clone();
            let place = after.add_column(column.clone());
            column.default = Some(self.store_generation(&after, place, tree)?);
        }
        let fill = match &column.default {
            _ if column.is_virtual => None,
            Some(_) if column.generated => Some(self.generated_value(table, &column)?),
            None if !column.ty.has_domain() => None,
            _ => Some(self.default_of(table, &column)?),
        };
        Ok(Some(AlterAction::AddColumn { column, serial, fill }))
    }

    /// A constraint that came with ADD COLUMN; `None` if the column was there before.
    fn bind_new_column_constraint(
        &mut self,
        table: &Table,
        definition: &ast::ColumnDef,
        option: &ast::ColumnOptionDef,
        taken: &mut Vec<String>,
    ) -> Result<Option<AlterAction>> {
        let span = definition.name.span;
        let place = self.altered_column_position(table, &definition.name)?;
        if self.context.catalog.table(table.id).is_some_and(|before| before.column(table.columns[place].id).is_some()) {
            return Ok(None);
        }
        if let Some(key) = self.column_key(table, &definition.name, option)? {
            return self.add_key(table, key, taken).map(Some);
        }
        let ast::ColumnOptionDef { name, option } = option;
        match option {
            ast::ColumnOption::Check(check) => {
                let check = self.new_check(table, name.as_ref(), check, taken)?;
                self.check_constraint_name_free(table, &check.name, span)?;
                Ok(Some(AlterAction::AddCheck { check, not_valid: false }))
            }
            ast::ColumnOption::ForeignKey(key) => {
                let own = vec![table.columns[place].id];
                let key = self.new_foreign_key(table, name.as_ref(), key, own, None, taken)?;
                self.check_constraint_name_free(table, &key.name, span)?;
                Ok(Some(AlterAction::AddForeignKey { key, not_valid: false }))
            }
            _ => Ok(None),
        }
    }

    pub(in crate::binder) fn altered_column_position(&self, table: &Table, name: &ast::Ident) -> Result<usize> {
        self.target_column(table, &ident(name), name.span)
    }

    fn alter_column(&mut self, table: &Table, name: &ast::Ident, op: &A) -> Result<AlterAction> {
        let place = self.altered_column_position(table, name)?;
        let column = &table.columns[place];
        match op {
            A::SetNotNull => Ok(AlterAction::SetNullable { column: column.id, nullable: false, name: None }),
            A::DropNotNull => self.drop_not_null(table, column, name.span),
            A::SetDefault { value: _ } | A::DropDefault if column.identity.is_some() => {
                let message =
                    format!("column \"{}\" of relation \"{}\" is an identity column", column.name, table.name);
                self.fail(SqlState::SYNTAX_ERROR, message, name.span)
            }
            A::SetDefault { value: _ } | A::DropDefault if column.generated => {
                let message =
                    format!("column \"{}\" of relation \"{}\" is a generated column", column.name, table.name);
                self.fail(SqlState::SYNTAX_ERROR, message, name.span)
            }
            A::SetDefault { value } => {
                let default = Some(self.default_text(column, value)?);
                Ok(AlterAction::SetDefault { column: column.id, default })
            }
            A::DropDefault => Ok(AlterAction::SetDefault { column: column.id, default: None }),
            // Both are read elsewhere: `set_types`, and the front parser.
            A::SetDataType { data_type: _, using: _, had_set: _ }
            | A::AddGenerated { generated_as: _, sequence_options: _ }
            | A::GenericOptions { options: _ } => {
                let hint = "Supported are SET and DROP of NOT NULL, DEFAULT and IDENTITY, and TYPE.";
                Err(self
                    .locate_error(Error::unsupported("this action of ALTER COLUMN is not supported", hint), name.span))
            }
        }
    }
}

/// The command tag of ALTER with this kind of relation.
pub(in crate::binder) fn alter_command_tag(kind: &str) -> &'static str {
    let tags = ["ALTER INDEX", "ALTER SEQUENCE", "ALTER VIEW", "ALTER MATERIALIZED VIEW"];
    tags.into_iter().find(|tag| tag.strip_prefix("ALTER ") == Some(kind)).unwrap_or("ALTER TABLE")
}

/// Whether an action drops a column that a USING of the statement names.
fn drops_column_used_in_using(action: &TableAction, actions: &[TableAction]) -> bool {
    let TableAction::Sql(operation) = action else { return false };
    let Op::DropColumn { has_column_keyword: _, column_names, if_exists: _, drop_behavior: _ } = &**operation else {
        return false;
    };
    let mut usings =
        actions.iter().filter_map(|other| if let TableAction::Sql(other) = other { new_type(other)?.2 } else { None });
    usings.any(|using| {
        let text = using.to_string();
        let outline = crate::parser::TokenOutline::of(&text);
        let mut names = (0..outline.pieces.len()).filter_map(|at| outline.name(at));
        names.any(|name| column_names.iter().any(|column| ident(column) == name))
    })
}

fn pass_of(action: &TableAction) -> AlterTablePass {
    match action {
        TableAction::DropIdentity { column: _, if_exists: _ }
        | TableAction::DropExpression { column: _, if_exists: _ } => AlterTablePass::Drop,
        TableAction::Options { options: _, resets: _ }
        | TableAction::AlterConstraint { name: _, characteristics: _ } => AlterTablePass::Last,
        TableAction::AddIdentity { column: _, always: _, clauses: _ } => AlterTablePass::Other,
        TableAction::SetIdentity { column: _, always: _, clauses: _ }
        | TableAction::StorageHint(_)
        | TableAction::ClusterOn(_)
        | TableAction::KeyStatistics(_) => AlterTablePass::Last,
        TableAction::Sql(operation) => match &**operation {
            Op::DropColumn { has_column_keyword: _, column_names: _, if_exists: _, drop_behavior: _ }
            | Op::DropConstraint { if_exists: _, name: _, drop_behavior: _ }
            | Op::AlterColumn { column_name: _, op: A::DropDefault | A::DropNotNull } => AlterTablePass::Drop,
            Op::AlterColumn { column_name: _, op: A::SetDataType { data_type: _, using: _, had_set: _ } } => {
                AlterTablePass::Type
            }
            Op::AddColumn { column_keyword: _, if_not_exists: _, column_def: _, column_position: _ } => {
                AlterTablePass::Column
            }
            Op::AlterColumn { column_name: _, op: A::SetNotNull } => AlterTablePass::Attribute,
            Op::AddConstraint {
                constraint:
                    ast::TableConstraint::PrimaryKey(_)
                    | ast::TableConstraint::Unique(_)
                    | ast::TableConstraint::Exclude(_)
                    | ast::TableConstraint::PrimaryKeyUsingIndex(_)
                    | ast::TableConstraint::UniqueUsingIndex(_),
                not_valid: _,
            } => AlterTablePass::Key,
            Op::AddConstraint { constraint: _, not_valid: _ }
            | Op::AlterColumn { column_name: _, op: A::SetDefault { value: _ } } => AlterTablePass::Other,
            _ => AlterTablePass::Last,
        },
    }
}

/// The constraints that come with ADD COLUMN, and their passes.
fn column_constraints(
    action: &TableAction,
) -> Option<(&ast::ColumnDef, impl Iterator<Item = (AlterTablePass, &ast::ColumnOptionDef)>)> {
    let TableAction::Sql(operation) = action else { return None };
    let Op::AddColumn { column_keyword: _, if_not_exists: _, column_def, column_position: _ } = &**operation else {
        return None;
    };
    let constraints = column_def.options.iter().filter_map(|option| match &option.option {
        ast::ColumnOption::PrimaryKey(_) | ast::ColumnOption::Unique(_) => Some((AlterTablePass::Key, option)),
        ast::ColumnOption::Check(_) | ast::ColumnOption::ForeignKey(_) => Some((AlterTablePass::Other, option)),
        _ => None,
    });
    Some((column_def, constraints))
}

fn new_type(operation: &Op) -> Option<ColumnTypeChange<'_>> {
    match operation {
        Op::AlterColumn { column_name, op: A::SetDataType { data_type, using, had_set: _ } } => {
            Some((column_name, data_type, using.as_ref()))
        }
        _ => None,
    }
}

fn is_cascade(behavior: &Option<ast::DropBehavior>) -> bool {
    matches!(behavior, Some(ast::DropBehavior::Cascade))
}
