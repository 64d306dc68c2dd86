//! The CRC-32 of any part of a file, in a time that does not grow with the part's length.

use crc32fast::Hasher;
use std::ops::Range;

/// The distance between two prefixes whose checksums are kept.
const PREFIX_INTERVAL_BYTES: usize = 512;

pub struct LogChecksums<'a> {
    bytes: &'a [u8],
    prefixes: Vec<u32>,
}

impl LogChecksums<'_> {
    pub fn new(bytes: &[u8]) -> LogChecksums<'_> {
        let mut prefixes = vec![0];
        for (at, step) in bytes.chunks_exact(PREFIX_INTERVAL_BYTES).enumerate() {
            prefixes.push(extend_checksum(prefixes[at], step));
        }
        LogChecksums { bytes, prefixes }
    }

    pub fn of(&self, part: Range<usize>) -> u32 {
        // A CRC is linear: that of two parts in a row is the first's, shifted by the second's length, xor the second's.
        let mut shifted = Hasher::new_with_initial(self.prefix_checksum(part.start));
        shifted.combine(&Hasher::new_with_initial_len(0, part.len() as u64));
        shifted.finalize() ^ self.prefix_checksum(part.end)
    }

    fn prefix_checksum(&self, end: usize) -> u32 {
        extend_checksum(self.prefixes[end / PREFIX_INTERVAL_BYTES], &self.bytes[end - end % PREFIX_INTERVAL_BYTES..end])
    }
}

fn extend_checksum(checksum: u32, bytes: &[u8]) -> u32 {
    let mut hasher = Hasher::new_with_initial(checksum);
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_has_the_checksum_of_its_bytes() {
        let bytes: Vec<u8> = (0..4 * PREFIX_INTERVAL_BYTES).map(|at| (at * at / 7) as u8).collect();
        let checksums = LogChecksums::new(&bytes);
        let borders = [
            0,
            1,
            100,
            PREFIX_INTERVAL_BYTES - 1,
            PREFIX_INTERVAL_BYTES,
            PREFIX_INTERVAL_BYTES + 1,
            3 * PREFIX_INTERVAL_BYTES + 5,
            bytes.len(),
        ];
        for (at, &start) in borders.iter().enumerate() {
            for &end in &borders[at..] {
                assert_eq!(checksums.of(start..end), crc32fast::hash(&bytes[start..end]), "{start}..{end}");
            }
        }
    }
}
