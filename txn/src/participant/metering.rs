//! The leader's records of its use, from which the node places and cuts ranges.

use super::service::Participant;
use crate::footprint::Footprint;
use crate::{Traffic, Usage};
use std::time::Duration;

impl Participant {
    /// How long this leadership has lasted, and which node has sent most of its requests.
    pub fn usage(&self) -> (Duration, Usage) {
        (self.runtime.now().duration_since(self.since), self.meter.lock().usage)
    }

    pub(super) fn take_traffic(&self) -> Traffic {
        std::mem::take(&mut self.meter.lock().traffic)
    }

    /// Begins a new sample of transactions.
    pub fn begin_sample(&self) {
        self.meter.lock().sampler = Some(Box::default());
    }

    /// The number of transactions in the sample; `None` if none is being taken.
    pub fn sampled(&self) -> Option<usize> {
        self.meter.lock().sampler.as_ref().map(|sampler| sampler.transactions())
    }

    /// Ends the sample, and returns its transactions, oldest first.
    pub fn end_sample(&self) -> Vec<Footprint> {
        let sampler = self.meter.lock().sampler.take();
        sampler.map(|sampler| sampler.finish()).unwrap_or_default()
    }
}
