//! Commands at the prompt.

use crate::nodes::WatchedNode;
use crate::support::terminal::Terminal;
use crate::support::{quorate, run, until};

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn statements_are_edited_shown_discarded_and_chosen() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let mut terminal = Terminal::open(home.path(), (24, 80), "sql --format raw");

    // The editor of the tests replaces 111 by 222. The saved text waits for its semicolon.
    terminal.enter("create view v as select 111 as n; select 1000 + 1;", "1001");
    terminal.enter("\\ev v", "222");
    terminal.press("; select n * 3 from v;\r");
    terminal.until("666");
    terminal.enter("create function f() returns int language sql as 'select 111'; select 1000 + 2;", "1002");
    terminal.enter("\\ef f", "222");
    terminal.press("; select f() * 4;\r");
    terminal.until("888");

    // `\p` shows the values of variables, and keeps the statement.
    terminal.enter("\\set n 40\rselect :n + 2\r\\p", "select 40 + 2\r\n");
    terminal.enter("+ 5000;", "5042");
    terminal.enter("select 1 +\r\\r\rselect 6000 + 1;", "6001");

    // A block runs when it is closed.
    let block = terminal.enter("\\if :{?m}\rselect 7000 + 1;\r\\else\rselect 7000 + 2;\r\\endif", "7002");
    assert!(!block.contains("7001"), "{block}");
    terminal.enter("select 8000\r\\if no\r+ 1\r\\endif\r+ 2;", "8002");

    terminal.enter("\\set ON_ERROR_ROLLBACK interactive\rbegin; nope;", "42601");
    terminal.enter("select 9000 + 1;", "9001");
    terminal.enter("\\d+ v", "View definition:");
    terminal.enter("\\prompt 'How ''old? ' age", "How 'old? ");
    terminal.press("50\r");
    terminal.enter("select :age * 101;", "5050");
    terminal.enter("quit", "\n");
    assert!(terminal.exits_successfully());
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn a_password_leaves_the_shell_only_as_a_verifier() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let directory = home.path().join("node");
    let mut server = WatchedNode::start(&directory, None);
    let (address, _) = server.addresses();
    server.token();
    let target = directory.to_str().unwrap();
    assert_eq!(run(["sql", target, "-e", "create role \"Ann\" login"]).code, 0);

    let mut terminal = Terminal::open(home.path(), (24, 80), "sql node");
    terminal.enter("\\password nobody", "there is no role nobody");
    terminal.enter("\\password", "New password for root: ");
    terminal.press("\r");
    terminal.until("the password is empty");
    for (again, answer) in [("other\r", "the passwords differ"), ("sésame'1\r", "ALTER ROLE")] {
        terminal.enter("\\password \"Ann\"", "New password for \"Ann\": ");
        terminal.press("sésame'1\r");
        terminal.until("again: ");
        terminal.press(again);
        terminal.until(answer);
    }
    terminal.enter("\\p", "Query buffer is empty.");
    terminal.enter("quit", "\n");
    assert!(terminal.exits_successfully());

    assert_eq!(run(["sql", target, "-e", "alter role root password 'x'"]).code, 0);
    assert_eq!(run(["cluster", "settings", "--set", "require_password=on", target]).code, 0);
    let log_in = |password| {
        let url = format!("postgres://Ann@{address}/postgres?require_auth=scram-sha-256");
        quorate().env("PGPASSWORD", password).args(["sql", &url, "-e", "select 1"]).output().unwrap().status.success()
    };
    until(|| log_in("sésame'1"));
    assert!(!log_in("other"));
    let history = std::fs::read_to_string(home.path().join(".local/state/quorate/history")).unwrap();
    assert_eq!(history, "\\p\nquit\n");
}
