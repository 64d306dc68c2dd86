//! Transactions that wait for each other, as their clients see it.

use super::{Lines, connect, node};
use quorate::error::{Error, SqlState};
use quorate::session::Session;

async fn run(session: &mut Session, sql: &str) -> Result<String, Error> {
    let mut out = Lines::default();
    session.simple(sql, &mut out).await.map(|_| out.text)
}

async fn done(session: &mut Session, sql: &str) -> String {
    run(session, sql).await.unwrap()
}

#[tokio::test]
async fn the_younger_of_two_is_told_who_waited_for_whom_and_the_other_goes_on() {
    let node = node().await;
    let gateway = node.gateway();
    let mut older = connect(gateway.clone(), "postgres").await.unwrap();
    let mut younger = connect(gateway.clone(), "postgres").await.unwrap();
    done(&mut older, "CREATE TABLE account (id INT PRIMARY KEY, balance INT)").await;
    done(&mut older, "INSERT INTO account VALUES (1, 100), (2, 100), (3, 100)").await;
    for level in ["SERIALIZABLE", "READ COMMITTED"] {
        for session in [&mut older, &mut younger] {
            done(session, &format!("BEGIN ISOLATION LEVEL {level}")).await;
            // A transaction's age counts from its first read.
            done(session, "SELECT * FROM account WHERE id = 3").await;
        }
        done(&mut older, "UPDATE account SET balance = balance - 10 WHERE id = 1").await;
        done(&mut younger, "SAVEPOINT before").await;
        done(&mut younger, "UPDATE account SET balance = balance - 20 WHERE id = 2").await;
        let (first, second) = tokio::join!(
            run(&mut older, "UPDATE account SET balance = balance + 10 WHERE id = 2"),
            run(&mut younger, "UPDATE account SET balance = balance + 20 WHERE id = 1"),
        );
        // The locks since the savepoint are free although its client has not rolled back yet.
        assert_eq!(first.unwrap(), "UPDATE 1\n");
        let error = second.unwrap_err();
        assert!(error.is(SqlState::DEADLOCK_DETECTED) && error.is_retryable(), "{error:?}");
        assert_eq!(error.message(), "deadlock detected");
        let detail = error.detail().unwrap();
        let words: Vec<&str> = detail.split(' ').collect();
        let ["Transaction", victim, "waited", "for", other, "Transaction", back, "waited", "for", itself] = words[..]
        else {
            panic!("{detail}")
        };
        assert_eq!((format!("{back}."), format!("{victim}.")), (other.to_owned(), itself.to_owned()));
        done(&mut younger, "ROLLBACK TO SAVEPOINT before; ROLLBACK").await;
        done(&mut older, "COMMIT").await;
    }
    let rows = done(&mut younger, "SELECT * FROM account ORDER BY id").await;
    assert!(rows.contains("80") && rows.contains("120"), "{rows}");
    node.shutdown().await.unwrap();
}
