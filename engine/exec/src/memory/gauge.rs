//! The bytes that one operator holds in memory and on disk, for EXPLAIN ANALYZE.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The current and the peak number of bytes.
#[derive(Debug, Default)]
pub struct ByteGauge {
    now: AtomicUsize,
    pub(crate) peak: AtomicUsize,
}

impl ByteGauge {
    pub fn add(&self, bytes: usize) {
        self.peak.fetch_max(self.now.fetch_add(bytes, Relaxed) + bytes, Relaxed);
    }

    pub fn remove(&self, bytes: usize) {
        self.now.fetch_sub(bytes, Relaxed);
    }
}

/// The memory and the disk of one operator.
#[derive(Debug, Default)]
pub struct OperatorGauges {
    pub memory: ByteGauge,
    pub disk: ByteGauge,
}
