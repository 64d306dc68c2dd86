//! Applies the changes that a subscription receives, in the session's open transaction.
//!
//! Between two truncations the changes are regrouped by table, and those of a table are one statement: a COPY that also
//! updates and deletes. If a trigger fires for replicas, it must see the rows in their order, so each change is a statement.
//!
//! Invariant: the triggers, checks, defaults and index expressions of a table never run with more rights than its owner has.
//! Invariant: that code finds names only in schemas that its role trusts, and no other code runs with its search path.

use super::CopyIn;
use crate::error::{Error, Result, SqlState};
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::{ExecuteMode, Execution, Prepared, Session};
use quorate_exec::settings::split_names;
use quorate_exec::{ReplicatedTable, StreamedChange};
use quorate_pgclient::replication::{Change, Relation};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::table::trigger::Events;
use quorate_planner::catalog::{RoleId, TableId};
use quorate_planner::parser::StatementKind;
use quorate_planner::plan::PlanBody;
use quorate_sort::IndirectSort;
use quorate_types::identifier::quote_ident;
use std::collections::BTreeMap;
use std::sync::Arc;

const SEARCH_PATH_SETTING: &str = "search_path";

/// The role and the search path for the code of a table.
#[derive(Default)]
struct TableCodeContext {
    /// `None` for the subscription's owner.
    role: Option<RoleId>,
    /// The schemas behind `pg_catalog`.
    path: Vec<String>,
}

/// The tables of a stream, by their OIDs at the source. It outlasts transactions, also those that fail.
#[derive(Default)]
pub(crate) struct ChangeApplier {
    targets: BTreeMap<u32, ApplyTargetTable>,
}

struct ApplyTargetTable {
    table: TableId,
    replica: ReplicatedTable,
    /// The statement, and the name of the table in it.
    prepared: Option<(String, Arc<Prepared>)>,
}

impl ChangeApplier {
    /// Takes the description of a table of the source, whose later changes go to `table`.
    pub(crate) fn register_relation(&mut self, relation: Relation, unsent_key: Vec<String>, table: TableId) {
        self.targets.insert(
            relation.id,
            ApplyTargetTable { table, replica: ReplicatedTable::new(relation, unsent_key), prepared: None },
        );
    }

    fn target(&mut self, relation: u32) -> Result<&mut ApplyTargetTable> {
        let unknown = || Error::new(SqlState::PROTOCOL_VIOLATION, "the source sent a change of an undescribed table");
        self.targets.get_mut(&relation).ok_or_else(unknown)
    }
}

impl Session {
    /// Applies changes in a transaction block, which must be rolled back after an error.
    #[crate::boxed]
    pub(crate) async fn apply(&mut self, applier: &mut ChangeApplier, changes: &[StreamedChange]) -> Result<()> {
        // A call may end within a statement of the source, while rows share a deferrable key.
        self.run_utility_sql("SET CONSTRAINTS ALL DEFERRED").await?;
        let truncates = |streamed: &StreamedChange| matches!(streamed.change, Change::Truncate { .. });
        for part in changes.chunk_by(|one, other| !truncates(one) && !truncates(other)) {
            let applied = match &part[0].change {
                Change::Truncate { relations, restarts_identity, .. } => {
                    let truncated = self.truncate(applier, relations, *restarts_identity).await;
                    truncated.map_err(|error| with_change_position(error, "TRUNCATE", &part[0]))
                }
                _ => self.apply_row_changes(applier, part).await,
            };
            // The notices of triggers have no reader.
            self.notices.clear();
            applied?;
        }
        Ok(())
    }

    async fn apply_row_changes(&mut self, applier: &mut ChangeApplier, changes: &[StreamedChange]) -> Result<()> {
        let relation = |streamed: &StreamedChange| streamed.change.relations().first().copied().unwrap_or_default();
        let mut groups = BTreeMap::<u32, (usize, Vec<&StreamedChange>)>::new();
        for (at, streamed) in changes.iter().enumerate() {
            groups.entry(relation(streamed)).or_insert_with(|| (at, Vec::new())).1.push(streamed);
        }
        let mut groups = Vec::from_iter(groups.into_values());
        groups.indirect_sort_by_key(|(first, _)| *first);
        let mut fires = false;
        for (_, group) in &groups {
            let target = applier.target(relation(group[0]))?;
            let planned = self.fires_triggers(target).await;
            fires |= planned.map_err(|error| with_change_position(error, &target.replica.relation.name, group[0]))?;
        }
        if fires {
            groups = changes.iter().map(|streamed| vec![streamed]).enumerate().collect();
        }
        for (_, group) in &groups {
            self.apply_table_changes(applier.target(relation(group[0]))?, group).await?;
        }
        Ok(())
    }

