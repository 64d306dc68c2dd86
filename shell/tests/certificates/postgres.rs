//! Compares the decisions of access rules with PostgreSQL's, and moves from a PostgreSQL that wants certificates.

use super::{AS_ROOT, Site, assert_says};
use crate::support::quorate;
use async_trait::async_trait;
use quorate_net::Runtime;
use quorate_pgclient::{ByteStream, Client, Config, ConnectionDefaults, Error, ErrorKind, SocketDialer};
use quorate_tests::postgres::{PostgresDirectory, PostgresServer, programs_or_skip};
use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;
use tokio::net::TcpSocket;

/// The rule for the session that changes the others.
const ADMIN_RULE: &str = "host postgres postgres 127.0.0.1/32 scram-sha-256\n";

const SETUP: [&str; 4] = [
    "ALTER ROLE postgres PASSWORD 'pw';
     CREATE ROLE staff; CREATE ROLE clerks NOINHERIT IN ROLE staff;
     CREATE USER ann PASSWORD 'pw' IN ROLE clerks; CREATE USER boss SUPERUSER PASSWORD 'pw';
     CREATE USER \"all\" PASSWORD 'pw' IN ROLE staff; CREATE USER \"+a \"\"b\"\",#\" PASSWORD 'pw'",
    "CREATE DATABASE ann",
    "CREATE DATABASE shop",
    "CREATE DATABASE sameuser",
];
const ROLES: [&str; 5] = ["ann", "boss", "all", "+a \"b\",#", "ghost"];
const DATABASES: [&str; 3] = ["ann", "shop", "sameuser"];
/// The last bytes of the clients' addresses.
const HOSTS: [u8; 3] = [2, 5, 130];

const RULE_SETS: [&str; 6] = [
    "host all boss 127.0.0.2/32 reject
     hostssl sameuser all 127.0.0.0/30 scram-sha-256
     hostnossl shop +staff 127.0.0.4 255.255.255.252 scram-sha-256
     host all all 127.0.0.129/25 scram-sha-256",
    "hostssl shop ann all cert
     hostssl ann,sameuser +clerks,boss 127.0.0.0/25 scram-sha-256 clientcert=verify-full
     hostssl all all 127.0.0.130/32 cert clientcert=verify-full
     hostnossl all boss all scram-sha-256",
    "host \"sameuser\" \"all\" all scram-sha-256   # only these names
     host all \"+a \"\"b\"\",#\" 0.0.0.0/0 \"scram-sha-256\"#a comment
     host sh\"o\"p, ann\ta\"nn\",,\tboss ,127.0.0.5/32 scram-sha-256",
    "host all \\\r\n ann \\\r\n 127.0.0.5/32 reject\r\n# a comment swallows \\\r\nhost all all all reject\r\n\r\n\
     host shop,\\\nann +sta\\\nff all scram-sha-256\r\n",
    "host all all ::/0 reject
     host all all ::ffff:127.0.0.0/104 reject
     host all all fe80:: ffc0:: reject
     host all ANN,+nobody,sameuser all reject
     host +staff all all reject
     host all all 0.0.0.2 0.0.0.127 scram-sha-256",
    "hostnossl all +ann all reject
     hostssl all +boss all reject
     host ann,all all,ann 127.0.0.0/1 scram-sha-256",
];

/// Connects from 127.0.0.x.
struct FromHost(u8);

#[async_trait]
impl SocketDialer for FromHost {
    async fn dial(&self, _: &str, port: u16) -> io::Result<Box<dyn ByteStream>> {
        let socket = TcpSocket::new_v4()?;
        socket.bind(([127, 0, 0, self.0], 0).into())?;
        socket.set_nodelay(true)?;
        Ok(Box::new(socket.connect((Ipv4Addr::LOCALHOST, port).into()).await?))
    }
}

async fn connect(host: u8, port: u16, login: &str) -> Result<Client, Error> {
    let text = format!("host=127.0.0.1 port={port} {login}");
    let config = Config::parse(&text, ConnectionDefaults::POSTGRES, Some(&|_| None)).unwrap();
    config.connect(&FromHost(host), &Runtime::real()).await
}

/// The decision about a login: the proof that admits it, or the kind of its refusal.
async fn decide(host: u8, port: u16, login: &str) -> String {
    let outcome = match connect(host, port, login).await {
        Ok(_) => Ok("admitted by certificate"),
        // The invented verifier of an unknown role would only slow later logins down.
        Err(error) if error.kind == ErrorKind::NoPassword && login.contains("ghost") => Ok("asked for a password"),
        Err(error) if error.kind == ErrorKind::NoPassword => {
            connect(host, port, &format!("{login} password=pw")).await.map(|_| "admitted by password")
        }
        Err(error) => Err(error),
    };
    match outcome {
        Ok(admitted) => admitted.to_owned(),
        Err(error) if error.message.contains("pg_hba.conf") => format!("{} {}", error.sqlstate, error.message),
        // PostgreSQL compares the name in a certificate after the password, and then blames the password.
        Err(error) if error.message.contains("authentication failed") => "refused for its certificate".to_owned(),
        Err(error) => format!("{} {}", error.sqlstate, error.message),
    }
}

