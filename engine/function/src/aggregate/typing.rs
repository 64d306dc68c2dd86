//! The types that aggregates take and give.

use super::AggregateTyping;
use quorate_types::named::base::inet::{CIDR, INET};
use quorate_types::named::base::money::MONEY;
use quorate_types::{CastKind, Type, can_cast};

fn one(takes: Type, gives: Type) -> AggregateTyping {
    Some((vec![takes], gives))
}

fn only(args: &[Type]) -> Option<Type> {
    let [arg] = args else { return None };
    Some(decided(arg))
}

fn decided(ty: &Type) -> Type {
    if *ty == Type::Unknown { Type::Text } else { ty.clone() }
}

fn is_double(ty: &Type) -> bool {
    can_cast(ty, &Type::Float8, CastKind::Implicit)
}

pub(super) fn count_rows(args: &[Type]) -> AggregateTyping {
    args.is_empty().then_some((Vec::new(), Type::Int8))
}

pub(super) fn count(args: &[Type]) -> AggregateTyping {
    one(only(args)?, Type::Int8)
}

pub(super) fn sum(args: &[Type]) -> AggregateTyping {
    match only(args)? {
        arg @ (Type::Int2 | Type::Int4) => one(arg, Type::Int8),
        Type::Float4 => one(Type::Float4, Type::Float4),
        arg if arg.base_type() == Some(&MONEY) => one(arg.clone(), arg),
        _ => avg(args),
    }
}

pub(super) fn avg(args: &[Type]) -> AggregateTyping {
    match only(args)? {
        arg @ (Type::Int2 | Type::Int4 | Type::Int8 | Type::Numeric(_)) => one(arg, Type::NUMERIC),
        arg @ (Type::Float4 | Type::Float8) => one(arg, Type::Float8),
        arg @ Type::Interval(_) => one(arg, Type::INTERVAL),
        arg if arg.vector_precision().is_some() => one(arg.clone(), arg.without_modifiers()),
        _ => None,
    }
}

pub(super) fn best(args: &[Type]) -> AggregateTyping {
    match only(args)? {
        Type::Bool | Type::Uuid | Type::Jsonb | Type::Record | Type::Row(_) => None,
        arg @ (Type::Name | Type::Varchar(_)) => one(arg, Type::Text),
        arg if arg.range_type().is_some() || arg.vector_precision().is_some() => None,
        arg if arg == CIDR.ty() => one(arg, INET.ty()),
        arg => arg.is_orderable().then(|| (vec![arg.clone()], arg.without_modifiers())),
    }
}

pub(super) fn truth(args: &[Type]) -> AggregateTyping {
    matches!(args, [Type::Bool | Type::Unknown]).then(|| (vec![Type::Bool], Type::Bool))
}

pub(super) fn bits(args: &[Type]) -> AggregateTyping {
    let arg = only(args).filter(Type::is_integer)?;
    one(arg.clone(), arg)
}

pub(super) fn united(args: &[Type]) -> AggregateTyping {
    let arg = only(args)?;
    let result = arg.range_type()?.multirange.ty();
    one(arg, result)
}

pub(super) fn intersected(args: &[Type]) -> AggregateTyping {
    let arg = only(args).filter(|arg| arg.range_type().is_some())?;
    one(arg.clone(), arg)
}

pub(super) fn joined(args: &[Type]) -> AggregateTyping {
    let ty = match args {
        [text, separator] if text.is_string() && separator.is_string() => Type::Text,
        [Type::Bytea | Type::Unknown, Type::Bytea | Type::Unknown] => Type::Bytea,
        _ => return None,
    };
    Some((vec![ty.clone(); 2], ty))
}

pub(super) fn array(args: &[Type]) -> AggregateTyping {
    let arg = only(args)?;
    one(arg.clone(), Type::array_of(arg.without_modifiers()))
}

pub(super) fn json(args: &[Type], count: usize, result: Type) -> AggregateTyping {
    (args.len() == count).then(|| (args.iter().map(decided).collect(), result))
}

pub(super) fn spread(args: &[Type]) -> AggregateTyping {
    match only(args).filter(Type::is_number)? {
        Type::Float4 | Type::Float8 => one(Type::Float8, Type::Float8),
        _ => one(Type::NUMERIC, Type::NUMERIC),
    }
}

pub(super) fn pairs(args: &[Type]) -> AggregateTyping {
    (args.len() == 2 && args.iter().all(is_double)).then(|| (vec![Type::Float8; 2], Type::Float8))
}

pub(super) fn pair_count(args: &[Type]) -> AggregateTyping {
    Some((pairs(args)?.0, Type::Int8))
}

pub(super) fn continuous(args: &[Type]) -> AggregateTyping {
    let [key, fraction] = args else { return None };
    let key = if matches!(key, Type::Interval(_)) { Type::INTERVAL } else { is_double(key).then_some(Type::Float8)? };
    discrete(&[key, fraction.clone()])
}

pub(super) fn discrete(args: &[Type]) -> AggregateTyping {
    let [key, fraction] = args else { return None };
    let (key, result) = (decided(key), decided(key).without_modifiers());
    match fraction.element() {
        Some(element) => is_double(element).then(|| (vec![key, Type::array_of(Type::Float8)], Type::array_of(result))),
        None => is_double(fraction).then(|| (vec![key, Type::Float8], result)),
    }
}

pub(super) fn mode(args: &[Type]) -> AggregateTyping {
    let key = only(args)?;
    one(key.clone(), key.without_modifiers())
}

pub(super) fn grouping(args: &[Type]) -> AggregateTyping {
    (!args.is_empty()).then(|| (args.iter().map(decided).collect(), Type::Int4))
}
