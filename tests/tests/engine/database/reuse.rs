//! The state that a session keeps between statements shows nothing of an earlier one, and skips no check.

use super::accounts;
use quorate::session::ColumnDesc;
use quorate::{ColumnMap, Database, ErrorKind, FromRow, Result, Row, Session, SqlState, Statement};
use std::marker::PhantomData;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const OWNER: &str = "SELECT owner FROM account WHERE id = $1";

/// The owner of account 1, or else the SQLSTATE. The second run has a stamp, and must agree with the first.
async fn owner(session: &Session, statement: &Statement) -> String {
    let read = async || match session.query_opt::<String>(statement, (1,)).await {
        Ok(owner) => owner.unwrap_or_default(),
        Err(error) => error.sqlstate().unwrap().to_string(),
    };
    let first = read().await;
    assert_eq!(read().await, first);
    first
}

#[tokio::test]
async fn a_stamp_ends_with_each_change_of_rights_role_or_settings() {
    let db = accounts().await;
    db.batch("CREATE ROLE clerk; CREATE ROLE guest; GRANT SELECT ON account TO clerk").await.unwrap();
    let (session, statement) = (db.session().await.unwrap(), db.prepare(OWNER).await.unwrap());
    for (by_others, own, expected) in [
        ("", "", "Ann"),
        ("", "SET ROLE guest", "42501"),
        ("GRANT clerk TO guest", "", "Ann"),
        ("REVOKE clerk FROM guest", "", "42501"),
        ("", "SELECT set_config('role', 'clerk', false)", "Ann"),
        ("ALTER TABLE account ENABLE ROW LEVEL SECURITY", "", ""),
        ("CREATE POLICY first ON account USING (id = 1)", "", "Ann"),
        ("", "SET row_security = off", "42501"),
        ("", "RESET ROLE", "Ann"),
    ] {
        db.batch(by_others).await.unwrap();
        session.batch(own).await.unwrap();
        assert_eq!(owner(&session, &statement).await, expected, "{by_others}{own}");
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_revocation_reaches_a_block_that_keeps_its_catalog() {
    let db = accounts().await;
    db.batch("CREATE ROLE clerk; GRANT SELECT ON account TO clerk").await.unwrap();
    let (session, statement) = (db.session().await.unwrap(), db.prepare(OWNER).await.unwrap());
    session.batch("SET ROLE clerk").await.unwrap();
    session.batch("BEGIN ISOLATION LEVEL REPEATABLE READ").await.unwrap();
    assert_eq!(owner(&session, &statement).await, "Ann");
    db.batch("REVOKE SELECT ON account FROM clerk").await.unwrap();
    assert!(session.execute(&statement, (1,)).await.unwrap_err().is(SqlState::INSUFFICIENT_PRIVILEGE));
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_stamp_serves_all_partitions_until_a_revocation() {
    let db = Database::in_memory().await.unwrap();
    let schema = "
        CREATE TABLE account (id int PRIMARY KEY, owner text) PARTITION BY LIST (id);
        CREATE TABLE first_account PARTITION OF account FOR VALUES IN (1);
        CREATE TABLE second_account PARTITION OF account FOR VALUES IN (2);
        INSERT INTO account VALUES (1, 'Ann'), (2, 'Bob');
        CREATE ROLE clerk;
        GRANT SELECT ON account TO clerk";
    db.batch(schema).await.unwrap();
    let session = db.session().await.unwrap();
    session.batch("SET ROLE clerk").await.unwrap();
    for (id, expected) in [(1, Some("Ann")), (2, Some("Bob")), (3, None), (1, Some("Ann"))] {
        assert_eq!(session.query_opt::<String>(OWNER, (id,)).await.unwrap().as_deref(), expected);
    }
    db.batch("REVOKE SELECT ON account FROM clerk").await.unwrap();
    for id in 1..=3 {
        assert!(session.execute(OWNER, (id,)).await.unwrap_err().is(SqlState::INSUFFICIENT_PRIVILEGE));
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_statement_follows_the_names_of_the_session_that_runs_it() {
    let db = accounts().await;
    let other = "CREATE SCHEMA other; CREATE TABLE other.account (id int PRIMARY KEY, owner bigint)";
    db.batch(&format!("{other}; INSERT INTO other.account VALUES (1, 7)")).await.unwrap();
    let (session, statement) = (db.session().await.unwrap(), db.prepare(OWNER).await.unwrap());
    for (sql, expected) in [
        ("", "Ann"),
        ("BEGIN; SAVEPOINT s", "Ann"),
        ("ALTER TABLE account RENAME TO old; CREATE TABLE account (id int PRIMARY KEY, owner text)", ""),
        ("INSERT INTO account VALUES (1, 'Eve')", "Eve"),
        ("ROLLBACK TO s", "Ann"),
        ("COMMIT", "Ann"),
    ] {
        session.batch(sql).await.unwrap();
        assert_eq!(owner(&session, &statement).await, expected, "{sql}");
    }
    let elsewhere = db.session().await.unwrap();
    elsewhere.batch("SET search_path = other").await.unwrap();
    assert_eq!(owner(&elsewhere, &statement).await, "7");
    db.close().await.unwrap();
}

#[tokio::test]
async fn statements_that_share_a_slot_stay_apart() {
    let db = accounts().await;
    let mut statements = Vec::new();
    for addend in 0..70 {
        statements.push(db.prepare(&format!("SELECT id + {addend} FROM account WHERE id = $1")).await.unwrap());
    }
    for _ in 0..2 {
        for (statement, expected) in statements.iter().zip(2..) {
            assert_eq!(db.query_one::<i64>(statement, (2,)).await.unwrap(), expected);
        }
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn nothing_computed_for_one_statement_reaches_the_next() {
    let db = accounts().await;
    let definer =
        "CREATE FUNCTION who() RETURNS text SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN current_user; END'";
    db.batch(&format!("CREATE ROLE guest; {definer}")).await.unwrap();
    let session = db.session().await.unwrap();
    // The set of a list is kept by its address, and the value of a subquery by its number.
    let listed = "SELECT count(*) + (SELECT max(id) FROM account) FROM generate_series(1, 9) n WHERE n = ANY ($1)";
    assert_eq!(session.query_one::<i64>(listed, (Vec::from_iter(1..100),)).await.unwrap(), 11);
    session.execute("INSERT INTO account VALUES (30, 'Eve')", ()).await.unwrap();
    assert_eq!(session.query_one::<i64>(listed, (Vec::from_iter(9..100),)).await.unwrap(), 31);
    session.batch("SET ROLE guest").await.unwrap();
    assert_ne!(session.query_one::<String>("SELECT who()", ()).await.unwrap(), "guest");
    assert_eq!(session.query_one::<String>("SELECT current_user", ()).await.unwrap(), "guest");
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_portal_keeps_its_parameters_beside_later_statements() {
    let db = accounts().await;
    db.batch("INSERT INTO account SELECT id, 'x' FROM generate_series(3, 3000) id").await.unwrap();
    let tx = db.begin().await.unwrap();
    let mut rows = tx.query::<i64>("SELECT id + $1 FROM account ORDER BY id", (10,)).await.unwrap();
    for id in 1..=3000 {
        assert_eq!(rows.next().await.unwrap(), Some(id + 10));
        if id % 500 == 0 {
            assert_eq!(tx.query_one::<String>(OWNER, (2,)).await.unwrap(), "Bob");
        }
    }
    drop(rows);
    tx.commit().await.unwrap();
    db.close().await.unwrap();
}

/// A type with its own `FromRow`, which is not `Send`.
struct Local(i64, PhantomData<Rc<()>>);

impl FromRow for Local {
    fn resolve(columns: &[ColumnDesc]) -> Result<ColumnMap> {
        ColumnMap::by_name(columns, &["n"])
    }

    fn from_row(row: Row, map: &ColumnMap) -> Result<Local> {
        row.get(map.position(0)).map(|n| Local(n, PhantomData))
    }
}

#[tokio::test]
async fn results_of_many_batches_are_read_whole_as_any_type() {
    const MANY: &str = "SELECT n::text AS text, n FROM generate_series(1, 5000) n";
    let db = Database::in_memory().await.unwrap();
    let pairs: Vec<(String, i64)> = db.query_all(MANY, ()).await.unwrap();
    assert!(pairs.into_iter().eq((1..=5000).map(|n| (n.to_string(), n))));
    let error = db.query_one::<Row>(MANY, ()).await.unwrap_err();
    assert_eq!(error.message(), "the query returned 5000 rows, but one is wanted");
    assert_eq!(db.query_all::<(i64, i8)>(MANY, ()).await.unwrap_err().kind(), ErrorKind::Decode);
    assert_eq!(db.query_all::<Row>("SELECT FROM generate_series(1, 5000)", ()).await.unwrap().len(), 5000);
    assert_eq!(db.query_all::<i64>("SELECT 1", ()).await.unwrap(), [1]);
    let shared = db.clone();
    let sum = tokio::spawn(async move {
        let rows: Vec<Local> = shared.query_all(MANY, ()).await.unwrap();
        rows.iter().map(|row| row.0).sum::<i64>()
    });
    assert_eq!(sum.await.unwrap(), 12_502_500);
    db.close().await.unwrap();
}

#[tokio::test]
async fn calls_with_borrowed_statements_and_parameters_can_be_spawned() {
    let db = accounts().await;
    let (shared, statement) = (db.clone(), db.prepare(OWNER).await.unwrap());
    let task = tokio::spawn(async move {
        let (sql, ids) = (String::from("SELECT id FROM account WHERE owner = $1"), [2]);
        let owner: String = shared.query_one(&statement, &ids[..]).await?;
        let tx = shared.begin().await?;
        tx.execute(&sql, [owner.as_str()]).await?;
        let id = tx.query::<i64>(sql.as_str(), (&owner,)).await?.next().await?;
        tx.commit().await.map(|()| id)
    });
    assert_eq!(task.await.unwrap().unwrap(), Some(2));
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_loop_of_reads_by_key_lets_other_tasks_run() {
    let db = accounts().await;
    db.query_one::<String>(OWNER, (1,)).await.unwrap();
    let has_run = Arc::new(AtomicBool::new(false));
    let flag = has_run.clone();
    let task = tokio::spawn(async move { flag.store(true, Ordering::Relaxed) });
    for _ in 0..300 {
        db.query_one::<String>(OWNER, (1,)).await.unwrap();
    }
    assert!(has_run.load(Ordering::Relaxed));
    task.await.unwrap();
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_short_result_is_read_from_its_stored_form() {
    const BY_SHELF: &str = "SELECT name, id, late FROM item WHERE shelf = $1";
    let db = Database::in_memory().await.unwrap();
    let schema = "CREATE TABLE item (id int PRIMARY KEY, shelf int, name text); CREATE INDEX ON item (shelf);
        INSERT INTO item VALUES (1, 1, 'a name that is too long to lie inline'), (2, 1, NULL), (3, 2, repeat('x', 300000));
        ALTER TABLE item ADD late varchar DEFAULT 'old'";
    db.batch(schema).await.unwrap();
    let rows = db.query_all::<(Option<String>, i64, String)>(BY_SHELF, (1,)).await.unwrap();
    let name = "a name that is too long to lie inline".to_owned();
    assert_eq!(rows, [(Some(name.clone()), 1, "old".to_owned()), (None, 2, "old".to_owned())]);
    let whole = db.query_all::<Row>(BY_SHELF, (1,)).await.unwrap();
    assert_eq!(
        (whole[0].get::<String>("name").unwrap(), whole[1].get::<String>("id").unwrap()),
        (name, "2".to_owned())
    );
    let misfit = db.query_all::<(i64, i64, String)>(BY_SHELF, (1,)).await.unwrap_err();
    assert_eq!(misfit.detail(), Some("The value is \"a name that is too long to lie inline\"."));
    assert_eq!(db.query_one::<Row>(BY_SHELF, (1,)).await.unwrap_err().kind(), ErrorKind::TooManyRows);
    // A large value lies apart from its row.
    assert_eq!(db.query_one::<(String, i32, String)>(BY_SHELF, (2,)).await.unwrap().0.len(), 300_000);
    db.close().await.unwrap();
}
