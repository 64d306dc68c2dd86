//! The temporary schema of a session: ON COMMIT, DISCARD TEMP, and its removal once the session is gone.
//!
//! The schema names its node, and the node knows the schemas that its sessions hold. One that is not held has lost its
//! session, by an orderly end or by a crash alike, and the node drops it (`node/upkeep/temporary.rs`).
//!
//! DDL charges the session for the objects in the schema (`ddl/limits.rs` of exec). The end of each transaction
//! computes that charge again from the catalog, which accounts for all that was rolled back.
//!
//! Invariant: a schema is held before the transaction that makes it commits.

use super::statement::execution::ExecuteMode;
use super::transaction::commit_trace::LastCommit;
use super::{Gateway, Session, StartupParams};
use crate::error::Error;
use parking_lot::Mutex;
use quorate_exec::{CatalogChange, DdlContext, PlanRun, Program, run_ddl};
use quorate_planner::binder::BindContext;
use quorate_planner::catalog::{CatalogView, Schema, SchemaId, SearchPath};
use quorate_planner::plan::{Ddl, Plan, RequiredPrivilege};
use quorate_planner::{compile, optimizer, parser};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::Notify;

/// The temporary schemas that the sessions of a node hold.
#[derive(Debug, Default)]
pub(crate) struct TemporarySchemas {
    /// The lock is held for one look-up.
    held: Mutex<BTreeSet<SchemaId>>,
    /// Notified when a session releases its schema.
    pub(crate) released: Notify,
}

impl TemporarySchemas {
    pub(crate) fn is_held(&self, schema: SchemaId) -> bool {
        self.held.lock().contains(&schema)
    }
}

/// A session's hold on its temporary schema.
#[derive(Debug)]
pub(super) struct TemporarySchemaGuard {
    schema: SchemaId,
    all: Arc<TemporarySchemas>,
    /// The serial number of the last transaction that used a relation in it.
    used_in: u64,
}

impl Drop for TemporarySchemaGuard {
    fn drop(&mut self) {
        self.all.held.lock().remove(&self.schema);
        self.all.released.notify_one();
    }
}

impl Session {
    /// Switches the open transaction to the catalog that its DDL has made.
    pub(crate) fn adopt_catalog_change(&mut self, change: &mut CatalogChange) {
        if let (Some(block), Some(view)) = (&mut self.block, change.view.take()) {
            block.switch_to_ddl_catalog(view);
        }
        let Some(schema) = change.temporary else { return };
        let all = self.gateway.temporaries.clone();
        all.held.lock().insert(schema);
        self.temporary = Some(TemporarySchemaGuard { schema, all, used_in: self.serial });
        self.path = Arc::new(SearchPath { temporary: Some(schema), ..self.path.as_ref().clone() });
    }

    /// Sets the charge for temporary objects to those that are committed.
    pub(super) fn settle_temporary_memory(&self) {
        if self.temporary.is_none() {
            return;
        }
        let Some(newest) = self.gateway.catalog.latest() else { return };
        // The node reads the changes of a commit only when its next transaction begins.
        let is_unread = |last: &&LastCommit| last.committed.commit_id.is_some_and(|id| id.0 > newest.version());
        self.resize_temporary_memory(self.last_commit.as_ref().filter(is_unread).map_or(&newest, |last| &last.view));
    }

    /// Sets the charge for temporary objects to those in a version of the catalog.
    pub(super) fn resize_temporary_memory(&self, view: &CatalogView) {
        let Some(temporary) = &self.temporary else { return };
        if let Err(error) = self.state.temporary_memory.lock().resize(view.temporary_schema_bytes(temporary.schema)) {
            tracing::debug!(%error, "temporary objects whose DROP was rolled back are charged later");
        }
    }

    /// Notes whether a plan uses a temporary relation.
    pub(super) fn note_temporary_table_use(&mut self, plan: &Plan) {
        let Some(temporary) = &mut self.temporary else { return };
        let Some(view) = self.block.as_ref().and_then(|block| block.view.as_ref()) else { return };
        let is_temporary = |id| view.relation(id).is_some_and(|relation| relation.schema() == temporary.schema);
        if plan
            .needs
            .iter()
            .any(|need| matches!(need, RequiredPrivilege::Rows { relation, .. } if is_temporary(*relation)))
        {
            temporary.used_in = self.serial;
        }
    }

