//! The types that aggregates take and give.

use super::AggregateSignature;
use quorate_types::named::base::inet::{CIDR, INET};
use quorate_types::named::base::money::MONEY;
use quorate_types::{CastKind, Type, can_cast};

fn unary_signature(takes: Type, gives: Type) -> AggregateSignature {
    Some((vec![takes], gives))
}

fn sole_argument_type(args: &[Type]) -> Option<Type> {
    let [arg] = args else { return None };
    Some(resolve_unknown_type(arg))
}

fn resolve_unknown_type(ty: &Type) -> Type {
    if *ty == Type::Unknown { Type::Text } else { ty.clone() }
}

fn is_double(ty: &Type) -> bool {
    can_cast(ty, &Type::Float8, CastKind::Implicit)
}

pub(super) fn count_star_signature(args: &[Type]) -> AggregateSignature {
    args.is_empty().then_some((Vec::new(), Type::Int8))
}

pub(super) fn count_signature(args: &[Type]) -> AggregateSignature {
    unary_signature(sole_argument_type(args)?, Type::Int8)
}

pub(super) fn sum_signature(args: &[Type]) -> AggregateSignature {
    match sole_argument_type(args)? {
        arg @ (Type::Int2 | Type::Int4) => unary_signature(arg, Type::Int8),
        Type::Float4 => unary_signature(Type::Float4, Type::Float4),
        arg if arg.base_type() == Some(&MONEY) => unary_signature(arg.clone(), arg),
        _ => avg_signature(args),
    }
}

pub(super) fn avg_signature(args: &[Type]) -> AggregateSignature {
    match sole_argument_type(args)? {
        arg @ (Type::Int2 | Type::Int4 | Type::Int8 | Type::Numeric(_)) => unary_signature(arg, Type::NUMERIC),
        arg @ (Type::Float4 | Type::Float8) => unary_signature(arg, Type::Float8),
        arg @ Type::Interval(_) => unary_signature(arg, Type::INTERVAL),
        arg if arg.vector_precision().is_some() => unary_signature(arg.clone(), arg.without_modifiers()),
        _ => None,
    }
}

pub(super) fn min_max_signature(args: &[Type]) -> AggregateSignature {
    match sole_argument_type(args)? {
        Type::Bool | Type::Uuid | Type::Jsonb | Type::Record | Type::Row(_) => None,
        arg @ (Type::Name | Type::Varchar(_)) => unary_signature(arg, Type::Text),
        arg if arg.range_type().is_some() || arg.vector_precision().is_some() => None,
        arg if arg == CIDR.ty() => unary_signature(arg, INET.ty()),
        arg => arg.is_orderable().then(|| (vec![arg.clone()], arg.without_modifiers())),
    }
}

pub(super) fn bool_agg_signature(args: &[Type]) -> AggregateSignature {
    matches!(args, [Type::Bool | Type::Unknown]).then(|| (vec![Type::Bool], Type::Bool))
}

pub(super) fn bit_agg_signature(args: &[Type]) -> AggregateSignature {
    let arg = sole_argument_type(args).filter(Type::is_integer)?;
    unary_signature(arg.clone(), arg)
}

pub(super) fn range_agg_signature(args: &[Type]) -> AggregateSignature {
    let arg = sole_argument_type(args)?;
    let result = arg.range_type()?.multirange.ty();
    unary_signature(arg, result)
}

pub(super) fn range_intersect_signature(args: &[Type]) -> AggregateSignature {
    let arg = sole_argument_type(args).filter(|arg| arg.range_type().is_some())?;
    unary_signature(arg.clone(), arg)
}

pub(super) fn string_agg_signature(args: &[Type]) -> AggregateSignature {
    let ty = match args {
        [text, separator] if text.is_string() && separator.is_string() => Type::Text,
        [Type::Bytea | Type::Unknown, Type::Bytea | Type::Unknown] => Type::Bytea,
        _ => return None,
    };
    Some((vec![ty.clone(); 2], ty))
}

pub(super) fn array_agg_signature(args: &[Type]) -> AggregateSignature {
    let arg = sole_argument_type(args)?;
    unary_signature(arg.clone(), Type::array_of(arg.without_modifiers()))
}

pub(super) fn json_agg_signature(args: &[Type], count: usize, result: Type) -> AggregateSignature {
    (args.len() == count).then(|| (args.iter().map(resolve_unknown_type).collect(), result))
}

pub(super) fn variance_signature(args: &[Type]) -> AggregateSignature {
    match sole_argument_type(args).filter(Type::is_number)? {
        Type::Float4 | Type::Float8 => unary_signature(Type::Float8, Type::Float8),
        _ => unary_signature(Type::NUMERIC, Type::NUMERIC),
    }
}

pub(super) fn regression_signature(args: &[Type]) -> AggregateSignature {
    (args.len() == 2 && args.iter().all(is_double)).then(|| (vec![Type::Float8; 2], Type::Float8))
}

pub(super) fn regr_count_signature(args: &[Type]) -> AggregateSignature {
    Some((regression_signature(args)?.0, Type::Int8))
}

pub(super) fn percentile_cont_signature(args: &[Type]) -> AggregateSignature {
    let [key, fraction] = args else { return None };
    let key = if matches!(key, Type::Interval(_)) { Type::INTERVAL } else { is_double(key).then_some(Type::Float8)? };
    percentile_disc_signature(&[key, fraction.clone()])
}

pub(super) fn percentile_disc_signature(args: &[Type]) -> AggregateSignature {
    let [key, fraction] = args else { return None };
    let (key, result) = (resolve_unknown_type(key), resolve_unknown_type(key).without_modifiers());
    match fraction.element() {
        Some(element) => is_double(element).then(|| (vec![key, Type::array_of(Type::Float8)], Type::array_of(result))),
        None => is_double(fraction).then(|| (vec![key, Type::Float8], result)),
    }
}

pub(super) fn mode_signature(args: &[Type]) -> AggregateSignature {
    let key = sole_argument_type(args)?;
    unary_signature(key.clone(), key.without_modifiers())
}

pub(super) fn grouping_signature(args: &[Type]) -> AggregateSignature {
    (!args.is_empty()).then(|| (args.iter().map(resolve_unknown_type).collect(), Type::Int4))
}
