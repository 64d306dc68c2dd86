//! The policies of a table that a statement changes.
//!
//! Existing rows that fail USING are skipped by UPDATE and DELETE, and are an error in ON CONFLICT and MERGE. A
//! statement that reads the table's columns is subject to the policies for SELECT as well.

use super::super::Binder;
use crate::binder::dml::conflict::slots_by_column_id;
use crate::catalog::PolicyCommand::{self, Delete, Insert, Select, Update};
use crate::catalog::Table;
use crate::plan::changes::rules::ViewCondition;
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::security::{PolicyCheck, PolicyEvent};
use crate::plan::{Expr, MergeAction, OnConflict, WriteRules};
use quorate_types::error::{Error, Result};
use std::sync::Arc;

impl Binder<'_> {
    /// UPDATE or DELETE, whose scan of the table begins with the column `first`.
    pub(in crate::binder) fn secure_update_or_delete(
        &mut self,
        rules: &mut Arc<WriteRules>,
        first: Option<usize>,
        command: PolicyCommand,
    ) -> Result<()> {
        let Some(first) = first.filter(|_| rules.table.security.enabled) else { return Ok(()) };
        let select = self.take_target_read_flag().then_some(Select);
        let commands: Vec<PolicyCommand> = [command].into_iter().chain(select).collect();
        self.security.targets.insert(first, commands.clone());
        if command == Update { self.add_policy_checks(rules, PolicyEvent::Update, &commands) } else { Ok(()) }
    }

    /// New rows pass SELECT's policies too if the statement reads them, and those of UPDATE for ON CONFLICT DO UPDATE.
    pub(in crate::binder) fn secure_insert(
        &mut self,
        rules: &mut Arc<WriteRules>,
        conflict: Option<&OnConflict>,
    ) -> Result<()> {
        let reads = self.take_target_read_flag() || conflict.is_some_and(|conflict| conflict.arbiters.is_some());
        let with_select = |command| Vec::from_iter([command].into_iter().chain(reads.then_some(Select)));
        self.add_policy_checks(rules, PolicyEvent::Insert, &with_select(Insert))?;
        if conflict.is_some_and(|conflict| conflict.update.is_some()) {
            self.add_policy_checks(rules, PolicyEvent::Conflict, &with_select(Update))?;
            self.add_policy_checks(rules, PolicyEvent::Update, &with_select(Update))?;
        }
        Ok(())
    }

    /// MERGE, which joins to the rows that SELECT sees.
    pub(in crate::binder) fn secure_merge(
        &mut self,
        rules: &mut Arc<WriteRules>,
        first: Option<usize>,
        actions: &[MergeAction],
    ) -> Result<()> {
        self.take_target_read_flag();
        self.security.targets.extend(first.map(|first| (first, vec![Select])));
        if actions.iter().any(|action| matches!(action, MergeAction::Insert(_))) {
            self.add_policy_checks(rules, PolicyEvent::Insert, &[Insert])?;
        }
        if actions.iter().any(|action| matches!(action, MergeAction::Update(_))) {
            self.add_policy_checks(rules, PolicyEvent::MergeUpdate, &[Update])?;
            self.add_policy_checks(rules, PolicyEvent::Update, &[Update, Select])?;
        }
        if actions.iter().any(|action| matches!(action, MergeAction::Delete)) {
            self.add_policy_checks(rules, PolicyEvent::MergeDelete, &[Delete])?;
        }
        Ok(())
    }

    /// COPY FROM is only for roles that bypass row security, as in PostgreSQL.
    pub(in crate::binder) fn secure_copy(&self, table: &Table) -> Result<()> {
        if table.security.enabled && self.policies_of(table, None).is_some() {
            let message = "COPY FROM not supported with row-level security";
            return Err(Error::unsupported(message, "Use INSERT statements instead."));
        }
        Ok(())
    }

    fn add_policy_checks(
        &mut self,
        rules: &mut Arc<WriteRules>,
        event: PolicyEvent,
        commands: &[PolicyCommand],
    ) -> Result<()> {
        let table = rules.table.clone();
        if !table.security.enabled {
            return Ok(());
        }
        let reader = self.view_writing_table(&table);
        let Some(policies) = self.policies_of(&table, reader) else { return Ok(()) };
        let columns: Vec<Col> = table.columns.iter().map(|column| self.new_col(column.ty.clone())).collect();
        for &command in commands {
            let (of_new, ctes) = (event.is_about_new_row() && command != Select, self.cte_queries.len());
            let conditions = self.policy_conditions((&*table, reader), &columns, &policies, command, of_new)?;
            if self.cte_queries.len() > ctes {
                let message = "WITH is not supported in a policy that checks written rows";
                return Err(Error::unsupported(message, "Write it as a subquery in FROM."));
            }
            let restrictive = conditions.restrictive.into_iter().map(|(name, condition)| (Some(name), condition));
            for (policy, condition) in [(None, conditions.permissive)].into_iter().chain(restrictive) {
                let mut condition = self.to_written_row_condition(condition, &columns)?;
                self.inline_virtual_in(&table, &mut condition)?;
                Arc::make_mut(rules).policies.push(PolicyCheck { event, policy, condition });
            }
        }
        Ok(())
    }

    /// A condition over `columns` as one over the row that is written.
    fn to_written_row_condition(&self, mut predicate: Expr, columns: &[Col]) -> Result<ViewCondition> {
        if !predicate.any(&mut |part| matches!(part, Expr::Subquery(_))) {
            self.to_slots(&mut predicate, &slots_by_column_id(columns.iter()))?;
            return Ok(ViewCondition::Plain(predicate));
        }
        let value = |(slot, col): (usize, &Col)| Expr::Outer { depth: 1, slot, ty: col.ty.clone() };
        let row =
            Rel::Values { rows: vec![columns.iter().enumerate().map(value).collect()], columns: columns.to_vec() };
        let rel = Rel::Filter { input: Box::new(Rel::fence(row)), predicate };
        Ok(ViewCondition::Bound(Query { rel, columns: Vec::new() }))
    }
}
