//! `quorate bench scale`. Its times and capacities depend on the machine, so the tests look only at counts.

use crate::nodes::WatchedNode;
use crate::support::run;
use serde_json::Value;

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
