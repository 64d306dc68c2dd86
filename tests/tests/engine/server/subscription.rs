//! Subscriptions, with another database of the same node as their source.

use super::*;

struct Pair {
    server: Server,
    source: Client,
    target: Client,
}

impl Pair {
    /// Two databases with this schema, of which the first has these rows, and a subscription between them.
    async fn start(schema: &str, rows: &str, published: &str) -> Pair {
        let server = Server::start().await;
        let source = server.connect().await;
        source.batch_execute("CREATE DATABASE target").await.unwrap();
        let address = |database| format!("host=127.0.0.1 port={} user=root dbname={database}", server.port());
        let (target, connection) = tokio_postgres::connect(&address("target"), NoTls).await.unwrap();
        tokio::spawn(connection);
        source.batch_execute(&format!("{schema}; {rows}; CREATE PUBLICATION p FOR {published}")).await.unwrap();
        target.batch_execute(schema).await.unwrap();
        let create = format!("CREATE SUBSCRIPTION s CONNECTION '{} password=hush' PUBLICATION p", address("postgres"));
        target.batch_execute(&create).await.unwrap();
        let pair = Pair { server, source, target };
        pair.reaches("SELECT state FROM quorate.subscriptions", "streaming").await;
        pair
    }

    /// Waits until a query of one value gives this one in the target.
    async fn reaches(&self, sql: &str, expected: &str) {
        for _ in 0..3_000 {
            if value(&self.target, sql).await == expected {
                return;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let error = value(&self.target, "SELECT error FROM quorate.subscriptions").await;
        panic!("{sql} gives {}, and not {expected}: {error}", value(&self.target, sql).await);
    }

    async fn stops_with(&self, sqlstate: &str) -> String {
        self.reaches("SELECT state || ' ' || sqlstate FROM quorate.subscriptions", &format!("stopped {sqlstate}"))
            .await;
        value(&self.target, "SELECT error FROM quorate.subscriptions").await
    }
}

async fn value(client: &Client, sql: &str) -> String {
    let first = client.simple_query(sql).await.unwrap().into_iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
        _ => None,
    });
    first.unwrap_or_default()
}

const TABLE: &str = "CREATE TABLE t (k INT PRIMARY KEY, v TEXT)";
const ROWS: &str = "SELECT string_agg(k || v, ' ' ORDER BY k) FROM t";

#[tokio::test]
async fn rows_are_copied_and_then_followed() {
    let pair = Pair::start(TABLE, "INSERT INTO t VALUES (-1, 'x'), (1, 'a'), (2, 'b')", "TABLE t WHERE (k > 0)").await;
    assert_eq!(value(&pair.target, ROWS).await, "1a 2b");
    assert_eq!(value(&pair.target, "SELECT state || rows_copied FROM quorate.subscription_tables").await, "ready2");
    let changes = "UPDATE t SET v = 'c'; DELETE FROM t WHERE k = 1; INSERT INTO t VALUES (3, 'd'), (-2, 'y')";
    pair.source.batch_execute(changes).await.unwrap();
    pair.reaches(ROWS, "2c 3d").await;

    let idle = value(&pair.source, "SELECT pg_current_wal_lsn()").await;
    pair.reaches(&format!("SELECT applied_lsn >= '{idle}' FROM quorate.subscriptions"), "t").await;
    for view in ["pg_subscription", "pg_stat_activity", "pg_stat_statements", "quorate.jobs", "quorate.subscriptions"] {
        let shown = value(&pair.target, &format!("SELECT string_agg(v::text, ' ') FROM {view} v")).await;
        assert!(!shown.is_empty() && !shown.contains("hush"), "{view}: {shown}");
    }
    pair.target.batch_execute("DROP SUBSCRIPTION s").await.unwrap();
    assert_eq!(value(&pair.source, "SELECT count(*) FROM pg_replication_slots WHERE NOT temporary").await, "0");
    pair.server.stop().await;
}

#[tokio::test]
async fn a_conflict_stops_right_before_its_transaction() {
    let pair = Pair::start(TABLE, "SELECT", "TABLE t").await;
    pair.target
        .batch_execute("ALTER SUBSCRIPTION s DISABLE; INSERT INTO t VALUES (2, 'own'), (4, 'own')")
        .await
        .unwrap();
    for k in 1..=5 {
        pair.source.batch_execute(&format!("INSERT INTO t VALUES ({k}, 'a')")).await.unwrap();
    }
    pair.target.batch_execute("ALTER SUBSCRIPTION s ENABLE").await.unwrap();
    pair.stops_with("23505").await;
    assert_eq!(value(&pair.target, ROWS).await, "1a 2own 4own");
    assert_eq!(value(&pair.target, "SELECT kind FROM quorate.warnings").await, "subscription");

    pair.target.batch_execute("DELETE FROM t WHERE k = 2; ALTER SUBSCRIPTION s ENABLE").await.unwrap();
    let error = pair.stops_with("23505").await;
    assert_eq!(value(&pair.target, ROWS).await, "1a 2a 3a 4own");
    let commit = error.split("finished at ").nth(1).unwrap().lines().next().unwrap();
    let skip = format!("ALTER SUBSCRIPTION s SKIP (lsn = '{commit}'); ALTER SUBSCRIPTION s ENABLE");
    pair.target.batch_execute(&skip).await.unwrap();
    pair.reaches(ROWS, "1a 2a 3a 4own 5a").await;
    assert_eq!(value(&pair.target, "SELECT subskiplsn FROM pg_subscription").await, "0/0");
    pair.server.stop().await;
}

