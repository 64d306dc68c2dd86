//! Constraints wait for the writers of the rows that they depend on, and for no others.

use super::{READ_COMMITTED, Session, beside, scene};
use quorate_tests::simulation::World;
use std::sync::Arc;

const BY_DEFAULT: &str = "SET default_transaction_isolation = 'read committed'; SET lock_timeout = '5s'";

#[test]
fn an_insert_waits_for_the_writer_of_the_row_in_its_way() {
    scene("", async |_, mut inserter, mut writer| {
        inserter.run(BY_DEFAULT).await;
        for (key, value, clause) in [
            ("PRIMARY KEY", "1", "ON CONFLICT DO NOTHING"),
            ("UNIQUE", "1", "ON CONFLICT DO NOTHING"),
            ("UNIQUE", "1", ""),
            ("UNIQUE NULLS NOT DISTINCT", "NULL", ""),
            ("UNIQUE DEFERRABLE", "1", ""),
        ] {
            let insert = format!("INSERT INTO u VALUES ({value}, 0) {clause}");
            writer.run(&format!("CREATE TABLE u (k int {key}, v int); {insert}")).await;
            let refused = if clause.is_empty() { "23505" } else { "" };
            for (change, code, rows) in
                [("DELETE FROM u", "", 1), ("UPDATE u SET v = 1", refused, 1), ("UPDATE u SET k = 2", "", 2)]
            {
                assert_eq!(
                    beside(&mut inserter, &insert, &mut writer, [change, "SELECT 1"]).await,
                    [code, ""],
                    "{key}: {change}"
                );
                assert_eq!(writer.number("SELECT count(*) FROM u").await, rows, "{key}: {change}");
            }
            writer.run("DROP TABLE u").await;
        }
    });
}

#[test]
fn a_row_that_an_insert_has_skipped_does_not_stay_locked() {
    scene("", async |_, mut inserter, mut writer| {
        let insert = format!("{READ_COMMITTED}; INSERT INTO t VALUES (1, 0), (2, 0) ON CONFLICT DO NOTHING");
        for change in ["INSERT INTO t VALUES (2, 0)", "UPDATE t SET n = 1"] {
            assert_eq!(beside(&mut inserter, &insert, &mut writer, [change, "SELECT 1"]).await, ["", ""]);
            assert_eq!(writer.code("SELECT FROM t FOR UPDATE NOWAIT").await, "", "{change}");
            inserter.run("COMMIT").await;
        }
    });
}

#[test]
fn a_stricter_writer_yields_to_the_deleter_of_its_parent() {
    let play = async |_: &Arc<World>, mut inserter: Session, mut deleter: Session| {
        deleter.run("CREATE UNIQUE INDEX ON t (n); INSERT INTO t VALUES (2, 2), (3, 3)").await;
        deleter.run("CREATE TABLE c (id int REFERENCES t, n int REFERENCES t (n))").await;
        let mut codes = Vec::new();
        for (child, change) in [
            ("1, NULL", "DELETE FROM t WHERE id = 1"),
            ("NULL, 2", "DELETE FROM t WHERE id = 2"),
            ("3, NULL", "UPDATE t SET n = n WHERE id = 3; DELETE FROM t WHERE id = 3"),
        ] {
            let insert = format!("INSERT INTO c VALUES ({child})");
            codes.push(beside(&mut inserter, &insert, &mut deleter, [change, "SELECT 1"]).await);
        }
        codes
    };
    assert_eq!(["implied-lock-unchecked", ""].map(|bug| scene(bug, play)), [[["", "40001"]; 3], [["23503", ""]; 3]]);
}

#[test]
fn the_deleter_of_a_parent_minds_only_its_own_children() {
    let play = async |_: &Arc<World>, mut other: Session, mut deleter: Session| {
        other.run("INSERT INTO t VALUES (2, 0), (3, 0); CREATE TABLE c (k bigint REFERENCES t); INSERT INTO c VALUES (1), (2)").await;
        other.run(BY_DEFAULT).await;
        let delete = format!("{READ_COMMITTED}; DELETE FROM t WHERE id = 2");
        assert_eq!(
            beside(&mut deleter, &delete, &mut other, ["DELETE FROM c WHERE k = 2", "SELECT 1"]).await,
            ["", ""]
        );
        other.run("DELETE FROM c; INSERT INTO c VALUES (1), (NULL)").await;
        deleter.run("COMMIT; BEGIN ISOLATION LEVEL REPEATABLE READ; DELETE FROM t WHERE id = 3").await;
        other.run("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO c VALUES (3); COMMIT").await;
        deleter.code("COMMIT").await
    };
    assert_eq!(["filter-passes-nothing", ""].map(|bug| scene(bug, play)), ["", "40001"]);
}

