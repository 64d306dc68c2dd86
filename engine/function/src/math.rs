//! Functions of numbers. Exact numbers stay exact; the rest is double precision.

use crate::Call;
use crate::Volatility::Immutable;
use crate::{Builtin, builtin};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Numeric, Type, Value, arith, cast, interrupt};

pub(crate) fn out_of_range_error(what: &'static str) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, what)
}

pub(crate) const LEAST: Builtin =
    builtin("least(same, same?...) -> same", Immutable, |c| Ok(least_or_greatest(c.args, std::cmp::Ordering::is_lt)))
        .takes_nulls();

pub(crate) const GREATEST: Builtin = builtin("greatest(same, same?...) -> same", Immutable, |c| {
    Ok(least_or_greatest(c.args, std::cmp::Ordering::is_gt))
})
.takes_nulls();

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
        round_to_digits(c, Numeric::round, f64::round_ties_even)
    }),
    builtin("trunc(float8) -> float8; trunc(numeric, int4?) -> numeric", Immutable, |c| {
        round_to_digits(c, Numeric::trunc, f64::trunc)
    }),
    builtin("sqrt(float8) -> float8; sqrt(numeric) -> numeric", Immutable, |c| sqrt(c.arg(0))),
    builtin("cbrt(float8) -> float8", Immutable, |c| Ok(Value::Float8(c.float(0).cbrt()))),
    builtin("exp(float8) -> float8; exp(numeric) -> numeric", Immutable, |c| {
        apply_numeric_or_float(c.arg(0), Numeric::exp, f64::exp)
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
    builtin("gcd(int4, int4) -> int4; gcd(int8, int8) -> int8; gcd(numeric, numeric) -> numeric", Immutable, |c| {
        gcd_or_lcm(c, gcd)
    }),
    builtin("lcm(int4, int4) -> int4; lcm(int8, int8) -> int8; lcm(numeric, numeric) -> numeric", Immutable, |c| {
        gcd_or_lcm(c, lcm)
    }),
    builtin("scale(numeric) -> int4", Immutable, |c| {
        Ok(finite_numeric_argument(c).map(|number| i32::from(number.scale())).into())
    }),
    builtin("min_scale(numeric) -> int4", Immutable, |c| {
        Ok(finite_numeric_argument(c).map(|number| i32::from(number.min_scale())).into())
    }),
    builtin("trim_scale(numeric) -> numeric", Immutable, |c| {
        finite_numeric_argument(c)
            .map_or(Ok(c.arg(0).clone()), |number| number.trunc(number.min_scale().into()).map(Value::Numeric))
    }),
    builtin(
        "width_bucket(float8, float8, float8, int4) -> int4; width_bucket(numeric, numeric, numeric, int4) -> int4",
        Immutable,
        width_bucket,
    ),
    builtin("width_bucket(elem, array) -> int4", Immutable, bucket_by_thresholds),
    builtin("pg_size_pretty(int8) -> text; pg_size_pretty(numeric) -> text", Immutable, size_pretty),
    builtin("pg_size_bytes(text) -> int8", Immutable, size_bytes),
    builtin("factorial(int8) -> numeric", Immutable, |c| factorial(c.int(0))),
    GREATEST,
    LEAST,
    builtin("num_nulls(any?...) -> int4", Immutable, |c| {
        Ok(Value::Int4(c.args.iter().filter(|value| value.is_null()).count() as i32))
    })
    .takes_nulls(),
    builtin("num_nonnulls(any?...) -> int4", Immutable, |c| {
        Ok(Value::Int4(c.args.iter().filter(|value| !value.is_null()).count() as i32))
    })
    .takes_nulls(),
];

fn least_or_greatest(args: &[Value], better: fn(std::cmp::Ordering) -> bool) -> Value {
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

fn round_to_digits(
    call: &Call<'_>,
    exact: fn(&Numeric, i32) -> Result<Numeric>,
    float: fn(f64) -> f64,
) -> Result<Value> {
    match call.args.first() {
        Some(Value::Numeric(number)) => {
            let digits = call.int(1).clamp(-2_000, 2_000) as i32;
            exact(number, digits).map(Value::Numeric)
        }
        _ => Ok(Value::Float8(float(call.float(0)))),
    }
}

fn apply_numeric_or_float(
    value: &Value,
    exact: fn(&Numeric) -> Result<Numeric>,
    float: fn(f64) -> f64,
) -> Result<Value> {
    match value {
        Value::Numeric(number) => exact(number).map(Value::Numeric),
        other => {
            let argument = other.as_f64().unwrap_or_default();
            let result = float(argument);
            if result.is_infinite() && argument.is_finite() {
                return Err(out_of_range_error("value out of range: overflow"));
            }
            Ok(Value::Float8(result))
        }
    }
}

fn check_log_argument(value: &Value) -> Option<Result<()>> {
    // The nearest double of a small numeric is zero.
    let number = if let Value::Numeric(number) = value { number.signum().into() } else { value.as_f64()? };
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
    apply_numeric_or_float(value, Numeric::sqrt, f64::sqrt)
}

fn ln(value: &Value) -> Result<Value> {
    if let Some(checked) = check_log_argument(value) {
        checked?;
    }
    apply_numeric_or_float(value, Numeric::ln, f64::ln)
}

fn log(call: &Call<'_>) -> Result<Value> {
    for value in call.args {
        if let Some(checked) = check_log_argument(value) {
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
        return Err(out_of_range_error("value out of range: overflow"));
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

fn finite_numeric_argument(call: &Call<'_>) -> Option<Numeric> {
    call.number(0).filter(Numeric::is_finite)
}

/// `gcd` or `lcm`, in the type of the result.
fn gcd_or_lcm(call: &Call<'_>, of: fn(Numeric, Numeric) -> Result<Numeric>) -> Result<Value> {
    let (Some(left), Some(right)) = (finite_numeric_argument(call), call.number(1).filter(Numeric::is_finite)) else {
        return Ok(Value::Numeric(Numeric::NAN));
    };
    let result = of(left.abs(), right.abs())?.round(left.scale().max(right.scale()).into())?;
    cast(&Value::Numeric(result), &Type::NUMERIC, call.ty, CastKind::Explicit, call.types)
}

fn gcd(mut left: Numeric, mut right: Numeric) -> Result<Numeric> {
    while !right.is_zero() {
        interrupt::spend(1 + left.heap_size())?;
        (right, left) = (left.rem(&right)?, right);
    }
    Ok(left)
}

fn lcm(left: Numeric, right: Numeric) -> Result<Numeric> {
    if left.is_zero() { Ok(left) } else { left.div_trunc(&gcd(left.clone(), right.clone())?)?.mul(&right) }
}

/// `width_bucket(operand, low, high, count)`; the bounds may be given in descending order.
fn width_bucket(call: &Call<'_>) -> Result<Value> {
    let refuse = |message| Err(Error::new(SqlState::INVALID_ARGUMENT_FOR_WIDTH_BUCKET_FUNCTION, message));
    let (operand, low, high, count) = (call.arg(0), call.arg(1), call.arg(2), call.int(3));
    let is_finite = |at: usize| call.number(at).map_or_else(|| call.float(at).is_finite(), |number| number.is_finite());
    let direction = high.compare(low);
    let bucket = match () {
        () if count <= 0 => return refuse("count must be greater than zero"),
        () if (0..3).any(|at| call.float(at).is_nan()) => {
            return refuse("operand, lower bound, and upper bound cannot be NaN");
        }
        () if !is_finite(1) || !is_finite(2) => return refuse("lower and upper bounds must be finite"),
        () if direction.is_eq() => return refuse("lower bound cannot equal upper bound"),
        () if low.compare(operand) == direction => 0,
        () if high.compare(operand) != direction => count + 1,
        () => 1 + bucket_within_bounds(call)?.min(count - 1),
    };
    i32::try_from(bucket).map(Value::Int4).map_err(|_| out_of_range_error("integer out of range"))
}

fn bucket_within_bounds(call: &Call<'_>) -> Result<i64> {
    let [Some(operand), Some(low), Some(high), Some(count)] = [0, 1, 2, 3].map(|at| call.number(at)) else {
        // Halves cannot overflow when they are subtracted.
        let [operand, low, high] = [0, 1, 2].map(|at| call.float(at) / 2.0);
        return Ok((call.float(3) * ((operand - low) / (high - low))) as i64);
    };
    Ok(operand.sub(&low)?.mul(&count)?.div_trunc(&high.sub(&low)?)?.to_i64().unwrap_or_default())
}

/// `width_bucket(operand, thresholds)`
fn bucket_by_thresholds(call: &Call<'_>) -> Result<Value> {
    let Value::Array(thresholds) = call.arg(1) else { return Ok(Value::Null) };
    if thresholds.dimensions().len() > 1 {
        return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "thresholds must be one-dimensional array"));
    }
    if thresholds.values().iter().any(Value::is_null) {
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "thresholds array must not contain NULLs"));
    }
    Ok(Value::Int4(thresholds.values().partition_point(|threshold| threshold.compare(call.arg(0)).is_le()) as i32))
}

const SIZE_UNITS: [&str; 6] = ["bytes", "kB", "MB", "GB", "TB", "PB"];

/// A size in the first unit in which it rounds to less than 10240.
fn size_pretty(call: &Call<'_>) -> Result<Value> {
    let bytes = call.number(0).unwrap_or_default();
    let (mut size, mut unit) = (bytes.clone(), 0);
    while size.abs() >= Numeric::from(10_240i64) && unit + 1 < SIZE_UNITS.len() {
        unit += 1;
        let halves = bytes.div_trunc(&Numeric::from(1i64 << (10 * unit - 1)))?;
        size = halves.add(&Numeric::from(i64::from(halves.signum())))?.div_trunc(&Numeric::from(2i64))?;
    }
    Ok(Value::text(format!("{size} {}", SIZE_UNITS[unit])))
}

fn size_bytes(call: &Call<'_>) -> Result<Value> {
    let text = call.text(0).trim_ascii();
    let (number, unit) = text.split_at(text.trim_end_matches(|c: char| c.is_ascii_alphabetic()).len());
    let unit = SIZE_UNITS.iter().position(|known| unit.is_empty() || known.eq_ignore_ascii_case(unit));
    let (Ok(number), Some(unit)) = (number.trim_ascii().parse::<Numeric>(), unit) else {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid size: \"{}\"", call.text(0))));
    };
    let bytes = Value::Numeric(number.mul(&Numeric::from(1i64 << (10 * unit)))?);
    cast(&bytes, &Type::NUMERIC, &Type::Int8, CastKind::Explicit, call.types)
}

fn factorial(n: i64) -> Result<Value> {
    if n < 0 {
        return Err(out_of_range_error("factorial of a negative number is undefined"));
    }
    if n > 32_177 {
        return Err(out_of_range_error("value overflows numeric format"));
    }
    let mut product = Numeric::from(1i64);
    for factor in 2..=n {
        interrupt::spend(1 + product.heap_size() / 16)?;
        product = product.mul(&Numeric::from(factor))?;
    }
    Ok(Value::Numeric(product))
}
