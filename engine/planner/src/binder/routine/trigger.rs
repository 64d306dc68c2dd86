//! CREATE, ALTER and DROP TRIGGER, and the triggers that a statement fires.

use super::super::scope::{QueryLevel, Scope, ident, name_parts, name_span};
use super::super::{BindContext, Binder};
use crate::binder::dml::conflict::slots_by_column_id;
use crate::binder::dml::rules::WriteKinds;
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::routine::TRIGGER_OID;
use crate::catalog::table::trigger::{Events, FiringMode, Timing, Trigger};
use crate::catalog::{CatalogView, ColumnId, Relation, SearchPath, StoredSql, Table};
use crate::parser::CreateTrigger;
use crate::plan::logical::{Col, Rel};
use crate::plan::{BoundTrigger, Ddl, Expr, RequiredPrivilege, RoutineCall, RoutineChange, TableTriggers};
use quorate_sort::IndirectSort;
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// The triggers of a table for an event that changes no single rows.
pub fn bind_triggers(
    catalog: &CatalogView,
    path: &SearchPath,
    table: &Arc<Table>,
    event: Events,
) -> Result<Option<Arc<TableTriggers>>> {
    let context = BindContext { catalog, path, sql: "", parameters: &[], literals: false, actor: None };
    catalog.stored_expr_stack().provide(|| Binder::new(context).triggers_for(table, event, &[], true))
}

