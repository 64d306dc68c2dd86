//! The rules of the house hold, and a file that breaks one is found.

use quorate_tests::simulation::{BugDetector, Mutation, mutations};
use quorate_tests::tidy::{crate_folders, findings, unfound};
use std::path::{Path, PathBuf};

#[test]
fn the_house_is_tidy() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut found = findings(&root).unwrap();
    found.extend(unfound(&root, &mutations().copied().collect::<Vec<_>>()).unwrap());
    let lines: Vec<String> = found.iter().map(ToString::to_string).collect();
    assert!(found.is_empty(), "{}", lines.join("\n"));
}

fn tidy_workspace() -> tempfile::TempDir {
    let root = tempfile::tempdir().unwrap();
    for folder in crate_folders() {
        let src = root.path().join(folder).join("src");
        std::fs::create_dir_all(&src).unwrap();
        let head = "//! Head.\n//! Invariant: a.\n//! Invariant: b.\n//! Invariant: c.\n";
        std::fs::write(src.join("lib.rs"), head).unwrap();
    }
    std::fs::create_dir(root.path().join("docs")).unwrap();
    root
}

#[test]
fn a_broken_rule_is_found() {
    let root = tidy_workspace();
    std::fs::write(root.path().join("txn/src/mvcc.rs"), "//! Head.\nuse crate::router::Router;\n").unwrap();
    std::fs::write(root.path().join("storage/src/keys.rs"), "use quorate_txn::TxnId;\n").unwrap();
    let binder = root.path().join("engine/planner/src/binder");
    std::fs::create_dir_all(&binder).unwrap();
    let pattern = "//! Head.\nuse sqlparser::ast;\nfn f(ast::Insert { table, .. }: &ast::Insert) {}\n";
    std::fs::write(binder.join("insert.rs"), pattern).unwrap();
    let found = findings(root.path()).unwrap();
    let places: Vec<(PathBuf, usize)> = found.iter().map(|finding| (finding.file.clone(), finding.line)).collect();
    let keys = PathBuf::from("storage/src/keys.rs");
    let insert = PathBuf::from("engine/planner/src/binder/insert.rs");
    assert_eq!(places, [(insert, 3), (keys.clone(), 1), (keys, 1), (PathBuf::from("txn/src/mvcc.rs"), 2)]);
}

#[test]
fn a_dependency_of_the_front_end_on_storage_or_the_network_is_found() {
    let root = tidy_workspace();
    let write = |file: &str, text: &str| std::fs::write(root.path().join("engine/types").join(file), text).unwrap();
    write("Cargo.toml", "[dependencies]\nquorate-base.workspace = true\nquorate-net.workspace = true\n");
    write("src/row.rs", "//! Head.\nuse quorate_storage::Span;\n");
    let found = findings(root.path()).unwrap();
    let places: Vec<_> = found.iter().map(|it| (it.file.file_name().unwrap().to_str().unwrap(), it.line)).collect();
    assert_eq!(places, [("Cargo.toml", 3), ("row.rs", 2)]);
}

#[test]
fn an_assertion_that_the_dev_profile_skips_is_found() {
    let root = tidy_workspace();
    for file in ["txn/src/off.rs", "net/src/on.rs"] {
        std::fs::write(root.path().join(file), "//! Head.\nfn f() { debug_assert_eq!(1, 1) }\n").unwrap();
    }
    let found = findings(root.path()).unwrap();
    assert_eq!(found.iter().map(|it| it.file.to_str().unwrap()).collect::<Vec<_>>(), ["txn/src/off.rs"]);
}

#[test]
fn an_arrow_against_the_layers_is_found() {
    let root = tidy_workspace();
    let write = |file: &str, text: &str| std::fs::write(root.path().join("engine/exec/src").join(file), text).unwrap();
    write("keys.rs", "//! Head.\nuse crate::memory::Hold;\nuse crate::dml::Store;\nuse super::ddl;\nuse crate::Run;\n");
    write("eval.rs", "//! Head.\nuse crate::program::Program;\nuse crate::routine::Invocation;\n");
    write("run.rs", "//! Head.\nuse sqlparser::parser::Parser;\n");
    write("unknown.rs", "//! Head.\n");
    let found = findings(root.path()).unwrap();
    let places: Vec<_> = found.iter().map(|it| (it.file.file_stem().unwrap().to_str().unwrap(), it.line)).collect();
    assert_eq!(places, [("eval", 3), ("keys", 3), ("keys", 4), ("keys", 5), ("run", 2), ("unknown", 1)]);
}

#[test]
fn vague_comments_and_stale_references_are_found() {
    let root = tidy_workspace();
    std::fs::create_dir(root.path().join("storage/src/store")).unwrap();
    let write = |file: &str, text: &str| std::fs::write(root.path().join(file), text).unwrap();
    write("docs/a.md", "[a](a.md) `net/src/lib.rs`\n[b](b.md)\n`net/src/gone.rs`\n");
    write("storage/src/store/mod.rs", "//! Has old.rs.\n//! Had `range/old.rs`, says docs.rs.\n");
    write("storage/src/store/old.rs", "//! Head.\n\n/// A sentence that\n/// wraps.\nconst ROLE: &str = \"nobody\";\n");
    write("storage/src/store/new.rs", "//! Whoever leads.\n\n/// Which.\nstruct Id;\n");
    let found = findings(root.path()).unwrap();
    let places: Vec<_> = found.iter().map(|it| (it.file.file_name().unwrap().to_str().unwrap(), it.line)).collect();
    assert_eq!(places, [("a.md", 2), ("a.md", 3), ("mod.rs", 1), ("mod.rs", 2), ("new.rs", 1), ("new.rs", 3)]);
}

