//! Rules for comments: components as subjects, no filler, and maps and names that match the files.

use super::{Finding, words};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

const PERSONS: [&str; 6] = ["nobody", "somebody", "anybody", "everybody", "whoever", "whomever"];

/// Folders with so many files that their head must list them.
const MAPPED: [&str; 4] = ["engine/src/session", "txn/src/participant", "txn/src/transaction", "storage/src/store"];

pub(super) fn check_comments(file: &Path, text: &str, found: &mut Vec<Finding>) {
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    let is_comment = |at: usize| lines.get(at).is_some_and(|line| line.starts_with("//"));
    for (at, line) in lines.iter().enumerate().filter(|(at, _)| is_comment(*at)) {
        let mut report = |message| found.push(Finding { file: file.to_path_buf(), line: at + 1, message });
        if let Some(person) = words(line).find(|word| PERSONS.iter().any(|person| word.eq_ignore_ascii_case(person))) {
            report(format!("\"{person}\": name the component, such as the follower or the waiting request"));
        }
        let is_one_word = |doc: &str| doc.trim_end_matches('.').chars().all(char::is_alphabetic);
        if line.strip_prefix("/// ").is_some_and(is_one_word) && !is_comment(at.wrapping_sub(1)) && !is_comment(at + 1)
        {
            report("a comment of one word: say what the name does not, or remove it".to_owned());
        }
    }
}

pub(super) fn check_mapped(root: &Path, file: &Path, found: &mut Vec<Finding>) -> std::io::Result<()> {
    let Some(folder) = MAPPED.iter().find(|folder| file.parent() == Some(Path::new(folder))) else { return Ok(()) };
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let head = Path::new(folder).join("mod.rs");
    if file != head && !fs::read_to_string(root.join(&head))?.contains(&format!(" {name}")) {
        found.push(Finding { file: head, line: 1, message: format!("add {name} to the map in the head") });
    }
    Ok(())
}

/// The source files that comments name exist. `known_files` has every way to name one.
pub(super) fn check_named_files(file: &Path, text: &str, known_files: &BTreeSet<String>, found: &mut Vec<Finding>) {
    for (comment, line) in text.lines().zip(1..).filter(|(line, _)| line.trim_start().starts_with("//")) {
        let names = comment.split(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '.' | '/'));
        for name in names.map(|name| name.trim_matches(['.', '/'])).filter(|name| name.ends_with(".rs")) {
            if name != "docs.rs" && !known_files.contains(name) {
                found.push(Finding { file: file.to_path_buf(), line, message: format!("{name} does not exist") });
            }
        }
    }
}
