//! The check of logical replication: under the same random publications, both sides send the same messages in the same order.
//!
//! SQL leaves the order of a statement's rows open. So each statement that may write is followed by an insert into a table of marks,
//! and the messages between two marks are compared by row: only those with one key must keep their order.
//!
//! Quorate may send more only where the manual says that a schema change moves rows, and less only where a subscriber would
//! refuse a Truncate.

use super::connection::place;
use super::explained;
use super::player::{StopReason, StoryPlayer};
use super::step::begins;
use crate::differ::answer::Answer;
use crate::wire::FIRST_USER_OID;
use quorate_net::runtime::Runtime;
use quorate_pgclient::replication::{
    Change, Datum, Message, OldRow, Relation, ReplicaIdentity, Tuple, WalSenderMessage,
};
use quorate_pgclient::{Client, Config, ConnectionDefaults, TcpDialer};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;
use std::time::Duration;

/// The table of marks, which the author and the other checks pass over.
pub(super) const MARKS: &str = "stream_mark";

/// Longest wait for the last mark.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Statements that get no mark. The writes of a function in a query count as those of the next statement.
const UNMARKED: &[&str] = &["SELECT", "TABLE", "FETCH", "BEGIN", "SET TRANSACTION", "SET ROLE", "LOCK", "ROLLBACK"];

/// Parts of statements, with the kind of the messages that only Quorate sends for them.
const MOVES_ROWS: [(&str, char); 8] = [
    (" ALTER COLUMN ", 'U'),
    (" ADD COLUMN ", 'U'),
    (" ATTACH PARTITION ", 'I'),
    (" DETACH PARTITION ", 'D'),
    ("TRUNCATE ", 'D'),
    ("DROP TABLE ", 'D'),
    ("DROP SCHEMA ", 'D'),
    ("DROP OWNED ", 'D'),
];

/// PostgreSQL refuses to change the rows of these tables, where Quorate makes their identity FULL.
const WITHOUT_IDENTITY: &str = "SELECT oid::regclass FROM pg_class c \
    WHERE oid >= 16384 AND relkind IN ('r', 'p') AND relpersistence <> 't' AND relreplident <> 'f' AND NOT EXISTS \
    (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate \
     AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END)";

/// The tables that a publication can name. If `id` alone is the identity of a table and its partitions, another column follows.
const TABLES: &str = "SELECT oid::regclass, relkind, \
    (SELECT min(attname::text) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 1 AND NOT attisdropped AND attgenerated = '' \
     AND attname <> 'id' AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indkey::text = '1') \
     AND NOT EXISTS (SELECT FROM pg_class p WHERE relreplident <> 'd' AND (p.oid = c.oid OR pg_partition_root(p.oid) = c.oid))) \
    FROM pg_class c WHERE oid >= 16384 AND relkind IN ('r', 'p') AND relpersistence = 'p' AND NOT relispartition \
    AND relname <> 'stream_mark' ORDER BY oid";

/// The tables that a partitioned one refers to, directly or not. Without `publish_via_partition_root` a Truncate cannot name that
/// one, so Quorate sends deletes for these.
const REFERENCED: &str = "WITH RECURSIVE referenced (id) AS (\
    SELECT confrelid FROM pg_constraint JOIN pg_class c ON c.oid = conrelid WHERE contype = 'f' AND relkind = 'p' \
    UNION SELECT confrelid FROM pg_constraint JOIN referenced ON id = conrelid WHERE contype = 'f') \
    SELECT nspname || '.' || relname FROM referenced JOIN pg_class c ON c.oid = id JOIN pg_namespace n ON n.oid = relnamespace";

/// The slots of both sides, and the statements since they were made.
pub(super) struct ReplicationStreams {
    /// PostgreSQL's, then Quorate's.
    consumers: [Client; 2],
    slot: String,
    command: String,
    /// The answer to [`REFERENCED`] at each mark after a TRUNCATE.
    referenced: BTreeMap<usize, Vec<String>>,
    /// For each mark, the statements since the one before.
    marks: Vec<String>,
    /// The number of the story's successful statements that have a mark.
    marked: usize,
}