impl Binder<'_> {
    /// The triggers that a statement's writes may fire; those for statements only if it names the table.
    pub(in crate::binder) fn triggers_of(
        &mut self,
        table: &Arc<Table>,
        writes: WriteKinds<'_>,
        is_named: bool,
    ) -> Result<Option<Arc<TableTriggers>>> {
        let kinds = [
            (writes.inserts, Events::INSERT),
            (!writes.updates.is_empty(), Events::UPDATE),
            (writes.deletes, Events::DELETE),
        ];
        let events = Events(kinds.into_iter().filter(|(is, _)| *is).map(|(_, event)| event.0).sum());
        self.triggers_for(table, events, writes.updates, is_named)
    }

    fn triggers_for(
        &mut self,
        table: &Arc<Table>,
        events: Events,
        set: &[usize],
        is_named: bool,
    ) -> Result<Option<Arc<TableTriggers>>> {
        let (mut list, mut must_begin) = (Vec::new(), false);
        // Row triggers fire where the rows are stored: in a partition also those of the tables above it.
        let fires = |it: &Trigger| if it.for_each_row { table.partitioning.is_none() } else { is_named };
        let own = table.triggers.iter().map(|known| (table, known, known.firing));
        let inherited = self.context.catalog.inherited_triggers(table);
        let all = own.chain(inherited.iter().map(|it| (it.owner, it.trigger, it.firing())));
        for (owner, known, firing) in all.filter(|(_, known, firing)| *firing != FiringMode::Disabled && fires(known)) {
            let mut trigger = Trigger { events: Events(known.events.0 & events.0), firing, ..known.clone() };
            let is_set =
                |column: &crate::catalog::Column| set.iter().any(|place| table.columns[*place].name == column.name);
            if !known.columns.is_empty() && !known.columns.iter().filter_map(|id| owner.column(*id)).any(is_set) {
                // A statement that has begun without this trigger does not begin again for its cascades.
                must_begin |=
                    trigger.events.intersects(Events::UPDATE) && !known.for_each_row && !table.foreign_keys.is_empty();
                trigger.events.0 &= !Events::UPDATE.0;
            }
            if trigger.events != Events::default() {
                list.push(self.bound_trigger(table, owner, trigger)?);
            }
        }
        list.indirect_sort_by(|one, other| one.trigger.name.cmp(&other.trigger.name));
        Ok((must_begin || !list.is_empty()).then(|| Arc::new(TableTriggers { table: table.clone(), events, list })))
    }

    fn bound_trigger(&mut self, table: &Arc<Table>, owner: &Table, trigger: Trigger) -> Result<BoundTrigger> {
        let routine = self.context.catalog.routine(trigger.function).cloned();
        let call = Arc::new(RoutineCall {
            routine: routine.map_or_else(|| trigger.built_in_routine(table).map(Arc::new), Ok)?,
            parameters: Vec::new(),
            result: Relation::Table(table.clone()).row_type().unwrap_or(Type::Record),
            tables: trigger.old_table.iter().chain(&trigger.new_table).cloned().collect(),
            names_table: false,
            of_aggregate: false,
        });
        let mut condition = None;
        if let Some(stored) = &trigger.condition {
            let mut bound =
                self.bind_stored_with(Some(owner), stored, |binder, tree| binder.trigger_condition(table, tree))?;
            self.inline_virtual(table, 0, &mut bound)?;
            self.inline_virtual(table, table.visible_columns().count(), &mut bound)?;
            condition = Some(bound);
        }
        Ok(BoundTrigger { trigger, call, condition })
    }

    /// The rows `old` and `new` of a table.
    pub(in crate::binder) fn trigger_scope(&mut self, table: &Table) -> Scope {
        let [old, new] = ["old", "new"].map(|alias| Scope::of_table(self.base_table_scope(table, alias, None).table));
        old.join(new)
    }

    /// WHEN, over the visible columns of the old row and then of the new one.
    pub(in crate::binder) fn trigger_condition(&mut self, table: &Table, tree: &ast::Expr) -> Result<Expr> {
        let scope = self.trigger_scope(table);
        self.record_note(|notes| notes.trigger_rows.extend(scope.columns.iter().map(|column| column.col.id)));
        let slots = slots_by_column_id(scope.columns.iter().filter(|column| !column.hidden).map(|column| &column.col));
        self.levels.push(QueryLevel::with_scope("trigger WHEN conditions", scope));
        let of_catalog = std::mem::replace(&mut self.of_catalog, true);
        let bound = self.expr(tree).and_then(|bound| self.coerce_to_boolean(bound, "WHEN", Span::empty()));
        self.of_catalog = of_catalog;
        self.levels.pop();
        let mut bound = bound?;
        if bound.any(&mut |part| matches!(part, Expr::Subquery(_))) {
            return Err(Error::unsupported(
                "cannot use subquery in trigger WHEN condition",
                "Test it in the function.",
            ));
        }
        self.to_slots(&mut bound, &slots).map(|()| bound)
    }

    /// The rows of a view whose triggers change them, in the columns `cols`.
    pub(in crate::binder) fn instead_of_view_rows(&mut self, view: &Arc<Table>, cols: &[Col]) -> Result<Rel> {
        let (rel, scope) = self.view_source(view, None)?;
        let shown = scope.columns.iter().map(|column| column.col.expr());
        let values = shown.chain(std::iter::repeat(Expr::null(Type::Int8)));
        Ok(Rel::Extend { input: Box::new(Rel::fence(rel)), columns: cols.iter().cloned().zip(values).collect() })
    }

    pub(super) fn create_trigger(&mut self, create: &CreateTrigger) -> Result<Ddl> {
        self.tag = "CREATE TRIGGER";
        let table = self.table_or_view(&create.table)?;
        self.require_privilege(RequiredPrivilege::Object {
            class: ObjectClass::Table,
            id: table.id.0,
            rights: Rights::TRIGGER,
            any: false,
        });
        check_trigger_kind(&table, create)?;
        check_transition_tables(&table, create)?;
        let mut trigger = Trigger {
            id: 0,
            name: ident(&create.name),
            function: self.trigger_function(&create.function)?,
            timing: create.timing,
            events: create.events,
            for_each_row: create.for_each_row,
            columns: self.trigger_columns(&table, &create.columns)?,
            condition: create
                .condition
                .as_ref()
                .map(|tree| self.store_trigger_condition(&table, create, tree))
                .transpose()?,
            arguments: create.arguments.clone(),
            old_table: create.old_table.clone(),
            new_table: create.new_table.clone(),
            deferral: create
                .is_constraint
                .then(|| self.bind_deferrability(Some(&create.characteristics)))
                .transpose()?,
            firing: FiringMode::Origin,
        };
        let mut triggers = table.triggers.clone();
        if let Some(at) = triggers.iter().position(|known| known.name == trigger.name) {
            if !create.or_replace || create.is_constraint || triggers[at].deferral.is_some() {
                return Err(duplicate_trigger_error(&table, &trigger.name));
            }
            trigger.id = triggers.remove(at).id;
        }
        let replaced = Some(trigger.id).filter(|id| *id != 0);
        triggers.push(trigger);
        Ok(Ddl::Routine(Box::new(RoutineChange::Triggers { table: table.id, triggers, replaced })))
    }

    fn trigger_function(&self, name: &ast::ObjectName) -> Result<u32> {
        let (found, shown) = (self.routines_named(name)?, name_parts(name)?.join("."));
        let Some(routine) = found.iter().find(|routine| routine.inputs().next().is_none()) else {
            if let Some(oid) = crate::catalog::table::search_trigger::trigger_function_oid(&shown) {
                return Ok(oid);
            }
            let missing = self.missing_builtin_error(&shown, name_span(name));
            return Err(missing.unwrap_or_else(|| {
                Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {shown}() does not exist"))
            }));
        };
        if routine.result != TRIGGER_OID {
            return Err(Error::new(
                SqlState::INVALID_OBJECT_DEFINITION,
                format!("function {shown} must return type trigger"),
            ));
        }
        self.require_privilege(RequiredPrivilege::Object {
            class: ObjectClass::Function,
            id: routine.id,
            rights: Rights::EXECUTE,
            any: false,
        });
        Ok(routine.id)
    }

    fn trigger_columns(&self, table: &Table, names: &[ast::Ident]) -> Result<Vec<ColumnId>> {
        let mut columns = Vec::with_capacity(names.len());
        for name in names {
            let column = &table.columns[self.target_column(table, &ident(name), name.span)?];
            if columns.contains(&column.id) {
                let message = format!("column \"{}\" specified more than once", column.name);
                return self.fail(SqlState::DUPLICATE_COLUMN, message, name.span);
            }
            columns.push(column.id);
        }
        Ok(columns)
    }

    fn store_trigger_condition(
        &mut self,
        table: &Table,
        create: &CreateTrigger,
        tree: &ast::Expr,
    ) -> Result<StoredSql> {
        let (bound, width) = (self.trigger_condition(table, tree)?, table.visible_columns().count());
        let reads = |test: &dyn Fn(usize) -> bool| {
            bound.any(&mut |part| matches!(part, Expr::Column { slot, .. } if test(*slot)))
        };
        let is_generated = |slot: usize| slot >= width && table.columns[slot - width].generated;
        let refusals = [
            (
                !create.for_each_row && reads(&|_| true),
                "statement trigger's WHEN condition cannot reference column values",
            ),
            (
                create.events.intersects(Events::INSERT) && reads(&|slot| slot < width),
                "INSERT trigger's WHEN condition cannot reference OLD values",
            ),
            (
                create.events.intersects(Events::DELETE) && reads(&|slot| slot >= width),
                "DELETE trigger's WHEN condition cannot reference NEW values",
            ),
            (
                create.timing == Timing::Before && reads(&is_generated),
                "BEFORE trigger's WHEN condition cannot reference NEW generated columns",
            ),
        ];
        refuse_first_violation(SqlState::INVALID_OBJECT_DEFINITION, &refusals)?;
        self.make_stored_sql(tree, &|binder, tree| binder.trigger_condition(table, tree))
    }

    /// The table of this name, which the role must own, and the index of a trigger among its triggers.
    pub(in crate::binder) fn owned_trigger(
        &mut self,
        name: &ast::Ident,
        table: &ast::ObjectName,
    ) -> Result<(Arc<Table>, usize)> {
        let table = self.table_or_view(table)?;
        self.require_relation_ddl(&Relation::Table(table.clone()), false);
        self.trigger_position(&table, name).map(|at| (table, at))
    }

    /// The index of a trigger among those of its table.
    pub(in crate::binder) fn trigger_position(&self, table: &Table, name: &ast::Ident) -> Result<usize> {
        table.triggers.iter().position(|trigger| trigger.name == ident(name)).ok_or_else(|| {
            let message = format!("trigger \"{}\" for table \"{}\" does not exist", ident(name), table.name);
            self.locate_error(Error::new(SqlState::UNDEFINED_OBJECT, message), name.span)
        })
    }

    pub(super) fn rename_trigger(
        &mut self,
        name: &ast::Ident,
        table: &ast::ObjectName,
        to: &ast::Ident,
    ) -> Result<Ddl> {
        self.tag = "ALTER TRIGGER";
        let (table, at) = self.owned_trigger(name, table)?;
        if self.trigger_position(&table, to).is_ok_and(|other| other != at) {
            return Err(duplicate_trigger_error(&table, &ident(to)));
        }
        let mut triggers = table.triggers.clone();
        triggers[at].name = ident(to);
        Ok(Ddl::Routine(Box::new(RoutineChange::Triggers { table: table.id, triggers, replaced: None })))
    }

    pub(super) fn drop_trigger(&mut self, name: &ast::Ident, table: &ast::ObjectName, if_exists: bool) -> Result<Ddl> {
        self.tag = "DROP TRIGGER";
        let error = match self.owned_trigger(name, table) {
            Ok((table, at)) => {
                return Ok(crate::binder::ddl::drop::drop_objects_ddl(vec![table.triggers[at].id], false));
            }
            Err(error) => error,
        };
        let message = match error.sqlstate() {
            Some(SqlState::UNDEFINED_TABLE) if if_exists => error.message().to_owned(),
            Some(SqlState::UNDEFINED_OBJECT) if if_exists => {
                format!("trigger \"{}\" for relation \"{}\" does not exist", ident(name), name_parts(table)?.join("."))
            }
            _ => return Err(error),
        };
        Ok(self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message))
    }
}

