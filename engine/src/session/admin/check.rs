//! CHECK TABLE and CHECK CLUSTER: all tables at one ID, then the replicas of their ranges.

use crate::error::{Error, Result, SqlState};
use crate::session::cancel::StopHandle;
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::{Row, Session};
use quorate_exec::check::{check_table, full_name};
use quorate_exec::cluster::{CheckFinding, CheckVerdict};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{ActingRole, CatalogView, Relation, Table};
use quorate_planner::parser::maintenance::TableName;
use quorate_storage::Span;
use quorate_storage::keys::{DIRECTORY_PREFIX, END_PREFIX};
use quorate_types::Value;
use quorate_types::row::TableKeyPrefix;
use std::sync::Arc;

impl Session {
    /// Checks these tables, or else the cluster.
    pub(crate) async fn check(&mut self, names: &[TableName], text: &str, stop: &mut StopHandle) -> Result<Vec<Row>> {
        let runtime = self.gateway.runtime.clone();
        let findings = run_with_cancel_and_timeout(
            &stop.cancel,
            &runtime,
            &mut stop.left,
            std::pin::pin!(self.run_consistency_check(names, text)),
        )
        .await;
        self.roll_back_if_open().await;
        let row = |CheckFinding { object, subject, verdict, detail }: CheckFinding| {
            let status = match verdict {
                CheckVerdict::Passed => "ok",
                CheckVerdict::Failed => "failed",
                CheckVerdict::NotChecked => "not checked",
            };
            vec![object.into(), subject.into(), Value::text(status), detail.into()]
        };
        Ok(findings?.into_iter().map(row).collect())
    }

    #[crate::boxed]
    async fn run_consistency_check(&mut self, names: &[TableName], text: &str) -> Result<Vec<CheckFinding>> {
        self.begin_internal_transaction(true).await?;
        self.begin_job(text.into(), self.gateway.runtime.now());
        let view = self.block.as_ref().and_then(|block| block.view.clone()).unwrap_or_default();
        let mut tables: Vec<Arc<Table>> = Vec::new();
        for name in names {
            tables.extend(view.leaves_of(&self.owned_table(&view, name)?));
        }
        // The tables of a group share their ranges.
        let span_of = |table: &Table| TableKeyPrefix::table_span(table.storage_id());
        let mut spans = Vec::from_iter(tables.iter().map(|it| (full_name(&view, it), span_of(it))));
        if names.is_empty() {
            tables.extend(
                view.tables()
                    .filter(|it| it.non_materialized_view().is_none() && !view.is_temporary(it.schema))
                    .cloned(),
            );
            spans.push(("cluster".to_owned(), Span::new([DIRECTORY_PREFIX], [END_PREFIX])));
        }
        tables.retain(|table| table.partitioning.is_none());
        let (gateway, mut findings, mut run) = (self.gateway.clone(), Vec::new(), self.empty_plan_run()?);
        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
        let mut context = run.context(txn.ok_or_else(|| Error::internal("no transaction is open"))?, &gateway.client);
        for table in &tables {
            findings.extend(check_table(&mut context, table).await?);
        }
        for (object, span) in spans {
            for finding in gateway.cluster.check_replicas(&span).await? {
                let object = if finding.verdict == CheckVerdict::Passed { object.clone() } else { finding.object };
                findings.push(CheckFinding { object, ..finding });
            }
        }
        Ok(findings)
    }

    /// A table that the role owns. Findings show keys regardless of rights and policies, so only the owner may see
    /// them.
    fn owned_table(&self, view: &CatalogView, name: &TableName) -> Result<Arc<Table>> {
        let TableName { database, schema, name } = name;
        if database.as_ref().is_some_and(|database| **database != *self.database) {
            return Err(Error::unsupported(
                "cross-database references are not implemented",
                "Connect to that database.",
            ));
        }
        let table = match view.resolve(&self.path, schema.as_deref(), name) {
            Some(Relation::Table(table)) if table.non_materialized_view().is_none() => table,
            Some(_) => return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a table"))),
            None => return Err(Error::new(SqlState::UNDEFINED_TABLE, format!("relation \"{name}\" does not exist"))),
        };
        if !ActingRole::new(view, self.database_id, self.identity.actor.role).owns(view, ObjectClass::Table, table.id.0)
        {
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("must be owner of table {name}")));
        }
        Ok(table)
    }
}
