//! Sessions on different nodes, step by step under virtual time: advisory and table locks, schema changes, rights, sequences.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

#[path = "sessions/vector_writers.rs"]
mod vector_writers;
#[path = "sessions/vectors.rs"]
mod vectors;

use quorate_bench::target::{Connection, Target};
use quorate_storage::mutation::plant;
use quorate_tests::simulation::{Nodes, Plan, World};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

struct Session(Box<dyn Connection>);

impl Session {
    async fn on(world: &Arc<World>, node: usize) -> Session {
        Session(Nodes::new(world.clone()).connect(node).await.unwrap())
    }

    async fn run(&mut self, sql: &str) {
        self.0.batch(sql).await.unwrap();
    }

    /// The SQLSTATE of a statement; empty if it succeeds.
    async fn code(&mut self, sql: &str) -> String {
        self.0.batch(sql).await.err().map(|error| error.sqlstate).unwrap_or_default()
    }

    async fn number(&mut self, expression: &str) -> i64 {
        self.0.query(&format!("SELECT ({expression})::int")).await.unwrap()[0][0].int()
    }
}

/// Plays a scene on three nodes, of which the first leads all ranges, with a session on each of the others and a table `t`.
fn scene<T>(bug: &'static str, play: impl AsyncFnOnce(&Arc<World>, Session, Session) -> T) -> T {
    plant(bug);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&Plan::of(1, "advisory", 3, 0, &[])).await.unwrap();
        let (mut second, third) = (Session::on(&world, 1).await, Session::on(&world, 2).await);
        second.run("CREATE TABLE t (id serial PRIMARY KEY, n INT); INSERT INTO t (n) VALUES (0)").await;
        assert_eq!(second.number("SELECT count(*) FROM quorate.ranges WHERE lease_holder <> 1").await, 0);
        let result = play(&world, second, third).await;
        world.end().await;
        result
    })
}

#[test]
fn a_lock_of_a_session_outlives_the_leader_that_granted_it() {
    let play = async |world: &Arc<World>, mut holder: Session, mut other: Session| {
        holder.run("SELECT pg_advisory_lock(1)").await;
        other.run("SET lock_timeout = '30s'").await;
        let crash = async {
            sleep(Duration::from_secs(1)).await;
            world.crash(0).await;
        };
        let (waited, ()) = tokio::join!(other.code("SELECT pg_advisory_lock(1)"), crash);
        holder.run("UPDATE t SET n = 1").await;
        assert_eq!(holder.number("pg_advisory_unlock(1)").await, 1);
        assert_eq!(other.number("pg_try_advisory_lock(1)").await, 1);
        waited
    };
    assert_eq!(["lock-rows-unread", ""].map(|bug| scene(bug, play)), ["", "55P03"]);
}

