//! Logical replication as a consumer sees it. `tests/tests/sessions/publications.rs` has the order of operations, and
//! `tests/clients/subscriber/` a real consumer.

use super::*;
use quorate_net::Runtime;
use quorate_pgclient::replication::{Change, Datum, Lsn, Message, StandbyStatus, Tuple, WalSenderMessage};
use quorate_pgclient::{Config, ConnectionDefaults, TcpDialer};

/// A replication connection.
struct Consumer(quorate_pgclient::Client);

impl Consumer {
    async fn of(server: &Server, user: &str) -> Result<Consumer, String> {
        let text = format!("host=127.0.0.1 port={} user={user} dbname=postgres sslmode=disable", server.port());
        let config =
            Config::parse(&text, ConnectionDefaults::POSTGRES, None).unwrap().with_parameter("replication", "database");
        config.connect(&TcpDialer, &Runtime::real()).await.map(Consumer).map_err(|error| error.sqlstate)
    }

    async fn start(&mut self, from: Lsn) -> Result<(), String> {
        let command = format!("START_REPLICATION SLOT s LOGICAL {from} (proto_version '1', publication_names 'p')");
        self.0.copy_both(&command).await.map_err(|error| error.sqlstate)
    }

    /// The changes of the next transaction, and the positions of its messages.
    async fn transaction(&mut self) -> Result<(String, Vec<Lsn>), String> {
        self.transaction_before(Lsn(u64::MAX)).await.map(Option::unwrap)
    }

    /// Like [`Consumer::transaction`], but `None` once a keepalive has reached `end`.
    async fn transaction_before(&mut self, end: Lsn) -> Result<Option<(String, Vec<Lsn>)>, String> {
        let (mut changes, mut positions) = (Vec::new(), Vec::new());
        loop {
            let data = self.0.receive().await.map_err(|error| error.sqlstate)?.unwrap();
            let (start, body) = match WalSenderMessage::decode(data).unwrap() {
                WalSenderMessage::Data { start, body, .. } => (start, body),
                WalSenderMessage::Keepalive { sent, .. } if sent >= end => return Ok(None),
                WalSenderMessage::Keepalive { .. } => continue,
            };
            positions.extend((start != Lsn(0)).then_some(start));
            match Message::decode(body).unwrap() {
                Message::Commit { .. } => return Ok(Some((changes.join(" "), positions))),
                Message::Change(Change::Insert { new, .. }) => changes.push(format!("+{}", shown(&new))),
                Message::Change(Change::Update { new, .. }) => changes.push(format!("={}", shown(&new))),
                Message::Change(Change::Delete { old, .. }) => changes.push(format!("-{}", shown(old.tuple()))),
                Message::Change(Change::Truncate { relations, .. }) => changes.push(format!("T{}", relations.len())),
                _ => {}
            }
        }
    }

    async fn confirm(&mut self, flushed: Lsn) {
        let mut bytes = Vec::new();
        StandbyStatus { flushed, ..StandbyStatus::default() }.encode(&mut bytes);
        self.0.send(&bytes).await.unwrap();
    }
}

fn shown(tuple: &Tuple) -> String {
    let text = |datum: &Datum| match datum {
        Datum::Text(text) => Some(String::from_utf8(text.to_vec()).unwrap()),
        _ => None,
    };
    tuple.iter().filter_map(text).collect::<Vec<_>>().join(",")
}

async fn newest_position(client: &Client) -> Lsn {
    client.query_one("SELECT pg_current_wal_lsn()::text", &[]).await.unwrap().get::<_, &str>(0).parse().unwrap()
}

/// A server with the slot `s`, which begins behind `schema`.
async fn publishing(schema: &str) -> (Server, Client) {
    let server = Server::start().await;
    let client = server.connect().await;
    client.batch_execute(schema).await.unwrap();
    client.batch_execute("SELECT pg_create_logical_replication_slot('s', 'pgoutput')").await.unwrap();
    (server, client)
}