impl ReplicationStreams {
    /// Drops the slots, which would keep the story's database from being dropped.
    pub(super) async fn close(self) {
        for mut consumer in self.consumers {
            // The slot of a broken connection goes with its session.
            consumer.query(&format!("DROP_REPLICATION_SLOT {}", self.slot)).await.ok();
            consumer.close().await;
        }
    }
}

/// One change, or the end of a transaction.
#[derive(Clone, PartialEq, Eq)]
struct Line {
    /// Lines with different keys may come in any order.
    key: String,
    kind: char,
    text: String,
}

/// The lines before a mark.
#[derive(Default)]
struct Group {
    lines: Vec<Line>,
    mark: usize,
}

impl StoryPlayer<'_> {
    /// Compares the streams so far. If the argument is a seed, new ones begin under its publications.
    pub(super) async fn stream(&mut self, argument: &str) -> Result<(), StopReason> {
        let is_first = self.streams.is_none();
        self.mark(None).await?;
        if let Some(streams) = self.streams.take() {
            self.compare_streams(streams).await?;
        }
        let Ok(seed) = argument.parse() else { return Ok(()) };
        if is_first {
            self.on_both(&format!(
                "CREATE TABLE public.{MARKS} (number int PRIMARY KEY); GRANT INSERT ON public.{MARKS} TO PUBLIC; \
                 CREATE PUBLICATION stream_marks FOR TABLE public.{MARKS} WITH (publish = 'insert')"
            ))
            .await?;
        }
        self.give_identities().await?;
        let mut rng = StdRng::seed_from_u64(seed);
        let publications = publications(&self.observer.postgres.rows(TABLES).await?, &mut rng);
        self.on_both(&format!("DROP PUBLICATION IF EXISTS stream_0, stream_1; TRUNCATE public.{MARKS}")).await?;
        let mut names = "stream_marks".to_owned();
        for (number, publication) in publications.iter().enumerate() {
            self.on_both(&format!("CREATE PUBLICATION stream_{number} {publication}")).await?;
            names.push_str(&format!(",stream_{number}"));
        }
        let (version, is_binary) = (rng.random_range(1..=3), rng.random_ratio(1, 4));
        let slot = format!("{}{seed}", self.prefix);
        let command = format!(
            "START_REPLICATION SLOT {slot} LOGICAL 0/0 \
             (proto_version '{version}', publication_names '{names}', binary '{is_binary}')"
        );
        let node = &self.servers.quorate[rng.random_range(0..self.servers.quorate.len())];
        let open = async |server| open_slot(server, self.prefix, &slot).await;
        let consumers = [open(&self.servers.postgres).await?, open(node).await?];
        let marks = vec![publications.join("; ")];
        let (referenced, marked) = (BTreeMap::new(), self.record.succeeded.len());
        self.streams = Some(ReplicationStreams { consumers, slot, command, referenced, marks, marked });
        Ok(())
    }

    /// Follows a statement of a session that has succeeded.
    pub(super) async fn follow_in_stream(&mut self, session: usize, sql: &str) -> Result<(), StopReason> {
        if self.streams.is_some() && !begins(sql, UNMARKED) {
            self.mark(Some(session)).await?;
            if self.is_idle() && begins(sql, &["CREATE", "ALTER", "DROP", "COMMIT"]) {
                self.give_identities().await?;
            }
        }
        Ok(())
    }

    /// Ends the story if PostgreSQL has refused a write for the sake of a publication, which Quorate never does.
    pub(super) fn check_refusal(&self, expected: &Answer) -> Result<(), StopReason> {
        let refusals = ["cannot update table", "cannot delete from table"];
        if self.streams.is_some() && matches!(expected, Answer::Failed { message, .. } if begins(message, &refusals)) {
            return Err(StopReason::Explained(explained::NO_IDENTITY.to_owned()));
        }
        Ok(())
    }

    async fn mark(&mut self, session: Option<usize>) -> Result<(), StopReason> {
        let Some(streams) = &mut self.streams else { return Ok(()) };
        let sql = format!("INSERT INTO public.{MARKS} VALUES ({})", streams.marks.len());
        streams.marks.push(self.record.succeeded[streams.marked..].join("; "));
        streams.marked = self.record.succeeded.len();
        let pair = session.map_or(&self.observer, |session| &self.sessions[session]);
        let (expected, actual) = futures::join!(pair.postgres.ask(&sql), pair.quorate.ask(&sql));
        let mark = streams.marks.len() - 1;
        let names_partitions = streams.marks[0].contains("publish_via_partition_root = false");
        if names_partitions && streams.marks[mark].contains("TRUNCATE ") && expected.state().is_none() {
            streams.referenced.insert(mark, pair.postgres.column(REFERENCED).await?);
        }
        self.same("answer of a mark", expected, actual)
    }

    async fn give_identities(&mut self) -> Result<(), StopReason> {
        for table in self.observer.postgres.column(WITHOUT_IDENTITY).await? {
            self.on_both(&format!("ALTER TABLE {table} REPLICA IDENTITY FULL")).await?;
        }
        Ok(())
    }

    async fn on_both(&mut self, sql: &str) -> Result<(), StopReason> {
        let (expected, actual) = futures::join!(self.observer.postgres.rows(sql), self.observer.quorate.ask(sql));
        expected?;
        if actual.state().is_some() { self.same("answer of a publication", Answer::Done(0), actual) } else { Ok(()) }
    }

    async fn compare_streams(&mut self, mut streams: ReplicationStreams) -> Result<(), StopReason> {
        let (marks, [postgres, quorate]) = (std::mem::take(&mut streams.marks), &mut streams.consumers);
        let referenced = std::mem::take(&mut streams.referenced);
        let (command, last) = (&streams.command, marks.len() - 1);
        let (expected, actual) = futures::join!(read(postgres, command, last), read(quorate, command, last));
        streams.close().await;
        let (expected, actual) = match (expected?, actual) {
            (expected, Ok(actual)) => (expected, actual),
            (_, Err(message)) => {
                return self.same("stream", Answer::Done(0), Answer::Failed { state: "-".to_owned(), message });
            }
        };
        let order =
            |groups: &[Group]| Answer::lines([format!("{:?}", Vec::from_iter(groups.iter().map(|it| it.mark)))]);
        self.same("order of the marks", order(&expected), order(&actual))?;
        let (mut has_moved, mut has_spared) = (false, false);
        for (mut expected, mut actual) in expected.into_iter().zip(actual) {
            let (before, tables) =
                (expected.lines.len(), referenced.get(&expected.mark).map_or(&[][..], Vec::as_slice));
            let is_sent = |line: &Line| actual.lines.iter().any(|sent| sent.text == line.text);
            expected.lines.retain(|line| line.kind != 'T' || !tables.contains(&line.key) || is_sent(line));
            if expected.lines.len() < before {
                self.count(explained::DELETES_FOR_TRUNCATE);
                has_spared = true;
            }
            if has_spared && expected.lines.iter().any(|line| line.kind == 'C') {
                has_spared = false;
                drop_surplus(&mut expected.lines, &actual.lines, &[]);
            }
            let kinds = Vec::from_iter(MOVES_ROWS.iter().filter(|it| marks[actual.mark].contains(it.0)).map(|it| it.1));
            // The commit of moved rows may come many marks later.
            let commits = actual.lines.iter().any(|line| line.kind == 'C');
            if (has_moved || !kinds.is_empty()) && drop_surplus(&mut actual.lines, &expected.lines, &kinds) {
                self.count(explained::MOVED_ROWS);
                has_moved = true;
            }
            has_moved &= !commits;
            self.record.messages += expected.lines.len() as u64;
            let context = format!("{}, in the stream of {}", marks[expected.mark], marks[0]);
            self.agree(&context, "stream", by_row(expected.lines), by_row(actual.lines))?;
        }
        Ok(())
    }
}

