//! The holders of a row lock commit in their order, and keep it over savepoints and PREPARE TRANSACTION.

use super::{READ_COMMITTED, Session, beside, scene};
use quorate_tests::simulation::World;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// The locked row is never written. The bills lie in another range.
#[test]
fn the_next_holder_of_a_row_commits_after_the_former() {
    let play = async |world: &Arc<World>, _: Session, mut holder: Session| {
        // On the oracle's node, a lone call draws its commit ID along with its S.
        let mut caller = Session::on(world, 0).await;
        let schema = "CREATE TABLE bill (number int);
            CREATE PROCEDURE issue() LANGUAGE plpgsql AS $$ BEGIN
                PERFORM FROM t WHERE id = 1 FOR UPDATE;
                INSERT INTO bill (number) SELECT coalesce(max(number), 0) + 1 FROM bill;
            END $$";
        holder.run(schema).await;
        holder.run("ALTER TABLE t SPLIT AT VALUES (100)").await;
        let call = "CALL issue()";
        assert_eq!(beside(&mut caller, call, &mut holder, [call, "SELECT 1"]).await, ["", ""]);
        holder.number("SELECT count(DISTINCT number) FROM bill").await
    };
    assert_eq!(["former-holder-forgotten", ""].map(|bug| scene(bug, play)), [1, 2]);
}

#[test]
fn only_repeatable_read_misses_the_writes_of_the_former_holder() {
    scene("", async |_, mut waiter, mut holder| {
        holder.run("CREATE TABLE note (level text)").await;
        let lock = "SELECT FROM t WHERE id = 1 FOR UPDATE";
        for (level, seen) in [("READ COMMITTED", 1), ("REPEATABLE READ", 0), ("SERIALIZABLE", 1)] {
            let (wait, write) =
                (format!("BEGIN ISOLATION LEVEL {level}; {lock}"), format!("INSERT INTO note VALUES ('{level}')"));
            assert_eq!(beside(&mut waiter, &wait, &mut holder, [lock, &write]).await, ["", ""]);
            assert_eq!(
                waiter.number(&format!("SELECT count(*) FROM note WHERE level = '{level}'")).await,
                seen,
                "{level}"
            );
            waiter.run("COMMIT").await;
        }
    });
}

#[test]
fn the_victim_of_a_deadlock_keeps_its_work_before_a_savepoint() {
    scene("", async |_, mut older, mut younger| {
        older.run("INSERT INTO t VALUES (2, 0), (3, 0)").await;
        let add = |id| format!("UPDATE t SET n = n + 1 WHERE id = {id}");
        older.run(&format!("{READ_COMMITTED}; {}", add(1))).await;
        younger
            .run(&format!("INSERT INTO t VALUES (4, 0); COMMIT; {READ_COMMITTED}; {}; SAVEPOINT s; {}", add(3), add(2)))
            .await;
        let (first, second) = (add(1), add(2));
        let ((), code) = tokio::join!(older.run(&second), younger.code(&first));
        assert_eq!(code, "40P01");
        younger.run("ROLLBACK TO s; COMMIT").await;
        older.run("COMMIT").await;
        assert_eq!(older.number("SELECT count(*) FROM t WHERE n = 1").await, 3);
    });
}

#[test]
fn any_error_releases_the_locks_of_a_block() {
    scene("", async |_, mut holder, mut other| {
        for (mistake, code) in [("ROLLBACK TO unknown", "3B001"), ("SELEC", "42601")] {
            holder.run("BEGIN; SELECT FROM t FOR UPDATE").await;
            assert_eq!(holder.code(mistake).await, code);
            assert_eq!(other.code("SELECT FROM t FOR UPDATE NOWAIT").await, "", "{mistake}");
            holder.run("ROLLBACK").await;
        }
    });
}

#[test]
fn a_prepared_transaction_keeps_its_locks_over_a_crash() {
    let play = async |world: &Arc<World>, mut holder: Session, mut other: Session| {
        holder.run("INSERT INTO t VALUES (2, 0), (3, 0), (9, 0)").await;
        holder.run("BEGIN; SELECT FROM t WHERE id = 1 FOR SHARE; UPDATE t SET n = 1 WHERE id = 2; PREPARE TRANSACTION 'writer'").await;
        holder.run("BEGIN; SELECT FROM t WHERE id = 9 FOR UPDATE; PREPARE TRANSACTION 'reader'").await;
        holder.run("ALTER TABLE t SPLIT AT VALUES (5)").await;
        let mut locked = async || {
            let mut locked = Vec::new();
            for (id, mode) in [(1, "SHARE"), (1, "UPDATE"), (3, "UPDATE"), (9, "SHARE")] {
                locked.push(other.code(&format!("SELECT FROM t WHERE id = {id} FOR {mode} NOWAIT")).await == "55P03");
            }
            locked
        };
        let before = locked().await;
        assert_eq!(before[..3], [false, true, false]);
        world.crash(0).await;
        sleep(Duration::from_secs(10)).await;
        let after = locked().await;
        holder.run("COMMIT PREPARED 'writer'").await;
        holder.run("ROLLBACK PREPARED 'reader'").await;
        assert_eq!(locked().await, [false; 4]);
        after
    };
    assert_eq!(["prepared-locks-unstored", ""].map(|bug| scene(bug, play)), [[false; 4], [false, true, false, true]]);
}

