//! The rules of the house as data: which module may use which, and the parts that every file must have.

mod layers;
mod manual;
mod patterns;
mod planted;
mod prose;
mod scripts;
mod targets;

pub use planted::unfound;

use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

/// One broken rule, with its remedy.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// File, relative to the workspace.
    pub file: PathBuf,
    /// Line, from 1.
    pub line: usize,
    /// The broken rule and its remedy.
    pub message: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file.display(), self.line, self.message)
    }
}

/// The crates, by folder, with the crates of this workspace that each may name, without the prefix `quorate_`.
/// All may name `quorate_sort`. The SQL front end, from `engine/types` to `engine/planner`, reaches neither storage nor the network.
const CRATES: &[(&str, &[&str])] = &[
    ("engine/sort", &[]),
    ("base", &[]),
    ("net", &["base"]),
    ("storage", &["base"]),
    ("txn", &["base", "net", "storage", "derive"]),
    ("engine/pgclient", &["net"]),
    ("engine/vector", &[]),
    ("engine/types", &["base", "vector"]),
    ("engine/function", &["types", "vector"]),
    ("engine/syntax", &["function", "types", "derive"]),
    ("engine/planner", &["syntax", "function", "types", "vector", "base", "derive"]),
    ("engine/exec", &["planner", "function", "types", "vector", "pgclient", "net", "storage", "txn", "derive"]),
    ("engine", &["quorate", "exec", "planner", "function", "types", "pgclient", "net", "storage", "txn", "derive"]),
    ("benches", &["quorate", "pgclient", "net", "storage", "txn"]),
    ("shell/alloc", &[]),
    ("shell", &["quorate", "alloc", "bench", "cli", "net", "pgclient"]),
    ("tests", &["quorate", "net", "storage", "txn", "bench", "tests", "pgclient", "derive"]),
    ("tests/models", &["storage", "txn"]),
];

/// Modules of a crate that must not name certain other modules: (folder, module, forbidden, remedy).
const FORBIDDEN: &[(&str, &str, &[&str], &str)] = &[
    ("storage", "engine", &["log", "range", "store"], "the engine knows bytes only"),
    ("storage", "log", &["engine", "range", "store"], "the log knows Raft entries only"),
    ("storage", "range", &["store"], "ranges are data; the store drives them"),
    ("txn", "commit", &["router", "participant", "transaction", "coordinator", "oracle"], "commit is pure"),
    ("txn", "lock", &["router", "participant", "transaction", "coordinator", "oracle"], "lock is pure"),
    ("txn", "mvcc", &["router", "participant", "transaction", "coordinator", "oracle"], "mvcc is pure"),
    ("txn", "record", &["router", "participant", "transaction", "coordinator", "oracle"], "record is pure"),
    ("txn", "participant", &["router", "transaction", "coordinator"], "participants are below the router"),
    ("txn", "router", &["transaction", "coordinator"], "the router is below the coordinator"),
    ("txn", "coordinator", &["transaction"], "the coordinator is below the transaction"),
    ("engine/planner", "catalog", &["plan", "binder", "optimizer", "compile"], "the catalog is below plans"),
    ("engine/planner", "plan", &["binder", "optimizer", "compile"], "plans are data"),
    ("engine/planner", "binder", &["optimizer", "compile"], "the binder ends at the logical tree"),
    ("engine/planner", "optimizer", &["binder", "compile"], "the optimizer begins at the logical tree"),
    ("engine", "session", &["server", "database", "node"], "sessions are below server and database"),
    ("engine", "node", &["server", "database"], "the node is below server and database"),
    ("net", "transport", &["quic", "loopback"], "the seam does not know its implementations"),
];

/// The modules that must not use the network or wait: (folder, module).
const PURE: [(&str, &str); 4] = [("txn", "commit"), ("txn", "lock"), ("txn", "mvcc"), ("txn", "record")];

/// The crates that the dev profile builds without debug assertions.
const WITHOUT_DEBUG_ASSERTIONS: [&str; 3] = ["txn", "engine/exec", "engine"];

