//! The stored form of a password: PostgreSQL's verifier, which checks a login without revealing the password.
//!
//! ```text
//!   SCRAM-SHA-256$4096:SALT$STORED_KEY:SERVER_KEY        the parts after the number in base64
//! ```
//! Clients may hash by themselves (`\password` of psql does) and give the verifier in place of the password.

use pgwire::api::auth::sasl::scram::{SCRAM_ITERATIONS, ScramSecret, gen_salted_password};
use quorate_function::encode::{base64_decode, base64_encode};
use quorate_types::error::{Error, Result};

/// Bytes of the two keys.
const KEY_BYTES: usize = 32;
/// The prefix and the length of an MD5 hash.
const MD5_PREFIX_AND_LENGTH: (&str, usize) = ("md5", 35);

/// Bytes of a salt, as in PostgreSQL.
pub const SALT_BYTES: usize = 16;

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
    let salted = gen_salted_password(given, &salt, SCRAM_ITERATIONS);
    let secret = ScramSecret::verifier_from_salted_password(salt.to_vec(), salted, SCRAM_ITERATIONS);
    let ScramSecret::Verifier { salt, iterations, stored_key, server_key } = secret else {
        return Err(Error::internal("a verifier is not one"));
    };
    let [salt, stored_key, server_key] = [salt, stored_key, server_key].map(|bytes| base64_encode(&bytes));
    Ok(format!("SCRAM-SHA-256${iterations}:{salt}${stored_key}:{server_key}"))
}

/// Parses a verifier; `None` if the text is not one.
pub fn read(verifier: &str) -> Option<ScramSecret> {
    let (iterations, rest) = verifier.strip_prefix("SCRAM-SHA-256$")?.split_once(':')?;
    let (salt, keys) = rest.split_once('$')?;
    let (stored_key, server_key) = keys.split_once(':')?;
    let iterations = iterations.parse::<u32>().ok().filter(|count| (1..=i32::MAX as u32).contains(count))?;
    let key = |text| base64_decode(text).filter(|key| key.len() == KEY_BYTES);
    Some(ScramSecret::Verifier {
        salt: base64_decode(salt).filter(|salt| !salt.is_empty())?,
        iterations: iterations as usize,
        stored_key: key(stored_key)?,
        server_key: key(server_key)?,
    })
}

/// Whether the verifier is that of this password.
pub fn matches_password(verifier: &str, password: &str) -> bool {
    let Some(ScramSecret::Verifier { salt, iterations, stored_key, .. }) = read(verifier) else { return false };
    let salted = gen_salted_password(password, &salt, iterations);
    let again = ScramSecret::verifier_from_salted_password(salt, salted, iterations);
    matches!(again, ScramSecret::Verifier { stored_key: key, .. } if key == stored_key)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Made by PostgreSQL 15 for the password `secret`.
    const OF_POSTGRESQL: &str = "SCRAM-SHA-256$4096:Few6st7/YXJ2D6Tb1umfFg==$H2ixSrugLC5O98BChDK8eynIydLlrVQyiy+5zio97rw=:ZYMMvExwVuNx7gwMaIfy/w7hsPQDOpDdbmQDuWzYvZs=";

    #[test]
    fn verifiers_are_those_of_postgresql() {
        let Some(ScramSecret::Verifier { salt, .. }) = read(OF_POSTGRESQL) else { panic!("it is not understood") };
        assert_eq!(verifier_of("secret", salt.try_into().unwrap()).unwrap(), OF_POSTGRESQL);
        assert!(matches_password(OF_POSTGRESQL, "secret") && !matches_password(OF_POSTGRESQL, "Secret"));
    }

    #[test]
    fn ready_made_ones_are_kept_and_what_only_looks_like_one_is_a_password() {
        assert_eq!(verifier_of(OF_POSTGRESQL, [0; SALT_BYTES]).unwrap(), OF_POSTGRESQL);
        for cut in ["SCRAM-SHA-256$4096:", "SCRAM-SHA-256$0:AA==$AA==:AA==", "md5", "md5xyz"] {
            let verifier = verifier_of(cut, [0; SALT_BYTES]).unwrap();
            assert!(verifier != cut && matches_password(&verifier, cut), "{cut}");
        }
    }

    #[test]
    fn md5_is_refused() {
        let error = verifier_of("md5a3556571e93b0d20722ba62be61e8c2d", [0; SALT_BYTES]).unwrap_err();
        assert_eq!(error.to_string(), "ERROR 0A000: passwords that were hashed with MD5 are not supported");
    }
}
