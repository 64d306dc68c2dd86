//! The CRC-32 of any part of a file, in a time that does not grow with the part's length.

use crc32fast::Hasher;
use std::ops::Range;

/// The distance between two prefixes whose checksums are kept.
const STEP_BYTES: usize = 512;

pub struct LogChecksums<'a> {
    bytes: &'a [u8],
    prefixes: Vec<u32>,
}

impl LogChecksums<'_> {
    pub fn new(bytes: &[u8]) -> LogChecksums<'_> {
        let mut prefixes = vec![0];
        for (at, step) in bytes.chunks_exact(STEP_BYTES).enumerate() {
            prefixes.push(continued(prefixes[at], step));
        }
        LogChecksums { bytes, prefixes }
    }

    pub fn of(&self, part: Range<usize>) -> u32 {
        // A CRC is linear: that of two parts in a row is the first's, shifted by the second's length, xor the second's.
        let mut shifted = Hasher::new_with_initial(self.before(part.start));
        shifted.combine(&Hasher::new_with_initial_len(0, part.len() as u64));
        shifted.finalize() ^ self.before(part.end)
    }

    fn before(&self, end: usize) -> u32 {
        continued(self.prefixes[end / STEP_BYTES], &self.bytes[end - end % STEP_BYTES..end])
    }
}

fn continued(checksum: u32, bytes: &[u8]) -> u32 {
    let mut hasher = Hasher::new_with_initial(checksum);
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_has_the_checksum_of_its_bytes() {
        let bytes: Vec<u8> = (0..4 * STEP_BYTES).map(|at| (at * at / 7) as u8).collect();
        let checksums = LogChecksums::new(&bytes);
        let borders = [0, 1, 100, STEP_BYTES - 1, STEP_BYTES, STEP_BYTES + 1, 3 * STEP_BYTES + 5, bytes.len()];
        for (at, &start) in borders.iter().enumerate() {
            for &end in &borders[at..] {
                assert_eq!(checksums.of(start..end), crc32fast::hash(&bytes[start..end]), "{start}..{end}");
            }
        }
    }
}
