//! One-time addresses that log in to the console as `root`.
//!
//! ```text
//!   http://127.0.0.1:7480/login#END NONCE TAG        END: Unix time, 4 bytes   NONCE: 4 bytes   TAG: 16 bytes of HMAC-SHA-256
//! ```
//! A user who can read a node's directory can read its key and make one, so neither a connection nor a quorum is needed. The ticket
//! is in the fragment, which browsers keep out of requests and logs: the page posts it.

use crate::error::{Error, ErrorKind};
use quorate_net::runtime::Runtime;
use ring::hmac;
use std::fmt;
use std::str::FromStr;

/// Seconds for which an address is valid.
const TICKET_VALIDITY_SECONDS: u32 = 600;

/// The address of a console, and the secret that opens it. Its text form holds the secret.
#[derive(Clone)]
pub struct ConsoleKey {
    url: String,
    secret: [u8; 32],
}

/// A ticket that is genuine and has not expired. Tickets sort by their expiry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LoginTicket([u8; 8]);

impl ConsoleKey {
    pub(super) fn new(url: String, secret: [u8; 32]) -> ConsoleKey {
        ConsoleKey { url, secret }
    }

    /// The address of the console for a browser on the node's machine.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// An address that logs in as `root`, once, within ten minutes.
    #[must_use]
    pub fn login_url(&self) -> String {
        let runtime = Runtime::real();
        let ticket =
            [(unix_seconds_now(&runtime) + TICKET_VALIDITY_SECONDS).to_be_bytes(), runtime.random_bytes()].concat();
        format!("{}/login#{}{}", self.url, hex(&ticket), hex(&self.ticket_mac(&ticket)))
    }

    pub(super) fn check(&self, text: &str, runtime: &Runtime) -> Option<LoginTicket> {
        let bytes = from_hex(text)?;
        let (ticket, tag) = bytes.split_first_chunk()?;
        // Compare the HMACs of both tags, so that the time taken reveals nothing.
        hmac::verify(&self.hmac(), tag, hmac::sign(&self.hmac(), &self.ticket_mac(ticket)).as_ref()).ok()?;
        Some(LoginTicket(*ticket)).filter(|ticket| !ticket.is_expired(runtime))
    }

    fn hmac(&self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, &self.secret)
    }

    fn ticket_mac(&self, ticket: &[u8]) -> Vec<u8> {
        hmac::sign(&self.hmac(), ticket).as_ref()[..16].to_vec()
    }
}

impl LoginTicket {
    pub(super) fn is_expired(self, runtime: &Runtime) -> bool {
        self.0[..4] < unix_seconds_now(runtime).to_be_bytes()[..]
    }
}

fn unix_seconds_now(runtime: &Runtime) -> u32 {
    u32::try_from(runtime.wall_clock_micros() / 1_000_000).unwrap_or(u32::MAX - TICKET_VALIDITY_SECONDS)
}

pub(super) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

impl fmt::Display for ConsoleKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.url, hex(&self.secret))
    }
}

impl FromStr for ConsoleKey {
    type Err = Error;

    fn from_str(text: &str) -> Result<ConsoleKey, Error> {
        let parts = text.trim().split_once(' ');
        let key =
            parts.and_then(|(url, secret)| Some(ConsoleKey::new(url.to_owned(), from_hex(secret)?.try_into().ok()?)));
        key.ok_or_else(|| Error::of_kind(ErrorKind::Config, "this is not the key of a console"))
    }
}

impl fmt::Debug for ConsoleKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConsoleKey").field("url", &self.url).finish_non_exhaustive()
    }
}
