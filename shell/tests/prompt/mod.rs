//! The shell on a terminal, which `script` of util-linux provides.

use std::io::{Read, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// The line editor asks where the cursor is.
const CURSOR_REQUEST: &[u8] = b"\x1b[6n";

struct Terminal(Child);

impl Terminal {
    fn open(home: &Path) -> Terminal {
        let mut command = Command::new("timeout");
        command.args([
            "100",
            "script",
            "-qec",
            "stty rows 20 cols 100; exec \"$QUORATE\" sql --format raw",
            "/dev/null",
        ]);
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).env("HOME", home).env("NO_COLOR", "1");
        command
            .env("QUORATE", env!("CARGO_BIN_EXE_quorate"))
            .env("PAGER", "sed s/^/paged:/")
            .env("EDITOR", "sed -i s/111/222/");
        Terminal(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }

    fn press(&mut self, keys: &str) {
        self.0.stdin.as_mut().unwrap().write_all(keys.as_bytes()).unwrap();
    }

    fn until(&mut self, text: &str) {
        let (mut seen, mut byte) = (Vec::new(), [0]);
        while !seen.ends_with(text.as_bytes()) {
            let read = self.0.stdout.as_mut().unwrap().read(&mut byte).unwrap();
            assert_eq!(read, 1, "no {text:?} in {:?}", String::from_utf8_lossy(&seen));
            seen.extend(byte);
            if seen.ends_with(CURSOR_REQUEST) {
                self.press("\x1b[1;1R");
            }
        }
    }

    /// Types a line at the next prompt, and waits for the answer.
    fn enter(&mut self, line: &str, answer: &str) {
        self.until("postgres");
        self.press(&format!("{line}\r"));
        self.until(answer);
    }
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn a_session_at_the_prompt() {
    if !quorate_tests::has_prerequisite("`script`", Command::new("script").arg("--version").output().is_ok()) {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let mut terminal = Terminal::open(home.path());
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
    assert!(terminal.0.wait().unwrap().success());
}