/// One or two publications, each from the word after its name on.
fn publications(tables: &[Vec<Option<String>>], rng: &mut StdRng) -> Vec<String> {
    let via_root = rng.random_bool(0.5);
    let count = if rng.random_ratio(1, 4) { 2 } else { 1 };
    let mut one = || {
        let all = rng.random_bool(0.5);
        let actions = ["insert", "update", "delete", "truncate"].into_iter().filter(|_| all || rng.random_bool(0.6));
        let options =
            format!("publish = '{}', publish_via_partition_root = {via_root}", Vec::from_iter(actions).join(", "));
        let mut named = Vec::new();
        for table in tables {
            let [Some(name), Some(kind), column] = &table[..] else { continue };
            let column = column.as_ref().filter(|_| via_root || kind == "r");
            let list = column.filter(|_| count == 1 && rng.random_ratio(1, 3)).map(|column| format!(" (id, {column})"));
            let filter = ["id > 4", "id % 2 = 0", "id < 100"].get(rng.random_range(0..5)).filter(|_| column.is_some());
            let filter = filter.map(|filter| format!(" WHERE ({filter})"));
            named.push(format!("{name}{}{}", list.unwrap_or_default(), filter.unwrap_or_default()));
        }
        match rng.random_range(0..5) {
            0 => format!("FOR TABLES IN SCHEMA public WITH ({options})"),
            1..=3 if !named.is_empty() => format!("FOR TABLE {} WITH ({options})", named.join(", ")),
            _ => format!("FOR ALL TABLES WITH ({options})"),
        }
    };
    (0..count).map(|_| one()).collect()
}