#[test]
fn a_holder_that_is_paused_past_the_takeover_cannot_commit() {
    let play = async |world: &Arc<World>, mut holder: Session, mut other: Session| {
        holder.run("SELECT pg_advisory_lock(1)").await;
        // Without a key the insert locks no row, whose loss would refuse the commit too.
        holder.run("CREATE TABLE log (n INT)").await;
        holder.run("BEGIN ISOLATION LEVEL READ COMMITTED; INSERT INTO log VALUES (1)").await;
        let process = world.process(1).unwrap();
        process.pause();
        other.run("SELECT pg_advisory_lock(1)").await;
        process.resume();
        let commit = holder.code("COMMIT").await;
        sleep(Duration::from_secs(5)).await;
        assert_eq!(holder.code("SELECT 1").await, "57P01");
        commit
    };
    assert_eq!(["named-locks-unasked", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}

#[test]
fn a_deadlock_between_an_advisory_lock_and_a_row_is_found() {
    scene("", async |_, mut one, mut other| {
        one.run("SELECT pg_advisory_lock(1)").await;
        one.run("BEGIN; SELECT 1").await;
        other.run("BEGIN; UPDATE t SET n = 1").await;
        let codes = tokio::join!(one.code("UPDATE t SET n = 2"), other.code("SELECT pg_advisory_lock(1)"));
        assert_eq!(codes, (String::new(), "40P01".to_owned()));
    });
}

#[test]
fn a_deadlock_of_two_upgrades_is_found_after_their_locks_were_lost() {
    let play = async |world: &Arc<World>, mut late: Session, mut early: Session| {
        for session in [&mut early, &mut late] {
            session.run("SELECT pg_advisory_lock_shared(1); SET lock_timeout = '60s'").await;
        }
        let upgrade = async |session: &mut Session| {
            let code = session.code("SELECT pg_advisory_xact_lock(1)").await;
            session.run("SELECT pg_advisory_unlock_all()").await;
            code
        };
        // One session has locked the name again at the new leader when the other one asks for more.
        let paused = world.process(2).unwrap();
        paused.pause();
        world.crash(0).await;
        world.start(0).await.unwrap();
        sleep(Duration::from_secs(8)).await;
        paused.resume();
        let later = async {
            sleep(Duration::from_secs(5)).await;
            upgrade(&mut late).await
        };
        let codes: [String; 2] = tokio::join!(upgrade(&mut early), later).into();
        codes.iter().any(|code| code == "40P01")
    };
    assert_eq!(["upgrade-unmended", ""].map(|bug| scene(bug, play)), [false, true]);
}

#[test]
fn a_table_lock_waits_for_writers_of_other_nodes_and_holds_off_those_that_start_later() {
    scene("", async |world, mut locker, mut writer| {
        writer.run("BEGIN; INSERT INTO t (n) VALUES (1)").await;
        let commit = async {
            sleep(Duration::from_secs(1)).await;
            writer.run("COMMIT").await;
        };
        tokio::join!(locker.run("BEGIN; LOCK TABLE t IN SHARE MODE"), commit);
        assert_eq!(locker.number("SELECT count(*) FROM t").await, 2);
        world.crash(2).await;
        world.start(2).await.unwrap();
        let mut writer = Session::on(world, 2).await;
        writer.run("SET lock_timeout = '1s'").await;
        assert_eq!(writer.code("DELETE FROM t").await, "55P03");
        assert_eq!(writer.number("SELECT count(*) FROM t").await, 2);
        locker.run("COMMIT").await;
        writer.run("DELETE FROM t").await;
    });
}

#[test]
fn a_table_lock_that_a_node_has_missed_keeps_its_holder_from_committing() {
    scene("", async |world, mut locker, mut writer| {
        writer.run("SELECT * FROM t").await;
        for (from, to) in [(2, 3), (3, 2)] {
            world.network().set(from, to, |weather| weather.cut = true);
        }
        locker.run("BEGIN ISOLATION LEVEL READ COMMITTED; LOCK TABLE t").await;
        locker.run("INSERT INTO t (n) SELECT max(n) + 1 FROM t").await;
        writer.run("INSERT INTO t (n) SELECT max(n) + 1 FROM t").await;
        assert_eq!(locker.code("COMMIT").await, "40001");
    });
}

#[test]
fn revoke_and_drop_role_reach_the_open_transactions_of_other_nodes() {
    scene("", async |_, mut admin, mut guest| {
        admin.run("CREATE ROLE guest").await;
        for level in ["SERIALIZABLE", "REPEATABLE READ", "READ COMMITTED"] {
            for own_change in ["SELECT 1", "CREATE TABLE own ()"] {
                admin.run("GRANT ALL ON t TO guest; GRANT ALL ON SCHEMA public TO guest").await;
                guest.run(&format!("BEGIN ISOLATION LEVEL {level}; SET ROLE guest; {own_change}")).await;
                admin.run("REVOKE ALL ON t FROM guest").await;
                assert_eq!(guest.code("SELECT * FROM t").await, "42501", "{level}, {own_change}");
                guest.run("ROLLBACK").await;
            }
        }
        for (before, after, code) in [
            ("SELECT 1", "SELECT quorate.create_join_token()", "42501"),
            ("SELECT 1", "CREATE ROLE again SUPERUSER", "42501"),
            ("CREATE ROLE again SUPERUSER", "COMMIT", "40001"),
        ] {
            admin.run("CREATE ROLE boss SUPERUSER").await;
            guest.run(&format!("BEGIN; SET ROLE boss; {before}")).await;
            admin.run("DROP ROLE boss").await;
            assert_eq!(guest.code(after).await, code, "{after}");
            guest.run("ROLLBACK").await;
        }
    });
}

#[test]
fn setval_reaches_the_blocks_of_other_nodes() {
    scene("", async |_, mut one, mut other| {
        other.run("SELECT setval('t_id_seq', 500)").await;
        assert_eq!(one.number("nextval('t_id_seq')").await, 501);
    });
}

#[test]
fn statements_over_many_rows_make_few_requests_to_other_nodes() {
    const STATEMENTS: [(&str, i64); 8] = [
        ("SELECT sum(n) FROM child WHERE parent = ANY (ARRAY(SELECT generate_series(1, 150)))", 4),
        ("SELECT sum(c.n) FROM parent p JOIN child c ON c.parent = p.id", 5),
        ("SELECT sum(c.n) FROM parent p, LATERAL (SELECT n FROM child WHERE parent = p.id ORDER BY id LIMIT 1) c", 8),
        ("SELECT (SELECT n FROM child WHERE parent = p.id LIMIT 1) FROM parent p", 8),
        (
            "SELECT (SELECT (SELECT n FROM parent WHERE id = c.n) FROM child c WHERE c.id = p.id LIMIT 1) FROM parent p",
            8,
        ),
        (
            "INSERT INTO child SELECT n, n - 200, 0 FROM generate_series(201, 350) n ON CONFLICT (id) DO UPDATE SET n = 1",
            4,
        ),
        ("UPDATE parent SET id = id + 1000 WHERE id > 75", 12),
        ("DELETE FROM parent", 8),
    ];
    scene("", async |_, mut session, _| {
        let tables = "CREATE TABLE parent (id INT PRIMARY KEY, n INT); \
            CREATE TABLE child (id INT PRIMARY KEY, parent INT REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE, n INT); \
            CREATE INDEX ON child (parent); INSERT INTO parent SELECT n, n FROM generate_series(1, 150) n; \
            INSERT INTO child SELECT n, 1 + n % 150, n FROM generate_series(1, 300) n";
        session.run(tables).await;
        for (sql, most) in STATEMENTS {
            session.run("BEGIN").await;
            let plan = session.0.query(&format!("EXPLAIN ANALYZE {sql}")).await.unwrap();
            session.run("ROLLBACK").await;
            let lines: Vec<&str> = plan.iter().map(|row| row[0].text()).collect();
            let figures = lines.iter().filter_map(|line| line.split_once("Remote Requests: ")?.1.split(' ').next());
            let requests: i64 = figures.map(|figure| figure.parse::<i64>().unwrap()).sum();
            assert!((1..=most).contains(&requests), "{sql}: {lines:#?}");
        }
    });
}

const READ_COMMITTED: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";
const TEMPORARY_WORK: &str = "CREATE TEMP TABLE x (n int) ON COMMIT DROP; INSERT INTO t (n) VALUES (1)";
const PARTITIONS: &str = "CREATE TABLE p (n int) PARTITION BY LIST (n); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); \
                          CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2); CREATE TABLE rest PARTITION OF p DEFAULT";

#[test]
fn a_schema_change_waits_for_the_writers_of_other_nodes() {
    let play = async |_: &Arc<World>, mut changer: Session, mut writer: Session| {
        let mut codes = Vec::new();
        for (change, row) in [
            ("CREATE INDEX ON t (n)".to_owned(), 1),
            ("ALTER TABLE t ADD CHECK (n <> 2)".to_owned(), 2),
            (format!("{READ_COMMITTED}; CREATE UNIQUE INDEX ON t (n); ALTER TABLE t ALTER n TYPE bigint; COMMIT"), 3),
        ] {
            writer.run(&format!("{READ_COMMITTED}; INSERT INTO t (n) VALUES ({row})")).await;
            let commit = async {
                sleep(Duration::from_secs(1)).await;
                writer.code("COMMIT").await
            };
            let (changed, committed) = tokio::join!(changer.code(&change), commit);
            let found = changer.number(&format!("SELECT count(*) FROM t WHERE n = {row}")).await;
            codes.push(format!("{changed}/{committed}/{found}"));
        }
        codes.join(" ")
    };
    assert_eq!(
        ["change-awaits-nobody", ""].map(|bug| scene(bug, play)),
        ["/40001/0 /40001/0 /40001/0", "//1 23514//1 //1"]
    );
}

#[test]
fn a_statement_that_reaches_a_partition_after_its_change_begins_anew() {
    let play = async |world: &Arc<World>, mut changer: Session, mut slow: Session| {
        changer.run(PARTITIONS).await;
        let mut quick = Session::on(world, 2).await;
        slow.run(&format!("{READ_COMMITTED}; UPDATE t SET n = 1")).await;
        let change = async {
            sleep(Duration::from_secs(1)).await;
            changer.run("CREATE INDEX ON p1 (n)").await;
            quick.run(&format!("{READ_COMMITTED}; INSERT INTO p VALUES (1); COMMIT")).await;
        };
        tokio::join!(slow.run("INSERT INTO p SELECT 1 FROM pg_sleep(5)"), change);
        (slow.code("COMMIT").await, changer.number("SELECT count(*) FROM p1 WHERE n = 1").await)
    };
    let ends = ["opened-gate-unchecked", ""].map(|bug| scene(bug, play));
    assert_eq!(ends, [("40001".to_owned(), 1), (String::new(), 2)]);
}

#[test]
fn writers_rely_on_their_own_partitions_alone() {
    let play = async |_: &Arc<World>, mut changer: Session, mut writer: Session| {
        changer.run(PARTITIONS).await;
        let mut codes = Vec::new();
        for (row, change) in [
            (1, "TRUNCATE p2; CREATE TABLE p3 PARTITION OF p FOR VALUES IN (3); ALTER TABLE p DETACH PARTITION p3"),
            (2, "ALTER TABLE p2 ADD CHECK (n <> 2)"),
            (4, "CREATE TABLE p4 PARTITION OF p FOR VALUES IN (4)"),
        ] {
            writer.run(&format!("BEGIN; INSERT INTO p VALUES ({row})")).await;
            changer.run(change).await;
            codes.push(writer.code("COMMIT").await);
        }
        codes
    };
    assert_eq!(scene("", play), ["", "40001", "40001"]);
    assert_eq!(scene("partition-unrelied", play), ["", "", ""]);
    assert_eq!(scene("default-partition-untold", play), ["", "40001", ""]);
}

#[test]
fn a_drop_notices_the_users_that_are_newer_than_its_catalog() {
    let play = async |_: &Arc<World>, mut dropper: Session, mut creator: Session| {
        dropper.run("CREATE TYPE tone AS ENUM ('low')").await;
        dropper.run("BEGIN; SELECT * FROM t").await;
        creator.run("CREATE TABLE song (tone tone)").await;
        dropper.code("DROP TYPE tone; COMMIT").await
    };
    assert_eq!(["new-user-unnoted", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}

#[test]
fn a_statement_that_waits_past_a_new_index_does_not_miss_it() {
    let play = async |_: &Arc<World>, mut changer: Session, mut writer: Session| {
        changer.run(PARTITIONS).await;
        changer.run("BEGIN; UPDATE t SET n = 1").await;
        writer.run("BEGIN; SELECT * FROM p2").await;
        let change = async {
            sleep(Duration::from_secs(1)).await;
            changer.run("CREATE INDEX ON p1 (n); COMMIT").await;
        };
        tokio::join!(writer.run("INSERT INTO p SELECT n FROM t FOR UPDATE; COMMIT"), change);
        changer.number("SELECT count(*) FROM p1 WHERE n = 1").await
    };
    assert_eq!(["late-reliance-unchecked", ""].map(|bug| scene(bug, play)), [0, 1]);
}

#[test]
fn a_writer_that_has_waited_for_a_new_type_reads_its_literals_anew() {
    scene("", async |_, mut changer, mut writer| {
        changer.run("BEGIN; ALTER TABLE t ALTER n TYPE text").await;
        writer.run(READ_COMMITTED).await;
        let commit = async {
            sleep(Duration::from_secs(1)).await;
            changer.run("COMMIT").await;
        };
        tokio::join!(writer.run("INSERT INTO t (n) VALUES ('050')"), commit);
        writer.run("COMMIT").await;
        assert_eq!(changer.number("SELECT count(*) FROM t WHERE n = '050'").await, 1);
    });
}

#[test]
fn unrelated_changes_of_the_catalog_commit_at_the_same_time() {
    let play = async |_: &Arc<World>, mut one: Session, mut other: Session| {
        for _ in 0..5 {
            one.run(&format!("{READ_COMMITTED}; {TEMPORARY_WORK}")).await;
            other.run(&format!("{READ_COMMITTED}; {TEMPORARY_WORK}")).await;
            tokio::join!(other.code("COMMIT"), one.code("COMMIT"));
        }
        one.number("SELECT sum(n) FROM t").await
    };
    assert!(scene("stamps-without-turns", play) < 10);
    assert_eq!(scene("", play), 10);
}

#[test]
fn a_node_that_dies_in_its_turn_holds_no_other_change_of_the_catalog_for_good() {
    for moment in (0..12).map(|step| Duration::from_micros(500 * step)) {
        scene("", async |world, mut doomed, mut other| {
            doomed.run(&format!("{READ_COMMITTED}; CREATE TABLE a (n int); INSERT INTO t (n) VALUES (10)")).await;
            other.run(&format!("{READ_COMMITTED}; {TEMPORARY_WORK}")).await;
            let is_acknowledged = tokio::time::timeout(moment, doomed.run("COMMIT")).await.is_ok();
            world.crash(1).await;
            tokio::time::timeout(Duration::from_secs(30), other.run("COMMIT")).await.unwrap();
            let tables = other.number("SELECT count(*) FROM pg_tables WHERE tablename = 'a'").await;
            assert_eq!(other.number("SELECT sum(n) FROM t").await, 1 + 10 * tables, "after {moment:?}");
            assert!(tables == 1 || !is_acknowledged);
        });
    }
}

/// Runs a change beside a writer at READ COMMITTED, which goes on a second later and commits. Returns the SQLSTATEs of both.
async fn beside(changer: &mut Session, change: &str, writer: &mut Session, [first, last]: [&str; 2]) -> [String; 2] {
    writer.run(&format!("{READ_COMMITTED}; {first}")).await;
    let rest = async {
        sleep(Duration::from_secs(1)).await;
        writer.code(&format!("{last}; COMMIT")).await
    };
    let (changed, written) = tokio::join!(changer.code(change), rest);
    [changed, written]
}

#[test]
fn a_table_that_takes_the_name_of_another_misses_no_rows() {
    scene("", async |world, mut changer, mut writer| {
        let swap = format!(
            "{READ_COMMITTED}; ALTER TABLE t RENAME TO old; CREATE TABLE t (n int); INSERT INTO t SELECT n FROM old"
        );
        let rows = ["INSERT INTO t (n) VALUES (1)", "INSERT INTO t (n) VALUES (2)"];
        assert_eq!(beside(&mut changer, &swap, &mut writer, rows).await, ["", ""]);
        let mut late = Session::on(world, 2).await;
        late.run(READ_COMMITTED).await;
        let commit = async {
            sleep(Duration::from_secs(1)).await;
            changer.run("COMMIT").await;
        };
        tokio::join!(late.run("INSERT INTO t (n) VALUES (4); COMMIT"), commit);
        assert_eq!(changer.number("SELECT sum(n) FROM t").await, 7);
    });
}

#[test]
fn a_routine_that_has_waited_for_a_rename_looks_its_table_up_again() {
    scene("", async |_, mut changer, mut writer| {
        changer
            .run("CREATE FUNCTION note() RETURNS void LANGUAGE plpgsql AS 'BEGIN INSERT INTO t (n) VALUES (4); END'")
            .await;
        changer.run(&format!("{READ_COMMITTED}; ALTER TABLE t RENAME TO old; CREATE TABLE t (n int)")).await;
        writer.run(READ_COMMITTED).await;
        let commit = async {
            sleep(Duration::from_secs(1)).await;
            changer.run("COMMIT").await;
        };
        tokio::join!(writer.run("SELECT note(); COMMIT"), commit);
        assert_eq!(changer.number("SELECT count(*) FROM t").await, 1);
    });
}

#[test]
fn a_statement_that_leaves_a_definition_as_it_is_survives_its_changes() {
    scene("", async |_, mut changer, mut writer| {
        changer
            .run("CREATE ROLE clerk; CREATE MATERIALIZED VIEW m AS SELECT id FROM t; CREATE UNIQUE INDEX i ON m (id)")
            .await;
        let refresh = "REFRESH MATERIALIZED VIEW CONCURRENTLY m";
        for (first, change) in [
            ("COMMENT ON TABLE t IS 'c'", "CREATE INDEX ON t (n)"),
            ("ALTER TABLE t OWNER TO clerk", "ALTER TABLE t ADD a int"),
            ("GRANT SELECT ON t TO PUBLIC", "ALTER TABLE t ADD b int"),
            ("CREATE INDEX IF NOT EXISTS i ON m (id)", "REFRESH MATERIALIZED VIEW m"),
            (refresh, refresh),
            (refresh, "REFRESH MATERIALIZED VIEW m"),
        ] {
            let codes = beside(&mut changer, change, &mut writer, [first, "INSERT INTO t (n) VALUES (1)"]).await;
            assert_eq!(codes, ["", ""], "{first} beside {change}");
        }
    });
}

#[test]
fn a_change_of_all_partitions_lets_a_writer_go_on_to_another() {
    scene("", async |_, mut changer, mut writer| {
        changer.run(PARTITIONS).await;
        for change in ["TRUNCATE p", "DROP TABLE p"] {
            let rows = ["INSERT INTO p VALUES (2)", "INSERT INTO p VALUES (1), (3)"];
            assert_eq!(beside(&mut changer, change, &mut writer, rows).await, ["", ""], "{change}");
        }
    });
}

#[test]
fn a_detach_and_the_writers_of_foreign_keys_wait_for_each_other() {
    scene("", async |_, mut changer, mut writer| {
        let tables = "CREATE TABLE r (k int PRIMARY KEY) PARTITION BY LIST (k); CREATE TABLE r1 PARTITION OF r FOR VALUES IN (1); \
                      CREATE TABLE r2 PARTITION OF r DEFAULT PARTITION BY LIST (k); CREATE TABLE r3 PARTITION OF r2 DEFAULT; \
                      CREATE TABLE c (k int REFERENCES r); INSERT INTO r VALUES (1), (2)";
        changer.run(tables).await;
        let detach = format!("{READ_COMMITTED}; ALTER TABLE r DETACH PARTITION r2");
        let rows = ["INSERT INTO c VALUES (1)", "INSERT INTO c VALUES (2)"];
        assert_eq!(beside(&mut changer, &detach, &mut writer, rows).await, ["23503", ""]);
        changer.run("ROLLBACK").await;
        changer.run("DELETE FROM c").await;
        changer.run(&detach).await;
        writer.run(READ_COMMITTED).await;
        let commit = async {
            sleep(Duration::from_secs(1)).await;
            changer.run("COMMIT").await;
        };
        tokio::join!(writer.run("INSERT INTO c VALUES (1); COMMIT"), commit);
    });
}

#[test]
fn a_long_query_that_locks_its_rows_waits_for_the_last_of_them() {
    scene("", async |_, mut locker, mut writer| {
        locker.run("INSERT INTO t (n) SELECT 0 FROM generate_series(1, 1000)").await;
        for query in ["SELECT * FROM t FOR UPDATE", "DECLARE c CURSOR FOR SELECT * FROM t FOR UPDATE; FETCH ALL c"] {
            let (query, change) =
                (format!("{READ_COMMITTED}; {query}; COMMIT"), "UPDATE t SET n = n + 1 WHERE id = 900");
            assert_eq!(beside(&mut locker, &query, &mut writer, [change, "SELECT 1"]).await, ["", ""]);
        }
    });
}

#[test]
fn a_cursor_that_skips_locked_rows_leaves_some_to_others() {
    scene("", async |_, mut one, mut other| {
        one.run("INSERT INTO t (n) SELECT 0 FROM generate_series(1, 1000)").await;
        let jobs = "SELECT * FROM t FOR UPDATE SKIP LOCKED";
        one.run(&format!("{READ_COMMITTED}; DECLARE c CURSOR FOR {jobs}; FETCH 1 c")).await;
        other.run(READ_COMMITTED).await;
        assert!(other.number(&format!("SELECT count(*) FROM ({jobs}) free")).await > 500);
    });
}

#[test]
fn a_writer_that_has_undone_its_change_waits_for_that_of_another() {
    scene("", async |_, mut changer, mut writer| {
        writer.run(&format!("{READ_COMMITTED}; SAVEPOINT s; ALTER TABLE t ADD a int; ROLLBACK TO s")).await;
        changer.run(&format!("{READ_COMMITTED}; CREATE INDEX ON t (n)")).await;
        let commit = async {
            sleep(Duration::from_secs(1)).await;
            changer.run("COMMIT").await;
        };
        let insert = async {
            let start = tokio::time::Instant::now();
            writer.run("INSERT INTO t (n) VALUES (1)").await;
            start.elapsed()
        };
        let (waited, ()) = tokio::join!(insert, commit);
        assert!(waited >= Duration::from_secs(1), "it went ahead of the change");
        assert_eq!(writer.code("COMMIT").await, "");
        assert_eq!(changer.number("SELECT count(*) FROM t WHERE n = 1").await, 1);
    });
}

#[test]
fn an_upsert_that_waits_for_a_row_lets_its_holder_take_the_key_away() {
    scene("", async |_, mut upserter, mut writer| {
        writer.run("CREATE UNIQUE INDEX ON t (n); INSERT INTO t (n) VALUES (1), (2), (3)").await;
        for (change, rows) in [("UPDATE t SET n = 7 WHERE n = 1", "(1)"), ("DELETE FROM t WHERE n = 2", "(2), (3)")] {
            let upsert = format!("INSERT INTO t (n) VALUES {rows} ON CONFLICT (n) DO UPDATE SET n = t.n + 10");
            let upsert = format!("{READ_COMMITTED}; {upsert}; COMMIT");
            assert_eq!(beside(&mut upserter, &upsert, &mut writer, [change, "SELECT 1"]).await, ["", ""], "{change}");
        }
        assert_eq!(writer.number("SELECT sum(n) FROM t").await, 7 + 1 + 2 + 13);
    });
}

#[test]
fn the_deletion_of_a_parent_minds_only_the_keys_of_the_children() {
    scene("", async |_, mut other, mut deleter| {
        let tables = "INSERT INTO t (n) VALUES (0), (0); CREATE TABLE c (k int REFERENCES t, v int); INSERT INTO c VALUES (1, 0)";
        other.run(tables).await;
        for (id, change, code) in [(2, "UPDATE c SET v = 1", ""), (3, "UPDATE c SET k = 3", "40001")] {
            deleter.run(&format!("BEGIN ISOLATION LEVEL REPEATABLE READ; DELETE FROM t WHERE id = {id}")).await;
            other.run(change).await;
            assert_eq!(deleter.code("COMMIT").await, code);
        }
    });
}

const BOOKINGS: &str = "CREATE EXTENSION btree_gist; \
    CREATE TABLE booking (room INT, during INT4RANGE, EXCLUDE USING gist (room WITH =, during WITH &&))";

fn book(room: i32, during: &str) -> String {
    format!("INSERT INTO booking VALUES ({room}, '{during}')")
}

/// The second writer takes no locks, so at READ COMMITTED too only the validation of the first one's reads is left.
#[test]
fn a_room_is_not_booked_twice() {
    let play = async |_: &Arc<World>, mut first: Session, mut second: Session| {
        first.run(BOOKINGS).await;
        let mut commits = Vec::new();
        for (room, level) in (0..).zip(["SERIALIZABLE", "REPEATABLE READ", "READ COMMITTED"]) {
            first.run(&format!("BEGIN ISOLATION LEVEL {level}; {}", book(room, "[500,502)"))).await;
            second.run(&book(room, "[0,1000)")).await;
            commits.push(first.code("COMMIT").await);
        }
        commits
    };
    assert_eq!(["exclusion-unread", ""].map(|bug| scene(bug, play)), [["", "", ""], ["40001"; 3]]);
}

#[test]
fn bookings_at_read_committed_wait_for_their_neighbours_alone() {
    scene("", async |_, mut first, mut second| {
        first.run(BOOKINGS).await;
        second.run("SET default_transaction_isolation = 'read committed'; SET lock_timeout = '10s'").await;
        let delete = "DELETE FROM booking WHERE room = 1 AND during && '[100,101)'".to_owned();
        for (written, end, then, answer) in [
            (book(1, "[100,110)"), "ROLLBACK", book(1, "[105,106)"), ""),
            (book(1, "[100,105)"), "COMMIT", book(1, "[-5000,101)"), "23P01"),
            (book(1, "[106,110)"), "COMMIT", book(1, "[110,112)"), ""),
            (delete, "COMMIT", book(1, "[-5000,101)"), ""),
        ] {
            first.run(&format!("BEGIN ISOLATION LEVEL READ COMMITTED; {written}")).await;
            second.run(&format!("BEGIN; {}; {}; ROLLBACK", book(2, "[100,110)"), book(1, "[9000000,9000001)"))).await;
            let later = async {
                sleep(Duration::from_secs(1)).await;
                first.run(end).await;
            };
            let in_block = format!("BEGIN; {then}");
            let (code, ()) = tokio::join!(second.code(&in_block), later);
            assert_eq!((code.as_str(), second.code("COMMIT").await.as_str()), (answer, ""), "{written}");
        }
    });
}

/// Random faults seldom leave a job its owner for as long as a commit needs to become unknown.
#[test]
fn a_subscription_applies_a_commit_of_unknown_outcome_once() {
    // The rows of the copy when the cluster is back but the source is not, and at the end.
    let copies = |bug, takes_effect: bool| {
        scene(bug, async |world, mut source, _| {
            let copy_on = async |node| Session(Nodes::new(world.clone()).connect_to(node, "copy").await.unwrap());
            let cut = |one, other, is_cut| {
                world.network().set(one, other, |weather| weather.cut = is_cut);
                world.network().set(other, one, |weather| weather.cut = is_cut);
            };
            source.run("CREATE DATABASE copy").await;
            source.run("CREATE TABLE log (n INT); CREATE PUBLICATION p FOR TABLE log").await;
            let mut copy = copy_on(0).await;
            let slow = "CREATE TABLE log (n INT);
                CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1); RETURN NULL; END';
                CREATE TRIGGER linger AFTER INSERT ON log FOR EACH ROW EXECUTE FUNCTION linger();
                ALTER TABLE log ENABLE ALWAYS TRIGGER linger";
            copy.run(slow).await;
            copy.run("CREATE SUBSCRIPTION s CONNECTION 'host=n3 user=root dbname=postgres' PUBLICATION p").await;
            sleep(Duration::from_secs(3)).await;

            // The job runs on the first node, whose log alone gets the commit.
            source.run("INSERT INTO log VALUES (1)").await;
            sleep(Duration::from_millis(900)).await;
            for (one, other) in [(1, 2), (1, 3), (2, 3)] {
                cut(one, other, true);
            }
            sleep(Duration::from_secs(20)).await;
            // A node that has restarted does not know how long the job has been silent, and leaves it alone.
            world.crash(1).await;
            if takes_effect {
                cut(1, 2, false);
                world.start(1).await.unwrap();
            } else {
                world.crash(2).await;
                cut(2, 3, false);
                tokio::try_join!(world.start(1), world.start(2)).unwrap();
            }
            sleep(Duration::from_secs(15)).await;
            let (mut copy, count) = (copy_on(1).await, |n| format!("SELECT count(*) FROM log WHERE n = {n}"));
            let early = copy.number(&count(1)).await;

            world.network().heal();
            Session::on(world, 1).await.run("INSERT INTO log VALUES (2)").await;
            for _ in 0..120 {
                if copy.number(&count(2)).await > 0 {
                    return [early, copy.number(&count(1)).await];
                }
                sleep(Duration::from_secs(1)).await;
            }
            panic!("the subscription does not go on");
        })
    };
    assert_eq!(copies("subscription-retries-unknown", true), [2, 2]);
    assert_eq!([copies("", true), copies("", false)], [[1, 1], [0, 1]]);
}
