//! `crypt` and `gen_salt` of `pgcrypto`.
//!
//! ```text
//!   bf     $2a$06$ salt (22 characters) hash (31)      bcrypt, with 2^6 rounds
//!   md5    $1$ salt (at most 8) $ hash (22)            FreeBSD's scheme
//! ```
//! The rounds of bcrypt run here and not in a library, so that a cancel can end them.

use blowfish::Blowfish;
use md5::{Digest, Md5};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use std::ops::RangeInclusive;

const BCRYPT_DIGITS: &[u8; 64] = b"./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const MD5_DIGITS: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// The logarithms of the numbers of rounds.
const BCRYPT_COST_RANGE: RangeInclusive<i64> = 4..=31;
const DEFAULT_COST: i64 = 6;
const MD5_ROUNDS: i64 = 1_000;
/// bcrypt ignores the rest of a password.
const MAX_BCRYPT_PASSWORD_BYTES: usize = 72;

/// A new salt for an algorithm. A `cost` of 0 means the default.
pub fn salt(algorithm: &str, cost: i64, random: [u8; 16]) -> Result<String> {
    let invalid = |why: &str| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("gen_salt: {why}")));
    match (algorithm.to_ascii_lowercase().as_str(), cost) {
        ("bf", 0) => salt(algorithm, DEFAULT_COST, random),
        ("bf", _) if BCRYPT_COST_RANGE.contains(&cost) => Ok(format!("$2a${cost:02}${}", bcrypt_text(&random))),
        ("md5", 0 | MD5_ROUNDS) => {
            Ok("$1$".chars().chain(random[..8].iter().map(|byte| digit(MD5_DIGITS, (*byte).into()))).collect())
        }
        ("bf" | "md5", _) => invalid("Incorrect number of rounds"),
        ("des" | "xdes", _) => Err(des_unsupported_error()),
        _ => invalid("Unknown salt algorithm"),
    }
}

/// The hash of a password. `setting` is a salt or an earlier hash, and names the algorithm.
pub(super) fn crypt(password: &str, setting: &str) -> Result<String> {
    match setting.as_bytes() {
        [b'$', b'1', b'$', rest @ ..] => {
            let length = rest.iter().take(8).take_while(|byte| **byte != b'$').count();
            md5_crypt(password.as_bytes(), setting.get(3..3 + length).ok_or_else(invalid_salt_error)?)
        }
        // This variant repeats an old bug with bytes beyond ASCII.
        [b'$', b'2', b'x', b'$', ..] if !password.is_ascii() => {
            Err(Error::unsupported("$2x$ is not supported for this password", "Hash it anew with gen_salt('bf')."))
        }
        [b'$', b'2', b'a' | b'b' | b'x' | b'y', b'$', ..] => bcrypt(password, setting),
        [] | [_] => Err(invalid_salt_error()),
        _ => Err(des_unsupported_error()),
    }
}

fn des_unsupported_error() -> Error {
    Error::unsupported("password hashes with DES are not supported", "Use gen_salt('bf').")
}

fn invalid_salt_error() -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid salt")
}

fn digit(digits: &[u8; 64], bits: u32) -> char {
    digits[bits as usize % 64].into()
}

/// Base 64 with bcrypt's digits and without padding.
fn bcrypt_text(bytes: &[u8]) -> String {
    let digits = bytes.chunks(3).flat_map(|chunk| {
        let bits = chunk.iter().zip([16, 8, 0]).fold(0, |bits, (byte, shift)| bits | u32::from(*byte) << shift);
        [18, 12, 6, 0].into_iter().take(chunk.len() + 1).map(move |shift| digit(BCRYPT_DIGITS, bits >> shift))
    });
    digits.collect()
}

/// The cost and the salt.
fn bcrypt_setting(setting: &[u8]) -> Option<(i64, [u8; 16])> {
    let [_, _, _, _, tens @ b'0'..=b'9', ones @ b'0'..=b'9', b'$', rest @ ..] = setting else { return None };
    let cost = Some(i64::from(10 * (tens - b'0') + ones - b'0')).filter(|cost| BCRYPT_COST_RANGE.contains(cost))?;
    let value = |byte: &u8| Some(BCRYPT_DIGITS.iter().position(|known| known == byte)? as u128);
    let (last, first) = rest.get(..22)?.split_last()?;
    let bits = first.iter().try_fold(0, |bits, byte| Some(bits << 6 | value(byte)?))?;
    Some((cost, (bits << 2 | value(last)? >> 4).to_be_bytes()))
}

fn bcrypt(password: &str, setting: &str) -> Result<String> {
    let (cost, salt) = bcrypt_setting(setting.as_bytes()).ok_or_else(invalid_salt_error)?;
    let key: Vec<u8> = password.bytes().chain([0]).take(MAX_BCRYPT_PASSWORD_BYTES).collect();
    let mut state = Blowfish::bc_init_state();
    state.salted_expand_key(&salt, &key);
    for _ in 0..1u64 << cost {
        interrupt::spend(5_000)?;
        state.bc_expand_key(&key);
        state.bc_expand_key(&salt);
    }
    let mut hash = Vec::new();
    for block in b"OrpheanBeholderScryDoubt".as_chunks().0 {
        let block = u64::from_be_bytes(*block);
        let halves = (0..64).fold([(block >> 32) as u32, block as u32], |halves, _| state.bc_encrypt(halves));
        hash.extend(halves.into_iter().flat_map(u32::to_be_bytes));
    }
    Ok(format!("{}{}{}", &setting[..7], bcrypt_text(&salt), bcrypt_text(&hash[..23])))
}

fn md5_crypt(password: &[u8], salt: &str) -> Result<String> {
    let digest = |parts: &mut dyn Iterator<Item = &[u8]>| {
        let mut state = Md5::new();
        for piece in parts.flat_map(|part| part.chunks(64 << 10)) {
            interrupt::spend(4 + piece.len() / 4)?;
            state.update(piece);
        }
        Ok::<[u8; 16], Error>(state.finalize().into())
    };
    let seed = digest(&mut [password, salt.as_bytes(), password].into_iter())?;
    let repeated = password.chunks(16).map(|chunk| &seed[..chunk.len()]);
    let lengths =
        std::iter::successors(Some(password.len()), |length| Some(length / 2)).take_while(|length| *length > 0);
    let bits = lengths.map(|length| if length % 2 == 1 { &[0][..] } else { &password[..1] });
    let mut hash = digest(&mut [password, &b"$1$"[..], salt.as_bytes()].into_iter().chain(repeated).chain(bits))?;
    for round in 0..MD5_ROUNDS {
        let (first, last) = if round % 2 == 1 { (password, &hash[..]) } else { (&hash[..], password) };
        let middle =
            [(3, salt.as_bytes()), (7, password)].map(|(period, part)| if round % period == 0 { &[] } else { part });
        let next = digest(&mut [first, middle[0], middle[1], last].into_iter())?;
        hash = next;
    }
    let mut text = format!("$1${salt}$");
    for places in [&[0, 6, 12][..], &[1, 7, 13], &[2, 8, 14], &[3, 9, 15], &[4, 10, 5], &[11]] {
        let bits = places.iter().fold(0, |bits, at: &usize| bits << 8 | u32::from(hash[*at]));
        text.extend((0..=places.len()).map(|at| digit(MD5_DIGITS, bits >> (6 * at))));
    }
    Ok(text)
}
