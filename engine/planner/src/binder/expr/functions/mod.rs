//! Finds a function by its name and chooses among its signatures.
//!
//! Of several signatures the one with the fewest casts is taken; untyped literals prefer text.

use crate::catalog::codec::version4::{knows_function, knows_type};
use crate::plan::{AggregateFunction as A, Function as F};
use quorate_function::{Param, Signature};
use quorate_types::named::base::range::RangeType;
use quorate_types::{CastKind, Category, RowType, Type, can_cast, common_type};
use std::sync::Arc;

const ANY_PARAMETER_COST: u32 = 20;

/// A choice: types to cast the arguments to (`None`: as they are) and the type of the result.
#[derive(Clone, Debug)]
pub(in crate::binder) struct OverloadChoice {
    pub(in crate::binder) function: F,
    /// The name of the signature, which need not be the first of its function.
    pub(in crate::binder) name: &'static str,
    pub(in crate::binder) args: Vec<Option<Type>>,
    /// The type of the value, or of each row.
    pub(in crate::binder) result: Type,
    /// The name of the only column of the rows, if the function gives it one.
    pub(in crate::binder) column: Option<&'static str>,
    /// Whether the last argument is the first of those that may be repeated.
    pub(super) takes_variadic: bool,
}

impl OverloadChoice {
    /// Whether cluster version 4 lacks the function.
    pub(in crate::binder) fn is_new_since_version_4(&self) -> bool {
        !knows_function(self.name) || !self.args.iter().flatten().chain([&self.result]).all(knows_type)
    }
}

/// Names and defaults of a function's parameters; `None` if it takes positional arguments only.
pub(super) fn parameter_names(name: &str) -> Option<Vec<(&'static str, Option<&'static str>)>> {
    let signature = scalar_signatures(name)?.iter().find(|signature| !signature.names.is_empty())?;
    Some(signature.names.clone())
}

/// The signatures of a name.
pub(in crate::binder) fn scalar_signatures(name: &str) -> Option<&'static [Signature]> {
    quorate_function::signatures(name)
}

/// Names of all scalar and aggregate functions, for hints.
pub(in crate::binder) fn names() -> impl Iterator<Item = &'static str> {
    quorate_function::names().chain(A::ALL.iter().flat_map(|function| function.names()).copied())
}

pub(in crate::binder) fn aggregate(name: &str) -> Option<A> {
    A::by_name(name)
}

/// The name as it is declared, if it is that of a function that returns rows.
pub(in crate::binder) fn table_function(name: &str) -> Option<&'static str> {
    scalar_signatures(name)?.first().filter(|signature| signature.returns_rows).map(|signature| signature.name)
}

/// The signature that fits the arguments best, with the casts it needs.
pub(in crate::binder) fn choose(signatures: &[Signature], args: &[Type]) -> Option<OverloadChoice> {
    let mut best: Option<(u32, OverloadChoice)> = None;
    for signature in signatures {
        if let Some((cost, choice)) = match_signature(signature, args)
            && best.as_ref().is_none_or(|(least, _)| cost < *least)
        {
            best = Some((cost, choice));
        }
    }
    best.map(|(_, choice)| choice)
}

/// Like [`choose`], for the functions behind an operator. An operand without a type takes that of the other one, if
/// there is such an operator.
pub(in crate::binder) fn choose_operator(signatures: &[Signature], operands: &[Type]) -> Option<OverloadChoice> {
    if let [Type::Unknown, known] | [known, Type::Unknown] = operands
        && let Some(choice) = choose(signatures, &[known.clone(), known.clone()])
        && choice.args.iter().flatten().all(|ty| ty.same_base(known))
    {
        return Some(choice);
    }
    choose(signatures, operands)
}

fn match_signature(signature: &Signature, args: &[Type]) -> Option<(u32, OverloadChoice)> {
    let most = if signature.variadic { usize::MAX } else { signature.params.len() };
    if args.len() < signature.required || args.len() > most {
        return None;
    }
    let param = |place: usize| signature.params.get(place).or(signature.params.last());
    let element = infer_polymorphic_type(signature, args)?;
    if signature.params.contains(&Param::Enum) && element.labels().is_none() {
        return None;
    }
    let mut cost = 0;
    let mut casts = Vec::with_capacity(args.len());
    for (place, arg) in args.iter().enumerate() {
        let target = match param(place)? {
            Param::Any => None,
            other => Some(resolve_result_type(other, &element)),
        };
        // A signature that names the type wins over one that takes any.
        let typed = target.as_ref().filter(|_| !is_address_as_text(signature.name, arg));
        cost += typed.map_or(Some(ANY_PARAMETER_COST), |target| cast_cost(arg, target))?;
        casts.push(target);
    }
    let result = match signature.columns.as_slice() {
        [] | [_] => resolve_result_type(&signature.result, &element),
        columns => {
            let fields =
                columns.iter().map(|(name, ty)| (name.to_string(), resolve_result_type(ty, &element))).collect();
            Type::Row(Arc::new(RowType { table: None, oids: None, fields }))
        }
    };
    let column = signature.columns.first().filter(|_| signature.columns.len() == 1).map(|(name, _)| *name);
    let takes_variadic = signature.variadic && signature.params.len() == args.len();
    Some((
        cost,
        OverloadChoice {
            function: signature.function,
            name: signature.name,
            args: casts,
            result,
            column,
            takes_variadic,
        },
    ))
}

/// Whether a function reads this `text` as an `inet`. Tools call `host(client_addr)`, and the addresses of connections are texts here.
pub(in crate::binder) fn is_address_as_text(function: &str, arg: &Type) -> bool {
    function == "host" && *arg == Type::Text
}

fn resolve_result_type(result: &Param, element: &Type) -> Type {
    match result {
        Param::Fixed(ty) => ty.clone(),
        Param::Array => Type::array_of(element.clone()),
        Param::Range if let Some(kind) = RangeType::over(element) => kind.range.ty(),
        Param::Multirange if let Some(kind) = RangeType::over(element) => kind.multirange.ty(),
        _ => element.clone(),
    }
}

/// The type that `elem`, `array` and `same` stand for; `Unknown` if the signature has none of them.
fn infer_polymorphic_type(signature: &Signature, args: &[Type]) -> Option<Type> {
    if signature.params.iter().any(|param| matches!(param, Param::Range | Param::Multirange)) {
        // The bounds of a range are never cast, so an `elem` must have their very type.
        let element = &args.iter().find_map(Type::range_type)?.element;
        let mut elements = signature.params.iter().zip(args).filter(|(param, _)| **param == Param::Element);
        return elements.all(|(_, arg)| *arg == Type::Unknown || arg.same_base(element)).then(|| element.clone());
    }
    let mut types = Vec::new();
    for (place, arg) in args.iter().enumerate() {
        match signature.params.get(place).or(signature.params.last())? {
            Param::Element | Param::Same | Param::Enum => types.push(arg.clone()),
            Param::Array => match (arg, arg.element()) {
                (_, Some(element)) => types.push(element.clone()),
                (Type::Unknown, _) => types.push(Type::Unknown),
                _ => return None,
            },
            Param::Any | Param::Fixed(_) | Param::Range | Param::Multirange => {}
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
