//! `insert_all`.

use super::database;
use quorate::{Database, Params, SqlState, Value, blocking, params, positional};

const ITEMS: &str = "CREATE DOMAIN small AS int CHECK (VALUE < 9000);
    CREATE TABLE item (id int PRIMARY KEY, name varchar(5) NOT NULL DEFAULT 'none', size small)";

async fn count(db: &Database) -> i64 {
    db.query_one("SELECT count(*) FROM item", ()).await.unwrap()
}

#[tokio::test]
async fn tuples_structs_and_named_values_fill_their_columns() {
    #[derive(Params)]
    struct Item {
        size: i64,
        id: u8,
    }
    let db = database(ITEMS).await;
    let task = tokio::spawn(async move {
        let names = ["a".to_owned(), "bb".to_owned()];
        db.insert_all("item", &["name", "id"], names.iter().map(|name| (name, name.len()))).await?;
        db.insert_all("public.ITEM", &[], &[(3, "c", 30)]).await?;
        db.insert_all("item", &[], [Item { size: 40, id: 4 }]).await?;
        db.session().await?.insert_all("item", &["id"], [&Item { size: 50, id: 5 }]).await?;
        db.insert_all("item", &[], [params! { id: 6, size: 60 }, params! { size: 70, id: 7 }]).await?;
        assert_eq!(db.insert_all("item", &[], Vec::<Item>::new()).await?, 0);
        db.query_one::<String>("SELECT string_agg(item::text, '' ORDER BY id) FROM item", ()).await
    });
    assert_eq!(task.await.unwrap().unwrap(), "(1,a,)(2,bb,)(3,c,30)(4,none,40)(5,none,)(6,none,60)(7,none,70)");
}

