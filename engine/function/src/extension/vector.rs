//! The functions and operators of the extension `vector`, for `vector`, `halfvec` and `bit`.

use crate::Volatility::Immutable;
use crate::value::as_array;
use crate::{Builtin, Call, Function, builtin};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::io::binary;
use quorate_types::named::base::vector::{bytes, check_typmod_dimensions, from_elements, name};
use quorate_types::{Array, CastKind, Type, Value, cast, interrupt};
use quorate_vector::DistanceMetric;
use quorate_vector::Precision::{self, Half, Single};
use std::sync::Arc;

pub use quorate_vector::QueryVector;

/// Symbols, each with a function that it calls. Comparisons need none, since stored vectors sort.
pub const OPERATORS: &[(&str, &str)] = &[
    ("<->", "vector.l2_distance"),
    ("<#>", "vector.vector_negative_inner_product"),
    ("<#>", "vector.halfvec_negative_inner_product"),
    ("<=>", "vector.cosine_distance"),
    ("<+>", "vector.l1_distance"),
    ("<~>", "vector.hamming_distance"),
    ("<%>", "vector.jaccard_distance"),
    ("+", "vector.vector_add"),
    ("+", "vector.halfvec_add"),
    ("-", "vector.vector_sub"),
    ("-", "vector.halfvec_sub"),
    ("*", "vector.vector_mul"),
    ("*", "vector.halfvec_mul"),
    ("||", "vector.vector_concat"),
    ("||", "vector.halfvec_concat"),
];

/// The metrics, by the ends of the names of their functions. The first that fits counts.
const METRICS_BY_NAME_SUFFIX: [(&str, DistanceMetric); 6] = [
    ("l2_distance", DistanceMetric::L2),
    ("l2_squared_distance", DistanceMetric::SquaredL2),
    ("l1_distance", DistanceMetric::L1),
    ("negative_inner_product", DistanceMetric::NegativeInnerProduct),
    ("inner_product", DistanceMetric::InnerProduct),
    ("cosine_distance", DistanceMetric::Cosine),
];

