//! Row security: policies become conditions on the rows that a statement reads, and checks of those that it writes.
//!
//! ```text
//!   this file   finds the tables of a bound statement, and filters each by the policies that apply to its reader
//!   barrier     keeps the statement's own conditions from seeing hidden rows
//!   checks      WITH CHECK, and USING where a statement fails instead of skipping a row
//!   ddl         CREATE, ALTER and DROP POLICY
//! ```
//! Policies are applied to the finished tree, so no way to name a table can miss them. The reader of a table below a view is
//! the owner of the view.
//!
//! A policy with a subquery on its own table is an infinite recursion (42P17) only if that table's SELECT policies read
//! a relation. PostgreSQL reports one if they contain any subquery. A MERGE without a DELETE action does not bind the
//! DELETE policies at all, whereas PostgreSQL fails if one of them is recursive.
//!
//! Invariant: the plan notes each table with row security in its `RequiredPrivileges`, which refuse it to a role with other policies.

mod barrier;
mod checks;
mod ddl;

use super::{Binder, BoundPlan};
use crate::catalog::{ActingRole, Policy, PolicyCommand, Table, TableId};
use crate::plan::logical::{Col, ColId, Rel};
use crate::plan::security::SecuredTable;
use crate::plan::walk::{queries_mut, rels_mut};
use crate::plan::{Ddl, Expr};
use quorate_types::error::{Error, Result, SqlState};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// The state of row security in the statement that is being bound.
#[derive(Default)]
pub(super) struct RowSecurityState {
    /// The columns of the table that is being changed, if it has row security, and whether the statement reads each.
    target_columns: RefCell<BTreeMap<ColId, bool>>,
    /// The commands whose USING filters a table that is changed, by its first column.
    targets: BTreeMap<ColId, Vec<PolicyCommand>>,
    /// The WITH queries whose tables have been guarded.
    guarded_ctes: BTreeSet<usize>,
    /// The tables that have a barrier, by their first column.
    guarded: BTreeSet<ColId>,
    /// The tables whose policies are being bound, each with its reader.
    open: Vec<(TableId, Option<TableId>)>,
    /// The materialized view that the statement refreshes. Its owner stands for the current role.
    refreshed: Option<TableId>,
    /// How the catalog expressions that are being bound check EXECUTE.
    pub(super) execute: super::access::ExecuteCheck,
    /// The functions called by the catalog expression being bound, if it checks EXECUTE itself.
    pub(super) guarded_calls: RefCell<BTreeSet<u32>>,
}

/// A statement that has its policies. Only this module makes one, and only one of these becomes a plan.
pub(super) struct SecuredStatement(BoundPlan);

impl SecuredStatement {
    pub(super) fn into_bound(self) -> BoundPlan {
        self.0
    }
}

/// The conditions of the policies for one command.
struct PolicyConditions {
    /// The conditions of the permissive policies, joined by OR.
    permissive: Expr,
    /// The conditions of the restrictive policies, with their names.
    restrictive: Vec<(String, Expr)>,
}

