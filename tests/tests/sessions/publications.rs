//! The operations that a stream has, and the record behind them. `tests/tests/engine/server/replication.rs` has slots and rights.

use super::{READ_COMMITTED, Session, scene};
use quorate_pgclient::replication::{Change, Datum, Lsn, Message, Tuple, WalSenderMessage};
use quorate_pgclient::{ByteStream, Config, ConnectionDefaults, SocketDialer};
use quorate_storage::{Engine, Keyspace, Span};
use quorate_tests::simulation::World;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

const SLOT: &str = "SELECT pg_create_logical_replication_slot('s', 'pgoutput')";

/// Connects to the third node.
struct Direct(Arc<World>);

#[async_trait::async_trait]
impl SocketDialer for Direct {
    async fn dial(&self, _: &str, _: u16) -> std::io::Result<Box<dyn ByteStream>> {
        let ((node, runtime), (client, server)) = (self.0.running(2).unwrap(), tokio::io::duplex(64 << 10));
        drop(runtime.spawn(quorate::server::serve_simulated(node.gateway(), Box::new(server))));
        Ok(Box::new(client))
    }
}

/// The values that are not NULL. A long one is shown as its first letter and its length.
fn shown(tuple: &Tuple) -> String {
    let text = |datum: &Datum| match datum {
        Datum::Text(text) if text.len() > 99 => Some(format!("{}*{}", char::from(text[0]), text.len())),
        Datum::Text(text) => Some(String::from_utf8(text.to_vec()).unwrap()),
        _ => None,
    };
    Vec::from_iter(tuple.iter().filter_map(text)).join(",")
}

fn change_text(change: Change) -> String {
    match change {
        Change::Insert { new, .. } => format!("+{}", shown(&new)),
        Change::Update { old: None, new, .. } => format!("={}", shown(&new)),
        Change::Update { old: Some(old), new, .. } => format!("{}>{}", shown(old.tuple()), shown(&new)),
        Change::Delete { old, .. } => format!("-{}", shown(old.tuple())),
        Change::Truncate { relations, cascades, restarts_identity } => {
            format!(
                "T{}{}{}",
                relations.len(),
                if cascades { "c" } else { "" },
                if restarts_identity { "r" } else { "" }
            )
        }
    }
}

/// The transactions so far of the slot `s` and the publication `p`, as a role gets them.
async fn stream_of(world: &Arc<World>, session: &mut Session, role: &str) -> Result<Vec<String>, String> {
    let end: Lsn = session.0.query("SELECT pg_current_wal_lsn()::text").await.unwrap()[0][0].text().parse().unwrap();
    let text = format!("host=n3 user={role} dbname=postgres sslmode=disable");
    let config =
        Config::parse(&text, ConnectionDefaults::POSTGRES, None).unwrap().with_parameter("replication", "database");
    let mut client = config.connect(&Direct(world.clone()), &world.running(2).unwrap().1).await.unwrap();
    client.copy_both("START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p')").await.unwrap();
    let (mut transactions, mut changes) = (Vec::new(), Vec::new());
    loop {
        match WalSenderMessage::decode(client.receive().await.map_err(|error| error.sqlstate)?.unwrap()).unwrap() {
            WalSenderMessage::Data { body, .. } => match Message::decode(body).unwrap() {
                Message::Change(change) => changes.push(change_text(change)),
                Message::Commit { .. } => transactions.push(std::mem::take(&mut changes).join(" ")),
                _ => {}
            },
            WalSenderMessage::Keepalive { sent, .. } if sent >= end => break,
            WalSenderMessage::Keepalive { .. } => {}
        }
    }
    client.end_copy().await.unwrap();
    Ok(transactions)
}

async fn stream(world: &Arc<World>, session: &mut Session) -> Vec<String> {
    stream_of(world, session, "root").await.unwrap()
}

