//! A database whose default collation is that of a language.

use super::{answer, connect, node, run_all};

#[tokio::test]
async fn text_sorts_in_the_locale_of_its_database() {
    let node = node().await;
    let mut first = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut first, &["CREATE DATABASE english LOCALE 'en_US.UTF-8' TEMPLATE template0"]).await;
    let mut second = connect(node.gateway(), "english").await.unwrap();
    let query = "SELECT array(SELECT s FROM t WHERE s > 'A' ORDER BY s) AS s, array(SELECT s FROM t ORDER BY s COLLATE \"C\") AS c";
    for (session, sorted) in [(&mut first, "{B,a,b}"), (&mut second, "{b,B}")] {
        let expected = format!("s | c\n{sorted} | {{A,B,a,b}}\nSELECT 1\n");
        run_all(session, &["CREATE TABLE t (s text PRIMARY KEY)", "INSERT INTO t VALUES ('b'), ('A'), ('a'), ('B')"])
            .await;
        assert_eq!(answer(session, query).await, expected);
        run_all(session, &["CREATE INDEX ON t (s)"]).await;
        assert_eq!(answer(session, query).await, expected);
        session.end().await;
    }
    drop((first, second));
    node.shutdown().await.unwrap();
}
