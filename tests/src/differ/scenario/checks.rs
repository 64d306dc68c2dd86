//! The checks of a story: Quorate's rows against PostgreSQL's, also after backup, UNDO and UNDROP.

use super::connection::Connection;
use super::databases::connect;
use super::explained;
use super::player::{StopReason, StoryPlayer};
use super::step::{Check, begins};
use super::stream::MARKS;
use crate::differ::answer::Answer;
use std::collections::BTreeSet;

/// Conditions on `pg_class`. A partition is read through its root.
pub(super) const TABLES: &str = "relkind IN ('r', 'p') AND NOT relispartition";
const VIEWS: &str = "relkind = 'v'";
const STORED: &str = "relkind IN ('r', 'p', 'm') AND NOT relispartition";
const ALL: &str = "relkind IN ('r', 'p', 'm', 'v') AND NOT relispartition";
pub(super) const LEAVES: &str = "relkind = 'r'";

/// Keeps PostgreSQL from taking rows in the order of an index or of a hash table.
const PLANS_IN_STORED_ORDER: &str =
    "SET enable_indexscan = off; SET enable_indexonlyscan = off; SET enable_hashagg = off";

/// A statement that adds the valid constraints that meet `condition` a second time. It always fails, and so changes
/// nothing: with a constraint's error if the rows break one, and otherwise with another error.
fn validation(condition: &str) -> String {
    format!(
        "DO $$DECLARE again text; BEGIN FOR again IN \
         SELECT format('ALTER TABLE %s ADD %s', conrelid::regclass, pg_get_constraintdef(oid)) FROM pg_constraint \
         WHERE {condition} AND convalidated AND conparentid = 0 LOOP EXECUTE again; END LOOP; RAISE 'all hold'; END$$"
    )
}

/// A relation of the story.
pub(super) struct Relation {
    /// With its schema.
    pub name: String,
    is_partitioned: bool,
    is_view: bool,
}

/// The ID of Quorate's newest state.
pub(super) async fn newest_id(quorate: &Connection) -> Result<String, String> {
    Ok(quorate.column("SELECT quorate.wait_for_changes(0)").await?.concat())
}

/// All rows of some relations, each as a line with the names of its relation and columns.
pub(super) async fn contents(connection: &Connection, relations: &[Relation]) -> Answer {
    let mut lines = Vec::new();
    for Relation { name, is_partitioned, .. } in relations {
        let place = if *is_partitioned { "tableoid::regclass AS partition, " } else { "" };
        lines.extend(lines_of(name, connection.ask(&format!("SELECT {place}* FROM {name}")).await));
    }
    Answer::lines(lines)
}

fn lines_of(name: &str, answer: Answer) -> Vec<String> {
    let Answer::Rows { columns, rows } = &answer else {
        return vec![format!("{name}: ERROR {}", answer.state().unwrap_or_default())];
    };
    let line = |row: &Vec<Option<String>>| {
        let fields =
            columns.iter().zip(row).map(|(it, value)| format!(" {}={}", it.name, value.as_deref().unwrap_or("NULL")));
        format!("{name}:{}", fields.collect::<String>())
    };
    rows.iter().map(line).collect()
}

