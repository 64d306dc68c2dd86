//! Mutated input where no login guards the server: the messages before it, the PROXY header, and the access rules.
//!
//! Each test plays a few fixed seeds. `FUZZ_SECONDS=600` plays fresh ones for that long, and a failure names its seed.

use super::admission::{connect_from, header_of, proxy_header};
use super::raw::{message, startup};
use super::secure::{authority, trusting, with_roles};
use super::*;
use quorate_exec::hba::{HbaConnection, HbaLogin, HbaRules};
use quorate_function::encode::base64_encode;
use quorate_net::Runtime;
use quorate_pgclient::ByteStream;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;
use std::net::IpAddr;
use tokio_postgres::tls::{MakeTlsConnect, TlsConnect};

const FIXED_SEEDS: u64 = 200;
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
const GSSENC_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 48];
const CANCEL_REQUEST: [u8; 16] = [0, 0, 0, 16, 4, 210, 22, 46, 0, 0, 0, 1, 0, 0, 0, 2];

fn seeds() -> Box<dyn Iterator<Item = u64>> {
    let Ok(seconds) = std::env::var("FUZZ_SECONDS") else { return Box::new(0..FIXED_SEEDS) };
    let runtime = Runtime::real();
    let end = runtime.now() + Duration::from_secs(seconds.parse().unwrap());
    Box::new((runtime.wall_clock_micros()..).take_while(move |_| runtime.now() < end))
}

/// Changes the bytes in a few places. The words, which `|` separates, are those that the parser looks for.
fn mutate(random: &mut StdRng, original: &[u8], words: &str) -> Vec<u8> {
    let words: Vec<&str> = words.split('|').collect();
    let mut bytes = original.to_vec();
    for _ in 0..random.random_range(1..=3) {
        let start = random.random_range(0..=bytes.len());
        let end = bytes.len().min(start + random.random_range(1..=8));
        let word = words.choose(random).unwrap().as_bytes();
        let (end, replacement) = match random.random_range(0..16) {
            0 => (bytes.len(), Vec::new()),
            1 => (start, word.repeat(random.random_range(2..3_000))),
            2..4 => (end, Vec::new()),
            4..6 => (end, (start..end).map(|_| random.random()).collect()),
            6..8 => (bytes.len().min(start + 1), vec![random.random()]),
            8 => {
                let length = [i32::MIN, -1, 0, 3, 4, 10_000, 10_001, i32::MAX].choose(random).unwrap();
                (bytes.len().min(start + 4), length.to_be_bytes().to_vec())
            }
            9..12 => (end, word.to_vec()),
            _ => (start, word.to_vec()),
        };
        bytes.splice(start..end, replacement);
    }
    bytes
}

/// The outcomes of a run by their kind, which show how deep the inputs got.
#[derive(Default)]
struct Outcomes(BTreeMap<String, u64>);

impl Outcomes {
    fn count(&mut self, kind: &str) {
        *self.0.entry(kind.to_owned()).or_default() += 1;
    }

    fn assert_seen(&self, kinds: &[&str]) {
        println!("{} inputs: {:?}", self.0.values().sum::<u64>(), self.0);
        assert!(kinds.iter().all(|kind| self.0.contains_key(*kind)), "not all of {kinds:?} were reached");
    }
}

/// The errors that this thread logs. A connection that panics shows only there.
struct ErrorLog {
    file: tempfile::NamedTempFile,
    _guard: tracing::subscriber::DefaultGuard,
}

impl ErrorLog {
    fn start() -> ErrorLog {
        let file = tempfile::NamedTempFile::new().unwrap();
        let builder = tracing_subscriber::fmt().with_max_level(tracing::Level::ERROR);
        let guard = tracing::subscriber::set_default(builder.with_writer(file.reopen().unwrap()).finish());
        ErrorLog { file, _guard: guard }
    }

    fn assert_empty(&self, seed: u64) {
        let text = std::fs::read_to_string(self.file.path()).unwrap();
        assert!(text.is_empty(), "seed {seed}, or the one before it: {text}");
    }
}

/// Sends the last bytes, and returns all that the server answers until it closes the connection.
async fn finish(mut stream: impl ByteStream, bytes: &[u8], seed: u64) -> String {
    // Errors are expected here: the server resets a connection that it closes before it has read all.
    let mut answer = Vec::new();
    let _ = stream.write_all(bytes).await;
    let _ = stream.shutdown().await;
    let ended = tokio::time::timeout(Duration::from_secs(30), stream.read_to_end(&mut answer)).await;
    assert!(ended.is_ok(), "seed {seed}: the server keeps a connection that its client has closed");
    let answer = String::from_utf8_lossy(&answer).into_owned();
    assert!(!answer.starts_with("R\0\0\0\x08\0\0\0\0") && !answer.ends_with("Z\0\0\0\x05I"), "seed {seed} logged in");
    assert_ne!(sqlstate(&answer), "XX000", "seed {seed}: {answer}");
    answer
}

