//! A subscription of one database to another of the same cluster, so that faults strike the sender and the applier alike.
//!
//! A client creates it while the others write. Whatever a reader of the copy sees must consist of whole transactions,
//! each applied once: the rows of `entry` have no key, so a repeated one would stay. It must never stop, and in the end
//! both sides must be equal.
//!
//! Only the inserts of `outbox` are published. A transaction posts three events there under falling keys, deletes some again,
//! and leaves a receipt. The copy must get just these three for each receipt, in their order.

use super::{Client, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Connection, Isolation, Target, TargetError};
use rand::RngExt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

const ACCOUNTS: i64 = 12;
const ITEMS: i64 = 400;
const COPY: &str = "copy";
/// The nodes that a world may come to have.
const SOURCE: &str = "host=n1,n2,n3,n4,n5,n6,n7 user=root dbname=postgres connect_timeout=5";
/// How often the end waits a second for the copy.
const TIMEOUT_SECONDS: usize = 200;

const SCHEMA: &str = "
    CREATE TABLE account (id BIGINT PRIMARY KEY, balance BIGINT NOT NULL, seat BIGINT UNIQUE);
    CREATE TABLE entry (account BIGINT, amount BIGINT);
    CREATE TABLE item (id BIGINT, shelf INT, label TEXT, PRIMARY KEY (id, shelf)) PARTITION BY LIST (shelf);
    CREATE TABLE item_0 PARTITION OF item FOR VALUES IN (0);
    CREATE TABLE item_1 PARTITION OF item FOR VALUES IN (1);
    CREATE TABLE draft (n BIGINT);
    CREATE TABLE outbox (post BIGINT, event INT, PRIMARY KEY (post, event));
    CREATE TABLE receipt (post BIGINT PRIMARY KEY)";
const TABLES: [&str; 5] = ["account", "entry", "item", "draft", "receipt"];

/// Counts that are 0 in any state of one table, which is empty until it is copied.
const WITHIN_TABLES: &str = "SELECT (SELECT coalesce(sum(balance), 0)::bigint FROM account), \
    (SELECT coalesce(sum(amount), 0)::bigint FROM entry), (SELECT count(*) % 3 FROM draft)";
/// A count that is 0 once the stream has passed the snapshots of all tables.
const BETWEEN_TABLES: &str =
    "SELECT count(*) FROM account WHERE balance <> (SELECT coalesce(sum(amount), 0) FROM entry WHERE account = id)";
/// The posts whose events the copy has not got as they were written.
const BROKEN_POSTS: &str = "SELECT post, coalesce(events, '') FROM receipt FULL JOIN \
    (SELECT post, string_agg(event::text, '' ORDER BY arrival) AS events FROM outbox GROUP BY post) got USING (post) \
    WHERE receipt.post IS NULL OR events IS DISTINCT FROM '321' LIMIT 1";
const STATE: &str = "SELECT state, coalesce(error, ''), \
    coalesce(applied_lsn >= (SELECT max(copied_lsn) FROM quorate.subscription_tables), false)::int FROM quorate.subscriptions";

/// The workload.
#[derive(Default)]
pub struct SubscriptionWorkload {
    /// Attempts to create it. One that fails may leave its slot, so each has another.
    attempts: AtomicU64,
    /// Whether all tables are copied, so that each later post comes through the stream.
    is_streaming: AtomicBool,
    posts: AtomicU64,
    found: Mutex<Vec<String>>,
}

/// The statements of a post.
fn post(client: &mut Client, post: u64) -> Vec<String> {
    let kept = client.rng.random_range(0..4);
    vec![
        format!("INSERT INTO outbox VALUES ({post}, 3), ({post}, 2)"),
        "SAVEPOINT attempt".to_owned(),
        format!("INSERT INTO outbox VALUES ({post}, 9)"),
        "ROLLBACK TO attempt".to_owned(),
        format!("INSERT INTO receipt VALUES ({post})"),
        format!("INSERT INTO outbox VALUES ({post}, 1)"),
        format!("DELETE FROM outbox WHERE post = {post} AND event > {kept}"),
    ]
}

