//! SET CONSTRAINTS, and the checks of deferred constraints before a commit.

use crate::error::Error;
use crate::session::cancel::unless_stopped;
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
        self.end_left_statement().await?;
        self.warn_outside_of_blocks("SET CONSTRAINTS", mode);
        let shared = self.shares_transaction(mode);
        let unbegun = self.block.as_ref().filter(|block| block.txn.is_none()).map(|block| block.start);
        let result = self.switch_constraints(names, deferred).await;
        match &result {
            Err(error) => self.statement_failed(self.mark(), error).await,
            Ok(()) if !shared => self.abandon().await,
            // The transaction was needed for the catalog only: SET TRANSACTION may still follow.
            Ok(()) if unbegun.is_some() => {
                self.drop_attempt().await;
                self.block.iter_mut().for_each(|block| block.start = unbegun.flatten());
            }
            Ok(()) => {}
        }
        result.map(|()| CommandTag::new("SET CONSTRAINTS"))
    }

    async fn switch_constraints(&mut self, names: &[ConstraintName], deferred: bool) -> Result<(), Error> {
        self.ensure_transaction().await?;
        let env = self.env(Vec::new())?;
        let constraints = DeferredWork::named(&env, names, deferred)?;
        DeferredWork::set(&env, constraints.as_deref(), deferred)?;
        if deferred || !self.deferred.has_checks() {
            return Ok(());
        }
        self.check_deferred(constraints.as_deref()).await?;
        DeferredWork::settle(&env, constraints)
    }

    /// Runs the deferred checks of some constraints or of all. At READ COMMITTED they see what is committed by now.
    #[crate::boxed]
    pub(super) async fn check_deferred(&mut self, constraints: Option<&[u32]>) -> Result<(), Error> {
        let (cancel, runtime) = (self.cancel.clone(), self.gateway.runtime.clone());
        loop {
            self.ensure_transaction().await?;
            let mut env = self.env(Vec::new())?;
            let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
            let txn = txn.ok_or_else(|| Error::internal("no transaction is open"))?;
            let (mark, mut no_limit) = (txn.mark(), None);
            let result = {
                let work = std::pin::pin!(DeferredWork::verify(txn, &mut env, constraints));
                unless_stopped(&cancel, &runtime, &mut no_limit, work).await
            };
            match result {
                Ok(()) => {
                    self.take_effects_of(&mut env);
                    return Ok(());
                }
                Err(error) if wants_restart(&error) => txn.rollback_to(mark),
                Err(error) => {
                    self.take_effects_of(&mut env);
                    return Err(self.as_told(error).await);
                }
            }
        }
    }
}
