//! The workload of the feed, beside a continuous backup: a table that is restored to any ID equals the table AS OF that
//! ID.
//!
//! The expected states are those that the feed has noted, which the workload of the feed compares with AS OF. Restored
//! tables are ordinary tables, so the feed and the backup follow them too.

use super::copy::{self, TableContents};
use super::{ChangesWorkload, Client, Workload};
use crate::workload::is_unexplained;
use parking_lot::Mutex;
use quorate_bench::target::{Connection, Target, TargetError};
use rand::RngExt;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const NO_TABLE: &str = "42P01";
/// SQLSTATEs that must not occur: a damaged or missing object, a moment that the store lacks, an index that cannot be
/// built, an internal error.
const NEVER: [&str; 4] = ["XX001", "42704", "23505", "XX000"];
const TABLES: [&str; 5] = ["item", "note", "spare", "other", "ticket"];
/// Each ticket is the last value of a block of the sequence, which is taken after the row's commit ID is drawn.
const TICKET: &str = "INSERT INTO ticket SELECT max(nextval('ticket_id_seq')) FROM generate_series(1, 64)";
/// The newest changes that are restored at the end.
const LAST_RESTORED: usize = 8;

/// The workload.
pub struct BackupWorkload {
    changes: ChangesWorkload,
    folder: PathBuf,
    states: Mutex<BTreeMap<i64, TableContents>>,
}

impl Default for BackupWorkload {
    /// The path is part of messages between nodes, and so of the trace. It therefore has a fixed length, and
    /// consecutive runs get the same one.
    fn default() -> BackupWorkload {
        let memory = Path::new("/dev/shm");
        let parent = if memory.is_dir() { memory.to_owned() } else { std::env::temp_dir() };
        let mut folders = (0..10_000).map(|number| parent.join(format!("quorate-simulated-{number:04}")));
        let folder = folders.find(|folder| std::fs::create_dir(folder).is_ok()).unwrap_or_default();
        BackupWorkload { changes: ChangesWorkload::default(), folder, states: Mutex::default() }
    }
}

impl Drop for BackupWorkload {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.folder));
    }
}

impl BackupWorkload {
    fn found(&self, finding: String) {
        self.changes.state.lock().found.push(finding);
    }

    fn remember(&self) {
        let mut states = self.states.lock();
        for (id, tables) in &self.changes.state.lock().noted {
            states.entry(*id).or_insert_with(|| tables.clone());
        }
    }

    /// The first and last ID of each interval that the store can restore.
    async fn windows(connection: &mut dyn Connection) -> Result<Vec<(i64, i64)>, TargetError> {
        Ok(connection.query("SHOW BACKUPS IN s").await?.iter().map(|row| (row[1].int(), row[3].int())).collect())
    }

    /// The IDs in the store at which a table has changed, come or gone, each with that table; the newest last.
    fn changed(&self, windows: &[(i64, i64)]) -> Vec<(i64, &'static str)> {
        let (states, mut changed) = (self.states.lock(), Vec::new());
        for (before, (id, after)) in states.values().zip(states.iter().skip(1)) {
            if windows.iter().any(|(first, last)| (first..=last).contains(&id)) {
                changed.extend(TABLES.into_iter().filter(|it| before.get(*it) != after.get(*it)).map(|it| (*id, it)));
            }
        }
        changed
    }

    async fn restore(&self, connection: &mut dyn Connection, id: i64, table: &str) -> Result<(), TargetError> {
        let (name, expected) = (self.changes.name(), self.states.lock()[&id].get(table).cloned());
        let restored =
            match connection.query(&format!("RESTORE TABLE {table} FROM s AS OF SYSTEM TIME {id} AS {name}")).await {
                Ok(_) => Some(copy::rows(connection, &name).await?),
                Err(error) if error.sqlstate == NO_TABLE => None,
                Err(error) => {
                    if NEVER.contains(&error.sqlstate.as_str()) {
                        self.found(format!("{table} cannot be restored as of {id}: {error}"));
                    }
                    return Err(error);
                }
            };
        if restored != expected {
            self.found(format!("{table} is restored as of {id} with {restored:?}, but it had {expected:?}"));
        }
        if restored.is_none() {
            return Ok(());
        }
        if table == "ticket" {
            let sql = format!("SELECT count(*) FROM {name} WHERE id >= (SELECT nextval('{name}_id_seq'))");
            if connection.query(&sql).await?[0][0].int() > 0 {
                self.found(format!("the sequence that is restored as of {id} gives a value that a row has"));
            }
        }
        self.check_table(connection, &name).await?;
        connection.batch(&format!("DROP TABLE {name}")).await
    }

    async fn check_table(&self, connection: &mut dyn Connection, name: &str) -> Result<(), TargetError> {
        for row in connection.query(&format!("CHECK TABLE {name}")).await? {
            if is_unexplained(&row) {
                self.found(format!("CHECK TABLE {name} finds {row:?}"));
            }
        }
        Ok(())
    }

    async fn restore_any(&self, client: &mut Client) -> Result<(), TargetError> {
        let changed = self.changed(&BackupWorkload::windows(client.sql()?).await?);
        let Some((id, table)) = changed.get(client.rng.random_range(0..changed.len().max(1))) else { return Ok(()) };
        self.restore(client.sql()?, *id, table).await
    }
}

#[async_trait::async_trait]
impl Workload for BackupWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        self.changes.set_up(target).await?;
        let mut connection = target.connect(0).await?;
        connection.batch("CREATE TABLE ticket (id BIGSERIAL PRIMARY KEY)").await?;
        connection.batch(&format!("CREATE BACKUP STORE s URL '{}' SHARED", self.folder.display())).await?;
        connection.query("BACKUP INTO s EVERY '1s'").await.map(drop)
    }

    async fn step(&self, client: &mut Client) {
        let done = match client.rng.random_range(0..100) {
            0..5 => self.restore_any(client).await,
            5..12 => client.query(TICKET).await.map(drop),
            12..14 => client.query("BACKUP INTO s").await.map(drop),
            14 => client.query("BACKUP INTO s EVERY '1s'").await.map(drop),
            15 => async { self.check_table(client.sql()?, "item").await }.await,
            _ => {
                self.changes.step(client).await;
                return self.remember();
            }
        };
        if let Err(error) = done {
            client.failed(&error).await;
        }
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        self.changes.split(target, node, at).await;
    }

    fn query(&self) -> &'static str {
        self.changes.query()
    }

    async fn wind_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        self.changes.wind_up(target).await?;
        let mut connection = target.connect(0).await?;
        self.changes.follow(connection.as_mut()).await?;
        self.remember();
        connection.query("BACKUP INTO s").await?;
        for job in connection.query("SELECT job_id FROM quorate.jobs WHERE job_id IS NOT NULL").await? {
            match connection.batch(&format!("CANCEL JOB {}", job[0].int())).await {
                Err(error) if error.sqlstate != super::UNKNOWN => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    fn has_jobs(&self) -> bool {
        true
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        let windows = BackupWorkload::windows(connection.as_mut()).await?;
        if windows.windows(2).any(|pair| pair[0].1 < pair[1].0) {
            let listed = connection.query("SHOW BACKUPS IN s").await?;
            self.found(format!("the continuous backup has a gap: {listed:?}"));
        }
        connection.query("VERIFY BACKUPS IN s").await?;
        for (id, table) in self.changed(&windows).into_iter().rev().take(LAST_RESTORED) {
            self.restore(connection.as_mut(), id, table).await?;
        }
        self.changes.check(target).await
    }
}