/// Runs each text as a transaction, and compares the stream with the changes beside it. Empty changes stand for no transaction.
fn expect(schema: &str, steps: &[(&str, &str)]) {
    scene("", async |world, mut session, _| {
        session.run(schema).await;
        session.run(SLOT).await;
        for (text, _) in steps {
            session.run(text).await;
        }
        let mut sent = stream(world, &mut session).await.into_iter();
        for (text, changes) in steps.iter().filter(|(_, changes)| !changes.is_empty()) {
            assert_eq!(sent.next().as_deref(), Some(*changes), "{text}");
        }
        assert_eq!(sent.next(), None);
    });
}

/// The number of pieces of records that the first node stores.
async fn pieces(world: &World) -> usize {
    sleep(Duration::from_secs(1)).await;
    let is_piece = |stored: &[u8]| quorate_txn::mvcc::piece::is_piece(&stored[1..]);
    world.states()[0].scan(Keyspace::History, &Span::all()).filter(|pair| is_piece(&pair.as_ref().unwrap().1)).count()
}

#[test]
fn each_operation_is_sent_in_its_order() {
    let schema = "CREATE TABLE a (id int PRIMARY KEY, v text);
        CREATE TABLE b (id int PRIMARY KEY, a int REFERENCES a ON UPDATE CASCADE ON DELETE CASCADE);
        CREATE TABLE log (line text);
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (TG_WHEN); RETURN NEW; END';
        CREATE TRIGGER early BEFORE INSERT ON b FOR EACH ROW EXECUTE FUNCTION note();
        CREATE TRIGGER late AFTER INSERT ON b FOR EACH ROW EXECUTE FUNCTION note();
        CREATE PUBLICATION p FOR TABLE a, b, log";
    let caught = "DO $$ BEGIN INSERT INTO a VALUES (5, 'e');
        BEGIN UPDATE a SET v = 'lost'; INSERT INTO a VALUES (6), (5); EXCEPTION WHEN unique_violation THEN END;
        DELETE FROM a WHERE id = 5; END $$";
    let merge = "MERGE INTO a USING (VALUES (7), (3)) s (id) ON a.id = s.id
        WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (s.id, 'm')";
    let steps = [
        ("INSERT INTO a VALUES (1, 'paid'); DELETE FROM a", "+1,paid -1"),
        ("INSERT INTO a VALUES (2, 'created'), (1, 'cancelled')", "+2,created +1,cancelled"),
        ("UPDATE a SET v = v WHERE id = 1", "=1,cancelled"),
        ("UPDATE a SET v = 'x' WHERE id = 1; UPDATE a SET v = 'y' WHERE id = 1", "=1,x =1,y"),
        ("DELETE FROM a WHERE id = 1; INSERT INTO a VALUES (1, 'z')", "-1 +1,z"),
        ("INSERT INTO b VALUES (9, 1), (8, 2)", "+BEFORE +9,1 +BEFORE +8,2 +AFTER +AFTER"),
        ("UPDATE a SET id = 3 WHERE id = 1; DELETE FROM a WHERE id = 2", "1>3,z =9,3 -2 -8"),
        ("INSERT INTO a VALUES (4, 'd'), (3, 'c') ON CONFLICT (id) DO UPDATE SET v = excluded.v", "+4,d =3,c"),
        (caught, "+5,e -5"),
        ("BEGIN; UPDATE a SET v = 'k' WHERE id = 4; SAVEPOINT s; DELETE FROM a; ROLLBACK TO s; COMMIT", "=4,k"),
        ("BEGIN; INSERT INTO a VALUES (8), (6); DELETE FROM a WHERE id = 8; PREPARE TRANSACTION 'g'", ""),
        ("COMMIT PREPARED 'g'", "+8 +6 -8"),
        (merge, "+7,m -3 -9"),
        (
            "UPDATE log SET line = 'b' WHERE line = 'BEFORE'; DELETE FROM log WHERE line = 'b'",
            "BEFORE>b BEFORE>b -b -b",
        ),
    ];
    expect(schema, &steps);
}

