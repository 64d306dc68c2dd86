//! The question before a destructive statement, on a terminal.

use crate::support::terminal::Terminal;

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn the_question_names_all_that_would_be_lost() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let mut terminal = Terminal::open(home.path(), (24, 80), "sql --format raw");
    terminal.enter("create table a (n int); create table b as select generate_series(1, 30) n; select 6 * 7;", "42");
    terminal.enter("create table c as select 1 n; select 7 * 7;", "49");

    let asked = terminal.enter("drop table if exists a, b, c, missing;", "[y/N] ");
    assert!(asked.contains("table b with its 30 rows") && asked.contains("table c with its one row"), "{asked}");
    assert_eq!(asked.matches("This drops").count(), 2, "{asked}");
    terminal.press("n\r");
    terminal.until("Nothing was done.");

    terminal.enter("update b set n = (select n from c where n = 1);", "This changes all 30 rows of b. Go on? [y/N] ");
    terminal.press("y\r");
    terminal.enter("select sum(n) * 111 from b;", "3330");
    terminal.enter("quit", "\n");
    assert!(terminal.exits_successfully());
}
