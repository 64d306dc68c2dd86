//! Named parameters, COPY, notices, and calls inside of a closure.

use super::{accounts, ids};
use quorate::{Database, ErrorKind, SqlState, params};

#[tokio::test]
async fn parameters_go_by_name() {
    let db = accounts().await;
    let sql = "SELECT owner || :type FROM account WHERE id = :id AND :id > 0";
    let (id, statement) = (2, db.prepare(sql).await.unwrap());
    assert_eq!(db.query_one::<String>(&statement, params! { id, r#type: ":id'" }).await.unwrap(), "Bob:id'");
    for (sql, given, message) in [
        (sql, params! { id }, "parameter :type was not given"),
        (sql, params! { di: 1 }, "the statement has no parameter :di"),
        (sql, params! { id, id }, "parameter :id was given twice"),
        ("SELECT $1, :id", params! { id }, "the statement has numbered parameters, but named ones were given"),
    ] {
        assert_eq!(db.execute(sql, given).await.unwrap_err().message(), message);
    }
    assert_eq!(db.execute("SELECT :id, nope", params! { id }).await.unwrap_err().position(), Some(12));
    assert!(db.execute("SELECT :id, 'open", params! { id }).await.unwrap_err().is(SqlState::SYNTAX_ERROR));
    db.close().await.unwrap();
}

#[tokio::test]
async fn copy_keeps_all_rows_or_none() {
    let db = accounts().await;
    let session = db.session().await.unwrap();
    let load = "COPY account FROM STDIN (FORMAT csv)";
    let many: String = (10..2500).map(|id| format!("{id},x,0\n")).collect();
    let error = session.copy_in(load, format!("{many}9,x,much\n{many}").as_bytes()).await.unwrap_err();
    assert_eq!(error.context(), Some("COPY account, line 2491, column balance: \"much\""));
    assert!(session.copy_in("DELETE FROM account", &b""[..]).await.unwrap_err().is(SqlState::WRONG_OBJECT_TYPE));
    let full = std::io::Cursor::new(Box::<[u8]>::default());
    assert_eq!(session.copy_out("COPY account TO STDOUT", full).await.unwrap_err().kind(), ErrorKind::Io);
    assert_eq!(session.copy_in(load, &b"3,Eve,"[..]).await.unwrap(), 1);
    assert_eq!(ids(&db).await, [1, 2, 3]);
    assert_eq!(db.transaction(async |tx| tx.copy_in(load, many.as_bytes()).await).await.unwrap(), 2490);
    let mut out = Vec::new();
    let rows = db.copy_out("COPY (SELECT * FROM account WHERE id > 3 ORDER BY id) TO STDOUT CSV", &mut out).await;
    assert_eq!((rows.unwrap(), out), (2490, many.into_bytes()));
    db.close().await.unwrap();
}

#[tokio::test]
async fn copy_reads_saved_files_or_names_the_cause() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE TABLE t (a text, b text)").await.unwrap();
    let read = async |options: &str, data: &[u8]| match db.copy_in(&format!("COPY t FROM STDIN {options}"), data).await
    {
        Ok(_) => db.query_one::<String>("DELETE FROM t RETURNING a || b", ()).await.unwrap(),
        Err(error) => format!("{} {:?}", error.message(), error.hint()),
    };
    assert_eq!(read("CSV", b"\xef\xbb\xbf\"a\",b\r\n").await, "ab");
    assert_eq!(read("CSV ENCODING 'windows-1252'", b"\xe9,\x80\r").await, "é€");
    for (options, data, cause) in [
        ("CSV", &b"\xe9,\x80\n"[..], "ENCODING 'WIN1252'"),
        ("CSV HEADER", b"\xff\xfea\0,\0b\0", "in UTF-16"),
        ("CSV ENCODING 'latin1'", b"\xef\xbb\xbfa,b", "in Unicode"),
        ("CSV", b"\\. \n", "no spaces around it"),
        ("CSV", b"a;b\n", "DELIMITER ';'"),
        ("CSV", b"a,b\n\n", "The line is empty"),
    ] {
        let told = read(options, data).await;
        assert!(told.contains(cause), "{told}");
    }
    for format in ["", "CSV"] {
        let mut out = Vec::new();
        db.copy_out(&format!("COPY (SELECT '\u{feff}a', 'b') TO STDOUT {format}"), &mut out).await.unwrap();
        assert_eq!(read(format, &out).await, "\u{feff}ab");
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_comment_ends_at_a_carriage_return() {
    let db = accounts().await;
    for id in [7, 1] {
        db.batch(&format!("DELETE FROM account -- one row\rWHERE id = {id}")).await.unwrap();
    }
    assert_eq!(ids(&db).await, [2]);
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_session_has_its_own_notices_in_order() {
    let db = Database::in_memory().await.unwrap();
    db.execute("DROP TABLE IF EXISTS earlier", ()).await.unwrap();
    let session = db.session().await.unwrap();
    session.execute("DROP TABLE IF EXISTS a", ()).await.unwrap();
    session.batch("DROP TABLE IF EXISTS b; SELECT nope").await.unwrap_err();
    session.execute("DROP TABLE IF EXISTS c", ()).await.unwrap();
    let told: Vec<String> = session.notices().await.unwrap().into_iter().map(|notice| notice.message).collect();
    assert_eq!(told, ["a", "b", "c"].map(|name| format!("table \"{name}\" does not exist, skipping")));
    assert!(session.notices().await.unwrap().is_empty());
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_call_that_waits_for_its_own_closure_is_told() {
    let db = accounts().await;
    db.batch("CREATE TABLE n (n int PRIMARY KEY); INSERT INTO n SELECT generate_series(1, 10100)").await.unwrap();
    let update = "UPDATE account SET balance = 0 WHERE id = 1";
    for (outer, inner) in [
        (update, update),
        ("LOCK account IN ACCESS SHARE MODE", "ALTER TABLE account ADD note text"),
        // More locks than a node lists.
        ("SELECT n FROM n FOR SHARE", "DELETE FROM n WHERE n = 10100"),
    ] {
        let told = db.transaction(async |tx| {
            tx.execute(outer, ()).await?;
            let alone = db.execute(inner, ()).await.unwrap_err();
            assert!(alone.is(SqlState::LOCK_NOT_AVAILABLE), "{alone}");
            db.transaction(async |nested| nested.batch(inner).await).await
        });
        let error = told.await.unwrap_err();
        assert_eq!((error.sqlstate(), error.attempts()), (Some(SqlState::LOCK_NOT_AVAILABLE), 1), "{inner}");
    }
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_call_inside_a_closure_still_waits_for_other_transactions() {
    let db = accounts().await;
    let other = db.session().await.unwrap();
    other.batch("BEGIN; SELECT * FROM account FOR NO KEY UPDATE").await.unwrap();
    let changed = db.transaction(async |tx| {
        tx.execute("SELECT id FROM account FOR KEY SHARE", ()).await?;
        let update = db.execute("UPDATE account SET balance = 0", ());
        Ok(futures::try_join!(update, other.batch("SELECT pg_sleep(0.5); COMMIT"))?.0)
    });
    assert_eq!(changed.await.unwrap(), 2);
    db.close().await.unwrap();
}