/// Starts a PostgreSQL that asks for the certificates of the site's authority.
fn start_postgres(programs: &Path, site: &Site, rules: &str) -> PostgresServer {
    let directory = PostgresDirectory::create(programs, "C").unwrap();
    let signed = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    directory.write("server.crt", &signed.cert.pem()).unwrap();
    directory.write("server.key", &signed.signing_key.serialize_pem()).unwrap();
    directory.write("ca.crt", &site.read("ca.crt")).unwrap();
    directory.write("pg_hba.conf", rules).unwrap();
    directory.start(&["ssl=on", "ssl_ca_file=ca.crt", "wal_level=logical"]).unwrap()
}

/// Replaces PostgreSQL's file, and waits until the server has read it.
async fn reload_rules(admin: &mut Client, rules: &str) {
    let file = admin.query("SHOW hba_file").await.unwrap().remove(0).remove(0).unwrap();
    std::fs::write(file, rules).unwrap();
    let before = admin.query("SELECT pg_conf_load_time()").await.unwrap();
    admin.query("SELECT pg_reload_conf()").await.unwrap();
    while admin.query("SELECT pg_conf_load_time()").await.unwrap() == before {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn the_same_rules_give_the_same_decisions_as_in_postgresql() {
    let Some(programs) = programs_or_skip() else { return };
    let site = Site::new();
    let with_certificate = |role: &str| {
        site.issue(role);
        format!("sslmode=require sslcert={0}.crt sslkey={0}.key", site.path(role).display())
    };
    let ways =
        ["sslmode=disable".to_owned(), "sslmode=require".to_owned(), with_certificate("ann"), with_certificate("boss")];
    let postgres = start_postgres(&programs, &site, "host all all all trust");
    let (_node, port) = site.start_node(&[]);
    let mut theirs = connect(1, postgres.port(), "").await.unwrap();
    let mut ours = connect(1, port, "").await.unwrap();
    for sql in SETUP {
        theirs.query(sql).await.unwrap();
        ours.query(sql).await.unwrap();
    }

    let mut logins = Vec::new();
    for role in ROLES {
        for database in DATABASES {
            logins.extend(ways.iter().map(|way| format!("user='{role}' dbname={database} {way}")));
        }
    }
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for rules in RULE_SETS.map(|rules| format!("{ADMIN_RULE}{rules}")) {
        reload_rules(&mut theirs, &rules).await;
        ours.query(&format!("SELECT quorate.set_hba_rules($rules${rules}$rules$)")).await.unwrap();
        let view = "TABLE pg_hba_file_rules";
        assert_eq!(ours.query(view).await.unwrap(), theirs.query(view).await.unwrap());
        for (host, login) in HOSTS.into_iter().flat_map(|host| logins.iter().map(move |login| (host, login))) {
            let (own, expected) = tokio::join!(decide(host, port, login), decide(host, postgres.port(), login));
            let is_refused_earlier = own == "refused for its certificate" && expected == "asked for a password";
            assert!(own == expected || is_refused_earlier, "{login} from {host}: {own}, not {expected}\n{rules}");
            *counts.entry(own.split(" for host").next().unwrap().to_owned()).or_default() += 1;
        }
    }
    println!("{counts:#?}");
    assert_eq!(counts.len(), 7, "every kind of decision occurs");
}

#[tokio::test]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn a_move_shows_its_certificates_to_both_sides() {
    let Some(programs) = programs_or_skip() else { return };
    let site = Site::new();
    site.issue("postgres");
    let postgres = start_postgres(&programs, &site, "hostssl all all all cert");
    let (_node, place) = site.start_closed_node();
    let target = format!("{place} {AS_ROOT}");
    let login = format!("sslcert={0}.crt sslkey={0}.key", site.path("postgres").display());
    let mut source = connect(1, postgres.port(), &login).await.unwrap();
    source.query("CREATE TABLE item (id int PRIMARY KEY); INSERT INTO item VALUES (1)").await.unwrap();

    let migrate = |options: &str, flags: &[&str]| {
        let source = format!("{} {options}", postgres.address());
        site.run(quorate().args(["migrate", &source, &target]).args(flags).env("PATH", &programs))
    };
    let certified = "sslcert=postgres.crt sslkey=postgres.key";
    assert_says(&migrate("", &[]), 3, "requires a valid client certificate");
    let without_key = format!("{} sslcertmode=disable", postgres.address());
    assert_says(&migrate(certified, &["--source-for-nodes", &without_key]), 3, "requires a valid client certificate");
    assert_says(&migrate(certified, &[]), 0, "The target keeps the certificate and its key");
    source.query("INSERT INTO item VALUES (2)").await.unwrap();
    assert!(!site.sql(&target, "SELECT subconninfo FROM pg_subscription").out.contains("KEY"));
    assert_says(&migrate(certified, &["--finish"]), 0, "");
    assert_says(&site.sql(&target, "SELECT 'sum ' || sum(id) FROM item"), 0, "sum 3");
}
