//! Evaluation of SQL/JSON paths over jsonb.
//!
//! A path is a walk: each accessor takes one item and yields none, one or many. In lax mode, a member accessor unwraps
//! an array automatically, an element accessor treats a scalar as an array of one, and a missing part yields nothing.
//! In strict mode all of these are errors. Items are borrowed until they are kept. A statement parses a path once, and
//! of a stored document only the members that the path names (`compiled`).
//!
//! Invariant: data errors are `PathEvalStop::Data`, which conditions turn into "unknown" and silent calls suppress. All other
//! errors end the statement.

mod calls;
mod compiled;
mod condition;
mod datetime;
mod method;

pub(crate) use calls::BUILTINS;
pub(crate) use compiled::CompiledPath;

use crate::Call;
use datetime::PathDateTime;
use quorate_types::budget::{ValueBudget, json_charged_bytes};
use quorate_types::error::{Error, SqlState};
use quorate_types::jsonpath::{self, Arithmetic, Invocation};
use quorate_types::{Json, Numeric, interrupt, stack};
use std::borrow::Cow;
use std::cell::Cell;

type Expr = jsonpath::Expr<Invocation>;
type Accessor = jsonpath::Accessor<Invocation>;

/// Why a walk ended early.
enum PathEvalStop {
    /// The document does not have what the path wants.
    Data(Error),
    Hard(Error),
    /// The receiver of the items has seen enough.
    Done,
}

impl From<Error> for PathEvalStop {
    fn from(error: Error) -> PathEvalStop {
        PathEvalStop::Hard(error)
    }
}

type PathResult<T = ()> = Result<T, PathEvalStop>;
/// The receiver of items.
type ItemSink<'s> = &'s mut dyn FnMut(PathItem<'_>) -> PathResult;

fn data_error(sqlstate: SqlState, message: impl Into<Cow<'static, str>>) -> PathEvalStop {
    PathEvalStop::Data(Error::new(sqlstate, message))
}

#[derive(Clone, Copy)]
enum PathItem<'a> {
    Json(&'a Json),
    /// The result of `.datetime()`.
    Moment(PathDateTime),
}

/// Copies of items.
#[derive(Default)]
struct CollectedItems {
    items: Vec<Result<Json, PathDateTime>>,
    budget: ValueBudget,
}

impl CollectedItems {
    fn push(&mut self, item: PathItem<'_>) -> PathResult {
        let weight = if let PathItem::Json(json) = item { json_charged_bytes(json)? } else { 0 };
        self.budget.grow(size_of::<Json>() + weight)?;
        self.items.push(match item {
            PathItem::Json(json) => Ok(json.clone()),
            PathItem::Moment(moment) => Err(moment),
        });
        Ok(())
    }

    fn iter(&self) -> impl Iterator<Item = PathItem<'_>> {
        self.items.iter().map(|item| item.as_ref().map_or_else(|moment| PathItem::Moment(*moment), PathItem::Json))
    }

    fn single_number(&self) -> Option<&Numeric> {
        match self.items.as_slice() {
            [Ok(Json::Number(number))] => Some(number),
            _ => None,
        }
    }
}

/// The state of evaluating one path over one document.
#[derive(Clone, Copy)]
struct PathEvaluator<'a, 'c> {
    call: &'a Call<'c>,
    strict: bool,
    /// Comparisons may use the session's time zone.
    uses_zone: bool,
    root: &'a Json,
    variables: &'a Json,
    /// Objects that `keyvalue()` has numbered.
    numbered: &'a Cell<i64>,
    /// Whether missing parts are ignored: in lax mode, and below `.**`.
    lenient: bool,
    /// `@`
    current: PathItem<'a>,
    /// `last`
    last: i64,
}

impl PathEvaluator<'_, '_> {
    /// The items of an expression.
    fn eval_expr(&self, expr: &Expr, out: ItemSink<'_>) -> PathResult {
        interrupt::spend(1)?;
        stack::with_enough_stack(|| match expr {
            Expr::Path(base, accessors) => {
                self.eval_expr(base, &mut |item| self.apply_accessors(accessors, item, true, out))
            }
            Expr::Root => out(PathItem::Json(self.root)),
            Expr::Current => out(self.current),
            Expr::Last => out(PathItem::Json(&Json::Number(self.last.into()))),
            Expr::Literal(json) => out(PathItem::Json(json)),
            Expr::Variable(name) => out(PathItem::Json(self.variables.get(name).ok_or_else(|| {
                Error::new(SqlState::UNDEFINED_OBJECT, format!("could not find jsonpath variable \"{name}\""))
            })?)),
            Expr::Sign(negative, input) => self.eval_unary_sign(*negative, input, out),
            Expr::Binary(operator, left, right) => out(PathItem::Json(&self.eval_arithmetic(*operator, left, right)?)),
            predicate => out(PathItem::Json(&self.eval_condition(predicate)?.map_or(Json::Null, Json::Bool))),
        })
    }

