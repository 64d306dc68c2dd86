//! TLS and passwords, with a node that has an authority.

use super::raw::{Raw, message, query, startup};
use super::*;
use quorate::node::Network;
use quorate::server::CertificateFiles;
use quorate_net::identity::{ClusterAuthority, ClusterId};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, SslMode, SslNegotiation};
use tokio_postgres_rustls::MakeRustlsConnect;

const WALL: u64 = 1_800_000_000_000_000;

async fn start(options: ServerOptions) -> Server {
    let node = Node::start(NodeOptions::memory().with_network(Network::loopback())).await.unwrap();
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), options).await.unwrap();
    Server { node, listener }
}

/// A client that trusts this authority and speaks this protocol.
pub(super) fn trusting(authority: &str, protocols: &[&[u8]]) -> MakeRustlsConnect {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(authority.as_bytes()).unwrap()).unwrap();
    let builder = ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into());
    let builder = builder.with_safe_default_protocol_versions().unwrap();
    let mut config = builder.with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
    MakeRustlsConnect::new(config)
}

/// Connects to a server by a host name.
fn config(server: &Server, host: &str, user: &str) -> Config {
    let mut config = Config::new();
    config.host(host).hostaddr([127, 0, 0, 1].into()).port(server.port()).user(user).dbname("postgres");
    config.ssl_mode(SslMode::Require);
    config
}

async fn connect(config: &Config, tls: MakeRustlsConnect) -> Result<Client, tokio_postgres::Error> {
    let (client, connection) = config.connect(tls).await?;
    tokio::spawn(connection);
    Ok(client)
}

pub(super) async fn authority(server: &Server) -> String {
    server.node.gateway().cluster.authority().await.unwrap()
}

#[tokio::test]
async fn clients_know_the_server_by_its_names_and_addresses() {
    let server = start(ServerOptions::default().with_names(["db.example.com"])).await;
    let authority = authority(&server).await;
    for host in ["db.example.com", "127.0.0.1"] {
        let client = connect(&config(&server, host, "root"), trusting(&authority, &[])).await.unwrap();
        let row = client.query_one("SHOW ssl", &[]).await.unwrap();
        assert_eq!(row.get::<_, String>(0), "on");
    }
    let wrong = connect(&config(&server, "other.example.com", "root"), trusting(&authority, &[])).await;
    assert!(format!("{:?}", wrong.err().unwrap()).contains("NotValidForName"));
    let other = ClusterAuthority::create(ClusterId([1; 16]), WALL).unwrap();
    let wrong = connect(&config(&server, "127.0.0.1", "root"), trusting(other.certificate_pem(), &[])).await;
    assert!(format!("{:?}", wrong.err().unwrap()).contains("UnknownIssuer"));
    server.stop().await;
}

#[tokio::test]
async fn tls_at_once_must_name_the_protocol() {
    let server = start(ServerOptions::default()).await;
    let authority = authority(&server).await;
    let mut config = config(&server, "127.0.0.1", "root");
    config.ssl_negotiation(SslNegotiation::Direct);
    let client = connect(&config, trusting(&authority, &[b"postgresql"])).await.unwrap();
    client.simple_query("SELECT 1").await.unwrap();
    let others: [&[&[u8]]; 2] = [&[], &[b"http/1.1"]];
    for protocols in others {
        assert!(connect(&config, trusting(&authority, protocols)).await.is_err(), "{protocols:?}");
    }
    server.stop().await;
}