#[test]
fn chains_of_keys_are_ordered_and_only_cycles_are_split() {
    let schema = "CREATE TABLE a (id int PRIMARY KEY, mail text); CREATE UNIQUE INDEX ON a (lower(mail));
        CREATE TABLE stay (id int PRIMARY KEY, nights int4range, EXCLUDE USING gist (nights WITH &&));
        CREATE PUBLICATION p FOR TABLE a, stay";
    let swap = "UPDATE a SET mail = translate(mail, 'AB', 'BA') WHERE id < 4";
    let steps = [
        ("INSERT INTO a VALUES (1, 'x'), (2, 'y'), (3, 'z')", "+1,x +2,y +3,z"),
        ("UPDATE a SET mail = translate(mail, 'xyz', 'abc')", "=1,a =2,b =3,c"),
        ("UPDATE a SET id = id + 1", "3>4,c 2>3,b 1>2,a"),
        ("UPDATE a SET mail = translate(mail, 'abc', 'BAC')", "-2 =3,A +2,B =4,C"),
        ("UPDATE a SET id = 7 - id WHERE id > 2", "-3 4>3,C +4,A"),
        ("ALTER TABLE a ALTER id TYPE bigint USING id + 1", "4>5,A 3>4,C 2>3,B"),
        ("ALTER PUBLICATION p SET (publish = 'insert, update'); UPDATE a SET id = id - 2", "3>1,B 4>2,C 5>3,A"),
        (swap, "=2,C =3,B =1,A"),
        ("INSERT INTO stay VALUES (1, '[1,3)'), (2, '[3,5)'), (3, '[8,9)')", "+1,[1,3) +2,[3,5) +3,[8,9)"),
        ("UPDATE stay SET nights = int4range(lower(nights) + 1, upper(nights) + 1)", "=2,[4,6) =1,[2,4) =3,[9,10)"),
    ];
    expect(schema, &steps);
}

#[test]
fn operations_have_the_columns_of_their_moment() {
    let schema =
        "CREATE TABLE note (author int, old text, new text); CREATE TABLE bill (id int PRIMARY KEY, total int);
        CREATE SEQUENCE numbers; CREATE PUBLICATION p FOR ALL TABLES";
    let steps = [
        ("INSERT INTO note VALUES (1, 'a'), (1, 'b'); INSERT INTO bill VALUES (1, 10)", "+1,a +1,b +1,10"),
        ("UPDATE note SET new = upper(old) WHERE old = 'b'; ALTER TABLE note DROP old", "1,b>1,b,B"),
        ("ALTER TABLE bill ALTER id TYPE bigint, ALTER total TYPE text", ""),
        (
            "INSERT INTO bill VALUES (2, '20'); ALTER TABLE bill ALTER total TYPE int USING least(total::int, 15);
             UPDATE bill SET total = 11 WHERE id = 1; DELETE FROM bill WHERE id = 2",
            "+2,20 =2,15 =1,11 -2",
        ),
        ("ALTER TABLE bill ALTER id TYPE text USING id * 10", "1>10,11"),
        ("DROP TABLE bill", ""),
        ("UNDROP TABLE bill; ALTER TABLE bill ALTER total TYPE int USING total + 1", "=10,12"),
        ("ALTER TABLE note ADD id int NOT NULL DEFAULT nextval('numbers'), ADD PRIMARY KEY (id)", "1>1,1 1,B>1,B,2"),
        ("ALTER TABLE note DROP CONSTRAINT note_pkey; DELETE FROM note WHERE id = 1", "-1,1"),
        ("INSERT INTO bill VALUES ('x'); TRUNCATE bill; INSERT INTO bill VALUES ('y')", "+x T1 +y"),
        ("TRUNCATE bill CASCADE; INSERT INTO bill VALUES ('z'); TRUNCATE note, bill RESTART IDENTITY", "T1c +z T2r"),
        ("CREATE TABLE copy AS VALUES (1), (2); UPDATE copy SET column1 = 3 WHERE column1 = 1", "+1 +2 1>3"),
        ("CREATE TABLE stage (n int); INSERT INTO stage VALUES (7); DROP TABLE stage", "+7"),
        ("INSERT INTO bill VALUES ('last'); DROP TABLE bill", "+last"),
    ];
    expect(schema, &steps);
}