#[tokio::test]
async fn an_unknown_table_stops_until_the_refresh() {
    let pair = Pair::start("SELECT", "SELECT", "ALL TABLES").await;
    pair.source.batch_execute(&format!("{TABLE}; INSERT INTO t VALUES (1, 'a')")).await.unwrap();
    assert!(pair.stops_with("55000").await.contains("public.t"));
    pair.target.batch_execute(TABLE).await.unwrap();
    pair.target.batch_execute("ALTER SUBSCRIPTION s REFRESH PUBLICATION").await.unwrap();
    pair.source.batch_execute("INSERT INTO t VALUES (2, 'b')").await.unwrap();
    pair.reaches(ROWS, "1a 2b").await;
    pair.server.stop().await;
}

#[tokio::test]
async fn a_slot_that_is_ahead_stops() {
    let pair = Pair::start(TABLE, "SELECT", "TABLE t").await;
    pair.target.batch_execute("ALTER SUBSCRIPTION s DISABLE").await.unwrap();
    pair.source.batch_execute("INSERT INTO t VALUES (1, 'a')").await.unwrap();
    pair.source.batch_execute("SELECT pg_create_logical_replication_slot('later', 'pgoutput')").await.unwrap();
    pair.target
        .batch_execute("ALTER SUBSCRIPTION s SET (slot_name = later); ALTER SUBSCRIPTION s ENABLE")
        .await
        .unwrap();
    assert!(pair.stops_with("55000").await.contains("is ahead"));
    pair.server.stop().await;
}

/// Another database of the node stands for the source after a restore: it has its identifier, and other commits.
#[tokio::test]
async fn a_slot_that_is_behind_must_repeat_the_last_commit() {
    let pair = Pair::start(TABLE, "SELECT", "TABLE t").await;
    let address = |database| format!("host=127.0.0.1 port={} user=root dbname={database}", pair.server.port());
    let slot = |name| format!("SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')");
    pair.source.batch_execute("CREATE DATABASE restored TEMPLATE postgres").await.unwrap();
    let (restored, connection) = tokio_postgres::connect(&address("restored"), NoTls).await.unwrap();
    tokio::spawn(connection);
    restored.batch_execute(&slot("lacking")).await.unwrap();
    pair.source.batch_execute(&slot("behind")).await.unwrap();
    pair.source.batch_execute("INSERT INTO t VALUES (1, 'a')").await.unwrap();
    pair.reaches(ROWS, "1a").await;
    let switch = async |database, slot: &str| {
        let connection = format!("ALTER SUBSCRIPTION s CONNECTION '{}'", address(database));
        let sql = format!("{connection}; ALTER SUBSCRIPTION s SET (slot_name = {slot}); ALTER SUBSCRIPTION s ENABLE");
        pair.target.batch_execute(&sql).await.unwrap();
    };
    for _ in 0..2 {
        switch("restored", "lacking").await;
        assert!(pair.stops_with("55000").await.contains("no longer has the commit"));
    }
    switch("postgres", "behind").await;
    pair.source.batch_execute("INSERT INTO t VALUES (2, 'b')").await.unwrap();
    pair.reaches(ROWS, "1a 2b").await;

    restored.batch_execute(&slot("other")).await.unwrap();
    restored.batch_execute("INSERT INTO t VALUES (3, 'c')").await.unwrap();
    let end = value(&restored, "SELECT pg_current_wal_lsn()").await;
    pair.reaches(&format!("SELECT applied_lsn >= '{end}' FROM quorate.subscriptions"), "t").await;
    switch("restored", "other").await;
    assert!(pair.stops_with("55000").await.contains("not one that it has sent before"));
    pair.server.stop().await;
}

