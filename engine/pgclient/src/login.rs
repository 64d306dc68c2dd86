//! Answers a server's requests for a password, as far as the connection string allows them.
//!
//! Invariant: a demand of `channel_binding` or `require_auth` is checked before the password, or anything made from it,
//! is sent.
//! Invariant: a server that began SCRAM has proved that it knows the password before its session is used.

use crate::channel::Frame;
use crate::conninfo::Conninfo;
use crate::error::{Error, ErrorKind};
use bytes::BytesMut;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256};
use postgres_protocol::message::frontend;
use std::io;

const AUTH_METHODS: [&str; 6] = ["none", "password", "md5", "scram-sha-256", "gss", "sspi"];

/// The demands of a connection string on authentication.
#[derive(Clone, Debug)]
pub(crate) struct AuthRequirements {
    binding: ChannelBindingMode,
    /// The methods that `require_auth` allows.
    methods: Vec<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ChannelBindingMode {
    Disable,
    Prefer,
    Require,
}

impl AuthRequirements {
    pub(crate) fn of(info: &Conninfo) -> Result<AuthRequirements, String> {
        let words = [
            ("disable", ChannelBindingMode::Disable),
            ("prefer", ChannelBindingMode::Prefer),
            ("require", ChannelBindingMode::Require),
        ];
        let binding = info.parse_choice("channel_binding", &words)?.unwrap_or(ChannelBindingMode::Prefer);
        let listed: Vec<&str> = info.get("require_auth").into_iter().flat_map(|list| list.split(',')).collect();
        let excludes = listed.iter().all(|word| word.starts_with('!'));
        let named: Vec<&str> = listed.iter().map(|word| &word[usize::from(excludes)..]).collect();
        if !named.iter().all(|word| AUTH_METHODS.contains(word)) {
            return Err(format!(
                "require_auth lists some of {}, all or none of them with \"!\"",
                AUTH_METHODS.join(", ")
            ));
        }
        Ok(AuthRequirements {
            binding,
            methods: AUTH_METHODS.into_iter().filter(|word| named.contains(word) != excludes).collect(),
        })
    }

    fn check_method_allowed(&self, method: &str, is_bound: bool) -> Result<(), Error> {
        if self.binding == ChannelBindingMode::Require && !is_bound {
            let message = "channel_binding=require, but the server does not ask for a password that is bound to TLS";
            return Err(Error::refused(message));
        }
        if !self.methods.contains(&method) {
            return Err(Error::refused(format!("require_auth does not allow the server's method \"{method}\"")));
        }
        Ok(())
    }
}

/// The authentication of one connection.
pub(crate) struct Authentication<'a> {
    demands: &'a AuthRequirements,
    user: &'a str,
    password: Option<Vec<u8>>,
    /// The hash of the server's certificate.
    certificate: Option<Vec<u8>>,
    stage: AuthStage,
}

enum AuthStage {
    Unasked,
    Scram(Box<ScramSha256>),
    Answered,
    Accepted,
}

impl<'a> Authentication<'a> {
    pub(crate) fn new(
        demands: &'a AuthRequirements,
        user: &'a str,
        password: Option<Vec<u8>>,
        certificate: Option<Vec<u8>>,
    ) -> Authentication<'a> {
        Authentication { demands, user, password, certificate, stage: AuthStage::Unasked }
    }

    pub(crate) fn is_accepted(&self) -> bool {
        matches!(self.stage, AuthStage::Accepted)
    }

    /// Takes an Authentication message, and writes the answer if it needs one.
    pub(crate) fn answer(&mut self, frame: &mut Frame, out: &mut BytesMut) -> Result<(), Error> {
        let request = frame.body.i32()?;
        self.stage = match (request, std::mem::replace(&mut self.stage, AuthStage::Unasked)) {
            (0, AuthStage::Unasked) => {
                self.demands.check_method_allowed("none", false).map(|()| AuthStage::Accepted)?
            }
            (0, AuthStage::Answered) => AuthStage::Accepted,
            (3, AuthStage::Unasked) => {
                frontend::password_message(self.password("password", false)?, out).map_err(auth_failed_error)?;
                AuthStage::Answered
            }
            (5, AuthStage::Unasked) => {
                let salt = frame.body.i32()?.to_be_bytes();
                let hash = md5_hash(self.user.as_bytes(), self.password("md5", false)?, salt);
                frontend::password_message(hash.as_bytes(), out).map_err(auth_failed_error)?;
                AuthStage::Answered
            }
            (10, AuthStage::Unasked) => self.begin_scram(&frame.body.bytes_left(), out)?,
            (11, AuthStage::Scram(mut scram)) => {
                scram.update(&frame.body.bytes_left()).map_err(auth_failed_error)?;
                frontend::sasl_response(scram.message(), out).map_err(auth_failed_error)?;
                AuthStage::Scram(scram)
            }
            (12, AuthStage::Scram(mut scram)) => {
                scram.finish(&frame.body.bytes_left()).map(|()| AuthStage::Answered).map_err(auth_failed_error)?
            }
            _ => return Err(Error::refused("the server's authentication is not supported, or out of order")),
        };
        Ok(())
    }

    fn begin_scram(&self, offered: &[u8], out: &mut BytesMut) -> Result<AuthStage, Error> {
        let can_bind = offered.split(|byte| *byte == 0).any(|name| name == SCRAM_SHA_256_PLUS.as_bytes());
        let (name, binding) =
            match self.certificate.clone().filter(|_| self.demands.binding != ChannelBindingMode::Disable) {
                Some(hash) if can_bind => (SCRAM_SHA_256_PLUS, ChannelBinding::tls_server_end_point(hash)),
                Some(_) => (SCRAM_SHA_256, ChannelBinding::unrequested()),
                None => (SCRAM_SHA_256, ChannelBinding::unsupported()),
            };
        let scram = ScramSha256::new(self.password("scram-sha-256", name == SCRAM_SHA_256_PLUS)?, binding);
        frontend::sasl_initial_response(name, scram.message(), out).map_err(auth_failed_error)?;
        Ok(AuthStage::Scram(Box::new(scram)))
    }

    /// The password, if the connection string allows sending it by this method.
    fn password(&self, method: &str, is_bound: bool) -> Result<&[u8], Error> {
        self.demands.check_method_allowed(method, is_bound)?;
        self.password.as_deref().ok_or_else(|| Error::new(ErrorKind::NoPassword, "the server wants a password"))
    }
}

fn auth_failed_error(error: io::Error) -> Error {
    Error::refused(format!("authentication failed: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn demands_exclude_methods() {
        let demands = |text: &str| AuthRequirements::of(&Conninfo::read(text, &|_| None).unwrap());
        let allowed = |text: &str| {
            let demands = demands(text).unwrap();
            [("none", false), ("password", false), ("scram-sha-256", false), ("scram-sha-256", true)]
                .map(|(method, is_bound)| demands.check_method_allowed(method, is_bound).is_ok())
        };
        assert_eq!(allowed(""), [true; 4]);
        assert_eq!(allowed("channel_binding=require"), [false, false, false, true]);
        assert_eq!(allowed("require_auth=scram-sha-256,none"), [true, false, true, true]);
        assert_eq!(allowed("require_auth=!none"), [false, true, true, true]);
        assert!(demands("require_auth=!none,md5").is_err() && demands("channel_binding=yes").is_err());
    }
}
