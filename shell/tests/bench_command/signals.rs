//! Signals: those that end a phase of the command, and those with which it kills its nodes.

use super::{bench, execute, load_small, start_server};
use crate::support::{Ran, kill_command, quorate, until};
use quorate_bench::tpcc::SchemaLayout;
use serde_json::Value;
use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;
use std::process::Child;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// The promised two seconds, with room for a busy machine. Without the signal, each phase here would take far longer.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// A command in the background. Its working directory is also the place of its temporary files.
struct Background {
    child: Child,
    place: TempDir,
    output: TempDir,
}

impl Background {
    fn start(words: &str) -> Background {
        let (place, output) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let file = |name| File::create(output.path().join(name)).unwrap();
        let mut command = quorate();
        command.args(["bench", "tpcc"]).args(words.split(' ')).current_dir(&place).env("TMPDIR", place.path());
        Background { child: command.stdout(file("out")).stderr(file("err")).spawn().unwrap(), place, output }
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.output.path().join(name)).unwrap()
    }

    fn wait_for(&self, words: &str) {
        until(|| self.read("err").contains(words));
    }

    /// Sends SIGINT, and checks that the command ends soon and leaves no file.
    fn interrupt(mut self) -> Ran {
        assert!(kill_command().args(["-INT", &self.child.id().to_string()]).status().unwrap().success());
        let sent = Instant::now();
        until(|| self.child.try_wait().unwrap().is_some());
        let code = self.child.wait().unwrap().code().unwrap_or(-1);
        let ran = Ran { code, out: self.read("out"), err: self.read("err") };
        assert!(sent.elapsed() < EXIT_TIMEOUT, "{ran:?}");
        assert_eq!(fs::read_dir(&self.place).unwrap().count(), 0, "{ran:?}");
        ran
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        drop(self.child.kill().and_then(|()| self.child.wait()));
    }
}

/// The processes that have a path below this directory among their arguments.
fn processes_in(directory: &Path) -> Vec<String> {
    let below = format!("{}/", directory.display());
    let arguments = fs::read_dir("/proc").unwrap().flat_map(|entry| fs::read_to_string(entry?.path().join("cmdline")));
    arguments.filter(|arguments| arguments.contains(&below)).collect()
}

#[test]
fn an_interrupt_ends_a_start_a_load_and_a_wait_for_a_server() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let waiting = format!("--url postgres://root@{}/postgres", silent.local_addr().unwrap());
    for (words, phase) in [("--nodes 5", "running on"), ("-w 50", "voters after"), (waiting.as_str(), "running on")] {
        let command = Background::start(&format!("{words} --html page.html"));
        command.wait_for(phase);
        let ran = command.interrupt();
        assert_eq!((ran.code, ran.out.as_str()), (130, ""), "{ran:?}");
    }
}

#[tokio::test]
async fn only_a_single_run_keeps_its_verdict_after_an_interrupt() {
    let (_folder, server) = start_server().await;
    let url = server.url();
    load_small(&url, 1, SchemaLayout::Plain).await;

    // The terminals only think, so the verdict fails for want of a new order.
    let single = Background::start(&format!("run --url {url} --pace 100 --clients 1 --duration 1h --json -w 1 --fks"));
    single.wait_for("ignoring --fks");
    let ran = single.interrupt();
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    assert!(ran.code == 4 && report["interrupted"] == true && !ran.out.contains("did not finish"), "{ran:?}");

    let series = Background::start(&format!("run --url {url} --against {url} --ramp 0s --duration 100ms --turns 100"));
    series.wait_for("turn 1 of 100, second");
    let ran = series.interrupt();
    assert!(ran.code == 130 && ran.out.contains("did not finish: it was interrupted"), "{ran:?}");
}

#[test]
#[cfg(target_os = "linux")]
fn the_nodes_of_a_run_with_faults_end_with_the_command() {
    for signal in ["INT", "KILL"] {
        let mut command = Background::start("--nodes 2 --kill 1@1s");
        let place = command.place.path().to_owned();
        until(|| processes_in(&place).len() == 2);
        if signal == "INT" {
            assert_eq!(command.interrupt().code, 130);
            assert_eq!(processes_in(&place), [""; 0]);
        } else {
            command.child.kill().unwrap();
            until(|| processes_in(&place).is_empty());
        }
    }
}

#[tokio::test]
#[cfg(target_os = "linux")]
#[ignore = "slow: .ci/run runs it"]
async fn a_kill_ends_a_process_and_an_interrupted_run_is_reported() {
    let (folder, mut server) = start_server().await;
    load_small(&server.url(), 1, SchemaLayout::Plain).await;
    server.kill();
    let faults = "--kill 2@0s --kill 3@0s..1s --cut 1-3@1s";
    let directory = folder.path().display();
    let command =
        Background::start(&format!("run --dir {directory} --clients 1 --ramp 0s --duration 1h --json {faults}"));
    command.wait_for("link 1-3 cut at");
    until(|| processes_in(folder.path()).len() == 2);
    assert!(processes_in(folder.path()).iter().all(|arguments| !arguments.contains("/n2")));

    let ran = command.interrupt();
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    assert!(ran.code == 130 && report["failures"].to_string().contains("it was interrupted"), "{ran:?}");
    let has_ended = Vec::from_iter(report["faults"].as_array().unwrap().iter().map(|fault| fault["until"].is_number()));
    assert_eq!((&report["interrupted"], has_ended), (&true.into(), vec![false, true, false]));
    assert_eq!(processes_in(folder.path()), [""; 0]);
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_run_fails_if_no_order_commits_after_its_faults() {
    let (folder, mut server) = start_server().await;
    load_small(&server.url(), 1, SchemaLayout::Plain).await;
    execute(&server.url(), "DELETE FROM item").await;
    server.kill();
    let run = format!("run --dir {} --nodes 1 --clients 1 --ramp 0s --duration 17s", folder.path().display());
    let ran = bench(&format!("{run} --kill 1@0s..100ms"), 4, "node 1 restarted");
    assert!(ran.out.contains("no new-order committed in the last 15 s"), "{ran:?}");
}