    /// The items of an expression. With `unwrap`, lax mode takes arrays apart.
    fn collect_operands(&self, expr: &Expr, unwrap: bool) -> PathResult<CollectedItems> {
        let mut kept = CollectedItems::default();
        self.eval_expr(expr, &mut |item| match item {
            PathItem::Json(Json::Array(elements)) if unwrap && !self.strict => {
                elements.iter().try_for_each(|element| kept.push(PathItem::Json(element)))
            }
            item => kept.push(item),
        })?;
        Ok(kept)
    }

    /// Passes an item through the accessors. With `unwrap`, the first may unwrap an array automatically.
    fn apply_accessors(
        &self,
        accessors: &[Accessor],
        item: PathItem<'_>,
        unwrap: bool,
        out: ItemSink<'_>,
    ) -> PathResult {
        interrupt::spend(1)?;
        let [first, rest @ ..] = accessors else { return out(item) };
        let wants_inside = match first {
            Accessor::Member(_) | Accessor::AnyMember | Accessor::Filter(_) => true,
            Accessor::Method(invocation) => method::unwraps_arrays(invocation),
            Accessor::AnyElement | Accessor::Elements(_) | Accessor::Descendants(..) => false,
        };
        match item {
            PathItem::Json(Json::Array(elements)) if wants_inside && unwrap && !self.strict => elements
                .iter()
                .try_for_each(|element| self.apply_accessors(accessors, PathItem::Json(element), false, out)),
            item => stack::with_enough_stack(|| self.apply_accessor(first, rest, item, out)),
        }
    }

    /// Handles a missing part: nothing if the walk is lenient, otherwise an error.
    fn handle_missing(&self, sqlstate: SqlState, message: impl Into<Cow<'static, str>>) -> PathResult {
        if self.lenient { Ok(()) } else { Err(data_error(sqlstate, message)) }
    }

    fn apply_accessor(
        &self,
        accessor: &Accessor,
        rest: &[Accessor],
        item: PathItem<'_>,
        out: ItemSink<'_>,
    ) -> PathResult {
        let forgiving = PathEvaluator { lenient: true, ..*self };
        if let Accessor::Descendants(first, last) = accessor {
            return descendants(item, 0, (*first, *last), &mut |item| forgiving.apply_accessors(rest, item, true, out));
        }
        let next: ItemSink<'_> = &mut |item| self.apply_accessors(rest, item, true, out);
        match (accessor, item) {
            (Accessor::Member(name), PathItem::Json(object @ Json::Object(_))) => match object.get(name) {
                Some(member) => next(PathItem::Json(member)),
                None if self.lenient => Ok(()),
                None => Err(data_error(
                    SqlState::SQL_JSON_MEMBER_NOT_FOUND,
                    format!("JSON object does not contain key \"{name}\""),
                )),
            },
            (Accessor::Member(_), _) => {
                let message = "jsonpath member accessor can only be applied to an object";
                self.handle_missing(SqlState::SQL_JSON_MEMBER_NOT_FOUND, message)
            }
            (Accessor::AnyMember, PathItem::Json(Json::Object(pairs))) => {
                pairs.iter().try_for_each(|(_, member)| next(PathItem::Json(member)))
            }
            (Accessor::AnyMember, _) => {
                let message = "jsonpath wildcard member accessor can only be applied to an object";
                self.handle_missing(SqlState::SQL_JSON_OBJECT_NOT_FOUND, message)
            }
            (Accessor::AnyElement, PathItem::Json(Json::Array(elements))) => {
                elements.iter().map(PathItem::Json).try_for_each(next)
            }
            (Accessor::AnyElement, item) if !self.strict => next(item),
            (Accessor::AnyElement, _) => {
                let message = "jsonpath wildcard array accessor can only be applied to an array";
                self.handle_missing(SqlState::SQL_JSON_ARRAY_NOT_FOUND, message)
            }
            (Accessor::Elements(list), PathItem::Json(Json::Array(elements))) => {
                self.for_each_subscript_index(list, elements.len(), &mut |at| next(PathItem::Json(&elements[at])))
            }
            (Accessor::Elements(list), item) if !self.strict => {
                self.for_each_subscript_index(list, 1, &mut |_| next(item))
            }
            (Accessor::Filter(condition), item) => {
                match (PathEvaluator { current: item, ..*self }).eval_condition(condition)? {
                    Some(true) => next(item),
                    _ => Ok(()),
                }
            }
            (Accessor::Method(invocation), item) => self.apply_method(invocation, item, next),
            (Accessor::Elements(_) | Accessor::Descendants(..), _) => {
                let message = "jsonpath array accessor can only be applied to an array";
                self.handle_missing(SqlState::SQL_JSON_ARRAY_NOT_FOUND, message)
            }
        }
    }

