//! A sample of whole transactions in one range, each with the keys that it has read and written there. It shows which nodes use
//! which keys, and where the range can be cut without cutting transactions.
//!
//! Transactions are chosen by a hash of their [`TxnAge`], so that all requests of one are seen. A sample that grows too large drops
//! half of them, so its cost hardly depends on the range's rate.

use crate::TxnAge;
use crate::api::{Read, Request, TxnMeta};
use crate::mvcc::piece;
use crate::usage::reported_copy_reads;
use quorate_sort::IndirectSort;
use quorate_storage::{NodeId, Span};
use std::collections::BTreeMap;

/// The most transactions in a sample, and the most spans and keys of all of them.
const MAX_SAMPLE_TXNS_AND_KEYS: (usize, usize) = (2_048, 16_384);
/// The most reads that are kept of one transaction, and the most written keys beside the last.
const MAX_TXN_READS_AND_WRITES: (usize, usize) = (64, 32);
/// Bytes of a key that are kept.
const SAMPLED_KEY_PREFIX_BYTES: usize = 128;

/// The use that one transaction has made of a range.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RangeFootprint {
    /// The node of its session.
    pub gateway: NodeId,
    /// The number of its requests, and of the reads in a copy that it has reported.
    pub requests: u64,
    /// The extent of each request that has read, locked or refreshed.
    pub reads: Vec<Span>,
    /// Written keys, ascending: the least, the greatest, and evenly spaced others.
    pub writes: Vec<Vec<u8>>,
    /// Whether it writes in no other range.
    pub commits_alone: bool,
}

impl RangeFootprint {
    /// The extent of its writes.
    pub fn written_span(&self) -> Option<Span> {
        Some(Span::new(self.writes.first()?.clone(), Span::point(self.writes.last()?).end))
    }

    fn size(&self) -> usize {
        self.reads.len() + self.writes.len()
    }

    fn add(&mut self, request: &Request) {
        self.requests += 1 + reported_copy_reads(request);
        if let Some(prepare) = request.prepare() {
            let spaced =
                prepare.writes.iter().step_by(prepare.writes.len().div_ceil(MAX_TXN_READS_AND_WRITES.1).max(1));
            let keys = spaced.chain(prepare.writes.last()).map(|write| truncate_key(piece::base_key(&write.key)));
            self.writes = keys.map(<[u8]>::to_vec).collect();
            self.writes.dedup();
            self.commits_alone = matches!(request, Request::CommitOne(_) | Request::CommitOneHolding(..));
        } else if self.reads.len() < MAX_TXN_READS_AND_WRITES.0 {
            self.reads.extend(read_extent(request));
        }
    }
}

/// A sample that is being taken.
#[derive(Debug, Default)]
pub(crate) struct FootprintSampler {
    /// One transaction in 2 to the power of this is sampled.
    rarity: u32,
    /// Each with the number of the request with which it arrived. Ages give no order in time: while nothing is written,
    /// all transactions have one read ID, and sort by their gateways.
    footprints: BTreeMap<TxnAge, (u64, RangeFootprint)>,
    /// The number of sampled requests.
    requests: u64,
    /// The sum of their sizes.
    size: usize,
}