/// Statements that belong together.
fn action(client: &mut Client) -> Vec<String> {
    let rng = &mut client.rng;
    let (from, step, amount) = (rng.random_range(0..ACCOUNTS), rng.random_range(1..ACCOUNTS), rng.random_range(1..4));
    let (to, item) = ((from + step) % ACCOUNTS, rng.random_range(0..ITEMS));
    let near = format!("id BETWEEN {item} AND {item} + {}", [0, 3, 60][rng.random_range(0..3)]);
    match rng.random_range(0..16) {
        0..7 => vec![
            format!("UPDATE account SET balance = balance - {amount} WHERE id = {from}"),
            format!("UPDATE account SET balance = balance + {amount} WHERE id = {to}"),
            format!("INSERT INTO entry VALUES ({from}, -{amount}), ({to}, {amount})"),
        ],
        // Equal rows without a key go.
        7 => vec![format!(
            "WITH old AS (DELETE FROM entry WHERE account = {from} RETURNING amount) \
             INSERT INTO entry SELECT {from}, coalesce(sum(amount), 0) FROM old"
        )],
        // Two rows exchange a unique value.
        8 => vec![format!(
            "UPDATE account a SET seat = b.seat FROM account b WHERE (a.id, b.id) IN (({from}, {to}), ({to}, {from}))"
        )],
        9 => vec![
            format!("UPDATE account SET seat = -1 - seat WHERE id IN ({from}, {to})"),
            format!(
                "UPDATE account a SET seat = -1 - b.seat FROM account b WHERE a.seat < 0 AND b.seat < 0 AND a.id <> b.id"
            ),
        ],
        10 | 11 => vec![
            format!("DELETE FROM item WHERE {near}"),
            format!(
                "INSERT INTO item SELECT id, id % 2, repeat('x', {step}) FROM generate_series(0, {ITEMS}) id WHERE {near}"
            ),
        ],
        12 => vec![format!("UPDATE item SET shelf = 1 - shelf, label = label || '.' WHERE {near}")],
        13 => vec![format!("DELETE FROM item WHERE {near}")],
        14 if amount == 1 => vec!["TRUNCATE draft".to_owned(), format!("INSERT INTO draft VALUES (1), (1), ({item})")],
        _ => vec![format!("INSERT INTO draft VALUES ({from}), ({to}), ({item})")],
    }
}

impl SubscriptionWorkload {
    /// Creates the subscription if there is none, and otherwise checks it and the copy. Returns whether it is streaming.
    async fn tend(&self, copy: &mut dyn Connection) -> Result<bool, TargetError> {
        let Some(row) = copy.query(STATE).await?.pop() else {
            let slot = self.attempts.fetch_add(1, Ordering::Relaxed);
            let create =
                format!("CREATE SUBSCRIPTION s CONNECTION '{SOURCE}' PUBLICATION p, events WITH (slot_name = s{slot})");
            return copy.batch(&create).await.map(|()| false);
        };
        if row[0].text() == "stopped" {
            self.note(format!("the subscription has stopped: {}", row[1].text()));
        }
        let has_passed = row[2].int() == 1;
        for query in [WITHIN_TABLES, BETWEEN_TABLES].into_iter().take(1 + usize::from(has_passed)) {
            let counts = copy.query(query).await?.concat();
            if counts.iter().any(|count| count.int() != 0) {
                self.note(format!("the copy has part of a transaction, or one twice: {counts:?} from {query}"));
            }
        }
        if let Some(broken) = copy.query(BROKEN_POSTS).await?.pop() {
            self.note(format!("the copy has the events '{}' of post {}", broken[1].text(), broken[0].int()));
        }
        self.is_streaming.fetch_or(has_passed, Ordering::Relaxed);
        Ok(has_passed)
    }

    /// Whether the copy has all that is committed.
    async fn has_caught_up(&self, target: &dyn Target, end: &str) -> Result<bool, TargetError> {
        let mut copy = target.connect_to(0, COPY).await?;
        let reached = format!("SELECT 1 FROM quorate.subscriptions WHERE applied_lsn >= '{end}'");
        Ok(self.tend(copy.as_mut()).await? && !copy.query(&reached).await?.is_empty())
    }

