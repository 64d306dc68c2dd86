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

use super::pending::PendingLogin;
use super::scram::{self, ScramExchange};
use super::startup::ClientOrigin;
use super::throttle::FailedLogins;
use crate::error::{Error, Result, SqlState};
use crate::server::disconnect::{ConnectionResult, Disconnect};
use crate::server::frontend::{self, parse_sasl_initial_response, protocol_violation_error};
use crate::server::input::{Frame, MessageReader};
use crate::server::output::MessageWriter;
use crate::session::{Gateway, Session};
use quorate_exec::password::{self, DEFAULT_ITERATIONS, SALT_BYTES, Verifier};
use ring::hmac;
use std::sync::Arc;
use tokio::sync::OnceCell;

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
    pub(super) origin: &'a ClientOrigin,
    pub(super) pending: &'a PendingLogin,
}

impl PasswordAuthenticator {
    pub(super) fn new(gateway: Arc<Gateway>) -> PasswordAuthenticator {
        let attempts = FailedLogins::new(gateway.runtime.clone());
        PasswordAuthenticator { gateway, attempts, secret: OnceCell::new() }
    }

    /// The verifier of a role's password in the catalog, or an invented one.
    pub(super) async fn stored_verifier(&self, role: &str, session: &mut Session) -> Result<Verifier> {
        let invented = self.mock_verifier(role).await.map_err(|error| self.gateway.client_facing_error(error))?;
        let verifier = session.password_verifier().await?;
        Ok(verifier.as_deref().and_then(password::read).unwrap_or(invented))
    }

    /// Returns once the client has proved that it knows the password behind `verifier`.
    pub(super) async fn check(
        &self,
        claim: &UnverifiedLogin<'_>,
        verifier: Verifier,
        input: &mut MessageReader,
        output: &mut MessageWriter,
    ) -> ConnectionResult<()> {
        let certificate_hash = claim.origin.shown.as_ref().and_then(|shown| shown.binding.as_deref());
        output.authentication_sasl(scram::mechanisms(certificate_hash));
        output.flush().await?;
        let frame = read_auth_response(input).await?;
        let first = parse_sasl_initial_response(&frame.body).map_err(Disconnect::Fatal)?;
        let exchange = ScramExchange::begin(first, certificate_hash, verifier, self.gateway.runtime.random_bytes());
        let exchange = exchange.map_err(Disconnect::Fatal)?;
        output.sasl_continue(&exchange.server_first);
        output.flush().await?;

        let frame = read_auth_response(input).await?;
        let from = claim.origin.from.ip();
        let disconnected = async {
            claim.pending.set_throttled();
            wait_for_hang_up(input).await;
        };
        tokio::select! {
            biased;
            () = self.attempts.throttle_attempt(from, claim.role) => {}
            () = disconnected => return Err(Disconnect::Gone),
        }
        match exchange.finish(&frame.body).and_then(|last| last.ok_or_else(|| wrong_password_error(claim.role))) {
            Ok(last) => {
                self.attempts.record_success(from, claim.role);
                output.sasl_final(&last);
                Ok(())
            }
            Err(error) => {
                self.attempts.record_failure(from, claim.role);
                Err(Disconnect::Fatal(error))
            }
        }
    }

    /// A fake verifier for a role that has none; no password matches it.
    async fn mock_verifier(&self, role: &str) -> Result<Verifier> {
        let secret = async {
            let secret = self.gateway.cluster.shared_secret().await?;
            Ok::<_, Error>(hmac::Key::new(hmac::HMAC_SHA256, &secret))
        };
        let secret = self.secret.get_or_try_init(|| secret).await?;
        let salt = hmac::sign(secret, role.as_bytes()).as_ref()[..SALT_BYTES].to_vec();
        let [stored_key, server_key] = [(); 2].map(|()| self.gateway.runtime.random_bytes());
        Ok(Verifier { iterations: DEFAULT_ITERATIONS, salt, stored_key, server_key })
    }
}

/// The next message, which must answer the last authentication request. Any other is refused at its first byte.
async fn read_auth_response(input: &mut MessageReader) -> ConnectionResult<Frame> {
    loop {
        match input.peek() {
            None | Some(frontend::SASL_RESPONSE_TAG) => {}
            // A client without a password disconnects, prompts its user, and connects again.
            Some(frontend::TERMINATE_TAG) => return Err(Disconnect::Gone),
            Some(kind) => {
                let message = format!("expected SASL response, got message type {kind}");
                return Err(Disconnect::Fatal(protocol_violation_error(message)));
            }
        }
        match input.take_frame()? {
            Some(frame) => return Ok(frame),
            None => input.fill().await?,
        }
    }
}

/// Waits until a client that should be silent has gone. Of anything that it sends instead, only the first read is kept.
async fn wait_for_hang_up(input: &mut MessageReader) {
    if input.peek().is_none() && input.fill().await.is_err() {
        return;
    }
    if input.peek() != Some(frontend::TERMINATE_TAG) {
        std::future::pending().await
    }
}

fn wrong_password_error(role: &str) -> Error {
    Error::new(SqlState::INVALID_PASSWORD, format!("password authentication failed for user \"{role}\""))
}
