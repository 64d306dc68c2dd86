//! Tab at the prompt.

use crate::support::terminal::Terminal;
use std::path::Path;

const OBJECTS: &str = r#"CREATE TABLE accounts (id int, owner text, "Full Name" text);
CREATE TABLE "Order Items" ("user" text); CREATE SCHEMA app; CREATE TABLE app.events (happened date);
CREATE TEMP TABLE scratch (remark text); CREATE TYPE feeling AS ENUM ('calm');
CREATE FUNCTION my_sum() RETURNS int RETURN 1; SELECT 111 * 7;"#;

fn open(home: &Path) -> Terminal {
    std::fs::write(home.join("objects.sql"), OBJECTS).unwrap();
    let mut terminal = Terminal::open(home, (50, 200), "sql --format raw");
    terminal.enter("\\i objects.sql", "777");
    terminal.until("postgres");
    terminal
}

/// Types a line, presses Tab at its `[`, and waits for the text that stands between `[` and `]`. The letters after a
/// `~` before the bracket are typed, and replaced.
fn completes(terminal: &mut Terminal, case: &str) {
    let (before, rest) = case.split_once('[').unwrap();
    let (added, after) = rest.split_once(']').unwrap();
    let (kept, replaced) = before.split_once('~').unwrap_or((before, ""));
    terminal.press(&format!("{kept}{replaced}{after}{}\t", "\x02".repeat(after.len())));
    // Once the completion is there, the cursor is moved to the end, so that the line is drawn in one piece.
    terminal.press("\x05");
    terminal.until(&format!("{kept}{added}{after}"));
    terminal.press("\x15");
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn names_come_from_the_statement_the_catalog_and_the_directory() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir(home.path().join("my data")).unwrap();
    std::fs::write(home.path().join("sales.csv"), "region,amount\nnorth,1\n").unwrap();
    let mut terminal = open(home.path());
    for case in [
        "sel[ect]",
        "SELECT * FROM accounts WH[ERE]",
        "select * from accounts order b[y]",
        "select ow[ner] from accounts",
        "select happ[ened]",
        "select ~fu[\"Full Name\"] from accounts",
        "select * from ~ord[\"Order Items\"]",
        "select * from ~acnts[accounts]",
        "select o.[\"user\"] from accounts a join \"Order Items\" as o on true",
        "select e.[happened] from accounts, app.events e",
        "select extract(year from ha[ppened]) from app.events",
        "select s.w[ho] from (select id, owner as who from accounts) s",
        "with c (n) as (select * from accounts) select c.o[wner] from c",
        "with recent as (select 1) select * from rec[ent]",
        "with recursive r as (select * from r, r, r) select cou[nt(] from r",
        "select 1 from accounts where exists (select 1 from scratch where ow[ner]",
        "select id from accounts union select r[emark] from scratch",
        "insert into accounts (id, ow[ner]",
        "select * from ap[p.]",
        "select * from app.[events]",
        "select my_[sum(]",
        "select 1::fee[ling]",
        "create table x (a int, b bigi[nt]",
        "set statement_t[imeout]",
        "set default_transaction_isolation = ~rep['repeatable read']",
        "grant select on accounts to ro[ot]",
        "select * from 'sa[les.csv']",
        "select reg[ion] from 'sales.csv'",
        "select sales.a[mount] from 'sales.csv'",
        "\\tim[ing]",
        ".save ~my['my data/]",
        "\\d app.e[vents]",
        "\\pset keys v[i]",
        ".mode mark[down]",
        ".import --skip 1 sales.csv acc[ounts]",
        "\\i ~my['my data/]",
    ] {
        completes(&mut terminal, case);
    }
    terminal.press("quit\r");
    terminal.until("\n");
    assert!(terminal.exits_successfully());
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn completion_leaves_transactions_as_they_are() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let mut terminal = open(home.path());
    let run = |terminal: &mut Terminal, line: &str, answer: &str| {
        terminal.press(&format!("{line}\r"));
        let text = terminal.until(answer) + &terminal.until("postgres");
        assert!(!text.contains("ERROR"), "{text}");
    };
    // Before its first query, a transaction can still choose its level.
    run(&mut terminal, "set search_path = app, public; select 111 * 2; begin;", "222");
    completes(&mut terminal, "select ha[ppened] from events");
    run(
        &mut terminal,
        "set transaction isolation level repeatable read; create table fresh (newest int); select 111 * 3;",
        "333",
    );

    // Completion sees the transaction's new tables, and a failed query of completion leaves the transaction open.
    completes(&mut terminal, "select ne[west] from fresh");
    completes(&mut terminal, "select cou[nt(] from a.b.c.d");
    run(
        &mut terminal,
        "insert into fresh values (111); commit; select newest * 4 from fresh; insert into fresh values (1) returning 111 * 5;",
        "555",
    );
    completes(&mut terminal, "table fre[sh]");
    run(&mut terminal, "show commit trace for last transaction;", "committed at");
    terminal.press("quit\r");
    terminal.until("\n");
    assert!(terminal.exits_successfully());
}
