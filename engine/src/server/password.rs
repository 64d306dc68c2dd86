//! Password authentication: SCRAM-SHA-256 (RFC 5802), bound to the certificate inside TLS (RFC 5929).
//!
//! ```text
//!   server  AuthenticationSASL            SCRAM-SHA-256-PLUS (inside TLS), SCRAM-SHA-256
//!   client  SASLInitialResponse           its nonce
//!   server  AuthenticationSASLContinue    nonce, salt, iterations
//!   client  SASLResponse                  the proof                      ◄─ after failures, it waits here for its turn
//!   server  AuthenticationSASLFinal       proof that it knows the verifier
//! ```
//! A role that does not exist, or has no password, is treated alike: its salt follows from its name and a secret that all
//! nodes share, so that it is the same everywhere and every time.
//!
//! Invariant: neither a password nor a proof of one is ever logged.

use super::certificate::LoadedCertificate;
use super::disconnect::{ConnectionResult, Disconnect};
use super::frontend::{parse_sasl_initial_response, protocol_violation_error};
use super::input::{Frame, MessageReader};
use super::login_throttle::FailedLogins;
use super::output::MessageWriter;
use crate::error::{Error, Result, SqlState};
use crate::session::{Gateway, Session};
use pgwire::api::auth::sasl::scram::{SCRAM_ITERATIONS, ScramSecret};
use pgwire::error::PgWireError;
use pgwire::messages::startup::MESSAGE_TYPE_BYTE_PASSWORD_MESSAGE_FAMILY;
use pgwire::messages::terminate;
use quorate_exec::password::{self, SALT_BYTES};
use ring::hmac;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::OnceCell;

const SCRAM_MECHANISM: &str = "SCRAM-SHA-256";
const SCRAM_PLUS_MECHANISM: &str = "SCRAM-SHA-256-PLUS";

/// Asks clients for passwords.
pub(super) struct PasswordAuthenticator {
    gateway: Arc<Gateway>,
    attempts: FailedLogins,
    /// The secret from which invented salts are derived; read when it is first needed.
    secret: OnceCell<hmac::Key>,
}

/// A login that is yet to be verified.
pub(super) struct UnverifiedLogin<'a> {
    pub(super) role: &'a str,
    pub(super) from: IpAddr,
    /// The certificate of the TLS connection, if there is one.
    pub(super) shown: Option<&'a LoadedCertificate>,
}

impl PasswordAuthenticator {
    pub(super) fn new(gateway: Arc<Gateway>) -> PasswordAuthenticator {
        let attempts = FailedLogins::new(gateway.runtime.clone());
        PasswordAuthenticator { gateway, attempts, secret: OnceCell::new() }
    }

    /// Returns once the client has proved that it knows the password of its role.
    pub(super) async fn check(
        &self,
        claim: &UnverifiedLogin<'_>,
        session: &Session,
        input: &mut MessageReader,
        output: &mut MessageWriter,
    ) -> ConnectionResult<()> {
        let told = |error| Disconnect::Fatal(self.gateway.client_facing_error(error));
        let invented = self.mock_scram_secret(claim.role).await.map_err(told)?;
        let verifier = session.password_verifier().await.map_err(told)?;
        let secret = verifier.as_deref().and_then(password::read).unwrap_or(invented);

        let binding = claim.shown.and_then(|shown| shown.binding.clone());
        let mechanisms: &[&str] =
            if binding.is_some() { &[SCRAM_PLUS_MECHANISM, SCRAM_MECHANISM] } else { &[SCRAM_MECHANISM] };
        output.authentication_sasl(mechanisms)?;
        output.flush().await?;
        let frame = read_auth_response(input).await?;
        let first = parse_client_first_message(&frame.body, mechanisms).map_err(Disconnect::Fatal)?;
        let begun = binding.unwrap_or_default().on_client_first_message_with_secret(first, secret);
        let (challenge, proof) = begun.map_err(|error| Disconnect::Fatal(authentication_error(claim, &error)))?;
        output.sasl_continue(challenge)?;
        output.flush().await?;

        let frame = read_auth_response(input).await?;
        self.attempts.throttle_attempt(claim.from, claim.role).await;
        match proof.on_client_final_message(&frame.body) {
            Ok(last) => {
                self.attempts.record_success(claim.from, claim.role);
                output.sasl_final(last)
            }
            Err(error) => {
                self.attempts.record_failure(claim.from, claim.role);
                tracing::info!(role = claim.role, from = %claim.from, "a login was refused");
                Err(Disconnect::Fatal(authentication_error(claim, &error)))
            }
        }
    }

    /// A fake verifier for a role that has none; no password matches it.
    async fn mock_scram_secret(&self, role: &str) -> Result<ScramSecret> {
        let secret = async {
            let secret = self.gateway.cluster.shared_secret().await?;
            Ok::<_, Error>(hmac::Key::new(hmac::HMAC_SHA256, &secret))
        };
        let secret = self.secret.get_or_try_init(|| secret).await?;
        let salt = hmac::sign(secret, role.as_bytes()).as_ref()[..SALT_BYTES].to_vec();
        let [stored_key, server_key] = [(); 2].map(|()| self.gateway.runtime.random_bytes::<32>().to_vec());
        Ok(ScramSecret::Verifier { salt, iterations: SCRAM_ITERATIONS, stored_key, server_key })
    }
}

/// The next message, which must answer the last authentication request.
async fn read_auth_response(input: &mut MessageReader) -> ConnectionResult<Frame> {
    loop {
        match input.take_frame()? {
            Some(frame) if frame.kind == MESSAGE_TYPE_BYTE_PASSWORD_MESSAGE_FAMILY => return Ok(frame),
            // A client without a password disconnects, prompts its user, and connects again.
            Some(frame) if frame.kind == terminate::MESSAGE_TYPE_BYTE_TERMINATE => return Err(Disconnect::Gone),
            Some(frame) => {
                let message = format!("expected SASL response, got message type {}", frame.kind);
                return Err(Disconnect::Fatal(protocol_violation_error(message)));
            }
            None => input.fill().await?,
        }
    }
}

/// The client's first message of SCRAM, whose form must be that of the mechanism.
fn parse_client_first_message<'a>(body: &'a [u8], mechanisms: &[&str]) -> Result<&'a [u8]> {
    let (mechanism, first) = parse_sasl_initial_response(body)?;
    if !mechanisms.contains(&mechanism) {
        return Err(protocol_violation_error("client selected an invalid SASL authentication mechanism"));
    }
    if first.starts_with(b"p=") != (mechanism == SCRAM_PLUS_MECHANISM) {
        return Err(protocol_violation_error("malformed SCRAM message")
            .with_detail(format!("The client selected {mechanism}, and its message does not fit that.")));
    }
    if first.starts_with(b"y") && mechanisms.contains(&SCRAM_PLUS_MECHANISM) {
        let detail = "The client supports SCRAM channel binding but thinks the server does not. \
                      However, this server does support channel binding.";
        let message = "SCRAM channel binding negotiation error";
        return Err(Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message).with_detail(detail));
    }
    Ok(first)
}

fn authentication_error(claim: &UnverifiedLogin<'_>, error: &PgWireError) -> Error {
    match error {
        PgWireError::InvalidPassword(_) => {
            let message = format!("password authentication failed for user \"{}\"", claim.role);
            Error::new(SqlState::INVALID_PASSWORD, message)
        }
        PgWireError::InvalidScramMessage(why) if why.starts_with("Channel binding") => {
            Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, "SCRAM channel binding check failed")
        }
        _ => protocol_violation_error("malformed SCRAM message"),
    }
}
