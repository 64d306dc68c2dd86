//! Every script is run by one of the three that a release must pass, directly or through another script.
//!
//! A script is a file that begins with `#!`. It is run if its path stands outside of a comment; `*` may stand for a
//! folder. Linting a script is not running it. A file of shell code that a script sources may run further ones.

use super::{Finding, files};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

const CI: [&str; 3] = [".ci/run", ".ci/release", "benches/run"];
const FOLDERS: [&str; 4] = [".ci", "benches", "ops", "tests"];
const LINTERS: [&str; 3] = ["shellcheck", "ruff", "mypy"];

/// The records of how earlier releases wrote files that the tests now read. Running them would replace those files.
const RECORDS: [&str; 2] = ["tests/released/backup.sh", "tests/released/make.sh"];

pub(super) fn check_scripts(root: &Path, found: &mut Vec<Finding>) -> std::io::Result<()> {
    let (mut unrun, mut unsourced) = (Vec::new(), Vec::new());
    for folder in FOLDERS.map(|folder| root.join(folder)).iter().filter(|folder| folder.is_dir()) {
        for file in files(folder)? {
            let mut start = Vec::new();
            File::open(&file)?.take(2).read_to_end(&mut start)?;
            let name = file.strip_prefix(root).unwrap_or(&file).to_path_buf();
            if start == b"#!" {
                unrun.push(name);
            } else if name.extension().is_some_and(|extension| extension == "sh") {
                unsourced.push(name);
            }
        }
    }
    let is_among = |script: &Path, paths: &[&str]| paths.iter().any(|path| script == Path::new(path));
    unrun.retain(|script| !is_among(script, &RECORDS));
    let mut running: Vec<PathBuf> = unrun.extract_if(.., |script| is_among(script, &CI)).collect();
    while let Some(runner) = running.pop() {
        let text = fs::read_to_string(root.join(runner))?;
        for scripts in [&mut unrun, &mut unsourced] {
            running.extend(scripts.extract_if(.., |script| runs(&text, &script.to_string_lossy())));
        }
    }
    let message = "no script of CI runs this: make it a part of .ci/release or benches/run, or remove it";
    found.extend(unrun.into_iter().map(|file| Finding { file, line: 1, message: message.to_owned() }));
    Ok(())
}

fn runs(text: &str, script: &str) -> bool {
    let text = text.replace("\\\n", " ");
    let is_command = |line: &&str| !LINTERS.iter().any(|linter| line.contains(linter));
    let is_in_path = |c: char| c.is_alphanumeric() || "./*-_".contains(c);
    let mut words = text
        .lines()
        .filter_map(|line| line.split("# ").next())
        .filter(is_command)
        .flat_map(|line| line.split(|c| !is_in_path(c)));
    words.any(|word| match word.split_once("/*/") {
        Some((folder, name)) => {
            Path::new(script).parent().and_then(Path::parent) == Some(Path::new(folder))
                && Path::new(script).ends_with(name)
        }
        None => word == script,
    })
}
