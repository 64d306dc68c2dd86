//! A scan is pushed down around the writes of its own transaction, and reads only a page at each of them plainly.

use quorate::Database;
use quorate::error::SqlState;
use quorate_storage::mutation::assert_bug_detected;
use quorate_tests::simulation::{RunPlan, World};
use std::sync::Arc;

const ROWS: i64 = 6_000;
/// The rows of the first page at an own write.
const PAGE: usize = 256;
/// The values of `column_batch_rows` for a scan in rows, and for one in columns.
const BATCH_ROWS: [usize; 2] = [0, 100];

/// A node with a table in which every `n` is 1.
async fn form() -> (Arc<World>, Database) {
    let world = World::form(&RunPlan::of(1, "counter", 1, 0, &[])).await.unwrap();
    let db = world.running(0).unwrap().0.db();
    db.batch("CREATE TABLE t (id int PRIMARY KEY, n int)").await.unwrap();
    db.batch(&format!("INSERT INTO t SELECT generate_series(1, {ROWS}), 1")).await.unwrap();
    (world, db)
}

/// The answers of the ranges to a scan.
#[derive(Debug)]
struct Reads {
    plain_rows: usize,
    pages: usize,
    pieces: usize,
}

/// The sum of `n` after `writes`, which are rolled back, and how its scan has read.
async fn sum_after(world: &World, db: &Database, batch_rows: usize, writes: &str) -> (i64, Reads) {
    let txn = db.begin().await.unwrap();
    txn.batch(&format!("SET LOCAL column_batch_rows = {batch_rows}; {writes}")).await.unwrap();
    let sum = txn.query_one("SELECT sum(n) FROM t", ()).await.unwrap();
    drop(world.witnessed().take());
    txn.rollback().await.unwrap();

    // Leave out the reads of the writes, and the page with which a scan begins if its first range has any.
    let reads = world.witnessed().take().into_iter().flat_map(|txn| txn.seen.reads);
    let (pieces, pages): (Vec<_>, Vec<_>) =
        reads.skip_while(|read| read.reduced.is_none()).partition(|read| read.reduced.is_some());
    let plain_rows = pages.iter().map(|page| page.pairs.len()).sum();
    (sum, Reads { plain_rows, pages: pages.len(), pieces: pieces.len() })
}

#[tokio::test(start_paused = true)]
async fn only_pages_at_own_writes_are_read_plainly() {
    let (world, db) = form().await;
    for batch_rows in BATCH_ROWS {
        // Neighbouring writes share a page.
        let writes = "UPDATE t SET n = 11 WHERE id BETWEEN 2500 AND 2509; DELETE FROM t WHERE id = 5500";
        let (sum, reads) = sum_after(&world, &db, batch_rows, writes).await;
        assert_eq!(sum, ROWS + 100 - 1);
        assert!(reads.plain_rows < 3 * PAGE && reads.pages == 2 && reads.pieces >= 3, "{reads:?}");

        let undone = "SAVEPOINT s; DELETE FROM t WHERE id = 3000; ROLLBACK TO s";
        let (sum, reads) = sum_after(&world, &db, batch_rows, undone).await;
        assert!(sum == ROWS && reads.pages == 0 && reads.pieces > 0, "{sum} {reads:?}");

        // Pages grow among dense writes.
        let dense =
            "INSERT INTO t SELECT 50 * i, 2 FROM generate_series(1, 120) i ON CONFLICT (id) DO UPDATE SET n = 2";
        let (sum, reads) = sum_after(&world, &db, batch_rows, dense).await;
        assert!(sum == ROWS + 120 && reads.pages + reads.pieces < 16, "{sum} {reads:?}");
    }
    world.end().await;
}

#[test]
fn a_piece_over_an_own_write_is_noticed() {
    assert_bug_detected("own-writes-reduced", only_pages_at_own_writes_are_read_plainly);
}

#[tokio::test(start_paused = true)]
async fn pages_and_pieces_leave_no_gap_in_the_read_set() {
    let (world, db) = form().await;
    // The pages have the rows from 1 to 256, and from 1000 to 1511.
    for id in [1, 256, 257, 999, 1001, 1511, 1512, ROWS, ROWS + 1] {
        let txn = db.begin().await.unwrap();
        txn.batch("UPDATE t SET n = n + 1 WHERE id = 1000; SELECT sum(n) FROM t").await.unwrap();
        db.batch(&format!("INSERT INTO t VALUES ({id}, 2) ON CONFLICT (id) DO UPDATE SET n = 2")).await.unwrap();
        assert!(txn.commit().await.is_err_and(|error| error.is(SqlState::SERIALIZATION_FAILURE)), "row {id}");
    }
    world.end().await;
}

#[test]
fn a_page_that_is_left_out_of_the_read_set_is_noticed() {
    assert_bug_detected("page-at-own-write-unnoted", pages_and_pieces_leave_no_gap_in_the_read_set);
}