fn duplicate_trigger_error(table: &Table, name: &str) -> Error {
    Error::new(SqlState::DUPLICATE_OBJECT, format!("trigger \"{name}\" for relation \"{}\" already exists", table.name))
}

/// Fails with the first message whose condition holds.
fn refuse_first_violation(state: SqlState, refusals: &[(bool, &'static str)]) -> Result<()> {
    refusals.iter().find(|(applies, _)| *applies).map_or(Ok(()), |(_, message)| Err(Error::new(state, *message)))
}

fn check_trigger_kind(table: &Table, create: &CreateTrigger) -> Result<()> {
    let (is_instead, truncates) = (create.timing == Timing::Instead, create.events.intersects(Events::TRUNCATE));
    let wrong = match (table.view.is_some(), table.non_materialized_view().is_some()) {
        (true, false) => Some("Materialized views cannot have triggers."),
        (true, true) if create.for_each_row && !is_instead => {
            Some("Views cannot have row-level BEFORE or AFTER triggers.")
        }
        (true, true) if truncates => Some("Views cannot have TRUNCATE triggers."),
        (false, _) if is_instead => Some("Tables cannot have INSTEAD OF triggers."),
        _ => None,
    };
    if let Some(detail) = wrong {
        let message = format!("\"{}\" is a {}", table.name, table.kind());
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message).with_detail(detail));
    }
    let refusals = [
        (truncates && create.for_each_row, "TRUNCATE FOR EACH ROW triggers are not supported"),
        (is_instead && !create.for_each_row, "INSTEAD OF triggers must be FOR EACH ROW"),
        (is_instead && create.condition.is_some(), "INSTEAD OF triggers cannot have WHEN conditions"),
        (is_instead && !create.columns.is_empty(), "INSTEAD OF triggers cannot have column lists"),
    ];
    refuse_first_violation(SqlState::FEATURE_NOT_SUPPORTED, &refusals)
}