/// The folders of the crates that are checked.
pub fn crate_folders() -> impl Iterator<Item = &'static str> {
    CRATES.iter().map(|(folder, _)| *folder)
}

/// Everything that breaks a rule below `root`, in order.
///
/// # Errors
/// A file cannot be read.
pub fn findings(root: &Path) -> std::io::Result<Vec<Finding>> {
    let mut found = Vec::new();
    let known_files = source_file_names(root)?;
    for &(folder, allowed) in CRATES {
        for file in sources(&root.join(folder).join("src"))? {
            let text = fs::read_to_string(&file)?;
            let name = file.strip_prefix(root).unwrap_or(&file).to_path_buf();
            check_head(&name, &text, &mut found);
            prose::check_comments(&name, &text, &mut found);
            prose::check_named_files(&name, &text, &known_files, &mut found);
            prose::check_mapped(root, &name, &mut found)?;
            if is_test(&name) {
                continue;
            }
            check_crates(&name, &text, allowed, &mut found);
            check_patterns(&name, &text, &mut found);
            check_assertions(folder, &name, &text, &mut found);
            check_parser(&name, &text, &mut found);
            layers::check_layers(&name, &text, &mut found);
            check_modules(folder, &name, &text, &mut found);
        }
        check_invariants(root, folder, &mut found)?;
        check_manifest(root, folder, allowed, &mut found);
        targets::check_targets(root, folder, &mut found)?;
    }
    manual::check_pages(root, &mut found)?;
    scripts::check_scripts(root, &mut found)?;
    found.sort_unstable();
    Ok(found)
}

fn files(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files(&path)?);
        } else {
            found.push(path);
        }
    }
    found.sort_unstable();
    Ok(found)
}

fn sources(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    Ok(files(folder)?.into_iter().filter(|file| file.extension().is_some_and(|extension| extension == "rs")).collect())
}

/// The names of the crates' source files, tests and examples, each with any number of its last folders.
fn source_file_names(root: &Path) -> std::io::Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for folder in crate_folders() {
        let parts = ["src", "tests", "examples", "benches"].map(|part| root.join(folder).join(part));
        for part in parts.iter().filter(|part| part.is_dir()) {
            for file in sources(part)? {
                let path = file.to_string_lossy();
                names.extend(path.match_indices('/').map(|(at, _)| path[at + 1..].to_owned()));
            }
        }
    }
    Ok(names)
}

/// Whether a file holds unit tests, which are exempt from the rules about arrows.
fn is_test(file: &Path) -> bool {
    file.iter().any(|part| part == "tests" || part == "tests.rs") && !file.starts_with("tests")
}

fn check_head(file: &Path, text: &str, found: &mut Vec<Finding>) {
    if !text.starts_with("//!") {
        let message = "no head: begin the file with `//!` and say why it exists".to_owned();
        found.push(Finding { file: file.to_path_buf(), line: 1, message });
    }
}

/// Code lines: no comments, nothing from the test module on.
fn code(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.lines().enumerate().map(|(at, line)| (at + 1, line));
    lines
        .take_while(|(_, line)| line.trim() != "#[cfg(test)]")
        .map(|(at, line)| (at, line.split("//").next().unwrap_or("")))
}

fn check_crates(file: &Path, text: &str, allowed: &[&str], found: &mut Vec<Finding>) {
    for (line, code) in code(text) {
        for name in words(code).filter(|word| *word == "quorate" || word.starts_with("quorate_")) {
            let path = code.contains(&format!("{name}::")) || code.trim_start().starts_with(&format!("use {name}"));
            if path && name != "quorate_sort" && !allowed.contains(&name.trim_start_matches("quorate_")) {
                let message = format!("names {name}: this arrow does not exist; move the code, or pass data");
                found.push(Finding { file: file.to_path_buf(), line, message });
            }
        }
    }
}