impl Binder<'_> {
    /// The statement with the policies of all tables that it reads.
    pub(super) fn apply_row_security(&mut self, mut bound: BoundPlan) -> Result<SecuredStatement> {
        if let BoundPlan::Ddl(ddl, _) = &bound
            && let Ddl::Refresh { table, .. } = &**ddl
        {
            self.security.refreshed = Some(table.id);
        }
        let mut guarded = self.guard_with_policies(&mut bound, 0)?;
        guarded.append(&mut self.inline_set_functions(&mut bound)?);
        if !guarded.is_empty() {
            barrier::lower_security_barriers(&mut bound, &mut self.cte_queries, &guarded)?;
        }
        self.expand_virtual(&mut bound)?;
        self.stop_recording_privileges(&bound);
        Ok(SecuredStatement(bound))
    }

    /// Puts the tables of a statement, and of the WITH queries from `first_cte` on, behind their policies; returns their first columns.
    pub(super) fn guard_with_policies(&mut self, bound: &mut BoundPlan, first_cte: usize) -> Result<BTreeSet<ColId>> {
        // No variable of a routine may stand for a name in a policy.
        self.variables = None;
        queries_mut(bound, &mut |query| self.guard_tables(&mut query.rel))?;
        self.guard_ctes(first_cte)?;
        Ok(std::mem::take(&mut self.security.guarded))
    }

    /// Notes the columns under which a statement names the table that it changes.
    pub(super) fn track_target_columns(&self, table: &Table, columns: impl Iterator<Item = ColId>) {
        if table.security.enabled {
            self.security.target_columns.borrow_mut().extend(columns.map(|id| (id, false)));
        }
    }

    /// Notes that the statement reads a column.
    pub(super) fn note_read(&self, column: ColId) {
        self.security.target_columns.borrow_mut().entry(column).and_modify(|is_read| *is_read = true);
    }

    /// Whether the statement has read a column of the table that it changes. Resets the record for the next change.
    fn take_target_read_flag(&self) -> bool {
        self.security.target_columns.take().into_values().any(|is_read| is_read)
    }

    /// Guards the WITH queries from this one on.
    fn guard_ctes(&mut self, first: usize) -> Result<()> {
        for place in first..self.cte_queries.len() {
            if !self.security.guarded_ctes.insert(place) {
                continue;
            }
            let empty = Rel::Values { rows: Vec::new(), columns: Vec::new() };
            let mut rel = std::mem::replace(&mut self.cte_queries[place].rel, empty);
            self.guard_tables(&mut rel)?;
            self.cte_queries[place].rel = rel;
        }
        Ok(())
    }

    fn guard_tables(&mut self, rel: &mut Rel) -> Result<()> {
        rels_mut(rel, &mut |rel| self.guard_table(rel))
    }

    /// Puts a table behind a filter of its policies and a fence.
    fn guard_table(&mut self, rel: &mut Rel) -> Result<()> {
        let Rel::Table { table, columns, lock, .. } = &*rel else { return Ok(()) };
        let Some(first) = columns.first().map(|col| col.id).filter(|_| table.security.enabled) else { return Ok(()) };

        let reader = self.view_owning_read(first);
        let Some(policies) = self.policies_of(table, reader) else { return Ok(()) };
        let commands = match self.security.targets.get(&first) {
            Some(commands) => commands.clone(),
            None if lock.is_some() => vec![PolicyCommand::Update, PolicyCommand::Select],
            None => vec![PolicyCommand::Select],
        };
        let mut parts = Vec::new();
        for command in commands {
            let conditions = self.policy_conditions((&**table, reader), columns, &policies, command, false)?;
            for part in conditions.restrictive.into_iter().map(|(_, part)| part).chain([conditions.permissive]) {
                if !parts.contains(&part) {
                    parts.push(part);
                }
            }
        }
        self.security.guarded.insert(first);
        let input = Box::new(rel.clone());
        *rel = Rel::fence(Rel::Filter { input, predicate: Expr::and(parts) });
        Ok(())
    }

    /// The view whose owner reads the table with this column; `None` if the current role does.
    fn view_owning_read(&self, column: ColId) -> Option<TableId> {
        let of_policy = || self.security.open.last().and_then(|(_, reader)| *reader);
        self.view_reading_column(column).unwrap_or_else(of_policy).or(self.security.refreshed)
    }

    /// The policies that apply to the reader of a table, if any do. The plan is valid only for these.
    fn policies_of(&self, table: &Table, reader: Option<TableId>) -> Option<Vec<Policy>> {
        let catalog = self.context.catalog;
        let actor = match reader {
            Some(view) => catalog.owner_of_relation(view),
            None => self.context.actor.cloned().unwrap_or_else(ActingRole::public),
        };
        let policies = catalog.policies_for(&actor, table);
        let ids = policies.as_ref().map(|policies| policies.iter().map(|policy| policy.id).collect());
        self.needs.borrow_mut().add_secured_table(SecuredTable { table: table.id, reader, policies: ids });
        policies.map(|policies| policies.into_iter().cloned().collect())
    }

    /// The conditions for a command over the columns of a table: those on new rows, or on existing ones.
    fn policy_conditions(
        &mut self,
        (table, reader): (&Table, Option<TableId>),
        columns: &[Col],
        policies: &[Policy],
        command: PolicyCommand,
        of_new: bool,
    ) -> Result<PolicyConditions> {
        let (mut permissive, mut restrictive) = (Vec::new(), Vec::new());
        let of_command = policies.iter().filter(|policy| [command, PolicyCommand::All].contains(&policy.command));
        let texts = of_command.filter_map(|it| Some((it, it.check.as_ref().filter(|_| of_new).or(it.using.as_ref())?)));
        // Without a permissive policy no row passes, so the others are not even read.
        let admits_rows = texts.clone().any(|(policy, _)| !policy.restrictive);
        for (policy, text) in texts.filter(|_| admits_rows) {
            if text.sources().nth(1).is_some() && self.security.open.iter().any(|(open, _)| *open == table.id) {
                let message = format!("infinite recursion detected in policy for relation \"{}\"", table.name);
                return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message));
            }
            let (outer, ctes) = (self.needs.take(), self.cte_queries.len());
            self.security.open.push((table.id, reader));
            let condition = self.bind_policy_condition(table, columns, text, &mut |binder, condition| {
                binder.guard_ctes(ctes)?;
                crate::plan::walk::subquery_rels_mut(condition, &mut |rel| binder.guard_table(rel))
            });
            self.security.open.pop();
            let inner = self.needs.replace(outer);
            self.needs.borrow_mut().add_view_privileges(inner, reader);
            if policy.restrictive {
                restrictive.push((policy.name.clone(), condition?));
            } else {
                permissive.push(condition?);
            }
        }
        let permissive = match permissive.len() {
            0 => Expr::bool(false),
            1 => permissive.remove(0),
            _ => Expr::Or(permissive),
        };
        Ok(PolicyConditions { permissive, restrictive })
    }
}
