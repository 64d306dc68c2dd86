//! The leader's records of its use, from which the node places and cuts ranges.

use crate::api::{Read, Request, TxnMeta};
use crate::footprint::RangeFootprint;
use crate::participant::service::Participant;
use crate::{DominantRequester, RangeTraffic, heat};
use std::sync::atomic::Ordering;
use std::time::Duration;

impl Participant {
    /// Counts a request as load, and offers it to the samples of keys and of transactions.
    pub(in crate::participant) fn count_request(&self, request: &Request) {
        self.seams.requests.fetch_add(1, Ordering::Relaxed);
        if let Some(meta) = transaction_of(request) {
            let serial = self.meter.lock().record(meta, request);
            self.sample_key_access(serial, request);
        }
    }

    pub(in crate::participant) fn count_gets(&self, meta: &TxnMeta, keys: &[&[u8]]) {
        self.count_plain_read(meta, || keys.iter().map(|key| Read::Get { key: key.to_vec() }).collect());
    }

    /// Counts a plain read like a request. That is built only if a sample wants it.
    pub(in crate::participant) fn count_plain_read(&self, meta: &TxnMeta, reads: impl Fn() -> Vec<Read>) {
        let request = || Request::Read { meta: *meta, reads: reads(), lock: None, speculative: false };
        self.seams.requests.fetch_add(1, Ordering::Relaxed);
        let serial = self.meter.lock().record_read(meta, request);
        if heat::is_sampled(serial) {
            self.sample_key_access(serial, &request());
        }
    }

    fn sample_key_access(&self, serial: u64, request: &Request) {
        if let Some(touch) = heat::sample_request(serial, request) {
            self.seams.heat.lock().add(touch);
        }
    }

    /// How long this leadership has lasted, and which node has sent most of its requests.
    pub fn leadership_usage(&self) -> (Duration, DominantRequester) {
        (self.runtime.now().duration_since(self.since), self.meter.lock().usage)
    }

    pub(in crate::participant) fn take_traffic(&self) -> RangeTraffic {
        std::mem::take(&mut self.meter.lock().traffic)
    }

    /// Begins a new sample of transactions.
    pub fn begin_sample(&self) {
        self.meter.lock().sampler = Some(Box::default());
    }

    /// The number of transactions in the sample; `None` if none is being taken.
    pub fn sample_size(&self) -> Option<usize> {
        self.meter.lock().sampler.as_ref().map(|sampler| sampler.transactions())
    }

    /// Ends the sample, and returns its transactions, oldest first.
    pub fn end_sample(&self) -> Vec<RangeFootprint> {
        let sampler = self.meter.lock().sampler.take();
        sampler.map(|sampler| sampler.finish()).unwrap_or_default()
    }
}

/// The transaction that a request reads, locks or writes for.
fn transaction_of(request: &Request) -> Option<&TxnMeta> {
    match request {
        Request::Read { meta, .. }
        | Request::Lock { meta, .. }
        | Request::LockWith { meta, .. }
        | Request::ReadWithGaps { meta, .. }
        | Request::CloseTimestamp { meta, .. }
        | Request::Refresh { meta, .. }
        | Request::Reduce { meta, .. } => Some(meta),
        other => other.prepare().map(|prepare| &prepare.meta),
    }
}
