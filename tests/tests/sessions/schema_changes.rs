//! Changes of the catalog beside writers, and beside each other.

use super::{READ_COMMITTED, Session, beside, scene};
use quorate_tests::simulation::World;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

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
        tokio::join!(slow.run("INSERT INTO p SELECT k FROM generate_series(1, 1) k, pg_sleep(5)"), change);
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
#[ignore = "slow: .ci/run runs it"]
fn unrelated_changes_of_the_catalog_commit_at_the_same_time() {
    let play = async |_: &Arc<World>, mut one: Session, mut other: Session| {
        for _ in 0..25 {
            one.run(&format!("{READ_COMMITTED}; {TEMPORARY_WORK}")).await;
            other.run(&format!("{READ_COMMITTED}; {TEMPORARY_WORK}")).await;
            tokio::join!(other.code("COMMIT"), one.code("COMMIT"));
        }
        one.number("SELECT sum(n) FROM t").await
    };
    assert!(scene("stamps-without-turns", play) < 50);
    assert_eq!(scene("", play), 50);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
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
