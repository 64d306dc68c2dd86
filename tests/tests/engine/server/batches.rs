//! Results whose cells are read from column batches or stored rows: through both protocols, and by the embedded API.

use super::*;
use quorate::{Database, ErrorKind};

const TABLE: &str = r#"CREATE TABLE t (id int PRIMARY KEY, n bigint, s text, c char(300), k "char");
    INSERT INTO t SELECT i, nullif(i % 5, 0), CASE WHEN i % 7 > 0 THEN repeat('é', i % 3) END,
        CASE WHEN i % 4 > 0 THEN repeat('ü', i % 2) || i END, '' FROM generate_series(1, 1800) i"#;

/// The first page comes in rows. A later batch fills the connection's buffer several times.
const LONG: (&str, i32) = ("SELECT id, n, s, c FROM t", 1800);
/// One page, which also fills the buffer.
const SHORT: (&str, i32) = ("SELECT id, n, s, c FROM t WHERE id <= 250 LIMIT 250", 250);

type Cells = (i32, Option<i64>, Option<String>, Option<String>);

fn expected(count: i32) -> Vec<Cells> {
    let row = |id: i32| {
        let padded = format!("{:300}", format!("{}{id}", "ü".repeat(id as usize % 2)));
        let text = "é".repeat(id as usize % 3);
        (id, (id % 5 > 0).then_some(i64::from(id % 5)), (id % 7 > 0).then_some(text), (id % 4 > 0).then_some(padded))
    };
    (1..=count).map(row).collect()
}

#[tokio::test]
async fn both_protocols_send_every_cell() {
    let server = Server::start().await;
    let client = server.connect().await;
    client.batch_execute(TABLE).await.unwrap();
    for (sql, count) in [LONG, SHORT] {
        let rows = client.query(sql, &[]).await.unwrap();
        let binary: Vec<Cells> = rows.iter().map(|row| (row.get(0), row.get(1), row.get(2), row.get(3))).collect();
        assert!(binary == expected(count), "{sql}");
        assert_eq!(client.execute(sql, &[]).await.unwrap(), count as u64);

        let parse = |message: &SimpleQueryMessage| {
            let SimpleQueryMessage::Row(row) = message else { return None };
            let id = row.get(0)?.parse().unwrap();
            let n = row.get(1).map(|n| n.parse().unwrap());
            Some((id, n, row.get(2).map(str::to_owned), row.get(3).map(str::to_owned)))
        };
        let text: Vec<Cells> = client.simple_query(sql).await.unwrap().iter().filter_map(parse).collect();
        assert!(text == expected(count), "{sql}");
    }
    // An empty "char" is a string whose binary form is one zero byte.
    assert!(client.query("SELECT k FROM t", &[]).await.unwrap().iter().all(|row| row.get::<_, i8>(0) == 0));
    let late = client.query("SELECT 1 / (id - 1700) FROM t", &[]).await.unwrap_err();
    assert_eq!(told(&late), pair("22012", "division by zero"));
    server.stop().await;
}

#[tokio::test]
async fn the_embedded_api_reads_every_cell() {
    let db = Database::in_memory().await.unwrap();
    db.batch(TABLE).await.unwrap();
    for (sql, count) in [LONG, SHORT] {
        assert!(db.query_all::<Cells>(sql, ()).await.unwrap() == expected(count), "{sql}");
        let mut rows = db.query::<Cells>(sql, ()).await.unwrap();
        let mut streamed = Vec::new();
        while let Some(row) = rows.next().await.unwrap() {
            streamed.push(row);
        }
        assert!(streamed == expected(count), "{sql}");
    }
    let many = db.query_one::<Cells>(LONG.0, ()).await.unwrap_err();
    assert_eq!(many.message(), "the query returned 1800 rows, but one is wanted");
    let late = db.query_all::<i32>("SELECT nullif(id, 1700) FROM t", ()).await.unwrap_err();
    assert_eq!(late.kind(), ErrorKind::Decode);
    db.close().await.unwrap();
}