/// A replication connection with a temporary slot.
async fn open_slot(server: &tokio_postgres::Config, prefix: &str, slot: &str) -> Result<Client, String> {
    let ((host, port), user) = (place(server)?, server.get_user().unwrap_or("postgres"));
    let address = format!("host={host} port={port} user={user} dbname={prefix}story sslmode=disable");
    let mut config =
        Config::parse(&address, ConnectionDefaults::POSTGRES, None)?.with_parameter("replication", "database");
    if let Some(password) = server.get_password() {
        config = config.with_password(password.to_vec());
    }
    let mut client = config.connect(&TcpDialer, &Runtime::real()).await.map_err(|error| error.to_string())?;
    let create = format!("CREATE_REPLICATION_SLOT {slot} TEMPORARY LOGICAL pgoutput NOEXPORT_SNAPSHOT");
    client.query(&create).await.map_err(|error| format!("{create}: {error}"))?;
    Ok(client)
}

/// The messages up to the mark `last`.
async fn read(client: &mut Client, command: &str, last: usize) -> Result<Vec<Group>, String> {
    client.copy_both(command).await.map_err(|error| error.to_string())?;
    let mut reader = Reader::default();
    let reading = async {
        while reader.groups.last().is_none_or(|group| group.mark != last) {
            let data = client.receive().await.map_err(|error| error.to_string())?.ok_or("the stream has ended")?;
            if let WalSenderMessage::Data { body, .. } =
                WalSenderMessage::decode(data).map_err(|error| error.to_string())?
            {
                reader.add(Message::decode(body).map_err(|error| error.to_string())?)?;
            }
        }
        client.end_copy().await.map_err(|error| error.to_string())
    };
    tokio::time::timeout(TIMEOUT, reading).await.map_err(|_| "the last mark does not come")??;
    Ok(reader.groups)
}

#[derive(Default)]
struct Reader {
    relations: BTreeMap<u32, Relation>,
    groups: Vec<Group>,
    open: Group,
    /// Whether the running transaction has changed another table than that of the marks.
    has_changes: bool,
}

impl Reader {
    fn add(&mut self, message: Message) -> Result<(), String> {
        match message {
            Message::Relation(relation) => drop(self.relations.insert(relation.id, with_identity(relation))),
            Message::Begin { .. } => self.has_changes = false,
            Message::Commit { .. } => {
                if self.has_changes {
                    self.open.lines.push(Line { key: "~".to_owned(), kind: 'C', text: "commit".to_owned() });
                }
            }
            Message::Change(change) => {
                for id in change.relations() {
                    let relation = self.relations.get(id).ok_or("a change names a table that was not described")?;
                    if relation.name != MARKS {
                        self.open.lines.push(line(relation, &change));
                        self.has_changes = true;
                    } else if let Change::Insert { new, .. } = &change {
                        self.open.mark = number(new).ok_or("a mark has no number")?;
                        self.groups.push(std::mem::take(&mut self.open));
                    }
                }
            }
            Message::Origin { .. } | Message::Type { .. } | Message::Logical { .. } => {}
        }
        Ok(())
    }
}

