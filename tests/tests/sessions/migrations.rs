//! Open transactions and prepared statements beside the steps of a migration on another node.

use super::{Session, scene};
use quorate_tests::simulation::World;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

const LEVELS: [&str; 3] = ["SERIALIZABLE", "REPEATABLE READ", "READ COMMITTED"];

#[test]
fn an_open_transaction_finds_the_objects_that_were_committed_since() {
    for level in LEVELS {
        scene("", async |_, mut open, mut other| {
            other.run("CREATE TYPE tone AS ENUM ('low'); CREATE TABLE old (a int)").await;
            open.run(&format!("BEGIN ISOLATION LEVEL {level}; UPDATE t SET n = 1; TABLE pg_class")).await;
            for (change, statement) in [
                ("CREATE TABLE pool (n int PRIMARY KEY)", "INSERT INTO pool VALUES (1)"),
                ("CREATE SCHEMA s", "CREATE TABLE s.own (n int); SAVEPOINT p"),
                ("ALTER TABLE old ADD b int", "INSERT INTO old VALUES (1, 2); ROLLBACK TO p"),
                ("CREATE FUNCTION f() RETURNS int RETURN 1", "INSERT INTO s.own VALUES (f())"),
                ("ALTER TYPE tone ADD VALUE 'high'", "SELECT 'high'::tone"),
                ("CREATE SEQUENCE q", "SELECT nextval('q')"),
                ("CREATE TABLE late ()", "DO $$ BEGIN INSERT INTO s.own VALUES (1); PERFORM FROM late; END $$"),
            ] {
                other.run(change).await;
                assert_eq!(open.code(statement).await, "", "{level}: {statement}");
            }
            open.run("COMMIT").await;
            assert_eq!(other.number("SELECT count(*) FROM pool, s.own").await, 2);
        });
    }
}

