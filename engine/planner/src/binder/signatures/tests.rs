//! Keeps the list in `docs/functions.md` equal to the binder's tables. `UPDATE_GOLDEN=1` rewrites it.

use super::{AGGREGATES, SIGNATURES, TABLE_FUNCTIONS};
use crate::plan::Function;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const MARK: &str = "<!-- Generated from engine/planner/src/binder/signatures.rs. -->\n";

fn heading(function: Function) -> &'static str {
    match function {
        Function::Text(_) => "Text and bytea",
        Function::Regexp(_) => "Regular expressions",
        Function::Math(_) => "Numbers and choices",
        Function::Time(_) => "Dates, times and formatting",
        Function::Array(_) | Function::ArrayPart(_) => "Arrays",
        Function::JsonBuild(_) | Function::Json(_) => "JSON",
        Function::Session(_) => "Session, sequences and cluster",
        Function::Catalog(_) => "Catalog",
        Function::Privilege(_) => "Privileges",
    }
}

fn names<T>(table: &[(&str, T)]) -> String {
    let sorted: BTreeSet<String> = table.iter().map(|(name, _)| format!("`{name}`")).collect();
    Vec::from_iter(sorted).chunks(5).map(|line| line.join(", ")).collect::<Vec<_>>().join(",\n")
}

fn list() -> String {
    let mut sections: BTreeMap<&str, BTreeMap<&str, Vec<String>>> = BTreeMap::new();
    for (name, params, result, function) in SIGNATURES {
        let form = format!("`({}) → {result}`", params.replace(',', ", "));
        sections.entry(heading(*function)).or_default().entry(name).or_default().push(form);
    }
    let mut text = format!(
        "\n## Aggregates\n\n{}\n\n## Functions that return rows\n\n{}\n",
        names(AGGREGATES),
        names(TABLE_FUNCTIONS)
    );
    for (heading, functions) in sections {
        text += &format!("\n## {heading}\n\n| Function | Signatures |\n|---|---|\n");
        text.extend(functions.iter().map(|(name, forms)| format!("| `{name}` | {} |\n", forms.join(", "))));
    }
    text
}

#[test]
fn the_manual_lists_every_function() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/functions.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let (introduction, listed) = page.split_once(MARK).unwrap();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, format!("{introduction}{MARK}{}", list())).unwrap();
    } else {
        assert!(listed == list(), "docs/functions.md is out of date: run this test with UPDATE_GOLDEN=1");
    }
}
