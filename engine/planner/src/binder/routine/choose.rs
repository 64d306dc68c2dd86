//! The choice among the routines of one name, by PostgreSQL's rules: most exact types, then preferred types, then strings for
//! literals of unknown type.

use crate::catalog::CatalogView;
use crate::catalog::routine::{ANYENUM_OID, Mode, PolymorphicShape, Routine, polymorphic_type};
use crate::plan::{Expr, RoutineCall};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::range::RangeType;
use quorate_types::{CastKind, Category, RowType, Type, can_cast, common_type};
use std::sync::Arc;

/// The arguments of a call.
#[derive(Default)]
pub(super) struct CallArguments {
    pub values: Vec<Expr>,
    /// The names of the last ones.
    pub names: Vec<String>,
    /// The last one is `VARIADIC array`.
    pub is_spread: bool,
    /// The positions of the arguments that are cast from a domain to its base.
    pub cast_to_base: Vec<usize>,
    /// The call is in a stored text, where those casts do not count for the choice: they did not when it may have been written.
    pub is_stored: bool,
}

impl CallArguments {
    /// The types that count for the choice.
    fn declared_types(&self) -> impl Iterator<Item = &Type> {
        self.values
            .iter()
            .enumerate()
            .map(|(at, value)| if self.is_stored { value.declared_ty() } else { self.passed_type(at) })
    }

    /// The type that an argument gives to a polymorphic parameter.
    fn passed_type(&self, at: usize) -> &Type {
        if self.cast_to_base.contains(&at) { self.values[at].ty() } else { self.values[at].declared_ty() }
    }
}

/// A routine that can take the arguments.
pub(super) struct RoutineCandidate {
    pub routine: Arc<Routine>,
    /// For each argument, the position of its parameter.
    pub places: Vec<usize>,
    /// The variadic parameter gets its elements one by one.
    pub gathers: bool,
    /// The types that `anyelement` and `anycompatible` stand for.
    elements: [Type; 2],
    /// Higher is better.
    score: [usize; 5],
}

impl RoutineCandidate {
    /// Whether no argument needs a cast.
    pub fn is_exact(&self) -> bool {
        self.score[0] == self.places.len()
    }

    /// Whether the parameters of the arguments have these types.
    pub fn has_parameter_types(&self, types: &[Option<Type>]) -> bool {
        let own = self.places.iter().map(|place| Some(self.routine.parameters[*place].ty));
        own.eq(types.iter().map(|ty| ty.as_ref().map(Type::oid)))
    }

    /// Whether some arguments are of domains, and each parameter has exactly the type of its argument.
    pub fn is_exact_domain_match(&self, arguments: &CallArguments) -> bool {
        arguments.declared_types().any(Type::is_domain)
            && arguments
                .declared_types()
                .zip(&self.places)
                .all(|(ty, place)| self.routine.parameters[*place].ty == ty.oid())
    }

    /// For each argument, the type of its parameter; `None` if that is polymorphic.
    fn parameter_types(&self, catalog: &CatalogView) -> Vec<Option<Type>> {
        let of = |place: &usize| {
            let parameter = &self.routine.parameters[*place];
            let ty = catalog.declared_type(parameter.ty).filter(|_| polymorphic_type(parameter.ty).is_none())?;
            if self.gathers && parameter.mode == Mode::Variadic { ty.element().cloned() } else { Some(ty) }
        };
        self.places.iter().map(of).collect()
    }

    /// Whether it stands for the function of an extension.
    pub fn is_of_extension(&self) -> bool {
        self.routine.id == 0
    }

    /// The type that a declared one is in this call.
    pub fn resolve_declared_type(&self, catalog: &CatalogView, oid: u32) -> Result<Type> {
        substitute_polymorphic_type(catalog, oid, &self.elements)
    }

    /// The routine with the types that it has in this call.
    pub fn call(&self, catalog: &CatalogView) -> Result<RoutineCall> {
        instantiate_routine(catalog, &self.routine, &self.elements)
    }
}

/// The type that a declared one is with `elements` for the polymorphic types.
pub(super) fn substitute_polymorphic_type(catalog: &CatalogView, oid: u32, elements: &[Type; 2]) -> Result<Type> {
    let Some(kind) = polymorphic_type(oid) else { return Ok(catalog.declared_type(oid).unwrap_or(Type::Record)) };
    match (&elements[usize::from(kind.is_compatible)], kind.shape) {
        (Type::Unknown, _) => Err(undetermined_polymorphic_error()),
        (element, PolymorphicShape::Array) => Ok(Type::array_of(element.clone())),
        (element, PolymorphicShape::Range) => {
            RangeType::over(element).map(|it| it.range.ty()).ok_or_else(undetermined_polymorphic_error)
        }
        (element, PolymorphicShape::Multirange) => {
            RangeType::over(element).map(|it| it.multirange.ty()).ok_or_else(undetermined_polymorphic_error)
        }
        (element, PolymorphicShape::Element | PolymorphicShape::NonArray) => Ok(element.clone()),
    }
}

