//! Blocked Bloom filters: all bits of a key lie together, so a lookup takes one cache miss or one small read.

use lsm_tree::table::filter::standard_bloom::Builder;

/// The bytes of one line of a filter on disk.
pub(super) const FILTER_LINE_BYTES: usize = 60;
/// With these, about one lookup in 700 reads a block needlessly.
const KEYS_PER_LINE: usize = 30;
const PROBES_PER_KEY: usize = 8;
/// A filter in memory begins with a multiple of this many words, so that it can be halved often.
const FILTER_WORDS_GRANULARITY: usize = 1024;
/// An odd multiplier that spreads a hash over its high bits.
const HASH_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// The hash of a key, which serves all filters of a lookup.
#[derive(Clone, Copy, Debug)]
pub struct KeyHash(u64);

impl KeyHash {
    pub fn of(key: &[u8]) -> KeyHash {
        KeyHash(Builder::get_hash(key))
    }

    /// One of `count` places, chosen by the high bits. Half as many places halve the result.
    pub(super) fn bucket_index(self, count: usize) -> usize {
        ((u128::from(self.0) * count as u128) >> 64) as usize
    }

    /// The byte and the mask of each of its bits in a line.
    fn bits_in_line(mut self) -> [(usize, u8); PROBES_PER_KEY] {
        std::array::from_fn(|_| {
            self.0 = self.0.wrapping_mul(HASH_MULTIPLIER);
            let bit = self.bucket_index(8 * FILTER_LINE_BYTES);
            (bit / 8, 1 << (bit % 8))
        })
    }

    pub(super) fn is_in_line(self, line: &[u8]) -> bool {
        self.bits_in_line().into_iter().all(|(byte, mask)| line[byte] & mask != 0)
    }

    /// Two bits only, since a [`KeyFilter`] may get nearly as many keys as it has bits.
    fn bits_in_word(self) -> u64 {
        (1 << (self.0 & 63)) | (1 << ((self.0 >> 6) & 63))
    }
}

/// The lines of a filter for `count` keys.
pub(super) fn build_filter_lines<'k>(
    keys: impl Iterator<Item = &'k [u8]>,
    count: usize,
) -> Vec<[u8; FILTER_LINE_BYTES]> {
    let mut lines = vec![[0; FILTER_LINE_BYTES]; count.div_ceil(KEYS_PER_LINE)];
    for hash in keys.map(KeyHash::of) {
        let place = hash.bucket_index(lines.len());
        for (byte, mask) in hash.bits_in_line() {
            lines[place][byte] |= mask;
        }
    }
    lines
}

/// A filter in memory that never grows: with more keys, it rules out fewer others.
#[derive(Debug)]
pub struct KeyFilter {
    words: Vec<u64>,
}

impl KeyFilter {
    /// An empty filter of about this many bytes.
    pub fn new(bytes: usize) -> KeyFilter {
        KeyFilter {
            words: vec![0; (bytes / size_of::<u64>() / FILTER_WORDS_GRANULARITY).max(1) * FILTER_WORDS_GRANULARITY],
        }
    }

    pub fn bytes(&self) -> usize {
        size_of_val(self.words.as_slice())
    }

    pub fn insert(&mut self, key: &[u8]) {
        let hash = KeyHash::of(key);
        let place = hash.bucket_index(self.words.len());
        self.words[place] |= hash.bits_in_word();
    }

    pub fn may_have(&self, hash: KeyHash) -> bool {
        self.words[hash.bucket_index(self.words.len())] & hash.bits_in_word() == hash.bits_in_word()
    }

    /// Halves the filter until it has at most `bytes`, if it can. It keeps all its keys.
    pub fn shrink_to(&mut self, bytes: usize) {
        while self.bytes() > bytes && self.words.len().is_multiple_of(2) {
            self.words = self.words.chunks(2).map(|pair| pair[0] | pair[1]).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_have_their_keys_and_few_others() {
        let keys = Vec::from_iter((0..20_000u32).map(u32::to_be_bytes));
        let (present, absent) = keys.split_at(10_000);
        let found = |has: &dyn Fn(KeyHash) -> bool| {
            [present, absent].map(|keys| keys.iter().filter(|key| has(KeyHash::of(*key))).count())
        };
        let lines = build_filter_lines(present.iter().map(|key| &key[..]), present.len());
        assert!(matches!(found(&|hash| hash.is_in_line(&lines[hash.bucket_index(lines.len())])), [10_000, ..40]));
        let mut filter = KeyFilter::new(48 << 10);
        present.iter().for_each(|key| filter.insert(key));
        filter.shrink_to(13 << 10);
        assert_eq!(filter.bytes(), 12 << 10);
        assert!(matches!(found(&|hash| filter.may_have(hash)), [10_000, ..600]));
    }
}
