//! `quorate bench scale`. Its times and capacities depend on the machine, so the tests look only at counts and limits.

use crate::nodes::WatchedNode;
use crate::support::run;
use serde_json::Value;
use std::path::Path;
use std::process::Command;

const QUICK: &str = "bench scale -q --shrink 1000 --clients 1 --runs 1 --duration 300ms --calm 0s";

#[test]
#[ignore = "slow: .ci/run runs it"]
fn it_starts_its_own_clusters_and_leaves_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let options = ["--nodes", "1,3", "--only", "updates", "--json", "--dir", folder.path().to_str().unwrap()];
    let ran = run(QUICK.split(' ').chain(options));
    assert_eq!(ran.code, 0, "{}", ran.err);
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    let [one, three] = [0, 1].map(|at| &report["results"][at]);
    assert_eq!((&one["nodes"], &three["nodes"]), (&1.into(), &3.into()), "{report}");
    assert_eq!(one["counts"]["remote_requests"], 0.0, "{report}");
    assert!(three["counts"]["raft_entries"].is_f64(), "{report}");
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 0);
    assert!(run(["bench", "scale", "--baseline", "/nonexistent"]).err.contains("cannot run /nonexistent"));
}

#[test]
fn a_cpu_limit_must_be_possible_and_leave_room_for_the_clients() {
    for (flags, reason) in [
        ("--cpu-limit 0.01", "from 0.05"),
        ("--cpu-limit NaN", "from 0.05"),
        ("--cpu-limit 1000 --nodes 1,30", "must be below this machine's cores"),
        ("--cpu-limit 0.1 --url postgres://localhost", "cannot be used with"),
    ] {
        let ran = run(QUICK.split(' ').chain(flags.split(' ')));
        assert!(ran.code == 2 && ran.err.contains(reason), "{flags}: {ran:?}");
    }
}

/// The directory in which this user can make control groups that limit CPU time, if there is one.
fn cpu_controller() -> Option<&'static str> {
    for (root, file) in [("/sys/fs/cgroup/cpu", "cpu.cfs_quota_us"), ("/sys/fs/cgroup", "cpu.max")] {
        let probe = Path::new(root).join(format!("probe-{}", std::process::id()));
        let has_file = std::fs::create_dir(&probe).is_ok() && probe.join(file).exists();
        // The kernel's files go with their group, so this needs no recursion.
        if std::fs::remove_dir(&probe).is_ok() && has_file {
            return Some(root);
        }
    }
    None
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nodes_keep_their_cpu_limit_unless_the_machine_refuses_one() {
    let flags = "bench scale -q --shrink 1000 --runs 1 --duration 2s --calm 0s --only updates --cpu-limit 0.1";
    let Some(controller) = cpu_controller() else {
        let ran = run(flags.split(' '));
        assert!(ran.code == 1 && ran.err.contains("--cpu-limit needs root"), "{ran:?}");
        return;
    };
    let groups = || Vec::from_iter(std::fs::read_dir(controller).unwrap().map(|entry| entry.unwrap().file_name()));
    let groups_before = groups();
    let ran = run(flags.split(' ').chain(["--nodes", "1,2"]));
    assert_eq!(ran.code, 0, "{}", ran.err);

    let row_of = |table: &str| -> Vec<f64> {
        let row = ran.out.lines().skip_while(|line| !line.starts_with(table)).nth(1).unwrap();
        row.split_whitespace().filter_map(|word| word.parse().ok()).collect()
    };
    let rates = row_of("transactions a second");
    // The printed rates are rounded to whole numbers, and the gain to hundredths.
    let gains = (rates[1] - 0.5) / (rates[0] + 0.5) - 0.01..(rates[1] + 0.5) / (rates[0] - 0.5) + 0.01;
    assert!(gains.contains(&row_of("gain")[1]), "{}", ran.out);
    // Without the limit, a node would use several times as much.
    assert!(row_of("share of the limit used").iter().all(|share| (0.05..1.5).contains(share)), "{}", ran.out);
    assert!(groups().iter().all(|group| groups_before.contains(group)), "a control group is left");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_hangup_stops_its_nodes_and_removes_their_data() {
    let folder = tempfile::tempdir().unwrap();
    // The tests themselves may run under `nohup`.
    let mut benchmark = Command::new("env")
        .args(["--default-signal=HUP", env!("CARGO_BIN_EXE_quorate"), "bench", "scale", "-q", "--dir"])
        .arg(folder.path())
        .spawn()
        .unwrap();
    let has_data = || std::fs::read_dir(&folder).unwrap().next().is_some();
    while !has_data() {
        assert_eq!(benchmark.try_wait().unwrap(), None);
        std::thread::yield_now();
    }
    assert!(Command::new("kill").args(["-HUP", &benchmark.id().to_string()]).status().unwrap().success());
    assert_eq!(benchmark.wait().unwrap().code(), Some(130));
    assert!(!has_data());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn it_leaves_the_tables_of_a_running_cluster_alone() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = WatchedNode::with(folder.path(), &["--http-addr", "off"]);
    let url =
        node.until("postgres://").split_whitespace().find(|word| word.starts_with("postgres://")).unwrap().to_owned();
    let sql = |text: &str| run(["sql", "-q", "--format", "csv", &url, "-c", text]).out;
    sql("CREATE TABLE item AS SELECT 'mine' AS name");
    let measured = run(QUICK.split(' ').chain(["--only", "partitioned", "--url", &url]));
    let twice = run(QUICK.split(' ').chain(["--url", &format!("{url},{url}")]));
    let left = sql("SELECT name, (SELECT count(*) FROM pg_database WHERE datname LIKE 'quorate_scale%') FROM item");
    assert!(measured.code == 0 && measured.out.contains("\nnew orders, partitioned\n  1 node "), "{measured:?}");
    assert!(twice.err.contains("1 nodes report their work, and 2 are to be measured"), "{twice:?}");
    assert_eq!(left, "name,count\nmine,0\n");
}
