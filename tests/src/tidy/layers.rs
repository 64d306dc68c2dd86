//! The layers of the executor: a module may name only modules that come before it.

use super::{Finding, code, module_of};
use std::path::Path;

const FOLDER: &str = "engine/exec/src";

/// From the bottom up, one layer in a line. The head of the crate describes them.
const ORDER: &str = "broadcast change retry upgrade records memory hashed clock notice authority settings audit
    hba catalog subscription cells keys layout key_changes program
    notify monitor cluster statistics state
    eval spill key_spans sequence analyze estimate
    current_of cursor_tables monitor_call session_call history backup function system
    column pushdown operator
    dml copy undo space publish
    ddl check restore
    point run locked_rows routine
    upcalls";

pub(super) fn check_layers(file: &Path, text: &str, found: &mut Vec<Finding>) {
    let (Ok(inner), Some(module)) = (file.strip_prefix(FOLDER), module_of(file).filter(|it| it != "lib")) else {
        return;
    };
    let mut report = |line, message| found.push(Finding { file: file.to_path_buf(), line, message });
    let rank = |name: &str| ORDER.split_whitespace().position(|known| known == name);
    let Some(own) = rank(&module) else { return report(1, format!("give {module} a place in the layers")) };
    let to_root = "super::".repeat(inner.iter().count() - usize::from(inner.ends_with("mod.rs")));
    for (line, code) in code(text) {
        if code.contains(&to_root) {
            report(line, "name another module as `crate::module`, so that the arrow can be checked".to_owned());
        }
        for path in code.split("crate::").skip(1) {
            let name = path.split(|it: char| !it.is_alphanumeric() && it != '_').next().unwrap_or_default();
            match rank(name) {
                Some(other) if other > own => {
                    report(line, format!("{name} is above {module}: move the code, pass data, or use `Upcalls`"));
                }
                None if !matches!(name, "Row" | "boxed") => report(line, "begin each path with its module".to_owned()),
                _ => {}
            }
        }
    }
}
