//! `.open`, `.save`, `.backup`, `:memory:`, and new directories.

use super::shown;
use crate::support::terminal::Terminal;
use crate::support::{Ran, quorate};
use std::path::Path;

/// Runs `quorate sql` in `home`, with each of `commands` as an `-e`.
fn sql(home: &Path, target: &str, commands: &[&str]) -> Ran {
    let mut command = quorate();
    command.current_dir(home).args(["sql", target, "--format", "raw"]);
    command.args(commands.iter().flat_map(|text| ["-e", text])).output().unwrap().into()
}

#[test]
fn save_keeps_databases_roles_and_sequences() {
    let home = tempfile::tempdir().unwrap();
    let fill = "CREATE TABLE t (id serial); INSERT INTO t DEFAULT VALUES; CREATE ROLE ann; CREATE DATABASE other; \
                CREATE TEMP TABLE scratch ()";
    let ran = sql(home.path(), ":memory:", &[fill, ".save kept"]);
    assert!(ran.code == 0 && ran.err.contains("temporary tables were left out: scratch"), "{ran:?}");
    assert!(!home.path().join(":memory:").exists());
    let checks = ["INSERT INTO t DEFAULT VALUES; SELECT count(DISTINCT id) FROM t", "SET ROLE ann", "\\c other"];
    let ran = sql(home.path(), "kept", &checks);
    assert_eq!((ran.code, ran.out.as_str(), ran.err.as_str()), (0, "2\n", ""));

    // Nothing is overwritten, and nothing uncommitted is left out in silence.
    assert!(sql(home.path(), ":memory:", &[".save kept"]).err.contains("kept exists already"));
    assert!(sql(home.path(), ":memory:", &["BEGIN", ".save new"]).err.contains("inside a transaction block"));

    // A failure leaves no directory. Here the store between backup and restore cannot be made.
    let mut command = quorate();
    command.current_dir(home.path()).env("TMPDIR", "missing").args(["sql", "-e", ".save new"]);
    assert!(!command.output().unwrap().status.success() && !home.path().join("new").exists());
}

#[test]
fn open_releases_the_previous_target_unless_it_fails() {
    let home = tempfile::tempdir().unwrap();
    let commands =
        ["CREATE TABLE t AS SELECT 1", ".open b", "CREATE TABLE t AS SELECT 2", ".open a", ".open ./a", "TABLE t"];
    let ran = sql(home.path(), "a", &commands);
    assert_eq!((ran.out.as_str(), ran.err.as_str()), ("1\n", ""));
    let ran = sql(home.path(), ":memory:", &["CREATE TABLE m ()", ".open b", "TABLE t"]);
    assert!(ran.out == "2\n" && ran.err.contains("its data is gone"), "{ran:?}");

    let mut command = quorate();
    command.current_dir(home.path()).args(["sql", "a", "--keep-going", "--format", "raw"]);
    let ran = Ran::from(command.args(["-e", ".open b/FORMAT", "-e", "TABLE t"]).output().unwrap());
    assert!(ran.out == "1\n" && ran.err.contains("needs a directory"), "{ran:?}");
}

#[test]
fn a_backup_of_the_shell_can_be_restored() {
    let home = tempfile::tempdir().unwrap();
    let commands = ["CREATE TABLE t AS SELECT 1", ".backup store", "INSERT INTO t VALUES (2)", ".backup store"];
    assert_eq!(sql(home.path(), ":memory:", &commands).code, 0);
    // A directory of this name is a directory.
    assert!(
        quorate().current_dir(home.path()).args(["restore", "store", ":memory:"]).output().unwrap().status.success()
    );
    assert_eq!(sql(home.path(), ":memory:", &["SELECT count(*) FROM t"]).out, "2\n");
}

#[test]
#[ignore = "needs script: .ci/run runs it"]
fn a_person_is_told_of_new_directories_and_asked_before_a_loss() {
    if !Terminal::is_available() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    assert_eq!(shown(home.path(), 80, "bnak", ""), "quorate: created a new database in bnak\n");
    assert_eq!(shown(home.path(), 80, "bnak", "") + &shown(home.path(), 80, "bank --quiet", ""), "");

    let mut terminal = Terminal::open(home.path(), (20, 80), "sql --format raw");
    terminal.enter("create table t as select 111 as n; select n * 2 from t;", "222");
    terminal.enter(".open bank", "[y/N] ");
    terminal.press("n\r");
    terminal.until("Nothing was done.");
    terminal.enter(".save kept", "Saved 1 table with 1 row in kept.");
    terminal.enter(".open kept", "data is kept in kept");
    terminal.enter("select n * 3 from t;", "333");
    terminal.enter("quit", "\n");
    assert!(terminal.exits_successfully());
}