fn is_txn_sampled(TxnAge { first, .. }: TxnAge, rarity: u32) -> bool {
    let mixed = (first.counter ^ first.gateway.rotate_left(40)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed.leading_zeros() >= rarity
}

impl FootprintSampler {
    pub(crate) fn record_request(&mut self, meta: &TxnMeta, request: &Request) {
        if !is_txn_sampled(meta.start, self.rarity) {
            return;
        }
        self.requests += 1;
        let (_, footprint) = self.footprints.entry(meta.start).or_insert((self.requests, RangeFootprint::default()));
        footprint.gateway = NodeId(meta.attempt.gateway);
        self.size -= footprint.size();
        footprint.add(request);
        self.size += footprint.size();
        if self.footprints.len() >= MAX_SAMPLE_TXNS_AND_KEYS.0 || self.size >= MAX_SAMPLE_TXNS_AND_KEYS.1 {
            self.rarity += 1;
            self.footprints.retain(|start, _| is_txn_sampled(*start, self.rarity));
            self.size = self.footprints.values().map(|(_, footprint)| footprint.size()).sum();
        }
    }

    pub(crate) fn transactions(&self) -> usize {
        self.footprints.len()
    }

    /// The transactions, in the order of their arrival.
    pub(crate) fn finish(self) -> Vec<RangeFootprint> {
        let mut footprints = Vec::from_iter(self.footprints.into_values());
        footprints.indirect_sort_by_key(|(arrival, _)| *arrival);
        footprints.into_iter().map(|(_, footprint)| footprint).collect()
    }
}

fn truncate_key(key: &[u8]) -> &[u8] {
    &key[..key.len().min(SAMPLED_KEY_PREFIX_BYTES)]
}

/// The smallest span that holds all that a request reads.
fn read_extent(request: &Request) -> Option<Span> {
    let of_span = |span: &Span| match Span::new(truncate_key(&span.start), truncate_key(&span.end)) {
        short if short.start < short.end => short,
        short => Span::point(&short.start),
    };
    let of_read = |read: &Read| match read {
        Read::Get { key } => Span::point(truncate_key(key)),
        // A scan with a limit seldom gets far.
        Read::Scan { span, limit: 1.., reverse: false } => Span::point(truncate_key(&span.start)),
        Read::Scan { span, .. } => of_span(span),
    };
    let join = |one: Span, other: Span| Span::new(one.start.min(other.start), one.end.max(other.end));
    match request {
        Request::Read { reads, .. }
        | Request::ReadWithGaps { reads, .. }
        | Request::Lock { reads, .. }
        | Request::LockWith { reads, .. } => reads.iter().map(of_read).reduce(join),
        Request::Reduce { span, .. } => Some(of_span(span)),
        Request::Refresh { spans, .. } => spans.iter().map(|read| of_span(&read.span)).reduce(join),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Attempt, TxnId};

    /// The sample of so many transactions, each of which reads so many keys in separate requests.
    fn sample(transactions: u64, reads: u64) -> Vec<RangeFootprint> {
        let mut sampler = FootprintSampler::default();
        for counter in 0..transactions {
            let attempt = Attempt { counter, gateway: counter % 3, ..Attempt::default() };
            let meta = TxnMeta { attempt, start: TxnAge { read_id: TxnId(1), first: attempt }, read_id: TxnId(1) };
            for key in 0..reads {
                let reads = vec![Read::Get { key: key.to_be_bytes().into() }];
                sampler.record_request(&meta, &Request::Read { meta, reads, lock: None, speculative: false });
            }
        }
        sampler.finish()
    }

    #[test]
    fn transactions_with_one_read_id_keep_the_order_of_their_arrival() {
        assert_eq!(Vec::from_iter(sample(6, 2).iter().map(|it| it.gateway.0)), [0, 1, 2, 0, 1, 2]);
    }

    #[test]
    fn a_sample_stays_small_and_its_transactions_whole() {
        assert_eq!(sample(100, 3).len(), 100);
        assert!((MAX_SAMPLE_TXNS_AND_KEYS.0 / 3..MAX_SAMPLE_TXNS_AND_KEYS.0).contains(&sample(20_000, 1).len()));
        let long = sample(1_000, 100);
        assert!(
            (MAX_SAMPLE_TXNS_AND_KEYS.1 / 3..MAX_SAMPLE_TXNS_AND_KEYS.1)
                .contains(&long.iter().map(RangeFootprint::size).sum::<usize>())
        );
        assert!(long.iter().all(|it| (it.requests, it.reads.len()) == (100, MAX_TXN_READS_AND_WRITES.0)));
    }
}
