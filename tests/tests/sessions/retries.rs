//! Statements that the server runs again, and the default level for clients that do not.

use super::{Session, scene};
use quorate_tests::simulation::World;
use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

const SLOW_UPDATE: &str = "UPDATE t SET n = (SELECT count(*) FROM t, pg_sleep(0.6)) WHERE n = 0";
const SLOW_SUMMARY: &str = "INSERT INTO summary SELECT count(*) FROM t, pg_sleep(0.6)";

/// The SQLSTATE of a statement that runs while another session keeps inserting into `t`, which never fails.
async fn beside_inserts(slow: &mut Session, statement: &str, writer: &mut Session) -> String {
    slow.run("SET statement_timeout = '10s'").await;
    let is_over = Cell::new(false);
    let inserts = async {
        while !is_over.get() {
            writer.run("INSERT INTO t (n) VALUES (1)").await;
            // Without a reader, the statement could commit at an ID from before the inserts.
            writer.run("SELECT * FROM t FULL JOIN summary USING (n)").await;
            sleep(Duration::from_millis(200)).await;
        }
    };
    let run = async {
        let code = slow.code(statement).await;
        is_over.set(true);
        code
    };
    tokio::join!(run, inserts).0
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_slow_statement_ends_beside_a_steady_writer() {
    let play = async |world: &Arc<World>, mut slow: Session, mut writer: Session| {
        slow.run("CREATE TABLE summary (n int)").await;
        let (mut idle, mut codes) = (Session::on(world, 0).await, Vec::new());
        idle.run("BEGIN; INSERT INTO t (n) VALUES (1)").await;
        let routine = format!("DO $$ BEGIN {SLOW_SUMMARY}; END $$");
        for statement in [SLOW_UPDATE, SLOW_SUMMARY, &routine, "CREATE TABLE copy AS SELECT n FROM t, pg_sleep(0.6)"] {
            codes.push(beside_inserts(&mut slow, statement, &mut writer).await);
        }
        idle.run("COMMIT").await;
        codes
    };
    assert_eq!(["rivals-never-barred", ""].map(|bug| scene(bug, play)), [["57014"; 4], [""; 4]]);
}

#[test]
fn a_role_that_may_only_read_a_table_keeps_no_writer_out() {
    scene("", async |_, mut slow, mut writer| {
        slow.run("CREATE TABLE summary (n int); CREATE ROLE guest; GRANT SELECT ON t TO guest").await;
        slow.run("GRANT ALL ON summary TO guest; SET ROLE guest").await;
        writer.run("SET lock_timeout = '100ms'").await;
        assert_eq!(beside_inserts(&mut slow, SLOW_SUMMARY, &mut writer).await, "57014");
    });
}

#[test]
fn the_default_level_of_the_cluster_yields_to_that_of_a_database() {
    scene("", async |world, mut admin, _| {
        let level = async || {
            sleep(Duration::from_secs(5)).await;
            let rows = Session::on(world, 2).await.0.query("SHOW transaction_isolation").await.unwrap();
            rows[0][0].text().to_owned()
        };
        let set = |value| format!("SELECT quorate.set_cluster_setting('default_transaction_isolation', '{value}')");
        assert_eq!(level().await, "serializable");
        world.running(0).unwrap().0.offer_default_isolation(quorate::Isolation::Snapshot);
        assert_eq!(level().await, "repeatable read");
        assert_eq!(admin.code(&set("none")).await, "22023");
        admin.run(&set("READ COMMITTED")).await;
        assert_eq!(level().await, "read committed");
        admin.run("ALTER DATABASE postgres SET default_transaction_isolation = 'serializable'").await;
        assert_eq!(level().await, "serializable");
    });
}

#[test]
fn a_function_waits_for_a_row_after_its_query_has_sent_others() {
    scene("", async |_, mut caller, mut writer| {
        let function =
            "CREATE FUNCTION add(key int) RETURNS void LANGUAGE sql AS 'UPDATE t SET n = n + 1 WHERE id = key'";
        caller.run(function).await;
        let calls = "BEGIN ISOLATION LEVEL READ COMMITTED;
            SELECT CASE WHEN g = 3000 THEN add(1) END FROM generate_series(1, 3000) g; COMMIT";
        assert_eq!(super::beside(&mut caller, calls, &mut writer, ["SELECT add(1)", "SELECT 1"]).await, ["", ""]);
        assert_eq!(caller.number("SELECT n FROM t").await, 2);
    });
}
