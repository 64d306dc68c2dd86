//! The logins of a private listener: a role and a random secret that only the listener and its URL know.
//!
//! A secret is checked by SCRAM, as a password is. It stands for a handle inside the process, so neither the passwords
//! in the catalog nor the cluster's access rules apply.

use quorate_exec::password::{KEY_BYTES, SALT_BYTES, Verifier};
use quorate_net::runtime::Runtime;
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;

/// Iterations slow down the guessing of weak passwords. For a random secret they would only slow down each login, most of
/// all in the unoptimized client of a test. The price is that a few drivers insist on 4,096, as RFC 7677 recommends.
const SECRET_ITERATIONS: NonZeroU32 = NonZeroU32::MIN;

/// One role that a private listener admits. It has no `Debug`, so that the secret stays out of logs.
pub(crate) struct SecretLogin {
    pub(crate) role: String,
    /// 128 random bits, as hexadecimal digits.
    pub(crate) secret: String,
    /// The settings of its sessions; those of a client take precedence.
    pub(crate) settings: Vec<(String, String)>,
    /// Whether the role is admitted although it lacks LOGIN.
    pub(crate) waives_login_attribute: bool,
    salt: [u8; SALT_BYTES],
}

impl SecretLogin {
    pub(crate) fn new(role: &str, runtime: &Runtime) -> SecretLogin {
        SecretLogin {
            role: role.to_owned(),
            secret: format!("{:032x}", u128::from_le_bytes(runtime.random_bytes())),
            settings: Vec::new(),
            waives_login_attribute: false,
            salt: runtime.random_bytes(),
        }
    }

    pub(super) fn verifier(&self) -> Verifier {
        let mut salted = [0; KEY_BYTES];
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, SECRET_ITERATIONS, &self.salt, self.secret.as_bytes(), &mut salted);
        let salted = hmac::Key::new(hmac::HMAC_SHA256, &salted);
        let key = |bytes: &[u8]| std::array::from_fn(|at| bytes[at]);
        let client_key = hmac::sign(&salted, b"Client Key");
        Verifier {
            iterations: SECRET_ITERATIONS,
            salt: self.salt.to_vec(),
            stored_key: key(digest::digest(&digest::SHA256, client_key.as_ref()).as_ref()),
            server_key: key(hmac::sign(&salted, b"Server Key").as_ref()),
        }
    }
}
