//! `quorate sql DIR` on a directory that a program or another shell holds.

use crate::support::{Ran, quorate, run};
use quorate::blocking::Database;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Stdio};

fn visit(directory: &Path, sql: &str) -> Ran {
    run(["sql", directory.to_str().unwrap(), "--format", "csv", "-e", sql])
}

/// A shell that has run `sql`, and waits for more.
fn waiting_shell(directory: &Path, sql: &str) -> Child {
    let mut command = quorate();
    command.args(["sql", "--quiet"]).arg(directory);
    let mut shell = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    writeln!(shell.stdin.as_mut().unwrap(), "{sql}\n\\echo ready").unwrap();
    assert!(BufReader::new(shell.stdout.as_mut().unwrap()).lines().any(|line| line.unwrap() == "ready"));
    shell
}

fn assert_in_use(ran: &Ran) {
    assert_eq!(ran.code, 11, "{}", ran.err);
    assert!(ran.err.contains(&format!("in use by process {}", std::process::id())), "{}", ran.err);
    assert!(ran.err.contains("db.serve()"), "{}", ran.err);
}

#[test]
fn a_program_is_visited_once_it_serves() {
    let place = tempfile::tempdir().unwrap();
    let db = Database::open(place.path()).unwrap();
    db.batch("CREATE TABLE t (name text); CREATE ROLE app LOGIN").unwrap();
    assert_in_use(&visit(place.path(), "TABLE t"));

    db.as_role("app").serve().unwrap();
    let ran = visit(place.path(), "INSERT INTO t VALUES (current_user)");
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    assert_eq!(db.query_one::<String>("TABLE t", ()).unwrap(), "root");
    db.close().unwrap();
}

#[test]
fn a_shell_is_visited_and_its_end_is_told() {
    let place = tempfile::tempdir().unwrap();
    let mut holder = waiting_shell(place.path(), "CREATE TABLE t AS SELECT 7 AS n;");
    assert_eq!(visit(place.path(), "TABLE t").out, "n\n7\n");
    let mut visitor = waiting_shell(place.path(), "BEGIN; DELETE FROM t;");

    drop(holder.stdin.take());
    assert!(holder.wait().unwrap().success());
    assert!(!place.path().join("quorate.addr").exists());
    writeln!(visitor.stdin.take().unwrap(), "COMMIT;").unwrap();
    let ended = visitor.wait_with_output().unwrap();
    let told = String::from_utf8(ended.stderr).unwrap();
    assert_eq!(ended.status.code(), Some(3), "{told}");
    assert!(told.contains(&format!("the program that held {} has ended", place.path().display())), "{told}");
    assert_eq!(visit(place.path(), "TABLE t").out, "n\n7\n");
}

#[test]
fn the_file_of_a_killed_holder_is_ignored() {
    let place = tempfile::tempdir().unwrap();
    let mut holder = waiting_shell(place.path(), "CREATE TABLE t AS SELECT 7 AS n;");
    holder.kill().unwrap();
    holder.wait().unwrap();
    assert!(place.path().join("quorate.addr").exists());
    assert_eq!(visit(place.path(), "TABLE t").out, "n\n7\n");
    assert!(!place.path().join("quorate.addr").exists());
}

#[test]
fn a_copied_file_does_not_lead_into_the_original() {
    let (original, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let served = Database::open(original.path()).unwrap();
    served.serve().unwrap();
    // One process holds both, so the file names the holder of the copy too.
    let _silent = Database::open(copy.path()).unwrap();
    fs::copy(original.path().join("quorate.addr"), copy.path().join("quorate.addr")).unwrap();
    assert_in_use(&visit(copy.path(), "SELECT 1"));
}

#[test]
fn a_stranger_on_the_port_is_not_given_the_secret() {
    let place = tempfile::tempdir().unwrap();
    let db = Database::open(place.path()).unwrap();
    db.serve().unwrap();
    let stranger = TcpListener::bind("127.0.0.1:0").unwrap();
    let file = place.path().join("quorate.addr");
    let text = fs::read_to_string(&file).unwrap();
    let (_, rest) = text.split_once('\n').unwrap();
    fs::write(&file, format!("visit {}\n{rest}", stranger.local_addr().unwrap())).unwrap();

    // AuthenticationOk at once, and a request for the password in clear text.
    for request in [0, 3] {
        let answer = || loop {
            let (mut socket, _) = stranger.accept().unwrap();
            let mut length = [0; 4];
            // The shell first probes the port, without a message.
            if socket.read_exact(&mut length).is_ok() {
                socket.read_exact(&mut vec![0; u32::from_be_bytes(length) as usize - 4]).unwrap();
                socket.write_all(&[b'R', 0, 0, 0, 8, 0, 0, 0, request]).unwrap();
                break socket.read(&mut [0; 64]).unwrap();
            }
        };
        let (ran, received) = std::thread::scope(|scope| {
            let answering = scope.spawn(answer);
            (visit(place.path(), "SELECT 1"), answering.join().unwrap())
        });
        assert_eq!((ran.code, received), (3, 0), "{}", ran.err);
    }
}