/// Runs each text as a transaction, and compares the stream with the changes beside it. Empty changes stand for no transaction.
async fn expect(schema: &str, steps: &[(&str, &str)]) {
    let (server, client) = publishing(schema).await;
    for (text, _) in steps {
        client.batch_execute(text).await.unwrap();
    }
    let end = newest_position(&client).await;
    let mut consumer = Consumer::of(&server, "root").await.unwrap();
    consumer.start(Lsn(0)).await.unwrap();
    for (text, changes) in steps.iter().filter(|(_, changes)| !changes.is_empty()) {
        assert_eq!(
            consumer.transaction_before(end).await.unwrap().map(|sent| sent.0).as_deref(),
            Some(*changes),
            "{text}"
        );
    }
    assert_eq!(consumer.transaction_before(end).await.unwrap(), None);
    server.stop().await;
}

#[tokio::test]
async fn changes_come_in_an_order_that_unique_indexes_allow() {
    let schema = "CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE); CREATE PUBLICATION p FOR TABLE t WHERE (id < 9)";
    let steps = [
        ("INSERT INTO t VALUES (2, 2), (3, 3), (4, 4), (9, 9)", "+2,2 +3,3 +4,4"),
        ("DELETE FROM t WHERE id = 4; UPDATE t SET u = 4 WHERE id = 3; INSERT INTO t VALUES (1, 3)", "-4 =3,4 +1,3"),
        ("UPDATE t SET u = u + 10", "=1,13 =2,12 =3,14"),
        ("UPDATE t SET u = 25 - u WHERE id < 3", "-1 =2,13 +1,12"),
        ("UPDATE t SET u = 0 WHERE id = 9", ""),
        ("UPDATE t SET id = 8 WHERE id = 9", "+8,0"),
    ];
    expect(schema, &steps).await;
}

#[tokio::test]
async fn an_update_across_a_filter_is_an_insert_or_a_delete() {
    let schema = "CREATE TABLE t (id int PRIMARY KEY, n int, secret text); CREATE UNIQUE INDEX both_key ON t (id, n);
        ALTER TABLE t ALTER n SET NOT NULL; ALTER TABLE t REPLICA IDENTITY USING INDEX both_key;
        CREATE PUBLICATION p FOR TABLE t (id, n) WHERE (n > 0)";
    let steps = [
        ("INSERT INTO t VALUES (1, 1, 'a'), (2, -1, 'b')", "+1,1"),
        ("UPDATE t SET n = -n", "-1,1 +2,1"),
        ("ALTER PUBLICATION p SET TABLE t; ALTER PUBLICATION p SET (publish = 'delete')", ""),
        ("UPDATE t SET n = 5 WHERE id = 2; DELETE FROM t WHERE id = 1", "-1,-1"),
    ];
    expect(schema, &steps).await;
}

#[tokio::test]
async fn rows_that_a_schema_change_moves_are_sent() {
    let schema =
        "CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE one PARTITION OF t FOR VALUES IN (1);
        CREATE TABLE two PARTITION OF t FOR VALUES IN (2); CREATE TABLE up (id int PRIMARY KEY, n int);
        CREATE TABLE down (id int PRIMARY KEY REFERENCES up);
        CREATE PUBLICATION p FOR TABLE t, up, down WITH (publish_via_partition_root)";
    let steps = [
        ("INSERT INTO t VALUES (1), (2); INSERT INTO up VALUES (7, 1)", "+1 +2 +7,1"),
        ("ALTER TABLE t DETACH PARTITION two", "-2"),
        ("ALTER TABLE t ATTACH PARTITION two FOR VALUES IN (2)", "+2"),
        ("TRUNCATE one", "-1"),
        ("TRUNCATE t; INSERT INTO t VALUES (1)", "T1 +1"),
        ("ALTER TABLE up ALTER n TYPE text USING n + 1", "=7,2"),
        ("TRUNCATE up, down; INSERT INTO up VALUES (8)", "T2 +8"),
        ("DROP TABLE down; ALTER TABLE up ALTER n TYPE int USING 3", "=8,3"),
        ("ALTER TABLE up ALTER id TYPE bigint USING id * 10", "=80,3"),
    ];
    expect(schema, &steps).await;
}

