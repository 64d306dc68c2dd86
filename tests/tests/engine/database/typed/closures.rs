//! `try_transaction`: closures that own and change their variables, and return their own errors.

use super::database;
use quorate::{Database, Error, SqlState, TxOptions, blocking};

const LOG: &str = "CREATE TABLE log (line text)";
/// It must follow another statement: the session itself repeats the first of a transaction.
const CONFLICT: &str = "DO $$ BEGIN RAISE EXCEPTION 'conflict' USING ERRCODE = '40001'; END $$";

#[derive(Debug)]
enum AppError {
    Refused(String),
    Database(Error),
}

impl From<Error> for AppError {
    fn from(error: Error) -> AppError {
        AppError::Database(error)
    }
}

async fn lines(db: &Database) -> Vec<String> {
    db.query_all("SELECT line FROM log", ()).await.unwrap()
}

/// Fails the first attempt by a wrapped conflict, and the second by a swallowed one.
async fn append(db: &Database, line: &str, attempts: &mut Vec<u32>) -> Result<usize, AppError> {
    db.try_transaction(async |tx| {
        attempts.push(tx.attempt());
        tx.execute("INSERT INTO log VALUES ($1)", (line,)).await?;
        match attempts.len() {
            1 => tx.batch(CONFLICT).await.map_err(|error| AppError::Refused(error.to_string()))?,
            2 => drop(tx.batch(CONFLICT).await),
            _ => {}
        }
        Ok(attempts.len())
    })
    .await
}

#[tokio::test]
async fn a_closure_borrows_owns_and_counts_in_a_spawned_task() {
    let db = database(LOG).await;
    let task = tokio::spawn(async move {
        let mut attempts = Vec::new();
        assert_eq!(append(&db, "borrowed", &mut attempts).await.unwrap(), 3);
        assert_eq!(attempts, [1, 2, 3]);

        let mut owned = "owned".to_owned();
        db.try_transaction(async move |tx| -> Result<_, Box<dyn std::error::Error + Send + Sync>> {
            owned.push('!');
            tx.execute("INSERT INTO log VALUES ($1)", (&owned,)).await?;
            Ok(tx.batch(if tx.attempt() == 1 { CONFLICT } else { "" }).await?)
        })
        .await
        .unwrap();
        lines(&db).await
    });
    assert_eq!(task.await.unwrap(), ["borrowed", "owned!!"]);
}

#[tokio::test]
async fn an_error_of_the_application_rolls_back_and_is_returned() {
    let db = database(LOG).await;
    let mut attempts = 0;
    let refused = db.try_transaction(async |tx| -> Result<i32, Box<dyn std::error::Error>> {
        attempts += 1;
        tx.batch("INSERT INTO log VALUES ('lost')").await?;
        Ok("one".parse()?)
    });
    assert!(refused.await.unwrap_err().is::<std::num::ParseIntError>());
    assert_eq!((attempts, lines(&db).await.len()), (1, 0));
}

#[tokio::test]
async fn the_last_conflict_is_returned_with_the_number_of_attempts() {
    let db = database(LOG).await;
    let options = TxOptions::default().max_attempts(3);
    let wrapped = db.try_transaction_with(options.clone(), async |tx| {
        tx.batch("INSERT INTO log VALUES ('lost')").await?;
        tx.batch(CONFLICT).await.map_err(|_| AppError::Refused("wrapped".to_owned()))
    });
    let Err(AppError::Database(error)) = wrapped.await else { panic!("the conflict is hidden") };
    assert_eq!((error.sqlstate(), error.attempts()), (Some(SqlState::SERIALIZATION_FAILURE), 3));

    // As in `transaction`, a retryable `Error` counts wherever it comes from.
    let foreign =
        db.try_transaction_with(options, async |_| Err::<(), _>(Error::new(SqlState::SERIALIZATION_FAILURE, "own")));
    assert_eq!(foreign.await.unwrap_err().attempts(), 3);
}

#[tokio::test]
async fn a_closure_that_has_committed_is_not_run_again() {
    let db = database(LOG).await;
    let failed = db.try_transaction(async |tx| {
        tx.batch("INSERT INTO log VALUES ('kept'); COMMIT").await?;
        Err::<(), _>(Error::new(SqlState::SERIALIZATION_FAILURE, "late"))
    });
    assert_eq!(failed.await.unwrap_err().attempts(), 1);
    assert_eq!(lines(&db).await, ["kept"]);
}

#[test]
fn a_blocking_closure_is_retried_and_returns_its_own_error() {
    let db = blocking::Database::in_memory().unwrap();
    db.batch(LOG).unwrap();
    let refused = db.try_transaction(|tx| {
        tx.batch("INSERT INTO log VALUES ('lost')")?;
        tx.batch(if tx.attempt() == 1 { CONFLICT } else { "" })?;
        Err::<(), _>(AppError::Refused(format!("attempt {}", tx.attempt())))
    });
    assert!(matches!(refused, Err(AppError::Refused(reason)) if reason == "attempt 2"));
    assert_eq!(db.query_one::<i64>("SELECT count(*) FROM log", ()).unwrap(), 0);
}
