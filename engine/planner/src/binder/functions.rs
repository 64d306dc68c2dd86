//! Finds a function by its name and chooses among its signatures.
//!
//! Of several signatures the one with the fewest casts is taken; untyped literals prefer text.

use super::signatures::TABLE_FUNCTIONS;
use crate::plan::{AggregateFunction as A, Function as F, TableFunction as T};
use quorate_function::{Param, Signature};
use quorate_types::{CastKind, Category, Type, can_cast, common_type};

/// A choice: types to cast the arguments to (`None`: as they are) and the type of the result.
#[derive(Clone, Debug)]
pub(super) struct Choice {
    pub(super) function: F,
    pub(super) args: Vec<Option<Type>>,
    pub(super) result: Type,
}

/// Names and defaults of a function's parameters; `None` if it is called by place only.
pub(super) fn parameter_names(name: &str) -> Option<Vec<(&'static str, Option<&'static str>)>> {
    let signature = scalar(name)?.iter().find(|signature| !signature.names.is_empty())?;
    Some(signature.names.clone())
}

/// The signatures of a name.
pub(super) fn scalar(name: &str) -> Option<&'static [Signature]> {
    quorate_function::signatures(name)
}

/// Names of all scalar and aggregate functions, for hints.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    quorate_function::names().chain(A::ALL.iter().flat_map(|function| function.names()).copied())
}

pub(super) fn aggregate(name: &str) -> Option<A> {
    A::named(name)
}

pub(super) fn table_function(name: &str) -> Option<T> {
    TABLE_FUNCTIONS.iter().find(|(known, _)| *known == name).map(|(_, function)| *function)
}

/// The signature that fits the arguments best, with the casts it needs.
pub(super) fn choose(signatures: &[Signature], args: &[Type]) -> Option<Choice> {
    let mut best: Option<(u32, Choice)> = None;
    for signature in signatures {
        if let Some((cost, choice)) = fit(signature, args)
            && best.as_ref().is_none_or(|(least, _)| cost < *least)
        {
            best = Some((cost, choice));
        }
    }
    best.map(|(_, choice)| choice)
}

fn fit(signature: &Signature, args: &[Type]) -> Option<(u32, Choice)> {
    let most = if signature.variadic { usize::MAX } else { signature.params.len() };
    if args.len() < signature.required || args.len() > most {
        return None;
    }
    let param = |place: usize| signature.params.get(place).or(signature.params.last());
    let element = polymorphic(signature, args)?;
    if signature.params.contains(&Param::Enum) && element.labels().is_none() {
        return None;
    }
    let mut cost = 0;
    let mut casts = Vec::with_capacity(args.len());
    for (place, arg) in args.iter().enumerate() {
        let target = match param(place)? {
            Param::Any => None,
            Param::Fixed(ty) => Some(ty.clone()),
            Param::Element | Param::Same | Param::Enum => Some(element.clone()),
            Param::Array => Some(Type::array_of(element.clone())),
        };
        if let Some(target) = &target {
            cost += cast_cost(arg, target)?;
        }
        casts.push(target);
    }
    let result = match &signature.result {
        Param::Fixed(ty) => ty.clone(),
        Param::Array => Type::array_of(element),
        Param::Element | Param::Same | Param::Enum | Param::Any => element,
    };
    Some((cost, Choice { function: signature.function, args: casts, result }))
}

/// The type that `elem`, `array` and `same` stand for; `Unknown` if the signature has none of them.
fn polymorphic(signature: &Signature, args: &[Type]) -> Option<Type> {
    let mut types = Vec::new();
    for (place, arg) in args.iter().enumerate() {
        match signature.params.get(place).or(signature.params.last())? {
            Param::Element | Param::Same | Param::Enum => types.push(arg.clone()),
            Param::Array => match (arg, arg.element()) {
                (_, Some(element)) => types.push(element.clone()),
                (Type::Unknown, _) => types.push(Type::Unknown),
                _ => return None,
            },
            Param::Any | Param::Fixed(_) => {}
        }
    }
    if types.is_empty() { Some(Type::Unknown) } else { common_type(&types, "").ok() }
}

/// 0 for the same type; literals of unknown type prefer text; preferred types before others.
fn cast_cost(from: &Type, to: &Type) -> Option<u32> {
    if from.same_base(to) {
        return Some(0);
    }
    if *from == Type::Unknown {
        return Some(if to.category() == Category::String { 1 } else { 2 + u32::from(!to.is_preferred()) });
    }
    // int2vector and oidvector are read as arrays.
    if let (Some(from), Type::Array(to)) = (from.element(), to) {
        return from.same_base(to).then_some(1).or_else(|| can_cast(from, to, CastKind::Implicit).then_some(2));
    }
    if !can_cast(from, to, CastKind::Implicit) {
        return None;
    }
    Some(10 + u32::from(!to.is_preferred()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(name: &str, args: &[Type]) -> Option<(Vec<Option<Type>>, Type)> {
        choose(scalar(name)?, args).map(|choice| (choice.args, choice.result))
    }

    #[test]
    fn the_nearest_signature_wins() {
        assert_eq!(chosen("abs", &[Type::Int2]), Some((vec![Some(Type::Int2)], Type::Int2)));
        assert_eq!(chosen("sqrt", &[Type::Int4]), Some((vec![Some(Type::Float8)], Type::Float8)));
        assert_eq!(chosen("length", &[Type::Unknown]), Some((vec![Some(Type::Text)], Type::Int4)));
        assert_eq!(chosen("lower", &[Type::Int4]), None);
        let name_array = Type::array_of(Type::Name);
        assert_eq!(
            chosen("array_position", &[name_array.clone(), Type::Name]),
            Some((vec![Some(name_array), Some(Type::Name)], Type::Int4))
        );
    }
}
