//! The applier of subscriptions, with sequences of changes that only PostgreSQL sends: Quorate sends net effects.

use super::scripted_source::ScriptedSource;
use crate::session::{answer, connect, node, run_all};
use quorate::SqlState;
use quorate::session::Session;
use quorate_pgclient::replication::{Change, Datum, OldRow, Tuple};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// Values between spaces; `~` is one that is unchanged.
fn tuple(text: &str) -> Tuple {
    let datum = |value: &str| if value == "~" { Datum::Unchanged } else { Datum::Text(value.to_owned().into()) };
    text.split(' ').map(datum).collect()
}

fn insert(new: &str) -> Change {
    Change::Insert { relation: 0, new: tuple(new) }
}

fn update(old: &str, new: &str) -> Change {
    Change::Update { relation: 0, old: Some(OldRow::Whole(tuple(old))), new: tuple(new) }
}

fn delete(old: &str) -> Change {
    Change::Delete { relation: 0, old: OldRow::Whole(tuple(old)) }
}

async fn rows(session: &mut Session) -> Vec<String> {
    let text = answer(session, "SELECT concat_ws(' ', a, b, c) FROM t").await;
    let mut rows: Vec<String> = text.lines().skip(1).map(str::to_owned).collect();
    rows.pop();
    rows.sort_unstable();
    rows
}

/// A change that the source could make to these rows, which it makes. `b` is unique with `a`, if that is a key.
fn random_change(rng: &mut StdRng, rows: &mut Vec<[String; 3]>, has_key: bool) -> Change {
    let old = (!rows.is_empty() && rng.random_bool(0.7)).then(|| rows.swap_remove(rng.random_range(0..rows.len())));
    let values = if has_key { 30 } else { 2 };
    let mut new = loop {
        let mut number = || rng.random_range(0..values).to_string();
        let new = [number(), number(), ["1.0", "1.00", "2"][rng.random_range(0..3)].to_owned()];
        if !has_key || rows.iter().all(|row| row[0] != new[0] && row[1] != new[1]) {
            break new;
        }
    };
    let change = match old {
        Some(old) if rows.len() > 12 || rng.random_bool(0.2) => return delete(&old.join(" ")),
        Some(old) if rng.random_bool(0.3) => {
            new[2].clone_from(&old[2]);
            update(&old.join(" "), &format!("{} {} ~", new[0], new[1]))
        }
        Some(old) => update(&old.join(" "), &new.join(" ")),
        None => insert(&new.join(" ")),
    };
    rows.push(new);
    change
}

#[tokio::test]
async fn a_batch_has_the_effect_of_its_changes_one_by_one() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let parts = "CREATE TABLE t0 PARTITION OF t FOR VALUES FROM (0) TO (1); CREATE TABLE t1 PARTITION OF t DEFAULT";
    let (columns, mut rng) = ("(a int NOT NULL, b int, c numeric)", StdRng::seed_from_u64(1));
    for (key, definition) in [
        (1, "; ALTER TABLE t ADD PRIMARY KEY (a), ADD UNIQUE (b)".to_owned()),
        (1, "; CREATE UNIQUE INDEX ON t (a DESC); ALTER TABLE t ADD own serial PRIMARY KEY".to_owned()),
        (1, format!("PARTITION BY RANGE (b); {parts}")),
        (3, String::new()),
        (3, format!("PARTITION BY RANGE (a); {parts}; CREATE INDEX ON t (c, b)")),
    ] {
        run_all(&mut session, &[&format!("CREATE TABLE t {columns} {definition}")]).await;
        let (mut source, mut model) = (ScriptedSource::subscribe(&node, key).await, Vec::new());
        for length in [1, 2, 40, 3, 100, 7] {
            let mut call = || (0..length).map(|_| random_change(&mut rng, &mut model, key == 1)).collect();
            source.commit(vec![call(), call()]).await.unwrap();
            let mut expected: Vec<String> = model.iter().map(|row| row.join(" ")).collect();
            expected.sort_unstable();
            assert_eq!(rows(&mut session).await, expected, "{definition}");
        }
        source.unsubscribe().await;
        run_all(&mut session, &["DROP TABLE t"]).await;
    }
}

