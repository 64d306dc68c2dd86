//! A sample of the keys that this node's leaders are asked for.
//!
//! One request in 64 is sampled. The node collects the sample every few seconds. A sample that grows too large
//! meanwhile is thinned out, and each of its keys then stands for more requests.

use crate::api::{Read, Request};

/// One request in 2 to the power of this is sampled.
const SAMPLING_INTERVAL_LOG2: u32 = 6;
/// Maximum number of keys in a sample.
const MAX_SAMPLED_KEYS: usize = 4096;
/// Bytes of a key that are kept.
const SAMPLED_KEY_PREFIX_BYTES: usize = 48;

/// The prefix of a key that a sampled request accessed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SampledAccess {
    pub key: Vec<u8>,
    pub is_write: bool,
}

/// The keys sampled since the node last collected the sample.
#[derive(Debug, Default)]
pub struct KeyAccessSample {
    /// In the order of their requests.
    pub touches: Vec<SampledAccess>,
    /// How often the sample was halved.
    halvings: u32,
    offered: u64,
}

impl KeyAccessSample {
    /// The number of requests that each key stands for.
    pub fn weight(&self) -> u64 {
        1 << (SAMPLING_INTERVAL_LOG2 + self.halvings)
    }

    pub(crate) fn add(&mut self, touch: SampledAccess) {
        self.offered += 1;
        if !self.offered.is_multiple_of(1 << self.halvings) {
            return;
        }
        self.touches.push(touch);
        if self.touches.len() == MAX_SAMPLED_KEYS {
            self.touches = std::mem::take(&mut self.touches).into_iter().step_by(2).collect();
            self.halvings += 1;
        }
    }
}

/// Multiples of the golden ratio choose evenly, even if transactions repeat one sequence of requests.
fn fibonacci_hash(serial: u64) -> u64 {
    serial.wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// Whether a range's request number `serial` is sampled.
pub(crate) fn is_sampled(serial: u64) -> bool {
    fibonacci_hash(serial) >> (u64::BITS - SAMPLING_INTERVAL_LOG2) == 0
}

/// The key to record for a range's request number `serial`, if that request is sampled.
pub(crate) fn sample_request(serial: u64, request: &Request) -> Option<SampledAccess> {
    if !is_sampled(serial) {
        return None;
    }
    let any = |count: usize| ((fibonacci_hash(serial) >> 32) as usize).checked_rem(count);
    let (key, is_write) = match request {
        Request::Read { reads, .. }
        | Request::ReadWithGaps { reads, .. }
        | Request::Lock { reads, .. }
        | Request::LockWith { reads, .. } => match &reads[any(reads.len())?] {
            Read::Get { key } => (key, false),
            Read::Scan { span, .. } => (&span.start, false),
        },
        Request::Reduce { span, .. } => (&span.start, false),
        other => {
            let writes = &other.prepare()?.writes;
            (&writes[any(writes.len())?].key, true)
        }
    };
    let key = crate::mvcc::piece::base_key(key);
    Some(SampledAccess { key: key[..key.len().min(SAMPLED_KEY_PREFIX_BYTES)].to_vec(), is_write })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thinned_sample_keeps_its_weight() {
        let mut sample = KeyAccessSample::default();
        (0..100_000).for_each(|_| sample.add(SampledAccess { key: vec![1], is_write: false }));
        assert!(sample.touches.len() < MAX_SAMPLED_KEYS);
        assert!((sample.touches.len() as u64 * sample.weight()).abs_diff(6_400_000) <= sample.weight());
    }
}
