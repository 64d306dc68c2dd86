//! Types `docs/tutorial.md` into a shell, and compares what comes back with what the page shows.
//!
//! ````text
//!   <!-- repeat -->   the next commands are typed again until they answer as shown, as the page tells its reader
//!   ```sh             commands; all blocks run in one `sh`, in an empty directory
//!   ```text           their output; commands without such a block must print nothing
//! ````
//! The only change to the commands is that nodes take free ports. `mask.rs` says what may differ in the output.

#![allow(clippy::disallowed_methods, reason = "real processes live by the real clock")]

mod mask;

use crate::support::kill_command;
use mask::{masked, replace_after};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

const PAGE: &str = include_str!("../../../docs/tutorial.md");
/// Printed after each block, followed by its exit code.
const END: &str = "== end of block: ";
/// Time limit for a block, with its repetitions.
const STEP_TIMEOUT: Duration = Duration::from_secs(90);
const REPEAT_INTERVAL: Duration = Duration::from_millis(200);

/// A block of commands, and the output that the page shows for it.
struct Step<'a> {
    commands: &'a str,
    shown: &'a str,
    may_repeat: bool,
}

fn steps(page: &str) -> Vec<Step<'_>> {
    let parts: Vec<&str> = page.split("```sh\n").collect();
    let mut steps = Vec::new();
    for (before, part) in parts.iter().zip(&parts[1..]) {
        let (commands, rest) = part.split_once("```\n").unwrap();
        let shown = rest.strip_prefix("```text\n").map_or("", |rest| rest.split_once("```\n").unwrap().0);
        steps.push(Step { commands, shown, may_repeat: before.ends_with("<!-- repeat -->\n") });
    }
    steps
}

/// A shell in a process group of its own, so that its nodes end with it.
struct Terminal {
    shell: Child,
    lines: Receiver<String>,
}

impl Terminal {
    fn open(directory: &Path) -> Terminal {
        let programs = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().unwrap();
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
        let mut command = Command::new("sh");
        // Boxes are the default on a terminal.
        command.env_clear().env("PATH", path).env("QUORATE_FORMAT", "box");
        command.envs(["QUORATE_SQL_ADDR", "QUORATE_NODE_ADDR", "QUORATE_HTTP_ADDR"].map(|name| (name, "127.0.0.1:0")));
        command.current_dir(directory).process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut shell = command.spawn().unwrap();
        let output = BufReader::new(shell.stdout.take().unwrap());
        let (sender, lines) = channel();
        std::thread::spawn(move || output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Terminal { shell, lines }
    }

    /// Runs the commands of a step, and returns their output and whether they succeeded.
    fn enter(&mut self, step: &Step<'_>) -> (String, bool) {
        let commands = replace_after(step.commands, "127.0.0.1:", |c| c.is_ascii_digit(), "0");
        let input = self.shell.stdin.as_mut().unwrap();
        writeln!(input, "{{\n{commands}}} </dev/null 2>&1; echo \"{END}$?\"").unwrap();
        // A node in the background prints its lines after the block has ended.
        let awaited = if commands.contains(" &") { step.shown.lines().count() } else { 0 };
        let (mut output, mut succeeded) = (String::new(), None);
        while succeeded.is_none() || output.lines().count() < awaited {
            let Ok(line) = self.lines.recv_timeout(STEP_TIMEOUT) else { return (output, false) };
            if let Some(code) = line.strip_prefix(END) {
                succeeded = Some(code == "0");
            } else if !line.contains("Killed") {
                // Shells differ in whether and when they report a killed job.
                output.push_str(&format!("{line}\n"));
            }
        }
        (output, succeeded == Some(true))
    }

    /// Types a step; the error describes how its answer differs from the page.
    fn follow(&mut self, step: &Step<'_>) -> Result<(), String> {
        let deadline = Instant::now() + STEP_TIMEOUT;
        loop {
            let (output, succeeded) = self.enter(step);
            if masked(&output) == masked(step.shown) && succeeded != step.shown.contains("ERROR:") {
                return Ok(());
            }
            if !step.may_repeat || Instant::now() > deadline {
                let Step { commands, shown, .. } = step;
                return Err(format!("{commands}printed (success: {succeeded}):\n{output}but the page shows:\n{shown}"));
            }
            std::thread::park_timeout(REPEAT_INTERVAL);
        }
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        drop(kill_command().args(["-KILL", &format!("-{}", self.shell.id())]).status());
        drop(self.shell.wait());
    }
}

fn type_page(page: &str, directory: &Path) -> Result<(), String> {
    let mut terminal = Terminal::open(directory);
    steps(page).iter().try_for_each(|step| terminal.follow(step))
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_tutorial_answers_as_it_says() {
    let compared = steps(PAGE).iter().filter(|step| !step.shown.is_empty()).count();
    assert!(compared > 10 && compared == PAGE.matches("```text").count(), "an output does not follow its commands");
    let directory = tempfile::tempdir().unwrap();
    type_page(PAGE, directory.path()).unwrap_or_else(|difference| panic!("{difference}"));
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0, "the tutorial cleans up");
}

#[test]
fn a_page_with_a_wrong_output_fails() {
    let directory = tempfile::tempdir().unwrap();
    let typed = |page: &str| type_page(page, directory.path());
    let query = "```sh\nquorate sql --format raw -e 'SELECT 6 * 7'\n```\n";
    assert_eq!(typed(&format!("{query}```text\n42\n```\n")), Ok(()));
    assert!(typed(&format!("{query}```text\n41\n```\n")).is_err());
    assert!(typed(query).is_err());
    assert!(typed("```sh\nfalse\n```\n").is_err());
}
