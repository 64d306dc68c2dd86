//! The rows that a statement reads from its tables and indexes, by `EXPLAIN (ANALYZE, FORMAT JSON)` of Quorate or
//! PostgreSQL.

use serde_json::Value;

/// The entries of the first page that a scan reads before it knows how many are needed.
const FIRST_PAGE_ENTRIES: u64 = 256;
/// The factor by which Quorate may read more than PostgreSQL.
const MAX_READ_RATIO: u64 = 3;

/// The rows that a plan has read; `None` if the text is no plan.
pub fn rows_read(explained: &str) -> Option<u64> {
    let plans: Value = serde_json::from_str(explained).ok()?;
    Some(rows_read_below(plans.get(0)?.get("Plan")?).round() as u64)
}

/// The rows that Quorate may read for an answer for which PostgreSQL reads so many.
pub fn allowed_rows(postgres: u64) -> u64 {
    MAX_READ_RATIO * postgres + FIRST_PAGE_ENTRIES
}

fn rows_read_below(node: &Value) -> f64 {
    let count = |name: &str| node[name].as_f64().unwrap_or(0.0);
    let own = match node.get("Entries Read") {
        Some(_) => count("Entries Read"),
        // PostgreSQL gives the mean of the runs.
        None if node.get("Relation Name").is_some() => {
            let dropped = count("Rows Removed by Filter") + count("Rows Removed by Index Recheck");
            (count("Actual Rows") + dropped) * count("Actual Loops")
        }
        None => 0.0,
    };
    own + node["Plans"].as_array().into_iter().flatten().map(rows_read_below).sum::<f64>()
}