#[test]
fn a_link_to_a_missing_heading_is_found() {
    let root = tidy_workspace();
    let write = |file: &str, text: &str| std::fs::write(root.path().join(file), text).unwrap();
    write("docs/a.md", "## What `--finish` does, in 0.6\n[a](#what---finish-does-in-06)\n[b](#gone)\n");
    write("docs/b.md", "```sh\n# gone\nf[i](x)\n```\n`f[i](x)` [a](mailto:a@b) [b](a.md \"title\")\n[c](#gone)\n");
    write("tests/README.md", "[a](../docs/a.md#what---finish-does-in-06)\n[b](../docs/a.md#what)\n");
    let found = findings(root.path()).unwrap();
    let places: Vec<_> = found.iter().map(|it| (it.file.to_str().unwrap(), it.line)).collect();
    assert_eq!(places, [("docs/a.md", 3), ("docs/b.md", 6), ("tests/README.md", 2)]);
}

#[test]
fn a_long_manual_or_changelog_is_refused() {
    let root = tidy_workspace();
    let write = |file: &str, text: &str| std::fs::write(root.path().join(file), text).unwrap();
    let release = |lines: usize| format!("## 1.0\n### Other changes\n\n{}\n", "- A change.\n".repeat(lines));
    write("docs/a.md", &"word ".repeat(75_000));
    write("CHANGELOG.md", &release(25).repeat(2));
    assert_eq!(findings(root.path()).unwrap(), []);

    write("docs/b.md", "more");
    write("CHANGELOG.md", &(release(26) + "## 0.9\n### Added\n"));
    let found = findings(root.path()).unwrap();
    let places: Vec<_> = found.iter().map(|it| (it.file.to_str().unwrap(), it.line)).collect();
    assert_eq!(places, [("CHANGELOG.md", 2), ("CHANGELOG.md", 32), ("docs", 1)]);
}

#[test]
fn a_script_that_ci_does_not_run_is_refused() {
    let root = tidy_workspace();
    let script = |file: &str, text: &str| {
        let file = root.path().join(file);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, format!("#!/bin/sh\n{text}\n")).unwrap();
    };
    script(".ci/run", "shellcheck \\\n  tests/linted.sh\ntests/outer.sh # tests/mentioned.sh");
    script(".ci/release", "for client in tests/clients/*/run.sh; do part $client; done");
    script("benches/run", ". .ci/sourced.sh");
    std::fs::write(root.path().join(".ci/sourced.sh"), "part timed '' benches/timed.py\n").unwrap();
    script("benches/timed.py", "");
    script("tests/outer.sh", "python3 benches/inner.py");
    script("tests/lost.sh", "tests/lost.sh; tests/with-lost.sh");
    let leaves = ["tests/linted.sh", "tests/mentioned.sh", "tests/with-lost.sh", "benches/inner.py"];
    for file in leaves.into_iter().chain(["tests/clients/a/run.sh", "tests/clients/a/other.sh"]) {
        script(file, "");
    }
    let found = findings(root.path()).unwrap();
    let names: Vec<_> = found.iter().map(|it| it.file.file_stem().unwrap().to_str().unwrap()).collect();
    assert_eq!(names, ["other", "linted", "lost", "mentioned", "with-lost"]);
}

#[test]
fn a_test_that_cargo_would_not_run_is_refused() {
    let root = tidy_workspace();
    std::fs::create_dir(root.path().join("net/tests")).unwrap();
    let write = |file: &str, text: &str| std::fs::write(root.path().join("net").join(file), text).unwrap();
    write("Cargo.toml", "autotests = false\n[lib]\ndoctest = false\ntest = false\n\n[[test]]\nname = \"apart\"\n");
    write("tests/main.rs", "mod declared;\n");
    for file in ["tests/apart.rs", "tests/declared.rs", "tests/forgotten.rs"] {
        write(file, "");
    }
    write("src/diagram.rs", "//! ```text\n//! a -> b\n//! ```\n");
    write("src/example.rs", "//! ```\n//! assert!(false);\n//! ```\n");
    let found = findings(root.path()).unwrap();
    let names: Vec<_> = found.iter().map(|it| it.file.file_stem().unwrap().to_str().unwrap()).collect();
    assert_eq!(names, ["example", "forgotten"]);
}

#[test]
fn a_planted_bug_without_a_finder_is_refused() {
    let root = tidy_workspace();
    let write = |file: &str, text: &str| std::fs::write(root.path().join(file), text).unwrap();
    write("txn/src/code.rs", r#"planted("a") || planted("b") || planted("c")"#);
    write("txn/src/tests.rs", r#"fn finds() { plant("a") }"#);
    let bugs = ["a", "b", "d"].map(|name| Mutation { name, what: "", finder: BugDetector::Test("finds") });
    let found = unfound(root.path(), &bugs).unwrap();
    assert_eq!(found.iter().map(|it| &it.message[..8]).collect::<Vec<_>>(), ["c is not", "b is pla", "d is ask"]);
}