impl StoryPlayer<'_> {
    pub async fn check(&mut self, check: Check, argument: &str) -> Result<(), StopReason> {
        let quorate = self.observer.quorate.clone();
        match check {
            Check::Rows => self.same_rows("rows of the tables", &quorate, STORED).await,
            Check::Views => self.same_rows("rows of the views", &quorate, VIEWS).await,
            Check::Consistency => self.consistency("result of CHECK TABLE", &quorate, STORED).await,
            Check::Dump => self.dump().await,
            Check::Backup => self.backup().await,
            Check::Feed => self.feed().await,
            Check::Undo => self.undo(argument).await,
            Check::Undrop => self.undrop(argument).await.and(Err(StopReason::Finished)),
            Check::Reorder => self.reorder(argument).await,
            Check::Vectors => self.vectors(argument).await,
            Check::Stream => self.stream(argument).await,
            Check::RulesOff => self.switch_rules_off(argument).await,
        }
    }

    async fn switch_rules_off(&self, rules: &str) -> Result<(), StopReason> {
        let set = format!("SET optimizer_rules_off = '{}'", rules.replace('\'', "''"));
        for pair in self.sessions.iter().chain([&self.observer]) {
            pair.quorate.rows(&set).await?;
        }
        Ok(())
    }

    /// The permanent relations of PostgreSQL's side that meet a condition.
    pub async fn relations(&self, condition: &str) -> Result<Vec<Relation>, String> {
        let query = format!(
            "SELECT relnamespace::regnamespace || '.' || relname, relkind FROM pg_class \
             WHERE oid >= 16384 AND relpersistence <> 't' AND relname <> '{MARKS}' AND {condition} ORDER BY 1"
        );
        let rows = self.observer.postgres.rows(&query).await?.into_iter();
        let relation = |row: Vec<Option<String>>| {
            let kind = row.get(1)?.as_deref()?;
            Some(Relation { name: row.first()?.clone()?, is_partitioned: kind == "p", is_view: kind == "v" })
        };
        Ok(rows.filter_map(relation).collect())
    }

    async fn same_rows(
        &mut self,
        subject: &'static str,
        actual: &Connection,
        condition: &str,
    ) -> Result<(), StopReason> {
        let mut relations = self.relations(condition).await?;
        // PostgreSQL keeps the plans inside a function when an overload is added.
        self.observer.postgres.rows("DISCARD PLANS").await?;
        for at in (0..relations.len()).rev() {
            if !relations[at].is_view {
                continue;
            }
            let planned = self.observer.postgres.ask(&format!("EXPLAIN TABLE {}", relations[at].name)).await;
            if matches!(planned, Answer::Failed { message, .. } if message.contains("during inlining")) {
                self.count(explained::BODY_READ_BY_PLANNER);
                relations.remove(at);
            }
        }
        let (expected, actual) =
            futures::join!(contents(&self.observer.postgres, &relations), contents(actual, &relations));
        self.same(subject, expected, actual)
    }

    /// Runs a statement on Quorate that must succeed. Returns whether it did.
    pub async fn must(
        &mut self,
        subject: &'static str,
        quorate: &Connection,
        sql: &str,
    ) -> Result<Option<Answer>, StopReason> {
        let answer = quorate.ask(sql).await;
        if answer.state().is_some() {
            return self.same(subject, Answer::Done(0), answer).map(|()| None);
        }
        self.record.succeeded.push(sql.to_owned());
        Ok(Some(answer))
    }

    pub(super) async fn consistency(
        &mut self,
        subject: &'static str,
        quorate: &Connection,
        condition: &str,
    ) -> Result<(), StopReason> {
        let mut failures = Vec::new();
        for Relation { name, .. } in self.relations(&format!("{condition} AND relispopulated")).await? {
            if let Some(answer) = self.must(subject, quorate, &format!("CHECK TABLE {name}")).await? {
                failures.extend(lines_of(&name, answer).into_iter().filter(|line| !line.contains(" status=ok ")));
            }
        }
        // After its first findings of one subject, CHECK only counts them.
        let is_orphan = |line: &String| line.contains("has no parent") || line.contains(" detail=and ");
        let are_orphans = !failures.is_empty() && failures.iter().all(is_orphan);
        if are_orphans && self.postgres_has_orphans().await {
            return Err(StopReason::Explained(explained::UNDONE_ACTION.to_owned()));
        }
        if !failures.is_empty() && self.are_of_new_attribute(&failures).await {
            return Err(StopReason::Explained(explained::NEW_ATTRIBUTE.to_owned()));
        }
        self.same(subject, Answer::lines([]), Answer::lines(failures))
    }

    pub async fn postgres_has_orphans(&self) -> bool {
        self.observer.postgres.ask(&validation("contype = 'f'")).await.state() == Some("23503")
    }

    /// Whether a type has got an attribute, and each failure is of a check that PostgreSQL's rows break too.
    async fn are_of_new_attribute(&self, failures: &[String]) -> bool {
        if !self.record.succeeded.iter().any(|sql| sql.contains(" ADD ATTRIBUTE ")) {
            return false;
        }
        let name = |line: &String| Some(line.split_once(" subject=constraint ")?.1.split_once(' ')?.0.to_owned());
        let Some(names) = failures.iter().map(name).collect::<Option<BTreeSet<_>>>() else { return false };
        for name in names {
            let again = validation(&format!("contype = 'c' AND conrelid <> 0 AND conname = '{name}'"));
            if self.observer.postgres.ask(&again).await.state() != Some("23514") {
                return false;
            }
        }
        true
    }

    async fn backup(&mut self) -> Result<(), StopReason> {
        let (prefix, quorate) = (self.prefix, self.observer.quorate.clone());
        let folder = self.servers.backups.as_ref().map(tempfile::tempdir_in).transpose();
        let folder = folder.map_err(|error| format!("a directory for the backup: {error}"))?;
        let source = match &folder {
            Some(folder) => {
                let store = crate::differ::tree::quoted(&folder.path().to_string_lossy());
                self.must("backup", &quorate, &format!("BACKUP DATABASE {prefix}story INTO {store}")).await?;
                format!("FROM {store}")
            }
            None => format!("AS OF SYSTEM TIME {}", newest_id(&quorate).await?),
        };
        let restore = format!("RESTORE DATABASE {prefix}story {source} AS {prefix}restored");
        if self.must("restore of the database", &quorate, &restore).await?.is_none() {
            return Ok(());
        }
        let restored = connect(&self.servers.quorate[0], prefix, "restored").await?;
        self.same_rows("rows of the restored database", &restored, ALL).await?;
        self.consistency("result of CHECK TABLE in the restored database", &restored, STORED).await?;
        self.copy_tables(&restored).await?;
        quorate.rows(&format!("DROP DATABASE {prefix}restored WITH (FORCE)")).await?;
        Ok(())
    }

    /// Restores each table from the history, beside itself.
    async fn copy_tables(&mut self, quorate: &Connection) -> Result<(), StopReason> {
        let id = newest_id(quorate).await?;
        for (number, Relation { name, .. }) in self.relations(TABLES).await?.iter().enumerate() {
            let copy = format!("{}.copy{number}", name.split('.').next().unwrap_or_default());
            let restore = format!("RESTORE TABLE {name} AS OF SYSTEM TIME {id} AS copy{number}");
            if self.must("restore of a table", quorate, &restore).await?.is_some() {
                let rows = async |table| Answer::lines(lines_of(name, quorate.ask(&format!("TABLE {table}")).await));
                self.same("rows of a restored table", rows(name).await, rows(&copy).await)?;
            }
        }
        Ok(())
    }

    async fn undo(&mut self, sql: &str) -> Result<(), StopReason> {
        let quorate = self.observer.quorate.clone();
        let last_commit = async || quorate.column("SELECT quorate.last_commit_id()").await;
        let before = last_commit().await?;
        if quorate.ask(sql).await.state().is_none() && last_commit().await? != before {
            match quorate.ask("UNDO LAST TRANSACTION").await {
                done if done.state().is_none() => self.record.succeeded.push("UNDO LAST TRANSACTION".to_owned()),
                // Triggers may have reverted the change; the comparison of rows will show that.
                Answer::Failed { message, .. } if message.contains("changed no rows") => {}
                Answer::Failed { message, .. } if self.names_unvalidated(&message).await? => {
                    return Err(StopReason::Explained(explained::NOT_VALID.to_owned()));
                }
                refused => self.same("answer of UNDO", Answer::Done(0), refused)?,
            }
        }
        self.same_rows("rows after UNDO", &quorate, STORED).await
    }

    /// Whether a message names a constraint that the old rows need not meet.
    async fn names_unvalidated(&self, message: &str) -> Result<bool, String> {
        let names = self.observer.postgres.column("SELECT conname FROM pg_constraint WHERE NOT convalidated").await?;
        Ok(names.iter().any(|name| message.contains(&format!("constraint \"{name}\""))))
    }

    /// Drops and undrops Quorate's tables, with the statements `meanwhile` in between. PostgreSQL keeps its tables, so
    /// if the statements succeed there too, it has the expected rows. Quorate may refuse to undrop after a change, but
    /// must never bring back rows that break a rule.
    async fn undrop(&mut self, meanwhile: &str) -> Result<(), StopReason> {
        let quorate = self.observer.quorate.clone();
        let tables: Vec<String> = self.relations(TABLES).await?.into_iter().map(|table| table.name).collect();
        if tables.is_empty() {
            return Ok(());
        }
        let routines = async || quorate.column("SELECT count(*) FROM pg_proc WHERE oid >= 16384").await;
        let before = routines().await?;
        self.must("answer of DROP TABLE", &quorate, &format!("DROP TABLE {} CASCADE", tables.join(", "))).await?;
        let has_changed = !meanwhile.is_empty() && quorate.ask(meanwhile).await.state().is_none();
        let is_comparable = !has_changed || self.observer.postgres.ask(meanwhile).await.state().is_none();
        if has_changed {
            self.record.succeeded.push(meanwhile.to_owned());
        }
        let may_refuse = has_changed || routines().await? != before;
        let mut returned = TABLES.to_owned();
        for (table, refused) in self.undrop_in_any_order(tables).await? {
            returned.push_str(&format!(" AND oid <> '{table}'::regclass"));
            match refused.state() {
                Some(state) if may_refuse && begins(state, &["55", "23", "0A"]) => {
                    self.count(explained::CHANGED_WHILE_DROPPED)
                }
                _ => self.same("answer of UNDROP", Answer::Done(0), refused)?,
            }
        }
        if is_comparable {
            self.same_rows("rows after UNDROP", &quorate, &returned).await?;
        }
        self.consistency("result of CHECK TABLE after UNDROP", &quorate, &returned).await
    }

    /// Undrops tables in rounds until none returns, since a policy needs the tables that it reads. Returns the
    /// remaining ones with their errors.
    async fn undrop_in_any_order(&mut self, mut tables: Vec<String>) -> Result<Vec<(String, Answer)>, String> {
        loop {
            let mut left = Vec::new();
            for table in &tables {
                // Tables whose policies read each other return together.
                if !self.observer.quorate.column(&format!("SELECT to_regclass('{table}')")).await?.is_empty() {
                    continue;
                }
                let sql = format!("UNDROP TABLE {table}");
                match self.observer.quorate.ask(&sql).await {
                    done if done.state().is_none() => self.record.succeeded.push(sql),
                    refused => left.push((table.clone(), refused)),
                }
            }
            if left.len() == tables.len() {
                return Ok(left);
            }
            tables = left.into_iter().map(|(table, _)| table).collect();
        }
    }

    async fn reorder(&mut self, order: &str) -> Result<(), StopReason> {
        for Relation { name, .. } in self.relations(LEAVES).await? {
            let schema = name.split('.').next().unwrap_or_default();
            let sql = format!(
                "CREATE INDEX sorted ON {name} ({order}); CLUSTER {name} USING sorted; DROP INDEX {schema}.sorted"
            );
            // A table that cannot be sorted keeps its order, which can only leave a difference unexplained.
            self.observer.postgres.ask(&sql).await;
        }
        for pair in &self.sessions {
            pair.postgres.rows(PLANS_IN_STORED_ORDER).await?;
        }
        Ok(())
    }
}