    async fn apply_table_changes(&mut self, target: &mut ApplyTargetTable, changes: &[&StreamedChange]) -> Result<()> {
        let prepared = self.statement_for(target).await?;
        let copy = self.execute_as(&prepared, &self.code_context_for(&[target.table])?).await?.take_copy_in();
        let CopyIn { mut run, .. } = copy.ok_or_else(|| Error::internal("a COPY takes no rows"))?;
        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
        let txn = txn.ok_or_else(|| Error::internal("changes are applied outside of a transaction"))?;
        let applied = {
            let mut context = run.context(txn, &self.gateway.client);
            let applying = std::pin::pin!(target.replica.apply(&mut context, changes));
            run_with_cancel_and_timeout(&self.cancel, &self.gateway.runtime, &mut None, applying).await
        };
        match &applied {
            Ok(()) => {
                self.take_effects(&mut run);
                self.end_open_measurement(Ok(changes.len() as u64));
            }
            Err(error) => self.handle_statement_failure(None, error).await,
        }
        applied
    }

    async fn fires_triggers(&mut self, target: &mut ApplyTargetTable) -> Result<bool> {
        let prepared = self.statement_for(target).await?;
        let planned = self.generic_plan(&prepared)?;
        let PlanBody::CopyFrom(copy) = &planned.program.plan.body else { return Ok(false) };
        let mut triggers = copy.insert.rules.all_triggers().flat_map(|triggers| &triggers.list);
        Ok(triggers.any(|bound| bound.trigger.firing.is_enabled(self.settings.derived().is_replica)))
    }

    async fn statement_for(&mut self, target: &mut ApplyTargetTable) -> Result<Arc<Prepared>> {
        let name = self.qualified_table_name(target.table).await?;
        if let Some((_, prepared)) = target.prepared.as_ref().filter(|(known, _)| *known == name) {
            return Ok(prepared.clone());
        }
        let columns = Vec::from_iter(target.replica.relation.columns.iter().map(|column| quote_ident(&column.name)));
        let columns = if columns.is_empty() { String::new() } else { format!(" ({})", columns.join(", ")) };
        let sql = format!("COPY {name}{columns} FROM STDIN");
        let mut statement = self.parse(&sql)?.pop().ok_or_else(|| Error::internal("a COPY is empty"))?;
        if let StatementKind::Copy(copy) = &mut statement.kind {
            copy.is_replica = true;
        }
        let prepared = self.analyse(sql.into(), statement, Vec::new(), false).await?;
        Ok(target.prepared.insert((name, prepared)).1.clone())
    }

    /// The qualified name that a table has in the open transaction.
    async fn qualified_table_name(&mut self, table: TableId) -> Result<String> {
        self.ensure_transaction().await?;
        let view = self.catalog_view()?;
        let table = view.table(table).ok_or_else(table_dropped_error)?;
        let schema = view.schema_name(table.schema).ok_or_else(table_dropped_error)?;
        Ok(format!("{}.{}", quote_ident(schema), quote_ident(&table.name)))
    }

    /// Foreign keys do not bind a replica. So if one points here from a table that is not truncated too, such as one that
    /// was copied later, the rows are deleted instead.
    async fn truncate(
        &mut self,
        applier: &mut ChangeApplier,
        relations: &[u32],
        restarts_identity: bool,
    ) -> Result<()> {
        let (mut tables, mut names) = (Vec::new(), Vec::new());
        for relation in relations {
            let table = applier.target(*relation)?.table;
            names.push(self.qualified_table_name(table).await?);
            tables.push(table);
        }
        if names.is_empty() {
            return Ok(());
        }
        let restart = if restarts_identity { " RESTART IDENTITY" } else { "" };
        let code = self.code_context_for(&self.tables_with_truncate_triggers(&tables)?)?;
        self.run_utility_sql("SAVEPOINT truncation").await?;
        match self.run_as(&format!("TRUNCATE {}{restart}", names.join(", ")), &code).await {
            Err(error) if error.is(SqlState::FEATURE_NOT_SUPPORTED) => {
                self.run_utility_sql("ROLLBACK TO truncation").await?;
                for (table, name) in tables.into_iter().zip(names) {
                    self.run_as(&format!("DELETE FROM {name}"), &self.code_context_for(&[table])?).await?;
                }
            }
            truncated => truncated?,
        }
        self.run_utility_sql("RELEASE truncation").await
    }

    /// Those of these tables and their partitions whose triggers a TRUNCATE fires.
    fn tables_with_truncate_triggers(&self, tables: &[TableId]) -> Result<Vec<TableId>> {
        let view = self.catalog_view()?;
        let all = tables.iter().filter_map(|table| view.table(*table)).flat_map(|table| view.partition_tree(table));
        let firing = all.filter(|table| {
            table.triggers.iter().any(|it| it.events.intersects(Events::TRUNCATE) && it.firing.is_enabled(true))
        });
        Ok(firing.map(|table| table.id).collect())
    }