/// The functions that both types have: `$t` is the name of the type, `$p` its precision.
macro_rules! functions {
    ($t:literal, $p:ident, norm: $norm:literal, other: $other:literal) => {
        &[
            functions!(["l2_distance"] ($t, $t) "float8", |c| distance(c, $p, DistanceMetric::L2)),
            functions!(["l1_distance"] ($t, $t) "float8", |c| distance(c, $p, DistanceMetric::L1)),
            functions!(["inner_product"] ($t, $t) "float8", |c| distance(c, $p, DistanceMetric::InnerProduct)),
            functions!(["cosine_distance"] ($t, $t) "float8", |c| distance(c, $p, DistanceMetric::Cosine)),
            functions!([$t "_l2_squared_distance"] ($t, $t) "float8", |c| distance(c, $p, DistanceMetric::SquaredL2)),
            functions!([$t "_negative_inner_product"] ($t, $t) "float8", |c| {
                distance(c, $p, DistanceMetric::NegativeInnerProduct)
            }),
            functions!([$t "_spherical_distance"] ($t, $t) "float8", |c| {
                let product = distance(c, $p, DistanceMetric::InnerProduct)?.as_f64().unwrap_or_default();
                Ok((product.clamp(-1.0, 1.0).acos() / std::f64::consts::PI).into())
            }),
            functions!(["vector_dims"] ($t) "int4", |c| Ok(Value::Int4($p.dimensions(c.bytes(0)) as i32))),
            functions!([$norm] ($t) "float8", |c| Ok(norm($p, c.bytes(0)).into())),
            functions!(["l2_normalize"] ($t) $t, |c| normalize($p, c.arg(0))),
            functions!(["binary_quantize"] ($t) "bit", |c| {
                Ok($p.elements(c.bytes(0)).map(|it| if it > 0.0 { '1' } else { '0' }).collect::<String>().into())
            }),
            functions!(["subvector"] ($t, "int4", "int4") $t, |c| subvector($p, c.bytes(0), c.int(1), c.int(2))),
            functions!([$t "_add"] ($t, $t) $t, |c| add($p, c.arg(0), c.arg(1))),
            functions!([$t "_sub"] ($t, $t) $t, |c| apply_elementwise($p, c.arg(0), c.arg(1), |a, b| Ok(a - b))),
            functions!([$t "_mul"] ($t, $t) $t, |c| apply_elementwise($p, c.arg(0), c.arg(1), |a, b| product($p, a, b))),
            functions!([$t "_concat"] ($t, $t) $t, |c| {
                from_elements($p, $p.elements(&[c.bytes(0), c.bytes(1)].concat()))
            }),
            functions!([$t "_lt"] ($t, $t) "bool", |c| Ok((c.bytes(0) < c.bytes(1)).into())),
            functions!([$t "_le"] ($t, $t) "bool", |c| Ok((c.bytes(0) <= c.bytes(1)).into())),
            functions!([$t "_eq"] ($t, $t) "bool", |c| Ok((c.bytes(0) == c.bytes(1)).into())),
            functions!([$t "_ne"] ($t, $t) "bool", |c| Ok((c.bytes(0) != c.bytes(1)).into())),
            functions!([$t "_ge"] ($t, $t) "bool", |c| Ok((c.bytes(0) >= c.bytes(1)).into())),
            functions!([$t "_gt"] ($t, $t) "bool", |c| Ok((c.bytes(0) > c.bytes(1)).into())),
            functions!([$t "_cmp"] ($t, $t) "int4", |c| Ok(Value::Int4(c.bytes(0).cmp(c.bytes(1)) as i32))),
            functions!([$t "_send"] ($t) "bytea", send),
            functions!([$t "_accum"] ("float8[]", $t) "float8[]", |c| {
                let mut sums = VectorSums::read(c.arg(0), concat!($t, "_accum"))?;
                sums.add($p, c.arg(1)).map(|()| sums.to_array())
            }),
            functions!([$t "_combine"] ("float8[]", "float8[]") "float8[]", |c| {
                let mut sums = VectorSums::read(c.arg(0), "vector_combine")?;
                sums.merge(&VectorSums::read(c.arg(1), "vector_combine")?).map(|()| sums.to_array())
            }),
            functions!([$t "_avg"] ("float8[]") $t, |c| VectorSums::read(c.arg(0), concat!($t, "_avg"))?.mean($p)),
            functions!([$t] ($t, "int4", "bool") $t, convert),
            functions!([$other "_to_" $t] ($other, "int4", "bool") $t, convert),
            functions!([$t "_to_float4"] ($t, "int4", "bool") "float4[]", convert),
            functions!(["array_to_" $t] ("int4[]", "int4", "bool") $t, convert),
            functions!(["array_to_" $t] ("float4[]", "int4", "bool") $t, convert),
            functions!(["array_to_" $t] ("float8[]", "int4", "bool") $t, convert),
            functions!(["array_to_" $t] ("numeric[]", "int4", "bool") $t, convert),
        ]
    };
    ([$($name:literal)+] ($first:literal $(, $param:literal)*) $result:literal, $body:expr) => {
        builtin(concat!("vector.", $($name,)+ "(", $first, $(", ", $param,)* ") -> ", $result), Immutable, $body)
    };
}

pub static VECTOR_BUILTINS: &[Builtin] = functions!("vector", Single, norm: "vector_norm", other: "halfvec");
pub static HALFVEC_BUILTINS: &[Builtin] = functions!("halfvec", Half, norm: "l2_norm", other: "vector");