#[tokio::test]
async fn an_error_names_the_table_the_key_and_the_position() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let create = "CREATE TABLE t (a int PRIMARY KEY, b int UNIQUE, c text); INSERT INTO t VALUES (1, 1, 'x')";
    run_all(&mut session, &[create]).await;
    for (change, code, place) in [
        (insert("3 1 y"), SqlState::UNIQUE_VIOLATION, "INSERT into public.t has the key (a)=(3)"),
        (update("4 4 y", "4 5 y"), SqlState::NO_DATA_FOUND, "UPDATE of public.t has the key (a)=(4)"),
        (delete("four 4 y"), SqlState::INVALID_TEXT_REPRESENTATION, "DELETE from public.t has the key (a)=(four)"),
        (insert("5 5 ~"), SqlState::PROTOCOL_VIOLATION, "(a)=(5)"),
        (insert("6 6"), SqlState::PROTOCOL_VIOLATION, "(a)=(6)"),
        (insert(&format!("7 7 {}", "x".repeat(8 << 20))), SqlState::PROGRAM_LIMIT_EXCEEDED, "(a)=(7)"),
    ] {
        let changes = vec![insert("2 2 y"), change, insert("9 9 y")];
        let mut source = ScriptedSource::subscribe(&node, 1).await;
        let (sqlstate, error) = source.commit(vec![changes]).await.unwrap_err();
        let detail = format!("{place}, and was committed at {}.", source.last_commit());
        assert!(sqlstate == code.as_str() && error.contains(&detail), "{sqlstate}: {error}");
        source.unsubscribe().await;
    }
    assert_eq!(rows(&mut session).await, ["1 1 x"]);
}

#[tokio::test]
async fn only_the_row_triggers_of_replicas_fire_and_they_see_each_change() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let schema = "
        CREATE TABLE t (a int PRIMARY KEY, b int UNIQUE DEFERRABLE, c text);
        CREATE TABLE child (a int REFERENCES t ON DELETE CASCADE);
        CREATE TABLE log (n serial, line text);
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN INSERT INTO log (line) SELECT TG_NAME || ':' || coalesce(sum(b), 0) FROM t; RETURN NULL; END $$;
        INSERT INTO t VALUES (1, 1, 'x'), (2, 2, 'x');
        INSERT INTO child VALUES (1);
        CREATE TRIGGER origin AFTER UPDATE ON t FOR EACH ROW EXECUTE FUNCTION note();
        CREATE TRIGGER replica AFTER UPDATE ON t FOR EACH ROW EXECUTE FUNCTION note();
        CREATE TRIGGER whole AFTER UPDATE ON t EXECUTE FUNCTION note();
        ALTER TABLE t ENABLE REPLICA TRIGGER replica, ENABLE ALWAYS TRIGGER whole";
    run_all(&mut session, &[schema]).await;
    let mut source = ScriptedSource::subscribe(&node, 1).await;
    let truncate = Change::Truncate { relations: vec![0], cascades: false, restarts_identity: false };
    let calls = vec![
        vec![update("1 1 x", "1 2 x")],
        vec![update("2 2 x", "2 3 x"), update("2 3 x", "2 4 x"), delete("1 2 x"), truncate, insert("5 5 y")],
    ];
    source.commit(calls).await.unwrap();
    assert_eq!(rows(&mut session).await, ["5 5 y"]);
    let seen =
        answer(&mut session, "SELECT string_agg(line, ' ' ORDER BY n), (SELECT count(*) FROM child) FROM log").await;
    assert_eq!(seen.lines().nth(1), Some("replica:4 replica:5 replica:6 | 1"));
}
