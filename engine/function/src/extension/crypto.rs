//! The part of `pgcrypto` that is implemented: digests, their keyed forms, password hashes and random bytes.

use crate::Volatility::{Immutable, Volatile};
use crate::hosted::{SessionFn, session_builtin};
use crate::{Builtin, Call, builtin};
use hmac::{Hmac, KeyInit, Mac};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt};
use sha2::Digest;

/// Bytes that are hashed between two checks for a cancel.
const BYTES_PER_CANCEL_CHECK: usize = 64 << 10;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("pgcrypto.digest(text, text) -> bytea; pgcrypto.digest(bytea, text) -> bytea", Immutable, |c| {
        hash(c, None, c.text(1))
    }),
    builtin("pgcrypto.hmac(text, text, text) -> bytea; pgcrypto.hmac(bytea, bytea, text) -> bytea", Immutable, |c| {
        hash(c, Some(c.bytes(1)), c.text(2))
    }),
    builtin("pgcrypto.crypt(text, text) -> text", Immutable, |c| {
        Ok(super::password::crypt(c.text(0), c.text(1))?.into())
    }),
    session_builtin("pgcrypto.gen_salt(text, int4?) -> text", Volatile, SessionFn::Salt),
    session_builtin("pgcrypto.gen_random_bytes(int4) -> bytea", Volatile, SessionFn::RandomBytes),
    session_builtin("pgcrypto.gen_random_uuid() -> uuid", Volatile, SessionFn::GenRandomUuid),
];

fn feed_in_chunks(call: &Call<'_>, mut update: impl FnMut(&[u8])) -> Result<()> {
    for piece in call.bytes(0).chunks(BYTES_PER_CANCEL_CHECK) {
        interrupt::spend(piece.len() / 4)?;
        update(piece);
    }
    Ok(())
}

fn hash(call: &Call<'_>, key: Option<&[u8]>, algorithm: &str) -> Result<Value> {
    macro_rules! with {
        ($digest:ty) => {
            if let Some(key) = key {
                let mut mac =
                    Hmac::<$digest>::new_from_slice(key).map_err(|_| Error::internal("HMAC takes any key"))?;
                feed_in_chunks(call, |piece| Mac::update(&mut mac, piece))?;
                Ok(Value::bytea(&mac.finalize().into_bytes()))
            } else {
                let mut digest = <$digest as Digest>::new();
                feed_in_chunks(call, |piece| Digest::update(&mut digest, piece))?;
                Ok(Value::bytea(&digest.finalize()))
            }
        };
    }
    match algorithm.to_lowercase().as_str() {
        "md5" => with!(md5::Md5),
        "sha1" => with!(sha1::Sha1),
        "sha224" => with!(sha2::Sha224),
        "sha256" => with!(sha2::Sha256),
        "sha384" => with!(sha2::Sha384),
        "sha512" => with!(sha2::Sha512),
        _ => Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("Cannot use \"{algorithm}\": No such hash algorithm"),
        )),
    }
}