pub static OTHER_BUILTINS: &[Builtin] = &[
    // Without it, the implicit cast to `halfvec` would round the elements.
    builtin("vector.l2_norm(vector) -> float8", Immutable, |c| Ok(norm(Single, c.bytes(0)).into())),
    builtin("vector.hamming_distance(bit, bit) -> float8", Immutable, |c| {
        count_ones(c).map(|(both, either)| (either - both).into())
    }),
    builtin("vector.jaccard_distance(bit, bit) -> float8", Immutable, |c| {
        count_ones(c).map(|(both, either)| Value::Float8(if both == 0.0 { 1.0 } else { 1.0 - both / either }))
    }),
];

/// A distance function with one argument fixed; `None` for another function, or for NULL.
pub fn query_vector_for(function: Function, fixed: &Value) -> Option<QueryVector> {
    let mut families = [(VECTOR_BUILTINS, Single), (HALFVEC_BUILTINS, Half)].into_iter();
    let (_, precision) = families.find(|(family, _)| matches!(fixed, Value::Bytea(_)) && family.contains(function))?;
    let (_, metric) = METRICS_BY_NAME_SUFFIX.iter().find(|(end, _)| function.name().ends_with(end))?;
    Some(QueryVector::new(*metric, precision, bytes(fixed)))
}

fn distance(call: &Call<'_>, precision: Precision, metric: DistanceMetric) -> Result<Value> {
    let (one, other) = (call.bytes(0), call.bytes(1));
    interrupt::spend(one.len() / 256)?;
    metric
        .distance_between(precision, one, other)
        .map(Value::Float8)
        .ok_or_else(|| dimension_mismatch_error(precision, one, other))
}

fn dimension_mismatch_error(precision: Precision, one: &[u8], other: &[u8]) -> Error {
    let [one, other] = [one, other].map(|stored| precision.dimensions(stored));
    Error::new(SqlState::DATA_EXCEPTION, format!("different {} dimensions {one} and {other}", name(precision)))
}

fn norm(precision: Precision, stored: &[u8]) -> f64 {
    precision.elements(stored).map(f64::from).map(|number| number * number).sum::<f64>().sqrt()
}

fn normalize(precision: Precision, vector: &Value) -> Result<Value> {
    let norm = norm(precision, bytes(vector));
    if norm == 0.0 {
        return Ok(vector.clone());
    }
    from_elements(precision, precision.elements(bytes(vector)).map(|number| (f64::from(number) / norm) as f32))
}

/// `count` elements from the place `start`, which counts from 1, as far as they exist.
fn subvector(precision: Precision, stored: &[u8], start: i64, count: i64) -> Result<Value> {
    let offset = |place: i64| usize::try_from(place - 1).unwrap_or(0);
    from_elements(precision, precision.elements(stored).take(offset(start + count)).skip(offset(start)))
}

pub(crate) fn add(precision: Precision, one: &Value, other: &Value) -> Result<Value> {
    apply_elementwise(precision, one, other, |a, b| Ok(a + b))
}

fn product(precision: Precision, a: f32, b: f32) -> Result<f32> {
    if precision.round(a * b) == 0.0 && a != 0.0 && b != 0.0 { Err(out_of_range_error("underflow")) } else { Ok(a * b) }
}

/// Applies an operator to each pair of elements.
fn apply_elementwise(
    precision: Precision,
    one: &Value,
    other: &Value,
    op: impl Fn(f32, f32) -> Result<f32>,
) -> Result<Value> {
    let (one, other) = (bytes(one), bytes(other));
    if one.len() != other.len() {
        return Err(dimension_mismatch_error(precision, one, other));
    }
    let element = |(a, b)| match precision.round(op(a, b)?) {
        number if number.is_finite() => Ok(number),
        _ => Err(out_of_range_error("overflow")),
    };
    let numbers = precision.elements(one).zip(precision.elements(other)).map(element);
    from_elements(precision, numbers.collect::<Result<Vec<f32>>>()?.into_iter())
}

fn out_of_range_error(how: &str) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("value out of range: {how}"))
}

