//! Large values: the statements that leave them alone, and the conflicts over them.

use super::{Session, scene};
use quorate_storage::large_value::LargeValueRef;
use quorate_storage::{Engine, Keyspace, Op, Span};
use quorate_tests::simulation::World;
use std::time::Duration;

const PAGES: &str = "CREATE TABLE page (id int PRIMARY KEY, views int, body text NOT NULL, \
    owner int REFERENCES t ON UPDATE CASCADE ON DELETE CASCADE) PARTITION BY RANGE (id); \
    CREATE TABLE pages PARTITION OF page DEFAULT; \
    INSERT INTO page SELECT id, 0, repeat('x', 10000), 1 FROM generate_series(1, 4) id";

/// The keys of all large values, once every replica has them.
async fn value_keys(world: &World) -> Vec<Vec<u8>> {
    tokio::time::sleep(Duration::from_secs(1)).await;
    world.states()[0].scan(Keyspace::Values, &Span::all()).map(|pair| pair.unwrap().0.to_vec()).collect()
}

async fn findings(session: &mut Session) -> String {
    format!("{:?}", session.0.query("CHECK TABLE pages").await.unwrap())
}

#[test]
fn statements_that_do_not_use_a_value_succeed_without_it() {
    scene("", async |world, mut session, _| {
        session.run(PAGES).await;
        session.run("CREATE INDEX by_length ON page (length(body))").await;
        for key in value_keys(world).await {
            let delete = Op::Delete { keyspace: Keyspace::Values, key };
            world.states().iter().for_each(|engine| engine.write(vec![delete.clone()]).unwrap());
        }
        for sql in ["SELECT max(body) FROM page", "UPDATE page SET id = 9 WHERE id = 1", "DELETE FROM page"] {
            assert_eq!(session.code(sql).await, "XX001", "{sql}");
        }
        assert!(findings(&mut session).await.contains("a large value of a stored row is missing"));
        for sql in [
            "SELECT sum(views) FROM page",
            "SELECT * FROM page WHERE views = 7 AND body LIKE '%y%'",
            "SELECT max(body) FROM page WHERE views = 7",
            "UPDATE page SET views = views + 1 RETURNING id",
            "UPDATE page SET views = n FROM t WHERE t.id = page.owner",
            "INSERT INTO page VALUES (1, 1, '') ON CONFLICT (id) DO UPDATE SET views = page.views + 1",
            "MERGE INTO page USING t ON t.id = page.id WHEN MATCHED THEN UPDATE SET views = 5",
            "UPDATE t SET id = 2",
            "CREATE INDEX ON page (views)",
            "SELECT * FROM page WHERE views = 5 AND owner = 7 FOR UPDATE SKIP LOCKED",
            "CREATE INDEX CONCURRENTLY ON pages (owner)",
            "ALTER TABLE page ADD CHECK (views >= 0), ALTER views SET NOT NULL",
            "ANALYZE page",
            "DROP INDEX by_length",
            "UPDATE page SET body = '' WHERE id = 2",
            "DELETE FROM page WHERE id = 1",
            "DELETE FROM t",
        ] {
            assert_eq!(session.code(sql).await, "", "{sql}");
        }
    });
}

#[test]
fn only_a_new_value_is_written_and_conflicts_with_its_readers() {
    scene("", async |world, mut reader, mut writer| {
        writer.run(PAGES).await;
        for (set, values, code) in
            [("views = 1", 4, ""), ("body = lower(body)", 4, ""), ("body = upper(body)", 5, "40001")]
        {
            reader.run("BEGIN; SELECT body FROM page WHERE id = 1").await;
            writer.run(&format!("UPDATE page SET {set} WHERE id = 1 RETURNING *")).await;
            assert_eq!(reader.code("INSERT INTO t (n) VALUES (1); COMMIT").await, code, "{set}");
            assert_eq!(value_keys(world).await.len(), values, "{set}");
        }
        let (row_key, _) = quorate_storage::keys::unescape_terminated(&value_keys(world).await[0]).unwrap();
        let key = LargeValueRef { column: 1, length: 0, token: 0 }.key(&row_key);
        let orphan = Op::Put { keyspace: Keyspace::Values, key, value: Vec::new() };
        world.states().iter().for_each(|engine| engine.write(vec![orphan.clone()]).unwrap());
        assert!(findings(&mut writer).await.contains("a large value belongs to no row"));
    });
}

#[test]
fn a_filtered_scan_resumes_where_its_values_fill_a_part() {
    scene("", async |_, mut session, _| {
        session.run("CREATE TABLE file (id int PRIMARY KEY, n int UNIQUE, body text)").await;
        session.run("INSERT INTO file SELECT n, n, repeat(repeat('x', 1000), 700) FROM generate_series(1, 12) n").await;
        for access in ["ORDER BY id", "ORDER BY id DESC", "AND n BETWEEN 1 AND 12 ORDER BY n"] {
            let rows = format!("SELECT id, body FROM file WHERE id % 4 > 0 {access} LIMIT 99");
            let sql = format!(
                "DO $$ BEGIN ASSERT (SELECT sum(id * octet_length(body)) FROM ({rows}) r) = 54 * 700000; END $$"
            );
            assert_eq!(session.code(&sql).await, "", "{access}");
        }
    });
}
