//! SCRAM byte by byte: exchanges that are malformed, downgraded or replayed. Each proof is right for the messages that were sent,
//! so only the check under test can refuse it.

use super::raw::{message, startup};
use super::*;
use quorate::node::Network;
use quorate_function::encode::{base64_decode, base64_encode};
use quorate_pgclient::ByteStream;
use ring::{digest, hmac, pbkdf2};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use std::sync::Arc;
use tokio_rustls::TlsConnector;

const PLAIN: &str = "SCRAM-SHA-256";
const PLUS: &str = "SCRAM-SHA-256-PLUS";
const BOUND: &str = "p=tls-server-end-point,,";
const MALFORMED: &str = "08P01 malformed SCRAM message";
const NOT_BOUND: &str = "28000 SCRAM channel binding check failed";

/// A server with the role `ann`, whose password is `secret`.
async fn start() -> Server {
    let node = Node::start(NodeOptions::memory().with_network(Network::loopback())).await.unwrap();
    node.db().execute("CREATE ROLE ann LOGIN PASSWORD 'secret'", ()).await.unwrap();
    let options = ServerOptions::default().with_passwords();
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), options).await.unwrap();
    Server { node, listener }
}

/// A login of `ann`.
struct Login {
    stream: Box<dyn ByteStream>,
    /// Empty without TLS.
    certificate_hash: Vec<u8>,
    /// The client's first message without its GS2 header.
    client_first: String,
    server_first: String,
}

impl Login {
    async fn open(server: &Server, has_tls: bool) -> Login {
        let mut socket = TcpStream::connect(server.listener.local_addr()).await.unwrap();
        let (stream, certificate_hash): (Box<dyn ByteStream>, _) = if has_tls {
            socket.write_all(&[8_u32.to_be_bytes(), 80_877_103_u32.to_be_bytes()].concat()).await.unwrap();
            assert_eq!(socket.read_u8().await.unwrap(), b'S');
            let authority = server.node.gateway().cluster.authority().await.unwrap();
            let mut roots = RootCertStore::empty();
            roots.add(CertificateDer::from_pem_slice(authority.as_bytes()).unwrap()).unwrap();
            let builder = ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into());
            let builder = builder.with_safe_default_protocol_versions().unwrap();
            let connector = TlsConnector::from(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()));
            let secured = connector.connect("127.0.0.1".try_into().unwrap(), socket).await.unwrap();
            let hash = digest::digest(&digest::SHA256, &secured.get_ref().1.peer_certificates().unwrap()[0]);
            (Box::new(secured), hash.as_ref().to_vec())
        } else {
            (Box::new(socket), Vec::new())
        };
        let mut login = Login { stream, certificate_hash, client_first: String::new(), server_first: String::new() };
        let offered = login.ask(startup(b"user\0ann\0database\0postgres\0\0"), 10).await.unwrap();
        assert_eq!(offered, if has_tls { format!("{PLUS}\0{PLAIN}\0\0") } else { format!("{PLAIN}\0\0") });
        login
    }

    /// Sends bytes. The answer is an Authentication message of this kind, or the code and message of an error that ends the
    /// connection.
    async fn ask(&mut self, bytes: Vec<u8>, kind: u32) -> Result<String, String> {
        self.stream.write_all(&bytes).await.unwrap();
        self.stream.flush().await.unwrap();
        let tag = self.stream.read_u8().await.unwrap();
        let mut body = vec![0; self.stream.read_u32().await.unwrap() as usize - 4];
        self.stream.read_exact(&mut body).await.unwrap();
        if tag == b'R' {
            assert_eq!(body[..4], kind.to_be_bytes());
            return Ok(String::from_utf8(body.split_off(4)).unwrap());
        }
        assert!(tag == b'E' && self.stream.read_u8().await.is_err());
        let fields = String::from_utf8(body).unwrap();
        let field = |code| fields.split('\0').find_map(|field| field.strip_prefix(code)).unwrap();
        Err(format!("{} {}", field('C'), field('M')))
    }

    async fn begin(&mut self, mechanism: &str, first: &[u8]) -> Result<(), String> {
        let body = [mechanism.as_bytes(), &[0], &(first.len() as u32).to_be_bytes(), first].concat();
        self.server_first = self.ask(message(b'p', &body), 11).await?;
        self.client_first = String::from_utf8_lossy(first).split_once(",,").unwrap().1.to_owned();
        Ok(())
    }

    /// The value of an attribute of the server's first message.
    fn attribute(&self, name: &str) -> &str {
        self.server_first.split(',').find_map(|attribute| attribute.strip_prefix(name)).unwrap()
    }

    /// The client's final message without its proof.
    fn echo(&self, header: &str, certificate_hash: &[u8]) -> String {
        format!("c={},r={}", base64_encode(&[header.as_bytes(), certificate_hash].concat()), self.attribute("r="))
    }

    /// The client's proof and the server's signature, by RFC 5802.
    fn sign(&self, without_proof: &str) -> (Vec<u8>, Vec<u8>) {
        let mac = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes());
        let (salt, iterations) = (base64_decode(self.attribute("s=")).unwrap(), self.attribute("i=").parse().unwrap());
        let mut salted = [0; 32];
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, &salt, b"secret", &mut salted);
        let auth_message = format!("{},{},{without_proof}", self.client_first, self.server_first);
        let client_key = mac(&salted, "Client Key");
        let client_signature = mac(digest::digest(&digest::SHA256, client_key.as_ref()).as_ref(), &auth_message);
        let proof = client_key.as_ref().iter().zip(client_signature.as_ref()).map(|(one, other)| one ^ other);
        (proof.collect(), mac(mac(&salted, "Server Key").as_ref(), &auth_message).as_ref().to_vec())
    }

    fn with_proof(&self, without_proof: &str) -> String {
        format!("{without_proof},p={}", base64_encode(&self.sign(without_proof).0))
    }

    /// Sends the final message. If the server accepts it, its signature must be right.
    async fn finish(mut self, last: &str) -> Result<(), String> {
        let answer = self.ask(message(b'p', last.as_bytes()), 12).await?;
        assert_eq!(answer, format!("v={}", base64_encode(&self.sign(last.rsplit_once(",p=").unwrap().0).1)));
        self.ask(Vec::new(), 0).await.map(drop)
    }
}

