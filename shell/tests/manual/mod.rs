//! Runs the examples of the manual, and checks the answers that its pages show.
//!
//! ````text
//!   ```sql       statements, run in one session per page
//!   ```text      what came back; a block of statements without one only has to succeed
//! ````
//! `UPDATE_GOLDEN=1` writes the answers into the pages; review is reading the difference.

use crate::support::quorate;
use std::path::{Path, PathBuf};

const SQL: &str = "```sql\n";
const ANSWER: &str = "```text\n";
const END: &str = "```\n";
/// Printed between the answers of two blocks.
const BORDER: &str = "== next block ==";

fn pages() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let mut pages: Vec<PathBuf> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.sort_unstable();
    pages
}

/// The shell's output for each block, with errors in their place.
fn answers(blocks: &[&str]) -> Vec<String> {
    let script = blocks.join(&format!("\\echo {BORDER}\n"));
    let input = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(input.path(), script).unwrap();
    let (mut output, both) = std::io::pipe().unwrap();
    let mut command = quorate();
    command.args(["sql", "--keep-going"]).stdin(input.reopen().unwrap());
    // Examples may write files.
    let place = tempfile::tempdir().unwrap();
    command.current_dir(place.path());
    command.stdout(both.try_clone().unwrap()).stderr(both);
    let mut shell = command.spawn().unwrap();
    // The command holds the pipe open until it is dropped.
    drop(command);
    let text = std::io::read_to_string(&mut output).unwrap();
    shell.wait().unwrap();
    // Where a statement stands in the script means nothing on the page.
    let line = |line: &str| match line.strip_prefix("<stdin>:").and_then(|rest| rest.split_once(": ")) {
        Some((_, error)) => format!("{error}\n"),
        None => format!("{line}\n"),
    };
    let answer = |answer: &str| answer.trim_end().lines().map(line).collect();
    text.split(&format!("{BORDER}\n")).map(answer).collect()
}

#[test]
fn the_examples_of_the_manual_answer_as_it_says() {
    for page in pages() {
        let text = std::fs::read_to_string(&page).unwrap();
        let blocks: Vec<&str> = text.split(SQL).skip(1).map(|rest| rest.split(END).next().unwrap()).collect();
        if blocks.is_empty() {
            continue;
        }
        let mut parts = text.split(SQL);
        let mut new = parts.next().unwrap().to_owned();
        for (part, answer) in parts.zip(answers(&blocks)) {
            let (statements, rest) = part.split_once(END).unwrap();
            new.push_str(&format!("{SQL}{statements}{END}"));
            match rest.strip_prefix(ANSWER) {
                Some(rest) => new.push_str(&format!("{ANSWER}{answer}{END}{}", rest.split_once(END).unwrap().1)),
                None if answer.contains("ERROR") => panic!("{}: {statements}{answer}", page.display()),
                None => new.push_str(rest),
            }
        }
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(&page, new).unwrap();
        } else {
            assert!(new == text, "{} says something else than:\n{new}", page.display());
        }
    }
}
