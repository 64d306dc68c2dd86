//! Results and plans that are wider than the terminal.

use super::shown;
use crate::support::run;
use crate::support::terminal::Terminal;
use quorate_cli::render::width;

/// The output of a script, of which no line may exceed the terminal.
fn fitted(columns: u16, script: &str) -> String {
    let text = shown(tempfile::tempdir().unwrap().path(), columns, "--quiet", script);
    assert!(text.lines().all(|line| width(line) <= usize::from(columns)), "{text}");
    text
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn long_values_are_cut_but_never_inside_a_number() {
    if !Terminal::is_available() {
        return;
    }
    let query = "SELECT 1234567890.125 AS total, 'costs 1234567890 in all' AS note FROM generate_series(1, 9);";
    let text = fitted(35, query);
    assert!(text.contains("│ 1234567890.125 │ costs …        │"), "{text}");
    assert!(text.contains("9 rows\nHidden: the ends of long values\n    (note).\n--format vertical"), "{text}");
    assert!(fitted(80, "SELECT repeat('x', 100000);").lines().count() < 25);
    let wide = fitted(80, "SELECT repeat('日本語', 40), E'a\\nb', repeat('e\u{301}❤\u{FE0F}', 50);");
    assert!(wide.lines().filter(|line| line.starts_with('│')).all(|line| width(line) == 80), "{wide}");

    // A number that no column can hold is shown whole, in a record.
    let home = tempfile::tempdir().unwrap();
    let text = shown(home.path(), 20, "", "SELECT 1 AS a, repeat('9', 30)::numeric AS b;");
    assert!(text.contains(&format!("b | {}\n", "9".repeat(30))), "{text}");
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn middle_columns_are_left_out_and_named() {
    if !Terminal::is_available() {
        return;
    }
    let columns: Vec<String> = (1..=200).map(|n| format!("{n} AS c{n}")).collect();
    let query = format!("SELECT {};", columns.join(", "));
    let text = fitted(40, &query);
    assert!(
        text.contains("│ c1 │ c2 │ c3 │ c4 │ … │ c199 │ c200 │") && text.contains("194 columns (c5 to c198)"),
        "{text}"
    );
    assert!(fitted(20, &query).contains("│ c1 │ … │ c200 │"));
    for setting in ["\\x", "\\x auto", "\\pset fit wrap"] {
        assert!(fitted(40, &format!("{setting}\n{query}")).contains("c100 | 100"), "{setting}");
    }
    assert!(run(["sql", "--format", "box", "-e", &query]).out.contains("│ c100 │"), "a pipe gets everything");
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn a_result_that_cannot_be_repeated_is_wrapped() {
    if !Terminal::is_available() {
        return;
    }
    let table = "CREATE TABLE t (a text DEFAULT 'a default that is longer than this narrow terminal: zzz');";
    let text = fitted(50, &format!("{table} INSERT INTO t SELECT repeat('y', 2000) RETURNING a;"));
    assert_eq!(text.matches('y').count(), 2000, "{text}");
    let text = fitted(50, &format!("{table}\n\\d t"));
    assert!(text.contains("zzz") && !text.contains("Hidden"), "{text}");
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn the_prompt_says_how_to_see_the_rest() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let mut terminal = Terminal::open(home.path(), (200, 80), "sql");
    let text =
        terminal.enter("SELECT repeat('a', 99) || n AS v FROM generate_series(1, 41) n;", "\\gx shows everything");
    assert!(text.contains("Hidden: 1 row, the ends of long values (v)."), "{text}");
    terminal.enter("\\gx", "a41");
    terminal.enter("quit", "\n");
    assert!(terminal.exits_successfully());
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn plans_are_text_with_the_costly_step_marked() {
    if !Terminal::is_available() {
        return;
    }
    let text = fitted(80, "CREATE TABLE t (a int); EXPLAIN ANALYZE SELECT a, count(*) FROM t GROUP BY a;");
    assert!(text.contains("-> Seq Scan on t") && text.contains("\nExecution Time: "), "{text}");
    assert_eq!(text.matches("◀ slowest step").count(), 1, "{text}");
    assert!(fitted(20, "EXPLAIN SELECT * FROM pg_class ORDER BY 2;").contains("costliest"));
    let json = fitted(80, "EXPLAIN (FORMAT JSON) SELECT 1;");
    assert!(serde_json::from_str::<serde_json::Value>(&json).unwrap().is_array());

    // The join takes longest with its inputs, and `a` in one loop. Only `b` does by itself in all loops.
    let plan = "VALUES ('Join (actual time=0.0..10.0 rows=1 loops=1)'), \
                ('  ->  a (actual time=0.0..3.0 rows=6 loops=1)'), ('  ->  b (actual time=0.0..1.0 rows=1 loops=6)')";
    let text = fitted(80, &format!("SELECT * FROM ({plan}) p (\"QUERY PLAN\");"));
    assert!(text.contains("->  b  ◀ slowest step: 6.000 ms, 60%"), "{text}");
}
