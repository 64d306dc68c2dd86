//! `quorate sql FILE`.

use super::{folder, gzip};
use crate::support::{Ran, kill_command, pipe, quorate, until};
use std::path::Path;
use std::process::{Command, Stdio};

/// The command in `place`, with `place/tmp` for its temporary directory.
fn sql_in(place: &Path) -> Command {
    std::fs::create_dir_all(place.join("tmp")).unwrap();
    let mut command = quorate();
    command.args(["sql", "--format", "raw"]).current_dir(place).env("TMPDIR", place.join("tmp")).stdin(Stdio::null());
    command
}

fn count_temporary_files(place: &Path) -> usize {
    std::fs::read_dir(place.join("tmp")).unwrap().count()
}

#[test]
fn a_file_is_a_table_in_a_directory_that_is_removed() {
    let place = folder(&[("Sales-24.tsv.gz", &gzip("id\tqty\n1\t99\n2\t120\n")), ("bad.csv", b"a,b\n1\n")]);
    let run = |args: [&str; 3]| Ran::from(sql_in(place.path()).args(args).output().unwrap());
    let ran = run(["Sales-24.tsv.gz", "-e", "select max(qty) from sales_24"]);
    assert_eq!((ran.code, ran.out.as_str(), ran.err.as_str()), (0, "120\n", ""));
    let ran = run(["bad.csv", "-e", "select 1"]);
    assert!(ran.code == 1 && ran.out.is_empty() && ran.err.contains("line 2 has 1 field"), "{ran:?}");
    assert!(run(["none.csv", "-e", "select 1"]).err.contains("cannot open none.csv"));
    assert!(!place.path().join("none.csv").exists());
    assert_eq!(count_temporary_files(place.path()), 0);
}

#[test]
fn scripts_and_binary_files_are_no_data() {
    let place = folder(&[("a.sql", b"vacuum"), ("b", b"CREATE TABLE t (a int, b int);\n"), ("c", b"\x7fELF\0\0")]);
    for name in ["a.sql", "b", "c"] {
        let ran = Ran::from(sql_in(place.path()).arg(name).output().unwrap());
        assert!(ran.code == 11 && ran.err.contains("name it with -f"), "{ran:?}");
    }
}

#[test]
fn standard_input_is_the_table_stdin() {
    let ran = pipe(["sql", "-", "--format", "raw", "-e", "table stdin; table '/dev/stdin'"], "{\"a\": 1}\n");
    assert_eq!(ran.out, "1\n1\n", "{ran:?}");
    assert!(pipe(["sql", "-"], "a\n1\n").err.contains("standard input holds the data"));
}

#[test]
fn a_signal_removes_the_directory() {
    for (signal, code) in [("-INT", 130), ("-TERM", 143)] {
        let place = folder(&[("a.csv", b"a\n1\n")]);
        let mut child = sql_in(place.path()).arg("a.csv").stdin(Stdio::piped()).spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        std::io::Write::write_all(&mut input, b"\\o ready\n").unwrap();
        until(|| place.path().join("ready").exists());
        assert_eq!(count_temporary_files(place.path()), 1);
        kill_command().args([signal, &child.id().to_string()]).status().unwrap();
        assert_eq!((child.wait().unwrap().code(), count_temporary_files(place.path())), (Some(code), 0));
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs script: .ci/run runs it"]
fn the_prompt_names_the_table_and_a_waiting_pipe_can_be_cancelled() {
    use crate::support::terminal::Terminal;
    if !Terminal::is_available() {
        return;
    }
    let place = folder(&[("sales.csv", b"qty\n99\n120\n")]);
    assert!(Command::new("mkfifo").arg(place.path().join("pipe.csv")).status().unwrap().success());
    let mut terminal = Terminal::open(place.path(), (24, 80), "sql sales.csv");
    terminal.until("table sales");
    terminal.enter("table 'pipe.csv';", "");
    // Opening returns once the shell reads the pipe.
    let _writer = std::fs::File::create(place.path().join("pipe.csv")).unwrap();
    terminal.press("\x03");
    terminal.until("canceled by user request");
    terminal.enter("select max(qty) + 1 from sales;", "121");
    terminal.enter("exit", "");
    assert!(terminal.exits_successfully());
}
