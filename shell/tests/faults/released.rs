//! Directories that releases filled by their `fill.sql` in `tests/released` and left by `kill -9`, with a prepared transaction,
//! open whole; their backups restore; and the command keeps their flags.

use super::runs;
use crate::nodes::restartable::{LOOPBACK, Server};
use std::path::{Path, PathBuf};
use std::process::Command;

pub fn released(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/released").join(file)
}

/// Starts the nodes of an archive; returns their answers to `ask.sql`, and those of its release, which lie beside it.
async fn answers(archive: &str, servers: impl FnOnce(&Path) -> Vec<Server>) -> [String; 2] {
    let (archive, root) = (released(archive), tempfile::tempdir().unwrap());
    let data = archive.parent().unwrap();
    assert!(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(root.path()).status().unwrap().success());
    let mut servers = servers(root.path());
    servers.iter_mut().for_each(|server| server.start(None));
    for server in &servers {
        server.answers().await;
    }
    ask(&servers[0], data)
}

/// The answers of a server to the `ask.sql` in the folder `data`, and those of its release.
pub fn ask(server: &Server, data: &Path) -> [String; 2] {
    let asked = Command::new("psql").arg("-XqAtf").arg(data.join("ask.sql")).arg(server.url()).output().unwrap();
    [[asked.stdout, asked.stderr].concat(), std::fs::read(data.join("answers.txt")).unwrap()]
        .map(|text| String::from_utf8(text).unwrap())
}

#[tokio::test]
#[ignore = "needs psql and xz: .ci/run runs it"]
async fn directories_of_format_1_give_the_answers_of_their_release() {
    if !runs("psql", &["--version"]) || !runs("xz", &["--version"]) {
        return;
    }
    let [found, expected] =
        answers("format1-one-node.tar.xz", |root| vec![Server::new(root.join("one"), LOOPBACK)]).await;
    assert_eq!(found, expected);
    // The nodes look for each other where they were.
    let node = |root: &Path, n: u16| Server::new(root.join(format!("c/n{n}")), LOOPBACK).with_node_port(7220 + n);
    let [found, expected] =
        answers("format1-three-nodes.tar.xz", |root| (1..=3).map(|n| node(root, n)).collect()).await;
    assert_eq!(found, expected.replace("second2\n", ""));
}

#[tokio::test]
#[ignore = "needs psql and xz: .ci/run runs it"]
async fn directories_of_format_2_give_the_answers_of_their_release() {
    if !runs("psql", &["--version"]) || !runs("xz", &["--version"]) {
        return;
    }
    let [found, expected] =
        answers("a69c219/format2-one-node.tar.xz", |root| vec![Server::new(root.join("one"), LOOPBACK)]).await;
    assert_eq!(found, expected);
    let node = |root: &Path, n: u16| Server::new(root.join(format!("c/n{n}")), LOOPBACK).with_node_port(7050 + n);
    let [found, expected] =
        answers("a69c219/format2-three-nodes.tar.xz", |root| (1..=3).map(|n| node(root, n)).collect()).await;
    assert_eq!(found, expected);
}

/// Checks the directory of a release, and its backup, whose archive has the folder `store`.
async fn directory_and_backup(commit: &str, store: &str) {
    if !runs("psql", &["--version"]) || !runs("xz", &["--version"]) {
        return;
    }
    let one = |root: &Path| vec![Server::new(root.join("one"), LOOPBACK)];
    let [found, expected] = answers(&format!("{commit}/format2-one-node.tar.xz"), one).await;
    assert_eq!(found, expected);
    let restored = |root: &Path| {
        let mut restore = Command::new(env!("CARGO_BIN_EXE_quorate"));
        let done = restore.current_dir(root).args(["restore", store, "one"]).output().unwrap();
        assert!(done.status.success(), "{done:?}");
        one(root)
    };
    assert_restored(answers(&format!("{commit}/backup-store.tar.xz"), restored).await);
}

/// Compares the answers after a restore. The backup was made before the transaction was prepared, and holds no slot.
pub fn assert_restored([found, expected]: [String; 2]) {
    let (rows, error) = found.trim_end().rsplit_once('\n').unwrap();
    assert!(error.ends_with("prepared transaction with identifier \"left open\" does not exist"), "{error}");
    assert_eq!(rows, expected.replace("left open\n", "").replace("outward\n", "").trim_end());
}

#[tokio::test]
#[ignore = "needs psql and xz: .ci/run runs it"]
async fn a_directory_and_a_backup_of_cluster_version_4_give_the_answers_of_their_release() {
    directory_and_backup("bb6cd4dd", "store").await;
}

#[tokio::test]
#[ignore = "needs psql and xz: .ci/run runs it"]
async fn a_directory_and_a_backup_of_cluster_version_5_give_the_answers_of_their_release() {
    directory_and_backup("1aeb4bc3", "backup-store").await;
}

#[tokio::test]
#[ignore = "needs psql and xz: .ci/run runs it"]
async fn a_directory_and_a_backup_of_cluster_version_6_give_the_answers_of_their_release() {
    directory_and_backup("3d2776f9", "backup-store").await;
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_flags_of_all_releases_are_still_there() {
    let listed = Command::new(released("flags.sh")).arg(env!("CARGO_BIN_EXE_quorate")).output().unwrap();
    let listed = String::from_utf8(listed.stdout).unwrap();
    for file in ["flags.txt", "a69c219/flags.txt", "bb6cd4dd/flags.txt", "1aeb4bc3/flags.txt", "3d2776f9/flags.txt"] {
        for flag in std::fs::read_to_string(released(file)).unwrap().lines() {
            assert!(listed.lines().any(|line| line == flag), "{flag}");
        }
    }
}
