//! The character NUL, which no text of SQL may hold.

use quorate::sql::types::{Json, Type};
use quorate::{Database, SqlState, Value};
use std::path::Path;
use std::process::Command;

const REFUSED: Option<SqlState> = Some(SqlState::CHARACTER_NOT_IN_REPERTOIRE);

#[tokio::test]
async fn every_way_in_refuses_it() {
    let db = Database::in_memory().await.unwrap();
    db.batch(
        "CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE DOMAIN word AS text;
         CREATE TYPE pair AS (a int, b text); CREATE TABLE t (a text)",
    )
    .await
    .unwrap();

    // Parameters.
    for ty in ["text", "varchar(9)", "char(9)", "name", "\"char\"", "citext", "word", "xml", "tsvector", "hstore"] {
        let error = db.execute(format!("SELECT $1::{ty}"), ("a\0b",)).await.expect_err(ty);
        assert_eq!(error.sqlstate(), REFUSED, "{ty}");
    }
    for (ty, value) in [
        ("text[]", quorate::IntoValue::into_value(vec!["a", "\0"])),
        ("pair", Value::Record([Value::Int4(1), Value::text("\0")].into())),
        ("jsonb", Value::Jsonb(Json::Object(vec![("\0".into(), Json::Null)]).into())),
        ("json", Value::Json("\"\0\"".into())),
        ("text", Value::Bpchar("a\0".into())),
    ] {
        let error = db.execute(format!("SELECT $1::{ty}"), (value,)).await.expect_err(ty);
        assert_eq!(error.sqlstate(), REFUSED, "{ty}");
    }
    assert!(Value::parse("a\0", &Type::Text, &Default::default()).is_err());

    // The text of a statement, and the functions that make text of bytes.
    for sql in [
        "INSERT INTO t VALUES ('a\0b')",
        "CREATE TABLE \"a\0b\" ()",
        "COMMENT ON TABLE t IS '\0'",
        "SELECT E'\\x00'",
        "SELECT convert_from('\\x6100', 'UTF8')",
        "SELECT convert_from('\\x6100', 'LATIN1')",
    ] {
        assert_eq!(db.batch(sql).await.expect_err(sql).sqlstate(), REFUSED, "{sql:?}");
        assert_eq!(db.execute(sql, ()).await.expect_err(sql).sqlstate(), REFUSED, "{sql:?}");
    }

    // The settings of a builder.
    let error = Database::builder().setting("app.user", "a\0b").open().await.unwrap_err();
    assert_eq!(error.sqlstate(), REFUSED);

    // COPY in its three formats.
    let binary = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0\0\x01\0\0\0\x01\0\xff\xff";
    for (format, data) in [("text", &b"a\0\n"[..]), ("text", b"a\\000\n"), ("csv", b"a\0\n"), ("binary", binary)] {
        let error = db.copy_in(&format!("COPY t FROM STDIN (FORMAT {format})"), data).await.expect_err(format);
        assert_eq!(error.sqlstate(), REFUSED, "{format}");
    }
}

/// The archive is a directory of cluster version 6, into whose tables a program has put such texts as parameters:
/// `note (id, body)` has an ascending and a descending index on `body`, and `tag (name, uses)` has `name` as its key.
#[tokio::test]
#[ignore = "needs tar: .ci/run runs it"]
async fn rows_that_an_earlier_release_stored_can_be_read_and_repaired() {
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("released/texts-with-nul.tar.gz");
    let place = tempfile::tempdir().unwrap();
    assert!(Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(place.path()).status().unwrap().success());
    let db = Database::open(place.path().join("one")).await.unwrap();
    let session = db.session().await.unwrap();
    session.batch("SET enable_seqscan = off").await.unwrap();
    let reads = [
        "SELECT body FROM note WHERE body > '' ORDER BY body",
        "SELECT body FROM (SELECT body FROM note ORDER BY body DESC, id LIMIT 9) last ORDER BY 1",
        "SELECT name FROM tag ORDER BY name",
    ];
    for sql in reads {
        assert_eq!(session.query_all::<String>(sql, ()).await.unwrap(), ["\0", "a", "a\0b", "z\0\0"], "{sql}");
    }

    // The repair is the one that the manual gives.
    for (table, column) in [("note", "body"), ("tag", "name")] {
        let sql = format!(
            r"UPDATE {table} SET {column} = regexp_replace({column}, '\u0000', '?', 'g') WHERE {column} ~ '\u0000'"
        );
        assert_eq!(session.execute(sql, ()).await.unwrap(), 3);
    }
    for sql in reads {
        assert_eq!(session.query_all::<String>(sql, ()).await.unwrap(), ["?", "a", "a?b", "z??"], "{sql}");
    }
    drop(session);
    db.close().await.unwrap();
}