/// A dependency rebuilds a crate even if no line names it, so the arrows hold for manifests too.
fn check_manifest(root: &Path, folder: &str, allowed: &[&str], found: &mut Vec<Finding>) {
    let file = Path::new(folder).join("Cargo.toml");
    let manifest = fs::read_to_string(root.join(&file)).unwrap_or_default();
    for (text, line) in manifest.lines().zip(1..).take_while(|(text, _)| *text != "[dev-dependencies]") {
        let dependency = text.strip_prefix("quorate-").and_then(|rest| words(rest).next());
        if let Some(name) = dependency.filter(|name| *name != "sort" && !allowed.contains(name)) {
            let message = format!("depends on quorate-{name}: this arrow does not exist; move the code, or pass data");
            found.push(Finding { file: file.clone(), line, message });
        }
    }
}

fn check_modules(folder: &str, file: &Path, text: &str, found: &mut Vec<Finding>) {
    let Some(module) = module_of(file) else { return };
    for (_, _, forbidden, remedy) in FORBIDDEN.iter().filter(|rule| rule.0 == folder && rule.1 == module) {
        for (line, code) in code(text) {
            for target in *forbidden {
                if code.contains(&format!("crate::{target}::")) || code.contains(&format!("use crate::{target};")) {
                    let message = format!("{module} names {target}: {remedy}");
                    found.push(Finding { file: file.to_path_buf(), line, message });
                }
            }
        }
    }
    if PURE.contains(&(folder, module.as_str())) {
        for (line, code) in code(text) {
            if code.contains("quorate_net::") && !code.contains("quorate_net::codec") || code.contains(".await") {
                let message = format!("{module} is pure: no network, nothing asynchronous");
                found.push(Finding { file: file.to_path_buf(), line, message });
            }
        }
    }
}

fn check_assertions(folder: &str, file: &Path, text: &str, found: &mut Vec<Finding>) {
    if !WITHOUT_DEBUG_ASSERTIONS.contains(&folder) {
        return;
    }
    let is_assertion = |word: &str| matches!(word, "debug_assert" | "debug_assert_eq" | "debug_assert_ne");
    for (line, _) in code(text).filter(|(_, code)| words(code).any(is_assertion)) {
        let message = "the dev profile skips the debug assertions of this crate: use `invariant!`".to_owned();
        found.push(Finding { file: file.to_path_buf(), line, message });
    }
}

/// Only the syntax crate may call sqlparser's parser or tokenizer.
fn check_parser(file: &Path, text: &str, found: &mut Vec<Finding>) {
    if !file.starts_with("engine") || file.starts_with("engine/syntax") {
        return;
    }
    let is_parser =
        |code: &str| code.contains("sqlparser::") && words(code).any(|it| matches!(it, "Parser" | "Tokenizer"));
    for (line, _) in code(text).filter(|(_, code)| is_parser(code)) {
        let message = "calls sqlparser: use `parse` or `Lexer` of quorate-syntax".to_owned();
        found.push(Finding { file: file.to_path_buf(), line, message });
    }
}

/// The binder must name every field of sqlparser's nodes, so that no clause is ignored.
fn check_patterns(file: &Path, text: &str, found: &mut Vec<Finding>) {
    if !file.starts_with("engine/planner/src/binder") {
        return;
    }
    for line in patterns::open_patterns(text) {
        let message =
            "`..` in a pattern over sqlparser's tree: name the fields, carry each out or refuse it".to_owned();
        found.push(Finding { file: file.to_path_buf(), line, message });
    }
}

/// The crate head ends with its invariants.
fn check_invariants(root: &Path, folder: &str, found: &mut Vec<Finding>) -> std::io::Result<()> {
    let file = PathBuf::from(folder).join("src/lib.rs");
    let text = fs::read_to_string(root.join(&file))?;
    let count = text.lines().filter(|line| line.starts_with("//! Invariant:")).count();
    if count < 3 && !folder.starts_with("tests") {
        let message = format!("{count} `Invariant:` lines in the head; name at least three things that never happen");
        found.push(Finding { file, line: 1, message });
    }
    Ok(())
}

/// First component below `src`, without `.rs`.
fn module_of(file: &Path) -> Option<String> {
    let mut parts = file.iter().skip_while(|part| *part != "src").skip(1);
    Some(parts.next()?.to_str()?.trim_end_matches(".rs").to_owned())
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}
