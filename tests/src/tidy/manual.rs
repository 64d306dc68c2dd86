//! Rules for the Markdown pages: links that lead somewhere, and a manual and a changelog that stay short.

use super::Finding;
use std::fs;
use std::path::{Path, PathBuf};

/// The folders whose pages are checked.
const FOLDERS: [&str; 5] = ["", "docs", "tests", "storage", "engine/src/backup"];
/// The words of all pages in `docs/`, as `wc -w` counts them.
const MAX_MANUAL_WORDS: usize = 75_000;
/// The headings with which a release's changelog begins.
const LEADING_HEADINGS: [&str; 3] = ["### Wrong data", "### Security", "### Upgrading from"];
/// The heading under which a release's changelog sums up all that a user need not act on.
const SUMMARY_HEADING: &str = "### Other changes";
const MAX_SUMMARY_LINES: usize = 25;

pub(super) fn check_pages(root: &Path, found: &mut Vec<Finding>) -> std::io::Result<()> {
    let mut manual_words = 0;
    for page in pages(root)? {
        let text = fs::read_to_string(root.join(&page))?;
        check_references(root, &page, &text, found);
        if page.starts_with("docs") {
            manual_words += text.split_whitespace().count();
        }
        if page == Path::new("CHANGELOG.md") {
            check_sections(&page, &text, found);
        }
    }
    if manual_words > MAX_MANUAL_WORDS {
        let message = format!(
            "{manual_words} words, but at most {MAX_MANUAL_WORDS} are allowed: keep what a user can set, observe or \
             must act on, and move mechanisms to the heads of their modules"
        );
        found.push(Finding { file: PathBuf::from("docs"), line: 1, message });
    }
    Ok(())
}

/// The paths of all pages, relative to `root`.
fn pages(root: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut pages = Vec::new();
    for folder in FOLDERS.iter().map(Path::new).filter(|folder| root.join(folder).is_dir()) {
        for entry in fs::read_dir(root.join(folder))? {
            pages.push(folder.join(entry?.file_name()));
        }
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    Ok(pages)
}

/// The files and headings that a page links to exist, and so do the source files that it names by their path.
fn check_references(root: &Path, page: &Path, text: &str, found: &mut Vec<Finding>) {
    for (text, line) in prose_lines(text) {
        let prose: String = text.split('`').step_by(2).collect();
        let links = prose.split("](").skip(1).filter_map(|rest| rest.split([')', ' ']).next());
        let broken_links = links.filter(|link| !link.contains(':') && !link_exists(&root.join(page), link));
        let sources = text.split('`').filter(|code| code.contains("/src/") && !code.contains(' '));
        let missing_sources = sources.filter(|source| !root.join(source).exists());
        for missing in broken_links.chain(missing_sources) {
            found.push(Finding { file: page.to_path_buf(), line, message: format!("{missing} does not exist") });
        }
    }
}

/// The lines outside of fenced code, with their numbers.
fn prose_lines(text: &str) -> impl Iterator<Item = (&str, usize)> {
    let mut is_fenced = false;
    text.lines().zip(1..).filter(move |(line, _)| {
        is_fenced ^= line.starts_with("```");
        !is_fenced
    })
}

/// A link cannot name the second of two equal headings: its anchor would change whenever another is put before it.
fn link_exists(page: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { page.to_path_buf() } else { page.with_file_name(file) };
    if anchor.is_empty() || target.extension().is_none_or(|extension| extension != "md") {
        return target.exists();
    }
    let text = fs::read_to_string(target).unwrap_or_default();
    prose_lines(&text).any(|(line, _)| line.starts_with('#') && anchor_of(line) == anchor)
}

/// The anchor that GitHub gives a heading: in lower case, without punctuation, and with hyphens for spaces.
fn anchor_of(heading: &str) -> String {
    let mut title = heading.trim_start_matches('#').trim().to_lowercase();
    title.retain(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    title.replace(' ', "-")
}

/// Each release has only the known sections, and a short summary.
fn check_sections(page: &Path, text: &str, found: &mut Vec<Finding>) {
    for (heading, line) in text.lines().zip(1..).filter(|(line, _)| line.starts_with("### ")) {
        let mut report = |message| found.push(Finding { file: page.to_path_buf(), line, message });
        if heading == SUMMARY_HEADING {
            let section = text.lines().skip(line).take_while(|line| !line.starts_with("## "));
            let lines = section.filter(|line| !line.is_empty()).count();
            if lines > MAX_SUMMARY_LINES {
                report(format!("{lines} lines: sum up these changes in at most {MAX_SUMMARY_LINES}"));
            }
        } else if !LEADING_HEADINGS.iter().any(|known| heading.starts_with(known)) {
            report(format!("a release has the sections {LEADING_HEADINGS:?}, and then {SUMMARY_HEADING:?}"));
        }
    }
}