fn send(call: &Call<'_>) -> Result<Value> {
    let mut sent = Vec::new();
    binary::encode(call.arg(0), call.arg_type(0), &mut sent);
    Ok(Value::Bytea(sent.into()))
}

/// The function of a cast, whose second argument is the modifier of the result.
fn convert(call: &Call<'_>) -> Result<Value> {
    let value = cast(call.arg(0), call.arg_type(0), call.ty, CastKind::Explicit, call.types)?;
    if let Some(precision) = call.ty.vector_precision() {
        check_typmod_dimensions(precision.dimensions(bytes(&value)), call.int(1) as i32)?;
    }
    Ok(value)
}

/// The numbers of places at which both of two bit strings have a one, and at which either has.
fn count_ones(call: &Call<'_>) -> Result<(f64, f64)> {
    let (one, other) = (call.bytes(0), call.bytes(1));
    if one.len() != other.len() {
        let message = format!("different bit lengths {} and {}", one.len(), other.len());
        return Err(Error::new(SqlState::DATA_EXCEPTION, message));
    }
    interrupt::spend(one.len() / 64)?;
    // The digits 0 and 1 differ in their lowest bit.
    let count =
        |(both, either): (u32, u32), (a, b): (&u8, &u8)| (both + u32::from(a & b & 1), either + u32::from((a | b) & 1));
    let (both, either) = one.iter().zip(other).fold((0, 0), count);
    Ok((both.into(), either.into()))
}

/// The state of `avg`: a number of vectors, and the sum of each of their elements.
#[derive(Clone, Default)]
pub(crate) struct VectorSums {
    count: f64,
    sums: Vec<f64>,
}

impl VectorSums {
    /// The state in an array that begins with the count.
    fn read(array: &Value, function: &str) -> Result<VectorSums> {
        let array = as_array(array).filter(|array| array.dimensions().len() == 1);
        let numbers: Option<Vec<f64>> = array.and_then(|array| array.values().iter().map(Value::as_f64).collect());
        match numbers.as_deref() {
            Some([count, sums @ ..]) => Ok(VectorSums { count: *count, sums: sums.to_vec() }),
            _ => Err(Error::new(SqlState::DATA_EXCEPTION, format!("{function}: expected state array"))),
        }
    }

    fn to_array(&self) -> Value {
        let numbers = std::iter::once(self.count).chain(self.sums.iter().copied());
        Value::Array(Arc::new(Array::new(Type::Float8, numbers.map(Value::Float8).collect())))
    }

    pub(crate) fn add(&mut self, precision: Precision, vector: &Value) -> Result<()> {
        self.add_sums(1.0, precision.elements(bytes(vector)).map(f64::from))
    }

    pub(crate) fn merge(&mut self, later: &VectorSums) -> Result<()> {
        if later.count == 0.0 { Ok(()) } else { self.add_sums(later.count, later.sums.iter().copied()) }
    }

    fn add_sums(&mut self, count: f64, numbers: impl ExactSizeIterator<Item = f64>) -> Result<()> {
        interrupt::spend(numbers.len() / 8)?;
        if self.sums.is_empty() {
            self.sums.resize(numbers.len(), 0.0);
        }
        check_typmod_dimensions(numbers.len(), i32::try_from(self.sums.len()).unwrap_or(i32::MAX))?;
        self.count += count;
        self.sums.iter_mut().zip(numbers).for_each(|(sum, number)| *sum += number);
        if self.sums.iter().any(|sum| sum.is_infinite()) { Err(out_of_range_error("overflow")) } else { Ok(()) }
    }

    pub(crate) fn mean(&self, precision: Precision) -> Result<Value> {
        if self.count == 0.0 {
            return Ok(Value::Null);
        }
        from_elements(precision, self.sums.iter().map(|sum| (sum / self.count) as f32))
    }

    /// Bytes on the heap.
    pub(crate) fn size(&self) -> usize {
        size_of_val(self.sums.as_slice())
    }
}
