//! Scrapes of a node that has restarted without a majority.

use super::status;
use quorate::Node;
use quorate::http::HttpListener;
use quorate::server::ServerOptions;
use quorate_function::encode::base64_encode;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

const ROLES: &str = "
    CREATE USER kept PASSWORD 'a' IN ROLE pg_monitor;
    CREATE USER far PASSWORD 'a' IN ROLE pg_monitor;
    CREATE USER changed PASSWORD 'a' IN ROLE pg_monitor;
    CREATE USER dropped PASSWORD 'a' IN ROLE pg_monitor;
    CREATE USER revoked PASSWORD 'a' IN ROLE pg_monitor;
    CREATE USER expired PASSWORD 'a' VALID UNTIL '2001-01-01' IN ROLE pg_monitor;
    CREATE ROLE locked PASSWORD 'a' IN ROLE pg_monitor;
    CREATE USER ordinary PASSWORD 'a'";
const CHANGES: &str = "ALTER ROLE changed PASSWORD 'b'; REVOKE pg_monitor FROM revoked; DROP ROLE dropped";

async fn listen(node: &Node) -> HttpListener {
    HttpListener::bind(([0, 0, 0, 0], 0).into(), node, &ServerOptions::default()).await.unwrap()
}

/// The status of a scrape over TLS, by a client that checks the certificate against the cluster's authority.
async fn scrape(listener: &HttpListener, identity: &Path, login: &str) -> u16 {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(identity.join("ca.crt")).unwrap()).unwrap();
    let builder = ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into());
    let config = builder.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots);
    let connector = TlsConnector::from(Arc::new(config.with_no_client_auth()));
    let socket = TcpStream::connect(("127.0.0.1", listener.local_addr().port())).await.unwrap();
    let mut stream = connector.connect("127.0.0.1".try_into().unwrap(), socket).await.unwrap();
    let login = base64_encode(login.as_bytes());
    let request = format!("GET /metrics HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut first = [0; 12];
    stream.read_exact(&mut first).await.unwrap();
    String::from_utf8_lossy(&first[9..]).parse().unwrap()
}

async fn until(mut holds: impl AsyncFnMut() -> bool) {
    let polling = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), polling).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn saved_monitors_read_metrics_until_the_catalog_is_readable() {
    check_saved_monitors(None, 200).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn saved_monitors_obey_the_saved_access_rules() {
    let rules = "host all far all reject\nhostssl postgres +pg_monitor 127.0.0.1/32 scram-sha-256\n\
                 host all changed all reject\nhost all all all scram-sha-256";
    check_saved_monitors(Some(rules), 403).await;
}

/// Restarts one of three nodes alone, and scrapes it. The monitor `far` must get `status_of_far`.
async fn check_saved_monitors(rules: Option<&str>, status_of_far: u16) {
    let root = tempfile::tempdir().unwrap();
    let builder = |name: &str| Node::builder(root.path().join(name));
    let first = builder("n1").start().await.unwrap();
    let join = async |name| builder(name).join(first.create_join_token().await.unwrap().to_string()).start().await;
    let second = join("n2").await.unwrap();
    let third = join("n3").await.unwrap();
    first.wait_for_replicas(3).await.unwrap();

    // The first node follows changes that are made through another one, without ever being scraped.
    let listener = listen(&first).await;
    let identity = root.path().join("n1/identity");
    let is_saved =
        |name| String::from_utf8_lossy(&std::fs::read(identity.join("monitors")).unwrap_or_default()).contains(name);
    second.db().batch(ROLES).await.unwrap();
    until(async || is_saved("expired")).await;
    second.db().execute("SELECT quorate.set_hba_rules($1)", (rules,)).await.unwrap();
    second.db().batch(CHANGES).await.unwrap();
    until(async || !is_saved("dropped") && identity.join("http-certificate").exists()).await;
    for file in ["monitors", "http-certificate"] {
        assert_eq!(identity.join(file).metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
    drop(listener);
    for node in [first, second, third] {
        node.kill().await;
    }

    // Alone, it admits the monitors to the metrics, but not to the console.
    let first = builder("n1").start().await.unwrap();
    let listener = listen(&first).await;
    let admitted = [("kept:a", 200), ("changed:b", 200), ("far:a", status_of_far)];
    let refused = ["changed:a", "dropped:a", "revoked:a", "expired:a", "locked:a", "ordinary:a"].map(|it| (it, 401));
    let check = async |(login, expected)| assert_eq!(scrape(&listener, &identity, login).await, expected, "{login}");
    futures::future::join_all(admitted.into_iter().chain(refused).map(check)).await;
    let login = "POST /login HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost";
    assert_eq!(status(&listener, login, "role=kept&database=postgres&password=a").await, 403);

    // With a majority the catalog counts, whatever the file says.
    let second = builder("n2").start().await.unwrap();
    until(async || first.db().batch("DROP ROLE IF EXISTS kept").await.is_ok()).await;
    assert_eq!(scrape(&listener, &identity, "kept:a").await, 401);
    for node in [first, second] {
        node.kill().await;
    }
}
