//! Rules for the Markdown pages: links that lead somewhere, and a manual and a changelog that stay short.

use super::Finding;
use std::fs;
use std::path::{Path, PathBuf};

/// The folders whose pages are checked.
const FOLDERS: [&str; 3] = ["", "docs", "tests"];
/// The words of all pages in `docs/`, as `wc -w` counts them.
const MAX_MANUAL_WORDS: usize = 75_000;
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
            check_summaries(&page, &text, found);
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
    for folder in FOLDERS.map(Path::new) {
        for entry in fs::read_dir(root.join(folder))? {
            pages.push(folder.join(entry?.file_name()));
        }
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    Ok(pages)
}

/// The files and headings that a page links to exist, and so do the source files that it names by their path.
fn check_references(root: &Path, page: &Path, text: &str, found: &mut Vec<Finding>) {
    for (text, line) in text.lines().zip(1..) {
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        let broken_links = links.filter(|link| !link.contains("://") && !link_exists(&root.join(page), link));
        let sources = text.split('`').filter(|code| code.contains("/src/") && !code.contains(' '));
        let missing_sources = sources.filter(|source| !root.join(source).exists());
        for missing in broken_links.chain(missing_sources) {
            found.push(Finding { file: page.to_path_buf(), line, message: format!("{missing} does not exist") });
        }
    }
}

fn link_exists(page: &Path, link: &str) -> bool {
    let Some((file, anchor)) = link.split_once('#') else { return page.with_file_name(link).exists() };
    let target = if file.is_empty() { page.to_path_buf() } else { page.with_file_name(file) };
    let text = fs::read_to_string(target).unwrap_or_default();
    text.lines().filter(|line| line.starts_with('#')).any(|heading| anchor_of(heading) == anchor)
}

/// The anchor that GitHub gives a heading: in lower case, without punctuation, and with hyphens for spaces.
fn anchor_of(heading: &str) -> String {
    let mut title = heading.trim_start_matches('#').trim().to_lowercase();
    title.retain(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    title.replace(' ', "-")
}

fn check_summaries(page: &Path, text: &str, found: &mut Vec<Finding>) {
    for (heading, _) in text.lines().enumerate().filter(|(_, line)| *line == SUMMARY_HEADING) {
        let section = text.lines().skip(heading + 1).take_while(|line| !line.starts_with("## "));
        let lines = section.filter(|line| !line.is_empty()).count();
        if lines > MAX_SUMMARY_LINES {
            let message = format!("{lines} lines: sum up these changes in at most {MAX_SUMMARY_LINES}");
            found.push(Finding { file: page.to_path_buf(), line: heading + 1, message });
        }
    }
}
