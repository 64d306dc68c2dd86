//! A plan prefers a long scan to an index only where the scan is likely to find its columns in the cache.

use quorate::blocking::Database;

/// Three in a hundred rows have `k < 3`. Their look-ups cost more than a scan of cached columns, and less than one of blocks.
const TABLE: &str = "CREATE TABLE t (id int PRIMARY KEY, k int, n int, document jsonb);
    INSERT INTO t SELECT i, i % 100, i, '1' FROM generate_series(1, 60000) i;
    CREATE INDEX ON t (k);
    CREATE FUNCTION same(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN n; END'";
const SUM: &str = "SELECT sum(n) FROM t WHERE k < 3";

fn load(db: &Database) {
    db.batch(TABLE).unwrap();
    db.batch("ANALYZE t").unwrap();
}

fn scans_all_rows(db: &Database, query: &str) -> bool {
    let plan: Vec<String> = db.query_all(&format!("EXPLAIN {query}"), ()).unwrap();
    plan.iter().any(|line| line.contains("Seq Scan"))
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn only_cached_columns_make_a_scan_cheap() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).unwrap();
    load(&db);
    assert!(scans_all_rows(&db, SUM));
    assert!(!scans_all_rows(&db, "SELECT document FROM t WHERE k < 3"), "documents are not cached");
    assert!(!scans_all_rows(&db, &format!("{SUM} AND same(n) > 0")), "a routine takes rows");

    db.batch("UPDATE t SET n = 0 WHERE id % 5 = 0").unwrap();
    db.batch("ANALYZE t").unwrap();
    assert!(!scans_all_rows(&db, SUM), "new versions lie between the cached rows");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_database_in_memory_keeps_its_index() {
    let db = Database::in_memory().unwrap();
    load(&db);
    assert!(!scans_all_rows(&db, SUM));
}