#[tokio::test]
async fn values_are_fitted_as_parameters_are() {
    let db = database(
        "CREATE EXTENSION vector; CREATE TYPE mood AS ENUM ('ok'); CREATE TYPE pair AS (a bigint, b numeric(3, 1));
         CREATE TABLE t (a numeric(5, 2), b char(3), c mood[], d vector(2), e jsonb, f timestamp(0), g pair, h real[])",
    )
    .await;
    let row = positional![
        1.005,
        "x",
        ["ok"],
        [1.0_f32, 2.0],
        serde_json::json!({"a": 1}),
        "2024-02-29 12:00:00.7",
        Value::Record([Value::Int4(1), Value::Float8(2.25)].into()),
        [1, 2],
    ];
    db.execute("INSERT INTO t VALUES ($1, $2, $3, $4, $5, $6, $7, $8)", &row).await.unwrap();
    db.insert_all("t", &[], [row]).await.unwrap();
    let rows: Vec<String> = db.query_all("SELECT t::text FROM t", ()).await.unwrap();
    assert_eq!(rows, [r#"(1.01,"x  ",{ok},"[1,2]","{""a"": 1}","2024-02-29 12:00:01","(1,2.3)","{1,2}")"#; 2]);
}

#[tokio::test]
async fn a_refused_row_is_named_and_nothing_is_kept() {
    let db = database(ITEMS).await;
    db.batch(
        "CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
         CREATE TRIGGER veto BEFORE INSERT ON item FOR EACH ROW WHEN (NEW.name = 'veto') EXECUTE FUNCTION veto()",
    )
    .await
    .unwrap();
    for (bad, reason, place) in [
        (positional![1, "a", 1], "duplicate key", ""),
        (positional![0, None::<&str>, 1], "not-null", ""),
        (positional![0, "a", 9000], "domain small", ""),
        (positional![0, "veto", 1], "no", ""),
        (positional![0, "a"], "the row has 2 values, but 3 columns are inserted", ""),
        (positional![0, "too long", 1], "too long", ", column name"),
        (positional![i64::MAX, "a", 1], "out of range", ", column id"),
        (positional![0, "a", [1]], "the value is of type integer[], but integer is wanted", ", column size"),
    ] {
        let rows = (1..=1_002).map(|id| positional![id, "a", 1]).chain([bad, positional![-1, "a", 1]]);
        let error = db.insert_all("item", &[], rows).await.unwrap_err();
        assert!(error.message().contains(reason), "{error:?}");
        assert!(error.context().is_some_and(|it| it.ends_with(&format!("COPY item, row 1003{place}"))), "{error:?}");
        assert_eq!(count(&db).await, 0);
    }
    db.batch("CREATE TABLE part (id int PRIMARY KEY, parent int REFERENCES part, note text)").await.unwrap();
    let nul = db.insert_all("part", &["id", "note"], [(1, "a\0")]).await.unwrap_err();
    assert_eq!((nul.sqlstate(), nul.column()), (Some(SqlState::CHARACTER_NOT_IN_REPERTOIRE), Some("note")));
    let orphan = db.insert_all("part", &["id", "parent"], [(1, 1), (2, 9)]).await.unwrap_err();
    assert_eq!((orphan.sqlstate(), orphan.context()), (Some(SqlState::FOREIGN_KEY_VIOLATION), None));
    for (row, message) in [
        (params! { size: 1, id: 1 }, "the row has a value for \"size\", which is not among the inserted columns"),
        (params! { id: 1, id: 2 }, "the row has two values for column \"id\""),
        (params! {}, "the row has no value for column \"id\""),
    ] {
        assert_eq!(db.insert_all("item", &["id"], [row]).await.unwrap_err().message(), message);
    }
}

#[tokio::test]
async fn rights_are_those_of_copy_and_names_stay_names() {
    let db = database(ITEMS).await;
    db.batch("CREATE ROLE app LOGIN; GRANT INSERT (id) ON item TO app").await.unwrap();
    let app = db.as_role("app");
    let state = async |table, column| app.insert_all(table, &[column], [(1,)]).await.unwrap_err().sqlstate().unwrap();
    assert_eq!(state("item", "size").await, SqlState::INSUFFICIENT_PRIVILEGE);
    assert_eq!(state("item", "id) FROM STDIN --").await, SqlState::UNDEFINED_COLUMN);
    assert_eq!(state("item (id) FROM STDIN --", "id").await, SqlState::INVALID_NAME);
    assert_eq!(state("item(id)", "id").await, SqlState::UNDEFINED_TABLE);
    assert_eq!(app.insert_all("item", &["id"], [(2,)]).await.unwrap(), 1);
    db.batch("ALTER TABLE item ENABLE ROW LEVEL SECURITY").await.unwrap();
    assert_eq!(state("item", "id").await, SqlState::FEATURE_NOT_SUPPORTED);
}

#[tokio::test]
async fn an_endless_iterator_is_read_in_batches_and_can_be_cancelled() {
    let db = database(ITEMS).await;
    let session = db.session().await.unwrap();
    let cancel = session.cancel_handle();
    let mut last = 0;
    let rows = (1..).map(|id| {
        last = id;
        if id == 1_500 {
            cancel.cancel();
        }
        (id,)
    });
    assert!(session.insert_all("item", &["id"], rows).await.unwrap_err().is(SqlState::QUERY_CANCELED));
    assert!(last <= 2_001, "{last} rows were read");
    assert_eq!(session.query_one::<i64>("SELECT count(*) FROM item", ()).await.unwrap(), 0);
}

#[tokio::test]
async fn a_dropped_call_keeps_no_row_and_leaves_its_session_usable() {
    let db = database(ITEMS).await;
    let session = db.session().await.unwrap();
    let is_far = tokio::sync::Notify::new();
    let rows = (1..).inspect(|id| {
        if *id == 1_500 {
            is_far.notify_one();
        }
    });
    tokio::select! {
        biased;
        () = is_far.notified() => {}
        ended = session.insert_all("item", &["id"], rows.map(|id| (id,))) => panic!("{ended:?}"),
    }
    assert_eq!(session.insert_all("item", &["id"], [(1,)]).await.unwrap(), 1);
    assert_eq!(count(&db).await, 1);
}

#[test]
fn blocking_rows_may_come_from_another_session_only() {
    let db = blocking::Database::in_memory().unwrap();
    db.batch(ITEMS).unwrap();
    let series = "SELECT generate_series(1, 5000)";
    let tx = db.begin().unwrap();
    let rows = db.query::<(i32,)>(series, ()).unwrap().map(Result::unwrap);
    assert_eq!(tx.insert_all("item", &["id"], rows).unwrap(), 5_000);
    let own = (1..=2).map(|id| (if tx.batch("").is_err_and(|it| it.is(SqlState::OBJECT_IN_USE)) { -id } else { 0 },));
    assert_eq!(tx.insert_all("item", &["id"], own).unwrap(), 2);
    assert_eq!(tx.query_one::<i32>("SELECT min(id) FROM item", ()).unwrap(), -2);
    tx.rollback().unwrap();
    assert_eq!(db.query_one::<i64>("SELECT count(*) FROM item", ()).unwrap(), 0);
}
