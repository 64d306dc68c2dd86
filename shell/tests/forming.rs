//! A cluster from one configuration, as processes: `start --members`, `cluster secret` and `cluster init`.

use crate::nodes::WatchedNode;
use crate::support::{Ran, quorate, run, until};
use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::path::PathBuf;
use std::process::Command;

/// Directories, files and ports for four nodes, of which three are listed.
struct Site {
    root: tempfile::TempDir,
    addresses: [String; 4],
}

impl Site {
    fn new() -> Site {
        let sockets = [(); 4].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let addresses = sockets.map(|socket| socket.local_addr().unwrap().to_string());
        Site { root: tempfile::tempdir().unwrap(), addresses }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn directory(&self, node: usize) -> String {
        self.path(&format!("n{node}")).display().to_string()
    }

    /// The program, with the list and the secrets of this file.
    fn command(&self, secret: &str) -> Command {
        let mut command = quorate();
        command.env("QUORATE_MEMBERS", self.addresses[..3].join(",")).env("QUORATE_CLUSTER_SECRET", self.path(secret));
        command
    }

    fn start(&self, node: usize, secret: &str, http: &str) -> WatchedNode {
        self.start_with(node, secret, &["--http-addr", http])
    }

    fn start_with(&self, node: usize, secret: &str, flags: &[&str]) -> WatchedNode {
        let flags = [&["--existing", "--node-addr", &self.addresses[node]], flags].concat();
        let log = fs::File::create(self.path(&format!("n{node}.log"))).unwrap();
        WatchedNode::spawn(self.command(secret).stderr(log), self.directory(node).as_ref(), &flags)
    }

    fn init(&self, wait: &str, password: &str) -> Ran {
        let mut command = self.command("secret");
        command.args(["cluster", "init", "--wait", wait]).env("QUORATE_ROOT_PASSWORD", password);
        command.output().unwrap().into()
    }

    fn wait_for_log(&self, node: usize, text: &str) {
        until(|| fs::read_to_string(self.path(&format!("n{node}.log"))).unwrap().contains(text));
    }

    fn value(&self, node: usize, query: &str) -> String {
        let ran = run(["sql", &self.directory(node), "--format", "csv", "-e", query]);
        ran.out.lines().nth(1).unwrap_or_default().to_owned()
    }
}

fn status(address: &str, path: &str) -> String {
    let (mut socket, mut answer) = (TcpStream::connect(address).unwrap(), String::new());
    write!(socket, "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").unwrap();
    socket.read_to_string(&mut answer).unwrap();
    answer.split(' ').nth(1).unwrap().to_owned()
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nodes_with_one_list_and_one_secret_form_one_cluster() {
    let site = Site::new();
    let [old, new] = [(); 2].map(|()| run(["cluster", "secret"]).out);
    fs::write(site.path("secret"), &old).unwrap();
    fs::write(site.path("other"), &new).unwrap();
    let http = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();

    let waiting = site.start(0, "secret", &http);
    site.wait_for_log(0, "waits for a member");
    assert_eq!([status(&http, "/livez"), status(&http, "/readyz")], ["200", "503"]);
    assert_eq!(waiting.terminate(), 0);

    let mut servers =
        vec![site.start(0, "secret", &http), site.start(1, "secret", "off"), site.start(2, "other", "off")];
    site.wait_for_log(2, "has another secret");
    let refused = site.init("0s", "unused");
    assert_eq!(refused.code, 5, "{refused:?}");
    assert!(refused.err.contains(&format!("{} has another secret", site.addresses[2])), "{refused:?}");

    fs::write(site.path("other"), format!("{new}{old}")).unwrap();
    let formed = site.init("60s", "first");
    assert!(formed.code == 0 && formed.out.contains("is formed"), "{formed:?}");
    servers.iter_mut().for_each(|server| drop(server.until("  data ")));
    let password = "SELECT rolpassword FROM pg_authid WHERE rolname = 'root'";
    let verifier = site.value(1, password);
    assert!(verifier.starts_with("SCRAM-SHA-256$"), "{verifier}");

    // All take the new secret while they run. The founder, which has the first name, then loses its disk.
    ["secret", "other"].iter().for_each(|file| fs::write(site.path(file), &new).unwrap());
    let founder = servers.iter().position(|server| server.said[0].contains("new cluster")).unwrap();
    let survivor = (founder + 1) % 3;
    drop(servers.remove(founder));
    fs::remove_dir_all(site.directory(founder)).unwrap();
    servers.push(site.start(founder, "secret", "off"));
    let again = site.init("60s", "second");
    assert!(again.code == 0 && again.out.contains("formed already"), "{again:?}");
    let members = "SELECT string_agg(node_id::text, ' ' ORDER BY node_id) FROM quorate.nodes";
    until(|| site.value(survivor, members) == "2 3 4");
    assert_eq!(site.value(survivor, password), verifier);
    site.wait_for_log(founder, "node 1 is replaced by node 4, which has joined under its name or address");

    fs::write(site.path("old"), &old).unwrap();
    let outdated = site.start(3, "old", "off");
    site.wait_for_log(3, "has another secret");
    drop(outdated);
    let token = run(["cluster", "token", "create", &site.directory(survivor)]).out;
    WatchedNode::start(site.directory(3).as_ref(), Some(token.trim())).until("as node 5");
}

#[test]
fn a_node_that_advertises_the_address_of_a_running_member_is_not_admitted() {
    let mut site = Site::new();
    // A list of one node. Only with IPv6 does a node that advertises loopback listen nowhere else.
    let address = UdpSocket::bind("[::1]:0").unwrap().local_addr().unwrap().to_string();
    site.addresses[..3].fill(address.clone());
    fs::write(site.path("secret"), "x".repeat(32)).unwrap();
    let mut member = site.start(0, "secret", "off");
    let formed = site.init("60s", "first");
    assert_eq!(formed.code, 0, "{formed:?}");
    drop(member.until("  data "));

    let _twin = site.start_with(3, "secret", &["--http-addr", "off", "--advertise", &address]);
    site.wait_for_log(3, "node 1 is still connected under the same name or address");
    assert_eq!(site.value(0, "SELECT count(*) FROM quorate.nodes"), "1");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_member_starts_without_its_secret_and_admits_others_once_it_is_back() {
    let mut site = Site::new();
    let address = site.addresses[0].clone();
    site.addresses[..3].fill(address);
    fs::write(site.path("secret"), "x".repeat(32)).unwrap();
    let mut member = site.start(0, "secret", "off");
    assert_eq!(site.init("60s", "first").code, 0);
    drop(member.until("  data "));
    assert_eq!(member.terminate(), 0);

    fs::rename(site.path("secret"), site.path("copy")).unwrap();
    let mut member = site.start(0, "secret", "off");
    drop(member.until("  data "));
    site.wait_for_log(0, "no new node can join through this one");
    let mut joiner = site.start(3, "copy", "off");
    site.wait_for_log(3, "its secret file cannot be used");

    fs::copy(site.path("copy"), site.path("secret")).unwrap();
    drop(joiner.until("node 2 of cluster"));
}

#[test]
fn a_short_secret_and_a_database_of_no_cluster_are_refused() {
    let site = Site::new();
    let start = || -> Ran {
        let flags = ["--sql-addr", "127.0.0.1:0", "--node-addr", &site.addresses[0], "--http-addr", "off"];
        site.command("secret").args(["start", &site.directory(0)]).args(flags).output().unwrap().into()
    };
    fs::write(site.path("secret"), "x".repeat(31)).unwrap();
    let short = start();
    assert!(short.code == 2 && short.err.contains("fewer than 32 characters"), "{short:?}");

    fs::write(site.path("secret"), "x".repeat(32)).unwrap();
    assert_eq!(site.value(0, "SELECT 1"), "1");
    let used = start();
    assert!(used.code == 11 && used.err.contains("in no cluster"), "{used:?}");
}
