//! A sample of whole transactions in one range, each with the keys that it has read and written there. It shows which nodes use
//! which keys, and where the range can be cut without cutting transactions.
//!
//! Transactions are chosen by a hash of their [`StartId`], so that all requests of one are seen. A sample that grows too large drops
//! half of them, so its cost hardly depends on the range's rate.

use crate::StartId;
use crate::api::{Read, Request, TxnMeta};
use crate::mvcc::piece;
use crate::usage::copy_reads;
use quorate_storage::{NodeId, Span};
use std::collections::BTreeMap;

/// The most transactions in a sample, and the most spans and keys of all of them.
const SAMPLE_LIMITS: (usize, usize) = (2_048, 16_384);
/// The most reads that are kept of one transaction, and the most written keys beside the last.
const TRANSACTION_LIMITS: (usize, usize) = (64, 32);
/// Bytes of a key that are kept.
const KEY_BYTES: usize = 128;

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
    pub fn written(&self) -> Option<Span> {
        Some(Span::new(self.writes.first()?.clone(), Span::point(self.writes.last()?).end))
    }

    fn size(&self) -> usize {
        self.reads.len() + self.writes.len()
    }

    fn add(&mut self, request: &Request) {
        self.requests += 1 + copy_reads(request);
        if let Some(prepare) = request.prepare() {
            let spaced = prepare.writes.iter().step_by(prepare.writes.len().div_ceil(TRANSACTION_LIMITS.1).max(1));
            let keys = spaced.chain(prepare.writes.last()).map(|write| shortened(piece::neighbour(&write.key)));
            self.writes = keys.map(<[u8]>::to_vec).collect();
            self.writes.dedup();
            self.commits_alone = matches!(request, Request::CommitOne(_) | Request::CommitOneHolding(..));
        } else if self.reads.len() < TRANSACTION_LIMITS.0 {
            self.reads.extend(extent(request));
        }
    }
}

/// A sample that is being taken.
#[derive(Debug, Default)]
pub(crate) struct FootprintSampler {
    /// One transaction in 2 to the power of this is sampled.
    rarity: u32,
    footprints: BTreeMap<StartId, RangeFootprint>,
    /// The sum of their sizes.
    size: usize,
}

fn is_chosen(StartId { first, .. }: StartId, rarity: u32) -> bool {
    let mixed = (first.counter ^ first.gateway.rotate_left(40)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed.leading_zeros() >= rarity
}

impl FootprintSampler {
    pub(crate) fn note(&mut self, meta: &TxnMeta, request: &Request) {
        if !is_chosen(meta.start, self.rarity) {
            return;
        }
        let footprint = self.footprints.entry(meta.start).or_default();
        footprint.gateway = NodeId(meta.attempt.gateway);
        self.size -= footprint.size();
        footprint.add(request);
        self.size += footprint.size();
        if self.footprints.len() >= SAMPLE_LIMITS.0 || self.size >= SAMPLE_LIMITS.1 {
            self.rarity += 1;
            self.footprints.retain(|start, _| is_chosen(*start, self.rarity));
            self.size = self.footprints.values().map(RangeFootprint::size).sum();
        }
    }

    pub(crate) fn transactions(&self) -> usize {
        self.footprints.len()
    }

    /// The transactions, oldest first.
    pub(crate) fn finish(self) -> Vec<RangeFootprint> {
        self.footprints.into_values().collect()
    }
}

fn shortened(key: &[u8]) -> &[u8] {
    &key[..key.len().min(KEY_BYTES)]
}

/// The smallest span that holds all that a request reads.
fn extent(request: &Request) -> Option<Span> {
    let of_span = |span: &Span| match Span::new(shortened(&span.start), shortened(&span.end)) {
        short if short.start < short.end => short,
        short => Span::point(&short.start),
    };
    let of_read = |read: &Read| match read {
        Read::Get { key } => Span::point(shortened(key)),
        // A scan with a limit seldom gets far.
        Read::Scan { span, limit: 1.., reverse: false } => Span::point(shortened(&span.start)),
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
            let attempt = Attempt { counter, gateway: 1, ..Attempt::default() };
            let meta = TxnMeta { attempt, start: StartId { read_id: TxnId(1), first: attempt }, read_id: TxnId(1) };
            for key in 0..reads {
                let reads = vec![Read::Get { key: key.to_be_bytes().into() }];
                sampler.note(&meta, &Request::Read { meta, reads, lock: None, speculative: false });
            }
        }
        sampler.finish()
    }

    #[test]
    fn a_sample_stays_small_and_its_transactions_whole() {
        assert_eq!(sample(100, 3).len(), 100);
        assert!((SAMPLE_LIMITS.0 / 3..SAMPLE_LIMITS.0).contains(&sample(20_000, 1).len()));
        let long = sample(1_000, 100);
        assert!((SAMPLE_LIMITS.1 / 3..SAMPLE_LIMITS.1).contains(&long.iter().map(RangeFootprint::size).sum::<usize>()));
        assert!(long.iter().all(|it| (it.requests, it.reads.len()) == (100, TRANSACTION_LIMITS.0)));
    }
}