#[tokio::test]
async fn a_subscription_keeps_no_node_alive() {
    let (source, target) = (Server::start().await, Server::start().await);
    let (writer, reader) = (source.connect().await, target.connect().await);
    writer.batch_execute("CREATE PUBLICATION p").await.unwrap();
    let address = format!("host=127.0.0.1 port={} user=root dbname=postgres", source.port());
    reader.batch_execute(&format!("CREATE SUBSCRIPTION s CONNECTION '{address}' PUBLICATION p")).await.unwrap();
    while value(&writer, "SELECT active FROM pg_replication_slots").await != "t" {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let gateway = std::sync::Arc::downgrade(&target.node.gateway());
    target.listener.shutdown(Duration::ZERO).await;
    drop(target.node);
    for _ in 0..500 {
        if gateway.strong_count() > 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
    assert_eq!(gateway.strong_count(), 0);
    source.stop().await;
}

#[tokio::test]
async fn the_code_of_a_table_runs_as_its_owner() {
    let pair = Pair::start(TABLE, "SELECT", "ALL TABLES").await;
    let second = "CREATE TABLE u (k INT PRIMARY KEY, v INT)";
    let owned =
        "CREATE ROLE ann; CREATE TABLE seen (event TEXT); GRANT INSERT ON seen TO ann; ALTER TABLE u OWNER TO ann;
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            INSERT INTO public.seen VALUES (concat_ws(' ', TG_OP, current_user, current_setting('search_path')));
            SET search_path = elsewhere;
            RETURN NULL;
        END $$;
        CREATE TRIGGER each AFTER INSERT OR UPDATE ON u FOR EACH ROW EXECUTE FUNCTION note();
        CREATE TRIGGER whole AFTER TRUNCATE ON u EXECUTE FUNCTION note();
        ALTER TABLE u ENABLE ALWAYS TRIGGER each, ENABLE ALWAYS TRIGGER whole";
    pair.target.batch_execute(&format!("{second}; {owned}")).await.unwrap();
    pair.source.batch_execute(&format!("{second}; INSERT INTO u VALUES (1)")).await.unwrap();
    pair.target.batch_execute("ALTER SUBSCRIPTION s REFRESH PUBLICATION").await.unwrap();
    for (change, seen) in [("UPDATE u SET v = 1", "1"), ("TRUNCATE u", "2"), ("INSERT INTO u VALUES (2)", "3")] {
        pair.reaches("SELECT count(*) FROM seen", seen).await;
        pair.source.batch_execute(change).await.unwrap();
    }
    let all = "INSERT ann public, INSERT ann public, TRUNCATE ann public, UPDATE ann public";
    pair.reaches("SELECT string_agg(event, ', ' ORDER BY event) FROM seen", all).await;
    pair.server.stop().await;
}

#[tokio::test]
async fn no_owner_of_a_partitioned_table_gains_the_rights_of_another() {
    let schema = "CREATE TABLE t (k INT, v TEXT) PARTITION BY LIST (k); CREATE TABLE rest PARTITION OF t DEFAULT";
    for published in ["TABLE t", "TABLE t WITH (publish_via_partition_root)"] {
        let pair = Pair::start(schema, "SELECT", published).await;
        let signing = "CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE boss IN ROLE ann;
            CREATE FUNCTION sign() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.v = current_user; RETURN NEW; END $$;
            CREATE TRIGGER sign BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION sign();
            ALTER TABLE t ENABLE ALWAYS TRIGGER sign";
        pair.target.batch_execute(signing).await.unwrap();
        let insert = async |k: usize, [above, below]: [&str; 2]| {
            let owned = format!("ALTER TABLE t OWNER TO {above}; ALTER TABLE rest OWNER TO {below}");
            pair.target.batch_execute(&owned).await.unwrap();
            pair.source.batch_execute(&format!("INSERT INTO t VALUES ({k})")).await.unwrap();
        };
        for (k, owners) in [["root", "ann"], ["ann", "root"], ["boss", "ann"], ["ann", "boss"]].into_iter().enumerate()
        {
            insert(k, owners).await;
            pair.reaches(&format!("SELECT v FROM t WHERE k = {k}"), "ann").await;
        }
        insert(9, ["ann", "bob"]).await;
        assert!(pair.stops_with("0A000").await.contains("different owners"));
        pair.server.stop().await;
    }
}

#[tokio::test]
async fn a_key_that_does_not_name_one_row_stops_it() {
    let pair = Pair::start(TABLE, "INSERT INTO t VALUES (1, 'a')", "TABLE t").await;
    let merged = "ALTER TABLE t ADD region INT DEFAULT 2, DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (region, k); \
        INSERT INTO t VALUES (1, 'z', 1)";
    pair.target.batch_execute(merged).await.unwrap();
    pair.source.batch_execute("DELETE FROM t").await.unwrap();
    assert!(pair.stops_with("55000").await.contains("does not send column \"region\""));
    assert_eq!(value(&pair.target, "SELECT count(*) FROM t").await, "2");
    pair.server.stop().await;
}

#[tokio::test]
async fn the_code_of_a_table_finds_names_in_the_schemas_that_its_owner_trusts() {
    let schema = "CREATE SCHEMA app;
        CREATE FUNCTION app.inside(v text) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT length(v) > 0';
        CREATE FUNCTION fits(v text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN inside(v); END';
        CREATE TABLE app.t (k INT PRIMARY KEY, v TEXT CHECK (fits(v))); SET search_path = app, public";
    let pair = Pair::start(schema, "INSERT INTO t VALUES (1, 'a')", "TABLE t").await;
    pair.source.batch_execute("INSERT INTO t VALUES (2, 'b')").await.unwrap();
    pair.reaches(ROWS, "1a 2b").await;
    pair.target.batch_execute("GRANT CREATE ON SCHEMA app TO PUBLIC").await.unwrap();
    pair.source.batch_execute("INSERT INTO t VALUES (3, 'c')").await.unwrap();
    assert!(pair.stops_with("42883").await.contains("inside"));
    pair.server.stop().await;
}