fn sqlstate(answer: &str) -> &str {
    answer.split_once("VFATAL\0C").and_then(|(_, rest)| rest.get(..5)).unwrap_or("closed")
}

/// Sends a valid message, and returns the text in the server's authentication request.
async fn exchange(stream: &mut impl ByteStream, bytes: &[u8]) -> String {
    stream.write_all(bytes).await.unwrap();
    stream.flush().await.unwrap();
    assert_eq!(stream.read_u8().await.unwrap(), b'R');
    let mut body = vec![0; stream.read_u32().await.unwrap() as usize - 4];
    stream.read_exact(&mut body).await.unwrap();
    String::from_utf8(body.split_off(4)).unwrap()
}

const LOGIN_WORDS: &str = "\0|,|=|=2C|\\| |\n|é|-c |--|user\0|database\0|options\0|replication\0|_pq_.|\
    -PLUS|p=|y,|m=|a=|p=tls-server-end-point|n,,|c=|r=|session_authorization";

/// Plays a valid login up to one message, and returns that one mutated: its content, or else its frame too.
async fn mutated_step(random: &mut StdRng, stream: &mut impl ByteStream) -> Vec<u8> {
    let step = random.random_range(0..8);
    let mut mutated = |content: &[u8], frame: &dyn Fn(&[u8]) -> Vec<u8>| match random.random_range(0..3) {
        0 => mutate(random, &frame(content), LOGIN_WORDS),
        _ => frame(&mutate(random, content, LOGIN_WORDS)),
    };
    let parameters = b"user\0ann\0database\0postgres\0options\0-c a.b=c\\ d --e-f=g\0replication\0off\0\0";
    match step {
        0 => return mutated(&[&GSSENC_REQUEST[..], &CANCEL_REQUEST].concat(), &<[u8]>::to_vec),
        1 => return mutated(&[&SSL_REQUEST[..], &[22, 3, 1, 0, 4, 1, 0, 0, 0]].concat(), &<[u8]>::to_vec),
        2 | 3 => return mutated(parameters, &startup),
        _ => exchange(stream, &startup(parameters)).await,
    };
    let initial =
        |first: &[u8]| message(b'p', &[b"SCRAM-SHA-256\0", &(first.len() as u32).to_be_bytes()[..], first].concat());
    let challenge = match step {
        4 | 5 => return mutated(b"n,,n=,r=abc", &initial),
        _ => exchange(stream, &initial(b"n,,n=,r=abc")).await,
    };
    let nonce = challenge.split(',').next().unwrap();
    let last = |proof: &[u8]| format!("c=biws,{nonce},p={}", base64_encode(proof)).into_bytes();
    match step {
        6 => mutated(&last(&[0; 32]), &|content| message(b'p', content)),
        // Only a proof of 32 bytes is compared with the verifier.
        _ => mutated(&[0; 40], &|proof| message(b'p', &last(&proof[..proof.len().min(32)]))),
    }
}

#[tokio::test]
async fn messages_before_the_login() {
    let log = ErrorLog::start();
    let server = with_roles(ServerOptions::default()).await;
    let mut tls = trusting(&authority(&server).await, &[]);
    let mut outcomes = Outcomes::default();
    for seed in seeds() {
        let mut random = StdRng::seed_from_u64(seed);
        let mut socket = connect_from(random.random_range(1..255), server.listener.local_addr()).await;
        socket.set_nodelay(true).unwrap();
        let mut stream: Box<dyn ByteStream> = if random.random_ratio(1, 8) {
            socket.write_all(&SSL_REQUEST).await.unwrap();
            assert_eq!(socket.read_u8().await.unwrap(), b'S');
            let connector = MakeTlsConnect::<TcpStream>::make_tls_connect(&mut tls, "127.0.0.1").unwrap();
            Box::new(connector.connect(socket).await.unwrap())
        } else {
            Box::new(socket)
        };
        let bytes = mutated_step(&mut random, &mut stream).await;
        outcomes.count(sqlstate(&finish(stream, &bytes, seed).await));
        log.assert_empty(seed);
    }
    outcomes.assert_seen(&["08P01", "28P01", "closed"]);
    server.stop().await;
}