#[test]
fn an_update_of_a_parent_does_not_restart_the_insert_of_a_child() {
    scene("", async |_, mut inserter, mut writer| {
        inserter.run(&format!("CREATE TABLE c (id serial, k int REFERENCES t); {BY_DEFAULT}")).await;
        let insert = "INSERT INTO c (k) SELECT 1 FROM pg_sleep(2)";
        assert_eq!(beside(&mut inserter, insert, &mut writer, ["UPDATE t SET n = 1", "SELECT 1"]).await, ["", ""]);
        assert_eq!(writer.number("SELECT id FROM c").await, 1);
    });
}

#[test]
fn bookings_that_only_touch_do_not_meet() {
    scene("", async |_, mut first, mut second| {
        second.run(BY_DEFAULT).await;
        for (ty, own, touching, overlapping) in [
            ("daterange", "[2030-03-04,2030-03-08)", "[2030-03-01,2030-03-04)", "[2030-03-07,)"),
            ("tsrange", "[2030-03-04,2030-03-08)", "[2030-03-08,2030-03-09)", "(,2030-03-04]"),
            ("inet", "10.0.1.0/24", "10.0.0.0/24", "10.0.1.255"),
        ] {
            let class = if ty == "inet" { "inet_ops" } else { "" };
            first.run(&format!("CREATE TABLE stay (at {ty}, EXCLUDE USING gist (at {class} WITH &&))")).await;
            first.run(&format!("{READ_COMMITTED}; INSERT INTO stay VALUES ('{own}')")).await;
            second.run(&format!("INSERT INTO stay VALUES ('{touching}')")).await;
            assert_eq!(second.code(&format!("INSERT INTO stay VALUES ('{overlapping}')")).await, "55P03", "{ty}");
            first.run("COMMIT; DROP TABLE stay").await;
        }
    });
}

#[test]
fn a_child_that_leaves_during_the_wait_does_not_keep_its_parent() {
    scene("", async |_, mut deleter, mut writer| {
        writer.run("CREATE TABLE c (k int REFERENCES t, v int); INSERT INTO c VALUES (1, 0)").await;
        deleter.run(BY_DEFAULT).await;
        for (change, code) in [("UPDATE c SET v = 1", "23503"), ("UPDATE c SET k = NULL", "")] {
            let steps = ["SELECT FROM c FOR UPDATE", change];
            assert_eq!(beside(&mut deleter, "DELETE FROM t", &mut writer, steps).await, [code, ""]);
        }
    });
}

#[test]
fn many_deletions_of_parents_keep_their_filters() {
    scene("", async |_, mut deleter, mut writer| {
        writer.run("INSERT INTO t SELECT generate_series(2, 80), 0; CREATE TABLE c (k int REFERENCES t)").await;
        deleter.run("BEGIN ISOLATION LEVEL REPEATABLE READ").await;
        deleter.run("DO $$BEGIN FOR i IN 2..80 LOOP DELETE FROM t WHERE id = i; END LOOP; END$$").await;
        writer.run("INSERT INTO c VALUES (1)").await;
        assert_eq!(deleter.code("COMMIT").await, "");
    });
}

#[test]
fn the_filter_of_a_deletion_knows_keys_of_every_type() {
    scene("", async |_, mut deleter, mut writer| {
        writer.run("CREATE EXTENSION citext; CREATE TYPE tone AS ENUM ('a', 'b'); CREATE TYPE pair AS (n int)").await;
        writer.run("CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false)").await;
        for (ty, gone, same, other) in [
            ("tone", "a", "a", "b"),
            ("inet", "10.0.0.1", "10.0.0.1", "10.0.0.2"),
            ("citext", "a", "A", "b"),
            ("text COLLATE loose", "a", "A", "b"),
            ("pair", "(1)", "(1)", "(2)"),
            ("int4range", "[1,2)", "[1,1]", "[2,3)"),
        ] {
            for (child, code) in [(other, ""), (same, "40001")] {
                writer.run(&format!("CREATE TABLE p (k {ty} PRIMARY KEY); CREATE TABLE c (k {ty} REFERENCES p)")).await;
                writer.run(&format!("INSERT INTO p VALUES ('{gone}'), ('{other}')")).await;
                deleter.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM p").await;
                writer.run(&format!("INSERT INTO c VALUES ('{child}')")).await;
                let delete = format!("DELETE FROM p WHERE k = '{gone}'; COMMIT");
                assert_eq!(deleter.code(&delete).await, code, "{ty}: {child}");
                deleter.run("ROLLBACK").await;
                writer.run("DROP TABLE c, p").await;
            }
        }
    });
}

