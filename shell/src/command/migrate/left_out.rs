//! The data that stays at the source. The comparison does not see it, so the user agrees to each piece: with the
//! report, or at `--finish` if it has appeared since.

use super::report::{MigrationReport, ReportLevel};
use super::source::SourceDatabase;
use super::sql::{PUBLISHABLE_CONDITION, RelationName, SEQUENCE_CONDITION, UNLOGGED_CONDITION};
use super::state::{MigrationState, MigrationStateKey};
use super::stop::MigrationStop;
use super::target::TargetDatabase;
use quorate_pgclient::Error;
use std::collections::BTreeSet;

/// A line for each piece. `moving` has the tables and sequences that do arrive.
pub(super) async fn find_unmigrated_data(
    source: &mut SourceDatabase,
    moving: &BTreeSet<RelationName>,
) -> Result<BTreeSet<String>, Error> {
    let mut found = BTreeSet::new();
    for (kind, condition) in
        [("table", PUBLISHABLE_CONDITION), ("unlogged table", UNLOGGED_CONDITION), ("sequence", SEQUENCE_CONDITION)]
    {
        let names: BTreeSet<RelationName> = source.session.query_relation_names(condition).await?;
        found.extend(names.difference(moving).map(|name| format!("{kind} {name}")));
    }
    if source.session.row("SELECT EXISTS (SELECT FROM pg_largeobject_metadata)").await? == ["t"] {
        found.insert("large objects".to_owned());
    }
    Ok(found)
}

/// Whether the user has agreed to lose a table that could be published.
pub(super) fn is_table_loss_accepted(state: &MigrationState, table: &RelationName) -> bool {
    let line = format!("table {table}");
    state.values_of(MigrationStateKey::LeftOut).any(|other| *other == line)
}

/// Brings the state's list up to date. Fails if it would grow, unless the user accepts that.
pub(super) async fn review_unmigrated_data(
    source: &mut SourceDatabase,
    target: &mut TargetDatabase,
    state: &mut MigrationState,
    published: &BTreeSet<RelationName>,
    accepts_losses: bool,
) -> Result<(), MigrationStop> {
    let mut moving: BTreeSet<RelationName> = target.query_relation_names(SEQUENCE_CONDITION).await?;
    moving.extend(target.subscribed_tables().await?.intersection(published).cloned());
    let agreed: BTreeSet<String> = state.values_of(MigrationStateKey::LeftOut).cloned().collect();
    let found = find_unmigrated_data(source, &moving).await?;
    if !accepts_losses && !found.is_subset(&agreed) {
        let mut report = MigrationReport::default();
        report.add_finding(ReportLevel::Loss, "the move does not carry these", found.difference(&agreed));
        report.print()?;
        let hint = "Create or rename tables and sequences at the target, and run the command without --finish; \
            or add --accept-losses. The target still follows the source.";
        return Err(MigrationStop::check_failed("data that the report has not listed would stay at the source", hint));
    }
    if found != agreed {
        state.remove_entries(target, MigrationStateKey::LeftOut).await?;
        state.add(target, MigrationStateKey::LeftOut, found).await?;
    }
    Ok(())
}
