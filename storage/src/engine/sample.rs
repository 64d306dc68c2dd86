//! Weighted keys that show how large a span is and where its bytes lie.

use super::Pairs;
use crate::Error;
use bytes::Bytes;

/// A sample that is taken by a scan has at most this many keys.
const MAX_SAMPLES: usize = 512;

/// A key that stands for the data around it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySample {
    /// The engine key.
    pub key: Bytes,
    /// Approximate bytes of keys and values, before compression.
    pub bytes: u64,
}

/// Samples by reading everything. The weights add up to the exact size.
pub(super) fn sample_by_scan(pairs: Pairs<'_>) -> Result<Vec<KeySample>, Error> {
    let (mut samples, mut total) = (Vec::<KeySample>::new(), 0);
    for pair in pairs {
        let (key, value) = pair?;
        let bytes = (key.len() + value.len()) as u64;
        total += bytes;
        samples.push(KeySample { key, bytes });
        if samples.len() == MAX_SAMPLES {
            merge_neighbours(&mut samples, total / (MAX_SAMPLES as u64 / 2));
        }
    }
    Ok(samples)
}

/// Merges adjacent samples until each but the last weighs at least `bytes`.
pub(super) fn merge_neighbours(samples: &mut Vec<KeySample>, bytes: u64) {
    samples.dedup_by(|next, kept| {
        let merges = kept.bytes < bytes;
        if merges {
            kept.bytes += next.bytes;
        }
        merges
    });
}
