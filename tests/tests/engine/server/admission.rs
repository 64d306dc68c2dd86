//! The way to a login: the port for load balancers, and crowds of clients without the password.

use super::raw::{message, startup};
use super::secure::{authority, trusting, with_roles};
use super::*;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use quorate::server::raise_file_limit;
use quorate_tests::has_prerequisite;
use std::net::{Ipv6Addr, SocketAddr};
use tokio::net::TcpSocket;
use tokio_postgres::Config;
use tokio_postgres::config::SslMode;
use tokio_postgres::tls::MakeTlsConnect;

/// A connection whose source is 127.0.0.`host`.
pub(super) async fn connect_from(host: u8, to: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, host], 0).into()).unwrap();
    socket.connect(to).await.unwrap()
}

/// A header of the PROXY protocol with this command, family and content.
pub(super) fn proxy_header(command: u8, family: u8, rest: &[u8]) -> Vec<u8> {
    [&b"\r\n\r\n\0\r\nQUIT\n"[..], &[command, family], &(rest.len() as u16).to_be_bytes(), rest].concat()
}

/// The header for a client at this address and port 4711.
pub(super) fn header_of(client: [u8; 4]) -> Vec<u8> {
    proxy_header(0x21, 0x11, &[&client[..], &[10, 0, 0, 1, 0x12, 0x67, 0, 1]].concat())
}

/// A server whose balancers are 127.0.0.8 to 127.0.0.11.
async fn behind_balancers() -> Server {
    with_roles(ServerOptions::default().with_proxy(([127, 0, 0, 1], 0).into(), ["127.0.0.8/30"])).await
}

/// Logs in over an open connection, and returns the client's address and port as the server knows them.
async fn log_in(server: &Server, stream: TcpStream, login: &str, mode: SslMode) -> Result<String, (String, String)> {
    let mut config: Config = format!("dbname=postgres {login}").parse().unwrap();
    let tls = MakeTlsConnect::<TcpStream>::make_tls_connect(&mut trusting(&authority(server).await, &[]), "127.0.0.1");
    let connected = config.ssl_mode(mode).connect_raw(stream, tls.unwrap()).await;
    let (client, connection) = connected.map_err(|error| told(&error))?;
    tokio::spawn(connection);
    let row = client.query_one("SELECT host(inet_client_addr()) || ' ' || inet_client_port()", &[]).await;
    Ok(row.unwrap().get(0))
}

async fn through_balancer(server: &Server, header: &[u8]) -> TcpStream {
    let mut stream = connect_from(9, server.listener.proxy_addr().unwrap()).await;
    stream.write_all(header).await.unwrap();
    stream
}

/// The text of the error with which the server answers.
async fn refusal(mut stream: TcpStream) -> String {
    assert_eq!(stream.read_u8().await.unwrap(), b'E');
    let mut body = vec![0; stream.read_u32().await.unwrap() as usize - 4];
    stream.read_exact(&mut body).await.unwrap();
    String::from_utf8(body).unwrap()
}

const ANN: &str = "user=ann password=secret";

#[tokio::test]
async fn a_balancer_names_the_address_of_its_client() {
    let server = behind_balancers().await;
    let ipv6 = |client: &str, extensions: &[u8]| {
        let client = client.parse::<Ipv6Addr>().unwrap().octets();
        proxy_header(0x21, 0x21, &[&client[..], &[0; 16], &[0x12, 0x67, 0, 1], extensions].concat())
    };
    for (header, expected) in [
        (header_of([192, 0, 2, 7]), "192.0.2.7 4711"),
        (ipv6("2001:db8::7", &[]), "2001:db8::7 4711"),
        (ipv6("::ffff:192.0.2.7", &[4; 60_000]), "192.0.2.7 4711"),
        (proxy_header(0x20, 0, &[]), "127.0.0.9 "),
    ] {
        let seen = log_in(&server, through_balancer(&server, &header).await, ANN, SslMode::Require).await.unwrap();
        assert!(seen.starts_with(expected), "{seen}");
    }
    server.stop().await;
}

#[tokio::test]
async fn only_listed_balancers_send_a_header_and_they_must() {
    let server = behind_balancers().await;
    let unlisted = connect_from(12, server.listener.proxy_addr().unwrap()).await;
    assert!(refusal(unlisted).await.contains("host \"127.0.0.12\" is not listed"));
    let ssl_request = [8_u32.to_be_bytes(), 80_877_103_u32.to_be_bytes()].concat();
    for (bytes, expected) in [
        (ssl_request, "needs a header of the PROXY protocol"),
        (b"PROXY TCP4 192.0.2.7 10.0.0.1 1 1\r\n".to_vec(), "needs a header of the PROXY protocol"),
        (proxy_header(0x21, 0x11, &[1; 11]), "names no client"),
        (proxy_header(0x21, 0x31, &[1; 216]), "names no client"),
        (proxy_header(0x22, 0x11, &[1; 12]), "names no client"),
    ] {
        let told = refusal(through_balancer(&server, &bytes).await).await;
        assert!(told.contains(expected), "{told}");
    }
    // The direct port takes no header, even from a balancer.
    let mut direct = connect_from(9, server.listener.local_addr()).await;
    direct.write_all(&header_of([192, 0, 2, 7])).await.unwrap();
    assert!(refusal(direct).await.contains("invalid message length"));
    server.stop().await;
}