#[tokio::test]
async fn plain_text_behind_an_ssl_request_ends_the_connection() {
    let server = start(ServerOptions::default()).await;
    let mut raw = Raw::open(&server).await;
    let request = [8u32.to_be_bytes(), 80_877_103u32.to_be_bytes()].concat();
    raw.send([request, startup(b"user\0root\0database\0postgres\0\0"), query("SELECT 1")].concat()).await;
    let answer = raw.rest().await;
    // An alert of TLS, if anything, and no session.
    assert!(answer.first() == Some(&b'S') && answer.get(1).is_none_or(|byte| *byte == 0x15), "{answer:?}");
    server.stop().await;
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn the_files_of_the_operator_are_read_again() {
    let server = start(ServerOptions::default()).await;
    let directory = tempfile::tempdir().unwrap();
    let [certificate, key] = ["tls.crt", "tls.key"].map(|name| directory.path().join(name));
    let write = |authority: &ClusterAuthority| {
        let names = ["db.example.com".to_owned()];
        let made = authority.issue_server(1, &names, server.node.gateway().runtime.wall_clock_micros()).unwrap();
        std::fs::write(&certificate, made.certificate_pem).unwrap();
        std::fs::write(&key, made.key_pem).unwrap();
    };
    let wall = server.node.gateway().runtime.wall_clock_micros();
    let [old, new] = [1, 2].map(|id| ClusterAuthority::create(ClusterId([id; 16]), wall).unwrap());
    write(&old);
    let options = ServerOptions::default().with_certificate(&certificate, &key);
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), server.node.gateway(), options).await.unwrap();
    let second = Server { node: server.node.clone(), listener };
    let config = config(&second, "db.example.com", "root");
    let trusts = |authority: &ClusterAuthority| connect(&config, trusting(authority.certificate_pem(), &[]));
    assert!(trusts(&old).await.is_ok() && trusts(&new).await.is_err());
    // A file that is half written changes nothing.
    std::fs::write(&certificate, "-----BEGIN CERTIFICATE-----\n").unwrap();
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    assert!(trusts(&old).await.is_ok());
    write(&new);
    while trusts(&new).await.is_err() {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    second.listener.shutdown(Duration::ZERO).await;
    server.stop().await;
}

#[tokio::test]
async fn a_listener_says_what_is_wrong_with_its_certificate() {
    let server = Server::start().await;
    let bind = |address: [u8; 4], options| {
        let gateway = server.node.gateway();
        async move { Listener::bind((address, 0).into(), gateway, options).await.err().unwrap().to_string() }
    };
    let missing = bind([0; 4], ServerOptions::default()).await;
    assert!(missing.contains("other machines need TLS, and there is no certificate"), "{missing}");
    let file = CertificateFiles { certificate: "/nonexistent".into(), key: "/nonexistent".into() };
    let options = ServerOptions::default().with_certificate(file.certificate, file.key);
    assert!(bind([127, 0, 0, 1], options).await.contains("cannot read /nonexistent"));
    let names = ServerOptions::default().with_names(["no name"]);
    assert!(bind([127, 0, 0, 1], names).await.contains("\"no name\" is no name or address of a server"));
    server.stop().await;
}

/// Roles `ann` with the password `secret`, and `bob` without one.
pub(super) async fn with_roles(options: ServerOptions) -> Server {
    let server = start(options.with_passwords()).await;
    let database = server.node.db();
    database.execute("CREATE ROLE ann LOGIN PASSWORD 'secret'", ()).await.unwrap();
    database.execute("CREATE ROLE bob LOGIN", ()).await.unwrap();
    server
}

#[tokio::test]
async fn passwords_are_needed_and_bound_to_the_certificate() {
    let server = with_roles(ServerOptions::default()).await;
    let authority = authority(&server).await;
    let config = |user: &str, password: &str| {
        let mut config = config(&server, "127.0.0.1", user);
        config.password(password).channel_binding(ChannelBinding::Require);
        config
    };
    let tls = || trusting(&authority, &[]);
    connect(&config("ann", "secret"), tls()).await.unwrap();
    for (user, password) in [("ann", "Secret"), ("bob", ""), ("bob", "secret"), ("eve", "secret")] {
        let refused = connect(&config(user, password), tls()).await.err().unwrap();
        let message = format!("password authentication failed for user \"{user}\"");
        assert_eq!(told(&refused), pair("28P01", &message));
    }
    // On this machine TLS is optional.
    let mut plain = config("ann", "secret");
    plain.ssl_mode(SslMode::Disable).channel_binding(ChannelBinding::Disable);
    connect(&plain, tls()).await.unwrap();
    server.stop().await;
}

