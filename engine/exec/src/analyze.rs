//! ANALYZE, and VACUUM with it.
//!
//! It reads with the statement's transaction, so it sees that one's rows. If the transaction has written anything, the result
//! serves plans but is not stored: the node analyzes the table again once those rows are committed.

use crate::eval::{Context, SessionInfo};
use crate::monitor::{ProgressCommand, ProgressPhase};
use crate::notice::Notice;
use crate::statistics::{AnalyzeResult, sample, summary};
use quorate_planner::catalog::Table;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_types::error::{Result, SqlState};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Analyzes these tables with their partitions, or all that the role maintains in its database if none is named.
pub(crate) async fn analyze(context: &mut Context<'_>, named: &[Arc<Table>]) -> Result<()> {
    let facts = context.env.facts.clone();
    let mut tables = BTreeMap::new();
    if named.is_empty() {
        let all = facts.catalog.tables_of(facts.database_id).filter(|table| skip_reason(&facts, table).is_none());
        tables.extend(all.map(|table| (table.id, table.clone())));
    }
    for table in named {
        match skip_reason(&facts, table) {
            Some(why) => {
                context.env.notice(Notice::warning(SqlState::WARNING, format!("skipping \"{}\" --- {why}", table.name)))
            }
            None => tables.extend(facts.catalog.partition_tree(table).into_iter().map(|table| (table.id, table))),
        }
    }
    let own = &facts.state.statistics;
    for table in tables.into_values() {
        let tracker = facts.state.activity.track_progress(ProgressCommand::Analyze, table.id.0);
        let seen = own.node.change_counts(table.id);
        let leaves = facts.catalog.leaves_of(&table);
        let sample =
            sample::sample_table(context.txn, facts.cluster.as_ref(), &table, &leaves, own.node.sample_bytes()).await?;
        facts.job.read(sample.read.0 as usize);
        tracker.update(|progress| progress.phase = ProgressPhase::Finishing);
        let statistics = summary::summarize_sample(&table, sample).await?;
        if context.txn.has_writes() {
            own.set_uncommitted_statistics(table.id, statistics, facts.process_id);
        } else {
            let analysis = AnalyzeResult {
                table: table.id,
                statistics,
                seen,
                time: context.env.clock_micros(),
                is_automatic: false,
            };
            own.node.publish(analysis, context.client).await?;
        }
    }
    Ok(())
}

/// The reason why a table is skipped, in PostgreSQL's words.
fn skip_reason(facts: &SessionInfo, table: &Table) -> Option<&'static str> {
    let (actor, catalog) = (&facts.actor, &facts.catalog);
    if !actor.can_maintain(catalog, table.id.0) && !actor.owns(catalog, ObjectClass::Database, facts.database_id.0) {
        return Some("only table or database owner can analyze it");
    }
    if facts.catalog.is_temporary(table.schema) && facts.search_path.temporary != Some(table.schema) {
        return Some("cannot analyze temporary tables of other sessions");
    }
    table.non_materialized_view().map(|_| "cannot analyze non-tables or special system tables")
}
