//! Arithmetic of `pg_lsn`.

use crate::Volatility::Immutable;
use crate::{Builtin, builtin};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::lsn::{stored_lsn, value};
use quorate_types::{Numeric, Value};

pub(super) const OPERATORS: &[(&str, &str)] =
    &[("-", "pg_lsn_mi"), ("-", "pg_lsn_mii"), ("+", "pg_lsn_pli"), ("+", "numeric_pl_pg_lsn")];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("pg_lsn_mi(pg_lsn, pg_lsn) -> numeric", Immutable, |c| distance(c.arg(0), c.arg(1))),
    builtin("pg_wal_lsn_diff(pg_lsn, pg_lsn) -> numeric", Immutable, |c| distance(c.arg(0), c.arg(1))),
    builtin("pg_lsn_pli(pg_lsn, numeric) -> pg_lsn", Immutable, |c| {
        add_bytes(c.arg(0), &c.number(1).unwrap_or_default())
    }),
    builtin("numeric_pl_pg_lsn(numeric, pg_lsn) -> pg_lsn", Immutable, |c| {
        add_bytes(c.arg(1), &c.number(0).unwrap_or_default())
    }),
    builtin("pg_lsn_mii(pg_lsn, numeric) -> pg_lsn", Immutable, |c| {
        add_bytes(c.arg(0), &c.number(1).unwrap_or_default().neg())
    }),
];

fn lsn_to_numeric(lsn: &Value) -> Numeric {
    Numeric::new(stored_lsn(lsn).into(), 0)
}

fn distance(to: &Value, from: &Value) -> Result<Value> {
    Ok(lsn_to_numeric(to).sub(&lsn_to_numeric(from))?.into())
}

fn add_bytes(lsn: &Value, bytes: &Numeric) -> Result<Value> {
    if !bytes.is_finite() {
        let message = "a pg_lsn cannot be moved by NaN or infinity";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    // Shifted into the range of an i64.
    let shifted = lsn_to_numeric(lsn).add(bytes)?.round(0)?.add(&Numeric::from(i64::MIN))?.to_i64();
    let position = shifted.map(|shifted| shifted.abs_diff(i64::MIN));
    position.map(value).ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, "pg_lsn out of range"))
}
