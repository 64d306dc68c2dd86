//! SET CONSTRAINTS, and the checks of deferred constraints before a commit.

use crate::error::Error;
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::{CommandTag, ExecuteMode, Session};
use quorate_exec::DeferredWork;

use quorate_types::error::wants_restart;

/// The name of a constraint, with its schema if that is given.
type ConstraintName = (Option<String>, String);

impl Session {
    /// Runs SET CONSTRAINTS; an empty list of names means ALL.
    #[crate::boxed]
    pub(in crate::session) async fn set_constraints(
        &mut self,
        names: &[ConstraintName],
        deferred: bool,
        mode: ExecuteMode,
    ) -> Result<CommandTag, Error> {
        self.commit_abandoned_statement().await?;
        self.warn_outside_of_blocks("SET CONSTRAINTS", mode);
        let shared = self.transaction_outlives_statement(mode);
        let unbegun = self.block.as_ref().filter(|block| block.txn.is_none()).map(|block| block.start);
        let result = self.set_constraints_deferred(names, deferred).await;
        match &result {
            Err(error) => self.handle_statement_failure(self.write_mark(), error).await,
            Ok(()) if !shared => self.roll_back_if_open().await,
            // The transaction was needed for the catalog only: SET TRANSACTION may still follow.
            Ok(()) if unbegun.is_some() => {
                self.abort_attempt().await;
                self.block.iter_mut().for_each(|block| block.start = unbegun.flatten());
            }
            Ok(()) => {}
        }
        result.map(|()| CommandTag::new("SET CONSTRAINTS"))
    }

    /// Gives all constraints their declared modes again, for which SQL has no statement. Does nothing while checks are
    /// open.
    pub(crate) fn reset_constraint_modes(&mut self) {
        if !self.deferred.has_checks() {
            self.deferred.clear();
        }
    }

    async fn set_constraints_deferred(&mut self, names: &[ConstraintName], deferred: bool) -> Result<(), Error> {
        self.ensure_transaction().await?;
        let env = self.env(Vec::new())?;
        let constraints = DeferredWork::resolve_constraint_names(&env, names, deferred)?;
        DeferredWork::set(&env, constraints.as_deref(), deferred)?;
        if deferred || !self.deferred.has_checks() {
            return Ok(());
        }
        self.check_deferred(constraints.as_deref()).await?;
        DeferredWork::mark_checks_passed(&env, constraints)
    }

    /// Runs the deferred checks of some constraints or of all. At READ COMMITTED they see what is committed by now.
    #[crate::boxed]
    pub(super) async fn check_deferred(&mut self, constraints: Option<&[u32]>) -> Result<(), Error> {
        let (cancel, runtime) = (self.cancel.clone(), self.gateway.runtime.clone());
        loop {
            self.ensure_transaction().await?;
            let mut env = self.env(Vec::new())?;
            let watch = self.outage_watch();
            let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
            let txn = txn.ok_or_else(|| Error::internal("no transaction is open"))?;
            let (mark, mut no_limit) = (txn.mark(), None);
            let result = {
                let work = std::pin::pin!(DeferredWork::verify(txn, &mut env, constraints));
                watch.run(std::pin::pin!(run_with_cancel_and_timeout(&cancel, &runtime, &mut no_limit, work))).await
            };
            match result {
                Ok(()) => {
                    self.take_env_effects(&mut env);
                    return Ok(());
                }
                Err(error) if wants_restart(&error) => {
                    self.state.audit.discard_changes(Some(mark));
                    txn.rollback_to(mark);
                }
                Err(error) => {
                    self.take_env_effects(&mut env);
                    return Err(self.client_facing_error(error).await);
                }
            }
        }
    }
}