#[test]
fn a_transaction_whose_reads_have_changed_cannot_use_a_newer_table() {
    let play = async |_: &Arc<World>, mut open: Session, mut other: Session| {
        open.run("BEGIN; TABLE t; SAVEPOINT p").await;
        other.run("UPDATE t SET n = 1; CREATE TABLE pool ()").await;
        assert_eq!(open.code("TABLE missing").await, "42P01");
        open.code("ROLLBACK TO p; TABLE pool").await
    };
    assert_eq!(["moved-unrefreshed", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}

#[test]
fn repeatable_read_keeps_its_rows_under_a_newer_catalog() {
    scene("", async |_, mut open, mut other| {
        other.run("CREATE TABLE unread AS SELECT 1 AS n").await;
        open.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
        other.run("UPDATE t SET n = 1; CREATE TABLE pool AS SELECT 1").await;
        assert_eq!(open.number("SELECT count(*) FROM pool").await, 0);
        assert_eq!(open.number("SELECT n FROM t").await, 0);
        other.run("CREATE INDEX ON unread (n); CREATE TABLE later ()").await;
        assert_eq!(open.code("TABLE later").await, "40001", "the snapshot lacks the entries of the index");
    });
}

#[test]
fn repeatable_read_shows_no_null_for_a_column_that_was_filled_since() {
    scene("", async |_, mut open, mut other| {
        open.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
        other.run("ALTER TABLE t ADD luck float8 DEFAULT random(); ALTER TABLE t ALTER luck DROP DEFAULT").await;
        assert_eq!(open.code("SELECT luck FROM t").await, "40001");
    });
}

#[test]
fn a_new_statement_gets_the_types_of_another_nodes_change() {
    scene("", async |world, mut changer, _| {
        let gateway = world.running(2).unwrap().0.gateway();
        let mut session = quorate::session::Session::new(gateway, Default::default());
        session.start().await.unwrap();
        for (change, columns) in
            [("SELECT 1", 2), ("ALTER TABLE t ADD m int", 3), ("DROP TABLE t; CREATE TABLE t (n int)", 1)]
        {
            changer.run(change).await;
            let prepared = session.prepare("SELECT * FROM t", &[]).await.unwrap();
            assert_eq!(prepared.columns.as_ref().unwrap().len(), columns, "{change}");
        }
    });
}

#[test]
fn nextval_waits_for_an_open_restart() {
    let play = async |_: &Arc<World>, mut drawer: Session, mut changer: Session| {
        let mut values = Vec::new();
        for (level, change, end) in [
            (LEVELS[2], "RESTART 50", "ROLLBACK"),
            (LEVELS[2], "RESTART 100", "COMMIT"),
            (LEVELS[1], "RESTART 200", "COMMIT"),
            (LEVELS[0], "RESTART 300", "COMMIT"),
        ] {
            drawer.run(&format!("BEGIN ISOLATION LEVEL {level}; UPDATE t SET n = 1")).await;
            changer.run(&format!("BEGIN; ALTER SEQUENCE t_id_seq {change}")).await;
            let later = async {
                sleep(Duration::from_secs(1)).await;
                changer.run(end).await;
            };
            values.push(tokio::join!(drawer.number("nextval('t_id_seq')"), later).0);
            drawer.run("COMMIT").await;
        }
        values
    };
    assert_eq!(["restart-unannounced", ""].map(|bug| scene(bug, play)), [[2, 3, 100, 200], [2, 100, 200, 300]]);
}

#[test]
fn an_insert_that_has_waited_for_a_restart_meets_no_removed_row() {
    scene("", async |_, mut writer, mut changer| {
        for level in LEVELS {
            writer.run(&format!("SET default_transaction_isolation = '{level}'")).await;
            changer.run("BEGIN; TRUNCATE t RESTART IDENTITY").await;
            let commit = async {
                sleep(Duration::from_secs(1)).await;
                changer.run("COMMIT").await;
            };
            tokio::join!(writer.run("INSERT INTO t (n) VALUES (1)"), commit);
            assert_eq!(changer.number("SELECT id FROM t").await, 1, "{level}");
        }
    });
}

#[test]
fn a_deadlock_between_a_restart_and_a_row_is_found() {
    scene("", async |_, mut drawer, mut changer| {
        changer.run("BEGIN; ALTER SEQUENCE t_id_seq RESTART; SELECT nextval('t_id_seq')").await;
        drawer.run("BEGIN; UPDATE t SET n = 1").await;
        let codes = tokio::join!(drawer.code("SELECT setval('t_id_seq', 5)"), changer.code("UPDATE t SET n = 2"));
        assert_eq!(codes.0 + &codes.1, "40P01");
    });
}

#[test]
fn writers_go_on_beside_validate_constraint() {
    for level in LEVELS {
        scene("", async |_, mut changer, mut writer| {
            changer.run("CREATE TABLE sale (t int); INSERT INTO sale VALUES (1), (-1)").await;
            changer.run("ALTER TABLE sale ADD CONSTRAINT known FOREIGN KEY (t) REFERENCES t NOT VALID").await;
            changer.run("ALTER TABLE sale ADD CONSTRAINT positive CHECK (t > 0) NOT VALID").await;
            assert_eq!(changer.code("ALTER TABLE sale VALIDATE CONSTRAINT known").await, "23503");
            assert_eq!(changer.code("ALTER TABLE sale VALIDATE CONSTRAINT positive").await, "23514");
            changer.run("DELETE FROM sale WHERE t < 0").await;
            changer.run(&format!("BEGIN ISOLATION LEVEL {level}; ALTER TABLE sale VALIDATE CONSTRAINT known")).await;
            changer.run("ALTER TABLE sale VALIDATE CONSTRAINT positive").await;
            writer.run("SET lock_timeout = '1s'; SET default_transaction_isolation = 'read committed'").await;
            writer.run("DELETE FROM sale; DELETE FROM t; INSERT INTO t VALUES (2); INSERT INTO sale VALUES (2)").await;
            writer.run("BEGIN; INSERT INTO sale VALUES (2)").await;
            changer.run("COMMIT").await;
            writer.run("COMMIT").await;
        });
    }
}

#[test]
fn a_constraint_that_others_cannot_see_is_validated_at_the_commit() {
    let play = async |_: &Arc<World>, mut changer: Session, mut writer: Session| {
        changer.run("BEGIN; ALTER TABLE t ADD CONSTRAINT c CHECK (n = 0) NOT VALID").await;
        changer.run("ALTER TABLE t VALIDATE CONSTRAINT c").await;
        writer.run("UPDATE t SET n = 1").await;
        changer.code("COMMIT").await
    };
    assert_eq!(["own-constraint-trusted", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}
