//! The flags that the command refuses, ignores, or takes from the data.

use super::{bench, execute, load_small, start_server};
use quorate_bench::tpcc::SchemaLayout;
use serde_json::{Value, json};

/// A run without transactions, which therefore fails its verdict.
const EMPTY_RUN: &str = "run --ramp 0s --duration 0s --json";

#[test]
fn wrong_flags_are_refused_before_anything_starts() {
    for (words, says) in [
        ("--kill 2@1s --url postgres://", "take no --url"),
        ("--cut 1-2@1s --memory", "take no --memory"),
        ("--kill 2@1s --clients 1,2", "need a single run"),
        ("--kill 2", "such as 2@10s"),
        ("--cut 2-2@1s", "two different nodes"),
        ("--kill 0@1s", "there is no node 0"),
        ("--cut 1-4@1s", "there is no node 4"),
        ("--kill 1@2s..1s", "must be later"),
        ("--kill 1@1s..20s", "before the end of --duration"),
        ("--cut 1-2@1s --cut 2-1@5s..6s", "two faults of link 1-2 overlap"),
        ("--against postgres:// --clients 1,2", "one number of --clients"),
        ("check --against postgres://", "takes no --against"),
        ("--against host", "--against takes URLs"),
        ("--range 1-1", "needs the step init or run"),
        ("init --range 1-1 --drop", "would drop what other drivers have loaded"),
        ("--dir nodes --serve-node 127.0.0.1:0", "invalid value"),
        ("--rate 0", "above zero"),
        ("--rate 5 --pace spec", "excludes keying and think times"),
        ("cleanup --html page", "this step has none"),
    ] {
        let ran = bench(words, 2, says);
        assert!(!ran.err.contains("running on"), "{ran:?}");
    }
    bench("--html /nonexistent/page.html", 1, "cannot write /nonexistent/page.html");
}

#[tokio::test]
async fn a_run_fits_its_flags_to_the_data() {
    let (_folder, server) = start_server().await;
    let url = server.url();
    let run = |words: &str, code, says| bench(&format!("{EMPTY_RUN} --url {url} {words}"), code, says);
    let report = |words, says| serde_json::from_str::<Value>(&run(words, 4, says).out).unwrap();
    run("-w 1", 1, "Load the data with");

    load_small(&url, 3, SchemaLayout::Partitioned).await;
    let recorded = report("--clients 1", "warning: with 1 client, warehouses 2-3 have no terminal");
    assert_eq!(recorded["warehouses"], 3);
    assert!(recorded["target"].as_str().unwrap().ends_with(", partitioned"), "{recorded}");
    assert_eq!(report("-w 2", "uses only 2 of the 3 warehouses")["warehouses"], 2);
    assert_eq!(report("--range 2-3 --fks", "ignoring --fks")["homes"], json!([2, 3]));
    run("-w 4", 2, "needs 4 warehouses, but the database has 3");
    run("--range 2-4", 2, "no range within 1-3");
    run("--spec", 2, "needs foreign keys");
    assert!(!run("--partitioned -w 3", 4, "").err.contains("warning"));
    bench(&format!("check --url {url} -w 3 --clients 8"), 0, "ignoring --warehouses, --clients in the step check");

    // Earlier releases kept no record.
    execute(&url, "COMMENT ON TABLE warehouse IS NULL").await;
    assert_eq!(report("--partitioned", "ignoring --partitioned")["warehouses"], 1);
    run("-w 4", 2, "the database has 3");
}

#[tokio::test]
async fn a_spare_url_may_be_down_when_a_run_begins() {
    let (_folder, server) = start_server().await;
    load_small(&server.url(), 1, SchemaLayout::Plain).await;
    // A socket that is bound but does not listen refuses connections, and keeps other tests off its port.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let spare = format!("postgres://root@{}/postgres", socket.local_addr().unwrap());
    let urls = format!("--url {},{spare}", server.url());
    // A load needs every server, and fails before it drops the loaded data.
    bench(&format!("init {urls}"), 3, "cannot connect");
    bench(&format!("init --drop {urls}"), 3, "cannot connect");
    // The run gets as far as its verdict.
    let ran = bench(&format!("{EMPTY_RUN} --clients 1 {urls}"), 4, "warning: URL number 2 cannot be used yet");
    assert!(ran.out.contains("no new-order committed"), "{ran:?}");
    bench(&format!("{EMPTY_RUN} --url {spare},{}", server.url()), 3, "cannot connect");
}

#[tokio::test]
async fn the_second_database_keeps_its_tables_and_its_password() {
    let (_folder, server) = start_server().await;
    execute(&server.url(), "CREATE DATABASE shop").await;
    let first = server.url();
    let second = first.replace("/postgres?", "/shop?password=secret&");
    load_small(&first, 2, SchemaLayout::Plain).await;
    execute(&second, "CREATE TABLE orders (id int)").await;
    let both = format!("--url {first} --against {second}");
    for step in ["--turns 1", "init", "run", "cleanup"] {
        let ran = bench(&format!("{step} {both}"), 1, "/shop (prepared protocol): ");
        assert!(ran.err.contains("table public.orders") && !ran.err.contains("secret"), "{ran:?}");
    }

    let absent = first.replace("/postgres?", "/absent?");
    bench(&format!("cleanup --drop --url {first} --against {absent}"), 1, "does not exist");
    bench(&format!("--nodes 1 --memory --against {second}"), 1, "only the second database is reached over the network");

    execute(&second, "DROP TABLE orders").await;
    load_small(&second, 1, SchemaLayout::Plain).await;
    // The refusals have left the first database with its two warehouses.
    bench(&format!("{EMPTY_RUN} {both}"), 2, "differ in their warehouses: 2 against 1");
    let page = tempfile::NamedTempFile::new().unwrap();
    let ran = bench(&format!("{EMPTY_RUN} {both} -w 1 --turns 2 --html {}", page.path().display()), 4, "turn 2 of 2");
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(
        (&report["ratio"], &report["failures"][3]),
        (&Value::Null, &json!("second database, turn 2: no new-order committed"))
    );
    let page = std::fs::read_to_string(page).unwrap();
    assert!(page.contains("/shop") && ![page, ran.out, ran.err].concat().contains("secret"));
}

#[tokio::test]
async fn the_words_of_a_server_stay_text() {
    let (folder, server) = start_server().await;
    let (url, page) = (server.url(), folder.path().join("page.html"));
    load_small(&url, 1, SchemaLayout::Plain).await;
    let refuse = "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE '<i>%[2J', chr(27); END$$;
        CREATE TRIGGER refuse BEFORE UPDATE ON district FOR EACH ROW EXECUTE FUNCTION refuse();
        CREATE TRIGGER refuse BEFORE UPDATE ON warehouse FOR EACH ROW EXECUTE FUNCTION refuse()";
    execute(&url, refuse).await;
    let ran = bench(&format!("run --url {url} --clients 1 --ramp 0s --duration 1s --html {}", page.display()), 4, "");
    assert!(ran.out.contains("<i>") && !ran.out.contains('\x1b'), "{ran:?}");
    assert!(std::fs::read_to_string(page).unwrap().contains("&lt;i&gt;\x1b[2J"));
}