#[tokio::test]
async fn a_truncate_names_each_published_referrer_or_is_sent_as_deletes() {
    let schema = |published: &str| {
        format!(
            "CREATE TABLE up (id int PRIMARY KEY); INSERT INTO up VALUES (1);
            CREATE TABLE down (id int PRIMARY KEY REFERENCES up) PARTITION BY LIST (id);
            CREATE PUBLICATION p FOR TABLE {published}"
        )
    };
    let partition = "CREATE TABLE one PARTITION OF down FOR VALUES IN (1); TRUNCATE up CASCADE";
    let steps =
        |[up, down, both]: [&'static str; 3]| [("TRUNCATE up CASCADE", up), ("TRUNCATE down", down), (partition, both)];
    expect(&schema("up"), &steps(["T1", "", "T1"])).await;
    expect(&schema("up, down WITH (publish_via_partition_root)"), &steps(["T2", "T1", "T2"])).await;
    // PostgreSQL sends a Truncate without `down` here, which its own subscriber refuses.
    expect(&schema("up, down"), &steps(["-1", "", "T1"])).await;
}

#[tokio::test]
async fn single_operations_on_a_tenants_table_without_a_key_are_sent() {
    let schema = "CREATE TABLE t (tenant int, n int) PARTITION BY LIST (tenant);
        CREATE TABLE one PARTITION OF t FOR VALUES IN (1); CREATE PUBLICATION p FOR ALL TABLES";
    let steps = [("INSERT INTO t VALUES (1, 1)", "+1,1"), ("UPDATE t SET n = 2", "=1,2"), ("DELETE FROM t", "-1,2")];
    expect(schema, &steps).await;
}

#[tokio::test]
async fn a_rewrite_is_no_truncation_and_an_undrop_adds_no_rows() {
    let schema = "CREATE TABLE t (id int PRIMARY KEY, n int);
        CREATE PUBLICATION p FOR ALL TABLES WITH (publish = 'insert, delete')";
    let steps = [
        ("INSERT INTO t VALUES (1, 1)", "+1,1"),
        ("ALTER TABLE t ALTER n TYPE int USING n + 1", ""),
        ("TRUNCATE t; ALTER TABLE t ALTER n TYPE text; INSERT INTO t VALUES (2, 2)", "+2,2"),
        ("DROP TABLE t", ""),
        ("UNDROP TABLE t; INSERT INTO t VALUES (3, 3)", "+3,3"),
        ("DROP TABLE t", ""),
        ("UNDROP TABLE t AS other", "+2,2 +3,3"),
    ];
    expect(schema, &steps).await;
}

#[tokio::test]
async fn rows_that_an_undropping_transaction_removes_do_not_stay() {
    let schema = "CREATE TABLE t (id int PRIMARY KEY, n int) PARTITION BY LIST (id);
        CREATE TABLE one PARTITION OF t FOR VALUES IN (1); CREATE TABLE two PARTITION OF t FOR VALUES IN (2);
        CREATE TABLE three PARTITION OF t FOR VALUES IN (3); CREATE TABLE plain (id int PRIMARY KEY);
        CREATE PUBLICATION p FOR ALL TABLES WITH (publish_via_partition_root)";
    let steps = [
        ("INSERT INTO t VALUES (1, 1), (2, 2), (3, 3); INSERT INTO plain VALUES (7)", "+1,1 +2,2 +3,3 +7"),
        ("DROP TABLE t, plain", ""),
        ("UNDROP TABLE t", ""),
        ("DROP TABLE t", ""),
        ("UNDROP TABLE t; DROP TABLE three", "-3"),
        ("DROP TABLE t", ""),
        ("UNDROP TABLE t; TRUNCATE two", "-2"),
        ("DROP TABLE t", ""),
        ("UNDROP TABLE t; ALTER TABLE t ALTER n TYPE int USING n + 1", "=1,2"),
        ("UNDROP TABLE plain; TRUNCATE plain, t; INSERT INTO plain VALUES (8)", "T2 +8"),
    ];
    expect(schema, &steps).await;
}

#[tokio::test]
async fn a_name_means_the_publication_that_had_it_at_the_commit() {
    let schema = "CREATE TABLE a (id int); CREATE TABLE b (id int);
        CREATE PUBLICATION p FOR TABLE a; CREATE PUBLICATION next FOR TABLE b";
    let steps = [
        ("INSERT INTO a VALUES (1); INSERT INTO b VALUES (2)", "+1"),
        ("ALTER PUBLICATION p RENAME TO former; ALTER PUBLICATION next RENAME TO p", ""),
        ("INSERT INTO a VALUES (3); INSERT INTO b VALUES (4)", "+4"),
    ];
    expect(schema, &steps).await;
}

#[tokio::test]
async fn a_position_inside_a_commit_does_not_confirm_it() {
    let (server, client) = publishing("CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t").await;
    client.batch_execute("INSERT INTO t VALUES (1), (2)").await.unwrap();
    client.batch_execute("INSERT INTO t VALUES (3)").await.unwrap();
    let mut consumer = Consumer::of(&server, "root").await.unwrap();
    consumer.start(Lsn(0)).await.unwrap();
    let first = consumer.transaction().await.unwrap();
    let [_, _, last_change, end] = first.1[..] else { panic!("{first:?}") };
    assert_eq!(Consumer::of(&server, "root").await.unwrap().start(Lsn(0)).await.unwrap_err(), "55006");
    consumer.confirm(last_change).await;
    consumer.0.end_copy().await.unwrap();

    consumer.start(last_change).await.unwrap();
    assert_eq!(consumer.transaction().await.unwrap(), first);
    consumer.confirm(end).await;
    consumer.0.end_copy().await.unwrap();
    consumer.start(Lsn(0)).await.unwrap();
    assert_eq!(consumer.transaction().await.unwrap().0, "+3");
    server.stop().await;
}

#[tokio::test]
async fn a_stream_ends_with_the_rights_of_its_role() {
    let schema = "CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t; CREATE ROLE ann LOGIN";
    let (server, client) = publishing(schema).await;
    assert_eq!(Consumer::of(&server, "ann").await.err().unwrap(), "42501");
    client.batch_execute("ALTER ROLE ann REPLICATION").await.unwrap();
    let mut consumer = Consumer::of(&server, "ann").await.unwrap();
    assert_eq!(consumer.start(Lsn(0)).await.unwrap_err(), "42501");
    for (take, give) in [
        ("REVOKE SELECT ON t FROM ann", "GRANT SELECT ON t TO ann"),
        ("ALTER TABLE t ENABLE ROW LEVEL SECURITY", "ALTER TABLE t DISABLE ROW LEVEL SECURITY"),
        ("ALTER ROLE ann NOREPLICATION", "ALTER ROLE ann REPLICATION"),
    ] {
        client.batch_execute("GRANT SELECT ON t TO ann").await.unwrap();
        consumer.start(newest_position(&client).await).await.unwrap();
        client.batch_execute(take).await.unwrap();
        client.batch_execute("INSERT INTO t SELECT count(*) FROM t").await.unwrap();
        assert_eq!(consumer.transaction().await.unwrap_err(), "42501", "{take}");
        client.batch_execute(give).await.unwrap();
    }
    server.stop().await;
}

#[tokio::test]
async fn a_temporary_slot_exports_its_snapshot_and_ends_with_its_session() {
    let (server, client) = publishing("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)").await;
    let mut consumer = Consumer::of(&server, "root").await.unwrap();
    let made = consumer.0.query("CREATE_REPLICATION_SLOT passing TEMPORARY LOGICAL pgoutput").await.unwrap();
    client.batch_execute("INSERT INTO t VALUES (2)").await.unwrap();
    let snapshot = made[0][2].as_ref().unwrap();
    client.batch_execute(&format!("BEGIN; SET TRANSACTION SNAPSHOT '{snapshot}'")).await.unwrap();
    assert_eq!(client.query("SELECT FROM t", &[]).await.unwrap().len(), 1);
    client.batch_execute("COMMIT").await.unwrap();
    let slots = async || client.query("SELECT FROM quorate.holds WHERE kind = 'slot'", &[]).await.unwrap().len();
    assert_eq!(slots().await, 2);
    consumer.0.close().await;
    while slots().await > 1 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    server.stop().await;
}

#[tokio::test]
async fn both_spellings_of_a_new_slot_are_read() {
    let server = Server::start().await;
    let client = server.connect().await;
    // A snapshot can only be used in a transaction, and only be exported outside of one.
    for (rest, uses_snapshot, exports_snapshot, is_temporary) in [
        ("S LOGICAL pgoutput;", false, true, false),
        ("s TEMPORARY LOGICAL pgoutput USE_SNAPSHOT", true, false, true),
        ("\"s\" LOGICAL \"pgoutput\" ( SNAPSHOT 'nothing', FAILOVER)", false, false, false),
    ] {
        let mut connection = Consumer::of(&server, "root").await.unwrap().0;
        let create = format!("CREATE_REPLICATION_SLOT {rest}");
        if uses_snapshot {
            connection.query(&create).await.unwrap_err();
            connection.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ").await.unwrap();
        }
        let row = connection.query(&create).await.unwrap().remove(0);
        let told = (row[0].as_deref(), row[2].is_some(), row[3].as_deref());
        assert_eq!(told, (Some("s"), exports_snapshot, Some("pgoutput")), "{rest}");
        let slot = client.query_one("SELECT temporary FROM pg_replication_slots WHERE slot_name = 's'", &[]).await;
        assert_eq!(slot.unwrap().get::<_, bool>(0), is_temporary, "{rest}");
        if uses_snapshot {
            connection.query("COMMIT").await.unwrap();
        }
        connection.query("DROP_REPLICATION_SLOT s").await.unwrap();
    }
    server.stop().await;
}

#[tokio::test]
async fn faults_have_their_codes() {
    let (server, _client) = publishing("CREATE PUBLICATION p").await;
    let mut connection = Consumer::of(&server, "root").await.unwrap().0;
    for (text, code) in [
        ("START_REPLICATION 0/0", "0A000"),
        ("BASE_BACKUP", "0A000"),
        ("CREATE_REPLICATION_SLOT s PHYSICAL", "0A000"),
        ("CREATE_REPLICATION_SLOT s LOGICAL pgoutput TWO_PHASE", "0A000"),
        ("CREATE_REPLICATION_SLOT s LOGICAL pgoutput (SNAPSHOT 'use'", "42601"),
        ("DROP_REPLICATION_SLOT \"s", "42601"),
        ("START_REPLICATION SLOT s LOGICAL 0", "42601"),
        ("START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1')", "22023"),
        ("START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '5', publication_names 'p')", "0A000"),
        ("START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p', streaming)", "0A000"),
    ] {
        let error = connection.query(text).await.unwrap_err();
        assert_eq!(error.sqlstate, code, "{text}");
        // The parser of SQL would name the word at which it fails.
        assert!(code != "42601" || error.message == "syntax error", "{text}: {error}");
    }
    server.stop().await;
}