#[tokio::test]
async fn a_header_that_names_loopback_gains_neither_trust_nor_plain_text() {
    let first = behind_balancers().await;
    let mut options = ServerOptions::default().with_proxy(([127, 0, 0, 1], 0).into(), ["127.0.0.9"]);
    options.trust_loopback = true;
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), first.node.gateway(), options).await.unwrap();
    let server = Server { node: first.node.clone(), listener };
    server.connect().await;
    for header in [header_of([127, 0, 0, 1]), proxy_header(0x20, 0, &[])] {
        let plain = log_in(&server, through_balancer(&server, &header).await, ANN, SslMode::Disable).await;
        assert!(plain.unwrap_err().1.contains("need TLS"));
        let stream = through_balancer(&server, &header).await;
        assert_eq!(log_in(&server, stream, "user=root password=x", SslMode::Require).await.unwrap_err().0, "28P01");
    }
    server.listener.shutdown(Duration::ZERO).await;
    first.stop().await;
}

#[tokio::test]
async fn the_access_rules_see_the_address_in_the_header_even_where_loopback_is_trusted() {
    let mut options = ServerOptions::default().with_proxy(([127, 0, 0, 1], 0).into(), ["127.0.0.8/30"]);
    options.trust_loopback = true;
    let node = with_roles(ServerOptions::default()).await.node;
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), options).await.unwrap();
    let server = Server { node, listener };
    let rules = "SELECT quorate.set_hba_rules('host all ann 10.1.0.0/16 scram-sha-256')";
    server.node.db().batch(rules).await.unwrap();
    for (client, expected) in [([10, 1, 2, 3], None), ([10, 2, 2, 3], Some("28000")), ([127, 0, 0, 1], Some("28000"))] {
        let stream = through_balancer(&server, &header_of(client)).await;
        let refusal = log_in(&server, stream, "user=ann password=secret", SslMode::Require).await.err();
        assert_eq!(refusal.as_ref().map(|(code, _)| code.as_str()), expected, "{client:?}");
    }
    server.stop().await;
}

#[tokio::test]
async fn a_listener_says_what_is_wrong_with_its_balancers() {
    let server = behind_balancers().await;
    let cases: [(&[&str], &str); 3] =
        [(&[], "no load balancer may connect"), (&["db"], "\"db\""), (&["10.0.0.0/33"], "10.0.0.0/33")];
    for (balancers, expected) in cases {
        let options = ServerOptions::default().with_proxy(([127, 0, 0, 1], 0).into(), balancers.iter().copied());
        let error = Listener::bind(([127, 0, 0, 1], 0).into(), server.node.gateway(), options).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
    server.stop().await;
}

/// Sends a wrong proof for `ann` from 127.0.0.`host`, and returns the server's refusal.
async fn guess(server: &Server, host: u8) -> String {
    let mut stream = connect_from(host, server.listener.local_addr()).await;
    let initial = message(b'p', b"SCRAM-SHA-256\0\0\0\0\x0bn,,n=,r=abc");
    let bytes = [startup(b"user\0ann\0\0"), initial, message(b'p', b"c=biws,r=abc,p=AAAA")];
    stream.write_all(&bytes.concat()).await.unwrap();
    let mut answer = Vec::new();
    // The server resets a connection that it closes before it has read all.
    let _ = stream.read_to_end(&mut answer).await;
    String::from_utf8_lossy(&answer).into_owned()
}

/// More clients than a listener has places for logins. Returns `None` if the process may not open their sockets.
fn crowd_size() -> Option<usize> {
    has_prerequisite("a high limit on open files", raise_file_limit() > 5_000).then_some(1_100)
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_crowd_in_the_throttle_gives_up_its_places() {
    let Some(crowd) = crowd_size() else { return };
    let server = with_roles(ServerOptions::default()).await;
    let mut guesses: FuturesUnordered<_> = (0..crowd).map(|_| guess(&server, 2)).collect();
    let is_evicted = |answer: String| std::future::ready(answer.contains("too many clients are logging in"));
    assert!(guesses.by_ref().any(is_evicted).await, "no guess gave up its place");
    let stream = connect_from(1, server.listener.local_addr()).await;
    log_in(&server, stream, ANN, SslMode::Disable).await.unwrap();
    drop(guesses);
    server.stop().await;
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn silent_clients_do_not_keep_others_out() {
    let Some(crowd) = crowd_size() else { return };
    let options = ServerOptions::default().with_startup_timeout(Duration::from_hours(1));
    let server = with_roles(options).await;
    let address = server.listener.local_addr();
    // First a crowd from one address, then a few clients from each of many.
    for hosts in [vec![2; crowd], (2..102).cycle().take(crowd).collect()] {
        let _silent = join_all(hosts.into_iter().map(|host| connect_from(host, address))).await;
        log_in(&server, connect_from(1, address).await, ANN, SslMode::Disable).await.unwrap();
    }
    server.stop().await;
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn the_right_password_gets_in_beside_32_wrong_ones() {
    let server = with_roles(ServerOptions::default()).await;
    let wrong = join_all((0..32).map(|_| async {
        loop {
            guess(&server, 1).await;
        }
    }));
    let right = async {
        for _ in 0..3 {
            let stream = connect_from(1, server.listener.local_addr()).await;
            assert!(log_in(&server, stream, ANN, SslMode::Disable).await.is_ok());
        }
    };
    tokio::select! {
        biased;
        _ = wrong => unreachable!("the wrong clients never stop"),
        () = right => {}
    }
    server.stop().await;
}
