//! The cost of typical statements in allocations and instructions, against the numbers in this folder.
//!
//! ```text
//!   cluster.rs     nodes in this thread, on a clock that stands still while they work
//!   wire.rs        a client of the PostgreSQL protocol that allocates nothing
//!   cases.rs       the statements
//!   growth.rs      work that must be linear, at two sizes
//!   bounds.rs      work and memory that must not grow with data that a statement has no use for
//!   grid.rs        rows read beside PostgreSQL's, for each access path below each wrapper of grid.txt
//!   allocations.txt, instructions.txt     the mean of one run of each; 5 % more fails
//! ```
//! The counts cover the whole way: listener, session, transaction, Raft and the engine of a data directory. They do not depend on
//! the load of the machine. Instructions are counted by callgrind, in the debug build for Linux on x86-64, where valgrind is
//! installed. Its profiles stay in `target/tmp/costs/`, for `callgrind_annotate --inclusive=yes`.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test stops at the first surprise")]

mod bounds;
mod cases;
mod cluster;
mod grid;
mod growth;
mod wire;

use cases::{CASES, Case, Clients};
use cluster::Cluster;
use quorate_storage::mutation::plant;
use std::fmt::Write as _;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio::runtime::{Builder, Runtime};

/// Runs of a case that fill the caches, and those that are counted after them.
const WARM_UP: Range<i64> = 0..8;
const COUNTED: Range<i64> = 8..32;
/// The factor by which a count may exceed its record.
const TOLERANCE: f64 = 1.05;
/// The factor by which a statement on a partition may exceed that on a plain table. This build overstates the difference, since the
/// executor is unoptimized and the layers below it are not.
const PARTITION_TOLERANCE: f64 = 1.06;

/// The mean cost of each case, by name.
type Costs = Vec<(&'static str, f64)>;

/// Runs the cases in turn, and returns their allocations.
fn count_allocations(cases: &[Case]) -> Costs {
    let mut costs = Vec::new();
    for cases in cases.chunk_by(|one, other| one.nodes == other.nodes) {
        let runtime = Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let cluster = runtime.block_on(Cluster::start(cases[0].nodes));
        let mut clients = runtime.block_on(Clients::of(&cluster));
        for case in cases {
            runtime.block_on(clients.prepare(case));
            runtime.block_on(clients.run(case, WARM_UP));
            costs.push((case.name, mean(counted_runs(&runtime, &mut clients, case))));
        }
        runtime.block_on(async {
            drop(clients);
            cluster.stop().await;
        });
    }
    costs
}

/// Returns the number of allocations. Callgrind knows this function by name, and writes a profile of each call.
#[inline(never)]
fn counted_runs(runtime: &Runtime, clients: &mut Clients, case: &Case) -> u64 {
    allocation_counter::measure(|| runtime.block_on(clients.run(case, COUNTED))).count_total
}

fn mean(total: u64) -> f64 {
    total as f64 / COUNTED.count() as f64
}

/// Runs the test of allocations under callgrind, and returns the instructions of each case.
fn count_instructions() -> Costs {
    let names: Vec<&str> = CASES.iter().map(|case| case.name).collect();
    let totals = profiles("allocations_stay_within_their_records", "costs::counted_runs", &names);
    names.into_iter().zip(totals).map(|(name, total)| (name, mean(total).round())).collect()
}

/// Whether instructions can be counted.
fn has_callgrind() -> bool {
    let is_recorded_build =
        cfg!(all(debug_assertions, target_arch = "x86_64", target_os = "linux", target_env = "gnu"));
    let has_callgrind = is_recorded_build && Command::new("valgrind").arg("--version").output().is_ok();
    quorate_tests::has_prerequisite("valgrind, and the debug build for Linux on x86-64", has_callgrind)
}

/// Runs a test under callgrind, and returns the instructions of each call of `function`. Their profiles are kept under `names`.
fn profiles(test: &str, function: &str, names: &[&str]) -> Vec<u64> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("costs");
    fs::create_dir_all(&folder).unwrap();
    let parts = tempfile::tempdir_in(&folder).unwrap();
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", &format!("--zero-before={function}"), &format!("--dump-after={function}")])
        .arg(format!("--callgrind-out-file={}", parts.path().join("part").display()))
        .arg(std::env::current_exe().unwrap())
        .args(["--include-ignored", "--exact", test])
        .env_remove("UPDATE_GOLDEN")
        // Callgrind can take the switch to a new stack segment for a return, and end the profile early.
        .env("RUST_MIN_STACK", (16 << 20).to_string())
        .output()
        .unwrap();
    let of_call = |(name, number): (&&str, usize)| {
        let profile = folder.join(format!("{name}.out"));
        if fs::rename(parts.path().join(format!("part.{number}")), &profile).is_err() {
            let [out, err] = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
            panic!("callgrind wrote no profile of {name}:\n{out}\n{err}");
        }
        let text = fs::read_to_string(profile).unwrap();
        text.lines().find_map(|line| line.strip_prefix("totals:")).unwrap().trim().parse().unwrap()
    };
    names.iter().zip(1..).map(of_call).collect()
}

