//! Rules for comments and the manual: components as subjects, no filler, maps and links that match the files.

use super::{Finding, words};
use std::fs;
use std::path::{Path, PathBuf};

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

/// The pages that a page links to exist, and so do the source files that it names by their path.
pub(super) fn check_pages(root: &Path, found: &mut Vec<Finding>) -> std::io::Result<()> {
    for folder in ["", "docs"].map(PathBuf::from) {
        for entry in fs::read_dir(root.join(&folder))? {
            let page = folder.join(entry?.file_name());
            if page.extension().is_none_or(|extension| extension != "md") {
                continue;
            }
            for (at, line) in fs::read_to_string(root.join(&page))?.lines().enumerate() {
                for missing in named_files(&folder, line).filter(|path| !root.join(path).exists()) {
                    let message = format!("{} does not exist", missing.display());
                    found.push(Finding { file: page.clone(), line: at + 1, message });
                }
            }
        }
    }
    Ok(())
}

fn named_files(folder: &Path, line: &str) -> impl Iterator<Item = PathBuf> {
    let links = line.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
    let pages = links.filter(|link| link.ends_with(".md") && !link.contains("://")).map(move |link| folder.join(link));
    let sources = line.split('`').filter(|code| code.contains("/src/") && !code.contains(' '));
    pages.chain(sources.map(PathBuf::from))
}
