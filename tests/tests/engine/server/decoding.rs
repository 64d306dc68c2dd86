//! The bodies of a client's messages: sound ones, damaged ones, and arbitrary bytes.

use super::raw::{Raw, SYNC, message, query, run, startup};
use super::*;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// The answer to messages and a Sync.
async fn ask(raw: &mut Raw, messages: &[Vec<u8>]) -> String {
    raw.send([&messages.concat()[..], &SYNC].concat()).await;
    raw.until(b'Z').await
}

#[tokio::test]
async fn reads_a_startup_message() {
    let server = Server::start().await;
    for sql in ["CREATE USER ann", "CREATE DATABASE ann"] {
        server.node.db().batch(sql).await.unwrap();
    }
    let mut raw = Raw::open(&server).await;
    raw.send(startup(b"user\0ann\0application_name\0psql\0options\0-c my.a=b\\ c --lock-timeout=7s\0\0")).await;
    assert!(raw.until(b'Z').await.starts_with("R K S("));
    let settings = "current_setting('application_name'), current_setting('my.a'), current_setting('lock_timeout')";
    raw.send(query(&format!("SELECT current_user, current_database(), {settings}"))).await;
    assert_eq!(raw.until(b'Z').await, "T D(ann,ann,psql,b c,7s) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn refuses_what_it_does_not_speak() {
    let server = Server::start().await;
    for (packet, expected) in [
        (b"\0\0\0\x09\0\x02\0\0\0".to_vec(), "E(0A000 unsupported frontend protocol 2.0: server supports 3.0 to 3.0)"),
        (startup(b"\0"), "E(28000 no PostgreSQL user name specified in startup packet)"),
        (startup(b"user\0a\0replication\0true\0\0"), "E(0A000 physical replication is not supported)"),
        (startup(b"user\0a"), "E(08P01 invalid string in message)"),
    ] {
        let mut raw = Raw::open(&server).await;
        raw.send(packet).await;
        assert_eq!(raw.until(b'Z').await, expected);
    }
    server.stop().await;
}

#[tokio::test]
async fn bind_borrows_its_parts() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let parse = message(b'P', b"s\0SELECT $1::int2, $1::int2, $2::text IS NULL\0\0\0");
    // One format for both parameters, the second of which is NULL, and a format for each column.
    let bind = message(b'B', b"p\0s\0\0\x01\0\x01\0\x02\0\0\0\x02\0\x07\xff\xff\xff\xff\0\x03\0\0\0\x01\0\0");
    let execute = message(b'E', b"p\0\0\0\0\0");
    assert_eq!(ask(&mut raw, &[parse, bind, execute]).await, "1 2 D(7,\0\x07,t) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn texts_of_a_bind_are_translated_and_binary_values_are_not() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    raw.send(query("SET client_encoding = LATIN1")).await;
    raw.until(b'Z').await;
    let parse = message(b'P', b"s\0SELECT ascii($1::text), encode($2::bytea, 'hex'), $3::text IS NULL\0\0\0");
    let bind = message(b'B', b"p\0s\0\0\x03\0\0\0\x01\0\0\0\x03\0\0\0\x01\xe9\0\0\0\x01\xe9\xff\xff\xff\xff\0\0");
    let execute = message(b'E', b"p\0\0\0\0\0");
    assert_eq!(ask(&mut raw, &[parse, bind, execute]).await, "1 2 D(233,e9,t) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn blank_texts_hold_no_statement() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    for blank in ["", " ;\n; ", "-- x", "-- x\n;", "/* a /* b */ c */ ;"] {
        assert_eq!(ask(&mut raw, &[run(blank, 0)]).await, "1 2 n I Z(I)", "{blank:?}");
    }
    for text in ["select", "-- x\nselect", "-- x\rselect", "/* a */ select"] {
        assert_eq!(ask(&mut raw, &[run(text, 0)]).await, "1 2 T D() C(SELECT 1) Z(I)", "{text:?}");
    }
    for text in ["/* a", "-", "é"] {
        assert!(ask(&mut raw, &[run(text, 0)]).await.starts_with("E(42601 "), "{text:?}");
    }
    server.stop().await;
}

#[tokio::test]
async fn names_are_unique_but_for_the_unnamed() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let parses = ["", "", "a", "a"].map(|name| message(b'P', format!("{name}\0\0\0\0").as_bytes()));
    assert_eq!(ask(&mut raw, &parses).await, "1 1 1 E(42P05 prepared statement \"a\" already exists) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn damage_is_told() {
    let server = Server::start().await;
    for (damaged, expected) in [
        (message(b'Q', b"a\xff\0"), "E(22021 invalid byte sequence for encoding \"UTF8\": 0xff)"),
        (message(b'Q', b"a"), "E(08P01 invalid string in message)"),
        (message(b'Q', b"a\0b"), "E(08P01 invalid message format)"),
        (message(b'P', b"\0\0\xff\xff"), "E(08P01 insufficient data left in message)"),
        (message(b'D', b"X\0"), "E(08P01 invalid message subtype 88)"),
    ] {
        let mut raw = Raw::connect(&server).await;
        raw.send(damaged).await;
        assert_eq!(raw.until(b'E').await, expected);
    }
    server.stop().await;
}

/// Half of the bytes are zero, so that strings end and counts are small.
fn arbitrary_body(rng: &mut StdRng) -> Vec<u8> {
    let length = if rng.random() { rng.random_range(0..12) } else { rng.random_range(0..100) };
    (0..length).map(|_| if rng.random() { 0 } else { rng.random() }).collect()
}

/// A connection that panics is closed without a word.
#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn arbitrary_bodies_never_panic() {
    let (server, guarded) = (Server::start().await, Server::with(ServerOptions::default().with_passwords()).await);
    let mut rng = StdRng::seed_from_u64(1);
    let is_refused = |told: &str| ["E(08P01 ", "E(22021 ", "E(22023 "].iter().any(|error| told.starts_with(error));
    for body in std::iter::repeat_with(|| arbitrary_body(&mut rng)).take(256) {
        let is_terminated = body.last() == Some(&0);
        for (kind, may_be_sound) in [
            (b'Q', is_terminated),
            (b'P', body.len() >= 4),
            (b'B', body.len() >= 8),
            (b'D', body.len() >= 2),
            (b'E', body.len() >= 5),
            (b'F', body.len() >= 10),
        ] {
            let told = ask(&mut Raw::connect(&server).await, &[message(kind, &body)]).await;
            assert!(is_refused(&told) || may_be_sound && told.ends_with("Z(I)"), "{kind} {body:?}: {told}");
        }

        let mut raw = Raw::open(&server).await;
        raw.send(startup(&body)).await;
        let told = raw.until(b'Z').await;
        assert!(is_refused(&told) || is_terminated && told.starts_with("E("), "startup {body:?}: {told}");

        let mut raw = Raw::open(&guarded).await;
        raw.send(startup(b"user\0root\0database\0postgres\0\0")).await;
        assert_eq!(raw.until(b'R').await, "R");
        raw.send(message(b'p', &body)).await;
        let told = raw.until(b'Z').await;
        assert!(is_refused(&told), "SASL {body:?}: {told}");
    }
    server.stop().await;
    guarded.stop().await;
}
