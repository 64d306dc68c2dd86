//! The distribution of one column: its common values, and a histogram of the others with equally many rows in each bucket.

use quorate_types::{Type, Value};

const MICROS_PER_DAY: f64 = 86_400e6;

/// The statistics of a column. All shares are of the table's rows.
#[derive(Clone, Debug)]
pub struct ColumnStatistics {
    /// The type in which its values are stored.
    pub ty: Type,
    /// The share of NULLs.
    pub nulls: f64,
    /// Average bytes of a value.
    pub width: f64,
    /// The number of distinct values besides NULL.
    pub distinct: f64,
    /// The most common values with their shares, the largest first.
    pub common: Vec<(Value, f64)>,
    /// The bounds of the histogram's buckets, ascending; fewer than two if there is none.
    pub bounds: Vec<Value>,
    /// The correlation between the order of the values and that of the primary key, from -1 to 1.
    pub correlation: Option<f64>,
    /// Whether the sample rows hold its values; long ones are left out.
    pub is_sampled: bool,
}

impl ColumnStatistics {
    /// The statistics of a column without rows.
    pub fn empty(ty: Type) -> ColumnStatistics {
        let (common, bounds) = (Vec::new(), Vec::new());
        let is_sampled = false;
        ColumnStatistics { ty, nulls: 0.0, width: 0.0, distinct: 0.0, common, bounds, correlation: None, is_sampled }
    }

    /// The counts alone.
    pub fn without_values(&self) -> ColumnStatistics {
        let ColumnStatistics { nulls, width, distinct, .. } = *self;
        ColumnStatistics { nulls, width, distinct, ..ColumnStatistics::empty(self.ty.clone()) }
    }

    /// The share of rows whose value is neither NULL nor common.
    fn non_common_fraction(&self) -> f64 {
        (1.0 - self.nulls - self.common.iter().map(|(_, share)| share).sum::<f64>()).max(0.0)
    }

    /// The share of one value that is not common.
    pub(super) fn non_common_value_selectivity(&self) -> f64 {
        self.non_common_fraction() / (self.distinct - self.common.len() as f64).max(1.0)
    }

    /// The share of rows that equal a value, or an average one if it is unknown.
    pub(super) fn equality_selectivity(&self, value: Option<&Value>) -> f64 {
        match value {
            None => (1.0 - self.nulls) / self.distinct.max(1.0),
            Some(Value::Null) => 0.0,
            Some(value) => self
                .common
                .iter()
                .find(|(known, _)| known == value)
                .map_or(self.non_common_value_selectivity(), |found| found.1),
        }
    }

    /// Whether some values have many times the rows of others.
    pub(super) fn is_skewed(&self) -> bool {
        let (Some((_, most)), Some((_, least))) = (self.common.first(), self.common.last()) else { return false };
        *most > 4.0 * if self.non_common_fraction() > 1e-6 { self.non_common_value_selectivity() } else { *least }
    }

    pub(super) fn has_values(&self) -> bool {
        !self.common.is_empty() || self.bounds.len() > 1
    }

    /// The share of rows below a value, or up to it. `None` is above all values.
    ///
    /// The newest keys are beyond the histogram, so it is assumed to continue with one more bucket like its last.
    pub(super) fn less_than_selectivity(&self, value: Option<&Value>, inclusive: bool) -> f64 {
        let is_below = |known: &Value| value.is_none_or(|value| if inclusive { known <= value } else { known < value });
        let common: f64 = self.common.iter().filter(|(known, _)| is_below(known)).map(|(_, share)| share).sum();
        let buckets = self.bounds.len().saturating_sub(1);
        let passed = match (self.bounds.partition_point(is_below), value) {
            _ if buckets == 0 => return common + self.non_common_fraction() * if value.is_some() { 0.5 } else { 1.0 },
            (0, _) => 0.0,
            (count, None) => count as f64,
            (count, Some(value)) => {
                let low = (count - 1).min(buckets - 1);
                let within = interpolate_position(&self.bounds[low], &self.bounds[low + 1], value).unwrap_or(0.5);
                let first = (count - 1) as f64;
                (low as f64 + within).clamp(first, first + 1.0)
            }
        };
        common + self.non_common_fraction() * passed / buckets as f64
    }
}

/// The position of a value on a line where `low` is 0 and `high` is 1.
fn interpolate_position(low: &Value, high: &Value, value: &Value) -> Option<f64> {
    let [low, high, value] = match (low.as_str(), high.as_str(), value.as_str()) {
        (Some(low), Some(high), Some(value)) => {
            let shared = low.bytes().zip(high.bytes()).take_while(|(one, other)| one == other).count();
            let digits = |text: &str| {
                let rest = text.bytes().skip(shared).take(6);
                rest.rev().fold(0.0, |fraction, byte| (fraction + f64::from(byte)) / 256.0)
            };
            [low, high, value].map(digits)
        }
        _ => [value_as_f64(low)?, value_as_f64(high)?, value_as_f64(value)?],
    };
    Some((value - low) / (high - low)).filter(|place| place.is_finite())
}

fn value_as_f64(value: &Value) -> Option<f64> {
    match value {
        Value::Date(days) => Some(f64::from(*days) * MICROS_PER_DAY),
        Value::Time(micros) | Value::Timestamp(micros) | Value::Timestamptz(micros) => Some(*micros as f64),
        other => other.as_f64(),
    }
}
