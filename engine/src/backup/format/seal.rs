//! The envelope of every manifest and piece: compressed, perhaps encrypted, and checksummed. `FORMAT.md` has the bytes.

use crate::backup::store::objects::MAX_OBJECT_BYTES;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::{hkdf, hmac, pbkdf2};
use std::num::NonZeroU32;

const MAGIC: &[u8; 4] = b"QBAK";
/// The version of the backup format, which is also in the header of a store.
pub(super) const FORMAT_VERSION: u8 = 1;
/// Magic, version, whether it is encrypted, and the length of the object.
const HEADER_BYTES: usize = 14;
const SALT_BYTES: usize = 32;
/// The most bytes that lz4 can expand one byte to.
const MAX_LZ4_EXPANSION_RATIO: usize = 255;

pub(in crate::backup) type Checksum = [u8; 32];

/// The key of a store, from which each object's key is derived.
#[derive(Clone)]
pub(crate) struct MasterKey([u8; 32]);

impl MasterKey {
    pub(in crate::backup) fn derive(password: &str, salt: &[u8], rounds: NonZeroU32) -> MasterKey {
        let mut key = [0; 32];
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, rounds, salt, password.as_bytes(), &mut key);
        MasterKey(key)
    }

    /// A check value that distinguishes a wrong key from a damaged object.
    pub(super) fn key_check_value(&self) -> String {
        hex(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.0), b"quorate backup key").as_ref())
    }

    /// Each salt is used once, so the nonce can be constant.
    fn derive_object_key(&self, salt: &[u8]) -> Option<(LessSafeKey, Nonce)> {
        let extracted = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(&self.0);
        let key = UnboundKey::from(extracted.expand(&[b"quorate backup object"], &AES_256_GCM).ok()?);
        Some((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; NONCE_LEN])))
    }
}

pub(super) fn checksum(bytes: &[u8]) -> Checksum {
    let mut sum = Checksum::default();
    sum.copy_from_slice(digest(&SHA256, bytes).as_ref());
    sum
}

/// Builds the object with this name and content; `None` if it is too large.
pub(in crate::backup) fn seal(
    name: &str,
    plain: &[u8],
    key: Option<&MasterKey>,
    salt: [u8; SALT_BYTES],
) -> Option<Vec<u8>> {
    let mut payload = (plain.len() <= MAX_OBJECT_BYTES / 2).then(|| lz4_flex::block::compress_prepend_size(plain))?;
    if let Some(key) = key {
        let (key, nonce) = key.derive_object_key(&salt)?;
        key.seal_in_place_append_tag(nonce, Aad::from(name), &mut payload).ok()?;
    }
    let salt = if key.is_some() { &salt[..] } else { &[] };
    let length = HEADER_BYTES + salt.len() + payload.len() + size_of::<Checksum>();
    let mut object = Vec::with_capacity(length);
    for part in [&MAGIC[..], &[FORMAT_VERSION, u8::from(key.is_some())], &(length as u64).to_le_bytes(), salt, &payload]
    {
        object.extend_from_slice(part);
    }
    object.extend(checksum(&object));
    Some(object)
}

/// The content of an object, or the reason why it cannot be read.
pub(super) fn unseal(name: &str, object: &[u8], key: Option<&MasterKey>) -> Result<Vec<u8>, String> {
    let cut = || format!("is cut off after {} bytes", object.len());
    let (head, _) = object.split_first_chunk::<HEADER_BYTES>().ok_or_else(cut)?;
    let length = u64::from_le_bytes(head.last_chunk().copied().unwrap_or_default());
    if !head.starts_with(MAGIC) {
        return Err("is damaged: it is no object of a backup".to_owned());
    }
    if (object.len() as u64) < length {
        return Err(format!("is cut off: it has {} of {length} bytes", object.len()));
    }
    let (body, sum) = object.split_last_chunk::<32>().filter(|(body, _)| body.len() >= HEADER_BYTES).ok_or_else(cut)?;
    if checksum(body) != *sum {
        return Err("is damaged: its checksum does not match".to_owned());
    }
    if head[4] != FORMAT_VERSION {
        return Err(format!("has format {}, which only a newer release reads", head[4]));
    }
    let payload = &body[HEADER_BYTES..];
    let content = match (key, head[5]) {
        (None, 0) => decompress(payload),
        (Some(key), 1) => decrypt(name, payload, key).and_then(|payload| decompress(&payload)),
        _ => None,
    };
    content.ok_or_else(|| "was not written under this name into this store".to_owned())
}

fn decrypt(name: &str, payload: &[u8], key: &MasterKey) -> Option<Vec<u8>> {
    let (salt, encrypted) = payload.split_at_checked(SALT_BYTES)?;
    let ((key, nonce), mut bytes) = (key.derive_object_key(salt)?, encrypted.to_vec());
    let length = key.open_in_place(nonce, Aad::from(name), &mut bytes).ok()?.len();
    bytes.truncate(length);
    Some(bytes)
}

fn decompress(payload: &[u8]) -> Option<Vec<u8>> {
    let (length, block) = payload.split_first_chunk()?;
    let length = u32::from_le_bytes(*length) as usize;
    let is_possible = length <= MAX_OBJECT_BYTES.min(block.len().saturating_mul(MAX_LZ4_EXPANSION_RATIO));
    is_possible.then(|| lz4_flex::block::decompress(block, length).ok()).flatten()
}

pub(in crate::backup) fn hex(bytes: &[u8]) -> String {
    let digit = |nibble: u8| char::from(b"0123456789abcdef"[usize::from(nibble)]);
    bytes.iter().flat_map(|byte| [digit(byte >> 4), digit(byte & 15)]).collect()
}

pub(in crate::backup) fn from_hex(text: &str) -> Option<Vec<u8>> {
    let digit = |byte: u8| char::from(byte).to_digit(16).map(|digit| digit as u8);
    text.as_bytes().chunks(2).map(|pair| Some(digit(pair[0])? << 4 | digit(*pair.get(1)?)?)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_cut_and_every_flipped_bit_is_refused() {
        let key = MasterKey([7; 32]);
        for key in [None, Some(&key)] {
            let object = seal("a", b"some rows, some rows, some rows", key, [1; SALT_BYTES]).unwrap();
            assert_eq!(unseal("a", &object, key).unwrap(), b"some rows, some rows, some rows");
            for at in 0..object.len() {
                assert!(unseal("a", &object[..at], key).unwrap_err().starts_with("is cut off"));
                let mut flipped = object.clone();
                flipped[at] ^= 1 << (at % 8);
                assert!(unseal("a", &flipped, key).is_err(), "byte {at}");
            }
        }
    }

    #[test]
    fn an_encrypted_object_is_bound_to_its_name_and_key() {
        let (key, other) = (MasterKey([7; 32]), MasterKey([8; 32]));
        let object = seal("a", b"secret", Some(&key), [1; SALT_BYTES]).unwrap();
        assert!(!object.windows(6).any(|bytes| bytes == b"secret"));
        assert!(unseal("b", &object, Some(&key)).is_err() && unseal("a", &object, Some(&other)).is_err());
        assert!(unseal("a", &seal("a", b"forged", None, [1; SALT_BYTES]).unwrap(), Some(&key)).is_err());
    }
}