/// The client that a header names, by the protocol's specification, and the bytes after the header.
fn decode_header(bytes: &[u8], balancer: IpAddr) -> Option<(IpAddr, &[u8])> {
    let ([command, family, high, low], rest) = bytes.strip_prefix(b"\r\n\r\n\0\r\nQUIT\n")?.split_first_chunk()?;
    let (content, after) = rest.split_at_checked(u16::from_be_bytes([*high, *low]).into())?;
    let client = match (command, family) {
        (0x20, _) => balancer,
        (0x21, 0x11) => IpAddr::from(*content.get(..12)?.first_chunk::<4>()?),
        (0x21, 0x21) => IpAddr::from(*content.get(..36)?.first_chunk::<16>()?),
        _ => return None,
    };
    Some((client.to_canonical(), after))
}

#[tokio::test]
async fn proxy_headers() {
    let log = ErrorLog::start();
    let server = with_roles(ServerOptions::default().with_proxy(([127, 0, 0, 1], 0).into(), ["127.0.0.0/24"])).await;
    let headers = [header_of([192, 0, 2, 7]), proxy_header(0x21, 0x21, &[7; 50]), proxy_header(0x20, 0, &[0; 9])];
    let login = startup(b"user\0ann\0\0");
    let mut outcomes = Outcomes::default();
    for seed in seeds() {
        let mut random = StdRng::seed_from_u64(seed);
        let header = headers.choose(&mut random).unwrap();
        let words = "\0|\r\n| |!|\x11|\x12|1|\x0c|$|PROXY TCP4 ";
        let header = if random.random() {
            mutate(&mut random, header, words)
        } else {
            proxy_header(header[12], header[13], &mutate(&mut random, &header[16..], words))
        };
        let bytes = [header, login.clone()].concat();
        let host = random.random_range(1..255);
        let answer = finish(connect_from(host, server.listener.proxy_addr().unwrap()).await, &bytes, seed).await;

        // The refusal of plain text shows which address the server has understood.
        let understood = answer.split_once("need TLS: host \"").and_then(|(_, rest)| rest.split('"').next());
        let decoded = decode_header(&bytes, [127, 0, 0, host].into()).filter(|(_, after)| after.starts_with(&login));
        assert_eq!(understood, decoded.map(|(client, _)| client.to_string()).as_deref(), "seed {seed}");
        outcomes.count(sqlstate(&answer));
        log.assert_empty(seed);
    }
    outcomes.assert_seen(&["08P01", "28000"]);
    server.stop().await;
}

const RULES: [&str; 4] = [
    "host all all 10.0.0.0/8 scram-sha-256",
    "# clerks\r\nhostssl shop,sameuser +clerks,\"a\"\"b\" 10.1.0.0 255.255.0.0 cert # by mask\r\n",
    "hostnossl \"all\" ann \\\n fe80::/10 reject\nhost all all all scram-sha-256\n",
    "hostssl all ann, bob ::ffff:10.1.0.0/112 scram-sha-256 clientcert=verify-full\n",
];
const RULE_WORDS: &str = " |\t|\n|\r|\\|\\\n|\"|#|,|+|@|/|.|:|=|0|128|33|-1|é|\u{feff}|all|trust|host|cert|reject";

#[test]
fn access_rules() {
    let connection = HbaConnection { address: [10, 1, 2, 3].into(), uses_tls: true, certificate_name: None };
    let groups = ["ann", "clerks"].map(str::to_owned).into();
    let login = HbaLogin { connection: &connection, role: "ann", database: "shop", groups: &groups };
    let decide = |rules: &HbaRules| rules.authorize(login).map_err(|error| error.message().to_owned());
    let mut outcomes = Outcomes::default();
    for seed in seeds() {
        let mut random = StdRng::seed_from_u64(seed);
        let original = RULES.choose(&mut random).unwrap();
        let text = String::from_utf8_lossy(&mutate(&mut random, original.as_bytes(), RULE_WORDS)).into_owned();
        let parsed = std::panic::catch_unwind(|| HbaRules::parse(&text)).unwrap_or_else(|_| panic!("seed {seed}"));
        match parsed {
            // A rule that is added at the end changes no decision of an earlier one.
            Ok(rules) => {
                let decision = decide(&rules);
                let longer = HbaRules::parse(&format!("{text}\n\nhost all all all reject"));
                assert_eq!(decide(&longer.unwrap()).ok(), decision.clone().ok(), "seed {seed}: {text:?}");
                outcomes.count(if decision.is_ok() { "admits" } else { "refuses" });
            }
            Err(error) if error.message().contains("no entries") => outcomes.count("empty"),
            // Any other error names a line of the text.
            Err(error) => {
                let rest = error.message().split_once("line ").map_or("", |(_, rest)| rest);
                let line = rest.split(|it: char| !it.is_ascii_digit()).next().and_then(|it| it.parse().ok());
                assert!(line.is_some_and(|line| (1..=text.lines().count()).contains(&line)), "seed {seed}: {error}");
                outcomes.count("invalid");
            }
        }
    }
    outcomes.assert_seen(&["admits", "refuses", "invalid"]);
}