fn check_transition_tables(table: &Table, create: &CreateTrigger) -> Result<()> {
    let (has_old, has_new, events) = (create.old_table.is_some(), create.new_table.is_some(), create.events);
    if !has_old && !has_new {
        return Ok(());
    }
    refuse_first_violation(
        SqlState::WRONG_OBJECT_TYPE,
        &[(table.view.is_some(), "triggers on views cannot have transition tables")],
    )?;
    let unsupported = [
        (events.intersects(Events::TRUNCATE), "TRUNCATE triggers with transition tables are not supported"),
        (
            events.iter_with_names().count() > 1,
            "transition tables cannot be specified for triggers with more than one event",
        ),
        (!create.columns.is_empty(), "transition tables cannot be specified for triggers with column lists"),
    ];
    refuse_first_violation(SqlState::FEATURE_NOT_SUPPORTED, &unsupported)?;
    let invalid = [
        (create.timing != Timing::After, "transition table name can only be specified for an AFTER trigger"),
        (has_new && events == Events::DELETE, "NEW TABLE can only be specified for an INSERT or UPDATE trigger"),
        (has_old && events == Events::INSERT, "OLD TABLE can only be specified for a DELETE or UPDATE trigger"),
        (create.old_table == create.new_table, "OLD TABLE name and NEW TABLE name cannot be the same"),
    ];
    refuse_first_violation(SqlState::INVALID_OBJECT_DEFINITION, &invalid)
}
