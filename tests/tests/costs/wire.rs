//! A client of the PostgreSQL protocol that allocates nothing once its buffers have grown, so that counts are the server's.
//!
//! The client polls its socket: a runtime that waited for one would move its paused clock to the next timer.

use bytes::BytesMut;
use postgres_protocol::IsNull;
use postgres_protocol::message::frontend;
use std::fmt::Write as _;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// Turns of the scheduler after which the server is taken to wait for a timer.
const MAX_IDLE_TURNS: u32 = 200;

pub struct Wire {
    socket: TcpStream,
    request: BytesMut,
    answer: Vec<u8>,
}

impl Wire {
    pub async fn connect(address: SocketAddr) -> Wire {
        let socket = TcpStream::connect(address).unwrap();
        socket.set_nodelay(true).unwrap();
        socket.set_nonblocking(true).unwrap();
        let mut wire = Wire { socket, request: BytesMut::with_capacity(1 << 10), answer: vec![0; 64 << 10] };
        frontend::startup_message([("user", "root"), ("database", "postgres")], &mut wire.request).unwrap();
        wire.exchange().await;
        wire
    }

    /// Runs a text by the simple protocol; returns the number of rows that came.
    pub async fn query(&mut self, sql: &str) -> usize {
        frontend::query(sql, &mut self.request).unwrap();
        self.exchange().await
    }

    /// Prepares a statement under a name.
    pub async fn prepare(&mut self, name: &str, sql: &str) {
        frontend::parse(name, sql, [], &mut self.request).unwrap();
        frontend::sync(&mut self.request);
        self.exchange().await;
    }

    /// Runs a prepared statement with values in text format, as pgbench does; returns the number of rows that came.
    pub async fn execute(&mut self, name: &str, values: &[i64]) -> usize {
        let as_text = |value: &i64, buffer: &mut BytesMut| {
            write!(buffer, "{value}").unwrap();
            Ok(IsNull::No)
        };
        assert!(frontend::bind("", name, [], values, as_text, [], &mut self.request).is_ok());
        frontend::describe(b'P', "", &mut self.request).unwrap();
        frontend::execute("", 0, &mut self.request).unwrap();
        frontend::sync(&mut self.request);
        self.exchange().await
    }

    /// Sends the request, and reads up to ReadyForQuery.
    async fn exchange(&mut self) -> usize {
        self.socket.write_all(&self.request).unwrap();
        self.request.clear();
        let (mut start, mut end, mut rows) = (0, 0, 0);
        loop {
            end += self.receive(end).await;
            while let Some((kind, body)) = first_message(&self.answer[start..end]) {
                match kind {
                    b'Z' => return rows,
                    b'D' => rows += 1,
                    b'E' => panic!("{}", String::from_utf8_lossy(body)),
                    b'C' => assert!(!body.ends_with(b" 0\0"), "a statement has found no row"),
                    _ => {}
                }
                start += 5 + body.len();
            }
            if start > 0 {
                self.answer.copy_within(start..end, 0);
                (start, end) = (0, end - start);
            }
        }
    }

    async fn receive(&mut self, at: usize) -> usize {
        if at == self.answer.len() {
            self.answer.resize(2 * at, 0);
        }
        loop {
            for _ in 0..MAX_IDLE_TURNS {
                tokio::task::yield_now().await;
                match self.socket.read(&mut self.answer[at..]) {
                    Ok(0) => panic!("the server has closed the connection"),
                    Ok(count) => return count,
                    Err(error) => assert_eq!(error.kind(), ErrorKind::WouldBlock),
                }
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}

/// The kind and the body of the first message, if it is complete.
fn first_message(bytes: &[u8]) -> Option<(u8, &[u8])> {
    let (&[kind, length @ ..], rest) = bytes.split_first_chunk::<5>()?;
    Some((kind, rest.get(..u32::from_be_bytes(length) as usize - 4)?))
}