    fn note(&self, finding: String) {
        let mut found = self.found.lock();
        if found.len() < 3 && !found.contains(&finding) {
            found.push(finding);
        }
    }
}

#[async_trait::async_trait]
impl Workload for SubscriptionWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut source = target.connect(0).await?;
        source.batch(&format!("CREATE DATABASE {COPY}")).await?;
        let numbered = format!("{SCHEMA}; ALTER TABLE outbox ADD arrival BIGSERIAL");
        target.connect_to(0, COPY).await?.batch(&numbered).await?;
        source.batch(SCHEMA).await?;
        let fill = format!(
            "INSERT INTO account SELECT id, 0, id FROM generate_series(0, {ACCOUNTS} - 1) id;
             INSERT INTO item SELECT id, id % 2, 'first' FROM generate_series(0, {ITEMS}, 2) id;
             CREATE PUBLICATION p FOR TABLE {};
             CREATE PUBLICATION events FOR TABLE outbox WITH (publish = 'insert')",
            TABLES.join(", ")
        );
        source.batch(&fill).await?;
        split_at(target, 0, "account", ACCOUNTS / 2).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        if client.rng.random_ratio(1, 6) {
            // Faults may fail any of it; the next client tries again.
            if let Ok(mut copy) = client.connect_to(COPY).await {
                drop(self.tend(copy.as_mut()).await);
            }
            return;
        }
        let mut statements = action(client);
        if self.is_streaming.load(Ordering::Relaxed) && client.rng.random_ratio(1, 3) {
            statements.extend(post(client, self.posts.fetch_add(1, Ordering::Relaxed)));
        }
        let mut done = client.begin(Isolation::Serializable).await;
        for statement in statements {
            if done.is_ok() {
                done = client.query(&statement).await.map(drop);
            }
        }
        client.end(done).await;
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let database = if at.is_multiple_of(3) { "postgres" } else { COPY };
        let (table, key) = match at % 6 {
            0 => ("outbox", format!("{}, 2", self.posts.load(Ordering::Relaxed))),
            _ => ("account", (at / 3 % ACCOUNTS as u64).to_string()),
        };
        if let Ok(mut connection) = target.connect_to(node, database).await {
            // A split only serves as a fault here.
            drop(connection.batch(&format!("ALTER TABLE {table} SPLIT AT VALUES ({key})")).await);
        }
    }

    fn query(&self) -> &'static str {
        "SELECT id, balance FROM account"
    }

    /// Waits for the copy, and ends the subscription, whose job would keep ranges awake.
    async fn wind_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let end = target.connect(0).await?.query("SELECT pg_current_wal_lsn()::text").await?.concat();
        let mut last = Ok(false);
        for _ in 0..TIMEOUT_SECONDS {
            last = self.has_caught_up(target, end[0].text()).await;
            if matches!(last, Ok(true)) || !self.found.lock().is_empty() {
                break;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        let mut copy = target.connect_to(0, COPY).await?;
        if !matches!(last, Ok(true)) {
            self.note(format!("the copy does not catch up: {last:?}, {:?}", copy.query(STATE).await?));
        }
        // Without its slot, since the connection that would drop it may be one that breaks.
        for statement in
            ["ALTER SUBSCRIPTION s DISABLE", "ALTER SUBSCRIPTION s SET (slot_name = NONE)", "DROP SUBSCRIPTION s"]
        {
            copy.batch(statement).await?;
        }
        Ok(())
    }

    fn has_jobs(&self) -> bool {
        true
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let (mut source, mut copy) = (target.connect(0).await?, target.connect_to(0, COPY).await?);
        let mut found = self.found.lock().clone();
        for table in TABLES {
            let query = format!("SELECT coalesce(string_agg(t::text, ' ' ORDER BY t::text), '') FROM {table} t");
            let (wanted, copied) = (source.query(&query).await?.concat(), copy.query(&query).await?.concat());
            if wanted[0].text() != copied[0].text() {
                found.push(format!("{table} has {}, and its copy {}", wanted[0].text(), copied[0].text()));
            }
        }
        Ok(found)
    }
}
