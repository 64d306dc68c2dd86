//! The feed of changes, read through any node while rows and tables change in every way.
//!
//! ```text
//!   follow    the next interval is applied to a copy (`copy.rs`), whose state after each commit is noted
//!   compare   some time later, each noted state must be that AS OF its ID; then the cursor moves past it
//!   reread    an earlier interval is the same as at first, or too old; never too old under a cursor
//! ```

mod backup;
mod copy;

pub use backup::BackupWorkload;

use self::copy::{ChangeEvent, RebuiltTables, TableContents};
use super::{Client, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Connection, Isolation, Target, TargetError};
use rand::RngExt;
use std::collections::BTreeMap;
use std::time::Duration;

const ITEMS: i64 = 16;
const TOO_OLD: &str = "72000";
const UNKNOWN: &str = "42704";
/// States that one step compares.
const COMPARED_STATES: usize = 10;
/// Bytes of each of three rows that together need more than one entry.
const LARGE: [u32; 2] = [350_000, 180_000];

/// The schema changes that clients try. Many fail, because they are already done or impossible.
const CHANGES: [&str; 14] = [
    "ALTER TABLE item ADD COLUMN size INT NOT NULL DEFAULT 7",
    "ALTER TABLE item DROP COLUMN size",
    "ALTER TABLE item ALTER COLUMN n TYPE BIGINT USING n + 1",
    "CREATE INDEX item_n ON item (n)",
    "DROP INDEX item_n",
    "TRUNCATE note",
    "ALTER TABLE note RENAME COLUMN n TO m",
    "ALTER TABLE note RENAME COLUMN m TO n",
    "CREATE TABLE spare AS SELECT id, n FROM item",
    "DROP TABLE spare",
    "DROP TABLE IF EXISTS spare, other",
    "UNDROP TABLE spare",
    "UNDROP TABLE spare",
    "ALTER TABLE spare RENAME TO other",
];

/// The workload.
#[derive(Default)]
pub struct ChangesWorkload {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    replica: RebuiltTables,
    /// The ends of the intervals that were applied, after the ID at which the feed began.
    ends: Vec<i64>,
    events: Vec<ChangeEvent>,
    /// States of the copy that are not compared yet.
    noted: BTreeMap<i64, TableContents>,
    /// For the names of prepared transactions and cursors.
    names: u64,
    found: Vec<String>,
}

impl State {
    fn position(&self) -> i64 {
        self.ends.last().copied().unwrap_or(0)
    }

    fn apply(&mut self, events: Vec<ChangeEvent>, upto: i64) {
        for commit in events.chunk_by(|one, next| one.id == next.id) {
            for event in commit {
                if !self.replica.apply(event) {
                    self.found
                        .push(format!("the feed gives {event:?}, which does not follow from what it gave before"));
                }
            }
            self.noted.insert(commit[0].id, self.replica.tables());
        }
        self.noted.insert(upto, self.replica.tables());
        self.events.extend(events);
        self.ends.push(upto);
    }
}

impl ChangesWorkload {
    fn name(&self) -> String {
        let mut state = self.state.lock();
        state.names += 1;
        format!("n{}", state.names)
    }

    /// Records a violation if a read under a cursor failed as too old, unless `is_held` says that the cursor has moved
    /// on.
    fn held<T>(&self, read: Result<T, TargetError>, is_held: impl Fn(&State) -> bool) -> Result<T, TargetError> {
        let mut state = self.state.lock();
        read.inspect_err(|error| {
            if error.sqlstate == TOO_OLD && is_held(&state) {
                state.found.push(format!("history under a cursor is gone: {error}"));
            }
        })
    }

    async fn follow(&self, connection: &mut dyn Connection) -> Result<(), TargetError> {
        let after = self.state.lock().position();
        let upto = connection.query(&format!("SELECT quorate.wait_for_changes({after}, '0')")).await?[0][0].int();
        let events = self.held(copy::events(connection, after, upto).await, |state| state.position() == after)?;
        let mut state = self.state.lock();
        if state.position() == after && upto > after {
            state.apply(events, upto);
        }
        Ok(())
    }

    /// Compares the oldest states, and moves the cursor to the last of them.
    async fn compare(&self, connection: &mut dyn Connection, most: usize) -> Result<(), TargetError> {
        let ids: Vec<i64> = self.state.lock().noted.keys().take(most).copied().collect();
        for id in &ids {
            let stored = self.held(copy::as_of(connection, *id).await, |state| state.noted.contains_key(id))?;
            let mut state = self.state.lock();
            if let Some(fed) = state.noted.remove(id).filter(|fed| *fed != stored) {
                state.found.push(format!("at {id} the feed has {fed:?}, but the tables had {stored:?}"));
            }
        }
        let Some(last) = ids.last() else { return Ok(()) };
        connection.query(&format!("SELECT quorate.advance_cursor('feed', {last})")).await.map(drop)
    }

