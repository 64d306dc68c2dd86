//! Access rules and the certificates of clients, with every command that connects. `postgres.rs` has the tests that
//! need PostgreSQL.

mod listener;
mod postgres;

use crate::nodes::WatchedNode;
use crate::support::{Ran, quorate};
use quorate_tests::has_prerequisite;
use rcgen::{BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

const AS_ROOT: &str = "sslcert=root.crt sslkey=root.key";

/// A folder with an authority `ca.crt`, the certificates that it has signed, and the directory `n1` of a node.
struct Site {
    folder: tempfile::TempDir,
    authority: Issuer<'static, KeyPair>,
}

impl Site {
    fn new() -> Site {
        let folder = tempfile::tempdir().unwrap();
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, "clients");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        std::fs::write(folder.path().join("ca.crt"), params.self_signed(&key).unwrap().pem()).unwrap();
        Site { folder, authority: Issuer::new(params, key) }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    /// Writes a file that only its owner can read.
    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).unwrap();
        std::fs::set_permissions(self.path(name), Permissions::from_mode(0o600)).unwrap();
    }

    /// Writes `ROLE.crt` and `ROLE.key`, and returns the key.
    fn issue(&self, role: &str) -> KeyPair {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(["client.test".to_owned()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, role);
        params.serial_number = Some(rcgen::SerialNumber::from_slice(role.as_bytes()));
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth);
        self.write(&format!("{role}.crt"), params.signed_by(&key, &self.authority).unwrap().pem());
        self.write(&format!("{role}.key"), key.serialize_pem());
        key
    }

    /// Starts a node that asks for certificates, and returns it with its port.
    fn start_node(&self, options: &[&str]) -> (WatchedNode, u16) {
        let authority = self.path("ca.crt");
        let options = [&["--sql-client-ca", authority.to_str().unwrap()], options].concat();
        let mut node = WatchedNode::with(&self.path("n1"), &options);
        let port = node.addresses().0.rsplit_once(':').unwrap().1.parse().unwrap();
        node.until("  data ");
        (node, port)
    }

    /// Runs a program in the folder, which is also its home directory.
    fn run(&self, command: &mut Command) -> Ran {
        command.current_dir(self.path("")).env("HOME", self.path("")).stdin(Stdio::null()).output().unwrap().into()
    }

    fn sql(&self, target: &str, sql: &str) -> Ran {
        self.run(quorate().args(["sql", target, "-q", "--format", "raw", "-e", sql]))
    }

    /// Starts a node that admits clients only by their certificates. Returns it with a connection string that has none.
    fn start_closed_node(&self) -> (WatchedNode, String) {
        self.issue("root");
        let (node, port) = self.start_node(&[]);
        let place = format!("host=127.0.0.1 port={port} user=root dbname=postgres");
        let close = "SELECT quorate.set_hba_rules('hostssl all all all cert')";
        assert_says(&self.sql(&place, close), 1, "requires a valid client certificate");
        assert_says(&self.sql(&format!("{place} {AS_ROOT}"), close), 0, "");
        (node, place)
    }
}

#[track_caller]
fn assert_says(ran: &Ran, code: i32, words: &str) {
    assert!(ran.code == code && (ran.out.contains(words) || ran.err.contains(words)), "{ran:?}");
}

#[test]
fn the_shell_finds_its_certificate_as_libpq_does() {
    let site = Site::new();
    let (_node, place) = site.start_closed_node();
    let who = |options: &str| site.sql(&format!("{place} {options}"), "SELECT 'I am ' || session_user");
    assert_says(&who(&format!("{AS_ROOT} sslcertmode=require")), 0, "I am root");
    assert_says(&who(""), 3, "postgresql.crt does not exist");
    assert_says(&who("sslcert=typo.crt sslkey=root.key"), 3, "typo.crt does not exist");
    assert_says(&who(&format!("{AS_ROOT} sslcertmode=disable")), 3, "requires a valid client certificate");
    assert_says(&who(&format!("{AS_ROOT} sslcertmode=require sslmode=disable")), 3, "sslcertmode=require");

    let variables = [("PGSSLCERT", "root.crt"), ("PGSSLKEY", "root.key")];
    assert_says(&site.run(quorate().args(["sql", "n1", "-e", "SELECT 42"]).envs(variables)), 0, "42");

    std::fs::create_dir(site.path(".postgresql")).unwrap();
    site.write(".postgresql/postgresql.key", site.issue("root").serialize_der());
    site.write(".postgresql/postgresql.crt", site.read("root.crt"));
    assert_says(&who(""), 0, "I am root");
}

