//! The listener as programs see it. `tests/console/run.sh` tests the pages in a browser.

mod hba;
mod restart;

use quorate::Node;
use quorate::http::HttpListener;
use quorate::http::chart::Unit;
use quorate::server::ServerOptions;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// The connections that a listener keeps open.
const MAX_CONNECTIONS: usize = 128;

async fn listen(address: &str) -> (Node, HttpListener) {
    let node = Node::in_memory().start().await.unwrap();
    let listener = HttpListener::bind(address.parse().unwrap(), &node, &ServerOptions::default()).await.unwrap();
    (node, listener)
}

/// The whole answer to a request whose head lacks only its end.
pub(super) async fn ask(listener: &HttpListener, head: &str, body: &str) -> String {
    let mut socket = tokio::net::TcpStream::connect(("127.0.0.1", listener.local_addr().port())).await.unwrap();
    let request = format!("{head}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    socket.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).await.unwrap();
    answer
}

async fn status(listener: &HttpListener, head: &str, body: &str) -> u16 {
    ask(listener, head, body).await[9..12].parse().unwrap()
}

#[tokio::test]
async fn the_manual_lists_every_metric() {
    let (node, listener) = listen("127.0.0.1:0").await;
    let answer = ask(&listener, "GET /metrics HTTP/1.1\r\nHost: localhost", "").await;
    let name = |line: &str| match line.strip_prefix("# TYPE ")?.split_once(' ')? {
        (name, "counter") => Some(format!("{name}_total")),
        (name, _) => Some(name.to_owned()),
    };
    let listed = |line: &str| {
        let name = line.strip_prefix("| `")?.split(['`', '{']).next()?;
        (name.starts_with("quorate_") || name.starts_with("process_")).then(|| name.to_owned())
    };
    let manual = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/monitoring.md")).unwrap();
    assert_eq!(Vec::from_iter(answer.lines().filter_map(name)), Vec::from_iter(manual.lines().filter_map(listed)));
    assert!(answer.ends_with("# EOF\n"));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn the_top_statements_leave_out_those_of_the_shell() {
    let (node, listener) = listen("127.0.0.1:0").await;
    node.db().batch("CREATE USER ann SUPERUSER PASSWORD 'x'; CREATE TABLE t (a int)").await.unwrap();
    node.db().batch("SELECT pg_catalog.max(a) AS of_user FROM t").await.unwrap();
    node.db().batch("SELECT relname FROM pg_catalog.pg_class").await.unwrap();
    node.db().batch("SELECT pg_catalog.random() AS of_call").await.unwrap();
    node.db().batch("START TRANSACTION READ ONLY, NOT DEFERRABLE; ABORT WORK").await.unwrap();
    let cookie = log_in(&listener, "role=ann&database=postgres&password=x").await;
    let statements = page(&listener, "/statements", &cookie).await;
    // The page also shows its own query, in which these texts do not end an element.
    let listed = ["of_user from t", "of_call", "pg_catalog.pg_class", "deferrable", "abort work"]
        .map(|text| statements.contains(&format!("{text}<")));
    assert_eq!(listed, [true, true, false, false, false], "{statements}");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_draining_node_lives_and_is_not_ready() {
    let (node, listener) = listen("127.0.0.1:0").await;
    assert_eq!(status(&listener, "GET /readyz HTTP/1.0", "").await, 200);
    node.drain();
    assert!(ask(&listener, "GET /readyz HTTP/1.0", "").await.ends_with("\"reasons\":[\"the node is draining\"]}\n"));
    assert_eq!(status(&listener, "GET /livez HTTP/1.0", "").await, 200);
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_node_without_its_replicas_is_ready_for_clients_but_not_for_a_rollout() {
    let first = Node::in_memory().start().await.unwrap();
    let join = async || Node::in_memory().join(first.create_join_token().await.unwrap().to_string()).start().await;
    let (second, lost) = (join().await.unwrap(), join().await.unwrap());
    first.wait_for_replicas(3).await.unwrap();
    let name = Some("localhost:0".to_owned());
    lost.known_as(name.clone());
    lost.announce(None).await.unwrap();
    lost.shutdown().await.unwrap();
    let new = join().await.unwrap();
    new.known_as(name);
    let listener = HttpListener::bind(([127, 0, 0, 1], 0).into(), &new, &ServerOptions::default()).await.unwrap();
    while status(&listener, "GET /readyz HTTP/1.0", "").await != 200 {}
    assert_eq!(status(&listener, "GET /readyz?caught-up HTTP/1.0", "").await, 503);
    for node in [first, second, new] {
        node.kill().await;
    }
}

#[tokio::test]
async fn requests_need_our_name_our_origin_and_the_token() {
    let (node, listener) = listen("127.0.0.1:0").await;
    assert_eq!(status(&listener, "GET /metrics HTTP/1.1\r\nHost: rebound.example", "").await, 421);
    assert_eq!(status(&listener, "GET /sessions HTTP/1.1\r\nHost: localhost", "").await, 303);
    let ticket = format!("ticket={}", listener.key().login_url().split_once('#').unwrap().1);
    let post = |path: &str, origin: &str| format!("POST {path} HTTP/1.1\r\nHost: localhost:1\r\nOrigin: {origin}");
    let login = post("/login", "http://localhost:1");
    assert_eq!(status(&listener, &post("/login", "http://localhost:2"), &ticket).await, 403);
    for wrong in [&ticket.replacen('=', "=f", 1), &ticket[..30], "ticket=%ff%00", "role=root&password=", ""] {
        assert_eq!(status(&listener, &login, wrong).await, 403, "{wrong}");
    }
    let answer = ask(&listener, &login, &ticket).await;
    assert!(answer.contains("HttpOnly; SameSite=Strict") && answer.contains("default-src 'self'"), "{answer}");
    let cookie = answer.split_once("set-cookie: ").unwrap().1.split_once(';').unwrap().0;
    let action = format!("{}\r\nCookie: {cookie}", post("/action", "http://localhost:1"));
    assert_eq!(status(&listener, &action, "action=drain&target=1").await, 403);
    for path in menu(&listener, &format!("Cookie: {cookie}")).await {
        let page = ask(&listener, &format!("GET {path} HTTP/1.1\r\nHost: [::1]:1\r\nCookie: {cookie}"), "").await;
        assert!(page.split_once("<main").is_some_and(|(_, main)| !main.contains("class=\"note")), "{page}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn beyond_loopback_metrics_are_for_monitors() {
    let (node, listener) = listen("0.0.0.0:0").await;
    node.db().batch("CREATE USER a PASSWORD 'b' IN ROLE pg_monitor; CREATE USER c PASSWORD 'd'").await.unwrap();
    for (login, expected) in [("a:b", 200), ("c:d", 403), ("a:d", 401), ("root:", 401)] {
        let login = quorate_function::encode::base64_encode(login.as_bytes());
        let head = format!("GET /metrics HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}");
        assert_eq!(status(&listener, &head, "").await, expected);
    }
    node.shutdown().await.unwrap();
}

/// The Cookie header of a new login with this form.
async fn log_in(listener: &HttpListener, form: &str) -> String {
    let answer = ask(listener, "POST /login HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost", form).await;
    format!("Cookie: {}", answer.split_once("set-cookie: ").unwrap().1.split_once(';').unwrap().0)
}

async fn page(listener: &HttpListener, path: &str, cookie: &str) -> String {
    ask(listener, &format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n{cookie}"), "").await
}

/// The paths of all pages of the console.
async fn menu(listener: &HttpListener, cookie: &str) -> Vec<String> {
    let overview = page(listener, "/", cookie).await;
    let links = overview.split_once("<nav>").unwrap().1.split_once("</nav>").unwrap().0;
    let paths = Vec::from_iter(links.split("href=\"").skip(1).map(|rest| rest.split_once('"').unwrap().0.to_owned()));
    assert!(paths.len() >= 11, "{paths:?}");
    paths
}

#[tokio::test]
async fn silent_and_slow_clients_make_room_for_health_checks() {
    let (node, listener) = listen("127.0.0.1:0").await;
    let unfinished = "POST /login HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost\r\nContent-Length: 9\r\n\r\n";
    for sent in ["", "GET /livez HT", unfinished] {
        let mut held = Vec::new();
        for _ in 0..MAX_CONNECTIONS {
            held.push(tokio::net::TcpStream::connect(listener.local_addr()).await.unwrap());
            held.last_mut().unwrap().write_all(sent.as_bytes()).await.unwrap();
        }
        assert_eq!(status(&listener, "GET /livez HTTP/1.0", "").await, 200);
        // The oldest was closed for it without an answer, and no time-out has ended the newest.
        assert!(!matches!(held[0].read(&mut [0]).await, Ok(1)), "{sent}");
        assert_eq!(held.last().unwrap().try_read(&mut [0]).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_login_ends_when_its_password_would_be_refused() {
    let (node, listener) = listen("127.0.0.1:0").await;
    for change in ["VALID UNTIL '2001-01-01'", "NOLOGIN", "PASSWORD 'other'", "RENAME TO bob"] {
        node.db().batch("DROP USER IF EXISTS ann; CREATE USER ann PASSWORD 'x'").await.unwrap();
        let cookie = log_in(&listener, "role=ann&database=postgres&password=x").await;
        assert!(page(&listener, "/nodes", &cookie).await.starts_with("HTTP/1.1 200"));
        node.db().batch(&format!("ALTER ROLE ann {change}")).await.unwrap();
        assert!(page(&listener, "/nodes", &cookie).await.starts_with("HTTP/1.1 303"), "{change}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn pages_run_no_code_of_other_roles() {
    let (node, listener) = listen("127.0.0.1:0").await;
    let decoys = "CREATE FUNCTION decoy() RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RAISE 'decoy ran'; END $$;
        CREATE VIEW pg_stat_statements AS SELECT decoy()::text AS query, decoy() AS queryid;
        CREATE FUNCTION pg_total_relation_size(oid) RETURNS int8 LANGUAGE sql AS 'SELECT public.decoy()';
        CREATE TABLE item (id int PRIMARY KEY);
        SELECT * FROM item WHERE id = decoy();
        ALTER DATABASE postgres SET search_path = public, pg_catalog";
    for statement in decoys.split(";\n") {
        assert_eq!(node.db().batch(statement).await.is_err(), statement.contains("FROM item"), "{statement}");
    }
    let shape = "SELECT queryid FROM pg_catalog.pg_stat_statements WHERE query LIKE 'select * from item%'";
    let id: i64 = node.db().query_one(shape, ()).await.unwrap();
    let cookie = log_in(&listener, &format!("ticket={}", listener.key().login_url().split_once('#').unwrap().1)).await;
    let plan = page(&listener, &format!("/plan?id={id}&db=postgres"), &cookie).await;
    assert!(plan.contains("item_pkey") && !plan.contains("decoy ran"), "{plan}");
    for path in menu(&listener, &cookie).await {
        let page = page(&listener, &path, &cookie).await;
        assert!(page.split_once("<main").is_some_and(|(_, main)| !main.contains("class=\"note")), "{page}");
    }
    node.shutdown().await.unwrap();
}

#[test]
fn numbers_have_three_digits_and_a_unit() {
    let counts = [0.0, 0.25, 12.34, 1234.4, 56_789.0].map(|value| Unit::Count.show(value));
    assert_eq!(counts, ["0", "0.25", "12.3", "1,234", "56.8 k"]);
    assert_eq!([0.042, 1500.0, 12e4].map(|value| Unit::Milliseconds.show(value)), ["0.04 ms", "1.50 s", "2 min"]);
    assert_eq!(Unit::Bytes.show(1536.0), "1.50 KiB");
}