/// Begins to log in, and returns the challenge of the server without its nonce.
async fn challenge(server: &Server, user: &str) -> String {
    let mut raw = Raw::open(server).await;
    raw.send(startup(format!("user\0{user}\0database\0postgres\0\0").as_bytes())).await;
    let asked = raw.bytes_until(b'R').await;
    assert_eq!(asked, b"\0\0\0\x0aSCRAM-SHA-256\0\0", "only TLS has a certificate to bind to");
    let first = b"n,,n=,r=abc";
    raw.send(message(b'p', &[b"SCRAM-SHA-256\0", &(first.len() as u32).to_be_bytes()[..], first].concat())).await;
    let challenge = String::from_utf8(raw.bytes_until(b'R').await.split_off(4)).unwrap();
    challenge.split_once(',').unwrap().1.to_owned()
}

#[tokio::test]
async fn who_has_no_password_cannot_be_told_from_who_has_one() {
    let server = with_roles(ServerOptions::default()).await;
    let options = NodeOptions::memory().with_network(Network::loopback());
    let node = Node::start(options.joining(server.node.create_join_token().await.unwrap())).await.unwrap();
    let options = ServerOptions::default().with_passwords();
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), options).await.unwrap();
    let other = Server { node, listener };
    let mut all = Vec::new();
    for user in ["ann", "bob", "eve"] {
        let seen = challenge(&server, user).await;
        assert_eq!(challenge(&server, user).await, seen, "every time");
        assert_eq!(challenge(&other, user).await, seen, "on every node");
        let (salt, iterations) = seen.strip_prefix("s=").and_then(|rest| rest.split_once(',')).unwrap();
        assert_eq!((salt.len(), iterations), (24, "i=4096"));
        all.push(seen);
    }
    all.dedup();
    assert_eq!(all.len(), 3);
    other.stop().await;
    server.stop().await;
}

#[tokio::test]
async fn the_time_to_come_in_covers_the_password() {
    let server = with_roles(ServerOptions::default().with_startup_timeout(Duration::from_millis(300))).await;
    let mut raw = Raw::open(&server).await;
    raw.send(startup(b"user\0ann\0database\0postgres\0\0")).await;
    assert_eq!(raw.until(b'E').await, "R E(57014 canceling authentication due to timeout)");
    server.stop().await;
}

#[tokio::test]
async fn clients_cannot_say_what_the_server_decides() {
    let server = start(ServerOptions::default()).await;
    let cases = [
        ("is_superuser", "is_superuser\0on"),
        ("server_version", "options\0-c server_version=1"),
        ("session_authorization", "session_authorization\0root"),
        ("session_authorization", "options\0--session-authorization=postgres"),
    ];
    for (name, given) in cases {
        let mut raw = Raw::open(&server).await;
        raw.send(startup(format!("user\0root\0database\0postgres\0{given}\0\0").as_bytes())).await;
        let told = raw.until(b'E').await;
        assert!(told.ends_with(&format!("E(55P02 parameter \"{name}\" cannot be changed)")), "{told}");
    }
    server.stop().await;
}