    /// Refuses PREPARE TRANSACTION after a use of temporary tables: the transaction would outlive them.
    pub(super) fn refuse_prepare_after_temp_use(&self) -> Result<(), Error> {
        if self.temporary.as_ref().is_none_or(|temporary| temporary.used_in != self.serial) {
            return Ok(());
        }
        let message = "cannot PREPARE a transaction that has operated on temporary objects";
        Err(Error::unsupported(message, "COMMIT it instead."))
    }

    /// Carries out ON COMMIT. If that fails, the transaction is rolled back.
    #[crate::boxed]
    pub(super) async fn run_on_commit_actions(&mut self, schema: SchemaId) -> Result<(), Error> {
        let writing = self.block.as_ref().filter(|block| block.txn.as_ref().is_some_and(|txn| txn.has_writes()));
        if writing.and_then(|block| block.view.as_ref()?.tables_with_on_commit_action(schema).next()).is_none() {
            return Ok(());
        }
        let ended = self.run_internal_ddl(&Ddl::OnCommit { schema }).await;
        if ended.is_err() {
            self.roll_back_if_open().await;
        }
        ended
    }

    /// DISCARD TEMP.
    #[crate::boxed]
    pub(super) async fn discard_temporary(&mut self, mode: ExecuteMode) -> Result<(), Error> {
        let Some(schema) = self.path.temporary else { return Ok(()) };
        let ddl = Ddl::DiscardTemporary { schema, whole: false };
        if !self.transaction_outlives_statement(mode) {
            return self.run_ddl_in_own_transaction(&ddl).await;
        }
        self.ensure_transaction().await?;
        self.run_internal_ddl(&ddl).await?;
        self.block.iter_mut().for_each(|block| block.statements += 1);
        Ok(())
    }

    /// Drops a temporary schema whose session is gone.
    #[crate::boxed]
    pub(crate) async fn drop_abandoned(gateway: Arc<Gateway>, schema: &Schema) -> Result<(), Error> {
        // This session has no client, so it takes no process id.
        let mut session = Session::new(gateway, StartupParams { process_id: -1, ..StartupParams::default() });
        session.database_id = schema.database;
        session.run_ddl_in_own_transaction(&Ddl::DiscardTemporary { schema: schema.id, whole: true }).await
    }

    async fn run_ddl_in_own_transaction(&mut self, ddl: &Ddl) -> Result<(), Error> {
        self.open_block(false, parser::TransactionModes { read_only: Some(false), ..Default::default() });
        let done = match self.ensure_transaction().await {
            Ok(()) => self.run_internal_ddl(ddl).await,
            Err(error) => Err(error),
        };
        if done.is_ok() {
            return self.commit_block().await;
        }
        self.roll_back_if_open().await;
        done
    }

    /// A run that gives a context to work without a plan, in the open transaction. Any program will do.
    pub(crate) fn empty_plan_run(&mut self) -> Result<PlanRun, Error> {
        let env = self.env(Vec::new())?;
        let (catalog, path, sql) = (&*env.facts.catalog, &*self.path, "SELECT");
        let context = BindContext { catalog, path, sql, parameters: &[], literals: false, actor: None };
        let statement = parser::parse(sql)?.pop().unwrap_or_else(parser::Statement::empty);
        let plan = compile::plan(&statement, context, optimizer::OptimizerOptions::default())?;
        Ok(PlanRun::new(Arc::new(Program::new(Arc::new(plan))?), env))
    }

    /// Runs internal DDL, which no statement has asked for, in the open transaction.
    async fn run_internal_ddl(&mut self, ddl: &Ddl) -> Result<(), Error> {
        self.lists = Some(self.session_lists(false));
        let mut run = self.empty_plan_run()?;
        let watch = self.outage_watch();
        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
        let context = run.context(txn.ok_or_else(|| Error::internal("no transaction is open"))?, &self.gateway.client);
        let mut change = watch.run(Box::pin(run_ddl(&mut DdlContext { context, in_block: true }, ddl))).await?;
        self.adopt_catalog_change(&mut change);
        Ok(())
    }
}