/// A routine with `elements` for its polymorphic types.
pub(super) fn instantiate_routine(
    catalog: &CatalogView,
    routine: &Arc<Routine>,
    elements: &[Type; 2],
) -> Result<RoutineCall> {
    let resolve = |oid: u32| substitute_polymorphic_type(catalog, oid, elements);
    let parameters = routine.parameters.iter().map(|parameter| resolve(parameter.ty)).collect::<Result<Vec<_>>>()?;
    let mut fields = Vec::new();
    for (parameter, ty) in routine.parameters.iter().zip(&parameters).filter(|(it, _)| it.mode.is_output()) {
        let name =
            if parameter.name.is_empty() { format!("column{}", fields.len() + 1) } else { parameter.name.clone() };
        fields.push((name, ty.clone()));
    }
    let result = match fields.len() > usize::from(!routine.is_procedure) {
        true => Type::Row(Arc::new(RowType { table: None, oids: None, fields })),
        false => resolve(routine.result)?,
    };
    Ok(RoutineCall {
        routine: routine.clone(),
        parameters,
        result,
        tables: Vec::new(),
        names_table: false,
        of_aggregate: false,
    })
}

fn undetermined_polymorphic_error() -> Error {
    Error::new(SqlState::DATATYPE_MISMATCH, "could not determine polymorphic type because input has type unknown")
}

/// The routines that fit best; several if the call is ambiguous.
pub(super) fn best_candidates(
    catalog: &CatalogView,
    candidates: &[Arc<Routine>],
    arguments: &CallArguments,
) -> Vec<RoutineCandidate> {
    let mut fits: Vec<RoutineCandidate> =
        candidates.iter().filter_map(|routine| match_candidate(catalog, routine, arguments)).collect();
    let best = fits.iter().map(|fit| fit.score).max();
    fits.retain(|fit| Some(fit.score) == best);
    // Among equally good routines, those in the first schema of the path win.
    let first = fits.first().map(|fit| fit.routine.schema);
    fits.retain(|fit| Some(fit.routine.schema) == first);
    fits
}

/// Like [`best_candidates`], where some candidates are an extension's; empty unless one of those fits. It takes PostgreSQL's steps one by one, since
/// a user's routine must win no call that it would lose there. With `is_cast`, only those compete that need no cast of an argument.
pub(super) fn best_with_extension_candidates(
    catalog: &CatalogView,
    candidates: &[Arc<Routine>],
    arguments: &CallArguments,
    is_cast: bool,
) -> Vec<RoutineCandidate> {
    type ParameterTypes = Vec<Option<Type>>;
    let given: Vec<&Type> = arguments.values.iter().map(|value| value.ty().base()).collect();
    let count = |wanted: &ParameterTypes, test: &dyn Fn(&Type, &Type) -> bool| {
        wanted.iter().zip(&given).filter(|(wanted, given)| wanted.as_ref().is_some_and(|it| test(it, given))).count()
    };
    let (mut all, mut has_extension) = (Vec::<(RoutineCandidate, ParameterTypes)>::new(), false);
    for fit in candidates.iter().filter_map(|routine| match_candidate(catalog, routine, arguments)) {
        has_extension |= fit.is_of_extension();
        let wanted = fit.parameter_types(catalog);
        let hides = |(earlier, types): &(RoutineCandidate, ParameterTypes)| {
            *types == wanted && (earlier.routine.schema != fit.routine.schema || fit.gathers && !earlier.gathers)
        };
        let needs_cast = count(&wanted, &|it, given| *it != Type::Record && !it.base().same_base(given)) > 0;
        if !all.iter().any(hides) && (fit.is_of_extension() || !is_cast || !needs_cast) {
            all.push((fit, wanted));
        }
    }
    if !has_extension {
        return Vec::new();
    }
    let keep_best = |all: &mut Vec<(RoutineCandidate, ParameterTypes)>,
                     score: &dyn Fn(&RoutineCandidate, &ParameterTypes) -> usize| {
        let best = all.iter().map(|(fit, wanted)| score(fit, wanted)).max();
        all.retain(|(fit, wanted)| Some(score(fit, wanted)) == best);
    };
    let is_preferred = |it: &Type, given: &Type| it.is_preferred() && it.category() == given.category();
    keep_best(&mut all, &|fit, _| usize::from(fit.is_exact_domain_match(arguments)));
    keep_best(&mut all, &|_, wanted| count(wanted, &Type::same_base));
    keep_best(&mut all, &|_, wanted| count(wanted, &|it, given| it.same_base(given) || is_preferred(it, given)));
    // A literal is taken for a string if any candidate wants one, or else for the category that all want.
    let untyped = || (0..given.len()).filter(|at| *given[*at] == Type::Unknown);
    let class = |ty: &Option<Type>| (ty.as_ref().map(Type::category), ty.as_ref().is_some_and(Type::is_preferred));
    let class_at = |at: usize| {
        let classes = || all.iter().map(|(_, wanted)| class(&wanted[at]));
        let (first, _) = classes().next()?;
        let string = classes().filter(|it| it.0 == Some(Category::String)).max_by_key(|it| it.1);
        string.or_else(|| classes().max_by_key(|it| it.1).filter(|_| classes().all(|it| it.0 == first)))
    };
    if let Some(classes) = untyped().map(class_at).collect::<Option<Vec<_>>>() {
        keep_best(&mut all, &|_, wanted| usize::from(untyped().map(|at| class(&wanted[at])).eq(classes.clone())));
    }
    // At last it is taken for the type of the other arguments, if they have only one.
    let mut typed = given.iter().filter(|ty| ***ty != Type::Unknown);
    if let Some(only) = typed.next().filter(|first| typed.all(|ty| ty.same_base(first))) {
        let refuses = |wanted: &ParameterTypes| count(wanted, &|it, _| !can_cast(only, it, CastKind::Implicit));
        keep_best(&mut all, &|_, wanted| usize::from(refuses(wanted) == 0));
    }
    all.into_iter().map(|(fit, _)| fit).collect()
}

