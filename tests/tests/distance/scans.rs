//! Scans that keep the leaders of many ranges and partitions at work at once. Round trips show how many run together.

use super::pinned;

const ROWS: &str = "INSERT INTO t SELECT n, n FROM generate_series(1, 80) AS n";
const SUM: &str = "SELECT sum(v) FROM t";

/// The sum of the table that `schema` makes, through a distant node, and the round trips that it takes.
fn summed(schema: &str) -> (String, u32) {
    pinned("", async |regions| {
        let (mut near, mut far) = (regions.session(1).await, regions.session(2).await);
        for sql in schema.split(';').chain([ROWS]) {
            near.run(sql).await;
        }
        far.run(SUM).await;
        let timed = far.timed(SUM).await;
        far.run("BEGIN; UPDATE t SET v = 0 WHERE k = 80").await;
        assert_eq!(far.ask(SUM).await, "3160", "own writes count");
        timed
    })
}

#[test]
fn waiting_ranges_start_early() {
    let schema = "CREATE TABLE t (k int PRIMARY KEY, v int);
                  ALTER TABLE t SPLIT AT VALUES (10), (20), (30), (40), (50), (60), (70)";
    assert_eq!(summed(schema), ("3240".to_owned(), 2), "an S, and all eight ranges");
}

#[test]
fn later_partitions_start_early() {
    let partition = |at| format!(";CREATE TABLE t{at} PARTITION OF t FOR VALUES WITH (MODULUS 4, REMAINDER {at})");
    let schema = "CREATE TABLE t (k int PRIMARY KEY, v int) PARTITION BY HASH (k)".to_owned();
    let schema = (0..4).map(partition).fold(schema, |schema, partition| schema + &partition);
    assert_eq!(summed(&schema), ("3240".to_owned(), 2), "an S, and all four partitions");
}

#[test]
fn the_error_of_a_later_input_waits_for_its_turn() {
    pinned("", async |regions| {
        let mut far = regions.session(2).await;
        far.run("CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t SELECT generate_series(1, 3000), 7").await;
        let failing = "SELECT v FROM t WHERE 1 / (SELECT v - 7 FROM t WHERE k = 1) > 0";
        far.run(&format!("BEGIN; DECLARE c CURSOR FOR SELECT v FROM t UNION ALL {failing}")).await;
        assert_eq!(far.ask("FETCH c").await, "7");
        assert_eq!(far.ask("MOVE ALL IN c").await, "22012");
    });
}