#[tokio::test]
async fn root_gets_one_password_if_it_has_none() {
    let server = start(ServerOptions::default().with_passwords()).await;
    let first = server.listener.first_password().await.unwrap().unwrap();
    assert_eq!(server.listener.first_password().await.unwrap().as_ref(), Some(&first));
    let options = ServerOptions::default().with_passwords();
    let second = Listener::bind(([127, 0, 0, 1], 0).into(), server.node.gateway(), options).await.unwrap();
    assert_eq!(second.first_password().await.unwrap(), None, "it has one");
    let mut config = config(&server, "127.0.0.1", "root");
    config.password(&first);
    connect(&config, trusting(&authority(&server).await, &[])).await.unwrap();
    let trusting = Server { node: server.node.clone(), listener: second };
    trusting.listener.shutdown(Duration::ZERO).await;
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_node_cancels_what_runs_on_another() {
    let first = start(ServerOptions::default()).await;
    let options = NodeOptions::memory().with_network(Network::loopback());
    let node = Node::start(options.joining(first.node.create_join_token().await.unwrap())).await.unwrap();
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default()).await.unwrap();
    let second = Server { node, listener };
    let mut raw = Raw::open(&first).await;
    raw.send(startup(b"user\0root\0database\0postgres\0\0")).await;
    let key = raw.bytes_until(b'K').await.split_off(4);
    raw.until(b'Z').await;
    raw.send(query("SELECT pg_sleep(3600)")).await;
    // A cancel request that comes before the statement has no effect.
    let cancelled = async {
        loop {
            let mut request = Raw::open(&second).await;
            request.send([&[0, 0, 0, 16][..], &80_877_102u32.to_be_bytes(), &key].concat()).await;
            assert!(request.rest().await.is_empty());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        told = raw.until(b'Z') => assert!(told.ends_with("E(57014 canceling statement due to user request) Z(I)"), "{told}"),
        () = cancelled => {}
    }
    second.stop().await;
    first.stop().await;
}

#[tokio::test]
async fn roles_have_a_limit_of_connections_and_passwords_an_end() {
    let server = with_roles(ServerOptions::default()).await;
    let (database, authority) = (server.node.db(), authority(&server).await);
    let mut config = config(&server, "127.0.0.1", "ann");
    config.password("secret");
    let connecting = || connect(&config, trusting(&authority, &[]));
    database.execute("ALTER ROLE ann CONNECTION LIMIT 1", ()).await.unwrap();
    let first = connecting().await.unwrap();
    let second = connecting().await.err().unwrap();
    assert_eq!(told(&second), pair("53300", "too many connections for role \"ann\""));
    database.execute("ALTER ROLE ann CONNECTION LIMIT 2 VALID UNTIL '2001-01-01'", ()).await.unwrap();
    let late = connecting().await.err().unwrap();
    assert_eq!(told(&late), pair("28P01", "password authentication failed for user \"ann\""));
    first.simple_query("SELECT 1").await.unwrap();
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn the_setting_of_the_cluster_closes_every_listener() {
    let first = start(ServerOptions::default()).await;
    let db = first.node.db();
    let require = || db.execute("SELECT quorate.set_cluster_setting('require_password', 'on')", ());
    let shown =
        || db.query_one::<String>("SELECT value FROM quorate.cluster_settings WHERE name = 'require_password'", ());
    assert!(require().await.unwrap_err().message().contains("needs a superuser with a password"));
    db.execute("ALTER ROLE root PASSWORD 'secret'", ()).await.unwrap();
    assert_eq!(shown().await.unwrap(), "off");
    let join = async |options| {
        let token = first.node.create_join_token().await.unwrap();
        let node = Node::start(NodeOptions::memory().with_network(Network::loopback()).joining(token)).await.unwrap();
        let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), options).await.unwrap();
        Server { node, listener }
    };
    let asking = join(ServerOptions::default().with_passwords()).await;
    let warned = || db.query_one::<i64>("SELECT count(*) FROM quorate.warnings WHERE kind = 'passwords'", ());
    while warned().await.unwrap() == 0 {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    asking.node.db().execute("SELECT quorate.set_cluster_setting('require_password', 'on')", ()).await.unwrap();

    let joined = join(ServerOptions::default()).await;
    let authority = authority(&first).await;
    for server in [&first, &joined] {
        let mut config = config(server, "127.0.0.1", "root");
        assert!(connect(&config, trusting(&authority, &[])).await.is_err());
        assert!(connect(config.password("secret"), trusting(&authority, &[])).await.is_ok());
    }
    assert_eq!((shown().await.unwrap().as_str(), warned().await.unwrap()), ("on", 0));
    let mut options = ServerOptions::default();
    options.trust_loopback = true;
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), first.node.gateway(), options).await.unwrap();
    let way_back = Server { node: first.node.clone(), listener };
    assert!(connect(&config(&way_back, "127.0.0.1", "root"), trusting(&authority, &[])).await.is_ok());
    assert_eq!(warned().await.unwrap(), 1, "a node that overrides the setting is not forgotten");
    for server in [joined, asking, first] {
        server.node.kill().await;
    }
}
