//! CREATE, ALTER and DROP POLICY.

use super::super::Binder;
use crate::catalog::{ObjectAddress, Policy, PolicyCommand, Relation, Table};
use crate::parser::{PolicyAction, PolicyClauses, PolicyStatement, RoleSpec};
use crate::plan::Ddl;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::ObjectName;
use std::sync::Arc;

impl Binder<'_> {
    pub(in crate::binder) fn policy_statement(&mut self, statement: &PolicyStatement) -> Result<Ddl> {
        let PolicyStatement { name, table, action } = statement;
        self.tag = match action {
            PolicyAction::Create { .. } => "CREATE POLICY",
            PolicyAction::Alter(_) | PolicyAction::Rename(_) => "ALTER POLICY",
            PolicyAction::Drop { .. } => "DROP POLICY",
        };
        let may_miss = matches!(action, PolicyAction::Drop { if_exists: true });
        if may_miss && self.find_relation(table)?.is_none() {
            return Ok(
                self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, format!("relation \"{table}\" does not exist"))
            );
        }
        let table = self.table_with_policies(table)?;
        match action {
            PolicyAction::Create { restrictive, command, clauses } => {
                check_policy_name_free(&table, name)?;
                let policy =
                    Policy { name: name.clone(), command: *command, restrictive: *restrictive, ..Policy::default() };
                let roles = Some(clauses.roles.clone().unwrap_or_else(|| vec![RoleSpec::Public]));
                Ok(Ddl::Policy { table: table.id, policy: self.apply_policy_clauses(&table, policy, clauses)?, roles })
            }
            PolicyAction::Alter(clauses) => {
                let policy = self.apply_policy_clauses(&table, find_policy(&table, name)?.clone(), clauses)?;
                Ok(Ddl::Policy { table: table.id, policy, roles: clauses.roles.clone() })
            }
            PolicyAction::Rename(new) => {
                check_policy_name_free(&table, new)?;
                let policy = Box::new(Policy { name: new.clone(), ..find_policy(&table, name)?.clone() });
                Ok(Ddl::Policy { table: table.id, policy, roles: None })
            }
            PolicyAction::Drop { .. } if may_miss && table.security.named(name).is_none() => {
                let message = format!("policy \"{name}\" for relation \"{}\" does not exist", table.name);
                Ok(self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message))
            }
            PolicyAction::Drop { .. } => {
                Ok(Ddl::Drop { objects: vec![ObjectAddress::whole(find_policy(&table, name)?.id)], cascade: false })
            }
        }
    }

    /// The id of the policy after COMMENT ON POLICY.
    pub(in crate::binder) fn policy_id_for_comment(&mut self, name: &str, table: &ObjectName) -> Result<u32> {
        let table = self.table_with_policies(table)?;
        Ok(find_policy(&table, name)?.id)
    }

    fn table_with_policies(&mut self, name: &ObjectName) -> Result<Arc<Table>> {
        let table = self.table_named(name)?;
        self.require_relation_ddl(&Relation::Table(table.clone()), false);
        Ok(table)
    }

    fn apply_policy_clauses(
        &mut self,
        table: &Table,
        mut policy: Policy,
        clauses: &PolicyClauses,
    ) -> Result<Box<Policy>> {
        if clauses.check.is_some() && matches!(policy.command, PolicyCommand::Select | PolicyCommand::Delete) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "WITH CHECK cannot be applied to SELECT or DELETE"));
        }
        if clauses.using.is_some() && policy.command == PolicyCommand::Insert {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "only WITH CHECK expression allowed for INSERT"));
        }
        for (given, kept) in [(&clauses.using, &mut policy.using), (&clauses.check, &mut policy.check)] {
            if let Some(text) = given {
                *kept = Some(self.store_policy_condition(table, text)?);
            }
        }
        Ok(Box::new(policy))
    }
}

fn find_policy<'t>(table: &'t Table, name: &str) -> Result<&'t Policy> {
    table.security.named(name).ok_or_else(|| {
        Error::new(SqlState::UNDEFINED_OBJECT, format!("policy \"{name}\" for table \"{}\" does not exist", table.name))
    })
}

fn check_policy_name_free(table: &Table, name: &str) -> Result<()> {
    let Some(_) = table.security.named(name) else { return Ok(()) };
    Err(Error::new(
        SqlState::DUPLICATE_OBJECT,
        format!("policy \"{name}\" for table \"{}\" already exists", table.name),
    ))
}
