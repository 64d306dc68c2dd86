//! Names of files and directories.

use super::Candidate;
use super::scope::Source;
use crate::repl::data::{column_names, table_name_of};
use crate::repl::lex::literal;
use crate::repl::meta::path;

/// The entries of the directory that `typed` begins with, as paths. Those of directories end with a slash.
fn paths(typed: &str) -> Vec<String> {
    let (directory, start) = typed.split_at(typed.rfind('/').map_or(0, |slash| slash + 1));
    let entries = path(if directory.is_empty() { "." } else { directory }).read_dir().into_iter().flatten().flatten();
    let mut paths = Vec::new();
    for entry in entries {
        let Ok(name) = entry.file_name().into_string() else { continue };
        if name.starts_with(start) && (!name.starts_with('.') || !start.is_empty()) {
            paths.push(format!("{directory}{name}{}", if entry.path().is_dir() { "/" } else { "" }));
        }
    }
    paths.sort_unstable();
    paths
}

/// The paths as strings. That of a directory stays open, since the path goes on.
pub(super) fn paths_in_string(typed: &str) -> Vec<Candidate> {
    paths(typed).into_iter().map(in_string).collect()
}

fn in_string(path: String) -> Candidate {
    let mut candidate = Candidate { text: literal(&path), ..as_word(&path) };
    if path.ends_with('/') {
        candidate.text.pop();
    }
    candidate
}

fn as_word(path: &str) -> Candidate {
    Candidate::word(path, if path.ends_with('/') { "directory" } else { "file" })
}

/// The paths as arguments of a command, with quotes where they need them.
pub(super) fn paths_as_arguments(typed: &str, is_quoted: bool, only_directories: bool) -> Vec<Candidate> {
    let is_plain = |path: &str| path.chars().all(|c| c.is_alphanumeric() || "/._-~+@".contains(c));
    let wanted = paths(typed).into_iter().filter(|path| !only_directories || path.ends_with('/'));
    wanted.map(|path| if is_quoted || !is_plain(&path) { in_string(path) } else { as_word(&path) }).collect()
}

/// The data file that a string names, as the source of a query.
pub(super) fn file_source(string: &str) -> Option<Source> {
    let file = string.strip_prefix('\'')?.strip_suffix('\'')?.replace("''", "'");
    Some(Source { name: table_name_of(&file).trim_matches('"').to_owned(), columns: column_names(&path(&file)) })
}