#[test]
fn a_partition_comes_and_goes_with_the_rows_of_its_moment() {
    let schema = "CREATE TABLE a (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF a FOR VALUES FROM (0) TO (10); CREATE TABLE high (n int, id int PRIMARY KEY);
        CREATE PUBLICATION p FOR TABLE a WHERE (n > 0) WITH (publish_via_partition_root)";
    let steps = [
        ("INSERT INTO high VALUES (1, 11), (0, 12), (1, 13)", ""),
        (
            "UPDATE high SET n = 2 WHERE id = 11; ALTER TABLE a ATTACH PARTITION high FOR VALUES FROM (10) TO (20);
             UPDATE a SET n = n + 1 WHERE id < 13; DELETE FROM a WHERE id = 13; INSERT INTO a VALUES (14, 1)",
            "+11,2 +13,1 =11,3 +12,1 -13 +14,1",
        ),
        ("UPDATE a SET id = id - 10 WHERE id < 13", "-11 +1,3 -12 +2,1"),
        (
            "INSERT INTO a VALUES (15, 1); ALTER TABLE a DETACH PARTITION high; DELETE FROM high; INSERT INTO high VALUES (1, 16)",
            "+15,1 -14 -15",
        ),
        ("UPDATE a SET n = 0 WHERE id = 1; TRUNCATE low; INSERT INTO a VALUES (3, 3)", "-1 -2 +3,3"),
        ("ALTER TABLE a ALTER id SET DEFAULT 0, ADD r int DEFAULT floor(random()), ADD c int DEFAULT 5", "=3,3,0,5"),
        ("INSERT INTO a VALUES (4, 4); DROP TABLE low", "+4,4,0,5 -3 -4"),
    ];
    expect(schema, &steps);
}

#[test]
fn large_values_are_found_for_every_operation() {
    let schema = "CREATE TABLE page (id int PRIMARY KEY, n int, body text); CREATE PUBLICATION p FOR TABLE page;
        ALTER TABLE page REPLICA IDENTITY FULL; INSERT INTO page VALUES (1, 0, repeat('a', 20000))";
    let text = "UPDATE page SET n = 1; UPDATE page SET n = 2; UPDATE page SET body = repeat('b', 200000);
        UPDATE page SET id = 2; DELETE FROM page";
    let changes = "1,0,a*20000>1,1,a*20000 1,1,a*20000>1,2,a*20000 1,2,a*20000>1,2,b*200000 \
        1,2,b*200000>2,2,b*200000 -2,2,b*200000";
    expect(schema, &[(text, changes)]);
}

#[test]
fn writes_from_before_a_publication_are_sent_as_net_changes() {
    scene("", async |world, mut writer, mut owner| {
        owner.run("CREATE TABLE own (n int); CREATE PUBLICATION p").await;
        owner.run(SLOT).await;
        writer
            .run(&format!("{READ_COMMITTED}; INSERT INTO t VALUES (4, 0), (3, 0), (2, 0); DELETE FROM t WHERE id < 3"))
            .await;
        owner.run("ALTER PUBLICATION p ADD TABLE t").await;
        writer
            .run("UPDATE t SET n = 1 WHERE id = 4; DELETE FROM t WHERE id = 4; INSERT INTO t VALUES (1, 5); COMMIT")
            .await;
        owner.run("INSERT INTO own VALUES (1); ALTER PUBLICATION p ADD TABLE own; INSERT INTO own VALUES (2)").await;
        owner.run("INSERT INTO own VALUES (3); ALTER PUBLICATION p DROP TABLE own; INSERT INTO own VALUES (4)").await;
        assert_eq!(stream(world, &mut owner).await, ["-1 +3,0 +4,0 =4,1 -4 +1,5", "+2", "+3"]);
    });
}