#[test]
fn the_shell_says_what_is_wrong_with_a_certificate() {
    let site = Site::new();
    let (_node, place) = site.start_closed_node();
    site.issue("ann");
    let stranger = Site::new();
    stranger.issue("root");
    site.write("stranger.crt", stranger.read("root.crt"));
    site.write("stranger.key", stranger.read("root.key"));
    site.write("locked.key", site.read("root.key").replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY"));
    std::fs::write(site.path("open.key"), site.read("root.key")).unwrap();
    std::fs::set_permissions(site.path("open.key"), Permissions::from_mode(0o644)).unwrap();
    for (certificate, key, words) in [
        ("ann.crt", "ann.key", "certificate authentication failed for user \"root\""),
        ("stranger.crt", "stranger.key", "the server refuses the client's certificate"),
        ("root.crt", "ann.key", "sslkey=ann.key: the key does not belong to the certificate"),
        ("root.crt", "locked.key", "sslkey=locked.key: the key is encrypted"),
        ("root.crt", "open.key", "sslkey=open.key: others have access"),
        ("root.crt", "root.crt", "sslkey=root.crt: there is no private key"),
        ("root.crt", "typo.key", "sslkey=typo.key: No such file"),
        ("root.key", "root.key", "sslcert=root.key: there is no certificate"),
    ] {
        for version in ["TLSv1.2", "TLSv1.3"] {
            let options = format!("sslcert={certificate} sslkey={key} ssl_max_protocol_version={version}");
            assert_says(&site.sql(&format!("{place} {options}"), "SELECT 1"), 3, words);
        }
    }
}

#[test]
fn the_shell_tries_plain_text_where_the_rules_admit_only_that() {
    let site = Site::new();
    let (_node, port) = site.start_node(&[]);
    let place = format!("host=127.0.0.1 port={port}");
    let plain = format!("{place} sslmode=disable");
    assert_says(&site.sql(&plain, "ALTER ROLE root PASSWORD 'pw'"), 0, "");
    assert_says(&site.sql(&plain, "SELECT quorate.set_hba_rules('hostnossl all root all scram-sha-256')"), 0, "");
    assert_says(&site.run(quorate().args(["sql", "n1", "-e", "SELECT 42"]).env("PGPASSWORD", "pw")), 0, "42");
    for (options, words) in [
        ("password=wrong", "password authentication failed"),
        ("password=pw sslmode=require", "SSL encryption"),
        ("password=pw channel_binding=require", "SSL encryption"),
        ("password=pw user=postgres", "SSL encryption"),
    ] {
        assert_says(&site.sql(&format!("{place} {options}"), "SELECT 42"), 3, words);
    }
}

#[test]
fn a_certificate_that_no_server_asks_for_is_not_read() {
    let site = Site::new();
    site.write("broken.crt", "no certificate");
    let mut node = WatchedNode::start(&site.path("n1"), None);
    let url = format!("postgres://root@{}/postgres?sslmode=require&sslcert=broken.crt", node.addresses().0);
    assert_says(&site.sql(&url, "SELECT 42"), 0, "42");
    assert_says(&site.sql(&format!("{url}&sslcertmode=require"), "SELECT 42"), 3, "no certificate was asked for");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn every_command_shows_its_certificate_and_backups_leave_the_rules_alone() {
    let site = Site::new();
    let (node, place) = site.start_closed_node();
    let port = place.split([' ', '=']).nth(3).unwrap();
    let url = format!("postgres://root@127.0.0.1:{port}/postgres");
    let certified = format!("{url}?{}", AS_ROOT.replace(' ', "&"));
    assert_says(&site.sql(&certified, "CREATE TABLE t AS SELECT 42 AS a"), 0, "");
    for (line, is_done, words) in [
        ("backup URL saved", true, ""),
        ("restore saved URL --table t --as copy", true, "Restored"),
        ("cluster status URL", true, ""),
        ("changes URL --once", true, ""),
        ("bench tpcc check --url URL", false, "warehouse"),
    ] {
        let run = |url| site.run(quorate().args(line.replace("URL", url).split(' ')));
        let refused = run(&url);
        assert!(refused.code != 0 && (refused.err.contains("certificate") || refused.err.contains("pg_hba.conf")));
        let ran = run(&certified);
        assert!((ran.code == 0) == is_done && ran.err.contains(words), "{line}: {ran:?}");
    }

    // A cluster that is restored gets no rules from the backup, and keeps its own.
    let rules = "SELECT coalesce(quorate.hba_rules(), 'none')";
    assert_says(&site.run(quorate().args(["restore", "saved", "fresh"])), 0, "Restored");
    assert_says(&site.sql("fresh", rules), 0, "none");
    assert_says(&site.sql("guarded", "SELECT quorate.set_hba_rules('host all all all reject')"), 0, "");
    assert_says(&site.run(quorate().args(["restore", "saved", "guarded"])), 0, "Restored");
    assert_says(&site.sql("guarded", rules), 0, "host all all all reject");

    // An operator who has lost the certificate starts the node with --trust-loopback.
    assert_eq!(node.terminate(), 0);
    let _node = site.start_node(&["--trust-loopback"]);
    assert_says(&site.sql("n1", rules), 0, "hostssl all all all cert");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_subscription_shows_only_a_certificate_that_its_string_holds() {
    let site = Site::new();
    let (_node, place) = site.start_closed_node();
    let source = format!("{place} {AS_ROOT}");
    let target = format!("{source} dbname=target");
    assert_says(&site.sql(&source, "CREATE DATABASE target"), 0, "");
    assert_says(&site.sql(&source, "CREATE PUBLICATION p"), 0, "");
    let subscribe = |certificate: &str, key: &str| {
        let connection = format!("{place} sslcert='{certificate}' sslkey='{key}'");
        site.sql(&target, &format!("CREATE SUBSCRIPTION s CONNECTION $${connection}$$ PUBLICATION p"))
    };
    let [certificate_file, key_file] = ["root.crt", "root.key"].map(|name| site.path(name).display().to_string());
    assert_says(&subscribe(&certificate_file, &key_file), 3, "take PEM text, not names of files");
    assert_says(&subscribe(&site.read("root.crt"), &key_file), 1, "must both hold PEM text");
    assert_says(&subscribe(&site.read("root.crt"), &site.read("root.key")), 0, "");
    let shown = site.sql(&target, "SELECT subconninfo FROM pg_subscription").out;
    assert!(shown.contains("user=root") && !shown.contains("ssl"), "{shown}");
}

#[test]
#[ignore = "needs psql: .ci/run runs it"]
fn psql_logs_in_with_a_certificate() {
    if !has_prerequisite("psql", Command::new("psql").arg("--version").output().is_ok()) {
        return;
    }
    let site = Site::new();
    let (_node, place) = site.start_closed_node();
    let psql = |options: &str, sql: &str| {
        site.run(Command::new("psql").args(["-XAt", "-c", sql, &format!("{place} sslmode=require {options}")]))
    };
    assert_says(&psql("", "SELECT 1"), 2, "connection requires a valid client certificate");
    let both = "SELECT quorate.set_hba_rules('hostssl all all all scram-sha-256 clientcert=verify-full')";
    assert_says(&psql(AS_ROOT, both), 1, "has no valid password");
    assert_says(&psql(AS_ROOT, "ALTER ROLE root PASSWORD 'pw'"), 0, "ALTER ROLE");
    assert_says(&psql(AS_ROOT, both), 0, "");
    assert_says(&psql(&format!("{AS_ROOT} password=pw"), "SELECT 42"), 0, "42");
    assert_says(&psql(&format!("{AS_ROOT} password=wrong"), "SELECT 42"), 2, "password authentication failed");
    assert_says(&psql("password=pw", "SELECT 42"), 2, "connection requires a valid client certificate");
}