#[test]
fn table_locks_and_schema_changes_wait_for_a_prepared_transaction() {
    let play = async |_: &Arc<World>, mut holder: Session, mut other: Session| {
        holder.run("BEGIN; SELECT FROM t FOR SHARE; PREPARE TRANSACTION 'reader'").await;
        other.run("SET lock_timeout = '200ms'").await;
        let mut codes = Vec::new();
        for change in ["LOCK t IN SHARE MODE", "LOCK t IN EXCLUSIVE MODE", "TRUNCATE t", "DROP TABLE t"] {
            codes.push(other.code(&format!("BEGIN; {change}")).await);
            other.run("ROLLBACK").await;
        }
        holder.run("COMMIT PREPARED 'reader'").await;
        other.run("DROP TABLE t").await;
        codes
    };
    assert_eq!(["prepared-gates-unstored", ""].map(|bug| scene(bug, play)), [[""; 4], ["", "55P03", "55P03", "55P03"]]);
}

#[test]
fn nowait_does_not_wait_for_a_prepared_writer() {
    scene("", async |_, mut writer, mut other| {
        writer.run(&format!("{READ_COMMITTED}; UPDATE t SET n = 1 WHERE id = 1; PREPARE TRANSACTION 'p'")).await;
        for level in ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] {
            other.run(&format!("BEGIN ISOLATION LEVEL {level}; SET LOCAL statement_timeout = '2s'")).await;
            assert_eq!(other.code("SELECT FROM t WHERE id = 1 FOR UPDATE NOWAIT").await, "55P03", "{level}");
            other.run("ROLLBACK").await;
        }
    });
}

#[test]
fn a_savepoint_saves_a_snapshot_transaction_from_a_write_conflict() {
    scene("", async |_, mut one, mut other| {
        let begin = "BEGIN ISOLATION LEVEL REPEATABLE READ";
        one.run(&format!("{begin}; SELECT FROM t; INSERT INTO t VALUES (7, 0); SAVEPOINT s")).await;
        for write in ["UPDATE t SET n = 9 WHERE id = 1", "DELETE FROM t", "SELECT FROM t WHERE id = 1 FOR SHARE"] {
            other.run("UPDATE t SET n = n + 1 WHERE id = 1").await;
            assert_eq!(one.code(write).await, "40001", "{write}");
            one.run("ROLLBACK TO s").await;
            assert_eq!(one.number("SELECT sum(n) FROM t").await, 0, "{write}");
        }
        assert_eq!(one.code("COMMIT").await, "");
        assert_eq!(other.number("SELECT sum(id * 10 + n) FROM t").await, 83);

        // A rollback that loses all work gets a new snapshot, so that a second try can succeed.
        one.run(&format!("{begin}; SAVEPOINT whole; SELECT FROM t; SAVEPOINT part")).await;
        other.run("UPDATE t SET n = 4 WHERE id = 1").await;
        assert_eq!(one.code("UPDATE t SET n = n + 1 WHERE id = 1").await, "40001");
        one.run("ROLLBACK TO whole; SELECT FROM t; UPDATE t SET n = n + 1 WHERE id = 1; COMMIT").await;
        assert_eq!(other.number("SELECT n FROM t WHERE id = 1").await, 5);
    });
}

#[test]
fn no_savepoint_saves_a_serializable_transaction_whose_read_has_changed() {
    scene("", async |_, mut one, mut other| {
        one.run("BEGIN; SELECT n FROM t WHERE id = 1; INSERT INTO t VALUES (7, 0); SAVEPOINT s").await;
        other.run("UPDATE t SET n = 1 WHERE id = 1").await;
        assert_eq!(one.code("UPDATE t SET n = 9 WHERE id = 1").await, "40001");
        assert_eq!(one.code("ROLLBACK TO s").await, "40001");
    });
}