/// A whole login that begins with this GS2 header, and ends with the message that `last` makes.
async fn log_in(server: &Server, has_tls: bool, header: &str, last: impl Fn(&Login) -> String) -> Result<(), String> {
    let mut login = Login::open(server, has_tls).await;
    login.begin(if header == BOUND { PLUS } else { PLAIN }, format!("{header}n=,r=abc").as_bytes()).await?;
    let last = last(&login);
    login.finish(&last).await
}

fn unbound(login: &Login) -> String {
    login.with_proof(&login.echo("n,,", &[]))
}

#[tokio::test]
async fn each_form_of_a_right_exchange_is_accepted() {
    let server = start().await;
    for (has_tls, header) in [(false, "n,,"), (false, "y,,"), (true, "n,,")] {
        log_in(&server, has_tls, header, |it| it.with_proof(&it.echo(header, &[]))).await.unwrap();
    }
    log_in(&server, true, BOUND, |it| it.with_proof(&it.echo(BOUND, &it.certificate_hash))).await.unwrap();

    // The name in the message and optional extensions are ignored.
    let mut login = Login::open(&server, false).await;
    login.begin(PLAIN, b"n,,n=root,r=a=b,x=1").await.unwrap();
    let own_nonce = login.attribute("r=").strip_prefix("a=b").unwrap();
    assert_eq!(base64_decode(own_nonce).unwrap().len(), 18);
    let last = login.with_proof(&(login.echo("n,,", &[]) + ",x=2"));
    login.finish(&last).await.unwrap();
    server.stop().await;
}

#[tokio::test]
async fn malformed_first_messages_are_refused() {
    let server = start().await;
    let messages: [&[u8]; 16] = [
        b"",
        b"n",
        b"n,,",
        b"x,,n=,r=abc",
        b"nn,,n=,r=abc",
        b"n,a=root,n=,r=abc",
        b"n,a=root,n=,r=abc,,n=,r=abc",
        b"n,,m=1,n=,r=abc",
        b"n,,n=,r=abc,m=1",
        b"n,,n=",
        b"n,,r=abc,n=",
        b"n,,n=,r=a c",
        b"n,,n=,r=abc,",
        b"n,,n=,r=abc,1=1",
        b"n,,n=\0,r=abc",
        b"n,,n=\xff,r=abc",
    ];
    for first in messages {
        let refused = Login::open(&server, false).await.begin(PLAIN, first).await;
        assert_eq!(refused.unwrap_err(), MALFORMED, "{}", first.escape_ascii());
    }
    // The header of a message that is too long is enough.
    let refused = Login::open(&server, false).await.ask([&b"p"[..], &10_001_u32.to_be_bytes()].concat(), 11).await;
    assert_eq!(refused.unwrap_err(), "08P01 invalid message length");
    server.stop().await;
}

