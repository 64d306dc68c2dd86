//! A sample of whole transactions, each with the extent of the keys that it has used in a range. It shows where a busy range can
//! be cut without cutting transactions.
//!
//! Transactions are chosen by a hash of their [`StartId`], so that all requests of one are seen. Nothing is sampled unless the node
//! asks for it.

use crate::StartId;
use crate::api::{Read, Request};
use crate::mvcc::piece;
use parking_lot::Mutex;
use quorate_storage::{RangeId, Span};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// At first one transaction in 2 to the power of this is sampled.
const RARITY: u32 = 2;
/// Maximum number of extents; at that, half of the transactions are dropped.
const MOST_EXTENTS: usize = 4_096;
/// Bytes of a key that are kept.
const KEY_BYTES: usize = 128;
/// The fewest transactions that say anything about a range.
const ENOUGH: usize = 64;

/// The least and the greatest key that a transaction has used in a range.
type Extent = (Vec<u8>, Vec<u8>);

/// The sample of a node's leaders.
#[derive(Debug, Default)]
pub struct Footprints {
    /// See [`RARITY`]; 0 while nothing is sampled.
    rarity: AtomicU32,
    /// Held for one request.
    extents: Mutex<BTreeMap<(RangeId, StartId), Extent>>,
}

fn is_chosen(StartId { first, .. }: StartId, rarity: u32) -> bool {
    let mixed = (first.counter ^ first.gateway.rotate_left(40)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    rarity > 0 && mixed.leading_zeros() >= rarity
}

impl Footprints {
    /// Ends the sample so far, and returns it. A new one is taken if it `goes_on`.
    pub fn take(&self, goes_on: bool) -> BTreeMap<RangeId, Sample> {
        self.rarity.store(if goes_on { RARITY } else { 0 }, Relaxed);
        let mut samples: BTreeMap<RangeId, Sample> = BTreeMap::new();
        for ((range, _), extent) in std::mem::take(&mut *self.extents.lock()) {
            samples.entry(range).or_default().0.push(extent);
        }
        samples
    }

    pub(crate) fn note(&self, range: RangeId, start: StartId, request: &Request) {
        if !is_chosen(start, self.rarity.load(Relaxed)) {
            return;
        }
        let keys = keys_of(request).into_iter().map(|key| &key[..key.len().min(KEY_BYTES)]);
        let (Some(least), Some(greatest)) = (keys.clone().min(), keys.max()) else { return };
        let mut extents = self.extents.lock();
        let (low, high) = extents.entry((range, start)).or_insert_with(|| (least.to_vec(), greatest.to_vec()));
        (*low, *high) = (least.min(low).to_vec(), greatest.max(high).to_vec());
        if extents.len() >= MOST_EXTENTS {
            let rarity = self.rarity.fetch_add(1, Relaxed) + 1;
            extents.retain(|(_, start), _| is_chosen(*start, rarity));
        }
    }
}

/// Keys of a request, its outermost ones among them.
fn keys_of(request: &Request) -> Vec<&[u8]> {
    fn bounds(span: &Span) -> [&[u8]; 2] {
        [&span.start, &span.end]
    }
    fn of_read(read: &Read) -> [&[u8]; 2] {
        match read {
            Read::Get { key } => [key, key],
            Read::Scan { span, .. } => bounds(span),
        }
    }
    match request {
        Request::Read { reads, .. } | Request::Lock { reads, .. } | Request::LockWith { reads, .. } => {
            reads.iter().flat_map(of_read).collect()
        }
        Request::Reduce { span, .. } => bounds(span).into(),
        other => {
            let writes = other.prepare().map_or(&[][..], |prepare| &prepare.writes);
            writes.first().into_iter().chain(writes.last()).map(|write| piece::neighbour(&write.key)).collect()
        }
    }
}

/// The sampled transactions of one range.
#[derive(Clone, Debug, Default)]
pub struct Sample(Vec<Extent>);

impl Sample {
    /// Whether it is large enough to be judged.
    pub fn is_telling(&self) -> bool {
        self.0.len() >= ENOUGH
    }

    /// Whether a cut before `key` leaves a quarter of the transactions to each side, and under a tenth on both.
    pub fn is_divided_by(&self, key: &[u8]) -> bool {
        let left = self.0.iter().filter(|(_, greatest)| greatest.as_slice() < key).count();
        self.divides(left, self.0.iter().filter(|(least, _)| least.as_slice() >= key).count())
    }

    fn divides(&self, left: usize, right: usize) -> bool {
        let all = self.0.len();
        self.is_telling() && 4 * left.min(right) >= all && 10 * (all - left - right) < all
    }

    /// The key that [divides](Sample::is_divided_by) the transactions most evenly, if any does.
    pub fn cut(&self) -> Option<Vec<u8>> {
        let (mut starts, mut ends): (Vec<_>, Vec<_>) = self.0.iter().map(|(least, greatest)| (least, greatest)).unzip();
        starts.sort_unstable();
        ends.sort_unstable();
        let sides =
            |key| (ends.partition_point(|end| *end < key), starts.len() - starts.partition_point(|it| *it < key));
        let cuts =
            starts.iter().map(|key| (*key, sides(*key))).filter(|(_, (left, right))| self.divides(*left, *right));
        cuts.max_by_key(|(_, (left, right))| *left.min(right)).map(|(key, _)| key.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::TxnMeta;
    use crate::{Attempt, TxnId};

    /// The sample of so many transactions, each of which reads its keys in separate requests.
    fn sample(count: u64, keys: impl Fn(u64) -> Vec<u64>) -> Sample {
        let footprints = Footprints::default();
        footprints.take(true);
        for counter in 0..count {
            let attempt = Attempt { counter, gateway: 1, ..Attempt::default() };
            let meta = TxnMeta { attempt, start: StartId { read_id: TxnId(1), first: attempt }, read_id: TxnId(1) };
            for key in keys(counter) {
                let reads = vec![Read::Get { key: key.to_be_bytes().into() }];
                footprints.note(RangeId(4), meta.start, &Request::Read { meta, reads, lock: None, speculative: false });
            }
        }
        footprints.take(false).remove(&RangeId(4)).unwrap_or_default()
    }

    #[test]
    fn independent_rows_are_cut_in_the_middle_of_their_load() {
        let sample = sample(100_000, |number| vec![(number % 101).pow(2)]);
        assert!(sample.0.len() < MOST_EXTENTS);
        let key = u64::from_be_bytes(sample.cut().unwrap().try_into().unwrap());
        assert!((45 * 45..=55 * 55).contains(&key), "{key}");
    }

    #[test]
    fn no_cut_separates_rows_from_their_index_or_divides_a_hot_row() {
        assert_eq!(sample(2_000, |number| vec![number % 101, 1_000 + number % 97]).cut(), None);
        assert_eq!(sample(2_000, |number| vec![if number % 7 == 0 { number } else { 1_000 }]).cut(), None);
        assert_eq!(sample(100, |number| vec![number]).cut(), None, "too few");
    }

    #[test]
    fn the_cut_of_ascending_keys_does_not_last() {
        let cut = sample(2_000, |number| vec![number]).cut().unwrap();
        assert!(!sample(2_000, |number| vec![2_000 + number]).is_divided_by(&cut));
    }
}
