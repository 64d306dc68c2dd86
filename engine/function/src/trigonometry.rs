//! Angles in radians and in degrees, and hyperbolic functions.

use crate::Volatility::Immutable;
use crate::math::out_of_range_error;
use crate::{Builtin, Call, builtin};
use quorate_types::Value;
use quorate_types::error::Result;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("degrees(float8) -> float8", Immutable, |c| apply(c, f64::to_degrees)),
    builtin("radians(float8) -> float8", Immutable, |c| apply(c, f64::to_radians)),
    builtin("sin(float8) -> float8", Immutable, |c| apply(c, f64::sin)),
    builtin("cos(float8) -> float8", Immutable, |c| apply(c, f64::cos)),
    builtin("tan(float8) -> float8", Immutable, |c| apply(c, f64::tan)),
    builtin("cot(float8) -> float8", Immutable, |c| apply(c, |x| 1.0 / x.tan())),
    builtin("asin(float8) -> float8", Immutable, |c| apply(c, f64::asin)),
    builtin("acos(float8) -> float8", Immutable, |c| apply(c, f64::acos)),
    builtin("atan(float8) -> float8", Immutable, |c| apply(c, f64::atan)),
    builtin("atan2(float8, float8) -> float8", Immutable, |c| Ok(c.float(0).atan2(c.float(1)).into())),
    builtin("sind(float8) -> float8", Immutable, |c| apply(c, sind)),
    builtin("cosd(float8) -> float8", Immutable, |c| apply(c, cosd)),
    builtin("tand(float8) -> float8", Immutable, |c| apply(c, |x| sind(x) / cosd(x) + 0.0)),
    builtin("cotd(float8) -> float8", Immutable, |c| apply(c, |x| cosd(x) / sind(x) + 0.0)),
    builtin("asind(float8) -> float8", Immutable, |c| apply(c, asind)),
    builtin("acosd(float8) -> float8", Immutable, |c| {
        apply(c, |x| if x > 0.5 { x.acos().to_degrees() } else { 90.0 - asind(x) })
    }),
    builtin("atand(float8) -> float8", Immutable, |c| apply(c, |x| x.atan() / 1f64.atan() * 45.0)),
    builtin("atan2d(float8, float8) -> float8", Immutable, |c| {
        Ok((c.float(0).atan2(c.float(1)) / 1f64.atan() * 45.0).into())
    }),
    builtin("sinh(float8) -> float8", Immutable, |c| apply(c, f64::sinh)),
    builtin("cosh(float8) -> float8", Immutable, |c| apply(c, f64::cosh)),
    builtin("tanh(float8) -> float8", Immutable, |c| apply(c, f64::tanh)),
    builtin("asinh(float8) -> float8", Immutable, |c| apply(c, f64::asinh)),
    builtin("acosh(float8) -> float8", Immutable, |c| apply(c, f64::acosh)),
    builtin("atanh(float8) -> float8", Immutable, |c| apply(c, f64::atanh)),
];

/// An argument for which the function has no value is an error.
fn apply(call: &Call<'_>, function: fn(f64) -> f64) -> Result<Value> {
    match function(call.float(0)) {
        result if result.is_nan() && !call.float(0).is_nan() => Err(out_of_range_error("input is out of range")),
        result => Ok(Value::Float8(result)),
    }
}

/// The sine within the first quadrant, scaled so that it is exact at 0, 30 and 90 degrees.
fn quadrant_sine(degrees: f64) -> f64 {
    if degrees <= 30.0 {
        degrees.to_radians().sin() / 30f64.to_radians().sin() / 2.0
    } else {
        1.0 - (1.0 - (90.0 - degrees).to_radians().cos()) / (1.0 - 60f64.to_radians().cos()) / 2.0
    }
}

fn sind(degrees: f64) -> f64 {
    let (turn, half) = (degrees.abs() % 360.0, degrees.abs() % 180.0);
    let sine = quadrant_sine(if half > 90.0 { 180.0 - half } else { half });
    if (turn > 180.0) == (degrees < 0.0) { sine } else { -sine }
}

fn cosd(degrees: f64) -> f64 {
    sind(90.0 - degrees.abs() % 360.0) + 0.0
}

/// Exact at 0, a half and 1.
fn asind(sine: f64) -> f64 {
    let size = sine.abs();
    let degrees =
        if size <= 0.5 { size.asin() / 0.5f64.asin() * 30.0 } else { 90.0 - size.acos() / 0.5f64.acos() * 60.0 };
    degrees.copysign(sine)
}
