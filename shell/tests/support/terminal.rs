//! A pseudo-terminal, which `script` of util-linux provides.

use std::io::{Read, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// The line editor asks where the cursor is.
const CURSOR_REQUEST: &[u8] = b"\x1b[6n";

/// The program on a pseudo-terminal.
pub struct Terminal(Child);

impl Terminal {
    /// Whether `script` is installed. If not, the test is skipped.
    pub fn is_available() -> bool {
        quorate_tests::has_prerequisite("`script`", Command::new("script").arg("--version").output().is_ok())
    }

    /// Starts the program in the directory `home`. `arguments` are written as for `sh`.
    pub fn open(home: &Path, (rows, columns): (u16, u16), arguments: &str) -> Terminal {
        let line = format!("stty rows {rows} cols {columns}; exec \"$QUORATE\" {arguments}");
        let mut command = Command::new("timeout");
        command.args(["100", "script", "-qec", &line, "/dev/null"]).current_dir(home);
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).env("HOME", home).env("NO_COLOR", "1");
        command
            .env("QUORATE", env!("CARGO_BIN_EXE_quorate"))
            .env("PAGER", "sed s/^/paged:/")
            .env("EDITOR", "sed -i s/111/222/");
        Terminal(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }

    /// Types keys.
    pub fn press(&mut self, keys: &str) {
        self.0.stdin.as_mut().unwrap().write_all(keys.as_bytes()).unwrap();
    }

    /// Waits for a text, and returns all that was printed up to its end. The test fails if the text does not come.
    pub fn until(&mut self, text: &str) -> String {
        let (mut seen, mut byte) = (Vec::new(), [0]);
        while !seen.ends_with(text.as_bytes()) {
            let read = self.0.stdout.as_mut().unwrap().read(&mut byte).unwrap();
            assert_eq!(read, 1, "no {text:?} in {:?}", String::from_utf8_lossy(&seen));
            seen.extend(byte);
            if seen.ends_with(CURSOR_REQUEST) {
                self.press("\x1b[1;1R");
            }
        }
        String::from_utf8_lossy(&seen).into_owned()
    }

    /// Types a line at the next prompt, and waits for the answer.
    pub fn enter(&mut self, line: &str, answer: &str) -> String {
        self.until("postgres");
        self.press(&format!("{line}\r"));
        self.until(answer)
    }

    /// Waits for the end of the program.
    pub fn exits_successfully(mut self) -> bool {
        self.0.wait().unwrap().success()
    }
}
