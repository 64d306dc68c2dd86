//! The node's side of client certificates: revocation, the files that it refuses, and the clients of other makers.

use super::{AS_ROOT, Site, assert_says};
use crate::nodes::WatchedNode;
use crate::support::{quorate, until};
use quorate_tests::has_prerequisite;
use rcgen::{CertificateRevocationListParams, KeyIdMethod, RevokedCertParams, SerialNumber, date_time_ymd};
use std::fs::File;
use std::path::Path;
use std::process::Command;

const JDBC_DRIVER: &str = "/usr/share/java/postgresql.jar";

impl Site {
    /// Writes `ca.crl`, which revokes the certificates of these roles and is valid until the start of this year.
    fn revoke(&self, roles: &[&str], until_year: i32) {
        let revoked = |role: &&str| RevokedCertParams {
            serial_number: SerialNumber::from_slice(role.as_bytes()),
            revocation_time: date_time_ymd(2020, 1, 1),
            reason_code: None,
            invalidity_date: None,
        };
        let list = CertificateRevocationListParams {
            this_update: date_time_ymd(2020, 1, 1),
            next_update: date_time_ymd(until_year, 1, 1),
            crl_number: 1.into(),
            issuing_distribution_point: None,
            revoked_certs: roles.iter().map(revoked).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        self.write("ca.crl", list.signed_by(&self.authority).unwrap().pem().unwrap());
    }

    /// Starts a node that logs to the file `log`. Returns it with a connection string.
    fn start_logging_node(&self, options: &[&str]) -> (WatchedNode, String) {
        let mut command = quorate();
        command.current_dir(self.path("")).stderr(File::create(self.path("log")).unwrap());
        let mut node = WatchedNode::spawn(&mut command, &self.path("n1"), options);
        let place = format!("host={} user=root dbname=postgres", node.addresses().0.replace(':', " port="));
        node.until("  data ");
        (node, format!("{place} sslmode=require"))
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_revocation_takes_effect_while_the_node_runs() {
    let site = Site::new();
    site.issue("root");
    site.revoke(&["ann"], 2200);
    let (_node, place) = site.start_logging_node(&["--sql-client-ca", "ca.crt", "--sql-client-crl", "ca.crl"]);
    let is_admitted = || site.sql(&format!("{place} {AS_ROOT}"), "SELECT 1").code == 0;
    let is_logged = |words: &str| site.read("log").contains(words);
    assert!(is_admitted());

    site.revoke(&["ann", "root"], 2200);
    until(|| !is_admitted() && is_logged("it is revoked"));

    // An empty file does not take the revocation back.
    site.write("ca.crl", "");
    until(|| {
        assert!(!is_admitted());
        is_logged("holds no revocation list")
    });

    site.revoke(&[], 2200);
    until(is_admitted);

    // An expired list admits no client.
    site.revoke(&[], 2021);
    until(|| !is_admitted() && is_logged("expired"));
}

#[test]
fn a_node_refuses_files_that_cannot_identify_clients() {
    let site = Site::new();
    let (node, _) = site.start_logging_node(&[]);
    let own = site.run(quorate().args(["cluster", "ca", "n1"])).out;
    assert_eq!(node.terminate(), 0);
    site.write("both.crt", site.read("ca.crt") + &own);
    for (flags, words) in [
        ("--sql-client-ca both.crt", "it holds the authority of a Quorate cluster"),
        ("--sql-client-ca log", "it holds no certificate"),
        ("--sql-client-ca ca.crt --sql-client-crl ca.crt", "it holds no revocation list"),
        ("--sql-client-ca typo.crt", "cannot read typo.crt"),
    ] {
        let start = "start n1 --sql-addr 127.0.0.1:0 --http-addr off --node-addr 127.0.0.1:0";
        let ran = site.run(quorate().args(start.split(' ')).args(flags.split(' ')));
        assert!(ran.code != 0 && ran.err.contains(words), "{flags}: {ran:?}");
    }
}

#[test]
#[ignore = "needs openssl: .ci/run runs it"]
fn only_the_sql_port_asks_for_a_certificate_and_only_under_the_flag() {
    if !has_prerequisite("openssl", Command::new("openssl").arg("version").output().is_ok()) {
        return;
    }
    for (flags, expected) in [(&[][..], [false, false]), (&["--sql-client-ca", "ca.crt"][..], [true, false])] {
        let site = Site::new();
        let (node, _) = site.start_logging_node(&[flags, &["--http-addr", "127.0.0.1:0"]].concat());
        let asks = |prefix: &str, options: &[&str]| {
            let rest = node.said.iter().find_map(|line| line.split_once(prefix)).unwrap().1;
            let address = rest.split(['/', ' ']).next().unwrap();
            let ran = site.run(Command::new("openssl").args(["s_client", "-msg", "-connect", address]).args(options));
            assert!(ran.out.contains("Finished"), "{ran:?}");
            ran.out.contains("CertificateRequest")
        };
        assert_eq!([asks("root@", &["-starttls", "postgres"]), asks("http://", &[])], expected);
    }
}

#[test]
#[ignore = "needs JDBC: .ci/run runs it"]
fn jdbc_logs_in_with_a_certificate() {
    if !has_prerequisite("the JDBC driver", Path::new(JDBC_DRIVER).exists()) {
        return;
    }
    let site = Site::new();
    let (_node, place) = site.start_closed_node();
    site.write("root.pk8", site.issue("root").serialize_der());
    site.write("cluster.crt", site.sql(&format!("{place} {AS_ROOT}"), "SELECT quorate.ca_certificate()").out);
    let port = place.split([' ', '=']).nth(3).unwrap();
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/clients/jdbc/Login.java");
    let log_in = |options: &str| {
        let server = format!("jdbc:postgresql://127.0.0.1:{port}/postgres?user=root&sslmode=verify-full");
        let url = format!("{server}&sslrootcert=cluster.crt{options}");
        site.run(Command::new("java").args(["-cp", JDBC_DRIVER]).arg(&program).arg(url))
    };
    assert_says(&log_in("&sslcert=root.crt&sslkey=root.pk8"), 0, "logged in as root");
    assert_says(&log_in(""), 1, "connection requires a valid client certificate");
}