/// Quorate gives a table without an identity the identity FULL, where PostgreSQL sends only its inserts.
fn with_identity(mut relation: Relation) -> Relation {
    if !relation.columns.iter().any(|column| column.is_key) {
        relation.identity = ReplicaIdentity::Full;
        relation.columns.iter_mut().for_each(|column| column.is_key = true);
    }
    relation
}

fn number(mark: &Tuple) -> Option<usize> {
    match mark.first()? {
        Datum::Text(text) => std::str::from_utf8(text).ok()?.parse().ok(),
        Datum::Binary(bytes) => Some(u32::from_be_bytes(bytes[..].try_into().ok()?) as usize),
        Datum::Null | Datum::Unchanged => None,
    }
}

fn line(relation: &Relation, change: &Change) -> Line {
    let table = format!("{}.{}", relation.schema, relation.name);
    let (kind, old, new) = match change {
        Change::Insert { new, .. } => ('I', None, Some(new)),
        Change::Update { old, new, .. } => ('U', old.as_ref(), Some(new)),
        Change::Delete { old, .. } => ('D', Some(old), None),
        Change::Truncate { .. } => return Line { text: format!("T {table}"), key: table, kind: 'T' },
    };
    let mut text = format!("{kind} {table} identity {}", char::from(relation.identity as u8));
    for (label, tuple) in [(old.map_or("", label_of), old.map(OldRow::tuple)), ("new", new)] {
        text.extend(tuple.map(|tuple| format!(" {label}{}", shown(relation, tuple, false))));
    }
    let key = match (relation.identity, old.map(OldRow::tuple).or(new)) {
        (ReplicaIdentity::Default | ReplicaIdentity::Index, Some(row)) => {
            format!("{table}{}", shown(relation, row, true))
        }
        _ => text.clone(),
    };
    Line { key, kind, text }
}

fn label_of(old: &OldRow) -> &'static str {
    if matches!(old, OldRow::Key(_)) { "key" } else { "old" }
}

/// The values of a row with their columns. Sequences have other gaps on each side, and users' types other OIDs.
fn shown(relation: &Relation, row: &Tuple, only_key: bool) -> String {
    let mut text = String::new();
    for (column, datum) in relation.columns.iter().zip(row).filter(|(column, _)| column.is_key || !only_key) {
        let ty = if column.type_id < FIRST_USER_OID { column.type_id } else { 0 };
        let value = match datum {
            Datum::Null => "NULL".to_owned(),
            Datum::Unchanged => "unchanged".to_owned(),
            _ if column.name == "serial_number" => "a number".to_owned(),
            Datum::Text(text) => format!("'{}'", String::from_utf8_lossy(text)),
            Datum::Binary(bytes) if ty == 0 => format!("{} bytes", bytes.len()),
            Datum::Binary(bytes) => format!("{bytes:x}"),
        };
        let key = if column.is_key { "*" } else { "" };
        text.push_str(&format!(" {key}{}:{ty}/{}={value}", column.name, column.modifier));
    }
    text
}

/// Drops the lines of these kinds that PostgreSQL lacks, with the commits that only they cause. Returns whether there were any.
fn drop_surplus(actual: &mut Vec<Line>, expected: &[Line], kinds: &[char]) -> bool {
    let (mut left, before) = (BTreeMap::<&str, usize>::new(), actual.len());
    expected.iter().for_each(|line| *left.entry(&line.text).or_default() += 1);
    actual.retain(|line| match left.get_mut(line.text.as_str()) {
        Some(count @ 1..) => {
            *count -= 1;
            true
        }
        _ => line.kind != 'C' && !kinds.contains(&line.kind),
    });
    actual.len() < before
}

/// The lines as an answer in which each has its place among those of its key.
fn by_row(lines: Vec<Line>) -> Answer {
    let mut counts = BTreeMap::<String, usize>::new();
    Answer::lines(lines.into_iter().map(|line| {
        let place = counts.entry(line.key).or_default();
        *place += 1;
        format!("#{place} {}", line.text)
    }))
}
