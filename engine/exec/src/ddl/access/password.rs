//! The stored form of a password: PostgreSQL's verifier, which checks a login without revealing the password.
//!
//! ```text
//!   SCRAM-SHA-256$4096:SALT$STORED_KEY:SERVER_KEY        the parts after the number in base64
//! ```
//! Clients may hash by themselves (`\password` of psql does) and give the verifier in place of the password.

use quorate_function::encode::{base64_decode, base64_encode};
use quorate_types::error::{Error, Result};
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use subtle::ConstantTimeEq;

/// Bytes of a key, a proof or a signature.
pub const KEY_BYTES: usize = 32;
/// Iterations of the hash for a new password, as in PostgreSQL.
pub const DEFAULT_ITERATIONS: NonZeroU32 = NonZeroU32::new(4_096).unwrap();
/// The prefix and the length of an MD5 hash.
const MD5_PREFIX_AND_LENGTH: (&str, usize) = ("md5", 35);

/// Bytes of a salt, as in PostgreSQL.
pub const SALT_BYTES: usize = 16;

/// The parts of a verifier, by their names in RFC 5802. It has no `Debug`, so that the keys stay out of logs.
pub struct Verifier {
    pub iterations: NonZeroU32,
    pub salt: Vec<u8>,
    /// The hash of the client's key.
    pub stored_key: [u8; KEY_BYTES],
    pub server_key: [u8; KEY_BYTES],
}

impl Verifier {
    /// Hashes a password. As in PostgreSQL, one that SASLprep refuses is hashed as it is.
    fn of_password(password: &str, salt: Vec<u8>, iterations: NonZeroU32) -> Verifier {
        let password = stringprep::saslprep(password).unwrap_or(password.into());
        let mut salted = [0; KEY_BYTES];
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, &salt, password.as_bytes(), &mut salted);
        let client_key = sign(&salted, b"Client Key");
        let server_key = sign(&salted, b"Server Key");
        Verifier { iterations, salt, stored_key: hash(&client_key), server_key }
    }

    /// The server's signature of the messages of a login, if the client's proof of them is right.
    pub fn verify_proof(&self, auth_message: &[u8], proof: [u8; KEY_BYTES]) -> Option<[u8; KEY_BYTES]> {
        let client_signature = sign(&self.stored_key, auth_message);
        let client_key = std::array::from_fn(|at| proof[at] ^ client_signature[at]);
        self.has_stored_key(&hash(&client_key)).then(|| sign(&self.server_key, auth_message))
    }

    fn has_stored_key(&self, key: &[u8]) -> bool {
        self.stored_key.ct_eq(key).into()
    }
}

fn sign(key: &[u8; KEY_BYTES], message: &[u8]) -> [u8; KEY_BYTES] {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message);
    std::array::from_fn(|at| tag.as_ref()[at])
}

fn hash(key: &[u8; KEY_BYTES]) -> [u8; KEY_BYTES] {
    let digest = digest::digest(&digest::SHA256, key);
    std::array::from_fn(|at| digest.as_ref()[at])
}

/// The verifier for `PASSWORD '...'`: hashes a password with a fresh `salt`, or accepts a ready-made verifier.
///
/// # Errors
/// 0A000 for a hash of MD5.
pub fn verifier_of(given: &str, salt: [u8; SALT_BYTES]) -> Result<String> {
    if let Some(digits) = given.strip_prefix(MD5_PREFIX_AND_LENGTH.0)
        && given.len() == MD5_PREFIX_AND_LENGTH.1
        && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
    {
        let hint = "Give the password itself, or a verifier that begins with SCRAM-SHA-256$.";
        return Err(Error::unsupported("passwords that were hashed with MD5 are not supported", hint));
    }
    if read(given).is_some() {
        return Ok(given.to_owned());
    }
    let Verifier { iterations, salt, stored_key, server_key } =
        Verifier::of_password(given, salt.to_vec(), DEFAULT_ITERATIONS);
    let [salt, stored_key, server_key] = [&salt[..], &stored_key, &server_key].map(base64_encode);
    Ok(format!("SCRAM-SHA-256${iterations}:{salt}${stored_key}:{server_key}"))
}

/// Parses a verifier; `None` if the text is not one.
pub fn read(verifier: &str) -> Option<Verifier> {
    let (iterations, rest) = verifier.strip_prefix("SCRAM-SHA-256$")?.split_once(':')?;
    let (salt, keys) = rest.split_once('$')?;
    let (stored_key, server_key) = keys.split_once(':')?;
    let key = |text| base64_decode(text)?.try_into().ok();
    Some(Verifier {
        iterations: iterations.parse::<NonZeroU32>().ok().filter(|count| count.get() <= i32::MAX as u32)?,
        salt: base64_decode(salt).filter(|salt| !salt.is_empty())?,
        stored_key: key(stored_key)?,
        server_key: key(server_key)?,
    })
}

/// Whether the verifier is that of this password.
pub fn matches_password(verifier: &str, password: &str) -> bool {
    let Some(known) = read(verifier) else { return false };
    known.has_stored_key(&Verifier::of_password(password, known.salt.clone(), known.iterations).stored_key)
}
