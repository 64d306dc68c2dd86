//! The shell on a terminal.

use crate::support::terminal::Terminal;

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn a_session_at_the_prompt() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let mut terminal = Terminal::open(home.path(), (20, 100), "sql --format raw");
    terminal.enter("create table t as select generate_series(1, 30) as n; table t;", "paged:30");
    terminal.enter("delete from t;", "[y/N] ");
    terminal.press("\x03");
    terminal.until("Nothing was done.");
    terminal.enter("copy t from stdin;", ">> ");
    terminal.press("31\r");
    terminal.until(">> ");
    terminal.press("\x03");
    terminal.until("57014");
    terminal.enter("select count(*) * 111 from t \\watch 600", "3330");
    terminal.press("\x03");
    terminal.enter("select count(*) * 1111 from t;", "33330");
    terminal.enter("\\e", "66630");
    terminal.enter("select count(*) * 11 from t\r\\! expr 700 + 77", "777");
    terminal.enter("where n < 4;", "33\r\n");
    terminal.enter("help", "paged:  \\gset");
    terminal.enter("quit", "\n");
    assert!(terminal.exits_successfully());
}