    /// The role for one statement that runs the code of these tables. The owners of partitions add code of their own, and
    /// those of the tables above hand theirs down, so it is the owner whose rights all of them have. `None` if all are
    /// superusers, from whom the subscription needs no protection.
    fn restricted_owner(&self, tables: &[TableId]) -> Result<Option<RoleId>> {
        let (view, mut owners) = (self.catalog_view()?, BTreeMap::new());
        for table in tables {
            let table = view.table(*table).ok_or_else(table_dropped_error)?;
            for related in view.ancestors(table).chain(&view.partition_tree(table)) {
                owners.insert(
                    view.owner(ObjectClass::Table, related.id.0).ok_or_else(table_dropped_error)?,
                    related.clone(),
                );
            }
        }
        owners.retain(|owner, _| !view.role(*owner).is_some_and(|role| role.superuser));
        let is_least =
            |least: &RoleId| owners.keys().all(|owner| view.role_has_privileges_of(*owner, *least, self.database_id));
        let least = owners.keys().copied().find(is_least);
        if least.is_none() && !owners.is_empty() {
            let names = Vec::from_iter(owners.values().map(|table| format!("\"{}\"", table.name))).join(", ");
            let message = format!("one change would run the code of tables with different owners: {names}");
            return Err(Error::unsupported(message, "Give these tables one owner."));
        }
        Ok(least)
    }

    /// The bodies of routines were written for the path of their application. So it has the schemas of the owner's
    /// sessions, if those are set, then the table's own and the default ones.
    fn code_context_for(&self, tables: &[TableId]) -> Result<TableCodeContext> {
        let (view, role, database) = (self.catalog_view()?, self.restricted_owner(tables)?, self.database_id);
        let Some(table) = tables.first().and_then(|table| view.table(*table)) else {
            return Ok(TableCodeContext::default());
        };
        let owner = role.or_else(|| view.owner(ObjectClass::Table, table.id.0)).and_then(|id| view.role(id));
        let owner = owner.ok_or_else(table_dropped_error)?;
        let kept = |class, id| {
            let (_, value) =
                view.ownership(class, id)?.settings.iter().find(|(name, _)| name == SEARCH_PATH_SETTING)?;
            Some(value.as_str())
        };
        let set = owner
            .record
            .setting(Some(database), SEARCH_PATH_SETTING)
            .or_else(|| owner.record.setting(None, SEARCH_PATH_SETTING));
        let set = set.or_else(|| kept(ObjectClass::Database, database.0)).or_else(|| kept(ObjectClass::Parameter, 0));
        let usual = view.schema_name(table.schema).into_iter().chain(["$user", "public"]).map(str::to_owned);
        let mut path = Vec::new();
        for name in set.map(split_names).unwrap_or_default().into_iter().chain(usual) {
            let name = if name == "$user" { owner.name.clone() } else { name };
            if name != "pg_catalog" && !path.contains(&name) && view.trusts_schema(owner.id, database, &name) {
                path.push(name);
            }
        }
        Ok(TableCodeContext { role, path })
    }

    /// Begins the first copy of a table. `columns` is a list in SQL.
    pub(crate) async fn begin_initial_copy(&mut self, table: TableId, columns: &str) -> Result<CopyIn> {
        let list = if columns.is_empty() { String::new() } else { format!("({columns})") };
        let sql = format!("COPY {} {list} FROM STDIN", self.qualified_table_name(table).await?);
        let prepared = self.prepare(&sql, &[]).await?;
        let begun = self.execute_as(&prepared, &self.code_context_for(&[table])?).await?.take_copy_in();
        begun.ok_or_else(|| Error::internal("COPY FROM STDIN asks for no data"))
    }

    /// The session's rights count for the statement itself, and those of the code's role for the code that it runs.
    async fn execute_as(&mut self, prepared: &Arc<Prepared>, code: &TableCodeContext) -> Result<Execution> {
        let own = self.settings.get(SEARCH_PATH_SETTING).unwrap_or_default().to_owned();
        if !code.path.is_empty() {
            self.set_search_path(&Vec::from_iter(code.path.iter().map(|name| quote_ident(name))).join(", "))?;
        }
        self.environment.restricted_to = code.role;
        let execution = self.execute(prepared, Vec::new(), ExecuteMode::Pipelined).await;
        self.environment.restricted_to = None;
        self.set_search_path(&own)?;
        execution
    }

    fn set_search_path(&mut self, path: &str) -> Result<()> {
        if self.settings.get(SEARCH_PATH_SETTING) != Some(path) {
            Arc::make_mut(&mut self.settings).set(SEARCH_PATH_SETTING, path, false, false)?;
            self.settings_changed();
        }
        Ok(())
    }

    async fn run_as(&mut self, sql: &str, code: &TableCodeContext) -> Result<()> {
        let prepared = self.prepare(sql, &[]).await?;
        self.execute_as(&prepared, code).await.map(drop)
    }

    /// Runs a statement that evaluates nothing.
    async fn run_utility_sql(&mut self, sql: &str) -> Result<()> {
        self.run_as(sql, &TableCodeContext::default()).await
    }
}

fn table_dropped_error() -> Error {
    Error::new(SqlState::UNDEFINED_TABLE, "a table of the subscription was dropped")
}

/// Adds the position to an error that concerns no single row.
fn with_change_position(error: Error, what: &str, streamed: &StreamedChange) -> Error {
    if error.is_retryable() {
        return error;
    }
    let detail = error.detail().map(|detail| format!("{detail}\n")).unwrap_or_default();
    error.with_detail(format!("{detail}The change ({what}) was committed at {}.", streamed.commit))
}
