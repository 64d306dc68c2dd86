//! The new orders that were acknowledged, and the check that the database holds them.
//!
//! A district numbers its orders without gaps, so a few spans of numbers hold them all. A span ends only where an order's outcome
//! is unknown, or where another driver has entered one. A database that loses an order gives its number out again. Then the number
//! is acknowledged twice; or, if the second order was not acknowledged to this driver, the span has another checksum.

use crate::target::{Connection, Target, TargetError, connect_in_time};
use serde::Serialize;
use std::collections::BTreeMap;

/// The most spans of a district. Beyond it the oldest two are joined across their gap, whose orders must exist as well.
const MAX_SPANS: usize = 64;
/// An order has at most 15 lines, so its customer and its number of lines fit into one number.
const CUSTOMER_WEIGHT: i64 = 16;

/// The acknowledged new orders of a run. Their memory grows with the districts, not with the orders.
#[derive(Debug, Clone, Default)]
pub struct AcknowledgedOrders {
    /// By warehouse and district. The spans are sorted, and do not touch.
    districts: BTreeMap<(i64, i64), Vec<OrderSpan>>,
}

/// The result of [`AcknowledgedOrders::verify`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct OrderVerification {
    pub acknowledged: u64,
    /// Those that the database lacks. Where other orders have taken their numbers, there may be more.
    pub missing: u64,
}

#[derive(Debug, Clone, Copy)]
struct OrderSpan {
    first: i64,
    last: i64,
    acknowledged: i64,
    /// Acknowledgements of a number that had one before.
    repeated: i64,
    checksum: i64,
    /// Whether it includes numbers that were not acknowledged.
    has_gaps: bool,
}

impl OrderSpan {
    fn absorb(&mut self, later: OrderSpan) {
        // Within a span with gaps, a number may be that of a late acknowledgement.
        self.repeated += later.repeated + i64::from(later.first <= self.last && !self.has_gaps);
        self.has_gaps |= later.has_gaps || later.first > self.last + 1;
        self.last = self.last.max(later.last);
        self.acknowledged += later.acknowledged;
        self.checksum += later.checksum;
    }

    /// The orders that are missing, given the number and the checksum of the span's rows.
    fn missing(&self, rows: i64, checksum: i64) -> i64 {
        let absent = (self.last - self.first + 1 - rows).clamp(0, self.acknowledged - self.repeated);
        // The checksum of a span with gaps lacks the orders in them.
        let is_replaced = !self.has_gaps && self.checksum != checksum;
        (self.repeated + absent).max(i64::from(is_replaced))
    }
}

impl AcknowledgedOrders {
    pub(super) fn insert(&mut self, district: (i64, i64), number: i64, customer: i64, lines: usize) {
        let checksum = customer * CUSTOMER_WEIGHT + lines as i64;
        let spans = self.districts.entry(district).or_default();
        let at = spans.partition_point(|span| span.first <= number);
        let span = OrderSpan { first: number, last: number, acknowledged: 1, repeated: 0, checksum, has_gaps: false };
        spans.insert(at, span);
        spans.dedup_by(|later, earlier| {
            let touches = later.first <= earlier.last + 1;
            if touches {
                earlier.absorb(*later);
            }
            touches
        });
        if spans.len() > MAX_SPANS {
            let second = spans.remove(1);
            spans[0].absorb(second);
        }
    }

    /// Looks for every order in the database, through the first node that answers. Other runs do not disturb it.
    ///
    /// # Errors
    /// That of the last node, if none answers.
    pub async fn verify(&self, target: &dyn Target) -> Result<OrderVerification, TargetError> {
        let mut node = 0;
        loop {
            let verified = async { self.verify_on(connect_in_time(target.connect(node)).await?.as_mut()).await }.await;
            node += 1;
            if verified.is_ok() || node >= target.nodes().unwrap_or(1) {
                return verified;
            }
        }
    }

    async fn verify_on(&self, connection: &mut dyn Connection) -> Result<OrderVerification, TargetError> {
        let mut found = OrderVerification { acknowledged: 0, missing: 0 };
        for ((w, d), spans) in &self.districts {
            for span in spans {
                let sql = format!(
                    "SELECT count(*), sum(o_c_id * {CUSTOMER_WEIGHT} + o_ol_cnt) FROM orders \
                     WHERE o_w_id = {w} AND o_d_id = {d} AND o_id BETWEEN {} AND {}",
                    span.first, span.last
                );
                let rows = connection.query(&sql).await?;
                let Some([count, checksum]) = rows.first().map(Vec::as_slice) else {
                    return Err(TargetError::new("02000", format!("no row for {sql}")));
                };
                found.acknowledged += span.acknowledged.unsigned_abs();
                found.missing += span.missing(count.int(), checksum.int()).unsigned_abs();
            }
        }
        Ok(found)
    }
}
