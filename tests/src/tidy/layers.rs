//! The layers of the executor: a module may name only modules that come before it.

use super::{Finding, code, module_of};
use std::path::Path;

const FOLDER: &str = "engine/exec/src";

/// From the bottom up, one layer in a line. The head of the crate describes them.
const ORDER: &str = "broadcast change retry records memory
    eval spill settings catalog cells keys sequence key_changes
    notify monitor cluster statistics session_call subscription function system
    column pushdown program operator
    dml copy history publish
    ddl check backup
    point run locked_rows routine";

/// The arrows that point up: a file, and the modules above it that it may name. This list only shrinks.
const UPWARD: &[(&str, &str)] = &[
    // Expressions, triggers and CREATE FUNCTION call routines, whose statements use all layers.
    ("eval/mod.rs", "function routine"),
    ("dml/trigger.rs", "routine"),
    ("ddl/routine.rs", "routine"),
    // `Context` and `Env` are passed through all layers, and hold the state that each keeps for a statement or session.
    ("eval/context.rs", "operator program routine sequence"),
    ("eval/env.rs", "cluster dml operator sequence session_call settings system"),
    ("eval/authority.rs", "settings"),
    ("eval/in_use.rs", "catalog"),
    ("eval/kept.rs", "operator"),
    ("eval/nesting.rs", "dml settings"),
    ("eval/profile.rs", "program"),
    ("session_call.rs", "routine"),
    // `ClusterCall` lists all that an expression can wait for, and `ClusterInfo` all that the node is asked.
    ("cluster/mod.rs", "check history session_call"),
    // System tables and functions show the state of higher layers.
    ("cluster/jobs.rs", "backup"),
    ("function/catalog.rs", "system"),
    ("function/history.rs", "history"),
    ("function/session.rs", "system"),
    ("operator/leaf.rs", "history"),
    ("system/mod.rs", "backup history"),
    // A program caches what operators and DML derive from its plan.
    ("program.rs", "dml operator"),
];

pub(super) fn check_layers(file: &Path, text: &str, found: &mut Vec<Finding>) {
    let (Ok(inner), Some(module)) = (file.strip_prefix(FOLDER), module_of(file).filter(|it| it != "lib")) else {
        return;
    };
    let mut report = |line, message| found.push(Finding { file: file.to_path_buf(), line, message });
    let rank = |name: &str| ORDER.split_whitespace().position(|known| known == name);
    let Some(own) = rank(&module) else { return report(1, format!("give {module} a place in the layers")) };
    let allowed = UPWARD.iter().find(|(name, _)| inner == Path::new(name)).map_or("", |(_, modules)| modules);
    let mut unused: Vec<&str> = allowed.split_whitespace().collect();
    let to_root = "super::".repeat(inner.iter().count() - usize::from(inner.ends_with("mod.rs")));
    for (line, code) in code(text) {
        if code.contains(&to_root) {
            report(line, "name another module as `crate::module`, so that the arrow can be checked".to_owned());
        }
        for path in code.split("crate::").skip(1) {
            let name = path.split(|it: char| !it.is_alphanumeric() && it != '_').next().unwrap_or_default();
            unused.retain(|module| *module != name);
            match rank(name) {
                Some(other) if other > own && !allowed.split_whitespace().any(|module| module == name) => {
                    report(line, format!("{module} names {name}, which is above it: move the code, or pass data"));
                }
                None if !matches!(name, "Row" | "boxed") => report(line, "begin each path with its module".to_owned()),
                _ => {}
            }
        }
    }
    for name in unused {
        report(1, format!("no longer names {name}: remove it from the arrows that point up"));
    }
}