fn record_path(unit: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/costs/{unit}.txt"))
}

fn as_record(costs: &Costs) -> String {
    costs.iter().fold(String::new(), |mut text, (name, cost)| {
        writeln!(text, "{name:<32}{:>10}", (cost * 10.0).round() / 10.0).unwrap();
        text
    })
}

/// Describes each cost that exceeds its record by more than the tolerance, or has none.
fn excesses(costs: &Costs, record: &str) -> Vec<String> {
    let recorded = |name: &str| {
        let (_, number) = record.lines().filter_map(|line| line.split_once(' ')).find(|(other, _)| *other == name)?;
        number.trim().parse::<f64>().ok()
    };
    let excess = |&(name, cost): &(&str, f64)| match recorded(name) {
        Some(before) if cost <= before * TOLERANCE => None,
        Some(before) => Some(format!("{name}: {cost:.1}, recorded {before} ({:+.1} %)", (cost / before - 1.0) * 100.0)),
        None => Some(format!("{name}: {cost:.1}, not recorded")),
    };
    costs.iter().filter_map(excess).collect()
}

fn compare(unit: &str, costs: &Costs) {
    println!("{unit}:\n{}", as_record(costs));
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        return fs::write(record_path(unit), as_record(costs)).unwrap();
    }
    let found = excesses(costs, &fs::read_to_string(record_path(unit)).unwrap());
    let remedy = "Remove the new work. If it is needed, run `UPDATE_GOLDEN=1 cargo test --workspace --test costs -- --include-ignored` \
                  and give the reason in the commit.";
    assert!(found.is_empty(), "statements take more {unit} than recorded:\n{}\n{remedy}", found.join("\n"));
}

#[test]
fn allocations_stay_within_their_records() {
    compare("allocations", &count_allocations(CASES));
}

#[test]
#[ignore = "needs valgrind: .ci/run runs it"]
fn instructions_stay_within_their_records() {
    if has_callgrind() {
        let costs = count_instructions();
        compare("instructions", &costs);
        for (name, cost) in costs.iter().filter(|(name, _)| name.ends_with("_in_partition")) {
            let (_, plain) = costs.iter().find(|(plain, _)| *plain == name.replace("partition", "block")).unwrap();
            assert!(*cost <= plain * PARTITION_TOLERANCE, "{name}: {cost}, against {plain} without partitions");
        }
    }
}

#[test]
fn a_planted_allocation_fails_the_comparison() {
    let cheapest = &CASES[..1];
    let before = count_allocations(cheapest);
    assert_eq!(count_allocations(cheapest), before, "counts repeat");
    plant("statement-text-copied");
    let after = count_allocations(cheapest);
    plant("");
    assert_eq!(after[0].1.round(), before[0].1.round() + 1.0);
    assert_eq!(excesses(&after, &as_record(&before)).len(), 1, "{before:?} became {after:?}");
}
