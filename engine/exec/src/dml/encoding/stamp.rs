//! The stamp that a transaction leaves in the rows of a table with the option `xmin`.
//!
//! The commit's ID is unknown when RETURNING is computed, and transactions share their S. The attempt is unique, and known from the start.

use quorate_txn::Transaction;
use quorate_types::Value;

/// The lowest `xid` of a transaction in PostgreSQL. Those below mean "none" and "frozen".
const FIRST_NORMAL_XID: u32 = 3;

/// Stamps of one gateway repeat after 2³² attempts. Each gateway begins at a random one, so two of different gateways are equal with a
/// chance of 2⁻³².
pub fn xmin_stamp(txn: &Transaction) -> Value {
    let (attempt, count) = (txn.attempt(), u64::from(u32::MAX - FIRST_NORMAL_XID) + 1);
    Value::Oid(FIRST_NORMAL_XID + ((attempt.incarnation % count + attempt.counter) % count) as u32)
}
