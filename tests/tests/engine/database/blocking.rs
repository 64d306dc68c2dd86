//! The API without `async`.

use quorate::blocking::{Database, Session};
use quorate::session::ColumnDesc;
use quorate::{ColumnMap, ErrorKind, FromRow, IntoValue, Result, Row, SqlState, Value};
use std::cell::RefCell;

const ADD: &str = "UPDATE t SET n = n + 1";

#[test]
fn a_program_needs_no_runtime() {
    let place = tempfile::tempdir().unwrap();
    let db = Database::open(place.path()).unwrap();
    db.batch("CREATE TABLE t (id int PRIMARY KEY, n int)").unwrap();
    assert_eq!(db.copy_in("COPY t FROM STDIN", &b"1\t0\n2\t10\n"[..]).unwrap(), 2);
    // A dropped transaction gives its locks back.
    db.begin().unwrap().execute(ADD, ()).unwrap();
    let mut runs = 0;
    let changed = db.transaction(|tx| {
        runs += 1;
        tx.query_all::<i32>("SELECT n FROM t", ())?;
        if tx.attempt() == 1 {
            db.execute(ADD, ())?;
        }
        tx.execute(ADD, ())
    });
    assert_eq!((changed.unwrap(), runs), (2, 2));
    let stuck = db.transaction(|tx| tx.execute(ADD, ()).and_then(|_| db.execute(ADD, ())));
    assert!(stuck.unwrap_err().is(SqlState::LOCK_NOT_AVAILABLE));
    let rows: Result<Vec<i32>> = db.query("SELECT n FROM t ORDER BY id", ()).unwrap().collect();
    assert_eq!(rows.unwrap(), [2, 12]);
    drop(db);

    let (again, mut out) = (Database::open(place.path()).unwrap(), Vec::new());
    again.session().unwrap().copy_out("COPY t TO STDOUT", &mut out).unwrap();
    assert_eq!(out, b"1\t2\n2\t12\n");
    again.close().unwrap();
}

thread_local! {
    static SESSION: RefCell<Option<Session>> = const { RefCell::new(None) };
}

fn with_session<T>(call: impl FnOnce(&Session) -> T) -> T {
    SESSION.with_borrow(|session| call(session.as_ref().unwrap()))
}

/// A number that the thread's session doubles in each conversion.
struct Doubled(i64);

fn doubled(number: i64) -> i64 {
    assert!(number >= 0, "a conversion may panic");
    with_session(|session| session.query_one("SELECT 2 * $1::bigint", (number,))).unwrap()
}

impl IntoValue for Doubled {
    fn into_value(self) -> Value {
        doubled(self.0).into_value()
    }
}

impl FromRow for Doubled {
    fn resolve(columns: &[ColumnDesc]) -> Result<ColumnMap> {
        ColumnMap::by_position(columns, 1)
    }

    fn from_row(row: Row, map: &ColumnMap) -> Result<Doubled> {
        row.get(map.position(0)).map(doubled).map(Doubled)
    }
}

#[test]
fn conversions_may_call_their_session_or_panic() {
    let db = Database::in_memory().unwrap();
    SESSION.set(Some(db.session().unwrap()));
    let run = |number: i64, addend: i64| {
        let sql = "SELECT $1::bigint + $2::bigint";
        with_session(|session| session.query_one::<Doubled>(sql, (addend, Doubled(number)))).unwrap().0
    };
    assert_eq!(run(1, 3), 10);
    assert!(std::panic::catch_unwind(|| run(-1, 3)).is_err());
    assert!(std::panic::catch_unwind(|| run(1, -3)).is_err());
    assert_eq!(run(2, 3), 14);
    SESSION.set(None);
    db.close().unwrap();
}

#[tokio::test]
async fn the_only_thread_of_a_runtime_is_not_blocked() {
    assert_eq!(Database::in_memory().unwrap_err().kind(), ErrorKind::Config);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_worker_of_a_runtime_may_call_and_drop() {
    let task = tokio::spawn(async { Database::in_memory()?.query_one::<i32>("SELECT 1", ()) });
    assert_eq!(task.await.unwrap().unwrap(), 1);
}
