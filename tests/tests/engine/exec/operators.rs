//! The sets of subqueries and the sort in memory, through SQL.

use quorate::Database;
use quorate_sort::IndirectSort;

#[tokio::test]
async fn nulls_leave_open_what_they_may_equal() {
    let db = Database::in_memory().await.unwrap();
    for (value, set, expected) in [
        ("2", "VALUES (1), (2)", Some(true)),
        ("3", "VALUES (1), (2)", Some(false)),
        ("3", "VALUES (1), (NULL)", None),
        ("1", "VALUES (1), (NULL)", Some(true)),
        ("NULL::int", "VALUES (1)", None),
        ("NULL::int", "SELECT generate_series(1, 0)", Some(false)),
        ("1, NULL::int", "VALUES (1, 2), (3, NULL)", None),
        ("5, NULL::int", "VALUES (1, 2), (3, NULL)", Some(false)),
        ("3, 9", "VALUES (1, 2), (3, NULL)", None),
        ("4, 9", "VALUES (1, 2), (3, NULL)", Some(false)),
    ] {
        // In a select list, the subquery runs once and becomes a set, not a join.
        let sql = format!("SELECT ({value}) IN (SELECT * FROM ({set}) members)");
        assert_eq!(db.query_one::<Option<bool>>(&sql, ()).await.unwrap(), expected, "{sql}");
    }
}

#[tokio::test]
async fn long_lists_are_sorted_as_short_ones_are() {
    // Three runs and the beginning of a fourth.
    const ROWS: i32 = 3 * 4_096 + 7;
    let db = Database::in_memory().await.unwrap();
    let mut expected = Vec::from_iter(0..ROWS);
    expected.indirect_sort_by_key(|at| at * 7_919 % 1_000);
    let sql = "SELECT array_agg(n ORDER BY n * 7919 % 1000) FROM generate_series(0, $1::int - 1) n";
    assert_eq!(db.query_one::<Vec<i32>>(sql, (ROWS,)).await.unwrap(), expected);
}