#[test]
fn an_upsert_that_writes_nothing_leaves_its_row_free_at_once() {
    scene("", async |world, mut upserter, _| {
        let mut worker = Session::on(world, 0).await;
        upserter.run(BY_DEFAULT).await;
        upserter.run("INSERT INTO t VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET n = 1 WHERE t.n > 0").await;
        assert_eq!(worker.code("SELECT FROM t FOR UPDATE NOWAIT").await, "");
    });
}

#[test]
fn an_insert_does_not_wait_for_a_row_that_is_only_locked() {
    scene("", async |world, mut inserter, _| {
        let mut worker = Session::on(world, 0).await;
        inserter.run(BY_DEFAULT).await;
        let enqueue = "INSERT INTO t VALUES (1, 0) ON CONFLICT DO NOTHING";
        worker.run(&format!("{READ_COMMITTED}; SELECT FROM t WHERE id = 1 FOR UPDATE")).await;
        assert_eq!(inserter.code(enqueue).await, "");
        assert_eq!(inserter.code("INSERT INTO t VALUES (1, 0)").await, "23505");
        worker.run("SELECT FROM t WHERE id = 1 FOR UPDATE; DELETE FROM t WHERE id = 1").await;
        assert_eq!(inserter.code(enqueue).await, "55P03");
    });
}

#[test]
fn an_interval_that_an_insert_has_skipped_does_not_stay_locked() {
    scene("", async |_, mut inserter, mut writer| {
        writer.run("CREATE TABLE stay (nights int4range, EXCLUDE USING gist (nights WITH &&))").await;
        writer.run(BY_DEFAULT).await;
        let insert = format!("{READ_COMMITTED}; INSERT INTO stay VALUES ('[1,9)'), ('[20,29)') ON CONFLICT DO NOTHING");
        let first = "INSERT INTO stay VALUES ('[1,3)')";
        assert_eq!(beside(&mut inserter, &insert, &mut writer, [first, "SELECT 1"]).await, ["", ""]);
        for (nights, code) in [("[2,4)", "23P01"), ("[5,7)", ""), ("[21,22)", "55P03")] {
            assert_eq!(writer.code(&format!("INSERT INTO stay VALUES ('{nights}')")).await, code, "{nights}");
        }
    });
}

#[test]
fn a_row_that_was_deleted_during_a_wait_does_not_stay_locked() {
    scene("", async |_, mut waiter, mut deleter| {
        deleter.run(BY_DEFAULT).await;
        for change in ["DELETE FROM t WHERE id = 1", "UPDATE t SET n = 1 WHERE n = 0", "SELECT FROM t FOR UPDATE"] {
            let wait = format!("{READ_COMMITTED}; {change}");
            assert_eq!(beside(&mut waiter, &wait, &mut deleter, ["DELETE FROM t", "SELECT 1"]).await, ["", ""]);
            assert_eq!(deleter.code("INSERT INTO t VALUES (1, 0)").await, "", "{change}");
            waiter.run("COMMIT").await;
        }
    });
}

#[test]
fn a_stricter_writer_that_inserts_and_deletes_a_key_yields_to_its_inserter() {
    scene("", async |_, mut stricter, mut inserter| {
        let both = "BEGIN; INSERT INTO t VALUES (2, 0); DELETE FROM t WHERE id = 2; COMMIT";
        assert_eq!(
            beside(&mut stricter, both, &mut inserter, ["INSERT INTO t VALUES (2, 1)", "SELECT 1"]).await,
            ["40001", ""]
        );
    });
}

#[test]
fn a_child_does_not_wait_for_a_parent_that_is_not_committed() {
    scene("", async |_, mut child, mut parent| {
        child.run(&format!("{BY_DEFAULT}; CREATE TABLE c (t int REFERENCES t)")).await;
        for step in ["SELECT 1", "SELECT FROM t WHERE id = 2 FOR UPDATE", "DELETE FROM t WHERE id = 2"] {
            parent.run(&format!("{READ_COMMITTED}; INSERT INTO t VALUES (2, 0); {step}")).await;
            assert_eq!(child.code("INSERT INTO c VALUES (2)").await, "23503", "{step}");
            assert_eq!(child.code("INSERT INTO t VALUES (2, 1)").await, "55P03", "{step}");
            parent.run("ROLLBACK").await;
        }
    });
}