/// For each argument the position of its parameter, and whether the variadic parameter collects arguments.
fn map_arguments_to_parameters(routine: &Routine, arguments: &CallArguments) -> Option<(Vec<usize>, bool)> {
    let all = &routine.parameters;
    // CALL gives an argument for an OUT parameter too.
    let taking: Vec<usize> = (0..all.len()).filter(|at| all[*at].mode.is_input() || routine.is_procedure).collect();
    let positional = arguments.values.len() - arguments.names.len();
    let variadic = taking.last().copied().filter(|last| all[*last].mode == Mode::Variadic);
    let gathers =
        variadic.is_some() && !arguments.is_spread && arguments.names.is_empty() && positional >= taking.len();
    let mut places = Vec::with_capacity(arguments.values.len());
    for at in 0..positional {
        places.push(taking.get(at).copied().or(variadic.filter(|_| gathers))?);
    }
    for name in &arguments.names {
        places.push(taking.iter().copied().find(|at| all[*at].name == *name && !places.contains(at))?);
    }
    taking.iter().all(|at| places.contains(at) || all[*at].default.is_some()).then_some((places, gathers))
}

fn match_candidate(
    catalog: &CatalogView,
    routine: &Arc<Routine>,
    arguments: &CallArguments,
) -> Option<RoutineCandidate> {
    let (places, gathers) = map_arguments_to_parameters(routine, arguments)?;
    let (mut score, mut seen) = ([0, 0, 0, 0, usize::from(!gathers)], [Vec::new(), Vec::new()]);
    let mut bounds = Vec::new();
    for (at, ((value, written), place)) in
        arguments.values.iter().zip(arguments.declared_types()).zip(&places).enumerate()
    {
        let (parameter, given) = (&routine.parameters[*place], value.ty());
        let is_element = gathers && parameter.mode == Mode::Variadic;
        if let Some(kind) = polymorphic_type(parameter.ty) {
            let element = match (if is_element { PolymorphicShape::Element } else { kind.shape }, given.element()) {
                _ if *given == Type::Unknown => continue,
                (PolymorphicShape::Array, element) => element?,
                (PolymorphicShape::NonArray, Some(_)) => return None,
                (shape, _) if shape.is_ranged() => {
                    let ranged =
                        given.range_type().filter(|_| given.is_range() == (shape == PolymorphicShape::Range))?;
                    bounds.extend(kind.is_compatible.then_some(&ranged.element));
                    &ranged.element
                }
                _ if kind.oid == ANYENUM_OID && given.labels().is_none() => return None,
                _ => arguments.passed_type(at),
            };
            seen[usize::from(kind.is_compatible)].push(element.without_modifiers());
            continue;
        }
        let declared = catalog.declared_type(parameter.ty)?;
        let wanted = if is_element { declared.element()? } else { &declared };
        if !can_cast(given, wanted, CastKind::Implicit) {
            return None;
        }
        let is_unknown = *given == Type::Unknown;
        let is_exact = written.same_base(wanted) || given.same_base(wanted);
        score[0] += usize::from(is_exact);
        score[1] += usize::from(is_exact || wanted.is_preferred() && wanted.category() == given.category());
        score[2] += usize::from(is_unknown && wanted.category() == Category::String);
        score[3] += usize::from(is_unknown && wanted.is_preferred() || written.same_base(wanted));
    }
    let [same, compatible] = seen;
    if same.iter().any(|ty| !ty.base().same_base(same[0].base())) {
        return None;
    }
    let common = if compatible.is_empty() { Type::Text } else { common_type(&compatible, "").ok()? };
    // No cast changes the bounds of a range.
    if bounds.iter().any(|bound| !bound.same_base(&common)) {
        return None;
    }
    let elements = [same.into_iter().next().unwrap_or(Type::Unknown), common];
    Some(RoutineCandidate { routine: routine.clone(), places, gathers, elements, score })
}
