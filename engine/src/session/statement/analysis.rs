//! The analysis of a new statement: the transaction and the catalog with which its first plan is made.

use super::plans::ParameterValues;
use super::prepared::Prepared;
use crate::error::{Error, SqlState};
use crate::session::Session;
use crate::session::transaction::begin::{BeginPurpose, StartMode};
use crate::session::transaction::newer_catalog::{CatalogAdvanceOutcome, is_unknown_name};
use crate::session::transaction::retry_hint::with_retry_hint;
use quorate_exec::catalog::store;
use quorate_planner::binder::{BindContext, changes_default_template};
use quorate_planner::catalog::{CatalogReadSet, CatalogView, DEFAULT_TEMPLATE};
use quorate_planner::parser::Statement;
use quorate_planner::plan::Plan;
use quorate_txn::{Error as TxnError, FirstOperation, RetryReason};
use quorate_types::Type;
use quorate_types::error::wants_restart;
use std::sync::Arc;

/// A parsed statement that awaits its analysis.
pub(super) struct ParsedStatement {
    pub sql: Arc<str>,
    pub statement: Statement,
    /// Types of parameters that the client gave.
    pub given: Vec<Option<Type>>,
    /// The parameters stand for literals.
    pub literals: bool,
}

/// A first plan, and its look-ups in the catalog.
pub(super) type StatementAnalysis = (Plan, Arc<CatalogReadSet>);

impl Session {
    /// Plans a statement in a transaction, which is not kept if none was open.
    pub(in crate::session) async fn analyse(
        &mut self,
        sql: Arc<str>,
        statement: Statement,
        given: Vec<Option<Type>>,
        literals: bool,
    ) -> Result<Arc<Prepared>, Error> {
        if changes_default_template(&statement.kind) {
            self.store_default_template().await?;
        }
        let was_open = self.block.is_some();
        self.read_as_of(statement.as_of)?;
        let mut result = None;
        if !was_open && self.gateway.client.is_geo_distributed() && statement.as_of.is_none() {
            result = self.analyse_deferred(&sql, &statement, &given, literals).await;
        }
        let result = match result {
            Some(result) => result,
            None => self.analyse_in_transaction(ParsedStatement { sql, statement, given, literals }).await,
        };
        if !was_open {
            self.roll_back_if_open().await;
        }
        if result.is_ok() && self.gateway.statistics.has_unloaded_statistics() {
            self.load_statistics().await;
        }
        result.map_err(|error| with_retry_hint(error, self.is_already_read_committed()))
    }

    /// Stores `template1` in a transaction of its own; an open one finds it like any database that is newer than its snapshot.
    /// This needs no right and outlives a rollback, since a login to the database has the same effect.
    #[crate::boxed]
    async fn store_default_template(&mut self) -> Result<(), Error> {
        let has_it = |view: &CatalogView| view.database_named(DEFAULT_TEMPLATE).is_some();
        // The open transaction may have created a database of that name.
        let is_own = self.has_catalog_overlay() && self.catalog_view().is_ok_and(has_it);
        if !is_own && !has_it(&*self.catalog_for_statement().await?) {
            self.outage_watch().run(Box::pin(store::create_default_template(&self.gateway.client))).await?;
        }
        Ok(())
    }

    async fn analyse_in_transaction(&mut self, text: ParsedStatement) -> Result<Arc<Prepared>, Error> {
        let had_snapshot = self.block.as_ref().is_some_and(|block| block.txn.is_some());
        self.ensure_transaction_for_statement().await?;
        let error = match self.bind(&text, self.catalog_view()?) {
            Err(error) if had_snapshot && may_stem_from_stale_catalog(&error) => error,
            bound => return self.new_prepared(text, bound?),
        };
        let analysis = self.analyse_with_newest_catalog(&text, error).await?;
        self.new_prepared(text, analysis)
    }

    /// Plans with the node's catalog, and asks for an S only if the outcome shows anything of it: each execution checks the plan
    /// anyway. `None` if the catalog is out of date.
    #[crate::boxed]
    async fn analyse_deferred(
        &mut self,
        sql: &Arc<str>,
        statement: &Statement,
        given: &[Option<Type>],
        literals: bool,
    ) -> Option<Result<Arc<Prepared>, Error>> {
        if let Err(error) = self
            .ensure_transaction_with(
                FirstOperation::Read,
                StartMode::Defer,
                BeginPurpose::Statement,
                self.gateway.runtime.now(),
            )
            .await
        {
            return Some(Err(error));
        }
        let text = ParsedStatement { sql: sql.clone(), statement: statement.clone(), given: given.to_vec(), literals };
        let result =
            self.catalog_view().and_then(|view| self.bind(&text, view)).and_then(|it| self.new_prepared(text, it));
        if result.as_ref().is_ok_and(|prepared| prepared.columns.is_none() && prepared.parameters.is_empty()) {
            return Some(result);
        }
        match self.confirm().await {
            Ok(()) => Some(result),
            Err(error) if wants_restart(&error) => {
                self.roll_back_if_open().await;
                None
            }
            Err(error) => Some(Err(error)),
        }
    }

    /// Plans a statement with the newest catalog, after the transaction's own has given `error`.
    #[crate::boxed]
    async fn analyse_with_newest_catalog(
        &mut self,
        text: &ParsedStatement,
        error: Error,
    ) -> Result<StatementAnalysis, Error> {
        match self.advance_to_newest_catalog().await? {
            CatalogAdvanceOutcome::Absent => Err(error),
            CatalogAdvanceOutcome::Taken => {
                self.ensure_transaction_for_statement().await?;
                self.bind(text, self.catalog_view()?)
            }
            // Only a statement that a new transaction could run is worth a retry.
            CatalogAdvanceOutcome::Refused(newest) if self.bind(text, &newest).is_err() => Err(error),
            CatalogAdvanceOutcome::Refused(_) => Err(Error::from(TxnError::Retry(RetryReason::CatalogChanged))
                .with_detail(format!(
                    "The snapshot is older than a definition that the statement needs: {}.",
                    error.message()
                ))),
        }
    }

    fn bind(&self, text: &ParsedStatement, catalog: &CatalogView) -> Result<StatementAnalysis, Error> {
        let (ParsedStatement { sql, statement, given, literals }, actor) = (text, &*self.identity.actor);
        let context =
            BindContext { catalog, path: &self.path, sql, parameters: given, literals: *literals, actor: Some(actor) };
        let (plan, basis) = self.plan_statement(statement, context, ParameterValues::Unknown)?;
        plan.needs.check_schemas(catalog, actor)?;
        Ok((plan, basis))
    }
}

/// Whether other definitions may cure an error of the binder. Too many values for a table are a syntax error, for example.
fn may_stem_from_stale_catalog(error: &Error) -> bool {
    let is_about_definitions = |state: SqlState| {
        state.as_str().starts_with("42")
            && !matches!(state, SqlState::INSUFFICIENT_PRIVILEGE | SqlState::INDETERMINATE_DATATYPE)
    };
    is_unknown_name(error) || error.sqlstate().is_some_and(is_about_definitions)
}
