//! Clients from other machines: TLS, names, passwords.
//!
//! The test starts itself again in a network namespace of its own, whose loopback device has an address that is none of
//! loopback's: a client from there is remote, as far as the server can tell.

use crate::nodes::WatchedNode;
use crate::support::{Ran, pipe, quorate, run};
use quorate_tests::has_prerequisite;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// The variable that tells the test that it runs inside the namespace.
const INSIDE: &str = "QUORATE_TEST_NAMESPACE";
const ELSEWHERE: &str = "10.77.0.1";
const NAME: &str = "db.example.com";

#[test]
#[ignore = "needs root: .ci/run runs it"]
fn clients_from_elsewhere_need_tls_and_a_password() {
    let possible = Command::new("unshare").args(["--net", "ip", "link", "set", "lo", "up"]).output();
    if !has_prerequisite("network namespaces", possible.is_ok_and(|ran| ran.status.success())) {
        return;
    }
    let script = format!("ip link set lo up && ip address add {ELSEWHERE}/32 dev lo && exec \"$0\" \"$@\"");
    let mut command = Command::new("unshare");
    command.args(["--net", "sh", "-c", &script]).arg(std::env::current_exe().unwrap());
    command.args(["--ignored", "--exact", "access::access_in_a_namespace", "--nocapture"]).env(INSIDE, "1");
    let ran = command.output().unwrap();
    let text = [ran.stdout, ran.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat();
    assert!(ran.status.success() && text.contains("1 passed"), "{text}");
}

/// Starts a node that accepts clients from everywhere. Returns it with its port, and the password that it has printed, if any.
fn start_open_node(directory: &Path) -> (WatchedNode, String, Option<String>) {
    let mut node = WatchedNode::telling(Stdio::inherit(), directory, &["--sql-addr", "0.0.0.0:0", "--sql-name", NAME]);
    node.until("  data ");
    let word =
        |before: &str| node.said.iter().find_map(|line| line.split_once(before)?.1.split([' ', '/', '\n']).next());
    let port = word(&format!("{NAME}:")).unwrap().to_owned();
    let password = word("  password ").map(str::to_owned);
    (node, port, password)
}

#[test]
#[ignore = "started by the test above"]
fn access_in_a_namespace() {
    if !has_prerequisite("a network namespace with an address of its own", std::env::var_os(INSIDE).is_some()) {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let [node, ca, other] = ["n1", "ca.crt", "other.crt"].map(|name| directory.path().join(name));
    let (server, port, password) = start_open_node(&node);
    let password = password.unwrap();
    let told = |target: &Path| run(["cluster", "ca", target.to_str().unwrap()]);
    std::fs::write(&ca, told(&node).out).unwrap();

    let sql = |host: &str, options: &str, password: &str| -> Ran {
        let url = format!("postgres://root@{host}:{port}/postgres?{options}");
        let mut command = quorate();
        command.args(["sql", &url, "--format", "csv", "-e", "SHOW ssl"]).env("QUORATE_PASSWORD", password);
        command.stdin(Stdio::null()).output().unwrap().into()
    };
    let verified = format!("sslmode=verify-full&sslrootcert={}", ca.display());
    let ran = sql(ELSEWHERE, &verified, &password);
    assert_eq!((ran.code, ran.out.as_str()), (0, "ssl\non\n"), "{}", ran.err);
    assert_eq!(sql(ELSEWHERE, "sslmode=require&sslnegotiation=direct", &password).code, 0);
    assert_eq!(sql("127.0.0.1", "sslmode=disable", &password).code, 0);
    let refused = [
        (ELSEWHERE, "sslmode=disable", password.as_str(), "need TLS"),
        (ELSEWHERE, &verified, "wrong", "password authentication failed"),
    ];
    for (host, options, password, why) in refused {
        let ran = sql(host, options, password);
        assert!(ran.code == 3 && ran.err.contains(why), "{host} {options}: {ran:?}");
    }

    let ran = pipe(["sql", node.to_str().unwrap()], "SELECT 1;");
    assert!(ran.code == 3 && ran.err.contains("wants a password"), "local clients need it, too: {ran:?}");

    // Another cluster's authority knows nothing of this one.
    let stranger = directory.path().join("stranger");
    drop(start_open_node(&stranger));
    std::fs::write(&other, told(&stranger).out).unwrap();
    let ran = sql(ELSEWHERE, &format!("sslmode=verify-ca&sslrootcert={}", other.display()), &password);
    assert!(ran.code == 3 && ran.err.contains("UnknownIssuer"), "{ran:?}");
    with_psql(&port, &password, &ca, &other);
    with_pgbouncer(&port, &password, directory.path());

    drop(server);
    assert_eq!(start_open_node(&node).2, None, "root has one");
    with_a_ticket_from_elsewhere(directory.path());
}

/// The console's one-time address and its cookie are exempt from the access rules only on loopback.
fn with_a_ticket_from_elsewhere(directory: &Path) {
    if !has_prerequisite("curl", Command::new("curl").arg("--version").output().is_ok()) {
        return;
    }
    let node = directory.join("console");
    let target = node.to_str().unwrap();
    assert_eq!(run(["sql", target, "-e", "SELECT quorate.set_hba_rules('host all all all reject')"]).code, 0);
    // The namespace has no other listener on this port.
    let mut server = WatchedNode::with(&node, &["--http-addr", "0.0.0.0:7999"]);
    server.until("  data ");
    let ask = |host: &str, path: &str, options: &[&str]| {
        let origin = format!("https://{host}:7999");
        let mut curl = Command::new("curl");
        curl.args(["-sik", "--noproxy", "*", "-H", &format!("Origin: {origin}")]).args(options);
        Ran::from(curl.arg(format!("{origin}{path}")).output().unwrap()).out
    };
    let ticket = format!("ticket={}", run(["console", target]).out.trim().rsplit('#').next().unwrap());
    assert!(ask(ELSEWHERE, "/login", &["-d", &ticket]).contains("pg_hba.conf rejects"));
    let answer = ask("127.0.0.1", "/login", &["-d", &ticket]);
    let cookie = answer.split_once("set-cookie: ").unwrap().1.split_once(';').unwrap().0;
    assert!(ask("127.0.0.1", "/nodes", &["-b", cookie]).starts_with("HTTP/1.1 200"));
    assert!(ask(ELSEWHERE, "/nodes", &["-b", cookie]).starts_with("HTTP/1.1 303"));
}

/// libpq, where it is installed.
fn with_psql(port: &str, password: &str, ca: &Path, other: &Path) {
    let psql = |host: &str, mode: &str, root: &Path| {
        let root = root.display();
        let place = format!("host={host} hostaddr={ELSEWHERE} port={port} user=root dbname=postgres");
        let target = format!("{place} sslmode={mode} sslrootcert={root} channel_binding=prefer");
        let mut command = Command::new("psql");
        command.args(["-X", "-At", "-c", "SELECT 1", &target]).env("PGPASSWORD", password);
        command.stdin(Stdio::null()).output().map(Ran::from)
    };
    let ran = psql(NAME, "verify-full", ca);
    if !has_prerequisite("psql", ran.is_ok()) {
        return;
    }
    let ran = ran.unwrap();
    assert_eq!(ran.out, "1\n", "{}", ran.err);
    for (host, mode, root, why) in [
        ("other.example.com", "verify-full", ca, "does not match host name"),
        (NAME, "verify-ca", other, "certificate verify failed"),
        (NAME, "disable", ca, "connections from other machines need TLS"),
    ] {
        let ran = psql(host, mode, root).unwrap();
        assert!(ran.code == 2 && ran.err.contains(why), "{mode}: {ran:?}");
    }
    assert_eq!(psql("other.example.com", "allow", ca).unwrap().out, "1\n", "it tries again with TLS");
}

/// PgBouncer in transaction mode, where it is installed: it asks the server for verifiers, and logs in with them.
fn with_pgbouncer(port: &str, password: &str, directory: &Path) {
    let version = Command::new("pgbouncer").arg("--version").output();
    if !has_prerequisite("PgBouncer", version.is_ok_and(|ran| ran.status.success())) {
        return;
    }
    let roles = "CREATE ROLE pgbouncer LOGIN SUPERUSER PASSWORD 'bounce'; CREATE ROLE app LOGIN PASSWORD 'secret'";
    let target = |port: &str, user: &str| format!("host=127.0.0.1 port={port} user={user} dbname=postgres");
    let psql = |port: &str, user: &str, password: &str, statements: &[&str]| {
        let mut command = Command::new("psql");
        command.args(["-X", "-qAt", &target(port, user)]).env("PGPASSWORD", password).stdin(Stdio::null());
        command.args(statements.iter().flat_map(|sql| ["-c", sql]));
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    };
    let ran = |child: Child| Ran::from(child.wait_with_output().unwrap());
    let made = ran(psql(port, "root", password, &[roles]));
    assert_eq!(made.code, 0, "{}", made.err);

    let [settings, users] = ["pgbouncer.ini", "users.txt"].map(|name| directory.join(name));
    let text = format!(
        "[databases]\n* = host=127.0.0.1 port={port} auth_user=pgbouncer\n[pgbouncer]\nlisten_addr = 127.0.0.1\n\
         listen_port = 6543\nunix_socket_dir =\nauth_type = scram-sha-256\nauth_file = {}\npool_mode = transaction\n\
         server_reset_query_always = 1\nserver_tls_sslmode = require\ndefault_pool_size = 1\n",
        users.display()
    );
    std::fs::write(&settings, text).unwrap();
    std::fs::write(&users, "\"pgbouncer\" \"bounce\"\n").unwrap();
    // It does not run as root, and must read the files.
    std::fs::set_permissions(directory, std::fs::Permissions::from_mode(0o755)).unwrap();
    let mut pooler = Command::new("pgbouncer").args(["-q", "-u", "nobody"]).arg(&settings).spawn().unwrap();
    while std::net::TcpStream::connect("127.0.0.1:6543").is_err() {
        assert!(pooler.try_wait().unwrap().is_none(), "it has ended");
        std::thread::yield_now();
    }

    let pooled = |statements: &[&str]| psql("6543", "app", "secret", statements);
    let both = ran(pooled(&["SET search_path = nowhere", "SELECT current_user || current_setting('search_path')"]));
    assert_eq!(both.out, "app\"$user\", public\n", "DISCARD ALL came between them: {}", both.err);
    let wrong = ran(psql("6543", "app", "wrong", &["SELECT 1"]));
    assert!(wrong.code == 2 && wrong.err.contains("authentication failed"), "{wrong:?}");
    let sleeping = pooled(&["SELECT 'begun'", "SELECT pg_sleep(3600)"]);
    let interrupt = format!("while kill -INT {} 2>/dev/null; do sleep 0.3; done", sleeping.id());
    let mut interrupting = Command::new("sh").args(["-c", &format!("sleep 1; {interrupt}")]).spawn().unwrap();
    let cancelled = ran(sleeping);
    assert!(cancelled.err.contains("canceling statement due to user request"), "{cancelled:?}");
    interrupting.wait().unwrap();
    pooler.kill().unwrap();
    pooler.wait().unwrap();
}