    async fn reread(&self, client: &mut Client) -> Result<(), TargetError> {
        let ends = self.state.lock().ends.clone();
        let (after, upto) =
            (ends[client.rng.random_range(ends.len().saturating_sub(20)..ends.len())], ends[ends.len() - 1]);
        let cursor = client.rng.random_bool(0.3).then(|| self.name());
        if let Some(name) = &cursor {
            client.query(&format!("SELECT quorate.create_cursor('{name}', {after})")).await?;
        }
        let read = self.held(copy::events(client.sql()?, after, upto).await, |_| cursor.is_some());
        if let Ok(again) = &read {
            let mut state = self.state.lock();
            if !state.events.iter().filter(|event| after < event.id && event.id <= upto).eq(again) {
                state.found.push(format!("the changes of ({after}, {upto}] are others when they are read again"));
            }
        }
        if let Some(name) = &cursor {
            client.query(&format!("SELECT quorate.drop_cursor('{name}')")).await?;
        }
        read.map(drop)
    }

    /// Writes in several ranges, slowly, and sometimes by two phases.
    async fn write_several(&self, client: &mut Client) -> Result<(), TargetError> {
        let levels = [Isolation::Serializable, Isolation::RepeatableRead, Isolation::ReadCommitted];
        let level = levels[client.rng.random_range(0..levels.len())];
        client.begin(level).await?;
        for _ in 0..3 {
            let sql = write(client);
            client.query(&sql).await?;
        }
        if client.rng.random_bool(0.15) {
            let name = self.name();
            client.single(&format!("PREPARE TRANSACTION '{name}'")).await;
            tokio::time::sleep(Duration::from_millis(client.rng.random_range(0..600))).await;
            // Other clients wait for the prepared rows, so retry until the transaction is ended.
            loop {
                match client.query(&format!("COMMIT PREPARED '{name}'")).await {
                    Err(error) if error.sqlstate != UNKNOWN => client.reconnect().await,
                    _ => break,
                }
            }
            client.begin(level).await?;
        }
        Ok(())
    }
}

/// A statement that changes a few rows.
fn write(client: &mut Client) -> String {
    let (id, n) = (client.rng.random_range(0..ITEMS), client.rng.random_range(0..1_000));
    match client.rng.random_range(0..10) {
        0..4 => {
            format!("INSERT INTO item (id, n) VALUES ({id}, {n}) ON CONFLICT (id) DO UPDATE SET n = {n}, text = NULL")
        }
        4..6 => format!("DELETE FROM item WHERE id = {id}"),
        6 => format!("UPDATE item SET n = n + 1, text = NULL WHERE id % 5 = {}", id % 5),
        7 => format!("UPDATE item SET id = {} WHERE id = {id}", n % ITEMS),
        _ => format!("INSERT INTO note VALUES ({n})"),
    }
}

#[async_trait::async_trait]
impl Workload for ChangesWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        let first = connection.query("SELECT quorate.create_cursor('feed')").await?[0][0].int();
        self.state.lock().ends.push(first);
        connection.batch("CREATE TABLE item (id BIGINT PRIMARY KEY, n INT NOT NULL, text TEXT)").await?;
        connection.batch("CREATE TABLE note (n INT)").await?;
        connection.batch(&format!("INSERT INTO item SELECT id, 0 FROM generate_series(0, {}) id", ITEMS - 1)).await?;
        split_at(target, 0, "item", ITEMS / 2).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        let sql = match client.rng.random_range(0..100) {
            0..28 => write(client),
            28..38 => CHANGES[client.rng.random_range(0..CHANGES.len())].to_owned(),
            38..41 => "UNDO LAST TRANSACTION SKIP CHANGED".to_owned(),
            41..43 => {
                let (first, bytes) =
                    (client.rng.random_range(0..ITEMS), LARGE[client.rng.random_range(0..LARGE.len())]);
                let sql = format!(
                    "INSERT INTO item (id, n, text) SELECT id, 0, repeat('x', {bytes}) FROM generate_series({first}, {first} + 2) id \
                     ON CONFLICT (id) DO UPDATE SET text = excluded.text"
                );
                client.single(&sql).await;
                // Keep such large rows short-lived, since every state is compared.
                "UPDATE item SET text = NULL WHERE text IS NOT NULL".to_owned()
            }
            43..58 => {
                let done = self.write_several(client).await;
                client.end(done).await;
                return;
            }
            kind => {
                let work = async {
                    match kind {
                        58..82 => self.follow(client.sql()?).await,
                        82..94 => self.compare(client.sql()?, COMPARED_STATES).await,
                        _ => self.reread(client).await,
                    }
                };
                if let Err(error) = work.await {
                    client.failed(&error).await;
                }
                return;
            }
        };
        client.single(&sql).await;
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        split_at(target, node, "item", i64::try_from(at).unwrap_or(0) % ITEMS).await;
    }

    fn query(&self) -> &'static str {
        "SELECT id, n FROM item"
    }

    async fn wind_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        for gid in connection.query("SELECT gid FROM pg_prepared_xacts").await? {
            connection.batch(&format!("ROLLBACK PREPARED '{}'", gid[0].text())).await?;
        }
        Ok(())
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        self.follow(connection.as_mut()).await?;
        self.compare(connection.as_mut(), usize::MAX).await?;
        Ok(std::mem::take(&mut self.state.lock().found))
    }
}
