//! Functions that are generic over the handles.

use super::database;
use quorate::{Executor, Result, blocking};
use std::sync::Arc;

const USERS: &str = "CREATE TABLE users (id int PRIMARY KEY, name text); INSERT INTO users VALUES (1, 'Ann')";

async fn find_user(db: &impl Executor, name: &str) -> Result<Option<i64>> {
    db.query_opt("SELECT id FROM users WHERE name = $1 OR name = ANY($2)", (name, &[name][..])).await
}

async fn use_every_method(db: impl Executor, names: &[String]) -> Result<Vec<u8>> {
    db.batch("DELETE FROM users").await?;
    db.insert_all("users", &[], names.iter().map(|name| (name.len(), name))).await?;
    db.copy_in("COPY users FROM STDIN", &b"9\tEve\n"[..]).await?;
    let rename = db.prepare("UPDATE users SET name = $1 WHERE id = 9").await?;
    assert_eq!(db.execute(&rename, (&names[0],)).await?, 1);
    assert_eq!(db.query_all::<i32>("SELECT id FROM users ORDER BY id", ()).await?, [2, 9]);
    assert_eq!(db.query_one::<i64>("SELECT count(*) FROM users", ()).await?, 2);
    assert_eq!(db.query::<i32>("SELECT 7", ()).await?.next().await?, Some(7));
    let mut out = Vec::new();
    db.copy_out("COPY users TO STDOUT", &mut out).await?;
    Ok(out)
}

#[tokio::test]
async fn one_function_serves_every_handle_in_a_spawned_task() {
    let db = database(USERS).await;
    let task = tokio::spawn(async move {
        let name = "Ann".to_owned();
        assert_eq!(find_user(&db, &name).await?, Some(1));
        assert_eq!(find_user(&&db, &name).await?, Some(1));
        assert_eq!(find_user(&Arc::new(db.session().await?), &name).await?, Some(1));
        assert_eq!(db.transaction(async |tx| find_user(tx, &name).await).await?, Some(1));

        let tx = db.begin().await?;
        assert_eq!(use_every_method(&tx, &["Bo".to_owned()]).await?, b"2\tBo\n9\tBo\n");
        tx.rollback().await?;
        assert_eq!(find_user(&db, "Bo").await?, None);
        db.close().await
    });
    task.await.unwrap().unwrap();
}

#[test]
fn one_function_serves_every_blocking_handle() {
    fn count(db: &impl blocking::Executor) -> Result<i64> {
        db.query_one("SELECT count(*) FROM users", ())
    }
    let db = blocking::Database::in_memory().unwrap();
    db.batch(USERS).unwrap();
    assert_eq!(count(&db).unwrap(), 1);
    assert_eq!(count(&Arc::new(db.session().unwrap())).unwrap(), 1);
    assert_eq!(db.transaction(|tx| tx.batch("DELETE FROM users").and_then(|()| count(tx))).unwrap(), 0);
}

mod earlier_program {
    use quorate::sql::types::*;
    use quorate::*;

    trait Script {
        fn batch(&self) -> &'static str {
            "its own"
        }
    }

    impl Script for std::sync::Arc<Database> {}

    #[tokio::test]
    async fn names_keep_their_meaning_under_glob_imports() {
        let db = std::sync::Arc::new(Database::in_memory().await.unwrap());
        assert_eq!(db.batch(), "its own");
        assert_eq!(Json::parse("[1]").unwrap().to_text(), "[1]");
        db.close().await.unwrap();
    }
}