    /// The indexes that subscripts select in an array of this length.
    fn for_each_subscript_index(
        &self,
        list: &[(Expr, Option<Expr>)],
        length: usize,
        out: &mut dyn FnMut(usize) -> PathResult,
    ) -> PathResult {
        let inside = PathEvaluator { last: length as i64 - 1, ..*self };
        for (from, to) in list {
            let from = inside.subscript(from)?;
            let to = to.as_ref().map_or(Ok(from), |to| inside.subscript(to))?;
            if from < 0 || from > to || to > inside.last {
                self.handle_missing(SqlState::INVALID_SQL_JSON_SUBSCRIPT, "jsonpath array subscript is out of bounds")?;
            }
            (from.max(0)..=to.min(inside.last)).try_for_each(|at| out(at as usize))?;
        }
        Ok(())
    }

    fn subscript(&self, expr: &Expr) -> PathResult<i64> {
        let wrong = |message| data_error(SqlState::INVALID_SQL_JSON_SUBSCRIPT, message);
        let items = self.collect_operands(expr, false)?;
        let number =
            items.single_number().ok_or_else(|| wrong("jsonpath array subscript is not a single numeric value"))?;
        let place = number.trunc(0)?.to_i64().filter(|place| i32::try_from(*place).is_ok());
        place.ok_or_else(|| wrong("jsonpath array subscript is out of integer range"))
    }

    fn eval_unary_sign(&self, negative: bool, input: &Expr, out: ItemSink<'_>) -> PathResult {
        for item in self.collect_operands(input, true)?.iter() {
            let PathItem::Json(Json::Number(number)) = item else {
                let symbol = if negative { '-' } else { '+' };
                let message = format!("operand of unary jsonpath operator {symbol} is not a numeric value");
                return Err(data_error(SqlState::SQL_JSON_NUMBER_NOT_FOUND, message));
            };
            out(PathItem::Json(&Json::Number(if negative { number.neg() } else { number.clone() })))?;
        }
        Ok(())
    }

    fn eval_arithmetic(&self, operator: Arithmetic, left: &Expr, right: &Expr) -> PathResult<Json> {
        let (left, right) = (self.collect_operands(left, true)?, self.collect_operands(right, true)?);
        let wrong = |side: &str| {
            let message =
                format!("{side} operand of jsonpath operator {} is not a single numeric value", operator.symbol());
            data_error(SqlState::SINGLETON_SQL_JSON_ITEM_REQUIRED, message)
        };
        let left = left.single_number().ok_or_else(|| wrong("left"))?;
        let right = right.single_number().ok_or_else(|| wrong("right"))?;
        let result = match operator {
            Arithmetic::Add => left.add(right),
            Arithmetic::Sub => left.sub(right),
            Arithmetic::Mul => left.mul(right),
            Arithmetic::Div => left.div(right),
            Arithmetic::Rem => left.rem(right),
        };
        result.map(Json::Number).map_err(PathEvalStop::Data)
    }
}

/// The item itself is level 0. `None` as the first level means the leaves.
fn descendants(
    item: PathItem<'_>,
    level: u32,
    (first, last): (Option<u32>, Option<u32>),
    out: ItemSink<'_>,
) -> PathResult {
    interrupt::spend(1)?;
    let is_wanted = match first {
        None => level > 0 && !matches!(item, PathItem::Json(Json::Array(_) | Json::Object(_))),
        Some(first) => level >= first && last.is_none_or(|last| level <= last),
    };
    if is_wanted {
        out(item)?;
    }
    let mut below = |json: &Json| descendants(PathItem::Json(json), level + 1, (first, last), out);
    match item {
        _ if first.is_some() && last.is_some_and(|last| level >= last) => Ok(()),
        PathItem::Json(Json::Array(elements)) => elements.iter().try_for_each(below),
        PathItem::Json(Json::Object(pairs)) => pairs.iter().try_for_each(|(_, member)| below(member)),
        _ => Ok(()),
    }
}
