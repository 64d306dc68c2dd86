//! `quorate demo`: its sample data, its ports and its list of commands.

use crate::support::{pipe, run};
use std::net::TcpListener;

const TABLES: &str = "SELECT count(*) FROM pg_tables WHERE schemaname = 'public';\n";

#[test]
fn the_sample_can_be_joined_and_lies_in_several_ranges() {
    let script = "SELECT count(*), sum(price * quantity) FROM purchase \
                  JOIN customer c ON c.id = customer_id JOIN book b ON b.id = book_id;\n\
                  SELECT count(*) FROM quorate.ranges WHERE range_id > 3;\n\
                  UPDATE book SET stock = stock + 1 WHERE id IN (1, 8);\nSHOW COMMIT TRACE FOR LAST TRANSACTION;\n";
    let ran = pipe(["demo", "-q", "--sample", "--format", "csv"], script);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(ran.out.starts_with("count,sum\n12,158.50\ncount\n4\n"), "{ran:?}");
    assert!(["/book/book_pkey/1", "/book/book_pkey/8"].iter().all(|key| ran.out.contains(key)), "{ran:?}");
}

#[test]
fn a_script_gets_no_sample_unless_it_asks() {
    let ran = pipe(["demo", "-q", "--format", "raw"], &format!("{TABLES}CREATE TABLE book (a int);\n{TABLES}"));
    assert_eq!((ran.code, ran.out.as_str()), (0, "0\n1\n"), "{ran:?}");
}

#[test]
fn the_sample_in_a_directory_is_loaded_once() {
    let directory = tempfile::tempdir().unwrap();
    let line = ["demo", "-q", "-n", "1", "--sample", "--format", "raw", "--dir", directory.path().to_str().unwrap()];
    assert_eq!(pipe(line, "DELETE FROM purchase WHERE customer_id = 1;\n").code, 0);
    let ran = pipe(line, "SELECT count(*) FROM purchase;\n");
    assert_eq!((ran.code, ran.out.as_str()), (0, "10\n"), "{ran:?}");
}

#[test]
fn the_demo_takes_the_ports_that_it_is_given_or_says_why_not() {
    let sockets = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [sql, http] = sockets.each_ref().map(|socket| socket.local_addr().unwrap().to_string());
    for flag in ["--sql-addr", "--http-addr"] {
        let ran = run(["demo", flag, &sql]);
        assert!(ran.code == 1 && ran.err.contains("the port is taken") && ran.err.contains(flag), "{ran:?}");
        let ran = run(["demo", flag, "0.0.0.0:0"]);
        assert!(ran.code == 2 && ran.err.contains("127.0.0.1 only"), "{ran:?}");
    }
    drop(sockets);
    let ran = pipe(["demo", "-n", "1", "--sql-addr", &sql, "--http-addr", &http], "\\demo ls\n\\demo console\n");
    assert!(ran.out.contains(&format!("root@{sql}/")) && ran.out.contains(&format!("http://{http}/")), "{ran:?}");
    let ran = pipe(["demo", "-n", "1", "--http-addr", "off"], "\\demo console\n");
    assert!(ran.err.contains("this demo has no console"), "{ran:?}");
}

#[test]
fn the_commands_are_listed_on_request_and_after_an_unknown_one() {
    let ran = pipe(["demo", "-n", "1"], "\\demo\n\\demo crash 1\n");
    assert!(ran.out.contains("node 1   running"), "{ran:?}");
    assert!(ran.code == 1 && ran.err.contains("there is no command \\demo crash 1"), "{ran:?}");
    for text in [&ran.out, &ran.err] {
        let commands = text.lines().filter(|line| line.trim_start().starts_with("\\demo "));
        assert_eq!(commands.count(), 11, "{text}");
    }
}
