//! The server's side of SCRAM-SHA-256 (RFC 5802 and 7677), with the channel binding `tls-server-end-point` (RFC 5929).
//!
//! ```text
//!   client first   GS2_HEADER n=NAME,r=NONCE           the name is ignored: that of the StartupMessage counts
//!   server first   r=NONCE,s=SALT,i=ITERATIONS         the client's nonce, followed by ours
//!   client final   c=BINDING,r=NONCE,p=PROOF           the binding is the GS2 header, followed by the certificate's hash
//!   server final   v=SIGNATURE
//! ```
//! The GS2 header is `n,,` without channel binding, `y,,` if the client believes that the server has none, and
//! `p=tls-server-end-point,,` with it. As in PostgreSQL, it cannot name an authorization identity.

use crate::error::{Error, Result, SqlState};
use crate::server::frontend::protocol_violation_error;
use quorate_exec::password::{KEY_BYTES, Verifier};
use quorate_function::encode::{base64_decode, base64_encode};

const SCRAM_MECHANISM: &str = "SCRAM-SHA-256";
const SCRAM_PLUS_MECHANISM: &str = "SCRAM-SHA-256-PLUS";
/// Random bytes of the server's nonce, as in PostgreSQL.
const NONCE_BYTES: usize = 18;

/// The mechanisms that a client is offered, the preferred one first.
pub(super) fn mechanisms(certificate_hash: Option<&[u8]>) -> &'static [&'static str] {
    if certificate_hash.is_some() { &[SCRAM_PLUS_MECHANISM, SCRAM_MECHANISM] } else { &[SCRAM_MECHANISM] }
}

/// An exchange that waits for the client's proof.
pub(super) struct ScramExchange {
    verifier: Verifier,
    /// The values that the client's final message must have for `c` and `r`.
    binding: String,
    nonce: String,
    /// The client's first message without its GS2 header.
    client_first: String,
    pub(super) server_first: String,
}

impl ScramExchange {
    /// Reads the client's first message.
    pub(super) fn begin(
        (mechanism, message): (&str, &[u8]),
        certificate_hash: Option<&[u8]>,
        verifier: Verifier,
        random: [u8; NONCE_BYTES],
    ) -> Result<ScramExchange> {
        if !mechanisms(certificate_hash).contains(&mechanism) {
            return Err(protocol_violation_error("client selected an invalid SASL authentication mechanism"));
        }
        if message.starts_with(b"p=") != (mechanism == SCRAM_PLUS_MECHANISM) {
            let detail = format!("The client selected {mechanism}, and its message does not fit that.");
            return Err(malformed_message_error().with_detail(detail));
        }
        // Someone between the two may have removed the mechanism with channel binding from the offer.
        if message.starts_with(b"y") && certificate_hash.is_some() {
            let detail = "The client supports SCRAM channel binding but thinks the server does not. \
                          However, this server does support channel binding.";
            return Err(channel_binding_error("SCRAM channel binding negotiation error").with_detail(detail));
        }
        let (flag, client_first) = text_of(message)?.split_once(",,").ok_or_else(malformed_message_error)?;
        let bound = match (flag, certificate_hash) {
            ("n" | "y", _) => &[],
            ("p=tls-server-end-point", Some(hash)) => hash,
            _ => return Err(malformed_message_error()),
        };
        let (_, client_nonce) = read_attributes(client_first, "n=")?;
        if !client_nonce.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(malformed_message_error());
        }
        let binding = base64_encode(&[flag.as_bytes(), b",,", bound].concat());
        let nonce = format!("{client_nonce}{}", base64_encode(&random));
        let server_first = format!("r={nonce},s={},i={}", base64_encode(&verifier.salt), verifier.iterations);
        Ok(ScramExchange { verifier, binding, nonce, client_first: client_first.to_owned(), server_first })
    }

    /// Reads the client's final message. Returns that of the server, or `None` if the password is wrong.
    pub(super) fn finish(self, message: &[u8]) -> Result<Option<String>> {
        let (without_proof, proof) = text_of(message)?.rsplit_once(",p=").ok_or_else(malformed_message_error)?;
        let (binding, nonce) = read_attributes(without_proof, "c=")?;
        if binding != self.binding {
            return Err(channel_binding_error("SCRAM channel binding check failed"));
        }
        if nonce != self.nonce {
            return Err(malformed_message_error());
        }
        // The decoder skips blanks and padding anywhere, which SCRAM does not allow.
        let proof = base64_decode(proof).filter(|bytes| base64_encode(bytes) == proof);
        let proof: [u8; KEY_BYTES] = proof.and_then(|it| it.try_into().ok()).ok_or_else(malformed_message_error)?;
        let auth_message = format!("{},{},{without_proof}", self.client_first, self.server_first);
        let signature = self.verifier.verify_proof(auth_message.as_bytes(), proof);
        Ok(signature.map(|signature| format!("v={}", base64_encode(&signature))))
    }
}

fn text_of(message: &[u8]) -> Result<&str> {
    str::from_utf8(message).ok().filter(|text| !text.contains('\0')).ok_or_else(malformed_message_error)
}

/// The values of the attribute `first` and of the nonce behind it. Extensions may follow and are ignored, unless they are
/// mandatory (`m`) or a second proof (`p`).
fn read_attributes<'t>(text: &'t str, first: &str) -> Result<(&'t str, &'t str)> {
    let mut attributes = text.split(',');
    let mut value_of = |name: &str| attributes.next()?.strip_prefix(name);
    let values = value_of(first).zip(value_of("r="));
    let is_ignored = |attribute: &str| match attribute.as_bytes() {
        [b'm' | b'p', ..] => false,
        [name, b'=', ..] => name.is_ascii_alphabetic(),
        _ => false,
    };
    if !attributes.all(is_ignored) {
        return Err(malformed_message_error());
    }
    values.ok_or_else(malformed_message_error)
}

fn malformed_message_error() -> Error {
    protocol_violation_error("malformed SCRAM message")
}

fn channel_binding_error(message: &'static str) -> Error {
    Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message)
}
