//! Removes what a move has made, after it is finished or when it is given up.

use super::super::CommandContext;
use super::failback;
use super::source::{PUBLICATION_NAME, SourceDatabase};
use super::state::{MigrationState, MigrationStateKey};
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use crate::render::sanitize_message;
use crate::repl::literal;
use std::time::Duration;

/// How often, and after which pause, a slot is dropped again whose reader has not left yet.
const MAX_DROP_SLOT_ATTEMPTS: u32 = 100;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

pub(super) async fn abandon_migration(
    context: &CommandContext,
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
) -> Result<(), MigrationStop> {
    target.lock(context).await?;
    let Some(mut state) = MigrationState::read(target, source).await? else {
        if source.publication_comment().await?.is_some() {
            let hint = "Name that target, or leave TARGET out if it is gone.";
            return Err(MigrationStop::failed("the source is in a move to another target", hint));
        }
        context.print_progress("No move is under way.");
        return Ok(());
    };
    if !state.has(MigrationStateKey::Ended) {
        state.add(target, MigrationStateKey::Ended, ["abandoned".to_owned()]).await?;
    }
    failback::remove_failback(target, &mut state).await?;
    let advice = failback::prepare_source_for_failback(source, &state).await?;
    remove(source, target, &state).await?;
    context.print_progress("The move is given up. The source is as before; the target keeps its tables and roles.");
    if let Some(advice) = advice {
        context.print_progress(&sanitize_message(&advice));
    }
    Ok(())
}

/// Cleans a source whose target is gone.
pub(super) async fn abandon_source(context: &CommandContext, source: &mut SourceDatabase) -> Result<(), MigrationStop> {
    clean_source(source).await?;
    context.print_progress("The source has no slot and no publication of a move any more.");
    Ok(())
}

/// The state goes last, so that another run knows what is left to do.
pub(super) async fn remove(
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &MigrationState,
) -> Result<(), MigrationStop> {
    if target.subscription().await?.is_some() {
        // The command drops the slot itself, since the nodes may not reach the source any more.
        target.alter_subscription("DISABLE").await?;
        target.alter_subscription("SET (slot_name = NONE)").await?;
        target.run(&format!("DROP SUBSCRIPTION {PUBLICATION_NAME}")).await?;
    }
    if source.publication_comment().await?.is_none_or(|label| label == state.migration_label()) {
        clean_source(source).await?;
    }
    target.run("BEGIN").await?;
    let label = literal(&state.migration_label());
    if target.row(&format!("SELECT count(*) FROM quorate.holds WHERE name = {label}")).await? != ["0"] {
        target.run(&format!("SELECT quorate.drop_cursor({label})")).await?;
    }
    MigrationState::remove(target).await?;
    Ok(target.run("COMMIT").await?)
}

async fn clean_source(source: &mut SourceDatabase) -> Result<(), MigrationStop> {
    drop_slot(source).await?;
    Ok(source.session.run(&format!("DROP PUBLICATION IF EXISTS {PUBLICATION_NAME}")).await?)
}

/// Drops the move's slot if it exists, and ends its reader for that.
pub(super) async fn drop_slot(source: &mut SourceDatabase) -> Result<(), MigrationStop> {
    let slot = format!("FROM pg_replication_slots WHERE slot_name = {}", literal(&source.slot_name()));
    let sql = format!(
        "SELECT pg_terminate_backend(active_pid, 1000) {slot}; SELECT pg_drop_replication_slot(slot_name) {slot}"
    );
    let mut attempts = 1;
    loop {
        match source.session.run(&sql).await {
            // A slot whose creation is ended disappears by itself.
            Err(error) if matches!(error.sqlstate.as_str(), "55006" | "42704") && attempts < MAX_DROP_SLOT_ATTEMPTS => {
                attempts += 1
            }
            dropped => return Ok(dropped?),
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}
