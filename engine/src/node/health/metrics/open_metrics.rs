//! Writes metrics in the OpenMetrics text format.

use super::{MetricFamily, MetricValue, Metrics};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, MetricEncoder, NoLabelSet, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;
use std::fmt;
use std::time::Duration;

impl MetricValue {
    fn encode(&self, kind: MetricType, encoder: &mut MetricEncoder<'_>) -> fmt::Result {
        match (self, kind) {
            (MetricValue::Number(number), MetricType::Counter) => {
                encoder.encode_counter::<NoLabelSet, _, f64>(number, None)
            }
            (MetricValue::Number(number), _) => encoder.encode_gauge(number),
            (MetricValue::Durations(all), _) => {
                let bound = |bound: Option<Duration>| bound.map_or(f64::INFINITY, |bound| bound.as_secs_f64());
                let buckets: Vec<(f64, u64)> =
                    all.power_of_two_buckets().map(|(end, count)| (bound(end), count)).collect();
                encoder.encode_histogram::<NoLabelSet>(all.sum().as_secs_f64(), all.count(), &buckets, None)
            }
        }
    }
}

/// Keeps the library's trait out of the public API.
#[derive(Debug)]
struct MetricFamilies(Vec<MetricFamily>);

impl Collector for MetricFamilies {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for MetricFamily { name, help, kind, label, series } in &self.0 {
            let mut family = encoder.encode_descriptor(name, help, None, *kind)?;
            for (value, reading) in series {
                match label {
                    Some(label) => reading.encode(*kind, &mut family.encode_family(&[(*label, value.as_str())])?)?,
                    None => reading.encode(*kind, &mut family)?,
                }
            }
        }
        Ok(())
    }
}

impl fmt::Display for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(MetricFamilies(self.families.clone())));
        text::encode(f, &registry)
    }
}
