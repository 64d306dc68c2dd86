//! The client against a server whose answers are given as bytes.

use super::*;
use async_trait::async_trait;
use quorate_net::Runtime;
use std::io;
use std::sync::Mutex;
use std::time::Duration;
use tokio::io::{AsyncWriteExt, DuplexStream};

/// Hands out one stream, for the host `up`.
struct Once(Mutex<Option<DuplexStream>>);

#[async_trait]
impl SocketDialer for Once {
    async fn dial(&self, host: &str, _: u16) -> io::Result<Box<dyn ByteStream>> {
        let stream = self.0.lock().unwrap().take_if(|_| host == "up").ok_or(io::ErrorKind::ConnectionRefused)?;
        Ok(Box::new(stream))
    }
}

fn messages(all: &[(u8, &[u8])]) -> Vec<u8> {
    all.iter().flat_map(|&(tag, body)| [&[tag][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()).collect()
}

async fn connected(answers: &[(u8, &[u8])]) -> (Client, DuplexStream) {
    let (near, mut far) = tokio::io::duplex(1 << 16);
    let greeting = messages(&[(b'R', b"\0\0\0\0"), (b'S', b"server_version\x0018beta1\0"), (b'Z', b"I")]);
    far.write_all(&[greeting, messages(answers)].concat()).await.unwrap();
    let config = Config::parse("host=down,up sslmode=disable", ConnectionDefaults::POSTGRES, None).unwrap();
    let client = config.with_max_message(100).connect(&Once(Mutex::new(Some(near))), &Runtime::seeded(1)).await;
    (client.unwrap(), far)
}

#[tokio::test]
async fn a_refusal_leaves_the_session_usable_and_a_shutdown_does_not() {
    let (mut client, _server) = connected(&[
        (b'E', b"SERROR\0C42P01\0Mno table\0Hmake it\0\0"),
        (b'Z', b"I"),
        (b'D', b"\0\x01\0\0\0\x011"),
        (b'Z', b"I"),
        (b'E', b"SSCHWERWIEGEND\0VFATAL\0C57P01\0Mshutdown\0\0"),
    ])
    .await;
    assert_eq!((client.server_address(), client.server_version()), ("up:5432", 18));
    let error = client.query("a").await.unwrap_err();
    assert_eq!((error.kind, &*error.sqlstate, error.hint.as_deref()), (ErrorKind::Refused, "42P01", Some("make it")));
    assert_eq!(client.query("b").await.unwrap(), [[Some("1".to_owned())]]);
    assert!(client.query("c").await.unwrap_err().is_connection_lost());
    assert!(client.query("d").await.unwrap_err().is_connection_lost());
}

#[tokio::test]
async fn a_dropped_receive_loses_nothing() {
    let (mut client, mut server) = connected(&[(b'W', b"\0\0\0")]).await;
    client.copy_both("START_REPLICATION").await.unwrap();
    let rest = messages(&[(b'd', b"one"), (b'd', b"two"), (b'c', b""), (b'C', b"COPY 0\0"), (b'Z', b"I")]);
    server.write_all(&rest[..6]).await.unwrap();
    assert!(Runtime::seeded(1).timeout(Duration::from_millis(1), client.receive()).await.is_none());
    assert_eq!(client.receive_buffered(), None);
    server.write_all(&rest[6..]).await.unwrap();
    assert_eq!(client.receive().await.unwrap().unwrap(), "one");
    assert_eq!(client.receive_buffered().unwrap(), "two");
    assert_eq!(client.receive_buffered(), None);
    assert_eq!(client.receive().await.unwrap(), None);
}

#[tokio::test]
async fn a_message_above_the_limit_is_refused() {
    let (mut client, _server) = connected(&[(b'H', b"\0\0\0"), (b'd', &[0; 200])]).await;
    client.copy_out("COPY").await.unwrap();
    assert_eq!(client.receive().await.unwrap_err().kind, ErrorKind::TooLarge);
}

#[test]
fn a_string_that_stands_alone_names_no_file_of_secrets() {
    let parse = |text| Config::parse(text, ConnectionDefaults::POSTGRES, None);
    let config = parse("postgresql://ann:5432@a:1,[::1]").unwrap();
    assert_eq!((&*config.describe(), config.database()), ("a:1,[::1]:5432", "ann"));
    assert_eq!(config.password_for_address("a:1").as_deref(), Some(&b"5432"[..]));
    assert!(parse("service=shop").is_err() && parse("passfile=/etc/passwords").is_err());
}

#[tokio::test]
async fn an_exchange_skips_the_answer_to_one_that_was_given_up() {
    let (mut client, mut server) = connected(&[(b'D', b"old")]).await;
    let (sync, mut rows) = (messages(&[(b'S', b"")]), Vec::new());
    let mut read = |frame: Frame| {
        rows.push(frame.body.rest());
        Ok(())
    };
    assert!(Runtime::seeded(1).timeout(Duration::from_millis(10), client.exchange(&sync, &mut read)).await.is_none());
    let late = messages(&[(b'D', b"late"), (b'E', b"SERROR\0C40001\0\0"), (b'Z', b"I"), (b'D', b"new"), (b'Z', b"I")]);
    server.write_all(&late).await.unwrap();
    client.exchange(&sync, &mut read).await.unwrap();
    assert_eq!(rows, ["old", "new"]);
    drop(server);
    for _ in 0..2 {
        assert!(client.exchange(&sync, &mut |_| Ok(())).await.unwrap_err().is_connection_lost());
    }
}
