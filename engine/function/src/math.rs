//! Functions of numbers. Exact numbers stay exact; the rest is double precision.

use crate::Call;
use crate::Volatility::Immutable;
use crate::{Builtin, builtin};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Numeric, Value, arith};

fn out_of_range(what: &'static str) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, what)
}

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "abs(int2) -> int2; abs(int4) -> int4; abs(int8) -> int8; abs(numeric) -> numeric; abs(float4) -> float4; \
         abs(float8) -> float8",
        Immutable,
        |c| arith::abs(c.arg(0)),
    ),
    builtin(
        "ceil(numeric) -> numeric; ceil(float8) -> float8; ceiling(numeric) -> numeric; ceiling(float8) -> float8",
        Immutable,
        |c| rounded(c.arg(0), Numeric::ceil, f64::ceil),
    ),
    builtin("floor(numeric) -> numeric; floor(float8) -> float8", Immutable, |c| {
        rounded(c.arg(0), Numeric::floor, f64::floor)
    }),
    builtin("round(float8) -> float8; round(numeric, int4?) -> numeric", Immutable, |c| {
        digits(c, Numeric::round, f64::round_ties_even)
    }),
    builtin("trunc(float8) -> float8; trunc(numeric, int4?) -> numeric", Immutable, |c| {
        digits(c, Numeric::trunc, f64::trunc)
    }),
    builtin("sqrt(float8) -> float8; sqrt(numeric) -> numeric", Immutable, |c| sqrt(c.arg(0))),
    builtin("cbrt(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).cbrt()))),
    builtin("exp(float8) -> float8; exp(numeric) -> numeric", Immutable, |c| {
        exact_or(c.arg(0), Numeric::exp, f64::exp)
    }),
    builtin("ln(float8) -> float8; ln(numeric) -> numeric", Immutable, |c| ln(c.arg(0))),
    builtin(
        "log(float8) -> float8; log(numeric, numeric?) -> numeric; log10(float8) -> float8; \
         log10(numeric) -> numeric",
        Immutable,
        log,
    ),
    builtin(
        "power(float8, float8) -> float8; power(numeric, numeric) -> numeric; pow(float8, float8) -> float8; \
         pow(numeric, numeric) -> numeric",
        Immutable,
        |c| power(c.arg(0), c.arg(1)),
    ),
    builtin(
        "mod(int2, int2) -> int2; mod(int4, int4) -> int4; mod(int8, int8) -> int8; \
         mod(numeric, numeric) -> numeric",
        Immutable,
        |c| arith::eval(arith::ArithOp::Rem, c.arg(0), c.arg(1), c.types),
    ),
    builtin("div(numeric, numeric) -> numeric", Immutable, |c| match (c.number(0), c.number(1)) {
        (Some(left), Some(right)) => left.div_trunc(&right).map(Value::Numeric),
        _ => Ok(Value::Null),
    }),
    builtin("sign(float8) -> float8; sign(numeric) -> numeric", Immutable, |c| Ok(sign(c.arg(0)))),
    builtin("pi() -> float8", Immutable, |_| Ok(Value::Float8(std::f64::consts::PI))),
    builtin("degrees(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).to_degrees()))),
    builtin("radians(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).to_radians()))),
    builtin("sin(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).sin()))),
    builtin("cos(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).cos()))),
    builtin("tan(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).tan()))),
    builtin("asin(float8) -> float8", Immutable, |c| within_one(c, f64::asin)),
    builtin("acos(float8) -> float8", Immutable, |c| within_one(c, f64::acos)),
    builtin("atan(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).atan()))),
    builtin("atan2(float8, float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).atan2(c.float(1))))),
    builtin("gcd(int4, int4) -> int4; gcd(int8, int8) -> int8", Immutable, |c| {
        gcd(c).and_then(|value| sized(value, c))
    }),
    builtin("lcm(int4, int4) -> int4; lcm(int8, int8) -> int8", Immutable, |c| {
        lcm(c).and_then(|value| sized(value, c))
    }),
    builtin("scale(numeric) -> int4", Immutable, |c| {
        Ok(Value::Int4(c.number(0).map_or(0, |number| i32::from(number.scale()))))
    }),
    builtin("factorial(int8) -> numeric", Immutable, |c| factorial(c.int(0))),
    builtin("greatest(same, same?...) -> same", Immutable, |c| Ok(best(c.args, std::cmp::Ordering::is_gt)))
        .takes_nulls(),
    builtin("least(same, same?...) -> same", Immutable, |c| Ok(best(c.args, std::cmp::Ordering::is_lt))).takes_nulls(),
    builtin("num_nulls(any?...) -> int4", Immutable, |c| {
        Ok(Value::Int4(c.args.iter().filter(|value| value.is_null()).count() as i32))
    })
    .takes_nulls(),
    builtin("num_nonnulls(any?...) -> int4", Immutable, |c| {
        Ok(Value::Int4(c.args.iter().filter(|value| !value.is_null()).count() as i32))
    })
    .takes_nulls(),
];

pub(crate) fn best(args: &[Value], better: fn(std::cmp::Ordering) -> bool) -> Value {
    let mut values = args.iter().filter(|value| !value.is_null());
    let Some(mut best) = values.next() else { return Value::Null };
    for value in values {
        if better(value.compare(best)) {
            best = value;
        }
    }
    best.clone()
}

fn rounded(value: &Value, exact: fn(&Numeric) -> Result<Numeric>, float: fn(f64) -> f64) -> Result<Value> {
    match value {
        Value::Numeric(number) => exact(number).map(Value::Numeric),
        other => Ok(Value::Float8(float(other.as_f64().unwrap_or_default()))),
    }
}

fn digits(call: &Call<'_>, exact: fn(&Numeric, i32) -> Result<Numeric>, float: fn(f64) -> f64) -> Result<Value> {
    match call.args.first() {
        Some(Value::Numeric(number)) => {
            let digits = call.int(1).clamp(-2_000, 2_000) as i32;
            exact(number, digits).map(Value::Numeric)
        }
        _ => Ok(Value::Float8(float(call.float(0)))),
    }
}

fn exact_or(value: &Value, exact: fn(&Numeric) -> Result<Numeric>, float: fn(f64) -> f64) -> Result<Value> {
    match value {
        Value::Numeric(number) => exact(number).map(Value::Numeric),
        other => {
            let argument = other.as_f64().unwrap_or_default();
            let result = float(argument);
            if result.is_infinite() && argument.is_finite() {
                return Err(out_of_range("value out of range: overflow"));
            }
            Ok(Value::Float8(result))
        }
    }
}

fn positive(value: &Value) -> Option<Result<()>> {
    let number = value.as_f64()?;
    let refuse = |text| Some(Err(Error::new(SqlState::INVALID_ARGUMENT_FOR_LOG, text)));
    match number {
        0.0 => refuse("cannot take logarithm of zero"),
        number if number < 0.0 => refuse("cannot take logarithm of a negative number"),
        _ => Some(Ok(())),
    }
}

fn sqrt(value: &Value) -> Result<Value> {
    if value.as_f64().is_some_and(|number| number < 0.0) {
        return Err(Error::new(
            SqlState::INVALID_ARGUMENT_FOR_POWER_FUNCTION,
            "cannot take square root of a negative number",
        ));
    }
    exact_or(value, Numeric::sqrt, f64::sqrt)
}

fn ln(value: &Value) -> Result<Value> {
    if let Some(checked) = positive(value) {
        checked?;
    }
    exact_or(value, Numeric::ln, f64::ln)
}

fn log(call: &Call<'_>) -> Result<Value> {
    for value in call.args {
        if let Some(checked) = positive(value) {
            checked?;
        }
    }
    match (call.number(0), call.number(1)) {
        (Some(base), Some(number)) => number.log(&base).map(Value::Numeric),
        (Some(number), None) if matches!(call.args[0], Value::Numeric(_)) => {
            number.log(&Numeric::from(10i64)).map(Value::Numeric)
        }
        _ => Ok(Value::Float8(call.float(0).log10())),
    }
}

/// `left ^ right`
pub fn power(left: &Value, right: &Value) -> Result<Value> {
    if let (Value::Numeric(base), Value::Numeric(exponent)) = (left, right) {
        return base.power(exponent).map(Value::Numeric);
    }
    let (base, exponent) = (left.as_f64().unwrap_or_default(), right.as_f64().unwrap_or_default());
    let refuse = |text| Err(Error::new(SqlState::INVALID_ARGUMENT_FOR_POWER_FUNCTION, text));
    if base == 0.0 && exponent < 0.0 {
        return refuse("zero raised to a negative power is undefined");
    }
    if base < 0.0 && exponent.is_finite() && exponent.fract() != 0.0 {
        return refuse("a negative number raised to a non-integer power yields a complex result");
    }
    let result = base.powf(exponent);
    if result.is_infinite() && base.is_finite() && exponent.is_finite() {
        return Err(out_of_range("value out of range: overflow"));
    }
    Ok(Value::Float8(result))
}

fn sign(value: &Value) -> Value {
    match value {
        Value::Numeric(number) if number.is_nan() => value.clone(),
        Value::Numeric(number) => Value::Numeric(Numeric::from(i64::from(number.signum()))),
        other => {
            let number = other.as_f64().unwrap_or_default();
            Value::Float8(if number == 0.0 || number.is_nan() { number } else { number.signum() })
        }
    }
}

fn within_one(call: &Call<'_>, function: fn(f64) -> f64) -> Result<Value> {
    let argument = call.float(0);
    if argument.abs() > 1.0 {
        return Err(out_of_range("input is out of range"));
    }
    Ok(Value::Float8(function(argument)))
}

fn gcd(call: &Call<'_>) -> Result<i128> {
    let (mut a, mut b) = (i128::from(call.int(0)).abs(), i128::from(call.int(1)).abs());
    while b != 0 {
        (a, b) = (b, a % b);
    }
    Ok(a)
}

fn lcm(call: &Call<'_>) -> Result<i128> {
    let divisor = gcd(call)?;
    if divisor == 0 {
        return Ok(0);
    }
    Ok((i128::from(call.int(0)) / divisor * i128::from(call.int(1))).abs())
}

/// An integer of the result's type.
fn sized(value: i128, call: &Call<'_>) -> Result<Value> {
    match call.ty {
        quorate_types::Type::Int4 => {
            i32::try_from(value).map(Value::Int4).map_err(|_| out_of_range("integer out of range"))
        }
        quorate_types::Type::Numeric(_) => Ok(Value::Numeric(Numeric::new(value, 0))),
        _ => i64::try_from(value).map(Value::Int8).map_err(|_| out_of_range("bigint out of range")),
    }
}

fn factorial(n: i64) -> Result<Value> {
    if n < 0 {
        return Err(out_of_range("factorial of a negative number is undefined"));
    }
    if n > 5_000 {
        return Err(out_of_range("value overflows numeric format"));
    }
    let mut product = Numeric::from(1i64);
    for factor in 2..=n {
        product = product.mul(&Numeric::from(factor))?;
    }
    Ok(Value::Numeric(product))
}