#[tokio::test]
async fn channel_binding_cannot_be_downgraded() {
    let server = start().await;
    let unknown = "08P01 client selected an invalid SASL authentication mechanism";
    for (has_tls, mechanism, header, expected) in [
        (true, PLAIN, "y,,", "28000 SCRAM channel binding negotiation error"),
        (true, PLAIN, BOUND, MALFORMED),
        (true, PLUS, "n,,", MALFORMED),
        (true, PLUS, "y,,", MALFORMED),
        (true, PLUS, "p=tls-unique,,", MALFORMED),
        (true, "SCRAM-SHA-1", "n,,", unknown),
        (false, PLUS, BOUND, unknown),
        (false, PLAIN, BOUND, MALFORMED),
    ] {
        let first = format!("{header}n=,r=abc");
        let refused = Login::open(&server, has_tls).await.begin(mechanism, first.as_bytes()).await;
        assert_eq!(refused.unwrap_err(), expected, "{mechanism} {header}");
    }
    // The client has seen another certificate or none, or its header was changed on the way.
    for (header, echoed, hash) in
        [(BOUND, BOUND, &[7; 32][..]), (BOUND, BOUND, &[]), (BOUND, "n,,", &[]), ("n,,", "y,,", &[])]
    {
        let refused = log_in(&server, true, header, |it| it.with_proof(&it.echo(echoed, hash))).await;
        assert_eq!(refused.unwrap_err(), NOT_BOUND, "{header} {echoed}");
        // A success ends the delays after failures.
        log_in(&server, true, "n,,", unbound).await.unwrap();
    }
    server.stop().await;
}

#[tokio::test]
async fn malformed_and_replayed_final_messages_are_refused() {
    let server = start().await;
    let mut earlier = Login::open(&server, false).await;
    earlier.begin(PLAIN, b"n,,n=,r=abc").await.unwrap();
    let (replayed, earlier_proof) = (unbound(&earlier), earlier.sign(&earlier.echo("n,,", &[])).0);
    earlier.finish(&replayed).await.unwrap();

    let changed_proof = |it: &Login, change: fn(&mut Vec<u8>)| {
        let echo = it.echo("n,,", &[]);
        let mut proof = it.sign(&echo).0;
        change(&mut proof);
        format!("{echo},p={}", base64_encode(&proof))
    };
    let wrong = "28P01 password authentication failed for user \"ann\"";
    let cases: [(&dyn Fn(&Login) -> String, &str); 14] = [
        (&|_| String::new(), MALFORMED),
        (&|_| replayed.clone(), MALFORMED),
        (&|it| it.echo("n,,", &[]), MALFORMED),
        (&|it| it.with_proof("c=biws"), MALFORMED),
        (&|it| it.with_proof("c=biws,r=abc"), MALFORMED),
        (&|it| it.with_proof(&(it.echo("n,,", &[]) + "x")), MALFORMED),
        (&|it| it.with_proof(&(it.echo("n,,", &[]) + ",m=1")), MALFORMED),
        (&|it| it.with_proof(&unbound(it)), MALFORMED),
        (&|it| unbound(it) + ",x=1", MALFORMED),
        (&|it| unbound(it).replace(",p=", ",p= "), MALFORMED),
        (&|it| changed_proof(it, |proof| proof.truncate(31)), MALFORMED),
        (&|it| changed_proof(it, |proof| proof.push(0)), MALFORMED),
        (&|it| changed_proof(it, |proof| proof[31] ^= 1), wrong),
        (&|it| format!("{},p={}", it.echo("n,,", &[]), base64_encode(&earlier_proof)), wrong),
    ];
    for (number, (last, expected)) in cases.into_iter().enumerate() {
        assert_eq!(log_in(&server, false, "n,,", last).await.unwrap_err(), expected, "case {number}");
        log_in(&server, false, "n,,", unbound).await.unwrap();
    }
    server.stop().await;
}
