//! Correlation, covariance and linear regression. By the recurrence of Youngs and Cramer, a large mean costs no digits.

use super::numbers::out_of_range_error;
use super::{AggregateState, Fold};
use quorate_types::error::Result;
use quorate_types::{TypeContext, Value};

#[derive(Clone, Copy, Default)]
pub(super) struct Moments {
    pub(super) count: f64,
    sum: f64,
    /// The sum of the squared distances from the mean.
    pub(super) squares: f64,
}

impl Moments {
    /// Takes a value, and returns its distance from the new mean times the new count.
    pub(super) fn add(&mut self, value: f64) -> Result<f64> {
        let were_finite = self.sum.is_finite() && value.is_finite();
        self.count += 1.0;
        self.sum += value;
        let distance = value * self.count - self.sum;
        self.squares += distance * distance / self.pair_count();
        if self.sum.is_infinite() || self.squares.is_infinite() {
            if were_finite {
                return Err(out_of_range_error("value out of range: overflow"));
            }
            self.squares = f64::NAN;
        }
        Ok(distance)
    }

    fn pair_count(&self) -> f64 {
        self.count * (self.count - 1.0).max(1.0)
    }

    fn mean(&self) -> f64 {
        self.sum / self.count
    }

    /// The distance of the two means, scaled so that its square is what merging adds to the squares.
    fn scaled_mean_difference(&self, later: &Moments) -> f64 {
        let weight = self.count * later.count;
        if weight == 0.0 { 0.0 } else { (self.mean() - later.mean()) * (weight / (self.count + later.count)).sqrt() }
    }

    pub(super) fn merge(&mut self, later: &Moments) {
        self.squares += later.squares + self.scaled_mean_difference(later).powi(2);
        self.count += later.count;
        self.sum += later.sum;
    }
}

#[derive(Clone, Copy)]
pub(super) enum RegressionStatistic {
    Count,
    MeanX,
    MeanY,
    SquaresX,
    SquaresY,
    Products,
    CovariancePop,
    CovarianceSamp,
    Correlation,
    Determination,
    Slope,
    Intercept,
}

/// Pairs `(y, x)` of which neither is NULL.
#[derive(Clone)]
pub(super) struct RegressionState {
    x: Moments,
    y: Moments,
    /// The sum of the products of the distances from the means.
    products: f64,
    statistic: RegressionStatistic,
}

impl RegressionState {
    pub(super) fn start(statistic: RegressionStatistic) -> AggregateState {
        AggregateState::of(RegressionState { x: Moments::default(), y: Moments::default(), products: 0.0, statistic })
    }
}

impl Fold for RegressionState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        if let [Value::Float8(y), Value::Float8(x)] = args {
            self.products += self.x.add(*x)? * self.y.add(*y)? / self.x.pair_count();
        }
        Ok(())
    }

    fn merge(&mut self, later: &RegressionState) -> Result<()> {
        self.products +=
            later.products + self.x.scaled_mean_difference(&later.x) * self.y.scaled_mean_difference(&later.y);
        self.x.merge(&later.x);
        self.y.merge(&later.y);
        Ok(())
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        let (count, xx, yy, xy) = (self.x.count, self.x.squares, self.y.squares, self.products);
        let value = match self.statistic {
            RegressionStatistic::Count => return Ok(Value::Int8(count as i64)),
            _ if count == 0.0 => None,
            RegressionStatistic::MeanX => Some(self.x.mean()),
            RegressionStatistic::MeanY => Some(self.y.mean()),
            RegressionStatistic::SquaresX => Some(xx),
            RegressionStatistic::SquaresY => Some(yy),
            RegressionStatistic::Products => Some(xy),
            RegressionStatistic::CovariancePop => Some(xy / count),
            RegressionStatistic::CovarianceSamp => (count > 1.0).then(|| xy / (count - 1.0)),
            // The points lie on a vertical line.
            _ if xx == 0.0 => None,
            RegressionStatistic::Correlation => (yy != 0.0).then(|| xy / (xx * yy).sqrt()),
            RegressionStatistic::Determination => Some(if yy == 0.0 { 1.0 } else { xy * xy / (xx * yy) }),
            RegressionStatistic::Slope => Some(xy / xx),
            RegressionStatistic::Intercept => Some((self.y.sum - self.x.sum * xy / xx) / count),
        };
        Ok(value.into())
    }
}
