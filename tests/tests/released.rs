//! Directories that earlier releases wrote open whole. `released/make.sh` tells how they were made.

use quorate::Database;
use std::path::Path;
use std::process::Command;

/// The sum, over the rows that are left of table `t`, of what `of` makes of each.
fn expected(t: i64, of: impl Fn(i64) -> i64) -> i64 {
    (1..=50 + t * 3).filter(|row| t % 3 != 0 || row % 11 != 0).map(of).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_directory_of_format_1_with_many_tables_opens_whole() {
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("released/many-tables.tar.gz");
    let place = tempfile::tempdir().unwrap();
    let unpacked = Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(place.path()).status().unwrap();
    assert!(unpacked.success());
    let directory = place.path().join("one");
    // The second time nothing is left to convert.
    for attempt in 0..2 {
        let db = Database::open(&directory).await.unwrap();
        if attempt == 0 {
            let open: String = db.query_one("SELECT gid FROM pg_prepared_xacts", ()).await.unwrap();
            assert_eq!(open, "open");
            db.execute("COMMIT PREPARED 'open'", ()).await.unwrap();
        }
        for t in 1..=120 {
            let sql = format!("SELECT count(*), sum(a), count(*) FILTER (WHERE b LIKE '%!') FROM t{t} WHERE id > 0");
            let found: (i64, i64, i64) = db.query_one(&sql, ()).await.unwrap();
            let changed = expected(t, |row| i64::from(t % 3 == 0 && row % 5 == 0));
            let sum = if t == 1 { -expected(1, |_| 1) } else { expected(t, |row| row * t) };
            assert_eq!(found, (expected(t, |_| 1), sum, changed), "t{t}");
            let sql = format!("SELECT id FROM t{t} WHERE a = {}", t * 7);
            let by_index: Option<i32> = db.query_opt(&sql, ()).await.unwrap();
            assert_eq!(by_index, Some(7).filter(|_| t > 1), "t{t}");
        }
        let prepared: i64 = db.query_one("SELECT count(*) FROM t2 WHERE b = 'prepared'", ()).await.unwrap();
        assert_eq!(prepared, 1);
        db.close().await.unwrap();
    }
}
