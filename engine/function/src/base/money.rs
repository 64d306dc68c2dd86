//! Arithmetic of `money`.

use crate::Volatility::Immutable;
use crate::{Builtin, builtin};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::money::{cents, from_cents};

pub(super) const OPERATORS: &[(&str, &str)] = &[
    ("+", "cash_pl"),
    ("-", "cash_mi"),
    ("*", "cash_mul_int8"),
    ("*", "int8_mul_cash"),
    ("*", "cash_mul_flt8"),
    ("*", "flt8_mul_cash"),
    ("/", "cash_div_int8"),
    ("/", "cash_div_flt8"),
    ("/", "cash_div_cash"),
];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("cash_pl(money, money) -> money", Immutable, |c| add(c.arg(0), c.arg(1))),
    builtin("cash_mi(money, money) -> money", Immutable, |c| {
        checked_money(cents(c.arg(0)).checked_sub(cents(c.arg(1))))
    }),
    builtin(
        "cash_mul_int8(money, int8) -> money; cash_mul_int4(money, int4) -> money; cash_mul_int2(money, int2) -> money",
        Immutable,
        |c| checked_money(cents(c.arg(0)).checked_mul(c.int(1))),
    ),
    builtin(
        "int8_mul_cash(int8, money) -> money; int4_mul_cash(int4, money) -> money; int2_mul_cash(int2, money) -> money",
        Immutable,
        |c| checked_money(cents(c.arg(1)).checked_mul(c.int(0))),
    ),
    builtin("cash_mul_flt8(money, float8) -> money; cash_mul_flt4(money, float4) -> money", Immutable, |c| {
        rounded_money(cents(c.arg(0)) as f64 * c.float(1))
    }),
    builtin("flt8_mul_cash(float8, money) -> money; flt4_mul_cash(float4, money) -> money", Immutable, |c| {
        rounded_money(cents(c.arg(1)) as f64 * c.float(0))
    }),
    builtin(
        "cash_div_int8(money, int8) -> money; cash_div_int4(money, int4) -> money; cash_div_int2(money, int2) -> money",
        Immutable,
        |c| nonzero_divisor(c.float(1)).and_then(|_| checked_money(cents(c.arg(0)).checked_div(c.int(1)))),
    ),
    builtin("cash_div_flt8(money, float8) -> money; cash_div_flt4(money, float4) -> money", Immutable, |c| {
        rounded_money(cents(c.arg(0)) as f64 / nonzero_divisor(c.float(1))?)
    }),
    builtin("cash_div_cash(money, money) -> float8", Immutable, |c| {
        Ok((cents(c.arg(0)) as f64 / nonzero_divisor(cents(c.arg(1)) as f64)?).into())
    }),
];

pub(crate) fn add(left: &Value, right: &Value) -> Result<Value> {
    checked_money(cents(left).checked_add(cents(right)))
}

fn checked_money(cents: Option<i64>) -> Result<Value> {
    cents.map(from_cents).ok_or_else(|| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "money out of range"))
}

fn rounded_money(cents: f64) -> Result<Value> {
    let cents = cents.round_ties_even();
    checked_money((i64::MIN as f64..i64::MAX as f64).contains(&cents).then_some(cents as i64))
}

fn nonzero_divisor(number: f64) -> Result<f64> {
    if number == 0.0 { Err(Error::new(SqlState::DIVISION_BY_ZERO, "division by zero")) } else { Ok(number) }
}
