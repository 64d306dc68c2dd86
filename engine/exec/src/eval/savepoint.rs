//! Undoing a part of a statement: a block with handlers, or a step of a statement that cannot start again.
//!
//! At READ COMMITTED, a statement that meets a newer row starts again. COPY FROM cannot, since its earlier data are gone, nor can a
//! query whose first rows are sent. So only the step that has met the row is repeated:
//! the write of a batch, a check of constraints, or a statement of a routine.

use super::nesting::{self, Checkpoint};
use super::{Env, Facts};
use crate::settings::Settings;
use quorate_planner::catalog::{CatalogView, SchemaId};
use quorate_txn::{Mark, Transaction};
use quorate_types::TypeContext;
use quorate_types::error::{Error, Result, wants_restart};
use std::sync::Arc;

/// Maximum tries of one step. Each keeps the locks of those before, so the second usually succeeds.
const MAX_TRIES: u32 = 100;

/// The state of an `Env` and its session at one moment, apart from writes and locks.
#[derive(Clone)]
pub(crate) struct SavedEnv {
    checkpoint: Checkpoint,
    env: (Arc<Facts>, Arc<Settings>, TypeContext),
    changed: (Option<Arc<Settings>>, Option<Arc<CatalogView>>, Option<SchemaId>),
}

impl SavedEnv {
    pub fn of(env: &mut Env) -> SavedEnv {
        let nested = &env.effects.get_mut().nested;
        SavedEnv {
            checkpoint: Checkpoint::of(&env.facts),
            env: (env.facts.clone(), env.settings.clone(), env.types.clone()),
            changed: (nested.settings.clone(), nested.catalog.clone(), nested.temporary),
        }
    }

    pub fn restore(self, env: &mut Env) -> Result<()> {
        (env.facts, env.settings, env.types) = self.env;
        self.checkpoint.restore(&env.facts);
        let effects = env.effects.get_mut();
        (effects.nested.settings, effects.nested.catalog, effects.nested.temporary) = self.changed;
        (effects.settings, effects.wanted_call, effects.wanted_sequence) = (None, None, None);
        effects.forget_answers();
        env.shared.get_mut().clear();
        nesting::follow(env)
    }
}

/// The tries of one step. The steps inside it are repeated only with it.
pub(crate) struct StepRetry {
    mark: Mark,
    saved: SavedEnv,
    notices: usize,
    tries: u32,
}

impl StepRetry {
    pub async fn begin(txn: &mut Transaction, env: &mut Env) -> Result<StepRetry> {
        let mark = txn.begin_step().await?;
        env.nesting.retries_steps = false;
        Ok(StepRetry { mark, saved: SavedEnv::of(env), notices: env.effects.get_mut().notices.len(), tries: 0 })
    }

    /// Ends a try. Returns whether it is undone, and the next one can begin at a newer S.
    pub async fn goes_again(&mut self, txn: &mut Transaction, env: &mut Env, error: Option<&Error>) -> Result<bool> {
        self.tries += 1;
        let effects = env.effects.get_mut();
        // Only a new statement can wait for a table that a schema change has closed.
        if !error.is_some_and(wants_restart) || self.tries == MAX_TRIES || effects.nested.closed.is_some() {
            env.nesting.retries_steps = true;
            return Ok(false);
        }
        effects.notices.truncate(self.notices);
        self.saved.clone().restore(env)?;
        txn.rollback_to(self.mark);
        txn.catch_up_inside().await?;
        Ok(true)
    }
}
