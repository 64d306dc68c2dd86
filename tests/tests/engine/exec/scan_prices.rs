//! A join prefers a scan to look-ups only where the scan is likely to find its columns in the cache.

use quorate::blocking::Database;

/// `few` has keys of a 40th of the rows. Their look-ups cost more than a scan of cached columns, and less than one of blocks.
const TABLES: &str = "CREATE TABLE many (id int PRIMARY KEY, k int, n int, document jsonb);
    INSERT INTO many SELECT i, i % 25, i, '1' FROM generate_series(1, 60000) i;
    CREATE INDEX ON many (k);
    CREATE TABLE few AS SELECT i * 40 AS id FROM generate_series(1, 1500) i;
    CREATE FUNCTION same(n int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN n; END'";
const JOIN: &str = "SELECT sum(n) FROM few JOIN many USING (id)";

fn load(db: &Database) {
    db.batch(TABLES).unwrap();
    db.batch("ANALYZE").unwrap();
}

fn scans_all_rows(db: &Database, query: &str) -> bool {
    let plan: Vec<String> = db.query_all(format!("EXPLAIN {query}"), ()).unwrap();
    plan.iter().any(|line| line.contains("Seq Scan on many"))
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn only_cached_columns_make_a_scan_cheap() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).unwrap();
    load(&db);
    assert!(scans_all_rows(&db, JOIN));
    assert!(!scans_all_rows(&db, "SELECT sum(n) FROM many WHERE k = 3"), "an index keeps its place");
    assert!(!scans_all_rows(&db, "SELECT document FROM few JOIN many USING (id)"), "documents are not cached");
    assert!(!scans_all_rows(&db, &format!("{JOIN} WHERE same(n) > 0")), "a routine takes rows");

    db.batch("BEGIN; UPDATE many SET n = 0 WHERE id % 5 = 0; ANALYZE many; COMMIT").unwrap();
    assert!(!scans_all_rows(&db, JOIN), "new versions lie between the cached rows");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_table_filled_by_several_commits_keeps_its_look_ups() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).unwrap();
    load(&db);
    for commits in [120, 6, 1] {
        db.batch("TRUNCATE many").unwrap();
        for first in 1..=commits {
            let keys = format!("generate_series({first}, 60000, {commits})");
            db.batch(&format!("INSERT INTO many SELECT i, i % 25, i, '1' FROM {keys} i")).unwrap();
        }
        db.batch("ANALYZE many").unwrap();
        assert_eq!(scans_all_rows(&db, JOIN), commits == 1, "{commits} commits");
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn only_a_load_of_most_rows_leaves_a_scan_cheap() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).unwrap();
    load(&db);
    db.batch("TRUNCATE many").unwrap();
    db.batch("INSERT INTO many VALUES (0, 0, 0, '1')").unwrap();
    db.batch("INSERT INTO many SELECT i, i % 25, i, '1' FROM generate_series(1, 120000, 2) i").unwrap();
    db.batch("ANALYZE many").unwrap();
    assert!(scans_all_rows(&db, JOIN), "one row came before the load");

    // After a restart, only the stored statistics tell of the earlier rows, and the load comes before they are read.
    db.close().unwrap();
    let db = Database::open(directory.path()).unwrap();
    db.batch("INSERT INTO many SELECT i, i % 25, i, '1' FROM generate_series(2, 30000, 2) i").unwrap();
    db.batch("ANALYZE many").unwrap();
    assert!(!scans_all_rows(&db, JOIN), "a second load");

    db.close().unwrap();
    let db = Database::open(directory.path()).unwrap();
    assert!(scans_all_rows(&db, JOIN), "nothing has changed since the start");

    // As many rows as the statistics know of are still only half of the table.
    db.batch("INSERT INTO few SELECT i * 40 FROM generate_series(1501, 3750) i; ANALYZE few").unwrap();
    db.batch("INSERT INTO many SELECT i, i % 25, i, '1' FROM generate_series(120001, 195000) i").unwrap();
    assert!(!scans_all_rows(&db, JOIN), "a second load that is not analyzed yet");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn changes_after_a_truncate_count_in_a_block_that_has_analyzed() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).unwrap();
    load(&db);
    let block = "BEGIN; INSERT INTO many VALUES (0, 0, 0, '1'); ANALYZE many; TRUNCATE many;
        INSERT INTO many SELECT i, i % 25, i, '1' FROM generate_series(1, 60000) i;
        UPDATE many SET n = 0 WHERE id % 5 = 0; COMMIT";
    db.batch(block).unwrap();
    db.batch("ANALYZE many").unwrap();
    assert!(!scans_all_rows(&db, JOIN));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_database_in_memory_keeps_its_look_ups() {
    let db = Database::in_memory().unwrap();
    load(&db);
    assert!(!scans_all_rows(&db, JOIN));
}
