//! The steps of a COPY at READ COMMITTED that are repeated when they meet a newer row (`eval/step_retry.rs`).

use super::events;
use super::store::TableStore;
use crate::change::RowChange;
use crate::eval::step_retry::StepRetry;
use crate::eval::{Context, Env};
use crate::state::events::KeyCheck;
use quorate_txn::Transaction;
use quorate_types::error::Result;

/// See [`TableStore::write`].
#[crate::boxed]
pub(super) async fn write(
    store: &TableStore<'_>,
    context: &mut Context<'_>,
    changes: &mut [RowChange],
    place: &mut usize,
) -> Result<()> {
    let mut retry = StepRetry::begin(context.txn, context.env).await?;
    let queued = context.env.events.len();
    // A try drops the values of index expressions from the rows.
    let computed = (!store.rules.indexes.is_empty()).then(|| changes.to_vec());
    loop {
        let written = store.write(context, changes, place).await;
        if !retry.finish_or_retry(context.txn, context.env, written.as_ref().err()).await? {
            return written;
        }
        context.env.events.queue.truncate(queued);
        if let Some(computed) = &computed {
            changes.clone_from_slice(computed);
        }
    }
}

/// See [`events::verify`].
#[crate::boxed]
pub(super) async fn verify(txn: &mut Transaction, env: &mut Env, checks: &[&KeyCheck]) -> Result<()> {
    let mut retry = StepRetry::begin(txn, env).await?;
    loop {
        let verified = events::verify(txn, env, checks).await;
        if !retry.finish_or_retry(txn, env, verified.as_ref().err()).await? {
            return verified;
        }
    }
}