#[test]
fn a_stream_needs_the_rights_on_tables_that_are_published_only_inside_a_commit() {
    scene("", async |world, mut session, _| {
        session
            .run("CREATE ROLE ann LOGIN REPLICATION; CREATE SCHEMA s; CREATE PUBLICATION p FOR TABLES IN SCHEMA s")
            .await;
        session.run(SLOT).await;
        session.run("CREATE TABLE s.stage (n int); INSERT INTO s.stage VALUES (1); DROP TABLE s.stage").await;
        assert_eq!(stream_of(world, &mut session, "ann").await, Ok(Vec::new()));
        session.run("ALTER PUBLICATION p ADD TABLE t; UPDATE t SET n = 2; ALTER PUBLICATION p DROP TABLE t").await;
        assert_eq!(stream_of(world, &mut session, "ann").await.unwrap_err(), "42501");
        sleep(Duration::from_secs(1)).await;
        assert_eq!(stream(world, &mut session).await, ["+1", "=1,2"]);
    });
}

#[test]
fn a_large_record_is_cut_back_and_outlasts_a_split() {
    scene("", async |world, mut session, _| {
        session.run("CREATE TABLE a (id int PRIMARY KEY, v text); CREATE PUBLICATION p FOR TABLE a").await;
        session.run(SLOT).await;
        session.run("BEGIN; INSERT INTO a SELECT -n, repeat('a', 2000) FROM generate_series(1, 1500) n").await;
        session.run("SAVEPOINT s; DELETE FROM a; ROLLBACK TO s; UPDATE a SET v = repeat('b', 2000); COMMIT").await;
        session.run("ALTER TABLE a SPLIT AT VALUES (-700)").await;
        assert!(pieces(world).await > 10);
        let inserts = (1..=1500).map(|n| format!("+-{n},a*2000"));
        let updates = (1..=1500).rev().map(|n| format!("=-{n},b*2000"));
        assert!(stream(world, &mut session).await == [Vec::from_iter(inserts.chain(updates)).join(" ")]);
    });
}

#[test]
fn the_record_outlasts_merges_of_sorted_writes() {
    let rows = |round| (0..300).rev().map(move |n| format!("+{}", 20 * n + round));
    let text =
        "DO $$ BEGIN FOR round IN 0..19 LOOP INSERT INTO a SELECT 20 * n + round FROM generate_series(299, 0, -1) n;
        END LOOP; END $$";
    let changes = Vec::from_iter((0..20).flat_map(rows)).join(" ");
    expect("CREATE TABLE a (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE a", &[(text, &changes)]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_record_shows_nowhere_else_and_goes_with_the_history() {
    scene("", async |world, mut reader, mut writer| {
        writer.run("CREATE TABLE other (n int); CREATE PUBLICATION p FOR TABLE t").await;
        writer.run("INSERT INTO other VALUES (1), (2); DELETE FROM other").await;
        let of_catalog = pieces(world).await;
        writer.run("UPDATE t SET n = 1").await;
        assert_eq!(pieces(world).await, of_catalog, "a single operation needs no record");

        reader.run("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT id FROM t").await;
        for _ in 0..2 {
            writer.run("UPDATE t SET n = n + 1; UPDATE t SET n = n + 1").await;
        }
        assert_eq!(reader.code("INSERT INTO other VALUES (3); COMMIT").await, "");
        assert_eq!(pieces(world).await, of_catalog + 2);
        assert_eq!(reader.number("SELECT count(*) FROM t").await, 1);
        assert_eq!(
            reader.number("SELECT count(*) FROM quorate.changes(relation => 't') WHERE op <> 'create'").await,
            4
        );
        assert!(!format!("{:?}", reader.0.query("CHECK TABLE t").await.unwrap()).contains("failed"));

        writer.run("SELECT quorate.set_cluster_setting('retention', '20s')").await;
        for _ in 0..6 {
            writer.run("INSERT INTO other VALUES (4)").await;
            sleep(Duration::from_secs(30)).await;
        }
        assert_eq!(pieces(world).await, 0);
        assert_eq!(
            world.states()[0]
                .scan(Keyspace::Data, &Span::all())
                .filter(|pair| { quorate_txn::mvcc::piece::looks_like_piece_key(&pair.as_ref().unwrap().0) })
                .count(),
            0
        );
    });
}
